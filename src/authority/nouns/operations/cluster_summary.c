#include "authority/nouns/operations/cluster_summary.h"

#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/deployment/workload.h"
#include "authority/nouns/trust/trust.h"
#include "authority/state/command.h"

/* --- the audit of views --- */

bool cluster_view_is_audited(struct db *db, const struct cluster_viewed *view, int64_t now_ms)
{
    char subject[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(
        db, "SELECT created_at FROM cluster_audit_events WHERE subject_id = ?"
            " AND event_type = 'cluster_viewed' AND actor_id = ? ORDER BY seq DESC LIMIT 1");
    db_bind_text(st, fsm_id(&view->subject_id, subject));
    db_bind_opt(st, view->actor_id);
    const bool audited = db_step(st) == 1 &&
                         llabs(now_ms - db_col_int(st, "created_at")) < CLUSTER_VIEW_INTERVAL_MS;
    db_done(st);
    return audited;
}

COMMAND_OF_NOBODY(cluster_viewed);

int fsm_cluster_viewed(struct fsm_ctx *x, const struct cluster_viewed *b)
{
    char subject[UUID_TEXT_MAX];
    struct mp_doc d;
    /* Several authorities may report views by one device at the same time. */
    if (!cluster_view_is_audited(x->db, b, x->now_ms)) {
        x->actor_kind = blob_str(ACTOR_ADMIN);
        x->actor_id = b->actor_id;
        const bool local = b->device_name.len == 0;
        const int rc = fsm_audit_simple(x, "cluster_viewed", local ? "node" : "device",
                                        fsm_id(&b->subject_id, subject), local ? NULL : "name",
                                        b->device_name);
        if (rc != 0) {
            return rc;
        }
    }
    mp_doc_begin(&x->doc, &d);
    mp_doc_end(&x->doc, &d);
    return 0;
}

/* --- capacity --- */

/* Each statement counts the rows that the command which enforces the limit counts. */
static const struct {
    const char *name;
    int64_t limit;
    const char *count;
} limits[] = {
    {"authorities", AUTHORITIES_MAX,
     "SELECT count(*) FROM cluster_authorities WHERE status <> 'removed'"},
    {"node_groups", GROUPS_MAX, "SELECT count(*) FROM node_groups"},
    {"pending_join_requests", JOIN_PENDING_MAX,
     "SELECT count(*) FROM node_join_requests WHERE status = 'pending'"},
    {"pending_join_requests_per_token", JOIN_PENDING_MAX - JOIN_PENDING_MAX / 8,
     "SELECT coalesce(max(n), 0) FROM (SELECT count(*) AS n FROM node_join_requests WHERE"
     " status = 'pending' GROUP BY join_token_id)"},
    {"users", USERS_MAX, "SELECT count(*) FROM admin_users"},
    {"teams", TEAMS_MAX, "SELECT count(*) FROM teams"},
    {"team_memberships", TEAM_MEMBERS_MAX, "SELECT count(*) FROM team_members"},
    {"identity_providers", IDPS_MAX, "SELECT count(*) FROM idps WHERE client_id <> ''"},
    {"platform_providers", IDP_PLATFORMS_MAX, "SELECT count(*) FROM idps WHERE client_id = ''"},
    {"resources", RESOURCES_MAX, "SELECT count(*) FROM organization_resources"},
    {"resource_checks", RESOURCE_CHECKS_MAX,
     "SELECT count(*) FROM organization_resources WHERE check_interval_ms IS NOT NULL"},
    {"grants", GRANTS_MAX, "SELECT count(*) FROM access_grants"},
    {"subnets", VPNS_MAX, "SELECT count(*) FROM vpn_connections"},
    {"pools", POOLS_MAX, "SELECT count(*) FROM egress_pools"},
    {"intents", INTENTS_MAX, "SELECT count(*) FROM cluster_route_intents"},
    {"workloads", WORKLOADS_MAX, "SELECT count(*) FROM workloads"},
    {"releases", RELEASES_MAX, "SELECT count(*) FROM releases WHERE number > 0"},
    {"peers", PEERINGS_MAX, "SELECT count(name) FROM cluster_peers"},
    {"devices_per_gateway", WIREGUARD_DEVICES_MAX,
     "SELECT coalesce(max(n), 0) FROM (SELECT count(*) AS n FROM admin_devices WHERE"
     " gateway_node_id IS NOT NULL AND trust_state <> 'revoked' GROUP BY gateway_node_id)"},
};

void cluster_capacity(struct fsm *f, capacity_visit visit, void *data)
{
    for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
        visit(data, limits[i].name, fsm_number(db_prepare(fsm_db(f), limits[i].count)),
              limits[i].limit);
    }
}

struct open_list {
    struct mp_writer *w;
    uint32_t count;
};

static void put_limit(void *data, const char *name, int64_t used, int64_t limit)
{
    struct open_list *list = data;
    struct mp_doc d;
    mp_doc_begin(list->w, &d);
    mp_doc_str(list->w, &d, "name", name);
    mp_doc_int(list->w, &d, "used", used);
    mp_doc_int(list->w, &d, "limit", limit);
    mp_doc_end(list->w, &d);
    list->count++;
}

static void put_capacity(struct fsm *f, struct mp_writer *w)
{
    struct open_list list = {.w = w};
    const size_t at = mp_list_begin(w);
    cluster_capacity(f, put_limit, &list);
    mp_list_end(w, at, list.count);
}

/* --- the summary --- */

#define ACTIVE_HOSTS_BY(name)                                                               \
    "SELECT " name " AS name, count(*) AS nodes, sum(n.health_status = 'healthy') AS healthy" \
    " FROM nodes n CROSS JOIN cluster_memberships m ON m.node_id = n.id"                    \
    " LEFT JOIN node_mesh_settings s ON s.node_id = n.id"                                   \
    " WHERE m.membership_status = 'active' AND n.device_id IS NULL"                         \
    " GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 64"

static void put_rows(struct mp_writer *w, struct mp_doc *d, const char *key, struct db_stmt *st)
{
    uint32_t count = 0;
    mp_doc_key(w, d, key);
    const size_t at = mp_list_begin(w);
    for (; db_step(st) == 1; count++) {
        fsm_doc_row(st, w);
    }
    db_done(st);
    mp_list_end(w, at, count);
}

static void put_alerts(struct db *db, struct mp_writer *w)
{
    struct mp_doc d;
    char title[256];
    mp_doc_begin(w, &d);
    mp_doc_int(w, &d, "critical",
               fsm_number(db_prepare(db, "SELECT count(*) FROM cluster_alerts"
                                         " WHERE ended_at IS NULL AND severity = 'bad'")));
    mp_doc_int(w, &d, "warning",
               fsm_number(db_prepare(db, "SELECT count(*) FROM cluster_alerts"
                                         " WHERE ended_at IS NULL AND severity = 'warn'")));
    const int rc = fsm_one_text(db_prepare(db,
                                           "SELECT title FROM cluster_alerts WHERE ended_at IS NULL"
                                           " ORDER BY severity <> 'bad', began_at LIMIT 1"),
                                title, sizeof title);
    mp_doc_str(w, &d, "first_title", rc == 1 && text_is_clean(title, strlen(title)) ? title : NULL);
    mp_doc_end(w, &d);
}

/* Takes over the statement. Returns the earlier of `first_ms` and the expiry of each certificate; 0 is none. */
static int64_t earliest_expiry(struct db_stmt *st, int64_t first_ms)
{
    while (db_step(st) == 1) {
        struct pki_cert cert;
        if (pki_cert_parse(db_col_blob(st, "der"), &cert, NULL) == 0 &&
            (first_ms == 0 || cert.not_after_ms < first_ms)) {
            first_ms = cert.not_after_ms;
        }
    }
    db_done(st);
    return first_ms;
}

static void put_workload(struct blob row, struct blob instances, struct mp_writer *w)
{
    static const char *const keys[] = {"name", "desired", "places"};
    char id[UUID_TEXT_MAX];
    struct mp_doc d;
    mp_find_str(row, "id", id, sizeof id);
    const struct blob counts = mp_find(instances, id);
    mp_doc_begin(w, &d);
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        mp_doc_key(w, &d, keys[i]);
        mp_put_raw(w, mp_find(row, keys[i]));
    }
    if (counts.len > 0) {
        mp_doc_copy(w, &d, counts);
    } else {
        mp_doc_str(w, &d, "running", NULL);
        mp_doc_str(w, &d, "assigned", NULL);
        mp_doc_str(w, &d, "degraded", NULL);
    }
    mp_doc_end(w, &d);
}

static int put_workloads(struct fsm *f, struct blob instances, struct mp_writer *w,
                         struct errmsg *em)
{
    _Static_assert(WORKLOADS_MAX <= PAGE_MAX, "one page has all workloads");
    struct mp_writer page_writer;
    struct mp_reader r;
    AUTO_BUF(page, RPC_FRAME_MAX * 4);
    mp_writer_init(&page_writer, &page);
    const int rc = query_rows(f, &rows_workloads, &(struct query_args){.limit = PAGE_MAX},
                              &page_writer, em);
    mp_reader_init(&r, mp_find(buf_blob(&page), "items"));
    const uint32_t count = mp_get_array(&r, PAGE_MAX);
    mp_put_array(w, count);
    for (uint32_t i = 0; i < count; i++) {
        put_workload(mp_skip(&r), instances, w);
    }
    return rc != 0 ? rc : r.err;
}

static int put_peers(struct fsm *f, int64_t now_ms, struct mp_writer *w, struct errmsg *em)
{
    struct mp_writer page_writer;
    AUTO_BUF(page, RPC_FRAME_MAX);
    mp_writer_init(&page_writer, &page);
    const int rc = query_rows(f, &rows_peers,
                              &(struct query_args){.limit = PAGE_MAX, .now_ms = now_ms},
                              &page_writer, em);
    mp_put_raw(w, mp_find(buf_blob(&page), "items"));
    return rc;
}

int cluster_summary_put(struct fsm *f, struct blob instances, int64_t now_ms, struct mp_writer *w,
                        struct mp_doc *d, struct errmsg *em)
{
    struct db *db = fsm_db(f);
    put_rows(w, d, "nodes_by_region", db_prepare(db, ACTIVE_HOSTS_BY("s.region")));
    put_rows(w, d, "nodes_by_version", db_prepare(db, ACTIVE_HOSTS_BY("n.agent_version")));
    put_rows(w, d, "resources_by_protocol",
             db_prepare(db, "SELECT protocol AS name, count(*) AS resources"
                            " FROM organization_resources GROUP BY 1 ORDER BY 2 DESC, 1"));
    mp_doc_int(
        w, d, "open_sessions",
        fsm_number(db_prepare(db, "SELECT count(*) FROM access_sessions WHERE closed_at IS NULL")));
    int64_t pending = 0;
    struct db_stmt *st = access_requests_pending(db, now_ms);
    while (db_step(st) == 1) {
        pending++;
    }
    db_done(st);
    mp_doc_int(w, d, "pending_access_requests", pending);
    mp_doc_key(w, d, "alerts");
    put_alerts(db, w);
    mp_doc_time(
        w, d, "ca_expires_at",
        earliest_expiry(trust_issuers_watched(db), earliest_expiry(trust_roots_watched(db), 0)));
    mp_doc_key(w, d, "capacity");
    put_capacity(f, w);
    mp_doc_key(w, d, "peers");
    const int rc = put_peers(f, now_ms, w, em);
    if (rc != 0) {
        return rc;
    }
    mp_doc_key(w, d, "workloads");
    return put_workloads(f, instances, w, em);
}
