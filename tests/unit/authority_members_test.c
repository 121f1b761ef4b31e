/* The leader makes Raft's configuration follow the list of authorities in the state. */
#include "authority/authority_impl.h"
#include "authority/consensus/core_impl.h"
#include "authority/maintenance/upkeep.h"
#include "lib/core_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

struct leader {
    struct core_cluster c;
    struct authority a;
    struct upkeeping upkeep;
};

/* Three authorities that vote, by the state too, and a fourth node that is none. */
static struct leader *begin(void)
{
    struct leader *l = xcalloc(1, sizeof *l);
    core_cluster_init(&l->c, 4, 3);
    int leader = core_cluster_elect(&l->c);
    core_cluster_run(&l->c, 1000);
    for (int i = 0; i < 3; i++) {
        for (int of = 0; of < 3; of++) {
            struct errmsg em = ERRMSG_INIT;
            char id[UUID_TEXT_MAX];
            uuid_format(&l->c.nodes[of].id, id);
            char *sql = xasprintf("INSERT INTO cluster_authorities (cluster_id, node_id, address,"
                                  " issuer_certificate, issuer_fingerprint, status, added_at)"
                                  " VALUES ('c', '%s', '', x'', '%d', 'voter', 0)",
                                  id, of);
            assert_int_equal(db_exec(fsm_db(l->c.nodes[i].fsm), sql, &em), 0);
            free(sql);
        }
    }
    l->a.core = l->c.nodes[leader].core;
    l->a.fsm = l->c.nodes[leader].fsm;
    l->a.io = l->c.nodes[leader].io;
    l->a.cfg.node_id = l->c.nodes[leader].id;
    l->a.upkeep = &l->upkeep;
    return l;
}

static void end(struct leader *l)
{
    core_cluster_fini(&l->c);
    free(l);
}

static unsigned count_members(const struct leader *l)
{
    struct core_status s;
    core_status(l->a.core, &s);
    return (unsigned)s.members_count;
}

static void on_changed(struct core_change *ch, int rc)
{
    (void)ch;
    assert_int_equal(rc, 0);
}

/* As a stolen leader writes it. */
static void add_stranger(struct leader *l)
{
    struct core_change ch;
    assert_int_equal(core_add(l->a.core, &ch, l->c.nodes[3].raft_id, "somebody", on_changed), 0);
    core_cluster_run(&l->c, 1000);
    assert_int_equal(count_members(l), 4);
}

static void test_a_member_that_is_no_authority_is_taken_out(void **state)
{
    (void)state;
    struct leader *l = begin();
    members_reconcile(&l->a);
    core_cluster_run(&l->c, 1000);
    assert_int_equal(count_members(l), 3);
    add_stranger(l);
    assert_false(members_is_authority(&l->a, l->c.nodes[3].raft_id));
    assert_true(members_is_authority(&l->a, l->c.nodes[0].raft_id));
    members_reconcile(&l->a);
    assert_true(l->upkeep.change_busy);
    core_cluster_run(&l->c, 1000);
    assert_false(l->upkeep.change_busy);
    assert_int_equal(count_members(l), 3);
    end(l);
}

/* An answer from the time when this authority led before says that nothing is under way. */
static void test_a_change_under_way_is_left_alone(void **state)
{
    (void)state;
    struct leader *l = begin();
    add_stranger(l);
    members_reconcile(&l->a);
    l->upkeep.change_busy = false;
    members_reconcile(&l->a);
    core_cluster_run(&l->c, 1000);
    assert_int_equal(count_members(l), 3);
    add_stranger(l); /* another change may begin */
    end(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_member_that_is_no_authority_is_taken_out),
        cmocka_unit_test(test_a_change_under_way_is_left_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
