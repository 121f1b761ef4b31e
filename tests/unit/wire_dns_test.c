/* Parsing DNS queries and building their responses. */
#include "wire/dns.h"

#include "base/base.h"
#include "wire/split_dns.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define QUESTION "\3Db1\3RAP\0\0\1\0\1"
#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1

static const char plain[] = "\x12\x34\1\0\0\1\0\0\0\0\0\0" QUESTION;

static void assert_response(const uint8_t *message, size_t size, enum dns_rcode rcode,
                            const uint8_t *expected, size_t expected_size)
{
    struct dns_query query;
    uint8_t response[DNS_MESSAGE_MAX];
    assert_true(dns_parse_query(message, size, &query));
    assert_int_equal(dns_build_response(message, &query, rcode, 0x7f810203, response),
                     expected_size);
    assert_memory_equal(response, expected, expected_size);
}

static void test_responses_repeat_the_question_and_cannot_be_cached(void **state)
{
    (void)state;
    assert_response(BYTES(plain), DNS_NOERROR,
                    BYTES("\x12\x34\x85\x80\0\1\0\1\0\0\0\0" QUESTION
                          "\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\x81\2\3"));
    assert_response(BYTES(plain), DNS_NXDOMAIN, BYTES("\x12\x34\x85\x83\0\1\0\0\0\0\0\0" QUESTION));
    assert_response(BYTES(plain), DNS_SERVFAIL, BYTES("\x12\x34\x85\x82\0\1\0\0\0\0\0\0" QUESTION));
}

static void test_an_aaaa_query_with_edns_gets_an_empty_response_with_edns(void **state)
{
    (void)state;
    assert_response(BYTES("\0\1\0\0\0\1\0\0\0\0\0\1\3rap\0\0\x1c\0\1"
                          "\0\0\x29\x10\0\0\0\x80\0\0\0"),
                    DNS_NOERROR,
                    BYTES("\0\1\x84\x80\0\1\0\0\0\0\0\1\3rap\0\0\x1c\0\1"
                          "\0\0\x29\x04\xd0\0\0\x80\0\0\0"));
}

static void test_truncated_and_compressed_queries_are_rejected(void **state)
{
    struct dns_query query;
    (void)state;
    for (size_t size = 0; size < sizeof plain - 1; size++) {
        assert_false(dns_parse_query((const uint8_t *)plain, size, &query));
    }
    assert_false(dns_parse_query(BYTES("\0\1\1\0\0\1\0\0\0\0\0\0\xc0\x0c\0\1\0\1"), &query));
    assert_false(dns_parse_query(BYTES("\0\1\1\0\0\2\0\0\0\0\0\0" QUESTION QUESTION), &query));
}

static void test_a_suffix_matches_whole_labels_in_any_case(void **state)
{
    struct dns_query query;
    (void)state;
    assert_true(dns_parse_query(BYTES(plain), &query));
    assert_string_equal(query.name, "db1.rap");
    assert_true(dns_name_has_suffix(query.name, "Rap"));
    assert_true(dns_name_has_suffix("rap", "rap"));
    assert_false(dns_name_has_suffix("scrap", "rap"));
    assert_false(dns_name_has_suffix("rap.example", "rap"));
    assert_true(dns_parse_query(BYTES("\0\1\1\0\0\1\0\0\0\0\0\0\5a.rap\0\0\1\0\1"), &query));
    assert_false(dns_name_has_suffix(query.name, "rap"));
}

static void test_names_are_limited_to_253_characters(void **state)
{
    char name[256] = "";
    uint8_t message[DNS_MESSAGE_MAX];
    struct dns_query query;
    (void)state;
    memset(name, 'a', 253);
    name[63] = name[127] = name[191] = '.';
    assert_true(dns_parse_query(message, dns_build_query(1, name, message), &query));
    assert_string_equal(query.name, name);
    name[253] = 'a';
    assert_int_equal(dns_build_query(1, name, message), 0);
    assert_int_equal(dns_build_query(1, "a..rap", message), 0);
    assert_int_equal(dns_build_query(1, "", message), 0);
}

static void test_only_an_appended_search_domain_blocks_a_name(void **state)
{
    struct split_dns s;
    (void)state;
    assert_true(split_dns_parse("10.20.0.2 corp.example ~lan ~example.net", &s));
    assert_int_equal(split_dns_classify(&s, "wiki.corp.example.lan"), SPLIT_DNS_SEARCHED);
    assert_int_equal(split_dns_classify(&s, "corp.example.example.net"), SPLIT_DNS_SEARCHED);
    assert_int_equal(split_dns_classify(&s, "wiki.corp.example.net"), SPLIT_DNS_OTHER);
    assert_int_equal(split_dns_classify(&s, "corp.example.cdn.lan"), SPLIT_DNS_OTHER);
    assert_int_equal(split_dns_classify(&s, "lan"), SPLIT_DNS_OTHER);
}

static void test_a_label_inside_a_name_is_not_a_top_level_domain(void **state)
{
    struct split_dns s;
    (void)state;
    assert_true(split_dns_parse("10.20.0.2 internal ~example.net", &s));
    assert_int_equal(split_dns_classify(&s, "db.internal"), SPLIT_DNS_SUBNET);
    assert_int_equal(split_dns_classify(&s, "db.internal.example.net"), SPLIT_DNS_MAYBE_SEARCHED);
    assert_int_equal(split_dns_classify(&s, "internal.example.net"), SPLIT_DNS_OTHER);
    assert_int_equal(split_dns_classify(&s, "db.internal.example.com"), SPLIT_DNS_OTHER);
    assert_int_equal(split_dns_classify(&s, "db.notinternal"), SPLIT_DNS_OTHER);
}

static void test_a_refused_domain_comes_with_its_reason(void **state)
{
    static const char *const refused[][2] = {{"com", "public"},         {"ARPA.", "public"},
                                             {"la", "public"},          {"local", "multicast"},
                                             {"Rap.", "service"},       {"db1.rap", "service"},
                                             {"lan..", "DNS name"},     {".", "DNS name"},
                                             {"corp home", "DNS name"}, {"10", "address"}};
    struct split_dns s = {.server_count = 0};
    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_non_null(strstr(split_dns_add_domain(&s, refused[i][0]), refused[i][1]));
        assert_non_null(strstr(split_dns_add_subnet_search(&s, refused[i][0]), refused[i][1]));
    }
    assert_non_null(split_dns_add_subnet_search(&s, "_msdcs.corp.example"));
    assert_non_null(split_dns_add_subnet_search(&s, "corp-.example"));
    assert_int_equal(s.domain_count + s.subnet_search_count, 0);
    assert_true(
        split_dns_parse("10.20.0.2 corp home internal intranet Lan. private test corp.local", &s));
}

static void test_the_two_parts_keep_every_word_and_skip_unknown_ones(void **state)
{
    struct split_dns s;
    struct split_dns_parts parts;
    char text[SPLIT_DNS_TEXT_MAX_BYTES + 1];
    (void)state;
    assert_true(
        split_dns_parse("10.20.0.2 lan corp.example +lan !a1.lan !a2.corp.example ~home", &s));
    split_dns_format_parts(&s, &parts);
    assert_string_equal(parts.base, "10.20.0.2 corp.example !a2.corp.example ~home");
    assert_string_equal(parts.more, "lan +lan !a1.lan");
    (void)snprintf(parts.more, sizeof parts.more, "lan com =later +lan !a1.lan");
    assert_true(split_dns_parse_parts(&parts, &s));
    split_dns_format(&s, text);
    assert_string_equal(text, "10.20.0.2 corp.example lan +lan !a2.corp.example !a1.lan ~home");
}

static void test_a_short_host_name_of_the_cluster_is_exempt_with_its_search_domain(void **state)
{
    struct split_dns s;
    (void)state;
    assert_true(split_dns_parse("10.20.0.2 lan !a1 !a2.lan ~example.net ~lan", &s));
    split_dns_qualify_exempt(&s);
    assert_int_equal(s.exempt_count, 2);
    assert_int_equal(split_dns_classify(&s, "a1.lan"), SPLIT_DNS_EXEMPT);
    assert_int_equal(split_dns_classify(&s, "a2.lan"), SPLIT_DNS_EXEMPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_responses_repeat_the_question_and_cannot_be_cached),
        cmocka_unit_test(test_an_aaaa_query_with_edns_gets_an_empty_response_with_edns),
        cmocka_unit_test(test_truncated_and_compressed_queries_are_rejected),
        cmocka_unit_test(test_a_suffix_matches_whole_labels_in_any_case),
        cmocka_unit_test(test_names_are_limited_to_253_characters),
        cmocka_unit_test(test_only_an_appended_search_domain_blocks_a_name),
        cmocka_unit_test(test_a_label_inside_a_name_is_not_a_top_level_domain),
        cmocka_unit_test(test_a_refused_domain_comes_with_its_reason),
        cmocka_unit_test(test_the_two_parts_keep_every_word_and_skip_unknown_ones),
        cmocka_unit_test(test_a_short_host_name_of_the_cluster_is_exempt_with_its_search_domain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
