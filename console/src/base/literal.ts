/** Prepares recorded text for display. Its author may want a reader to misread it. */

/** Control characters, bidirectional marks and characters without a glyph. Tabs and line ends are shown as they are. */
const INVISIBLE = /((?:(?![\t\n]|\r\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}])+)/u;

const BEGINNING = /^(?:[^\n]*\n){0,5}[^\n]*/;
const BEGINNING_MAX = 400;

const escaped = (run: string): string => [...run].map((c) => `<U+${c.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}>`).join("");

/** The parts alternate between ordinary text and the escapes of invisible characters, and the first part is ordinary. */
export const withEscapes = (text: string): string[] => text.split(INVISIBLE).map((part, i) => (i % 2 === 0 ? part : escaped(part)));

/** At most six lines and a few hundred characters. */
export const beginningOf = (text: string): string => BEGINNING.exec(text.slice(0, BEGINNING_MAX))![0].replace(/[\ud800-\udbff]$/, "");
