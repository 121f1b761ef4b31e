/* GET /v1/cluster/single-points. The leader answers, because only it receives the nodes' reports. */
#include "authority/api/call_impl.h"
#include "authority/duties.h"
#include "authority/mirror/pg_link.h"
#include "authority/node_api/observation.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/access/resource_check.h"
#include "authority/nouns/redundancy/single_points.h"
#include "base/text.h"
#include "wire/messages/authority_facts.h"

struct leader_view {
    struct authority *a;
    struct core_status raft;
};

static const struct live_node *find_report(const struct authority *a, const struct uuid *node_id)
{
    const struct live_node *n;
    HASH_FIND(hh, a->serve->live, node_id, sizeof *node_id, n);
    return n != NULL && n->heard ? n : NULL;
}

static void observe_node(void *data, const struct uuid *node_id, struct node_observation *ret)
{
    const struct leader_view *view = data;
    const struct live_node *n = find_report(view->a, node_id);
    for (size_t i = 0; i < view->raft.members_count; i++) {
        const struct core_member *m = &view->raft.members[i];
        if (uuid_equal(&m->node_id, node_id)) {
            ret->votes = m->raft_role == RAFT_VOTER;
            ret->out_of_contact = m->contact == CORE_CONTACT_NO;
        }
    }
    ret->unreported = n == NULL;
    if (n != NULL) {
        ret->api_closed = strncmp(n->door, "api:", strlen("api:")) == 0;
        ret->ingress_url = n->ingress_url[0] == '\0' ? NULL : n->ingress_url;
    }
}

static void set_failing(const struct service_status *status, struct service_verdict *ret)
{
    const char *cause = status->detail[0] != '\0' ? status->detail
                                                  : service_state_word(status->state);
    ret->failing = true;
    text_copy(ret->cause, sizeof ret->cause, blob_str(cause));
}

/* A node that has not reported yet, or whose version reports no services, is judged by its health alone. */
static void observe_node_role(void *data, const struct uuid *node_id, const char *role,
                              struct service_verdict *ret)
{
    const struct leader_view *view = data;
    const struct live_node *n = find_report(view->a, node_id);
    const struct role_kind *kind = role_kind_named(blob_str(role));
    struct service_status status;
    if (kind != NULL) {
        service_live_role(view->a, node_id, kind, &status);
    } else {
        service_live_builtin(view->a, node_id, role, &status);
    }
    const bool is_silent = status.state == SERVICE_UNKNOWN &&
                           (n == NULL || n->services.services_count == 0);
    if (status.state != SERVICE_RUNNING && !is_silent) {
        set_failing(&status, ret);
    }
}

/* Most resources have no such report, which spares the query for their definition. */
static bool reports_failure(const struct live_node *n, const struct uuid *resource_id)
{
    if (n == NULL) {
        return false;
    }
    const struct check_outcome *check = check_outcomes_find(&n->services.checks, resource_id);
    return (check != NULL && check->failing) ||
           check_outcomes_find(&n->services.faults, resource_id) != NULL;
}

static void observe_resource(void *data, const struct uuid *node_id, const struct uuid *resource_id,
                             struct service_verdict *ret)
{
    const struct leader_view *view = data;
    struct service_status status;
    struct served_resource resource = {.id = *resource_id};
    char id[UUID_TEXT_MAX];
    if (!reports_failure(find_report(view->a, node_id), resource_id)) {
        return;
    }
    uuid_format(resource_id, id);
    if (!resource_read_definition(state_db(view->a), id, NULL, &resource.definition,
                                  &resource.is_checked)) {
        return;
    }
    service_live_resource(view->a, node_id, &resource, &status);
    if (status.state == SERVICE_DEGRADED) {
        set_failing(&status, ret);
    }
}

static bool subnet_is_running(void *data, const struct uuid *subnet_id)
{
    const struct leader_view *view = data;
    char detail[VPN_DETAIL_MAX + 1];
    return strcmp(vpn_live_state(view->a, subnet_id, detail), "running") == 0;
}

static int find_single_points(struct authority *a, struct buf *out)
{
    struct leader_view view = {.a = a};
    const struct single_point_observer observer = {.data = &view,
                                                   .node = observe_node,
                                                   .role = observe_node_role,
                                                   .resource = observe_resource,
                                                   .subnet_runs = subnet_is_running};
    struct mp_writer w;
    core_status(a->core, &view.raft);
    mp_writer_init(&w, out);
    const int rc = single_points_put(a->fsm, &observer, &w);
    if (rc != 0) {
        return rc;
    }
    return out->err;
}

/* Every open console asks for the list, so a large cluster keeps it as long as its other observations. */
void call_cluster_single_points(struct pending_call *pc)
{
    struct authority *a = pc->a;
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(doc, RPC_FRAME_MAX);
    struct observation *o = observation_acquire(a);
    const int rc = o->single_points.len > 0 ? 0 : find_single_points(a, &o->single_points);
    if (rc != 0) {
        buf_clear(&o->single_points);
    }
    buf_add(&doc, o->single_points.data, o->single_points.len);
    observation_release(a, o);
    call_answer_state(pc, rc, buf_blob(&doc), &em);
}

/* --- for the authority's own node --- */

static void visit_mirror(const char *dsn, const struct duty_visitor *v)
{
    char *paths[PG_DSN_FILES_MAX + 1];
    pg_dsn_files(dsn, paths);
    v->mirror(v->data, (const char *const *)paths);
    for (size_t i = 0; paths[i] != NULL; i++) {
        free(paths[i]);
    }
}

void authority_visit_duties(struct authority *a, const struct duty_visitor *v)
{
    if (a->closing || !state_is_known(a)) {
        return;
    }
    struct db_stmt *st = duties_with_files(state_db(a));
    while (db_step(st) == 1) {
        const char *duty = db_col_text(st, "duty"), *name = db_col_text(st, "name");
        if (strcmp(duty, DUTY_SSO) == 0) {
            v->provider(v->data, db_col_text(st, "ref"), name);
        } else if (strcmp(duty, DUTY_FEED) == 0) {
            v->feed(v->data, name, db_col_text(st, "ref"), db_col_text(st, "token"));
        } else {
            visit_mirror(db_col_text(st, "ref"), v);
        }
    }
    db_done(st);
}
