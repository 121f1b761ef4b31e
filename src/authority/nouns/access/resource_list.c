#include "authority/nouns/access/resource_list.h"

#include "authority/nouns/access/grants/candidates.h"
#include "base/labels.h"
#include "base/text.h"

/* --- the status --- */

/* These expressions read past the tenant view, which hides all nodes. For a tenant, a node counts by the rule of the
 * organization's panel (identity/panel.c), so the status discloses no more than the field `works` there. */
/* clang-format off */
#define NODE_IS_UP(node)                                                                         \
    "EXISTS (SELECT 1 FROM main.nodes n JOIN main.cluster_memberships m ON m.node_id = n.id"     \
    " WHERE n.id = " node " AND m.membership_status = 'active' AND n.health_status <> 'stale'"   \
    " AND n.health_status <> iif(view_allows(r.organization_id), 'unhealthy', 'unknown'))"
/* The same outside the view. It finds the nodes that are down once, which is faster for a whole list. */
#define NODE_IS_NOT_DOWN(node)                                                                   \
    node " IS NOT NULL AND " node " NOT IN (SELECT id FROM main.nodes WHERE health_status IN"    \
    " ('stale', 'unknown') UNION ALL SELECT node_id FROM main.cluster_memberships WHERE"         \
    " membership_status <> 'active')"
/* `r` is the name of the resource's row. */
#define STATUS_BY(r, is_up, cases)                                                               \
    "CASE WHEN NOT (" is_up(r ".node_id") " OR " r ".egress_pool_id IS NOT NULL AND EXISTS"      \
    " (SELECT 1 FROM main.egress_pool_members p WHERE p.pool_id = " r ".egress_pool_id AND "     \
    is_up("p.node_id") ")) OR " r ".id IN (SELECT id FROM main.vpn_connections WHERE"            \
    " desired_state = 'disabled') THEN 'offline'" cases " ELSE 'online' END"
/* ?1 is a JSON object with the health of each resource that has a check or a fault. */
#define CHECK_IS(r, result) r ".id IN (SELECT key FROM json_each(?1) WHERE value " result ")"
/* No node serves a self-service resource whose pool is no longer delegated. */
#define CASES_30(r)                                                                              \
    " WHEN " r ".self_service AND NOT EXISTS (SELECT 1 FROM main.egress_pools WHERE id = "       \
    r ".egress_pool_id AND targets IS NOT NULL) THEN 'offline'"                                  \
    " WHEN " CHECK_IS(r, "IN ('degraded', 'unhealthy')") " THEN 'failing'"                       \
    " WHEN " r ".check_interval_ms IS NOT NULL AND " CHECK_IS(r, "= 'healthy'") " THEN 'healthy'"
#define STATUS_OF(id, cases)                                                                     \
    "(SELECT " STATUS_BY("r", NODE_IS_UP, cases) " FROM main.organization_resources r WHERE"     \
    " r.id = " id ") AS status"
#define STATUS_IN_LIST STATUS_BY("x", NODE_IS_NOT_DOWN, CASES_30("x")) " AS status"
/* clang-format on */

static void add_check_result(struct buf *json, struct blob id, struct blob check)
{
    char health[16];
    mp_find_str(check, "health", health, sizeof health);
    buf_addf(json, "%s\"%.*s\":\"%s\"", json->len > 1 ? "," : "", (int)id.len,
             (const char *)id.data, health);
}

int resource_put_status(struct fsm *f, const char *id, struct blob check, struct mp_writer *w,
                        struct mp_doc *d)
{
    AUTO_BUF(results, SIZE_MAX);
    buf_add_str(&results, "{");
    add_check_result(&results, blob_str(id), check);
    buf_add_str(&results, "}");
    struct db_stmt *st = db_prepare(fsm_db(f), "SELECT " STATUS_OF("?2", CASES_30("r")));
    db_bind_text(st, buf_cstr(&results));
    db_bind_text(st, id);
    const int rc = db_step(st);
    if (rc == 1) {
        mp_doc_str(w, d, "status", db_col_text(st, "status"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

void resource_add_keyless_problem(struct db *db, const char *id, struct buf *problem)
{
    struct db_stmt *st = db_prepare(
        db, "SELECT n.name, r.target_ref FROM main.organization_resources r JOIN main.nodes n ON"
            " n.id IN (SELECT r.node_id UNION ALL SELECT node_id FROM main.egress_pool_members"
            " WHERE pool_id = r.egress_pool_id) WHERE r.id = ? AND iif(json_valid(n.facts),"
            " n.facts ->> 'keyless_ssh', NULL) = 'broken' ORDER BY n.name LIMIT 1");
    db_bind_text(st, id);
    if (db_step(st) == 1 && is_on_serving_node(blob_str(db_col_text(st, "target_ref")))) {
        buf_addf(problem, "%s%s refuses keyless logins: run `sudo rap ssh-server on` on that host",
                 problem->len > 0 ? "; " : "", db_col_text(st, "name"));
    }
    db_done(st);
}

static void add_status_column(struct query_filter *f, struct blob checks)
{
    struct mp_reader r;
    mp_reader_init(&r, checks);
    buf_add_str(&f->shared, "{");
    for (uint32_t n = mp_get_map(&r, UINT32_MAX); n > 0 && r.err == 0; n--) {
        const struct blob id = mp_get_str(&r, UUID_TEXT_MAX);
        add_check_result(&f->shared, id, mp_skip(&r));
    }
    buf_add_str(&f->shared, "}");
    f->columns = f->tenant ? STATUS_OF("x.id", CASES_30("r")) : STATUS_IN_LIST;
}

/* --- filters --- */

static int filter_by_status(struct query_filter *f, const char *list, struct errmsg *em)
{
    for (const char *next = list; next != NULL;) {
        char word[16];
        const size_t len = strcspn(next, ",");
        text_copy(word, sizeof word, blob_of(next, len));
        if (strcmp(word, "online") != 0 && strcmp(word, "healthy") != 0 &&
            strcmp(word, "failing") != 0 && strcmp(word, "offline") != 0) {
            return errmsg_set(em, -ERR_INVALID,
                              "status must be online, healthy, failing or offline, or several of "
                              "these separated by commas");
        }
        next = next[len] == ',' ? next + len + 1 : NULL;
    }
    query_filter_add(f, "instr($, status) > 0", list);
    return 0;
}

/* The column is a JSON list of KEY=VALUE. A key alone is checked as a label with some value. */
static int filter_by_label(struct query_filter *f, struct blob label, struct errmsg *em)
{
    struct labels checked = {.count = 0};
    char text[2 * LABEL_PART_MAX_BYTES + 8];
    text_copy(text, sizeof text, label);
    const bool has_value = strchr(text, '=') != NULL;
    const int rc = has_value ? labels_parse(&checked, label, LABELS_PAIRS, em)
                             : labels_add(&checked, text, "VALUE", em);
    if (rc == 0) {
        (void)snprintf(text, sizeof text, "\"%.*s%s", (int)label.len, (const char *)label.data,
                       has_value ? "\"" : "=");
        query_filter_add(f, "instr(labels, $) > 0", text);
    }
    return rc;
}

static int filter_by_labels(struct query_filter *f, const char *next, struct errmsg *em)
{
    int rc = 0;
    for (size_t count = 0; rc == 0 && next != NULL; count++) {
        const size_t len = strcspn(next, ",");
        rc = count < LABELS_MAX
                 ? filter_by_label(f, blob_of(next, len), em)
                 : errmsg_set(em, -ERR_INVALID, "a resource has at most %d labels", LABELS_MAX);
        next = next[len] == ',' ? next + len + 1 : NULL;
    }
    return rc;
}

static int filter_resources(struct query_filter *f, const struct query_args *args,
                            struct errmsg *em)
{
    if (args->status != NULL || (args->sort != NULL && strstr(args->sort, "status") != NULL)) {
        add_status_column(f, args->checks);
    }
    query_filter_add(f, "protocol = lower($)", args->protocol);
    int rc = filter_by_labels(f, args->label, em);
    rc = rc != 0 ? rc
                 : query_filter_object(f,
                                       "node_id = $ OR egress_pool_id IN (SELECT pool_id FROM"
                                       " egress_pool_members WHERE node_id = $)",
                                       &rows_nodes, args->node, em);
    return rc != 0 ? rc : filter_by_status(f, args->status, em);
}

const struct query_list resource_list = {
    .sorts = {{"name", "name, organization_id"},
              {"status", "CASE status WHEN 'failing' THEN 0 WHEN 'offline' THEN 1 ELSE 2 END"},
              {"protocol", "protocol"},
              {"node", "coalesce(node_name, egress_pool_name)"},
              {"target", "target_ref"},
              {"created", "created_at"}},
    .filter = filter_resources};
