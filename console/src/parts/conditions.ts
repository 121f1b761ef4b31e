/** The conditions of a grant in words, for every list of grants and of access. */
import { duration, durationOption, until } from "../base/format";

interface Terms {
  protocols?: string | null;
  unreviewed?: boolean | null;
  access_rules?: string | null;
  approval?: boolean | null;
  reviewers?: string | null;
  hours?: string | null;
  record?: string | null;
  ssh_only?: string | null; // The options that an earlier release stored.
  superuser_role?: boolean | null;
  max_session_ms?: number | null;
  max_session?: string | null;
  confirm_ms?: number | null;
  confirm?: string | null;
  devices?: string | null;
  clipboard?: string | null;
  wireguard?: string | null;
  expires_at?: string | null;
}

export const protocolsInWords = (protocols: string): string =>
  protocols === "any" ? "any protocol" : protocols === "unrestricted" ? "any protocol, even where its accounts have no effect" : `only ${protocols.replaceAll(",", " or ")}`;

export const conditions = (t: Terms): string => [
  t.protocols != null && protocolsInWords(t.protocols),
  t.unreviewed === true && "not reviewed since the upgrade",
  t.approval === true && `on request${t.reviewers == null ? "" : `, reviewed by ${t.reviewers}`}`,
  t.record === "must" ? "recording required" : t.record === "try" && "recorded if possible",
  t.ssh_only != null && `${t.ssh_only.replace("record", "recording").replace(",", " and ")} not applied to databases and Kubernetes`,
  t.superuser_role === true && "root or postgres is also a database role",
  t.access_rules != null && `only to ${t.access_rules}`,
  t.hours,
  (t.confirm_ms ?? t.confirm) != null && `confirmation every ${t.confirm ?? durationOption(t.confirm_ms)}`,
  t.devices === "approved" && "approved devices only",
  (t.max_session_ms ?? 0) > 0 ? `sessions up to ${durationOption(t.max_session_ms)}` : t.max_session != null && `sessions up to ${t.max_session}`,
  t.clipboard != null && (t.clipboard === "none" ? "no clipboard" : `clipboard ${t.clipboard} only`),
  t.wireguard === "deny" && "no WireGuard devices",
  t.expires_at != null && (until(t.expires_at) < 0 ? "expired" : `expires in ${duration(until(t.expires_at))}`),
].filter(Boolean).join(", ") || "always";

/** The part of a row's summary on a phone that names the accounts, groups or roles. */
export const asAccounts = (logins: string | null | undefined): string => (logins == null || logins === "none" ? "" : ` as ${logins}`);

export interface GrantNames {
  ssh_logins?: string | null;
  db_roles?: string | null;
  kube_groups?: string | null;
}

export const hasRoleOptions = (g: GrantNames): boolean => (g.db_roles ?? g.kube_groups) != null;

/** The database roles and Kubernetes groups of a grant, each with its kind. */
export const rolesOf = ({ db_roles: roles, kube_groups: groups }: GrantNames): string[] => [
  ...(!roles ? [] : [roles === "none" ? "no database role" : `database role${roles.includes(",") ? "s" : ""} ${roles}`]),
  ...(!groups || groups === "none" ? [] : [`Kubernetes group${groups.includes(",") ? "s" : ""} ${groups}`]),
];

export const withRoles = (g: GrantNames): string => rolesOf(g).map((text, i) => ` ${i === 0 ? "with" : "and"} ${text}`).join("");

/** " as deploy with database role app" */
export const asGranted = (g: GrantNames): string => asAccounts(g.ssh_logins) + withRoles(g);

const STATES: Record<string, string> = {
  chosen: "applies", adds: "applies", redundant: "applies, redundant", requestable: "on request", shadowed: "overridden",
  no_room: "too many grants", outside_hours: "outside its schedule", requires_browser: "browser only", cannot_record: "cannot be recorded",
  user_disabled: "user disabled", expired: "expired", excludes_device: "not on this device", no_role: "no database role",
  unconfirmed: "after a confirmation", cannot_confirm: "cannot confirm", device_unapproved: "device not approved", supplement: "needs a grant with a login",
};

/** The part that a grant has in a user's access now. */
export const stateOf = ({ state }: { state?: string | null }): string => STATES[state ?? ""] ?? state?.replaceAll("_", " ") ?? "";
