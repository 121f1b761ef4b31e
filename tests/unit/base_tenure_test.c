/* One owner at a time (vpn/tenure.h), under one-way cuts, lost and late messages, frozen processes, restarts, leaders that are
 * replaced and go on for a while, and clocks that run apart. Each rule, broken on purpose, lets two run at once. */
#include "vpn/tenure.h"
#include "lib/test_size.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#define NODES 3
#define LEADER NODES
#define ALL (NODES + 1)
#define QUEUE 8192
#define LAG 500
#define EVERY 3 /* milliseconds between two looks at whether two run */

enum broken {
    NOTHING,
    STALE_THAW,
    HASTY_LEADER,
    OWN_WORD,
    ANSWER_COUNTS,
    ONE_CLOCK,
    FALSE_DROP,
    BROKEN
};
static const char *const broken_names[] = {"nothing",
                                           "a thawed process trusts what it decided before",
                                           "a new leader gives its word at once",
                                           "a new owner does not wait for its own word",
                                           "a word counts from when it came",
                                           "one clock, which is slewed",
                                           "who never ran says that it stopped"};

enum kind { ASK, WORD, TAKE, GIVEN, DROP, TICK };
struct message {
    int64_t at;
    struct tenure_time asked;
    enum kind kind;
    int from, to;
    uint64_t token;
    bool yes, owner;
};

struct node {
    struct tenure t;
    int64_t thaw, offset;
    double boot, raw; /* rates of its clocks */
    bool decided, ran;
};

static struct {
    enum broken broken;
    uint64_t rng, token;
    int owner;
    int64_t now, led_since;
    struct node n[ALL];
    struct tenure_judge judge,
        before; /* before: of a leader that was replaced, and believes otherwise */
    uint64_t before_token;
    int before_owner;
    int64_t before_until;
    bool cut[ALL][ALL];
    struct message q[QUEUE];
    size_t queued;
    unsigned takeovers, both;
} w;

static uint64_t below(uint64_t max)
{
    w.rng ^= w.rng << 13;
    w.rng ^= w.rng >> 7;
    w.rng ^= w.rng << 17;
    return (w.rng >> 11) % max;
}

static struct tenure_time clock_of(int i)
{
    int64_t boot = w.n[i].offset + (int64_t)((double)w.now * w.n[i].boot);
    int64_t raw = w.n[i].offset + (int64_t)((double)w.now * w.n[i].raw);
    return (struct tenure_time){boot, w.broken == ONE_CLOCK ? boot : raw};
}

static void put(struct message m)
{
    assert_true(w.queued < QUEUE);
    w.q[w.queued++] = m;
}

static void send_to(struct message m)
{
    if (!w.cut[m.from][m.to] && below(100) != 0) {
        m.at = w.now + 1 + (int64_t)below(below(20) == 0 ? 600 : 5);
        put(m);
    }
}

static bool runs(int i)
{
    struct node *n = &w.n[i];
    if (w.now < n->thaw) {
        return false;
    }
    if (w.broken == OWN_WORD) {
        n->t.gave = (struct tenure_time){0, 0};
    }
    return w.broken == STALE_THAW ? n->decided : tenure_runs(&n->t, clock_of(i));
}

static void look(void)
{
    int count = 0;
    for (int i = 0; i < NODES; i++) {
        bool now = runs(i);
        w.n[i].ran = w.n[i].ran || now;
        count += now;
    }
    w.both += count > 1;
}

/* It stops, if it has to, and says so. */
static void learn(int i, uint64_t token, bool owner)
{
    struct node *n = &w.n[i];
    bool said = n->t.owner && token > n->t.token && (n->ran || w.broken == FALSE_DROP);
    uint64_t was = n->t.token;
    if (token > was) {
        tenure_learn(&n->t, token, owner, clock_of(i));
        n->ran = false;
    }
    for (int k = 0; said && k < ALL; k++) {
        if (k != i) {
            send_to((struct message){.kind = DROP, .from = i, .to = k, .token = was});
        }
    }
}

static void tick(int i)
{
    struct node *n = &w.n[i];
    struct tenure_time t = clock_of(i);
    put((struct message){.at = w.now + (n->t.owner ? TENURE_ASK_MS : 75), .kind = TICK, .to = i});
    n->decided = tenure_runs(&n->t, t);
    for (int k = 0; n->t.owner && k < ALL; k++) {
        if (k != i) {
            send_to(
                (struct message){.kind = ASK, .from = i, .to = k, .token = n->t.token, .asked = t});
        }
    }
    if (tenure_wants(&n->t, t)) {
        send_to((struct message){
            .kind = TAKE, .from = i, .to = LEADER, .token = n->t.token, .asked = t});
    }
}

static void lead(const struct message *m)
{
    struct tenure_time t = clock_of(LEADER);
    struct tenure_time since = {w.led_since, w.led_since};
    bool old = w.now < w.before_until && below(2) == 0;
    struct tenure_judge *j = old ? &w.before : &w.judge;
    uint64_t token = old ? w.before_token : w.token;
    int owner = old ? w.before_owner : w.owner;
    if (w.broken == HASTY_LEADER) {
        since = (struct tenure_time){0, 0};
    }
    tenure_judge_see(j, token, t);
    if (m->kind == DROP) {
        tenure_judge_dropped(j, m->token);
        return;
    }
    if (!old && m->kind == TAKE && m->token == token && m->from != owner &&
        tenure_judge_free(j, since, t)) {
        token = ++w.token;
        owner = w.owner = m->from;
        w.takeovers++;
        tenure_judge_see(j, token, t);
    }
    bool yes = m->from == owner && m->token <= token && tenure_judge_word(j, since, LAG, t);
    send_to((struct message){.kind = GIVEN,
                             .from = LEADER,
                             .to = m->from,
                             .token = token,
                             .asked = m->asked,
                             .yes = yes,
                             .owner = m->from == owner});
}

static void hear(const struct message *m)
{
    int i = m->to;
    struct node *n = &w.n[i];
    struct tenure_time t = clock_of(i), asked = w.broken == ANSWER_COUNTS ? t : m->asked;
    if (m->kind == ASK) {
        learn(i, m->token, false);
        bool yes = tenure_asked(&n->t, m->token, t);
        send_to((struct message){.kind = WORD,
                                 .from = i,
                                 .to = m->from,
                                 .token = m->token,
                                 .asked = m->asked,
                                 .yes = yes});
    } else if (m->kind == WORD && m->yes) {
        tenure_word(&n->t, m->from > i ? m->from - 1 : m->from, m->token, asked);
    } else if (m->kind == GIVEN) {
        learn(i, m->token, m->owner);
        if (m->yes) {
            tenure_word(&n->t, TENURE_LEADER, m->token, asked);
        }
    } else if (m->kind == DROP) {
        tenure_dropped(&n->t, m->token);
    }
}

static void turn(const struct message *m)
{
    if (m->to != LEADER && w.now < w.n[m->to].thaw) { /* it lies in the socket until then */
        struct message late = *m;
        late.at = w.n[m->to].thaw + (int64_t)below(3);
        put(late);
    } else if (m->kind == TICK) {
        tick(m->to);
    } else if (m->to == LEADER) {
        lead(m);
    } else {
        hear(m);
    }
}

static void fault(void)
{
    int a = (int)below(ALL), b = (int)below(ALL);
    switch (below(8)) {
        case 0:
            w.cut[a][b] = a != b;
            break;
        case 1: /* alone, one way or both */
            for (int k = 0; k < ALL; k++) {
                w.cut[a][k] = k != a;
                w.cut[k][a] = k != a && b != 0;
            }
            break;
        case 2:
        case 3:
            memset(w.cut, 0, sizeof w.cut);
            break;
        case 4:
            w.n[a].thaw = a == LEADER ? 0 : w.now + (int64_t)below(4 * TENURE_MS);
            break;
        case 5: /* it starts anew, and learns of the token from its configuration */
            if (a != LEADER) {
                tenure_init(&w.n[a].t, clock_of(a));
                tenure_set_others(&w.n[a].t, NODES - 1);
                w.n[a].ran = w.n[a].decided = false;
            }
            break;
        case 6: /* as `rap subnet move` does; configurations say so */
            if (a != LEADER && a != w.owner) {
                w.token++;
                w.owner = a;
                for (int k = 0; k < NODES; k++) {
                    send_to((struct message){
                        .kind = GIVEN, .from = LEADER, .to = k, .token = w.token, .owner = k == a});
                }
            }
            break;
        default: /* another leader; the one before may not know yet */
            w.before = w.judge;
            w.before_token = w.token;
            w.before_owner = w.owner;
            w.before_until = w.now + (int64_t)below(LAG);
            w.judge = (struct tenure_judge){
                .token = w.token, .changed = clock_of(LEADER), .heard = clock_of(LEADER)};
            w.led_since = clock_of(LEADER).boot_ms;
    }
}

static double rate(double most)
{
    return 1 + ((double)below(2001) - 1000) / 1000 * most;
}

/* For 300 s. */
static void run(uint64_t seed, enum broken broken)
{
    w.broken = broken;
    w.rng = seed * 0x9e3779b97f4a7c15ull + 1;
    w.now = 0;
    w.queued = 0;
    w.both = 0;
    w.token = 1;
    w.owner = 0;
    w.before_until = 0;
    memset(w.cut, 0, sizeof w.cut);
    for (int i = 0; i < ALL; i++) {
        w.n[i] = (struct node){
            .offset = 10000 + (int64_t)below(1000000), .boot = rate(1.0 / 12), .raw = rate(0.0005)};
        tenure_init(&w.n[i].t, clock_of(i));
        tenure_set_others(&w.n[i].t, NODES - 1);
        tenure_learn(&w.n[i].t, 1, i == 0, clock_of(i));
        put((struct message){.at = (int64_t)below(300), .kind = TICK, .to = i});
    }
    w.queued--; /* the leader has none */
    w.judge = (struct tenure_judge){
        .token = 1, .changed = clock_of(LEADER), .heard = clock_of(LEADER)};
    w.led_since = clock_of(LEADER).boot_ms;
    int64_t next = TENURE_MS;
    for (; w.now < 300000 && w.both == 0; w.now++) {
        for (size_t i = 0; i < w.queued;) {
            if (w.q[i].at <= w.now) {
                struct message m = w.q[i];
                w.q[i] = w.q[--w.queued];
                turn(&m);
            } else {
                i++;
            }
        }
        if (w.now >= next) {
            fault();
            next = w.now + (int64_t)below(below(3) == 0 ? 300 : 3 * TENURE_MS);
        }
        if (w.now % EVERY == 0) {
            look();
        }
    }
}

static void test_never_two_owners(void **state)
{
    (void)state;
    const char *given = getenv("RAP_TENURE_SEEDS");
    uint64_t seeds = given != NULL ? strtoull(given, NULL, 10) : test_full_size() ? 200 : 20;
    w.takeovers = 0;
    for (uint64_t s = 1; s <= seeds; s++) {
        run(s, NOTHING);
        if (w.both != 0) {
            fail_msg("two owners at %lld ms with seed %llu", (long long)w.now,
                     (unsigned long long)s);
        }
    }
    print_message("%llu runs, %u takeovers\n", (unsigned long long)seeds, w.takeovers);
    assert_true(w.takeovers > seeds);
}

static void test_each_broken_rule_lets_two_run(void **state)
{
    (void)state;
    /* The short form starts each search at a seed that is known to expose the broken rule. */
    static const uint64_t skipped[BROKEN] = {
        [HASTY_LEADER] = 274, [OWN_WORD] = 41, [FALSE_DROP] = 279};
    for (enum broken b = NOTHING + 1; b < BROKEN; b++) {
        uint64_t s = test_full_size() ? 0 : skipped[b];
        do {
            run(++s, b);
        } while (w.both == 0 && s < 5000);
        print_message("%s: two owners with seed %llu\n", broken_names[b], (unsigned long long)s);
        assert_true(w.both > 0);
    }
}

/* Nothing else happens: how long nobody runs it. */
static void test_another_one_runs_within_two_seconds(void **state)
{
    (void)state;
    struct tenure_time t = {100000, 100000}, last = t, begun = t;
    struct tenure a, b;
    struct tenure_judge j = {.token = 1, .changed = {1, 1}, .heard = t};
    struct tenure_time since = {1, 1};
    tenure_init(&a, (struct tenure_time){1, 1});
    tenure_init(&b, (struct tenure_time){1, 1});
    tenure_set_others(&a, 1);
    tenure_set_others(&b, 1);
    tenure_learn(&a, 1, true, t);
    tenure_learn(&b, 1, false, t);
    assert_true(tenure_judge_word(&j, since, LAG, t));
    assert_true(tenure_asked(&b, 1, t));
    tenure_word(&a, TENURE_LEADER, 1, t);
    assert_true(tenure_runs(&a, t)); /* and is dead from here on */
    for (; !tenure_runs(&b, t); t.boot_ms++, t.raw_ms++) {
        last = t;
        if (tenure_wants(&b, t) && tenure_judge_free(&j, since, t)) {
            tenure_learn(&b, 2, true, t);
            tenure_judge_see(&j, 2, t);
        }
        if (b.owner && tenure_judge_word(&j, since, LAG, t)) {
            tenure_word(&b, TENURE_LEADER, 2, t);
        }
        assert_true(t.boot_ms - begun.boot_ms < 2000);
    }
    assert_false(tenure_runs(&a, last));
}

/* It was away while the token went to another node and came back, and another node answers sooner than the leader. */
static void test_node_owns_a_token_of_which_another_told_first(void **state)
{
    (void)state;
    const struct tenure_time t = {100000, 100000};
    struct tenure a;
    tenure_init(&a, (struct tenure_time){1, 1});
    tenure_set_others(&a, 1);
    tenure_learn(&a, 1, true, t);
    tenure_learn(&a, 3, false, t);
    tenure_learn(&a, 2, true, t);
    assert_false(a.owner);
    tenure_learn(&a, 3, true, t);
    tenure_learn(&a, 3, false, t);
    tenure_word(&a, TENURE_LEADER, 3, t);
    assert_true(tenure_runs(&a, t));
}

/* It stopped while no other node was there, and began anew with the same token. */
static void test_owner_that_came_back_is_waited_for_again(void **state)
{
    (void)state;
    const struct tenure_time since = {1, 1}, t = {100000, 100000};
    struct tenure_judge j = {.token = 1, .changed = since, .heard = since};
    tenure_judge_dropped(&j, 1);
    assert_true(tenure_judge_word(&j, since, LAG, t));
    assert_false(tenure_judge_free(&j, since, t));
    tenure_judge_see(&j, 2, t);
    assert_false(tenure_judge_word(&j, since, LAG, t));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_never_two_owners),
        cmocka_unit_test(test_each_broken_rule_lets_two_run),
        cmocka_unit_test(test_another_one_runs_within_two_seconds),
        cmocka_unit_test(test_node_owns_a_token_of_which_another_told_first),
        cmocka_unit_test(test_owner_that_came_back_is_waited_for_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
