/* `rap access explain`: the evaluator's decision for one subject and resource, as far as the caller may know it. */
#ifndef RAP_AUTHORITY_NOUN_EXPLAIN_H
#define RAP_AUTHORITY_NOUN_EXPLAIN_H

#include "authority/state/fsm.h"

/* The exchange with the serving node (wire/messages/probe_msg.h). */
struct explain_probe {
    uint32_t timeout_ms;
    /* Until has_ended, the explanation fills these in if it needs a probe. The caller then asks the node, and repeats the call. */
    struct buf ask;
    struct uuid node_id;
    bool has_ended;
    int rc;
    struct blob answer;
};

struct explain_query {
    struct blob device_key; /* of the caller; empty: root on the local socket */
    struct blob args;       /* the document {user, resource, account, at, refused, probe, node} */
    struct blob checks;     /* the document of observation_put_checks; may be empty */
    struct explain_probe *probe; /* NULL: no node can be asked */
    int64_t now_ms;
};

/* Writes the answer of the method access.explain. */
int access_explain(struct fsm *f, const struct explain_query *query, struct mp_writer *w,
                   struct errmsg *em);

#endif
