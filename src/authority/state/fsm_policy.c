/* The effects of ordinary commands on access policy as code (decision 0152). */
#include "authority/state/command.h"
#include "wire/policy/plan.h"

int fsm_count_for_limit(struct fsm_ctx *x, const char *sql, int64_t limit, int64_t *ret)
{
    const int64_t total_changes = sqlite3_total_changes64(db_handle(x->db));
    struct fsm_count *last = x->last_count;
    if (last != NULL && last->sql == sql &&
        last->rows + total_changes - last->total_changes < limit) {
        *ret = last->rows;
        return 1;
    }
    const int rc = fsm_one_int(db_prepare(x->db, sql), ret);
    if (rc == 1 && last != NULL) {
        *last = (struct fsm_count){sql, *ret, total_changes};
    }
    return rc;
}

int fsm_policy_revision_advance(struct fsm_ctx *x)
{
    return db_run(fsm_select(x->db,
                             "INSERT INTO policy_revisions (cluster_id, revision) VALUES (?, 1)"
                             " ON CONFLICT (cluster_id) DO UPDATE SET revision = revision + 1",
                             x->cluster_id));
}

/* A subnet is also addressed as its resource and as its pool. */
static int warn_if_owned(struct fsm_ctx *x, enum policy_kind kind, const struct uuid *object_id)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT kind, name, policy FROM policy_objects WHERE (object_id = ?2 AND (kind = ?1 OR"
        " (kind = 'network' AND ?1 = 'resource'))) OR (?1 = 'pool' AND kind = 'network' AND"
        " object_id IN (SELECT id FROM organization_resources WHERE egress_pool_id = ?2))",
        policy_schema_of(kind)->noun);
    db_bind_text(st, fsm_id(object_id, id));
    const int rc = db_step(st);
    if (rc == 1) {
        fsm_warn(x,
                 "%s %s belongs to policy %s; make the same change in the policy files, or "
                 "`rap apply` reports a conflict",
                 db_col_text(st, "kind"), db_col_text(st, "name"), db_col_text(st, "policy"));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int fsm_policy_note_command(struct fsm_ctx *x, const void *body)
{
    const struct method *m = command_of(x->cmd->kind)->asked[0].method;
    const struct msg_desc *d = cmd_body_desc(x->cmd->kind);
    enum policy_kind kind = POLICY_USER;
    if (x->v->level >= LEVEL_STEP_DIGESTS && m == METHOD(organization, delete)) {
        /* It removes roles and grants, which the next step of a plan would record as its own work. */
        return fsm_policy_revision_advance(x);
    }
    if (x->v->level < LEVEL_POLICY_AS_CODE || m == NULL ||
        (m != METHOD(user, remove) && policy_method_find(blob_str(m->name), &kind) == NULL)) {
        return 0;
    }
    int rc = fsm_policy_revision_advance(x);
    /* The policies of the platform are hidden from tenants. */
    for (size_t i = 0; rc == 0 && !x->person.tenant_view && i < d->count; i++) {
        if (d->fields[i].type == MSG_ID) {
            rc = warn_if_owned(x, kind, command_field(d, i, body));
        }
    }
    return rc;
}
