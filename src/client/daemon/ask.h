/* One question to this host's node, on the socket for every user; blocks until the answer. */
#ifndef RAP_ADMIN_USE_ASK_H
#define RAP_ADMIN_USE_ASK_H

#include "wire/messages/access_msg.h"

/* raw: initialised by the caller; ret holds views into it. 0 when there is an answer, whatever it says;
 * -ERR_UNREACHABLE: no node runs here, -ERR_DENIED: this user may not, -ERR_TIMEOUT. */
int ask_node(const char *data_dir, const struct access_request *rq, uint32_t timeout_ms,
             struct buf *raw, struct access_answer *ret, struct errmsg *em);
/* The same on a connected socket, which it closes. If rq is NULL, it sends an empty frame and sets only `raw`. */
int ask_node_on(int fd, const struct access_request *rq, uint32_t timeout_ms, struct buf *raw,
                struct access_answer *ret, struct errmsg *em);

/* Returns a connection to the node for a sandboxed child (ACCESS_CONFINE), or an error. */
int ask_connect_confined(const char *data_dir, uint32_t timeout_ms, struct errmsg *em);

#endif
