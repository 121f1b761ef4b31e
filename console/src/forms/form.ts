/** The description of a form. A field names both its API key and its CLI option, so the request and the equivalent command have one source. */
import type { ComponentChildren } from "preact";
import type { Method } from "../api/call";
import type { Answers, Reads } from "../api/read";
import type { MethodName, Person } from "../api/types";
import { durationOption, word } from "../base/format";
import type { Suggestions } from "./suggestions";

/** Every value is text. A checkbox is "on" or "", and a list has separators between its items. */
export type Values = Record<string, string>;
export type Answer = Record<string, unknown>;
export type Choice = readonly [value: string, text: string];

/** What a custom control receives. `control` holds the attributes that tie the control to its label, hint and error. */
export interface ControlProps {
  value: string;
  set: (value: string) => void;
  control: { id: string; required: boolean; "aria-describedby"?: string; "aria-invalid"?: true };
}

export interface Field {
  key: string;
  label: string;
  option?: string; // Without an option, the form's plan uses the value itself.
  /** A list is separated by commas or spaces, words only by spaces, and lines by line breaks. On the command line, a flag has no value and a switch has on or off. */
  kind?: "number" | "duration" | "list" | "words" | "lines" | "flag" | "switch" | "textarea" | "password" | "custom";
  render?: (props: ControlProps) => ComponentChildren; // Draws the control of a custom field.
  validate?: (text: string) => string | undefined; // Returns the error of a value that is not empty.
  choices?: Choice[]; // Shown as a menu, or for a list as checkboxes.
  suggest?: Suggestions;
  normalize?: (text: string) => string; // Turns the typed text into the value that is sent.
  hint?: string;
  placeholder?: string;
  required?: boolean;
  missing?: string | false; // The error of an empty field that is not required, because another field can replace it.
  advanced?: boolean;
  cleared?: string; // The value that is sent when an edit empties the field.
  unsets?: boolean; // An edit that empties the field sends --unset OPTION.
}

/** A value that the cluster does not store, and that the dialog therefore shows only once. */
export interface Secret {
  label: string;
  text: string;
  isCommand?: true;
  isPublic?: true; // The value is useless without an OIDC token.
}

/** The steps of a plan are sent as one request, so a plan with several steps can use only the methods that POST /v1/batch accepts. */
export interface Step {
  command: string;
  request: [Method, string, object?];
  field?: string; // The field that shows this step's refusal, unless the message identifies another field.
  item?: string; // The object that a refusal of this step names, if several steps belong to one field.
  secrets?: (answer: Answer) => Secret[];
}

export interface Plan {
  effects: string[];
  warnings?: string[];
  steps: Step[];
  did: string; // Completes "You …".
  about: string; // The search term for the audit log.
  next?: string; // Shown after the change, with any secrets.
  followUp?: Form; // Offered after the change.
  danger?: boolean;
  showsSecrets?: true; // The outcome has secrets of its own, so only its buttons close the dialog.
  /** Replaces the dialog's last stage, including its buttons. It receives the answer of each step. Secrets are shown above it. */
  outcome?: (answers: Answer[], actions: { close(): void }) => ComponentChildren;
}

export interface Layout {
  initial?: Values; // Prefilled values.
  current?: Values; // For an edit, the stored values. Only the differences are sent.
  fields: (value: (key: string) => string) => (Field | false)[];
  note?: (value: (key: string) => string) => ComponentChildren; // Shown below the fields that are always visible.
  plan: (input: Input) => Plan | Promise<Plan>;
}

export interface Form<R extends Reads = Reads> {
  method: MethodName; // The form is offered only to users who may call this method.
  button: string;
  title: string; // Begins with the text of the button.
  verb: string;
  reads: R;
  layout(answers: Answers<R>, person: Person): Layout;
}

export const form = <R extends Reads>(definition: Form<R>): Form => definition;

export const splitItems = (text: string, kind: Field["kind"] = "list"): string[] =>
  [...new Set(text.split(kind === "lines" ? /\s*\n\s*/ : kind === "words" ? /\s+/ : /[\s,]+/).filter((item) => item !== ""))];

const isList = (field: Field): boolean => field.kind === "list" || field.kind === "words" || field.kind === "lines";

const UNIT_MS: Record<string, number> = { w: 604_800_000, d: 86_400_000, h: 3_600_000, m: 60_000, min: 60_000, s: 1000, sec: 1000, ms: 1 };
const DURATION_PART = /(\d+(?:\.\d+)?) ?(min|ms|sec|[wdhms]) ?/g;

/** The CLI accepts "1h30m" and "2w", but the API takes one integer and one unit. Other text is left for the API to refuse. */
export function apiDuration(text: string): string {
  const ms = [...text.matchAll(DURATION_PART)].reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_MS[unit!]!, 0);
  return text.replace(DURATION_PART, "") === "" && ms > 0 ? durationOption(Math.round(ms)) : text;
}

/** A command line. An operand that looks like an option is protected by "--". */
export function command(name: string, operands: string[], options: string[] = []): string {
  const words = operands.some((operand) => operand.startsWith("-")) ? [...options, "--", ...operands] : [...operands, ...options];
  return ["rap", name, ...words.map(word)].join(" ");
}

/** What the user entered into the fields that are visible. */
export class Input {
  constructor(private readonly fields: Field[], private readonly values: Values, private readonly current: Values = {}) {}

  private field = (key: string): Field | undefined => this.fields.find((field) => field.key === key);
  private before = (key: string): string[] => splitItems(this.current[key] ?? "", this.field(key)?.kind);

  has = (key: string): boolean => this.field(key) !== undefined;
  typed = (key: string): string => (this.has(key) ? (this.values[key] ?? "").trim() : "");
  text = (key: string): string => this.field(key)?.normalize?.(this.typed(key)) ?? this.typed(key);
  isOn = (key: string): boolean => this.text(key) === "on";
  items = (key: string): string[] => splitItems(this.text(key), this.field(key)?.kind);
  added = (key: string): string[] => this.items(key).filter((item) => !this.before(key).includes(item));
  removed = (key: string): string[] => (this.has(key) ? this.before(key).filter((item) => !this.items(key).includes(item)) : []);

  changed(key: string): boolean {
    const field = this.field(key);
    return field !== undefined && (isList(field) ? this.items(key).join(" ") !== this.before(key).join(" ") : this.text(key) !== (this.current[key] ?? ""));
  }

  /** The changed fields that have an option, as a request body and as command-line words. */
  options(): { body: Record<string, unknown>; words: string[]; keys: string[] } {
    const body: Record<string, unknown> = {};
    const words: string[] = [];
    const unset: string[] = [];
    const changed = this.fields.filter((f) => f.option !== undefined && this.changed(f.key));
    for (const field of changed) {
      const { key, kind } = field;
      const option = `--${field.option}`;
      const text = this.text(key) || (field.cleared ?? "");
      if (kind === "flag" || kind === "switch") {
        body[key] = this.isOn(key);
        words.push(option, ...(kind === "flag" ? [] : [this.isOn(key) ? "on" : "off"]));
      } else if (field.unsets === true && text === "") {
        unset.push(field.option!);
        words.push("--unset", field.option!);
      } else if (isList(field)) {
        body[key] = splitItems(text, kind);
        words.push(...splitItems(text, kind).flatMap((item) => [option, item]));
      } else {
        body[key] = kind === "number" ? Number(text) : kind === "duration" ? apiDuration(text) : text;
        words.push(option, text);
      }
    }
    return { body: unset.length === 0 ? body : { ...body, unset }, words, keys: changed.map((field) => field.key) };
  }

  /** One sentence for each changed field, with the old and the new value. */
  differences(except: string[] = []): string[] {
    return this.fields.filter((f) => this.changed(f.key) && !except.includes(f.key)).map((field) => {
      const show = (text: string) => field.kind === "flag" || field.kind === "switch" ? text || "off"
        : (isList(field) ? undefined : field.choices?.find(([value]) => value === text)?.[1]) ?? (text || "not set");
      return `${field.label}: ${show(this.current[field.key] ?? "")} → ${show(this.text(field.key))}`;
    });
  }
}

/** The step that sends the changed options of an edit. There is no step if no option changed. */
export function editStep(input: Input, name: string, operands: string[], method: Method, path: string): Step[] {
  const { body, words, keys } = input.options();
  return keys.length === 0 ? [] : [{ command: command(name, operands, words), request: [method, path, body] }];
}

export const onOff = (flag: boolean | null | undefined): string => (flag === true ? "on" : "");
export const sentences = (...all: (string | false | undefined)[]): string[] => all.filter((text): text is string => typeof text === "string");

/** Whether the user administers the cluster, and not only organizations. */
export const isClusterAdmin = (person: Person): boolean => person.can.includes("team.create");
export const administeredBy = (person: Person): string[] =>
  person.roles.filter((role) => role.startsWith("organization_admin@")).map((role) => role.slice(role.indexOf("@") + 1));
