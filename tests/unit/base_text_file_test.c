#include "base/file.h"
#include "base/text_file.h"
#include "lib/temp_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define BYTES(s) {(const uint8_t *)(s), sizeof(s) - 1}

static char dir[64];
static char *path;

static int set_up(void **state)
{
    (void)state;
    (void)snprintf(dir, sizeof dir, TEST_TEMP_DIR "/rap-text-XXXXXX");
    assert_non_null(mkdtemp(dir));
    path = path_join(dir, "note.txt");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    (void)unlink(path);
    free(path);
    assert_int_equal(rmdir(dir), 0);
    return 0;
}

static void save(struct blob content)
{
    assert_int_equal(file_write_atomic(path, content, 0600, NULL), 0);
}

static void test_a_text_reads_the_same_however_it_was_saved(void **state)
{
    (void)state;
    static const struct {
        const char *how;
        struct blob bytes;
    } table[] = {
        {"UTF-8", BYTES("gr\xc3\xbc\xc3\x9f\n\xf0\x9f\x94\x91 ab\n")},
        {"with a byte order mark", BYTES("\xef\xbb\xbfgr\xc3\xbc\xc3\x9f\n\xf0\x9f\x94\x91 ab\n")},
        {"with two", BYTES("\xef\xbb\xbf\xef\xbb\xbfgr\xc3\xbc\xc3\x9f\n\xf0\x9f\x94\x91 ab\n")},
        {"CRLF", BYTES("gr\xc3\xbc\xc3\x9f\r\n\xf0\x9f\x94\x91 ab\r\n")},
        {"CR", BYTES("gr\xc3\xbc\xc3\x9f\r\xf0\x9f\x94\x91 ab\r")},
        {"UTF-16 LE", BYTES("\xff\xfeg\0r\0\xfc\0\xdf\0\r\0\n\0\x3d\xd8\x11\xdd \0a\0b\0\r\0\n\0")},
        {"UTF-16 BE", BYTES("\xfe\xff\0g\0r\0\xfc\0\xdf\0\r\0\n\xd8\x3d\xdd\x11\0 \0a\0b\0\r\0\n")},
        {"UTF-16 LE, unmarked", BYTES("g\0r\0\xfc\0\xdf\0\n\0\x3d\xd8\x11\xdd \0a\0b\0\n\0")},
        {"UTF-16 BE, unmarked", BYTES("\0g\0r\0\xfc\0\xdf\0\n\xd8\x3d\xdd\x11\0 \0a\0b\0\n")},
    };
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct buf text;
        save(table[i].bytes);
        int rc = text_file_read(path, 17, &text, &em);
        if (rc != 0 || strcmp(buf_cstr(&text), "gr\xc3\xbc\xc3\x9f\n\xf0\x9f\x94\x91 ab\n") != 0) {
            fail_msg("%s: %s \"%s\"", table[i].how, em.text, buf_cstr(&text));
        }
        buf_wipe(&text);
    }
}

static void test_what_is_no_text_is_refused_with_its_place_and_cause(void **state)
{
    (void)state;
    static const struct {
        struct blob bytes;
        int rc;
        const char *says;
    } table[] = {
        {BYTES("one\ntwo\0three\n"), -ERR_MALFORMED, "note.txt: line 2 has a NUL"},
        {BYTES("one\r\ngr\xfc\xdf"), -ERR_MALFORMED, "note.txt: line 2 is not UTF-8"},
        {BYTES("cut \xc3"), -ERR_MALFORMED, "save the file as UTF-8"},
        {BYTES("\xff\xfe"
               "a\0b"),
         -ERR_MALFORMED, "line 1 is not UTF-16"},
        {BYTES("\xff\xfe"
               "a\0\x3d\xd8"),
         -ERR_MALFORMED, "line 1 is not UTF-16"},
        {BYTES("\xff\xfe\0\0a\0\0\0"), -ERR_MALFORMED, "line 1 has a NUL"}, /* UTF-32 */
        {BYTES("a text of 18 bytes"), -ERR_TOO_LARGE, "note.txt has more than 17 bytes of text"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct buf text;
        save(table[i].bytes);
        assert_int_equal(text_file_read(path, 17, &text, &em), table[i].rc);
        if (strstr(em.text, table[i].says) == NULL) {
            fail_msg("\"%s\" does not say \"%s\"", em.text, table[i].says);
        }
        assert_int_equal(text.len, 0);
        buf_fini(&text);
    }
}

static void test_a_file_without_end_is_too_large(void **state)
{
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    assert_int_equal(text_file_read("/dev/zero", 4096, &text, &em), -ERR_TOO_LARGE);
    assert_string_equal(em.text, "/dev/zero has more than 4096 bytes of text");
    buf_fini(&text);
}

static void test_what_is_absent_and_what_may_not_be_read_are_told_apart(void **state)
{
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    char want[128];
    (void)unlink(path);
    assert_int_equal(text_file_read(path, 17, &text, &em), -ERR_NOT_FOUND);
    (void)snprintf(want, sizeof want, "no such file: %s", path);
    assert_string_equal(em.text, want);
    assert_int_equal(text_file_read(dir, 17, &text, &em), -ERR_IO);
    assert_non_null(strstr(em.text, "Is a directory"));

    save(blob_str("secret"));
    assert_int_equal(chmod(path, 0), 0);
    (void)snprintf(want, sizeof want, "no permission to read %s%s", path,
                   OS_HAS_SYSTEMD ? ": try sudo" : "");
    pid_t pid = fork();
    if (pid == 0) {
        bool other = geteuid() != 0 || setuid(65534) == 0;
        int rc = other ? text_file_read(path, 17, &text, &em) : 0;
        _exit(rc == -ERR_DENIED && strcmp(em.text, want) == 0 ? 0 : 1);
    }
    int status = 0;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void test_a_dash_is_standard_input(void **state)
{
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    struct buf text;
    int ends[2];
    int kept = dup(STDIN_FILENO);
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "a\r\n\0", 4), 4);
    (void)close(ends[1]);
    assert_int_equal(dup2(ends[0], STDIN_FILENO), STDIN_FILENO);
    int rc = text_file_read("-", 17, &text, &em);
    (void)close(ends[0]);
    if (kept >= 0) {
        (void)dup2(kept, STDIN_FILENO);
        (void)close(kept);
    }
    assert_int_equal(rc, -ERR_MALFORMED);
    assert_string_equal(em.text, "standard input: line 2 has a NUL byte: this is not a text file");
}

static void test_the_value_stands_without_blanks_and_one_pair_of_quotes(void **state)
{
    (void)state;
    static const struct {
        const char *file, *value;
    } table[] = {
        {"abc", "abc"},
        {"\n\n \tabc \n\n", "abc"},
        {"\"abc\"\n", "abc"},
        {"' a c '\r\n", " a c "},
        {"\"\"abc\"\"", "\"abc\""},
        {"\xe2\x80\x9c"
         "abc\xe2\x80\x9d",
         "abc"},
        {"\xc2\xa0"
         "abc\xe2\x80\x8b\n",
         "abc"},
        {"abc\"", "abc\""},
        {"'abc\"", "'abc\""},
        {"a b\nc", "a b\nc"},
        {"\"", "\""},
    };
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        struct buf text;
        save(blob_str(table[i].file));
        assert_int_equal(text_file_value(path, 64, &text, NULL), 0);
        assert_string_equal(buf_cstr(&text), table[i].value);
        buf_wipe(&text);
    }
}

static void test_a_file_without_a_value_is_refused(void **state)
{
    (void)state;
    static const char *const files[] = {"", "\xef\xbb\xbf", " \r\n\n", "\"\"\n"};
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct buf text;
        save(blob_str(files[i]));
        assert_int_equal(text_file_value(path, 64, &text, &em), -ERR_INVALID);
        assert_non_null(strstr(em.text, "note.txt is empty"));
        buf_fini(&text);
    }
}

static void test_lines_of_a_text_come_one_at_a_time_however_it_was_saved(void **state)
{
    (void)state;
    enum { LINES = 3000 };
    for (int wide = 0; wide < 2; wide++) {
        struct buf file;
        struct text_lines *l;
        struct blob line;
        char want[64];
        buf_init(&file, 1u << 20);
        buf_add(&file, "\xff\xfe", wide ? 2 : 0);
        for (int i = 0; i < LINES; i++) {
            int n = snprintf(want, sizeof want, "line %d%s", i, i + 1 == LINES ? "" : "\r\n");
            for (int k = 0; k < n; k++) {
                buf_add(&file, &want[k], 1);
                buf_add(&file, "", wide ? 1 : 0);
            }
        }
        save(buf_blob(&file));
        assert_int_equal(text_lines_open(path, 16, &l, NULL), 0);
        for (int i = 0; i < LINES; i++) {
            (void)snprintf(want, sizeof want, "line %d", i);
            assert_int_equal(text_lines_next(l, &line, NULL), 0);
            assert_true(blob_equal(line, blob_str(want)));
        }
        assert_int_equal(text_lines_next(l, &line, NULL), -ERR_NOT_FOUND);
        text_lines_close(l);
        buf_fini(&file);
    }
}

static void test_a_line_without_end_is_too_large(void **state)
{
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    struct text_lines *l;
    struct blob line;
    struct buf file;
    buf_init(&file, 1u << 20);
    buf_add_str(&file, "short\n");
    memset(buf_grow(&file, 100000), 'x', 100000);
    save(buf_blob(&file));
    assert_int_equal(text_lines_open(path, 16, &l, &em), 0);
    assert_int_equal(text_lines_next(l, &line, &em), 0);
    assert_int_equal(text_lines_next(l, &line, &em), -ERR_TOO_LARGE);
    assert_non_null(strstr(em.text, "note.txt: line 2 has more than 16 bytes"));
    text_lines_close(l);
    buf_fini(&file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_text_reads_the_same_however_it_was_saved),
        cmocka_unit_test(test_what_is_no_text_is_refused_with_its_place_and_cause),
        cmocka_unit_test(test_a_file_without_end_is_too_large),
        cmocka_unit_test(test_what_is_absent_and_what_may_not_be_read_are_told_apart),
        cmocka_unit_test(test_a_dash_is_standard_input),
        cmocka_unit_test(test_the_value_stands_without_blanks_and_one_pair_of_quotes),
        cmocka_unit_test(test_a_file_without_a_value_is_refused),
        cmocka_unit_test(test_lines_of_a_text_come_one_at_a_time_however_it_was_saved),
        cmocka_unit_test(test_a_line_without_end_is_too_large),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
