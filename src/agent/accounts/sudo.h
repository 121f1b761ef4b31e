/* The sudo rules of personal accounts. */
#ifndef RAP_AGENT_ACCOUNTS_SUDO_H
#define RAP_AGENT_ACCOUNTS_SUDO_H

#include "agent/config.h"

/* Raises sudo_until_ms from 0 for each open account that has +sudo now in a lease for the sshd at `listeners`. accounts[i] belongs to
 * body->accounts[i]. Returns the next time at which the result can change, or INT64_MAX. Pure. */
int64_t sudo_decide(const struct config_body *body, struct blob listeners, int64_t now_ms,
                    struct host_account *accounts);
/* Installs these rules, and then ends what sudo has started for any account that has lost its rule since the host booted.
 * An account whose rule is not allowed or has no effect gets a refusal, and sudo_until_ms 0. After an error, call it again. */
int sudo_apply(bool allowed, struct host_account *accounts, size_t count, struct errmsg *em);
/* Removes the rules and ends no process, because the helper may only be restarting. */
int sudo_suspend(struct errmsg *em);

#endif
