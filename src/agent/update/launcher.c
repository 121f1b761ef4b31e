/*     launcher_run ── slots_next ──> packaged: this process goes on as the node
 *          ^                 └────> good, trial: start ──> watch ──> it ended
 *          │                                                   │
 *          ├── another one was asked for, or it did not do ────┤
 *          └── it is new, and ended by itself: counted ────────┤
 *                                          else: exits like it, and whoever started us starts anew
 *
 * A trial has its window; whoever has not written `good` by then is ended. So is what is new, and hangs. Told to stop, we pass it on. */
#include "agent/update/launcher.h"

#include "agent/update/files.h"
#include "agent/update/slots.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define ENV_HASH "RAP_RELEASE_HASH" /* and what it is to its node: */
#define ENV_AS "RAP_RELEASE_AS"
#define ENV_PACKAGE "RAP_RELEASE_PACKAGE" /* what the launcher is: a line of package/build.h */
#define ARGV_MAX (256u << 10)
#define KILL_MS 15000 /* after it was asked to end */
#define NOT_STARTED 127

static struct {
    bool launched, trial, packaged;
    uint8_t sha256[PKI_HASH_BYTES];
    struct build package; /* number 0: this one */
    char *tree;           /* of the release */
} self;

bool launcher_waits(void)
{
    return self.launched;
}

const struct build *launcher_package(void)
{
    return self.package.number == 0 ? build_own() : &self.package;
}

const uint8_t *launcher_release(void)
{
    return self.launched && !self.packaged ? self.sha256 : NULL;
}

const char *launcher_tree(void)
{
    return self.tree;
}

bool launcher_on_trial(void)
{
    return self.trial;
}

char *launcher_dir(const char *data_dir)
{
    return path_join(data_dir, "update");
}

void launcher_boot(char ret[40])
{
    struct buf b;
    buf_init(&b, 64);
    (void)file_read("/proc/sys/kernel/random/boot_id", &b, NULL);
    (void)snprintf(ret, 40, "%.*s", (int)strcspn(buf_cstr(&b), "\n"), buf_cstr(&b));
    buf_fini(&b);
}

/* As it was typed. Caller frees both. */
static char **read_argv(struct buf *text)
{
    size_t n = 0;
    buf_init(text, ARGV_MAX);
    (void)file_read("/proc/self/cmdline", text, NULL);
    for (size_t i = 0; i < text->len; i++) {
        n += text->data[i] == '\0';
    }
    char **argv = xcalloc(n + 2, sizeof *argv);
    char *at = (char *)text->data;
    for (size_t i = 0; i < n; i++) {
        argv[i] = at;
        at += strlen(at) + 1;
    }
    return argv;
}

void launcher_again(void)
{
    struct buf text;
    char **argv = read_argv(&text);
    (void)execv("/proc/self/exe", argv);
    free(argv);
    buf_fini(&text);
}

/* read_argv leaves room for one more argument. */
static void add_check_option(char **argv)
{
    static char option[] = "--check";
    while (*argv != NULL && strcmp(*argv, option) != 0) {
        argv++;
    }
    *argv = option;
}

enum run_as { RUN_AS_GOOD, RUN_AS_TRIAL, RUN_AS_CHECK };

/* A program that has passed its checks. */
struct executable {
    int fd;     /* the release file; -1: none */
    char *path; /* is run in its place; NULL: none */
};

/* -ERR_CORRUPT: the release file is damaged. Other errors: a bundle cannot be unpacked. Close *ret in any case. */
static int executable_open(const char *dir, const struct slot *s, struct executable *ret,
                           struct errmsg *em)
{
    if (s->packaged) {
        *ret = (struct executable){.fd = -1, .path = xstrdup("/proc/self/exe")};
        return 0;
    }
    *ret = (struct executable){.fd = files_open(dir, s->sha256)};
    if (ret->fd < 0) {
        return errmsg_set(em, -ERR_CORRUPT, "the release file is corrupt");
    }
    ret->path = files_bundled_program(dir, s->sha256, ret->fd);
    return ret->path == NULL ? 0 : files_unpack(dir, s->sha256, ret->fd, em);
}

static void executable_close(struct executable *e)
{
    if (e->fd >= 0) {
        (void)close(e->fd);
    }
    free(e->path);
}

static void become(const struct executable *program, const struct slot *s, enum run_as as,
                   pid_t parent, const sigset_t *before)
{
    const bool trial = as == RUN_AS_TRIAL;
    char hex[2 * PKI_HASH_BYTES + 1], pid[24], package[BUILD_LINE_MAX];
    struct buf text;
    hex_encode(s->sha256, PKI_HASH_BYTES, hex);
    (void)snprintf(pid, sizeof pid, "%ld", (long)getpid());
    (void)setenv(ENV_HASH, hex, 1);
    (void)setenv(ENV_AS,
                 s->packaged ? (trial ? "packaged trial" : "packaged")
                 : trial     ? "trial"
                             : "good",
                 1);
    build_write(build_own(), package);
    (void)setenv(ENV_PACKAGE, package, 1);
    if (getenv("WATCHDOG_PID") != NULL) { /* the service manager hears the node itself */
        (void)setenv("WATCHDOG_PID", pid, 1);
    }
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) { /* never two of them */
        _exit(NOT_STARTED);
    }
    (void)sigprocmask(SIG_SETMASK, before, NULL);
    char **argv = read_argv(&text);
    if (as == RUN_AS_CHECK) {
        add_check_option(argv);
    }
    if (program->path != NULL) {
        (void)execv(program->path, argv);
    } else {
        (void)fexecve(program->fd, argv, environ);
    }
    _exit(NOT_STARTED);
}

struct ended {
    int code;
    bool told;    /* we were to stop */
    bool late;    /* its window was over, or it hung */
    bool damaged; /* it was not run at all */
    char how[SLOTS_WHY_MAX + 1];
};

/* What is looked at once in a window. */
struct look {
    int64_t beat_ns;
    unsigned still; /* looks in a row that found no beat */
};

/* False: it is to be ended. *ret_on: it is watched on. */
static bool is_well(const char *dir, struct look *l, bool *ret_on)
{
    struct slots now;
    const int64_t beat_ns = slots_beat_ns(dir);
    slots_read(dir, &now);
    l->still = beat_ns == l->beat_ns ? l->still + 1 : 0;
    l->beat_ns = beat_ns;
    *ret_on = slots_watched(&now);
    return !(now.trial.is && !now.waits) && l->still < 2;
}

/* window_ms 0: for as long as it runs. */
static void watch(const char *dir, pid_t pid, uint32_t window_ms, const sigset_t *heard,
                  struct ended *ret)
{
    uint64_t look_ms = window_ms == 0 ? UINT64_MAX : clock_mono_ms() + window_ms;
    uint64_t kill_ms = UINT64_MAX;
    struct look last = {.beat_ns = 0};
    int status = 0;
    *ret = (struct ended){.code = 0};
    while (waitpid(pid, &status, WNOHANG) != pid) {
        const uint64_t now = clock_mono_ms();
        const uint64_t next = look_ms < kill_ms ? look_ms : kill_ms;
        const uint64_t wait_ms = next == UINT64_MAX ? 3600000 : next > now ? next - now : 0;
        const struct timespec t = {.tv_sec = (time_t)(wait_ms / 1000),
                                   .tv_nsec = (long)(wait_ms % 1000) * 1000000};
        int sig = sigtimedwait(heard, NULL, &t);
        if (sig == SIGHUP || sig == SIGTERM || sig == SIGINT) {
            ret->told = ret->told || sig != SIGHUP;
            kill_ms = sig != SIGHUP && kill_ms == UINT64_MAX ? clock_mono_ms() + KILL_MS : kill_ms;
            (void)kill(pid, sig);
        } else if (clock_mono_ms() >= kill_ms) {
            (void)kill(pid, SIGKILL);
            kill_ms = UINT64_MAX;
        } else if (clock_mono_ms() >= look_ms) {
            bool on = false;
            ret->late = !is_well(dir, &last, &on);
            if (ret->late) {
                (void)kill(pid, SIGKILL);
            }
            look_ms = on && !ret->late ? clock_mono_ms() + window_ms : UINT64_MAX;
        }
    }
    if (WIFSIGNALED(status)) {
        ret->code = 128 + WTERMSIG(status);
        (void)snprintf(ret->how, sizeof ret->how, "the release was killed by signal %d",
                       WTERMSIG(status));
    } else {
        ret->code = WEXITSTATUS(status);
        (void)snprintf(ret->how, sizeof ret->how,
                       ret->code == NOT_STARTED ? "the release does not start on this host"
                                                : "the release exited with code %d",
                       ret->code);
    }
}

static void run(const char *dir, const struct slots *slots, const struct slot *s, bool trial,
                struct ended *ret)
{
    sigset_t heard, before;
    const pid_t own = getpid();
    struct executable program;
    struct errmsg em = ERRMSG_INIT;
    const int rc = executable_open(dir, s, &program, &em);
    if (rc != 0) {
        *ret = (struct ended){.code = NOT_STARTED, .damaged = rc == -ERR_CORRUPT};
        text_copy(ret->how, sizeof ret->how, blob_str(em.text));
        executable_close(&program);
        return;
    }
    (void)sigemptyset(&heard);
    (void)sigaddset(&heard, SIGCHLD);
    (void)sigaddset(&heard, SIGTERM);
    (void)sigaddset(&heard, SIGINT);
    (void)sigaddset(&heard, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &heard, &before);
    pid_t pid = fork();
    if (pid == 0) {
        become(&program, s, trial ? RUN_AS_TRIAL : RUN_AS_GOOD, own, &before);
    }
    executable_close(&program);
    if (pid < 0) {
        *ret = (struct ended){.code = NOT_STARTED,
                              .how = "cannot fork a process to run the release's daemon"};
    } else {
        watch(dir, pid, slots_watched(slots) ? slots->window_ms : 0, &heard, ret);
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
}

static int save(const char *dir, const struct slots *s)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = slots_write(dir, s, &em);
    if (rc != 0) {
        log_error(LOG_BASE, "cannot record which release to run", "why=\"%s\"", em.text);
    }
    return rc;
}

static void say_back(const char *why)
{
    log_error(LOG_BASE, "new release failed, rolled back to the previous release", "why=\"%s\"",
              why);
}

/* What was watched ended. */
static void judge(const char *dir, const struct ended *e)
{
    struct slots s;
    char why[SLOTS_WHY_MAX + 1];
    slots_read(dir, &s);
    const bool watched = slots_watched(&s);
    if (e->damaged) {
        slots_lose(&s);
    } else if (watched && e->late) {
        (void)snprintf(why, sizeof why,
                       s.trial.is && !s.waits ? "the release did not become healthy within %u s"
                                              : "the release hung (checked every %u s)",
                       s.window_ms / 1000);
        slots_fail(&s, why);
        say_back(why);
    } else if (watched && e->told && s.crashes_left < SLOTS_CRASHES) {
        s.crashes_left++; /* whoever restarts a host does not count against it */
    } else {
        return; /* slots_next counts */
    }
    (void)save(dir, &s);
}

static bool is_same(const struct slot *a, const struct slot *b)
{
    return a->is == b->is && memcmp(a->sha256, b->sha256, PKI_HASH_BYTES) == 0;
}

/* Something else is to run now, or the same is new and has another try. */
static bool goes_on(const char *dir, const struct slots *was)
{
    struct slots now;
    slots_read(dir, &now);
    return slots_watched(&now) || !is_same(&now.good, &was->good);
}

/* Who is next; a start that cannot be counted is none. */
static enum slots_run choose(const char *dir, const char *boot, const char *ended,
                             struct slots *ret)
{
    struct slots before;
    slots_read(dir, &before);
    *ret = before;
    enum slots_run what = slots_next(ret, build_own(), boot, ended);
    const bool counted = !slots_watched(&before) || save(dir, ret) == 0;
    if (!counted && what == RUN_TRIAL) {
        ret->trial = (struct slot){.is = false};
        what = slots_next(ret, build_own(), boot, ended);
    } else if (!counted && ret->proving && ended[0] != '\0') {
        /* The next crash could not be counted either, so the release would restart forever. */
        slots_fail(ret, ended);
        what = slots_next(ret, build_own(), boot, ended);
    }
    const struct slot *was = before.trial.is && !before.waits ? &before.trial : &before.good;
    const struct slot_bad *bad = slots_find_bad(ret, was->sha256);
    if (slots_watched(&before) && bad != NULL) {
        say_back(bad->why);
    }
    return what;
}

/* The kernel calls a process after its file, which is a hash or `exe` here; `pgrep rap` and what watches hosts look for this. */
static void keep_name(void)
{
    (void)prctl(PR_SET_NAME, "rap");
}

static int run_slots(const char *dir)
{
    char boot[40];
    struct ended e = {.code = 0};
    keep_name();
    launcher_boot(boot);
    for (;;) {
        struct slots s;
        enum slots_run what = choose(dir, boot, e.how, &s);
        const bool watched = slots_watched(&s);
        if (what == RUN_PACKAGED && !watched) {
            return -1;
        }
        const struct slot own = slots_packaged(build_own());
        const struct slot *it = what == RUN_TRIAL ? &s.trial : what == RUN_GOOD ? &s.good : &own;
        log_info(LOG_BASE, what == RUN_TRIAL ? "trying a release" : "starting a release",
                 "number=%llu", (unsigned long long)it->number);
        run(dir, &s, it, what == RUN_TRIAL, &e);
        if (watched || e.damaged) {
            judge(dir, &e);
        }
        if (e.told) {
            return e.code;
        }
        if (what != RUN_TRIAL && !goes_on(dir, &s)) {
            if (e.code != NOT_STARTED) {
                return e.code;
            }
            /* the package's program is always there */
            log_error(LOG_BASE, "cannot run the release, running the packaged version instead",
                      "why=\"%s\"", e.how);
            return -1;
        }
    }
}

/* Runs in the child. The file belongs to the node's user, so it must not run with the rights of another user. */
static void exec_check(const char *dir, const struct slot *s, pid_t parent)
{
    struct stat st;
    sigset_t mask;
    /* Without a controlling terminal, the program cannot type commands into root's shell. */
    if (stat(dir, &st) != 0 || (st.st_uid != geteuid() && st.st_uid != 0) || setsid() < 0) {
        _exit(NOT_STARTED);
    }
    struct executable program;
    (void)sigprocmask(SIG_BLOCK, NULL, &mask);
    if (executable_open(dir, s, &program, NULL) == 0) {
        become(&program, s, RUN_AS_CHECK, parent, &mask);
    }
    _exit(NOT_STARTED);
}

int launcher_check(const char *data_dir, const char *(*become_owner)(const char *data_dir))
{
    struct slots s;
    char boot[40];
    int status = 0;
    if (getenv(ENV_HASH) != NULL || self.launched) {
        return -1;
    }
    char *dir = launcher_dir(data_dir);
    slots_read(dir, &s);
    launcher_boot(boot);
    const enum slots_run what = slots_next(&s, build_own(), boot, "");
    const struct slot *release = what == RUN_TRIAL ? &s.trial : &s.good;
    const pid_t own = getpid();
    const pid_t pid = what == RUN_PACKAGED || release->packaged ? -1 : fork();
    if (pid == 0) {
        (void)become_owner(data_dir); /* exec_check verifies the result. */
        exec_check(dir, release, own);
    }
    free(dir);
    if (pid < 0 || waitpid(pid, &status, 0) != pid || !WIFEXITED(status) ||
        WEXITSTATUS(status) == NOT_STARTED) {
        return -1;
    }
    return WEXITSTATUS(status);
}

/* The launcher has unpacked a bundle. It runs a native release file as it is, and may be too old to know its archive. */
static void find_tree(const char *data_dir)
{
    struct errmsg em = ERRMSG_INIT;
    char *dir = launcher_dir(data_dir);
    const int fd = files_open(dir, self.sha256);
    char *bundled = fd < 0 ? NULL : files_bundled_program(dir, self.sha256, fd);
    if (fd >= 0 && bundled == NULL && files_unpack(dir, self.sha256, fd, &em) != 0) {
        log_warn(LOG_BASE, "cannot unpack the helper programs of the release", "why=\"%s\"",
                 em.text);
    }
    self.tree = files_tree(dir, self.sha256);
    if (fd >= 0) {
        (void)close(fd);
    }
    free(bundled);
    free(dir);
}

int launcher_run(const char *data_dir)
{
    const char *hash = getenv(ENV_HASH), *as = getenv(ENV_AS), *package = getenv(ENV_PACKAGE);
    if (hash != NULL && as != NULL) {
        keep_name();
        self.launched = hex_decode(hash, self.sha256, sizeof self.sha256) == 0;
        self.trial = strstr(as, "trial") != NULL;
        self.packaged = strstr(as, "packaged") != NULL;
        if (package == NULL || !build_find(blob_str(package), &self.package)) {
            self.package = (struct build){.number = 0};
        }
        (void)unsetenv(ENV_HASH); /* not for what the node starts */
        (void)unsetenv(ENV_AS);
        (void)unsetenv(ENV_PACKAGE);
        if (launcher_release() != NULL) {
            find_tree(data_dir);
        }
        return -1;
    }
    char *dir = launcher_dir(data_dir), *slots = path_join(dir, "slots");
    int code = file_exists(slots) ? run_slots(dir) : -1;
    free(slots);
    free(dir);
    return code;
}
