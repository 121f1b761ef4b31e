/* Route policies: which one decides, what people are told of a part that is none, and what nodes of other versions find. */
#include "wire/vpn_routes.h"

#include "wire/node_msg.h"
#include "wire/words.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct vpn_network office = {0x0a140000, 0xffff0000}, internet = {0, 0};

static void test_part_is_within_its_network_or_people_hear_why_not(void **state)
{
    static const struct {
        const struct vpn_network *in;
        const char *text;
        bool is;
        const char *says; /* as it is kept; else a part of the reason */
    } cases[] = {
        {&office, "10.20.7.0/24", true, "10.20.7.0/24"},
        {&office, "10.20.0.0/16", true, "10.20.0.0/16"},
        {&office, "10.20.7.9", true, "10.20.7.9/32"},
        {&office, "10.20.7.9/24", false, "use 10.20.7.0/24"},
        {&office, "10.21.0.0/24", false, "outside the subnet 10.20.0.0/16"},
        {&office, "10.20.0.0/15", false, "outside the subnet 10.20.0.0/16"},
        {&office, "0.0.0.0/0", false, "outside the subnet 10.20.0.0/16"},
        {&office, "10.20.7.0/33", false, "/8 to /32"},
        {&office, "10.20.7.0/", false, "/8 to /32"},
        {&office, "10.20.7.0/+24", false, "/8 to /32"},
        {&office, "10.20.100.100/32 and more", false, "/8 to /32"},
        {&office, "2001:db8::/32", false, "IPv4"},
        {&office, "", false, "IPv4"},
        {&internet, "0.0.0.0/0", true, "0.0.0.0/0"},
        {&internet, "172.0.0.0/8", true, "172.0.0.0/8"},
        {&internet, "172.16.0.0/12", false, "private"},
        {&internet, "198.18.0.1", false, "private"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct vpn_network part;
        int rc = vpn_part_parse(blob_str(cases[i].text), cases[i].in, &part, &em);
        if (rc == 0) {
            vpn_part_format(&part, em.text);
        }
        if ((rc == 0) != cases[i].is || strstr(em.text, cases[i].says) == NULL) {
            fail_msg("%s: %d, \"%s\"", cases[i].text, rc, em.text);
        }
    }
}

static void add(struct vpn_routes *r, const char *part, enum vpn_action action, uint16_t priority)
{
    struct vpn_rule rule = {.action = (uint8_t)action, .priority = priority};
    assert_true(vpn_part_read(blob_str(part), &rule.part));
    assert_int_equal(vpn_routes_add(r, &rule), 0);
}

static void test_lowest_priority_decides_and_then_the_longest_prefix(void **state)
{
    struct vpn_routes r = {.count = 0};
    (void)state;
    add(&r, "10.20.7.0/24", VPN_REACH, 100);
    assert_false(vpn_routes_restrict(&r));
    add(&r, "10.20.0.0/17", VPN_REFUSE, 100);
    add(&r, "10.20.7.9", VPN_AROUND, 100);
    add(&r, "10.20.8.0/24", VPN_REACH, 101);
    add(&r, "10.20.16.5", VPN_REACH, 100);
    add(&r, "10.20.16.0/20", VPN_AROUND, 99);
    assert_true(vpn_routes_restrict(&r));
    assert_int_equal(vpn_routes_decide(&r, 0x0a140001)->action, VPN_REFUSE);
    assert_int_equal(vpn_routes_decide(&r, 0x0a140701)->action, VPN_REACH);
    assert_int_equal(vpn_routes_decide(&r, 0x0a140709)->action, VPN_AROUND);
    assert_int_equal(vpn_routes_decide(&r, 0x0a140801)->action, VPN_REFUSE);
    assert_int_equal(vpn_routes_decide(&r, 0x0a141005)->action, VPN_AROUND);
    assert_int_equal(vpn_routes_decide(&r, 0x0a148000)->action, VPN_REACH);
}

static void test_names_are_looked_up_though_all_of_the_internet_is_refused(void **state)
{
    struct vpn_routes r = {.count = 0};
    (void)state;
    add(&r, "0.0.0.0/0", VPN_REFUSE, 1);
    assert_int_equal(vpn_routes_decide(&r, 0xcb007109)->action, VPN_REFUSE);
    assert_int_equal(vpn_routes_decide(&r, VPN_DNS)->action, VPN_REACH);
}

static void test_as_many_policies_as_may_be_fit_into_what_people_are_told(void **state)
{
    struct vpn_routes r = {.count = 0}, back;
    struct vpn_rule rule = {.priority = VPN_PRIORITY_MAX, .action = VPN_REACH, .qos_class = 5};
    struct buf raw, nodes, told;
    struct mp_writer w;
    const struct uuid id = {{1}};
    (void)state;
    for (uint32_t i = 0; i < VPN_ROUTES_MAX; i++) {
        rule.part = (struct vpn_network){0xdfffff00 + i, UINT32_MAX};
        assert_int_equal(vpn_routes_add(&r, &rule), 0);
    }
    assert_int_equal(vpn_routes_add(&r, &rule), -ERR_TOO_LARGE);
    buf_init(&raw, VPN_TOLD_MAX);
    buf_init(&nodes, VPN_TOLD_MAX);
    buf_init(&told, VPN_TOLD_MAX);
    mp_writer_init(&w, &nodes);
    for (int i = 0; i < VPN_NODES_MAX; i++) {
        mp_put_uuid(&w, &id);
    }
    const struct vpn_told m = {.node_id = id,
                               .network = blob_str("223.255.255.252/30"),
                               .nodes = {buf_blob(&nodes), VPN_NODES_MAX},
                               .token = UINT64_MAX,
                               .running = true,
                               .begun_node_id = id,
                               .routes = vpn_routes_write(&r, &raw)};
    msg_encode(&vpn_told_desc, &m, &told);
    assert_int_equal(told.err, 0);
    assert_int_equal(vpn_routes_read(m.routes, &back), 0);
    assert_true(vpn_routes_equal(&r, &back));
    back.rule[VPN_ROUTES_MAX - 1].action = VPN_REFUSE;
    assert_false(vpn_routes_equal(&r, &back));
    buf_fini(&raw);
    buf_fini(&nodes);
    buf_fini(&told);
}

static void test_policy_that_this_version_does_not_understand_is_not_skipped(void **state)
{
    static const struct vpn_policy cases[] = {
        {.base = 0x0a140700, .length = 24, .action = VPN_REFUSE + 1},
        {.base = 0x0a140701, .length = 24, .action = VPN_REFUSE},
        {.base = 0x10a140700, .length = 24, .action = VPN_REFUSE},
        {.base = 0x0a140700, .length = 33, .action = VPN_REFUSE},
        {.base = 0x0a140700, .length = 24, .action = VPN_REFUSE, .priority = 65536},
        {.base = 0x0a140700, .length = 24, .action = VPN_REACH, .qos_class = VPN_CLASS_CONTROL},
        {.base = 0x0a140700, .length = 24, .action = VPN_REACH, .qos_class = VPN_CLASSES + 1},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct vpn_routes r;
        struct buf raw;
        uint32_t count = 0;
        buf_init(&raw, 256);
        msg_list_add(&vpn_policy_desc, &cases[i], &raw, &count);
        assert_int_equal(vpn_routes_read((struct mp_list){buf_blob(&raw), count}, &r),
                         -ERR_MALFORMED);
        buf_fini(&raw);
    }
}

static void test_classes_have_the_places_of_their_names(void **state)
{
    (void)state;
    assert_string_equal(qos_class_names[VPN_CLASS_CONTROL - 1], "control");
    assert_string_equal(qos_class_names[VPN_CLASS_USUAL - 1], "bulk");
    assert_string_equal(qos_class_names[VPN_CLASSES - 1], "droppable");
    assert_null(qos_class_names[VPN_CLASSES]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_part_is_within_its_network_or_people_hear_why_not),
        cmocka_unit_test(test_lowest_priority_decides_and_then_the_longest_prefix),
        cmocka_unit_test(test_names_are_looked_up_though_all_of_the_internet_is_refused),
        cmocka_unit_test(test_as_many_policies_as_may_be_fit_into_what_people_are_told),
        cmocka_unit_test(test_policy_that_this_version_does_not_understand_is_not_skipped),
        cmocka_unit_test(test_classes_have_the_places_of_their_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
