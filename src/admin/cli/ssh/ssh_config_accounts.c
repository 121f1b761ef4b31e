#include "admin/cli/ssh/ssh_config_accounts.h"

#include "admin/cli/ssh/ssh_setting.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <strings.h>
#include <uv.h>

/* The ssh of Windows writes the name as domain\name in lower case, and the ssh of Git for Windows as DOMAIN+name. */
bool ssh_is_local_account(const char *user)
{
    uv_passwd_t self;
    if (uv_os_get_passwd(&self) != 0) {
        return false;
    }
    const char *separator = OS_IS_WINDOWS ? strpbrk(user, "\\+") : NULL;
    const char *name = separator == NULL ? user : separator + 1;
    const bool same = OS_IS_WINDOWS ? strcasecmp(self.username, name) == 0
                                    : strcmp(self.username, name) == 0;
    uv_os_free_passwd(&self);
    return same;
}

static bool is_local_name(struct blob account)
{
    char name[SSH_LOGIN_MAX_BYTES + 1];
    text_copy(name, sizeof name, account);
    return ssh_is_local_account(name);
}

static void add_to_list(struct buf *list, struct blob one)
{
    buf_add_str(list, list->len == 0 ? "" : ",");
    buf_add(list, one.data, one.len);
}

/* A valid name has no wildcard, token, space or quote, so ssh reads it as text. */
static void add_valid_accounts(const char *accounts, struct buf *out)
{
    for (struct blob rest = blob_str(accounts), one; account_list_next(&rest, &one);) {
        if (ssh_login_is_valid(one) && one.data[0] != '+') {
            add_to_list(out, one);
        }
    }
}

/* The local account if it is granted, or else the first. */
static struct blob default_account(struct blob accounts)
{
    struct blob first = blob_of(NULL, 0);
    for (struct blob one; account_list_next(&accounts, &one);) {
        if (is_local_name(one)) {
            return one;
        }
        first = first.len == 0 ? one : first;
    }
    return first;
}

/* The generated file comes first, so its User would override that of the user's own file. Returns false if that must not happen. */
static bool choose_account(const struct ssh_config_host *host, struct blob name,
                           struct blob accounts, struct blob *ret)
{
    const enum ssh_scope scope = ssh_setting_find_for_host(host->user_config, name,
                                                           blob_str(host->host_names), "User", ret);
    if (scope == SSH_APPLIES_NEVER) {
        *ret = default_account(accounts);
        return true;
    }
    return scope == SSH_APPLIES_ALWAYS && account_list_has(accounts, *ret);
}

static bool choose_common_account(const struct ssh_config_host *host, struct blob accounts,
                                  struct blob *ret)
{
    *ret = blob_of(NULL, 0);
    for (struct blob rest = blob_str(host->names), name, one; account_list_next(&rest, &name);) {
        if (!choose_account(host, name, accounts, &one) ||
            (ret->len > 0 && !blob_equal(*ret, one))) {
            return false;
        }
        *ret = one;
    }
    return true;
}

/* Returns whether each name of the host gets an account. */
static bool put_users(const struct ssh_config_host *host, struct blob accounts, struct buf *out)
{
    struct blob account;
    if (choose_common_account(host, accounts, &account)) {
        buf_addf(out, "Match host %s\n    User %.*s\n", host->host_names, (int)account.len,
                 (const char *)account.data);
        return true;
    }
    bool is_complete = true;
    for (struct blob rest = blob_str(host->names), name; account_list_next(&rest, &name);) {
        if (!choose_account(host, name, accounts, &account)) {
            is_complete = false;
            continue;
        }
        buf_addf(out, "Match host %s originalhost %.*s\n    User %.*s\n", host->host_names,
                 (int)name.len, (const char *)name.data, (int)account.len,
                 (const char *)account.data);
    }
    return is_complete;
}

void ssh_config_put_accounts(const struct ssh_config_host *host, struct buf *out)
{
    const struct listed_resource *r = host->resource;
    AUTO_BUF(accounts, sizeof r->accounts);
    AUTO_BUF(keyless, sizeof r->accounts);
    add_valid_accounts(r->needs_request ? r->requestable : r->accounts, &accounts);
    if (strcmp(r->keyless_ssh, "on") != 0 || accounts.len == 0) {
        return;
    }
    /* While User is not set, Match compares the local name, although the user's own file then selects another account. */
    const bool has_user = put_users(host, buf_blob(&accounts), out);
    for (struct blob rest = buf_blob(&accounts), one; account_list_next(&rest, &one);) {
        if (has_user || !is_local_name(one)) {
            add_to_list(&keyless, one);
        }
    }
    /* Otherwise ssh offers the agent's keys first, and sshd gives up after a few. Agent forwarding is not affected. */
    if (keyless.len > 0) {
        buf_addf(out,
                 "Match host %s user %s\n    IdentitiesOnly yes\n    PubkeyAuthentication yes\n",
                 host->host_names, buf_cstr(&keyless));
    }
}
