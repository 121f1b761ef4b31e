/* What nodes are told follows from the rows: whatever changed them, the tree that a majority signs is the one that the
 * rows make. Else no authority signs anybody a configuration. */
#include "authority/nouns/node_config/told.h"
#include "authority/state/fsm_cut.h"
#include "wire/messages/access_msg.h"

#include "lib/fsm_any.h"
#include "lib/fsm_people.h"
#include "lib/fsm_request.h"
#include "lib/fsm_signed.h"
#include "lib/gateway_fixture.h"
#include "lib/releases.h"
#include "lib/test_size.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool is_as_the_rows_say(struct fsm_world *w)
{
    uint8_t kept[PKI_HASH_BYTES];
    uint8_t made[PKI_HASH_BYTES];
    merkle_root(fsm_tree(w->fsm), kept);
    fsm_witness_rebuilt(w->fsm, made);
    return memcmp(kept, made, sizeof kept) == 0;
}

/* Whoever has a lease has it by a grant that is for him. */
static int64_t leases_without_ground(struct fsm_world *w)
{
    return fsm_count(
        w, "SELECT count(*) FROM service_channel_leases l WHERE NOT EXISTS (SELECT 1 FROM"
           " access_grants g JOIN organization_resources r ON r.id = l.resource_id WHERE"
           " g.id = l.grant_id AND (g.resource_id = r.id OR (g.organization_id ="
           "  r.organization_id AND r.name GLOB g.pattern)) AND"
           " CASE g.subject_kind WHEN 'user' THEN g.subject_id = l.user_id AND EXISTS (SELECT 1"
           "  FROM admin_users WHERE id = l.user_id AND status = 'active')"
           " WHEN 'team' THEN EXISTS (SELECT 1 FROM team_members m JOIN admin_users u ON"
           "  u.id = m.user_id WHERE m.team_id = g.subject_id AND u.id = l.user_id AND"
           "  u.status = 'active')"
           " WHEN 'node' THEN l.user_id IS NULL AND g.subject_id = l.entry_node_id"
           " ELSE l.user_id IS NULL AND EXISTS (SELECT 1 FROM cluster_memberships WHERE"
           "  node_id = l.entry_node_id AND group_id = g.subject_id) END)");
}

/* --- no column is forgotten --- */

struct reads {
    unsigned count, unknown;
};

static int on_access(void *data, int action, const char *table, const char *column, const char *db,
                     const char *trigger)
{
    struct reads *r = data;
    (void)db;
    (void)trigger;
    if (action != SQLITE_READ || column[0] == '\0' || strncmp(table, "sqlite_", 7) == 0 ||
        strcmp(table, "json_each") == 0) {
        return SQLITE_OK;
    }
    r->count++;
    /* These three are moved by telling. */
    bool moved = strcmp(column, "config_index") == 0 || strcmp(column, "config_version") == 0 ||
                 (strcmp(table, "clusters") == 0 && strcmp(column, "updated_at") == 0);
    if (!moved && !fsm_told_knows(table, column)) {
        print_error("a configuration is cut from %s.%s, and nobody is told when that changes\n",
                    table, column);
        r->unknown++;
    }
    return SQLITE_OK;
}

/* Of everybody, and of the cluster: so that every list has something in it. */
static void check_columns(struct fsm_world *w)
{
    struct reads reads = {0};
    struct db *db = fsm_db(w->fsm);
    struct uuid ids[64];
    size_t count = 0;
    struct db_stmt *st = db_prepare(db, "SELECT id FROM nodes");
    while (count < ARRAY_SIZE(ids) && db_step(st) == 1) {
        count += uuid_parse(db_col_text(st, "id"), &ids[count]) == 0;
    }
    db_done(st);
    /* Statements are prepared anew, and say then what they read. */
    assert_int_equal(sqlite3_set_authorizer(db_handle(db), on_access, &reads), 0);
    for (size_t i = 0; i < count; i++) {
        struct cut c;
        cut_init(&c);
        assert_int_equal(cut_node(db, fsm_level(w->fsm), &ids[i], &c), 0);
        assert_int_equal(cut_cluster(db, fsm_level(w->fsm), &c), 0);
        cut_fini(&c);
    }
    (void)sqlite3_set_authorizer(db_handle(db), NULL, NULL);
    assert_true(reads.count > 100);
    assert_int_equal(reads.unknown, 0);
}

/* --- whatever is done --- */

#define PEOPLE 3
#define PLAYS_MAX 20

static void ask_for_a_lease(struct fsm_any *any, struct fsm_entry *e, const struct admin *who,
                            struct uuid cluster)
{
    uint8_t signature[PKI_SIG_BYTES];
    char id[UUID_TEXT_MAX];
    char node[UUID_TEXT_MAX];
    struct buf ask;
    const struct uuid entry = fsm_any_row(any, "nodes");
    const struct uuid resource = fsm_any_row(any, "organization_resources");
    uuid_format(&resource, id);
    uuid_format(&entry, node);
    buf_init(&ask, ACCESS_ASK_MAX);
    msg_encode(&access_ask_desc,
               &(struct access_ask){.cluster_id = cluster,
                                    .entry_node_id = entry,
                                    .session_id = fsm_fake_id(61, ++any->next),
                                    .resource = blob_str(id),
                                    .asked_at_ms = any->w->now_ms},
               &ask);
    pki_sign(who->key, ACCESS_ASK_DOMAIN, buf_blob(&ask), signature);
    struct cmd c = fsm_envelope(any->w, CMD_LEASE_ISSUE);
    c.actor_kind = blob_str(ACTOR_NODE);
    c.actor_id = blob_str(node);
    fsm_entry_add(e, c,
                  &(struct lease_issue){.lease_id = fsm_fake_id(62, ++any->next),
                                        .entry_node_id = entry,
                                        .device_key = blob_of(who->public_key, 32),
                                        .ask = buf_blob(&ask),
                                        .signature = blob_of(signature, sizeof signature),
                                        .resource_id = resource});
    buf_fini(&ask);
}

/* The owner names who signs, now and then, and they release something. */
static void release(struct fsm_signed *x, const struct signers *s, struct fsm_entry *e,
                    uint64_t number)
{
    struct buf keys, release;
    char version[32];
    (void)snprintf(version, sizeof version, "1.%llu", (unsigned long long)number);
    signers_name(s, x->ca.root_key, &x->ca.cluster_id, number, 1, 1, &keys);
    signers_release(s, 0, 1, version, number, 0, &release);
    fsm_entry_add(e, fsm_envelope(&x->w, CMD_RELEASE_TRUST),
                  &(struct release_trust){.keys = buf_blob(&keys)});
    fsm_entry_add(e, fsm_envelope(&x->w, CMD_RELEASE_ADD),
                  &(struct release_add){.release_id = fsm_fake_id(63, (uint32_t)number),
                                        .release = buf_blob(&release)});
    buf_fini(&keys);
    buf_fini(&release);
}

/* What a configuration is made of; the last ones take away, and come less often. */
static const uint64_t kinds[] = {
    CMD_INTENT_CREATE,    CMD_INTENT_CREATE,   CMD_INTENT_SET,     CMD_INTENT_DELETE,
    CMD_POOL_CREATE,      CMD_POOL_MEMBER,     CMD_POOL_MEMBER,    CMD_POOL_DELETE,
    CMD_RESOURCE_CREATE,  CMD_RESOURCE_CREATE, CMD_RESOURCE_SET,   CMD_ROLE_ASSIGN,
    CMD_ROLE_ASSIGN,      CMD_ROLE_UNASSIGN,   CMD_NODE_RENAME,    CMD_NODE_HEALTH,
    CMD_NODE_MESH_SET,    CMD_MESH_SET,        CMD_QOS_SET,        CMD_GRANT_CREATE,
    CMD_GRANT_CREATE,     CMD_GROUP_CREATE,    CMD_GROUP_ASSIGN,   CMD_NODE_REMOVE,
    CMD_VPN_CREATE,       CMD_VPN_CREATE,      CMD_VPN_MOVE,       CMD_NODE_REMOVE,
    CMD_WORKLOAD_APPLY,   CMD_WORKLOAD_APPLY,  CMD_GROUP_MOVE,     CMD_WORKLOAD_SET,
    CMD_WORKLOAD_APPROVE, CMD_CONFIG_COPIES,   CMD_TEAM_CREATE,    CMD_TEAM_MEMBER,
    CMD_TEAM_MEMBER,      CMD_TEAM_MEMBER,     CMD_ROLLOUT_START,  CMD_ROLLOUT_STEP,
    CMD_ROLLOUT_STEP,     CMD_RELEASE_CHANNEL, CMD_VPN_CREATE,     CMD_VPN_MOVE,
    CMD_VPN_ROUTE,        CMD_VPN_ROUTE,       CMD_VPN_ROUTE,      CMD_VPN_UNROUTE,
    CMD_VPN_SET,          CMD_VPN_FENCE,       CMD_VPN_MOVE,       CMD_VPN_MOVE,
    CMD_GRANT_SET,        CMD_RESOURCE_LABEL,  CMD_MEMBERSHIP_SET, CMD_GRANT_DELETE,
    CMD_RESOURCE_DELETE,  CMD_NODE_REVOKE,     CMD_LEASE_REVOKE,   CMD_GROUP_DELETE,
    CMD_USER_SET,         CMD_WORKLOAD_DELETE, CMD_TEAM_DELETE,    CMD_RELEASE_BLOCK,
    CMD_VPN_DELETE,       CMD_VPN_DELETE,
};
#define TAKE_AWAY 13

/* Nodes join all the time, some under the name of one that was revoked. */
static void join(struct fsm_world *w, uint32_t *key)
{
    char name[16];
    char sql[128];
    (void)snprintf(name, sizeof name, "n%u", *key % 9);
    (void)snprintf(
        sql, sizeof sql,
        "SELECT count(*) FROM nodes WHERE enrollment_status = 'enrolled' AND name = '%s'", name);
    if (fsm_count(w, sql) == 0) {
        (void)fsm_make_node(w, *key, name);
    }
    ++*key;
}

struct done {
    unsigned *decided; /* of each kind */
    char text[256];
};

static void note_results(void *data, size_t n, const struct fsm_result *result)
{
    struct done *d = data;
    for (size_t i = 0; i < n; i++) {
        if (result[i].rc == 0) {
            size_t at = strlen(d->text);
            d->decided[result[i].kind]++;
            (void)snprintf(d->text + at, sizeof d->text - at, " %s", cmd_kind_name(result[i].kind));
        }
    }
}

static void play(struct fsm_signed *x, uint64_t seed, unsigned steps, unsigned decided[256])
{
    static const char *const logins[PEOPLE] = {"ana", "ben", "cleo"};
    struct admin people[PEOPLE];
    struct fsm_any any;
    struct signers signers;
    uint32_t key = 20;
    /* Rebuilding the tree takes most of the time. A replay of one seed finds the exact step. */
    const unsigned compare_every = test_full_size() || getenv("RAP_SEED") != NULL ? 1 : 5;
    signers_init(&signers);
    fsm_any_init(&any, &x->w, seed);
    (void)fsm_make_node(&x->w, 1, "laptop");
    for (uint32_t i = 0; i < PEOPLE; i++) {
        admin_make(&x->w, 40 + i, logins[i], "auditor", "", &people[i]);
    }
    for (unsigned i = 0; i < steps; i++) {
        struct fsm_entry e;
        struct done done = {.decided = decided};
        if (i % 20 == 0) {
            join(&x->w, &key);
        }
        fsm_entry_begin(&e, x->w.term);
        if (i % 40 == 0) {
            release(x, &signers, &e, i / 40 + 1);
        }
        /* What one entry changes is told at its end, whatever went together. */
        for (uint64_t n = prng_below(&any.rng, 3); n < 3 || e.count == 0; n++) {
            if (prng_below(&any.rng, 5) == 0) {
                ask_for_a_lease(&any, &e, &people[prng_below(&any.rng, PEOPLE)], x->ca.cluster_id);
            } else {
                size_t few = prng_below(&any.rng, 3) == 0 ? 0 : TAKE_AWAY;
                fsm_any_add(&any, &e, kinds[prng_below(&any.rng, ARRAY_SIZE(kinds) - few)]);
            }
        }
        fsm_world_apply(&x->w, &e, note_results, &done);
        fsm_entry_fini(&e);
        if (i % compare_every == compare_every - 1 && !is_as_the_rows_say(&x->w)) {
            fail_msg("seed %llu, step %u: after%s the signed tree is not what the rows say",
                     (unsigned long long)seed, i, done.text);
        }
        if (leases_without_ground(&x->w) != 0) {
            fail_msg("seed %llu, step %u: after%s somebody has a lease and no grant",
                     (unsigned long long)seed, i, done.text);
        }
    }
    check_columns(&x->w);
    for (uint32_t i = 0; i < PEOPLE; i++) {
        pki_key_free(people[i].key);
    }
    signers_fini(&signers);
    fsm_any_fini(&any);
}

/* The first kind that was never decided; NULL: each was. */
static const char *never_decided(const unsigned decided[256])
{
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (decided[kinds[i]] == 0) {
            return cmd_kind_name(kinds[i]);
        }
    }
    return decided[CMD_LEASE_ISSUE] == 0 ? cmd_kind_name(CMD_LEASE_ISSUE) : NULL;
}

/* The short form begins with the seeds that commit the rarest kinds, so that it needs few plays to cover every kind. */
static uint64_t seed_of_play(size_t n)
{
    static const uint64_t short_order[PLAYS_MAX] = {4,  18, 1,  2,  3,  5,  6,  7,  8,  9,
                                                    10, 11, 12, 13, 14, 15, 16, 17, 19, 20};
    return test_full_size() ? n + 1 : short_order[n];
}

/* Three plays, or one in the short form, and more until each kind was decided once. RAP_SEED=N plays that one alone, and longer. */
static void test_whatever_is_done_what_nodes_are_told_is_signed(void **state)
{
    const char *one = getenv("RAP_SEED");
    unsigned decided[256] = {0};
    (void)state;
    const size_t least = one == NULL && test_full_size() ? 3 : 1;
    for (size_t n = 0;
         n < least || (one == NULL && n < PLAYS_MAX && never_decided(decided) != NULL); n++) {
        void *x = NULL;
        assert_int_equal(fsm_signed_setup(&x), 0);
        fsm_signed_begin(x);
        play(x, one == NULL ? seed_of_play(n) : strtoull(one, NULL, 10), one == NULL ? 400 : 5000,
             decided);
        (void)fsm_signed_teardown(&x);
    }
    if (never_decided(decided) != NULL) {
        fail_msg("no %s was ever decided: the play does not try it", never_decided(decided));
    }
}

/* The random commands give no resource a credential. */
static void serve_a_database(struct fsm_world *w)
{
    const struct resource_create database = {.resource_id = fsm_fake_id(64, 1),
                                             .name = blob_str("orders-db"),
                                             .protocol = blob_str("postgres"),
                                             .target_ref = blob_str("10.0.0.5:5432"),
                                             .node_id = fsm_make_node(w, 2, "database-host"),
                                             .credential_ref = blob_str("file:orders")};
    fsm_must(w, fsm_do(w, CMD_RESOURCE_CREATE, &database));
}

/* One gateway has reported its settings, and the other has not. */
static void run_gateways(struct fsm_world *w)
{
    (void)fsm_make_node(w, 3, "gateway");
    (void)fsm_make_node(w, 4, "new-gateway");
    fsm_request_must(w, "role.assign", "",
                     "{\"node\":\"gateway\",\"role\":\"" WIREGUARD_ROLE "\"}");
    fsm_request_must(w, "role.assign", "",
                     "{\"node\":\"new-gateway\",\"role\":\"" WIREGUARD_ROLE "\"}");
    fsm_must(w, gateway_report(w, &(struct gateway_report){.node = 3}));
}

/* A lease lists other members of such a pool from level 32. */
static void lease_a_large_pool(struct fsm_world *w)
{
    char name[16];
    struct admin user;
    fsm_request_must(w, "pool.create", "", "{\"name\":\"large\"}");
    for (uint32_t n = 0; n < 3 * LEASE_EGRESS_MAX; n++) {
        (void)snprintf(name, sizeof name, "member%u", n);
        (void)fsm_make_node(w, 9000 + n, name);
        fsm_request_must(w, "pool.add", "large", "{\"node\":\"%s\"}", name);
    }
    (void)fsm_make_node(w, 9100, "pool-client");
    admin_make(w, 9100, "pool-user", "", "", &user);
    fsm_request_must(w, "resource.create", "",
                     "{\"name\":\"pooled\",\"protocol\":\"ssh\",\"pool\":\"large\"}");
    fsm_request_must(w, "grant.create", "", "{\"user\":\"pool-user\",\"resource\":\"pooled\"}");
    fsm_must(w, fsm_request_lease_at(w, 9100, &user, "pooled"));
    pki_key_free(user.key);
}

/* A level that adds to a node's configuration must also mark that configuration as changed. */
static void test_configurations_stay_signed_after_an_upgrade_from_the_last_release(void **state)
{
    struct fsm_signed *x = *state;
    unsigned decided[256] = {0};
    fsm_world_raise_to(&x->w, LEVEL_31);
    assert_int_equal(fsm_signed_propose(x, &(struct witness_set){.known = false}, 1, &x->self, 1,
                                        x->ca.root_key, &UUID_NIL),
                     0);
    play(x, seed_of_play(0), 200, decided);
    serve_a_database(&x->w);
    lease_a_large_pool(&x->w);
    run_gateways(&x->w);
    assert_true(is_as_the_rows_say(&x->w));
    fsm_world_raise(&x->w);
    assert_true(is_as_the_rows_say(&x->w));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_whatever_is_done_what_nodes_are_told_is_signed),
        cmocka_unit_test_setup_teardown(
            test_configurations_stay_signed_after_an_upgrade_from_the_last_release,
            fsm_signed_setup, fsm_signed_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
