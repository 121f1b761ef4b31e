#include "authority/nouns/identity/device_approval.h"

#include "authority/nouns/membership/computer.h"
#include "authority/state/command.h"

#define APPROVAL "SELECT id, name, approved_at FROM nodes"
#define NODE_OF_NAME                                                                                  \
    "SELECT id FROM nodes WHERE enrollment_status = 'enrolled' AND (name = ?1 OR"                     \
    " device_id IN (SELECT d.id FROM admin_users u JOIN admin_devices d ON d.user_id = u.id WHERE"    \
    " u.login = " BEFORE_SLASH " AND d.name = " AFTER_SLASH ")) LIMIT 2"

/* As nodes, but a client node is also found as USER/HOST, and `rap node list` would not show it. */
static ROWS(approvable_nodes,
            .find = {.noun = "node",
                     .reason = "node_not_found",
                     .list = "rap device list",
                     QUERY_IDS("nodes", "id"),
                     .by_name = NODE_OF_NAME,
                     .hosts = true},
            .said = {.by_name = NODE_OF_NAME, .by_part = PART_OF("nodes", "id"), .hosts = true},
            .query = {{.all = APPROVAL}});

int device_is_approved(struct db *db, unsigned level, const char *node_id)
{
    if (level < LEVEL_PRESENCE) {
        return 0;
    }
    return fsm_exists(
        fsm_select(db, APPROVAL " WHERE id = ? AND approved_at IS NOT NULL", node_id));
}

static int set_approval(struct fsm_ctx *x, const struct fsm_node *n, bool approved,
                        struct blob reason)
{
    const struct fsm_audit a = {.event = approved ? "device_approved" : "device_unapproved",
                                .subject_type = "node",
                                .subject_id = n->id};
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE nodes SET approved_at = iif(?2, ?3, NULL) WHERE id = ?1", n->id);
    db_bind_int(st, approved);
    db_bind_int(st, x->now_ms);
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "name", n->name);
    fsm_json_text(&j, "fingerprint", n->fingerprint);
    if (reason.len > 0) {
        fsm_json_str(&j, "reason", reason);
    }
    int rc;
    if ((rc = db_run(st)) == 0 && (rc = fsm_computer_describe(x, n->id, &j)) == 0) {
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    return rc;
}

int fsm_device_approval_end(struct fsm_ctx *x, const struct fsm_node *n, struct blob reason)
{
    const int approved = device_is_approved(x->db, x->v->level, n->id);
    return approved == 1 ? set_approval(x, n, false, reason) : approved;
}

/* A refusal does not show the node's fingerprint, which must come from the computer itself. */
static int check_approvable(struct fsm_ctx *x, const struct fsm_node *n, struct blob typed)
{
    char digits[TEXT_FINGERPRINT_MAX];
    if (!n->enrolled) {
        return fsm_refuse(x, -ERR_REVOKED, WHY(node_revoked, n->name),
                          "node %s is revoked and must join again", n->name);
    }
    if (n->authority[0] != '\0') {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(authority_not_approvable),
                          "node %s is an authority and cannot be approved, because browsers "
                          "connect through it; use another node as the jump host",
                          n->name);
    }
    if (!text_fingerprint(typed, digits)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(device_fingerprint_invalid),
                          "the fingerprint must be the first 16 to 64 hex digits that `rap status` "
                          "prints on the computer");
    }
    if (strncmp(n->fingerprint, digits, strlen(digits)) != 0) {
        return fsm_refuse(x, -ERR_FINGERPRINT, WHY_NEW(device_fingerprint_mismatch),
                          "node %s has a different fingerprint; run `rap status` on the computer "
                          "again, and do not approve the node if the fingerprint was correct",
                          n->name);
    }
    return 0;
}

COMMAND(device_approve, IN_CLUSTER, WIDENS_IF(approved), TAKES_AWAY_UNLESS(approved),
        .about_people = true,
        .asked = {ASKED(device_approve, device, approve, AT(node_id, approvable_nodes),
                        IS(approved, 1), TEXT(fingerprint, "fingerprint"), TEXT(reason, "reason")),
                  ASKED(device_approve, device, unapprove, AT(node_id, approvable_nodes),
                        IS(approved, 0), IS_TEXT(fingerprint, ""), TEXT(reason, "reason"))});

/* The review of leases closes the sessions that needed the approval. */
int fsm_device_approve(struct fsm_ctx *x, const struct device_approve *b)
{
    struct fsm_node n;
    int rc;
    if ((rc = fsm_node_get(x, &b->node_id, &n)) != 0 ||
        (b->approved && (rc = check_approvable(x, &n, b->fingerprint)) != 0) ||
        (rc = device_is_approved(x->db, x->v->level, n.id)) < 0) {
        return rc;
    }
    if ((rc == 1) == b->approved) {
        return fsm_refuse(x, -ERR_DECIDED, WHY_NEW(device_approval_unchanged), "node %s is %s",
                          n.name, b->approved ? "already approved" : "not approved");
    }
    if ((rc = set_approval(x, &n, b->approved, b->reason)) != 0) {
        return rc;
    }
    return fsm_doc_put(x, APPROVAL " WHERE id = ?", n.id);
}
