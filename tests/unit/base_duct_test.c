/* Two ducts, a way between them that breaks, and sockets at both ends: every byte arrives, once, in order. */
#include "lib/duct_pair.h"
#include "stream/duct_data.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

/* One run: both programs have something to say, the way breaks, either process is replaced, and readers rest. */
static unsigned run(uint64_t seed, bool tcp)
{
    unsigned replaced = 0;
    struct duct_pair *p = xcalloc(1, sizeof *p);
    *p = (struct duct_pair){
        .random = seed * 77, .speaks = DUCT_EXACT, .tcp = tcp, .offers = seed > 20};
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, duct_pair_next(p) % 3000000);
    open_end(p, &p->b, seed % 5 == 0 ? 0 : duct_pair_next(p) % 3000000);
    bool up = false;
    for (int turn = 0; !(p->a.ended && p->b.ended); turn++) {
        assert_true(turn < 2000000);
        if (!up && duct_pair_next(p) % 4 == 0) {
            link_up(p);
            up = true;
        } else if (up && duct_pair_next(p) % (40 + seed * 20) == 0 && !p->a.ended && !p->b.ended) {
            drop(&p->a);
            drop(&p->b);
            up = false;
            struct end *e = duct_pair_next(p) % 2 == 0 ? &p->a : &p->b;
            bool done = duct_pair_next(p) % 2 == 0 && replace(p, e);
            replaced += done;
        }
        bool rests = seed % 3 == 0 && turn / 500 % 2 == 0; /* and the other end goes on */
        if (!rests) {
            work(p, &p->a, &p->b);
        }
        work(p, &p->b, &p->a);
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        deliver(&p->a, &p->b, duct_pair_next(p) % 8);
        deliver(&p->b, &p->a, duct_pair_next(p) % 8);
        if (duct_said_all(&p->a.duct) && p->b.ended) {
            duct_end(&p->a.duct, 0, ""); /* its last confirmation was lost with the way */
        }
        if (duct_said_all(&p->b.duct) && p->a.ended) {
            duct_end(&p->b.duct, 0, "");
        }
    }
    for (int i = 0; i < 2000 && !(p->a.eof && p->b.eof); i++) {
        work(p, &p->a, &p->b);
        work(p, &p->b, &p->a);
    }
    assert_int_equal(p->a.rc, 0);
    assert_int_equal(p->b.rc, 0);
    assert_true(p->a.read_back == p->b.to_write && p->b.read_back == p->a.to_write);
    assert_true(p->a.eof && p->b.eof && !p->a.broke && !p->b.broke);
    finish(p);
    free(p);
    return replaced;
}

static void test_every_byte_arrives_once_however_often_the_way_breaks(void **state)
{
    unsigned replaced = 0;
    const char *only = getenv("RAP_TEST_SEED");
    (void)state;
    for (uint64_t seed = only != NULL ? strtoull(only, NULL, 10) : 1; seed <= 40; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        replaced += run(seed, seed % 2 == 1);
    }
    assert_true(replaced > 20);
}

static void settle(struct duct_pair *p, int turns)
{
    for (int i = 0; i < turns; i++) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        deliver(&p->a, &p->b, FRAMES_MAX);
        deliver(&p->b, &p->a, FRAMES_MAX);
    }
}

static struct duct_pair *pair_new(bool tcp)
{
    struct duct_pair *p = xcalloc(1, sizeof *p);
    *p = (struct duct_pair){.random = 1, .speaks = DUCT_EXACT, .tcp = tcp};
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, UINT64_MAX);
    open_end(p, &p->b, UINT64_MAX);
    link_up(p);
    return p;
}

static void pair_end(struct duct_pair *p)
{
    duct_end(&p->a.duct, -ERR_CLOSED, "");
    duct_end(&p->b.duct, -ERR_CLOSED, "");
    while (!p->b.ended || !p->a.ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    finish(p);
    free(p);
}

/* A pager, Ctrl-S, a paused download. */
static void test_a_reader_that_rests_survives_any_number_of_breaks(void **state)
{
    (void)state;
    struct duct_pair *p = pair_new(false);
    uint8_t buf[8192] = {0};
    for (int breaks = 0; breaks < 6; breaks++) {
        for (int idle = 0; idle < 50; idle++) {
            idle = write(p->a.fd, buf, sizeof buf) > 0 ? 0 : idle;
            settle(p, 1);
        }
        drop(&p->a);
        drop(&p->b);
        link_up(p);
        assert_true(p->b.duct.received - p->b.duct.written <= DUCT_LAN_WINDOW);
    }
    assert_false(p->a.duct.over || p->b.duct.over);
    pair_end(p);
}

static void lose_link(void *data)
{
    drop(data);
}

static void test_data_beyond_a_full_account_is_discarded_and_sent_again(void **state)
{
    struct duct_budget budget = {0};
    struct duct_account account = {.budget = &budget};
    struct duct_pair *p = pair_new(true);
    struct duct *d = &p->b.duct;
    (void)state;
    d->unwritten_charge.account = &account;
    d->relink = lose_link;
    d->window = (struct duct_window){.bytes = DUCT_WINDOW, .mark = UINT64_MAX};
    d->retell = true;
    duct_writable(d);
    budget.bytes += DUCT_BUDGET_BYTES; /* other users take the memory after the grant */
    p->a.to_write = DUCT_LAN_WINDOW + DUCT_FIRST;
    p->b.to_write = 0;
    for (int turn = 0; !p->a.duct.in_ended; turn++) {
        assert_true(turn < 2000000);
        work(p, &p->a, &p->b);
        settle(p, 1);
    }
    assert_in_range(d->received - d->written, 1, DUCT_FIRST + DUCT_FRAME_MAX);
    budget.bytes -= DUCT_BUDGET_BYTES;
    for (int turn = 0; !p->b.eof; turn++) {
        assert_true(turn < 2000000);
        work(p, &p->b, &p->a);
        settle(p, 1);
        if (!p->b.up) {
            drop(&p->a);
            link_up(p);
        }
    }
    assert_int_equal(p->b.read_back, p->a.to_write);
    pair_end(p);
    assert_int_equal(budget.bytes, 0);
}

static void test_a_frame_that_is_missing_or_comes_twice_is_an_error(void **state)
{
    (void)state;
    for (int twice = 0; twice < 2; twice++) {
        struct duct_pair *p = pair_new(false);
        settle(p, 3);
        assert_int_equal(write(p->a.fd, "one", 3), 3);
        while (p->a.queued == 0) {
            (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        }
        struct blob one = blob_of(p->a.queue[0].data, p->a.queue[0].len);
        assert_int_equal(twice ? duct_frame(&p->b.duct, one) : 0, 0);
        if (twice) {
            assert_int_equal(duct_frame(&p->b.duct, one), -ERR_MALFORMED);
        } else {
            free(p->a.queue[--p->a.queued].data);
            assert_int_equal(write(p->a.fd, "two", 3), 3);
            while (p->a.queued == 0) {
                (void)uv_run(&p->loop, UV_RUN_NOWAIT);
            }
            one = blob_of(p->a.queue[0].data, p->a.queue[0].len);
            assert_int_equal(duct_frame(&p->b.duct, one), -ERR_MALFORMED);
        }
        pair_end(p);
    }
}

/* Returns the number of bytes before the reset. A socket reports a reset only once, and the duct may end later. */
static size_t read_until_reset(struct duct_pair *p)
{
    uint8_t buf[4096];
    size_t got = 0;
    int error = EAGAIN;
    for (int i = 0; i < 100000 && (error == EAGAIN || !p->a.ended); i++) {
        settle(p, 1);
        if (error == EAGAIN) {
            const ssize_t n = read(p->a.fd, buf, sizeof buf);
            error = n < 0 ? errno : EAGAIN;
            assert_int_not_equal(n, 0);
            got += n > 0 ? (size_t)n : 0;
        }
    }
    assert_int_equal(error, ECONNRESET);
    return got;
}

/* The service is killed in the middle of an answer: the client gets what came, and then an error, not an end. */
static void test_what_was_said_before_a_reset_arrives_and_then_the_reset(void **state)
{
    (void)state;
    struct duct_pair *p = pair_new(true);
    const struct linger now = {.l_onoff = 1};
    uint8_t buf[4096];
    for (size_t i = 0; i < sizeof buf; i++) {
        buf[i] = (uint8_t)i;
    }
    for (int i = 0; i < 50; i++) {
        assert_int_equal(write(p->b.fd, buf, sizeof buf), sizeof buf);
        settle(p, 2); /* the client's program reads nothing yet */
    }
    assert_int_equal(setsockopt(p->b.fd, SOL_SOCKET, SO_LINGER, &now, sizeof now), 0);
    close(p->b.fd);
    p->b.fd = -1;
    assert_int_equal(read_until_reset(p), 50 * sizeof buf);
    assert_int_equal(p->a.rc, -ERR_CLOSED);
    pair_end(p);
}

/* The last bytes and the reset are there in one turn of the loop. */
static void test_a_reset_right_behind_the_last_bytes_is_no_end(void **state)
{
    (void)state;
    struct duct_pair *p = pair_new(true);
    const struct linger now = {.l_onoff = 1};
    assert_int_equal(setsockopt(p->b.fd, SOL_SOCKET, SO_LINGER, &now, sizeof now), 0);
    assert_int_equal(write(p->b.fd, "part", 4), 4);
    close(p->b.fd);
    p->b.fd = -1;
    (void)read_until_reset(p);
    assert_int_equal(p->a.rc, -ERR_CLOSED);
    pair_end(p);
}

/* As when the process of the node is killed: nobody takes a part for the whole. */
static void test_who_is_left_in_the_middle_reads_a_reset(void **state)
{
    (void)state;
    struct duct_pair *p = pair_new(true);
    char c;
    assert_int_equal(write(p->a.fd, "part", 4), 4);
    settle(p, 50);
    assert_int_equal(read(p->b.fd, &c, 1), 1);
    uv_os_fd_t fd;
    assert_int_equal(uv_fileno((uv_handle_t *)&p->b.local, &fd), 0);
    int nobody = open("/dev/null", O_RDWR);
    assert_int_equal(dup2(nobody, fd), fd); /* closes it as the kernel does */
    close(nobody);
    char rest[8];
    assert_int_equal(read(p->b.fd, rest, sizeof rest), 3);
    assert_int_equal(read(p->b.fd, rest, sizeof rest), -1);
    assert_int_equal(errno, ECONNRESET);
    pair_end(p);
}

/* A program that does not read: the other one can write a window or two, and no more. */
static void test_who_does_not_read_holds_up_who_writes(void **state)
{
    (void)state;
    struct duct_pair *p = xcalloc(1, sizeof *p);
    uint8_t buf[8192] = {0};
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, UINT64_MAX);
    open_end(p, &p->b, UINT64_MAX);
    link_up(p);
    uint64_t taken = 0;
    for (int idle = 0; idle < 1000; idle++) {
        ssize_t n = write(p->a.fd, buf, sizeof buf);
        idle = n > 0 ? 0 : idle;
        taken += n > 0 ? (uint64_t)n : 0;
        assert_true(taken < 4 * (uint64_t)DUCT_LAN_WINDOW);
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        deliver(&p->a, &p->b, FRAMES_MAX);
        deliver(&p->b, &p->a, FRAMES_MAX);
    }
    assert_true(taken >= DUCT_FIRST);
    duct_end(&p->a.duct, -ERR_REVOKED, "enough");
    deliver(&p->a, &p->b, FRAMES_MAX);
    while (!p->b.ended || !p->a.ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(p->b.rc, -ERR_REVOKED);
    assert_string_equal(p->b.duct.why, "enough");
    finish(p);
    free(p);
}

static void test_socket_is_not_read_while_the_link_refuses_data(void **state)
{
    static uint8_t bytes[DUCT_FIRST];
    struct duct_pair *p = xcalloc(1, sizeof *p);
    (void)state;
    *p = (struct duct_pair){.speaks = DUCT_EXACT, .offers = true};
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, UINT64_MAX);
    open_end(p, &p->b, UINT64_MAX);
    link_up(p);
    const struct duct *d = &p->a.duct;
    while (d->confirmed < DUCT_LAN_WINDOW) { /* the window reaches its full size */
        assert_true(write(p->a.fd, bytes, sizeof bytes) > 0 || errno == EAGAIN);
        assert_true(read(p->b.fd, bytes, sizeof bytes) > 0 || errno == EAGAIN);
        settle(p, 1);
    }
    for (int i = 0; i < 100; i++) {
        assert_true(write(p->a.fd, bytes, sizeof bytes) > 0 || errno == EAGAIN);
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    assert_in_range(duct_bytes_read(d) - d->sent, 1, DUCT_READ_MAX);
    const uint64_t read_before = duct_bytes_read(d);
    settle(p, 10);
    assert_true(duct_bytes_read(d) > read_before);
    pair_end(p);
}

#define AT_START "\0\0\0\0\0\0\0\0"
#define FRAME(text) blob_of(text, sizeof(text) - 1)

static void test_nonsense_from_the_other_end_is_refused(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        size_t len;
    } bad[] = {{"", 0},
               {"z", 1},
               {"dno position", 12},
               {"D" AT_START, 9},
               {"A123", 4},
               {"A" AT_START, 9},
               {"A\0\0\0\0\0\0\1\0" AT_START, 17},
               {"x", 1}};
    struct duct_pair *p = xcalloc(1, sizeof *p);
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, 0);
    open_end(p, &p->b, 0);
    link_up(p);
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        assert_int_equal(duct_frame(&p->a.duct, blob_of(bad[i].bytes, bad[i].len)), -ERR_MALFORMED);
    }
    assert_int_equal(duct_frame(&p->a.duct, FRAME("E" AT_START)), 0);
    assert_int_equal(duct_frame(&p->a.duct, FRAME("D\0\0\0\0\0\0\0\1more")), -ERR_MALFORMED);
    duct_end(&p->a.duct, -ERR_CLOSED, "");
    duct_end(&p->b.duct, -ERR_CLOSED, "");
    while (!p->b.ended || !p->a.ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    finish(p);
    free(p);
}

/* The program at one end has said all it has to say before the other end has a local side. */
static void test_somebody_else_may_answer_before_the_local_side_is_there(void **state)
{
    (void)state;
    struct duct_pair *p = xcalloc(1, sizeof *p);
    struct buf heard;
    char said[8] = "";
    int fds[2];
    buf_init(&heard, 8);
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, 0);
    begin_duct(p, &p->b);
    duct_hear(&p->b.duct, &heard);
    link_up(p);
    assert_int_equal(write(p->a.fd, "hello", 5), 5);
    assert_int_equal(shutdown(p->a.fd, SHUT_WR), 0);
    while (!p->b.duct.peer_ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        deliver(&p->a, &p->b, FRAMES_MAX);
    }
    assert_true(blob_equal(buf_blob(&heard), blob_str("hello")));
    duct_put(&p->b.duct, blob_str("well"));
    duct_writable(&p->b.duct);
    deliver(&p->b, &p->a, FRAMES_MAX);
    assert_int_equal(read(p->a.fd, said, sizeof said), 4);
    assert_string_equal(said, "well");

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    p->b.fd = fds[1];
    assert_int_equal(uv_pipe_init(&p->loop, &p->b.local.pipe, 0), 0);
    assert_int_equal(uv_pipe_open(&p->b.local.pipe, fds[0]), 0);
    duct_attach(&p->b.duct, &p->b.local.stream, &p->b.local.stream);
    assert_int_equal(shutdown(p->b.fd, SHUT_WR), 0);
    while (!p->a.ended || !p->b.ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        deliver(&p->a, &p->b, FRAMES_MAX);
        deliver(&p->b, &p->a, FRAMES_MAX);
    }
    assert_int_equal(read(p->b.fd, said, sizeof said), 0); /* what was heard is not repeated */
    assert_true(p->a.rc == 0 && p->b.rc == 0);
    buf_fini(&heard);
    finish(p);
    free(p);
}

static void test_more_than_can_be_heard_is_refused(void **state)
{
    (void)state;
    struct duct_pair *p = xcalloc(1, sizeof *p);
    struct buf heard;
    buf_init(&heard, 8);
    assert_int_equal(uv_loop_init(&p->loop), 0);
    open_end(p, &p->a, 0);
    open_end(p, &p->b, 0);
    p->a.duct.out = NULL;
    link_up(p);
    assert_int_equal(duct_frame(&p->a.duct, FRAME("D" AT_START "no")),
                     -ERR_MALFORMED); /* nobody listens */
    duct_hear(&p->a.duct, &heard);
    assert_int_equal(duct_frame(&p->a.duct, FRAME("D" AT_START "12345678")), 0);
    assert_int_equal(duct_frame(&p->a.duct, FRAME("D\0\0\0\0\0\0\0\010"
                                                  "9")),
                     -ERR_MALFORMED);
    p->a.duct.out = &p->a.local.stream;
    duct_end(&p->a.duct, -ERR_CLOSED, "");
    duct_end(&p->b.duct, -ERR_CLOSED, "");
    while (!p->b.ended || !p->a.ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    buf_fini(&heard);
    finish(p);
    free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_byte_arrives_once_however_often_the_way_breaks),
        cmocka_unit_test(test_who_does_not_read_holds_up_who_writes),
        cmocka_unit_test(test_socket_is_not_read_while_the_link_refuses_data),
        cmocka_unit_test(test_a_reader_that_rests_survives_any_number_of_breaks),
        cmocka_unit_test(test_data_beyond_a_full_account_is_discarded_and_sent_again),
        cmocka_unit_test(test_a_frame_that_is_missing_or_comes_twice_is_an_error),
        cmocka_unit_test(test_what_was_said_before_a_reset_arrives_and_then_the_reset),
        cmocka_unit_test(test_a_reset_right_behind_the_last_bytes_is_no_end),
        cmocka_unit_test(test_who_is_left_in_the_middle_reads_a_reset),
        cmocka_unit_test(test_nonsense_from_the_other_end_is_refused),
        cmocka_unit_test(test_somebody_else_may_answer_before_the_local_side_is_there),
        cmocka_unit_test(test_more_than_can_be_heard_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
