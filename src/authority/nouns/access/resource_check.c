/* The state holds only the interval of a check. The serving nodes run the check, and report the result in their heartbeats. */
#include "authority/nouns/access/resource_check.h"

#include "authority/nouns/access/resource.h"
#include "authority/nouns/access/self_service.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/nouns/node_config/told.h"
#include "authority/state/command.h"
#include "wire/messages/probe_msg.h"

static int audit_check(struct fsm_ctx *x, const char *id, int64_t interval_ms)
{
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = fsm_select(
        x->db, "SELECT name, organization_id FROM organization_resources WHERE id = ?", id);
    if (db_step(st) == 1) {
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        (void)snprintf(organization, sizeof organization, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
    fsm_json_int(&j, "interval_ms", interval_ms);
    const struct fsm_audit a = {.event = "resource_check_set",
                                .subject_type = "resource",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND(resource_check, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(resource_check, resource, check, AT(resource_id, resources),
                        TIME(interval_ms, "every"), FLAG(off, "off"))});

int fsm_resource_check(struct fsm_ctx *x, const struct resource_check *b)
{
    char id[UUID_TEXT_MAX], protocol[PROTOCOL_MAX_BYTES + 1];
    const int64_t interval_ms = b->interval_ms == 0 ? CHECK_INTERVAL_DEFAULT_MS : b->interval_ms;
    int rc = fsm_one_text(fsm_select(x->db,
                                     "SELECT protocol FROM organization_resources WHERE id = ?",
                                     fsm_id(&b->resource_id, id)),
                          protocol, sizeof protocol);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_NOT_FOUND, WHY(resource_not_found, id),
                          "there is no resource %s: see `rap resource list`", id);
    }
    if (!b->off && strcmp(protocol, "network") == 0) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(subnet_check_unsupported),
            "a subnet has no target to check: run `rap subnet list` to see its state");
    }
    if (b->off && b->interval_ms != 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(check_options_conflict),
                          "--off and --every cannot be used together");
    }
    if (interval_ms < CHECK_INTERVAL_MIN_MS || interval_ms > CHECK_INTERVAL_MAX_MS) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(check_interval_invalid),
                          "the interval of a health check must be between 2s and 1h");
    }
    int64_t others = 0;
    rc = fsm_one_int(fsm_select(x->db,
                                "SELECT count(*) FROM organization_resources WHERE"
                                " check_interval_ms IS NOT NULL AND id <> ?",
                                id),
                     &others);
    if (rc < 0) {
        return rc;
    }
    if (!b->off && others >= RESOURCE_CHECKS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(check_limit_reached),
                          "the limit of %d resources with a health check is reached; turn one off "
                          "with `rap resource set NAME --check off`",
                          RESOURCE_CHECKS_MAX);
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE organization_resources SET check_interval_ms = "
                                           "nullif(?, 0), updated_at = ? WHERE id = ?");
    db_bind_int(st, b->off ? 0 : interval_ms);
    db_bind_int(st, x->now_ms);
    db_bind_text(st, id);
    rc = db_run(st);
    if (rc == 0) {
        rc = audit_check(x, id, b->off ? 0 : interval_ms);
    }
    return rc != 0
               ? rc
               : fsm_doc_put(
                     x,
                     "SELECT id, name, check_interval_ms FROM organization_resources WHERE id = ?",
                     id);
}

struct db_stmt *resources_checked(struct db *db, const char *other_ids)
{
    return fsm_select(
        db,
        "SELECT id, organization_id,"
        " iif(organization_id = '', name, organization_id || '/' || name) AS name"
        " FROM organization_resources WHERE id IN (SELECT id FROM organization_resources WHERE"
        " check_interval_ms IS NOT NULL UNION ALL SELECT value FROM json_each(?)) ORDER BY id",
        other_ids);
}

/* The columns are those that a lease gives the serving node (node_config/cut_access.c). */
bool resource_read_definition(struct db *db, const char *resource_id, const char *node_id,
                              uint64_t *ret_definition, bool *ret_is_checked)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT protocol, target_ref, credential_ref, local_allowed, "
        "check_interval_ms, " SELF_SERVICE_TARGETS
        " AS allowed_targets FROM main.organization_resources r WHERE id = ?1"
        " AND (?2 = '' OR node_id = ?2 OR EXISTS (SELECT 1 FROM main.egress_pool_members WHERE"
        " pool_id = r.egress_pool_id AND node_id = ?2))",
        resource_id);
    db_bind_text(st, node_id == NULL ? "" : node_id);
    const bool found = db_step(st) == 1;
    if (found) {
        *ret_is_checked = !db_col_is_null(st, "check_interval_ms");
        *ret_definition = resource_definition(
            &(struct probe_ask){.protocol = blob_str(db_col_text(st, "protocol")),
                                .target = blob_str(db_col_text(st, "target_ref")),
                                .credential = blob_str(db_col_text(st, "credential_ref")),
                                .allowed_targets = blob_str(db_col_text(st, "allowed_targets")),
                                .local_allowed = db_col_int(st, "local_allowed") != 0});
    }
    db_done(st);
    return found;
}

struct db_stmt *pool_offline_members(struct db *db, const char *pool_id)
{
    return fsm_select(db,
                      "SELECT n.name FROM egress_pool_members p JOIN nodes n ON n.id = p.node_id"
                      " JOIN cluster_memberships m ON m.node_id = n.id WHERE p.pool_id = ? AND"
                      " m.membership_status = 'active' AND n.health_status = 'stale' ORDER BY 1",
                      pool_id);
}

struct db_stmt *resource_serving_nodes(struct db *db, const char *resource_id)
{
    return fsm_select(
        db,
        "SELECT n.id, n.name FROM nodes n JOIN cluster_memberships m ON m.node_id = n.id"
        " WHERE m.membership_status = 'active' AND n.id IN (SELECT node_id FROM"
        " organization_resources WHERE id = ?1 UNION SELECT p.node_id FROM"
        " organization_resources r JOIN egress_pool_members p ON p.pool_id ="
        " r.egress_pool_id WHERE r.id = ?1) ORDER BY n.name",
        resource_id);
}

/* --- the configuration of serving nodes --- */

#define CHECKED_HERE                                                                              \
    "SELECT id, name, protocol, coalesce(target_ref, '') AS target, local_allowed,"               \
    " check_interval_ms, " SELF_SERVICE_TARGETS " AS allowed_targets"                             \
    " FROM organization_resources r WHERE id IN (SELECT id FROM organization_resources WHERE"     \
    " check_interval_ms IS NOT NULL AND node_id = ?1 UNION ALL SELECT o.id FROM"                  \
    " egress_pool_members m CROSS JOIN organization_resources o ON o.egress_pool_id = m.pool_id"  \
    " WHERE o.check_interval_ms IS NOT NULL AND m.node_id = ?1) ORDER BY id"

static int put_check(struct db *state, struct db_stmt *row, struct buf *raw, uint32_t *count)
{
    struct config_check c = {.name = blob_str(db_col_text(row, "name")),
                             .protocol = blob_str(db_col_text(row, "protocol")),
                             .target = blob_str(db_col_text(row, "target")),
                             .local_allowed = db_col_int(row, "local_allowed") != 0,
                             .interval_ms = db_col_int(row, "check_interval_ms"),
                             .restricted = !db_col_is_null(row, "allowed_targets"),
                             .allowed_targets = blob_str(db_col_text(row, "allowed_targets"))};
    (void)state;
    if (uuid_parse(db_col_text(row, "id"), &c.resource_id) != 0) {
        return -ERR_CORRUPT;
    }
    msg_list_add(&config_check_desc, &c, raw, count);
    return 0;
}

static int cut_checks(struct db *state, unsigned level, const char *id, struct config_body *ret,
                      struct buf *raw)
{
    (void)level;
    return told_rows(state, CHECKED_HERE, id, put_check, raw, &ret->checks);
}

static int notify_serving_nodes(struct fsm_ctx *x, const struct told_row *v)
{
    char id[TOLD_TEXT_MAX + 1];
    if (told_is_null(v, "check_interval_ms")) {
        return 0;
    }
    int rc = fsm_node_config(x, told_text(v, "node_id", id));
    if (rc != 0) {
        return rc;
    }
    return fsm_nodes_config(
        x, fsm_select(x->db, "SELECT node_id FROM egress_pool_members WHERE pool_id = ?",
                      told_text(v, "egress_pool_id", id)));
}

/* A change of a pool's members or address ranges already renews each member's configuration. */
static const struct told_way ways[] = {
    {"organization_resources",
     " id name protocol target_ref local_allowed node_id egress_pool_id check_interval_ms "
     "self_service ",
     notify_serving_nodes},
    {0},
};

const struct telling resource_check_telling = {
    .since = LEVEL_RESOURCE_CHECKS, .cut = cut_checks, .ways = ways};
