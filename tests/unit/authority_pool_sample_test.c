/* Which members of a large pool a lease lists. */
#include "lib/lease_scene.h"

#define MEMBERS 20
#define FIRST_MEMBER 10 /* as a number of fsm_fake */
#define ALL_MEMBERS ((1u << MEMBERS) - 1)

static struct uuid member_id(unsigned n)
{
    struct fsm_fake node;
    fsm_fake(FIRST_MEMBER + n, &node);
    return node.id;
}

static void make_pool(struct scene *s)
{
    char name[16], json[64];
    run(s, "pool.create", "", "{'name':'large'}");
    for (unsigned n = 0; n < MEMBERS; n++) {
        (void)snprintf(name, sizeof name, "member%u", n);
        (void)snprintf(json, sizeof json, "{'node':'%s'}", name);
        (void)fsm_make_node(s->w, FIRST_MEMBER + n, name);
        run(s, "pool.add", "large", json);
    }
    run(s, "resource.set", "db", "{'pool':'large'}");
    grant(s, "all", "'approval':false");
    open_session(s);
}

/* Returns a bit for each member that the lease lists. Every node must have been sent its current configuration. */
static uint32_t listed_members(struct scene *s)
{
    struct fsm_fake laptop;
    struct mp_reader r;
    uint32_t listed = 0;
    fsm_fake(1, &laptop);
    s->host = laptop.id;
    const struct config_lease lease = served(s);
    assert_int_equal(lease.egress.count, LEASE_EGRESS_MAX);
    mp_reader_init(&r, lease.egress.raw);
    for (uint32_t i = 0; i < lease.egress.count; i++) {
        const struct uuid id = mp_get_uuid(&r);
        for (unsigned n = 0; n < MEMBERS; n++) {
            const struct uuid member = member_id(n);
            listed |= (uint32_t)uuid_equal(&id, &member) << n;
        }
    }
    assert_int_equal(__builtin_popcount(listed), LEASE_EGRESS_MAX);
    return listed;
}

static void set_health(struct scene *s, uint32_t members, const char *health)
{
    for (unsigned n = 0; n < MEMBERS; n++) {
        const struct node_health report = {.node_id = member_id(n), .health = blob_str(health)};
        if ((members >> n & 1) != 0) {
            fsm_must(s->w, fsm_do(s->w, CMD_NODE_HEALTH, &report));
            (void)listed_members(s);
        }
    }
}

static void test_every_member_is_listed_by_some_lease(void **state)
{
    struct scene *s = *state;
    make_pool(s);
    uint32_t seen = listed_members(s);
    for (int leases = 1; leases < 40 && seen != ALL_MEMBERS; leases++) {
        run(s, "lease.revoke", s->lease_id, "{}");
        open_session(s);
        seen |= listed_members(s);
    }
    assert_int_equal(seen, ALL_MEMBERS);
}

static void test_online_members_replace_offline_and_disabled_ones(void **state)
{
    struct scene *s = *state;
    make_pool(s);
    const uint32_t first = listed_members(s);
    set_health(s, first, "stale");
    assert_int_equal(listed_members(s) & first, 0);
    set_health(s, first, "healthy");
    assert_int_equal(listed_members(s), first);

    const unsigned disabled = (unsigned)__builtin_ctz(first);
    const struct membership_set disable = {
        .node_id = member_id(disabled), .disabled = true, .reason = blob_str("repair")};
    fsm_must(s->w, fsm_do(s->w, CMD_MEMBERSHIP_SET, &disable));
    assert_int_equal(listed_members(s) & first, first & ~(1u << disabled));
}

static int setup_31(void **state)
{
    return setup_at(state, LEVEL_31);
}

static void test_level_31_ignores_health_and_the_upgrade_sends_the_new_list(void **state)
{
    struct scene *s = *state;
    make_pool(s);
    const uint32_t oldest = listed_members(s);
    set_health(s, oldest, "stale");
    assert_int_equal(listed_members(s), oldest);
    fsm_world_raise(s->w);
    assert_int_equal(listed_members(s) & oldest, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_member_is_listed_by_some_lease, setup, teardown),
        cmocka_unit_test_setup_teardown(test_online_members_replace_offline_and_disabled_ones,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_level_31_ignores_health_and_the_upgrade_sends_the_new_list, setup_31, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
