/* A limit that several users share (base/share.h), with the message for a user who exceeds it. */
#ifndef RAP_AGENT_ACCESS_QUOTA_H
#define RAP_AGENT_ACCESS_QUOTA_H

#include "base/err.h"

struct quota {
    const char *what; /* plural, as in "connections from this host" */
    uint64_t limit;
    uint64_t used; /* by all users */
    uint64_t mine; /* by the user who asks */
};

/* Returns 0 if the user may take one more, and -ERR_BUSY otherwise. */
int quota_check(const struct quota *q, struct errmsg *em);

#endif
