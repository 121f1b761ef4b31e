#include "authority/nouns/identity/accreditation.h"

#include "authority/nouns/identity/device.h"
#include "authority/state/privileges.h"

/* clang-format off */
/* The stored name of privilege p, such as auditor, reviewer or organization_admin@acme. */
#define PRIVILEGE_NAME "p.role || iif(p.organization_id = '', '', '@' || p.organization_id)"
#define IS_ACCREDITED "d.accredited_at IS NOT NULL AND d.trust_state <> 'revoked'"
#define RECORD_PRIVILEGES(condition)                                                                                 \
    "UPDATE admin_devices AS d SET accredited_privileges = (SELECT json_group_array(name) FROM (SELECT "             \
    PRIVILEGE_NAME " AS name FROM " PRIVILEGES_OF("d.user_id") " p WHERE " condition " ORDER BY 1)) WHERE d.id = ?"
/* An administrator of the cluster gains nothing as a reviewer or as an organization's administrator. */
#define OUTGROWN_DEVICES                                                                                             \
    "SELECT d.id FROM admin_devices d WHERE " IS_ACCREDITED " AND EXISTS (SELECT 1 FROM "                            \
    PRIVILEGES_OF("d.user_id") " p WHERE NOT EXISTS (SELECT 1 FROM json_each(d.accredited_privileges) WHERE"         \
    " value = " PRIVILEGE_NAME " OR (value IN ('owner', 'platform_admin', 'cluster_admin') AND p.role IN ('"         \
    PRIVILEGE_REVIEWER "', 'organization_admin')))) ORDER BY d.id"
/* clang-format on */

int accreditation_record_privileges(struct fsm_ctx *x, const char *device_id)
{
    if (x->v->level < LEVEL_ACCREDITED_PRIVILEGES) {
        return 0;
    }
    return db_run(fsm_select(x->db, RECORD_PRIVILEGES("1"), device_id));
}

static int end_outgrown_accreditations(struct fsm_ctx *x)
{
    struct node_ids devices = {0};
    int rc = node_ids_read(db_prepare(x->db, OUTGROWN_DEVICES), "id", &devices);
    for (size_t i = 0; rc == 0 && i < devices.count; i++) {
        rc = db_run(fsm_select(x->db,
                               "UPDATE admin_devices SET accredited_at = NULL, known_networks ="
                               " NULL, accredited_privileges = NULL WHERE id = ?",
                               devices.id[i]));
        if (rc == 0) {
            rc = fsm_device_audit(x, "device_accreditation_ended", devices.id[i], blob_of(NULL, 0));
        }
    }
    node_ids_fini(&devices);
    return rc;
}

static int changes_privileges(void *data, const struct told_row *row, const struct told_row *other)
{
    (void)data;
    return told_is_of(row, "admin_role_bindings") || told_is_of(row, "team_members") ||
           told_differs(row, other, "access_grants", " reviewers_team_id ");
}

int accreditations_reconcile(struct fsm_ctx *x, struct told_mark since)
{
    return x->v->level >= LEVEL_ACCREDITED_PRIVILEGES &&
                   told_each_change(x->f, since, changes_privileges, NULL) == 1
               ? end_outgrown_accreditations(x)
               : 0;
}

/* An organization's administrator could accredit any device of a member. The state does not say who did, so the accreditation of a
 * member covers no privilege outside the member's organizations. */
int accreditations_upgrade(struct fsm_ctx *x)
{
    int rc = fsm_each(
        x, db_prepare(x->db, "SELECT d.id FROM admin_devices d WHERE " IS_ACCREDITED " ORDER BY 1"),
        RECORD_PRIVILEGES("p.organization_id <> '' OR NOT EXISTS (SELECT 1 FROM admin_role_bindings"
                          " WHERE user_id = d.user_id AND organization_id <> '')"));
    return rc != 0 ? rc : end_outgrown_accreditations(x);
}
