#include "agent/workload/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Headers of Debian 12 do not know it. */
#define ACCESS_TRUNCATE (1ULL << 14)

#define WRITES                                                                              \
    (LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_REMOVE_DIR |                        \
     LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_MAKE_CHAR |                        \
     LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_MAKE_REG | LANDLOCK_ACCESS_FS_MAKE_SOCK | \
     LANDLOCK_ACCESS_FS_MAKE_FIFO | LANDLOCK_ACCESS_FS_MAKE_BLOCK | LANDLOCK_ACCESS_FS_MAKE_SYM)

static long version(void)
{
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

bool confine_can(void)
{
    return version() >= 1;
}

static bool allow_in(int rules, int dir, uint64_t what)
{
    const struct landlock_path_beneath_attr below = {.allowed_access = what, .parent_fd = dir};
    return syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &below, 0) == 0;
}

static bool allow(int rules, const char *path, uint64_t what)
{
    const uint64_t of_files = LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE;
    struct stat st;
    int dir = open(path, O_PATH | O_CLOEXEC);
    bool done = dir >= 0 && fstat(dir, &st) == 0 &&
                allow_in(rules, dir, S_ISDIR(st.st_mode) ? what : what & of_files);
    if (dir >= 0) {
        close(dir);
    }
    return done;
}

const char *confine_writes(char *const *dirs, int own)
{
    static const char *const devices[] = {"/dev/null",   "/dev/zero",    "/dev/full",
                                          "/dev/random", "/dev/urandom", "/dev/tty"};
    long abi = version();
    struct landlock_ruleset_attr all = {.handled_access_fs = WRITES};
    all.handled_access_fs |= abi >= 2 ? LANDLOCK_ACCESS_FS_REFER : 0;
    all.handled_access_fs |= abi >= 3 ? ACCESS_TRUNCATE : 0;
    int rules = (int)syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0);
    if (rules < 0) {
        return "Landlock";
    }
    for (size_t i = 0; dirs[i] != NULL; i++) {
        if (!allow(rules, dirs[i], all.handled_access_fs)) {
            return dirs[i];
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(devices); i++) {
        if (!allow(rules, devices[i], LANDLOCK_ACCESS_FS_WRITE_FILE) && errno != ENOENT) {
            return devices[i];
        }
    }
    if (!allow_in(rules, own, all.handled_access_fs) ||
        syscall(SYS_landlock_restrict_self, rules, 0) != 0) {
        return "Landlock";
    }
    close(rules);
    return NULL;
}

/* --- system calls that no program of an ordinary user has a use for, and that kernels had holes in --- */

#ifdef __x86_64__
#define NATIVE AUDIT_ARCH_X86_64
#define X32 0x40000000u /* the same calls under other numbers */
static const unsigned never[] = {
    SYS_bpf,           SYS_perf_event_open, SYS_userfaultfd, SYS_open_by_handle_at,
    SYS_kexec_load,    SYS_kexec_file_load, SYS_init_module, SYS_finit_module,
    SYS_delete_module, SYS_pivot_root,      SYS_iopl,        SYS_ioperm,
    SYS_reboot,        SYS_swapon,          SYS_swapoff,     SYS_acct,
};
/* Of programs of 32 bits, in the same order; they have no kexec_file_load. */
static const unsigned never_32[] = {357, 336, 374, 342, 283, 350, 128, 129,
                                    217, 110, 101, 88,  87,  115, 51};

static size_t refuse(struct sock_filter *f, const unsigned *calls, size_t count)
{
    size_t n = 0;
    f[n++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS,
                                          offsetof(struct seccomp_data, nr));
    for (size_t i = 0; i < count; i++) {
        f[n++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, calls[i], 0, 1);
        f[n++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM);
    }
    return n;
}

bool confine_calls(void)
{
    struct sock_filter f[2 * (sizeof never + sizeof never_32) / sizeof never[0] + 16];
    size_t n = 0;
    f[n++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS,
                                          offsetof(struct seccomp_data, arch));
    size_t other = n++;
    n += refuse(f + n, never, sizeof never / sizeof never[0]);
    f[n++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, X32, 0, 1);
    f[n++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS);
    f[n++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    f[other] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, NATIVE, 0,
                                            (uint8_t)(n - other - 1));
    n += refuse(f + n, never_32, sizeof never_32 / sizeof never_32[0]);
    f[n++] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    const struct sock_fprog all = {.len = (unsigned short)n, .filter = f};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &all, 0, 0) == 0;
}
#else
bool confine_calls(void)
{
    return true;
}
#endif

bool confine_can_calls(void)
{
#ifdef __x86_64__
    return prctl(PR_GET_SECCOMP, 0, 0, 0, 0) >= 0;
#else
    return false;
#endif
}
