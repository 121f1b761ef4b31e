#include "wire/policy/desktop_role.h"

#include "wire/nouns/role.h"

#define ROLES_KEY 0 /* the only key of a node */

bool policy_uses_adapter_roles(const struct policy_object *o)
{
    bool uses = false;
    struct blob role;
    const char *rest = o->kind == POLICY_NODE ? o->values[ROLES_KEY] : NULL;
    while (policy_set_next(&rest, &role)) {
        if (blob_equal(role, blob_str(DESKTOP_ROLE))) {
            return false;
        }
        uses = uses || role_desktop_kind(role) != NULL;
    }
    return uses;
}

void policy_fold_adapter_roles(struct policy_object *o)
{
    struct blob role;
    const char *rest = o->kind == POLICY_NODE ? o->values[ROLES_KEY] : NULL;
    if (rest == NULL) {
        return;
    }
    AUTO_BUF(roles, strlen(rest) + 2);
    while (policy_set_next(&rest, &role)) {
        role = role_desktop_kind(role) != NULL ? blob_str(DESKTOP_ROLE) : role;
        buf_add_str(&roles, roles.len == 0 ? "" : "\n");
        buf_add(&roles, role.data, role.len);
    }
    policy_value_set(o, ROLES_KEY, buf_cstr(&roles));
}
