/* A tunnel keeps its lease alive. The test stands in for the local node, and its time passes without waiting. */
#include "base/clock.h"
#include "base/net/frame_pipe.h"
#include "client/tunnel/tunnel.h"
#include "lib/fake_cluster.h"
#include "lib/quick_time.h"

#include <setjmp.h>

#include <cmocka.h>

#define SECOND_MS 1000LL
#define MINUTE_MS (60 * SECOND_MS)

struct node {
    uv_loop_t loop;
    uv_pipe_t listener;
    uv_timer_t timer;
    struct tunnel *tunnel;
    int64_t expires_at_ms;
    int64_t renewable_from_ms, life_ms; /* before that time, an approval fixes the end */
    unsigned late_requests;             /* for a lease that has expired */
};

struct line {
    struct frame_pipe pipe;
    struct node *node;
};

static void put_lease(struct node *n, struct buf *doc)
{
    char end[CLOCK_TEXT_MAX];
    struct mp_writer w;
    struct mp_doc d;
    const int64_t now_ms = clock_wall_ms();
    if (now_ms >= n->expires_at_ms) {
        n->late_requests++;
    } else if (now_ms >= n->renewable_from_ms && 2 * (n->expires_at_ms - now_ms) <= n->life_ms) {
        n->expires_at_ms = now_ms + n->life_ms;
    }
    clock_format(n->expires_at_ms, end);
    mp_writer_init(&w, doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "expires_at", end);
    mp_doc_end(&w, &d);
}

static void on_request(void *data, struct blob frame)
{
    struct line *l = data;
    struct access_request rq;
    struct access_answer answer = {.error = 0};
    struct buf doc, out;
    assert_int_equal(msg_decode(&access_request_desc, MSG_STRICT, frame, &rq), 0);
    buf_init(&doc, 256);
    buf_init(&out, 512);
    if (rq.verb == ACCESS_LEASE) {
        put_lease(l->node, &doc);
        answer.doc = buf_blob(&doc);
    } else if (clock_wall_ms() < l->node->expires_at_ms) {
        answer.expires_at_ms = l->node->expires_at_ms;
    } else {
        l->node->late_requests += !rq.resume;
        answer.error = ERR_LEASE_ENDED;
    }
    msg_encode(&access_answer_desc, &answer, &out);
    assert_int_equal(frame_pipe_send(&l->pipe, buf_blob(&out)), 0);
    if (rq.verb == ACCESS_LEASE || rq.look) {
        frame_pipe_close(&l->pipe);
    }
    buf_fini(&doc);
    buf_fini(&out);
}

static void on_line_closed(void *data, int rc)
{
    (void)rc;
    free(data);
}

static void on_connection(uv_stream_t *listener, int status)
{
    static const struct frame_pipe_vtab vtab = {.frame = on_request, .closed = on_line_closed};
    struct line *l = xcalloc(1, sizeof *l);
    l->node = listener->data;
    assert_int_equal(status, 0);
    assert_int_equal(uv_pipe_init(listener->loop, &l->pipe.pipe, 0), 0);
    assert_int_equal(uv_accept(listener, (uv_stream_t *)&l->pipe.pipe), 0);
    frame_pipe_start(&l->pipe, &vtab, l, RPC_FRAME_MAX);
}

static void on_time_up(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void run_for(struct node *n, int64_t ms)
{
    assert_int_equal(uv_timer_start(&n->timer, on_time_up, (uint64_t)ms, 0), 0);
    (void)uv_run(&n->loop, UV_RUN_DEFAULT);
}

static char *open_tunnel(struct node *n)
{
    static const struct device device = {.cluster_id = {{1}}};
    char path[ACCESS_SOCKET_MAX];
    char *dir = fake_tmpdir();
    access_socket_path(dir, path);
    assert_int_equal(uv_loop_init(&n->loop), 0);
    assert_int_equal(uv_timer_init(&n->loop, &n->timer), 0);
    assert_int_equal(uv_pipe_init(&n->loop, &n->listener, 0), 0);
    n->listener.data = n;
    assert_int_equal(uv_pipe_bind(&n->listener, path), 0);
    assert_int_equal(uv_listen((uv_stream_t *)&n->listener, 8, on_connection), 0);
    n->tunnel = tunnel_open(&(struct tunnel_config){.loop = &n->loop,
                                                    .data_dir = dir,
                                                    .device = &device,
                                                    .node_id = uuid_new(),
                                                    .resource = "db1",
                                                    .many = true});
    return dir;
}

static void close_tunnel(struct node *n, char *dir)
{
    assert_int_equal(n->late_requests, 0);
    tunnel_close(n->tunnel);
    uv_close((uv_handle_t *)&n->listener, NULL);
    uv_close((uv_handle_t *)&n->timer, NULL);
    assert_int_equal(uv_run(&n->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&n->loop), 0);
    fake_rmdir(dir);
}

static void test_renewals_continue_after_an_authority_has_extended_the_lease(void **state)
{
    const int64_t first_end_ms = clock_wall_ms() + 10 * MINUTE_MS;
    struct node n = {.expires_at_ms = first_end_ms,
                     .renewable_from_ms = first_end_ms,
                     .life_ms = 10 * MINUTE_MS};
    (void)state;
    char *dir = open_tunnel(&n);
    run_for(&n, 10 * MINUTE_MS - SECOND_MS);
    n.expires_at_ms += 10 * MINUTE_MS;
    run_for(&n, 30 * MINUTE_MS);
    assert_true(n.expires_at_ms > clock_wall_ms());
    close_tunnel(&n, dir);
}

static void test_a_short_lease_is_renewed_in_time(void **state)
{
    struct node n = {.expires_at_ms = clock_wall_ms() + 33 * SECOND_MS, .life_ms = MINUTE_MS};
    (void)state;
    char *dir = open_tunnel(&n);
    run_for(&n, 5 * MINUTE_MS);
    assert_true(n.expires_at_ms > clock_wall_ms());
    close_tunnel(&n, dir);
}

static void test_an_expired_lease_is_not_requested_again(void **state)
{
    struct node n = {.expires_at_ms = clock_wall_ms() + MINUTE_MS, .renewable_from_ms = INT64_MAX};
    (void)state;
    char *dir = open_tunnel(&n);
    run_for(&n, 5 * MINUTE_MS);
    close_tunnel(&n, dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_renewals_continue_after_an_authority_has_extended_the_lease),
        cmocka_unit_test(test_a_short_lease_is_renewed_in_time),
        cmocka_unit_test(test_an_expired_lease_is_not_requested_again),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
