#include "desktop_worker/confine.h"

#include "desktop_worker/syscall_filter.h"

#include <fcntl.h>
#include <grp.h>
#include <ifaddrs.h>
#include <linux/landlock.h>
#include <net/if.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#define NOBODY 65534

/* A loaded tunnel module, such as ipip or sit, adds a device to every network namespace. That device is down and has no address. */
static bool has_only_loopback(void)
{
    struct ifaddrs *all = NULL;
    if (getifaddrs(&all) != 0) {
        return false;
    }
    bool isolated = true;
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const bool has_address = i->ifa_addr != NULL && i->ifa_addr->sa_family != AF_PACKET;
        if ((i->ifa_flags & IFF_LOOPBACK) == 0 && ((i->ifa_flags & IFF_UP) != 0 || has_address)) {
            isolated = false;
        }
    }
    freeifaddrs(all);
    return isolated;
}

/* Those of the service manager have all of this already. */
static unsigned leave_network(void)
{
    const bool alone = unshare(CLONE_NEWNET | CLONE_NEWIPC) == 0 ||
                       unshare(CLONE_NEWUSER | CLONE_NEWNET | CLONE_NEWIPC) == 0 ||
                       has_only_loopback();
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

unsigned confine(void)
{
#ifdef __SANITIZE_ADDRESS__
    /* This replaces the check at exit, for which the sandbox forbids /proc and ptrace. */
    __lsan_do_leak_check();
#endif
    const struct rlimit none = {0, 0};
    unsigned layers = leave_network();
    layers |= leave_user();
    /* Otherwise the user's other processes, or a core dump, would get the desktop's password. */
    if (setrlimit(RLIMIT_CORE, &none) != 0 || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) != 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        layers &= ~(unsigned)CONFINE_USER;
    }
    layers |= leave_files();
    layers |= syscall_filter_load() ? CONFINE_CALLS : 0;
    return layers;
}
