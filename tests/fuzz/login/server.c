#include "fuzz/login/login.h"
#include "fuzz/support/wrap.h"
#include "fuzz/support/seed.h"

#include "admin/server/api.h"
#include "admin/server/pages.h"
#include "admin/server/person.h"
#include "base/clock.h"
#include "base/text.h"
#include "node/api.h"
#include "pki/person.h"

#define HTTP_METHOD_MAX_BYTES 16 /* in a person_call */

WRAPPED(admin_open);
WRAPPED(admin_answer);

PART_DECLARATION(calls)
PART_DECLARATION(idps)
PART_DECLARATION(peering)

/* Replaces the web console, which not every build has. */
const struct page_file page_files[] = {{.path = "/"}, {0}};

struct login_server server;
static struct node node;
static void (*node_handler)(void *data, struct admin_call *c);
static struct uuid request_id;
static unsigned open_calls;

/* --- the node --- */

int __wrap_admin_open(const struct admin_config *config, struct admin **ret, struct errmsg *em)
{
    (void)em;
    node_handler = config->call;
    *ret = NULL;
    return 0;
}

void server_create(void)
{
    static const struct cli_run options = {.api = "0.0.0.0:7443"};
    server.cluster = offline_create(&node.loop);
    node.options = &options;
    node.member = server.cluster->member;
    node.key = server.cluster->key;
    node.trust = server.cluster->trust;
    memcpy(node.chain, server.cluster->chain, sizeof node.chain);
    node_hold(&node); /* It has no agent that the last part could close. */
    CHECK(calls_part.open(&node, NULL) == 0);
}

void server_start(void)
{
    offline_start();
    node.authority = server.cluster->authority;
    node.stopping = false;
    CHECK(idps_part.open(&node, NULL) == 0 && peering_part.open(&node, NULL) == 0);
    request_id = uuid_new();
    server.sender = &server.devices[NEWCOMER];
    memset(server.challenge, 0, sizeof server.challenge);
}

void server_stop(void)
{
    node.stopping = true;
    peering_part.close(&node);
    idps_part.close(&node);
    offline_stop();
    CHECK(open_calls == 0 && node.holds == 1);
    node_idps_free(&node);
    free(node.peerings);
}

/* --- calls --- */

struct open_call {
    struct admin_call call;
    struct buf person, args;
    bool must_fail;
};

void __wrap_admin_answer(struct admin_call *c, int rc, struct blob doc)
{
    struct open_call *open = container_of(c, struct open_call, call);
    observe_document(c->method, rc, doc);
    CHECK(rc != 0 || !open->must_fail);
    server.last_rc = rc;
    mp_find_str(doc, "id", server.last_id, sizeof server.last_id);
    open_calls--;
    buf_fini(&open->person);
    buf_fini(&open->args);
    free(open);
}

static struct blob keep_copy(struct buf *storage, struct blob bytes)
{
    buf_init(storage, SIZE_MAX);
    buf_add(storage, bytes.data, bytes.len);
    return buf_blob(storage);
}

static void submit(const struct admin_call *call, bool must_fail)
{
    struct open_call *open = xmalloc(sizeof *open);
    open->call = *call;
    open->call.person = keep_copy(&open->person, call->person);
    open->call.args = keep_copy(&open->args, call->args);
    open->must_fail = must_fail;
    open_calls++;
    node_handler(&node, &open->call);
    offline_settle();
}

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The node's other methods need parts that do not run here, and the mirror would connect to a database. */
static bool is_served(const struct method *m)
{
    static const char *const node_methods[] = {
#define HERE(noun, verb, ...) #noun "." #verb,
#include "wire/method_rows.h"
    };
    for (size_t i = 0; i < ARRAY_SIZE(node_methods); i++) {
        if (strcmp(m->name, node_methods[i]) == 0) {
            return has_prefix(m->name, "login.") || has_prefix(m->name, "person.") ||
                   m == METHOD(idp, trial);
        }
    }
    return !has_prefix(m->name, "mirror.");
}

/* The list of providers is public, and the other two have a signature in their body. */
static bool needs_signature(const struct method *m)
{
    return m != METHOD(login, providers) && m != METHOD(login, device) && m != METHOD(login, peer);
}

static void call_method(const struct api_request *r, struct blob person, unsigned flags)
{
    struct admin_call call = {.args = buf_blob(&r->args),
                              .person = person,
                              .request_id = request_id,
                              .stale = r->stale,
                              .dry_run = r->dry_run,
                              .timeout_ms = r->timeout_ms};
    AUTO_BUF(totp, TEXT_MAX_BYTES);
    expand_template(TOTP_HEADER, &totp);
    text_copy(call.totp, sizeof call.totp, buf_blob(&totp));
    text_copy(call.method, sizeof call.method, blob_str(r->method->name));
    if ((flags & VIA_INGRESS) != 0) {
        text_copy(call.console_url, sizeof call.console_url, blob_str("https://" SITE "/"));
        text_copy(call.pages, sizeof call.pages, blob_str("apps." SITE));
    }
    submit(&call, (flags & FORGED) != 0 && needs_signature(r->method));
}

static void serve(const struct api_input *input, struct blob person, unsigned flags)
{
    struct api_request request;
    struct api_fault fault;
    if (api_body_needs_login(input->method, input->target, input->body)) {
        submit(&(struct admin_call){.method = ADMIN_AUTHENTICATE, .person = person},
               (flags & FORGED) != 0);
        if (server.last_rc != 0) {
            return;
        }
    }
    server.last_rc = api_parse(input, &request, &fault);
    if (server.last_rc != 0) {
        fuzz_observe("bad request: %s", fault.em.text);
        return;
    }
    if (is_served(request.method)) {
        call_method(&request, person, flags);
    }
    api_request_fini(&request);
}

/* --- the client --- */

static bool is_signable(const struct api_input *input)
{
    return input->target != NULL && strlen(input->target) <= PERSON_TARGET_MAX &&
           strlen(input->method) <= HTTP_METHOD_MAX_BYTES;
}

static struct person_said describe(const struct api_input *input, unsigned flags)
{
    const bool knows_cluster = !has_prefix(input->target, METHOD(login, chain)->path) &&
                               !has_prefix(input->target, METHOD(login, root)->path);
    struct person_said said = {.cluster_id = knows_cluster ? node.member->cluster_id : UUID_NIL,
                               .request_id = request_id,
                               .time_ms = clock_wall_ms() +
                                          ((flags & CLOCK_AHEAD) != 0 ? 3600000 : 0),
                               .http = blob_str(input->method),
                               .target = blob_str(input->target)};
    pki_sha256(input->body, said.body_hash);
    return said;
}

/* Writes the headers of a signed request, and appends the person_call that the server reads from them. */
static int sign(const struct api_input *input, unsigned flags, struct buf *out)
{
    const struct person_said said = describe(input, flags);
    char key[2 * PKI_KEY_BYTES + 1], proof[2 * PKI_SIG_BYTES + 1], id[UUID_TEXT_MAX], sent_at[24];
    uint8_t signature[PKI_SIG_BYTES];
    struct addr from;
    AUTO_BUF(touch, TEXT_MAX_BYTES);
    person_sign(server.sender->key, &said, signature);
    signature[0] ^= (uint8_t)(flags & FORGED);
    person_touch_hash(server.sender->public_key, &said, server.challenge);
    expand_template(TOUCH_HEADER, &touch);
    hex_encode(server.sender->public_key, PKI_KEY_BYTES, key);
    hex_encode(signature, sizeof signature, proof);
    uuid_format(&said.request_id, id);
    (void)snprintf(sent_at, sizeof sent_at, "%lld", (long long)said.time_ms);
    CHECK(addr_parse("192.0.2.9:50000", &from, NULL) == 0);
    const struct person_headers headers = {.device = key,
                                           .time = sent_at,
                                           .signature = proof,
                                           .request_id = id,
                                           .touch = buf_cstr(&touch)};
    return person_read(&headers, input->method, input->target, input->body, &from, out, NULL);
}

void server_request(uint8_t argument, struct blob text)
{
    struct api_input input = {.content_type = "application/json"};
    AUTO_BUF(expanded, TEXT_MAX_BYTES);
    AUTO_BUF(person, PERSON_CALL_MAX);
    server.sender = &server.devices[argument % DEVICE_COUNT];
    if ((argument & REPLAYED) == 0) {
        request_id = uuid_new();
    }
    expand_text(text, &expanded);
    char *line = xstrdup(buf_cstr(&expanded)), *rest = line;
    input.method = strsep(&rest, " ");
    input.target = strsep(&rest, " ");
    input.body = blob_str(rest != NULL ? rest : "");
    if (is_signable(&input) && sign(&input, argument, &person) == 0) {
        serve(&input, buf_blob(&person), argument);
    }
    free(line);
}
