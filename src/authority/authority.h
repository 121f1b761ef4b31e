/* An authority node: a member of the Raft group, the services other nodes ask of it, and the answers
 * to the owner's calls. Composed by the daemon; runs on the fabric's loop. */
#ifndef RAP_AUTHORITY_AUTHORITY_H
#define RAP_AUTHORITY_AUTHORITY_H

#include "base/metrics/histogram.h"
#include "base/share_table.h"
#include "fabric/fabric.h"
#include "wire/cmd.h"
#include "wire/node_msg.h"

struct authority;

/* The last line of one that ends by itself says where to read on. */
#define AUTHORITY_RUNBOOK "docs/operate/troubleshooting.md#an-authority-exits"

struct authority_config {
    uv_loop_t *loop;
    struct fabric *fabric;
    const struct pki_trust *trust;
    struct uuid cluster_id, node_id;
    const char *dir;                    /* holds issuer.key, issuer.crt, raft.db */
    const struct pki_key *node_key;     /* signs configurations; must outlive the authority */
    uint32_t heartbeat_ms, election_ms; /* Raft; 0 = 50, 500 */
    uint32_t agent_heartbeat_ms;        /* what nodes are told; 0 = 15000 */
    uint32_t mirror_check_ms; /* the leader reads the whole mirror this often; 0 = an hour */
    uint32_t audit_kept;      /* events of the audit in memory, older ones lie in files; 0 = 8192 */
    struct heartbeat self;    /* what this node says of itself; views must outlive the authority */
    void *data;
    /* Something that a node's configuration says has changed and is applied here; also called once after the start.
     * The daemon hands this node's own configuration to its agent. And called when this authority is fenced, for then
     * its word is old. */
    void (*config_changed)(void *data);
    /* The log is to be given up: end this authority and open it anew. */
    void (*restart)(void *data);
    /* How this node's own signed configuration proves its epoch; empty: it does not. Valid during
     * authority_open. */
    struct blob statement;
    /* The authorities by that configuration (config_authority). Until its own log names the authorities, this authority
     * asks these whether its leader's state is theirs. Valid during authority_open. */
    struct mp_list authorities;
    /* Set when authority_open fails because raft.db does not verify, and for nothing else: heal.h. Then it
     * names no runbook: the others may help. */
    bool *log_damaged;
    /* The owner's record of roots, when there is one: its own signatures say whether to believe it, so
     * it need not wait for a configuration. May be NULL. */
    void (*roots_changed)(void *data, struct blob signed_trust);
    /* The owner certified our issuing CA anew: the daemon has the agent store it (issuer.crt, and a
     * leaf under it), then calls authority_issuer_installed. 0, or it is tried again with the next
     * change. */
    int (*issuer_changed)(void *data, struct blob issuer_der, struct errmsg *em);
    /* This node's own links and routes, for its heartbeat: fills them in with what it appends to the two
     * buffers. False: the node is stopping, so no heartbeat is sent. May be NULL. */
    bool (*mesh_report)(void *data, struct heartbeat *hb, struct buf *links, struct buf *routes);
    /* Receives heartbeat_ack.obsolete_faults for this node's own heartbeat. May be NULL. */
    void (*drop_faults)(void *data, const struct mp_list *obsolete);
    /* What the service "fault" does on other nodes, here. May be NULL. */
    int (*fault)(void *data, const struct fault_ask *ask, struct errmsg *em);
    /* What the service "workload.log" does on other nodes, here: 0, and cb exactly once, never inside this call. May be NULL. */
    int (*workload_log)(void *data, struct blob ask,
                        void (*cb)(void *cb_data, int rc, struct blob answer), void *cb_data);
    /* As workload_log, for the service "workspace.check". */
    int (*workspace_check)(void *data, struct blob kind,
                           void (*cb)(void *cb_data, int rc, struct blob answer), void *cb_data);
    /* As workload_log, for the service "resource.probe". */
    int (*probe)(void *data, struct blob ask, void (*cb)(void *cb_data, int rc, struct blob answer),
                 void *cb_data);
    /* "recording.read", at once: wire/messages/recording_msg.h. May be NULL. */
    int (*recording)(void *data, struct blob ask, struct buf *answer);
    /* As workload_log, for the service "recording.statements". */
    int (*statements)(void *data, struct blob ask,
                      void (*cb)(void *cb_data, int rc, struct blob answer), void *cb_data);
    /* People are to hear of this: a row as `rap alert list` has it; "told" is ALERT_TELLING, or ALERT_TELLING_OVER when it is
     * over. Then authority_told. NULL: nobody is told. */
    void (*tell)(void *data, struct blob alert);
    /* Replaces `tell` for an access request whose reviewers have a destination (`rap team set --notify`). May be NULL. */
    void (*tell_team)(void *data, struct blob alert, const char *destination);
    /* What a request to the API asks for, by its own bytes: method, the arguments' document (args, initialised), whether it
     * is a dry run. By it a leader knows what a person signed. May be NULL: nobody asks from other hosts. */
    int (*read_request)(void *data, const struct person_call *c, char ret_method[48],
                        struct buf *args, bool *ret_dry_run, struct errmsg *em);
};

int authority_open(const struct authority_config *config, struct authority **ret,
                   struct errmsg *em);
/* A leader hands over first, for an election timeout at most. Pending calls end with -ERR_CANCELED; cb on
 * a later turn. The fabric still names the authority as a
 * service, and gets -ERR_CLOSED from it: authority_free after the fabric is closed. */
void authority_close(struct authority *a, void (*cb)(void *data), void *data);
void authority_free(struct authority *a);

/* The leaf configurations are signed with, and the CA above it. Call before the first configuration and after
 * each renewal. Copied. */
void authority_set_leaf(struct authority *a, struct blob leaf, struct blob issuer);
/* As authority_set_leaf, for a leaf this authority has just renewed itself: the state is to record
 * it. */
void authority_leaf_renewed(struct authority *a, struct blob leaf, struct blob issuer);

/* issuer.key and issuer.crt were replaced, the leaf with them: reads them again, and has the state
 * record the leaf. */
int authority_issuer_installed(struct authority *a, struct blob leaf, struct blob issuer,
                               struct errmsg *em);

/* This node has news for its own heartbeat. */
void authority_report_soon(struct authority *a);
/* Call when somebody has heard of the alert. The news may be lost on the way to a majority, so the caller repeats it
 * until the state has it. `unsent` has the default channels that still lack the notification. */
void authority_told(struct authority *a, const struct uuid *alert_id, bool over, unsigned unsent);

/* A retryable error while this authority is upgrading, that is, until its state has the oldest live schema level. */
int authority_check_upgraded(const struct authority *a, struct errmsg *em);

/* --- calls (admin/server/admin.h lists methods and arguments) --- */
typedef void (*authority_call_cb)(void *data, int rc, struct blob doc);
struct authority_call {
    const char *method;
    struct blob args; /* msgpack document */
    struct uuid request_id;
    const char *actor_kind, *actor_id;
    struct blob person; /* an encoded person_call, admitted by authority_person; empty: none */
    const struct fabric_peer *via; /* the authority that passed the call on; NULL: none did */
    bool stale, dry_run;
    /* The caller does not retry on no_quorum, so the call waits longer for a leader. */
    bool not_repeated;
    bool
        passed_on; /* `via` got no answer of the leader, and wants to know whether this authority does */
    uint32_t timeout_ms;
    int64_t faults_until_ms; /* as in op_request */
    const char
        *totp; /* header Rap-Totp, for authority_person and authority_idp_asked; NULL: none */
    uint64_t totp_step; /* they set it if they have verified that code */
    authority_call_cb cb;
    void *data;
};
/* cb exactly once, never inside this call. All of the struct is copied. rc as admin_answer; a call that
 * needs a majority and cannot have one gets -ERR_NO_QUORUM with a document {epoch, term, seen,
 * needed, outcome: "none" | "unknown", detail}. */
void authority_call(struct authority *a, const struct authority_call *call);
/* As authority_call, and succeeds once this authority has applied everything that was committed before. */
void authority_barrier(struct authority *a, uint32_t timeout_ms, authority_call_cb cb, void *data);
/* Whether authority_call answers this method without a quorum. */
bool authority_method_is_local(const char *method);

/* --- people who ask from other hosts (wire/messages/person_msg.h) --- */
#define AUTHORITY_ACTOR_MAX 128
/* Whether a registered device that is not revoked has signed the request recently. This grants nothing, but must
 * succeed before the request's body is parsed. An expired login passes, because it may still log out. */
int authority_authenticate(struct authority *a, const struct person_call *c, struct errmsg *em);
/* Whether the one who signed may have this call, as far as it is known before it is made, and the actor_id that it then has.
 * Each signature counts once. Errors say what to do. */
int authority_person(struct authority *a, struct authority_call *call,
                     char ret_actor[AUTHORITY_ACTOR_MAX], struct errmsg *em);
/* Whether authority_barrier must precede authority_person. It must if a known device has signed the call, and a state
 * that may be outdated refuses it. With `even_if_allowed`, it also must if the state allows the call. */
bool authority_person_needs_barrier(struct authority *a, const struct authority_call *call,
                                    bool even_if_allowed);
/* For a device that knows a one-time code and not yet the cluster: its root, with a proof that only who knows the code can
 * make: {cluster_id, cluster_name, root, proof}. */
int authority_code_root(struct authority *a, struct blob person, struct blob code_id,
                        struct mp_writer *w, struct errmsg *em);
/* Logs a new device in with a factor (method login.factor). The device has signed the request.
 * After a result of 0, the callback receives the device exactly once, and never inside this call. */
int authority_sign_in(struct authority *a, const struct authority_call *call, struct errmsg *em);
/* --- people whom a provider of their company's vouches for (nouns/identity/oidc/idp.h) --- */
/* "providers" by which people sign in, for any device; "unseen_names" of those that most authorities have yet to see. */
void authority_idps(struct authority *a, struct mp_writer *w, struct mp_doc *d);
/* A device (an encoded person_call of method login.provider) has a code of this provider: issuer and client_id, for who fetches
 * its token. idp "": it asks to have its time prolonged, and gets the name of the one that vouched for it. */
int authority_idp_asked(struct authority *a, struct authority_call *call,
                        char idp[NAME_MAX_BYTES + 1], struct mp_writer *w, struct mp_doc *d,
                        struct errmsg *em);
/* Whether a token that came from a provider is signed with a key that does not count yet. Authorities then look at that provider. */
bool authority_idp_key_is_new(struct authority *a, struct blob token);
/* The token came. 0: cb exactly once, never inside this call, with the device. -ERR_BUSY: its key does not count yet.
 * ret_warning gets a sentence for the user if the login ends team memberships because the token has no groups claim. */
int authority_vouch(struct authority *a, const struct authority_call *call, struct blob token,
                    struct buf *ret_warning, struct errmsg *em);
/* A CI job logs in with its platform's token (method login.job). 0: cb exactly once, never inside this call, with the device.
 * -ERR_BUSY: the token's signing key is not confirmed yet. */
int authority_job_login(struct authority *a, const struct authority_call *call, struct errmsg *em);
/* A client asks whether its login is approved (method login.poll). 0: the answer is in w, or with *ret_later, cb runs exactly once,
 * never inside this call. */
int authority_login_poll(struct authority *a, const struct authority_call *call,
                         struct mp_writer *w, bool *ret_later, struct errmsg *em);
/* The provider does not know the code that this person brought. */
void authority_idp_guessed(struct authority *a, struct blob person);
/* Writes what authority_idp_asked writes, and groups_claim, for the provider with this name or id. */
int authority_idp_find(struct authority *a, const char *name, struct mp_writer *w, struct mp_doc *d,
                       struct errmsg *em);
/* Whether the provider with this id is deleted. False while this authority's state is older than the provider. */
bool authority_idp_is_deleted(struct authority *a, const struct uuid *idp_id);
bool authority_local_admin_is_read_only(struct authority *a);
/* A provider that this authority has to look at now: issuer and client_id. False: none. */
bool authority_idp_due(struct authority *a, struct uuid *ret, struct mp_writer *w,
                       struct mp_doc *d);
/* What this authority found at the provider: {sign_in_url, sign_out_url, keys: [{kid, public_key}]}. A failed fetch has no keys,
 * and may have retry_after_ms. */
void authority_idp_seen(struct authority *a, const struct uuid *idp_id, struct blob doc);
/* As authority_call, for the methods of wire/nouns/scim.h. A stale call only checks the token in this authority's state,
 * and its callback runs inside this call. */
void authority_scim(struct authority *a, const struct authority_call *call);
/* Writes "api_addresses" and "api_single_authority", by which clients fail over. */
void authority_put_api_addresses(struct authority *a, struct mp_writer *w, struct mp_doc *d);
/* Writes "cluster_id" and "cluster_name", for those who have to sign for them. */
void authority_tell_cluster(struct authority *a, struct mp_writer *w, struct mp_doc *d);
/* Whether a login with this code may be tried: the log is not for guesses. */
bool authority_knows_code(struct authority *a, struct blob code_hash);
/* Writes who the person is into an open document: login, device, roles[]. Returns the roles as bits by enum
 * method_right. */
unsigned authority_roles(struct authority *a, struct blob person, struct blob cursor,
                         struct mp_writer *w, struct mp_doc *d);

/* The user who has signed an admitted call, with the organization whose share the call counts against. */
struct share_party authority_share_party(struct authority *a, struct blob person);

/* Whether that node is a member and has this role, by the state as it is applied here. */
bool authority_has_role(struct authority *a, const struct uuid *node_id, const char *role);

/* Appends the signed_release of the node release that new hosts may install: not blocked, validly signed, and the newest
 * one whose number is below `below`. It is never newer than the release `running`, nor below a floor that applies to
 * that one. -ERR_NOT_FOUND: there is none. -ERR_NO_QUORUM: this authority has no state yet. */
int authority_release_for_hosts(struct authority *a, uint64_t running, uint64_t below,
                                struct buf *out);
/* Visits at most `max` validly signed client releases, unless they or the node releases of their builds are blocked. The
 * release `running` and older ones come first, newest first. Newer ones follow, oldest first. -ERR_NO_QUORUM: this
 * authority has no state yet. */
struct release_manifest;
int authority_client_releases(struct authority *a, uint64_t running, size_t max,
                              void (*visit)(void *data, const struct release_manifest *m),
                              void *data);
/* Whether a blocked node release has this version, or a file with this SHA-256 hash. */
bool authority_release_blocks(struct authority *a, const char *version, struct blob sha256);

/* Appends the encoded web_settings of a lease's resource, or nothing if the lease has ended. */
void authority_web_settings(struct authority *a, const struct uuid *lease_id, struct buf *out);
/* Writes the JWKS of a resource with --identity, from this authority's state. An anonymous caller must give the whole id. */
int authority_jwks(struct authority *a, const char *resource, bool anonymous, struct mp_writer *w,
                   struct errmsg *em);

/* In the name of a person who works on this node: an encoded access_request (wire/messages/access_msg.h). cb exactly
 * once, never inside this call, with an encoded access_answer. */
typedef void (*authority_access_cb)(void *data, int rc, struct blob answer);
void authority_access(struct authority *a, const struct uuid *node_id, struct blob request,
                      authority_access_cb cb, void *data);

/* What the applied state says about a session recording. */
struct authority_recording {
    struct uuid session_id, serving_node_id;
    struct uuid stored_at; /* nil: no current authority has reported that it stores the recording */
    uint64_t gaps;
    uint8_t sha256[PKI_HASH_BYTES]; /* if finished */
    char login[NAME_MAX_BYTES + 9];
    char organization[ORGANIZATION_MAX_BYTES + 1]; /* of the resource */
    bool finished;
    bool stranded; /* the authority that stored it was removed */
    bool deleted;  /* by an administrator */
};
/* -ERR_NOT_FOUND; -ERR_BUSY while this authority's state cannot be relied on. */
int authority_recording_find(struct authority *a, const struct uuid *recording_id,
                             struct authority_recording *ret);
typedef void (*recording_id_cb)(void *data, const struct uuid *recording_id);
/* Calls cb, before it returns, for each deleted recording whose erasure this authority has yet to report. *ret_last_ms is the time of
 * the latest deletion in the cluster, or 0. -ERR_BUSY. */
int authority_recording_deletions(struct authority *a, recording_id_cb cb, void *data,
                                  int64_t *ret_last_ms);
/* Whether the state has more than RECORDED_SESSIONS_MAX recorded sessions. */
bool authority_recordings_are_at_limit(struct authority *a);
/* If the state has at least `min_count` recorded sessions, passes all of them to cb in groups. An owner can have several groups. */
void authority_recordings_count(struct authority *a, uint64_t min_count,
                                void (*cb)(void *data, const char *login, const char *organization,
                                           uint64_t count),
                                void *data);
/* Proposes the report. It may be lost, so the caller repeats it until authority_recording_find shows its effect. cb may be NULL,
 * and is otherwise as for authority_call. */
void authority_recording_report(struct authority *a, const struct recording_report *report,
                                authority_call_cb cb, void *data);
struct authority_retention {
    int64_t now_ms, settled_ms; /* state/settled_time.h */
    int64_t period_ms;
};
/* -ERR_BUSY if nothing may be deleted now: without a quorum, or while this host's clock differs from the quorum's. */
int authority_recording_retention(struct authority *a, struct authority_retention *ret);

/* This node's own question about a network that it may lead to: a vpn_ask, answered by a vpn_word (wire/messages/vpn_msg.h). As above. */
void authority_vpn(struct authority *a, struct blob body, authority_access_cb cb, void *data);

/* What the one who gets a configuration holds already: 0 when nothing. */
struct config_held {
    uint64_t audit_seq;          /* of the last statement */
    uint64_t set_epoch, set_seq; /* of the authority set */
};
/* A node's signed configuration, from applied state. -ERR_NOT_FOUND while the state does not know the node
 * (yet, or any more); -ERR_BUSY while the state is not known after a start, or no majority has signed what is
 * applied. */
int authority_sign_config(struct authority *a, const struct uuid *node_id,
                          const struct config_held *held, struct buf *out, struct errmsg *em);

/* The node of this name or id, or whose id begins so, in the applied state. -ERR_NOT_FOUND, -ERR_AMBIGUOUS;
 * -ERR_NO_QUORUM: not found, in a state that is not known yet. */
int authority_find_node(struct authority *a, const char *text, struct uuid *ret, struct errmsg *em);

/* Whether the applied state lists this key as this node's, with a membership that is not over. */
bool authority_lists(struct authority *a, const struct pki_identity *who);

/* The fabric turned a peer away (fabric_config.refused): to the audit, at a bounded rate. */
void authority_refused(struct authority *a, const struct fabric_refusal *refusal);

/* An encoded forgery_report of this node itself. */
void authority_forgery(struct authority *a, struct blob report);

#define AUTHORITY_UPGRADE_TEXT_MAX 384
struct authority_state {
    const char *state;     /* healthy, no_quorum, recovering (catching up), upgrading, fenced */
    const char *raft_role; /* leader, follower, candidate */
    bool quorum;
    bool known; /* the state: what of the log counts was learnt since the start */
    /* the applied state lists this node as an authority, or its log while that is unknown */
    bool member;
    bool revoked;       /* no quorum, and another authority refuses our key: we were removed */
    struct uuid leader; /* nil: unknown */
    uint64_t epoch, term, index, commit_index;
    unsigned voters, seen, needed;
    bool seen_all; /* else others may be in contact too, for all that is known here */
    uint64_t leader_contact_ms;
    /* How far our clock is ahead of a majority's, or of the leader's while those are not known. */
    int64_t clock_ahead_ms;
    uint64_t forgeries; /* reported in the last 24 hours */
    uint64_t fenced_by; /* the higher epoch; 0: not fenced */
    uint64_t divergence_rows;
    bool epoch_rival; /* somebody else began this very epoch, with another statement */
    /* The recovery that began the epoch: NULL in the first. */
    const char *recovery_kind;
    uint64_t base_index, base_term;
    int64_t recovered_at_ms;
    unsigned alarms;             /* certificates about to run out, or run out */
    unsigned faults;             /* that people injected, and are on somewhere in the cluster */
    unsigned level, level_known; /* of the state's schema, and the highest of this binary */
    const char *level_waits;     /* why it is not raised, though everybody knows a higher one; "" */
    unsigned log_form;           /* of raft.db (db_version) */
    uint8_t digest[32];
    char upgrade_waits[AUTHORITY_UPGRADE_TEXT_MAX]; /* "" unless the state is upgrading */
};
void authority_state(const struct authority *a, struct authority_state *ret);

/* Rows of the state by what they are; counted again every few seconds at most, for that is a scan. */
#define AUTHORITY_JOINS(X) X(pending) X(approved) X(rejected) X(expired)
#define AUTHORITY_HEALTHS(X) X(unknown) X(healthy) X(degraded) X(unhealthy) X(stale)
struct authority_counts {
#define AUTHORITY_COUNT_(name) uint64_t name;
    struct {
        AUTHORITY_JOINS(AUTHORITY_COUNT_)
    } joins; /* requests by status */
    struct {
        AUTHORITY_HEALTHS(AUTHORITY_COUNT_)
    } nodes; /* enrolled ones by health */
#undef AUTHORITY_COUNT_
    struct {
        uint64_t running, paused, halted, failed_nodes, blocked_releases;
    } rollouts;
};

/* Numbers for whoever watches. Views are valid until the next turn of the loop. */
struct authority_stats {
    bool leads;
    bool state_known; /* false: counts, audit_seq and the mirror's settings mean nothing yet */
    uint64_t last_index, snapshot_index;
    size_t members_count;
    struct {
        struct uuid node_id;
        bool self, voter, in_contact;
        bool contact_known;   /* else in_contact says nothing */
        uint64_t match_index; /* as the leader knows it; 0 elsewhere */
    } members[AUTHORITIES_MAX + 1];
    const uint64_t (*commands)[3]; /* by kind up to CMD_KIND_MAX: ok, refused, seen before */
    const struct histogram *commit;
    uint64_t lost_proposals; /* leadership went while they were decided */
    /* Of the state in memory; of raft.db and its write-ahead log. */
    uint64_t state_bytes, log_bytes;
    uint64_t audit_seq;
    const uint64_t *refused; /* by enum refusal_what less 1, without REFUSAL_UNLISTED */
    uint64_t subscribers, enrolling;
    struct authority_counts counts;
    bool mirror_enabled, mirror_required, mirror_following, mirror_alarm, mirror_available;
    bool mirror_position_known; /* only who leads knows how far PostgreSQL is */
    const char *mirror_state;
    uint64_t mirror_index, mirror_lag_entries, mirror_lag_ms, mirror_rows;
};
void authority_stats(struct authority *a, struct authority_stats *ret);
/* Writes the metrics about roles, workloads, health checks, configuration copies and approvals. Call it only on the leader. */
struct prom;
void authority_health_metrics(struct authority *a, struct prom *p);

#endif
