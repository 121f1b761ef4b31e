/* Which commands need step-up authentication: those whose effect (command.h) widens access or cannot be undone. */
#include "authority/state/step_up.h"

#include "authority/state/command.h"

bool step_up_applies_to_kind(unsigned level, uint64_t kind)
{
    if (cmd_kind_name(kind) == NULL) {
        return false;
    }
    if (level < LEVEL_STEP_UP_BY_EFFECT) {
        return step_up_rule_29(kind)->is != WHEN_NEVER;
    }
    switch (command_of(kind)->effect.is) {
        case EFFECT_IS_INTERNAL:
        case EFFECT_IS_NEUTRAL:
        case EFFECT_IS_NARROWING:
            return false;
        case EFFECT_IS_WIDENING:
        case EFFECT_IS_IRREVERSIBLE:
            break;
    }
    return true;
}

int step_up_applies(struct db *db, unsigned level, uint64_t kind, const void *body, bool *ret)
{
    if (!step_up_applies_to_kind(level, kind)) {
        *ret = false;
        return 0;
    }
    if (level < LEVEL_STEP_UP_BY_EFFECT) {
        *ret = command_when(step_up_rule_29(kind), kind, body);
        return 0;
    }
    const struct effect *effect = &command_of(kind)->effect;
    if (effect->widens != NULL) {
        return effect->widens(db, body, ret);
    }
    *ret = command_when(&effect->when, kind, body);
    return 0;
}

int step_up_needs_presence(struct db *db, uint64_t kind, const void *body, const char *user_id,
                           bool *ret)
{
    const struct command *command = command_of(kind);
    char id[UUID_TEXT_MAX];
    if (command->presence_if_own == NULL) {
        *ret = command->needs_presence;
        return 0;
    }
    command_named_text(kind, command->presence_if_own, body, id, sizeof id);
    struct db_stmt *st = fsm_select(
        db, "SELECT 1 WHERE ?1 = ?2 OR ?2 = (SELECT user_id FROM admin_devices WHERE id = ?1)", id);
    db_bind_text(st, user_id);
    const int rc = fsm_exists(st);
    if (rc < 0) {
        return rc;
    }
    *ret = rc == 1;
    return 0;
}

/* Two kinds of user cannot prove presence until they have enrolled: users of a provider that never asks for a second login, and
 * users whose password has no authenticator app. For both, a recent act of an administrator stands in (decision 0353). */
static int enrolment_rule_get(struct db *db, const char *user_id, const struct device_trust *trust,
                              enum step_up_rule *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT kind = 'password' AND sealed IS NULL AS is_bare FROM admin_factors WHERE"
        " user_id = ? AND kind IN ('passkey', 'password') ORDER BY 1 LIMIT 1",
        user_id);
    const int rc = db_step(st);
    const bool has_only_bare_password = rc == 1 && db_col_int(st, "is_bare") != 0;
    db_done(st);
    if (rc < 0) {
        return rc;
    }
    if (rc == 0 && trust->newly_accredited) {
        *ret = STEP_UP_WAIVED;
    } else if (has_only_bare_password && trust->may_enroll) {
        *ret = STEP_UP_FACTOR;
    } else {
        *ret = STEP_UP_PRESENCE;
    }
    return 0;
}

int step_up_rule_get(struct db *db, unsigned level, const struct step_up_request *request,
                     struct mfa_status *ret_mfa, enum step_up_rule *ret)
{
    struct device_trust trust;
    int rc;
    if ((rc = mfa_status_get(db, level, request->user_id, ret_mfa)) != 0 ||
        (rc = device_trust_get(db, level, &request->device, ret_mfa->required, &trust)) != 0) {
        return rc;
    }
    if (ret_mfa->missing && trust.may_enroll && request->enrolls_factor) {
        *ret = STEP_UP_FIRST_FACTOR;
    } else if (!ret_mfa->confirms || !request->needs_presence) {
        *ret = trust.waives_step_up ? STEP_UP_WAIVED : STEP_UP_FACTOR;
    } else if (ret_mfa->has_factor && request->enrolls_factor) {
        return enrolment_rule_get(db, request->user_id, &trust, ret);
    } else {
        *ret = STEP_UP_PRESENCE;
    }
    return 0;
}
