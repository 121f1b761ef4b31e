#include "lib/fabric_relays.h"

#include <setjmp.h>
#include <cmocka.h>

static bool has_ended(void *transfer)
{
    return ((const struct transfer *)transfer)->closed;
}

static void test_an_unanswered_relayed_dial_counts_until_one_succeeds(void **state)
{
    struct relay_line *l = *state;
    const struct fabric *f = l->a->n->f;
    static struct transfer lost, carried; /* The teardown closes their streams. */
    assert_true(fabric_relay_self_test(f));
    assert_false(fabric_relayed_dials_fail(f));

    l->r->lost_role = true;
    transfer_start(&lost, l->a, l->b);
    fabric_world_run(&l->w->e.w, has_ended, &lost);
    assert_true(fabric_relayed_dials_fail(f));

    l->r->lost_role = false;
    transfer_start(&carried, l->a, l->b);
    transfer_run(l->w, &carried, 1);
    assert_false(fabric_relayed_dials_fail(f));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_unanswered_relayed_dial_counts_until_one_succeeds,
                                        relay_line_setup, relay_line_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
