/* Desktops open in browsers behind a node once somebody has passed all gates there (WORKSPACE_GATES), and wants it. A chain for each node
 * and kind says who did, when and why, each row with the digest of the one before; rows are only added. */
#include "authority/nouns/membership/node.h"
#include "authority/nouns/membership/role.h"
#include "authority/nouns/node_config/told.h"
#include "authority/nouns/access/workspace.h"

#include "authority/state/command.h"
#include "base/text.h"
#include "pki/pki.h"
#include "wire/messages/workspace_batch.h"

#define GATE                                                                                            \
    "SELECT g.id, g.cluster_id, g.node_id, n.name AS node_name, g.kind, g.place, g.gate, g.result, g.evidence," \
    " g.created_by, g.created_at, g.previous, g.digest FROM workspace_gates g LEFT JOIN nodes n ON n.id = g.node_id"
#define DIGEST_TEXT (2 * PKI_HASH_BYTES + 1)

static const char *const gates[] = {
#define X(name) #name,
    WORKSPACE_GATES(X)
#undef X
};

struct last {      /* of a chain */
    int64_t place; /* 0: there is none yet */
    size_t next;   /* gate that comes now; ARRAY_SIZE(gates): all are passed */
    char digest[DIGEST_TEXT];
};

static size_t gate_number(const char *name, size_t len)
{
    size_t i = 0;
    while (i < ARRAY_SIZE(gates) && (strlen(gates[i]) != len || memcmp(gates[i], name, len) != 0)) {
        i++;
    }
    return i;
}

static int find_last(struct db *db, const char *node, struct blob kind, struct last *ret)
{
    *ret = (struct last){.place = 0};
    struct db_stmt *st = db_prepare(
        db, "SELECT place, gate, result, digest FROM workspace_gates WHERE node_id = ? AND kind = ?"
            " ORDER BY place DESC LIMIT 1");
    db_bind_text(st, node);
    db_bind_textn(st, (const char *)kind.data, kind.len);
    int rc = db_step(st);
    if (rc == 1) {
        const char *gate = db_col_text(st, "gate");
        const bool passed = strcmp(db_col_text(st, "result"), "passed") == 0;
        ret->place = db_col_int(st, "place");
        ret->next = passed ? gate_number(gate, strlen(gate)) + 1
                           : 0; /* what was stopped stays so: a new chain begins */
        (void)snprintf(ret->digest, sizeof ret->digest, "%s", db_col_text(st, "digest"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

const char *workspace_next_gate(struct db *db, const char *node, const char *kind)
{
    struct last l;
    return find_last(db, node, blob_str(kind), &l) != 0 || l.next == ARRAY_SIZE(gates)
               ? ""
               : gates[l.next];
}

/* --- the report --- */

#define REPORT_SCHEMA "rap.remote_workspace_runtime_gates.v1"

/* The chain that counts: what came after the last one that was stopped, or that one itself. */
#define CHAIN                                                                                 \
    "SELECT gate, result, evidence, created_by, created_at, digest, previous FROM"             \
    " workspace_gates WHERE node_id = ?1 AND kind = ?2 AND place > coalesce((SELECT max(place)" \
    " FROM workspace_gates WHERE node_id = ?1 AND kind = ?2 AND result = 'stopped' AND place <" \
    " (SELECT max(place) FROM workspace_gates WHERE node_id = ?1 AND kind = ?2)), 0) ORDER BY place"

struct report {
    size_t passed; /* gates, from the first one on */
    bool stopped;
    char reason[160 + WORKSPACE_EVIDENCE_MAX], digest[DIGEST_TEXT], previous[DIGEST_TEXT];
};

static void put_gate(struct db_stmt *st, const char *gate, struct mp_writer *w)
{
    static const char *const texts[] = {"evidence", "created_by", "digest"};
    const char *result = st == NULL ? "missing" : db_col_text(st, "result");
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "gate", gate);
    mp_doc_str(w, &d, "result", result);
    mp_doc_bool(w, &d, "blocking", strcmp(result, "passed") != 0);
    for (size_t i = 0; st != NULL && i < ARRAY_SIZE(texts); i++) {
        mp_doc_str(w, &d, texts[i], db_col_text(st, texts[i]));
    }
    if (st != NULL) {
        mp_doc_time(w, &d, "created_at", db_col_int(st, "created_at"));
    }
    mp_doc_end(w, &d);
}

static void note_gate(struct db_stmt *st, const char *gate, struct report *r)
{
    (void)snprintf(r->digest, sizeof r->digest, "%s", db_col_text(st, "digest"));
    if (r->passed == 0 && !r->stopped) {
        (void)snprintf(r->previous, sizeof r->previous, "%s", db_col_text(st, "previous"));
    }
    r->stopped = strcmp(db_col_text(st, "result"), "stopped") == 0;
    r->passed += !r->stopped;
    if (r->stopped) {
        (void)snprintf(r->reason, sizeof r->reason, "%s stopped the checks at gate %s: %s",
                       db_col_text(st, "created_by"), gate, db_col_text(st, "evidence"));
    }
}

/* A stopped one is passed by nobody: of the gate where it was stopped only the last word counts. */
static int put_gates(struct db *db, const char *node, const char *kind, struct report *r,
                     struct mp_writer *w)
{
    struct db_stmt *st = db_prepare(db, CHAIN);
    db_bind_text(st, node);
    db_bind_text(st, kind);
    int rc = db_step(st);
    for (size_t i = 0; i < ARRAY_SIZE(gates); i++) {
        bool is = rc == 1 && strcmp(db_col_text(st, "gate"), gates[i]) == 0;
        if (is) {
            note_gate(st, gates[i], r);
            put_gate(st, gates[i], w);
            rc = db_step(st);
        } else {
            put_gate(NULL, gates[i], w);
        }
    }
    if (rc == 1) { /* it was open, and somebody closed it */
        note_gate(st, "enablement", r);
        rc = 0;
    }
    db_done(st);
    return rc;
}

int workspace_put_report(struct db *db, const char *node, const char *node_name, const char *kind,
                         const char *fault, struct mp_writer *w, struct mp_doc *d)
{
    struct report r = {.passed = 0};
    char next[200] = "";
    mp_doc_str(w, d, "schema_version", REPORT_SCHEMA);
    mp_doc_str(w, d, "node_id", node);
    mp_doc_str(w, d, "node_name", node_name);
    mp_doc_str(w, d, "kind", kind);
    mp_doc_key(w, d, "gates");
    mp_put_array(w, ARRAY_SIZE(gates));
    int rc = put_gates(db, node, kind, &r, w);
    const size_t all = ARRAY_SIZE(gates), blocking = r.stopped ? all : all - r.passed;
    if (!r.stopped && blocking > 0) {
        (void)snprintf(r.reason, sizeof r.reason, "gate %s has not been passed yet",
                       gates[r.passed]);
    }
    const bool opens = blocking == 0 && fault[0] == '\0';
    if (blocking == 0 && !opens) {
        (void)snprintf(r.reason, sizeof r.reason, "the desktop worker fails at %s", fault);
    }
    if (!opens) {
        (void)snprintf(next, sizeof next, "rap workspace open %s %s", node_name, kind);
    }
    mp_doc_key(w, d, "missing_gates");
    mp_put_array(w, (uint32_t)blocking);
    for (size_t i = all - blocking; i < all; i++) {
        mp_put_str(w, gates[i]);
    }
    mp_doc_int(w, d, "total_count", (int64_t)all);
    mp_doc_int(w, d, "passed_count", (int64_t)(all - blocking));
    mp_doc_int(w, d, "blocking_count", (int64_t)blocking);
    /* The contract probe is always there; a worker that people see is there once all is passed. */
    mp_doc_str(w, d, "mode", opens ? "real_adapter" : "contract_probe");
    mp_doc_str(w, d, "status", opens ? "ready" : "degraded");
    mp_doc_str(w, d, "decision", opens ? "enabled" : "blocked");
    mp_doc_str(w, d, "reason", r.reason);
    mp_doc_str(w, d, "next_gate", blocking == 0 ? "" : gates[all - blocking]);
    mp_doc_str(w, d, "next_action", next);
    mp_doc_str(w, d, "payload_traffic", opens ? "frame_batches" : "none");
    mp_doc_str(w, d, "digest", r.digest);
    mp_doc_str(w, d, "previous", r.previous);
    return rc;
}

/* --- the chain --- */

/* Who has passed them all may only take it back. */
static int check_order(struct fsm_ctx *x, const struct workspace_gate *b, const struct last *l)
{
    const size_t gate = gate_number((const char *)b->gate.data, b->gate.len),
                 all = ARRAY_SIZE(gates);
    if (gate == all) {
        return fsm_refuse(x, -ERR_INVALID, WHY(workspace_gate_unknown),
                          "unknown gate; the checks (gates) that enable browser desktops on a node "
                          "are operator_confirmation, binary, permission, supervisor, "
                          "health_probe, payload and enablement");
    }
    if (b->enables != (gate == all - 1 && !b->stopped)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(workspace_enable_flag_invalid),
                          "to enable browser desktops, `enable` is required for the enablement "
                          "gate and is not allowed for other gates");
    }
    if (l->next == all && !(b->stopped && gate == all - 1)) {
        return fsm_refuse(
            x, -ERR_CONFLICT, WHY(workspace_gates_already_passed),
            "all gates have already been passed (the checks that enable browser desktops on the "
            "node); run `rap workspace close` to disable desktop access");
    }
    return l->next == all || gate == l->next
               ? 0
               : fsm_refuse(x, -ERR_CONFLICT, WHY(workspace_gate_out_of_order, gates[l->next]),
                            "browser desktops are enabled by a series of checks: the gates must be "
                            "passed in order, and the next gate is %s",
                            gates[l->next]);
}

static void digest_row(const char *node, const struct workspace_gate *b, const struct last *l,
                       const char *by, int64_t at_ms, char ret[DIGEST_TEXT])
{
    struct buf all;
    uint8_t digest[PKI_HASH_BYTES];
    buf_init(&all, 4096);
    buf_addf(&all, "%s\n%s\n%.*s\n%.*s\n%s\n%s\n%lld\n", l->digest, node, (int)b->kind.len,
             (const char *)b->kind.data, (int)b->gate.len, (const char *)b->gate.data,
             b->stopped ? "stopped" : "passed", by, (long long)at_ms);
    buf_add(&all, b->evidence.data, b->evidence.len);
    pki_sha256(buf_blob(&all), digest);
    hex_encode(digest, sizeof digest, ret);
    buf_fini(&all);
}

static int audit(struct fsm_ctx *x, const struct workspace_gate *b, const char *node,
                 const char *digest)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_str(&j, "kind", b->kind);
    fsm_json_str(&j, "gate", b->gate);
    fsm_json_str(&j, "evidence", b->evidence);
    fsm_json_text(&j, "digest", digest);
    const struct fsm_audit a = {.event = b->stopped ? "workspace_gate_stopped"
                                                    : "workspace_gate_passed",
                                .subject_type = "node",
                                .subject_id = node};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* --- the roles vnc-worker and rdp-worker --- */

#define IS_OPEN                                                                                 \
    "g.gate = 'enablement' AND g.result = 'passed' AND g.place = (SELECT max(place) FROM"       \
    " workspace_gates WHERE node_id = g.node_id AND kind = g.kind)"
#define ROLE_OF_GATE                                                                            \
    "SELECT 1 FROM node_role_assignments r WHERE r.node_id = g.node_id AND r.role = g.kind ||"  \
    " '-worker' AND r.organization_id IS NULL"

/* Assigns the role for an enablement gate, unless the node has the role. The assignment takes the id of the gate. */
static int assign_role(struct fsm_ctx *x, const char *gate_id)
{
    char node[UUID_TEXT_MAX] = "", role[ROLE_MAX_BYTES + 1] = "";
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT g.node_id, g.kind FROM workspace_gates g JOIN nodes n ON n.id = g.node_id"
        " WHERE g.id = ?1 AND n.enrollment_status = 'enrolled' AND n.device_id IS NULL"
        " AND NOT EXISTS (" ROLE_OF_GATE " AND r.status <> 'removed')"
        " AND NOT EXISTS (SELECT 1 FROM node_role_assignments WHERE id = ?1)"
        " AND (SELECT count(*) FROM node_role_assignments WHERE node_id = g.node_id"
        " AND status <> 'removed') < ?2",
        gate_id);
    db_bind_int(st, ROLES_MAX);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(node, sizeof node, "%s", db_col_text(st, "node_id"));
        (void)snprintf(role, sizeof role, "%s-worker", db_col_text(st, "kind"));
    }
    db_done(st);
    if (rc != 1) {
        return rc;
    }
    const struct blob none = blob_of(NULL, 0);
    rc = fsm_desktop_adapter_insert(x, gate_id, node, role);
    return rc != 0 ? rc : fsm_role_audit(x, "role_assigned", node, blob_str(role), none);
}

int fsm_workspace_roles_upgrade(struct fsm_ctx *x)
{
    struct node_ids open = {0};
    int rc = node_ids_read(
        db_prepare(x->db, "SELECT g.id FROM workspace_gates g WHERE " IS_OPEN " ORDER BY g.id"),
        "id", &open);
    for (size_t i = 0; rc == 0 && i < open.count; i++) {
        rc = assign_role(x, open.id[i]);
    }
    node_ids_fini(&open);
    return rc;
}

static int add_gate(struct fsm_ctx *x, const struct workspace_gate *b);

int fsm_workspace_role_removed(struct fsm_ctx *x, const struct uuid *node_id, struct blob role,
                               const char *assignment_id)
{
    char node[UUID_TEXT_MAX];
    uint8_t hash[PKI_HASH_BYTES];
    const char *kind = role_desktop_kind(role);
    if (x->v->level < LEVEL_30 || kind == NULL ||
        workspace_next_gate(x->db, fsm_id(node_id, node), kind)[0] != '\0') {
        return 0;
    }
    struct workspace_gate b = {
        .node_id = *node_id,
        .kind = blob_str(kind),
        .gate = blob_str("enablement"),
        .evidence = blob_str(/* verbatim */ "the role was removed from the node"),
        .stopped = true};
    pki_sha256(blob_str(assignment_id), hash); /* every replica derives the same id */
    memcpy(b.gate_id.b, hash, sizeof b.gate_id.b);
    return add_gate(x, &b);
}

COMMAND(workspace_gate, IN_CLUSTER, WIDENS_IF(enables), TAKES_AWAY_IF(stopped),
        .asked = {ASKED(workspace_gate, workspace, gate, FRESH(gate_id),
                        NAMED(node_id, "node", nodes), TEXT(kind, "kind"), TEXT(gate, "gate"),
                        TEXT(evidence, "evidence"), FLAG(stopped, "stop"),
                        FLAG(enables, "enable"))});
int fsm_workspace_gate(struct fsm_ctx *x, const struct workspace_gate *b)
{
    char id[UUID_TEXT_MAX];
    (void)fsm_id(&b->gate_id, id);
    int rc = add_gate(x, b);
    if (rc == 0 && b->enables && x->v->level >= LEVEL_30) {
        rc = assign_role(x, id);
    }
    return rc != 0 ? rc : fsm_doc_put(x, GATE " WHERE g.id = ?", id);
}

static int add_gate(struct fsm_ctx *x, const struct workspace_gate *b)
{
    char id[UUID_TEXT_MAX], node[UUID_TEXT_MAX], by[160], digest[DIGEST_TEXT];
    struct last l;
    (void)fsm_id(&b->node_id, node);
    if (!blob_equal(b->kind, blob_str("vnc")) && !blob_equal(b->kind, blob_str("rdp"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(desktop_kind_invalid),
                          "the desktop protocol must be vnc or rdp");
    }
    int rc = find_last(x->db, node, b->kind, &l);
    rc = rc != 0 ? rc : check_order(x, b, &l);
    if (rc != 0) {
        return rc;
    }
    (void)snprintf(by, sizeof by, "%.*s", (int)x->actor_id.len, (const char *)x->actor_id.data);
    digest_row(node, b, &l, by, x->now_ms, digest);
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO workspace_gates (id, cluster_id, node_id, kind, place, gate, result, "
               "evidence, created_by,"
               " created_at, previous, digest) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->gate_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, node);
    db_bind_textn(st, (const char *)b->kind.data, b->kind.len);
    db_bind_int(st, l.place + 1);
    db_bind_textn(st, (const char *)b->gate.data, b->gate.len);
    db_bind_text(st, b->stopped ? "stopped" : "passed");
    db_bind_textn(st, (const char *)b->evidence.data, b->evidence.len);
    db_bind_text(st, by);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, l.digest);
    db_bind_text(st, digest);
    rc = db_run(st);
    return rc != 0 ? rc : audit(x, b, node, digest);
}

ROWS(workspace_gates,
     .find = {.noun = "gate",
              .reason = "workspace_gate_not_found",
              .list = "rap workspace gates",
              QUERY_IDS("workspace_gates", "id")},
     .query = {
         {.one = GATE " WHERE g.id = ?", .page = GATE " WHERE g.id > ?1 ORDER BY g.id LIMIT ?2"}});

/* --- the clipboard --- */

int fsm_clipboard_set(struct fsm_ctx *x, struct blob way, const char *grant_id)
{
    if (way.len == 0) {
        return 0;
    }
    if (!blob_equal(way, blob_str("in")) && !blob_equal(way, blob_str("out")) &&
        !blob_equal(way, blob_str("none"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(clipboard_mode_invalid),
                          "--clipboard must be in, out or none");
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE access_grants SET clipboard = ? WHERE id = ?");
    db_bind_textn(st, (const char *)way.data, way.len);
    db_bind_text(st, grant_id);
    return db_run(st);
}

void fsm_clipboard_tell(const struct fsm_ctx *x, struct db_stmt *grant, struct fsm_json *ret)
{
    if (x->v->level >= LEVEL_29) {
        fsm_json_text(ret, "clipboard", db_col_text(grant, "clipboard"));
    }
}

/* --- what the node is told --- */

#define OPEN_HERE_(more) \
    "SELECT g.kind, g.digest FROM workspace_gates g WHERE g.node_id = ?1 AND " IS_OPEN more " ORDER BY g.kind"
#define OPEN_HERE OPEN_HERE_("")
#define OPEN_HERE_30 OPEN_HERE_(" AND EXISTS (" ROLE_OF_GATE " AND r.status = 'active')")

int workspace_is_open(struct db *db, const char *node, const char *kind)
{
    struct db_stmt *st = fsm_select(db, "SELECT 1 FROM (" OPEN_HERE_30 ") WHERE kind = ?2", node);
    db_bind_text(st, kind);
    return fsm_exists(st);
}

static int put(struct db *state, struct db_stmt *row, struct buf *raw, uint32_t *count)
{
    uint8_t digest[PKI_HASH_BYTES];
    (void)state;
    if (hex_decode(db_col_text(row, "digest"), digest, sizeof digest) != 0) {
        return -ERR_CORRUPT;
    }
    const struct config_workspace w = {.kind = blob_str(db_col_text(row, "kind")),
                                       .digest = blob_of(digest, sizeof digest)};
    msg_list_add(&config_workspace_desc, &w, raw, count);
    return 0;
}

static int cut(struct db *state, unsigned level, const char *id, struct config_body *ret,
               struct buf *raw)
{
    return told_rows(state, level >= LEVEL_30 ? OPEN_HERE_30 : OPEN_HERE, id, put, raw,
                     &ret->workspaces);
}

static int of_the_gate(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1], gate[TOLD_TEXT_MAX + 1];
    return strcmp(told_text(v, "gate", gate), "enablement") == 0
               ? fsm_node_config(x, told_text(v, "node_id", id))
               : 0;
}

static const struct told_way ways[] = {
    {"workspace_gates", " node_id kind place gate result digest ", of_the_gate},
    {0},
};

const struct telling workspace_telling = {.since = LEVEL_29, .cut = cut, .ways = ways};
