/* Organizations. Whoever is first given something, by --org, is one from then on; its
 * row is for what people say of it, and nothing that decides reads it. */
#include "authority/state/command.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/held.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/references.h"
#include "authority/state/query_list.h"

#define FSM_SQL_ORGANIZATION                                                                  \
    "SELECT o.id, o.cluster_id, o.name, o.slug, o.status, o.test_telemetry, o.created_at"      \
    " FROM organizations o"

/* A new organization must not inherit the remaining rows of a deleted one. */
static int insert_organization(struct fsm_ctx *x, struct blob id)
{
    char name[ORGANIZATION_MAX_BYTES + 1];
    text_copy(name, sizeof name, id);
    const int rc = fsm_backlog_find_object(x, name, &(struct backlog_object){.name = ""});
    if (rc != 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_BUSY, WHY_NEW(organization_deletion_pending),
                                   "organization %s is still being deleted; try again in a few "
                                   "seconds",
                                   name);
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO organizations (id, cluster_id, name, slug, status, created_at)"
               " VALUES (?1, ?2, ?1, ?1, 'active', ?3) ON CONFLICT (id) DO NOTHING");
    db_bind_textn(st, (const char *)id.data, id.len);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    return db_run(st);
}

int fsm_organization_named(struct fsm_ctx *x, struct blob id)
{
    return id.len == 0 || x->v->level < LEVEL_ORGANIZATIONS ? 0 : insert_organization(x, id);
}

static int audit_organization(struct fsm_ctx *x, const char *event, const char *id)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db, FSM_SQL_ORGANIZATION " WHERE o.id = ?");
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "name", db_col_text(st, "name"));
        fsm_json_int(&j, "test_telemetry", db_col_int(st, "test_telemetry"));
    }
    db_done(st);
    const struct fsm_audit a = {
        .event = event, .subject_type = "organization", .subject_id = id, .organization_id = id};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* 1: there is one. */
static int exists(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM organizations WHERE id = ?");
    db_bind_text(st, id);
    return fsm_exists(st);
}

int fsm_organization_require(struct fsm_ctx *x, const char *id)
{
    const int rc = id[0] == '\0' ? 1 : exists(x, id);
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    if (!text_is_name(id, strlen(id))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(organization_reference_invalid),
                          "organization \"%s\" does not exist, and a new organization name must be "
                          "1 to 63 characters of a-z, 0-9 and -, with no - at either end",
                          id);
    }
    return insert_organization(x, blob_str(id));
}

static void copy_id(struct blob id, char ret[ORGANIZATION_MAX_BYTES + 1])
{
    (void)snprintf(ret, ORGANIZATION_MAX_BYTES + 1, "%.*s", (int)id.len, (const char *)id.data);
}

COMMAND(organization_set, IN_CLUSTER, NEUTRAL,
        .asked = {ASKED(organization_set, organization, set, AT_TEXT(organization_id),
                        TEXT(name, "name"), SWITCH(test_telemetry, "test_telemetry"))});

int fsm_organization_set(struct fsm_ctx *x, const struct organization_set *b)
{
    char id[ORGANIZATION_MAX_BYTES + 1];
    copy_id(b->organization_id, id);
    int had = exists(x, id);
    if (had < 0) {
        return had;
    }
    if (b->test_telemetry > SWITCH_ON) {
        return fsm_refuse(x, -ERR_INVALID, WHY(switch_value_invalid),
                          "the value must be on or off");
    }
    /* Those of before may have been called anything. */
    if (had == 0 && !text_is_name(id, strlen(id))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(organization_id_invalid),
                          "an organization ID must be 1 to 63 characters of a-z, 0-9 and -, with "
                          "no - at either end; use --name for the display name");
    }
    int rc = insert_organization(x, b->organization_id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE organizations SET name = coalesce(?, name),"
                                    " test_telemetry = coalesce(?, test_telemetry) WHERE id = ?");
    db_bind_opt(st, b->name);
    if (b->test_telemetry == SWITCH_KEEP) {
        db_bind_null(st);
    } else {
        db_bind_int(st, b->test_telemetry == SWITCH_ON);
    }
    db_bind_text(st, id);
    rc = db_run(st);
    rc = rc != 0 ? rc
                 : audit_organization(x, had == 1 ? "organization_changed" : "organization_created",
                                      id);
    return rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_ORGANIZATION " WHERE o.id = ?", id);
}

/* It also deletes the factors that are limited to the organization, which may be a user's only ones. */
COMMAND(organization_delete, IN_CLUSTER, IRREVERSIBLE,
        .asked = {ASKED(organization_delete, organization, delete, AT_TEXT(organization_id))});

int fsm_organization_delete(struct fsm_ctx *x, const struct organization_delete *b)
{
    static const struct {
        const char *what, *sql;
    } uses[] = {
        {"role", "SELECT 1 FROM node_role_assignments WHERE organization_id = ?"
                 " AND status <> 'removed' LIMIT 1"},
        {"pool", "SELECT 1 FROM egress_pools WHERE organization_id = ? LIMIT 1"},
        {"intent", "SELECT 1 FROM cluster_route_intents WHERE organization_id = ? LIMIT 1"},
        {"resource", "SELECT 1 FROM organization_resources WHERE organization_id = ? LIMIT 1"},
    };
    char id[ORGANIZATION_MAX_BYTES + 1];
    copy_id(b->organization_id, id);
    int rc = exists(x, id);
    if (rc != 1) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(organization_not_found, id),
                                   "there is no organization %s: see `rap organization list`", id);
    }
    for (size_t i = 0; i < ARRAY_SIZE(uses); i++) {
        struct db_stmt *st = db_prepare(x->db, uses[i].sql);
        db_bind_text(st, id);
        rc = fsm_exists(st);
        if (rc != 0) {
            return rc < 0 ? rc
                          : fsm_refuse(x, -ERR_CONFLICT,
                                       WHY(organization_not_empty, id, uses[i].what, uses[i].what),
                                       "organization %s still has a %s: see `rap %s list`", id,
                                       uses[i].what, i == 0 ? "node role" : uses[i].what);
        }
    }
    rc = fsm_held(x, "organization", id, id);
    rc = rc != 0 ? rc : fsm_doc_put(x, FSM_SQL_ORGANIZATION " WHERE o.id = ?", id);
    rc = rc != 0 ? rc : audit_organization(x, "organization_deleted", id);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        return fsm_mfa_guarded_delete(x, OBJECT_ORGANIZATION, id, "organization_deleted");
    }
    if (rc == 0) {
        struct db_stmt *st = db_prepare(x->db, "DELETE FROM organizations WHERE id = ?");
        db_bind_text(st, id);
        rc = db_run(st);
    }
    return rc;
}

/* --- what is told of them --- */

ROWS(organizations,
     .find = {.noun = "organization",
              .reason = "organization_not_found",
              .list = "rap organization list",
              .by_id = "SELECT id FROM organizations WHERE id = ?",
              .by_name = "SELECT id FROM organizations WHERE id = ?",
              .by_range = "SELECT id FROM organizations WHERE id >= ? AND id < ? LIMIT 2",
              .names = "SELECT id AS name FROM organizations"},
     .list = &query_named_list, .query = {{.all = FSM_SQL_ORGANIZATION}});
