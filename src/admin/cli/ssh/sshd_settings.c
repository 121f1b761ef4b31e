#include "admin/cli/ssh/sshd_settings.h"

#include "admin/cli/ssh/ssh_setting.h"
#include "base/process/subprocess.h"
#include "base/text.h"
#include "client/ssh/ssh_recorder.h"
#include "package/sshd_listeners.h"
#include "wire/messages/ssh_login.h"

#include <fnmatch.h>
#include <sys/stat.h>

#define SSHD_OUTPUT_MAX (1U << 20)
#define UNREADABLE(...) errmsg_set(em, -ERR_IO, "cannot read the output of `sshd -T`: " __VA_ARGS__)

const struct sshd_requirement sshd_recording_requirements[] = {
    {"AuthorizedKeysFile", "none", false, true},
    {"TrustedUserCAKeys", "none", false, true},
    {"PasswordAuthentication", "no", false, true},
    {"KbdInteractiveAuthentication", "no", false, true},
    {"HostbasedAuthentication", "no", false, true},
    {"GSSAPIAuthentication", "no", true, true},
    {"PermitUserRC", "no", false, false},
    {"PermitTunnel", "no", false, false},
    {NULL, NULL, false, false},
};

/* --- the output --- */

/* The first error is kept, so that a series of values is checked once. */
struct settings_reader {
    struct blob output;
    struct errmsg *em;
    int rc;
};

/* For keywords that every sshd prints exactly once. */
static struct blob single_value(struct settings_reader *r, const char *keyword)
{
    struct errmsg *em = r->em;
    struct blob rest = r->output, value = blob_str("");
    unsigned count = 0;
    for (struct ssh_setting s; ssh_setting_next(&rest, &s);) {
        if (ssh_setting_is(&s, keyword) && count++ == 0) {
            value = s.value;
        }
    }
    if (r->rc == 0 && count != 1) {
        r->rc = UNREADABLE("%s is %s", keyword, count == 0 ? "missing" : "repeated");
    }
    return value;
}

static bool has_value(struct settings_reader *r, const char *keyword, const char *value)
{
    return blob_equal(single_value(r, keyword), blob_str(value));
}

static bool is_enabled(struct settings_reader *r, const char *keyword)
{
    struct errmsg *em = r->em;
    const bool enabled = has_value(r, keyword, "yes");
    if (!enabled && !has_value(r, keyword, "no") && r->rc == 0) {
        r->rc = UNREADABLE("%s is neither yes nor no", keyword);
    }
    return enabled;
}

static void append_value(struct settings_reader *r, const char *keyword, struct blob value,
                         char *out, size_t size)
{
    struct errmsg *em = r->em;
    const size_t len = strlen(out);
    if (value.len < size - len) {
        text_copy(out + len, size - len, value);
    } else if (r->rc == 0) {
        r->rc = UNREADABLE("%s is longer than %zu bytes", keyword, size - 1);
    }
}

static void copy_value(struct settings_reader *r, const char *keyword, char *out, size_t size)
{
    append_value(r, keyword, single_value(r, keyword), out, size);
}

/* The address is HOST:PORT or [HOST]:PORT, and a routing domain may follow it. */
static void add_port(struct settings_reader *r, const char *address, struct sshd_settings *out)
{
    struct errmsg *em = r->em;
    const char *end = address + strcspn(address, " ");
    const char *colon = memrchr(address, ':', (size_t)(end - address));
    const struct blob port = blob_of(colon == NULL ? end : colon + 1,
                                     colon == NULL ? 0 : strspn(colon + 1, "0123456789"));
    if (port.len == 0 || port.len > 5 || (const char *)port.data + port.len != end ||
        !account_list_add(out->ports, sizeof out->ports - 1, port)) {
        r->rc = UNREADABLE("ListenAddress has no valid port, or too many");
    }
}

/* These variables make a shell or the dynamic linker run the user's code before the recorder starts, or make the recorder change the
 * environment of a restricted key's command. */
static bool accepts_startup_variable(const char *patterns)
{
    static const char *const variables[] = {"BASH_ENV",
                                            "LD_PRELOAD",
                                            "LD_LIBRARY_PATH",
                                            "LD_AUDIT",
                                            RECORDER_SAVED_PREFIX "HOME",
                                            RECORDER_SAVED_PREFIX "ZDOTDIR",
                                            RECORDER_SAVED_PREFIX "XDG_CONFIG_HOME",
                                            RECORDER_ORIGINAL_PREFIX "1"};
    char *copy = xstrdup(patterns), *rest = NULL;
    bool accepts = false;
    for (const char *p = strtok_r(copy, " ", &rest); p != NULL; p = strtok_r(NULL, " ", &rest)) {
        for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
            accepts = accepts || fnmatch(p, variables[i], 0) == 0;
        }
    }
    free(copy);
    return accepts;
}

static bool is_keyword(struct blob word)
{
    bool plain = word.len > 0;
    for (size_t i = 0; plain && i < word.len; i++) {
        const char c = text_lower((char)word.data[i]);
        plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
    }
    return plain;
}

/* Checks the form of each line, and reads the keywords that may appear any number of times. */
static void read_lines(struct settings_reader *r, struct sshd_settings *out)
{
    struct errmsg *em = r->em;
    struct blob rest = r->output;
    for (struct ssh_setting s; r->rc == 0 && ssh_setting_next(&rest, &s);) {
        char *value = xasprintf("%.*s", (int)s.value.len, (const char *)s.value.data);
        if (!is_keyword(s.keyword)) {
            r->rc = UNREADABLE("a line does not begin with a keyword");
        } else if (ssh_setting_is(&s, "ListenAddress")) {
            add_port(r, value, out);
        } else if (ssh_setting_is(&s, "SetEnv")) {
            append_value(r, "SetEnv", blob_str("\n"), out->environment, sizeof out->environment);
            append_value(r, "SetEnv", s.value, out->environment, sizeof out->environment);
        } else if (ssh_setting_is(&s, "AcceptEnv") && accepts_startup_variable(value)) {
            out->bypass = "AcceptEnv";
        } else if (ssh_setting_is(&s, "DenyUsers") && strcmp(value, "*") == 0) {
            out->denies_all = true;
        } else if (ssh_setting_is(&s, "AllowUsers") || ssh_setting_is(&s, "AllowGroups")) {
            out->allow_list = ssh_setting_is(&s, "AllowUsers") ? "AllowUsers" : "AllowGroups";
        }
        free(value);
    }
    if (r->rc == 0 && out->ports[0] == '\0') {
        r->rc = UNREADABLE("ListenAddress is missing");
    }
}

static void find_bypass(struct settings_reader *r, struct sshd_settings *out)
{
    struct blob value;
    for (const struct sshd_requirement *q = sshd_recording_requirements; q->keyword != NULL; q++) {
        const bool absent = q->optional && !ssh_setting_find(r->output, q->keyword, &value);
        if (!absent && !has_value(r, q->keyword, q->value)) {
            out->bypass = q->keyword;
            out->other_login = q->is_login ? q->keyword : out->other_login;
        }
    }
    /* sshd prints this after all lists, so its presence also shows that AcceptEnv is complete. */
    if (!has_value(r, "PermitUserEnvironment", "no")) {
        out->bypass = "PermitUserEnvironment";
    }
    const bool has_command = !has_value(r, "ForceCommand", "none");
    out->forced = !has_value(r, "ChrootDirectory", "none") || has_command;
}

int sshd_settings_parse(struct blob output, struct sshd_settings *ret, struct errmsg *em)
{
    struct settings_reader r = {.output = output, .em = em};
    struct blob algorithms, pam;
    *ret = (struct sshd_settings){.bypass = NULL};
    if (output.len == 0) {
        return UNREADABLE("it is empty");
    }
    if (memchr(output.data, '\0', output.len) != NULL) {
        return UNREADABLE("it is not text");
    }
    if (output.data[output.len - 1] != '\n') {
        return UNREADABLE("it ends in the middle of a line");
    }
    read_lines(&r, ret);
    copy_value(&r, "AuthorizedKeysCommand", ret->command, sizeof ret->command);
    copy_value(&r, "AuthorizedKeysCommandUser", ret->user, sizeof ret->user);
    copy_value(&r, "AuthorizedKeysFile", ret->key_files, sizeof ret->key_files);
    copy_value(&r, "PidFile", ret->pid_file, sizeof ret->pid_file);
    ret->keys = is_enabled(&r, "PubkeyAuthentication");
    ret->user_rc = is_enabled(&r, "PermitUserRC");
    ret->strict_modes = is_enabled(&r, "StrictModes");
    ret->lacks_pam = !ssh_setting_find(output, "UsePAM", &pam) || !blob_equal(pam, blob_str("yes"));
    find_bypass(&r, ret);
    if (strcmp(ret->command, "none") == 0) {
        ret->command[0] = '\0';
    }
    ret->refuses_ed25519 = ssh_setting_find(output, "PubkeyAcceptedAlgorithms", &algorithms) &&
                           !account_list_has(algorithms, blob_str("ssh-ed25519"));
    return r.rc;
}

/* --- running sshd --- */

static bool is_warning(const char *line, size_t len)
{
    return memmem(line, len, "Deprecated option", 17) != NULL ||
           memmem(line, len, "Unsupported option", 18) != NULL;
}

/* Runs sshd again for its errors. They are kept apart from its output, because it also prints warnings when it succeeds. */
static int explain_failure(const char *const *argv, int status, struct errmsg *em)
{
    AUTO_BUF(errors, SSHD_OUTPUT_MAX);
    (void)subprocess_run(
        &(struct subprocess){.argv = argv, .err = SUBPROCESS_CAPTURE, .output = &errors}, NULL);
    const char *line = buf_cstr(&errors);
    size_t len = strcspn(line, "\r\n");
    while (is_warning(line, len)) {
        line += len + strspn(line + len, "\r\n");
        len = strcspn(line, "\r\n");
    }
    return len > 0 ? errmsg_set(em, -ERR_IO, "sshd: %.*s", (int)len, line)
                   : errmsg_set(em, -ERR_IO, "`sshd -T` failed with status %d", status);
}

int sshd_query(const char *config, struct sshd_connection connection, struct sshd_settings *ret,
               struct errmsg *em)
{
    char *spec = xasprintf("addr=%s,host=localhost,user=%s,laddr=127.0.0.1,lport=%u",
                           connection.address, connection.account,
                           connection.port == 0 ? 22 : connection.port);
    const char *const argv[] = {SSHD_PROGRAM, "-T", "-f", config, "-C", spec, NULL};
    AUTO_BUF(output, SSHD_OUTPUT_MAX);
    (void)mkdir(SSHD_RUN_DIR, 0755); /* sshd reports a directory that is still missing. */
    int rc = subprocess_run(
        &(struct subprocess){.argv = argv, .out = SUBPROCESS_CAPTURE, .output = &output}, em);
    if (rc == -ERR_NOT_FOUND) {
        rc = errmsg_set(em, rc,
                        "cannot run " SSHD_PROGRAM ": check that the OpenSSH server is installed");
    } else if (rc == -ERR_TOO_LARGE) {
        rc = UNREADABLE("it is longer than %u bytes", SSHD_OUTPUT_MAX);
    } else if (rc > 0) {
        rc = explain_failure(argv, rc, em);
    } else if (rc == 0) {
        rc = sshd_settings_parse(buf_blob(&output), ret, em);
    }
    free(spec);
    return rc;
}
