/* A user whom the provider has deactivated has no access, unless an administrator has enabled that user since, or an alert
 * names the user as the last owner. The model learns only from the results of requests. */
#include "lib/scim_scene.h"

#include "authority/maintenance/alerts.h"

#define ACCOUNTS 3
#define INVITED 3
#define USERS (INVITED + ACCOUNTS)
#define STEPS 150

static const char *const subjects[ACCOUNTS] = {"s0", "s1", "s2"};
/* The first login of an account creates a user with one of the later names. */
static const char *const logins[USERS] = {"u0", "u1", "u2", "ana.b", "ana.b-2", "ana.b-3"};

/* A set of accounts has one bit for each. */
struct model_user {
    struct admin device; /* of the latest login */
    unsigned ever_had, unlinked, overridden;
};

struct coverage {
    unsigned barred, barred_after_unlink, overridden, spared;
};

struct walk {
    struct company c;
    struct prng rng;
    struct model_user users[USERS];
    struct uuid entries[ACCOUNTS];
    unsigned deactivated;
    uint32_t serial;
    size_t user, account; /* of this step */
};

static int administer(struct walk *k, const char *method, const char *json)
{
    return fsm_request(k->c.w, NULL, method, logins[k->user], json);
}

/* --- the provider --- */

static void note_deactivation(struct walk *k)
{
    k->deactivated |= 1u << k->account;
    for (size_t i = 0; i < USERS; i++) {
        k->users[i].overridden &= ~(1u << k->account);
    }
}

static struct uuid provide_entry(struct walk *k)
{
    if (uuid_is_nil(&k->entries[k->account])) {
        k->entries[k->account] = scim_create_user(&k->c, subjects[k->account]);
    }
    return k->entries[k->account];
}

static void activate(struct walk *k)
{
    scim_set_active(&k->c, provide_entry(k), true);
    k->deactivated &= ~(1u << k->account);
}

static void deactivate(struct walk *k)
{
    scim_set_active(&k->c, provide_entry(k), false);
    note_deactivation(k);
}

static void delete_entry(struct walk *k)
{
    scim_delete(&k->c, SCIM_USER, provide_entry(k));
    if (fsm_doc_text(k->c.w, SCIM_RESULT_LAST_OWNER)[0] == '\0') {
        k->entries[k->account] = UUID_NIL;
    }
    note_deactivation(k);
}

/* --- users --- */

/* Takes over the device's key. */
static void adopt_device(struct walk *k, size_t user, struct admin device)
{
    char grant[64];
    pki_key_free(k->users[user].device.key);
    device.login = logins[user];
    k->users[user].device = device;
    (void)snprintf(grant, sizeof grant, "{\"user\":\"%s\",\"resource\":\"db\"}", logins[user]);
    (void)fsm_request(k->c.w, NULL, "grant.create", "", grant); /* it may exist */
}

/* Logs in, or links the account if the device is logged in. Returns the user, or USERS after a refusal. */
static size_t present_token(struct walk *k, struct admin *device)
{
    if (sign_in(&k->c, device, &(struct says){.subject = subjects[k->account]}) != 0) {
        return USERS;
    }
    for (size_t i = 0; i < USERS; i++) {
        if (strcmp(logins[i], fsm_doc_text(k->c.w, "login")) == 0) {
            k->users[i].ever_had |= 1u << k->account;
            k->users[i].unlinked &= ~(1u << k->account);
            return i;
        }
    }
    return USERS;
}

static void log_in_with_sso(struct walk *k)
{
    struct admin device = {.login = ""};
    const size_t user = present_token(k, &device);
    if (user == USERS) {
        pki_key_free(device.key);
        return;
    }
    assert_int_equal(uuid_parse(fsm_doc_text(k->c.w, "id"), &device.device), 0);
    adopt_device(k, user, device);
}

static void link_account(struct walk *k)
{
    if (k->users[k->user].device.key != NULL) {
        (void)present_token(k, &k->users[k->user].device);
    }
}

/* --- administrators, whose requests are refused if they do not suit the state --- */

static void issue_and_use_code(struct walk *k, const char *method)
{
    struct admin device;
    if (scim_log_in_with_code(&k->c, method, logins[k->user], ++k->serial, &device) == 0) {
        adopt_device(k, k->user, device);
    }
}

static void create_code(struct walk *k)
{
    issue_and_use_code(k, "user.code");
}

static void invite(struct walk *k)
{
    k->user %= INVITED;
    issue_and_use_code(k, "user.create");
}

static void reset(struct walk *k)
{
    issue_and_use_code(k, "user.reset");
    k->users[k->user].unlinked = k->user < INVITED ? k->users[k->user].ever_had : 0;
}

static void unlink_accounts(struct walk *k)
{
    if (administer(k, "user.unlink", "{}") == 0 && k->user < INVITED) {
        k->users[k->user].unlinked = k->users[k->user].ever_had;
    }
}

static void disable(struct walk *k)
{
    (void)administer(k, "user.disable", "{}");
}

static void enable(struct walk *k)
{
    if (administer(k, "user.enable", "{}") == 0) {
        k->users[k->user].overridden = k->users[k->user].ever_had & k->deactivated;
    }
}

static void enable_with_code(struct walk *k)
{
    enable(k);
    create_code(k);
}

static void toggle_owner(struct walk *k)
{
    if (administer(k, "user.role_remove", "{\"role\":\"owner\"}") != 0) {
        (void)administer(k, "user.role_add", "{\"role\":\"owner\"}");
    }
}

static void remove_and_readmit(struct walk *k)
{
    char json[64];
    if (administer(k, "user.remove", "{}") == 0) {
        pki_key_free(k->users[k->user].device.key);
        k->users[k->user] = (struct model_user){.ever_had = 0};
    }
    (void)snprintf(json, sizeof json, "{\"login\":\"%s\"}", logins[k->user]);
    (void)fsm_request(k->c.w, NULL, "user.readmit", "", json);
}

static void recreate_provider(struct walk *k)
{
    scim_recreate_provider(&k->c, ++k->serial);
    memset(k->entries, 0, sizeof k->entries);
}

/* --- the property --- */

static bool is_reported_as_last_owner(struct walk *k, const char *login)
{
    static struct findings f;
    f.count = 0;
    alert_find_scim(k->c.w->fsm, k->c.w->now_ms, &f);
    return f.count == 1 && strcmp(f.all[0].kind, "scim_last_owner") == 0 &&
           strcmp(strrchr(f.all[0].title, ' ') + 1, login) == 0;
}

static void check_user(struct walk *k, size_t i, struct coverage *seen)
{
    const struct model_user *u = &k->users[i];
    const unsigned deactivated = u->ever_had & k->deactivated;
    if (deactivated == 0) {
        return;
    }
    const bool connects = fsm_request_lease(k->c.w, &u->device, "db") == 0;
    if ((deactivated & ~u->overridden) == 0) {
        seen->overridden += connects;
    } else if (is_reported_as_last_owner(k, logins[i])) {
        seen->spared += connects;
    } else if (connects || scim_is_user_active(&k->c, logins[i])) {
        fail_msg("the deactivated user %s has access", logins[i]);
    } else {
        seen->barred++;
        seen->barred_after_unlink += (deactivated & ~u->unlinked) == 0;
    }
}

static void run_walk(struct fsm_world *w, uint64_t seed, struct coverage *seen)
{
    static void (*const steps[])(struct walk *) = {
        activate,
        activate,
        activate,
        deactivate,
        deactivate,
        delete_entry,
        log_in_with_sso,
        link_account,
        link_account,
        link_account,
        create_code,
        invite,
        reset,
        reset,
        unlink_accounts,
        disable,
        enable,
        enable_with_code,
        enable_with_code,
        toggle_owner,
        toggle_owner,
        remove_and_readmit,
        recreate_provider,
    };
    struct walk k = {.serial = 1};
    print_message("RAP_SEED=%llu\n", (unsigned long long)seed);
    prng_seed(&k.rng, seed);
    scim_scene_begin(&k.c, w);
    for (size_t i = 0; i < INVITED; i++) {
        k.user = k.account = i;
        invite(&k);
        link_account(&k);
    }
    toggle_owner(&k);
    for (size_t step = 0; step < STEPS; step++) {
        w->now_ms += 2000;
        k.user = prng_below(&k.rng, step % 2 == 0 ? INVITED : USERS);
        k.account = prng_below(&k.rng, ACCOUNTS);
        steps[prng_below(&k.rng, ARRAY_SIZE(steps))](&k);
        while (scim_has_due_deactivation(w->fsm)) {
            scim_expire(&k.c);
        }
        for (size_t i = 0; i < USERS; i++) {
            check_user(&k, i, seen);
        }
    }
    for (size_t i = 0; i < USERS; i++) {
        pki_key_free(k.users[i].device.key);
    }
    end(&k.c);
}

static void test_a_deactivated_user_has_no_access_unless_enabled_by_name(void **state)
{
    const char *chosen = getenv("RAP_SEED");
    const uint64_t first = chosen == NULL ? 1 : strtoull(chosen, NULL, 10);
    const uint64_t count = getenv("RAP_TEST_FULL") == NULL ? 3 : 60;
    struct coverage seen = {0};
    for (uint64_t seed = first; seed < first + count; seed++) {
        assert_int_equal(fsm_setup(state), 0);
        run_walk(*state, seed, &seen);
        assert_int_equal(fsm_teardown(state), 0);
    }
    print_message("checks: %u barred, %u of them after an unlink, %u overridden, %u spared\n",
                  seen.barred, seen.barred_after_unlink, seen.overridden, seen.spared);
    assert_true(chosen != NULL ||
                (seen.barred_after_unlink > 0 && seen.overridden > 0 && seen.spared > 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_deactivated_user_has_no_access_unless_enabled_by_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
