/* What a Kubernetes API server, its client and the transcript get from a serving node. */
#include "lib/kubernetes_exchange.h"
#include "wire/messages/recording_msg.h"

#include <setjmp.h>

#include <cmocka.h>

#define POD "/api/v1/namespaces/default/pods/web"
#define HOST " HTTP/1.1\r\nHost: k1.rap:6443\r\n"
#define WEBSOCKET "Connection: Upgrade\r\nUpgrade: websocket\r\n"
#define SPDY "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"
#define CHUNKED "Transfer-Encoding: chunked\r\n"
#define PROTOCOL "Sec-WebSocket-Protocol: "
#define OK "HTTP/1.1 200 OK\r\nAudit-Id: a1\r\nContent-Length: 2\r\n\r\n{}"
#define SWITCHED "HTTP/1.1 101 Switching Protocols\r\n"
#define CAPTION "[default/pods/web/exec] $ sh a b\\x1b"
#define BYTES(text) blob_of(text, sizeof(text) - 1)

static void run(struct kubernetes_exchange *x, enum access_record record, const char *request,
                const char *response)
{
    kubernetes_exchange_begin(x, record);
    kubernetes_client_sends(x, blob_str(request));
    if (x->server_got.len > 0) {
        kubernetes_server_sends(x, blob_str(response));
    }
}

static void assert_has(struct buf *text, const char *part)
{
    if (strstr(buf_cstr(text), part) == NULL) {
        fail_msg("no \"%s\" in: %s", part, buf_cstr(text));
    }
}

static void test_a_request_has_the_users_identity_and_no_other(void **state)
{
    struct kubernetes_exchange x;
    (void)state;
    run(&x, RECORD_OFF,
        "DELETE " POD "?a=%20" HOST "authorization: Bearer own\r\nX-Remote-User: root\r\n"
        "X_Remote_Group: a\r\nAudit-ID: chosen\r\nX-Forwarded-For: 192.0.2.1\r\nAccept: */*\r\n"
        "Connection: Impersonate-User\r\nSec-WebSocket-Extensions: permessage-deflate\r\n\r\n",
        OK);
    assert_string_equal(buf_cstr(&x.server_got),
                        "DELETE " POD "?a=%20" HOST "Accept: */*\r\nConnection: close\r\n"
                        "Impersonate-User: rap:ana@corp\r\nImpersonate-Group: rap:dev\r\n"
                        "Impersonate-Group: rap:ops\r\nAuthorization: Bearer node:token\r\n\r\n");
    assert_string_equal(buf_cstr(&x.log.lines), "open  dev,ops\nrequest DELETE " POD "?a=%20\n"
                                                "response 200 a1\naudit DELETE " POD "?a=%20\n");
    kubernetes_exchange_end(&x);
}

static void test_refused_requests_get_a_status_and_are_recorded(void **state)
{
    static const struct {
        const char *status, *request;
    } cases[] = {
        {"403", "GET /api" HOST "iMPERSONATE-uid: 1\r\n\r\n"},
        {"403", "GET /api" HOST "Impersonate_Group: a\r\nConnection: Impersonate_Group\r\n\r\n"},
        {"403", "GET /api HTTP/1.1\r\nHost: other.example\r\n\r\n"},
        {"403", "GET /api" HOST "Sec-Fetch-Site: cross-site\r\n\r\n"},
        {"403", "GET " POD "/portforward" HOST WEBSOCKET PROTOCOL
                "a, base64url.bearer.authorization.k8s.io.eA\r\n\r\n"},
        {"405", "CONNECT /api" HOST "\r\n"},
        {"400", "GET http://k1.rap/api" HOST "\r\n"},
        {"400", "OPTIONS *" HOST "\r\n"},
        {"400", "POST " POD "/portforward" HOST SPDY "Content-Length: 1\r\n\r\nx"},
        {"400", "GET /api" HOST "Impersonate-User : a\r\n\r\n"},
        {"400", "\x16\x03\x01"},
        {"400", "GET /api/v1/nodes/n/proxy/%2e%2e/../../pods" HOST "\r\n"},
        {"400", "GET //api/v1/secrets" HOST "\r\n"},
        {"400", "GET /api/v1/secrets%" HOST "\r\n"},
        /* These cannot be recorded. */
        {"403", "GET " POD "/exec" HOST WEBSOCKET PROTOCOL "v4.base64.channel.k8s.io\r\n\r\n"},
        {"403",
         "GET " POD "/exec" HOST WEBSOCKET PROTOCOL "v5.channel.k8s.io\r\n" PROTOCOL "v6\r\n\r\n"},
        {"403", "GET " POD "/proxy/exec" HOST WEBSOCKET "\r\n"},
        {"403", "GET /apis/a/v1/namespaces/b/pods/c/portforward" HOST WEBSOCKET "\r\n"},
        {"403", "POST /api/v1/nodes/n:10250/proxy/run/a/b/c" HOST "\r\n"},
        {"403", "POST /api/v1/proxy/nodes/n/run/a/b/c" HOST "\r\n"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct kubernetes_exchange x;
        char text[32];
        run(&x, RECORD_MUST, cases[i].request, OK);
        (void)snprintf(text, sizeof text, "\nresponse %s\n", cases[i].status);
        assert_has(&x.log.lines, text);
        assert_has(&x.talk.to_client, "\r\n\r\n{\"kind\":\"Status\"");
        assert_int_equal(x.server_got.len, 0);
        kubernetes_exchange_end(&x);
    }
}

static void test_a_refused_spdy_exec_shows_the_servers_own_refusal(void **state)
{
    static const char *const requests[] = {"POST " POD "/exec" HOST SPDY "\r\nmore",
                                           "POST " POD "%2f%61ttach/" HOST SPDY "\r\nmore"};
    static const struct {
        const char *response, *shown;
    } cases[] = {
        {"HTTP/1.1 403 X\r\nContent-Length: 10\r\n\r\ncannot get", "\r\n\r\ncannot get"},
        {"HTTP/1.1 400 X\r\nContent-Length: 12\r\n\r\nno container", "\r\n\r\nno container"},
        {"HTTP/1.1 400 X\r\nContent-Length: 24\r\n\r\nUpgrade request required", "over SPDY"},
        {OK, "over SPDY"},
        {SWITCHED SPDY "\r\n", "502 Bad Gateway"},
    };
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
        struct kubernetes_exchange x;
        run(&x, RECORD_MUST, requests[i % 2], "");
        for (const char *c = cases[i / 2].response; *c != '\0'; c++) {
            kubernetes_server_sends(&x, blob_of(c, 1));
        }
        assert_has(&x.talk.to_client, cases[i / 2].shown);
        assert_has(&x.server_got, "GET " POD);
        assert_null(strstr(buf_cstr(&x.server_got), "Upgrade"));
        assert_true(kubernetes_exchange_is_safe(&x));
        kubernetes_exchange_end(&x);
    }
}

static struct ssh_command last_entry;

static void keep_entry(struct transcript *t, struct ssh_command entry, struct blob text)
{
    (void)t;
    (void)text;
    last_entry = entry;
}

static void test_requests_are_audited_by_type_even_without_a_response(void **state)
{
    static const struct {
        uint64_t type;
        const char *request;
    } cases[] = {
        {0, "GET " POD "/log" HOST},
        {0, "GET /api/v1/namespaces/secrets" HOST},
        {0, "GET /api/v1/namespaces/secrets/pods/secrets" HOST},
        {0, "GET /api/v1/nodes/n/proxy//metrics" HOST},
        {SSH_COMMAND_KUBERNETES_SECRET, "GET /api/v1/secrets?watch=1" HOST},
        {SSH_COMMAND_KUBERNETES_SECRET, "GET /api/v1/watch/secrets" HOST WEBSOCKET},
        {SSH_COMMAND_KUBERNETES_SECRET, "GET /api/v1/watch/namespaces/a/secrets/b" HOST},
        {SSH_COMMAND_KUBERNETES_SECRET, "PATCH /%61pi/v1/namespaces/a%2F%73ecrets/b/" HOST},
        {SSH_COMMAND_KUBERNETES_EXEC, "GET " POD "/attach" HOST WEBSOCKET},
        {SSH_COMMAND_KUBERNETES_EXEC, "POST /api/v1/nodes/n/proxy/run/a/b/c" HOST},
        {SSH_COMMAND_KUBERNETES_UPGRADE, "POST " POD "/portforward" HOST SPDY},
        {SSH_COMMAND_KUBERNETES_REVIEW,
         "POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews" HOST},
        {SSH_COMMAND_KUBERNETES_CHANGE, "POST /apis/example.com/v1/selfsubjectaccessreviews" HOST},
        {SSH_COMMAND_KUBERNETES_CHANGE, "POST /api/v1/namespaces/a/serviceaccounts/b/token" HOST},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct kubernetes_exchange x;
        last_entry = (struct ssh_command){.result = SSH_RESULT_UNKNOWN};
        kubernetes_exchange_begin(&x, RECORD_OFF);
        x.log.base.audit = keep_entry;
        kubernetes_client_sends(&x, blob_str(cases[i].request));
        kubernetes_client_sends(&x, blob_str("\r\n"));
        assert_true(x.server_got.len > 0);
        kubernetes_exchange_end(&x);
        assert_int_equal(last_entry.type, cases[i].type);
        assert_int_equal(last_entry.result, SSH_RESULT_UNKNOWN);
    }
}

static void test_a_refusal_in_the_middle_of_a_body_has_an_unknown_result(void **state)
{
    struct kubernetes_exchange x;
    (void)state;
    run(&x, RECORD_OFF, "POST " POD "/proxy/a" HOST CHUNKED "\r\n", "");
    x.log.base.audit = keep_entry;
    kubernetes_client_sends(&x, blob_str("0\r\nTrailer: a\r\n\r\n"));
    kubernetes_exchange_end(&x);
    assert_int_equal(last_entry.number, 400);
    assert_int_equal(last_entry.result, SSH_RESULT_UNKNOWN);
}

static void test_only_faults_of_the_nodes_account_are_reported(void **state)
{
    static const struct {
        const char *path, *status, *body, *cause, *seen;
    } cases[] = {
        {POD, "401", "", "rejected the token", "HTTP/1.1 502"},
        {POD "/proxy/", "401", "", NULL, "HTTP/1.1 401"},
        {POD, "403", "User \\\"system:a\\\" cannot impersonate resource", "verb impersonate",
         "HTTP/1.1 403"},
        {POD, "403", "\"cannot impersonate resource\": User \\\"rap:ana\\\" cannot get", NULL,
         "HTTP/1.1 403"},
        {POD, "101", "", "switched to a protocol", "HTTP/1.1 502"},
        {POD, "x", "", "did not answer in HTTP", "HTTP/1.1 502"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct kubernetes_exchange x;
        char *request = xasprintf("GET %s" HOST "\r\n", cases[i].path);
        char *head = xasprintf("HTTP/1.1 %s X\r\nContent-Length: %zu\r\n\r\n", cases[i].status,
                               strlen(cases[i].body));
        run(&x, RECORD_OFF, request, head);
        kubernetes_server_sends(&x, blob_str(cases[i].body));
        assert_has(&x.talk.to_client, cases[i].seen);
        assert_true(cases[i].cause == NULL ? x.talk.refusal == NULL
                                           : strstr(x.talk.refusal, cases[i].cause) != NULL);
        kubernetes_exchange_end(&x);
        free(request);
        free(head);
    }
}

/* The response arrives between the two halves of the client's bytes, or as soon afterwards as the server has a request. */
static void expect_safe_when_split(const char *requests, const char *response, size_t at)
{
    struct kubernetes_exchange x;
    kubernetes_exchange_begin(&x, RECORD_TRY);
    kubernetes_client_sends(&x, blob_of(requests, at));
    const bool early = x.server_got.len > 0;
    kubernetes_server_sends(&x, blob_str(early ? response : ""));
    kubernetes_client_sends(&x, blob_str(requests + at));
    assert_true(kubernetes_exchange_is_safe(&x));
    kubernetes_server_sends(&x, blob_str(early ? "" : response));
    kubernetes_client_sends(&x, blob_str(requests));
    if (!kubernetes_exchange_is_safe(&x)) {
        fail_msg("split at %zu, the server got: %s", at, buf_cstr(&x.server_got));
    }
    kubernetes_exchange_end(&x);
}

static void test_no_sequence_of_requests_reaches_the_server_without_the_user(void **state)
{
    static const char *const requests[] = {
        "GET /api" HOST "\r\n",
        "GET /api HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
        "GET /api HTTP/1.0\r\n" WEBSOCKET "\r\n",
        "PUT /a" HOST "Content-Length: 3\r\nExpect: 100-continue\r\n\r\nabc",
        "PUT /a" HOST CHUNKED "\r\n1\r\na\r\n0\r\n\r\n",
        "PUT /a" HOST CHUNKED "\r\n0\r\nImpersonate-User:\r\n\r\n",
        "PUT /a" HOST CHUNKED "\r\n1\r\nab\r\n",
        "PUT /a" HOST CHUNKED "Content-Length: 5\r\n\r\n0\r\n\r\n",
        "GET /a" HOST "Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n",
        "GET " POD "/exec" HOST WEBSOCKET "\r\n",
        "GET " POD "/exec" HOST WEBSOCKET CHUNKED "\r\n0\r\n\r\n",
        "POST " POD "/exec" HOST SPDY "Content-Length: 0\r\n\r\n",
        "GET /a" HOST "Impersonate-User:\r\n\r\n",
    };
    static const char *const responses[] = {OK,
                                            "HTTP/1.1 100 Continue\r\n\r\n" OK,
                                            "HTTP/1.1 400 X\r\n" WEBSOCKET "\r\n" SWITCHED WEBSOCKET
                                            "\r\n",
                                            SWITCHED WEBSOCKET "\r\n",
                                            SWITCHED SPDY "\r\n",
                                            SWITCHED "\r\n"};
    (void)state;
    for (size_t first = 0; first < ARRAY_SIZE(requests); first++) {
        for (size_t second = 0; second < ARRAY_SIZE(requests); second += 3) {
            char *both = xasprintf("%s%s", requests[first], requests[second]);
            for (size_t r = 0; r < ARRAY_SIZE(responses); r++) {
                for (size_t at = 0; at <= strlen(both); at++) {
                    expect_safe_when_split(both, responses[r], at);
                }
            }
            free(both);
        }
    }
}

/* --- terminals --- */

static void open_terminal(struct kubernetes_exchange *x, enum access_record record, const char *tty)
{
    char *request = xasprintf(
        "GET " POD "/exec?command=sh&command=a+b%%1b&%s" HOST WEBSOCKET "\r\n", tty);
    run(x, record, request, SWITCHED WEBSOCKET PROTOCOL "v5.channel.k8s.io\r\n\r\n");
    free(request);
}

static void test_a_terminal_is_recorded_however_its_frames_are_split(void **state)
{
    /* An empty message, a message whose first fragment is empty, a ping within it, stderr, and the status. */
    const struct blob output = BYTES("\x82\x00\x02\x00\x00\x03\x01"
                                     "a\xc3\x89\x02\x01p\x80\x02\xa4\n"
                                     "\x82\x02\x02"
                                     "e\x82\x03\x03{}");
    /* Input, whose channel is 4 until it is unmasked, and a size. */
    const struct blob input = BYTES("\x82\x83\x04\x00\x00\x00\x04pw"
                                    "\x82\x99\x00\x00\x00\x00\x04{\"Width\":90,\"Height\":30}");
    (void)state;
    for (size_t step = 1; step <= input.len; step++) {
        struct kubernetes_exchange x;
        open_terminal(&x, RECORD_MUST, "t%74y=1");
        for (size_t at = 0; at < input.len; at += step) {
            kubernetes_client_sends(
                &x, blob_of(input.data + at, at + step < input.len ? step : input.len - at));
            if (at < output.len) {
                kubernetes_server_sends(
                    &x, blob_of(output.data + at, at + step < output.len ? step : output.len - at));
            }
        }
        assert_string_equal(buf_cstr(&x.log.output), CAPTION "\r\na\xc3\xa4\ne");
        assert_string_equal(strstr(buf_cstr(&x.log.lines), "\nm "), "\nm " CAPTION "\nr 90x30\n");
        kubernetes_exchange_end(&x);
    }
}

static void test_only_output_without_a_tty_is_cut(void **state)
{
    static const struct {
        const char *query;
        bool tty;
    } cases[] = {{"", false},   {"tty=FALSE&tty=true", false}, {"tty=0", false},
                 {"tty", true}, {"tty=0;&tty=true", true},     {"tty=no", true}};
    static uint8_t block[1 << 17];
    (void)state;
    memset(block, 'x', sizeof block);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct kubernetes_exchange x;
        open_terminal(&x, RECORD_MUST, cases[i].query);
        kubernetes_server_sends(&x, BYTES("\x82\x7f\0\0\1\0\0\0\0\0\1")); /* a frame of 1 TiB */
        for (int k = 0; k < 4; k++) {
            kubernetes_server_sends(&x, blob_of(block, sizeof block));
        }
        assert_int_equal(strspn(buf_cstr(&x.log.output) + strlen(CAPTION "\r\n"), "x"),
                         cases[i].tty ? 4 * sizeof block : RECORDER_PIPED_MAX);
        assert_int_equal(strstr(buf_cstr(&x.log.lines), "gap output_truncated") == NULL,
                         cases[i].tty);
        kubernetes_exchange_end(&x);
    }
}

static void test_what_cannot_be_read_is_a_gap_if_the_session_is_recorded(void **state)
{
    static const struct {
        const char *request, *response;
        bool gap;
    } cases[] = {
        {"POST " POD "/exec" HOST SPDY "\r\n", SWITCHED SPDY "\r\n", true},
        {"POST " POD "/exec" HOST SPDY "\r\n", "HTTP/1.1 404 X\r\n\r\n", false},
        {"POST " POD "/portforward" HOST SPDY "\r\n", SWITCHED SPDY "\r\n", false},
        {"POST /api/v1/nodes/n/proxy/run" HOST "\r\n", OK, true},
        {"GET " POD "/exec" HOST WEBSOCKET "\r\n",
         SWITCHED WEBSOCKET PROTOCOL "base64.channel.k8s.io\r\n\r\n", true},
        {"GET " POD "/exec" HOST WEBSOCKET "\r\n", SWITCHED WEBSOCKET "\r\n\xc2\x01\x01", true},
    };
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
        struct kubernetes_exchange x;
        run(&x, i % 2 == 0 ? RECORD_OFF : RECORD_TRY, cases[i / 2].request, cases[i / 2].response);
        assert_int_equal(x.talk.state, SIGN_IN_OVER);
        assert_int_equal(strstr(buf_cstr(&x.log.lines), "gap unreadable") != NULL,
                         i % 2 == 1 && cases[i / 2].gap);
        assert_true(i % 2 == 1 || x.log.output.len == 0);
        kubernetes_exchange_end(&x);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_has_the_users_identity_and_no_other),
        cmocka_unit_test(test_refused_requests_get_a_status_and_are_recorded),
        cmocka_unit_test(test_a_refused_spdy_exec_shows_the_servers_own_refusal),
        cmocka_unit_test(test_requests_are_audited_by_type_even_without_a_response),
        cmocka_unit_test(test_a_refusal_in_the_middle_of_a_body_has_an_unknown_result),
        cmocka_unit_test(test_only_faults_of_the_nodes_account_are_reported),
        cmocka_unit_test(test_no_sequence_of_requests_reaches_the_server_without_the_user),
        cmocka_unit_test(test_a_terminal_is_recorded_however_its_frames_are_split),
        cmocka_unit_test(test_only_output_without_a_tty_is_cut),
        cmocka_unit_test(test_what_cannot_be_read_is_a_gap_if_the_session_is_recorded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
