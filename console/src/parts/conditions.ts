/** The conditions of a grant in words, for every list of grants and of access. */
import { duration, durationOption, until } from "../base/format";

interface Terms {
  access_rules?: string | null;
  approval?: boolean | null;
  reviewers?: string | null;
  hours?: string | null;
  record?: string | null;
  ssh_only?: string | null; // The options that an earlier release stored.
  max_session_ms?: number | null;
  max_session?: string | null;
  clipboard?: string | null;
  wireguard?: string | null;
  expires_at?: string | null;
}

export const conditions = (t: Terms): string => [
  t.approval === true && `on request${t.reviewers == null ? "" : `, reviewed by ${t.reviewers}`}`,
  t.record === "must" ? "recording required" : t.record === "try" && "recorded if possible",
  t.ssh_only != null && `${t.ssh_only.replace("record", "recording").replace(",", " and ")} not applied to databases and Kubernetes`,
  t.access_rules != null && `only to ${t.access_rules}`,
  t.hours,
  (t.max_session_ms ?? 0) > 0 ? `sessions up to ${durationOption(t.max_session_ms)}` : t.max_session != null && `sessions up to ${t.max_session}`,
  t.clipboard != null && (t.clipboard === "none" ? "no clipboard" : `clipboard ${t.clipboard} only`),
  t.wireguard === "deny" && "no WireGuard devices",
  t.expires_at != null && (until(t.expires_at) < 0 ? "expired" : `expires in ${duration(until(t.expires_at))}`),
].filter(Boolean).join(", ") || "always";

/** The part of a row's summary on a phone that names the accounts, groups or roles. */
export const asAccounts = (logins: string | null | undefined): string => (logins == null || logins === "none" ? "" : ` as ${logins}`);

const STATES: Record<string, string> = {
  chosen: "applies", adds: "applies", redundant: "applies, redundant", requestable: "on request", shadowed: "overridden",
  no_room: "too many grants", outside_hours: "outside its schedule", requires_browser: "browser only", cannot_record: "cannot be recorded",
  user_disabled: "user disabled", expired: "expired", excludes_device: "not on this device",
};

/** The part that a grant has in a user's access now. */
export const stateOf = ({ state }: { state?: string | null }): string => STATES[state ?? ""] ?? state?.replaceAll("_", " ") ?? "";
