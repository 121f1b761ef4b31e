#include "net_helper/wireguard.h"

#include "net_helper/request.h"
#include "wire/messages/gateway_host.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define DEVICES 16
#define GATEWAY DEVICES /* the number of the gateway's device */
#define WAIT_MS 3000
#define SERVICE_WAIT_S 4 /* a node gives up on a rap-net that reads no request for 5 s */
#define REQUEST_MAX 2048
#define SEE_LOG "check `journalctl -u 'rap-net*'`"

static pid_t programs[DEVICES + 1]; /* wireguard-go, by the number of its device */
static int services[DEVICES + 1];   /* connections to wireguard_serve; 0: none */
static uint32_t addresses[DEVICES];

static unsigned number_of(const char *device)
{
    if (strcmp(device, GATEWAY_WIREGUARD) == 0) {
        return GATEWAY;
    }
    return (unsigned)strtoul(device + strlen(LINKS_PEER), NULL, 10);
}

static pid_t run(int in, int out, char *const *words)
{
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        int null = open("/dev/null", O_RDWR);
        /* An orphaned wireguard-go would keep its peers. */
        if (null < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) {
            _exit(127);
        }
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

/* Runs `wg` with that input. `ret` receives its output, or an error message. */
static bool run_wg(char *const *words, const char *input, char *ret, size_t size)
{
    int in[2], out[2], status = 1;
    size_t used = 0;
    ssize_t n;
    if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0) {
        (void)snprintf(ret, size, "%s", strerror(errno));
        return false;
    }
    const pid_t pid = run(in[0], out[1], words);
    (void)close(in[0]);
    (void)close(out[1]);
    const bool is_written = write(in[1], input, strlen(input)) == (ssize_t)strlen(input);
    (void)close(in[1]);
    while ((n = read(out[0], ret + used, size - 1 - used)) > 0) {
        used += (size_t)n;
    }
    ret[used] = '\0';
    (void)close(out[0]);
    if (pid > 0) {
        (void)waitpid(pid, &status, 0);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 127) {
        (void)snprintf(ret, size, "the wg program is missing: install wireguard-tools");
    } else if (status != 0) {
        ret[strcspn(ret, "\t\n")] = '\0';
    } else if (!is_written) {
        (void)snprintf(ret, size, "wg did not receive the whole configuration");
    }
    return status == 0 && is_written;
}

static bool configure(char *device, const char *conf, char *ret_why, size_t size)
{
    return run_wg((char *[]){"wg", "setconf", device, "/dev/stdin", NULL}, conf, ret_why, size);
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

static bool show_gateway(char *field, char *ret, size_t size)
{
    return run_wg((char *[]){"wg", "show", GATEWAY_WIREGUARD, field, NULL}, "", ret, size);
}

/* Returns the start of the line "NAME = VALUE", or NULL. That line is never the first one, which is "[Interface]". */
static char *find_setting(char *conf, const char *name, const char *value)
{
    char line[128];
    (void)snprintf(line, sizeof line, "\n%s = %.64s\n", name, value);
    char *at = strstr(conf, line);
    return at == NULL ? NULL : at + 1;
}

static bool remove_unlisted_peers(char *conf, char *ret_why, size_t size)
{
    static char keys[GATEWAY_MESSAGE_MAX_BYTES];
    enum { COMMAND_WORDS = 3, WORDS_MAX = COMMAND_WORDS + 3 * GATEWAY_PEERS_MAX };
    char *words[WORDS_MAX + 1] = {"wg", "set", GATEWAY_WIREGUARD};
    size_t used = COMMAND_WORDS;
    if (!show_gateway("peers", keys, sizeof keys)) {
        (void)snprintf(ret_why, size, "%s", keys);
        return false;
    }
    for (char *rest = keys, *key; (key = strsep(&rest, "\n")) != NULL;) {
        if (key[0] == '\0' || find_setting(conf, "PublicKey", key) != NULL) {
            continue;
        }
        if (used == WORDS_MAX) {
            (void)snprintf(ret_why, size, "another program has added peers to the interface");
            return false;
        }
        words[used++] = "peer";
        words[used++] = key;
        words[used++] = "remove";
    }
    return used == COMMAND_WORDS || run_wg(words, "", ret_why, size);
}

/* Works like `wg syncconf`, but leaves an unchanged port alone. Setting the port makes wireguard-go open a new socket and forget
 * the local address that each peer uses. Behind a floating address, a device then receives nothing until it sends a packet. */
static bool sync_gateway(char *conf, char *ret_why, size_t size)
{
    char *add[] = {"wg", "addconf", GATEWAY_WIREGUARD, "/dev/stdin", NULL};
    char port[160];
    if (!show_gateway("listen-port", port, sizeof port)) {
        (void)snprintf(ret_why, size, "%s", port);
        return false;
    }
    port[strcspn(port, "\n")] = '\0';
    char *same_port = find_setting(conf, "ListenPort", port);
    if (same_port != NULL) {
        *same_port = '#'; /* turns the line into a comment */
    }
    return remove_unlisted_peers(conf, ret_why, size) && run_wg(add, conf, ret_why, size);
}

/* As wireguard_gateway_command, in the process that sees the control socket. */
static bool run_gateway_command(char *conf, char *ret, size_t size)
{
    if (conf[0] != '\0') {
        return sync_gateway(conf, ret, size);
    }
    if (!show_gateway("dump", ret, size)) {
        return false;
    }
    const char *peers = ret + strcspn(ret, "\n"); /* the first line has the private key */
    memmove(ret, peers, strlen(peers) + 1);
    return true;
}

/* A request is "?" and a configuration. Its answer is "+" or "-", and the output. */
static void serve_gateway_commands(int fd)
{
    static char request[GATEWAY_MESSAGE_MAX_BYTES], answer[GATEWAY_MESSAGE_MAX_BYTES];
    ssize_t n;
    while ((n = recv(fd, request, sizeof request - 1, 0)) > 0) {
        request[n] = '\0';
        answer[1] = '\0';
        const bool ok = request_wireguard_is_allowed(request + 1) &&
                        run_gateway_command(request + 1, answer + 1, sizeof answer - 1);
        answer[0] = ok ? '+' : '-';
        explicit_bzero(request, (size_t)n);
        (void)send(fd, answer, strlen(answer), MSG_NOSIGNAL);
    }
}

bool wireguard_gateway_command(char *conf, char *ret, size_t size)
{
    char mark = '?';
    if (services[GATEWAY] == 0) {
        return run_gateway_command(conf, ret, size);
    }
    struct iovec request[] = {{&mark, 1}, {conf, strlen(conf)}};
    struct iovec answer[] = {{&mark, 1}, {ret, size - 1}};
    const ssize_t n = writev(services[GATEWAY], request, 2) < 0
                          ? -1
                          : readv(services[GATEWAY], answer, 2);
    if (n <= 0) {
        (void)snprintf(ret, size, "the service that runs wireguard-go did not respond: " SEE_LOG);
        return false;
    }
    ret[n - 1] = '\0';
    return mark == '+';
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
    if (conf == NULL || !request_number(text, GATEWAY, &number) ||
        !request_wireguard_is_allowed(conf)) {
        (void)fprintf(stderr, "received an invalid request for a WireGuard tunnel\n");
        return 1;
    }
    if (number == GATEWAY) {
        (void)snprintf(device, sizeof device, GATEWAY_WIREGUARD);
    } else {
        (void)snprintf(device, sizeof device, LINKS_PEER "%u", number);
    }
    const bool ok = start_program(device, why, sizeof why) &&
                    configure(device, conf, why, sizeof why);
    explicit_bzero(text, sizeof text);
    const char *answer = ok ? "ok" : why;
    if (send(fd, answer, strlen(answer), MSG_NOSIGNAL) > 0 && ok) {
        /* If wireguard-go exits, its device disappears, and the caller closes the connection. */
        if (number == GATEWAY) {
            serve_gateway_commands(fd);
        } else {
            (void)recv(fd, text, sizeof text, 0);
        }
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
    const ssize_t n = sent ? TEMP_FAILURE_RETRY(recv(fd, text, sizeof text - 1, 0)) : -1;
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

/* Configures a device for which links_add returned `rc`. After a failure, nothing is left of it. */
static bool start_device(int rc, char *device, const char *conf, char *ret_why, size_t size)
{
    if (rc != 0 && rc != -EOPNOTSUPP) {
        (void)snprintf(ret_why, size, "cannot create a WireGuard device: %s", strerror(-rc));
        return false;
    }
    const char *service = getenv("RAP_WIREGUARD_SOCKET");
    const bool ok = rc != 0 && service != NULL
                        ? start_service(service, number_of(device), conf, ret_why, size)
                        : (rc == 0 || start_program(device, ret_why, size)) &&
                              configure(device, conf, ret_why, size);
    if (!ok) {
        wireguard_end(device);
    }
    return ok;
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
    return start_device(rc, ret_device, conf, ret_why, size);
}

static bool is_installed(char *program)
{
    char *words[] = {program, "--version", NULL};
    int status = 0;
    const pid_t pid = run(-1, -1, words);
    return pid < 0 || waitpid(pid, &status, 0) != pid || !WIFEXITED(status) ||
           WEXITSTATUS(status) != 127;
}

bool wireguard_begin_gateway(char *ret_why, size_t size)
{
    char device[] = GATEWAY_WIREGUARD;
    const int rc = links_add(device, "wireguard");
    if (start_device(rc, device, "[Interface]\n", ret_why, size)) {
        return true;
    }
    /* With its recommendations, wireguard-tools would install a kernel on a host that has no kernel package. */
    const bool needs_program = rc == -EOPNOTSUPP;
    if (!is_installed("wg") || (needs_program && !is_installed("wireguard-go"))) {
        (void)snprintf(ret_why, size, "a package is missing; %swireguard-tools%s`",
                       access("/etc/debian_version", F_OK) == 0
                           ? "run `apt install --no-install-recommends "
                           : "install `",
                       needs_program ? " wireguard-go" : "");
    }
    return false;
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
    if (number <= GATEWAY) {
        stop_program(device);
    }
    (void)links_delete(device); /* at once, and not only when a service has stopped */
    if (number <= GATEWAY && services[number] != 0) {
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
