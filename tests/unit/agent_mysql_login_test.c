/* The login to MySQL and MariaDB, with the messages that real servers and clients do not readily send. */
#include "agent/credential_injection/sign_in.h"
#include "lib/mysql_script.h"

#include <setjmp.h>
#include <cmocka.h>

#define NONCE_START "01234567"
#define NONCE_END "89abcdefghij"
#define NATIVE "mysql_native_password\0"
#define SHA2 "caching_sha2_password\0"
#define ZEROS "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define GREETING(low, high, extended, plugin) \
    "\x0a" "9.6.0\0\x2a\0\0\0" NONCE_START "\0" low "\xff\2\0" high "\x15\0\0\0\0\0\0" extended NONCE_END "\0" plugin
#define WITH_TLS "\xff\xff"
#define WITHOUT_TLS "\xff\xf7"
#define FIXED(flags) flags "\0\0\0\1\x2d" ZEROS "\0\0\0\0"
/* The flags name a database, a plugin and attributes. */
#define PLAIN FIXED("\x09\x82\x18\0")
#define ENCRYPTED FIXED("\x09\x8a\x18\0")
#define ATTRIBUTES "\4\1k\1v"
#define OK "\0\0\0\2\0\0\0"
/* For the password "secret", as Python's hashlib computes them. */
#define NATIVE_PROOF "\xf5\xca\xc3\xf3\xb3\xdf\x21\x33\xfe\xb5\x7d\xb6\x82\xc7\x1e\x6e\xd4\x33\xa9\x88"
#define SHA2_PROOF "\x7e\x4a\xdd\xa2\xf2\xd5\xef\x09\xb4\x14\x75\x18\xbe\xcb\x0c\xee\x29\x39\x37\x62\x03\x65\x0a\x8c\x2b\xb2\x81\x59\x59\x36\x4b\xd0"

static struct sign_in login;
static struct errmsg failure;
static int login_rc;

static void receive(struct buf *in, unsigned sequence, struct blob message)
{
    struct buf packet;
    buf_init(&packet, SIZE_MAX);
    mysql_script_put(&packet, sequence, message);
    for (size_t i = 0; i < packet.len && login_rc == 0; i++) {
        buf_add(in, packet.data + i, 1);
        login_rc = sign_in_step(&login, &failure);
    }
    buf_fini(&packet);
}

static void expect_packet(struct buf *out, unsigned sequence, struct blob message)
{
    struct buf packet;
    buf_init(&packet, SIZE_MAX);
    mysql_script_put(&packet, sequence, message);
    assert_true(out->len >= packet.len);
    assert_memory_equal(out->data, packet.data, packet.len);
    sign_in_drop(out, packet.len);
    buf_fini(&packet);
}

#define SERVER_SENDS(sequence, literal) receive(&login.from_service, sequence, BYTES(literal))
#define CLIENT_SENDS(sequence, literal) receive(&login.from_client, sequence, BYTES(literal))
#define SERVER_GETS(sequence, literal) expect_packet(&login.to_service, sequence, BYTES(literal))
#define CLIENT_GETS(sequence, literal) expect_packet(&login.to_client, sequence, BYTES(literal))

static void provide(enum sign_in_need need)
{
    assert_int_equal(login.need, need);
    login.need = SIGN_IN_NEEDS_NOTHING;
    login.by_tls = need == SIGN_IN_NEEDS_TLS;
    login_rc = sign_in_step(&login, &failure);
}

static void begin(const char *secret)
{
    sign_in_end(&login);
    assert_true(sign_in_begin(&login, blob_str("mysql"), blob_str(secret)));
    login_rc = 0;
}

/* Plays a login without TLS up to the server's first answer. */
static void begin_plain(void)
{
    begin("app:secret");
    SERVER_SENDS(0, GREETING(WITHOUT_TLS, "\xff\xff", "\0\0\0\0", SHA2));
    buf_clear(&login.to_client);
    CLIENT_SENDS(1, PLAIN "ana\0\1\0shop\0" SHA2 ATTRIBUTES);
    provide(SIGN_IN_NEEDS_RIGHTS);
    SERVER_GETS(1, PLAIN "app\0\x20" SHA2_PROOF "shop\0" SHA2 ATTRIBUTES);
}

static void expect_error_for_client(const char *text)
{
    assert_true(login.to_client.len > 13);
    assert_memory_equal(login.to_client.data + 3, "\2\xff\x15\x04#28000", 10);
    assert_non_null(strstr(buf_cstr(&login.to_client) + 13, text));
    assert_int_equal(login.to_service.len, 0);
}

static int end_login(void **state)
{
    (void)state;
    sign_in_end(&login);
    return 0;
}

static void test_a_test_of_tls_sends_only_the_request_and_then_begins_again(void **state)
{
    (void)state;
    begin("app:secret");
    login.requires_tls = login.tests_tls = true;
    SERVER_SENDS(0, GREETING(WITH_TLS, "\xff\xff", "\0\0\0\0", SHA2));
    SERVER_GETS(1, FIXED("\x01\x8a\x08\0"));
    provide(SIGN_IN_NEEDS_TLS);
    assert_int_equal(login.to_service.len + login.to_client.len, 0);
    assert_int_equal(login.state, SIGN_IN_SERVICE);
    provide(SIGN_IN_NEEDS_RECONNECT);
    SERVER_SENDS(0, GREETING(WITH_TLS, "\xff\xff", "\0\0\0\0", SHA2));
    CLIENT_GETS(0, GREETING("\xdf\xf7", "\xff\x0b", "\0\0\0\0", SHA2));

    begin("app:secret");
    login.requires_tls = login.tests_tls = true;
    SERVER_SENDS(0, GREETING(WITHOUT_TLS, "\xff\xff", "\0\0\0\0", SHA2));
    assert_int_equal(login_rc, -ERR_SECRET);
    assert_int_equal(login.fault, SIGN_IN_FAULT_TLS);
}

static void test_full_authentication_runs_inside_tls_with_the_clients_database(void **state)
{
    (void)state;
    begin("app:secret");
    SERVER_SENDS(0, GREETING(WITH_TLS, "\xff\xff", "\0\0\0\0", SHA2));
    CLIENT_GETS(0, GREETING("\xdf\xf7", "\xff\x0b", "\0\0\0\0", SHA2));
    /* The client names compression, zstd and a second factor all the same. */
    CLIENT_SENDS(1, FIXED("\x29\x82\x18\x14") "ana\0\x20" SHA2_PROOF "shop\0" SHA2 ATTRIBUTES "\3");
    CLIENT_SENDS(0, "\3sent before the login has ended");
    assert_string_equal(login.wanted_role, "ana");
    provide(SIGN_IN_NEEDS_RIGHTS);
    SERVER_GETS(1, ENCRYPTED);
    assert_int_equal(login.to_service.len, 0);
    provide(SIGN_IN_NEEDS_TLS);
    SERVER_GETS(2, ENCRYPTED "app\0\x20" SHA2_PROOF "shop\0" SHA2 ATTRIBUTES);
    SERVER_SENDS(3, "\1\4");
    SERVER_GETS(4, "secret\0");
    SERVER_SENDS(5, OK);
    CLIENT_GETS(2, "\1\3");
    CLIENT_GETS(3, OK);
    assert_int_equal(login.state, SIGN_IN_OVER);
    assert_int_equal(login.to_service.len, 0);
    assert_null(login.observer);
}

static void test_each_side_switches_its_plugin_independently(void **state)
{
    (void)state;
    begin("app:");
    SERVER_SENDS(0, GREETING("\xfe\xf7", "\xff\x81", "\xff\0\0\0", "sha256_password\0"));
    CLIENT_GETS(0, GREETING("\xde\xf7", "\xff\x01", "\x3d\0\0\0", NATIVE));
    CLIENT_SENDS(1, PLAIN "ana\0\0shop\0client_ed25519\0" ATTRIBUTES);
    CLIENT_GETS(2, "\xfe" NATIVE NONCE_START NONCE_END "\0");
    CLIENT_SENDS(3, "");
    provide(SIGN_IN_NEEDS_RIGHTS);
    SERVER_GETS(1, PLAIN "app\0\0shop\0" NATIVE ATTRIBUTES);
    SERVER_SENDS(2, OK);
    CLIENT_GETS(4, OK);

    begin_plain();
    SERVER_SENDS(2, "\xfe" NATIVE NONCE_START NONCE_END "\0");
    SERVER_GETS(3, NATIVE_PROOF);
    SERVER_SENDS(4, OK "\5\1hash\3\1\1\0");
    CLIENT_GETS(2, OK "\0\3\1\1\0");
}

static void test_the_password_is_never_sent_without_tls(void **state)
{
    const struct blob requests[] = {BYTES("\1\4"), BYTES("\xfemysql_clear_password\0"),
                                    BYTES("\xfesha256_password\0" NONCE_START NONCE_END "\0")};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
        begin_plain();
        receive(&login.from_service, 2, requests[i]);
        assert_int_equal(login_rc, -ERR_SECRET);
        expect_error_for_client("enable TLS on the server");
    }
    begin("app:secret");
    login.requires_tls = true;
    SERVER_SENDS(0, GREETING(WITHOUT_TLS, "\xff\xff", "\0\0\0\0", SHA2));
    buf_clear(&login.to_client);
    CLIENT_SENDS(1, PLAIN "ana\0\0shop\0" SHA2 ATTRIBUTES);
    provide(SIGN_IN_NEEDS_RIGHTS);
    expect_error_for_client("does not offer TLS");
}

static void test_the_user_sees_only_errors_that_do_not_concern_the_credential(void **state)
{
    (void)state;
    begin_plain();
    SERVER_SENDS(2, "\1\3");
    SERVER_SENDS(3, "\xff\x19\x04#42000Unknown database 'shop'");
    CLIENT_GETS(2, "\xff\x19\x04#42000Unknown database 'shop'");
    assert_true(login_rc == 0 && login.state == SIGN_IN_REFUSED && login.to_client.len == 0);

    begin("app:secret");
    SERVER_SENDS(0, "\xff\x10\x04Too many connections");
    CLIENT_GETS(0, "\xff\x10\x04Too many connections");
    assert_true(login_rc == 0 && login.state == SIGN_IN_REFUSED);

    begin_plain();
    SERVER_SENDS(2, "\xff\x15\x04#28000Access denied for user app");
    expect_error_for_client(sign_in_fault_text(SIGN_IN_FAULT_CREDENTIAL));
    assert_non_null(strstr(failure.text, "1045: 'Access denied for user app'"));

    begin_plain();
    SERVER_SENDS(2, "\xfe"
                    "client_ed25519\0" NONCE_START);
    expect_error_for_client("plugin 'client_ed25519'");
}

static void test_a_client_that_cannot_log_in_learns_why(void **state)
{
    const struct {
        struct blob reply;
        const char *why;
    } cases[] = {{BYTES(ENCRYPTED), "--skip-ssl"},
                 {BYTES(FIXED("\1\0\0\0") "ana\0\0"), "version 4.1"},
                 {BYTES(PLAIN "ana\0\0shop\0" SHA2 "\x09"), "version 4.1"},
                 {BYTES(""), "version 4.1"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin("app:secret");
        SERVER_SENDS(0, GREETING(WITH_TLS, "\xff\xff", "\0\0\0\0", SHA2));
        buf_clear(&login.to_client);
        receive(&login.from_client, 1, cases[i].reply);
        expect_error_for_client(cases[i].why);
    }
    begin("app:secret");
    buf_add_str(&login.from_service, "SSH-2.0-OpenSSH\r\n");
    assert_int_equal(sign_in_step(&login, &failure), -ERR_SECRET);
    assert_non_null(strstr(failure.text, "not a MySQL"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_test_of_tls_sends_only_the_request_and_then_begins_again),
        cmocka_unit_test(test_full_authentication_runs_inside_tls_with_the_clients_database),
        cmocka_unit_test(test_each_side_switches_its_plugin_independently),
        cmocka_unit_test(test_the_password_is_never_sent_without_tls),
        cmocka_unit_test(test_the_user_sees_only_errors_that_do_not_concern_the_credential),
        cmocka_unit_test(test_a_client_that_cannot_log_in_learns_why),
    };
    return cmocka_run_group_tests(tests, NULL, end_login);
}
