/* Resolves service names for programs whose lookups the nftables rules cannot serve: on a host without those rules, and
 * on a host where libnss-resolve would hide the caller's uid. It is installed as libnss_rap.so.2, and named as
 * `rap` in the "hosts:" line of /etc/nsswitch.conf.
 *
 * This code is loaded into every program of such a host. A name that does not end in .rap costs one comparison, and
 * goes on to the next source. A .rap name never goes further. It is asked of a socket of the calling user
 * (client/names/names.h), and only an address in 127.0.0.0/8 is accepted. If no process listens, `rap` is started once.
 * Programs that have changed their user ask nothing. Nothing is allocated or kept. */
#include "wire/service_names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <nss.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXPORT __attribute__((visibility("default")))
#define PATIENCE_S 10
#define NAME_BYTES_MAX 253

static bool ends_in_rap(const char *name, size_t len)
{
    return len > 4 && strncasecmp(name + len - 4, ".rap", 4) == 0;
}

static bool find_unit_socket(struct sockaddr_un *ret)
{
    struct stat st;
    ret->sun_family = AF_UNIX;
    (void)snprintf(ret->sun_path, sizeof ret->sun_path, NAMES_UNIT_DIRECTORY "/" NAMES_SOCKET,
                   (unsigned long)getuid());
    return getuid() == geteuid() && stat(ret->sun_path, &st) == 0;
}

/* ~/.config/rap/NAME. False for programs that have changed who they are, and for whoever never logged in. */
static bool find_socket(struct sockaddr_un *ret)
{
    struct stat st;
    const char *config = secure_getenv("XDG_CONFIG_HOME"), *home = secure_getenv("HOME");
    bool own = config != NULL && config[0] == '/';
    int n = own ? snprintf(ret->sun_path, sizeof ret->sun_path, "%s/rap", config)
            : home != NULL && home[0] == '/'
                ? snprintf(ret->sun_path, sizeof ret->sun_path, "%s/.config/rap", home)
                : -1;
    static const char socket_name[] = "/" NAMES_SOCKET;
    if (n < 0 || (size_t)n + sizeof socket_name > sizeof ret->sun_path || getuid() != geteuid() ||
        stat(ret->sun_path, &st) != 0 || st.st_uid != getuid()) {
        return false;
    }
    memcpy(ret->sun_path + n, socket_name, sizeof socket_name);
    ret->sun_family = AF_UNIX;
    return true;
}

/* --- the question --- */

enum told { TOLD_ADDRESS, TOLD_NONE, TOLD_NOTHING /* nobody was there, or is any more */ };

static bool is_of_caller(int fd)
{
    struct ucred who;
    socklen_t len = sizeof who;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) == 0 && who.uid == getuid();
}

static bool say(int fd, const char *name, size_t len)
{
    char line[NAME_BYTES_MAX + 1];
    memcpy(line, name, len);
    line[len] = '\n';
    return send(fd, line, len + 1, MSG_NOSIGNAL) == (ssize_t)len + 1;
}

static enum told hear(int fd, struct in_addr *a)
{
    char line[INET_ADDRSTRLEN + 1];
    size_t len = 0;
    ssize_t n;
    do {
        n = recv(fd, line + len, sizeof line - 1 - len, 0);
        len += n > 0 ? (size_t)n : 0;
    } while ((n > 0 && len < sizeof line - 1) || (n < 0 && errno == EINTR));
    line[len] = '\0';
    char *end = strchr(line, '\n');
    if (end == NULL) {
        return n < 0 && errno == EAGAIN ? TOLD_NONE : TOLD_NOTHING;
    }
    *end = '\0';
    return inet_pton(AF_INET, line, a) == 1 && ntohl(a->s_addr) >> 24 == 127 ? TOLD_ADDRESS
                                                                             : TOLD_NONE;
}

static enum told ask(const struct sockaddr_un *at, const char *name, size_t len, struct in_addr *a)
{
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return TOLD_NONE;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    enum told told = TOLD_NOTHING;
    if (connect(fd, (const struct sockaddr *)at, sizeof *at) == 0) {
        told = !is_of_caller(fd) ? TOLD_NONE : say(fd, name, len) ? hear(fd, a) : TOLD_NOTHING;
    }
    close(fd);
    return told;
}

/* --- who answers it --- */

/* Both run on the caller's memory, as after vfork(), and so do nothing but this. */
static int become_rap(void *ready)
{
    static const char *const where[] = {"/usr/bin/rap", "/usr/local/bin/rap"};
    static char name[] = "rap", command[] = "__names";
    char *const argv[] = {name, command, NULL};
    for (size_t i = 0; i < sizeof where / sizeof *where && dup2(*(int *)ready, 0) == 0; i++) {
        (void)fcntl(0, F_SETFD, 0); /* where it had this number already */
        (void)execve(where[i], argv, environ);
    }
    _exit(127);
}

static int leave_it_alone(void *ready)
{
    _Alignas(16) char stack[4096];
    _exit(clone(become_rap, stack + sizeof stack, CLONE_VM | CLONE_VFORK, ready) < 0);
}

/* Returns when it listens. The program that we are in never hears of this: its child sends no signal and is seen by no wait(),
 * and what that one leaves behind is nobody's child. */
static void start(void)
{
    _Alignas(16) char stack[16384];
    sigset_t all, before;
    int ready[2], status; /* the pipe ends when `rap` has done its part */
    if (pipe2(ready, O_CLOEXEC) != 0) {
        return;
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before); /* no handler of the program runs on that memory */
    pid_t child = clone(leave_it_alone, stack + sizeof stack, CLONE_VM | CLONE_VFORK, &ready[1]);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    close(ready[1]);
    while (child > 0 && waitpid(child, &status, (int)__WCLONE) < 0 && errno == EINTR) {
    }
    struct pollfd p = {.fd = ready[0], .events = POLLIN};
    while (child > 0 && poll(&p, 1, PATIENCE_S * 1000) < 0 && errno == EINTR) {
    }
    close(ready[0]);
}

/* A process that is being replaced closes the connection, and its successor answers the second try. */
static bool find(const char *name, size_t len, struct in_addr *a)
{
    struct sockaddr_un at;
    enum told told = TOLD_NOTHING;
    for (int attempt = 0; attempt < 2 && told == TOLD_NOTHING; attempt++) {
        const bool supervised = find_unit_socket(&at);
        told = supervised || find_socket(&at) ? ask(&at, name, len, a) : TOLD_NONE;
        if (told == TOLD_NOTHING && !supervised && attempt == 0) {
            start();
        }
    }
    return told == TOLD_ADDRESS;
}

/* --- what the C library calls --- */

static enum nss_status resolve(const char *name, int af, struct in_addr *a, int *errnop,
                               int *h_errnop)
{
    size_t len = strlen(name);
    len -= len > 0 && name[len - 1] == '.';
    const bool ours = ends_in_rap(name, len);
    const int before = errno;
    if (ours && len <= NAME_BYTES_MAX && (af == AF_INET || af == AF_UNSPEC) && find(name, len, a)) {
        errno = before;
        return NSS_STATUS_SUCCESS;
    }
    *errnop = ENOENT;
    *h_errnop = HOST_NOT_FOUND;
    /* RETURN stops the search without an action in nsswitch.conf, and callers see HOST_NOT_FOUND. */
    return ours ? NSS_STATUS_RETURN : NSS_STATUS_NOTFOUND;
}

static enum nss_status too_small(int *errnop, int *h_errnop)
{
    *errnop = ERANGE; /* the library comes again with more room */
    *h_errnop = NETDB_INTERNAL;
    return NSS_STATUS_TRYAGAIN;
}

/* So many bytes of buf lie before one where a pointer may stand. */
static size_t pad_of(const char *buf)
{
    return (sizeof(void *) - ((uintptr_t)buf & (sizeof(void *) - 1))) & (sizeof(void *) - 1);
}

EXPORT enum nss_status _nss_rap_gethostbyname4_r(const char *name, struct gaih_addrtuple **pat,
                                                 char *buf, size_t len, int *errnop, int *h_errnop,
                                                 int32_t *ttlp);
EXPORT enum nss_status _nss_rap_gethostbyname3_r(const char *name, int af, struct hostent *h,
                                                 char *buf, size_t len, int *errnop, int *h_errnop,
                                                 int32_t *ttlp, char **canonp);
EXPORT enum nss_status _nss_rap_gethostbyname2_r(const char *name, int af, struct hostent *h,
                                                 char *buf, size_t len, int *errnop, int *h_errnop);
EXPORT enum nss_status _nss_rap_gethostbyname_r(const char *name, struct hostent *h, char *buf,
                                                size_t len, int *errnop, int *h_errnop);

/* getaddrinfo() for any family */
enum nss_status _nss_rap_gethostbyname4_r(const char *name, struct gaih_addrtuple **pat, char *buf,
                                          size_t len, int *errnop, int *h_errnop, int32_t *ttlp)
{
    struct in_addr a;
    const enum nss_status status = resolve(name, AF_UNSPEC, &a, errnop, h_errnop);
    if (status != NSS_STATUS_SUCCESS) {
        return status;
    }
    size_t pad = pad_of(buf), name_len = strlen(name) + 1;
    struct gaih_addrtuple *t = *pat;
    if (len < pad + sizeof *t + name_len) {
        return too_small(errnop, h_errnop);
    }
    if (t == NULL) {
        t = *pat = (struct gaih_addrtuple *)(void *)(buf + pad);
    }
    char *text = buf + pad + sizeof *t;
    memcpy(text, name, name_len);
    *t = (struct gaih_addrtuple){.name = text, .family = AF_INET};
    memcpy(t->addr, &a, sizeof a);
    if (ttlp != NULL) {
        *ttlp = 0;
    }
    return NSS_STATUS_SUCCESS;
}

/* gethostbyname(), and getaddrinfo() for one family */
enum nss_status _nss_rap_gethostbyname3_r(const char *name, int af, struct hostent *h, char *buf,
                                          size_t len, int *errnop, int *h_errnop, int32_t *ttlp,
                                          char **canonp)
{
    struct entry {
        char *none[1], *list[2];
        struct in_addr a;
    } *e;
    struct in_addr a;
    const enum nss_status status = resolve(name, af, &a, errnop, h_errnop);
    if (status != NSS_STATUS_SUCCESS) {
        return status;
    }
    size_t pad = pad_of(buf), name_len = strlen(name) + 1;
    if (len < pad + sizeof *e + name_len) {
        return too_small(errnop, h_errnop);
    }
    e = (struct entry *)(void *)(buf + pad);
    *e = (struct entry){.a = a};
    e->list[0] = (char *)&e->a;
    char *text = (char *)(e + 1);
    memcpy(text, name, name_len);
    *h = (struct hostent){.h_name = text,
                          .h_aliases = e->none,
                          .h_addrtype = AF_INET,
                          .h_length = sizeof a,
                          .h_addr_list = e->list};
    if (ttlp != NULL) {
        *ttlp = 0;
    }
    if (canonp != NULL) {
        *canonp = text;
    }
    return NSS_STATUS_SUCCESS;
}

enum nss_status _nss_rap_gethostbyname2_r(const char *name, int af, struct hostent *h, char *buf,
                                          size_t len, int *errnop, int *h_errnop)
{
    return _nss_rap_gethostbyname3_r(name, af, h, buf, len, errnop, h_errnop, NULL, NULL);
}

enum nss_status _nss_rap_gethostbyname_r(const char *name, struct hostent *h, char *buf, size_t len,
                                         int *errnop, int *h_errnop)
{
    return _nss_rap_gethostbyname3_r(name, AF_INET, h, buf, len, errnop, h_errnop, NULL, NULL);
}
