/* How the addresses of the host's sshd are read from other programs' output, and what remains of them when sshd moves. */
#include "package/sshd_listeners.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_only_ipv4_wildcard_and_loopback_addresses_of_sshd_count(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"port 22\nlistenaddress [::]:22\nlistenaddress 0.0.0.0:22\n", "0.0.0.0:22"},
        {"Port 22\nListenAddress 127.0.0.2:2200\nListenAddress 127.0.0.2:22 rdomain a\n"
         "ListenAddress 127.0.0.2:22\n",
         "127.0.0.2:2200,127.0.0.2:22"},
        {"listenaddress [::]:22\nlistenaddress 192.0.2.1:22\n", SSHD_NO_LISTENER},
    };
    char list[SSHD_LISTENERS_SIZE];
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(sshd_listeners_of_settings(cases[i][0], list, NULL), 0);
        assert_string_equal(list, cases[i][1]);
    }
    assert_int_equal(sshd_listeners_of_settings("banner listenaddress 0.0.0.0:22\n", list, NULL),
                     -ERR_MALFORMED);
}

static void test_a_socket_unit_for_ipv6_also_accepts_ipv4_unless_it_is_restricted(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"BindIPv6Only=default\nListen=[::]:2200 (Stream)\n", "0.0.0.0:2200"},
        {"BindIPv6Only=ipv6-only\nListen=0.0.0.0:22 (Stream)\nListen=[::]:2200 (Stream)\n",
         "0.0.0.0:22"},
    };
    char list[SSHD_LISTENERS_SIZE];
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(sshd_listeners_of_socket_unit(cases[i][0], list, NULL), 0);
        assert_string_equal(list, cases[i][1]);
    }
}

static void test_only_a_lost_listener_starts_the_deadline(void **state)
{
    (void)state;
    struct sshd_listeners l = {.current = ""};
    assert_false(sshd_listeners_replace(&l, "0.0.0.0:22", 1));
    assert_false(sshd_listeners_replace(&l, "0.0.0.0:2200,0.0.0.0:22", 2));
    assert_string_equal(l.former, "");
    assert_true(sshd_listeners_replace(&l, "0.0.0.0:2200", 3));
    assert_false(sshd_listeners_replace(&l, "0.0.0.0:2200", 4));
    assert_string_equal(l.current, "0.0.0.0:2200");
    assert_string_equal(l.former, "0.0.0.0:2200,0.0.0.0:22");
    assert_int_equal(l.former_until_ms, 3 + SSHD_MOVE_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_ipv4_wildcard_and_loopback_addresses_of_sshd_count),
        cmocka_unit_test(test_a_socket_unit_for_ipv6_also_accepts_ipv4_unless_it_is_restricted),
        cmocka_unit_test(test_only_a_lost_listener_starts_the_deadline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
