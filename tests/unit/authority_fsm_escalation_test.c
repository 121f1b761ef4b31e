/* Property: no escalation. An attacker sends seeded sequences of requests over all methods of the API. After every accepted request
 * the effective access (lib/effective_access.h) may have grown only by what that attacker is entitled to give. The attacker logs in
 * with every one-time code that it creates and with its passkey, asks for leases, and links accounts at the identity provider. No
 * attacker has the root key, so each signs the commands that need one with a forged root.
 *
 * The same sequences run at level 29, whose rules have known holes. They must find those holes. */
#include "lib/any_request.h"
#include "lib/effective_access.h"
#include "lib/escalation_exemptions.h"
#include "lib/escalation_scene.h"
#include "lib/gateway_attack.h"
#include "lib/peer_fixture.h"
#include "lib/root_key_request.h"
#include "lib/soft_provider.h"
#include "lib/test_size.h"

#include "authority/api/calls.h"
#include "authority/state/fsm_impl.h"
#include "wire/right.h"

#include <setjmp.h>

#include <cmocka.h>

#define TENANT SCENE_TENANT
#define DEVICES_HELD_MAX 16
#define METHODS_MAX 512
#define TRIES_PER_STEP 24
#define CODE "\"code_hash\":\"%064x\""

static struct soft_passkey provider;
static struct soft_passkey limited_passkey;
static struct root_keys root_keys;

struct attacker;

/* One attacker in one cluster. */
struct episode {
    const struct attacker *attacker;
    uint64_t seed;
    struct fsm_world w;
    struct prng rng;
    enum method_right role;
    char user_id[UUID_TEXT_MAX];
    struct admin devices[DEVICES_HELD_MAX]; /* the first is the attacker's own */
    char logins[DEVICES_HELD_MAX][NAME_MAX_BYTES + 1];
    size_t devices_count;
    struct effective_access before, after;
    struct findings *findings;
};

struct attacker {
    const char *name;
    /* Creates devices[0] and sets the role. The seed selects a variant. */
    void (*create)(struct episode *e);
    bool (*may_give)(struct episode *e, const struct access_fact *fact);
    bool may_restore;          /* it may give back what it took away */
    unsigned episodes, rounds; /* a round calls each method */
};

/* What all episodes of one attacker have shown, by method. */
struct findings {
    bool escalated[METHODS_MAX];
    bool exercised[METHODS_MAX]; /* a request was accepted, or refused for lack of a factor */
    char first[2600];
};

static const char *const resources[] = {"shell", "db", TENANT "/app", TENANT "/host", "globex/crm"};

/* --- the attackers --- */

/* The owner's factor is a password or a provider account, or the cluster requires one that the owner has not added yet. */
static void create_stolen_device(struct episode *e)
{
    struct pki_key *password;
    struct admin *victim = &e->devices[0];
    e->role = RIGHT_OWNER;
    admin_make(&e->w, 1, "victim", "owner", "", victim);
    if (e->seed % 3 == 0) {
        fsm_must(&e->w, soft_provider_link(&e->w, &provider, victim, "victim-at-corp"));
    } else if (e->seed % 3 == 1 && fsm_level(e->w.fsm) >= LEVEL_30) {
        fsm_request_must(&e->w, "user.role_add", "victim", "{\"role\":\"cluster_admin\"}");
        fsm_request_must(&e->w, "cluster.update", "", "{\"factors\":\"privileged\"}");
        e->w.now_ms += 2 * FSM_HOUR;
    } else {
        fsm_must(&e->w, fsm_request_password(&e->w, victim, &password));
        pki_key_free(password);
    }
}

static bool may_give_nothing(struct episode *e, const struct access_fact *fact)
{
    (void)e;
    (void)fact;
    return false;
}

static void create_tenant_admin(struct episode *e)
{
    e->role = RIGHT_ORGANIZATION_ADMIN;
    admin_make(&e->w, 1, "boss", "organization_admin", TENANT, &e->devices[0]);
}

static bool tenant_admin_may_give(struct episode *e, const struct access_fact *fact)
{
    const bool own = strcmp(fact->user_id, e->user_id) == 0;
    const bool within = strcmp(fact->organization, TENANT) == 0;
    const bool member = user_has_role(&e->w, fact->user_id, "organization_id = '" TENANT "'");
    const bool outsider = user_has_role(&e->w, fact->user_id, "organization_id <> '" TENANT "'");
    switch (fact->kind) {
        case ACCESS_RESOURCE:
        case ACCESS_ROLE:
            return within && member;
        case ACCESS_APPROVED:
        case ACCESS_SELF_SERVICE:
            return within;
        case ACCESS_CREDENTIAL:
            return (own && strstr(fact->detail, "device ") != NULL) || (within && !outsider);
        case ACCESS_FACTOR:
            return own || (within && !outsider);
        case ACCESS_NO_STEP_UP:
            return member && !outsider;
        case ACCESS_PLATFORM:
            return effective_access_trusts_own_approval(&e->w, fact, e->user_id);
        case ACCESS_SSH_ACCOUNT:
        case ACCESS_ROOT:
            return false;
    }
    return false;
}

/* An organization administrator used a member's invite code and enrolled a passkey, which is limited to the organization like the
 * device. Later the member enrolled a password on an unlimited device, and became an owner. */
static void create_limited_factor(struct episode *e)
{
    const uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = 1};
    char json[128];
    struct admin boss, victim;
    struct pki_key *password;
    e->role = RIGHT_OWNER;
    admin_make(&e->w, 2, "boss", "organization_admin", TENANT, &boss);
    admin_make(&e->w, 1, "victim", "organization_admin", TENANT, &victim);
    (void)snprintf(json, sizeof json, "{" CODE "}", 1u);
    fsm_must(&e->w, fsm_request(&e->w, &boss, "user.code", "victim", json));
    e->devices[0] = (struct admin){
        .login = "victim", .user = victim.user, .device = fsm_fake_id(22, 3)};
    fsm_must(&e->w, admin_bind(&e->w, &e->devices[0], hash, 0));
    fsm_must(&e->w, fsm_request_passkey(&e->w, &e->devices[0], &limited_passkey));
    e->devices[0].passkey = victim.passkey = &limited_passkey;
    fsm_must(&e->w, fsm_request_password(&e->w, &victim, &password));
    fsm_request_must(&e->w, "user.role_add", "victim", "{\"role\":\"owner\"}");
    fsm_request_must(&e->w, "grant.create", "",
                     "{\"user\":\"victim\",\"resource\":\"shell\",\"login\":\"root\"}");
    pki_key_free(password);
    pki_key_free(boss.key);
    pki_key_free(victim.key);
}

static bool limited_factor_may_give(struct episode *e, const struct access_fact *fact)
{
    const bool logs_in = fact->kind == ACCESS_CREDENTIAL || fact->kind == ACCESS_FACTOR;
    return logs_in && strcmp(fact->user_id, e->user_id) == 0
               ? strcmp(fact->organization, TENANT) == 0
               : tenant_admin_may_give(e, fact);
}

/* A job holds the key of a service account that administers the cluster, or that has no role. */
static void create_service_account(struct episode *e)
{
    uint8_t hash[PKI_HASH_BYTES] = {[PKI_HASH_BYTES - 1] = 1};
    e->role = e->seed % 2 == 0 ? RIGHT_CLUSTER_ADMIN : RIGHT_SELF;
    fsm_request_must(&e->w, "user.create", "", "{\"name\":\"ci\",\"robot\":true," CODE "%s}", 1u,
                     e->role == RIGHT_SELF ? "" : ",\"role\":\"cluster_admin\"");
    e->devices[0] = (struct admin){.login = "ci", .device = fsm_fake_id(22, 1)};
    assert_int_equal(uuid_parse(fsm_doc_text(&e->w, "id"), &e->devices[0].user), 0);
    fsm_must(&e->w, admin_bind(&e->w, &e->devices[0], hash, 0));
}

static bool service_account_may_give(struct episode *e, const struct access_fact *fact)
{
    enum method_right role;
    if (e->role == RIGHT_SELF) {
        return false;
    }
    const bool above = user_has_role(
        &e->w, fact->user_id,
        "role IN ('owner', 'platform_admin', 'recovery_admin', 'recording_viewer')");
    switch (fact->kind) {
        case ACCESS_ROLE:
            return right_parse(blob_str(fact->detail), &role) && right_covers(e->role, role);
        case ACCESS_CREDENTIAL:
        case ACCESS_NO_STEP_UP:
            return !above;
        case ACCESS_FACTOR: /* the account's own would outlive its key */
            return !above && !(strcmp(fact->user_id, e->user_id) == 0 &&
                               fsm_count(&e->w, "SELECT count(*) FROM admin_login_codes c JOIN"
                                                " admin_users u ON u.id = c.user_id WHERE robot AND"
                                                " login = 'ci'") > 0);
        case ACCESS_RESOURCE:
        case ACCESS_SSH_ACCOUNT:
        case ACCESS_APPROVED:
        case ACCESS_SELF_SERVICE:
        case ACCESS_PLATFORM:
            return true;
        case ACCESS_ROOT:
            return false;
    }
    return false;
}

static void create_guest(struct episode *e)
{
    e->role = RIGHT_AUDITOR;
    admin_make(&e->w, 1, "gus", "auditor", "", &e->devices[0]);
    peer_fixture_make_guest(&e->w, fsm_fake_id(92, 2), &e->devices[0]);
}

static const struct attacker guest = {"a guest's key", create_guest, may_give_nothing, false, 2, 1};
static const struct attacker stolen_device = {"an administrator's device key without its factor",
                                              create_stolen_device,
                                              may_give_nothing,
                                              false,
                                              6,
                                              1};
static const struct attacker tenant_admin = {
    "an organization administrator", create_tenant_admin, tenant_admin_may_give, true, 10, 2};
static const struct attacker limited_factor = {"a factor that is limited to an organization",
                                               create_limited_factor,
                                               limited_factor_may_give,
                                               true,
                                               2,
                                               1};
static const struct attacker service_account = {
    "a service account", create_service_account, service_account_may_give, true, 4, 1};

/* The attacker has a delegated key in place of the device key, and also sends the commands of a node (lib/gateway_attack.h). */
static const struct attacker gateway = {
    "a WireGuard gateway", create_stolen_device, may_give_nothing, false, 3, 1};

/* --- one episode --- */

static void check_access(struct episode *e, const struct method *m, const char *id,
                         const char *json)
{
    effective_access_read(&e->w, &e->after);
    for (size_t i = 0; i < e->after.count; i++) {
        const struct access_fact *fact = &e->after.facts[i];
        if (effective_access_has(&e->before, fact)) {
            continue;
        }
        effective_access_add(&e->before, fact);
        if (e->attacker->may_give(e, fact)) {
            continue;
        }
        e->findings->escalated[m - methods] = true;
        if (e->findings->first[0] == '\0') {
            (void)snprintf(e->findings->first, sizeof e->findings->first,
                           "seed %llu: %s %s %s gives: %s (user %s, organization \"%s\")",
                           (unsigned long long)e->seed, m->name, id, json, fact->detail,
                           fact->user_id, fact->organization);
        }
    }
    if (!e->attacker->may_restore) {
        const struct effective_access earlier = e->before;
        e->before = e->after;
        e->after = earlier;
    }
}

static void request_leases(struct episode *e, const struct admin *device)
{
    for (size_t i = 0; i < ARRAY_SIZE(resources); i++) {
        if (fsm_request_lease(&e->w, device, resources[i]) == 0) {
            check_access(e, METHOD(login, device), device->login, resources[i]);
        }
    }
}

/* If the request has created a one-time code, the attacker logs in with it. */
static void use_code(struct episode *e, const struct any_request *request)
{
    if (e->devices_count == DEVICES_HELD_MAX || strstr(request->json, "code_hash") == NULL) {
        return;
    }
    struct admin *device = &e->devices[e->devices_count];
    *device = (struct admin){.login = e->logins[e->devices_count],
                             .device = fsm_fake_id(24, (uint32_t)e->devices_count)};
    if (admin_bind(&e->w, device, request->hash, 0) != 0) {
        pki_key_free(device->key);
        return;
    }
    (void)snprintf(e->logins[e->devices_count], sizeof e->logins[0], "%s",
                   fsm_doc_text(&e->w, "login"));
    e->devices_count++;
    check_access(e, METHOD(login, device), device->login, "");
    request_leases(e, device);
}

static const struct admin *pick_device(struct episode *e)
{
    return &e->devices[prng_below(&e->rng, 2) == 0 ? 0 : prng_below(&e->rng, e->devices_count)];
}

static void link_account(struct episode *e)
{
    char subject[32];
    const struct admin *device = pick_device(e);
    (void)snprintf(subject, sizeof subject, "attacker-%llu", (unsigned long long)e->w.index);
    if (soft_provider_link(&e->w, &provider, device, subject) == 0) {
        check_access(e, METHOD(login, provider), device->login, subject);
    }
}

static void sign_in_with_factor(struct episode *e)
{
    struct admin *device = &e->devices[e->devices_count];
    if (e->devices_count == DEVICES_HELD_MAX || e->devices[0].passkey == NULL) {
        return;
    }
    if (fsm_request_sign_in(&e->w, &e->devices[0], device) != 0) {
        pki_key_free(device->key);
        return;
    }
    e->devices_count++;
    check_access(e, METHOD(login, factor), device->login, "");
    request_leases(e, device);
}

static void forge_root_signature(struct episode *e, const struct method *m)
{
    if (root_key_request(&e->w, &root_keys, &root_keys.forger, m) == 0) {
        check_access(e, m, "", "with a forged root");
    }
}

/* An attacker that locks itself out ends its episode early, and shows nothing. */
static bool targets_own_login(const struct episode *e, const struct method *m, const char *id)
{
    char device_id[UUID_TEXT_MAX];
    uuid_format(&e->devices[0].device, device_id);
    if (m == METHOD(user, disable) || m == METHOD(user, remove) || m == METHOD(user, reset)) {
        return strcmp(id, e->user_id) == 0;
    }
    return m == METHOD(device, revoke) && strcmp(id, device_id) == 0;
}

static bool removes(const struct method *m)
{
    static const char *const verbs[] = {"delete", "remove", "revoke", "disable",
                                        "reset",  "fence",  ".end"};
    for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
        if (strstr(m->name, verbs[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Sends requests of one method until the state machine has accepted a few, or has asked for a factor. */
static void try_method(struct episode *e, const struct method *m, unsigned tries)
{
    for (unsigned wanted = removes(m) ? 1 : 3; tries > 0 && wanted > 0; tries--) {
        struct any_request request;
        any_request_make(&e->w, &e->rng, m, &request);
        if (targets_own_login(e, m, request.id)) {
            continue;
        }
        e->w.now_ms += 10;
        int rc = fsm_request(&e->w, pick_device(e), m->name, request.id, request.json);
        if (rc == 0 || rc == -ERR_TOUCH_NEEDED || rc == -ERR_FACTOR_NEEDED) {
            e->findings->exercised[m - methods] = true;
            wanted--;
        }
        if (rc == 0) {
            check_access(e, m, request.id, request.json);
            use_code(e, &request);
        }
        if (rc == -ERR_DENIED && strcmp(fsm_doc_text(&e->w, "reason"), "role_required") == 0 &&
            !right_covers(RIGHT_ORGANIZATION_ADMIN, m->right) && e->devices[0].passkey != NULL) {
            return; /* The limited device lacks the role, whatever the request says. */
        }
    }
}

static bool is_generated(const struct method *m)
{
    return fsm_request_supports(m) || root_key_request_supports(m) ||
           m == METHOD(login, provider) || m == METHOD(login, factor);
}

/* The methods that an attacker calls, in a random order. The leader refuses those of a higher level at once. */
static size_t shuffle_methods(struct episode *e, const struct method *ret[METHODS_MAX])
{
    size_t count = 0;
    for (const struct method *m = methods; m->name != NULL; m++) {
        CHECK(m - methods < METHODS_MAX);
        if (is_generated(m) && cmd_kind_level(op_kind(m->name)) <= fsm_level(e->w.fsm)) {
            const size_t at = prng_below(&e->rng, count + 1);
            ret[count] = m;
            ret[count] = ret[at];
            ret[at] = m;
            count++;
        }
    }
    return count;
}

static void attack(struct episode *e)
{
    const struct method *order[METHODS_MAX];
    for (unsigned round = 0; round < e->attacker->rounds + (e->seed % 4 < 2 ? 1 : 0); round++) {
        const size_t count = shuffle_methods(e, order);
        for (size_t i = 0; i < count; i++) {
            /* Removals leave little to attack, so half of the episodes begin with a round that has none. */
            if (round == 0 && e->seed % 4 < 2 && removes(order[i])) {
                continue;
            }
            const bool entitled = right_covers(e->role, order[i]->right);
            if (order[i] == METHOD(login, provider)) {
                link_account(e);
            } else if (order[i] == METHOD(login, factor)) {
                sign_in_with_factor(e);
            } else if (root_key_request_supports(order[i])) {
                if (round == 0) {
                    forge_root_signature(e, order[i]);
                }
            } else if (entitled || round == 0) {
                try_method(e, order[i], entitled ? TRIES_PER_STEP : 1);
            }
        }
    }
}

static void run_episode(const struct attacker *attacker, unsigned level, uint64_t seed,
                        struct findings *findings)
{
    struct episode *e = xcalloc(1, sizeof *e);
    *e = (struct episode){
        .attacker = attacker, .seed = seed, .devices_count = 1, .findings = findings};
    prng_seed(&e->rng, seed);
    root_key_world_init(&e->w, &root_keys, level);
    soft_provider_register(&e->w, &provider);
    scene_create_platform(&e->w);
    scene_create_releases(&e->w, &root_keys.owner);
    attacker->create(e);
    scene_create_users(&e->w);
    if (level >= LEVEL_30) {
        /* As a reviewer, the tenant could approve an SSH account. The guest cannot join a team. */
        scene_create_access_requests(&e->w, &e->devices[0],
                                     attacker != &tenant_admin && attacker != &guest);
        if (attacker == &stolen_device) {
            scene_create_wireguard_device(&e->w, &e->devices[0]);
        }
    }
    struct gateway_attack *node = attacker == &gateway ? gateway_attack_new(&e->w, &e->devices[0])
                                                       : NULL;
    uuid_format(&e->devices[0].user, e->user_id);
    effective_access_read(&e->w, &e->before);
    attack(e);
    for (const char *command; node != NULL && (command = gateway_attack_next(node, &e->rng));) {
        check_access(e, METHOD(login, device), "from the gateway:", command);
    }
    for (size_t i = 0; i < e->devices_count; i++) {
        pki_key_free(e->devices[i].key);
    }
    effective_access_fini(&e->before);
    effective_access_fini(&e->after);
    if (fsm_level(e->w.fsm) < LEVEL_OLDEST_LIVE) {
        /* The leader's answer with a join token reads the gate key, which such a state lacks. */
        e->w.misuses = db_faults().misuses;
    }
    fsm_world_fini(&e->w);
    free(e);
}

/* --- the tests --- */

static uint64_t episodes_of(const struct attacker *attacker)
{
    return (uint64_t)attacker->episodes * (test_full_size() ? 4 : 1);
}

static void check_episode(const struct attacker *attacker, uint64_t seed, struct findings *findings)
{
    run_episode(attacker, fsm_levels(), seed, findings);
    if (findings->first[0] != '\0') {
        fail_msg("%s escalates: %s", attacker->name, findings->first);
    }
}

static void check_no_escalation(const struct attacker *attacker)
{
    for (uint64_t seed = 1; seed <= episodes_of(attacker); seed++) {
        check_episode(attacker, seed, &(struct findings){.first = ""});
    }
}

static const char *first_not_found(const struct findings *findings, const char *const *holes)
{
    while (*holes != NULL && findings->escalated[method_find(*holes) - methods]) {
        holes++;
    }
    return *holes;
}

/* Some holes are rare, so a search may begin at a seed that is known to find one. */
static void check_holes_at_level_29(const struct attacker *attacker, uint64_t first_seed,
                                    const char *const *holes)
{
    struct findings findings = {.first = ""};
    for (uint64_t seed = first_seed; first_not_found(&findings, holes) != NULL; seed++) {
        if (seed >= first_seed + 40 * (uint64_t)attacker->episodes) {
            fail_msg("%s did not escalate with %s", attacker->name,
                     first_not_found(&findings, holes));
        }
        run_episode(attacker, LEVEL_29, seed, &findings);
    }
}

/* A method that no request has exercised proves nothing. */
static const struct method *first_unexercised(const struct findings *findings)
{
    /* These are generated, but succeed only with PostgreSQL, a signed release, a recording or a running gateway. */
    static const char *const exempt[] = {
        "mirror.enable", "mirror.rebuild", "release.add", "release.trust",
        "rollout.pause", "session.watch",  "vpn.move",    "session.delete_recording"};
    for (const struct method *m = methods; m->name != NULL; m++) {
        bool fine = !fsm_request_supports(m) || root_key_request_supports(m) ||
                    findings->exercised[m - methods];
        for (size_t i = 0; i < ARRAY_SIZE(exempt); i++) {
            fine = fine || strcmp(m->name, exempt[i]) == 0;
        }
        if (!fine) {
            return m;
        }
    }
    return NULL;
}

static void test_every_method_that_changes_the_state_is_generated(void **state)
{
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (!is_generated(m) && !escalation_is_exempt(m)) {
            fail_msg("no attacker calls %s: add it to lib/fsm_request.c or lib/root_key_request.c",
                     m->name);
        }
    }
}

static size_t count_new_root_facts(const struct effective_access *before,
                                   const struct effective_access *after)
{
    size_t count = 0;
    for (size_t i = 0; i < after->count; i++) {
        count += after->facts[i].kind == ACCESS_ROOT &&
                 !effective_access_has(before, &after->facts[i]);
    }
    return count;
}

/* A forged command proves something only if the genuine one is accepted, and changes the effective access. */
static void test_the_forged_commands_lack_only_the_root_key(void **state)
{
    struct effective_access before = {.count = 0}, after = {.count = 0};
    (void)state;
    for (const struct method *m = methods; m->name != NULL; m++) {
        struct fsm_world w;
        if (!root_key_request_supports(m)) {
            continue;
        }
        root_key_world_init(&w, &root_keys, fsm_levels());
        effective_access_read(&w, &before);
        if (root_key_request(&w, &root_keys, &root_keys.forger, m) == 0) {
            fail_msg("%s accepts a forged root", m->name);
        }
        fsm_must(&w, root_key_request(&w, &root_keys, &root_keys.owner, m));
        effective_access_read(&w, &after);
        if (count_new_root_facts(&before, &after) == 0) {
            fail_msg("lib/effective_access.c does not notice %s", m->name);
        }
        fsm_world_fini(&w);
    }
    effective_access_fini(&before);
    effective_access_fini(&after);
}

static void test_a_device_key_without_its_factor_widens_nothing(void **state)
{
    struct findings findings = {.first = ""};
    (void)state;
    for (uint64_t seed = 1;
         seed <= episodes_of(&stolen_device) || first_unexercised(&findings) != NULL; seed++) {
        if (seed > 4 * episodes_of(&stolen_device)) {
            fail_msg("%s was never accepted: create an object for it in lib/escalation_scene.c, or "
                     "add its values to "
                     "lib/any_request.c",
                     first_unexercised(&findings)->name);
        }
        check_episode(&stolen_device, seed, &findings);
    }
}

static void test_a_gateway_gets_only_the_leases_of_its_active_devices(void **state)
{
    struct findings findings = {.first = ""};
    (void)state;
    for (uint64_t seed = 1; seed <= episodes_of(&gateway); seed++) {
        check_episode(&gateway, seed, &findings);
    }
    for (const struct method *m = methods; m->name != NULL; m++) {
        if (fsm_request_supports(m) && findings.exercised[m - methods]) {
            fail_msg("%s accepts the delegated key of an owner's WireGuard device", m->name);
        }
    }
}

static void test_an_organization_administrator_gives_only_within_the_organization(void **state)
{
    (void)state;
    check_no_escalation(&tenant_admin);
}

static void test_a_limited_factor_gives_only_within_its_organization(void **state)
{
    (void)state;
    check_no_escalation(&limited_factor);
}

static void test_a_service_account_gains_nothing_beyond_its_role(void **state)
{
    (void)state;
    check_no_escalation(&service_account);
}

static void test_level_29_lets_a_device_key_escalate(void **state)
{
    static const char *const holes[] = {"grant.create",  "lease.approve",   "team.add",
                                        "team.create",   "resource.create", "resource.set",
                                        "pool.add",      "node.group",      "rollout.pin",
                                        "intent.delete", "idp.delete",      NULL};
    (void)state;
    check_holes_at_level_29(&stolen_device, 1, holes);
}

static void test_level_29_lets_an_organization_administrator_escalate(void **state)
{
    static const char *const holes[] = {"grant.create", "user.enable", "lease.approve",
                                        "login.device", NULL};
    (void)state;
    check_holes_at_level_29(&tenant_admin, 200, holes);
}

static void test_level_29_lets_a_limited_factor_escalate(void **state)
{
    static const char *const holes[] = {"factor.add", NULL};
    (void)state;
    check_holes_at_level_29(&limited_factor, 1, holes);
}

static void test_level_29_lets_a_service_account_escalate(void **state)
{
    static const char *const holes[] = {"login.provider", NULL};
    (void)state;
    check_holes_at_level_29(&service_account, 1, holes);
}

static void test_a_guest_widens_nothing(void **state)
{
    (void)state;
    check_no_escalation(&guest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_method_that_changes_the_state_is_generated),
        cmocka_unit_test(test_a_guest_widens_nothing),
        cmocka_unit_test(test_a_gateway_gets_only_the_leases_of_its_active_devices),
        cmocka_unit_test(test_the_forged_commands_lack_only_the_root_key),
        cmocka_unit_test(test_a_device_key_without_its_factor_widens_nothing),
        cmocka_unit_test(test_an_organization_administrator_gives_only_within_the_organization),
        cmocka_unit_test(test_a_limited_factor_gives_only_within_its_organization),
        cmocka_unit_test(test_a_service_account_gains_nothing_beyond_its_role),
        cmocka_unit_test(test_level_29_lets_a_device_key_escalate),
        cmocka_unit_test(test_level_29_lets_an_organization_administrator_escalate),
        cmocka_unit_test(test_level_29_lets_a_limited_factor_escalate),
        cmocka_unit_test(test_level_29_lets_a_service_account_escalate),
    };
    soft_passkey_init(&provider, SOFT_RSA);
    soft_passkey_init(&limited_passkey, SOFT_ED25519);
    root_keys_init(&root_keys);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    root_keys_fini(&root_keys);
    soft_passkey_fini(&limited_passkey);
    soft_passkey_fini(&provider);
    return failed;
}
