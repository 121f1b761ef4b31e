/* RAP writes no core dumps, so a crash would otherwise leave no trace. */
#include "base/child.h"
#include "base/log.h"
#include "base/os/posix/support.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

static const int crash_signals[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};

struct crash_line {
    char text[160];
    size_t len;
};

/* snprintf is not async-signal-safe. */
static void append_field(struct crash_line *line, const char *prefix, uintptr_t value,
                         unsigned base)
{
    char digits[20];
    size_t count = 0;
    do {
        digits[count++] = "0123456789abcdef"[value % base];
        value /= base;
    } while (value != 0);
    while (*prefix != '\0') {
        line->text[line->len++] = *prefix++;
    }
    while (count > 0) {
        line->text[line->len++] = digits[--count];
    }
}

static void on_crash(int signum, siginfo_t *info, void *context)
{
    (void)info;
    struct crash_line line = {0};
    append_field(&line, "rap: process crashed: pid=", (uintptr_t)getpid(), 10);
    append_field(&line, " signal=", (uintptr_t)signum, 10);
    const uintptr_t offset = posix_program_offset(context);
    if (offset != 0) {
        append_field(&line, " offset=0x", offset, 16);
    }
    line.text[line.len++] = '\n';
    /* A full pipe must not keep the process alive. */
    struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&log, 1, 0) == 1 && log.revents == POLLOUT) {
        const ssize_t written = write(STDERR_FILENO, line.text, line.len);
        (void)written;
    }
    (void)raise(signum); /* The default action follows when this handler returns. */
}

void posix_report_crashes(void)
{
    static char stack[128 << 10]; /* The handler needs it after a stack overflow of this thread. */
    stack_t current;
    if (sigaltstack(NULL, &current) == 0 && (current.ss_flags & SS_DISABLE) != 0) {
        (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    }
    struct sigaction action = {.sa_sigaction = on_crash,
                               .sa_flags = (int)(SA_SIGINFO | SA_RESETHAND | SA_ONSTACK)};
    (void)sigfillset(&action.sa_mask);
    for (size_t i = 0; i < ARRAY_SIZE(crash_signals); i++) {
        struct sigaction old;
        /* A sanitizer's handler writes a better report. */
        if (sigaction(crash_signals[i], NULL, &old) == 0 && old.sa_handler == SIG_DFL) {
            (void)sigaction(crash_signals[i], &action, NULL);
        }
    }
}

void posix_fill_but_crash_signals(sigset_t *ret)
{
    (void)sigfillset(ret);
    for (size_t i = 0; i < ARRAY_SIZE(crash_signals); i++) {
        (void)sigdelset(ret, crash_signals[i]);
    }
}

void child_log_crash(const uv_process_t *process, const char *name, int signum)
{
    for (size_t i = 0; i < ARRAY_SIZE(crash_signals); i++) {
        if (signum == crash_signals[i]) {
            log_error(LOG_BASE, "process crashed", "pid=%d signal=%d helper=%s", process->pid,
                      signum, name);
        }
    }
}
