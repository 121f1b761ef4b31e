/* Peerings in the replicated state (decision 0126). Everything here needs LEVEL_30.
 *
 *   peer.c          the row, removal, the observed state and the queries
 *   export.c        home: offers and the verification of polls
 *   export_users.c  home: the users and devices that are exported, within the limits
 *   export_list.c   home: the list that a quorum signs; replay/export_list_30.c at level 30
 *   import.c        host: terms and the verification of what home signed
 *   guest.c         host: the rows of guests, their devices and their teams
 *   exchange.c      the poll that a host sends, and the response of home */
#ifndef RAP_AUTHORITY_NOUN_PEER_H
#define RAP_AUTHORITY_NOUN_PEER_H

#include "authority/nouns/node_config/told.h"
#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"
#include "pki/peering.h"

/* offered: home waits for the host. pending: the host has no complete list yet. ended: the other cluster has removed
 * the peering. leaving: this host has removed it, and home does not know yet. removed: only the row is left. */
#define PEER_STATES(X)                                                                      \
    X(OFFERED, "offered") X(PENDING, "pending") X(ACTIVE, "active")                         \
    X(UNREACHABLE, "unreachable") X(BROKEN, "broken") X(STALE, "stale") X(EXPIRED, "expired") \
    X(ENDED, "ended") X(LEAVING, "leaving") X(REMOVED, "removed")
enum peering_state {
#define PEER_STATE_(NAME, text) PEERING_##NAME,
    PEER_STATES(PEER_STATE_)
#undef PEER_STATE_
};
const char *peering_state_name(enum peering_state state);
/* Whether either cluster has removed the peering. */
bool peering_is_over(enum peering_state state);

/* A copy of a row of cluster_peers. The blobs point into `memory`, and a NULL column reads as zero. */
struct peering {
    struct uuid id, peer_cluster_id;
    char id_text[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1], url[PEER_URL_MAX + 1];
    char detail[PEER_DETAIL_MAX + 1], announced_addresses[PEER_ADDRESSES_MAX + 1];
    bool is_host, auditor, local_allowed;
    enum peering_state state;
    struct blob root, trust_record, list, offer_key, claim, authority_set, shard_hashes;
    uint64_t trust_seq, acked_trust_seq, list_epoch, list_index;
    int64_t expires_at_ms, offer_expires_at_ms, synced_at_ms, signed_at_ms, fresh_at_ms;
    int64_t stale_after_ms, updated_at_ms, addresses_changed_at_ms;
    int64_t omitted_count, omitted_devices_count;
    uint8_t memory[2 * TRUST_SIGNED_MAX + PEER_LIST_MAX + PEER_DOCUMENT_MAX + 2048];
};
/* Returns 1, 0 if there is no such row, or an error. */
int peering_get(struct db *db, const char *id, struct peering *ret);
int peering_get_by_id(struct db *db, const struct uuid *id, struct peering *ret);
/* The ids of all rows, including those of removed peers. */
int peering_ids(struct db *db, struct node_ids *ret);
/* The time at which a host's guests lose access unless it receives a newer list. */
int64_t peering_access_ends_ms(const struct peering *p);
/* The state that the clock implies. `observed` is the result of the last poll: active, unreachable or broken. */
enum peering_state peering_state_at(const struct peering *p, enum peering_state observed,
                                    int64_t now_ms);
/* The peers that have a name: name, side, state, users_count, stale_at, expires_at. */
struct db_stmt *peerings_listed(struct db *db);
/* The home clusters that a host polls: id, version. */
struct db_stmt *peerings_polled(struct db *db);
/* The hosts to which the device with this key is exported or offered: id, name, state, cluster_id, root (hex). */
struct db_stmt *peering_hosts_of_device(struct db *db, const char *key_hex);

int fsm_peering_check_name(struct fsm_ctx *x, struct blob name);
int fsm_peering_check_room(struct fsm_ctx *x);
int fsm_peering_set_state(struct fsm_ctx *x, const struct peering *p, enum peering_state state,
                          struct blob detail);
/* Records the other cluster's roots, and audits a change of its active root. */
int fsm_peering_set_roots(struct fsm_ctx *x, const struct peering *p, struct blob root,
                          struct blob record, uint64_t seq);
/* Adds an event with the peer's name, side and cluster id, and `key` unless it is NULL. */
int fsm_peering_audit(struct fsm_ctx *x, const char *event, const char *id, const char *key,
                      const char *value);
/* Deletes the guests and teams of a host, or stops the export of a home cluster. */
int fsm_peering_end(struct fsm_ctx *x, const struct peering *p, enum peering_state state);
/* If the cluster has peers, warns the caller that they do not follow a split. Any level may call this. */
int fsm_peering_warn_of_split(struct fsm_ctx *x);
int fsm_peering_put(struct fsm_ctx *x, const char *id);

#define PEERING_RENEWAL "renew the peering with `rap peer offer` and `rap peer accept`"

/* --- home --- */

/* A poll whose signatures are valid. The blobs point into the request or into `peering`. */
struct verified_poll {
    struct peering peering;
    struct peer_poll poll;
    uint8_t caller_key[PKI_KEY_BYTES];
    struct uuid host_cluster_id;
    bool claims;
    struct blob url; /* of the claim */
    struct blob root, trust_record;
    uint64_t trust_seq;
};
int peering_verify_poll(struct db *db, int64_t now_ms, struct blob request,
                        struct verified_poll *ret, struct errmsg *em);
/* Whether the poll must be committed as a peer_contact before it is answered. */
bool peering_poll_is_news(const struct verified_poll *v, int64_t now_ms);
/* Why the host seems unable to reach this cluster, and the remedy. "" if the host polls. */
const char *peering_host_silence(const struct peering *p, int64_t now_ms);

#define PEER_LONG_AGO_MS 1 /* the expiry of the devices of a disabled user */

/* Makes the rows of cluster_peer_users follow the row changes of a command, and warns the caller about an overflow. */
int fsm_peering_users_follow(struct fsm_ctx *x, struct told_mark since);
/* Creates these rows from the lists of level 30. */
int fsm_peering_users_upgrade(struct fsm_ctx *x);
/* Updates the stored lists. The engine calls this after the last command of each entry, and so does a raise of the level. */
int fsm_peering_lists_update(struct fsm *f);
int fsm_peering_list_store(struct fsm *f, const struct peering *p, struct blob list);
/* Appends a peer_list. */
int peering_list_encode(struct db *db, const struct peering *p, struct blob shard_hashes,
                        const char *own_addresses, struct buf *out);
/* Appends a shard. Needs LEVEL_31. */
int peering_shard_encode(struct db *db, const char *peer_id, size_t number, struct buf *out);

/* At level 30, a list and its shards are computed from the users. */
struct peering_export {
    struct buf list; /* a peer_list */
    struct buf shards[PEER_SHARDS];
    int64_t users_count, omitted_count;
};
/* The caller calls peering_export_fini, also after an error. */
int peering_export_build(struct db *db, const struct peering *p, struct peering_export *ret);
void peering_export_fini(struct peering_export *e);
int fsm_peering_lists_update_30(struct fsm *f);

/* --- host --- */

int fsm_guests_sync_teams(struct fsm_ctx *x, const struct peering *p,
                          const struct peer_list_view *list);
int fsm_guests_sync_shard(struct fsm_ctx *x, const struct peering *p,
                          const struct peer_list_view *list, unsigned number,
                          const struct peer_shard *shard);
/* Makes the guests' roles and the expiry of their devices follow the peer's row. */
int fsm_guests_apply_terms(struct fsm_ctx *x, const struct peering *p);
/* Refuses the command if the user is a guest. `action` completes "cannot ... guest hq:ana". */
int fsm_guest_refuse(struct fsm_ctx *x, const char *user_id, const char *action);
/* Refuses the command if the team belongs to a peer. */
int fsm_guest_team_refuse(struct fsm_ctx *x, const char *team_id);

/* --- the exchange --- */

struct peering_caller {
    const struct pki_key *key;
    struct blob leaf, issuer;
    int64_t now_ms;
    bool no_wait;
    bool wants_list; /* even if the stored one is current */
};
/* Appends the peer_request of a host. */
int peering_request_build(struct db *db, const struct peering *p,
                          const struct peering_caller *caller, struct buf *out);
/* Whether every poll that can still be open has asked for new signatures. */
bool peering_refresh_is_overdue(const struct peering *p, int64_t now_ms);

/* The newest statement that a quorum of the home cluster has signed. */
struct peering_witness {
    const struct fsm_witness *what; /* NULL: none yet */
    const struct merkle *tree;
    struct blob statement;
    struct mp_list signatures;
    bool recent; /* the signatures are only seconds old */
};
enum peering_reply {
    PEERING_REPLY_READY,
    PEERING_REPLY_UNCHANGED,   /* the host is up to date, or ahead of this authority */
    PEERING_REPLY_NEEDS_QUORUM /* the response needs new signatures */
};
/* Appends a peer_response if the result is PEERING_REPLY_READY. */
int peering_response_build(struct fsm *f, const struct peering *p, const struct peer_poll *poll,
                           const struct peering_witness *witness, struct buf *out,
                           enum peering_reply *ret);

#endif
