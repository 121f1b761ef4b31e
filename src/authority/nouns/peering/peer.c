/* The row of a peering, its removal and its observed state. */
#include "authority/nouns/peering/peer.h"

#include "authority/nouns/references.h"
#include "authority/state/command.h"
#include "authority/state/query_list.h"

static const char *const state_names[] = {
#define PEER_STATE_(NAME, text) [PEERING_##NAME] = (text),
    PEER_STATES(PEER_STATE_)
#undef PEER_STATE_
};

const char *peering_state_name(enum peering_state state)
{
    return state_names[state];
}

static bool state_parse(struct blob name, enum peering_state *ret)
{
    for (size_t i = 0; i < ARRAY_SIZE(state_names); i++) {
        if (blob_equal(name, blob_str(state_names[i]))) {
            *ret = (enum peering_state)i;
            return true;
        }
    }
    return false;
}

bool peering_is_over(enum peering_state state)
{
    return state == PEERING_ENDED || state == PEERING_LEAVING || state == PEERING_REMOVED;
}

static bool copy_blobs(struct db_stmt *st, struct peering *p)
{
    const struct {
        const char *column;
        struct blob *value;
    } blobs[] = {{"root", &p->root},
                 {"trust_record", &p->trust_record},
                 {"list", &p->list},
                 {"offer_key", &p->offer_key},
                 {"claim", &p->claim},
                 {"authority_set", &p->authority_set},
                 {"shard_hashes", &p->shard_hashes}};
    size_t used = 0;
    for (size_t i = 0; i < ARRAY_SIZE(blobs); i++) {
        const struct blob b = db_col_blob(st, blobs[i].column);
        if (b.len > sizeof p->memory - used) {
            return false;
        }
        if (b.len > 0) {
            memcpy(p->memory + used, b.data, b.len);
        }
        *blobs[i].value = blob_of(p->memory + used, b.len);
        used += b.len;
    }
    return (p->offer_key.len == 0 || p->offer_key.len == PKI_KEY_BYTES) &&
           (p->shard_hashes.len == 0 || p->shard_hashes.len == PEER_SHARD_HASHES_BYTES);
}

static bool copy_row(struct db_stmt *st, struct peering *p)
{
    text_copy(p->id_text, sizeof p->id_text, blob_str(db_col_text(st, "id")));
    text_copy(p->name, sizeof p->name, blob_str(db_col_text(st, "name")));
    text_copy(p->url, sizeof p->url, blob_str(db_col_text(st, "url")));
    text_copy(p->detail, sizeof p->detail, blob_str(db_col_text(st, "detail")));
    text_copy(p->announced_addresses, sizeof p->announced_addresses,
              blob_str(db_col_text(st, "announced_addresses")));
    if (uuid_parse(db_col_text(st, "peer_cluster_id"), &p->peer_cluster_id) != 0) {
        p->peer_cluster_id = UUID_NIL;
    }
    p->is_host = strcmp(db_col_text(st, "side"), "host") == 0;
    p->auditor = !db_col_is_null(st, "role");
    p->local_allowed = db_col_int(st, "local_allowed") != 0;
    p->trust_seq = (uint64_t)db_col_int(st, "trust_seq");
    p->acked_trust_seq = (uint64_t)db_col_int(st, "acked_trust_seq");
    p->list_epoch = (uint64_t)db_col_int(st, "list_epoch");
    p->list_index = (uint64_t)db_col_int(st, "list_index");
    p->expires_at_ms = db_col_int(st, "expires_at");
    p->offer_expires_at_ms = db_col_int(st, "offer_expires_at");
    p->synced_at_ms = db_col_int(st, "synced_at");
    p->signed_at_ms = db_col_int(st, "signed_at");
    p->fresh_at_ms = db_col_int(st, "fresh_at");
    p->stale_after_ms = db_col_int(st, "stale_after_ms");
    p->updated_at_ms = db_col_int(st, "updated_at");
    p->omitted_count = db_col_int(st, "omitted_count");
    p->omitted_devices_count = db_col_int(st, "omitted_devices_count");
    p->addresses_changed_at_ms = db_col_int(st, "addresses_changed_at");
    return uuid_parse(p->id_text, &p->id) == 0 &&
           state_parse(blob_str(db_col_text(st, "state")), &p->state) && copy_blobs(st, p);
}

int peering_get(struct db *db, const char *id, struct peering *ret)
{
    /* The first column of a name is read, so the NULLs count only below LEVEL_31. */
    struct db_stmt *st = fsm_select(
        db,
        "SELECT *, NULL AS announced_addresses, NULL AS addresses_changed_at,"
        " NULL AS omitted_devices_count FROM cluster_peers WHERE id = ?",
        id);
    int rc = db_step(st);
    if (rc == 1 && !copy_row(st, ret)) {
        rc = -ERR_CORRUPT;
    }
    db_done(st);
    return rc < 0 ? rc : rc == 1;
}

int peering_get_by_id(struct db *db, const struct uuid *id, struct peering *ret)
{
    char text[UUID_TEXT_MAX];
    return peering_get(db, fsm_id(id, text), ret);
}

int peering_ids(struct db *db, struct node_ids *ret)
{
    return node_ids_read(db_prepare(db, "SELECT id FROM cluster_peers ORDER BY id"), "id", ret);
}

int64_t peering_access_ends_ms(const struct peering *p)
{
    const int64_t stale_ms = p->fresh_at_ms + p->stale_after_ms;
    return stale_ms < p->expires_at_ms ? stale_ms : p->expires_at_ms;
}

enum peering_state peering_state_at(const struct peering *p, enum peering_state observed,
                                    int64_t now_ms)
{
    if (peering_is_over(p->state)) {
        return p->state;
    }
    if (!p->is_host && p->root.len == 0) {
        return now_ms >= p->offer_expires_at_ms ? PEERING_EXPIRED : PEERING_OFFERED;
    }
    if (now_ms >= p->expires_at_ms) {
        return PEERING_EXPIRED;
    }
    if (!p->is_host) {
        return observed;
    }
    if (observed == PEERING_ACTIVE && p->synced_at_ms == 0) {
        return PEERING_PENDING;
    }
    if (observed != PEERING_BROKEN && p->fresh_at_ms != 0 && now_ms >= peering_access_ends_ms(p)) {
        return PEERING_STALE;
    }
    return observed;
}

int fsm_peering_check_name(struct fsm_ctx *x, struct blob name)
{
    return peer_name_is_valid(name)
               ? 0
               : fsm_refuse(x, -ERR_INVALID, WHY_NEW(peer_name_invalid),
                            "a peer name must be 1 to %d characters of a-z, 0-9 and -, and must "
                            "not be group, local, network, node, rap, robot, team, token, uid or "
                            "user",
                            PEER_NAME_MAX);
}

int fsm_peering_check_room(struct fsm_ctx *x)
{
    int64_t count = 0;
    const int rc = fsm_one_int(db_prepare(x->db, "SELECT count(name) FROM cluster_peers"), &count);
    if (rc < 0) {
        return rc;
    }
    return count < PEERINGS_MAX
               ? 0
               : fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(peer_limit_reached),
                            "the limit of %d peers is reached; remove a peer first", PEERINGS_MAX);
}

int fsm_peering_audit(struct fsm_ctx *x, const char *event, const char *id, const char *key,
                      const char *value)
{
    static const char *const columns[] = {"name", "side", "peer_cluster_id", "role", "detail"};
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = fsm_select(x->db, "SELECT * FROM cluster_peers WHERE id = ?", id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(columns); i++) {
        if (!db_col_is_null(st, columns[i])) {
            fsm_json_text(&j, columns[i], db_col_text(st, columns[i]));
        }
    }
    db_done(st);
    if (key != NULL) {
        fsm_json_text(&j, key, value);
    }
    const struct fsm_audit a = {.event = event, .subject_type = "peer", .subject_id = id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

int fsm_peering_set_state(struct fsm_ctx *x, const struct peering *p, enum peering_state state,
                          struct blob detail)
{
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE cluster_peers SET state = ?2, detail = ?3 WHERE id = ?1", p->id_text);
    db_bind_text(st, peering_state_name(state));
    db_bind_opt(st, detail);
    const int rc = db_run(st);
    return rc != 0 || state == p->state ? rc
                                        : fsm_peering_audit(x, "peer_state_changed", p->id_text,
                                                            "state", peering_state_name(state));
}

int fsm_peering_set_roots(struct fsm_ctx *x, const struct peering *p, struct blob root,
                          struct blob record, uint64_t seq)
{
    char fingerprint[HEX32];
    struct pki_cert cert;
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE cluster_peers SET root = ?2, trust_record = nullif(?3, x''), trust_seq = ?4"
        " WHERE id = ?1",
        p->id_text);
    db_bind_blob(st, root);
    db_bind_blob(st, record);
    db_bind_int(st, (int64_t)seq);
    const int rc = db_run(st);
    if (rc != 0 || p->root.len == 0 || blob_equal(root, p->root) ||
        pki_cert_parse(root, &cert, NULL) != 0) {
        return rc;
    }
    return fsm_peering_audit(x, "peer_root_changed", p->id_text, "root",
                             fsm_hex(blob_of(cert.fingerprint, PKI_HASH_BYTES), fingerprint));
}

int fsm_peering_end(struct fsm_ctx *x, const struct peering *p, enum peering_state state)
{
    int rc = fsm_references_end(x, OBJECT_PEER, OBJECT_DELETED, p->id_text, "peer_removed");
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE cluster_peers SET state = ?2, name = iif(?2 = 'ended', name, NULL), detail = NULL,"
        " offer_key = NULL, list = iif(side = 'home', list, NULL), updated_at = ?3 WHERE id = ?1",
        p->id_text);
    db_bind_text(st, peering_state_name(state));
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

#define PEER_ROWS PEER_ROWS_WITH("")
#define PEER_ROWS_31                                                                               \
    PEER_ROWS_WITH(" p.announced_addresses, coalesce(p.omitted_devices_count, 0) AS"               \
                   " omitted_devices_count, (SELECT json_group_array(login) FROM (SELECT login"    \
                   " FROM cluster_peer_users WHERE p.omitted_count + p.omitted_devices_count > 0"  \
                   " AND peer_id = p.id AND (entry IS NULL OR omitted_devices_count > 0) ORDER BY" \
                   " added_at, login LIMIT 20)) AS omitted_names,")
#define PEER_ROWS_WITH(more)                                                                       \
    "SELECT p.id, p.cluster_id, p.name, p.side, p.state, p.detail, p.url," more                    \
    " p.peer_cluster_id,"                                                                          \
    " p.role, iif(p.side = 'home', coalesce(p.users_count, 0), (SELECT count(*) FROM admin_users"  \
    " WHERE peer_id = p.id)) AS users_count, coalesce(p.omitted_count, 0) AS omitted_count,"       \
    " (SELECT json_group_array(name) FROM (SELECT name FROM teams WHERE peer_id = p.id OR id IN"   \
    " (SELECT team_id FROM cluster_peer_teams WHERE peer_id = p.id) ORDER BY name)) AS team_names," \
    " iif(p.side = 'home' AND p.state IN ('active', 'unreachable'),"                               \
    " (SELECT count(*) FROM cluster_trust_records"                                                 \
    " WHERE seq > p.acked_trust_seq), 0) AS root_records_behind, p.synced_at,"                     \
    " p.fresh_at + p.stale_after_ms AS stale_at, coalesce(p.expires_at, p.offer_expires_at) AS"    \
    " expires_at, p.created_by_user_id, p.created_at FROM cluster_peers p WHERE p.name IS NOT NULL"

int fsm_peering_put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, PEER_ROWS " AND p.id = ?", id);
}

struct db_stmt *peerings_listed(struct db *db)
{
    return db_prepare(db, PEER_ROWS " ORDER BY p.name");
}

struct db_stmt *peerings_polled(struct db *db)
{
    return db_prepare(db, "SELECT id, iif(state = 'leaving', 0, updated_at) AS version FROM"
                          " cluster_peers WHERE side = 'host' AND state NOT IN ('expired', 'ended',"
                          " 'removed') ORDER BY name IS NULL, id");
}

/* A host that does not poll still admits its guests for a while, so clients see it as active. */
struct db_stmt *peering_hosts_of_device(struct db *db, const char *key_hex)
{
    return fsm_select(
        db,
        "SELECT p.id, p.name, iif(p.state = 'unreachable', 'active', p.state) AS state,"
        " p.peer_cluster_id AS cluster_id, lower(hex(p.root)) AS root"
        " FROM cluster_peers p WHERE p.id IN"
        " (SELECT t.peer_id FROM cluster_peer_teams t JOIN team_members m ON m.team_id = t.team_id"
        " JOIN admin_devices d ON d.user_id = m.user_id JOIN admin_users u ON u.id = d.user_id"
        " WHERE d.public_key = ? AND d.organization_id IS NULL AND u.peer_id IS NULL)"
        " ORDER BY p.name",
        key_hex);
}

int fsm_peering_warn_of_split(struct fsm_ctx *x)
{
    char names[PEERINGS_MAX * (PEER_NAME_MAX + 2)], text[sizeof names + 256];
    struct mp_writer w;
    if (x->v->level < LEVEL_PEERING) {
        return 0;
    }
    const int rc = fsm_one_text(
        db_prepare(x->db, "SELECT group_concat(name, ', ') FROM (SELECT name FROM cluster_peers"
                          " WHERE name IS NOT NULL AND state <> 'ended' ORDER BY name)"),
        names, sizeof names);
    if (rc < 0 || names[0] == '\0') {
        return rc < 0 ? rc : 0;
    }
    fsm_warning_text(text, sizeof text,
                     "the peers of this cluster (%s) do not become peers of the new cluster, so "
                     "guests cannot use the nodes that leave. Peer the new cluster with `rap peer "
                     "offer`",
                     names);
    mp_writer_init(&w, &x->warnings);
    mp_put_array(&w, 1);
    mp_put_str(&w, text);
    return 0;
}

COMMAND(peer_remove, IN_CLUSTER, NARROWS, TAKES_AWAY, .about_people = true,
        .asked = {ASKED(peer_remove, peer, remove, AT(peer_id, peers))});

static int refuse_unknown(struct fsm_ctx *x, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    return fsm_refuse(x, -ERR_NOT_FOUND, WHY_NEW(peer_not_found),
                      "there is no peer %s: see `rap peer list`", fsm_id(id, text));
}

int fsm_peer_remove(struct fsm_ctx *x, const struct peer_remove *b)
{
    struct peering p;
    int rc = peering_get_by_id(x->db, &b->peer_id, &p);
    if (rc <= 0 || p.name[0] == '\0') {
        return rc < 0 ? rc : refuse_unknown(x, &b->peer_id);
    }
    rc = fsm_peering_put(x, p.id_text);
    if (rc == 0) {
        rc = fsm_peering_audit(x, "peer_removed", p.id_text, NULL, NULL);
    }
    const bool tells_home = p.is_host && p.state != PEERING_ENDED;
    return rc != 0 ? rc : fsm_peering_end(x, &p, tells_home ? PEERING_LEAVING : PEERING_REMOVED);
}

/* The row of a removed peer also prevents a replay of its terms, so it is never deleted early. */
static int update_tombstone(struct fsm_ctx *x, const struct peering *p)
{
    if (x->now_ms - p->updated_at_ms < PEER_TOMBSTONE_MS) {
        return db_run(fsm_select(x->db, "UPDATE cluster_peers SET state = 'removed' WHERE id = ?",
                                 p->id_text));
    }
    /* The row's item leaves the signed tree, and the row can no longer record the index of that change. */
    x->config_changed = x->config_changed || (!p->is_host && p->list.len > 0);
    return fsm_object_delete(x, OBJECT_PEER, p->id_text, "peer_removed");
}

COMMAND_OF_NOBODY(peer_status);

int fsm_peer_status(struct fsm_ctx *x, const struct peer_status *b)
{
    struct peering p;
    enum peering_state reported = PEERING_ACTIVE;
    const int rc = peering_get_by_id(x->db, &b->peer_id, &p);
    if (rc <= 0) {
        return rc < 0 ? rc : refuse_unknown(x, &b->peer_id);
    }
    const bool known = state_parse(b->state, &reported);
    if (known && reported == PEERING_REMOVED && p.name[0] == '\0') {
        return update_tombstone(x, &p);
    }
    if (!known || peering_is_over(p.state) ||
        (reported != PEERING_ACTIVE && reported != PEERING_UNREACHABLE &&
         reported != PEERING_BROKEN)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(peer_state_invalid),
                          "the reported state does not apply to a peering that is %s",
                          peering_state_name(p.state));
    }
    if (!p.is_host && x->v->level < LEVEL_SILENT_PEER_HOSTS) {
        reported = PEERING_ACTIVE;
    }
    return fsm_peering_set_state(x, &p, peering_state_at(&p, reported, x->now_ms), b->detail);
}

#define NAMED_PEERS "(SELECT id FROM cluster_peers WHERE name IS NOT NULL)"

ROWS(peers,
     .find = {.noun = "peer",
              .reason = "peer_not_found",
              .list = "rap peer list",
              QUERY_IDS(NAMED_PEERS, "id"),
              .by_name = "SELECT id FROM cluster_peers WHERE name = ?",
              .names = "SELECT name FROM cluster_peers WHERE name IS NOT NULL"},
     .said = {.by_name = "SELECT id FROM cluster_peers WHERE name = ?1",
              .by_part = PART_OF(NAMED_PEERS, "id")},
     .list = &query_named_list, .query = {{.all = PEER_ROWS_31}});
