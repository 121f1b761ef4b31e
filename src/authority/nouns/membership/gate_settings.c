#include "authority/nouns/membership/gate_settings.h"

#include "authority/state/command.h"
#include "base/rng.h"

#define LISTED_MAX 100
#define FIRST_ENTRY 2 /* the index of what `rap init` writes */
#define NAMED_MAX_BYTES 200 /* in a refusal */

int gate_settings_get(struct db *db, unsigned level, struct gate_settings *ret)
{
    *ret = (struct gate_settings){.enforced = false};
    if (level < LEVEL_GATE) {
        return 0;
    }
    struct db_stmt *st = db_prepare(db, "SELECT gate_key, gate_previous_key, gate_key_at,"
                                        " gate_rotating, gate_enforced FROM clusters");
    const int rc = db_step(st);
    if (rc == 1) {
        ret->key = gate_key_of(db_col_blob(st, "gate_key"));
        ret->previous = gate_key_of(db_col_blob(st, "gate_previous_key"));
        ret->key_at_ms = db_col_int(st, "gate_key_at");
        ret->rotating = db_col_int(st, "gate_rotating") != 0;
        ret->enforced = db_col_int(st, "gate_enforced") != 0;
        ret->turns_on = level >= LEVEL_GATE_BY_DEFAULT && db_col_is_null(st, "gate_enforced");
        gate_key_id(&ret->key, ret->key_id);
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    return 0;
}

struct gate_key gate_current_key(struct db *db)
{
    struct gate_key key = {.is_set = false};
    struct db_stmt *st = db_prepare(db, "SELECT gate_key FROM clusters");
    key = db_step(st) == 1 ? gate_key_of(db_col_blob(st, "gate_key")) : key;
    db_done(st);
    return key;
}

/* What may lack the current key. A node with an expired certificate must join again, and the user of a disabled client
 * device must log in again, so both get the key then. A host whose request is pending still uses its token. */
#define WAITING                                                                                     \
    "SELECT n.device_id IS NOT NULL AS rank, iif(n.device_id IS NULL, 'node ', 'client device ')"   \
    " || n.name AS what FROM nodes n WHERE n.gate_key_id IS NOT ?1 AND n.enrollment_status ="       \
    " 'enrolled' AND EXISTS (SELECT 1 FROM node_identities WHERE node_id = n.id AND"                \
    " identity_status = 'active' AND certificate_not_after > ?2) AND (n.device_id IS NULL OR"       \
    " EXISTS (SELECT 1 FROM cluster_memberships WHERE node_id = n.id AND membership_status ="       \
    " 'active')) UNION ALL SELECT 2, 'join token ' || substr(t.id, -8) FROM node_join_tokens t"     \
    " WHERE t.created_at < ?3 AND t.device_id IS NULL AND ((t.revoked_at IS NULL AND t.expires_at"  \
    " > ?2 AND t.used_count < t.max_uses) OR t.id IN (SELECT join_token_id FROM"                    \
    " node_join_requests WHERE status = 'pending'))"
#define WAITING_IN_ORDER \
    "SELECT what, count(*) OVER () AS total FROM (" WAITING ") ORDER BY rank, what"

static struct db_stmt *select_waiting(struct db *db, const char *sql, const struct gate_settings *s,
                                      int64_t now_ms)
{
    struct db_stmt *st = fsm_select(db, sql, s->key_id);
    db_bind_int(st, now_ms);
    db_bind_int(st, s->key_at_ms);
    return st;
}

bool gate_key_is_everywhere(struct db *db, const struct gate_settings *s, int64_t now_ms)
{
    return s->key.is_set && fsm_exists(select_waiting(db, WAITING, s, now_ms)) == 0;
}

bool gate_step_is_due(struct db *db, const struct gate_settings *s, int64_t now_ms)
{
    return (s->rotating || s->turns_on) && gate_key_is_everywhere(db, s, now_ms);
}

bool gate_confirmation_differs(struct db *db, const struct gate_settings *s,
                               const struct uuid *node_id, bool has_key)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(db,
                                    "SELECT 1 FROM nodes WHERE id = ? AND enrollment_status ="
                                    " 'enrolled' AND (gate_key_id IS ?) <> ?",
                                    fsm_id(node_id, id));
    db_bind_text(st, s->key_id);
    db_bind_int(st, has_key);
    return fsm_exists(st) == 1;
}

/* --- commands --- */

int fsm_gate_restored(struct fsm_ctx *x)
{
    return x->v->level < LEVEL_GATE
               ? 0
               : db_run(db_prepare(x->db, "UPDATE nodes SET gate_key_id = NULL"));
}

/* The audit event names the key by its id. */
static int change(struct fsm_ctx *x, const char *sql, const char *what, const char *key_id,
                  int64_t locked_out)
{
    int rc = db_run(db_prepare(x->db, sql));
    if (rc != 0) {
        return rc;
    }
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "gate", what);
    fsm_json_text(&j, "key_id", key_id);
    fsm_json_int(&j, "locked_out", locked_out);
    const struct fsm_audit a = {
        .event = "gate_changed", .subject_type = "cluster", .subject_id = x->cluster_id};
    rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int store_key(struct fsm_ctx *x, struct blob key)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE clusters SET gate_previous_key = gate_key, gate_key = ?, gate_key_at = ?");
    db_bind_blob(st, key);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int enforce(struct fsm_ctx *x, const struct gate_settings *s, bool force)
{
    AUTO_BUF(names, 2 * NAMED_MAX_BYTES);
    int64_t total = 0, named = 0;
    int rc;
    struct db_stmt *st = select_waiting(x->db, WAITING_IN_ORDER, s, x->now_ms);
    while ((rc = db_step(st)) == 1 &&
           names.len + strlen(db_col_text(st, "what")) < NAMED_MAX_BYTES) {
        total = db_col_int(st, "total");
        buf_addf(&names, "%s%s", named++ == 0 ? "" : ", ", db_col_text(st, "what"));
    }
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (total > named) {
        buf_addf(&names, " and %lld more", (long long)(total - named));
    }
    if (total > 0 && !force) {
        return fsm_refuse(
            x, -ERR_CONFLICT, WHY_NEW(gate_would_lock_out),
            "the gate would lock out %s: upgrade, enable and start the nodes and clients, and "
            "replace the tokens (see `rap cluster show --wide`), or add --force",
            buf_cstr(&names));
    }
    return change(x, "UPDATE clusters SET gate_enforced = 1, gate_rotating = 0", "on", s->key_id,
                  total);
}

static int rotate(struct fsm_ctx *x, const struct gate_settings *s, struct blob bytes)
{
    char id[GATE_KEY_ID_MAX + 1];
    const struct gate_key key = gate_key_of(bytes);
    if (s->rotating) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(gate_rotation_open),
                          "the last rotation of the gate key is not complete: see `rap cluster "
                          "show`, or end it with `rap cluster update --gate on`");
    }
    gate_key_id(&key, id);
    const int rc = store_key(x, bytes);
    if (rc != 0) {
        return rc;
    }
    return change(x, "UPDATE clusters SET gate_rotating = 1", "rotate", id, 0);
}

/* An earlier level cannot record "off" for a gate that has never been on, so the next one would turn it on. */
static int check_off_is_recorded(const struct prepare *p)
{
    const unsigned level = fsm_level(p->fsm);
    if (level >= LEVEL_GATE_BY_DEFAULT) {
        return 0;
    }
    struct gate_settings after_raise;
    const int rc = gate_settings_get(fsm_db(p->fsm), LEVEL_GATE_BY_DEFAULT, &after_raise);
    if (rc != 0 || !after_raise.turns_on) {
        return rc;
    }
    return errmsg_set(p->em, -ERR_UNSUPPORTED, FSM_LEVEL_TEXT, level, "keeping the gate off",
                      LEVEL_GATE_BY_DEFAULT);
}

int gate_prepare_update(struct prepare *p, void *update)
{
    struct cluster_update *b = update;
    if (blob_equal(b->gate, blob_str("off"))) {
        return check_off_is_recorded(p);
    }
    if (blob_equal(b->gate, blob_str("rotate"))) {
        uint8_t *key = prepare_memory(p, GATE_KEY_BYTES);
        rng_bytes(key, GATE_KEY_BYTES);
        b->gate_key = blob_of(key, GATE_KEY_BYTES);
    }
    return 0;
}

int fsm_gate_update(struct fsm_ctx *x, const struct cluster_update *b)
{
    struct gate_settings s;
    const bool on = blob_equal(b->gate, blob_str("on"));
    const bool off = blob_equal(b->gate, blob_str("off"));
    const bool rotates = blob_equal(b->gate, blob_str("rotate")) && b->gate_key.len > 0;
    if (b->gate.len == 0 && !b->force) {
        return 0;
    }
    if (!on && (b->force || !(off || rotates))) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(gate_setting_invalid),
            "--gate must be on, off or rotate, and --force applies only to --gate on");
    }
    const int rc = gate_settings_get(x->db, x->v->level, &s);
    if (rc != 0 || (off && !s.enforced && !s.turns_on) || (on && s.enforced && !s.rotating)) {
        return rc;
    }
    if (off) {
        return change(x, "UPDATE clusters SET gate_enforced = 0", "off", s.key_id, 0);
    }
    if (!s.key.is_set) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(gate_key_missing),
                          "the leader has not created the gate key yet: try again in a minute");
    }
    return on ? enforce(x, &s, b->force) : rotate(x, &s, b->gate_key);
}

static int take_step(struct fsm_ctx *x, const struct gate_step *b, const struct gate_settings *s)
{
    char id[UUID_TEXT_MAX];
    if (b->first_key.len > 0) {
        const int rc = s->key.is_set ? 0 : store_key(x, b->first_key);
        if (rc != 0 || !b->enforce || x->index != FIRST_ENTRY) {
            return rc;
        }
        return db_run(db_prepare(x->db, "UPDATE clusters SET gate_enforced = 1"));
    }
    if (!uuid_is_nil(&b->node_id)) {
        struct db_stmt *st = db_prepare(x->db, "UPDATE nodes SET gate_key_id = ? WHERE id = ?");
        db_bind_opt(st, b->key_id);
        db_bind_text(st, fsm_id(&b->node_id, id));
        return db_run(st);
    }
    if (!gate_step_is_due(x->db, s, x->now_ms)) {
        return 0;
    }
    if (s->rotating) {
        return change(x, "UPDATE clusters SET gate_rotating = 0", "rotated", s->key_id, 0);
    }
    return enforce(x, s, false);
}

COMMAND_OF_NOBODY(gate_step);

/* A step that has become unnecessary since it was proposed changes nothing. */
int fsm_gate_step(struct fsm_ctx *x, const struct gate_step *b)
{
    struct gate_settings s;
    struct mp_doc d;
    int rc;
    if ((rc = gate_settings_get(x->db, x->v->level, &s)) != 0 || (rc = take_step(x, b, &s)) != 0) {
        return rc;
    }
    mp_doc_begin(&x->doc, &d);
    mp_doc_end(&x->doc, &d);
    return 0;
}

/* --- queries --- */

void gate_settings_put(struct fsm *f, int64_t now_ms, struct mp_writer *w, struct mp_doc *d)
{
    struct gate_settings s;
    uint32_t count = 0;
    int64_t total = 0;
    (void)gate_settings_get(fsm_db(f), fsm_level(f), &s);
    mp_doc_str(w, d, "gate", s.enforced ? "on" : "off");
    mp_doc_str(w, d, "gate_key_id", s.key.is_set ? s.key_id : NULL);
    mp_doc_bool(w, d, "gate_pending", s.turns_on);
    mp_doc_bool(w, d, "gate_rotating", s.rotating);
    mp_doc_key(w, d, "gate_waiting");
    const size_t at = mp_list_begin(w);
    if (s.key.is_set) {
        struct db_stmt *st = select_waiting(fsm_db(f), WAITING_IN_ORDER, &s, now_ms);
        for (; count < LISTED_MAX && db_step(st) == 1; count++) {
            total = db_col_int(st, "total");
            mp_put_str(w, db_col_text(st, "what"));
        }
        db_done(st);
    }
    mp_list_end(w, at, count);
    mp_doc_int(w, d, "gate_waiting_count", total);
}

static int query_gate_key(struct db *db, const struct query_args *args, struct mp_writer *w,
                          struct errmsg *em)
{
    struct mp_doc d;
    char text[GATE_KEY_TEXT_MAX];
    const struct gate_key key = gate_current_key(db);
    (void)args, (void)em;
    gate_key_format(&key, text);
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "gate_key", key.is_set ? text : NULL);
    mp_doc_end(w, &d);
    return 0;
}

ROWS(gate_key, .query = {{.run = query_gate_key}});
