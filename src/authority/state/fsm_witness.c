/* The tree and the history that a majority signs (decision 0008), kept beside the rows they are made
 * of: after each entry the items of the nodes whose rows it changed are made anew. Everything here is
 * a function of the rows, so it is built again from them after a restore. Nothing is kept while there
 * is no authority set: such a cluster has no witness. */
#include "authority/state/command.h"

#include "authority/state/fsm_cut.h"
#include "pki/peering.h"

/* Rows of these tables are what one node's part is cut from. */
static const struct {
    const char *table;
    const char *node_column;
} node_tables[] = {
    {"nodes", "id"},
    {"cluster_memberships", "node_id"},
    {"node_role_assignments", "node_id"},
};

void fsm_witness_reset(struct fsm *f)
{
    merkle_unref(f->tree);
    f->tree = NULL;
    config_sizes_clear(&f->sizes);
    history_fini(&f->history);
    history_init(&f->history);
    buf_fini(&f->audit_new);
    buf_init(&f->audit_new, SIZE_MAX);
    f->set = (struct witness_set){.known = false};
    f->witness_count = 0;
    f->witness_next = 0;
}

/* --- items --- */

/* rc is the result of building the part. A part that is too large gets a hash that matches no configuration. The tree
 * therefore stays complete, and only the nodes that need this part receive no new configuration.
 * Returns the encoded size, which is at least CONFIG_MAX_BYTES for such a part. */
static size_t part_hash(int rc, const struct config_body *body, enum witness_part part,
                        uint8_t ret[PKI_HASH_BYTES])
{
    struct buf bytes;
    buf_init(&bytes, 4 * CONFIG_MAX_BYTES);
    if (rc == 0) {
        msg_encode(&config_body_desc, body, &bytes);
        rc = bytes.err;
    }
    if (rc != 0 || witness_part_hash(buf_blob(&bytes), part, ret) != 0) {
        pki_sha256(blob_str("nothing that can be told"), ret);
    }
    const size_t size = rc == -ERR_TOO_LARGE ? CONFIG_MAX_BYTES : bytes.len;
    buf_fini(&bytes);
    return size;
}

/* Returns the result of building a part, which is the same on every replica. The entry is already committed, so a replica
 * whose own database has failed can only stop. */
static int shared_result(int rc, struct db_faults before)
{
    if (rc != 0 && db_faults().local != before.local) {
        fatal("cannot read the state to build a node configuration: %s", err_text(rc));
    }
    return db_faults().misuses != before.misuses ? -ERR_INTERNAL : rc;
}

static struct merkle *put_cluster(struct fsm *f, struct merkle *t)
{
    struct cut c;
    uint8_t key[PKI_HASH_BYTES];
    uint8_t value[PKI_HASH_BYTES];
    cut_init(&c);
    const struct db_faults before = db_faults();
    const int rc = shared_result(fsm_telling.cut_cluster(f->db, f->vars.level, &c), before);
    f->sizes.shared_bytes = part_hash(rc, &c.body, WITNESS_CLUSTER_PART, value);
    witness_cluster_key(key);
    cut_fini(&c);
    return merkle_put(t, key, value);
}

/* ret_index: the node's config_index, 0 when there is no such node. */
static struct merkle *put_node(struct fsm *f, struct merkle *t, const struct uuid *id,
                               uint64_t *ret_index)
{
    struct cut c;
    uint8_t key[PKI_HASH_BYTES];
    uint8_t value[PKI_HASH_BYTES];
    uint8_t config[PKI_HASH_BYTES];
    cut_init(&c);
    witness_node_key(id, key);
    const struct db_faults before = db_faults();
    const int rc = shared_result(fsm_telling.cut_node(f->db, f->vars.level, id, &c), before);
    *ret_index = c.config_index;
    struct config_size size = {.node_id = *id, .rules_omitted = c.rules_omitted};
    if (rc == -ERR_NOT_FOUND || strcmp(c.membership, "revoked") == 0) {
        t = merkle_drop(t, key);
    } else {
        size.bytes = part_hash(rc, &c.body, WITNESS_NODE_PART, config);
        witness_node_value(&(struct node_leaf){.node_id = *id,
                                               .fingerprint = blob_of(c.fingerprint, 32),
                                               .membership_status = blob_str(c.membership),
                                               .config = blob_of(config, sizeof config)},
                           value);
        t = merkle_put(t, key, value);
    }
    config_sizes_note(&f->sizes, &size);
    cut_fini(&c);
    return t;
}

/* Puts the list of each peer to which this cluster exports users. Returns the index of the newest change to a list. */
static uint64_t put_peer_lists(struct fsm *f, struct merkle **t)
{
    uint64_t newest = 0;
    if (f->vars.level < LEVEL_30) {
        return 0;
    }
    struct db_stmt *st = db_prepare(f->db,
                                    "SELECT id, peer_cluster_id, list, list_index FROM"
                                    " cluster_peers WHERE side = 'home' AND list IS NOT NULL");
    while (db_step(st) == 1) {
        uint8_t key[PKI_HASH_BYTES], value[PKI_HASH_BYTES];
        struct uuid id, host;
        const uint64_t index = (uint64_t)db_col_int(st, "list_index");
        newest = index > newest ? index : newest;
        if (t != NULL && uuid_parse(db_col_text(st, "id"), &id) == 0 &&
            uuid_parse(db_col_text(st, "peer_cluster_id"), &host) == 0) {
            peering_item_key(&host, &id, key);
            pki_sha256(db_col_blob(st, "list"), value);
            *t = merkle_put(*t, key, value);
        }
    }
    db_done(st);
    return newest;
}

/* -ERR_CORRUPT: rows that no command makes; an image of somebody else's may have them. */
static int build(struct fsm *f, struct merkle **ret)
{
    struct merkle *t = put_cluster(f, NULL);
    struct db_stmt *st = db_prepare(f->db, "SELECT id FROM nodes ORDER BY id");
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct uuid id;
        uint64_t index;
        if (uuid_parse(db_col_text(st, "id"), &id) != 0) {
            rc = -ERR_CORRUPT;
            break;
        }
        t = put_node(f, t, &id, &index);
    }
    db_done(st);
    (void)put_peer_lists(f, &t);
    *ret = t;
    return rc;
}

void fsm_witness_rebuilt(struct fsm *f, uint8_t ret_root[PKI_HASH_BYTES])
{
    struct merkle *t;
    CHECK(build(f, &t) == 0);
    merkle_root(t, ret_root);
    merkle_unref(t);
}

/* --- the record of an index --- */

/* The audit as of the end of entry `index`. */
static void audit_at(struct fsm *f, uint64_t index, struct fsm_witness *ret)
{
    struct db_stmt *st = db_prepare(f->db, "SELECT seq, hash FROM cluster_audit_events"
                                           " WHERE authority_index <= ? ORDER BY seq DESC LIMIT 1");
    db_bind_int(st, (int64_t)index);
    if (db_step(st) == 1) {
        ret->audit_seq = (uint64_t)db_col_int(st, "seq");
        CHECK(hex_decode(db_col_text(st, "hash"), ret->audit_head, sizeof ret->audit_head) == 0);
    }
    db_done(st);
    history_root(&f->history, ret->audit_seq, ret->history);
}

static void record(struct fsm *f, uint64_t index)
{
    struct fsm_witness *w = &f->witnesses[f->witness_next];
    *w = (struct fsm_witness){.epoch = f->vars.epoch, .index = index, .set_seq = f->set.seq};
    merkle_root(f->tree, w->root);
    audit_at(f, index, w);
    f->witness_next = (f->witness_next + 1) % FSM_WITNESS_RING;
    f->witness_count += f->witness_count < FSM_WITNESS_RING;
}

/* --- following the rows --- */

static int load_set(struct fsm *f)
{
    f->set = (struct witness_set){.known = false};
    if (f->vars.level < LEVEL_WITNESS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(f->db, "SELECT statement FROM authority_sets ORDER BY seq DESC"
                                           " LIMIT 1");
    int rc = db_step(st);
    if (rc == 1) {
        rc = witness_set_read(db_col_blob(st, "statement"), &f->set, NULL) == 0 ? 0 : -ERR_CORRUPT;
    }
    db_done(st);
    return rc;
}

static int load_history(struct fsm *f)
{
    struct db_stmt *st = NULL;
    int rc = 0;
    if (f->vars.segments > 0) {
        st = db_prepare(f->db, "SELECT tree FROM audit_segments ORDER BY number");
        while ((rc = db_step(st)) == 1) {
            struct blob tree = db_col_blob(st, "tree");
            if (tree.len != PKI_HASH_BYTES) {
                rc = -ERR_CORRUPT;
                break;
            }
            history_add_sealed(&f->history, tree.data);
        }
        db_done(st);
    }
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(f->db, "SELECT hash FROM cluster_audit_events ORDER BY seq");
    while ((rc = db_step(st)) == 1) {
        uint8_t hash[PKI_HASH_BYTES];
        if (hex_decode(db_col_text(st, "hash"), hash, sizeof hash) != 0) {
            rc = -ERR_CORRUPT;
            break;
        }
        history_add(&f->history, hash);
    }
    db_done(st);
    return rc;
}

/* What left the state is forgotten here, too, as soon as the last statements, one of which is still told to nodes, are of a
 * later audit. */
static void seal_history(struct fsm *f)
{
    size_t back = f->witness_count < FSM_WITNESS_TOLD ? f->witness_count : FSM_WITNESS_TOLD;
    const struct fsm_witness
        *w = &f->witnesses[(f->witness_next + FSM_WITNESS_RING - back) % FSM_WITNESS_RING];
    uint64_t size = f->vars.segments * HISTORY_PART;
    if (back > 0 && size > f->history.sealed && w->audit_seq >= size) {
        history_seal(&f->history, size);
    }
}

static uint64_t last_change(struct fsm *f)
{
    int64_t nodes = 0;
    (void)fsm_one_int(db_prepare(f->db, "SELECT coalesce(max(config_index), 0) FROM nodes"),
                      &nodes);
    const uint64_t lists = put_peer_lists(f, NULL);
    const uint64_t last = (uint64_t)nodes > lists ? (uint64_t)nodes : lists;
    return last > f->vars.config_index ? last : f->vars.config_index;
}

int fsm_witness_load(struct fsm *f)
{
    fsm_witness_reset(f);
    int rc = load_set(f);
    if (rc != 0 || !f->set.known) {
        return rc;
    }
    rc = build(f, &f->tree);
    rc = rc != 0 ? rc : load_history(f);
    if (rc == 0) {
        record(f, last_change(f));
    }
    return rc;
}

void fsm_witness_move(struct fsm *from, struct fsm *to)
{
    struct merkle *tree = to->tree;
    struct history history = to->history;
    struct buf audit_new = to->audit_new;
    const struct config_sizes sizes = to->sizes;
    to->sizes = from->sizes;
    to->set = from->set;
    to->tree = from->tree;
    to->history = from->history;
    to->audit_new = from->audit_new;
    memcpy(to->witnesses, from->witnesses, sizeof to->witnesses);
    to->witness_count = from->witness_count;
    to->witness_next = from->witness_next;
    from->sizes = sizes;
    from->tree = tree;
    from->history = history;
    from->audit_new = audit_new;
}

void fsm_witness_audit(struct fsm *f, uint64_t seq, const uint8_t hash[PKI_HASH_BYTES])
{
    if (!f->set.known) {
        return;
    }
    /* Rows of a refused command or of a first attempt were taken back: their places are used again. */
    CHECK(seq > f->history.size);
    size_t at = (size_t)(seq - f->history.size - 1) * PKI_HASH_BYTES;
    CHECK(at <= f->audit_new.len);
    f->audit_new.len = at;
    buf_add(&f->audit_new, hash, PKI_HASH_BYTES);
}

static void follow_audit(struct fsm *f)
{
    for (size_t at = 0; f->history.size < f->vars.audit_seq; at += PKI_HASH_BYTES) {
        CHECK(at < f->audit_new.len);
        history_add(&f->history, f->audit_new.data + at);
    }
    buf_clear(&f->audit_new);
}

static int node_column(struct fsm *f, struct blob table)
{
    for (size_t i = 0; i < ARRAY_SIZE(node_tables); i++) {
        if (!blob_equal(table, blob_str(node_tables[i].table))) {
            continue;
        }
        const struct fsm_table *t = fsm_track_table(f, table);
        for (int k = 0; k < t->columns_count; k++) {
            if (strcmp(t->columns[k], node_tables[i].node_column) == 0) {
                return k;
            }
        }
    }
    return -1;
}

struct follow {
    struct fsm *f;
    uint64_t index;
    struct uuid last; /* done already: several rows of one node come together */
    bool changed;     /* somebody's configuration did at this index */
    bool new_set;
    bool peer_changed;
};

static void follow_row(struct follow *w, struct blob table, struct blob row)
{
    if (blob_equal(table, blob_str("authority_sets"))) {
        w->new_set = true;
        return;
    }
    int column = w->f->set.known ? node_column(w->f, table) : -1;
    if (column < 0) {
        return;
    }
    struct mp_reader r;
    struct uuid id;
    char text[UUID_TEXT_MAX];
    mp_reader_init(&r, row);
    (void)mp_get_array(&r, UINT32_MAX);
    for (int i = 0; i < column; i++) {
        (void)mp_skip(&r);
    }
    struct blob b = mp_get_str(&r, UUID_TEXT_MAX - 1);
    (void)snprintf(text, sizeof text, "%.*s", (int)b.len, (const char *)b.data);
    if (uuid_parse(text, &id) != 0 || uuid_equal(&id, &w->last)) {
        return;
    }
    uint64_t at;
    w->f->tree = put_node(w->f, w->f->tree, &id, &at);
    w->changed = w->changed || at == w->index;
    w->last = id;
}

/* Only the deleted row has the key of the peer's list. */
static void drop_peer_list(struct fsm *f, const struct fsm_change *deleted)
{
    const struct fsm_table *t = fsm_track_table(f, deleted->table);
    struct uuid id = UUID_NIL, host = UUID_NIL;
    struct mp_reader r;
    uint8_t key[PKI_HASH_BYTES];
    mp_reader_init(&r, deleted->row);
    for (uint32_t i = 0, count = mp_get_array(&r, UINT32_MAX); i < count; i++) {
        struct uuid *column = strcmp(t->columns[i], "id") == 0                ? &id
                              : strcmp(t->columns[i], "peer_cluster_id") == 0 ? &host
                                                                              : NULL;
        char text[UUID_TEXT_MAX];
        if (column == NULL || mp_peek(&r) != MP_STR) {
            (void)mp_skip(&r);
            continue;
        }
        text_copy(text, sizeof text, mp_get_str(&r, SIZE_MAX));
        (void)uuid_parse(text, column); /* The tree has no list of such a row. */
    }
    peering_item_key(&host, &id, key);
    f->tree = merkle_drop(f->tree, key);
}

static void follow_peers(struct follow *w)
{
    struct fsm *f = w->f;
    if (put_peer_lists(f, &f->tree) != w->index) {
        return;
    }
    w->changed = true;
    for (size_t i = 0; i < f->witness_count; i++) {
        if (f->witnesses[i].outdated_at_ms == 0) {
            f->witnesses[i].outdated_at_ms = f->vars.time_ms;
        }
    }
}

void fsm_witness_follow(struct fsm *f, uint64_t index)
{
    if (f->vars.level < LEVEL_WITNESS) {
        return;
    }
    struct follow w = {.f = f, .index = index};
    struct blob changes = buf_blob(&f->changes);
    struct fsm_change c;
    while (fsm_change_next(&changes, &c)) {
        follow_row(&w, c.table, c.row);
        if (blob_equal(c.table, blob_str("cluster_peers"))) {
            w.peer_changed = true;
            if (c.op == 'D' && f->set.known) {
                drop_peer_list(f, &c);
            }
        }
    }
    if (w.new_set && !f->set.known) {
        CHECK(fsm_witness_load(f) == 0);
        return;
    }
    if (!f->set.known) {
        return;
    }
    follow_audit(f);
    if (w.new_set) {
        CHECK(load_set(f) == 0);
    }
    if (f->vars.config_index == index) {
        f->tree = put_cluster(f, f->tree);
        w.changed = true;
    }
    if (w.peer_changed) {
        follow_peers(&w);
    }
    if (w.changed) {
        record(f, index);
    }
    seal_history(f);
}

/* --- what others ask --- */

bool fsm_witness_at(const struct fsm *f, uint64_t index, struct fsm_witness *ret)
{
    for (size_t i = 0; i < f->witness_count; i++) {
        if (f->witnesses[i].index == index) {
            *ret = f->witnesses[i];
            return true;
        }
    }
    return false;
}

bool fsm_witness_last(const struct fsm *f, struct fsm_witness *ret)
{
    if (f->witness_count > 0) {
        *ret = f->witnesses[(f->witness_next + FSM_WITNESS_RING - 1) % FSM_WITNESS_RING];
    }
    return f->witness_count > 0;
}

size_t fsm_voters(struct db *db, struct witness_member ret[AUTHORITIES_MAX])
{
    size_t count = 0;
    struct db_stmt *st = db_prepare(db, "SELECT a.node_id, i.public_key FROM cluster_authorities a"
                                        " JOIN node_identities i ON i.node_id = a.node_id"
                                        " AND i.identity_status = 'active'"
                                        " WHERE a.status = 'voter' ORDER BY a.node_id");
    while (count < AUTHORITIES_MAX && db_step(st) == 1) {
        struct blob key = db_col_blob(st, "public_key");
        struct witness_member *m = &ret[count];
        if (key.len == PKI_KEY_BYTES && uuid_parse(db_col_text(st, "node_id"), &m->node_id) == 0) {
            memcpy(m->public_key, key.data, PKI_KEY_BYTES);
            count++;
        }
    }
    db_done(st);
    return count;
}

const struct witness_set *fsm_authority_set(const struct fsm *f)
{
    return &f->set;
}

const struct config_sizes *fsm_config_sizes(const struct fsm *f)
{
    return &f->sizes;
}

struct merkle *fsm_tree(const struct fsm *f)
{
    return f->tree;
}

const struct history *fsm_history(const struct fsm *f)
{
    return &f->history;
}

void fsm_witness_statement(const struct fsm *f, const struct fsm_witness *w, struct buf *out)
{
    struct witness_statement msg = {
        .version = WITNESS_VERSION,
        .epoch = w->epoch,
        .index = w->index,
        .root = blob_of(w->root, sizeof w->root),
        .audit_seq = w->audit_seq,
        .audit_head = blob_of(w->audit_head, sizeof w->audit_head),
        .history = blob_of(w->history, sizeof w->history),
        .set_seq = w->set_seq,
    };
    CHECK(uuid_parse(f->vars.cluster_id, &msg.cluster_id) == 0);
    msg_encode(&witness_statement_desc, &msg, out);
}

/* --- the commands --- */
