/* Secrets as their owners keep them: files as editors save them, programs as people write them. */
#include "agent/secret/secret.h"
#include "base/file.h"
#include "base/text.h"

#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

struct place {
    char dir[32];
};

static int set_up(void **state)
{
    struct place *p = xcalloc(1, sizeof *p);
    (void)snprintf(p->dir, sizeof p->dir, "/tmp/rap-secret-XXXXXX");
    assert_non_null(mkdtemp(p->dir));
    *state = p;
    return 0;
}

static int tear_down(void **state)
{
    struct place *p = *state;
    char *command = xasprintf("rm -rf %s", p->dir);
    int rc = system(command);
    free(command);
    free(p);
    return rc;
}

static char *put(const struct place *p, const char *name, struct blob text, int mode)
{
    struct errmsg em;
    char *path = path_join(p->dir, name);
    assert_int_equal(file_write_atomic(path, text, mode, &em), 0);
    return path;
}

static void test_a_file_as_people_save_it_holds_the_same_secret(void **state)
{
#define CASE(text, want) {{(const uint8_t *)text, sizeof text - 1}, want}
    static const struct {
        struct blob text;
        const char *want;
    } cases[] = {
        CASE("pass word", "pass word"),
        CASE("pass word\n", "pass word"),
        CASE("pass word\r\n", "pass word"),
        CASE("\xef\xbb\xbfpass word\r\n", "pass word"),
        CASE("\xff\xfep\0a\0s\0s\0\r\0\n\0", "pass"),
        CASE(" \"pass\" \n\n", " \"pass\" \n"), /* whose secret it is knows why */
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct buf got;
        struct errmsg em = ERRMSG_INIT;
        free(put(*state, "desk1", cases[i].text, 0600));
        int rc = secret_from_file(((struct place *)*state)->dir, "desk1", &got, &em);
        if (rc != 0 || !blob_equal(buf_blob(&got), blob_str(cases[i].want))) {
            fail_msg("case %zu: %s", i, em.text);
        }
        buf_wipe(&got);
    }
}

static void expect_refused(const struct place *p, const char *name, int want, const char *why)
{
    struct buf got;
    struct errmsg em = ERRMSG_INIT;
    int rc = secret_from_file(p->dir, name, &got, &em);
    if (rc != want || got.len != 0 || strstr(em.text, why) == NULL) {
        fail_msg("%s: %d %s", name, rc, em.text);
    }
    buf_wipe(&got);
}

static void test_a_file_that_others_could_read_or_choose_is_refused(void **state)
{
    const struct place *p = *state;
    char *big = xmalloc(20000);
    memset(big, 'x', 20000);
    char *path = put(p, "open", blob_str("s"), 0604);
    char *link = path_join(p->dir, "link");
    free(put(p, "shared", blob_str("s"), 0620));
    free(put(p, "group", blob_str("s"), 0640));
    free(put(p, "empty", blob_str("\n"), 0600));
    free(put(p, "big", blob_of(big, 5000), 0600));
    free(put(p, "huge", blob_of(big, 20000), 0600));
    assert_int_equal(symlink("/etc/hostname", link), 0);
    expect_refused(p, "none", -ERR_NOT_FOUND, "/none");
    expect_refused(p, "open", -ERR_DENIED, "chmod");
    expect_refused(p, "shared", -ERR_DENIED, "chmod");
    expect_refused(p, "link", -ERR_DENIED, "link");
    expect_refused(p, "empty", -ERR_INVALID, "empty");
    expect_refused(p, "big", -ERR_TOO_LARGE, "big");
    expect_refused(p, "huge", -ERR_TOO_LARGE, "huge");
    expect_refused(p, ".", -ERR_INVALID, "not a regular file");
    struct buf got;
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(secret_from_file(p->dir, "group", &got, &em), 0);
    buf_wipe(&got);
    assert_int_equal(chmod(p->dir, 0770), 0);
    expect_refused(p, "group", -ERR_DENIED, "chmod go-w");
    free(link);
    free(path);
    free(big);
}

static int may_go(const struct place *p, const char *target, bool elsewhere)
{
    struct errmsg em = ERRMSG_INIT;
    return secret_file_is_for(p->dir, "desk9",
                              &(struct secret_question){.target = blob_str(target),
                                                        .resource_id = blob_str("id-1"),
                                                        .elsewhere = elsewhere},
                              &em);
}

static void test_a_list_beside_a_secret_says_what_it_is_for(void **state)
{
    const struct place *p = *state;
    assert_int_equal(chmod(p->dir, 0700), 0);
    assert_int_equal(may_go(p, "10.0.0.5:80", false), 0);
    assert_int_equal(may_go(p, "10.0.0.5:80", true), -ERR_DENIED);
    free(put(p, "desk9.for", blob_str("10.0.0.5:80\r\n10.0.0.6:80"), 0600));
    assert_int_equal(may_go(p, "10.0.0.5:80", true), 0);
    assert_int_equal(may_go(p, "10.0.0.6:80", true), 0);
    assert_int_equal(may_go(p, "10.0.0.6:8", false), -ERR_DENIED);
    assert_int_equal(may_go(p, "", false), -ERR_DENIED);
    free(put(p, "desk9.for", blob_str("id-1\n"), 0600));
    assert_int_equal(may_go(p, "10.0.0.7:80", true), 0);
    free(put(p, "desk9.for", blob_str("10.0.0.5:80\n"), 0666));
    assert_int_equal(may_go(p, "10.0.0.5:80", false), -ERR_DENIED); /* others could write it */
}

static void test_the_client_secret_of_a_provider_goes_only_to_listed_targets(void **state)
{
    const struct place *p = *state;
    const struct secret_question q = {.target = blob_str("10.0.0.5:80"),
                                      .resource_id = blob_str("id-1")};
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(chmod(p->dir, 0700), 0);
    assert_int_equal(secret_file_is_for(p->dir, "idp-corp", &q, &em), -ERR_DENIED);
    free(put(p, "idp-corp.for", q.target, 0600));
    assert_int_equal(secret_file_is_for(p->dir, "idp-corp", &q, &em), 0);
}

static void test_a_program_is_asked_and_its_answer_taken(void **state)
{
    static const struct {
        const char *script;
        int want;
        const char *say; /* the secret; or part of why */
    } cases[] = {
        {"read -r q; [ \"$q\" = '{\"name\":\"x\"}' ] && printf '%s' '{\"secret\": "
         "\"p\\u00e4ss\\n\"}'",
         0, "p\xc3\xa4ss\n"},
        {"echo '{\"ttl\":\"1h\",\"secret\":\"s\"}'; echo it says s >&2", 0, "s"}, /* does not ask */
        {"echo '{\"error\": \"no such desk\"}'", -ERR_NOT_FOUND, "no such desk"},
        {"echo '{\"secret\": \"s\"}'; exit 3", -ERR_IO, "exited with code 3"},
        {"head -c 200000 /dev/zero >&2 && echo '{\"secret\": \"s\"}'", 0, "s"}, /* talks much */
        {"printf '{\"error\": \"%0300d\"}' 7", -ERR_NOT_FOUND, "00007"},
        {"echo s", -ERR_MALFORMED, "JSON"},
        {"", -ERR_MALFORMED, "JSON"},
        {"exec sleep 60", -ERR_TIMEOUT, "within 500 ms"},
        {"sleep 60 & echo '{\"secret\": \"s\"}'", 0,
         "s"}, /* what it leaves behind holds up nobody */
        {"while :; do echo 0123456789012345678901234567890123456789; done", -ERR_TOO_LARGE,
         "more than"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct buf got;
        struct errmsg em = ERRMSG_INIT;
        char *text = xasprintf("#!/bin/sh\n%s\n", cases[i].script);
        char *path = put(*state, "program", blob_str(text), 0700);
        const struct secret_run run = {.program = path,
                                       .question = blob_str("{\"name\":\"x\"}\n"),
                                       .timeout_ms = cases[i].want == -ERR_TIMEOUT ? 500 : 30000};
        int rc = secret_from_program(&run, &got, &em);
        if (rc != cases[i].want ||
            (rc == 0 ? !blob_equal(buf_blob(&got), blob_str(cases[i].say))
                     : got.len != 0 || strstr(em.text, cases[i].say) == NULL)) {
            fail_msg("%s: %d %s", cases[i].script, rc, em.text);
        }
        buf_wipe(&got);
        free(path);
        free(text);
    }
}

static void test_a_program_that_nobody_waits_for_ends(void **state)
{
    struct buf got;
    struct errmsg em = ERRMSG_INIT;
    atomic_bool cancelled = true;
    char *path = put(*state, "program", blob_str("#!/bin/sh\nexec sleep 60\n"), 0700);
    const struct secret_run run = {.program = path, .timeout_ms = 60000, .cancelled = &cancelled};
    assert_int_equal(secret_from_program(&run, &got, &em), -ERR_CANCELED);
    buf_wipe(&got);
    free(path);
}

static void test_a_program_that_is_not_there_is_named(void **state)
{
    (void)state;
    struct buf got;
    struct errmsg em = ERRMSG_INIT;
    const struct secret_run run = {.program = "/nowhere/ask", .timeout_ms = 1000};
    assert_int_equal(secret_from_program(&run, &got, &em), -ERR_NOT_FOUND);
    assert_non_null(strstr(em.text, "/nowhere/ask"));
    buf_wipe(&got);
}

static void test_an_answer_is_one_object_with_one_of_the_two(void **state)
{
    (void)state;
    static const struct {
        const char *json, *secret, *error; /* both NULL: refused */
    } cases[] = {
        {" { \"secret\" : \"a\\\"\\\\\\/\\t\" } \r\n", "a\"\\/\t", ""},
        {"{\"secret\":\"\\ud83d\\ude00\"}", "\xf0\x9f\x98\x80", ""},
        {"{\"error\":\"gone\"}", "", "gone"},
        {"{\"secret\":\"\\ud83d\"}", NULL, NULL},
        {"{\"secret\":\"a\\u0000\"}", NULL, NULL},
        {"{\"secret\":\"a\",\"secret\":\"b\"}", NULL, NULL},
        {"{\"secret\":\"a\",\"error\":\"b\"}", NULL, NULL},
        {"{\"secret\":\"\"}", NULL, NULL},
        {"{\"secret\":5}", NULL, NULL},
        {"{\"secret\":\"a\"", NULL, NULL},
        {"{\"secret\":\"a\"}x", NULL, NULL},
        {"{\"secret\":\"a\nb\"}", NULL, NULL},
        {"{}", NULL, NULL},
        {"[]", NULL, NULL},
        {"\"a\"", NULL, NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct buf secret;
        struct buf error;
        buf_init(&secret, SECRET_MAX_BYTES);
        buf_init(&error, 128);
        int rc = secret_read_answer(blob_str(cases[i].json), &secret, &error, NULL);
        if (cases[i].secret == NULL
                ? rc != -ERR_MALFORMED
                : rc != 0 || !blob_equal(buf_blob(&secret), blob_str(cases[i].secret)) ||
                      !blob_equal(buf_blob(&error), blob_str(cases[i].error))) {
            fail_msg("%s: %d", cases[i].json, rc);
        }
        buf_wipe(&secret);
        buf_fini(&error);
    }
}

struct answer {
    int rc;
    char secret[32], ca[32];
    struct errmsg em;
    struct secret_ask *ask;
};

static void on_answer(void *data, int rc, struct blob secret, const struct errmsg *em)
{
    struct answer *a = data;
    a->rc = rc;
    a->em = *em;
    text_copy(a->secret, sizeof a->secret, secret);
    text_copy(a->ca, sizeof a->ca, secret_ca(a->ask));
}

static void ask_pod(const struct secret_source *from, const char *protocol, const char *target,
                    struct answer *ret)
{
    uv_loop_t loop;
    const struct secret_question q = {.credential = blob_str("pod:serviceaccount"),
                                      .protocol = blob_str(protocol),
                                      .target = blob_str(target),
                                      .with_ca = true};
    assert_int_equal(uv_loop_init(&loop), 0);
    ret->ask = secret_ask(&loop, from, &q, on_answer, ret);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_the_token_of_a_pod_goes_only_to_its_own_api_server(void **state)
{
    static const char api_server[] = "kubernetes.default.svc:443";
    static const char *const others[][2] = {{"http", api_server},
                                            {"wireguard", api_server},
                                            {"vnc", api_server},
                                            {"kubernetes", "kubernetes.default.svc:4430"},
                                            {"kubernetes", "kubernetes.default.svc.example:443"},
                                            {"kubernetes", "localhost"}};
    const struct place *p = *state;
    const struct secret_source pod = {.dir = p->dir, .pod_dir = p->dir};
    struct answer a;
    char *link = path_join(p->dir, "token");
    assert_int_equal(chmod(p->dir, 01777), 0);
    assert_int_equal(symlink("current", link), 0);
    free(link);
    free(put(p, "current", blob_str("first"), 0644));
    free(put(p, "serviceaccount.ca", blob_str("another CA"), 0644));

    ask_pod(&pod, "kubernetes", api_server, &a);
    assert_int_equal(a.rc, -ERR_NOT_FOUND);
    assert_non_null(strstr(a.em.text, "ca.crt"));
    assert_string_equal(a.secret, "");

    free(put(p, "ca.crt", blob_str("the CA\n"), 0644));
    ask_pod(&pod, "kubernetes", api_server, &a);
    assert_int_equal(a.rc, 0);
    assert_string_equal(a.secret, "first");
    assert_string_equal(a.ca, "the CA");

    free(put(p, "current", blob_str("second"), 0644));
    ask_pod(&pod, "kubernetes", api_server, &a);
    assert_string_equal(a.secret, "second");

    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        ask_pod(&pod, others[i][0], others[i][1], &a);
        assert_int_equal(a.rc, -ERR_DENIED);
        assert_string_equal(a.secret, "");
    }
    ask_pod(&(struct secret_source){.dir = p->dir}, "kubernetes", api_server, &a);
    assert_int_equal(a.rc, -ERR_DENIED);
    assert_non_null(strstr(a.em.text, "--pod-service-account"));
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        T(test_a_file_as_people_save_it_holds_the_same_secret),
        T(test_a_file_that_others_could_read_or_choose_is_refused),
        T(test_a_list_beside_a_secret_says_what_it_is_for),
        T(test_the_client_secret_of_a_provider_goes_only_to_listed_targets),
        T(test_the_token_of_a_pod_goes_only_to_its_own_api_server),
        T(test_a_program_is_asked_and_its_answer_taken),
        T(test_a_program_that_nobody_waits_for_ends),
        cmocka_unit_test(test_a_program_that_is_not_there_is_named),
        cmocka_unit_test(test_an_answer_is_one_object_with_one_of_the_two),
    };
    (void)signal(SIGPIPE,
                 SIG_IGN); /* as in a node: some programs end without hearing the question */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
