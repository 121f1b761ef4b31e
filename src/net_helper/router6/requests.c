#include "net_helper/router6/requests.h"

#include "net_helper/cidr.h"
#include "net_helper/incoming.h"
#include "net_helper/links6.h"
#include "net_helper/nftables/ruleset.h"
#include "net_helper/others.h"
#include "net_helper/request.h"
#include "net_helper/router6/rules.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#define NETWORKS6_MAX 64
#define SUBNET6_MIN_BITS 16
#define UPDATE_MS 500
#define UPDATE_PAUSE_FACTOR 20 /* a host with a full routing table is scanned less often */
#define REPORT_MAX (IP6_PREFIX_TEXT_MAX + PATH6_WHY_MAX + 32)

struct network6 {
    long long held_until_ms;
    struct path6 path;
    char reported[REPORT_MAX];
};

static int node_fd = -1;
static const char *tunnel6;
static struct network6 networks6[NETWORKS6_MAX];
static size_t networks6_count;
static long long update_due_ms;
static bool all_links_local;

void router6_begin(int fd, const char *tun)
{
    node_fd = fd;
    tunnel6 = tun;
}

static void report(struct network6 *n, const char *state, const char *why)
{
    char prefix[IP6_PREFIX_TEXT_MAX], text[REPORT_MAX];
    ip6_prefix_format(&n->path.prefix, prefix);
    (void)snprintf(text, sizeof text, "ipv6 %s %s %s", prefix, state, why);
    /* If the node's queue is full, the next update tries again. */
    if (strcmp(text, n->reported) != 0 &&
        send(node_fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT) >= 0) {
        memcpy(n->reported, text, sizeof text);
    }
}

static struct network6 *find_network6(const struct ip6_prefix *prefix)
{
    for (size_t i = 0; i < networks6_count; i++) {
        if (memcmp(&networks6[i].path.prefix, prefix, sizeof *prefix) == 0) {
            return &networks6[i];
        }
    }
    return NULL;
}

static void add_network6(const struct ip6_prefix *prefix)
{
    struct network6 added = {.path.prefix = *prefix};
    struct network6 *n = find_network6(prefix);
    if (n != NULL) {
        n->reported[0] = '\0';
    } else if (networks6_count < NETWORKS6_MAX) {
        networks6[networks6_count++] = added;
    } else {
        report(&added, "failed", "this host routes too many IPv6 prefixes");
    }
    update_due_ms = 0;
}

bool router6_request(char *const *words, int count)
{
    struct ip6_prefix prefix;
    unsigned ms;
    if (count == 1 && strcmp(words[0], "probe") == 0) {
        (void)send(node_fd, "ok ipv6", strlen("ok ipv6"), MSG_NOSIGNAL);
        return true;
    }
    if (count == 2 && strcmp(words[0], "links") == 0 &&
        (strcmp(words[1], "local") == 0 || strcmp(words[1], "by-ipv4") == 0)) {
        all_links_local = strcmp(words[1], "local") == 0;
        update_due_ms = 0;
        return true;
    }
    if (count < 2 || !ip6_prefix_parse(words[count - 1], &prefix) ||
        (prefix.length < SUBNET6_MIN_BITS && memcmp(&prefix, &ip6_internet, sizeof prefix) != 0)) {
        return false;
    }
    struct network6 *n = find_network6(&prefix);
    if (count == 2 && strcmp(words[0], "add") == 0) {
        add_network6(&prefix);
    } else if (count == 2 && strcmp(words[0], "forget") == 0) {
        if (n != NULL) {
            *n = networks6[--networks6_count];
            update_due_ms = 0;
        }
    } else if (count == 3 && strcmp(words[0], "hold") == 0 &&
               request_number(words[1], LINKS_ADDRESS_MAX_S * 1000, &ms)) {
        if (n != NULL && n->path.why[0] == '\0') {
            n->held_until_ms = links_now_ms() + incoming_remaining_ms(ms);
        }
    } else {
        return false;
    }
    return true;
}

unsigned router6_held_ms(void)
{
    const long long now_ms = links_now_ms();
    long long until_ms = now_ms;
    for (size_t i = 0; i < networks6_count; i++) {
        until_ms = networks6[i].held_until_ms > until_ms ? networks6[i].held_until_ms : until_ms;
    }
    return (unsigned)(until_ms - now_ms);
}

static void plan_network6(struct path6 *path, struct rules6 *rules, struct device_set *devices)
{
    if (!cidr_may_touch6(&path->prefix)) {
        (void)snprintf(path->why, sizeof path->why,
                       "this IPv6 prefix is not allowed on this host: root must add %s to " ALLOWED,
                       path6_is_exit(path) ? "::/0" : "the prefix");
        return;
    }
    path->all_links_local = all_links_local;
    path6_update(path, devices, &rules->local);
    if (path->why[0] == '\0' && path6_is_exit(path)) {
        rules->exit_node = true;
    } else if (path->why[0] == '\0') {
        rules->subnets.prefix[rules->subnets.count++] = path->prefix;
    }
}

/* Returns false, with the cause, if forwarding is not in effect. Each device is guarded for as long as it forwards. */
static bool start_forwarding6(struct rules6 *rules, struct device_set *devices,
                              char ret_why[PATH6_WHY_MAX])
{
    ipv6_enable_on(tunnel6);
    int rc = links6_route(LINKS_MAIN, tunnel6, &ip6_tunnel_range);
    if (rc != 0 && rc != -EEXIST) {
        (void)snprintf(ret_why, PATH6_WHY_MAX, "cannot add the tunnel's IPv6 route: %s",
                       rc == -EACCES ? "IPv6 is disabled on new interfaces" : strerror(-rc));
        return false;
    }
    forwarding6_reduce(devices);
    forwarding6_plan(devices, &rules->guard);
    if (rules6_apply(tunnel6, rules) != 0) {
        (void)snprintf(ret_why, PATH6_WHY_MAX, "cannot set up the IPv6 firewall: %s", nft_error());
        return false;
    }
    rc = forwarding6_enable(devices);
    if (rc != 0) {
        (void)snprintf(ret_why, PATH6_WHY_MAX,
                       "cannot enable IPv6 forwarding (%s): let rap-net write to "
                       "/proc/sys/net/ipv6/conf, or set net.ipv6.conf.all.forwarding=1",
                       strerror(-rc));
        return false;
    }
    others_include_ipv6();
    return true;
}

static int stop_forwarding6(void)
{
    static const struct rules6 none;
    forwarding6_reduce(&(struct device_set){.count = 0});
    return rules6_apply(tunnel6, &none);
}

static long long cpu_ms(void)
{
    return clock() / (CLOCKS_PER_SEC / 1000);
}

int router6_update(void)
{
    struct rules6 rules = {.exit_node = false};
    struct device_set devices = {.count = 0};
    char failure[PATH6_WHY_MAX] = "";
    const long long began_ms = links_now_ms();
    if (began_ms < update_due_ms) {
        return 0;
    }
    const long long began_cpu_ms = cpu_ms();
    (void)device_set_add(&devices, tunnel6);
    for (size_t i = 0; i < networks6_count; i++) {
        plan_network6(&networks6[i].path, &rules, &devices);
    }
    const bool wanted = rules.exit_node || rules.subnets.count > 0;
    const int rc = wanted && start_forwarding6(&rules, &devices, failure) ? 0 : stop_forwarding6();
    for (size_t i = 0; i < networks6_count; i++) {
        struct network6 *n = &networks6[i];
        if (n->path.why[0] != '\0') {
            report(n, "unavailable", n->path.why);
        } else if (failure[0] != '\0') {
            report(n, "failed", failure);
        } else {
            report(n, "on",
                   n->path.by_default_route ? "this host has only the default route to the prefix"
                                            : "");
        }
    }
    /* A failed attempt changes the ruleset twice, so it is repeated less often. */
    const long long pause_ms = (cpu_ms() - began_cpu_ms) * UPDATE_PAUSE_FACTOR;
    const long long least_ms = failure[0] != '\0' ? 4 * UPDATE_MS : UPDATE_MS;
    update_due_ms = began_ms + (pause_ms > least_ms ? pause_ms : least_ms);
    return rc;
}
