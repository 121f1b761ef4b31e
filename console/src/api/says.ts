/** The audit as sentences: who, and what they did. */
import type { AuditEvent } from "./types";

/** "ops", "root on a1", "the cluster": who decided, without what they used. */
export function whoDid(e: AuditEvent): string {
  const id = e.actor_id ?? "";
  if (id.startsWith("user:")) {
    return id.slice(5);
  }
  if (id.startsWith("token:")) {
    return `a host with the token ${id.slice(-8)}`; // as `rap token list` shows it
  }
  if (e.actor_kind === "node") {
    return e.actor_name ?? "a host";
  }
  if (e.actor_kind === "system") {
    return "the cluster";
  }
  const person = id === "uid:0" ? "root" : id === "init" ? "rap init" : id.replace("uid:", "uid ");
  return e.actor_host == null ? person : `${person} on ${e.actor_host}`;
}

/** With what, and from where. */
export function byWhat(e: AuditEvent): string {
  const by = e.details?.by;
  return [e.actor_kind === "owner" ? "the root key" : by?.confirmed_by, by?.device, by?.address].filter(Boolean).join(" · ");
}

/** People decide, and whoever has the root key. Certificates follow from what is told already. */
export const isDecision = (e: AuditEvent): boolean =>
  ["admin", "owner"].includes(e.actor_kind) && !["certificate_issued", "certificate_rotated", "certificate_revoked"].includes(e.event_type);

type Says = (about: string, d: (key: string) => string) => string;

const SAYS: Record<string, Says> = {
  alert_muted: (_, d) => `muted an alert: ${d("kind").replaceAll("_", " ")}`,
  access_closed: (s, d) => `ended a session: ${s}${d("reason") === "" ? "" : ` (${d("reason")})`}`,
  access_opened: (s) => `opened a session: ${s}`,
  access_refused: (s) => `was refused: ${s}`,
  authority_added: (s) => `made ${s} an authority`,
  authority_set_changed: () => "signed who the authorities are",
  authority_removed: (s) => `removed the authority ${s}`,
  certificate_issued: (s) => `gave ${s} a certificate`,
  certificate_rotated: (s) => `renewed the certificate of ${s}`,
  cluster_created: (s) => `made the cluster ${s}`,
  command_refused: (_, d) => `was refused ${d("command").replaceAll("_", " ")}`,
  config_copies_set: (_, d) => `had ${d("copies")} nodes keep each configuration`,
  device_bound: (s, d) => `let ${d("login")} sign in on ${s}`,
  device_signed_in: (s) => `signed in: ${s}`,
  device_revoked: (s) => `revoked the device ${s}`,
  factor_added: (_, d) => `added a ${d("kind")}`,
  factor_removed: (_, d) => `removed a ${d("kind")}`,
  fault_injected: (_, d) => `put the fault ${d("kind")} on`,
  grant_created: (_, d) => `let ${d("subject_name")} use ${d("resource_name")}`,
  grant_deleted: (_, d) => `took ${d("resource_name")} back from ${d("subject_name")}`,
  group_created: (s) => `made the group ${s}`,
  health_changed: (s, d) => `found ${s} ${d("to") === "stale" ? "silent" : d("to")}, ${d("from")} before`,
  join_approved: (s) => `approved ${s}`,
  join_denied: (s) => `turned ${s} away at the door`,
  join_expired: (s) => `let the request of ${s} expire`,
  join_rejected: (s) => `turned ${s} away`,
  join_submitted: (s) => `asked to join as ${s}`,
  lease_approved: (s) => `let in ${s}`,
  lease_ended: (s) => `ended a lease: ${s}`,
  lease_issued: (_, d) => `opened the way to ${d("resource_name")} for ${d("login")}`,
  lease_requested: (_, d) => `asked to let ${d("login")} use ${d("resource_name")}`,
  level_raised: () => "began to use what is new in this version",
  membership_disabled: (s) => `disabled ${s}`,
  membership_enabled: (s) => `enabled ${s}`,
  mesh_configured: () => "said how nodes reach each other",
  node_grouped: (s, d) => `put ${s} into the group ${d("group")}`,
  node_removed: (s) => `took ${s} out of the lists`,
  node_renamed: (_, d) => `renamed ${d("old_name")} to ${d("name")}`,
  node_revoked: (s) => `revoked ${s}`,
  node_manifest_failed: (s, d) => `went back to the manifest before, on ${s}: ${d("detail")}`,
  node_pinned: (s) => `left ${s} at what it runs`,
  node_release_failed: (s, d) => `went back to the release before, on ${s}: ${d("detail")}`,
  node_unpinned: (s) => `let ${s} follow releases again`,
  organization_changed: () => "changed the organization",
  organization_created: () => "made the organization",
  recording_watched: (_, d) => `watched what ${d("login")} did on ${d("resource")}`,
  recovery_codes_made: () => "made recovery codes",
  release_added: (_, d) => `added the release ${d("version")}`,
  release_blocked: () => "blocked a release",
  release_channel_changed: (_, d) => `made a release ${d("channel")}`,
  release_keys_named: () => "named who may sign releases",
  rollout_called_back: (s) => `called back the new manifest of ${s}`,
  rollout_done: () => "finished a rollout",
  rollout_halted: () => "halted a rollout",
  rollout_paused: () => "paused a rollout",
  rollout_resumed: () => "went on with a rollout",
  rollout_started: () => "began a rollout",
  resource_created: (s) => `made the resource ${s}`,
  resource_changed: (s) => `changed the resource ${s}`,
  resource_described: (s, d) => `said what ${s} is for: ${d("purpose")}`,
  resource_deleted: (s) => `deleted the resource ${s}`,
  role_assigned: (s, d) => `gave ${s} the role ${d("role")}`,
  role_removed: (s, d) => `took the role ${d("role")} from ${s}`,
  team_created: (s) => `made the team ${s}`,
  team_joined: (s, d) => `put ${s} into the team ${d("team")}`,
  team_left: (s, d) => `took ${s} out of the team ${d("team")}`,
  term_started: (s) => `chose ${s} to lead`,
  mfa_policy_changed: () => "changed the MFA policy",
  service_account_key_created: (s) => `created a service account key for ${s}`,
  token_created: () => "made a join token",
  token_revoked: () => "revoked a join token",
  vpn_created: (s) => `made the network ${s}`,
  vpn_disabled: (s) => `disabled the network ${s}`,
  vpn_enabled: (s) => `enabled the network ${s}`,
  vpn_fenced: (s) => `fenced the node of the network ${s}`,
  vpn_route_removed: (s) => `removed a route policy of the network ${s}`,
  vpn_route_set: (s) => `set a route policy of the network ${s}`,
  vpn_taken_over: (s) => `took over the network ${s}`,
  workload_approved: (s) => `approved the privileges of ${s}`,
  workload_changed: (s) => `changed the workload ${s}`,
  workload_created: (s) => `made the workload ${s}`,
  workload_deleted: (s) => `deleted the workload ${s}`,
  workload_restarted: (s) => `restarted ${s}`,
  workload_started: (s) => `started ${s}`,
  workload_stopped: (s) => `stopped ${s}`,
  user_code_created: (s) => `made a one-time code for ${s}`,
  user_created: (s) => `made the user ${s}`,
  user_disabled: (s) => `disabled the user ${s}`,
  user_enabled: (s) => `enabled the user ${s}`,
  user_removed: (s) => `removed the user ${s}`,
  user_role_added: (s, d) => `gave ${s} the role ${d("role")}`,
  user_role_removed: (s, d) => `took the role ${d("role")} from ${s}`,
};

const text = (value: unknown): string => (typeof value === "string" ? value : typeof value === "number" ? String(value) : "");

/** Whom or what it is about, where the event has a name for it. */
export function aboutWhat(e: AuditEvent): string {
  const { node_name, subject_name, resource_name } = e.details ?? {};
  return e.subject_name ?? [node_name, subject_name, resource_name].map(text).filter((name) => name !== "").join(", ");
}

/** From schema level 30 on, a refusal records its reason (node_is_authority) and the request path instead of a sentence. */
export function whyRefused(details: AuditEvent["details"]): string {
  const detail = text(details?.detail), target = text(details?.target);
  return /^[a-z]+(_[a-z]+)+$/.test(detail) ? detail.replaceAll("_", " ") + (target === "" ? "" : ` (${target})`) : detail;
}

function say(event: string, about: string, details: Record<string, unknown>): string {
  const words = SAYS[event];
  return words !== undefined ? words(about, (key) => text(details[key])) : `${event.replaceAll("_", " ")}${about === "" ? "" : `: ${about}`}`;
}

/** "approved web1" */
export const says = (e: AuditEvent): string => say(e.event_type, aboutWhat(e), e.details ?? {});

/** The same of what an organization is told. */
export const saysOf = (event: string, login: string | null, resource: string | null): string =>
  say(event, [login, resource].filter(Boolean).join(" on "), { subject_name: login, resource_name: resource, login, resource });
