/* Making the schema takes longer than a hundred entries, and tests have replicas without number begin with the
 * same one and raise it over the same few rows. Programs linked with --wrap for the two functions of
 * fsm_schema.c run the migrations once, and who holds the very same bytes before them gets a copy of what they
 * came to. Of every fourth state a second replica runs them too, so that a migration that does not always do
 * the same shows itself. */
#include "authority/state/fsm_impl.h"

#include <pthread.h>

#define KEPT 64

int __real_fsm_schema_new(const struct db_migration *schema, struct db **ret, struct errmsg *em);
int __wrap_fsm_schema_new(const struct db_migration *schema, struct db **ret, struct errmsg *em);
int __real_fsm_schema_raise(struct fsm_ctx *x, unsigned to, struct errmsg *em);
int __wrap_fsm_schema_raise(struct fsm_ctx *x, unsigned to, struct errmsg *em);

struct pages {
    uint8_t *data; /* SQLite's */
    size_t len;
};

struct raised {
    const struct db_migration *schema; /* NULL: nothing here */
    unsigned to;
    struct pages before, after;
    struct buf changes, old; /* as fsm_track.c records them */
    struct db *copy;         /* of after; NULL: another replica has to come to the same first */
};

static struct {
    pthread_mutex_t lock; /* some tests have a thread for each authority */
    const char *first;    /* the migration that made it: */
    struct db *empty;
    struct raised items[KEPT];
    size_t next;
} kept = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* To the last byte, for an image tells it all. */
static void copy(struct db *from, struct db *to)
{
    struct errmsg em = ERRMSG_INIT;
    char set_cookie[64];
    int64_t cookie = 0;
    CHECK(fsm_one_int(db_prepare(from, "PRAGMA schema_version"), &cookie) == 1);
    (void)snprintf(set_cookie, sizeof set_cookie, "PRAGMA schema_version=%lld", (long long)cookie);
    CHECK(fsm_copy_pages(from, to, &em) == 0);
    CHECK(db_exec(to, set_cookie, &em) == 0);
}

int __wrap_fsm_schema_new(const struct db_migration *schema, struct db **ret, struct errmsg *em)
{
    int rc = 0;
    pthread_mutex_lock(&kept.lock);
    if (kept.first != schema[0].sql) {
        db_close(kept.empty);
        kept.empty = NULL;
        rc = __real_fsm_schema_new(schema, &kept.empty, em);
        kept.first = rc == 0 ? schema[0].sql : NULL;
    }
    rc = rc != 0 ? rc : fsm_db_open(ret, em);
    if (rc == 0) {
        copy(kept.empty, *ret);
    }
    pthread_mutex_unlock(&kept.lock);
    return rc;
}

/* --- over rows --- */

static struct pages pages_of(struct db *db)
{
    sqlite3_int64 len = 0;
    uint8_t *data = sqlite3_serialize(db_handle(db), "main", &len, 0);
    CHECK(data != NULL && len > 0);
    return (struct pages){data, (size_t)len};
}

static bool same(struct pages a, struct pages b)
{
    return a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

static void forget(struct raised *r)
{
    db_close(r->copy);
    sqlite3_free(r->before.data);
    sqlite3_free(r->after.data);
    buf_fini(&r->changes);
    buf_fini(&r->old);
    *r = (struct raised){.schema = NULL};
}

/* done: one that came to these bytes, not from them. */
static struct raised *find(const struct fsm *f, unsigned to, struct pages now, bool done)
{
    for (size_t i = 0; i < KEPT; i++) {
        struct raised *r = &kept.items[i];
        if (r->schema == f->schema && r->to == to && same(now, done ? r->after : r->before)) {
            return r;
        }
    }
    return NULL;
}

static void make_copy(struct raised *r)
{
    struct errmsg em = ERRMSG_INIT;
    uint8_t *bytes = sqlite3_malloc64(r->after.len);
    CHECK(bytes != NULL);
    memcpy(bytes, r->after.data, r->after.len);
    CHECK(fsm_copy_open(bytes, r->after.len, &r->copy, &em) == 0);
}

static void keep(const struct fsm *f, unsigned to, struct pages before)
{
    struct raised *r = &kept.items[kept.next++ % KEPT];
    bool done_twice = f->digest[0] % 4 == 0;
    forget(r);
    *r = (struct raised){.schema = f->schema, .to = to, .before = before, .after = pages_of(f->db)};
    buf_init(&r->changes, FSM_CHANGES_MAX);
    buf_init(&r->old, FSM_CHANGES_MAX);
    buf_add(&r->changes, f->changes.data, f->changes.len);
    buf_add(&r->old, f->before.data, f->before.len);
    if (!done_twice) {
        make_copy(r);
    }
}

/* Another replica did it too. Unless it came to the same, each does it for itself. */
static void compare(struct raised *r, const struct fsm *f)
{
    struct pages after = pages_of(f->db);
    bool equal = same(after, r->after) &&
                 blob_equal(buf_blob(&f->changes), buf_blob(&r->changes)) &&
                 blob_equal(buf_blob(&f->before), buf_blob(&r->old));
    sqlite3_free(after.data);
    if (equal) {
        make_copy(r);
    } else {
        forget(r);
    }
}

static int raise_or_copy(struct fsm_ctx *x, unsigned to, struct errmsg *em)
{
    struct fsm *f = x->f;
    struct pages now = pages_of(f->db);
    /* The second attempt at an entry has savepoints. What was copied in the first is still there. */
    struct raised *r = find(f, to, now, x->savepoints);
    int rc = 0;
    if (r != NULL && r->copy != NULL) {
        if (!x->savepoints) {
            CHECK(db_commit(f->db) == 0); /* nothing was written yet */
            copy(r->copy, f->db);
            CHECK(db_begin(f->db) == 0);
        }
        buf_add(&f->changes, r->changes.data, r->changes.len);
        buf_add(&f->before, r->old.data, r->old.len);
    } else {
        rc = __real_fsm_schema_raise(x, to, em);
        if (rc == 0 && !x->savepoints && r == NULL) {
            keep(f, to, now);
            return 0;
        }
        if (rc == 0 && !x->savepoints) {
            compare(r, f);
        }
    }
    sqlite3_free(now.data);
    return rc;
}

int __wrap_fsm_schema_raise(struct fsm_ctx *x, unsigned to, struct errmsg *em)
{
    if (x->dry || x->f->changes.len != 0) {
        return __real_fsm_schema_raise(x, to, em);
    }
    pthread_mutex_lock(&kept.lock);
    int rc = raise_or_copy(x, to, em);
    pthread_mutex_unlock(&kept.lock);
    return rc;
}
