/** A document of its own, loaded by whoever opens a desktop. */
import { explain } from "../api/access";
import { call } from "../api/call";
import { retireKey } from "../api/logout";
import { asProblem } from "../api/problem";
import { keepRenewing } from "../api/renewal";
import type { Person } from "../api/types";
import { fullName } from "../api/ways";
import { utf8 } from "../base/bytes";
import { showWords } from "../base/words";
import { isIdle, load, onForgotten, touched, type Session } from "../keys/keep";
import { leaveToConfirm } from "../terminal/confirmation";
import { CHANNEL, CONTROL, type Batch } from "./batch";
import { makeClipboard } from "./clipboard";
import { openDesk, type Desk } from "./desk";
import "../base/window.css";
import "./desktop.css";
import { watchHands, type Watch } from "./keys";
import { offerLayouts } from "./layout";
import { makePicture } from "./picture";
import { watch } from "./watch";

const RETRY_MS = 1000;
const WAITS_MS = 5 * 60_000;
const RESIZE_MS = 300;
const IDLE_LOOK_MS = 15_000;
const TO_PAGE = 1;
const CREDENTIAL_MAX_BYTES = 255; // struct worker in src/desktop_worker/worker.h
const WATCHED = "watch:"; // desktop#watch:ID plays what a session showed
const IDLE = "You were signed out after 30 minutes of inactivity.";

const part = <T extends HTMLElement>(id: string): T => document.getElementById(id) as T;
const resource = decodeURIComponent(location.hash.slice(1));
const canvas = part<HTMLCanvasElement>("screen");
const field = part<HTMLTextAreaElement>("keys");
const again = part<HTMLButtonElement>("again");
const layouts = part<HTMLSelectElement>("layout");
const signIn = part<HTMLFormElement>("sign-in");

let desk: Desk | null = null;
let number = 0;
let hands: Watch | null = null;
let lostAt = 0;
let byPlace = false;
let secret: Uint8Array | null = null; // typed here; told again when the way was lost
let lastWords = ""; // of the worker: why it ends

const tell = (text: string) => {
  showWords(part("status"), text);
};

/** Device pixels, so that nothing is blurred. */
function size(): [number, number, number] {
  const place = part("place");
  const pixels = (n: number) => Math.max(64, Math.min(8192, Math.floor(n * devicePixelRatio) & ~1));
  return [pixels(place.clientWidth), pixels(place.clientHeight), Math.round(devicePixelRatio * 100)];
}
const sizeBytes = (control: number, more: number[] = []) =>
  Uint8Array.from([control, ...size().flatMap((n) => [n & 255, n >> 8]), ...more]);

const picture = makePicture(canvas, () => {
  // A desktop that keeps its own size is made smaller, as a whole.
  canvas.style.width = `min(${canvas.width / devicePixelRatio}px, ${100 * canvas.width / canvas.height}cqh)`;
});

const control = (body: Uint8Array) => desk?.say(CHANNEL.control, body);

const clipboard = makeClipboard({
  say: (piece) => desk?.say(CHANNEL.clipboard, piece),
  write: (text) => navigator.clipboard.writeText(text),
  tell,
});

/** Size and keyboard, as they are when somebody signs in. */
function introduce(): void {
  const layout = Number(layouts.value);
  control(sizeBytes(CONTROL.open, [layout & 255, layout >> 8 & 255, layout >> 16 & 255, layout >>> 24]));
}

function askPassword(why: string, user: boolean): void {
  tell(why);
  signIn.hidden = false;
  ["for-user", "user", "for-layout", "layout"].forEach((id) => part(id).hidden = !user);
  part(user ? "user" : "password").focus();
}

const states: Record<string, (code: string, text: string) => void> = {
  asks: (code) => secret === null ? askPassword("Enter your credentials for the remote desktop.", code === "user") : control(secret),
  open: (code) => {
    byPlace = code === "place";
    lostAt = 0;
    signIn.hidden = true;
    part("tools").hidden = false;
    tell("");
    hands?.focus();
  },
  long: (_, text) => {
    clipboard.kept();
    tell(text);
  },
  notice: (_, text) => tell(text),
  closed: (code, text) => {
    secret = code === "password" ? null : secret;
    lastWords = text;
  },
};

function heard(b: Batch): void {
  if (b.channel === CHANNEL.display) {
    const from = number;
    void picture.draw(b).then(() => {
      const ack = new Uint8Array(5);
      ack[0] = CONTROL.ack;
      new DataView(ack.buffer).setUint32(1, b.sequence, true);
      from === number && control(ack);
    });
  } else if (b.channel === CHANNEL.cursor) {
    picture.cursor(b.body);
  } else if (b.channel === CHANNEL.clipboard) {
    clipboard.heard(b.body);
  } else if (b.channel === CHANNEL.control && b.body[0] === CONTROL.state) {
    const [words = "", text = ""] = new TextDecoder().decode(b.body.subarray(1)).split("\n");
    const [state = "", code = ""] = words.split(" ");
    states[state]?.(code, text);
  } else if (b.channel === CHANNEL.control && b.body[0] === CONTROL.denied) {
    b.body[1] === TO_PAGE ? clipboard.kept() : clipboard.left();
    tell(b.body[1] === TO_PAGE ? "Your grant does not allow copying from the remote desktop."
      : "Your grant does not allow pasting into the remote desktop.");
  }
}

function over(text: string): void {
  lostAt = 0;
  signIn.hidden = true;
  tell(text);
  part("tools").hidden = true;
  again.hidden = false;
  again.focus();
}

/** The answer to a WebSocket is kept from scripts, that to any other request is not. */
async function why(session: Session): Promise<string> {
  try {
    await call<Person>(session.device, "GET", "/v1/person");
    return "Cannot open the desktop. You can have at most 8 terminals and desktops open, and an authority serves at most 64. "
      + "A reverse proxy must pass WebSockets.";
  } catch (e) {
    return asProblem(e).message;
  }
}

/** Each connection to a desktop is a new one, also after the network was lost. */
const confirmIfNeeded = async (session: Session): Promise<boolean> =>
  leaveToConfirm(await explain(session.device, { resource }).catch(() => undefined), { desktop: resource });

async function open(session: Session): Promise<void> {
  const mine = ++number;
  let opened = false;
  let isShown = false;
  again.hidden = true;
  desk?.end();
  desk = null;
  lostAt === 0 && tell("Connecting…");
  lastWords = "";
  clipboard.anew();
  const opening = await openDesk({
    device: session.device,
    resource,
    opened: () => {
      opened = true;
      mine === number && introduce();
    },
    recorded: (notice) => {
      part("recorded").hidden = mine !== number;
      part("recorded").textContent = notice;
    },
    heard: (b) => {
      isShown = true;
      mine === number && heard(b);
    },
    ended: (how) => {
      if (mine !== number) {
        return;
      }
      desk = null;
      if (!how.clean && (opened || lostAt > 0) && (lostAt === 0 || Date.now() - lostAt < WAITS_MS)) {
        lostAt ||= Date.now();
        tell("Connection lost. Reconnecting…");
        setTimeout(() => mine === number && void open(session), RETRY_MS);
      } else if (how.clean) {
        over(lastWords || how.why || "The desktop session has ended.");
        isShown || void confirmIfNeeded(session);
      } else {
        void why(session).then((text) => mine === number && over(text));
      }
    },
  });
  if (mine !== number) {
    opening.end();
    return;
  }
  desk = opening;
}

function signOut(text: string): void {
  number++;
  desk?.end();
  desk = null;
  secret = null;
  over(text);
  again.hidden = true;
}

async function fullScreen(): Promise<void> {
  await document.documentElement.requestFullscreen();
  const keyboard = (navigator as { keyboard?: { lock?: () => Promise<void> } }).keyboard;
  await keyboard?.lock?.().catch(() => undefined); // Alt Tab and Ctrl W are the desktop's, where the browser lets them go
  hands?.focus();
}

async function begin(): Promise<void> {
  document.title = `${resource} · RAP`;
  part("name").textContent = resource;
  const session = (await load().catch(() => undefined)) ?? null;
  if (session === null || isIdle()) {
    signOut("You are not signed in. Sign in to the web console first.");
    return;
  }
  if (resource.startsWith(WATCHED)) {
    await watch(session.device, resource.slice(WATCHED.length), canvas, part("film"), tell);
    return;
  }
  hands = watchHands({
    canvas,
    field,
    input: (body) => {
      touched();
      desk?.say(CHANNEL.input, body);
    },
    pasted: clipboard.pasted,
    byPlace: () => byPlace,
  });
  addEventListener("focus", clipboard.left);
  await offerLayouts(layouts);
  let later: ReturnType<typeof setTimeout> | undefined;
  new ResizeObserver(() => {
    clearTimeout(later);
    later = setTimeout(() => control(sizeBytes(CONTROL.size)), RESIZE_MS);
  }).observe(part("place"));
  signIn.addEventListener("submit", (e) => {
    e.preventDefault();
    const password = part<HTMLInputElement>("password");
    if ([part<HTMLInputElement>("user"), password].some(({ value }) => utf8(value).length > CREDENTIAL_MAX_BYTES)) {
      tell(`The username and the password are each limited to ${CREDENTIAL_MAX_BYTES} bytes.`);
      return;
    }
    secret = Uint8Array.from([CONTROL.signIn, ...utf8(part<HTMLInputElement>("user").value), 0, ...utf8(password.value)]);
    password.value = "";
    signIn.hidden = true;
    tell("Connecting…");
    introduce();
    desk === null ? void open(session) : control(secret);
  });
  again.addEventListener("click", () => void open(session));
  part("full").addEventListener("click", () => void fullScreen());
  part("keyboard").addEventListener("click", () => field.focus());
  part("cad").addEventListener("click", () => {
    hands?.focus(); // a password comes next
    hands?.press(["ControlLeft", "AltLeft", "Delete"]);
  });
  onForgotten(() => signOut("You signed out."));
  setInterval(() => isIdle() && void retireKey().then(() => signOut(IDLE)), IDLE_LOOK_MS);
  keepRenewing(session.device);
  touched();
  const isLeaving = (session.person.resources ?? []).some((s) => fullName(s) === resource && s.confirmations != null) && await confirmIfNeeded(session);
  isLeaving || await open(session);
}

addEventListener("hashchange", () => location.reload());
void begin();
