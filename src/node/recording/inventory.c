/* Compares the directory of recordings with the replicated state, one recording at a time.
 *
 *   list (thread) ─> review ─┬ no session, and old enough ─> commit recording_deleted ─> delete (thread) ─┬─> review
 *                            └ its authority was removed ──> digest (thread) ─> commit recording_moved ───┘
 *
 * A recording is never deleted while the state lists its session, so file times and this host's clock can only postpone a deletion. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#include <sys/stat.h>
#include <unistd.h>
#include <uthash.h>

#define INVENTORY_EVERY_MS 60000
#define INVENTORY_SOON_MS 2000
#define REVIEWS_PER_TURN 2000
#define ALERT_GAP_MS (3LL * 86400 * 1000) /* an outage over a weekend raises no alert */

/* Files that could not be adopted or deleted. They are tried again when they change, or after a restart. */
struct failed_recording {
    UT_hash_handle hh;
    struct stored_recording files;
};

struct inventory {
    uv_work_t work;
    struct node *n;
    char *dir, *spool;
    struct stored_recording *list;
    size_t count, at; /* list[at] is under review */
    struct failed_recording *failed;
    uint64_t held_count;
    uint64_t next_ms; /* monotonic */
    int64_t dir_changed_ns;
    struct authority_recording known; /* of list[at] */
    /* The results of the thread: */
    uint64_t used_bytes, spool_bytes;
    uint8_t digest[PKI_HASH_BYTES];
    int rc;
    bool reviewing;
    bool waiting; /* for the thread or for a report */
};

static void review_recordings(struct inventory *v);

static void clear_review(struct inventory *v)
{
    free(v->list);
    v->list = NULL;
    v->count = v->at = v->held_count = 0;
    v->reviewing = false;
}

static void inventory_free(struct inventory *v)
{
    struct failed_recording *failed = v->failed;
    HASH_CLEAR(hh, v->failed);
    while (failed != NULL) {
        struct failed_recording *next = failed->hh.next;
        free(failed);
        failed = next;
    }
    clear_review(v);
    free(v->dir);
    free(v->spool);
    free(v);
}

/* Returns false, and frees the inventory, if the node has stopped meanwhile. */
static bool end_wait(struct inventory *v)
{
    struct node *n = v->n;
    v->waiting = false;
    if (!n->recordings.closed) {
        return true;
    }
    inventory_free(v);
    node_let_go(n);
    return false;
}

static void run_in_thread(struct inventory *v, uv_work_cb work, uv_after_work_cb done)
{
    v->waiting = true;
    CHECK(uv_queue_work(&v->n->loop, &v->work, work, done) == 0);
}

static void review_next(struct inventory *v)
{
    v->at++;
    review_recordings(v);
}

static struct failed_recording *find_failed(const struct inventory *v)
{
    struct failed_recording *failed;
    HASH_FIND(hh, v->failed, &v->list[v->at].id, sizeof(struct uuid), failed);
    return failed;
}

static void note_failure(struct inventory *v, const char *why)
{
    static struct log_limit limit;
    char id[UUID_TEXT_MAX];
    struct failed_recording *failed = find_failed(v);
    if (failed == NULL) {
        failed = xcalloc(1, sizeof *failed);
        failed->files.id = v->list[v->at].id;
        HASH_ADD(hh, v->failed, files.id, sizeof(struct uuid), failed);
    }
    failed->files = v->list[v->at];
    uuid_format(&failed->files.id, id);
    if (log_allow(&limit, 5)) {
        log_warn(LOG_AUTHORITY, "skipping a session recording", "recording=%s why=\"%s\"", id, why);
    }
}

/* --- deleting --- */

static void delete_files(uv_work_t *work)
{
    struct inventory *v = container_of(work, struct inventory, work);
    v->rc = recording_delete_listed(v->dir, &v->list[v->at]);
}

static void on_files_deleted(uv_work_t *work, int status)
{
    struct inventory *v = container_of(work, struct inventory, work);
    if (!end_wait(v)) {
        return;
    }
    uint64_t *used_bytes = &v->n->recordings.used_bytes;
    if (status != 0 || v->rc != 0) {
        note_failure(v, "its files cannot be deleted");
    } else if (*used_bytes >= v->list[v->at].size) {
        *used_bytes -= v->list[v->at].size;
    }
    review_next(v);
}

static void on_deletion_answer(void *data, int rc, struct blob doc)
{
    struct inventory *v = data;
    (void)doc;
    if (!end_wait(v)) {
        return;
    }
    if (rc == 0) {
        run_in_thread(v, delete_files, on_files_deleted);
    } else {
        v->at++; /* the next tick continues, because the authority may be closing */
    }
}

static void review_unlisted(struct inventory *v, const struct authority_retention *time)
{
    const struct stored_recording *r = &v->list[v->at];
    if (r->changed_ms > time->settled_ms - time->period_ms) {
        return;
    }
    if (access(v->dir, W_OK) != 0) {
        note_failure(v, "its directory is not writable");
        return;
    }
    v->waiting = true;
    authority_recording_report(v->n->authority,
                               &(struct recording_report){.session_id = r->id,
                                                          .node_id = v->n->member->node_id,
                                                          .size_bytes = (int64_t)r->size,
                                                          .expired = true,
                                                          .changed_ms = r->changed_ms},
                               on_deletion_answer, v);
}

/* --- adopting --- */

static void digest_copy(uv_work_t *work)
{
    struct inventory *v = container_of(work, struct inventory, work);
    uint64_t size;
    v->rc = recording_digest(v->dir, &v->list[v->at].id, v->digest, &size);
}

static void on_adoption_answer(void *data, int rc, struct blob doc)
{
    struct inventory *v = data;
    (void)doc;
    if (!end_wait(v)) {
        return;
    }
    v->at++;
    if (rc == 0) {
        review_recordings(v);
    }
}

static void on_copy_digest(uv_work_t *work, int status)
{
    struct inventory *v = container_of(work, struct inventory, work);
    if (!end_wait(v)) {
        return;
    }
    if (status != 0 || v->rc != 0) {
        note_failure(v, "the copy cannot be read; check the owner of its files");
    } else if (v->known.finished && memcmp(v->digest, v->known.sha256, sizeof v->digest) != 0) {
        note_failure(v, "the copy does not have the SHA-256 that the audit log records");
    } else if (v->n->authority != NULL) {
        v->waiting = true;
        authority_recording_report(
            v->n->authority,
            &(struct recording_report){.session_id = v->known.session_id,
                                       .node_id = v->n->member->node_id,
                                       .sha256 = blob_of(v->digest, sizeof v->digest),
                                       .copied = true},
            on_adoption_answer, v);
        return;
    }
    review_next(v);
}

/* --- reviewing --- */

static void review_one(struct inventory *v, const struct authority_retention *time)
{
    const struct stored_recording *r = &v->list[v->at];
    const struct failed_recording *failed = find_failed(v);
    const int rc = authority_recording_find(v->n->authority, &r->id, &v->known);
    if (rc == 0 && v->known.deleted) {
        erasure_add(v->n, &r->id);
        return;
    }
    if (time->now_ms - time->settled_ms >= ALERT_GAP_MS &&
        r->changed_ms <= time->now_ms - time->period_ms) {
        v->held_count++;
    }
    if (failed != NULL && failed->files.changed_ms == r->changed_ms &&
        failed->files.size == r->size) {
        return;
    }
    if (rc == -ERR_NOT_FOUND) {
        review_unlisted(v, time);
    } else if (rc == 0 && v->known.stranded) {
        run_in_thread(v, digest_copy, on_copy_digest);
    }
}

static void finish_review(struct inventory *v)
{
    v->n->recordings.held_count = v->held_count;
    clear_review(v);
}

static void review_recordings(struct inventory *v)
{
    struct authority_retention time;
    struct authority *authority = v->n->authority;
    if (authority == NULL || v->at == v->count) {
        finish_review(v);
        return;
    }
    if (authority_recording_retention(authority, &time) != 0) {
        return;
    }
    for (unsigned i = 0; i < REVIEWS_PER_TURN && v->at < v->count; i++, v->at++) {
        review_one(v, &time);
        if (v->waiting) {
            return;
        }
    }
    if (v->at == v->count) {
        finish_review(v);
    }
}

/* --- listing --- */

static void list_recordings(uv_work_t *work)
{
    struct inventory *v = container_of(work, struct inventory, work);
    v->used_bytes = recordings_list(v->dir, &v->list, &v->count);
    v->spool_bytes = recordings_usage(v->spool);
}

static void on_listed(uv_work_t *work, int status)
{
    struct inventory *v = container_of(work, struct inventory, work);
    (void)status; /* the work is never cancelled */
    if (!end_wait(v)) {
        return;
    }
    struct recordings *all = &v->n->recordings;
    all->used_bytes = v->used_bytes + all->appended_bytes;
    all->spool_bytes = v->spool_bytes;
    ledger_end_listing(&all->ledgers[RECORDING_POOL_STORAGE], v->list, v->count, v->used_bytes);
    all->is_listed = true;
    recording_shares_tick(v->n);
    v->reviewing = true;
    review_recordings(v);
}

/* Whether files were added or removed since the last call. */
static bool has_dir_changed(struct inventory *v)
{
    struct stat st;
    const int64_t before_ns = v->dir_changed_ns;
    if (stat(v->dir, &st) == 0) {
        v->dir_changed_ns = (int64_t)st.st_mtim.tv_sec * 1000000000 + st.st_mtim.tv_nsec;
    }
    return v->dir_changed_ns != before_ns;
}

static bool can_review(struct node *n)
{
    struct authority_retention time;
    return n->authority != NULL && authority_recording_retention(n->authority, &time) == 0;
}

void inventory_tick(struct node *n)
{
    struct inventory *v = n->recordings.inventory;
    if (v->waiting) {
        return;
    }
    /* A review that cannot continue must not keep the sizes from being measured. */
    if (v->reviewing && can_review(n)) {
        review_recordings(v);
        return;
    }
    if (has_dir_changed(v)) {
        inventory_hurry(n);
    }
    if (clock_mono_ms() < v->next_ms) {
        return;
    }
    v->next_ms = clock_mono_ms() + INVENTORY_EVERY_MS;
    if (n->recordings.used_bytes > 0 || file_exists(v->dir) || file_exists(v->spool)) {
        clear_review(v);
        n->recordings.appended_bytes = 0;
        ledger_begin_listing(&n->recordings.ledgers[RECORDING_POOL_STORAGE]);
        run_in_thread(v, list_recordings, on_listed);
    } else {
        n->recordings.is_listed = true;
    }
}

void inventory_hurry(struct node *n)
{
    struct inventory *v = n->recordings.inventory;
    const uint64_t soon_ms = clock_mono_ms() + INVENTORY_SOON_MS;
    if (v != NULL && soon_ms < v->next_ms) {
        v->next_ms = soon_ms;
    }
}

void inventory_open(struct node *n)
{
    struct inventory *v = xcalloc(1, sizeof *v);
    *v = (struct inventory){
        .n = n, .dir = xstrdup(n->recordings.dir), .spool = xstrdup(n->recordings.spool)};
    n->recordings.inventory = v;
}

void inventory_close(struct node *n)
{
    struct inventory *v = n->recordings.inventory;
    n->recordings.inventory = NULL;
    if (v->waiting) {
        node_hold(n);
    } else {
        inventory_free(v);
    }
}
