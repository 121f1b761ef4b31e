/* Files that partners send for a tunnel of WireGuard, as people get and save them. */
#include "admin/cli/vpn/vpn_file.h"

#include <setjmp.h>
#include <unistd.h>

#include <cmocka.h>

#define KEY "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaQ="

static int read_file(const char *text, size_t len, const char *network, struct vpn_file *ret,
                     struct errmsg *em)
{
    char path[] = "/tmp/rap-vpn-file-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0 && write(fd, text, len) == (ssize_t)len && close(fd) == 0);
    int rc = vpn_file_read(path, network, ret, em);
    assert_int_equal(unlink(path), 0);
    return rc;
}

static void test_networks_are_those_that_wg_would_lead_to(void **state)
{
    static const struct {
        const char *allowed, *asked, *network, *peers; /* peers NULL: refused, network says why */
    } cases[] = {
        {"10.50.0.0/16", NULL, "10.50.0.0/16", "10.50.0.0/16"},
        {"10.50.0.1/16", NULL, "10.50.0.0/16", "10.50.0.0/16"},
        {"10.50.0.1/16", "10.50.0.0/16", "10.50.0.0/16", "10.50.0.0/16"},
        {"10.0.0.0/8", "10.50.0.0/16", "10.50.0.0/16", "10.50.0.0/16"},
        {"10.50.0.1/32, 10.50.0.0/16,fd00::/8", NULL, "10.50.0.0/16", "10.50.0.0/16"},
        {"10.50.0.0/16\nAllowedIPs = 10.50.0.1", NULL, "10.50.0.0/16", "10.50.0.0/16"},
        {"10.50.0.9", NULL, "10.50.0.8/30", "10.50.0.9/32"},
        {"0.0.0.0/0, ::/0", "10.50.0.0/16", "10.50.0.0/16", "10.50.0.0/16"},
        {"0.0.0.0/0, ::/0", NULL, "covers all addresses", NULL},
        {"10.50.0.0/16, 10.60.0.0/16", NULL, "has 2 networks", NULL},
        {"10.50.0.0/16", "10.60.0.0/16", "does not include 10.60.0.0/16", NULL},
        {"10.50.0.0/16", "10.0.0.0/8", "does not include 10.0.0.0/8", NULL},
        {"fd00::/8", NULL, "only IPv6 networks", NULL},
        {"10.50.0.0/255.255.0.0", NULL, "an invalid network", NULL},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct vpn_file f;
        struct errmsg em = ERRMSG_INIT;
        char text[512], line[64];
        int n = snprintf(text, sizeof text,
                         "[Interface]\nPrivateKey = " KEY "\nAddress = 10.50.0.2/32\n[Peer]\n"
                         "PublicKey = " KEY "\nAllowedIPs = %s\n",
                         cases[i].allowed);
        int rc = read_file(text, (size_t)n, cases[i].asked, &f, &em);
        if (cases[i].peers == NULL) {
            assert_int_equal(rc, -ERR_INVALID);
            assert_non_null(strstr(em.text, cases[i].network));
            continue;
        }
        assert_int_equal(rc, 0);
        assert_string_equal(f.network, cases[i].network);
        (void)snprintf(line, sizeof line, "; AllowedIPs = %s; ", cases[i].peers);
        assert_non_null(strstr(f.peer, line));
    }
}

/* As PowerShell and Windows' editor save it. */
static void test_file_means_the_same_in_any_encoding(void **state)
{
    static const char text[] = "[Interface]\r\nPrivateKey = " KEY "\r\nAddress = 10.50.0.2\r\n"
                               "[Peer]\r\nPublicKey = " KEY "\r\nAllowedIPs = 10.50.0.0/16\r\n";
    char wide[2 * sizeof text] = "\xff\xfe";
    struct vpn_file plain, other;
    struct errmsg em = ERRMSG_INIT;
    (void)state;
    for (size_t i = 0; i + 1 < sizeof text; i++) {
        wide[2 + 2 * i] = text[i];
    }
    assert_int_equal(read_file(text, sizeof text - 1, NULL, &plain, &em), 0);
    assert_null(strchr(plain.peer, '\r'));
    assert_int_equal(read_file(wide, sizeof wide, NULL, &other, &em), 0);
    assert_string_equal(plain.peer, other.peer);
}

static void test_mtu_is_kept_where_wg_does_not_read_it(void **state)
{
    static const struct {
        const char *mtu, *kept; /* kept NULL: refused */
    } cases[] = {{"1280", "[Interface]; # MTU = 1280; Address"},
                 {"0", "[Interface]; Address"},
                 {"128", NULL},
                 {"65536", NULL},
                 {"1280; Endpoint = 192.0.2.1:5", NULL},
                 {"", NULL}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct vpn_file f;
        struct errmsg em = ERRMSG_INIT;
        char text[512];
        int n = snprintf(text, sizeof text,
                         "[Interface]\nPrivateKey = " KEY
                         "\nMTU = %s\nAddress = 10.50.0.2\n[Peer]\n"
                         "PublicKey = " KEY "\nAllowedIPs = 10.50.0.0/16\n",
                         cases[i].mtu);
        int rc = read_file(text, (size_t)n, NULL, &f, &em);
        assert_int_equal(rc, cases[i].kept == NULL ? -ERR_INVALID : 0);
        assert_non_null(rc == 0 ? strstr(f.peer, cases[i].kept) : strstr(em.text, "MTU"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_networks_are_those_that_wg_would_lead_to),
        cmocka_unit_test(test_file_means_the_same_in_any_encoding),
        cmocka_unit_test(test_mtu_is_kept_where_wg_does_not_read_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
