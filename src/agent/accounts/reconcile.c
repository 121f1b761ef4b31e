#include "agent/accounts/reconcile.h"

#include "agent/access/lease_grants.h"
#include "agent/accounts/processes.h"
#include "agent/accounts/sudo.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"

#define ALL_ACCOUNTS "accounts" /* in the log, in place of a name */
#define STAGE_MS 1000 /* Many changes take several passes, so that no deadline waits for them. */

/* rc is an error or an enum account_refusal. Logs it unless the previous pass had it too, and returns the refusal. */
static uint64_t note_result(struct reconciliation *r, struct blob name, int rc,
                            const struct errmsg *em)
{
    if (rc == 0) {
        return ACCOUNT_REFUSAL_NONE;
    }
    char line[sizeof r->error];
    (void)snprintf(line, sizeof line, "%.*s: %.200s", (int)name.len, (const char *)name.data,
                   rc < 0 ? em->text : account_refusal_name((uint64_t)rc));
    for (char *at = line; *at != '\0'; at++) { /* A program's output must not break the status. */
        *at = *at < ' ' || *at > '~' || *at == '"' ? ' ' : *at;
    }
    if (!text_contains(buf_blob(&r->earlier_problems), line)) {
        log_warn(LOG_AGENT, rc < 0 ? "account change failed" : "account refused", "cause=\"%s\"",
                 line);
    }
    buf_add_str(&r->problems, line);
    if (rc > 0) {
        return (uint64_t)rc;
    }
    if (r->error[0] == '\0') {
        memcpy(r->error, line, sizeof line);
    }
    return ACCOUNT_REFUSAL_FAILED;
}

static bool lasts(struct reconciliation *r, int64_t ends_at_ms)
{
    const bool ahead = ends_at_ms > r->now_ms;
    if (ahead && ends_at_ms < r->deadline_ms) {
        r->deadline_ms = ends_at_ms;
    }
    return ahead;
}

/* Lists the groups that the account is to have now, and returns the first reason why it lacks another. */
static int choose_groups(struct reconciliation *r, const struct config_account *wanted,
                         char *groups)
{
    char memory[SSH_LOGINS_MAX_BYTES + 1];
    text_copy(memory, sizeof memory, wanted->group_ends);
    for (const char *end = strchr(memory, '='); end != NULL; end = strchr(end + 1, '=')) {
        (void)lasts(r, strtoll(end + 1, NULL, 10));
    }
    int refusal = ACCOUNT_REFUSAL_NONE;
    struct blob rest = lease_remaining_logins(wanted->groups, wanted->group_ends, r->now_ms,
                                              memory);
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
static void plan_account(struct reconciliation *r, struct account_plan *p,
                         struct host_account *status)
{
    struct errmsg em = ERRMSG_INIT;
    struct unix_account *a = unix_accounts_find(&r->host, p->config.name);
    int rc;
    *status = (struct host_account){.uid = p->config.uid};
    if (!lasts(r, p->config.ends_at_ms)) {
        return;
    }
    if (!personal_name_is_valid(p->config.name)) {
        p->config.name = blob_str(ALL_ACCOUNTS);
        rc = errmsg_set(&em, -ERR_INVALID, "the configuration has an invalid account name");
    } else if (!uid_range_has(r->limits.uids, p->config.uid)) {
        rc = ACCOUNT_REFUSAL_UID_OUTSIDE_LIMITS;
    } else if (a != NULL &&
               (a->uid != p->config.uid || !personal_gecos_is_of(a->gecos, &p->config.user_id))) {
        rc = ACCOUNT_REFUSAL_NAME_TAKEN;
    } else {
        rc = choose_groups(r, &p->config, p->groups);
        p->wanted = true;
        p->found = a;
    }
    if (p->found != NULL) {
        a->listed = true;
        a->kept = status->open = a->open && accounts_include(p->groups, a->groups);
        status->groups = blob_str(a->kept ? a->groups : "");
    }
    status->refusal = note_result(r, p->config.name, rc, &em);
}

static void apply_sudo(const struct config_body *body, struct reconciliation *r)
{
    struct errmsg em = ERRMSG_INIT;
    (void)lasts(r, sudo_decide(body, r->now_ms, r->accounts));
    const int rc = sudo_apply(r->limits.accounts && r->limits.sudo, r->accounts,
                              body->accounts.count, &em);
    (void)note_result(r, blob_str(PERSONAL_SUDO), rc, &em);
}

/* Returns whether all their processes have ended. */
static bool lock_others(struct reconciliation *r)
{
    struct errmsg em = ERRMSG_INIT;
    uint32_t *uids = xcalloc(r->host.count + 1, sizeof *uids);
    size_t count = 0;
    bool logind_works = true; /* If it hangs, a pass waits for it only once. */
    const uint64_t until_ms = clock_mono_ms() + STAGE_MS;
    for (struct unix_account *a = r->host.all; a < r->host.all + r->host.count; a++) {
        if (a->kept) {
            continue;
        }
        uids[count++] = a->uid;
        if (!a->locked && !r->unfinished) {
            r->changed |= note_result(r, blob_str(a->name), unix_account_set(a, false, "", &em),
                                      &em) == 0;
            r->unfinished = clock_mono_ms() > until_ms;
        }
        if (a->locked && !a->listed && logind_works) {
            logind_works = note_result(r, blob_str(a->name), unix_account_log_out(a, &em), &em) ==
                           0;
        }
    }
    const int rc = processes_end(uids, count, PROCESSES_ALL, &em);
    free(uids);
    return note_result(r, blob_str(ALL_ACCOUNTS), rc, &em) == ACCOUNT_REFUSAL_NONE;
}

static int open_account(struct account_plan *p, bool processes_ended, struct errmsg *em)
{
    struct unix_account created, *a = p->found != NULL ? p->found : &created;
    int rc = 0;
    if (p->found == NULL) {
        rc = unix_account_create(&p->config, a, em);
    } else if (!a->kept && !a->locked) {
        rc = errmsg_set(em, -ERR_BUSY, "the account must be locked first");
    } else if (!a->kept && !processes_ended) {
        rc = processes_end(&a->uid, 1, PROCESSES_ALL, em);
    }
    if (rc != 0) {
        return rc;
    }
    return unix_account_set(a, true, p->groups, em);
}

void accounts_reconcile(const struct config_body *body, struct reconciliation *r)
{
    struct errmsg em = ERRMSG_INIT;
    struct config_iter it;
    buf_fini(&r->earlier_problems);
    free(r->host.all);
    *r = (struct reconciliation){.limits = r->limits,
                                 .host.allowed_groups = r->limits.groups,
                                 .now_ms = clock_wall_ms(),
                                 .deadline_ms = INT64_MAX,
                                 .earlier_problems = r->problems,
                                 .problems.max = CONFIG_MAX_BYTES};
    const int read_rc = unix_accounts_read(&r->host, &em);
    (void)note_result(r, blob_str(ALL_ACCOUNTS), read_rc, &em);
    config_iter_init(&it, body->accounts);
    for (size_t i = 0; i < body->accounts.count; i++) {
        CHECK(config_next(&it, &config_account_desc, &r->plans[i].config) == 1);
        plan_account(r, &r->plans[i], &r->accounts[i]);
    }
    apply_sudo(body, r);
    if (read_rc != 0) {
        return;
    }
    const bool processes_ended = lock_others(r);
    const uint64_t until_ms = clock_mono_ms() + STAGE_MS;
    for (size_t i = 0; i < body->accounts.count && !r->unfinished; i++) {
        struct account_plan *p = &r->plans[i];
        if (!p->wanted || (r->accounts[i].open && accounts_include(p->found->groups, p->groups))) {
            continue;
        }
        const int rc = open_account(p, processes_ended, &em);
        if (rc == 0) {
            r->changed = r->accounts[i].open = true;
            r->accounts[i].groups = blob_str(p->groups);
        } else {
            r->accounts[i].refusal = note_result(r, p->config.name, rc, &em);
        }
        r->unfinished = rc <= 0 && clock_mono_ms() > until_ms;
    }
    if (r->changed) {
        apply_sudo(body, r);
    }
}
