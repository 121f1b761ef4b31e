/* `rap ssh-server on|off`: this host's sshd lets people in as the users that their grants name, without keys of theirs on it. One
 * file in sshd_config.d says so, for connections that the node makes; all others are as they were. */
#include "admin/cli/ssh/ssh_server.h"

#include "admin/cli/cli_util.h"
#include "base/file.h"
#include "base/text.h"
#include "package/handover.h"
#include "package/install_hint.h"
#include "package/selinux.h"
#include "package/service.h"
#include "package/sshd_listeners.h"
#include "wire/messages/access_msg.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define CONFIG_MAX (1u << 20)
#define NO_ED25519 \
    "PubkeyAcceptedAlgorithms lacks ssh-ed25519, which keyless SSH needs and a FIPS crypto policy forbids"
#define SELINUX_BLOCKS "SELinux is enforcing, and the node's socket lacks the label that lets sshd use it"

static int query_sample(const char *config, const char *address, struct sshd_settings *ret,
                        struct errmsg *em)
{
    return sshd_query(config, (struct sshd_connection){address, SSHD_UNPRIVILEGED_USER, 0}, ret,
                      em);
}

/* Its configuration was read again: 1; 0 nobody runs by that. */
static int reload_sshd(const char *pid_file)
{
    char comm[64], name[32] = "";
    struct buf text;
    buf_init(&text, 64);
    long pid = file_read(pid_file, &text, NULL) == 0 ? strtol(buf_cstr(&text), NULL, 10) : 0;
    buf_clear(&text);
    (void)snprintf(comm, sizeof comm, "/proc/%ld/comm", pid);
    if (pid > 1 && file_read(comm, &text, NULL) == 0) {
        (void)snprintf(name, sizeof name, "%s", buf_cstr(&text));
    }
    buf_fini(&text);
    return strcmp(name, "sshd\n") == 0 && kill((pid_t)pid, SIGHUP) == 0;
}

/* --- on and off --- */

static int check_root_owns(const char *path, struct errmsg *em)
{
    char at[PATH_MAX];
    struct stat st;
    (void)snprintf(at, sizeof at, "%s", path);
    for (bool more = at[0] == '/'; more;) {
        if (stat(at, &st) != 0 || st.st_uid != 0 || (st.st_mode & 022) != 0) {
            return errmsg_set(
                em, -ERR_DENIED,
                "sshd only runs programs that root alone can modify, but other users can modify %s",
                at);
        }
        char *slash = strrchr(at, '/');
        more = at[1] != '\0';
        slash[slash == at] = '\0';
    }
    return path[0] == '/' ? 0 : errmsg_set(em, -ERR_INVALID, "%s is not an absolute path", path);
}

/* A link must not lead into a directory of another user. */
int sshd_check_program(const char *path, struct errmsg *em)
{
    char resolved[PATH_MAX];
    const int rc = check_root_owns(path, em);
    return rc == 0 && realpath(path, resolved) != NULL ? check_root_owns(resolved, em) : rc;
}

/* Checks that sshd would start the key command, and that its account can execute it. */
static int check_keys_command(const struct sshd_settings *now, struct errmsg *em)
{
    char program[PATH_MAX];
    int status = 0;
    text_copy(program, sizeof program, blob_of(now->command, strcspn(now->command, " \t")));
    const struct passwd *user = getpwnam(now->user); /* NULL for %u */
    const int rc = sshd_check_program(program, em);
    if (rc != 0 || user == NULL) {
        return rc;
    }
    const pid_t child = fork();
    if (child == 0) {
        _exit(sshd_become_user(user) && access(program, X_OK) == 0 ? 0 : 1);
    }
    if (child < 0 || waitpid(child, &status, 0) != child) {
        return file_errno("check", program, em);
    }
    if (status != 0) {
        return errmsg_set(em, -ERR_DENIED, "the account %s cannot execute %s", now->user, program);
    }
    return 0;
}

struct server {
    char config[PATH_MAX], file[PATH_MAX + 16], mark[PATH_MAX + 16], program[PATH_MAX];
    char data_dir[PATH_MAX], anchor[PATH_MAX + 16];
    bool is_service; /* The node is the packaged service, whose key command needs no options. */
    const char *restricted_line; /* from restricted_accounts_choose */
    struct host_accounts accounts;
};

int sshd_find_config(struct cli *c, bool on, char ret[PATH_MAX])
{
    const char *config = cli_get(c, "config");
    struct instance instance;
    if (on && instance_of_dir(c->data_dir, &instance)) {
        return cli_fail(
            c, -ERR_UNSUPPORTED, "use SSH keys or passwords for this cluster's users",
            "instance %s cannot offer keyless SSH, which belongs to the host's first membership",
            instance.name);
    }
    if (geteuid() != 0) {
        return cli_fail(c, -ERR_DENIED, "run the command with sudo",
                        "only root can configure sshd");
    }
    if (realpath(config == NULL ? SSHD_CONFIG : config, ret) == NULL) {
        return cli_fail(c, -ERR_NOT_FOUND, install_hint(HOST_SSH_SERVER), "%s: %s",
                        config == NULL ? SSHD_CONFIG : config, strerror(errno));
    }
    return CLI_OK;
}

static int find_server(struct cli *c, bool on, struct server *ret)
{
    char dir[PATH_MAX];
    const int rc = sshd_find_config(c, on, ret->config);
    if (rc != CLI_OK) {
        return rc;
    }
    bool node = realpath(c->data_dir, dir) != NULL;
    if (!node && on) {
        return cli_fail(c, -ERR_NOT_FOUND, "run `rap join TOKEN` to join a cluster",
                        "this host is not a node: %s: %s", c->data_dir, strerror(errno));
    }
    if (!node) { /* there was one */
        (void)snprintf(dir, sizeof dir, "%s", c->data_dir);
    }
    (void)handover_lasting_path(ret->program, sizeof ret->program); /* A failure leaves it empty. */
    (void)snprintf(ret->file, sizeof ret->file, "%s" SSHD_DROP_IN, ret->config);
    (void)snprintf(ret->mark, sizeof ret->mark, "%s/%s", dir, SSH_SERVER_MARK);
    memcpy(ret->data_dir, dir, sizeof dir);
    ret->is_service = c->own_dir || cli_may_pin_host(c);
    if (ret->is_service) {
        (void)snprintf(ret->anchor, sizeof ret->anchor, SSH_ANCHOR_OF_SERVICE);
    } else {
        (void)snprintf(ret->anchor, sizeof ret->anchor, "%s" SSH_ANCHOR_SUFFIX, ret->config);
    }
    return CLI_OK;
}

static void put_keys_command(const struct server *s, struct buf *out)
{
    if (s->is_service) {
        buf_addf(out, "%s" SSHD_KEYS_COMMAND, s->program);
    } else {
        buf_addf(out, "%s" SSH_ANCHOR_OPTION "%s --data-dir %s", s->program, s->anchor,
                 s->data_dir);
    }
}

/* A command of the host's own for connections from here goes on: ours runs it when it does not know the key. user "": everybody */
static void put_match(const struct server *s, const char *user, const struct sshd_settings *own,
                      struct buf *out)
{
    bool chained = own->command[0] != '\0';
    buf_addf(out, "Match Address " SSHD_NET "%s%s\n    AuthorizedKeysCommand ",
             user[0] == '\0' ? "" : " User ", user);
    put_keys_command(s, out);
    /* An earlier Match block that names an account takes precedence over this file. */
    const struct passwd *named = getpwnam(own->user);
    /* sshd passes the account to a command that has no arguments. */
    const bool bare = chained && strpbrk(own->command, " \t") == NULL;
    buf_addf(out, " %%u %%t %%k%s%s%s\n    AuthorizedKeysCommandUser %s\n", chained ? " -- " : "",
             own->command, bare ? " %u" : "",
             chained || (named != NULL && named->pw_uid != 0) ? own->user : sshd_keys_user());
}

bool sshd_account_logs_in(const struct passwd *p)
{
    const char *shell = strrchr(p->pw_shell, '/');
    return strpbrk(p->pw_name, ",*?!#\"\\ \t") == NULL &&
           (shell == NULL || (strcmp(shell, "/nologin") != 0 && strcmp(shell, "/false") != 0));
}

/* Users of this host with a command of their own, as `git` has it where repositories are: of what fits, sshd takes the first. */
static int put_users(const struct server *s, const struct sshd_settings *all, struct buf *out,
                     struct errmsg *em)
{
    const struct passwd *p;
    struct sshd_settings own;
    int rc = 0;
    FILE *users = fopen("/etc/passwd", "re");
    if (users == NULL) {
        return file_errno("read", "/etc/passwd", em);
    }
    while (rc == 0 && (p = fgetpwent(users)) != NULL) {
        if (!sshd_account_logs_in(p)) {
            continue;
        }
        rc = sshd_query(s->config, (struct sshd_connection){"127.0.0.1", p->pw_name, 0}, &own, em);
        if (rc == 0 &&
            (strcmp(own.command, all->command) != 0 || strcmp(own.user, all->user) != 0)) {
            put_match(s, p->pw_name, &own, out);
        }
    }
    (void)fclose(users);
    return rc;
}

static int put_file(const struct server *s, struct buf *out, struct errmsg *em)
{
    struct sshd_settings all;
    int rc = query_sample(s->config, "127.0.0.1", &all, em);
    buf_add_str(out, "# Created by `rap ssh-server on`, removed by `rap ssh-server off`.\n# For "
                     "connections from this host's node, grants determine the allowed "
                     "logins.\n" SSH_PROOF_READERS "\n");
    if (s->accounts.opted_in) {
        host_accounts_put_match(out);
    }
    if (rc == 0) {
        rc = put_users(s, &all, out, em);
    }
    if (rc == 0) {
        struct buf keys_command;
        buf_init(&keys_command, CONFIG_MAX);
        put_keys_command(s, &keys_command);
        put_match(s, "", &all, out);
        sshd_recording_put_match(buf_cstr(&keys_command), &all, out);
        buf_fini(&keys_command);
        buf_add_str(out, s->restricted_line);
    }
    return rc != 0         ? rc
           : out->err != 0 ? errmsg_set(em, -ERR_TOO_LARGE,
                                        "too many users have their own AuthorizedKeysCommand")
                           : 0;
}

/* The anchor whose limits the present rap.conf protects. It may belong to another node than this command's. */
static const char *find_accounts_anchor(const struct server *s, char named[PATH_MAX])
{
    AUTO_BUF(text, CONFIG_MAX);
    const bool found = file_read(s->file, &text, NULL) == 0 &&
                       strstr(buf_cstr(&text), "User *" PERSONAL_SUFFIX) != NULL &&
                       ssh_anchor_find(FILE_SERVICE_DIR, buf_cstr(&text), named);
    return found ? named : s->anchor;
}

static void forget(const struct server *s)
{
    (void)unlink(s->mark);
    (void)unlink(s->file);
    sshd_remove_hard_link(s->config);
    if (!s->is_service) { /* The service's anchor lasts as long as the membership. */
        (void)unlink(s->anchor);
    }
}

/* The daemon can provoke any failure here, so none may give it more than it has. In particular, an anchor that refuses the node is
 * replaced only on request. rap_conf is the file before this command. Returns an exit code. */
static int update_anchor(struct cli *c, const struct server *s, const char *rap_conf)
{
    struct errmsg em = ERRMSG_INIT;
    bool is_other_node = !s->is_service;
    for (const char *at = rap_conf; (at = strstr(at, s->data_dir)) != NULL; at++) {
        is_other_node = is_other_node && strspn(at + strlen(s->data_dir), SSHD_PLAIN_PATH) > 0;
    }
    struct stat st = {.st_size = 0};
    (void)stat(s->anchor, &st); /* A missing anchor counts as empty. */
    const bool replace = cli_get(c, "new-anchor") != NULL || is_other_node || st.st_size == 0;
    const int rc = sshd_anchor_record(c, s->anchor, replace, &em);
    if (rc == 0) {
        return CLI_OK;
    }
    /* An empty anchor admits no login. This lets root prepare the image of a host. */
    if (rc == -ERR_NOT_FOUND && st.st_size == 0 &&
        file_write_atomic(s->anchor, blob_str(""), 0644, &em) == 0) {
        cli_note(c, "keyless logins are refused until `sudo rap join` has completed");
        return CLI_OK;
    }
    const bool refuses_node = !replace && rc != -ERR_UNREACHABLE && rc != -ERR_NOT_FOUND &&
                              rc != -ERR_IO && rc != -ERR_INVALID;
    return cli_fail(c, -ERR_CONFLICT,
                    refuses_node
                        ? "if you know the cause and trust this host's daemon, add --new-anchor"
                        : "fix the cause, then run the command again",
                    "cannot update the SSH trust anchor: %s", em.text);
}

/* no_recording: why this host cannot record native sessions; empty if it can. */
static int write_file(const struct server *s, struct sshd_settings *ret,
                      struct errmsg *no_recording, struct errmsg *em)
{
    struct buf text;
    char dir[PATH_MAX + 16];
    int rc = sshd_check_program(s->program, em);
    buf_init(&text, CONFIG_MAX);
    if (rc == 0) {
        rc = put_file(s, &text, em);
    }
    if (rc != 0) {
        buf_fini(&text);
        return rc;
    }
    (void)snprintf(dir, sizeof dir, "%s.d", s->config);
    (void)mkdir(dir, 0755);
    rc = file_write_atomic(s->file, buf_blob(&text), 0644, em);
    if (rc == 0 && sshd_recording_verify(s->config, &text, no_recording) == 0) {
        rc = file_write_atomic(s->file, buf_blob(&text), 0644, em);
    }
    buf_fini(&text);
    rc = rc != 0 ? rc : query_sample(s->config, SSHD_ADDRESS, ret, em);
    const bool applied = rc == 0 && strncmp(ret->command, s->program, strlen(s->program)) == 0;
    if (rc == 0 && !applied && !sshd_includes_drop_ins(s->config)) {
        rc = errmsg_set(em, -ERR_CONFLICT,
                        "sshd does not include its drop-in files; add the line with `sudo sed -i "
                        "'1i Include %s.d/*.conf' %s`",
                        s->config, s->config);
    } else if (rc == 0 && !applied) {
        rc = errmsg_set(em, -ERR_CONFLICT,
                        "%s does not apply RAP's settings: it does not include %s.d/*.conf, or an "
                        "earlier Match block sets AuthorizedKeysCommand",
                        s->config, s->config);
    } else if (rc == 0 && ret->refuses_ed25519) {
        rc = errmsg_set(em, -ERR_CONFLICT, "sshd's " NO_ED25519);
    } else if (rc == 0 && !ret->keys) {
        rc = errmsg_set(em, -ERR_CONFLICT,
                        "%s sets PubkeyAuthentication no, which keyless SSH does not support",
                        s->config);
    } else if (rc == 0) {
        rc = check_keys_command(ret, em);
    }
    return rc;
}

static int say(struct cli *c, const struct server *s, bool on, bool reloaded)
{
    const struct account_limits *limits = &s->accounts.limits;
    char groups[SSH_LOGINS_MAX_BYTES + 1], uids[PERSONAL_UIDS_MAX_BYTES + 1];
    text_copy(groups, sizeof groups, limits->groups.len > 0 ? limits->groups : blob_str("none"));
    text_copy(uids, sizeof uids, limits->uids);
    if (c->json && strcmp(c->cmd->noun, "join") == 0) {
        return CLI_OK; /* That command prints a document of its own. */
    }
    if (c->json) {
        struct util_body b;
        struct stat anchor;
        util_body_begin(&b);
        mp_doc_str(&b.w, &b.d, "ssh_server", on ? "on" : "off");
        mp_doc_str(&b.w, &b.d, "file", s->file);
        mp_doc_bool(&b.w, &b.d, "reloaded", reloaded);
        mp_doc_bool(&b.w, &b.d, "verified",
                    on && stat(s->anchor, &anchor) == 0 && anchor.st_size > 0);
        mp_doc_str(&b.w, &b.d, "accounts", limits->accounts ? "on" : "off");
        mp_doc_str(&b.w, &b.d, "sudo", limits->sudo ? "on" : "off");
        mp_doc_str(&b.w, &b.d, "groups", groups);
        mp_doc_str(&b.w, &b.d, "uids", limits->accounts ? uids : NULL);
        out_doc(c, util_body_end(&b));
        util_body_fini(&b);
        return CLI_OK;
    }
    fprintf(c->out, "%s %s%s.\n", on ? "Wrote" : "Removed", s->file,
            reloaded ? " and reloaded sshd" : "");
    if (limits->accounts) {
        fprintf(c->out, "Personal accounts are on: sudo %s, groups %s, UIDs %s.\n",
                limits->sudo ? "on" : "off", groups, uids);
    }
    if (!reloaded) {
        cli_note(c,
                 "sshd was not reloaded because it is stopped or socket-activated; if it is "
                 "running, run `systemctl reload %s`",
                 sshd_unit());
    }
    cli_note(c, on ? "keyless SSH is enabled: users can log in to the accounts that their grants "
                     "allow (`rap grant create --login`). Other login methods are unchanged"
                   : "keyless SSH is disabled: users need a key or password for this host. Open "
                     "sessions continue");
    return CLI_OK;
}

int sshd_check_options(struct cli *c)
{
    struct server s;
    AUTO_BUF(limits, ACCOUNT_LIMITS_MAX);
    int rc;
    if ((rc = sshd_find_config(c, true, s.config)) != CLI_OK ||
        (rc = find_server(c, false, &s)) != CLI_OK) {
        return rc;
    }
    return host_accounts_choose(c, &(struct host_accounts){.anchor = s.anchor, .stored = &limits});
}

int cli_run_ssh_server_on(struct cli *c)
{
    struct server s;
    struct sshd_settings now;
    struct errmsg em = ERRMSG_INIT;
    AUTO_BUF(restricted, CONFIG_MAX);
    AUTO_BUF(limits, ACCOUNT_LIMITS_MAX);
    s.accounts = (struct host_accounts){.anchor = s.anchor, .stored = &limits};
    int rc;
    if ((rc = find_server(c, true, &s)) != CLI_OK ||
        (rc = host_accounts_choose(c, &s.accounts)) != CLI_OK ||
        (rc = restricted_accounts_choose(c, s.config, &restricted)) != CLI_OK) {
        return rc;
    }
    char anchor[PATH_MAX];
    if (strcmp(find_accounts_anchor(&s, anchor), s.anchor) != 0) {
        return cli_fail(c, -ERR_CONFLICT, "run `sudo rap ssh-server off` first, which locks them",
                        "another node on this host has personal accounts");
    }
    s.restricted_line = buf_cstr(&restricted);
    AUTO_BUF(before, CONFIG_MAX);
    AUTO_BUF(anchor_before, SSH_ANCHOR_MAX);
    const bool was_on = file_read(s.file, &before, NULL) == 0;
    const bool restores_anchor = !s.is_service &&
                                 ssh_anchor_read(s.anchor, &anchor_before, NULL) == 0;
    if ((rc = update_anchor(c, &s, buf_cstr(&before))) != CLI_OK) {
        return rc;
    }
    struct errmsg no_recording = ERRMSG_INIT;
    rc = write_file(&s, &now, &no_recording, &em);
    rc = rc != 0 ? rc : sshd_set_mark(s.config, s.mark, &em);
    /* The limits come last, so the helper never sees those of a command that fails. */
    if (rc == 0 && s.accounts.opted_in && (rc = host_accounts_verify(c, s.config, &em)) == 0 &&
        (rc = host_accounts_record_sshd(c, &s.accounts, s.config, &em)) == 0) {
        rc = host_accounts_save(c, &s.accounts, &em);
    }
    if (rc != 0 && was_on) { /* people may have no other way in */
        (void)file_write_atomic(s.file, buf_blob(&before), 0644, NULL);
        (void)sshd_set_mark(s.config, s.mark, NULL);
        if (restores_anchor) {
            (void)file_write_atomic(s.anchor, buf_blob(&anchor_before), 0644, NULL);
        }
    } else if (rc != 0) {
        forget(&s);
    }
    if (rc != 0) {
        const char *next = rc == -ERR_CONFLICT
                               ? "correct sshd's configuration, then run the command again"
                           : rc == -ERR_IO || rc == -ERR_DENIED
                               ? "fix the cause, then run the command again"
                               : NULL;
        return cli_fail(c, rc, next, "nothing was changed: %s", em.text);
    }
    const bool reloaded = reload_sshd(now.pid_file) == 1;
    if (s.accounts.opted_in && (rc = host_accounts_apply(c, &s.accounts)) != CLI_OK) {
        return rc;
    }
    rc = say(c, &s, true, reloaded);
    restricted_accounts_print(c, s.config);
    if (sshd_selinux_state(c->data_dir) == SSHD_SELINUX_UNLABELLED) {
        cli_note(c, SELINUX_BLOCKS "; %s", selinux_repair_hint());
    }
    if (no_recording.text[0] != '\0') {
        cli_note(c, "this host refuses native SSH sessions that must be recorded: %s",
                 no_recording.text);
    } else if (!c->json && sshd_has_recorded(c->data_dir) && sshd_check_pam(&em) != 0) {
        cli_note(c, "%s", em.text);
    }
    return rc;
}

int cli_run_ssh_server_off(struct cli *c)
{
    char anchor[PATH_MAX];
    struct server s = {.is_service = false};
    struct sshd_settings now;
    struct errmsg em = ERRMSG_INIT;
    int rc;
    if ((rc = find_server(c, false, &s)) != CLI_OK ||
        (rc = host_accounts_turn_off(c, find_accounts_anchor(&s, anchor))) != CLI_OK) {
        return rc;
    }
    if (!file_exists(s.file)) {
        /* With the link, the node would assume that sshd still applies a renamed rap.conf. */
        forget(&s);
        return cli_fail(c, -ERR_NOT_FOUND, NULL,
                        "keyless SSH is already disabled: %s does not exist", s.file);
    }
    forget(&s);
    rc = query_sample(s.config, "127.0.0.1", &now, &em);
    if (rc != 0) {
        cli_note(c, "cannot find the running sshd: %s", em.text);
    }
    return say(c, &s, false, rc == 0 && reload_sshd(now.pid_file) == 1);
}

/* Returns why sshd does not use keyless SSH, or NULL. The text may be in `why`. `em` is set only if the check was not possible. */
static const char *find_obstacle(const char *config, const char *data_dir, struct errmsg *why,
                                 struct errmsg *em)
{
    struct sshd_settings now;
    char *file = xasprintf("%s" SSHD_DROP_IN, config);
    AUTO_BUF(text, CONFIG_MAX);
    const bool there = file_read(file, &text, NULL) == 0;
    free(file);
    if (!there) {
        return "the configuration file is missing";
    }
    if (query_sample(config, SSHD_ADDRESS, &now, em) != 0) {
        return em->text;
    }
    if (!now.keys) {
        return "PubkeyAuthentication is off";
    }
    if (strstr(now.command, SSHD_KEYS_COMMAND) == NULL) {
        return sshd_includes_drop_ins(config) ? "an earlier Match block sets AuthorizedKeysCommand"
                                              : "sshd_config has no Include line";
    }
    if (ssh_conf_is_of_other_node(data_dir, now.command)) {
        return "its key command asks another node on this host";
    }
    if (strstr(buf_cstr(&text), now.user) == NULL) {
        return "an earlier Match block sets AuthorizedKeysCommandUser";
    }
    if (now.refuses_ed25519) {
        return NO_ED25519;
    }
    if (check_keys_command(&now, why) != 0) {
        return why->text;
    }
    return sshd_node_reads_mark(config, data_dir) ? NULL : "the node cannot read rap.conf";
}

int sshd_check(const struct cli *c, struct cli_check *ret)
{
    char config[PATH_MAX];
    struct errmsg why = ERRMSG_INIT, em = ERRMSG_INIT;
    const int marked = geteuid() == 0 ? sshd_marked_config(c->data_dir, config, &em)
                                      : -ERR_NOT_FOUND;
    if (marked == -ERR_NOT_FOUND) {
        return 0;
    }
    const char *obstacle = marked != 0 ? em.text : find_obstacle(config, c->data_dir, &why, &em);
    const enum sshd_selinux selinux = sshd_selinux_state(c->data_dir);
    *ret = (struct cli_check){.check = "ssh_server", .result = CLI_CHECK_WARN};
    if (obstacle != NULL) {
        ret->code = "ssh_server_silent";
        (void)snprintf(ret->text, sizeof ret->text,
                       "keyless SSH was enabled with `rap ssh-server on`, but %s: %s",
                       em.text[0] != '\0' ? "it cannot be checked" : "sshd does not use it",
                       obstacle);
        (void)snprintf(ret->next, sizeof ret->next,
                       "check %.400s, then run `sudo rap ssh-server on`",
                       marked != 0 ? c->data_dir : config);
    } else if (selinux == SSHD_SELINUX_UNLABELLED) {
        ret->code = "ssh_server_selinux";
        (void)snprintf(ret->text, sizeof ret->text, SELINUX_BLOCKS);
        (void)snprintf(ret->next, sizeof ret->next, "%s", selinux_repair_hint());
    } else {
        ret->code = "ok";
        ret->result = CLI_CHECK_PASS;
        (void)snprintf(ret->text, sizeof ret->text, "keyless SSH is enabled in sshd%s",
                       selinux == SSHD_SELINUX_OFF ? ""
                                                   : "; SELinux's decisions were not checked, and "
                                                     "`ausearch -m avc` lists its denials");
    }
    return 1;
}
