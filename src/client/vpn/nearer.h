/* Whether this host knows a nearer way into a network than the tunnel there: from the beginning, or since it came to another network,
 * such as a café's, that has the same addresses. */
#ifndef RAP_ADMIN_USE_NEARER_H
#define RAP_ADMIN_USE_NEARER_H

#include "base/net/routes.h"

#include <uv.h>

struct nearer_config {
    uv_loop_t *loop;
    const char *device, *network; /* the tunnel, and where it leads: "10.20.0.0/16" */
    void *data;
    /* Called on each change, and first inside nearer_open. way NULL: there is no nearer way any more. */
    void (*found)(void *data, const struct route_line *way);
};
/* Watches for as long as this process lives. */
void nearer_open(const struct nearer_config *cfg);

#endif
