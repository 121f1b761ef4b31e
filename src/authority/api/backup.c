/* Backups: the state at a linearizable index as a signed file, made here and read in pieces.
 *
 *   backup.create ─> (as a read: index confirmed, applied) ─> freeze ─> pack and hash in the pool ─>
 *                    sign ─> answer {id, size, ...}
 *   backup.read   ─> a piece of it, until it has not been read for BACKUP_KEEP_MS
 *
 * One at a time: a second create while one is packed is refused with -ERR_BUSY; one that is finished
 * takes the place of the last. */
#include "authority/nouns/membership/cluster.h"
#include "authority/api/call_impl.h"
#include "authority/consensus/raft_image.h"
#include "authority/api/calls.h"
#include "package/build.h"
#include "pki/backup.h"

#define BACKUP_KEEP_MS 60000
#define BACKUP_PIECE_BYTES (512u << 10)

struct backup_work {
    uv_work_t req;
    struct authority *a;
    backup_cb cb;
    void *data;
    struct db_image *image;
    struct fsm_position pos;
    uint64_t image_bytes;
    unsigned level;
    struct buf packed;
    uint8_t sha256[PKI_HASH_BYTES];
    int rc;
};

static void pack(uv_work_t *req)
{
    struct backup_work *w = container_of(req, struct backup_work, req);
    w->rc = raft_image_pack(w->image, &w->packed);
    if (w->rc == 0) {
        pki_sha256(buf_blob(&w->packed), w->sha256);
    }
}

static int make_file(struct authority *a, const struct backup_work *w, struct backup_header *ret,
                     struct buf *out)
{
    static char name[NAME_MAX_BYTES + 1];
    const struct blob chain[3] = {buf_blob(&a->leaf_der), buf_blob(&a->leaf_issuer_der),
                                  buf_blob(&a->root_der)};
    (void)fsm_cluster_name(state_db(a), name);
    *ret = (struct backup_header){
        .version = BACKUP_VERSION,
        .cluster_id = a->cfg.cluster_id,
        .cluster_name = blob_str(name),
        .node_id = a->cfg.node_id,
        .epoch = w->pos.epoch,
        .term = w->pos.term,
        .index = w->pos.index,
        .level = w->level,
        .time_ms = authority_now_ms(a),
        .digest = blob_of(w->pos.digest, sizeof w->pos.digest),
        .audit_seq = w->pos.audit_seq,
        .audit_head = blob_of(w->pos.audit_head, sizeof w->pos.audit_head),
        .image_bytes = w->image_bytes,
        .packed_bytes = w->packed.len,
        .packed_sha256 = blob_of(w->sha256, sizeof w->sha256),
        .rap_version = blob_str(build_version()),
    };
    int rc = backup_head(a->cfg.node_key, chain, ret, out);
    if (rc == 0) {
        buf_add(out, w->packed.data, w->packed.len);
        rc = out->err;
    }
    return rc;
}

static void packed(uv_work_t *req, int status)
{
    struct backup_work *w = container_of(req, struct backup_work, req);
    struct authority *a = w->a;
    struct backup_header h = {.version = 0};
    struct buf file;
    int rc = status != 0 ? -ERR_CANCELED : w->rc;
    db_image_free(w->image);
    a->calling->backup.busy = false;
    buf_init(&file, IMAGE_PACKED_MAX + SIGNED_BACKUP_MAX + BACKUP_PREFIX_BYTES);
    rc = rc != 0 ? rc : make_file(a, w, &h, &file);
    w->cb(w->data, rc, &h, &file);
    buf_fini(&file);
    buf_fini(&w->packed);
    free(w);
    authority_release(a);
}

int backup_make(struct authority *a, backup_cb cb, void *data)
{
    struct db_image *image = NULL;
    int rc = a->calling->backup.busy ? -ERR_BUSY : fsm_freeze(a->fsm, &image);
    if (rc != 0) {
        return rc;
    }
    struct backup_work *w = xcalloc(1, sizeof *w);
    w->a = a;
    w->cb = cb;
    w->data = data;
    w->image = image;
    w->image_bytes = db_image_bytes(image);
    w->level = fsm_level(a->fsm);
    fsm_position(a->fsm, &w->pos);
    buf_init(&w->packed, IMAGE_PACKED_MAX);
    a->calling->backup.busy = true;
    authority_hold(a);
    CHECK(uv_queue_work(a->cfg.loop, &w->req, pack, packed) == 0);
    return 0;
}

/* --- for people --- */

static void answer_created(struct pending_call *pc, const struct backup_header *h)
{
    struct authority *a = pc->a;
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    buf_init(&doc, 4096);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_uuid(&w, &d, "id", &a->calling->backup.id);
    mp_doc_uuid(&w, &d, "cluster_id", &h->cluster_id);
    mp_doc_int(&w, &d, "epoch", (int64_t)h->epoch);
    mp_doc_int(&w, &d, "term", (int64_t)h->term);
    mp_doc_int(&w, &d, "index", (int64_t)h->index);
    mp_doc_int(&w, &d, "level", (int64_t)h->level);
    mp_doc_time(&w, &d, "created_at", h->time_ms);
    mp_doc_int(&w, &d, "size_bytes", (int64_t)a->calling->backup.file.len);
    mp_doc_hex(&w, &d, "packed_sha256", h->packed_sha256);
    mp_doc_hex(&w, &d, "state_digest", h->digest);
    mp_doc_int(&w, &d, "audit_seq", (int64_t)h->audit_seq);
    mp_doc_hex(&w, &d, "audit_head", h->audit_head);
    mp_doc_int(&w, &d, "audit_segments", (int64_t)fsm_sealed(a->fsm));
    mp_doc_end(&w, &d);
    call_answer(pc, doc.err, buf_blob(&doc));
    buf_fini(&doc);
}

static void created(void *data, int rc, const struct backup_header *h, struct buf *file)
{
    struct pending_call *pc = data;
    struct authority *a = pc->a;
    struct errmsg em = ERRMSG_INIT;
    if (call_returned(pc)) {
        return;
    }
    if (rc != 0) {
        (void)errmsg_set(&em, rc, "cannot serialize the cluster state: %s", err_text(rc));
        call_answer_text(pc, rc, &em);
        return;
    }
    buf_fini(&a->calling->backup.file);
    a->calling->backup.file = *file;
    *file = (struct buf){0};
    a->calling->backup.id = uuid_new();
    a->calling->backup.used_ms = authority_mono_ms();
    answer_created(pc, h);
}

void call_backup_create(struct pending_call *pc)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = backup_make(pc->a, created, pc);
    if (rc != 0) {
        (void)errmsg_set(&em, rc,
                         "another snapshot of the cluster state is in progress; try again");
        call_answer_text(pc, rc, &em);
        return;
    }
    pc->state = CALL_ASK_NODE;
    pc->outstanding = true;
}

void call_backup_read(struct pending_call *pc)
{
    struct authority *a = pc->a;
    struct errmsg em = ERRMSG_INIT;
    struct uuid id;
    char text[64];
    int64_t offset = mp_find_int(buf_blob(&pc->args), "offset");
    mp_find_str(buf_blob(&pc->args), "id", text, sizeof text);
    if (uuid_parse(text, &id) != 0 || !uuid_equal(&id, &a->calling->backup.id) ||
        a->calling->backup.file.len == 0) {
        (void)errmsg_set(&em, -ERR_NOT_FOUND,
                         "the backup does not exist on this authority or has expired");
        call_answer_text(pc, -ERR_NOT_FOUND, &em);
        return;
    }
    if (offset < 0 || (uint64_t)offset > a->calling->backup.file.len) {
        (void)errmsg_set(&em, -ERR_INVALID, "the offset is beyond the end of the data");
        call_answer_text(pc, -ERR_INVALID, &em);
        return;
    }
    size_t left = a->calling->backup.file.len - (size_t)offset;
    size_t n = left < BACKUP_PIECE_BYTES ? left : BACKUP_PIECE_BYTES;
    struct buf doc;
    struct mp_writer w;
    struct mp_doc d;
    a->calling->backup.used_ms = authority_mono_ms();
    buf_init(&doc, CALL_DOC_MAX);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_int(&w, &d, "offset", offset);
    mp_doc_hex(&w, &d, "data", blob_of(a->calling->backup.file.data + offset, n));
    mp_doc_end(&w, &d);
    call_answer(pc, doc.err, buf_blob(&doc));
    buf_fini(&doc);
}

void backup_tick(struct authority *a, uint64_t now_ms)
{
    if (a->calling->backup.file.len > 0 && now_ms - a->calling->backup.used_ms >= BACKUP_KEEP_MS) {
        buf_fini(&a->calling->backup.file);
    }
}
