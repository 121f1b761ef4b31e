/* What a machine can say of a worker before people use it, and again at each start of the node: its program is one that only root can
 * change, it starts, it is shut in, it decodes a picture there, and a batch comes through. */
#ifndef RAP_AGENT_WORKSPACE_CHECK_H
#define RAP_AGENT_WORKSPACE_CHECK_H

#include "base/err.h"

#include <uv.h>

struct check_result {
    bool binary, supervisor, health_probe, payload;
    char sha256[65];
    char detail[160]; /* the first that does not pass, and why; "": all do */
};
struct check;
/* kind: "vnc" or "rdp". cb once, never inside this call, within 10 s. */
struct check *check_worker(uv_loop_t *loop, const char *kind,
                           void (*cb)(void *data, const struct check_result *r), void *data);
/* Before cb, which follows. */
void check_stop(struct check *c);

#endif
