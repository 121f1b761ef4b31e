/** Plays what a terminal showed: an asciicast, version 2, line by line from the API. The audit knows first who watches. */
import type { Terminal } from "@xterm/xterm";
import { call } from "../api/call";
import { retireKey } from "../api/logout";
import { asProblem } from "../api/problem";
import type { Device } from "../keys/device";
import { isIdle, onForgotten, touched } from "../keys/keep";
import { shownSize } from "./size";

const IDLE_LOOK_MS = 15_000;
const PAUSE_MAX_S = 2; // nobody waits while somebody thought
const SPEEDS = [1, 2, 8];

export type Line = [at: number, kind: string, text: string];
interface Head {
  width: number;
  height: number;
  title: string;
  timestamp: number;
  desktop?: boolean;
}
export interface Film {
  head: Head;
  lines: Line[];
}

export async function load(device: Device, session: string): Promise<Film> {
  const path = `/v1/sessions/${encodeURIComponent(session)}`;
  await call(device, "POST", `${path}/watch`);
  const lines: string[] = [];
  for (let from = 0, more = true; more;) {
    const part = await call<{ text: string; next: number; more: boolean }>(device, "GET", `${path}/recording?from=${from}`);
    lines.push(...part.text.split("\n").filter((line) => line !== ""));
    ({ next: from, more } = part);
  }
  const [head, ...rest] = lines.map((line) => JSON.parse(line) as unknown);
  return { head: head as Head, lines: rest as Line[] };
}

/** Without the time in which nothing happened. */
function shortened(lines: Line[]): Line[] {
  let before = 0, at = 0;
  return lines.map(([time, kind, text]) => {
    at += Math.min(time - before, PAUSE_MAX_S);
    before = time;
    return [at, kind, text];
  });
}

function control<K extends "input" | "button" | "select">(tag: K, label: string, more: Record<string, string>): HTMLElementTagNameMap[K] {
  return Object.assign(document.createElement(tag), { ariaLabel: label, ...more });
}

export async function watch(device: Device, session: string, screen: Terminal, bar: HTMLElement, tell: (text: string) => void) {
  tell("Loading the recording…");
  const found = await load(device, session).catch((e: unknown) => tell(asProblem(e).message));
  if (found?.head.desktop === true) {
    location.replace(`desktop#watch:${session}`);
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
      } else {
        screen.write(text);
      }
    });
    tell("");
  }
}

/** Who signs out, or went away, leaves nothing of it on the screen. */
function endWithKey(): void {
  onForgotten(() => location.reload());
  setInterval(() => isIdle() && void retireKey().then(() => location.reload()), IDLE_LOOK_MS);
  (["pointerdown", "keydown"] as const).forEach((e) => addEventListener(e, touched, true));
}

/** begin: nothing was shown yet. */
export function play(found: Film, bar: HTMLElement, begin: () => void, show: (line: Line) => void) {
  const { head } = found;
  endWithKey();
  const lines = shortened(found.lines);
  const length = lines.at(-1)?.[0] ?? 0;
  const place = control("input", "Playback position", { type: "range", min: "0", max: String(length), step: "0.1", value: "0" });
  const pause = control("button", "Play or pause", { type: "button", textContent: "Pause" });
  const speed = control("select", "Playback speed", {});
  speed.append(...SPEEDS.map((n) => new Option(`${n} ×`, String(n))));
  bar.replaceChildren(pause, place, speed);
  bar.hidden = false;
  document.title = `Recording of ${head.title} · RAP`;
  document.getElementById("name")!.textContent = `${head.title}, ${new Date(head.timestamp * 1000).toLocaleString()}`;

  let next = 0, at = 0, plays = true, last = performance.now();
  const go = () => {
    for (; next < lines.length && lines[next]![0] <= at; next++) {
      show(lines[next]!);
    }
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
  pause.onclick = () => {
    if (!plays && at >= length) {
      at = 0;
      again();
    }
    set(!plays);
  };
  place.oninput = () => {
    const to = Number(place.value);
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
      at >= length && set(false);
    }
    last = now;
  }, 50);
}
