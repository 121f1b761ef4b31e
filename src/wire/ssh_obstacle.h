/* Why a keyless login is likely to fail. The serving node puts the name of the obstacle into the `detail` of its
 * answer that opens the stream, and into the audit log if the login does fail. */
#ifndef RAP_WIRE_SSH_OBSTACLE_H
#define RAP_WIRE_SSH_OBSTACLE_H

#include "base/base.h"

enum ssh_obstacle {
    SSH_OBSTACLE_NONE,
    SSH_OBSTACLE_KEYLESS_OFF,
    SSH_OBSTACLE_ACCOUNT_MISSING,
    SSH_OBSTACLE_SHELL_MISSING,
    SSH_OBSTACLE_SHELL_DISABLED, /* sshd accepts the login, but the shell exits at once */
    SSH_OBSTACLE_NOT_GRANTED, /* only for the client, because the audit log has its own event for this */
    SSH_OBSTACLE_OTHER_SERVER, /* +me for a target that is not the host's own sshd; only for the client */
    /* The rest concern a personal account. */
    SSH_OBSTACLE_ACCOUNTS_OFF,
    SSH_OBSTACLE_HELPER_DOWN,
    SSH_OBSTACLE_UID_UNASSIGNED,
    SSH_OBSTACLE_UID_OUTSIDE_LIMITS,
    SSH_OBSTACLE_ACCOUNT_COLLISION,
    SSH_OBSTACLE_ACCOUNT_FAILED,
};

/* Returns "" for SSH_OBSTACLE_NONE. */
const char *ssh_obstacle_name(enum ssh_obstacle obstacle);
/* Returns SSH_OBSTACLE_NONE for an unknown name. */
enum ssh_obstacle ssh_obstacle_of(struct blob name);

#endif
