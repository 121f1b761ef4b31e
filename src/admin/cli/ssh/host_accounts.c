/* How the host's root allows personal accounts: the options --accounts, --sudo, --groups and --uids. They are stored beside the SSH
 * trust anchor, where the root helper rap-accounts reads them. */
#include "admin/cli/ssh/ssh_server.h"

#include "admin/cli/ssh/account_options.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/local.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "client/daemon/ask.h"
#include "package/service.h"
#include "package/sshd_listeners.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/ssh_login.h"

#include <grp.h>
#include <libgen.h>
#include <shadow.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define HELPER_WAIT_MS 30000
#define HELPER_LOCK_MS 120000 /* It runs usermod once for each account. */
#define HELPER_UNIT "rap-accounts.service"
#define SAMPLE_ACCOUNT "user" PERSONAL_SUFFIX

static int check_groups_exist(struct cli *c, struct blob groups)
{
    char name[PERSONAL_NAME_MAX_BYTES + 1];
    for (struct blob group; account_list_next(&groups, &group);) {
        text_copy(name, sizeof name, group);
        if (getgrnam(name) == NULL) {
            return cli_fail(c, -ERR_NOT_FOUND, "create the group first",
                            "--groups: this host has no group %s", name);
        }
    }
    return CLI_OK;
}

static bool is_locked_account(const char *name)
{
    const struct spwd *shadow = getspnam(name);
    return shadow != NULL && shadow->sp_expire == 1;
}

/* The first opt-in reserves the suffix, and the helper locks the accounts that a new range of UIDs excludes. */
static int check_no_lockout(struct cli *c, const struct host_accounts *h)
{
    setpwent();
    for (const struct passwd *p; (p = getpwent()) != NULL;) {
        if (!personal_name_has_suffix(blob_str(p->pw_name))) {
            continue;
        }
        const bool is_personal = strstr(p->pw_gecos, PERSONAL_GECOS) != NULL;
        if (!is_personal && h->stored->len == 0) {
            return cli_fail(c, -ERR_CONFLICT, "rename the account with `usermod --login`",
                            "account %s would be locked out, because its suffix is reserved for "
                            "personal accounts",
                            p->pw_name);
        }
        if (is_personal && cli_get(c, "uids") != NULL &&
            !uid_range_has(h->limits.uids, p->pw_uid) && !is_locked_account(p->pw_name)) {
            return cli_fail(c, -ERR_CONFLICT,
                            "include that UID, or first lock all accounts with --accounts off",
                            "--uids excludes the UID %u of %s, which is in use",
                            (unsigned)p->pw_uid, p->pw_name);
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
    int rc = account_options_parse(c, &h->limits);
    if (rc != CLI_OK || !h->limits.accounts) {
        return rc;
    }
    h->opted_in = true;
    if (cli_get(c, "groups") != NULL && (rc = check_groups_exist(c, h->limits.groups)) != CLI_OK) {
        return rc;
    }
    return check_no_lockout(c, h);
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

int host_accounts_verify(struct cli *c, const char *config, struct errmsg *em)
{
    struct sshd_settings direct, keyless;
    int rc;
    if ((rc = sshd_query(config, (struct sshd_connection){"127.0.0.1", SAMPLE_ACCOUNT, 0}, &direct,
                         em)) != 0 ||
        (rc = sshd_query(config, (struct sshd_connection){SSHD_ADDRESS, SAMPLE_ACCOUNT, 0},
                         &keyless, em)) != 0) {
        return rc;
    }
    const char *setting = direct.denies_all ? keyless.other_login : "DenyUsers";
    if (strstr(keyless.command, SSHD_KEYS_COMMAND) == NULL) {
        setting = "AuthorizedKeysCommand";
    }
    if (setting != NULL) {
        return errmsg_set(em, -ERR_CONFLICT, "an earlier Match block sets %s for personal accounts",
                          setting);
    }
    if (keyless.allow_list != NULL) {
        cli_note(c, "sshd admits personal accounts only if %s includes *" PERSONAL_SUFFIX,
                 keyless.allow_list);
    }
    if (keyless.lacks_pam) {
        cli_note(c, "set UsePAM yes in sshd, or RAP cannot end the processes that sudo starts");
    }
    return 0;
}

/* --- the helper --- */

int host_accounts_record_sshd(struct cli *c, const struct host_accounts *h, const char *config,
                              struct errmsg *em)
{
    char current[SSHD_LISTENERS_SIZE];
    struct sshd_listeners record = {.current = ""};
    if (!h->limits.accounts) {
        return 0;
    }
    int rc = sshd_listeners_query(config, current, em);
    if (rc != 0) {
        return rc;
    }
    (void)sshd_listeners_read(&record, NULL); /* A missing or damaged record is replaced. */
    const bool has_moved = sshd_listeners_replace(&record, current, clock_wall_ms());
    if ((rc = sshd_listeners_write(&record, em)) != 0) {
        return rc;
    }
    if (has_moved) {
        cli_note(c,
                 "sshd has moved from %s to %s: within an hour, correct the --target of this "
                 "host's resources, or their personal accounts are locked",
                 record.former, current);
    }
    return 0;
}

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

/* Makes a running helper read its limits. Returns whether it then reports the limits in `h`. */
static bool ask_helper(const struct host_accounts *h, struct buf *raw, struct account_status *ret)
{
    struct account_limits applied;
    const int fd = os_local_open(ACCOUNTS_SOCKET, HELPER_WAIT_MS);
    return fd >= 0 && ask_node_on(fd, NULL, HELPER_WAIT_MS, raw, NULL, NULL) == 0 &&
           msg_decode(&account_status_desc, MSG_LENIENT, buf_blob(raw), ret) == 0 &&
           msg_decode(&account_limits_desc, MSG_LENIENT, ret->limits, &applied) == 0 &&
           msg_equal(&account_limits_desc, &applied, &h->limits);
}

/* In a build directory, the helper is beside this program. */
static void find_helper(char ret[PATH_MAX])
{
    char dir[PATH_MAX - 32];
    (void)handover_lasting_path(dir, sizeof dir);
    (void)snprintf(ret, PATH_MAX, "%s/rap-accounts", dirname(dir));
    if (!file_exists(ret)) {
        (void)snprintf(ret, PATH_MAX, "%s/lib/rap/rap-accounts", dirname(dir));
    }
}

int host_accounts_apply(struct cli *c, const struct host_accounts *h)
{
    char helper[PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct account_status status;
    AUTO_BUF(raw, ACCOUNT_STATUS_MAX);
    const bool has_unit = strcmp(h->anchor, SSH_ANCHOR_OF_SERVICE) == 0 && service_installed();
    if (has_unit && h->limits.accounts) { /* The answer below shows the result. */
        (void)service_run((char *[]){"systemctl", "start", HELPER_UNIT, NULL}, NULL);
    }
    const bool applied = ask_helper(h, &raw, &status);
    find_helper(helper);
    const struct subprocess lock = {.argv = (const char *[]){helper, h->anchor, NULL},
                                    .err = SUBPROCESS_INHERIT,
                                    .timeout_ms = HELPER_LOCK_MS};
    if (!h->limits.accounts && subprocess_run(&lock, &em) != 0) {
        return cli_fail(c, -ERR_IO, "fix the cause, then run the command again",
                        "personal accounts may still be open: %s",
                        em.text[0] != '\0' ? em.text : "rap-accounts has failed");
    }
    if (h->limits.accounts && !applied && has_unit) {
        return cli_fail(c, -ERR_IO,
                        "see `journalctl -u " HELPER_UNIT
                        "`; if the unit is missing, install the current package",
                        "the limits are saved, but " HELPER_UNIT " has not applied them");
    }
    if (!h->limits.accounts) {
        cli_note(c, "all personal accounts are locked, and their sudo rules are removed");
    } else if (!applied) {
        cli_note(c, "personal accounts need `%s %s` to run as root under a supervisor", helper,
                 h->anchor);
    }
    return CLI_OK;
}

int host_accounts_turn_off(struct cli *c, const char *anchor)
{
    AUTO_BUF(stored, ACCOUNT_LIMITS_MAX);
    struct host_accounts h = {.anchor = anchor, .stored = &stored};
    struct errmsg em = ERRMSG_INIT;
    (void)read_limits(&h, NULL); /* A damaged file is replaced. */
    h.limits = (struct account_limits){.uids = h.limits.uids};
    if (h.opted_in && host_accounts_save(c, &h, &em) != 0) {
        return cli_fail(c, -ERR_IO, NULL, "cannot turn off personal accounts: %s", em.text);
    }
    return h.opted_in ? host_accounts_apply(c, &h) : CLI_OK;
}

static void find_refusal(const struct account_status *status, struct cli_check *ret)
{
    struct mp_reader r;
    struct host_account a;
    mp_reader_init(&r, status->accounts.raw);
    for (uint32_t i = 0; i < status->accounts.count; i++) {
        if (msg_decode(&host_account_desc, MSG_LENIENT, mp_get_bin(&r, SIZE_MAX), &a) == 0 &&
            a.refusal != ACCOUNT_REFUSAL_NONE) {
            ret->code = "account_refused";
            (void)snprintf(
                ret->text, sizeof ret->text,
                "this host has refused the personal account with UID %llu, or a part of it: %s",
                (unsigned long long)a.uid, account_refusal_name(a.refusal));
            return;
        }
    }
}

/* The helper's record is as old as the last `rap ssh-server on`. */
static void compare_listeners(const struct cli *c, struct blob recorded, struct cli_check *ret)
{
    char config[PATH_MAX], current[SSHD_LISTENERS_SIZE];
    if (recorded.len > 0 && sshd_marked_config(c->data_dir, config, NULL) == 0 &&
        sshd_listeners_query(config, current, NULL) == 0 &&
        !blob_equal(recorded, blob_str(current))) {
        ret->code = "accounts_helper_error";
        (void)snprintf(ret->text, sizeof ret->text,
                       "sshd has moved to %.100s, but personal accounts still belong to %.*s",
                       current, (int)MIN(recorded.len, 100), (const char *)recorded.data);
    }
}

int host_accounts_check(const struct cli *c, struct cli_check *ret)
{
    char anchor[PATH_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct account_status status;
    AUTO_BUF(stored, ACCOUNT_LIMITS_MAX);
    AUTO_BUF(raw, ACCOUNT_STATUS_MAX);
    struct host_accounts h = {.anchor = anchor, .stored = &stored};
    if (geteuid() != 0 || !sshd_find_anchor(c, anchor)) {
        return 0;
    }
    const bool is_readable = read_limits(&h, &em) == 0;
    if (is_readable && !h.limits.accounts) {
        return 0;
    }
    *ret = (struct cli_check){.check = "personal_accounts",
                              .code = "ok",
                              .result = CLI_CHECK_PASS,
                              .text = "the helper for personal accounts is running"};
    if (!is_readable || !ask_helper(&h, &raw, &status)) {
        ret->code = "accounts_helper_down";
        (void)snprintf(ret->text, sizeof ret->text, "personal accounts do not work: %s",
                       is_readable ? "rap-accounts does not answer with this host's limits"
                                   : em.text);
    } else if (status.error.len > 0) {
        ret->code = "accounts_helper_error";
        (void)snprintf(ret->text, sizeof ret->text,
                       "rap-accounts has not applied the configuration: %.*s",
                       (int)status.error.len, (const char *)status.error.data);
    } else {
        find_refusal(&status, ret);
        compare_listeners(c, status.sshd, ret);
    }
    if (strcmp(ret->code, "ok") != 0) {
        ret->result = CLI_CHECK_WARN;
        (void)snprintf(ret->next, sizeof ret->next,
                       "see `journalctl -u " HELPER_UNIT
                       "`, fix the cause, then run `sudo rap ssh-server on`");
    }
    return 1;
}
