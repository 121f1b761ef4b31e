/* An authority only ever appends to a recording. A serving node that is compromised later cannot change what it has uploaded. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "wire/messages/recording_gap.h"

#include <unistd.h>
#include <uthash.h>

#define REPORT_AGAIN_MS 5000
/* The serving node reports the session of a browser recording, unless the connection failed. */
#define SESSION_WAIT_MS (24LL * 3600 * 1000)

/* Computes the digest of a finished recording and reports it. The job stays listed for a while, so that the report can commit. */
struct digest_job {
    uv_work_t work;
    struct node *n;
    char *dir;
    UT_hash_handle hh;
    struct uuid id, session_id;
    uint64_t gaps, size;
    uint64_t reported_ms; /* 0: the thread still runs */
    uint8_t digest[PKI_HASH_BYTES];
    int rc;
};

static void job_free(struct digest_job *job)
{
    HASH_DEL(job->n->recordings.digests, job);
    free(job->dir);
    free(job);
}

static bool is_finishing(const struct node *n, const struct uuid *id)
{
    struct digest_job *job;
    HASH_FIND(hh, n->recordings.digests, id, sizeof *id, job);
    return job != NULL;
}

static void compute_digest(uv_work_t *work)
{
    struct digest_job *job = container_of(work, struct digest_job, work);
    job->rc = recording_digest(job->dir, &job->id, job->digest, &job->size);
    if (job->rc == -ERR_NOT_FOUND) {
        pki_sha256(blob_of(NULL, 0), job->digest);
        job->gaps |= RECORDING_GAP_RECORDER_STOPPED;
        job->rc = 0;
    }
}

static void on_digest(uv_work_t *work, int status)
{
    static struct log_limit limit;
    struct digest_job *job = container_of(work, struct digest_job, work);
    struct node *n = job->n;
    job->reported_ms = clock_mono_ms();
    if (status == 0 && job->rc == 0) {
        ledger_resize(&n->recordings.ledgers[RECORDING_POOL_STORAGE], &job->id, job->size);
    }
    if (n->recordings.closed) {
        job_free(job);
        node_let_go(n);
    } else if (status == 0 && job->rc == 0 && n->authority != NULL) {
        authority_recording_report(
            n->authority,
            &(struct recording_report){.session_id = job->session_id,
                                       .node_id = n->member->node_id,
                                       .gaps = job->gaps,
                                       .sha256 = blob_of(job->digest, sizeof job->digest),
                                       .size_bytes = (int64_t)job->size},
            NULL, NULL);
    } else if (job->rc != 0 && log_allow(&limit, 1)) {
        log_warn(LOG_AUTHORITY, "cannot read a finished session recording", "error=%s",
                 err_slug(job->rc));
    }
}

static void finish_recording(struct node *n, const struct uuid *id, const struct uuid *session_id,
                             uint64_t gaps)
{
    struct digest_job *job = xcalloc(1, sizeof *job);
    *job = (struct digest_job){.n = n,
                               .dir = xstrdup(n->recordings.dir),
                               .id = *id,
                               .session_id = *session_id,
                               .gaps = gaps};
    HASH_ADD(hh, n->recordings.digests, id, sizeof job->id, job);
    CHECK(uv_queue_work(&n->loop, &job->work, compute_digest, on_digest) == 0);
}

/* Whole lines of UTF-8, so that the API can return them as a string. */
static bool are_lines(struct blob lines)
{
    return lines.len == 0 ||
           (lines.data[lines.len - 1] == '\n' && text_is_utf8((const char *)lines.data, lines.len));
}

/* Returns 0 or the gap. */
static uint64_t check_upload(struct node *n, const struct recording_owner *owner, size_t more_bytes,
                             bool is_first)
{
    const struct recordings *all = &n->recordings;
    if (more_bytes == 0) {
        return 0;
    }
    if (is_first && authority_recordings_are_at_limit(n->authority)) {
        return RECORDING_GAP_SESSION_LIMIT;
    }
    uint64_t gap = is_first ? ledger_check(&all->ledgers[RECORDING_POOL_SESSIONS], owner, 1) : 0;
    if (gap == 0) {
        gap = ledger_check(&all->ledgers[RECORDING_POOL_STORAGE], owner, more_bytes);
    }
    if (gap != 0) {
        return gap;
    }
    gap = recordings_check_space(all->dir, all->used_bytes, more_bytes, &all->limits);
    if (gap != 0) {
        inventory_hurry(n);
    }
    return gap;
}

/* Returns 0 or the enum recording_gap. *size is the size of the recording, before and after. */
static uint64_t append_upload(struct node *n, const struct recording_upload *upload,
                              const struct recording_owner *owner, uint64_t *size)
{
    struct recordings *all = &n->recordings;
    struct recording_file file;
    if (upload->lines.len == 0 && *size == 0) {
        return 0;
    }
    uint64_t gap = check_upload(n, owner, upload->lines.len, *size == 0);
    if (gap != 0) {
        return gap;
    }
    if (recording_file_open(&file, all->dir, &upload->recording_id) != 0) {
        return RECORDING_GAP_DISK_FULL;
    }
    if (file.size == upload->offset && upload->lines.len > 0) {
        gap = recording_file_append(&file, upload->lines) == 0 ? 0 : RECORDING_GAP_DISK_FULL;
        all->used_bytes += file.size - upload->offset;
        all->appended_bytes += file.size - upload->offset;
    }
    *size = file.size;
    ledger_put(&all->ledgers[RECORDING_POOL_STORAGE], &upload->recording_id, owner, file.size);
    recording_file_close(&file);
    return gap;
}

int storage_receive(struct node *n, const struct uuid *sender,
                    const struct recording_upload *upload, struct recording_receipt *ret)
{
    struct authority_recording known;
    const struct uuid *id = &upload->recording_id;
    if (n->authority == NULL || n->recordings.closed) {
        return -ERR_NO_SERVICE;
    }
    const int rc = authority_recording_find(n->authority, id, &known);
    if (rc != 0) {
        return rc;
    }
    if (!uuid_equal(&known.session_id, id) || !uuid_equal(&known.serving_node_id, sender)) {
        return -ERR_NOT_FOUND;
    }
    if (!are_lines(upload->lines)) {
        return -ERR_MALFORMED;
    }
    const bool unassigned = uuid_is_nil(&known.stored_at);
    *ret = (struct recording_receipt){.stored_at = known.stored_at,
                                      .finished = known.finished || known.deleted};
    if (ret->finished || (!unassigned && !uuid_equal(&known.stored_at, &n->member->node_id))) {
        return 0;
    }
    ret->size = recording_size(n->recordings.dir, id);
    if (is_finishing(n, id)) {
        return 0;
    }
    if (!recording_shares_are_known(n)) {
        return -ERR_BUSY;
    }
    const struct recording_owner owner = recording_owner_of(known.login, known.organization);
    ret->refusal = append_upload(n, upload, &owner, &ret->size);
    if (ret->refusal == 0 && upload->last && ret->size == upload->offset + upload->lines.len) {
        finish_recording(n, id, id, upload->gaps);
    } else if (unassigned && ret->size > 0) {
        authority_recording_report(
            n->authority,
            &(struct recording_report){.session_id = *id, .node_id = n->member->node_id}, NULL,
            NULL);
    }
    return 0;
}

void storage_follow_local(struct node *n, const struct uuid *id, const char *state_path)
{
    struct cast_state state;
    struct authority_recording known = {.finished = false};
    struct authority_retention time;
    if (cast_state_read(state_path, &state) != 0 || is_finishing(n, id)) {
        return;
    }
    const int rc = n->authority == NULL ? -ERR_BUSY
                                        : authority_recording_find(n->authority, id, &known);
    if (!state.ended) {
        const struct recording_owner owner = recording_owner_of(known.login, known.organization);
        recording_shares_follow_browser(n, id, state_path, rc == 0 ? &owner : NULL);
    }
    const bool abandoned = rc == -ERR_NOT_FOUND &&
                           authority_recording_retention(n->authority, &time) == 0 &&
                           time.settled_ms - state.modified_ms > SESSION_WAIT_MS;
    if (state.ended && (known.finished || known.deleted || abandoned)) {
        (void)unlink(state_path); /* if it stays, the next scan deletes it */
    } else if (rc == 0 && state.ended) {
        finish_recording(n, id, &known.session_id, state.gaps);
    } else if (rc == 0 && !known.deleted && (state.gaps & ~known.gaps) != 0) {
        authority_recording_report(n->authority,
                                   &(struct recording_report){.session_id = known.session_id,
                                                              .node_id = n->member->node_id,
                                                              .gaps = state.gaps},
                                   NULL, NULL);
    }
}

static void free_reported_jobs(struct node *n, uint64_t age_ms)
{
    struct digest_job *next;
    for (struct digest_job *job = n->recordings.digests; job != NULL; job = next) {
        next = job->hh.next;
        if (job->reported_ms != 0 && clock_mono_ms() - job->reported_ms >= age_ms) {
            job_free(job);
        }
    }
}

void storage_tick(struct node *n)
{
    free_reported_jobs(n, REPORT_AGAIN_MS);
}

void storage_close(struct node *n)
{
    free_reported_jobs(n, 0);
    for (const struct digest_job *job = n->recordings.digests; job != NULL; job = job->hh.next) {
        node_hold(n);
    }
}
