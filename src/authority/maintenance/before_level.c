/* On the leader: a schema level is never lowered, so before the state gets a higher one, a backup of it as it is lies on this host's disk.
 *
 *     all members know a higher level ──> pack, sign ──> write ──> the level rises
 *                   ^                         └────────────┴──> no room, say: status and doctor tell, and it is tried again */
#include "authority/api/calls.h"
#include "authority/maintenance/upkeep.h"

#include "base/file.h"
#include "base/log.h"
#include "wire/messages/recovery_msg.h"

#define FRESH_MS 10000 /* it rises at once, if it does: what was decided in between is not in the backup */
#define RETRY_MS 30000
#define RETRY_UPGRADING_MS 2000 /* An upgrading cluster is unavailable until the backup is written. */

struct writing {
    uv_work_t req;
    struct authority *a;
    char *path;
    char *lasting_path; /* NULL: no second copy */
    struct buf file;
    unsigned level;
    int rc;
    struct errmsg em;
};

static void end(struct authority *a, unsigned level, int rc, const char *why)
{
    struct before_level *b = &a->upkeep->before_level;
    const uint64_t now = authority_mono_ms();
    b->busy = false;
    if (rc == 0) {
        b->level = level;
        b->made_ms = now;
        b->why[0] = '\0';
        a->core_env.want_flush(a);
        return;
    }
    const unsigned retry_ms = authority_is_upgrading(a) ? RETRY_UPGRADING_MS : RETRY_MS;
    b->not_before_ms = now + retry_ms;
    if (strcmp(b->why, why) != 0) {
        (void)snprintf(b->why, sizeof b->why, "%s", why);
        log_warn(LOG_AUTHORITY, "schema level not raised, because the state could not be backed up",
                 "why=\"%s\" next=\"will retry in %u s\"", why, retry_ms / 1000);
    }
}

static void write_file(uv_work_t *req)
{
    struct writing *w = container_of(req, struct writing, req);
    w->rc = file_write_atomic(w->path, buf_blob(&w->file), 0600, &w->em);
    if (w->rc == 0 && w->lasting_path != NULL) {
        w->rc = file_write_atomic(w->lasting_path, buf_blob(&w->file), 0600, &w->em);
    }
}

static void written(uv_work_t *req, int status)
{
    struct writing *w = container_of(req, struct writing, req);
    struct authority *a = w->a;
    end(a, w->level, status != 0 ? -ERR_CANCELED : w->rc, w->em.text);
    buf_fini(&w->file);
    free(w->path);
    free(w->lasting_path);
    free(w);
    authority_release(a);
}

static void made(void *data, int rc, const struct backup_header *h, struct buf *file)
{
    struct authority *a = data;
    if (rc != 0) {
        end(a, 0, rc, err_text(rc));
        return;
    }
    struct writing *w = xcalloc(1, sizeof *w);
    w->a = a;
    w->level = (unsigned)h->level;
    w->em = ERRMSG_INIT;
    w->path = path_join(a->dir, "state.before");
    /* The next raise follows at once, and replaces state.before with a backup that the old release cannot restore. */
    if (authority_is_upgrading(a)) {
        w->lasting_path = xasprintf("%s.%u", w->path, w->level);
    }
    w->file = *file;
    *file = (struct buf){0};
    authority_hold(a);
    CHECK(uv_queue_work(a->cfg.loop, &w->req, write_file, written) == 0);
}

bool before_level_is_kept(struct authority *a)
{
    struct before_level *b = &a->upkeep->before_level;
    const uint64_t now = authority_mono_ms();
    if (b->level == fsm_level(a->fsm) && now - b->made_ms < FRESH_MS) {
        return true;
    }
    if (!b->busy && now >= b->not_before_ms) {
        b->busy = backup_make(a, made, a) ==
                  0; /* else one is being made, or an image: with the next look */
    }
    return false;
}
