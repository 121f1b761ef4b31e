/* What the owner configures of the overlay. */
#include "authority/state/command.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/network/mesh.h"
#include "authority/nouns/membership/node.h"
#include "base/clock.h"

static int mesh_doc(struct fsm_ctx *x)
{
    struct db_stmt *st = db_prepare(x->db, x->v->level >= LEVEL_CUT_OFF ? FSM_SQL_MESH
                                                                        : FSM_SQL_MESH_BEFORE);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, &x->doc);
    }
    db_done(st);
    if (rc == 0) {
        return -ERR_CORRUPT;
    }
    return rc < 0 ? rc : 0;
}

static const char *switch_text(uint64_t v)
{
    return v == SWITCH_ON ? "on" : v == SWITCH_OFF ? "off" : "";
}

static int check_cut_off(struct fsm_ctx *x, uint64_t ms)
{
    if (ms == 0 || ms == CUT_OFF_NEVER) {
        return 0;
    }
    return ms >= CUT_OFF_MS_MIN && ms <= CUT_OFF_MS_MAX
               ? 0
               : fsm_refuse(x, -ERR_INVALID, WHY(cut_off_duration_invalid),
                            "--cut-off-after must be between 1s and 168h, or never");
}

/* After the row is there. 0: as it was. */
static int set_cut_off(struct fsm_ctx *x, uint64_t ms)
{
    if (ms == 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE mesh_settings SET cut_off_after_ms = nullif(?, 0)");
    db_bind_int(st, ms == CUT_OFF_NEVER ? 0 : (int64_t)ms);
    return db_run(st);
}

/* 1 is "never" in the log, 0 in a call. What is below a second is refused by apply. */
static int make_cut_off(struct prepare *p, void *body)
{
    if (mp_find(p->args, "cut_off_after_ms").len > 0) {
        int64_t ms = mp_find_int(p->args, "cut_off_after_ms");
        ((struct mesh_set *)body)->cut_off_after_ms = ms == 0   ? CUT_OFF_NEVER
                                                      : ms == 1 ? 2
                                                                : (uint64_t)ms;
    }
    return 0;
}

/* Absent keeps; "never" is no time at all. */
static bool said_by_cut_off(struct said *s, const void *body)
{
    char text[32];
    int64_t ms = 0;
    const uint64_t is = ((const struct mesh_set *)body)->cut_off_after_ms;
    if (!said_member_text(s, "cut_off_after", text, sizeof text) ||
        (text[0] != '\0' && clock_parse_duration(text, &ms) != 0)) {
        return false;
    }
    return is == (text[0] == '\0' ? 0 : ms == 0 ? CUT_OFF_NEVER : ms == 1 ? 2 : (uint64_t)ms);
}

/* The cut-off bounds how long an isolated node serves leases that may have been revoked. */
static int mesh_set_widens(struct db *db, const void *body, bool *ret)
{
    const struct mesh_set *b = body;
    (void)db;
    *ret = b->overlay == SWITCH_ON || b->cut_off_after_ms != 0;
    return 0;
}

COMMAND(mesh_set, IN_CLUSTER, WIDENS_WHEN(mesh_set_widens),
        .asked = {
            ASKED(mesh_set, mesh, set, SWITCH(overlay, "overlay"), SWITCH(synthetic, "synthetic"),
                  BY(cut_off_after_ms, cut_off, .make = make_cut_off, .since = LEVEL_CUT_OFF))});

int fsm_mesh_set(struct fsm_ctx *x, const struct mesh_set *b)
{
    if (b->overlay > SWITCH_ON || b->synthetic > SWITCH_ON) {
        return fsm_refuse(x, -ERR_INVALID, WHY(switch_value_invalid),
                          "the value must be on or off");
    }
    if (b->overlay == SWITCH_KEEP && b->synthetic == SWITCH_KEEP && b->cut_off_after_ms == 0) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(mesh_settings_empty),
            "no setting was specified; use --overlay, --synthetic or --cut-off-after");
    }
    if (b->cut_off_after_ms != 0 && x->v->level < LEVEL_CUT_OFF) {
        return fsm_refuse(x, -ERR_UNSUPPORTED,
                          WHY(schema_level_too_low, x->v->level, "--cut-off-after", LEVEL_CUT_OFF),
                          FSM_LEVEL_TEXT, x->v->level, "--cut-off-after", LEVEL_CUT_OFF);
    }
    int unfit = check_cut_off(x, b->cut_off_after_ms);
    if (unfit != 0) {
        return unfit;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO mesh_settings (cluster_id, overlay, synthetic, updated_at)"
               " VALUES (?1, coalesce(?2, 0), coalesce(?3, 0), ?4) ON CONFLICT DO UPDATE SET"
               " overlay = coalesce(?2, overlay), synthetic = coalesce(?3, synthetic),"
               " updated_at = ?4");
    db_bind_text(st, x->cluster_id);
    const uint64_t switches[] = {b->overlay, b->synthetic};
    for (size_t i = 0; i < ARRAY_SIZE(switches); i++) {
        if (switches[i] == SWITCH_KEEP) {
            db_bind_null(st);
        } else {
            db_bind_int(st, switches[i] == SWITCH_ON);
        }
    }
    db_bind_int(st, x->now_ms);
    int rc = db_run(st);
    rc = rc == 0 ? set_cut_off(x, b->cut_off_after_ms) : rc;
    if (rc == 0) {
        struct fsm_json j;
        x->config_changed = true;
        fsm_json_begin(&j);
        fsm_json_text(&j, "overlay", switch_text(b->overlay));
        fsm_json_text(&j, "synthetic", switch_text(b->synthetic));
        if (b->cut_off_after_ms != 0) {
            fsm_json_int(&j, "cut_off_after_ms",
                         b->cut_off_after_ms == CUT_OFF_NEVER ? 0 : (int64_t)b->cut_off_after_ms);
        }
        const struct fsm_audit a = {
            .event = "mesh_configured", .subject_type = "cluster", .subject_id = x->cluster_id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
        fsm_json_fini(&j);
    }
    return rc != 0 ? rc : mesh_doc(x);
}

static bool is_inheritable(struct blob v)
{
    return blob_equal(v, blob_str("inherit")) || blob_equal(v, blob_str("on")) ||
           blob_equal(v, blob_str("off"));
}

static int check_node_mesh(struct fsm_ctx *x, const struct node_mesh_set *b)
{
    if (!is_inheritable(b->overlay) || !is_inheritable(b->synthetic)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(node_mesh_switch_invalid),
                          "the settings overlay and synthetic must be on, off or inherit");
    }
    if (!mesh_kind_is_known(b->kind)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(node_mesh_kind_invalid),
                          "the node's overlay kind must be auto, thin, normal or core");
    }
    if (b->region.len > 0 && !text_is_name((const char *)b->region.data, b->region.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(region_name_invalid),
            "a region name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    if (b->bandwidth_mbps > BANDWIDTH_MBPS_MAX || b->trust > TRUST_LEVEL_MAX) {
        return fsm_refuse(x, -ERR_INVALID,
                          WHY(node_mesh_value_out_of_range, BANDWIDTH_MBPS_MAX, TRUST_LEVEL_MAX),
                          "bandwidth must be at most %u Mbit/s, and trust must be between 0 and %u",
                          BANDWIDTH_MBPS_MAX, TRUST_LEVEL_MAX);
    }
    return 0;
}

static int audit_node_mesh(struct fsm_ctx *x, const struct node_mesh_set *b, const char *node_id)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "overlay", b->overlay);
    fsm_json_str(&j, "synthetic", b->synthetic);
    fsm_json_str(&j, "kind", b->kind);
    fsm_json_str(&j, "region", b->region);
    fsm_json_int(&j, "bandwidth_mbps", (int64_t)b->bandwidth_mbps);
    fsm_json_int(&j, "trust", (int64_t)b->trust);
    const struct fsm_audit a = {
        .event = "node_mesh_configured", .subject_type = "node", .subject_id = node_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

#define HELD_MESH                                                                                          \
    "SELECT overlay, synthetic, kind, coalesce(region, '') AS region, coalesce(bandwidth_mbps, 0) AS"      \
    " bandwidth_mbps, trust FROM node_mesh_settings WHERE node_id = ?1 UNION ALL"                          \
    " SELECT 'inherit', 'inherit', 'auto', '', 0, 100 LIMIT 1"
COMMAND(node_mesh_set, IN_CLUSTER, WIDENS,
        .asked = {ASKED(node_mesh_set, node, mesh, AT(node_id, nodes, .held = HELD_MESH),
                        TEXT(overlay, "overlay", .keeps = true),
                        TEXT(synthetic, "synthetic", .keeps = true),
                        TEXT(kind, "kind", .keeps = true),
                        TEXT(region, "region", .keeps = true, .none = "none"),
                        NUMBER(bandwidth_mbps, "bandwidth_mbps", .keeps = true),
                        NUMBER(trust, "trust", .keeps = true))});

int fsm_node_mesh_set(struct fsm_ctx *x, const struct node_mesh_set *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc == 0) {
        rc = check_node_mesh(x, b);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_mesh_settings (node_id, cluster_id, overlay, synthetic, kind,"
               " region, bandwidth_mbps, trust, updated_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
               " ON CONFLICT DO UPDATE SET overlay = excluded.overlay,"
               " synthetic = excluded.synthetic, kind = excluded.kind, region = excluded.region,"
               " bandwidth_mbps = excluded.bandwidth_mbps, trust = excluded.trust,"
               " updated_at = excluded.updated_at");
    db_bind_text(st, n.id);
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->overlay.data, b->overlay.len);
    db_bind_textn(st, (const char *)b->synthetic.data, b->synthetic.len);
    db_bind_textn(st, (const char *)b->kind.data, b->kind.len);
    db_bind_opt(st, b->region);
    if (b->bandwidth_mbps == 0) {
        db_bind_null(st);
    } else {
        db_bind_int(st, (int64_t)b->bandwidth_mbps);
    }
    db_bind_int(st, (int64_t)b->trust);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_node_config(x, n.id);
    }
    if (rc == 0) {
        rc = fsm_note_relay(x, n.id); /* its region, bandwidth and trust are in everybody's list */
    }
    if (rc == 0) {
        rc = audit_node_mesh(x, b, n.id);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_NODE_MESH " WHERE m.node_id = ?", n.id);
}

/* --- what is told of them --- */

static int mesh(struct db *db, const char *sql, struct mp_writer *w, struct errmsg *em)
{
    struct db_stmt *st = db_prepare(db, sql);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    return rc == 1 ? 0 : errmsg_set(em, -ERR_NOT_FOUND, "the cluster is not initialized");
}

static int query_mesh(struct db *db, const struct query_args *args, struct mp_writer *w,
                      struct errmsg *em)
{
    (void)args;
    return mesh(db, FSM_SQL_MESH " LIMIT 1", w, em);
}

void query_node_mesh(struct fsm *f, const char *node_id, struct mp_writer *w, struct mp_doc *d)
{
    struct db_stmt *st = db_prepare(fsm_db(f), FSM_SQL_NODE_MESH " WHERE m.node_id = ?");
    db_bind_text(st, node_id);
    mp_doc_key(w, d, "mesh");
    if (db_step(st) == 1) {
        fsm_doc_row(st, w);
    } else {
        mp_put_nil(w); /* as the cluster says */
    }
    db_done(st);
}

ROWS(mesh, .query = {{.run = query_mesh}});

bool mesh_synthetic_is_on(struct db *db, const char *node_id)
{
    return fsm_number(
               fsm_select(db,
                          "SELECT CASE coalesce((SELECT synthetic FROM node_mesh_settings WHERE"
                          " node_id = ?1), 'inherit') WHEN 'on' THEN 1 WHEN 'off' THEN 0 ELSE"
                          " coalesce((SELECT synthetic FROM mesh_settings), 0) END",
                          node_id)) != 0;
}
