/* Which members of a pool the entry node asks. The test plays the members, whose distance grows with their number. */
#include "agent/access/entry_impl.h"

#include "base/clock.h"
#include "base/text.h"
#include "wire/member_fault.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

#include <cmocka.h>

struct fabric_stream {
    void *data;
    unsigned member;
    struct access_request request; /* without its strings */
    bool is_open;
};

static struct {
    uv_loop_t loop;
    struct access a;
    struct client c;
    int client_fd;
    struct fabric_stream streams[16]; /* of the current connection, in the order of opening */
    size_t opened;
    unsigned local_requests, local_open;
} scene;

static struct uuid member_id(unsigned member)
{
    return (struct uuid){.b = {(uint8_t)(member + 1)}};
}

/* --- the fabric --- */

#define WRAPPED(name) __typeof__(name) __wrap_##name
WRAPPED(fabric_stream_open);
WRAPPED(fabric_stream_send);
WRAPPED(fabric_stream_close);
WRAPPED(fabric_stream_reset);
WRAPPED(fabric_stream_peer);
WRAPPED(fabric_stream_away_ms);
WRAPPED(fabric_peer_rtt);

int __wrap_fabric_stream_open(struct fabric *f, const struct fabric_stream_to *to,
                              const struct fabric_stream_vtab *vtab, void *data,
                              struct fabric_stream **ret)
{
    (void)f;
    (void)vtab;
    assert_true(scene.opened < ARRAY_SIZE(scene.streams));
    *ret = &scene.streams[scene.opened++];
    **ret = (struct fabric_stream){.data = data, .member = to->node_id.b[0] - 1u, .is_open = true};
    return 0;
}

int __wrap_fabric_stream_send(struct fabric_stream *s, struct blob frame)
{
    return msg_decode(&access_request_desc, MSG_STRICT, frame, &s->request);
}

void __wrap_fabric_stream_close(struct fabric_stream *s)
{
    assert_true(s->is_open);
    s->is_open = false;
}

void __wrap_fabric_stream_reset(struct fabric_stream *s, int rc)
{
    fail_msg("member %u keeps a stream that is reset with %d", s->member, rc);
}

const struct fabric_peer *__wrap_fabric_stream_peer(const struct fabric_stream *s)
{
    static const struct fabric_peer peer;
    (void)s;
    return &peer;
}

uint32_t __wrap_fabric_stream_away_ms(const struct fabric_stream *s)
{
    (void)s;
    return 0;
}

bool __wrap_fabric_peer_rtt(const struct fabric *f, const struct uuid *id, uint32_t *ret_us)
{
    (void)f;
    *ret_us = 6000u * id->b[0];
    return true;
}

/* --- this node as a member, which answers each request and leaves its stream open --- */

static struct way *open_local_way(struct access *a, const struct uuid *entry, struct blob request,
                                  const struct access_link *link)
{
    (void)entry;
    (void)request;
    (void)link;
    scene.local_requests++;
    scene.local_open++;
    return (struct way *)a;
}

static void answer_local_way(struct way *w)
{
    AUTO_BUF(frame, 256);
    (void)w;
    msg_encode(&access_answer_desc, &(struct access_answer){.node_id = scene.a.node_id}, &frame);
    assert_int_equal(entry_local_link(&scene.c).send(&scene.c, buf_blob(&frame)), 0);
}

static void close_local_way(struct way *w, int rc)
{
    (void)w;
    assert_int_equal(rc, 0);
    scene.local_open--;
}

/* --- the client --- */

static void ignore_close(void *data, int rc)
{
    (void)data;
    (void)rc;
}

static void end_connection(void)
{
    if (scene.c.a != NULL) {
        entry_attempts_stop(&scene.c);
        frame_pipe_close(&scene.c.pipe);
        assert_int_equal(uv_run(&scene.loop, UV_RUN_DEFAULT), 0);
        buf_fini(&scene.c.request);
        close(scene.client_fd);
    }
    scene.opened = 0;
}

static void begin_connection(const char *protocol, uint32_t members, struct access_request rq)
{
    static const struct frame_pipe_vtab vtab = {.closed = ignore_close};
    struct client *c = &scene.c;
    struct mp_writer w;
    int fds[2];
    AUTO_BUF(ids, 256);
    end_connection();
    *c = (struct client){
        .a = &scene.a, .state = CL_OPENING, .is_pooled = true, .connection = rq.stream != 0};
    text_copy(c->protocol, sizeof c->protocol, blob_str(protocol));
    rq.verb = ACCESS_OPEN;
    buf_init(&c->request, ACCESS_FRAME_MAX);
    msg_encode(&access_request_desc, &rq, &c->request);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    assert_int_equal(uv_pipe_init(&scene.loop, &c->pipe.pipe, 0), 0);
    assert_int_equal(uv_pipe_open(&c->pipe.pipe, fds[0]), 0);
    frame_pipe_start(&c->pipe, &vtab, c, ACCESS_FRAME_MAX);
    scene.client_fd = fds[1];
    mp_writer_init(&w, &ids);
    for (uint32_t i = members; i > 0; i--) {
        const struct uuid id = member_id(i - 1);
        mp_put_uuid(&w, &id);
    }
    entry_attempts_start(
        c, &(struct config_lease){.protocol = blob_str(protocol),
                                  .egress = {.raw = buf_blob(&ids), .count = members}});
}

static void connect_to(const char *protocol)
{
    begin_connection(protocol, 3, (struct access_request){.stream = 1});
}

/* Runs the loop until the entry node has opened its nth stream, which must lead to this member. */
static struct fabric_stream *await_attempt(size_t n, unsigned member)
{
    const uint64_t until_ms = clock_mono_ms() + 10000;
    while (scene.opened <= n) {
        assert_true(scene.c.state == CL_OPENING && clock_mono_ms() < until_ms);
        (void)uv_run(&scene.loop, UV_RUN_NOWAIT);
        uv_sleep(1);
    }
    assert_int_equal(scene.streams[n].member, member);
    return &scene.streams[n];
}

static void respond(struct fabric_stream *s, enum err error, enum member_fault fault)
{
    AUTO_BUF(frame, 256);
    const struct access_answer answer = {
        .error = error, .member_fault = fault, .node_id = member_id(s->member)};
    assert_true(s->is_open);
    msg_encode(&access_answer_desc, &answer, &frame);
    entry_stream_vtab.frame(s, s->data, buf_blob(&frame));
}

static void disconnect(struct fabric_stream *s)
{
    s->is_open = false;
    entry_stream_vtab.closed(s, s->data, -ERR_UNREACHABLE);
}

/* Checks what the client receives, and that only an accepted attempt remains. */
static void expect_answer(enum err error, unsigned member, size_t attempts)
{
    uint8_t bytes[1024];
    struct access_answer answer;
    (void)uv_run(&scene.loop, UV_RUN_NOWAIT);
    const ssize_t n = read(scene.client_fd, bytes, sizeof bytes);
    assert_true(n > 4);
    assert_int_equal(
        msg_decode(&access_answer_desc, MSG_STRICT, blob_of(bytes + 4, (size_t)n - 4), &answer), 0);
    assert_int_equal(answer.error, error);
    assert_int_equal(answer.node_id.b[0], member_id(member).b[0]);
    assert_int_equal(scene.opened, attempts);
    for (size_t i = 0; i < scene.opened; i++) {
        assert_int_equal(scene.streams[i].is_open, &scene.streams[i] == scene.c.stream);
    }
}

static int setup(void **state)
{
    (void)state;
    memset(&scene, 0, sizeof scene);
    scene.a.cfg.loop = &scene.loop;
    scene.a.open = 1;
    return uv_loop_init(&scene.loop);
}

static int teardown(void **state)
{
    (void)state;
    end_connection();
    member_history_prune(&scene.a.member_history, UINT64_MAX);
    return scene.a.open != 1 || uv_loop_close(&scene.loop) != 0;
}

/* --- tests --- */

static void test_a_policy_refusal_causes_one_attempt_and_no_demotion(void **state)
{
    static const enum err refusals[] = {ERR_DENIED, ERR_NO_GRANT, ERR_TARGET_REFUSED, ERR_RECORDED,
                                        ERR_BAD_SIGNATURE};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        connect_to("tcp");
        respond(await_attempt(0, 0), refusals[i], MEMBER_FAULT_NONE);
        expect_answer(refusals[i], 0, 1);
    }
}

static void test_a_fault_moves_to_the_next_member_and_demotes(void **state)
{
    (void)state;
    connect_to("tcp");
    respond(await_attempt(0, 0), ERR_DENIED, MEMBER_FAULT_UNABLE);
    respond(await_attempt(1, 1), ERR_TARGET_UNREACHABLE, MEMBER_FAULT_NONE);
    respond(await_attempt(2, 2), 0, MEMBER_FAULT_NONE);
    expect_answer(0, 2, 3);
    connect_to("tcp");
    (void)await_attempt(0, 2);
}

static void test_a_member_without_a_feature_is_skipped(void **state)
{
    (void)state;
    connect_to("tcp");
    scene.c.needs_features = true;
    respond(await_attempt(0, 0), ERR_NO_GRANT, MEMBER_FAULT_NONE);
    (void)await_attempt(1, 1);
}

static void test_one_connection_causes_at_most_two_failed_logins(void **state)
{
    (void)state;
    connect_to("postgres");
    respond(await_attempt(0, 0), ERR_SECRET, MEMBER_FAULT_CREDENTIAL);
    respond(await_attempt(1, 1), ERR_SECRET, MEMBER_FAULT_NONE);
    expect_answer(ERR_SECRET, 0, 2);
}

static void test_a_fault_after_the_answer_demotes_without_a_retry(void **state)
{
    uint8_t notice[MEMBER_FAULT_NOTICE_BYTES];
    (void)state;
    connect_to("postgres");
    struct fabric_stream *s = await_attempt(0, 0);
    assert_true(s->request.fault_notices);
    respond(s, 0, MEMBER_FAULT_NONE);
    entry_stream_vtab.frame(s, s->data, member_fault_put_notice(MEMBER_FAULT_CREDENTIAL, notice));
    expect_answer(0, 0, 1);
    connect_to("postgres");
    (void)await_attempt(0, 1);
}

static void test_the_user_gets_the_most_useful_error_and_no_member_is_excluded(void **state)
{
    (void)state;
    begin_connection("tcp", 4, (struct access_request){.stream = 1});
    respond(await_attempt(0, 0), ERR_BUSY, MEMBER_FAULT_BUSY);
    respond(await_attempt(1, 1), ERR_TARGET_UNREACHABLE, MEMBER_FAULT_UNREACHABLE);
    respond(await_attempt(2, 2), ERR_DENIED, MEMBER_FAULT_UNABLE);
    disconnect(await_attempt(3, 3));
    expect_answer(ERR_TARGET_UNREACHABLE, 1, 4);
    connect_to("tcp");
    assert_int_equal(scene.opened, 1);
}

static void test_a_database_client_gets_the_error_in_its_own_protocol(void **state)
{
    (void)state;
    connect_to("postgres");
    respond(await_attempt(0, 0), ERR_TARGET_UNREACHABLE, MEMBER_FAULT_UNREACHABLE);
    respond(await_attempt(1, 1), ERR_SECRET, MEMBER_FAULT_SECRET);
    assert_true(await_attempt(2, 2)->request.has_alternative);
    disconnect(&scene.streams[2]);
    assert_false(await_attempt(3, 1)->request.has_alternative);
    respond(&scene.streams[3], ERR_SECRET, MEMBER_FAULT_SECRET);
    expect_answer(ERR_SECRET, 1, 4);
}

static void test_a_silent_member_is_raced_and_demoted_although_the_client_gives_up(void **state)
{
    const uint64_t began_ms = clock_mono_ms();
    (void)state;
    connect_to("tcp");
    (void)await_attempt(1, 1);
    assert_true(clock_mono_ms() - began_ms >= 250);
    assert_true(scene.streams[0].is_open);
    connect_to("tcp");
    (void)await_attempt(0, 1);
}

static void test_a_slow_member_may_still_win_and_keeps_its_rank(void **state)
{
    (void)state;
    connect_to("tcp");
    (void)await_attempt(1, 1);
    respond(&scene.streams[0], 0, MEMBER_FAULT_NONE);
    expect_answer(0, 0, 2);
    connect_to("tcp");
    (void)await_attempt(0, 0);
}

static void test_a_desktop_logs_in_only_at_the_member_that_has_won(void **state)
{
    (void)state;
    begin_connection("rdp", 3, (struct access_request){.stream = 1, .desk = true});
    assert_true(await_attempt(1, 1)->request.look && scene.streams[0].request.look);
    respond(&scene.streams[1], 0, MEMBER_FAULT_NONE);
    assert_false(await_attempt(2, 1)->request.look || scene.streams[0].is_open);
    respond(&scene.streams[2], ERR_SECRET, MEMBER_FAULT_SECRET);
    assert_true(await_attempt(3, 2)->request.look);
}

/* A forgotten stream would call back into the client after the client has been freed. */
static void test_the_local_probe_ends_before_the_request_follows(void **state)
{
    static const struct access_serving serving = {
        .way_open = open_local_way, .way_begin = answer_local_way, .way_gone = close_local_way};
    (void)state;
    scene.a.cfg.serving = &serving;
    scene.a.node_id = member_id(1);
    begin_connection("rdp", 3, (struct access_request){.stream = 1, .desk = true});
    expect_answer(0, 1, 0);
    assert_int_equal(scene.local_requests, 2);
    assert_int_equal(scene.local_open, 1);
}

static void test_a_bound_or_resumed_connection_stays_at_its_member(void **state)
{
    (void)state;
    begin_connection("tcp", 3,
                     (struct access_request){.stream = 1, .egress_node_id = member_id(2)});
    respond(await_attempt(0, 2), ERR_TARGET_UNREACHABLE, MEMBER_FAULT_UNREACHABLE);
    expect_answer(ERR_TARGET_UNREACHABLE, 2, 1);

    const unsigned unlisted = LEASE_EGRESS_MAX;
    begin_connection("tcp", LEASE_EGRESS_MAX,
                     (struct access_request){
                         .stream = 1, .resume = true, .egress_node_id = member_id(unlisted)});
    respond(await_attempt(0, unlisted), ERR_CANCELED, MEMBER_FAULT_UNABLE);
    expect_answer(ERR_CANCELED, unlisted, 1);
}

static void test_a_hold_resumes_at_its_member_and_else_at_another(void **state)
{
    (void)state;
    begin_connection("tcp", 3,
                     (struct access_request){.resume = true, .egress_node_id = member_id(2)});
    assert_true(await_attempt(0, 2)->request.resume);
    disconnect(&scene.streams[0]);
    respond(await_attempt(1, 0), 0, MEMBER_FAULT_NONE);
    assert_false(await_attempt(2, 0)->request.resume || scene.streams[2].request.look);
    assert_true(scene.streams[1].request.has_moved && scene.streams[2].request.has_moved);
}

static void test_a_closed_window_is_no_grant_for_the_client_and_no_fault_of_the_member(void **state)
{
    AUTO_BUF(frame, 256);
    (void)state;
    msg_encode(&access_answer_desc,
               &(struct access_answer){.error = ERR_DENIED,
                                       .reason = blob_str(ACCESS_REASON_UNCONFIRMED),
                                       .node_id = member_id(0)},
               &frame);
    for (int i = 0; i < 2; i++) {
        connect_to("tcp");
        scene.c.asked = scene.c.needs_features = true;
        struct fabric_stream *s = await_attempt(0, 0);
        entry_stream_vtab.frame(s, s->data, buf_blob(&frame));
        expect_answer(ERR_NO_GRANT, 0, 1);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_policy_refusal_causes_one_attempt_and_no_demotion),
        TEST(test_a_fault_moves_to_the_next_member_and_demotes),
        TEST(test_a_member_without_a_feature_is_skipped),
        TEST(test_one_connection_causes_at_most_two_failed_logins),
        TEST(test_a_fault_after_the_answer_demotes_without_a_retry),
        TEST(test_the_user_gets_the_most_useful_error_and_no_member_is_excluded),
        TEST(test_a_database_client_gets_the_error_in_its_own_protocol),
        TEST(test_a_silent_member_is_raced_and_demoted_although_the_client_gives_up),
        TEST(test_a_slow_member_may_still_win_and_keeps_its_rank),
        TEST(test_a_desktop_logs_in_only_at_the_member_that_has_won),
        TEST(test_the_local_probe_ends_before_the_request_follows),
        TEST(test_a_bound_or_resumed_connection_stays_at_its_member),
        TEST(test_a_hold_resumes_at_its_member_and_else_at_another),
        TEST(test_a_closed_window_is_no_grant_for_the_client_and_no_fault_of_the_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
