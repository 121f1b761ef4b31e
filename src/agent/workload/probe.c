#include "agent/workload/probe.h"

#include "base/text.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* -1: nobody listens there. */
static int dial(const struct sockaddr *at, socklen_t len)
{
    int fd = socket(at->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, at, len) != 0) {
        const int error = errno;
        close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

/* Returns 0 if the port accepts a connection and, for HTTP, answers 2xx or 3xx. Otherwise writes the reason to `output`. */
static int ask(const struct workload_probe *what, int output)
{
    const struct sockaddr_in four = {.sin_family = AF_INET,
                                     .sin_port = htons(what->port),
                                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct sockaddr_in6 six = {
        .sin6_family = AF_INET6, .sin6_port = htons(what->port), .sin6_addr = in6addr_loopback};
    char text[1200], answer[16] = "";
    const char *host = "127.0.0.1";
    size_t got = 0;
    int fd = what->host == PROBE_AT_IPV6 ? -1 : dial((const struct sockaddr *)&four, sizeof four);
    if (fd < 0 && what->host != PROBE_AT_IPV4) {
        host = "[::1]";
        fd = dial((const struct sockaddr *)&six, sizeof six);
    }
    if (fd < 0) {
        (void)dprintf(output, "cannot connect to %s:%u: %s",
                      what->host == PROBE_AT_LOCALHOST ? "localhost" : host, what->port,
                      strerror(errno));
        return 1;
    }
    if (what->kind == PROBE_TCP) {
        return 0;
    }
    int len = snprintf(text, sizeof text,
                       "GET %s HTTP/1.1\r\nHost: %s:%u\r\nUser-Agent: rap\r\n"
                       "Connection: close\r\n\r\n",
                       what->path, host, what->port);
    if (len >= (int)sizeof text || write(fd, text, (size_t)len) != len) {
        (void)dprintf(output, "cannot send the HTTP request");
        return 1;
    }
    while (got < 12) { /* "HTTP/1.1 200" */
        ssize_t n = read(fd, answer + got, 12 - got);
        if (n <= 0) {
            (void)dprintf(output, "the connection closed without an HTTP response");
            return 1;
        }
        got += (size_t)n;
    }
    if (strncmp(answer, "HTTP/1.", 7) != 0 || strspn(answer + 9, "0123456789") != 3) {
        (void)dprintf(output, "the response is not HTTP/1");
        return 1;
    }
    (void)dprintf(output, "HTTP status %s", answer + 9);
    return answer[9] == '2' || answer[9] == '3' ? 0 : 1;
}

static void close_output(struct probe *p)
{
    if (p->pipe != 0) {
        close(p->pipe);
    }
    p->pipe = 0;
}

void probe_read_output(struct probe *p)
{
    char block[65536];
    const ssize_t n = p->pipe == 0 ? -1 : read(p->pipe, block, sizeof block);
    for (ssize_t i = 0; i < n && p->output_len < sizeof p->output - 1; i++) {
        p->output[p->output_len++] = (unsigned char)block[i] < 0x20 ? ' ' : block[i];
    }
    p->output[p->output_len] = '\0';
    if (n == 0) {
        close_output(p);
    }
}

/* An empty reason means that the attempt passed. */
static void record_result(struct probe *p, const char *reason)
{
    close_output(p);
    p->pid = 0;
    p->failed = reason[0] == '\0' ? 0 : p->failed + 1;
    p->passed = p->passed || reason[0] == '\0';
    if (strncmp(p->reason, reason, sizeof p->reason - 1) != 0) {
        text_copy(p->reason, sizeof p->reason, blob_str(reason));
        p->reason_changed = true;
    }
}

static int start_attempt(struct probe *p, const struct workload_probe *what,
                         const struct child_start *c, int output, struct errmsg *em)
{
    if (what->kind == PROBE_RUN) {
        struct child_start one = *c;
        one.run = what->run;
        one.probe = true;
        one.output = output;
        return child_start(&one, &p->pid, NULL, em);
    }
    pid_t pid = fork();
    if (pid == 0) {
        (void)setsid();
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        _exit(ask(what, output));
    }
    if (pid < 0) {
        return errmsg_set(em, -ERR_IO, "cannot start a process: %s", strerror(errno));
    }
    p->pid = pid;
    return 0;
}

void probe_begin(struct probe *p, const struct workload_probe *what, const struct child_start *c,
                 uint64_t now_ms)
{
    struct errmsg em = ERRMSG_INIT;
    int ends[2];
    p->deadline_ms = now_ms + (uint64_t)c->spec->probe_timeout_ms;
    p->timed_out = false;
    p->command = what->kind == PROBE_RUN;
    p->output_len = 0;
    p->output[0] = '\0';
    if (pipe2(ends, O_CLOEXEC) != 0) {
        record_result(p, "cannot create a pipe");
        return;
    }
    p->pipe = ends[0];
    CHECK(fcntl(p->pipe, F_SETFL, O_NONBLOCK) == 0);
    if (start_attempt(p, what, c, ends[1], &em) != 0) {
        record_result(p, em.text);
    }
    close(ends[1]);
}

bool probe_ended(struct probe *p, int status)
{
    char reason[WORKLOAD_DETAIL_MAX + 1] = "";
    const bool good = WIFEXITED(status) && WEXITSTATUS(status) == 0;
    probe_read_output(p);
    if (good) {
        reason[0] = '\0';
    } else if (p->timed_out) {
        (void)snprintf(reason, sizeof reason, "no result within the probe timeout");
    } else if (WIFSIGNALED(status)) {
        (void)snprintf(reason, sizeof reason, "killed by signal %d", WTERMSIG(status));
    } else if (p->command || p->output_len == 0) {
        (void)snprintf(reason, sizeof reason, "exited with status %d", WEXITSTATUS(status));
    } else {
        (void)snprintf(reason, sizeof reason, "%s", p->output);
    }
    record_result(p, reason);
    return good;
}

void probe_cancel(struct probe *p)
{
    if (p->pid != 0) {
        (void)kill(-p->pid, SIGKILL); /* with what it started */
        (void)kill(p->pid, SIGKILL);
        (void)waitpid(p->pid, NULL, 0);
    }
    close_output(p);
    p->pid = 0;
}
