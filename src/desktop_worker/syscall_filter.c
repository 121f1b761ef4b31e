/* Two filters are stacked, and the kernel applies the stricter result:
 *
 *   1. A system call that is in none of the tables below kills the process.
 *   2. A call that libraries try and can do without, or a call with a forbidden argument, fails with EACCES.
 *
 * One filter cannot express this, because libseccomp has a single default action per filter. */
#include "desktop_worker/syscall_filter.h"

#include "base/base.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/mman.h>
#include <sys/socket.h>

/* clang-format off */
static const int allowed[] = {
    SCMP_SYS(read), SCMP_SYS(write), SCMP_SYS(readv), SCMP_SYS(writev), SCMP_SYS(recvfrom), SCMP_SYS(recvmsg),
    SCMP_SYS(poll), SCMP_SYS(ppoll), SCMP_SYS(select), SCMP_SYS(pselect6), SCMP_SYS(epoll_wait),
    SCMP_SYS(epoll_pwait), SCMP_SYS(epoll_ctl), SCMP_SYS(epoll_create1), SCMP_SYS(eventfd2), SCMP_SYS(pipe2),
    SCMP_SYS(timerfd_create), SCMP_SYS(timerfd_settime), SCMP_SYS(timer_settime), SCMP_SYS(close),
    SCMP_SYS(newfstatat), SCMP_SYS(fstat), SCMP_SYS(getsockopt), SCMP_SYS(getsockname), SCMP_SYS(getpeername),
    SCMP_SYS(shutdown), SCMP_SYS(lseek), SCMP_SYS(dup), SCMP_SYS(munmap), SCMP_SYS(mremap), SCMP_SYS(madvise),
    SCMP_SYS(brk), SCMP_SYS(futex), SCMP_SYS(clock_gettime), SCMP_SYS(clock_nanosleep), SCMP_SYS(nanosleep),
    SCMP_SYS(gettimeofday), SCMP_SYS(time), SCMP_SYS(getrandom), SCMP_SYS(getpid), SCMP_SYS(gettid),
    SCMP_SYS(getuid), SCMP_SYS(geteuid), SCMP_SYS(getgid), SCMP_SYS(getegid), SCMP_SYS(getppid),
    SCMP_SYS(set_robust_list), SCMP_SYS(rseq), SCMP_SYS(sched_yield), SCMP_SYS(sched_getaffinity),
    SCMP_SYS(rt_sigaction), SCMP_SYS(rt_sigprocmask), SCMP_SYS(rt_sigreturn), SCMP_SYS(sigaltstack),
    SCMP_SYS(exit), SCMP_SYS(exit_group), SCMP_SYS(restart_syscall), SCMP_SYS(uname), SCMP_SYS(sysinfo),
    SCMP_SYS(getrusage)};

/* seccomp is here so that the second filter can be loaded after the first. FreeRDP 3 tries to raise the priority of a thread. */
static const int refused[] = {
    SCMP_SYS(openat), SCMP_SYS(open), SCMP_SYS(readlink), SCMP_SYS(readlinkat), SCMP_SYS(stat), SCMP_SYS(lstat),
    SCMP_SYS(access), SCMP_SYS(faccessat), SCMP_SYS(faccessat2), SCMP_SYS(statx), SCMP_SYS(socket),
    SCMP_SYS(connect), SCMP_SYS(mkdir), SCMP_SYS(mkdirat), SCMP_SYS(getcwd), SCMP_SYS(getdents64),
    SCMP_SYS(unlink), SCMP_SYS(unlinkat), SCMP_SYS(ioctl), SCMP_SYS(prctl), SCMP_SYS(prlimit64), SCMP_SYS(tgkill),
    SCMP_SYS(clone3), SCMP_SYS(seccomp), SCMP_SYS(sched_setparam)};

#define BITS(index, mask, value) {(index), SCMP_CMP_MASKED_EQ, (mask), (value)}
#define WITHOUT(index, flags) BITS(index, flags, 0)
/* The kernel ignores the upper half of an int argument. */
#define INT_IS(index, value) BITS(index, UINT32_MAX, value)
#define SOCKET_OPTION(level, name) {SCMP_SYS(setsockopt), 2, {INT_IS(1, level), INT_IS(2, name)}}
#define FCNTL(command) {SCMP_SYS(fcntl), 1, {INT_IS(1, command)}}

/* A call is allowed if all conditions of one of its rows hold. */
static const struct filtered_call {
    int call;
    unsigned count;
    struct scmp_arg_cmp conditions[2];
} filtered[] = {
    /* The server's socket belongs to the node's network namespace, and MSG_FASTOPEN would connect it to a new address. */
    {SCMP_SYS(sendto), 2, {WITHOUT(3, MSG_FASTOPEN), BITS(4, UINT64_MAX, 0)}},
    {SCMP_SYS(sendmsg), 1, {WITHOUT(2, MSG_FASTOPEN)}},
    /* All code is loaded before the sandbox starts. */
    {SCMP_SYS(mmap), 1, {WITHOUT(2, PROT_EXEC)}},
    {SCMP_SYS(mprotect), 1, {WITHOUT(2, PROT_EXEC)}},
    /* F_SETOWN is left out because it sends signals to another process. */
    FCNTL(F_GETFD), FCNTL(F_SETFD), FCNTL(F_GETFL), FCNTL(F_SETFL), FCNTL(F_DUPFD), FCNTL(F_DUPFD_CLOEXEC),
    SOCKET_OPTION(SOL_SOCKET, SO_KEEPALIVE), SOCKET_OPTION(SOL_SOCKET, SO_RCVBUF),
    SOCKET_OPTION(SOL_SOCKET, SO_SNDBUF), SOCKET_OPTION(IPPROTO_TCP, TCP_NODELAY),
    SOCKET_OPTION(IPPROTO_TCP, TCP_QUICKACK), SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPIDLE),
    SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPINTVL), SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPCNT),
    SOCKET_OPTION(IPPROTO_TCP, TCP_USER_TIMEOUT)};

static const struct scmp_arg_cmp thread_only = BITS(0, CLONE_THREAD, CLONE_THREAD);
/* clang-format on */

static bool allow_calls(scmp_filter_ctx filter, const int *calls, size_t count)
{
    bool added = true;
    for (size_t i = 0; added && i < count; i++) {
        added = seccomp_rule_add(filter, SCMP_ACT_ALLOW, calls[i], 0) == 0;
    }
    return added;
}

static bool add_kill_rules(scmp_filter_ctx filter)
{
    bool added = allow_calls(filter, refused, ARRAY_SIZE(refused));
    for (size_t i = 0; added && i < ARRAY_SIZE(filtered); i++) {
        added = allow_calls(filter, &filtered[i].call, 1);
    }
    return added;
}

static bool add_refusal_rules(scmp_filter_ctx filter)
{
    /* The flags of clone3 are in memory, where no filter can read them. The C library falls back to clone on ENOSYS. */
    bool added = seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0) == 0;
    for (size_t i = 0; added && i < ARRAY_SIZE(filtered); i++) {
        const struct filtered_call *f = &filtered[i];
        added = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, f->call, f->count, f->conditions) ==
                0;
    }
    return added;
}

static bool load_filter(uint32_t default_action, bool (*add_rules)(scmp_filter_ctx filter))
{
    scmp_filter_ctx filter = seccomp_init(default_action);
    if (filter == NULL) {
        return false;
    }
    const bool loaded = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS) ==
                            0 &&
                        allow_calls(filter, allowed, ARRAY_SIZE(allowed)) &&
                        seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, SCMP_SYS(clone), 1,
                                               &thread_only) == 0 &&
                        add_rules(filter) && seccomp_load(filter) == 0;
    seccomp_release(filter);
    return loaded;
}

bool syscall_filter_load(void)
{
    return load_filter(SCMP_ACT_KILL_PROCESS, add_kill_rules) &&
           load_filter(SCMP_ACT_ERRNO(EACCES), add_refusal_rules);
}
