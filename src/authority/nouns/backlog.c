#include "authority/nouns/backlog.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/requests/request_rules.h"
#include "authority/state/fsm_cut.h"

#include <stdlib.h>

/* Each bound takes about 50 ms, including the configurations that change. */
#define STEP_CHANGES_BYTES ((size_t)256 << 10)
#define STEP_REVIEWS 250
#define PLAN_REVIEWS 1024 /* so that a plan that ends too many leases is refused */
#define JOB_TEXT_MAX 512

/* The fields from command_kind on are what audit events record about the command. */
#define BACKLOG_JOB_FIELDS(X, T)                                 \
    X(T, 1, BIN, ids, STEP_REVIEWS * UUID_TEXT_MAX, 0)           \
    X(T, 2, U64, object_kind, 0, 0)                              \
    X(T, 3, U64, object_event, 0, 0)                             \
    X(T, 4, BIN, reason, JOB_TEXT_MAX, 0)                        \
    X(T, 5, U64, command_kind, 0, 0)                             \
    X(T, 6, ID, request_id, 0, 0)                                \
    X(T, 7, ID, via, 0, 0)                                       \
    X(T, 8, BIN, actor_kind, JOB_TEXT_MAX, 0)                    \
    X(T, 9, BIN, actor_id, JOB_TEXT_MAX, 0)                      \
    X(T, 10, FIX, plan_sha256, PKI_HASH_BYTES, 0)                \
    X(T, 11, BIN, user_id, JOB_TEXT_MAX, 0)                      \
    X(T, 12, BIN, login, JOB_TEXT_MAX, 0)                        \
    X(T, 13, BIN, device, JOB_TEXT_MAX, 0)                       \
    X(T, 14, BIN, address, JOB_TEXT_MAX, 0)                      \
    X(T, 15, BIN, confirmed_by, JOB_TEXT_MAX, 0)
MSG_DECLARE(backlog_job, BACKLOG_JOB_FIELDS)
MSG_DEFINE(backlog_job, BACKLOG_JOB_FIELDS)

/* --- adding work --- */

/* clang-format off */
#define NAME_IN(table, column) "(SELECT " column " FROM " table " WHERE id = ?4)"
#define INSERT_JOB                                                                                              \
    "INSERT INTO backlog (cluster_id, request_id, task, object_id, object_name, object_organization, job)"       \
    " VALUES (?1, ?2, ?3, ?4, coalesce(" NAME_IN("teams", "name") ", " NAME_IN("admin_users", "login") ", "      \
    NAME_IN("nodes", "name") ", " NAME_IN("node_groups", "name") ", " NAME_IN("organization_resources", "name")  \
    "), " NAME_IN("organization_resources", "organization_id") ", ?5)"
/* clang-format on */

static int insert_job(struct fsm_ctx *x, enum backlog_task task, const char *object_id,
                      struct backlog_job job)
{
    char request_id[UUID_TEXT_MAX];
    job.command_kind = x->cmd->kind;
    job.request_id = x->cmd->request_id;
    job.via = x->cmd->via;
    job.actor_kind = x->actor_kind;
    job.actor_id = x->actor_id;
    job.plan_sha256 = x->plan_sha256;
    job.user_id = blob_str(x->person.id);
    job.login = blob_str(x->person.login);
    job.device = blob_str(x->person.device);
    job.address = blob_str(x->person.address);
    job.confirmed_by = blob_str(x->person.touch == NULL ? "" : x->person.touch);
    AUTO_BUF(encoded, SIZE_MAX);
    msg_encode(&backlog_job_desc, &job, &encoded);
    struct db_stmt *st = fsm_select(x->db, INSERT_JOB, x->cluster_id);
    db_bind_text(st, fsm_id(&job.request_id, request_id));
    db_bind_int(st, task);
    db_bind_text(st, object_id);
    db_bind_blob(st, buf_blob(&encoded));
    return db_run(st);
}

bool fsm_backlog_has_room(struct fsm_ctx *x)
{
    if (x->backlog.changes_end == 0) {
        x->backlog.changes_end = x->f->changes.len + STEP_CHANGES_BYTES;
    }
    return x->backlog.is_atomic || x->f->changes.len < x->backlog.changes_end;
}

int fsm_backlog_add_object(struct fsm_ctx *x, enum object_kind kind, const struct reference_end *e)
{
    x->backlog.reason = e->reason;
    return insert_job(x, BACKLOG_OBJECT, e->id,
                      (struct backlog_job){.object_kind = kind,
                                           .object_event = e->event,
                                           .reason = blob_str(e->reason)});
}

static int compare_served(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* A serving node's configuration is built again after each entry that changes one of its leases, so its leases stay together. */
static int sort_by_serving_node(struct db *db, struct node_ids *leases)
{
    char(*keys)[2 * UUID_TEXT_MAX] = xcalloc(leases->count, sizeof *keys);
    int rc = 0;
    for (size_t i = 0; rc >= 0 && i < leases->count; i++) {
        char server[UUID_TEXT_MAX];
        rc = fsm_one_text(
            fsm_select(db,
                       "SELECT coalesce(r.node_id, r.egress_pool_id) FROM service_channel_leases l"
                       " JOIN organization_resources r ON r.id = l.resource_id WHERE l.id = ?",
                       leases->id[i]),
            server, sizeof server);
        (void)snprintf(keys[i], sizeof keys[i], "%s %s", server, leases->id[i]);
    }
    if (rc >= 0) {
        qsort(keys, leases->count, sizeof *keys, compare_served);
    }
    for (size_t i = 0; rc >= 0 && i < leases->count; i++) {
        text_copy(leases->id[i], sizeof leases->id[i], blob_str(strchr(keys[i], ' ') + 1));
    }
    free(keys);
    return rc < 0 ? rc : 0;
}

/* Each id in a job ends with a NUL. */
static int add_reviews(struct fsm_ctx *x, enum backlog_task task, const struct node_ids *ids,
                       size_t from, const char *reason)
{
    int rc = 0;
    AUTO_BUF(packed, SIZE_MAX);
    for (size_t i = from; rc == 0 && i < ids->count; i++) {
        buf_add(&packed, ids->id[i], strlen(ids->id[i]) + 1);
        if ((i + 1 - from) % STEP_REVIEWS == 0 || i + 1 == ids->count) {
            rc = insert_job(
                x, task, NULL,
                (struct backlog_job){.ids = buf_blob(&packed), .reason = blob_str(reason)});
            buf_clear(&packed);
        }
    }
    return rc;
}

int fsm_backlog_review(struct fsm_ctx *x, enum backlog_task task, struct node_ids *ids,
                       const char *reason)
{
    const unsigned limit = x->backlog.is_atomic ? PLAN_REVIEWS : STEP_REVIEWS;
    /* So many requests would leave no room for leases, which hold open sessions. */
    if (task == BACKLOG_REQUESTS && ids->count > limit && !x->backlog.is_atomic) {
        return add_reviews(x, task, ids, 0, reason);
    }
    size_t done = 0;
    int rc = task == BACKLOG_LEASES && ids->count > STEP_REVIEWS ? sort_by_serving_node(x->db, ids)
                                                                 : 0;
    for (; rc == 0 && done < ids->count && x->backlog.reviews < limit; done++) {
        x->backlog.reviews++;
        rc = task == BACKLOG_LEASES     ? fsm_lease_lost(x, ids->id[done], reason)
             : task == BACKLOG_REQUESTS ? request_review(x, ids->id[done], reason)
                                        : fsm_unix_use_review(x, ids->id[done]);
    }
    return rc != 0 ? rc : add_reviews(x, task, ids, done, reason);
}

/* --- doing it --- */

struct stored_job {
    int64_t seq;
    enum backlog_task task;
    char object_id[ORGANIZATION_MAX_BYTES + 1];
    struct buf encoded;
    struct backlog_job job; /* points into `encoded` */
    const char *urgent_id;  /* if not NULL, only this request is reviewed, whatever the bound */
};

/* Takes over the statement. Returns 1, 0 or an error. */
static int load_job(struct db_stmt *st, struct stored_job *ret)
{
    int rc = db_step(st);
    if (rc == 1) {
        const struct blob encoded = db_col_blob(st, "job");
        ret->seq = db_col_int(st, "seq");
        ret->task = (enum backlog_task)db_col_int(st, "task");
        text_copy(ret->object_id, sizeof ret->object_id, blob_str(db_col_text(st, "object_id")));
        buf_clear(&ret->encoded);
        buf_add(&ret->encoded, encoded.data, encoded.len);
        if (msg_decode(&backlog_job_desc, MSG_STRICT, buf_blob(&ret->encoded), &ret->job) != 0) {
            rc = -ERR_CORRUPT;
        }
    }
    db_done(st);
    return rc;
}

/* Returns 1 if the job must continue in the next step. */
static int run_job(struct fsm_ctx *x, const struct stored_job *s, const char *reason)
{
    if (s->task == BACKLOG_OBJECT) {
        return fsm_references_resume(x, (enum object_kind)s->job.object_kind,
                                     (enum object_event)s->job.object_event, s->object_id, reason);
    }
    if (s->urgent_id != NULL) {
        x->backlog.reviews++;
        return request_review(x, s->urgent_id, reason);
    }
    struct node_ids ids = {0};
    const char *const packed = (const char *)s->job.ids.data;
    for (size_t at = 0; at < s->job.ids.len; at += strnlen(packed + at, s->job.ids.len - at) + 1) {
        char id[UUID_TEXT_MAX];
        text_copy(id, sizeof id, blob_of(packed + at, strnlen(packed + at, s->job.ids.len - at)));
        node_ids_add(&ids, id);
    }
    const int rc = fsm_backlog_review(x, s->task, &ids, reason);
    node_ids_fini(&ids);
    return rc;
}

/* The job gets a context of its own, which has the sender of the original command. */
static int run_job_as_sender(struct fsm_ctx *step, const struct stored_job *s)
{
    const struct backlog_job *job = &s->job;
    char reason[JOB_TEXT_MAX + 1], confirmed_by[JOB_TEXT_MAX + 1];
    const struct cmd cmd = {
        .kind = job->command_kind, .request_id = job->request_id, .via = job->via};
    struct fsm_ctx x = *step;
    text_copy(reason, sizeof reason, job->reason);
    text_copy(confirmed_by, sizeof confirmed_by, job->confirmed_by);
    x.cmd = &cmd;
    x.backlog.reason = NULL;
    x.actor_kind = job->actor_kind;
    x.actor_id = job->actor_id;
    x.plan_sha256 = job->plan_sha256;
    x.person.touch = confirmed_by[0] == '\0' ? NULL : confirmed_by;
    text_copy(x.person.id, sizeof x.person.id, job->user_id);
    text_copy(x.person.login, sizeof x.person.login, job->login);
    text_copy(x.person.device, sizeof x.person.device, job->device);
    text_copy(x.person.address, sizeof x.person.address, job->address);
    buf_init(&x.warnings, step->warnings.max);
    const struct told_mark since = told_mark(x.f);
    const int unfinished = run_job(&x, s, reason);
    const int rc = unfinished < 0 ? unfinished
                                  : fsm_telling.applied(&x, since.changes, since.before);
    buf_fini(&x.warnings);
    x.backlog.reason = step->backlog.reason;
    step->backlog = x.backlog;
    step->config_changed = x.config_changed;
    return rc != 0 ? rc : unfinished;
}

int fsm_backlog_step(struct fsm_ctx *x)
{
    static const char next_job[] = "SELECT * FROM backlog ORDER BY task, seq LIMIT 1";
    struct stored_job s = {.urgent_id = NULL};
    int rc = 0;
    buf_init(&s.encoded, SIZE_MAX);
    while (rc == 0 && x->backlog.reviews < STEP_REVIEWS && fsm_backlog_has_room(x) &&
           (rc = load_job(db_prepare(x->db, next_job), &s)) == 1) {
        rc = run_job_as_sender(x, &s);
        if (rc == 0) {
            struct db_stmt *st = db_prepare(x->db, "DELETE FROM backlog WHERE seq = ?");
            db_bind_int(st, s.seq);
            rc = db_run(st);
        }
    }
    buf_fini(&s.encoded);
    return rc < 0 ? rc : 0;
}

/* The request stays in its job, because a second review changes nothing. */
static int review_if_waiting(struct fsm_ctx *x, const char *request_id)
{
    struct stored_job s = {.urgent_id = request_id};
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT * FROM backlog WHERE instr(job, CAST(? AS BLOB)) AND"
                                    " task = ? ORDER BY seq LIMIT 1",
                                    request_id);
    db_bind_int(st, BACKLOG_REQUESTS);
    buf_init(&s.encoded, SIZE_MAX);
    int rc = load_job(st, &s);
    if (rc == 1) {
        rc = run_job_as_sender(x, &s);
    }
    buf_fini(&s.encoded);
    return rc;
}

/* The request of a lease has the lease's id. */
int fsm_backlog_review_approvals(struct fsm_ctx *x, const struct lease_row *lease)
{
    if (!backlog_has_task(x->f, BACKLOG_REQUESTS)) {
        return 0;
    }
    struct node_ids requests = {0};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM access_requests WHERE id = ? AND ended_at IS NULL UNION SELECT id FROM"
        " access_requests WHERE user_id = ? AND +resource_id = ? AND +ended_at IS NULL AND"
        " +temporary_grant_id IS NOT NULL ORDER BY id",
        lease->id);
    db_bind_text(st, lease->holder.user);
    db_bind_text(st, lease->holder.resource);
    int rc = node_ids_read(st, "id", &requests);
    for (size_t i = 0; rc == 0 && i < requests.count; i++) {
        rc = review_if_waiting(x, requests.id[i]);
    }
    const bool has_requests = requests.count > 0;
    node_ids_fini(&requests);
    return rc != 0 ? rc : has_requests;
}

/* --- queries --- */

bool backlog_is_pending(struct fsm *f)
{
    return fsm_level(f) >= LEVEL_BACKLOG &&
           fsm_exists(db_prepare(f->db, "SELECT 1 FROM backlog")) == 1;
}

bool backlog_has_task(struct fsm *f, enum backlog_task task)
{
    if (fsm_level(f) < LEVEL_BACKLOG) {
        return false;
    }
    struct db_stmt *st = db_prepare(f->db, "SELECT 1 FROM backlog WHERE task = ?");
    db_bind_int(st, task);
    return fsm_exists(st) != 0;
}

int64_t backlog_count_jobs(struct fsm *f)
{
    return fsm_number(db_prepare(f->db, "SELECT count(*) FROM backlog"));
}

bool backlog_has_request(struct fsm *f, const struct uuid *request_id)
{
    char id[UUID_TEXT_MAX];
    return backlog_is_pending(f) &&
           fsm_exists(fsm_select(f->db, "SELECT 1 FROM backlog WHERE request_id = ?",
                                 fsm_id(request_id, id))) == 1;
}

int fsm_backlog_find_object(struct fsm_ctx *x, const char *id, struct backlog_object *ret)
{
    if (x->v->level < LEVEL_BACKLOG) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT object_name, object_organization FROM backlog WHERE object_id = ? ORDER BY seq",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "object_name")));
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "object_organization")));
    }
    db_done(st);
    return rc;
}
