#include "base/os/stdio.h"

#include "base/os/consumer.h"
#include "base/os/posix/support.h"
#include "base/os/socket.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#define HANGUP_GRACE_S 1
#define INPUT_PAUSE_MS 5000

struct stdio_pump {
    pthread_t thread;
    int from, to;
    bool runs;
    bool ends_input; /* with the output */
    bool is_input;   /* `to` is a socket that is the standard input, too */
    uv_pipe_t stream;
};

static struct stdio_pump input_pump, output_pump;

/* Another process that shares the descriptor may have made it non-blocking. */
static bool may_retry(int fd, short event)
{
    return errno == EINTR ||
           (errno == EAGAIN &&
            (poll(&(struct pollfd){.fd = fd, .events = event}, 1, -1) > 0 || errno == EINTR));
}

/* Returns false if a write fails. */
static bool pump_until_eof(const struct stdio_pump *p)
{
    char buf[32768];
    ssize_t n;
    while ((n = read(p->from, buf, sizeof buf)) > 0 || (n < 0 && may_retry(p->from, POLLIN))) {
        for (ssize_t done = 0; done < n;) {
            ssize_t w = write(p->to, buf + done, (size_t)(n - done));
            if (w < 0 && !may_retry(p->to, POLLOUT)) {
                return false;
            }
            done += w > 0 ? w : 0;
        }
    }
    return true;
}

static void *pump(void *arg)
{
    struct stdio_pump *p = arg;
    const bool delivered = pump_until_eof(p);
    close(p->from);
    if (p->ends_input) {
        (void)shutdown(p->to, SHUT_RD);
        return NULL;
    }
    if (!delivered && p == &output_pump) {
        return NULL; /* consumer.c needs the descriptor to see that its reader is gone. */
    }
    if (p->is_input) {      /* The input keeps the socket open, so a close would not send EOF. */
        consumer_unwatch(); /* A socket that both sides have shut down looks like a closed one. */
        (void)shutdown(p->to, SHUT_WR);
    }
    close(p->to); /* whoever reads there waits for it */
    return NULL;
}

/* Others may have the same pipe open, and nobody told them that it does not wait: it is opened anew. */
static int open_anew(int fd, bool input)
{
    struct stat st;
    char path[32];
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return OS_LINUX_ && fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode)
               ? open(path, (input ? O_RDONLY : O_WRONLY) | O_NONBLOCK | O_CLOEXEC)
               : -1;
}

/* A loop never closes descriptors 0 to 2, and the end of a pipe is its close: another one takes the place of fd. */
static int move_away(int fd)
{
    int own = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    int nobody = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (own >= 0 && nobody >= 0) {
        (void)dup2(nobody, fd);
    }
    if (nobody >= 0) {
        close(nobody);
    }
    return own;
}

/* The pipe, or the near end of a socket whose far end a thread serves. */
static int near_end(struct stdio_pump *p, int fd, bool input)
{
    int pair[2];
    int own = open_anew(fd, input);
    int old = move_away(fd);
    if (!input) {
        posix_consumer_moved(own >= 0 ? own : old);
    }
    if (own >= 0) {
        close(old);
        return own;
    }
    if (old < 0 || os_socket_pair(pair) != 0) {
        return -1;
    }
    posix_grow_unix_buffers(pair[0]);
    posix_grow_unix_buffers(pair[1]);
    p->from = input ? old : pair[1];
    p->to = input ? pair[1] : old;
    p->runs = pthread_create(&p->thread, NULL, pump, p) == 0;
    return p->runs ? pair[0] : -1;
}

static bool is_one_socket(void)
{
    struct stat in, out;
    return fstat(STDIN_FILENO, &in) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
           S_ISSOCK(in.st_mode) && in.st_dev == out.st_dev && in.st_ino == out.st_ino;
}

int stdio_open(uv_loop_t *loop, bool ends_input, uv_stream_t **ret_in, uv_stream_t **ret_out)
{
    output_pump = (struct stdio_pump){.ends_input = ends_input, .is_input = is_one_socket()};
    int in = near_end(&input_pump, STDIN_FILENO, true);
    int out = near_end(&output_pump, STDOUT_FILENO, false);
    int rv = in < 0 || out < 0 ? UV_EMFILE : uv_pipe_init(loop, &input_pump.stream, 0);
    rv = rv != 0 ? rv : uv_pipe_init(loop, &output_pump.stream, 0);
    rv = rv != 0 ? rv : uv_pipe_open(&input_pump.stream, in);
    rv = rv != 0 ? rv : uv_pipe_open(&output_pump.stream, out);
    if (rv == 0) {
        *ret_in = (uv_stream_t *)&input_pump.stream;
        *ret_out = (uv_stream_t *)&output_pump.stream;
    }
    return rv;
}

static void on_hangup(int signum)
{
    (void)signum;
    (void)alarm(HANGUP_GRACE_S);
}

void stdio_delay_hangup(bool delay)
{
    const struct sigaction wanted = {.sa_handler = delay ? on_hangup : SIG_DFL,
                                     .sa_flags = SA_RESTART};
    struct sigaction was;
    if (sigaction(SIGHUP, NULL, &was) == 0 && was.sa_handler != SIG_IGN) {
        CHECK(sigaction(SIGHUP, &wanted, NULL) == 0);
    }
}

void stdio_discard_input(void)
{
    char discarded[4096];
    struct pollfd input = {.events = POLLIN};
    if (uv_fileno((uv_handle_t *)&input_pump.stream, &input.fd) != 0) {
        return;
    }
    while (poll(&input, 1, INPUT_PAUSE_MS) > 0 && read(input.fd, discarded, sizeof discarded) > 0) {
    }
}

void stdio_finish(void)
{
    if (output_pump.runs) {
        (void)pthread_join(output_pump.thread, NULL);
    }
    if (input_pump.runs) { /* it may be blocked on terminal input */
        (void)pthread_detach(input_pump.thread);
    }
}
