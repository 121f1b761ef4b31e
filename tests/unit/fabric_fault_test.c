/* Packet faults that people inject (fault.c): whom they are about, and that all is as before when they end. */
#include "lib/fabric_echo.h"
#include "lib/quick_time.h"

#include "base/clock.h"
#include "fabric/fabric_impl.h"
#include "wire/messages/fault_msg.h"

#include <setjmp.h>
#include <cmocka.h>

struct ids {
    struct buf raw;
    struct mp_list list;
};

static void ids_of(const struct fabric_node *n, struct ids *ret)
{
    struct mp_writer w;
    buf_init(&ret->raw, 64);
    mp_writer_init(&w, &ret->raw);
    if (n != NULL) {
        mp_put_uuid(&w, &n->id);
    }
    ret->list = (struct mp_list){.raw = buf_blob(&ret->raw), .count = n != NULL};
}

struct wanted {
    const char *kind;
    int64_t amount;
    bool one_way;
    const struct fabric_node *from; /* NULL: all others */
};

static struct uuid begin(struct fabric_node *n, struct wanted x)
{
    struct ids nodes, from;
    ids_of(n, &nodes);
    ids_of(x.from, &from);
    const struct fault f = {.fault_id = uuid_new(),
                            .kind = blob_str(x.kind),
                            .amount = x.amount,
                            .one_way = x.one_way,
                            .nodes = nodes.list,
                            .from = from.list,
                            .for_ms = 1000};
    fabric_fault_begin(n->f, &f);
    buf_fini(&nodes.raw);
    buf_fini(&from.raw);
    return f.fault_id;
}

static bool nothing_up(void *node)
{
    return ((struct fabric_node *)node)->downs == ((struct fabric_node *)node)->ups;
}

static void run_for(struct fabric_world *w, uint64_t ms)
{
    uint64_t end_ms = clock_mono_ms() + ms;
    while (clock_mono_ms() < end_ms) {
        (void)fabric_world_turn(w);
    }
}

/* Whether anything comes back within a time in which it would. What was sent may still come when the fault is over. */
static bool is_cut(struct fabric_node *from, struct fabric_node *to)
{
    static struct echo_end ends[8];
    static size_t count;
    struct echo_end *e = &ends[count++ % ARRAY_SIZE(ends)];
    echo_open(e, from, to);
    run_for(from->w, 300);
    return e->got == 0;
}

static void test_partition_cuts_off_those_it_names_and_nobody_else(void **state)
{
    struct echo_world *w = *state;
    struct fabric_node *c = echo_add(
        w, (struct fabric_node_opts){.issuer = w->a, .keepalive_ms = 50, .dead_ms = 400});
    fabric_world_introduce(w->a, c);
    fabric_world_introduce(w->b, c);
    assert_int_equal(echo_try(w->b, w->a), 0);
    assert_int_equal(echo_try(c, w->b), 0);
    struct uuid id = begin(w->b, (struct wanted){.kind = "partition", .from = w->a});
    assert_true(is_cut(w->b, w->a));
    assert_true(is_cut(w->a, w->b));
    fabric_world_run(&w->w, nothing_up, w->a);
    assert_true(is_cut(w->a, w->b)); /* a handshake does not come through either */
    assert_int_equal(echo_try(c, w->b), 0);
    assert_int_equal(echo_try(w->b, c), 0);
    fabric_fault_end(w->b->f, &id);
    assert_null(w->b->f->seam);
    assert_int_equal(echo_try(w->b, w->a), 0);
    assert_int_equal(echo_try(w->a, w->b), 0);
    /* Without another side: from everybody. */
    id = begin(w->b, (struct wanted){.kind = "partition"});
    assert_true(is_cut(w->b, c));
    assert_true(is_cut(w->a, w->b));
    assert_int_equal(echo_try(w->a, c), 0);
    fabric_fault_end(w->b->f, &id);
    assert_int_equal(echo_try(w->b, c), 0);
    /* One that is not there any more: nothing. */
    const struct seam other = {.data = NULL};
    w->b->f->seam = &other;
    fabric_fault_end(w->b->f, &id);
    assert_ptr_equal(w->b->f->seam, &other);
    w->b->f->seam = NULL;
}

static void test_one_way_partition_hears_and_is_not_heard(void **state)
{
    struct echo_world *w = *state;
    assert_int_equal(echo_try(w->b, w->a), 0);
    struct uuid id = begin(w->b, (struct wanted){.kind = "partition", .one_way = true});
    struct fabric_counters before, after;
    fabric_counters(w->b->f, &before);
    fabric_world_run(&w->w, nothing_up, w->a);
    fabric_counters(w->b->f, &after);
    assert_true(after.packets_in > before.packets_in);
    assert_int_equal(after.packets_out, before.packets_out);
    fabric_fault_end(w->b->f, &id);
    /* b has noticed nothing, and first learns that its old sessions are gone. */
    int rc = echo_try(w->b, w->a);
    for (int i = 0; i < 20 && rc != 0; i++) {
        rc = echo_try(w->b, w->a);
    }
    assert_int_equal(rc, 0);
}

static void test_late_doubled_and_overtaken_packets_change_no_answer(void **state)
{
    struct echo_world *w = *state;
    assert_int_equal(echo_try(w->b, w->a), 0);
    struct uuid late = begin(w->b, (struct wanted){.kind = "delay", .amount = 30});
    uint64_t start_ms = clock_mono_ms();
    assert_int_equal(echo_try(w->b, w->a), 0);
    assert_true(clock_mono_ms() - start_ms >= 30);
    struct uuid ids[] = {begin(w->b, (struct wanted){.kind = "duplicate", .amount = 1000}),
                         begin(w->b, (struct wanted){.kind = "reorder", .amount = 500}),
                         begin(w->b, (struct wanted){.kind = "loss", .amount = 50})};
    for (int i = 0; i < 20; i++) {
        assert_int_equal(echo_try(w->b, w->a), 0);
    }
    fabric_fault_end(w->b->f, &late);
    for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
        assert_non_null(w->b->f->seam);
        fabric_fault_end(w->b->f, &ids[i]);
    }
    assert_null(w->b->f->seam);
    assert_int_equal(echo_try(w->b, w->a), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_partition_cuts_off_those_it_names_and_nobody_else,
                                        echo_setup, echo_teardown),
        cmocka_unit_test_setup_teardown(test_one_way_partition_hears_and_is_not_heard, echo_setup,
                                        echo_teardown),
        cmocka_unit_test_setup_teardown(test_late_doubled_and_overtaken_packets_change_no_answer,
                                        echo_setup, echo_teardown),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
