/* Configurations that this node keeps for others (decision 0083), in a file of their own, which may be deleted at any time: an
 * authority tells them anew. It cannot read them, and gives each to nobody but the node that it is of. */
#ifndef RAP_AGENT_COPIES_H
#define RAP_AGENT_COPIES_H

#include "fabric/fabric.h"

struct copies;
struct copies_config {
    uv_loop_t *loop;
    struct fabric *fabric;
    const char *path; /* copied */
    void *data;
    /* The authority that this node is connected to; false: none. */
    bool (*authority)(void *data, struct uuid *ret);
};
int copies_open(const struct copies_config *cfg, struct copies **ret, struct errmsg *em);
/* Frees it on a later turn. */
void copies_close(struct copies *c);
/* What a node that has lost the role may not keep. */
void copies_delete(const char *path);
/* Answers a node that asks for its own (service "copy"). */
void copies_answer(struct copies *c, struct fabric_request *rq, struct blob body);
/* How many there are, and up to which version an authority has told all of them. */
void copies_counts(struct copies *c, uint64_t *ret_count, uint64_t *ret_version);
/* The error of the last attempt to store a copy, or 0. */
int copies_error(const struct copies *c);

#endif
