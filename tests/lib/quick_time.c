/* Stands before libc's clocks, and before what libuv and the fabric wait with. Linked only where quick_time is called. */
#include "lib/quick_time.h"

#include "base/base.h"

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define NS 1000000000LL
#define NS_PER_MS 1000000LL
#define NEVER INT64_MAX
#define LOOK_NS 10000
#define WAITERS_MAX 32
#define ALARMS_MAX 32

static struct {
    pthread_mutex_t lock;
    bool on;
    int64_t wall_ns, mono_ns; /* when it began */
    _Atomic int64_t ahead_ns;
    struct waiter {
        pid_t thread; /* 0: free */
        int epoll_fd;
        int64_t until_ns;
    } waiters[WAITERS_MAX];
    struct alarm {
        bool armed;
        int fd;
        int64_t at_ns;
    } alarms[ALARMS_MAX]; /* timerfds, which the kernel would ring by its own clock */
} quick = {.lock = PTHREAD_MUTEX_INITIALIZER};

#define REAL(name) ((__typeof__(&(name)))next_function(#name))
static void *next_function(const char *name)
{
    void *p = dlsym(RTLD_NEXT, name);
    CHECK(p != NULL);
    return p;
}

static int64_t to_ns(const struct timespec *ts)
{
    return ts->tv_sec * NS + ts->tv_nsec;
}

static int real_clock(clockid_t id, struct timespec *ret)
{
    static _Atomic(__typeof__(&clock_gettime)) real;
    __typeof__(&clock_gettime) f = atomic_load_explicit(&real, memory_order_relaxed);
    if (f == NULL) {
        f = REAL(clock_gettime);
        atomic_store_explicit(&real, f, memory_order_relaxed);
    }
    return f(id, ret);
}

/* Between jumps, whoever looks at a clock lets a little time pass: a busy host makes nothing late. The linker also takes
 * this file for its nanosleep, so a program with a clock of its own must be able to override this one. */
__attribute__((weak)) int clock_gettime(clockid_t id, struct timespec *ret)
{
    if (!quick.on || id == CLOCK_PROCESS_CPUTIME_ID || id == CLOCK_THREAD_CPUTIME_ID) {
        return real_clock(id, ret);
    }
    int64_t ns = (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE ? quick.wall_ns
                                                                      : quick.mono_ns) +
                 atomic_fetch_add_explicit(&quick.ahead_ns, LOOK_NS, memory_order_relaxed);
    *ret = (struct timespec){.tv_sec = ns / NS, .tv_nsec = ns % NS};
    return 0;
}

/* Whoever sleeps lets time pass for all. */
int nanosleep(const struct timespec *wait, struct timespec *left)
{
    if (!quick.on) {
        return REAL(nanosleep)(wait, left);
    }
    atomic_fetch_add(&quick.ahead_ns, to_ns(wait));
    return 0;
}

static int64_t now_ns(void)
{
    struct timespec ts;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &ts) == 0);
    return to_ns(&ts);
}

/* --- who does something --- */

static bool is_waiter(pid_t thread)
{
    for (size_t i = 0; i < WAITERS_MAX; i++) {
        if (quick.waiters[i].thread == thread) {
            return true;
        }
    }
    return false;
}

/* "123 (name) S ...", where the name may have anything in it. */
static bool sleeps(int tasks, const char *thread)
{
    char path[64], text[256];
    (void)snprintf(path, sizeof path, "%s/stat", thread);
    int fd = openat(tasks, path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof text - 1);
    if (fd >= 0) {
        (void)close(fd);
    }
    text[n < 0 ? 0 : n] = '\0';
    const char *end = strrchr(text, ')');
    return end == NULL || end[1] == '\0' || end[2] == 'S'; /* or it is gone */
}

/* Whether a thread runs, or would if it had a core; or has something to do that it has not seen yet. */
static bool anybody_busy(void)
{
    bool busy = false;
    DIR *d = opendir("/proc/self/task");
    CHECK(d != NULL);
    for (struct dirent *e = readdir(d); e != NULL && !busy; e = readdir(d)) {
        busy = e->d_name[0] != '.' && !is_waiter((pid_t)strtol(e->d_name, NULL, 10)) &&
               !sleeps(dirfd(d), e->d_name);
    }
    (void)closedir(d);
    for (size_t i = 0; i < WAITERS_MAX && !busy; i++) {
        struct pollfd p = {.fd = quick.waiters[i].epoll_fd, .events = POLLIN};
        busy = quick.waiters[i].thread != 0 && poll(&p, 1, 0) != 0;
    }
    return busy;
}

/* --- what is on its way --- */

/* When the host is busy, what was sent to this very host may lie in the kernel for a while. It keeps the order there,
 * for one processor: so a datagram of ours comes when all before it have. */
static struct {
    int fd;
    bool sent;
} last;

static void open_last(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    CHECK(sched_setaffinity(0, sizeof one, &one) == 0);
    last.fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    CHECK(last.fd >= 0 && bind(last.fd, (struct sockaddr *)&at, len) == 0);
    CHECK(getsockname(last.fd, (struct sockaddr *)&at, &len) == 0);
    CHECK(connect(last.fd, (struct sockaddr *)&at, len) == 0);
}

static bool anything_under_way(void)
{
    char byte = 0;
    if (!last.sent) {
        CHECK(send(last.fd, &byte, 1, 0) == 1);
    }
    last.sent = recv(last.fd, &byte, 1, 0) != 1;
    return last.sent;
}

/* --- jumps --- */

static int64_t next_moment(void)
{
    int64_t next = NEVER;
    for (size_t i = 0; i < WAITERS_MAX; i++) {
        const struct waiter *w = &quick.waiters[i];
        next = w->thread != 0 && w->until_ns < next ? w->until_ns : next;
    }
    for (size_t i = 0; i < ALARMS_MAX; i++) {
        next = quick.alarms[i].armed && quick.alarms[i].at_ns < next ? quick.alarms[i].at_ns : next;
    }
    return next;
}

/* Those that are due. */
static void ring_alarms(void)
{
    static const struct itimerspec at_once = {.it_value.tv_nsec = 1};
    int64_t now = now_ns();
    for (size_t i = 0; i < ALARMS_MAX; i++) {
        struct alarm *a = &quick.alarms[i];
        if (a->armed && a->at_ns <= now) {
            a->armed = false;
            CHECK(REAL(timerfd_settime)(a->fd, 0, &at_once, NULL) == 0 || errno == EBADF);
        }
    }
}

/* Under the lock. */
static void jump(void)
{
    int64_t next = next_moment();
    if (next != NEVER && next > now_ns() && !anything_under_way() && !anybody_busy()) {
        atomic_fetch_add(&quick.ahead_ns, next - now_ns());
    }
    ring_alarms();
}

static struct waiter *begin_wait(int epoll_fd, int64_t until_ns)
{
    struct waiter *w = quick.waiters;
    while (w->thread != 0) {
        w++;
        CHECK(w < quick.waiters + WAITERS_MAX);
    }
    *w = (struct waiter){
        .thread = (pid_t)syscall(SYS_gettid), .epoll_fd = epoll_fd, .until_ns = until_ns};
    return w;
}

int epoll_pwait(int fd, struct epoll_event *events, int max, int timeout_ms, const sigset_t *mask)
{
    __typeof__(&epoll_pwait) real = REAL(epoll_pwait);
    int n = real(fd, events, max, quick.on ? 0 : timeout_ms, mask);
    if (!quick.on || n != 0 || timeout_ms == 0) {
        return n;
    }
    int64_t until = timeout_ms < 0 ? NEVER : now_ns() + timeout_ms * NS_PER_MS;
    (void)pthread_mutex_lock(&quick.lock);
    struct waiter *w = begin_wait(fd, until);
    while (n == 0 && now_ns() < until) {
        jump();
        (void)pthread_mutex_unlock(&quick.lock);
        n = real(fd, events, max, now_ns() < until ? 1 : 0, mask);
        (void)pthread_mutex_lock(&quick.lock);
    }
    w->thread = 0;
    (void)pthread_mutex_unlock(&quick.lock);
    return n;
}

int epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
    return epoll_pwait(fd, events, max, timeout_ms, NULL);
}

int timerfd_settime(int fd, int flags, const struct itimerspec *value, struct itimerspec *before)
{
    (void)pthread_mutex_lock(&quick.lock);
    struct alarm *a = quick.alarms;
    while (a->fd != fd && a->fd != 0) {
        a++;
        CHECK(a < quick.alarms + ALARMS_MAX);
    }
    int64_t in_ns = to_ns(&value->it_value);
    *a = (struct alarm){.armed = in_ns > 0, .fd = fd, .at_ns = now_ns() + in_ns};
    (void)pthread_mutex_unlock(&quick.lock);
    return quick.on ? 0 : REAL(timerfd_settime)(fd, flags, value, before);
}

void quick_time(void)
{
    struct timespec wall, mono;
    CHECK(real_clock(CLOCK_REALTIME, &wall) == 0 && real_clock(CLOCK_MONOTONIC, &mono) == 0);
    quick.wall_ns = to_ns(&wall);
    quick.mono_ns = to_ns(&mono);
    open_last();
    quick.on = true;
}
