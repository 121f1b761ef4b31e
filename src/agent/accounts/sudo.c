#include "agent/accounts/sudo.h"

#include "agent/access/lease_grants.h"
#include "agent/accounts/processes.h"
#include "base/file.h"
#include "base/process/subprocess.h"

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
#define MINUTE_MS 60000

/* When the lease stops giving sudo: now_ms or earlier if it gives none now. */
static int64_t lease_sudo_end(const struct config_lease *lease, int64_t now_ms, int64_t *next_ms)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    const struct blob sudo = blob_str(PERSONAL_SUDO);
    const struct lease_use use = {
        .opened_at_ms = now_ms, .connected_at_ms = now_ms, .record = RECORD_MUST, .account = sudo};
    int64_t end_ms = now_ms;
    struct mp_list rest = lease->grants;
    for (struct lease_grant g; lease_grants_next(&rest, &g);) {
        const enum lease_cover cover = lease_grant_cover(&g, &use, now_ms);
        if (cover == COVER_OUTSIDE_HOURS) { /* A schedule opens at a full minute. */
            *next_ms = MIN(*next_ms, (now_ms / MINUTE_MS + 1) * MINUTE_MS);
        } else if (cover == COVER_APPLIES) {
            end_ms = MAX(end_ms, lease_grant_end_ms(&g, now_ms));
        }
    }
    /* Without grants, a lease only ever loses accounts, so bisection finds the time. */
    for (int64_t step_ms = 1LL << 40; step_ms > 0 && !lease_lists_grants(lease); step_ms /= 2) {
        if (account_list_has(lease_ssh_logins(lease, sudo, end_ms + step_ms - 1, memory), sudo)) {
            end_ms += step_ms;
        }
    }
    return MIN(end_ms, lease->expires_at_ms);
}

int64_t sudo_decide(const struct config_body *body, int64_t now_ms, struct host_account *accounts)
{
    int64_t next_ms = INT64_MAX;
    struct config_iter leases, listed;
    config_iter_init(&leases, body->leases);
    for (struct config_lease l; config_next(&leases, &config_lease_desc, &l) == 1;) {
        const bool applies = l.unix_uid != 0 && config_lease_is_served(&l) &&
                             blob_equal(l.protocol, blob_str("ssh"));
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

static int run_tool(const char *const *argv, struct buf *output, struct errmsg *em)
{
    const struct subprocess p = {.argv = argv,
                                 .out = SUBPROCESS_CAPTURE,
                                 .err = SUBPROCESS_CAPTURE,
                                 .output = output,
                                 .timeout_ms = 5000};
    buf_clear(output);
    const int status = subprocess_run(&p, em);
    return status > 0 ? errmsg_set(em, -ERR_IO, "%s: %s", argv[0], buf_cstr(output)) : status;
}

static int install_rules(const struct host_account *accounts, size_t count, struct errmsg *em)
{
    AUTO_BUF(output, TEXT_MAX);
    AUTO_BUF(timed, TEXT_MAX);
    AUTO_BUF(plain, TEXT_MAX); /* for sudo-rs, which rejects NOTAFTER */
    const struct host_account *last = accounts;
    for (const struct host_account *a = accounts; a < accounts + count; a++) {
        char end[32];
        struct tm utc;
        const time_t last_second = (a->sudo_until_ms - 1) / 1000; /* NOTAFTER is inclusive. */
        if (a->sudo_until_ms != 0 && gmtime_r(&last_second, &utc) != NULL) {
            (void)strftime(end, sizeof end, "%Y%m%d%H%M%SZ", &utc);
            buf_addf(&timed, "#%u ALL=(ALL:ALL) NOTAFTER=%s NOPASSWD: ALL\n", (uid_t)a->uid, end);
            buf_addf(&plain, "#%u ALL=(ALL:ALL) NOPASSWD: ALL\n", (uid_t)a->uid);
            last = a->sudo_until_ms > last->sudo_until_ms ? a : last;
        }
    }
    if (file_has(RULES, buf_blob(&timed)) || file_has(RULES, buf_blob(&plain))) {
        return 0;
    }
    int rc = run_tool((const char *[]){"sudo", "--version", NULL}, &output, em);
    const struct buf *rules = strstr(buf_cstr(&output), "sudo-rs") != NULL ? &plain : &timed;
    if (rc != 0 || (rc = file_write_atomic(DRAFT, buf_blob(rules), 0440, em)) != 0 ||
        (rc = run_tool((const char *[]){"visudo", "-cf", DRAFT, NULL}, &output, em)) != 0 ||
        (rc = file_rename(DRAFT, RULES, em)) != 0) {
        return rc;
    }
    const struct passwd *user = getpwuid((uid_t)last->uid);
    const char *ask[] = {"sudo", "-l", "-U", user != NULL ? user->pw_name : "", "/bin/sh", NULL};
    if (run_tool(ask, &output, NULL) != 0) {
        return errmsg_set(em, -ERR_IO, "sudo ignores the rule; include /etc/sudoers.d in sudoers");
    }
    return 0;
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

int sudo_apply(bool allowed, struct host_account *accounts, size_t count, struct errmsg *em)
{
    AUTO_BUF(former, CONFIG_ACCOUNTS_MAX * sizeof(uint32_t) * 2);
    uint32_t uids[3 * CONFIG_ACCOUNTS_MAX]; /* those that hold sudo, then those that have lost it */
    size_t held = 0;
    for (size_t i = 0; i < count && allowed; i++) {
        uids[held] = (uint32_t)accounts[i].uid;
        held += accounts[i].sudo_until_ms != 0;
    }
    size_t total = held;
    (void)file_read(HOLDERS, &former, NULL);
    for (size_t at = 0; at + sizeof *uids <= former.len; at += sizeof *uids) {
        memcpy(&uids[total], former.data + at, sizeof *uids);
        size_t first = 0;
        while (uids[first] != uids[total]) {
            first++;
        }
        total += first == total;
    }
    int rc = set_include(allowed, em);
    if (held == 0) {
        rc = allowed ? 0 : rc; /* A host without sudo is no error until a user needs it. */
    } else if (rc == 0 &&
               (rc = update_file(HOLDERS, blob_of(uids, total * sizeof *uids), em)) == 0) {
        rc = install_rules(accounts, count, em);
    }
    for (size_t i = 0; i < count && (!allowed || rc != 0); i++) {
        struct host_account *a = &accounts[i];
        if (a->sudo_until_ms != 0 && a->refusal == ACCOUNT_REFUSAL_NONE) {
            a->refusal = allowed ? ACCOUNT_REFUSAL_SUDO_FAILED : ACCOUNT_REFUSAL_SUDO_OFF;
        }
        a->sudo_until_ms = 0;
    }
    int end_rc;
    if (((held == 0 || rc != 0) && (end_rc = sudo_suspend(em)) != 0) ||
        (end_rc = processes_end(uids + held, total - held, PROCESSES_OF_SUDO, em)) != 0 ||
        (end_rc = update_file(HOLDERS, blob_of(uids, held * sizeof *uids), em)) != 0) {
        return end_rc;
    }
    return rc;
}
