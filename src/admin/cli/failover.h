/* Sends an API request to the first address of a context at which an authority answers. */
#ifndef RAP_ADMIN_CLI_FAILOVER_H
#define RAP_ADMIN_CLI_FAILOVER_H

#include "admin/cli/remote.h"

struct api_request {
    const char *method, *path;
    struct blob body;
    const char *key; /* the Idempotency-Key; NULL: none */
    uint32_t timeout_ms;
};

/* Sends a request to c->remote->via and sets c->remote->delivery. Returns what client_once returns. */
typedef int (*failover_send)(struct cli *c, const struct api_request *request, struct buf *doc);

/* Also keeps the context's learned addresses up to date. If no address works, returns the answer of an authority, or
 * else the failure of the first address that the user logged in at. */
int failover_request(struct cli *c, const struct api_request *request, failover_send send,
                     struct buf *doc);

/* Warns if the cluster has several authorities and only one of them serves the API. */
void failover_warn_of_single_api(struct cli *c);

#endif
