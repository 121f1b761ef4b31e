/* Networks in the state: who may own one, and the token that rises with each other owner. */
#include "lib/fsm_fixture.h"

#include "authority/nouns/node_config/told.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/network/vpn_owner.h"
#include "wire/cmd.h"
#include "wire/vpn_routes.h"

#include <setjmp.h>
#include <cmocka.h>

extern const struct telling vpn_telling;

static struct uuid connector(struct fsm_world *w, uint32_t n)
{
    char name[16];
    (void)snprintf(name, sizeof name, "n%u", n);
    const struct uuid node = fsm_make_node(w, 20 + n, name);
    static const char *const can[] = {"can_run_vpn_connector", NULL};
    assert_int_equal(fsm_do(w, CMD_NODE_HEALTH,
                            &(struct node_health){.node_id = node,
                                                  .health = blob_str("healthy"),
                                                  .capabilities = fsm_list(can)}),
                     0);
    assert_int_equal(fsm_do(w, CMD_ROLE_ASSIGN,
                            &(struct role_assign){.assignment_id = fsm_fake_id(5, n),
                                                  .node_id = node,
                                                  .role = blob_str("vpn-connector")}),
                     0);
    return node;
}

static void create(struct fsm_world *w, const char *const *nodes)
{
    assert_int_equal(fsm_do(w, CMD_VPN_CREATE,
                            &(struct vpn_create){.vpn_id = fsm_fake_id(70, 1),
                                                 .pool_id = fsm_fake_id(71, 1),
                                                 .name = blob_str("office"),
                                                 .network = blob_str("10.20.0.0/16"),
                                                 .nodes = fsm_list(nodes)}),
                     0);
}

static int add(struct fsm_world *w, struct uuid node)
{
    return fsm_do(w, CMD_POOL_MEMBER,
                  &(struct pool_member){.pool_id = fsm_fake_id(71, 1), .node_id = node});
}

static int take(struct fsm_world *w, struct uuid node, uint64_t token, bool asked)
{
    const char *kind = w->actor_kind;
    w->actor_kind = "system";
    int rc = fsm_do(
        w, CMD_VPN_TAKE,
        &(struct vpn_take){
            .vpn_id = fsm_fake_id(70, 1), .node_id = node, .token = token, .asked = asked});
    w->actor_kind = kind;
    return rc;
}

static void test_of_two_that_take_over_one_wins_and_only_who_may(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    const struct uuid n2 = connector(w, 2), n3 = connector(w, 3), late = connector(w, 4);
    const struct uuid plain = fsm_make_node(w, 40, "plain");
    create(w, (const char *const[]){"n1", "n2", "n3", NULL});
    assert_int_equal(take(w, late, 1, true), -ERR_NOT_FOUND);
    assert_int_equal(take(w, n2, 1, false), 0);
    assert_int_equal(take(w, n3, 1, true), -ERR_CONFLICT);
    w->now_ms += 1000;
    assert_int_equal(add(w, plain), 0);
    assert_int_equal(take(w, plain, 2, true), -ERR_CONFLICT);
    assert_int_equal(add(w, late), 0);
    assert_int_equal(take(w, late, 2, false), -ERR_CONFLICT);
    assert_int_equal(take(w, late, 2, true), 0);
    assert_int_equal(fsm_count(w, "SELECT token FROM vpn_connections"), 3);
    assert_int_equal(
        fsm_count(w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type = 'vpn_taken_over'"),
        2);
}

static void test_no_more_nodes_lead_to_a_network_than_are_told_of(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    for (uint32_t n = 2; n <= VPN_NODES_MAX; n++) {
        assert_int_equal(add(w, connector(w, n)), 0);
    }
    assert_int_equal(add(w, connector(w, VPN_NODES_MAX + 1)), -ERR_TOO_LARGE);
}

static int route(struct fsm_world *w, const char *cidr, const char *action, uint64_t priority,
                 const char *qos_class)
{
    static uint32_t n;
    return fsm_do(w, CMD_VPN_ROUTE,
                  &(struct vpn_route){.vpn_id = fsm_fake_id(70, 1),
                                      .policy_id = fsm_fake_id(72, ++n),
                                      .cidr = blob_str(cidr),
                                      .action = blob_str(action),
                                      .priority = priority,
                                      .qos_class = blob_str(qos_class)});
}

static int unroute(struct fsm_world *w, const char *cidr)
{
    return fsm_do(w, CMD_VPN_UNROUTE,
                  &(struct vpn_unroute){.vpn_id = fsm_fake_id(70, 1), .cidr = blob_str(cidr)});
}

#define POLICIES "SELECT count(*) FROM vpn_connection_route_policies"

static void test_part_has_one_policy_which_goes_with_its_network(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    assert_int_equal(route(w, "10.20.7.9", "refuse", 100, ""), -ERR_NOT_FOUND);
    create(w, (const char *const[]){"n1", NULL});
    assert_int_equal(route(w, "10.30.7.9", "refuse", 100, ""), -ERR_INVALID);
    assert_int_equal(route(w, "10.20.7.9", "deny", 100, ""), -ERR_INVALID);
    assert_int_equal(route(w, "10.20.7.9", "refuse", 65536, ""), -ERR_INVALID);
    assert_int_equal(route(w, "10.20.7.9", "refuse", 100, "bulk"), -ERR_INVALID);
    assert_int_equal(route(w, "10.20.7.9", "reach", 100, "control"), -ERR_INVALID);
    assert_int_equal(route(w, "10.20.7.9", "reach", 100, "fast"), -ERR_INVALID);
    assert_int_equal(unroute(w, "10.20.7.9"), -ERR_NOT_FOUND);
    for (int i = 0; i < VPN_ROUTES_MAX; i++) {
        char cidr[32];
        (void)snprintf(cidr, sizeof cidr, "10.20.7.%d", i);
        assert_int_equal(route(w, cidr, "reach", 100, "interactive"), 0);
    }
    assert_int_equal(route(w, "10.20.8.0/24", "refuse", 100, ""), -ERR_TOO_LARGE);
    assert_int_equal(route(w, "10.20.7.9/32", "refuse", 7, ""), 0);
    assert_int_equal(fsm_count(w, POLICIES), VPN_ROUTES_MAX);
    assert_int_equal(
        fsm_count(w, POLICIES " WHERE action = 'refuse' AND priority = 7 AND qos_class IS NULL"),
        1);
    assert_int_equal(unroute(w, "10.20.7.9"), 0);
    assert_int_equal(fsm_count(w, POLICIES), VPN_ROUTES_MAX - 1);
    assert_int_equal(
        fsm_count(w,
                  "SELECT count(*) FROM cluster_audit_events WHERE event_type GLOB 'vpn_route_*'"),
        VPN_ROUTES_MAX + 2);
    assert_int_equal(fsm_do(w, CMD_VPN_DELETE, &(struct vpn_delete){.vpn_id = fsm_fake_id(70, 1)}),
                     0);
    assert_int_equal(fsm_count(w, POLICIES), 0);
}

/* The first network in the configuration of a node; its bytes are in raw. */
static void first_told(struct fsm_world *w, const struct uuid *node, struct buf *raw,
                       struct config_vpn *ret)
{
    struct config_body body = {.schema = 0};
    struct mp_reader r;
    char id[UUID_TEXT_MAX];
    uuid_format(node, id);
    assert_int_equal(vpn_telling.cut(fsm_db(w->fsm), fsm_level(w->fsm), id, &body, raw), 0);
    mp_reader_init(&r, body.vpns.raw);
    assert_int_equal(
        msg_decode(&config_vpn_desc, MSG_LENIENT, mp_get_bin(&r, CONFIG_MAX_BYTES), ret), 0);
}

/* Whether a node that reads no more of its configuration than versions without policies did can lead to the network. */
static bool older_node_leads(struct fsm_world *w, const struct uuid *node, const char *is,
                             uint32_t policies)
{
    struct errmsg em = ERRMSG_INIT;
    struct config_vpn v;
    struct vpn_network network;
    struct buf raw;
    buf_init(&raw, CONFIG_MAX_BYTES);
    first_told(w, node, &raw, &v);
    const bool leads = vpn_network_parse(v.network, &network, &em) == 0;
    config_vpn_unveil(&v);
    assert_true(blob_equal(v.network, blob_str(is)));
    assert_int_equal(v.routes.count, policies);
    buf_fini(&raw);
    return leads;
}

static void test_node_that_knows_no_policies_cannot_lead_to_a_network_that_they_restrict(
    void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n1 = connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    assert_int_equal(route(w, "10.20.7.0/24", "reach", 100, "interactive"), 0);
    assert_true(older_node_leads(w, &n1, "10.20.0.0/16", 1));
    assert_int_equal(route(w, "10.20.8.0/24", "refuse", 100, ""), 0);
    assert_false(older_node_leads(w, &n1, "10.20.0.0/16", 2));
    assert_int_equal(route(w, "10.20.8.0/24", "around", 100, ""), 0);
    assert_false(older_node_leads(w, &n1, "10.20.0.0/16", 2));
    assert_int_equal(unroute(w, "10.20.8.0/24"), 0);
    assert_true(older_node_leads(w, &n1, "10.20.0.0/16", 1));
}

static int set(struct fsm_world *w, bool disabled)
{
    return fsm_do(w, CMD_VPN_SET,
                  &(struct vpn_set){.vpn_id = fsm_fake_id(70, 1), .disabled = disabled});
}

static void test_nobody_takes_over_a_network_that_is_disabled(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    const struct uuid n2 = connector(w, 2);
    create(w, (const char *const[]){"n1", "n2", NULL});
    assert_int_equal(set(w, false), -ERR_DECIDED);
    assert_int_equal(set(w, true), 0);
    assert_int_equal(take(w, n2, 2, true), -ERR_CONFLICT);
    assert_int_equal(set(w, false), 0);
    assert_int_equal(take(w, n2, 2, true), 0);
}

/* A node that is alone needs nobody's word: only a higher token that is not its own stops it. */
static void test_leader_tells_the_owner_of_a_disabled_network_that_it_is_none(void **state)
{
    struct fsm_world *w = *state;
    const struct vpn_ask ask = {.vpn_id = fsm_fake_id(70, 1), .node_id = connector(w, 1)};
    struct vpn_row before, row;
    create(w, (const char *const[]){"n1", NULL});
    assert_int_equal(vpn_owner_find(w->fsm, &ask, &before), 0);
    assert_true(before.owner);
    assert_int_equal(set(w, true), 0);
    assert_int_equal(vpn_owner_find(w->fsm, &ask, &row), 0);
    assert_true(row.token > before.token && !row.owner && row.disabled);
    assert_int_equal(set(w, false), 0);
    assert_int_equal(vpn_owner_find(w->fsm, &ask, &row), 0);
    assert_true(row.owner && !row.disabled);
}

static void test_after_a_fence_the_next_node_leads_that_may_and_is_known(void **state)
{
    struct fsm_world *w = *state;
    const struct vpn_fence fence = {.vpn_id = fsm_fake_id(70, 1)};
    static const char n3_leads[] = "SELECT token FROM vpn_connections v JOIN nodes n ON n.id = "
                                   "v.owner_node_id WHERE n.name = 'n3'";
    (void)connector(w, 1);
    (void)connector(w, 3);
    const struct uuid late = connector(w, 2);
    create(w, (const char *const[]){"n1", "n3", NULL});
    assert_int_equal(add(w, fsm_make_node(w, 40, "a-plain-one")), 0);
    w->now_ms += 60000;
    assert_int_equal(add(w, late), 0);
    assert_int_equal(fsm_do(w, CMD_VPN_FENCE, &fence), 0);
    assert_int_equal(fsm_count(w, n3_leads), 2);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM egress_pool_members"), 3);
}

static void test_fence_that_names_its_node_takes_no_other_one_out(void **state)
{
    struct fsm_world *w = *state;
    const struct vpn_fence fence = {.vpn_id = fsm_fake_id(70, 1), .node_id = connector(w, 1)};
    const struct uuid n2 = connector(w, 2);
    (void)connector(w, 3);
    create(w, (const char *const[]){"n1", "n2", "n3", NULL});
    assert_int_equal(take(w, n2, 1, true), 0);
    assert_int_equal(fsm_do(w, CMD_VPN_FENCE, &fence), 0);
    assert_int_equal(fsm_do(w, CMD_VPN_FENCE, &fence), -ERR_DECIDED);
    assert_int_equal(fsm_count(w, "SELECT token FROM vpn_connections"), 2);
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM egress_pool_members"), 2);
}

static int create_as(struct fsm_world *w, const char *as, const char *node, const char *address)
{
    return fsm_do(w, CMD_VPN_CREATE,
                  &(struct vpn_create){.vpn_id = fsm_fake_id(70, 2),
                                       .pool_id = fsm_fake_id(71, 2),
                                       .name = blob_str("lab"),
                                       .network = blob_str(as),
                                       .real_network = blob_str("10.20.7.0/24"),
                                       .address = blob_str(address),
                                       .nodes = fsm_list((const char *const[]){node, NULL})});
}

static void test_network_that_exists_twice_is_mapped_by_nodes_of_its_own(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    const struct uuid n2 = connector(w, 2);
    create(w, (const char *const[]){"n1", NULL});
    assert_int_equal(create_as(w, "10.120.0.0/16", "n2", ""), -ERR_INVALID);
    assert_int_equal(create_as(w, "internet", "n2", ""), -ERR_INVALID);
    assert_int_equal(create_as(w, "10.120.7.0/24", "n2", "10.120.7.4"), -ERR_INVALID);
    assert_int_equal(create_as(w, "10.20.8.0/24", "n2", ""), -ERR_CONFLICT);
    assert_int_equal(create_as(w, "10.120.7.0/24", "n1", ""), -ERR_CONFLICT);
    assert_int_equal(create_as(w, "10.120.7.0/24", "n2", "10.20.7.4"), 0);
    assert_int_equal(add(w, n2), -ERR_CONFLICT);
    assert_false(older_node_leads(w, &n2, "10.120.7.0/24", 0));
}

/* The hosts of the network numbered `from` reach that one; 0: all that there are. */
static int join(struct fsm_world *w, uint32_t from, uint32_t to)
{
    static uint32_t n;
    return fsm_do(w, CMD_GRANT_CREATE,
                  &(struct grant_create){.grant_id = fsm_fake_id(73, ++n),
                                         .subject_kind = blob_str("network"),
                                         .subject_id = fsm_fake_id(70, from),
                                         .resource_id = fsm_fake_id(70, to),
                                         .pattern = blob_str(to == 0 ? "*" : "")});
}

static bool warns(const struct fsm_world *w, const char *text)
{
    const struct blob list = mp_find(buf_blob(&w->doc), "warnings");
    return list.len > 0 && memmem(list.data, list.len, text, strlen(text)) != NULL;
}

static void create_lab(struct fsm_world *w, const char *node)
{
    fsm_must(w, fsm_do(w, CMD_VPN_CREATE,
                       &(struct vpn_create){.vpn_id = fsm_fake_id(70, 2),
                                            .pool_id = fsm_fake_id(71, 2),
                                            .name = blob_str("lab"),
                                            .network = blob_str("10.30.0.0/16"),
                                            .nodes = FSM_LIST(node)}));
}

static void test_who_gives_two_joined_networks_the_same_node_is_warned(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    const struct uuid n2 = connector(w, 2);
    create(w, (const char *const[]){"n1", NULL});
    create_lab(w, "n2");
    assert_int_equal(join(w, 1, 2), 0);
    assert_false(warns(w, ""));
    assert_int_equal(add(w, n2), 0);
    assert_true(warns(w, "n2 is a router for both") && warns(w, "`rap pool remove office n2`"));
    assert_true(warns(w, "office has no --address"));
    assert_int_equal(join(w, 2, 1), 0);
    assert_true(warns(w, "cannot route hosts of lab to office") &&
                warns(w, "`rap pool remove office n2`"));
}

static void test_network_that_a_pattern_joins_is_made_with_a_warning(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    assert_int_equal(join(w, 1, 0), 0);
    assert_false(warns(w, ""));
    create_lab(w, "n1");
    assert_true(warns(w, "n1 is a router for both"));
}

static void test_level_29_stores_warnings_and_level_30_only_answers_with_them(void **state)
{
    static const char stored[] =
        "SELECT count(*) FROM request_results WHERE instr(doc, CAST('warnings' AS BLOB)) > 0";
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_29);
    (void)connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    create_lab(w, "n1");
    assert_int_equal(join(w, 1, 2), 0);
    assert_true(warns(w, "n1"));
    assert_int_equal(fsm_count(w, stored), 1);
    fsm_world_raise_to(w, LEVEL_30);
    assert_int_equal(join(w, 2, 1), 0);
    assert_true(warns(w, "n1"));
    assert_string_not_equal(fsm_doc_text(w, "id"), "");
    assert_int_equal(fsm_count(w, stored), 1);
}

static void test_no_grant_leads_hosts_to_addresses_that_they_have_themselves(void **state)
{
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    (void)connector(w, 2);
    fsm_must(w, fsm_do(w, CMD_VPN_CREATE,
                       &(struct vpn_create){.vpn_id = fsm_fake_id(70, 1),
                                            .pool_id = fsm_fake_id(71, 1),
                                            .name = blob_str("office"),
                                            .network = blob_str("10.20.7.0/24"),
                                            .nodes = FSM_LIST("n1")}));
    assert_int_equal(create_as(w, "10.120.7.0/24", "n2", ""), 0);
    assert_int_equal(join(w, 2, 1), -ERR_CONFLICT);
    assert_string_equal(fsm_doc_text(w, "reason"), "site_subnet_overlap");
    assert_int_equal(fsm_count(w, "SELECT count(*) FROM access_grants"), 0);
    assert_int_equal(join(w, 1, 2), 0);
    assert_int_equal(join(w, 2, 0), 0);
    assert_true(warns(w, "which overlaps the local addresses of lab"));
}

static void test_network_without_nat_has_a_way_back_and_no_node_that_would_translate(void **state)
{
    static const struct {
        const char *network, *address, *peer, *nat, *why;
    } cases[] = {{"10.20.0.0/16", "10.20.0.4", "", "none", "on or off"},
                 {"10.20.0.0/16", "", "", "off", "requires --address"},
                 {"internet", "", "", "off", "the internet"},
                 {"10.20.0.0/16", "10.20.0.4", "[Peer]", "off", "WireGuard"},
                 {"10.20.0.0/16", "10.20.0.4", "", "off", NULL}};
    struct fsm_world *w = *state;
    const struct uuid n1 = connector(w, 1);
    struct config_vpn v;
    struct buf raw;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(fsm_do(w, CMD_VPN_CREATE,
                                &(struct vpn_create){.vpn_id = fsm_fake_id(70, 1),
                                                     .pool_id = fsm_fake_id(71, 1),
                                                     .name = blob_str("office"),
                                                     .network = blob_str(cases[i].network),
                                                     .address = blob_str(cases[i].address),
                                                     .peer = blob_str(cases[i].peer),
                                                     .nat = blob_str(cases[i].nat),
                                                     .nodes = FSM_LIST("n1")}),
                         cases[i].why == NULL ? 0 : -ERR_INVALID);
        assert_true(cases[i].why == NULL ||
                    strstr(fsm_doc_text(w, "detail"), cases[i].why) != NULL);
    }
    assert_string_equal(fsm_doc_text(w, "nat"), "off");
    assert_int_equal(route(w, "10.20.8.0/24", "refuse", 100, ""), 0);
    assert_false(older_node_leads(w, &n1, "10.20.0.0/16", 1));
    buf_init(&raw, CONFIG_MAX_BYTES);
    first_told(w, &n1, &raw, &v);
    assert_int_equal(v.veiled_network.len, 0); /* which a version with policies would read */
    assert_true(blob_equal(v.real_network, blob_str("10.20.0.0/16")));
    buf_fini(&raw);
}

/* The entries are separated by spaces. */
static struct mp_list words(const char *text, struct buf *raw)
{
    struct mp_writer w;
    uint32_t count = 0;
    buf_init(raw, 4096);
    mp_writer_init(&w, raw);
    for (; *text != '\0'; count++) {
        const size_t len = strcspn(text, " ");
        mp_put_strn(&w, text, len);
        text += len + (text[len] == ' ');
    }
    return (struct mp_list){.raw = buf_blob(raw), .count = count};
}

static int set_dns(struct fsm_world *w, uint32_t network, const char *servers, const char *domains,
                   const char *search)
{
    struct buf raw[3];
    const int rc = fsm_do(w, CMD_VPN_DNS_SET,
                          &(struct vpn_dns_set){.vpn_id = fsm_fake_id(70, network),
                                                .dns_servers = words(servers, &raw[0]),
                                                .dns_domains = words(domains, &raw[1]),
                                                .dns_search = words(search, &raw[2])});
    for (size_t i = 0; i < ARRAY_SIZE(raw); i++) {
        buf_fini(&raw[i]);
    }
    return rc;
}

static void assert_leased_dns(struct fsm_world *w, unsigned level, const char *base,
                              const char *more)
{
    char id[UUID_TEXT_MAX];
    struct split_dns_parts parts;
    const struct uuid office = fsm_fake_id(70, 1);
    uuid_format(&office, id);
    assert_int_equal(fsm_vpn_dns_parts(fsm_db(w->fsm), level, id, &parts), 0);
    assert_string_equal(parts.base, base);
    assert_string_equal(parts.more, more);
}

static void test_dns_settings_are_validated_and_each_list_is_replaced_whole(void **state)
{
    static const struct {
        const char *servers, *domains;
        int rc;
        const char *stored;
    } steps[] = {
        {"10.20.0.2", "", -ERR_INVALID, ""},
        {"", "corp.example", -ERR_INVALID, ""},
        {"10.21.0.2", "corp.example", -ERR_INVALID, ""},
        {"fd00::2", "corp.example", -ERR_INVALID, ""},
        {"10.20.0.1 10.20.0.2 10.20.0.3 10.20.0.4", "corp.example", -ERR_INVALID, ""},
        {"10.20.0.2", "a.x b.x c.x d.x e.x f.x g.x h.x i.x", -ERR_INVALID, ""},
        {"10.20.0.2", "com", -ERR_INVALID, ""},
        {"10.20.0.2", "db1.RAP", -ERR_INVALID, ""},
        {"10.20.0.2", "*.corp.example", -ERR_INVALID, ""},
        {"10.20.0.2", "corp..example", -ERR_INVALID, ""},
        {"10.20.0.2", "10.20.0.2", -ERR_INVALID, ""},
        {"10.20.0.2 10.20.0.2", "Corp.Example. corp.example", 0, "10.20.0.2 corp.example"},
        {"10.20.0.3 10.20.0.2", "", 0, "10.20.0.3 10.20.0.2 corp.example"},
        {"", "a.example 20.10.in-addr.arpa", 0, "10.20.0.3 10.20.0.2 a.example 20.10.in-addr.arpa"},
        {"none", "b.example", -ERR_INVALID, "10.20.0.3 10.20.0.2 a.example 20.10.in-addr.arpa"},
        {"none", "", 0, ""},
    };
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    (void)connector(w, 2);
    create(w, (const char *const[]){"n1", NULL});
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        assert_int_equal(set_dns(w, 1, steps[i].servers, steps[i].domains, ""), steps[i].rc);
        assert_leased_dns(w, LEVEL_31, steps[i].stored, "");
    }
    assert_int_equal(set_dns(w, 2, "10.120.7.2", "corp.example", ""), -ERR_NOT_FOUND);
    assert_int_equal(create_as(w, "10.120.7.0/24", "n2", ""), 0);
    assert_int_equal(set_dns(w, 2, "10.120.7.2", "corp.example", ""), -ERR_INVALID);
    assert_int_equal(set_dns(w, 2, "10.120.7.2", "", "corp.example"), -ERR_INVALID);
}

#define LONG_LABEL "-234567890123456789012345678901234567890123456789012345678"
#define LONG_NAMES(tld) "a" LONG_LABEL tld " b" LONG_LABEL tld " c" LONG_LABEL tld " d" LONG_LABEL tld

static void test_private_top_level_and_search_domains_stay_out_of_the_old_field(void **state)
{
    static const struct {
        const char *servers, *domains, *search;
        int rc;
        const char *base, *more;
    } steps[] = {
        {"", "", "corp.example", -ERR_INVALID, "", ""},
        {"10.20.0.2", "local", "", -ERR_INVALID, "", ""},
        {"10.20.0.2", "lan", "com", -ERR_INVALID, "", ""},
        {"10.20.0.2", "lan", "a.lan b.lan c.lan d.lan e.lan", -ERR_INVALID, "", ""},
        {"10.20.0.2", "a.x b.x c.x d.x e.x f.x g.x h.x", "i.x", -ERR_INVALID, "", ""},
        {"10.20.0.2", LONG_NAMES(".lan") " " LONG_NAMES(".xy"), LONG_NAMES(".lan"), -ERR_INVALID,
         "", ""},
        {"10.20.0.2", "LAN.", "", 0, "", "10.20.0.2 lan"},
        {"", "lan home.arpa", "", 0, "10.20.0.2 home.arpa", "lan"},
        {"", "", "Corp.Example. lan a.lan", 0, "10.20.0.2 home.arpa corp.example",
         "lan +corp.example +lan +a.lan"},
        {"", "", "lan", 0, "10.20.0.2 home.arpa", "lan +lan"},
        {"", "none", "", 0, "", "10.20.0.2 lan +lan"},
        {"", "corp.example", "none", 0, "10.20.0.2 corp.example", ""},
        {"", "none", "", 0, "", ""},
        {"10.20.0.2", "", "corp.example", 0, "10.20.0.2 corp.example", "+corp.example"},
        {"none", "", "", 0, "", ""},
    };
    struct fsm_world *w = *state;
    (void)connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        assert_int_equal(set_dns(w, 1, steps[i].servers, steps[i].domains, steps[i].search),
                         steps[i].rc);
        assert_leased_dns(w, LEVEL_31, steps[i].base, steps[i].more);
    }
}

static void test_level_30_refuses_every_top_level_domain(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_30);
    (void)connector(w, 1);
    create(w, (const char *const[]){"n1", NULL});
    assert_int_equal(set_dns(w, 1, "10.20.0.2", "corp.example lan", ""), -ERR_INVALID);
    assert_string_equal(fsm_doc_text(w, "reason"), "network_dns_invalid");
    assert_int_equal(set_dns(w, 1, "10.20.0.2", "home.arpa", ""), 0);
    assert_leased_dns(w, LEVEL_30, "10.20.0.2 home.arpa", "");
    fsm_world_raise(w);
    assert_int_equal(set_dns(w, 1, "", "lan", ""), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_of_two_that_take_over_one_wins_and_only_who_may),
        FSM_TEST_RAISED(test_no_more_nodes_lead_to_a_network_than_are_told_of),
        FSM_TEST_RAISED(test_nobody_takes_over_a_network_that_is_disabled),
        FSM_TEST_RAISED(test_leader_tells_the_owner_of_a_disabled_network_that_it_is_none),
        FSM_TEST_RAISED(test_after_a_fence_the_next_node_leads_that_may_and_is_known),
        FSM_TEST_RAISED(test_fence_that_names_its_node_takes_no_other_one_out),
        FSM_TEST_RAISED(test_network_that_exists_twice_is_mapped_by_nodes_of_its_own),
        FSM_TEST_RAISED(test_who_gives_two_joined_networks_the_same_node_is_warned),
        FSM_TEST_RAISED(test_network_that_a_pattern_joins_is_made_with_a_warning),
        FSM_TEST(test_level_29_stores_warnings_and_level_30_only_answers_with_them),
        FSM_TEST_RAISED(test_no_grant_leads_hosts_to_addresses_that_they_have_themselves),
        FSM_TEST_RAISED(test_network_without_nat_has_a_way_back_and_no_node_that_would_translate),
        FSM_TEST_RAISED(test_dns_settings_are_validated_and_each_list_is_replaced_whole),
        FSM_TEST_RAISED(test_private_top_level_and_search_domains_stay_out_of_the_old_field),
        FSM_TEST(test_level_30_refuses_every_top_level_domain),
        FSM_TEST_RAISED(test_part_has_one_policy_which_goes_with_its_network),
        FSM_TEST_RAISED(
            test_node_that_knows_no_policies_cannot_lead_to_a_network_that_they_restrict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
