/* `rap kubeconfig --merge` changes nothing but its own entries. */
#include "admin/cli/access/kubeconfig_files.h"
#include "base/file.h"
#include "base/os/files.h"
#include "lib/temp_dir.h"

#include <sys/stat.h>
#include <unistd.h>

#include <setjmp.h>
#include <cmocka.h>

#define HEAD "apiVersion: v1\nkind: Config\n"
#define CLUSTER "- name: k1.rap\n  cluster:\n    server: http://k1.rap:6443\n"
#define JSON_CLUSTER "{\"name\": \"k1.rap\", \"cluster\": {\"server\": \"http://k1.rap:6443\"}}"
#define USERS "users:\n- name: k1.rap\n  user: {}\n"
#define CONTEXT "- name: k1.rap\n  context:\n    cluster: k1.rap\n    user: k1.rap\n"
#define NEW_FILE HEAD "clusters:\n" CLUSTER USERS "contexts:\n" CONTEXT "current-context: k1.rap\n"

static const struct kube_target k1 = {.name = "k1.rap", .server = "http://k1.rap:6443"};

static void test_a_cluster_is_added_in_the_style_of_the_file(void **state)
{
    (void)state;
    static const struct {
        const char *before, *after;
    } cases[] = {
        {"", HEAD "clusters:\n" CLUSTER},
        {"# empty", "# empty\n" HEAD "clusters:\n" CLUSTER},
        {"clusters: null\nb: 1\n", "clusters:\n" CLUSTER "b: 1\n"},
        {"clusters: []\n", "clusters:\n" CLUSTER},
        {"clusters:\nb: 1\n", "clusters:\n" CLUSTER "b: 1\n"},
        {"---\nclusters:\n- name: \xc3\xa4 # mine\n\n# users\nb: 1\n...\n",
         "---\nclusters:\n- name: \xc3\xa4 # mine\n" CLUSTER "\n# users\nb: 1\n...\n"},
        {"clusters: &all\n  -\n    name: |\n      a\nb: *all",
         "clusters: &all\n  -\n    name: |\n      a\n  - name: k1.rap\n    cluster:\n      server: "
         "http://k1.rap:6443\nb: *all"},
        {"\xef\xbb\xbf"
         "clusters:\r\n- {}\r\n",
         "clusters:\r\n- {}\r\n- name: k1.rap\r\n  cluster:\r\n    server: http://k1.rap:6443\r\n"},
        {"{}", "{\"clusters\": [" JSON_CLUSTER "]}"},
        {"{\n\t\"clusters\": [\n\t\t{}\n\t]\n}\n",
         "{\n\t\"clusters\": [\n\t\t{}, " JSON_CLUSTER "\n\t]\n}\n"},
        {"{\"clusters\":null}", "{\"clusters\": [" JSON_CLUSTER "]}"},
        {"clusters:\n- cluster:\n    proxy-url: http://127.0.0.1:1\n    server: "
         "http://k1.rap:6443\n  name: k1.rap\n- a\n",
         "clusters:\n" CLUSTER "- a\n"},
        {"clusters: [{name: k1.rap, cluster: {server: 'http://k1.rap:6443', a: b}}]",
         "clusters: [{name: k1.rap, cluster: {server: 'http://k1.rap:6443', a: b}}]"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct kubeconfig k;
        struct buf out;
        buf_init(&out, SIZE_MAX);
        assert_int_equal(kubeconfig_parse("f", blob_str(cases[i].before), &k, &em), 0);
        assert_int_equal(kubeconfig_set(&k, KUBE_CLUSTERS, &k1), 0);
        kubeconfig_put(&k, &out);
        assert_string_equal(buf_cstr(&out), cases[i].after);
        kubeconfig_fini(&k);
        buf_fini(&out);
    }
}

/* --- files --- */

static int enter_new_home(void **state)
{
    char name[] = TEST_TEMP_DIR "/rap-kubeconfig-XXXXXX";
    char *dir = *state = mkdtemp(name) == NULL ? NULL : os_realpath(name);
    return dir == NULL || chdir(dir) != 0 || setenv("HOME", dir, 1) != 0 ||
           unsetenv("KUBECONFIG") != 0;
}

static int remove_home(void **state)
{
    const int rc = chdir("..") != 0 || os_remove_tree(*state) != 0;
    free(*state);
    return rc;
}

static void put_file(const char *path, const char *text)
{
    assert_int_equal(file_write_atomic(path, blob_str(text), 0640, NULL), 0);
}

static void expect_file(const char *path, const char *text, unsigned mode)
{
    struct buf read;
    struct stat st;
    buf_init(&read, SIZE_MAX);
    assert_int_equal(file_read(path, &read, NULL), 0);
    assert_string_equal(buf_cstr(&read), text);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, mode);
    buf_fini(&read);
}

static void count_file(void *data, const char *path)
{
    (void)path;
    (*(int *)data)++;
}

/* Returns the number of files written, or the error. */
static int merge(bool overwrite, struct errmsg *em)
{
    int written = 0;
    const int rc = kubeconfig_merge(&(struct kube_merge){.targets = &k1,
                                                         .count = 1,
                                                         .overwrite = overwrite,
                                                         .data = &written,
                                                         .written = count_file},
                                    em);
    return rc != 0 ? rc : written;
}

static void test_a_new_file_is_private_and_a_second_merge_writes_nothing(void **state)
{
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    assert_int_equal(merge(false, &em), 1);
    expect_file(".kube/config", NEW_FILE, 0600);
    assert_int_equal(merge(false, &em), 0);
}

static void test_each_entry_stays_in_its_file_and_a_link_stays_a_link(void **state)
{
#define SECOND "current-context: other\ncontexts:\n" CONTEXT "    namespace: mine\nclusters:\n"
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    struct stat st;
    put_file("first", HEAD);
    put_file("second", SECOND "- {name: k1.rap, cluster: {server: 'http://k1.rap:443'}}\n");
    assert_int_equal(symlink("first", "link"), 0);
    assert_int_equal(setenv("KUBECONFIG", "missing::link:second:link", 1), 0);
    assert_int_equal(merge(false, &em), 2);
    expect_file("first", HEAD USERS, 0640);
    expect_file("second", SECOND CLUSTER, 0640);
    assert_true(lstat("link", &st) == 0 && S_ISLNK(st.st_mode));
    assert_false(file_exists("missing"));
}

static void test_a_foreign_entry_is_replaced_only_on_request(void **state)
{
#define FOREIGN "contexts:\n- name: k1.rap\n  context: {cluster: production}\n"
    (void)state;
    struct errmsg em = ERRMSG_INIT;
    put_file("config", FOREIGN);
    assert_int_equal(setenv("KUBECONFIG", "config", 1), 0);
    assert_int_equal(merge(false, &em), -ERR_NAME_TAKEN);
    expect_file("config", FOREIGN, 0640);
    assert_int_equal(merge(true, &em), 1);
    expect_file("config", "contexts:\n" CONTEXT "clusters:\n" CLUSTER USERS, 0640);
}

static void test_nothing_is_written_if_a_file_is_invalid_or_locked(void **state)
{
    (void)state;
    static const struct {
        const char *path, *text, *message;
    } cases[] = {
        {"second", "a: 1\nb: 'open\n", "second:2: unterminated quote"},
        {"second", "kind: Pod\n", "second:1: this is not a kubeconfig file"},
        {"second", "users: none\n", "second:1: users must be a list"},
        {"second", "a: 1\n---\nb: 2\n", "only one YAML document"},
        {"first.lock", "", "another program is editing first"},
    };
    put_file("first", HEAD);
    assert_int_equal(setenv("KUBECONFIG", "first:second", 1), 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        put_file(cases[i].path, cases[i].text);
        assert_true(merge(false, &em) < 0);
        assert_non_null(strstr(em.text, cases[i].message));
        expect_file("first", HEAD, 0640);
    }
    assert_true(file_exists("first.lock"));
}

int main(void)
{
#define IN_NEW_HOME(test) cmocka_unit_test_setup_teardown(test, enter_new_home, remove_home)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cluster_is_added_in_the_style_of_the_file),
        IN_NEW_HOME(test_a_new_file_is_private_and_a_second_merge_writes_nothing),
        IN_NEW_HOME(test_each_entry_stays_in_its_file_and_a_link_stays_a_link),
        IN_NEW_HOME(test_a_foreign_entry_is_replaced_only_on_request),
        IN_NEW_HOME(test_nothing_is_written_if_a_file_is_invalid_or_locked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
