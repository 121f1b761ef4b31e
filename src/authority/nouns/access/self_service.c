#include "authority/nouns/access/self_service.h"

#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/quota.h"
#include "authority/nouns/node_config/peers.h"
#include "authority/state/fsm_person.h"
#include "wire/target_ranges.h"

int self_service_applies(struct fsm_ctx *x, bool *ret)
{
    const int rc = x->v->level < LEVEL_SELF_SERVICE || x->person.id[0] == '\0'
                       ? 1
                       : fsm_person_has(x, RIGHT_CLUSTER_ADMIN, blob_of(NULL, 0));
    if (rc < 0) {
        return rc;
    }
    *ret = rc == 0;
    return 0;
}

int self_service_judge_pool(struct prepare *p, const struct uuid *pool_id)
{
    if (p->tenant.user_id == NULL || !uuid_is_nil(pool_id)) {
        return 0;
    }
    return errmsg_set(p->em, -ERR_DENIED,
                      "an organization administrator can create a resource only behind a delegated "
                      "pool; specify --pool with a pool from `rap pool list`");
}

/* A name with a dot or "--" could stand for another owner's resource (db.globex.rap, globex--db.apps.example.com) or for a host on the
 * internet. A name in the form of an id could stand for any resource. */
static int check_name(struct fsm_ctx *x, struct blob name)
{
    char text[NAME_MAX_BYTES + 1];
    struct uuid id;
    text_lower_copy(text, name);
    if (text_is_name(text, strlen(text)) && strstr(text, "--") == NULL &&
        uuid_parse(text, &id) != 0) {
        return 0;
    }
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(self_service_name_invalid),
                      "the name of a self-service resource must consist of a-z, 0-9 and single "
                      "hyphens, and must not have the form of an id");
}

static const char *forbidden_option(const struct resource_settings *s)
{
    if (!uuid_is_nil(&s->node_id)) {
        return "--node";
    }
    if (s->credential.len > 0) {
        return "--credential";
    }
    if (s->local_allowed) {
        return "--allow-local";
    }
    if (s->legacy_rdp_allowed) {
        return "--allow-legacy-rdp";
    }
    return blob_equal(s->protocol, blob_str("network")) ? "--protocol network" : NULL;
}

struct delegation {
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char targets[POOL_TARGETS_MAX_BYTES + 1];
};

/* Both texts are empty if the pool does not exist. */
static int read_delegation(struct fsm_ctx *x, const struct uuid *pool_id, struct delegation *ret)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        x->db, "SELECT organization_id, targets FROM egress_pools WHERE id = ?",
        fsm_id(pool_id, id));
    const int rc = db_step(st);
    *ret = (struct delegation){.organization = ""};
    if (rc == 1) {
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "organization_id")));
        text_copy(ret->targets, sizeof ret->targets, blob_str(db_col_text(st, "targets")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int check_settings(struct fsm_ctx *x, const struct resource_settings *s,
                          const struct delegation *pool, const char *organization)
{
    const char *option = forbidden_option(s);
    if (option != NULL) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(self_service_option_denied),
                          "a self-service resource cannot use %s; a cluster administrator can "
                          "create a separate resource with that option",
                          option);
    }
    if (pool->targets[0] == '\0' || strcmp(pool->organization, organization) != 0) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(pool_not_delegated),
                          "the pool is not delegated to organization %s; ask a cluster "
                          "administrator to run `rap pool set POOL --org %s --targets CIDR`",
                          organization, organization);
    }
    if (target_ranges_classify(blob_str(pool->targets), s->target) == TARGET_OUTSIDE) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(target_outside_pool_ranges),
                          "the target must be a host within the address ranges of the pool "
                          "(%.120s%s); specify --target HOST:PORT",
                          pool->targets, strlen(pool->targets) > 120 ? " ..." : "");
    }
    return 0;
}

int self_service_check_new(struct fsm_ctx *x, struct blob name, const struct resource_settings *s,
                           char organization[ORGANIZATION_MAX_BYTES + 1])
{
    struct delegation pool;
    int rc = read_delegation(x, &s->pool_id, &pool);
    if (rc != 0) {
        return rc;
    }
    if (organization[0] == '\0') {
        memcpy(organization, pool.organization, sizeof pool.organization);
    }
    rc = check_settings(x, s, &pool, organization);
    if (rc != 0) {
        return rc;
    }
    rc = check_name(x, name);
    return rc != 0 ? rc : quota_check_resource(x, organization);
}

int self_service_mark(struct fsm_ctx *x, const char *resource_id)
{
    return db_run(fsm_select(
        x->db, "UPDATE organization_resources SET self_service = 1 WHERE id = ?", resource_id));
}

int self_service_check_change(struct fsm_ctx *x, const char *resource_id,
                              const struct resource_settings *s)
{
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct delegation pool;
    bool restricted = false;
    if (x->v->level < LEVEL_SELF_SERVICE) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "SELECT organization_id FROM organization_resources WHERE id = ? AND self_service",
        resource_id);
    const int found = db_step(st);
    if (found == 1) {
        text_copy(organization, sizeof organization, blob_str(db_col_text(st, "organization_id")));
    }
    db_done(st);
    int rc = found < 0 ? found : self_service_applies(x, &restricted);
    if (rc != 0) {
        return rc;
    }
    if (found == 0 && restricted) {
        return fsm_refuse(x, -ERR_DENIED, WHY_NEW(resource_requires_cluster_admin),
                          "a cluster administrator created this resource, so only a cluster "
                          "administrator can change or delete it");
    }
    if (found == 0 || s == NULL) {
        return 0;
    }
    rc = read_delegation(x, &s->pool_id, &pool);
    return rc != 0 ? rc : check_settings(x, s, &pool, organization);
}

int self_service_check_delete(struct fsm_ctx *x, const char *resource_id)
{
    bool restricted = false;
    int rc = self_service_check_change(x, resource_id, NULL);
    if (rc == 0) {
        rc = self_service_applies(x, &restricted);
    }
    if (rc != 0 || !restricted) {
        return rc;
    }
    /* The general refusal names the intent, which may belong to the platform. */
    rc = fsm_exists(fsm_select(x->db,
                               "SELECT 1 FROM cluster_route_intents WHERE destination_kind ="
                               " 'resource' AND destination_ref = ?",
                               resource_id));
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(resource_has_intent),
                      "cannot delete the resource: a routing intent refers to it; ask a cluster "
                      "administrator to delete the intent");
}

static int end_leases_if_outside(struct fsm_ctx *x, const char *resource_id, struct blob targets)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT target_ref FROM organization_resources WHERE id = ?", resource_id);
    const int rc = db_step(st);
    const bool inside = rc == 1 &&
                        target_ranges_classify(targets, blob_str(db_col_text(st, "target_ref"))) ==
                            TARGET_INSIDE;
    db_done(st);
    if (rc < 0 || inside) {
        return rc < 0 ? rc : 0;
    }
    return fsm_leases_end(
        x,
        fsm_select(x->db, "SELECT id FROM service_channel_leases WHERE resource_id = ? ORDER BY id",
                   resource_id),
        "pool_targets_changed");
}

int self_service_end_leases_outside(struct fsm_ctx *x, const char *pool_id, struct blob targets)
{
    struct node_ids resources = {0};
    int rc = node_ids_read(fsm_select(x->db,
                                      "SELECT id FROM organization_resources WHERE egress_pool_id ="
                                      " ? AND self_service ORDER BY id",
                                      pool_id),
                           "id", &resources);
    for (size_t i = 0; rc == 0 && i < resources.count; i++) {
        rc = end_leases_if_outside(x, resources.id[i], targets);
    }
    node_ids_fini(&resources);
    return rc;
}

int self_service_end_leases_if_moved(struct fsm_ctx *x, const char *resource_id,
                                     const struct uuid *pool_id)
{
    char pool[UUID_TEXT_MAX];
    if (x->v->level < LEVEL_SELF_SERVICE) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT l.id FROM organization_resources r JOIN service_channel_leases l ON l.resource_id ="
        " r.id WHERE r.id = ? AND r.self_service AND r.egress_pool_id <> ? ORDER BY l.id",
        resource_id);
    db_bind_text(st, fsm_id(pool_id, pool));
    return fsm_leases_end(x, st, "resource_changed");
}
