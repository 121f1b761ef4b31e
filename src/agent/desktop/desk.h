/* Between a person's page and the worker of a desktop: batches go through as they are, each is counted, and what nobody takes in time is
 * dropped or held, as its channel says (wire/messages/workspace_batch.h). Of a batch 16 bytes are read, and nothing inside, but for the digest of
 * the certificate that a server showed, and whether a worker said that it ends. Of one that ends without a word, the page hears here.
 *
 *     duct ── socketpair ── desk ── worker
 */
#ifndef RAP_AGENT_WORKSPACE_DESK_H
#define RAP_AGENT_WORKSPACE_DESK_H

#include "agent/desktop/adapter.h"

#include <uv.h>

struct desk;
struct desk_config {
    uv_loop_t *loop;
    struct adapters *adapters; /* outlives the desk */
    struct adapter_binding binding;
    int worker;     /* a non-blocking stream of batches, which is taken, also on an error */
    unsigned shuts; /* enum batch_way: the clipboard does not go there */
    void *data;
    void (*shown)(void *data, const uint8_t sha256[32]); /* the server's certificate; may be NULL */
    void (*ended)(void *data);                           /* once, when all is closed */
};
/* *ret_fd: for the page, a non-blocking stream. It ends when the worker does; when it is closed, the worker ends. -ERR_IO, -ERR_BUSY. */
int desk_open(const struct desk_config *cfg, int *ret_fd, struct errmsg *em);

#endif
