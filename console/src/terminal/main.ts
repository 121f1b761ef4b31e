/** A document of its own, for xterm.js needs another policy than the console (src/admin/server/pages.c): a shell on one service. */
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";
import { accountsIn, explain } from "../api/access";
import { retireKey } from "../api/logout";
import { asProblem } from "../api/problem";
import { keepRenewing } from "../api/renewal";
import type { Person } from "../api/types";
import { fullName, terminalAccounts, terminalUrl } from "../api/ways";
import { word } from "../base/format";
import { shortcutKey } from "../base/shortcut";
import { read, write } from "../base/stored";
import { showWords } from "../base/words";
import { isIdle, load, onForgotten, touched, type Session } from "../keys/keep";
import { hideRequestForm, obtainApproval } from "./approval";
import { leaveToConfirm } from "./confirmation";
import { guardCtrlW, offerKeys } from "./keys";
import { hasKeptShell, openShell, type Shell } from "./shell";
import { TypeAhead } from "./type_ahead";
import { watch } from "./watch";
import { hostWidths } from "./width";
import "../base/window.css";
import "./terminal.css";

const IDLE_LOOK_MS = 15_000;
const WATCHED = "watch:"; // terminal#watch:ID plays what a session showed
const IDLE = "You were signed out after 30 minutes of inactivity.";
const USER = /^(?!-)(?=.{1,64}$)([\w.@+-]+\\)?[\w.@+-]+$/; // as in src/wire/messages/ssh_login.h

const part = <T extends HTMLElement>(id: string): T => document.getElementById(id) as T;
const [, wantedAccount, resource = ""] = /^(?:(.*)@)?(.*)$/s.exec(decodeURIComponent(location.hash.slice(1)))!; // terminal#[ACCOUNT@]RESOURCE
const status = part("status");
const again = part<HTMLButtonElement>("again");
const user = part<HTMLInputElement>("user");
const dark = matchMedia("(prefers-color-scheme: dark)");

/** The colours are those of style/tokens.css. */
const theme = () => dark.matches
  ? { background: "#121617", foreground: "#e8eded", cursor: "#5eead4", selectionBackground: "#2f5d57" }
  : { background: "#ffffff", foreground: "#141a1b", cursor: "#0f766e", selectionBackground: "#a7d8d2" };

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
  showWords(status, text);
  document.body.classList.toggle("over", over);
  again.textContent = over ? "Reconnect" : "Switch user";
}

/** The accounts that the user can open now, and those that need a request. */
function accountsOf(p: Person): [granted: string[], requestable: string[]] {
  const service = (p.resources ?? []).find((s) => fullName(s) === resource);
  return service === undefined ? [[], []] : [terminalAccounts(service), accountsIn(service.requestable_accounts).filter((name) => !name.startsWith("+"))];
}

/** The account of the link, or else the last one. An account that needs a request again is not opened unasked.
 * The link of a request for +me or +sudo leads to the personal account. */
function firstAccount(p: Person): string {
  const [granted, requestable] = accountsOf(p);
  const last = read(`rap-user ${resource}`);
  const wanted = wantedAccount?.startsWith("+") === true ? [...granted, ...requestable].find((name) => name.endsWith("_rap")) : wantedAccount;
  return wanted ?? (last !== null && !requestable.includes(last) ? last : granted[0] ?? last ?? requestable[0] ?? p.login);
}

/** A button for each of the user's other accounts. */
function offerAccounts(session: Session): void {
  part("accounts").replaceChildren(...[...new Set(accountsOf(session.person).flat())].filter((name) => name !== user.value).map((name) => {
    const button = Object.assign(document.createElement("button"), { type: "button", textContent: `as ${name}`, ariaLabel: `Log in as ${name}` });
    button.onclick = () => {
      user.value = name;
      void open(session);
    };
    return button;
  }));
}

/** Why there is no shell: the answer to a WebSocket is kept from scripts, that to any other request is not. */
async function why(session: Session): Promise<string> {
  try {
    const now = await explain(session.device, { resource });
    return now.verdict === "deny" ? `${now.detail} For details, run: \`rap access explain ${word(resource)}\``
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
const typed = new TypeAhead({
  send: (text) => {
    part("unsent").textContent = "";
    shell?.type(text);
  },
  discarded: () => (part("unsent").textContent = "The last keys were not sent, because no shell was connected. Type the line again."),
});

/** The connection is gone and the shell is not: after sleep, on another network. */
const RETRY_MS = 2000;
const WAITS_MS = 10 * 60_000; // so long it does (src/admin/server/terminal/shell_keep.h)
let lostAt = 0;

async function open(session: Session, resumes = false): Promise<void> {
  const mine = ++number; // what an earlier one still says is over
  resumes || shell?.end();
  mine > 1 && typed.discard(); // The held keys were meant for another shell.
  hideRequestForm();
  if (!USER.test(user.value)) {
    tell("Enter your username on the remote host. The limit is 64 letters, digits and . _ - @ +, with an optional DOMAIN\\ in front.", true);
    typed.discard();
    user.focus();
    return;
  }
  write(`rap-user ${resource}`, user.value);
  wantedAccount !== undefined && history.replaceState(null, "", terminalUrl(resource, user.value)); // A reload returns to this shell.
  offerAccounts(session);
  resumes || screen.reset();
  part("recorded").hidden = true;
  tell(resumes ? "Connection lost. Reconnecting…" : "Connecting…", false);
  const account = user.value;
  const isCurrent = () => mine === number;
  if (!resumes) {
    const waits = (text: string) => { // Keys must not run unattended after an approval, which can take hours.
      if (isCurrent()) {
        typed.discard();
        tell(text, false);
      }
    };
    typed.hold();
    takeFocus(screen);
    const access = await obtainApproval({ device: session.device, resource, account, isCurrent, tell: waits }).catch(() => undefined);
    if (!isCurrent() || (!hasKeptShell({ user: account, resource }) && leaveToConfirm(access, { terminal: resource, account }))) {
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
        how === "instead" && void explain(session.device, { resource, account })
          .then((access) => isCurrent() && leaveToConfirm(access, { terminal: resource, account }), () => undefined);
      }
    },
    ready: () => mine === number && typed.release(),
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
      typed.discard();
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
  typed.discard();
  screen.blur();
  shell?.end();
  shell = null;
  tell(text, true);
  hideRequestForm();
  part("who").hidden = part("keys").hidden = true;
}

/** Runs before anything is awaited, so that the first keys reach the terminal too. */
function listenForKeys(): void {
  screen.loadAddon(fit);
  screen.open(part("screen"));
  fit.fit();
  screen.focus();
  screen.attachCustomKeyEventHandler(ownKeys);
  screen.onData(offerKeys(part("keys"), screen, (text) => {
    isIdle() || touched(); // A key must not revive a sign-in that has ended.
    typed.type(text);
  }));
  guardCtrlW(() => shell !== null);
  screen.onBinary((text) => shell?.type(Uint8Array.from(text, (c) => c.charCodeAt(0))));
  screen.onResize((size) => shell?.resize(size));
  new ResizeObserver(() => fit.fit()).observe(part("screen"));
}

async function begin(): Promise<void> {
  document.title = `${resource} · RAP`;
  part("name").textContent = resource;
  resource.startsWith(WATCHED) || listenForKeys();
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
  user.value = firstAccount(session.person);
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
  fit.fit(); // The header has grown.
  await open(session);
}

addEventListener("hashchange", () => location.reload());
void begin();
