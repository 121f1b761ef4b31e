/* People who ask over HTTPS: a signature counts once, and guesses are slowed for who makes them. */
#include "authority/api/guesses.h"
#include "authority/api/signatures.h"
#include "wire/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the three above */
#include <cmocka.h>

#define NOW_MS 1700000000000
#define MANY 10000 /* more than are remembered */

static enum signature_is take(struct signatures *s, uint8_t device, uint32_t n, int64_t ahead_ms,
                              int64_t now_ms)
{
    uint8_t key[32] = {device}, signature[64] = {0};
    memcpy(signature, &n, sizeof n);
    return signatures_take(s, blob_of(key, sizeof key), blob_of(signature, sizeof signature),
                           now_ms + ahead_ms, now_ms);
}

static void test_a_signature_counts_once(void **state)
{
    struct signatures *s = signatures_new();
    (void)state;
    assert_int_equal(take(s, 1, 0, ASK_AGE_MAX_MS, NOW_MS), SIGNATURE_NEW);
    for (uint32_t i = 1; i <= MANY; i++) {
        assert_int_equal(take(s, 1, i, 0, NOW_MS + i), SIGNATURE_NEW);
    }
    assert_int_equal(take(s, 1, 0, ASK_AGE_MAX_MS, NOW_MS), SIGNATURE_SEEN);
    assert_int_equal(take(s, 1, MANY, 0, NOW_MS + MANY), SIGNATURE_SEEN);
    assert_int_equal(take(s, 1, 1, 0, NOW_MS + 1),
                     SIGNATURE_SEEN); /* forgotten: it may have come */
    assert_int_equal(take(s, 1, MANY + 1, 0, NOW_MS + MANY), SIGNATURE_NEW);
    signatures_free(s);
}

/* Nor itself, once its clock is right. */
static void test_a_device_whose_clock_is_ahead_and_asks_often_shuts_nobody_out(void **state)
{
    struct signatures *s = signatures_new();
    unsigned taken = 0;
    (void)state;
    for (uint32_t i = 0; i < MANY; i++) {
        taken += take(s, 1, i, ASK_AGE_MAX_MS - 1000, NOW_MS + i) == SIGNATURE_NEW;
    }
    assert_int_equal(taken, SIGNATURES_AHEAD_MAX);
    for (uint32_t i = MANY; i < MANY + 500; i++) { /* in the next eight minutes */
        int64_t now_ms = NOW_MS + (i - MANY) * 960;
        assert_int_equal(take(s, 2, i, 0, now_ms), SIGNATURE_NEW);
        assert_int_equal(take(s, 1, i, 0, now_ms), SIGNATURE_NEW);
    }
    signatures_free(s);
}

static void test_devices_that_ask_no_more_are_forgotten(void **state)
{
    struct signatures *s = signatures_new();
    (void)state;
    for (unsigned i = 0; i < 200; i++) {
        assert_int_equal(take(s, (uint8_t)i, i, 0, NOW_MS), SIGNATURE_NEW);
    }
    assert_int_equal(signatures_devices(s), 200);
    for (uint32_t i = 0; i < 1024; i++) {
        (void)take(s, 201, 1000 + i, 0, NOW_MS + ASK_AGE_MAX_MS + 1 + i);
    }
    assert_int_equal(signatures_devices(s), 1);
    signatures_free(s);
}

#define ANA blob_str("ana")
#define HERE blob_str("192.0.2.9")

static void guess(struct guesses *g, const char *who, const char *from, unsigned times,
                  uint64_t now_ms)
{
    for (unsigned i = 0; i < times; i++) {
        guesses_note(g, blob_str(who), blob_str(from), false, now_ms);
    }
}

static void test_each_further_guess_waits_twice_as_long(void **state)
{
    struct guesses *g = guesses_new();
    uint64_t now_ms = 1000000, wait_ms = GUESS_WAIT_MIN_MS;
    (void)state;
    guess(g, "ana", "192.0.2.9", GUESSES_FREE - 1, now_ms);
    assert_int_equal(guesses_wait_ms(g, ANA, HERE, now_ms), 0);
    for (int i = 0; i < 12; i++) {
        guess(g, "ana", "192.0.2.9", 1, now_ms);
        assert_int_equal(guesses_wait_ms(g, ANA, HERE, now_ms), wait_ms);
        now_ms += wait_ms;
        assert_int_equal(guesses_wait_ms(g, ANA, HERE, now_ms), 0);
        wait_ms = 2 * wait_ms > GUESS_WAIT_MAX_MS ? GUESS_WAIT_MAX_MS : 2 * wait_ms;
    }
    guesses_note(g, ANA, HERE, true, now_ms);
    guess(g, "ana", "192.0.2.9", GUESSES_FREE - 1, now_ms);
    assert_int_equal(guesses_wait_ms(g, ANA, HERE, now_ms), 0);
    guesses_free(g);
}

static void test_guesses_of_others_lock_nobody_out(void **state)
{
    static const struct {
        const char *who, *from;
        bool waits;
    } rows[] = {{"ana", "192.0.2.9", true},
                {"ana", "192.0.2.10", false},
                {"bo", "192.0.2.9", false},
                {"ana", "[2001:db8::1]", false},
                {"cy", "[2001:db8::1]", true},
                {"cy", "[2001:db8::2:1]", true}, /* whoever has one address of a /64 has all */
                {"cy", "[2001:db8:0:1::1]", false}};
    struct guesses *g = guesses_new();
    (void)state;
    guess(g, "ana", "192.0.2.9", GUESSES_FREE, 1000);
    guess(g, "cy", "[2001:db8::1]", GUESSES_FREE, 1000);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        bool waits = guesses_wait_ms(g, blob_str(rows[i].who), blob_str(rows[i].from), 1000) > 0;
        if (waits != rows[i].waits) {
            fail_msg("%s from %s", rows[i].who, rows[i].from);
        }
    }
    guesses_free(g);
}

/* Names cost a thief nothing: a flood of them frees him of no wait. */
static void test_a_flood_of_names_ends_no_wait(void **state)
{
    struct guesses *g = guesses_new();
    char name[16];
    (void)state;
    guess(g, "ana", "192.0.2.9", GUESSES_FREE, 1000);
    for (unsigned i = 0; i < 2 * GUESSES_KEPT; i++) {
        (void)snprintf(name, sizeof name, "n%u", i);
        guess(g, name, "192.0.2.9", 1, 1001);
    }
    assert_true(guesses_wait_ms(g, ANA, HERE, 1001) > 0);
    guesses_free(g);
}

static void test_one_address_uses_up_its_own_look_ups_alone(void **state)
{
    struct guesses *g = guesses_new();
    (void)state;
    for (int i = 0; i < LOOKUPS_PER_SECOND; i++) {
        assert_true(guesses_may_look(g, HERE, 5000));
    }
    assert_false(guesses_may_look(g, HERE, 5999));
    assert_true(guesses_may_look(g, blob_str("192.0.2.10"), 5999));
    assert_true(guesses_may_look(g, HERE, 6000));
    guesses_free(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_signature_counts_once),
        cmocka_unit_test(test_a_device_whose_clock_is_ahead_and_asks_often_shuts_nobody_out),
        cmocka_unit_test(test_devices_that_ask_no_more_are_forgotten),
        cmocka_unit_test(test_each_further_guess_waits_twice_as_long),
        cmocka_unit_test(test_guesses_of_others_lock_nobody_out),
        cmocka_unit_test(test_a_flood_of_names_ends_no_wait),
        cmocka_unit_test(test_one_address_uses_up_its_own_look_ups_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
