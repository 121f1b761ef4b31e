#include "admin/history_checker/check_priv.h"

#include "base/rng.h"
#include "base/text_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

/* --- histories as they are written here: "P TYPE F VALUE", a line each --- */

static char first[420];

static void found(void *data, const struct check_finding *f)
{
    (void)data;
    if (first[0] == '\0') {
        (void)snprintf(first, sizeof first, "%u: %s", f->line, f->text);
    }
}

static int add(struct op_history *h, const char *text, struct errmsg *em)
{
    char process[8], type[8], f[12];
    char line[600];
    int at = 0;
    assert_int_equal(sscanf(text, "%7s %7s %11s %n", process, type, f, &at), 3);
    const char *value = text + at;
    (void)snprintf(line, sizeof line,
                   "{\"t_ns\": %u, \"process\": \"%s\", \"type\": \"%s\", \"f\": \"%s\", \"key\": "
                   "\"k\"%s%s}",
                   h->line, process, type, f, value[0] == '\0' ? "" : ", \"value\": ", value);
    return op_history_add(h, blob_str(line), em);
}

/* What is wrong with it first; "" when nothing is. */
static const char *judge(const char *const *lines, struct check_sum *ret)
{
    struct op_history h;
    struct errmsg em = ERRMSG_INIT;
    op_history_init(&h);
    for (; *lines != NULL; lines++) {
        if (add(&h, *lines, &em) != 0) {
            fail_msg("%s: %s", *lines, em.text);
        }
    }
    first[0] = '\0';
    check_history(&h, found, NULL, ret);
    op_history_fini(&h);
    return first;
}

struct story {
    const char *wrong; /* what is found first; NULL: nothing */
    const char *lines[16];
};

static void tell(const struct story *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct check_sum sum;
        const char *said = judge(list[i].lines, &sum);
        if (strcmp(said, list[i].wrong == NULL ? "" : list[i].wrong) != 0) {
            fail_msg("story %zu (%s ...): said \"%s\", not \"%s\"", i, list[i].lines[0], said,
                     list[i].wrong);
        }
        assert_int_equal(sum.violations > 0, list[i].wrong != NULL);
        assert_int_equal(sum.unsure, 0);
    }
}

static void test_a_register_is_read_as_it_was_written(void **state)
{
    static const struct story list[] = {
        {NULL,
         {"0 invoke read", "0 ok read null", "0 invoke write 1", "1 invoke read", "1 ok read 1",
          "2 invoke read", "0 ok write", "2 ok read 1"}},
        {NULL,
         {"0 invoke write 1", "1 invoke write 2", "0 ok write", "1 ok write", "0 invoke read",
          "0 ok read 1", "0 invoke read", "0 ok read 1"}},
        {NULL,
         {"0 invoke write 1", "0 info write", "1 invoke read", "1 ok read null", "1 invoke read",
          "1 ok read 1"}},
        {"5: stale read of 1: 2 had replaced it by line 4",
         {"0 invoke write 1", "0 ok write", "0 invoke write 2", "0 ok write", "1 invoke read",
          "1 ok read 1"}},
        {"7: stale read of null: 1 had replaced it by line 4",
         {"0 invoke write 1", "0 info write", "1 invoke read", "1 ok read 1", "2 invoke read",
          "2 ok read 1", "2 invoke read", "2 ok read null"}},
        {"7: stale read of 1: 2 had replaced it by line 6",
         {"0 invoke write 1", "1 invoke write 2", "2 invoke read", "2 ok read 1", "2 invoke read",
          "2 ok read 2", "2 invoke read", "2 ok read 1"}},
        {"2: 3 was read but never written", {"0 invoke read", "0 ok read 3"}},
        {"2: 3 was read before it was written on line 3",
         {"0 invoke read", "0 ok read 3", "1 invoke write 3", "1 ok write"}},
        {"4: 3 was read, but its write on line 1 failed",
         {"0 invoke write 3", "0 fail write", "0 invoke read", "0 ok read 3"}},
    };
    (void)state;
    tell(list, ARRAY_SIZE(list));
}

static void test_compare_and_set_takes_the_place_of_what_it_names(void **state)
{
    static const struct story list[] = {
        {NULL,
         {"0 invoke write 1", "0 ok write", "0 invoke cas [1, 2]", "1 invoke cas [2, 1]",
          "0 ok cas", "1 ok cas", "0 invoke read", "0 ok read 1"}},
        {NULL,
         {"0 invoke write 1", "0 ok write", "0 invoke write 1", "0 ok write", "0 invoke read",
          "0 ok read 1"}},
        {"6: writing 3 is not linearizable",
         {"0 invoke write 1", "0 ok write", "0 invoke cas [1, 2]", "0 ok cas",
          "1 invoke cas [1, 3]", "1 ok cas"}},
        {"6: reading 1 is not linearizable",
         {"0 invoke write 1", "0 ok write", "0 invoke cas [1, 2]", "0 ok cas", "1 invoke read",
          "1 ok read 1"}},
    };
    (void)state;
    tell(list, ARRAY_SIZE(list));
}

static void test_a_set_loses_nothing_and_invents_nothing(void **state)
{
    static const struct story list[] = {
        {NULL,
         {"0 invoke add \"a\"", "1 invoke list", "0 ok add", "1 ok list []", "1 invoke list",
          "1 ok list [\"a\"]"}},
        {NULL,
         {"0 invoke add \"a\"", "0 info add", "1 invoke list", "1 ok list []", "1 invoke list",
          "1 ok list [\"a\"]"}},
        {"4: \"a\" is missing from the list, but was present by line 2",
         {"0 invoke add \"a\"", "0 ok add", "1 invoke list", "1 ok list []"}},
        {"6: \"a\" is missing from the list, but was present by line 4",
         {"0 invoke add \"a\"", "0 info add", "1 invoke list", "1 ok list [\"a\"]", "2 invoke list",
          "2 ok list []"}},
        {"2: \"a\" is listed but was never added", {"1 invoke list", "1 ok list [\"a\"]"}},
        {"4: \"a\" is listed twice",
         {"0 invoke add \"a\"", "0 ok add", "1 invoke list", "1 ok list [\"a\", \"a\"]"}},
        {"4: \"a\" is listed, but its add on line 1 failed",
         {"0 invoke add \"a\"", "0 fail add", "1 invoke list", "1 ok list [\"a\"]"}},
        {"2: \"a\" is listed before it was added on line 3",
         {"1 invoke list", "1 ok list [\"a\"]", "0 invoke add \"a\"", "0 ok add"}},
    };
    (void)state;
    tell(list, ARRAY_SIZE(list));
}

static void test_no_more_are_taken_than_there_are_and_nobody_is_refused_before(void **state)
{
    static const struct story list[] = {
        {NULL,
         {"0 invoke take 1", "1 invoke take 1", "1 ok take false", "0 ok take true",
          "0 invoke taken", "0 ok taken 1"}},
        {NULL,
         {"0 invoke take 2", "0 info take", "1 invoke taken", "1 ok taken 0", "1 invoke taken",
          "1 ok taken 1"}},
        {"4: 2 takes succeeded, but the limit is 1",
         {"0 invoke take 1", "1 invoke take 1", "0 ok take", "1 ok take"}},
        {"4: a take was refused at the limit of 2, but at most 1 can have been taken",
         {"0 invoke take 2", "0 ok take", "1 invoke take 2", "1 ok take false"}},
        {"4: the counter reads 0, but it was already 1 before line 3",
         {"0 invoke take 2", "0 ok take", "1 invoke taken", "1 ok taken 0"}},
        {"2: the counter reads 1, but at most 0 can have been taken",
         {"1 invoke taken", "1 ok taken 1"}},
        /* The first read can only mean the use that was not over, so the second must count both. */
        {"7: the counter reads 1, but it was already 2 before line 6",
         {"0 invoke take 9", "1 invoke taken", "1 ok taken 1", "2 invoke take 9", "2 ok take",
          "1 invoke taken", "1 ok taken 1"}},
    };
    (void)state;
    tell(list, ARRAY_SIZE(list));
}

static void test_it_is_decided_once_and_everybody_is_told_the_same(void **state)
{
    static const struct story list[] = {
        {NULL,
         {"0 invoke decide \"yes\"", "1 invoke decide \"no\"", "1 ok decide false",
          "0 ok decide true", "1 invoke decided", "1 ok decided \"yes\""}},
        {NULL,
         {"0 invoke decide \"yes\"", "0 info decide", "1 invoke decided", "1 ok decided null",
          "1 invoke decide \"no\"", "1 ok decide false"}},
        {"4: a second decision succeeded after the decision acknowledged on line 3",
         {"0 invoke decide \"yes\"", "1 invoke decide \"no\"", "0 ok decide", "1 ok decide"}},
        {"4: the request reads as pending, but it was decided by line 2",
         {"0 invoke decide \"yes\"", "0 ok decide", "1 invoke decided", "1 ok decided null"}},
        {"4: the request reads as decided: \"no\", but no operation can have made that decision",
         {"0 invoke decide \"yes\"", "0 ok decide", "1 invoke decided", "1 ok decided \"no\""}},
        {"2: the request reads as decided, but no operation can have made that decision",
         {"0 invoke decide \"yes\"", "0 ok decide false"}},
        {"6: the decision reads \"no\", but it read \"yes\" on line 4",
         {"0 invoke decide \"yes\"", "0 info decide", "1 invoke decided", "1 ok decided \"yes\"",
          "1 invoke decided", "1 ok decided \"no\""}},
    };
    (void)state;
    tell(list, ARRAY_SIZE(list));
}

static void test_a_log_grows_without_gaps_and_is_one(void **state)
{
    static const struct story list[] = {
        {NULL,
         {"0 invoke append \"x\"", "0 ok append", "1 invoke rows",
          "1 ok rows [[1, \"a\", \"\", null], [2, \"b\", \"a\", \"x\"]]", "1 invoke rows",
          "1 ok rows [[2, \"b\", \"a\", \"x\"], [3, \"c\", \"b\", null]]"}},
        {"4: \"x\" has no row, but was acknowledged on line 2",
         {"0 invoke append \"x\"", "0 ok append", "1 invoke rows",
          "1 ok rows [[1, \"a\", \"\", null]]"}},
        {"4: \"x\" has two rows: 1 and 2",
         {"0 invoke append \"x\"", "0 ok append", "1 invoke rows",
          "1 ok rows [[1, \"a\", \"\", \"x\"], [2, \"b\", \"a\", \"x\"]]"}},
        {"2: row 2 is missing",
         {"1 invoke rows", "1 ok rows [[1, \"a\", \"\", null], [3, \"c\", \"b\", null]]"}},
        {"2: row 2 does not follow row 1: the previous hash does not match",
         {"1 invoke rows", "1 ok rows [[1, \"a\", \"\", null], [2, \"c\", \"b\", null]]"}},
        {"4: row 1 differs from the same row on line 2",
         {"1 invoke rows", "1 ok rows [[1, \"a\", \"\", null]]", "1 invoke rows",
          "1 ok rows [[1, \"b\", \"\", null]]"}},
        {"4: the log ends at row 1, but row 2 existed by line 2",
         {"1 invoke rows", "1 ok rows [[1, \"a\", \"\", null], [2, \"b\", \"a\", null]]",
          "1 invoke rows", "1 ok rows [[1, \"a\", \"\", null]]"}},
    };
    (void)state;
    tell(list, ARRAY_SIZE(list));
}

/* --- the fast way and the one that tries all orders, on histories of all kinds --- */

#define CLIENTS 4

struct register_run {
    struct op_history h;
    uint32_t value, written;
    struct {
        uint32_t value;
        bool open, reads, done;
    } client[CLIENTS];
};

static void say(struct op_history *h, uint32_t client, const char *type, bool reads, uint32_t value)
{
    char line[64];
    struct errmsg em = ERRMSG_INIT;
    (void)snprintf(line, sizeof line, "%u %s %s %u", client, type, reads ? "read" : "write", value);
    if (value == 0) {
        (void)snprintf(line, sizeof line, "%u %s %s null", client, type, reads ? "read" : "write");
    }
    assert_int_equal(add(h, line, &em), 0);
}

/* One step of one client. Now and then a read answers what was there at some other time. */
static void step(struct register_run *r, struct prng *rng, uint32_t lies)
{
    uint32_t i = (uint32_t)prng_below(rng, CLIENTS);
    if (!r->client[i].open) {
        r->client[i].open = true;
        r->client[i].done = false;
        r->client[i].reads = prng_below(rng, 2) == 0;
        r->client[i].value = r->client[i].reads ? 0 : ++r->written;
        say(&r->h, i, "invoke", r->client[i].reads, r->client[i].value);
    } else if (!r->client[i].done) {
        r->client[i].done = true;
        if (r->client[i].reads) {
            bool lie = prng_below(rng, 1000) < lies;
            r->client[i].value = lie ? (uint32_t)prng_below(rng, r->written + 1) : r->value;
        } else {
            r->value = r->client[i].value;
        }
    } else {
        r->client[i].open = false;
        bool unknown = prng_below(rng, 10) == 0;
        say(&r->h, i, unknown ? "info" : "ok", r->client[i].reads, r->client[i].value);
    }
}

static void test_both_ways_to_judge_a_register_agree(void **state)
{
    struct prng rng;
    uint32_t wrong = 0;
    (void)state;
    prng_seed(&rng, 1);
    for (uint32_t run = 0; run < 3000; run++) {
        static struct register_run r;
        struct check_sum fast;
        struct check_sum slow = {.ok = 0};
        r = (struct register_run){.value = 0};
        op_history_init(&r.h);
        uint32_t lies = run % 3 == 0 ? 0 : 200;
        for (uint32_t k = 0; k < 40; k++) {
            step(&r, &rng, lies);
        }
        check_history(&r.h, NULL, NULL, &fast);
        struct check c = {.h = &r.h, .sum = &slow, .model = MODEL_REGISTER};
        c.slot = xcalloc(r.h.values.count, sizeof *c.slot);
        check_orders(&c, r.h.ops, r.h.ops_count);
        free(c.slot);
        assert_int_equal(slow.unsure, 0);
        if ((fast.violations > 0) != (slow.violations > 0)) {
            fail_msg("run %u: %u in one pass, %u by all orders", run, fast.violations,
                     slow.violations);
        }
        assert_true(lies > 0 || fast.violations == 0);
        wrong += fast.violations > 0;
        op_history_fini(&r.h);
    }
    assert_in_range(wrong, 300, 2000); /* both kinds were there */
}

static void test_too_many_orders_are_unsure_and_not_right(void **state)
{
    struct op_history h;
    struct errmsg em = ERRMSG_INIT;
    struct check_sum sum;
    char line[64];
    (void)state;
    op_history_init(&h);
    for (uint32_t i = 0; i < 40; i++) {
        (void)snprintf(line, sizeof line, "%u invoke write %u", i, i / 2);
        assert_int_equal(add(&h, line, &em), 0);
    }
    for (uint32_t i = 0; i < 40; i++) {
        (void)snprintf(line, sizeof line, "%u ok write", i);
        assert_int_equal(add(&h, line, &em), 0);
    }
    check_history(&h, NULL, NULL, &sum);
    assert_int_equal(sum.unsure, 1);
    assert_int_equal(sum.violations, 0);
    op_history_fini(&h);
}

/* --- lines --- */

static void test_a_line_that_is_no_event_is_refused_with_the_reason(void **state)
{
    static const char *const list[][2] = {
        {"{\"t_ns\": 1, \"process\": 0, \"type\": \"ok\", \"f\": \"read\"}",
         "in the history file, the process has no pending operation to complete: a result must "
         "follow an invoke event"},
        {"{\"t_ns\": 1.5, \"process\": 0, \"type\": \"invoke\", \"f\": \"read\"}",
         "numbers with a fraction or exponent are not supported"},
        {"{\"process\": 0, \"type\": \"invoke\", \"f\": \"read\"}",
         "an event must have t_ns (an integer), process, type and f"},
        {"{\"t_ns\": 1, \"process\": 0, \"type\": \"done\", \"f\": \"read\"}",
         "in the history file, an event's type must be invoke, ok, fail or info"},
        {"{\"t_ns\": 1, \"process\": 0, \"type\": \"invoke\", \"f\": \"take\", \"value\": -1}",
         "the limit of take must be an integer"},
        {"{\"t_ns\": 1, \"process\": 0, \"type\": \"invoke\", \"f\": \"cas\", \"value\": [1]}",
         "in the history file, the value of cas (compare-and-swap) must be [expected, new]"},
        {"{\"t_ns\": 1, \"process\": 0, \"type\": \"invoke\", \"f\": \"add\"}",
         "add requires a value"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(list); i++) {
        struct op_history h;
        struct errmsg em = ERRMSG_INIT;
        op_history_init(&h);
        assert_true(op_history_add(&h, blob_str(list[i][0]), &em) != 0);
        assert_string_equal(em.text, list[i][1]);
        op_history_fini(&h);
    }
}

static void test_a_process_does_one_thing_after_the_other(void **state)
{
    struct op_history h;
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    op_history_init(&h);
    assert_int_equal(add(&h, "0 invoke read", &em), 0);
    assert_int_equal(add(&h, "0 invoke read", &em), -ERR_MALFORMED);
    assert_string_equal(em.text, "in the history file, the process has not completed the operation "
                                 "that it invoked on line 1");
    assert_int_equal(add(&h, "0 ok write", &em), -ERR_MALFORMED);
    assert_string_equal(em.text, "in the history file, a result does not match its invoke event: "
                                 "the process invoked a different operation on line 1");
    assert_int_equal(op_history_add(&h, blob_str(""), &em), 0);
    assert_int_equal(add(&h, "faults info partition [\"a1\"]", &em), 0);
    assert_int_equal(h.notes, 1);
    op_history_fini(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_register_is_read_as_it_was_written),
        cmocka_unit_test(test_compare_and_set_takes_the_place_of_what_it_names),
        cmocka_unit_test(test_a_set_loses_nothing_and_invents_nothing),
        cmocka_unit_test(test_no_more_are_taken_than_there_are_and_nobody_is_refused_before),
        cmocka_unit_test(test_it_is_decided_once_and_everybody_is_told_the_same),
        cmocka_unit_test(test_a_log_grows_without_gaps_and_is_one),
        cmocka_unit_test(test_both_ways_to_judge_a_register_agree),
        cmocka_unit_test(test_too_many_orders_are_unsure_and_not_right),
        cmocka_unit_test(test_a_line_that_is_no_event_is_refused_with_the_reason),
        cmocka_unit_test(test_a_process_does_one_thing_after_the_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
