/* The ACME client against scripted responses from RFC 8555 and RFC 9773. The script's CA checks every request's JWS. */
#include "client/acme/acme.h"

#include "base/text.h"
#include "base/text_file.h"
#include "json/json.h"
#include "lib/web_ca.h"
#include "pki/jwt.h"

#include <openssl/hmac.h>
#include <setjmp.h>

#include <cmocka.h>

#define CA "https://ca.example"
#define NAME "wiki.example.org"
#define TEXT_MAX (1u << 18)
#define FOREVER 1000

/* In the texts of a script, ' stands for ". */
struct turn {
    const char *path;
    const char *payload; /* NULL: a GET request; "*": any payload */
    long status;         /* 0: the connection fails */
    const char *body, *location;
    uint32_t retry_after_ms;
    unsigned times; /* 0: once */
    bool lacks_nonce;
};
#define TURN(p, load, code, text, ...) {.path = p, .payload = load, .status = code, .body = text, __VA_ARGS__}
#define PROBLEM(type, detail) "{'type':'urn:ietf:params:acme:error:" type "','detail':'" detail "'}"
#define DIRECTORY_WITH(more)                                                                \
    TURN("/dir", NULL, 200,                                                                 \
         "{'newNonce':'" CA "/nonce','newAccount':'" CA "/new-account','newOrder':'" CA    \
         "/new-order'" more "}", .lacks_nonce = true)
#define DIRECTORY DIRECTORY_WITH(",'renewalInfo':'" CA "/renewal'")
#define NONCE TURN("/nonce", NULL, 204, "")
#define LOOKUP(...) TURN("/new-account", "{'onlyReturnExisting':true}", __VA_ARGS__)
#define ACCOUNT LOOKUP(200, "{'status':'valid'}", .location = CA "/account")
#define NO_ACCOUNT LOOKUP(400, PROBLEM("accountDoesNotExist", "unknown"))
#define LOG_IN DIRECTORY, NONCE, ACCOUNT
#define ORDER(status)                                                                         \
    "{'status':'" status "','authorizations':['" CA "/authz'],'finalize':'" CA "/finalize'," \
    "'certificate':'" CA "/cert'}"
#define IDENTIFIERS "{'identifiers':[{'type':'dns','value':'" NAME "'}]"
#define NEW_ORDER(...) TURN("/new-order", IDENTIFIERS "}", __VA_ARGS__)
#define REPLACEMENT(...) TURN("/new-order", IDENTIFIERS ",'replaces':'" WEB_CA_RENEWAL_ID "'}", __VA_ARGS__)
#define CREATED(status) 201, ORDER(status), .location = CA "/order"
#define AUTHZ(status, challenge, ...)                                                           \
    TURN("/authz", "", 200,                                                                     \
         "{'status':'" status "','challenges':[{'type':'dns-01','status':'pending','url':'" CA \
         "/dns','token':'x'},{'type':'http-01','url':'" CA "/challenge'," challenge "}]}", __VA_ARGS__)
#define FRESH_AUTHZ AUTHZ("pending", "'status':'pending','token':'evaGxfADs6pSRb2LAv9IZ'")
#define VALIDATE LOG_IN, NEW_ORDER(CREATED("pending")), FRESH_AUTHZ, TURN("/challenge", "{}", 200, "{}")
#define READ_ORDER(status, ...) TURN("/order", "", 200, ORDER(status), __VA_ARGS__)
#define RUN(task, ...) run(task, (const struct turn[]){__VA_ARGS__, {.path = NULL}})

static struct {
    struct acme_job job;
    struct acme_binding binding;
    struct jwt_signer *account;
    const struct turn *turn;
    unsigned repeats, nonce, probes, unanswered_probes;
    bool nonce_is_used;
    uint64_t now_ms, latency_ms;
    struct buf csr, payload, encoded;
    struct acme_result result;
    char error[ACME_ERROR_MAX + 1];
} t;

static void add_quoted(struct buf *out, const char *text)
{
    for (; *text != '\0'; text++) {
        buf_add(out, *text == '\'' ? "\"" : text, 1);
    }
}

static void assert_member(struct blob doc, const char *key, const char *expected)
{
    char text[ACME_URL_MAX + 1];
    mp_find_str(doc, key, text, sizeof text);
    assert_string_equal(text, expected);
}

static void assert_is_account_key(struct blob jwk)
{
    assert_member(jwk, "kty", "EC");
    assert_member(jwk, "crv", "P-256");
    assert_member(jwk, "x", jwt_signer_jwk(t.account)->x);
    assert_member(jwk, "y", jwt_signer_jwk(t.account)->y);
}

/* Appends the member's text to `out_input` unless that is NULL, and its decoded bytes to `out`. */
static void decode_member(struct blob jws, const char *key, struct buf *out_input, struct buf *out)
{
    char text[16384];
    assert_true(mp_find(jws, key).len > 0);
    mp_find_str(jws, key, text, sizeof text);
    assert_int_equal(b64url_decode(text, strlen(text), out), 0);
    if (out_input != NULL) {
        buf_addf(out_input, "%s%s", out_input->len > 0 ? "." : "", text);
    }
}

static void assert_signed_by_account(struct blob input, struct blob signature)
{
    AUTO_BUF(pem, TEXT_MAX);
    uint8_t der[80], *end = der;
    assert_int_equal(signature.len, 64);
    assert_true(jwk_put_pem(jwt_signer_jwk(t.account)->x, jwt_signer_jwk(t.account)->y, &pem));
    BIO *in = BIO_new_mem_buf(pem.data, (int)pem.len);
    EVP_PKEY *key = PEM_read_bio_PUBKEY(in, NULL, NULL, NULL);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    ECDSA_SIG *pair = ECDSA_SIG_new();
    CHECK(ECDSA_SIG_set0(pair, BN_bin2bn(signature.data, 32, NULL),
                         BN_bin2bn(signature.data + 32, 32, NULL)) == 1 &&
          i2d_ECDSA_SIG(pair, &end) > 0 &&
          EVP_DigestVerifyInit(ctx, NULL, EVP_sha256(), NULL, key) == 1);
    assert_int_equal(EVP_DigestVerify(ctx, der, (size_t)(end - der), input.data, input.len), 1);
    ECDSA_SIG_free(pair);
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
    BIO_free(in);
}

/* RFC 8555, sections 6.2 to 6.5. Leaves the payload in t.payload. */
static void check_jws(const char *url, const char *body)
{
    AUTO_BUF(jws, TEXT_MAX);
    AUTO_BUF(input, TEXT_MAX);
    AUTO_BUF(text, TEXT_MAX);
    AUTO_BUF(header, TEXT_MAX);
    AUTO_BUF(signature, TEXT_MAX);
    char nonce[32];
    buf_clear(&t.payload);
    assert_int_equal(json_to_doc(blob_str(body), &jws, &ERRMSG_INIT), 0);
    decode_member(buf_blob(&jws), "protected", &input, &text);
    decode_member(buf_blob(&jws), "payload", &input, &t.payload);
    decode_member(buf_blob(&jws), "signature", NULL, &signature);
    assert_int_equal(json_to_doc(buf_blob(&text), &header, &ERRMSG_INIT), 0);
    (void)snprintf(nonce, sizeof nonce, "nonce%u", t.nonce);
    assert_false(t.nonce_is_used);
    assert_member(buf_blob(&header), "nonce", nonce);
    assert_member(buf_blob(&header), "alg", "ES256");
    assert_member(buf_blob(&header), "url", url);
    const bool names_key = strcmp(url, CA "/new-account") == 0;
    assert_member(buf_blob(&header), "kid", names_key ? "" : CA "/account");
    assert_int_equal(mp_find(buf_blob(&header), "jwk").len > 0, names_key);
    if (names_key) {
        assert_is_account_key(mp_find(buf_blob(&header), "jwk"));
    }
    if (t.repeats == 0) { /* OpenSSL takes a millisecond to read the key. */
        assert_signed_by_account(buf_blob(&input), buf_blob(&signature));
    }
    t.nonce_is_used = true;
}

static int exchange(void *data, const char *url, const char *body, struct acme_response *ret,
                    struct errmsg *em)
{
    const struct turn *turn = t.turn;
    AUTO_BUF(expected, TEXT_MAX);
    (void)data;
    assert_true(t.now_ms < ACME_DEADLINE_MS);
    assert_string_equal(url + strlen(CA), turn->path != NULL ? turn->path : "no more requests");
    assert_int_equal(body != NULL, turn->payload != NULL);
    if (body != NULL && turn->payload != NULL) {
        check_jws(url, body);
        add_quoted(&expected,
                   strcmp(turn->payload, "*") != 0 ? turn->payload : buf_cstr(&t.payload));
        assert_string_equal(buf_cstr(&t.payload), buf_cstr(&expected));
    }
    if (++t.repeats >= turn->times) {
        t.turn++;
        t.repeats = 0;
    }
    t.now_ms += t.latency_ms;
    if (turn->status == 0) {
        return errmsg_set(em, -ERR_UNREACHABLE, "connection reset");
    }
    ret->status = turn->status;
    ret->retry_after_ms = turn->retry_after_ms;
    add_quoted(&ret->body, turn->body);
    text_copy(ret->location, sizeof ret->location,
              blob_str(turn->location != NULL ? turn->location : ""));
    if (!turn->lacks_nonce) {
        (void)snprintf(ret->nonce, sizeof ret->nonce, "nonce%u", ++t.nonce);
        t.nonce_is_used = false;
    }
    return 0;
}

static bool is_answered(void *data, const char *name, const char *token, const char *answer)
{
    char expected[128];
    (void)data;
    (void)snprintf(expected, sizeof expected, "%s.%s", token, jwt_signer_jwk(t.account)->id);
    assert_string_equal(name, NAME);
    assert_string_equal(token, "evaGxfADs6pSRb2LAv9IZ");
    assert_string_equal(answer, expected);
    return ++t.probes > t.unanswered_probes;
}

static void pass_time(uint32_t ms)
{
    t.now_ms += ms;
}

static uint64_t now_ms(void)
{
    return t.now_ms;
}

/* Returns the result's error. The client must use the whole script. */
static const char *run(enum acme_task task, const struct turn *script)
{
    static const struct acme_transport transport = {
        .exchange = exchange, .is_answered = is_answered, .pause = pass_time, .now_ms = now_ms};
    t.job.task = task;
    t.turn = script;
    t.now_ms = t.repeats = t.probes = 0;
    buf_clear(&t.encoded);
    acme_run(&t.job, &t.binding, &transport, &t.encoded);
    assert_int_equal(msg_decode(&acme_result_desc, MSG_STRICT, buf_blob(&t.encoded), &t.result), 0);
    text_copy(t.error, sizeof t.error, t.result.error);
    if (t.turn->path != NULL && (t.turn->times != FOREVER || t.repeats == 0)) {
        fail_msg("%s was not requested: %s", t.turn->path, t.error);
    }
    assert_true(t.error[0] == '\0' || t.result.order_url.len + t.result.chain.len == 0);
    return t.error;
}

static int setup(void **state)
{
    static const uint8_t seed[PKI_KEY_BYTES] = {1};
    (void)state;
    memset(&t, 0, sizeof t);
    buf_init(&t.csr, TEXT_MAX);
    buf_init(&t.payload, TEXT_MAX);
    buf_init(&t.encoded, ACME_MESSAGE_MAX);
    web_ca_request(1, &t.csr);
    t.account = jwt_signer_of_seed(seed);
    t.job = (struct acme_job){.directory = blob_str(CA "/dir"),
                              .account_seed = blob_of(seed, sizeof seed),
                              .name = blob_str(NAME),
                              .order_url = blob_str(CA "/order"),
                              .csr = buf_blob(&t.csr)};
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    jwt_signer_free(t.account);
    buf_fini(&t.csr);
    buf_fini(&t.payload);
    buf_fini(&t.encoded);
    return 0;
}

static void assert_contains(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", text, part);
    }
}

#define assert_succeeds(error) assert_string_equal(error, "")

/* --- orders --- */

static void test_a_first_order_creates_the_account_and_validates_the_name(void **state)
{
    (void)state;
    t.job.email = blob_str("ops@example.org");
    t.unanswered_probes = 2;
    assert_succeeds(RUN(
        ACME_ORDER, DIRECTORY, NONCE, NO_ACCOUNT,
        TURN("/new-account", "{'termsOfServiceAgreed':true,'contact':['mailto:ops@example.org']}",
             201, "{}", .location = CA "/account"),
        NEW_ORDER(CREATED("pending")), FRESH_AUTHZ, TURN("/challenge", "{}", 200, "{}"),
        AUTHZ("pending", "'status':'processing'"), AUTHZ("valid", "'status':'valid'")));
    assert_true(blob_equal(t.result.order_url, blob_str(CA "/order")));
    assert_int_equal(t.probes, 3);
}

static void test_the_validation_starts_even_if_the_node_cannot_reach_itself(void **state)
{
    (void)state;
    t.unanswered_probes = FOREVER;
    assert_string_equal(
        RUN(ACME_ORDER, VALIDATE,
            AUTHZ("invalid", "'status':'invalid','error':" PROBLEM("dns", "NXDOMAIN"))),
        "the CA reports dns: NXDOMAIN");
    assert_int_equal(t.now_ms, 5000);
}

static void test_a_challenge_is_not_started_twice(void **state)
{
    (void)state;
    assert_succeeds(RUN(ACME_ORDER, LOG_IN, NEW_ORDER(CREATED("ready"))));
    assert_succeeds(
        RUN(ACME_ORDER, LOG_IN, NEW_ORDER(CREATED("pending")), AUTHZ("valid", "'status':'valid'")));
    assert_succeeds(RUN(ACME_ORDER, LOG_IN, NEW_ORDER(CREATED("pending")),
                        AUTHZ("pending", "'status':'processing'"),
                        AUTHZ("valid", "'status':'valid'")));
}

static void test_a_bad_nonce_is_retried_a_limited_number_of_times(void **state)
{
    (void)state;
    assert_succeeds(RUN(ACME_ORDER, LOG_IN, NEW_ORDER(400, PROBLEM("badNonce", "old"), .times = 3),
                        NEW_ORDER(400, PROBLEM("badNonce", "old"), .lacks_nonce = true), NONCE,
                        NEW_ORDER(CREATED("ready"))));
    assert_contains(
        RUN(ACME_COLLECT, LOG_IN, TURN("/order", "", 400, PROBLEM("badNonce", "old"), .times = 20)),
        "badNonce");
    assert_false(t.result.order_is_void);
    assert_contains(RUN(ACME_ORDER, DIRECTORY, TURN("/nonce", NULL, 204, "", .lacks_nonce = true)),
                    "no nonce");
}

static void test_retry_after_of_a_refusal_ends_the_job(void **state)
{
    (void)state;
    assert_string_equal(
        RUN(ACME_ORDER, LOG_IN,
            NEW_ORDER(429, PROBLEM("rateLimited", "too many"), .retry_after_ms = 86400000)),
        "the CA reports rateLimited: too many");
    assert_int_equal(t.result.retry_after_ms, 86400000);
    assert_string_equal(
        RUN(ACME_ORDER, DIRECTORY, NONCE, LOOKUP(503, "<html>", .retry_after_ms = 7000)),
        "the CA reports HTTP status 503: " CA "/new-account");
    assert_int_equal(t.result.retry_after_ms, 7000);
    assert_contains(
        RUN(ACME_ORDER, LOG_IN, NEW_ORDER(400, PROBLEM("badNonce", "old"), .retry_after_ms = 1000)),
        "badNonce");
    assert_int_equal(t.result.retry_after_ms, 1000);
}

static void test_polling_waits_as_long_as_the_ca_requests(void **state)
{
    (void)state;
    assert_succeeds(
        RUN(ACME_ORDER, VALIDATE,
            AUTHZ("pending", "'status':'processing'", .retry_after_ms = 30000, .times = 2),
            AUTHZ("valid", "'status':'valid'")));
    assert_int_equal(t.now_ms, 60000);
    assert_contains(
        RUN(ACME_COLLECT, LOG_IN, READ_ORDER("processing", .retry_after_ms = 86400000, .times = 4)),
        "not finished");
    assert_int_equal(t.result.retry_after_ms, 0);
    assert_int_equal(t.now_ms, 90000);
    assert_false(t.result.order_is_void);
}

static void test_the_reason_of_a_challenge_that_stays_open_is_reported(void **state)
{
    (void)state;
    assert_contains(
        RUN(ACME_ORDER, VALIDATE,
            AUTHZ("pending", "'status':'processing','error':" PROBLEM("dns", "no record"),
                  .retry_after_ms = 30000, .times = 4)),
        "dns: no record");
    assert_contains(RUN(ACME_ORDER, LOG_IN, NEW_ORDER(CREATED("pending")), FRESH_AUTHZ,
                        TURN("/challenge", "{}", 200,
                             "{'status':'pending','error':" PROBLEM("connection", "refused") "}")),
                    "connection: refused");
}

static void test_no_request_starts_after_the_deadline(void **state)
{
    (void)state;
    assert_contains(RUN(ACME_COLLECT, LOG_IN, READ_ORDER("processing", .times = FOREVER)),
                    "not finished");
    assert_in_range(t.repeats, 10, 20);
    assert_in_range(t.now_ms, ACME_DEADLINE_MS - 10000, ACME_DEADLINE_MS);
    assert_false(t.result.order_is_void);
    t.latency_ms = ACME_DEADLINE_MS / 3 + 1;
    assert_contains(RUN(ACME_ORDER, LOG_IN), "not finished");
}

static void test_a_renewal_names_its_predecessor_unless_the_ca_refuses_that(void **state)
{
    (void)state;
    t.job.renewal_id = blob_str(WEB_CA_RENEWAL_ID);
    assert_succeeds(RUN(ACME_ORDER, LOG_IN, REPLACEMENT(CREATED("ready"))));
    assert_succeeds(
        RUN(ACME_ORDER, DIRECTORY_WITH(""), NONCE, ACCOUNT, NEW_ORDER(CREATED("ready"))));
    assert_succeeds(RUN(ACME_ORDER, LOG_IN, REPLACEMENT(409, PROBLEM("alreadyReplaced", "taken")),
                        NEW_ORDER(CREATED("ready"))));
    assert_contains(RUN(ACME_ORDER, LOG_IN, REPLACEMENT(429, PROBLEM("rateLimited", "wait"))),
                    "rateLimited");
    assert_contains(RUN(ACME_ORDER, LOG_IN, REPLACEMENT(500, "")), "500");
}

/* --- certificates --- */

static void test_an_order_is_finalized_only_once(void **state)
{
    AUTO_BUF(pem, TEXT_MAX);
    AUTO_BUF(finalize, TEXT_MAX);
    (void)state;
    web_ca_issue((struct web_ca_order){.name = NAME, .key = 1}, &pem);
    web_ca_issue((struct web_ca_order){.name = "ca.example", .key = 2}, &pem);
    buf_add_str(&finalize, "{'csr':'");
    b64url_encode(t.job.csr, &finalize);
    buf_add_str(&finalize, "'}");
    const struct turn download = TURN("/cert", "", 200, buf_cstr(&pem));
    assert_succeeds(RUN(ACME_COLLECT, LOG_IN, READ_ORDER("pending"), READ_ORDER("ready"),
                        TURN("/finalize", buf_cstr(&finalize), 200, ORDER("processing")),
                        READ_ORDER("valid"), download));
    assert_succeeds(
        RUN(ACME_COLLECT, LOG_IN, READ_ORDER("processing"), READ_ORDER("valid"), download));
    assert_true(blob_equal(t.result.chain, buf_blob(&pem)));
    assert_true(blob_equal(t.result.renewal_id, blob_str(WEB_CA_RENEWAL_ID)));
    assert_int_equal(t.result.from_ms, WEB_CA_FROM_MS);
    assert_int_equal(t.result.until_ms, WEB_CA_UNTIL_MS);
}

static void assert_collection_fails(const char *error, const char *part, bool is_void)
{
    assert_contains(error, part);
    assert_int_equal(t.result.order_is_void, is_void);
}

static void test_an_order_is_void_only_if_it_can_never_succeed(void **state)
{
#define COLLECT(...) RUN(ACME_COLLECT, LOG_IN, __VA_ARGS__)
    (void)state;
    assert_collection_fails(
        COLLECT(TURN("/order", "", 200, "{'status':'invalid','error':" PROBLEM("caa", "no") "}")),
        "caa: no", true);
    assert_collection_fails(COLLECT(TURN("/order", "", 404, "")), "404", true);
    assert_collection_fails(
        COLLECT(READ_ORDER("ready"), TURN("/finalize", "*", 400, PROBLEM("badCSR", "no"))),
        "badCSR", true);
    assert_collection_fails(COLLECT(READ_ORDER("ready"), TURN("/finalize", "*", 429, "")), "429",
                            false);
    assert_collection_fails(COLLECT(READ_ORDER("ready"), TURN("/finalize", "*", 0, "")), "reset",
                            false);
    assert_collection_fails(COLLECT(READ_ORDER("valid"), TURN("/cert", "", 502, "")), "502", false);
    assert_collection_fails(RUN(ACME_COLLECT, TURN("/dir", NULL, 403, "")), "403", false);
}

static void test_a_certificate_for_another_key_or_name_voids_the_order(void **state)
{
    static const struct web_ca_order orders[] = {
        {.name = NAME, .key = 2},
        {.name = "other.example.org", .key = 1},
        {.name = NAME, .key = 1, .ends_before_start = true}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(orders); i++) {
        AUTO_BUF(pem, TEXT_MAX);
        web_ca_issue(orders[i], &pem);
        web_ca_issue((struct web_ca_order){.name = NAME, .key = 1},
                     &pem); /* Only the first counts. */
        assert_collection_fails(
            COLLECT(READ_ORDER("valid"), TURN("/cert", "", 200, buf_cstr(&pem))),
            "not a certificate for " NAME, true);
    }
}

/* --- hostile texts --- */

static void test_texts_that_need_escapes_never_reach_a_request(void **state)
{
    (void)state;
    assert_contains(
        RUN(ACME_ORDER, DIRECTORY, NONCE, LOOKUP(200, "{}", .location = CA "/a\",\"b\":\"c")),
        "no valid Location");
    assert_contains(RUN(ACME_ORDER, LOG_IN, NEW_ORDER(201, ORDER("ready"))), "no valid Location");
    assert_contains(
        RUN(ACME_ORDER, LOG_IN,
            NEW_ORDER(201, "{'status':'pending','authorizations':['" CA "/a\\r\\nHost: b']}",
                      .location = CA "/order")),
        "no valid authorization");
    assert_contains(RUN(ACME_ORDER, LOG_IN, NEW_ORDER(CREATED("pending")),
                        AUTHZ("pending", "'status':'pending','token':'a\\'b'")),
                    "no valid 'token'");
    assert_contains(
        RUN(ACME_ORDER, LOG_IN, NEW_ORDER(CREATED("pending")),
            TURN("/authz", "", 200, "{'status':'pending','challenges':[7,{'type':'dns-01'}]}")),
        "no HTTP challenge");
    assert_contains(RUN(ACME_ORDER, TURN("/dir", NULL, 200, "<html>")), "not an ACME directory");
}

static void test_a_reason_is_printable_and_short(void **state)
{
    (void)state;
    assert_string_equal(
        RUN(ACME_ORDER, TURN("/dir", NULL, 400, PROBLEM("x", "a\\n\\u001b[2J\\'%s\\u00e9\\u007f"))),
        "the CA reports x: a  [2J'%s???");
    char *problem = xasprintf(PROBLEM("x", "%0100000d"), 0);
    char *order = xasprintf("{'status':'ready','finalize':'" CA "/%02000d'}", 0);
    assert_int_equal(strlen(RUN(ACME_ORDER, TURN("/dir", NULL, 400, problem))), ACME_ERROR_MAX);
    assert_contains(COLLECT(TURN("/order", "", 200, order)), "no valid 'finalize'");
    free(order);
    free(problem);
}

/* --- renewal information --- */

static void test_a_window_is_read_in_any_time_zone_or_ignored(void **state)
{
    static const struct {
        const char *start, *end;
        int64_t from_ms; /* The end is a day later. 0: there is no window. */
    } cases[] = {
        {"2025-01-02T04:00:00Z", "2025-01-03T04:00:00Z", 1735790400000},
        {"2025-01-02T09:30:00+05:30", "2025-01-02T20:00:00-08:00", 1735790400000},
        {"2025-01-02T04:00:00.250999999Z", "2025-01-03T04:00:00.25+00:00", 1735790400250},
        {"2025-01-03T04:00:00Z", "2025-01-02T04:00:00Z", 0},
        {"2025-01-02T04:00:00Z", "2025-01-02T05:00:00+01:00", 0},
        {"2025-01-02T04:00:00Z", "tomorrow", 0},
        {"2025-13-02T04:00:00Z", "2026-06-01T04:00:00Z", 0},
        {"", "2025-01-03T04:00:00Z", 0},
        {"+01:00", "-01:00", 0},
    };
    (void)state;
    t.job.renewal_id = blob_str(WEB_CA_RENEWAL_ID);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char body[256];
        (void)snprintf(body, sizeof body, "{'suggestedWindow':{'start':'%s','end':'%s'}}",
                       cases[i].start, cases[i].end);
        assert_succeeds(
            RUN(ACME_RENEWAL_INFO, DIRECTORY,
                TURN("/renewal/" WEB_CA_RENEWAL_ID, NULL, 200, body, .retry_after_ms = 21600000)));
        assert_int_equal(t.result.from_ms, cases[i].from_ms);
        assert_int_equal(t.result.until_ms,
                         cases[i].from_ms == 0 ? 0 : cases[i].from_ms + 86400000);
        assert_int_equal(t.result.retry_after_ms, 21600000);
    }
    assert_succeeds(RUN(ACME_RENEWAL_INFO, DIRECTORY_WITH("")));
    assert_int_equal(t.result.until_ms, 0);
    assert_contains(RUN(ACME_RENEWAL_INFO, DIRECTORY_WITH(",'renewalInfo':'" CA "/renewal/'"),
                        TURN("/renewal/" WEB_CA_RENEWAL_ID, NULL, 404, "")),
                    "404");
}

/* --- external account binding --- */

#define HMAC_KEY "\xfb\xff\xbe\x00secret"
#define HMAC_KEY_TEXT "-_--AHNlY3JldA"

/* Decodes the file first, as the client's process does. */
static int read_binding(struct blob file)
{
    struct buf text;
    memset(&t.binding, 0, sizeof t.binding);
    assert_int_equal(text_decode(file, sizeof t.binding, &text, &ERRMSG_INIT), 0);
    const int rc = acme_binding_parse(buf_blob(&text), &t.binding, &ERRMSG_INIT);
    buf_fini(&text);
    return rc;
}

static void test_a_binding_is_read_as_editors_save_it(void **state)
{
    static const char *const files[] = {
        "kid-1\n" HMAC_KEY_TEXT "\n",
        "kid-1\r\n" HMAC_KEY_TEXT "\r\n",
        "\xef\xbb\xbfkid-1\r" HMAC_KEY_TEXT,
        "\n\n  kid-1 \n\n\t" HMAC_KEY_TEXT "==  \n\n",
        "kid-1 +/++AHNlY3JldA==",
    };
    static const char *const invalid[] = {
        "",
        "kid-1\n",
        "kid-1\n==\n",
        "kid-1\nnot*base64\n",
        "kid-1\n" HMAC_KEY_TEXT "\nmore\n",
        "\"kid-1\"\n\"" HMAC_KEY_TEXT "\"\n",
        "Key ID: kid-1\nHMAC key: " HMAC_KEY_TEXT "\n",
        "EAB_KID=kid-1\nEAB_HMAC_KEY=" HMAC_KEY_TEXT "\n",
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        assert_int_equal(read_binding(blob_str(files[i])), 0);
        assert_string_equal(t.binding.id, "kid-1");
        assert_int_equal(t.binding.key_len, sizeof HMAC_KEY - 1);
        assert_memory_equal(t.binding.key, HMAC_KEY, t.binding.key_len);
    }
    for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
        if (read_binding(blob_str(invalid[i])) != -ERR_INVALID) {
            fail_msg("accepted: %s", invalid[i]);
        }
    }
}

/* RFC 8555, section 7.3.4. */
static void test_a_binding_signs_the_account_key(void **state)
{
#define BINDING_REQUIRED DIRECTORY_WITH(",'meta':{'externalAccountRequired':true}"), NONCE
    AUTO_BUF(doc, TEXT_MAX);
    AUTO_BUF(input, TEXT_MAX);
    AUTO_BUF(header, TEXT_MAX);
    AUTO_BUF(text, TEXT_MAX);
    AUTO_BUF(jwk, TEXT_MAX);
    AUTO_BUF(mac, TEXT_MAX);
    uint8_t expected[PKI_HASH_BYTES];
    (void)state;
    assert_contains(RUN(ACME_ORDER, BINDING_REQUIRED, NO_ACCOUNT), "set acme-eab");
    assert_succeeds(RUN(ACME_ORDER, BINDING_REQUIRED, ACCOUNT, NEW_ORDER(CREATED("ready"))));
    assert_int_equal(read_binding(blob_str("kid-1\n" HMAC_KEY_TEXT)), 0);
    assert_contains(
        RUN(ACME_ORDER, BINDING_REQUIRED, NO_ACCOUNT, TURN("/new-account", "*", 500, "")), "500");
    assert_int_equal(json_to_doc(buf_blob(&t.payload), &doc, &ERRMSG_INIT), 0);
    const struct blob jws = mp_find(buf_blob(&doc), "externalAccountBinding");
    decode_member(jws, "protected", &input, &header);
    decode_member(jws, "payload", &input, &text);
    decode_member(jws, "signature", NULL, &mac);
    assert_string_equal(buf_cstr(&header),
                        "{\"alg\":\"HS256\",\"kid\":\"kid-1\",\"url\":\"" CA "/new-account\"}");
    assert_int_equal(json_to_doc(buf_blob(&text), &jwk, &ERRMSG_INIT), 0);
    assert_is_account_key(buf_blob(&jwk));
    assert_non_null(
        HMAC(EVP_sha256(), HMAC_KEY, sizeof HMAC_KEY - 1, input.data, input.len, expected, NULL));
    assert_true(blob_equal(buf_blob(&mac), blob_of(expected, sizeof expected)));
}

#define CLIENT_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLIENT_TEST(test_a_first_order_creates_the_account_and_validates_the_name),
        CLIENT_TEST(test_the_validation_starts_even_if_the_node_cannot_reach_itself),
        CLIENT_TEST(test_a_challenge_is_not_started_twice),
        CLIENT_TEST(test_a_bad_nonce_is_retried_a_limited_number_of_times),
        CLIENT_TEST(test_retry_after_of_a_refusal_ends_the_job),
        CLIENT_TEST(test_polling_waits_as_long_as_the_ca_requests),
        CLIENT_TEST(test_the_reason_of_a_challenge_that_stays_open_is_reported),
        CLIENT_TEST(test_no_request_starts_after_the_deadline),
        CLIENT_TEST(test_a_renewal_names_its_predecessor_unless_the_ca_refuses_that),
        CLIENT_TEST(test_an_order_is_finalized_only_once),
        CLIENT_TEST(test_an_order_is_void_only_if_it_can_never_succeed),
        CLIENT_TEST(test_a_certificate_for_another_key_or_name_voids_the_order),
        CLIENT_TEST(test_texts_that_need_escapes_never_reach_a_request),
        CLIENT_TEST(test_a_reason_is_printable_and_short),
        CLIENT_TEST(test_a_window_is_read_in_any_time_zone_or_ignored),
        CLIENT_TEST(test_a_binding_is_read_as_editors_save_it),
        CLIENT_TEST(test_a_binding_signs_the_account_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
