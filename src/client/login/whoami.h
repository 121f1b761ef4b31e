/* Who somebody on this host is to the cluster, and what they may use: asked by a program that runs for long. */
#ifndef RAP_ADMIN_USE_WHOAMI_H
#define RAP_ADMIN_USE_WHOAMI_H

#include "client/login/device.h"

#include <uv.h>

struct whoami {
    const char *data_dir; /* stays as it is until the answer */
    const struct device *device;
    struct uuid node_id; /* of this host */
};
/* On a thread. Once, later: rc 0 and what `rap whoami -o json` shows, a view; or why there is none. */
typedef void (*whoami_told)(void *data, int rc, struct blob doc);
void whoami_ask(uv_loop_t *loop, const struct whoami *who, whoami_told cb, void *data);

#endif
