/* Old events of the audit leave the state (state/fsm_segment.c): the leader says when, each authority writes them to a
 * file, and gets the files that it lacks - it was away, its disk was full, one is damaged - from the others, else from
 * PostgreSQL.
 *
 *   archiving_tick ──> seal_old ──> audit.seal, applied everywhere ──> on_segment: the file
 *                 └──> look: is a file missing? ──> ask one authority after the other, in pieces ──> PostgreSQL ──> later */
#include "authority/audit_archive/archive.h"
#include "authority/nouns/membership/authority.h"
#include "authority/authority_impl.h"
#include "authority/mirror/mirror.h"
#include "authority/mirror/mirror_read.h"
#include "authority/audit_archive/archiving.h"

#include "base/file.h"
#include "base/log.h"

#define SERVICE "audit"
#define KEPT_DEFAULT 8192
#define LOOKS_A_TICK 64
#define AGAIN_MS 60000  /* after a file could not be written */
#define LACK_MS 10000   /* after nobody had one */
#define ASK_MS 10000
#define PIECE_BYTES (512u << 10)

struct fetch {
    struct fabric_call call;
    uv_work_t req;
    struct authority *a;
    struct fsm_segment s;
    struct buf packed;
    int64_t asked; /* how many authorities */
    char dsn[MIRROR_DSN_MAX + 1], cluster_id[UUID_TEXT_MAX];
    int rc;
    struct errmsg em;
};

/* --- leaving the state --- */

struct writing {
    uv_work_t req;
    struct authority *a;
    struct fsm_segment s;
    struct buf rows;
    bool first; /* before they leave the state */
    int rc;
    struct errmsg em;
};

static void write_file(uv_work_t *req)
{
    struct writing *w = container_of(req, struct writing, req);
    struct buf packed;
    buf_init(&packed, ARCHIVE_PACKED_MAX);
    if (w->rc == 0) {
        w->rc = archive_pack(buf_blob(&w->rows), &packed);
    }
    w->rc = w->rc != 0 ? errmsg_set(&w->em, w->rc, "%s", err_text(w->rc))
                       : archive_keep(w->a->archive->dir, &w->s, buf_blob(&packed), &w->em);
    buf_fini(&packed);
}

static void sealed(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)rc; /* the next tick sees what came of it */
    (void)doc;
    a->archive->sealing = false;
}

static void propose(struct authority *a, uint64_t number)
{
    call_system(a, "audit.seal", &audit_seal_desc, &(struct audit_seal){.number = number}, sealed,
                a);
}

static void written(uv_work_t *req, int status)
{
    static struct log_limit limit;
    struct writing *w = container_of(req, struct writing, req);
    struct authority *a = w->a;
    const bool done = status == 0 && w->rc == 0;
    a->archive->writings--;
    if (!done && log_allow(&limit, 60)) {
        log_warn(LOG_AUTHORITY, "cannot archive an audit log segment",
                 "segment=%llu why=\"%s\" next=\"%s\"", (unsigned long long)w->s.number, w->em.text,
                 w->first ? "the events stay in memory"
                          : "will fetch the events from another authority");
    }
    if (w->first && done && !a->closing) {
        a->archive->written = w->s.number;
        propose(a, w->s.number);
    } else if (w->first) {
        a->archive->sealing = false;
        a->archive->seal_again_ms = authority_mono_ms() + AGAIN_MS;
    } else if (!done) {
        archiving_look(a);
    }
    buf_fini(&w->rows);
    free(w);
    authority_release(a);
}

static struct writing *new_writing(struct authority *a)
{
    struct writing *w = xcalloc(1, sizeof *w);
    w->a = a;
    buf_init(&w->rows, ARCHIVE_ROWS_MAX);
    return w;
}

static void start(struct writing *w)
{
    w->a->archive->writings++;
    authority_hold(w->a);
    CHECK(uv_queue_work(w->a->cfg.loop, &w->req, write_file, written) == 0);
}

static void on_segment(void *data, const struct fsm_segment *s, struct blob hashes,
                       struct blob rows)
{
    struct authority *a = data;
    (void)hashes;
    if (a->archive->written == s->number) { /* this one proposed it */
        a->archive->written = 0;
        return;
    }
    struct writing *w = new_writing(a);
    w->s = *s;
    buf_add(&w->rows, rows.data, rows.len);
    start(w);
}

/* Who proposes it has them on disk before they leave: a full disk keeps them in the state. */
static void seal_old(struct authority *a, uint64_t now)
{
    struct fsm_position pos;
    const uint64_t number = fsm_sealed(a->fsm) + 1;
    const uint64_t kept = a->cfg.audit_kept == 0 ? KEPT_DEFAULT : a->cfg.audit_kept;
    fsm_position(a->fsm, &pos);
    if (a->archive->sealing || now < a->archive->seal_again_ms ||
        pos.audit_seq < number * HISTORY_PART + kept) {
        return;
    }
    struct writing *w = new_writing(a);
    w->first = true;
    w->rc = fsm_segment_next(a->fsm, &w->s, &w->rows);
    a->archive->sealing = true;
    start(w);
}

/* --- files that are missing --- */

void archiving_look(struct authority *a)
{
    a->archive->looked = 0;
    a->archive->look_again_ms = 0;
}

static void ended(struct fetch *f, const char *from)
{
    static struct log_limit limit;
    struct authority *a = f->a;
    a->archive->fetching = false;
    if (from != NULL) {
        log_info(LOG_AUTHORITY, "missing audit log events restored", "segment=%llu from=%s",
                 (unsigned long long)f->s.number, from);
    } else if (!a->closing) {
        if (log_allow(&limit, 60)) {
            log_warn(LOG_AUTHORITY, "audit log events are missing",
                     "segment=%llu next=\"no reachable source has the events; will retry\"",
                     (unsigned long long)f->s.number);
        }
        a->archive->looked = f->s.number; /* those behind it may be had */
        a->archive->look_again_ms = authority_mono_ms() + LACK_MS;
    }
    buf_fini(&f->packed);
    free(f);
}

static void read_mirror(uv_work_t *req)
{
    struct fetch *f = container_of(req, struct fetch, req);
    struct buf rows;
    buf_init(&rows, ARCHIVE_ROWS_MAX);
    const struct mirror_read o = {.dsn = f->dsn, .cluster_id = f->cluster_id};
    f->rc = mirror_read_audit(&o, (f->s.number - 1) * HISTORY_PART + 1, HISTORY_PART, &rows,
                              &f->em);
    f->rc = f->rc != 0 ? f->rc : archive_pack(buf_blob(&rows), &f->packed);
    f->rc = f->rc != 0 ? f->rc
                       : archive_keep(f->a->archive->dir, &f->s, buf_blob(&f->packed), &f->em);
    buf_fini(&rows);
}

static void mirror_was_read(uv_work_t *req, int status)
{
    struct fetch *f = container_of(req, struct fetch, req);
    struct authority *a = f->a;
    ended(f, status == 0 && f->rc == 0 ? "PostgreSQL" : NULL);
    authority_release(a);
}

static void ask_mirror(struct fetch *f)
{
    const char *dsn = f->a->closing ? NULL : mirror_followed(f->a->mirror);
    if (dsn == NULL) {
        ended(f, NULL);
        return;
    }
    buf_clear(&f->packed);
    (void)snprintf(f->dsn, sizeof f->dsn, "%s", dsn);
    uuid_format(&f->a->cfg.cluster_id, f->cluster_id);
    authority_hold(f->a);
    CHECK(uv_queue_work(f->a->cfg.loop, &f->req, read_mirror, mirror_was_read) == 0);
}

/* The next authority that was not asked yet. */
static bool choose(struct fetch *f, struct uuid *ret)
{
    struct authority_row row;
    struct db_stmt *st = authority_rows(f->a->fsm);
    int64_t others = 0;
    bool found = false;
    while (!found && authority_next(st, &row)) {
        if (!row.removed && !uuid_equal(&row.id, &f->a->cfg.node_id)) {
            found = others++ == f->asked;
            *ret = row.id;
        }
    }
    db_done(st);
    return found;
}

static void answered(struct fabric_call *call, int rc, struct blob body);

static void ask(struct fetch *f)
{
    struct uuid to;
    struct buf body;
    struct mp_writer w;
    struct mp_doc d;
    int rc = -ERR_UNREACHABLE;
    buf_init(&body, 256);
    mp_writer_init(&w, &body);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "number", (int64_t)f->s.number);
    mp_doc_int(&w, &d, "offset", (int64_t)f->packed.len);
    mp_doc_end(&w, &d);
    while (rc != 0 && !f->a->closing && choose(f, &to)) {
        f->call = (struct fabric_call){.data = f};
        rc = fabric_call_start(f->a->cfg.fabric, &f->call, &to, SERVICE, buf_blob(&body), ASK_MS,
                               answered);
        f->asked += rc != 0;
    }
    buf_fini(&body);
    if (rc != 0) {
        ask_mirror(f);
    }
}

static void answered(struct fabric_call *call, int rc, struct blob body)
{
    struct fetch *f = call->data;
    struct mp_reader r;
    if (f->a->closing) {
        ended(f, NULL);
        return;
    }
    mp_reader_init(&r, mp_find(body, "data"));
    struct blob piece = rc == 0 ? mp_get_bin(&r, PIECE_BYTES) : blob_of(NULL, 0);
    buf_add(&f->packed, piece.data, piece.len);
    bool more = piece.len > 0 && f->packed.err == 0 &&
                f->packed.len < (uint64_t)mp_find_int(body, "size");
    if (!more && piece.len > 0 &&
        archive_keep(f->a->archive->dir, &f->s, buf_blob(&f->packed), &f->em) == 0) {
        ended(f, "an authority");
        return;
    }
    if (!more) {
        buf_fini(&f->packed);
        f->asked++;
    }
    ask(f);
}

static void look(struct authority *a, uint64_t now)
{
    const uint64_t all = fsm_sealed(a->fsm);
    if (a->archive->looked >= all && a->archive->look_again_ms != 0 &&
        now >= a->archive->look_again_ms) {
        archiving_look(a);
    }
    for (unsigned i = 0; i < LOOKS_A_TICK && a->archive->looked < all; i++) {
        const uint64_t number = a->archive->looked + 1;
        if (!archive_has(a->archive->dir, number)) {
            struct fetch *f = xcalloc(1, sizeof *f);
            f->a = a;
            buf_init(&f->packed, ARCHIVE_PACKED_MAX);
            a->archive->fetching = true;
            CHECK(fsm_segment_at(state_db(a), number, &f->s) == 0);
            ask(f);
            return;
        }
        a->archive->looked = number;
    }
}

void archiving_tick(struct authority *a, uint64_t now)
{
    if (a->leader_since_ms != 0) {
        seal_old(a, now);
    }
    if (!a->archive->fetching && a->archive->writings == 0 && state_is_known(a) &&
        !a->fence.fenced) {
        look(a, now);
    }
}

static void on_ask(void *data, struct fabric_request *rq, struct blob body)
{
    struct authority *a = data;
    struct buf packed, doc;
    struct mp_writer w;
    struct mp_doc d;
    const uint64_t offset = (uint64_t)mp_find_int(body, "offset");
    buf_init(&packed, ARCHIVE_PACKED_MAX);
    buf_init(&doc, RPC_FRAME_MAX);
    int rc = a->closing ? -ERR_CLOSED : authority_admits(a, fabric_request_peer(rq));
    rc = rc != 0
             ? rc
             : archive_read(a->archive->dir, (uint64_t)mp_find_int(body, "number"), &packed, NULL);
    rc = rc == 0 && offset >= packed.len ? -ERR_INVALID : rc;
    if (rc == 0) {
        const uint64_t left = packed.len - offset;
        mp_writer_init(&w, &doc);
        mp_doc_begin(&w, &d);
        mp_doc_int(&w, &d, "size", (int64_t)packed.len);
        mp_doc_key(&w, &d, "data");
        mp_put_bin(&w, blob_of(packed.data + offset, left < PIECE_BYTES ? left : PIECE_BYTES));
        mp_doc_end(&w, &d);
        rc = doc.err;
    }
    fabric_answer(rq, rc, buf_blob(&doc));
    buf_fini(&packed);
    buf_fini(&doc);
}

/* --- proofs --- */

int archiving_part(struct authority *a, uint64_t at, const struct history **ret, struct errmsg *em)
{
    struct archiving *x = a->archive;
    struct fsm_segment s;
    struct buf hashes;
    if (x->part_of == at + 1) {
        *ret = &x->part;
        return 0;
    }
    buf_init(&hashes, (size_t)HISTORY_PART * PKI_HASH_BYTES);
    int rc = fsm_segment_at(state_db(a), at + 1, &s);
    rc = rc != 0 ? rc : archive_load(x->dir, &s, NULL, &hashes, em);
    if (rc == 0) {
        history_fini(&x->part);
        history_init(&x->part);
        for (size_t i = 0; i < hashes.len; i += PKI_HASH_BYTES) {
            history_add(&x->part, hashes.data + i);
        }
        x->part_of = at + 1;
        *ret = &x->part;
    } else {
        archiving_look(a);
        rc = -ERR_BUSY;
    }
    buf_fini(&hashes);
    return rc;
}

/* --- the part of the authority --- */

void archiving_init(struct authority *a)
{
    a->archive->dir = path_join(a->dir, ARCHIVE_DIR);
    TAILQ_INIT(&a->archive->walks);
    history_init(&a->archive->part);
}

void archiving_follow(struct authority *a)
{
    fsm_on_segment(a->fsm, on_segment, a);
}

void archiving_serve(struct authority *a)
{
    fabric_serve(a->cfg.fabric,
                 &(struct fabric_service){
                     .name = SERVICE, .flags = FABRIC_SVC_AUTHORITY, .data = a, .request = on_ask});
}

void archiving_fini(struct authority *a)
{
    history_fini(&a->archive->part);
    free(a->archive->dir);
}
