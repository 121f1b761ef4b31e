#include "client/ssh/recorder_channel.h"

#include "base/text.h"
#include "pki/pki.h"
#include "wire/nouns/session.h"

#include <errno.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_CANNOT_RUN 127

_Noreturn void recorder_fail(const char *what)
{
    (void)dprintf(STDERR_FILENO, "rap: the session recorder cannot %s: %s\r\n", what,
                  strerror(errno));
    _exit(EXIT_CANNOT_RUN);
}

/* --- the command --- */

/* sshd passes the subsystem sftp as its configured command line. The output of sftp is not recorded, so only the system's own
 * sftp-server counts, and it runs without a shell whose startup files could replace it. */
static void recognize_sftp(struct recorder_channel *ch, char *words)
{
    static const char *const servers[] = {
        "/usr/lib/openssh/sftp-server", "/usr/libexec/openssh/sftp-server",
        "/usr/lib/ssh/sftp-server", "/usr/libexec/ssh/sftp-server", "/usr/libexec/sftp-server"};
    char *rest = NULL;
    size_t count = 1;
    if (strpbrk(words, "\"'\\$`;&|<>()*?~#\n\t") != NULL) {
        return;
    }
    const char *program = strtok_r(words, " ", &rest);
    for (size_t i = 0; program != NULL && ch->sftp[0] == NULL && i < ARRAY_SIZE(servers); i++) {
        if ((strcmp(program, servers[i]) == 0 || strcmp(program, "internal-sftp") == 0) &&
            access(servers[i], X_OK) == 0) {
            ch->sftp[0] = servers[i];
        }
    }
    while ((ch->sftp[count] = strtok_r(NULL, " ", &rest)) != NULL) {
        if (++count == ARRAY_SIZE(ch->sftp)) {
            ch->sftp[0] = NULL;
            return;
        }
    }
}

/* As under sshd, the key's command finds the client's in SSH_ORIGINAL_COMMAND. */
static void use_key_command(struct recorder_channel *ch, const char *encoded)
{
    AUTO_BUF(command, strlen(encoded));
    errno = EINVAL;
    if (b64url_decode(encoded, strlen(encoded), &command) != 0 ||
        (ch->command != NULL && setenv("SSH_ORIGINAL_COMMAND", ch->command, 1) != 0)) {
        recorder_fail("use the command of the key");
    }
    ch->requested = ch->command;
    ch->command = xstrdup(buf_cstr(&command));
}

void recorder_report_start(struct recorder_channel *ch, const struct winsize *size)
{
    char *line = ch->requested != NULL ? xasprintf("%s # requested: %s", ch->command, ch->requested)
                                       : xstrdup(ch->command == NULL ? "" : ch->command);
    const size_t len = strlen(line);
    const enum ssh_command_type type = ch->sftp[0] != NULL   ? SSH_COMMAND_SFTP
                                       : ch->command != NULL ? SSH_COMMAND_EXEC
                                                             : SSH_COMMAND_SHELL;
    const size_t kept = len < RECORDER_DATA_MAX ? len : RECORDER_DATA_MAX;
    recorder_link_connect(&ch->link);
    recorder_link_send(&ch->link, &(struct recorder_event){.kind = RECORDER_COMMAND,
                                                           .command = type,
                                                           .data = blob_of(line, kept),
                                                           .columns = size->ws_col,
                                                           .rows = size->ws_row});
    /* The rest of a long command line follows as output. */
    for (size_t at = kept; at < len; at += RECORDER_DATA_MAX) {
        const size_t part = len - at < RECORDER_DATA_MAX ? len - at : RECORDER_DATA_MAX;
        recorder_link_send(&ch->link, &(struct recorder_event){.kind = RECORDER_OUTPUT,
                                                               .data = blob_of(line + at, part)});
    }
    free(line);
}

void recorder_report_exit(struct recorder_channel *ch, int status)
{
    const bool signalled = WIFSIGNALED(status);
    recorder_link_send(
        &ch->link,
        &(struct recorder_event){.kind = RECORDER_COMMAND,
                                 .command = signalled ? SSH_COMMAND_SIGNAL : SSH_COMMAND_EXIT,
                                 .number = signalled ? WTERMSIG(status) : WEXITSTATUS(status)});
}

_Noreturn void recorder_exit_like(int status)
{
    if (WIFSIGNALED(status)) {
        sigset_t fatal;
        (void)sigemptyset(&fatal);
        (void)sigaddset(&fatal, WTERMSIG(status));
        (void)signal(WTERMSIG(status), SIG_DFL);
        (void)sigprocmask(SIG_UNBLOCK, &fatal, NULL);
        (void)kill(getpid(), WTERMSIG(status));
    }
    _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

/* --- output --- */

/* Without a terminal, a newline does not return the cursor, so the recording gets a carriage return with it. */
void recorder_record_output(struct recorder_channel *ch, struct partial_character *partial,
                            struct blob data)
{
    while (data.len > 0) {
        uint8_t text[RECORDER_DATA_MAX];
        const size_t taken = data.len < RECORDED_AT_ONCE ? data.len : RECORDED_AT_ONCE;
        size_t len = partial->len;
        memcpy(text, partial->bytes, len);
        for (size_t i = 0; i < taken; i++) {
            if (data.data[i] == '\n' && !ch->link.terminal) {
                text[len++] = '\r';
            }
            text[len++] = data.data[i];
        }
        partial->len = recording_incomplete_tail(blob_of(text, len));
        len -= partial->len;
        memcpy(partial->bytes, text + len, partial->len);
        if (len > 0) {
            recorder_link_send(&ch->link, &(struct recorder_event){.kind = RECORDER_OUTPUT,
                                                                   .data = blob_of(text, len)});
        }
        data = blob_of(data.data + taken, data.len - taken);
    }
}

/* --- signals --- */

/* The recorder blocks signals and changes no disposition, so that the command inherits those of sshd. */
static void catch_signals(struct recorder_channel *ch)
{
    sigset_t all;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &ch->inherited_mask);
    ch->signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    if (ch->signals < 0) {
        recorder_fail("catch signals");
    }
}

int recorder_next_signal(const struct recorder_channel *ch)
{
    struct signalfd_siginfo info;
    return read(ch->signals, &info, sizeof info) == sizeof info ? (int)info.ssi_signo : 0;
}

int ssh_recorder_main(const char *data_dir, const char *session, const char *mode,
                      const char *key_command, const char *key_hash)
{
    static uint8_t hash[PKI_HASH_BYTES];
    static struct recorder_channel ch;
    struct termios terminal_mode;
    /* This keeps the account from tracing the recorder and from opening its descriptors in /proc. */
    if (prctl(PR_SET_DUMPABLE, 0) != 0) {
        recorder_fail("protect itself");
    }
    catch_signals(&ch);
    ch.link = (struct recorder_link){.data_dir = data_dir,
                                     .fd = -1,
                                     .must = strcmp(mode, "try") != 0,
                                     .terminal = tcgetattr(STDIN_FILENO, &terminal_mode) == 0};
    ch.account = getpwuid(getuid());
    if (ch.account == NULL || uuid_parse(session, &ch.link.session) != 0) {
        errno = EINVAL;
        recorder_fail("identify the account or the session");
    }
    ch.runs_user_rc = strcmp(mode, RECORDER_MUST_WITH_RC) == 0;
    recorder_restore_environment(&ch);
    if (key_command != NULL) {
        use_key_command(&ch, key_command);
    }
    if (key_hash != NULL && hex_decode(key_hash, hash, sizeof hash) == 0) {
        ch.link.key_hash = blob_of(hash, sizeof hash);
    }
    if (ch.link.terminal) {
        recorder_run_with_terminal(&ch, &terminal_mode);
    }
    if (ch.command != NULL) {
        recognize_sftp(&ch, xstrdup(ch.command));
    }
    recorder_run_with_pipes(&ch);
}
