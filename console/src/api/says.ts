/** The audit as sentences: who, and what they did. */
import type { AuditEvent } from "./types";

/** "ops", "root on a1", "the cluster": who decided, without what they used. */
export function whoDid(e: AuditEvent): string {
  const id = e.actor_id ?? "";
  if (id.startsWith("user:") && e.event_type !== "access_closed") {
    return id.slice(5);
  }
  if (id.startsWith("token:")) {
    return `a host with the token ${id.slice(-8)}`; // as `rap token list` shows it
  }
  if (e.user != null && e.event_type !== "access_refused" && !e.event_type.startsWith("secret_")) { // A node reported it for the user.
    return e.user;
  }
  if (e.actor_kind === "node") {
    return e.actor_name ?? "a host";
  }
  if (e.actor_kind === "system") {
    return "the cluster";
  }
  if (e.actor_id == null && e.hash == null) { // An organization's audit log names no actor outside the organization.
    return "the platform";
  }
  const person = id === "uid:0" ? "root" : id === "init" ? "rap init" : id.replace("uid:", "uid ");
  return e.actor_host == null ? person : `${person} on ${e.actor_host}`;
}

/** With what, and from where. */
export function byWhat(e: AuditEvent): string {
  const by = e.details?.by;
  return [e.actor_kind === "owner" ? "root CA key" : by?.confirmed_by, by?.device, by?.address].filter(Boolean).join(" · ");
}

/** People decide, and whoever has the root key. Certificates follow from what is told already. */
export const isDecision = (e: AuditEvent): boolean =>
  ["admin", "owner"].includes(e.actor_kind) &&
  !["certificate_issued", "certificate_rotated", "certificate_revoked", "cluster_viewed"].includes(e.event_type);

type Says = (about: string, d: (key: string) => string) => string;

/** The phrase, followed by the event's subject if the event names one. */
const phrase = (words: string): Says => (subject) => (subject === "" ? words : `${words}: ${subject}`);
const onRequest = (verb: string): Says => (_, d) => `${verb} the access request of ${d("login")} for ${d("resource")}`;
const health = (value: string): string => (value === "stale" ? "offline" : value);
const factor = (kind: string): string => (kind === "recovery" ? "recovery code" : kind);

const SAYS: Record<string, Says> = {
  access_closed: (s, d) => `closed a session: ${d("resource") || s}${d("reason") === "" ? "" : ` (${d("reason").replaceAll("_", " ")})`}`,
  access_opened: (s, d) => `opened a session: ${d("resource") || s}`,
  access_request_approved: onRequest("approved"),
  access_request_cancelled: onRequest("cancelled"),
  access_request_created: (_, d) => `requested access to ${d("resource")} for ${d("login")}`,
  access_request_denied: onRequest("denied"),
  access_request_expired: onRequest("recorded the expiry of"),
  access_request_revoked: onRequest("revoked"),
  access_refused: phrase("refused a connection"),
  alert_muted: (_, d) => `muted an alert: ${d("kind").replaceAll("_", " ")}`,
  authority_added: phrase("added an authority"),
  authority_damaged: phrase("reported damaged data on an authority"),
  authority_demoted: phrase("demoted an authority to standby"),
  authority_fenced: phrase("fenced an authority"),
  authority_promoted: phrase("promoted an authority to voter"),
  authority_recovered: phrase("recovered the control plane"),
  authority_removed: phrase("removed an authority"),
  authority_restored: phrase("restored the control plane from a backup"),
  authority_set_changed: phrase("signed a new authority set"),
  authority_status_changed: phrase("recorded a status change of an authority"),
  capability_enforcement_changed: (_, d) => `made node roles require ${d("capabilities")} capabilities`,
  capability_policy_automatic: phrase("set capability verification to automatic"),
  capability_policy_manual: phrase("set capability verification to manual"),
  capability_unverified: phrase("marked a node capability as unverified"),
  capability_verified: phrase("verified a node capability"),
  certificate_alarm_over: phrase("resolved a certificate expiry alert"),
  certificate_expired: phrase("reported an expired certificate"),
  certificate_expires_soon: phrase("reported a certificate that expires soon"),
  certificate_expiry_critical: phrase("reported a certificate that is about to expire"),
  certificate_issued: phrase("issued a certificate"),
  certificate_policy_changed: phrase("changed the certificate policy"),
  certificate_revoked: phrase("revoked a certificate"),
  certificate_rotated: phrase("renewed a certificate"),
  clock_set_back: phrase("set the cluster's clock back"),
  cluster_admin_restored: phrase("made the local admin socket writable"),
  cluster_admin_restricted: phrase("made the local admin socket read-only"),
  cluster_created: (s) => `created the cluster ${s}`,
  cluster_updated: phrase("changed the cluster settings"),
  cluster_viewed: phrase("viewed the cluster summary"),
  command_refused: (_, d) => `was refused the operation “${d("command").replaceAll("_", " ")}”`,
  config_copies_set: (_, d) => `set the number of cached copies of each node configuration to ${d("copies")}`,
  device_accreditation_ended: (s, d) => `ended the trust in the device ${s}, because ${d("login")} gained a privilege`,
  device_accredited: phrase("marked a device as trusted"),
  device_added: (s) => `added the WireGuard device ${s}`,
  device_address_changed: (s, d) => `moved the WireGuard device ${s} from ${d("previous_address")} to ${d("source_address")}`,
  device_bound: (s, d) => `registered a device for ${d("login")}: ${s}`,
  device_renewed: phrase("renewed a device or its login"),
  device_revoked: (s) => `revoked the device ${s}`,
  device_signed_in: phrase("signed in"),
  divergence_reported: phrase("reported the divergent writes of a fenced authority"),
  egress_pool_changed: phrase("changed a pool"),
  egress_pool_created: phrase("created a pool"),
  egress_pool_deleted: phrase("deleted a pool"),
  egress_pool_node_added: phrase("added a node to a pool"),
  egress_pool_node_removed: phrase("removed a node from a pool"),
  entry_skipped: phrase("skipped a Raft log entry"),
  factor_added: (_, d) => `added an MFA factor: ${factor(d("kind"))}`,
  factor_removed: (_, d) => `removed an MFA factor: ${factor(d("kind"))}`,
  fault_ended: phrase("ended an injected fault"),
  fault_injected: (_, d) => `scheduled the fault ${d("kind")}`,
  faults_allowed: phrase("enabled fault injection"),
  faults_forbidden: phrase("disabled fault injection"),
  feed_created: (s, d) => `created the audit feed ${s} to ${d("url")}`,
  feed_deleted: (s) => `deleted the audit feed ${s}`,
  forgery_reported: phrase("reported a forgery by an authority"),
  grant_created: (_, d) => `granted ${d("subject_name") || "a user"} access to ${d("resource_name")}${d("access_rules") && `, only to ${d("access_rules")}`}`,
  grant_deleted: (_, d) => `revoked access to ${d("resource_name")} for ${d("subject_name") || "a user"}`,
  group_channel_changed: (s, d) => `set the release channel of the group ${s} to ${d("channel")}`,
  group_created: (s) => `created the group ${s}`,
  group_deleted: phrase("deleted a group"),
  group_moved: phrase("moved a group"),
  handshake_refused: phrase("refused a TLS handshake"),
  health_changed: (s, d) => `marked ${s} as ${health(d("to"))} (previously ${health(d("from"))})`,
  idp_changed: phrase("changed an identity provider"),
  idp_created: phrase("added an identity provider"),
  guest_skipped: phrase("skipped an entry in the user list of a peer"),
  peer_accepted: phrase("accepted a peer"),
  peer_connected: phrase("recorded that a peer accepted its offer"),
  peer_ended: phrase("recorded that a peer ended the peering"),
  peer_offered: phrase("offered to export teams to a peer"),
  peer_removed: phrase("removed a peer"),
  peer_root_changed: phrase("recorded the new root CA of a peer"),
  peer_state_changed: phrase("recorded a new state of a peer"),
  idp_deleted: phrase("deleted an identity provider"),
  idp_joined: phrase("linked an SSO account"),
  idp_groups_missing: phrase("ended team memberships, because the ID token had no groups"),
  idp_keys_confirmed: phrase("confirmed the signing keys of an identity provider"),
  idp_unlinked: phrase("unlinked an SSO account"),
  issuer_renewed: phrase("renewed the issuing CA of an authority"),
  join_approved: (s) => `approved ${s}`,
  join_denied: phrase("was refused permission to join"),
  join_expired: (s) => `expired the join request of ${s}`,
  join_rejected: (s) => `denied the join request of ${s}`,
  join_submitted: (s) => `requested to join as ${s}`,
  lease_approved: phrase("approved an access request"),
  lease_ended: phrase("ended a lease"),
  lease_extended: phrase("extended a lease"),
  lease_issued: (_, d) => `obtained a lease on ${d("resource_name")} for ${d("login") || "a user"}`,
  lease_requested: (_, d) => `requested access to ${d("resource_name")} for ${d("login") || "a user"}`,
  level_raised: phrase("raised the schema version"),
  membership_disabled: (s) => `disabled ${s}`,
  membership_enabled: (s) => `enabled ${s}`,
  mesh_configured: phrase("changed the overlay network settings"),
  mfa_policy_changed: phrase("changed the MFA policy"),
  wireguard_gateway_changed: (s) => `changed the settings of the WireGuard gateway ${s}`,
  workload_policy_changed: phrase("changed the workload policy"),
  mirror_alarm: phrase("reported a problem with the PostgreSQL mirror"),
  mirror_disabled: phrase("disabled the PostgreSQL mirror"),
  mirror_enabled: phrase("enabled the PostgreSQL mirror"),
  mirror_rebuild: phrase("started a rebuild of the PostgreSQL mirror"),
  mirror_rewound: phrase("detected that the PostgreSQL mirror was rolled back"),
  node_grouped: (s, d) => (d("group") === "" ? `removed ${s} from its group` : `moved ${s} to the group ${d("group")}`),
  node_manifest_failed: (s, d) => `rolled back to the previous manifest on ${s}: ${d("detail")}`,
  node_mesh_configured: phrase("changed the overlay network settings of a node"),
  node_pinned: (s) => `pinned the version of ${s}`,
  node_release_failed: (s, d) => `rolled back to the previous release on ${s}: ${d("detail")}`,
  node_removed: (s) => `removed the node ${s}`,
  node_renamed: (_, d) => `renamed ${d("old_name")} to ${d("name")}`,
  node_revoked: (s) => `revoked ${s}`,
  node_unpinned: (s) => `unpinned the version of ${s}`,
  node_updated: phrase("updated a node"),
  organization_changed: phrase("changed an organization"),
  organization_created: phrase("created an organization"),
  organization_deleted: phrase("deleted an organization"),
  partition_changed: phrase("recorded a change in a network partition"),
  partition_detected: phrase("detected a network partition"),
  partition_merged: phrase("merged a network partition"),
  partition_promoted: phrase("promoted one side of a network partition"),
  partition_resolved: phrase("marked a network partition as resolved"),
  policy_applied: (_, d) => `applied the policy ${d("name")}`,
  qos_policy_reset: phrase("reset a QoS policy"),
  qos_policy_set: phrase("set a QoS policy"),
  recording_deleted: phrase("deleted a session recording at the end of its retention period"),
  recording_finished: (_, d) => `stored the session recording of ${d("login")} on ${d("resource")}`,
  recording_gap: (_, d) => `reported a gap in the session recording of ${d("login")} on ${d("resource")}: ${d("reason").replaceAll("_", " ")}`,
  recording_moved: (_, d) => `took over the session recording of ${d("login")} on ${d("resource")} from a removed authority`,
  recording_settings_changed: phrase("changed the settings for session recordings"),
  recording_watched: (_, d) => `requested the session recording of ${d("login")} on ${d("resource")}`,
  recovery_codes_made: phrase("generated recovery codes"),
  refusals_unlisted: phrase("refused more requests than the audit log lists individually"),
  release_added: (_, d) => `added the release ${d("version")}`,
  release_blocked: phrase("blocked a release"),
  release_channel_changed: (_, d) => `moved a release to the channel ${d("channel")}`,
  release_keys_named: phrase("set the release signing keys"),
  release_unblocked: phrase("unblocked a release"),
  resource_changed: phrase("changed a resource"),
  resource_created: phrase("created a resource"),
  resource_deleted: phrase("deleted a resource"),
  resource_check_set: (s, d) => `${d("interval_ms") === "0" ? "removed" : "set"} the health check of ${s || "a resource"}`,
  resource_described: (s, d) => `changed the description of ${s || "a resource"}${d("purpose") && `: ${d("purpose")}`}`,
  role_assigned: (s, d) => `assigned the role ${d("role")} to ${s}`,
  role_disabled: (s, d) => `disabled the role ${d("role")} on ${s}`,
  role_enabled: (s, d) => `enabled the role ${d("role")} on ${s}`,
  role_not_required: phrase("marked a node role as optional"),
  role_removed: (s, d) => `removed the role ${d("role")} from ${s}`,
  role_required: phrase("marked a node role as required"),
  rollout_called_back: (s) => `rolled back the new manifest of ${s}`,
  rollout_canceled: phrase("canceled a rollout"),
  rollout_done: phrase("completed a rollout"),
  rollout_halted: phrase("halted a rollout"),
  rollout_paused: phrase("paused a rollout"),
  rollout_resumed: phrase("resumed a rollout"),
  rollout_started: phrase("started a rollout"),
  route_intent_created: phrase("created a routing policy"),
  route_intent_deleted: phrase("deleted a routing policy"),
  route_intent_disabled: phrase("disabled a routing policy"),
  route_intent_enabled: phrase("enabled a routing policy"),
  route_intent_followed: phrase("updated a routing policy after a failover"),
  secret_refused: phrase("could not inject a credential"),
  secret_resolved: phrase("fetched a credential for a login"),
  service_account_key_created: (s) => `created a service account key for ${s}`,
  service_refused: phrase("refused a service request from a node"),
  split_begun: phrase("started a cluster split"),
  split_cancelled: phrase("cancelled a cluster split"),
  split_finished: phrase("completed a cluster split"),
  ssh_commands: (_, d) => `reported SSH commands of ${d("login")} as ${d("account")} on ${d("resource")}`,
  ssh_login_allowed: (_, d) => `was allowed to log in as ${d("account")} on ${d("resource")}`,
  ssh_login_denied: (_, d) => `was denied a login as ${d("account")} on ${d("resource")}`,
  team_changed: phrase("changed a team"),
  team_created: (s) => `created the team ${s}`,
  team_deleted: phrase("deleted a team"),
  team_joined: (s, d) => `added ${s} to the team ${d("team")}`,
  team_left: (s, d) => `removed ${s} from the team ${d("team")}`,
  term_started: (s) => `elected ${s} as the leader`,
  token_created: () => "created a join token",
  token_revoked: () => "revoked a join token",
  trust_root_activated: phrase("activated a new root CA"),
  trust_root_prepared: phrase("prepared a new root CA"),
  trust_root_retired: phrase("retired a root CA"),
  trust_root_rolled_back: phrase("rolled back a root CA rotation"),
  user_code_created: (s) => `created an invite code for ${s}`,
  user_created: (s) => `created the user ${s}`,
  user_disabled: (s) => `disabled the user ${s}`,
  user_enabled: (s) => `enabled the user ${s}`,
  user_readmitted: phrase("unblocked a removed SSO user"),
  user_removed: (s) => `removed the user ${s}`,
  user_reset: phrase("reset the devices and MFA factors of a user"),
  user_role_added: (s, d) => `assigned ${d("role") === "" ? "a role" : `the role ${d("role")}`} to ${s}`,
  user_role_removed: (s, d) => `removed ${d("role") === "" ? "a role" : `the role ${d("role")}`} from ${s}`,
  vpn_created: (s) => `created the subnet ${s}`,
  vpn_deleted: phrase("deleted a subnet"),
  vpn_disabled: (s) => `disabled the subnet ${s}`,
  vpn_dns_set: (s) => `changed the split DNS settings of the subnet ${s}`,
  vpn_enabled: (s) => `enabled the subnet ${s}`,
  vpn_fenced: (s) => `fenced the router of the subnet ${s}`,
  vpn_ipv6_set: (s, d) => (d("network6") ? `set the IPv6 prefix of the subnet ${s} to ${d("network6")}` : `removed the IPv6 prefix of the subnet ${s}`),
  vpn_moved: phrase("moved a subnet to another router"),
  vpn_route_removed: (s) => `removed a route policy of the subnet ${s}`,
  vpn_route_set: (s) => `set a route policy of the subnet ${s}`,
  vpn_taken_over: (s) => `failed over the subnet ${s} to a standby router`,
  workload_approved: (s) => `approved the privileges of ${s}`,
  workload_changed: (s) => `changed the workload ${s}`,
  workload_created: (s) => `created the workload ${s}`,
  workload_data_restore_requested: (s, d) => `requested the restore of the data of ${s} on ${d("nodes")}`,
  workload_data_restored: (s, d) => `restored copy ${d("copy")} of the data of ${s} on ${d("node")}`,
  workload_data_rollback_allowed: (s, d) => `allowed ${d("nodes")} to set aside the data of ${s}`,
  workload_data_set_aside: (s, d) => `set the data of ${s} aside as copy ${d("copy")} on ${d("node")}`,
  workload_deleted: (s) => `deleted the workload ${s}`,
  workload_restarted: (s) => `requested a restart of ${s}`,
  workload_reverted: (s, d) => `reverted ${s} to revision ${d("revision")}`,
  workload_rolling_restart_started: (s) => `started a rolling restart of ${s}`,
  workload_started: (s) => `requested a start of ${s}`,
  workload_stopped: (s) => `requested a stop of ${s}`,
  workspace_gate_passed: phrase("passed a check for browser desktop access"),
  workspace_gate_stopped: phrase("withdrew a check for browser desktop access"),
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
