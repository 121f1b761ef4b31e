/* A terminal's recording: what is in the file, how much of it one answer has, and when there is none. */
#include "admin/server/terminal/recorder.h"
#include "base/clock.h"
#include "base/file.h"
#include "wire/limits.h"

#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

static int make_folder(void **state)
{
    char path[] = "/tmp/rap-recorder-XXXXXX";
    *state = xstrdup(mkdtemp(path));
    return 0;
}

static int remove_folder(void **state)
{
    char *command = xasprintf("rm -r %s", (const char *)*state);
    int rc = system(command); /* NOLINT: a folder of ours */
    free(command);
    free(*state);
    return rc;
}

struct asked {
    char door[200];
    struct uuid id;
    struct errmsg em;
};

static void *ask(void *arg)
{
    struct asked *a = arg;
    a->id = recorder_ask(a->door, true, &a->em);
    return NULL;
}

/* As `rap connect` asks the terminal, from another thread. */
static bool begin(struct recorder *r, const char *folder, struct asked *a)
{
    const struct recorder_screen screen = {.columns = 80, .rows = 24, .title = "dev@\"web1\""};
    char *dir = path_join(folder, RECORDINGS);
    pthread_t thread;
    *r = (struct recorder){.fd = -1};
    *a = (struct asked){.em = ERRMSG_INIT};
    (void)snprintf(a->door, sizeof a->door, "%s/door", folder);
    int door = recorder_listen(a->door);
    assert_true(door >= 0);
    assert_int_equal(pthread_create(&thread, NULL, ask, a), 0);
    struct pollfd p = {.fd = door, .events = POLLIN};
    assert_int_equal(poll(&p, 1, 60000), 1);
    bool began = recorder_begin(r, door, dir, &screen);
    pthread_join(thread, NULL);
    close(door);
    free(dir);
    return began;
}

static void test_what_is_shown_is_an_asciicast_whatever_bytes_come(void **state)
{
    struct recorder r;
    struct asked a;
    struct buf out;
    bool more;
    const char *folder = *state;
    char *dir = path_join(folder, RECORDINGS);
    assert_true(begin(&r, folder, &a));
    assert_true(recorder_show(&r, blob_str("a\x1b[1m\"\xc3"))); /* half of a letter */
    assert_true(recorder_show(&r, blob_str("\xa9\xff.")));      /* its rest, and what is none */
    assert_true(recorder_resize(&r, 100, 30));
    buf_init(&out, RECORDING_PART_MAX);
    assert_int_equal(recording_read(dir, &a.id, 0, &out, &more), 0);
    const char *text = buf_cstr(&out);
    assert_non_null(strstr(text, "{\"version\": 2, \"width\": 80, \"height\": 24, "));
    assert_non_null(strstr(text, "\"title\": \"dev@\\u0022web1\\u0022\""));
    assert_non_null(strstr(text, ", \"o\", \"a\\u001b[1m\\u0022\"]\n"));
    assert_non_null(strstr(text, ", \"o\", \"\xc3\xa9\xef\xbf\xbd.\"]\n"));
    assert_non_null(strstr(text, ", \"r\", \"100x30\"]\n"));
    assert_false(more);
    const uint64_t end = out.len;
    buf_clear(&out);
    assert_int_equal(recording_read(dir, &a.id, end, &out, &more), 0);
    assert_int_equal(out.len, 0);
    buf_fini(&out);
    recorder_end(&r);
    free(dir);
}

static void test_what_has_to_be_recorded_ends_when_there_is_no_more_room(void **state)
{
    struct recorder r;
    struct asked a;
    static uint8_t zeros[16384];
    assert_true(begin(&r, *state, &a));
    bool goes_on = true;
    unsigned steps = 0;
    for (; goes_on && steps < RECORDING_BYTES_MAX / sizeof zeros; steps++) {
        goes_on = recorder_show(&r, blob_of(zeros, sizeof zeros));
    }
    assert_false(goes_on);
    assert_int_equal(r.fd, -1);
    assert_true(steps > RECORDING_BYTES_MAX / (7 * sizeof zeros)); /* \u0000 is six bytes */
}

/* Several are written at once: none of them knew how long the others get. */
static void test_all_recordings_together_have_a_limit(void **state)
{
    struct recorder r;
    struct asked a;
    static uint8_t zeros[16384];
    const char *folder = *state;
    char *other = xasprintf("%s/" RECORDINGS "/other.cast", folder);
    assert_true(begin(&r, folder, &a));
    assert_int_equal(file_write_atomic(other, blob_str(""), 0600, NULL), 0);
    assert_int_equal(truncate(other, (off_t)(RECORDINGS_BYTES_MAX - (2u << 20))), 0);
    bool goes_on = true;
    size_t steps = 0;
    for (; goes_on && steps < (8u << 20) / sizeof zeros; steps++) {
        goes_on = recorder_show(&r, blob_of(zeros, sizeof zeros));
    }
    char *dir = path_join(folder, RECORDINGS);
    assert_false(goes_on);
    assert_true(recordings_prune(dir, clock_wall_ms()) <= RECORDINGS_BYTES_MAX);
    free(dir);
    free(other);
}

static void test_who_cannot_write_says_so_and_old_ones_go(void **state)
{
    struct recorder r;
    struct asked a;
    struct buf out;
    bool more;
    char id[UUID_TEXT_MAX];
    const char *folder = *state;
    char *dir = path_join(folder, RECORDINGS);
    assert_true(begin(&r, folder, &a));
    recorder_end(&r);
    assert_true(recordings_prune(dir, clock_wall_ms()) > 0);
    assert_int_equal(recordings_prune(dir, clock_wall_ms() + RECORDINGS_AGE_MS + 5000), 0);
    buf_init(&out, RECORDING_PART_MAX);
    assert_int_equal(recording_read(dir, &a.id, 0, &out, &more), -ERR_NOT_FOUND);
    buf_fini(&out);
    assert_int_equal(rmdir(dir), 0);
    assert_int_equal(file_write_atomic(dir, blob_str("no folder"), 0600, NULL), 0);
    assert_false(begin(&r, folder, &a));
    uuid_format(&a.id, id);
    assert_true(uuid_is_nil(&a.id));
    assert_non_null(strstr(a.em.text, "this authority"));
    free(dir);
}

#define RECORDED(test) cmocka_unit_test_setup_teardown(test, make_folder, remove_folder)
int main(void)
{
    const struct CMUnitTest tests[] = {
        RECORDED(test_what_is_shown_is_an_asciicast_whatever_bytes_come),
        RECORDED(test_what_has_to_be_recorded_ends_when_there_is_no_more_room),
        RECORDED(test_all_recordings_together_have_a_limit),
        RECORDED(test_who_cannot_write_says_so_and_old_ones_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
