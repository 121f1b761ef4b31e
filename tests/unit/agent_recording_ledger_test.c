/* The shares of users and organizations in a limit on recordings. */
#include "agent/recording/ledger.h"

#include "base/share.h"
#include "wire/messages/recording_gap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB (1ULL << 20)
#define LIMIT_BYTES (4096 * MIB)
#define USER_IS_FULL (RECORDING_GAP_STORAGE_LIMIT | RECORDING_PARTY_USER)
#define ORGANIZATION_IS_FULL (RECORDING_GAP_STORAGE_LIMIT | RECORDING_PARTY_ORGANIZATION)

static struct ledger ledger;

static int open_ledger(void **state)
{
    (void)state;
    ledger = (struct ledger){.limit = LIMIT_BYTES, .gap = RECORDING_GAP_STORAGE_LIMIT};
    return 0;
}

static int close_ledger(void **state)
{
    (void)state;
    ledger_clear(&ledger);
    return 0;
}

static uint64_t room_of(const char *login, const char *organization)
{
    const struct recording_owner owner = recording_owner_of(login, organization);
    return ledger_room(&ledger, &owner).amount;
}

static uint64_t gap_for(const char *login, const char *organization, uint64_t bytes)
{
    const struct recording_owner owner = recording_owner_of(login, organization);
    return ledger_check(&ledger, &owner, bytes);
}

static struct uuid record(const char *login, const char *organization, uint64_t bytes)
{
    const struct uuid id = uuid_new();
    const struct recording_owner owner = recording_owner_of(login, organization);
    ledger_put(&ledger, &id, &owner, bytes);
    return id;
}

static struct uuid fill_share(const char *login, const char *organization)
{
    return record(login, organization, room_of(login, organization));
}

static void test_a_user_leaves_an_eighth_to_the_others(void **state)
{
    (void)state;
    const struct uuid id = fill_share("ana", "");
    assert_int_equal(ledger.used, 3584 * MIB);
    assert_int_equal(gap_for("ana", "", 1), USER_IS_FULL);
    assert_int_equal(gap_for("ana", "acme", 1), USER_IS_FULL);
    assert_int_equal(room_of("node:web1", ""), 448 * MIB);
    ledger_remove(&ledger, &id);
    assert_int_equal(room_of("ana", ""), 3584 * MIB);
    assert_null(ledger.accounts);
}

static void test_a_user_of_many_organizations_has_one_share(void **state)
{
    (void)state;
    const char *const organizations[] = {"acme", "globex", "initech", "hooli"};
    for (size_t i = 0; i < ARRAY_SIZE(organizations); i++) {
        fill_share("ana", organizations[i]);
    }
    assert_int_equal(ledger.used, 3584 * MIB);
}

static void test_the_users_of_an_organization_leave_an_eighth_to_the_others(void **state)
{
    (void)state;
    char login[16];
    fill_share("ana", "acme");
    assert_int_equal(gap_for("ana", "acme", MIB), USER_IS_FULL);
    assert_int_equal(room_of("ben", "acme"), 392 * MIB);
    for (unsigned i = 0; i < 100; i++) {
        (void)snprintf(login, sizeof login, "user%u", i);
        fill_share(login, "acme");
    }
    assert_int_equal(ledger.used, 3584 * MIB);
    assert_int_equal(gap_for("ben", "acme", 100), ORGANIZATION_IS_FULL);
    assert_int_equal(room_of("cleo", "globex"), 392 * MIB);
}

static int find_owner_ana(void *data, const struct uuid *id, struct recording_owner *ret)
{
    (void)id;
    *ret = recording_owner_of("ana", "");
    return *(const int *)data;
}

static void test_a_listing_replaces_only_recordings_that_did_not_change_meanwhile(void **state)
{
    (void)state;
    const struct uuid deleted = record("ana", "", 1000), shortened = record("ana", "", 200);
    const struct uuid growing = record("ben", "", 30);
    const struct stored_recording list[] = {
        {.id = shortened, .size = 100}, {.id = growing, .size = 30}, {.id = uuid_new(), .size = 4}};
    ledger_begin_listing(&ledger);
    ledger_resize(&ledger, &growing, 50);
    record("ben", "", 20);
    ledger_end_listing(&ledger, list, ARRAY_SIZE(list), 134 + 7000);
    assert_int_equal(ledger.used, 100 + 50 + 4 + 20 + 7000);
    assert_null(ledger_owner(&ledger, &deleted));

    ledger_find_owners(&ledger, 10, find_owner_ana, &(int){-ERR_BUSY});
    assert_int_equal(ledger.unchecked, 1);
    ledger_find_owners(&ledger, 10, find_owner_ana, &(int){0});
    assert_int_equal(ledger.unchecked, 0);
    assert_int_equal(room_of("ana", ""), share_size(LIMIT_BYTES, 7070) - 104);
}

static uint64_t refusal_of(const char *login, const char *organization, bool has_begun)
{
    const struct recording_owner owner = recording_owner_of(login, organization);
    return ledger_refusal(&ledger, &owner, has_begun);
}

static void test_a_refused_upload_stops_only_its_party(void **state)
{
    (void)state;
    const uint64_t too_many = RECORDING_GAP_SESSION_LIMIT | RECORDING_PARTY_USER;
    const struct uuid id = record("ana", "acme", 1);
    ledger_refuse(&ledger, &id, too_many);
    assert_int_equal(refusal_of("ana", "acme", false), too_many);
    assert_int_equal(refusal_of("ana", "acme", true), 0);
    ledger_refuse(&ledger, &id, USER_IS_FULL);
    assert_int_equal(refusal_of("ana", "acme", true), USER_IS_FULL);
    assert_int_equal(refusal_of("ben", "acme", false), 0);
    ledger_refuse(&ledger, &id, ORGANIZATION_IS_FULL);
    assert_int_equal(refusal_of("ben", "acme", false), ORGANIZATION_IS_FULL);
    assert_int_equal(refusal_of("ben", "globex", false), 0);
    ledger_refuse(&ledger, &id, RECORDING_GAP_DISK_FULL);
    assert_int_equal(refusal_of("ben", "globex", true), RECORDING_GAP_DISK_FULL);
    ledger_forget_refusals(&ledger);
    assert_int_equal(refusal_of("ana", "acme", false), 0);
}

static void test_each_share_has_a_text_that_fits_into_a_closing_message(void **state)
{
    (void)state;
    const uint64_t limits[] = {RECORDING_GAP_STORAGE_LIMIT, RECORDING_GAP_DISK_FULL,
                               RECORDING_GAP_SESSION_LIMIT};
    for (size_t i = 0; i < 2 * ARRAY_SIZE(limits); i++) {
        const uint64_t party = i % 2 == 0 ? RECORDING_PARTY_USER : RECORDING_PARTY_ORGANIZATION;
        assert_non_null(strstr(recording_gap_text(limits[i / 2] | party), "ask an administrator"));
        assert_in_range(strlen(recording_gap_text(limits[i / 2] | party)), 1, 90);
    }
}

#define LEDGER_TEST(test) cmocka_unit_test_setup_teardown(test, open_ledger, close_ledger)
int main(void)
{
    const struct CMUnitTest tests[] = {
        LEDGER_TEST(test_a_user_leaves_an_eighth_to_the_others),
        LEDGER_TEST(test_a_user_of_many_organizations_has_one_share),
        LEDGER_TEST(test_the_users_of_an_organization_leave_an_eighth_to_the_others),
        LEDGER_TEST(test_a_listing_replaces_only_recordings_that_did_not_change_meanwhile),
        LEDGER_TEST(test_a_refused_upload_stops_only_its_party),
        cmocka_unit_test(test_each_share_has_a_text_that_fits_into_a_closing_message),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
