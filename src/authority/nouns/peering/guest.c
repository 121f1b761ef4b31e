/* Guests: the users of a peer, as ordinary rows of the host cluster. The home cluster decides which users, devices and
 * teams exist. The host decides everything else, and its own `user disable` and `device revoke` outlast every list. */
#include "authority/nouns/peering/peer.h"

#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/device.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/identity/user_role.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/references.h"

#define REMOVED_AT_HOME "removed_at_home"

/* The ids are hashed, so that a peer cannot choose the id of a local object. The first bytes keep the order by age. */
static struct uuid local_id(const struct peering *p, const char *kind, const struct uuid *home_id,
                            struct blob extra)
{
    uint8_t hash[PKI_HASH_BYTES];
    const struct blob parts[] = {blob_str(kind), blob_of(p->id.b, sizeof p->id.b),
                                 blob_of(home_id->b, sizeof home_id->b), extra};
    pki_sha256_parts(parts, ARRAY_SIZE(parts), hash);
    struct uuid id = uuid_make(0, hash);
    memcpy(id.b, home_id->b, 6);
    return id;
}

/* Returns false if PEER:NAME is too long. */
static bool local_name(const struct peering *p, struct blob name, char ret[NAME_MAX_BYTES + 1])
{
    return snprintf(ret, NAME_MAX_BYTES + 1, "%s:%.*s", p->name, (int)name.len,
                    (const char *)name.data) <= NAME_MAX_BYTES;
}

static int audit_skipped(struct fsm_ctx *x, const struct peering *p, struct blob name,
                         const char *cause)
{
    char text[256];
    (void)snprintf(text, sizeof text, "%.*s: %s", (int)name.len, (const char *)name.data, cause);
    return fsm_peering_audit(x, "guest_skipped", p->id_text, "reason", text);
}

static int is_full(struct fsm_ctx *x, const char *count_sql, int64_t limit, bool *ret)
{
    int64_t count = 0;
    const int rc = fsm_one_int(db_prepare(x->db, count_sql), &count);
    *ret = count >= limit;
    return rc < 0 ? rc : 0;
}

/* --- teams --- */

static void team_id_of(const struct peering *p, const struct peer_team *t, char ret[UUID_TEXT_MAX])
{
    const struct uuid id = local_id(p, "team", &t->team_id, t->name);
    uuid_format(&id, ret);
}

static int delete_team_unless_listed(struct fsm_ctx *x, const struct peering *p,
                                     const struct peer_list_view *list, const char *id)
{
    char listed[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    for (uint32_t i = 0; i < list->list.teams.count; i++) {
        team_id_of(p, &list->teams[i], listed);
        if (strcmp(listed, id) == 0) {
            return 0;
        }
    }
    int rc = fsm_one_text(fsm_select(x->db, "SELECT name FROM teams WHERE id = ?", id), name,
                          sizeof name);
    rc = rc < 0 ? rc : fsm_object_delete(x, OBJECT_TEAM, id, REMOVED_AT_HOME);
    return rc != 0 ? rc : fsm_audit_simple(x, "team_deleted", "team", id, "name", blob_str(name));
}

static int create_team(struct fsm_ctx *x, const struct peering *p, const struct peer_team *t)
{
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    bool full = false;
    team_id_of(p, t, id);
    int rc = fsm_exists(fsm_select(x->db, "SELECT 1 FROM teams WHERE id = ?", id));
    rc = rc != 0 ? rc : is_full(x, "SELECT count(*) FROM teams", TEAMS_MAX, &full);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    if (full || !local_name(p, t->name, name)) {
        return audit_skipped(x, p, t->name,
                             full ? "the team limit is reached" : "the team name is too long");
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO teams (id, cluster_id, name, created_at, peer_id) VALUES (?, ?, ?, ?, ?)", id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, name);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, p->id_text);
    rc = db_run(st);
    return rc != 0 ? rc : fsm_audit_simple(x, "team_created", "team", id, "name", blob_str(name));
}

int fsm_guests_sync_teams(struct fsm_ctx *x, const struct peering *p,
                          const struct peer_list_view *list)
{
    struct node_ids held = {0};
    int rc = node_ids_read(
        fsm_select(x->db, "SELECT id FROM teams WHERE peer_id = ? ORDER BY id", p->id_text), "id",
        &held);
    for (size_t i = 0; rc == 0 && i < held.count; i++) {
        rc = delete_team_unless_listed(x, p, list, held.id[i]);
    }
    node_ids_fini(&held);
    for (uint32_t i = 0; rc == 0 && i < list->list.teams.count; i++) {
        rc = create_team(x, p, &list->teams[i]);
    }
    return rc;
}

/* --- devices --- */

static int64_t device_expiry_ms(const struct peering *p, int64_t home_expires_ms)
{
    const int64_t ends_ms = peering_access_ends_ms(p);
    return home_expires_ms != 0 && home_expires_ms < ends_ms ? home_expires_ms : ends_ms;
}

/* Ends or restores what depends on a device whose expiry has moved. */
static int follow_expiry(struct fsm_ctx *x, const char *id, const char *user_id, int64_t old_ms,
                         int64_t new_ms)
{
    if (new_ms <= x->now_ms) {
        return old_ms <= x->now_ms
                   ? 0
                   : fsm_references_end(x, OBJECT_DEVICE, OBJECT_EXPIRED, id, "expired_at_home");
    }
    if (new_ms < old_ms) {
        struct db_stmt *st = fsm_select(
            x->db,
            "SELECT id FROM service_channel_leases WHERE user_id = ? AND device_id = ? AND"
            " expires_at > ? ORDER BY id",
            user_id);
        db_bind_text(st, id);
        db_bind_int(st, new_ms);
        return fsm_leases_end(x, st, "expired_at_home");
    }
    const int rc = old_ms > x->now_ms
                       ? 0
                       : fsm_exists(fsm_select(
                             x->db, "SELECT 1 FROM admin_users WHERE id = ? AND status = 'active'",
                             user_id));
    return rc <= 0 ? rc : fsm_computers_disable(x, user_id, false);
}

/* `listed` is NULL if the expiry at home has not changed. */
static int update_device(struct fsm_ctx *x, const struct peering *p, const char *id,
                         const char *user_id, const struct peer_device *listed)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT expires_at, home_expires_at FROM admin_devices WHERE id = ?", id);
    int rc = db_step(st);
    const int64_t old_ms = rc == 1 ? db_col_int(st, "expires_at") : 0;
    const int64_t old_home_ms = rc == 1 ? db_col_int(st, "home_expires_at") : 0;
    db_done(st);
    const int64_t home_ms = listed == NULL ? old_home_ms : listed->expires_at_ms;
    const int64_t new_ms = device_expiry_ms(p, home_ms);
    if (rc <= 0 || (new_ms == old_ms && home_ms == old_home_ms)) {
        return rc < 0 ? rc : 0;
    }
    st = fsm_select(
        x->db,
        "UPDATE admin_devices SET expires_at = ?2, home_expires_at = nullif(?3, 0) WHERE id = ?1",
        id);
    db_bind_int(st, new_ms);
    db_bind_int(st, home_ms);
    rc = db_run(st);
    return rc != 0 ? rc : follow_expiry(x, id, user_id, old_ms, new_ms);
}

static int insert_device(struct fsm_ctx *x, const struct peering *p, const char *user_id,
                         const struct peer_device *d, const char *key)
{
    char id[UUID_TEXT_MAX];
    /* A device that returns gets a new id, by which the client knows that it must join again. */
    const struct uuid now = uuid_make(x->now_ms, x->cmd->request_id.b + 6);
    const struct uuid device_id = local_id(p, "device", &now, d->key);
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO admin_devices (id, cluster_id, user_id, name, public_key, trust_state,"
        " created_at, expires_at, home_expires_at) VALUES (?, ?, ?, ?, ?, 'known', ?, ?,"
        " nullif(?, 0))",
        fsm_id(&device_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, user_id);
    db_bind_opt(st, d->name);
    db_bind_text(st, key);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, device_expiry_ms(p, d->expires_at_ms));
    db_bind_int(st, d->expires_at_ms);
    const int rc = db_run(st);
    return rc != 0 ? rc : fsm_device_audit(x, "device_bound", id, blob_of(NULL, 0));
}

static int sync_device(struct fsm_ctx *x, const struct peering *p, const char *user_id,
                       const struct peer_device *d)
{
    char key[HEX32], id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        x->db, "SELECT id FROM admin_devices WHERE public_key = ? AND user_id = ?",
        fsm_hex(d->key, key));
    db_bind_text(st, user_id);
    int rc = fsm_one_text(st, id, sizeof id);
    if (rc != 0) {
        return rc < 0 ? rc : update_device(x, p, id, user_id, d);
    }
    /* A list must not take over the key of another user's device, or the key with which a node asks for leases. */
    st = fsm_select(x->db,
                    "SELECT 1 FROM admin_devices WHERE public_key = ?1 UNION ALL"
                    " SELECT 1 FROM node_identities WHERE public_key = ?2",
                    key);
    db_bind_blob(st, d->key);
    rc = fsm_exists(st);
    if (rc == 0) {
        rc = wireguard_key_is_delegated(x->db, x->v->level, key);
    }
    if (rc != 0) {
        return rc < 0 ? rc : audit_skipped(x, p, d->name, "the device key is already in use");
    }
    return insert_device(x, p, user_id, d, key);
}

static int delete_device_unless_listed(struct fsm_ctx *x, const char *id,
                                       const struct peer_device *devices, size_t count)
{
    char held[HEX32], listed[HEX32];
    int rc = fsm_one_text(
        fsm_select(x->db, "SELECT public_key FROM admin_devices WHERE id = ?", id), held,
        sizeof held);
    for (size_t i = 0; rc >= 0 && i < count; i++) {
        if (strcmp(fsm_hex(devices[i].key, listed), held) == 0) {
            return 0;
        }
    }
    rc = rc < 0 ? rc : fsm_device_audit(x, "device_revoked", id, blob_str(REMOVED_AT_HOME));
    return rc != 0 ? rc : fsm_object_delete(x, OBJECT_DEVICE, id, REMOVED_AT_HOME);
}

/* A device that the host has revoked keeps its row, so that no list can bring the key back. */
static int live_devices(struct fsm_ctx *x, const char *user_id, struct node_ids *ret)
{
    return node_ids_read(fsm_select(x->db,
                                    "SELECT id FROM admin_devices WHERE user_id = ? AND"
                                    " trust_state <> 'revoked' ORDER BY id",
                                    user_id),
                         "id", ret);
}

static int sync_devices(struct fsm_ctx *x, const struct peering *p, const char *user_id,
                        const struct peer_device *devices, size_t count)
{
    struct node_ids held = {0};
    int rc = live_devices(x, user_id, &held);
    for (size_t i = 0; rc == 0 && i < held.count; i++) {
        rc = delete_device_unless_listed(x, held.id[i], devices, count);
    }
    node_ids_fini(&held);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        rc = sync_device(x, p, user_id, &devices[i]);
    }
    return rc;
}

/* --- users --- */

static int sync_role(struct fsm_ctx *x, const struct peering *p, const char *user_id)
{
    static const char bindings[] =
        "SELECT id FROM admin_role_bindings WHERE user_id = ? ORDER BY id";
    char id[UUID_TEXT_MAX];
    struct uuid user;
    if (!p->auditor) {
        return fsm_roles_unbind(x, fsm_select(x->db, bindings, user_id));
    }
    const int rc = fsm_exists(fsm_select(x->db, bindings, user_id));
    if (rc != 0 || uuid_parse(user_id, &user) != 0) {
        return rc < 0 ? rc : 0;
    }
    const struct uuid binding = local_id(p, "role", &user, blob_str("auditor"));
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO admin_role_bindings (id, cluster_id, user_id, role, organization_id,"
        " created_at) VALUES (?, ?, ?, 'auditor', '', ?)",
        fsm_id(&binding, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, user_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

static int sync_memberships(struct fsm_ctx *x, const struct peering *p,
                            const struct peer_list_view *list, const char *user_id, uint64_t teams)
{
    int rc = 0;
    /* Teams are joined first, so that a lease can move to the grant of a new team. */
    for (int joins = 1; joins >= 0; joins--) {
        for (uint32_t i = 0; rc == 0 && i < list->list.teams.count; i++) {
            char team[UUID_TEXT_MAX];
            team_id_of(p, &list->teams[i], team);
            if ((int)(teams >> i & 1) == joins) {
                rc = fsm_team_set_member(x, team, user_id, joins == 1);
            }
        }
    }
    return rc;
}

struct guest {
    char id[UUID_TEXT_MAX], login[NAME_MAX_BYTES + 1];
    bool disabled;
};

static int delete_guest(struct fsm_ctx *x, const struct guest *g)
{
    const int rc = fsm_object_delete(x, OBJECT_USER, g->id, REMOVED_AT_HOME);
    return rc != 0
               ? rc
               : fsm_audit_simple(x, "user_removed", "user", g->id, "login", blob_str(g->login));
}

static int insert_guest(struct fsm_ctx *x, const struct peering *p, const struct guest *g)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "INSERT INTO admin_users (id, cluster_id, login, status, created_at, updated_at, peer_id)"
        " VALUES (?1, ?2, ?3, ?4, ?5, ?5, ?6)",
        g->id);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, g->login);
    db_bind_text(st, g->disabled ? "disabled" : "active");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, p->id_text);
    const int rc = db_run(st);
    return rc != 0
               ? rc
               : fsm_audit_simple(x, "user_created", "user", g->id, "login", blob_str(g->login));
}

/* Returns 1, 0 if there is no such user, or an error. */
static int find_guest(struct fsm_ctx *x, const char *id_or_login, struct guest *ret)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT id, login, status FROM admin_users WHERE id = ?1 OR login = ?1",
        id_or_login);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->id, sizeof ret->id, blob_str(db_col_text(st, "id")));
        text_copy(ret->login, sizeof ret->login, blob_str(db_col_text(st, "login")));
        ret->disabled = strcmp(db_col_text(st, "status"), "active") != 0;
    }
    db_done(st);
    return rc < 0 ? rc : rc == 1;
}

static int move_revoked_devices(struct fsm_ctx *x, const char *from_id, const char *to_id)
{
    struct node_ids revoked = {0};
    int rc = node_ids_read(fsm_select(x->db,
                                      "SELECT id FROM admin_devices WHERE user_id = ? AND"
                                      " trust_state = 'revoked' ORDER BY id",
                                      from_id),
                           "id", &revoked);
    for (size_t i = 0; rc == 0 && i < revoked.count; i++) {
        struct db_stmt *st = fsm_select(x->db, "UPDATE admin_devices SET user_id = ? WHERE id = ?",
                                        to_id);
        db_bind_text(st, revoked.id[i]);
        rc = db_run(st);
    }
    node_ids_fini(&revoked);
    return rc;
}

/* Returns 1 if the guest's row exists afterwards. A new user with an old login inherits only a disabling and the
 * revoked devices. */
static int ensure_guest(struct fsm_ctx *x, const struct peering *p, const struct peer_user *u,
                        struct guest *g)
{
    struct guest held = {.disabled = false};
    bool full = false;
    int rc = find_guest(x, g->login, &held);
    if (rc == 1 && strcmp(held.id, g->id) == 0) {
        return 1;
    }
    if (rc == 1) {
        rc = move_revoked_devices(x, held.id, g->id);
        rc = rc != 0 ? rc : delete_guest(x, &held);
    } else if (rc == 0) {
        rc = is_full(x, "SELECT count(*) FROM admin_users", USERS_MAX, &full);
    }
    if (rc != 0 || full) {
        return rc != 0 ? rc : audit_skipped(x, p, u->login, "the user limit is reached");
    }
    g->disabled = held.disabled;
    rc = insert_guest(x, p, g);
    return rc != 0 ? rc : 1;
}

static int sync_user(struct fsm_ctx *x, const struct peering *p, const struct peer_list_view *list,
                     const struct peer_shard *shard, const struct peer_user *u)
{
    struct guest g;
    if (!local_name(p, u->login, g.login)) {
        return audit_skipped(x, p, u->login, "the user name is too long");
    }
    const struct uuid id = local_id(p, "user", &u->id, u->login);
    uuid_format(&id, g.id);
    int rc = ensure_guest(x, p, u, &g);
    if (rc <= 0) {
        return rc;
    }
    rc = sync_role(x, p, g.id);
    rc = rc != 0 ? rc : sync_memberships(x, p, list, g.id, u->teams);
    return rc != 0 ? rc
                   : sync_devices(x, p, g.id, &shard->devices[u->first_device], u->devices_count);
}

static int remove_guest_unless_listed(struct fsm_ctx *x, const struct peering *p,
                                      const struct peer_list_view *list, unsigned number,
                                      const struct peer_shard *shard, const char *id)
{
    struct guest g;
    int rc = find_guest(x, id, &g);
    if (rc <= 0) {
        return rc;
    }
    const char *colon = strchr(g.login, ':');
    const struct blob login = blob_str(colon == NULL ? g.login : colon + 1);
    if (peering_shard_of(login) != number) {
        return 0;
    }
    for (size_t i = 0; i < shard->users_count; i++) {
        if (blob_equal(shard->users[i].login, login)) {
            return 0;
        }
    }
    rc = sync_devices(x, p, id, NULL, 0);
    rc = rc != 0
             ? rc
             : fsm_exists(fsm_select(x->db, "SELECT 1 FROM admin_devices WHERE user_id = ?", id));
    if (rc < 0) {
        return rc;
    }
    /* The row stays if it records a decision of the host: a disabled user or a revoked device. */
    return g.disabled || rc == 1 ? sync_memberships(x, p, list, id, 0) : delete_guest(x, &g);
}

static int guests_of(struct fsm_ctx *x, const struct peering *p, struct node_ids *ret)
{
    return node_ids_read(
        fsm_select(x->db, "SELECT id FROM admin_users WHERE peer_id = ? ORDER BY id", p->id_text),
        "id", ret);
}

int fsm_guests_sync_shard(struct fsm_ctx *x, const struct peering *p,
                          const struct peer_list_view *list, unsigned number,
                          const struct peer_shard *shard)
{
    struct node_ids held = {0};
    int rc = guests_of(x, p, &held);
    for (size_t i = 0; rc == 0 && i < held.count; i++) {
        rc = remove_guest_unless_listed(x, p, list, number, shard, held.id[i]);
    }
    node_ids_fini(&held);
    for (size_t i = 0; rc == 0 && i < shard->users_count; i++) {
        rc = sync_user(x, p, list, shard, &shard->users[i]);
    }
    return rc;
}

int fsm_guests_apply_terms(struct fsm_ctx *x, const struct peering *p)
{
    struct node_ids guests = {0};
    int rc = guests_of(x, p, &guests);
    for (size_t i = 0; rc == 0 && i < guests.count; i++) {
        struct node_ids devices = {0};
        rc = sync_role(x, p, guests.id[i]);
        rc = rc != 0 ? rc : live_devices(x, guests.id[i], &devices);
        for (size_t k = 0; rc == 0 && k < devices.count; k++) {
            rc = update_device(x, p, devices.id[k], guests.id[i], NULL);
        }
        node_ids_fini(&devices);
    }
    node_ids_fini(&guests);
    return rc;
}

/* --- guards for other commands --- */

int fsm_guest_refuse(struct fsm_ctx *x, const char *user_id, const char *action)
{
    char login[NAME_MAX_BYTES + 1];
    if (x->v->level < LEVEL_PEERING) {
        return 0;
    }
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT login FROM admin_users WHERE id = ? AND peer_id IS NOT NULL",
                   user_id),
        login, sizeof login);
    return rc <= 0 ? rc
                   : fsm_refuse(x, -ERR_DENIED, WHY_NEW(user_is_guest),
                                "cannot %s guest %s: the home cluster manages this user, and this "
                                "cluster can only grant access to a guest or disable the guest",
                                action, login);
}

int fsm_guest_team_refuse(struct fsm_ctx *x, const char *team_id)
{
    char name[NAME_MAX_BYTES + 1];
    if (x->v->level < LEVEL_PEERING) {
        return 0;
    }
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT name FROM teams WHERE id = ? AND peer_id IS NOT NULL", team_id),
        name, sizeof name);
    return rc <= 0 ? rc
                   : fsm_refuse(x, -ERR_DENIED, WHY_NEW(team_belongs_to_peer),
                                "team %s belongs to a peer, so this cluster cannot change, delete "
                                "or export it",
                                name);
}
