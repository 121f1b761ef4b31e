/* What people's devices, the host they work on (the entry node), the node that dials a service (the egress
 * node) and the authorities tell each other.
 *
 *   rap ssh web1 ── access.sock ── entry node ══ fabric: "access" ══ egress node ── target
 *                                       └─────── rpc "lease" ──> authority
 *
 * A device signs what it asks for once: the same bytes get a lease from the authorities and open the session
 * at the egress node, which knows the lease, and with it the device's key, from its own configuration. */
#ifndef RAP_WIRE_ACCESS_MSG_H
#define RAP_WIRE_ACCESS_MSG_H

#include "wire/app_settings.h"
#include "wire/ip6_prefix.h"
#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/split_dns.h"

#define ACCESS_ASK_DOMAIN "rap-access-ask"
#define ACCESS_BIND_DOMAIN "rap-access-bind"
#define ACCESS_CODE_DOMAIN "rap-access-code" /* of the same bytes, by the code's own key */

#define WEB_PUBLIC_HOST_MAX 263
#define WEB_SETTINGS_MAX 1024
#define IDENTITY_USER_MAX_BYTES (2 * NAME_MAX_BYTES + 9)
#define IDENTITY_TEAMS_MAX_BYTES 256
#define LEASE_IDENTITY_MAX 432

/* Signed by the device. */
#define ACCESS_ASK_FIELDS(X, T)                                                    \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED)                                       \
    X(T, 2, ID, entry_node_id, 0, MSG_REQUIRED)                                    \
    X(T, 3, ID, session_id, 0, MSG_REQUIRED) /* also the request id of the lease */ \
    X(T, 4, STR, resource, RESOURCE_TEXT_MAX, MSG_REQUIRED) /* NAME, ORG/NAME or an id */ \
    X(T, 5, I64, asked_at_ms, 0, MSG_REQUIRED)                                     \
    X(T, 6, FIX, ssh_key, 32, 0) /* the key by which ssh signs in: the service's host accepts it on this connection */
MSG_DECLARE(access_ask, ACCESS_ASK_FIELDS)

/* Signed by the key that is to be bound. */
#define ACCESS_BIND_FIELDS(X, T)                    \
    X(T, 1, ID, cluster_id, 0, MSG_REQUIRED)        \
    X(T, 2, FIX, code_hash, 32, MSG_REQUIRED)       \
    X(T, 3, FIX, public_key, 32, MSG_REQUIRED)
MSG_DECLARE(access_bind, ACCESS_BIND_FIELDS)

/* --- on access.sock, and from the entry node to an authority (rpc "lease") --- */
enum access_verb {
    ACCESS_HELLO =
        1, /* which cluster and node is this? With `look`: the paths of the caller's connections */
    ACCESS_LOGIN = 2,      /* a code and a key */
    ACCESS_WHOAMI = 3,     /* whose key is it, and what may it use? */
    ACCESS_OPEN = 4,       /* a stream to a resource; frames follow (stream/duct.h) */
    ACCESS_LEASE = 5,      /* a lease for what was asked, or a later end of the one there is */
    ACCESS_REPORT = 6,     /* authorities only: what came of a session */
    ACCESS_SSH_KEYS = 7,   /* this host's sshd: may who has ssh_key in as ssh_login? */
    ACCESS_LOGOUT = 8,     /* `ask` is a person_call by which the device revokes itself */
    ACCESS_CALL = 9,       /* `call` is a person_call about access requests */
    ACCESS_WIREGUARD = 10, /* authorities only: `report` is a wireguard_report */
    ACCESS_RECORD =
        16, /* this host's SSH recorder; recorder_event frames follow (wire/messages/recording_msg.h) */
    /* To a client's background node, from its own user. `call` is the document {method, target, body, key} of an API request. The
     * answer's `doc` is the JSON body of the response, which is a problem document if `error` is set. */
    ACCESS_LOCAL_API = 17,
    /* Precedes the request, and has no answer. The daemon sends it before it passes the connection to a sandboxed child, which
     * then lacks the rights of the daemon's Unix user. */
    ACCESS_CONFINE = 18,
};
#define ACCESS_CALL_MAX 8192
#define ACCESS_REQUEST_FIELDS(X, T)                                                \
    X(T, 1, U64, verb, 0, MSG_REQUIRED)                                            \
    X(T, 2, BIN, ask, ACCESS_ASK_MAX, 0)   /* access_ask; with WHOAMI its resource is "" */ \
    X(T, 3, FIX, signature, 64, 0)         /* of ask; of access_bind with LOGIN */ \
    X(T, 4, FIX, device_key, 32, 0)                                                \
    X(T, 5, FIX, code_hash, 32, 0)                                                 \
    X(T, 6, STR, device_name, NAME_MAX_BYTES, 0)                                   \
    X(T, 7, U64, stream, 0, 0)             /* OPEN: its number within the session, from 1; 0: none, \
                                              the session itself is held open */   \
    X(T, 8, FLAG, resume, 0, 0)            /* OPEN: the stream was open before */  \
    X(T, 9, U64, received, 0, 0)           /* with `resume`: so many bytes came */ \
    X(T, 10, U64, channel_class, 0, 0)     /* place in qos_class_names */          \
    X(T, 11, BIN, report, CMD_BODY_MAX, 0) /* REPORT: session_report */            \
    X(T, 12, FLAG, as_node, 0, 0)          /* OPEN: in the name of this host: the entry node signs, for \
                                              root and its own user only */        \
    X(T, 13, U64, wait_ms, 0, 0)           /* OPEN: how long to wait for approval */ \
    X(T, 14, ID, lease_id, 0, 0)           /* set by the entry node */             \
    X(T, 15, ID, egress_node_id, 0, 0)     /* with `resume`: where the stream was open; else: the only node that may serve it */ \
    X(T, 16, FIX, code_key, 32, 0)         /* LOGIN: the public key of pki/code_key.h */ \
    X(T, 17, FIX, code_signature, 64, 0)   /* LOGIN: of access_bind, by code_key */ \
    X(T, 18, U64, life_ms, 0, 0)           /* LOGIN: for how long the device belongs to the person; 0: without end */ \
    X(T, 19, STR, ssh_login, SSH_LOGIN_MAX_BYTES_29, 0) /* SSH_KEYS; OPEN: as whom ssh signs in there, and as nobody else; "": unknown */ \
    X(T, 20, FIX, ssh_key, 32, 0)          /* SSH_KEYS: the public key; RECORD: the SHA-256 of a restricted key */ \
    X(T, 24, BIN, call, ACCESS_CALL_MAX, 0)                                        \
    X(T, 25, FLAG, lease_only, 0, 0)       /* with `look`: the entry node answers as soon as it has a lease */ \
    X(T, 28, STR, ssh_login_long, SSH_LOGIN_MAX_BYTES, 0) /* replaces ssh_login if that is too short; older nodes skip it */ \
    X(T, 29, FLAG, wants_proof, 0, 0)      /* SSH_KEYS: the key command has a trust anchor */ \
    X(T, 40, STR, cursor, RESOURCES_CURSOR_MAX, 0) /* WHOAMI: the previous page's resources_cursor */ \
    X(T, 60, STR, web_host, WEB_PUBLIC_HOST_MAX, 0) /* OPEN, by the reverse proxy: the public HOST[:PORT] of the application */ \
    X(T, 61, FLAG, path_notices, 0, 0)     /* OPEN: the client reads enum access_path_notice */ \
    X(T, 62, FLAG, ignores_settings, 0, 0) /* OPEN of a subnet: the client does not use the answer's DNS settings and IPv6 prefix */ \
    X(T, 145, U64, speaks, 0, 0)           /* OPEN: DUCT_EXACT; an old entry node leaves it out */ \
    X(T, 146, FLAG, look, 0, 0)            /* OPEN of stream 0: nothing is opened; the answer says where it would be */ \
    X(T, 147, U64, egress_count, 0, 0)     /* set by the entry node: so many nodes serve it */ \
    X(T, 148, FLAG, desk, 0, 0)            /* OPEN: a worker there shows the desktop (wire/messages/workspace_batch.h) */ \
    X(T, 149, U64, recorder, 0, 0)         /* OPEN, of the entry node's own terminal: enum access_recorder */ \
    X(T, 150, ID, recording_id, 0, 0)      /* OPEN: what the entry node calls its recording */ \
    X(T, 155, STR, client_address, IP_TEXT_MAX_BYTES, 0) /* of the browser or WireGuard device that the entry node serves; an authority overwrites it */ \
    X(T, 156, STR, claimed_address, IP_TEXT_MAX_BYTES, 0) /* LEASE: set by an authority, to the entry node's client_address */ \
    X(T, 157, FLAG, has_alternative, 0, 0) /* OPEN, set by the entry node: another member may serve it, so a fault refuses the request; with `look`: connect to an SSH target first */ \
    X(T, 158, FLAG, fault_notices, 0, 0)   /* OPEN, set by the entry node: it reads the notices of wire/member_fault.h */ \
    X(T, 159, FLAG, may_recheck, 0, 0)     /* OPEN, set by the entry node: if a window is closed, it asks an authority and repeats the request */ \
    X(T, 160, U64, config_version, 0, 0)   /* OPEN, set by the entry node: only this configuration, or a later one, shows that a window is closed */ \
    X(T, 161, FLAG, has_moved, 0, 0)       /* OPEN of stream 0, set by the entry node: the session was open at another member */
MSG_DECLARE(access_request, ACCESS_REQUEST_FIELDS) /* NOLINT(*.Padding): key order */

/* A frame of one byte that the entry node inserts between the frames of an open stream. */
enum access_path_notice { ACCESS_PATH_LOST = '-', ACCESS_PATH_RESTORED = '+' };

/* It can record: -ERR_RECORDED says that it has to, or should; it says what came of that, and asks again. */
enum access_recorder { RECORDER_NONE = 0, RECORDER_THERE = 1, RECORDER_TRIED = 2 };

#define SSH_PROOF_MAX (CONFIG_MAX_BYTES + (512U << 10))
#define ACCESS_ANSWER_MAX (RPC_FRAME_MAX + SSH_PROOF_MAX)
#define ACCESS_ANSWER_FIELDS(X, T)                                                 \
    X(T, 1, U64, error, 0, 0)              /* enum err */                          \
    X(T, 2, STR, detail, 384, 0)                                                   \
    X(T, 3, BIN, doc, RPC_FRAME_MAX / 2, 0) /* a document for people and programs */ \
    X(T, 4, U64, received, 0, 0)           /* OPEN: so many bytes of the client's came */ \
    X(T, 5, I64, expires_at_ms, 0, 0)      /* OPEN: the lease's end */             \
    X(T, 6, ID, cluster_id, 0, 0)          /* HELLO, OPEN */                       \
    X(T, 7, ID, node_id, 0, 0)             /* HELLO: this node; OPEN: the egress node */ \
    X(T, 8, STR, protocol, PROTOCOL_MAX_BYTES, 0)                                  \
    X(T, 9, ID, lease_id, 0, 0)                                                        \
    X(T, 10, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, 0) /* with `look`: as which users that host lets in who has the ask's ssh_key */ \
    X(T, 11, STR, resource, RESOURCE_TEXT_MAX, 0) /* OPEN, from the entry node: NAME or ORG/NAME of the lease's resource */ \
    X(T, 12, BIN, ssh_proof, SSH_PROOF_MAX, 0) /* with `wants_proof`: agent/update/ssh_anchor.h */ \
    X(T, 60, BIN, web_settings, WEB_SETTINGS_MAX, 0) /* OPEN with web_host: set by the entry node, which is an authority */ \
    X(T, 145, U64, speaks, 0, 0)           /* OPEN: DUCT_EXACT, if the request said so */          \
    X(T, 146, U64, egress_count, 0, 0)     /* OPEN: as in the request */                      \
    X(T, 160, STR, network, VPN_NETWORK_MAX_BYTES, 0) /* OPEN: set by the entry node, from the lease */ \
    X(T, 161, STR, dns, SPLIT_DNS_TEXT_MAX_BYTES, 0)  /* OPEN: likewise (wire/split_dns.h) */ \
    X(T, 165, STR, dns_more, SPLIT_DNS_TEXT_MAX_BYTES, 0) /* OPEN: the rest of `dns` (split_dns_parts) */ \
    X(T, 169, STR, network6, IP6_PREFIX_TEXT_MAX - 1, 0) /* OPEN: like `network` */ \
    X(T, 170, FLAG, recorded, 0, 0)        /* OPEN: the serving node enforces the lease's ssh_record */ \
    X(T, 171, STR, injected_protocol, PROTOCOL_MAX_BYTES, 0) /* OPEN of a session or a new stream: the serving node answers the client's login */ \
    X(T, 172, U64, member_fault, 0, 0)     /* OPEN, with `error`: enum member_fault */ \
    X(T, 173, FLAG, hold_may_move, 0, 0)   /* OPEN: the session's streams outlive a hold that does not return */ \
    X(T, 174, STR, reason, ERR_REASON_MAX - 1, 0) /* with `error`: as the `reason` of an API error */ \
    X(T, 175, I64, connect_until_ms, 0, 0) /* OPEN: until when the lease admits further connections like this one; 0: no window */
MSG_DECLARE(access_answer, ACCESS_ANSWER_FIELDS)

/* The reason of a refusal because a grant's confirmation window is closed. Clients receive it with ERR_NO_GRANT. A serving node
 * sends it with ERR_DENIED, because older entry nodes take ERR_NO_GRANT to mean that the serving node lacks a feature. */
#define ACCESS_REASON_UNCONFIRMED "confirmation_required"
/* Its message. The format takes "ACCOUNT@RESOURCE" or "RESOURCE" twice. */
#define ACCESS_UNCONFIRMED_FORMAT \
    "%s requires a confirmation; run `rap access confirm %s`, or confirm in the web console"

/* Parses the fields `dns` and `dns_more` of a message. Returns false if they have no valid settings. */
bool access_dns_parse(struct blob dns, struct blob dns_more, struct split_dns *ret);

/* The socket by which every user of a host reaches its node: in the data directory; or in /run/rap, for the service
 * of the package, whose data directory is closed to others. */
#define ACCESS_SOCKET_MAX 4096
void access_socket_path(const char *data_dir, char out[ACCESS_SOCKET_MAX]);

/* In the data directory: leads to the part of sshd's configuration that makes sshd ask this node (`rap ssh-server
 * on`). */
#define SSH_SERVER_MARK "ssh-server"
/* On RHEL, only root may enter sshd_config.d. The mark then leads to a hard link of that file, named sshd_config with this suffix. */
#define SSH_SERVER_LINK_SUFFIX ".rap"
/* Whether the mark leads to a file that is still a part of sshd's configuration. */
bool ssh_server_mark_is_set(const char *data_dir);

/* A lease in the signed configuration of both ends: this device may use this resource from this entry node. Only the
 * nodes that dial the target are told the target, and only the entry node is told which nodes those are. */
enum access_record { RECORD_OFF = 0, RECORD_TRY = 1, RECORD_MUST = 2 };
#define CONFIG_LEASE_FIELDS(X, T)                                         \
    X(T, 1, ID, lease_id, 0, MSG_REQUIRED)                                \
    X(T, 2, FIX, device_key, 32, MSG_REQUIRED)                            \
    X(T, 3, ID, entry_node_id, 0, MSG_REQUIRED)                           \
    X(T, 4, ID, resource_id, 0, MSG_REQUIRED)                             \
    X(T, 5, STR, resource_name, NAME_MAX_BYTES, MSG_REQUIRED)             \
    X(T, 6, STR, organization_id, ORGANIZATION_MAX_BYTES, 0)              \
    X(T, 7, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED)              \
    X(T, 8, STR, login, NAME_MAX_BYTES + 8, MSG_REQUIRED) /* the person, or "node:NAME" */ \
    X(T, 9, I64, expires_at_ms, 0, MSG_REQUIRED)                          \
    X(T, 10, LIST, egress, LEASE_EGRESS_MAX, 0)   /* of id: told to the entry node */ \
    X(T, 11, FLAG, serves, 0, 0)                  /* this node dials the target */ \
    X(T, 12, STR, target, RESOURCE_REF_MAX_BYTES, 0) /* with `serves`; "": the node itself, at the protocol's port */ \
    X(T, 13, FLAG, local_allowed, 0, 0)           /* the target may be this node itself */ \
    X(T, 14, STR, credential, RESOURCE_REF_MAX_BYTES, 0) \
    X(T, 15, STR, alias, RESOURCE_TEXT_MAX, 0)    /* another name of the resource: protocol_alias */ \
    X(T, 16, I64, max_session_ms, 0, 0)           /* a session ends after so long; 0: with the lease */ \
    X(T, 17, FLAG, whole_name, 0, 0) /* asked for as ORGANIZATION/NAME: NAME may be another one */ \
    X(T, 18, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, 0) /* "dev,root": this node's sshd lets them in as these */ \
    X(T, 19, I64, ssh_logins_ms, 0, 0)  /* until then, where a grant for one ends before the lease; from then on: */ \
    X(T, 20, STR, ssh_logins_after, SSH_LOGINS_MAX_BYTES, 0)              \
    X(T, 21, U64, record, 0, 0)         /* enum access_record: told to the entry node */ \
    X(T, 22, U64, clipboard_shut, 0, 0) /* of a desktop, with `serves`: enum batch_way (wire/messages/workspace_batch.h) */ \
    X(T, 30, STR, network, VPN_NETWORK_MAX_BYTES, 0) /* for the entry node, from level 30: the subnet, or "internet" */ \
    X(T, 31, FLAG, legacy_rdp_allowed, 0, 0) /* with `serves`: the worker may log in without TLS */ \
    X(T, 32, FLAG, serves_restricted, 0, 0) /* replaces `serves` if `grants` or `allowed_targets` apply, so that an older node refuses the lease */ \
    X(T, 33, FLAG, self_service, 0, 0) /* for the entry node: the serving nodes get `allowed_targets` */ \
    X(T, 39, STR, network6, IP6_PREFIX_TEXT_MAX - 1, 0) /* with `network`, from level 31: a subnet's IPv6 prefix; absent for an exit node */ \
    X(T, 40, STR, ssh_login_ends, SSH_LOGINS_MAX_BYTES, 0) /* beside ssh_logins_after, each until its time: "ops=1780003600000" */ \
    X(T, 41, STR, dns, SPLIT_DNS_LEASE_MAX_BYTES, 0) /* with `network`: its servers and domains (wire/split_dns.h) */ \
    X(T, 42, STR, allowed_targets, POOL_TARGETS_MAX_BYTES, 0) /* with `serves_restricted`, unless of a subnet: wire/target_ranges.h */ \
    X(T, 44, STR, dns_more, SPLIT_DNS_LEASE_MAX_BYTES, 0) /* the rest of `dns` (split_dns_parts) */ \
    X(T, 45, LIST, grants, LEASE_GRANTS_MAX, 0) /* for the serving nodes, of bin: lease_grant */ \
    X(T, 46, U64, serves_if, 0, 0)      /* enum lease_feature: replaces `serves`, so that a node without one of them refuses the lease */ \
    X(T, 47, U64, features, 0, 0)       /* for the entry node: the `serves_if` of the serving nodes */ \
    X(T, 48, U64, ssh_record, 0, 0)     /* enum access_record, for both ends: the serving node records native SSH sessions */ \
    X(T, 49, U64, unix_uid, 0, 0)       /* for the serving node: the config_account that +me, +sudo and +GROUP refer to; 0: they mean nothing */ \
    X(T, 60, BIN, identity, LEASE_IDENTITY_MAX, 0) /* for the serving node of a resource with --identity: lease_identity */
MSG_DECLARE(config_lease, CONFIG_LEASE_FIELDS)

/* The features that a lease can require of its serving nodes. access_msg.c lists those that this version implements. */
enum lease_feature {
    LEASE_FEATURE_SSH_RECORDING = 1,
    LEASE_FEATURE_IDENTITY_HEADERS = 2,
    /* With either of these, `grants` alone decides the groups or roles and the recording of each connection. */
    LEASE_FEATURE_KUBERNETES = 4,
    LEASE_FEATURE_DATABASE = 8,
    /* A grant has connect_until_ms. `grants` alone decides each connection, so an empty list allows nothing. */
    LEASE_FEATURE_CONFIRM = 16,
};
/* Makes a node's lease line require a feature. Call it once `serves` and `serves_restricted` are set. */
void config_lease_require(struct config_lease *lease, bool is_entry_node,
                          enum lease_feature feature);
/* Whether this node is a serving node of the lease, and has every feature that the lease requires. */
bool config_lease_is_served(const struct config_lease *lease);

/* What one grant allows under a lease, and when. Decoded strictly, because an unknown field may be a condition.
 *
 * If a lease lists grants, a session stays open while one of them applies, and each account has the conditions of the grants that name
 * it. The list then replaces max_session_ms, ssh_record and the ssh_logins fields for the serving node. Those fields allow no more than
 * the list, because a node of release 0.2.0 reads the list only for a subnet with `serves_restricted`. */
#define LEASE_GRANT_FIELDS(X, T)                                                                \
    X(T, 1, STR, access_rules, GRANT_RULES_MAX_BYTES, 0) /* of a subnet: wire/access_rules.h */ \
    X(T, 2, I64, expires_at_ms, 0, 0)                    /* 0: with the lease */                \
    X(T, 3, I64, max_session_ms, 0, 0)                   /* from the session's start; 0: no limit */ \
    X(T, 4, STR, hours, GRANT_HOURS_MAX_BYTES, 0)        /* wire/grant_hours.h */               \
    X(T, 5, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, 0)    /* SSH accounts, Kubernetes groups or database roles: "dev,root" */ \
    X(T, 6, U64, ssh_record, 0, 0)                       /* enum access_record: how the serving node records */ \
    X(T, 7, STR, zone_rule, ZONE_RULE_MAX_BYTES, 0)      /* of the zone in `hours`: base/time_zone.h */ \
    X(T, 8, I64, connect_until_ms, 0, 0)                 /* the grant covers only connections that began earlier; 0: all */
MSG_DECLARE(lease_grant, LEASE_GRANT_FIELDS)
/* As the access_rules of an SSH grant: it allows no session, and gives only sudo or groups. A new field would not do, because a node that
 * does not know a field skips the grant. */
#define LEASE_GRANT_SUPPLEMENT "none"

/* The identity of a lease's user, which is sent to a web application that has --identity. */
#define LEASE_IDENTITY_FIELDS(X, T)                                                              \
    X(T, 1, ID, subject_id, 0, MSG_REQUIRED) /* of the user, or of a node that acts for itself */ \
    X(T, 2, STR, user, IDENTITY_USER_MAX_BYTES, MSG_REQUIRED)                                    \
    X(T, 3, STR, teams, IDENTITY_TEAMS_MAX_BYTES, 0) /* "dev,ops" */                             \
    X(T, 4, FLAG, teams_truncated, 0, 0)
MSG_DECLARE(lease_identity, LEASE_IDENTITY_FIELDS)

/* What the reverse proxy of an authority needs to know about a resource (wire/app_settings.h). */
#define WEB_SETTINGS_FIELDS(X, T)                          \
    X(T, 1, STR, target, RESOURCE_REF_MAX_BYTES, 0)        \
    X(T, 2, STR, protocol, PROTOCOL_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, STR, tls_verify, TLS_VERIFY_MAX_BYTES, 0)      \
    X(T, 4, STR, sso_callbacks, SSO_CALLBACKS_MAX_BYTES, 0) \
    X(T, 5, STR, login, NAME_MAX_BYTES, 0) /* of the lease's user */
MSG_DECLARE(web_settings, WEB_SETTINGS_FIELDS)

/* --- from a web ingress to an authority: the first frame of a stream "web"; a connection's bytes follow (fabric/piped.h) --- */
enum web_kind {
    WEB_API = 1,    /* HTTP in the clear: the API, and the page for browsers */
    WEB_PAGE = 2,   /* the same: somebody's internal page, under a name of its own */
    WEB_SEALED = 3, /* TLS, which ends at the authority: the ingress reads nothing */
};
#define WEB_OPEN_FIELDS(X, T)                                                       \
    X(T, 1, U64, kind, 0, MSG_REQUIRED)                                             \
    X(T, 2, STR, from, 64, MSG_REQUIRED) /* whom the ingress speaks for */ \
    X(T, 3, STR, console, 512, 0) /* PAGE: where people sign in, https://NAME[:PORT]/ */
MSG_DECLARE(web_open, WEB_OPEN_FIELDS)
/* In requests of WEB_API: "apps.example.com[:PORT]", below which that ingress serves internal pages. */
#define WEB_PAGES_HEADER "Rap-Pages"
/* NODE.SECRET: of the authority that has a browser's session at an internal page. */
#define WEB_PAGE_COOKIE "__Host-rap-page"
/* The same value with SameSite=None. It counts only for a form that is posted to an SSO callback of the application. */
#define WEB_CALLBACK_COOKIE WEB_PAGE_COOKIE "-sso"

#endif
