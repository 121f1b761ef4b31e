/** The terms for a grant's --login, which names SSH accounts, Kubernetes groups or database roles. */
import type { Resource } from "../api/types";
import { accountKindOf, type AccountKind } from "../api/ways";
import { list } from "../base/format";

export interface AccountTerms {
  label: string;
  noun: string;
  unset: string; // What a grant without --login gives.
  example: string;
  hint: string;
  access: (names: string[]) => string; // The subject of "… is available always."
}

const TERMS: Record<AccountKind, AccountTerms> = {
  account: { label: "SSH accounts", noun: "account", unset: "the user's own name", example: "root", hint: "Unix accounts for keyless SSH, such as deploy,root.",
    access: (names) => (names[0] === "none" ? "A connection without keyless SSH login" : `Keyless SSH login as ${list(names) || "the user's own name"}`) },
  group: { label: "Kubernetes groups", noun: "group", unset: "no group", example: "editors", hint: "Kubernetes RBAC sees each group with the prefix `rap:`.",
    access: (names) => (names.length === 0 || names[0] === "none" ? "Access without a Kubernetes group" : `Membership in ${list(names.map((name) => `rap:${name}`))}`) },
  role: { label: "Database roles", noun: "role", unset: "the default role", example: "app", hint: "The resource's secret needs a password for each role.",
    access: (names) => (names.length === 0 || names[0] === "none" ? "Login with the secret's default role" : `Database login as ${list(names)}`) },
};

const MIXED: AccountTerms = {
  label: "Accounts, groups or roles", noun: "name", unset: "the default", example: "admin", hint: "Each name is an SSH account, a Kubernetes group or a database role, depending on the resource.",
  access: (names) => (names.length === 0 || names[0] === "none" ? "Access without a named account, group or role" : `Access as ${list(names)}`),
};

export function accountTerms(targets: { protocol?: string | null }[]): AccountTerms {
  const kinds = [...new Set(targets.flatMap((target) => accountKindOf(target) ?? []))];
  return kinds.length > 1 ? MIXED : TERMS[kinds[0] ?? "account"];
}

/** The heading of a column. A grant by wildcard or label has no protocol, so its names can be of any kind. */
export function accountsHeading(rows: { protocol?: string | null; ssh_logins?: string | null }[]): string {
  const named = rows.filter((row) => row.ssh_logins != null || row.protocol === "ssh");
  return (named.some((row) => row.protocol == null) ? MIXED : accountTerms(named)).label;
}

/** Without a credential, the serving node only forwards a Kubernetes or database connection. */
export const hasAccounts = (r: Resource): boolean =>
  r.self_service !== true && (r.protocol === "ssh" || (accountKindOf(r) !== undefined && (r.credential_ref ?? "") !== "" && r.credential_ignored !== true));
