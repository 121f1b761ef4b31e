/* Reads and changes the personal accounts in the host's own files. */
#ifndef RAP_AGENT_ACCOUNTS_UNIX_ACCOUNT_H
#define RAP_AGENT_ACCOUNTS_UNIX_ACCOUNT_H

#include "base/err.h"
#include "package/sshd_listeners.h"
#include "wire/messages/account_msg.h"

struct unix_account {
    char name[PERSONAL_NAME_MAX_BYTES + 1], gecos[64], home[256], groups[SSH_LOGINS_MAX_BYTES + 1];
    uint32_t uid;
    bool lost_gecos;   /* `gecos` is from the copy, and /etc/passwd has another. */
    bool open, locked; /* Neither is set after some interrupted or manual changes. */
    bool listed, kept; /* for the caller: it is to be open; it loses no access */
};

struct unix_accounts {
    struct blob allowed_groups; /* The caller sets only this. */
    struct unix_account *all;   /* The caller frees it, also after an error. */
    size_t count;
    char groups[SSH_LOGINS_MAX_BYTES + 1]; /* those of `allowed_groups` that exist */
};
int unix_accounts_read(struct unix_accounts *host, struct errmsg *em);
struct unix_account *unix_accounts_find(const struct unix_accounts *host, struct blob name);

/* These two change nothing if they find a collision. With ACCOUNT_REFUSAL_FAILED, `em` has the error. A new account is locked. */
enum account_refusal unix_account_create(const struct config_account *wanted,
                                         struct unix_account *a, struct errmsg *em);
enum account_refusal unix_account_set(struct unix_account *a, bool open, const char *groups,
                                      struct errmsg *em);
/* Makes logind forget the account. Runs no program if logind is absent or does not know the account. */
int unix_account_log_out(const struct unix_account *a, struct errmsg *em);

#endif
