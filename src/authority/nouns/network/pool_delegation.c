/* `rap pool set`: a pool's organization, its title, and the address ranges that delegate it (access/self_service.h). */
#include "authority/nouns/access/self_service.h"
#include "authority/nouns/identity/organization.h"
#include "authority/nouns/network/pool.h"
#include "authority/state/command.h"
#include "wire/target_ranges.h"

#define NONE "none"

struct pool_settings {
    char name[NAME_MAX_BYTES + 1];
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char targets[POOL_TARGETS_MAX_BYTES + 1];
    char title[POOL_TITLE_MAX_BYTES + 1];
};

/* Returns 1 if the pool exists. */
static int read_settings(struct db *db, const char *id, struct pool_settings *ret)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT name, organization_id, targets, title FROM egress_pools WHERE id = ?", id);
    const int rc = db_step(st);
    *ret = (struct pool_settings){.name = ""};
    if (rc == 1) {
        text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(st, "name")));
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "organization_id")));
        text_copy(ret->targets, sizeof ret->targets, blob_str(db_col_text(st, "targets")));
        text_copy(ret->title, sizeof ret->title, blob_str(db_col_text(st, "title")));
    }
    db_done(st);
    return rc;
}

static int parse_targets(struct mp_list list, char ret[POOL_TARGETS_MAX_BYTES + 1],
                         struct errmsg *em)
{
    struct mp_reader r;
    int rc = 0;
    AUTO_BUF(text, (size_t)2 * POOL_TARGETS_MAX_BYTES);
    mp_reader_init(&r, list.raw);
    for (uint32_t i = 0; rc == 0 && i < list.count; i++) {
        const struct blob item = mp_get_str(&r, CMD_BODY_MAX);
        if (list.count > 1 || !blob_equal(item, blob_str(NONE))) {
            rc = target_ranges_add(item, &text, em);
        }
    }
    if (rc == 0) {
        text_copy(ret, POOL_TARGETS_MAX_BYTES + 1, buf_blob(&text));
    }
    return rc;
}

/* Applies the command to the settings. Neither a delegation nor a title passes to another organization. */
static int change_settings(const struct pool_set *b, struct pool_settings *s, struct errmsg *em)
{
    if (b->organization_id.len > 0 && !blob_equal(b->organization_id, blob_str(s->organization))) {
        if (s->organization[0] != '\0') {
            s->title[0] = '\0';
        }
        text_copy(s->organization, sizeof s->organization, b->organization_id);
        s->targets[0] = '\0';
    }
    if (b->title.len > 0) {
        text_copy(s->title, sizeof s->title,
                  blob_equal(b->title, blob_str(NONE)) ? blob_str("") : b->title);
    }
    return b->targets.count == 0 ? 0 : parse_targets(b->targets, s->targets, em);
}

static int change_widens(struct db *db, const void *body, bool *ret)
{
    const struct pool_set *b = body;
    struct errmsg em = ERRMSG_INIT;
    struct pool_settings old;
    char id[UUID_TEXT_MAX];
    const int rc = read_settings(db, fsm_id(&b->pool_id, id), &old);
    if (rc < 0) {
        return rc;
    }
    struct pool_settings next = old;
    *ret = change_settings(b, &next, &em) == 0 &&
           (strcmp(old.organization, next.organization) != 0 ||
            !target_ranges_cover(blob_str(old.targets), blob_str(next.targets)));
    return 0;
}

static int check_not_of_subnet(struct fsm_ctx *x, const char *id, const char *name)
{
    const int rc = fsm_exists(fsm_select(x->db,
                                         "SELECT 1 FROM vpn_connections v JOIN"
                                         " organization_resources r ON r.id = v.id WHERE"
                                         " r.egress_pool_id = ?",
                                         id));
    if (rc != 1) {
        return rc;
    }
    return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(pool_belongs_to_subnet),
                      "pool %s holds the routers of a subnet, so only its title can change; run "
                      "`rap pool create` to create a separate pool",
                      name);
}

static int check_new_owner(struct fsm_ctx *x, const char *id, const struct pool_settings *next)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT 'resource ' || name AS object FROM organization_resources WHERE egress_pool_id = ?1"
        " AND organization_id <> ?2 UNION ALL SELECT 'intent ' || name FROM cluster_route_intents"
        " WHERE destination_kind = 'pool' AND destination_ref = ?1 ORDER BY 1 LIMIT 1",
        id);
    db_bind_text(st, next->organization);
    int rc = db_step(st);
    if (rc == 1) {
        rc = fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(pool_used_by_others),
                        "cannot assign pool %s to organization %s: %s uses the pool; run `rap pool "
                        "create` to create a separate pool with the same nodes",
                        next->name, next->organization, db_col_text(st, "object"));
    }
    db_done(st);
    return rc != 0 ? rc : fsm_organization_require(x, next->organization);
}

static int check_change(struct fsm_ctx *x, const char *id, const struct pool_settings *old,
                        const struct pool_settings *next)
{
    const bool new_owner = strcmp(old->organization, next->organization) != 0;
    if (next->targets[0] != '\0' && next->organization[0] == '\0') {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(pool_organization_required),
                          "pool %s belongs to no organization; specify --org to delegate the pool",
                          next->name);
    }
    const int rc = new_owner || next->targets[0] != '\0' ? check_not_of_subnet(x, id, next->name)
                                                         : 0;
    return rc != 0 || !new_owner ? rc : check_new_owner(x, id, next);
}

static int store_settings(struct fsm_ctx *x, const char *id, const struct pool_settings *s)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE egress_pools SET organization_id = nullif(?2, ''),"
        " targets = nullif(?3, ''), title = nullif(?4, '') WHERE id = ?1",
        id);
    db_bind_text(st, s->organization);
    db_bind_text(st, s->targets);
    db_bind_text(st, s->title);
    return db_run(st);
}

static int audit_change(struct fsm_ctx *x, const char *id, const struct pool_settings *s)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "name", s->name);
    fsm_json_text(&j, "targets", s->targets);
    fsm_json_text(&j, "title", s->title);
    const struct fsm_audit a = {.event = "egress_pool_changed",
                                .subject_type = "pool",
                                .subject_id = id,
                                .organization_id = s->organization[0] == '\0' ? NULL
                                                                              : s->organization};
    const int rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

COMMAND(pool_set, IN_CLUSTER, WIDENS_WHEN(change_widens),
        .asked = {ASKED(pool_set, pool, set, AT(pool_id, pools),
                        TEXT(organization_id, "organization_id"), LIST(targets, "targets"),
                        TEXT(title, "title"))});

int fsm_pool_set(struct fsm_ctx *x, const struct pool_set *b)
{
    struct errmsg em = ERRMSG_INIT;
    struct pool_settings old;
    char id[UUID_TEXT_MAX];
    int rc = read_settings(x->db, fsm_id(&b->pool_id, id), &old);
    if (rc != 1) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(pool_not_found, id),
                                   "there is no pool %s: see `rap pool list`", id);
    }
    struct pool_settings next = old;
    rc = change_settings(b, &next, &em);
    if (rc != 0) {
        return fsm_refuse(x, rc, WHY_NEW(pool_targets_invalid), "%s", em.text);
    }
    rc = check_change(x, id, &old, &next);
    if (rc == 0) {
        rc = store_settings(x, id, &next);
    }
    if (rc == 0) {
        rc = audit_change(x, id, &next);
    }
    if (rc == 0 && !target_ranges_cover(blob_str(next.targets), blob_str(old.targets))) {
        rc = self_service_end_leases_outside(x, id, blob_str(next.targets));
    }
    return rc != 0 ? rc : fsm_pool_put(x, id);
}
