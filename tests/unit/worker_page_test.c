/* A worker, whose node and page are the other end of its standard input. */
#include "desktop_worker/worker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

static struct worker k;
static int node;
static char pasted[64];

static void on_clipboard(void *data, struct blob text)
{
    (void)data;
    (void)snprintf(pasted, sizeof pasted, "%.*s", (int)text.len, (const char *)text.data);
}

static int set_up(void **state)
{
    static const struct worker_calls calls = {.clipboard = on_clipboard};
    static const uint8_t desktop[TILE * TILE * 4];
    int pair[2];
    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(dup2(pair[0], STDIN_FILENO), STDIN_FILENO);
    close(pair[0]);
    node = pair[1];
    worker_init(&k, &calls, NULL);
    worker_sized(&k, TILE, TILE, desktop);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    worker_fini(&k);
    return close(node);
}

static void say(enum batch_channel channel, struct blob body)
{
    uint8_t head[BATCH_HEAD];
    batch_put(&(struct batch){.channel = (uint8_t)channel, .length = (uint32_t)body.len}, head);
    worker_take(&k, blob_of(head, sizeof head));
    worker_take(&k, body);
}

static void test_lines_of_a_browser_on_windows_end_once(void **state)
{
    (void)state;
    say(CHANNEL_clipboard, blob_str("one\r\ntwo\nthree\r"));
    assert_string_equal(pasted, "one\ntwo\nthree\r");
}

/* The node has dropped all pictures but the first, which the page draws meanwhile. */
static void test_pictures_go_on_after_a_late_word_of_the_page(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        (void)worker_flush(&k);
        say(CHANNEL_control, blob_of((const uint8_t[]){CONTROL_RESYNC}, 1));
    }
    say(CHANNEL_control, blob_of((const uint8_t[]){CONTROL_ACK, 1, 0, 0, 0}, 5));
    (void)worker_flush(&k);
    assert_int_equal(k.sequence[CHANNEL_display], 5);
}

#define BATCHES 20
#define LARGE 500000 /* more than a socket holds */

static void *send_some(void *channel)
{
    uint8_t *body = xmalloc(LARGE);
    memset(body, *(const uint8_t *)channel, LARGE);
    for (int i = 0; i < BATCHES; i++) {
        worker_send(&k, *(const uint8_t *)channel, 0, 1, blob_of(body, LARGE));
    }
    free(body);
    return NULL;
}

static void test_a_clipboard_of_another_thread_tears_no_picture(void **state)
{
    static uint8_t channels[] = {CHANNEL_display, CHANNEL_clipboard}, in[BATCH_HEAD + LARGE];
    pthread_t threads[ARRAY_SIZE(channels)];
    unsigned torn = 0;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(threads); i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, send_some, &channels[i]), 0);
    }
    for (size_t i = 0; i < ARRAY_SIZE(threads) * BATCHES; i++) {
        assert_int_equal(recv(node, in, sizeof in, MSG_WAITALL), sizeof in);
        torn += in[BATCH_HEAD] != in[0] ||
                memcmp(in + BATCH_HEAD, in + BATCH_HEAD + 1, LARGE - 1) != 0;
    }
    for (size_t i = 0; i < ARRAY_SIZE(threads); i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    assert_int_equal(torn, 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_lines_of_a_browser_on_windows_end_once),
        CASE(test_pictures_go_on_after_a_late_word_of_the_page),
        CASE(test_a_clipboard_of_another_thread_tears_no_picture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
