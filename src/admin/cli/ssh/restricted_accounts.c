/* The accounts whose restricted keys (restricted_key.h) may log in to sessions that must be recorded. The list is a comment in rap.conf,
 * because only root can write there, and because an option of the key command would break all logins after a rollback. */
#include "admin/cli/ssh/ssh_server.h"

#include "base/file.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/ssh_login.h"

#include <unistd.h>

#define DROP_IN_MAX (1U << 20)

/* Returns false if root has never chosen a list, not even an empty one. */
static bool read_restricted_accounts(const char *config, struct buf *out)
{
    AUTO_BUF(text, DROP_IN_MAX);
    char *path = xasprintf("%s" SSHD_DROP_IN, config);
    const int rc = file_read(path, &text, NULL);
    free(path);
    const char *line = strstr(buf_cstr(&text), SSHD_RESTRICTED_ACCOUNTS);
    if (rc != 0 || line == NULL) {
        return false;
    }
    line += strlen(SSHD_RESTRICTED_ACCOUNTS);
    buf_add(out, line, strcspn(line, "\n"));
    return true;
}

bool restricted_accounts_include(const char *config, const char *account)
{
    AUTO_BUF(list, DROP_IN_MAX);
    return read_restricted_accounts(config, &list) &&
           account_list_has(buf_blob(&list), blob_str(account));
}

static int check_restricted_accounts(struct cli *c, const char *list)
{
    const char *at = list;
    do {
        const struct blob name = blob_of(at, strcspn(at, ","));
        char account[SSH_LOGIN_MAX_BYTES + 1];
        if (!ssh_login_is_valid(name) || blob_equal(name, blob_str("none"))) {
            return cli_usage(c, NULL,
                             "--restricted-keys must be account names such as git,backup, or none");
        }
        (void)snprintf(account, sizeof account, "%.*s", (int)name.len, at);
        if (getpwnam(account) == NULL) {
            return cli_fail(c, -ERR_NOT_FOUND, "create the account first",
                            "--restricted-keys: this host has no account %s", account);
        }
        at += name.len;
    } while (*at++ == ',');
    return CLI_OK;
}

int restricted_accounts_choose(struct cli *c, const char *config, struct buf *out)
{
    AUTO_BUF(list, DROP_IN_MAX);
    const char *given = cli_get(c, "restricted-keys");
    if (given == NULL && !read_restricted_accounts(config, &list)) {
        return CLI_OK;
    }
    if (given != NULL && strcmp(given, "none") != 0) {
        const int rc = check_restricted_accounts(c, given);
        if (rc != CLI_OK) {
            return rc;
        }
        buf_add_str(&list, given);
    }
    buf_addf(out, SSHD_RESTRICTED_ACCOUNTS "%s\n", buf_cstr(&list));
    return CLI_OK;
}

void restricted_accounts_print(struct cli *c, const char *config)
{
    AUTO_BUF(list, DROP_IN_MAX);
    if (!c->json && read_restricted_accounts(config, &list) && list.len > 0) {
        cli_note(c, "keys with command= open these accounts regardless of --login: %s",
                 buf_cstr(&list));
    }
}

static const char *find_forge_account(void)
{
    static const char *const usual[] = {"git",    "gitea",    "forgejo",  "gogs",
                                        "gitlab", "gitolite", "gitolite3"};
    for (size_t i = 0; i < ARRAY_SIZE(usual); i++) {
        if (getpwnam(usual[i]) != NULL) {
            return usual[i];
        }
    }
    return NULL;
}

int restricted_accounts_check(const struct cli *c, struct cli_check *ret)
{
    char config[PATH_MAX];
    AUTO_BUF(list, DROP_IN_MAX);
    if (geteuid() != 0 || sshd_marked_config(c->data_dir, config, NULL) != 0) {
        return 0;
    }
    const bool chosen = read_restricted_accounts(config, &list);
    const char *forge = !chosen && sshd_has_recorded(c->data_dir) ? find_forge_account() : NULL;
    *ret = (struct cli_check){
        .check = "ssh_restricted_keys", .code = "ok", .result = CLI_CHECK_PASS};
    if (list.len > 0) {
        (void)snprintf(
            ret->text, sizeof ret->text,
            "with --record must, keys with command= open these accounts regardless of --login: %s",
            buf_cstr(&list));
    } else if (forge == NULL) {
        (void)snprintf(ret->text, sizeof ret->text,
                       "with --record must, keys with command= are refused; a Git forge needs "
                       "`sudo rap ssh-server on --restricted-keys git`");
    } else {
        ret->code = "ssh_restricted_keys_unset";
        ret->result = CLI_CHECK_WARN;
        (void)snprintf(
            ret->text, sizeof ret->text,
            "account %s may belong to a Git forge, whose keys are refused with --record must",
            forge);
        (void)snprintf(ret->next, sizeof ret->next,
                       "run `sudo rap ssh-server on --restricted-keys %s`, or `--restricted-keys "
                       "none` to keep refusing them",
                       forge);
    }
    return 1;
}
