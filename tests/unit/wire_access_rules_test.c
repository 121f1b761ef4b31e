/* The parser of access rules, by examples and against a simple reference. RAP_SEED=N selects other random rules. */
#include "wire/access_rules.h"

#include "base/rng.h"

#include <arpa/inet.h>
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ROUNDS 20000
#define TEXT_MAX 256

static void test_rules_have_a_canonical_text_or_a_clear_error(void **state)
{
    static const struct {
        const char *text, *canonical, *error;
    } cases[] = {
        {"10.20.3.0/24:22,443", "10.20.3.0/24:22,443", NULL},
        {"10.20.3.7/32", "10.20.3.7", NULL},
        {"udp:10.20.3.7:53-53,1-65535", "udp:10.20.3.7:53,1-65535", NULL},
        {"icmp:0.0.0.0/0", "icmp:0.0.0.0/0", NULL},
        {"", NULL, "expected"},
        {"tcp", NULL, "expected"},
        {"sctp:10.20.3.7", NULL, "expected"},
        {"tcp:udp:10.20.3.7", NULL, "expected"},
        {"wiki.corp.example:443", NULL, "expected"},
        {"[2001:DB8:0::1/128]:22", "[2001:db8::1]:22", NULL},
        {"tcp:[fd00:1::/64]:22,443", "tcp:[fd00:1::/64]:22,443", NULL},
        {"icmp:[fd00:1::/64]", "icmp:fd00:1::/64", NULL},
        {"udp:::/0", "udp:::/0", NULL},
        {"fd00:1::5:22", "fd00:1::5:22", NULL},
        {"fd00:1::/64:22", NULL, "needs brackets"},
        {"fd00:1::5:22,443", NULL, "needs brackets"},
        {"[fd00:1::5", NULL, "needs brackets"},
        {"[fd00:1::5]22", NULL, "needs brackets"},
        {"[fd00:1::5]:", NULL, "\"\" is not a port"},
        {"icmp:[fd00:1::5]:8", NULL, "ICMP has no ports"},
        {"fd00:1::5/64", NULL, "use fd00:1::/64"},
        {"[10.20.3.7]:22", NULL, "expected an IPv6"},
        {"::ffff:10.20.3.7", NULL, "expected an IPv6"},
        {"10.20.3.7/24", NULL, "use 10.20.3.0/24"},
        {"icmp:10.20.3.7:8", NULL, "ICMP has no ports"},
        {"10.20.3.7:", NULL, "\"\" is not a port"},
        {"10.20.3.7:22,", NULL, "\"\" is not a port"},
        {"10.20.3.7:0", NULL, "\"0\" is not a port"},
        {"10.20.3.7:65536", NULL, "\"65536\" is not a port"},
        {"10.20.3.7:443-22", NULL, "\"443-22\" is not a port"},
        {"10.20.3.7:53/udp", NULL, "\"53/udp\" is not a port"},
        {"10.20.3.7:1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17", NULL, "at most 16"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct access_rule rule;
        struct buf text;
        const int rc = access_rule_parse(blob_str(cases[i].text), &rule, &em);
        if (cases[i].error != NULL) {
            if (rc != -ERR_INVALID || strstr(em.text, cases[i].error) == NULL) {
                fail_msg("%s: %d, %s", cases[i].text, rc, em.text);
            }
            continue;
        }
        assert_int_equal(rc, 0);
        buf_init(&text, TEXT_MAX);
        access_rule_format(&rule, &text);
        assert_string_equal(buf_cstr(&text), cases[i].canonical);
        buf_fini(&text);
    }
}

/* --- the reference: a regular expression for the syntax, and the text itself for the meaning --- */

#define OCTET "(0|[1-9][0-9]{0,2})"
#define PORTS "[1-9][0-9]{0,4}(-[1-9][0-9]{0,4})?"
#define GRAMMAR                                                                         \
    "^(tcp:|udp:|icmp:)?" OCTET "\\." OCTET "\\." OCTET "\\." OCTET "(/[0-9]+)?(:" PORTS \
    "(," PORTS ")*)?$"

struct verdict {
    bool valid, matches;
};

static struct verdict judge_ports(const char *list, uint16_t port)
{
    struct verdict v = {.valid = true};
    size_t count = 0;
    for (char *end = NULL; *list != '\0'; list = end) {
        const unsigned long first = strtoul(list + 1, &end, 10);
        const unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : first;
        count++;
        v.valid = v.valid && first <= last && last <= 65535 && count <= 16;
        v.matches = v.matches || (first <= port && port <= last);
    }
    return v;
}

static struct verdict judge(const regex_t *grammar, const char *text,
                            const struct access_endpoint *e)
{
    const struct verdict invalid = {.valid = false};
    if (regexec(grammar, text, 0, NULL, 0) != 0) {
        return invalid;
    }
    const int protocol = text[0] == 't' ? 6 : text[0] == 'u' ? 17 : text[0] == 'i' ? 1 : 0;
    const char *range = protocol == 0 ? text : strchr(text, ':') + 1;
    char *end = NULL;
    uint64_t first = 0;
    for (int i = 0; i < 4; i++) {
        const unsigned long octet = strtoul(i == 0 ? range : end + 1, &end, 10);
        if (octet > 255) {
            return invalid;
        }
        first = first * 256 + octet;
    }
    const unsigned long length = *end == '/' ? strtoul(end + 1, &end, 10) : 32;
    if (length > 32 || (length > 0 && length < 8) || end - range > 18) {
        return invalid;
    }
    const uint64_t size = 1ULL << (32 - length);
    const struct verdict ports = judge_ports(end, e->port);
    const bool has_ports = *end == ':';
    const bool transport = e->protocol == 6 || e->protocol == 17;
    return (struct verdict){
        .valid = first % size == 0 && ports.valid && !(has_ports && protocol == 1),
        .matches = e->address >= first && e->address < first + size &&
                   (protocol == 0 || protocol == e->protocol) &&
                   (!has_ports || (transport && (ports.matches || e->any_port)))};
}

#define PICK(rng, list) (list)[prng_below(rng, ARRAY_SIZE(list))]

static const uint16_t some_ports[] = {0, 1, 21, 22, 23, 443, 8000, 8099, 8100, 65535};

/* A third of the rules has a typing error. */
static void random_rule(struct prng *rng, char ret[TEXT_MAX])
{
    static const char *const protocols[] = {"", "", "tcp:", "udp:", "icmp:"};
    static const char *const ranges[] = {"10.20.3.0/24", "10.20.3.7",  "10.20.3.6/31",
                                         "10.20.0.0/16", "10.0.0.0/8", "0.0.0.0/0"};
    static const char typos[] = "0123456789:,-./ x";
    struct buf text;
    buf_init(&text, TEXT_MAX - 2);
    buf_addf(&text, "%s%s", PICK(rng, protocols), PICK(rng, ranges));
    const uint64_t count = prng_below(rng, 4);
    for (uint64_t i = 0; i < count; i++) {
        buf_addf(&text, "%c%u", i == 0 ? ':' : ',', PICK(rng, some_ports));
        if (prng_below(rng, 3) == 0) {
            buf_addf(&text, "-%u", PICK(rng, some_ports));
        }
    }
    (void)snprintf(ret, TEXT_MAX, "%s", buf_cstr(&text));
    const size_t at = prng_below(rng, text.len);
    const uint64_t error = prng_below(rng, 9);
    if (error == 0) {
        memmove(ret + at, ret + at + 1, text.len - at);
    } else if (error == 1) {
        memmove(ret + at + 1, ret + at, text.len - at + 1);
    }
    if (error == 1 || error == 2) {
        ret[at] = typos[prng_below(rng, sizeof typos - 1)];
    }
    buf_fini(&text);
}

static void test_random_rules_agree_with_the_reference(void **state)
{
    static const uint32_t addresses[] = {0x0a140300, 0x0a140306, 0x0a140307, 0x0a1403ff,
                                         0x0a140400, 0x0a150307, 0xcb007109};
    static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP, IPPROTO_GRE};
    const char *seed = getenv("RAP_SEED");
    unsigned valid = 0;
    unsigned matched = 0;
    struct prng rng;
    regex_t grammar;
    (void)state;
    prng_seed(&rng, seed == NULL ? 1 : strtoull(seed, NULL, 10));
    assert_int_equal(regcomp(&grammar, GRAMMAR, REG_EXTENDED | REG_NOSUB), 0);
    for (unsigned i = 0; i < ROUNDS; i++) {
        char text[TEXT_MAX];
        struct access_rule rule;
        struct access_endpoint e = {.address = PICK(&rng, addresses)};
        e.port = PICK(&rng, some_ports);
        e.protocol = PICK(&rng, protocols);
        e.any_port = prng_below(&rng, 8) == 0;
        random_rule(&rng, text);
        const struct verdict want = judge(&grammar, text, &e);
        const bool parsed = access_rule_parse(blob_str(text), &rule, &ERRMSG_INIT) == 0;
        if (parsed != want.valid || (parsed && access_rule_matches(&rule, &e) != want.matches)) {
            fail_msg("round %u: \"%s\" for address %08x, protocol %u, port %u", i, text, e.address,
                     e.protocol, e.port);
        }
        valid += parsed ? 1 : 0;
        matched += parsed && want.matches ? 1 : 0;
    }
    regfree(&grammar);
    assert_in_range(valid, ROUNDS / 4, 3 * ROUNDS / 4);
    assert_in_range(matched, valid / 10, 9 * valid / 10);
}

static void test_rules_include_only_narrower_rules(void **state)
{
    static const struct {
        const char *allowed, *wanted;
        bool included;
    } cases[] = {
        {"", "", true},
        {"", "10.20.3.7", true},
        {"10.20.3.0/24", "", false},
        {"10.20.3.0/24", "tcp:10.20.3.7:22 icmp:10.20.3.0/25", true},
        {"10.20.3.0/24", "10.20.3.7 10.20.4.7", false},
        {"10.20.2.0/24", "10.20.2.0/23", false},
        {"10.20.4.7 10.20.3.0/24:20-30,443", "udp:10.20.3.7:22-23,443", true},
        {"10.20.3.0/24:20-30", "10.20.3.7:22,443", false},
        {"10.20.3.0/24:20-30", "10.20.3.7:19-30", false},
        {"10.20.3.0/24:20-30", "10.20.3.7:20-31", false},
        {"10.20.3.0/24:1-65535", "10.20.3.7", false},
        {"tcp:10.20.3.0/24:22", "10.20.3.7:22", false},
        {"", "fd00:1::5", true},
        {"0.0.0.0/0", "fd00:1::5", false},
        {"0.0.0.0/0", "", false},
        {"::/0", "10.20.3.7", false},
        {"10.20.3.7 [fd00:1::/64]:20-30", "tcp:[fd00:1::5]:22 10.20.3.7", true},
        {"[fd00:1::/64]:20-30", "fd00:1::5", false},
        {"fd00:1::/64", "fd00:1::/63", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (access_rules_include(blob_str(cases[i].allowed), blob_str(cases[i].wanted)) !=
            cases[i].included) {
            fail_msg("\"%s\" and \"%s\"", cases[i].allowed, cases[i].wanted);
        }
    }
}

static void test_a_rule_matches_only_its_own_address_family(void **state)
{
    static const struct {
        const char *rule, *address; /* NULL: 10.20.3.7 */
        uint8_t protocol;
        bool matches;
    } cases[] = {
        {"tcp:[fd00:1::/64]:22", "fd00:1::5", IPPROTO_TCP, true},
        {"tcp:[fd00:1::/64]:23", "fd00:1::5", IPPROTO_TCP, false},
        {"tcp:[fd00:1::/64]:22", "fd00:1::5", IPPROTO_UDP, false},
        {"tcp:[fd00:1::/64]:22", "fd00:1:0:1::5", IPPROTO_TCP, false},
        {"icmp:fd00:1::5", "fd00:1::5", IPPROTO_ICMP, true},
        {"0.0.0.0/0", "fd00:1::5", IPPROTO_TCP, false},
        {"::/0", NULL, IPPROTO_TCP, false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct access_rule rule;
        struct access_endpoint e = {.ipv6 = cases[i].address != NULL,
                                    .address = 0x0a140307,
                                    .protocol = cases[i].protocol,
                                    .port = 22};
        assert_true(!e.ipv6 || inet_pton(AF_INET6, cases[i].address, e.address6) == 1);
        assert_int_equal(access_rule_parse(blob_str(cases[i].rule), &rule, &ERRMSG_INIT), 0);
        if (access_rule_matches(&rule, &e) != cases[i].matches) {
            fail_msg("case %zu: %s", i, cases[i].rule);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rules_have_a_canonical_text_or_a_clear_error),
        cmocka_unit_test(test_random_rules_agree_with_the_reference),
        cmocka_unit_test(test_rules_include_only_narrower_rules),
        cmocka_unit_test(test_a_rule_matches_only_its_own_address_family),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
