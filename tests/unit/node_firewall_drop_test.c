/* How `rap doctor` reads nftables traces and the rules of iptables-legacy. */
#include "node/doctor/firewall_drop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void expect_command(const struct firewall_drop *drop, bool on_loopback, const char *want)
{
    char command[256];
    firewall_drop_command(drop, on_loopback, command, sizeof command);
    assert_string_equal(command, want);
}

static void a_trace_shows_the_rule_of_another_program_and_its_base_chain(void **state)
{
    struct firewall_drop d;
    (void)state;
    assert_false(firewall_drop_in_trace("trace id 1 inet filter input policy accept \n", &d));
    assert_true(firewall_drop_in_trace(
        "trace id 1 inet rap_gateway output packet: oif \"rapgw\" ip saddr 100.97.0.9\n"
        "trace id 1 inet rap_gateway output rule oifname \"rapgw*\" drop (verdict drop)\n"
        "trace id 2 ip filter INPUT packet: iif \"rapgwtun\" ip saddr 100.96.1.255\n"
        "trace id 2 ip filter INPUT rule jump ts-input (verdict jump ts-input)\n"
        "trace id 2 ip filter ts-input rule ip saddr 100.64.0.0/10 counter packets 3 bytes 120 drop"
        " (verdict drop)\n"
        "trace id 3 inet filter forward policy drop\n",
        &d));
    assert_string_equal(d.chain, "ts-input");
    assert_string_equal(d.rule, "ip saddr 100.64.0.0/10 drop");
    assert_true(firewall_drop_covers(&d, 0x646001ff));
    assert_false(firewall_drop_covers(&d, 0x64800001));
    expect_command(&d, false, "iptables -t filter -I INPUT -i rapgw+ -j ACCEPT");
    expect_command(&d, true, "iptables -t filter -I INPUT -i lo -j ACCEPT");
}

static void counters_show_the_rule_that_drops_each_test_packet(void **state)
{
    static const unsigned counts[][3] = {{100, 0, 5}, {150, 1, 6}, {190, 1, 7}, {260, 1, 8}};
    char *saves[ARRAY_SIZE(counts)];
    struct firewall_drop d;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(counts); i++) {
        saves[i] = xasprintf(
            "*filter\n:INPUT DROP [%u:0]\n[%u:0] -A INPUT -p tcp -j REJECT\nCOMMIT\n"
            "*mangle\n:OUTPUT ACCEPT [%zu:0]\n[%u:0] -A OUTPUT -o rapgw -j DROP\n",
            counts[i][0], counts[i][1], i, counts[i][2]);
    }
    assert_true(firewall_drop_in_counters((const char *const *)saves, ARRAY_SIZE(saves), &d));
    assert_string_equal(d.rule, "-o rapgw -j DROP");
    expect_command(&d, false, "iptables-legacy -t mangle -I OUTPUT -o rapgw+ -j ACCEPT");
    assert_false(firewall_drop_in_counters((const char *const[]){saves[0], saves[0]}, 2, &d));
    for (size_t i = 0; i < ARRAY_SIZE(saves); i++) {
        free(saves[i]);
    }
}

static void legacy_rules_block_a_port_only_if_no_rule_may_accept_it(void **state)
{
#define RULE(text) "[0:0] -A " text "\n"
    static const struct {
        const char *policy, *rules;
        bool blocks;
    } cases[] = {
        {"ACCEPT", "", false},
        {"DROP", "", true},
        {"DROP",
         RULE("INPUT -i lo -j ACCEPT") RULE("INPUT -i rapgw+ -j ACCEPT") RULE("FORWARD -j ACCEPT")
             RULE("INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT")
                 RULE("INPUT -p tcp -j ACCEPT") RULE("INPUT -p udp -m udp --dport 7400 -j ACCEPT"),
         true},
        {"DROP", RULE("INPUT -p udp -m udp --dport 51820 -j ACCEPT"), false},
        {"DROP", RULE("INPUT -p udp -m multiport --dports 53,50000:60000 -j ACCEPT"), false},
        {"DROP", RULE("INPUT -s 192.0.2.0/24 -j ACCEPT"), false},
        {"DROP", RULE("INPUT -j mine") RULE("mine -p udp -j ACCEPT"), false},
        {"ACCEPT", RULE("INPUT -j REJECT") RULE("INPUT -p udp -j ACCEPT"), true},
        {"ACCEPT", RULE("INPUT -p udp -m udp --dport 51820 -j DROP"), true},
        {"ACCEPT", RULE("INPUT -s 192.0.2.7/32 -j DROP"), false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char *save = xasprintf("*filter\n:INPUT %s [0:0]\n%sCOMMIT\n", cases[i].policy,
                               cases[i].rules);
        assert_int_equal(firewall_legacy_blocks_udp(save, 51820), cases[i].blocks);
        free(save);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trace_shows_the_rule_of_another_program_and_its_base_chain),
        cmocka_unit_test(counters_show_the_rule_that_drops_each_test_packet),
        cmocka_unit_test(legacy_rules_block_a_port_only_if_no_rule_may_accept_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
