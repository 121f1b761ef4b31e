/*   a look, once a second -> connected to an authority -> stream "copies": says what it has -> frames, each stored as it comes
 *   the stream ends, the disk takes nothing -> again with a later look, from where it was */
#include "agent/config_cache/copies.h"

#include "base/db.h"
#include "base/log.h"
#include "wire/messages/copy_msg.h"

#include <unistd.h>

#define LOOK_MS 1000

static const struct db_migration schema[] = {
    {"0001_copies",
     "CREATE TABLE copies (node_id BLOB PRIMARY KEY NOT NULL, epoch INTEGER NOT NULL,"
     " config_version INTEGER NOT NULL, issued_at INTEGER NOT NULL, turn INTEGER NOT"
     " NULL, sealed BLOB NOT NULL) STRICT;"
     "CREATE TABLE held (id INTEGER PRIMARY KEY NOT NULL, epoch INTEGER NOT NULL,"
     " config_version INTEGER NOT NULL, all_at INTEGER NOT NULL) STRICT;"},
    {0},
};

struct copies {
    struct copies_config cfg;
    struct db *db;
    struct fabric_stream *stream;
    int64_t turn; /* of the authority's telling: what an earlier one brought may be out of date */
    int store_rc; /* of the last write */
    uv_timer_t timer;
};

void copies_delete(const char *path)
{
    static const char *const more[] = {"", DB_JOURNAL, "-shm"};
    for (size_t i = 0; i < ARRAY_SIZE(more); i++) {
        char name[4096];
        (void)snprintf(name, sizeof name, "%s%s", path, more[i]);
        (void)unlink(name);
    }
}

static int open_db(const char *path, struct db **ret, struct errmsg *em)
{
    struct db *db = NULL;
    int rc = db_open(path, DB_DURABLE, &db, em);
    rc = rc != 0 ? rc : db_migrate(db, schema, em);
    if (rc != 0) {
        db_close(db);
        return rc;
    }
    db_hurry(db, true);
    *ret = db;
    return 0;
}

/* --- what an authority tells --- */

static int64_t next_turn(struct db *db)
{
    int64_t turn = 0;
    struct db_stmt *st = db_prepare(db, "SELECT coalesce(max(turn), 0) + 1 AS turn FROM copies");
    if (db_step(st) == 1) {
        turn = db_col_int(st, "turn");
    }
    db_done(st);
    return turn;
}

static int store(struct copies *c, const struct config_copy *m)
{
    struct db_stmt *st = db_prepare(
        c->db, "INSERT OR REPLACE INTO copies (node_id, epoch, config_version, issued_at, turn,"
               " sealed) VALUES (?, ?, ?, ?, ?, ?)");
    db_bind_blob(st, blob_of(m->node_id.b, sizeof m->node_id.b));
    db_bind_int(st, (int64_t)m->epoch);
    db_bind_int(st, (int64_t)m->config_version);
    db_bind_int(st, m->issued_at_ms);
    db_bind_int(st, c->turn);
    db_bind_blob(st, m->sealed);
    return db_run(st);
}

static int store_held(struct copies *c, const struct config_copy *m)
{
    struct db_stmt *st = db_prepare(c->db, "INSERT OR REPLACE INTO held (id, epoch, config_version,"
                                           " all_at) VALUES (1, ?, ?, ?)");
    db_bind_int(st, (int64_t)m->epoch);
    db_bind_int(st, (int64_t)m->config_version);
    db_bind_int(st, m->issued_at_ms);
    int rc = db_run(st);
    if (rc == 0 && m->all) {
        st = db_prepare(c->db, "DELETE FROM copies WHERE turn <> ?");
        db_bind_int(st, c->turn);
        rc = db_run(st);
    }
    c->turn++;
    return rc;
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    static struct log_limit limit;
    struct copies *c = data;
    struct config_copy m;
    int rc = msg_decode(&config_copy_desc, MSG_LENIENT, frame, &m);
    rc = rc != 0 ? rc : uuid_is_nil(&m.node_id) ? store_held(c, &m) : store(c, &m);
    c->store_rc = rc;
    if (rc != 0) {
        if (log_allow(&limit, 1)) {
            log_warn(LOG_AGENT, "cannot cache the configurations of other nodes",
                     "error=%s next=\"free disk space; the node retries automatically\"",
                     err_slug(rc));
        }
        c->stream = NULL;
        fabric_stream_reset(s, rc);
    }
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    struct copies *c = data;
    (void)s;
    (void)rc;
    c->stream = NULL;
}

static const struct fabric_stream_vtab vtab = {.frame = on_frame, .closed = on_closed};

static void ask(struct copies *c, const struct uuid *authority)
{
    const struct fabric_stream_to to = {.node_id = *authority, .service = "copies", .prompt = true};
    struct copies_held held = {.epoch = 0};
    struct buf frame;
    struct db_stmt *st = db_prepare(c->db, "SELECT epoch, config_version, all_at FROM held");
    if (db_step(st) == 1) {
        held = (struct copies_held){.epoch = (uint64_t)db_col_int(st, "epoch"),
                                    .config_version = (uint64_t)db_col_int(st, "config_version"),
                                    .all_at_ms = db_col_int(st, "all_at")};
    }
    db_done(st);
    c->turn = next_turn(c->db);
    buf_init(&frame, 128);
    msg_encode(&copies_held_desc, &held, &frame);
    if (fabric_stream_open(c->cfg.fabric, &to, &vtab, c, &c->stream) == 0) {
        (void)fabric_stream_send(c->stream, buf_blob(&frame));
    }
    buf_fini(&frame);
}

static void on_timer(uv_timer_t *t)
{
    struct copies *c = t->data;
    struct uuid authority;
    if (c->stream == NULL && c->cfg.authority(c->cfg.data, &authority)) {
        ask(c, &authority);
    }
}

/* --- what nodes ask --- */

void copies_answer(struct copies *c, struct fabric_request *rq, struct blob body)
{
    const struct uuid *who = &fabric_request_peer(rq)->identity.node_id;
    struct copy_ask held;
    struct buf answer;
    int rc = msg_decode(&copy_ask_desc, MSG_LENIENT, body, &held);
    if (rc != 0) {
        fabric_answer(rq, rc, blob_of(NULL, 0));
        return;
    }
    buf_init(&answer, RPC_FRAME_MAX);
    struct db_stmt *st = db_prepare(
        c->db,
        "SELECT sealed FROM copies WHERE node_id = ? AND (epoch, config_version, issued_at) >"
        " (?, ?, ?)");
    db_bind_blob(st, blob_of(who->b, sizeof who->b));
    db_bind_int(st, (int64_t)held.epoch);
    db_bind_int(st, (int64_t)held.config_version);
    db_bind_int(st, held.issued_at_ms);
    rc = db_step(st);
    const struct copy_answer msg = {.sealed = rc == 1 ? db_col_blob(st, "sealed")
                                                      : blob_of(NULL, 0)};
    msg_encode(&copy_answer_desc, &msg, &answer);
    db_done(st);
    fabric_answer(rq, rc < 0 ? rc : answer.err, buf_blob(&answer));
    buf_fini(&answer);
}

void copies_counts(struct copies *c, uint64_t *ret_count, uint64_t *ret_version)
{
    struct db_stmt *st = db_prepare(c->db, "SELECT (SELECT count(*) FROM copies) AS n, (SELECT"
                                           " config_version FROM held) AS version");
    if (db_step(st) == 1) {
        *ret_count = (uint64_t)db_col_int(st, "n");
        *ret_version = (uint64_t)db_col_int(st, "version");
    }
    db_done(st);
}

int copies_error(const struct copies *c)
{
    return c->store_rc;
}

/* --- open and close --- */

int copies_open(const struct copies_config *cfg, struct copies **ret, struct errmsg *em)
{
    struct db *db;
    int rc = open_db(cfg->path, &db, em);
    if (rc == -ERR_CORRUPT || rc == -ERR_SCHEMA) {
        copies_delete(cfg->path);
        rc = open_db(cfg->path, &db, em);
    }
    if (rc != 0) {
        return rc;
    }
    struct copies *c = xcalloc(1, sizeof *c);
    *c = (struct copies){.cfg = *cfg, .db = db};
    CHECK(uv_timer_init(cfg->loop, &c->timer) == 0 &&
          uv_timer_start(&c->timer, on_timer, 0, LOOK_MS) == 0);
    c->timer.data = c;
    *ret = c;
    return 0;
}

static void on_timer_closed(uv_handle_t *h)
{
    free(h->data);
}

void copies_close(struct copies *c)
{
    if (c->stream != NULL) {
        fabric_stream_reset(c->stream, -ERR_CANCELED);
    }
    db_close(c->db);
    uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}
