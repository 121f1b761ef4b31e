/** The terms for a grant's SSH accounts, database roles and Kubernetes groups. */
import type { Resource } from "../api/types";
import { accountKindOf, type AccountKind } from "../api/ways";
import { list } from "../base/format";
import type { GrantNames } from "../parts/conditions";
import { scopeOf, type ScopeTerms } from "./scope";

export interface AccountTerms {
  key: "login" | "db_role" | "kube_group"; // The field of the API.
  option: string;
  label: string;
  noun: string;
  unset: string; // What a grant without the option gives.
  example: string;
  hint: string;
  access: (names: string[]) => string; // The subject of "… is available always."
}

/** +me is the user's personal account. +sudo and +GROUP add to that account, and open no login. */
function sshAccess(names: string[]): string {
  const extras = names.filter((name) => name.startsWith("+") && name !== "+me");
  const accounts = names.filter((name) => !extras.includes(name)).map((name) => (name === "+me" ? "the user's personal account" : name));
  const login = `Keyless SSH login as ${list(accounts) || "the user's own name"}`;
  const added = `${list(extras.map((name) => (name === "+sudo" ? "sudo" : `the Unix group ${name.slice(1)}`)))} in the personal account`;
  return extras.length === 0 ? login : accounts.length === 0 ? `The use of ${added}` : `${login}, with ${added},`;
}

const TERMS: Record<AccountKind, AccountTerms> = {
  account: { key: "login", option: "login", label: "SSH accounts", noun: "account", unset: "the user's own name", example: "root",
    hint: "Unix accounts for keyless SSH, such as deploy,root. `+me` is the personal account, and `+sudo` gives it sudo.",
    access: (names) => (names[0] === "none" ? "A connection without keyless SSH login" : sshAccess(names)) },
  group: { key: "kube_group", option: "kube-group", label: "Kubernetes groups", noun: "group", unset: "no group", example: "editors",
    hint: "Kubernetes RBAC sees each group with the prefix `rap:`.",
    access: (names) => (names.length === 0 || names[0] === "none" ? "Access without a Kubernetes group" : `Membership in ${list(names.map((name) => `rap:${name}`))}`) },
  role: { key: "db_role", option: "db-role", label: "Database roles", noun: "role", unset: "the default role", example: "app",
    hint: "The resource's secret needs a password for each role.",
    access: (names) => (names[0] === "none" ? "Access without a database login" : names.length === 0 ? "Login with the secret's default role" : `Database login as ${list(names)}`) },
};

export const ALL_TERMS = [TERMS.account, TERMS.role, TERMS.group];

/** The kinds of names that the targets have. Without any, the result is for SSH. */
export function termsOfEach(targets: { protocol?: string | null }[]): AccountTerms[] {
  const found = targets.flatMap((target) => accountKindOf(target) ?? []).map((kind) => TERMS[kind]);
  return found.length === 0 ? [TERMS.account] : ALL_TERMS.filter((terms) => found.includes(terms));
}

/** The kinds of names that take effect on some resource that a grant with these terms can cover. */
export const termsInScope = (terms: ScopeTerms): AccountTerms[] => ALL_TERMS.filter((kind) => ["ssh", "postgres", "mysql", "kubernetes"]
  .some((protocol) => accountTerms({ protocol }) === kind && scopeOf(terms, { protocol, credential_ref: "file:any" }) !== "excluded"));

export const accountTerms = (target: { protocol?: string | null }): AccountTerms => TERMS[accountKindOf(target) ?? "account"];

/** The heading of a column. A grant by wildcard or label has no protocol, so its names can be of any kind. */
export function accountsHeading(rows: (GrantNames & { protocol?: string | null })[]): string {
  const named = rows.filter((row) => (row.ssh_logins ?? row.db_roles ?? row.kube_groups) != null || row.protocol === "ssh");
  const kinds = termsOfEach(named);
  return kinds.length > 1 || named.some((row) => row.protocol == null) ? "Accounts, groups or roles" : kinds[0]!.label;
}

/** Without a credential, the serving node only forwards a Kubernetes or database connection. */
export const hasAccounts = (r: Resource): boolean =>
  r.self_service !== true && (r.protocol === "ssh" || (accountKindOf(r) !== undefined && (r.credential_ref ?? "") !== "" && r.credential_ignored !== true));
