/* Policy files as users type them: each is read like the clean file, or gets a message with its line and cause. */
#include "admin/cli/policy/policy_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The argument is on line 5. */
#define GRANT(line) "grants:\n  g:\n    user: bob\n    resource: web-*\n    " line "\n"
#define DENY(target) "tests:\n- user: bob\n  deny: [" target "]\n"
#define NO_BREAK_SPACE "\xc2\xa0"
#define EN_DASH "\xe2\x80\x93"

/* The outcome is the error, or else the first warning, or else the first object. */
static void expect_outcomes(const char *const rows[][2], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct policy_source s = {.test_count = 0};
        struct errmsg em = ERRMSG_INIT;
        AUTO_BUF(outcome, 4096);
        if (policy_source_parse(&s, "f", blob_str(rows[i][0]), &em) != 0) {
            buf_addf(&outcome, "error %s", em.text);
        } else if (s.warning_count > 0) {
            buf_addf(&outcome, "warning %s", s.warnings[0]);
        } else if (s.objects.count > 0) {
            policy_object_format(&s.objects.items[0], &outcome);
        }
        policy_source_fini(&s);
        if (strncmp(buf_cstr(&outcome), rows[i][1], strlen(rows[i][1])) != 0) {
            fail_msg("%s\nexpected: %s\nfound:    %s", rows[i][0], rows[i][1], buf_cstr(&outcome));
        }
    }
}

static void test_hidden_line_breaks_and_conflict_markers_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {GRANT("# old\xc2\x85    login: [root]"),
         "error f:5: the line contains the invisible character U+0085"},
        {GRANT("# old\xe2\x80\xa8    login: [root]"),
         "error f:5: the line contains the invisible character U+2028"},
        {GRANT("# old\xe2\x80\xa9    login: [root]"),
         "error f:5: the line contains the invisible character U+2029"},
        {GRANT("login: a # \xc3\x85 <<<<<<< HEAD"), "login: [a]"},
        {GRANT("\n<<<<<<< HEAD\n    login: a\n=======\n>>>>>>> b"),
         "error f:6: <<<<<<< is a Git conflict marker"},
        {GRANT("login: a\r\n>>>>>>> 1a2b3c (fix: b)"),
         "error f:6: >>>>>>> is a Git conflict marker"},
    };
    (void)state;
    expect_outcomes(rows, ARRAY_SIZE(rows));
}

static void test_keywords_and_variables_are_not_taken_as_names(void **state)
{
    static const char *const rows[][2] = {
        {GRANT("login: none"), "login: [none]"},
        {GRANT("login: None"), "error f:5: login would take None as a name"},
        {GRANT("login: 'NONE'"), "error f:5: login would take NONE as a name"},
        {GRANT("login: false"), "error f:5: login would take false as a name"},
        {GRANT("login: [dev, yes]"), "error f:5: login would take yes as a name"},
        {GRANT("login: [\"no\"]"), "login: [no]"},
        {GRANT("login: [none, root]"), "error f:5: login lists none together with other names"},
        {GRANT("login: root , none"), "error f:5: login lists none together with other names"},
        {GRANT("login: [$USER]"), "warning f:5: $USER in login is not expanded, and opens no SSH"},
        {GRANT("login: ${USER}"), "error f:5: \"${USER}\" in login is not a valid name"},
        {GRANT("login: dev root"),
         "error f:5: \"dev root\" in login is not a valid name: it contains a space"},
        {GRANT("login: [' ']"), "error f:5: login has an empty item"},
        {GRANT("db-role: false"), "error f:5: db-role would take false as a name"},
        {GRANT("db-role: $USER"), "warning f:5: $USER in db-role is not expanded"},
        {GRANT("kube-group: [none, view]"), "error f:5: kube-group lists none together"},
        {GRANT("kube-group: team:a , view"), "kube-group: [team:a, view]"},
        {"networks: {n: {domain: false}}", "error f:1: domain would take false as a name"},
        {"networks: {n: {search: [none, corp]}}", "error f:1: search lists none together"},
    };
    (void)state;
    expect_outcomes(rows, ARRAY_SIZE(rows));
}

static void test_lists_are_trimmed_or_refused_with_a_remedy(void **state)
{
    static const char *const rows[][2] = {
        {"teams:\n  t:\n    members: alice , bob ,", "members: [alice, bob]"},
        {GRANT("labels: a=b , c=d"), "labels: [a=b, c=d]"},
        {"grants:\n- resource: [web1, db1]", "error f:2: resource takes a single value, not a "
                                             "list: write one value, or one grant for each"},
        {GRANT("reviewers: [dev]"),
         "error f:5: reviewers takes a single value, not a list: write one value without brackets"},
        {GRANT("labels: {env: [a, b]}"), "error f:5: the label env takes a single value, not a "
                                         "list: write one value, or one grant"},
        {GRANT("hours:\n    - 08:00-12:00\n    - 13:00-17:00"),
         "error f:5: hours takes a single value"},
        {GRANT("login: [[a, b], c]"), "error f:5: login has a list within its list"},
        {"resources: {r: {node: [a, b]}}", "error f:1: node takes a single value"},
    };
    (void)state;
    expect_outcomes(rows, ARRAY_SIZE(rows));
}

static void test_a_schedule_is_read_as_typed_or_its_fault_is_named(void **state)
{
    static const char *const rows[][2] = {
        {GRANT("hours: 9:00-17:00"), "hours: 09:00-17:00,"},
        {GRANT("hours: 09:00 - 17:00"), "hours: 09:00-17:00,"},
        {GRANT("hours: 22:00-6:00"), "hours: 22:00-06:00,"},
        {GRANT("hours: mon" EN_DASH "fri 09:00" EN_DASH "17:00"), "hours: mon-fri 09:00-17:00,"},
        {GRANT("hours: sat" NO_BREAK_SPACE "09:00-17:00"), "hours: sat 09:00-17:00,"},
        {GRANT("hours: mon - wed , fri 9:00 - 17:00 -05:00"),
         "hours: mon-wed,fri 09:00-17:00 -05:00,"},
        {GRANT("hours: Sat, Sun  09:00-05:00 (Etc/GMT-1)"),
         "hours: Sat, Sun  09:00-05:00 (Etc/GMT-1),"},
        {GRANT("hours: 9:00-5:00"), "error f:5: hours \"9:00-5:00\" is ambiguous"},
        {GRANT("hours: 9am-5pm"),
         "error f:5: hours \"9am-5pm\" is invalid: write two different times"},
        {GRANT("hours: monday 9:00-17:00"),
         "error f:5: hours \"monday 9:00-17:00\" is invalid: write each day"},
        {GRANT("hours: 8:00-12:00,13:00-17:00"),
         "error f:5: hours \"8:00-12:00,13:00-17:00\" is invalid: only a time zone"},
    };
    (void)state;
    expect_outcomes(rows, ARRAY_SIZE(rows));
}

static void test_a_test_that_cannot_fail_is_reported(void **state)
{
    static const char *const rows[][2] = {
        {DENY("'*@web1'"), "error f:3: \"*\" is not a valid account name: it cannot have a "
                           "wildcard; to test access with any account, write `deny: [web1]`"},
        {DENY("*@web1"), "error f:3: a value that begins with * must be quoted"},
        {DENY("a @web1"), "error f:3: \"a \" is not a valid account name: it contains a space"},
        {DENY("a" NO_BREAK_SPACE "@web1"),
         "error f:3: \"a" NO_BREAK_SPACE
         "\" is not a valid account name: it contains a non-breaking"},
        {DENY("a|b@web1"), "error f:3: \"a|b\" is not a valid account name"},
        {DENY("'@web1'"), "error f:3: \"\" is not a valid account name"},
        {DENY("none@web1"), "error f:3: \"none\" is not a valid account name"},
        {DENY("") "  allow: [web1]", "warning f:3: deny is empty, so it tests nothing"},
    };
    (void)state;
    expect_outcomes(rows, ARRAY_SIZE(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hidden_line_breaks_and_conflict_markers_are_refused),
        cmocka_unit_test(test_keywords_and_variables_are_not_taken_as_names),
        cmocka_unit_test(test_lists_are_trimmed_or_refused_with_a_remedy),
        cmocka_unit_test(test_a_schedule_is_read_as_typed_or_its_fault_is_named),
        cmocka_unit_test(test_a_test_that_cannot_fail_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
