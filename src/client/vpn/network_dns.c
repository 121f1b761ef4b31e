#include "client/vpn/network_dns.h"

#include "base/rng.h"
#include "client/login/context.h"
#include "client/vpn/dns_report.h"
#include "vpn/dns/forwarder.h"
#include "vpn/dns/socket.h"
#include "vpn/net_helper.h"
#include "wire/dns.h"
#include "wire/split_dns.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>

#define CLIENTS_MAX 200 /* with three servers each, they fit the usual limit of 1,024 descriptors */
#define SUBNET_UDP_TIMEOUT_MS 1800
#define TIMEOUT_MS 4500
#define WATCH_MS 1000
#define PROBE_TIMEOUT_MS 2000
#define PROBE_INTERVAL_MS 5000
#define PROBES_BEFORE_WARNING 2 /* the router's firewall may be a moment behind its node */
#define HELPER_WAIT_MS 10000
#define NOTE_MAX_BYTES 1024
#define WARNINGS_MAX_BYTES 8192
#define RECENT_NAMES_MAX 128
#define RETRY_WINDOW_MS 15000 /* a resolver may first wait for each of its servers */
/* A part of rap-net's refusal. */
#define HELPER_NOT_ALLOWED "is not allowed on this host"

/* A DNS server of this host whose address lies in the subnet. */
struct overlap {
    struct network_dns *dns;
    uint32_t address; /* 0: the slot is free */
    bool in_subnet;   /* it has answered through the tunnel */
    bool noted;
    struct dns_exchange *probe;
    uint64_t probe_at_ms;
};

/* Whether a server of the split DNS settings has responded since they last changed. */
struct server_check {
    bool responded;
    unsigned failures;
    struct dns_exchange *probe;
    uint64_t probe_at_ms;
};

/* A name of the subnet that a program looked up. */
struct recent_name {
    char text[DNS_ENCODED_NAME_MAX];
    uint64_t until_ms;
};

struct network_dns {
    struct network_dns_config cfg;
    struct dns_forwarder *forwarder;
    uint16_t port;
    struct resolv_conf host;
    char api_addresses[HOSTPORT_MAX + 1];
    struct split_dns_parts leased;
    char requested[SPLIT_DNS_TEXT_MAX_BYTES + 1];
    struct dns_report report;
    struct dns_socket *report_listener;
    char *warnings; /* those that the user has seen, and that still apply */
    struct recent_name recent[RECENT_NAMES_MAX];
    size_t recent_next;
    struct server_check check;
    struct overlap overlaps[DNS_SERVERS_MAX];
    uv_timer_t watch;
};

static void note(const struct network_dns *d, char *text)
{
    d->cfg.note(d->cfg.note_data, text);
    free(text);
}

static const char *format_ipv4(uint32_t address, char out[INET_ADDRSTRLEN])
{
    return inet_ntop(AF_INET, &(struct in_addr){htonl(address)}, out, INET_ADDRSTRLEN);
}

static int ask_helper(const struct network_dns *d, const char *request, char *ret, size_t size,
                      struct errmsg *em)
{
    (void)net_helper_say(d->cfg.helper, request); /* a helper that has exited does not answer */
    while (poll(&(struct pollfd){.fd = d->cfg.helper, .events = POLLIN}, 1, HELPER_WAIT_MS) < 0 &&
           errno == EINTR) {
    }
    const int rc = net_helper_answer(d->cfg.helper, NULL, ret, size, em);
    if (rc == 0) {
        return errmsg_set(em, -ERR_TIMEOUT, "rap-net did not respond");
    }
    return rc < 0 ? rc : 0;
}

/* --- the forwarder --- */

static bool is_subnet_server(const struct network_dns *d, const struct addr *server)
{
    uint32_t address;
    for (size_t i = 0; i < d->report.applied.server_count && addr_ipv4(server, &address); i++) {
        if (d->report.applied.servers[i] == address) {
            return true;
        }
    }
    return false;
}

/* The sockets are bound to the tunnel, because the local network may have a host with the same address. */
static void route_to_subnet(const struct network_dns *d, bool tcp, struct dns_route *ret)
{
    const enum gateway_state gateway = d->cfg.gateway(d->cfg.data);
    for (size_t i = 0; i < d->report.applied.server_count && gateway != GATEWAY_NONE; i++) {
        dns_servers_add_ipv4(&ret->servers, d->report.applied.servers[i]);
    }
    if (gateway == GATEWAY_REMOTE) {
        (void)snprintf(ret->device, sizeof ret->device, "%s", d->cfg.device);
    }
    ret->timeout_ms = tcp ? TIMEOUT_MS : SUBNET_UDP_TIMEOUT_MS;
}

static void pass_on(const struct network_dns *d, const struct addr *original, struct dns_route *ret)
{
    ret->servers = (struct dns_servers){.count = 1, .at = {*original}};
    ret->hop_limit = SPLIT_DNS_FIRST_HOP_LIMIT + (int)split_dns_tunnel_number(d->cfg.device);
}

static void remember_name(struct network_dns *d, const char *name)
{
    struct recent_name *r = &d->recent[d->recent_next++ % RECENT_NAMES_MAX];
    (void)snprintf(r->text, sizeof r->text, "%s", name);
    r->until_ms = uv_now(d->cfg.loop) + RETRY_WINDOW_MS;
}

/* db.internal.example.com is a retry with the search domain if db.internal was just looked up. Otherwise it is a real
 * name. Over UDP, it cannot be passed to a cache on this host, whose own query would be diverted again. */
static bool is_retry(const struct network_dns *d, const struct dns_request *request)
{
    for (const struct recent_name *r = d->recent; r < d->recent + RECENT_NAMES_MAX; r++) {
        const size_t len = strlen(r->text);
        if (uv_now(d->cfg.loop) < r->until_ms && strncmp(request->name, r->text, len) == 0 &&
            request->name[len] == '.') {
            return true;
        }
    }
    return !request->tcp && addr_is_loopback(&d->host.servers.at[0]);
}

static bool on_route(void *data, const struct dns_request *request, struct dns_route *ret)
{
    struct network_dns *d = data;
    ret->timeout_ms = TIMEOUT_MS;
    if (d->cfg.network.mask == 0) {
        dns_servers_add_ipv4(&ret->servers, VPN_DNS);
        (void)snprintf(ret->device, sizeof ret->device, "%s", d->cfg.device);
        return true;
    }
    const enum split_dns_match match = split_dns_classify(&d->report.applied, request->name);
    if (match == SPLIT_DNS_MAYBE_SEARCHED && is_retry(d, request)) {
        return false;
    }
    switch (match) {
        case SPLIT_DNS_SEARCHED:
            return false;
        case SPLIT_DNS_SUBNET:
            remember_name(d, request->name);
            route_to_subnet(d, request->tcp, ret);
            break;
        case SPLIT_DNS_EXEMPT:
            if (request->original != NULL && !is_subnet_server(d, request->original)) {
                pass_on(d, request->original, ret);
            } else {
                ret->servers = d->host.servers;
            }
            break;
        case SPLIT_DNS_MAYBE_SEARCHED:
        case SPLIT_DNS_OTHER:
            if (request->original != NULL) {
                pass_on(d, request->original, ret);
            } else if (!request->tcp && request->name[0] != '\0') {
                /* The rules also match a name in which a domain overlaps a search domain. */
                ret->servers = d->host.servers;
            }
            break;
    }
    return true;
}

static void close_forwarder(struct network_dns *d)
{
    dns_forwarder_free(d->forwarder);
    d->forwarder = NULL;
    d->port = 0;
    d->report.applied = (struct split_dns){.server_count = 0};
}

static int open_forwarder(struct network_dns *d, struct errmsg *em)
{
    if (d->forwarder != NULL) {
        return 0;
    }
    d->forwarder = dns_forwarder_new(
        &(struct dns_forwarder_config){.loop = d->cfg.loop,
                                       .clients_max = CLIENTS_MAX,
                                       .clients_per_host_max = CLIENTS_MAX,
                                       .data = d,
                                       .route = on_route});
    return dns_forwarder_listen(d->forwarder, DNS_LISTEN_ALL, &d->port, em);
}

/* Returns the error, or rap-net's warning, in em. */
static int start_diverting(struct network_dns *d, const char *settings, struct errmsg *em)
{
    char answer[256];
    int rc = open_forwarder(d, em);
    if (rc != 0) {
        return rc;
    }
    char *request = xasprintf("dns %u %s", d->port, settings);
    rc = ask_helper(d, request, answer, sizeof answer, em);
    free(request);
    if (rc == 0 && strcmp(answer, "dns") != 0) {
        (void)errmsg_set(em, 0, "%s", answer);
    }
    return rc;
}

static void stop_diverting(struct network_dns *d)
{
    struct errmsg em = ERRMSG_INIT;
    char answer[256];
    if (d->report.applied.domain_count > 0 &&
        ask_helper(d, "dns 0", answer, sizeof answer, &em) != 0) {
        note(d, xasprintf("cannot remove the previous DNS settings: %s", em.text));
        return;
    }
    close_forwarder(d);
}

/* --- split DNS --- */

static void note_settings(const struct network_dns *d)
{
    char address[INET_ADDRSTRLEN];
    AUTO_BUF(text, NOTE_MAX_BYTES);
    for (size_t i = 0; i < d->report.applied.domain_count; i++) {
        buf_addf(&text, "%s%s", i == 0 ? "names in " : ", ", d->report.applied.domains[i].text);
    }
    for (size_t i = 0; i < d->report.applied.server_count; i++) {
        buf_addf(&text, "%s%s", i == 0 ? " are resolved by " : ", ",
                 format_ipv4(d->report.applied.servers[i], address));
    }
    for (size_t i = 0; i < d->report.applied.subnet_search_count; i++) {
        buf_addf(&text, "%s%s", i == 0 ? "; search domains: " : ", ",
                 d->report.applied.subnet_search[i].text);
    }
    d->cfg.note(d->cfg.note_data, buf_cstr(&text));
}

static void reset_server_check(struct network_dns *d)
{
    dns_exchange_free(d->check.probe);
    d->check = (struct server_check){.responded = false};
}

static void on_servers_probed(void *data, struct blob response, const struct addr *server)
{
    struct network_dns *d = data;
    struct server_check *check = &d->check;
    (void)server;
    check->responded = response.len > 0;
    dns_exchange_free(check->probe);
    check->probe = NULL;
    if (check->responded && check->failures >= PROBES_BEFORE_WARNING) {
        d->cfg.note(d->cfg.note_data, "a DNS server of the subnet now responds");
    } else if (!check->responded && d->report.applied.domain_count > 0 &&
               ++check->failures == PROBES_BEFORE_WARNING) {
        note(d, xasprintf("warning: no DNS server of the subnet responds, so lookups in %s fail; "
                          "ask an administrator to check the servers, and that your grant allows "
                          "port 53",
                          d->report.applied.domains[0].text));
    }
    if (check->failures >= PROBES_BEFORE_WARNING) {
        check->probe_at_ms = uv_now(d->cfg.loop) + PROBE_INTERVAL_MS;
    }
}

static void probe_servers(struct network_dns *d)
{
    uint8_t query[DNS_MESSAGE_MAX];
    uint16_t id;
    struct dns_route route = {.hop_limit = 0};
    if (d->report.applied.domain_count == 0 || d->check.responded || d->check.probe != NULL ||
        uv_now(d->cfg.loop) < d->check.probe_at_ms || d->cfg.gateway(d->cfg.data) == GATEWAY_NONE) {
        return;
    }
    rng_bytes(&id, sizeof id);
    route_to_subnet(d, false, &route);
    const size_t size = dns_build_query(id, d->report.applied.domains[0].text, query);
    d->check.probe = dns_exchange_start(d->cfg.loop, &route, false, blob_of(query, size), d,
                                        on_servers_probed);
}

/* Entries that are no names, or that exceed the limits, are left out. */
static void add_local_names(const struct network_dns *d, struct split_dns *split)
{
    char addresses[sizeof d->api_addresses], *rest = NULL, *host, *port;
    memcpy(addresses, d->api_addresses, sizeof addresses);
    for (char *a = strtok_r(addresses, ",", &rest); a != NULL; a = strtok_r(NULL, ",", &rest)) {
        if (addr_split(a, &host, &port)) {
            (void)split_dns_add_exempt(split, host);
        }
    }
    for (size_t i = 0; i < d->host.search_count && split->domain_count > 0; i++) {
        (void)split_dns_add_search(split, d->host.search[i]);
    }
    split_dns_qualify_exempt(split);
}

static bool same_subnet_settings(struct split_dns a, struct split_dns b)
{
    char first[SPLIT_DNS_TEXT_MAX_BYTES + 1], second[sizeof first];
    a.exempt_count = a.search_count = b.exempt_count = b.search_count = 0;
    split_dns_format(&a, first);
    split_dns_format(&b, second);
    return strcmp(first, second) == 0;
}

struct warning_pass {
    const struct network_dns *dns;
    struct buf texts;
};

static void on_warning(void *data, const struct dns_warning *w)
{
    struct warning_pass *pass = data;
    const char *seen = pass->dns->warnings;
    if ((seen == NULL || strstr(seen, w->text) == NULL) &&
        strstr(buf_cstr(&pass->texts), w->text) == NULL) {
        note(pass->dns, xasprintf("warning: %s; %s", w->text, w->next));
    }
    buf_add_str(&pass->texts, w->text);
}

static void note_new_warnings(struct network_dns *d)
{
    struct warning_pass pass = {.dns = d};
    buf_init(&pass.texts, WARNINGS_MAX_BYTES);
    dns_report_warnings(d->cfg.device, &d->report, on_warning, &pass);
    free(d->warnings);
    d->warnings = xstrdup(buf_cstr(&pass.texts));
    buf_fini(&pass.texts);
}

static void on_report_wanted(void *data)
{
    const struct network_dns *d = data;
    dns_report_serve(d->report_listener->fd, &d->report);
}

static void publish_report(struct network_dns *d)
{
    const int fd = d->report_listener == NULL ? dns_report_listen(d->cfg.device) : -1;
    if (fd >= 0) {
        d->report_listener = dns_socket_new(d->cfg.loop, fd, d, on_report_wanted);
        dns_socket_wait(d->report_listener, UV_READABLE);
    }
}

/* If rap-net refuses the settings, it may still accept their base part (split_dns_parts). Returns the error, or
 * rap-net's warning, in em. */
static void apply_requested(struct network_dns *d, const struct split_dns *wanted,
                            struct errmsg *em)
{
    struct split_dns_parts parts;
    const int rc = start_diverting(d, d->requested, em);
    if (rc == 0) {
        d->report.obstacle = DNS_OBSTACLE_NONE;
        d->report.applied = *wanted;
        return;
    }
    split_dns_format_parts(wanted, &parts);
    d->report.obstacle = strstr(em->text, HELPER_NOT_ALLOWED) != NULL ? DNS_OBSTACLE_NOT_ALLOWED
                                                                      : DNS_OBSTACLE_OTHER;
    if (rc == -ERR_TIMEOUT || parts.base[0] == '\0' || parts.more[0] == '\0' ||
        start_diverting(d, parts.base, &ERRMSG_INIT) != 0 ||
        !split_dns_parse(parts.base, &d->report.applied)) {
        stop_diverting(d);
    }
}

static void note_outcome(const struct network_dns *d, const struct errmsg *em)
{
    const char *missing = dns_report_missing_domain(&d->report);
    const bool off = d->report.applied.domain_count == 0;
    if (!off) {
        note_settings(d);
    }
    if (missing != NULL) {
        note(d,
             xasprintf("warning: split DNS is %s, so names in %s go to this host's DNS servers: %s",
                       off ? "off" : "incomplete", missing, em->text));
    } else if (em->text[0] != '\0') {
        note(d, xasprintf("warning: %s", em->text));
    }
}

static void apply_split_dns(struct network_dns *d)
{
    struct errmsg em = ERRMSG_INIT;
    struct split_dns wanted = {.server_count = 0};
    char text[sizeof d->requested];
    if (split_dns_parse_parts(&d->leased, &wanted)) {
        add_local_names(d, &wanted);
    }
    split_dns_format(&wanted, text);
    if (strcmp(text, d->requested) == 0) {
        return;
    }
    memcpy(d->requested, text, sizeof text);
    const struct dns_report before = d->report;
    d->report.leased = wanted;
    if (wanted.domain_count == 0) {
        stop_diverting(d);
        d->cfg.note(d->cfg.note_data, "the subnet no longer has split DNS");
    } else {
        publish_report(d);
        apply_requested(d, &wanted, &em);
        if (!same_subnet_settings(wanted, before.leased) ||
            !same_subnet_settings(d->report.applied, before.applied)) {
            reset_server_check(d);
            note_outcome(d, &em);
        }
    }
    note_new_warnings(d);
}

void network_dns_update(struct network_dns *d, const struct split_dns_parts *leased)
{
    if (d->cfg.network.mask != 0) {
        d->leased = *leased;
        apply_split_dns(d);
    }
}

/* --- DNS servers of this host that lie in the subnet --- */

static void route_overlaps(struct network_dns *d)
{
    struct errmsg em = ERRMSG_INIT;
    char address[INET_ADDRSTRLEN], answer[32];
    AUTO_BUF(request, NOTE_MAX_BYTES);
    buf_add_str(&request, "resolvers ");
    for (size_t i = 0; i < DNS_SERVERS_MAX; i++) {
        if (d->overlaps[i].address != 0 && !d->overlaps[i].in_subnet) {
            buf_addf(&request, "%s ", format_ipv4(d->overlaps[i].address, address));
        }
    }
    if (ask_helper(d, buf_cstr(&request), answer, sizeof answer, &em) != 0) {
        note(d, xasprintf("warning: the subnet contains a DNS server of this host, so lookups may "
                          "fail: %s",
                          em.text));
        for (size_t i = 0; i < DNS_SERVERS_MAX; i++) {
            d->overlaps[i].in_subnet = true;
        }
    }
}

static void on_probed(void *data, struct blob response, const struct addr *server)
{
    struct overlap *o = data;
    char address[INET_ADDRSTRLEN];
    (void)server;
    (void)format_ipv4(o->address, address);
    o->in_subnet = response.len > 0;
    o->probe_at_ms = uv_now(o->dns->cfg.loop) + PROBE_INTERVAL_MS;
    dns_exchange_free(o->probe);
    o->probe = NULL;
    if (o->in_subnet) {
        route_overlaps(o->dns);
    }
    if (o->in_subnet && o->noted) {
        note(o->dns, xasprintf("DNS server %s now answers in the subnet, and is routed through %s",
                               address, o->dns->cfg.device));
    } else if (!o->in_subnet && !o->noted) {
        o->noted = true;
        note(o->dns, xasprintf("%s stays outside the tunnel because it is this host's DNS server",
                               address));
    }
}

/* Any response shows that the subnet has a DNS server at this address. */
static void probe_overlap(struct network_dns *d, struct overlap *o)
{
    uint8_t query[DNS_MESSAGE_MAX];
    uint16_t id;
    struct dns_route route = {.timeout_ms = PROBE_TIMEOUT_MS};
    if (o->address == 0 || o->in_subnet || o->probe != NULL ||
        uv_now(d->cfg.loop) < o->probe_at_ms || d->cfg.gateway(d->cfg.data) != GATEWAY_REMOTE) {
        return;
    }
    rng_bytes(&id, sizeof id);
    dns_servers_add_ipv4(&route.servers, o->address);
    (void)snprintf(route.device, sizeof route.device, "%s", d->cfg.device);
    const size_t size = dns_build_query(id, "localhost", query);
    o->probe = dns_exchange_start(d->cfg.loop, &route, false, blob_of(query, size), o, on_probed);
}

static struct overlap *find_overlap(struct network_dns *d, uint32_t address)
{
    for (size_t i = 0; i < DNS_SERVERS_MAX; i++) {
        if (d->overlaps[i].address == address) {
            return &d->overlaps[i];
        }
    }
    return NULL;
}

static bool host_uses(const struct network_dns *d, uint32_t server)
{
    for (size_t i = 0; i < d->host.servers.count; i++) {
        uint32_t address;
        if (addr_ipv4(&d->host.servers.at[i], &address) && address == server) {
            return true;
        }
    }
    return false;
}

static void update_overlaps(struct network_dns *d)
{
    bool changed = false;
    for (size_t i = 0; i < DNS_SERVERS_MAX; i++) {
        struct overlap *o = &d->overlaps[i];
        if (o->address != 0 && !host_uses(d, o->address)) {
            changed = changed || !o->in_subnet;
            dns_exchange_free(o->probe);
            *o = (struct overlap){.address = 0};
        }
    }
    for (size_t i = 0; i < d->host.servers.count; i++) {
        uint32_t address;
        if (addr_ipv4(&d->host.servers.at[i], &address) &&
            vpn_network_has(&d->cfg.network, address) && find_overlap(d, address) == NULL) {
            struct overlap *unused = find_overlap(d, 0);
            CHECK(unused != NULL); /* There is a slot for each server. */
            *unused = (struct overlap){.dns = d, .address = address};
            changed = true;
        }
    }
    if (changed) {
        route_overlaps(d);
    }
}

static void on_watch(uv_timer_t *timer)
{
    struct network_dns *d = timer->data;
    struct resolv_conf current;
    resolv_conf_read(&current);
    d->host.servers = current.servers;
    /* The file is empty while a program rewrites it. Without the search domains, retries would leak until the next read. */
    if (current.search_count > 0) {
        d->host = current;
    }
    update_overlaps(d);
    apply_split_dns(d);
    probe_servers(d);
    for (size_t i = 0; i < DNS_SERVERS_MAX; i++) {
        probe_overlap(d, &d->overlaps[i]);
    }
}

/* --- all of it --- */

static void open_for_exit(struct network_dns *d)
{
    struct errmsg em = ERRMSG_INIT;
    uint32_t ipv4;
    if (start_diverting(d, "", &em) == 0) {
        return;
    }
    close_forwarder(d);
    if (!addr_ipv4(&d->host.servers.at[0], &ipv4)) {
        note(d, xasprintf("warning: queries for this host's IPv6 DNS server fail while the exit "
                          "node is in use: %s",
                          em.text));
    }
}

struct network_dns *network_dns_open(const struct network_dns_config *cfg)
{
    struct errmsg em = ERRMSG_INIT;
    struct context context;
    struct network_dns *d = xcalloc(1, sizeof *d);
    d->cfg = *cfg;
    resolv_conf_read(&d->host);
    if (cfg->network.mask == 0) {
        open_for_exit(d);
        return d;
    }
    if (context_of(&cfg->cluster_id, &context, &em) == 0) {
        memcpy(d->api_addresses, context.address, sizeof d->api_addresses);
    }
    update_overlaps(d);
    CHECK(uv_timer_init(cfg->loop, &d->watch) == 0);
    d->watch.data = d;
    CHECK(uv_timer_start(&d->watch, on_watch, 0, WATCH_MS) == 0);
    return d;
}
