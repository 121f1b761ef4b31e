#include "authority/nouns/redundancy/scan.h"

#include "base/text.h"

#define DETAIL_MAX_BYTES 4096
#define SUBJECTS_IN_TEXT 3

/* Each loss completes "if NODE fails, ...". The entry's subjects follow after a colon. */
static const struct {
    const char *name, *loss;
} kind_texts[SINGLE_POINT_KINDS] = {
    [SINGLE_QUORUM] = {"quorum", "the cluster loses its quorum"},
    [SINGLE_SIGNING] = {"signing", "too few authorities remain to sign the nodes' configurations"},
    [SINGLE_API_LISTENER] = {"api_listener", "no authority has an API listener for clients"},
    [SINGLE_HTTPS_FALLBACK] = {"https_fallback",
                               "the nodes and clients that use the HTTPS fallback are cut off"},
    [SINGLE_PEERING] = {"peering", "these peers cannot reach the cluster"},
    [SINGLE_API_URL] = {"api_url", "the web console and its passkeys are lost at this address"},
    [SINGLE_WEB_INGRESS] = {"web_ingress",
                            "the web console and web applications are lost at this address"},
    [SINGLE_SSO] = {"sso", "single sign-on can fail for these providers"},
    [SINGLE_ALERT_DELIVERY] = {"alert_delivery", "alerts can stop on these channels"},
    [SINGLE_AUDIT_FEED] = {"audit_feed", "these audit feeds can stop"},
    [SINGLE_MIRROR] = {"mirror", "the PostgreSQL mirror can stop"},
    [SINGLE_RELAY] = {"relay", "no relay connects the nodes and clients that have no direct path"},
    [SINGLE_ENTRY_NODE] = {"entry_node",
                           "no entry node connects the clients that have no direct path"},
    [SINGLE_INTENT] = {"intent", "these routing intents allow no path"},
    [SINGLE_REQUIRED_ROLE] = {"required_role", "no node performs these required roles"},
    [SINGLE_WIREGUARD_GATEWAY] = {"wireguard_gateway",
                                  "the devices of this WireGuard gateway lose their VPN"},
    [SINGLE_SUBNET] = {"subnet", "these subnets are unreachable"},
    [SINGLE_EXIT_NODE] = {"exit_node", "these exit nodes stop"},
    [SINGLE_SITE_LINK] = {"site_link", "these site-to-site links stop"},
    [SINGLE_POOL] = {"pool", "no other pool member serves these resources"},
    [SINGLE_DESKTOP] = {"desktop", "no other pool member opens these desktops in a browser"},
    [SINGLE_RESOURCE] = {"resource", "these resources on other hosts are unreachable"},
};

struct single_point {
    const struct scanned_node *node;
    char *subjects[SINGLE_POINT_SUBJECTS_MAX];
    uint32_t subjects_count; /* also counts those that did not fit */
    char *remark, *advice, *command;
};

/* --- nodes --- */

static void single_point_free(struct single_point *point)
{
    if (point == NULL) {
        return;
    }
    for (size_t i = 0; i < SINGLE_POINT_SUBJECTS_MAX; i++) {
        free(point->subjects[i]);
    }
    free(point->remark);
    free(point->advice);
    free(point->command);
    free(point);
}

void scan_fini(struct redundancy_scan *s)
{
    struct scanned_node *n = s->nodes;
    HASH_CLEAR(hh, s->nodes);
    while (n != NULL) {
        struct scanned_node *next = n->hh.next;
        for (size_t kind = 0; kind < SINGLE_POINT_KINDS; kind++) {
            single_point_free(n->points[kind]);
        }
        free(n);
        n = next;
    }
}

bool scan_step(struct redundancy_scan *s, struct db_stmt *st)
{
    const int rc = db_step(st);
    if (rc < 0 && s->rc == 0) {
        s->rc = rc;
    }
    return rc == 1;
}

static enum node_presence presence_of(struct db_stmt *row, const struct node_observation *observed)
{
    const char *membership = db_col_text(row, "membership_status");
    const char *health = db_col_text(row, "health_status");
    if (strcmp(membership, "disabled") == 0) {
        return PRESENCE_DISABLED;
    }
    if (strcmp(membership, "active") != 0) {
        return PRESENCE_REVOKED;
    }
    const bool reports = strcmp(health, "healthy") == 0 || strcmp(health, "degraded") == 0;
    return reports && !observed->out_of_contact ? PRESENCE_ONLINE : PRESENCE_OFFLINE;
}

struct scanned_node *scan_node(struct redundancy_scan *s, const char *node_id)
{
    struct scanned_node *n;
    HASH_FIND_STR(s->nodes, node_id, n);
    if (n != NULL) {
        return n;
    }
    n = xcalloc(1, sizeof *n);
    n->presence = PRESENCE_REVOKED;
    text_copy(n->id, sizeof n->id, blob_str(node_id));
    HASH_ADD_STR(s->nodes, id, n);
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT n.name, n.health_status, m.membership_status FROM nodes"
                                    " n JOIN cluster_memberships m ON m.node_id = n.id"
                                    " WHERE n.id = ?",
                                    n->id);
    if (scan_step(s, st) && uuid_parse(n->id, &n->uuid) == 0) {
        text_copy(n->name, sizeof n->name, blob_str(db_col_text(st, "name")));
        s->observer->node(s->observer->data, &n->uuid, &n->observed);
        n->presence = presence_of(st, &n->observed);
    }
    db_done(st);
    return n;
}

void scan_fact(struct redundancy_scan *s, const struct scanned_node *n, const char *key, char *out,
               size_t size)
{
    /* The facts need not be JSON. */
    struct db_stmt *st = fsm_select(s->db,
                                    "SELECT CAST(iif(json_valid(facts), facts ->> ?2, NULL) AS"
                                    " TEXT) AS fact FROM nodes WHERE id = ?1",
                                    n->id);
    db_bind_text(st, key);
    text_copy(out, size, blob_str(scan_step(s, st) ? db_col_text(st, "fact") : ""));
    db_done(st);
    if (!text_is_clean(out, strlen(out))) {
        out[0] = '\0';
    }
}

/* --- providers --- */

bool providers_add(struct providers *p, struct scanned_node *n,
                   const struct service_verdict *verdict)
{
    const bool failing = verdict != NULL && verdict->failing;
    if (n->presence == PRESENCE_ONLINE && !failing) {
        p->working++;
        p->last_working = n;
        return true;
    }
    if (p->broken == NULL && n->presence != PRESENCE_REVOKED) {
        p->broken = n;
        text_copy(p->cause, sizeof p->cause, blob_str(failing ? verdict->cause : ""));
    }
    return false;
}

bool providers_add_role(struct redundancy_scan *s, struct providers *p, struct scanned_node *n,
                        const char *role)
{
    struct service_verdict verdict = {.failing = false};
    if (n->presence == PRESENCE_ONLINE) {
        s->observer->role(s->observer->data, &n->uuid, role, &verdict);
    }
    return providers_add(p, n, &verdict);
}

/* --- entries --- */

struct single_point *single_point_at(struct scanned_node *n, enum single_point_kind kind)
{
    if (n->points[kind] == NULL) {
        n->points[kind] = xcalloc(1, sizeof *n->points[kind]);
        n->points[kind]->node = n;
    }
    return n->points[kind];
}

void single_point_advise_repair(struct single_point *point, const struct providers *p)
{
    char advice[NAME_MAX_BYTES + 64];
    if (point == NULL || point->command != NULL || p->broken == NULL) {
        return;
    }
    const char *name = p->broken->name;
    switch (p->broken->presence) {
        case PRESENCE_ONLINE:
            single_point_remark(point, "%s cannot take over: %s", name, p->cause);
            (void)snprintf(advice, sizeof advice, "fix the cause on %s, and check its host with",
                           name);
            single_point_advise(point, advice, "sudo rap doctor");
            break;
        case PRESENCE_OFFLINE:
            single_point_remark(point, "%s is offline", name);
            (void)snprintf(advice, sizeof advice, "bring %s back online, and check its host with",
                           name);
            single_point_advise(point, advice, "sudo rap doctor");
            break;
        case PRESENCE_DISABLED:
            single_point_remark(point, "%s is disabled", name);
            single_point_advise(point, "", "rap node enable %s", name);
            break;
        case PRESENCE_REVOKED:
            break;
    }
}

struct single_point *single_point_if_alone(const struct providers *p, enum single_point_kind kind)
{
    if (p->working != 1) {
        return NULL;
    }
    struct single_point *point = single_point_at(p->last_working, kind);
    single_point_advise_repair(point, p);
    return point;
}

void single_point_add_subject(struct single_point *point, const char *name)
{
    if (point == NULL) {
        return;
    }
    if (point->subjects_count < SINGLE_POINT_SUBJECTS_MAX) {
        point->subjects[point->subjects_count] = xstrdup(name);
    }
    point->subjects_count++;
}

static char *format_text(const char *fmt, va_list ap) PRINTF_LIKE(1, 0);
static char *format_text(const char *fmt, va_list ap)
{
    char text[1024];
    (void)vsnprintf(text, sizeof text, fmt, ap); /* names and causes are much shorter */
    return xstrdup(text);
}

void single_point_advise(struct single_point *point, const char *advice, const char *command, ...)
{
    if (point == NULL || point->command != NULL) {
        return;
    }
    va_list ap;
    va_start(ap, command);
    point->command = format_text(command, ap);
    va_end(ap);
    point->advice = xstrdup(advice);
}

void single_point_remark(struct single_point *point, const char *fmt, ...)
{
    if (point == NULL || point->remark != NULL) {
        return;
    }
    va_list ap;
    va_start(ap, fmt);
    point->remark = format_text(fmt, ap);
    va_end(ap);
}

/* --- the document --- */

static void describe_loss(const struct single_point *point, size_t kind, struct buf *out)
{
    buf_addf(out, "if %s fails, %s", point->node->name, kind_texts[kind].loss);
    for (uint32_t i = 0; i < point->subjects_count && i < SUBJECTS_IN_TEXT; i++) {
        buf_addf(out, "%s%s", i == 0 ? ": " : ", ", point->subjects[i]);
    }
    if (point->subjects_count > SUBJECTS_IN_TEXT) {
        buf_addf(out, " and %u more", point->subjects_count - SUBJECTS_IN_TEXT);
    }
    if (point->remark != NULL) {
        buf_addf(out, " (%s)", point->remark);
    }
}

static void put_point(const struct single_point *point, size_t kind, struct mp_writer *w)
{
    struct mp_doc d;
    uint32_t named = 0;
    AUTO_BUF(text, DETAIL_MAX_BYTES);
    const char *command = point->command != NULL ? point->command : "sudo rap doctor";
    const char *advice = point->advice != NULL ? point->advice : "";
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "kind", kind_texts[kind].name);
    mp_doc_str(w, &d, "node_id", point->node->id);
    mp_doc_str(w, &d, "node_name", point->node->name);
    mp_doc_key(w, &d, "subjects");
    const size_t at = mp_list_begin(w);
    for (; named < point->subjects_count && named < SINGLE_POINT_SUBJECTS_MAX; named++) {
        mp_put_str(w, point->subjects[named]);
    }
    mp_list_end(w, at, named);
    mp_doc_int(w, &d, "subjects_count", point->subjects_count);
    describe_loss(point, kind, &text);
    mp_doc_str(w, &d, "detail", buf_cstr(&text));
    buf_clear(&text);
    buf_addf(&text, "%s `%s`", advice, command);
    mp_doc_str(w, &d, "next", advice[0] == '\0' ? command : buf_cstr(&text));
    mp_doc_str(w, &d, "command", command);
    mp_doc_end(w, &d);
}

static bool ranks_before(const struct single_point *a, const struct single_point *b)
{
    return a->subjects_count != b->subjects_count ? a->subjects_count > b->subjects_count
                                                  : strcmp(a->node->name, b->node->name) < 0;
}

/* Selects the entries of one kind with the most subjects, and returns the number of all entries of that kind. */
static uint32_t select_largest(const struct redundancy_scan *s, size_t kind,
                               const struct single_point *ret[SINGLE_POINTS_PER_KIND_MAX])
{
    uint32_t count = 0;
    for (const struct scanned_node *n = s->nodes; n != NULL; n = n->hh.next) {
        const struct single_point *point = n->points[kind];
        if (point == NULL) {
            continue;
        }
        for (size_t i = 0; i < SINGLE_POINTS_PER_KIND_MAX && point != NULL; i++) {
            if (ret[i] == NULL || ranks_before(point, ret[i])) {
                const struct single_point *displaced = ret[i];
                ret[i] = point;
                point = displaced;
            }
        }
        count++;
    }
    return count;
}

void scan_put(const struct redundancy_scan *s, struct mp_writer *w, struct mp_doc *d)
{
    uint32_t found = 0, listed = 0, unreported = 0;
    mp_doc_key(w, d, "items");
    const size_t at = mp_list_begin(w);
    for (size_t kind = 0; kind < SINGLE_POINT_KINDS; kind++) {
        const struct single_point *largest[SINGLE_POINTS_PER_KIND_MAX] = {NULL};
        found += select_largest(s, kind, largest);
        for (size_t i = 0; i < SINGLE_POINTS_PER_KIND_MAX && largest[i] != NULL; i++, listed++) {
            put_point(largest[i], kind, w);
        }
    }
    mp_list_end(w, at, listed);
    for (const struct scanned_node *n = s->nodes; n != NULL; n = n->hh.next) {
        unreported += n->presence == PRESENCE_ONLINE && n->observed.unreported;
    }
    mp_doc_int(w, d, "omitted", found - listed);
    mp_doc_int(w, d, "host_services_count", s->host_services);
    mp_doc_int(w, d, "unreported_count", unreported);
}
