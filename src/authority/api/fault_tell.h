/* One step of a fault, told to several nodes at once (fault_tell.c). */
#ifndef RAP_AUTHORITY_FAULT_TELL_H
#define RAP_AUTHORITY_FAULT_TELL_H

#include "authority/api/call_impl.h"
#include "authority/node_api/reach.h"

#define FAULT_END_MS 1000 /* the deadline of a FAULT_END */

struct fault_round;
struct fault_told {
    struct fault_round *round;
    struct uuid node_id;
    struct buf ask; /* an encoded fault_ask */
    struct reach reach;
    int rc;
    char detail[sizeof(struct errmsg)];
};

struct fault_round {
    struct authority *a;
    struct pending_call *pc; /* that waits for it; NULL: nobody does */
    /* Once, on a later turn; the round is freed afterwards. */
    void (*done)(struct fault_round *r);
    struct buf doc; /* the caller's */
    uint32_t deadline_ms;
    int64_t until_ms; /* the caller's */
    size_t count, left;
    struct fault_told nodes[];
};

/* Whom to tell, this node among them or not, and what the caller wants. */
struct fault_told_to {
    struct authority *a;
    struct pending_call *pc;
    void (*done)(struct fault_round *r); /* NULL: nobody wants to know */
    const struct mp_list *nodes;         /* of id */
    const struct fault_ask *ask;
    struct blob
        fault_ids; /* one id for each of `nodes`, as its ask's fault_id; empty: all get the same ask */
    struct blob doc; /* copied */
    int64_t until_ms;
    uint32_t deadline_ms;
};
void fault_tell(const struct fault_told_to *to);

/* The first node that did not do it, by name and with its words; NULL: all did. */
const struct fault_told *fault_tell_refusal(const struct fault_round *r, struct errmsg *em);
/* "n1, n2": the nodes that did not answer. */
void fault_tell_silent(const struct fault_round *r, char *out, size_t size);

#endif
