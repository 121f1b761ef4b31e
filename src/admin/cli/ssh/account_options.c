#include "admin/cli/ssh/account_options.h"

static bool parse_switch(const char *value, bool *setting)
{
    *setting = value == NULL ? *setting : strcmp(value, "on") == 0;
    return value == NULL || *setting || strcmp(value, "off") == 0;
}

int account_options_parse(struct cli *c, struct account_limits *limits)
{
    const char *groups = cli_get(c, "groups"), *uids = cli_get(c, "uids");
    struct uid_range range;
    const bool is_switch = parse_switch(cli_get(c, "accounts"), &limits->accounts);
    if (!limits->accounts) {
        *limits = (struct account_limits){.uids = limits->uids};
    }
    if (!is_switch || !parse_switch(cli_get(c, "sudo"), &limits->sudo)) {
        return cli_usage(c, NULL, "--%s must be on or off", is_switch ? "sudo" : "accounts");
    }
    if (groups != NULL) {
        limits->groups = blob_str(strcmp(groups, "none") == 0 ? "" : groups);
    }
    bool valid = limits->groups.len <= SSH_LOGINS_MAX_BYTES;
    for (const char *at = groups; valid && at != NULL; at = strchr(at, ',')) {
        at += at != groups;
        valid = personal_group_is_valid(blob_of(at, strcspn(at, ",")));
    }
    if (!valid) {
        return cli_usage(c, NULL,
                         "--groups must be none, or a list such as adm,audit of at most %d bytes",
                         SSH_LOGINS_MAX_BYTES);
    }
    if (uids != NULL && !uid_range_parse(blob_str(uids), &range)) {
        return cli_usage(c, NULL,
                         "--uids must be a range such as " PERSONAL_UIDS_DEFAULT
                         " that starts at 1000 or above and excludes 65534 and 65535");
    }
    limits->uids = uids == NULL ? limits->uids : blob_str(uids);
    if (!limits->accounts && (limits->sudo || limits->groups.len > 0 || uids != NULL)) {
        return cli_usage(c, NULL, "--sudo on, --groups and --uids need --accounts on");
    }
    return CLI_OK;
}

bool account_options_format(const struct cli *c, struct buf *out)
{
    static const char *const names[] = {"accounts", "sudo", "groups", "uids"};
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (cli_get(c, names[i]) != NULL) {
            buf_addf(out, " --%s %s", names[i], cli_get(c, names[i]));
        }
    }
    return out->len > 0;
}
