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
