/* Leases: this device may use this resource from this entry node, until then. Issued by what grants say, told to
 * both ends in their signed configuration, and gone from there when anything it stands on goes. */
#include "authority/nouns/identity/wireguard/wireguard_group.h"
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/lease_terms.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/access/session.h"
#include "authority/nouns/access/session_context.h"
#include "authority/nouns/identity/oidc/account.h"
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/identity/user.h"
#include "authority/state/settled_time.h"
#include "wire/messages/access_msg.h"
#include "wire/protocol.h"

/* --- who is told --- */

static int tell_ends(struct fsm_ctx *x, const char *lease_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT entry_node_id AS node_id FROM service_channel_leases WHERE id = ?1"
               " UNION SELECT r.node_id FROM service_channel_leases l JOIN organization_resources r"
               " ON r.id = l.resource_id WHERE l.id = ?1 AND r.node_id IS NOT NULL"
               " UNION SELECT m.node_id FROM service_channel_leases l JOIN organization_resources r"
               " ON r.id = l.resource_id JOIN egress_pool_members m ON m.pool_id = r.egress_pool_id"
               " WHERE l.id = ?1");
    db_bind_text(st, lease_id);
    return fsm_nodes_config(x, st);
}

/* --- the end --- */

/* By which grant, and whose that is when it is a team's. */
static void put_right(struct fsm_ctx *x, struct fsm_json *j, const char *grant_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT coalesce(t.name, '') AS team, coalesce(g.pattern, '') AS pattern FROM"
               " access_grants g LEFT JOIN teams t ON g.subject_kind = 'team' AND t.id ="
               " g.subject_id WHERE g.id = ?");
    db_bind_text(st, grant_id);
    if (db_step(st) == 1) {
        fsm_json_text(j, "grant_id", grant_id);
        fsm_json_text(j, "team", db_col_text(st, "team"));
        fsm_json_text(j, "pattern", db_col_text(st, "pattern"));
    }
    db_done(st);
}

static int audit_lease(struct fsm_ctx *x, const char *event, const char *id, const char *reason)
{
    static const char *const texts[] = {"login", "device_name", "resource_name", "entry_node_name"};
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db, FSM_SQL_LEASE " WHERE l.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(texts); i++) {
        fsm_json_text(&j, texts[i], db_col_text(st, texts[i]));
    }
    if (rc == 1 && x->v->level >= LEVEL_29) {
        put_right(x, &j, db_col_text(st, "grant_id"));
    }
    if (rc == 1) {
        fsm_json_int(&j, "expires_at", db_col_int(st, "expires_at"));
        (void)snprintf(organization, sizeof organization, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
    rc = rc < 0 ? rc : access_request_audit_lease(x, id, &j);
    if (reason != NULL) {
        fsm_json_text(&j, "reason", reason);
    }
    if (rc >= 0 && strcmp(event, "lease_approved") != 0 && reason == NULL) {
        rc = lease_put_address(x, id, &j);
    }
    const struct fsm_audit a = {.event = event,
                                .subject_type = "lease",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_leases_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = tell_ends(x, all.id[i]);
        rc = rc != 0 ? rc : audit_lease(x, "lease_ended", all.id[i], reason);
        if (rc == 0) {
            struct db_stmt *st = db_prepare(x->db,
                                            "DELETE FROM service_channel_leases WHERE id = ?");
            db_bind_text(st, all.id[i]);
            rc = db_run(st);
        }
        rc = rc != 0 ? rc : access_request_lease_ended(x, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_lease_end(struct fsm_ctx *x, const char *id, const char *reason)
{
    return fsm_leases_end(
        x, fsm_select(x->db, "SELECT id FROM service_channel_leases WHERE id = ?", id), reason);
}

int fsm_leases_end_from(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM service_channel_leases WHERE entry_node_id = ? ORDER BY id");
    db_bind_text(st, node_id);
    return fsm_leases_end(x, st, reason);
}

/* A session ends with the lease it is open by. */
static int make_lease_of_session(struct prepare *p, void *body)
{
    struct uuid session;
    char text[128];
    char id[UUID_TEXT_MAX];
    mp_find_str(p->args, "id", text, sizeof text);
    int rc = query_resolve(p->fsm, &rows_sessions, text, &session, p->em);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        fsm_db(p->fsm), "SELECT lease_id FROM access_sessions WHERE id = ? AND closed_at IS NULL");
    db_bind_text(st, fsm_id(&session, id));
    rc = db_step(st) == 1
             ? uuid_parse(db_col_text(st, "lease_id"), &((struct lease_revoke *)body)->lease_id)
             : errmsg_set(p->em, -ERR_DECIDED, "session %s is already closed", id);
    db_done(st);
    return rc;
}

/* A lease, by the name of a session that is open by it. */
static bool said_by_session(struct said *s, const void *body)
{
    char at[256], lease[UUID_TEXT_MAX];
    struct uuid session;
    bool same = false;
    text_copy(at, sizeof at, buf_blob(&s->at));
    struct db_stmt *st = db_prepare(
        s->x->db, "SELECT id FROM access_sessions WHERE lease_id = ? AND closed_at IS NULL");
    db_bind_text(st, fsm_id(&((const struct lease_revoke *)body)->lease_id, lease));
    int rc;
    while (!same && (rc = db_step(st)) == 1) {
        same = uuid_parse(db_col_text(st, "id"), &session) == 0 && s->at.len < sizeof at &&
               said_is_called(s, at, &rows_sessions.said, &session);
    }
    db_done(st);
    s->rc = !same && rc < 0 ? rc : s->rc;
    return same;
}

COMMAND(lease_revoke, IN_ORGANIZATION_OF_LEASE, NARROWS, TAKES_AWAY,
        .asked = {ASKED(lease_revoke, lease, revoke, AT(lease_id, leases), TEXT(reason, "reason")),
                  ASKED(lease_revoke, session, end,
                        BY(lease_id, session, .make = make_lease_of_session),
                        TEXT(reason, "reason"))});

int fsm_lease_revoke(struct fsm_ctx *x, const struct lease_revoke *b)
{
    char id[UUID_TEXT_MAX];
    char reason[REASON_MAX_BYTES + 1];
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM service_channel_leases WHERE id = ?");
    db_bind_text(st, fsm_id(&b->lease_id, id));
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(lease_not_found, id),
                                   "there is no lease %s: see `rap lease list`", id);
    }
    (void)snprintf(reason, sizeof reason, "%.*s", (int)b->reason.len, (const char *)b->reason.data);
    rc = fsm_doc_put(x, FSM_SQL_LEASE " WHERE l.id = ?", id);
    rc = rc != 0 ? rc : access_request_lease_revoked(x, id, b->reason);
    int ended = fsm_lease_end(x, id, reason[0] == '\0' ? "revoked" : reason);
    return rc != 0 ? rc : ended;
}

COMMAND_OF_NOBODY(lease_expire);

int fsm_lease_expire(struct fsm_ctx *x, const struct lease_expire *b)
{
    int rc = fsm_scim_apply_due_deactivation(x);
    if (rc != 0) {
        return rc;
    }
    if (backlog_is_pending(x->f)) {
        /* SCIM's removals revoke access too, so they cannot wait. */
        rc = scim_has_pending_removals(x->db) ? fsm_scim_expire(x, b->before_ms) : 0;
        return rc != 0 ? rc : fsm_backlog_step(x);
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM service_channel_leases"
                                           " WHERE expires_at <= ? ORDER BY id LIMIT ?");
    db_bind_int(st, b->before_ms);
    db_bind_int(st, FSM_EXPIRE_STEP);
    rc = fsm_leases_end(x, st, "expired");
    rc = rc != 0 ? rc : fsm_grants_expire(x, b->before_ms);
    if (rc == 0) {
        st = db_prepare(x->db, "SELECT id FROM admin_login_codes WHERE expires_at <= ?"
                               " ORDER BY id LIMIT ?");
        db_bind_int(st, b->before_ms);
        db_bind_int(st, FSM_EXPIRE_STEP);
        rc = fsm_each(x, st, "DELETE FROM admin_login_codes WHERE id = ?");
    }
    int64_t settled_ms = 0;
    if (rc == 0) {
        rc = settled_time(x->db, x->v->level, b->before_ms, &settled_ms);
    }
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = fsm_device_logins_expire(x, b->before_ms);
        rc = rc != 0 ? rc : fsm_accounts_expire_teams(x, b->before_ms);
        rc = rc != 0 ? rc : fsm_recordings_expire(x, settled_ms);
        rc = rc != 0 ? rc : access_requests_expire(x, b->before_ms, settled_ms);
    }
    if (rc == 0 && x->v->level >= LEVEL_31) {
        rc = leases_follow_grants(x);
        rc = rc != 0 ? rc : fsm_scim_expire(x, b->before_ms);
    }
    if (rc != 0 || (rc = fsm_confirmations_expire(x, b->before_ms)) != 0 ||
        (rc = fsm_unix_uses_expire(x, b->before_ms)) != 0) {
        return rc;
    }
    return fsm_devices_expire(x, settled_ms - SIGN_IN_KEPT_MS);
}

/* --- the beginning --- */

struct asking {
    struct lease_holder holder;
    char key[HEX32];
    char login[NAME_MAX_BYTES + 8];
    char resource_name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char reach[ORGANIZATION_MAX_BYTES +
               1];          /* the device is good for this organization alone; "": for all */
    int64_t device_ends_ms; /* 0: it does not */
    bool by_name;           /* without its organization */
    struct blob address;    /* of the client */
};

/* What the device signed is what is asked for. */
static int check_ask(struct fsm_ctx *x, const struct lease_issue *b, struct access_ask *ret)
{
    struct uuid cluster;
    CHECK(uuid_parse(x->cluster_id, &cluster) == 0);
    int rc = msg_decode(&access_ask_desc, MSG_LENIENT, b->ask, ret);
    if (rc == 0) {
        rc = pki_verify(b->device_key.data, ACCESS_ASK_DOMAIN, b->ask, b->signature);
    }
    if (rc != 0) {
        return fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY(access_request_signature_invalid),
                          "the device's signature does not match the access request");
    }
    if (!uuid_equal(&ret->cluster_id, &cluster)) {
        return fsm_refuse(x, -ERR_WRONG_CLUSTER, WHY(access_request_wrong_cluster),
                          "the access request is for another cluster");
    }
    if (!uuid_equal(&ret->entry_node_id, &b->entry_node_id)) {
        return fsm_refuse(x, -ERR_WRONG_NODE, WHY(access_request_wrong_node),
                          "the access request was signed for another node");
    }
    int64_t off = ret->asked_at_ms - x->now_ms;
    return off > ASK_AGE_MAX_MS || off < -ASK_AGE_MAX_MS
               ? fsm_refuse(x, -ERR_EXPIRED,
                            WHY(clock_skew_too_large, (long long)((off < 0 ? -off : off) / 1000)),
                            "the clocks of this host and of the authority differ by %lld s; run "
                            "`rap doctor` to find out which is wrong",
                            (long long)((off < 0 ? -off : off) / 1000))
               : 0;
}

static bool is_over(const struct fsm_ctx *x, int64_t ends_ms)
{
    return ends_ms != 0 && ends_ms <= x->now_ms;
}

#define WHO_(reach, key)                                                                    \
    "SELECT d.id, d.user_id, d.trust_state, u.login, u.status, " reach " AS reach FROM"     \
    " admin_devices d JOIN admin_users u ON u.id = d.user_id WHERE " key
/* A delegated key is known only at the device's own gateway, and only while that node has its role. */
#define KEY_AT_NODE_                                                                        \
    "d.public_key = ?1 OR (d.delegated_key = ?1 AND d.gateway_node_id = ?2 AND " SQL_IS_GATEWAY("?2") ")"
#define KEY_AT_MEMBER_ "d.public_key = ?1 OR d.id = " SQL_DEVICE_AT_MEMBER("?1", "?2")
#define LIMIT_ "coalesce(d.organization_id, '')"
static int find_person(struct fsm_ctx *x, const struct fsm_node *entry, struct asking *a)
{
    bool revoked = false;
    bool disabled = false;
    struct db_stmt *st = db_prepare(
        x->db, x->v->level >= LEVEL_GATEWAY_GROUPS ? WHO_(LIMIT_, KEY_AT_MEMBER_)
               : x->v->level >= LEVEL_30           ? WHO_(LIMIT_, KEY_AT_NODE_)
               : x->v->level >= LEVEL_29           ? WHO_(LIMIT_, "d.public_key = ?")
                                                   : WHO_("''", "d.public_key = ?"));
    db_bind_text(st, a->key);
    if (x->v->level >= LEVEL_30) {
        db_bind_text(st, entry->id);
    }
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(a->holder.device, sizeof a->holder.device, "%s", db_col_text(st, "id"));
        (void)snprintf(a->holder.user, sizeof a->holder.user, "%s", db_col_text(st, "user_id"));
        (void)snprintf(a->login, sizeof a->login, "%s", db_col_text(st, "login"));
        (void)snprintf(a->reach, sizeof a->reach, "%s", db_col_text(st, "reach"));
        revoked = strcmp(db_col_text(st, "trust_state"), "revoked") == 0;
        disabled = strcmp(db_col_text(st, "status"), "disabled") == 0;
    }
    db_done(st);
    int known = rc == 1 ? fsm_device_end(x, a->holder.device, &a->device_ends_ms) : 0;
    rc = known != 0 ? known : rc;
    if (rc == 1 && is_over(x, a->device_ends_ms)) {
        return fsm_refuse(x, -ERR_NOT_LOGGED_IN, WHY(login_expired, a->login),
                          "the login of user %s on this device has expired; log in again",
                          a->login);
    }
    if (rc != 0) {
        return rc < 0     ? rc
               : revoked  ? fsm_refuse(x, -ERR_REVOKED, WHY(device_revoked, a->login, a->login),
                                       "this device was revoked; unless user %s is disabled, log in "
                                        "again with SSO or a new invite code (`rap user code %s`)",
                                       a->login, a->login)
               : disabled ? fsm_user_refuse_disabled(x, a->holder.user, a->login)
                          : 0;
    }
    /* The entry node's own key: whoever administers that host. */
    st = db_prepare(x->db, "SELECT 1 FROM node_identities WHERE node_id = ? AND public_key = ?"
                           " AND identity_status = 'active'");
    db_bind_text(st, entry->id);
    uint8_t key[PKI_KEY_BYTES];
    CHECK(hex_decode(a->key, key, sizeof key) == 0);
    db_bind_blob(st, blob_of(key, sizeof key));
    rc = fsm_exists(st);
    (void)snprintf(a->login, sizeof a->login, "node:%s", entry->name);
    return rc == 0 ? fsm_refuse(x, -ERR_NOT_LOGGED_IN, WHY(device_unknown),
                                "this device is not registered; run `rap login --code CODE` with "
                                "an invite code from an administrator (`rap user create NAME`)")
                   : (rc < 0 ? rc : 0);
}

static int no_grant(struct fsm_ctx *x, const struct asking *a, const char *name)
{
    bool node = a->holder.user[0] == '\0';
    const char *who = node ? a->login + 5 : a->login;
    return fsm_refuse(
        x, -ERR_NO_GRANT, WHY(grant_required, who, name, node ? "node" : "user", who, name),
        "%s has no grant for \"%s\"; run `rap access explain %s %s` for details, or ask "
        "an administrator to run `rap grant create --%s %s --resource %s`",
        who, name, a->login, name, node ? "node" : "user", who, name);
}

/* From level 30, a resource that the user may not use is refused exactly like one that does not exist. */
static int refuse_offer(struct fsm_ctx *x, const struct asking *a, struct blob asked,
                        const struct lease_offer *offer)
{
    char name[RESOURCE_TEXT_MAX + 1];
    const char *who = a->holder.user[0] == '\0' ? a->login + 5 : a->login;
    text_copy(name, sizeof name, x->v->level >= LEVEL_30 ? asked : blob_str(a->resource_name));
    switch (offer->refusal) {
        case LEASE_GRANTED:
            return 0;
        case LEASE_NO_GRANT:
            break;
        case LEASE_OUTSIDE_HOURS:
            return fsm_refuse(x, -ERR_NO_GRANT, WHY(grant_outside_schedule, who, name),
                              "%s may not use %s at this time, because the grant's schedule does "
                              "not allow it; run `rap access explain %s %s` for details",
                              who, name, a->login, name);
        case LEASE_OTHER_ORGANIZATION:
            return fsm_refuse(
                x, -ERR_NO_GRANT, WHY(device_limited_to_organization, a->login, a->reach, a->login),
                "user %s logged in with an invite code that is valid only for organization %s; "
                "ask a cluster administrator to run `rap user code %s`",
                a->login, a->reach, a->login);
        case LEASE_ROLES_ON_LIMITED_DEVICE:
            return fsm_refuse(x, -ERR_NO_GRANT, WHY_NEW(roles_on_limited_device),
                              "the grant for %s has groups or roles, which this device cannot use "
                              "because its login is limited to organization %s; ask a cluster "
                              "administrator to run `rap user code %s`",
                              a->resource_name, a->reach, a->login);
        case LEASE_UNCONFIRMED:
        case LEASE_CANNOT_CONFIRM:
        case LEASE_DEVICE_UNAPPROVED:
            return lease_refuse_absent(x, offer, name);
        case LEASE_NEEDS_RECORDING:
            return fsm_refuse(x, -ERR_RECORDED, WHY(recording_requires_console, a->resource_name),
                              "%s requires session recording, which works only in the browser; "
                              "open the resource in the web console",
                              a->resource_name);
        case LEASE_CANNOT_RECORD:
            return fsm_refuse(
                x, -ERR_RECORDED, WHY_NEW(recording_impossible),
                "the grant for %s requires session recording, which is impossible for "
                "this connection; run `rap access explain %s %s` for details",
                a->resource_name, a->login, name);
        case LEASE_NEEDS_BROWSER:
            return fsm_refuse(x, -ERR_DENIED, WHY_NEW(clipboard_requires_console),
                              "the grant restricts the clipboard, so this desktop is available "
                              "only in a browser: open it in the web console");
    }
    return no_grant(x, a, name);
}

/* The resource that was asked for by name is the one that the leader found. */
static int find_resource(struct fsm_ctx *x, const struct lease_issue *b,
                         const struct access_ask *ask, struct asking *a)
{
    char alias[ALIAS_MAX_BYTES + 1];
    struct db_stmt *st = db_prepare(
        x->db, "SELECT name, organization_id, protocol, coalesce(target_ref, '') AS target_ref,"
               " id = ?2 OR name = ?2 OR organization_id || '/' || name = ?2 AS named"
               " FROM organization_resources WHERE id = ?1");
    db_bind_text(st, fsm_id(&b->resource_id, a->holder.resource));
    db_bind_textn(st, (const char *)ask->resource.data, ask->resource.len);
    int rc = db_step(st);
    if (rc == 1 && db_col_int(st, "named") == 0 &&
        (protocol_alias(blob_str(db_col_text(st, "protocol")),
                        blob_str(db_col_text(st, "target_ref")), alias) == 0 ||
         !blob_equal(ask->resource, blob_str(alias)))) {
        rc = 0;
    }
    if (rc == 1) {
        (void)snprintf(a->resource_name, sizeof a->resource_name, "%s", db_col_text(st, "name"));
        (void)snprintf(a->organization, sizeof a->organization, "%s",
                       db_col_text(st, "organization_id"));
        a->by_name = blob_equal(ask->resource, blob_str(a->resource_name));
    }
    db_done(st);
    if (rc == 0) {
        char name[RESOURCE_TEXT_MAX + 1];
        (void)snprintf(name, sizeof name, "%.*s", (int)ask->resource.len,
                       (const char *)ask->resource.data);
        return no_grant(x, a, name);
    }
    return rc < 0 ? rc : 0;
}

int fsm_lease_load_current(struct fsm_ctx *x, const char *id, struct lease_row *ret)
{
    int rc = fsm_lease_load(x, id, ret);
    if (rc != 1) {
        return rc;
    }
    rc = fsm_backlog_review_approvals(x, ret);
    if (rc != 1) {
        return rc < 0 ? rc : 1;
    }
    *ret = (struct lease_row){.id = ""};
    return fsm_lease_load(x, id, ret);
}

/* An approval belongs to one lease, so that lease follows a WireGuard device to another member of its gateway. */
static int move_approved_lease(struct fsm_ctx *x, const struct asking *a)
{
    char id[UUID_TEXT_MAX];
    int rc = gateway_find_approved_lease(x, &a->holder, id);
    if (rc != 1 || (rc = fsm_lease_room(x, a->holder.entry, a->holder.resource)) != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE service_channel_leases SET entry_node_id = ?2, device_key = ?3 WHERE id = ?1", id);
    db_bind_text(st, a->holder.entry);
    db_bind_text(st, a->key);
    if ((rc = db_run(st)) != 0 || db_changes(x->db) == 0) {
        return rc;
    }
    return audit_lease(x, "lease_moved", id, NULL);
}

/* The lease that this device already has for the resource, if any. */
static int find_lease(struct fsm_ctx *x, const struct asking *a, struct lease_row *ret)
{
    char id[UUID_TEXT_MAX];
    *ret = (struct lease_row){.holder = a->holder};
    int rc = move_approved_lease(x, a);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT id FROM service_channel_leases WHERE device_key = ? AND"
                                    " entry_node_id = ? AND resource_id = ?",
                                    a->key);
    db_bind_text(st, a->holder.entry);
    db_bind_text(st, a->holder.resource);
    rc = fsm_one_text(st, id, sizeof id);
    if (rc == 1) {
        rc = fsm_lease_load_current(x, id, ret);
    } else if (rc == 0) {
        rc = fsm_backlog_review_approvals(x, ret);
    }
    ret->holder = a->holder;
    return rc < 0 ? rc : 0;
}

/* A lease that is half over, or under another grant, is renewed. */
static bool still_serves(const struct fsm_ctx *x, const struct lease_row *held,
                         const struct lease_offer *offer)
{
    return strcmp(held->grant_id, offer->grant_id) == 0 && held->expires_at_ms > x->now_ms &&
           (held->pending || offer->needs_approval ||
            2 * (held->expires_at_ms - x->now_ms) > offer->until_ms - x->now_ms);
}

int fsm_lease_store_terms(struct fsm_ctx *x, const char *id, const struct lease_offer *offer)
{
    if (offer->terms_len == 0) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE service_channel_leases SET terms = ?2, grant_ends_at = nullif(?3, 0), expires_at ="
        " ?4, approved_by_user_id = iif(?5, approved_by_user_id, NULL) WHERE id = ?1 AND (terms,"
        " grant_ends_at, expires_at, approved_by_user_id IS NOT NULL) IS NOT (?2, nullif(?3, 0),"
        " ?4, ?5)",
        id);
    db_bind_blob(st, blob_of(offer->terms, offer->terms_len));
    db_bind_int(st, offer->grant_ends_ms);
    db_bind_int(st, offer->until_ms);
    db_bind_int(st, offer->approved);
    const int rc = db_run(st);
    if (rc != 0 || !offer->has_own_account) {
        return rc;
    }
    return fsm_unix_use_record(x, id);
}

static int insert_lease(struct fsm_ctx *x, const struct asking *a, const struct lease_offer *g,
                        const char *id)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO service_channel_leases (id, cluster_id, organization_id, resource_id,"
               " service_class, entry_node_id, grant_id, user_id, device_id, device_key, status,"
               " issued_at, expires_at) VALUES (?, ?, ?, ?, 'remote_workspace', ?, ?,"
               " nullif(?, ''), nullif(?, ''), ?, ?, ?, ?)");
    db_bind_text(st, id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, a->organization);
    db_bind_text(st, a->holder.resource);
    db_bind_text(st, a->holder.entry);
    db_bind_text(st, g->grant_id);
    db_bind_text(st, a->holder.user);
    db_bind_text(st, a->holder.device);
    db_bind_text(st, a->key);
    db_bind_text(st, g->needs_approval ? "pending" : "active");
    db_bind_int(st, x->now_ms);
    db_bind_int(st, g->needs_approval ? x->now_ms + LEASE_PENDING_MS : g->until_ms);
    int rc = db_run(st);
    rc = rc != 0 ? rc : fsm_lease_store_terms(x, id, g);
    rc = rc != 0 ? rc : lease_store_address(x, id, a->address);
    rc = rc != 0 ? rc : g->needs_approval ? access_request_lease_pending(x, id) : tell_ends(x, id);
    return rc != 0
               ? rc
               : audit_lease(x, g->needs_approval ? "lease_requested" : "lease_issued", id, NULL);
}

int fsm_lease_extend(struct fsm_ctx *x, const char *id, const struct lease_offer *offer)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE service_channel_leases SET grant_id = ?,"
                                           " status = 'active', expires_at = ? WHERE id = ?");
    db_bind_text(st, offer->grant_id);
    db_bind_int(st, offer->until_ms);
    db_bind_text(st, id);
    int rc = db_run(st);
    rc = rc != 0 ? rc : fsm_lease_store_terms(x, id, offer);
    rc = rc != 0 ? rc : tell_ends(x, id);
    rc = rc != 0 || offer->approved ? rc : access_request_lease_moved(x, id);
    return rc != 0 ? rc : audit_lease(x, "lease_extended", id, NULL);
}

/* The bare name leads to a lease for which it was asked for; what was asked for as prod/db1 is not what db1 means. */
static int note_name(struct fsm_ctx *x, const struct asking *a, const char *id, bool fresh)
{
    if (x->v->level < LEVEL_29 || (!a->by_name && !fresh)) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE service_channel_leases SET by_name = ?1 WHERE id = ?2 AND by_name <> ?1");
    db_bind_int(st, a->by_name);
    db_bind_text(st, id);
    return db_run(st);
}

static int replace_lease(struct fsm_ctx *x, const struct asking *a, const struct lease_row *held,
                         const struct lease_offer *offer, const char *id)
{
    const struct lease_holder *h = &a->holder;
    int rc = held->id[0] == '\0' ? 0 : fsm_lease_end(x, held->id, "replaced");
    if (rc == 0 && offer->needs_approval) {
        rc = access_request_admit_lease(x, h->user, a->login, h->resource, offer->grant_id);
    }
    rc = rc != 0 ? rc : fsm_lease_room(x, h->entry, h->resource);
    return rc != 0 ? rc : insert_lease(x, a, offer, id);
}

/* A serving node that holds this version of its configuration knows the lease's confirmations (decision 0354). */
#define CONFIG_VERSION_ \
    ", (SELECT min(n.config_index) FROM nodes n WHERE n.id IN (SELECT r.node_id UNION ALL SELECT" \
    " m.node_id FROM egress_pool_members m WHERE m.pool_id = r.egress_pool_id)) AS config_version"

COMMAND_OF_NOBODY(lease_issue);

int fsm_lease_issue(struct fsm_ctx *x, const struct lease_issue *b)
{
    char address[IP_TEXT_MAX_BYTES + 1] = "";
    struct asking a = {.address = {0}};
    struct fsm_node entry;
    struct access_ask ask;
    struct lease_row held;
    struct lease_offer offer;
    char fresh_id[UUID_TEXT_MAX];
    int rc = fsm_node_get_active(x, &b->entry_node_id, &entry);
    rc = rc != 0 ? rc : fsm_node_is_actor(x, &entry);
    rc = rc != 0 ? rc : check_ask(x, b, &ask);
    if (rc != 0) {
        return rc;
    }
    (void)snprintf(a.holder.entry, sizeof a.holder.entry, "%s", entry.id);
    (void)fsm_hex(b->device_key, a.key);
    if ((rc = find_person(x, &entry, &a)) != 0 ||
        (rc = fsm_user_check_backlog(x, a.holder.user)) != 0 ||
        (rc = find_resource(x, b, &ask, &a)) != 0 || (rc = find_lease(x, &a, &held)) != 0 ||
        (rc = access_rule_set(x->v->level)->offer(x, &held, &offer)) != 0 ||
        (rc = refuse_offer(x, &a, ask.resource, &offer)) != 0 ||
        (rc = fsm_lease_check_versions(x, a.holder.resource, a.resource_name)) != 0 ||
        (rc = lease_find_address(x, b, address)) != 0) {
        return rc;
    }
    a.address = blob_str(address);
    const bool serves = still_serves(x, &held, &offer);
    const bool fresh = !serves && (held.id[0] == '\0' || offer.needs_approval || offer.replaces);
    const char *id = fresh ? fsm_id(&b->lease_id, fresh_id) : held.id;
    rc = fresh ? replace_lease(x, &a, &held, &offer, id) : lease_store_address(x, id, a.address);
    rc = rc != 0 || fresh || serves ? rc : fsm_lease_extend(x, id, &offer);
    /* The review that a confirmation causes may still wait in the backlog. */
    if (rc == 0 && serves && offer.has_window) {
        rc = fsm_lease_lost(x, id, "grant_changed");
    }
    if (rc != 0 || (rc = note_name(x, &a, id, fresh)) != 0) {
        return rc;
    }
    const char *sql = x->v->level >= LEVEL_PRESENCE
                          ? FSM_SQL_LEASE_(CONFIG_VERSION_) " WHERE l.id = ?"
                          : FSM_SQL_LEASE " WHERE l.id = ?";
    return fsm_doc_put(x, sql, id);
}

int fsm_lease_lost(struct fsm_ctx *x, const char *id, const char *reason)
{
    struct lease_row lease;
    int rc = fsm_lease_load_current(x, id, &lease);
    if (rc != 1) {
        return rc;
    }
    rc = access_rule_set(x->v->level)->keep_lease(x, &lease);
    return rc < 0 ? rc : rc == 1 ? 0 : fsm_lease_end(x, id, reason);
}

int fsm_leases_lost(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = fsm_lease_lost(x, all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

int fsm_lease_announce_approval(struct fsm_ctx *x, const char *id)
{
    const int rc = tell_ends(x, id);
    return rc != 0 ? rc : audit_lease(x, "lease_approved", id, NULL);
}
