/** The events of the audit log as sentences: the actor, and what the actor did. */
import { protocolsInWords, withRoles } from "../parts/conditions";
import { roleName } from "./desktop_role";
import type { AuditEvent, Panel } from "./types";

/** A node reports these events, but their user is the actor. In other events of a node, the user is only affected. */
const BY_USER = /^(access_(opened|closed|request_created)|device_(bound|key_delegated|renewed|signed_in)|lease_(issued|requested)|ssh_login_\w+)$/;

/** "ops", "root on a1", "the cluster": the actor, without the device or factor. */
export function whoDid(e: AuditEvent): string {
  const id = e.actor_id ?? "";
  if (id.startsWith("user:") && e.event_type !== "access_closed") {
    return id.slice(5);
  }
  if (id.startsWith("token:")) { // A client's login uses a join token that its user never sees.
    return text(e.details?.login) || `the join token ${id.slice(-8)}`; // as `rap token list` shows it
  }
  if (id.startsWith("rule:")) { // The job was refused, so only its rule is known.
    return `a CI job with the rule ${id.slice(-8)}`;
  }
  if (e.user != null && (BY_USER.test(e.event_type) || e.details?.ended_by === e.user)) {
    return e.user;
  }
  if (e.actor_kind === "node") {
    return e.actor_name ?? (text(e.details?.node_name) || "a node");
  }
  if (e.actor_kind === "scim") {
    return id === "" ? "SCIM" : `${id} (SCIM)`;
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
  ["admin", "owner"].includes(e.actor_kind) && e.actor_id?.startsWith("rule:") !== true &&
  !["certificate_issued", "certificate_rotated", "certificate_revoked", "cluster_viewed"].includes(e.event_type);

/** Reads a detail of the event, or "" if it has none: an organization sees only some of them. These keys are derived: "subject" is the
 * subject's name, "other" is the event's user unless that user is the actor, "conditions" are the claims of a rule, and
 * "brief" is set if all details are withheld. */
type Detail = (key: string) => string;
/** subject: its name, or else the end of its ID. */
type Says = (subject: string, d: Detail) => string;

const part = (before: string, value: string, after = ""): string => (value === "" ? "" : before + value + after);
const words = (code: string): string => code.replaceAll("_", " ");
const named = (noun: string, name: string): string => (name !== "" ? `the ${noun} ${name}` : `${/^[aeio]/.test(noun) ? "an" : "a"} ${noun}`);
const health = (value: string): string => (value === "stale" ? "offline" : value);
const factor = (kind: string): string => (kind === "recovery" ? "recovery code" : kind);
const accounts = (list: string): string => part(" as ", list.replaceAll(",", ", "));
const access = (d: Detail): string => (d("resource") || d("resource_name") || "a resource") + accounts(d("account"));
const count = (number: string, noun: string): string => `${number} ${noun}${number === "1" ? "" : "s"}`;
const summary = (d: Detail): string => (d("statement_count") === "" ? ""
  : ` after ${count(d("statement_count"), "statement")} and ${count(d("error_count"), "error")}${part(" in ", d("database_names").replaceAll(",", ", "))}`);
const device = (d: Detail, noun = "device"): string => named(noun, d("name")) + part(" of ", d("other"));
const recording = (d: Detail): string => `the recording of a session${part(" of ", d("login"))} on ${access(d)}`;
const request = (d: Detail): string => `${d("other") === "" ? "a request" : `the request of ${d("other")}`} for ${access(d)}`;
const grantee = (d: Detail): string => d("subject_name") || named(d("subject_kind") || "user", "");
const granted = (d: Detail): string => access(d) + (d("ssh_logins") === "none" ? " without an SSH account" : accounts(d("ssh_logins"))) +
  withRoles({ db_roles: d("db_roles"), kube_groups: d("kube_groups") }) +
  (d("protocols") && `, ${protocolsInWords(d("protocols"))}`) + part(", only to ", d("access_rules")) + (d("approval") === "1" ? ", on request" : "") +
  (d("confirm_ms") === "" ? "" : ", with a confirmation") + (d("devices") === "approved" ? ", on approved devices" : "");

/** The phrase, followed by the event's subject if it has a name. */
const phrase = (start: string): Says => (_, d) => start + part(": ", d("subject"));
/** "deleted the team dev", or "deleted a team". */
const on = (verb: string, noun: string): Says => (_, d) => `${verb} ${named(noun, d("subject"))}`;
const onRequest = (verb: string): Says => (_, d) => `${verb} ${request(d)}`;

export const SAYS: Record<string, Says> = {
  access_cancel_failed: (_, d) => `could not cancel a statement${part(" of ", d("login"))} on ${access(d)}`,
  access_closed: (_, d) => `closed a session on ${access(d)}${summary(d)}${part(" (", words(d("reason")), ")")}`,
  access_opened: (_, d) => `opened a session on ${access(d)}`,
  access_recovered: (_, d) => `connected to ${d("resource")} after a refusal`,
  access_refused: (_, d) => `refused a connection${part(" of ", d("login"))} to ${access(d)}`,
  access_confirmed: (_, d) => `confirmed access${part(" from ", d("entry_node_name") || d("device_name"))}${part(" with a ", factor(d("factor")))}`,
  access_request_approved: onRequest("approved"),
  access_request_cancelled: onRequest("cancelled"),
  access_request_created: (_, d) => `requested access to ${access(d)}${part(" for ", d("other"))}`,
  access_request_denied: onRequest("denied"),
  access_request_expired: onRequest("recorded the expiry of"),
  access_request_revoked: onRequest("revoked"),
  alert_muted: (_, d) => `muted an alert: ${words(d("kind"))}`,
  authority_added: on("added", "authority"),
  authority_damaged: on("reported damaged data on", "authority"),
  authority_demoted: (s) => `demoted the authority ${s} to standby`,
  authority_fenced: on("fenced", "authority"),
  authority_promoted: (s) => `promoted the authority ${s} to voter`,
  authority_recovered: on("recovered the control plane on", "authority"),
  authority_removed: on("removed", "authority"),
  authority_restored: on("restored a backup of the control plane on", "authority"),
  authority_set_changed: phrase("signed a new authority set"),
  authority_status_changed: (s, d) => `changed the status of the authority ${s} to ${d("status")}`,
  capability_enforcement_changed: (_, d) => `made node roles require ${d("capabilities")} capabilities`,
  capability_policy_automatic: (_, d) => `set the verification of ${d("capability")} to automatic`,
  capability_policy_manual: (_, d) => `set the verification of ${d("capability")} to manual`,
  capability_unverified: (s, d) => `marked the capability ${d("capability")} of ${s} as unverified`,
  capability_verified: (s, d) => `verified the capability ${d("capability")} of ${s}`,
  certificate_alarm_over: phrase("resolved a certificate expiry alert"),
  certificate_expired: phrase("reported an expired certificate"),
  certificate_expires_soon: phrase("reported a certificate that expires soon"),
  certificate_expiry_critical: phrase("reported a certificate that is about to expire"),
  certificate_issued: (s) => `issued a certificate to ${s}`,
  certificate_obtained: (s, d) => `recorded a new HTTPS certificate of ${s}${part(" for ", d("name"))}`,
  certificate_policy_changed: phrase("changed the certificate policy"),
  certificate_revoked: (s) => `revoked a certificate of ${s}`,
  certificate_rotated: (s) => `renewed the certificate of ${s}`,
  clock_set_back: phrase("set the cluster's clock back"),
  cluster_acme_changed: (_, d) => (d("acme") === "off" ? "turned off automatic certificates" : `set up automatic certificates${part(" for ", d("acme"))} and accepted the CA's terms`),
  cluster_admin_restored: phrase("made the local admin socket writable"),
  cluster_admin_restricted: phrase("made the local admin socket read-only"),
  cluster_created: (_, d) => `created the cluster${part(" ", d("name"))}`,
  cluster_updated: phrase("changed the cluster settings"),
  cluster_viewed: () => "viewed the cluster summary",
  command_refused: (_, d) => `was refused the operation “${words(d("command"))}”`,
  config_copies_set: (_, d) => `set the number of cached copies of each node configuration to ${d("copies")}`,
  device_accreditation_ended: (_, d) => `ended the trust in ${device(d)}, because its user gained a privilege`,
  device_accredited: (_, d) => `marked ${device(d)} as trusted`,
  device_added: (_, d) => `added ${device(d, "WireGuard device")}`,
  device_address_changed: (_, d) => `saw ${device(d, "WireGuard device")} move${part(" from ", d("previous_address"))}${part(" to ", d("source_address"))}`,
  device_approved: (s, d) => `approved the device ${s}${part(" of ", d("login"))}`,
  device_bound: (_, d) => `registered ${device(d)}`,
  device_key_copied: (_, d) => `admitted a second computer with the key of ${device(d)}`,
  device_key_delegated: (_, d) => `delegated a key for ${device(d)}${part(" to ", d("node"))}`,
  device_renewed: (_, d) => `renewed ${device(d)}`,
  device_revoked: (_, d) => `revoked ${device(d)}`,
  device_signed_in: (_, d) => `signed in${part(d("rule_id") === "" ? " on " : " as the job ", d("name"))}${part(" with ", d("reason") || d("provider"))}`,
  device_unapproved: (s, d) => `ended the approval of the device ${s}${part(" of ", d("login"))}`,
  divergence_reported: on("reported the divergent writes of", "fenced authority"),
  egress_pool_changed: on("changed", "pool"),
  egress_pool_created: on("created", "pool"),
  egress_pool_deleted: on("deleted", "pool"),
  egress_pool_node_added: on("added a node to", "pool"),
  egress_pool_node_removed: on("removed a node from", "pool"),
  entry_skipped: phrase("skipped a Raft log entry"),
  factor_added: (_, d) => `added an MFA factor${part(" for ", d("other"))}${part(": ", factor(d("kind")))}`,
  factor_removed: (_, d) => `removed an MFA factor${part(" of ", d("other"))}${part(": ", factor(d("kind")))}`,
  fault_ended: phrase("ended an injected fault"),
  fault_injected: (_, d) => `scheduled the fault ${d("kind")}`,
  faults_allowed: phrase("enabled fault injection"),
  faults_forbidden: phrase("disabled fault injection"),
  feed_created: (s, d) => `created the audit feed ${s} to ${d("url")}`,
  feed_deleted: on("deleted", "audit feed"),
  forgery_reported: on("reported a forgery by", "authority"),
  grant_changed: (_, d) => `changed the access of ${grantee(d)} to ${granted(d)}`,
  gate_changed: phrase("changed the UDP gate"),
  grant_created: (_, d) => `granted ${grantee(d)} access to ${granted(d)}`,
  grant_deleted: (_, d) => `revoked the access of ${grantee(d)} to ${granted(d)}`,
  group_channel_changed: (s, d) => `set the release channel of the group ${s} to ${d("channel")}`,
  group_created: on("created", "group"),
  group_deleted: on("deleted", "group"),
  group_moved: (s, d) => (d("old_name") === s ? `moved the group ${s}` : `moved or renamed the group ${d("old_name")}, now ${s}`),
  guest_skipped: on("skipped an entry in the user list of", "peer"),
  handshake_refused: phrase("refused a TLS handshake"),
  host_account_changed: (s, d) => `observed that the account ${d("account")} on ${s} ${d("change") === "sudo" ? (d("sudo") === "on" ? "has sudo" : "has lost sudo")
    : d("change") === "groups" ? `has the groups ${d("groups") || "none"}` : `is ${d("change")}`}`,
  host_account_refused: (s, d) => `observed that ${s} refuses the account ${d("account")} or one of its rights (${words(d("cause"))})`,
  https_process_restarted: (s, d) => `restarted the HTTPS process of ${s} (${d("cause")})`,
  health_changed: (s, d) => `marked ${s} as ${health(d("to"))} (previously ${health(d("from"))})`,
  idp_changed: phrase("changed an identity provider"),
  idp_created: phrase("added an identity provider"),
  idp_deleted: phrase("deleted an identity provider"),
  idp_groups_missing: (s, d) => `removed ${s} from the teams ${d("teams")}, because the ID token had no groups`,
  idp_joined: (s, d) => `linked an SSO account${part(" of ", d("provider"))} to ${s}`,
  idp_keys_confirmed: phrase("confirmed the signing keys of an identity provider"),
  idp_unlinked: (s) => `unlinked an SSO account from ${s}`,
  issuer_renewed: on("renewed the issuing CA of", "authority"),
  join_approved: (s, d) => (d("login") === "" ? `approved ${s}` : `logged in with the client on ${s}`),
  join_denied: phrase("was refused permission to join"),
  join_expired: (s) => `expired the join request of ${s}`,
  join_rejected: (s) => `denied the join request of ${s}`,
  join_submitted: (_, d) => `requested to join the cluster${part(" as ", d("oidc_identity"))}`,
  kubernetes_requests: (_, d) => `reported Kubernetes requests${part(" of ", d("login"))} on ${access(d)}`,
  lease_approved: (_, d) => `approved ${request(d)}`,
  lease_ended: (_, d) => `ended a lease${part(" of ", d("other"))} on ${access(d)}`,
  lease_extended: (_, d) => `extended a lease${part(" of ", d("other"))} on ${access(d)}`,
  lease_issued: (_, d) => `obtained a lease on ${access(d)}${part(" for ", d("other"))}`,
  lease_moved: (_, d) => `moved a lease${part(" of ", d("other"))} on ${access(d)} to another member of its gateway`,
  lease_requested: (_, d) => `requested access to ${access(d)}${part(" for ", d("other"))}`,
  level_raised: (_, d) => `raised the schema version${part(" to ", d("to"))}`,
  login_approved: (_, d) => `approved a login${part(" on ", d("name"))}${part(" from ", d("device_address"))}`,
  membership_disabled: (s) => `disabled ${s}`,
  membership_enabled: (s) => `enabled ${s}`,
  mesh_configured: phrase("changed the overlay network settings"),
  mfa_policy_changed: (_, d) => `changed the MFA policy${part(" to ", d("factors"))}`,
  mirror_alarm: phrase("reported a problem with the PostgreSQL mirror"),
  mirror_disabled: phrase("disabled the PostgreSQL mirror"),
  mirror_enabled: phrase("enabled the PostgreSQL mirror"),
  mirror_rebuild: phrase("started a rebuild of the PostgreSQL mirror"),
  mirror_rewound: phrase("detected that the PostgreSQL mirror was rolled back"),
  node_grouped: (s, d) => (d("group") === "" ? `removed ${s} from its group` : `moved ${s} to the group ${d("group")}`),
  node_manifest_failed: (s, d) => `rolled back to the previous manifest on ${s}${part(": ", d("detail"))}`,
  node_mesh_configured: on("changed the overlay network settings of", "node"),
  node_pinned: (s) => `pinned the version of ${s}`,
  node_release_failed: (s, d) => `rolled back to the previous release on ${s}${part(": ", d("detail"))}`,
  node_removed: on("removed", "node"),
  node_renamed: (_, d) => `renamed ${d("old_name")} to ${d("name")}`,
  node_revoked: (s) => `revoked ${s}`,
  node_unpinned: (s) => `unpinned the version of ${s}`,
  node_updated: on("changed the settings of", "node"),
  organization_changed: on("changed", "organization"),
  organization_created: on("created", "organization"),
  organization_deleted: on("deleted", "organization"),
  partition_changed: phrase("recorded a change in a network partition"),
  partition_detected: phrase("detected a network partition"),
  partition_merged: phrase("merged a network partition"),
  partition_promoted: phrase("promoted one side of a network partition"),
  partition_resolved: phrase("marked a network partition as resolved"),
  peer_accepted: on("accepted", "peer"),
  peer_connected: (s) => `recorded that the peer ${s} accepted the offer`,
  peer_ended: (s) => `recorded that the peer ${s} ended the peering`,
  peer_offered: on("offered to export teams to", "peer"),
  peer_removed: on("removed", "peer"),
  peer_root_changed: on("recorded the new root CA of", "peer"),
  peer_state_changed: on("recorded a new state of", "peer"),
  policy_applied: (_, d) => `applied the policy ${d("name")}`,
  qos_policy_reset: (s) => `reset the QoS policy ${s}`,
  qos_policy_set: (s) => `set the QoS policy ${s}`,
  recording_deleted: (_, d) => (d("recording") === "" ? "deleted a session recording at the end of its retention period" : `deleted ${recording(d)}`),
  recording_erased: (_, d) => `erased its files of ${recording(d)}`,
  recording_finished: (_, d) => `stored ${recording(d)}`,
  recording_gap: (_, d) => `reported a gap in ${recording(d)}${part(": ", words(d("reason")))}`,
  recording_moved: (_, d) => `took over ${recording(d)} from a removed authority`,
  recording_settings_changed: phrase("changed the settings for session recordings"),
  recording_watched: (_, d) => `requested ${recording(d)}`,
  recovery_codes_made: (_, d) => `generated recovery codes${part(" for ", d("other"))}`,
  refusals_unlisted: phrase("refused more requests than the audit log lists individually"),
  release_added: (_, d) => `added the release ${d("version")}`,
  release_blocked: on("blocked", "release"),
  release_channel_changed: (s, d) => `moved the release ${s} to the channel ${d("channel")}`,
  release_keys_named: phrase("set the release signing keys"),
  release_unblocked: on("unblocked", "release"),
  resource_changed: on("changed", "resource"),
  resource_check_set: (s, d) => `${{ "": "changed", 0: "removed" }[d("interval_ms")] ?? "set"} the health check of ${s}`,
  resource_created: on("created", "resource"),
  resource_deleted: on("deleted", "resource"),
  resource_described: (s, d) => `changed the description of ${s}${part(": ", d("purpose"))}`,
  resource_labelled: (s, d) => `changed the labels of ${s}${part(" to ", d("labels"))}`,
  resource_publish_failed: (s, d) => `could not publish the SSH server of ${s} as the resource ${d("resource_name")}`,
  role_assigned: (s, d) => `assigned the role ${roleName(d("role"))} to ${s}`,
  role_disabled: (s, d) => `disabled the role ${roleName(d("role"))} on ${s}`,
  role_enabled: (s, d) => `enabled the role ${roleName(d("role"))} on ${s}`,
  role_not_required: (_, d) => `marked the node role ${d("role")} as optional`,
  role_removed: (s, d) => `removed the role ${roleName(d("role"))} from ${s}`,
  role_required: (_, d) => `marked the node role ${d("role")} as required`,
  scim_disabled: (_, d) => `turned off SCIM${part(" for ", d("provider"))}`,
  scim_enabled: (_, d) => `turned on SCIM${part(" for ", d("provider"))}`,
  scim_owner_spared: (s) => `tried to deactivate ${s}, the last owner who can log in`,
  scim_token_rotated: (_, d) => `replaced the SCIM token${part(" of ", d("provider"))}`,
  scim_unblocked: phrase("undid recent SCIM deactivations"),
  rollout_called_back: (s) => `rolled back the new manifest of ${s}`,
  rollout_canceled: phrase("canceled a rollout"),
  rollout_done: phrase("completed a rollout"),
  rollout_halted: phrase("halted a rollout"),
  rollout_paused: phrase("paused a rollout"),
  rollout_resumed: phrase("resumed a rollout"),
  rollout_started: phrase("started a rollout"),
  route_intent_created: on("created", "routing policy"),
  route_intent_deleted: on("deleted", "routing policy"),
  route_intent_disabled: on("disabled", "routing policy"),
  route_intent_enabled: on("enabled", "routing policy"),
  route_intent_followed: on("updated the nodes of", "routing policy"),
  secret_refused: (_, d) => `could not inject a credential${part(" for ", d("login"))} on ${access(d)}`,
  secret_resolved: (_, d) => `fetched a credential${part(" for ", d("login"))} on ${access(d)}`,
  service_account_key_created: (s) => `created a service account key for ${s}`,
  service_account_rule_created: (s, d) => `allowed CI jobs${part(" of ", d("provider"))}${part(" with ", d("conditions"))} to log in as ${s}`,
  service_account_rule_deleted: (s, d) => `deleted a rule for the CI jobs of ${s}${part(": ", d("conditions"))}`,
  service_refused: on("refused a service request from", "node"),
  split_begun: phrase("started a cluster split"),
  split_cancelled: phrase("cancelled a cluster split"),
  split_finished: phrase("completed a cluster split"),
  ssh_commands: (_, d) => `reported SSH commands${part(" of ", d("login"))} on ${access(d)}`,
  ssh_keyless_refused: (_, d) => `could not use keyless SSH${part(" as ", d("account"))} on ${d("resource")}`,
  ssh_login_allowed: (_, d) => `was allowed to log in${part(" as ", d("account"))} on ${d("resource")}`,
  ssh_login_denied: (_, d) => `was denied a login${part(" as ", d("account"))} on ${d("resource")}`,
  team_changed: on("changed", "team"),
  team_created: on("created", "team"),
  team_deleted: on("deleted", "team"),
  team_joined: (s, d) => `added ${s} to ${named("team", d("team"))}`,
  team_left: (s, d) => `removed ${s} from ${named("team", d("team"))}`,
  term_started: (s) => `elected ${s} as the leader`,
  token_created: (_, d) => `created a join token${part(" for OIDC tokens of ", d("provider"))}${part(" with ", d("conditions"))}`,
  token_revoked: () => "revoked a join token",
  trust_root_activated: phrase("activated a new root CA"),
  trust_root_prepared: phrase("prepared a new root CA"),
  trust_root_retired: phrase("retired a root CA"),
  trust_root_rolled_back: phrase("rolled back a root CA rotation"),
  unix_account_assigned: (s, d) => `assigned the personal account ${d("account")} with UID ${d("uid")} to ${s}`,
  user_code_created: (s) => `created an invite code for ${s}`,
  user_code_revoked: (s) => `revoked an unused invite code for ${s}`,
  user_created: on("created", "user"),
  user_disabled: on("disabled", "user"),
  user_enabled: on("enabled", "user"),
  user_readmitted: on("unblocked", "removed SSO user"),
  user_removed: on("removed", "user"),
  user_reset: on("reset the devices and MFA factors of", "user"),
  user_role_added: (s, d) => `assigned ${named("role", d("role"))}${part(" in ", d("organization_id"))} to ${s}`,
  user_role_removed: (s, d) => `removed ${named("role", d("role"))}${part(" in ", d("organization_id"))} from ${s}`,
  vpn_created: on("created", "subnet"),
  vpn_deleted: on("deleted", "subnet"),
  vpn_disabled: on("disabled", "subnet"),
  vpn_dns_set: on("changed the split DNS settings of", "subnet"),
  vpn_enabled: on("enabled", "subnet"),
  vpn_fenced: on("fenced the router of", "subnet"),
  vpn_ipv6_set: (s, d) => (d("network6") ? `set the IPv6 prefix of the subnet ${s} to ${d("network6")}`
    : `${d("brief") ? "changed" : "removed"} the IPv6 prefix of the subnet ${s}`),
  vpn_moved: (s, d) => `moved the subnet ${s} to ${d("owner_name") || "another router"}`,
  vpn_route_removed: (s, d) => `removed the route policy${part(" for ", d("cidr"))} of the subnet ${s}`,
  vpn_route_set: (s, d) => `set a route policy${part(" for ", d("cidr"))} of the subnet ${s}`,
  vpn_taken_over: (s, d) => `failed over the subnet ${s} to ${d("owner_name") || "a standby router"}`,
  wireguard_gateway_changed: on("changed the settings of", "WireGuard gateway"),
  wireguard_member_added: (s, d) => `added the node ${s} to ${named("WireGuard gateway", d("gateway"))}`,
  wireguard_member_removed: (s, d) => `removed the node ${s} from ${named("WireGuard gateway", d("gateway"))}`,
  wireguard_member_resumed: (s, d) => `resumed the node ${s} in ${named("WireGuard gateway", d("gateway"))}`,
  wireguard_member_suspended: (s, d) => `suspended the node ${s} in ${named("WireGuard gateway", d("gateway"))}${part(" for a different ", words(d("difference")))}`,
  workload_approved: (s) => `approved the privileges of ${s}`,
  workload_changed: on("changed", "workload"),
  workload_created: on("created", "workload"),
  workload_data_restore_requested: (s, d) => `requested the restore of the data of ${s} on ${d("nodes")}`,
  workload_data_restored: (s, d) => `restored copy ${d("copy")} of the data of ${s} on ${d("node")}`,
  workload_data_rollback_allowed: (s, d) => `allowed ${d("nodes")} to set aside the data of ${s}`,
  workload_data_set_aside: (s, d) => `set the data of ${s} aside as copy ${d("copy")} on ${d("node")}`,
  workload_deleted: on("deleted", "workload"),
  workload_policy_changed: (_, d) => `changed the workload policy${part(" to ", d("workloads"))}`,
  workload_restarted: (s) => `requested a restart of ${s}`,
  workload_reverted: (s, d) => `reverted ${s} to revision ${d("revision")}`,
  workload_rolling_restart_started: (s) => `started a rolling restart of ${s}`,
  workload_started: (s) => `requested a start of ${s}`,
  workload_stopped: (s) => `requested a stop of ${s}`,
  workspace_gate_passed: phrase("passed a check for browser desktop access"),
  workspace_gate_stopped: phrase("withdrew a check for browser desktop access"),
};

const text = (value: unknown): string => (typeof value === "string" ? value : typeof value === "number" ? String(value) : "");
const isCode = (reason: string): boolean => /^[a-z]+(_[a-z]+)+$/.test(reason);

/** From schema level 30 on, a refusal records its reason (node_is_authority) and the request path instead of a sentence. */
export function whyRefused(details: AuditEvent["details"]): string {
  const detail = text(details?.detail);
  return isCode(detail) ? words(detail) + part(" (", text(details?.target), ")") : detail;
}

/** The reason that the actor had, unless the sentence already has it. The "reason" of an access request is always its requester's. */
export function whyDid({ event_type, details, cause }: AuditEvent): string {
  const hasDetail = event_type === "command_refused" || event_type === "join_denied";
  if (hasDetail || cause != null) {
    return (hasDetail && whyRefused(details)) || (cause ?? "");
  }
  const isDecided = event_type.startsWith("access_request_") && event_type !== "access_request_created";
  const reason = /^(access_closed|device_(renewed|signed_in)|recording_gap)$/.test(event_type) ? "" : text(isDecided ? details?.comment : details?.reason);
  return words(reason) === words(event_type) ? "" : isCode(reason) ? words(reason) : reason;
}

/** "approved web1" */
export function says(e: AuditEvent): string {
  const details = e.details ?? {};
  const login = text(details.login);
  const name = e.subject_type === "cluster" ? "" : e.subject_name ?? text(details.node_name);
  const derived: Record<string, string> = { subject: name, other: login === whoDid(e) ? "" : login,
    conditions: Array.isArray(details.claims) ? details.claims.join(", ") : "" };
  const id = e.subject_id ?? "";
  const say = SAYS[e.event_type] ?? phrase(words(e.event_type));
  return say(name || (id.length === 36 ? id.slice(-8) : id) || "(not shown)", (key) => derived[key] ?? text(details[key]));
}

/** An event of an organization's page, which has only the names of the actor, a user and a resource. */
export const eventOf = ({ event_type, actor, login, resource_name }: Panel["events"][number]): AuditEvent => ({
  seq: 0, created_at: "", actor_kind: "admin", event_type, actor_id: actor == null ? null : `user:${actor}`, user: login,
  subject_name: resource_name ?? login, details: { brief: "yes", login, subject_name: login, resource: resource_name },
});
