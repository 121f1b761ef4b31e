/* Releases: every authority checks for itself that those whom the owner named have signed what comes in. Nothing of a release
 * ever changes but its channel, whether it is blocked, and who has signed it. Its files are no state: nodes keep them (node/update/updates.c). */
#include "authority/nouns/deployment/release.h"

#include "authority/nouns/deployment/component_release.h"
#include "authority/nouns/deployment/channel.h"
#include "authority/nouns/deployment/release_check.h"
#include "authority/nouns/trust/trust.h"
#include "authority/state/command.h"
#include "pki/release.h"

#define FSM_SQL_RELEASE                                                                       \
    "SELECT r.id, r.cluster_id, r.version, r.number, r.floor, r.systems, r.channel, r.blocked," \
    " r.created_at FROM releases r"
#define FSM_SQL_RELEASE_(more)                                                                     \
    "SELECT r.id, r.cluster_id, r.version, coalesce(r.component, 'node') AS component,"       \
    " coalesce(r.component_number, r.number) AS number, r.floor, r.systems, substr(r.channel," \
    " instr(r.channel, '@') + 1) AS channel, r.blocked, r.created_at" more " FROM releases r"
#define FSM_SQL_RELEASE_30 FSM_SQL_RELEASE_("")
#define FSM_SQL_RELEASE_31 FSM_SQL_RELEASE_(", r.preflight_command, r.migrate_command")
#define FSM_SQL_RELEASE_KEYS                                                                  \
    "SELECT k.cluster_id AS id, k.cluster_id, k.seq, k.need, k.keys, k.named_at FROM release_keys k"

/* --- who may sign --- */

static int read_keys(struct fsm_ctx *x, struct blob signed_keys, struct release_keys *ret)
{
    uint8_t root[PKI_KEY_BYTES];
    struct uuid cluster;
    struct errmsg em = ERRMSG_INIT;
    CHECK(uuid_parse(x->cluster_id, &cluster) == 0);
    int rc = fsm_root_key(x, root);
    rc = rc != 0 ? rc : release_keys_verify(signed_keys, root, &cluster, ret, &em);
    return rc != 0 && em.text[0] != '\0'
               ? fsm_refuse(x, rc, WHY(release_keys_invalid, em.old), "%s", em.text)
               : rc;
}

/* Returns 1 if the stored list has the same content and another signature, as after a root rotation. */
static int is_signed_by_new_root(struct fsm_ctx *x, struct blob signed_keys)
{
    struct signed_release_keys stored, given;
    struct db_stmt *st = db_prepare(x->db, "SELECT signed FROM release_keys");
    int rc = db_step(st);
    if (rc == 1) {
        rc = msg_decode(&signed_release_keys_desc, MSG_LENIENT, db_col_blob(st, "signed"),
                        &stored) == 0 &&
             msg_decode(&signed_release_keys_desc, MSG_LENIENT, signed_keys, &given) == 0 &&
             blob_equal(stored.keys, given.keys) && !blob_equal(stored.signature, given.signature);
    }
    db_done(st);
    return rc;
}

COMMAND(release_trust, IN_CLUSTER, WIDENS, .alone = ALONE_ANYBODY,
        .asked = {ASKED(release_trust, release, trust, HEX(keys, "keys"))});

int fsm_release_trust(struct fsm_ctx *x, const struct release_trust *b)
{
    struct release_keys k = {.seq = 0};
    struct mp_reader r;
    struct buf json;
    int64_t seq = 0;
    int rc = read_keys(x, b->keys, &k);
    rc = rc != 0 ? rc
                 : fsm_one_int(db_prepare(x->db, "SELECT coalesce(max(seq), 0) FROM release_keys"),
                               &seq);
    if (rc < 0) {
        return rc;
    }
    const int resigned = x->v->level >= LEVEL_30 ? is_signed_by_new_root(x, b->keys) : 0;
    if (resigned < 0) {
        return resigned;
    }
    if (k.seq != (uint64_t)seq + 1 && resigned == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(release_keys_stale),
                          "this list of release keys was already applied or has been superseded");
    }
    x->actor_kind = blob_str(ACTOR_OWNER); /* whoever typed it */
    buf_init(&json, 1024);
    mp_reader_init(&r, k.keys.raw);
    for (uint32_t i = 0; i < k.keys.count; i++) {
        char hex[2 * PKI_KEY_BYTES + 1];
        buf_addf(&json, "%s\"%s\"", i == 0 ? "[" : ",",
                 fsm_hex(mp_get_bin(&r, PKI_KEY_BYTES), hex));
    }
    buf_add_str(&json, k.keys.count == 0 ? "[]" : "]");
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO release_keys (cluster_id, seq, need, keys, signed, named_at) VALUES (?,"
               " ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET seq = excluded.seq, need ="
               " excluded.need, keys = excluded.keys, signed = excluded.signed, named_at ="
               " excluded.named_at");
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, (int64_t)k.seq);
    db_bind_int(st, (int64_t)k.need);
    db_bind_text(st, buf_cstr(&json));
    db_bind_blob(st, b->keys);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc
                 : fsm_audit_simple(x, "release_keys_named", "cluster", x->cluster_id, "keys",
                                    buf_blob(&json));
    buf_fini(&json);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        fsm_release_warn_unsigned(x);
    }
    return rc != 0 ? rc
                   : fsm_doc_put(x, FSM_SQL_RELEASE_KEYS " WHERE k.cluster_id = ?", x->cluster_id);
}

/* --- what there is --- */

int fsm_release_answer(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_30 ? FSM_SQL_RELEASE_30 " WHERE r.id = ?"
                                               : FSM_SQL_RELEASE " WHERE r.id = ?",
                       id);
}

static int read_release(struct fsm_ctx *x, struct blob in, struct release_manifest *ret)
{
    struct release_keys k = {.need = 0};
    struct errmsg em = ERRMSG_INIT;
    struct db_stmt *st = db_prepare(x->db, "SELECT signed FROM release_keys");
    int rc = db_step(st);
    if (rc == 1) {
        rc = read_keys(x, db_col_blob(st, "signed"), &k);
        rc = rc != 0 ? rc : release_verify(in, &k, ret, &em);
    } else if (rc == 0) {
        rc = errmsg_set_old(&em, -ERR_DENIED, OLD_TEXT(release_read_release_1),
                            "the owner has not configured any release signing keys");
    }
    db_done(st);
    return rc != 0 && em.text[0] != '\0'
               ? fsm_refuse(x, rc, WHY(release_verification_failed, em.old), "%s", em.text)
               : rc;
}

static int refuse_if_blocked(struct fsm_ctx *x, const struct release_manifest *m)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM pruned_releases WHERE blocked AND (version = ? OR number = ?)");
    db_bind_textn(st, (const char *)m->version.data, m->version.len);
    db_bind_int(st, (int64_t)m->number);
    const int rc = fsm_exists(st);
    return rc == 1 ? fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(release_was_blocked),
                                "release %.*s was blocked and cannot be added again",
                                (int)m->version.len, (const char *)m->version.data)
                   : rc;
}

static int check_new(struct fsm_ctx *x, const struct release_manifest *m)
{
    int64_t floor = 0;
    if (x->v->level >= LEVEL_30 && release_version_is_reserved(m->version)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(release_version_reserved),
                          "a release cannot be named %.*s, because commands use that word",
                          (int)m->version.len, (const char *)m->version.data);
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM releases WHERE version = ?1 OR number = ?2");
    if (m->number > INT64_MAX || m->floor > m->number ||
        !blob_equal(m->component, blob_str(RELEASE_OF_NODE)) ||
        (x->v->level >= LEVEL_30 && memchr(m->version.data, '@', m->version.len) != NULL)) {
        db_done(st);
        return fsm_refuse(x, -ERR_INVALID, WHY(release_manifest_invalid),
                          "the release manifest is invalid");
    }
    db_bind_textn(st, (const char *)m->version.data, m->version.len);
    db_bind_int(st, (int64_t)m->number);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(
            x, -ERR_EXISTS,
            WHY(release_already_exists, (int)m->version.len, (const char *)m->version.data),
            "release %.*s, or another release with the same number, already exists and cannot be "
            "changed",
            (int)m->version.len, (const char *)m->version.data);
    }
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = refuse_if_blocked(x, m);
    }
    const char *highest_floor = x->v->level >= LEVEL_30
                                    ? "SELECT coalesce(max(floor), 0) FROM (SELECT floor FROM"
                                      " releases UNION ALL SELECT floor FROM pruned_releases)"
                                    : "SELECT coalesce(max(floor), 0) FROM releases";
    rc = rc < 0 ? rc : fsm_one_int(db_prepare(x->db, highest_floor), &floor);
    if (rc < 0) {
        return rc;
    }
    if ((int64_t)m->number < floor) {
        return fsm_refuse(
            x, -ERR_ROLLBACK,
            WHY(release_too_old, (int)m->version.len, (const char *)m->version.data),
            "release %.*s is older than the minimum version that a newer release allows",
            (int)m->version.len, (const char *)m->version.data);
    }
    return 0;
}

#define UNUSED_RELEASES                                                                    \
    "SELECT id FROM releases WHERE number > 0 AND channel IS NULL AND id NOT IN (SELECT"   \
    " release_id FROM node_releases WHERE release_id IS NOT NULL UNION SELECT before_id FROM"         \
    " node_releases WHERE before_id IS NOT NULL UNION SELECT release_id FROM rollouts"     \
    " WHERE release_id IS NOT NULL AND status <> 'ended' UNION SELECT before_id FROM"      \
    " rollouts WHERE before_id IS NOT NULL AND status <> 'ended')"                         \
    " ORDER BY number DESC, id LIMIT 100 OFFSET 16"

/* Room is made by the oldest that is nobody's. */
static int make_room(struct fsm_ctx *x)
{
    int64_t count = 0;
    int rc = 0;
    if (x->v->level >= LEVEL_30) {
        rc = fsm_each(x, db_prepare(x->db, UNUSED_RELEASES),
                      "INSERT INTO pruned_releases (number, cluster_id, version, floor,"
                      " blocked) SELECT number, cluster_id, version, floor, blocked FROM releases"
                      " WHERE id = ? AND (blocked OR floor > 0) ON CONFLICT DO UPDATE SET"
                      " floor = max(floor, excluded.floor), version = excluded.version,"
                      " blocked = excluded.blocked");
    }
    if (rc == 0) {
        rc = fsm_each(x, db_prepare(x->db, UNUSED_RELEASES), "DELETE FROM releases WHERE id = ?");
    }
    rc = rc != 0 ? rc
                 : fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM releases WHERE number > 0"),
                               &count);
    return rc < 0 ? rc
           : count < RELEASES_MAX
               ? 0
               : fsm_refuse(x, -ERR_TOO_LARGE, WHY(release_limit_reached, RELEASES_MAX),
                            "the limit of %d releases is reached, and all of them are in use",
                            RELEASES_MAX);
}

/* Returns 1 if `release` may replace a stored release. The same manifest may have other signatures, because the owner
 * may have registered other keys since. From level 30 the signatures may be the same, because adding a release again
 * repairs its files, and the manifest may add programs for more systems. */
static int find_replaceable(struct fsm_ctx *x, struct blob release, uint64_t number,
                            char ret_id[UUID_TEXT_MAX])
{
    struct signed_release had, now;
    struct release_manifest old, m;
    struct db_stmt *st = db_prepare(x->db, "SELECT id, signed FROM releases WHERE number = ?");
    db_bind_int(st, (int64_t)number);
    int rc = db_step(st);
    if (rc == 1) {
        const struct blob stored = db_col_blob(st, "signed");
        (void)snprintf(ret_id, UUID_TEXT_MAX, "%s", db_col_text(st, "id"));
        rc = release_read(stored, &had, &old, NULL) == 0 &&
             release_read(release, &now, &m, NULL) == 0 &&
             (x->v->level >= LEVEL_30
                  ? blob_equal(had.manifest, now.manifest) || release_extends(&m, &old)
                  : blob_equal(had.manifest, now.manifest) && !blob_equal(stored, release));
    }
    db_done(st);
    return rc;
}

/* Initializes ret with a JSON array. */
static void list_systems(const struct release_manifest *m, struct buf *ret)
{
    struct mp_reader r;
    buf_init(ret, 1024);
    mp_reader_init(&r, m->files.raw);
    for (uint32_t i = 0; i < m->files.count; i++) {
        struct release_file f;
        CHECK(msg_decode(&release_file_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &f) == 0);
        buf_addf(ret, "%s\"", i == 0 ? "[" : ",");
        for (size_t k = 0; k < f.system.len; k++) { /* a word, whatever it was signed as */
            const char c = (char)f.system.data[k];
            buf_addf(ret, "%c", c == '"' || c == '\\' ? '?' : c);
        }
        buf_add_str(ret, "\"");
    }
    buf_add_str(ret, "]");
}

static int answer_added(struct fsm_ctx *x, const char *id, const struct release_manifest *m)
{
    const int rc = fsm_audit_simple(x, "release_added", "release", id, "version", m->version);
    if (x->v->level >= LEVEL_30) {
        fsm_release_warn_systems(x, id);
    }
    return rc != 0 ? rc : fsm_release_answer(x, id);
}

static int replace_signed(struct fsm_ctx *x, const char *id, struct blob release,
                          const struct release_manifest *m)
{
    struct buf systems;
    const int64_t had_files = fsm_number(
        fsm_select(x->db, "SELECT json_array_length(systems) FROM releases WHERE id = ?", id));
    const int refused = m->files.count > had_files ? release_check_file_count(x, m) : 0;
    if (refused != 0) {
        return refused;
    }
    list_systems(m, &systems);
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE releases SET signed = ?, systems = ? WHERE id = ?");
    db_bind_blob(st, release);
    db_bind_text(st, buf_cstr(&systems));
    db_bind_text(st, id);
    const int rc = db_run(st);
    buf_fini(&systems);
    return rc != 0 ? rc : answer_added(x, id, m);
}

COMMAND(release_add, IN_CLUSTER, WIDENS,
        .asked = {ASKED(release_add, release, add, FRESH(release_id), HEX(release, "release"))});

int fsm_release_add(struct fsm_ctx *x, const struct release_add *b)
{
    struct release_manifest m;
    struct buf systems;
    char id[UUID_TEXT_MAX];
    int rc = read_release(x, b->release, &m);
    if (rc != 0) {
        return rc;
    }
    if (component_release_is(x, &m)) {
        list_systems(&m, &systems);
        rc = component_release_add(x, b, &m, buf_blob(&systems), id);
        buf_fini(&systems);
        return rc != 0 ? rc : fsm_release_answer(x, id);
    }
    rc = find_replaceable(x, b->release, m.number, id);
    if (rc == 1) {
        return replace_signed(x, id, b->release, &m);
    }
    rc = rc != 0 ? rc : check_new(x, &m);
    rc = rc != 0 ? rc : make_room(x);
    rc = rc != 0 ? rc : release_check_file_count(x, &m);
    if (rc != 0) {
        return rc;
    }
    list_systems(&m, &systems);
    struct db_stmt *st = db_prepare(x->db,
                                    "INSERT INTO releases (id, cluster_id, version, number, floor,"
                                    " systems, signed, blocked, created_at) VALUES (?, ?, ?, ?, ?,"
                                    " ?, ?, 0, ?)");
    db_bind_text(st, fsm_id(&b->release_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)m.version.data, m.version.len);
    db_bind_int(st, (int64_t)m.number);
    db_bind_int(st, (int64_t)m.floor);
    db_bind_text(st, buf_cstr(&systems));
    db_bind_blob(st, b->release);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    buf_fini(&systems);
    return rc != 0 ? rc : answer_added(x, id, &m);
}

/* --- what people say of them --- */

static int must_exist(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM releases WHERE id = ?");
    db_bind_text(st, id);
    int rc = fsm_exists(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(release_not_found, id),
                                 "there is no release %s: see `rap release list`", id)
           : rc < 0 ? rc
                    : 0;
}

COMMAND(release_channel, IN_CLUSTER, WIDENS,
        .asked = {ASKED(release_channel, release, channel, AT(release_id, releases),
                        TEXT(channel, "channel"))});

int fsm_release_channel(struct fsm_ctx *x, const struct release_channel *b)
{
    char id[UUID_TEXT_MAX];
    char channel[2 * NAME_MAX_BYTES] = "";
    bool none = blob_equal(b->channel, blob_str("none"));
    int rc = must_exist(x, fsm_id(&b->release_id, id));
    if (rc == 0 && !none && !blob_equal(b->channel, blob_str("stable")) &&
        !blob_equal(b->channel, blob_str("current")) &&
        !blob_equal(b->channel, blob_str("candidate"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(release_channel_invalid),
                          "the channel must be stable, current, candidate or none");
    }
    if (rc == 0 && !none && x->v->level >= LEVEL_30) {
        rc = fsm_channel_assign(x, id, b->channel);
        return rc != 0 ? rc : fsm_release_answer(x, id);
    }
    rc = rc != 0 ? rc : component_release_channel(x, id, b->channel, channel);
    struct db_stmt *st = db_prepare(x->db, "UPDATE releases SET channel = NULL WHERE channel = ?");
    db_bind_text(st, channel);
    rc = rc != 0 ? (db_done(st), rc) : db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "UPDATE releases SET channel = ? WHERE id = ?");
    db_bind_opt(st, none ? blob_of(NULL, 0) : blob_str(channel));
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0
             ? rc
             : fsm_audit_simple(x, "release_channel_changed", "release", id, "channel", b->channel);
    return rc != 0 ? rc : fsm_release_answer(x, id);
}

/* Nodes that were told of it, and do not run it yet, are told otherwise. */
static int call_off(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE rollouts SET status = 'halted', detail = 'the release is blocked' WHERE"
               " release_id = ? AND status IN ('running', 'paused', 'done')");
    db_bind_text(st, id);
    int rc = db_run(st);
    st = db_prepare(x->db, "DELETE FROM node_releases WHERE release_id = ? AND status IN ('told',"
                           " 'trying')");
    db_bind_text(st, id);
    return rc != 0 ? (db_done(st), rc) : db_run(st);
}

COMMAND(release_block, IN_CLUSTER, NARROWS, TAKES_AWAY,
        .asked = {ASKED(release_block, release, block, AT(release_id, releases),
                        TEXT(reason, "reason"))});

int fsm_release_block(struct fsm_ctx *x, const struct release_block *b)
{
    char id[UUID_TEXT_MAX];
    int rc = must_exist(x, fsm_id(&b->release_id, id));
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE releases SET blocked = 1, channel = NULL WHERE id = ?");
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0 ? rc : call_off(x, id);
    rc = rc != 0 ? rc : component_release_halt_rollouts(x, id);
    rc = rc != 0 ? rc : fsm_audit_simple(x, "release_blocked", "release", id, "reason", b->reason);
    return rc != 0 ? rc : fsm_release_answer(x, id);
}

ROWS(releases,
     .find = {.noun = "release",
              .reason = "release_not_found",
              .list = "rap release list",
              QUERY_IDS("releases", "id"),
              .by_name = "SELECT id FROM releases WHERE version = ?1 OR channel = ?1",
              .names = "SELECT version AS name FROM releases"},
     .said = {.by_name = "SELECT id FROM releases WHERE version = ?1 OR channel = ?1",
              .by_part = PART_OF("releases", "id")},
     .query = {{.one = FSM_SQL_RELEASE_31 " WHERE r.id = ?",
                .page = FSM_SQL_RELEASE_31 " WHERE r.id > ?1 ORDER BY r.id LIMIT ?2"}});

static int query_description(struct db *db, const struct query_args *args, struct mp_writer *w,
                             struct errmsg *em)
{
    return query_one(db, &rows_releases.find,
                     "SELECT id, version, lower(hex(signed)) AS signed FROM releases WHERE id = ?",
                     args->id == NULL ? "" : args->id, w, em);
}

ROWS(release_descriptions, .find = {.noun = "release"}, .query = {{.run = query_description}});

ROWS(release_keys,
     .find = {.noun = "list of release keys",
              .reason = "release_keys_not_found",
              .list = "rap release keys"},
     .query = {{.page = "SELECT k.cluster_id AS id, k.cluster_id, k.seq, k.need, k.keys,"
                        " k.named_at, lower(hex(k.signed)) AS signed FROM release_keys k WHERE"
                        " k.cluster_id > ?1 ORDER BY k.cluster_id LIMIT ?2"}});

bool release_version(struct db *db, uint64_t number, char *out, size_t size)
{
    struct db_stmt *st = db_prepare(db,
                                    "SELECT version FROM releases WHERE number = ? AND number > 0");
    db_bind_int(st, (int64_t)number);
    return fsm_one_text(st, out, size) == 1;
}
