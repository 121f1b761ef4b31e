/* `rap session watch` in a terminal: what was recorded draws there, and does nothing else. */
#include "lib/cli_fixture.h"

#include <fcntl.h>
#include <pty.h>
#include <sys/wait.h>

/* What a terminal gets that plays it. text: as the recorder writes it, in JSON once more. */
static void watch(const char *text, char *ret, size_t size)
{
    const struct winsize window = {.ws_col = 80, .ws_row = 24};
    char answer[2048];
    struct termios raw = {.c_cflag = CS8};
    int ours, theirs;
    size_t len = 0;
    ssize_t n;
    (void)snprintf(
        answer, sizeof answer,
        "{\"text\":\"{}\\n[0.001, \\\"o\\\", \\\"%s\\\"]\\n\",\"next\":9,\"more\":false}", text);
    fake_admin_rule(fake, "session.watch", 0, "{}", 1);
    fake_admin_rule(fake, "session.recording", 0, answer, 1);
    assert_int_equal(openpty(&ours, &theirs, NULL, &raw, &window), 0);
    FILE *out = fdopen(theirs, "w"), *nobody = fopen("/dev/null", "r+");
    char *args[] = {"rap", "session", "watch", "s1", NULL};
    assert_int_equal(cli_main_on(4, args, NULL, nobody, out, nobody), 0);
    (void)fflush(out);
    assert_int_equal(fcntl(ours, F_SETFL, O_NONBLOCK), 0);
    while (len + 1 < size && (n = read(ours, ret + len, size - 1 - len)) > 0) {
        len += (size_t)n;
    }
    ret[len] = '\0';
    (void)fclose(out);
    (void)fclose(nobody);
    close(ours);
    *strstr(ret, "\x1b[?1049l\x1b"
                 "7") = '\0'; /* what the command itself says at its end */
}

#define ESC "\\\\u001b"
#define BEL "\\\\u0007"
static void test_what_was_recorded_draws_and_asks_a_terminal_nothing(void **state)
{
    static const struct {
        const char *recorded, *drawn;
    } cases[] = {
        {"\xc3\xa9 " ESC "[1;31mred" ESC "[0m" ESC "(0q" ESC "(B",
         "\xc3\xa9 \x1b[1;31mred\x1b[0m\x1b(0q\x1b(B"},
        {"a" ESC "[?1049;2004;1000h" ESC "[?25l" ESC "[4h" ESC "[2h.",
         "a\x1b[?1049h\x1b[?25l\x1b[4h."},
        {"a" ESC "]52;c;eA==" BEL "b", "ab"},
        {"a" ESC "]52;c;eA==" ESC "\\\\u005cb", "ab"},
        {"a" ESC ESC "]52;c;eA==" BEL "b", "ab"},     /* the first one counts for nothing */
        {"a" ESC "[" ESC "]52;c;eA==" BEL "b", "ab"}, /* nor does a half one */
        {"a\xc2\x9d"
         "52;c;eA==\xc2\x9c"
         "b",
         "a52;c;eA==b"},
        {"a" ESC "[6n" ESC "[c" ESC "[>q" ESC "[?u" ESC "[5i" ESC "[21t" ESC "Z\\\\u0005"
         "b",
         "ab"},
        {"a" ESC "%@b", "ab"},
        {"a" ESC "]0;x" ESC "[mseen",
         "a\x1b[mseen"}, /* nobody hides what they did behind half a title */
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char drawn[4096];
        watch(cases[i].recorded, drawn, sizeof drawn);
        assert_string_equal(drawn, cases[i].drawn);
    }
}

#define SESSION(id, more) \
    "{\"id\":\"" id "\",\"login\":\"ana\",\"resource_name\":\"db1\",\"closed_at\":\"x\"" more "}"
#define RECORDED ",\"recording\":\"r\",\"recording_status\":\"complete\""
#define STATEMENT(number, text, more)                                                         \
    "{\"number\":" #number ",\"connection\":1,\"type\":\"query\",\"role\":\"app\",\"text\":\"" text \
    "\",\"result\":\"ok\"" more "}"
#define PAGE(items, more) "{\"items\":[" items "],\"protocol\":\"postgres\"" more "}"

static void expect_database_session(void)
{
    fake_admin_rule(fake, "session.watch", 0, SESSION("s1", RECORDED), 0);
    fake_admin_rule(fake, "session.recording", 0,
                    "{\"text\":\"{\\\"protocol\\\": \\\"postgres\\\"}\\n\"}", 0);
}

static void test_watching_waits_for_the_first_upload(void **state)
{
    (void)state;
    fake_admin_rule(fake, "session.recording", -ERR_NOT_FOUND,
                    "{\"detail\":\"not delivered\",\"reason\":\"recording_not_uploaded\"}", 1);
    expect_database_session();
    fake_admin_rule(fake, "session.statements", 0, PAGE(STATEMENT(1, "first", ""), ""), 1);
    assert_int_equal(rap("session watch s1"), 0);
    contains(o.out, "first");
    assert_string_equal(o.err, "");
}

static void test_a_statement_stays_one_line_of_text(void **state)
{
    (void)state;
    expect_database_session();
    fake_admin_rule(fake, "session.statements", 0,
                    PAGE(STATEMENT(1, "a\\n\\u001b[2J\\u009b\\u202e\\u00e9\\\"\\\\xff",
                                   ",\"database\":\"\\u2066\\r\",\"parameters\":[{\"format\":"
                                   "\"text\",\"value\":\"\\u0007\\udb40\\udc41\"}]"),
                         ""),
                    0);
    assert_int_equal(rap("session watch s1"), 0);
    contains(o.out, "app@\\u2066\\r");
    contains(o.out, "a\\n\\x1b[2J\\u009b\\u202e\xc3\xa9\"\\xff  -- $1 = '\\x07\\udb40\\udc41'\n");
    assert_int_equal(rap("session watch s1 -o json"), 0);
    contains(o.out, "{\"session_id\":\"s1\",\"user\":\"ana\",\"resource\":\"db1\",");
    contains(o.out, "\"database\":\"\\u2066\\r\"");
    contains(
        o.out,
        "\"text\":\"a\\n\\u001b[2J\\u009b\\u202e\xc3\xa9\\\"\\\\xff\",\"text_truncated\":false}\n");
}

static void test_a_binary_parameter_is_printed_as_its_text_if_it_has_one(void **state)
{
    (void)state;
    expect_database_session();
    fake_admin_rule(
        fake, "session.statements", 0,
        PAGE(
            STATEMENT(1, "a",
                      ",\"parameters\":[{\"format\":\"hex\",\"value\":\"0011\",\"decoded\":\"17\"},"
                      "{\"format\":\"hex\",\"value\":\"ff\",\"truncated\":true,\"bytes\":300}]"),
            ""),
        0);
    assert_int_equal(rap("session watch s1"), 0);
    contains(o.out, "a  -- $1 = '17', $2 = x'ff'... (300 bytes)\n");
}

static void test_a_long_text_is_printed_in_full_once(void **state)
{
    (void)state;
    expect_database_session();
#define LONG STATEMENT(1, "begin", ",\"text_cursor\":\"7.1.0\",\"text_bytes\":99")
    fake_admin_rule(fake, "session.statements", 0, PAGE(LONG "," LONG, ""), 1);
    fake_admin_rule(fake, "session.statement_text", 0,
                    "{\"text\":\"begin \",\"next_cursor\":\"9.1.0\"}", 1);
    fake_admin_rule(fake, "session.statement_text", 0, "{\"text\":\"end\"}", 1);
    assert_int_equal(rap("session watch s1"), 0);
    contains(o.out, " begin end\n");
    contains(o.out, " begin... (99 bytes in all)\n");
}

static void test_a_search_reports_what_it_could_not_read(void **state)
{
    (void)state;
    fake_admin_rule(fake, "session.list", 0, "{\"items\":[]}", 1); /* the check of the role */
    fake_admin_rule(
        fake, "session.list", 0,
        "{\"items\":[" SESSION("whole", RECORDED) "," SESSION("lost", RECORDED) "," SESSION(
            "late",
            RECORDED) "," SESSION("full",
                                  ",\"recording_status\":\"incomplete\",\"recording_gaps\":\"disk_"
                                  "full\"") "," SESSION("plain", "") "," SESSION("shell", RECORDED
                                                                                 ",\"protocol\":"
                                                                                 "\"ssh\"") "]}",
        1);
    fake_admin_rule(fake, "session.statements", -ERR_CONFLICT,
                    "{\"detail\":\"x\",\"reason\":\"playback_not_audited\"}", 1);
    fake_admin_rule(fake, "session.watch", 0, "{}", 1);
    fake_admin_rule(fake, "session.statements", 0, PAGE(STATEMENT(1, "first", ""), ""), 1);
    fake_admin_rule(fake, "session.statements", -ERR_NOT_FOUND, "{\"detail\":\"no files\"}", 1);
    fake_admin_rule(fake, "session.statements", 0,
                    PAGE("", ",\"next_cursor\":\"0\",\"pending\":[" STATEMENT(1, "second", "") "]"),
                    1);
    fake_admin_rule(fake, "cluster.show", 0, "{\"recording_retention_ms\":86400000}", 0);
    assert_int_equal(rap("session watch --resource db1"), 8);
    contains(o.out, "ana       db1       whole ");
    contains(o.out, "second\n");
    contains(o.err, "could not read the recording of session lost");
    contains(o.err, "session late is incomplete: its end has not been uploaded yet");
    contains(o.err, "session full is incomplete: no space is left");
    contains(o.err, "found 2 statements in 2 recordings; sessions incomplete or unreadable: 3, not "
                    "recorded: 1, of other protocols: 1");

    fake_admin_rule(fake, "session.list", 0, "{\"items\":[]}", 0);
    assert_int_equal(rap("session watch --since 2h"), 0);
    assert_int_equal(rap("session watch --since 2d"), 8);
    contains(o.err, "have expired");
    assert_int_equal(rap("session watch"), 2);
    assert_int_equal(rap("session watch s1 --user ana"), 2);
}

static void test_show_lists_requests_or_says_why_it_cannot(void **state)
{
    (void)state;
    fake_admin_rule(fake, "session.show", 0, SESSION("s1", RECORDED ",\"protocol\":\"kubernetes\""),
                    0);
    fake_admin_rule(fake, "audit.list", 0,
                    "{\"items\":[{\"details\":{\"requests\":[{\"type\":\"change\",\"status\":201,"
                    "\"request\":\"POST /api/v1/pods\"}]}}]}",
                    0);
    fake_admin_rule(
        fake, "session.statements", 0,
        PAGE("{\"type\":\"request\",\"method\":\"GET\",\"text\":\"/version\",\"status\":403}",
             ",\"more\":true"),
        1);
    fake_admin_rule(fake, "session.statements", -ERR_DENIED, "{\"detail\":\"no role\"}", 1);
    assert_int_equal(rap("session show s1"), 0);
    contains(o.out, "403          -         GET /version\n");
    contains(o.err, "`rap session watch s1 -o json` lists all");
    assert_int_equal(rap("session show s1"), 0);
    contains(o.out, "201     POST /api/v1/pods");
    contains(o.err, "the recording cannot be read: no role");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLI_TEST(test_what_was_recorded_draws_and_asks_a_terminal_nothing),
        CLI_TEST(test_watching_waits_for_the_first_upload),
        CLI_TEST(test_a_statement_stays_one_line_of_text),
        CLI_TEST(test_a_binary_parameter_is_printed_as_its_text_if_it_has_one),
        CLI_TEST(test_a_long_text_is_printed_in_full_once),
        CLI_TEST(test_a_search_reports_what_it_could_not_read),
        CLI_TEST(test_show_lists_requests_or_says_why_it_cannot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
