/* Commands for emergencies: pin a node to a chosen release, and lift the block of a release. */
#include "authority/nouns/deployment/release.h"
#include "authority/nouns/deployment/release_check.h"
#include "authority/nouns/deployment/rollout.h"
#include "authority/nouns/membership/membership.h"
#include "authority/state/command.h"

static void node_scope(const char *node_id, char ret[ROLLOUT_SCOPE_MAX])
{
    (void)snprintf(ret, ROLLOUT_SCOPE_MAX, ROLLOUT_NODE_PREFIX "%s", node_id);
}

int fsm_release_pin_cancel(struct fsm_ctx *x, const char *node_id, const char *reason)
{
    char scope[ROLLOUT_SCOPE_MAX];
    node_scope(node_id, scope);
    return fsm_rollout_scope_cancel(x, scope, blob_str(reason));
}

static int check_pinnable(struct fsm_ctx *x, const struct fsm_node *n)
{
    int64_t others = 0;
    int rc = fsm_exists(fsm_select(
        x->db,
        "SELECT 1 FROM nodes WHERE id = ? AND device_id IS NULL AND enrollment_status = 'enrolled'",
        n->id));
    if (rc == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(node_not_upgradable),
                          "cannot pin node %s: it is revoked or belongs to a client device",
                          n->name);
    }
    if (rc == 1) {
        rc = fsm_one_int(
            fsm_select(x->db,
                       "SELECT count(*) FROM rollout_places p JOIN rollouts o ON o.id ="
                       " p.rollout_id WHERE p.ring = -1 AND p.kind = 'node' AND p.ref <> ? AND"
                       " o.status <> 'ended'",
                       n->id),
            &others);
    }
    if (rc < 0) {
        return rc;
    }
    if (others >= RELEASE_PINS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY_NEW(release_pin_limit_reached),
                          "cannot pin more than %d nodes to a release; make their group follow a "
                          "channel instead",
                          RELEASE_PINS_MAX);
    }
    return 0;
}

COMMAND(release_pin, IN_CLUSTER, WIDENS,
        .asked = {ASKED(release_pin, release, pin, AT(release_id, releases),
                        NAMED(node_id, "node", nodes))});

int fsm_release_pin(struct fsm_ctx *x, const struct release_pin *b)
{
    char release_id[UUID_TEXT_MAX], scope[ROLLOUT_SCOPE_MAX];
    struct rollout_record started;
    struct fsm_node n;
    int rc = fsm_node_get(x, &b->node_id, &n);
    if (rc == 0) {
        rc = check_pinnable(x, &n);
    }
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "INSERT INTO rollout_pins (node_id, cluster_id, pinned_at)"
                                    " VALUES (?, ?, ?) ON CONFLICT DO NOTHING",
                                    n.id);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    if (rc == 0) {
        rc = fsm_audit_simple(x, "node_pinned", "node", n.id, "name", blob_str(n.name));
    }
    node_scope(n.id, scope);
    if (rc == 0) {
        rc = fsm_rollout_begin_implied(x, scope, fsm_id(&b->release_id, release_id),
                                       &(struct rollout_start){.at_most = 1});
    }
    if (rc != 0) {
        return rc;
    }
    rc = rollout_scope_last(x->db, scope, &started);
    return rc < 0 ? rc : fsm_doc_put(x, FSM_SQL_SCOPED_ROLLOUT " WHERE o.id = ?", started.id);
}

COMMAND(release_unblock, IN_CLUSTER, WIDENS,
        .asked = {ASKED(release_unblock, release, unblock, AT(release_id, releases),
                        TEXT(reason, "reason"))});

int fsm_release_unblock(struct fsm_ctx *x, const struct release_unblock *b)
{
    /* The rollouts that the block halted stay halted, because only an administrator may continue them. */
    static const char *const steps[] = {
        "UPDATE releases SET blocked = 0 WHERE id = ?",
        "UPDATE rollouts SET detail = 'the release was blocked, and is unblocked again' WHERE"
        " release_id = ? AND status = 'halted'"};
    char id[UUID_TEXT_MAX];
    int rc = fsm_exists(fsm_select(x->db, "SELECT 1 FROM releases WHERE id = ? AND blocked",
                                   fsm_id(&b->release_id, id)));
    if (rc < 0) {
        return rc;
    }
    if (rc == 0) {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(release_not_blocked),
                          "the release is not blocked: see `rap release list`");
    }
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        rc = db_run(fsm_select(x->db, steps[i], id));
        if (rc != 0) {
            return rc;
        }
    }
    rc = fsm_audit_simple(x, "release_unblocked", "release", id, "reason", b->reason);
    return rc != 0 ? rc : fsm_release_answer(x, id);
}
