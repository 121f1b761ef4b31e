/* What a node is told of its cluster because of its role, and nothing more: tests/golden/scope_NAME.txt, for people to read. A word more
 * there is one more that a thief of such a node has. RAP_GOLDEN_WRITE=1 writes them. */
#include "authority/state/fsm_impl.h"
#include "lib/fsm_fixture.h"

#include "authority/api/config_leak.h"
#include "authority/state/fsm_cut.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

#define OWN "192.0.2.1:7400" /* where the node itself is */

/* A new scope does not build without a name for its file. */
static const char *name_of(enum role_scope scope)
{
    switch (scope) {
        case ROLE_SCOPE_PLAIN:
            return "plain";
        case ROLE_SCOPE_RELAY:
            return "relay";
        case ROLE_SCOPE_INGRESS:
            return "ingress";
        case ROLE_SCOPE_EGRESS:
            return "egress";
        case ROLE_SCOPE_STORAGE:
            return "storage";
        case ROLE_SCOPE_AUTHORITY:
            return NULL; /* it has all of the state */
    }
    return NULL;
}

static void assign(struct fsm_world *w, uint32_t n, struct uuid node, const char *role,
                   const char *org)
{
    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN,
                       &(struct role_assign){.assignment_id = fsm_fake_id(5, n),
                                             .node_id = node,
                                             .role = blob_str(role),
                                             .organization_id = blob_str(org)}));
}

static struct uuid node(struct fsm_world *w, uint32_t key, const char *name, const char *address)
{
    struct uuid id = fsm_make_node(w, key, name);
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = id,
                                             .health = blob_str("healthy"),
                                             .address = blob_str(address),
                                             .capabilities = fsm_list(capability_names)}));
    return id;
}

/* One of everything for an organization, at its node. */
static void furnish(struct fsm_world *w, uint32_t n, const char *org, struct uuid at)
{
    char name[32], manifest[64];
    (void)snprintf(name, sizeof name, "%s-db", org);
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE,
                       &(struct resource_create){.resource_id = fsm_fake_id(8, n),
                                                 .organization_id = blob_str(org),
                                                 .name = blob_str(name),
                                                 .protocol = blob_str("tcp"),
                                                 .target_ref = blob_str("10.1.2.3:5432"),
                                                 .node_id = at}));
    (void)snprintf(name, sizeof name, "%s-pool", org);
    fsm_must(w, fsm_do(w, CMD_POOL_CREATE,
                       &(struct pool_create){.pool_id = fsm_fake_id(7, n),
                                             .name = blob_str(name),
                                             .organization_id = blob_str(org)}));
    (void)snprintf(name, sizeof name, "%s-work", org);
    (void)snprintf(manifest, sizeof manifest, "{\"run\": [\"/bin/%s\"]}", org);
    fsm_must(w, fsm_do(w, CMD_WORKLOAD_APPLY,
                       &(struct workload_apply){.workload_id = fsm_fake_id(6, n),
                                                .name = blob_str(name),
                                                .manifest = blob_str(manifest),
                                                .nodes = FSM_LIST(org)}));
}

static void put_field(const struct msg_field *f, const void *item, struct buf *out)
{
    const void *at = (const char *)item + f->offset;
    char id[UUID_TEXT_MAX];
    switch ((enum msg_type)f->type) {
        case MSG_STR:
            if (((const struct blob *)at)->len > 0) {
                buf_addf(out, " %s=%.*s", f->name, (int)((const struct blob *)at)->len,
                         (const char *)((const struct blob *)at)->data);
            }
            return;
        case MSG_ID:
            if (!uuid_is_nil(at)) {
                uuid_format(at, id);
                buf_addf(out, " %s=%s", f->name, id + 24);
            }
            return;
        case MSG_LIST:
            if (((const struct mp_list *)at)->count > 0) {
                buf_addf(out, " %s=%u", f->name, (unsigned)((const struct mp_list *)at)->count);
            }
            return;
        case MSG_FIX:
        case MSG_U64:
        case MSG_I64:
        case MSG_FLAG:
        case MSG_BIN:
            return; /* none names anything */
    }
}

static void put_list(const struct leak_list *l, const struct mp_list *list, const char *role,
                     struct buf *out)
{
    struct mp_reader r;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; l->item != NULL && i < list->count; i++) {
        union {
            max_align_t align;
            uint8_t bytes[LEAK_ITEM_MAX];
        } item;
        struct buf line;
        assert_int_equal(msg_decode(l->item, MSG_STRICT, mp_get_bin(&r, CONFIG_MAX_BYTES), &item),
                         0);
        buf_init(&line, 1u << 14);
        for (size_t k = 0; k < l->item->count; k++) {
            put_field(&l->item->fields[k], &item, &line);
        }
        /* All roles of a scope are told the same, but that they have it. */
        char *own = strstr(buf_cstr(&line), role);
        if (strcmp(l->field, "roles") == 0 && own != NULL) {
            buf_addf(out, "%s: its own\n", l->field);
        } else if (strstr(buf_cstr(&line), "address=" OWN) == NULL) {
            buf_addf(out, "%s:%s\n", l->field, buf_cstr(&line));
        }
        buf_fini(&line);
    }
}

static void put_told(struct fsm_world *w, struct uuid id, const char *role, struct buf *out)
{
    struct cut c;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &id, &c), 0);
    assert_int_equal(cut_cluster(fsm_db(w->fsm), fsm_level(w->fsm), &c), 0);
    for (size_t i = 0; i < config_body_desc.count; i++) {
        const struct msg_field *f = &config_body_desc.fields[i];
        for (const struct leak_list *l = leak_lists; f->type == MSG_LIST && l->field != NULL; l++) {
            if (strcmp(l->field, f->name) == 0) {
                put_list(l, (const struct mp_list *)((const char *)&c.body + f->offset), role, out);
            }
        }
    }
    cut_fini(&c);
}

/* A node of acme, in a cluster where another organization has the same, and others relay, take people in and keep configurations. */
static void look(const struct role_kind *k, struct buf *out)
{
    struct fsm_world w;
    fsm_world_init(&w);
    fsm_world_raise(&w);
    struct uuid own = node(&w, 20, "own", OWN);
    struct uuid acme = node(&w, 21, "acme", "192.0.2.2:7400");
    struct uuid rival = node(&w, 22, "rival", "192.0.2.3:7400");
    struct uuid relay = node(&w, 23, "relay", "192.0.2.4:7400");
    struct uuid keeper = node(&w, 24, "keeper", "192.0.2.5:7400");
    assign(&w, 1, acme, "audit-sink", "acme");
    assign(&w, 2, rival, "audit-sink", "rival");
    assign(&w, 3, relay, "relay-node", "");
    assign(&w, 4, keeper, "config-storage", "");
    furnish(&w, 1, "acme", acme);
    furnish(&w, 2, "rival", rival);
    assign(&w, 5, own, k->name, "acme");
    put_told(&w, own, k->name, out);
    fsm_world_fini(&w);
}

static void test_each_role_is_told_what_its_scope_says(void **state)
{
    (void)state;
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        const char *name = name_of(k->scope);
        if (name == NULL ||
            strcmp(k->name, DESKTOP_ROLE) == 0) { /* no organization can have that role */
            continue;
        }
        char *path = xasprintf(RAP_SOURCE_DIR "/tests/golden/scope_%s.txt", name);
        struct buf now, golden;
        buf_init(&now, 1u << 18);
        buf_init(&golden, 1u << 18);
        look(k, &now);
        assert_null(strstr(buf_cstr(&now), "rival"));
        if (getenv("RAP_GOLDEN_WRITE") != NULL) {
            assert_int_equal(file_write_atomic(path, buf_blob(&now), 0644, NULL), 0);
        }
        assert_int_equal(file_read(path, &golden, NULL), 0);
        if (strcmp(buf_cstr(&now), buf_cstr(&golden)) != 0) {
            fail_msg("%s is told, and not what %s says:\n%s", k->name, path, buf_cstr(&now));
        }
        buf_fini(&now);
        buf_fini(&golden);
        free(path);
    }
}

/* The statement that cuts a configuration names the same roles. */
static void test_who_carries_is_known_by_one_list(void **state)
{
    (void)state;
    for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
        char quoted[48];
        (void)snprintf(quoted, sizeof quoted, "'%s'", k->name);
        bool carries = k->scope == ROLE_SCOPE_RELAY || k->scope == ROLE_SCOPE_INGRESS ||
                       k->scope == ROLE_SCOPE_STORAGE;
        assert_int_equal(strstr(ROLES_THAT_CARRY, quoted) != NULL, carries);
    }
}

/* --- what makes a role take effect --- */

/* The number of rows in one list of the node's configuration. */
#define CONFIGURED(w, id, list) configured(w, id, offsetof(struct config_body, list))
static uint32_t configured(struct fsm_world *w, struct uuid id, size_t offset)
{
    struct cut c;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &id, &c), 0);
    const uint32_t count = ((const struct mp_list *)((const char *)&c.body + offset))->count;
    cut_fini(&c);
    return count;
}

static void verify(struct fsm_world *w, struct uuid id, bool verified)
{
    fsm_must(w, fsm_do(w, CMD_CAPABILITY_VERIFY,
                       &(struct capability_verify){.node_id = id,
                                                   .capability = blob_str("can_route_mesh"),
                                                   .verified = verified}));
}

static int set_capabilities(struct fsm_world *w, const char *mode)
{
    return fsm_do(w, CMD_CLUSTER_UPDATE, &(struct cluster_update){.capabilities = blob_str(mode)});
}

static void test_a_role_needs_to_be_enabled_and_where_enforced_verified(void **state)
{
    struct fsm_world *w = *state;
    const struct uuid n = node(w, 20, "own", OWN);
    const struct role_disable off = {.node_id = n, .role = blob_str("relay-node")};
    const struct role_enable on = {.node_id = n, .role = blob_str("relay-node")};
    assert_int_equal(fsm_do(w, CMD_ROLE_DISABLE, &off), -ERR_NOT_FOUND);
    assign(w, 1, n, "relay-node", "");
    assert_int_equal(CONFIGURED(w, n, roles), 1);
    assert_int_equal(set_capabilities(w, "strict"), -ERR_INVALID);
    fsm_must(w, set_capabilities(w, "verified"));
    assign(w, 2, n, "core-mesh", "");
    assert_int_equal(CONFIGURED(w, n, roles), 0);
    fsm_must(w, fsm_do(w, CMD_ROLE_DISABLE, &off));
    assert_int_equal(fsm_do(w, CMD_ROLE_DISABLE, &off), -ERR_DECIDED);
    verify(w, n, true);
    assert_int_equal(CONFIGURED(w, n, roles), 1); /* verification does not undo `role disable` */
    verify(w, n, false);
    fsm_must(w, fsm_do(w, CMD_ROLE_ENABLE, &on));
    assert_int_equal(CONFIGURED(w, n, roles), 0); /* and `role enable` does not skip verification */
    fsm_must(w, set_capabilities(w, "reported"));
    assert_int_equal(CONFIGURED(w, n, roles), 2);
    fsm_must(w, set_capabilities(w, "verified"));
    fsm_must(w, fsm_do(w, CMD_CAPABILITY_POLICY,
                       &(struct capability_policy){.capability = blob_str("can_route_mesh"),
                                                   .automatic = true}));
    assert_int_equal(CONFIGURED(w, n, roles), 2);
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = n,
                                             .health = blob_str("healthy"),
                                             .capabilities = FSM_LIST("can_run_file_cache")}));
    assert_int_equal(CONFIGURED(w, n, roles), 2); /* a node cannot shed a role by its own report */
}

static void open_desktops(struct fsm_world *w, struct uuid id, uint32_t first_id)
{
    static const char *const gates[] = {
#define GATE_NAME(name) #name,
        WORKSPACE_GATES(GATE_NAME)
#undef GATE_NAME
    };
    for (uint32_t i = 0; i < ARRAY_SIZE(gates); i++) {
        fsm_must(w, fsm_do(w, CMD_WORKSPACE_GATE,
                           &(struct workspace_gate){.gate_id = fsm_fake_id(9, first_id + i),
                                                    .node_id = id,
                                                    .kind = blob_str("vnc"),
                                                    .gate = blob_str(gates[i]),
                                                    .evidence = blob_str("checked"),
                                                    .enables = i + 1 == ARRAY_SIZE(gates)}));
    }
}

static void test_desktops_are_open_only_while_the_node_has_the_role(void **state)
{
    struct fsm_world *w = *state;
    const struct blob role = blob_str("vnc-worker");
    fsm_world_raise_to(w, LEVEL_29);
    const struct uuid n = node(w, 20, "own", OWN);
    open_desktops(w, n, 10);
    assert_int_equal(CONFIGURED(w, n, roles), 0);
    fsm_world_raise_to(w, LEVEL_30);
    assert_int_equal(CONFIGURED(w, n, roles), 1);
    assert_int_equal(CONFIGURED(w, n, workspaces), 1);
    fsm_must(w, fsm_do(w, CMD_ROLE_DISABLE, &(struct role_disable){.node_id = n, .role = role}));
    assert_int_equal(CONFIGURED(w, n, workspaces), 0);
    fsm_must(w, fsm_do(w, CMD_ROLE_ENABLE, &(struct role_enable){.node_id = n, .role = role}));
    assert_int_equal(CONFIGURED(w, n, workspaces), 1);
    fsm_must(w, fsm_do(w, CMD_ROLE_UNASSIGN, &(struct role_unassign){.node_id = n, .role = role}));
    assert_int_equal(CONFIGURED(w, n, workspaces), 0);
    open_desktops(w, n, 20);
    assign(w, 9, n, "vnc-worker", ""); /* as a script for release 0.1.0 does */
    assert_int_equal(CONFIGURED(w, n, roles), 1);
    assert_int_equal(CONFIGURED(w, n, workspaces), 1);
}

static int switch_role(struct fsm_world *w, enum cmd_kind kind, struct uuid id, const char *role)
{
    const struct blob name = blob_str(role);
    if (kind == CMD_ROLE_DISABLE) {
        return fsm_do(w, kind, &(struct role_disable){.node_id = id, .role = name});
    }
    if (kind == CMD_ROLE_ENABLE) {
        return fsm_do(w, kind, &(struct role_enable){.node_id = id, .role = name});
    }
    return fsm_do(w, kind, &(struct role_unassign){.node_id = id, .role = name});
}

/* The assignments of all nodes except those of authorities. A disabled one has its reason in brackets. */
static void assert_roles(struct fsm_world *w, const char *expected)
{
    char roles[256] = "";
    struct db_stmt *st = db_prepare(fsm_db(w->fsm),
                                    "SELECT group_concat(role || coalesce('(' || disabled_reason "
                                    "|| ')', ''), ' ') FROM (SELECT *"
                                    " FROM node_role_assignments WHERE status <> 'removed' AND "
                                    "role <> 'authority' ORDER BY role)");
    assert_int_equal(fsm_one_text(st, roles, sizeof roles), 1);
    assert_string_equal(roles, expected);
}

static void test_the_desktop_role_and_the_roles_of_its_adapters_can_be_mixed(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_30);
    const struct uuid n = node(w, 20, "own", OWN);
    struct role_assign desktop = {
        .assignment_id = fsm_fake_id(5, 1), .node_id = n, .role = blob_str(DESKTOP_ROLE)};
    assert_int_equal(fsm_do(w, CMD_ROLE_ASSIGN, &desktop), -ERR_ROLE_UNKNOWN);
    open_desktops(w, n, 10);
    assert_roles(w, "vnc-worker");
    fsm_world_raise(w);
    assert_roles(w, "desktop vnc-worker");

    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN, &desktop));
    assert_roles(w, "desktop rdp-worker vnc-worker");
    fsm_must(w, switch_role(w, CMD_ROLE_DISABLE, n, "vnc-worker"));
    assert_roles(w, "desktop rdp-worker vnc-worker(administrator)");
    fsm_must(w, switch_role(w, CMD_ROLE_ENABLE, n, DESKTOP_ROLE));
    assert_int_equal(CONFIGURED(w, n, workspaces), 1);
    fsm_must(w, switch_role(w, CMD_ROLE_UNASSIGN, n, "vnc-worker"));
    assert_roles(w, "desktop rdp-worker");

    fsm_must(w, switch_role(w, CMD_ROLE_DISABLE, n, DESKTOP_ROLE));
    assert_int_equal(fsm_do(w, CMD_ROLE_ASSIGN, &desktop), -ERR_EXISTS);
    open_desktops(w, n, 20); /* a further protocol does not enable the role */
    assert_roles(w, "desktop(administrator) rdp-worker(administrator) vnc-worker(administrator)");
    assert_int_equal(CONFIGURED(w, n, roles) + CONFIGURED(w, n, workspaces), 0);
    fsm_must(w, set_capabilities(w, "verified"));
    fsm_must(w, switch_role(w, CMD_ROLE_ENABLE, n, DESKTOP_ROLE));
    assert_roles(w, "desktop(unverified) rdp-worker(unverified) vnc-worker(unverified)");
    fsm_must(w, fsm_do(w, CMD_CAPABILITY_VERIFY,
                       &(struct capability_verify){.node_id = n,
                                                   .capability = blob_str("can_run_vnc_worker"),
                                                   .verified = true}));
    assert_roles(w, "desktop rdp-worker(unverified) vnc-worker");
    fsm_must(w, set_capabilities(w, "reported"));

    fsm_must(w, switch_role(w, CMD_ROLE_UNASSIGN, n, DESKTOP_ROLE));
    assert_roles(w, "");
    assign(w, 2, n, "vnc-worker", "");
    assert_roles(w, "desktop vnc-worker");
    assert_int_equal(CONFIGURED(w, n, workspaces), 0); /* the removal has closed the desktops */
    fsm_must(w, switch_role(w, CMD_ROLE_UNASSIGN, n, "vnc-worker"));
    assert_roles(w, "");

    desktop.assignment_id = fsm_fake_id(5, 3);
    desktop.organization_id = blob_str("acme");
    assert_int_equal(fsm_do(w, CMD_ROLE_ASSIGN, &desktop), -ERR_INVALID);
    desktop.organization_id = blob_str("");
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = n,
                                             .health = blob_str("healthy"),
                                             .capabilities = FSM_LIST("can_route_mesh")}));
    assert_int_equal(fsm_do(w, CMD_ROLE_ASSIGN, &desktop), -ERR_CAPABILITY);
}

static void test_a_script_can_change_each_listed_desktop_role_in_any_order(void **state)
{
    static const char *const names[] = {DESKTOP_ROLE, "rdp-worker", "vnc-worker"};
    static const enum cmd_kind changes[] = {CMD_ROLE_DISABLE, CMD_ROLE_ENABLE, CMD_ROLE_UNASSIGN};
    static const char *const results[] = {
        "desktop(administrator) rdp-worker(administrator) vnc-worker(administrator)",
        "desktop(unverified) rdp-worker(unverified) vnc-worker(unverified)", ""};
    struct fsm_world *w = *state;
    fsm_world_raise(w);
    const struct uuid n = node(w, 20, "own", OWN);
    fsm_must(w, set_capabilities(w, "verified"));
    for (unsigned first = 0; first < 3; first++) {
        for (unsigned i = 0; i < 3; i++) {
            assign(w, 1 + 3 * first + i, n, names[(first + i) % 3], "");
        }
        for (size_t change = 0; change < ARRAY_SIZE(changes); change++) {
            for (unsigned i = 0; i < 3; i++) {
                fsm_must(w, switch_role(w, changes[change], n, names[(first + i) % 3]));
            }
            assert_roles(w, results[change]);
        }
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(switch_role(w, CMD_ROLE_UNASSIGN, n, names[i]), -ERR_NOT_FOUND);
        }
    }
}

static void test_a_workload_does_not_select_a_role_of_one_organization(void **state)
{
    struct fsm_world *w = *state;
    fsm_world_raise_to(w, LEVEL_29);
    const struct uuid earlier = node(w, 20, "earlier", OWN);
    assign(w, 1, earlier, "audit-sink", "acme");
    fsm_world_raise(w);
    const struct uuid later = node(w, 21, "later", "192.0.2.2:7400");
    assign(w, 2, later, "audit-sink", "acme");
    fsm_must(w, fsm_do(w, CMD_WORKLOAD_APPLY,
                       &(struct workload_apply){.workload_id = fsm_fake_id(6, 1),
                                                .name = blob_str("sink"),
                                                .manifest = blob_str("{\"run\": [\"/bin/sink\"]}"),
                                                .nodes = FSM_LIST("role:audit-sink")}));
    assert_int_equal(CONFIGURED(w, later, workloads), 0);
    assert_int_equal(CONFIGURED(w, earlier, workloads), 1); /* an upgrade stops no workload */
    assign(w, 3, later, "audit-sink", "");
    assert_int_equal(CONFIGURED(w, later, workloads), 1);
}

static void test_the_check_of_a_self_service_resource_has_the_ranges_of_its_pool(void **state)
{
    struct fsm_world *w = *state;
    struct errmsg em = ERRMSG_INIT;
    struct config_check check;
    struct mp_reader r;
    struct cut c;
    const struct uuid n = node(w, 20, "acme", OWN);
    furnish(w, 1, "acme", n);
    fsm_must(w, fsm_do(w, CMD_POOL_MEMBER,
                       &(struct pool_member){.pool_id = fsm_fake_id(7, 1), .node_id = n}));
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CHECK,
                       &(struct resource_check){.resource_id = fsm_fake_id(8, 1)}));
    assert_int_equal(
        db_exec(
            fsm_db(w->fsm),
            "UPDATE egress_pools SET targets = '10.1.0.0/16'; UPDATE organization_resources"
            " SET self_service = 1, node_id = NULL, egress_pool_id = (SELECT id FROM egress_pools)",
            &em),
        0);
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &n, &c), 0);
    mp_reader_init(&r, c.body.checks.raw);
    assert_int_equal(msg_decode(&config_check_desc, MSG_STRICT, mp_get_bin(&r, SIZE_MAX), &check),
                     0);
    assert_true(check.restricted && blob_equal(check.allowed_targets, blob_str("10.1.0.0/16")));
    cut_fini(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_role_is_told_what_its_scope_says),
        cmocka_unit_test(test_who_carries_is_known_by_one_list),
        FSM_TEST_RAISED(test_a_role_needs_to_be_enabled_and_where_enforced_verified),
        FSM_TEST_RAISED(test_the_check_of_a_self_service_resource_has_the_ranges_of_its_pool),
        FSM_TEST(test_desktops_are_open_only_while_the_node_has_the_role),
        FSM_TEST(test_the_desktop_role_and_the_roles_of_its_adapters_can_be_mixed),
        FSM_TEST(test_a_script_can_change_each_listed_desktop_role_in_any_order),
        FSM_TEST(test_a_workload_does_not_select_a_role_of_one_organization),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
