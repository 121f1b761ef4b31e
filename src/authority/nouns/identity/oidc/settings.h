/* How RAP asks an identity provider for a token, and which claims it reads. The type of a provider selects a preset. The row
 * holds the resulting values, so a later change of a preset needs a new level and leaves existing providers alone. */
#ifndef RAP_AUTHORITY_NOUN_IDP_SETTINGS_H
#define RAP_AUTHORITY_NOUN_IDP_SETTINGS_H

#include "authority/state/fsm_impl.h"
#include "authority/state/provider.h"

/* SQL, from LEVEL_30 on, for the row i of idps. */
#define IDP_TYPE "coalesce(i.type, 'generic')"
#define IDP_GROUPS_CLAIM "coalesce(i.groups_claim, 'groups')"
/* The login URL that the authorities agree on, with the configured scopes and parameters. */
/* clang-format off */
#define IDP_LOGIN_URL                                                                                  \
    "SELECT CASE WHEN i.scopes IS NULL THEN value"                                                     \
    " ELSE iif(instr(value, 'scope=openid'), substr(value, 1, instr(value, 'scope=openid') - 1),"      \
    " value || iif(instr(value, '?'), '&', '?')) || 'scope=' || replace(i.scopes, ' ', '%20') END"     \
    " || coalesce(iif(i.scopes IS NULL AND NOT instr(value, '?'), '?', '&') || i.auth_params, '')"     \
    " FROM (" IDP_AGREED("i.id", "''") ")"
/* clang-format on */

/* An empty field keeps its value, and "default" selects the value of the preset. */
struct idp_settings_change {
    struct blob type, scopes, groups_claim, username_claim, auth_params;
};
#define IDP_SETTINGS_OF(body) \
    ((struct idp_settings_change){(body)->type, (body)->scopes, (body)->groups_claim, (body)->username_claim, (body)->auth_params})

bool idp_settings_change_is_empty(const struct idp_settings_change *change);
/* Validates the change and stores it. Needs LEVEL_30. */
int fsm_idp_settings_apply(struct fsm_ctx *x, const char *idp_id,
                           const struct idp_settings_change *change);
/* Returns the type of a new provider, which is empty for the default. From LEVEL_31 on, a well-known issuer selects a type that the
 * command omits. A warning reports that choice, or else the result of fsm_idp_type_check. Needs LEVEL_30. */
struct blob fsm_idp_type_select(struct fsm_ctx *x, const struct idp_create *b);
/* Warns if the issuer indicates another type. An empty type is the default. */
void fsm_idp_type_check(struct fsm_ctx *x, struct blob name, struct blob issuer, struct blob type);
/* Adds the fields that are set to the details of an audit event. */
void idp_settings_audit(const struct idp_settings_change *change, struct fsm_json *j);

#endif
