#include "authority/nouns/policy/simulate.h"

#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/access/grants/grant_bypass.h"
#include "authority/nouns/access/grants/grant_protocols.h"
#include "authority/nouns/policy/access.h"
#include "authority/nouns/references.h"
#include "authority/state/command.h"
#include "authority/state/fsm_entry.h"
#include "pki/policy_digest.h"

#define DOC_MAX_BYTES (4u << 20)
#define ROWS_MAX (8 * POLICY_CHANGES_MAX)

struct simulation {
    struct policy_run run;
    const struct policy_trial *trial;
    struct policy_decoded_plan plan;
    struct cmd cmd;
    struct fsm_ctx x;
    struct new_ids ids;
    struct buf doc, body, commands;
    struct errmsg refusal;
    struct access_state after;
    uint32_t failed_tests;
};

static void context_init(struct fsm_ctx *x, struct fsm *f, const struct simulation *s)
{
    *x = (struct fsm_ctx){.f = f,
                          .db = f->db,
                          .v = &f->vars,
                          .cmd = &s->cmd,
                          .now_ms = s->trial->now_ms,
                          .index = f->vars.index + 1,
                          .term = f->vars.term,
                          .cluster_id = f->vars.cluster_id,
                          .actor_kind = blob_str(ACTOR_ADMIN),
                          .actor_id = blob_str("preview")};
}

/* Makes the command as the leader does for a single request, with the same checks. */
static int prepare_request(struct simulation *s, const struct method *m,
                           const struct policy_request *rq)
{
    const struct person_call call = {
        .http = blob_str(m->http), .target = rq->target, .body = rq->body};
    struct prepare p = {
        .fsm = s->x.f, .ids = &s->ids, .now_ms = s->trial->now_ms, .em = &s->refusal};
    char method[48] = "";
    bool dry_run = false;
    if (m == METHOD(user, create)) {
        const struct uuid id = prepare_id(&p);
        buf_add(&s->body, id.b, sizeof id.b);
        return 0;
    }
    AUTO_BUF(args, RPC_FRAME_MAX);
    int rc = s->trial->read_request(s->trial->data, &call, method, &args, &dry_run, &s->refusal);
    if (rc == 0 && strcmp(method, m->name) != 0) {
        rc = errmsg_set(&s->refusal, -ERR_MALFORMED, "the request is not one for %s", m->name);
    }
    if (rc == 0) {
        p.args = buf_blob(&args);
        rc = prepare_command(&p, m, policy_command_kind(m), &s->body);
    }
    if (rc == 0 && cmd_body_check(policy_command_kind(m), buf_blob(&s->body)) != 0) {
        rc = errmsg_set(&s->refusal, -ERR_INVALID, "a required setting is missing or malformed");
    }
    return rc;
}

/* Only the leader checks this, as it does the policy tests. s->body is the command, whose first field is the id. */
static int check_deletion(struct simulation *s, const struct policy_schema *schema)
{
    char id[UUID_TEXT_MAX], losses[REFERENCE_LOSSES_MAX];
    const struct msg_desc *d = cmd_body_desc(policy_command_kind(schema->remove));
    struct fsm_command c;
    enum object_kind kind = OBJECT_OTHER + 1;
    while (strcmp(object_noun(kind), schema->noun) != 0) {
        kind++;
    }
    CHECK(d->fields[0].type == MSG_ID);
    int rc = msg_decode(d, MSG_STRICT, buf_blob(&s->body), &c.body);
    if (rc == 0) {
        rc = fsm_references_losses(&s->x, kind, fsm_id(command_field(d, 0, &c.body), id), losses);
    }
    if (rc != 0 || losses[0] == '\0') {
        return rc;
    }
    const char *method = schema->remove->name;
    rc = errmsg_set(&s->refusal, -ERR_CONFLICT,
                    "deleting or replacing the %s would end %s, which the files cannot restore; to "
                    "accept that, run `rap %.*s delete` first",
                    schema->noun, losses, (int)strcspn(method, "."), method);
    errmsg_set_reason(&s->refusal, "policy_object_in_use");
    return rc;
}

static int next_prepared(struct policy_run *run, struct fsm_ctx *x, const struct policy_request *rq,
                         struct blob *ret_body)
{
    struct simulation *s = container_of(run, struct simulation, run);
    enum policy_kind kind;
    struct mp_writer w;
    (void)x;
    buf_clear(&s->body);
    const struct method *m = policy_method_find(rq->method, &kind);
    int rc = prepare_request(s, m, rq);
    if (rc == 0 && m == policy_schema_of(kind)->remove) {
        rc = check_deletion(s, policy_schema_of(kind));
    }
    mp_writer_init(&w, &s->commands);
    mp_put_bin(&w, buf_blob(&s->body));
    *ret_body = buf_blob(&s->body);
    return rc != 0 ? rc : s->commands.err;
}

/* Otherwise the next run would find a difference again, and take it for a manual change. */
static int check_stored_as_written(struct simulation *s)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < s->plan.head.changes.count; i++) {
        const struct policy_change *change = &s->plan.changes[i];
        char name[POLICY_NAME_MAX_BYTES + 1];
        enum policy_kind kind;
        CHECK(policy_kind_parse(change->kind, &kind));
        text_copy(name, sizeof name, change->name);
        const struct policy_object *o = policy_objects_find(&s->after.objects, kind, name);
        if (change->digest.len == 0 || policy_digest_is_unfinished(change->digest.data) ||
            o == NULL) {
            continue;
        }
        if (!policy_object_has_digest(o, change->digest)) {
            buf_clear(&s->doc);
            policy_object_format(o, &s->doc);
            s->run.change = i;
            rc = errmsg_set(&s->refusal, -ERR_INVALID,
                            "the cluster would store other settings than the file has; write them "
                            "as {%s}",
                            buf_cstr(&s->doc));
            errmsg_set_reason(&s->refusal, "policy_not_canonical");
        }
    }
    return rc;
}

static int simulation_init(struct simulation *s, const struct policy_trial *t, struct errmsg *em)
{
    *s = (struct simulation){.run = {.plan = &s->plan, .next_command = next_prepared},
                             .trial = t,
                             .ids = t->ids,
                             .cmd = {.kind = CMD_POLICY_APPLY}};
    context_init(&s->x, t->scratch, s);
    if (t->signer_id != NULL) {
        text_copy(s->x.person.id, sizeof s->x.person.id, blob_str(t->signer_id));
        text_copy(s->x.person.login, sizeof s->x.person.login, blob_str(t->signer_login));
    }
    buf_init(&s->doc, DOC_MAX_BYTES);
    buf_init(&s->body, CMD_BODY_MAX);
    buf_init(&s->commands, CMD_ATTACHMENT_MAX - POLICY_PLAN_MAX_BYTES - 64);
    buf_init(&s->x.warnings, DOC_MAX_BYTES);
    mp_writer_init(&s->x.doc, &s->doc);
    const int rc = policy_plan_decode(t->plan, &s->plan);
    return rc == 0 ? db_begin(s->x.db)
                   : errmsg_set(em, rc, "cannot decode the plan: %s", err_text(rc));
}

static void simulation_fini(struct simulation *s)
{
    access_state_fini(&s->after);
    policy_plan_fini(&s->plan);
    buf_fini(&s->doc);
    buf_fini(&s->body);
    buf_fini(&s->commands);
    buf_fini(&s->x.warnings);
}

static int explain_refusal(struct simulation *s, int rc)
{
    if (rc != 0 && s->x.refusal.reason != NULL) {
        (void)errmsg_set(&s->refusal, rc, "%s", s->x.refusal.text);
        errmsg_set_reason(&s->refusal, s->x.refusal.reason);
    } else if (rc != 0 && s->refusal.text[0] == '\0') {
        (void)errmsg_set(&s->refusal, rc, "%s", err_text(rc));
    }
    return rc;
}

/* Not every cascade has audit events. From LEVEL_31, the CLI divides a plan that is refused for its size. */
static int check_row_count(struct simulation *s, int64_t rows)
{
    if (rows <= ROWS_MAX || s->plan.head.requests.count <= 1) {
        return 0;
    }
    const int rc = errmsg_set(&s->refusal, -ERR_TOO_LARGE,
                              "the plan changes more than %d records at once, including dependent "
                              "ones; apply the changes in several parts",
                              ROWS_MAX);
    errmsg_set_reason(&s->refusal, "policy_plan_too_large");
    return rc;
}

/* These three explain an error in s->refusal. */
static int run_changes(struct simulation *s)
{
    const struct told_mark start = told_mark(s->x.f);
    const int64_t rows = sqlite3_total_changes64(db_handle(s->x.db));
    int rc = policy_plan_run(&s->x, &s->run);
    if (rc == 0) {
        s->run.change = POLICY_NONE;
        rc = access_review(&s->x, start); /* as the engine does after the command */
    }
    if (rc == 0) {
        rc = check_row_count(s, sqlite3_total_changes64(db_handle(s->x.db)) - rows);
    }
    return explain_refusal(s, rc);
}

static int read_result(struct simulation *s)
{
    const int rc = access_state_init(&s->after, &s->x);
    return explain_refusal(s, rc != 0 ? rc : check_stored_as_written(s));
}

static int run_plan(struct simulation *s)
{
    const int rc = run_changes(s);
    return rc != 0 ? rc : read_result(s);
}

static void put_refusal(const struct simulation *s, int rc, struct mp_writer *w, struct mp_doc *top)
{
    struct mp_doc d;
    mp_doc_key(w, top, "refusal");
    mp_doc_begin(w, &d);
    if (s->run.change != POLICY_NONE) {
        const struct policy_change *change = &s->plan.changes[s->run.change];
        mp_doc_int(w, &d, "change", s->run.change);
        mp_doc_key(w, &d, "kind");
        mp_put_strn(w, (const char *)change->kind.data, change->kind.len);
        mp_doc_key(w, &d, "name");
        mp_put_strn(w, (const char *)change->name.data, change->name.len);
    }
    mp_doc_str(w, &d, "code", err_slug(rc));
    mp_doc_str(w, &d, "reason", s->refusal.reason);
    mp_doc_str(w, &d, "detail", s->refusal.text);
    mp_doc_end(w, &d);
}

static int put_outcome(struct simulation *s, struct fsm *unchanged, struct mp_writer *w,
                       struct mp_doc *d)
{
    struct access_state before = {.x = NULL};
    struct fsm_ctx x;
    int rc = 0;
    if (unchanged != NULL) {
        context_init(&x, unchanged, s);
        rc = db_begin(x.db);
        rc = rc != 0 ? rc : access_state_init(&before, &x);
    }
    if (rc == 0) {
        mp_doc_key(w, d, "not_restorable");
        rc = policy_put_losses(unchanged != NULL ? &before : NULL, &s->after, w);
    }
    if (rc == 0) {
        mp_doc_key(w, d, "failed_tests");
        rc = access_run_tests(&s->after, &s->plan, w, &s->failed_tests);
    }
    if (rc == 0 && (rc = grants_warn_of_bypass(&s->x)) == 0 &&
        (rc = grants_warn_of_unknown_protocols(&s->x)) == 0 && s->x.warnings.len > 0) {
        mp_doc_key(w, d, "warnings");
        mp_put_raw(w, buf_blob(&s->x.warnings));
    }
    if (rc == 0) {
        rc = access_put_changes(unchanged != NULL ? &before : &s->after, &s->after, w, d);
    }
    access_state_fini(&before);
    return rc;
}

int policy_preview(const struct policy_trial *t, struct buf *ret_report, struct errmsg *em)
{
    const uint64_t audit_seq = t->scratch->vars.audit_seq;
    struct fsm *unchanged = NULL;
    struct simulation s;
    struct mp_writer w;
    struct mp_doc d;
    int rc = simulation_init(&s, t, em);
    if (rc == 0 && s.plan.head.requests.count > 0) {
        rc = fsm_scratch_clone(t->scratch, &unchanged, em);
    }
    if (rc == 0) {
        const int refused = run_plan(&s);
        mp_writer_init(&w, ret_report);
        mp_doc_begin(&w, &d);
        mp_doc_int(&w, &d, "audit_events", (int64_t)(t->scratch->vars.audit_seq - audit_seq));
        if (refused != 0) {
            put_refusal(&s, refused, &w, &d);
        } else {
            rc = put_outcome(&s, unchanged, &w, &d);
        }
        mp_doc_end(&w, &d);
    }
    fsm_free(unchanged);
    simulation_fini(&s);
    return rc != 0 ? rc : ret_report->err;
}

static int check_tests(struct simulation *s)
{
    struct mp_writer w;
    uint32_t failed = 0;
    buf_clear(&s->doc);
    mp_writer_init(&w, &s->doc);
    int rc = access_run_tests(&s->after, &s->plan, &w, &failed);
    if (rc == 0 && failed > 0) {
        rc = errmsg_set(&s->refusal, -ERR_CONFLICT,
                        "a policy test fails; run `rap apply --dry-run` to list the failures");
        errmsg_set_reason(&s->refusal, "policy_test_failed");
    }
    return rc;
}

static int put_attachment(const struct simulation *s, struct buf *out)
{
    const struct policy_attachment attachment = {
        .plan = s->trial->plan, .commands = {buf_blob(&s->commands), s->plan.head.requests.count}};
    msg_encode(&policy_attachment_desc, &attachment, out);
    return out->err;
}

int policy_make_attachment(const struct policy_trial *t, struct buf *ret_attachment,
                           struct errmsg *em)
{
    struct simulation s;
    int rc = simulation_init(&s, t, em);
    if (rc == 0) {
        rc = run_plan(&s);
        rc = rc != 0 ? rc : check_tests(&s);
        *em = s.refusal;
    }
    if (rc == 0) {
        rc = put_attachment(&s, ret_attachment);
    }
    simulation_fini(&s);
    return rc;
}

/* --- a plan in steps --- */

void policy_steps_trial_fini(struct policy_steps_trial *steps)
{
    fsm_free(steps->scratch);
    fsm_free(steps->unchanged);
    buf_fini(&steps->changes);
    steps->scratch = steps->unchanged = NULL;
}

static int try_changes(struct simulation *s, struct policy_steps_trial *steps, struct mp_writer *w,
                       struct mp_doc *d, struct buf *ret_attachment)
{
    struct fsm *f = steps->scratch;
    const struct fsm_vars vars = f->vars;
    const struct mp_list changes = s->plan.head.changes;
    const int refused = run_changes(s);
    mp_doc_int(w, d, "audit_events", (int64_t)(f->vars.audit_seq - vars.audit_seq));
    int rc = 0;
    if (refused != 0) {
        put_refusal(s, refused, w, d);
        db_rollback(f->db);
        f->vars = vars;
    } else {
        buf_add(&steps->changes, changes.raw.data, changes.raw.len);
        steps->change_count += changes.count;
        rc = steps->changes.err != 0 ? steps->changes.err : db_commit(f->db);
        rc = rc != 0 ? rc : put_attachment(s, ret_attachment);
    }
    buf_clear(&f->changes);
    buf_clear(&f->before);
    f->told_changes = f->told_before = 0;
    return rc;
}

static int try_tests(struct simulation *s, struct policy_steps_trial *steps, struct mp_writer *w,
                     struct mp_doc *d)
{
    const struct mp_list changes = {buf_blob(&steps->changes), steps->change_count};
    mp_doc_int(w, d, "audit_events", 0);
    int refused = run_changes(s);
    int rc = refused != 0 ? 0 : policy_plan_set_changes(&s->plan, changes);
    if (rc == 0 && refused == 0) {
        refused = read_result(s);
    }
    if (refused != 0) {
        put_refusal(s, refused, w, d);
    } else if (rc == 0) {
        rc = put_outcome(s, steps->unchanged, w, d);
    }
    steps->passed = rc == 0 && refused == 0 && s->failed_tests == 0;
    return rc;
}

int policy_try_step(struct policy_steps_trial *steps, struct policy_trial t, struct buf *ret_report,
                    struct buf *ret_attachment, struct errmsg *em)
{
    struct simulation s;
    struct mp_writer w;
    struct mp_doc d;
    t.scratch = steps->scratch;
    int rc = simulation_init(&s, &t, em);
    if (rc == 0 && steps->unchanged == NULL) {
        buf_init(&steps->changes, POLICY_OBJECTS_MAX_BYTES);
        rc = fsm_scratch_clone(steps->scratch, &steps->unchanged, em);
    }
    const bool is_last = s.plan.head.changes.count == 0;
    if (rc == 0) {
        mp_writer_init(&w, ret_report);
        mp_doc_begin(&w, &d);
        rc = is_last ? try_tests(&s, steps, &w, &d)
                     : try_changes(&s, steps, &w, &d, ret_attachment);
        mp_doc_end(&w, &d);
    }
    const bool may_continue = rc == 0 && !is_last &&
                              (ret_attachment->len > 0 ||
                               strcmp(s.refusal.reason, "policy_plan_too_large") == 0);
    simulation_fini(&s);
    if (!may_continue) {
        policy_steps_trial_fini(steps);
    }
    return rc != 0 ? rc : ret_report->err;
}
