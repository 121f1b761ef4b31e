#include "desktop_worker/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <net/if.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NOBODY 65534

/* Those of the service manager have all of this already. */
static unsigned leave_network(void)
{
    bool alone = unshare(CLONE_NEWNET | CLONE_NEWIPC) == 0 ||
                 unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWIPC) == 0;
    struct if_nameindex *all = alone ? NULL : if_nameindex();
    for (const struct if_nameindex *i = all; i != NULL && i->if_index != 0; i++) {
        alone = i == all ? strcmp(i->if_name, "lo") == 0 : false;
    }
    if (all != NULL) {
        if_freenameindex(all);
    }
    return alone ? CONFINE_NETWORK : 0;
}

static unsigned leave_user(void)
{
    if (geteuid() == 0 && (setgroups(0, NULL) != 0 || setresgid(NOBODY, NOBODY, NOBODY) != 0 ||
                           setresuid(NOBODY, NOBODY, NOBODY) != 0)) {
        return 0;
    }
    return geteuid() != 0 ? CONFINE_USER : 0;
}

static unsigned leave_files(void)
{
    long version = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
    struct landlock_ruleset_attr all = {.handled_access_fs = version >= 3   ? (1u << 15) - 1
                                                             : version == 2 ? (1u << 14) - 1
                                                                            : (1u << 13) - 1};
    int rules = version < 1 ? -1 : (int)syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0);
    bool done = rules >= 0 && syscall(SYS_landlock_restrict_self, rules, 0) == 0;
    if (rules >= 0) {
        close(rules);
    }
    return done ? CONFINE_FILES : 0;
}

#if defined(__x86_64__) && !defined(__SANITIZE_ADDRESS__)
/* Memory, time, threads, and the sockets that are there. Everything else ends the process. */
static const uint16_t allowed[] = {SYS_read,
                                   SYS_write,
                                   SYS_readv,
                                   SYS_writev,
                                   SYS_recvfrom,
                                   SYS_sendto,
                                   SYS_recvmsg,
                                   SYS_sendmsg,
                                   SYS_poll,
                                   SYS_ppoll,
                                   SYS_select,
                                   SYS_pselect6,
                                   SYS_epoll_wait,
                                   SYS_epoll_ctl,
                                   SYS_epoll_create1,
                                   SYS_eventfd2,
                                   SYS_pipe2,
                                   SYS_timerfd_create,
                                   SYS_timerfd_settime,
                                   SYS_timer_settime,
                                   SYS_close,
                                   SYS_fcntl,
                                   SYS_newfstatat,
                                   SYS_fstat,
                                   SYS_getsockopt,
                                   SYS_setsockopt,
                                   SYS_getsockname,
                                   SYS_getpeername,
                                   SYS_shutdown,
                                   SYS_lseek,
                                   SYS_dup,
                                   SYS_mmap,
                                   SYS_munmap,
                                   SYS_mremap,
                                   SYS_mprotect,
                                   SYS_madvise,
                                   SYS_brk,
                                   SYS_futex,
                                   SYS_clock_gettime,
                                   SYS_clock_nanosleep,
                                   SYS_nanosleep,
                                   SYS_gettimeofday,
                                   SYS_time,
                                   SYS_getrandom,
                                   SYS_getpid,
                                   SYS_gettid,
                                   SYS_getuid,
                                   SYS_geteuid,
                                   SYS_getgid,
                                   SYS_getegid,
                                   SYS_getppid,
                                   SYS_set_robust_list,
                                   SYS_rseq,
                                   SYS_sched_yield,
                                   SYS_sched_getaffinity,
                                   SYS_rt_sigaction,
                                   SYS_rt_sigprocmask,
                                   SYS_rt_sigreturn,
                                   SYS_sigaltstack,
                                   SYS_exit,
                                   SYS_exit_group,
                                   SYS_restart_syscall,
                                   SYS_uname,
                                   SYS_sysinfo,
                                   SYS_getrusage};
/* What libraries try, and do without. */
static const uint16_t refused[] = {
    SYS_openat,    SYS_open,      SYS_readlink,   SYS_readlinkat, SYS_stat,   SYS_lstat,
    SYS_access,    SYS_faccessat, SYS_faccessat2, SYS_statx,      SYS_socket, SYS_connect,
    SYS_mkdir,     SYS_getcwd,    SYS_getdents64, SYS_unlink,     SYS_ioctl,  SYS_prctl,
    SYS_prlimit64, SYS_tgkill,    SYS_clone3};

#define STEP(code, value) ((struct sock_filter)BPF_STMT((unsigned short)(code), (uint32_t)(value)))
#define WHEN(value, yes, no) ((struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)(value), yes, no))

static unsigned leave_calls(void)
{
    struct sock_filter f[2 * (ARRAY_SIZE(allowed) + ARRAY_SIZE(refused)) + 16];
    unsigned short n = 0;
    f[n++] = STEP(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch));
    f[n++] = WHEN(AUDIT_ARCH_X86_64, 1, 0);
    f[n++] = STEP(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS);
    f[n++] = STEP(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr));
    for (size_t i = 0; i < ARRAY_SIZE(allowed); i++) {
        f[n++] = WHEN(allowed[i], 0, 1);
        f[n++] = STEP(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    }
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        f[n++] = WHEN(refused[i], 0, 1);
        f[n++] = STEP(BPF_RET | BPF_K,
                      SECCOMP_RET_ERRNO | (refused[i] == SYS_clone3 ? ENOSYS : EACCES));
    }
    /* A thread, and no process. */
    f[n++] = WHEN(SYS_clone, 0, 3);
    f[n++] = STEP(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0]));
    f[n++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, CLONE_THREAD, 0, 1);
    f[n++] = STEP(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    f[n++] = STEP(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS);
    const struct sock_fprog all = {.len = n, .filter = f};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &all) == 0 ? CONFINE_CALLS : 0;
}
#else
static unsigned leave_calls(void)
{
    return 0;
}
#endif

unsigned confine(void)
{
    const struct rlimit none = {0, 0};
    (void)setrlimit(RLIMIT_CORE, &none);
    unsigned layers = leave_network();
    layers |= leave_user();
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    layers |= leave_files();
    layers |= leave_calls();
    return layers;
}
