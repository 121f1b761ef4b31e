/* An ingress node asks each authority once a second whether it can serve users (decision 0348). A connection alone does not show
 * that: the authority may be cut off from its quorum, or its HTTPS process may hang. */
#ifndef RAP_NODE_INGRESS_AUTHORITY_PROBES_H
#define RAP_NODE_INGRESS_AUTHORITY_PROBES_H

#include "node/front/front.h"

#define AUTHORITY_PROBE_SERVICE "web.ready"

enum probe_result {
    PROBE_NONE, /* no probe has ended since the authority connected */
    PROBE_SERVES,
    PROBE_REFUSES, /* it has no quorum, or its HTTPS process does not respond */
    PROBE_SILENT,
};

struct authority_probe {
    struct uuid id; /* nil: the slot is free */
    enum probe_result result;
    bool is_late; /* the call is from an earlier round, so `result` does not count for readiness */
    unsigned rounds_behind;   /* in which it refused while another authority served */
    struct fabric_call *call; /* NULL: none is in progress */
};

/* Starts zeroed, but for `n`. */
struct authority_probes {
    struct node *n;
    struct authority_probe of[AUTHORITIES_MAX];
    unsigned rounds_without_quorum;
    bool has_served;
};

/* Starts a round for the authorities of `listed`. To be called once a second. */
void authority_probes_round(struct authority_probes *all, const struct front_ingress *listed);
enum front_standing authority_probes_standing(const struct authority_probes *all,
                                              const struct uuid *id);
/* An authority is always connected to itself. */
bool authority_probes_connected(const struct authority_probes *all, const struct uuid *id);
/* Whether an authority serves. A short election does not change the answer. */
bool authority_probes_have_quorum(const struct authority_probes *all);
/* Cancels the calls, and forgets the results. */
void authority_probes_reset(struct authority_probes *all);

/* Answers the probes of ingress nodes while this node is an authority. */
void authority_probes_serve(struct node *n);

#endif
