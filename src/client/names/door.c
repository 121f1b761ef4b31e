#include "client/names/door.h"

#include "pki/pki.h"
#include "wire/service_names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define TRIES 4 /* addresses, where somebody else who works here has the first */

uint32_t door_address(const struct door_wish *w, unsigned nth)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct buf text;
    buf_init(&text, 1024);
    buf_add(&text, w->person, PKI_KEY_BYTES);
    buf_add_str(&text, w->service);
    buf_addf(&text, "/%u", nth);
    pki_sha256(buf_blob(&text), hash);
    buf_fini(&text);
    return NAMES_NETWORK | (hash[0] & 0x7fu) << 16 | (uint32_t)hash[1] << 8 | (hash[2] % 254u + 1);
}

static bool is_bound_to(int fd, const struct sockaddr_in *at)
{
    struct sockaddr_in own = {0};
    socklen_t len = sizeof own;
    return getsockname(fd, (struct sockaddr *)&own, &len) == 0 && own.sin_port == at->sin_port &&
           own.sin_addr.s_addr == at->sin_addr.s_addr;
}

/* The only program here that may bind it. Where it is missing, or may not, that is as without it. */
static int bind_low(int fd, const struct sockaddr_in *at)
{
    static const char *const where[] = {"/usr/lib/rap/bind-low", "/usr/local/lib/rap/bind-low"};
    char address[INET_ADDRSTRLEN], port[8];
    int status = 0;
    (void)inet_ntop(AF_INET, &at->sin_addr, address, sizeof address);
    (void)snprintf(port, sizeof port, "%u", ntohs(at->sin_port));
    /* The program whose lookup started this process may ignore SIGCHLD, which would discard the exit code. */
    struct sigaction now;
    if (sigaction(SIGCHLD, NULL, &now) == 0 && now.sa_handler == SIG_IGN) {
        CHECK(signal(SIGCHLD, SIG_DFL) != SIG_ERR);
    }
    pid_t child = fork();
    if (child == 0) {
        close(STDERR_FILENO); /* the exit code gives the cause */
        for (size_t i = 0; i < ARRAY_SIZE(where) && dup2(fd, STDIN_FILENO) == 0; i++) {
            (void)execl(where[i], "bind-low", address, port, (char *)NULL);
        }
        _exit(EACCES);
    }
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    /* An unbound socket would listen on another port, and leave this one to a local server. */
    return is_bound_to(fd, at)                             ? 0
           : WIFEXITED(status) && WEXITSTATUS(status) != 0 ? WEXITSTATUS(status)
                                                           : EACCES;
}

/* 0, or an errno. */
static int open_at(const struct sockaddr_in *at, int *ret_fd)
{
    const int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int rc = fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
                     bind(fd, (const struct sockaddr *)at, sizeof *at) != 0
                 ? errno
                 : 0;
    rc = rc == EACCES && fd >= 0 ? bind_low(fd, at) : rc;
    rc = rc != 0 || listen(fd, SOMAXCONN) == 0 ? rc : errno;
    if (rc != 0 && fd >= 0) {
        close(fd);
    }
    *ret_fd = fd;
    return rc;
}

static int explain_failure(int error, uint16_t port, struct errmsg *em)
{
    return errmsg_set(em, error == EADDRINUSE ? -ERR_BUSY : -ERR_DENIED, "port %u %s", port,
                      error == EADDRINUSE ? "is already in use on this device"
                      : error == EACCES   ? "requires root privileges on this device"
                      : error == NAMES_BIND_LOW_NO_FILTER
                          ? "stays closed, because this kernel refuses the socket filter that "
                            "guards ports below 1024"
                          : strerror(error));
}

int door_try(uint16_t port, struct errmsg *em)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(NAMES_NETWORK)};
    int fd = -1;
    const int error = open_at(&at, &fd);
    if (error != 0) {
        return explain_failure(error, port, em);
    }
    close(fd);
    return 0;
}

int door_open(struct door *d, uv_loop_t *loop, const struct door_wish *w,
              void (*client)(void *data, uv_stream_t *client), void *data, struct errmsg *em)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(w->port)};
    int fd = -1;
    int rc = EADDRINUSE;
    for (unsigned i = 0; i < TRIES && rc == EADDRINUSE; i++) {
        at.sin_addr.s_addr = htonl(door_address(w, i));
        rc = open_at(&at, &fd);
    }
    if (rc != 0) {
        return explain_failure(rc, w->port, em);
    }
    d->port = xcalloc(1, sizeof *d->port);
    rc = port_adopt(d->port, loop, fd, client, data, em);
    if (rc != 0) {
        door_close(d);
        return rc;
    }
    d->address = ntohl(at.sin_addr.s_addr);
    return 0;
}

void door_close(struct door *d)
{
    port_free(d->port);
    d->port = NULL;
}
