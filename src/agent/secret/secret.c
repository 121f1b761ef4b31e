#include "agent/secret/secret.h"

#include "base/id.h"
#include "base/text.h"
#include "base/thread.h"
#include "base/wake.h"
#include "wire/credential.h"
#include "wire/limits.h"

#include <unistd.h>

struct secret_ask {
    struct wake wake;
    pthread_t thread;
    struct secret_source from;
    enum credential_kind kind;
    char *name;
    struct buf question; /* JSON */
    char resource_id[UUID_TEXT_MAX], target[RESOURCE_REF_MAX_BYTES + 1];
    char protocol[RESOURCE_REF_MAX_BYTES + 1];
    char role[SSH_LOGIN_MAX_BYTES + 1];
    bool elsewhere, with_ca, only_ca, checks_program, confirms_role;
    atomic_bool cancelled;
    struct buf secret, ca;
    int rc;
    struct errmsg em;
    secret_cb cb;
    void *data;
};

static void put_text(struct buf *b, const char *key, struct blob text)
{
    buf_addf(b, "%s\"%s\":\"", b->len == 0 ? "{" : ",", key);
    for (size_t i = 0; i < text.len; i++) { /* clean UTF-8 */
        if (text.data[i] == '"' || text.data[i] == '\\') {
            buf_add(b, "\\", 1);
        }
        buf_add(b, &text.data[i], 1);
    }
    buf_add_str(b, "\"");
}

static int fetch_file(struct secret_ask *a, const struct secret_question *q)
{
    int rc = secret_file_is_for(a->from.dir, a->name, q, &a->em);
    return rc != 0 ? rc : secret_from_file(a->from.dir, a->name, &a->secret, &a->em);
}

/* The answer's field has another name than the question's, so a program that copies its input confirms nothing. */
static int fetch_from_program(struct secret_ask *a)
{
    struct buf for_role;
    buf_init(&for_role, SECRET_MAX_BYTES);
    int rc = secret_from_program(&(struct secret_run){.program = a->from.program,
                                                      .question = buf_blob(&a->question),
                                                      .timeout_ms = SECRET_PROGRAM_MS,
                                                      .cancelled = &a->cancelled,
                                                      .for_role = &for_role},
                                 &a->secret, &a->em);
    a->confirms_role = rc == 0 && a->role[0] != '\0' && for_role.len > 0;
    if (a->confirms_role && !blob_equal(buf_blob(&for_role), blob_str(a->role))) {
        a->confirms_role = false;
        buf_wipe(&a->secret);
        rc = errmsg_set(&a->em, -ERR_MALFORMED, "%s answered for another role than %s",
                        a->from.program, a->role);
    }
    buf_fini(&for_role);
    return rc;
}

static int fetch(struct secret_ask *a)
{
    const struct secret_question q = {.resource_id = blob_str(a->resource_id),
                                      .protocol = blob_str(a->protocol),
                                      .target = blob_str(a->target),
                                      .elsewhere = a->elsewhere};
    if (a->kind == CREDENTIAL_POD) {
        return secret_from_pod(a->from.pod_dir, &q, &a->secret, &a->ca, &a->em);
    }
    if (a->kind == CREDENTIAL_FILE) {
        return a->from.dir == NULL
                   ? errmsg_set(&a->em, -ERR_NOT_FOUND,
                                "this node has no secrets directory: set one with --secrets-dir")
                   : fetch_file(a, &q);
    }
    if (a->kind == CREDENTIAL_EXEC) {
        return a->from.program == NULL
                   ? errmsg_set(&a->em, -ERR_NOT_FOUND,
                                "this node has no secrets program: set one with --secrets-program")
                   : fetch_from_program(a);
    }
    return errmsg_set(&a->em, -ERR_NOT_FOUND, "%s is not a valid secret reference", a->name);
}

static void *thread_main(void *arg)
{
    struct secret_ask *a = arg;
    if (a->with_ca && a->from.dir != NULL && a->kind != CREDENTIAL_POD) {
        a->rc = secret_file_ca(a->from.dir, a->name, &a->ca, &a->em);
    }
    /* A program that cannot be executed is asked in any case, which yields the usual error. */
    const bool lacks_program = a->checks_program && a->kind == CREDENTIAL_EXEC &&
                               (a->from.program == NULL || access(a->from.program, X_OK) != 0);
    if (a->rc == 0 && (!a->only_ca || lacks_program)) {
        a->rc = fetch(a);
    }
    wake_send(&a->wake);
    return NULL;
}

static void on_closed(struct wake *w)
{
    struct secret_ask *a = container_of(w, struct secret_ask, wake);
    buf_wipe(&a->secret);
    buf_fini(&a->ca);
    buf_fini(&a->question);
    free(a->name);
    free(a);
}

static void on_done(struct wake *w)
{
    struct secret_ask *a = container_of(w, struct secret_ask, wake);
    CHECK(pthread_join(a->thread, NULL) == 0);
    a->cb(a->data, a->rc, buf_blob(&a->secret), &a->em);
    buf_wipe(&a->secret);
    wake_close(&a->wake, on_closed);
}

struct secret_ask *secret_ask(uv_loop_t *loop, const struct secret_source *from,
                              const struct secret_question *q, secret_cb cb, void *data)
{
    struct blob name = q->credential;
    struct secret_ask *a = xcalloc(1, sizeof *a);
    *a = (struct secret_ask){.from = *from, .cb = cb, .data = data};
    a->kind = credential_kind(q->credential, &name);
    a->name = xasprintf("%.*s", (int)name.len, (const char *)name.data);
    buf_init(&a->secret, SECRET_MAX_BYTES);
    buf_init(&a->ca, SECRET_CA_MAX_BYTES);
    buf_init(&a->question, SECRET_MAX_BYTES);
    put_text(&a->question, "name", name);
    put_text(&a->question, "resource", q->resource);
    put_text(&a->question, "organization", q->organization);
    put_text(&a->question, "protocol", q->protocol);
    put_text(&a->question, "login", q->login);
    put_text(&a->question, "resource_id", q->resource_id);
    put_text(&a->question, "target", q->target);
    if (q->role.len > 0) {
        put_text(&a->question, "role", q->role);
    }
    text_copy(a->resource_id, sizeof a->resource_id, q->resource_id);
    text_copy(a->target, sizeof a->target, q->target);
    text_copy(a->protocol, sizeof a->protocol, q->protocol);
    a->elsewhere = q->elsewhere;
    a->with_ca = q->with_ca;
    a->only_ca = q->only_ca;
    a->checks_program = q->checks_program;
    text_copy(a->role, sizeof a->role, q->role);
    buf_add_str(&a->question, "}\n");
    wake_init(&a->wake, loop, on_done);
    a->thread = thread_start(thread_main, a);
    return a;
}

struct blob secret_ca(const struct secret_ask *a)
{
    return buf_blob(&a->ca);
}

bool secret_confirms_role(const struct secret_ask *a)
{
    return a->confirms_role;
}

void secret_cancel(struct secret_ask *a)
{
    atomic_store(&a->cancelled, true);
}
