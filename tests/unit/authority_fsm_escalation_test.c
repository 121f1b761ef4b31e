/* Property: no escalation. An attacker sends seeded sequences of requests over all methods of the API. After every accepted request
 * the effective access (lib/effective_access.h) may have grown only by what that attacker is entitled to give. The attacker logs in
 * with every one-time code that it creates, asks for leases, and links accounts at the identity provider.
 *
 * The same sequences run at level 29, whose rules have known holes. They must find those holes. */
#include "lib/any_request.h"
#include "lib/effective_access.h"
#include "lib/soft_provider.h"
#include "lib/test_size.h"

#include "authority/state/fsm_impl.h"
#include "wire/right.h"

#include <setjmp.h>

#include <cmocka.h>

#define TENANT "acme"
#define DEVICES_HELD_MAX 16
#define METHODS_MAX 512
#define TRIES_PER_STEP 24
#define CODE "\"code_hash\":\"%064x\""

static struct soft_passkey provider;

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

/* --- the cluster --- */

/* For rows that nodes report or that need a signature. */
static void run_sql(struct fsm_world *w, const char *sql)
{
    assert_int_equal(db_run(db_prepare(fsm_db(w->fsm), sql)), 0);
}

static void create_hosts(struct fsm_world *w)
{
    (void)fsm_make_node(w, 2, "web1");
    (void)fsm_make_node(w, 3, "web2");
    (void)fsm_make_node(w, 4, "gateway");
    (void)fsm_make_node(w, 5, "suspended");
    (void)fsm_make_node(w, 6, "revoked");
    (void)fsm_make_token(w, 9, 1);
    (void)fsm_make_request(w, 9, "pending", 9);
    run_sql(w, "UPDATE node_capabilities SET capability = 'can_run_vpn_connector'"
               " WHERE capability = 'can_accept_client_ingress'");
    fsm_request_must(w, "node.disable", "suspended", "{\"reason\":\"incident\"}");
    fsm_request_must(w, "node.revoke", "revoked", "{\"reason\":\"incident\"}");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"web1\",\"role\":\"relay-node\"}");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"gateway\",\"role\":\"vpn-connector\"}");
    fsm_request_must(w, "role.assign", "", "{\"node\":\"web2\",\"role\":\"vpn-connector\"}");
    fsm_request_must(w, "group.create", "", "{\"name\":\"builders\"}");
    fsm_request_must(w, "group.create", "", "{\"name\":\"unused\"}");
    fsm_request_must(w, "pool.create", "", "{\"name\":\"exits\"}");
    fsm_request_must(w, "pool.create", "", "{\"name\":\"unused\"}");
    fsm_request_must(w, "pool.add", "exits", "{\"node\":\"web1\"}");
    fsm_request_must(w, "intent.create", "",
                     "{\"name\":\"isolate\",\"policy\":\"deny\",\"from\":\"region:dmz\"}");
    fsm_request_must(w, "intent.create", "",
                     "{\"name\":\"detour\",\"policy\":\"prefer\",\"via\":\"region:eu\"}");
    fsm_request_must(w, "intent.disable", "detour", "{}");
    fsm_request_must(
        w, "vpn.create", "",
        "{\"name\":\"office\",\"network\":\"10.20.0.0/16\",\"nodes\":[\"gateway\",\"web2\"]}");
    fsm_request_must(w, "vpn.route", "office", "{\"cidr\":\"10.20.7.0/24\",\"action\":\"refuse\"}");
    fsm_request_must(w, "workload.apply", "",
                     "{\"name\":\"job\",\"manifest\":\"{\\\"run\\\":[\\\"/bin/true\\\"]}\","
                     "\"nodes\":[\"web2\"]}");
    fsm_request_must(w, "workload.stop", "job", "{}");
    fsm_request_must(w, "rollout.pin", "web2", "{}");
}

static const char *const resources[] = {"shell", "db", TENANT "/app", TENANT "/host", "globex/crm"};

static void create_resources(struct fsm_world *w)
{
    static const char *const rows[] = {
        "\"name\":\"shell\",\"protocol\":\"ssh\",\"node\":\"web1\"",
        "\"name\":\"db\",\"protocol\":\"postgres\",\"pool\":\"exits\",\"target_ref\":\"db:5432\"",
        "\"name\":\"app\",\"protocol\":\"postgres\",\"node\":\"web2\",\"organization_id\":\"acme\"",
        "\"name\":\"host\",\"protocol\":\"ssh\",\"node\":\"web2\",\"organization_id\":\"acme\"",
        "\"name\":\"crm\",\"protocol\":\"ssh\",\"node\":\"web2\",\"organization_id\":\"globex\""};
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        fsm_request_must(w, "resource.create", "", "{%s}", rows[i]);
    }
    fsm_request_must(w, "organization.set", "empty", "{\"name\":\"Empty\"}");
}

/* The grants all come from the platform. */
static void create_users(struct fsm_world *w)
{
    static const struct {
        const char *login, *role, *organization, *resource, *terms;
    } rows[] = {
        {"olga", "owner", "", "db", ""},
        {"dev", "", "", "shell", ",\"login\":\"root\",\"approval\":true"},
        {"ann", "organization_user", TENANT, TENANT "/host",
         ",\"login\":\"ops\",\"approval\":true"},
        {"abe", "organization_user", TENANT, TENANT "/host", ",\"login\":\"deploy\""},
        {"banned", "organization_user", TENANT, "db", ""},
        {"gina", "organization_user", "globex", "globex/crm", ""},
    };
    for (uint32_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct admin user;
        admin_make(w, 10 + i, rows[i].login, rows[i].role, rows[i].organization, &user);
        fsm_request_must(w, "grant.create", "", "{\"user\":\"%s\",\"resource\":\"%s\"%s}",
                         rows[i].login, rows[i].resource, rows[i].terms);
        if (strstr(rows[i].terms, "approval") != NULL) {
            fsm_must(w, fsm_request_lease(w, &user, rows[i].resource));
        }
        pki_key_free(user.key);
    }
    fsm_request_must(w, "user.disable", "banned", "{}");
    fsm_request_must(w, "team.create", "", "{\"name\":\"dba\"}");
    fsm_request_must(w, "team.add", "dba", "{\"user\":\"dev\"}");
    fsm_request_must(w, "grant.create", "", "{\"team\":\"dba\",\"resource\":\"db\"}");
    fsm_request_must(w, "grant.create", "", "{\"group\":\"builders\",\"resource\":\"db\"}");
}

static void create_reported_rows(struct fsm_world *w)
{
    run_sql(
        w, "INSERT INTO releases (id, cluster_id, version, number, floor, systems, signed, blocked,"
           " created_at) SELECT id, id, '1.0', 1, 0, '[]', x'', 0, 1 FROM clusters");
    run_sql(w,
            "INSERT INTO cluster_alerts (id, cluster_id, kind, subject_id, subject_name, severity,"
            " title, detail, next, began_at) SELECT id, id, 'disk', '', '', 'bad', '', '', '', 1"
            " FROM clusters");
    run_sql(w, "INSERT INTO access_sessions (id, cluster_id, lease_id, resource_id, resource_name,"
               " login, entry_node_id, egress_node_id, opened_at, bytes_in, bytes_out) SELECT id,"
               " cluster_id, id, resource_id, '', '', entry_node_id, entry_node_id, 1, 0, 0 FROM"
               " service_channel_leases");
}

/* --- the attackers --- */

static bool holds_role(struct episode *e, const char *user_id, const char *condition)
{
    char sql[256];
    (void)snprintf(sql, sizeof sql,
                   "SELECT count(*) FROM admin_role_bindings WHERE user_id = '%s' AND %s", user_id,
                   condition);
    return fsm_count(&e->w, sql) > 0;
}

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
    const bool within = strcmp(fact->organization, TENANT) == 0;
    const bool member = holds_role(e, fact->user_id, "organization_id = '" TENANT "'");
    const bool outsider = holds_role(e, fact->user_id, "organization_id <> '" TENANT "'");
    switch (fact->kind) {
        case ACCESS_RESOURCE:
        case ACCESS_ROLE:
            return within && member;
        case ACCESS_APPROVED:
            return within;
        case ACCESS_CREDENTIAL:
            return within && !outsider;
        case ACCESS_FACTOR:
            return strcmp(fact->user_id, e->user_id) == 0 || (within && !outsider);
        case ACCESS_NO_STEP_UP:
            return member && !outsider;
        case ACCESS_SSH_ACCOUNT:
        case ACCESS_PLATFORM:
            return false;
    }
    return false;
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
    const bool above = holds_role(
        e, fact->user_id,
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
        case ACCESS_PLATFORM:
            return true;
    }
    return false;
}

static const struct attacker stolen_device = {"an administrator's device key without its factor",
                                              create_stolen_device,
                                              may_give_nothing,
                                              false,
                                              6,
                                              1};
static const struct attacker tenant_admin = {
    "an organization administrator", create_tenant_admin, tenant_admin_may_give, true, 10, 2};
static const struct attacker service_account = {
    "a service account", create_service_account, service_account_may_give, true, 4, 1};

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
    }
}

/* The methods that an attacker calls, in a random order. */
static size_t shuffle_methods(struct episode *e, const struct method *ret[METHODS_MAX])
{
    size_t count = 0;
    for (const struct method *m = methods; m->name != NULL; m++) {
        CHECK(m - methods < METHODS_MAX);
        if (fsm_request_supports(m) || m == METHOD(login, provider)) {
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
    fsm_world_init(&e->w);
    fsm_world_raise_to(&e->w, level);
    soft_provider_register(&e->w, &provider);
    create_hosts(&e->w);
    create_resources(&e->w);
    attacker->create(e);
    create_users(&e->w);
    create_reported_rows(&e->w);
    uuid_format(&e->devices[0].user, e->user_id);
    effective_access_read(&e->w, &e->before);
    attack(e);
    for (size_t i = 0; i < e->devices_count; i++) {
        pki_key_free(e->devices[i].key);
    }
    effective_access_fini(&e->before);
    effective_access_fini(&e->after);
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
    struct findings findings = {.first = ""};
    for (uint64_t seed = 1; seed <= episodes_of(attacker); seed++) {
        check_episode(attacker, seed, &findings);
    }
}

static const char *first_not_found(const struct findings *findings, const char *const *holes)
{
    while (*holes != NULL && findings->escalated[method_find(*holes) - methods]) {
        holes++;
    }
    return *holes;
}

static void check_holes_at_level_29(const struct attacker *attacker, const char *const *holes)
{
    struct findings findings = {.first = ""};
    for (uint64_t seed = 1; first_not_found(&findings, holes) != NULL; seed++) {
        if (seed > 4 * (uint64_t)attacker->episodes) {
            fail_msg("%s did not escalate with %s", attacker->name,
                     first_not_found(&findings, holes));
        }
        run_episode(attacker, LEVEL_29, seed, &findings);
    }
}

/* A method that no request has exercised proves nothing. */
static const struct method *first_unexercised(const struct findings *findings)
{
    /* These need a signature of the root key, PostgreSQL, a signed release, a recording or a running gateway. */
    static const char *const exempt[] = {"split.cancel",  "mirror.enable", "mirror.rebuild",
                                         "release.add",   "release.trust", "rollout.pause",
                                         "session.watch", "vpn.move"};
    for (const struct method *m = methods; m->name != NULL; m++) {
        bool fine = !fsm_request_supports(m) || findings->exercised[m - methods];
        for (size_t i = 0; i < ARRAY_SIZE(exempt); i++) {
            fine = fine || strcmp(m->name, exempt[i]) == 0;
        }
        if (!fine) {
            return m;
        }
    }
    return NULL;
}

static void test_a_device_key_without_its_factor_widens_nothing(void **state)
{
    struct findings findings = {.first = ""};
    (void)state;
    for (uint64_t seed = 1;
         seed <= episodes_of(&stolen_device) || first_unexercised(&findings) != NULL; seed++) {
        if (seed > 4 * episodes_of(&stolen_device)) {
            fail_msg("%s was never accepted: create an object for it here, or add its values to "
                     "lib/any_request.c",
                     first_unexercised(&findings)->name);
        }
        check_episode(&stolen_device, seed, &findings);
    }
}

static void test_an_organization_administrator_gives_only_within_the_organization(void **state)
{
    (void)state;
    check_no_escalation(&tenant_admin);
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
    check_holes_at_level_29(&stolen_device, holes);
}

static void test_level_29_lets_an_organization_administrator_escalate(void **state)
{
    static const char *const holes[] = {"grant.create", "user.enable", "lease.approve",
                                        "login.device", NULL};
    (void)state;
    check_holes_at_level_29(&tenant_admin, holes);
}

static void test_level_29_lets_a_service_account_escalate(void **state)
{
    static const char *const holes[] = {"login.provider", NULL};
    (void)state;
    check_holes_at_level_29(&service_account, holes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_device_key_without_its_factor_widens_nothing),
        cmocka_unit_test(test_an_organization_administrator_gives_only_within_the_organization),
        cmocka_unit_test(test_a_service_account_gains_nothing_beyond_its_role),
        cmocka_unit_test(test_level_29_lets_a_device_key_escalate),
        cmocka_unit_test(test_level_29_lets_an_organization_administrator_escalate),
        cmocka_unit_test(test_level_29_lets_a_service_account_escalate),
    };
    soft_passkey_init(&provider, SOFT_RSA);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    soft_passkey_fini(&provider);
    return failed;
}
