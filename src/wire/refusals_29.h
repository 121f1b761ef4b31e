/* The texts that releases up to schema level 29 wrote into the replicated state. An authority must write the same bytes
 * while its cluster is below level 30, and whenever it replays an older log (decision 0100).
 *
 * Never edit this file: tools/check_refusals pins its checksum. To reword a message, change the text at its call.
 * The comment after a format lists the string literals among its arguments, which are frozen too. */
#ifndef RAP_WIRE_REFUSALS_29_H
#define RAP_WIRE_REFUSALS_29_H

#include "wire/method.h"

#include <inttypes.h>

/* A frozen format and its arguments. */
#define OLD_TEXT(name, ...) OLD_##name, ##__VA_ARGS__

/* What err_text and right_givers returned. */
const char *old_err_text(int rc);
const char *old_right_givers(enum method_right needed);

/* clang-format off */

/* --- refusals, by reason: WHY and WHY_VARIANT --- */
#define OLD_access_request_signature_invalid "the device did not sign what was asked for"
#define OLD_access_request_wrong_cluster "the device asked for access in another cluster"
#define OLD_access_request_wrong_node "the device asked on another host"
#define OLD_actor_not_allowed "a %.*s may not ask for %s"
#define OLD_alert_already_resolved "that alert is over already"
#define OLD_alert_limit_reached "there are %d open alerts"
#define OLD_alert_mute_too_long "an alert is muted for 90d at most"
#define OLD_alert_not_found "there is no alert %s: see `rap alert list`"
#define OLD_alert_notification_already_claimed "people are told by another authority"
#define OLD_alert_severity_invalid "an alert is bad or warn"
#define OLD_audit_segment_already_sealed "%llu segments of the audit are sealed"
#define OLD_audit_segment_incomplete "the audit is not that long yet"
#define OLD_authority_catch_up_not_expired "authority %s has time to catch up"
#define OLD_authority_certificate_invalid "the owner's certificate of this authority: %s"
#define OLD_authority_certificate_issuer_mismatch "the leaf of %s is not under its own CA"
#define OLD_authority_certificate_mismatch "what the owner certified is another authority"
#define OLD_authority_demoted "authority %s was demoted"
#define OLD_authority_demotion_requires_admin "only people take its vote from %s"
#define OLD_authority_id_malformed "an id of an authority does not decode"
#define OLD_authority_limit_reached "there are %d authorities: remove one first"
#define OLD_authority_list_changed "the list of authorities has changed meanwhile: run it again"
#define OLD_authority_not_found "node %s is not an authority: see `rap authority list`"
#define OLD_authority_not_voter "%s is not a voter"
#define OLD_authority_removal_requires_admin "only people remove an authority"
#define OLD_authority_role_not_assignable "the role authority needs the owner's key: use `rap authority add %s`"
#define OLD_authority_role_not_removable "the role authority ends with the authority: use `rap authority remove %s`"
#define OLD_authority_set_already_active "authority set %llu is in force already"
#define OLD_authority_set_epoch_mismatch "the authority set is of epoch %llu, this is epoch %llu"
#define OLD_authority_set_invalid "%s"
#define OLD_authority_set_member_unknown "the authority set names %s with a key that is no authority's"
#define OLD_authority_status_transition_invalid "authority %s cannot go from %s to %s"
#define OLD_authority_vote_unchanged "authority %s is %s already" /* "demoted" "to vote" */
#define OLD_auto_approval_token_invalid "the token that was to admit this host was revoked: approve by hand"
#define OLD_auto_approval_token_invalid_2 "the token that was to admit this host was revoked, or no person made it: approve by hand"
#define OLD_ca_certificate_invalid "the owner's certificate of this CA: %s"
#define OLD_ca_certificate_malformed "the issuing CA certificate is not readable: %s"
#define OLD_ca_certificate_mismatch "what the owner certified is another CA"
#define OLD_ca_key_in_use "another authority has this CA key"
#define OLD_ca_key_mismatch "the certificate is for another CA key than that of authority %s: for a new key remove the authority and add it again"
#define OLD_ca_key_revoked "the key of this CA was revoked: make a new one"
#define OLD_ca_list_malformed "a CA of the list does not decode"
#define OLD_ca_not_under_new_root "a CA under the new root: %s"
#define OLD_ca_root_mismatch "the CA is certified by another root than the active one: see `rap trust show`"
#define OLD_canary_node_invalid "%s does not run it, and can be no canary" /* "name" */
#define OLD_capability_name_invalid "a capability is 1 to 64 of a-z, 0-9 and _"
#define OLD_capability_not_reported "node %s does not report %.*s: what it reports is the upper bound"
#define OLD_capability_not_reported_2 "node %s does not report %s, which %.*s needs"
#define OLD_capability_unknown "there is no capability \"%.*s\""
#define OLD_certificate_alarm_invalid "no such alarm"
#define OLD_certificate_alarm_unchanged "the alarm stands at %s already"
#define OLD_certificate_fingerprint_mismatch "the certificate's fingerprint is not that of its key"
#define OLD_certificate_issuer_unknown "the certificate was issued by a CA that is not of a present authority"
#define OLD_certificate_key_mismatch "the certificate is for another key than that of node %s"
#define OLD_certificate_key_mismatch_2 "the certificate is for another key than the request %s"
#define OLD_certificate_lifetime_invalid "a node certificate lives between 1m and 90d"
#define OLD_certificate_record_malformed "the record of the certificate cannot be read"
#define OLD_certificate_serial_in_use "certificate serial %s is in use: issue another"
#define OLD_certificate_validity_invalid "the certificate has expired or never begins"
#define OLD_client_device_inactive "the device that this computer is to belong to has ended: log in again"
#define OLD_client_join_expiry_invalid "a computer joins within the hour"
#define OLD_client_login_required "only a device that somebody logged in with has a computer: `rap login https://HOST --code CODE` there"
#define OLD_clipboard_mode_invalid "--clipboard is in, out or none"
#define OLD_clock_reset_invalid "the log's time is not to be set back to that"
#define OLD_clock_skew_too_large "the clocks of this host and of the authority are %lld s apart: `rap doctor` says which is wrong"
#define OLD_cluster_admin_would_be_missing "nobody could administer afterwards: `rap user create NAME --role cluster_admin`, and they `rap login https://AUTHORITY` first"
#define OLD_cluster_already_initialized "this log holds cluster %s already"
#define OLD_cluster_name_invalid "a cluster name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_cluster_not_initialized "there is no cluster yet: `rap init` makes one"
#define OLD_command_failed "%s cannot be done as it was asked for: %s"
#define OLD_command_not_available_to_users "no person asks for that"
#define OLD_concurrent_modification "somebody else changed it at the same moment: try again"
#define OLD_config_cache_count_invalid "0 to %d nodes keep a configuration"
#define OLD_cut_off_duration_invalid "--cut-off-after is 1s to 168h, or never"
#define OLD_desktop_kind_invalid "the kind of a desktop is vnc or rdp"
#define OLD_device_already_revoked "device %s is revoked already"
#define OLD_device_cannot_accredit_itself "no device accredits itself: ask from another"
#define OLD_device_key_in_use "this device's key is bound already: `rap logout`, then log in again"
#define OLD_device_key_proof_invalid "the key that was shown did not sign for this code"
#define OLD_device_limit_reached "user %s has %d devices: revoke one first (`rap device list`)"
#define OLD_device_limited_to_organization "%s logged in by a code of who administers %s, which is good for that organization alone: who administers the cluster makes another one, `rap user code %s`"
#define OLD_device_name_invalid "a device's name is a text without escapes, of at most %d bytes"
#define OLD_device_not_accreditable "device %s is accredited already, revoked or over"
#define OLD_device_not_found "there is no device %s: see `rap device list`"
#define OLD_device_revoked "this device was revoked: an administrator gives %s a code for a new one (`rap user code %s`)"
#define OLD_device_unknown "nobody here knows this device: `rap login --code CODE`, with a code from an administrator (`rap user create NAME`)"
#define OLD_disabled_node_limit_reached "%d members are disabled, as many as nodes can be told: `rap node revoke` those that do not come back"
#define OLD_divergence_report_already_started "another report of %s began before"
#define OLD_divergence_report_changed "the report of %s has %llu rows: look at it again"
#define OLD_divergence_report_epoch_mismatch "this is epoch %llu, the report is for %llu"
#define OLD_divergence_report_inconsistent "the report contradicts itself"
#define OLD_divergence_report_malformed "the report does not decode"
#define OLD_divergence_report_not_found "%s has not handed over its report: see `rap partition list`"
#define OLD_divergence_report_out_of_order "row %llu was expected next"
#define OLD_divergence_report_row_malformed "row %u of the report does not decode"
#define OLD_entry_skip_mismatch "the owner took entry %llu of term %llu out, not this"
#define OLD_entry_skip_signature_invalid "the owner's key did not sign this"
#define OLD_factor_key_invalid "that is no key of a %s: public_key, and of a passkey credential_id and site, as docs/openapi.yaml has them"
#define OLD_factor_kind_invalid "kind is passkey or password"
#define OLD_factor_limit_reached "you have %d passkeys and passwords: remove one"
#define OLD_factor_name_invalid "a name has at most %d bytes, without escapes"
#define OLD_factor_not_found "you have no passkey or password %s"
#define OLD_factor_requires_login "each person has passkeys, a password and recovery codes for themself: ask from a device that is logged in (`rap login`)"
#define OLD_fault_already_ended "this fault has ended already"
#define OLD_fault_id_in_use "there is a fault of this id already"
#define OLD_fault_injection_disabled "this cluster does not allow faults: its owner does with `rap cluster update --faults allow`"
#define OLD_fault_limit_reached "%d faults are on already: `rap fault clear`"
#define OLD_fault_malformed "the fault does not decode"
#define OLD_fault_node_id_malformed "an id of a node does not decode"
#define OLD_fault_not_clearable "no authority would be left that could be told to clear it: leave one out, or wait for its end with --force"
#define OLD_fault_permit_signature_invalid "only the platform owner allows faults: this is not signed with the root key of the cluster"
#define OLD_fault_permit_stale "this permit was used, or another one came first"
#define OLD_fault_policy_unchanged "faults are %s already" /* "allowed" "forbidden" */
#define OLD_fault_scope_invalid "a fault befalls nodes, for 1s to 1h"
#define OLD_gateway_already_active "that node leads to %s already"
#define OLD_gateway_already_elected "another node was first"
#define OLD_gateway_already_removed "that node is out of %s already"
#define OLD_gateway_limit_reached "%d nodes lead to %s, and no more may: `rap pool remove %s NODE`"
#define OLD_gateway_name_malformed "a node is named by a text"
#define OLD_gateway_not_acknowledged "the node that leads there does not know of this one yet"
#define OLD_gateway_not_found "that node does not lead to %s: `rap pool add %s NODE` lets it"
#define OLD_gateway_not_ready "that node was added a moment ago: try again in ten seconds"
#define OLD_gateway_required "which node leads there? give --node"
#define OLD_gateway_role_required "node %s may not lead to %s: `rap role assign %s %s` lets it" /* "networks" "the internet" "vpn-connector" "vpn-exit" */
#define OLD_gateway_subnet_overlap "node %s leads to %s, whose hosts have %s, too: give another node" /* "name" "node" "other" */
#define OLD_grant_already_exists "there is such a grant already (`rap grant list`): delete it first to change it"
#define OLD_grant_expiry_in_past "the grant would be over already: choose another --for"
#define OLD_grant_limit_reached "there are %d grants: delete one first"
#define OLD_grant_login_invalid "--login is one or several users of the host, such as dev,root, or none; no user can be called \"%.*s\""
#define OLD_grant_login_requires_cluster_admin "--login is for who administers the whole cluster: users of hosts belong to no organization"
#define OLD_grant_max_session_invalid "--max-session is between 1m and 7d"
#define OLD_grant_not_found "there is no grant %s: see `rap grant list`"
#define OLD_grant_outside_schedule "%s may use %s, but not at this time of day"
#define OLD_grant_pattern_invalid "a pattern is a name of resources with *, such as 'web-*' or 'ORGANIZATION/web-*'"
#define OLD_grant_required "%s has no grant for \"%s\": `rap whoami` lists what there is; an administrator gives one with `rap grant create --%s %s --resource %s`" /* "node" "user" */
#define OLD_grant_schedule_invalid "--hours is like \"mon-fri 08:00-18:00\", in UTC or with an offset: \"mon-fri 08:00-18:00 +01:00\""
#define OLD_grant_subject_kind_invalid "a grant is for a user, a node or a group of nodes"
#define OLD_grant_subject_not_found "there is no %s %s: see `%s`"
#define OLD_group_cycle "a group cannot be inside itself"
#define OLD_group_limit_reached "there are %d groups: delete one first"
#define OLD_group_name_ambiguous "there are several groups %.*s: give an id"
#define OLD_group_name_invalid "a group name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_group_name_taken "there is a group %.*s there already"
#define OLD_group_nesting_too_deep "groups nest at most %d deep"
#define OLD_group_not_empty "group %s is not empty: move its groups and nodes elsewhere first"
#define OLD_group_not_found "there is no group %s: see `rap group list`"
#define OLD_group_not_found_2 "there is no group \"%.*s\": see `rap group list`"
#define OLD_heartbeat_sample_interval_invalid "heartbeats are sampled every 1s to 24h"
#define OLD_id_in_use "an id of this %s is in use"
#define OLD_idp_issuer_invalid "the issuer is an address such as https://login.corp.example"
#define OLD_idp_issuer_is_local "that is the authority itself: say so with --allow-local on"
#define OLD_idp_key_invalid "that is no key of a provider"
#define OLD_idp_limit_reached "there are %d providers: delete one first"
#define OLD_idp_login_url_invalid "nobody signs in there"
#define OLD_idp_name_invalid "a provider's name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_idp_name_taken "there is a provider %.*s already"
#define OLD_idp_not_found "there is no provider %s: see `rap idp list`"
#define OLD_idp_not_found_2 "there is no provider %s"
#define OLD_idp_observation_expired "that authority saw it at another time"
#define OLD_idp_observation_signature_invalid "no authority signed that it saw this"
#define OLD_intent_direct_invalid "direct tells some nodes the addresses of others: it needs --from and --to narrower than any, and neither --via nor --qos"
#define OLD_intent_kind_invalid "policies: prefer, avoid, require, deny, direct; from: any, node:N, role:R, region:R, organization:O; to: any, node:N, pool:P, resource:R; via: any, direct, node:N, region:R"
#define OLD_intent_limit_reached "there are %d intents: delete one first"
#define OLD_intent_name_taken "there is an intent %.*s already"
#define OLD_intent_not_found "there is no intent %s: see `rap intent list`"
#define OLD_intent_organization_mismatch "what --to names is of organization %s, not of %s"
#define OLD_intent_selector_invalid "%s: %.*s %s" /* "needs what it is about, as in kind:NAME" "stands alone" */
#define OLD_intent_selector_not_found "%s: there is no %.*s %.*s"
#define OLD_intent_service_invalid "a service is synthetic, remote_workspace or vpn_packet"
#define OLD_intent_service_requires_deny "an intent about a service denies it, without --via and --qos: what goes between two nodes shares one way"
#define OLD_intent_status_unchanged "intent %s is %s already"
#define OLD_intent_via_required "%.*s needs --via direct, node:N or region:R (or --qos, to say only how the traffic is treated)"
#define OLD_join_fingerprint_mismatch "the fingerprint is not that of the key"
#define OLD_join_request_already_decided "join request %s is %s already"
#define OLD_join_request_already_pending "a request with this key is waiting already, under another token: %s"
#define OLD_join_request_expired "the request was over before it was recorded: try again"
#define OLD_join_request_expired_2 "join request %s has expired: the host must join again"
#define OLD_join_request_limit_reached "%d join requests are waiting: decide some, or try later"
#define OLD_join_request_not_found "there is no join request %s: see `rap request list`"
#define OLD_last_voter "%s is the last voter: add another authority first"
#define OLD_last_voter_2 "%s is the last voter"
#define OLD_lease_already_approved "lease %s was approved already"
#define OLD_lease_grant_not_valid "the grant of this lease does not count %s" /* "any more" "at this time of day" "hours" */
#define OLD_lease_limit_reached "%d leases begin or end at these nodes already: some must end first (`rap lease list`)"
#define OLD_lease_not_found "there is no lease %s: see `rap lease list`"
#define OLD_lease_requester_logged_out "whoever asked for this is signed in no more"
#define OLD_lease_size_limit_reached "%lld leases with long names begin or end at these nodes already, as many as nodes can be told: some must end first (`rap lease list`)"
#define OLD_list_item_invalid "a list of %s holds something else than short text" /* "capabilities" "roles" */
#define OLD_local_admin_order_stale "this order was used, or another one came first"
#define OLD_local_admin_read_only "this cluster takes decisions from people who sign them: they `rap login https://AUTHORITY` and go on from there. Its owner takes that back here: `rap cluster update --local-admin full`"
#define OLD_local_admin_signature_invalid "only the platform owner changes who administers: this is not signed with the root key of the cluster"
#define OLD_local_admin_unchanged "local administration is %s already" /* "full" "read-only" */
#define OLD_login_code_invalid "there is no such code, or it was used or has expired: ask for another, an administrator makes one with `rap user code NAME`"
#define OLD_login_code_invalid_2 "there is no such code, or it was used, has expired, or a program made it that is too old for this cluster: ask for another, `rap user code NAME`"
#define OLD_login_code_proof_invalid "who has this code did not sign for this device"
#define OLD_login_code_ttl_invalid "a code lives between a moment and 30 days: choose another --ttl"
#define OLD_login_duration_invalid "for is between a moment and 30 days, such as \"8h\""
#define OLD_login_expired "%s signed in on this device for a time, and that is over: sign in again"
#define OLD_login_factor_invalid "no passkey, password or code of such a person confirms this"
#define OLD_login_fields_invalid "login and name are texts without escapes, of at most %d bytes"
#define OLD_merge_signature_invalid "the consent is not signed with this cluster's root key"
#define OLD_mesh_settings_empty "nothing to set: give --overlay, --synthetic or --cut-off-after"
#define OLD_mirror_alarm_not_applicable "the mirror is off, or under alarm already"
#define OLD_mirror_event_invalid "no such event of a mirror"
#define OLD_mirror_mode_invalid "a mirror's mode is async or required"
#define OLD_mirror_not_enabled "no mirror is enabled: `rap mirror enable --dsn S`"
#define OLD_mirror_not_found "no mirror is enabled"
#define OLD_mirror_settings_invalid "a mirror needs a connection string and a lag between 1s and 1h"
#define OLD_name_invalid "a name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_network_disabled "%s is disabled"
#define OLD_network_limit_reached "there are %d networks: delete one first"
#define OLD_network_not_found "there is no network %s: see `rap vpn list`"
#define OLD_network_overlap "%s is at %s already, and an address can lead to one of them: --as gives this one other addresses"
#define OLD_network_settings_invalid "%s"
#define OLD_network_status_unchanged "%s is %s already"
#define OLD_node_already_authority "node %s is an authority already (%s)"
#define OLD_node_already_revoked "node %s is revoked already"
#define OLD_node_disabled "the membership of node %s is disabled: `rap node enable %s` first"
#define OLD_node_health_invalid "health is healthy, degraded, unhealthy or stale"
#define OLD_node_identity_mismatch "a node may only speak for itself"
#define OLD_node_is_authority "node %s is an authority: use `rap authority remove %s` first"
#define OLD_node_is_authority_2 "node %s is an authority: use `rap authority remove %s`, which revokes it"
#define OLD_node_is_client "%s is the computer of %s, and serves nobody: join it as a host with a token of its own (`rap token create`)"
#define OLD_node_is_split_seed "node %s is the seed of the open split %s: `rap split finish %s --report F` lists what is missing there, `rap split cancel %s` gives it up; --force does not wait"
#define OLD_node_key_in_use "this key belongs to an enrolled node: a host joins a cluster once"
#define OLD_node_key_revoked "the key of node %s was revoked"
#define OLD_node_key_revoked_2 "this key was revoked and stays revoked: make a new one by joining from an empty data directory"
#define OLD_node_membership_unchanged "the membership of %s is %s already" /* "active" "disabled" */
#define OLD_node_mesh_kind_invalid "kind is auto, thin, normal or core"
#define OLD_node_mesh_switch_invalid "overlay and synthetic are on, off or inherit"
#define OLD_node_mesh_value_out_of_range "bandwidth is at most %u Mbit/s, trust 0 to %u"
#define OLD_node_name_pending "another join request for the name %.*s is waiting: see `rap request list`"
#define OLD_node_name_taken "a node named %.*s exists: choose another name"
#define OLD_node_not_authority "node %s is not an authority"
#define OLD_node_not_found "there is no host \"%.*s\": see `rap node list`"
#define OLD_node_not_found_2 "there is no such node"
#define OLD_node_not_found_3 "there is no node %s: see `rap node list`"
#define OLD_node_not_member "node %s is not a member any more (%s)"
#define OLD_node_revoked "node %s is revoked: it can only join anew"
#define OLD_node_role_already_assigned "node %s has the role %.*s already"
#define OLD_node_role_limit_reached "node %s has %d roles: remove one first"
#define OLD_node_role_not_assigned "node %s has no role %.*s: see `rap role list`"
#define OLD_node_role_unknown "there is no role \"%.*s\""
#define OLD_node_still_enrolled "node %s is enrolled: use `rap node revoke %s --reason TEXT` first"
#define OLD_object_in_use "%s %s is named by %s: `%s` first"
#define OLD_object_in_use_2 "an intent is about %s %s: `rap intent delete` it first"
#define OLD_object_in_use_3 "a resource is served by pool %s: `rap resource set` or `rap resource delete` it first"
#define OLD_object_is_network "%s is a network: `rap pool add %s NODE` lets another node lead there, and `rap vpn delete %s` ends it"
#define OLD_observation_malformed "an observation does not decode"
#define OLD_organization_id_invalid "an organization is 1 to 63 of a-z, 0-9 and -, with no - at either end; --name is for what people call it"
#define OLD_organization_not_empty "organization %s has a %s: see `rap %s list`"
#define OLD_organization_not_found "there is no organization %s: see `rap organization list`"
#define OLD_partition_already_merged "%s was merged already"
#define OLD_passkey_already_registered "this passkey is known already"
#define OLD_placement_name_too_long "a place is longer than any name"
#define OLD_policy_unchanged "%.*s is %s already"
#define OLD_pool_limit_reached "there are %d pools: delete one first"
#define OLD_pool_member_limit_reached "pool %s has %d nodes: remove one first"
#define OLD_pool_membership_unchanged "node %s is %s pool %s already" /* "in" "not in" */
#define OLD_pool_name_invalid "a pool name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_pool_name_taken "there is a pool %.*s already"
#define OLD_pool_not_found "there is no pool %s: see `rap pool list`"
#define OLD_pool_organization_mismatch "that pool is of organization %s, not of %s"
#define OLD_qos_class_invalid "a class is interactive, reliable, bulk or droppable"
#define OLD_qos_class_invalid_2 "classes: control, interactive, reliable, bulk, droppable"
#define OLD_qos_control_class_fixed "control keeps priority 0, has no rate and is not droppable: the cluster is run over it"
#define OLD_qos_value_out_of_range "priority 0 to %d, floor 0 to %d permille, rate up to %u kbit/s, limit %d to %d KiB, life %d to %d ms"
#define OLD_recording_mode_invalid "--record is off, try or must"
#define OLD_recording_not_found "nothing of this session was recorded: `rap grant create --record must` asks for that"
#define OLD_recording_protocol_unsupported "only terminals and desktops are recorded: ssh, vnc and rdp"
#define OLD_recording_requires_console "who uses %s is recorded, and only what a browser shows is: open it in the console"
#define OLD_recording_requires_user_subject "terminals of people are recorded: a host has none (--user, --team)"
#define OLD_recovery_code_count_invalid "public_keys: a list of %d keys"
#define OLD_recovery_code_key_invalid "public_keys: %zu is no key of a recovery code"
#define OLD_recovery_epoch_invalid "epoch %llu cannot follow epoch %llu"
#define OLD_recovery_history_mismatch "the statement is about another history than the one before entry %llu"
#define OLD_recovery_requires_single_voter "an epoch starts with one voter; others re-join"
#define OLD_recovery_statement_invalid "%s"
#define OLD_refusal_kind_invalid "no such kind of refusal"
#define OLD_region_name_invalid "a region is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_release_already_exists "there is a release %.*s already, or another one of its number: what is released stays as it is"
#define OLD_release_blocked "this release is blocked"
#define OLD_release_channel_invalid "a channel is stable, current, candidate or none"
#define OLD_release_keys_invalid "%s"
#define OLD_release_keys_stale "this list was used, or another one came first"
#define OLD_release_limit_reached "there are %d releases that nodes run"
#define OLD_release_manifest_invalid "this release says what cannot be"
#define OLD_release_not_found "there is no release %s: see `rap release list`"
#define OLD_release_too_old "release %.*s is too old: a newer one says that nobody goes back so far"
#define OLD_release_verification_failed "%s"
#define OLD_removed_user_not_found "nobody called %s was removed whom a provider vouches for: `rap idp show NAME` lists them"
#define OLD_request_predates_clock_reset "this was signed before the clock was set: sign it again"
#define OLD_request_signature_expired "the person signed this %lld s ago"
#define OLD_request_signature_invalid "the person's device did not sign this request"
#define OLD_request_signature_missing "a person's request comes with their signature"
#define OLD_resource_limit_reached "there are %d resources: delete one first"
#define OLD_resource_name_invalid "a resource name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_resource_name_invalid_2 "a resource is called as hosts are, with 1 to 63 letters, digits, - and _ and dots between them, such as db.prod or web1.corp.example"
#define OLD_resource_name_taken "organization %.*s has a resource %.*s already"
#define OLD_resource_name_taken_2 "there is a resource %.*s%s%s already" /* "" "/" */
#define OLD_resource_node_or_pool_required "a resource is served by a node or by a pool: give --node or --pool"
#define OLD_resource_not_found "there is no resource %s: see `rap resource list`"
#define OLD_resource_organization_required "whose resource is it? give --org"
#define OLD_resource_protocol_invalid "a protocol is 1 to %d of a-z, 0-9 and -, such as rdp, vnc or ssh"
#define OLD_role_required "this needs one of the roles %s: `rap user role add %s ROLE`"
#define OLD_rollback_target_invalid "the way back leads to what there was"
#define OLD_rollout_changes_placement "it is to run on other nodes, too, which a rollout does not change: apply the manifest that there is for those nodes first"
#define OLD_rollout_finished "this rollout is over"
#define OLD_rollout_in_progress "%lld of its nodes have the manifest of another rollout: wait for it, or `rap rollout back --workload %.*s`"
#define OLD_rollout_manifest_not_allowed "a manifest is applied with its workload"
#define OLD_rollout_not_found "there was no rollout: nodes run what their packages have"
#define OLD_rollout_not_found_2 "no rollout brought it what it has"
#define OLD_rollout_not_paused "no rollout is paused or halted: see `rap rollout show`"
#define OLD_rollout_not_paused_2 "no rollout of it is paused or halted: see `rap rollout list`"
#define OLD_rollout_not_running "no rollout is running: see `rap rollout show`"
#define OLD_rollout_not_running_2 "no rollout of it is running: see `rap rollout list`"
#define OLD_rollout_paused "this rollout was paused"
#define OLD_rollout_paused_2 "this rollout was paused or called back"
#define OLD_rollout_step_invalid "no such step"
#define OLD_rollout_superseded "another rollout has begun"
#define OLD_root_certificate_invalid "the root certificate: %s"
#define OLD_root_certificate_malformed "the root certificate is not readable: %s"
#define OLD_root_certificate_not_found "the cluster has no active root"
#define OLD_root_key_reused "a rotation needs a root key that was never used"
#define OLD_root_rotation_step_invalid "this is no step from where the rotation is: see `rap trust show`"
#define OLD_root_still_in_use "%" PRId64 " active nodes hold a certificate under this root only: `rap trust show` lists them; wait, revoke or disable them, or --force, and they must join again"
#define OLD_route_policy_action_invalid "an action is reach, around or refuse"
#define OLD_route_policy_class_not_allowed "only what is reached has a class: no relay carries the rest"
#define OLD_route_policy_id_in_use "another policy has that id"
#define OLD_route_policy_limit_reached "%s has %d policies, and no more may be: `rap vpn unroute %s CIDR`"
#define OLD_route_policy_not_found "%s has no policy for %s: `rap vpn show %s` lists them"
#define OLD_route_policy_priority_invalid "a priority is 1 to 65535, and the lowest decides"
#define OLD_route_policy_range_invalid "%s"
#define OLD_schema_level_already_reached "the state is at level %u already"
#define OLD_schema_level_too_low "the cluster is at level %u, %s needs %u: it moves there by itself once every authority runs a version that knows it" /* "--cut-off-after" "an intent about a resource, an organization or a service" */
#define OLD_schema_level_too_low_2 "the state is at level %u: upgrade every authority"
#define OLD_schema_level_unsupported "not every authority knows level %llu"
#define OLD_second_approver_required "%s asked for this: a second person approves it"
#define OLD_service_account_cannot_have_factors "jobs log in as %s with a robot's key, and robots have no passkeys or passwords: make a user of its own for the robot"
#define OLD_service_account_ttl_invalid "a robot's key lives between a moment and 366 days: choose another --ttl"
#define OLD_session_event_out_of_order "a session opens, closes or is refused, in this order"
#define OLD_session_not_found "there is no session %s: see `rap session list`"
#define OLD_session_on_other_node "session %s is open at another node"
#define OLD_signed_request_mismatch "the person signed another request than this"
#define OLD_signed_request_mismatch_2 "the person signed another request than this: things are named by their whole id or their name, texts without escapes"
#define OLD_signed_request_mismatch_3 "the device signed another request than this"
#define OLD_signing_device_not_active "no device of theirs that counts now signed this"
#define OLD_site_subnet_overlap "%s"
#define OLD_split_already_closed "split %s is %s already"
#define OLD_split_not_found "there is no such split: see `rap split list`"
#define OLD_split_not_ready "%u gaps: %s"
#define OLD_split_precondition_failed "%s"
#define OLD_split_report_invalid "%s"
#define OLD_split_signature_invalid "only the platform owner splits a cluster: this is not signed with its root key"
#define OLD_split_terms_invalid "the terms of the split are not acceptable: %s"
#define OLD_sso_groups_claim_missing "%s says nothing of groups this time: sign in again"
#define OLD_sso_login_failed "%s"
#define OLD_sso_login_required "%s signs in by the provider %s (`rap login --provider %s`): a passkey or password of theirs confirms, and signs nobody in"
#define OLD_sso_step_up_failed "%s"
#define OLD_step_up_failed "no passkey, password or code of %s confirms this"
#define OLD_step_up_required "confirm it with your passkey or password"
#define OLD_switch_value_invalid "a switch is on or off"
#define OLD_team_idp_required "a group of which provider?"
#define OLD_team_limit_reached "there are %d teams: delete one first"
#define OLD_team_member_limit_reached "teams have %d members together: take somebody out first"
#define OLD_team_membership_unchanged "they are %s team %s" /* "already in" "not in" */
#define OLD_team_name_invalid "a team name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_team_name_taken "there is a team %.*s already"
#define OLD_team_not_found "there is no team %s: see `rap team list`"
#define OLD_term_out_of_order "term %llu cannot start after term %lld"
#define OLD_token_already_revoked "token %s is revoked already"
#define OLD_token_exhausted "all %lld uses of the token are taken: ask for a new one"
#define OLD_token_expired "the token has expired: ask for a new one"
#define OLD_token_max_uses_invalid "a token has at most %d uses"
#define OLD_token_name_mismatch "the token is for a node named %s"
#define OLD_token_not_found "there is no token %s: see `rap token list`"
#define OLD_token_revoked "the token was revoked: ask for a new one"
#define OLD_token_role_not_allowed "the token does not allow asking for role %.*s"
#define OLD_token_source_mismatch "the token is for hosts at %s, not at %.*s"
#define OLD_token_source_range_invalid "a range of addresses is like 10.0.0.0/8, 2001:db8::/32 or one address"
#define OLD_token_ttl_invalid "a token lives between a moment and 30 days: choose another --ttl"
#define OLD_token_unknown "this cluster gave out no such token: ask its admin for a new one"
#define OLD_totp_code_invalid "with a password comes a code of your authenticator app, each good once"
#define OLD_trust_record_invalid "the owner's record of roots: %s"
#define OLD_trust_record_mismatch "the owner's record lists other roots"
#define OLD_trust_record_stale "record %" PRIu64 " does not follow record %" PRId64 ": another rotation came first, see `rap trust show`"
#define OLD_user_disabled "user %s is disabled"
#define OLD_user_idp_deleted "the provider that %s signed in by is gone: an administrator makes a code, `rap user code %s`"
#define OLD_user_in_multiple_organizations "%s belongs to several organizations: who administers the cluster makes a code for them"
#define OLD_user_limit_reached "there are %d users: remove one first"
#define OLD_user_name_invalid "a user name is 1 to 63 of a-z, 0-9 and -, with no - at either end"
#define OLD_user_name_invalid_2 "a user name is 1 to 63 letters, digits and . _ - + @, with a letter or digit at both ends, such as jane.doe@corp.example"
#define OLD_user_name_taken "there is a user %s already: `rap user code %s` makes a code for another device"
#define OLD_user_not_found "there is no user %s: see `rap user list`"
#define OLD_user_role_already_assigned "they have that role already"
#define OLD_user_role_is_cluster_wide "%s is a role in the cluster: leave --organization out"
#define OLD_user_role_limit_reached "a user has at most %d roles"
#define OLD_user_role_not_assigned "they do not have that role"
#define OLD_user_role_requires_organization "%s is a role in an organization: add --organization O"
#define OLD_user_role_unknown "people have no role \"%.*s\": `rap help user role` lists them"
#define OLD_user_status_unchanged "user %s is %s already" /* "active" "disabled" */
#define OLD_voter_needed_for_quorum "without %s fewer than a majority of the authorities would vote"
#define OLD_workload_already_approved "it was approved already"
#define OLD_workload_approval_not_required "it asks for no privileges, and runs"
#define OLD_workload_digest_mismatch "it is another manifest by now, or runs elsewhere: look at `rap %s show`, which has its digest"
#define OLD_workload_digest_too_short "at least %d digits of its digest are needed: `rap %s show` has them"
#define OLD_workload_limit_reached "there are %d workloads: delete one first"
#define OLD_workload_name_invalid "a workload is called with 1 to 63 of a-z, 0-9 and -, no - at either end"
#define OLD_workload_not_found "there is no workload %s: see `rap workload list`"
#define OLD_workload_not_found_2 "there is no workload %.*s yet, so nothing to go back to: apply it without a rollout first"
#define OLD_workload_size_limit_reached "the manifests of all workloads are %u KiB at most: delete one, or put what is long into files"
#define OLD_workload_stopped "it is stopped, so nobody can see whether it runs: start it first"
#define OLD_workspace_enable_flag_invalid "`enable` goes with the gate enablement, and with no other one"
#define OLD_workspace_gate_out_of_order "no gate is skipped: the next one is %s"
#define OLD_workspace_gate_unknown "there is no such gate: they are operator_confirmation, binary, permission, supervisor, health_probe, payload and enablement"
#define OLD_workspace_gates_already_passed "all gates are passed: `rap workspace close` ends it"

/* --- errors that refusals quote, by function: errmsg_set_old and errmsg_wrap_old --- */
#define OLD_cert_check_rules_1 "a name has no id"
#define OLD_cert_check_rules_2 "serial is not a positive number"
#define OLD_cert_check_rules_3 "validity is empty or out of range"
#define OLD_cert_check_rules_4 "weak public key"
#define OLD_cert_check_rules_5 "an authority name under another authority's CA"
#define OLD_cert_check_rules_6 "the issuer's own key"
#define OLD_cert_read_tbs_1 "not a version 3 certificate with a serial of 1 to 16 bytes"
#define OLD_cert_read_tbs_2 "not signed with Ed25519"
#define OLD_cert_read_tbs_3 "validity cannot be read"
#define OLD_cert_read_tbs_4 "subject is not a name of ours"
#define OLD_cert_read_tbs_5 "issuer is not a name of ours"
#define OLD_cert_read_tbs_6 "not an Ed25519 key"
#define OLD_cert_read_tbs_7 "structure is broken"
#define OLD_pki_cert_read_1 "certificate is over %d bytes"
#define OLD_pki_cert_read_2 "certificate is not one DER value"
#define OLD_pki_cert_read_3 "certificate is not three DER values"
#define OLD_pki_cert_read_4 "certificate is not signed with Ed25519"
#define OLD_pki_cert_read_5 "contents are not what this kind of certificate has"
#define OLD_pki_cert_read_6 "certificate"
#define OLD_id_token_read_1 "the provider's answer is no ID token that counts here"
#define OLD_id_token_check_1 "the provider did not sign this"
#define OLD_id_token_check_2 "it is issued by \"%.100s\", not by %.100s"
#define OLD_id_token_check_3 "it is for another client than %.100s"
#define OLD_id_token_check_4 "it names another device, or none: its nonce is not this one's"
#define OLD_id_token_check_5 "it is from the future: the provider's clock is %lld s ahead"
#define OLD_id_token_check_6 "it is %lld s old, or its clock is behind: sign in again"
#define OLD_idp_find_idp_1 "by which provider?"
#define OLD_idp_find_idp_2 "%s"
#define OLD_idp_find_idp_3 "nobody signs in here by a provider %.*s" /* "" */
#define OLD_idp_find_device_1 "%s"
#define OLD_idp_find_device_2 "no provider vouched for this device lately: sign in again"
#define OLD_idp_find_person_1 "%s"
#define OLD_idp_find_person_2 "%s was removed here, and stays out though %s knows them: an administrator may let them in again, `rap user readmit %s`"
#define OLD_idp_check_renewal_1 "it is about somebody else than this device's person"
#define OLD_idp_check_renewal_2 "it says nothing new: that token was shown before"
#define OLD_idp_read_claims_1 "it names nobody"
#define OLD_idp_read_claims_2 "%s vouches for %s here already: nobody else joins them"
#define OLD_idp_read_claims_3 "%s knows %s, but no team here is for them: an administrator makes one, `rap team create NAME --from %s`"
#define OLD_idp_vouches_1 "the state cannot be read"
#define OLD_owner_check_issuers_1 "it is another authority's"
#define OLD_provider_key_1 "it signs with a new key, which most authorities have yet to see: try again in a minute"
#define OLD_provider_check_fresh_1 "the provider does not say when you signed in: it has to send auth_time; a passkey or password of yours confirms, too"
#define OLD_provider_check_fresh_2 "you signed in there %lld minutes ago: it takes a new sign-in"
#define OLD_provider_confirms_1 "confirm it by signing in at your company once more"
#define OLD_provider_confirms_2 "somebody else signed in there"
#define OLD_release_read_release_1 "the owner has named nobody who may sign releases"
#define OLD_release_keys_verify_1 "the list of release keys does not decode"
#define OLD_release_keys_verify_2 "the list of release keys is not signed with this cluster's root key"
#define OLD_release_keys_verify_3 "the list of release keys says what cannot be"
#define OLD_release_keys_verify_4 "the list of release keys is another cluster's"
#define OLD_release_read_1 "this is no release, or a damaged one"
#define OLD_release_verify_1 "%u of the keys that the owner named have signed it, and %u have to"
#define OLD_split_gaps_node_refusal_1 "there is no node %s: see `rap node list`"
#define OLD_split_gaps_node_refusal_2 "node %s is no active member: leave it out"
#define OLD_split_gaps_node_refusal_3 "node %s is an authority here and cannot be in both: choose another, or `rap authority remove %s` and let it join again"
#define OLD_split_gaps_node_refusal_4 "node %s is in the open split %s already"
#define OLD_split_begin_refusal_1 "these terms split another cluster"
#define OLD_split_begin_refusal_2 "this split began already"
#define OLD_split_begin_refusal_3 "a split of this name is open: finish or cancel it first"
#define OLD_statement_verify_1 "the recovery statement does not decode"
#define OLD_statement_verify_2 "the recovery statement is not signed with this cluster's root key"
#define OLD_statement_verify_3 "the recovery statement is not acceptable: %s"
#define OLD_statement_verify_4 "the recovery statement is for another cluster"
#define OLD_split_report_verify_1 "the report does not decode"
#define OLD_split_report_verify_2 "the report is not signed with the root key it names"
#define OLD_split_report_verify_3 "the report is not acceptable: %s"
#define OLD_pki_root_read_1 "root"
#define OLD_pki_root_read_2 "not a root certificate"
#define OLD_pki_root_read_3 "root of another cluster"
#define OLD_pki_root_read_4 "root did not sign itself"
#define OLD_trust_find_held_root_1 "chain ends in another root"
#define OLD_trust_find_root_1 "no root is trusted yet"
#define OLD_trust_find_root_2 "chain does not show its root"
#define OLD_trust_find_root_3 "root is not the pinned one: if the owner rotated it, ask for a new token"
#define OLD_trust_check_signed_by_1 "%s is not signed by the certificate above it"
#define OLD_trust_check_usable_1 "%s is revoked"
#define OLD_trust_check_usable_2 "%s is not valid yet: check the clocks"
#define OLD_trust_check_usable_3 "%s has expired"
#define OLD_pki_chain_verify_1 "a chain has 2 or 3 certificates, not %zu"
#define OLD_pki_chain_verify_2 "leaf"
#define OLD_pki_chain_verify_3 "issuer"
#define OLD_pki_chain_verify_4 "a chain is leaf, issuer, root"
#define OLD_pki_chain_verify_5 "certificate is of another cluster"
#define OLD_pki_chain_verify_6 "leaf names another issuer"
#define OLD_pki_chain_verify_7 "this node was removed as an authority"
#define OLD_pki_issuer_verify_1 "issuer"
#define OLD_pki_issuer_verify_2 "not the certificate of an issuing CA"
#define OLD_pki_issuer_verify_3 "certificate is of another cluster"
#define OLD_trust_record_read_roots_1 "a root of the record does not decode"
#define OLD_trust_record_read_roots_2 "the record lists one root twice"
#define OLD_trust_record_read_roots_3 "the record has %zu active roots"
#define OLD_trust_record_check_signatures_1 "a root that the record lists has not signed it"
#define OLD_trust_record_check_signatures_2 "no root that is trusted here has signed it"
#define OLD_trust_record_read_1 "record of roots does not decode"
#define OLD_trust_record_read_2 "record of another cluster's roots"
#define OLD_trust_record_read_3 "record %llu of roots is not newer than %llu"
#define OLD_trust_record_read_4 "record %llu of roots"
#define OLD_vpn_check_nat_1 "--nat is on or off"
#define OLD_vpn_check_nat_2 "the internet has no way back to people's own addresses: leave --nat off out"
#define OLD_vpn_check_nat_3 "a peer of WireGuard takes only the address that it gave you: leave --nat off out"
#define OLD_vpn_check_nat_4 "--nat off needs --address, a free address of that network: its router sends answers there"
#define OLD_vpn_check_place_1 "addresses are mapped one to one: give two networks of the same size"
#define OLD_vpn_check_place_2 "which network is behind that peer? the internet is not"
#define OLD_vpn_subnet_parse_1 "a network is an IPv4 address and /8 to /30, such as 10.20.0.0/16"
#define OLD_vpn_subnet_parse_2 "%s/%lu is an address in a network: that is %s/%lu"
#define OLD_vpn_subnet_parse_3 "%s/%lu has addresses that every host keeps for itself"
#define OLD_vpn_address_parse_1 "\"%s\" is no address of a host in that network"
#define OLD_vpn_part_parse_1 "a part of a network is an IPv4 address, alone or with /8 to /32, such as 10.20.7.0/24; all of the internet is 0.0.0.0/0"
#define OLD_vpn_part_parse_2 "%s is an address in a network: that is %s"
#define OLD_vpn_part_parse_3 "%s is no part of that network, which is %s"
#define OLD_vpn_part_parse_4 "%s is private, and no part of the internet: it goes the usual way"
#define OLD_witness_set_read_1 "authority set does not decode"
#define OLD_witness_set_read_2 "authority set has a bad member"
#define OLD_witness_set_advance_1 "authority set of another cluster"
#define OLD_witness_set_advance_2 "authority set has a bad signature"
#define OLD_witness_set_advance_3 "another authority set %llu than the one held"
#define OLD_witness_set_advance_4 "authority set %llu does not follow set %llu and the root did not sign it"
#define OLD_witness_set_advance_5 "authority set %llu is signed by %zu of the %zu members before it, not by %zu"

/* --- warnings in successful results --- */
#define OLD_warning_subnet_overlap "%s is at %s, which the hosts of %s have themselves: `rap vpn create` it anew with another --as" /* "other" "other_network" "site" */
#define OLD_warning_source_is_internet "%s is the internet, from where nobody is led to %s: `rap grant delete` ends that grant" /* "other" "site" */
#define OLD_warning_shared_gateway "%s is a node of both, and may lead no host of %s to %s: give each its own nodes, by `rap pool add` and `rap pool remove %s %s`" /* "leave" "other" "site" */
#define OLD_warning_no_address "%s has no --address: the route of its router to %s leads nowhere once %s takes over; `rap vpn create` it anew with one" /* "next" "other" "site" */

/* --- fragments that are passed as arguments --- */
#define OLD_holder_intent "intent"
#define OLD_holder_intent_command "rap intent delete"
#define OLD_holder_network "network"
#define OLD_holder_network_command "rap vpn delete"
#define OLD_holder_resource "resource"
#define OLD_holder_resource_command "rap resource delete"
#define OLD_holder_split "open split"
#define OLD_holder_split_command "rap split cancel"
#define OLD_holder_workload "workload"
#define OLD_holder_workload_command "rap workload delete"
#define OLD_label_certificate "certificate"
#define OLD_label_issuer "issuer"
#define OLD_label_issuing_ca "issuing CA"
#define OLD_label_leaf "leaf"
#define OLD_label_root "root"
#define OLD_word_not_required "not required"
#define OLD_word_required "required"
#define OLD_word_verified_automatically "verified automatically"
#define OLD_word_verified_manually "verified by hand"
#define OLD_word_no_error "ok"
#define OLD_word_unknown_error "unknown error"

/* X(error number, text) */
#define OLD_ERR_TEXTS(X) \
    X(1, "invalid argument") \
    X(2, "malformed message") \
    X(3, "over the size limit") \
    X(4, "no such thing") \
    X(5, "not allowed") \
    X(6, "state does not allow this") \
    X(7, "already exists") \
    X(8, "more than one match") \
    X(9, "input/output error") \
    X(10, "stored data is damaged") \
    X(11, "written by a newer version") \
    X(12, "too much work queued") \
    X(13, "deadline passed") \
    X(14, "canceled") \
    X(15, "connection closed") \
    X(16, "cannot be reached") \
    X(17, "no majority of the authority is reachable") \
    X(18, "not the leader") \
    X(19, "leadership changed, outcome unknown") \
    X(20, "a newer epoch exists") \
    X(21, "cryptographic failure") \
    X(22, "signature does not verify") \
    X(23, "certificate not acceptable") \
    X(24, "certificate outside its validity") \
    X(25, "identity is revoked") \
    X(26, "belongs to another cluster") \
    X(27, "belongs to another node") \
    X(28, "peer is not an authority") \
    X(29, "older than what is held") \
    X(30, "expired") \
    X(31, "no such join token") \
    X(32, "join token expired") \
    X(33, "join token revoked") \
    X(34, "join token used up") \
    X(35, "join token does not allow this") \
    X(36, "certificate request not acceptable") \
    X(37, "key is already enrolled") \
    X(38, "key was revoked and stays revoked") \
    X(39, "name is in use") \
    X(40, "fingerprint does not match") \
    X(41, "request was already decided") \
    X(42, "join request was rejected") \
    X(43, "node does not report the capability") \
    X(44, "no such role") \
    X(45, "the authority could not survive this") \
    X(46, "request id was used for another request") \
    X(47, "peer offers no such service") \
    X(48, "state differs from the majority") \
    X(49, "not supported") \
    X(50, "outside the scope granted") \
    X(51, "too many attempts from this address") \
    X(52, "name not acceptable") \
    X(53, "a certificate is required") \
    X(60, "no majority of the authority signed this") \
    X(61, "not what the majority signed") \
    X(62, "does not follow from the authority set held") \
    X(63, "does not continue the history seen before") \
    X(70, "PostgreSQL is required and too far behind") \
    X(80, "membership is disabled") \
    X(90, "the new cluster cannot stand alone yet") \
    X(91, "another process of this host has this address") \
    X(99, "PostgreSQL is not ready for the mirror") \
    X(100, "no such one-time code") \
    X(101, "this device belongs to nobody") \
    X(102, "no grant for this resource") \
    X(103, "a second person has to approve") \
    X(104, "the lease was revoked or is over") \
    X(105, "the target may not be dialled") \
    X(106, "the target does not answer") \
    X(107, "the owner does not allow faults here") \
    X(108, "nobody could end it") \
    X(110, "the secret of the service cannot be used") \
    X(115, "confirm it with your passkey or password") \
    X(117, "sessions have to be recorded") \
    X(116, "that passkey, password or code does not confirm this")

/* X(right, the roles that have it) */
#define OLD_RIGHT_GIVERS(X) \
    X(OWNER, "owner") \
    X(PLATFORM_ADMIN, "owner, platform_admin") \
    X(CLUSTER_ADMIN, "owner, platform_admin, cluster_admin") \
    X(RECOVERY_ADMIN, "owner, platform_admin, recovery_admin") \
    X(AUDITOR, "owner, platform_admin, cluster_admin, recovery_admin, auditor") \
    X(ORGANIZATION_ADMIN, "owner, platform_admin, cluster_admin, organization_admin") \
    X(ORGANIZATION_USER, "owner, platform_admin, cluster_admin, organization_admin, organization_user") \
    X(RECORDING_VIEWER, "owner, platform_admin, recording_viewer") \
    X(SELF, "owner, platform_admin, cluster_admin, recovery_admin, auditor, organization_admin, organization_user")

/* clang-format on */

#endif
