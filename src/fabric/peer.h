/* Who is where, and the sessions to them (peer.c, dial.c). */
#ifndef RAP_FABRIC_PEER_H
#define RAP_FABRIC_PEER_H

#include "base/list.h"
#include "base/table.h"
#include "fabric/fabric.h"
#include "fabric/flow/refit.h"
#include "fabric/timers.h"

#define PEER_ADDRS_MAX 8
#define PEER_TOLD_MAX 4

struct relay_queue;
struct session;

/* Getting a session of one kind (dial.c). */
#define RACE_MAX 4
struct race {
    struct session *direct[RACE_MAX], *relayed;
    unsigned begun;                      /* addresses of this round, tried or being tried */
    unsigned failures, relayed_failures; /* rounds in a row */
    uint64_t next_ns, next_relayed_ns;
    uint64_t told_ns; /* the other end is busy until then: dial_told */
};

struct peer {
    UT_hash_handle hh;
    bool rests; /* only a full sweep checks it; in the cache line of `hh` */
    struct fabric *f;
    struct link kept; /* in fabric->kept, with KEEP_USER */
    struct uuid id;
    struct addr addrs[PEER_ADDRS_MAX];
    size_t addr_count, addr_first;   /* the one that worked last */
    struct addr seen;                /* where its packets came from when it last dialled us */
    uint64_t seen_ns;                /* when a packet last came from there */
    struct addr told[PEER_TOLD_MAX]; /* by others, who reach it (where.c); a ring */
    size_t told_count;
    uint64_t ask_ns;           /* others are not asked before: where_ask */
    uint64_t refused_until_ns; /* it refused our key as revoked: the overlay does not dial before */
    unsigned keep;             /* KEEP_USER, KEEP_OVERLAY: who wants a session all the time */
    struct session *up[2][2];  /* [kind][dialled] */
    struct session *second[2]; /* accepted beside it: the dialler closes one of the two */
    struct race race[2];
    struct link waiting[2];
    size_t waiting_count;
    struct link parted[2]; /* streams whose session was lost: resume.c */
    size_t parted_count, parted_bytes;
    struct timer timer;
    int up_count;              /* control sessions reported up */
    struct uuid pin;           /* the only relay to use, and no direct way; nil: free choice */
    struct relay_queue *relay; /* what waits to go over it as a neighbour; NULL until needed */
    struct peer_refit refit;
    bool carries;   /* it brings us relayed packets: keep a data connection to it */
    bool eager;     /* a stream to it is, or was until lately: fabric_stream_to */
    bool resolving; /* fabric_peer_resolving */
};

enum peer_keep { KEEP_USER = 1, KEEP_OVERLAY = 2 };
struct peer *peer_find(struct fabric *f, const struct uuid *id);
struct peer *peer_get(struct fabric *f, const struct uuid *id);
/* Whether a peer that the user keeps a session with has this address. */
bool peer_is_kept_at(const struct fabric *f, const struct addr *from);
/* Whether the signed configuration gives the peer this address. */
bool peer_is_listed_at(const struct peer *p, const struct addr *a);
/* The session new streams should use, or NULL. */
struct session *peer_session(struct peer *p, bool bulk);
/* Whether the peer relays for everybody, by its role. */
bool peer_is_relay(const struct peer *p);
/* Whether the owner lets the direct way to the peer be taken. */
bool peer_may_direct(const struct peer *p);
/* What the owner allows at all: sessions with a peer, and streams of a service. */
bool peer_may_talk(const struct peer *p);
bool peer_may_use(struct fabric *f, const struct uuid *id, struct blob service);
/* Whether no way to the peer is allowed, neither the direct one nor one over a relay: waiting would not help. */
bool peer_is_forbidden(struct peer *p);
/* Whether somebody waits for a session of this kind, whatever way it goes. */
bool peer_is_awaited(const struct peer *p, bool bulk);
/* Whether a direct session of this kind is of use, be it only for packets that the peer relays. */
bool peer_is_wanted(const struct peer *p, bool bulk);
/* Streams that waited for a session of this kind go on in the one that there is. */
void peer_bind_waiting(struct peer *p, bool bulk);
/* Sees to it that there is, or will be, a session. */
void peer_want(struct peer *p, bool bulk);
void peer_session_up(struct session *ss);
void peer_session_end(struct session *ss, int rc);
/* Frees the peer when nothing needs it any more. */
void peer_release(struct peer *p);
void peer_clear_all(struct fabric *f);
/* Whether a neighbour leads to the peer. */
bool peer_has_relay(struct peer *p);
/* An identity, or a route, has come: dial what was wanted before. */
void peer_kick(struct peer *p);
void peer_kick_all(struct fabric *f);
/* This host is in another network: the pauses between tries mean nothing any more. */
void peer_hurry_all(struct fabric *f);

/* --- where.c --- */
void where_init(struct fabric *f);
/* None of the peer's addresses works: asks others, which may know more. */
void where_ask(struct peer *lost);

/* --- dial.c --- */
/* Where a peer may be found: how many addresses there are, and each of them, the best first. */
size_t peer_addresses(const struct peer *p);
const struct addr *peer_address(const struct peer *p, size_t i);
/* The peer has one address fewer. Streams that wait for it fail if no path is left. */
void dial_address_lost(struct peer *p);
/* Once a second: forgets `seen` when the peer has not been heard there for as long as streams wait for it. */
void dial_expire_seen(struct peer *p);
void dial_timer(struct timer *t);
void dial_arm(struct peer *p);
bool dial_is_busy(const struct peer *p, bool bulk);
/* Forgets earlier failures, which say nothing any more. */
void dial_anew(struct peer *p, bool bulk);
/* A session has ended: the next try waits a while, a short one if the session was stable. */
void dial_pause(struct peer *p, bool bulk, bool stable);
/* A direct data session was replaced. Its dialler dials again at once, ahead of the other end and of the relays. */
void dial_same_path(struct peer *p, bool dialled);
/* An eager stream was opened: a data connection that is missing or late is dialled now, whatever failed before. */
void dial_hurry(struct peer *p);
/* Dials the next address, though there is a data connection. The new one replaces it, if it comes up. */
void dial_beside(struct peer *p, bool relayed_too);
/* Cancels dial_beside, unless a handshake is complete, in which case the peer may have switched already. */
void dial_cancel_beside(struct peer *p);
void dial_stop(struct peer *p, bool bulk);
void dial_fail_waiting(struct peer *p, bool bulk, int rc);
/* ss is up, but both ends keep another session, which is up or will be. old: the session in its place so far. */
bool dial_is_lost(struct peer *p, struct session *ss, struct session *old);
void dial_won(struct peer *p, struct session *ss);
/* A session has ended that may have been one of the tries. */
void dial_ended(struct peer *p, struct session *ss, int rc);
/* With `full`, includes the peers that rest. Returns whether all peers rest now. */
bool peer_sweep(struct fabric *f, bool full);

#endif
