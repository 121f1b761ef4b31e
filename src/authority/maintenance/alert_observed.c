/* Alerts about what nodes report (node_api/observation.h), and about requests that wait for an approver. */
#include "authority/maintenance/alerts.h"
#include "authority/node_api/observation.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/operations/alert.h"
#include "authority/nouns/operations/cluster_health.h"

#define BRIEF_HOLD_MS 5000
#define QUIET_ORGANIZATION_MAX 5 /* failing resources */
#define ROUTED_REQUESTS_MAX 100
#define WORKLOAD_HOLD_MS 60000
#define COPIES_HOLD_MS 60000
#define GATEWAY_HOLD_MS 60000
#define SET_TEXT(field, ...) (void)snprintf(field, sizeof(field), __VA_ARGS__)

/* Returns NULL if the list is full. A finding without a severity keeps its alert as it is. */
static struct finding *add_finding(struct findings *f, const char *kind, const char *subject_id,
                                   const char *name, uint32_t hold_ms)
{
    if (f->count == FINDINGS_MAX) {
        return NULL;
    }
    struct finding *ret = &f->all[f->count++];
    *ret = (struct finding){.hold_ms = hold_ms};
    const char *slash = strchr(name, '/');
    SET_TEXT(ret->kind, "%s", kind);
    SET_TEXT(ret->subject_id, "%s", subject_id);
    SET_TEXT(ret->subject_name, "%.*s", NAME_MAX_BYTES, slash == NULL ? name : slash + 1);
    return ret;
}

static void describe_gap(const struct role_coverage *c, const struct tally *t, struct finding *one)
{
    one->severity = "warn";
    if (c->eligible > 0) {
        SET_TEXT(one->title, "No node performs the role %s", t->name);
        SET_TEXT(one->detail, "The role is required, but its service is not running (%s).",
                 t->detail);
        SET_TEXT(one->next, "rap node services %s", t->node_name);
        return;
    }
    SET_TEXT(one->title, "No healthy node has the role %s", t->name);
    if (c->assigned == 0) {
        SET_TEXT(one->detail, "The role is required, but is not assigned to any node.");
        SET_TEXT(one->next, "rap node role add NODE %s", t->name);
    } else {
        SET_TEXT(one->detail, "On every node that has the role, the node is unhealthy or offline, "
                              "or the role is disabled.");
        SET_TEXT(one->next, "rap node role list");
    }
}

static void find_role_gaps(struct authority *a, const struct observation *o, struct findings *f)
{
    struct mp_writer w;
    AUTO_BUF(observed, RPC_FRAME_MAX);
    mp_writer_init(&w, &observed);
    observation_put_cluster(o, &w);
    for (const struct tally *t = o->roles; t < o->roles + ROLE_KINDS_COUNT; t++) {
        struct role_coverage c;
        query_role_coverage(a->fsm, buf_blob(&observed), t->name, &c);
        if (c.required && (c.gap || (t->running == 0 && t->awaited > 0))) {
            struct finding *one = add_finding(f, "role_gap", t->name, t->name, BRIEF_HOLD_MS);
            if (one != NULL && c.gap) {
                describe_gap(&c, t, one);
            }
        }
    }
}

/* --- workloads --- */

static bool is_degraded(const struct tally *t)
{
    return t->degraded > 0;
}

static bool is_unapproved(const struct tally *t)
{
    return t->unapproved || t->rollout_unapproved;
}

static void describe_workload(const struct tally *t, struct finding *one)
{
    one->severity = t->degraded == t->nodes ? "bad" : "warn";
    SET_TEXT(one->title, "Workload %s is short of instances", t->name);
    SET_TEXT(one->detail, "The workload runs on %u of %u nodes (%s).", t->running, t->nodes,
             t->detail);
    SET_TEXT(one->next, "rap workload show %s", t->name);
}

static void describe_approval(const struct tally *t, struct finding *one)
{
    one->severity = "warn";
    SET_TEXT(one->title, "Workload %s is waiting for approval", t->name);
    SET_TEXT(one->detail,
             "The manifest requests privileges, which a second administrator must approve.");
    SET_TEXT(one->next, "rap %s show %s", t->rollout_unapproved ? "rollout" : "workload", t->name);
}

static const struct condition {
    const char *kind;
    bool (*holds)(const struct tally *t);
    void (*describe)(const struct tally *t, struct finding *one);
    const char *plural, *list_command;
    uint32_t hold_ms;
} conditions[] = {
    {"workload_short", is_degraded, describe_workload, "workloads are short of instances",
     "rap workload list", WORKLOAD_HOLD_MS},
    {"workload_approval", is_unapproved, describe_approval, "workloads are waiting for approval",
     "rap workload list", BRIEF_HOLD_MS},
};

static void add_summary(struct findings *f, const char *kind, size_t count, const char *plural,
                        const char *command, uint32_t hold_ms)
{
    struct finding *all = add_finding(f, kind, "", "", hold_ms);
    if (all != NULL) {
        all->severity = "warn";
        SET_TEXT(all->title, "%zu %s", count, plural);
        SET_TEXT(all->next, "%s", command);
    }
}

static void find_condition(struct authority *a, const struct observation *o,
                           const struct condition *c, struct findings *f)
{
    const struct tallies *list = &o->workloads;
    size_t count = 0, awaited = 0;
    for (size_t i = 0; i < list->count; i++) {
        count += c->holds(&list->all[i]);
        awaited += !c->holds(&list->all[i]) && list->all[i].awaited > 0;
    }
    if (count > FINDINGS_NAMED_MAX) {
        add_summary(f, c->kind, count, c->plural, c->list_command, c->hold_ms);
        return;
    }
    if (count + awaited > FINDINGS_NAMED_MAX && alert_is_open_for_many(state_db(a), c->kind)) {
        (void)add_finding(f, c->kind, "", "", 0); /* a new leader still lacks reports */
        return;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct tally *t = &list->all[i];
        struct finding *one = c->holds(t) ? add_finding(f, c->kind, t->id, t->name, c->hold_ms)
                                          : NULL;
        if (one != NULL) {
            c->describe(t, one);
        }
    }
}

/* --- resources --- */

/* An open alert is rewritten only when its title or severity changes, so the title has the nodes and their reasons. */
static void describe_resource(const struct resource_health *h, struct finding *one)
{
    AUTO_BUF(text, SIZE_MAX);
    one->severity = h->working + h->awaited == 0 ? "bad" : "warn";
    buf_addf(&text, "Resource %s is failing on ", h->name);
    resource_health_name_nodes(h, &text);
    text_copy(one->title, sizeof one->title, buf_blob(&text));
    buf_clear(&text);
    if (h->working + h->awaited == 0) {
        buf_add_str(&text, "No node can serve the resource (");
    } else {
        buf_addf(&text, "The resource still works on %u of %u serving nodes (",
                 h->working + h->awaited, h->nodes);
    }
    resource_health_describe(h, &text);
    buf_add_str(&text, ").");
    text_copy(one->detail, sizeof one->detail, buf_blob(&text));
    SET_TEXT(one->next, "rap resource show %s", h->name);
}

/* An open alert stays as it is while a new leader lacks the report of one of its nodes. */
static void add_failing_resource(struct findings *f, const struct resource_health *h)
{
    struct finding *one = h->former_health == NULL
                              ? add_finding(f, RESOURCE_ALERT, h->id, h->name, BRIEF_HOLD_MS)
                              : NULL;
    if (one != NULL) {
        describe_resource(h, one);
    }
}

static int by_resource_organization(const void *a, const void *b)
{
    const char *x = (*(const struct resource_health *const *)a)->organization;
    const char *y = (*(const struct resource_health *const *)b)->organization;
    return strcmp(x, y);
}

/* One organization's many failures must not take the names out of the alerts about the others. */
static void add_quiet_organizations(struct findings *f, const struct resource_health **failing,
                                    size_t count)
{
    size_t named = 0;
    qsort(failing, count, sizeof(struct resource_health *), by_resource_organization);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && by_resource_organization(&failing[first], &failing[end]) == 0) {
            end++;
        }
        for (size_t i = first;
             end - first <= QUIET_ORGANIZATION_MAX && i < end && named < FINDINGS_NAMED_MAX;
             i++, named++) {
            add_failing_resource(f, failing[i]);
        }
    }
}

static void find_failing_resources(struct authority *a, const struct resource_healths *list,
                                   struct findings *f)
{
    const struct resource_health **failing = xcalloc(list->count + 1,
                                                     sizeof(struct resource_health *));
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (list->all[i].failing_count > 0) {
            failing[count++] = &list->all[i];
        }
    }
    if (count > FINDINGS_NAMED_MAX) {
        add_summary(f, RESOURCE_ALERT, count, "resources are failing",
                    "rap resource list --status failing", BRIEF_HOLD_MS);
        add_quiet_organizations(f, failing, count);
    } else if (list->lacks_reports && alert_is_open_for_many(state_db(a), RESOURCE_ALERT)) {
        (void)add_finding(f, RESOURCE_ALERT, "", "", 0);
    } else {
        for (size_t i = 0; i < count; i++) {
            add_failing_resource(f, failing[i]);
        }
    }
    free(failing);
}

static bool resource_alert_lasts(struct authority *a, const char *resource_id)
{
    struct resource_health h;
    resource_health_observe(a, resource_id, &h);
    const bool lasts = h.failing_count > 0 || h.awaited > 0;
    resource_health_fini(&h);
    return lasts;
}

/* --- other conditions --- */

static void find_copies(const struct observation *o, struct findings *f)
{
    const bool is_short = o->copies.lowest < o->copies.requested;
    struct finding *one = is_short || o->copies.awaited
                              ? add_finding(f, "config_copies", "", "", COPIES_HOLD_MS)
                              : NULL;
    if (one != NULL && is_short) {
        one->severity = "warn";
        SET_TEXT(one->title, "There are fewer configuration copies than requested");
        SET_TEXT(one->detail,
                 "Node %s has %u of %u copies. Repair or add nodes with the role config-storage, "
                 "or request fewer copies with `rap cluster update --config-copies`.",
                 o->copies.node_name, o->copies.lowest, o->copies.requested);
        SET_TEXT(one->next, "rap config placement");
    }
}

/* A WireGuard device cannot fail over, so one degraded gateway is an outage even while the role is covered. */
static void find_degraded_gateways(const struct observation *o, struct findings *f)
{
    const struct tally *t = o->roles;
    while (strcmp(t->name, WIREGUARD_ROLE) != 0) {
        t++;
    }
    struct finding *one = t->degraded > 0 || t->awaited > 0
                              ? add_finding(f, "wireguard_degraded", "", "", GATEWAY_HOLD_MS)
                              : NULL;
    if (one != NULL && t->degraded > 0) {
        one->severity = "warn";
        SET_TEXT(one->title, "A WireGuard gateway is degraded");
        SET_TEXT(one->detail, "The service is degraded on %u of %u gateways (%s).", t->degraded,
                 t->nodes, t->detail);
        SET_TEXT(one->next, "rap node services %s", t->node_name);
    }
}

static void find_full_gateways(struct authority *a, struct findings *f)
{
    struct db_stmt *st = wireguard_full_gateways(state_db(a), FINDINGS_NAMED_MAX);
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        struct finding *one = add_finding(f, "wireguard_full", db_col_text(st, "id"), name,
                                          BRIEF_HOLD_MS);
        if (one != NULL) {
            one->severity = "warn";
            SET_TEXT(one->title, "WireGuard gateway %s is full", name);
            SET_TEXT(one->detail,
                     "The gateway has reached the limit of %d devices, so users cannot add more. "
                     "Revoke expired devices, or add a gateway.",
                     WIREGUARD_DEVICES_MAX);
            SET_TEXT(one->next, "rap device list");
        }
    }
    db_done(st);
}

static void find_gateway_members(struct authority *a, struct findings *f)
{
    struct db_stmt *st = wireguard_member_problems(state_db(a));
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        struct finding *one = add_finding(f, "wireguard_member", db_col_text(st, "node_id"), name,
                                          GATEWAY_HOLD_MS);
        if (one != NULL) {
            one->severity = "warn";
            SET_TEXT(one->title, "Node %s does not serve its WireGuard gateway", name);
            SET_TEXT(one->detail, "Devices cannot use this node: %s.", db_col_text(st, "problem"));
            SET_TEXT(one->next, "rap device wireguard gateways");
        }
    }
    db_done(st);
}

static void find_shared_gateway_keys(struct authority *a, struct findings *f)
{
    struct db_stmt *st = wireguard_shared_keys(state_db(a));
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name"), *other = db_col_text(st, "other_name");
        struct finding *one = add_finding(f, "wireguard_shared_key", db_col_text(st, "id"), name,
                                          GATEWAY_HOLD_MS);
        if (one != NULL) {
            one->severity = "warn";
            SET_TEXT(one->title, "WireGuard gateways %s and %s have the same key", other, name);
            SET_TEXT(one->detail,
                     "Separate gateways do not serve each other's devices. Give them the same "
                     "endpoint and join them with `rap pool add`, or give one a new key.");
            SET_TEXT(one->next, "rap device wireguard gateways");
        }
    }
    db_done(st);
}

static void describe_access_request(struct db_stmt *row, struct finding *one)
{
    const char *id = db_col_text(row, "id"), *account = db_col_text(row, "account");
    const char *reason = db_col_text(row, "reason");
    one->severity = "warn";
    SET_TEXT(one->title, "%s is waiting for access to %s", db_col_text(row, "login"),
             db_col_text(row, "name"));
    char *detail = xasprintf("%s%s%sDuration: %s. %s%s",
                             account[0] == '\0' ? "" : "Account: ", account,
                             account[0] == '\0' ? "" : ". ", db_col_text(row, "duration"),
                             reason[0] == '\0' ? "No reason was given." : "Reason: ", reason);
    text_copy(one->detail, sizeof one->detail, blob_str(detail));
    free(detail);
    SET_TEXT(one->next, "rap access show %s", id);
}

/* A request with a reason is reported at once. One from a connection attempt may soon be replaced by such a request. */
static void add_access_request(struct findings *f, struct db_stmt *row)
{
    struct finding *one = add_finding(f, "access_request", db_col_text(row, "id"),
                                      db_col_text(row, "name"),
                                      db_col_is_null(row, "reason") ? BRIEF_HOLD_MS : 0);
    if (one != NULL) {
        describe_access_request(row, one);
    }
}

/* A summary would not reach a team's own destination, so those requests keep their alerts. */
static void find_access_requests(struct authority *a, struct findings *f)
{
    size_t routed = 0, others = 0;
    struct db_stmt *st = access_requests_pending(state_db(a), authority_now_ms(a));
    while (db_step(st) == 1) {
        if (!db_col_is_null(st, "notify") && routed++ < ROUTED_REQUESTS_MAX) {
            add_access_request(f, st);
        } else {
            others++;
        }
    }
    db_done(st);
    if (others > FINDINGS_NAMED_MAX || routed > ROUTED_REQUESTS_MAX) {
        add_summary(f, "access_request", others, "access requests are waiting for approval",
                    "rap access list --status pending", BRIEF_HOLD_MS);
        return;
    }
    st = access_requests_pending(state_db(a), authority_now_ms(a));
    while (others > 0 && db_step(st) == 1) {
        if (db_col_is_null(st, "notify")) {
            add_access_request(f, st);
        }
    }
    db_done(st);
}

void alert_find_observed(struct authority *a, struct findings *f)
{
    struct observation *o = observation_acquire(a);
    find_role_gaps(a, o, f);
    for (size_t i = 0; i < ARRAY_SIZE(conditions); i++) {
        find_condition(a, o, &conditions[i], f);
    }
    find_failing_resources(a, &o->resources, f);
    find_copies(o, f);
    find_degraded_gateways(o, f);
    observation_release(a, o);
    find_full_gateways(a, f);
    find_gateway_members(a, f);
    find_shared_gateway_keys(a, f);
    find_access_requests(a, f);
}

static bool condition_lasts(struct authority *a, const struct condition *c, const char *subject_id)
{
    struct observation *o = observation_acquire(a);
    const struct tallies *list = &o->workloads;
    bool lasts = false;
    for (size_t i = 0; i < list->count; i++) {
        const struct tally *t = &list->all[i];
        lasts = lasts || (strcmp(t->id, subject_id) == 0 && (c->holds(t) || t->awaited > 0));
    }
    observation_release(a, o);
    return lasts;
}

bool alert_observed_lasts(struct authority *a, const char *kind, const char *subject_id)
{
    bool pending = false;
    for (size_t i = 0; i < ARRAY_SIZE(conditions); i++) {
        if (strcmp(conditions[i].kind, kind) == 0) {
            return condition_lasts(a, &conditions[i], subject_id);
        }
    }
    if (strcmp(kind, RESOURCE_ALERT) == 0) {
        return resource_alert_lasts(a, subject_id);
    }
    if (strcmp(kind, "access_request") == 0) {
        struct db_stmt *st = access_requests_pending(state_db(a), authority_now_ms(a));
        while (!pending && db_step(st) == 1) {
            pending = strcmp(db_col_text(st, "id"), subject_id) == 0;
        }
        db_done(st);
    }
    return pending;
}
