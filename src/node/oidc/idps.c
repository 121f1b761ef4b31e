/* Asks the providers of a company's own sign-in, on authorities: which keys they sign with, and for the token of a
 * person who signs in. Each question is a process of its own (`rap sso ask`), so that this one reads nothing that a
 * provider says but three texts.
 *
 *   every 2 s: authority_idp_due ──> process ──> authority_idp_seen
 *   login.provider ──> process ──> authority_vouch ── a new key: with each tick again, until authorities have seen it */
#include "node/node_impl.h"

#include "node/oidc/client_secret.h"
#include "client/oidc/provider.h"
#include "json/json.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/share.h"

#include <signal.h>
#include <sys/queue.h>

#define ANSWER_MAX (1u << 17)
#define LOOK_MS 2000
#define ASKED_MAX 32 /* logins at once, shared by the providers */
#define PATIENCE_MS 30000

struct question {
    struct idps *s;
    uv_process_t process;
    uv_pipe_t in, out;
    uv_write_t write;
    unsigned open; /* handles of the process */
    struct buf text, answer;
    struct uuid idp;         /* the provider that is asked */
    struct admin_call *call; /* of the person who signs in; NULL: the question is about keys */
    struct buf token;        /* the person's token, which is tried until: */
    uint64_t until_ms;
    struct buf for_device; /* a document: what the device needs for its next renewal */
    LIST_ENTRY(question) link;
};
struct idps {
    struct node *n;
    uv_timer_t timer;
    LIST_HEAD(, question) questions;
    unsigned asked;
    bool closing;
};

struct login_extras {
    struct blob for_device, id_token, warning;
};

/* The provider may no longer accept the previous refresh token, so a device that renews gets the new one whatever the
 * cluster says. The web console keeps the ID token for the logout at the provider. */
static void answer(struct admin_call *c, int rc, struct blob doc, const struct login_extras *extras)
{
    struct buf whole;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&whole, ANSWER_MAX);
    if (rc == 0 || strcmp(c->method, "login.renew") == 0) {
        mp_writer_init(&w, &whole);
        mp_doc_begin(&w, &d);
        mp_doc_copy(&w, &d, doc);
        mp_doc_copy(&w, &d, extras->for_device);
        if (rc == 0) {
            mp_doc_key(&w, &d, "id_token");
            mp_put_strn(&w, (const char *)extras->id_token.data, extras->id_token.len);
        }
        if (rc == 0 && extras->warning.len > 0) {
            mp_doc_key(&w, &d, "warnings");
            mp_put_array(&w, 1);
            mp_put_strn(&w, (const char *)extras->warning.data, extras->warning.len);
        }
        mp_doc_end(&w, &d);
        doc = buf_blob(&whole);
    }
    admin_answer(c, rc, doc);
    buf_wipe(&whole);
}

static void answer_error(struct question *q, int rc, const char *detail)
{
    struct buf doc;
    answer(q->call, rc, mp_detail(detail[0] == '\0' ? err_text(rc) : detail, &doc),
           &(struct login_extras){.for_device = buf_blob(&q->for_device)});
    buf_fini(&doc);
}

static void forget(struct question *q)
{
    q->s->asked -= q->call != NULL;
    LIST_REMOVE(q, link);
    buf_wipe(&q->text);
    buf_wipe(&q->answer);
    buf_wipe(&q->token);
    buf_wipe(&q->for_device);
    free(q);
}

/* --- somebody signs in --- */

struct vouching {
    struct admin_call *call;
    struct buf for_device, id_token, warning;
};

static void vouching_free(struct vouching *v)
{
    buf_wipe(&v->for_device);
    buf_wipe(&v->id_token);
    buf_fini(&v->warning);
    free(v);
}

static void on_vouched(void *data, int rc, struct blob doc)
{
    struct vouching *v = data;
    answer(v->call, rc, doc,
           &(struct login_extras){buf_blob(&v->for_device), buf_blob(&v->id_token),
                                  buf_blob(&v->warning)});
    vouching_free(v);
}

/* It confirms something, and nobody signs in by it: the device that asked shows it itself. */
static void answer_token(struct question *q)
{
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, ANSWER_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "id_token", buf_cstr(&q->token));
    mp_doc_end(&w, &d);
    admin_answer(q->call, 0, buf_blob(&doc));
    buf_wipe(&doc);
}

static void vouch(struct question *q)
{
    struct node *n = q->s->n;
    struct errmsg em = ERRMSG_INIT;
    struct vouching *v = xcalloc(1, sizeof *v);
    v->call = q->call;
    buf_init(&v->for_device, ANSWER_MAX);
    buf_init(&v->id_token, ID_TOKEN_MAX);
    buf_init(&v->warning, ANSWER_MAX);
    buf_add(&v->for_device, q->for_device.data, q->for_device.len);
    buf_add(&v->id_token, q->token.data, q->token.len);
    int rc = q->s->closing || n->authority == NULL
                 ? -ERR_CANCELED
                 : authority_vouch(n->authority,
                                   &(struct authority_call){.args = q->call->args,
                                                            .person = q->call->person,
                                                            .totp_step = q->call->totp_step,
                                                            .cb = on_vouched,
                                                            .data = v},
                                   buf_blob(&q->token), &v->warning, &em);
    if (rc != 0) {
        vouching_free(v);
        /* The code is used up, so there is no use in asking again. */
        answer_error(q, rc == -ERR_BUSY ? -ERR_CONFLICT : rc, em.text);
    }
}

static void try_token(struct question *q)
{
    struct node *n = q->s->n;
    if (!q->s->closing && n->authority != NULL && clock_mono_ms() < q->until_ms &&
        authority_idp_key_is_new(n->authority, buf_blob(&q->token))) {
        return; /* tried again with the next tick */
    }
    if (strcmp(q->call->method, "login.token") == 0) {
        answer_token(q);
    } else {
        vouch(q);
    }
    forget(q);
}

/* --- a process --- */

static void take_text(struct blob doc, const char *key, struct buf *out)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    const struct blob text = mp_peek(&r) == MP_STR ? mp_get_str(&r, ID_TOKEN_MAX) : blob_of("", 0);
    buf_add(out, text.data, text.len);
}

/* Copies the members that `from` has. */
static void copy_members(struct mp_writer *w, struct mp_doc *d, struct blob from,
                         const char *const *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct blob value = mp_find(from, keys[i]);
        if (value.len > 0) {
            mp_doc_key(w, d, keys[i]);
            mp_put_raw(w, value);
        }
    }
}

static void keep_for_device(struct question *q, struct blob doc)
{
    static const char *const keys[] = {"refresh", "scopes", "retry_after_ms"};
    struct mp_writer w;
    struct mp_doc d;
    mp_writer_init(&w, &q->for_device);
    mp_doc_begin(&w, &d);
    copy_members(&w, &d, doc, keys, ARRAY_SIZE(keys));
    mp_doc_end(&w, &d);
}

static void log_renewal_failure(const char *why)
{
    static struct log_limit limit;
    if (log_allow(&limit, 5)) {
        log_warn(LOG_BASE, "cannot renew an SSO login, so the device will try again", "why=\"%s\"",
                 why);
    }
}

static void ended(struct question *q)
{
    char why[384] = "";
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    struct node *n = q->s->n;
    buf_init(&doc, ANSWER_MAX);
    int rc = q->answer.err != 0 ? q->answer.err : json_to_doc(buf_blob(&q->answer), &doc, &em);
    mp_find_str(buf_blob(&doc), "error", why, sizeof why);
    keep_for_device(q, buf_blob(&doc));
    if (rc == 0 && q->call != NULL && strcmp(q->call->method, "idp.trial") == 0) {
        admin_answer(q->call, 0, buf_blob(&doc));
        forget(q);
    } else if (rc != 0 || why[0] != '\0') {
        const char *text =
            why[0] != '\0'
                ? why
                : "the identity provider request returned no result: see the log of this authority";
        if (q->call != NULL) {
            if (n->authority != NULL && mp_find(buf_blob(&doc), "refused").len > 0) {
                authority_idp_guessed(n->authority, q->call->person);
            }
            const bool later = rc != 0 || mp_find(buf_blob(&doc), "later").len > 0;
            if (later && strcmp(q->call->method, "login.renew") == 0) {
                log_renewal_failure(text);
            }
            answer_error(q, later ? -ERR_NO_SERVICE : -ERR_DENIED, text);
        } else if (!q->s->closing) {
            log_warn(LOG_BASE, "cannot fetch the signing keys of an identity provider",
                     "why=\"%s\" next=\"rap sso ask\"", text);
            if (n->authority != NULL) {
                authority_idp_seen(n->authority, &q->idp, buf_blob(&doc));
            }
        }
        forget(q);
    } else if (q->call == NULL) {
        if (n->authority != NULL && !q->s->closing) {
            authority_idp_seen(n->authority, &q->idp, buf_blob(&doc));
        }
        forget(q);
    } else {
        take_text(buf_blob(&doc), "id_token", &q->token);
        q->until_ms = clock_mono_ms() + PATIENCE_MS;
        try_token(q);
    }
    buf_wipe(&doc);
}

static void on_closed(uv_handle_t *h)
{
    struct question *q = h->data;
    if (--q->open == 0) {
        struct idps *s = q->s;
        ended(q);
        if (s->closing) {
            node_let_go(s->n);
        }
    }
}

static void close_one(uv_handle_t *h)
{
    if (!uv_is_closing(h)) {
        uv_close(h, on_closed);
    }
}

static void on_exit_(uv_process_t *p, int64_t status, int signum)
{
    (void)status;
    (void)signum;
    struct question *q = p->data;
    close_one((uv_handle_t *)p);
    close_one((uv_handle_t *)&q->in);
}

static void on_written(uv_write_t *req, int status)
{
    struct question *q = req->data;
    (void)status;
    close_one((uv_handle_t *)&q->in);
}

static void on_room(uv_handle_t *h, size_t suggested, uv_buf_t *ret)
{
    static char room[16384];
    (void)h;
    (void)suggested;
    *ret = uv_buf_init(room, sizeof room);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *bytes)
{
    struct question *q = stream->data;
    if (len > 0) {
        buf_add(&q->answer, bytes->base, (size_t)len);
    } else if (len < 0) {
        close_one((uv_handle_t *)stream);
    }
}

/* text: the document with the question. */
static void ask(struct idps *s, const struct uuid *idp, struct admin_call *call, struct blob text)
{
    char *args[] = {"rap", "sso", "ask", "-o", "json", NULL};
    struct question *q = xcalloc(1, sizeof *q);
    struct node *n = s->n;
    q->s = s;
    q->idp = *idp;
    q->call = call;
    buf_init(&q->text, ANSWER_MAX);
    buf_init(&q->answer, ANSWER_MAX);
    buf_init(&q->token, ID_TOKEN_MAX);
    buf_init(&q->for_device, ANSWER_MAX);
    LIST_INSERT_HEAD(&s->questions, q, link);
    s->asked += call != NULL;
    if (json_from_doc(text, 0, &q->text) != 0) {
        buf_clear(&q->text); /* The child refuses an empty question, which answers the call. */
    }
    CHECK(uv_pipe_init(&n->loop, &q->in, 0) == 0 && uv_pipe_init(&n->loop, &q->out, 0) == 0);
    uv_stdio_container_t stdio[] = {child_pipe(&q->in, UV_READABLE_PIPE),
                                    child_pipe(&q->out, UV_WRITABLE_PIPE),
                                    {.flags = UV_INHERIT_FD, .data.fd = 2}};
    const uv_process_options_t options = {.exit_cb = on_exit_,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    q->process.data = q->in.data = q->out.data = q->write.data = q;
    q->open = 3;
    uv_buf_t said = uv_buf_init((char *)q->text.data, (unsigned)q->text.len);
    if (uv_spawn(&n->loop, &q->process, &options) != 0 ||
        uv_read_start((uv_stream_t *)&q->out, on_room, on_read) != 0 ||
        uv_write(&q->write, (uv_stream_t *)&q->in, &said, 1, on_written) != 0) {
        close_one((uv_handle_t *)&q->process);
        close_one((uv_handle_t *)&q->in);
        close_one((uv_handle_t *)&q->out);
    }
}

/* The logins in progress at a provider, or else its requests for keys. */
static size_t count_questions(const struct idps *s, const struct uuid *idp, bool logins)
{
    size_t count = 0;
    const struct question *q;
    LIST_FOREACH(q, &s->questions, link)
    {
        count += uuid_equal(&q->idp, idp) && (q->call != NULL) == logins;
    }
    return count;
}

int node_idp_ask(struct node *n, struct admin_call *c, struct blob provider, struct errmsg *em)
{
    static const char *const passed_on[] = {"code", "verifier", "redirect", "refresh", "scopes"};
    struct buf question;
    struct mp_writer w;
    struct mp_doc d;
    char idp_text[UUID_TEXT_MAX];
    struct uuid idp;
    mp_find_str(provider, "idp_id", idp_text, sizeof idp_text);
    if (uuid_parse(idp_text, &idp) != 0) {
        idp = UUID_NIL;
    }
    if (!has_share(count_questions(n->idps, &idp, true), n->idps->asked, ASKED_MAX)) {
        return errmsg_set(em, -ERR_BUSY,
                          "too many SSO logins are in progress (the limit is %d per provider and "
                          "authority): try again in a moment",
                          ASKED_MAX / 2);
    }
    if (provider_text(c->args, "code").len == 0 && provider_text(c->args, "refresh").len == 0) {
        return errmsg_set(em, -ERR_INVALID,
                          "the request has neither an authorization code nor a refresh token");
    }
    char *secret_file = client_secret_find(n, provider);
    buf_init(&question, PROVIDER_QUESTION_MAX);
    mp_writer_init(&w, &question);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, provider);
    copy_members(&w, &d, c->args, passed_on, ARRAY_SIZE(passed_on));
    mp_doc_str(&w, &d, "secret_file", secret_file);
    mp_doc_end(&w, &d);
    const int rc = question.err;
    if (rc == 0) {
        ask(n->idps, &idp, c, buf_blob(&question));
    }
    buf_wipe(&question);
    free(secret_file);
    return rc;
}

/* --- the part --- */

/* Returns false if no provider is due. A provider that hangs has one request at a time, and delays no other. */
static bool fetch_due_keys(struct idps *s)
{
    struct uuid idp;
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, ANSWER_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    const bool is_due = authority_idp_due(s->n->authority, &idp, &w, &d);
    if (is_due && count_questions(s, &idp, false) == 0) {
        mp_doc_end(&w, &d);
        ask(s, &idp, NULL, buf_blob(&doc));
    }
    buf_fini(&doc);
    return is_due;
}

static void on_timer(uv_timer_t *timer)
{
    struct idps *s = timer->data;
    struct question *q, *after;
    for (q = LIST_FIRST(&s->questions); q != NULL; q = after) {
        after = LIST_NEXT(q, link);
        if (q->open == 0) {
            try_token(q);
        }
    }
    if (s->n->authority == NULL) {
        return;
    }
    client_secrets_prune(s->n);
    for (size_t i = 0; i < IDPS_MAX && fetch_due_keys(s); i++) {
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    struct idps *s = n->idps = xcalloc(1, sizeof *s);
    s->n = n;
    LIST_INIT(&s->questions);
    CHECK(uv_timer_init(&n->loop, &s->timer) == 0);
    s->timer.data = s;
    return uv_timer_start(&s->timer, on_timer, LOOK_MS, LOOK_MS);
}

static void on_timer_closed(uv_handle_t *h)
{
    struct idps *s = h->data;
    node_let_go(s->n);
}

static void part_close(struct node *n)
{
    struct idps *s = n->idps;
    struct question *q, *after;
    s->closing = true;
    node_hold(n);
    uv_close((uv_handle_t *)&s->timer, on_timer_closed);
    for (q = LIST_FIRST(&s->questions); q != NULL; q = after) {
        after = LIST_NEXT(q, link);
        if (q->open == 0) {
            try_token(q);
        } else {
            node_hold(n);
            (void)uv_process_kill(&q->process, SIGTERM);
        }
    }
}

void node_idps_free(struct node *n)
{
    free(n->idps);
}

const struct part idps_part = {.open = part_open, .close = part_close};
