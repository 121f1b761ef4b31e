/* Whatever a member or a leader gets into the log, two replicas make the same of it, and go on. Another seed:
 * RAP_SEED=N; longer: RAP_ROUNDS=N. */
#include "lib/any_command.h"
#include "lib/fsm_fixture.h"

#include "authority/state/fsm_impl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

/* An authority set that nobody signed: with one, the tree of configurations is made of all that is there. */
static void begin_set(struct fsm_world *w)
{
    struct fsm_fake self;
    struct witness_member m = {.node_id = UUID_NIL};
    struct uuid cluster;
    struct buf statement;
    fsm_fake(1, &self);
    m.node_id = self.id;
    memcpy(m.public_key, self.public_key, sizeof m.public_key);
    memcpy(m.fingerprint, self.fingerprint, sizeof m.fingerprint);
    assert_int_equal(uuid_parse(w->fsm->vars.cluster_id, &cluster), 0);
    buf_init(&statement, AUTHORITY_SET_MAX);
    witness_set_build(&(struct witness_set){.known = false}, &cluster, 1, &m, 1, &statement);
    struct db_stmt *st = db_prepare(
        fsm_db(w->fsm), "INSERT INTO authority_sets (seq, cluster_id, epoch, members, statement,"
                        " signed, created_at) VALUES (1, ?, 1, 1, ?, x'00', 0)");
    db_bind_text(st, w->fsm->vars.cluster_id);
    db_bind_blob(st, buf_blob(&statement));
    assert_int_equal(db_run(st), 0);
    buf_fini(&statement);
    assert_int_equal(fsm_witness_load(w->fsm), 0);
    assert_true(fsm_authority_set(w->fsm)->known);
}

static void make_world(struct fsm_world *w, unsigned level)
{
    fsm_world_init(w);
    for (uint32_t i = 2; i < 6; i++) {
        char name[8];
        (void)snprintf(name, sizeof name, "n%u", i);
        (void)fsm_make_node(w, i, name);
    }
    (void)fsm_make_authority(w, 7, "a2");
    fsm_world_raise_to(w, level);
    if (level >= LEVEL_WITNESS) {
        begin_set(w);
    }
}

struct counts {
    unsigned decided, refused, unread;
};

static void count(void *data, size_t n, const struct fsm_result *results)
{
    struct counts *c = data;
    for (size_t i = 0; i < n; i++) {
        c->decided += results[i].rc == 0;
        c->refused += results[i].rc != 0 && !results[i].unread;
        c->unread += results[i].unread;
        assert_true(results[i].rc == 0 || results[i].doc.len > 0);
    }
}

static const char *actor_of(uint64_t kind)
{
    unsigned who = cmd_kind_who(kind);
    return (who & CMD_BY_ADMIN) != 0    ? ACTOR_ADMIN
           : (who & CMD_BY_SYSTEM) != 0 ? ACTOR_SYSTEM
           : (who & CMD_BY_OWNER) != 0  ? ACTOR_OWNER
                                        : ACTOR_NODE;
}

/* Some commands of one kind, in one entry. */
static struct blob make_entry(struct fsm_world *w, struct any_command *any, uint64_t kind,
                              enum any_how how, struct fsm_entry *e)
{
    struct buf one;
    struct mp_writer list;
    fsm_entry_begin(e, w->term);
    mp_writer_init(&list, &e->commands);
    buf_init(&one, CMD_BODY_MAX + 1024);
    for (int i = 0; i < 4; i++) {
        struct cmd c = fsm_envelope(w, kind);
        c.actor_kind = blob_str(actor_of(kind));
        buf_clear(&one);
        any_command_put(any, &c, how, &one);
        mp_put_bin(&list, buf_blob(&one));
        e->count++;
    }
    buf_fini(&one);
    return fsm_entry_end(e);
}

static void apply_to(struct fsm_world *w, struct blob entry, const char *what, struct counts *c)
{
    struct errmsg em = ERRMSG_INIT;
    if (fsm_apply(w->fsm, w->index, w->term, entry, count, c, &em) != 0) {
        fail_msg("a replica stops at %s, level %u: %s", what, fsm_level(w->fsm), em.text);
    }
}

/* The other replica begins with an image of the first one. */
static void restore(struct fsm_world *from, struct fsm_world *to)
{
    struct buf image;
    struct errmsg em = ERRMSG_INIT;
    buf_init(&image, IMAGE_MAX_BYTES);
    assert_int_equal(fsm_image(from->fsm, &image), 0);
    if (fsm_restore(to->fsm, buf_blob(&image), &em) != 0) {
        fail_msg("%s", em.text);
    }
    buf_fini(&image);
}

static void same(struct fsm_world *a, struct fsm_world *b, const char *what)
{
    char x[65];
    char y[65];
    uint8_t tree[32];
    uint8_t anew[32];
    fsm_digest_hex(a->fsm, x);
    fsm_digest_hex(b->fsm, y);
    if (strcmp(x, y) != 0) {
        fail_msg("two replicas differ after %s", what);
    }
    if (fsm_authority_set(a->fsm)->known) {
        merkle_root(fsm_tree(a->fsm), tree);
        fsm_witness_rebuilt(b->fsm, anew);
        if (memcmp(tree, anew, sizeof tree) != 0) {
            fail_msg("the tree does not follow %s", what);
        }
    }
}

static void play(unsigned level, uint64_t seed, uint64_t rounds, struct counts *total)
{
    struct fsm_world a;
    struct fsm_world b;
    struct any_command any;
    struct counts twice = {0};
    make_world(&a, level);
    make_world(&b, level);
    any_command_init(&any, seed + level);
    for (uint64_t round = 0; round < rounds; round++) {
        for (uint64_t kind = 1; kind <= CMD_KIND_MAX; kind++) {
            const char *name = cmd_kind_name(kind) != NULL ? cmd_kind_name(kind)
                                                           : "an unknown kind";
            if (cmd_kind_name(kind) == NULL && kind % 50 != 0) {
                continue;
            }
            any_command_look(&any, fsm_db(a.fsm), level);
            for (int how = 0; how < ANY_HOW_COUNT; how++) {
                struct fsm_entry e;
                struct blob entry = make_entry(&a, &any, kind, how, &e);
                b.index = ++a.index;
                apply_to(&a, entry, name, total);
                apply_to(&b, entry, name, &twice);
                fsm_entry_fini(&e);
            }
            same(&a, &b, name);
        }
        restore(&a, &b);
    }
    any_command_fini(&any);
    fsm_world_fini(&a);
    fsm_world_fini(&b);
}

static void test_whatever_is_committed_replicas_agree_and_go_on(void **state)
{
    (void)state;
    const unsigned levels[] = {1,        LEVEL_SIGNED, LEVEL_ORGANIZATIONS, LEVEL_FACTORS,
                               LEVEL_29, fsm_levels()};
    uint64_t seed = number_of("RAP_SEED", 20261222);
    struct counts total = {0};
    print_message("RAP_SEED=%llu\n", (unsigned long long)seed);
    for (size_t i = 0; i < ARRAY_SIZE(levels); i++) {
        play(levels[i], seed, number_of("RAP_ROUNDS", 1), &total);
    }
    print_message("%u decided, %u refused, %u not readable\n", total.decided, total.refused,
                  total.unread);
    assert_true(total.decided > 100 && total.refused > 1000 && total.unread > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_whatever_is_committed_replicas_agree_and_go_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
