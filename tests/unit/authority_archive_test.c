/* Old events of the audit: their files, what is found in them, and lists that reach from the state into them. */
#include "authority/audit_archive/archive.h"
#include "base/file.h"
#include "wire/node_msg.h"

#include "authority/state/query.h"
#include "lib/fsm_fixture.h"
#include "lib/fsm_time.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define SEALED 2

struct kept {
    char dir[32];
    struct fsm_segment segment[SEALED];
};

static void on_segment(void *data, const struct fsm_segment *s, struct blob hashes,
                       struct blob rows)
{
    struct kept *k = data;
    struct errmsg em = ERRMSG_INIT;
    struct buf packed;
    (void)hashes;
    buf_init(&packed, ARCHIVE_PACKED_MAX);
    assert_int_equal(archive_pack(rows, &packed), 0);
    assert_int_equal(archive_keep(k->dir, s, buf_blob(&packed), &em), 0);
    k->segment[s->number - 1] = *s;
    buf_fini(&packed);
}

/* Every tenth event changes the overlay, the others are refusals. */
static void make_events(struct fsm_world *w, uint64_t until)
{
    struct fsm_position pos;
    for (fsm_position(w->fsm, &pos); pos.audit_seq < until; fsm_position(w->fsm, &pos)) {
        struct fsm_entry e;
        fsm_entry_begin(&e, w->term);
        for (uint64_t i = pos.audit_seq; i < until && i < pos.audit_seq + 500; i++) {
            struct cmd c = fsm_envelope(w, i % 10 == 0 ? CMD_MESH_SET : CMD_REFUSAL_NOTED);
            if (i % 10 == 0) {
                fsm_entry_add(&e, c, &(struct mesh_set){.overlay = i % 20 == 0 ? 1 : 2});
                continue;
            }
            c.actor_kind = blob_str(ACTOR_SYSTEM);
            c.actor_id = blob_of(NULL, 0);
            fsm_entry_add(&e, c,
                          &(struct refusal_noted){.what = REFUSAL_SERVICE,
                                                  .error = ERR_DENIED,
                                                  .count = i + 1,
                                                  .since_ms = FSM_T0});
        }
        fsm_world_apply(w, &e, NULL, NULL);
        fsm_entry_fini(&e);
    }
}

static void seal(struct fsm_world *w, uint64_t number)
{
    struct cmd c = fsm_envelope(w, CMD_AUDIT_SEAL);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    fsm_must(w, fsm_do_cmd(w, c, &(struct audit_seal){.number = number}));
}

static void begin(struct fsm_world *w, struct kept *k)
{
    *k = (struct kept){.dir = "/tmp/rap-archive-XXXXXX"};
    assert_non_null(mkdtemp(k->dir));
    fsm_on_segment(w->fsm, on_segment, k);
    make_events(w, (SEALED + 1) * HISTORY_PART + 5);
    for (uint64_t i = 1; i <= SEALED; i++) {
        seal(w, i);
    }
}

static void end(struct fsm_world *w, struct kept *k)
{
    fsm_on_segment(w->fsm, NULL, NULL);
    for (unsigned long long i = 1; i <= SEALED; i++) {
        char *path = xasprintf("%s/" AUDIT_FILE_NAME, k->dir, i);
        char *aside = xasprintf("%s.damaged", path);
        (void)unlink(path);
        (void)unlink(aside);
        free(path);
        free(aside);
    }
    assert_int_equal(rmdir(k->dir), 0);
}

static void test_damaged_and_missing_files_are_named(void **state)
{
    struct fsm_world *w = *state;
    struct kept k;
    struct buf packed;
    begin(w, &k);
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(archive_load(k.dir, &k.segment[1], NULL, NULL, &em), 0);
    buf_init(&packed, ARCHIVE_PACKED_MAX);
    assert_int_equal(archive_read(k.dir, 1, &packed, &em), 0);
    /* Whole, but of other events. */
    assert_int_equal(archive_keep(k.dir, &k.segment[1], buf_blob(&packed), &em), -ERR_CORRUPT);
    char *path = xasprintf("%s/" AUDIT_FILE_NAME, k.dir, 2ULL);
    assert_int_equal(file_write_atomic(path, buf_blob(&packed), 0600, &em), 0);
    assert_int_equal(archive_load(k.dir, &k.segment[1], NULL, NULL, &em), -ERR_CORRUPT);
    assert_string_equal(em.text, "audit log events 1025 to 2048 are damaged on this authority");
    assert_false(archive_has(k.dir, 2)); /* so that it is asked of others */
    assert_int_equal(archive_load(k.dir, &k.segment[1], NULL, NULL, &em), -ERR_NOT_FOUND);
    assert_string_equal(em.text, "audit log events 1025 to 2048 are not on this authority");
    free(path);
    buf_fini(&packed);
    end(w, &k);
}

static uint32_t find(struct kept *k, const struct archive_want *want, struct buf *out)
{
    struct errmsg em = ERRMSG_INIT;
    uint32_t n = 0;
    buf_clear(out);
    for (int i = 0; i < SEALED && n < want->most; i++) {
        const struct fsm_segment *s = &k->segment[want->newest ? SEALED - 1 - i : i];
        assert_int_equal(archive_find(k->dir, s, want, out, &n, &em), 0);
    }
    return n;
}

/* The numbers of a page, its first and its last. */
static uint32_t list(struct fsm_world *w, const struct query_args *q, int64_t *first, int64_t *last)
{
    struct errmsg em = ERRMSG_INIT;
    struct mp_writer m;
    struct mp_reader r;
    struct buf doc;
    buf_init(&doc, 8u << 20);
    mp_writer_init(&m, &doc);
    assert_int_equal(query_run(w->fsm, "audit", q, &m, &em), 0);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "items"));
    uint32_t n = mp_get_array(&r, PAGE_MAX);
    for (uint32_t i = 0; i < n; i++) {
        int64_t seq = mp_find_int(mp_skip(&r), "seq");
        *first = i == 0 ? seq : *first;
        *last = seq;
    }
    buf_fini(&doc);
    return n;
}

/* Files and the state have to agree on them, or a page would end too early. */
static void check_words(struct fsm_world *w, struct kept *k, uint32_t configured, struct buf *out)
{
    struct archive_word words[] = {{.text = "mesh"}, {.text = "refused", .without = true}};
    struct audit_filter filter = {.actor = "uid:0", .until_ms = INT64_MAX};
    struct archive_want want = {.words = words, .word_count = 2, .filter = &filter, .most = 500};
    int64_t first = 0, last = 0;
    assert_int_equal(find(k, &want, out), configured);
    struct query_args q = {
        .q = "MESH -refused", .actor = "uid:0", .limit = 500, .archived = buf_blob(out)};
    assert_in_range(list(w, &q, &first, &last), configured + 100, configured + 106);
    memcpy(filter.actor, "uid:7", sizeof "uid:7");
    assert_int_equal(find(k, &want, out), 0);
    /* By the name of what they are about. */
    char id[UUID_TEXT_MAX];
    const struct uuid cluster = fsm_fake_id(2, 1);
    uuid_format(&cluster, id);
    words[0] = (struct archive_word){.text = "no such text", .about = blob_of(id, sizeof id)};
    want = (struct archive_want){
        .event_type = "mesh_configured", .words = words, .word_count = 1, .most = 500};
    assert_int_equal(find(k, &want, out), configured);
}

static void test_lists_reach_from_the_state_into_files(void **state)
{
    struct fsm_world *w = *state;
    struct kept k;
    struct buf out;
    int64_t first = 0, last = 0;
    begin(w, &k);
    buf_init(&out, 8u << 20);
    /* Forward, across the end of the first file. */
    struct archive_want want = {.from = 1000, .most = 101};
    assert_int_equal(find(&k, &want, &out), 101);
    struct query_args q = {.cursor = "1000", .limit = 100, .archived = buf_blob(&out)};
    assert_int_equal(list(w, &q, &first, &last), 100);
    assert_true(first == 1001 && last == 1100);
    /* Backward, out of the state. */
    want = (struct archive_want){.newest = true, .from = 2060, .most = 101};
    assert_int_equal(find(&k, &want, &out), 101);
    q = (struct query_args){
        .cursor = "2060", .limit = 100, .newest = true, .names = true, .archived = buf_blob(&out)};
    assert_int_equal(list(w, &q, &first, &last), 100);
    assert_true(first == 2059 && last == 1960);
    /* Of one kind. */
    want = (struct archive_want){.event_type = "mesh_configured", .most = 500};
    uint32_t in_files = find(&k, &want, &out);
    assert_in_range(in_files, 190, 215);
    q = (struct query_args){
        .event_type = "mesh_configured", .limit = 500, .archived = buf_blob(&out)};
    assert_in_range(list(w, &q, &first, &last), in_files + 100, in_files + 106);
    check_words(w, &k, in_files, &out);
    /* A list that ends before all was looked at says where it goes on. */
    q.reached = 1024;
    (void)list(w, &q, &first, &last);
    assert_in_range(last, 1000, 1024);
    buf_fini(&out);
    end(w, &k);
}

/* A state that was large before its old events left it. */
static void test_a_start_gives_back_what_old_events_took(void **state)
{
    struct fsm_world *w = *state;
    enum { PARTS = 7 };
    struct errmsg em = ERRMSG_INIT;
    struct buf before, after;
    struct fsm *other;
    struct fsm_position a, b;
    buf_init(&before, IMAGE_MAX_BYTES);
    buf_init(&after, IMAGE_MAX_BYTES);
    make_events(w, PARTS * HISTORY_PART + 1);
    for (uint64_t i = 1; i <= PARTS; i++) {
        seal(w, i);
    }
    assert_int_equal(fsm_image(w->fsm, &before), 0);
    assert_int_equal(fsm_new(&other, &em), 0);
    assert_int_equal(fsm_restore(other, buf_blob(&before), &em), 0);
    assert_int_equal(fsm_audit_verify(other, NULL, &em), 0);
    fsm_position(w->fsm, &a);
    fsm_position(other, &b);
    assert_memory_equal(a.digest, b.digest, sizeof a.digest);
    assert_int_equal(fsm_image(other, &after), 0);
    assert_true(after.len < before.len / 2);
    assert_int_equal(fsm_restore(other, buf_blob(&after), &em), 0);
    fsm_free(other);
    buf_fini(&before);
    buf_fini(&after);
}

/* --- what is over --- */

static int64_t left(struct fsm_world *w)
{
    return fsm_count(w, "SELECT (SELECT count(*) FROM node_heartbeats) +"
                        " (SELECT count(*) FROM node_join_requests) +"
                        " (SELECT count(*) FROM node_join_tokens) +"
                        " (SELECT count(*) FROM banned_keys)");
}

static void test_a_host_that_is_gone_leaves_nothing(void **state)
{
    struct fsm_world *w = *state;
    struct buf samples;
    uint32_t count = 0;
    int64_t before = left(w);
    struct uuid n = fsm_make_node(w, 40, "web1");
    buf_init(&samples, 4096);
    msg_list_add(&heartbeat_sample_desc,
                 &(struct heartbeat_sample){.node_id = n,
                                            .observed_at_ms = w->now_ms,
                                            .received_at_ms = w->now_ms,
                                            .health = blob_str("healthy")},
                 &samples, &count);
    struct cmd c = fsm_envelope(w, CMD_HEARTBEAT_LOG);
    c.actor_kind = blob_str(ACTOR_SYSTEM);
    c.actor_id = blob_of(NULL, 0);
    fsm_must(w, fsm_do_cmd(w, c,
                           &(struct heartbeat_log){
                               .samples = {.raw = buf_blob(&samples), .count = count}}));
    buf_fini(&samples);
    (void)fsm_make_token(w, 8, 1);
    const int64_t with_unused_token = left(w);
    w->now_ms += 400LL * 24 * FSM_HOUR;
    fsm_world_run(w, FSM_HOUR);
    assert_int_equal(left(w), with_unused_token); /* the clock may be wrong */
    fsm_world_settle(w);
    assert_true(left(w) > before + 2); /* it is listed: so is what it came by */
    fsm_must(w, fsm_do(w, CMD_NODE_REVOKE,
                       &(struct node_revoke){.node_id = n, .reason = blob_str("scaled down")}));
    fsm_must(w, fsm_do(w, CMD_NODE_REMOVE, &(struct node_remove){.node_id = n}));
    w->now_ms += 400LL * 24 * FSM_HOUR;
    fsm_must(w, fsm_do(w, CMD_MESH_SET, &(struct mesh_set){.overlay = 1}));
    fsm_world_settle(w);
    fsm_world_run(w, FSM_HOUR); /* a token goes after the requests that name it */
    assert_int_equal(left(w), before);
    /* Its key is spent all the same. */
    (void)fsm_make_token(w, 7, 1);
    struct join_submit again = fsm_submit(w, 40, "web1", 7);
    assert_int_equal(fsm_do(w, CMD_JOIN_SUBMIT, &again), -ERR_KEY_REVOKED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FSM_TEST_RAISED(test_damaged_and_missing_files_are_named),
        FSM_TEST_RAISED(test_lists_reach_from_the_state_into_files),
        FSM_TEST_RAISED(test_a_start_gives_back_what_old_events_took),
        FSM_TEST_RAISED(test_a_host_that_is_gone_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
