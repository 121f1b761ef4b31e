/* The list of single points of failure, for states that the tests write directly, and observations that they choose. */
#include "authority/nouns/redundancy/single_points.h"

#include "base/text.h"
#include "lib/fsm_fixture.h"
#include "lib/gateway_fixture.h"
#include "lib/test_size.h"
#include "pki/witness.h"
#include "wire/messages/vpn_msg.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include <cmocka.h>

#define NODES 12 /* a1 to a5, then n6 to n12 */
#define HOST_SQL "(SELECT id FROM nodes WHERE name = '%s')"
#define CLUSTER_SQL "(SELECT id FROM clusters)"

struct scene {
    struct fsm_world w;
    struct {
        struct uuid id;
        char name[8];
        struct node_observation observed;
        const char *failing_role;
        struct uuid failing_resource;
    } node[NODES + 1];
    bool subnets_run;
    uint32_t next_id;
    struct buf doc;
};

/* --- the observer --- */

static size_t number_of(const struct scene *s, const struct uuid *id)
{
    size_t i = NODES;
    while (i > 0 && !uuid_equal(&s->node[i].id, id)) {
        i--;
    }
    return i;
}

static void observe_node(void *data, const struct uuid *id, struct node_observation *ret)
{
    const struct scene *s = data;
    *ret = s->node[number_of(s, id)].observed;
}

static void observe_role(void *data, const struct uuid *id, const char *role,
                         struct service_verdict *ret)
{
    const struct scene *s = data;
    const char *failing = s->node[number_of(s, id)].failing_role;
    if (failing != NULL && strcmp(failing, role) == 0) {
        *ret = (struct service_verdict){.failing = true, .cause = "the role is broken"};
    }
}

static void observe_resource(void *data, const struct uuid *id, const struct uuid *resource_id,
                             struct service_verdict *ret)
{
    const struct scene *s = data;
    if (uuid_equal(&s->node[number_of(s, id)].failing_resource, resource_id)) {
        *ret = (struct service_verdict){.failing = true, .cause = "the secret is missing"};
    }
}

static bool subnet_runs(void *data, const struct uuid *id)
{
    (void)id;
    return ((const struct scene *)data)->subnets_run;
}

/* --- writing the state --- */

static void sql(struct scene *s, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void sql(struct scene *s, const char *fmt, ...)
{
    char text[2048];
    struct errmsg em = ERRMSG_INIT;
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (db_exec(fsm_db(s->w.fsm), text, &em) != 0) {
        fail_msg("%s: %s", text, em.text);
    }
}

/* Valid until the next call. */
static const char *new_id(struct scene *s, struct uuid *ret)
{
    static char text[UUID_TEXT_MAX];
    const struct uuid id = fsm_fake_id(77, ++s->next_id);
    uuid_format(&id, text);
    if (ret != NULL) {
        *ret = id;
    }
    return text;
}

static void set_health(struct scene *s, const char *node, const char *health)
{
    sql(s, "UPDATE nodes SET health_status = '%s' WHERE name = '%s'", health, node);
}

static void set_membership(struct scene *s, const char *node, const char *status)
{
    sql(s, "UPDATE cluster_memberships SET membership_status = '%s' WHERE node_id = " HOST_SQL,
        status, node);
}

static void set_fact(struct scene *s, const char *node, const char *key, const char *value)
{
    sql(s, "UPDATE nodes SET facts = json_set(facts, '$.%s', '%s') WHERE name = '%s'", key, value,
        node);
}

static void add_role(struct scene *s, const char *node, const char *role)
{
    sql(s,
        "INSERT INTO node_role_assignments (id, cluster_id, node_id, role, status, assigned_at,"
        " authority_index) VALUES ('%s', " CLUSTER_SQL ", " HOST_SQL ", '%s', 'active', 0, 0)",
        new_id(s, NULL), node, role);
}

static void add_member(struct scene *s, const char *pool, const char *node)
{
    sql(s,
        "INSERT OR IGNORE INTO egress_pools (id, cluster_id, name, created_at)"
        " VALUES ('%s', " CLUSTER_SQL ", '%s', 0);"
        "INSERT INTO egress_pool_members (pool_id, node_id, cluster_id, added_at)"
        " SELECT id, " HOST_SQL ", cluster_id, 0 FROM egress_pools WHERE name = '%s'",
        new_id(s, NULL), pool, node, pool);
}

/* server: the name of a node or of a pool. */
static struct uuid add_resource(struct scene *s, const char *name, const char *server,
                                const char *target)
{
    struct uuid id;
    sql(s,
        "INSERT INTO organization_resources (id, organization_id, cluster_id, name, protocol,"
        " target_ref, node_id, egress_pool_id, created_at, updated_at) VALUES ('%s', "
        "'', " CLUSTER_SQL ", '%s', 'tcp', nullif('%s', ''), " HOST_SQL ","
        " (SELECT id FROM egress_pools WHERE name = '%s'), 0, 0)",
        new_id(s, &id), name, target, server, server);
    return id;
}

static void add_subnet(struct scene *s, const char *name, const char *network, const char *router)
{
    add_member(s, name, router);
    add_resource(s, name, name, network);
    sql(s,
        "INSERT INTO vpn_connections (id, cluster_id, owner_node_id, token, owned_at, cause,"
        " created_at) SELECT id, cluster_id, " HOST_SQL ", 1, 0, 'created', 0"
        " FROM organization_resources WHERE name = '%s'",
        router, name);
}

static void set_authorities(struct scene *s, size_t count)
{
    for (size_t i = 2; i <= 5; i++) {
        s->node[i].observed.votes = i <= count;
        sql(s, "UPDATE cluster_authorities SET status = '%s' WHERE node_id = " HOST_SQL,
            i <= count ? "voter" : "removed", s->node[i].name);
    }
}

static int setup(void **state)
{
    struct scene *s = *state = xcalloc(1, sizeof *s);
    struct fsm_fake seed;
    fsm_world_init(&s->w);
    fsm_fake(1, &seed);
    for (uint32_t i = 1; i <= NODES; i++) {
        char *name = s->node[i].name;
        (void)snprintf(name, sizeof s->node[i].name, "%c%u", i <= 5 ? 'a' : 'n', i);
        s->node[i].id = i == 1   ? seed.id
                        : i <= 5 ? fsm_make_authority(&s->w, i, name)
                                 : fsm_make_node(&s->w, i, name);
    }
    fsm_world_raise(&s->w);
    sql(s, "UPDATE nodes SET name = 'a1' WHERE name = 'seed';"
           "UPDATE nodes SET health_status = 'healthy', address = '10.0.0.' || substr(name, 2) ||"
           " ':7400', facts = json_object('hostname', name || '.example')");
    s->node[1].observed.votes = true;
    set_authorities(s, 3);
    buf_init(&s->doc, RPC_FRAME_MAX);
    return 0;
}

static int teardown(void **state)
{
    struct scene *s = *state;
    buf_fini(&s->doc);
    fsm_world_fini(&s->w);
    free(s);
    return 0;
}

/* --- reading the list --- */

static struct blob evaluate(struct scene *s)
{
    const struct single_point_observer observer = {.data = s,
                                                   .node = observe_node,
                                                   .role = observe_role,
                                                   .resource = observe_resource,
                                                   .subnet_runs = subnet_runs};
    struct mp_writer w;
    buf_clear(&s->doc);
    mp_writer_init(&w, &s->doc);
    assert_int_equal(single_points_put(s->w.fsm, &observer, &w), 0);
    assert_int_equal(s->doc.err, 0);
    return buf_blob(&s->doc);
}

/* "KIND NODE SUBJECT...; ...". Valid until the next call. */
static const char *listed(struct scene *s)
{
    static char text[4096];
    struct mp_reader items, subjects;
    AUTO_BUF(out, sizeof text - 1);
    mp_reader_init(&items, mp_find(evaluate(s), "items"));
    for (uint32_t n = mp_get_array(&items, UINT32_MAX); n > 0; n--) {
        char kind[32], node[64];
        const struct blob item = mp_skip(&items);
        mp_find_str(item, "kind", kind, sizeof kind);
        mp_find_str(item, "node_name", node, sizeof node);
        buf_addf(&out, "%s%s %s", out.len == 0 ? "" : "; ", kind, node);
        mp_reader_init(&subjects, mp_find(item, "subjects"));
        for (uint32_t k = mp_get_array(&subjects, UINT32_MAX); k > 0; k--) {
            const struct blob subject = mp_get_str(&subjects, SIZE_MAX);
            buf_addf(&out, " %.*s", (int)subject.len, (const char *)subject.data);
        }
    }
    text_copy(text, sizeof text, buf_blob(&out));
    return text;
}
#define assert_listed(s, want) assert_string_equal(listed(s), want)

/* A text of the first entry of the last list. Valid until the next call. */
static const char *first(const struct scene *s, const char *key)
{
    static char text[1024];
    struct mp_reader items;
    mp_reader_init(&items, mp_find(buf_blob(&s->doc), "items"));
    assert_true(mp_get_array(&items, UINT32_MAX) > 0);
    mp_find_str(mp_skip(&items), key, text, sizeof text);
    return text;
}

/* --- the control plane --- */

static void test_nothing_is_listed_below_three_authorities(void **state)
{
    struct scene *s = *state;
    add_role(s, "n6", "relay-node");
    assert_listed(s, "relay n6");
    assert_true(mp_find_bool(buf_blob(&s->doc), "evaluated"));
    set_authorities(s, 2);
    assert_listed(s, "");
    assert_false(mp_find_bool(buf_blob(&s->doc), "evaluated"));
}

static void test_each_voter_that_the_quorum_needs_is_listed(void **state)
{
    struct scene *s = *state;
    assert_listed(s, "");
    s->node[2].observed.out_of_contact = true;
    assert_listed(s, "quorum a1; quorum a3");
    assert_string_equal(first(s, "detail"),
                        "if a1 fails, the cluster loses its quorum (a2 is offline)");
    s->node[2].observed = (struct node_observation){.votes = false};
    assert_listed(s, "quorum a1; quorum a3");
    assert_string_equal(first(s, "next"), "rap authority promote a2");
    set_authorities(s, 5);
    s->node[5].observed.out_of_contact = true;
    assert_listed(s, "");
    set_health(s, "a4", "stale");
    assert_listed(s, "quorum a1; quorum a2; quorum a3");
}

static void test_the_signers_of_a_smaller_authority_set_are_listed(void **state)
{
    struct scene *s = *state;
    struct witness_set *set = (struct witness_set *)(uintptr_t)fsm_authority_set(s->w.fsm);
    *set = (struct witness_set){.known = true};
    set->members[set->count++].node_id = s->node[1].id;
    assert_listed(s, "signing a1");
    set->members[set->count++].node_id = s->node[2].id;
    assert_listed(s, "signing a1; signing a2");
    set->members[set->count++].node_id = s->node[3].id;
    assert_listed(s, "");
    s->node[3].observed.out_of_contact = true;
    assert_listed(s, "quorum a1; quorum a2");
}

static void test_a_duty_that_an_authority_lacks_is_listed(void **state)
{
    static const char all[] = "alert:mail;sso:corp;feed:siem;mirror;";
    struct scene *s = *state;
    sql(s, "INSERT INTO idps (id, cluster_id, name, issuer, client_id, created_at)"
           " VALUES ('i', " CLUSTER_SQL ", 'corp', 'https://corp.example', 'rap', 0);"
           "INSERT INTO audit_feeds (id, cluster_id, name, url, local_allowed, sent_seq,"
           " created_at) VALUES ('f', " CLUSTER_SQL ", 'siem', 'https://siem.example', 0, 0, 0);"
           "INSERT INTO mirror_settings (cluster_id, mode, dsn, max_lag_ms, rebuilds, updated_at)"
           " VALUES (" CLUSTER_SQL ", 'async', 'host=db', 1, 0, 0)");
    assert_listed(s, "");
    set_fact(s, "a1", "duties", all);
    set_fact(s, "a2", "duties", "sso:corporate;sso:cor;");
    assert_listed(s, "sso a1 corp; alert_delivery a1 mail; audit_feed a1 siem; mirror a1");
    assert_string_equal(first(s, "next"), "on a2, run `sudo rap sso set corp --secret-file FILE`");
    set_fact(s, "a2", "duties", all);
    set_fact(s, "a3", "duties", "sso:corp;feed:siem;mirror;");
    assert_listed(s, "alert_delivery a1 mail; alert_delivery a2 mail");
    set_fact(s, "a3", "duties", all);
    assert_listed(s, "");
    set_authorities(s, 4);
    s->node[4].observed.votes = false; /* a standby serves logins, but never leads */
    assert_listed(s, "sso a1 corp; sso a2 corp; sso a3 corp");
}

/* --- HTTPS --- */

static void test_a_single_api_listener_is_listed_with_its_users(void **state)
{
    struct scene *s = *state;
    set_fact(s, "a1", "api_address", "10.0.0.1:7443");
    assert_listed(s, "api_listener a1");
    set_fact(s, "a1", "serves_fallback", "1");
    set_fact(s, "n7", "transport", "https");
    sql(s, "INSERT INTO cluster_peers (id, cluster_id, name, side, state, created_at, updated_at)"
           " VALUES ('p', " CLUSTER_SQL ", 'hq', 'host', 'active', 0, 0)");
    assert_listed(s, "api_listener a1; https_fallback a1 n7; peering a1 hq");
    set_fact(s, "a2", "api_address", "10.0.0.2:7443");
    set_fact(s, "a1", "api_url_address", "rap.example:443");
    set_fact(s, "a2", "api_url_address", "rap.example:443");
    assert_listed(s, "");
    s->node[2].observed.api_closed = true;
    assert_listed(s, "api_listener a1; https_fallback a1 n7; peering a1 hq");
    set_authorities(s, 4);
    s->node[2].observed = (struct node_observation){.votes = false};
    assert_listed(s, "https_fallback a1 n7");
}

static void test_a_console_address_of_one_authority_is_listed(void **state)
{
    static const struct {
        const char *key, *a1, *a2, *want;
    } cases[] = {
        {"api_url_address", "", "", "api_url a1 10.0.0.1:7443; api_url a2 10.0.0.2:7443"},
        {"api_url_address", "one.example:443", "two.example:443",
         "api_url a1 one.example:443; api_url a2 two.example:443"},
        {"api_url_address", "rap.example:443", "RAP.example:443", ""},
        {"api_url_address", "10.0.0.9:443", "10.0.0.9:443", ""},
        {"api_url_address", "10.0.0.2:443", "10.0.0.2:443", "api_url a2 10.0.0.2:443"},
        {"api_url_address", "a1.example:443", "a1.example:443", "api_url a1 a1.example:443"},
        {"api_url_address", "rap.example:443", "",
         "api_url a1 rap.example:443; api_url a2 10.0.0.2:7443"},
        {"api_cert_address", "rap.example:7443", "rap.example:7443", ""},
    };
    struct scene *s = *state;
    set_fact(s, "a1", "api_address", "10.0.0.1:7443");
    set_fact(s, "a2", "api_address", "10.0.0.2:7443");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        set_fact(s, "a1", cases[i].key, cases[i].a1);
        set_fact(s, "a2", cases[i].key, cases[i].a2);
        assert_listed(s, cases[i].want);
        set_fact(s, "a1", cases[i].key, "");
        set_fact(s, "a2", cases[i].key, "");
    }
    add_role(s, "n6", "web-ingress");
    s->node[6].observed.ingress_url = "https://rap.example/";
    set_fact(s, "a1", "api_url_address", "rap.example:443");
    assert_listed(s, "web_ingress n6 rap.example:443");
}

static void test_an_ingress_needs_a_second_one_at_the_same_address(void **state)
{
    struct scene *s = *state;
    add_role(s, "n6", "web-ingress");
    add_role(s, "n7", "web-ingress");
    s->node[6].observed.ingress_url = "https://[2001:db8::1]/rap/";
    s->node[7].observed.ingress_url = "https://other.example:8443/";
    assert_listed(s, "web_ingress n6 [2001:db8::1]:443; web_ingress n7 other.example:8443");
    s->node[7].observed.ingress_url = s->node[6].observed.ingress_url = "https://n7.example/";
    assert_listed(s, "web_ingress n7 n7.example:443");
    s->node[7].observed.ingress_url = s->node[6].observed.ingress_url = "https://rap.example/";
    assert_listed(s, "");
    s->node[7].failing_role = "web-ingress";
    assert_listed(s, "web_ingress n6 rap.example:443");
    assert_non_null(strstr(first(s, "detail"), "(n7 cannot take over: the role is broken)"));
}

/* --- the network --- */

static void test_relays_count_as_nodes_and_clients_use_them(void **state)
{
    struct scene *s = *state;
    add_role(s, "n6", "entry-node");
    assert_listed(s, "entry_node n6"); /* the authorities still relay for hosts */
    add_role(s, "n7", "entry-node");
    assert_listed(s, "");
    sql(s, "DELETE FROM node_role_assignments WHERE role = 'entry-node'");
    add_role(s, "n8", "relay-node");
    add_role(s, "n8", "core-mesh");
    add_role(s, "n9", "relay-node");
    assert_listed(s, "");
    sql(s, "UPDATE node_role_assignments SET organization_id = 'acme' WHERE node_id = " HOST_SQL,
        "n9");
    assert_listed(s, "relay n8");
    assert_string_equal(first(s, "next"), "rap node role add NODE relay-node");
    set_membership(s, "n8", "revoked");
    assert_listed(s, "");
}

static void test_required_relays_and_roles_are_listed(void **state)
{
    struct scene *s = *state;
    add_role(s, "n6", "relay-node");
    add_role(s, "n7", "relay-node");
    add_role(s, "n8", "update-cache");
    sql(s,
        "INSERT INTO required_roles VALUES ('update-cache', " CLUSTER_SQL ", 0);"
        "INSERT INTO node_mesh_settings (node_id, cluster_id, overlay, synthetic, kind, region,"
        " trust, updated_at) VALUES (" HOST_SQL ", " CLUSTER_SQL
        ", 'inherit', 'inherit', 'auto', 'eu', 100, 0);"
        "INSERT INTO cluster_route_intents (id, cluster_id, name, source_kind, destination_kind,"
        " policy, via_kind, via_ref, status, created_at, updated_at) SELECT column1, " CLUSTER_SQL
        ", column1, 'any', 'any', column2, column3, column4, 'active', 0, 0 FROM (VALUES"
        " ('eu-only', 'require', 'region', 'eu'), ('eu-first', 'prefer', 'region', 'eu'),"
        " ('by-n7', 'require', 'node', " HOST_SQL "))",
        "n6", "n7");
    assert_listed(s, "intent n6 eu-only; intent n7 by-n7; required_role n8 update-cache");
    assert_non_null(strstr(first(s, "next"), "another node"));
    sql(s, "UPDATE node_role_assignments SET status = 'removed' WHERE role = 'relay-node';"
           "UPDATE node_mesh_settings SET node_id = (SELECT id FROM nodes WHERE name = 'a1')");
    assert_listed(s, "intent a1 eu-only; intent n7 by-n7; required_role n8 update-cache");
    assert_non_null(strstr(first(s, "next"), "two nodes")); /* the first would replace a1 */
    add_role(s, "n9", "update-cache");
    sql(s, "UPDATE cluster_route_intents SET status = 'disabled' WHERE policy = 'require'");
    assert_listed(s, "");
    sql(s, "UPDATE required_roles SET role = 'desktop'");
    add_role(s, "n8", "desktop");
    assert_listed(s, "required_role n8 desktop");
    assert_string_equal(first(s, "command"), "rap workspace open NODE");
}

static void test_a_subnet_needs_two_routers_with_the_role(void **state)
{
    struct scene *s = *state;
    add_role(s, "n6", "vpn-connector");
    add_role(s, "n8", "vpn-exit");
    add_subnet(s, "office", "10.1.0.0/16", "n6");
    add_subnet(s, "out", VPN_INTERNET, "n8");
    sql(s, "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id, resource_id,"
           " max_session_ms, approval, created_at) SELECT 'g', a.cluster_id, 'network', a.id, b.id,"
           " 1, 0, 0 FROM organization_resources a, organization_resources b"
           " WHERE a.name = 'office' AND b.name = 'out'");
    assert_listed(s, "subnet n6 office; exit_node n8 out; site_link n6 office to out;"
                     " site_link n8 office to out");
    assert_string_equal(first(s, "command"), "rap pool add office NODE");
    sql(s,
        "UPDATE vpn_connections SET desired_state = 'disabled' WHERE owner_node_id = " HOST_SQL
        "; DELETE FROM access_grants",
        "n8");
    add_member(s, "office", "n7");
    assert_listed(s, "subnet n6 office");
    add_role(s, "n7", "vpn-connector");
    assert_listed(s, "");
    s->node[6].failing_role = "vpn-connector";
    assert_listed(s, "subnet n7 office");
    s->subnets_run = true; /* the active router's failure concerns another subnet */
    assert_listed(s, "");
}

static void add_gateway(struct scene *s, size_t number)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&s->node[number].id, id);
    gateway_insert(&s->w, id);
    add_role(s, s->node[number].name, WIREGUARD_ROLE);
}

static void test_a_gateway_needs_two_members_that_serve(void **state)
{
    struct scene *s = *state;
    add_gateway(s, 6);
    add_gateway(s, 7);
    assert_listed(s, "wireguard_gateway n6 n6; wireguard_gateway n7 n7");
    assert_string_equal(first(s, "command"), "rap pool add n6 NODE");
    char id[UUID_TEXT_MAX];
    uuid_format(&s->node[6].id, id);
    add_member(s, "n6", "n8"); /* a pool with the gateway's name */
    evaluate(s);
    assert_non_null(strstr(first(s, "command"), id));
    sql(s,
        "UPDATE wireguard_members SET gateway_id = " HOST_SQL ";"
        "DELETE FROM wireguard_gateways WHERE node_id = " HOST_SQL,
        "n6", "n7");
    assert_listed(s, "");
    s->node[6].failing_role = WIREGUARD_ROLE;
    assert_listed(s, "wireguard_gateway n7 n6");
    s->node[6].failing_role = NULL;
    sql(s, "UPDATE wireguard_members SET difference = 'endpoint' WHERE node_id = " HOST_SQL, "n7");
    assert_listed(s, "wireguard_gateway n6 n6");
}

/* --- resources --- */

static void test_a_pool_counts_only_the_members_that_work(void **state)
{
    struct scene *s = *state;
    add_member(s, "edge", "n6");
    assert_listed(s, "");
    const struct uuid db = add_resource(s, "db", "edge", "10.9.0.1:5432");
    add_resource(s, "web", "edge", "10.9.0.2:80");
    assert_listed(s, "pool n6 db web");
    assert_string_equal(first(s, "next"), "rap pool add edge NODE");
    add_member(s, "edge", "n7");
    assert_listed(s, "");
    s->node[7].failing_resource = db;
    assert_listed(s, "pool n6 db");
    assert_string_equal(first(s, "detail"), "if n6 fails, no other pool member serves these "
                                            "resources: db (n7 cannot take over: the secret is "
                                            "missing)");
    set_health(s, "n7", "stale");
    assert_listed(s, "pool n6 db web");
    set_health(s, "n7", "healthy");
    set_membership(s, "n7", "disabled");
    assert_listed(s, "pool n6 db web");
    assert_string_equal(first(s, "next"), "rap node enable n7");
    set_membership(s, "n7", "revoked");
    assert_listed(s, "pool n6 db web");
    assert_string_equal(first(s, "next"), "rap pool add edge NODE");
    set_health(s, "n6", "stale");
    assert_listed(s, "");
}

static void test_a_pool_needs_two_members_with_the_desktop_worker(void **state)
{
    struct scene *s = *state;
    add_member(s, "edge", "n6");
    add_member(s, "edge", "n7");
    add_resource(s, "web", "edge", "10.9.0.2:80");
    const struct uuid pc = add_resource(s, "pc", "edge", "10.9.0.1:3389");
    sql(s, "UPDATE organization_resources SET protocol = 'rdp' WHERE name = 'pc'");
    assert_listed(s, "");
    add_role(s, "n6", "rdp-worker");
    add_role(s, "n7", "vnc-worker");
    assert_listed(s, "desktop n6 pc");
    assert_string_equal(first(s, "next"), "rap workspace open n7 rdp");
    add_role(s, "n7", "rdp-worker");
    assert_listed(s, "");
    s->node[6].failing_role = "rdp-worker";
    assert_listed(s, "desktop n7 pc");
    s->node[6].failing_role = NULL;
    s->node[6].failing_resource = pc;
    assert_listed(s, "pool n7 pc");
    add_member(s, "edge", "n8");
    assert_listed(s, "desktop n7 pc");
}

static void test_the_services_of_a_host_are_only_counted(void **state)
{
    static const char *const own[] = {"",          "127.0.0.1:22", "[::1]:22",
                                      "localhost", "10.0.0.6:22",  "N6.example:22"};
    struct scene *s = *state;
    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        add_resource(s, (char[]){(char)('a' + i), '\0'}, "n6", own[i]);
    }
    assert_listed(s, "");
    assert_int_equal(mp_find_int(buf_blob(&s->doc), "host_services_count"), ARRAY_SIZE(own));
    add_resource(s, "db", "n6", "10.0.0.7:5432");
    sql(s, "UPDATE organization_resources SET organization_id = 'acme' WHERE name = 'db'");
    s->node[6].observed.unreported = true;
    assert_listed(s, "resource n6 acme/db");
    assert_string_equal(first(s, "command"), "rap resource set acme/db --pool POOL");
    assert_int_equal(mp_find_int(buf_blob(&s->doc), "unreported_count"), 1);
}

static void test_facts_that_are_not_json_or_text_are_ignored(void **state)
{
    struct scene *s = *state;
    sql(s, "UPDATE nodes SET facts = '{\"api_address\"' WHERE name IN ('a1', 'n6');"
           "UPDATE nodes SET facts = '{\"api_address\":\"\\u001b[2J:1\",\"duties\":[1]}'"
           " WHERE name = 'a2'");
    add_resource(s, "db", "n6", "n6.example:1");
    assert_listed(s, "resource n6 db");
}

static const char *listed_and_timed(struct scene *s, const char *what)
{
    const clock_t began = clock();
    const char *text = listed(s);
    print_message("%s: %ld ms of CPU\n", what, (long)((clock() - began) * 1000 / CLOCKS_PER_SEC));
    return text;
}

/* The worst case: every host is the only one that serves a target elsewhere. */
static void test_a_full_cluster_has_a_short_list_with_the_largest_entries(void **state)
{
    struct scene *s = *state;
    const int hosts = test_full_size() ? 16000 : 200;
    const int on_n7 = hosts / 4;
    add_role(s, "n6", "relay-node");
    sql(s,
        "CREATE TEMP TABLE h AS WITH RECURSIVE i(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM i"
        " WHERE n < %d) SELECT n, printf('00000000-0000-7000-8000-%%012d', n) AS id FROM i;"
        "INSERT INTO nodes (id, name, fingerprint, enrollment_status, health_status,"
        " identity_state, address, facts) SELECT id, 'h' || n, id, 'enrolled', 'healthy', 'active',"
        " '10.1.1.1:7400', json_object('hostname', 'h' || n) FROM h;"
        "INSERT INTO cluster_memberships (cluster_id, node_id, membership_status, joined_at)"
        " SELECT " CLUSTER_SQL ", id, 'active', 0 FROM h;"
        "INSERT INTO organization_resources (id, organization_id, cluster_id, name, protocol,"
        " target_ref, node_id, created_at, updated_at) SELECT 'r' || n, '', " CLUSTER_SQL
        ", 'r' || n, 'tcp', '10.9.9.9:1', id, 0, 0 FROM h UNION ALL SELECT 's' || n, "
        "'', " CLUSTER_SQL ", 's' || n, 'tcp', 'db.example:1', " HOST_SQL
        ", 0, 0 FROM h WHERE n <= %d",
        hosts, "n7", on_n7);
    const char *text = listed_and_timed(s, "targets on other hosts");
    assert_non_null(strstr(text, "relay n6; resource n7 s1 s2 s3 s4 s5 s6 s7 s8 s9 s10; resource h1"
                                 " r1; resource h10 r10;"));
    assert_int_equal(mp_find_int(buf_blob(&s->doc), "omitted"),
                     hosts + 1 - SINGLE_POINTS_PER_KIND_MAX);
    char *rest = xasprintf(": s1, s2, s3 and %d more", on_n7 - 3);
    assert_true(text_contains(buf_blob(&s->doc), rest));
    free(rest);
    sql(s, "UPDATE organization_resources SET target_ref = '127.0.0.1:22'");
    assert_string_equal(listed_and_timed(s, "services of hosts"), "relay n6");
    assert_int_equal(mp_find_int(buf_blob(&s->doc), "host_services_count"), hosts + on_n7);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(test_nothing_is_listed_below_three_authorities),
        SCENE_TEST(test_each_voter_that_the_quorum_needs_is_listed),
        SCENE_TEST(test_the_signers_of_a_smaller_authority_set_are_listed),
        SCENE_TEST(test_a_duty_that_an_authority_lacks_is_listed),
        SCENE_TEST(test_a_single_api_listener_is_listed_with_its_users),
        SCENE_TEST(test_a_console_address_of_one_authority_is_listed),
        SCENE_TEST(test_an_ingress_needs_a_second_one_at_the_same_address),
        SCENE_TEST(test_relays_count_as_nodes_and_clients_use_them),
        SCENE_TEST(test_required_relays_and_roles_are_listed),
        SCENE_TEST(test_a_subnet_needs_two_routers_with_the_role),
        SCENE_TEST(test_a_gateway_needs_two_members_that_serve),
        SCENE_TEST(test_a_pool_counts_only_the_members_that_work),
        SCENE_TEST(test_a_pool_needs_two_members_with_the_desktop_worker),
        SCENE_TEST(test_the_services_of_a_host_are_only_counted),
        SCENE_TEST(test_facts_that_are_not_json_or_text_are_ignored),
        SCENE_TEST(test_a_full_cluster_has_a_short_list_with_the_largest_entries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
