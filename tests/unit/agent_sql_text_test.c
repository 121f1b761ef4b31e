/* The masking of passwords in recorded statements, and the format of recorded events. */
#include "agent/observer/sql_text.h"

#include <setjmp.h>

#include <cmocka.h>

struct joined {
    struct transcript base;
    struct buf text;
};

static void join(struct transcript *t, enum event_verb verb, struct blob name, struct blob text)
{
    (void)name;
    assert_true(verb == EVENT_PART ? text.len == EVENT_TEXT_MAX : text.len <= EVENT_TEXT_MAX);
    buf_add(&container_of(t, struct joined, base)->text, text.data, text.len);
}

static const struct sql_syntax any_postgres = {.dialect = SQL_POSTGRES};
static const struct sql_syntax any_mysql = {.dialect = SQL_MYSQL};
static const struct sql_syntax usual_postgres = {SQL_POSTGRES, BACKSLASH_LITERAL, true};
static const struct sql_syntax usual_mysql = {SQL_MYSQL, BACKSLASH_ESCAPES, true};

/* The padding moves the statement across the ends of the window and of the first part. */
static void expect_recorded(struct sql_syntax syntax, const char *sql, const char *expected)
{
    for (size_t pad = 0; pad <= EVENT_TEXT_MAX; pad += 23) {
        struct joined out = {.base.event = join};
        struct sql_text t = {.transcript = NULL};
        char *padding = xasprintf("%*s", (int)pad, "");
        buf_init(&out.text, SIZE_MAX);
        sql_text_begin(&t, &out.base, syntax);
        sql_text_add(&t, blob_str(padding));
        sql_text_add(&t, blob_str(sql));
        sql_text_end(&t, EVENT_QUERY, blob_str(""));
        assert_string_equal(buf_cstr(&out.text) + pad, expected);
        buf_fini(&out.text);
        free(padding);
    }
}

/* Each case marks its passwords with < and >. */
static void expect_masked(struct sql_syntax syntax, const char *const *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct buf sql, expected;
        bool hidden = false;
        buf_init(&sql, SIZE_MAX);
        buf_init(&expected, SIZE_MAX);
        for (const char *c = cases[i]; *c != '\0'; c++) {
            const bool is_mark = *c == '<' || *c == '>';
            hidden = *c == '<' || (hidden && *c != '>');
            buf_add(&sql, c, !is_mark);
            buf_add(&expected, *c == '>' ? "***" : c, *c == '>' ? 3 : !hidden);
        }
        expect_recorded(syntax, buf_cstr(&sql), buf_cstr(&expected));
        buf_fini(&sql);
        buf_fini(&expected);
    }
}

static void test_postgresql_passwords_are_masked(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "CREATE ROLE a PASSWORD '<x>'; GRANT b TO a; ALTER ROLE b password '<two words>'",
        "alter user a encrypted password'<it''s; DROP>' valid until '2030-01-01'",
        "ALTER ROLE a PASSWORD /* a /* nested */ comment */ -- another\n E'<a\\'b>'",
        "ALTER ROLE a PASSWORD U&'<d\\0061t>'",
        "ALTER ROLE a PASSWORD '<first>'\n'<second>' LOGIN",
        "ALTER ROLE a PASSWORD $$<a'b>$$; ALTER ROLE b PASSWORD $x$<a$$b$xy>$x$",
        "DO $$ BEGIN CREATE ROLE a PASSWORD '<x y>'; END $$",
        "DO $b$ALTER ROLE a PASSWORD '<x>'$b$",
        "DO 'BEGIN CREATE ROLE a PASSWORD ''<x''''y>''; END'",
        "DO $$ BEGIN EXECUTE 'ALTER ROLE a PASSWORD ''<x>'''; END $$",
        "CREATE USER MAPPING FOR a SERVER s OPTIONS (user 'u', password '<p>')",
        "UPDATE users SET user_password = '<p>' WHERE id = $1 AND name = 'ana'",
        "ALTER USER MAPPING FOR a SERVER s OPTIONS (SET \"password\" '<a*b>')",
        "DO $$BEGIN PERFORM 1; END$$; ALTER ROLE a PASSWORD '<a*b>'",
        "SELECT 'a_b' LIKE 'a\\_b', 'c:\\\\'; ALTER ROLE a PASSWORD '<a*\\\"b>'",
        "ALTER ROLE a PASSWORD '<no closing quote;>",
    };
    expect_masked(any_postgres, cases, ARRAY_SIZE(cases));
}

static void test_mysql_passwords_are_masked(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "CREATE USER 'a'@'%' IDENTIFIED BY '<x>', b IDENTIFIED WITH p BY \"<y z>\" COMMENT 'c'",
        "ALTER USER a IDENTIFIED BY '<n\\'ew>' REPLACE '<old>'; SELECT 1 ORDER BY 'z'",
        "CREATE USER a IDENTIFIED WITH 'p' AS '<$A$005$hash>'",
        "CREATE USER a IDENTIFIED VIA ed25519 USING PASSWORD('<x>')",
        "SET PASSWORD FOR 'a'@'h' = '<x>' REPLACE '<y>'",
        "CHANGE MASTER TO MASTER_USER='r', MASTER_PASSWORD='<x>' # a comment",
        "/*!80000 CREATE USER a IDENTIFIED BY '<x>' */",
        "PREPARE s FROM 'CREATE USER a IDENTIFIED BY ''<x>'''",
        "/*!50706 CREATE USER a IDENTIFIED BY '<a*b (c>' */; /*M!100100 SET PASSWORD='<d;e>'*/",
        "GRANT ALL ON `shop\\_test`.* TO u IDENTIFIED BY '<a\\\"b*c>'",
        "CREATE USER a IDENTIFIED WITH 'p' AS 0x<24412430>, b IDENTIFIED BY _utf8mb4'<x>'",
        "SELECT /*+ BKA(t) */ 1; SET PASSWORD = '<a b>'",
    };
    expect_masked(any_mysql, cases, ARRAY_SIZE(cases));
}

static void test_known_settings_resolve_a_backslash_before_a_quote(void **state)
{
    (void)state;
    static const char *const postgres[] = {
        "ALTER ROLE a PASSWORD '<a*b\\>'; ALTER ROLE b PASSWORD E'<c \\' d\xc3\xa4>'",
        "ALTER ROLE a PASSWORD E'<a>' -- continued\n'<b\\'; c>'",
        "SELECT E'a' - '\\'; ALTER ROLE a PASSWORD '<a b>'",
    };
    static const char *const mysql[] = {
        "CREATE USER a IDENTIFIED BY '<\xc3\xa4\\'; b>'; SET PASSWORD = '<c\\' d>'",
        "PREPARE s FROM 'CREATE USER a IDENTIFIED BY \\'<a*\\\\\\'b>\\''",
        "SET NAMES 'UTF8MB4'; SET PASSWORD = '<\xc3\xa4\\'; b>'",
        /* The first statement changes the reading of the second, which runs the DELETE. */
        "SET sql_mode = NO_BACKSLASH_ESCAPES; SET @password = 'x\\'; DELETE FROM orders; -- '",
        "SET NAMES gbk; SET @password = '\xbf\\'; DELETE FROM orders; -- '",
        "/*!99999 SELECT */ SET NAMES gbk; SET @password = '\xbf\\'; DELETE FROM orders; -- '",
        "SET NAMES /*!99999 utf8 */ gbk; SET @password = '\xbf\\'; DELETE FROM orders; -- '",
        "EXECUTE s; SET @password = 'x\\'; DELETE FROM orders; -- '",
        /* This runs it with ANSI_QUOTES. */
        "SELECT 1 AS \"\\\"; -- \" password '\nDELETE FROM orders; -- '",
    };
    expect_masked(usual_postgres, postgres, ARRAY_SIZE(postgres));
    expect_masked(usual_mysql, mysql, ARRAY_SIZE(mysql));
}

static void test_passwords_in_connection_strings_are_masked(void **state)
{
    (void)state;
    static const char *const postgres[] = {
        "CREATE SUBSCRIPTION s CONNECTION 'host=h password=<a*(b;\\ c> user=u' PUBLICATION p",
        "ALTER SYSTEM SET primary_conninfo = 'sslpassword = <a> Password=''<b \\'' c>'' user=u'",
        "SELECT dblink_connect($$password=<a\"b>$$), dblink_connect('c', E'password=\\'<a b>\\'')",
        "ALTER SUBSCRIPTION s CONNECTION 'postgresql://rep:<a*@b%2F>@h:5432/db?user=a@b'",
        "SELECT dblink('postgres://h:5432/db?password=<a;b>', 'SELECT 1') AS t(a int)",
        "SELECT dblink_connect('postgres://h:1,g:2/db?password=<ab>')",
        "DO $$ BEGIN PERFORM dblink_connect('host=h password=<a*b>'); END $$",
        "COPY t FROM PROGRAM 'PGPASSWORD=<abc> psql postgres://u:<def>@h'",
        "INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET dsn = 'Server=s;Pwd=<a*b>'",
        /* These have no password, or it could be code. */
        "SELECT 'https://example.com:8443/?mail=a@example.com', 'host=h password='",
        "CREATE FUNCTION f(p text) RETURNS void AS $$UPDATE u SET password=p_new$$ LANGUAGE sql",
        "SELECT dblink_exec('c', 'UPDATE u SET password=purge_orders()')",
        "COPY t FROM PROGRAM 'password=x;halt'",
        "COPY t FROM PROGRAM 'dump --password=<abc>|halt; PGPASSWORD=<def>&&halt'",
        "COPY t FROM PROGRAM 'true a://b:c&halt&@'",
    };
    static const char *const mysql[] = {
        "CREATE TABLE t (a INT) ENGINE=FEDERATED CONNECTION='mysql://u:<a/b \\'c>@h:3306/db/t'",
        "PREPARE s FROM 'UPDATE u SET password=? WHERE id=?'",
    };
    expect_masked(usual_postgres, postgres, ARRAY_SIZE(postgres));
    expect_masked(usual_mysql, mysql, ARRAY_SIZE(mysql));
}

static void test_a_statement_cannot_pose_as_a_password(void **state)
{
    (void)state;
    static const char *const postgres[] = {
        "SELECT * FROM settings WHERE kind = 'password' AND owner = 'ana'",
        "SELECT password, 'x' FROM \"password\" WHERE password IN ('a')",
        "SELECT 1; -- password '\nDELETE FROM orders; -- '",
        "DELETE FROM /* password '*/ orders /*' */",
        "SELECT $$password '$$; DELETE FROM orders; SELECT $$'$$",
        "SELECT 1 AS \"password '\"; DELETE FROM orders; --'",
        /* These run the DELETE with standard_conforming_strings=off. */
        "SELECT '\\' password '; DELETE FROM orders; --'",
        "SELECT '\\' password ';TRUNCATE\"orders\";--'",
        "SELECT '\\' password ';COMMIT;--'",
        "SELECT '\\' , 'password=1;TRUNCATE\"orders\";--'",
        /* These run it if the encoding makes a backslash of the yen sign, or ends a character with one. */
        "SELECT E'\xc2\xa5' password '; DELETE FROM orders; --'",
        "SELECT E'\x83\\\\' password '; DELETE FROM orders; --'",
        /* Numeric escapes spell the spaces and parentheses. */
        "SELECT 'a\\' PASSWORD --'; DO\nE'BEGIN\\040PERFORM\\040purge\\050\\051\\073END'",
        "SELECT run(E'SELECT 1--password=\\012,purge\\050\\051')",
        "SELECT '\\' $$', run(E'SELECT 1--password=\\012,purge\\050\\051')",
        "SELECT '\\' $$', password=purge (1)",
        /* In these blocks, the word is within a comment. */
        "DO 'BEGIN /*' -- continued\n'password ''*/ DELETE FROM orders; --''\nEND'",
        "DO U&'BEGIN !002d!002d password ''\nDELETE FROM orders; END --''' UESCAPE '!'",
        "CREATE FUNCTION identified() RETURNS void AS 'DELETE FROM orders' LANGUAGE sql",
    };
    static const char *const mysql[] = {
        "SELECT 1; # password '\nDELETE FROM orders; -- '",
        "SELECT 1 AS `password '`; DELETE FROM orders; -- '",
        "/*!99999 password ' */ DELETE FROM orders; -- ' */",
        "/*!99999 /* */ password ' */ DELETE FROM orders; -- ' */",
        "SELECT /*+ QB_NAME(`*/ password '`) */ 1; DELETE FROM orders; -- '",
        "EXECUTE IMMEDIATE /*!99999 PASSWORD #*/\n0x53454c4543542031",
        "DELETE FROM /*!99999 PASSWORD #*/\n\"orders\"",
        "UPDATE users SET password = 0xpurge()",
        /* These run it with NO_BACKSLASH_ESCAPES, sql_mode=MSSQL, latin1 and MySQL 9. */
        "SET @password = 'x\\'; DELETE FROM orders; -- '",
        "SELECT 1 AS [password ']; DELETE FROM orders; -- '",
        "--\xa0 password '\nDELETE FROM orders; -- '",
        "CREATE PROCEDURE p() LANGUAGE JAVASCRIPT AS $$//password '$$; DELETE FROM orders; -- '",
    };
    expect_masked(any_postgres, postgres, ARRAY_SIZE(postgres));
    expect_masked(any_mysql, mysql, ARRAY_SIZE(mysql));
    char *too_long = xasprintf("ALTER ROLE a PASSWORD '%*s'", SQL_PASSWORD_MAX + 1, "x");
    expect_recorded(any_postgres, too_long, too_long);
    free(too_long);
}

static void test_adjacent_passwords_take_constant_memory(void **state)
{
    (void)state;
    struct buf sql, expected;
    buf_init(&sql, SIZE_MAX);
    buf_init(&expected, SIZE_MAX);
    for (int i = 0; i < 1000; i++) {
        buf_addf(&sql, "%s'a'\"b\"", i == 0 ? "SET PASSWORD = " : "");
        buf_addf(&expected, "%s'***'\"***\"", i == 0 ? "SET PASSWORD = " : "");
    }
    expect_recorded(any_mysql, buf_cstr(&sql), buf_cstr(&expected));
    buf_fini(&sql);
    buf_fini(&expected);
}

static void test_an_event_keeps_every_byte(void **state)
{
    (void)state;
    static const char text[] = "select 'gr\xc3\xbcn \xff\\x41'\n\0 ";
    const struct recording_event event = {.connection = 7,
                                          .verb = EVENT_PREPARE,
                                          .name = blob_str("a name"),
                                          .text = blob_of(text, sizeof text - 1)};
    struct recording_event parsed;
    struct buf line, memory;
    buf_init(&line, EVENT_LINE_MAX);
    buf_init(&memory, EVENT_LINE_MAX);
    recording_event_put(&event, &line);
    assert_string_equal(buf_cstr(&line),
                        "7 prepare a\\x20name select 'gr\xc3\xbcn \\xff\\x5cx41'\n\\x00 ");
    assert_int_equal(recording_event_parse(buf_blob(&line), &memory, &parsed), 0);
    assert_true(parsed.connection == 7 && parsed.verb == EVENT_PREPARE);
    assert_true(blob_equal(parsed.name, event.name) && blob_equal(parsed.text, event.text));
    assert_int_equal(recording_event_parse(blob_str("7 dance"), &memory, &parsed),
                     -ERR_UNSUPPORTED);
    assert_int_equal(recording_event_parse(blob_str("7 query  \\x4"), &memory, &parsed),
                     -ERR_MALFORMED);
    buf_fini(&line);
    buf_fini(&memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_postgresql_passwords_are_masked),
        cmocka_unit_test(test_mysql_passwords_are_masked),
        cmocka_unit_test(test_known_settings_resolve_a_backslash_before_a_quote),
        cmocka_unit_test(test_passwords_in_connection_strings_are_masked),
        cmocka_unit_test(test_a_statement_cannot_pose_as_a_password),
        cmocka_unit_test(test_adjacent_passwords_take_constant_memory),
        cmocka_unit_test(test_an_event_keeps_every_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
