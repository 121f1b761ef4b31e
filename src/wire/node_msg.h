/* Conversations between an ordinary node and the authority: enrolment, heartbeat, renewal, signed
 * configuration, and the making of an authority. Decoded leniently (MSG_LENIENT), so that versions
 * can differ.
 *
 *   service "enroll"   stream, ALPN rap-enroll/1: enroll_request ->, enroll_status <- (one or more)
 *   service "clock"    stream, ALPN rap-enroll/1: clock_request ->, clock_answer <- (one of each)
 *   service "heartbeat" rpc: heartbeat -> heartbeat_ack
 *   service "renew"     rpc: renew_request -> renew_answer
 *   service "config"    stream: config_subscribe ->, signed_config <- (each change)
 *   services "copies", "copy": wire/messages/copy_msg.h
 *   service "issuer"    rpc, authority -> node: issuer_request -> issuer_answer
 *   service "fault"     rpc, authority -> node: wire/messages/fault_msg.h
 *   service "here"      rpc, authority -> node: nothing -> nothing (it is in reach: ask it for news)
 *   service "op"        rpc, authority -> leader: op_request -> op document
 *   service "mirror"    rpc, leader -> authority: a document {dsn} -> one {detail} (authority/api/mirror_enable.c)
 *   service "recovery" rpc, authority -> authority: wire/messages/recovery_msg.h
 *   service "raft"      stream, authority -> authority: raft_msg frames
 *   service "release.piece" rpc, node -> node: wire/messages/release_msg.h
 *   service "resource.probe" rpc, authority -> node: wire/messages/probe_msg.h
 *   service "workload.log" rpc, authority -> node: wire/messages/workload_msg.h
 *   service "synthetic.echo" rpc, node -> node: synthetic -> the same
 *   service "synthetic.bulk" stream, node -> node: synthetic ->, synthetic_ack <- (each)
 */
#ifndef RAP_WIRE_NODE_MSG_H
#define RAP_WIRE_NODE_MSG_H

#include "wire/gate_key.h"
#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/nouns/acme.h"
#include "wire/messages/account_msg.h"
#include "wire/messages/health_msg.h"
#include "wire/messages/recording_share.h"
#include "wire/messages/load_msg.h"
#include "wire/messages/person_msg.h"
#include "wire/messages/recovery_msg.h"
#include "wire/messages/release_msg.h"
#include "wire/messages/share_msg.h"
#include "wire/messages/trust_msg.h"
#include "wire/messages/vpn_msg.h"
#include "wire/messages/wireguard_msg.h"
#include "wire/nouns/workspace.h"
#include "wire/messages/workload_msg.h"

#define ENROLL_REQUEST_FIELDS(X, T)                                                   \
    X(T, 1, FIX, token_secret, 32, MSG_REQUIRED)                                      \
    X(T, 2, BIN, csr, CSR_DER_MAX, MSG_REQUIRED)                                      \
    X(T, 3, STR, node_name, NAME_MAX_BYTES, MSG_REQUIRED)                             \
    X(T, 4, STR, facts, FACTS_MAX_BYTES, 0)                                           \
    X(T, 5, LIST, capabilities, CAPABILITIES_MAX, 0) /* of str */                     \
    X(T, 6, LIST, requested_roles, ROLES_MAX, 0)     /* of str */                     \
    X(T, 7, STR, address, ADDRESS_MAX_BYTES, 0) /* where it listens, as advertised */ \
    X(T, 8, STR, agent_version, 32, 0)                                                \
    X(T, 9, ID, request_id, 0, MSG_REQUIRED)    /* same key, same id: the same request */ \
    X(T, 10, BIN, id_token, ID_TOKEN_MAX, 0)    /* the platform's OIDC token, with a public join token */
MSG_DECLARE(enroll_request, ENROLL_REQUEST_FIELDS)

enum enroll_state { ENROLL_PENDING = 1, ENROLL_APPROVED = 2, ENROLL_REFUSED = 3 };
#define ENROLL_STATUS_FIELDS(X, T)                                                          \
    X(T, 1, U64, state, 0, MSG_REQUIRED)                                                    \
    X(T, 2, ID, join_id, 0, 0)                                                              \
    X(T, 3, U64, error, 0, 0)                     /* REFUSED: enum err */                   \
    X(T, 4, STR, detail, REASON_MAX_BYTES, 0)     /* REFUSED: why, e.g. the admin's reason */ \
    X(T, 5, BIN, leaf, CERT_DER_MAX, 0)           /* APPROVED from here on */               \
    X(T, 6, BIN, issuer, CERT_DER_MAX, 0)                                                   \
    X(T, 7, BIN, root, CERT_DER_MAX, 0)                                                     \
    X(T, 8, BIN, config, CONFIG_MAX_BYTES, 0) /* signed_config */                           \
    X(T, 9, ID, node_id, 0, 0)                                                              \
    X(T, 10, STR, cluster_name, NAME_MAX_BYTES, 0)                                          \
    X(T, 11, I64, expires_at_ms, 0, 0)            /* PENDING: abandoned after this */       \
    X(T, 12, U64, retry_after_ms, 0, 0)           /* REFUSED, rate_limited: not before; of older authorities */ \
    X(T, 13, U64, auto_approve, 0, 0)             /* PENDING: 1 if the token approves the request */ \
    X(T, 14, U64, level, 0, 0)                    /* APPROVED: of the cluster; absent up to 0.4.0 */
MSG_DECLARE(enroll_status, ENROLL_STATUS_FIELDS)

/* What an authority tells anybody, for `rap doctor`: the time. */
#define CLOCK_REQUEST_FIELDS(X, T)             \
    X(T, 1, I64, sent_at_ms, 0, 0) /* comes back */
MSG_DECLARE(clock_request, CLOCK_REQUEST_FIELDS)
#define CLOCK_ANSWER_FIELDS(X, T)              \
    X(T, 1, I64, sent_at_ms, 0, 0)             \
    X(T, 2, I64, wall_ms, 0, MSG_REQUIRED) /* the authority's clock, */ \
    X(T, 3, I64, ahead_ms, 0, 0)           /* how far that clock is ahead of a majority's */
MSG_DECLARE(clock_answer, CLOCK_ANSWER_FIELDS)

#define INGRESS_MAX_BYTES 160
#define DELIVERY_ERROR_MAX_BYTES 300
#define INGRESS_URL_MAX 511
#define HEARTBEAT_FIELDS(X, T)                                     \
    X(T, 1, U64, epoch, 0, 0)          /* of the configuration held */ \
    X(T, 2, U64, config_version, 0, 0)                             \
    X(T, 3, STR, health, 16, MSG_REQUIRED) /* healthy, degraded */ \
    X(T, 4, STR, agent_version, 32, 0)                             \
    X(T, 5, STR, facts, FACTS_MAX_BYTES, 0)                        \
    X(T, 6, LIST, capabilities, CAPABILITIES_MAX, 0)               \
    X(T, 7, STR, address, ADDRESS_MAX_BYTES, 0)                    \
    X(T, 8, I64, sent_at_ms, 0, 0)                                 \
    X(T, 9, ID, node_id, 0, 0) /* set by the authority that forwards it, from the session */ \
    X(T, 10, U64, audit_seq, 0, 0)                                 \
    X(T, 11, FIX, audit_head, 32, 0)                               \
    X(T, 12, LIST, links, LINKS_MAX, 0) /* of bin: link_sample; the overlay's, when it is on */ \
    X(T, 13, LIST, routes, ROUTE_SAMPLES_MAX, 0) /* of bin: route_sample */ \
    X(T, 14, ID, process, 0, 0)          /* another one after each start */ \
    X(T, 15, STR, source_address, 64, 0) /* set by the authority that forwards it */ \
    X(T, 16, LIST, workloads, WORKLOADS_MAX, 0) /* of bin: workload_sample (wire/messages/workload_msg.h) */ \
    X(T, 17, U64, disk, 0, 0)            /* enum disk_room, where the node keeps its data */ \
    X(T, 18, U64, disk_left_mib, 0, 0)   \
    X(T, 19, STR, ingress, INGRESS_MAX_BYTES, 0) /* with that role: "open", or what is missing */ \
    X(T, 20, BIN, release, RELEASE_REPORT_MAX, 0) /* release_report */ \
    X(T, 21, STR, door, INGRESS_MAX_BYTES, 0) /* one that is closed, and why */ \
    X(T, 22, I64, page_ends_ms, 0, 0)    /* of the certificate in api-cert */ \
    X(T, 23, STR, ingress_url, INGRESS_URL_MAX, 0) /* of the web console, while the ingress is open */ \
    X(T, 24, STR, keyless_ssh, 15, 0) /* as in wire/nouns/node.h */ \
    X(T, 25, STR, personal_accounts, 15, 0) /* on, off or helper_down; absent if the host has never opted in */ \
    X(T, 26, BIN, account_status, ACCOUNT_STATUS_MAX, 0) /* the helper's last one */ \
    X(T, 27, BIN, acme, ACME_STEP_MAX_BYTES, 0) /* acme_step */ \
    X(T, 40, BIN, load, LOAD_REPORT_MAX, 0) /* load_report */ \
    X(T, 50, LIST, services, SERVICE_SAMPLES_MAX, 0) /* of bin: service_sample (wire/messages/health_msg.h) */ \
    X(T, 51, LIST, checks, RESOURCE_CHECKS_MAX, 0) /* of bin: check_sample */ \
    X(T, 52, STR, failing_channels, 32, 0) /* of alert notifications, such as "mail, webhook" */ \
    X(T, 53, STR, delivery_error, DELIVERY_ERROR_MAX_BYTES, 0) /* the cause, for the first of them */ \
    X(T, 54, U64, recording_storage_percent, 0, 0) /* of a node's limit for session recordings */ \
    X(T, 60, LIST, shares, SHARE_SAMPLES_MAX, 0) /* of bin: share_sample */ \
    X(T, 70, STR, recording_top_login, NAME_MAX_BYTES + 8, 0) /* the user whose recordings take the most space */ \
    X(T, 71, U64, recordings_held, 0, 0) /* kept only because the log's time had a long gap */ \
    X(T, 72, STR, gate_key_id, GATE_KEY_ID_MAX, 0) /* of the key that it has stored, or "none" */ \
    X(T, 73, LIST, recording_shares, RECORDING_SHARES_MAX, 0) /* of bin: recording_share */ \
    X(T, 80, LIST, faults, RESOURCE_FAULTS_MAX, 0) /* of bin: check_sample; the resources that the node cannot serve */
MSG_DECLARE(heartbeat, HEARTBEAT_FIELDS)
enum disk_room { DISK_ROOM_UNKNOWN, DISK_ROOM_GOOD, DISK_ROOM_LOW, DISK_ROOM_NONE };

/* How a node sees one of its links (live state, never committed). */
#define LINK_SAMPLE_FIELDS(X, T)                                      \
    X(T, 1, ID, peer_id, 0, MSG_REQUIRED)                             \
    X(T, 2, STR, state, 16, MSG_REQUIRED) /* trying, up, suspect */   \
    X(T, 3, U64, rtt_us, 0, 0)                                        \
    X(T, 4, U64, jitter_us, 0, 0)                                     \
    X(T, 5, U64, loss_permille, 0, 0)                                 \
    X(T, 6, U64, cost_us, 0, 0)                                       \
    X(T, 7, FLAG, relay, 0, 0)                                        \
    X(T, 8, U64, refused_routes, 0, 0) /* messages that advertised others without the role */
MSG_DECLARE(link_sample, LINK_SAMPLE_FIELDS)

/* Where a node sends what is for another one. */
#define ROUTE_SAMPLE_FIELDS(X, T)                                     \
    X(T, 1, ID, destination_id, 0, MSG_REQUIRED)                      \
    X(T, 2, STR, state, 16, MSG_REQUIRED) /* usable, or why not: route_refusal_text */ \
    X(T, 3, ID, next_hop_id, 0, 0)                                    \
    X(T, 4, U64, metric_us, 0, 0)                                     \
    X(T, 5, U64, hops, 0, 0)                                          \
    X(T, 6, ID, intent_id, 0, 0) /* that decided */
MSG_DECLARE(route_sample, ROUTE_SAMPLE_FIELDS)

#define HEARTBEAT_ACK_FIELDS(X, T)             \
    X(T, 1, U64, interval_ms, 0, MSG_REQUIRED) \
    X(T, 2, I64, received_at_ms, 0, 0)         \
    X(T, 3, STR, twin_address, 64, 0) /* another process with this node's identity calls from there */ \
    X(T, 4, FLAG, lost, 0, 0) /* the node holds what was decided after all that the authorities have */ \
    X(T, 8, LIST, obsolete_faults, OBSOLETE_FAULTS_MAX, 0) /* of bin: check_sample; their resources have changed or moved */ \
    X(T, 9, U64, level, 0, 0) /* of the cluster; absent up to 0.4.0 */
MSG_DECLARE(heartbeat_ack, HEARTBEAT_ACK_FIELDS)

#define RENEW_REQUEST_FIELDS(X, T)                    \
    X(T, 1, ID, request_id, 0, MSG_REQUIRED)          \
    X(T, 2, BIN, csr, CSR_DER_MAX, MSG_REQUIRED)      \
    X(T, 3, ID, node_id, 0, 0) /* set by a forwarding authority */
MSG_DECLARE(renew_request, RENEW_REQUEST_FIELDS)
#define RENEW_ANSWER_FIELDS(X, T)                     \
    X(T, 1, BIN, leaf, CERT_DER_MAX, MSG_REQUIRED)    \
    X(T, 2, BIN, issuer, CERT_DER_MAX, MSG_REQUIRED)
MSG_DECLARE(renew_answer, RENEW_ANSWER_FIELDS)

#define CONFIG_SUBSCRIBE_FIELDS(X, T)                                       \
    X(T, 1, U64, epoch, 0, 0)                                               \
    X(T, 2, U64, config_version, 0, 0)                                      \
    X(T, 3, U64, audit_seq, 0, 0) /* of the statement held */               \
    X(T, 4, U64, set_seq, 0, 0)   /* of the authority set believed */       \
    X(T, 5, U64, set_epoch, 0, 0)                                           \
    X(T, 6, BIN, recovery, SIGNED_RECOVERY_MAX, 0) /* that began the epoch, for an authority that missed it */
MSG_DECLARE(config_subscribe, CONFIG_SUBSCRIBE_FIELDS)

/* --- making an authority: the leader asks the node --- */
enum issuer_step { ISSUER_PREPARE = 1, ISSUER_INSTALL = 2 };
#define ISSUER_REQUEST_FIELDS(X, T)       \
    X(T, 1, U64, step, 0, MSG_REQUIRED)   \
    X(T, 2, BIN, issuer, CERT_DER_MAX, 0) /* INSTALL: the CA certificate the owner signed */
MSG_DECLARE(issuer_request, ISSUER_REQUEST_FIELDS)
#define ISSUER_ANSWER_FIELDS(X, T)          \
    X(T, 1, BIN, csr, CSR_DER_MAX, 0)       /* PREPARE: for the new issuing CA key */ \
    X(T, 2, BIN, leaf, CERT_DER_MAX, 0)     /* INSTALL: its own leaf with the authority name */
MSG_DECLARE(issuer_answer, ISSUER_ANSWER_FIELDS)

/* --- an authority passes a call on to the leader --- */
#define OP_REQUEST_FIELDS(X, T)                                              \
    X(T, 1, STR, method, 48, MSG_REQUIRED) /* "token.create"; admin.h lists them */ \
    X(T, 2, ID, request_id, 0, 0)                                            \
    X(T, 3, STR, actor_kind, 16, 0)                                          \
    X(T, 4, STR, actor_id, 128, 0)                                           \
    X(T, 5, BIN, args, RPC_FRAME_MAX, 0) /* a document or a message; only SCIM exceeds CMD_BODY_MAX */ \
    X(T, 6, FLAG, dry_run, 0, 0)                                             \
    X(T, 7, U64, epoch, 0, 0) /* of the sender's log; absent: the first */ \
    X(T, 8, BIN, person, PERSON_CALL_MAX, 0) /* person_call: whoever signed it asks, for what it says */ \
    X(T, 9, FLAG, pass_on, 0, 0) /* who does not lead asks the leader: the sender got no answer of it */ \
    X(T, 10, I64, faults_until_ms, 0, 0) /* fault.clear: faults that were injected later stay */ \
    X(T, 11, U64, totp_step, 0, 0) /* as in person_proof */
MSG_DECLARE(op_request, OP_REQUEST_FIELDS)

/* --- signed configuration --- */
#define CONFIG_SCHEMA_VERSION 1
#define CONFIG_LIFE_MS (24LL * 3600 * 1000)
#define CONFIG_SIGN_DOMAIN "rap-snapshot"

#define CONFIG_BODY_FIELDS(X, T)                                                    \
    X(T, 1, U64, schema, 0, MSG_REQUIRED)                                           \
    X(T, 2, ID, cluster_id, 0, MSG_REQUIRED)                                        \
    X(T, 3, ID, node_id, 0, MSG_REQUIRED)                                           \
    X(T, 4, U64, epoch, 0, MSG_REQUIRED)                                            \
    X(T, 5, U64, config_version, 0, MSG_REQUIRED) /* the Raft index it was cut at */ \
    X(T, 6, I64, issued_at_ms, 0, MSG_REQUIRED)                                     \
    X(T, 7, I64, expires_at_ms, 0, MSG_REQUIRED)                                    \
    X(T, 8, LIST, scopes, 16, 0)               /* of str: "node", "authority", ... */ \
    X(T, 9, LIST, authorities, AUTHORITIES_MAX, MSG_REQUIRED) /* of bin: config_authority */   \
    X(T, 10, LIST, roles, ROLES_MAX, 0)        /* of bin: config_role */            \
    X(T, 11, LIST, peers, PEERS_MAX, 0)               /* of bin: config_peer */            \
    X(T, 12, LIST, revocations, 20000, 0)      /* of bin 32: banned key fingerprints */ \
    X(T, 13, U64, audit_seq, 0, 0)                                                  \
    X(T, 14, FIX, audit_head, 32, 0)                                                \
    X(T, 15, STR, cluster_name, NAME_MAX_BYTES, 0)                                  \
    X(T, 16, STR, node_name, NAME_MAX_BYTES, 0)                                     \
    X(T, 17, STR, membership_status, 16, 0)                                         \
    X(T, 18, LIST, retired_issuers, 1024, 0)   /* of bin 32: CAs of removed authorities */ \
    X(T, 30, BIN, recovery, SIGNED_RECOVERY_MAX, 0) /* signed_recovery: after the first epoch */ \
    X(T, 37, LIST, checks, RESOURCE_CHECKS_MAX, 0)   /* of bin: config_check (wire/messages/health_msg.h) */ \
    X(T, 40, BIN, mesh, 256, 0)                /* config_own_mesh */ \
    X(T, 41, LIST, intents, INTENTS_MAX, 0)    /* of bin: config_intent, for nodes like this one */   \
    X(T, 42, LIST, pools, POOLS_MAX, 0)        /* of bin: config_pool, that it may use */   \
    X(T, 43, LIST, resources, CONFIG_RESOURCES_MAX, 0) /* of bin: config_resource, that it may use */   \
    X(T, 44, LIST, leases, 2 * LEASES_OF_NODE_MAX, 0) /* of bin: config_lease (wire/messages/access_msg.h) */   \
    X(T, 45, LIST, lease_peers, LEASE_PEERS_MAX, 0) /* of bin: config_peer: nodes that its leases lead to, beside peers */ \
    X(T, 46, LIST, workloads, WORKLOADS_MAX, 0) /* of bin: config_workload (wire/messages/workload_msg.h) */ \
    X(T, 47, LIST, vpns, VPNS_MAX, 0)          /* of bin: config_vpn (wire/messages/vpn_msg.h) */ \
    X(T, 48, LIST, keepers, KEEPERS_MAX, 0)    /* of bin: config_peer: who have its newest configuration (wire/messages/copy_msg.h) */ \
    X(T, 49, BIN, release, CONFIG_RELEASE_MAX, 0) /* config_release */ \
    X(T, 52, LIST, workspaces, WORKSPACE_KINDS, 0) /* of bin: config_workspace (wire/nouns/workspace.h) */ \
    X(T, 53, LIST, organization_relays, RELAYS_MAX, 0) /* of bin: config_relay that serves one organization */ \
    X(T, 54, BIN, wireguard, WIREGUARD_CONFIG_MAX_BYTES, 0) /* config_wireguard, for a gateway */ \
    X(T, 55, LIST, probes, CONFIG_PROBES_MAX, 0) /* of bin: config_probe (wire/messages/health_msg.h) */ \
    X(T, 56, LIST, accounts, CONFIG_ACCOUNTS_MAX, 0) /* of bin: config_account (wire/messages/account_msg.h) */ \
    X(T, 57, BIN, acme, CONFIG_MAX_BYTES, 0)   /* config_acme (wire/acme_msg.h), for an ingress node */ \
    X(T, 64, LIST, relays, RELAYS_MAX, 0)      /* of bin: config_relay */   \
    X(T, 72, I64, leaf_life_ms, 0, 0)          /* of an authority's own certificate; 0: the default */ \
    X(T, 73, LIST, disabled_keys, 20000, 0)    /* of bin 32: members that are disabled */ \
    X(T, 80, FLAG, overlay, 0, 0)              /* for nodes whose own row does not say */     \
    X(T, 81, FLAG, synthetic, 0, 0)            /* likewise */ \
    X(T, 82, FLAG, peers_prove, 0, 0)          /* without it, a node of 0.4.0 asks for no leaf_proof */ \
    X(T, 83, LIST, qos, 8, 0)                  /* of bin: config_qos */   \
    X(T, 84, LIST, all_intents, INTENTS_MAX, 0) /* of bin: config_intent, for every node */   \
    X(T, 85, LIST, all_pools, POOLS_MAX, 0)    /* of bin: config_pool, that every node may use */   \
    X(T, 86, U64, cut_off_after_ms, 0, 0)      /* services end after so long without an authority; 0: never */ \
    X(T, 87, FLAG, faults, 0, 0)               /* the owner lets people inject them (wire/messages/fault_msg.h) */ \
    X(T, 96, I64, recording_retention_ms, 0, 0) /* 0 in this field and the next two: the default */ \
    X(T, 97, U64, recording_size_mib, 0, 0)                                         \
    X(T, 98, U64, recording_storage_mib, 0, 0)                                      \
    X(T, 99, FIX, gate_key, GATE_KEY_BYTES, 0) /* fabric/gate.h */                  \
    X(T, 100, FIX, gate_previous_key, GATE_KEY_BYTES, 0)                            \
    X(T, 101, FLAG, gate_rotating, 0, 0)       /* the previous key is still accepted */ \
    X(T, 102, FLAG, gate_enforced, 0, 0)
MSG_DECLARE(config_body, CONFIG_BODY_FIELDS)

#define CONFIG_AUTHORITY_FIELDS(X, T)                      \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                  \
    X(T, 2, STR, name, NAME_MAX_BYTES, 0)                  \
    X(T, 3, STR, address, ADDRESS_MAX_BYTES, MSG_REQUIRED) \
    X(T, 4, FIX, issuer_fingerprint, 32, MSG_REQUIRED)     \
    X(T, 5, STR, status, 16, 0)                            \
    X(T, 6, STR, api_address, ADDRESS_MAX_BYTES, 0) /* both for the HTTPS fallback */ \
    X(T, 7, STR, api_url_address, ADDRESS_MAX_BYTES, 0)
MSG_DECLARE(config_authority, CONFIG_AUTHORITY_FIELDS)

#define CONFIG_ROLE_FIELDS(X, T)                    \
    X(T, 1, STR, role, ROLE_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, STR, organization_id, 64, 0)            \
    X(T, 3, STR, policy, POLICY_MAX_BYTES, 0)
MSG_DECLARE(config_role, CONFIG_ROLE_FIELDS)

/* A node that may forward for others. */
enum config_relay_roles {
    CONFIG_RELAY_NODE = 1,
    CONFIG_CORE_MESH = 2,
    CONFIG_ENTRY_NODE = 4, /* people's computers go by these, where there are any */
};
#define CONFIG_RELAY_FIELDS(X, T)                          \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                  \
    X(T, 2, STR, address, ADDRESS_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, U64, roles, 0, MSG_REQUIRED)                   \
    X(T, 4, STR, organization_id, 64, 0) /* it relays for this one only */ \
    X(T, 5, STR, region, NAME_MAX_BYTES, 0)                \
    X(T, 6, U64, bandwidth_mbps, 0, 0)   /* 0: not known */ \
    X(T, 7, U64, distrust, 0, 0)         /* 0 to 100; absent: trusted */
MSG_DECLARE(config_relay, CONFIG_RELAY_FIELDS)

#define CONFIG_PEER_FIELDS(X, T)                           \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED)                  \
    X(T, 2, STR, address, ADDRESS_MAX_BYTES, MSG_REQUIRED)
MSG_DECLARE(config_peer, CONFIG_PEER_FIELDS)

/* What the owner configured of one node's overlay. */
#define CONFIG_OWN_MESH_FIELDS(X, T)                                      \
    X(T, 1, STR, overlay, 16, 0)   /* on, off; absent: as the cluster says */ \
    X(T, 2, STR, synthetic, 16, 0) /* likewise */                         \
    X(T, 3, STR, kind, 16, 0)      /* mesh_kind_names; absent: auto */    \
    X(T, 4, STR, region, NAME_MAX_BYTES, 0)
MSG_DECLARE(config_own_mesh, CONFIG_OWN_MESH_FIELDS)

/* What the owner wants of the ways from this node. A deny for one service has a policy of its own: older programs do
 * not know that policy and leave the intent out, instead of obeying it for every service. */
#define CONFIG_INTENT_DENY_SERVICE 6
#define CONFIG_INTENT_FIELDS(X, T)                                            \
    X(T, 1, ID, intent_id, 0, MSG_REQUIRED)                                   \
    X(T, 2, STR, name, NAME_MAX_BYTES, 0)                                     \
    X(T, 3, U64, policy, 0, MSG_REQUIRED)  /* place in intent_policy_names */ \
    X(T, 4, FLAG, any_destination, 0, 0)   /* but authorities and relays */   \
    X(T, 5, LIST, destinations, POOL_MEMBERS_MAX, 0) /* of id */              \
    X(T, 6, U64, via, 0, MSG_REQUIRED)     /* place in intent_via_names */    \
    X(T, 7, ID, via_node_id, 0, 0)                                            \
    X(T, 8, STR, via_region, NAME_MAX_BYTES, 0)                               \
    X(T, 9, U64, qos_class, 0, 0)          /* place in qos_class_names */     \
    X(T, 10, STR, service_class, SERVICE_CLASS_MAX_BYTES, 0) /* only streams of it */ \
    /* From LEVEL_INTENT_OWNERS on, one of these is set: */                   \
    X(T, 11, STR, organization_id, ORGANIZATION_MAX_BYTES, 0)                 \
    X(T, 12, FLAG, of_cluster, 0, 0)
MSG_DECLARE(config_intent, CONFIG_INTENT_FIELDS)

#define CONFIG_QOS_FIELDS(X, T)                                               \
    X(T, 1, U64, channel_class, 0, MSG_REQUIRED) /* place in qos_class_names */ \
    X(T, 2, U64, priority, 0, 0)                                              \
    X(T, 3, U64, rate_kbps, 0, 0)                                             \
    X(T, 4, FLAG, droppable, 0, 0)                                            \
    X(T, 5, U64, floor_permille, 0, 0)                                        \
    X(T, 6, U64, limit_kib, 0, 0)                                             \
    X(T, 7, U64, life_ms, 0, 0)
MSG_DECLARE(config_qos, CONFIG_QOS_FIELDS)

/* Nodes of which any will do. */
#define CONFIG_POOL_FIELDS(X, T)                 \
    X(T, 1, ID, pool_id, 0, MSG_REQUIRED)        \
    X(T, 2, STR, name, NAME_MAX_BYTES, 0)        \
    X(T, 3, LIST, members, POOL_MEMBERS_MAX, 0) /* of id */
MSG_DECLARE(config_pool, CONFIG_POOL_FIELDS)

/* What is behind a node, or behind any node of a pool in the same configuration. Nodes that only want to reach a
 * resource are told neither its target nor its credential. */
#define CONFIG_RESOURCE_FIELDS(X, T)                                    \
    X(T, 1, ID, resource_id, 0, MSG_REQUIRED)                           \
    X(T, 2, STR, organization_id, ORGANIZATION_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)                    \
    X(T, 4, STR, protocol, PROTOCOL_MAX_BYTES, 0)                       \
    X(T, 5, ID, node_id, 0, 0)                                          \
    X(T, 6, ID, pool_id, 0, 0)
MSG_DECLARE(config_resource, CONFIG_RESOURCE_FIELDS)

/* --- test traffic between nodes, which is off by default --- */
#define SYNTHETIC_KIND "synthetic"
#define SYNTHETIC_BODY_MAX (64u << 10)
#define SYNTHETIC_FIELDS(X, T)                     \
    X(T, 1, STR, kind, 32, MSG_REQUIRED)           \
    X(T, 2, U64, sequence, 0, 0)                   \
    X(T, 3, BIN, body, SYNTHETIC_BODY_MAX, 0)
MSG_DECLARE(synthetic, SYNTHETIC_FIELDS)
#define SYNTHETIC_ACK_FIELDS(X, T)                 \
    X(T, 1, U64, sequence, 0, 0)                   \
    X(T, 2, U64, bytes, 0, 0) /* of bodies, so far */
MSG_DECLARE(synthetic_ack, SYNTHETIC_ACK_FIELDS)

/* Signed by the authority that sends it; and, in a cluster that has an authority set, with what
 * shows that a majority decided it (decision 0008). */
#define SIGNED_CONFIG_FIELDS(X, T)                                                            \
    X(T, 1, BIN, body, CONFIG_MAX_BYTES, MSG_REQUIRED)          \
    X(T, 2, LIST, signatures, AUTHORITIES_MAX, MSG_REQUIRED) /* of bin: config_signature */   \
    X(T, 3, BIN, witness, CONFIG_WITNESS_MAX, 0) /* config_witness (wire/messages/witness_msg.h) */     \
    X(T, 10, BIN, trust, TRUST_SIGNED_MAX, 0) /* signed_trust: believed for its own signatures, before \
                                                 those of the configuration are checked by it */
MSG_DECLARE(signed_config, SIGNED_CONFIG_FIELDS)

#define CONFIG_SIGNATURE_FIELDS(X, T)                   \
    X(T, 1, FIX, signature, 64, MSG_REQUIRED)           \
    X(T, 2, BIN, leaf, CERT_DER_MAX, MSG_REQUIRED)      \
    X(T, 3, BIN, issuer, CERT_DER_MAX, MSG_REQUIRED)
MSG_DECLARE(config_signature, CONFIG_SIGNATURE_FIELDS)

/* Appends one encoded message as a bin to a list under construction: raw grows, count rises. */
void msg_list_add(const struct msg_desc *d, const void *msg, struct buf *raw, uint32_t *count);

#endif
