/* What all rows of a state add up to: one hash, the same on every authority that applied the same entries, whatever
 * way its pages took. The chain of digests (fsm_track.c) says what happened, and an image only quotes it; this is made
 * of what is there. */
#include "authority/state/fsm_impl.h"

#define PIECE_BYTES ((size_t)64 << 10)

struct sum {
    uint8_t hash[PKI_HASH_BYTES]; /* of all pieces before */
    struct buf piece;
};

static void end_piece(struct sum *s)
{
    const struct blob parts[] = {blob_of(s->hash, sizeof s->hash), buf_blob(&s->piece)};
    uint8_t next[PKI_HASH_BYTES];
    CHECK(s->piece.err == 0);
    pki_sha256_parts(parts, ARRAY_SIZE(parts), next);
    memcpy(s->hash, next, sizeof next);
    buf_clear(&s->piece);
}

static void put_value(struct mp_writer *w, sqlite3_stmt *st, int i)
{
    switch (sqlite3_column_type(st, i)) {
        case SQLITE_INTEGER:
            mp_put_i64(w, sqlite3_column_int64(st, i));
            return;
        case SQLITE_TEXT: {
            const void *text = sqlite3_column_text(st, i);
            mp_put_strn(w, text == NULL ? "" : text, (size_t)sqlite3_column_bytes(st, i));
            return;
        }
        case SQLITE_BLOB: {
            const void *bytes = sqlite3_column_blob(st, i);
            mp_put_bin(w, blob_of(bytes, (size_t)sqlite3_column_bytes(st, i)));
            return;
        }
        case SQLITE_FLOAT: {
            const double number = sqlite3_column_double(st, i);
            mp_put_bin(w, blob_of(&number, sizeof number));
            return;
        }
        default: /* SQLITE_NULL, the last of SQLite's five types */
            mp_put_nil(w);
    }
}

/* In the order of the key, or of all columns: that of the pages is each authority's own. */
static void order_of(struct db *db, const char *table, struct buf *sql)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT name FROM pragma_table_info(?1) WHERE pk > 0 OR NOT EXISTS"
            " (SELECT 1 FROM pragma_table_info(?1) WHERE pk > 0)"
            " ORDER BY pk, cid");
    const char *comma = " ORDER BY ";
    db_bind_text(st, table);
    while (db_step(st) == 1) {
        buf_addf(sql, "%s\"%s\"", comma, db_col_text(st, "name"));
        comma = ", ";
    }
    db_done(st);
}

static int add_table(struct db *db, const char *table, struct sum *s)
{
    struct buf sql;
    struct mp_writer w;
    int rc;
    buf_init(&sql, 8192);
    buf_addf(&sql, "SELECT * FROM \"%s\"", table);
    order_of(db, table, &sql);
    CHECK(sql.err == 0);
    mp_writer_init(&w, &s->piece);
    mp_put_str(&w, table);
    struct db_stmt *st = db_prepare(db, buf_cstr(&sql));
    while ((rc = db_step(st)) == 1) {
        int n = sqlite3_column_count(db_stmt_handle(st));
        mp_put_array(&w, (uint32_t)n);
        for (int i = 0; i < n; i++) {
            put_value(&w, db_stmt_handle(st), i);
        }
        if (s->piece.len >= PIECE_BYTES) {
            end_piece(s);
        }
    }
    db_done(st);
    buf_fini(&sql);
    return rc;
}

int fsm_sum(struct db *db, uint8_t ret[PKI_HASH_BYTES])
{
    struct sum s = {.hash = {0}};
    int rc;
    buf_init(&s.piece, IMAGE_MAX_BYTES);
    /* fsm_state is written when an image is made. */
    struct db_stmt *st = db_prepare(db, "SELECT name FROM sqlite_schema WHERE type = 'table'"
                                        " AND name <> 'fsm_state' AND name NOT LIKE 'sqlite_%'"
                                        " ORDER BY name");
    while ((rc = db_step(st)) == 1) {
        rc = add_table(db, db_col_text(st, "name"), &s);
        if (rc != 0) {
            break;
        }
    }
    db_done(st);
    end_piece(&s);
    buf_fini(&s.piece);
    memcpy(ret, s.hash, PKI_HASH_BYTES);
    return rc;
}
