/* The phases of the journal, and the function of each transition:
 *
 *              ┌───────────── start_next, if the version has no migration ───────────┐
 *              │                                                                     v
 *   stage ─> SETTLED ─ stop, back up, begin_migration ─> UNDECIDED ─ start_next ─> TRIAL ─ watch_trial ─> SETTLED
 *             ^  │                                        │    ^                     │
 *             │  │  └────────────── restore_backup ───────┘    └───── end_trial ─────┘
 *             │  ├─ begin_downgrade ─> DOWNGRADE ─ finish_downgrade ─┐
 *             │  └─ begin_restoring ─> RESTORING ─ finish_restoring ─┤
 *             └──────────────────────────────────────────────────────┘
 *
 * A program runs only in SETTLED (`current`) and in TRIAL (`next`). The data changes its version only in the other
 * phases, and a supervisor that finds one of them in the journal completes the restore first. There is no trial if no
 * version is left to return to. Staging and the preflight run beside `current`, and change neither its data nor the phase.
 *
 * Data that a program has used is never deleted. It is renamed to STORE_REPLACED, which needs no disk space, and then
 * set aside. No other update begins before that has succeeded. */
#include "agent/workload/artifact_impl.h"

#include "agent/workload/artifact_plan.h"
#include "agent/workload/artifact_preflight.h"
#include "agent/workload/data_dir.h"
#include "agent/workload/work_log.h"
#include "base/text.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEALTHY_MS 3000    /* a new version must be ready for so long */
#define READY_MS 300000    /* and by then, unless its manifest has a start_timeout */
#define MIGRATION_MS 3600000
#define RETRY_MS 10000     /* after an error of the disk */
#define ATTEMPTS_MAX 3     /* of a migration that crashes of the host or the supervisor interrupt */

static bool program_is_stopped(const struct artifact *a)
{
    return a->active.len == 0 && a->run->phase == RUN_IDLE;
}

/* A block or a change of keys does not affect the release that is already installed. */
static bool is_refused(const struct artifact *a)
{
    const struct artifact_version v = artifact_wanted_version(a);
    return a->offer.refusal.len > 0 && !(artifact_same_release(&v, &a->store.state.current) &&
                                         artifact_store_has(&a->store, &v));
}

static void start_job(struct artifact *a, enum artifact_job_kind kind,
                      const struct artifact_version *v)
{
    struct workload_spec spec;
    struct child_start start = a->run->start;
    CHECK(artifact_read_spec(a, v, &spec, NULL) == 0); /* artifact_order has parsed the manifest. */
    artifact_add_variable(&spec, "RAP_PREVIOUS_RELEASE",
                          artifact_data_version(&a->store.state).name);
    artifact_use_signed_command(&spec.preflight, a->offer.preflight);
    artifact_use_signed_command(&spec.migrate, v->migrate);
    start.spec = &spec;
    start.group = &a->run->group;
    start.root_denied = v->root_denied;
    start.notify = NULL;
    artifact_job_start(&a->job, &(struct artifact_job_input){
                                    .kind = kind,
                                    .store = &a->store,
                                    .version = v,
                                    .start = &start,
                                    .archive = a->archive,
                                    .unpacked_bytes = a->offer.unpacked_bytes,
                                    .will_back_up = artifact_needs_migration(&a->store.state, v)});
    workload_spec_fini(&spec);
}

/* --- transitions. Each returns true if another step may be possible. --- */

static bool postpone(struct artifact *a, const struct errmsg *em, uint64_t now_ms)
{
    a->attempt.error = *em;
    a->attempt.retry_ms = now_ms + RETRY_MS;
    a->attempt.staged = a->attempt.backed_up = a->attempt.stops_program = false;
    return false;
}

static bool commit(struct artifact *a, const struct artifact_state *s, uint64_t now_ms)
{
    struct errmsg em = ERRMSG_INIT;
    if (artifact_store_commit(&a->store, s, &em) != 0) {
        return postpone(a, &em, now_ms);
    }
    a->attempt.error = ERRMSG_INIT;
    return true;
}

/* The wanted manifest is not tried again until it changes or a user restarts the workload. */
static void note_failure_of(struct artifact *a, bool preflight, const char *reason)
{
    char text[WORKLOAD_DETAIL_MAX + 1];
    struct artifact_state s = a->store.state;
    text_copy(text, sizeof text, blob_str(reason));
    s.journal.failed_manifest = a->workload.manifest;
    s.journal.failed_starts = a->workload.starts;
    s.journal.failed_preflight = preflight;
    s.journal.failure = blob_str(text_is_clean(text, strlen(text)) ? text : "see the log");
    s.journal.attempts = 0;
    artifact_store_note(&a->store, &s);
    work_log_note(a->run->log, "the update failed: %s", reason);
    a->attempt.staged = a->attempt.backed_up = a->attempt.stops_program = false;
}

static void note_failure(struct artifact *a, const char *reason)
{
    note_failure_of(a, false, reason);
}

static int restore(struct artifact *a, int source_dir, const char *source, const char *aside,
                   struct errmsg *em)
{
    const int rc = artifact_store_restore(&a->store, source_dir, source, aside, em);
    if (rc != 0) {
        return rc;
    }
    const int data = data_dir_open(a->store.dir, "");
    if (data < 0) {
        return errmsg_set(em, -ERR_IO, "cannot open the restored data: %s", strerror(errno));
    }
    close(a->run->start.own);
    a->run->start.own = data;
    return 0;
}

/* Also moves the data that a supervisor of release 0.2.0 has replaced, whose version is unknown. */
static int set_replaced_aside(struct artifact *a, struct errmsg *em)
{
    char name[WORKLOAD_COPY_NAME_MAX + 1];
    struct artifact_state s = a->store.state;
    if (artifact_store_has_replaced(&a->store)) {
        /* The directory marks a restore as complete, until the journal on disk says so. */
        int rc = artifact_store_commit(&a->store, &s, em);
        if (rc != 0) {
            return rc;
        }
        s = a->store.state;
        rc = set_aside_add(a->store.dir, STORE_REPLACED,
                           &(struct workload_data){.release = s.journal.replaced_release,
                                                   .number = s.journal.replaced_number,
                                                   .unlabelled = !s.journal.replaces},
                           name, em);
        if (rc != 0) {
            return rc;
        }
        work_log_note(a->run->log, "set the replaced data aside as copy %s", name);
        a->run->changed = true;
    }
    if (s.journal.replaces) {
        s.journal.replaces = false;
        s.journal.replaced_release = blob_of(NULL, 0);
        s.journal.replaced_number = 0;
        artifact_store_note(&a->store, &s);
    }
    return 0;
}

static bool restore_backup(struct artifact *a, uint64_t now_ms)
{
    char backup[STORE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct artifact_state s = a->store.state;
    const bool was_used = s.journal.replaces;
    artifact_backup_path(s.next.number, backup);
    if (restore(a, a->store.dir, backup, was_used ? STORE_REPLACED : STORE_FAILED, &em) != 0) {
        return postpone(a, &em, now_ms);
    }
    artifact_plan_abandon(&s);
    if (artifact_store_commit(&a->store, &s, NULL) != 0) {
        /* The failed migration may have filled the disk. The empty directory marks the restore as complete. */
        if (!was_used && artifact_store_remove(&a->store, STORE_FAILED, NULL) == 0) {
            (void)mkdirat(a->store.dir, STORE_FAILED, 0700);
        }
        artifact_store_note(&a->store, &s);
    }
    work_log_note(a->run->log, "restored the data from before the migration");
    a->attempt = (struct attempt){.staged = false};
    artifact_store_sweep(&a->store);
    return true;
}

static bool begin_downgrade(struct artifact *a, const struct artifact_version *v, uint64_t now_ms)
{
    struct artifact_state s = a->store.state;
    artifact_plan_begin(&s, v, ARTIFACT_DOWNGRADE);
    return commit(a, &s, now_ms);
}

static bool finish_downgrade(struct artifact *a, uint64_t now_ms)
{
    char backup[STORE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct artifact_state s = a->store.state;
    artifact_backup_path(s.journal.data_number, backup);
    if (restore(a, a->store.dir, backup, STORE_REPLACED, &em) != 0) {
        return postpone(a, &em, now_ms);
    }
    artifact_plan_downgraded(&s);
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    work_log_note(a->run->log, "restored the data from before the last migration");
    a->attempt = (struct attempt){.staged = false};
    artifact_store_sweep(&a->store);
    return true;
}

static bool begin_restoring(struct artifact *a, uint64_t now_ms)
{
    struct artifact_state s = a->store.state;
    artifact_plan_restore(&s, &a->copy.data);
    return commit(a, &s, now_ms);
}

static bool finish_restoring(struct artifact *a, uint64_t now_ms)
{
    char name[WORKLOAD_COPY_NAME_MAX + 1];
    struct errmsg em = ERRMSG_INIT;
    struct artifact_state s = a->store.state;
    text_copy(name, sizeof name, s.journal.restored_copy);
    if (!text_is_name(name, strlen(name))) {
        (void)errmsg_set(&em, 0, "the journal does not name the copy that is being restored");
        return postpone(a, &em, now_ms);
    }
    const int copies = set_aside_open(a->store.dir);
    if (copies < 0) {
        (void)errmsg_set(&em, 0, "cannot open the directory set-aside: %s", strerror(errno));
        return postpone(a, &em, now_ms);
    }
    const int rc = restore(a, copies, name, STORE_REPLACED, &em);
    close(copies);
    if (rc != 0) {
        return postpone(a, &em, now_ms);
    }
    s.journal.phase = ARTIFACT_SETTLED;
    s.journal.restored_copy = blob_of(NULL, 0);
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    work_log_note(a->run->log, "restored the data of copy %s", name);
    a->restores = a->restores && strcmp(a->copy.name, name) != 0;
    a->attempt.backed_up = false;
    /* The journal does not refer to a release that is only staged, so a sweep would remove it. */
    if (artifact_is_installed(a)) {
        artifact_store_sweep(&a->store);
    }
    return true;
}

static bool begin_migration(struct artifact *a, const struct artifact_version *v, uint64_t now_ms)
{
    struct artifact_state s = a->store.state;
    artifact_plan_begin(&s, v, ARTIFACT_UNDECIDED);
    s.journal.attempts++;
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    work_log_note(a->run->log, "migrating the data to %s", a->release);
    a->job_deadline_ms = now_ms + MIGRATION_MS;
    start_job(a, JOB_MIGRATE, &a->store.state.next);
    return true;
}

/* The data fits `v`, or has just been migrated for it. */
static bool start_next(struct artifact *a, const struct artifact_version *v, uint64_t now_ms)
{
    struct artifact_state s = a->store.state;
    const bool changes = !artifact_same_release(&s.current, v) || artifact_needs_migration(&s, v);
    const bool has_fallback = v->forbids_downgrade ? s.current.manifest.len > 0
                                                   : artifact_current_can_run(a);
    artifact_plan_begin(&s, v, ARTIFACT_TRIAL);
    if (!changes || !has_fallback || v->name.len == 0 || v->runs_once || s.current.runs_once) {
        artifact_plan_promote(&s);
    }
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    a->attempt = (struct attempt){.staged = false};
    artifact_store_sweep(&a->store);
    return true;
}

static bool end_trial(struct artifact *a, uint64_t now_ms)
{
    char path[STORE_PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    if (set_replaced_aside(a, &em) != 0) {
        return postpone(a, &em, now_ms);
    }
    struct artifact_state s = a->store.state;
    artifact_release_path(&s.next, path);
    const bool disposable = !s.next.forbids_downgrade &&
                            !artifact_same_release(&s.current, &s.next);
    if (s.next.forbids_downgrade) {
        artifact_plan_promote(&s);
        s.journal.fenced = true;
    } else if (artifact_needs_migration(&s, &s.next)) {
        artifact_plan_undo_trial(&s);
    } else {
        artifact_plan_abandon(&s);
    }
    if (disposable) { /* This makes room for the journal if the new version has filled the disk. */
        (void)artifact_store_remove(&a->store, path, NULL);
    }
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    a->attempt = (struct attempt){.staged = false};
    return true;
}

/* False: the new version has not failed. */
static bool find_trial_failure(const struct artifact *a, uint64_t now_ms, struct errmsg *ret)
{
    const struct run *r = a->run;
    const struct workload_sample *now = &r->now;
    if (now->state == WORKLOAD_STARTING && r->spec->start_timeout_ms == 0 &&
        now_ms - r->up_ms > READY_MS) {
        (void)errmsg_set(ret, 0, "the program was not ready within %d minutes", READY_MS / 60000);
        return true;
    }
    if (now->restarts <= a->restarts_before_trial && now->state != WORKLOAD_WAITING &&
        now->state != WORKLOAD_FAILED && now->state != WORKLOAD_DEGRADED) {
        return false;
    }
    if (r->detail[0] != '\0') {
        (void)errmsg_set(ret, 0, "%s", r->detail);
    } else {
        (void)errmsg_set(ret, 0, "the program %s %llu",
                         now->exit_reason == WORKLOAD_EXIT_SIGNAL ? "was killed by signal"
                                                                  : "exited with status",
                         (unsigned long long)now->exit_code);
    }
    return true;
}

static bool pass_trial(struct artifact *a, uint64_t now_ms)
{
    char release[NAME_MAX_BYTES + 1];
    struct artifact_state s = a->store.state;
    text_copy(release, sizeof release, s.next.name);
    artifact_plan_promote(&s);
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    work_log_note(a->run->log, "release %s is healthy", release);
    artifact_store_sweep(&a->store);
    return true;
}

static bool watch_trial(struct artifact *a, uint64_t now_ms)
{
    const struct artifact_state s = a->store.state;
    struct errmsg failure = ERRMSG_INIT;
    const struct run *r = a->run;
    if (a->attempt.ends_trial) {
        return program_is_stopped(a) && end_trial(a, now_ms);
    }
    const bool superseded = a->order.gone || !blob_equal(s.next.manifest, a->workload.manifest);
    if (superseded && a->healthy_since_ms != 0) {
        return pass_trial(a,
                          now_ms); /* The version has not failed, and may have accepted writes. */
    }
    if (superseded || artifact_has_failed(a) || !artifact_store_has(&a->store, &s.next)) {
        a->attempt.ends_trial = true;
        return true;
    }
    if (artifact_is_ending(a) || a->active.len == 0 || r->why != RUN_BY_ITSELF ||
        r->now.state == 0) {
        return false; /* The new version has not started, or is being stopped. */
    }
    if (is_refused(a)) {
        text_copy(failure.text, sizeof failure.text, a->offer.refusal);
    }
    if (failure.text[0] != '\0' || find_trial_failure(a, now_ms, &failure)) {
        note_failure(a, failure.text);
        a->healthy_since_ms = 0;
        return true;
    }
    if (r->now.state != WORKLOAD_RUNNING || a->healthy_since_ms == 0) {
        a->healthy_since_ms = r->now.state == WORKLOAD_RUNNING ? now_ms : 0;
    }
    if (r->now.state != WORKLOAD_FINISHED &&
        (a->healthy_since_ms == 0 || now_ms - a->healthy_since_ms < HEALTHY_MS)) {
        return false;
    }
    return pass_trial(a, now_ms);
}

static void finish_preflight(struct artifact *a)
{
    /* A host that shuts down may signal the command and the supervisor together. */
    if (artifact_is_ending(a)) {
        return;
    }
    a->attempt.passed_preflight = a->job.rc == 0;
    if (a->attempt.passed_preflight) {
        work_log_note(a->run->log, "the preflight of %s passed", a->release);
    } else {
        note_failure_of(a, true, a->job.em.text);
    }
}

static bool finish_job(struct artifact *a, uint64_t now_ms)
{
    struct artifact_job *job = &a->job;
    job->finished = false;
    if (job->kind == JOB_PREFLIGHT) {
        artifact_preflight_clean(&a->store, &a->run->group); /* The helper may have been killed. */
    }
    if (a->attempt.timed_out) {
        note_failure(a, "the migration did not finish within an hour");
    } else if (job->cancelled && job->kind == JOB_MIGRATE) {
        struct artifact_state s = a->store.state;
        s.journal.attempts = 0;
        artifact_store_note(&a->store, &s);
    } else if (job->cancelled) {
        a->attempt.staged = false;
        artifact_store_sweep(&a->store);
    } else if (job->kind == JOB_PREFLIGHT) {
        finish_preflight(a);
    } else if (job->rc == -ERR_CANCELED) {
        a->attempt.backed_up = false; /* The helper was killed, so the step is repeated. */
    } else if (job->rc != 0 && job->kind == JOB_STAGE) {
        (void)postpone(a, &job->em, now_ms);
        a->attempt.retry_ms = job->rc == -ERR_MALFORMED ? UINT64_MAX : a->attempt.retry_ms;
    } else if (job->rc != 0) {
        note_failure(a, job->em.text);
    } else if (job->kind == JOB_STAGE) {
        a->attempt.staged = true;
    } else if (job->kind == JOB_BACK_UP) {
        a->attempt.backed_up = true;
    } else if (!start_next(a, &a->store.state.next, now_ms)) {
        note_failure(a, a->attempt.error.text);
        a->attempt.retry_ms = 0;
    }
    return true;
}

/* Whether there is data for the version, and whether the order permits the change of data that this needs. */
static int check_data(struct artifact *a, const struct artifact_version *v, struct errmsg *em)
{
    struct artifact_state s = a->store.state;
    if (a->restores && a->copy.data.unlabelled) {
        return errmsg_set(em, -ERR_CONFLICT, "the version of copy %s is unknown", a->copy.name);
    }
    if (a->restores) {
        artifact_plan_restore(&s, &a->copy.data);
    }
    if (a->restores && artifact_rolls_data_back(&s, v)) {
        return errmsg_set(em, -ERR_ROLLBACK, "a newer release has migrated copy %s", a->copy.name);
    }
    /* The operator may have deleted the backup, and a downgrade cannot be abandoned once it has begun. */
    s.journal.has_backup = s.journal.has_backup &&
                           artifact_store_has_backup(&a->store, s.journal.data_number);
    const int rc = artifact_check_change(&s, v, &a->offer.upgrade_from, em);
    a->attempt.held = rc == 0 && artifact_rolls_data_back(&s, v) &&
                      !artifact_has_consent(&s, &a->workload);
    if (a->attempt.held) {
        return errmsg_set(em, -ERR_ROLLBACK,
                          "the data is newer; apply a newer release, or use --allow-data-rollback");
    }
    return rc;
}

/* Fills attempt.error if the wanted version cannot be installed. */
static bool is_acceptable(struct artifact *a, const struct artifact_version *v)
{
    struct errmsg *em = &a->attempt.error;
    *em = ERRMSG_INIT;
    a->attempt.held = false;
    if (!a->parsed) {
        (void)errmsg_set(em, 0, "this node cannot parse the workload's manifest");
    } else if (is_refused(a)) {
        text_copy(em->text, sizeof em->text, a->offer.refusal);
    } else if (v->name.len > 0 && v->sha256.len == 0) {
        (void)errmsg_set(em, 0, "the node's daemon does not support releases");
    } else {
        return check_data(a, v, em) == 0;
    }
    return false;
}

static bool plan(struct artifact *a, uint64_t now_ms)
{
    struct errmsg em = ERRMSG_INIT;
    const bool is_tidy = set_replaced_aside(a, &em) == 0;
    struct artifact_state s = a->store.state;
    const struct artifact_version v = artifact_wanted_version(a);
    const bool stopped_program = a->attempt.stops_program;
    a->attempt.stops_program = false;
    /* The operator may have deleted the copy since the order, and a restore cannot be abandoned once it has begun. */
    a->restores = a->restores && set_aside_find(a->store.dir, a->workload.restore_copy, &a->copy);
    if (!artifact_is_ending(a) && s.journal.failed_manifest.len > 0 && !artifact_has_failed(a)) {
        s.journal.failed_manifest = s.journal.failure = blob_of(NULL, 0);
        s.journal.failed_preflight = false;
        artifact_store_note(&a->store, &s);
        return true;
    }
    if (artifact_is_ending(a) || artifact_is_installed(a) || artifact_has_failed(a) ||
        !is_acceptable(a, &v)) {
        a->attempt.backed_up = false; /* The program may change the data now. */
        return false;
    }
    if (s.journal.attempts >= ATTEMPTS_MAX) {
        note_failure(a, "the migration was interrupted repeatedly");
        return true;
    }
    const bool present = artifact_store_has(&a->store, &v);
    if (present && !a->restores && artifact_same_release(&v, &s.current) &&
        artifact_fits_data(&s, &v)) {
        return start_next(a, &v, now_ms);
    }
    if (!is_tidy) {
        return postpone(a, &em, now_ms);
    }
    if (v.name.len > 0 && !a->attempt.staged) {
        if (present || a->archive >= 0) {
            start_job(a, JOB_STAGE, &v);
        }
        return a->job.finished;
    }
    if (artifact_awaits_preflight(a)) {
        work_log_note(a->run->log, "running the preflight of %s", a->release);
        start_job(a, JOB_PREFLIGHT, &v);
        return true;
    }
    a->attempt.stops_program = true;
    if (!program_is_stopped(a)) {
        return !stopped_program;
    }
    if (a->restores) {
        return begin_restoring(a, now_ms);
    }
    if (artifact_rolls_data_back(&s, &v)) {
        return begin_downgrade(a, &v, now_ms);
    }
    if (!artifact_needs_migration(&s, &v)) {
        return start_next(a, &v, now_ms);
    }
    if (a->attempt.backed_up) {
        return begin_migration(a, &v, now_ms);
    }
    /* The job removes what an earlier restore has left, so the journal on disk must know of that restore. */
    if (!commit(a, &s, now_ms)) {
        return false;
    }
    const struct artifact_version same = artifact_wanted_version(
        a); /* The commit has replaced the views. */
    start_job(a, JOB_BACK_UP, &same);
    return true;
}

bool artifact_advance(struct artifact *a, uint64_t now_ms)
{
    if (a->job.pid != 0) {
        if (a->job.kind == JOB_MIGRATE && now_ms >= a->job_deadline_ms && !a->job.cancelled) {
            a->attempt.timed_out = true;
        }
        if (artifact_is_ending(a) || a->attempt.timed_out || is_refused(a)) {
            artifact_job_cancel(&a->job);
        }
        return false;
    }
    if (a->job.finished) {
        return finish_job(a, now_ms);
    }
    if (now_ms < a->attempt.retry_ms) {
        return false;
    }
    switch ((enum artifact_phase)a->store.state.journal.phase) {
        case ARTIFACT_SETTLED:
            return plan(a, now_ms);
        case ARTIFACT_UNDECIDED:
            return restore_backup(a, now_ms);
        case ARTIFACT_TRIAL:
            return watch_trial(a, now_ms);
        case ARTIFACT_DOWNGRADE:
            return finish_downgrade(a, now_ms);
        case ARTIFACT_RESTORING:
            return finish_restoring(a, now_ms);
    }
    return false;
}
