#include "client/daemon/background.h"

#include "base/clock.h"
#include "client/daemon/computer.h"
#include "client/daemon/network_namespace.h"
#include "client/daemon/user_service.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/os/local.h"
#include "base/os/process.h"
#include "wire/http/fallback_addresses.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_MAX (1 << 20)
#define CONNECT_MS 10000
#define IDLE_MS (10LL * 60 * 1000)

int background_lock(const struct background *b, int *ret_fd, struct errmsg *em)
{
    char *path = path_join(b->dir, b->lock);
    const int flags = O_RDWR | (b->is_there ? 0 : O_CREAT);
    int fd = -1;
    int rc;
    do {
        if (fd >= 0) {
            close(fd);
        }
        rc = b->is_there ? 0 : file_mkdirs(b->dir, em);
        fd = rc == 0 ? os_open(path, flags, 0600) : -1;
        if (fd >= 0) {
            (void)os_lock(fd, true); /* Some network file systems have no locks. */
        }
    } while (fd >= 0 && !os_is_same_file(fd, path)); /* The previous holder may have removed it. */
    rc = fd >= 0 || rc != 0 ? rc : file_errno("open", path, em);
    *ret_fd = fd;
    free(path);
    return rc;
}

bool background_may_end(const char *dir, const char *lock)
{
    char *path = path_join(dir, lock);
    int fd = os_open(path, O_RDWR, 0);
    bool gone = fd < 0 && errno == ENOENT; /* somebody removed all of it: nobody looks here again */
    bool mine = gone || os_lock(fd, false) == 0;
    if (!mine && fd >= 0) {
        close(fd);
    }
    free(path);
    return mine; /* the descriptor is open until this process ends */
}

uint64_t background_idle_ms(void)
{
    int64_t idle_ms = IDLE_MS;
    const char *idle = getenv("RAP_COMPUTER_IDLE");
    (void)(idle == NULL ? 0 : clock_parse_duration(idle, &idle_ms));
    return (uint64_t)idle_ms;
}

/* --- which one runs --- */

/* A node goes out by the proxy that its environment names, and that is its caller's. */
static uint32_t proxies_of_this(void)
{
    static const char *const names[] = {"https_proxy", "HTTPS_PROXY", "all_proxy",      "ALL_PROXY",
                                        "no_proxy",    "NO_PROXY",    FALLBACK_VARIABLE};
    uint32_t crc = 0;
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const char *value = getenv(names[i]);
        crc = value == NULL ? crc32c(crc, "", 1) : crc32c(crc, value, strlen(value) + 1);
    }
    return crc;
}

/* An upgrade replaces the file of a program. */
static void build_of_this(char out[64])
{
    struct stat st = {0};
    char *program = os_self_program();
    if (program != NULL) {
        (void)stat(program, &st);
    }
    (void)snprintf(out, 64, "%llx.%llx.%llx.%x", (long long)st.st_ino, (long long)st.st_size,
                   (long long)st.st_mtime, proxies_of_this());
    free(program);
}

struct running {
    int64_t pid; /* 0: unknown */
    char build[64];
    long connectivity;               /* of its network namespace, when it started */
    unsigned long network_namespace; /* 0: unknown */
};

static void read_running(const struct background *b, struct running *ret)
{
    struct buf text;
    char *rest;
    char *path = path_join(b->dir, b->lock);
    *ret = (struct running){.pid = 0};
    buf_init(&text, 128);
    if (file_read(path, &text, NULL) == 0) { /* "PID BUILD\nCONNECTIVITY NAMESPACE\n" */
        ret->pid = strtoll(buf_cstr(&text), &rest, 10);
        rest += *rest == ' ';
        (void)snprintf(ret->build, sizeof ret->build, "%.*s", (int)strcspn(rest, "\n"), rest);
        ret->connectivity = strtol(rest + strcspn(rest, "\n"), &rest, 10);
        ret->network_namespace = strtoul(rest, NULL, 10);
    }
    buf_fini(&text);
    free(path);
}

static struct os_server server_of(const struct background *b)
{
    return (struct os_server){.command = b->command, .dir = b->dir, .socket = b->socket};
}

void background_stop(const struct background *b)
{
    struct running r;
    const struct os_server server = server_of(b);
    read_running(b, &r);
    os_server_stop(&server, r.pid);
}

/* --- start --- */

static bool is_running(const struct background *b)
{
    struct running r;
    const struct os_server server = server_of(b);
    read_running(b, &r);
    return os_server_is_running(&server, r.pid);
}

static bool answers(const struct background *b)
{
    const int fd = os_local_open(b->socket, CONNECT_MS);
    if (fd < 0 && (errno == EACCES || errno == EPERM)) {
        /* It may serve other callers, and a new one would refuse this one too. */
        return is_running(b);
    }
    if (fd < 0) {
        return errno == EAGAIN; /* It is only busy. */
    }
    close(fd);
    return true;
}

static int open_log(const struct background *b)
{
    struct stat st;
    int fd = -1;
    if (b->log != NULL) {
        char *path = path_join(b->dir, b->log);
        const int flags = stat(path, &st) == 0 && st.st_size > LOG_MAX ? O_TRUNC : O_APPEND;
        fd = os_open(path, O_WRONLY | O_CREAT | flags, 0600);
        free(path);
    }
    return fd >= 0 ? fd : os_open(OS_NULL_DEVICE, O_WRONLY, 0);
}

static int begin(const struct background *b, int lock, struct errmsg *em)
{
    char build[64];
    const struct os_server server = server_of(b);
    build_of_this(build);
    char *note = xasprintf("%s\n%d %lu\n", build,
                           OS_HAS_NAMESPACES ? (int)network_namespace_connectivity() : 0,
                           OS_HAS_NAMESPACES ? network_namespace_of(getpid()) : 0);
    const int log = open_log(b);
    int rc = 0;
    if (log < 0 || ftruncate(lock, 0) != 0 || os_server_start(&server, log, lock, note) != 0) {
        rc = errno == ENAMETOOLONG
                 ? errmsg_set(
                       em, -ERR_TOO_LARGE,
                       "socket path %s is too long: set XDG_DATA_HOME to a shorter directory",
                       b->socket)
                 : file_errno("start a background process at", b->socket, em);
    }
    if (log >= 0) {
        close(log);
    }
    free(note);
    return rc;
}

bool background_is_build(const char *build)
{
    char own[64];
    build_of_this(own);
    return strcmp(own, build) == 0;
}

/* Across network namespaces, the better connected process is preferred, whatever its build. A process that has only
 * a loopback interface cannot serve another namespace. */
static bool is_usable(const struct background *b, bool any_build)
{
    struct running r;
    if (!answers(b) || (b->is_impaired != NULL && b->is_impaired(b->dir))) {
        return false;
    }
    read_running(b, &r);
    if (OS_HAS_NAMESPACES && r.network_namespace != 0 &&
        r.network_namespace != network_namespace_of(getpid())) {
        const long own = network_namespace_connectivity();
        if (own != r.connectivity || own != CONNECTIVITY_NETWORK) {
            return own < r.connectivity;
        }
    }
    return any_build || background_is_build(r.build);
}

static bool started_by_user_service(const struct background *b, bool any_build)
{
    char build[64];
    build_of_this(build);
    return OS_HAS_SYSTEMD && strcmp(b->command, COMPUTER_COMMAND) == 0 &&
           user_service_start_node(b->dir, any_build ? NULL : build);
}

int background_start(const struct background *b, bool any_build, struct errmsg *em)
{
    int lock = -1;
    if (is_usable(b, any_build) || started_by_user_service(b, any_build)) {
        return 0;
    }
    int rc = background_lock(b, &lock, em);
    if (rc == 0 && !is_usable(b, any_build)) { /* no other process started it first */
        background_stop(b);
        rc = begin(b, lock, em);
    }
    if (lock >= 0) {
        close(lock);
    }
    return rc;
}
