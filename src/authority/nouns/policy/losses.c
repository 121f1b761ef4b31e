/* Finds what a plan removes although policy files do not describe it, so that reverting the files cannot restore it. The
 * states before and after the plan are compared, which covers every cascade that reaches one of these tables. */
#include "authority/nouns/policy/access.h"

#include "authority/nouns/membership/role.h"
#include "authority/nouns/access/requests/access_request.h"
#include "pki/policy_digest.h"

#define LOSSES_MAX 500

/* Both statements have the column `key` and are sorted by it. `before` also has `text`. */
struct loss_kind {
    const char *before;
    const char *after; /* NULL: the same statement */
};

/* clang-format off */
#define MEMBERSHIPS(origin, condition)                                                                               \
    "SELECT m.team_id || m.user_id AS key, 'the membership of user ' || u.login || ' in team ' || t.name || '" origin \
    "' AS text FROM team_members m JOIN teams t ON t.id = m.team_id JOIN admin_users u ON u.id = m.user_id"           \
    " WHERE " condition " ORDER BY 1"
#define MEMBER_KEYS(table) "SELECT team_id || user_id AS key FROM " table
#define NODE_ROLES(prefix, condition)                                                                                \
    "SELECT a.id AS key, '" prefix " role ' || a.role || coalesce('@' || a.organization_id, '') || ' on node ' ||"    \
    " n.name AS text FROM node_role_assignments a JOIN nodes n ON n.id = a.node_id WHERE a.status <> 'removed' AND "  \
    condition " ORDER BY 1"
#define IS_UNOWNED(id) id " NOT IN (SELECT object_id FROM policy_objects)"

static const struct loss_kind loss_kinds[] = {
    {.before = MEMBERSHIPS("", "NOT m.by_idp AND " IS_UNOWNED("t.id")),
     .after = MEMBER_KEYS("team_members") " UNION " MEMBER_KEYS("policy_former_members") " ORDER BY 1"},
    {.before = MEMBERSHIPS(" from the identity provider", "m.by_idp")},
    {.before = "SELECT id AS key, 'the ' || status || ' access request of ' || login || ' for ' || resource_name AS text"
               " FROM access_requests WHERE " SQL_REQUEST_IS_OPEN " ORDER BY 1"},
    {.before = "SELECT id AS key, 'grant ' || coalesce(name, id) || ', which belongs to no policy' AS text"
               " FROM access_grants WHERE parent_grant_id IS NULL AND " IS_UNOWNED("id") " ORDER BY 1",
     .after = "SELECT id AS key FROM access_grants ORDER BY 1"},
    {.before = "SELECT v.id AS key, 'the disabled state of network ' || r.name AS text FROM vpn_connections v"
               " JOIN organization_resources r ON r.id = v.id WHERE v.desired_state = 'disabled' ORDER BY 1"},
    {.before = NODE_ROLES("the disabled state of", "a.disabled_reason = 'administrator' AND " ROLE_STANDS_ALONE)},
    {.before = "SELECT a.id AS key, 'the enablement of ' || upper(substr(a.role, 1, 3)) || ' desktops on node ' || n.name"
               " AS text FROM node_role_assignments a JOIN nodes n ON n.id = a.node_id WHERE a.status <> 'removed' AND"
               " a.role IN (" DESKTOP_ADAPTERS_SQL ") AND a.organization_id IS NULL ORDER BY 1"},
    /* A role that was assigned for an organization below LEVEL_30 is not restricted to it. */
    {.before = NODE_ROLES("the cluster-wide effect of",
                          "a.organization_id <> '' AND a.policy IS NOT '" ROLE_POLICY_RESTRICTED "'")},
    {.before = "SELECT m.subject_id || m.kind AS key, 'the mute of alert ' || m.kind || ' for ' || o.name AS text"
               " FROM alert_mutes m JOIN (SELECT id, name FROM organization_resources UNION ALL SELECT id, name FROM"
               " egress_pools UNION ALL SELECT id, name FROM teams) o ON o.id = m.subject_id ORDER BY 1"},
};
/* clang-format on */

/* Takes over both statements. *count also counts the losses beyond the limit. */
static int put_missing_rows(struct db_stmt *before, struct db_stmt *after, struct mp_writer *w,
                            uint32_t *count)
{
    int more = db_step(after);
    int rc;
    while ((rc = db_step(before)) == 1) {
        const char *key = db_col_text(before, "key");
        while (more == 1 && strcmp(db_col_text(after, "key"), key) < 0) {
            more = db_step(after);
        }
        const bool kept = more == 1 && strcmp(db_col_text(after, "key"), key) == 0;
        if (!kept && ++*count <= LOSSES_MAX) {
            mp_put_str(w, db_col_text(before, "text"));
        }
    }
    db_done(before);
    db_done(after);
    return more < 0 ? more : rc;
}

/* The state stores a digest and not the applied settings, so the result covers the object as a whole. */
static bool loses_manual_changes(const struct policy_object *o, const struct policy_objects *after)
{
    uint8_t found[PKI_HASH_BYTES];
    uint8_t left[PKI_HASH_BYTES];
    if (o->owner == NULL || o->deleted || policy_digest_is_unfinished(o->applied) ||
        policy_object_is_as_applied(o)) {
        return false;
    }
    policy_object_digest(o, found);
    const struct policy_object *same = policy_objects_find(after, o->kind, o->name);
    if (same == NULL || same->deleted) {
        return true;
    }
    policy_object_digest(same, left);
    return memcmp(found, left, sizeof found) != 0;
}

static void put_manual_changes(const struct access_state *before, const struct access_state *after,
                               struct mp_writer *w, uint32_t *count)
{
    for (size_t i = 0; i < before->objects.count; i++) {
        const struct policy_object *o = &before->objects.items[i];
        if (loses_manual_changes(o, &after->objects) && ++*count <= LOSSES_MAX) {
            char *text = xasprintf("the changes to %s %s that were made outside the policy",
                                   policy_schema_of(o->kind)->noun, o->name);
            mp_put_str(w, text);
            free(text);
        }
    }
}

int policy_put_losses(const struct access_state *before, const struct access_state *after,
                      struct mp_writer *w)
{
    const size_t at = mp_list_begin(w);
    uint32_t count = 0;
    int rc = 0;
    if (before == NULL) {
        mp_list_end(w, at, 0);
        return 0;
    }
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(loss_kinds); i++) {
        const struct loss_kind *kind = &loss_kinds[i];
        rc = put_missing_rows(
            db_prepare(before->x->db, kind->before),
            db_prepare(after->x->db, kind->after != NULL ? kind->after : kind->before), w, &count);
    }
    if (rc == 0) {
        put_manual_changes(before, after, w, &count);
    }
    if (count > LOSSES_MAX) {
        char rest[64];
        (void)snprintf(rest, sizeof rest, "%u more items beyond the limit of a preview",
                       count - LOSSES_MAX);
        mp_put_str(w, rest);
        count = LOSSES_MAX + 1;
    }
    mp_list_end(w, at, count);
    return rc;
}
