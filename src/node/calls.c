/* Calls from the API, on the local socket and over HTTPS (api.c). This node answers those about itself, and passes
 * the others to the authority. */
#include "node/api.h"

#include "base/file.h"
#include "wire/method.h"

static void answer_error(struct admin_call *c, int rc, const char *detail)
{
    struct buf out;
    admin_answer(c, rc, mp_detail(detail, &out));
    buf_fini(&out);
}

static void authority_answered(void *data, int rc, struct blob doc)
{
    admin_answer(data, rc, doc);
}

void node_refuse_call(struct admin_call *c, int rc, const struct errmsg *em)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, 4096);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "detail", em->text[0] != '\0' ? em->text : err_text(rc));
    if (em->reason[0] != '\0') {
        mp_doc_str(&w, &d, "reason", em->reason);
    }
    mp_doc_end(&w, &d);
    admin_answer(c, rc, buf_blob(&doc));
    buf_fini(&doc);
}

static const struct here_method {
    const char *name;
    int (*run)(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em);
} here_methods[] = {
#define HERE(noun, verb, ...) {#noun "." #verb, here_##noun##_##verb},
#include "wire/method_rows.h"
};

static const struct here_method *find_here_method(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(here_methods); i++) {
        if (strcmp(here_methods[i].name, name) == 0) {
            return &here_methods[i];
        }
    }
    return NULL;
}

static bool answer_locally(struct node *n, struct admin_call *c)
{
    const struct here_method *here = find_here_method(c->method);
    struct buf out;
    struct mp_writer w;
    struct errmsg em = ERRMSG_INIT;
    if (here == NULL) {
        return false;
    }
    buf_init(&out, 4u << 20);
    mp_writer_init(&w, &out);
    int rc = here->run(n, c, &w, &em);
    rc = rc == 0 ? out.err : rc;
    if (rc == 0) {
        admin_answer(c, 0, buf_blob(&out));
    } else if (rc != HERE_LATER) {
        node_refuse_call(c, rc, &em);
    }
    buf_fini(&out);
    return true;
}

/* Every request of a device needs the state, except that for the certificates by which it verifies this authority. */
static int check_upgraded(const struct node *n, const struct admin_call *c, struct errmsg *em)
{
    if (n->authority == NULL || c->person.len == 0 ||
        strcmp(c->method, METHOD(login, chain)->name) == 0) {
        return 0;
    }
    return authority_check_upgraded(n->authority, em);
}

static void dispatch_call(struct node *n, struct admin_call *c)
{
    if (n->stopping) {
        admin_answer(c, -ERR_CANCELED, blob_of(NULL, 0));
        return;
    }
    struct errmsg em = ERRMSG_INIT;
    int rc;
    if ((rc = check_upgraded(n, c, &em)) != 0 || (rc = node_person(n, c, &em)) != 0) {
        node_refuse_call(c, rc, &em);
        return;
    }
    if (answer_locally(n, c)) {
        return;
    }
    if (n->heal != NULL) {
        answer_error(
            c, -ERR_NOT_AUTHORITY,
            "the Raft log of this authority is damaged, and the authority is waiting to be "
            "readmitted: run this command on another authority (see `rap status` for details)");
        return;
    }
    if (n->authority == NULL) {
        answer_error(c, -ERR_NOT_AUTHORITY,
                     "this node is not an authority: run this command on an authority (`rap config "
                     "show` lists them)");
        return;
    }
    const bool is_scim = strncmp(c->method, "scim.", 5) == 0;
    (is_scim ? authority_scim : authority_call)(n->authority, &(struct authority_call){
                                                                  .method = c->method,
                                                                  .args = c->args,
                                                                  .request_id = c->request_id,
                                                                  .actor_kind = c->actor_kind,
                                                                  .actor_id = c->actor_id,
                                                                  .person = c->person,
                                                                  .totp_step = c->totp_step,
                                                                  .stale = c->stale,
                                                                  .dry_run = c->dry_run,
                                                                  .timeout_ms = c->timeout_ms,
                                                                  .cb = authority_answered,
                                                                  .data = c,
                                                              });
}

/* Whether a user's right to this method of the node must be current. Diagnostics must work without a quorum, and an
 * uploaded file has no effect until a change names it. */
static bool is_guarded_action(const struct method *m)
{
    return m->kind == METHOD_ACTION && !m->neutral && m != METHOD(node, ping) &&
           m != METHOD(release, put);
}

/* Whether this authority's state must be current before the call is authorized. The authority has its own barrier for
 * the calls that it admits, and logins are checked again when they are applied. */
static bool needs_barrier(struct node *n, const struct admin_call *c)
{
    const struct method *m = method_find(c->method);
    if (n->stopping || n->authority == NULL || m == NULL || c->stale ||
        strncmp(c->method, "login.", strlen("login.")) == 0) {
        return false;
    }
    if (c->person.len == 0) { /* These two look the provider up in the state. */
        return m == METHOD(idp, secret_set) || m == METHOD(idp, trial);
    }
    const bool is_here = find_here_method(c->method) != NULL;
    if (is_here ? !is_guarded_action(m) : authority_method_is_local(c->method)) {
        return false;
    }
    const struct authority_call call = {.method = c->method, .args = c->args, .person = c->person};
    return authority_person_needs_barrier(n->authority, &call, is_here);
}

static void on_barrier(void *data, int rc, struct blob doc)
{
    struct admin_call *c = data;
    if (rc == 0) {
        dispatch_call(c->data, c);
    } else {
        admin_answer(c, rc, doc);
    }
}

static void authenticate(struct node *n, struct admin_call *c)
{
    struct errmsg em = ERRMSG_INIT;
    const int rc = n->stopping ? -ERR_CANCELED : node_authenticate(n, c, &em);
    if (rc != 0) {
        node_refuse_call(c, rc, &em);
    } else {
        admin_answer(c, 0, blob_of(NULL, 0));
    }
}

void node_call(void *data, struct admin_call *c)
{
    struct node *n = data;
    if (strcmp(c->method, ADMIN_AUTHENTICATE) == 0) {
        authenticate(n, c);
    } else if (needs_barrier(n, c)) {
        c->data = n;
        authority_barrier(n->authority, c->timeout_ms, on_barrier, c);
    } else {
        dispatch_call(n, c);
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    node_api_identity(n);
    char *socket_path = path_join(n->member->data_dir, "rap.sock");
    struct admin_config admin = {.core_loop = &n->loop,
                                 .socket_path = socket_path,
                                 .group = n->options->socket_group,
                                 .metrics = n->options->metrics,
                                 .data = n,
                                 .call = node_call};
    int rc = admin_open(&admin, &n->admin, em);
    free(socket_path);
    return rc;
}

static void on_closed(void *data)
{
    struct node *n = data;
    n->admin = NULL;
    https_identity_free(n->api_identity);
    n->api_identity = NULL;
}

/* Ends when the authority and others have answered the calls that they hold. Only the loop waits for that. */
static void part_close(struct node *n)
{
    admin_close(n->admin, on_closed, n);
}

const struct part calls_part = {.open = part_open,
                                .report = node_doors_report,
                                .document = node_doors_document,
                                .metrics = node_doors_metrics,
                                .close = part_close};
