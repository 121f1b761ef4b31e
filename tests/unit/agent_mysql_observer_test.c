/* The events of MySQL and MariaDB conversations. Each conversation is also played in random pieces and byte by byte. */
#include "agent/observer/mysql.h"
#include "agent/observer/mysql_impl.h"
#include "base/rng.h"
#include "lib/mysql_script.h"
#include "lib/transcript_log.h"

#include <setjmp.h>
#include <cmocka.h>

#define TURNS_MAX 16
#define SEEDS 20

/* Messages of the server. */
#define OK(rows) "\0" rows "\0\x02\0\0\0"
#define OK_MORE(rows) "\0" rows "\0\x0a\0\0\0"
#define OLD_EOF "\xfe\0\0\x02\0"
#define NEW_EOF "\xfe\0\0\x02\0\0\0"
#define COLUMN "\3def"
#define NO_TABLE "\xff\x7a\x04#42S02Table 'secret' doesn't exist"
#define PREPARED(id, columns, parameters) "\0" id "\0\0\0" columns "\0" parameters "\0\0\0\0"
/* Commands. */
#define EXECUTE(id) "\x17" id "\0\0\0\0\1\0\0\0"
#define GAP "gap unreadable\n"
#define TOO_EARLY "refused the client did not wait for t\n"

static struct {
    struct buf turns[TURNS_MAX]; /* the client has the even ones */
    size_t count;
    unsigned sequence;
} script;

static void say(bool is_client, struct blob message)
{
    while (script.count == 0 || (script.count % 2 == 1) != is_client) {
        assert_true(script.count < TURNS_MAX);
        buf_init(&script.turns[script.count++], SIZE_MAX);
    }
    mysql_script_put(&script.turns[script.count - 1], script.sequence++, message);
}

#define COMMAND(literal) (script.sequence = 0, say(true, BYTES(literal)))
#define UPLOAD(literal) say(true, BYTES(literal))
#define ANSWER(literal) say(false, BYTES(literal))

/* `prng` chooses the sizes of the pieces, up to `piece_max`. */
static void play(struct transcript_log *log, uint64_t capabilities, struct prng *prng,
                 size_t piece_max)
{
    struct observer *o = mysql_observer_new(&log->base, capabilities);
    mysql_observer_begin_settings(o, &(struct mysql_login_settings){.status = 0});
    for (size_t i = 0; i < script.count; i++) {
        for (struct cursor c = {.rest = buf_blob(&script.turns[i])}; c.rest.len > 0;) {
            const size_t len = prng == NULL ? piece_max : 1 + (size_t)prng_below(prng, piece_max);
            const struct blob piece = cursor_take(&c, len < c.rest.len ? len : c.rest.len);
            if (i % 2 == 0) {
                assert_int_equal(o->from_client(o, piece), piece.len);
            } else {
                o->from_server(o, piece);
            }
        }
    }
    if (o->refusal != NULL) {
        buf_addf(&log->lines, "refused %.29s\n", o->refusal);
    }
    o->free(o);
}

static void clear_script(void)
{
    while (script.count > 0) {
        buf_fini(&script.turns[--script.count]);
    }
}

static void expect_in_mode(enum access_record record, uint64_t capabilities, const char *lines)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct transcript_log log;
        struct prng prng;
        prng_seed(&prng, seed);
        transcript_log_init(&log, record);
        play(&log, capabilities, seed == 0 ? NULL : &prng, seed == 0 ? SIZE_MAX : seed * seed);
        assert_string_equal(buf_cstr(&log.lines), lines);
        transcript_log_fini(&log);
    }
    clear_script();
}

static void expect_events(uint64_t capabilities, const char *lines)
{
    expect_in_mode(RECORD_MUST, capabilities, lines);
}

static void test_each_result_of_a_query_has_its_rows_or_its_sqlstate(void **state)
{
    (void)state;
    COMMAND("\3select a from t; delete from t; select b from secret");
    ANSWER("\1"), ANSWER(COLUMN), ANSWER(OLD_EOF);
    ANSWER("\0"), ANSWER("\xfb"), ANSWER("\1x"); /* rows that begin like other messages */
    ANSWER("\xfe\0\0\x0a\0");
    ANSWER("\xff\xff\xff\1\1\2\0\0\0\0"); /* a progress report */
    ANSWER(OK_MORE("\xfc\0\1"));
    ANSWER("\1"), ANSWER(COLUMN), ANSWER(OLD_EOF), ANSWER("\1y"), ANSWER(NO_TABLE);
    ANSWER("\xff\xbf\x0f#HY000disconnected because of inactivity");
    expect_events(0, "query  select a from t; delete from t; select b from secret\n"
                     "result 3\nresult 256\nerror 42S02\nready\n");
}

#define OK_WITHOUT_ESCAPES "\0\0\0\x02\x02\0\0"
#define OK_WITH_CHARSET(name) "\0\0\0\x02\x40\0\0\0\x1c\0\x1a\x14" "character_set_client" "\4" name
#define DONE "result 0\nready\n"

static void test_only_a_plain_set_changes_the_known_meaning_of_a_backslash(void **state)
{
    (void)state;
    COMMAND("\3password ';\\''"), ANSWER(OK("\0"));
    COMMAND("\3set sql_mode=a"), COMMAND("\3password ';\\''"), ANSWER(OK("\0")), ANSWER(OK("\0"));
    COMMAND("\3set sql_mode=b"), ANSWER(OK_WITHOUT_ESCAPES);
    COMMAND("\3password ';\\' a"), ANSWER(OK_WITHOUT_ESCAPES);
    COMMAND("\3select f()"), ANSWER(OK("\0"));
    COMMAND("\3password ';\\''");
    expect_events(0, "query  password '***'\n" DONE
                     "query  set sql_mode=a\nquery  password ';\\x5c''\n" DONE DONE
                     "query  set sql_mode=b\n" DONE "query  password '***' a\n" DONE
                     "query  select f()\n" DONE "query  password ';\\x5c''\n");
    COMMAND("\3select $$"), ANSWER(NO_TABLE);
    COMMAND("\3password ';\\''"), ANSWER(OK("\0"));
    expect_events(0, "query  select $$\nerror 42S02\nready\nquery  password '***'\n" DONE);
    COMMAND("\3set sql_mode"), ANSWER("\xff\x28\x04#42000syntax");
    COMMAND("\3set names a"), ANSWER(OK("\0"));
    COMMAND("\3password ';\\''");
    expect_events(0, "query  set sql_mode\nerror 42000\nready\nquery  set names a\n" DONE
                     "query  password '***'\n");
    COMMAND("\3set sql_mode=b, c=d"), ANSWER(NO_TABLE);
    COMMAND("\3password ';\\''");
    expect_events(0, "query  set sql_mode=b, c=d\nerror 42S02\nready\nquery  password ';\\x5c''\n");
}

static void test_the_character_set_is_known_from_its_report_until_it_may_change(void **state)
{
    (void)state;
    static const char *const lines = "query  set names a\n" DONE "query  password '***'\n" DONE
                                     "query  execute s\n" DONE
                                     "query  password ';\\xbf\\x5c''\n" DONE
                                     "query  set names b\n" DONE "query  password ';\\xbf\\x5c''\n";
    COMMAND("\3set names a"), ANSWER(OK_WITH_CHARSET("utf8"));
    COMMAND("\3password ';\xbf\\''"), ANSWER(OK("\0"));
    COMMAND("\3execute s"), ANSWER(OK("\0"));
    COMMAND("\3password ';\xbf\\''"), ANSWER(OK("\0"));
    COMMAND("\3set names b"), ANSWER(OK_WITH_CHARSET("sjis"));
    COMMAND("\3password ';\xbf\\''");
    expect_events(CLIENT_SESSION_TRACK, lines);

    static const uint8_t utf8mb4 = 45, gbk = 28;
    const uint8_t collations[][2] = {{utf8mb4, utf8mb4}, {utf8mb4, gbk}, {gbk, utf8mb4}};
    for (size_t i = 0; i < ARRAY_SIZE(collations); i++) {
        struct mysql_settings settings;
        mysql_settings_init(&settings,
                            &(struct mysql_login_settings){.server_collation = collations[i][0],
                                                           .client_collation = collations[i][1]});
        assert_int_equal(mysql_settings_syntax(&settings).keeps_ascii, i == 0);
    }
}

static void test_metadata_and_its_end_depend_on_the_capabilities(void **state)
{
    static const uint64_t optional[] = {0, CLIENT_OPTIONAL_RESULTSET_METADATA,
                                        MARIADB_CLIENT_CACHE_METADATA};
    (void)state;
    for (size_t i = 0; i < 4 * ARRAY_SIZE(optional); i++) {
        const bool has_eof = i % 2 == 0, has_metadata = i / 4 == 0 || i / 2 % 2 == 0;
        COMMAND("\3select 1");
        say(false, blob_of((const uint8_t[]){1, has_metadata}, i / 4 == 0 ? 1 : 2));
        if (has_metadata) {
            ANSWER(COLUMN);
        }
        if (has_eof) {
            ANSWER(OLD_EOF);
        }
        ANSWER("\1x");
        say(false, has_eof ? BYTES(OLD_EOF) : BYTES(NEW_EOF));
        expect_events(optional[i / 4] | (has_eof ? 0 : CLIENT_DEPRECATE_EOF),
                      "query  select 1\nresult 1\nready\n");
    }
}

static void test_query_attributes_cannot_hide_the_statement(void **state)
{
    (void)state;
    COMMAND("\3\0\1select 1");
    COMMAND("\3\2\1\2\1\xfe\0\1a\x08\0\1b\2hiset password = 'x'");
    expect_events(CLIENT_QUERY_ATTRIBUTES, "query  select 1\nparameter text hi\nparameter null\n"
                                           "query  set password = '***'\n");
    /* A server reads YEAR with a length, and only the lower half of a long length. */
    COMMAND("\3\1\1\0\1\x0d\0\0\0drop table t");
    expect_events(CLIENT_QUERY_ATTRIBUTES, GAP);
    COMMAND("\3\1\1\0\1\xfe\0\0\xfe\0\0\0\0\1\0\0\0drop table t");
    expect_events(CLIENT_QUERY_ATTRIBUTES, GAP);
}

static void test_the_database_changes_when_the_server_confirms_it(void **state)
{
    (void)state;
    COMMAND("\2shop"), COMMAND("\2none"), COMMAND("\3 USE `a b`; "), COMMAND("\3use x; do 1");
    ANSWER(OK("\0")), ANSWER(NO_TABLE), ANSWER(OK("\0"));
    ANSWER("\0\0\0\x0a\x40\0\0\0\x0a\0\4\1a\1b\1\2\1x"), ANSWER(OK("\0"));
    expect_events(CLIENT_SESSION_TRACK,
                  "query  USE shop\nquery  USE none\nquery   USE `a b`; \nquery  use x; do 1\n"
                  "result 0\ndatabase  shop\nready\nerror 42S02\nready\n"
                  "result 0\ndatabase  a b\nready\nresult 0\ndatabase  x\nresult 0\nready\n");
}

static void test_parameters_are_decoded_with_the_types_that_were_sent_last(void **state)
{
    (void)state;
    COMMAND("\x16insert into t values (?, ?, ?, ?, ?, ?)");
    ANSWER(PREPARED("\7", "\0", "\6"));
    for (int i = 0; i < 6; i++) {
        ANSWER(COLUMN);
    }
    ANSWER(OLD_EOF);
    COMMAND(EXECUTE("\7") "\0\1\2\0\1\x80\5\0\x0c\0\x0b\0\xfc\0"
                          "\xfe\xff\xff\x9a\x99\x99\x99\x99\x99\xb9\x3f\7\xea\7\1\2\3\4\5"
                          "\x0c\1\1\0\0\0\2\3\4\5\0\0\0\2\0\xff");
    COMMAND("\x18\7\0\0\0\5\0lo"), COMMAND("\x18\7\0\0\0\5\0ng");
    COMMAND(EXECUTE("\7") "\x16\0\5\0\4\xea\7\1\2");
    COMMAND("\x18\7\0\0\0\5\0discarded"), COMMAND("\x1a\7\0\0\0"), COMMAND(EXECUTE("\7") "\x3f\0");
    COMMAND("\x19\7\0\0\0"), COMMAND(EXECUTE("\7") "\x3f\0");
    ANSWER(OK("\1")), ANSWER(OK("\2")), ANSWER(OK("\0")), ANSWER(OK("\3")), ANSWER(NO_TABLE);
    expect_events(0, "prepare  insert into t values (?, ?, ?, ?, ?, ?)\nprepared 7\n"
                     "parameter text -2\nparameter text 255\nparameter text 0.1\n"
                     "parameter text 2026-01-02 03:04:05\nparameter text -26:03:04.000005\n"
                     "parameter hex 00ff\nrun 7\n"
                     "parameter text 5\nparameter null\nparameter null\nparameter text 2026-01-02\n"
                     "parameter null\nparameter text long\nrun 7\n"
                     "parameter null\nparameter null\nparameter null\nparameter null\n"
                     "parameter null\nparameter null\nrun 7\nparameter hex 3f00\nrun 7\n"
                     "result 1\nready\nresult 2\nready\nresult 3\nready\nerror 42S02\nready\n");
}

static void test_changed_types_apply_to_later_executions_only_after_a_success(void **state)
{
    (void)state;
    COMMAND("\x16"
            "do ?");
    ANSWER(PREPARED("\1", "\0", "\1")), ANSWER(COLUMN);
    COMMAND(EXECUTE("\1") "\0\1\1\0\xff"), COMMAND(EXECUTE("\1") "\0\0\xff");
    COMMAND(EXECUTE("\1") "\0\1\1\x80\xff"), COMMAND(EXECUTE("\1") "\0\0\xff");
    ANSWER(OK("\0")), ANSWER(OK("\0")), ANSWER(NO_TABLE), ANSWER(OK("\0"));
    COMMAND(EXECUTE("\1") "\0\0\xff"), COMMAND(EXECUTE("\1") "\0\1\1\x80\xff");
    ANSWER(NO_TABLE), ANSWER(OK("\0"));
    COMMAND(EXECUTE("\1") "\0\0\xff");
    expect_events(CLIENT_DEPRECATE_EOF,
                  "prepare  do ?\nprepared 1\nparameter text -1\nrun 1\nparameter text -1\nrun 1\n"
                  "parameter text 255\nrun 1\nparameter hex ff\nrun 1\n"
                  "result 0\nready\nresult 0\nready\nerror 42S02\nready\nresult 0\nready\n"
                  "parameter hex ff\nrun 1\nparameter text 255\nrun 1\n"
                  "error 42S02\nready\nresult 0\nready\nparameter text 255\nrun 1\n");
}

static void test_a_long_parameter_is_cut_and_the_next_one_is_found(void **state)
{
    struct buf message, lines;
    (void)state;
    buf_init(&message, SIZE_MAX);
    buf_init(&lines, SIZE_MAX);
    COMMAND("\x16"
            "do ?");
    ANSWER(PREPARED("\1", "\0", "\1")), ANSWER(COLUMN);
    const struct blob head = BYTES(EXECUTE("\1") "\2\0\1\xfd\0\0\1\0\4name\xfc\x2c\1");
    buf_add(&message, head.data, head.len);
    buf_addf(&message, "%0300d\x09", 0);
    script.sequence = 0;
    say(true, buf_blob(&message));
    buf_addf(&lines,
             "prepare  do ?\nprepared 1\nparameter text+ %0256d\ndigest 300 %s\nparameter text "
             "9\nrun 1\n",
             0, "b384feb94474000a17205b085aa775b987e743276ec4d73ed2a044217b10cd60");
    expect_events(CLIENT_QUERY_ATTRIBUTES | CLIENT_DEPRECATE_EOF, buf_cstr(&lines));
    buf_fini(&message);
    buf_fini(&lines);
}

static void test_long_data_has_one_digest_and_stays_text_if_the_cut_splits_a_character(void **state)
{
    AUTO_BUF(message, SIZE_MAX);
    AUTO_BUF(lines, SIZE_MAX);
    (void)state;
    COMMAND("\x16"
            "do ?");
    ANSWER(PREPARED("\1", "\0", "\1")), ANSWER(COLUMN);
    buf_add(&message, "\x18\1\0\0\0\0\0", 7);
    buf_addf(&message, "%0255d\xc3\xa9", 0);
    for (int i = 0; i < 2; i++) {
        script.sequence = 0, say(true, buf_blob(&message));
    }
    COMMAND(EXECUTE("\1") "\0\1\xfc\0");
    buf_addf(&lines,
             "prepare  do ?\nprepared 1\nparameter text+ %0255d\\xc3\ndigest 514 %s\nrun 1\n", 0,
             "a08390b1eaec21fa8ff219aeb91d10e9e5ab0f4e968858c6856df598f1949d79");
    expect_events(CLIENT_DEPRECATE_EOF, buf_cstr(&lines));
}

static void test_a_date_has_only_the_fields_that_the_server_reads(void **state)
{
    (void)state;
    COMMAND("\x16"
            "do ?, ?");
    COMMAND("\x17\xff\xff\xff\xff\0\1\0\0\0\0\1\x0a\0\x0c\0\7\xea\7\1\2\3\4\5\3\xea\7\1");
    expect_events(0, "prepare  do ?, ?\nparameter text 2026-01-02\nparameter hex ea0701\nrun\n");
}

static void test_a_bulk_execution_may_precede_the_id_of_its_statement(void **state)
{
    (void)state;
    COMMAND("\x16insert into t values (?, '?', ?)");
    COMMAND("\xfa\xff\xff\xff\xff\x80\0\1\0\xfd\0\0\1\0\1a\1\2");
    ANSWER(PREPARED("\4", "\0", "\2")), ANSWER(COLUMN), ANSWER(COLUMN), ANSWER(OK("\2"));
    COMMAND("\xfa\4\0\0\0\0\0\0\3\0\1b");
    COMMAND("\x17\xff\xff\xff\xff\0\1\0\0\0\2\0\4");
    COMMAND("\x16nonsense");
    ANSWER(OK("\1")), ANSWER(OK("\1")), ANSWER(NO_TABLE);
    expect_events(CLIENT_DEPRECATE_EOF,
                  "prepare  insert into t values (?, '?', ?)\nparameter text 1\nparameter text a\n"
                  "parameter null\nparameter text DEFAULT\nrun\nprepared 4\nresult 2\nready\n"
                  "parameter text 3\nparameter text b\nrun 4\n"
                  "parameter text 4\nparameter null\nrun\nprepare  nonsense\n"
                  "result 1\nready\nresult 1\nready\nerror 42S02\n");
}

static void test_the_rows_of_a_cursor_are_counted_when_they_are_fetched(void **state)
{
    (void)state;
    for (int has_eof = 0; has_eof < 2; has_eof++) {
        COMMAND("\x17\1\0\0\0\1\1\0\0\0");
        ANSWER("\1"), ANSWER(COLUMN);
        say(false, has_eof ? BYTES("\xfe\0\0\x42\0") : BYTES("\xfe\0\0\x42\0\0\0"));
        COMMAND("\x1c\1\0\0\0\2\0\0\0");
        ANSWER("\0\0\1"), ANSWER("\0\0\2");
        say(false, has_eof ? BYTES("\xfe\0\0\x42\0") : BYTES("\xfe\0\0\x42\0\0\0"));
        expect_events(has_eof ? 0 : CLIENT_DEPRECATE_EOF,
                      "run 1\nresult\nready\nquery  COM_STMT_FETCH 1\nresult 2\nready\n");
    }
}

static void test_an_ok_follows_the_output_parameters_of_a_procedure(void **state)
{
    (void)state;
    COMMAND(EXECUTE("\1"));
    ANSWER("\1"), ANSWER(COLUMN), ANSWER("\xfe\0\0\x0a\x10"), ANSWER("\0\0\1"), ANSWER(OLD_EOF);
    ANSWER(OK("\0"));
    expect_events(0, "run 1\nresult 1\nresult 0\nready\n");
}

static void test_commands_without_sql_are_recorded_by_name_or_refused(void **state)
{
    (void)state;
    COMMAND("\x0e"), COMMAND("\x09"), COMMAND("\x0c\x0c\0\0\0"), COMMAND("\4orders\0"),
        COMMAND("\x1f");
    ANSWER(OK("\0")), ANSWER("Uptime: 1"), ANSWER(OK("\0")), ANSWER(COLUMN), ANSWER(OLD_EOF);
    ANSWER(OK("\0")), COMMAND("\1");
    expect_events(
        0, "query  COM_PROCESS_KILL 12\nquery  COM_FIELD_LIST orders\n"
           "query  COM_RESET_CONNECTION\nresult 0\nready\nresult 1\nready\nresult 0\nready\n");
    COMMAND("\x11root\0");
    expect_in_mode(RECORD_TRY, 0, "refused a recorded connection cannot \n");
    for (const char *code = "\x12\x15\x1e\x20\xfe"; *code != '\0'; code++) {
        script.sequence = 0;
        say(true, blob_of(code, 1));
        expect_events(0, "refused session recording is required\n");
    }
    COMMAND("\x12"), COMMAND("\3do 1");
    expect_in_mode(RECORD_TRY, 0, GAP);
}

static void test_no_packet_of_an_uploaded_file_is_a_command(void **state)
{
    (void)state;
    COMMAND("\3load");
    ANSWER("\xfbrows.csv");
    for (int i = 0; i < 600; i++) {
        UPLOAD("\3drop table t");
    }
    UPLOAD("");
    ANSWER(OK("\xfc\x58\2"));
    COMMAND("\3do 1");
    expect_events(0, "query  load\nresult 600\nready\nquery  do 1\n");
}

static void test_bytes_that_the_server_could_frame_differently_are_a_gap(void **state)
{
    (void)state;
    COMMAND("\3load"), script.sequence = 2, UPLOAD("rows before the request");
    expect_events(0, "query  load\n" GAP);
    COMMAND("\3load"), COMMAND("");
    expect_events(0, "query  load\n" GAP);
    COMMAND("\3load"), COMMAND("\x19\1\0\0\0"), ANSWER("\xfbrows.csv");
    expect_events(0, "query  load\n" GAP);
    COMMAND("\3load"), COMMAND("\x0e"), ANSWER("\xfbrows.csv");
    expect_events(0, "query  load\n" GAP);
    COMMAND("\3load"), ANSWER("\xfbrows.csv"), UPLOAD("1"), COMMAND("\3do 1");
    expect_events(0, "query  load\n" GAP);
    COMMAND("\3load"), script.sequence = 255, ANSWER("\xfbrows.csv"), UPLOAD("\3do 1");
    expect_events(0, "query  load\n" GAP);
    COMMAND("\3load"), ANSWER("\xfbrows.csv"), UPLOAD("1"), ANSWER(NO_TABLE);
    expect_events(0, "query  load\n" GAP);
    ANSWER(OK("\0"));
    expect_events(0, GAP);
    COMMAND("\x19\1");
    expect_events(0, GAP);
    COMMAND("\x18\1\0\0\0");
    expect_events(0, GAP);
}

static void test_nothing_may_follow_a_statement_that_could_request_a_file(void **state)
{
    (void)state;
    static const char *const statements[] = {"/*!50000LOAD DATA", "call p", "EXECUTE IMMEDIATE @a",
                                             "PREPARE s FROM @a", "BEGIN p; END"};
    for (size_t i = 0; i < ARRAY_SIZE(statements); i++) {
        char *query = xasprintf("\3%s", statements[i]);
        char *lines = xasprintf("query  %s\n" TOO_EARLY, statements[i]);
        script.sequence = 0, say(true, blob_str(query)), COMMAND("\x0e");
        expect_events(CLIENT_LOCAL_FILES, lines);
        free(query);
        free(lines);
    }
    COMMAND("\x16load"), COMMAND("\x17\xff\xff\xff\xff\0\1\0\0\0"), COMMAND("\x0e");
    expect_events(CLIENT_LOCAL_FILES, "prepare  load\nrun\n" TOO_EARLY);

    COMMAND("\3call p"), ANSWER(OK("\0")), COMMAND("\3do payload, call_id, end"), COMMAND("\x0e");
    expect_events(CLIENT_LOCAL_FILES,
                  "query  call p\nresult 0\nready\nquery  do payload, call_id, end\n");
    COMMAND("\3call p"), COMMAND("\x0e");
    expect_events(0, "query  call p\n");
    COMMAND("\3call p"), COMMAND("\x0e");
    expect_in_mode(RECORD_TRY, CLIENT_LOCAL_FILES, "query  call p\n");
}

static void test_required_recording_refuses_to_upload_xml(void **state)
{
    (void)state;
    static const char *const xml[] = {"LOAD XML LOCAL",    "do 1;load\n\txml",
                                      "load/* data */xml", "load -- data\nxml",
                                      "load # data\nxml",  "/*!50000load*//*!50000xml*/",
                                      "load\xc2\xa0xml"};
    static const char *const data[] = {"load data local infile 'a.xml'",
                                       "load data local infile '/load/xml/a' into table xml (xml)",
                                       "/* xml */ load data local infile 'load-xml' # xml"};
    for (size_t i = 0; i < ARRAY_SIZE(xml) + ARRAY_SIZE(data); i++) {
        const bool is_xml = i < ARRAY_SIZE(xml);
        const char *sql = is_xml ? xml[i] : data[i - ARRAY_SIZE(xml)];
        char *query = xasprintf("\3%s", sql);
        char *lines = xasprintf("query  %s\n%s", sql,
                                is_xml ? "refused session recording is required\n"
                                       : "result 0\nready\n");
        script.sequence = 0, say(true, blob_str(query));
        ANSWER("\xfbrows"), UPLOAD(""), ANSWER(OK("\0"));
        expect_events(CLIENT_LOCAL_FILES, lines);
        free(query);
        free(lines);
    }
}

static void test_a_message_continues_after_a_full_packet(void **state)
{
    const size_t len = MYSQL_PAYLOAD_MAX;
    uint8_t *message = memset(xmalloc(len), ' ', len);
    struct transcript_log log;
    (void)state;
    message[0] = 3;
    script.sequence = 0;
    say(true, blob_of(message, len));
    ANSWER("\1"), ANSWER(COLUMN);
    message[0] = MYSQL_EOF;
    say(false, blob_of(message, len));
    ANSWER(NEW_EOF);
    transcript_log_init(&log, RECORD_MUST);
    play(&log, CLIENT_DEPRECATE_EOF, NULL, 65521);
    const size_t parts = (len - 1) / EVENT_TEXT_MAX;
    const char *end = " \nresult 1\nready\n";
    assert_int_equal(log.lines.len,
                     parts * strlen("part  \n") + strlen("query  ") + len - 2 + strlen(end));
    assert_string_equal(buf_cstr(&log.lines) + log.lines.len - strlen(end), end);
    transcript_log_fini(&log);
    clear_script();
    free(message);
}

static void test_the_memory_for_prepared_statements_is_bounded(void **state)
{
    struct mysql_statements all = {.bytes = 0};
    (void)state;
    for (uint32_t id = 1; id < 200; id++) {
        mysql_statements_begin(&all, MYSQL_COUNT_UNKNOWN);
        mysql_statements_confirm(&all, id, UINT16_MAX);
        assert_true(all.bytes <= MYSQL_STATEMENTS_MAX_BYTES);
    }
    assert_true(mysql_statements_use(&all, 1).count == MYSQL_COUNT_UNKNOWN);
    assert_int_equal(mysql_statements_use(&all, 199).count, UINT16_MAX);
    assert_null(mysql_statements_long_value(&all, 199, 0));
    mysql_statements_clear(&all);
    assert_int_equal(all.bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_result_of_a_query_has_its_rows_or_its_sqlstate),
        cmocka_unit_test(test_only_a_plain_set_changes_the_known_meaning_of_a_backslash),
        cmocka_unit_test(test_the_character_set_is_known_from_its_report_until_it_may_change),
        cmocka_unit_test(test_metadata_and_its_end_depend_on_the_capabilities),
        cmocka_unit_test(test_query_attributes_cannot_hide_the_statement),
        cmocka_unit_test(test_the_database_changes_when_the_server_confirms_it),
        cmocka_unit_test(test_parameters_are_decoded_with_the_types_that_were_sent_last),
        cmocka_unit_test(test_changed_types_apply_to_later_executions_only_after_a_success),
        cmocka_unit_test(test_a_long_parameter_is_cut_and_the_next_one_is_found),
        cmocka_unit_test(
            test_long_data_has_one_digest_and_stays_text_if_the_cut_splits_a_character),
        cmocka_unit_test(test_a_date_has_only_the_fields_that_the_server_reads),
        cmocka_unit_test(test_a_bulk_execution_may_precede_the_id_of_its_statement),
        cmocka_unit_test(test_the_rows_of_a_cursor_are_counted_when_they_are_fetched),
        cmocka_unit_test(test_an_ok_follows_the_output_parameters_of_a_procedure),
        cmocka_unit_test(test_commands_without_sql_are_recorded_by_name_or_refused),
        cmocka_unit_test(test_no_packet_of_an_uploaded_file_is_a_command),
        cmocka_unit_test(test_bytes_that_the_server_could_frame_differently_are_a_gap),
        cmocka_unit_test(test_nothing_may_follow_a_statement_that_could_request_a_file),
        cmocka_unit_test(test_required_recording_refuses_to_upload_xml),
        cmocka_unit_test(test_a_message_continues_after_a_full_packet),
        cmocka_unit_test(test_the_memory_for_prepared_statements_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
