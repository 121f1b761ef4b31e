/* Which releases a node accepts from its authorities, and in which order they stand. */
#include "agent/workload/artifact_offer.h"
#include "agent/workload/artifact_plan.h"
#include "lib/releases.h"
#include "wire/component.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static int verify(const struct signers *signers, unsigned signatures, const char *version,
                  bool blocked)
{
    struct buf release;
    struct buf raw;
    struct mp_writer w;
    struct artifact_offer offer;
    uint64_t size = 0;
    buf_init(&raw, RELEASE_KEYS_BYTES);
    mp_writer_init(&w, &raw);
    mp_put_bin(&w, blob_of(signers->public[0], PKI_KEY_BYTES));
    mp_put_bin(&w, blob_of(signers->public[1], PKI_KEY_BYTES));
    const struct release_keys keys = {.need = 2, .keys = {.raw = buf_blob(&raw), .count = 2}};
    signers_component(signers, signatures,
                      &(struct release_manifest){.component = blob_str("shop"),
                                                 .version = blob_str(version),
                                                 .number = 1780000000000,
                                                 .downgrade = RELEASE_DOWNGRADE_ALLOWED},
                      &release);
    const struct config_workload workload = {.manifest = blob_str("{\"release\": \"shop@2.1\"}"),
                                             .release = buf_blob(&release),
                                             .release_blocked = blocked};
    const int rc = artifact_offer_verify(&workload, &keys, "debian12-amd64", &offer, &size, NULL);
    buf_fini(&release);
    buf_fini(&raw);
    return rc;
}

static void test_the_node_verifies_a_release_for_itself(void **state)
{
    struct signers signers;
    (void)state;
    signers_init(&signers);
    assert_int_equal(verify(&signers, 2, "2.1", false), 0);
    assert_int_equal(verify(&signers, 1, "2.1", false), -ERR_BAD_SIGNATURE);
    assert_int_equal(verify(&signers, 2, "2.0", false), -ERR_CONFLICT);
    assert_int_equal(verify(&signers, 2, "2.1", true), -ERR_DENIED);
    signers_fini(&signers);
}

static struct artifact_version version_of(const char *name, uint64_t number)
{
    return (struct artifact_version){
        .manifest = blob_str(name), .name = blob_str(name), .number = number, .migrates = true};
}

static int check_change(const struct artifact_state *s, const char *name, uint64_t number,
                        const char *from)
{
    struct buf raw;
    struct mp_writer w;
    const struct artifact_version v = version_of(name, number);
    buf_init(&raw, 100);
    mp_writer_init(&w, &raw);
    mp_put_str(&w, from);
    const int rc = artifact_check_change(
        s, &v, &(struct mp_list){.raw = buf_blob(&raw), .count = from[0] != '\0'}, NULL);
    buf_fini(&raw);
    return rc;
}

static void test_a_version_is_refused_unless_data_for_it_exists(void **state)
{
    static const char *const names[] = {"shop@1", "shop@2", "shop@3"};
    struct artifact_state s = {.journal = {.phase = ARTIFACT_SETTLED}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const struct artifact_version v = version_of(names[i], i + 1);
        artifact_plan_begin(&s, &v, ARTIFACT_TRIAL);
        artifact_plan_promote(&s);
    }
    assert_int_equal(check_change(&s, "shop@2", 2, ""), 0);
    assert_int_equal(check_change(&s, "shop@1", 1, ""), -ERR_ROLLBACK);
    assert_int_equal(check_change(&s, "blog@9", 9, ""), -ERR_CONFLICT);
    assert_int_equal(check_change(&s, "shop@5", 5, "4"), -ERR_CONFLICT);
    assert_int_equal(check_change(&s, "shop@4", 4, "3"), 0);
    s.journal.floor = 3;
    assert_int_equal(check_change(&s, "shop@2", 2, ""), -ERR_ROLLBACK);
}

static void test_versions_are_ordered_by_their_numbers(void **state)
{
    static const struct {
        const char *a, *b;
        int order;
    } cases[] = {{"s@1.1", "s@2.0", -1},        {"s@1.10", "s@1.9", 1},
                 {"s@v2", "s@2.0.1", -1},       {"s@2.0-rc1", "s@1.9.9+7", 1},
                 {"s@2.0rc1", "s@1.x", 1},      {"s@20261229120000", "s@20261229115959", 1},
                 {"s@2.0-rc1", "s@2.0", 0},     {"s@9e0db4a", "s@87c776b1", 0},
                 {"s@blue", "s@2", 0},          {"s@99999999999999999999", "s@1", 0},
                 {"s@0987654", "s@5123456", 0}, {"", "s@1", 0}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct blob a = blob_str(cases[i].a);
        const struct blob b = blob_str(cases[i].b);
        assert_int_equal(component_compare_versions(a, b), cases[i].order);
        assert_int_equal(component_compare_versions(b, a), -cases[i].order);
    }
}

static void test_a_configuration_from_before_consent_gives_none(void **state)
{
    const struct artifact_state s = {.journal = {.data_number = 2}};
    (void)state;
    assert_false(artifact_has_consent(&s, &(struct config_workload){.needs_consent = false}));
    assert_false(
        artifact_has_consent(&s, &(struct config_workload){.needs_consent = true, .consent = 1}));
    assert_true(
        artifact_has_consent(&s, &(struct config_workload){.needs_consent = true, .consent = 2}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_configuration_from_before_consent_gives_none),
        cmocka_unit_test(test_the_node_verifies_a_release_for_itself),
        cmocka_unit_test(test_a_version_is_refused_unless_data_for_it_exists),
        cmocka_unit_test(test_versions_are_ordered_by_their_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
