#include "wire/messages/account_msg.h"

MSG_DEFINE(config_account_use, CONFIG_ACCOUNT_USE_FIELDS)
MSG_DEFINE(config_account, CONFIG_ACCOUNT_FIELDS)
MSG_DEFINE(account_limits, ACCOUNT_LIMITS_FIELDS)
MSG_DEFINE(host_account, HOST_ACCOUNT_FIELDS)
MSG_DEFINE(account_status, ACCOUNT_STATUS_FIELDS)

const char *account_refusal_name(uint64_t refusal)
{
    static const char *const names[] = {
        [ACCOUNT_REFUSAL_NONE] = "",
        [ACCOUNT_REFUSAL_ACCOUNTS_OFF] = "accounts_off",
        [ACCOUNT_REFUSAL_UID_OUTSIDE_LIMITS] = "uid_outside_limits",
        [ACCOUNT_REFUSAL_NAME_TAKEN] = "name_taken",
        [ACCOUNT_REFUSAL_UID_TAKEN] = "uid_taken",
        [ACCOUNT_REFUSAL_HOME_TAKEN] = "home_taken",
        [ACCOUNT_REFUSAL_FAILED] = "account_failed",
        [ACCOUNT_REFUSAL_SUDO_OFF] = "sudo_off",
        [ACCOUNT_REFUSAL_SUDO_FAILED] = "sudo_failed",
        [ACCOUNT_REFUSAL_GROUP_NOT_ALLOWED] = "group_not_allowed",
        [ACCOUNT_REFUSAL_GROUP_MISSING] = "group_missing",
    };
    return refusal < ARRAY_SIZE(names) ? names[refusal] : "";
}
