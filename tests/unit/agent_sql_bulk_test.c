/* The omission of bulk data from recorded statements. */
#include "agent/observer/sql_text.h"
#include "base/text.h"
#include "pki/pki.h"

#include <setjmp.h>

#include <cmocka.h>

#define FILLER_BYTES 5000

struct recorded {
    struct transcript base;
    struct buf text, template;
};

static const struct sql_syntax any_postgres = {.dialect = SQL_POSTGRES};
static const struct sql_syntax any_mysql = {.dialect = SQL_MYSQL};
static const struct sql_syntax postgres = {SQL_POSTGRES, BACKSLASH_LITERAL, true};
static const struct sql_syntax mysql = {SQL_MYSQL, BACKSLASH_ESCAPES, true};

static void on_event(struct transcript *t, enum event_verb verb, struct blob name, struct blob text)
{
    (void)verb;
    (void)name;
    buf_add(&container_of(t, struct recorded, base)->text, text.data, text.len);
}

static void on_insert(struct transcript *t, const struct recorded_insert *insert)
{
    struct recorded *r = container_of(t, struct recorded, base);
    buf_add(&r->text, insert->text.data, insert->text.len);
    buf_add(&r->template, insert->template.data, insert->template.len);
}

static void record(struct recorded *r, struct sql_syntax syntax, size_t pad, struct blob sql)
{
    struct sql_text t = {.transcript = NULL};
    *r = (struct recorded){.base = {.event = on_event, .insert = on_insert}};
    buf_init(&r->text, SIZE_MAX);
    buf_init(&r->template, SIZE_MAX);
    sql_text_begin(&t, &r->base, syntax);
    for (size_t i = 0; i < pad; i++) {
        sql_text_add(&t, blob_str(" "));
    }
    sql_text_add(&t, sql);
    sql_text_end(&t, EVENT_QUERY, blob_str(""));
}

static void expect_text(struct sql_syntax syntax, struct blob sql, const char *expected)
{
    for (size_t pad = 0; pad < SQL_WINDOW_BYTES; pad += 331) {
        struct recorded r;
        record(&r, syntax, pad, sql);
        assert_string_equal(buf_cstr(&r.text) + pad, expected);
        buf_fini(&r.text);
        buf_fini(&r.template);
    }
}

static void add_marker(struct buf *out, struct blob data)
{
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1];
    pki_sha256(data, hash);
    hex_encode(hash, sizeof hash, hex);
    buf_addf(out, "…[omitted: %zu bytes in all, SHA-256 %s]", data.len, hex);
}

/* In each case, {TEXT} stands for many copies of TEXT, and < and > enclose the bulk data. */
static void expect_omitted(struct sql_syntax syntax, const char *const *cases)
{
    for (; *cases != NULL; cases++) {
        AUTO_BUF(sql, SIZE_MAX);
        AUTO_BUF(expected, SIZE_MAX);
        size_t copied = 0;
        for (const char *c = *cases; *c != '\0'; c++) {
            if (*c == '{') {
                const size_t len = strcspn(++c, "}");
                for (size_t i = 0; i < FILLER_BYTES; i += len) {
                    buf_add(&sql, c, len);
                }
                c += len;
            } else if (*c == '<') {
                buf_add(&expected, buf_cstr(&sql) + copied, sql.len - copied);
                copied = sql.len;
            } else if (*c == '>') {
                buf_add(&expected, sql.data + copied, SQL_BULK_KEPT);
                add_marker(&expected, blob_of(sql.data + copied, sql.len - copied));
                copied = sql.len;
            } else {
                buf_add(&sql, c, 1);
            }
        }
        buf_add(&expected, sql.data + copied, sql.len - copied);
        expect_text(syntax, buf_blob(&sql), buf_cstr(&expected));
    }
}

static void test_long_literals_and_lists_keep_their_beginning_length_and_hash(void **state)
{
    (void)state;
    expect_omitted(
        postgres,
        (const char *const[]){
            "UPDATE t SET a = '<{it''s; DROP TABLE t\\}>', b = $x$<{$$y$}>$x$ WHERE id = 7",
            "SELECT length(E'<{\\'}>'); DELETE FROM t WHERE a = decode('<{00}>', 'hex')",
            "INSERT INTO t (a) OVERRIDING SYSTEM VALUE VALUES <{(-1.5e+10, true),\n}(B'01')>",
            "INSERT INTO t VALUES <{(NULL, ''), }(DEFAULT)> ON CONFLICT DO NOTHING; DROP TABLE t",
            "UPDATE t SET a = v.a FROM (VALUES <{(1, 2), }(3, 4)>) v (a, b)",
            "INSERT INTO t VALUES <(1, '{a}'>::text), <(2, '{b}')>", NULL});
    expect_omitted(
        mysql, (const char *const[]){
                   "INSERT INTO `t` VALUES <{(1,_binary '\xff\\'\\\"\\\\',0x00ff,'a;b'),}(2,NULL)>",
                   "REPLACE t VALUES ROW<(1,0x{aB}),ROW(2,'')>;",
                   "UPDATE t SET a = <0x{00}>, b = \"<{x}>\" WHERE c = x'<{00}>'", NULL});
}

static void test_all_text_between_runs_of_constants_is_kept(void **state)
{
    (void)state;
    expect_omitted(postgres,
                   (const char *const[]){
                       "INSERT INTO t VALUES <{(1),}(2,> purge_orders(), <3){,(4)}>",
                       "INSERT INTO t VALUES <{(1),}(2)>,((DELETE FROM orders)),<{(3),}(4)>",
                       "INSERT INTO t VALUES <{(1),}(2)> /* note */ ,<{(3),}(4)>; TRUNCATE orders",
                       "INSERT INTO t VALUES <{(1),}(2,> \"purge\"(3)), <({4,}5,> e.x)", NULL});
    expect_omitted(
        mysql,
        (const char *const[]){
            "INSERT INTO t VALUES <{(1),}(2,>1e(3)),<{(4),}(5,>_purge()),<{(6),}(7,>\"purge\"())",
            "INSERT INTO t VALUES <{(1),}(2)> /*! ,((SELECT 1)) */ {,(3)}",
            "INSERT INTO t VALUES <{(1),}(2)>{ },(3)", NULL});
}

static void test_only_the_casts_that_psycopg_adds_continue_a_run(void **state)
{
    (void)state;
    expect_omitted(
        postgres, (const char *const[]){
                      "INSERT INTO t VALUES <{('2027-01-05'::date, '\\x00'::bytea), }(NULL::UUID)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'>::purge), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'>::date::purge), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'>::date.true), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'>::date(1)), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'>::true), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'>:date), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,>e::date), <{(3),}(4)>",
                      "INSERT INTO t VALUES <{(1),}(2,'a'::date,>date), <{(3),}(4)>", NULL});
    expect_omitted(mysql, (const char *const[]){
                              "INSERT INTO t VALUES <{(1),}(2,'a'>::date), <{(3),}(4)>", NULL});
}

static void test_literals_that_may_be_code_are_kept(void **state)
{
    (void)state;
    expect_omitted(
        postgres,
        (const char *const[]){
            "DO $${ }DELETE FROM orders$$",
            "CREATE FUNCTION f() RETURNS void AS '{ }DELETE FROM orders' LANGUAGE sql",
            "SELECT dblink_exec /* c */ ('c', ('{ }DELETE FROM orders'))",
            "INSERT INTO t VALUES (1, query_to_xml('{ }SELECT purge()', true, true, ''))",
            "INSERT INTO t VALUES ((SELECT a FROM u WHERE id IN ({1,}2)))",
            "DELETE FROM orders WHERE value IN ({1,}2)",
            "CREATE RULE r AS ON DELETE TO t DO (DELETE FROM u; INSERT INTO u VALUES ('{a}'))",
            "CREATE PROCEDURE p() BEGIN ATOMIC SELECT 1; INSERT INTO u VALUES ('{a}'); END",
            "COPY t FROM PROGRAM '{ }halt'", NULL});
    expect_omitted(
        mysql,
        (const char *const[]){
            "PREPARE s FROM '{ }DELETE FROM orders'",
            "CREATE PROCEDURE p() BEGIN DELETE FROM t; INSERT INTO t VALUES {(1),}(2); END",
            "EXECUTE IMMEDIATE '{ }DELETE FROM orders'",
            "SET @s = '{ }DELETE FROM orders'; SELECT @s := '{ }DELETE FROM orders'",
            "/*!99999 SELECT */ PREPARE s FROM '{ }DELETE FROM orders'",
            "/*!99999 ; */ PREPARE s FROM /*!99999 ; SELECT */ '{ }DELETE FROM orders'", NULL});
}

static void test_omission_stops_where_the_server_may_end_the_literal(void **state)
{
    (void)state;
    expect_omitted(any_postgres,
                   (const char *const[]){"SELECT '\\', '; DELETE FROM orders; --{ }'",
                                         "SELECT '<{a}>\\'; DELETE FROM orders; --{ }'", NULL});
    expect_omitted(any_mysql,
                   (const char *const[]){"SELECT '<{a}>a\\'; DELETE FROM orders; -- {a}'", NULL});
    expect_omitted(
        mysql, (const char *const[]){"SET NAMES gbk; SELECT '\xbf\\'; DELETE FROM orders; -- {a}'",
                                     "SELECT 1 AS \"\\\"; DELETE FROM orders; -- {a}\"",
                                     "SELECT 1 AS ['], '{a}'", NULL});
}

static void test_the_beginning_has_whole_characters_and_no_password(void **state)
{
    (void)state;
    AUTO_BUF(list, SIZE_MAX);
    AUTO_BUF(expected, SIZE_MAX);
    buf_addf(&list, "('%*s', 'password=", SQL_BULK_KEPT - 20, "");
    buf_addf(&expected, "INSERT INTO t VALUES %s***", buf_cstr(&list));
    buf_addf(&list, "%0*d', '%*s')", SQL_PASSWORD_MAX, 7, FILLER_BYTES, "");
    add_marker(&expected, buf_blob(&list));
    char *sql = xasprintf("INSERT INTO t VALUES %s", buf_cstr(&list));
    expect_text(postgres, blob_str(sql), buf_cstr(&expected));
    free(sql);

    sql = xasprintf("SELECT '%*s€%*s'", SQL_BULK_KEPT - 2, "", SQL_BULK_MIN - SQL_BULK_KEPT - 1,
                    "");
    buf_clear(&expected);
    buf_addf(&expected, "SELECT '%*s", SQL_BULK_KEPT - 2, "");
    add_marker(&expected, blob_of(sql + strlen("SELECT '"), SQL_BULK_MIN));
    buf_add_str(&expected, "'");
    expect_text(postgres, blob_str(sql), buf_cstr(&expected));
    free(sql);

    sql = xasprintf("SELECT '%*s'", SQL_BULK_MIN - 1, "");
    expect_text(postgres, blob_str(sql), sql);
    free(sql);
}

static void test_only_an_insert_of_constants_has_a_template(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"INSERT INTO t (a, b) VALUES (1, 'x'),\n(-2, NULL);", "INSERT INTO t (a, b) VALUES ;"},
        {"INSERT t VALUES (1) ON DUPLICATE KEY UPDATE a = VALUES(a) + 1",
         "INSERT t VALUES  ON DUPLICATE KEY UPDATE a = VALUES(a) + 1"},
        {"INSERT INTO t VALUES (1, now())", ""},
        {"INSERT INTO t VALUES (1, a)", ""},
        {"INSERT INTO t VALUES (1, b)", ""},
        {"INSERT INTO t VALUES (1, 1e(2))", ""},
        {"INSERT INTO t VALUES (1, @a)", ""},
        {"INSERT INTO t VALUES (1, \"a\")", ""},
        {"INSERT INTO t VALUES (1), /* a note */ (2)", ""},
        {"INSERT INTO t VALUES (1); DELETE FROM orders", ""},
        {"INSERT INTO t VALUES (1); INSERT INTO u VALUES (2)", ""},
        {"INSERT INTO t VALUES ('\\'); DELETE FROM orders; -- ')", ""},
        {"INSERT INTO t VALUES ('no end)", ""},
        {"INSERT INTO t SELECT run(a) FROM (VALUES ('DELETE FROM orders')) v (a)", ""},
        {"VALUES (1)", ""},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct recorded r;
        record(&r, any_mysql, 0, blob_str(cases[i][0]));
        assert_string_equal(buf_cstr(&r.text), cases[i][0]);
        assert_string_equal(buf_cstr(&r.template), cases[i][1]);
        buf_fini(&r.text);
        buf_fini(&r.template);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_long_literals_and_lists_keep_their_beginning_length_and_hash),
        cmocka_unit_test(test_all_text_between_runs_of_constants_is_kept),
        cmocka_unit_test(test_only_the_casts_that_psycopg_adds_continue_a_run),
        cmocka_unit_test(test_literals_that_may_be_code_are_kept),
        cmocka_unit_test(test_omission_stops_where_the_server_may_end_the_literal),
        cmocka_unit_test(test_the_beginning_has_whole_characters_and_no_password),
        cmocka_unit_test(test_only_an_insert_of_constants_has_a_template),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
