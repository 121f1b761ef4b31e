#include "agent/workload/probe.h"

#include <arpa/inet.h>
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
        close(fd);
        return -1;
    }
    return fd;
}

/* 0: somebody listens there. HTTP: and answers 2xx or 3xx. */
static int ask(const struct workload_probe *what)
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
        return 1;
    }
    while (got < 12) { /* "HTTP/1.1 200" */
        ssize_t n = read(fd, answer + got, 12 - got);
        if (n <= 0) {
            return 1;
        }
        got += (size_t)n;
    }
    return strncmp(answer, "HTTP/1.", 7) == 0 && (answer[9] == '2' || answer[9] == '3') ? 0 : 1;
}

void probe_begin(struct probe *p, const struct workload_probe *what, const struct child_start *c,
                 uint64_t now_ms)
{
    p->deadline_ms = now_ms + (uint64_t)c->spec->probe_timeout_ms;
    if (what->kind == PROBE_RUN) {
        struct child_start one = *c;
        struct errmsg em = ERRMSG_INIT;
        one.run = what->run;
        if (child_start(&one, &p->pid, NULL, &em) != 0) {
            p->pid = 0;
            p->failed++;
        }
        return;
    }
    pid_t pid = fork();
    if (pid == 0) {
        (void)setsid();
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        _exit(ask(what));
    }
    p->pid = pid < 0 ? 0 : pid;
    p->failed += pid < 0;
}

bool probe_ended(struct probe *p, int status)
{
    bool good = WIFEXITED(status) && WEXITSTATUS(status) == 0;
    p->pid = 0;
    p->failed = good ? 0 : p->failed + 1;
    p->passed = p->passed || good;
    return good;
}

void probe_cancel(struct probe *p)
{
    if (p->pid != 0) {
        (void)kill(-p->pid, SIGKILL); /* with what it started */
        (void)kill(p->pid, SIGKILL);
        (void)waitpid(p->pid, NULL, 0);
    }
    p->pid = 0;
}
