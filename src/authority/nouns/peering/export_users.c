/* The users and devices that the home cluster exports to each host, from LEVEL_31 on.
 *
 * A host deletes a guest who is absent from its list, together with the guest's grants. A user or device that is listed
 * therefore keeps its place, and a newcomer that does not fit waits until there is room. Only an expired login gives up
 * its place. A removal needs no room, so a revocation always reaches the host.
 *
 * cluster_peer_users has a row for each member of an exported team. A command updates only the rows of the users that it
 * has changed. */
#include "authority/nouns/peering/peer.h"

#include "authority/nouns/node_config/told.h"

#define SHARD_ENTRIES_MAX_BYTES (PEER_SHARD_MAX - 5) /* without the array's header */
/* An entry grows by up to 2 bytes with its teams, and by up to 8 with each expiry. Newcomers leave room for that. */
#define SHARD_FILL_MAX_BYTES 21500
_Static_assert(SHARD_FILL_MAX_BYTES + 2 * PEER_SHARD_USERS_MAX + 8 * PEER_SHARD_DEVICES_MAX <=
                   SHARD_ENTRIES_MAX_BYTES,
               "a listed user must always fit");

struct export_usage {
    int64_t users, devices, bytes, omitted_users, omitted_devices;
};

/* The list of one peer during a command. */
struct roster {
    struct fsm_ctx *x;
    char peer_id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    struct export_usage before, total; /* without bytes */
    struct export_usage shards[PEER_SHARDS];
    bool shard_is_read[PEER_SHARDS];
    bool has_new_room;
};

/* A row of cluster_peer_users. */
struct export_row {
    bool exists;
    char login[NAME_MAX_BYTES + 1];
    unsigned shard;
    struct buf entry; /* empty: the user is omitted */
    int64_t devices_count, omitted_devices_count, expires_at_ms;
};

struct export_device {
    uint8_t key[PKI_KEY_BYTES];
    char name[NAME_MAX_BYTES + 1];
    int64_t expires_at_ms;
    bool listed;
};

struct export_user {
    struct uuid id;
    char login[NAME_MAX_BYTES + 1];
    uint64_t teams; /* 0: the user is in no exported team */
    bool disabled;
    struct export_device *devices;
    size_t devices_count;
};

/* --- the entry of one user --- */

/* A device that is limited to an organization is not exported: that organization's administrators can create one. */
static int read_export_devices(struct db *db, const char *user_id, struct export_user *u)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT public_key, name, expires_at FROM admin_devices WHERE user_id = ? AND trust_state"
        " <> 'revoked' AND organization_id IS NULL AND gateway_node_id IS NULL ORDER BY id",
        user_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct export_device d = {.expires_at_ms = db_col_int(st, "expires_at")};
        text_copy(d.name, sizeof d.name, blob_str(db_col_text(st, "name")));
        if (hex_decode(db_col_text(st, "public_key"), d.key, sizeof d.key) == 0) {
            u->devices = xrealloc(u->devices, (u->devices_count + 1) * sizeof d);
            u->devices[u->devices_count++] = d;
        }
    }
    db_done(st);
    return rc;
}

/* Trust is not transitive: a guest is never exported, even as a member of a local team. */
static int read_export_user(const struct roster *r, const char *user_id, struct export_user *u)
{
    struct db_stmt *st = fsm_select(
        r->x->db,
        "SELECT login, status, (SELECT sum(1 << (SELECT count(*) FROM cluster_peer_teams e WHERE"
        " e.peer_id = ?2 AND e.team_id < t.team_id)) FROM cluster_peer_teams t CROSS JOIN"
        " team_members m ON m.team_id = t.team_id AND m.user_id = ?1 WHERE t.peer_id = ?2) AS teams"
        " FROM admin_users WHERE id = ?1 AND peer_id IS NULL",
        user_id);
    db_bind_text(st, r->peer_id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(u->login, sizeof u->login, blob_str(db_col_text(st, "login")));
        u->disabled = strcmp(db_col_text(st, "status"), "active") != 0;
        u->teams = (uint64_t)db_col_int(st, "teams");
    }
    db_done(st);
    if (u->teams == 0) {
        return rc < 0 ? rc : 0;
    }
    return uuid_parse(user_id, &u->id) != 0 ? -ERR_CORRUPT
                                            : read_export_devices(r->x->db, user_id, u);
}

static bool login_has_expired(const struct roster *r, const struct export_device *d)
{
    return d->expires_at_ms != 0 && d->expires_at_ms <= r->x->now_ms;
}

/* The devices of a disabled user are listed as expired, so that the host keeps the user's client nodes. */
static void encode_entry(const struct export_user *u, struct export_row *row)
{
    struct mp_writer w;
    row->devices_count = 0;
    row->expires_at_ms = 0;
    for (size_t i = 0; i < u->devices_count; i++) {
        row->devices_count += u->devices[i].listed;
    }
    buf_clear(&row->entry);
    mp_writer_init(&w, &row->entry);
    mp_put_array(&w, 4);
    mp_put_uuid(&w, &u->id);
    mp_put_str(&w, u->login);
    mp_put_u64(&w, u->teams);
    mp_put_array(&w, (uint32_t)row->devices_count);
    for (size_t i = 0; i < u->devices_count; i++) {
        const struct export_device *d = &u->devices[i];
        if (!d->listed) {
            continue;
        }
        mp_put_array(&w, 3);
        mp_put_bin(&w, blob_of(d->key, sizeof d->key));
        mp_put_str(&w, d->name);
        mp_put_i64(&w, u->disabled ? PEER_LONG_AGO_MS : d->expires_at_ms);
        if (d->expires_at_ms != 0 &&
            (row->expires_at_ms == 0 || d->expires_at_ms < row->expires_at_ms)) {
            row->expires_at_ms = d->expires_at_ms;
        }
    }
}

static bool entry_has_device(struct blob entry, const struct export_device *d)
{
    struct mp_reader r;
    mp_reader_init(&r, entry);
    for (uint32_t fields = mp_get_array(&r, 4); fields > 1; fields--) {
        (void)mp_skip(&r);
    }
    for (uint32_t left = mp_get_array(&r, PEER_SHARD_DEVICES_MAX); left > 0; left--) {
        struct mp_reader device;
        mp_reader_init(&device, mp_skip(&r));
        (void)mp_get_array(&device, 3);
        if (blob_equal(mp_get_bin(&device, PKI_KEY_BYTES), blob_of(d->key, sizeof d->key))) {
            return true;
        }
    }
    return false;
}

/* --- the limits --- */

static int read_shard_usage(struct roster *r, unsigned shard)
{
    if (r->shard_is_read[shard]) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        r->x->db,
        "SELECT count(length(entry)) AS users, sum(devices_count) AS devices, sum(length(entry)) AS"
        " bytes FROM cluster_peer_users WHERE peer_id = ? AND shard = ?",
        r->peer_id);
    db_bind_int(st, shard);
    const int rc = db_step(st);
    if (rc == 1) {
        r->shards[shard] = (struct export_usage){.users = db_col_int(st, "users"),
                                                 .devices = db_col_int(st, "devices"),
                                                 .bytes = db_col_int(st, "bytes")};
        r->shard_is_read[shard] = true;
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* sign: 1 adds the row to the usage, and -1 subtracts it. */
static void count_row(struct roster *r, const struct export_row *row, int64_t sign)
{
    if (!row->exists) {
        return;
    }
    struct export_usage *shard = &r->shards[row->shard];
    const bool listed = row->entry.len > 0;
    shard->users += sign * listed;
    shard->devices += sign * row->devices_count;
    shard->bytes += sign * (int64_t)row->entry.len;
    r->total.users += sign * listed;
    r->total.devices += sign * row->devices_count;
    r->total.omitted_users += sign * !listed;
    r->total.omitted_devices += sign * row->omitted_devices_count;
}

/* Encodes the entry, and returns whether it fits beside those of the other users. */
static bool entry_fits(const struct roster *r, const struct export_user *u, int64_t max_bytes,
                       struct export_row *row)
{
    const struct export_usage *shard = &r->shards[row->shard];
    encode_entry(u, row);
    return row->entry.err == 0 && r->total.users < PEER_USERS_MAX &&
           shard->users < PEER_SHARD_USERS_MAX &&
           r->total.devices + row->devices_count <= PEER_DEVICES_MAX &&
           shard->devices + row->devices_count <= PEER_SHARD_DEVICES_MAX &&
           shard->bytes + (int64_t)row->entry.len <= max_bytes;
}

enum placement {
    PLACE_KEEP,         /* Listed devices stay, and other valid devices are added if they fit. */
    PLACE_DROP_EXPIRED, /* Listed devices stay unless their login has expired. */
    PLACE_AS_LEVEL_30,  /* The user is listed with all devices or not at all. */
};

/* Only a shard that level 30 has filled can be too small for a listed user. The newest devices then lose their place. */
static bool keep_listed(const struct roster *r, struct export_user *u, struct export_row *row)
{
    for (size_t left = u->devices_count; !entry_fits(r, u, SHARD_ENTRIES_MAX_BYTES, row); left--) {
        if (left == 0) {
            return false;
        }
        u->devices[left - 1].listed = false;
    }
    return true;
}

static void choose_entry(const struct roster *r, struct export_user *u, struct blob old_entry,
                         enum placement how, struct export_row *row)
{
    for (size_t i = 0; i < u->devices_count; i++) {
        struct export_device *d = &u->devices[i];
        d->listed = how == PLACE_AS_LEVEL_30 || (entry_has_device(old_entry, d) &&
                                                 (how == PLACE_KEEP || !login_has_expired(r, d)));
    }
    const bool listed = how == PLACE_AS_LEVEL_30 ? entry_fits(r, u, SHARD_ENTRIES_MAX_BYTES, row)
                        : old_entry.len > 0      ? keep_listed(r, u, row)
                                                 : entry_fits(r, u, SHARD_FILL_MAX_BYTES, row);
    if (!listed) {
        buf_clear(&row->entry);
        row->devices_count = 0;
        row->expires_at_ms = 0;
        return;
    }
    for (size_t i = 0; i < u->devices_count; i++) {
        struct export_device *d = &u->devices[i];
        if (d->listed || u->disabled || login_has_expired(r, d)) {
            continue;
        }
        d->listed = true;
        if (how == PLACE_DROP_EXPIRED || !entry_fits(r, u, SHARD_FILL_MAX_BYTES, row)) {
            d->listed = false;
            row->omitted_devices_count++;
        }
    }
    encode_entry(u, row);
}

/* --- the row of one user --- */

static int read_export_row(const struct roster *r, const char *user_id, struct export_row *row)
{
    struct db_stmt *st = fsm_select(
        r->x->db,
        "SELECT login, entry, devices_count, omitted_devices_count, expires_at FROM"
        " cluster_peer_users INDEXED BY cluster_peer_users_by_user WHERE peer_id = ? AND user_id = "
        "?",
        r->peer_id);
    db_bind_text(st, user_id);
    const int rc = db_step(st);
    if (rc == 1) {
        const struct blob entry = db_col_blob(st, "entry");
        row->exists = true;
        text_copy(row->login, sizeof row->login, blob_str(db_col_text(st, "login")));
        row->shard = peering_shard_of(blob_str(row->login));
        buf_add(&row->entry, entry.data, entry.len);
        row->devices_count = db_col_int(st, "devices_count");
        row->omitted_devices_count = db_col_int(st, "omitted_devices_count");
        row->expires_at_ms = db_col_int(st, "expires_at");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* Binds the primary key to the first four parameters. */
static struct db_stmt *select_export_row(const struct roster *r, const char *sql,
                                         const char *user_id, const struct export_row *row)
{
    struct db_stmt *st = fsm_select(r->x->db, sql, r->peer_id);
    db_bind_int(st, row->shard);
    db_bind_text(st, row->login);
    db_bind_text(st, user_id);
    return st;
}

static int write_export_row(const struct roster *r, const char *user_id,
                            const struct export_row *old, const struct export_row *row)
{
    const bool stays = old->exists && row->exists && strcmp(old->login, row->login) == 0;
    int rc = 0;
    if (old->exists && !stays) {
        rc = db_run(
            select_export_row(r,
                              "DELETE FROM cluster_peer_users WHERE peer_id = ? AND shard = ?"
                              " AND login = ? AND user_id = ?",
                              user_id, old));
    }
    if (rc != 0 || !row->exists ||
        (stays && blob_equal(buf_blob(&old->entry), buf_blob(&row->entry)) &&
         old->omitted_devices_count == row->omitted_devices_count &&
         old->expires_at_ms == row->expires_at_ms)) {
        return rc;
    }
    struct db_stmt *st = select_export_row(
        r,
        "INSERT INTO cluster_peer_users (peer_id, shard, login, user_id, entry, devices_count,"
        " omitted_devices_count, expires_at, cluster_id, added_at) VALUES (?1, ?2, ?3, ?4,"
        " nullif(?5, x''), ?6, ?7, nullif(?8, 0), ?9, ?10) ON CONFLICT (peer_id, shard, login, "
        "user_id)"
        " DO UPDATE SET entry = nullif(?5, x''), devices_count = ?6, omitted_devices_count = ?7,"
        " expires_at = nullif(?8, 0)",
        user_id, row);
    db_bind_blob(st, buf_blob(&row->entry));
    db_bind_int(st, row->devices_count);
    db_bind_int(st, row->omitted_devices_count);
    db_bind_int(st, row->expires_at_ms);
    db_bind_text(st, r->x->cluster_id);
    db_bind_int(st, r->x->now_ms);
    return db_run(st);
}

/* Makes the user's row match the user's teams and devices. */
static int place_user(struct roster *r, const char *user_id, enum placement how)
{
    struct export_user u = {0};
    struct export_row old = {0}, row = {0};
    buf_init(&old.entry, PEER_SHARD_MAX);
    buf_init(&row.entry, PEER_SHARD_MAX);
    int rc = read_export_row(r, user_id, &old);
    rc = rc != 0 ? rc : read_export_user(r, user_id, &u);
    row.exists = u.teams != 0;
    row.shard = peering_shard_of(blob_str(u.login));
    text_copy(row.login, sizeof row.login, blob_str(u.login));
    rc = rc != 0 || !old.exists ? rc : read_shard_usage(r, old.shard);
    rc = rc != 0 || !row.exists ? rc : read_shard_usage(r, row.shard);
    if (rc == 0) {
        count_row(r, &old, -1);
        if (row.exists) {
            choose_entry(r, &u, buf_blob(&old.entry), how, &row);
        }
        count_row(r, &row, 1);
        r->has_new_room = r->has_new_room || row.entry.len < old.entry.len ||
                          row.devices_count < old.devices_count;
        rc = write_export_row(r, user_id, &old, &row);
    }
    free(u.devices);
    buf_fini(&old.entry);
    buf_fini(&row.entry);
    return rc;
}

/* --- the list of one peer --- */

/* Places the users in the statement's column `id` until *used reaches the limit, if `used` is not NULL. Takes over the
 * statement. */
static int place_users(struct roster *r, struct db_stmt *st, enum placement how,
                       const int64_t *used, int64_t limit)
{
    struct node_ids users = {0};
    int rc = node_ids_read(st, "id", &users);
    for (size_t i = 0; rc == 0 && i < users.count && (used == NULL || *used < limit); i++) {
        rc = place_user(r, users.id[i], how);
    }
    node_ids_fini(&users);
    return rc;
}

#define ROWS_IN_TURN(condition) \
    "SELECT user_id AS id FROM cluster_peer_users WHERE peer_id = ? AND " condition " ORDER BY added_at, login"

static int admit_waiting(struct roster *r)
{
    struct db *db = r->x->db;
    int rc = 0;
    if (r->total.omitted_devices > 0 ||
        (r->total.omitted_users > 0 && r->total.users < PEER_USERS_MAX)) {
        struct db_stmt *st = fsm_select(db, ROWS_IN_TURN("expires_at <= ?"), r->peer_id);
        db_bind_int(st, r->x->now_ms);
        rc = place_users(r, st, PLACE_DROP_EXPIRED, NULL, 0);
    }
    if (rc == 0 && r->has_new_room && r->total.omitted_devices > 0) {
        rc = place_users(r, fsm_select(db, ROWS_IN_TURN("omitted_devices_count > 0"), r->peer_id),
                         PLACE_KEEP, &r->total.devices, PEER_DEVICES_MAX);
    }
    if (rc == 0 && r->has_new_room && r->total.omitted_users > 0) {
        rc = place_users(r, fsm_select(db, ROWS_IN_TURN("entry IS NULL"), r->peer_id), PLACE_KEEP,
                         &r->total.users, PEER_USERS_MAX);
    }
    return rc;
}

/* A user who does not administer the cluster learns nothing about its peers. */
static void warn_of_overflow(const struct roster *r)
{
    if (!r->x->person.delegated && (r->total.omitted_users > r->before.omitted_users ||
                                    r->total.omitted_devices > r->before.omitted_devices)) {
        fsm_warn(r->x,
                 "the export to peer %s is over a limit (omitted users: %lld, omitted devices: "
                 "%lld); see `rap peer list %s`",
                 r->name, (long long)r->total.omitted_users, (long long)r->total.omitted_devices,
                 r->name);
    }
}

static int roster_finish(struct roster *r)
{
    const int rc = admit_waiting(r);
    if (rc != 0) {
        return rc;
    }
    warn_of_overflow(r);
    struct db_stmt *st = fsm_select(
        r->x->db,
        "UPDATE cluster_peers SET (users_count, devices_count, omitted_count, "
        "omitted_devices_count)"
        " = (?2, ?3, ?4, ?5) WHERE id = ?1 AND (users_count, devices_count, omitted_count,"
        " omitted_devices_count) IS NOT (?2, ?3, ?4, ?5)",
        r->peer_id);
    db_bind_int(st, r->total.users);
    db_bind_int(st, r->total.devices);
    db_bind_int(st, r->total.omitted_users);
    db_bind_int(st, r->total.omitted_devices);
    return db_run(st);
}

static int roster_open(struct fsm_ctx *x, const char *peer_id, struct roster *ret)
{
    *ret = (struct roster){.x = x};
    text_copy(ret->peer_id, sizeof ret->peer_id, blob_str(peer_id));
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT name, users_count, devices_count, omitted_count,"
                                    " omitted_devices_count FROM cluster_peers WHERE id = ?",
                                    peer_id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
        ret->before = (struct export_usage){
            .users = db_col_int(st, "users_count"),
            .devices = db_col_int(st, "devices_count"),
            .omitted_users = db_col_int(st, "omitted_count"),
            .omitted_devices = db_col_int(st, "omitted_devices_count")};
        ret->total = ret->before;
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

#define EXPORTED_MEMBERS                                                                          \
    "SELECT id FROM admin_users WHERE id IN (SELECT m.user_id FROM cluster_peer_teams t JOIN"     \
    " team_members m ON m.team_id = t.team_id WHERE t.peer_id = ?1)"

static int follow_teams(struct roster *r)
{
    struct db *db = r->x->db;
    const int rc = place_users(r, fsm_select(db, ROWS_IN_TURN("1"), r->peer_id), PLACE_KEEP, NULL,
                               0);
    return rc != 0
               ? rc
               : place_users(r,
                             fsm_select(db,
                                        EXPORTED_MEMBERS
                                        " AND id NOT IN (SELECT user_id FROM"
                                        " cluster_peer_users WHERE peer_id = ?1) ORDER BY login",
                                        r->peer_id),
                             PLACE_KEEP, NULL, 0);
}

int fsm_peering_users_upgrade(struct fsm_ctx *x)
{
    struct node_ids peers = {0};
    int rc = node_ids_read(
        db_prepare(x->db, "SELECT id FROM cluster_peers WHERE side = 'home' ORDER BY id"), "id",
        &peers);
    for (size_t i = 0; rc == 0 && i < peers.count; i++) {
        struct roster r;
        rc = roster_open(x, peers.id[i], &r);
        r.total = (struct export_usage){0};
        r.has_new_room = true;
        rc = rc != 0
                 ? rc
                 : place_users(&r, fsm_select(x->db, EXPORTED_MEMBERS " ORDER BY login", r.peer_id),
                               PLACE_AS_LEVEL_30, NULL, 0);
        rc = rc != 0 ? rc : roster_finish(&r);
    }
    node_ids_fini(&peers);
    return rc;
}

/* --- the changes of one command --- */

struct rosters {
    struct roster *all;
    size_t count;
};

/* *ret is valid until the next call. */
static int roster_of(struct fsm_ctx *x, struct rosters *rosters, const char *peer_id,
                     struct roster **ret)
{
    for (size_t i = 0; i < rosters->count; i++) {
        if (strcmp(rosters->all[i].peer_id, peer_id) == 0) {
            *ret = &rosters->all[i];
            return 0;
        }
    }
    rosters->all = xrealloc(rosters->all, (rosters->count + 1) * sizeof *rosters->all);
    *ret = &rosters->all[rosters->count++];
    return roster_open(x, peer_id, *ret);
}

static int follow_user(struct fsm_ctx *x, struct rosters *rosters, const char *user_id)
{
    struct node_ids peers = {0};
    int rc = node_ids_read(
        fsm_select(
            x->db,
            "SELECT peer_id FROM cluster_peer_users WHERE user_id = ?1 UNION SELECT peer_id"
            " FROM cluster_peer_teams WHERE team_id IN (SELECT team_id FROM team_members WHERE"
            " user_id = ?1) ORDER BY 1",
            user_id),
        "peer_id", &peers);
    for (size_t i = 0; rc == 0 && i < peers.count; i++) {
        struct roster *r;
        rc = roster_of(x, rosters, peers.id[i], &r);
        rc = rc != 0 ? rc : place_user(r, user_id, PLACE_KEEP);
    }
    node_ids_fini(&peers);
    return rc;
}

static int compare_id_texts(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void sort_and_deduplicate(struct node_ids *ids)
{
    size_t kept = 0;
    if (ids->count > 1) {
        qsort(ids->id, ids->count, sizeof ids->id[0], compare_id_texts);
    }
    for (size_t i = 0; i < ids->count; i++) {
        if (kept == 0 || strcmp(ids->id[kept - 1], ids->id[i]) != 0) {
            memmove(ids->id[kept++], ids->id[i], sizeof ids->id[0]);
        }
    }
    ids->count = kept;
}

struct changed_ids {
    struct node_ids peers, users;
};

static int note_changed_ids(void *data, const struct told_row *row, const struct told_row *other)
{
    struct changed_ids *changed = data;
    char id[TOLD_TEXT_MAX + 1];
    (void)other;
    if (told_is_of(row, "cluster_peer_teams")) {
        node_ids_add(&changed->peers, told_text(row, "peer_id", id));
    } else if (told_is_of(row, "admin_users")) {
        node_ids_add(&changed->users, told_text(row, "id", id));
    } else if (told_is_of(row, "team_members") ||
               (told_is_of(row, "admin_devices") && told_is_null(row, "gateway_node_id"))) {
        node_ids_add(&changed->users, told_text(row, "user_id", id));
    }
    return 0;
}

int fsm_peering_users_follow(struct fsm_ctx *x, struct told_mark since)
{
    struct changed_ids changed = {0};
    struct rosters rosters = {0};
    int rc = x->v->level < LEVEL_PEER_USERS
                 ? 0
                 : told_each_change(x->f, since, note_changed_ids, &changed);
    sort_and_deduplicate(&changed.peers);
    sort_and_deduplicate(&changed.users);
    for (size_t i = 0; rc == 0 && i < changed.peers.count; i++) {
        struct roster *r;
        rc = roster_of(x, &rosters, changed.peers.id[i], &r);
        rc = rc != 0 ? rc : follow_teams(r);
    }
    for (size_t i = 0; rc == 0 && i < changed.users.count; i++) {
        rc = follow_user(x, &rosters, changed.users.id[i]);
    }
    for (size_t i = 0; rc == 0 && i < rosters.count; i++) {
        rc = roster_finish(&rosters.all[i]);
    }
    free(rosters.all);
    node_ids_fini(&changed.peers);
    node_ids_fini(&changed.users);
    return rc;
}
