#include "agent/accounts/processes.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/notify.h"
#include "base/process/subprocess.h"
#include "wire/messages/ssh_login.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

/* These have the login UID while they supervise a session or a job, or if the user has restarted them without systemd. */
#define SERVICES "sshd,sshd-session,sshd-auth,cron,crond,atd,rap"
#define GRACE_MS 500

struct targets {
    const uint32_t *uids;
    size_t count;
    enum process_scope scope;
};

int tool_run(const char *const *argv, uint64_t timeout_ms, struct buf *output, struct errmsg *em)
{
    AUTO_BUF(own_output, 1U << 16);
    const struct subprocess tool = {.argv = argv,
                                    .out = SUBPROCESS_CAPTURE,
                                    .err = SUBPROCESS_CAPTURE,
                                    .output = output != NULL ? output : &own_output,
                                    .timeout_ms = timeout_ms};
    notify_send("WATCHDOG=1");
    const int status = subprocess_run(&tool, em);
    return status <= 0 ? status
                       : errmsg_set(em, -ERR_IO, "%s failed: %s", argv[0], buf_cstr(tool.output));
}

/* Replaces `text` with the file, and returns the number after `label`, or -1. */
static int64_t read_number(const char *dir, const char *name, const char *label, struct buf *text)
{
    char path[64];
    buf_clear(text);
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    const char *at = file_read(path, text, NULL) == 0 ? strstr(buf_cstr(text), label) : NULL;
    return at == NULL ? -1 : strtoll(at + strlen(label), NULL, 10);
}

/* Returns whether the process is a target that has not exited yet. */
static bool signal_target(const struct targets *t, int64_t pid, int signum, struct buf *text)
{
    char dir[32], name[64] = "";
    (void)snprintf(dir, sizeof dir, "/proc/%lld", (long long)pid);
    /* If the pid is reused after this, the descriptor still refers to the former process. */
    const int fd = pid > 1 && pid != getpid() ? open(dir, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return false;
    }
    const int64_t login = read_number(dir, "loginuid", "", text);
    const int64_t real = read_number(dir, "status", "\nUid:", text);
    (void)sscanf(buf_cstr(text), "Name: %63[^\n]", name);
    const bool is_of_sudo = real != login && !account_list_has(blob_str(SERVICES), blob_str(name));
    /* A zombie has exited, unless it has other threads. */
    const bool has_exited = real < 0 || (strstr(buf_cstr(text), "\nState:\tZ") != NULL &&
                                         strstr(buf_cstr(text), "\nThreads:\t1\n") != NULL);
    bool found = false;
    for (const uint32_t *uid = t->uids; uid < t->uids + t->count && !has_exited && !found; uid++) {
        found = (*uid == login && is_of_sudo) || (*uid == real && t->scope == PROCESSES_ALL);
    }
    if (found) {
        (void)syscall(SYS_pidfd_send_signal, fd, signum, NULL, 0);
    }
    (void)close(fd);
    return found;
}

/* Returns whether a target may remain. */
static bool signal_targets(const struct targets *t, int signum)
{
    AUTO_BUF(text, 1U << 20);
    int64_t newest, pid = read_number("/proc/sys/kernel", "ns_last_pid", "", &text);
    DIR *proc = opendir("/proc");
    if (proc == NULL) {
        return true;
    }
    bool remains = false;
    for (const struct dirent *entry; (entry = readdir(proc)) != NULL;) {
        remains |= signal_target(t, strtoll(entry->d_name, NULL, 10), signum, &text);
    }
    (void)closedir(proc);
    /* A process that keeps forking and exiting is always ahead of the listing, so follow the pids that are newer. */
    const uint64_t until_ms = clock_mono_ms() + GRACE_MS / 5;
    while ((newest = read_number("/proc/sys/kernel", "ns_last_pid", "", &text)) > pid &&
           clock_mono_ms() < until_ms) {
        remains |= signal_target(t, ++pid, signum, &text);
    }
    return remains || pid != newest;
}

int processes_end(const uint32_t *uids, size_t count, enum process_scope scope, struct errmsg *em)
{
    const struct targets t = {.uids = uids, .count = count, .scope = scope};
    const uint64_t kill_ms = clock_mono_ms() + GRACE_MS;
    for (int signum = SIGTERM; count > 0 && signal_targets(&t, signum);) {
        if (signum == SIGKILL && clock_mono_ms() >= kill_ms + GRACE_MS) {
            return errmsg_set(em, -ERR_TIMEOUT, "some processes of personal accounts do not exit");
        }
        clock_pause_ms(20);
        signum = clock_mono_ms() < kill_ms ? 0 : SIGKILL;
    }
    return 0;
}
