/* Events that had left the state before the mirror was switched on: the leader writes them to PostgreSQL from its files, in
 * libuv's pool (mirror/mirror_old.h).
 *
 *   filling_tick ──> the next segments ──> PostgreSQL says up to where it has them, and takes the others ──> again */
#include "authority/audit_archive/archive.h"
#include "authority/audit_archive/archiving.h"
#include "authority/mirror/mirror.h"
#include "authority/mirror/mirror_old.h"

#include "base/log.h"

#include <stdatomic.h>

#define AT_ONCE 64
#define AGAIN_MS 10000 /* after an error, or a file that is missing here */

struct filling {
    uv_work_t req;
    struct authority *a;
    struct mirror_fill o;
    char dsn[MIRROR_DSN_MAX + 1], cluster_id[UUID_TEXT_MAX];
    struct fsm_segment segment[AT_ONCE];
    size_t count;
    atomic_bool over;
    uint64_t done;
    int rc;
    struct errmsg em;
};

static bool go_on(void *data)
{
    struct filling *f = data;
    return !atomic_load(&f->over);
}

static int load(void *data, uint64_t number, struct buf *rows, struct buf *hashes,
                uint8_t prev[PKI_HASH_BYTES], struct errmsg *em)
{
    const struct filling *f = data;
    const uint64_t first = f->segment[0].number;
    if (number < first || number - first >= f->count) {
        return errmsg_set(em, -ERR_BUSY,
                          "cannot copy archived audit events to the mirror: PostgreSQL has fewer "
                          "audit log segments than before");
    }
    const struct fsm_segment *s = &f->segment[number - first];
    memcpy(prev, s->prev, sizeof s->prev);
    return archive_load(f->a->archive->dir, s, rows, hashes, em);
}

static void fill(uv_work_t *req)
{
    struct filling *f = container_of(req, struct filling, req);
    f->rc = mirror_fill_old(&f->o, &f->done, &f->em);
}

static void filled(uv_work_t *req, int status)
{
    static struct log_limit limit;
    struct filling *f = container_of(req, struct filling, req);
    struct authority *a = f->a;
    const bool over = status != 0 || atomic_load(&f->over);
    a->archive->filling = NULL;
    a->archive->filled = f->done;
    if (f->rc != 0 && f->rc != -ERR_BUSY) {
        a->archive->fill_again_ms = authority_mono_ms() + AGAIN_MS;
        if (f->rc == -ERR_NOT_FOUND || f->rc == -ERR_CORRUPT) {
            archiving_look(a); /* the others are asked for it */
        }
        if (!over && log_allow(&limit, 60)) {
            log_warn(LOG_AUTHORITY, "archived audit log events are not in PostgreSQL yet",
                     "segment=%llu why=\"%s\" next=\"will retry\"", (unsigned long long)f->done + 1,
                     f->em.text);
        }
    }
    free(f);
    authority_release(a);
}

void filling_stop(struct authority *a)
{
    if (a->archive->filling != NULL) {
        atomic_store(&a->archive->filling->over, true);
    }
}

/* leads: and this mirror is followed, NULL: it is not. */
void filling_tick(struct authority *a, const char *dsn)
{
    struct archiving *x = a->archive;
    const uint64_t claim = dsn == NULL ? 0 : mirror_claim(a->mirror);
    if (dsn == NULL || claim != x->fill_claim) {
        filling_stop(a);
        x->fill_claim = claim;
        x->filled = 0; /* what another database, or another writer, has is asked for */
        return;
    }
    if (x->filling != NULL || x->filled >= fsm_sealed(a->fsm) ||
        authority_mono_ms() < x->fill_again_ms) {
        return;
    }
    struct filling *f = xcalloc(1, sizeof *f);
    f->a = a;
    while (f->count < AT_ONCE && x->filled + f->count < fsm_sealed(a->fsm)) {
        CHECK(fsm_segment_at(state_db(a), x->filled + f->count + 1, &f->segment[f->count]) == 0);
        f->count++;
    }
    (void)snprintf(f->dsn, sizeof f->dsn, "%s", dsn);
    uuid_format(&a->cfg.cluster_id, f->cluster_id);
    f->o = (struct mirror_fill){.dsn = f->dsn,
                                .cluster_id = f->cluster_id,
                                .claim = claim,
                                .go_on = go_on,
                                .data = f,
                                .load = load,
                                .last = x->filled + f->count};
    x->filling = f;
    authority_hold(a);
    CHECK(uv_queue_work(a->cfg.loop, &f->req, fill, filled) == 0);
}
