/* Recordings of database and Kubernetes sessions, from the writer's files to the pages of the API. */
#include "agent/recording/statement_pager.h"
#include "agent/recording/statement_reader.h"
#include "agent/recording/writer.h"
#include "base/clock.h"
#include "base/file.h"
#include "lib/fake_cluster.h"
#include "wire/messages/recording_gap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <time.h>

#include <cmocka.h>

static struct {
    char *folder, *dir;
    struct cast_writer cast;
    struct statements_ask ask;
    struct buf seen, doc;
    unsigned recordings;
} w;

static int set_up(void **state)
{
    (void)state;
    w.folder = fake_tmpdir();
    w.dir = path_join(w.folder, RECORDINGS);
    buf_init(&w.seen, 64U << 20);
    buf_init(&w.doc, RPC_FRAME_MAX - 1024);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cast_close(&w.cast, true);
    fake_rmdir(w.folder);
    free(w.dir);
    buf_fini(&w.seen);
    buf_fini(&w.doc);
    return 0;
}

static void begin(const char *protocol)
{
    struct cast_options options = {.data_dir = w.folder,
                                   .title = "\"protocol\": \"mysql\"",
                                   .protocol = protocol,
                                   .limits = recording_limits_of(NULL),
                                   .began_ms = clock_wall_ms()};
    w.recordings++;
    memcpy(&options.id, &w.recordings, sizeof w.recordings);
    cast_close(&w.cast, true);
    assert_int_equal(cast_open(&w.cast, &options), 0);
    w.ask = (struct statements_ask){
        .recording_id = options.id, .ended = true, .until_ms = INT64_MAX, .limit = PAGE_MAX};
}

/* Bars separate the events. Those without a number belong to connection 1. */
static void record(const char *events)
{
    char line[EVENT_LINE_MAX];
    while (*events != '\0') {
        const int len = (int)strcspn(events, "|");
        (void)snprintf(line, sizeof line, "%s%.*s", *events > '9' ? "1 " : "", len, events);
        cast_queue(&w.cast, 'e', blob_str(line));
        events += len + (events[len] == '|');
    }
}

static void describe_member(struct blob doc, const char *before, const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    if (mp_peek(&r) == MP_STR) {
        const struct blob text = mp_get_str(&r, SIZE_MAX);
        buf_addf(&w.seen, "%s%.*s", before, (int)text.len, (const char *)text.data);
    } else if (mp_peek(&r) == MP_UINT) {
        buf_addf(&w.seen, "%s%lld", before, (long long)mp_get_i64(&r));
    }
}

static void describe_list(struct blob statement, const char *list, const char *before,
                          const char *key)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(statement, list));
    for (uint32_t n = mp_get_array(&r, UINT32_MAX); n > 0; n--) {
        describe_member(mp_skip(&r), before, key);
    }
}

/* Appends "type:text $parameter =decoded result code #rows;" for each statement. */
static void describe(const char *list)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(buf_blob(&w.doc), list));
    for (uint32_t n = mp_get_array(&r, PAGE_MAX); n > 0; n--) {
        const struct blob s = mp_skip(&r);
        describe_member(s, "", "type");
        describe_member(s, ":", "text");
        describe_list(s, "parameters", " $", "value");
        describe_list(s, "parameters", " =", "decoded");
        describe_member(s, " ", "result");
        describe_member(s, " ", "sqlstate");
        describe_member(s, " ", "status");
        describe_list(s, "results", " #", "rows");
        buf_add_str(&w.seen, ";");
    }
    assert_int_equal(r.err, 0);
}

/* Reads to the current end. With `forgetful`, each page has a new pager. w.doc is the last page. */
static const char *read_all(bool forgetful)
{
    struct statement_pager *p = statement_pager_new();
    struct statements_ask ask = w.ask;
    char cursor[STATEMENTS_CURSOR_MAX];
    bool done;
    assert_int_equal(cast_flush(&w.cast), 0);
    buf_clear(&w.seen);
    do {
        buf_clear(&w.doc);
        assert_int_equal(statement_pager_read(p, w.dir, &ask, &w.doc, &done, NULL), 0);
        describe("items");
        describe("pending");
        mp_find_str(buf_blob(&w.doc), "next_cursor", cursor, sizeof cursor);
        ask.cursor = blob_str(cursor);
        assert_true(done || statement_pager_distance(p, &ask) == 0);
        if (forgetful) {
            statement_pager_free(p);
            p = statement_pager_new();
        }
    } while (mp_find_bool(buf_blob(&w.doc), "more"));
    statement_pager_free(p);
    assert_int_equal(done, ask.ended);
    return buf_cstr(&w.seen);
}

static struct blob first_item(void)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(buf_blob(&w.doc), "items"));
    assert_true(mp_get_array(&r, PAGE_MAX) > 0);
    return mp_skip(&r);
}

static void test_requests_get_their_own_text_and_answers(void **state)
{
    static const struct {
        const char *protocol, *events, *statements;
    } cases[] = {
        {"postgres", "query  A; B; C|result 2 X|result 3 Y|error 23505|ready|query  D|result|ready",
         "query:A; B; C error 23505 #2 #3;query:D ok;"},
        /* A pipeline, in which the unnamed statement changes before the first answer. */
        {"postgres",
         "prepare  A|parameter text 1|bind|execute|prepare  B|parameter null|parameter hex 00|bind|"
         "execute|sync|prepared|bound|result 1 X|prepared|bound|result 2 X|ready",
         "execute:A $1 ok #1;execute:B $00 ok #2;"},
        /* An error skips to the Sync, whether the requests come before or after it. */
        {"postgres",
         "prepare  A|bind|execute|prepare  B|bind|prepared|bound|error 22012|execute|query  C|sync|"
         "query  D|ready|result 1 X|ready",
         "execute:A error 22012;execute:B skipped;query:C skipped;query:D ok #1;"},
        {"postgres", "prepare  A|parameter text 7|bind|execute|sync|error 42601|ready",
         "execute:A $7 error 42601;"},
        {"postgres", "prepare  A|bind|execute|sync|prepared|error 22P02|ready",
         "execute:A error 22P02;"},
        /* A failed or skipped Parse keeps the earlier text. */
        {"postgres",
         "prepare s A|sync|prepare s B|prepare s C|sync|bind  s|execute|sync|prepared|ready|"
         "error 42P05|ready|bound|result 9 X|ready",
         "prepare:B error 42P05;prepare:C skipped;execute:A ok #9;"},
        /* The error of a Describe has no request. */
        {"postgres",
         "prepare s A|prepared|error 34000|prepare s B|sync|ready|bind  s|execute|bound|result 1 X",
         "prepare:B skipped;execute:A ok #1;"},
        /* A portal keeps its text and values, and can run in steps. */
        {"postgres",
         "prepare  A|parameter text 5|bind p|prepare  B|execute p|execute p|prepared|bound|"
         "prepared|result 2 SUSPENDED|result 1 X",
         "prepare:A ok;execute:A $5 ok #2;execute:A $5 ok #1;prepare:B ok;"},
        {"postgres", "bind  s|execute|bound|result 4 X|execute cursor|error 34000",
         "execute ok #4;execute error 34000;"},
        {"postgres",
         "prepare 123456789012345678901234567890123456789012345678901234567890123x A|prepared|"
         "bind  123456789012345678901234567890123456789012345678901234567890123y|execute",
         "execute:A unknown;"},
        {"postgres", "prepare  A|bind|execute|sync|prepared|bound|result 1 X|error 23503|ready",
         "execute:A ok #1;commit: error 23503;"},
        {"postgres", "query  A|error 57P01|close|2 query  B|2 close|3 prepare  C|3 bind|3 execute",
         "query:A error 57P01;query:B unknown;execute:C unknown;"},
        {"postgres",
         "part  A|2 part  B|2 query  b|query  a|2 result 2|result 1|ready|2 ready|part  C",
         "query:Aa ok #1;query:Bb ok #2;query:C unknown;"},
        {"postgres", "query  A|future x|1|result 1|ready",
         "gap:the recording has lines that this version cannot read unknown;query:A ok #1;"},
        {"postgres", "query  \\x5c\"\\xff\\x00\x1b", "query:\\\"\\xff\\x00\x1b unknown;"},
        {"mysql",
         "prepare  A|prepared 1|prepare  B|run -1|prepared 2|result 2|ready|parameter text x|run 1|"
         "result 1|result 0|ready|run 7|error HY000|ready",
         "execute:B ok #2;execute:A $x ok #1 #0;execute error HY000;"},
        {"mysql",
         "prepare  A|prepared 1|prepare  B|run -1|query  C|error 42000|error HY000|ready|ready",
         "prepare:B error 42000;execute error HY000;query:C ok;prepare:A ok;"},
        {"mysql", "prepare  A|run -1", "execute:A unknown;"},
        {"kubernetes",
         "request GET /a|response 403 id|request POST /b|response 101|2 request GET /c",
         "request:/a error 403;request:/b ok 101;request:/c unknown;"},
        {NULL, "query  A", ""},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin(cases[i].protocol);
        record(cases[i].events);
        assert_string_equal(read_all(false), cases[i].statements);
        w.ask.limit = 1;
        assert_string_equal(read_all(true), cases[i].statements);
    }
}

/* The value is 1 as a float4 (700), and 1065353216 as an int4 (23). */
#define RUN_S "parameter hex 3f800000|bind  s|execute|sync|"
#define RAN "bound|result|ready|"
#define INTEGER_S "types  23|prepare s A|sync|prepared|ready|"
#define AS_INTEGER "$3f800000 =1065353216 "
#define AS_FLOAT "$3f800000 =1 "
#define AS_BYTES "$3f800000 "

static void test_a_binary_value_is_decoded_only_with_the_type_that_the_server_has(void **state)
{
    static const struct {
        const char *events, *parameter, *result;
    } cases[] = {
        {INTEGER_S RUN_S RAN, AS_INTEGER, "ok"},
        {INTEGER_S "types  700|prepare s A|" RUN_S "prepared|" RAN, AS_FLOAT, "ok"},
        {INTEGER_S "prepare s A|" RUN_S "prepared|" RAN, AS_BYTES, "ok"},
        /* The second Parse fails, is skipped, or has no answer. */
        {INTEGER_S "types  700|prepare s A|sync|" RUN_S "error 42P05|ready|" RAN, AS_INTEGER, "ok"},
        {INTEGER_S "describe t|types  700|prepare s A|sync|error 26000|ready|" RUN_S RAN,
         AS_INTEGER, "ok"},
        {INTEGER_S "types  700|prepare s A|sync|" RUN_S, AS_BYTES, "unknown"},
        {"types  700|prepare s A|" RUN_S, AS_FLOAT, "unknown"},
        {"types  700|prepare s A|" RUN_S "error 42601|ready", AS_FLOAT, "error"},
        /* A portal keeps the types of its Bind. */
        {INTEGER_S
         "parameter hex 3f800000|bind p s|types  700|prepare s A|execute p|bound|prepared|result",
         AS_INTEGER, "ok"},
        /* The server chooses the type. */
        {"types  0|prepare s A|describe s|" RUN_S "prepared|described  700|" RAN, AS_FLOAT, "ok"},
        {"prepare s A|prepare t B|describe t|describe s|sync|prepared|prepared|described  700|"
         "described + 23|described  700|ready|" RUN_S RAN,
         AS_INTEGER, "ok"},
        /* An error without an event makes the server discard a query, and what follows it. */
        {INTEGER_S
         "query  B|describe s|sync|describe t|sync|error 34000|ready|described  700|ready|" RUN_S
             RAN,
         AS_INTEGER, "ok"},
        {INTEGER_S "query  B|types  700|prepare s A|sync|prepare t A|sync|error "
                   "34000|ready|prepared|ready|" RUN_S RAN,
         AS_BYTES, "ok"},
        /* The server ignores the first Sync during COPY, and skips the Parse. */
        {INTEGER_S "execute copy|sync|types  700|prepare s A|sync|prepare t A|sync|error "
                   "22P02|ready|prepared|ready|" RUN_S RAN,
         AS_BYTES, "ok"},
        /* Types are trusted again once every request has its answer. */
        {"query  B|query  C|error 42601|ready|ready|" INTEGER_S RUN_S RAN, AS_INTEGER, "ok"},
    };
    char expected[64];
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin("postgres");
        record(cases[i].events);
        (void)snprintf(expected, sizeof expected, "execute:A %s%s", cases[i].parameter,
                       cases[i].result);
        if (strstr(read_all(false), expected) == NULL) {
            fail_msg("%s in %s", buf_cstr(&w.seen), cases[i].events);
        }
    }
    begin("postgres");
    w.ask.ended = false;
    record("types  23|prepare s A|describe s|" RUN_S);
    assert_string_equal(read_all(false), "execute:A " AS_INTEGER "running;");
}

static void test_a_statement_has_its_time_role_and_database(void **state)
{
    char text[64];
    (void)state;
    begin("mysql");
    assert_int_equal(
        recording_file_append(&w.cast.file, blob_str("[0.000000, \"e\", \"4 open app shop\"]\n"
                                                     "[1.000000, \"e\", \"4 query  USE\"]\n"
                                                     "[60.000100, \"e\", \"4 query  A\"]\n"
                                                     "[60.500000, \"e\", \"4 database  other\"]\n"
                                                     "[60.500000, \"e\", \"4 ready\"]\n"
                                                     "[61.000000, \"e\", \"4 result 2\"]\n"
                                                     "[61.000000, \"e\", \"4 result 3\"]\n"
                                                     "[61.000350, \"e\", \"4 ready\"]\n")),
        0);
    w.ask.until_ms = clock_wall_ms() + 30000;
    assert_string_equal(read_all(false), "query:USE ok;");
    w.ask.since_ms = w.ask.until_ms;
    w.ask.until_ms = INT64_MAX;
    assert_string_equal(read_all(false), "query:A ok #2 #3;");
    assert_int_equal(mp_find_int(first_item(), "duration_us"), 1000250);
    assert_int_equal(mp_find_int(first_item(), "rows"), 5);
    assert_int_equal(mp_find_int(first_item(), "connection"), 4);
    mp_find_str(first_item(), "role", text, sizeof text);
    assert_string_equal(text, "app");
    mp_find_str(first_item(), "database", text, sizeof text);
    assert_string_equal(text, "other");
}

static void test_an_open_recording_shows_what_is_running(void **state)
{
    (void)state;
    begin("postgres");
    w.ask.ended = false;
    record("query  A|result|ready|prepare  B|parameter text 1|bind|execute|sync|2 prepare s C|"
           "2 prepared|3 query  D");
    assert_string_equal(read_all(false), "query:A ok;execute:B $1 running;query:D running;");
    w.ask.until_ms = clock_wall_ms() + 60000; /* the export of a later period would omit C */
    assert_non_null(strstr(read_all(false), "prepare:C ok;"));
    w.ask.until_ms = INT64_MAX;
    w.ask.search = blob_str("c");
    assert_string_equal(read_all(false), "prepare:C ok;");
    cast_mark_gap(&w.cast, RECORDING_GAP_UNREADABLE);
    assert_string_equal(read_all(false), "gap:the serving node could not read the protocol of a "
                                         "connection unknown;prepare:C ok;");
}

static void test_a_search_finds_words_in_any_spelling(void **state)
{
    static const struct {
        const char *search, *events;
        bool found;
    } cases[] = {
        {"delete from orders", "query  DELETE\n\tFROM public.\"Orders\"", true},
        {"delete from orders", "query  /*!50000DELETE*/o FROM`orders`o", true},
        {"delete from orders", "query  DO E'BEGIN\\x5cndelete from orders; END'", true},
        {"delete from orders", "part  del|part  ete from ord|query  ers", true},
        {"delete from orders", "query  DELETE\\xa0\\xa0FROM\\xfforders\\xa0", true},
        {"voil", "query  voil\xc3\xa0", false},
        {"delete from orders", "query  SELECT deleted_at FROM orders", false},
        {"delete from orders", "query  DELETE FROM orders_2", false},
        {"DELETE  \"orders*", "query  delete from orders_2", true},
        {"\xc3\xa4mter \xd0\x97", "query  \xc3\x84MTER,\xd0\xb7", true},
        {"orders -select", "query  SELECT FROM orders", false},
        {"orders -a.b", "query  orders a", true},
        {"id = -1 --note", "query  id=-1 --note", true},
        {"orders 4711 ana", "prepare  orders|parameter text 4711|parameter hex 616e61|bind|execute",
         true},
        {"orders 17", "types  21|prepare  orders|parameter hex 0011|bind|execute", true},
        {"orders 17", "types  21|prepare  orders|parameter hex 3137|bind|execute", false},
        {"ana", "types  16385|prepare  orders|parameter hex 616e61|bind|execute", true},
        {"ab12", "parameter text+ a|digest 300 ab12|query  A", true},
        {"delete 42501", "query  EXECUTE p|result 3 DELETE 3|error 42501", true},
        {"post /bin/sh 101", "request POST /exec?command=%2Fbin%2Fsh|response 101", true},
    };
    struct statement_search search;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin("postgres");
        record(cases[i].events);
        w.ask.search = blob_str(cases[i].search);
        if ((read_all(false)[0] != '\0') != cases[i].found) {
            fail_msg("%s in %s", cases[i].search, cases[i].events);
        }
    }
    assert_int_equal(statement_search_parse(blob_str("; -"), &search, NULL), -ERR_INVALID);
    assert_int_equal(statement_search_parse(blob_str("a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a."
                                                     "a.a.a.a.a.a.a.a.a.a.a"),
                                            &search, NULL),
                     -ERR_INVALID);
}

/* Returns the CPU time of a search. Each parameter is a numeric with 2,000 decimal places. */
static clock_t search_portal(unsigned executions)
{
    enum { PARAMETERS = 100 };
    begin("postgres");
    for (unsigned i = 0; i < PARAMETERS; i++) {
        record("types  1700");
    }
    record("prepare  A");
    for (unsigned i = 0; i < PARAMETERS; i++) {
        record("parameter hex 00000000000007d0");
    }
    record("bind|prepared|bound");
    for (unsigned i = 0; i < executions; i++) {
        record("execute|result");
    }
    w.ask.search = blob_str("absent");
    const clock_t began = clock();
    assert_string_equal(read_all(false), "");
    return clock() - began;
}

static void test_a_search_decodes_the_parameters_of_a_portal_once(void **state)
{
    (void)state;
    assert_in_range(search_portal(200), 0, 20 * search_portal(1));
    record("types  21|prepare  B|parameter hex 0011|bind|execute|execute");
    w.ask.search = blob_str("17");
    w.ask.ended = false;
    assert_string_equal(read_all(false),
                        "execute:B $0011 =17 running;execute:B $0011 =17 running;");
}

static void test_a_text_of_20_mb_is_searched_and_read_in_full(void **state)
{
    struct buf text, line;
    char cursor[STATEMENTS_CURSOR_MAX];
    (void)state;
    buf_init(&text, 32U << 20);
    buf_init(&line, EVENT_LINE_MAX);
    while (text.len < 20000000) {
        buf_add_str(&text, "\xe2\x82\xac\xe2\x82\xac padding padding padding \n");
    }
    begin("postgres");
    for (size_t at = 0; at < text.len; at += EVENT_TEXT_MAX) {
        const size_t len = text.len - at < EVENT_TEXT_MAX ? text.len - at : EVENT_TEXT_MAX;
        buf_clear(&line);
        recording_event_put(&(struct recording_event){.connection = 1,
                                                      .verb = EVENT_PART,
                                                      .text = blob_of(text.data + at, len)},
                            &line);
        cast_queue(&w.cast, 'e', buf_blob(&line));
        record("2 query  other|2 ready|result");
    }
    record("query  delete|ready");
    buf_add_str(&text, "delete");
    w.ask.search = blob_str("delete");
    assert_true(strlen(read_all(false)) < STATEMENT_FIELD_BYTES + 16);
    assert_int_equal(mp_find_int(first_item(), "text_bytes"), text.len);
    mp_find_str(first_item(), "text_cursor", cursor, sizeof cursor);
    buf_clear(&w.seen);
    while (cursor[0] != '\0') {
        w.ask.cursor = blob_str(cursor);
        buf_clear(&w.doc);
        assert_int_equal(statement_text_read(w.dir, &w.ask, &w.doc, NULL), 0);
        describe_member(buf_blob(&w.doc), "", "text");
        mp_find_str(buf_blob(&w.doc), "next_cursor", cursor, sizeof cursor);
    }
    assert_true(blob_equal(buf_blob(&w.seen), buf_blob(&text)));
    buf_fini(&line);
    buf_fini(&text);
}

static size_t count_of(const char *word)
{
    size_t count = 0;
    for (size_t i = 0; i + strlen(word) <= w.seen.len; i++) {
        count += memcmp(w.seen.data + i, word, strlen(word)) == 0;
    }
    return count;
}

static void test_no_limit_hides_a_statement(void **state)
{
    enum { MANY = 70000 };
    char events[64];
    (void)state;
    begin("postgres");
    for (unsigned i = 0; i < MANY; i++) {
        record("query  A");
    }
    for (unsigned i = 0; i < MANY; i++) {
        record("result 1|ready");
    }
    record("query  B|result 2|ready");
    assert_non_null(strstr(read_all(false), "query:B ok #2;"));
    assert_int_equal(count_of("query:A"), MANY);
    assert_in_range(count_of("unknown"), 1, MANY - 1);

    begin("postgres");
    record("prepare s hidden|prepared");
    for (unsigned i = 0; i < MANY; i++) {
        (void)snprintf(events, sizeof events, "prepare %u A|prepared", i);
        record(events);
    }
    for (unsigned i = 0; i < MANY; i++) {
        record("parameter text 1");
    }
    record("parameter text last|bind  s|execute|bound|result 5");
    w.ask.search = blob_str("hidden");
    assert_string_equal(read_all(false), "prepare:hidden ok;");
    w.ask.search = blob_str("last");
    assert_non_null(strstr(read_all(false), "execute $1 $1"));
    assert_int_equal(count_of("$1") + (size_t)mp_find_int(first_item(), "parameters_omitted"),
                     MANY + 1);

    begin("postgres");
    for (unsigned i = 0; i < 2 * READER_CONNECTIONS_MAX; i++) {
        (void)snprintf(events, sizeof events, "%u query  A", i);
        record(events);
    }
    w.ask.ended = false;
    assert_non_null(read_all(false));
    assert_int_equal(count_of("unknown"), READER_CONNECTIONS_MAX);
    assert_int_equal(count_of("running") + (size_t)mp_find_int(buf_blob(&w.doc), "pending_omitted"),
                     READER_CONNECTIONS_MAX);
}

static void test_a_large_directory_is_not_measured_for_each_recording(void **state)
{
    const struct recording_limits limits = recording_limits_of(NULL);
    (void)state;
    for (unsigned i = 0; i < 200; i++) {
        begin("postgres");
    }
    const uint64_t used = recordings_usage(w.dir);
    record("query  A");
    assert_int_equal(cast_flush(&w.cast), 0);
    recording_delete(w.dir, &w.ask.recording_id);
    assert_true(recordings_usage_estimate(w.dir, &limits) > used);
    assert_true(
        recordings_usage_estimate(w.dir, &(struct recording_limits){.storage_bytes = used}) < used);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_requests_get_their_own_text_and_answers),
        cmocka_unit_test(test_a_binary_value_is_decoded_only_with_the_type_that_the_server_has),
        cmocka_unit_test(test_a_statement_has_its_time_role_and_database),
        cmocka_unit_test(test_an_open_recording_shows_what_is_running),
        cmocka_unit_test(test_a_search_finds_words_in_any_spelling),
        cmocka_unit_test(test_a_search_decodes_the_parameters_of_a_portal_once),
        cmocka_unit_test(test_a_text_of_20_mb_is_searched_and_read_in_full),
        cmocka_unit_test(test_no_limit_hides_a_statement),
        cmocka_unit_test(test_a_large_directory_is_not_measured_for_each_recording),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
