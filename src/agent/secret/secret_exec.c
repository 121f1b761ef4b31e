/* A program that knows secrets:
 *
 *   started ── question on its stdin, answer on its stdout, what it has to say on its stderr ── ended ── answer read
 *      └── too late, too much, cancelled: killed, with all it started
 */
#include "agent/secret/secret.h"

#include "base/clock.h"
#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#define ANSWER_MAX ((size_t)8 * SECRET_MAX_BYTES) /* each character may be \uXXXX */
#define SAID_MAX ((size_t)2048)                   /* of its stderr */
#define LOOK_MS 50
#define LOOK_SOON_MS 2 /* it has answered, and ends */

enum { ASKS, ANSWERS, SAYS, PIPES };

struct run {
    const struct secret_run *of;
    pid_t pid;
    int pipes[PIPES]; /* our ends; -1: closed */
    size_t asked;
    struct buf answer, said;
    uint64_t until_ms;
    int status;
};

static void close_one(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
        *fd = -1;
    }
}

/* What systemd and others tell this process is not for the program. */
static char **environment(void)
{
    static const char *const ours[] = {"NOTIFY_SOCKET=", "WATCHDOG_", "LISTEN_"};
    size_t count = 0;
    size_t kept = 0;
    while (environ[count] != NULL) {
        count++;
    }
    char **out = xcalloc(count + 1, sizeof *out);
    for (size_t i = 0; i < count; i++) {
        bool is_ours = false;
        for (size_t k = 0; k < ARRAY_SIZE(ours); k++) {
            is_ours = is_ours || strncmp(environ[i], ours[k], strlen(ours[k])) == 0;
        }
        if (!is_ours) {
            out[kept++] = environ[i];
        }
    }
    return out;
}

/* 0 or errno. */
static int spawn(struct run *r, int theirs[PIPES])
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    sigset_t none;
    sigset_t all;
    char *argv[] = {(char *)(uintptr_t)r->of->program, NULL};
    char **env = environment();
    (void)sigemptyset(&none);
    (void)sigfillset(&all);
    CHECK(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attr) == 0);
    CHECK(posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK |
                                              POSIX_SPAWN_SETSIGDEF) == 0 &&
          posix_spawnattr_setpgroup(&attr, 0) == 0 &&
          posix_spawnattr_setsigmask(&attr, &none) == 0 &&
          posix_spawnattr_setsigdefault(&attr, &all) == 0);
    for (int i = 0; i < PIPES; i++) {
        CHECK(posix_spawn_file_actions_adddup2(&files, theirs[i], i) == 0);
    }
    CHECK(posix_spawn_file_actions_addclosefrom_np(&files, PIPES) == 0);
    int rv = posix_spawn(&r->pid, argv[0], &files, &attr, argv, env);
    (void)posix_spawn_file_actions_destroy(&files);
    (void)posix_spawnattr_destroy(&attr);
    free(env);
    return rv;
}

static int start(struct run *r, struct errmsg *em)
{
    int theirs[PIPES] = {-1, -1, -1};
    int rv = 0;
    for (int i = 0; i < PIPES && rv == 0; i++) {
        int p[2];
        rv = pipe2(p, O_CLOEXEC) == 0 ? 0 : errno;
        if (rv == 0) {
            r->pipes[i] = p[i == ASKS];
            theirs[i] = p[i != ASKS];
            (void)fcntl(r->pipes[i], F_SETFL, O_NONBLOCK);
        }
    }
    rv = rv != 0 ? rv : spawn(r, theirs);
    for (int i = 0; i < PIPES; i++) {
        close_one(&theirs[i]);
    }
    return rv == 0 ? 0
                   : errmsg_set(em, rv == ENOENT ? -ERR_NOT_FOUND : -ERR_IO, "cannot run %s: %s",
                                r->of->program, strerror(rv));
}

/* What there is, now; closes at the end. Who says more than there is room for is heard, lest it dies of that. */
static void take(int *fd, struct buf *out)
{
    uint8_t chunk[1024];
    ssize_t n = *fd < 0 ? 0 : read(*fd, chunk, sizeof chunk);
    while (n > 0 && out->err == 0) {
        buf_add(out, chunk, (size_t)n);
        n = read(*fd, chunk, sizeof chunk);
    }
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        close_one(fd);
    }
    explicit_bzero(chunk, sizeof chunk);
}

static void pump(struct run *r)
{
    struct pollfd p[PIPES];
    for (int i = 0; i < PIPES; i++) {
        p[i] = (struct pollfd){.fd = r->pipes[i], .events = i == ASKS ? POLLOUT : POLLIN};
    }
    if (poll(p, PIPES, r->pipes[ANSWERS] < 0 ? LOOK_SOON_MS : LOOK_MS) <= 0) {
        return;
    }
    if (p[ASKS].revents != 0) { /* SIGPIPE is blocked here; who does not want to know is not told */
        struct blob q = r->of->question;
        ssize_t n = write(r->pipes[ASKS], q.data + r->asked, q.len - r->asked);
        r->asked += n > 0 ? (size_t)n : 0;
        if (r->asked == q.len || (n < 0 && errno != EAGAIN && errno != EINTR)) {
            close_one(&r->pipes[ASKS]);
        }
    }
    if (p[ANSWERS].revents != 0) {
        take(&r->pipes[ANSWERS], &r->answer);
    }
    if (p[SAYS].revents != 0) {
        take(&r->pipes[SAYS], &r->said);
    }
}

/* It is still there to be waited for, so that its group is nobody else's. */
static bool has_ended(const struct run *r)
{
    siginfo_t info = {.si_pid = 0};
    return waitid(P_PID, (id_t)r->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
           info.si_pid == r->pid;
}

static int too_much(const struct run *r, struct errmsg *em)
{
    return errmsg_set(em, -ERR_TOO_LARGE, "secrets program %s printed more than %zu bytes",
                      r->of->program, ANSWER_MAX);
}

/* Until it has ended, and all it said is here. */
static int follow(struct run *r, struct errmsg *em)
{
    const char *program = r->of->program;
    while (!has_ended(r)) {
        if (r->of->cancelled != NULL && atomic_load(r->of->cancelled)) {
            return errmsg_set(em, -ERR_CANCELED, "the request to secrets program %s was cancelled",
                              program);
        }
        if (clock_mono_ms() > r->until_ms) {
            return errmsg_set(em, -ERR_TIMEOUT, "%s did not answer within %u ms", program,
                              r->of->timeout_ms);
        }
        if (r->answer.err != 0) {
            return too_much(r, em);
        }
        pump(r);
    }
    take(&r->pipes[ANSWERS], &r->answer);
    take(&r->pipes[SAYS], &r->said);
    return r->answer.err == 0 ? 0 : too_much(r, em);
}

static void finish(struct run *r)
{
    (void)kill(-r->pid, SIGKILL); /* with what it left behind */
    while (waitpid(r->pid, &r->status, 0) < 0 && errno == EINTR) {
    }
}

/* rc: how it went. Of one that failed as well: what it then says in the log must not be its secret. */
static int read_answer(struct run *r, int rc, struct buf *ret, struct errmsg *em)
{
    struct buf why;
    const char *program = r->of->program;
    buf_init(&why, SECRET_MAX_BYTES);
    int bad = secret_read_answer(buf_blob(&r->answer), ret, &why, r->of->for_role);
    if (rc != 0) { /* em says it */
    } else if (!WIFEXITED(r->status) || WEXITSTATUS(r->status) != 0) {
        rc = errmsg_set(em, -ERR_IO, "%s exited with %s %d", program,
                        WIFEXITED(r->status) ? "code" : "signal",
                        WIFEXITED(r->status) ? WEXITSTATUS(r->status) : WTERMSIG(r->status));
    } else if (bad != 0) {
        rc = errmsg_set(em, -ERR_MALFORMED,
                        "%s did not print a JSON object with the field secret or error", program);
    } else if (ret->len == 0) {
        rc = errmsg_set(em, -ERR_NOT_FOUND, "%s: %s", program, buf_cstr(&why));
    }
    buf_fini(&why);
    return rc;
}

/* The secret, the password of USER:PASSWORD alone, or an answer as `set -x` shows it. */
static bool tells(const char *line, struct blob secret)
{
    const uint8_t *colon = secret.len == 0 ? NULL : memchr(secret.data, ':', secret.len - 1);
    size_t from = colon == NULL ? 0 : (size_t)(colon - secret.data) + 1;
    return strstr(line, "\"secret\"") != NULL ||
           (secret.len > 0 &&
            memmem(line, strlen(line), secret.data + from, secret.len - from) != NULL);
}

/* Into the log of this node, a line each; none that tells the secret. */
static void log_said(struct run *r, struct blob secret)
{
    while (r->said.err != 0 && r->said.len > 0 && r->said.data[r->said.len - 1] != '\n') {
        r->said.len--; /* half a line may have half a secret */
    }
    char *line = (char *)(uintptr_t)buf_cstr(&r->said);
    for (char *next = line; next != NULL && *line != '\0'; line = next) {
        next = strchr(line, '\n');
        if (next != NULL) {
            *next++ = '\0';
        }
        if (tells(line, secret)) {
            continue;
        }
        for (char *c = line; *c != '\0'; c++) {
            *c = (unsigned char)(*c - ' ') > '~' - ' ' || *c == '"' ? ' ' : *c;
        }
        log_info(LOG_AGENT, "secrets program output", "line=\"%s\"", line);
        if (next == NULL) {
            return;
        }
    }
}

int secret_from_program(const struct secret_run *run, struct buf *ret, struct errmsg *em)
{
    struct run r = {
        .of = run, .pipes = {-1, -1, -1}, .until_ms = clock_mono_ms() + run->timeout_ms};
    buf_init(ret, SECRET_MAX_BYTES);
    buf_init(&r.answer, ANSWER_MAX);
    buf_init(&r.said, SAID_MAX);
    (void)buf_grow(&r.answer, ANSWER_MAX); /* once: growing leaves copies behind */
    buf_clear(&r.answer);
    int rc = start(&r, em);
    if (rc == 0) {
        rc = follow(&r, em);
        finish(&r);
        rc = read_answer(&r, rc, ret, em);
        log_said(&r, buf_blob(ret));
    }
    for (int i = 0; i < PIPES; i++) {
        close_one(&r.pipes[i]);
    }
    if (rc != 0) {
        buf_wipe(ret);
    }
    buf_wipe(&r.answer);
    buf_wipe(&r.said);
    return rc;
}
