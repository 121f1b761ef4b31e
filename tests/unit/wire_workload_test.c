/* Manifests of workloads: what they mean, and what is refused. */
#include "wire/messages/workload_msg.h"
#include "wire/workload_spec.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

static void test_whole_manifest_is_read(void **state)
{
    struct workload_spec s;
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    assert_int_equal(
        workload_spec_parse(
            blob_str(
                "{\"run\": [\"/bin/x\", \"a b\", \"\\u00e9\"], \"env\": [\"A=1=2\"], \"user\": "
                "\"www-data\", \"dir\": \"/srv\", \"restart\": \"on-failure\", \"stop_signal\": "
                "\"SIGINT\", \"stop_timeout\": \"3s\", \"ready\": \"http://127.0.0.1:80/up\", "
                "\"alive\": [\"/bin/true\"], \"probe_every\": \"2s\", \"probe_failures\": \"5\", "
                "\"limits_memory\": \"64MiB\", \"limits_cpu\": \"150%\", \"limits_files\": \"9\"}"),
            &s, NULL, &em),
        0);
    assert_string_equal(s.run[1], "a b");
    assert_string_equal(s.run[2], "\xc3\xa9");
    assert_null(s.run[3]);
    assert_string_equal(s.env[0], "A=1=2");
    assert_string_equal(s.user, "www-data");
    assert_int_equal(s.restart, RESTART_ON_FAILURE);
    assert_int_equal(s.stop_signal, SIGINT);
    assert_int_equal(s.stop_ms, 3000);
    assert_int_equal(s.ready.kind, PROBE_HTTP);
    assert_int_equal(s.ready.port, 80);
    assert_string_equal(s.ready.path, "/up");
    assert_int_equal(s.alive.kind, PROBE_RUN);
    assert_int_equal(s.probe_every_ms, 2000);
    assert_int_equal(s.probe_failures, 5);
    assert_true(s.memory_bytes == 64u << 20);
    assert_true(s.cpu_percent == 150 && s.files == 9 && s.processes == 0);
    workload_spec_fini(&s);
}

static void test_what_is_wrong_is_named(void **state)
{
    static const struct {
        const char *manifest, *field, *text;
    } rows[] = {
        {"", "", "needs run or image"},
        {"[]", "", "not a valid, unambiguous JSON object"},
        {"{}", "", "needs run or image"},
        {"{\"run\": []}", "run", "empty"},
        {"{\"run\": \"x\"}", "run", "list"},
        {"{\"run\": [\"\"]}", "run", "must begin with a program"},
        {"{\"run\": [\"x\"], \"run\": [\"y\"]}", "run", "twice"},
        {"{\"run\": [\"x\"], \"privileged\": \"yes\"}", "", "privileges must be listed"},
        {"{\"run\": [\"x\"], \"privileges\": [\"all\"]}", "privileges", "only to containers"},
        {"{\"image\": \"x\", \"privileges\": [\"--pid=host\"]}", "privileges", "such as NET_ADMIN"},
        {"{\"image\": \"x\", \"privileges\": [\"/dev/../etc\"]}", "privileges",
         "such as NET_ADMIN"},
        {"{\"image\": \"x\", \"privileges\": [\"/etc\"]}", "privileges", "such as NET_ADMIN"},
        {"{\"image\": \"x\", \"privileges\": \"all\"}", "privileges", "list"},
        {"{\"run\": [\"x\"], \"limits_memory\": 5}", "limits_memory", "quoted string"},
        {"{\"run\": [\"x\"], \"limits_memory\": \"99999999T\"}", "limits_memory", "such as 256M"},
        {"{\"run\": [\"x\"], \"limits_cpu\": \"2\"}", "limits_cpu", "50%"},
        {"{\"run\": [\"x\"], \"env\": [\"=1\"]}", "env", "a name and a value"},
        {"{\"run\": [\"x\"], \"dir\": \"www\"}", "dir", "absolute path"},
        {"{\"run\": [\"x\"], \"user\": \"a:b\"}", "user", "name of a Unix account"},
        {"{\"run\": [\"x\"], \"restart\": \"no\"}", "restart", "always"},
        {"{\"run\": [\"x\"], \"stop_signal\": \"STOP\"}", "stop_signal", "TERM"},
        {"{\"run\": [\"x\"], \"stop_timeout\": \"1h\"}", "stop_timeout", "600s"},
        {"{\"image\": \"--privileged\"}", "image", "such as"},
        {"{\"image\": \"x\", \"writes\": []}", "writes", "only to native programs"},
        {"{\"run\": [\"x\"], \"writes\": [\"srv\"]}", "writes", "absolute paths"},
        {"{\"image\": \"a b\"}", "image", "such as"},
        {"{\"run\": [\"x\"], \"entrypoint\": [\"y\"]}", "entrypoint", "only to containers"},
        {"{\"run\": [\"x\"], \"pull\": \"always\"}", "pull", "only to containers"},
        {"{\"image\": \"x\", \"pull\": \"daily\"}", "pull", "missing, always or never"},
        {"{\"image\": \"x\", \"user\": \"1000:\"}", "user", "USER:GROUP"},
        {"{\"run\": [\"x\"], \"mounts\": [\"/a:/b\"]}", "mounts", "only to containers"},
        {"{\"image\": \"x\", \"mounts\": [\"volume:/b\"]}", "mounts", "absolute"},
        {"{\"image\": \"x\", \"mounts\": [\"/a:/b:z\"]}", "mounts", "absolute"},
        {"{\"image\": \"x\", \"mounts\": [\"/a/../etc:/b\"]}", "mounts", "absolute"},
        {"{\"image\": \"x\", \"files\": [\"/a,src=/etc\"]}", "files", "invalid file name"},
        {"{\"run\": [\"x\"], \"files\": [\"/etc/a=b\"]}", "files", "invalid file name"},
        {"{\"run\": [\"x\"], \"files\": [\"a\"]}", "files", "their content"},
        {"{\"image\": \"x\", \"files\": [\"/a=b\"], \"secrets\": [\"/a=b\"]}", "files", "twice"},
        {"{\"run\": [\"x\"], \"secrets\": [\"a=../../desk1\"]}", "secrets", "invalid secret name"},
        {"{\"run\": [\"x\"], \"secrets\": [\"..=a\"]}", "secrets", "invalid file name"},
        {"{\"run\": [\"x\"], \"secret_env\": [\"A=../b\"]}", "secret_env", "invalid secret name"},
        {"{\"run\": [\"x\"], \"secret_env\": [\"A*=b\"]}", "secret_env", "variable names"},
        {"{\"run\": [\"x\"], \"secret_env\": [\"A=b\"], \"env\": [\"A=c\"]}", "secret_env",
         "twice"},
        {"{\"run\": [\"x\"], \"start_timeout\": \"5m\"}", "start_timeout", "requires a `ready`"},
        /* A node calls nobody but itself. */
        {"{\"run\": [\"x\"], \"ready\": \"http://192.0.2.1:80/\"}", "ready", "127.0.0.1"},
        {"{\"run\": [\"x\"], \"ready\": \"http://127.0.0.1:80@192.0.2.1/\"}", "ready", "127.0.0.1"},
        {"{\"run\": [\"x\"], \"ready\": \"http://127.0.0.1:80/ HTTP/1.1\\r\\nX: y\"}", "ready", ""},
        {"{\"run\": [\"x\"], \"alive\": \"tcp://127.0.0.1:70000\"}", "alive", "127.0.0.1"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct workload_spec s;
        struct errmsg em = ERRMSG_INIT;
        const char *field = NULL;
        int rc = workload_spec_parse(blob_str(rows[i].manifest), &s, &field, &em);
        if (rc != -ERR_INVALID || strcmp(field, rows[i].field) != 0 ||
            strstr(em.text, rows[i].text) == NULL) {
            fail_msg("%s: rc %d, %s, \"%s\"", rows[i].manifest, rc, field, em.text);
        }
    }
}

static void test_whoever_asks_for_privileges_waits_whatever_else_it_says(void **state)
{
    (void)state;
    assert_true(workload_asks_privileges(
        blob_str("{\"image\": \"x\", \"privileges\": [\"NET_ADMIN\", \"/dev/net/tun\"]}")));
    /* Of a later release, or in two ways: nobody runs that without a look. */
    assert_true(workload_asks_privileges(blob_str("{\"privileges\": {\"some\": 1}}")));
    assert_true(workload_asks_privileges(blob_str("{\"privileges\": [], \"privileges\": null}")));
    assert_false(workload_asks_privileges(blob_str("{\"image\": \"privileges\"}")));
}

static void test_texts_come_back_from_json(void **state)
{
    struct buf json;
    struct workload_spec s;
    const char *text = "a \"b\" \\ \n \x7f \xe2\x82\xac";
    (void)state;
    buf_init(&json, 1024);
    buf_add_str(&json, "{\"run\":[");
    workload_put_text(&json, text);
    buf_add_str(&json, "]}");
    assert_int_equal(workload_spec_parse(buf_blob(&json), &s, NULL, NULL), 0);
    assert_string_equal(s.run[0], text);
    workload_spec_fini(&s);
    buf_fini(&json);
}

static void test_only_ready_may_be_said_by_the_program(void **state)
{
    struct workload_spec s;
    struct errmsg em = ERRMSG_INIT;
    const char *field;
    (void)state;
    assert_int_equal(
        workload_spec_parse(blob_str("{\"run\": [\"x\"], \"ready\": \"notify\"}"), &s, NULL, &em),
        0);
    assert_int_equal(s.ready.kind, PROBE_NOTIFY);
    workload_spec_fini(&s);
    assert_int_equal(
        workload_spec_parse(blob_str("{\"run\": [\"x\"], \"alive\": \"notify\"}"), &s, &field, &em),
        -ERR_INVALID);
    assert_string_equal(field, "alive");
    assert_int_equal(
        workload_spec_parse(blob_str("{\"image\": \"x\", \"ready\": \"notify\"}"), &s, &field, &em),
        -ERR_INVALID);
    assert_string_equal(field, "ready");
}

static void test_states_have_words(void **state)
{
    (void)state;
    assert_string_equal(workload_state_word(WORKLOAD_FAILED), "failed");
    assert_null(workload_state_word(99));
    assert_null(workload_state_word(0));
    assert_string_equal(workload_exit_word(WORKLOAD_EXIT_MEMORY), "out of memory");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_whole_manifest_is_read),
        cmocka_unit_test(test_what_is_wrong_is_named),
        cmocka_unit_test(test_whoever_asks_for_privileges_waits_whatever_else_it_says),
        cmocka_unit_test(test_texts_come_back_from_json),
        cmocka_unit_test(test_only_ready_may_be_said_by_the_program),
        cmocka_unit_test(test_states_have_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
