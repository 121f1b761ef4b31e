/* What macOS needs beyond POSIX. This file has never run on a Mac, so each call names its source. */
#include "base/err.h"
#include "base/os/network.h"
#include "base/os/posix/support.h"
#include "base/rng.h"

#include <libproc.h>
#include <sys/resource.h>
#include <sys/sysctl.h>
#include <unistd.h>

#define DESCRIPTORS_MAX 65536

/* arc4random(3) cannot fail, and is reseeded after a fork. */
void rng_bytes(void *out, size_t len)
{
    arc4random_buf(out, len);
}

/* setrlimit(2), core(5). Reading another process's memory needs root or a debugger's entitlement. */
void process_keep_memory_private(void)
{
    if (setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) != 0) {
        fatal("cannot disable core dumps");
    }
    posix_report_crashes();
}

/* macOS writes a crash report of its own. */
uintptr_t posix_program_offset(const void *context)
{
    (void)context;
    return 0;
}

/* getpeereid(3) */
uid_t posix_peer_user(int fd)
{
    uid_t user;
    gid_t group;
    return getpeereid(fd, &user, &group) == 0 ? user : OS_OTHER_USER;
}

/* sysctl_procargsx in xnu's bsd/kern/kern_sysctl.c returns argc, the program's path, NULs, and then the arguments. A buffer
 * that is too small gets the end of that data, so it has the size KERN_ARGMAX. */
size_t posix_process_arguments(pid_t pid, char *out, size_t size)
{
    int most = 0;
    size_t len = sizeof most;
    if (sysctl((int[]){CTL_KERN, KERN_ARGMAX}, 2, &most, &len, NULL, 0) != 0) {
        return 0;
    }
    len = (size_t)most;
    char *all = xmalloc(len);
    size_t at = sizeof(int), copied = 0;
    if (sysctl((int[]){CTL_KERN, KERN_PROCARGS2, pid}, 3, all, &len, NULL, 0) == 0 && len > at) {
        at += strnlen(all + at, len - at);
        while (at < len && all[at] == '\0') {
            at++;
        }
        copied = len - at < size ? len - at : size;
        memcpy(out, all + at, copied);
    }
    free(all);
    return copied;
}

/* macOS has no closefrom. getdtablesize(2) returns the limit, which may be very high. */
void posix_close_from(int fd)
{
    for (const int limit = getdtablesize(); fd < limit && fd < DESCRIPTORS_MAX; fd++) {
        (void)close(fd);
    }
}

/* --- network.h --- */

/* getsockopt(2) */
int os_tcp_undelivered_bytes(int fd)
{
    int bytes = 0;
    socklen_t len = sizeof bytes;
    (void)getsockopt(fd, SOL_SOCKET, SO_NWRITE, &bytes, &len);
    return bytes;
}

/* fill_socketinfo in xnu's bsd/kern/socket_info.c copies the ports in network byte order. An IPv6 socket that is connected to an
 * IPv4 address has INI_IPV4. */
static bool is_connection(pid_t pid, int fd, const struct sockaddr_in *client,
                          const struct sockaddr_in *server)
{
    struct socket_fdinfo info;
    const struct in_sockinfo *in = &info.psi.soi_proto.pri_tcp.tcpsi_ini;
    return proc_pidfdinfo(pid, fd, PROC_PIDFDSOCKETINFO, &info, sizeof info) == (int)sizeof info &&
           info.psi.soi_kind == SOCKINFO_TCP && (in->insi_vflag & INI_IPV4) != 0 &&
           info.psi.soi_proto.pri_tcp.tcpsi_state != TSI_S_CLOSED &&
           in->insi_lport == client->sin_port && in->insi_fport == server->sin_port &&
           in->insi_laddr.ina_46.i46a_addr4.s_addr == client->sin_addr.s_addr &&
           in->insi_faddr.ina_46.i46a_addr4.s_addr == server->sin_addr.s_addr;
}

/* bsd/kern/proc_info.c: without a buffer, a list returns a sufficient size. Otherwise it returns the bytes written, or 0. */
static bool has_connection(pid_t pid, const struct sockaddr_in *client,
                           const struct sockaddr_in *server)
{
    bool found = false;
    int bytes = proc_pidinfo(pid, PROC_PIDLISTFDS, 0, NULL, 0);
    struct proc_fdinfo *fds = xmalloc((size_t)bytes + 1);
    bytes = proc_pidinfo(pid, PROC_PIDLISTFDS, 0, fds, bytes);
    for (size_t i = 0; i < (size_t)bytes / sizeof *fds && !found; i++) {
        found = fds[i].proc_fdtype == PROX_FDTYPE_SOCKET &&
                is_connection(pid, fds[i].proc_fd, client, server);
    }
    free(fds);
    return found;
}

/* A process can examine only the descriptors of its own user's processes. */
int os_tcp_client_user(const struct sockaddr_in *client, const struct sockaddr_in *server,
                       uid_t *ret_uid)
{
    bool found = false;
    int bytes = proc_listpids(PROC_UID_ONLY, geteuid(), NULL, 0);
    pid_t *pids = xmalloc((size_t)bytes + 1);
    bytes = proc_listpids(PROC_UID_ONLY, geteuid(), pids, bytes);
    for (size_t i = 0; i < (size_t)bytes / sizeof *pids && !found; i++) {
        found = has_connection(pids[i], client, server);
    }
    free(pids);
    if (found) {
        *ret_uid = geteuid();
    }
    return found ? 0 : -ERR_NOT_FOUND;
}
