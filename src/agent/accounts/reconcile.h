/* Makes the host's personal accounts match a verified configuration. Each pass starts from what it finds on the host. */
#ifndef RAP_AGENT_ACCOUNTS_RECONCILE_H
#define RAP_AGENT_ACCOUNTS_RECONCILE_H

#include "agent/accounts/rights.h"
#include "agent/accounts/unix_account.h"
#include "agent/config.h"

struct account_plan {
    struct config_account config;
    bool wanted;                           /* It is to be open, */
    char groups[SSH_LOGINS_MAX_BYTES + 1]; /* with these groups. */
    struct unix_account *found;            /* NULL: it must be created */
};

struct reconciliation {
    struct account_limits limits; /* The caller sets only this and the next two. */
    struct sshd_listeners sshd;
    bool may_unlock; /* false for a stored configuration, which may predate a revocation */
    struct host_account accounts[CONFIG_ACCOUNTS_MAX]; /* one for each config_account */
    struct account_rights rights[CONFIG_ACCOUNTS_MAX];
    struct account_plan plans[CONFIG_ACCOUNTS_MAX];
    struct unix_accounts host;
    int64_t now_ms;      /* the start of the pass, by the wall clock */
    int64_t deadline_ms; /* when its result changes next */
    bool changed;        /* It has locked or opened an account. */
    bool unfinished;     /* It has run out of time. */
    char error[256];     /* the first failure */
    /* Where each stage last ran out of time. It resumes there, so that an account that keeps failing slowly blocks no other. */
    size_t first_to_lock, first_to_open;
    struct buf problems, earlier_problems;
};
void accounts_reconcile(const struct config_body *body, struct reconciliation *r);

#endif
