/* Random plans are interrupted after each step, mixed with manual revocations, and run again.
 *
 * A state is described by its facts. Each fact is one complete way to connect: the user, the terms of one grant, a reviewer, the
 * settings of the resource and a serving node. Every fact of an intermediate state must be one of the old or of the new state, so
 * a missing recording or refused range fails just as an additional account does. */
#include "lib/escalation_scene.h"
#include "lib/fsm_request.h"
#include "lib/policy_fixture.h"
#include "lib/test_size.h"

#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/policy/policy.h"

#include <setjmp.h>

#include <cmocka.h>

#define TEXT_MAX_BYTES (4u << 20)
#define STEPS_MAX 200
#define HEAD POLICY_HEAD "users: {u0: {}, u1: {}, u2: {}}\n"

enum { USERS = 3, TEAMS = 3, SUBNETS = 2, HOSTS = 3, GRANTS = 6 };

/* --- versions of the files --- */

/* Each choice keeps its position, so two versions differ only where their numbers do. */
struct version {
    uint32_t numbers[128];
    size_t used;
    bool in_acme[USERS], has_team[TEAMS], has_subnet[SUBNETS], has_host[HOSTS];
    bool has_database, has_credential;
};

static unsigned choose(struct version *v, size_t count)
{
    CHECK(v->used < ARRAY_SIZE(v->numbers));
    return (unsigned)(v->numbers[v->used++] % count);
}

#define ONE_OF(v, ...) \
    ((const char *[]){__VA_ARGS__})[choose(v, sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]
#define ADD_ONE_OF(v, out, ...) buf_add_str(out, ONE_OF(v, __VA_ARGS__))
#define LABELS "", ", labels: {env: a}", ", labels: {env: b}", ", labels: {env: a, tier: x}", ", labels: {tier: x}"

/* Ends the entry that began at `start`, or drops it. Returns whether it stays. */
static bool end_entry(struct version *v, struct buf *out, size_t start, bool possible)
{
    const bool stays = choose(v, 5) != 0 && possible;
    buf_add_str(out, "}\n");
    out->len = stays ? out->len : start;
    return stays;
}

static void write_subjects(struct version *v, struct buf *out)
{
    buf_add_str(out, "users:\n");
    for (int i = 0; i < USERS; i++) {
        const size_t start = out->len;
        const char *role = ONE_OF(v, "", "auditor", "cluster_admin", "organization_user@acme",
                                  "auditor, organization_admin@acme");
        buf_addf(out, "  u%d: {roles: [%s]", i, role);
        v->in_acme[i] = end_entry(v, out, start, true) && strchr(role, '@') != NULL;
    }
    buf_add_str(out, "teams:\n");
    for (int i = 0; i < TEAMS; i++) {
        const size_t start = out->len;
        buf_addf(out, "  t%d: {members: [%s]", i,
                 ONE_OF(v, "u0", "u1", "u0, u1", "u0, u2", "u1, u2"));
        ADD_ONE_OF(v, out, "", "", "", "", "", ", from: corp");
        v->has_team[i] = end_entry(v, out, start, true);
    }
}

static void write_targets(struct version *v, struct buf *out)
{
    buf_addf(out, "nodes: {web1: {roles: [%s]}}\n",
             ONE_OF(v, "relay-node", "vpn-connector", "relay-node, wireguard-gateway"));
    buf_addf(out, "pools:\n  p: {nodes: [%s]}\n",
             ONE_OF(v, "web1", "web2", "web1, web2", "web1, gateway"));
    buf_addf(out, "  q: {org: acme, nodes: [%s], ", ONE_OF(v, "web1", "web2"));
    buf_addf(out, "targets: [10.%u.0.0/16]}\nnetworks:\n", choose(v, 2));
    for (int i = 0; i < SUBNETS; i++) {
        const size_t start = out->len;
        buf_addf(out, "  rn%d: {network: 10.3%d.0.0/%s", i, i, ONE_OF(v, "16", "16", "16", "17"));
        buf_addf(out, ", nodes: [%s], routes: {", i == 0 ? "gateway" : "web2");
        buf_addf(out, "10.3%d.%u.0/24: refuse, ", i, choose(v, 2));
        buf_addf(out, "10.3%d.9.0/24: %s}", i, ONE_OF(v, "refuse", "reach"));
        ADD_ONE_OF(v, out, LABELS);
        v->has_subnet[i] = end_entry(v, out, start, true);
    }
    buf_add_str(out, "resources:\n  acme/r: {protocol: ssh, pool: q, target: 'a:22'}\n");
    for (int i = 0; i < HOSTS; i++) {
        const size_t start = out->len;
        buf_addf(out, "  r%d: {protocol: ssh, %s", i, ONE_OF(v, "node: web1", "pool: p"));
        ADD_ONE_OF(v, out, ", target: 'a:22'", ", target: 'b:22'");
        ADD_ONE_OF(v, out, "", ", record: must");
        ADD_ONE_OF(v, out, LABELS);
        v->has_host[i] = end_entry(v, out, start, true);
    }
}

static void write_database(struct version *v, struct buf *out)
{
    const size_t start = out->len;
    v->has_credential = choose(v, 3) != 0;
    buf_addf(out, "  rd1: {protocol: postgres, node: web%u, target: 'd:5432'%s", 1 + choose(v, 2),
             v->has_credential ? ", credential: 'file:d'" : "");
    ADD_ONE_OF(v, out, LABELS);
    v->has_database = end_entry(v, out, start, true);
}

static void write_grant(struct version *v, int index, struct buf *out)
{
    const size_t start = out->len;
    const unsigned subject = choose(v, TEAMS + 2), reviewers = choose(v, (size_t)3 * TEAMS);
    const unsigned target = choose(v, HOSTS + SUBNETS + 5), subnet = target - HOSTS;
    const unsigned range = choose(v, 2);
    const char *many = ONE_OF(v, "resource: 'r*'", "resource: 'r*1'", "labels: {env: a}",
                              "labels: {env: b}", "labels: {tier: x}", "labels: {env: a, tier: x}");
    const char *terms = ONE_OF(v, "login: [root]", "login: [deploy]", "login: [root], record: must",
                               "login: [root], db-role: [none]");
    const char *roles = ONE_OF(v, "login: [root]", "db-role: [app]",
                               "db-role: [app], record: must");
    buf_addf(out, "  g%d: {", index);
    if (subject < TEAMS && v->has_team[subject]) {
        buf_addf(out, "team: t%u, ", subject);
    } else {
        buf_add_str(out, subject == TEAMS ? "team: outside, " : "user: u0, ");
    }
    if (target < HOSTS && v->has_host[target]) {
        buf_addf(out, "resource: r%u, %s", target, terms);
    } else if (subnet < SUBNETS && v->has_subnet[subnet]) {
        buf_addf(out, "resource: rn%u, to: [10.3%u.%u.0/24]", subnet, subnet, range);
    } else if (subnet == SUBNETS && v->has_database) {
        buf_addf(out, "resource: rd1, %s", v->has_credential ? roles : "login: [none]");
    } else {
        buf_addf(out, "%s, %s", many, terms);
    }
    if (reviewers < TEAMS && v->has_team[reviewers]) {
        buf_addf(out, ", reviewers: t%u", reviewers);
    }
    (void)end_entry(v, out, start, true);
}

/* Makes one of `rarity` choices again. */
static void write_version(struct version *v, struct prng *rng, uint64_t rarity, struct buf *out)
{
    for (size_t i = 0; i < ARRAY_SIZE(v->numbers); i++) {
        if (prng_below(rng, rarity) == 0) {
            v->numbers[i] = (uint32_t)prng_below(rng, UINT32_MAX);
        }
    }
    v->used = 0;
    buf_clear(out);
    buf_add_str(out, POLICY_HEAD);
    write_subjects(v, out);
    write_targets(v, out);
    write_database(v, out);
    buf_add_str(out, "grants:\n");
    for (int i = 0; i < GRANTS; i++) {
        write_grant(v, i, out);
    }
    size_t start = out->len;
    buf_add_str(out, "  site: {network: rn0, resource: rn1");
    ADD_ONE_OF(v, out, "", ", to: [10.31.0.0/24]");
    (void)end_entry(v, out, start, v->has_subnet[0] && v->has_subnet[1]);
    start = out->len;
    buf_add_str(out, "  tenant: {user: u1, resource: acme/r");
    (void)end_entry(v, out, start, v->in_acme[1]);
}

/* --- facts --- */

static void read_objects(struct fsm_world *w, struct policy_objects *ret)
{
    assert_int_equal(policy_export(fsm_db(w->fsm), ret), 0);
}

/* Labels only select, so they are no part of a fact. */
static void put_settings(const struct policy_object *o, struct buf *out)
{
    struct policy_object unlabelled = *o;
    unlabelled.values[policy_key_find(o->kind, "labels")] = NULL;
    buf_addf(out, " %s {", o->name);
    policy_object_format(&unlabelled, out);
    buf_add_str(out, "}");
}

/* Adds a fact for each pair of items from the two sets. */
static void put_pairs(const char *head, const char *firsts, const char *seconds, struct buf *out)
{
    struct blob first, second;
    while (policy_set_next(&firsts, &first)) {
        for (const char *rest = seconds; policy_set_next(&rest, &second);) {
            buf_addf(out, "<%s %.*s %.*s>\n", head, (int)first.len, (const char *)first.data,
                     (int)second.len, (const char *)second.data);
        }
    }
}

static const char *find_reviewers(const struct policy_objects *all, const struct access_grant *g)
{
    for (const struct policy_object *o = all->items; o < all->items + all->count; o++) {
        if (!o->deleted && strcmp(o->id, g->reviewers_team_id) == 0) {
            return policy_value(o, "members");
        }
    }
    return g->approval ? "admins" : "unreviewed";
}

static void put_access(struct fsm_world *w, const struct policy_objects *all,
                       const struct policy_object *user, const struct policy_object *target,
                       struct buf *out)
{
    const struct policy_object *pool = policy_objects_find(all, POLICY_POOL,
                                                           policy_value(target, "pool"));
    const struct access_pair pair = {SUBJECT_USER, user->id, target->id};
    const struct access_question q = {.now_ms = w->now_ms};
    struct access_result r;
    assert_int_equal(access_evaluate(fsm_db(w->fsm), &pair, &q, &r), 0);
    for (size_t i = 0; i < r.decision.count; i++) {
        const struct grant_part *p = &r.decision.parts[i];
        if (grant_applies(p) || p->state == GRANT_REQUESTABLE) {
            AUTO_BUF(head, TEXT_MAX_BYTES);
            buf_addf(&head, "%s as [%s] to [%s] record %d:", user->name, p->accounts,
                     p->grant->access_rules, (int)p->record);
            put_settings(target, &head);
            put_pairs(buf_cstr(&head), find_reviewers(all, p->grant),
                      pool == NULL ? "direct" : policy_value(pool, "nodes"), out);
        }
    }
    access_result_fini(&r);
}

static void put_facts(struct fsm_world *w, struct buf *out)
{
    struct policy_objects all;
    read_objects(w, &all);
    const struct policy_object *end = all.items + all.count;
    for (const struct policy_object *o = all.items; o < end; o++) {
        put_pairs(o->name, "role", policy_value(o, "roles"), out);
        put_pairs(o->name, policy_value(o, "targets"), policy_value(o, "nodes"), out);
        if (o->kind == POLICY_GRANT && policy_value(o, "network")[0] != '\0') {
            struct policy_object source = *policy_objects_find(&all, POLICY_NETWORK, "rn0");
            /* Route policies restrict only destinations. */
            source.values[policy_key_find(POLICY_NETWORK, "routes")] = NULL;
            buf_add_str(out, "<");
            put_settings(o, out);
            put_settings(&source, out);
            put_settings(policy_objects_find(&all, POLICY_NETWORK, "rn1"), out);
            buf_add_str(out, ">\n");
        }
        for (const struct policy_object *t = o; o->kind == POLICY_USER && t < end; t++) {
            if (t->owner != NULL && (t->kind == POLICY_RESOURCE || t->kind == POLICY_NETWORK)) {
                put_access(w, &all, o, t, out);
            }
        }
    }
    policy_objects_fini(&all);
}

/* --- manual revocations --- */

/* Without a key, the request deletes the object. */
static const struct revocation_kind {
    enum policy_kind kind;
    const char *method, *key, *field;
    const char
        *added; /* the value that restricts the object; NULL: an item or the object is removed */
} revocation_kinds[] = {
    {POLICY_USER, "user.role_remove", "roles", "role", NULL},
    {POLICY_TEAM, "team.remove", "members", "user", NULL},
    {POLICY_TEAM, "team.delete", NULL, NULL, NULL},
    {POLICY_NODE, "role.unassign", "roles", "role", NULL},
    {POLICY_POOL, "pool.remove", "nodes", "node", NULL},
    {POLICY_NETWORK, "vpn.delete", NULL, NULL, NULL},
    {POLICY_RESOURCE, "resource.set", "record", "record", "must"},
    {POLICY_RESOURCE, "resource.delete", NULL, NULL, NULL},
    {POLICY_GRANT, "grant.set", "record", "record", "must"},
    {POLICY_GRANT, "grant.delete", NULL, NULL, NULL},
};

struct revocation {
    const struct revocation_kind *how;
    char name[POLICY_NAME_MAX_BYTES + 1], item[64];
};

static bool is_in_effect(const struct revocation *r, const struct policy_objects *all)
{
    const struct policy_object *o = policy_objects_find(all, r->how->kind, r->name);
    if (o == NULL || o->deleted) {
        return true;
    }
    return r->how->key != NULL &&
           (strstr(policy_value(o, r->how->key), r->item) != NULL) == (r->how->added != NULL);
}

static bool try_revocation(struct fsm_world *w, struct prng *rng, const struct policy_objects *all,
                           struct revocation *r)
{
    const struct policy_object *o = &all->items[prng_below(rng, all->count)];
    *r = (struct revocation){
        .how = &revocation_kinds[prng_below(rng, ARRAY_SIZE(revocation_kinds))]};
    if (o->kind != r->how->kind || (o->owner == NULL && strcmp(o->name, "outside") != 0) ||
        (r->how->key == NULL && (o->owner == NULL || prng_below(rng, 4) != 0))) {
        return false;
    }
    AUTO_BUF(json, TEXT_MAX_BYTES);
    text_copy(r->name, sizeof r->name, blob_str(o->name));
    if (r->how->key != NULL) {
        const char *rest = r->how->added != NULL ? r->how->added : policy_value(o, r->how->key);
        struct blob item;
        for (uint64_t seen = 1; policy_set_next(&rest, &item); seen++) {
            if (prng_below(rng, seen) == 0) {
                text_copy(r->item, sizeof r->item, item);
            }
        }
        buf_addf(&json, "{\"%s\":\"%.*s\"%s%s}", r->how->field, (int)strcspn(r->item, "@"), r->item,
                 strchr(r->item, '@') != NULL ? ",\"organization_id\":\"acme\"" : "",
                 o->kind == POLICY_NODE ? ",\"node\":\"web1\"" : "");
    }
    return !is_in_effect(r, all) &&
           fsm_request(w, NULL, r->how->method, o->kind == POLICY_NODE ? "" : o->id,
                       buf_cstr(&json)) == 0;
}

static struct revocation revoke_something(struct fsm_world *w, struct prng *rng)
{
    struct policy_objects all;
    struct revocation r;
    read_objects(w, &all);
    for (bool done = false; !done;) {
        done = try_revocation(w, rng, &all, &r);
    }
    policy_objects_fini(&all);
    return r;
}

/* --- one pair of versions --- */

struct trial {
    struct fsm_world *w;
    uint64_t seed;
    struct prng rng;
    struct buf scene, old_text, new_text, new_facts;
    struct buf seen;              /* the facts after each step of the current run */
    struct buf images[STEPS_MAX]; /* the states after each step of the first run */
    size_t steps;
    unsigned kinds_revoked;
    bool divide_core;
};

static void fail_trial(struct trial *t, const char *what, const char *detail)
{
    (void)fprintf(stderr, "%s\n%s\n", buf_cstr(&t->old_text), buf_cstr(&t->new_text));
    fail_msg("seed %llu: %s: %s", (unsigned long long)t->seed, what, detail);
}

static struct policy_options options_of(bool overwrite)
{
    return (struct policy_options){.prune = true, .replace = true, .overwrite = overwrite};
}

static void save_state(struct fsm_world *w, struct buf *ret)
{
    buf_init(ret, IMAGE_MAX_BYTES);
    assert_int_equal(fsm_image(w->fsm, ret), 0);
}

static void restore_state(struct fsm_world *w, const struct buf *image)
{
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(fsm_restore(w->fsm, buf_blob(image), &em), 0);
}

static bool note_facts(struct fsm_world *w, void *data)
{
    put_facts(w, &((struct trial *)data)->seen);
    return true;
}

static bool note_interruption(struct fsm_world *w, void *data)
{
    struct trial *t = data;
    struct policy_attempt a;
    if (policy_attempt_plan(w, buf_cstr(&t->new_text), options_of(false), &a) != 0) {
        fail_trial(t, "a step looks like a manual change", a.em.text);
    }
    policy_attempt_fini(&a);
    assert_true(t->steps < STEPS_MAX);
    save_state(w, &t->images[t->steps++]);
    return note_facts(w, t);
}

static void expect_only_known_facts(struct trial *t, struct buf *before)
{
    struct blob line;
    for (const char *rest = buf_cstr(&t->seen); policy_set_next(&rest, &line);) {
        char fact[1024];
        text_copy(fact, sizeof fact, line);
        if (strstr(buf_cstr(before), fact) == NULL &&
            strstr(buf_cstr(&t->new_facts), fact) == NULL) {
            fail_trial(t, "neither version allows", fact);
        }
    }
    buf_clear(&t->seen);
}

/* Applies the new version in the smallest possible steps. Returns false for a conflict. */
static bool run_plan(struct trial *t, bool overwrite)
{
    const bool is_first = t->steps == 0;
    const struct policy_stepping how = {1, t->divide_core,
                                        is_first ? note_interruption : note_facts, t};
    struct policy_attempt a;
    AUTO_BUF(before, TEXT_MAX_BYTES);
    const int rc = policy_attempt_plan(t->w, buf_cstr(&t->new_text), options_of(overwrite), &a);
    if (rc == -ERR_CONFLICT) {
        policy_attempt_fini(&a);
        return false;
    }
    put_facts(t->w, &before);
    if (rc != 0 || policy_attempt_steps(t->w, &a, how) != 0) {
        fail_trial(t, "the plan is refused", a.em.text);
    }
    policy_attempt_fini(&a);
    if (is_first) {
        buf_clear(&t->new_facts);
        put_facts(t->w, &t->new_facts);
    }
    expect_only_known_facts(t, &before);
    fsm_must(t->w, policy_attempt_plan(t->w, buf_cstr(&t->new_text), options_of(false), &a));
    assert_int_equal(a.diff.change_count, 0);
    policy_attempt_fini(&a);
    return true;
}

static void revoke_and_run_again(struct trial *t)
{
    const struct revocation r = revoke_something(t->w, &t->rng);
    t->divide_core = prng_below(&t->rng, 2) == 0;
    t->kinds_revoked |= 1u << (r.how - revocation_kinds);
    if (run_plan(t, false)) {
        struct policy_objects all;
        read_objects(t->w, &all);
        if (!is_in_effect(&r, &all)) {
            fail_trial(t, "the plan undid a manual revocation", r.name);
        }
        policy_objects_fini(&all);
    } else if (prng_below(&t->rng, t->steps) == 0) {
        assert_true(run_plan(t, true));
    }
}

static void run_trial(struct trial *t)
{
    struct version old = {.used = 0};
    restore_state(t->w, &t->scene);
    prng_seed(&t->rng, t->seed);
    t->divide_core = t->seed % 4 != 0;
    write_version(&old, &t->rng, 1, &t->old_text);
    fsm_must(t->w, policy_apply_text(t->w, NULL, buf_cstr(&t->old_text), POLICY_FORCE));
    /* A version can be the same, or can conflict because it replaces the reviewers of a grant. */
    for (t->steps = 0; t->steps == 0;) {
        struct version changed = old;
        write_version(&changed, &t->rng, 2u << (t->seed % 3), &t->new_text);
        (void)run_plan(t, false);
    }
    restore_state(t->w, &t->images[prng_below(&t->rng, t->steps)]);
    assert_true(run_plan(t, false));
    for (size_t i = 0; i < t->steps; i++) {
        restore_state(t->w, &t->images[i]);
        buf_fini(&t->images[i]);
        revoke_and_run_again(t);
    }
}

static void trial_init(struct trial *t, struct fsm_world *w)
{
    const struct buf text = {.max = TEXT_MAX_BYTES};
    *t = (struct trial){
        .w = w, .old_text = text, .new_text = text, .new_facts = text, .seen = text};
    scene_create_platform(w);
    fsm_request_must(
        w, "idp.create", "",
        "{\"name\":\"corp\",\"issuer\":\"https://login.corp.example\",\"client_id\":\"rap\"}");
    fsm_must(w, policy_apply_text(w, NULL, HEAD, POLICY_FORCE));
    fsm_request_must(w, "team.create", "", "{\"name\":\"outside\"}");
    fsm_request_must(w, "team.add", "outside", "{\"user\":\"u1\"}");
    fsm_request_must(w, "team.add", "outside", "{\"user\":\"u2\"}");
    save_state(w, &t->scene);
}

static void trial_fini(struct trial *t)
{
    buf_fini(&t->old_text);
    buf_fini(&t->new_text);
    buf_fini(&t->new_facts);
    buf_fini(&t->seen);
    buf_fini(&t->scene);
}

static void test_interrupted_plans_add_no_access_and_undo_no_revocation(void **state)
{
    struct trial t;
    trial_init(&t, *state);
    for (t.seed = 1; t.seed <= (test_full_size() ? 200 : 4); t.seed++) {
        run_trial(&t);
    }
    assert_true(!test_full_size() || t.kinds_revoked == (1u << ARRAY_SIZE(revocation_kinds)) - 1);
    trial_fini(&t);
}

/* Combinations that few random plans have. */
static void test_no_step_combines_parts_of_both_versions(void **state)
{
    /* clang-format off */
#define HOST(keys) "resources: {r: {protocol: ssh, " keys "}}\n"
#define GRANT(keys) "grants: {g: {user: u0, " keys "}}\n"
#define SITES(action, keys) "networks:\n" \
    "  rn0: {network: 10.30.0.0/16, nodes: [gateway], routes: {10.30.1.0/24: " action "}" keys "}\n" \
    "  rn1: {network: 10.31.0.0/16, nodes: [web2], routes: {10.31.1.0/24: " action "}}\n"
    static const char *const pairs[][2] = {
        {GRANT("resource: 'r*'"),
         GRANT("resource: 'r*'") HOST("node: web1, record: must")},
        {GRANT("resource: 'r*'"),
         GRANT("resource: 'r*'") SITES("refuse", "")},
        {GRANT("resource: 'r*', login: [deploy]") HOST("node: web1"),
         GRANT("resource: 'r*', login: [root]") HOST("node: web1, record: must")},
        {GRANT("resource: shell") HOST("node: web1"),
         GRANT("resource: 'r*'") HOST("node: web1, record: must")},
        {GRANT("resource: r, login: [deploy]") HOST("pool: p") "pools: {p: {nodes: [web1]}}\n",
         GRANT("resource: r, login: [root]") HOST("pool: p") "pools: {p: {nodes: [web2]}}\n"},
        {GRANT("resource: r, login: [deploy], reviewers: t") HOST("node: web1") "teams: {t: {members: [u1]}}\n",
         GRANT("resource: r, login: [root], reviewers: t") HOST("node: web1") "teams: {t: {members: [u2]}}\n"},
        {GRANT("resource: r, reviewers: s") HOST("node: web1") "teams: {s: {}, t: {}}\n",
         GRANT("resource: r, reviewers: t") HOST("node: web1") "teams: {s: {from: corp}, t: {}}\n"},
        {SITES("reach", "") "grants: {g: {network: rn0, resource: rn1}}\n",
         SITES("refuse", ", network6: 'fd00:30::/64'") "grants: {g: {network: rn0, resource: rn1}}\n"},
    };
    /* clang-format on */
    struct trial t;
    trial_init(&t, *state);
    t.divide_core = true;
    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        buf_clear(&t.old_text);
        buf_clear(&t.new_text);
        buf_addf(&t.old_text, HEAD "%s", pairs[i][0]);
        buf_addf(&t.new_text, HEAD "%s", pairs[i][1]);
        fsm_must(t.w, policy_apply_text(t.w, NULL, buf_cstr(&t.old_text), POLICY_FORCE));
        assert_true(run_plan(&t, false));
        while (t.steps > 0) {
            buf_fini(&t.images[--t.steps]);
        }
    }
    trial_fini(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_no_step_combines_parts_of_both_versions),
        FSM_TEST_RAISED(test_interrupted_plans_add_no_access_and_undo_no_revocation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
