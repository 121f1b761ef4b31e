/* What organizations have behind a node or an egress pool: made, changed, deleted. Each change is
 * audited under its organization and moves the configuration of the nodes that serve it, of those
 * that obey an intent about it, and of no others. */
#include "authority/state/command.h"
#include "authority/nouns/access/resource_list.h"
#include "authority/nouns/membership/computer.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/held.h"
#include "authority/nouns/network/intent.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/requests/access_request.h"
#include "authority/nouns/membership/membership.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/access/resource_credential.h"
#include "authority/nouns/access/resource_labels.h"
#include "authority/nouns/access/resource_target.h"
#include "authority/nouns/access/self_service.h"
#include "authority/nouns/access/web_app.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/references.h"
#include "wire/protocol.h"

#define FSM_SQL_RESOURCE FSM_SQL_RESOURCE_("")
#define FSM_SQL_RESOURCE_NOW FSM_SQL_RESOURCE_("r.local_allowed, r.purpose,")
#define FSM_SQL_RESOURCE_30 FSM_SQL_RESOURCE_30_("")
#define FSM_SQL_RESOURCE_31 FSM_SQL_RESOURCE_30_(" " SQL_CREDENTIAL_IGNORED " AS credential_ignored,")
#define FSM_SQL_RESOURCE_30_(more) \
    FSM_SQL_RESOURCE_("r.local_allowed, r.purpose," WEB_APP_COLUMNS " coalesce(r.legacy_rdp_allowed, 0) AS" \
                      " legacy_rdp_allowed, coalesce(r.self_service, 0) AS self_service," \
                      " r.check_interval_ms, r.record, r.published_node_id IS NOT NULL AS" \
                      " published, " SQL_LABELS_LIST("r.labels") " AS labels," more)
/* more: columns that are there from some level on. */
#define FSM_SQL_RESOURCE_(more)                                                               \
    "SELECT r.id, r.cluster_id, nullif(r.organization_id, '') AS organization_id, r.name,"     \
    " r.protocol, r.target_ref, " more                                                         \
    " r.node_id, n.name AS node_name, r.egress_pool_id, p.name AS egress_pool_name,"           \
    " r.credential_ref, r.created_at, r.updated_at FROM organization_resources r"              \
    " LEFT JOIN nodes n ON n.id = r.node_id LEFT JOIN egress_pools p"                          \
    " ON p.id = r.egress_pool_id"

#define IN_ORGANIZATION_OF_RESOURCE                                                            \
    IN_EACH(resource_id, "SELECT organization_id FROM organization_resources WHERE id = ?1")
#define IN_ORGANIZATION_OF_POOL                                                                \
    IN_EACH(egress_pool_id, "SELECT organization_id FROM egress_pools WHERE id = ?1 AND"       \
                            " organization_id IS NOT NULL")
/* Of a resource_create or a resource_set. */
#define SETTINGS_OF(b)                                                                         \
    (&(const struct resource_settings){.protocol = (b)->protocol,                              \
                                       .target = (b)->target_ref,                              \
                                       .credential = (b)->credential_ref,                      \
                                       .node_id = (b)->node_id,                                \
                                       .pool_id = (b)->egress_pool_id,                         \
                                       .local_allowed = (b)->local_allowed,                    \
                                       .legacy_rdp_allowed = (b)->legacy_rdp_allowed})

struct resource_row {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char protocol[PROTOCOL_MAX_BYTES + 1], credential[RESOURCE_REF_MAX_BYTES + 1];
};

static int get_resource(struct fsm_ctx *x, const struct uuid *resource_id, struct resource_row *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT name, organization_id, protocol, credential_ref "
                                           "FROM organization_resources WHERE id = ?");
    db_bind_text(st, fsm_id(resource_id, ret->id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "name"));
        (void)snprintf(ret->organization, sizeof ret->organization, "%s",
                       db_col_text(st, "organization_id"));
        text_copy(ret->protocol, sizeof ret->protocol, blob_str(db_col_text(st, "protocol")));
        text_copy(ret->credential, sizeof ret->credential,
                  blob_str(db_col_text(st, "credential_ref")));
    }
    db_done(st);
    return rc == 0  ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(resource_not_found, ret->id),
                                 "there is no resource %s: see `rap resource list`", ret->id)
           : rc < 0 ? rc
                    : 0;
}

/* --- checks --- */

/* Who is told of the resource must be told of the pool too, or it could not be reached. */
static int check_pool(struct fsm_ctx *x, const struct uuid *pool_id, const char *organization)
{
    char id[UUID_TEXT_MAX];
    char owner[ORGANIZATION_MAX_BYTES + 1] = "";
    struct db_stmt *st = db_prepare(x->db, "SELECT coalesce(organization_id, '') AS organization_id"
                                           " FROM egress_pools WHERE id = ?");
    db_bind_text(st, fsm_id(pool_id, id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(owner, sizeof owner, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(pool_not_found, id),
                          "there is no pool %s: see `rap pool list`", id);
    }
    if (rc == 1 && owner[0] != '\0' && strcmp(owner, organization) != 0) {
        return fsm_refuse(x, -ERR_SCOPE, WHY(pool_organization_mismatch, owner, organization),
                          "the pool belongs to organization %s, not to %s", owner, organization);
    }
    return rc < 0 ? rc : 0;
}

static int check_server(struct fsm_ctx *x, const struct uuid *node_id, const struct uuid *pool_id,
                        const char *organization)
{
    struct fsm_node n;
    bool by_node = !uuid_is_nil(node_id);
    bool by_pool = !uuid_is_nil(pool_id);
    if (by_node == by_pool) {
        return fsm_refuse(x, -ERR_INVALID, WHY(resource_node_or_pool_required),
                          "a resource requires a serving node or pool; specify --node or --pool");
    }
    return by_node ? fsm_node_get_host(x, node_id, &n) : check_pool(x, pool_id, organization);
}

static int check_protocol(struct fsm_ctx *x, struct blob protocol)
{
    return text_is_name((const char *)protocol.data, protocol.len)
               ? 0
               : fsm_refuse(x, -ERR_INVALID, WHY(resource_protocol_invalid, PROTOCOL_MAX_BYTES),
                            "a protocol name must be 1 to %d characters of a-z, 0-9 and -, such as "
                            "rdp, vnc or ssh",
                            PROTOCOL_MAX_BYTES);
}

/* As hosts are called, in lower case. */
static int take_name(struct fsm_ctx *x, struct blob name, char ret[NAME_MAX_BYTES + 1])
{
    const char *text = (const char *)name.data;
    if (x->v->level < LEVEL_29 && !text_is_name(text, name.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(resource_name_invalid),
                          "a resource name must be 1 to 63 characters of a-z, 0-9 and -, with no - "
                          "at either end");
    }
    if (!text_is_service(text, name.len)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_VARIANT(resource_name_invalid, 2),
                          "a resource name must be a host name of 1 to 63 letters, digits, -, _ "
                          "and inner dots, such as db.prod or web1.corp.example");
    }
    text_lower_copy(ret, name);
    return 0;
}

static int check_new(struct fsm_ctx *x, const struct resource_create *b, const char *name)
{
    int64_t count = 0;
    if (b->organization_id.len == 0 && x->v->level < LEVEL_ACCESS) {
        return fsm_refuse(x, -ERR_INVALID, WHY(resource_organization_required),
                          "the resource requires an organization; specify --org");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM organization_resources"
                                           " WHERE organization_id = ? AND name = ?");
    db_bind_textn(st, (const char *)b->organization_id.data, b->organization_id.len);
    db_bind_text(st, name);
    int rc = fsm_exists(st);
    if (rc == 1 && x->v->level < LEVEL_ACCESS) {
        return fsm_refuse(x, -ERR_NAME_TAKEN,
                          WHY(resource_name_taken, (int)b->organization_id.len,
                              (const char *)b->organization_id.data, (int)b->name.len,
                              (const char *)b->name.data),
                          "organization %.*s already has a resource %.*s",
                          (int)b->organization_id.len, (const char *)b->organization_id.data,
                          (int)b->name.len, (const char *)b->name.data);
    }
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN,
                          WHY_VARIANT(resource_name_taken, 2, (int)b->organization_id.len,
                                      (const char *)b->organization_id.data,
                                      b->organization_id.len > 0 ? "/" : "", name),
                          "resource %.*s%s%s already exists", (int)b->organization_id.len,
                          (const char *)b->organization_id.data,
                          b->organization_id.len > 0 ? "/" : "", name);
    }
    const int limit = x->v->level >= LEVEL_30 ? RESOURCES_MAX : RESOURCES_MAX_29;
    rc = rc < 0
             ? rc
             : fsm_count_for_limit(x, "SELECT count(*) FROM organization_resources", limit, &count);
    if (rc >= 0 && count >= limit) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(resource_limit_reached, limit),
                          "the limit of %d resources is reached; delete one first", limit);
    }
    return rc < 0 ? rc : 0;
}

/* --- the commands --- */

/* text outlives the statement. */
static void bind_id(struct db_stmt *st, const struct uuid *id, char text[UUID_TEXT_MAX])
{
    db_bind_text(st, uuid_is_nil(id) ? NULL : fsm_id(id, text));
}

static int audit_resource(struct fsm_ctx *x, const char *event, const char *id)
{
    static const char *const columns[] = {"name",    "protocol",       "target_ref",
                                          "node_id", "egress_pool_id", "credential_ref"};
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_json j;
    fsm_json_begin(&j);
    const bool level_30 = x->v->level >= LEVEL_30;
    struct db_stmt *st = db_prepare(x->db, level_30 ? FSM_SQL_RESOURCE_30 " WHERE r.id = ?"
                                                    : FSM_SQL_RESOURCE " WHERE r.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(columns); i++) {
        fsm_json_text(&j, columns[i], db_col_text(st, columns[i]));
    }
    if (rc == 1 && level_30) {
        web_app_put_audit(st, &j);
    }
    if (rc == 1 && level_30 && db_col_int(st, "legacy_rdp_allowed") != 0) {
        fsm_json_text(&j, "legacy_rdp", "allowed");
    }
    if (rc == 1 && level_30 && db_col_text(st, "record")[0] != '\0') {
        fsm_json_text(&j, "record", db_col_text(st, "record"));
    }
    if (rc == 1) {
        (void)snprintf(organization, sizeof organization, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
    rc = rc == 1 && level_30 ? fsm_resource_labels_audit(x, id, &j) : rc;
    const struct fsm_audit a = {.event = event,
                                .subject_type = "resource",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* The column is there from that level on. */
static int set_local_allowed(struct fsm_ctx *x, const char *id, bool allowed)
{
    if (x->v->level < LEVEL_ACCESS) {
        return allowed ? -ERR_UNSUPPORTED : 0;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE organization_resources SET local_allowed = ?1"
                                           " WHERE id = ?2 AND local_allowed <> ?1");
    db_bind_int(st, allowed);
    db_bind_text(st, id);
    return db_run(st);
}

static int set_legacy_rdp_allowed(struct fsm_ctx *x, const char *id, bool allowed)
{
    if (x->v->level < LEVEL_30) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE organization_resources SET legacy_rdp_allowed = ?1"
                                    " WHERE id = ?2 AND coalesce(legacy_rdp_allowed, 0) <> ?1");
    db_bind_int(st, allowed);
    db_bind_text(st, id);
    return db_run(st);
}

static int judge_legacy_rdp(struct prepare *p, struct blob protocol, bool allowed)
{
    return allowed && !blob_equal(protocol, blob_str("rdp"))
               ? errmsg_set(p->em, -ERR_INVALID,
                            "--allow-legacy-rdp must be off unless the protocol is rdp")
               : 0;
}

static int judge_server(struct prepare *p, const struct uuid *node_id, const struct uuid *pool_id)
{
    return uuid_is_nil(node_id) || uuid_is_nil(pool_id)
               ? 0
               : errmsg_set(p->em, -ERR_INVALID,
                            "a resource cannot have both a serving node and a pool");
}

static int judge_create(struct prepare *p, const void *body)
{
    const struct resource_create *b = body;
    /* A script whose variable is not set does not mean the whole platform. */
    if (b->organization_id.len == 0 && b->organization_id.data != NULL) {
        return errmsg_set(p->em, -ERR_INVALID,
                          "the organization name is empty; specify a name, or omit the option");
    }
    int rc = self_service_judge_pool(p, &b->egress_pool_id);
    rc = rc != 0 ? rc : protocol_judge(b->protocol, p->em);
    rc = rc != 0 ? rc : protocol_judge_target(b->target_ref, p->em);
    rc = rc != 0 ? rc
                 : resource_credential_judge(p, &b->resource_id, b->protocol, b->target_ref,
                                             b->credential_ref);
    rc = rc != 0 ? rc : judge_legacy_rdp(p, b->protocol, b->legacy_rdp_allowed);
    return rc != 0 ? rc : judge_server(p, &b->node_id, &b->egress_pool_id);
}

COMMAND(resource_create, IN_ORGANIZATION_OF_POOL, WIDENS, .delegated_since = LEVEL_30,
        .judge = judge_create,
        .asked = {ASKED(resource_create, resource, create, FRESH(resource_id),
                        TEXT(organization_id, "organization_id"), TEXT(name, "name"),
                        TEXT(protocol, "protocol"), TEXT(target_ref, "target_ref"),
                        NAMED(node_id, "node", nodes, .not_for_tenants = true),
                        NAMED(egress_pool_id, "pool", pools),
                        TEXT(credential_ref, "credential_ref", .none = "none"),
                        FLAG(local_allowed, "local_allowed", .since = LEVEL_ACCESS),
                        FLAG(legacy_rdp_allowed, "legacy_rdp_allowed", .since = LEVEL_30),
                        LIST(labels, "labels", .since = LEVEL_30),
                        TEXT(record, "record", .none = "off", .since = LEVEL_31),
                        WEB_APP_ASKED(false))});

static int add_resource(struct fsm_ctx *x, const struct resource_create *b, bool self_service)
{
    char id[UUID_TEXT_MAX];
    char node[UUID_TEXT_MAX];
    char pool[UUID_TEXT_MAX];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char name[NAME_MAX_BYTES + 1];
    int rc = take_name(x, b->name, name);
    rc = rc != 0 ? rc : check_new(x, b, name);
    rc = rc != 0 ? rc : check_protocol(x, b->protocol);
    if (rc != 0) {
        return rc;
    }
    (void)snprintf(organization, sizeof organization, "%.*s", (int)b->organization_id.len,
                   (const char *)b->organization_id.data);
    rc = check_server(x, &b->node_id, &b->egress_pool_id, organization);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO organization_resources (id, organization_id, cluster_id, name,"
               " protocol, target_ref, node_id, egress_pool_id, credential_ref, created_at,"
               " updated_at) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?10)");
    db_bind_text(st, fsm_id(&b->resource_id, id));
    db_bind_text(st, organization);
    db_bind_text(st, x->cluster_id);
    db_bind_text(st, name);
    db_bind_textn(st, (const char *)b->protocol.data, b->protocol.len);
    db_bind_opt(st, b->target_ref);
    bind_id(st, &b->node_id, node);
    bind_id(st, &b->egress_pool_id, pool);
    db_bind_opt(st, b->credential_ref);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : web_app_set(x, id, WEB_APP_OF(b));
    rc = rc != 0 ? rc : set_local_allowed(x, id, b->local_allowed);
    rc = rc != 0 ? rc : set_legacy_rdp_allowed(x, id, b->legacy_rdp_allowed);
    rc = rc != 0 ? rc : resource_credential_apply(x, id, b->protocol, b->credential_ref);
    rc = rc != 0 ? rc : fsm_resource_record_set(x, id, b->protocol, b->record);
    rc = rc != 0 ? rc : resource_credential_check(x, id, NULL);
    rc = rc != 0 ? rc : fsm_resource_labels_init(x, id, &b->labels);
    rc = rc != 0 || !self_service ? rc : self_service_mark(x, id);
    rc = rc != 0 ? rc : fsm_organization_named(x, b->organization_id);
    rc = rc != 0 ? rc : fsm_intents_resource(x, id);
    return rc != 0 ? rc : audit_resource(x, "resource_created", id);
}

int fsm_resource_add(struct fsm_ctx *x, const struct resource_create *b)
{
    return add_resource(x, b, false);
}

int fsm_resource_put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x, FSM_SQL_RESOURCE_30 " WHERE r.id = ?", id);
}

static int create_resource(struct fsm_ctx *x, const struct resource_create *b, bool self_service)
{
    char id[UUID_TEXT_MAX];
    int rc = add_resource(x, b, self_service);
    rc = rc != 0 ? rc : fsm_resource_target_warn(x, fsm_id(&b->resource_id, id));
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_RESOURCE " WHERE r.id = ?", id);
}

int fsm_resource_create(struct fsm_ctx *x, const struct resource_create *b)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    bool self_service = false;
    int rc = self_service_applies(x, &self_service);
    if (rc != 0 || !self_service) {
        return rc != 0 ? rc : create_resource(x, b, false);
    }
    text_copy(organization, sizeof organization, b->organization_id);
    rc = self_service_check_new(x, b->name, SETTINGS_OF(b), organization);
    struct resource_create owned = *b;
    owned.organization_id = blob_str(organization);
    return rc != 0 ? rc : create_resource(x, &owned, true);
}

#define HELD_RESOURCE "SELECT * FROM organization_resources WHERE id = ?1"
/* What a resource has from before is let be while something else changes. */
static int judge_set(struct prepare *p, const void *body)
{
    const struct resource_set *b = body;
    char id[UUID_TEXT_MAX];
    int rc = resource_credential_judge(p, &b->resource_id, b->protocol, b->target_ref,
                                       b->credential_ref);
    struct db_stmt *st = db_prepare(
        fsm_db(p->fsm),
        "SELECT 1 FROM organization_resources WHERE id = ? AND coalesce(target_ref, '') = ?");
    db_bind_text(st, fsm_id(&b->resource_id, id));
    db_bind_textn(st, b->target_ref.len == 0 ? "" : (const char *)b->target_ref.data,
                  b->target_ref.len);
    rc = fsm_exists(st) == 1 || rc != 0 ? rc : protocol_judge_target(b->target_ref, p->em);
    rc = rc != 0 ? rc : judge_legacy_rdp(p, b->protocol, b->legacy_rdp_allowed);
    return rc != 0 ? rc : judge_server(p, &b->node_id, &b->egress_pool_id);
}

COMMAND(resource_set, IN_ORGANIZATION_OF_RESOURCE, WIDENS, .delegated_since = LEVEL_30,
        .judge = judge_set,
        .asked = {
            ASKED(resource_set, resource, set, AT(resource_id, resources, .held = HELD_RESOURCE),
                  TEXT(protocol, "protocol", .keeps = true),
                  TEXT(target_ref, "target_ref", .keeps = true),
                  NAMED(node_id, "node", nodes, .keeps = true, .ended_by = "pool",
                        .not_for_tenants = true),
                  NAMED(egress_pool_id, "pool", pools, .keeps = true, .ended_by = "node"),
                  TEXT(credential_ref, "credential_ref", .keeps = true, .none = "none"),
                  FLAG(local_allowed, "local_allowed", .keeps = true, .since = LEVEL_ACCESS),
                  FLAG(legacy_rdp_allowed, "legacy_rdp_allowed", .keeps = true, .since = LEVEL_30),
                  TEXT(record, "record", .keeps = true, .none = "off", .since = LEVEL_30),
                  WEB_APP_ASKED(true))});

/* Who was given one thing is not connected to it by the name of another. */
static int end_leases_elsewhere(struct fsm_ctx *x, const char *id, const struct resource_set *b)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db, "SELECT l.id FROM organization_resources r JOIN service_channel_leases l"
               " ON l.resource_id = r.id WHERE r.id = ?1 AND (coalesce(r.target_ref, '') <> ?2"
               " OR r.protocol <> ?3 OR r.local_allowed > ?4) ORDER BY l.id");
    db_bind_text(st, id);
    db_bind_textn(st, b->target_ref.len == 0 ? "" : (const char *)b->target_ref.data,
                  b->target_ref.len);
    db_bind_textn(st, (const char *)b->protocol.data, b->protocol.len);
    db_bind_int(st, b->local_allowed);
    return fsm_leases_end(x, st, "resource_changed");
}

/* ?1 is the resource, and ?2 and ?3 are its new node and pool. */
#define IS_MOVED "(r.node_id IS NOT ?2 OR r.egress_pool_id IS NOT ?3)"

/* Even a remote target can be another machine for another node, because sites reuse private addresses and names. An approval therefore
 * never follows a move. An ordinary lease follows unless the target is local, as its grant does. */
static int end_access_to_previous_service(struct fsm_ctx *x, const char *id,
                                          const struct resource_set *b)
{
    char node[UUID_TEXT_MAX];
    char pool[UUID_TEXT_MAX];
    if (x->v->level < LEVEL_31) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT id FROM organization_resources r WHERE id = ?1 AND (" IS_MOVED " OR protocol <> ?4"
        " OR target_ref IS NOT ?5 OR credential_ref IS NOT ?6 OR local_allowed <> ?7 OR"
        " coalesce(identity, 0) <> ?8)",
        id);
    bind_id(st, &b->node_id, node);
    bind_id(st, &b->egress_pool_id, pool);
    db_bind_opt(st, b->protocol);
    db_bind_opt(st, b->target_ref);
    db_bind_opt(st, b->credential_ref);
    db_bind_int(st, b->local_allowed);
    db_bind_int(st, b->identity);
    const int rc = access_requests_end_for_resources(x, st, "resource_changed");
    if (rc != 0) {
        return rc;
    }
    st = fsm_select(x->db,
                    "SELECT l.id FROM organization_resources r JOIN service_channel_leases l ON"
                    " l.resource_id = r.id WHERE r.id = ?1 AND " IS_MOVED
                    " AND " SQL_TARGET_IS_LOCAL " ORDER BY l.id",
                    id);
    bind_id(st, &b->node_id, node);
    bind_id(st, &b->egress_pool_id, pool);
    return fsm_leases_end(x, st, "resource_changed");
}

int fsm_resource_set(struct fsm_ctx *x, const struct resource_set *b)
{
    struct resource_row row;
    char node[UUID_TEXT_MAX];
    char pool[UUID_TEXT_MAX];
    int rc = get_resource(x, &b->resource_id, &row);
    rc = rc != 0 ? rc : self_service_check_change(x, row.id, SETTINGS_OF(b));
    rc = rc != 0 ? rc : check_protocol(x, b->protocol);
    rc = rc != 0 ? rc : fsm_vpn_is_none(x, row.id, row.name);
    rc = rc != 0 ? rc : check_server(x, &b->node_id, &b->egress_pool_id, row.organization);
    rc = rc != 0 ? rc : fsm_resource_record_set(x, row.id, b->protocol, b->record);
    rc = rc != 0 ? rc : end_leases_elsewhere(x, row.id, b);
    rc = rc != 0 ? rc : end_access_to_previous_service(x, row.id, b);
    rc = rc != 0 ? rc : self_service_end_leases_if_moved(x, row.id, &b->egress_pool_id);
    rc = rc != 0 ? rc : fsm_leases_resource(x, row.id); /* who served it hears of it, too */
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE organization_resources SET protocol = ?, target_ref = ?, node_id = ?,"
               " egress_pool_id = ?, credential_ref = ?, updated_at = ? WHERE id = ?");
    db_bind_textn(st, (const char *)b->protocol.data, b->protocol.len);
    db_bind_opt(st, b->target_ref);
    bind_id(st, &b->node_id, node);
    bind_id(st, &b->egress_pool_id, pool);
    db_bind_opt(st, b->credential_ref);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, row.id);
    rc = db_run(st);
    if (rc == 0 && (!blob_equal(b->credential_ref, blob_str(row.credential)) ||
                    !blob_equal(b->protocol, blob_str(row.protocol)))) {
        rc = resource_credential_apply(x, row.id, b->protocol, b->credential_ref);
    }
    rc = rc != 0 ? rc : resource_credential_check(x, row.id, NULL);
    rc = rc != 0 ? rc : web_app_set(x, row.id, WEB_APP_OF(b));
    rc = rc != 0 ? rc : set_local_allowed(x, row.id, b->local_allowed);
    rc = rc != 0 ? rc : set_legacy_rdp_allowed(x, row.id, b->legacy_rdp_allowed);
    rc = rc != 0 ? rc : fsm_intents_resource(x, row.id);
    rc = rc != 0 ? rc : fsm_leases_resource(x, row.id);
    rc = rc != 0 ? rc : audit_resource(x, "resource_changed", row.id);
    rc = rc != 0 ? rc : fsm_resource_target_warn(x, row.id);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_RESOURCE " WHERE r.id = ?", row.id);
}

COMMAND(resource_delete, IN_ORGANIZATION_OF_RESOURCE, NARROWS, .delegated_since = LEVEL_30,
        .asked = {ASKED(resource_delete, resource, delete, AT(resource_id, resources))});

int fsm_resource_remove(struct fsm_ctx *x, const char *id, const char *reason)
{
    const int rc = audit_resource(x, "resource_deleted", id);
    return rc != 0 ? rc : fsm_object_delete(x, OBJECT_RESOURCE, id, reason);
}

int fsm_resource_delete(struct fsm_ctx *x, const struct resource_delete *b)
{
    struct resource_row row;
    int rc = get_resource(x, &b->resource_id, &row);
    if (rc != 0) {
        return rc;
    }
    rc = self_service_check_delete(x, row.id);
    rc = rc != 0 ? rc : fsm_held(x, "resource", row.id, row.name);
    rc = rc != 0 ? rc : fsm_intents_none_about(x, "resource", row.id, row.name);
    rc = rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_RESOURCE " WHERE r.id = ?", row.id);
    rc = rc != 0 ? rc : fsm_intents_resource(x, row.id);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        return fsm_resource_remove(x, row.id, "resource_deleted");
    }
    if (rc == 0 && x->v->level >= LEVEL_ACCESS) {
        rc = fsm_grants_end_resource(x, row.id, "resource_deleted");
    }
    rc = rc != 0 ? rc : audit_resource(x, "resource_deleted", row.id);
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db, "DELETE FROM organization_resources WHERE id = ?");
        db_bind_text(st, row.id);
        rc = db_run(st);
    }
    return rc;
}

int fsm_resources_detach(struct fsm_ctx *x, struct db_stmt *st)
{
    struct node_ids resources = {0};
    int rc = node_ids_read(st, "id", &resources);
    for (size_t i = 0; rc == 0 && i < resources.count; i++) {
        st = db_prepare(x->db, "UPDATE organization_resources SET node_id = NULL, updated_at = ?"
                               " WHERE id = ?");
        db_bind_int(st, x->now_ms);
        db_bind_text(st, resources.id[i]);
        rc = db_run(st);
        rc = rc != 0 ? rc : fsm_intents_resource(x, resources.id[i]);
        rc = rc != 0 ? rc : fsm_leases_resource(x, resources.id[i]);
    }
    node_ids_fini(&resources);
    return rc;
}

static int audit_purpose(struct fsm_ctx *x, const char *id, struct blob purpose)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct db_stmt *st = db_prepare(
        x->db, "SELECT name, organization_id FROM organization_resources WHERE id = ?");
    db_bind_text(st, id);
    if (db_step(st) == 1) {
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        text_copy(organization, sizeof organization, blob_str(db_col_text(st, "organization_id")));
    }
    db_done(st);
    fsm_json_str(&j, "purpose", purpose);
    const struct fsm_audit a = {
        .event = "resource_described",
        .subject_type = "resource",
        .subject_id = id,
        .organization_id = x->v->level >= LEVEL_30 && organization[0] != '\0' ? organization
                                                                              : NULL};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND(resource_describe, IN_ORGANIZATION_OF_RESOURCE, NEUTRAL, .delegated_since = LEVEL_30,
        .asked = {ASKED(resource_describe, resource, describe, AT(resource_id, resources),
                        TEXT(purpose, "purpose"))});
int fsm_resource_describe(struct fsm_ctx *x, const struct resource_describe *b)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM organization_resources WHERE id = ?");
    db_bind_text(st, fsm_id(&b->resource_id, id));
    int rc = fsm_exists(st);
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(resource_not_found, id),
                          "there is no resource %s: see `rap resource list`", id);
    }
    rc = rc < 0 ? rc : self_service_check_change(x, id, NULL);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db,
                    "UPDATE organization_resources SET purpose = ?, updated_at = ? WHERE id = ?");
    db_bind_opt(st, b->purpose);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0 ? rc : audit_purpose(x, id, b->purpose);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_RESOURCE_NOW " WHERE r.id = ?", id);
}

/* --- what is told of them --- */

ROWS(resources,
     .find =
         {/* Names are an organization's: ORG/NAME tells two of them apart. */
          .noun = "resource",
          .reason = "resource_not_found",
          .list = "rap resource list",
          QUERY_IDS("organization_resources", "id"),
          .by_name =
              "SELECT id FROM organization_resources WHERE organization_id || '/' || name = ?",
          .by_name2 = "SELECT id FROM organization_resources WHERE name = ? LIMIT 2",
          .names = "SELECT name FROM organization_resources"},
     .said =
         {.by_name =
              "SELECT id FROM organization_resources WHERE organization_id || '/' || name = ?1 OR"
              " (name = ?1 AND NOT EXISTS (SELECT 1 FROM organization_resources WHERE"
              " organization_id || '/' || name = ?1)) LIMIT 2",
          .by_part = PART_OF("organization_resources", "id")},
     .list = &resource_list, .query = {{.all = FSM_SQL_RESOURCE_31}});
