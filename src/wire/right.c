#include "wire/right.h"

#define R(NAME) (1u << RIGHT_##NAME)
static const unsigned covered[] = {
    [RIGHT_OWNER] = ~0u,
    [RIGHT_PLATFORM_ADMIN] = ~R(OWNER),
    [RIGHT_CLUSTER_ADMIN] = R(CLUSTER_ADMIN) | R(AUDITOR) | R(ORGANIZATION_ADMIN) |
                            R(ORGANIZATION_USER) | R(SELF),
    [RIGHT_RECOVERY_ADMIN] = R(RECOVERY_ADMIN) | R(AUDITOR) | R(SELF),
    [RIGHT_AUDITOR] = R(AUDITOR) | R(SELF),
    [RIGHT_ORGANIZATION_ADMIN] = R(ORGANIZATION_ADMIN) | R(ORGANIZATION_USER) | R(SELF),
    [RIGHT_ORGANIZATION_USER] = R(ORGANIZATION_USER) | R(SELF),
    [RIGHT_RECORDING_VIEWER] = R(RECORDING_VIEWER) | R(AUDITOR) | R(SELF),
    [RIGHT_SELF] = R(SELF),
};

bool right_covers(enum method_right role, enum method_right needed)
{
    return (covered[role] & 1u << needed) != 0;
}

bool right_allows(enum method_right role, enum method_right needed, bool reads)
{
    return right_covers(role, needed) || (reads && right_covers(RIGHT_ORGANIZATION_ADMIN, needed) &&
                                          right_covers(role, RIGHT_AUDITOR));
}

bool right_parse(struct blob role, enum method_right *ret)
{
    for (unsigned i = 0; i < RIGHT_SELF; i++) {
        if (blob_equal(role, blob_str(method_right_name((enum method_right)i)))) {
            *ret = (enum method_right)i;
            return true;
        }
    }
    return false;
}

void right_givers(enum method_right needed, char *out, size_t size)
{
    size_t len = 0;
    out[0] = '\0';
    for (unsigned i = 0; i < RIGHT_SELF && len < size; i++) {
        /* recording_viewer is listed only where it is the role that is needed. */
        if (right_covers((enum method_right)i, needed) &&
            (i != RIGHT_RECORDING_VIEWER || needed == RIGHT_RECORDING_VIEWER)) {
            len += (size_t)snprintf(out + len, size - len, "%s%s", len == 0 ? "" : ", ",
                                    method_right_name((enum method_right)i));
        }
    }
}

enum method_right method_right_of(const struct method *m, bool *ret_reads)
{
    *ret_reads = m != NULL && (m->kind == METHOD_READ || m->kind == METHOD_TEXT);
    return m == NULL ? RIGHT_OWNER : m->right;
}

bool method_action_needs_step_up(const struct method *m)
{
    /* Users call RIGHT_SELF actions to log in and out. Each of those checks its own proof. */
    return m->kind == METHOD_ACTION && m->right != RIGHT_SELF && !m->neutral;
}
