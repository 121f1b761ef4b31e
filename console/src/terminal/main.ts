/** A document of its own, for xterm.js needs another policy than the console (src/admin/server/pages.c): a shell on one service. */
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";
import { explain } from "../api/access";
import { retireKey } from "../api/logout";
import { asProblem } from "../api/problem";
import { keepRenewing } from "../api/renewal";
import type { Person } from "../api/types";
import { fullName } from "../api/ways";
import { word } from "../base/format";
import { shortcutKey } from "../base/shortcut";
import { read, write } from "../base/stored";
import { isIdle, load, onForgotten, touched, type Session } from "../keys/keep";
import { hideRequestForm, obtainApproval } from "./approval";
import { guardCtrlW, offerKeys } from "./keys";
import { openShell, type Shell } from "./shell";
import { watch } from "./watch";
import { hostWidths } from "./width";
import "../base/window.css";
import "./terminal.css";

const IDLE_LOOK_MS = 15_000;
const WATCHED = "watch:"; // terminal#watch:ID plays what a session showed
const IDLE = "You were signed out after 30 minutes of inactivity.";
const USER = /^(?!-)(?=.{1,64}$)([\w.@+-]+\\)?[\w.@+-]+$/; // as in src/wire/messages/ssh_login.h

const part = <T extends HTMLElement>(id: string): T => document.getElementById(id) as T;
const resource = decodeURIComponent(location.hash.slice(1));
const status = part("status");
const again = part<HTMLButtonElement>("again");
const user = part<HTMLInputElement>("user");
const dark = matchMedia("(prefers-color-scheme: dark)");

/** The colours are those of terminal.css. */
const theme = () => dark.matches
  ? { background: "#0f1413", foreground: "#e7eceb", cursor: "#5eead4", selectionBackground: "#2f5d57" }
  : { background: "#ffffff", foreground: "#17201f", cursor: "#0f766e", selectionBackground: "#a7d8d2" };

const screen = new Terminal({
  theme: theme(), minimumContrastRatio: 4.5, scrollback: 10_000, fontSize: 14, lineHeight: 1.2, // or an underscore is cut off
  fontFamily: 'ui-monospace, "DejaVu Sans Mono", monospace',
  allowProposedApi: true, // for the character widths
});
screen.unicode.register(hostWidths);
screen.unicode.activeVersion = hostWidths.version;
const fit = new FitAddon();

/** Ctrl C is the shell's, unless something is selected; Ctrl Shift C and V, and a Mac's Command, always copy and paste. */
function ownKeys(e: KeyboardEvent): boolean {
  const key = shortcutKey(e).toLowerCase();
  const copies = e.ctrlKey && key === "c" && (e.shiftKey || screen.hasSelection());
  if (copies && e.type === "keydown") {
    e.preventDefault();
    screen.hasSelection() && void navigator.clipboard.writeText(screen.getSelection());
    screen.clearSelection();
  }
  return !copies && !(e.ctrlKey && e.shiftKey && key === "v"); // which the browser pastes
}

function tell(text: string, over: boolean): void {
  status.textContent = text;
  document.body.classList.toggle("over", over);
  again.textContent = over ? "Reconnect" : "Switch user";
}

/** The first account that the user can open, or else can request. */
function granted(p: Person): string | undefined {
  const service = (p.resources ?? []).find((s) => fullName(s) === resource);
  return (service?.ssh_logins ?? service?.requestable_accounts)?.split(",")[0];
}

/** Why there is no shell: the answer to a WebSocket is kept from scripts, that to any other request is not. */
async function why(session: Session): Promise<string> {
  try {
    const now = await explain(session.device, { resource }).catch((e: unknown) => { // An earlier release cannot explain.
      return ["not_found", "unsupported"].includes(asProblem(e).code) ? undefined : Promise.reject(e);
    });
    return now?.verdict === "deny" ? `${now.detail} For details, run: rap access explain ${word(resource)}`
      : "Cannot open the terminal. You can have at most 8 terminals and desktops open, and an authority serves at most 64. "
        + "A reverse proxy must pass WebSockets.";
  } catch (e) {
    return asProblem(e).message;
  }
}

/** Unless somebody is saying who they are there. */
const takeFocus = (by: { focus: () => void }): void => void (document.activeElement === user || by.focus());

let shell: Shell | null = null;
let number = 0;

/** The connection is gone and the shell is not: after sleep, on another network. */
const RETRY_MS = 2000;
const WAITS_MS = 10 * 60_000; // so long it does (src/admin/server/terminal/shell_keep.h)
let lostAt = 0;

async function open(session: Session, resumes = false): Promise<void> {
  const mine = ++number; // what an earlier one still says is over
  resumes || shell?.end();
  hideRequestForm();
  if (!USER.test(user.value)) {
    tell("Enter your username on the remote host. The limit is 64 letters, digits and . _ - @ +, with an optional DOMAIN\\ in front.", true);
    user.focus();
    return;
  }
  write(`rap-user ${resource}`, user.value);
  resumes || screen.reset();
  part("recorded").hidden = true;
  tell(resumes ? "Connection lost. Reconnecting…" : "Connecting…", false);
  if (!resumes) {
    const isCurrent = () => mine === number;
    await obtainApproval({ device: session.device, resource, account: user.value, isCurrent, tell: (text) => isCurrent() && tell(text, false) })
      .catch(() => undefined);
    if (!isCurrent()) {
      return;
    }
    tell("Connecting…", false);
  }
  const opening = await openShell({
    device: session.device,
    resource,
    user: user.value,
    size: screen,
    opened: (how) => {
      if (mine === number) {
        lostAt = 0;
        how === "resumed" && screen.reset();
        tell(how === "instead" ? "The previous shell has closed. This is a new shell." : "", false);
      }
    },
    recorded: (notice) => {
      part("recorded").hidden = mine !== number;
      part("recorded").textContent = notice;
    },
    shown: (bytes, then) => mine === number && screen.write(bytes, then),
    drawn: (then) => screen.write("", then),
    ended: (how) => {
      if (mine !== number) {
        return;
      }
      shell = null;
      if (!how.clean && how.kept && (how.opened || lostAt > 0) && (lostAt === 0 || Date.now() - lostAt < WAITS_MS)) {
        lostAt ||= Date.now();
        tell("Connection lost. Reconnecting…", false);
        setTimeout(() => mine === number && void open(session, true), RETRY_MS);
        return;
      }
      lostAt = 0;
      if (how.taken) {
        tell("This session moved to another tab.", true);
      } else if (how.clean) {
        tell(how.why === "" ? "The session has ended." : `The session has ended: ${how.why}.`, true);
      } else if (how.opened) {
        tell(how.why === "" ? "The session closed because the connection to the authority was lost." : how.why, true);
      } else {
        tell("Cannot open the terminal.", true);
        void why(session).then((text) => mine === number && tell(text, true));
      }
      takeFocus(again);
    },
  });
  if (mine !== number) { // somebody wanted another one meanwhile
    opening.end();
    return;
  }
  shell = opening;
  takeFocus(screen);
}

function signOut(text: string): void {
  number++;
  shell?.end();
  shell = null;
  tell(text, true);
  hideRequestForm();
  part("who").hidden = part("keys").hidden = true;
}

async function begin(): Promise<void> {
  document.title = `${resource} · RAP`;
  part("name").textContent = resource;
  const session = (await load().catch(() => undefined)) ?? null;
  if (session === null || isIdle()) {
    signOut("You are not signed in. Sign in to the web console first.");
    return;
  }
  dark.addEventListener("change", () => {
    screen.options.theme = theme();
  });
  if (resource.startsWith(WATCHED)) {
    screen.options.disableStdin = true;
    screen.open(part("screen"));
    await watch(session.device, resource.slice(WATCHED.length), screen, part("who"), (text) => tell(text, false));
    return;
  }
  user.value = read(`rap-user ${resource}`) ?? granted(session.person) ?? session.person.login;
  screen.loadAddon(fit);
  screen.open(part("screen"));
  fit.fit();
  screen.attachCustomKeyEventHandler(ownKeys);
  const type = (text: string) => {
    touched();
    shell?.type(text);
  };
  screen.onData(offerKeys(part("keys"), screen, type));
  guardCtrlW(() => shell !== null);
  screen.onBinary((text) => shell?.type(Uint8Array.from(text, (c) => c.charCodeAt(0))));
  screen.onResize((size) => shell?.resize(size));
  new ResizeObserver(() => fit.fit()).observe(part("screen"));
  part("who").addEventListener("submit", (e) => {
    e.preventDefault();
    user.blur();
    void open(session);
  });
  onForgotten(() => signOut("You signed out."));
  setInterval(() => isIdle() && void retireKey().then(() => signOut(IDLE)), IDLE_LOOK_MS);
  keepRenewing(session.device);
  touched();
  part("who").hidden = part("keys").hidden = false;
  await open(session);
}

addEventListener("hashchange", () => location.reload());
void begin();
