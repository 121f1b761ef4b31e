/* A property test: ingress nodes that crash, fail and succeed at random stay within the rate limits of Let's Encrypt, and still get
 * their certificates. The nodes follow node/acme/certificates.h. The CA shares no code or constant with the ledger. */
#include "lib/acme_scene.h"
#include "lib/test_size.h"

#define NODES_MAX 6
#define FIRST_NODE 2
#define OWN_APPLICATIONS 48
#define GREEDY_APPLICATIONS 40
#define FIRST_GREEDY (1 + OWN_APPLICATIONS)
#define MODEST (FIRST_GREEDY + 1) /* The organizations take turns. */
#define NAMES (FIRST_GREEDY + GREEDY_APPLICATIONS + 1)
#define SHORT_LIVED 1 /* the name whose certificates last six days, so that it is renewed */
#define ROUND_MS 2000
#define TROUBLE_MS (7 * ACME_DAY) /* Afterwards, every attempt succeeds. */
#define RUN_MS (14 * ACME_DAY)

/* --- Let's Encrypt --- */

struct limit {
    const char *name;
    int64_t burst, refill_ms;
};
static const struct limit orders_per_account = {"orders per account", 300, 3 * FSM_HOUR / 300},
                          certificates_per_name = {"certificates per name", 5, 34 * FSM_HOUR},
                          names_per_domain = {"new names per domain", 50, 202 * ACME_MINUTE},
                          failures_per_name = {"failed validations", 5, FSM_HOUR / 5};

/* The missing tokens, as the time that refills them. */
struct bucket {
    int64_t debt_ms, updated_ms;
};

struct sim_node {
    struct uuid attempt;
    int64_t wakes_ms;
    struct bucket orders;
    struct sim_name {
        int64_t valid_from_ms, expires_at_ms;
        int64_t uncollected_ms; /* when the CA issued a certificate that the node has not stored */
        struct bucket failures;
    } names[NAMES];
};

struct sim {
    struct fsm_world w;
    uint64_t seed;
    struct prng rng;
    uint32_t node_count;
    struct sim_node nodes[NODES_MAX];
    struct bucket domain, certificates[NAMES];
    bool is_known[NAMES];
    unsigned crashes, failures, collected, renewals;
};

/* Fails the test unless the bucket has a token. */
static void charge(struct sim *s, struct bucket *b, const struct limit *limit, int64_t tokens)
{
    const int64_t debt_ms = b->debt_ms - (s->w.now_ms - b->updated_ms);
    *b = (struct bucket){debt_ms > 0 ? debt_ms : 0, s->w.now_ms};
    if (b->debt_ms > (limit->burst - 1) * limit->refill_ms) {
        fail_msg("seed %llu, %u nodes, minute %lld: too many %s", (unsigned long long)s->seed,
                 s->node_count, (s->w.now_ms - FSM_T0) / ACME_MINUTE, limit->name);
    }
    b->debt_ms += tokens * limit->refill_ms;
}

static void issue(struct sim *s, struct sim_node *n, size_t name)
{
    charge(s, &s->certificates[name], &certificates_per_name, 1);
    if (!s->is_known[name]) {
        charge(s, &s->domain, &names_per_domain, 1);
    }
    s->is_known[name] = true;
    n->names[name].uncollected_ms = s->w.now_ms;
}

/* --- the nodes --- */

static bool happens(struct sim *s, unsigned percent)
{
    return s->w.now_ms < FSM_T0 + TROUBLE_MS && prng_below(&s->rng, 100) < percent;
}

static bool crashes(struct sim *s, struct sim_node *n)
{
    if (!happens(s, 4)) {
        return false;
    }
    s->crashes++;
    n->wakes_ms = s->w.now_ms + (1000LL << prng_below(&s->rng, 14));
    return true;
}

/* Returns false if the node has crashed. The console's validations fail for the first day. */
static bool run_attempt(struct sim *s, struct sim_node *n, size_t name, struct blob *ret_error)
{
    struct sim_name *c = &n->names[name];
    if (crashes(s, n)) {
        return false;
    }
    if (c->uncollected_ms != 0) {
        s->collected++;
    } else {
        const bool fails = happens(s, 10) ||
                           (name == 0 && n == s->nodes && s->w.now_ms < FSM_T0 + ACME_DAY);
        charge(s, &n->orders, &orders_per_account, 1);
        charge(s, &c->failures, &failures_per_name, fails);
        if (fails) {
            s->failures++;
            *ret_error = blob_str("the validation failed");
            return !crashes(s, n);
        }
        issue(s, n, name);
        if (crashes(s, n)) {
            return false;
        }
    }
    s->renewals += c->expires_at_ms != 0;
    c->valid_from_ms = c->uncollected_ms;
    c->expires_at_ms = c->valid_from_ms + (name == SHORT_LIVED ? 6 : 90) * ACME_DAY;
    c->uncollected_ms = 0;
    return !crashes(s, n);
}

/* Returns the name that needs a report, or else the first name that is due, or else the one that is due next. */
static size_t choose_name(struct sim *s, const struct sim_node *n, const struct acme_config *c,
                          int64_t *ret_due_ms)
{
    size_t chosen = 0;
    *ret_due_ms = INT64_MAX;
    for (size_t i = 0; i < NAMES; i++) {
        const struct config_acme_name *e = &c->names[i];
        const int64_t renew_ms = (n->names[i].valid_from_ms + n->names[i].expires_at_ms) / 2;
        const int64_t due_ms = e->not_before_ms > renew_ms ? e->not_before_ms : renew_ms;
        if (!uuid_is_nil(&e->attempt) || e->expires_at_ms != n->names[i].expires_at_ms) {
            *ret_due_ms = -1;
            return i;
        }
        if (*ret_due_ms > s->w.now_ms && due_ms < *ret_due_ms) {
            *ret_due_ms = due_ms;
            chosen = i;
        }
    }
    return chosen;
}

static void run_node(struct sim *s, uint32_t index, struct fsm_entry *out)
{
    struct sim_node *n = &s->nodes[index];
    const struct acme_config *c = acme_config_of(&s->w, acme_node_id(FIRST_NODE + index));
    int64_t due_ms;
    assert_int_equal(c->count, NAMES);
    const size_t name = choose_name(s, n, c, &due_ms);
    struct acme_step step = {.node_id = acme_node_id(FIRST_NODE + index),
                             .label = c->names[name].label,
                             .name = blob_str(ACME_TEST_DOMAIN),
                             .attempt = c->names[name].attempt};
    const bool holds_claim = !uuid_is_nil(&step.attempt) && uuid_equal(&step.attempt, &n->attempt);
    n->attempt = UUID_NIL;
    n->wakes_ms = s->w.now_ms + ROUND_MS;
    if (due_ms > s->w.now_ms) {
        /* Another node may end its claim early, and a real node then gets a new configuration. */
        n->wakes_ms = c->names[name].thumbprint.len > 0 && due_ms < s->w.now_ms + FSM_HOUR
                          ? s->w.now_ms + 10 * ROUND_MS
                          : due_ms;
        return;
    }
    if (due_ms >= 0) {
        step.attempt = n->attempt = fsm_fake_id(73, s->w.next_request);
        step.thumbprint = acme_thumbprint_of(FIRST_NODE + index);
    } else if (holds_claim && !run_attempt(s, n, name, &step.error)) {
        return;
    } else {
        step.valid_from_ms = n->names[name].valid_from_ms;
        step.expires_at_ms = n->names[name].expires_at_ms;
        step.has_order = n->names[name].uncollected_ms != 0;
    }
    fsm_entry_add(out, acme_step_envelope(&s->w), &step);
}

/* The nodes of one round see the same state, so they race for the same names. */
static void run_round(struct sim *s)
{
    struct fsm_entry e;
    int64_t next_ms = INT64_MAX;
    fsm_entry_begin(&e, s->w.term);
    for (uint32_t i = 0; i < s->node_count; i++) {
        if (s->nodes[i].wakes_ms <= s->w.now_ms) {
            run_node(s, i, &e);
        }
        next_ms = s->nodes[i].wakes_ms < next_ms ? s->nodes[i].wakes_ms : next_ms;
    }
    if (e.count > 0) {
        fsm_world_apply(&s->w, &e, NULL, NULL);
    }
    fsm_entry_fini(&e);
    s->w.now_ms = next_ms;
}

static void assert_progress(const struct sim *s)
{
    int64_t greedy = 0;
    for (size_t name = 0; name < NAMES; name++) {
        const bool is_greedy = name >= FIRST_GREEDY && name != MODEST;
        greedy += is_greedy && s->is_known[name];
        /* More than two nodes need more short-lived certificates than the CA issues. */
        const bool is_owed = !is_greedy && (name != SHORT_LIVED || s->node_count == 2);
        for (uint32_t i = 0; is_owed && i < s->node_count; i++) {
            if (s->nodes[i].names[name].expires_at_ms <= FSM_T0 + RUN_MS) {
                fail_msg("seed %llu: node %u lacks name %zu", (unsigned long long)s->seed, i, name);
            }
        }
    }
    assert_in_range(greedy, 10, 10 + RUN_MS / ACME_DAY + s->node_count);
    assert_true(s->crashes > 0 && s->failures > 5 && s->collected > 0 && s->renewals > 0);
}

static void simulate(uint64_t seed, uint32_t node_count)
{
    struct sim *s = xcalloc(1, sizeof *s);
    struct fsm_world *w = &s->w;
    s->seed = seed;
    s->node_count = node_count;
    prng_seed(&s->rng, seed);
    fsm_world_init(w);
    fsm_world_raise(w);
    acme_publish_many(w, "greedy", "app", GREEDY_APPLICATIONS);
    acme_publish_many(w, "modest", "app", 1);
    acme_mark_self_service(w);
    acme_publish_many(w, "", "app", OWN_APPLICATIONS);
    for (uint32_t i = 0; i < node_count; i++) {
        acme_add_ingress(w, FIRST_NODE + i);
    }
    fsm_request_must(w, "cluster.update", "", "{\"acme\":\"" ACME_TEST_DOMAIN "\"}");
    assert_true(blob_equal(acme_config_of(w, acme_node_id(FIRST_NODE))->names[MODEST].label,
                           blob_str("modest--app0")));
    for (unsigned rounds = 0; w->now_ms < FSM_T0 + RUN_MS; rounds++) {
        assert_true(rounds < 20000);
        run_round(s);
    }
    assert_progress(s);
    fsm_world_fini(w);
    free(s);
}

static void test_unreliable_nodes_keep_the_limits_and_get_their_certificates(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < (test_full_size() ? NODES_MAX - 1 : 1); seed++) {
        simulate(seed, 2 + seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unreliable_nodes_keep_the_limits_and_get_their_certificates),
    };
    heap_keep(); /* Each query frees its temporary tables, and new pages would take a third of the time. */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
