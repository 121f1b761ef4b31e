#include "base/os/terminal.h"

#include <errno.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/select.h>
#include <termios.h>
#include <unistd.h>

bool os_is_terminal(FILE *stream)
{
    return isatty(fileno(stream));
}

/* Job control applies only to the controlling terminal, and tcgetpgrp fails for any other. */
bool os_is_foreground_terminal(FILE *in)
{
    const pid_t foreground = tcgetpgrp(fileno(in));
    return os_is_terminal(in) && (foreground <= 0 || foreground == getpgrp());
}

struct os_terminal_size os_terminal_size(FILE *out)
{
    struct winsize size;
    if (!os_is_terminal(out) || ioctl(fileno(out), TIOCGWINSZ, &size) != 0) {
        return (struct os_terminal_size){0, 0};
    }
    return (struct os_terminal_size){.columns = size.ws_col, .rows = size.ws_row};
}

bool os_terminal_enable_escapes(FILE *out)
{
    return os_is_terminal(out);
}

static volatile sig_atomic_t stopped_by;

static void on_stop(int signal_number)
{
    stopped_by = signal_number;
}

/* Returns false at the end of the input and after a signal. The caller blocks the signals, and `open_mask` admits them
 * only during the wait, so one that arrives just before the wait still ends it. */
static bool read_typed_byte(int fd, const sigset_t *open_mask, uint8_t *ret)
{
    while (stopped_by == 0) {
        fd_set input;
        FD_ZERO(&input);
        FD_SET(fd, &input);
        if (pselect(fd + 1, &input, NULL, NULL, NULL, open_mask) > 0 || errno != EINTR) {
            return read(fd, ret, 1) == 1;
        }
    }
    return false;
}

static void read_hidden(int fd, FILE *out, const char *prompt, struct buf *ret)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGTSTP};
    struct sigaction before[ARRAY_SIZE(signals)], stop = {.sa_handler = on_stop};
    struct termios old, quiet;
    uint8_t byte;
    sigset_t blocked, open_mask;
    stopped_by = 0;
    sigemptyset(&blocked);
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        sigaddset(&blocked, signals[i]);
        (void)sigaction(signals[i], NULL, &before[i]);
        if (before[i].sa_handler != SIG_IGN) {
            (void)sigaction(signals[i], &stop, NULL);
        }
    }
    (void)pthread_sigmask(SIG_BLOCK, &blocked, &open_mask);
    (void)tcgetattr(fd, &old);
    quiet = old;
    quiet.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(fd, TCSAFLUSH, &quiet); /* before anybody answers: it drops what was typed */
    fputs(prompt, out);
    fflush(out);
    while (ret->err == 0 && read_typed_byte(fd, &open_mask, &byte) && byte != '\n') {
        buf_add(ret, &byte, 1);
    }
    (void)tcsetattr(fd, TCSAFLUSH, &old);
    fputc('\n', out);
    for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
        (void)sigaction(signals[i], &before[i], NULL);
    }
    (void)pthread_sigmask(SIG_SETMASK, &open_mask, NULL);
    if (stopped_by != 0) {
        (void)raise(stopped_by);
    }
}

void os_terminal_read_line(FILE *in, FILE *out, const char *prompt, bool hidden, struct buf *ret)
{
    if (hidden) {
        CHECK(fileno(in) < FD_SETSIZE);
        do { /* A shell turns the echo on after Ctrl-Z, so a resumed job prompts again. */
            read_hidden(fileno(in), out, prompt, ret);
        } while (stopped_by == SIGTSTP);
        return;
    }
    fputs(prompt, out);
    fflush(out);
    for (int byte; (byte = getc(in)) != EOF && byte != '\n';) {
        buf_add(ret, &(uint8_t){(uint8_t)byte}, 1);
    }
}

/* The poll of macOS does not support terminals. */
bool os_input_wait(int fd, uint32_t timeout_ms)
{
    struct timeval limit = {.tv_sec = timeout_ms / 1000,
                            .tv_usec = (suseconds_t)(timeout_ms % 1000 * 1000)};
    fd_set readable;
    if (fd < 0 || fd >= FD_SETSIZE) {
        return false;
    }
    FD_ZERO(&readable);
    FD_SET(fd, &readable);
    const int n = select(fd + 1, &readable, NULL, NULL, &limit);
    return n > 0 || (n < 0 && errno != EINTR); /* The read reports the error. */
}
