/* The cluster's MFA policy, and what it means for one user. nouns/identity/mfa.c changes the policy. */
#include "authority/state/fsm_impl.h"
#include "authority/state/privileges.h"
#include "authority/state/step_up.h"
#include "wire/right.h"

bool mfa_policy_parse(struct blob name, enum mfa_policy *ret)
{
    static const char *const names[] = {
        [MFA_OPTIONAL] = "optional", [MFA_PRIVILEGED] = "privileged", [MFA_REQUIRED] = "required"};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (blob_equal(name, blob_str(names[i]))) {
            *ret = (enum mfa_policy)i;
            return true;
        }
    }
    return false;
}

static bool policy_covers(enum mfa_policy policy, enum method_right role)
{
    switch (role) {
        case RIGHT_OWNER:
        case RIGHT_PLATFORM_ADMIN:
            return policy != MFA_OPTIONAL;
        case RIGHT_CLUSTER_ADMIN:
        case RIGHT_RECOVERY_ADMIN:
        case RIGHT_AUDITOR:
        case RIGHT_RECORDING_VIEWER:
        case RIGHT_ORGANIZATION_ADMIN:
            return policy == MFA_REQUIRED;
        case RIGHT_ORGANIZATION_USER:
        case RIGHT_SELF:
            return false;
    }
    return true;
}

static int is_required(struct db *db, unsigned level, const char *user_id, bool *ret)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT p.role, coalesce(c.mfa_policy, 'optional') AS policy"
                                    " FROM clusters c, " PRIVILEGES_OF("?1") " p",
                                    user_id);
    bool required = false;
    int rc;
    while ((rc = db_step(st)) == 1) {
        enum mfa_policy policy = MFA_REQUIRED;
        enum method_right role = RIGHT_OWNER;
        /* A name that does not parse leaves the strictest value. */
        (void)mfa_policy_parse(blob_str(db_col_text(st, "policy")), &policy);
        (void)right_parse(blob_str(db_col_text(st, "role")), &role);
        const bool covered = strcmp(db_col_text(st, "role"), PRIVILEGE_REVIEWER) == 0
                                 ? level >= LEVEL_PRIVILEGED_REVIEWERS && policy == MFA_REQUIRED
                                 : policy_covers(policy, role);
        required = required || covered;
    }
    db_done(st);
    *ret = required;
    return rc;
}

int mfa_status_get(struct db *db, unsigned level, const char *user_id, struct mfa_status *ret)
{
    struct mfa_status status = {.required = false};
    char factor[32];
    if (level < LEVEL_MFA_POLICY) {
        *ret = status;
        return 0;
    }
    int rc = is_required(db, level, user_id, &status.required);
    if (rc != 0) {
        return rc;
    }
    rc = level < LEVEL_PRESENCE
             ? 0
             : fsm_exists(fsm_select(db, "SELECT 1 WHERE " HOLDS_CONFIRM_GRANT("?1"), user_id));
    if (rc < 0) {
        return rc;
    }
    status.confirms = rc == 1;
    status.required = status.required || status.confirms;
    rc = fsm_one_text(fsm_select(db, "SELECT coalesce(" MFA_FACTOR_OF("?1") ", '')", user_id),
                      factor, sizeof factor);
    if (rc < 0) {
        return rc;
    }
    status.has_factor = factor[0] != '\0' && strcmp(factor, "service-account") != 0;
    status.missing = status.required && factor[0] == '\0';
    *ret = status;
    return 0;
}

const char *mfa_required_by(const struct mfa_status *mfa)
{
    return mfa->confirms ? "a grant with --confirm" : "this cluster";
}
