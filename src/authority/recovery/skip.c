#include "authority/recovery/skip.h"

#include "authority/consensus/raft_log.h"
#include "authority/consensus/raft_msg.h"
#include "base/file.h"
#include "pki/pki.h"
#include "wire/cmd.h"

static const struct raft_store_entry *find(const struct raft_store_loaded *l, uint64_t index)
{
    for (size_t i = 0; i < l->entries_count; i++) {
        if (l->entries[i].index == index) {
            return &l->entries[i];
        }
    }
    return NULL;
}

/* What is in it, as far as it can be read; *ret_skipped: it is a skip itself. */
static void put_commands(struct blob data, struct mp_writer *w, struct mp_doc *d, bool *ret_skipped)
{
    struct cmd_entry entry = {.version = 0};
    struct blob bytes = blob_of(NULL, 0);
    struct mp_reader r;
    if (raft_msg_unpad(data, &bytes) != 0 ||
        msg_decode(&cmd_entry_desc, MSG_LENIENT, bytes, &entry) != 0) {
        entry.commands.count = 0;
    }
    mp_reader_init(&r, entry.commands.raw);
    mp_doc_key(w, d, "commands");
    mp_put_array(w, entry.commands.count);
    for (uint32_t i = 0; i < entry.commands.count; i++) {
        struct cmd c = {.kind = 0};
        int rc = msg_decode(&cmd_desc, MSG_LENIENT, mp_get_bin(&r, ENTRY_MAX_BYTES), &c);
        const char *name = rc == 0 ? cmd_kind_name(c.kind) : NULL;
        mp_put_str(w, name == NULL ? "unreadable" : name);
        *ret_skipped = *ret_skipped || c.kind == CMD_ENTRY_SKIPPED;
    }
}

static int check(const struct raft_store_loaded *l, uint64_t index,
                 const struct raft_store_entry *e, struct errmsg *em)
{
    if (l->has_snapshot && index <= l->snapshot_index) {
        return errmsg_set(em, -ERR_CONFLICT,
                          "Raft log entry %llu was applied successfully, so it is not the entry "
                          "that stops this authority",
                          (unsigned long long)index);
    }
    if (e == NULL) {
        return errmsg_set(em, -ERR_NOT_FOUND,
                          "the log has no entry %llu; use the index from the authority's last log "
                          "line (\"entry N does not apply here\")",
                          (unsigned long long)index);
    }
    return e->type == RAFT_COMMAND
               ? 0
               : errmsg_set(em, -ERR_CONFLICT,
                            "Raft log entry %llu is a membership change and cannot be skipped",
                            (unsigned long long)index);
}

static int plan(const struct raft_store_loaded *l, struct skip_plan *p, struct mp_writer *w,
                struct errmsg *em)
{
    const struct raft_store_entry *e = find(l, p->index);
    uint8_t hash[PKI_HASH_BYTES];
    bool skipped = false;
    struct mp_doc d;
    int rc = check(l, p->index, e, em);
    if (rc != 0) {
        return rc;
    }
    pki_sha256(e->data, hash);
    msg_encode(&entry_skip_desc,
               &(struct entry_skip){.cluster_id = p->cluster_id,
                                    .index = e->index,
                                    .term = e->term,
                                    .entry = blob_of(hash, sizeof hash)},
               &p->statement);
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "kind", "skip");
    mp_doc_uuid(w, &d, "cluster_id", &p->cluster_id);
    mp_doc_int(w, &d, "index", (int64_t)e->index);
    mp_doc_int(w, &d, "term", (int64_t)e->term);
    put_commands(e->data, w, &d, &skipped);
    mp_doc_hex(w, &d, "statement", buf_blob(&p->statement));
    mp_doc_end(w, &d);
    return !skipped ? 0
                    : errmsg_set(em, -ERR_EXISTS,
                                 "Raft log entry %llu was already skipped on this authority",
                                 (unsigned long long)p->index);
}

int skip_plan_open(const char *dir, const struct uuid *cluster_id, uint64_t index,
                   struct skip_plan *ret, struct mp_writer *w, struct errmsg *em)
{
    struct raft_store_loaded l = {0};
    char *path = path_join(dir, "raft.db");
    *ret = (struct skip_plan){.cluster_id = *cluster_id, .index = index};
    buf_init(&ret->statement, ENTRY_SKIP_MAX);
    int rc = raft_log_read(path, &l, em);
    rc = rc != 0 ? rc : plan(&l, ret, w, em);
    raft_store_loaded_fini(&l);
    free(path);
    return rc;
}

void skip_plan_fini(struct skip_plan *p)
{
    buf_fini(&p->statement);
}

/* Only what the statement says: the same on every host. */
static void make_entry(const struct skip_plan *p, struct blob signature, struct buf *out)
{
    struct entry_skip s;
    uint8_t hash[PKI_HASH_BYTES];
    struct cmd c = {.kind = CMD_ENTRY_SKIPPED,
                    .time_ms = 1, /* the state's own time is later */
                    .actor_kind = blob_str(ACTOR_OWNER),
                    .actor_id = blob_str("root")};
    const struct entry_skipped body = {.statement = buf_blob(&p->statement),
                                       .signature = signature};
    struct buf one;
    struct buf list;
    struct mp_writer w;
    CHECK(msg_decode(&entry_skip_desc, MSG_STRICT, buf_blob(&p->statement), &s) == 0);
    pki_sha256(buf_blob(&p->statement), hash);
    memcpy(c.request_id.b, hash, sizeof c.request_id.b);
    buf_init(&one, CMD_BODY_MAX);
    buf_init(&list, CMD_BODY_MAX);
    cmd_encode(&c, &body, &one);
    mp_writer_init(&w, &list);
    mp_put_bin(&w, buf_blob(&one));
    msg_encode(&cmd_entry_desc,
               &(struct cmd_entry){.version = CMD_VERSION,
                                   .term = s.term,
                                   .commands = {.raw = buf_blob(&list), .count = 1}},
               out);
    CHECK(one.err == 0 && list.err == 0 && out->err == 0);
    buf_fini(&one);
    buf_fini(&list);
}

int skip_plan_apply(const struct skip_plan *p, const char *dir, struct blob signature,
                    struct errmsg *em)
{
    struct buf entry;
    char *path = path_join(dir, "raft.db");
    buf_init(&entry, CMD_BODY_MAX);
    make_entry(p, signature, &entry);
    int rc = raft_log_replace(path, p->index, buf_blob(&entry), em);
    buf_fini(&entry);
    free(path);
    return rc;
}
