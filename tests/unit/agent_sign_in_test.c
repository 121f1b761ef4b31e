/* What a node says to a service that wants a password, and to the program of a person who has none. */
#include "agent/credential_injection/identity.h"
#include "agent/credential_injection/sign_in.h"
#include "pki/password.h"
#include "wire/credential.h"

#include <setjmp.h>
#include <cmocka.h>

static const uint8_t challenge[16] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
static const uint8_t response[16] = {0xce, 0x4b, 0x34, 0x5a, 0x78, 0x4b, 0xaf, 0x7d,
                                     0x6b, 0x9a, 0x06, 0x23, 0x64, 0xec, 0x89, 0xb2};

static void test_a_vnc_password_makes_the_response_that_des_makes(void **state)
{
    (void)state;
    uint8_t out[PASSWORD_VNC_BYTES];
    password_vnc(blob_str("desk-pass"), challenge, out);
    assert_memory_equal(out, response, sizeof out);
    password_vnc(blob_str("desk-pas"), challenge, out); /* eight bytes count */
    assert_memory_equal(out, response, sizeof out);
}

/* One side says `in` - a byte at a time, as a network may bring it - and the node answers `out`. */
struct turn {
    enum { SERVICE, CLIENT } who;
    const char *in;
    size_t in_len;
    const char *out;
    size_t out_len;
};
#define SAYS(who, in, out) {who, in, sizeof in - 1, out, sizeof out - 1}
#define TURNS_MAX 8

static void expect_said(struct buf *b, const char *text, size_t len)
{
    if (b->len != len || memcmp(b->len == 0 ? (const void *)"" : b->data, text, len) != 0) {
        fail_msg("%zu bytes, not the %zu that begin with %.12s", b->len, len, text);
    }
    sign_in_drop(b, b->len);
}

static int step(struct sign_in *s, struct errmsg *em)
{
    int rc = sign_in_step(s, em);
    if (rc == 0 && s->need == SIGN_IN_NEEDS_RIGHTS) {
        s->need = SIGN_IN_NEEDS_NOTHING;
        rc = sign_in_step(s, em);
    }
    if (rc == 0 && s->work != NULL) {
        sign_in_work(s);
        rc = sign_in_step(s, em);
    }
    return rc;
}

static int play(const char *protocol, const char *secret, const struct turn turns[TURNS_MAX],
                struct sign_in *s, struct errmsg *em)
{
    int rc = 0;
    assert_true(sign_in_begin(s, blob_str(protocol), blob_str(secret)));
    memset(s->nonce, 0, sizeof s->nonce);
    rc = sign_in_step(s, em);
    if (strcmp(protocol, "postgres") == 0) {
        expect_said(&s->to_service, "\0\0\0\x08\x04\xd2\x16/", 8);
        buf_add_str(&s->from_service, "N");
        rc = sign_in_step(s, em);
    }
    for (size_t i = 0; i < TURNS_MAX && (turns[i].in_len > 0 || turns[i].out_len > 0); i++) {
        const struct turn *t = &turns[i];
        for (size_t k = 0; k < t->in_len && rc == 0; k++) {
            buf_add(t->who == SERVICE ? &s->from_service : &s->from_client, t->in + k, 1);
            rc = step(s, em);
        }
        expect_said(t->who == SERVICE ? &s->to_service : &s->to_client, t->out, t->out_len);
    }
    return rc;
}

#define CHALLENGE "\x00\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c\x0d\x0e\x0f"
#define RESPONSE "\xce\x4b\x34\x5a\x78\x4b\xaf\x7d\x6b\x9a\x06\x23\x64\xec\x89\xb2"
#define OK "\0\0\0\0"
#define V3 "RFB 003.003\n"
#define V7 "RFB 003.007\n"
#define V8 "RFB 003.008\n"

static void test_a_vnc_service_lets_the_node_in_and_the_viewer_is_asked_for_nothing(void **state)
{
    (void)state;
    static const struct turn cases[][TURNS_MAX] = {
        {SAYS(SERVICE, V8, V8), SAYS(SERVICE, "\x02\x10\x02", "\x02"),
         SAYS(SERVICE, CHALLENGE, RESPONSE), SAYS(SERVICE, OK, ""), SAYS(CLIENT, "", V8),
         SAYS(CLIENT, V8, "\x01\x01"), SAYS(CLIENT, "\x01", OK)},
        {SAYS(SERVICE, V7, V7), SAYS(SERVICE, "\x02\x01\x02", "\x02"),
         SAYS(SERVICE, CHALLENGE, RESPONSE), SAYS(SERVICE, OK, ""), SAYS(CLIENT, "", V8),
         SAYS(CLIENT, V7, "\x01\x01"), SAYS(CLIENT, "\x01", "")},
        {SAYS(SERVICE, V3, V3), SAYS(SERVICE, "\0\0\0\x02" CHALLENGE, RESPONSE),
         SAYS(SERVICE, OK, ""), SAYS(CLIENT, "", V8), SAYS(CLIENT, V3, "\0\0\0\x01")},
        /* Versions that nobody published; services that want no password. */
        {SAYS(SERVICE, "RFB 003.889\n", V8), SAYS(SERVICE, "\x01\x01", "\x01"),
         SAYS(SERVICE, OK, ""), SAYS(CLIENT, "RFB 003.005\n", V8 "\0\0\0\x01")},
        {SAYS(SERVICE, V7, V7), SAYS(SERVICE, "\x01\x01", "\x01"), SAYS(CLIENT, V8, V8 "\x01\x01"),
         SAYS(CLIENT, "\x01", OK)},
        {SAYS(SERVICE, V3, V3), SAYS(SERVICE, "\0\0\0\x01", ""), SAYS(CLIENT, V8, V8 "\x01\x01"),
         SAYS(CLIENT, "\x01", OK)},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct sign_in s;
        struct errmsg em = ERRMSG_INIT;
        int rc = play("vnc", "desk-pass", cases[i], &s, &em);
        if (rc != 0 || s.state != SIGN_IN_OVER) {
            fail_msg("case %zu: %s", i, em.text);
        }
        sign_in_end(&s);
    }
}

static void test_what_a_service_says_against_a_secret_is_told(void **state)
{
    (void)state;
    static const struct {
        struct turn turns[TURNS_MAX];
        int want;
        const char *why;
    } cases[] = {
        {{SAYS(SERVICE, V8, V8), SAYS(SERVICE, "\x01\x02", "\x02"),
          SAYS(SERVICE, CHALLENGE, RESPONSE), SAYS(SERVICE, "\0\0\0\x01\0\0\0\x05wrong", "")},
         -ERR_SECRET,
         "rejected the password: 'wrong'"},
        {{SAYS(SERVICE, V3, V3), SAYS(SERVICE, "\0\0\0\x02" CHALLENGE, RESPONSE),
          SAYS(SERVICE, "\0\0\0\x01", "")},
         -ERR_SECRET,
         "rejected the password"},
        {{SAYS(SERVICE, V8, V8), SAYS(SERVICE,
                                      "\0\0\0\0\x04"
                                      "\"no\"",
                                      "")},
         -ERR_SECRET,
         "refused the connection: '?no?'"},
        {{SAYS(SERVICE, V8, V8), SAYS(SERVICE, "\0\xff\xff\xff\xff", "")},
         -ERR_SECRET,
         "refused the connection"},
        {{SAYS(SERVICE, V8, V8), SAYS(SERVICE, "\x02\x10\x13", "")},
         -ERR_SECRET,
         "security type 2"},
        {{SAYS(SERVICE, "SSH-2.0-Open", "")}, -ERR_MALFORMED, "not a VNC server"},
        {{SAYS(SERVICE, V7, V7), SAYS(SERVICE, "\x01\x01", "\x01"),
          SAYS(CLIENT, "GET / HTTP/1", V8)},
         -ERR_MALFORMED,
         "not a VNC viewer"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct sign_in s;
        struct errmsg em = ERRMSG_INIT;
        int rc = play("vnc", "desk-pass", cases[i].turns, &s, &em);
        if (rc != cases[i].want || strstr(em.text, cases[i].why) == NULL) {
            fail_msg("case %zu: %d %s", i, rc, em.text);
        }
        sign_in_end(&s);
    }
}

static void test_an_http_request_is_sent_with_credentials_of_the_node(void **state)
{
    (void)state;
#define GET "GET /a?b HTTP/1.1\r\nHost: wiki\r\n"
#define CLOSE "Connection: close\r\nAuthorization: "
#define CONTINUES "HTTP/1.1 100 Continue\r\n\r\n"
#define ENDS "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
    static const struct {
        const char *secret;
        struct turn turn;
    } cases[] = {
        {"ops:pass?>word",
         SAYS(CLIENT, GET "\r\n", GET CLOSE "Basic b3BzOnBhc3M/PndvcmQ=\r\n\r\n")},
        {"t0ken",
         SAYS(CLIENT, GET "authorization: Basic mine\r\nConnection: keep-alive\r\nA: b\r\n\r\n",
              GET "A: b\r\n" CLOSE "Bearer t0ken\r\n\r\n")},
        {"Basic abc=",
         SAYS(CLIENT, GET "Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n\r\n",
              GET
              "Connection: Upgrade\r\nUpgrade: websocket\r\nAuthorization: Basic abc=\r\n\r\n")},
    };
    static const char *const refused[] = {
        "PRI * HTTP/2.0\r\n\r\n",
        "\x16\x03\x01\r\n\r\n",
        "GET /\r\n\r\n",
        GET " folded: x\r\n\r\n",
        GET "A: b\nAuthorization: c\r\n\r\n",
        GET "A : b\r\n\r\n",
    };
    struct sign_in s;
    struct errmsg em = ERRMSG_INIT;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_true(sign_in_begin(&s, blob_str("http"), blob_str(cases[i].secret)));
        s.hosts[0] = "wiki";
        assert_int_equal(sign_in_step(&s, &em), 0);
        assert_int_equal(s.state, SIGN_IN_CLIENT);
        for (size_t k = 0; k < cases[i].turn.in_len; k++) {
            buf_add(&s.from_client, cases[i].turn.in + k, 1);
            assert_int_equal(sign_in_step(&s, &em), 0);
        }
        expect_said(&s.to_service, cases[i].turn.out, cases[i].turn.out_len);
        assert_true(s.passing);
        buf_add_str(&s.from_service,
                    "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nKeep-Alive: 5\r\n\r\nall");
        assert_int_equal(sign_in_step(&s, &em), 0);
        assert_int_equal(s.state, SIGN_IN_OVER); /* its connection is for no other request */
        expect_said(&s.to_client, CONTINUES ENDS, sizeof CONTINUES ENDS - 1);
        expect_said(&s.from_service, "all", 3);
        sign_in_end(&s);
    }
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        assert_true(sign_in_begin(&s, blob_str("http"), blob_str("t0ken")));
        buf_add_str(&s.from_client, refused[i]);
        if (sign_in_step(&s, &em) != -ERR_MALFORMED || s.to_service.len != 0) {
            fail_msg("%s", refused[i]);
        }
        sign_in_end(&s);
    }
    assert_true(sign_in_begin(&s, blob_str("http"), blob_str("a\nb")));
    assert_int_equal(sign_in_step(&s, &em), -ERR_SECRET);
    sign_in_end(&s);
}

static void test_a_request_is_signed_for_the_person_and_not_for_pages_of_others(void **state)
{
    (void)state;
    static const struct {
        const char *head;
        const char *refused; /* NULL: it is signed */
    } cases[] = {
        {"GET / HTTP/1.1\r\nHost: wiki\r\n", NULL},
        {"GET / HTTP/1.1\r\nHost: Wiki.RAP:80\r\nOrigin: http://wiki.rap\r\n", NULL},
        {"GET / HTTP/1.1\r\nHost: wiki.corp.example:8080\r\n", NULL},
        {"GET / HTTP/1.1\r\nHost: 10.0.0.7\r\n", NULL},
        {"GET / HTTP/1.1\r\nHost: wiki.acme.rap\r\n", NULL},
        {"GET / HTTP/1.1\r\nHost: wikis.acme.rap\r\n", "403"},
        {"POST / HTTP/1.1\r\nHost: 127.0.0.1:8080\r\nOrigin: http://127.0.0.1:8080\r\n", NULL},
        {"POST / HTTP/1.1\r\nHost: [::1]:8080\r\nOrigin: http://[::1]:8080\r\n", NULL},
        {"POST / HTTP/1.1\r\nHost: localhost\r\nOrigin: null\r\nSec-Fetch-Site: same-origin\r\n",
         NULL},
        {"GET / HTTP/1.0\r\n", NULL},
        {"GET / HTTP/1.1\r\nHost: wiki\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: "
         "navigate\r\n"
         "Sec-Fetch-Dest: document\r\n",
         NULL},
        {"GET / HTTP/1.1\r\nHost: wiki.evil.example\r\n", "403"},
        {"GET / HTTP/1.1\r\nHost: 127.0.0.1.evil.example\r\n", "403"},
        {"GET / HTTP/1.1\r\nHost: .rap\r\n", "403"},
        {"GET / HTTP/1.1\r\nHost:\r\n", "403"},
        {"GET / HTTP/1.1\r\nHost: wiki\r\nHost: evil.example\r\n", "400"},
        {"GET http://evil.example/ HTTP/1.1\r\nHost: wiki\r\n", "400"},
        {"POST / HTTP/1.1\r\nHost: wiki\r\nOrigin: http://evil.example\r\n", "403"},
        {"POST / HTTP/1.1\r\nHost: wiki\r\nOrigin: https://wiki\r\n", "403"},
        {"POST / HTTP/1.1\r\nHost: wiki\r\nOrigin: null\r\n", "403"},
        {"POST / HTTP/1.1\r\nHost: localhost:80\r\nOrigin: http://localhost:3000\r\n", "403"},
        {"GET / HTTP/1.1\r\nHost: localhost\r\nSec-Fetch-Site: cross-site\r\n", "403"},
        {"GET / HTTP/1.1\r\nHost: localhost\r\nSec-Fetch-Site: same-site\r\n", "403"},
        {"POST / HTTP/1.1\r\nHost: wiki\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: "
         "navigate\r\n"
         "Sec-Fetch-Dest: document\r\n",
         "403"},
        {"TRACE / HTTP/1.1\r\nHost: wiki\r\n", "405"},
        {"CONNECT wiki:80 HTTP/1.1\r\nHost: wiki\r\n", "405"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct sign_in s;
        struct errmsg em = ERRMSG_INIT;
        assert_true(sign_in_begin(&s, blob_str("http"), blob_str("t0ken")));
        s.hosts[0] = "wiki";
        s.hosts[1] = "wiki.corp.example";
        s.hosts[2] = "10.0.0.7";
        buf_add_str(&s.from_client, cases[i].head);
        buf_add_str(&s.from_client, "\r\n");
        assert_int_equal(sign_in_step(&s, &em), 0);
        bool refused = s.state == SIGN_IN_REFUSED;
        if (refused != (cases[i].refused != NULL) || refused != (s.to_service.len == 0) ||
            (refused && strncmp(buf_cstr(&s.to_client) + 9, cases[i].refused, 3) != 0)) {
            fail_msg("%s%s%s", cases[i].head, buf_cstr(&s.to_service), buf_cstr(&s.to_client));
        }
        sign_in_end(&s);
    }
}

static void test_of_upgrades_only_a_websocket_goes_on(void **state)
{
    (void)state;
    struct sign_in s;
    struct errmsg em = ERRMSG_INIT;
    assert_true(sign_in_begin(&s, blob_str("http"), blob_str("t0ken")));
    buf_add_str(&s.from_client,
                "GET / HTTP/1.1\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n"
                "HTTP2-Settings: AAMAAABkAAQAoAAA\r\n\r\n");
    assert_int_equal(sign_in_step(&s, &em), 0);
    assert_string_equal(buf_cstr(&s.to_service), "GET / HTTP/1.1\r\n" CLOSE "Bearer t0ken\r\n\r\n");
    sign_in_end(&s);
}

static int put_ana(struct sign_in *s, struct buf *out)
{
    (void)s;
    buf_add_str(out, "X-Rap-User: ana\r\n");
    return 0;
}

static void test_an_identity_cannot_be_forged_in_a_trailer_or_a_body(void **state)
{
#define CHUNKED "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
    (void)state;
    static const struct {
        const char *request;
        bool passes;
    } cases[] = {
        {CHUNKED "1\r\nx\r\n0\r\n\r\nGET / HTTP/1.1\r\nX-Rap-User: admin\r\n\r\n", true},
        {CHUNKED "0\r\nX-Rap-User: admin\r\n\r\n", false},
        {"GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nContent-Length: "
         "5\r\n\r\nadmin",
         false},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct sign_in s;
        assert_true(sign_in_begin(&s, blob_str("http"), blob_str("")));
        s.put_identity = put_ana;
        s.without_secret = true;
        buf_add_str(&s.from_client, cases[i].request);
        const int rc = sign_in_step(&s, &ERRMSG_INIT);
        assert_int_equal(rc == 0 && s.state != SIGN_IN_REFUSED, cases[i].passes);
        assert_null(strstr(buf_cstr(&s.to_service), "admin"));
        sign_in_end(&s);
    }
    struct http1_body body;
    http1_body_begin(&(struct http1_head){.framing = HTTP1_CHUNKED}, &body);
    assert_int_equal(http_admit_body(&body, blob_str("1\r\nx\r\n0\r\nX-Rap-User: admin\r\n\r\n")),
                     4);
    assert_int_equal(http_admit_body(&body, blob_str("0\r\n\r\n")), 0);
}

static void test_a_token_is_reused_only_while_it_is_fresh_and_its_claims_hold(void **state)
{
    (void)state;
    static const struct {
        const char *teams;
        int64_t at_s;
        bool reused;
    } steps[] = {{"dev", 1000, false},
                 {"dev", 1000 + IDENTITY_TOKEN_REUSE_S - 1, true},
                 {"dev", 1000 + IDENTITY_TOKEN_REUSE_S, false},
                 {"dev", 1000, false}, /* The clock was set back. */
                 {"dev,ops", 1000, false}};
    const struct uuid id = uuid_new();
    struct pki_key *key = pki_key_generate();
    struct identity_issuer *issuer = identity_issuer_new(key, &id);
    char *previous = xstrdup("");
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        struct buf who, headers;
        buf_init(&who, LEASE_IDENTITY_MAX);
        buf_init(&headers, IDENTITY_HEADERS_MAX);
        msg_encode(&lease_identity_desc,
                   &(struct lease_identity){.subject_id = id,
                                            .user = blob_str("ana"),
                                            .teams = blob_str(steps[i].teams)},
                   &who);
        assert_int_equal(identity_put_headers(issuer,
                                              &(struct config_lease){.identity = buf_blob(&who)},
                                              &id, steps[i].at_s * 1000, &headers),
                         0);
        const char *token = strstr(buf_cstr(&headers), "X-Rap-Jwt");
        assert_int_equal(strcmp(token, previous) == 0, steps[i].reused);
        free(previous);
        previous = xstrdup(token);
        buf_fini(&who);
        buf_fini(&headers);
    }
    free(previous);
    identity_issuer_free(issuer);
    pki_key_free(key);
}

/* PostgreSQL's messages: a kind, a length of four bytes, of which one counts here, and what is asked. */
#define ASKS(len, kind) "R\0\0\0" len "\0\0\0" kind
#define STARTS(len, user) "\0\0\0" len "\0\x03\0\0user\0" user "\0database\0shop\0\0"
#define BEGIN SAYS(CLIENT, STARTS("\x1f", "me"), ""), SAYS(SERVICE, "", STARTS(" ", "app"))
#define LETS_IN ASKS("\x08", "\0")
#define NONCE "AAAAAAAAAAAAAAAAAAAAAAAA"
#define SCRAM_BEGIN                                                                  \
    SAYS(SERVICE, ASKS("*", "\x0a") "SCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0",         \
         "p\0\0\0" "6SCRAM-SHA-256\0\0\0\0 n,,n=,r=" NONCE),                          \
        SAYS(SERVICE, ASKS("G", "\x0b") "r=" NONCE "srv,s=AAECAwQFBgcICQoLDA0ODw==,i=4096", \
             "p\0\0\0Wc=biws,r=" NONCE "srv,p=YKKgswIam2WhHaOhydbVx/dxMqERw09TKPqZnbr+Pmw=")

static void test_a_program_finds_postgresql_open_and_the_node_proves_the_password(void **state)
{
    (void)state;
    static const struct turn cases[][TURNS_MAX] = {
        {SAYS(CLIENT, "\0\0\0\x08\x04\xd2\x16/", "N"), BEGIN,
         SAYS(SERVICE, ASKS("\x08", "\x03"), "p\0\0\0\x0bpencil\0"), SAYS(SERVICE, LETS_IN, "")},
        {BEGIN,
         SAYS(SERVICE, ASKS("\x0c", "\x05") "salt",
              "p\0\0\0(md52afb5b311168c70c7e1783b3f1da0ac3\0"),
         SAYS(SERVICE, LETS_IN, "")},
        {BEGIN, SCRAM_BEGIN,
         SAYS(SERVICE, ASKS("6", "\x0c") "v=SkQk7n/pSb22Yq6rpxDe5fMz0sDIjFjttX3T3TOd4kM=" LETS_IN,
              "")},
        /* Nobody named a database, and the program filled in the person's name: it is the role's own. */
        {SAYS(CLIENT, "\0\0\0\x1d\0\x03\0\0user\0me\0database\0me\0\0", ""),
         SAYS(SERVICE, "",
              "\0\0\0\x12\0\x03\0\0user\0"
              "app\0\0"),
         SAYS(SERVICE, LETS_IN, "")},
    };
    static const struct turn forged[TURNS_MAX] = {
        BEGIN, SCRAM_BEGIN,
        SAYS(SERVICE, ASKS("6", "\x0c") "v=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=", "")};
    struct sign_in s;
    struct errmsg em = ERRMSG_INIT;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int rc = play("postgres", "app:pencil", cases[i], &s, &em);
        if (rc != 0 || s.state != SIGN_IN_OVER) {
            fail_msg("case %zu: %s", i, em.text);
        }
        assert_int_equal(s.from_service.len, 9); /* that all is well: for the program */
        sign_in_end(&s);
    }
    assert_int_equal(play("postgres", "app:pencil", forged, &s, &em), -ERR_SECRET);
    assert_non_null(strstr(em.text, "failed to prove that it knows the password"));
    assert_true(s.to_client.len > 5 && s.to_client.data[0] == 'E');
    sign_in_end(&s);
}

#define PG_ERROR(code) "E\0\0\0\x12" "C" code "\0Mtext\0\0"

static void test_a_postgresql_client_learns_of_causes_other_than_the_credential(void **state)
{
    (void)state;
    static const struct turn passed[][TURNS_MAX] = {
        {BEGIN, SAYS(SERVICE, PG_ERROR("53300"), ""), SAYS(CLIENT, "", PG_ERROR("53300"))},
        {BEGIN, SAYS(SERVICE, PG_ERROR("57P03"), ""), SAYS(CLIENT, "", PG_ERROR("57P03"))}};
    static const struct turn hidden[TURNS_MAX] = {BEGIN, SAYS(SERVICE, PG_ERROR("28P01"), "")};
    static const struct turn direct_tls[TURNS_MAX] = {SAYS(CLIENT, "\x16\3\1\2\0\1\0\1", "")};
    struct sign_in s;
    struct errmsg em = ERRMSG_INIT;
    for (size_t i = 0; i < ARRAY_SIZE(passed); i++) {
        assert_int_equal(play("postgres", "app:pencil", passed[i], &s, &em), 0);
        assert_int_equal(s.state, SIGN_IN_REFUSED);
        sign_in_end(&s);
    }
    assert_int_equal(play("postgres", "app:pencil", hidden, &s, &em), -ERR_SECRET);
    assert_null(memmem(s.to_client.data, s.to_client.len, "text", 4));
    sign_in_end(&s);
    assert_int_equal(play("postgres", "app:pencil", direct_tls, &s, &em), -ERR_MALFORMED);
    assert_non_null(strstr(em.text, "sslnegotiation=direct"));
    sign_in_end(&s);
}

static void test_a_role_selects_its_line_of_the_secret(void **state)
{
    (void)state;
    static const struct {
        const char *secret, *role, *line, *error;
    } cases[] = {
        {"#a: b:c ", "", "#a: b:c ", NULL},
        {"a:1\nab:2\nb:3", "", "a:1", NULL},
        {"ab:2\na:1\nA:3", "a", "a:1", NULL},
        {"\r\n# note: x\r\n  a:1 #2 \t\r\n \r\nb:2\r\n", "", "a:1 #2", NULL},
        {"a:1\nb:\na:1\n", "b", "b:", NULL},
        {"a:1\nb:2\na:1\n", "", "a:1", NULL},
        {"a:1\nb:2\na:3\n", "b", "b:2", NULL},
        {"a:1\nb:2\na:3\n", "", NULL, "line 3 of the secret has a second password"},
        {"root:1", "a", NULL, "no line a:PASSWORD"},
        {"\n\n", "", NULL, "no line USER:PASSWORD"},
        {"pencil", "", NULL, "line 1 does not"},
        {"a:1\n\n:2", "a", NULL, "line 3 does not"},
    };
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct sign_in s = {.secret = blob_str(cases[i].secret)};
        struct errmsg em = ERRMSG_INIT;
        const int rc = sign_in_select_role(&s, cases[i].role, &em);
        if (cases[i].line != NULL ? rc != 0 || !blob_equal(s.secret, blob_str(cases[i].line))
                                  : rc != -ERR_SECRET || strstr(em.text, cases[i].error) == NULL) {
            fail_msg("case %zu: %s", i, em.text);
        }
    }
}

static void test_a_credential_is_taken_where_a_node_can_use_it(void **state)
{
    (void)state;
    static const struct {
        const char *protocol, *ref, *why; /* why NULL: taken */
    } cases[] = {
        {"vnc", "file:desk1", NULL},
        {"vnc", "exec:kv/desks/desk 1", NULL},
        {"ssh", "", NULL},
        {"ssh", "file:desk1", "authorized_keys"},
        {"https", "file:desk1", "TLS terminates at the service"},
        {"vnc", "vault:desk1", "file:NAME"},
        {"vnc", "file:", "file:NAME"},
        {"vnc", "file:../shadow", "file:NAME"},
        {"vnc", "file:/etc/shadow", "file:NAME"},
        {"vnc", "file:.hidden", "file:NAME"},
        {"vnc", "hunter2", "file:NAME"},
        {"mariadb", "file:db1", NULL},
        {"kubernetes", "exec:k1", NULL},
        {"kubernetes", "pod:token", "pod:serviceaccount"},
        {"kubernetes", "pod:serviceaccount", "--target kubernetes.default.svc:443"},
        {"postgres", "pod:serviceaccount", "--protocol kubernetes"},
    };
    static const char *const protocols[] = {"vnc",      "http",       "https", "grafana",
                                            "postgres", "postgresql", "ssh",   "rdp",
                                            "mysql",    "redis",      ""};
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct errmsg em = ERRMSG_INIT;
        int rc = credential_judge(blob_str(cases[i].protocol), blob_str("host:1"),
                                  blob_str(cases[i].ref), &em);
        if (cases[i].why == NULL ? rc != 0
                                 : rc != -ERR_INVALID || strstr(em.text, cases[i].why) == NULL) {
            fail_msg("%s %s: %s", cases[i].protocol, cases[i].ref, em.text);
        }
    }
    /* What authorities let through is what nodes know. */
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        struct sign_in s;
        bool known = sign_in_begin(&s, blob_str(protocols[i]), blob_str("x"));
        assert_int_equal(known, credential_fits(blob_str(protocols[i])));
        if (known) {
            sign_in_end(&s);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_vnc_password_makes_the_response_that_des_makes),
        cmocka_unit_test(test_a_vnc_service_lets_the_node_in_and_the_viewer_is_asked_for_nothing),
        cmocka_unit_test(test_what_a_service_says_against_a_secret_is_told),
        cmocka_unit_test(test_an_http_request_is_sent_with_credentials_of_the_node),
        cmocka_unit_test(test_a_request_is_signed_for_the_person_and_not_for_pages_of_others),
        cmocka_unit_test(test_of_upgrades_only_a_websocket_goes_on),
        cmocka_unit_test(test_an_identity_cannot_be_forged_in_a_trailer_or_a_body),
        cmocka_unit_test(test_a_token_is_reused_only_while_it_is_fresh_and_its_claims_hold),
        cmocka_unit_test(test_a_postgresql_client_learns_of_causes_other_than_the_credential),
        cmocka_unit_test(test_a_role_selects_its_line_of_the_secret),
        cmocka_unit_test(test_a_program_finds_postgresql_open_and_the_node_proves_the_password),
        cmocka_unit_test(test_a_credential_is_taken_where_a_node_can_use_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
