#include "base/net/nft_ruleset.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

static const struct nft_packet quic = {.protocol = "udp", .interface = "eth0", .port = 7400};

static bool blocks(const char *family, const char *policy, const char *rule, const char *other_rule)
{
    struct nft_blocker blocker;
    char *ruleset = xasprintf("table %s t {\n"
                              "\tchain other {\n\t\t%s\n\t}\n\n"
                              "\tchain input {\n"
                              "\t\ttype filter hook input priority filter; policy %s;\n"
                              "\t\t%s\n\t}\n}\n",
                              family, other_rule, policy, rule);
    const bool blocked = nft_ruleset_blocks(ruleset, &quic, &blocker);
    free(ruleset);
    return blocked;
}

static void test_a_rule_that_may_accept_the_packet_opens_the_port(void **state)
{
    static const char *const rules[] = {
        "udp dport 7400 accept",
        "udp dport { 53, 7000-8000 } counter packets 1 bytes 2 accept",
        "udp dport != 53 accept",
        "meta l4proto { tcp, udp } th dport 7400 accept",
        "iifname \"eth*\" accept",
        "iifname != \"lo\" accept",
        "ip saddr 10.0.0.0/8 accept",
        "udp dport @open accept",
        "udp dport vmap { 53 : drop, 7400 : accept }",
        "udp dport vmap @ports",
        "ip saddr vmap { 10.0.0.1 : accept }",
        "ip saddr . udp dport { 10.0.0.1 . 7400 } accept",
        "xt match \"conntrack\" counter packets 0 bytes 0 accept",
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        if (blocks("inet", "drop", rules[i], "return")) {
            fail_msg("blocked despite: %s", rules[i]);
        }
    }
}

static void test_a_rule_for_other_packets_leaves_the_port_blocked(void **state)
{
    static const char *const rules[] = {
        "tcp dport 7400 accept",
        "udp dport 740 accept",
        "udp dport { 7399, 7401-7500 } accept",
        "udp dport != 7400 accept",
        "ip6 saddr fe80::/10 udp dport 7400 accept",
        "iifname \"docker0\" accept",
        "ct state established,related accept",
        "udp dport vmap { 53 : accept }",
        "log prefix \"accept \"",
        "ip saddr 10.0.0.1 drop",
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        if (!blocks("inet", "drop", rules[i], "return")) {
            fail_msg("open because of: %s", rules[i]);
        }
    }
}

static void test_only_a_certain_drop_blocks(void **state)
{
    (void)state;
    assert_true(blocks("ip", "accept", "udp dport 7400 drop", "return"));
    assert_true(blocks("ip", "accept", "counter packets 0 bytes 0 xt target \"REJECT\"", "return"));
    assert_true(blocks("ip", "accept", "jump other", "reject"));
    assert_true(blocks("ip", "drop", "goto other\n\t\taccept", "return"));
    assert_false(blocks("ip", "drop", "jump other\n\t\taccept", "return"));
    assert_false(blocks("ip", "accept", "jump other", "ip saddr 10.0.0.1 return\n\t\tdrop"));
    assert_false(blocks("ip", "accept", "limit rate over 10/second drop", "return"));
    assert_false(blocks("ip6", "drop", "drop", "return"));
    assert_false(blocks("ip", "drop", "jump other", "jump other"));
}

static void test_comments_do_not_hide_a_blocking_chain(void **state)
{
    struct nft_blocker blocker;
    (void)state;
    assert_true(nft_ruleset_blocks(
        "# Warning: table ip filter is managed by iptables-nft, do not touch!\n"
        "table ip filter { # progname firewalld\n"
        "\tflags owner,persist\n\tcomment \"of the host\"\n\n"
        "\tchain INPUT {\n\t\tcomment \"policy accept;\"\n"
        "\t\ttype filter hook input priority filter + 10; policy drop;\n\t}\n}\n",
        &quic, &blocker));
    assert_string_equal(blocker.chain, "INPUT");
}

static void test_only_a_rule_for_the_tunnel_exempts_it_from_a_final_reject(void **state)
{
    static const struct nft_packet packet = {
        .protocol = "tcp", .interface = "rap0", .forwarded_from = "198.18.0.0/15"};
    static const struct {
        const char *rule;
        bool blocked;
    } cases[] = {
        {"oifname \"docker0\" accept", true},
        {"iifname != \"docker0\" tcp dport 80 accept", true},
        {"iifname \"rapgw*\" accept", true},
        {"iifname \"rap*\" accept", false},
        {"iifname \"rap*\" tcp dport 22 accept", false},
        {"ip saddr 198.18.0.0/15 accept", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct nft_blocker blocker;
        char *ruleset = xasprintf("table ip filter {\n\tchain last {\n\t\treject\n\t}\n\n"
                                  "\tchain FORWARD {\n"
                                  "\t\ttype filter hook forward priority filter; policy drop;\n"
                                  "\t\t%s\n\t\tjump last\n\t\tiifname \"rap0\" accept\n\t}\n}\n",
                                  cases[i].rule);
        assert_int_equal(nft_ruleset_blocks(ruleset, &packet, &blocker), cases[i].blocked);
        assert_false(nft_ruleset_blocks(ruleset, &quic, &blocker));
        free(ruleset);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_rule_that_may_accept_the_packet_opens_the_port),
        cmocka_unit_test(test_a_rule_for_other_packets_leaves_the_port_blocked),
        cmocka_unit_test(test_only_a_certain_drop_blocks),
        cmocka_unit_test(test_comments_do_not_hide_a_blocking_chain),
        cmocka_unit_test(test_only_a_rule_for_the_tunnel_exempts_it_from_a_final_reject),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
