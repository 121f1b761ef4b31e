/** Keys that a shell needs, and that a phone has not, or a browser keeps for itself. */
import type { Terminal } from "@xterm/xterm";

const ESC = "\x1b";
const ARROWS = [["←", "Left", "D"], ["↓", "Down", "B"], ["↑", "Up", "A"], ["→", "Right", "C"]] as const;

/** A row of buttons. Returns what takes the keyboard's own keys: Ctrl holds for the next one. */
export function offerKeys(row: HTMLElement, screen: Terminal, type: (text: string) => void): (text: string) => void {
  const add = (text: string, name: string, press: () => void): HTMLButtonElement => {
    const button = Object.assign(document.createElement("button"), { type: "button", textContent: text, ariaLabel: name });
    button.addEventListener("mousedown", (e) => e.preventDefault()); // or the phone's keyboard goes away
    button.addEventListener("click", () => (press(), screen.focus()));
    return row.appendChild(button);
  };
  add("Esc", "Esc", () => type(ESC));
  add("Tab", "Tab", () => type("\t"));
  const ctrl = add("Ctrl", "Ctrl", () => (ctrl.ariaPressed = String(ctrl.ariaPressed !== "true")));
  ctrl.ariaPressed = "false";
  for (const [sign, name, letter] of ARROWS) {
    add(sign, name, () => type(`${ESC}${screen.modes.applicationCursorKeysMode ? "O" : "["}${letter}`));
  }
  return (text) => {
    const held = ctrl.ariaPressed === "true" && /^[@-_a-z ]$/.test(text);
    ctrl.ariaPressed = "false";
    type(held ? String.fromCharCode(text.charCodeAt(0) & 0x1f) : text);
  };
}

/** Ctrl W takes a word back in a shell, and closes the tab in a browser, whatever the page does. So the browser asks first, but only
 * while Ctrl is down. */
export function guardCtrlW(isOpen: () => boolean): void {
  let down = false;
  for (const kind of ["keydown", "keyup"] as const) {
    addEventListener(kind, (e) => (down = e.ctrlKey), true);
  }
  addEventListener("blur", () => (down = false));
  addEventListener("beforeunload", (e) => down && isOpen() && e.preventDefault());
}
