/* Audit feeds. A row holds the receiver and the cursor, so that a new leader continues where the last one stopped. */
#include "authority/nouns/operations/feed.h"

#include "authority/state/command.h"
#include "authority/state/query_list.h"
#include "wire/http/feed_options.h"

#define BEHIND "(SELECT max(seq) FROM cluster_audit_events) - f.sent_seq AS behind"
#define FEED_COLUMNS                                                                              \
    "SELECT f.id, f.cluster_id, f.name, f.url, CASE WHEN f.last_error IS NOT NULL THEN 'failing'" \
    " WHEN f.sent_at IS NULL THEN 'pending' ELSE 'active' END AS state, f.sent_seq, " BEHIND ","  \
    " f.last_error, f.sent_at, f.failing_since_at, f.credential_ref, f.ca IS NOT NULL AS own_ca," \
    " f.local_allowed, f.created_by_user_id, f.created_at"
#define FSM_SQL_FEED_30 FEED_COLUMNS " FROM audit_feeds f"
#define FSM_SQL_FEED FEED_COLUMNS ", f.framing, f.token_ref, f.token_header FROM audit_feeds f"
#define BASE64_AND_SPACE "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/= "

static int put_feed_doc(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_FEED_OPTIONS ? FSM_SQL_FEED " WHERE f.id = ?"
                                                         : FSM_SQL_FEED_30 " WHERE f.id = ?",
                       id);
}

static int audit_feed_event(struct fsm_ctx *x, const char *event, const char *id)
{
    struct fsm_json j;
    struct db_stmt *st = fsm_select(x->db, "SELECT * FROM audit_feeds WHERE id = ?", id);
    fsm_json_begin(&j);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        fsm_json_text(&j, "url", db_col_text(st, "url"));
        fsm_json_int(&j, "sent_seq", db_col_int(st, "sent_seq"));
    }
    if (rc == 1 && x->v->level >= LEVEL_FEED_OPTIONS && !db_col_is_null(st, "token_ref")) {
        fsm_json_text(&j, "token_ref", db_col_text(st, "token_ref"));
    }
    db_done(st);
    const struct fsm_audit a = {.event = event, .subject_type = "feed", .subject_id = id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* The prefix keeps an administrator from obtaining signatures made with a resource's password, which could be guessed offline. */
static bool is_feed_secret(struct blob reference)
{
    struct blob name;
    return feed_secret_has_prefix(reference, FEED_SECRET_PREFIX, &name);
}

static bool is_ca_list(struct blob ca)
{
    for (size_t i = 0; i < ca.len; i++) {
        if (strchr(BASE64_AND_SPACE, ca.data[i]) == NULL) {
            return false;
        }
    }
    return true;
}

static int check_feed_options(struct fsm_ctx *x, const struct feed_create *b,
                              const struct feed_url *url)
{
    struct errmsg em = ERRMSG_INIT;
    struct feed_token token;
    enum feed_framing framing;
    if (feed_framing_parse(b->framing, url, &framing, &em) != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_framing_invalid), "%s", em.text);
    }
    if (feed_token_parse(b->token_ref, b->token_header, url, &token, &em) != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_token_invalid), "%s", em.text);
    }
    return 0;
}

/* The releases of level 30 refuse a RELP URL as invalid, so this one does too. */
static int parse_feed_url(const struct fsm_ctx *x, struct blob text, struct feed_url *ret,
                          struct errmsg *em)
{
    const int rc = feed_url_parse(text, ret, em);
    return rc == 0 && feed_is_relp(ret) && x->v->level < LEVEL_RELP
               ? errmsg_set(em, -ERR_INVALID, FSM_LEVEL_TEXT, x->v->level, "RELP", LEVEL_RELP)
               : rc;
}

static int check_receiver(struct fsm_ctx *x, const struct feed_create *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct feed_url url;
    if (parse_feed_url(x, b->url, &url, &em) != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_url_invalid), "%s", em.text);
    }
    if (url.loopback && !b->local_allowed) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_receiver_is_local),
                          "a receiver on an authority's own host needs --allow-local on");
    }
    if (b->credential_ref.len > 0 && (feed_is_syslog(&url) || !is_feed_secret(b->credential_ref))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_credential_invalid),
                          "only a webhook can have a credential, which must have the form "
                          "file:" FEED_SECRET_PREFIX "NAME");
    }
    if (b->ca.len > 0 && (!feed_uses_tls(&url) || !is_ca_list(b->ca))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_ca_invalid),
                          "a CA needs a receiver that uses TLS, and must be a list of Base64 "
                          "certificates");
    }
    return check_feed_options(x, b, &url);
}

static int check_name(struct fsm_ctx *x, struct blob name)
{
    int64_t count = 0;
    if (!text_is_name((const char *)name.data, name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(feed_name_invalid),
            "a feed name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM audit_feeds WHERE name = ?");
    db_bind_opt(st, name);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN, WHY_NEW(feed_name_taken),
                          "audit feed %.*s already exists", (int)name.len, (const char *)name.data);
    }
    rc = rc < 0 ? rc : fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM audit_feeds"), &count);
    if (rc >= 0 && count >= FEEDS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(feed_limit_reached),
                          "the limit of %d audit feeds is reached; delete one first", FEEDS_MAX);
    }
    return rc < 0 ? rc : 0;
}

static int check_cursor(struct fsm_ctx *x, uint64_t seq)
{
    return seq <= x->v->audit_seq
               ? 0
               : fsm_refuse(x, -ERR_INVALID, WHY_NEW(feed_cursor_invalid),
                            "the audit log has no event %llu yet; its last event is %llu",
                            (unsigned long long)seq, (unsigned long long)x->v->audit_seq);
}

COMMAND(feed_create, IN_CLUSTER, WIDENS,
        .asked = {ASKED(feed_create, feed, create, FRESH(feed_id), TEXT(name, "name"),
                        TEXT(url, "url"), TEXT(credential_ref, "credential_ref"), TEXT(ca, "ca"),
                        NUMBER(after_seq, "after"), FLAG(local_allowed, "local_allowed"),
                        TEXT(framing, "framing", .since = LEVEL_FEED_OPTIONS),
                        TEXT(token_ref, "token_ref", .since = LEVEL_FEED_OPTIONS),
                        TEXT(token_header, "token_header", .since = LEVEL_FEED_OPTIONS))});

static int store_feed_options(struct fsm_ctx *x, const struct feed_create *b, const char *id)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE audit_feeds SET framing = ?2, token_ref = ?3, token_header = ?4 WHERE id = ?1", id);
    db_bind_opt(st, b->framing);
    db_bind_opt(st, b->token_ref);
    db_bind_opt(st, b->token_header);
    return db_run(st);
}

int fsm_feed_create(struct fsm_ctx *x, const struct feed_create *b)
{
    char id[UUID_TEXT_MAX];
    int rc = check_name(x, b->name);
    rc = rc != 0 ? rc : check_receiver(x, b);
    rc = rc != 0 ? rc : check_cursor(x, b->after_seq);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO audit_feeds (id, cluster_id, name, url, credential_ref, ca, local_allowed,"
        " sent_seq, created_by_user_id, created_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
        fsm_id(&b->feed_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_opt(st, b->name);
    db_bind_opt(st, b->url);
    db_bind_opt(st, b->credential_ref);
    db_bind_opt(st, b->ca);
    db_bind_int(st, b->local_allowed);
    db_bind_int(st, (int64_t)b->after_seq);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0 && x->v->level >= LEVEL_FEED_OPTIONS) {
        rc = store_feed_options(x, b, id);
    }
    rc = rc != 0 ? rc : audit_feed_event(x, "feed_created", id);
    return rc != 0 ? rc : put_feed_doc(x, id);
}

static int check_exists(struct fsm_ctx *x, const char *id)
{
    const int rc = fsm_exists(fsm_select(x->db, "SELECT 1 FROM audit_feeds WHERE id = ?", id));
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(feed_not_found),
                          "there is no audit feed %s: see `rap feed list`", id);
    }
    return rc < 0 ? rc : 0;
}

/* Deleting a feed weakens a safeguard. */
COMMAND(feed_delete, IN_CLUSTER, WIDENS,
        .asked = {ASKED(feed_delete, feed, delete, AT(feed_id, feeds))});

int fsm_feed_delete(struct fsm_ctx *x, const struct feed_delete *b)
{
    char id[UUID_TEXT_MAX];
    int rc = check_exists(x, fsm_id(&b->feed_id, id));
    rc = rc != 0 ? rc : audit_feed_event(x, "feed_deleted", id);
    rc = rc != 0 ? rc : put_feed_doc(x, id);
    return rc != 0 ? rc : db_run(fsm_select(x->db, "DELETE FROM audit_feeds WHERE id = ?", id));
}

COMMAND_OF_NOBODY(feed_progress);

/* The cursor moves back when the leader repeats events after a failure. */
int fsm_feed_progress(struct fsm_ctx *x, const struct feed_progress *b)
{
    char id[UUID_TEXT_MAX];
    int rc = check_exists(x, fsm_id(&b->feed_id, id));
    rc = rc != 0 ? rc : check_cursor(x, b->sent_seq);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE audit_feeds SET sent_at = iif(?2 > sent_seq, ?4, sent_at), sent_seq = ?2,"
        " last_error = ?3, failing_since_at = iif(?3 IS NULL, NULL, coalesce(failing_since_at, ?4))"
        " WHERE id = ?1",
        id);
    db_bind_int(st, (int64_t)b->sent_seq);
    db_bind_opt(st, b->error);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    return rc != 0 ? rc : fsm_doc_put(x, "SELECT id FROM audit_feeds WHERE id = ?", id);
}

int fsm_feeds_warn_of_split(struct fsm_ctx *x)
{
    const int rc = x->v->level < LEVEL_AUDIT_FEEDS
                       ? 0
                       : fsm_exists(db_prepare(x->db, "SELECT 1 FROM audit_feeds LIMIT 1"));
    if (rc <= 0) {
        return rc;
    }
    fsm_warn(x, "the audit feeds of this cluster do not receive the events of the new cluster. "
                "Run `rap feed create` there");
    return 0;
}

static void read_feed_options(struct db_stmt *st, struct audit_feed *feed)
{
    text_copy(feed->framing, sizeof feed->framing, blob_str(db_col_text(st, "framing")));
    text_copy(feed->token, sizeof feed->token, blob_str(db_col_text(st, "token_ref")));
    text_copy(feed->token_header, sizeof feed->token_header,
              blob_str(db_col_text(st, "token_header")));
}

/* The time of the oldest unsent event is that of its segment if the event is archived. */
size_t feeds_read(struct fsm *f, struct audit_feed ret[FEEDS_MAX])
{
    size_t count = 0;
    struct db_stmt *st = db_prepare(
        fsm_db(f),
        "SELECT f.*, " BEHIND ", max(f.created_at, coalesce((SELECT created_at FROM"
        " cluster_audit_events WHERE seq = f.sent_seq + 1), (SELECT first_at FROM audit_segments"
        " WHERE number = f.sent_seq / ?1 + 1))) AS unsent_at FROM audit_feeds f ORDER BY f.id");
    db_bind_int(st, HISTORY_PART);
    while (count < FEEDS_MAX && db_step(st) == 1) {
        struct audit_feed *feed = &ret[count];
        const bool failing = !db_col_is_null(st, "failing_since_at");
        *feed = (struct audit_feed){.sent_seq = (uint64_t)db_col_int(st, "sent_seq")};
        feed->behind = (uint64_t)db_col_int(st, "behind");
        feed->waiting_since_ms = db_col_int(st, failing ? "failing_since_at" : "unsent_at");
        feed->local_allowed = db_col_int(st, "local_allowed") != 0;
        text_copy(feed->name, sizeof feed->name, blob_str(db_col_text(st, "name")));
        text_copy(feed->url, sizeof feed->url, blob_str(db_col_text(st, "url")));
        text_copy(feed->credential, sizeof feed->credential,
                  blob_str(db_col_text(st, "credential_ref")));
        text_copy(feed->ca, sizeof feed->ca, blob_str(db_col_text(st, "ca")));
        text_copy(feed->error, sizeof feed->error, blob_str(db_col_text(st, "last_error")));
        read_feed_options(st, feed);
        count += uuid_parse(db_col_text(st, "id"), &feed->id) == 0;
    }
    db_done(st);
    return count;
}

ROWS(feeds,
     .find = {.noun = "audit feed",
              .reason = "feed_not_found",
              .list = "rap feed list",
              QUERY_IDS("audit_feeds", "id"),
              .by_name = "SELECT id FROM audit_feeds WHERE name = ?",
              .names = "SELECT name FROM audit_feeds"},
     .said = {.by_name = "SELECT id FROM audit_feeds WHERE name = ?1",
              .by_part = PART_OF("audit_feeds", "id")},
     .list = &query_named_list, .query = {{.all = FSM_SQL_FEED}});
