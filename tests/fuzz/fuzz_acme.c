/* The ACME client against a CA whose responses are the input, and the small parsers around it. */
#include "fuzz/fuzz.h"
#include "fuzz/support/script.h"

#include "base/text.h"
#include "client/acme/acme.h"
#include "json/json.h"
#include "lib/web_ca.h"
#include "node/front_process/challenges.h"
#include "pki/web_certificate.h"

#define NAME "wiki.example.org"
#define CLAIMS "\n" NAME " thumbprint\nexample.org another"

enum action {
    RESPOND,   /* queues a response; the argument is an enum status plus enum header flags */
    LOCATE,    /* sets the Location header of later responses */
    RUN,       /* runs a job on the queue; the argument is an enum acme_task plus enum job flags */
    BINDING,   /* the file of acme-eab, for later jobs */
    CHALLENGE, /* a Host header, a slash and a token */
    SETTINGS,  /* a cluster_update */
    ACTION_COUNT
};
enum status { OK, CREATED, BAD_REQUEST, CONFLICT, TOO_MANY, UNAVAILABLE, REDIRECT, NO_CONNECTION };
enum header { NO_NONCE = 8, BAD_NONCE = 16, RETRY_SOON = 32, RETRY_LATE = 64 };
enum job { TASK_MASK = 3, RENEWS = 4, NEW_KEY = 8, UNREACHABLE = 16 };

static struct {
    struct queued {
        uint8_t flags;
        char location[ACME_URL_MAX + 1];
        struct buf body;
    } queue[SCRIPT_STEPS_MAX];
    size_t queued, taken;
    char location[ACME_URL_MAX + 1];
    struct acme_binding binding;
    uint8_t job_flags;
    uint64_t now_ms;
} ca;

/* No text of the CA may change the structure of a request. */
static void check_request(const char *url, const char *body)
{
    char text[16384];
    AUTO_BUF(jws, ACME_MESSAGE_MAX);
    AUTO_BUF(json, ACME_MESSAGE_MAX);
    AUTO_BUF(header, ACME_MESSAGE_MAX);
    CHECK(json_to_doc(blob_str(body), &jws, &ERRMSG_INIT) == 0);
    mp_find_str(buf_blob(&jws), "protected", text, sizeof text);
    CHECK(b64url_decode(text, strlen(text), &json) == 0);
    CHECK(json_to_doc(buf_blob(&json), &header, &ERRMSG_INIT) == 0);
    mp_find_str(buf_blob(&header), "url", text, sizeof text);
    CHECK(strcmp(text, url) == 0);
}

static int exchange(void *data, const char *url, const char *body, struct acme_response *ret,
                    struct errmsg *em)
{
    static const long statuses[] = {200, 201, 400, 409, 429, 503, 302};
    (void)data;
    CHECK(ca.now_ms < ACME_DEADLINE_MS && acme_text_is_plain(blob_str(url)));
    fuzz_observe("%s %s", body != NULL ? "POST" : "GET", url);
    if (body != NULL) {
        check_request(url, body);
    }
    const struct queued *q = ca.taken < ca.queued ? &ca.queue[ca.taken++] : NULL;
    if (q == NULL || q->flags % 8 == NO_CONNECTION) {
        return errmsg_set(em, -ERR_UNREACHABLE, "no connection");
    }
    ret->status = statuses[q->flags % 8];
    ret->retry_after_ms = (q->flags & RETRY_LATE) != 0   ? ACME_RETRY_AFTER_MAX_MS
                          : (q->flags & RETRY_SOON) != 0 ? 30000
                                                         : 0;
    text_copy(ret->nonce, sizeof ret->nonce,
              blob_str((q->flags & NO_NONCE) != 0    ? ""
                       : (q->flags & BAD_NONCE) != 0 ? "\""
                                                     : "n"));
    memcpy(ret->location, q->location, sizeof ret->location);
    buf_add(&ret->body, q->body.data, q->body.len);
    return 0;
}

static bool is_answered(void *data, const char *name, const char *token, const char *answer)
{
    (void)data, (void)name;
    CHECK(acme_text_is_plain(blob_str(token)) && strncmp(answer, token, strlen(token)) == 0);
    return (ca.job_flags & UNREACHABLE) == 0;
}

static void pass_time(uint32_t ms)
{
    ca.now_ms += ms;
}

static uint64_t now_ms(void)
{
    return ca.now_ms;
}

static void check_result(struct blob encoded)
{
    struct acme_result r;
    CHECK(msg_decode(&acme_result_desc, MSG_STRICT, encoded, &r) == 0);
    for (size_t i = 0; i < r.error.len; i++) {
        CHECK(r.error.data[i] >= ' ' && r.error.data[i] <= '~');
    }
    CHECK(r.error.len == 0 || r.chain.len + r.order_url.len == 0);
    CHECK(r.error.len > 0 || !r.order_is_void);
    CHECK(r.until_ms == 0 || (r.from_ms > 0 && r.from_ms < r.until_ms));
    CHECK(r.chain.len == 0 || (ca.job_flags & NEW_KEY) == 0);
    fuzz_observe_bytes(r.error.len > 0 ? "error" : "success", r.error);
    fuzz_observe_bytes("renewal", r.renewal_id);
    fuzz_observe("void=%d retry=%llu from=%lld", r.order_is_void,
                 (unsigned long long)r.retry_after_ms, (long long)r.from_ms);
}

static void run_job(uint8_t flags)
{
    static const uint8_t seed[PKI_KEY_BYTES] = {1};
    static const struct acme_transport transport = {
        .exchange = exchange, .is_answered = is_answered, .pause = pass_time, .now_ms = now_ms};
    AUTO_BUF(key, 4096);
    AUTO_BUF(csr, 4096);
    AUTO_BUF(result, ACME_MESSAGE_MAX);
    if ((flags & NEW_KEY) != 0) {
        web_certificate_request(NAME, &key, &csr);
    } else {
        web_ca_request(1, &csr);
    }
    ca.job_flags = flags;
    ca.now_ms = 0;
    acme_run(&(struct acme_job){.task = flags & TASK_MASK,
                                .directory = blob_str("/directory"),
                                .email = blob_str("ops@example.org"),
                                .account_seed = blob_of(seed, sizeof seed),
                                .name = blob_str(NAME),
                                .renewal_id = blob_str((flags & RENEWS) != 0 ? "a.b" : ""),
                                .order_url = blob_str("/order"),
                                .csr = buf_blob(&csr)},
             &ca.binding, &transport, &result);
    check_result(buf_blob(&result));
}

static void parse_binding(struct blob text)
{
    struct acme_binding b;
    if (acme_binding_parse(text, &b, &ERRMSG_INIT) == 0) {
        CHECK(acme_text_is_plain(blob_str(b.id)) && b.key_len > 0 && b.key_len <= sizeof b.key);
        fuzz_observe("binding %s %zu", b.id, b.key_len);
        ca.binding = b;
    }
}

/* The answer repeats the token, so it must never contain markup or a line break. */
static void answer_challenge(struct blob request)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-. ";
    const struct uuid cluster_id = {{1}};
    const uint8_t *slash = request.len > 0 ? memchr(request.data, '/', request.len) : NULL;
    AUTO_BUF(answer, 1024);
    if (slash == NULL) {
        return;
    }
    const size_t host_len = (size_t)(slash - request.data);
    const int rc = challenge_answer(CLAIMS, &cluster_id, blob_of(request.data, host_len),
                                    blob_of(slash + 1, request.len - host_len - 1), &answer);
    CHECK((rc == 0) == (answer.len > 0) && strspn(buf_cstr(&answer), allowed) == answer.len);
    fuzz_observe("answer %s", rc == 0 ? buf_cstr(&answer) : "none");
}

/* The client puts the directory and the contact into its requests without escapes. */
static void check_settings(struct blob encoded)
{
    struct errmsg em = ERRMSG_INIT;
    struct cluster_update b;
    if (msg_decode(&cluster_update_desc, MSG_STRICT, encoded, &b) != 0) {
        return;
    }
    const int rc = acme_settings_check(&b, &em);
    CHECK(rc != 0 || b.acme_directory.len == 0 || acme_text_is_plain(b.acme_directory));
    CHECK(rc != 0 || b.acme_email.len == 0 || acme_text_is_plain(b.acme_email));
    fuzz_observe("settings %s", rc == 0 ? "ok" : em.text);
}

static void run_step(void *data, const struct script_step *step)
{
    struct queued *q = &ca.queue[ca.queued];
    (void)data;
    switch ((enum action)step->action) {
        case RESPOND:
            ca.queued++;
            q->flags = step->argument;
            memcpy(q->location, ca.location, sizeof q->location);
            buf_init(&q->body, step->payload.len + 1);
            buf_add(&q->body, step->payload.data, step->payload.len);
            break;
        case LOCATE:
            text_copy(ca.location, sizeof ca.location, step->payload);
            break;
        case RUN:
            run_job(step->argument);
            break;
        case BINDING:
            parse_binding(step->payload);
            break;
        case CHALLENGE:
            answer_challenge(step->payload);
            break;
        case SETTINGS:
            check_settings(step->payload);
            break;
        case ACTION_COUNT:
            break;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    memset(&ca, 0, sizeof ca);
    script_run(blob_of(data, size), ACTION_COUNT, run_step, NULL);
    for (size_t i = 0; i < ca.queued; i++) {
        buf_fini(&ca.queue[i].body);
    }
    return 0;
}

/* --- seeds --- */

#define PROBLEM(type) "{'type':'urn:ietf:params:acme:error:" type "','detail':'why\\n'}"
#define ORDER(status) \
    "{'status':'" status "','authorizations':['/authz'],'finalize':'/finalize','certificate':'/cert'}"
#define AUTHZ(status, more)                                                                     \
    "{'status':'" status "','challenges':[{'type':'dns-01'},{'type':'http-01','status':'" status \
    "','url':'/challenge','token':'t'" more "}]}"

static struct buf script;

/* In the text, ' stands for ". */
static void add(enum action action, int argument, const char *text)
{
    char *quoted = xasprintf("%s", text);
    for (char *c = quoted; (c = strchr(c, '\'')) != NULL;) {
        *c = '"';
    }
    script_add(&script, (uint8_t)action, (uint8_t)argument, blob_str(quoted));
    free(quoted);
}

static void finish(const char *name, const char *expected)
{
    fuzz_seed(name, buf_blob(&script), expected);
    buf_clear(&script);
}

static void finish_job(int flags, const char *name, const char *expected)
{
    add(RUN, flags, "");
    finish(name, expected);
}

static void add_directory(int flags)
{
    add(RESPOND, flags,
        "{'newNonce':'/nonce','newAccount':'/account','newOrder':'/new','renewalInfo':'/ari',"
        "'meta':{'externalAccountRequired':true}}");
}

static void add_login(void)
{
    add_directory(OK);
    add(LOCATE, 0, "/location");
    add(RESPOND, OK, "{}");
}

static void add_validation(void)
{
    add(RESPOND, CREATED, ORDER("pending"));
    add(RESPOND, OK, AUTHZ("pending", ""));
    add(RESPOND, OK, "{}");
    add(RESPOND, OK | RETRY_SOON, AUTHZ("pending", ""));
}

static void seed_orders(void)
{
    add(BINDING, 0, "kid\r\n+/++AHNlY3JldA==\r\n");
    add_directory(OK | NO_NONCE);
    add(RESPOND, OK, "");
    add(RESPOND, BAD_REQUEST, PROBLEM("accountDoesNotExist"));
    add(LOCATE, 0, "/location");
    add(RESPOND, CREATED, "{}");
    add(RESPOND, BAD_REQUEST, PROBLEM("badNonce"));
    add_validation();
    add(RESPOND, OK, AUTHZ("valid", ""));
    finish_job(ACME_ORDER, "first-order", "binding kid 10|GET /nonce|POST /challenge|success");

    add_login();
    add(RESPOND, CONFLICT, PROBLEM("alreadyReplaced"));
    add_validation();
    add(RESPOND, OK, AUTHZ("invalid", ",'error':" PROBLEM("dns")));
    finish_job(ACME_ORDER | RENEWS | UNREACHABLE, "failed-renewal", "/new|/new|reports dns: why ");

    add_login();
    add(RESPOND, TOO_MANY | RETRY_LATE, PROBLEM("rateLimited"));
    finish_job(ACME_ORDER, "rate-limit", "rateLimited|retry=604800000");

    add_directory(OK);
    add(RESPOND, BAD_REQUEST, PROBLEM("accountDoesNotExist"));
    finish_job(ACME_ORDER, "binding-required", "set acme-eab");

    add_directory(OK);
    add(RESPOND, OK,
        "{'suggestedWindow':{'start':'2025-01-02T09:30:00+05:30','end':'2025-01-03T04:00:00.5Z'}}");
    finish_job(ACME_RENEWAL_INFO | RENEWS, "window", "GET /ari/a.b|from=1735790400000");
}

static void seed_certificates(void)
{
    AUTO_BUF(pem, ACME_CHAIN_MAX);
    web_ca_issue((struct web_ca_order){.name = NAME, .key = 1}, &pem);
    web_ca_issue((struct web_ca_order){.name = "ca.example", .key = 2}, &pem);
    add_login();
    add(RESPOND, OK, ORDER("ready"));
    add(RESPOND, OK, ORDER("processing"));
    add(RESPOND, OK, ORDER("valid"));
    add(RESPOND, OK, buf_cstr(&pem));
    finish_job(ACME_COLLECT, "certificate", "POST /finalize|POST /cert|success|" WEB_CA_RENEWAL_ID);

    add_login();
    add(RESPOND, OK, ORDER("valid"));
    add(RESPOND, OK, buf_cstr(&pem));
    finish_job(ACME_COLLECT | NEW_KEY, "another-key", "not a certificate|void=1");

    add_login();
    for (int i = 0; i < 4; i++) {
        add(RESPOND, OK | RETRY_LATE, ORDER("processing"));
    }
    finish_job(ACME_COLLECT, "slow-order", "not finished|void=0");

    add_login();
    add(RESPOND, OK, ORDER("invalid"));
    finish_job(ACME_COLLECT, "invalid-order", "not valid|void=1");
}

static void add_settings(const char *name, const char *directory, const char *email)
{
    AUTO_BUF(encoded, ACME_MESSAGE_MAX);
    msg_encode(&cluster_update_desc,
               &(struct cluster_update){.acme = blob_str(name),
                                        .acme_directory = blob_str(directory),
                                        .acme_email = blob_str(email)},
               &encoded);
    script_add(&script, SETTINGS, 0, buf_blob(&encoded));
}

void fuzz_generate_seeds(void)
{
    buf_init(&script, ACME_MESSAGE_MAX);
    seed_orders();
    seed_certificates();

    add(CHALLENGE, 0, "Wiki.Example.org.:80/token");
    add(CHALLENGE, 0, "other.example.org/01000000-0000-0000-0000-000000000000");
    add(CHALLENGE, 0, NAME "/<b>");
    add(CHALLENGE, 0, "other.example.org/token");
    finish("challenges", "token.thumbprint|" ACME_PROBE_ANSWER "|answer none|answer none");

    add_settings("RAP.example.org.", "https://ca.example/directory", "ops@example.org");
    add_settings("off", "letsencrypt", "");
    add_settings("*.example.org", "", "");
    add_settings(NAME, "https://ana@ca.example/", "");
    add_settings(NAME, "", "a@example.org,b@example.org");
    finish("settings", "settings ok|require --acme|--acme must|--acme-directory|--acme-email");
    buf_fini(&script);
}
