/* Which files count as packages, and where the install script sends new hosts. */
#include "authority/nouns/deployment/release_for_hosts.h"
#include "lib/fsm_fixture.h"
#include "node/install/install_script.h"

#include <string.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* after the four above */
#include <cmocka.h>

#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"

static void a_name_gives_the_version_and_the_system(void **state)
{
    static const char *const cases[][3] = {
        {"rap-0.3.0-linux-amd64.tar.gz", "0.3.0", "linux-amd64"},
        {"rap-0.3.0~git1.ab-linux-arm64.rpm", "0.3.0~git1.ab", "linux-arm64.rpm"},
        {"rap-1.0-rc1-linux-arm64.deb", "1.0-rc1", "linux-arm64.deb"},
        {"rap_0.3.0+deb12_amd64.deb", "0.3.0", "debian12-amd64.deb"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct package_name p;
        assert_true(package_name_parse(blob_str(cases[i][0]), &p));
        assert_int_equal(p.kind, PACKAGE_SERVER);
        assert_string_equal(p.version, cases[i][1]);
        assert_string_equal(p.system, cases[i][2]);
    }
}

static void a_client_is_not_a_server_package(void **state)
{
    static const char *const cases[][3] = {
        {"rap-client_0.3.0~git1.ab+deb13_arm64.deb", "0.3.0~git1.ab", "debian13-arm64.deb"},
        {"rap-client-x86_64.tar.gz", "unknown", "linux-amd64.tar.gz"},
        {"rap-0.3.0-windows-amd64.zip", "0.3.0", "windows-amd64.zip"},
        {"rap-0.3.0-macos-arm64.tar.gz", "0.3.0", "macos-arm64.tar.gz"}};
    struct package_name p;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_true(package_name_parse(blob_str(cases[i][0]), &p));
        assert_int_equal(p.kind, PACKAGE_CLIENT);
        assert_string_equal(p.version, cases[i][1]);
        assert_string_equal(p.system, cases[i][2]);
    }
    assert_false(package_name_of_release(blob_str("1"), blob_str("windows-amd64.zip"), &p));
}

static void other_files_and_names_with_shell_syntax_are_not_packages(void **state)
{
    static const char *const names[] = {"",
                                        "rap-",
                                        "rap-client-0.3.0-linux-amd64.tar.gz",
                                        "rap-workspace_0.3.0+deb12_amd64.deb",
                                        "raptest-0.3.0-windows-amd64.zip",
                                        "rap-0.3.0-image.tar",
                                        "rap-0.3.0.tar.gz",
                                        "rap-0.3.0-linux-riscv64.deb",
                                        "rap-0.3.0-linux-amd64.deb.part",
                                        "rap_0.3.0_amd64.deb",
                                        "rap_0.3.0+deb_amd64.deb",
                                        "rap-1'$(id)'-linux-amd64.deb",
                                        "rap-1 2-linux-amd64.deb",
                                        "rap-1/../2-linux-amd64.deb",
                                        "rap-1*-linux-amd64.deb",
                                        "rap-1\n-linux-amd64.deb"};
    struct package_name p;
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        assert_false(package_name_parse(blob_str(names[i]), &p));
    }
    assert_false(package_name_of_release(blob_str("1;id"), blob_str("linux-amd64"), &p));
    assert_false(package_name_of_release(blob_str("1"), blob_str("debian12-amd64"), &p));
    assert_true(package_name_of_release(blob_str("v2"), blob_str("linux-amd64"), &p));
    assert_string_equal(p.file, "rap-v2-linux-amd64.tar.gz");
}

static void a_sums_file_yields_only_its_packages(void **state)
{
    struct blob sums = blob_str(ZEROS "  rap.spdx.json\n" ZEROS "  ./rap-1-linux-amd64.rpm\r\n\n"
                                      "00  rap-2-linux-amd64.rpm\n" ZEROS
                                      " *rap-3-linux-arm64.deb");
    struct package_name p;
    uint8_t sha256[PACKAGE_HASH_BYTES];
    (void)state;
    assert_true(package_sums_next(&sums, &p, sha256));
    assert_string_equal(p.file, "rap-1-linux-amd64.rpm");
    assert_true(package_sums_next(&sums, &p, sha256));
    assert_string_equal(p.file, "rap-3-linux-arm64.deb");
    assert_false(package_sums_next(&sums, &p, sha256));
}

static void a_snapshot_is_older_than_its_release(void **state)
{
    static const char *const rising[] = {"0.2.0", "0.3.0~git9.f", "0.3.0~git10.a", "0.3.0",
                                         "0.10.0"};
    (void)state;
    for (size_t i = 1; i < ARRAY_SIZE(rising); i++) {
        assert_true(package_version_compare(rising[i - 1], rising[i]) < 0);
        assert_true(package_version_compare(rising[i], rising[i - 1]) > 0);
    }
}

static void hosts_get_the_address_at_which_they_reach_the_listener(void **state)
{
    static const struct {
        struct install_listeners listeners;
        const char *address; /* NULL: there is none */
    } cases[] = {{{"192.0.2.1:7443", "192.0.2.1:7400", "192.0.2.1:7400"}, "192.0.2.1:7443"},
                 {{"192.0.2.2:443", "192.0.2.1:7400", "192.0.2.1:7400"}, "192.0.2.2:443"},
                 {{"10.0.0.1:7443", "10.0.0.1:7400", "a1.example.com:7400"}, "a1.example.com:7443"},
                 {{"0.0.0.0:7443", "0.0.0.0:7400", "192.0.2.1:7400"}, "192.0.2.1:7443"},
                 {{"[::]:7443", "[::]:7400", "[2001:db8::1]:7400"}, "[2001:db8::1]:7443"},
                 {{"127.0.0.1:7443", "127.0.0.1:7400", "127.0.0.1:7400"}, "127.0.0.1:7443"},
                 {{"127.0.0.1:7443", "192.0.2.1:7400", "192.0.2.1:7400"}, NULL},
                 {{"0.0.0.0:7443", "[::]:7400", "[2001:db8::1]:7400"}, NULL},
                 {{"0.0.0.0:7443", "0.0.0.0:7400", ""}, NULL},
                 {{"0.0.0.0:7443", "0.0.0.0:7400", "a'b:7400"}, NULL}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char address[HOSTPORT_MAX + 1];
        struct errmsg em = ERRMSG_INIT;
        const int rc = install_address(&cases[i].listeners, address, &em);
        assert_int_equal(rc, cases[i].address == NULL ? -ERR_UNREACHABLE : 0);
        if (cases[i].address != NULL) {
            assert_string_equal(address, cases[i].address);
        }
    }
}

static void a_setting_stays_text_in_the_script(void **state)
{
    static const struct package_list none = {.count = 0};
    const struct install_script s = {.address = "[::1]:7443",
                                     .pin = "sha256//x",
                                     .cluster_id = "id",
                                     .mirror = "http://m/';id;'@PACKAGES@",
                                     .packages = &none};
    struct buf out;
    (void)state;
    buf_init(&out, 1u << 16);
    install_script_write(&s, &out);
    assert_non_null(strstr(buf_cstr(&out), "mirror='http://m/'\\'';id;'\\''@PACKAGES@'\n"));
    buf_clear(&out);
    install_command_write(&s, &out);
    assert_non_null(strstr(buf_cstr(&out), " --connect-to \"::[::1]:7443\" "));
    buf_fini(&out);
}

static void a_cluster_without_releases_offers_none(void **state)
{
    static const uint8_t sha256[PACKAGE_HASH_BYTES];
    struct fsm_world w;
    struct buf out;
    (void)state;
    fsm_world_init(&w);
    buf_init(&out, 1024);
    fsm_world_raise(&w);
    assert_int_equal(release_for_hosts(w.fsm, 1, 2, &out), -ERR_NOT_FOUND);
    assert_false(release_blocks(w.fsm, "1.0", blob_of(sha256, sizeof sha256)));
    buf_fini(&out);
    fsm_world_fini(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_gives_the_version_and_the_system),
        cmocka_unit_test(a_client_is_not_a_server_package),
        cmocka_unit_test(other_files_and_names_with_shell_syntax_are_not_packages),
        cmocka_unit_test(a_sums_file_yields_only_its_packages),
        cmocka_unit_test(a_snapshot_is_older_than_its_release),
        cmocka_unit_test(hosts_get_the_address_at_which_they_reach_the_listener),
        cmocka_unit_test(a_setting_stays_text_in_the_script),
        cmocka_unit_test(a_cluster_without_releases_offers_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
