/* Commands about networks that are more than one request, or read a file. */
#include "admin/cli/cli_util.h"
#include "admin/cli/vpn/vpn_file.h"
#include "base/clock.h"
#include "wire/method.h"
#include "wire/messages/vpn_msg.h"

#define MOVE_RETRY_MS 500

static void put_list(struct cli *c, struct util_body *b, const char *option, const char *key)
{
    const char *one;
    uint32_t n = 0;
    if (cli_get(c, option) == NULL) {
        return;
    }
    mp_doc_key(&b->w, &b->d, key);
    size_t at = mp_list_begin(&b->w);
    for (; (one = cli_get_nth(c, option, n)) != NULL; n++) {
        mp_put_str(&b->w, one);
    }
    mp_list_end(&b->w, at, n);
}

static int check_not_ipv6(struct cli *c, const char *option)
{
    const char *text = cli_get(c, option);
    return text == NULL || !vpn_looks_like_ipv6(blob_str(text))
               ? CLI_OK
               : cli_usage(c, NULL,
                           "--%s supports only IPv4, and applies to the IPv4 prefix of a subnet",
                           option);
}

/* The values of --network and --network6, by address family. NULL: not given. */
struct prefixes {
    const char *ipv4, *ipv6;
};

static int read_prefixes(struct cli *c, struct prefixes *ret)
{
    const char *text;
    *ret = (struct prefixes){.ipv6 = cli_get(c, "network6")};
    for (uint32_t i = 0; (text = cli_get_nth(c, "network", i)) != NULL; i++) {
        const char **slot = vpn_looks_like_ipv6(blob_str(text)) ? &ret->ipv6 : &ret->ipv4;
        if (*slot != NULL || strchr(text, ',') != NULL) {
            return cli_usage(c, NULL,
                             "--network takes one range, and can be given once for IPv4 and once "
                             "for IPv6: create a subnet for each range, or create a wider subnet "
                             "and restrict it with `rap subnet route`");
        }
        *slot = text;
    }
    if (ret->ipv6 != NULL && cli_get(c, "wireguard") != NULL) {
        return cli_usage(c, NULL, "a subnet behind a WireGuard peer supports only IPv4");
    }
    if (ret->ipv6 != NULL &&
        (strcmp(ret->ipv6, "::/0") == 0 || strcmp(ret->ipv6, "2000::/3") == 0)) {
        return cli_usage(c, NULL,
                         "to create an exit node for IPv4 and IPv6, use only --network internet");
    }
    if (ret->ipv6 != NULL && ret->ipv4 == NULL && cli_get(c, "as") != NULL) {
        return cli_usage(c, NULL, "--as supports only IPv4, and the subnet has no IPv4 prefix");
    }
    return CLI_OK;
}

/* What other overlays take for a network. */
static int check_habits(struct cli *c, const char *network)
{
    const char *len = strchr(network, '/');
    if (strcmp(network, "0.0.0.0/0") == 0) {
        return cli_usage(c, NULL, "to create an exit node, use --network internet");
    }
    if (len != NULL && (strcmp(len, "/32") == 0 || strcmp(len, "/31") == 0)) {
        return cli_usage(c, NULL,
                         "the prefix length must be /8 to /30. For single hosts, create the "
                         "enclosing subnet and restrict it with `rap subnet route`. For a single "
                         "service, use `rap resource create`");
    }
    return CLI_OK;
}

/* The API refuses a host name only for its length. */
static int check_numeric(struct cli *c, const char *option, const char *text, const char *expected)
{
    if (text == NULL || vpn_is_internet(blob_str(text)) ||
        (strlen(text) <= VPN_NETWORK_MAX_BYTES && text[strspn(text, "0123456789./ ")] == '\0')) {
        return CLI_OK;
    }
    return cli_usage(c,
                     "use numeric addresses; to publish a single service by its host name, run "
                     "`rap resource create`",
                     "--%s must be %s, not \"%.64s\"", option, expected, text);
}

static void put_network(struct cli *c, struct util_body *b, const char *network)
{
    const char *as = cli_get(c, "as");
    mp_doc_str(&b->w, &b->d, "network", as != NULL ? as : network);
    if (as != NULL) {
        mp_doc_str(&b->w, &b->d, "real_network", network);
    }
}

static int put_place(struct cli *c, struct util_body *b)
{
    const char *file = cli_get(c, "wireguard");
    struct prefixes prefixes;
    struct vpn_file f;
    struct errmsg em = ERRMSG_INIT;
    char text[NAME_MAX_BYTES + 8];
    int rc = read_prefixes(c, &prefixes);
    const char *network = prefixes.ipv4;
    rc = rc != CLI_OK ? rc : check_not_ipv6(c, "address");
    rc = rc != CLI_OK ? rc : check_not_ipv6(c, "as");
    rc = rc != CLI_OK || network == NULL ? rc : check_habits(c, network);
    rc = rc != CLI_OK ? rc
                      : check_numeric(c, "network", network,
                                      "an IPv4 CIDR from /8 to /30, an IPv6 prefix or `internet`");
    rc = rc != CLI_OK ? rc
                      : check_numeric(c, "as", cli_get(c, "as"), "an IPv4 CIDR from /8 to /30");
    rc = rc != CLI_OK ? rc : check_numeric(c, "address", cli_get(c, "address"), "an IPv4 address");
    if (rc != CLI_OK) {
        return rc;
    }
    if (prefixes.ipv6 != NULL) {
        mp_doc_str(&b->w, &b->d, "network6", prefixes.ipv6);
    }
    if (file == NULL) {
        if (network == NULL && prefixes.ipv6 == NULL) {
            return cli_usage(
                c, NULL,
                "missing option: --network CIDR (such as 10.20.0.0/16) or --wireguard FILE");
        }
        if (network != NULL) {
            put_network(c, b, network);
        }
        return CLI_OK;
    }
    rc = vpn_file_read(file, network, &f, &em);
    if (rc != 0) {
        return cli_fail(c, rc, NULL, "%s", em.text);
    }
    (void)snprintf(text, sizeof text, "file:%.63s", c->operands[0]);
    put_network(c, b, f.network);
    mp_doc_str(&b->w, &b->d, "peer", f.peer);
    mp_doc_str(&b->w, &b->d, "credential_ref",
               cli_get(c, "credential") != NULL ? cli_get(c, "credential") : text);
    if (f.is_name) {
        cli_note(c,
                 "resolved the WireGuard endpoint %s to %s; RAP keeps using this address even if "
                 "DNS changes",
                 f.host, f.address);
    }
    return CLI_OK;
}

static void note_way_back(struct cli *c, struct blob doc)
{
    char nat[8], address[32];
    mp_find_str(doc, "nat", nat, sizeof nat);
    mp_find_str(doc, "address", address, sizeof address);
    if (strcmp(nat, "off") == 0) {
        cli_note(c,
                 "add a return route for client traffic on the site's IP router: ip route "
                 "add " VPN_INNER_TEXT " via %s",
                 address);
    }
}

int cli_run_vpn_create(struct cli *c)
{
    struct util_body body;
    struct buf path, doc;
    util_path(&path, "/v1/vpn-connections", NULL, "");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", c->operands[0]);
    int rc = put_place(c, &body);
    put_list(c, &body, "node", "nodes");
    put_list(c, &body, "dns", "dns_servers");
    put_list(c, &body, "domain", "dns_domains");
    put_list(c, &body, "search", "dns_search");
    if (cli_get(c, "address") != NULL) {
        mp_doc_str(&body.w, &body.d, "address", cli_get(c, "address"));
    }
    if (cli_get(c, "org") != NULL) {
        mp_doc_str(&body.w, &body.d, "organization_id", cli_get(c, "org"));
    }
    if (cli_get(c, "nat") != NULL) {
        mp_doc_str(&body.w, &body.d, "nat", cli_get(c, "nat"));
    }
    buf_init(&doc, CLIENT_DOC_MAX);
    rc = rc != CLI_OK ? rc : client_send(c, "POST", &path, util_body_end(&body), &doc);
    if (rc == CLI_OK && cli_get(c, "wireguard") != NULL) {
        cli_note(c,
                 "the private key was not uploaded: copy the PrivateKey from %s, and any "
                 "PresharedKey on the next line, to /etc/rap/secrets/%s on each subnet router, "
                 "readable only by user rap",
                 cli_get(c, "wireguard"), c->operands[0]);
    }
    if (rc == CLI_OK) {
        util_method_done(c, METHOD(vpn, create), c->operands, buf_blob(&doc));
        note_way_back(c, buf_blob(&doc));
    }
    buf_fini(&doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* --- `rap subnet show` --- */

static void show_routes(struct cli *c, struct blob routes)
{
    static const struct out_col cols[] = {{"CIDR", "cidr", OUT_TEXT},
                                          {"ACTION", "action", OUT_TEXT},
                                          {"PRIORITY", "priority", OUT_TEXT},
                                          {"CLASS", "qos_class", OUT_TEXT}};
    struct mp_reader r;
    struct buf rows;
    mp_reader_init(&r, routes);
    buf_init(&rows, CLIENT_DOC_MAX);
    const uint32_t count = mp_get_array(&r, VPN_ROUTES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const struct blob row = mp_skip(&r);
        buf_add(&rows, row.data, row.len);
    }
    if (count > 0 && r.err == 0) {
        fputc('\n', c->out);
        out_table(c, cols, ARRAY_SIZE(cols), buf_blob(&rows), count, "");
    }
    buf_fini(&rows);
}

int cli_run_vpn_show(struct cli *c)
{
    struct out_col cols[OUT_COLS_MAX];
    struct buf doc;
    int rc = util_fetch(c, "/v1/vpn-connections/", c->operands[0], &doc);
    if (rc == CLI_OK) {
        out_brief(c, cols, cli_method_cols(METHOD(vpn, show), cols), buf_blob(&doc));
    }
    if (rc == CLI_OK && !c->json) {
        show_routes(c, mp_find(buf_blob(&doc), "routes"));
        note_way_back(c, buf_blob(&doc));
        util_warnings(c, buf_blob(&doc));
    }
    buf_fini(&doc);
    return rc;
}

/* --- `rap subnet join A B` --- */

struct joined {
    char name[NAME_MAX_BYTES + 1], network[32], address[32], owner[NAME_MAX_BYTES + 1];
    bool owner_is_in;         /* it is still one of the network's nodes */
    char real[32], state[16]; /* real "": people know it by the addresses that it has */
    char nodes[VPN_NODES_MAX][NAME_MAX_BYTES + 1];
    size_t node_count;
};

static void read_routers(struct blob doc, struct joined *ret)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, "node_names"));
    ret->node_count = 0;
    ret->owner_is_in = false;
    for (uint32_t n = mp_get_array(&r, VPN_NODES_MAX); n > 0; n--) {
        const struct blob one = mp_get_str(&r, NAME_MAX_BYTES);
        text_copy(ret->nodes[ret->node_count++], sizeof ret->nodes[0], one);
        if (blob_equal(one, blob_str(ret->owner))) {
            ret->owner_is_in = true;
        }
    }
}

static int look_up(struct cli *c, const char *name, struct joined *ret)
{
    struct buf doc;
    int rc = util_fetch(c, "/v1/vpn-connections/", name, &doc);
    if (rc == CLI_OK) {
        mp_find_str(buf_blob(&doc), "name", ret->name, sizeof ret->name);
        mp_find_str(buf_blob(&doc), "network", ret->network, sizeof ret->network);
        mp_find_str(buf_blob(&doc), "address", ret->address, sizeof ret->address);
        mp_find_str(buf_blob(&doc), "owner_name", ret->owner, sizeof ret->owner);
        mp_find_str(buf_blob(&doc), "real_network", ret->real, sizeof ret->real);
        mp_find_str(buf_blob(&doc), "state", ret->state, sizeof ret->state);
        read_routers(buf_blob(&doc), ret);
    }
    buf_fini(&doc);
    return rc;
}

/* The route to `to` would take their own network away from the hosts of `from`. The authority refuses that, too, but one
 * direction at a time. */
static int check_apart(struct cli *c, const struct joined *from, const struct joined *to)
{
    if (!vpn_subnet_is_within(blob_str(to->network), blob_str(from->real))) {
        return CLI_OK;
    }
    return cli_fail(c, -ERR_CONFLICT, NULL,
                    "%s uses %s, which overlaps the local addresses of %s: run `rap subnet create` "
                    "for it again with a different --as",
                    to->name, to->network, from->name);
}

/* A node forwards between two subnets only through a tunnel, and its local route takes precedence over that tunnel. */
static int check_separate_gateways(struct cli *c, const struct joined *a, const struct joined *b)
{
    if (vpn_is_internet(blob_str(a->network)) || vpn_is_internet(blob_str(b->network)) ||
        strcmp(a->name, b->name) == 0) {
        return CLI_OK;
    }
    for (size_t i = 0; i < a->node_count; i++) {
        for (size_t k = 0; k < b->node_count; k++) {
            if (strcmp(a->nodes[i], b->nodes[k]) != 0) {
                continue;
            }
            char next[3 * NAME_MAX_BYTES + 128];
            (void)snprintf(
                next, sizeof next,
                "give each subnet its own routers with `rap pool add` and `rap pool remove`, "
                "or configure %s as an IP router between them",
                a->nodes[i]);
            return cli_fail(c, -ERR_CONFLICT, next,
                            "cannot join %s and %s: node %s is a router for both and would not "
                            "forward between them",
                            a->name, b->name, a->nodes[i]);
        }
    }
    return CLI_OK;
}

/* The hosts of `from` reach `to`. */
static int let(struct cli *c, const struct joined *from, const struct joined *to)
{
    struct util_body body;
    struct buf path, doc;
    char by[64 + NAME_MAX_BYTES];
    if (strcmp(from->network, "internet") == 0) {
        return CLI_OK;
    }
    util_path(&path, "/v1/grants", NULL, "");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "network", from->name);
    mp_doc_str(&body.w, &body.d, "resource", to->name);
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_send(c, "POST", &path, util_body_end(&body), &doc);
    if (rc == CLI_OK) {
        (void)snprintf(by, sizeof by, from->address[0] != '\0' ? "%s" : "the LAN address of %s",
                       from->address[0] != '\0' ? from->address : from->owner);
    }
    if (rc == CLI_OK && vpn_is_internet(blob_str(to->network))) {
        /* The gateway reaches the exit node through the IP router, so a default route on that router would loop. */
        util_done(c, buf_blob(&doc),
                  "Granted subnet %s access to %s. On each host that should use the exit node, set "
                  "the default "
                  "gateway to %s. Do not change the default route of the site's IP router or of "
                  "its subnet routers, "
                  "because the tunnel depends on it.",
                  from->name, to->name, by);
    } else if (rc == CLI_OK) {
        util_done(
            c, buf_blob(&doc),
            "Granted subnet %s access to %s. On the IP router of %s, run: ip route add %s via %s",
            from->name, to->name, from->name, to->network, by);
    }
    buf_fini(&doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

int cli_run_vpn_join(struct cli *c)
{
    struct joined a = {.name = ""}, b = {.name = ""};
    int rc = look_up(c, c->operands[0], &a);
    rc = rc != CLI_OK ? rc : look_up(c, c->operands[1], &b);
    rc = rc != CLI_OK ? rc : check_apart(c, &a, &b);
    rc = rc != CLI_OK ? rc : check_apart(c, &b, &a);
    rc = rc != CLI_OK ? rc : check_separate_gateways(c, &a, &b);
    rc = rc != CLI_OK ? rc : let(c, &a, &b);
    return rc != CLI_OK ? rc : let(c, &b, &a);
}

/* --- `rap subnet fence` --- */

static int say_node(struct cli *c, const char *of, const char *name, const char *what,
                    const char *node)
{
    struct util_body body;
    struct buf path, doc;
    util_path(&path, of, name, what);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "node", node);
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_send(c, "POST", &path, util_body_end(&body), &doc);
    buf_fini(&doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

static int move_once(struct cli *c, const char *subnet, const char *node, struct buf *doc)
{
    struct util_body body;
    struct buf path;
    util_path(&path, "/v1/vpn-connections/", subnet, "/move");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "node", node);
    const int rc = client_once(c, "POST", buf_cstr(&path), util_body_end(&body), NULL,
                               c->timeout_ms, doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

/* Skips standbys that cannot route the subnet, such as one that has lost its role. */
static int move_to_any(struct cli *c, const struct joined *v, struct buf *doc)
{
    int rc = -ERR_NOT_FOUND;
    for (size_t i = 0; i < v->node_count; i++) {
        rc = move_once(c, v->name, v->nodes[i], doc);
        if (rc == 0 || rc == -ERR_DECIDED || rc == -ERR_DENIED || err_retryable(rc)) {
            break;
        }
    }
    return rc;
}

static bool needs_move(const struct joined *v)
{
    return !v->owner_is_in && v->node_count > 0;
}

static void warn_of_refused_move(struct cli *c, const char *subnet, int rc, struct blob problem)
{
    char why[256];
    mp_find_str(problem, "detail", why, sizeof why);
    cli_note(c, "cannot activate a standby: %s", why[0] != '\0' ? why : err_text(rc));
    cli_note(c,
             "If the subnet does not fail over, a cluster administrator must run `rap subnet move "
             "%s NODE`.",
             subnet);
}

/* The authority's fence skips a standby that was just added. Automatic failover also skips it, unless the excluded
 * router had contacted it. A refused move fails the command only if `required` is set. */
static int activate_standby(struct cli *c, const char *subnet, bool required, struct joined *ret)
{
    const uint64_t start_ms = clock_mono_ms();
    struct buf doc;
    int moved = 0;
    bool again = true;
    int rc = look_up(c, subnet, ret);
    buf_init(&doc, CLIENT_DOC_MAX);
    for (unsigned attempt = 0; rc == CLI_OK && again && needs_move(ret); attempt++) {
        if (attempt == 1) {
            cli_note(c,
                     "waiting for a standby; if you interrupt this, run `rap subnet move %s NODE`",
                     subnet);
        }
        moved = move_to_any(c, ret, &doc);
        const int64_t spent_ms = (int64_t)(clock_mono_ms() - start_ms);
        again = client_again(moved, buf_blob(&doc), true, spent_ms, c->timeout_ms);
        if (again) {
            clock_pause_ms(MOVE_RETRY_MS);
        }
        rc = look_up(c, subnet, ret);
    }
    if (rc == CLI_OK && moved != 0 && needs_move(ret)) {
        if (required) {
            rc = cli_problem(c, moved, buf_blob(&doc));
        } else {
            warn_of_refused_move(c, subnet, moved, buf_blob(&doc));
        }
    }
    buf_fini(&doc);
    return rc;
}

/* The fence route requires a recovery_admin. A cluster_admin gets the same result by removing the router from the pool and
 * moving the subnet. */
static bool has_role_to_fence(struct cli *c, const char *subnet)
{
    struct buf trial, doc;
    util_path(&trial, "/v1/vpn-connections/", subnet, "/fence?dry_run=true");
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = client_once(c, "POST", buf_cstr(&trial), blob_of(NULL, 0), NULL,
                         (uint32_t)c->timeout_ms, &doc);
    buf_fini(&doc);
    buf_fini(&trial);
    return rc != -ERR_DENIED;
}

int cli_run_vpn_fence(struct cli *c)
{
    struct joined v = {.name = ""}, now = {.name = ""};
    const char *node = c->operands[1] != NULL ? c->operands[1] : v.owner;
    int rc = look_up(c, c->operands[0], &v);
    if (rc != CLI_OK) {
        return rc;
    }
    const bool one_step = has_role_to_fence(c, v.name);
    rc = one_step ? say_node(c, "/v1/vpn-connections/", v.name, "/fence", node)
                  : say_node(c, "/v1/egress-pools/", v.name, "/members/remove", node);
    if (rc != CLI_OK) {
        return rc;
    }
    if (c->dry_run) {
        cli_note(c, "dry run: node %s would be excluded from subnet %s", node, v.name);
        return CLI_OK;
    }
    cli_note(c, "excluded node %s from subnet %s (undo with `rap pool add %s %s`)", node, v.name,
             v.name, node);
    if (strcasecmp(node, v.owner) == 0) {
        cli_note(c,
                 "If %s cannot reach an authority, it may still be forwarding. Make sure that "
                 "it is switched off.",
                 node);
    }
    rc = activate_standby(c, v.name, !one_step, &now);
    if (rc == CLI_OK) {
        cli_note(c, "active router: %s",
                 now.owner_is_in && strcmp(now.state, "disabled") != 0 ? now.owner : "none");
    }
    return rc;
}
