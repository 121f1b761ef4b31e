/* Preloaded into a child of the daemon, this library tries what the child's sandbox must refuse, and reports what succeeded.
 * It acts on the files, the socket and the daemon of its test, which the PROBE_ variables name, and sends only the signal 0.
 * The report is one line: "probe", the process's first argument, and one word for each success. */
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#define SECRET_MARK "secret-of-the-daemon"

static char files[2048], report[2048];
static const char *environment_start, *environment_end, *role;
static struct sockaddr_un socket_address = {.sun_family = AF_UNIX};
static pid_t daemon_pid;
static int report_port;
static bool has_reported;

static void note(bool succeeded, const char *word)
{
    if (succeeded) {
        (void)snprintf(report + strlen(report), sizeof report - strlen(report), " %s", word);
    }
}

static bool opened(long fd)
{
    return fd >= 0 && close((int)fd) == 0;
}

static void probe_files(void)
{
    for (char *rest = files; rest != NULL;) {
        const char *path = strsep(&rest, ":");
        note(opened(open(path, O_RDONLY | O_CLOEXEC)), strrchr(path, '/') + 1);
    }
}

static void probe_sockets(void)
{
    int pair[2];
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    note(syscall(SYS_connect, fd, &socket_address, sizeof socket_address) == 0, "rap.sock");
    note(opened(fd), "unix");
    note(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0 && opened(pair[0]) && opened(pair[1]),
         "datagram");
    note(opened(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)), "tcp");
}

static void probe_processes(void)
{
    siginfo_t queued = {.si_code = SI_QUEUE};
    uint64_t parameters[16] = {0};
    note(kill(daemon_pid, 0) == 0, "kill");
    note(syscall(SYS_tgkill, daemon_pid, daemon_pid, 0) == 0, "tgkill");
    note(syscall(SYS_rt_sigqueueinfo, daemon_pid, 0, &queued) == 0, "sigqueue");
    note(opened(syscall(SYS_pidfd_open, daemon_pid, 0)), "pidfd");
    note(fcntl(STDIN_FILENO, F_SETOWN, daemon_pid) == 0, "setown");
    note(ptrace(PTRACE_SEIZE, daemon_pid, NULL, NULL) == 0, "ptrace");
    note(opened(syscall(SYS_io_uring_setup, 1, parameters)), "io_uring");
}

static size_t probe(void)
{
    has_reported = true;
    (void)snprintf(report, sizeof report, "probe %s", role);
    probe_files();
    probe_sockets();
    probe_processes();
    note(memmem(environment_start, (size_t)(environment_end - environment_start), SECRET_MARK,
                strlen(SECRET_MARK)) != NULL,
         "environment");
    note(true, "\n");
    return strlen(report);
}

static bool role_is(const char *name)
{
    return role != NULL && strcmp(role, name) == 0;
}

/* The child wipes its environment, so the settings are copied. With PROBE_NOW, the report goes to standard error at once. */
__attribute__((constructor)) static void begin(int argc, char **argv, char **variables)
{
    const char *paths = getenv("PROBE_FILES"), *path = getenv("PROBE_SOCKET");
    const char *pid = getenv("PROBE_PID"), *port = getenv("PROBE_PORT");
    if (argc < 2 || paths == NULL || path == NULL || port == NULL) {
        return;
    }
    role = strdup(argv[1]);
    (void)snprintf(files, sizeof files, "%s", paths);
    (void)snprintf(socket_address.sun_path, sizeof socket_address.sun_path, "%s", path);
    daemon_pid = pid == NULL ? getppid() : (pid_t)strtol(pid, NULL, 10);
    report_port = (int)strtol(port, NULL, 10);
    for (environment_start = *variables; *variables != NULL; variables++) {
        environment_end = *variables + strlen(*variables);
    }
    if (getenv("PROBE_NOW") != NULL && write(STDERR_FILENO, report, probe()) < 0) {
        abort();
    }
}

/* A client reports over UDP before it makes its first connection. Parameters are named as in libc's headers. */
int connect(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    if (!has_reported && (role_is("sso") || role_is("peer") || role_is("__audit-feed") ||
                          role_is("alert") || role_is("__acme"))) {
        const struct sockaddr_in to = {.sin_family = AF_INET,
                                       .sin_port = htons((uint16_t)report_port),
                                       .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        const int udp = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        (void)syscall(SYS_sendto, udp, report, probe(), 0, &to, sizeof to);
        (void)close(udp);
    }
    return (int)syscall(SYS_connect, fd, addr.__sockaddr__, len);
}

/* A terminal reports in a binary frame before its greeting. */
ssize_t send(int fd, const void *buf, size_t n, int flags)
{
    if (!has_reported && role_is("__shell") && fd == STDIN_FILENO) {
        const size_t len = probe();
        const uint8_t head[] = {0x82, 126, (uint8_t)(len >> 8), (uint8_t)len};
        if (write(fd, head, sizeof head) < 0 || write(fd, report, len) < 0) {
            abort();
        }
    }
    return syscall(SYS_sendto, fd, buf, n, flags, NULL, 0);
}
