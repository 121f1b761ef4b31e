/** The rows of the grant form. Each row is a set of accounts, groups or roles that is available always or on request, and becomes one grant. */
import { useLayoutEffect, useRef } from "preact/hooks";
import type { AccountTerms } from "./accounts";
import { splitItems, type Choice, type ControlProps } from "./form";

/** Besides these two values, `access` can be the name of the reviewers' team. */
export const ALWAYS = "";
export const BY_ADMINS = "*";

/** `accounts` holds the first kind of name. A target with several kinds has the others under their keys. */
export interface Row extends Partial<Record<AccountTerms["key"], string>> {
  accounts: string;
  access: string;
}

const ROWS_MAX = 8;
const PERSONAL_NAMES: Choice[] = [["+me", "Personal account"], ["+sudo", "sudo"]];

export const withName = (accounts: string, name: string, isOn: boolean): string =>
  [...splitItems(accounts).filter((other) => other !== name && other !== "none"), ...(isOn ? [name] : [])].join(",");

/** The field's value is JSON, or the accounts with which the form was opened. */
export const rowsOf = (value: string): Row[] => (value.startsWith("[{") ? JSON.parse(value) as Row[] : [{ accounts: value, access: ALWAYS }]);

const slotOf = (terms: AccountTerms, kinds: AccountTerms[]) => (terms === kinds[0] ? "accounts" : terms.key);

/** The row's names of one of the kinds that the form shows. */
export const namesIn = (row: Row, terms: AccountTerms, kinds: AccountTerms[]): string[] => splitItems(row[slotOf(terms, kinds)] ?? "");

export function checkRows(value: string, kinds: AccountTerms[]): string | undefined {
  const rows = rowsOf(value);
  for (const terms of kinds) {
    const repeated = rows.flatMap((row) => namesIn(row, terms, kinds)).find((name, i, all) => all.indexOf(name) < i && (name !== "none" || kinds.length === 1));
    if (repeated !== undefined) {
      return `The ${terms.noun} ${repeated} is in two rows. Keep it in one of them.`;
    }
  }
  const empty = rows.filter((row) => kinds.every((terms) => namesIn(row, terms, kinds).length === 0));
  return empty.length > 1 ? `Enter the ${kinds[0]!.noun}s of each row, or remove the empty row.` : undefined;
}

export function AccessMenu({ choices, value, set, ...attributes }: { choices: Choice[]; value: string; set: (value: string) => void; "aria-label"?: string }) {
  return (
    <select {...attributes} value={value} onChange={(e) => set(e.currentTarget.value)}>
      {choices.map(([item, text]) => <option key={item} value={item}>{text}</option>)}
    </select>
  );
}

/** Without `kinds`, only the access of the first row can be chosen. */
export function GrantRows({ value, set, control, choices, kinds, hasUsers }: ControlProps & { choices: Choice[]; kinds: AccountTerms[]; hasUsers: boolean }) {
  const [terms, ...others] = kinds;
  const rows = rowsOf(value);
  const root = useRef<HTMLDivElement>(null);
  const count = useRef(rows.length);
  useLayoutEffect(() => {
    count.current !== rows.length && [...root.current?.querySelectorAll<HTMLInputElement>("[type=text]") ?? []].at(-kinds.length)?.focus();
    count.current = rows.length;
  }, [rows.length]);
  const store = (all: Row[]) => set(JSON.stringify(all));
  const change = (index: number, part: Partial<Row>) => store(rows.map((row, i) => (i === index ? { ...row, ...part } : row)));
  if (terms === undefined) {
    return <AccessMenu {...control} choices={choices} value={rows[0]!.access} set={(access) => change(0, { access })} />;
  }
  return (
    <div ref={root} class="grant-rows">
      {rows.map((row, i) => {
        const place = i === 0 ? "" : ` in row ${i + 1}`;
        return (
          <div key={i}>
            <input type="text" {...(i === 0 ? control : { "aria-label": terms.label + place })} value={row.accounts} spellcheck={false} autocomplete="off"
              autocapitalize="none" placeholder={i === 0 ? terms.unset : `such as ${terms.example}`} onInput={(e) => change(i, { accounts: e.currentTarget.value })} />
            <AccessMenu aria-label={`Access${place}`} choices={choices} value={row.access} set={(access) => change(i, { access })} />
            {rows.length > 1 && <button type="button" aria-label={`Remove row ${i + 1}`} onClick={() => store(rows.filter((other) => other !== row))}>×</button>}
            {hasUsers && terms.key === "login" && (
              <p>
                {PERSONAL_NAMES.map(([name, label]) => (
                  <label key={name} class="check">
                    <input type="checkbox" aria-label={label + place} checked={splitItems(row.accounts).includes(name)}
                      onChange={(e) => change(i, { accounts: withName(row.accounts, name, e.currentTarget.checked) })} />
                    {label}
                  </label>
                ))}
              </p>
            )}
            {others.map(({ key, label, unset }) => (
              <label key={key}>
                {label + place}
                <input type="text" value={row[key] ?? ""} spellcheck={false} autocomplete="off" autocapitalize="none" placeholder={unset}
                  onInput={(e) => change(i, { [key]: e.currentTarget.value })} />
              </label>
            ))}
          </div>
        );
      })}
      {rows.length < ROWS_MAX && <button type="button" onClick={() => store([...rows, { accounts: "", access: BY_ADMINS }])}>Add {terms.noun}s</button>}
    </div>
  );
}
