/* Authority sets: whose signatures a majority is made of. Each is a link to the one before. */
#include "authority/state/command.h"
#include "authority/nouns/membership/authority_set.h"
#include "authority/nouns/trust/trust.h"

static int held_set(struct fsm_ctx *x, struct witness_set *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT statement FROM authority_sets ORDER BY seq DESC"
                                           " LIMIT 1");
    *ret = (struct witness_set){.known = false};
    int rc = db_step(st);
    if (rc == 1) {
        rc = witness_set_read(db_col_blob(st, "statement"), ret, NULL) == 0 ? 0 : -ERR_CORRUPT;
    }
    db_done(st);
    return rc;
}

/* Whoever signed it: a member is a present authority, with the key that the state has for it. */
static int members_are_authorities(struct fsm_ctx *x, const struct witness_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        char id[UUID_TEXT_MAX];
        char fingerprint[HEX32];
        struct db_stmt *st = db_prepare(
            x->db, "SELECT 1 FROM cluster_authorities a JOIN nodes n ON n.id = a.node_id"
                   " WHERE a.node_id = ? AND a.status <> 'removed' AND n.fingerprint = ?");
        db_bind_text(st, fsm_id(&set->members[i].node_id, id));
        db_bind_text(st, fsm_hex(blob_of(set->members[i].fingerprint, 32), fingerprint));
        int rc = fsm_exists(st);
        if (rc == 0) {
            return fsm_refuse(x, -ERR_NOT_AUTHORITY, WHY(authority_set_member_unknown, id),
                              "the new list of trusted authorities is refused: the authority set "
                              "lists %s with a key that does not belong to an authority",
                              id);
        }
        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

static int insert_set(struct fsm_ctx *x, const struct witness_set *set, struct blob link)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO authority_sets (seq, cluster_id, epoch, members, statement,"
               " signed, created_at) VALUES (?, ?, ?, ?, ?, ?, ?)");
    db_bind_int(st, (int64_t)set->seq);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, (int64_t)set->epoch);
    db_bind_int(st, (int64_t)set->count);
    db_bind_blob(st, witness_link_statement(link));
    db_bind_blob(st, link);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

int fsm_take_link(struct fsm_ctx *x, struct blob link, struct witness_set *ret)
{
    struct witness_set held;
    uint8_t key[PKI_KEY_BYTES];
    struct uuid cluster;
    struct errmsg em = ERRMSG_INIT;
    CHECK(uuid_parse(x->cluster_id, &cluster) == 0);
    int rc = held_set(x, &held);
    if (rc == 0) {
        rc = fsm_root_key(x, key);
    }
    if (rc != 0) {
        return rc;
    }
    struct witness_set next = held;
    rc = witness_set_advance(&next, &cluster, key, link, &em);
    if (rc != 0) {
        return fsm_refuse(x, rc, WHY(authority_set_invalid, em.old), "%s", em.text);
    }
    if (next.seq == held.seq) {
        return fsm_refuse(
            x, -ERR_DECIDED, WHY(authority_set_already_active, (unsigned long long)held.seq),
            "the list of trusted authorities is unchanged: authority set %llu is already active",
            (unsigned long long)held.seq);
    }
    if (next.epoch != x->v->epoch) {
        return fsm_refuse(
            x, -ERR_BAD_SET,
            WHY(authority_set_epoch_mismatch, (unsigned long long)next.epoch,
                (unsigned long long)x->v->epoch),
            "the new list of trusted authorities is from another recovery generation: the "
            "authority set is for epoch %llu, but the cluster is in epoch %llu",
            (unsigned long long)next.epoch, (unsigned long long)x->v->epoch);
    }
    rc = members_are_authorities(x, &next);
    if (rc == 0) {
        rc = insert_set(x, &next, link);
    }
    if (rc != 0) {
        return rc;
    }
    *ret = next;
    x->config_changed = true;
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_int(&j, "seq", (int64_t)next.seq);
    fsm_json_int(&j, "epoch", (int64_t)next.epoch);
    fsm_json_int(&j, "members", (int64_t)next.count);
    const struct fsm_audit a = {
        .event = "authority_set_changed", .subject_type = "cluster", .subject_id = x->cluster_id};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_authority_set_recovered(struct fsm_ctx *x, struct blob signed_recovery)
{
    struct witness_set next;
    return witness_link_statement(signed_recovery).len == 0
               ? 0
               : fsm_take_link(x, signed_recovery, &next);
}

COMMAND(authority_set_next, IN_CLUSTER, WIDENS, .alone = ALONE_ANYBODY,
        .asked = {ASKED(authority_set_next, authority, anchor, HEX(signed_set, "authority_set"))});

int fsm_authority_set_next(struct fsm_ctx *x, const struct authority_set_next *b)
{
    struct witness_set next;
    int rc = fsm_take_link(x, b->signed_set, &next);
    if (rc != 0) {
        return rc;
    }
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_int(&x->doc, &d, "seq", (int64_t)next.seq);
    mp_doc_int(&x->doc, &d, "members", (int64_t)next.count);
    mp_doc_end(&x->doc, &d);
    return 0;
}

uint64_t authority_set_first_link(struct fsm *f, uint64_t held)
{
    uint64_t first = held + 1;
    struct db_stmt *st = db_prepare(fsm_db(f),
                                    "SELECT seq, signed FROM authority_sets WHERE seq > ?"
                                    " ORDER BY seq DESC");
    db_bind_int(st, (int64_t)held);
    while (db_step(st) == 1) {
        if (witness_link_is_of_root(db_col_blob(st, "signed"))) {
            first = (uint64_t)db_col_int(st, "seq");
            break;
        }
    }
    db_done(st);
    return first;
}

struct mp_list authority_set_links(struct fsm *f, uint64_t first, struct buf *out)
{
    struct mp_list list = {.count = 0};
    struct mp_writer w;
    mp_writer_init(&w, out);
    struct db_stmt *st = db_prepare(
        fsm_db(f), "SELECT signed FROM authority_sets WHERE seq >= ? ORDER BY seq");
    db_bind_int(st, (int64_t)first);
    while (db_step(st) == 1) {
        mp_put_bin(&w, db_col_blob(st, "signed"));
        list.count++;
    }
    db_done(st);
    list.raw = buf_blob(out);
    return list;
}
