/** Which of the resources that a grant selects it covers. This follows src/authority/nouns/access/grants/scope.c. */
import type { Resource } from "../api/types";
import { accountKindOf } from "../api/ways";
import type { GrantNames } from "../parts/conditions";
import { splitItems } from "./form";
import { parseTarget } from "./target";

export type Scoped = Pick<Resource, "protocol" | "target_ref" | "credential_ref" | "credential_ignored" | "self_service">;

/** Null and "" both stand for an option that is not set. A grant by label has the wildcard "*". */
export interface ScopeTerms extends GrantNames {
  protocols?: string | null;
  pattern?: string | null;
}

/** A supplement gives sudo or groups to a user whom another grant lets in. */
export type Scope = "excluded" | "supplement" | "opens";

const ALIASES: Record<string, string> = { postgresql: "postgres", mariadb: "mysql", network: "subnet" };
const DATABASES_WITHOUT_ROLES = ["redis", "mongodb", "mssql", "oracle", "elasticsearch"];

const canonical = (protocol: string): string => ALIASES[protocol] ?? protocol;
const hasNames = (option: string | null | undefined): boolean => !!option && option !== "none";

export const onlySupplements = ({ ssh_logins: logins, protocols }: ScopeTerms): boolean =>
  !!logins && protocols !== "unrestricted" && splitItems(logins).every((name) => name.startsWith("+") && name !== "+me");

export function scopeOf(t: ScopeTerms, r: Scoped): Scope {
  const kind = accountKindOf(r);
  const hasRoles = kind !== undefined && kind !== "account" && !!r.credential_ref && r.credential_ignored !== true;
  const isOwnSshd = kind === "account" && r.self_service !== true && /^(|localhost|127\.[\d.]*)$/.test(parseTarget(r.target_ref ?? "").host);
  const isDatabase = kind === "role" || DATABASES_WITHOUT_ROLES.includes(r.protocol);
  const isList = !!t.protocols && t.protocols !== "any";
  const namesRoles = hasNames(t.db_roles) || hasNames(t.kube_groups);
  const option = kind && { account: t.ssh_logins, role: t.db_roles, group: t.kube_groups }[kind];
  const opensIf = (condition: boolean): Scope => (condition ? "opens" : "excluded");
  const isForHosts = !t.db_roles && !t.kube_groups && !!t.ssh_logins && splitItems(t.ssh_logins).every((name) => name.startsWith("+"));
  if (isDatabase && hasRoles && (t.db_roles === "none" || isForHosts)) {
    return "excluded"; // Even where the authority counts the database as covered, it finds no role and refuses.
  }
  if (t.protocols === "unrestricted") {
    return "opens";
  }
  if (isList && !splitItems(t.protocols!).map(canonical).includes(canonical(r.protocol))) {
    return "excluded";
  }
  if (onlySupplements(t) && (kind === "account" || !namesRoles)) {
    return isOwnSshd ? "supplement" : "excluded";
  }
  if (t.pattern == null) {
    return opensIf(!isDatabase || t.db_roles !== "none");
  }
  if (t.protocols) { // Without a credential, users would log in with their own, and so evade the roles or groups of the grant.
    return opensIf(kind === undefined ? !isDatabase || !t.db_roles || (hasNames(t.db_roles) && splitItems(t.protocols).some((name) => ["postgres", "mysql"].includes(canonical(name)))) : kind === "account" || hasRoles || !option);
  }
  if (!t.ssh_logins && !t.db_roles && !t.kube_groups) {
    return "opens";
  }
  // Beside an option with names, none reads as "not this kind of resource". Alone, it asks for access without an account.
  return opensIf(hasNames(t.ssh_logins) || namesRoles ? hasNames(option) && (isOwnSshd || hasRoles) : option === "none" && (kind === "account" || hasRoles));
}
