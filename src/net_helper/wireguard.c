#include "net_helper/wireguard.h"

#include "net_helper/request.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define DEVICES 16
#define WAIT_MS 3000
#define SERVICE_WAIT_S 4 /* a node gives up on a rap-net that reads no request for 5 s */
#define REQUEST_MAX 2048
#define SEE_LOG "check `journalctl -u 'rap-net*'`"

static pid_t programs[DEVICES]; /* wireguard-go, by the number of its device */
static int services[DEVICES];   /* connections to wireguard_serve; 0: none */
static uint32_t addresses[DEVICES];

static unsigned number_of(const char *device)
{
    return (unsigned)strtoul(device + strlen(LINKS_PEER), NULL, 10);
}

static pid_t run(int in, int out, char *const *words)
{
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        int null = open("/dev/null", O_RDWR);
        if (null < 0) {
            _exit(127);
        }
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)dup2(in < 0 ? null : in, 0);
        (void)dup2(out < 0 ? null : out, 1); /* wireguard-go logs its errors there */
        (void)dup2(out < 0 ? null : out, 2);
        (void)setenv("WG_ENDPOINT_RESOLUTION_RETRIES", "0", 1);
        (void)setenv("WG_PROCESS_FOREGROUND", "1", 1); /* omits a banner */
        if (getppid() == parent) {
            (void)execvp(words[0], words);
        }
        _exit(127);
    }
    return pid;
}

/* 0; what the program said is the reason. */
static int configure(char *device, const char *conf, char *ret_why, size_t size)
{
    char *words[] = {"wg", "setconf", device, "/dev/stdin", NULL};
    int in[2], out[2], status = 1;
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0) {
        return errno;
    }
    pid_t pid = run(in[0], out[1], words);
    (void)close(in[0]);
    (void)close(out[1]);
    (void)!write(in[1], conf, strlen(conf));
    (void)close(in[1]);
    ssize_t n = read(out[0], ret_why, size - 1);
    ret_why[n < 0 ? 0 : n] = '\0';
    ret_why[strcspn(ret_why, "\n")] = '\0';
    (void)close(out[0]);
    (void)waitpid(pid, &status, 0);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 127) {
        (void)snprintf(ret_why, size, "the wg program is missing: install wireguard-tools");
    }
    return status;
}

static void control_socket_path(const char *device, char ret[64])
{
    (void)snprintf(ret, 64, "/var/run/wireguard/%s.sock", device);
}

/* Starts wireguard-go as a child process, and waits for its control socket. */
static bool start_program(char *device, char *ret_why, size_t size)
{
    char *words[] = {"wireguard-go", "-f", device, NULL};
    char path[64];
    int status = 0;
    pid_t *pid = &programs[number_of(device)];
    control_socket_path(device, path);
    *pid = run(-1, STDERR_FILENO, words);
    if (*pid < 0) {
        *pid = 0;
        (void)snprintf(ret_why, size, "cannot start wireguard-go: %s", strerror(errno));
        return false;
    }
    for (int i = 0; i < WAIT_MS / 20; i++) {
        if (access(path, F_OK) == 0) {
            return true;
        }
        if (waitpid(*pid, &status, WNOHANG) != 0) {
            *pid = 0;
            (void)snprintf(ret_why, size, "%s",
                           WIFEXITED(status) && WEXITSTATUS(status) == 127
                               ? "this kernel does not support WireGuard, and the wireguard-go "
                                 "program is missing"
                               : "wireguard-go exited while starting: " SEE_LOG);
            return false;
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = 20000000}, NULL);
    }
    (void)snprintf(ret_why, size, "wireguard-go did not start in time: " SEE_LOG);
    return false;
}

static void stop_program(const char *device)
{
    char path[64];
    pid_t *pid = &programs[number_of(device)];
    if (*pid > 0) {
        (void)kill(*pid, SIGKILL);
        (void)waitpid(*pid, NULL, 0);
        *pid = 0;
        control_socket_path(device, path);
        (void)unlink(path);
    }
}

int wireguard_serve(int fd)
{
    char text[REQUEST_MAX], device[IF_NAMESIZE], why[160] = "";
    unsigned number = 0;
    const ssize_t n = recv(fd, text, sizeof text - 1, 0);
    text[n < 0 ? 0 : n] = '\0';
    char *conf = strchr(text, '\n');
    if (conf != NULL) {
        *conf++ = '\0';
    }
    if (conf == NULL || !request_number(text, DEVICES - 1, &number) ||
        !request_wireguard_is_allowed(conf)) {
        (void)fprintf(stderr, "received an invalid request for a WireGuard tunnel\n");
        return 1;
    }
    (void)snprintf(device, sizeof device, LINKS_PEER "%u", number);
    const bool ok = start_program(device, why, sizeof why) &&
                    configure(device, conf, why, sizeof why) == 0;
    explicit_bzero(text, sizeof text);
    const char *answer = ok ? "ok" : why;
    if (send(fd, answer, strlen(answer), MSG_NOSIGNAL) > 0 && ok) {
        /* If wireguard-go exits, its device disappears, and the caller closes the connection. */
        (void)recv(fd, text, sizeof text, 0);
    }
    stop_program(device);
    return ok ? 0 : 1;
}

/* Has wireguard_serve create and configure the device. */
static bool start_service(const char *path, unsigned number, const char *conf, char *ret_why,
                          size_t size)
{
    const struct timeval wait = {.tv_sec = SERVICE_WAIT_S};
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    char text[REQUEST_MAX];
    (void)snprintf(to.sun_path, sizeof to.sun_path, "%s", path);
    (void)snprintf(text, sizeof text, "%u\n%s", number, conf);
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    const bool sent = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait) == 0 &&
                      setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait) == 0 &&
                      connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
                      send(fd, text, strlen(text), MSG_NOSIGNAL) > 0;
    explicit_bzero(text, sizeof text);
    const ssize_t n = sent ? recv(fd, text, sizeof text - 1, 0) : -1;
    if (n > 0 && strcmp(text, "ok") == 0) {
        services[number] = fd;
        return true;
    }
    (void)snprintf(ret_why, size, "%s",
                   n > 0 ? text : "the service that runs wireguard-go did not respond: " SEE_LOG);
    if (fd >= 0) {
        (void)close(fd);
    }
    return false;
}

/* Creates and configures the first unused device. After a failure, nothing is left of it. */
static bool create_device(const char *conf, char ret_device[IF_NAMESIZE], char *ret_why,
                          size_t size)
{
    int rc = -EEXIST;
    for (unsigned number = 0; number < DEVICES && rc == -EEXIST; number++) {
        (void)snprintf(ret_device, IF_NAMESIZE, LINKS_PEER "%u", number);
        const bool used = programs[number] != 0 || services[number] != 0;
        rc = used ? -EEXIST : links_add(ret_device, "wireguard");
    }
    if (rc != 0 && rc != -EOPNOTSUPP) {
        (void)snprintf(ret_why, size, "cannot create a WireGuard device: %s", strerror(-rc));
        return false;
    }
    const char *service = getenv("RAP_WIREGUARD_SOCKET");
    const bool ok = rc != 0 && service != NULL
                        ? start_service(service, number_of(ret_device), conf, ret_why, size)
                        : (rc == 0 || start_program(ret_device, ret_why, size)) &&
                              configure(ret_device, conf, ret_why, size) == 0;
    if (!ok) {
        wireguard_end(ret_device);
    }
    return ok;
}

static int set_mtu(const char *device, const char *conf)
{
    static const char line[] = "\n# MTU = ";
    const char *at = strstr(conf, line);
    return at == NULL ? 0 : links_mtu(device, (uint32_t)strtoul(at + strlen(line), NULL, 10));
}

bool wireguard_begin(const char *conf, uint32_t address, struct cidr network,
                     char ret_device[IF_NAMESIZE], char *ret_why, size_t size)
{
    if (!create_device(conf, ret_device, ret_why, size)) {
        return false;
    }
    addresses[number_of(ret_device)] = address;
    int rc = links_address(ret_device, address, 32, 0);
    rc = rc != 0 ? rc : set_mtu(ret_device, conf);
    rc = rc != 0 ? rc : links_up(ret_device);
    rc = rc != 0 ? rc : links_route(ret_device, network);
    if (rc != 0) {
        (void)snprintf(ret_why, size, "%s", strerror(-rc));
        wireguard_end(ret_device);
    }
    return rc == 0;
}

bool wireguard_mend(const char *device, struct cidr network)
{
    links_address_mend(device, addresses[number_of(device)]);
    return links_mend(device, links_index(device), network);
}

void wireguard_end(const char *device)
{
    const unsigned number = number_of(device);
    if (number < DEVICES) {
        stop_program(device);
    }
    (void)links_delete(device); /* at once, and not only when a service has stopped */
    if (number < DEVICES && services[number] != 0) {
        (void)close(services[number]);
        services[number] = 0;
    }
}

void wireguard_tidy(void)
{
    char device[IF_NAMESIZE];
    for (unsigned i = 0; i < DEVICES; i++) {
        (void)snprintf(device, sizeof device, LINKS_PEER "%u", i);
        (void)links_delete(device);
    }
}
