/* What can refuse a connection that the grants allow, as far as the control plane and the serving node have observed it. */
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/access/grants/summary.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/network/vpn.h"
#include "base/net/place.h"
#include "base/text.h"
#include "wire/protocol.h"
#include "wire/target_ranges.h"
#include "wire/vpn_routes.h"

/* A command, which consists of the words that are not NULL. */
struct remedy {
    const char *verb, *object, *options;
};
#define NO_REMEDY ((struct remedy){.verb = NULL})

/* The obstacles that depend on the user's device or on the destination within a subnet leave the resource working. */
static enum probe_result effect_of(const char *reason)
{
    static const char *const harmless[] = {
        "intent_limits_paths", "intent_blocks_device", "entry_node_disabled",        "browser_only",
        "desktops_closed",     "ranges_refused",       "recording_requires_account", "no_device"};
    for (size_t i = 0; i < ARRAY_SIZE(harmless); i++) {
        if (strcmp(reason, harmless[i]) == 0) {
            return PROBE_PASSED;
        }
    }
    return strcmp(reason, "no_ingress") == 0 ? PROBE_WARNING : PROBE_FAILED;
}

static void note_effect(struct obstacle_list *l, enum probe_result effect)
{
    l->worst = effect > l->worst ? effect : l->worst;
}

static void write_obstacle(struct obstacle_list *l, const char *reason, struct remedy remedy,
                           const char *detail)
{
    struct mp_doc d;
    AUTO_BUF(command, EXPLAIN_COMMAND_MAX);
    if (remedy.verb != NULL && l->e->sees_cluster) {
        buf_add_str(&command, remedy.verb);
        explain_add_word(&command, remedy.object);
        buf_add_str(&command, remedy.options == NULL ? "" : remedy.options);
    }
    mp_doc_begin(l->w, &d);
    mp_doc_str(l->w, &d, "reason", reason);
    mp_doc_str(l->w, &d, "detail", detail);
    mp_doc_str(l->w, &d, "node", l->e->sees_cluster ? l->node : NULL);
    mp_doc_str(l->w, &d, "command", command.len == 0 ? NULL : buf_cstr(&command));
    mp_doc_end(l->w, &d);
    l->count++;
}

void explain_add_obstacle(struct obstacle_list *l, const char *reason, const char *detail)
{
    write_obstacle(l, reason, NO_REMEDY, detail);
}

static void put_obstacle(struct obstacle_list *l, const char *reason, struct remedy remedy,
                         const char *detail)
{
    write_obstacle(l, reason, remedy, detail);
    note_effect(l, effect_of(reason));
}

static void put_node_obstacle(struct obstacle_list *l, const char *reason, struct remedy remedy,
                              const char *node, const char *problem)
{
    const bool named = l->e->sees_cluster;
    char *detail = xasprintf("The serving node %s%s%s.", named ? node : "", named ? " " : "",
                             problem);
    put_obstacle(l, reason, remedy, detail);
    free(detail);
}

/* --- serving nodes --- */

static void put_unavailable_node(struct obstacle_list *l, struct db_stmt *node)
{
    const char *name = db_col_text(node, "name");
    const char *status = db_col_text(node, "membership_status");
    if (strcmp(status, "disabled") == 0) {
        put_node_obstacle(l, "node_disabled", (struct remedy){"rap node enable", name, NULL}, name,
                          "is disabled");
    } else if (strcmp(status, "active") != 0) {
        put_node_obstacle(l, "node_revoked", NO_REMEDY, name, "is revoked");
    } else {
        put_node_obstacle(l, "node_offline", NO_REMEDY, name, "is offline");
    }
}

/* A host name other than localhost is resolved only by the serving node. */
static void check_target(struct obstacle_list *l, const char *node_address)
{
    const char *target = db_col_text(l->resource, "target_ref");
    char host[RESOURCE_REF_MAX_BYTES + 1], text[RESOURCE_REF_MAX_BYTES + 8];
    struct addr address, own;
    if (target[0] == '\0' || l->e->result.facts.resource.kind == RESOURCE_SUBNET) {
        return;
    }
    protocol_target_host(blob_str(target), host);
    const bool ipv6 = strchr(host, ':') != NULL;
    (void)snprintf(text, sizeof text, "%s%s%s:1", ipv6 ? "[" : "",
                   strcmp(host, "localhost") == 0 ? "127.0.0.1" : host, ipv6 ? "]" : "");
    if (addr_parse(text, &address, NULL) != 0) {
        return;
    }
    const bool own_is_known = addr_parse(node_address, &own, NULL) == 0;
    const enum place place = place_of(&address, &own, own_is_known);
    if (place == PLACE_FORBIDDEN) {
        put_obstacle(l, "target_forbidden", NO_REMEDY,
                     "The target is a link-local, metadata service or reserved address.");
    } else if (place == PLACE_HERE && db_col_int(l->resource, "local_allowed") == 0) {
        put_obstacle(
            l, "local_target",
            (struct remedy){"rap resource set", l->e->resource, " --allow-local on"},
            "The target is on the serving node itself, which the resource does not allow.");
    }
}

static struct blob reported_health(const struct obstacle_list *l)
{
    return mp_find(l->e->query->checks, l->e->resource_id);
}

static bool health_is(const struct obstacle_list *l, const char *word)
{
    char health[16];
    mp_find_str(reported_health(l), "health", health, sizeof health);
    return strcmp(health, word) == 0;
}

/* A failing node is probed first, because the probe shows how to repair it and updates its report. Leaves `ret` empty if none fails. */
static void find_node_to_probe(const struct obstacle_list *l, char ret[UUID_TEXT_MAX])
{
    const struct explain_probe *probe = l->e->query->probe;
    struct mp_reader r;
    ret[0] = '\0';
    mp_reader_init(&r, mp_find(reported_health(l), "failing_nodes"));
    if (probe != NULL && probe->has_ended) {
        uuid_format(&probe->node_id, ret);
    } else if (mp_get_array(&r, UINT32_MAX) > 0) {
        mp_find_str(mp_skip(&r), "node_id", ret, UUID_TEXT_MAX);
    }
}

/* A connection needs only one node of a pool, so the best node counts: an available one, and then the newest. */
static int check_serving_nodes(struct obstacle_list *l)
{
    char preferred[UUID_TEXT_MAX];
    find_node_to_probe(l, preferred);
    struct db_stmt *node = fsm_select(
        l->e->db,
        "SELECT n.id, n.name, count(*) OVER () AS nodes, n.address,"
        " m.membership_status, m.membership_status ="
        " 'active' AND n.health_status <> 'stale' AS available FROM nodes n JOIN"
        " cluster_memberships m ON m.node_id = n.id WHERE n.id IN (SELECT ?1 UNION SELECT node_id"
        " FROM egress_pool_members WHERE pool_id = ?2) ORDER BY available DESC, "
        "m.membership_status,"
        " n.id = ?3 DESC, n.agent_version DESC, n.name",
        db_col_text(l->resource, "node_id"));
    db_bind_text(node, db_col_text(l->resource, "egress_pool_id"));
    db_bind_text(node, preferred);
    int rc = db_step(node);
    if (rc == 0) {
        put_obstacle(l, "no_serving_node", NO_REMEDY, "No node serves the resource.");
    } else if (rc == 1) {
        l->node = db_col_text(node, "name");
        text_copy(l->checks.node_id, sizeof l->checks.node_id, blob_str(db_col_text(node, "id")));
        text_copy(l->checks.node, sizeof l->checks.node, blob_str(l->node));
        l->checks.has_other_nodes = db_col_int(node, "nodes") > 1;
        if (db_col_int(node, "available") == 0) {
            put_unavailable_node(l, node);
        }
        /* A tenant could otherwise find the address of a node by trying targets. */
        check_target(l, l->e->sees_cluster ? db_col_text(node, "address") : "");
        rc = explain_check_accounts(l);
    }
    l->node = NULL;
    db_done(node);
    return rc < 0 ? rc : 0;
}

/* Returns 1 if the node has the role that a subnet or a desktop in the browser needs. */
static int has_serving_role(const struct obstacle_list *l, const char *node_id)
{
    const struct access_resource *r = &l->e->result.facts.resource;
    if (r->kind == RESOURCE_DESKTOP) {
        return workspace_is_open(l->e->db, node_id, db_col_text(l->resource, "protocol"));
    }
    const bool internet = strcmp(db_col_text(l->resource, "target_ref"), VPN_INTERNET) == 0;
    return vpn_node_may_route(l->e->db, node_id, internet, r->organization);
}

static int check_serving_role(struct obstacle_list *l)
{
    const enum resource_kind kind = l->e->result.facts.resource.kind;
    if (kind != RESOURCE_SUBNET && kind != RESOURCE_DESKTOP) {
        return 0;
    }
    struct db_stmt *st = fsm_select(l->e->db,
                                    "SELECT id FROM nodes WHERE id = ? UNION SELECT node_id FROM "
                                    "egress_pool_members WHERE pool_id = ?",
                                    db_col_text(l->resource, "node_id"));
    db_bind_text(st, db_col_text(l->resource, "egress_pool_id"));
    size_t lacking = 0;
    int found;
    while ((found = db_step(st)) == 1 &&
           (found = has_serving_role(l, db_col_text(st, "id"))) == 0) {
        lacking++;
    }
    db_done(st);
    if (found != 0 || lacking == 0) {
        return found < 0 ? found : 0;
    }
    if (kind == RESOURCE_SUBNET) {
        put_obstacle(
            l, "router_role_missing", NO_REMEDY,
            "No router of the subnet has an enabled role for it (vpn-connector or vpn-exit).");
    } else {
        put_obstacle(l, "desktops_closed", NO_REMEDY,
                     "The desktop does not open in the web console, because no serving node has "
                     "browser desktops enabled.");
    }
    return 0;
}

/* --- the overlay --- */

static const char *describe_intent(const struct intent_finding *i, const char *effect,
                                   struct buf *out)
{
    buf_addf(out, "%s%s %s.", i->name[0] == '\0' ? "A routing intent" : "The routing intent ",
             i->name, effect);
    return buf_cstr(out);
}

static int check_intents(struct obstacle_list *l)
{
    struct intent_finding i;
    const int rc = explain_find_intent(l->e, &i);
    if (rc != 0) {
        return rc;
    }
    const struct remedy disable = {"rap intent disable", i.name, NULL};
    AUTO_BUF(text, EXPLAIN_COMMAND_MAX);
    switch (i.effect) {
        case INTENT_NO_EFFECT:
            break;
        case INTENT_LIMITS_PATHS:
            put_obstacle(
                l, "intent_limits_paths", NO_REMEDY,
                describe_intent(
                    &i, "forbids some paths to the serving node, so a connection needs another one",
                    &text));
            break;
        case INTENT_BLOCKS_SOME_DEVICES:
            put_obstacle(
                l, "intent_blocks_device", disable,
                describe_intent(&i, "blocks connections from some of the user's devices", &text));
            break;
        case INTENT_BLOCKS:
            put_obstacle(l, "intent_blocks", disable,
                         describe_intent(&i, "blocks connections to the serving node", &text));
            break;
    }
    return 0;
}

static int check_entry_nodes(struct obstacle_list *l)
{
    struct db_stmt *st = explain_select_entry_nodes(l->e);
    int rc;
    while ((rc = db_step(st)) == 1) {
        if (strcmp(db_col_text(st, "membership_status"), "disabled") == 0) {
            l->node = db_col_text(st, "name");
            put_obstacle(l, "entry_node_disabled",
                         (struct remedy){"rap node enable", l->node, NULL},
                         "A node from which the user connects is disabled.");
        }
    }
    l->node = NULL;
    db_done(st);
    return rc;
}

/* --- the resource --- */

static void check_destination(struct obstacle_list *l)
{
    const struct access_resource *r = &l->e->result.facts.resource;
    const struct blob target = blob_str(db_col_text(l->resource, "target_ref"));
    const struct blob ranges = blob_str(db_col_text(l->resource, "pool_targets"));
    if (db_col_int(l->resource, "refuses_ranges") != 0) {
        put_obstacle(l, "ranges_refused", NO_REMEDY,
                     "A route policy refuses some addresses of the subnet.");
    }
    if (r->kind != RESOURCE_SUBNET &&
        protocol_service_port(blob_str(db_col_text(l->resource, "protocol")), target) == 0) {
        put_obstacle(l, "target_without_port", NO_REMEDY,
                     "The target has no port, and its protocol has no default port.");
    }
    if (r->self_service &&
        (ranges.len == 0 || target_ranges_classify(ranges, target) == TARGET_OUTSIDE)) {
        put_obstacle(l, "target_outside_pool", NO_REMEDY,
                     "The target is outside the address ranges that its pool allows.");
    }
}

static int check_connection(struct obstacle_list *l)
{
    struct connection_checks *c = &l->checks;
    if (l->worst == PROBE_FAILED) {
        c->node_id[0] = '\0';
    }
    const int rc = explain_run_checks(l->e, c);
    l->node = c->node;
    for (const struct probe_finding *f = c->findings; f < c->findings + c->count; f++) {
        if (probe_meaning(f->code)->result >= PROBE_WARNING) {
            AUTO_BUF(detail, EXPLAIN_COMMAND_MAX);
            explain_describe_check(l->e, c, f, &detail);
            write_obstacle(l, probe_meaning(f->code)->reason, NO_REMEDY, buf_cstr(&detail));
        }
    }
    l->node = NULL;
    const enum probe_result sum = explain_sum_checks(l->e, c);
    note_effect(l, sum == PROBE_FAILED && health_is(l, "degraded") ? PROBE_WARNING : sum);
    return rc;
}

/* A probe does not log in to sshd, nor to every service. A real login that has failed there must not be reported as working. */
static int check_last_login(struct obstacle_list *l)
{
    const char *account = l->e->account[0] == '+' ? l->e->unix_account : l->e->account;
    struct open_refusal r;
    if (l->worst >= PROBE_WARNING || l->checks.count == 0) {
        return 0;
    }
    const int rc = explain_last_refusal(l->e, &r);
    if (rc != 1) {
        return rc;
    }
    if (r.resource_changed ||
        (account[0] != '\0' && r.account[0] != '\0' && strcmp(account, r.account) != 0)) {
        return 0;
    }
    if (strcmp(r.reason, "sshd_refused") == 0 ||
        (l->worst == PROBE_NOT_CHECKED && strcmp(r.reason, "credential_rejected") == 0)) {
        note_effect(l, PROBE_WARNING);
    }
    return 0;
}

static void check_ingress(struct obstacle_list *l)
{
    const struct blob protocol = blob_str(db_col_text(l->resource, "protocol"));
    char health[16];
    mp_find_str(mp_find(l->e->query->checks, "ingress"), "health", health, sizeof health);
    if (strcmp(health, "unhealthy") == 0 &&
        (protocol_is_page(protocol) || blob_equal(protocol, blob_str("https")))) {
        put_obstacle(l, "no_ingress", (struct remedy){"rap node role add", "NODE", " web-ingress"},
                     "No ingress node is open, so a browser reaches the application only through "
                     "the client.");
    }
}

/* A probe is newer than the health check, and more exact, but it covers only one node. */
static void check_health(struct obstacle_list *l)
{
    char cause[1024];
    mp_find_str(reported_health(l), "health_detail", cause, sizeof cause);
    const bool degraded = health_is(l, "degraded");
    const bool is_checked = db_col_int(l->resource, "is_checked") != 0;
    const bool explained = l->e->sees_cluster && cause[0] != '\0';
    const bool is_probed = l->checks.count > 0 && !l->checks.has_other_nodes;
    if (is_probed && (l->worst <= PROBE_WARNING || !is_checked) &&
        l->checks.findings[0].code != PROBE_NOT_RUN) {
        return;
    }
    if (degraded || health_is(l, "unhealthy")) {
        char *detail = xasprintf("%s%s%s%s.",
                                 is_checked ? "The health check fails" : "The resource fails",
                                 degraded ? " on some serving nodes" : "", explained ? ": " : "",
                                 explained ? cause : "");
        write_obstacle(l, "health_check_failed", NO_REMEDY, detail);
        note_effect(l, degraded ? PROBE_WARNING : PROBE_FAILED);
        free(detail);
    }
}

static void check_client(struct obstacle_list *l)
{
    const struct explanation *e = l->e;
    const struct access_decision *d = &e->result.decision;
    struct access_question q = e->question;
    struct access_decision client;
    q.device.kind = DEVICE_CLIENT;
    access_decide(&e->result.facts, &q, &client);
    if (client.verdict != d->verdict) {
        put_obstacle(l, "browser_only", NO_REMEDY,
                     "The desktop opens only in the web console, because it is recorded or its "
                     "clipboard is restricted.");
    }
    access_decision_fini(&client);
    struct access_accounts accounts;
    access_sum_accounts(d, &accounts);
    const bool keyless = accounts.allowed[0] != '\0' &&
                         accounts_include(accounts.allowed, e->account);
    if (e->result.facts.resource.kind == RESOURCE_SSH && d->chosen != NULL &&
        d->chosen->record == RECORD_MUST && !keyless && d->verdict != ACCESS_REQUEST) {
        put_obstacle(l, "recording_requires_account", NO_REMEDY,
                     "Sessions must be recorded, which requires an account for keyless SSH or the "
                     "terminal of the web console.");
    }
}

/* A guest logs in at the home cluster. */
static int check_devices(struct obstacle_list *l)
{
    const struct explanation *e = l->e;
    if (e->kind != SUBJECT_USER || e->about_caller || strchr(e->subject, ':') != NULL) {
        return 0;
    }
    const int rc = fsm_exists(fsm_select(
        e->db, "SELECT 1 FROM admin_devices WHERE user_id = ? AND trust_state <> 'revoked'",
        e->subject_id));
    if (rc == 0) {
        put_obstacle(l, "no_device", NO_REMEDY, "The user is not signed in on any device.");
    }
    return rc < 0 ? rc : 0;
}

static int check_layers(struct obstacle_list *l)
{
    int rc;
    if (db_col_int(l->resource, "disabled") != 0) {
        put_obstacle(l, "subnet_disabled",
                     (struct remedy){"rap subnet set", l->e->resource, " --enabled on"},
                     "The subnet is disabled.");
    }
    if ((rc = check_serving_nodes(l)) != 0 || (rc = check_serving_role(l)) != 0 ||
        (rc = check_intents(l)) != 0 || (rc = check_entry_nodes(l)) != 0) {
        return rc;
    }
    check_destination(l);
    if ((rc = check_connection(l)) != 0 || (rc = check_last_login(l)) != 0) {
        return rc;
    }
    check_health(l);
    check_ingress(l);
    check_client(l);
    return check_devices(l);
}

int explain_put_obstacles(const struct explanation *e, struct mp_writer *w, struct mp_doc *doc)
{
    static const char *const connections[] = {[PROBE_PASSED] = "works",
                                              [PROBE_NOT_CHECKED] = "not_checked",
                                              [PROBE_WARNING] = "partial",
                                              [PROBE_FAILED] = "fails"};
    struct obstacle_list l = {.e = e, .w = w};
    mp_doc_key(w, doc, "obstacles");
    const size_t at = mp_list_begin(w);
    l.resource = fsm_select(
        e->db,
        "SELECT r.node_id, r.egress_pool_id, r.target_ref, r.local_allowed, r.protocol,"
        " r.check_interval_ms IS NOT NULL AS is_checked,"
        " (SELECT targets FROM egress_pools WHERE id = r.egress_pool_id) AS pool_targets,"
        " EXISTS (SELECT 1 FROM vpn_connection_route_policies"
        " WHERE vpn_connection_id = r.id AND action = 'refuse') AS refuses_ranges,"
        " v.desired_state IS 'disabled' AS disabled FROM organization_resources r LEFT JOIN"
        " vpn_connections v ON v.id = r.id WHERE r.id = ?",
        e->resource_id);
    int rc = db_step(l.resource);
    if (rc == 1) {
        rc = check_layers(&l);
    }
    db_done(l.resource);
    mp_list_end(w, at, l.count);
    mp_doc_key(w, doc, "checks");
    explain_put_checks(e, &l.checks, w);
    mp_doc_str(w, doc, "connection", connections[l.worst]);
    return rc;
}
