/* `rap connect` to a subnet or an exit node, with --share, --keep and --kill-switch. */
#include "admin/cli/access/cli_connect.h"

#include "admin/cli/access/cli_contexts.h"
#include "admin/cli/vpn/cli_keep.h"
#include "admin/cli/vpn/cli_kill_switch.h"
#include "admin/cli/vpn/tunnel_watch.h"

#include "client/tunnel/tunnel.h"
#include "client/vpn/nearer.h"
#include "client/vpn/network.h"

#include <signal.h>
#include <sys/prctl.h>

static bool is_unusable(const struct connection *n)
{
    return n->network[0] == '\0' && n->no_ipv6[0] != '\0';
}

void connect_subnet_report(const struct connection *n)
{
    if (n->keeper != NULL && n->device[0] != '\0') {
        keeper_set_ipv6(n->keeper, n->reported6 ? n->network6 : "");
        keeper_stalled(n->keeper, n->unled && !is_unusable(n) ? "the subnet has no active router"
                                  : n->lost ? "the path to the subnet router was lost; reconnecting"
                                  : is_unusable(n) ? n->no_ipv6
                                                   : NULL);
    }
}

/* What this host knows a nearer way to stays with that. */
static void on_nearer(void *data, const struct route_line *way)
{
    const struct connection *n = data;
    char text[ROUTE_TEXT_MAX];
    if (way == NULL) {
        cli_note(n->c, "all of %s is routed through %s again", n->resource, n->device);
        return;
    }
    route_format(way, text);
    cli_note(n->c,
             "%s stays routed through %s because this host has a local route for it. To reach a "
             "host of %s in that range, run `sudo ip route add ADDRESS dev %s`",
             text, way->device, n->resource, n->device);
}

static void on_network(void *data, const char *device, const char *network)
{
    struct connection *n = data;
    n->internet = vpn_is_internet(blob_str(network));
    (void)snprintf(n->device, sizeof n->device, "%s", device);
    (void)snprintf(n->network, sizeof n->network, "%s",
                   vpn_is_ipv6_only(blob_str(network)) ? "" : network);
    tunnel_watch_set_device(n->watch, device, n->internet);
    if (n->keeper != NULL) {
        keeper_reached(n->keeper, device, n->network);
        n->unled = true;
        connect_subnet_report(n);
    }
}

static void note_ipv6(const struct connection *n)
{
    if (n->reported6 && n->internet) {
        cli_note(n->c, "IPv6 internet traffic is routed through exit node %s", n->resource);
    } else if (n->reported6) {
        cli_note(n->c, "subnet %s is routed through %s", n->network6, n->device);
    } else if (n->no_ipv6[0] != '\0' && n->internet) {
        cli_note(n->c, "IPv6 internet traffic is refused: %s", n->no_ipv6);
    } else if (n->no_ipv6[0] != '\0') {
        cli_note(n->c, "warning: %s is not reachable over IPv6: %s", n->resource, n->no_ipv6);
    }
}

static void on_ipv6(void *data, const struct ip6_prefix *routed, const char *why)
{
    struct connection *n = data;
    n->network6[0] = '\0';
    if (routed->length != 0) {
        ip6_prefix_format(routed, n->network6);
    }
    n->reported6 = false;
    (void)snprintf(n->no_ipv6, sizeof n->no_ipv6, "%s", why);
    tunnel_watch_set_unusable(n->watch, is_unusable(n) ? why : "");
    connect_subnet_report(n);
    if (n->was_led) {
        note_ipv6(n);
    }
}

static void on_routes_ipv6(void *data, bool routed)
{
    struct connection *n = data;
    if (!routed || n->reported6 || n->network6[0] == '\0') {
        return;
    }
    n->reported6 = true;
    if (n->was_led) {
        connect_subnet_report(n);
        note_ipv6(n);
    }
}

static void put_prefix(struct util_body *b, const char *key, const char *prefix)
{
    if (prefix[0] == '\0') {
        mp_doc_key(&b->w, &b->d, key);
        mp_put_nil(&b->w);
    } else {
        mp_doc_str(&b->w, &b->d, key, prefix);
    }
}

static void print_connected(const struct connection *n)
{
    const char *network6 = n->reported6 ? n->network6 : "";
    if (n->c->json) {
        struct util_body b;
        util_body_begin(&b);
        mp_doc_str(&b.w, &b.d, "resource", n->resource);
        put_prefix(&b, "network", n->network);
        put_prefix(&b, "network6", network6);
        mp_doc_str(&b.w, &b.d, "device", n->device);
        out_doc(n->c, util_body_end(&b));
        util_body_fini(&b);
    } else if (n->network[0] == '\0' || n->internet || !n->reported6) {
        fprintf(n->c->out, "%s\n", n->network[0] == '\0' ? n->network6 : n->network);
    } else {
        fprintf(n->c->out, "%s\n%s\n", n->network, network6);
    }
    fflush(n->c->out);
}

static void on_network_connected(void *data)
{
    struct connection *n = data;
    const char *device = n->device;
    const char *network = n->network;
    n->was_led = true;
    n->unled = false;
    connect_subnet_report(n);
    cli_kill_switch_connected();
    print_connected(n);
    if (n->keeper == NULL && n->share == NULL) {
        path_watch_start(&n->path, &n->loop, n->c, n->resource);
    }
    const char *by = n->keeper == NULL ? "Ctrl-C" : "`rap disconnect`";
    if (n->internet) {
        cli_note(n->c, "internet traffic is routed through exit node %s (%s); disconnect with %s",
                 n->resource, device, by);
        note_ipv6(n);
        return;
    }
    if (network[0] == '\0') {
        cli_note(n->c, "subnet %s is routed through %s; disconnect with %s",
                 n->reported6 ? n->network6 : n->resource, device, by);
        return;
    }
    cli_note(n->c, "subnet %s is routed through %s; disconnect with %s", network, device, by);
    note_ipv6(n);
    nearer_open(&(struct nearer_config){
        .loop = &n->loop, .device = n->device, .network = network, .data = n, .found = on_nearer});
}

static void on_silent(void *data, unsigned gateways)
{
    const struct connection *n = data;
    tunnel_watch_set_silent(n->watch, gateways);
}

static void on_led(void *data, bool led)
{
    struct connection *n = data;
    tunnel_watch_set_active(n->watch, led);
    if (!n->was_led) {
        return;
    }
    n->unled = !led;
    connect_subnet_report(n);
    struct kill_switch engaged;
    if (!led && n->internet && kill_switch_read(&engaged)) {
        cli_note(n->c, "%s has no active exit node; the kill switch blocks internet traffic",
                 n->resource);
        return;
    }
    cli_note(
        n->c,
        led ? "%s is reachable again"
        : n->internet
            ? "%s has no active exit node; traffic uses the default route until one is available"
            : "%s has no active router; waiting for failover",
        n->resource);
}

static void on_policies(void *data, const char *described, const char *unheeded)
{
    const struct connection *n = data;
    if (described[0] == '\0') {
        cli_note(n->c, "route policies no longer restrict %s", n->resource);
    } else {
        cli_note(n->c, "route policies of %s (the first match applies): %s", n->resource,
                 described);
    }
    if (unheeded[0] != '\0') {
        cli_note(n->c, "routes that should bypass the tunnel are rejected: %s", unheeded);
    }
}

static void on_dns_note(void *data, const char *text)
{
    const struct connection *n = data;
    cli_note(n->c, "%s", text);
}

/* The host takes the tunnel back with the process. */
static void on_network_ended(void *data, int rc, const char *detail)
{
    struct connection *n = data;
    if (rc == -ERR_CONFLICT && n->keeper == NULL && n->device[0] == '\0' &&
        keep_has_tunnel(n->resource)) {
        exit(cli_fail(n->c, rc, "run `rap kept` to see its status, or `rap disconnect` to close it",
                      "%s already has a persistent connection on this host", n->resource));
    }
    struct context_names all;
    context_names(&all);
    if (rc == -ERR_CONFLICT && n->device[0] == '\0' && all.count > 1 &&
        strstr(detail, "already has a tunnel to this subnet") != NULL) {
        exit(cli_fail(n->c, rc, "close the other tunnel first; `rap status` lists the tunnels",
                      "cannot connect to %s in cluster %s: this host already has a tunnel to the "
                      "same address range, which may lead to a subnet of another cluster",
                      n->resource, n->use.cluster_name));
    }
    exit(use_failed(n->c, rc, detail));
}

static void end_network(void *data)
{
    const struct connection *n = data;
    fflush(n->c->out);
    exit(CLI_OK);
}

/* The resource turns out to be a subnet only when the session opens. The local port has no connection yet. */
static void enter_network(struct connection *n)
{
    n->ended = true;
    port_close(&n->port);
    n->warning.tunnel = NULL;
    tunnel_close(n->tunnel);
    n->ending.end = end_network;
    n->watch = tunnel_watch_open(
        &(struct tunnel_watch_config){.c = n->c,
                                      .loop = &n->loop,
                                      .login = &n->use.device,
                                      .resource = n->resource,
                                      .owner = n->share != NULL    ? TUNNEL_SITE_LINK
                                               : n->keeper != NULL ? TUNNEL_PERSISTENT
                                                                   : TUNNEL_FOREGROUND,
                                      .data = n,
                                      .connected = on_network_connected,
                                      .routes_ipv6 = on_routes_ipv6});
    network_open(&(struct network_config){.loop = &n->loop,
                                          .data_dir = n->c->data_dir,
                                          .device = &n->use.device,
                                          .node_id = n->use.node_id,
                                          .resource = n->resource,
                                          .share = n->share,
                                          .data = n,
                                          .opened = on_network,
                                          .silent = on_silent,
                                          .led = on_led,
                                          .policies = on_policies,
                                          .ipv6 = on_ipv6,
                                          .note = on_dns_note,
                                          .way = connect_on_way,
                                          .ended = on_network_ended});
}

static int no_network(const struct connection *n)
{
    char next[RESOURCE_TEXT_MAX * 2 + 128];
    const char *protocol = tunnel_protocol(n->tunnel);
    if (strcmp(protocol, "ssh") == 0) {
        (void)snprintf(next, sizeof next, "rap ssh %s", n->c->operands[0]);
    } else if (strcmp(protocol, "rdp") == 0 || strcmp(protocol, "vnc") == 0) {
        (void)snprintf(next, sizeof next, "rap desktop %s", n->c->operands[0]);
    } else {
        (void)snprintf(next, sizeof next,
                       "run `rap connect %s` to open a local port, or `rap names` to see its "
                       "permanent local name",
                       n->c->operands[0]);
    }
    return cli_fail(n->c, -ERR_INVALID, next,
                    "--keep applies only to subnets, and %s is a single service", n->resource);
}

bool connect_subnet_opened(struct connection *n)
{
    const bool network = strcmp(tunnel_protocol(n->tunnel), "network") == 0;
    const struct blob leased = blob_str(tunnel_leased_network(n->tunnel));
    if (n->kill_switch && (!network || !vpn_is_internet(leased))) {
        n->rc = cli_kill_switch_not_an_exit(n->c, n->resource);
        connect_close(n);
        return true;
    }
    if (n->keep || (n->keeper != NULL && !network)) {
        n->may_keep = network;
        n->rc = network ? CLI_OK : no_network(n);
        connect_close(n);
        return true;
    }
    if (network) {
        enter_network(n);
    }
    return network;
}

static int check_keep(const struct connection *n)
{
    static const char *const others[] = {"port", "socket", "stdio", "via", "as", "share"};
    char next[RESOURCE_TEXT_MAX + 32];
    (void)snprintf(next, sizeof next, "rap connect %.*s --keep", RESOURCE_TEXT_MAX,
                   n->c->operands[0]);
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        if (cli_get(n->c, others[i]) != NULL) {
            return cli_usage(n->c, next,
                             "--keep applies only to subnets and cannot be combined with --%s",
                             others[i]);
        }
    }
    return n->c->rest == NULL
               ? CLI_OK
               : cli_usage(n->c, next, "--keep applies only to subnets and cannot run a program");
}

static int check_kill_switch(struct cli *c)
{
    static const char *const others[] = {"port", "socket", "stdio", "via", "as", "share"};
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        if (cli_get(c, others[i]) != NULL) {
            return cli_usage(c, NULL, "--kill-switch cannot be combined with --%s", others[i]);
        }
    }
    return c->rest == NULL ? CLI_OK : cli_usage(c, NULL, "--kill-switch cannot run a program");
}

int connect_subnet_parse(struct connection *n)
{
    n->share = cli_get(n->c, "share");
    n->keep = cli_get(n->c, "keep") != NULL;
    n->kill_switch = n->keeper != NULL ? keeper_has_kill_switch(n->keeper)
                                       : cli_get(n->c, "kill-switch") != NULL;
    const int rc = n->keep ? check_keep(n) : CLI_OK;
    return rc == CLI_OK && n->kill_switch ? check_kill_switch(n->c) : rc;
}

int connect_subnet_begin(struct connection *n)
{
    int rc = CLI_OK;
    if (n->keeper != NULL) {
        rc = keeper_check(n->keeper, n->c, &n->use);
    } else if (n->kill_switch) {
        rc = cli_kill_switch_begin(n->c, &n->use, n->resource, false);
    }
    if (rc == CLI_OK && n->share != NULL) { /* shared access uses no user's device key */
        device_fini(&n->use.device);
        n->use.device = (struct device){.cluster_id = n->use.cluster_id};
        n->c->as_host = false; /* a login would not help */
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    }
    return rc;
}

void connect_subnet_finish(struct connection *n)
{
    if (n->keep && n->rc == CLI_OK) {
        n->rc = n->may_keep
                    ? keep_begin(n->c, &n->use, n->resource)
                    : cli_fail(n->c, -ERR_CANCELED, "run the command again", "nothing was changed");
    }
    if (n->keep && n->rc != CLI_OK) {
        keep_failed(n->c, n->resource);
    }
}
