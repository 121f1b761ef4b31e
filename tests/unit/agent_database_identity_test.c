/* What a database learns about the user and the session: application_name and connection attributes. */
#include "agent/credential_injection/application_name.h"
#include "agent/credential_injection/mysql_attributes.h"
#include "agent/observer/mysql_protocol.h"
#include "lib/mysql_script.h"

#include <setjmp.h>
#include <cmocka.h>

#define TAG "rap:ana 5d1c0e9b72af"
#define TEN "0123456789"
#define SESSION_TEXT "00000000-0000-0000-0000-5d1c0e9b72af"
#define OWN_ATTRIBUTES "\x08rap_user\3ana\x0brap_session\x24" SESSION_TEXT

static const struct uuid session_id = {{[10] = 0x5d, 0x1c, 0x0e, 0x9b, 0x72, 0xaf}};

static void test_the_name_has_the_user_the_session_and_what_fits_of_the_clients(void **state)
{
    static const char *const cases[][3] = {
        {"ana", "", TAG},
        {"ana", "psql", TAG " psql"},
        {"ana", TAG, TAG},
        {"ana", TAG " psql", TAG " psql"},
        {"ana", "rap:ben 000000000000", TAG " rap:ben 000000000000"},
        {"ana", "B\xc3\xbcro\n", TAG " B??ro?"},
        {"ana", TEN TEN TEN TEN TEN, TAG " " TEN TEN TEN TEN "01"},
        {"partner:ana.b@corp.example", "psql", "rap:partner:ana.b@corp.example 5d1c0e9b72af psql"},
        {TEN TEN TEN TEN "01234", "psql", "rap:" TEN TEN TEN TEN "01234 5d1c0e9b72af"},
        {TEN TEN TEN TEN "012345", "psql", "rap:" TEN TEN TEN TEN "012345 5d1c0e9b72af"},
        {TEN TEN TEN TEN "0123456", "psql", "rap:" TEN TEN TEN TEN "012... 5d1c0e9b72af"}};
    char name[APPLICATION_NAME_MAX + 1];
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        application_name_make(cases[i][0], &session_id, blob_str(cases[i][1]), name);
        assert_string_equal(name, cases[i][2]);
    }
}

static void put_request(char type, const char *sql, struct buf *out)
{
    const size_t parse_len = type == 'P' ? strlen("S_1") + 3 : 0;
    const uint32_t len = htobe32((uint32_t)(4 + strlen(sql) + 1 + parse_len));
    buf_add(out, &type, 1);
    buf_add(out, &len, sizeof len);
    buf_add(out, "S_1", type == 'P' ? sizeof "S_1" : 0);
    buf_add_str(out, sql);
    buf_add(out, "\0\0", type == 'P' ? 3 : 1);
}

static void expect_rewrite(char type, const char *sql, const char *expected_sql)
{
    AUTO_BUF(sent, SIZE_MAX);
    AUTO_BUF(expected, SIZE_MAX);
    AUTO_BUF(out, APPLICATION_NAME_MESSAGE_MAX);
    put_request(type, sql, &sent);
    const size_t len = sent.len;
    assert_int_equal(
        application_name_rewrite("ana", &session_id, blob_of(sent.data, len - 1), &out), 0);
    put_request('Q', "SELECT 1", &sent);
    if (expected_sql != NULL) {
        put_request(type, expected_sql, &expected);
    }
    assert_int_equal(application_name_rewrite("ana", &session_id, buf_blob(&sent), &out),
                     expected_sql == NULL ? 0 : len);
    assert_true(blob_equal(buf_blob(&out), buf_blob(&expected)));
}

static void test_only_a_lone_assignment_of_the_name_is_rewritten(void **state)
{
    static const char *const cases[][2] = {
        {"SET application_name = 'DBeaver'", "SET application_name = '" TAG " DBeaver'"},
        {"set session APPLICATION_NAME to 'a''b' ;", "SET application_name = '" TAG " a''b'"},
        {"SET application_name=''", "SET application_name = '" TAG "'"},
        {"SET application_name='''; DROP TABLE t'",
         "SET application_name = '" TAG " ''; DROP TABLE t'"},
        {"SET application_name = 'a'; SELECT 1"},
        {"SET application_name = 'a'\n'b'"},
        {"SET application_name = 'a\\''; SELECT 1; --'"},
        {"SET application_name = 'a"},
        {"SET application_name = 'a''"},
        {"SET application_nameto 'a'"},
        {"SET LOCAL application_name = 'a'"},
        {"SET search_path = 'a'"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        expect_rewrite('Q', cases[i][0], cases[i][1]);
        expect_rewrite('P', cases[i][0], cases[i][1]);
    }
}

static void expect_attributes(struct blob from_client, struct blob expected)
{
    AUTO_BUF(out, MYSQL_ATTRIBUTES_FIELD_MAX);
    mysql_attributes_put("ana", &session_id, from_client, &out);
    struct cursor c = {.rest = buf_blob(&out)};
    assert_true(blob_equal(mysql_take_string(&c), expected));
    assert_true(out.err == 0 && c.rest.len == 0);
}

static void test_a_client_cannot_forge_or_displace_the_nodes_attributes(void **state)
{
    (void)state;
    expect_attributes(BYTES(""), BYTES(OWN_ATTRIBUTES));
    expect_attributes(BYTES("\x08rap_user\3ben\1k\1v\x09RAP_USER \3ben\xfc\x08\0rap_user\3ben"),
                      BYTES(OWN_ATTRIBUTES "\1k\1v"));
    expect_attributes(BYTES("\1k\1v\1x\x09short"), BYTES(OWN_ATTRIBUTES "\1k\1v"));

    const size_t room = MYSQL_ATTRIBUTES_MAX - strlen(OWN_ATTRIBUTES) - strlen("\1k\xfc..");
    for (size_t len = room; len <= room + 1; len++) {
        AUTO_BUF(all, SIZE_MAX);
        buf_addf(&all, OWN_ATTRIBUTES "\1k\xfc%c%c%*s", (int)(len & 0xff), (int)(len >> 8),
                 (int)len, "");
        expect_attributes(buf_blob(&all), len == room ? buf_blob(&all) : BYTES(OWN_ATTRIBUTES));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_name_has_the_user_the_session_and_what_fits_of_the_clients),
        cmocka_unit_test(test_only_a_lone_assignment_of_the_name_is_rewritten),
        cmocka_unit_test(test_a_client_cannot_forge_or_displace_the_nodes_attributes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
