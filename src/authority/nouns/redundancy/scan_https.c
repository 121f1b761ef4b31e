/* Single points of failure among the nodes that serve HTTPS: the authorities' API listeners and the web ingress. */
#include "authority/nouns/redundancy/scan.h"

#include "authority/nouns/access/resource_target.h"
#include "wire/http/feed_url.h"
#include "wire/messages/authority_facts.h"
#include "wire/protocol.h"

#include <strings.h>

#define CONSOLE_ADDRESS_MAX_BYTES 300
#define RESTART_COMMAND "sudo systemctl restart rap"

/* A working node that serves the web console. */
struct console_server {
    struct scanned_node *node;
    char address[CONSOLE_ADDRESS_MAX_BYTES + 1];  /* "HOST:PORT", as users open it */
    char listener[CONSOLE_ADDRESS_MAX_BYTES + 1]; /* of an authority's API; "" for an ingress */
};

struct console_servers {
    struct console_server *all;
    size_t count;
    struct providers providers;
};

static struct console_server *add_console_server(struct console_servers *servers,
                                                 struct scanned_node *n)
{
    servers->all = xrealloc(servers->all, (servers->count + 1) * sizeof *servers->all);
    servers->all[servers->count] = (struct console_server){.node = n};
    return &servers->all[servers->count++];
}

/* --- finding the servers --- */

/* Leaves `ret` unchanged if the node has reported no valid URL. */
static void copy_url_address(const char *text, char ret[CONSOLE_ADDRESS_MAX_BYTES + 1])
{
    struct feed_url url;
    struct errmsg em = ERRMSG_INIT;
    if (text != NULL && feed_url_parse(blob_str(text), &url, &em) == 0) {
        (void)snprintf(ret, CONSOLE_ADDRESS_MAX_BYTES + 1,
                       strchr(url.host, ':') != NULL ? "[%s]:%u" : "%s:%u", url.host, url.port);
    }
}

static void load_ingress_nodes(struct redundancy_scan *s, struct console_servers *ret)
{
    struct db_stmt *st = db_prepare(s->db, "SELECT DISTINCT node_id FROM node_role_assignments"
                                           " WHERE role = 'web-ingress' AND status = 'active'");
    while (scan_step(s, st)) {
        struct scanned_node *n = scan_node(s, db_col_text(st, "node_id"));
        if (providers_add_role(s, &ret->providers, n, "web-ingress")) {
            copy_url_address(n->observed.ingress_url, add_console_server(ret, n)->address);
        }
    }
    db_done(st);
}

static void load_api_listeners(struct redundancy_scan *s, struct console_servers *ret)
{
    for (size_t i = 0; i < s->authorities_count; i++) {
        struct scanned_node *n = s->authorities[i];
        char listener[CONSOLE_ADDRESS_MAX_BYTES + 1];
        const struct service_verdict verdict = {.failing = n->observed.api_closed,
                                                .cause = "its API listener is down"};
        scan_fact(s, n, "api_address", listener, sizeof listener);
        if (listener[0] == '\0' || !providers_add(&ret->providers, n, &verdict)) {
            continue;
        }
        struct console_server *server = add_console_server(ret, n);
        memcpy(server->listener, listener, sizeof listener);
        scan_fact(s, n, "api_url_address", server->address, sizeof server->address);
    }
}

/* --- API listeners --- */

static void advise_api_listener(struct single_point *point)
{
    single_point_advise(point, "on another authority, set api in rap.yaml, and run",
                        RESTART_COMMAND);
}

/* Only a voter relays for the fallback. A node reports its transport, but the clients are known only from the voter's report. */
static void find_single_fallback(struct redundancy_scan *s, const struct console_servers *listeners)
{
    struct providers voters = listeners->providers;
    char serves[8];
    voters.working = 0;
    for (size_t i = 0; i < listeners->count; i++) {
        if (listeners->all[i].node->observed.votes) {
            providers_add(&voters, listeners->all[i].node, NULL);
        }
    }
    if (voters.working != 1) {
        return;
    }
    scan_fact(s, voters.last_working, "serves_fallback", serves, sizeof serves);
    if (serves[0] == '\0') {
        return;
    }
    struct single_point *point = single_point_if_alone(&voters, SINGLE_HTTPS_FALLBACK);
    single_point_advise(point, "on another voter, set api in rap.yaml, and run", RESTART_COMMAND);
    struct db_stmt *st = db_prepare(
        s->db, "SELECT n.name FROM nodes n CROSS JOIN cluster_memberships m ON m.node_id = n.id"
               " WHERE instr(n.facts, '\"transport\":\"https\"') > 0 AND n.health_status <> 'stale'"
               " AND m.membership_status = 'active' ORDER BY n.name");
    while (scan_step(s, st)) {
        single_point_add_subject(point, db_col_text(st, "name"));
    }
    db_done(st);
}

/* The peers poll the API, or their users log in to it, at an authority or through the ingress. */
static void find_single_peering(struct redundancy_scan *s, const struct console_servers *listeners,
                                const struct console_servers *ingress)
{
    if (listeners->count + ingress->count != 1) {
        return;
    }
    const struct providers *alone = &(listeners->count == 1 ? listeners : ingress)->providers;
    struct db_stmt *st = db_prepare(s->db, "SELECT name FROM cluster_peers WHERE name IS NOT NULL"
                                           " AND state NOT IN ('ended', 'expired') ORDER BY name");
    while (scan_step(s, st)) {
        struct single_point *point = single_point_if_alone(alone, SINGLE_PEERING);
        single_point_add_subject(point, db_col_text(st, "name"));
        advise_api_listener(point);
    }
    db_done(st);
}

/* --- the console's addresses --- */

static bool has_same_address(const struct console_server *a, const struct console_server *b)
{
    return strcasecmp(a->address, b->address) == 0;
}

static bool owns_host(struct redundancy_scan *s, const struct console_server *server)
{
    char host[RESOURCE_REF_MAX_BYTES + 1], listen_host[RESOURCE_REF_MAX_BYTES + 1];
    protocol_target_host(blob_str(server->address), host);
    protocol_target_host(blob_str(server->listener), listen_host);
    return strcasecmp(host, listen_host) == 0 || node_has_host(s->db, server->node->id, host);
}

/* Counts the servers through which the address of `server` can work. An address that belongs to one of them cannot move to the
 * others. Servers that share a host differ in the ports of their listeners. */
static unsigned count_alternatives(struct redundancy_scan *s, const struct console_servers *servers,
                                   const struct console_server *server)
{
    unsigned sharing = 0, owners = 0, listening = 0;
    for (const struct console_server *o = servers->all; o < servers->all + servers->count; o++) {
        if (has_same_address(o, server)) {
            sharing++;
            owners += owns_host(s, o);
            listening += strcasecmp(o->address, o->listener) == 0;
        }
    }
    const bool is_own_listener = strcasecmp(server->address, server->listener) == 0;
    if ((listening == 1 && is_own_listener) || (owners == 1 && owns_host(s, server))) {
        return 1;
    }
    return sharing;
}

static void find_single_ingress(struct redundancy_scan *s, const struct console_servers *ingress)
{
    for (const struct console_server *i = ingress->all; i < ingress->all + ingress->count; i++) {
        if (count_alternatives(s, ingress, i) > 1) {
            continue;
        }
        struct single_point *point = single_point_at(i->node, SINGLE_WEB_INGRESS);
        single_point_add_subject(point, i->address[0] == '\0' ? i->node->name : i->address);
        if (ingress->count == 1) {
            single_point_advise_repair(point, &ingress->providers);
            single_point_advise(point,
                                "set up a second node with the same certificate and a floating "
                                "address, and run",
                                "rap node role add NODE web-ingress");
        } else {
            single_point_remark(point, "the address leads to no other ingress node");
            single_point_advise(point,
                                "on each ingress node, set api-url to one floating address or "
                                "load balancer, and run",
                                RESTART_COMMAND);
        }
    }
}

static bool is_served_by(const struct console_servers *ingress, const struct console_server *server)
{
    for (size_t i = 0; i < ingress->count; i++) {
        if (has_same_address(&ingress->all[i], server)) {
            return true;
        }
    }
    return false;
}

/* Without api-url, an authority serves the console under its certificate's name or at its own address. Users have no need of
 * that address if the cluster has an ingress. */
static void add_default_addresses(struct redundancy_scan *s, struct console_servers *listeners)
{
    for (struct console_server *l = listeners->all; l < listeners->all + listeners->count; l++) {
        if (l->address[0] == '\0') {
            scan_fact(s, l->node, CERTIFICATE_ADDRESS_FACT, l->address, sizeof l->address);
        }
        if (l->address[0] == '\0') {
            memcpy(l->address, l->listener, sizeof l->address);
        }
    }
}

static void find_single_api_urls(struct redundancy_scan *s, const struct console_servers *listeners,
                                 const struct console_servers *ingress)
{
    for (size_t i = 0; i < listeners->count; i++) {
        const struct console_server *l = &listeners->all[i];
        if (l->address[0] == '\0' || is_served_by(ingress, l) ||
            count_alternatives(s, listeners, l) > 1) {
            continue;
        }
        struct single_point *point = single_point_at(l->node, SINGLE_API_URL);
        single_point_add_subject(point, l->address);
        single_point_remark(point, "the address leads to no other authority");
        single_point_advise(point,
                            "on each authority, set api-url to one floating address, load "
                            "balancer or web ingress, and run",
                            RESTART_COMMAND);
    }
}

void scan_https(struct redundancy_scan *s)
{
    struct console_servers listeners = {.count = 0}, ingress = {.count = 0};
    load_api_listeners(s, &listeners);
    load_ingress_nodes(s, &ingress);
    advise_api_listener(single_point_if_alone(&listeners.providers, SINGLE_API_LISTENER));
    find_single_fallback(s, &listeners);
    find_single_peering(s, &listeners, &ingress);
    find_single_ingress(s, &ingress);
    if (ingress.count == 0) {
        add_default_addresses(s, &listeners);
    }
    if (listeners.count > 1) { /* the entry of a single listener includes its address */
        find_single_api_urls(s, &listeners, &ingress);
    }
    free(listeners.all);
    free(ingress.all);
}
