#include "authority/nouns/access/confirmation.h"

#include "authority/state/command.h"
#include "base/text.h"

/* SQL: the user has grant g, directly or through a team. */
#define HOLDS_GRANT(user)                                                                       \
    "(g.subject_kind = 'user' AND g.subject_id = " user " OR g.subject_kind = 'team' AND EXISTS" \
    " (SELECT 1 FROM team_members WHERE team_id = g.subject_id AND user_id = " user "))"

/* SQL: what grant g opens. grant_set clears and rewrites these columns, so only their final values show a change. */
#define GRANT_SCOPE                                                                                \
    "printf('%Q %Q %Q %Q %Q %Q %Q %Q %Q', g.resource_id, g.organization_id, g.pattern, g.selector," \
    " g.ssh_logins, g.db_roles, g.kube_groups, g.role_terms, g.access_rules) || " SCOPE_PROTOCOLS
/* Below LEVEL_GRANT_PROTOCOLS the table lacks the column, so SQLite reads the outer NULL. */
#define SCOPE_PROTOCOLS \
    "coalesce(' ' || (SELECT (SELECT protocols FROM access_grants WHERE id = g.id) FROM (SELECT NULL AS protocols)), '')"

struct confirmation {
    char device_id[UUID_TEXT_MAX], entry_id[UUID_TEXT_MAX];
    char device_name[NAME_MAX_BYTES + 1], entry_name[NAME_MAX_BYTES + 1];
    char device_reach[ORGANIZATION_MAX_BYTES + 1];
    int64_t confirmed_ms, until_ms;
};

static int check_signer(struct fsm_ctx *x)
{
    char kind[32];
    const int rc = fsm_one_text(
        fsm_select(x->db,
                   "SELECT 'a node administrator' WHERE ?1 = '' UNION ALL SELECT 'a guest' FROM"
                   " admin_users WHERE id = ?1 AND peer_id IS NOT NULL UNION ALL SELECT 'a service"
                   " account' FROM admin_login_codes WHERE user_id = ?1 AND robot = 1",
                   x->person.id),
        kind, sizeof kind);
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_DENIED, WHY_NEW(login_cannot_confirm),
                      "%s cannot confirm access; only a user of this cluster can", kind);
}

static int read_device(struct fsm_ctx *x, struct db_stmt *row, struct confirmation *ret)
{
    if (!db_col_is_null(row, "gateway_node_id")) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(wireguard_device_cannot_confirm),
                          "a WireGuard device cannot use a grant that requires a confirmation");
    }
    if (db_col_int(row, "enters") == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(confirmation_entry_mismatch),
                          "device %s does not connect through that node", db_col_text(row, "name"));
    }
    text_copy(ret->device_id, sizeof ret->device_id, blob_str(db_col_text(row, "id")));
    text_copy(ret->device_name, sizeof ret->device_name, blob_str(db_col_text(row, "name")));
    text_copy(ret->device_reach, sizeof ret->device_reach, blob_str(db_col_text(row, "reach")));
    text_copy(ret->entry_name, sizeof ret->entry_name, blob_str(db_col_text(row, "entry_name")));
    return 0;
}

/* A host or a browser is the entry only of a device without a client node, or of one that logged in at that host. */
static int find_device(struct fsm_ctx *x, const struct access_confirm *b, struct confirmation *ret)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT d.id, d.name, d.organization_id AS reach, d.gateway_node_id, coalesce(n.name,"
        " 'browser') AS entry_name, CASE WHEN n.device_id IS NOT NULL THEN n.device_id = d.id WHEN"
        " n.id IS NOT NULL OR ?4 = d.cluster_id THEN d.node_id = n.id OR NOT EXISTS (SELECT 1 FROM"
        " nodes WHERE device_id = d.id) END AS enters FROM admin_devices d LEFT JOIN nodes n ON"
        " n.id = ?4 AND n.enrollment_status = 'enrolled' WHERE d.user_id = ?1 AND d.id = ?2 AND"
        " d.trust_state <> 'revoked' AND coalesce(d.expires_at > ?3, 1)",
        x->person.id);
    db_bind_opt(st, b->device_id.len > 0 ? b->device_id : blob_str(x->person.device_id));
    db_bind_int(st, x->now_ms);
    db_bind_opt(st, b->entry_node_id);
    text_copy(ret->entry_id, sizeof ret->entry_id, b->entry_node_id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = read_device(x, st, ret);
    } else if (rc == 0) {
        rc = fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(confirmation_device_not_found),
                        "user %s is not logged in on that device", x->person.login);
    }
    db_done(st);
    return rc;
}

/* A device that is limited to one organization learns nothing about the user's grants in another. */
static int check_grant(struct fsm_ctx *x, struct blob id, struct confirmation *c)
{
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT g.confirm_ms, ?4 IN ('', " SQL_GRANT_ORGANIZATION ") AND ?5 IN ('', " SQL_GRANT_ORGANIZATION ") AS reached"
        " FROM access_grants g LEFT JOIN organization_resources r ON r.id = g.resource_id WHERE g.id = ?2 AND"
        " ?3 IN ('', " SQL_GRANT_ORGANIZATION ") AND " HOLDS_GRANT("?1"),
        x->person.id);
    /* clang-format on */
    db_bind_opt(st, id);
    db_bind_text(st, x->person.reach);
    db_bind_text(st, c->device_reach);
    db_bind_text(st, x->person.touch_reach);
    const int rc = db_step(st);
    const int64_t term_ms = rc == 1 ? db_col_int(st, "confirm_ms") : 0;
    const bool reached = rc == 1 && db_col_int(st, "reached") != 0;
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(confirmation_grant_not_found),
                          "user %s does not have one of these grants; see `rap ls`",
                          x->person.login);
    }
    if (term_ms == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(grant_needs_no_confirmation),
                          "grant %.*s does not require a confirmation", (int)id.len,
                          (const char *)id.data);
    }
    if (!reached) {
        return fsm_refuse(
            x, -ERR_DENIED, WHY_NEW(confirmation_other_organization),
            "the device or the factor is limited to another organization than that of grant %.*s",
            (int)id.len, (const char *)id.data);
    }
    if (c->confirmed_ms + term_ms <= x->now_ms) {
        return fsm_refuse(
            x, -ERR_EXPIRED, WHY_NEW(confirmation_expired),
            "the confirmation was signed %lld s ago, and its window has already ended; "
            "confirm again, and check this device's clock",
            (long long)((x->now_ms - c->confirmed_ms) / 1000));
    }
    if (c->confirmed_ms + term_ms < c->until_ms) {
        c->until_ms = c->confirmed_ms + term_ms;
    }
    return 0;
}

/* The id of a row is derived from the signed request, so a leader cannot choose it. */
static int store_confirmation(struct fsm_ctx *x, struct blob grant_id, const struct confirmation *c)
{
    uint8_t hash[PKI_HASH_BYTES];
    char id[UUID_TEXT_MAX];
    pki_hmac_sha256(blob_of(x->person.touch_hash, sizeof x->person.touch_hash), grant_id, hash);
    hex_encode(hash, (sizeof id - 1) / 2, id);
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO access_confirmations (id, cluster_id, device_id, entry_node_id, grant_id,"
        " confirmed_at, scope) SELECT ?, ?, ?, ?, ?, ?, " GRANT_SCOPE " FROM access_grants g WHERE"
        " g.id = ?5 ON CONFLICT (device_id, entry_node_id, grant_id)"
        " DO UPDATE SET confirmed_at = iif(closed_at IS NULL, max(confirmed_at, ?6), ?6),"
        " closed_at = NULL, scope = excluded.scope ON CONFLICT DO NOTHING",
        id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, c->device_id);
    db_bind_text(st, c->entry_id);
    db_bind_opt(st, grant_id);
    db_bind_int(st, c->confirmed_ms);
    return db_run(st);
}

static int confirm_grants(struct fsm_ctx *x, const struct mp_list *grants, struct confirmation *c,
                          struct buf *names)
{
    struct mp_reader r;
    int64_t rows = 0;
    int rc;
    if (grants->count == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(confirmation_grant_count),
                          "a confirmation must name 1 to %d grants", ACCESS_CONFIRM_GRANTS_MAX);
    }
    mp_reader_init(&r, grants->raw);
    for (uint32_t i = 0; i < grants->count; i++) {
        const struct blob id = mp_get_str(&r, UUID_TEXT_MAX - 1);
        if ((rc = check_grant(x, id, c)) != 0 || (rc = store_confirmation(x, id, c)) != 0) {
            return rc;
        }
        buf_add_str(names, i == 0 ? "" : ",");
        buf_add(names, id.data, id.len);
    }
    rc = fsm_one_int(fsm_select(x->db,
                                "SELECT count(*) FROM access_confirmations WHERE device_id = ?",
                                c->device_id),
                     &rows);
    if (rc < 0) {
        return rc;
    }
    if (rows > ACCESS_CONFIRMATIONS_MAX) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(confirmation_limit_reached),
                          "a device can have at most %d recent confirmations; log in again, or "
                          "wait until older ones expire",
                          ACCESS_CONFIRMATIONS_MAX);
    }
    return 0;
}

static int audit_confirmation(struct fsm_ctx *x, const struct confirmation *c, struct blob grants)
{
    const struct fsm_audit a = {
        .event = "access_confirmed", .subject_type = "device", .subject_id = c->device_id};
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "login", x->person.login);
    fsm_json_text(&j, "factor", x->dry ? "" : x->person.touch);
    fsm_json_text(&j, "device_name", c->device_name);
    fsm_json_text(&j, "entry_node_id", c->entry_id);
    fsm_json_text(&j, "entry_node_name", c->entry_name);
    fsm_json_str(&j, "grants", grants);
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND(access_confirm, FOR_THEMSELF, WIDENS, .needs_presence = true, .way_out = true,
        .asked = {ASKED(access_confirm, access, confirm, TEXT(device_id, "device_id"),
                        TEXT(entry_node_id, "entry_node_id"), LIST(grants, "grants"))});

/* The window begins when the user signed, so a leader or a proxy that delays the request cannot move it. */
int fsm_access_confirm(struct fsm_ctx *x, const struct access_confirm *b)
{
    struct confirmation c = {.until_ms = INT64_MAX};
    struct person_proof proof;
    struct mp_doc d;
    AUTO_BUF(grants, ACCESS_CONFIRM_GRANTS_MAX * UUID_TEXT_MAX + 1);
    int rc = check_signer(x);
    if (rc != 0) {
        return rc;
    }
    CHECK(person_proof_decode(x->cmd->person, x->v->level, &proof));
    c.confirmed_ms = proof.time_ms < x->now_ms ? proof.time_ms : x->now_ms;
    if ((rc = find_device(x, b, &c)) != 0 ||
        (rc = confirm_grants(x, &b->grants, &c, &grants)) != 0) {
        return rc;
    }
    /* Step-up authentication passes some users without a factor. A dry run checks none. */
    if (x->person.touch == NULL && !x->dry) {
        return fsm_refuse(x, -ERR_FACTOR_NEEDED, WHY_NEW(confirmation_requires_factor),
                          "a confirmation requires an MFA factor; see `rap mfa list`");
    }
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "device_id", c.device_id);
    mp_doc_str(&x->doc, &d, "entry_node_id", c.entry_id);
    mp_doc_str(&x->doc, &d, "device_name", c.device_name);
    mp_doc_str(&x->doc, &d, "entry_node_name", c.entry_name);
    mp_doc_key(&x->doc, &d, "until");
    fsm_doc_time(&x->doc, c.until_ms);
    mp_doc_end(&x->doc, &d);
    return audit_confirmation(x, &c, buf_blob(&grants));
}

/* --- the end of a confirmation --- */

#define CONFIRMATIONS "SELECT c.id FROM access_confirmations c "
#define OF_USER CONFIRMATIONS "JOIN admin_devices d ON d.id = c.device_id JOIN access_grants g ON g.id = c.grant_id WHERE d.user_id = ?1"
#define OF_GRANT CONFIRMATIONS "JOIN access_grants g ON g.id = c.grant_id WHERE c.grant_id = ?1"
#define IN_ORDER " ORDER BY c.id"
#define DELETE_ROW "DELETE FROM access_confirmations WHERE id = ?1 AND ?2"
#define CLOSE_WINDOW "UPDATE access_confirmations SET closed_at = ?2 WHERE id = ?1 AND closed_at IS NULL"

/* A deleted row ends the connections that depend on it, and a closed window only refuses new ones. */
/* clang-format off */
static const struct outdating_change {
    const char *table, *columns, *key;
    const char *select; /* ?1 is the value of `key` */
    const char *write;  /* ?1 is a selected id, and ?2 the time */
} outdating_changes[] = {
    {"access_grants", " confirm_ms ", "id", OF_GRANT " AND g.confirm_ms IS NULL" IN_ORDER, DELETE_ROW},
    {"access_grants", " resource_id organization_id pattern selector ssh_logins db_roles kube_groups role_terms access_rules protocols ",
     "id", OF_GRANT " AND c.scope <> " GRANT_SCOPE IN_ORDER, CLOSE_WINDOW},
    {"team_members", " team_id user_id ", "user_id", OF_USER " AND NOT " HOLDS_GRANT("?1") IN_ORDER, DELETE_ROW},
    {"admin_users", " status ", "id", OF_USER IN_ORDER, DELETE_ROW},
    {"admin_factors", " public_key sealed ", "user_id", OF_USER IN_ORDER, CLOSE_WINDOW},
    {"idp_people", " user_id ", "user_id", OF_USER IN_ORDER, CLOSE_WINDOW},
    {"cluster_clock", " set_at ", "cluster_id",
     CONFIRMATIONS "JOIN cluster_clock k ON k.cluster_id = ?1 WHERE max(confirmed_at, coalesce(closed_at, 0)) > k.set_at" IN_ORDER,
     "UPDATE access_confirmations SET confirmed_at = min(confirmed_at, ?2), closed_at = ?2 WHERE id = ?1"},
};
/* clang-format on */

static int collect_keys(void *data, const struct told_row *row, const struct told_row *other)
{
    struct node_ids *keys = data;
    char text[TOLD_TEXT_MAX + 1];
    /* A recovery code is deleted when it is used, also by the confirmation itself. */
    if (told_is_of(row, "admin_factors") && strcmp(told_text(row, "kind", text), "recovery") == 0) {
        return 0;
    }
    for (size_t i = 0; i < ARRAY_SIZE(outdating_changes); i++) {
        const struct outdating_change *change = &outdating_changes[i];
        if (told_differs(row, other, change->table, change->columns)) {
            node_ids_add(&keys[i], told_text(row, change->key, text));
        }
    }
    return 0;
}

/* Takes over the statement. */
static int write_rows(struct fsm_ctx *x, struct db_stmt *ids, const char *sql)
{
    struct node_ids rows = {0};
    int rc = node_ids_read(ids, "id", &rows);
    for (size_t i = 0; rc == 0 && i < rows.count; i++) {
        struct db_stmt *st = fsm_select(x->db, sql, rows.id[i]);
        db_bind_int(st, x->now_ms);
        rc = db_run(st);
    }
    node_ids_fini(&rows);
    return rc;
}

int fsm_confirmations_review(struct fsm_ctx *x, struct told_mark since)
{
    struct node_ids keys[ARRAY_SIZE(outdating_changes)] = {0};
    if (x->v->level < LEVEL_PRESENCE) {
        return 0;
    }
    int rc = fsm_exists(db_prepare(x->db, CONFIRMATIONS "LIMIT 1"));
    if (rc != 1) {
        return rc;
    }
    rc = told_each_change(x->f, since, collect_keys, keys);
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const struct outdating_change *change = &outdating_changes[i];
        for (size_t k = 0; rc == 0 && k < keys[i].count; k++) {
            rc = write_rows(x, fsm_select(x->db, change->select, keys[i].id[k]), change->write);
        }
        node_ids_fini(&keys[i]);
    }
    return rc;
}

int fsm_confirmations_hand_over(struct fsm_ctx *x, const char *device_id)
{
    if (x->v->level < LEVEL_PRESENCE) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    CONFIRMATIONS
                                    "JOIN nodes n ON n.id = c.entry_node_id WHERE"
                                    " c.device_id = ?1 AND n.device_id <> ?1" IN_ORDER,
                                    device_id);
    return write_rows(
        x, st,
        "UPDATE OR IGNORE access_confirmations SET closed_at = coalesce(closed_at, ?2),"
        " device_id = (SELECT device_id FROM nodes WHERE id = entry_node_id) WHERE id = ?1");
}

static struct db_stmt *select_expired(struct db *db, int64_t now_ms, int64_t limit)
{
    struct db_stmt *st = db_prepare(db, CONFIRMATIONS
                                    "WHERE confirmed_at <= ? ORDER BY confirmed_at, id LIMIT ?");
    db_bind_int(st, now_ms - ACCESS_CONFIRMATION_KEPT_MS);
    db_bind_int(st, limit);
    return st;
}

int fsm_confirmations_expire(struct fsm_ctx *x, int64_t before_ms)
{
    if (x->v->level < LEVEL_PRESENCE) {
        return 0;
    }
    return write_rows(x, select_expired(x->db, before_ms, FSM_EXPIRE_STEP), DELETE_ROW);
}

bool confirmations_overdue(struct fsm *f, int64_t now_ms)
{
    return fsm_exists(select_expired(f->db, now_ms, 1)) == 1;
}

int fsm_confirmations_add_protocols(struct fsm_ctx *x, const char *grant_id)
{
    return fsm_each(x, fsm_select(x->db, OF_GRANT IN_ORDER, grant_id),
                    "UPDATE access_confirmations AS c SET scope = scope || (SELECT " SCOPE_PROTOCOLS
                    " FROM access_grants g WHERE g.id = c.grant_id) WHERE id = ?");
}
