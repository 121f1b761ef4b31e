#include "agent/access/quota.h"

#include "base/share.h"

#include <inttypes.h>

int quota_check(const struct quota *q, struct errmsg *em)
{
    if (has_share(q->mine, q->used, q->limit)) {
        return 0;
    }
    if (q->used >= q->limit) {
        return errmsg_set(em, -ERR_BUSY, "the limit of %" PRIu64 " %s is reached", q->limit,
                          q->what);
    }
    return errmsg_set(em, -ERR_BUSY,
                      "you have %" PRIu64 " of at most %" PRIu64
                      " %s, and the rest is reserved for other users: close some of yours",
                      q->mine, q->limit, q->what);
}
