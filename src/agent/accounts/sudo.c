#include "agent/accounts/sudo.h"

#include "agent/access/lease_grants.h"
#include "agent/accounts/processes.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/own_sshd.h"

#include <errno.h>
#include <pwd.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define RULES_DIR "/run/rap-accounts/sudoers.d"
#define RULES RULES_DIR "/rules"
#define DRAFT RULES ".new"                     /* sudo skips names with a dot. */
#define HOLDERS "/run/rap-accounts/sudo-holders" /* UIDs for which sudo may have started processes */
#define INCLUDE "/etc/sudoers.d/rap"
#define INCLUDE_TEXT "# Written by rap-accounts. Do not edit.\n#includedir " RULES_DIR "\n"
#define TEXT_MAX (128U << 10)
#define HOLDERS_MAX (2 * CONFIG_ACCOUNTS_MAX)
#define MINUTE_MS 60000
#define VISUDO_TIMEOUT_MS 5000
#define SUDO_TIMEOUT_MS 1500 /* It may wait for DNS, so the rules do not depend on its answers. */

/* For a lease that lists accounts in place of grants. */
static int64_t end_of_logins(const struct config_lease *l)
{
    char ends[SSH_LOGINS_MAX_BYTES + 1];
    if (!account_list_has(l->ssh_logins, blob_str(PERSONAL_SUDO))) {
        return 0;
    }
    if (l->ssh_logins_ms == 0 || account_list_has(l->ssh_logins_after, blob_str(PERSONAL_SUDO))) {
        return INT64_MAX;
    }
    text_copy(ends, sizeof ends, l->ssh_login_ends);
    const char *entry = strstr(ends, PERSONAL_SUDO "=");
    return entry == NULL ? l->ssh_logins_ms : strtoll(strchr(entry, '=') + 1, NULL, 10);
}

/* When the lease stops giving sudo: now_ms or earlier if it gives none now. */
static int64_t lease_sudo_end(const struct config_lease *lease, int64_t now_ms, int64_t *next_ms)
{
    const struct blob sudo = blob_str(PERSONAL_SUDO);
    const struct lease_use use = {.opened_at_ms = now_ms,
                                  .connected_at_ms = now_ms,
                                  .record = RECORD_MUST,
                                  .account = sudo,
                                  .is_privilege = true};
    int64_t end_ms = lease_lists_grants(lease) ? 0 : end_of_logins(lease);
    struct mp_list rest = lease->grants;
    for (struct lease_grant g; lease_grants_next(&rest, &g);) {
        const enum lease_cover cover = lease_grant_cover(&g, &use, now_ms);
        if (cover == COVER_OUTSIDE_HOURS) { /* A schedule opens at a full minute. */
            *next_ms = MIN(*next_ms, (now_ms / MINUTE_MS + 1) * MINUTE_MS);
        } else if (cover == COVER_APPLIES) {
            end_ms = MAX(end_ms, lease_grant_end_ms(&g, now_ms));
        }
    }
    return MIN(end_ms, lease->expires_at_ms);
}

int64_t sudo_decide(const struct config_body *body, struct blob listeners, int64_t now_ms,
                    struct host_account *accounts)
{
    int64_t next_ms = INT64_MAX;
    struct config_iter leases, listed;
    config_iter_init(&leases, body->leases);
    for (struct config_lease l; config_next(&leases, &config_lease_desc, &l) == 1;) {
        const bool applies = l.unix_uid != 0 && own_sshd_serves_lease(listeners, &l);
        const int64_t end_ms = applies ? lease_sudo_end(&l, now_ms, &next_ms) : 0;
        struct config_account a;
        config_iter_init(&listed, body->accounts);
        struct host_account *h = accounts;
        for (; end_ms > now_ms && config_next(&listed, &config_account_desc, &a) == 1; h++) {
            if (a.uid == l.unix_uid && a.ends_at_ms > now_ms && h->open) {
                h->sudo_until_ms = MAX(h->sudo_until_ms, MIN(end_ms, a.ends_at_ms));
                next_ms = MIN(next_ms, h->sudo_until_ms);
            }
        }
    }
    return next_ms;
}

static bool file_has(const char *path, struct blob content)
{
    AUTO_BUF(text, TEXT_MAX);
    return file_read(path, &text, NULL) == 0 && blob_equal(buf_blob(&text), content);
}

/* Empty content removes the file. */
static int update_file(const char *path, struct blob content, struct errmsg *em)
{
    if (content.len > 0) {
        return file_has(path, content) ? 0 : file_write_atomic(path, content, 0440, em);
    }
    return unlink(path) == 0 || errno == ENOENT ? 0 : file_errno("remove", path, em);
}

int sudo_suspend(struct errmsg *em)
{
    return update_file(RULES, blob_str(""), em);
}

/* The directory comes first, because sudo-rs complains about an include that leads nowhere. */
static int set_include(bool allowed, struct errmsg *em)
{
    if (file_exists(INCLUDE) && !file_has(INCLUDE, blob_str(INCLUDE_TEXT))) {
        return allowed ? errmsg_set(em, -ERR_EXISTS, INCLUDE " is not RAP's; rename it") : 0;
    }
    const bool has_directory = file_mkdirs(RULES_DIR, NULL) == 0;
    return update_file(INCLUDE, blob_str(allowed && has_directory ? INCLUDE_TEXT : ""), em);
}

/* One working rule is enough, because the host's own rules may deny another account. */
static int check_rules_apply(const struct host_account *accounts, size_t count, struct errmsg *em)
{
    for (const struct host_account *a = accounts; a < accounts + count; a++) {
        const struct passwd *user = a->sudo_until_ms != 0 ? getpwuid((uid_t)a->uid) : NULL;
        if (user == NULL) {
            continue;
        }
        const int rc = tool_run(TOOL_ARGV("sudo", "-l", "-U", user->pw_name, "/bin/true"),
                                SUDO_TIMEOUT_MS, NULL, NULL);
        if (rc == 0 || rc == -ERR_TIMEOUT) {
            return 0;
        }
    }
    if (tool_run(TOOL_ARGV("sudo", "-l"), SUDO_TIMEOUT_MS, NULL, NULL) != 0) {
        return 0; /* With requiretty or !root_sudo, sudo refuses every question of the helper. */
    }
    return errmsg_set(em, -ERR_IO, "sudo ignores the rule; include /etc/sudoers.d in sudoers");
}

static int install_rules(bool allowed, const struct host_account *accounts, size_t count,
                         struct errmsg *em)
{
    AUTO_BUF(output, TEXT_MAX);
    AUTO_BUF(timed, TEXT_MAX);
    AUTO_BUF(plain, TEXT_MAX); /* for sudo-rs, which rejects NOTAFTER */
    for (const struct host_account *a = accounts; a < accounts + count; a++) {
        char end[32];
        struct tm utc;
        const time_t last_second = (a->sudo_until_ms - 1) / 1000; /* NOTAFTER is inclusive. */
        if (a->sudo_until_ms != 0 && gmtime_r(&last_second, &utc) != NULL) {
            (void)strftime(end, sizeof end, "%Y%m%d%H%M%SZ", &utc);
            buf_addf(&timed, "#%u ALL=(ALL:ALL) NOTAFTER=%s NOPASSWD: ALL\n", (uid_t)a->uid, end);
            buf_addf(&plain, "#%u ALL=(ALL:ALL) NOPASSWD: ALL\n", (uid_t)a->uid);
        }
    }
    int rc = set_include(allowed, em);
    if (timed.len == 0 && (allowed || rc == 0)) {
        return sudo_suspend(em); /* A host without sudo is no error until a user needs it. */
    }
    if (rc != 0 || file_has(RULES, buf_blob(&timed)) || file_has(RULES, buf_blob(&plain))) {
        return rc;
    }
    (void)tool_run(TOOL_ARGV("sudo", "--version"), SUDO_TIMEOUT_MS, &output, NULL);
    const struct buf *rules = strstr(buf_cstr(&output), "sudo-rs") != NULL ? &plain : &timed;
    if ((rc = file_write_atomic(DRAFT, buf_blob(rules), 0440, em)) != 0 ||
        (rc = tool_run(TOOL_ARGV("visudo", "-cf", DRAFT), VISUDO_TIMEOUT_MS, NULL, em)) != 0 ||
        (rc = file_rename(DRAFT, RULES, em)) != 0) {
        return rc;
    }
    return check_rules_apply(accounts, count, em);
}

static void refuse_rules(struct host_account *accounts, size_t count, enum account_refusal refusal)
{
    for (struct host_account *a = accounts; a < accounts + count; a++) {
        if (a->sudo_until_ms != 0 && a->refusal == ACCOUNT_REFUSAL_NONE) {
            a->refusal = refusal;
        }
        a->sudo_until_ms = 0;
    }
}

/* Lists the recorded holders that have no rule now, and returns their number. */
static size_t find_former_holders(const struct host_account *accounts, size_t count,
                                  uint32_t ret[HOLDERS_MAX])
{
    AUTO_BUF(recorded, HOLDERS_MAX * sizeof *ret);
    size_t found = 0;
    (void)file_read(HOLDERS, &recorded, NULL);
    for (size_t at = 0; at + sizeof *ret <= recorded.len; at += sizeof *ret) {
        uint32_t uid;
        memcpy(&uid, recorded.data + at, sizeof uid);
        bool has_rule = false;
        for (size_t i = 0; i < count && !has_rule; i++) {
            has_rule = accounts[i].uid == uid && accounts[i].sudo_until_ms != 0;
        }
        if (!has_rule) {
            ret[found++] = uid;
        }
    }
    return found;
}

static int record_holders(const struct host_account *accounts, size_t count, struct blob former,
                          struct errmsg *em)
{
    AUTO_BUF(uids, TEXT_MAX);
    for (size_t i = 0; i < count; i++) {
        if (accounts[i].sudo_until_ms != 0) {
            buf_add(&uids, &(uint32_t){(uint32_t)accounts[i].uid}, sizeof(uint32_t));
        }
    }
    buf_add(&uids, former.data, former.len);
    return update_file(HOLDERS, buf_blob(&uids), em);
}

int sudo_apply(bool allowed, struct host_account *accounts, size_t count, struct errmsg *em)
{
    uint32_t former[HOLDERS_MAX];
    if (!allowed) {
        refuse_rules(accounts, count, ACCOUNT_REFUSAL_SUDO_OFF);
    }
    const size_t lost = find_former_holders(accounts, count, former);
    /* The record precedes the rules, so that it is complete if the helper is killed. */
    int rc = record_holders(accounts, count, blob_of(former, lost * sizeof *former), em);
    if (rc != 0 || (rc = install_rules(allowed, accounts, count, em)) != 0) {
        refuse_rules(accounts, count, ACCOUNT_REFUSAL_SUDO_FAILED);
        (void)sudo_suspend(NULL);
        (void)processes_end(former, lost, PROCESSES_OF_SUDO, NULL);
    } else if ((rc = processes_end(former, lost, PROCESSES_OF_SUDO, em)) == 0) {
        rc = record_holders(accounts, count, blob_str(""), em);
    }
    return rc;
}
