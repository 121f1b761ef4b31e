/* Memberships switched off and on, groups, verified capabilities, observations, the cluster's own
 * row. */
#include "authority/state/command.h"
#include "authority/nouns/identity/device_approval.h"
#include "authority/nouns/trust/certificate.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/network/mesh_log.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/network/pool.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/membership/split.h"
#include "authority/nouns/references.h"
#include "authority/nouns/identity/related_credentials.h"
#include "authority/replay/replay.h"

#include <inttypes.h>

int fsm_node_get(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret)
{
    char text[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        x->db, "SELECT n.name, n.fingerprint, n.enrollment_status, m.membership_status,"
               " a.status AS authority FROM nodes n"
               " JOIN cluster_memberships m ON m.node_id = n.id"
               " LEFT JOIN cluster_authorities a ON a.node_id = n.id WHERE n.id = ?");
    db_bind_text(st, fsm_id(id, text));
    int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct fsm_node){
            .enrolled = strcmp(db_col_text(st, "enrollment_status"), "enrolled") == 0};
        (void)snprintf(ret->id, sizeof ret->id, "%s", text);
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->fingerprint, sizeof ret->fingerprint, "%s",
                       db_col_text(st, "fingerprint"));
        (void)snprintf(ret->membership, sizeof ret->membership, "%s",
                       db_col_text(st, "membership_status"));
        (void)snprintf(ret->authority, sizeof ret->authority, "%s", db_col_text(st, "authority"));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY_VARIANT(node_not_found, 3, text),
                          "there is no node %s: see `rap node list`", text);
    }
    return rc < 0 ? rc : 0;
}

int fsm_node_get_active(struct fsm_ctx *x, const struct uuid *id, struct fsm_node *ret)
{
    struct fsm_node n = {0};
    int rc = fsm_node_get(x, id, &n);
    if (rc != 0) {
        return rc;
    }
    if (n.enrolled && strcmp(n.membership, "disabled") == 0) {
        return fsm_refuse(x, -ERR_SUSPENDED, WHY(node_disabled, n.name, n.name),
                          "node %s is disabled; run `rap node enable %s` first", n.name, n.name);
    }
    if (!n.enrolled || strcmp(n.membership, "active") != 0) {
        return fsm_refuse(x, -ERR_REVOKED, WHY(node_not_member, n.name, n.membership),
                          "node %s is no longer a member of the cluster (%s)", n.name,
                          n.membership);
    }
    *ret = n;
    return 0;
}

int fsm_node_is_actor(struct fsm_ctx *x, const struct fsm_node *n)
{
    if (blob_equal(x->actor_kind, blob_str(ACTOR_NODE)) &&
        !blob_equal(x->actor_id, blob_str(n->id))) {
        return fsm_refuse(x, -ERR_WRONG_NODE, WHY(node_identity_mismatch),
                          "a node cannot act on behalf of another node");
    }
    return 0;
}

int fsm_name_free(struct fsm_ctx *x, struct blob name, const char *own_node,
                  const char *own_request)
{
    if (!text_is_name((const char *)name.data, name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(name_invalid),
            "a name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM nodes WHERE name = ?1"
                                           " AND enrollment_status = 'enrolled' AND id <> ?2");
    db_bind_textn(st, (const char *)name.data, name.len);
    db_bind_text(st, own_node == NULL ? "" : own_node);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN,
                          WHY(node_name_taken, (int)name.len, (const char *)name.data),
                          "node %.*s already exists; choose another name", (int)name.len,
                          (const char *)name.data);
    }
    if (rc < 0) {
        return rc;
    }
    st = db_prepare(x->db, "SELECT id FROM node_join_requests WHERE node_name = ?1"
                           " AND status = 'pending' AND id <> ?2");
    db_bind_textn(st, (const char *)name.data, name.len);
    db_bind_text(st, own_request == NULL ? "" : own_request);
    rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(
            x, -ERR_NAME_TAKEN, WHY(node_name_pending, (int)name.len, (const char *)name.data),
            "another join request for the name %.*s is pending: see `rap node pending`",
            (int)name.len, (const char *)name.data);
    }
    return rc;
}

int fsm_node_last_expiry(struct fsm_ctx *x, const char *node_id, int64_t *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT coalesce(max(certificate_not_after), 0)"
                                           " FROM node_identities WHERE node_id = ?");
    db_bind_text(st, node_id);
    int rc = fsm_one_int(st, ret);
    return rc < 0 ? rc : 0;
}

static int end_dependent_rows(struct fsm_ctx *x, const struct fsm_node *n)
{
    if (x->v->level >= LEVEL_30) {
        return fsm_references_end(x, OBJECT_NODE, OBJECT_REVOKED, n->id, "node_revoked");
    }
    return replay_forget_node(x, n->id);
}

int fsm_node_shut_out(struct fsm_ctx *x, const struct fsm_node *n, struct blob reason)
{
    int64_t not_after = 0;
    int rc = fsm_node_last_expiry(x, n->id, &not_after);
    if (rc == 0) {
        rc = fsm_ban(x, n->fingerprint, reason, not_after);
    }
    if (rc == 0) {
        rc = fsm_peers_changed(x, n->id);
    }
    if (rc == 0) {
        rc = end_dependent_rows(x, n);
    }
    if (rc == 0) {
        rc = fsm_device_approval_end(x, n, reason);
    }
    static const struct {
        const char *sql;
        bool stamped;
    } ends[] = {
        {"UPDATE nodes SET enrollment_status = 'revoked', identity_state = 'revoked'"
         " WHERE id = ?1",
         false},
        {"UPDATE cluster_memberships SET membership_status = 'revoked' WHERE node_id = ?1", false},
        {"UPDATE node_identities SET identity_status = 'revoked', revoked_at = ?2"
         " WHERE node_id = ?1 AND identity_status <> 'revoked'",
         true},
        /* Two indexes would do; rows must change in one order whatever SQLite's version. */
        {"UPDATE node_role_assignments INDEXED BY node_role_assignments_by_node"
         " SET status = 'removed', removed_at = ?2 WHERE node_id = ?1 AND status <> 'removed'",
         true},
    };
    size_t count = ARRAY_SIZE(ends) - (PLANTED("roles_outlive_the_member") ? 1 : 0);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct db_stmt *st = db_prepare(x->db, ends[i].sql);
        db_bind_text(st, n->id);
        if (ends[i].stamped) {
            db_bind_int(st, x->now_ms);
        }
        rc = db_run(st);
    }
    return rc;
}

/* --- memberships --- */

int fsm_membership_write(struct fsm_ctx *x, const struct fsm_node *n, bool disabled,
                         struct blob reason)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE cluster_memberships SET membership_status = ?, disabled_at = ?,"
               " disabled_reason = ? WHERE node_id = ?");
    db_bind_text(st, disabled ? "disabled" : "active");
    if (disabled) {
        db_bind_int(st, x->now_ms);
    } else {
        db_bind_null(st);
    }
    db_bind_opt(st, disabled ? reason : blob_of(NULL, 0));
    db_bind_text(st, n->id);
    int rc = db_run(st);
    if (rc == 0 && disabled && x->v->level >= LEVEL_29) {
        rc = fsm_leases_end_from(x, n->id, "node_disabled");
    }
    if (rc == 0) {
        rc = fsm_node_config(x, n->id);
    }
    if (rc == 0) {
        rc = fsm_peers_changed(x, n->id);
    }
    if (rc == 0) {
        x->config_changed = true; /* everybody is told whom not to serve */
        rc = fsm_audit_simple(x, disabled ? "membership_disabled" : "membership_enabled", "node",
                              n->id, "reason", reason);
    }
    return rc;
}

int fsm_disabled_room(struct fsm_ctx *x, bool *ret)
{
    int64_t count = 0;
    int rc = fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM cluster_memberships"
                                           " WHERE membership_status = 'disabled'"),
                         &count);
    *ret = count < DISABLED_TOLD_MAX;
    return rc < 0 ? rc : 0;
}

static int room_for_disabled(struct fsm_ctx *x)
{
    bool room = true;
    int rc = x->v->level < LEVEL_29 ? 0 : fsm_disabled_room(x, &room);
    return rc != 0 ? rc
           : !room
               ? fsm_refuse(x, -ERR_TOO_LARGE, WHY(disabled_node_limit_reached, DISABLED_TOLD_MAX),
                            "the limit of %d disabled nodes is reached; run `rap node revoke` for "
                            "nodes that will not return",
                            DISABLED_TOLD_MAX)
               : 0;
}

static int judge_membership(struct prepare *p, const void *body)
{
    const struct membership_set *b = body;
    return b->disabled ? prepare_reason_given(p, b->reason) : 0;
}

COMMAND(membership_set, IN_CLUSTER, WIDENS_UNLESS(disabled), TAKES_AWAY_IF(disabled),
        .judge = judge_membership,
        .asked = {ASKED(membership_set, node, disable, AT(node_id, nodes), IS(disabled, 1),
                        TEXT(reason, "reason"), FLAG(force, "force", .since = LEVEL_SPLITS)),
                  ASKED(membership_set, node, enable, AT(node_id, nodes), IS(disabled, 0),
                        TEXT(reason, "reason"), IS(force, 0))});

int fsm_membership_set(struct fsm_ctx *x, const struct membership_set *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    bool disabled = strcmp(n.membership, "disabled") == 0;
    if (!n.enrolled) {
        return fsm_refuse(x, -ERR_REVOKED, WHY(node_revoked, n.name),
                          "node %s is revoked and must join again", n.name);
    }
    /* An administrator's disable replaces a suspension, which the next login would otherwise lift. */
    bool suspended = false;
    if (b->disabled && x->v->level >= LEVEL_30) {
        rc = fsm_computer_is_suspended(x, n.id, &suspended);
        if (rc != 0) {
            return rc;
        }
    }
    if (b->disabled == disabled && !suspended) {
        return fsm_refuse(x, -ERR_DECIDED,
                          WHY(node_membership_unchanged, n.name, disabled ? "disabled" : "active"),
                          "node %s is already %s", n.name, disabled ? "disabled" : "active");
    }
    if (b->disabled && n.authority[0] != '\0' && strcmp(n.authority, "removed") != 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(node_is_authority, n.name, n.name),
                          "node %s is an authority; run `rap authority remove %s` first", n.name,
                          n.name);
    }
    if (b->disabled) {
        rc = suspended ? 0 : room_for_disabled(x);
        rc = rc != 0 ? rc : fsm_split_holds(x, &n, b->force);
    }
    rc = rc != 0 ? rc : fsm_membership_write(x, &n, b->disabled, b->reason);
    if (rc == 0 && b->disabled) {
        rc = fsm_credentials_warn_of_node(x, n.id);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_NODE " WHERE n.id = ?", n.id);
}

/* --- the cluster's row --- */

/* --- capabilities --- */

/* --- observations --- */

bool member_is_watched(struct fsm *f, const struct uuid *node_id)
{
    char id[UUID_TEXT_MAX];
    uuid_format(node_id, id);
    struct db_stmt *st = db_prepare(
        fsm_db(f), "SELECT 1 FROM cluster_memberships m JOIN nodes n ON n.id = m.node_id"
                   " WHERE m.node_id = ? AND m.membership_status = 'active'"
                   " AND n.device_id IS NULL");
    db_bind_text(st, id);
    bool member = db_step(st) == 1;
    db_done(st);
    return member;
}

/* --- what is told of them --- */

ROWS(memberships,
     .query = {{.page = FSM_SQL_MEMBERSHIP " WHERE m.node_id > ?1 ORDER BY m.node_id LIMIT ?2",
                .cursor = "node_id"}});

#define ACTIVE \
    "SELECT n.id, n.name, n.health_status FROM nodes n JOIN cluster_memberships m" \
    " ON m.node_id = n.id WHERE m.membership_status = 'active'"

struct db_stmt *members_active(struct db *db)
{
    return db_prepare(db, ACTIVE);
}

struct db_stmt *members_watched(struct fsm *f)
{
    return db_prepare(f->db, ACTIVE " AND n.device_id IS NULL");
}

bool member_has_key(struct db *db, const struct uuid *node_id,
                    const uint8_t fingerprint[PKI_HASH_BYTES], bool or_disabled)
{
    char id[UUID_TEXT_MAX], hex[HEX32];
    struct db_stmt *st = fsm_select(
        db,
        "SELECT 1 FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id WHERE n.id = ?"
        " AND n.fingerprint = ? AND (m.membership_status = 'active'"
        " OR (? AND m.membership_status = 'disabled'))",
        fsm_id(node_id, id));
    db_bind_text(st, fsm_hex(blob_of(fingerprint, PKI_HASH_BYTES), hex));
    db_bind_int(st, or_disabled);
    return fsm_exists(st) == 1;
}
