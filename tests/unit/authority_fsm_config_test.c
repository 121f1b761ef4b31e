/* Who keeps whose configuration: as many as there are to be, at different sites, and those told of them hear of every change. */
#include "lib/fsm_fixture.h"

#include "authority/nouns/operations/config.h"
#include "authority/state/fsm_cut.h"
#include "wire/cmd.h"

#include <setjmp.h>
#include <cmocka.h>

#define NODES 12

static uint32_t next_id;

static void assign(struct fsm_world *w, struct uuid node, const char *role, const char *org)
{
    fsm_must(w, fsm_do(w, CMD_ROLE_ASSIGN,
                       &(struct role_assign){.assignment_id = fsm_fake_id(5, ++next_id),
                                             .node_id = node,
                                             .role = blob_str(role),
                                             .organization_id = blob_str(org)}));
}

static void make(struct fsm_world *w, uint32_t n, struct uuid *ret)
{
    char name[16];
    (void)snprintf(name, sizeof name, "n%u", n);
    *ret = fsm_make_node(w, 20 + n, name);
    fsm_must(w, fsm_do(w, CMD_NODE_HEALTH,
                       &(struct node_health){.node_id = *ret,
                                             .health = blob_str("healthy"),
                                             .address = blob_str("192.0.2.1:7400"),
                                             .capabilities = FSM_LIST("can_run_file_cache")}));
}

static struct uuid group(struct fsm_world *w, const char *name, const char *kind, struct uuid in)
{
    struct uuid id = fsm_fake_id(9, ++next_id);
    fsm_must(w, fsm_do(w, CMD_GROUP_CREATE,
                       &(struct group_create){.group_id = id,
                                              .name = blob_str(name),
                                              .kind = blob_str(kind),
                                              .parent_group_id = in}));
    return id;
}

static void put_in(struct fsm_world *w, struct uuid node, struct uuid where)
{
    fsm_must(
        w, fsm_do(w, CMD_GROUP_ASSIGN, &(struct group_assign){.node_id = node, .group_id = where}));
}

static struct keepers of(struct fsm_world *w, struct uuid node)
{
    char id[UUID_TEXT_MAX];
    struct keepers all;
    uuid_format(&node, id);
    assert_int_equal(keepers_of(fsm_db(w->fsm), fsm_level(w->fsm), id, &all), 0);
    return all;
}

static bool has(const struct keepers *all, struct uuid node)
{
    char id[UUID_TEXT_MAX];
    uuid_format(&node, id);
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->list[i].id, id) == 0) {
            return true;
        }
    }
    return false;
}

/* The version of its own part. */
static uint64_t told(struct fsm_world *w, struct uuid node)
{
    struct cut c;
    cut_init(&c);
    assert_int_equal(cut_node(fsm_db(w->fsm), fsm_level(w->fsm), &node, &c), 0);
    assert_int_equal(c.body.keepers.count, of(w, node).count);
    uint64_t index = c.config_index;
    cut_fini(&c);
    return index;
}

static void test_copies_are_at_different_sites_and_not_at_the_nodes_own(void **state)
{
    struct fsm_world *w = *state;
    struct uuid n[NODES], site[3], none = UUID_NIL;
    unsigned kept[NODES] = {0};
    for (uint32_t i = 0; i < NODES; i++) {
        make(w, i, &n[i]);
    }
    assert_int_equal(of(w, n[0]).count, 0);
    site[0] = group(w, "berlin", "site", none);
    site[1] = group(w, "room-1", "", site[0]); /* fails with the site that it is in */
    site[2] = group(w, "paris", "site", none);
    const struct uuid other = group(w, "oslo", "site", none);
    put_in(w, n[0], site[0]);
    put_in(w, n[1], site[1]);
    put_in(w, n[2], site[2]);
    put_in(w, n[3], other);
    for (uint32_t i = 0; i < 4; i++) {
        uint64_t before = told(w, n[9]);
        assign(w, n[i], "config-storage", "");
        assert_true(told(w, n[9]) > before);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        struct keepers all = of(w, n[i]);
        assert_int_equal(all.count, 2);
        assert_false(has(&all, n[i]));
        assert_false(has(&all, n[0]) && has(&all, n[1]));
        for (uint32_t k = 0; k < 4; k++) {
            kept[k] += has(&all, n[k]);
        }
    }
    assert_true(kept[2] > 0 && kept[3] > 0 && kept[0] + kept[1] > 0);
    struct keepers all = of(w, n[1]);
    assert_true(has(&all, n[2]) && has(&all, n[3]));
    /* As many as there are, though they are all at one site. */
    put_in(w, n[2], site[1]);
    put_in(w, n[3], site[1]);
    assert_int_equal(of(w, n[1]).count, 2);
    /* As the cluster says; the last one that can is all that is left. */
    uint64_t before = told(w, n[9]);
    fsm_must(w, fsm_do(w, CMD_CONFIG_COPIES, &(struct config_copies){.copies = 3}));
    assert_true(told(w, n[9]) > before);
    assert_int_equal(of(w, n[9]).count, 3);
    assert_int_equal(of(w, n[0]).count, 3);
    assert_int_equal(fsm_do(w, CMD_CONFIG_COPIES, &(struct config_copies){.copies = 6}),
                     -ERR_INVALID);
    for (uint32_t i = 1; i < 4; i++) {
        before = told(w, n[9]);
        fsm_must(w, fsm_do(w, CMD_NODE_REVOKE,
                           &(struct node_revoke){.node_id = n[i], .reason = blob_str("stolen")}));
        assert_true(told(w, n[9]) > before);
    }
    assert_int_equal(of(w, n[9]).count, 1);
    assert_int_equal(of(w, n[0]).count, 0);
    fsm_must(w, fsm_do(w, CMD_CONFIG_COPIES, &(struct config_copies){.copies = 0}));
    assert_int_equal(of(w, n[9]).count, 0);
}

static void test_who_keeps_for_an_organization_keeps_nothing_of_others(void **state)
{
    struct fsm_world *w = *state;
    struct uuid n[4];
    for (uint32_t i = 0; i < ARRAY_SIZE(n); i++) {
        make(w, i, &n[i]);
    }
    assign(w, n[0], "config-storage", "acme");
    assign(w, n[1], "audit-sink", "acme");
    assign(w, n[2], "audit-sink", "rival");
    struct keepers all = of(w, n[1]);
    assert_true(all.count == 1 && has(&all, n[0]));
    assert_int_equal(of(w, n[2]).count, 0);
    assert_int_equal(of(w, n[3]).count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_copies_are_at_different_sites_and_not_at_the_nodes_own),
        FSM_TEST_RAISED(test_who_keeps_for_an_organization_keeps_nothing_of_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
