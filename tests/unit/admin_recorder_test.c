/* A terminal's recording: what is in the file, how much of it one answer has, and when there is none. */
#include "admin/server/terminal/recorder.h"
#include "base/clock.h"
#include "base/file.h"
#include "wire/messages/recording_gap.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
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

/* In the product, the writer belongs to another process. */
static struct cast_writer writer;

static void store(struct recorder *r, struct blob line)
{
    r->state.gap = cast_add_line(&writer, line);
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
    pthread_t thread;
    *r = (struct recorder){.store = store};
    writer = (struct cast_writer){0};
    *a = (struct asked){.em = ERRMSG_INIT};
    (void)snprintf(a->door, sizeof a->door, "%s/door", folder);
    int door = recorder_listen(a->door);
    assert_true(door >= 0);
    assert_int_equal(pthread_create(&thread, NULL, ask, a), 0);
    struct pollfd p = {.fd = door, .events = POLLIN};
    assert_int_equal(poll(&p, 1, 60000), 1);
    bool began = recorder_begin(&writer, door, folder, &screen, &r->state);
    pthread_join(thread, NULL);
    close(door);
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
    cast_close(&writer, true);
    free(dir);
}

static void set_limits(const char *folder, uint64_t size_mib, uint64_t storage_mib)
{
    const struct recording_limits limits = recording_limits_of(&(struct config_body){
        .recording_size_mib = size_mib, .recording_storage_mib = storage_mib});
    assert_int_equal(recording_limits_save(folder, &limits, NULL), 0);
}

static struct cast_state state_of(const char *folder, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    struct cast_state state;
    uuid_format(id, text);
    char *path = xasprintf("%s/" RECORDING_SPOOL "/%s" RECORDING_STATE_LOCAL, folder, text);
    assert_int_equal(cast_state_read(path, &state), 0);
    free(path);
    return state;
}

/* Shows zeros until the terminal has to close. Returns the size of the recording. */
static uint64_t fill(struct recorder *r)
{
    static uint8_t zeros[16384];
    for (unsigned i = 0; i < 200 && recorder_show(r, blob_of(zeros, sizeof zeros)); i++) {
    }
    assert_false(recorder_show(r, blob_str("more")));
    return writer.file.size;
}

static void test_the_size_limit_closes_the_terminal_and_marks_a_gap(void **state)
{
    struct recorder r;
    struct asked a;
    struct buf out;
    bool more;
    set_limits(*state, 2, 100);
    assert_true(begin(&r, *state, &a));
    assert_in_range(fill(&r), 2000000, 2 << 20);
    assert_int_equal(state_of(*state, &a.id).gaps, RECORDING_GAP_SIZE_LIMIT);
    assert_false(state_of(*state, &a.id).ended);
    buf_init(&out, RECORDING_PART_MAX);
    assert_int_equal(recording_read(writer.file.dir, &a.id, writer.file.size - 100, &out, &more),
                     0);
    assert_non_null(strstr(buf_cstr(&out), "\"m\", \"gap: the recording reached its size limit"));
    buf_fini(&out);
    cast_close(&writer, true);
    assert_true(state_of(*state, &a.id).ended);
}

static void test_all_recordings_together_have_a_limit(void **state)
{
    struct recorder r;
    struct asked a;
    const char *folder = *state;
    char *other = xasprintf("%s/" RECORDINGS "/other.cast", folder);
    assert_true(begin(&r, folder, &a));
    assert_int_equal(file_write_atomic(other, blob_str(""), 0600, NULL), 0);
    assert_int_equal(truncate(other, (off_t)(RECORDING_STORAGE_MIB - 2) << 20), 0);
    assert_in_range(fill(&r), 1900000, 2 << 20);
    assert_int_equal(r.state.gap, RECORDING_GAP_STORAGE_LIMIT);
    cast_close(&writer, true);
    assert_int_equal(truncate(other, (off_t)RECORDING_STORAGE_MIB << 20), 0);
    assert_false(begin(&r, folder, &a));
    assert_true(uuid_is_nil(&a.id));
    assert_non_null(strstr(a.em.text, "--recording-storage-mib"));
    free(other);
}

static void test_the_concurrent_recordings_of_a_user_have_one_share_of_the_spool(void **state)
{
    static uint8_t text[CAST_DATA_MAX];
    const uint64_t share_is_full = RECORDING_GAP_STORAGE_LIMIT | RECORDING_PARTY_USER;
    struct ledger ledger = {.limit = 8 << 20, .gap = RECORDING_GAP_STORAGE_LIMIT};
    struct cast_options options = {.data_dir = *state,
                                   .title = "db1",
                                   .limits = recording_limits_of(NULL),
                                   .ledger = &ledger,
                                   .owner = recording_owner_of("ana", ""),
                                   .upload = true};
    struct cast_writer writers[3];
    uint64_t gap = 0;
    memset(text, 'x', sizeof text);
    for (size_t i = 0; i < 2; i++) {
        options.id = uuid_new();
        assert_int_equal(cast_open(&writers[i], &options), 0);
    }
    for (size_t i = 0; i < 1000 && gap == 0; i++) {
        gap = cast_add(&writers[i % 2], 'o', blob_of(text, sizeof text));
    }
    assert_int_equal(gap, share_is_full);
    assert_int_equal(writers[0].gaps | writers[1].gaps, RECORDING_GAP_STORAGE_LIMIT);
    assert_in_range(recordings_usage(writers[0].file.dir), 7300000, 7350000);
    options.id = uuid_new();
    assert_int_equal(cast_open(&writers[2], &options), share_is_full);
    options.owner = recording_owner_of("ben", "");
    assert_int_equal(cast_open(&writers[2], &options), 0);
    assert_int_equal(cast_add(&writers[2], 'o', blob_of(text, sizeof text)), 0);
    for (size_t i = 0; i < ARRAY_SIZE(writers); i++) {
        cast_close(&writers[i], true);
    }
    ledger_clear(&ledger);
}

static void test_a_writer_that_does_not_end_its_recording_leaves_a_gap(void **state)
{
    struct recorder r;
    struct asked a;
    assert_true(begin(&r, *state, &a));
    cast_close(&writer, false);
    assert_true(state_of(*state, &a.id).ended);
    assert_int_equal(state_of(*state, &a.id).gaps, RECORDING_GAP_RECORDER_STOPPED);
}

static void test_a_long_recording_continues_in_another_file_and_expires_as_a_whole(void **state)
{
    struct recording_file f;
    struct buf out;
    char text[UUID_TEXT_MAX];
    bool more;
    const char *dir = *state;
    const struct uuid id = uuid_new();
    const uint64_t start = RECORDING_FILE_BYTES - 10;
    const struct timespec long_ago[] = {{.tv_sec = 1000}, {.tv_sec = 1000}};
    uuid_format(&id, text);
    char *first = xasprintf("%s/%s.cast", dir, text);
    char *second = xasprintf("%s.0001", first);
    const int fd = open(first, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(pwrite(fd, "\nhalf", 5, (off_t)start - 1), 5); /* as after a crash */
    assert_int_equal(recording_file_open(&f, dir, &id), 0);
    assert_int_equal(recording_file_append(&f, blob_str("first\n")), 0);
    assert_false(file_exists(second));
    assert_int_equal(recording_file_append(&f, blob_str("second\n")), 0);
    recording_file_close(&f);
    assert_true(file_exists(second));
    buf_init(&out, RECORDING_PART_MAX);
    assert_int_equal(recording_read(dir, &id, start, &out, &more), 0);
    assert_true(more);
    assert_int_equal(recording_read(dir, &id, start + out.len, &out, &more), 0);
    assert_false(more);
    assert_string_equal(buf_cstr(&out), "first\nsecond\n");

    assert_int_equal(futimens(fd, long_ago), 0);
    struct stored_recording *list;
    size_t count;
    assert_int_equal(recordings_list(dir, &list, &count), start + 13);
    assert_int_equal(count, 1);
    assert_int_equal(list->size, start + 13);
    assert_true(list->changed_ms > clock_wall_ms() - 60000);
    assert_int_equal(recording_delete_listed(dir, list), 0);
    assert_int_equal(recordings_usage(dir), 0);
    free(list);
    assert_int_equal(recording_read(dir, &id, 0, &out, &more), -ERR_NOT_FOUND);
    close(fd);
    buf_fini(&out);
    free(second);
    free(first);
}

#define RECORDED(test) cmocka_unit_test_setup_teardown(test, make_folder, remove_folder)
int main(void)
{
    const struct CMUnitTest tests[] = {
        RECORDED(test_what_is_shown_is_an_asciicast_whatever_bytes_come),
        RECORDED(test_the_size_limit_closes_the_terminal_and_marks_a_gap),
        RECORDED(test_all_recordings_together_have_a_limit),
        RECORDED(test_the_concurrent_recordings_of_a_user_have_one_share_of_the_spool),
        RECORDED(test_a_writer_that_does_not_end_its_recording_leaves_a_gap),
        RECORDED(test_a_long_recording_continues_in_another_file_and_expires_as_a_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
