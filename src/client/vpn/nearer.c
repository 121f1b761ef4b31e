#include "client/vpn/nearer.h"

#include "base/file.h"
#include "wire/messages/vpn_msg.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>

#define ROUTES_MAX (1u << 20)
#define SETTLED_MS 500 /* a network that is joined or left changes several routes */

struct nearer {
    struct nearer_config cfg;
    struct route_line tunnel, way; /* way.mask 0: none */
    uv_poll_t changes;
    uv_timer_t settled;
};

static void look(struct nearer *n)
{
    struct route_line way = {.mask = 0};
    struct buf routes;
    buf_init(&routes, ROUTES_MAX);
    if (file_read("/proc/net/route", &routes, NULL) == 0) {
        if (!routes_nearer(buf_cstr(&routes), &n->tunnel, &way)) {
            way = (struct route_line){.mask = 0};
        }
        if (way.base != n->way.base || way.mask != n->way.mask ||
            strcmp(way.device, n->way.device) != 0) {
            n->way = way;
            n->cfg.found(n->cfg.data, way.mask == 0 ? NULL : &n->way);
        }
    }
    buf_fini(&routes);
}

static void on_settled(uv_timer_t *t)
{
    look(t->data);
}

static void on_change(uv_poll_t *p, int status, int events)
{
    struct nearer *n = p->data;
    char room[8192];
    int fd = -1;
    (void)status;
    (void)events;
    (void)uv_fileno((const uv_handle_t *)p, &fd);
    while (recv(fd, room, sizeof room, MSG_DONTWAIT) > 0) { /* what it was stands in the table */
    }
    (void)uv_timer_start(&n->settled, on_settled, SETTLED_MS, 0);
}

void nearer_open(const struct nearer_config *cfg)
{
    struct vpn_network v;
    const struct sockaddr_nl groups = {
        .nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_ROUTE | RTMGRP_IPV4_IFADDR | RTMGRP_LINK};
    struct nearer *n = xcalloc(1, sizeof *n);
    if (vpn_network_parse(blob_str(cfg->network), &v, NULL) != 0) {
        free(n);
        return;
    }
    *n = (struct nearer){.cfg = *cfg, .tunnel = {.base = v.base, .mask = v.mask}};
    (void)snprintf(n->tunnel.device, sizeof n->tunnel.device, "%s", cfg->device);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&groups, sizeof groups) == 0) {
        CHECK(uv_timer_init(cfg->loop, &n->settled) == 0);
        CHECK(uv_poll_init(cfg->loop, &n->changes, fd) == 0);
        n->settled.data = n->changes.data = n;
        (void)uv_poll_start(&n->changes, UV_READABLE, on_change);
    }
    look(n);
}
