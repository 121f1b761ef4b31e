#include "wire/ssh_obstacle.h"

static const char *const obstacle_names[] = {
    [SSH_OBSTACLE_NONE] = "",
    [SSH_OBSTACLE_KEYLESS_OFF] = "keyless_off",
    [SSH_OBSTACLE_ACCOUNT_MISSING] = "account_missing",
    [SSH_OBSTACLE_SHELL_MISSING] = "shell_missing",
    [SSH_OBSTACLE_SHELL_DISABLED] = "shell_disabled",
    [SSH_OBSTACLE_NOT_GRANTED] = "not_granted",
    [SSH_OBSTACLE_OTHER_SERVER] = "other_ssh_server",
    [SSH_OBSTACLE_ACCOUNTS_OFF] = "accounts_off",
    [SSH_OBSTACLE_HELPER_DOWN] = "helper_down",
    [SSH_OBSTACLE_UID_UNASSIGNED] = "uid_unassigned",
    [SSH_OBSTACLE_UID_OUTSIDE_LIMITS] = "uid_outside_limits",
    [SSH_OBSTACLE_ACCOUNT_COLLISION] = "account_collision",
    [SSH_OBSTACLE_ACCOUNT_FAILED] = "account_failed",
};

const char *ssh_obstacle_name(enum ssh_obstacle obstacle)
{
    return obstacle_names[obstacle];
}

enum ssh_obstacle ssh_obstacle_of(struct blob name)
{
    for (size_t i = 0; i < ARRAY_SIZE(obstacle_names); i++) {
        if (blob_equal(name, blob_str(obstacle_names[i]))) {
            return (enum ssh_obstacle)i;
        }
    }
    return SSH_OBSTACLE_NONE;
}
