/* Pages and workers of desktops, each the end of a socket here, and what a node lets through between them. */
#include "agent/desktop/desk.h"

#include "agent/desktop/launch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static uv_loop_t loop;
static struct adapters all;
static int over; /* desks that are closed */
static struct adapter_binding binding;
static unsigned shuts;
static uint8_t shown[32]; /* by the server, as the node heard */

struct ends {
    int page, worker;
};

static int set_up(void **state)
{
    (void)state;
    over = 0;
    shuts = 0;
    binding = (struct adapter_binding){.lease_id = {{1}},
                                       .resource_id = {{2}},
                                       .route_id = {{3}},
                                       .session_id = {{4}},
                                       .runtime = "vnc-worker"};
    return uv_loop_init(&loop);
}

static int tear_down(void **state)
{
    (void)state;
    while (uv_run(&loop, UV_RUN_DEFAULT) != 0) {
    }
    assert_int_equal(uv_loop_close(&loop), 0);
    adapters_fini(&all);
    return 0;
}

static void on_ended(void *data)
{
    (void)data;
    over++;
}

static void on_shown(void *data, const uint8_t sha256[32])
{
    (void)data;
    memcpy(shown, sha256, sizeof shown);
}

static struct ends open_desk(void)
{
    struct errmsg em = ERRMSG_INIT;
    struct ends e;
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    e.worker = pair[1];
    assert_int_equal(desk_open(&(struct desk_config){.loop = &loop,
                                                     .adapters = &all,
                                                     .binding = binding,
                                                     .worker = pair[0],
                                                     .shuts = shuts,
                                                     .shown = on_shown,
                                                     .ended = on_ended},
                               &e.page, &em),
                     0);
    return e;
}

static void say(int fd, enum batch_channel channel, const char *text)
{
    uint8_t out[BATCH_HEAD + 64];
    const size_t len = strlen(text);
    batch_put(&(struct batch){.channel = (uint8_t)channel, .frames = 1, .length = (uint32_t)len},
              out);
    memcpy(out + BATCH_HEAD, text, len);
    assert_int_equal(send(fd, out, BATCH_HEAD + len, MSG_NOSIGNAL), BATCH_HEAD + len);
}

/* The text of the next batch there; "": it is over. */
static const char *hear(int fd)
{
    static char in[BATCH_HEAD + 201];
    size_t len = 0;
    struct batch b = {.length = 0};
    memset(in, 0, sizeof in);
    while (len < BATCH_HEAD + b.length) {
        const size_t wanted = len < BATCH_HEAD ? BATCH_HEAD : BATCH_HEAD + b.length;
        ssize_t n = recv(fd, in + len, wanted - len, MSG_DONTWAIT);
        if (n < 0 && errno == EAGAIN) {
            assert_true(uv_run(&loop, UV_RUN_ONCE) != 0 || over > 0);
            continue;
        }
        if (n <= 0) {
            return "";
        }
        len += (size_t)n;
        if (len == BATCH_HEAD) {
            batch_get((const uint8_t *)in, &b);
            assert_true(b.length <= 200);
        }
    }
    return in + BATCH_HEAD;
}

#define MUCH 100000 /* more than a node reads at once */

static void show_much(int fd)
{
    static uint8_t out[BATCH_HEAD + MUCH];
    batch_put(&(struct batch){.channel = CHANNEL_display, .frames = 1, .length = MUCH}, out);
    assert_int_equal(send(fd, out, sizeof out, MSG_NOSIGNAL), sizeof out);
}

static void pass_over(int fd, size_t bytes)
{
    uint8_t room[4096];
    while (bytes > 0) {
        ssize_t n = recv(fd, room, bytes < sizeof room ? bytes : sizeof room, MSG_DONTWAIT);
        assert_true(n > 0 || (n < 0 && errno == EAGAIN));
        bytes -= n > 0 ? (size_t)n : 0;
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
}

static void leave(struct ends e)
{
    close(e.page);
    close(e.worker);
}

static void test_two_pages_of_one_lease_end_each_alone(void **state)
{
    (void)state;
    struct ends one = open_desk();
    binding.session_id.b[0]++;
    struct ends two = open_desk();
    close(one.page);
    while (over == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_string_equal(hear(one.worker), "");
    say(two.worker, CHANNEL_display, "picture");
    assert_string_equal(hear(two.page), "picture");
    assert_int_equal(all.n.session_closed_total, 1);
    close(one.worker);
    leave(two);
}

static void test_a_desktop_that_was_closed_does_not_live_on_when_it_is_opened_again(void **state)
{
    struct errmsg em = ERRMSG_INIT;
    enum adapter_state before;
    char id[33];
    (void)state;
    struct ends first = open_desk();
    adapter_id(&binding, id);
    assert_int_equal(adapter_control(&all, id, "close", "", 1, &before, &em), 0);
    struct ends again = open_desk();
    assert_string_equal(hear(first.page), "");
    say(again.worker, CHANNEL_display, "picture");
    assert_string_equal(hear(again.page), "picture");
    leave(first);
    leave(again);
}

/* It has not read what the person typed meanwhile. */
static void test_a_page_hears_why_its_worker_ended(void **state)
{
    (void)state;
    struct ends e = open_desk();
    say(e.page, CHANNEL_input, "key");
    assert_string_equal(hear(e.worker), "key");
    show_much(e.worker);
    say(e.worker, CHANNEL_control, "\020closed password");
    close(e.worker);
    say(e.page, CHANNEL_input, "key");
    pass_over(e.page, BATCH_HEAD + MUCH);
    say(e.page, CHANNEL_input, "key"); /* which finds the way open still */
    assert_string_equal(hear(e.page), "\020closed password");
    assert_string_equal(hear(e.page), "");
    close(e.page);
}

static void test_a_page_hears_of_a_worker_that_ended_without_a_word(void **state)
{
    (void)state;
    struct ends e = open_desk();
    say(e.worker, CHANNEL_control, "\020open ");
    close(e.worker);
    assert_string_equal(hear(e.page), "\020open ");
    assert_non_null(strstr(hear(e.page), "\020closed worker\nThe desktop"));
    assert_string_equal(hear(e.page), "");
    assert_int_equal(all.n.session_reset_total, 1);
    close(e.page);
}

static void test_a_worker_that_says_what_none_says_is_ended(void **state)
{
    (void)state;
    struct ends e = open_desk();
    say(e.worker, CHANNEL_input, "key");
    assert_string_equal(hear(e.page), "");
    assert_string_equal(all.rejected.reason, "bad_direction");
    assert_int_equal(all.n.session_reset_total, 1);
    leave(e);
}

static void test_a_clipboard_goes_only_where_the_grant_lets_it(void **state)
{
    static const struct {
        unsigned shuts;
        bool in, out;
    } rows[] = {{BATCH_NO_WAY, true, true},
                {BATCH_TO_PAGE, true, false},
                {BATCH_TO_WORKER, false, true},
                {BATCH_BOTH, false, false}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const char denied[] = {CONTROL_DENIED, (char)(rows[i].in ? BATCH_TO_PAGE : BATCH_TO_WORKER),
                               '\0'};
        binding.session_id.b[0]++;
        shuts = rows[i].shuts;
        struct ends e = open_desk();
        say(e.worker, CHANNEL_clipboard, "secret");
        say(e.worker, CHANNEL_control, "after");
        assert_string_equal(hear(e.page), rows[i].out ? "secret" : "after");
        if (rows[i].out) {
            assert_string_equal(hear(e.page), "after");
        } else {
            assert_memory_equal(hear(e.page), ((const char[]){CONTROL_DENIED, BATCH_TO_PAGE}), 2);
        }
        say(e.page, CHANNEL_clipboard, "text");
        say(e.page, CHANNEL_input, "key");
        assert_string_equal(hear(e.worker), rows[i].in ? "text" : "key");
        if (!rows[i].in) {
            assert_string_equal(hear(e.page), denied);
        }
        leave(e);
    }
}

/* In pieces, for so it may come; the page has no use for it. */
static void test_a_node_hears_which_certificate_a_server_has(void **state)
{
    uint8_t out[BATCH_HEAD + 33];
    (void)state;
    struct ends e = open_desk();
    batch_put(&(struct batch){.channel = CHANNEL_control, .frames = 1, .length = 33}, out);
    out[BATCH_HEAD] = CONTROL_SHOWN;
    memset(out + BATCH_HEAD + 1, 7, 32);
    for (size_t i = 0; i < sizeof out; i += 7) {
        const size_t len = sizeof out - i < 7 ? sizeof out - i : 7;
        assert_int_equal(send(e.worker, out + i, len, MSG_NOSIGNAL), len);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(*hear(e.page), CONTROL_SHOWN);
    assert_memory_equal(shown, out + BATCH_HEAD + 1, sizeof shown);
    leave(e);
}

/* Its queue holds one; who starts workers takes none out. */
static void test_a_node_does_not_wait_for_who_starts_workers(void **state)
{
    struct errmsg em = ERRMSG_INIT;
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char folder[] = "/tmp/rap-launch-XXXXXX";
    int worker = -1, rc = 0, count = 0, given[8];
    (void)state;
    assert_non_null(mkdtemp(folder));
    (void)snprintf(at.sun_path, sizeof at.sun_path, "%s/vnc", folder);
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(listener, (const struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(listener, 0), 0);
    assert_int_equal(setenv("RAP_WORKSPACE_SPAWNER", folder, 1), 0);
    while (count < 8 && (rc = launch_worker(blob_str("vnc"), dup(listener), &worker, &em)) == 0) {
        given[count++] = worker;
    }
    assert_int_equal(rc, -ERR_BUSY);
    assert_true(count > 0);
    while (count > 0) {
        close(given[--count]);
    }
    close(listener);
    (void)unsetenv("RAP_WORKSPACE_SPAWNER");
    (void)unlink(at.sun_path);
    (void)rmdir(folder);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_two_pages_of_one_lease_end_each_alone),
        CASE(test_a_desktop_that_was_closed_does_not_live_on_when_it_is_opened_again),
        CASE(test_a_page_hears_why_its_worker_ended),
        CASE(test_a_page_hears_of_a_worker_that_ended_without_a_word),
        CASE(test_a_clipboard_goes_only_where_the_grant_lets_it),
        CASE(test_a_node_hears_which_certificate_a_server_has),
        CASE(test_a_node_does_not_wait_for_who_starts_workers),
        CASE(test_a_worker_that_says_what_none_says_is_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
