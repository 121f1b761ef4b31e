/* This host's sshd, and whether it asks the node whom it may let in (agent/access/ssh.c). */
#ifndef RAP_ADMIN_CLI_SSH_SERVER_H
#define RAP_ADMIN_CLI_SSH_SERVER_H

#include "admin/cli/cli_priv.h"
#include "admin/cli/ssh/sshd_settings.h"
#include "package/ssh_anchor_file.h"
#include "wire/messages/account_msg.h"
#include "wire/messages/ssh_server_mark.h"

#include <limits.h>
#include <pwd.h>

/* Every connection that nodes make to an sshd of their own host comes from there (agent/access/dial.c). */
#define SSHD_NET "127.64.0.0/10"
#define SSHD_KEYS_COMMAND " ssh-server keys" /* after the program, in AuthorizedKeysCommand */
#define SSHD_ADDRESS "127.64.0.1" /* an example from SSHD_NET */
#define SSHD_UNPRIVILEGED_USER "nobody" /* Every distribution has this account. */
/* The characters of a path that neither sshd nor a shell interprets. */
#define SSHD_PLAIN_PATH "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._+-"

/* Finds sshd's configuration file, and checks that this user may turn keyless SSH on or off. Returns an exit code. */
int sshd_find_config(struct cli *c, bool on, char ret[PATH_MAX]);
/* Checks what `rap ssh-server on` can check before the host has joined. Returns an exit code. */
int sshd_check_options(struct cli *c);
/* A check of `rap doctor`: 1 there is something to say, 0 nothing. */
int sshd_check(const struct cli *c, struct cli_check *ret);
/* Like sshd, requires of a program that decides logins that only root can change it. */
int sshd_check_program(const char *path, struct errmsg *em);
/* Gives up root permanently. user may be NULL, which fails. */
bool sshd_become_user(const struct passwd *user);
/* Whether the account has a login shell, and a name that a Match line can hold. */
bool sshd_account_logs_in(const struct passwd *p);
/* Follows no link, because the daemon could point one at a socket that trusts root. Returns -1 on failure. */
int sshd_connect_to_node(const char *data_dir, uint32_t timeout_ms);

/* --- sshd_anchor.c --- */
/* As ssh_anchor_record, with the proof of a running or stopped node. -ERR_NOT_FOUND: the host has not joined yet.
 * -ERR_UNREACHABLE: the node gives no proof. */
int sshd_anchor_record(const struct cli *c, const char *path, bool replace, struct errmsg *em);
/* Finds the anchor of this command's node. False: it has none. */
bool sshd_find_anchor(const struct cli *c, char ret[PATH_MAX]);
/* Replaces the anchor after root has created a new membership. */
void sshd_anchor_renew(struct cli *c);
/* A check of `rap doctor`, as sshd_check. */
int sshd_anchor_check(const struct cli *c, struct cli_check *ret);

/* --- sshd_host.c: what differs between distributions --- */
/* Points the mark (SSH_SERVER_MARK) at a path by which the node can read rap.conf. Call it after each change of that file. */
int sshd_set_mark(const char *config, const char *mark, struct errmsg *em);
void sshd_remove_hard_link(const char *config);
bool sshd_node_reads_mark(const char *config, const char *data_dir);
bool sshd_includes_drop_ins(const char *config);
/* The account that runs the key command. Only the packages create one for that purpose. */
const char *sshd_keys_user(void);
/* The name of sshd's systemd unit. */
const char *sshd_unit(void);
/* An enforcing SELinux lets sshd use the node's socket only if the socket has the type from RAP's module. */
enum sshd_selinux { SSHD_SELINUX_OFF, SSHD_SELINUX_LABELLED, SSHD_SELINUX_UNLABELLED };
enum sshd_selinux sshd_selinux_state(const char *data_dir);

/* --- sshd_recording.c: the part of rap.conf for sessions that must be recorded --- */
/* Appends the Match block. keys_command: `rap ssh-server keys` with its options. host: sshd's settings for other connections. */
void sshd_recording_put_match(const char *keys_command, const struct sshd_settings *host,
                              struct buf *out);
/* Verifies that sshd applies the Match block to every account, and appends the lines by which the node knows it
 * (wire/messages/recording_msg.h). -ERR_CONFLICT: it does not; other errors: the check was not possible. On an error, `out` is
 * unchanged. */
int sshd_recording_verify(const char *config, struct buf *out, struct errmsg *em);
/* Whether sshd_recording_verify covers the account. It omits directory accounts, and those without a login shell. */
bool sshd_recording_verifies(const char *account);
/* Verifies that sshd would start the recorder for one account. The errors are those of sshd_recording_verify. */
int sshd_recording_verify_login(const char *config, const char *account, struct errmsg *em);
/* -ERR_CONFLICT: PAM lets an account set the environment of the shell that starts the recorder. Other errors: the check was not
 * possible. */
int sshd_check_pam(struct errmsg *em);
/* Whether this host has ever been asked to record a session. */
bool sshd_has_recorded(const char *data_dir);
/* A check of `rap doctor`, as sshd_check. */
int sshd_recording_check(const struct cli *c, struct cli_check *ret);

/* --- host_accounts.c: personal accounts. Functions without `em` return an exit code. --- */
struct host_accounts {
    const char *anchor;
    struct buf *stored; /* the caller's, for the file that `limits` points into */
    struct account_limits limits;
    bool opted_in; /* now or earlier */
};
/* Applies the options to the stored limits, checks them against this host, and changes no file. */
int host_accounts_choose(struct cli *c, struct host_accounts *h);
void host_accounts_put_match(struct buf *out);
/* -ERR_CONFLICT: sshd does not apply those Match blocks. */
int host_accounts_verify(struct cli *c, const char *config, struct errmsg *em);
/* Records where sshd listens, if accounts are on. */
int host_accounts_record_sshd(struct cli *c, const struct host_accounts *h, const char *config,
                              struct errmsg *em);
int host_accounts_save(const struct cli *c, struct host_accounts *h, struct errmsg *em);
/* Makes the helper apply the saved limits, and waits for it. */
int host_accounts_apply(struct cli *c, const struct host_accounts *h);
int host_accounts_turn_off(struct cli *c, const char *anchor);
/* A check of `rap doctor`, as sshd_check. */
int host_accounts_check(const struct cli *c, struct cli_check *ret);

/* --- restricted_accounts.c: `rap ssh-server on --restricted-keys` --- */
bool restricted_accounts_include(const char *config, const char *account);
/* Appends the line for rap.conf. Without the option, that is the present line, if there is one. Returns an exit code. */
int restricted_accounts_choose(struct cli *c, const char *config, struct buf *out);
void restricted_accounts_print(struct cli *c, const char *config);
/* A check of `rap doctor`, as sshd_check. */
int restricted_accounts_check(const struct cli *c, struct cli_check *ret);

#endif
