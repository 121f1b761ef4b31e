/* A forced command alone does not ensure a recording: the account could log in by its own key or password, or run its own startup
 * files first. Connections that must be recorded therefore have their own source network and Match block. */
#include "admin/cli/ssh/ssh_server.h"

#include "base/file.h"
#include "base/text.h"
#include "client/ssh/ssh_recorder.h"
#include "wire/messages/access_msg.h"
#include "wire/messages/recording_msg.h"

#include <limits.h>
#include <unistd.h>

#define RECORDED_ADDRESS "127.63.0.1"
#define PAM_CONFIG "/etc/pam.d/sshd"
#define FILE_MAX (1U << 20)

static const char *const hidden_variables[] = RECORDER_HIDDEN_VARIABLES;

/* Passes the host's own values of the hidden variables to the recorder, under other names. No variable may appear twice, because
 * OpenSSH before 9.1 takes the last value. */
static void put_host_variables(const char *environment, struct buf *out)
{
    for (const char *at = environment; *at++ == '\n';) {
        bool is_hidden = false;
        for (size_t i = 0; i < ARRAY_SIZE(hidden_variables); i++) {
            is_hidden = is_hidden ||
                        blob_equal(blob_of(at, strcspn(at, "=\n")), blob_str(hidden_variables[i]));
        }
        buf_addf(out, " \"%s", is_hidden ? RECORDER_SAVED_PREFIX : "");
        for (; *at != '\n' && *at != '\0'; at++) {
            buf_addf(out, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
        }
        buf_add_str(out, "\"");
    }
}

void sshd_recording_put_match(const char *keys_command, const struct sshd_settings *host,
                              struct buf *out)
{
    buf_addf(out,
             "# Sessions that must be recorded can log in only with keys that start the recorder.\n"
             "Match Address " SSHD_RECORDED_NET "\n"
             "    AuthorizedKeysCommand %s %%u %%t %%k\n"
             "    AuthorizedKeysCommandUser root\n",
             keys_command);
    for (const struct sshd_requirement *q = sshd_recording_requirements; q->keyword != NULL; q++) {
        buf_addf(out, "    %s %s\n", q->keyword, q->value);
    }
    buf_add_str(out, "    SetEnv");
    for (size_t i = 0; i < ARRAY_SIZE(hidden_variables); i++) {
        buf_addf(out, " %s=" RECORDER_HIDDEN_DIR, hidden_variables[i]);
    }
    /* Without these two, fish warns that it cannot write to its directories. */
    buf_add_str(out, " _FISH_WARNED_config=1 _FISH_WARNED_data=1");
    put_host_variables(host->environment, out);
    buf_add_str(out, "\n");
}

static bool hides_startup_files(const struct sshd_settings *settings)
{
    bool hides = true;
    char *lines = xasprintf("%s\n", settings->environment);
    for (size_t i = 0; i < ARRAY_SIZE(hidden_variables); i++) {
        char line[64];
        (void)snprintf(line, sizeof line, "\n%s=" RECORDER_HIDDEN_DIR "\n", hidden_variables[i]);
        hides = hides && strstr(lines, line) != NULL;
    }
    free(lines);
    return hides;
}

static const char *bypass_of(const struct sshd_settings *settings)
{
    if (strstr(settings->command, SSHD_KEYS_COMMAND) == NULL ||
        strstr(settings->command, " -- ") != NULL) {
        return "AuthorizedKeysCommand";
    }
    return hides_startup_files(settings) ? settings->bypass : "SetEnv";
}

/* A Match block can depend on the port, so each one is checked. *ret_forced: ForceCommand or ChrootDirectory is set for a port. */
static int verify_account(const char *config, const char *ports, const char *account,
                          bool *ret_forced, struct errmsg *em)
{
    struct sshd_settings settings;
    bool forced = false;
    for (char *end; *ports != '\0'; ports = end + (*end == ',')) {
        const struct sshd_connection connection = {RECORDED_ADDRESS, account,
                                                   (unsigned)strtoul(ports, &end, 10)};
        const int rc = sshd_query(config, connection, &settings, em);
        if (rc != 0) {
            return rc;
        }
        const char *bypass = bypass_of(&settings);
        if (bypass != NULL) {
            return errmsg_set(em, -ERR_CONFLICT,
                              "the setting %s of sshd would let account %s bypass the recorder",
                              bypass, account);
        }
        forced = forced || settings.forced;
    }
    *ret_forced = forced;
    return 0;
}

/* sshd starts the recorder with `SHELL -c "exec ..."`. Another program, such as a menu, may ignore that command and run unrecorded. */
static bool shell_starts_recorder(const char *shell)
{
    static const char *const shells[] = {"sh",   "ash",  "bash", "dash", "ksh",  "ksh93",
                                         "mksh", "yash", "zsh",  "csh",  "tcsh", "fish"};
    const char *slash = strrchr(shell, '/');
    bool starts = shell[0] == '\0';
    for (size_t i = 0; i < ARRAY_SIZE(shells); i++) {
        starts = starts || strcmp(slash == NULL ? shell : slash + 1, shells[i]) == 0;
    }
    return starts;
}

int sshd_recording_verify(const char *config, struct buf *out, struct errmsg *em)
{
    struct sshd_settings all;
    bool all_forced = false, forced = false;
    const struct passwd *p;
    int rc = sshd_query(config, (struct sshd_connection){RECORDED_ADDRESS, "nobody", 0}, &all, em);
    if (rc == 0) {
        rc = verify_account(config, all.ports, "nobody", &all_forced, em);
    }
    if (rc != 0) {
        return rc;
    }
    FILE *accounts = fopen("/etc/passwd", "re");
    if (accounts == NULL) {
        return file_errno("read", "/etc/passwd", em);
    }
    AUTO_BUF(excluded, FILE_MAX);
    while (rc == 0 && (p = fgetpwent(accounts)) != NULL) {
        if (!sshd_account_logs_in(p)) {
            continue;
        }
        rc = verify_account(config, all.ports, p->pw_name, &forced, em);
        if (rc == 0 && (forced || !shell_starts_recorder(p->pw_shell))) {
            buf_addf(&excluded, "%s%s", excluded.len > 0 ? "," : "", p->pw_name);
        }
    }
    if (rc == 0 && ferror(accounts)) {
        rc = file_errno("read", "/etc/passwd", em);
    }
    (void)fclose(accounts);
    if (rc == 0) {
        buf_addf(out, SSHD_RECORDED_PORTS "%s" SSHD_EXCLUDED_ACCOUNTS "%s\n", all.ports,
                 all_forced ? "*" : buf_cstr(&excluded));
    }
    return rc;
}

bool sshd_recording_verifies(const char *account)
{
    const struct passwd *p = NULL;
    FILE *accounts = fopen("/etc/passwd", "re");
    while (accounts != NULL && (p = fgetpwent(accounts)) != NULL &&
           strcmp(p->pw_name, account) != 0) {
    }
    const bool verifies = p != NULL && sshd_account_logs_in(p);
    if (accounts != NULL) {
        (void)fclose(accounts);
    }
    return verifies;
}

int sshd_recording_verify_login(const char *config, const char *account, struct errmsg *em)
{
    struct sshd_settings settings;
    bool forced = false;
    int rc = sshd_query(config, (struct sshd_connection){RECORDED_ADDRESS, account, 0}, &settings,
                        em);
    if (rc == 0) {
        rc = verify_account(config, settings.ports, account, &forced, em);
    }
    const struct passwd *p = getpwnam(account);
    if (rc == 0 && (forced || p == NULL || !shell_starts_recorder(p->pw_shell))) {
        rc = errmsg_set(
            em, -ERR_CONFLICT,
            "the login shell, ForceCommand or ChrootDirectory of account %s prevents recording",
            account);
    }
    return rc;
}

int sshd_check_pam(struct errmsg *em)
{
    AUTO_BUF(text, FILE_MAX);
    int rc = file_exists(PAM_CONFIG) ? file_read(PAM_CONFIG, &text, em) : 0;
    for (const char *line = buf_cstr(&text); rc == 0 && *line != '\0';) {
        if (memmem(line, strcspn(line, "#\n"), "user_readenv=1", 14) != NULL) {
            rc = errmsg_set(em, -ERR_CONFLICT,
                            PAM_CONFIG " sets user_readenv=1, so users can escape session "
                                       "recording through ~/.pam_environment");
        }
        line += strcspn(line, "\n");
        line += *line == '\n';
    }
    return rc;
}

static int verify_unchanged(const char *config, const char *rap_conf, struct errmsg *em)
{
    AUTO_BUF(expected, FILE_MAX);
    int rc = sshd_recording_verify(config, &expected, em);
    if (rc == 0 && strstr(rap_conf, buf_cstr(&expected)) == NULL) {
        rc = errmsg_set(em, -ERR_CONFLICT,
                        "its ports, or the accounts that cannot be recorded, have changed");
    }
    return rc;
}

static void diagnose_recording(const char *config, const char *rap_conf, struct cli_check *ret)
{
    struct errmsg em = ERRMSG_INIT;
    const int sshd = verify_unchanged(config, rap_conf, &em);
    const int pam = sshd == 0 ? sshd_check_pam(&em) : 0;
    *ret = (struct cli_check){.check = "ssh_recording", .result = CLI_CHECK_WARN};
    if (sshd == -ERR_CONFLICT) {
        ret->code = "ssh_recording_outdated";
        (void)snprintf(ret->text, sizeof ret->text,
                       "sshd was reconfigured, and sessions may escape recording: %s", em.text);
        (void)snprintf(ret->next, sizeof ret->next, "run `sudo rap ssh-server on`");
    } else if (pam == -ERR_CONFLICT) {
        ret->code = "ssh_recording_user_readenv";
        (void)snprintf(ret->text, sizeof ret->text, "%s", em.text);
        (void)snprintf(ret->next, sizeof ret->next, "remove user_readenv=1 from " PAM_CONFIG);
    } else if (sshd != 0 || pam != 0) {
        ret->code = "ssh_recording_outdated";
        (void)snprintf(ret->text, sizeof ret->text,
                       "cannot check whether sshd enforces session recording: %s", em.text);
        (void)snprintf(ret->next, sizeof ret->next,
                       "fix the cause, then run `sudo rap ssh-server on`");
    } else {
        ret->code = "ok";
        ret->result = CLI_CHECK_PASS;
        (void)snprintf(ret->text, sizeof ret->text, "sshd enforces session recording");
    }
}

bool sshd_has_recorded(const char *data_dir)
{
    char *spool = path_join(data_dir, "recording-spool");
    const bool exists = file_exists(spool);
    free(spool);
    return exists;
}

int sshd_recording_check(const struct cli *c, struct cli_check *ret)
{
    char config[PATH_MAX];
    char *mark = path_join(c->data_dir, SSH_SERVER_MARK);
    AUTO_BUF(text, FILE_MAX);
    const bool applies = sshd_marked_config(c->data_dir, config, NULL) == 0 && geteuid() == 0 &&
                         sshd_has_recorded(c->data_dir) && file_read(mark, &text, NULL) == 0 &&
                         strstr(buf_cstr(&text), SSHD_RECORDED_PORTS) != NULL;
    if (applies) {
        diagnose_recording(config, buf_cstr(&text), ret);
    }
    free(mark);
    return applies;
}
