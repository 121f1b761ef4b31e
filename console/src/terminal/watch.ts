/** Plays what a terminal showed: an asciicast, version 2, line by line from the API. The audit knows first who watches. */
import type { Terminal } from "@xterm/xterm";
import { call } from "../api/call";
import { retireKey } from "../api/logout";
import { asProblem } from "../api/problem";
import { accountKindOf } from "../api/ways";
import type { Device } from "../keys/device";
import { isIdle, onForgotten, touched } from "../keys/keep";
import { recordingWarning, type RecordingStatus } from "./recorded";
import { shownSize } from "./size";

const IDLE_LOOK_MS = 15_000;
const PAUSE_MAX_S = 2; // nobody waits while somebody thought
const WINDOW_BYTES = 32 << 20; // of a recording that are loaded at a time
const SPEEDS = [1, 2, 8];

export type Line = [at: number, kind: string, text: string];
interface Head {
  width: number;
  height: number;
  title: string;
  timestamp: number;
  desktop?: boolean;
  protocol?: string; // Of a database or Kubernetes. The console lists their events, which are the lines of kind "e".
}
export interface Film {
  head: Head;
  lines: Line[];
  /** Appends the next window of a long recording to `lines`; undefined when all is loaded. */
  loadMore?: (() => Promise<void>) | undefined;
  warning: string;
  user: string; // As the authority knows it. The recorded host writes the head.
}

/** The recorded host may be compromised, so one bad line must not hide the others. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

const isLine = (line: unknown): line is Line =>
  Array.isArray(line) && Number.isFinite(line[0]) && typeof line[1] === "string" && typeof line[2] === "string";

const isDatabase = ({ head }: Film): boolean => accountKindOf(head) === "role";
const hasOnlyEvents = ({ head, lines }: Film): boolean => head.protocol !== undefined && !lines.some(([, kind]) => kind === "o");

export async function load(device: Device, session: string): Promise<Film> {
  const path = `/v1/sessions/${encodeURIComponent(session)}`;
  const film: Film = { head: { width: 80, height: 24, title: "", timestamp: 0 }, lines: [], warning: "", user: "" };
  let from = 0, recordedAt = 0, playedAt = 0;
  /** Leaves out the time in which nothing happened. */
  const add = ([time, kind, text]: Line) => {
    playedAt += Math.max(0, Math.min(time - recordedAt, PAUSE_MAX_S));
    recordedAt = time;
    film.lines.push([playedAt, kind, text]);
  };
  const loadWindow = async () => {
    const watched = await call<RecordingStatus & { login: string }>(device, "POST", `${path}/watch`);
    [film.warning, film.user] = [recordingWarning(watched), watched.login];
    let more = true;
    for (const end = from + WINDOW_BYTES; more && from < end;) {
      const part = await call<{ text: string; next: number; more: boolean }>(device, "GET", `${path}/recording?from=${from}`);
      const lines = part.text.split("\n").map(parsed);
      from === 0 && Object.assign(film.head, lines[0]);
      lines.filter(isLine).filter(([, kind]) => kind !== "e").forEach(add);
      [from, more] = [part.next, part.more && !isDatabase(film)];
    }
    film.loadMore = more ? loadWindow : undefined;
  };
  do {
    await loadWindow();
  } while (hasOnlyEvents(film) && film.loadMore !== undefined);
  return film;
}

function control<K extends "input" | "button" | "select">(tag: K, label: string, more: Record<string, string>): HTMLElementTagNameMap[K] {
  return Object.assign(document.createElement(tag), { ariaLabel: label, ...more });
}

export async function watch(device: Device, session: string, screen: Terminal, bar: HTMLElement, tell: (text: string) => void) {
  tell("Loading the recording…");
  const found = await load(device, session).catch((e: unknown) => tell(asProblem(e).message));
  const page = `./#/sessions/${encodeURIComponent(session)}`;
  if (found?.head.desktop === true) {
    location.replace(`desktop#watch:${session}`);
  } else if (found !== undefined && isDatabase(found)) {
    location.replace(page);
  } else if (found !== undefined && hasOnlyEvents(found)) {
    tell(`This recording has no terminal output. ${found.warning}`);
    bar.replaceChildren(Object.assign(document.createElement("a"), { href: page, textContent: "Show the requests" }));
    bar.hidden = false;
  } else if (found !== undefined) {
    const { head } = found;
    const then = (act: () => void) => screen.write("", act); // after what was written, which is drawn later
    play(found, bar, () => then(() => {
      screen.reset();
      screen.resize(...shownSize(head.width, head.height));
    }), ([, kind, text]) => {
      if (kind === "r") {
        const [columns, rows] = text.split("x").map(Number);
        then(() => screen.resize(...shownSize(columns, rows)));
      } else if (kind === "o") {
        screen.write(text);
      }
    }, tell);
  }
}

/** Who signs out, or went away, leaves nothing of it on the screen. */
function endWithKey(): void {
  onForgotten(() => location.reload());
  setInterval(() => isIdle() && void retireKey().then(() => location.reload()), IDLE_LOOK_MS);
  (["pointerdown", "keydown"] as const).forEach((e) => addEventListener(e, touched, true));
}

/** "1:05", or "1:01:05" from one hour on. */
function clockTime(seconds: number): string {
  const whole = Math.floor(seconds), two = (n: number) => String(n % 60).padStart(2, "0");
  const minutes = Math.floor(whole / 60);
  return `${minutes < 60 ? minutes : `${Math.floor(minutes / 60)}:${two(minutes)}`}:${two(whole)}`;
}

/** begin: nothing was shown yet. */
export function play(found: Film, bar: HTMLElement, begin: () => void, show: (line: Line) => void, tell: (text: string) => void) {
  const { head, lines } = found;
  endWithKey();
  tell(found.warning);
  let length = lines.at(-1)?.[0] ?? 0;
  const end = () => String(Math.ceil(length * 10) / 10); // the slider has steps, and must reach the last output
  const place = control("input", "Playback position", { type: "range", min: "0", max: end(), step: "0.1", value: "0" });
  const pause = control("button", "Play or pause", { type: "button", textContent: "Pause" });
  const speed = control("select", "Playback speed", {});
  speed.append(...SPEEDS.map((n) => new Option(`${n} ×`, String(n))));
  const elapsed = Object.assign(document.createElement("span"), { role: "timer", ariaLabel: "Elapsed time", className: "elapsed" });
  bar.replaceChildren(pause, place, elapsed, speed);
  bar.hidden = false;
  const title = `${found.user}: ${head.title}`;
  document.title = `Recording of ${title} · RAP`;
  document.getElementById("name")!.textContent = `${title}, ${new Date(head.timestamp * 1000).toLocaleString()}`;

  let next = 0, at = 0, plays = true, last = performance.now();
  const go = () => {
    for (; next < lines.length && lines[next]![0] <= at; next++) {
      show(lines[next]!);
    }
    elapsed.textContent = `${clockTime(at)} / ${clockTime(length)}`;
  };
  const again = () => {
    next = 0;
    begin();
  };
  const set = (on: boolean) => {
    plays = on;
    last = performance.now();
    pause.textContent = on ? "Pause" : "Play";
  };
  let loading = false;
  const reachedEnd = () => {
    if (found.loadMore === undefined) {
      set(false);
    } else if (!loading) {
      loading = true;
      tell("Loading the next part of the recording…");
      found.loadMore().then(() => tell(found.warning), (e: unknown) => {
        tell(asProblem(e).message);
        set(false);
      }).finally(() => {
        length = lines.at(-1)?.[0] ?? 0;
        place.max = end();
        loading = false;
      });
    }
  };
  pause.onclick = () => {
    if (!plays && at >= length && found.loadMore === undefined) {
      at = 0;
      again();
    }
    set(!plays);
  };
  place.oninput = () => {
    const to = place.value === place.max ? length : Number(place.value); // The last step is rounded up.
    to < at && again();
    at = to;
    go();
  };
  again();
  setInterval(() => {
    const now = performance.now();
    if (plays) {
      at = Math.min(length, at + ((now - last) / 1000) * Number(speed.value));
      place.value = String(at);
      go();
      at >= length && reachedEnd();
    }
    last = now;
  }, 50);
}
