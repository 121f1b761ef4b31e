/* Route intents: created, switched, deleted. Each change is audited and moves the
 * configuration of the nodes that obey it, and of no others. */
#include "authority/state/command.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/state/query_list.h"

/* more: names of destinations that the state has tables of only from some level on. */
#define FSM_SQL_INTENT_OF_(more_names, more_tables)                                           \
    "SELECT i.id, i.cluster_id, i.name, i.organization_id, i.service_class, i.policy,"         \
    " i.source_kind || coalesce(':' || coalesce(s.name, i.source_ref), '') AS \"from\","     \
    " i.destination_kind || coalesce(':' || coalesce(d.name, p.name, " more_names              \
    "i.destination_ref), '')"                                                                  \
    " AS \"to\", i.via_kind || coalesce(':' || coalesce(v.name, i.via_ref), '') AS via,"     \
    " i.source_kind, i.source_ref, i.destination_kind, i.destination_ref, i.via_kind,"         \
    " i.via_ref, i.qos_class, i.status, i.created_at, i.updated_at"                            \
    " FROM cluster_route_intents i LEFT JOIN nodes s ON i.source_kind = 'node' AND"            \
    " s.id = i.source_ref LEFT JOIN nodes d ON i.destination_kind = 'node' AND"                \
    " d.id = i.destination_ref LEFT JOIN egress_pools p ON i.destination_kind = 'pool' AND"    \
    " p.id = i.destination_ref LEFT JOIN nodes v ON i.via_kind = 'node' AND v.id = i.via_ref" \
    more_tables
#define FSM_SQL_INTENT_BARE FSM_SQL_INTENT_OF_("", "")
#define FSM_SQL_INTENT                                                                        \
    FSM_SQL_INTENT_OF_("r.organization_id || '/' || r.name, ",                                 \
                       " LEFT JOIN organization_resources r ON i.destination_kind = 'resource'" \
                       " AND r.id = i.destination_ref")

/* --- whom it concerns --- */

int fsm_selector_config(struct fsm_ctx *x, const char *kind, const char *ref)
{
    static const struct {
        const char *kind, *sql;
    } selectors[] = {
        {"node", "SELECT id AS node_id FROM nodes WHERE id = ?"},
        {"role", "SELECT DISTINCT node_id FROM node_role_assignments WHERE role = ?"
                 " AND status = 'active'"},
        {"region", "SELECT node_id FROM node_mesh_settings WHERE region = ?"},
        {"organization", "SELECT DISTINCT node_id FROM node_role_assignments"
                         " WHERE organization_id = ? AND status = 'active'"},
    };
    if (fsm_rows_tell(x)) {
        return 0;
    }
    for (size_t i = 0; i < ARRAY_SIZE(selectors); i++) {
        if (strcmp(selectors[i].kind, kind) == 0) {
            struct db_stmt *st = db_prepare(x->db, selectors[i].sql);
            db_bind_text(st, ref);
            return fsm_nodes_config(x, st);
        }
    }
    x->config_changed = true;
    return 0;
}

/* The sources of intents that a statement yields; it is read to its end first, for their configuration
 * is a row of what it may be reading. Takes over the statement. */
static int config_of_sources(struct fsm_ctx *x, struct db_stmt *st)
{
    struct source {
        char kind[17], ref[SELECTOR_REF_MAX + 1];
    } *all = NULL;
    size_t count = 0;
    int rc = 0;
    while (!fsm_rows_tell(x) && (rc = db_step(st)) == 1) {
        all = xrealloc(all, (count + 1) * sizeof *all);
        (void)snprintf(all[count].kind, sizeof all[count].kind, "%s",
                       db_col_text(st, "source_kind"));
        (void)snprintf(all[count].ref, sizeof all[count].ref, "%s", db_col_text(st, "source_ref"));
        count++;
    }
    db_done(st);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        rc = fsm_selector_config(x, all[i].kind, all[i].ref);
    }
    free(all);
    return rc;
}

/* Who is told of a resource at all is told by its organization; of its pool, by the pool's. */
#define RESOURCE_OF_POOL                                                                      \
    " UNION ALL SELECT i.source_kind, i.source_ref FROM cluster_route_intents i"               \
    " WHERE i.status = 'active' AND i.destination_kind = 'resource' AND i.destination_ref IN"  \
    " (SELECT id FROM organization_resources WHERE egress_pool_id = ?1)"

int fsm_intents_pool(struct fsm_ctx *x, const char *pool_id)
{
#define INTENTS_OF_POOL                                                                        \
    "SELECT i.source_kind, i.source_ref FROM cluster_route_intents i"                          \
    " WHERE i.status = 'active' AND i.destination_kind = 'pool'"                               \
    " AND i.destination_ref = ?1 UNION ALL SELECT CASE WHEN p.organization_id IS NULL"         \
    " THEN 'any' ELSE 'organization' END, p.organization_id FROM egress_pools p"               \
    " WHERE p.id = ?1"
    struct db_stmt *st = db_prepare(x->db, x->v->level >= LEVEL_RESOURCES
                                               ? INTENTS_OF_POOL RESOURCE_OF_POOL " ORDER BY 1, 2"
                                               : INTENTS_OF_POOL " ORDER BY 1, 2");
    db_bind_text(st, pool_id);
    return config_of_sources(x, st);
}

int fsm_intents_resource(struct fsm_ctx *x, const char *resource_id)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT i.source_kind, i.source_ref FROM cluster_route_intents i"
               " WHERE i.status = 'active' AND i.destination_kind = 'resource'"
               " AND i.destination_ref = ?1 UNION ALL SELECT 'organization', r.organization_id"
               " FROM organization_resources r WHERE r.id = ?1 ORDER BY 1, 2");
    db_bind_text(st, resource_id);
    return config_of_sources(x, st);
}

int fsm_intents_node(struct fsm_ctx *x, const char *node_id)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT source_kind, source_ref FROM"
                                           " cluster_route_intents WHERE status = 'active' AND"
                                           " destination_kind = 'node' AND destination_ref = ?"
                                           " ORDER BY id");
    db_bind_text(st, node_id);
    return config_of_sources(x, st);
}

int fsm_intents_send_owners(struct fsm_ctx *x)
{
    x->telling = true;
    const int rc = config_of_sources(
        x, db_prepare(x->db, "SELECT source_kind, source_ref FROM cluster_route_intents WHERE "
                             "status = 'active' AND policy <> 'direct' ORDER BY id"));
    x->telling = false;
    return rc;
}

int fsm_intents_grant(struct fsm_ctx *x, const char *node_id)
{
#define INTENTS_GRANT                                                                          \
    "SELECT i.id, i.source_kind, i.source_ref FROM cluster_route_intents i"                    \
    " WHERE i.status = 'active' AND i.policy = 'direct' AND"                                   \
    " ((i.destination_kind = 'node' AND i.destination_ref = ?1) OR"                            \
    "  (i.destination_kind = 'pool' AND i.destination_ref IN"                                  \
    "   (SELECT pool_id FROM egress_pool_members WHERE node_id = ?1)))"
#define INTENTS_GRANT_RESOURCE                                                                 \
    " UNION ALL SELECT i.id, i.source_kind, i.source_ref FROM cluster_route_intents i"         \
    " WHERE i.status = 'active' AND i.policy = 'direct' AND i.destination_kind = 'resource'"   \
    " AND i.destination_ref IN (SELECT r.id FROM organization_resources r WHERE r.node_id = ?1" \
    " OR r.egress_pool_id IN (SELECT pool_id FROM egress_pool_members WHERE node_id = ?1))"
    struct db_stmt *st = db_prepare(x->db, x->v->level >= LEVEL_RESOURCES
                                               ? INTENTS_GRANT INTENTS_GRANT_RESOURCE " ORDER BY 1"
                                               : INTENTS_GRANT " ORDER BY 1");
    db_bind_text(st, node_id);
    return config_of_sources(x, st);
}

/* --- checks --- */

static bool is_one_of(struct blob word, const char *const *words)
{
    return word_number(words, word) != 0;
}

static int count_rows(struct fsm_ctx *x, const char *sql, struct blob arg)
{
    struct db_stmt *st = db_prepare(x->db, sql);
    db_bind_textn(st, (const char *)arg.data, arg.len);
    return fsm_exists(st);
}

/* A selector's ref is there exactly when its kind needs one, and names something. */
static int check_selector(struct fsm_ctx *x, const char *what, struct blob kind, struct blob ref)
{
    bool bare = blob_equal(kind, blob_str("any")) || blob_equal(kind, blob_str("direct"));
    if (bare != (ref.len == 0)) {
        return fsm_refuse(x, -ERR_INVALID,
                          WHY(intent_selector_invalid, what, (int)kind.len, (const char *)kind.data,
                              bare ? "stands alone" : "needs what it is about, as in kind:NAME"),
                          "%s: %.*s %s", what, (int)kind.len, (const char *)kind.data,
                          bare ? "takes no name" : "requires a name, as in kind:NAME");
    }
    int rc = 1;
    if (blob_equal(kind, blob_str("node"))) {
        rc = count_rows(x, "SELECT 1 FROM nodes WHERE id = ?", ref);
    } else if (blob_equal(kind, blob_str("pool"))) {
        rc = count_rows(x, "SELECT 1 FROM egress_pools WHERE id = ?", ref);
    } else if (blob_equal(kind, blob_str("resource")) && x->v->level >= LEVEL_RESOURCES) {
        rc = count_rows(x, "SELECT 1 FROM organization_resources WHERE id = ?", ref);
    } else if (blob_equal(kind, blob_str("role"))) {
        rc = role_is_known_at(ref, x->v->level);
    }
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND,
                                 WHY(intent_selector_not_found, what, (int)kind.len,
                                     (const char *)kind.data, (int)ref.len, (const char *)ref.data),
                                 "%s: there is no %.*s %.*s", what, (int)kind.len,
                                 (const char *)kind.data, (int)ref.len, (const char *)ref.data)
           : rc < 0 ? rc
                    : 0;
}

static int check_meaning(struct fsm_ctx *x, const struct intent_create *b)
{
    bool via_any = blob_equal(b->via_kind, blob_str("any"));
    bool to_any = blob_equal(b->destination_kind, blob_str("any"));
    bool from_any = blob_equal(b->source_kind, blob_str("any"));
    if (blob_equal(b->policy, blob_str("direct"))) {
        return to_any || from_any || !via_any || b->qos_class.len > 0
                   ? fsm_refuse(x, -ERR_INVALID, WHY(intent_direct_invalid),
                                "a routing intent with the policy direct discloses node addresses, "
                                "so it requires --from and --to other than any, and allows neither "
                                "--via nor --qos")
                   : 0;
    }
    if (via_any && !blob_equal(b->policy, blob_str("deny")) && b->qos_class.len == 0) {
        return fsm_refuse(
            x, -ERR_INVALID,
            WHY(intent_via_required, (int)b->policy.len, (const char *)b->policy.data),
            "%.*s requires --via direct, node:N or region:R (or --qos, to set only the traffic "
            "class)",
            (int)b->policy.len, (const char *)b->policy.data);
    }
    if (b->qos_class.len > 0 && (!is_one_of(b->qos_class, qos_class_names) ||
                                 blob_equal(b->qos_class, blob_str("control")))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(qos_class_invalid),
                          "the traffic class must be interactive, reliable, bulk or droppable");
    }
    return 0;
}

/* Sessions between two nodes share one way, whatever goes over them: a service has none of its own to
 * prefer. It can be refused. */
static int check_service(struct fsm_ctx *x, const struct intent_create *b)
{
    if (b->service_class.len == 0) {
        return 0;
    }
    if (!is_one_of(b->service_class, service_class_names)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(intent_service_invalid),
            "in a routing intent, the service must be synthetic, remote_workspace or vpn_packet");
    }
    if (!blob_equal(b->policy, blob_str("deny")) || !blob_equal(b->via_kind, blob_str("any")) ||
        b->qos_class.len > 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY(intent_service_requires_deny),
                          "a routing intent for a service must have the policy deny and no --via "
                          "or --qos, because all traffic between two nodes shares one path");
    }
    return 0;
}

/* The organization that owns the destination; "": everybody may use it. */
static int organization_of(struct fsm_ctx *x, const struct intent_create *b,
                           char ret[ORGANIZATION_MAX_BYTES + 1])
{
    ret[0] = '\0';
    bool pool = blob_equal(b->destination_kind, blob_str("pool"));
    if (!pool && !blob_equal(b->destination_kind, blob_str("resource"))) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, pool ? "SELECT organization_id FROM egress_pools WHERE id = ?"
                    : "SELECT organization_id FROM organization_resources WHERE id = ?");
    db_bind_textn(st, (const char *)b->destination_ref.data, b->destination_ref.len);
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* An intent about an organization's resource is that organization's. */
static int check_organization(struct fsm_ctx *x, const struct intent_create *b,
                              char ret[ORGANIZATION_MAX_BYTES + 1])
{
    char owner[ORGANIZATION_MAX_BYTES + 1];
    int rc = organization_of(x, b, owner);
    (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%.*s", (int)b->organization_id.len,
                   b->organization_id.len == 0 ? "" : (const char *)b->organization_id.data);
    if (rc == 0 && ret[0] != '\0' && owner[0] != '\0' && strcmp(ret, owner) != 0) {
        return fsm_refuse(x, -ERR_SCOPE, WHY(intent_organization_mismatch, owner, ret),
                          "the destination (--to) belongs to organization %s, not to %s", owner,
                          ret);
    }
    if (blob_equal(b->destination_kind, blob_str("resource"))) {
        (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%s", owner);
    }
    return rc;
}

static int check_kinds(struct fsm_ctx *x, const struct intent_create *b)
{
    static const char *const sources[] = {"any", "node", "role", "region", "organization", NULL};
    static const char *const destinations[] = {"any", "node", "pool", "resource", NULL};
    bool newer = b->organization_id.len > 0 || b->service_class.len > 0 ||
                 blob_equal(b->destination_kind, blob_str("resource"));
    if (!text_is_name((const char *)b->name.data, b->name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(name_invalid),
            "a name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    if (newer && x->v->level < LEVEL_RESOURCES) {
        return fsm_refuse(
            x, -ERR_UNSUPPORTED,
            WHY(schema_level_too_low, x->v->level,
                "an intent about a resource, an organization or a service", LEVEL_RESOURCES),
            FSM_LEVEL_TEXT, x->v->level, "an intent for a resource, an organization or a service",
            LEVEL_RESOURCES);
    }
    if (!is_one_of(b->policy, intent_policy_names) || !is_one_of(b->source_kind, sources) ||
        !is_one_of(b->destination_kind, destinations) ||
        !is_one_of(b->via_kind, intent_via_names)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(intent_kind_invalid),
                          "invalid intent (valid policies: prefer, avoid, require, deny, direct; "
                          "from: any, node:N, role:R, region:R, organization:O; to: any, node:N, "
                          "pool:P, resource:R; via: any, direct, node:N, region:R)");
    }
    return 0;
}

static int check_intent(struct fsm_ctx *x, const struct intent_create *b)
{
    int64_t count = 0;
    int rc = check_kinds(x, b);
    rc = rc != 0 ? rc : check_selector(x, "from", b->source_kind, b->source_ref);
    rc = rc != 0 ? rc : check_selector(x, "to", b->destination_kind, b->destination_ref);
    rc = rc != 0 ? rc : check_selector(x, "via", b->via_kind, b->via_ref);
    rc = rc != 0 ? rc : check_service(x, b);
    rc = rc != 0 ? rc : check_meaning(x, b);
    if (rc == 0) {
        rc = count_rows(x, "SELECT 1 FROM cluster_route_intents WHERE name = ?", b->name);
        rc = rc == 1
                 ? fsm_refuse(x, -ERR_NAME_TAKEN,
                              WHY(intent_name_taken, (int)b->name.len, (const char *)b->name.data),
                              "intent %.*s already exists", (int)b->name.len,
                              (const char *)b->name.data)
                 : rc;
    }
    if (rc == 0) {
        rc = fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM cluster_route_intents"), &count);
        rc = rc < 0 ? rc : 0;
    }
    if (rc == 0 && count >= INTENTS_MAX) {
        rc = fsm_refuse(x, -ERR_TOO_LARGE, WHY(intent_limit_reached, INTENTS_MAX),
                        "the limit of %d intents is reached; delete one first", INTENTS_MAX);
    }
    return rc;
}

/* --- the commands --- */

struct intent_row {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char policy[17], status[17];
    char source_kind[17], source_ref[SELECTOR_REF_MAX + 1];
};

static int get_intent(struct fsm_ctx *x, const struct uuid *intent_id, struct intent_row *ret)
{
    struct db_stmt *st = db_prepare(x->db, INTENT_COLUMNS
                                    ", i.status FROM cluster_route_intents i WHERE i.id = ?");
    db_bind_text(st, fsm_id(intent_id, ret->id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->policy, sizeof ret->policy, "%s", db_col_text(st, "policy"));
        (void)snprintf(ret->status, sizeof ret->status, "%s", db_col_text(st, "status"));
        (void)snprintf(ret->source_kind, sizeof ret->source_kind, "%s",
                       db_col_text(st, "source_kind"));
        (void)snprintf(ret->source_ref, sizeof ret->source_ref, "%s",
                       db_col_text(st, "source_ref"));
    }
    db_done(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(intent_not_found, ret->id),
                                 "there is no intent %s: see `rap intent list`", ret->id)
           : rc < 0 ? rc
                    : 0;
}

static int audit_intent(struct fsm_ctx *x, const char *event, const char *id)
{
    struct db_stmt *st = db_prepare(x->db,
                                    INTENT_COLUMNS " FROM cluster_route_intents i WHERE i.id = ?");
    static const char *const columns[] = {"name",       "policy",           "source_kind",
                                          "source_ref", "destination_kind", "destination_ref",
                                          "via_kind",   "via_ref",          "qos_class"};
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct fsm_json j;
    fsm_json_begin(&j);
    db_bind_text(st, id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(columns); i++) {
        fsm_json_text(&j, columns[i], db_col_text(st, columns[i]));
    }
    if (rc == 1 && db_col_text(st, "service_class")[0] != '\0') { /* from LEVEL_RESOURCES on */
        fsm_json_text(&j, "service_class", db_col_text(st, "service_class"));
    }
    (void)snprintf(organization, sizeof organization, "%s",
                   rc == 1 ? db_col_text(st, "organization_id") : "");
    db_done(st);
    const struct fsm_audit a = {.event = event,
                                .subject_type = "intent",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int put_intent(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_RESOURCES ? FSM_SQL_INTENT " WHERE i.id = ?"
                                                      : FSM_SQL_INTENT_BARE " WHERE i.id = ?",
                       id);
}

/* A selector as people write it, "kind" or "kind:what", with names made ids. */
#define SELECTOR_TEXT_MAX (ORGANIZATION_MAX_BYTES + 1 + NAME_MAX_BYTES) /* ORG/NAME */

static const struct {
    const char *kind;
    const struct rows *rows;
} named[] = {{"node", &rows_nodes}, {"pool", &rows_pools}, {"resource", &rows_resources}};

static int make_selector(struct prepare *p, const char *key, struct blob *ret_kind,
                         struct blob *ret_ref)
{
    struct blob text = prepare_text(p, key);
    const uint8_t *colon = text.len == 0 ? NULL : memchr(text.data, ':', text.len);
    size_t len = colon == NULL ? text.len : (size_t)(colon - text.data);
    struct blob kind = len == 0 ? blob_str("any") : blob_of(text.data, len);
    struct blob ref = colon == NULL ? blob_of(NULL, 0) : blob_of(colon + 1, text.len - len - 1);
    kind = blob_equal(kind, blob_str("org")) ? blob_str("organization") : kind;
    bool resource = blob_equal(kind, blob_str("resource"));
    if (kind.len > 16 || ref.len > (resource ? SELECTOR_TEXT_MAX : SELECTOR_REF_MAX)) {
        return errmsg_set(p->em, -ERR_TOO_LARGE, "%s: the name is too long", key);
    }
    int rc = 0;
    for (size_t i = 0; ref.len > 0 && i < ARRAY_SIZE(named); i++) {
        if (blob_equal(kind, blob_str(named[i].kind))) {
            char name[SELECTOR_TEXT_MAX + 1];
            struct uuid id;
            text_copy(name, sizeof name, ref);
            rc = query_resolve(p->fsm, named[i].rows, name, &id, p->em);
            ref = blob_str(fsm_id(&id, prepare_memory(p, UUID_TEXT_MAX)));
            break;
        }
    }
    *ret_kind = kind;
    *ret_ref = ref;
    return rc;
}

static int make_selectors(struct prepare *p, void *body)
{
    struct intent_create *b = body;
    int rc = make_selector(p, "from", &b->source_kind, &b->source_ref);
    rc = rc != 0 ? rc : make_selector(p, "to", &b->destination_kind, &b->destination_ref);
    return rc != 0 ? rc : make_selector(p, "via", &b->via_kind, &b->via_ref);
}
static bool is_selector(struct said *s, const char *key, struct blob kind, struct blob ref)
{
    char text[256], id[UUID_TEXT_MAX];
    struct uuid row;
    if (!said_member_text(s, key, text, sizeof text)) {
        return false;
    }
    char *what = strchr(text, ':');
    if (what != NULL) {
        *what++ = '\0';
    }
    const char *said = text[0] == '\0' ? "any" : strcmp(text, "org") == 0 ? "organization" : text;
    if (!blob_equal(kind, blob_str(said))) {
        return false;
    }
    for (size_t i = 0; what != NULL && what[0] != '\0' && i < ARRAY_SIZE(named); i++) {
        if (strcmp(said, named[i].kind) == 0) {
            text_copy(id, sizeof id, ref);
            return ref.len < sizeof id && uuid_parse(id, &row) == 0 &&
                   said_is_called(s, what, &named[i].rows->said, &row);
        }
    }
    return blob_equal(ref, blob_str(what == NULL ? "" : what));
}

static bool said_by_selectors(struct said *s, const void *body)
{
    const struct intent_create *b = body;
    return is_selector(s, "from", b->source_kind, b->source_ref) &&
           is_selector(s, "to", b->destination_kind, b->destination_ref) &&
           is_selector(s, "via", b->via_kind, b->via_ref);
}

static int create_widens(struct db *db, const void *body, bool *ret)
{
    (void)db;
    *ret = !blob_equal(((const struct intent_create *)body)->policy, blob_str("deny"));
    return 0;
}

COMMAND(intent_create, IN_CLUSTER, WIDENS_WHEN(create_widens),
        .asked = {ASKED(intent_create, intent, create, FRESH(intent_id), TEXT(name, "name"),
                        TEXT(policy, "policy"), BY(source_kind, selectors, .make = make_selectors),
                        WITH(source_ref), WITH(destination_kind), WITH(destination_ref),
                        WITH(via_kind), WITH(via_ref), TEXT(qos_class, "qos_class"),
                        TEXT(organization_id, "organization_id", .since = LEVEL_RESOURCES),
                        TEXT(service_class, "service_class", .since = LEVEL_RESOURCES))});

int fsm_intent_create(struct fsm_ctx *x, const struct intent_create *b)
{
    char id[UUID_TEXT_MAX];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct intent_row row;
    int rc = check_intent(x, b);
    rc = rc != 0 ? rc : check_organization(x, b, organization);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO cluster_route_intents (id, cluster_id, name, source_kind, source_ref,"
               " destination_kind, destination_ref, policy, via_kind, via_ref, qos_class,"
               " service_class, organization_id, status, created_at, updated_at)"
               " VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, 'active', ?14,"
               " ?14)");
    db_bind_text(st, fsm_id(&b->intent_id, id));
    db_bind_text(st, x->cluster_id);
    /* Of all nodes those that serve its organization obey: to them alone it is told. */
    bool narrowed = organization[0] != '\0' && blob_equal(b->source_kind, blob_str("any"));
    const struct blob values[] = {
        b->name,
        narrowed ? blob_str("organization") : b->source_kind,
        narrowed ? blob_str(organization) : b->source_ref,
        b->destination_kind,
        b->destination_ref,
        b->policy,
        b->via_kind,
        b->via_ref,
        b->qos_class,
        b->service_class,
        blob_str(organization),
    };
    for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
        db_bind_opt(st, values[i]);
    }
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : fsm_organization_named(x, blob_str(organization));
    rc = rc != 0 ? rc : get_intent(x, &b->intent_id, &row);
    rc = rc != 0 ? rc : fsm_selector_config(x, row.source_kind, row.source_ref);
    rc = rc != 0 ? rc : audit_intent(x, "route_intent_created", id);
    return rc != 0 ? rc : put_intent(x, id);
}

int fsm_intents_none_about(struct fsm_ctx *x, const char *kind, const char *id, const char *name)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM cluster_route_intents"
                                           " WHERE destination_kind = ? AND destination_ref = ?");
    db_bind_text(st, kind);
    db_bind_text(st, id);
    int rc = fsm_exists(st);
    return rc == 1
               ? fsm_refuse(x, -ERR_CONFLICT, WHY_VARIANT(object_in_use, 2, kind, name),
                            "an intent refers to %s %s; run `rap intent delete` first", kind, name)
               : rc;
}

#define IF_IT_RESTRICTS_PATHS \
    "SELECT 1 FROM cluster_route_intents WHERE id = ? AND policy NOT IN ('prefer', 'direct')"
#define IF_IT_SELECTS_PATHS "SELECT 1 FROM cluster_route_intents WHERE id = ? AND policy <> 'deny'"

static int intent_matches(struct db *db, const char *sql, const struct uuid *intent_id, bool *ret)
{
    char id[UUID_TEXT_MAX];
    int rc = fsm_exists(fsm_select(db, sql, fsm_id(intent_id, id)));
    *ret = rc != 0;
    return rc < 0 ? rc : 0;
}

static int set_widens(struct db *db, const void *body, bool *ret)
{
    const struct intent_set *b = body;
    return intent_matches(db, b->disabled ? IF_IT_RESTRICTS_PATHS : IF_IT_SELECTS_PATHS,
                          &b->intent_id, ret);
}

static int delete_widens(struct db *db, const void *body, bool *ret)
{
    const struct intent_delete *b = body;
    return intent_matches(db, IF_IT_RESTRICTS_PATHS, &b->intent_id, ret);
}

COMMAND(intent_set, IN_CLUSTER, WIDENS_WHEN(set_widens),
        .asked = {ASKED(intent_set, intent, enable, AT(intent_id, intents), IS(disabled, 0)),
                  ASKED(intent_set, intent, disable, AT(intent_id, intents), IS(disabled, 1))});

int fsm_intent_set(struct fsm_ctx *x, const struct intent_set *b)
{
    struct intent_row row;
    int rc = get_intent(x, &b->intent_id, &row);
    if (rc == 0 && (strcmp(row.status, "disabled") == 0) == b->disabled) {
        rc = fsm_refuse(x, -ERR_DECIDED, WHY(intent_status_unchanged, row.name, row.status),
                        "intent %s is already %s", row.name, row.status);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE cluster_route_intents SET status = ?,"
                                           " updated_at = ? WHERE id = ?");
    db_bind_text(st, b->disabled ? "disabled" : "active");
    db_bind_int(st, x->now_ms);
    db_bind_text(st, row.id);
    rc = db_run(st);
    rc = rc != 0 ? rc : fsm_selector_config(x, row.source_kind, row.source_ref);
    rc = rc != 0 ? rc
                 : audit_intent(x, b->disabled ? "route_intent_disabled" : "route_intent_enabled",
                                row.id);
    return rc != 0 ? rc : put_intent(x, row.id);
}

int fsm_intents_follow(struct fsm_ctx *x, const char *node_id)
{
/* ?2 is set from LEVEL_30 on. A client chooses its own name, so it inherits only the denials of another client. */
#define GONE_                                                                                 \
    " IN (SELECT g.id FROM nodes n JOIN nodes g ON g.name = n.name AND g.id <> n.id"           \
    " AND g.enrollment_status <> 'enrolled' WHERE n.id = ?1 AND (NOT ?2 OR iif(n.device_id IS"    \
    " NULL, g.device_id IS NULL, g.device_id IS NOT NULL AND policy = 'deny')))"
    struct node_ids all = {0};
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM cluster_route_intents WHERE policy <> 'direct' AND ("
               "(source_kind = 'node' AND source_ref" GONE_ ") OR"
               " (destination_kind = 'node' AND destination_ref" GONE_ ") OR"
               " (via_kind = 'node' AND via_ref" GONE_ ")) ORDER BY id");
    db_bind_text(st, node_id);
    db_bind_int(st, x->v->level >= LEVEL_30);
    int rc = node_ids_read(st, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        st = db_prepare(x->db,
                        "UPDATE cluster_route_intents SET"
                        " source_ref = iif(source_kind = 'node' AND source_ref" GONE_
                        ", ?1, source_ref),"
                        " destination_ref = iif(destination_kind = 'node' AND destination_ref" GONE_
                        ", ?1, destination_ref),"
                        " via_ref = iif(via_kind = 'node' AND via_ref" GONE_ ", ?1, via_ref),"
                        " updated_at = ?3 WHERE id = ?4");
        db_bind_text(st, node_id);
        db_bind_int(st, x->v->level >= LEVEL_30);
        db_bind_int(st, x->now_ms);
        db_bind_text(st, all.id[i]);
        rc = db_run(st);
        rc = rc != 0 ? rc : audit_intent(x, "route_intent_followed", all.id[i]);
    }
    node_ids_fini(&all);
    return rc;
}

COMMAND(intent_delete, IN_CLUSTER, WIDENS_WHEN(delete_widens),
        .asked = {ASKED(intent_delete, intent, delete, AT(intent_id, intents))});

int fsm_intent_delete(struct fsm_ctx *x, const struct intent_delete *b)
{
    struct intent_row row;
    int rc = get_intent(x, &b->intent_id, &row);
    rc = rc != 0 ? rc : put_intent(x, row.id);
    rc = rc != 0 ? rc : fsm_selector_config(x, row.source_kind, row.source_ref);
    rc = rc != 0 ? rc : audit_intent(x, "route_intent_deleted", row.id);
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db, "DELETE FROM cluster_route_intents WHERE id = ?");
        db_bind_text(st, row.id);
        rc = db_run(st);
    }
    return rc;
}

/* --- what is told of them --- */

ROWS(intents,
     .find = {.noun = "intent",
              .reason = "intent_not_found",
              .list = "rap intent list",
              QUERY_IDS("cluster_route_intents", "id"),
              .by_name = "SELECT id FROM cluster_route_intents WHERE name = ?",
              .names = "SELECT name FROM cluster_route_intents"},
     .said = {.by_name = "SELECT id FROM cluster_route_intents WHERE name = ?1",
              .by_part = PART_OF("cluster_route_intents", "id")},
     .list = &query_named_list, .query = {{.all = FSM_SQL_INTENT}});
