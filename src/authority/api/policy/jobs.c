/* policy.show, policy.preview and policy.apply. Each works on a copy of the state in the thread pool, because reading all
 * objects of a large cluster on the core loop would cause an election.
 *
 *   start_job: freeze ─> copy_state (pool) ─> state_copied: thaw ─> run_job (pool) ─> job_done: answer, or propose
 *
 * The frozen image is released before the long part, because snapshots and backups need one too. A further step of a series
 * begins at run_job, with the copy of the previous step. */
#include "authority/api/calls.h"
#include "authority/api/policy/pages.h"
#include "authority/api/policy/series.h"
#include "authority/api/policy/uploads.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/policy/policy.h"
#include "authority/nouns/policy/simulate.h"

#define RESULT_MAX_BYTES (12u << 20)
#define READING_JOBS_MAX 2 /* one more job may apply */

enum job_kind { JOB_EXPORT, JOB_PREVIEW, JOB_APPLY, JOB_STEP };

struct job {
    uv_work_t work;
    struct authority *a;
    struct pending_call *pc;
    struct db_image *image;
    struct fsm_vars vars;
    struct policy_trial trial;
    struct policy_series *series; /* of a step */
    struct policy_pages *pages;   /* of an export that exceeds `result` */
    struct person_who caller;
    struct buf plan, result, attachment;
    struct errmsg em;
    enum job_kind kind;
    int rc;
};

static int export_objects(struct job *j)
{
    struct policy_objects objects;
    struct mp_writer w;
    int rc = policy_export(fsm_db(j->trial.scratch), &objects);
    if (rc == 0) {
        mp_writer_init(&w, &j->result);
        policy_objects_encode(&objects, &w);
    }
    if (rc == 0 && j->result.err != 0) {
        rc = policy_pages_new(&objects, &j->pages, &j->em);
    }
    policy_objects_fini(&objects);
    return rc;
}

static int run_kind(struct job *j)
{
    switch (j->kind) {
        case JOB_EXPORT:
            return export_objects(j);
        case JOB_PREVIEW:
            return policy_preview(&j->trial, &j->result, &j->em);
        case JOB_APPLY:
            return policy_make_attachment(&j->trial, &j->attachment, &j->em);
        case JOB_STEP:
            break;
    }
    if (j->trial.scratch != NULL) {
        j->series->trial.scratch = j->trial.scratch;
        j->trial.scratch = NULL;
    }
    return policy_try_step(&j->series->trial, j->trial, &j->result, &j->attachment, &j->em);
}

static void run_job(uv_work_t *work)
{
    struct job *j = container_of(work, struct job, work);
    if (j->rc == 0) {
        j->rc = run_kind(j);
    }
    fsm_free(j->trial.scratch);
}

static void answer_export(struct job *j, struct pending_call *pc)
{
    const bool has_cursor = mp_find(buf_blob(&pc->args), "cursor").len > 0;
    if (j->pages != NULL) {
        policy_pages_keep(j->a, j->pages);
    }
    if (!has_cursor && j->pages != NULL) {
        policy_pages_offer(pc);
    } else if (!has_cursor) {
        call_answer(pc, 0, buf_blob(&j->result));
    } else if (!policy_pages_answer(pc)) {
        const int rc = errmsg_set(&j->em, -ERR_CONFLICT,
                                  "the cursor is invalid, or the cluster changed after the first "
                                  "page; start again");
        errmsg_set_reason(&j->em, "policy_revision_changed");
        call_answer_text(pc, rc, &j->em);
    }
    j->pages = NULL;
}

static void answer_job(struct job *j, struct pending_call *pc)
{
    if (j->kind == JOB_APPLY && call_answer_again(pc)) {
        return; /* An earlier attempt of this request was committed in the meantime. */
    }
    if (j->rc != 0) {
        call_answer_text(pc, j->rc, &j->em);
    } else if (j->kind == JOB_APPLY) {
        buf_fini(&pc->attachment);
        pc->attachment = j->attachment;
        j->attachment = (struct buf){.max = 0};
        call_execute(pc, pc->method, NULL);
    } else if (j->kind == JOB_EXPORT) {
        answer_export(j, pc);
    } else {
        call_answer(pc, 0, buf_blob(&j->result));
    }
}

static void finish_step(struct job *j)
{
    struct policy_series *s = j->series;
    s->running = false;
    s->refused = j->attachment.len == 0;
    s->used_ms = authority_mono_ms() + 1;
    if (j->rc == 0 && j->attachment.len > 0) {
        j->rc = policy_series_add(s, buf_blob(&j->plan), &j->attachment, &j->em);
    }
    if (j->rc != 0 || (s->trial.scratch == NULL && !(s->prepares && s->trial.passed))) {
        policy_series_end(s);
    }
}

static void job_done(uv_work_t *work, int status)
{
    struct job *j = container_of(work, struct job, work);
    struct authority *a = j->a;
    CHECK(status == 0);
    a->calling->policy.jobs--;
    if (j->series != NULL) {
        finish_step(j);
    }
    if (!call_returned(j->pc)) {
        answer_job(j, j->pc);
    }
    policy_pages_free(j->pages);
    buf_fini(&j->plan);
    buf_fini(&j->result);
    buf_fini(&j->attachment);
    free(j);
    authority_release(a);
}

static void copy_state(uv_work_t *work)
{
    struct job *j = container_of(work, struct job, work);
    j->rc = fsm_scratch_open(j->image, &j->vars, &j->trial.scratch, &j->em);
}

static void state_copied(uv_work_t *work, int status)
{
    struct job *j = container_of(work, struct job, work);
    CHECK(status == 0);
    db_image_free(j->image);
    if (j->rc == 0 && j->pc->answered) {
        j->rc = -ERR_CANCELED;
    }
    CHECK(uv_queue_work(j->a->cfg.loop, &j->work, run_job, job_done) == 0);
}

static void start_job(struct pending_call *pc, enum job_kind kind, struct blob plan,
                      struct policy_series *series)
{
    struct authority *a = pc->a;
    struct errmsg em = ERRMSG_INIT;
    struct db_image *image = NULL;
    const unsigned jobs_max = READING_JOBS_MAX + (kind == JOB_APPLY ? 1 : 0);
    const bool has_copy = series != NULL && series->trial.scratch != NULL;
    /* The copy would have grants without a subject or resource, which no policy file can express. */
    const bool is_deleting = backlog_has_task(a->fsm, BACKLOG_OBJECT);
    const int rc = has_copy ? 0
                   : is_deleting || a->calling->policy.jobs >= jobs_max
                       ? -ERR_BUSY
                       : fsm_freeze(a->fsm, &image);
    if (rc != 0 && series != NULL) {
        policy_series_end(series);
    }
    if (rc != 0) {
        (void)errmsg_set(&em, rc, "cannot copy the cluster state: %s",
                         is_deleting ? "a large deletion is in progress; try again in a few seconds"
                         : rc == -ERR_BUSY ? "other copies are in use"
                                           : err_text(rc));
        call_answer_text(pc, rc, &em);
        return;
    }
    const int64_t now_ms = authority_now_ms(a);
    struct job *j = xcalloc(1, sizeof *j);
    *j = (struct job){
        .a = a, .pc = pc, .image = image, .vars = a->fsm->vars, .kind = kind, .series = series};
    buf_init(&j->plan, POLICY_PLAN_MAX_BYTES);
    buf_add(&j->plan, plan.data, plan.len);
    buf_init(&j->result, RESULT_MAX_BYTES);
    buf_init(&j->attachment, CMD_ATTACHMENT_MAX);
    j->trial = (struct policy_trial){.plan = buf_blob(&j->plan),
                                     .now_ms = now_ms > j->vars.time_ms ? now_ms : j->vars.time_ms,
                                     .read_request = a->cfg.read_request,
                                     .data = a->cfg.data};
    if (series != NULL && series->prepares) {
        j->caller = pc->who;
        j->trial.signer_id = j->caller.user;
        j->trial.signer_login = j->caller.login;
    }
    pc->state = CALL_ASK_NODE;
    pc->outstanding = true;
    a->calling->policy.jobs++;
    authority_hold(a);
    CHECK(uv_queue_work(a->cfg.loop, &j->work, has_copy ? run_job : copy_state,
                        has_copy ? job_done : state_copied) == 0);
}

void call_policy_show(struct pending_call *pc)
{
    if (!policy_pages_answer(pc)) {
        start_job(pc, JOB_EXPORT, blob_of(NULL, 0), NULL);
    }
}

static void start_trial(struct pending_call *pc, enum job_kind kind)
{
    struct errmsg em = ERRMSG_INIT;
    struct blob plan = blob_of(NULL, 0);
    struct policy_series *series = NULL;
    struct policy_plan head;
    if (kind == JOB_APPLY && policy_series_take(pc)) {
        call_execute(pc, pc->method, NULL);
        return;
    }
    int rc = pc->a->cfg.read_request == NULL ? -ERR_UNSUPPORTED
                                             : policy_upload_find(pc, &plan, &em);
    /* The job reports a malformed plan. */
    if (rc == 0 && msg_decode(&policy_plan_desc, MSG_STRICT, plan, &head) == 0 &&
        head.part_of.len > 0) {
        rc = kind == JOB_APPLY ? policy_not_uploaded(&em)
                               : policy_series_enter(pc, &head, &series, &em);
    }
    if (rc != 0) {
        call_refuse(pc, rc, &em);
        return;
    }
    start_job(pc, series != NULL ? JOB_STEP : kind, plan, series);
}

void call_policy_preview(struct pending_call *pc)
{
    start_trial(pc, JOB_PREVIEW);
}

void call_policy_apply(struct pending_call *pc)
{
    if (!call_answer_again(pc)) {
        start_trial(pc, JOB_APPLY);
    }
}
