/* An authority erases its files of the recordings that an administrator has deleted, one recording at a time.
 *
 *   queued ─> digest and delete (thread) ─> commit recording_erased
 *
 * The state lists the recordings that this authority still has to erase, so a restart loses none. The inventory adds the copies
 * that the state does not expect here. */
#include "node/node_impl.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#include <errno.h>
#include <unistd.h>
#include <uthash.h>

#define ERASE_AGAIN_MS 60000
#define SETTLE_MS 5000 /* a follower applies its report later than the leader */

enum erasure_step {
    ERASURE_QUEUED,
    ERASURE_UNREPORTED,
    ERASURE_OVER, /* it has succeeded or failed, and stays listed so that it does not start again at once */
};

struct erasure {
    uv_work_t work;
    UT_hash_handle hh;
    struct node *n;
    char *dir;
    struct uuid id, session_id;
    enum erasure_step step;
    uint64_t forget_ms; /* monotonic */
    /* The results of the thread: */
    uint64_t size;
    uint8_t digest[PKI_HASH_BYTES];
    bool has_digest;
    int rc;
};

static void erasure_free(struct erasure *e)
{
    HASH_DEL(e->n->recordings.erasures, e);
    free(e->dir);
    free(e);
}

/* Returns false, and frees the erasure, if the node has stopped meanwhile. */
static bool erasure_resume(struct erasure *e)
{
    struct node *n = e->n;
    n->recordings.erasing = NULL;
    if (!n->recordings.closed) {
        return true;
    }
    erasure_free(e);
    node_let_go(n);
    return false;
}

static void erasure_end(struct erasure *e, uint64_t listed_ms)
{
    e->step = ERASURE_OVER;
    e->forget_ms = clock_mono_ms() + listed_ms;
}

static void on_erasure_reported(void *data, int rc, struct blob doc)
{
    struct erasure *e = data;
    (void)doc;
    /* The session is not found if its retention period has just ended. After other errors, the next tick reports again. */
    if (erasure_resume(e) && (rc == 0 || rc == -ERR_NOT_FOUND || rc == -ERR_CONFLICT)) {
        erasure_end(e, SETTLE_MS);
    }
}

static void report_erasure(struct erasure *e)
{
    struct node *n = e->n;
    if (n->authority == NULL) {
        return;
    }
    n->recordings.erasing = e;
    authority_recording_report(
        n->authority,
        &(struct recording_report){
            .session_id = e->session_id,
            .node_id = n->member->node_id,
            .sha256 = blob_of(e->digest, e->has_digest ? sizeof e->digest : 0),
            .size_bytes = (int64_t)e->size,
            .erased = true},
        on_erasure_reported, e);
}

/* Only a listing finds the files that an interrupted attempt has left. */
static void erase_files(uv_work_t *work)
{
    struct erasure *e = container_of(work, struct erasure, work);
    struct stored_recording *list;
    size_t count;
    uint64_t digested;
    (void)recordings_list(e->dir, &list, &count);
    for (size_t i = 0; i < count; i++) {
        if (uuid_equal(&list[i].id, &e->id)) {
            e->size = list[i].size;
            e->has_digest = recording_digest(e->dir, &e->id, e->digest, &digested) == 0;
            e->rc = recording_delete_listed(e->dir, &list[i]);
        }
    }
    free(list);
    if (e->rc == 0 && e->size > 0) {
        e->rc = file_sync_dir(e->dir, NULL);
    }
    /* The listing of an unreadable directory is empty. */
    if (e->rc == 0 && access(e->dir, R_OK | X_OK) != 0 && errno != ENOENT) {
        e->rc = -ERR_IO;
    }
}

static void on_files_erased(uv_work_t *work, int status)
{
    struct erasure *e = container_of(work, struct erasure, work);
    char id[UUID_TEXT_MAX];
    (void)status; /* the work is never cancelled */
    if (!erasure_resume(e)) {
        return;
    }
    statements_drop_pagers(e->n);
    if (e->rc != 0) {
        uuid_format(&e->id, id);
        log_warn(LOG_AUTHORITY,
                 "cannot erase a deleted session recording; check the owner of its directory",
                 "recording=%s directory=\"%s\"", id, e->dir);
        erasure_end(e, ERASE_AGAIN_MS);
        return;
    }
    ledger_remove(&e->n->recordings.ledgers[RECORDING_POOL_STORAGE], &e->id);
    e->step = ERASURE_UNREPORTED;
    report_erasure(e);
}

void erasure_add(void *node, const struct uuid *id)
{
    struct node *n = node;
    struct erasure *e;
    struct authority_recording known;
    HASH_FIND(hh, n->recordings.erasures, id, sizeof *id, e);
    if (e != NULL || authority_recording_find(n->authority, id, &known) != 0 || !known.deleted) {
        return;
    }
    e = xcalloc(1, sizeof *e);
    *e = (struct erasure){
        .n = n, .dir = xstrdup(n->recordings.dir), .id = *id, .session_id = known.session_id};
    HASH_ADD(hh, n->recordings.erasures, id, sizeof e->id, e);
}

static void erasure_continue(struct erasure *e)
{
    switch (e->step) {
        case ERASURE_QUEUED:
            e->n->recordings.erasing = e;
            CHECK(uv_queue_work(&e->n->loop, &e->work, erase_files, on_files_erased) == 0);
            return;
        case ERASURE_UNREPORTED:
            report_erasure(e);
            return;
        case ERASURE_OVER:
            if (clock_mono_ms() >= e->forget_ms) {
                inventory_hurry(e->n); /* files that appeared meanwhile were skipped */
                erasure_free(e);
            }
            return;
    }
}

void erasures_tick(struct node *n)
{
    struct recordings *all = &n->recordings;
    struct erasure *next;
    int64_t last_ms;
    if (n->authority != NULL &&
        authority_recording_deletions(n->authority, erasure_add, n, &last_ms) == 0 &&
        last_ms != all->last_deletion_ms) {
        all->last_deletion_ms = last_ms;
        inventory_hurry(n);
    }
    for (struct erasure *e = all->erasures; e != NULL && all->erasing == NULL; e = next) {
        next = e->hh.next;
        erasure_continue(e);
    }
}

void erasures_close(struct node *n)
{
    struct erasure *next;
    for (struct erasure *e = n->recordings.erasures; e != NULL; e = next) {
        next = e->hh.next;
        if (e == n->recordings.erasing) {
            node_hold(n);
        } else {
            erasure_free(e);
        }
    }
}
