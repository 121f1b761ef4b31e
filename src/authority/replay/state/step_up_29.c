/* The commands that need step-up authentication at the levels 25 to 29. Logs of those levels must replay unchanged, so this table
 * never changes. From level 30 on, the effect in a command's own row decides (command.h). */
#include "authority/state/command.h"
#include "authority/state/step_up.h"

static const struct when rules[CMD_KIND_MAX + 1] = {
    [CMD_AUTHORITY_ADD] = {WHEN_ALWAYS, NULL},    [CMD_AUTHORITY_REMOVE] = {WHEN_ALWAYS, NULL},
    [CMD_AUTHORITY_VOTE] = {WHEN_ALWAYS, NULL},   [CMD_CAPABILITY_POLICY] = {WHEN_ALWAYS, NULL},
    [CMD_CERT_POLICY] = {WHEN_ALWAYS, NULL},      [CMD_DEVICE_ACCREDIT] = {WHEN_ALWAYS, NULL},
    [CMD_FACTOR_ADD] = {WHEN_ALWAYS, NULL},       [CMD_FACTOR_CODES] = {WHEN_ALWAYS, NULL},
    [CMD_FACTOR_REMOVE] = {WHEN_ALWAYS, NULL},    [CMD_FAULT_INJECT] = {WHEN_ALWAYS, NULL},
    [CMD_FAULTS_ALLOW] = {WHEN_ALWAYS, NULL},     [CMD_IDP_CONFIRM] = {WHEN_ALWAYS, NULL},
    [CMD_IDP_CREATE] = {WHEN_ALWAYS, NULL},       [CMD_JOIN_APPROVE] = {WHEN_ALWAYS, NULL},
    [CMD_LOCAL_ADMIN] = {WHEN_ALWAYS, NULL},      [CMD_MEMBERSHIP_SET] = {WHEN_NOT_SET, "disabled"},
    [CMD_MIRROR_SET] = {WHEN_ALWAYS, NULL},       [CMD_NODE_REVOKE] = {WHEN_ALWAYS, NULL},
    [CMD_PARTITION_MERGE] = {WHEN_ALWAYS, NULL},  [CMD_RELEASE_ADD] = {WHEN_ALWAYS, NULL},
    [CMD_RELEASE_TRUST] = {WHEN_ALWAYS, NULL},    [CMD_ROLE_ASSIGN] = {WHEN_ALWAYS, NULL},
    [CMD_ROLE_UNASSIGN] = {WHEN_ALWAYS, NULL},    [CMD_ROLLOUT_START] = {WHEN_NOT_SET, "back"},
    [CMD_SPLIT_FINISH] = {WHEN_ALWAYS, NULL},     [CMD_TOKEN_CREATE] = {WHEN_SET, "auto_approve"},
    [CMD_USER_CODE] = {WHEN_ALWAYS, NULL},        [CMD_USER_CREATE] = {WHEN_ALWAYS, NULL},
    [CMD_USER_READMIT] = {WHEN_ALWAYS, NULL},     [CMD_USER_REMOVE] = {WHEN_ALWAYS, NULL},
    [CMD_USER_RESET] = {WHEN_ALWAYS, NULL},       [CMD_USER_ROLE] = {WHEN_ALWAYS, NULL},
    [CMD_USER_SET] = {WHEN_NOT_SET, "disabled"},  [CMD_VPN_CREATE] = {WHEN_ALWAYS, NULL},
    [CMD_VPN_ROUTE] = {WHEN_ALWAYS, NULL},        [CMD_VPN_SET] = {WHEN_NOT_SET, "disabled"},
    [CMD_VPN_UNROUTE] = {WHEN_ALWAYS, NULL},      [CMD_WORKLOAD_APPLY] = {WHEN_ALWAYS, NULL},
    [CMD_WORKLOAD_APPROVE] = {WHEN_ALWAYS, NULL}, [CMD_WORKSPACE_GATE] = {WHEN_SET, "enables"},
};

const struct when *step_up_rule_29(uint64_t kind)
{
    CHECK(kind <= CMD_KIND_MAX);
    return &rules[kind];
}
