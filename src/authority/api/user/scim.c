/* SCIM requests (wire/nouns/scim.h). The authority that receives a request checks it against the current state, so a wrong
 * token or a refused change neither reaches the leader's state machine nor fills the log.
 *
 *   read, reject:  SCIM_METHOD_READ at a confirmed index ──────────────────────────────────> finish
 *   write:         SCIM_METHOD_CHECK at a confirmed index ──> SCIM_METHOD_WRITE on the leader ──> finish
 *   finish:        answers, and proposes scim_note if the record of the last request is out of date */
#include "authority/api/call_impl.h"

#include "authority/nouns/identity/scim/scim.h"

#define SCIM_NOTE_INTERVAL_MS 60000

static int authenticate(struct authority *a, struct blob args, struct scim_call *ret_call,
                        struct scim_directory *ret, struct errmsg *em)
{
    *ret = (struct scim_directory){.idp_id = ""};
    *ret_call = (struct scim_call){};
    if (authority_is_upgrading(a)) {
        return state_check_known(a, em);
    }
    if (msg_decode(&scim_call_desc, MSG_STRICT, args, ret_call) != 0) {
        return errmsg_set(em, -ERR_DENIED, "%s", SCIM_DENIED_TEXT);
    }
    const int rc = scim_directory_open(a->fsm, ret_call->provider, ret_call->token_hash, ret);
    return rc != 0 || ret->denial == NULL ? rc
                                          : errmsg_set(em, -ERR_DENIED, "%s", SCIM_DENIED_TEXT);
}

/* call_answer_text would record a wrong token in the audit log, which any host on the network could then fill. */
static void answer_from_state(struct pending_call *pc, bool reads)
{
    struct errmsg em = ERRMSG_INIT;
    struct scim_directory d;
    struct scim_call call;
    struct mp_writer w;
    struct buf detail;
    AUTO_BUF(doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    int rc = authenticate(pc->a, buf_blob(&pc->args), &call, &d, &em);
    if (rc == 0) {
        rc = reads ? scim_directory_read(state_db(pc->a), &d, call.body, &w, &em)
                   : scim_directory_check(state_db(pc->a), &d, call.body, &em);
    }
    rc = rc != 0 ? rc : doc.err;
    if (rc == 0) {
        call_answer(pc, 0, buf_blob(&doc));
    } else {
        call_answer(pc, rc, mp_detail(em.text[0] != '\0' ? em.text : err_text(rc), &detail));
        buf_fini(&detail);
    }
}

void call_scim_read(struct pending_call *pc)
{
    answer_from_state(pc, true);
}

void call_scim_check(struct pending_call *pc)
{
    answer_from_state(pc, false);
}

void call_scim_write(struct pending_call *pc)
{
    struct scim_call call;
    const int rc = msg_decode(&scim_call_desc, MSG_STRICT, buf_blob(&pc->args), &call);
    if (rc != 0) {
        call_answer(pc, rc, blob_of(NULL, 0));
        return;
    }
    buf_fini(&pc->attachment);
    buf_init(&pc->attachment, CMD_ATTACHMENT_MAX);
    buf_add(&pc->attachment, call.body.data, call.body.len);
    call_propose(pc, CMD_SCIM_APPLY, &(struct scim_apply){call.provider, call.token_hash});
}

/* --- the authority that receives the request --- */

struct scim_pending {
    struct authority *a;
    struct buf args;
    struct uuid request_id;
    bool writes;
    authority_call_cb cb;
    void *data;
};

/* Providers ask for resources that do not exist in normal operation. */
static bool is_scim_rejection(int rc)
{
    return rc == -ERR_EXISTS || rc == -ERR_INVALID || rc == -ERR_TOO_LARGE || rc == -ERR_CONFLICT;
}

/* The change that a request asked for. Only the id is known of a request that the HTTP server refused. */
static struct scim_change requested_change(const struct scim_pending *e,
                                           const struct scim_call *call)
{
    struct scim_change change;
    struct scim_query query;
    if (e->writes && msg_decode(&scim_change_desc, MSG_STRICT, call->body, &change) == 0) {
        return change;
    }
    const bool has_id = call->cause.len > 0 &&
                        msg_decode(&scim_query_desc, MSG_STRICT, call->body, &query) == 0;
    return (struct scim_change){.id = has_id ? query.id : UUID_NIL};
}

static struct blob refusal_cause(const struct scim_change *change, int rc, struct blob doc,
                                 char text[REASON_MAX_BYTES + 1])
{
    /* After a restore, or at a provider that was created again, the directory may lack a user who has access. */
    const bool deactivates = (change->set & SCIM_ACTIVE) != 0 && !change->active;
    text[0] = '\0';
    if (is_scim_rejection(rc) || (rc == -ERR_NOT_FOUND && deactivates)) {
        mp_find_str(doc, "detail", text, REASON_MAX_BYTES + 1);
    }
    for (size_t len = strlen(text); len > 0 && !text_is_clean(text, len);) {
        text[--len] = '\0'; /* the copy ended inside a character */
    }
    return blob_str(text);
}

/* When the state last recorded a request with this outcome. A new cause yields 0, so it is recorded at once. */
static int64_t last_recorded_ms(const struct scim_directory *d, struct blob cause)
{
    if (cause.len == 0) {
        return d->request_at_ms;
    }
    return blob_equal(cause, blob_str(d->rejected_cause)) ? d->rejected_at_ms : 0;
}

/* Each kind of note has a budget of its own, so requests without the token cannot hide the provider's errors. */
static bool is_note_due(struct authority *a, const struct scim_directory *d,
                        const struct scim_note *note)
{
    static const struct budget_rate status_rate = {.burst = 10, .per_minute = 2};
    static const struct budget_rate alert_rate = {.burst = 200, .per_minute = 600};
    char source[UUID_TEXT_MAX + 16];
    const bool changes_alert = scim_note_changes_refusals(state_db(a), note);
    if (!changes_alert &&
        llabs(authority_now_ms(a) - last_recorded_ms(d, note->cause)) < SCIM_NOTE_INTERVAL_MS) {
        return false;
    }
    (void)snprintf(source, sizeof source, "%s %d %d %d", d->idp_id, note->authenticated,
                   note->cause.len > 0, changes_alert);
    return authority_has_budget(a, CMD_SCIM_NOTE, blob_str(source),
                                changes_alert ? &alert_rate : &status_rate);
}

static void note_request(struct scim_pending *e, int rc, struct blob doc)
{
    char detail[REASON_MAX_BYTES + 1];
    struct errmsg em = ERRMSG_INIT;
    struct scim_directory d;
    struct scim_call call;
    struct scim_note note = {
        .authenticated = authenticate(e->a, buf_blob(&e->args), &call, &d, &em) == 0};
    if (uuid_parse(d.idp_id, &note.idp_id) != 0 || note.authenticated == (rc == -ERR_DENIED)) {
        return;
    }
    if (d.denial != NULL) {
        note.cause = blob_str(d.denial);
        note.raises_alert = d.has_replaced_token;
    } else {
        const struct scim_change change = requested_change(e, &call);
        note.cause = call.cause.len > 0 ? call.cause : refusal_cause(&change, rc, doc, detail);
        /* A conflict is a spared owner, who has another alert. */
        note.raises_alert = note.cause.len > 0 && rc != -ERR_CONFLICT;
        note.resource_id = note.raises_alert ? change.id : UUID_NIL;
    }
    if (is_note_due(e->a, &d, &note)) {
        call_system(e->a, "scim.note", &scim_note_desc, &note, call_ignore, NULL);
    }
}

static void finish_pending(struct scim_pending *e, int rc, struct blob doc)
{
    const bool is_committed = e->writes && rc == 0;
    if (!is_committed &&
        (rc == 0 || rc == -ERR_DENIED || rc == -ERR_NOT_FOUND || is_scim_rejection(rc))) {
        note_request(e, rc, doc);
    }
    e->cb(e->data, rc, doc);
    buf_fini(&e->args);
    free(e);
}

static void on_scim_written(void *data, int rc, struct blob doc)
{
    char owner[NAME_MAX_BYTES + 1];
    mp_find_str(doc, SCIM_RESULT_LAST_OWNER, owner, sizeof owner);
    if (rc != 0 || owner[0] == '\0') {
        finish_pending(data, rc, doc);
        return;
    }
    struct buf detail;
    char *text = xasprintf("user %s is the last owner who can log in to RAP, and cannot be "
                           "deactivated; make another user an owner first",
                           owner);
    finish_pending(data, -ERR_CONFLICT, mp_detail(text, &detail));
    buf_fini(&detail);
    free(text);
}

static void on_scim_checked(void *data, int rc, struct blob doc)
{
    struct scim_pending *e = data;
    if (rc != 0 || !e->writes) {
        finish_pending(e, rc, doc);
        return;
    }
    call_internal(e->a, SCIM_METHOD_WRITE, buf_blob(&e->args), &e->request_id, ACTOR_SYSTEM, "",
                  on_scim_written, e);
}

void authority_scim(struct authority *a, const struct authority_call *call)
{
    if (call->stale) {
        struct scim_directory d;
        struct scim_call decoded;
        call->cb(call->data, authenticate(a, call->args, &decoded, &d, NULL), blob_of(NULL, 0));
        return;
    }
    struct scim_pending *e = xmalloc(sizeof *e);
    *e = (struct scim_pending){.a = a,
                               .request_id = call->request_id,
                               .writes = strcmp(call->method, SCIM_METHOD_WRITE) == 0,
                               .cb = call->cb,
                               .data = call->data};
    buf_init(&e->args, SCIM_CALL_MAX);
    buf_add(&e->args, call->args.data, call->args.len);
    call_internal(a, e->writes ? SCIM_METHOD_CHECK : SCIM_METHOD_READ, buf_blob(&e->args), NULL,
                  ACTOR_SYSTEM, "", on_scim_checked, e);
}
