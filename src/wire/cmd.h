/* What the Raft log says. One log entry is a batch: a header and commands, applied as one
 * transaction of the replicated state. A command carries everything that was decided
 * when it was proposed - times, ids, serials, certificates - so that applying it needs no
 * clock, no randomness and no key.
 *
 * Decoded strictly: a command or key that this binary does not know is refused as a whole, for skipping
 * one key would make the replicas differ (decision 0045). */
#ifndef RAP_WIRE_CMD_H
#define RAP_WIRE_CMD_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/nouns.h"
#include "wire/old_levels.h"
#include "wire/messages/person_msg.h"
#include "wire/messages/recovery_msg.h"
#include "wire/words.h"

/* Who may ask for a command at all. The command's handler may refuse more. */
#define CMD_BY_OWNER 1u
#define CMD_BY_ADMIN 2u
#define CMD_BY_NODE 4u
#define CMD_BY_SYSTEM 8u
#define CMD_BY_PEOPLE (CMD_BY_OWNER | CMD_BY_ADMIN)
#define CMD_BY_LEADER (CMD_BY_PEOPLE | CMD_BY_SYSTEM)
#define CMD_BY_ANY (CMD_BY_LEADER | CMD_BY_NODE)

/* Each release adds one schema level (migrations/state). An authority below LEVEL_OLDEST_LIVE only replays its log and raises the
 * level. wire/old_levels.h names the levels up to that one. */
#define LEVEL_33 33
#define LEVEL_OLDEST_LIVE 32

/* Code tests a level by the name of its reason, so that a search finds all parts of one rule. */
#define LEVEL_GRANT_PROTOCOLS LEVEL_33
#define LEVEL_ACCOUNT_TARGETS LEVEL_33
#define LEVEL_REFUSES_OUTDATED_NODES LEVEL_33
#define LEVEL_MISSED_ROTATIONS LEVEL_33
#define LEVEL_GATE_BY_DEFAULT LEVEL_33
#define LEVEL_TRANSFER_PROOFS LEVEL_33

/*   X(NAME, number, lower-case name, high risk, level, who) : numbers are never reused.
 * The struct of the body is called name, its handler fsm_name. level: the state's schema level (migrations/state)
 * from which on the command exists. A cluster whose authorities run two versions stays at the lower one's level, so
 * that nobody meets a command it does not know. A new *field* of an older command waits for its level in the same
 * way: the field says MSG_SINCE(level), and whoever fills it asks for fsm_level first. The meaning of a field never
 * changes, nor do cmd_cert and other records in a body: a new field or record is made instead. */
#define CMD_KINDS(X)                                                     \
    X(CLUSTER_INIT, 1, cluster_init, 1, 1, CMD_BY_OWNER)                 \
    X(TERM_START, 2, term_start, 0, 1, CMD_BY_LEADER)                    \
    X(TOKEN_CREATE, 3, token_create, 0, 1, CMD_BY_PEOPLE)                \
    X(TOKEN_REVOKE, 4, token_revoke, 0, 1, CMD_BY_PEOPLE)                \
    X(JOIN_SUBMIT, 5, join_submit, 0, 1, CMD_BY_ANY)                     \
    X(JOIN_APPROVE, 6, join_approve, 1, 1, CMD_BY_PEOPLE)                \
    X(JOIN_REJECT, 7, join_reject, 0, 1, CMD_BY_PEOPLE)                  \
    X(JOIN_EXPIRE, 8, join_expire, 0, 1, CMD_BY_LEADER)                  \
    X(ROLE_ASSIGN, 9, role_assign, 1, 1, CMD_BY_PEOPLE)                  \
    X(ROLE_UNASSIGN, 10, role_unassign, 1, 1, CMD_BY_PEOPLE)             \
    X(NODE_RENAME, 11, node_rename, 0, 1, CMD_BY_PEOPLE)                 \
    X(NODE_REVOKE, 12, node_revoke, 1, 1, CMD_BY_PEOPLE)                 \
    X(NODE_REMOVE, 13, node_remove, 1, 1, CMD_BY_PEOPLE)                 \
    X(CERT_RENEW, 14, cert_renew, 1, 1, CMD_BY_ANY)                      \
    X(AUTHORITY_ADD, 15, authority_add, 1, 1, CMD_BY_PEOPLE)             \
    X(AUTHORITY_STATUS, 16, authority_status, 1, 1, CMD_BY_LEADER)       \
    X(AUTHORITY_REMOVE, 17, authority_remove, 1, 1, CMD_BY_PEOPLE)       \
    X(NODE_HEALTH, 18, node_health, 0, 1, CMD_BY_ANY)                    \
    X(JOIN_DENIED, 19, join_denied, 0, 1, CMD_BY_ANY)                    \
    X(REFUSAL_NOTED, 20, refusal_noted, 0, LEVEL_WITNESS, CMD_BY_SYSTEM) \
    X(LEVEL_RAISE, 23, level_raise, 0, 1, CMD_BY_SYSTEM)                 \
    X(MIRROR_SET, 25, mirror_set, 1, LEVEL_MIRROR, CMD_BY_PEOPLE)        \
    X(MIRROR_REBUILD, 26, mirror_rebuild, 1, LEVEL_MIRROR, CMD_BY_PEOPLE) \
    X(MIRROR_EVENT, 27, mirror_event, 0, LEVEL_MIRROR, CMD_BY_SYSTEM) \
    X(EPOCH_START, 30, epoch_start, 1, LEVEL_RECOVERY, CMD_BY_OWNER)     \
    X(PARTITION_SEEN, 31, partition_seen, 0, LEVEL_RECOVERY, CMD_BY_SYSTEM) \
    X(DIVERGENCE_REPORTED, 32, divergence_reported, 1, LEVEL_RECOVERY, CMD_BY_NODE) \
    X(PARTITION_MERGE, 33, partition_merge, 1, LEVEL_RECOVERY, CMD_BY_PEOPLE) \
    X(AUTHORITY_FENCED, 34, authority_fenced, 1, LEVEL_RECOVERY, CMD_BY_SYSTEM) \
    X(AUTHORITY_SET_NEXT, 38, authority_set_next, 1, LEVEL_WITNESS, CMD_BY_LEADER) \
    X(FORGERY_REPORTED, 39, forgery_reported, 1, LEVEL_WITNESS, CMD_BY_ANY) \
    X(RECORDING_REPORT, 40, recording_report, 0, LEVEL_30, CMD_BY_NODE) \
    X(AUTHORITY_RENEW, 46, authority_renew, 1, LEVEL_MODEL, CMD_BY_OWNER) \
    X(TRUST_ROTATE, 47, trust_rotate, 1, LEVEL_MODEL, CMD_BY_OWNER)      \
    X(CERT_ALARM, 48, cert_alarm, 0, LEVEL_MODEL, CMD_BY_SYSTEM)         \
    X(CERT_POLICY, 49, cert_policy, 1, LEVEL_MODEL, CMD_BY_PEOPLE)       \
    X(MEMBERSHIP_SET, 50, membership_set, 1, LEVEL_MEMBERS, CMD_BY_PEOPLE) \
    X(CLUSTER_UPDATE, 51, cluster_update, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE) \
    X(NODE_UPDATE, 52, node_update, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE)     \
    X(ROLE_DISABLE, 150, role_disable, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(ROLE_ENABLE, 151, role_enable, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(RESOURCE_CHECK, 152, resource_check, 0, LEVEL_30, CMD_BY_PEOPLE) \
    X(ROLE_REQUIRE, 53, role_require, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE)   \
    X(GROUP_CREATE, 54, group_create, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE)   \
    X(GROUP_MOVE, 55, group_move, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE)       \
    X(GROUP_DELETE, 56, group_delete, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE)   \
    X(GROUP_ASSIGN, 57, group_assign, 0, LEVEL_MEMBERS, CMD_BY_PEOPLE)   \
    X(CAPABILITY_VERIFY, 58, capability_verify, 1, LEVEL_MEMBERS, CMD_BY_PEOPLE) \
    X(CAPABILITY_POLICY, 59, capability_policy, 1, LEVEL_MEMBERS, CMD_BY_PEOPLE) \
    X(HEARTBEAT_LOG, 60, heartbeat_log, 0, LEVEL_MEMBERS, CMD_BY_SYSTEM) \
    X(FEED_CREATE, 61, feed_create, 1, LEVEL_30, CMD_BY_PEOPLE)          \
    X(FEED_DELETE, 62, feed_delete, 1, LEVEL_30, CMD_BY_PEOPLE)          \
    X(FEED_PROGRESS, 63, feed_progress, 0, LEVEL_30, CMD_BY_SYSTEM)      \
    X(MESH_SET, 70, mesh_set, 1, LEVEL_MESH, CMD_BY_PEOPLE)              \
    X(NODE_MESH_SET, 71, node_mesh_set, 1, LEVEL_MESH, CMD_BY_PEOPLE)    \
    X(INTENT_CREATE, 72, intent_create, 1, LEVEL_INTENTS, CMD_BY_PEOPLE) \
    X(INTENT_SET, 73, intent_set, 1, LEVEL_INTENTS, CMD_BY_PEOPLE)       \
    X(INTENT_DELETE, 74, intent_delete, 1, LEVEL_INTENTS, CMD_BY_PEOPLE) \
    X(QOS_SET, 75, qos_set, 1, LEVEL_INTENTS, CMD_BY_PEOPLE)             \
    X(POOL_CREATE, 76, pool_create, 1, LEVEL_INTENTS, CMD_BY_PEOPLE)     \
    X(POOL_DELETE, 77, pool_delete, 1, LEVEL_INTENTS, CMD_BY_PEOPLE)     \
    X(POOL_MEMBER, 78, pool_member, 1, LEVEL_INTENTS, CMD_BY_PEOPLE)     \
    X(POOL_SET, 162, pool_set, 1, LEVEL_30, CMD_BY_PEOPLE)               \
    X(MESH_LOG, 79, mesh_log, 0, LEVEL_MESH_LOG, CMD_BY_SYSTEM)      \
    X(AUTHORITY_VOTE, 80, authority_vote, 1, LEVEL_VOTES, CMD_BY_PEOPLE) \
    X(AUTHORITY_EXPIRE, 81, authority_expire, 1, LEVEL_VOTES, CMD_BY_LEADER) \
    X(AUTHORITY_DAMAGED, 85, authority_damaged, 1, LEVEL_HEAL, CMD_BY_SYSTEM) \
    X(SPLIT_BEGIN, 95, split_begin, 1, LEVEL_SPLITS, CMD_BY_PEOPLE)      \
    X(SPLIT_FINISH, 96, split_finish, 1, LEVEL_SPLITS, CMD_BY_PEOPLE)    \
    X(SPLIT_CANCEL, 97, split_cancel, 1, LEVEL_SPLITS, CMD_BY_PEOPLE)    \
    X(RESOURCE_CREATE, 90, resource_create, 1, LEVEL_RESOURCES, CMD_BY_PEOPLE) \
    X(RESOURCE_SET, 91, resource_set, 1, LEVEL_RESOURCES, CMD_BY_PEOPLE) \
    X(RESOURCE_DELETE, 92, resource_delete, 1, LEVEL_RESOURCES, CMD_BY_PEOPLE) \
    X(ORGANIZATION_SET, 98, organization_set, 0, LEVEL_ORGANIZATIONS, CMD_BY_PEOPLE) \
    X(ORGANIZATION_DELETE, 99, organization_delete, 0, LEVEL_ORGANIZATIONS, CMD_BY_PEOPLE) \
    X(USER_CREATE, 100, user_create, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(USER_CODE, 101, user_code, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(USER_SET, 102, user_set, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(USER_REMOVE, 103, user_remove, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(DEVICE_BIND, 104, device_bind, 1, LEVEL_ACCESS, CMD_BY_NODE) \
    X(DEVICE_REVOKE, 105, device_revoke, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(GRANT_CREATE, 106, grant_create, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(GRANT_SET, 131, grant_set, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(RESOURCE_LABEL, 132, resource_label, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(GRANT_DELETE, 107, grant_delete, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(LEASE_ISSUE, 108, lease_issue, 0, LEVEL_ACCESS, CMD_BY_NODE) \
    X(LEASE_APPROVE, 109, lease_approve, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(LEASE_REVOKE, 110, lease_revoke, 1, LEVEL_ACCESS, CMD_BY_PEOPLE) \
    X(ACCESS_REQUEST_CREATE, 82, access_request_create, 0, LEVEL_30, CMD_BY_ADMIN) \
    X(ACCESS_REQUEST_APPROVE, 83, access_request_approve, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(ACCESS_REQUEST_END, 84, access_request_end, 0, LEVEL_30, CMD_BY_PEOPLE) \
    X(TEAM_SET, 86, team_set, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(LEASE_EXPIRE, 111, lease_expire, 0, LEVEL_ACCESS, CMD_BY_SYSTEM) \
    X(SESSION_REPORT, 112, session_report, 0, LEVEL_ACCESS, CMD_BY_NODE) \
    X(USER_ROLE, 113, user_role, 1, LEVEL_RIGHTS, CMD_BY_PEOPLE) \
    X(FACTOR_ADD, 114, factor_add, 1, LEVEL_FACTORS, CMD_BY_ADMIN) \
    X(FACTOR_CODES, 115, factor_codes, 1, LEVEL_FACTORS, CMD_BY_ADMIN) \
    X(FACTOR_REMOVE, 116, factor_remove, 1, LEVEL_FACTORS, CMD_BY_ADMIN) \
    X(DEVICE_SIGN_IN, 117, device_sign_in, 1, LEVEL_FACTORS, CMD_BY_NODE) \
    X(USER_RESET, 118, user_reset, 1, LEVEL_FACTORS, CMD_BY_PEOPLE) \
    X(DEVICE_ACCREDIT, 119, device_accredit, 1, LEVEL_FACTORS, CMD_BY_PEOPLE) \
    X(ROBOT_RULE_ADD, 181, robot_rule_add, 1, LEVEL_31, CMD_BY_PEOPLE) \
    X(ROBOT_RULE_DELETE, 182, robot_rule_delete, 1, LEVEL_31, CMD_BY_PEOPLE) \
    X(JOB_LOGIN, 183, job_login, 1, LEVEL_31, CMD_BY_NODE) \
    X(FAULTS_ALLOW, 120, faults_allow, 1, LEVEL_FAULTS, CMD_BY_PEOPLE) \
    X(FAULT_INJECT, 121, fault_inject, 1, LEVEL_FAULTS, CMD_BY_PEOPLE) \
    X(FAULT_CLEAR, 122, fault_clear, 0, LEVEL_FAULTS, CMD_BY_LEADER) \
    X(FAULT_OVER, 123, fault_over, 0, LEVEL_FAULTS, CMD_BY_SYSTEM) \
    X(LOCAL_ADMIN, 124, local_admin, 1, LEVEL_LOCAL_ADMIN, CMD_BY_PEOPLE) \
    X(ENTRY_SKIPPED, 125, entry_skipped, 1, LEVEL_29, CMD_BY_OWNER) \
    X(POLICY_APPLY, 126, policy_apply, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(REQUEST_BATCH, 127, request_batch, 1, LEVEL_31, CMD_BY_PEOPLE) \
    X(CLOCK_SET, 130, clock_set, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(AUDIT_SEAL, 135, audit_seal, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(PEER_OFFER, 136, peer_offer, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(PEER_ACCEPT, 137, peer_accept, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(PEER_REMOVE, 138, peer_remove, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(PEER_CONTACT, 139, peer_contact, 0, LEVEL_30, CMD_BY_SYSTEM) \
    X(PEER_SYNC, 140, peer_sync, 0, LEVEL_30, CMD_BY_SYSTEM) \
    X(PEER_STATUS, 141, peer_status, 0, LEVEL_30, CMD_BY_SYSTEM) \
    X(WIREGUARD_REPORT, 142, wireguard_report, 0, LEVEL_30, CMD_BY_NODE) \
    X(WIREGUARD_ADD, 143, wireguard_add, 1, LEVEL_30, CMD_BY_ADMIN) \
    X(WIREGUARD_RENEW, 144, wireguard_renew, 1, LEVEL_30, CMD_BY_ADMIN) \
    X(WIREGUARD_REMOVE, 145, wireguard_remove, 1, LEVEL_30, CMD_BY_ADMIN) \
    X(LOGIN_APPROVE, 146, login_approve, 1, LEVEL_LOGIN_APPROVAL, CMD_BY_ADMIN) \
    X(ACCESS_CONFIRM, 160, access_confirm, 1, LEVEL_PRESENCE, CMD_BY_ADMIN) \
    X(USER_RENUMBER, 148, user_renumber, 1, LEVEL_PERSONAL_ACCOUNTS, CMD_BY_PEOPLE) \
    X(DEVICE_APPROVE, 147, device_approve, 1, LEVEL_PRESENCE, CMD_BY_PEOPLE) \
    X(COMPUTER_ADMIT, 155, computer_admit, 0, LEVEL_29, CMD_BY_ADMIN) \
    X(WORKLOAD_APPLY, 156, workload_apply, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(WORKLOAD_SET, 157, workload_set, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(WORKLOAD_DELETE, 158, workload_delete, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(WORKLOAD_APPROVE, 230, workload_approve, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(WORKLOAD_APPLY_BATCH, 237, workload_apply_batch, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(WORKLOAD_REVERT, 238, workload_revert, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(WORKLOAD_ROLLING_RESTART, 239, workload_rolling_restart, 0, LEVEL_30, CMD_BY_PEOPLE) \
    X(WORKLOAD_DATA_NOTE, 249, workload_data_note, 0, LEVEL_31, CMD_BY_SYSTEM) \
    X(CONFIG_COPIES, 159, config_copies, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(WORKSPACE_GATE, 205, workspace_gate, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(RESOURCE_DESCRIBE, 186, resource_describe, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(ALERT_SET, 187, alert_set, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(ALERT_OVER, 188, alert_over, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(ALERT_TELL, 189, alert_tell, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(ALERT_MUTE, 190, alert_mute, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(CLUSTER_VIEWED, 193, cluster_viewed, 0, LEVEL_30, CMD_BY_SYSTEM) \
    X(GATE_STEP, 240, gate_step, 0, LEVEL_GATE, CMD_BY_SYSTEM) \
    X(HOST_ACCOUNT_REPORT, 241, host_account_report, 0, LEVEL_PERSONAL_ACCOUNTS, CMD_BY_SYSTEM) \
    X(ACME_STEP, 242, acme_step, 0, LEVEL_ACME, CMD_BY_SYSTEM) \
    X(TEAM_CREATE, 166, team_create, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(TEAM_MEMBER, 167, team_member, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(TEAM_DELETE, 168, team_delete, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_CREATE, 196, vpn_create, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_TAKE, 197, vpn_take, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(VPN_MOVE, 198, vpn_move, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_DELETE, 199, vpn_delete, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_DNS_SET, 200, vpn_dns_set, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(VPN_ROUTE, 231, vpn_route, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_UNROUTE, 232, vpn_unroute, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_SET, 233, vpn_set, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(VPN_FENCE, 234, vpn_fence, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(IDP_CREATE, 169, idp_create, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(IDP_DELETE, 170, idp_delete, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(IDP_SEEN, 171, idp_seen, 0, LEVEL_29, CMD_BY_NODE) \
    X(DEVICE_VOUCH, 172, device_vouch, 1, LEVEL_29, CMD_BY_NODE) \
    X(IDP_CONFIRM, 173, idp_confirm, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(USER_READMIT, 174, user_readmit, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(IDP_SET, 175, idp_set, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(USER_UNLINK, 176, user_unlink, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(SCIM_SET, 177, scim_set, 1, LEVEL_31, CMD_BY_PEOPLE) \
    X(SCIM_APPLY, 178, scim_apply, 1, LEVEL_31, CMD_BY_SYSTEM) \
    X(SCIM_NOTE, 179, scim_note, 0, LEVEL_31, CMD_BY_SYSTEM) \
    X(SCIM_UNBLOCK, 180, scim_unblock, 1, LEVEL_31, CMD_BY_PEOPLE) \
    X(RELEASE_TRUST, 210, release_trust, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(RELEASE_ADD, 211, release_add, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(RELEASE_CHANNEL, 212, release_channel, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(RELEASE_BLOCK, 213, release_block, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(ROLLOUT_START, 214, rollout_start, 1, LEVEL_29, CMD_BY_PEOPLE) \
    X(ROLLOUT_SET, 215, rollout_set, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(ROLLOUT_STEP, 216, rollout_step, 0, LEVEL_29, CMD_BY_SYSTEM) \
    X(ROLLOUT_PIN, 217, rollout_pin, 0, LEVEL_29, CMD_BY_PEOPLE) \
    X(RELEASE_UNBLOCK, 218, release_unblock, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(RELEASE_PROMOTE, 219, release_promote, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(CHANNEL_FOLLOW, 221, channel_follow, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(ROLLOUT_CANCEL, 222, rollout_cancel, 0, LEVEL_30, CMD_BY_PEOPLE) \
    X(RELEASE_PIN, 223, release_pin, 1, LEVEL_30, CMD_BY_PEOPLE) \
    X(SESSION_DELETE_RECORDING, 224, session_delete_recording, 1, LEVEL_RECORDING_DELETION, CMD_BY_PEOPLE) \
    X(SESSION_WATCH, 220, session_watch, 0, LEVEL_29, CMD_BY_PEOPLE)

enum cmd_kind {
#define CMD_ENUM_(NAME, num, ...) CMD_##NAME = num,
    CMD_KINDS(CMD_ENUM_)
#undef CMD_ENUM_
};
#define CMD_KIND_MAX 255 /* no kind has a higher number */
/* "join_approve"; NULL for an unknown kind. */
const char *cmd_kind_name(uint64_t kind);
bool cmd_kind_high_risk(uint64_t kind);
/* CMD_BY_*; 0 for an unknown kind. */
unsigned cmd_kind_who(uint64_t kind);
/* Schema level; 0 for an unknown kind. */
unsigned cmd_kind_level(uint64_t kind);
/* The body's description; NULL for an unknown kind. */
const struct msg_desc *cmd_body_desc(uint64_t kind);
/* 0 if a replica can decode this body and each certificate record in it. Nothing else may be proposed: replicas would
 * refuse it when they apply it. */
int cmd_body_check(uint64_t kind, struct blob body);
/* Checks the certificate records of a decoded body: each field called cert is a cmd_cert. */
int cmd_certs_check(const struct msg_desc *d, const void *body);

/* Who asked. */
#define ACTOR_OWNER "owner"   /* the platform owner, shown by the root key */
#define ACTOR_ADMIN "admin"   /* a user of the admin API; id "uid:0" on the local socket */
#define ACTOR_TOKEN "token:" /* begins the id of an admin that is a token with auto_approve; the token's id follows */
#define ACTOR_USER "user:"   /* begins the id of an admin that is a person; their login follows. What they asked for is signed */
#define ACTOR_NODE "node"     /* a node, by its certificate; id is the node id */
#define ACTOR_SYSTEM "system" /* the leader itself: terms, expiries, health */
#define ACTOR_SCIM "scim"     /* only in audit events; id is the name of the identity provider */

/* The log entry. */
#define CMD_ENTRY_FIELDS(X, T)                                                         \
    X(T, 1, U64, version, 0, MSG_REQUIRED) /* CMD_VERSION */                           \
    X(T, 2, U64, term, 0, MSG_REQUIRED)    /* the proposing leader's term */           \
    X(T, 3, LIST, commands, CMD_BATCH_MAX, MSG_REQUIRED) /* of bin: encoded struct cmd */
MSG_DECLARE(cmd_entry, CMD_ENTRY_FIELDS)
#define CMD_VERSION 1
#define CMD_ATTACHMENT_MAX (3u << 19)

#define CMD_FIELDS(X, T)                                                                \
    X(T, 1, U64, kind, 0, MSG_REQUIRED)                                                 \
    X(T, 2, ID, request_id, 0, MSG_REQUIRED) /* first result kept; a retry gets it */   \
    X(T, 3, I64, time_ms, 0, MSG_REQUIRED)   /* the proposer's wall clock */            \
    X(T, 4, STR, actor_kind, 16, MSG_REQUIRED)                                          \
    X(T, 5, STR, actor_id, 128, 0)                                                      \
    X(T, 6, BIN, body, CMD_BODY_MAX, MSG_REQUIRED)                                      \
    X(T, 7, FIX, request_hash, 32, 0) /* SHA-256 of what was asked: a reused id with another \
                                         request is refused, not answered */ \
    X(T, 8, ID, via, 0, 0)            /* the authority that vouches for the actor, when it was not \
                                         the leader; from LEVEL_SIGNED on */ \
    X(T, 9, BIN, person, PERSON_PROOF_MAX, 0) /* person_proof, when the actor is one; from LEVEL_RIGHTS on */ \
    /* The recorded logs of releases have 10 and 11 as unknown keys, so those stay unused. */ \
    X(T, 44, BIN, attachment, CMD_ATTACHMENT_MAX, MSG_SINCE(LEVEL_30)) /* data that exceeds a body */
MSG_DECLARE(cmd, CMD_FIELDS)
#define CMD_BYTES_BEFORE (CMD_BODY_MAX + 512)                 /* an encoded cmd, below LEVEL_29 */
#define CMD_BYTES_MAX_29 (CMD_BODY_MAX + PERSON_PROOF_MAX_29 + 1024) /* ... at LEVEL_29 */
#define CMD_BYTES_MAX (CMD_BODY_MAX + PERSON_PROOF_MAX + CMD_ATTACHMENT_MAX + 1024) /* ... and from LEVEL_30 on */

/* One node certificate, decided: everything a row needs without parsing DER at apply. */
#define CMD_CERT_FIELDS(X, T)                                      \
    X(T, 1, BIN, der, CERT_DER_MAX, MSG_REQUIRED)                  \
    X(T, 2, FIX, serial, 16, MSG_REQUIRED)                         \
    X(T, 3, I64, not_before_ms, 0, MSG_REQUIRED)                   \
    X(T, 4, I64, not_after_ms, 0, MSG_REQUIRED)                    \
    X(T, 5, FIX, public_key, 32, MSG_REQUIRED)                     \
    X(T, 6, FIX, fingerprint, 32, MSG_REQUIRED)                    \
    X(T, 7, BIN, issuer_der, CERT_DER_MAX, MSG_REQUIRED)
MSG_DECLARE(cmd_cert, CMD_CERT_FIELDS)

/* --- commands about the log itself; all others are in wire/nouns/ --- */

/* The state's schema moves to this level: the migrations up to it run inside the entry. Proposed by
 * the leader once every member of the Raft configuration has said that it knows the level. */
#define LEVEL_RAISE_FIELDS(X, T) X(T, 1, U64, level, 0, MSG_REQUIRED)
MSG_DECLARE(level_raise, LEVEL_RAISE_FIELDS)

/* The log's time ran ahead of a majority's clocks, and goes back to them. */
#define CLOCK_SET_FIELDS(X, T) X(T, 1, I64, to_ms, 0, MSG_REQUIRED)
MSG_DECLARE(clock_set, CLOCK_SET_FIELDS)

/* Stands in the log in the place of an entry that the owner took out (authority/recovery/skip.h). */
#define ENTRY_SKIPPED_FIELDS(X, T)                                   \
    X(T, 1, BIN, statement, ENTRY_SKIP_MAX, MSG_REQUIRED) /* entry_skip */ \
    X(T, 2, FIX, signature, 64, MSG_REQUIRED)             /* with the root key */
MSG_DECLARE(entry_skipped, ENTRY_SKIPPED_FIELDS)

/* The size limit of an encoded cmd at a schema level. */
static inline size_t cmd_bytes_max(unsigned level)
{
    return level >= LEVEL_30   ? CMD_BYTES_MAX
           : level >= LEVEL_29 ? CMD_BYTES_MAX_29
                               : CMD_BYTES_BEFORE;
}

/* Builds the bytes of one command: encodes body with the kind's description, then the envelope. */
void cmd_encode(struct cmd *c, const void *body, struct buf *out);

#endif
