#include "agent/workload/run.h"

#include "agent/workload/confine.h"
#include "agent/workload/container.h"
#include "agent/workload/container_image.h"
#include "agent/workload/provided_files.h"

#include "base/clock.h"
#include "base/text.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define KILL_AGAIN_MS 20
#define CLEAR_UP_MS 5000 /* has what watches a container */
#define RUN_IN_BACKGROUND "the main process exited, but its child processes are still running"
#define READY_EVERY_MS 250   /* until it is, for the first time */
#define READY_PATIENCE_MS 300000 /* without start_timeout: then `alive` counts all the same */
#define ADOPTED_EVERY_MS 100 /* no signal tells a subreaper that it has adopted a process */
#define RECORD_AGAIN_MS 5000
#define FIRST_SECOND_MS 1000

enum workload_state run_next(enum workload_restart restart, bool good, uint64_t up_ms,
                             uint64_t *pause_ms)
{
    if (restart == RESTART_NEVER || (restart == RESTART_ON_FAILURE && good)) {
        return good ? WORKLOAD_FINISHED : WORKLOAD_FAILED;
    }
    *pause_ms = up_ms >= RUN_HEALTHY_MS || *pause_ms == 0 ? RUN_PAUSE_MIN_MS
                : *pause_ms >= RUN_PAUSE_MAX_MS / 2       ? RUN_PAUSE_MAX_MS
                                                          : 2 * *pause_ms;
    return WORKLOAD_WAITING;
}

void run_is(struct run *r, enum workload_state state, const char *fmt, ...)
{
    char text[2 * WORKLOAD_DETAIL_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    text_copy(r->detail, sizeof r->detail, blob_str(text));
    for (char *c = r->detail; *c != '\0'; c++) {
        *c = (unsigned char)*c < 0x20 ? ' ' : *c;
    }
    if (r->now.state != state) {
        r->now.since_ms = clock_wall_ms();
    }
    r->now.state = state;
    r->now.detail = blob_str(r->detail);
    r->now.layers = buf_blob(&r->layers);
    r->now.next_ms = 0;
    r->changed = true;
}

static void note_end(struct run *r, enum workload_exit reason, unsigned code)
{
    r->now.exited_ms = clock_wall_ms();
    r->now.exit_reason = reason;
    r->now.exit_code = code;
}

/* --- starting --- */

static void wait_again(struct run *r, bool good, uint64_t now_ms)
{
    uint64_t up_ms = now_ms - r->up_ms;
    enum workload_state next = run_next(r->spec->restart, good, up_ms, &r->pause_ms);
    r->ended = next != WORKLOAD_WAITING;
    r->next_ms = r->ended ? 0 : now_ms + r->pause_ms;
    run_is(r, next, "%s", next == WORKLOAD_FINISHED ? r->shortfall : r->detail);
    if (!r->ended) {
        r->now.next_ms = clock_wall_ms() + (int64_t)r->pause_ms;
        r->now.restarts++;
    }
}

/* A run-once program whose start is not on disk would run again after a restart of the node. */
static bool may_start(struct run *r, uint64_t now_ms)
{
    if (r->spec->restart != RESTART_NEVER) {
        return true;
    }
    run_is(r, WORKLOAD_STARTING, "%s", "");
    if (r->record_start(r)) {
        return true;
    }
    r->up_ms = 0;
    r->next_ms = now_ms + RECORD_AGAIN_MS;
    run_is(r, WORKLOAD_DEGRADED,
           "the run-once workload has not started because its state cannot be written; check the "
           "free disk space");
    return false;
}

static void note_shortfall(struct run *r, bool limited)
{
    const char *obstacle = r->spec->writes != NULL ? confine_obstacle() : NULL;
    r->shortfall[0] = '\0';
    if (obstacle != NULL) {
        (void)snprintf(r->shortfall, sizeof r->shortfall, "`writes` %s: %s",
                       confine_can()          ? "does not protect the attributes of files"
                       : confine_can_mounts() ? "is only partly enforced"
                                              : "is not enforced",
                       obstacle);
    } else if (!limited) {
        (void)snprintf(r->shortfall, sizeof r->shortfall,
                       "some resource limits are not enforced because this host does not allow "
                       "setting them");
    } else if (r->spec->image == NULL && child_files(r->spec) < r->spec->files) {
        (void)snprintf(r->shortfall, sizeof r->shortfall,
                       "this host limits the workload to %llu open files",
                       (unsigned long long)child_files(r->spec));
    }
}

void run_start(struct run *r, uint64_t now_ms)
{
    struct errmsg em = ERRMSG_INIT;
    r->next_ms = 0;
    r->ended = false;
    r->why = RUN_BY_ITSELF;
    r->told_others = r->in_background = r->forced = false;
    r->left_status = 0;
    r->detached = r->spec->image != NULL && container_is_detached();
    r->status = 0;
    r->up_ms = now_ms;
    r->ready = r->alive = (struct probe){.pid = 0};
    r->start.spec = r->spec;
    r->start.run = r->spec->run;
    r->start.group = &r->group;
    buf_clear(&r->layers);
    *r->start.container = (struct container_report){.stop_signal = 0};
    if (!may_start(r, now_ms)) {
        return;
    }
    bool limited = work_group_limit(&r->group, r->spec);
    (void)work_group_was_short(&r->group);
    int rc = child_start(&r->start, &r->pid, &r->layers, &em);
    if (rc != 0) {
        r->pid = 0;
        provided_files_remove(r->start.dir);
        if (rc == -ERR_UNSUPPORTED) {
            r->next_ms = now_ms + RUN_PAUSE_MAX_MS; /* somebody may install what is missing */
            run_is(r, WORKLOAD_DEGRADED, "%s", em.text);
            return;
        }
        note_end(r, WORKLOAD_EXIT_NOT_STARTED, 0);
        text_copy(r->detail, sizeof r->detail, blob_str(em.text));
        wait_again(r, false, now_ms);
        return;
    }
    r->phase = RUN_UP;
    r->now.pid = (uint64_t)r->pid;
    r->now.just_started = true;
    r->first_second_end_ms = 0;
    note_shortfall(r, limited);
    run_is(r,
           r->spec->ready.kind == PROBE_NONE && !r->detached ? WORKLOAD_RUNNING : WORKLOAD_STARTING,
           "%s", r->shortfall);
}

/* --- ending --- */

/* Whoever has us as a parent: what it left behind came to us. */
static void each_child(int sig)
{
    pid_t ours[CHILDREN_MAX];
    size_t n = process_children(getpid(), ours);
    for (size_t i = 0; i < n; i++) {
        (void)kill(ours[i], sig);
    }
}

/* Of a container the program itself: what watches it then ends by itself, and clears up. Whatever else there is, such as a client
 * that hangs, is ours to end when `all`. */
static void each_contained(int sig, bool all)
{
    pid_t ours[CHILDREN_MAX], theirs[CHILDREN_MAX];
    size_t n = process_children(getpid(), ours);
    for (size_t i = 0; i < n; i++) {
        size_t m = process_children(ours[i], theirs);
        for (size_t k = 0; k < m; k++) {
            (void)kill(theirs[k], sig);
        }
        if (all) {
            (void)kill(ours[i], sig);
        }
    }
}

static int stop_signal_of(const struct run *r)
{
    const int of_image = r->start.container->stop_signal;
    return r->spec->stop_signal_given || of_image == 0 ? r->spec->stop_signal : of_image;
}

/* Sends the stop signal to the processes whose turn has come. In a container, only the first process gets it. */
static void send_stop_signals(struct run *r, uint64_t now_ms)
{
    if (r->detached) {
        if (r->pid == 0 && !r->told_others) {
            r->told_others = true;
            each_contained(stop_signal_of(r), false);
        }
        return;
    }
    if (r->pid == 0) {
        stop_signals_send_to_adopted(&r->stop);
    }
    if (r->signal_all_ms != 0 && now_ms >= r->signal_all_ms) {
        r->signal_all_ms = 0;
        stop_signals_send_to_recorded(&r->stop);
    }
}

static void kill_all(struct run *r, uint64_t now_ms)
{
    r->kill_ms = r->phase == RUN_KILLING ? r->kill_ms : now_ms;
    r->phase = RUN_KILLING;
    r->next_ms = now_ms + KILL_AGAIN_MS;
    if (r->detached) {
        each_contained(SIGKILL, now_ms - r->kill_ms > CLEAR_UP_MS);
        return;
    }
    work_group_kill(&r->group);
    if (r->pid != 0) {
        (void)kill(-r->pid, SIGKILL);
    }
    each_child(SIGKILL);
}

void run_end(struct run *r, enum run_why why, uint64_t now_ms)
{
    /* A host that stops does so whatever is wanted meanwhile: nothing begins anew on it. */
    why = r->why == RUN_HOST ? RUN_HOST : why;
    r->pause_ms = why == RUN_ANEW ? 0 : r->pause_ms;
    if (r->phase == RUN_IDLE) {
        r->why = why;
        r->next_ms = 0;
        return;
    }
    /* What people want counts more than what we found. */
    r->why = why;
    if (r->phase != RUN_UP) {
        return;
    }
    probe_cancel(&r->ready);
    probe_cancel(&r->alive);
    r->phase = RUN_ENDING;
    r->next_ms = now_ms + (uint64_t)r->spec->stop_ms;
    run_is(r, WORKLOAD_STOPPING, "%s", "");
    r->signal_all_ms = now_ms + (uint64_t)r->spec->stop_ms / 2;
    stop_signals_begin(&r->stop, r->pid, stop_signal_of(r));
    send_stop_signals(r, now_ms);
}

/* The stop timeout may also expire while podman cleans up after a container that exited in time. */
static bool was_killed(const struct run *r)
{
    return r->forced && r->spec->stop_ms > 0 &&
           (!r->detached || WIFSIGNALED(r->status) || WEXITSTATUS(r->status) == 128 + SIGKILL);
}

static void report_kill(struct run *r)
{
    char text[WORKLOAD_DETAIL_MAX + 1];
    (void)snprintf(text, sizeof text,
                   "the workload was killed because it did not exit within the stop timeout of %gs",
                   (double)r->spec->stop_ms / 1000);
    work_log_note(r->log, "%s", text);
    if (r->detail[0] == '\0') {
        memcpy(r->detail, text, sizeof r->detail);
    }
}

/* Nobody is left. */
static void is_over(struct run *r, uint64_t now_ms)
{
    bool by_us = r->why != RUN_BY_ITSELF;
    r->status = r->status == 0 ? r->left_status : r->status;
    int sig = WIFSIGNALED(r->status) ? WTERMSIG(r->status) : 0;
    bool good = !by_us && sig == 0 && WEXITSTATUS(r->status) == 0;
    bool memory = work_group_was_short(&r->group);
    const char *not_started = r->spec->image != NULL ? r->start.container->error : "";
    enum workload_exit reason = r->why == RUN_PROBE      ? WORKLOAD_EXIT_PROBE
                                : by_us                  ? WORKLOAD_EXIT_STOPPED
                                : not_started[0] != '\0' ? WORKLOAD_EXIT_NOT_STARTED
                                : memory                 ? WORKLOAD_EXIT_MEMORY
                                : sig != 0               ? WORKLOAD_EXIT_SIGNAL
                                                         : WORKLOAD_EXIT_EXITED;
    note_end(r, reason, sig != 0 ? (unsigned)sig : (unsigned)WEXITSTATUS(r->status));
    r->phase = RUN_IDLE;
    r->pid = 0;
    r->now.pid = 0;
    r->next_ms = 0;
    if (reason == WORKLOAD_EXIT_MEMORY) {
        (void)snprintf(r->detail, sizeof r->detail, "the workload exceeded its memory limit");
    } else if (reason == WORKLOAD_EXIT_NOT_STARTED) {
        text_copy(r->detail, sizeof r->detail, blob_str(not_started));
    } else if (r->why != RUN_PROBE) {
        r->detail[0] = '\0';
    }
    if (was_killed(r)) {
        report_kill(r);
    }
    r->now.detail = blob_str(r->detail);
    provided_files_remove(r->start.dir);
    r->changed = true;
    if (r->why == RUN_BY_ITSELF || r->why == RUN_PROBE) {
        wait_again(r, good, now_ms);
        r->why = RUN_BY_ITSELF;
    }
}

void run_reaped(struct run *r, pid_t pid, int status, uint64_t now_ms)
{
    if (pid == r->ready.pid) {
        (void)probe_ended(&r->ready, status);
    } else if (pid == r->alive.pid) {
        (void)probe_ended(&r->alive, status);
    } else if (pid == r->pid) {
        r->status = status;
        r->pid = 0;
        r->now.pid = 0;
        probe_cancel(&r->ready);
        probe_cancel(&r->alive);
        r->up_ms = r->detached ? now_ms : r->up_ms;
    } else if (r->detached ? container_is_watched_by(&r->start, pid) : r->in_background) {
        r->left_status = status;
    }
}

void run_notified(struct run *r, struct blob said)
{
    static const char word[] = "READY=1";
    const char *end = (const char *)said.data + said.len;
    for (const char *line = (const char *)said.data; line < end;) {
        const char *next = memchr(line, '\n', (size_t)(end - line));
        size_t len = (size_t)((next == NULL ? end : next) - line);
        r->ready.passed = r->ready.passed ||
                          (len == sizeof word - 1 && memcmp(line, word, len) == 0);
        line += len + 1;
    }
}

void run_counted(struct run *r, bool left, uint64_t now_ms)
{
    if (r->phase == RUN_IDLE || r->pid != 0) {
        return;
    }
    if (!left) {
        is_over(r, now_ms);
    } else if (r->phase == RUN_UP && r->status != 0) {
        kill_all(r, now_ms);
    } else if (r->phase == RUN_UP && r->detached) {
        if (r->now.state == WORKLOAD_STARTING && r->spec->ready.kind == PROBE_NONE) {
            run_is(r, WORKLOAD_RUNNING, "%s", r->detail);
        }
    } else if (r->phase == RUN_UP) {
        r->in_background = true;
        if (r->detail[0] == '\0') {
            run_is(r, (enum workload_state)r->now.state, "%s", RUN_IN_BACKGROUND);
        }
    } else if (r->phase == RUN_ENDING) {
        send_stop_signals(r, now_ms); /* a shell ends before the program that it waited for */
    }
}

/* --- time --- */

/* The first success of `ready`, or of `alive` if there is no `ready`, ends the start. */
static const struct probe *start_probe(const struct run *r)
{
    return r->spec->ready.kind != PROBE_NONE ? &r->ready : &r->alive;
}

static bool is_within_start_timeout(const struct run *r)
{
    return r->spec->start_timeout_ms != 0 && !start_probe(r)->passed;
}

static void ask(struct run *r, struct probe *p, const struct workload_probe *what, uint64_t now_ms)
{
    if (p->pid != 0 && now_ms >= p->deadline_ms) {
        (void)kill(-p->pid, SIGKILL);
        (void)kill(p->pid, SIGKILL);
        p->timed_out = true;
        p->deadline_ms = now_ms + 1000;
    } else if (p->pid == 0 && now_ms >= p->next_ms) {
        uint64_t every = !p->passed && (p == &r->ready || is_within_start_timeout(r))
                             ? READY_EVERY_MS
                             : (uint64_t)r->spec->probe_every_ms;
        p->next_ms = now_ms + every;
        probe_begin(p, what, &r->start, now_ms);
    }
}

static uint64_t due(const struct probe *p)
{
    return p->pid != 0 ? p->deadline_ms : p->next_ms;
}

/* Whether the probe fails for a new reason. The output of a command is logged only then, and not at each attempt. */
static bool note_new_failure(struct run *r, struct probe *p)
{
    const bool is_new = p->reason_changed && p->reason[0] != '\0';
    p->reason_changed = false;
    if (is_new && p->command && p->output_len > 0) {
        work_log_note(r->log, "the `%s` probe failed (%s): %s", p == &r->ready ? "ready" : "alive",
                      p->reason, p->output);
    }
    return is_new;
}

static void update_readiness(struct run *r)
{
    const bool new_failure = note_new_failure(r, &r->ready);
    if (r->now.state == WORKLOAD_STARTING && r->ready.passed && r->ready.failed == 0) {
        run_is(r, WORKLOAD_RUNNING, "%s", r->shortfall);
    } else if (r->now.state == WORKLOAD_RUNNING ? r->ready.failed >= r->spec->probe_failures
                                                : new_failure) {
        run_is(r, WORKLOAD_STARTING, "%s `ready` probe: %s",
               r->ready.passed ? "the workload was ready, but now fails its"
                               : "the workload fails its",
               r->ready.reason);
    }
}

static uint64_t look_ready(struct run *r, uint64_t now_ms)
{
    if (r->spec->ready.kind == PROBE_NONE) {
        return UINT64_MAX;
    }
    update_readiness(r);
    if (r->spec->ready.kind == PROBE_NOTIFY) {
        return UINT64_MAX;
    }
    ask(r, &r->ready, &r->spec->ready, now_ms);
    update_readiness(r); /* a command that cannot start fails at once */
    return due(&r->ready);
}

static uint64_t check_start_timeout(struct run *r, uint64_t now_ms)
{
    const uint64_t deadline_ms = r->up_ms + (uint64_t)r->spec->start_timeout_ms;
    if (r->phase != RUN_UP || !is_within_start_timeout(r)) {
        return UINT64_MAX;
    }
    if (now_ms < deadline_ms) {
        return deadline_ms;
    }
    const char *reason = start_probe(r)->reason;
    run_end(r, RUN_PROBE, now_ms);
    run_is(r, WORKLOAD_STOPPING, "the workload was not ready within the start timeout of %gs%s%s",
           (double)r->spec->start_timeout_ms / 1000, reason[0] == '\0' ? "" : ": ", reason);
    return r->next_ms;
}

static uint64_t look_alive(struct run *r, uint64_t now_ms)
{
    const bool starting = is_within_start_timeout(r);
    const bool unready = r->spec->ready.kind != PROBE_NONE && !r->ready.passed;
    if (r->spec->alive.kind == PROBE_NONE || (unready && starting)) {
        return UINT64_MAX;
    }
    if (unready && now_ms - r->up_ms < READY_PATIENCE_MS) {
        return r->up_ms + READY_PATIENCE_MS;
    }
    (void)note_new_failure(r, &r->alive); /* the state changes only after repeated failures */
    if (r->alive.next_ms == 0) {
        r->alive.next_ms = now_ms + (starting ? READY_EVERY_MS : (uint64_t)r->spec->probe_every_ms);
    }
    if (!starting && r->alive.failed >= r->spec->probe_failures) {
        run_end(r, RUN_PROBE, now_ms);
        run_is(r, WORKLOAD_STOPPING, "the workload failed its `alive` probe %llu times: %s",
               (unsigned long long)r->alive.failed, r->alive.reason);
        return r->next_ms;
    }
    ask(r, &r->alive, &r->spec->alive, now_ms);
    return due(&r->alive);
}

static bool has_unreaped_child(void)
{
    siginfo_t child = {.si_signo = 0};
    return waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0 && child.si_signo != 0;
}

/* A wrong argument or a port in use makes a program exit at once. Only the supervisor can tell that this did not
 * happen, because the report of an exit can be delayed for any time. */
static uint64_t watch_first_second(struct run *r, uint64_t now_ms)
{
    if (!r->now.just_started) {
        return UINT64_MAX;
    }
    if (r->first_second_end_ms == 0) { /* now_ms can be from before a slow start. */
        r->first_second_end_ms = clock_mono_ms() + FIRST_SECOND_MS;
    }
    if (now_ms < r->first_second_end_ms || has_unreaped_child()) {
        return r->first_second_end_ms;
    }
    r->now.just_started = false;
    r->changed = true;
    return UINT64_MAX;
}

uint64_t run_tick(struct run *r, uint64_t now_ms)
{
    if (r->next_ms != 0 && now_ms >= r->next_ms) {
        if (r->phase == RUN_IDLE) {
            run_start(r, now_ms);
        } else if (r->phase != RUN_UP) {
            r->forced = r->forced || r->phase == RUN_ENDING;
            kill_all(r, now_ms);
        }
    }
    /* Until podman's client has ended there is no container to ask: it may fetch the image for minutes. */
    const bool there = r->phase == RUN_UP && !(r->detached && r->pid != 0);
    uint64_t ready = there ? look_ready(r, now_ms) : UINT64_MAX;
    uint64_t alive = there ? look_alive(r, now_ms) : UINT64_MAX;
    uint64_t start = there ? check_start_timeout(r, now_ms) : UINT64_MAX;
    uint64_t first = there ? watch_first_second(r, now_ms) : UINT64_MAX;
    uint64_t next = r->next_ms == 0 ? UINT64_MAX : r->next_ms;
    if (r->phase == RUN_ENDING && !r->detached) {
        send_stop_signals(r, now_ms);
        next = now_ms + ADOPTED_EVERY_MS < next ? now_ms + ADOPTED_EVERY_MS : next;
    }
    next = first < next ? first : next;
    next = start < next ? start : next;
    next = ready < next ? ready : next;
    next = alive < next ? alive : next;
    return next == UINT64_MAX ? 0 : next;
}
