#include "authority/mirror/mirror_old.h"
#include "base/text.h"
#include "pki/audit_row.h"

#include <libpq-fe.h>

#define COLUMNS 15
#define COLUMN_TEXT_MAX (64u << 20)

/* As the mirror's own writer: the claim, and a position that goes on from what was found. */
static const char sql_begin[] =
    "UPDATE rap.authority_applied SET archived = $3::bigint WHERE cluster_id = $1"
    " AND claim = $2::bigint AND archived = $3::bigint - 1 RETURNING 1";

static const char sql_insert[] =
    "INSERT INTO rap.cluster_audit_archive (cluster_id, seq, id, organization_id, actor_kind,"
    " actor_id, event_type, subject_type, subject_id, high_risk, details, authority_term,"
    " authority_index, created_at, prev_hash, hash)"
    " SELECT $1, u.* FROM unnest($2::bigint[], $3::text[], $4::text[], $5::text[], $6::text[],"
    " $7::text[], $8::text[], $9::text[], $10::bigint[], $11::text[], $12::bigint[], $13::bigint[],"
    " $14::bigint[], $15::text[], $16::text[]) AS u"
    " ON CONFLICT (cluster_id, seq) DO UPDATE SET id = EXCLUDED.id,"
    " organization_id = EXCLUDED.organization_id, actor_kind = EXCLUDED.actor_kind,"
    " actor_id = EXCLUDED.actor_id, event_type = EXCLUDED.event_type,"
    " subject_type = EXCLUDED.subject_type, subject_id = EXCLUDED.subject_id,"
    " high_risk = EXCLUDED.high_risk, details = EXCLUDED.details,"
    " authority_term = EXCLUDED.authority_term, authority_index = EXCLUDED.authority_index,"
    " created_at = EXCLUDED.created_at, prev_hash = EXCLUDED.prev_hash, hash = EXCLUDED.hash";

/* Of an array as text: "{...}". An empty one is NULL, as in the state. */
static void put_text(struct buf *b, struct blob text)
{
    buf_add_str(b, b->len == 1 ? "" : ",");
    if (text.len == 0) {
        buf_add_str(b, "NULL");
        return;
    }
    buf_add(b, "\"", 1);
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '"' || text.data[i] == '\\') {
            buf_add(b, "\\", 1);
        }
        buf_add(b, text.data + i, 1);
    }
    buf_add(b, "\"", 1);
}

static void put_int(struct buf *b, int64_t n)
{
    buf_addf(b, "%s%lld", b->len == 1 ? "" : ",", (long long)n);
}

static void put_hash(struct buf *b, const uint8_t hash[PKI_HASH_BYTES])
{
    char hex[2 * PKI_HASH_BYTES + 1];
    hex_encode(hash, PKI_HASH_BYTES, hex);
    put_text(b, blob_str(hex));
}

static void put_row(struct buf *c, const struct audit_row *row, const uint8_t prev[PKI_HASH_BYTES],
                    const uint8_t hash[PKI_HASH_BYTES])
{
    char id[UUID_TEXT_MAX];
    struct uuid u = uuid_make(row->created_at, hash);
    uuid_format(&u, id);
    put_int(c, (int64_t)row->seq);
    put_text(c + 1, blob_str(id));
    put_text(c + 2, row->organization_id);
    put_text(c + 3, row->actor_kind);
    put_text(c + 4, row->actor_id);
    put_text(c + 5, row->event_type);
    put_text(c + 6, row->subject_type);
    put_text(c + 7, row->subject_id);
    put_int(c + 8, row->high_risk);
    put_text(c + 9, row->details);
    put_int(c + 10, (int64_t)row->term);
    put_int(c + 11, (int64_t)row->index);
    put_int(c + 12, row->created_at);
    put_hash(c + 13, prev);
    put_hash(c + 14, hash);
}

static int run(struct pg_ask *pg, const char *sql, int count, const char *const *params)
{
    PGresult *res = NULL;
    int rc = pg_ask(pg, sql, count, params, &res);
    PQclear(res);
    return rc;
}

static int insert(struct pg_ask *pg, const char *cluster_id, struct blob rows, struct blob hashes,
                  const uint8_t *prev)
{
    struct buf column[COLUMNS];
    const char *params[COLUMNS + 1] = {cluster_id};
    struct mp_reader r;
    int rc = 0;
    for (size_t i = 0; i < COLUMNS; i++) {
        buf_init(&column[i], COLUMN_TEXT_MAX);
        buf_add(&column[i], "{", 1);
    }
    mp_reader_init(&r, rows);
    for (size_t i = 0; rc == 0 && i < hashes.len; i += PKI_HASH_BYTES) {
        struct audit_row row;
        rc = audit_row_get(&r, &row);
        if (rc == 0) {
            put_row(column, &row, prev, hashes.data + i);
            prev = hashes.data + i;
        }
    }
    for (size_t i = 0; i < COLUMNS; i++) {
        buf_add(&column[i], "}", 1);
        rc = rc != 0 ? rc : column[i].err;
        params[i + 1] = buf_cstr(&column[i]);
    }
    rc = rc != 0 ? rc : run(pg, sql_insert, ARRAY_SIZE(params), params);
    for (size_t i = 0; i < COLUMNS; i++) {
        buf_fini(&column[i]);
    }
    return rc;
}

/* One number of this cluster. -ERR_CANCELED: there is none, for another writer claimed the mirror. */
static int ask_number(struct pg_ask *pg, const char *sql, int count, const char *const *params,
                      uint64_t *ret)
{
    PGresult *res = NULL;
    int rc = pg_ask(pg, sql, count, params, &res);
    if (rc == 0 && PQntuples(res) == 1) {
        *ret = strtoull(PQgetvalue(res, 0, 0), NULL, 10);
    } else if (rc == 0) {
        rc = errmsg_set(pg->em, -ERR_CANCELED,
                        "another authority took over writing to the PostgreSQL mirror");
    }
    PQclear(res);
    return rc;
}

static int fill(const struct mirror_fill *o, struct pg_ask *pg, uint64_t number, struct buf *rows,
                struct buf *hashes)
{
    char claim[32], n[32], part[32];
    const char *params[] = {o->cluster_id, claim, n};
    const char *range[] = {o->cluster_id, n, part};
    uint8_t prev[PKI_HASH_BYTES];
    uint64_t there = 0;
    (void)snprintf(claim, sizeof claim, "%llu", (unsigned long long)o->claim);
    (void)snprintf(n, sizeof n, "%llu", (unsigned long long)number);
    (void)snprintf(part, sizeof part, "%d", HISTORY_PART);
    int rc = ask_number(
        pg,
        "SELECT count(*) FROM rap.cluster_audit_archive WHERE cluster_id = $1"
        " AND seq > ($2::bigint - 1) * $3::bigint AND seq <= $2::bigint * $3::bigint",
        ARRAY_SIZE(range), range, &there);
    if (rc == 0 && there != HISTORY_PART) {
        rc = o->load(o->data, number, rows, hashes, prev, pg->em);
    }
    rc = rc != 0 ? rc : run(pg, "BEGIN", 0, NULL);
    uint64_t one;
    rc = rc != 0 ? rc : ask_number(pg, sql_begin, ARRAY_SIZE(params), params, &one);
    if (rc == 0 && there != HISTORY_PART) {
        rc = insert(pg, o->cluster_id, buf_blob(rows), buf_blob(hashes), prev);
    }
    return rc != 0
               ? rc
               : run(pg, "COMMIT", 0, NULL); /* else the connection ends, and with it all of this */
}

int mirror_fill_old(const struct mirror_fill *o, uint64_t *ret_done, struct errmsg *em)
{
    struct pg_ask pg = {.go_on = o->go_on, .data = o->data, .em = em};
    struct buf rows, hashes;
    char claim[32];
    const char *params[] = {o->cluster_id, claim};
    uint64_t done = 0;
    (void)snprintf(claim, sizeof claim, "%llu", (unsigned long long)o->claim);
    buf_init(&rows, COLUMN_TEXT_MAX);
    buf_init(&hashes, (size_t)HISTORY_PART * PKI_HASH_BYTES);
    int rc = pg_ask_open(&pg, o->dsn, "rap-fill");
    rc = rc != 0 ? rc
                 : ask_number(&pg,
                              "SELECT archived FROM rap.authority_applied WHERE cluster_id = $1"
                              " AND claim = $2::bigint",
                              ARRAY_SIZE(params), params, &done);
    while (rc == 0 && done < o->last) {
        buf_clear(&rows);
        buf_clear(&hashes);
        rc = fill(o, &pg, done + 1, &rows, &hashes);
        done += rc == 0;
    }
    *ret_done = done;
    pg_ask_close(&pg);
    buf_fini(&rows);
    buf_fini(&hashes);
    return rc;
}
