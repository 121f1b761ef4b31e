/** What people do with keys and mouse, as batches of `input`. A key is told by its place and by what it writes: servers of one kind want
 * that one, those of the other this one. What no key writes by itself (dead keys, input methods, phones) comes as text. */
import { shortcutKey } from "../base/shortcut";
import { INPUT } from "./batch";

const places = (codes: string, first: number): [string, number][] => codes.split(" ").map((code, i) => [code, first + i]);
/** Scan codes of a PC; 0x100: extended. */
const SCAN = new Map<string, number>([
  ...places("Escape Digit1 Digit2 Digit3 Digit4 Digit5 Digit6 Digit7 Digit8 Digit9 Digit0 Minus Equal Backspace Tab KeyQ KeyW KeyE KeyR KeyT "
    + "KeyY KeyU KeyI KeyO KeyP BracketLeft BracketRight Enter ControlLeft KeyA KeyS KeyD KeyF KeyG KeyH KeyJ KeyK KeyL Semicolon Quote "
    + "Backquote ShiftLeft Backslash KeyZ KeyX KeyC KeyV KeyB KeyN KeyM Comma Period Slash ShiftRight NumpadMultiply AltLeft Space CapsLock "
    + "F1 F2 F3 F4 F5 F6 F7 F8 F9 F10 NumLock ScrollLock Numpad7 Numpad8 Numpad9 NumpadSubtract Numpad4 Numpad5 Numpad6 NumpadAdd Numpad1 "
    + "Numpad2 Numpad3 Numpad0 NumpadDecimal", 1),
  ["IntlBackslash", 0x56], ["F11", 0x57], ["F12", 0x58], ["NumpadEnter", 0x11c], ["ControlRight", 0x11d], ["NumpadDivide", 0x135],
  ["PrintScreen", 0x137], ["AltRight", 0x138], ["Home", 0x147], ["ArrowUp", 0x148], ["PageUp", 0x149], ["ArrowLeft", 0x14b],
  ["ArrowRight", 0x14d], ["End", 0x14f], ["ArrowDown", 0x150], ["PageDown", 0x151], ["Insert", 0x152], ["Delete", 0x153],
  ["MetaLeft", 0x15b], ["MetaRight", 0x15c], ["ContextMenu", 0x15d],
  ["NumpadEqual", 0x59], ["KanaMode", 0x70], ["IntlRo", 0x73], ["Convert", 0x79], ["NonConvert", 0x7b], ["IntlYen", 0x7d], ["NumpadComma", 0x7e],
]);
const LOCKS = ["ScrollLock", "NumLock", "CapsLock"]; // in the order of their bits
const SHIFTS = /^(Shift|Control|Alt|Meta)/;
const PLAIN_ALT = 2; // INPUT_KEY_PLAIN_ALT of src/wire/messages/workspace_batch.h
const PASTE_MS = 100; // the browser tells what is pasted right after the key

const one = (kind: number, flags: number, a: number, b: number, c: number) =>
  Uint8Array.of(kind, flags, a, a >> 8, b, b >> 8, c, c >> 8);
const letter = (key: string): number => [...key].length === 1 ? key.codePointAt(0)! : 0;
const keyOf = (code: string, down: boolean, writes = 0, flags = 0) => one(INPUT.key, +down | flags, SCAN.get(code) ?? 0, writes & 0xffff, writes >> 16);

/** Users often remap Caps Lock to these keys. */
const CAPS_LOCK_AS: Record<string, string> = { Control: "ControlLeft", Escape: "Escape", Backspace: "Backspace" };
/** The keyboards of phones say what a key does, and no place. */
const placeOf = (e: KeyboardEvent): string =>
  e.key === "AltGraph" ? "AltRight" : (e.code === "CapsLock" && CAPS_LOCK_AS[e.key]) || e.code || e.key;
/** X11 reports Shift+Alt as Meta. On Apple's keyboards the right Option key produces characters, as AltGr does. */
const isPlainAlt = (e: KeyboardEvent): boolean =>
  e.code === "AltRight" && ["Alt", "Meta"].includes(e.key) && !/^(Mac|iP)/.test(globalThis.navigator?.platform ?? "");
/** One key of an Arabic keyboard produces two letters. The names of other keys are ASCII. */
const isLigature = (key: string): boolean => [...key].length > 1 && /[^ -~]/.test(key);
/** As browsers tell: by the letter, and by the place on keyboards without Latin ones. */
const pastes = (e: KeyboardEvent): boolean => !e.altKey && (e.ctrlKey || e.metaKey
  ? /^[ -~]$/.test(e.key) ? e.key.toLowerCase() === "v" : e.code === "KeyV"
  : e.shiftKey && e.key === "Insert");
/** A Mac has no Num Lock, and its number block writes numbers. */
const locksOf = (e: KeyboardEvent): number =>
  LOCKS.reduce((all, lock, i) => all | +e.getModifierState(lock) << i, /^Numpad/.test(e.code) && /^[\d.,]$/.test(e.key) ? 2 : 0);

export interface Hands {
  canvas: HTMLCanvasElement;
  field: HTMLTextAreaElement;
  input: (body: Uint8Array) => void;
  /** Before the key that pastes it. */
  pasted: (text: string) => void;
  /** The server composes letters itself: it wants every key by its place. */
  byPlace: () => boolean;
}

export interface Watch {
  press: (codes: string[]) => void;
  /** Where keys go now. Browsers open keyboards, compose letters and paste for a field; a server that composes letters itself gets dead keys
   * as they are pressed where there is none. */
  focus: () => void;
}

export function watchHands({ canvas, field, input, pasted, byPlace }: Hands): Watch {
  const held = new Set<string>();
  let composing = false; // a dead key was pressed: the next one writes with it
  let pasting: { code: string; writes: number; timer: ReturnType<typeof setTimeout> } | null = null;
  let fromCanvas = false; // the field has the keys only for that
  let locks = -1; // as the desktop was told
  const up = (code: string) => {
    if (held.delete(code)) {
      input(keyOf(code, false));
    }
  };
  const down = (code: string, writes: number, flags = 0) => {
    held.add(code);
    input(keyOf(code, true, writes, flags));
  };
  const paste = () => {
    if (pasting !== null) {
      const { code, writes, timer } = pasting;
      clearTimeout(timer);
      pasting = null;
      down(code, writes);
      up(code);
      fromCanvas && document.activeElement === field && canvas.focus({ preventScroll: true });
    }
  };
  const tellLocks = (e: KeyboardEvent) => {
    if (LOCKS.includes(e.code)) {
      locks = -1; // browsers differ in whether it counts already
    } else if (byPlace() && locks !== locksOf(e)) {
      locks = locksOf(e);
      input(one(INPUT.locks, locks, 0, 0, 0));
      [...held].filter((code) => SHIFTS.test(code)).forEach((code) => down(code, 0)); // with that Windows lets all keys go
    }
  };
  const text = (all: string) => {
    for (const c of all) {
      const n = c.codePointAt(0)!;
      input(c === "\n" ? keyOf("Enter", true) : one(INPUT.text, 0, 0, n & 0xffff, n >> 16));
      c === "\n" && input(keyOf("Enter", false));
    }
  };

  const keydown = (e: KeyboardEvent) => {
    const dead = e.key === "Dead";
    const code = placeOf(e);
    const key = shortcutKey(e);
    paste();
    tellLocks(e);
    if (pastes(e)) {
      pasting = { code, writes: e.key === "Insert" ? 0 : letter(e.shiftKey ? "V" : "v"), timer: setTimeout(paste, PASTE_MS) };
      fromCanvas = document.activeElement === canvas;
      field.focus({ preventScroll: true }); // Firefox takes Shift Insert in fields alone
      return;
    }
    if (!SCAN.has(code) || e.key === "Unidentified" || e.key === "Process" || (!byPlace() && (dead || e.isComposing || composing || isLigature(key)))) {
      composing = dead || (composing && ["Shift", "AltGraph"].includes(e.key));
      return; // comes as text
    }
    e.preventDefault();
    if (code === "AltRight" && !isPlainAlt(e)) {
      up("ControlLeft"); // which Windows presses with it
    }
    down(code, letter(key), isPlainAlt(e) ? PLAIN_ALT : 0);
  };
  const release = () => [...held].forEach(up); // no key stays pressed
  for (const place of [field, canvas] as HTMLElement[]) {
    place.addEventListener("keydown", keydown);
    place.addEventListener("keyup", (e) => {
      e.preventDefault();
      paste();
      up(placeOf(e));
      e.key === "Meta" && [...held].filter((code) => !SHIFTS.test(code)).forEach(up); // a Mac tells of no key that goes up meanwhile
    });
    place.addEventListener("blur", (e) => e.relatedTarget === field || e.relatedTarget === canvas || release());
  }
  field.addEventListener("input", (e) => {
    if (!(e as InputEvent).isComposing) {
      text(field.value);
      field.value = "";
      composing = false;
    }
  });
  field.addEventListener("compositionend", () => {
    text(field.value);
    field.value = "";
    composing = false;
  });
  addEventListener("paste", (e) => {
    if (document.activeElement !== field && document.activeElement !== canvas) {
      return;
    }
    e.preventDefault();
    pasted(e.clipboardData?.getData("text") ?? "");
    paste();
  });
  const focus = () => {
    locks = -1;
    (byPlace() ? canvas : field).focus({ preventScroll: true });
  };

  const at = (e: MouseEvent): [number, number] => {
    const box = canvas.getBoundingClientRect();
    const place = (v: number, from: number, size: number, all: number) => Math.max(0, Math.min(all - 1, Math.floor((v - from) * all / size)));
    return [place(e.clientX, box.left, box.width, canvas.width), place(e.clientY, box.top, box.height, canvas.height)];
  };
  let moved: PointerEvent | null = null;
  const mouse = (e: PointerEvent) => input(one(INPUT.mouse, e.buttons & 7, ...at(e), 0));
  canvas.addEventListener("pointermove", (e) => { // once a picture at most
    moved === null && requestAnimationFrame(() => {
      moved && mouse(moved);
      moved = null;
    });
    moved = e;
  });
  for (const kind of ["pointerdown", "pointerup", "pointercancel"] as const) {
    canvas.addEventListener(kind, (e) => {
      e.preventDefault();
      moved = null;
      kind === "pointerdown" && canvas.setPointerCapture(e.pointerId);
      e.pointerType === "mouse" && focus();
      mouse(e);
    });
  }
  canvas.addEventListener("contextmenu", (e) => e.preventDefault());
  let rolled = 0;
  canvas.addEventListener("wheel", (e) => {
    e.preventDefault();
    const sideways = Math.abs(e.deltaX) > Math.abs(e.deltaY);
    const by = (sideways ? e.deltaX : e.deltaY) * (e.deltaMode === 0 ? 1 : 40);
    rolled = Math.sign(by) === Math.sign(rolled) ? rolled + by : by;
    for (; Math.abs(rolled) >= 50; rolled -= Math.sign(rolled) * 100) {
      input(one(INPUT.wheel, (rolled > 0 ? 1 : 0) | (sideways ? 2 : 0), ...at(e), 0));
    }
  }, { passive: false });
  return {
    focus,
    press: (codes) => {
      codes.forEach((code) => down(code, 0));
      codes.reverse().forEach(up);
    },
  };
}
