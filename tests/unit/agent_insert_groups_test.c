/* The grouping of repeated INSERT statements in a recording. */
#include "agent/observer/insert_groups.h"
#include "base/rng.h"
#include "base/text.h"
#include "lib/transcript_log.h"
#include "pki/pki.h"

#include <setjmp.h>

#include <cmocka.h>

#define FIRST " …[first of a group]\n"

static struct insert_groups groups;
static struct transcript_log recorded;

static void store(struct insert_groups *g, enum event_verb verb, struct blob name, struct blob text)
{
    (void)g;
    transcript_log_event(&recorded.base, verb, name, text);
}

static void add(enum event_verb verb, const char *name, const char *text)
{
    insert_groups_add_event(&groups, verb, blob_str(name), blob_str(text));
}

static void insert(const char *template, const char *text)
{
    insert_groups_add_insert(&groups, &(struct recorded_insert){.template = blob_str(template),
                                                                .text = blob_str(text),
                                                                .sent_bytes = 100});
}

static void answer(const char *rows)
{
    add(EVENT_RESULT, rows, "");
    add(EVENT_READY, "", "");
}

static size_t count_lines(const char *begin)
{
    size_t count = 0;
    for (const char *line = buf_cstr(&recorded.lines); *line != '\0';
         line = strchr(line, '\n') + 1) {
        count += strncmp(line, begin, strlen(begin)) == 0;
    }
    return count;
}

/* The hash of `texts` stands between the two parts. */
static void expect_lines(const char *before, const char *texts, const char *after)
{
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1];
    pki_sha256(blob_str(texts), hash);
    hex_encode(hash, sizeof hash, hex);
    char *expected = xasprintf("%s bytes, SHA-256 %s\n%s", before, hex, after);
    assert_string_equal(buf_cstr(&recorded.lines), expected);
    buf_clear(&recorded.lines);
    free(expected);
}

static int begin_connection(void **state)
{
    (void)state;
    groups = (struct insert_groups){.event = store};
    transcript_log_init(&recorded, RECORD_MUST);
    return 0;
}

static int use_up_listed_repeats(void **state)
{
    begin_connection(state);
    for (int i = 0; i <= REPEATS_LISTED_MAX; i++) {
        insert("t", "a");
        answer("1");
    }
    assert_int_equal(count_lines("query  a\n"), REPEATS_LISTED_MAX + 1);
    buf_clear(&recorded.lines);
    return 0;
}

static int end_connection(void **state)
{
    (void)state;
    add(EVENT_CLOSE, "", "");
    transcript_log_fini(&recorded);
    return 0;
}

static void test_a_group_sums_up_its_statements_and_ends_before_another_request(void **state)
{
    (void)state;
    insert("t", "b"), answer("2");
    insert("t", "c"), add(EVENT_ERROR, "23505", ""), add(EVENT_READY, "", "");
    insert("t", "d"), answer("3");
    insert("u", "e"), answer("1");
    expect_lines("query  b" FIRST "result 5 3 statements with other values, 1 failed, 300",
                 "b\nc\nd\n", "error 23505\nready\nquery  e\nresult 1\nready\n");
    add(EVENT_QUERY, "", "drop"), answer("0");
    insert("u", "f"), answer("1");
    assert_string_equal(buf_cstr(&recorded.lines),
                        "query  drop\nresult 0\nready\nquery  f\nresult 1\nready\n");
}

static void test_a_request_behind_a_pipelined_group_is_recorded_at_once(void **state)
{
    (void)state;
    insert("t", "b"), insert("t", "c"), add(EVENT_QUERY, "", "delete"), insert("t", "d");
    assert_string_equal(buf_cstr(&recorded.lines), "query  b" FIRST "query  delete\nquery  d\n");
    buf_clear(&recorded.lines);
    answer("1"), answer("1"), answer("70"), answer("1");
    expect_lines("result 2 2 statements with other values, 0 failed, 200", "b\nc\n",
                 "ready\nresult 70\nready\nresult 1\nready\n");
}

static void test_an_idle_group_ends_and_an_unanswered_one_stays_unknown(void **state)
{
    (void)state;
    insert("t", "b"), answer("1");
    insert_groups_tick(&groups);
    assert_int_equal(count_lines("ready"), 0);
    insert_groups_tick(&groups);
    expect_lines("query  b" FIRST "result 1 1 statements with other values, 0 failed, 100", "b\n",
                 "ready\n");
    insert("t", "c"), answer("1"), insert("t", "d"), add(EVENT_CLOSE, "", "");
    expect_lines("query  c" FIRST "result 1 2 statements with other values, 0 failed, 200",
                 "c\nd\n", "close\n");
}

static void test_a_long_load_is_divided_into_groups(void **state)
{
    (void)state;
    for (int i = 0; i < 3 * INSERT_GROUP_MAX; i++) {
        insert("t", "b"), answer("1");
    }
    assert_int_equal(count_lines("result 10000 10000 statements"), 3);
    assert_int_equal(count_lines(""), 3 * 3);
}

static void test_long_repeats_form_groups_sooner(void **state)
{
    (void)state;
    char *text = xasprintf("%2048s", "a");
    for (int i = 0; i < REPEATS_LISTED_MAX; i++) {
        insert("t", text), answer("1");
    }
    assert_int_equal(count_lines("query"), REPEATS_LISTED_MAX_BYTES / 2048 + 2);
    free(text);
}

/* Each request's rows identify its kind, so an answer that went to the wrong request changes a sum. */
static void test_random_pipelines_keep_every_other_request_and_every_row(void **state)
{
    (void)state;
    enum { STEPS = 20000 };
    static bool is_insert[STEPS];
    size_t sent = 0, answered = 0, inserts = 0;
    struct prng prng;
    prng_seed(&prng, 1);
    while (answered < STEPS) {
        const uint64_t choice = prng_below(&prng, 20);
        if (choice == 0) {
            insert_groups_tick(&groups);
        } else if (answered < sent && (choice > 7 || sent == STEPS)) {
            answer(is_insert[answered++] ? "1" : "0");
        } else if (sent < STEPS && choice == 1) {
            add(EVENT_QUERY, "", "delete");
            is_insert[sent++] = false;
        } else if (sent < STEPS) {
            insert("t", "b");
            is_insert[sent++] = true;
            inserts++;
        }
    }
    add(EVENT_CLOSE, "", "");
    size_t rows = 0;
    for (const char *at = buf_cstr(&recorded.lines); (at = strstr(at, "result ")) != NULL; at++) {
        rows += strtoull(at + strlen("result "), NULL, 10);
    }
    assert_int_equal(rows, inserts);
    assert_int_equal(count_lines("query  delete"), STEPS - inserts);
    assert_int_equal(count_lines("result 0\n"), STEPS - inserts);
    assert_int_equal(count_lines("ready"), count_lines("query"));
    assert_true(count_lines("query") < STEPS / 2);
}

#define AFTER_LISTED(test) cmocka_unit_test_setup_teardown(test, use_up_listed_repeats, end_connection)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AFTER_LISTED(test_a_group_sums_up_its_statements_and_ends_before_another_request),
        AFTER_LISTED(test_a_request_behind_a_pipelined_group_is_recorded_at_once),
        AFTER_LISTED(test_an_idle_group_ends_and_an_unanswered_one_stays_unknown),
        AFTER_LISTED(test_a_long_load_is_divided_into_groups),
        cmocka_unit_test_setup_teardown(test_long_repeats_form_groups_sooner, begin_connection,
                                        end_connection),
        AFTER_LISTED(test_random_pipelines_keep_every_other_request_and_every_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
