/* Decides when `rap connect` to a subnet or exit node has succeeded, and watches the host afterwards.
 *
 *   waiting ── a gateway is active, and the host routes into the tunnel ──> connected: warns of a bypass
 *      └────── the deadline passes ──> the process exits with the reason
 *
 * The watch lasts as long as the process. */
#ifndef RAP_ADMIN_CLI_TUNNEL_WATCH_H
#define RAP_ADMIN_CLI_TUNNEL_WATCH_H

#include "admin/cli/cli.h"
#include "client/login/device.h"

#include <uv.h>

enum tunnel_owner {
    TUNNEL_FOREGROUND, /* ends if no gateway becomes active, and at a logout */
    TUNNEL_PERSISTENT, /* waits for a gateway without a limit */
    TUNNEL_SITE_LINK, /* the same, and carries other hosts' traffic, so this host's routing is not checked */
};

struct tunnel_watch_config {
    struct cli *c;
    uv_loop_t *loop;
    const struct device *login;
    const char *resource;
    enum tunnel_owner owner;
    void *data;
    void (*connected)(void *data); /* called once */
    /* Whether the kernel sends the IPv6 prefix into the tunnel. Called before `connected`, and after each later check. */
    void (*routes_ipv6)(void *data, bool routed);
};

struct tunnel_watch;

struct tunnel_watch *tunnel_watch_open(const struct tunnel_watch_config *cfg);
/* A gateway has answered, and the TUN device exists. */
void tunnel_watch_set_device(struct tunnel_watch *w, const char *device, bool exit_node);
/* The tunnel carries nothing although a gateway is active, for this reason. "": that is over. */
void tunnel_watch_set_unusable(struct tunnel_watch *w, const char *why);
void tunnel_watch_set_active(struct tunnel_watch *w, bool active);
/* The number of gateways that have not responded. */
void tunnel_watch_set_silent(struct tunnel_watch *w, unsigned gateways);

#endif
