#include "agent/workload/artifact_preflight.h"

#include "agent/workload/confine.h"
#include "agent/workload/data_dir.h"
#include "agent/workload/stop_signals.h"
#include "base/clock.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PREFLIGHT_DIR "preflight"
#define PREFLIGHT_TEMP PREFLIGHT_DIR "/tmp"
#define OPENED_MARK "preflight-opened" /* exists while the workload's directory may be open for a preflight */
#define PREFLIGHT_DEFAULT_MS 60000
#define PREFLIGHT_READ_BYTES 65536
#define PREFLIGHT_LAST_READS 16 /* empty the largest pipe that an unprivileged process can ask for */
#define PREFLIGHT_LOG_MAX (1u << 20) /* A flood must not rotate the running version's lines away. */
#define PREFLIGHT_LINE_MAX 2000 /* A longer line is cut, so that one write to a pipe is atomic. */
#define PREFLIGHT_SHOWN_MAX 140 /* With its introduction, this fits into WORKLOAD_DETAIL_MAX. */
#define LINE_PREFIX "preflight: "
#define FLOOD_NOTE "rap: the preflight has written too much, so the log omits the rest\n"

struct preflight_output {
    int log; /* the running version writes to the same pipe */
    size_t logged_bytes;
    char line[PREFLIGHT_LINE_MAX], last[PREFLIGHT_LINE_MAX];
    size_t line_len, last_len;
    char shown[PREFLIGHT_SHOWN_MAX + 1];
};

/* The helper exits after the preflight, so this file closes no descriptors. */
struct preflight {
    struct child_start start;
    struct workload_spec spec; /* shares its lists with the caller's */
    char *env[WORKLOAD_WORDS_MAX + 8];
    char *writes[WORKLOAD_WORDS_MAX + 1];
    char temp[PATH_MAX], temp_variable[PATH_MAX + 8], dir[PATH_MAX];
    struct work_group group;
    struct preflight_output output;
    int pipe;
    uid_t uid;
};

/* The directory of a container is closed to other users, but the command must reach its release. The mark comes first, so that the
 * supervisor closes the directory if this process is killed. */
static int open_directory_to_others(int dir, struct errmsg *em)
{
    struct stat st;
    if (geteuid() != 0 || (fstat(dir, &st) == 0 && (st.st_mode & S_IXOTH) != 0)) {
        return 0;
    }
    if ((mkdirat(dir, OPENED_MARK, 0700) != 0 && errno != EEXIST) || fstat(dir, &st) != 0 ||
        fchmod(dir, (st.st_mode & 07777) | S_IXOTH) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot set the mode of the workload's directory: %s",
                          strerror(errno));
    }
    return 0;
}

/* After a failure the mark stays, and the next call tries again. */
static void close_directory_to_others(int dir)
{
    struct stat st;
    if (faccessat(dir, OPENED_MARK, F_OK, 0) == 0 && fstat(dir, &st) == 0 &&
        fchmod(dir, st.st_mode & 07776) == 0) {
        (void)unlinkat(dir, OPENED_MARK, AT_REMOVEDIR);
    }
}

void artifact_preflight_clean(const struct artifact_store *store, const struct work_group *group)
{
    struct work_group own;
    work_group_open_beside(&own, group, false);
    work_group_kill(&own);
    work_group_close(&own);
    close_directory_to_others(store->dir);
    /* If this fails, the next preflight reports that it cannot create the directory. */
    (void)artifact_store_remove(store, PREFLIGHT_DIR, NULL);
}

/* --- its output --- */

/* The supervisor empties the pipe, and a line is lost only if the supervisor has exited. */
static void log_preflight_line(struct preflight_output *o)
{
    char text[sizeof LINE_PREFIX + PREFLIGHT_LINE_MAX] = LINE_PREFIX;
    char *line = text + strlen(LINE_PREFIX);
    memcpy(line, o->line, o->line_len);
    line[o->line_len] = '\n';
    const size_t len = strlen(LINE_PREFIX) + o->line_len + 1;
    (void)!write(o->log, text, len);
    o->logged_bytes += len;
    if (o->logged_bytes >= PREFLIGHT_LOG_MAX) {
        (void)!write(o->log, FLOOD_NOTE, sizeof FLOOD_NOTE - 1);
    }
}

static void end_preflight_line(struct preflight_output *o)
{
    size_t indent = 0;
    while (indent < o->line_len && (o->line[indent] == ' ' || o->line[indent] == '\t')) {
        indent++;
    }
    if (indent < o->line_len) {
        o->last_len = o->line_len - indent;
        memcpy(o->last, o->line + indent, o->last_len);
        if (o->logged_bytes < PREFLIGHT_LOG_MAX) {
            log_preflight_line(o);
        }
    }
    o->line_len = 0;
}

static void preflight_output_add(struct preflight_output *o, struct blob bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        if (bytes.data[i] == '\n' || bytes.data[i] == '\r') {
            end_preflight_line(o);
        } else if (o->line_len < sizeof o->line) {
            o->line[o->line_len++] = (char)bytes.data[i];
        }
    }
}

/* Returns the length of the terminal control sequence (ECMA-48, CSI) at the beginning of the text, or 0. */
static size_t control_sequence_len(const char *text, size_t len)
{
    if (len < 2 || text[0] != '\033' || text[1] != '[') {
        return 0;
    }
    size_t end = 2;
    while (end < len && text[end] >= ' ' && text[end] < '@') {
        end++;
    }
    return end < len ? end + 1 : len;
}

/* Returns the beginning of the last line that is not blank, as printable UTF-8 without colours, or "". */
static const char *preflight_output_finish(struct preflight_output *o)
{
    end_preflight_line(o);
    AUTO_BUF(text, PREFLIGHT_LINE_MAX + 1);
    for (size_t at = 0, next = 0; at < o->last_len; at = next) {
        next += control_sequence_len(o->last + at, o->last_len - at);
        if (next > at) {
            continue;
        }
        if (text_next(o->last, o->last_len, &next) != UINT32_MAX &&
            text_is_clean(o->last + at, next - at)) {
            buf_add(&text, o->last + at, next - at);
        } else {
            buf_add_str(&text, o->last[at] == '\t' ? " " : "?");
            next = at + 1;
        }
    }
    text_copy(o->shown, sizeof o->shown, buf_blob(&text));
    return o->shown;
}

/* --- its surroundings --- */

static int create_directories(struct preflight *p, const struct artifact_store *store,
                              struct errmsg *em)
{
    uid_t uid = 0;
    gid_t gid = 0;
    int rc = child_user(&p->spec, &uid, &gid, em);
    /* The data passes to a new user only when no previous version needs it. */
    if (rc == 0 && uid != geteuid() && store->state.current.manifest.len == 0) {
        rc = data_dir_set_owner(p->start.own, uid, gid, em);
    }
    if (rc != 0) {
        return rc;
    }
    const bool made = mkdirat(store->dir, PREFLIGHT_DIR, 0750) == 0 &&
                      mkdirat(store->dir, PREFLIGHT_TEMP, 0700) == 0 &&
                      (uid == geteuid() ||
                       fchownat(store->dir, PREFLIGHT_TEMP, uid, gid, AT_SYMLINK_NOFOLLOW) == 0);
    p->start.dir = made ? openat(store->dir, PREFLIGHT_DIR,
                                 O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)
                        : -1;
    if (p->start.dir < 0) {
        return errmsg_set(em, -ERR_IO, "cannot create its directory: %s", strerror(errno));
    }
    (void)snprintf(p->dir, sizeof p->dir, "%s/" PREFLIGHT_DIR, store->path);
    (void)snprintf(p->temp, sizeof p->temp, "%s/" PREFLIGHT_TEMP, store->path);
    p->start.dir_path = p->dir;
    p->uid = uid;
    return 0;
}

/* The first value of a variable counts. The manifest's TMPDIR usually lies in the data directory. */
static void set_temp_variable(struct preflight *p)
{
    size_t count = 0;
    (void)snprintf(p->temp_variable, sizeof p->temp_variable, "TMPDIR=%s", p->temp);
    p->env[count++] = p->temp_variable;
    for (char **variable = p->spec.env; variable != NULL && *variable != NULL; variable++) {
        CHECK(count < ARRAY_SIZE(p->env) - 1);
        p->env[count++] = *variable;
    }
    p->spec.env = p->env;
}

/* The command may write to the manifest's `writes`, or else to /tmp, and to its temporary directory. */
static void set_writable_paths(struct preflight *p)
{
    static char shared_temp[] = "/tmp";
    char real[PATH_MAX];
    size_t count = 0;
    confine_mounts_check();
    /* child_start refuses a list of paths for root on a host that cannot enforce it, but this manifest has none. */
    if (p->spec.writes == NULL && p->uid == 0 && confine_obstacle() != NULL) {
        return;
    }
    for (char **path = p->spec.writes; path != NULL && *path != NULL; path++) {
        p->writes[count++] = *path;
    }
    /* Only a mount can protect data that lies below a writable path. */
    const bool is_below = realpath(p->dir, real) == NULL || strncmp(real, "/tmp/", 5) == 0;
    if (p->spec.writes == NULL && (confine_can_mounts() || !is_below)) {
        p->writes[count++] = shared_temp;
    }
    if (count < WORKLOAD_WORDS_MAX) {
        p->writes[count] = p->temp;
    }
    p->spec.writes = p->writes;
}

static int start_preflight(struct preflight *p, const struct artifact_store *store, pid_t *ret,
                           struct errmsg *em)
{
    int ends[2];
    int rc = open_directory_to_others(store->dir, em);
    rc = rc != 0 ? rc : create_directories(p, store, em);
    if (rc != 0) {
        return rc;
    }
    if (pipe2(ends, O_CLOEXEC) != 0 || fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot create a pipe: %s", strerror(errno));
    }
    set_temp_variable(p);
    set_writable_paths(p);
    (void)work_group_limit(&p->group, &p->spec); /* The program's start reports missing limits. */
    p->pipe = ends[0];
    p->start.output = ends[1];
    p->start.spec = &p->spec;
    p->start.run = p->spec.preflight;
    p->start.group = &p->group;
    p->start.data_read_only = true;
    return child_start(&p->start, ret, NULL, em);
}

/* --- its run --- */

/* False: the pipe is empty. */
static bool read_preflight_output(struct preflight *p)
{
    static uint8_t bytes[PREFLIGHT_READ_BYTES];
    const ssize_t n = read(p->pipe, bytes, sizeof bytes);
    if (n > 0) {
        preflight_output_add(&p->output, blob_of(bytes, (size_t)n));
    }
    return n > 0;
}

static int judge_preflight(struct preflight *p, int status, struct errmsg *em)
{
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0) {
        return 0;
    }
    if (work_group_was_short(&p->group)) {
        return errmsg_set(em, -ERR_IO, "exceeded the memory limit");
    }
    return WIFSIGNALED(status)
               ? errmsg_set(em, -ERR_IO, "was killed by signal %d", WTERMSIG(status))
               : errmsg_set(em, -ERR_IO, "exited with status %d", WEXITSTATUS(status));
}

/* The error completes a sentence about the preflight. The supervisor has blocked both signals. */
static int await_preflight(struct preflight *p, pid_t pid, struct errmsg *em)
{
    const int64_t limit_ms = p->spec.preflight_timeout_ms != 0 ? p->spec.preflight_timeout_ms
                                                               : PREFLIGHT_DEFAULT_MS;
    const uint64_t deadline_ms = clock_mono_ms() + (uint64_t)limit_ms;
    sigset_t handled;
    (void)sigemptyset(&handled);
    (void)sigaddset(&handled, SIGCHLD);
    (void)sigaddset(&handled, SIGTERM);
    const int signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signals < 0) {
        return errmsg_set(em, -ERR_IO, "cannot be supervised: %s", strerror(errno));
    }
    for (;;) {
        struct pollfd ready[] = {{.fd = signals, .events = POLLIN},
                                 {.fd = p->pipe, .events = POLLIN}};
        struct signalfd_siginfo received;
        int status = 0;
        if (read(signals, &received, sizeof received) > 0 && received.ssi_signo == SIGTERM) {
            return errmsg_set(em, -ERR_CANCELED, "was interrupted");
        }
        for (pid_t exited; (exited = waitpid(-1, &status, WNOHANG)) > 0;) {
            if (exited == pid) {
                return judge_preflight(p, status, em);
            }
        }
        const uint64_t now_ms = clock_mono_ms();
        if (now_ms >= deadline_ms) {
            return errmsg_set(em, -ERR_TIMEOUT, "did not finish within %gs",
                              (double)limit_ms / 1000);
        }
        (void)poll(ready, ARRAY_SIZE(ready),
                   (int)(deadline_ms - now_ms)); /* The loop checks all. */
        (void)read_preflight_output(p);
    }
}

static int run_preflight(struct preflight *p, const struct artifact_store *store, struct errmsg *em)
{
    struct errmsg cause = ERRMSG_INIT;
    pid_t pid = 0;
    int rc = start_preflight(p, store, &pid, &cause);
    if (rc != 0) {
        return errmsg_set(em, rc, "the preflight did not start: %s", cause.text);
    }
    rc = await_preflight(p, pid, &cause);
    work_group_kill(&p->group);
    (void)kill(-pid, SIGKILL); /* Its process group may be empty. */
    process_kill_descendants();
    for (int i = 0; i < PREFLIGHT_LAST_READS && read_preflight_output(p); i++) {
    }
    const char *line = preflight_output_finish(&p->output);
    return rc == 0 ? 0
                   : errmsg_set(em, rc, "the preflight %s%s%s", cause.text,
                                line[0] == '\0' ? "" : ": ", line);
}

int artifact_preflight_run(const struct artifact_store *store, const struct child_start *start,
                           struct errmsg *em)
{
    struct preflight p = {.start = *start, .spec = *start->spec, .output.log = start->output};
    work_group_open_beside(&p.group, start->group, true);
    const int rc = run_preflight(&p, store, em);
    work_group_close(&p.group);
    artifact_preflight_clean(store, start->group);
    return rc;
}
