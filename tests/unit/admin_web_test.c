/* What a proxy makes of a request, whose it is, and what it answers itself. */
#include "client/proxy/web.h"

#include <setjmp.h>
#include <cmocka.h>

static struct web_site some[] = {
    {.name = "grafana", .alias = "grafana.corp.example", .alias_port = 3000},
    {.name = "wiki", .alias = "corp.example", .alias_port = 443, .tls = true},
    {.name = "plain"},
};
static const struct web_sites sites = {.item = some, .count = ARRAY_SIZE(some)};

static void test_a_request_is_for_the_site_that_it_names(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        int want;
        const char *host;
        uint16_t port;
        const char *site;
    } cases[] = {
        {"GET http://grafana/ HTTP/1.1", 1, "grafana", 80, "grafana"},
        {"GET http://Grafana.RAP:99/x?y HTTP/1.1", 1, "grafana.rap", 99, "grafana"},
        {"GET http://grafana.corp.example:3000 HTTP/1.0", 1, "grafana.corp.example", 3000,
         "grafana"},
        {"GET http://grafana.corp.example./ HTTP/1.1", 1, "grafana.corp.example", 80, NULL},
        {"CONNECT corp.example:443 HTTP/1.1", 1, "corp.example", 443, "wiki"},
        {"CONNECT corp.example:22 HTTP/1.1", 1, "corp.example", 22, NULL},
        {"CONNECT wiki.corp.example:8443 HTTP/1.1", 1, "wiki.corp.example", 8443, "wiki"},
        {"CONNECT grafana.corp.example:443 HTTP/1.1", 1, "grafana.corp.example", 443, NULL},
        {"GET http://wiki.corp.example/ HTTP/1.1", 1, "wiki.corp.example", 80, NULL},
        {"CONNECT [2001:DB8::1]:443 HTTP/1.1", 1, "2001:db8::1", 443, NULL},
        {"GET http://elsewhere.example/ HTTP/1.1", 1, "elsewhere.example", 80, NULL},
        {"GET http://.rap/ HTTP/1.1", 1, ".rap", 80, NULL},
        {"GET https://wiki/ HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http:/// HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://me@grafana/ HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://grafana:0/ HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://grafana:65536/ HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://grafana:+80/ HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://<b>/ HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://grafana/a b HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET http://grafana/\x01 HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"GET  HTTP/1.1", -ERR_MALFORMED, NULL, 0, NULL},
        {"\x16\x03\x01", -ERR_MALFORMED, NULL, 0, NULL},
        {"", -ERR_MALFORMED, NULL, 0, NULL},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char head[300];
        struct web_request rq;
        (void)snprintf(head, sizeof head, "%s\r\nAccept: */*\r\n\r\nrest", cases[i].line);
        int rc = web_read_head(blob_str(head), &rq);
        if (rc != cases[i].want) {
            fail_msg("%s: %d", cases[i].line, rc);
        }
        for (size_t n = 0; n + 4 < strlen(head); n++) { /* however it arrives */
            assert_int_equal(web_read_head(blob_of(head, n), &rq), 0);
        }
        if (rc == 1) {
            assert_int_equal(web_read_head(blob_str(head), &rq), 1);
            assert_string_equal(head + rq.head.len, "rest");
            assert_string_equal(rq.host, cases[i].host);
            assert_int_equal(rq.port, cases[i].port);
            const struct web_site *s = web_find(&sites, &rq);
            assert_string_equal(s == NULL ? "-" : s->name,
                                cases[i].site == NULL ? "-" : cases[i].site);
        }
    }
}

static void test_the_site_gets_its_own_form_of_a_request(void **state)
{
    (void)state;
    struct web_request rq;
    struct buf out;
    buf_init(&out, 4096);
    assert_int_equal(web_read_head(blob_str("POST http://Grafana?q HTTP/1.1\r\nHost: other\r\n"
                                            "Proxy-Connection: keep-alive\r\nconnection: x\r\n"
                                            "Content-Length: 3\r\n\r\nabc"),
                                   &rq),
                     1);
    web_put_head(&rq, &out);
    assert_string_equal(buf_cstr(&out), "POST /?q HTTP/1.1\r\nHost: Grafana\r\n"
                                        "Content-Length: 3\r\n\r\n");
    buf_clear(&out);
    assert_int_equal(web_read_head(blob_str("GET http://wiki/a HTTP/1.1\r\n\r\n"), &rq), 1);
    web_put_redirect(&some[1], &rq, &out);
    assert_non_null(strstr(buf_cstr(&out), "\r\nLocation: https://corp.example/a\r\n"));
    buf_fini(&out);
}

static void test_text_stays_text_in_a_page(void **state)
{
    (void)state;
    struct buf out;
    buf_init(&out, 4096);
    web_put_page(403, "<script>", "a & \"b\" 'c'\x1b\nd", &out);
    const char *page = buf_cstr(&out);
    assert_null(strstr(page, "<script>"));
    assert_non_null(strstr(page, "<h1>&#60;script&#62;</h1>"));
    assert_non_null(strstr(page, "a &#38; &#34;b&#34; &#39;c&#39;&#65533;<br>\nd"));
    buf_fini(&out);
}

static void test_a_web_page_is_known_by_the_host_of_its_target(void **state)
{
    (void)state;
    static const struct {
        const char *protocol, *target, *host;
        uint16_t port;
    } cases[] = {
        {"http", "Grafana.corp.example:3000", "grafana.corp.example", 3000},
        {"https", "wiki.example.", "wiki.example", 443},
        {"https", "wiki.example.:8443", "wiki.example", 8443},
        {"http", "10.1.2.3", "10.1.2.3", 80},
        {"postgres", "db.example:5432", NULL, 0},
        {"http", "", NULL, 0},
        {"http", ":80", NULL, 0},
        {"http", "grafana:3000", NULL, 0}, /* might be another resource */
        {"http", "grafana.", NULL, 0},
        {"http", "127.0.0.1:80", NULL, 0},
        {"http", "a.localhost:80", NULL, 0},
        {"http", "[2001:db8::1]:80", NULL, 0},
        {"http", "a.example:x", NULL, 0},
        {"http", "a.example:99999", NULL, 0},
        {"http", "a.\"+alert()+\".example", NULL, 0},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char host[ALIAS_MAX_BYTES + 1] = "-";
        assert_int_equal(
            protocol_alias(blob_str(cases[i].protocol), blob_str(cases[i].target), host),
            cases[i].port);
        assert_string_equal(host, cases[i].host == NULL ? "-" : cases[i].host);
    }
}

static void test_what_speaks_http_is_a_page_and_datagrams_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *protocol;
        bool page, taken;
    } cases[] = {
        {"http", true, true},   {"grafana", true, true}, {"prometheus", true, true},
        {"https", false, true}, {"ssh", false, true},    {"our-own", false, true},
        {"udp", false, false},  {"snmp", false, false},  {"quic", false, false},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        struct blob p = blob_str(cases[i].protocol);
        assert_int_equal(protocol_is_page(p), cases[i].page);
        assert_int_equal(protocol_judge(p, &em), cases[i].taken ? 0 : -ERR_INVALID);
    }
}

static void test_target_is_a_host_and_its_port(void **state)
{
    (void)state;
    static const struct {
        const char *target, *instead;
    } cases[] = {
        {"", NULL},
        {"localhost:8080", NULL},
        {"grafana.corp.example", NULL},
        {"::1", NULL},
        {"[::1]:22", NULL},
        {"http://localhost:8080/", "--target localhost:8080"},
        {"https://wiki.corp.example/start?x=1", "--target wiki.corp.example"},
        {"10.0.0.5:8080/", "--target 10.0.0.5:8080"},
        {"deploy@10.0.0.5:22", "--target 10.0.0.5:22"},
        {"postgres://app:secret@db:5432/app", "--target db:5432"},
        {"8080", "--target localhost:8080"},
        {"http://", "--target localhost:8080"},
        {":8080", NULL},
        {"db_1.corp.:5432", NULL},
        {"[fe80::1%eth0]:22", NULL},
        {"my host:8080", ""},
        {"$(id):443", ""},
        {"db:", ""},
        {"db:0", ""},
        {"db:65536", ""},
        {"db:http", ""},
        {"db:1:2", ""},
        {"[::1", ""},
        {"[::1]22", ""},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        int rc = protocol_judge_target(blob_str(cases[i].target), &em);
        assert_int_equal(rc, cases[i].instead == NULL ? 0 : -ERR_INVALID);
        const char *said = strstr(em.text, "--target");
        assert_string_equal(said == NULL ? "" : said,
                            cases[i].instead == NULL ? "" : cases[i].instead);
    }
}

static void test_a_name_selects_the_resource_of_its_organization(void **state)
{
    (void)state;
    struct web_site all[] = {{.name = "k1", .organization = "red"},
                             {.name = "k1"},
                             {.name = "k1", .organization = "blue"}};
    const struct web_sites list = {.item = all, .count = ARRAY_SIZE(all)};
    assert_ptr_equal(web_find(&list, &(struct web_request){.host = "k1.rap"}), &all[1]);
    assert_ptr_equal(web_find(&list, &(struct web_request){.host = "k1.blue.rap"}), &all[2]);
    assert_null(web_find(&list, &(struct web_request){.host = "k1.blue"}));
    assert_null(web_find(&list, &(struct web_request){.host = "k1.green.rap"}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_name_selects_the_resource_of_its_organization),
        cmocka_unit_test(test_a_request_is_for_the_site_that_it_names),
        cmocka_unit_test(test_the_site_gets_its_own_form_of_a_request),
        cmocka_unit_test(test_text_stays_text_in_a_page),
        cmocka_unit_test(test_a_web_page_is_known_by_the_host_of_its_target),
        cmocka_unit_test(test_what_speaks_http_is_a_page_and_datagrams_are_refused),
        cmocka_unit_test(test_target_is_a_host_and_its_port),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
