/* Which way a session goes, and when it leaves one that is dead (path.c). */
#ifndef RAP_FABRIC_PATH_H
#define RAP_FABRIC_PATH_H

#include "base/list.h"
#include "fabric/fabric.h"
#include "fabric/relay/overlay.h"

#include <ngtcp2/ngtcp2.h>

#define NEAR_RTT_NS 1000000 /* a shorter round trip stays within a LAN */

struct peer;
struct session;

/* Who brought a relayed packet, and its place among those of its class that its source has sent. */
struct relay_arrival {
    struct uuid by;
    enum overlay_class class;
    uint64_t sequence;
};

enum path_outage {
    OUTAGE_NONE,
    OUTAGE_ONGOING, /* neither the direct path nor a relay delivers packets */
    OUTAGE_OVER,    /* a relay delivers again, and the direct path has not been tried since */
};

/* Which way a session goes, and what is known of that way (path.c). */
struct path_state {
    bool relayed;
    bool half_open;            /* counted among the relayed handshakes */
    uint8_t generation;        /* dialled: of our virtual address */
    bool waiting;              /* for an acknowledgement */
    bool genuine;              /* the packet being read had something in it */
    bool withdrawn;            /* accepted: the dialler was asked to leave this direct path */
    struct link opening;       /* in relay->openings, */
    struct uuid opener;        /* the neighbour that brought the handshake */
    struct uuid remote;        /* relayed: the other end's id */
    struct uuid via;           /* relayed: where our packets went last; nil: nowhere yet */
    struct relay_arrival came; /* relayed: the first packet, then the last genuine one */
    struct link parked;        /* in relay->parked: its queue is full */
    uint64_t since_ns;    /* what came before says nothing: this way, or its keep-alive, is new */
    uint64_t progress_ns; /* something of ours was acknowledged, or nothing was under way */
    uint64_t sample_ns;   /* the latest round trip, */
    uint64_t sampled_ns;  /* and when an acknowledgement gave it */
    uint64_t least_ns;    /* the shortest one: the library forgets its own at each migration */
    struct {              /* consecutive samples far above least_ns */
        uint64_t since_ns, least_ns;
        unsigned count;
    } slower;
    uint64_t carried_ns;  /* last packet relayed over it */
    uint64_t active_ns;   /* last data of a stream that is not routine, or its acknowledgement */
    struct uuid asked_by; /* accepted: who brought the last packet of another generation */
    uint8_t asked_generation; /* ... which may be a challenge, and no proof that the peer moved */
    struct uuid shunned;      /* accepted: nothing of ours arrives over this neighbour */
    uint64_t shortcut_at_ns, retreat_at_ns, redial_at_ns;
    uint64_t routes_ns; /* the routes moved then, and nothing has been acknowledged since; 0: no */
    uint64_t tried_ns;  /* the last retreat */
    unsigned tries;     /* retreats since something of ours was acknowledged */
    unsigned shortcut_failures, shortcut_address;
    uint64_t shortcut_ns; /* the last attempt to reach the peer directly */
    uint64_t early_ns;    /* the last such attempt ahead of the schedule */
    enum path_outage outage;
    bool was_direct; /* the session has had a direct path */
    uint32_t keepalive_ms;
    bool remeasuring; /* the round trip is measured again, by keep-alives in quick succession */
};

/* A virtual address: the node id as an IPv6 address, marked by a flow label the kernel never gives. */
void path_virtual(const struct uuid *id, uint8_t generation, struct addr *ret);
bool path_is_virtual(const void *sockaddr);
void path_virtual_id(const void *sockaddr, struct uuid *ret);
uint8_t path_virtual_generation(const void *sockaddr);
void path_fill(struct session *ss, const struct addr *remote, ngtcp2_path_storage *ps);
void path_init(struct session *ss, const struct addr *remote);
/* Logs, at debug level, what has become of the session's path. */
void path_log(const struct session *ss, const char *phrase);
/* Where the session's packets go now; who.address is where it began. */
void path_address(const struct session *ss, struct addr *ret);
/* After the library read a packet, wrote some, or moved. */
void path_settle(struct session *ss);
/* UINT64_MAX if the current path has not been measured. */
uint64_t path_shortest_round_trip_ns(const struct session *ss);
/* Whether every stream would continue in a new session. */
bool path_streams_can_resume(const struct session *ss);
/* Silence, or nothing acknowledged, for longer than a live path could be. */
bool path_is_suspect(const struct session *ss);
/* Nothing of ours is acknowledged; what comes from the other end may be as lively as ever. */
bool path_is_stalled(const struct session *ss);
/* An acknowledgement is late: too early to leave the path for that alone. */
bool path_is_late(const struct session *ss);
/* When path_is_late becomes true; UINT64_MAX if no acknowledgement is outstanding. */
uint64_t path_late_at(const struct session *ss);
/* A packet has been read; before last_rx_ns says so. */
void path_heard(struct session *ss, bool relayed);
/* Leave the direct way now, healthy or not. */
bool path_leave_direct(struct session *ss);
/* When path_tick wants to run next. */
uint64_t path_deadline(const struct session *ss);
/* How long to wait, after so many tries to leave a way that is dark, before the next one. */
uint64_t path_retreat_pause_ns(unsigned tries);
/* From the session's timer: leave a path that has died. */
void path_tick(struct session *ss);
/* The overlay's routes have changed. A relayed session that waits for an acknowledgement tries the new way at once,
 * instead of when its next probe is due: each is twice as far away as the one before. */
void path_routes_moved(struct session *ss);
/* The peer's own packet came this way. An accepted session answers where the last one came from. */
void path_came(struct session *ss, const struct relay_arrival *now);
/* Somebody wants the direct way now: the pauses between our own tries may be long by now. */
void path_want_direct(struct session *ss);
/* The direct way works for this session, so it is there for the peer's others. */
void path_direct_works(struct session *ss);
/* Once a second: try the direct way again, choose the keep-alive. */
void path_sweep(struct session *ss);
/* How often this end says something when there is nothing to say. */
void path_keepalive(struct session *ss);
void path_note_use(struct session *ss,
                   const struct fabric_stream *s); /* bytes of s have arrived, here or there */
/* Whether a new connection for data should expect losses that are not its own doing. */
bool path_is_far(const struct peer *p);
void path_validated(struct session *ss, const ngtcp2_path *path, bool ok);

#endif
