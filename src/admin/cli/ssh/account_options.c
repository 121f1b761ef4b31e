/* How the host's root allows personal accounts: the options --accounts, --sudo, --groups and --uids. They are stored beside the SSH
 * trust anchor, where the root helper rap-accounts reads them. */
#include "admin/cli/ssh/ssh_server.h"

#include "base/file.h"
#include "base/text.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/ssh_login.h"

#include <grp.h>
#include <sys/stat.h>

/* --- the options --- */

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

/* Checks the groups, and at the first opt-in the accounts that rap.conf would lock out. */
static int check_host_allows(struct cli *c, const struct host_accounts *h)
{
    char name[256];
    struct blob rest = h->limits.groups, group;
    while (cli_get(c, "groups") != NULL && account_list_next(&rest, &group)) {
        text_copy(name, sizeof name, group);
        if (getgrnam(name) == NULL) {
            return cli_fail(c, -ERR_NOT_FOUND, "create the group first",
                            "--groups: this host has no group %s", name);
        }
    }
    setpwent();
    for (const struct passwd *p;
         h->limits.accounts && h->stored->len == 0 && (p = getpwent()) != NULL;) {
        text_copy(name, sizeof name, blob_str(p->pw_name));
        if (text_cut_suffix(name, PERSONAL_SUFFIX) && strstr(p->pw_gecos, PERSONAL_GECOS) == NULL) {
            return cli_fail(c, -ERR_CONFLICT, "rename the account with `usermod --login`",
                            "account %s would be locked out, because its suffix is reserved for "
                            "personal accounts",
                            p->pw_name);
        }
    }
    return CLI_OK;
}

static int read_limits(struct host_accounts *h, struct errmsg *em)
{
    int rc = account_limits_read(h->anchor, h->stored, em);
    if (rc == 0 &&
        msg_decode(&account_limits_desc, MSG_LENIENT, buf_blob(h->stored), &h->limits) != 0) {
        rc = errmsg_set(em, -ERR_MALFORMED, "%s" ACCOUNT_LIMITS_SUFFIX " is damaged", h->anchor);
    }
    if (rc != 0) {
        h->limits = (struct account_limits){.uids = blob_str(PERSONAL_UIDS_DEFAULT)};
    }
    h->opted_in = rc != -ERR_NOT_FOUND;
    return h->opted_in ? rc : 0;
}

int host_accounts_choose(struct cli *c, struct host_accounts *h)
{
    struct errmsg em = ERRMSG_INIT;
    if (read_limits(h, &em) != 0 && cli_get(c, "accounts") == NULL) {
        return cli_fail(c, -ERR_CONFLICT, "add --accounts, and set all limits again", "%s",
                        em.text);
    }
    const int rc = account_options_parse(c, &h->limits);
    if (rc != CLI_OK) {
        return rc;
    }
    h->opted_in = h->opted_in || h->limits.accounts;
    return check_host_allows(c, h);
}

/* --- sshd --- */

void host_accounts_put_match(struct buf *out)
{
    buf_add_str(out,
                "# Personal accounts can log in only through the node, and only by a grant.\n"
                "Match User *" PERSONAL_SUFFIX " Address *,!" SSHD_NET ",!" SSHD_RECORDED_NET "\n"
                "    DenyUsers *\n"
                "Match User *" PERSONAL_SUFFIX "\n");
    for (const struct sshd_requirement *q = sshd_recording_requirements; q->is_login; q++) {
        buf_addf(out, "    %s %s\n", q->keyword, q->value);
    }
}

/* --- the helper --- */

int host_accounts_save(const struct cli *c, struct host_accounts *h, struct errmsg *em)
{
    char path[PATH_MAX + 32];
    struct stat st;
    AUTO_BUF(encoded, ACCOUNT_LIMITS_MAX);
    h->limits.daemon_uid = stat(c->data_dir, &st) == 0 ? st.st_uid : 0;
    msg_encode(&account_limits_desc, &h->limits, &encoded);
    (void)snprintf(path, sizeof path, "%s" ACCOUNT_LIMITS_SUFFIX, h->anchor);
    return file_write_atomic(path, buf_blob(&encoded), 0644, em);
}
