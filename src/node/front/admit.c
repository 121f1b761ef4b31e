#include "node/front/admit.h"

#include "admin/server/server.h"
#include "base/text.h"
#include "node/api.h"
#include "node/front/front.h"
#include "wire/nouns.h"

#define CALL_OVERHEAD_BYTES (32u << 10) /* which limits the number of calls to more than all listeners admit */
#define OPEN_MAX_BYTES (192u << 20)
_Static_assert(PERSON_CALL_MAX + API_ARGS_MAX + SCIM_CALL_MAX < FRONT_REQUEST_MAX, "a call fits");
_Static_assert(SERVER_DOC_MAX < FRONT_ORDER_MAX, "an answer fits");

struct remote_call {
    struct admin_call call;
    struct front_calls *all; /* NULL: the process is gone */
    uint64_t id;
    size_t cost_bytes;
    struct buf person, args;
    LIST_ENTRY(remote_call) link;
};

static size_t open_bytes; /* of all calls, including those of earlier processes */

void front_calls_init(struct front_calls *all, struct node *n)
{
    *all = (struct front_calls){.n = n};
    terminals_init(&all->terminals, n);
    LIST_INIT(&all->open);
}

void front_calls_reset(struct front_calls *all)
{
    while (!LIST_EMPTY(&all->open)) {
        struct remote_call *r = LIST_FIRST(&all->open);
        LIST_REMOVE(r, link);
        r->all = NULL;
    }
    terminals_drop_tickets(&all->terminals);
}

static void send_answer(const struct remote_call *r, int rc, struct blob doc)
{
    AUTO_BUF(ticket, 1024);
    if (rc == 0 && strcmp(r->call.method, METHOD(person, terminal)->name) == 0) {
        const struct share_party user = authority_share_party(r->all->n->authority, r->call.person);
        rc = terminals_issue_ticket(&r->all->terminals, &user, &ticket);
        doc = buf_blob(&ticket);
    } else if (doc.len > SERVER_DOC_MAX) {
        rc = -ERR_TOO_LARGE;
        doc = blob_of(NULL, 0);
    }
    front_send(
        r->all->n,
        (struct front_msg){.verb = FRONT_ANSWER, .id = r->id, .error = (uint64_t)-rc, .body = doc},
        -1);
}

static void on_answer(struct admin_call *c, int rc, struct blob doc)
{
    struct remote_call *r = container_of(c, struct remote_call, call);
    if (r->all != NULL) {
        LIST_REMOVE(r, link);
        send_answer(r, rc, doc);
    }
    open_bytes -= r->cost_bytes;
    buf_wipe(&r->person);
    buf_wipe(&r->args);
    explicit_bzero(c->totp, sizeof c->totp);
    free(r);
}

static bool is_named(const struct front_call *in, const char *name)
{
    return blob_equal(in->method, blob_str(name));
}

/* The handlers of these methods verify the request themselves, because its device may not be registered yet. */
static bool is_login(const char *name, struct blob person)
{
    const struct method *m = method_find(name);
    struct person_call p;
    if (m == NULL || strncmp(name, "login.", strlen("login.")) != 0 ||
        msg_decode(&person_call_desc, MSG_STRICT, person, &p) != 0) {
        return false;
    }
    const size_t len = strlen(m->path);
    return p.target.len >= len && memcmp(p.target.data, m->path, len) == 0 &&
           (p.target.len == len || p.target.data[len] == '?');
}

static bool is_text(struct mp_reader *r, const struct method_field *field)
{
    const struct blob text = mp_get_str(r,
                                        field->max_bytes != 0 ? field->max_bytes : API_VALUE_MAX);
    return r->err == 0 && text_is_clean((const char *)text.data, text.len);
}

static bool has_type(struct blob value, const struct method_field *field)
{
    struct mp_reader r;
    mp_reader_init(&r, value);
    switch (field->type) {
        case METHOD_STR:
            return is_text(&r, field);
        case METHOD_STRS:
            for (uint32_t left = mp_get_array(&r, API_ARGS_MAX); left > 0; left--) {
                if (!is_text(&r, field)) {
                    return false;
                }
            }
            return r.err == 0;
        case METHOD_UINT:
        case METHOD_DURATION:
        case METHOD_BOOL:
            return mp_get_i64(&r) >= 0 && r.err == 0;
        case METHOD_REQUESTS:
            break;
    }
    return false;
}

/* Handlers rely on what api_parse guarantees, and here it ran in the other process. */
static bool are_arguments_of(const struct method *m, struct blob args)
{
    for (size_t i = 0; i < METHOD_FIELDS_MAX && m->fields[i].name != NULL; i++) {
        const struct blob value = mp_find(args, method_key(&m->fields[i]));
        if (value.len == 0 ? m->fields[i].required : !has_type(value, &m->fields[i])) {
            return false;
        }
    }
    return args.len <= API_ARGS_MAX;
}

/* SCIM calls carry the provider's token, and the other two are public. */
static bool needs_no_signature(const struct front_call *in)
{
    return is_named(in, SCIM_METHOD_READ) || is_named(in, SCIM_METHOD_WRITE) ||
           is_named(in, SCIM_METHOD_REJECT) || is_named(in, METHOD(resource, jwks)->name) ||
           is_named(in, METHOD(ready, show)->name);
}

static void ask_for_readiness(struct admin_call *c)
{
    text_copy(c->method, sizeof c->method, blob_str(METHOD(status, show)->name));
    c->ready = c->stale = true;
}

static int take_named(struct remote_call *r, const struct front_call *in, struct errmsg *em)
{
    struct admin_call *c = &r->call;
    text_copy(c->method, sizeof c->method, in->method);
    if (in->person.len == 0
            ? !needs_no_signature(in)
            : !is_named(in, ADMIN_AUTHENTICATE) && !is_login(c->method, in->person)) {
        return errmsg_set(em, -ERR_DENIED, "the request has no signature for %s", c->method);
    }
    const struct method *m = method_find(c->method); /* SCIM has a format of its own. */
    if (m != NULL && !are_arguments_of(m, in->args)) {
        return errmsg_set(em, -ERR_MALFORMED, "the arguments of %s are invalid", c->method);
    }
    buf_init(&r->args, in->args.len);
    buf_add(&r->args, in->args.data, in->args.len);
    c->request_id = in->request_id;
    c->stale = in->stale;
    c->timeout_ms = in->timeout_ms < API_TIMEOUT_MAX_MS ? (uint32_t)in->timeout_ms
                                                        : API_TIMEOUT_MAX_MS;
    if (is_named(in, METHOD(ready, show)->name)) {
        ask_for_readiness(c);
    }
    return 0;
}

static int take_signed(struct node *n, struct remote_call *r, struct errmsg *em)
{
    struct admin_call *c = &r->call;
    struct person_call p;
    struct api_request request;
    int rc;
    if ((rc = msg_decode(&person_call_desc, MSG_STRICT, c->person, &p)) != 0 ||
        (rc = node_authenticate(n, c, em)) != 0 ||
        (rc = node_parse_request(&p, &request, em)) != 0) {
        return rc;
    }
    const enum method_kind kind = request.method->kind;
    text_copy(c->method, sizeof c->method, blob_str(request.method->name));
    r->args = request.args;
    c->request_id = kind == METHOD_CHANGE ? p.request_id : UUID_NIL;
    c->stale = request.stale;
    c->dry_run = request.dry_run;
    c->timeout_ms = request.timeout_ms;
    if (kind == METHOD_READY) {
        ask_for_readiness(c);
    }
    return kind == METHOD_LIVE || kind == METHOD_FILE ? -ERR_UNSUPPORTED : 0;
}

/* An ingress node has supplied this text, and answers repeat it. */
static void copy_if_clean(char *out, size_t size, struct blob text)
{
    text_copy(out, size, text_is_clean((const char *)text.data, text.len) ? text : blob_str(""));
}

bool front_calls_take(struct front_calls *all, const struct front_msg *m)
{
    struct errmsg em = ERRMSG_INIT;
    struct front_call in;
    if (msg_decode(&front_call_desc, MSG_STRICT, m->body, &in) != 0) {
        return false;
    }
    struct remote_call *r = xmalloc(sizeof *r);
    struct admin_call *c = &r->call;
    *r = (struct remote_call){.call.answer = on_answer, .all = all, .id = m->id};
    LIST_INSERT_HEAD(&all->open, r, link);
    r->cost_bytes = CALL_OVERHEAD_BYTES + m->body.len;
    open_bytes += r->cost_bytes;
    buf_init(&r->person, in.person.len);
    buf_add(&r->person, in.person.data, in.person.len);
    c->person = buf_blob(&r->person);
    text_copy(c->totp, sizeof c->totp, in.totp);
    copy_if_clean(c->pages, sizeof c->pages, in.pages);
    copy_if_clean(c->console_url, sizeof c->console_url, in.console_url);
    const int rc = open_bytes > OPEN_MAX_BYTES
                       ? errmsg_set(&em, -ERR_BUSY, "too many requests are in progress")
                   : in.method.len > 0 ? take_named(r, &in, &em)
                                       : take_signed(all->n, r, &em);
    c->args = buf_blob(&r->args);
    if (rc != 0) {
        node_refuse_call(c, rc, &em);
    } else {
        node_call(all->n, c);
    }
    return true;
}
