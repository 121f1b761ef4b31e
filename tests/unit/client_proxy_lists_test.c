#include "client/https/https_proxy.h"
#include "client/https/proxy_lists.h"

#include <setjmp.h>
#include <cmocka.h>

static void check_choice(const char *servers, const char *want)
{
    char *url = proxy_lists_choose(servers);
    assert_string_equal(url == NULL ? "none" : url, want);
    free(url);
}

static void test_the_entry_for_https_is_chosen(void **state)
{
    (void)state;
    check_choice("proxy:3128", "http://proxy:3128");
    check_choice("proxy", "http://proxy:80");
    check_choice("http://proxy:3128/", "http://proxy:3128");
    check_choice("first:1; second:2", "http://first:1");
    check_choice("any:1;http=a:2 HTTPS=b:3;socks=c:4", "http://b:3");
    check_choice("https=https://b", "https://b:443");
    check_choice("http=a:2;socks=c", "socks4://c:1080");
    check_choice("https=[2001:db8::1]:3128", "http://[2001:db8::1]:3128");
    check_choice("http=a:2;ftp=b:3", "none");
}

static void test_malformed_servers_are_skipped(void **state)
{
    (void)state;
    check_choice("", "none");
    check_choice("https=;=;:80;a:b;\033[2J:80;[", "none");
    check_choice("https=:1;good:2", "http://good:2");
}

static void test_the_bypass_list_matches_whole_names(void **state)
{
    static const struct {
        const char *list, *host;
        bool bypassed;
    } cases[] = {
        {"a;*.corp.example", "rap.CORP.example", true},
        {"*.corp.example", "corp.example", false},
        {"*.corp.example", "rap.corp.example.net", false},
        {".corp.example", "rap.corp.example", true},
        {"corp.example", "notcorp.example", false},
        {"*rap*.example", "a.rarap1.example", true},
        {"10.*", "10.1.2.3", true},
        {"10.*", "110.1.2.3", false},
        {"<local>", "intranet", true},
        {"<local>", "rap.example", false},
        {"<local>", "2001:db8::1", false},
        {"<-loopback>", "intranet", false},
        {"rap.example:7443", "rap.example", true},
        {"rap.example:443", "rap.example", false},
        {"https://rap.example", "rap.example", true},
        {"http://rap.example", "rap.example", false},
        {"[2001:db8::1]:7443", "2001:db8::1", true},
        {"2001:db8::/32", "2001:db8::1", true},
        {"169.254/16", "169.254.3.4", true},
        {"10.0.0.0/8", "11.0.0.1", false},
        {"10.0.0.0/8", "rap.example", false},
        {";; ", "rap.example", false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        if (proxy_lists_bypass(cases[i].list, cases[i].host, "7443") != cases[i].bypassed) {
            fail_msg("%s for %s", cases[i].list, cases[i].host);
        }
    }
}

static void check_variables(const char *proxy, const char *no_proxy, const char *want)
{
    assert_int_equal(setenv("https_proxy", proxy, 1), 0);
    assert_int_equal(setenv("no_proxy", no_proxy, 1), 0);
    char *url = https_proxy_to("192.0.2.10:7443");
    assert_string_equal(url, want);
    free(url);
}

static void test_the_proxy_variable_is_read_as_users_type_it(void **state)
{
    static const char *const cases[][2] = {
        {"proxy:3128", "proxy:3128"},
        {"http://bob:p%40ss@proxy:3128/", "http://bob:p%40ss@proxy:3128/"},
        {"http://bob:p@ss#w/rd%@proxy:3128", "http://bob:p%40ss%23w%2Frd%25@proxy:3128"},
        {"CORP\\bob:a b://\xc3\xa4@proxy:3128", "CORP%5Cbob:a%20b:%2F%2F%C3%A4@proxy:3128"},
        {" \"http://proxy:3128\"\r", "http://proxy:3128"},
        {"http://proxy:3128 # office", "http://proxy:3128"},
        {"http://proxy/", "http://proxy:1080/"},
        {"HTTPS://[2001:db8::1]", "HTTPS://[2001:db8::1]:443"},
        {"socks5h://[2001:db8::1]:9", "socks5h://[2001:db8::1]:9"},
        {"\"\"", ""},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        check_variables(cases[i][0], "other.example", cases[i][1]);
    }
}

static void test_no_proxy_takes_ports_wildcards_and_semicolons(void **state)
{
    (void)state;
    check_variables("proxy:1", "192.0.2.10:7443", "");
    check_variables("proxy:1", "192.0.2.*", "");
    check_variables("proxy:1", "localhost;192.0.2.10\r", "");
    check_variables("proxy:1", "192.0.2.10:443, 192.0.3.*, 192.0.2.1", "proxy:1");
}

static void check_scutil(const char *text, const char *servers, const char *bypass,
                         const char *pac_url)
{
    struct proxy_settings s;
    proxy_lists_from_scutil(text, &s);
    check_choice(s.servers == NULL ? "" : s.servers, servers);
    assert_string_equal(s.bypass == NULL ? "none" : s.bypass, bypass);
    assert_string_equal(s.pac_url == NULL ? "none" : s.pac_url, pac_url);
    free(s.servers);
    free(s.bypass);
    free(s.pac_url);
}

static void test_scutil_gives_the_https_proxy_and_its_exceptions(void **state)
{
    (void)state;
    check_scutil("<dictionary> {\n"
                 "  ExceptionsList : <array> {\n"
                 "    0 : *.local\n"
                 "    1 : 169.254/16\n"
                 "  }\n"
                 "  ExcludeSimpleHostnames : 1\n"
                 "  HTTPEnable : 1\n"
                 "  HTTPPort : 80\n"
                 "  HTTPProxy : plain.example\n"
                 "  HTTPSEnable : 1\n"
                 "  HTTPSPort : 3128\n"
                 "  HTTPSProxy : secure.example\n"
                 "  SOCKSEnable : 1\n"
                 "  SOCKSProxy : socks.example\n"
                 "}\n",
                 "http://secure.example:3128", "<local>;*.local;169.254/16;", "none");
}

static void test_scutil_settings_that_are_off_or_scoped_do_not_count(void **state)
{
    (void)state;
    check_scutil("<dictionary> {\n"
                 "  HTTPSEnable : 0\n"
                 "  HTTPSProxy : old.example\n"
                 "  ProxyAutoConfigEnable : 0\n"
                 "  ProxyAutoConfigURLString : http://old.example/proxy.pac\n"
                 "  __SCOPED__ : <dictionary> {\n"
                 "    en1 : <dictionary> {\n"
                 "      ExceptionsList : <array> {\n"
                 "        0 : *\n"
                 "      }\n"
                 "      SOCKSEnable : 1\n"
                 "      SOCKSProxy : other.example\n"
                 "    }\n"
                 "  }\n"
                 "}\n",
                 "none", "none", "none");
}

static void test_scutil_gives_a_socks_proxy_and_a_pac_file(void **state)
{
    (void)state;
    check_scutil("<dictionary> {\n"
                 "  ProxyAutoConfigEnable : 1\n"
                 "  ProxyAutoConfigURLString : http://wpad.example/proxy.pac\n"
                 "  SOCKSEnable : 1\n"
                 "  SOCKSProxy : 2001:db8::1\n"
                 "}\n",
                 "socks5h://[2001:db8::1]:1080", "none", "http://wpad.example/proxy.pac");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_entry_for_https_is_chosen),
        cmocka_unit_test(test_malformed_servers_are_skipped),
        cmocka_unit_test(test_the_bypass_list_matches_whole_names),
        cmocka_unit_test(test_the_proxy_variable_is_read_as_users_type_it),
        cmocka_unit_test(test_no_proxy_takes_ports_wildcards_and_semicolons),
        cmocka_unit_test(test_scutil_gives_the_https_proxy_and_its_exceptions),
        cmocka_unit_test(test_scutil_settings_that_are_off_or_scoped_do_not_count),
        cmocka_unit_test(test_scutil_gives_a_socks_proxy_and_a_pac_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
