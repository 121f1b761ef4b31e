/* The list that the home cluster signs for one host: the teams, the addresses and the hash of each shard. An entry
 * hashes only the shards whose rows it has changed. */
#include "authority/nouns/peering/peer.h"

#include "authority/nouns/membership/api_address.h"
#include "authority/nouns/node_config/told.h"
#include "wire/node_msg.h"

int peering_list_encode(struct db *db, const struct peering *p, struct blob shard_hashes,
                        const char *own_addresses, struct buf *out)
{
    struct peer_list list = {.shard_hashes = shard_hashes,
                             .ended = peering_is_over(p->state),
                             .addresses = blob_str(own_addresses)};
    struct db_stmt *st = fsm_select(
        db,
        "SELECT t.id, t.name FROM cluster_peer_teams p JOIN teams t ON t.id = p.team_id WHERE"
        " p.peer_id = ? ORDER BY t.id",
        p->id_text);
    int rc;
    AUTO_BUF(teams, PEER_LIST_MAX);
    while ((rc = db_step(st)) == 1 && list.teams.count < PEER_TEAMS_MAX) {
        struct peer_team team = {.name = blob_str(db_col_text(st, "name"))};
        if (uuid_parse(db_col_text(st, "id"), &team.team_id) == 0) {
            msg_list_add(&peer_team_desc, &team, &teams, &list.teams.count);
        }
    }
    db_done(st);
    list.teams.raw = buf_blob(&teams);
    msg_encode(&peer_list_desc, &list, out);
    return rc < 0 ? rc : 0;
}

int fsm_peering_list_store(struct fsm *f, const struct peering *p, struct blob list)
{
    if (blob_equal(p->list, list)) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        f->db, "UPDATE cluster_peers SET list = ?2, list_index = ?3 WHERE id = ?1", p->id_text);
    db_bind_blob(st, list);
    db_bind_int(st, (int64_t)f->vars.index);
    return db_run(st);
}

int peering_shard_encode(struct db *db, const char *peer_id, size_t number, struct buf *out)
{
    struct mp_writer w;
    uint32_t count = 0;
    struct db_stmt *st = fsm_select(db,
                                    "SELECT entry FROM cluster_peer_users WHERE peer_id = ? AND"
                                    " shard = ? AND entry IS NOT NULL ORDER BY login",
                                    peer_id);
    int rc;
    db_bind_int(st, (int64_t)number);
    AUTO_BUF(users, PEER_SHARD_MAX);
    while ((rc = db_step(st)) == 1) {
        const struct blob entry = db_col_blob(st, "entry");
        buf_add(&users, entry.data, entry.len);
        count++;
    }
    db_done(st);
    mp_writer_init(&w, out);
    mp_put_array(&w, count);
    buf_add(out, users.data, users.len);
    if (rc != 0) {
        return rc;
    }
    return users.err != 0 ? users.err : out->err;
}

static int hash_shard(struct db *db, const char *peer_id, size_t number,
                      uint8_t ret[PKI_HASH_BYTES])
{
    AUTO_BUF(shard, PEER_SHARD_MAX);
    const int rc = peering_shard_encode(db, peer_id, number, &shard);
    pki_sha256(buf_blob(&shard), ret);
    return rc;
}

static bool has_other_addresses(struct blob list, const char *own_addresses)
{
    struct peer_list_view view;
    return peer_list_parse(list, &view) == 0 &&
           !blob_equal(view.list.addresses, blob_str(own_addresses));
}

/* The time stays until the host polls again. */
static int note_changed_addresses(struct fsm *f, const char *id)
{
    struct db_stmt *st = fsm_select(
        f->db,
        "UPDATE cluster_peers SET addresses_changed_at = ?2 WHERE id = ?1 AND"
        " addresses_changed_at IS NULL",
        id);
    db_bind_int(st, f->vars.time_ms);
    return db_run(st);
}

struct outdated_list {
    char peer_id[UUID_TEXT_MAX];
    bool shards[PEER_SHARDS];
};

/* Until a host has claimed the offer, the peer has no list. */
static int update_list(struct fsm *f, const struct outdated_list *outdated,
                       const char *own_addresses)
{
    uint8_t hashes[PEER_SHARDS][PKI_HASH_BYTES];
    struct peering p;
    struct peer_list_view held;
    int rc = peering_get(f->db, outdated->peer_id, &p);
    if (rc <= 0 || p.is_host || p.root.len == 0) {
        return rc < 0 ? rc : 0;
    }
    const bool has_list = peer_list_parse(p.list, &held) == 0;
    rc = has_other_addresses(p.list, own_addresses) ? note_changed_addresses(f, p.id_text) : 0;
    for (size_t i = 0; rc == 0 && i < PEER_SHARDS; i++) {
        if (has_list && !outdated->shards[i]) {
            memcpy(hashes[i], held.list.shard_hashes.data + i * PKI_HASH_BYTES, PKI_HASH_BYTES);
        } else {
            rc = hash_shard(f->db, p.id_text, i, hashes[i]);
        }
    }
    AUTO_BUF(list, PEER_LIST_MAX);
    if (rc != 0 || (rc = peering_list_encode(f->db, &p, blob_of(hashes, sizeof hashes),
                                             own_addresses, &list)) != 0) {
        return rc;
    }
    return fsm_peering_list_store(f, &p, buf_blob(&list));
}

struct outdated_lists {
    struct outdated_list *all;
    size_t count;
};

static struct outdated_list *outdate(struct outdated_lists *lists, const char *peer_id)
{
    for (size_t i = lists->count; i-- > 0;) {
        if (strcmp(lists->all[i].peer_id, peer_id) == 0) {
            return &lists->all[i];
        }
    }
    lists->all = xrealloc(lists->all, (lists->count + 1) * sizeof *lists->all);
    struct outdated_list *ret = &lists->all[lists->count++];
    *ret = (struct outdated_list){0};
    text_copy(ret->peer_id, sizeof ret->peer_id, blob_str(peer_id));
    return ret;
}

static int outdate_changed(void *lists, const struct told_row *row, const struct told_row *other)
{
    char id[TOLD_TEXT_MAX + 1];
    (void)other;
    if (told_is_of(row, "cluster_peers")) {
        (void)outdate(lists, told_text(row, "id", id));
    } else if (told_is_of(row, "cluster_peer_teams")) {
        (void)outdate(lists, told_text(row, "peer_id", id));
    } else if (told_is_of(row, "cluster_peer_users")) {
        struct outdated_list *list = outdate(lists, told_text(row, "peer_id", id));
        list->shards[told_number(row, "shard") % PEER_SHARDS] = true;
    }
    return 0;
}

/* All lists have the same addresses, so one list shows whether they are current. A cluster without a host gets "". */
static int read_own_addresses(struct fsm *f, char ret[PEER_ADDRESSES_MAX + 1], bool *ret_changed)
{
    struct db_stmt *st = db_prepare(f->db, "SELECT list FROM cluster_peers WHERE side = 'home' AND"
                                           " root IS NOT NULL ORDER BY id LIMIT 1");
    int rc = db_step(st);
    if (rc == 1) {
        rc = api_addresses_for_peers(f->db, ret);
        *ret_changed = has_other_addresses(db_col_blob(st, "list"), ret);
    }
    db_done(st);
    return rc;
}

int fsm_peering_lists_update(struct fsm *f)
{
    char addresses[PEER_ADDRESSES_MAX + 1] = "";
    struct outdated_lists lists = {0};
    struct node_ids ids = {0};
    bool moved = false;
    if (f->vars.level < LEVEL_PEERING || f->changes.err != 0) {
        return 0;
    }
    if (f->vars.level < LEVEL_31) {
        return fsm_peering_lists_update_30(f);
    }
    int rc = told_each_change(f, (struct told_mark){0}, outdate_changed, &lists);
    rc = rc != 0 ? rc : read_own_addresses(f, addresses, &moved);
    rc = rc != 0 || !moved ? rc : peering_ids(f->db, &ids);
    for (size_t i = 0; i < ids.count; i++) {
        (void)outdate(&lists, ids.id[i]);
    }
    for (size_t i = 0; rc == 0 && i < lists.count; i++) {
        rc = update_list(f, &lists.all[i], addresses);
    }
    node_ids_fini(&ids);
    free(lists.all);
    return rc;
}
