/* Roots, CAs and alarms about certificates as the rest of the authority looks them up. Nothing here changes the state. */
#include "authority/nouns/trust/trust.h"

void trust_record_now(struct fsm *f, struct buf *out)
{
    if (fsm_level(f) < LEVEL_MODEL) {
        return;
    }
    struct db_stmt *st = db_prepare(
        fsm_db(f), "SELECT record FROM cluster_trust_records ORDER BY seq DESC LIMIT 1");
    if (db_step(st) == 1) {
        struct blob record = db_col_blob(st, "record");
        buf_add(out, record.data, record.len);
    }
    db_done(st);
}

uint64_t trust_phase_index(struct fsm *f)
{
    struct db_stmt *st = db_prepare(fsm_db(f), "SELECT authority_index FROM cluster_trust_records"
                                               " ORDER BY seq DESC LIMIT 1");
    uint64_t index = db_step(st) == 1 ? (uint64_t)db_col_int(st, "authority_index") : 0;
    db_done(st);
    return index;
}

unsigned trust_alarms(struct fsm *f)
{
    if (fsm_level(f) < LEVEL_MODEL) {
        return 0;
    }
    struct db_stmt *st = db_prepare(fsm_db(f), "SELECT count(*) AS n FROM certificate_alarms");
    unsigned n = db_step(st) == 1 ? (unsigned)db_col_int(st, "n") : 0;
    db_done(st);
    return n;
}

bool trust_root_now(struct db *db, struct buf *der)
{
    struct db_stmt *st = db_prepare(db, "SELECT certificate FROM cluster_trust_roots"
                                        " WHERE status = 'active' ORDER BY root_id LIMIT 1");
    const bool found = db_step(st) == 1;
    if (found) {
        struct blob root = db_col_blob(st, "certificate");
        buf_clear(der);
        buf_add(der, root.data, root.len);
    }
    db_done(st);
    return found;
}

int64_t trust_alarms_of_nodes(struct db *db)
{
    return fsm_number(
        db_prepare(db, "SELECT count(*) FROM certificate_alarms WHERE subject_kind = 'node'"));
}

struct db_stmt *trust_alarms_first(struct db *db, bool with_nodes)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT a.subject_kind, a.subject_id, a.severity, a.not_after,"
            " coalesce(n.name, '') AS name FROM certificate_alarms a LEFT JOIN nodes n"
            " ON n.id = a.subject_id WHERE ?1 OR a.subject_kind <> 'node'"
            " ORDER BY a.not_after, a.subject_id LIMIT 50");
    db_bind_int(st, with_nodes);
    return st;
}

bool trust_has_alarm(struct db *db, const char *subject_id)
{
    return fsm_exists(fsm_select(db, "SELECT 1 FROM certificate_alarms WHERE subject_id = ?",
                                 subject_id)) == 1;
}

struct db_stmt *trust_roots_watched(struct db *db)
{
    return db_prepare(db, "SELECT r.root_id AS id, r.certificate AS der, a.severity"
                          " FROM cluster_trust_roots r LEFT JOIN certificate_alarms a"
                          " ON a.subject_kind = 'root' AND a.subject_id = r.root_id"
                          " WHERE r.status IN ('active', 'prepared', 'retiring')");
}

struct db_stmt *trust_issuers_watched(struct db *db)
{
    return db_prepare(db, "SELECT c.node_id AS id, c.issuer_certificate AS der, a.severity"
                          " FROM cluster_authorities c LEFT JOIN certificate_alarms a"
                          " ON a.subject_kind = 'issuer' AND a.subject_id = c.node_id"
                          " WHERE c.status <> 'removed'");
}

struct db_stmt *trust_alarms_of_the_gone(struct db *db)
{
    return db_prepare(
        db, "SELECT a.subject_kind, a.subject_id, a.severity, a.not_after FROM certificate_alarms a"
            " WHERE (a.subject_kind = 'node' AND a.subject_id NOT IN (SELECT i.node_id"
            "     FROM node_identities i JOIN cluster_memberships m ON m.node_id = i.node_id"
            "     WHERE i.identity_status = 'active' AND m.membership_status = 'active'))"
            " OR (a.subject_kind = 'issuer' AND a.subject_id NOT IN"
            "     (SELECT node_id FROM cluster_authorities WHERE status <> 'removed'))");
}
