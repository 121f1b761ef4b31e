/* The lists of a home cluster at level 30, which is frozen. Every change rebuilds every list, and a list that is over a
 * limit omits the users whose logins sort last. */
#include "authority/nouns/peering/peer.h"

#define ARRAY_HEADER_MAX 5

struct builder {
    struct db *db;
    struct peering_export *out;
    struct node_ids teams;
    struct buf users[PEER_SHARDS];
    uint32_t users_count[PEER_SHARDS], devices_count[PEER_SHARDS];
    uint32_t all_devices_count;
};

static int team_mask(const struct builder *b, const char *user_id, uint64_t *ret)
{
    struct db_stmt *st = fsm_select(b->db, "SELECT team_id FROM team_members WHERE user_id = ?",
                                    user_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        for (size_t i = 0; i < b->teams.count; i++) {
            *ret |= (uint64_t)(strcmp(b->teams.id[i], db_col_text(st, "team_id")) == 0) << i;
        }
    }
    db_done(st);
    return rc;
}

static int put_devices(struct db *db, const char *user_id, bool disabled, struct buf *out,
                       uint32_t *count)
{
    struct mp_writer w;
    struct db_stmt *st = fsm_select(
        db,
        "SELECT public_key, name, expires_at FROM admin_devices WHERE "
        "user_id = ? AND trust_state <>"
        " 'revoked' AND organization_id IS NULL AND gateway_node_id IS NULL ORDER BY id",
        user_id);
    int rc;
    mp_writer_init(&w, out);
    while ((rc = db_step(st)) == 1) {
        uint8_t key[PKI_KEY_BYTES];
        if (hex_decode(db_col_text(st, "public_key"), key, sizeof key) == 0) {
            mp_put_array(&w, 3);
            mp_put_bin(&w, blob_of(key, sizeof key));
            mp_put_str(&w, db_col_text(st, "name"));
            mp_put_i64(&w, disabled ? PEER_LONG_AGO_MS : db_col_int(st, "expires_at"));
            (*count)++;
        }
    }
    db_done(st);
    return rc;
}

/* A user who does not fit is omitted, and so has no access to the host. */
static void add_if_room(struct builder *b, unsigned shard, const struct buf *user, uint32_t devices)
{
    if (user->err != 0 || b->out->users_count == PEER_USERS_MAX ||
        b->all_devices_count + devices > PEER_DEVICES_MAX ||
        b->users_count[shard] == PEER_SHARD_USERS_MAX ||
        b->devices_count[shard] + devices > PEER_SHARD_DEVICES_MAX ||
        b->users[shard].len + user->len + ARRAY_HEADER_MAX > PEER_SHARD_MAX) {
        b->out->omitted_count++;
        return;
    }
    buf_add(&b->users[shard], user->data, user->len);
    b->users_count[shard]++;
    b->devices_count[shard] += devices;
    b->all_devices_count += devices;
    b->out->users_count++;
}

static int add_user(struct builder *b, struct db_stmt *row)
{
    const char *id = db_col_text(row, "id"), *login = db_col_text(row, "login");
    struct uuid user_id;
    struct mp_writer w;
    uint64_t teams = 0;
    uint32_t count = 0;
    AUTO_BUF(user, PEER_SHARD_MAX);
    AUTO_BUF(devices, PEER_SHARD_MAX);
    int rc = uuid_parse(id, &user_id) == 0 ? team_mask(b, id, &teams) : -ERR_CORRUPT;
    if (rc == 0) {
        const bool disabled = strcmp(db_col_text(row, "status"), "active") != 0;
        rc = put_devices(b->db, id, disabled, &devices, &count);
    }
    if (rc == 0) {
        mp_writer_init(&w, &user);
        mp_put_array(&w, 4);
        mp_put_uuid(&w, &user_id);
        mp_put_str(&w, login);
        mp_put_u64(&w, teams);
        mp_put_array(&w, count);
        buf_add(&user, devices.data, devices.len);
        user.err = devices.err != 0 ? devices.err : user.err;
        add_if_room(b, peering_shard_of(blob_str(login)), &user, count);
    }
    return rc;
}

static int add_users(struct builder *b, const char *peer_id)
{
    /* Trust is not transitive: a guest is never exported, even as a member of a local team. */
    struct db_stmt *st = fsm_select(b->db,
                                    "SELECT id, login, status FROM admin_users WHERE peer_id IS "
                                    "NULL AND id IN (SELECT m.user_id"
                                    " FROM cluster_peer_teams p JOIN team_members m ON m.team_id = "
                                    "p.team_id WHERE p.peer_id = ?)"
                                    " ORDER BY login",
                                    peer_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        rc = add_user(b, st);
        if (rc != 0) {
            break;
        }
    }
    db_done(st);
    return rc;
}

int peering_export_build(struct db *db, const struct peering *p, struct peering_export *ret)
{
    uint8_t hashes[PEER_SHARDS][PKI_HASH_BYTES] = {0};
    struct builder b = {.db = db, .out = ret};
    *ret = (struct peering_export){.users_count = 0};
    buf_init(&ret->list, PEER_LIST_MAX);
    for (size_t i = 0; i < PEER_SHARDS; i++) {
        buf_init(&b.users[i], PEER_SHARD_MAX);
        buf_init(&ret->shards[i], PEER_SHARD_MAX);
    }
    int rc = node_ids_read(
        fsm_select(db, "SELECT team_id FROM cluster_peer_teams WHERE peer_id = ? ORDER BY team_id",
                   p->id_text),
        "team_id", &b.teams);
    rc = rc != 0 ? rc : add_users(&b, p->id_text);
    for (size_t i = 0; i < PEER_SHARDS; i++) {
        struct mp_writer w;
        mp_writer_init(&w, &ret->shards[i]);
        mp_put_array(&w, b.users_count[i]);
        buf_add(&ret->shards[i], b.users[i].data, b.users[i].len);
        pki_sha256(buf_blob(&ret->shards[i]), hashes[i]);
        buf_fini(&b.users[i]);
    }
    rc = rc != 0 ? rc : peering_list_encode(db, p, blob_of(hashes, sizeof hashes), "", &ret->list);
    node_ids_fini(&b.teams);
    return rc;
}

void peering_export_fini(struct peering_export *e)
{
    buf_fini(&e->list);
    for (size_t i = 0; i < PEER_SHARDS; i++) {
        buf_fini(&e->shards[i]);
    }
}

static int rebuild_list(struct fsm *f, const char *id)
{
    struct peering p;
    struct peering_export e;
    int rc = peering_get(f->db, id, &p);
    if (rc <= 0 || p.is_host) {
        return rc < 0 ? rc : 0;
    }
    rc = peering_export_build(f->db, &p, &e);
    if (rc == 0 && p.root.len > 0) {
        rc = fsm_peering_list_store(f, &p, buf_blob(&e.list));
    }
    if (rc == 0) {
        struct db_stmt *st = fsm_select(
            f->db,
            "UPDATE cluster_peers SET users_count = ?2, omitted_count = ?3 WHERE id = ?1 AND"
            " (users_count IS NOT ?2 OR omitted_count IS NOT ?3)",
            id);
        db_bind_int(st, e.users_count);
        db_bind_int(st, e.omitted_count);
        rc = db_run(st);
    }
    peering_export_fini(&e);
    return rc;
}

static bool affects_lists(struct blob changes)
{
    static const char *const tables[] = {"admin_users", "admin_devices", "team_members",
                                         "cluster_peers", "cluster_peer_teams"};
    struct fsm_change c;
    while (fsm_change_next(&changes, &c)) {
        for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
            if (blob_equal(c.table, blob_str(tables[i]))) {
                return true;
            }
        }
    }
    return false;
}

int fsm_peering_lists_update_30(struct fsm *f)
{
    struct node_ids ids = {0};
    int rc = affects_lists(buf_blob(&f->changes)) ? peering_ids(f->db, &ids) : 0;
    for (size_t i = 0; rc == 0 && i < ids.count; i++) {
        rc = rebuild_list(f, ids.id[i]);
    }
    node_ids_fini(&ids);
    return rc;
}
