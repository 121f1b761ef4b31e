#include "node/api.h"

#include "client/oidc/provider.h"
#include "admin/server/api.h"
#include "admin/server/pages.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"
#include "pki/person.h"
#include "wire/right.h"

/* Browsers ask people whether to go on; they can compare the fingerprint that is shown here. */
static void show_made(struct node *n)
{
    char print[HTTPS_PRINT_MAX];
    struct errmsg em = ERRMSG_INIT;
    char *path = path_join(n->member->data_dir, "browser.pem");
    const char *listen = n->options->api != NULL ? n->options->api : "";
    if (https_identity_made(n->api_identity, path, listen, print, &em) == 0) {
        log_info(LOG_ADMIN, "using a self-signed certificate for browsers", "sha256=%s file=%s",
                 print, path);
    } else {
        log_warn(LOG_ADMIN, "cannot create a self-signed certificate for browsers", "why=\"%s\"",
                 em.text);
    }
    free(path);
}

void node_api_identity(struct node *n)
{
    const struct cli_run *o = n->options;
    struct errmsg em = ERRMSG_INIT;
    if (o->api == NULL && o->api_cert == NULL) {
        return;
    }
    n->api_identity = https_identity_new();
    if (o->api_cert != NULL) {
        if (https_identity_files(n->api_identity, o->api_cert, o->api_key, &em) == 0) {
            return;
        }
        log_warn(LOG_ADMIN, "cannot load the certificate for browsers", "why=\"%s\"", em.text);
    }
    if (o->api != NULL) {
        show_made(n);
    }
}

void node_api_self_sign(struct node *n)
{
    if (n->api_identity == NULL) {
        n->api_identity = https_identity_new();
        show_made(n);
    }
}

bool node_api_shown(const struct node *n, struct https_shown *ret)
{
    if (n->api_identity != NULL) {
        https_identity_state(n->api_identity, ret);
    }
    return n->api_identity != NULL && ret->named;
}

/* --- people --- */

int node_parse_request(const struct person_call *p, struct api_request *ret, struct errmsg *em)
{
    char http[17], target[PERSON_TARGET_MAX + 1];
    struct api_fault fault;
    (void)snprintf(http, sizeof http, "%.*s", (int)p->http.len, (const char *)p->http.data);
    (void)snprintf(target, sizeof target, "%.*s", (int)p->target.len, (const char *)p->target.data);
    const struct api_input in = {
        .method = http, .target = target, .content_type = "application/json", .body = p->body};
    const int rc = api_parse(&in, ret, &fault);
    if (rc != 0) {
        return errmsg_set(em, rc, "%s", fault.em.text);
    }
    return 0;
}

int node_read_request(void *data, const struct person_call *p, char ret_method[48],
                      struct buf *args, bool *ret_dry_run, struct errmsg *em)
{
    struct api_request r;
    (void)data;
    const int rc = node_parse_request(p, &r, em);
    if (rc != 0) {
        return rc;
    }
    (void)snprintf(ret_method, 48, "%s", r.method->name);
    buf_add(args, r.args.data, r.args.len);
    *ret_dry_run = r.dry_run;
    api_request_fini(&r);
    return 0;
}

/* Lists every method for which one of the roles is enough. */
static void put_can(unsigned roles, struct mp_writer *w, struct mp_doc *d)
{
    uint32_t count = 0;
    mp_doc_key(w, d, "can");
    size_t at = mp_list_begin(w);
    for (const struct method *m = methods; m->name != NULL; m++) {
        bool reads, may = false;
        enum method_right needed = method_right_of(m, &reads);
        for (unsigned role = 0; role <= RIGHT_SELF; role++) {
            may = may || ((roles & 1u << role) != 0 &&
                          right_allows((enum method_right)role, needed, reads));
        }
        if (may && needed != RIGHT_SELF) {
            mp_put_str(w, m->name);
            count++;
        }
    }
    mp_list_end(w, at, count);
}

/* The page's address: that of the web ingress that passed the request on, else that of --api-url,
 * else the name in the certificate, else the address that other nodes dial if
 * the API listens on every address. */
static void put_page(const struct node *n, const struct admin_call *c, struct mp_writer *w,
                     struct mp_doc *d)
{
    char listen[HOSTPORT_MAX + 1], advertise[HOSTPORT_MAX + 1], name[256], page[512];
    char *host = NULL, *port = NULL, *other = NULL, *other_port = NULL;
    if (c->console_url[0] != '\0' && page_files[0].path != NULL) {
        mp_doc_str(w, d, "page", c->console_url);
        return;
    }
    if (n->options->api == NULL || page_files[0].path == NULL) {
        return;
    }
    if (n->options->api_url != NULL) {
        const char *url = n->options->api_url;
        (void)snprintf(page, sizeof page, "%s%s", url, url[strlen(url) - 1] == '/' ? "" : "/");
        mp_doc_str(w, d, "page", page);
        return;
    }
    (void)snprintf(listen, sizeof listen, "%s", n->options->api);
    (void)snprintf(advertise, sizeof advertise, "%s", n->member->address);
    if (!addr_split(listen, &host, &port) || !addr_split(advertise, &other, &other_port)) {
        return;
    }
    if (n->options->api_cert != NULL && https_identity_name(n->api_identity, name, sizeof name)) {
        host = name;
    } else if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) {
        host = other;
    }
    bool six = strchr(host, ':') != NULL;
    (void)snprintf(page, sizeof page, "https://%s%s%s%s%s/", six ? "[" : "", host, six ? "]" : "",
                   strcmp(port, "443") == 0 ? "" : ":", strcmp(port, "443") == 0 ? "" : port);
    mp_doc_str(w, d, "page", page);
}

int here_person_show(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    struct mp_doc d;
    unsigned roles = 1u << RIGHT_OWNER;
    (void)em;
    mp_doc_begin(w, &d);
    if (c->person.len > 0) {
        char cursor[RESOURCES_CURSOR_MAX + 1];
        mp_find_str(c->args, "resources_cursor", cursor, sizeof cursor);
        roles = authority_roles(n->authority, c->person, blob_str(cursor), w, &d);
    } else {
        mp_doc_str(w, &d, "login", c->actor_id);
        mp_doc_str(w, &d, "device", n->member->node_name);
        mp_doc_key(w, &d, "roles");
        mp_put_array(w, 1);
        mp_put_str(w, method_right_name(RIGHT_OWNER));
    }
    put_can(roles, w, &d);
    put_page(n, c, w, &d);
    if (n->authority != NULL && roles != 0) {
        authority_put_api_addresses(n->authority, w, &d);
    }
    if (c->pages[0] != '\0') {
        mp_doc_str(w, &d, "pages", c->pages);
    }
    mp_doc_end(w, &d);
    return 0;
}

/* The user is admitted by now. node/front/admit.c answers with a ticket. */
int here_person_terminal(struct node *n, struct admin_call *c, struct mp_writer *w,
                         struct errmsg *em)
{
    (void)n, (void)c, (void)w, (void)em;
    return 0;
}

/* Somebody who logs in is no known person yet, so the request stands beside the key of the device. */
static int take_stranger(struct node *n, const struct admin_call *c, struct person_call *ret,
                         struct errmsg *em)
{
    return c->person.len == 0 ? errmsg_set(em, -ERR_UNSUPPORTED,
                                           "this request is accepted only over HTTPS: run `rap "
                                           "login --code CODE` on the client device")
           : n->authority == NULL
               ? errmsg_set(em, -ERR_NOT_AUTHORITY,
                            "this node is not an authority: send the request to an authority")
               : msg_decode(&person_call_desc, MSG_LENIENT, c->person, ret);
}

/* Gives any device the port's certificates, by which it knows who this is. */
int here_login_chain(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    struct person_call p;
    struct buf pem;
    struct mp_doc d;
    int rc = take_stranger(n, c, &p, em);
    if (rc != 0) {
        return rc;
    }
    struct person_said said = {
        .request_id = p.request_id, .time_ms = p.time_ms, .http = p.http, .target = p.target};
    pki_sha256(p.body, said.body_hash);
    rc = person_verify(p.device_key.data, &said, p.signature);
    if (rc != 0) {
        return rc;
    }
    buf_init(&pem, 1u << 16);
    for (size_t i = 0; i < ARRAY_SIZE(n->chain); i++) {
        (void)pki_pem_add(buf_blob(&n->chain[i]), &pem);
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "chain", buf_cstr(&pem));
    authority_tell_cluster(n->authority, w, &d);
    mp_doc_end(w, &d);
    buf_fini(&pem);
    return 0;
}

int here_login_root(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    char text[2 * PKI_HASH_BYTES + 1];
    uint8_t id[PKI_HASH_BYTES];
    struct person_call p;
    int rc = take_stranger(n, c, &p, em);
    mp_find_str(c->args, "code_id", text, sizeof text);
    return rc != 0 ? rc
           : hex_decode(text, id, sizeof id) != 0
               ? errmsg_set(em, -ERR_INVALID, "code_id must be a hex-encoded hash")
               : authority_code_root(n->authority, c->person, blob_of(id, sizeof id), w, em);
}

static void on_bound(void *data, int rc, struct blob bytes)
{
    struct access_answer a = {.error = 0};
    char detail[384] = "";
    struct buf doc;
    rc = rc != 0 ? rc : msg_decode(&access_answer_desc, MSG_LENIENT, bytes, &a);
    rc = rc != 0 ? rc : err_from_wire(a.error);
    if (a.detail.len > 0) {
        (void)snprintf(detail, sizeof detail, "%.*s", (int)a.detail.len,
                       (const char *)a.detail.data);
    }
    const struct blob why = mp_detail(detail[0] == '\0' ? err_text(rc) : detail, &doc);
    admin_answer(data, rc, rc == 0 ? a.doc : why);
    buf_fini(&doc);
}

static bool arg_hex(const struct admin_call *c, const char *key, uint8_t *out, size_t len)
{
    char text[2 * PKI_SIG_BYTES + 1];
    mp_find_str(c->args, key, text, sizeof text);
    return hex_decode(text, out, len) == 0;
}

/* From now on the device belongs to the person whose code it is. The decision is the same as if they had logged in on
 * this host. */
int here_login_device(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    char code[2 * PKI_HASH_BYTES + 1], signed_by[2 * PKI_SIG_BYTES + 1], name[NAME_MAX_BYTES + 1];
    uint8_t hash[PKI_HASH_BYTES], signature[PKI_SIG_BYTES];
    uint8_t key[PKI_KEY_BYTES], by_code[PKI_SIG_BYTES];
    struct person_call p;
    struct buf bytes;
    (void)w;
    int rc = take_stranger(n, c, &p, em);
    mp_find_str(c->args, "code_hash", code, sizeof code);
    mp_find_str(c->args, "signature", signed_by, sizeof signed_by);
    mp_find_str(c->args, "name", name, sizeof name);
    if (rc == 0 && (hex_decode(code, hash, sizeof hash) != 0 ||
                    hex_decode(signed_by, signature, sizeof signature) != 0)) {
        rc = errmsg_set(em, -ERR_INVALID, "code_hash and signature must be hex-encoded");
    } else if (rc == 0 && !authority_knows_code(n->authority, blob_of(hash, sizeof hash))) {
        rc = errmsg_set(em, -ERR_CODE_UNKNOWN,
                        "the invite code is unknown, already used or expired");
    }
    if (rc != 0) {
        return rc;
    }
    bool keyed = arg_hex(c, "code_key", key, sizeof key) &&
                 arg_hex(c, "code_signature", by_code, sizeof by_code);
    const struct access_request rq = {
        .verb = ACCESS_LOGIN,
        .signature = blob_of(signature, sizeof signature),
        .device_key = p.device_key,
        .code_hash = blob_of(hash, sizeof hash),
        .device_name = blob_str(name),
        .code_key = blob_of(key, keyed ? sizeof key : 0),
        .code_signature = blob_of(by_code, keyed ? sizeof by_code : 0),
        .life_ms = (uint64_t)mp_find_int(c->args, "for_ms")};
    buf_init(&bytes, RPC_FRAME_MAX);
    msg_encode(&access_request_desc, &rq, &bytes);
    authority_access(n->authority, &n->member->node_id, buf_blob(&bytes), on_bound, c);
    buf_wipe(&bytes);
    return HERE_LATER;
}

static void on_signed_in(void *data, int rc, struct blob doc)
{
    admin_answer(data, rc, doc);
}

int here_login_factor(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    struct person_call p;
    (void)w;
    int rc = take_stranger(n, c, &p, em);
    rc = rc != 0 ? rc
                 : authority_sign_in(n->authority,
                                     &(struct authority_call){.args = c->args,
                                                              .person = c->person,
                                                              .totp = c->totp,
                                                              .cb = on_signed_in,
                                                              .data = c},
                                     em);
    explicit_bzero(c->totp, sizeof c->totp);
    return rc != 0 ? rc : HERE_LATER;
}

int here_login_job(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    const struct authority_call call = {
        .args = c->args, .person = c->person, .cb = on_signed_in, .data = c};
    struct person_call p;
    (void)w;
    int rc = take_stranger(n, c, &p, em);
    if (rc == 0) {
        rc = authority_job_login(n->authority, &call, em);
    }
    return rc != 0 ? rc : HERE_LATER;
}

int here_login_poll(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    const struct authority_call call = {
        .args = c->args, .person = c->person, .cb = on_signed_in, .data = c};
    struct person_call p;
    bool later = false;
    int rc;
    if ((rc = take_stranger(n, c, &p, em)) != 0 ||
        (rc = authority_login_poll(n->authority, &call, w, &later, em)) != 0) {
        return rc;
    }
    return later ? HERE_LATER : 0;
}

int here_login_providers(struct node *n, struct admin_call *c, struct mp_writer *w,
                         struct errmsg *em)
{
    struct person_call p;
    struct mp_doc d;
    int rc = take_stranger(n, c, &p, em);
    if (rc == 0) {
        mp_doc_begin(w, &d);
        put_page(n, c, w, &d);
        authority_idps(n->authority, w, &d);
        mp_doc_end(w, &d);
    }
    return rc;
}

/* idp "": the request is a renewal. */
static int ask_provider(struct node *n, struct admin_call *c, char idp[NAME_MAX_BYTES + 1],
                        struct errmsg *em)
{
    struct person_call p;
    struct mp_writer w;
    struct buf provider;
    struct mp_doc d;
    int rc = take_stranger(n, c, &p, em);
    if (rc != 0) {
        return rc;
    }
    buf_init(&provider, PROVIDER_QUESTION_MAX);
    mp_writer_init(&w, &provider);
    mp_doc_begin(&w, &d);
    struct authority_call call = {.person = c->person, .totp = c->totp};
    rc = authority_idp_asked(n->authority, &call, idp, &w, &d, em);
    explicit_bzero(c->totp, sizeof c->totp);
    c->totp_step = call.totp_step;
    mp_doc_end(&w, &d);
    rc = rc != 0 ? rc : node_idp_ask(n, c, buf_blob(&provider), em);
    buf_fini(&provider);
    return rc != 0 ? rc : HERE_LATER;
}

int here_login_provider(struct node *n, struct admin_call *c, struct mp_writer *w,
                        struct errmsg *em)
{
    char idp[NAME_MAX_BYTES + 1];
    (void)w;
    mp_find_str(c->args, "idp", idp, sizeof idp);
    return ask_provider(n, c, idp, em);
}

int here_login_token(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    return here_login_provider(n, c, w, em);
}

int here_login_renew(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    char idp[NAME_MAX_BYTES + 1] = "";
    (void)w;
    return ask_provider(n, c, idp, em);
}

int node_authenticate(struct node *n, const struct admin_call *c, struct errmsg *em)
{
    struct person_call p;
    const int rc = take_stranger(n, c, &p, em);
    if (rc != 0) {
        return rc;
    }
    return authority_authenticate(n->authority, &p, em);
}

int node_person(struct node *n, struct admin_call *c, struct errmsg *em)
{
    if (c->person.len == 0 || strncmp(c->method, "login.", 6) == 0) {
        return 0;
    }
    if (n->authority == NULL) {
        return errmsg_set(em, -ERR_NOT_AUTHORITY,
                          "this node is not an authority: send the request to an authority");
    }
    (void)snprintf(c->actor_kind, sizeof c->actor_kind, "%s", ACTOR_ADMIN);
    struct authority_call call = {.method = c->ready ? "ready.show" : c->method,
                                  .args = c->args,
                                  .person = c->person,
                                  .dry_run = c->dry_run,
                                  .totp = c->totp};
    const int rc = authority_person(n->authority, &call, c->actor_id, em);
    explicit_bzero(c->totp, sizeof c->totp);
    c->totp_step = call.totp_step;
    return rc;
}
