/* Which targets and leases lead to the host's own sshd. */
#include "wire/own_sshd.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_a_target_needs_the_address_and_the_port_of_a_listener(void **state)
{
    (void)state;
    static const struct {
        const char *listeners, *target;
        bool is_own;
    } cases[] = {
        {"127.0.0.1:22", "", true},
        {"127.0.0.1:22", ":22", true},
        {"127.0.0.1:22", "localhost", true},
        {"127.0.0.1:22", "127.1:022", true},
        {"127.0.0.1:22", "localhost:2222", false},
        {"127.0.0.1:22", "localhost:2", false},
        {"127.0.0.1:22", "127.0.0.2:22", false},
        {"127.0.0.1:22", "127.0.0.1.example:22", false},
        {"127.0.0.2:22", "localhost", false},
        {"127.0.0.10:22", "127.0.0.010", false}, /* octal */
        {"127.0.0.1:2222", "", false},
        {"0.0.0.0:22", "127.0.0.2", true},
        {"0.0.0.0:22", "127.0.0.2:2222", false},
        {"0.0.0.0:22", "172.17.0.2:22", false},
        {"0.0.0.0:22", "0.0.0.0:22", false},
        {"0.0.0.0:22", "[::1]:22", false},
        {"0.0.0.0:22", "::ffff:127.0.0.1", false},
        {"0.0.0.0:22", "web1", false},
        {"0.0.0.0:22", "localhost:65558", false},
        {"0.0.0.0:22,127.0.0.2:2200", "127.0.0.2:2200", true},
        {"0.0.0.0:22,127.0.0.2:2200", "localhost:2200", false},
        {"none", "", false},
        {"", "", false},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (own_sshd_is_target(blob_str(cases[i].listeners), blob_str(cases[i].target)) !=
            cases[i].is_own) {
            fail_msg("target \"%s\" with listeners \"%s\"", cases[i].target, cases[i].listeners);
        }
    }
}

static void test_a_lease_must_be_served_here_by_ssh_and_may_be_local(void **state)
{
    (void)state;
    const struct blob listeners = blob_str("0.0.0.0:22");
    const struct config_lease own = {.serves = true,
                                     .protocol = blob_str("ssh"),
                                     .target = blob_str("localhost:22"),
                                     .local_allowed = true};
    struct config_lease others[] = {own, own, own, own, own};
    others[0].serves = false;
    others[1].protocol = blob_str("tcp");
    others[2].local_allowed = false;
    others[3].serves_restricted = true;
    others[4].target = blob_str("localhost:2222");
    assert_true(own_sshd_serves_lease(listeners, &own));
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        assert_false(own_sshd_serves_lease(listeners, &others[i]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_target_needs_the_address_and_the_port_of_a_listener),
        cmocka_unit_test(test_a_lease_must_be_served_here_by_ssh_and_may_be_local),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
