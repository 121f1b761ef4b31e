/* What the files of this module share. Nobody outside includes it. */
#ifndef RAP_AUTHORITY_AUTHORITY_IMPL_H
#define RAP_AUTHORITY_AUTHORITY_IMPL_H

#include "authority/authority.h"
#include "base/budget.h"
#include "authority/consensus/core.h"
#include "authority/recovery/fence.h"
#include "authority/state/prepare.h"
#include "authority/state/query.h"
#include "authority/consensus/raft_io.h"
#include "base/table.h"

#include <sys/queue.h>

#define TICK_MS 50
#define RECONCILE_MS 200
#define FORWARD_TIMEOUT_MS 3000

/* --- raft over the fabric (raft_net.c) --- */
struct raft_peer {
    struct authority *a;
    raft_id id;
    struct uuid node_id;
    struct fabric_stream *streams[2]; /* ours to it, [1] for images; NULL until needed */
    struct fabric_stream *in[2]; /* its to us, likewise; a new one takes the place of the old */
    uint64_t image_until_ms;     /* one is believed in flight until then */
    bool other_epoch;            /* it spoke of one since we last asked it */
    UT_hash_handle hh;
};
struct raft_net_fabric {
    struct raft_net base;
    struct authority *a;
    struct raft_peer *peers;
    struct raft_image_work *preparing; /* raft_net_image.c; NULL: nothing */
    struct raft_peer *image_from;      /* whose image is on its way to us: one at a time */
    raft_id
        shown[RAFT_MSG_SERVERS_MAX]; /* voters, by the configuration that this node started with */
    size_t shown_count;
};

/* Work for the end of this loop turn, in order. */
struct deferred {
    void (*cb)(void *arg);
    void *arg;
    STAILQ_ENTRY(deferred) link;
};
STAILQ_HEAD(deferred_list, deferred);

/* Who was an active member at which state (authority_admits.c). */
struct admitted {
    struct uuid node_id;
    uint8_t fingerprint[PKI_HASH_BYTES];
    uint8_t digest[PKI_HASH_BYTES];
};

struct mirror;
struct serving;
struct calling;
struct upkeeping;
struct archiving;
struct authority {
    /* authority_call, for the rooms that api/ stands upon; call_internal asks by it. */
    void (*call)(struct authority *a, const struct authority_call *call);
    /* authority_person, for the parts that api/ depends on. */
    int (*admit_person)(struct authority *a, struct authority_call *call,
                        char ret_actor[AUTHORITY_ACTOR_MAX], struct errmsg *em);
    /* person_read_request, for the same reason. */
    int (*read_person)(struct authority *a, const struct person_call *c, char ret_method[48],
                       struct buf *args, bool *ret_dry_run, struct errmsg *em);
    /* authority_idp_key_is_new, for the same reason. */
    bool (*idp_key_is_new)(struct authority *a, struct blob token);
    struct authority_config cfg;
    char *dir;
    struct pki_key *issuer_key;
    struct buf issuer_der;                /* our issuing CA */
    struct buf leaf_der, leaf_issuer_der; /* what signs configurations */
    /* From applied state, read again when who decides changes: */
    struct buf root_der; /* of the cluster */
    uint8_t root_fingerprint[PKI_HASH_BYTES];
    struct buf voter_addresses;   /* text, comma-separated */
    struct admitted admitted[16]; /* by fingerprint: the last of each */

    struct mirror *mirror;
    struct mirror_check *mirror_check; /* under way */
    uint64_t mirror_check_at_ms;
    struct raft_store *store;
    struct raft_net_fabric net;
    struct raft_io_env io_env;
    struct raft_io io;
    struct core_env core_env;
    struct core *core;

    /* What rooms keep for themselves: node_api/serve.h, api/calls.h, maintenance/upkeep.h, audit_archive/archiving.h. */
    struct serving *serve;
    struct calling *calling;
    struct upkeeping *upkeep;
    struct archiving *archive;

    struct fsm *fsm;
    struct fence fence;

    uv_timer_t tick;
    uv_prepare_t flush; /* end of each loop turn: core_flush and what waits for applied state */
    uv_idle_t spin;     /* keeps the loop from blocking while a flush is wanted */
    bool flush_wanted;
    bool state_known;      /* state_is_known */
    uint64_t loaded_index; /* the end of the log when it was opened */
    bool applied_dirty;    /* entries were applied since the last flush */
    bool joins_dirty;      /* a join request was decided since the last flush */
    bool joins_new;        /* ... came */
    bool push_wanted;      /* some subscriber may be due */
    bool self_changed;     /* our own configuration says something else since the daemon got it */
    uint64_t config_seen;  /* config_index that directory and daemon know of */
    uint64_t last_reconcile_ms;
    uint64_t leader_since_ms; /* monotonic; 0 when not leader, or upgrading */
    uint64_t last_expire_ms;  /* monotonic */

    bool leaf_unrecorded;   /* renewed while upgrading */
    bool damaged_busy;      /* a command of heal_grant.c is under way */
    int64_t clock_ahead_ms; /* ahead of the leader's clock; of a majority's where those are known */

    struct deferred_list deferred;
    struct budget door;             /* what each source has asked for (api/door.c) */
    struct authority_counts counts; /* as of counted_ms */
    uint64_t counted_ms;            /* monotonic; 0 never */

    uint64_t leave_by_ms;
    int64_t alone_since_ms; /* wall clock; 0: a majority is in contact */
    bool leaving;           /* authority_close was called */
    bool closing;           /* leadership was handed over, if we had it */
    int open_handles;
    void (*close_cb)(void *data);
    void *close_data;
};

static inline struct db *state_db(const struct authority *a)
{
    return fsm_db(a->fsm);
}

int64_t authority_now_ms(const struct authority *a);
uint64_t authority_mono_ms(void);
/* Whether this source may have one more entry of that kind in the log (enum cmd_kind). */
bool authority_has_budget(struct authority *a, unsigned kind, struct blob who,
                          const struct budget_rate *rate);

/* authority_admits.c */
/* 0: this is the key that the applied state lists for this node, with an active membership; a certificate
 * alone, whoever signed it, is not enough to be served. -ERR_DENIED: it is not. -ERR_NO_QUORUM: it is not,
 * but the state here is not current, as after a start: the peer may ask again. */
int authority_admits(struct authority *a, const struct fabric_peer *peer);
/* As authority_admits, but a disabled member passes, too: it may hear what it is. */
int authority_tells(struct authority *a, const struct fabric_peer *peer);
/* In contact with the leader, or leading with a majority, and with all applied that was decided before this
 * term. A follower may still be a moment behind. */
bool authority_is_current(const struct authority *a);
/* Below the oldest live level, no query of the running product may touch the state (upgrading.c). That is also so
 * while a log is replayed from its first entry. Then the state is not known, leader_since_ms is 0, and no peer is
 * admitted. */
static inline bool authority_is_upgrading(const struct authority *a)
{
    return fsm_level(a->fsm) < LEVEL_OLDEST_LIVE;
}
/* Writes what the upgrade waits for. False without a quorum, because the log may then hold a raise that is not applied yet. */
bool upgrade_describe(const struct authority *a, char ret[AUTHORITY_UPGRADE_TEXT_MAX]);
/* After a start the state is that of the last image, or empty, until a majority has said how far the log counts.
 * Until then it is no answer to anybody: what it lacks may have been decided long ago. Once known it stays so,
 * also without a majority. */
static inline bool state_is_known(const struct authority *a)
{
    return a->state_known;
}
/* 0 if the state is known. Else a retryable error: -ERR_BUSY during an upgrade, or -ERR_NO_QUORUM. */
int state_check_known(const struct authority *a, struct errmsg *em);
/* Looks whether the state is known by now. */
void state_look(struct authority *a);
#define STATE_UNKNOWN_TEXT                                                                         \
    "the cluster state is not known yet, because this authority has not reached a quorum since it started"

/* authority_base.c */
struct pending_call;
/* A call the leader makes to itself or to the leader, in the name of `actor`. */
void call_internal(struct authority *a, const char *method, struct blob args,
                   const struct uuid *request_id, const char *actor_kind, const char *actor_id,
                   authority_call_cb cb, void *data);
/* As call_internal, in the name of the system and with a message as the arguments. */
void call_system(struct authority *a, const char *method, const struct msg_desc *kind,
                 const void *body, authority_call_cb cb, void *data);
/* The callback of a call whose answer nobody needs. */
void call_ignore(void *data, int rc, struct blob doc);

/* api/ops.c: what each mutation becomes. */
struct op_prepared {
    uint64_t kind;
    struct buf body;  /* encoded command body */
    struct buf extra; /* document merged into the answer, or empty */
    struct buf more;  /* document merged into a refusal by the preparation, or empty */
};
struct person_who;
struct op_input {
    struct blob args;
    const char *method;
    const char *actor_kind;
    const char *actor_id;
    const struct person_who *who; /* NULL: the caller is not a tenant */
    bool signed_by_actor;         /* a person, whose signature this authority has seen */
};
/* The refusal of a method that this program has never heard of; by it a member knows a leader that is older. */
#define NO_METHOD_TEXT "no method "
/* What a peer says where others reach it; empty when nobody can dial that (base/net/addr.h). */
struct blob peer_told_address(struct blob address);
/* -ERR_INVALID: the other authorities, being where this one is, cannot dial it. */
int peer_check_reach(const struct authority *a, const char *address, struct errmsg *em);

/* Keeps the authority from being closed under work of another thread. */
void authority_hold(struct authority *a);
void authority_release(struct authority *a);
/* --- authority_mirror.c --- */
void authority_mirror_open(struct authority *a);
void authority_mirror_tick(struct authority *a);
/* A check that is under way ends soon. */
void authority_mirror_stop(struct authority *a);

/* heal_grant.c: which enum recovery_verdict a member without a log gets. s: with its members. */
uint64_t heal_verdict(struct authority *a, const struct core_status *s, const struct uuid *from,
                      struct blob why);

#endif
