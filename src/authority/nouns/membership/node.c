/* Nodes after they joined: name, certificate, health, end.
 *
 *     enrolled/active --node_revoke, authority_remove--> revoked (key banned for ever)
 *     revoked --node_remove--> gone from every list (key still banned) */
#include "authority/state/command.h"
#include "authority/nouns/membership/capability.h"
#include "authority/nouns/held.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/membership/heartbeat.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/membership/split.h"
#include "authority/nouns/references.h"
#include "authority/state/query_list.h"
#include "authority/nouns/membership/revoked_subject.h"
#include "authority/nouns/identity/related_credentials.h"

int fsm_node_insert(struct fsm_ctx *x, const struct fsm_new_node *n)
{
    char fingerprint[HEX32];
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO nodes (id, name, fingerprint, enrollment_status, health_status,"
               " identity_state, facts, address)"
               " VALUES (?, ?, ?, 'enrolled', 'unknown', 'active', ?, ?)");
    db_bind_text(st, n->id);
    db_bind_textn(st, (const char *)n->name.data, n->name.len);
    db_bind_text(st, fsm_hex(n->fingerprint, fingerprint));
    db_bind_opt(st, n->facts);
    db_bind_opt(st, n->address);
    int rc = db_run(st);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "INSERT INTO cluster_memberships (cluster_id, node_id,"
                           " membership_status, joined_at) VALUES (?, ?, 'active', ?)");
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, n->id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    return rc != 0 || n->kind_unknown ? rc : fsm_intents_follow(x, n->id);
}

int fsm_node_config(struct fsm_ctx *x, const char *node_id)
{
    if (fsm_rows_tell(x)) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, x->telling
                                               ? "UPDATE nodes SET config_index = ?1 WHERE id = ?2"
                                                 " AND config_index <> ?1"
                                               : "UPDATE nodes SET config_index = ? WHERE id = ?");
    db_bind_int(st, (int64_t)x->index);
    db_bind_text(st, node_id);
    return db_run(st);
}

static int judge_name(struct prepare *p, const void *body)
{
    const struct node_rename *b = body;
    return text_is_name((const char *)b->name.data, b->name.len)
               ? 0
               : errmsg_set(p->em, -ERR_BAD_NAME,
                            "a node name must be 1 to 63 characters of a-z, 0-9 and -, with no - "
                            "at either end");
}

/* A node that takes the name of a revoked node takes its intents too. That can open a path through the node, or remove a denial
 * from the host that will replace the revoked one. */
static int rename_widens(struct db *db, const void *body, bool *ret)
{
    const struct node_rename *b = body;
    return intents_follow_name(db, b->name, ret);
}

COMMAND(node_rename, IN_CLUSTER, WIDENS_WHEN(rename_widens), .judge = judge_name,
        .asked = {ASKED(node_rename, node, rename, AT(node_id, nodes), TEXT(name, "name"))});

int fsm_node_rename(struct fsm_ctx *x, const struct node_rename *b)
{
    struct fsm_node n;
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    if (rc == 0) {
        rc = fsm_name_free(x, b->name, n.id, NULL);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE nodes SET name = ?, config_index = ? WHERE id = ?");
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    db_bind_int(st, (int64_t)x->index);
    db_bind_text(st, n.id);
    rc = db_run(st);
    rc = rc != 0 ? rc : fsm_intents_follow(x, n.id);
    if (rc == 0) {
        /* Everybody is told the names of the authorities. */
        x->config_changed = x->config_changed || n.authority[0] != '\0';
        struct fsm_json j;
        fsm_json_begin(&j);
        fsm_json_text(&j, "old_name", n.name);
        fsm_json_str(&j, "name", b->name);
        const struct fsm_audit a = {
            .event = "node_renamed", .subject_type = "node", .subject_id = n.id};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
        fsm_json_fini(&j);
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_NODE " WHERE n.id = ?", n.id);
}

static int judge_revoke(struct prepare *p, const void *body)
{
    return prepare_reason_given(p, ((const struct node_revoke *)body)->reason);
}

COMMAND(node_revoke, IN_CLUSTER, IRREVERSIBLE, TAKES_AWAY, .judge = judge_revoke,
        .asked = {ASKED(node_revoke, node, revoke, AT(node_id, nodes), TEXT(reason, "reason"),
                        FLAG(force, "force", .since = LEVEL_SPLITS))});

int fsm_node_revoke(struct fsm_ctx *x, const struct node_revoke *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    if (!n.enrolled) {
        return fsm_refuse(x, -ERR_DECIDED, WHY(node_already_revoked, n.name),
                          "node %s is already revoked", n.name);
    }
    if (n.authority[0] != '\0' && strcmp(n.authority, "removed") != 0) {
        return fsm_refuse(
            x, -ERR_CONFLICT, WHY_VARIANT(node_is_authority, 2, n.name, n.name),
            "node %s is an authority; run `rap authority remove %s`, which also revokes the node",
            n.name, n.name);
    }
    rc = fsm_split_holds(x, &n, b->force);
    rc = rc != 0 ? rc : fsm_node_shut_out(x, &n, b->reason);
    if (rc == 0) {
        rc = fsm_subject_revoke(x, &n);
    }
    if (rc == 0) {
        rc = fsm_credentials_warn_of_node(x, n.id);
    }
    if (rc == 0) {
        x->config_changed = !PLANTED("revocation_not_told");
        rc = fsm_audit_simple(x, "node_revoked", "node", n.id, "reason", b->reason);
    }
    if (rc == 0) {
        rc = fsm_audit_simple(x, "certificate_revoked", "node", n.id, "fingerprint",
                              blob_str(n.fingerprint));
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_NODE " WHERE n.id = ?", n.id);
}

int fsm_node_forget(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level >= LEVEL_30) {
        return fsm_object_delete(x, OBJECT_NODE, node_id, "node_removed");
    }
    static const char *const sql[] = {
        "DELETE FROM node_role_assignments WHERE node_id = ?",
        "DELETE FROM node_capabilities WHERE node_id = ?",
        "DELETE FROM node_latest_state WHERE node_id = ?",
        "DELETE FROM node_identities WHERE node_id = ?",
        "DELETE FROM cluster_memberships WHERE node_id = ?",
        "DELETE FROM nodes WHERE id = ?",
    };
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(sql); i++) {
        struct db_stmt *st = db_prepare(x->db, sql[i]);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    if (rc == 0 && x->v->level >= LEVEL_MESH) {
        struct db_stmt *st = db_prepare(x->db, "DELETE FROM node_mesh_settings WHERE node_id = ?");
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    if (rc == 0 && x->v->level >= LEVEL_29) {
        struct db_stmt *st = db_prepare(
            x->db, "DELETE FROM workload_places WHERE kind = 'node' AND ref = ?");
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    static const char *const rollouts[] = {"DELETE FROM node_releases WHERE node_id = ?",
                                           "DELETE FROM rollout_nodes WHERE node_id = ?",
                                           "DELETE FROM rollout_pins WHERE node_id = ?"};
    for (size_t i = 0; rc == 0 && x->v->level >= LEVEL_29 && i < ARRAY_SIZE(rollouts); i++) {
        struct db_stmt *st = db_prepare(x->db, rollouts[i]);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    return rc;
}

COMMAND(node_remove, IN_CLUSTER, NARROWS, TAKES_AWAY,
        .asked = {ASKED(node_remove, node, remove, AT(node_id, nodes))});

int fsm_node_remove(struct fsm_ctx *x, const struct node_remove *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc != 0) {
        return rc;
    }
    if (n.enrolled) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY(node_still_enrolled, n.name, n.name),
                          "node %s is still enrolled; run `rap node revoke %s --reason TEXT` first",
                          n.name, n.name);
    }
    /* The document shows what was removed. */
    rc = fsm_held(x, "node", n.id, n.name);
    rc = rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_NODE " WHERE n.id = ?", n.id);
    rc = rc != 0 ? rc : fsm_node_forget(x, n.id);
    if (rc == 0) {
        rc = fsm_audit_simple(x, "node_removed", "node", n.id, "name", blob_str(n.name));
    }
    return rc;
}

/* --- certificate renewal --- */

/* --- health --- */

static bool health_is_known(struct blob h)
{
    static const char *const known[] = {"healthy", "degraded", "unhealthy", "stale"};
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (blob_equal(h, blob_str(known[i]))) {
            return true;
        }
    }
    return false;
}

struct reported {
    char health[16];
    char address[ADDRESS_MAX_BYTES + 1];
};

static int read_reported(struct fsm_ctx *x, const char *node_id, struct reported *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT health_status, address FROM nodes WHERE id = ?");
    db_bind_text(st, node_id);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->health, sizeof ret->health, "%s", db_col_text(st, "health_status"));
        (void)snprintf(ret->address, sizeof ret->address, "%s", db_col_text(st, "address"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int write_node(struct fsm_ctx *x, const struct node_health *b, const char *node_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE nodes SET health_status = ?, agent_version = coalesce(?, agent_version),"
               " address = coalesce(?, address), facts = coalesce(?, facts) WHERE id = ?");
    db_bind_textn(st, (const char *)b->health.data, b->health.len);
    db_bind_opt(st, b->agent_version);
    db_bind_opt(st, b->address);
    db_bind_opt(st, b->facts);
    db_bind_text(st, node_id);
    return db_run(st);
}

static int write_seen(struct fsm_ctx *x, const struct node_health *b, const char *node_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO node_latest_state (cluster_id, node_id, observed_at, received_at,"
               " health, version) VALUES (?, ?, ?, ?, ?, ?)"
               " ON CONFLICT (node_id) DO UPDATE SET"
               " observed_at = coalesce(excluded.observed_at, observed_at),"
               " received_at = excluded.received_at, health = excluded.health,"
               " version = coalesce(excluded.version, version)");
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, node_id);
    if (b->last_seen_ms == 0) {
        db_bind_null(st);
    } else {
        db_bind_int(st, b->last_seen_ms);
    }
    db_bind_int(st, x->now_ms);
    db_bind_textn(st, (const char *)b->health.data, b->health.len);
    db_bind_opt(st, b->agent_version);
    int rc = db_run(st);
    if (rc == 0 && b->last_seen_ms != 0) {
        st = db_prepare(x->db, "UPDATE cluster_memberships SET last_seen_at = ?1"
                               " WHERE node_id = ?2 AND coalesce(last_seen_at, 0) < ?1");
        db_bind_int(st, b->last_seen_ms);
        db_bind_text(st, node_id);
        rc = db_run(st);
    }
    return rc;
}

int fsm_note_relay(struct fsm_ctx *x, const char *node_id)
{
    if (x->v->level < LEVEL_RELAYS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT 1 FROM node_role_assignments WHERE node_id = ?1 AND status = 'active'"
               " AND (role IN ('relay-node', 'core-mesh') OR (role = 'entry-node' AND ?2))"
               " UNION ALL SELECT 1 FROM cluster_authorities WHERE node_id = ?1 AND ?2"
               " AND status = 'voter'"); /* they relay until others do */
    db_bind_text(st, node_id);
    db_bind_int(st, x->v->level >= LEVEL_29);
    int rc = fsm_exists(st);
    x->config_changed = x->config_changed || rc == 1;
    return rc < 0 ? rc : 0;
}

static int write_address(struct fsm_ctx *x, const struct node_health *b, const struct fsm_node *n)
{
    int rc = fsm_note_relay(x, n->id);
    if (rc == 0) {
        rc = fsm_peers_changed(x, n->id);
    }
    if (rc != 0) {
        return rc;
    }
    if (n->authority[0] == '\0') {
        return 0;
    }
    x->config_changed = true;
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE cluster_authorities SET address = ? WHERE node_id = ?"
                                    " AND status <> 'removed'");
    db_bind_textn(st, (const char *)b->address.data, b->address.len);
    db_bind_text(st, n->id);
    return db_run(st);
}

static int audit_health(struct fsm_ctx *x, const struct node_health *b, const char *node_id,
                        const char *old)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "from", old);
    fsm_json_str(&j, "to", b->health);
    const struct fsm_audit a = {
        .event = "health_changed", .subject_type = "node", .subject_id = node_id};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* The facts are searched as text, because JSON parsers of different SQLite versions disagree on bad input. */
static int audit_https_exit(struct fsm_ctx *x, const struct node_health *b, const char *node_id)
{
    static const char key[] = "\"" HTTPS_EXIT_FACT "\":\"";
    char facts[FACTS_MAX_BYTES + 1], cause[128];
    text_copy(facts, sizeof facts, b->facts);
    const char *found = strstr(facts, key);
    if (found == NULL || x->v->level < LEVEL_AUDITED_HTTPS_EXITS) {
        return 0;
    }
    found += strlen(key);
    text_copy(cause, sizeof cause, blob_of(found, strcspn(found, "\"")));
    struct db_stmt *st = db_prepare(x->db,
                                    "SELECT 1 FROM nodes WHERE id = ? AND instr(facts, ? || ?)");
    db_bind_text(st, node_id);
    db_bind_text(st, key);
    db_bind_text(st, cause);
    const int is_known = fsm_exists(st);
    if (is_known != 0) {
        return is_known < 0 ? is_known : 0;
    }
    return fsm_audit_simple(x, "https_process_restarted", "node", node_id, "cause",
                            blob_str(cause));
}

COMMAND_OF_NOBODY(node_health, .alone = ALONE_SYSTEM);

int fsm_node_health(struct fsm_ctx *x, const struct node_health *b)
{
    struct fsm_node n;
    struct reported old = {.health = ""};
    if (!health_is_known(b->health)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(node_health_invalid),
                          "health must be healthy, degraded, unhealthy or stale");
    }
    int rc = fsm_node_get_active(x, &b->node_id, &n);
    if (rc == 0) {
        rc = fsm_node_is_actor(x, &n);
    }
    if (rc == 0) {
        rc = read_reported(x, n.id, &old);
    }
    if (rc == 0) {
        rc = audit_https_exit(x, b, n.id);
    }
    if (rc == 0) {
        rc = write_node(x, b, n.id);
    }
    if (rc == 0) {
        rc = write_seen(x, b, n.id);
    }
    if (rc == 0) {
        rc = fsm_service_states_set(x, n.id, b->services, b->services_at_ms);
    }
    bool changed = false;
    if (rc == 0 && b->capabilities.count > 0) {
        rc = fsm_capabilities_set(x, n.id, &b->capabilities, &changed);
    }
    if (rc == 0 && b->address.len > 0 && !blob_equal(b->address, blob_str(old.address))) {
        rc = write_address(x, b, &n);
    }
    if (rc == 0 && !blob_equal(b->health, blob_str(old.health))) {
        rc = audit_health(x, b, n.id, old.health);
    }
    if (rc != 0) {
        return rc;
    }
    /* Short: a thousand of these may come a minute, and results are kept for a day. */
    struct mp_doc d;
    mp_doc_begin(&x->doc, &d);
    mp_doc_str(&x->doc, &d, "id", n.id);
    mp_doc_key(&x->doc, &d, "health_status");
    mp_put_strn(&x->doc, (const char *)b->health.data, b->health.len);
    mp_doc_end(&x->doc, &d);
    return 0;
}

COMMAND(node_update, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(node_update, node, update, AT(node_id, nodes),
                        SWITCH(test_telemetry, "test_telemetry"))});

int fsm_node_update(struct fsm_ctx *x, const struct node_update *b)
{
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc == 0) {
        rc = fsm_switch(x, b->test_telemetry);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE nodes SET test_telemetry = ? WHERE id = ?");
    db_bind_int(st, b->test_telemetry == SWITCH_ON);
    db_bind_text(st, n.id);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_audit_simple(x, "node_updated", "node", n.id, "test_telemetry",
                              blob_str(b->test_telemetry == SWITCH_ON ? "on" : "off"));
    }
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_NODE " WHERE n.id = ?", n.id);
}

/* --- what is told of them --- */

#define UNWELL "('stale', 'unhealthy', 'degraded')"
/* Of a group and of those inside it. */
#define INSIDE_GROUP(group)                                                                   \
    "(WITH RECURSIVE inside(id) AS (SELECT " group " UNION SELECT g.id FROM node_groups g JOIN" \
    " inside i ON g.parent_group_id = i.id) SELECT id FROM inside)"
#define ANY_PROBLEM /* verbatim */ "'unwell'"
#define WITH_ROLE(condition) \
    "x.id IN (SELECT node_id FROM node_role_assignments WHERE status = 'active' AND " condition ")"
/* What a search looks at; a word of it that begins with "-" must not be there. */
#define HAS_WORD \
    "instr(lower(x.name || ' ' || coalesce(x.address, '')), $) > 0 OR " WITH_ROLE("instr(role, $) > 0")

static int check_search(const struct query_args *args, struct errmsg *em)
{
    static const char *const words[] = {"unwell",    "healthy", "degraded",
                                        "unhealthy", "stale",   "unknown"};
    bool known = args->health == NULL;
    for (size_t i = 0; i < ARRAY_SIZE(words) && !known; i++) {
        known = strcmp(args->health, words[i]) == 0;
    }
    if (!known) {
        return errmsg_set(
            em, -ERR_INVALID,
            /* verbatim */ "health must be unwell, healthy, degraded, unhealthy, stale or unknown");
    }
    return args->role == NULL ? 0 : role_check(blob_str(args->role), em);
}

static int filter_nodes(struct query_filter *f, const struct query_args *args, struct errmsg *em)
{
    struct query_search search;
    const int rc = check_search(args, em);
    query_filter_add(f,
                     "x.membership_status = 'active' AND (x.health_status = $ OR $ = " ANY_PROBLEM
                     " AND x.health_status IN " UNWELL ")",
                     args->health);
    query_filter_add(f, WITH_ROLE("role = $"), args->role);
    query_search_read(args->q, &search);
    for (size_t i = 0; i < search.count; i++) {
        query_filter_add(f, search.without[i] ? "NOT (" HAS_WORD ")" : HAS_WORD, search.words[i]);
    }
    return rc != 0 ? rc
                   : query_filter_object(f,
                                         "x.id IN (SELECT node_id FROM cluster_memberships WHERE"
                                         " group_id IN " INSIDE_GROUP("$") ")",
                                         &rows_groups, args->group, em);
}

static const struct query_list node_list = {
    .sorts = {{"name", "name"},
              {"health", "CASE health_status WHEN 'unhealthy' THEN 0 WHEN 'stale' THEN 1 WHEN"
                         " 'degraded' THEN 2 WHEN 'unknown' THEN 3 ELSE 4 END"},
              {"address", "address"},
              {"version", "agent_version"},
              {"created", "joined_at"}},
    .filter = filter_nodes,
    .own_search = true};

/* --- how many --- */

#define IS_(word) "sum(membership_status = 'active' AND health_status = '" word "') AS " word
#define COUNT_FILTERED                                                                        \
    "SELECT group_name, count(*) AS nodes, " IS_("stale") ", " IS_("unhealthy") ", "           \
    IS_("degraded") " FROM (SELECT n.id, n.name, n.address, n.health_status,"                  \
    " m.membership_status, m.group_id, g.name AS group_name FROM nodes n JOIN"                 \
    " cluster_memberships m ON m.node_id = n.id LEFT JOIN node_groups g ON g.id = m.group_id"  \
    " WHERE n.device_id IS NULL AND n.enrollment_status = 'enrolled') x"

/* Of all nodes, which every open page asks for: members of each group by its index, less those that are no hosts, and then only
 * the few that are not well are looked at. */
#define UNWELL_HERE(word)                                                                     \
    " n.host AND m.membership_status = 'active' AND n.health_status = '" word "'"
#define COUNT_ALL                                                                             \
    "SELECT g.name AS group_name, sum(c.nodes) AS nodes, sum(c.stale) AS stale,"               \
    " sum(c.unhealthy) AS unhealthy, sum(c.degraded) AS degraded FROM (SELECT group_id,"       \
    " count(*) AS nodes, 0 AS stale, 0 AS unhealthy, 0 AS degraded FROM cluster_memberships"   \
    " GROUP BY group_id UNION ALL SELECT m.group_id, n.host - 1," UNWELL_HERE("stale")         \
    "," UNWELL_HERE("unhealthy") "," UNWELL_HERE("degraded")                                   \
    " FROM (SELECT id, health_status, enrollment_status = 'enrolled' AND device_id IS NULL"    \
    " AS host FROM nodes) n CROSS JOIN cluster_memberships m ON m.node_id = n.id"              \
    " WHERE NOT n.host OR n.health_status IN " UNWELL ") c"                                    \
    " LEFT JOIN node_groups g ON g.id = c.group_id GROUP BY c.group_id"                        \
    " HAVING sum(c.nodes) > 0 ORDER BY g.name IS NULL, g.name"

/* A row for each group, and one without a name for nodes in none. */
static int query_node_counts(struct db *db, const struct query_args *args, struct mp_writer *w,
                             struct errmsg *em)
{
    const struct query_page p = {.limit = PAGE_MAX, .cursor_column = "group_name"};
    struct query_filter filter;
    query_filter_init(&filter, db);
    int rc = filter_nodes(&filter, args, em);
    if (rc == 0) {
        struct db_stmt *st =
            filter.count == 0
                ? db_prepare(db, COUNT_ALL)
                : query_filter_select(&filter, COUNT_FILTERED,
                                      " GROUP BY group_id ORDER BY group_name IS NULL, group_name");
        rc = query_put_page(&p, st, w, em);
    }
    query_filter_fini(&filter);
    return rc;
}

ROWS(node_counts, .query = {{.run = query_node_counts}});

ROWS(nodes,
     .find = {.noun = "node",
              .reason = "node_not_found",
              .list = "rap node list",
              QUERY_IDS("nodes", "id"),
              .by_name = "SELECT id FROM nodes WHERE name = ? AND enrollment_status = 'enrolled'",
              .by_name2 = "SELECT id FROM nodes WHERE name = ? LIMIT 2",
              .names = "SELECT name FROM nodes WHERE enrollment_status = 'enrolled'",
              .hosts = true},
     .said =
         {/* One that is there is meant before one that is gone. */
          .by_name =
              "SELECT id FROM nodes WHERE name = ?1 AND (enrollment_status = 'enrolled' OR NOT"
              " EXISTS (SELECT 1 FROM nodes WHERE name = ?1 AND enrollment_status = 'enrolled'))"
              " LIMIT 2",
          .by_part = PART_OF("nodes", "id"),
          .hosts = true},
     .list = &node_list,
     .query = {/* The list has hosts only. Clients are in `rap device list`. */
               {.one = FSM_SQL_NODE_WITH_RELEASE " WHERE n.id = ?",
                .all = FSM_SQL_NODE_WITH_RELEASE " WHERE n.device_id IS NULL"}});
