/* Events of the audit that left the state, as PostgreSQL keeps them. The chain says whether they are the right ones. */
#include "authority/mirror/mirror_old.h"
#include "authority/mirror/mirror_read.h"
#include "pki/audit_row.h"

#include <libpq-fe.h>

#define ROWS_MAX (48u << 20)

enum column {
    SEQ,
    CLUSTER,
    ORGANIZATION,
    ACTOR_KIND_,
    ACTOR_ID_,
    EVENT,
    SUBJECT_TYPE,
    SUBJECT,
    HIGH_RISK,
    DETAILS,
    TERM,
    INDEX,
    CREATED
};

static struct blob text(const PGresult *res, int row, enum column c)
{
    return blob_of(PQgetvalue(res, row, (int)c), (size_t)PQgetlength(res, row, (int)c));
}

static int64_t number(const PGresult *res, int row, enum column c)
{
    return strtoll(PQgetvalue(res, row, (int)c), NULL, 10);
}

static void put_row(const PGresult *res, int i, struct buf *out)
{
    const struct audit_row row = {.seq = (uint64_t)number(res, i, SEQ),
                                  .cluster_id = text(res, i, CLUSTER),
                                  .organization_id = text(res, i, ORGANIZATION),
                                  .actor_kind = text(res, i, ACTOR_KIND_),
                                  .actor_id = text(res, i, ACTOR_ID_),
                                  .event_type = text(res, i, EVENT),
                                  .subject_type = text(res, i, SUBJECT_TYPE),
                                  .subject_id = text(res, i, SUBJECT),
                                  .high_risk = number(res, i, HIGH_RISK) != 0,
                                  .details = text(res, i, DETAILS),
                                  .term = (uint64_t)number(res, i, TERM),
                                  .index = (uint64_t)number(res, i, INDEX),
                                  .created_at = number(res, i, CREATED)};
    audit_row_put(&row, out);
}

static int read_events(struct pg_ask *pg, const char *cluster_id, uint64_t first, uint64_t count,
                       struct buf *rows)
{
    char from[32], most[32];
    const char *params[] = {cluster_id, from, most};
    PGresult *res = NULL;
    (void)snprintf(from, sizeof from, "%llu", (unsigned long long)first);
    (void)snprintf(most, sizeof most, "%llu", (unsigned long long)count);
    int rc = pg_ask(pg,
                    "SELECT seq, cluster_id, organization_id, actor_kind, actor_id, event_type,"
                    " subject_type, subject_id, high_risk, details, authority_term,"
                    " authority_index, created_at FROM rap.cluster_audit_archive"
                    " WHERE cluster_id = $1 AND seq >= $2::bigint"
                    " ORDER BY seq LIMIT $3::bigint",
                    ARRAY_SIZE(params), params, &res);
    for (int i = 0; rc == 0 && i < PQntuples(res); i++) {
        put_row(res, i, rows);
    }
    rc = rc == 0 && (uint64_t)PQntuples(res) != count
             ? errmsg_set(pg->em, -ERR_NOT_FOUND,
                          "some of the requested audit events are missing from PostgreSQL")
             : rc;
    PQclear(res);
    return rc != 0 ? rc : rows->err;
}

int mirror_read_audit(const struct mirror_read *o, uint64_t first, uint64_t count, struct buf *rows,
                      struct errmsg *em)
{
    struct pg_ask pg = {.go_on = o->go_on, .data = o->data, .em = em};
    int rc = pg_ask_open(&pg, o->dsn, "rap-read");
    rc = rc != 0 ? rc : read_events(&pg, o->cluster_id, first, count, rows);
    pg_ask_close(&pg);
    return rc;
}

int mirror_check_old(struct pg_ask *pg, const char *cluster_id, struct fsm *f)
{
    struct buf rows, hashes;
    struct fsm_segment s;
    int rc = 0;
    buf_init(&rows, ROWS_MAX);
    buf_init(&hashes, (size_t)HISTORY_PART * PKI_HASH_BYTES);
    for (uint64_t n = 1; rc == 0 && n <= fsm_sealed(f); n++) {
        const uint64_t first = (n - 1) * HISTORY_PART + 1;
        buf_clear(&rows);
        buf_clear(&hashes);
        rc = fsm_segment_at(fsm_db(f), n, &s);
        rc = rc != 0 ? rc : read_events(pg, cluster_id, first, HISTORY_PART, &rows);
        rc = rc != 0 ? rc : fsm_segment_follow(&s, buf_blob(&rows), &hashes);
        if (rc == -ERR_NOT_FOUND || rc == -ERR_CORRUPT) {
            (void)errmsg_set(
                pg->em, rc, "events %llu to %llu of rap.cluster_audit_archive %s",
                (unsigned long long)first, (unsigned long long)n * HISTORY_PART,
                rc == -ERR_CORRUPT
                    ? "differ from the events that the authorities committed"
                    : "are missing; the leader writes them while the mirror is in sync");
        }
    }
    buf_fini(&rows);
    buf_fini(&hashes);
    return rc;
}
