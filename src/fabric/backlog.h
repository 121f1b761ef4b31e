/* Packets of handshakes wait here until a turn of the loop has served everybody else, as connections do in the
 * backlog of listen(2): a step of a handshake costs a signature or its verification, a hundred times what a packet of
 * a live session does.
 *
 *     BEGUN   of handshakes that we accepted
 *     ASKED   Initials with a Retry token: their sender came again as we asked it to
 *     FRESH   other Initials
 *
 * What was begun is finished first, or a thousand nodes that come at once would all wait until all give up. Each kind
 * has its share of the turns, so that none keeps the others out.
 *
 * A client that has proved its address and cannot be served soon is told when to come. These times lie as far apart
 * as handshakes take here, so that a herd comes in order (source_limit.h keeps the time of each address). Pure: time
 * comes from the caller. */
#ifndef RAP_FABRIC_BACKLOG_H
#define RAP_FABRIC_BACKLOG_H

#include "base/net/addr.h"
#include "base/list.h"

#define BACKLOG_MAX 512 /* packets of each kind; with their Ethernet sizes 3/4 MiB */

enum backlog_kind { BACKLOG_BEGUN, BACKLOG_ASKED, BACKLOG_FRESH, BACKLOG_KINDS };

struct waiting {
    struct link link;
    uint32_t tag; /* of the packet's connection id; BEGUN packets need none */
};

struct backlog {
    struct {
        struct link head;
        size_t count;
    } of[BACKLOG_KINDS];
    unsigned turn;
    uint64_t taken_ns; /* when a packet was last taken while others waited; 0: none was */
    uint64_t gap_ns;
    uint64_t next_ns; /* the latest time that a client was told */
};

void backlog_init(struct backlog *b);
size_t backlog_count(const struct backlog *b);
bool backlog_is_full(const struct backlog *b, enum backlog_kind kind);
/* Whether the same client's Initial waits already: clients send it again after 0.15 s, then 0.3 s, ... */
bool backlog_has(const struct backlog *b, enum backlog_kind kind, uint32_t tag);
/* The backlog must not be full. */
void backlog_put(struct backlog *b, enum backlog_kind kind, uint32_t tag, struct waiting *w);
/* Takes the next packet, which is the caller's from then on. There has to be one (backlog_count). */
struct waiting *backlog_take(struct backlog *b, uint64_t now_ns);
/* 0: one more handshake can be served now. Else in how many milliseconds its client should come, a time that no other
 * client is given. */
uint32_t backlog_wait_ms(struct backlog *b, uint64_t now_ns);

#endif
