#include "agent/accounts/reconcile.h"

#include "agent/access/lease_grants.h"
#include "agent/accounts/processes.h"
#include "agent/accounts/sudo.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

#include <sys/param.h>

#define ALL_ACCOUNTS "accounts" /* in the log, in place of a name */
#define STAGE_MS 1000 /* Many changes take several passes, so that no deadline waits for them. */

/* Logs a refusal unless the previous pass had it too. `em` has the error of ACCOUNT_REFUSAL_FAILED. */
static void note_refusal(struct reconciliation *r, struct blob name, enum account_refusal refusal,
                         const struct errmsg *em)
{
    if (refusal == ACCOUNT_REFUSAL_NONE) {
        return;
    }
    const bool failed = refusal == ACCOUNT_REFUSAL_FAILED;
    char line[sizeof r->error];
    (void)snprintf(line, sizeof line, "%.*s: %.200s", (int)name.len, (const char *)name.data,
                   failed ? em->text : account_refusal_name(refusal));
    for (char *at = line; *at != '\0'; at++) { /* A program's output must not break the status. */
        if (*at < ' ' || *at > '~' || *at == '"') {
            *at = ' ';
        }
    }
    /* The first word names the step. The rest can have a pid or a temporary name, which differs in each pass. */
    char step[sizeof line];
    const size_t cause = MIN(name.len + strlen(": "), strlen(line));
    text_copy(step, sizeof step, blob_of(line, cause + strcspn(line + cause, " ")));
    if (!text_contains(buf_blob(&r->earlier_problems), step)) {
        log_warn(LOG_AGENT, failed ? "account change failed" : "account refused", "cause=\"%s\"",
                 line);
    }
    buf_add_str(&r->problems, line);
    if (failed && r->error[0] == '\0') {
        memcpy(r->error, line, sizeof line);
    }
}

static void note_failure(struct reconciliation *r, const char *name, const struct errmsg *em)
{
    note_refusal(r, blob_str(name), ACCOUNT_REFUSAL_FAILED, em);
}

static void schedule_pass(struct reconciliation *r, int64_t at_ms)
{
    if (at_ms > r->now_ms && at_ms < r->deadline_ms) {
        r->deadline_ms = at_ms;
    }
}

/* Lists the groups that the account is to have now, and returns the first reason why it lacks another. */
static enum account_refusal choose_groups(const struct reconciliation *r,
                                          const struct account_rights *rights, const char *held,
                                          char *groups)
{
    char granted[SSH_LOGINS_MAX_BYTES + 1];
    memcpy(granted, rights->groups, sizeof granted);
    struct blob rest = blob_str(rights->groups_to_keep);
    for (struct blob group; account_list_next(&rest, &group);) {
        if (account_list_has(blob_str(held), group)) {
            (void)account_list_add(granted, SSH_LOGINS_MAX_BYTES, group);
        }
    }
    enum account_refusal refusal = ACCOUNT_REFUSAL_NONE;
    rest = blob_str(granted);
    for (struct blob group; account_list_next(&rest, &group);) {
        if (account_list_has(blob_str(r->host.groups), group)) {
            (void)account_list_add(groups, SSH_LOGINS_MAX_BYTES, group);
        } else if (refusal == ACCOUNT_REFUSAL_NONE) {
            refusal = account_list_has(r->limits.groups, group) ? ACCOUNT_REFUSAL_GROUP_MISSING
                                                                : ACCOUNT_REFUSAL_GROUP_NOT_ALLOWED;
        }
    }
    return refusal;
}

/* Changes nothing. An account that loses a group is not kept: it is locked and opened again, so that no process keeps the group
 * even if the helper is killed in between. */
static void plan_account(struct reconciliation *r, const struct account_rights *rights,
                         struct account_plan *p, struct host_account *status)
{
    struct errmsg em = ERRMSG_INIT;
    struct unix_account *a = unix_accounts_find(&r->host, p->config.name);
    *status = (struct host_account){.uid = p->config.uid};
    const bool is_open = a != NULL && a->open;
    if (!(is_open ? rights->may_stay_open : rights->may_open)) {
        return;
    }
    if (!personal_name_is_valid(p->config.name)) {
        p->config.name = blob_str(ALL_ACCOUNTS);
        status->refusal = ACCOUNT_REFUSAL_FAILED;
        errmsg_set_text(&em, "the configuration has an invalid account name");
    } else if (!uid_range_has(r->limits.uids, p->config.uid)) {
        status->refusal = ACCOUNT_REFUSAL_UID_OUTSIDE_LIMITS;
    } else if (a != NULL &&
               (a->uid != p->config.uid || !personal_gecos_is_of(a->gecos, &p->config.user_id))) {
        status->refusal = ACCOUNT_REFUSAL_NAME_TAKEN;
    } else {
        status->refusal = choose_groups(r, rights, is_open ? a->groups : "", p->groups);
        p->wanted = r->may_unlock || is_open;
        p->found = a;
    }
    if (a != NULL && p->found == a) {
        a->listed = true;
        a->kept = a->open && accounts_include(p->groups, a->groups);
        status->open = a->kept;
        status->groups = blob_str(a->kept ? a->groups : "");
    }
    note_refusal(r, p->config.name, status->refusal, &em);
}

static void apply_sudo(const struct config_body *body, struct reconciliation *r)
{
    struct errmsg em = ERRMSG_INIT;
    schedule_pass(r, sudo_decide(body, blob_str(r->sshd.current), r->now_ms, r->accounts));
    const bool allowed = r->limits.accounts && r->limits.sudo;
    if (sudo_apply(allowed, r->accounts, body->accounts.count, &em) != 0) {
        note_failure(r, PERSONAL_SUDO, &em);
    }
}

/* Locks the accounts that are not kept. With accounts off, no later pass would finish this. */
static void lock_accounts(struct reconciliation *r)
{
    struct errmsg em = ERRMSG_INIT;
    const uint64_t until_ms = r->limits.accounts ? clock_mono_ms() + STAGE_MS : UINT64_MAX;
    for (size_t n = 0; n < r->host.count; n++) {
        const size_t i = (r->first_to_lock + n) % r->host.count;
        struct unix_account *a = &r->host.all[i];
        if (a->kept || a->locked) {
            continue;
        }
        if (clock_mono_ms() > until_ms) {
            /* Without an error, the status would mean that the remaining accounts are locked. */
            errmsg_set_text(&em, "some are not locked yet");
            note_failure(r, ALL_ACCOUNTS, &em);
            r->first_to_lock = i;
            r->unfinished = true;
            return;
        }
        note_refusal(r, blob_str(a->name), unix_account_set(a, false, "", &em), &em);
        r->changed = r->changed || a->locked;
    }
}

/* Ends the sessions and processes of the accounts that are not kept. Returns whether no process remains. */
static bool end_sessions(struct reconciliation *r)
{
    struct errmsg em = ERRMSG_INIT;
    uint32_t *uids = xcalloc(r->host.count + 1, sizeof *uids);
    size_t count = 0;
    bool logind_works = true; /* If it hangs, a pass waits for it only once. */
    for (const struct unix_account *a = r->host.all; a < r->host.all + r->host.count; a++) {
        if (!a->kept) {
            uids[count++] = a->uid;
        }
        if (a->locked && !a->listed && logind_works && unix_account_log_out(a, &em) != 0) {
            note_failure(r, a->name, &em);
            logind_works = false;
        }
    }
    const bool ended = processes_end(uids, count, PROCESSES_ALL, &em) == 0;
    free(uids);
    if (!ended) {
        note_failure(r, ALL_ACCOUNTS, &em);
    }
    return ended;
}

static enum account_refusal open_account(struct unix_accounts *host, struct account_plan *p,
                                         bool processes_ended, struct errmsg *em)
{
    struct unix_account *a = p->found != NULL ? p->found : &host->all[host->count];
    if (p->found == NULL) {
        const enum account_refusal refusal = unix_account_create(&p->config, a, em);
        if (refusal != ACCOUNT_REFUSAL_NONE) {
            return refusal;
        }
        host->count++;
    } else if (!a->kept && !a->locked) {
        errmsg_set_text(em, "the account must be locked first");
        return ACCOUNT_REFUSAL_FAILED;
    } else if (!a->kept && !processes_ended && processes_end(&a->uid, 1, PROCESSES_ALL, em) != 0) {
        return ACCOUNT_REFUSAL_FAILED;
    }
    return unix_account_set(a, true, p->groups, em);
}

static void open_accounts(struct reconciliation *r, size_t count, bool processes_ended)
{
    struct errmsg em = ERRMSG_INIT;
    const uint64_t until_ms = clock_mono_ms() + STAGE_MS;
    bool is_late = false;
    for (size_t n = 0; n < count; n++) {
        const size_t i = (r->first_to_open + n) % count;
        struct account_plan *p = &r->plans[i];
        struct host_account *status = &r->accounts[i];
        if (!p->wanted || (status->open && accounts_include(p->found->groups, p->groups))) {
            continue;
        }
        if (is_late) {
            r->first_to_open = i;
            r->unfinished = true;
            return;
        }
        const enum account_refusal refusal = open_account(&r->host, p, processes_ended, &em);
        if (refusal == ACCOUNT_REFUSAL_NONE) {
            r->changed = true;
            status->open = true;
            status->groups = blob_str(p->groups);
        } else {
            status->refusal = refusal;
            note_refusal(r, p->config.name, refusal, &em);
        }
        /* A collision recurs in every pass, and must not keep the accounts after it waiting. */
        if (refusal == ACCOUNT_REFUSAL_NONE || refusal == ACCOUNT_REFUSAL_FAILED) {
            is_late = clock_mono_ms() > until_ms;
        }
    }
}

/* Leaves room for `more` new accounts. After an error, the accounts remain as the previous pass has left them. */
static bool read_host(struct reconciliation *r, size_t more)
{
    struct errmsg em = ERRMSG_INIT;
    struct unix_accounts host = {.allowed_groups = r->limits.groups};
    if (unix_accounts_read(&host, &em) != 0) {
        note_failure(r, ALL_ACCOUNTS, &em);
        free(host.all);
        for (size_t i = 0; i < r->host.count; i++) {
            r->host.all[i].listed = false;
            r->host.all[i].kept = false;
        }
        return false;
    }
    free(r->host.all);
    r->host = host;
    r->host.all = xrealloc(host.all, (host.count + more + 1) * sizeof *host.all);
    return true;
}

void accounts_reconcile(const struct config_body *body, struct reconciliation *r)
{
    struct config_iter it;
    buf_fini(&r->earlier_problems);
    *r = (struct reconciliation){.limits = r->limits,
                                 .sshd = r->sshd,
                                 .may_unlock = r->may_unlock,
                                 .host = r->host,
                                 .first_to_lock = r->first_to_lock,
                                 .first_to_open = r->first_to_open,
                                 .now_ms = clock_wall_ms(),
                                 .deadline_ms = INT64_MAX,
                                 .earlier_problems = r->problems,
                                 .problems.max = CONFIG_MAX_BYTES};
    const bool has_read = read_host(r, body->accounts.count);
    schedule_pass(r, account_rights_decide(body, &r->sshd, r->now_ms, r->rights));
    config_iter_init(&it, body->accounts);
    for (size_t i = 0; i < body->accounts.count; i++) {
        CHECK(config_next(&it, &config_account_desc, &r->plans[i].config) == 1);
        plan_account(r, &r->rights[i], &r->plans[i], &r->accounts[i]);
        if (!has_read && r->plans[i].wanted && !r->accounts[i].open) {
            r->accounts[i].refusal = ACCOUNT_REFUSAL_FAILED; /* Otherwise a login waits in vain. */
        }
    }
    apply_sudo(body, r);
    lock_accounts(r);
    const bool processes_ended = end_sessions(r);
    if (has_read && !r->unfinished) {
        open_accounts(r, body->accounts.count, processes_ended);
    }
    if (r->changed) {
        apply_sudo(body, r);
    }
}
