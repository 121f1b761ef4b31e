/* The messages about personal Unix accounts.
 *
 *   authority ── config_account ──> node ── ssh_proof ──> rap-accounts <── account_limits ── rap ssh-server on
 *       └──────── host_account ──────┴─── account_status ──────┘
 */
#ifndef RAP_WIRE_ACCOUNT_MSG_H
#define RAP_WIRE_ACCOUNT_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/personal_account.h"

#define CONFIG_ACCOUNTS_MAX 1024
#define ACCOUNT_USES_MAX 1024
#define SSHD_LISTENERS_MAX_BYTES 511 /* wire/own_sshd.h */

/* What the grants for one resource give to an account. The other fields are as in config_account. */
#define CONFIG_ACCOUNT_USE_FIELDS(X, T)             \
    X(T, 1, STR, target, RESOURCE_REF_MAX_BYTES, 0) \
    X(T, 2, I64, ends_at_ms, 0, MSG_REQUIRED)       \
    X(T, 3, STR, groups, SSH_LOGINS_MAX_BYTES, 0)   \
    X(T, 4, STR, group_ends, SSH_LOGINS_MAX_BYTES, 0)
MSG_DECLARE(config_account_use, CONFIG_ACCOUNT_USE_FIELDS)

/* An account that the host may keep unlocked. It opens no login, because that needs a lease with the same unix_uid.
 * Fields 4 to 6 add up all resources of the node, also those that lead to another SSH server. `uses` lists them one by one. It is
 * absent before LEVEL_ACCOUNT_TARGETS, and if it does not fit into the configuration. */
#define CONFIG_ACCOUNT_FIELDS(X, T)                                                    \
    X(T, 1, ID, user_id, 0, MSG_REQUIRED)                                              \
    X(T, 2, STR, name, PERSONAL_NAME_MAX_BYTES, MSG_REQUIRED)                          \
    X(T, 3, U64, uid, 0, MSG_REQUIRED)              /* also the GID of its own group */ \
    X(T, 4, I64, ends_at_ms, 0, MSG_REQUIRED)                                          \
    X(T, 5, STR, groups, SSH_LOGINS_MAX_BYTES, 0)   /* until ends_at_ms: "adm,docker" */ \
    X(T, 6, STR, group_ends, SSH_LOGINS_MAX_BYTES, 0) /* those that end earlier: "audit=1780003600000" */ \
    X(T, 7, LIST, uses, ACCOUNT_USES_MAX, 0)        /* of bin: config_account_use */
MSG_DECLARE(config_account, CONFIG_ACCOUNT_FIELDS)

/* What the host's root allows. */
#define ACCOUNT_LIMITS_MAX 512
#define ACCOUNT_LIMITS_FIELDS(X, T)                                  \
    X(T, 1, FLAG, accounts, 0, 0)                                    \
    X(T, 2, FLAG, sudo, 0, 0)                                        \
    X(T, 3, STR, groups, SSH_LOGINS_MAX_BYTES, 0) /* "adm,docker" */ \
    X(T, 4, STR, uids, PERSONAL_UIDS_MAX_BYTES, MSG_REQUIRED)        \
    X(T, 5, U64, daemon_uid, 0, 0) /* Only this user and root can use the helper's socket. */
MSG_DECLARE(account_limits, ACCOUNT_LIMITS_FIELDS)

/* Why the host has refused an account, or a part of it. The numbers travel in messages. */
enum account_refusal {
    ACCOUNT_REFUSAL_NONE,
    ACCOUNT_REFUSAL_ACCOUNTS_OFF,
    ACCOUNT_REFUSAL_UID_OUTSIDE_LIMITS,
    ACCOUNT_REFUSAL_NAME_TAKEN,
    ACCOUNT_REFUSAL_UID_TAKEN,
    ACCOUNT_REFUSAL_HOME_TAKEN,
    ACCOUNT_REFUSAL_FAILED, /* The helper's log has the error, such as that of useradd. */
    /* With these, the account itself works. */
    ACCOUNT_REFUSAL_SUDO_OFF,
    ACCOUNT_REFUSAL_SUDO_FAILED,
    ACCOUNT_REFUSAL_GROUP_NOT_ALLOWED,
    ACCOUNT_REFUSAL_GROUP_MISSING,
};
/* The name in JSON and in the audit log, such as "name_taken". "" for none, and for a value of a later version. */
const char *account_refusal_name(uint64_t refusal);

/* One account as the helper has observed it. */
#define HOST_ACCOUNT_FIELDS(X, T)                                   \
    X(T, 1, U64, uid, 0, MSG_REQUIRED)                              \
    X(T, 2, FLAG, open, 0, 0) /* It exists and is unlocked. */      \
    X(T, 3, U64, refusal, 0, 0) /* enum account_refusal: the first that applies */ \
    X(T, 4, STR, groups, SSH_LOGINS_MAX_BYTES, 0)                   \
    X(T, 5, I64, sudo_until_ms, 0, 0) /* 0: it has no rule */
MSG_DECLARE(host_account, HOST_ACCOUNT_FIELDS)

/* The helper reads frames (base/net/frame_pipe.h) with an ssh_proof, or empty ones that only make it read its limits again. It answers
 * each frame with a status, and also sends one after any other change. An account that the status omits is locked or absent. */
#define ACCOUNTS_SOCKET "/run/rap-accounts/socket"
#define ACCOUNT_STATUS_MAX (256U << 10)
#define ACCOUNT_STATUS_FIELDS(X, T)                                                    \
    X(T, 1, BIN, limits, ACCOUNT_LIMITS_MAX, MSG_REQUIRED) /* account_limits */        \
    X(T, 2, U64, epoch, 0, 0)          /* of the configuration that it has applied */  \
    X(T, 3, U64, config_version, 0, 0)                                                 \
    X(T, 4, LIST, accounts, CONFIG_ACCOUNTS_MAX, 0) /* of bin: host_account, for each config_account */ \
    X(T, 5, STR, error, 256, 0)        /* why it has rejected the last proof, or could not lock an account */ \
    X(T, 6, STR, sshd, SSHD_LISTENERS_MAX_BYTES, 0) /* the listeners of the host's own sshd; absent: unknown */
MSG_DECLARE(account_status, ACCOUNT_STATUS_FIELDS)

#endif
