/* The load that nodes report in their heartbeats. Only the leader has it, and it never enters the log. */
#ifndef RAP_AUTHORITY_LOAD_LIVE_H
#define RAP_AUTHORITY_LOAD_LIVE_H

#include "wire/mp.h"
#include "wire/node_msg.h"

struct authority;

struct load_seen {
    bool known;
    uint64_t at_ms; /* monotonic */
    struct load_report report;
};

/* A heartbeat without a plausible report makes the load unknown. */
void load_seen_store(struct load_seen *seen, const struct heartbeat *hb, uint64_t now_ms);
/* Writes the node's load as a document, or nil if the node has no current report. */
void load_put_node(struct authority *a, const struct uuid *node_id, struct mp_writer *w);
/* Writes the sum over all nodes with a current report, or nil if there are none. */
void load_put_cluster(struct authority *a, struct mp_writer *w);

#endif
