#include "node/notification/attempt.h"

#include "base/child.h"
#include "base/text.h"
#include "node/notification/notifier.h"

#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#define ATTEMPT_TIMEOUT_MS 60000U

struct notifier_attempt {
    struct outbox_delivery *delivery;
    notifier_attempt_cb cb;
    void *data;
    uv_process_t process;
    uv_pipe_t input;
    uv_write_t write;
    uv_timer_t deadline;
    unsigned open_handles;
    int report_fd; /* the standard output of the process; -1: it has none */
    bool timed_out;
    char failure[DELIVERY_ERROR_MAX_BYTES + 1];
};

/* The notifier's own report of a failure replaces the way in which its process exited. */
static void on_attempt_handle_closed(uv_handle_t *h)
{
    struct notifier_attempt *t = h->data;
    char reported[sizeof t->failure] = "";
    if (--t->open_handles > 0) {
        return;
    }
    if (t->report_fd >= 0) {
        t->delivery->retry_after_ms = notifier_read_report(t->report_fd, &t->delivery->settled,
                                                           reported, sizeof reported);
        (void)close(t->report_fd); /* it was only read */
    }
    const char *failure = reported[0] != '\0' ? reported : t->failure;
    t->cb(t->data, t->delivery, t->failure[0] == '\0' ? NULL : failure);
    free(t);
}

static void close_attempt_handle(void *handle)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, on_attempt_handle_closed);
    }
}

static void close_attempt(struct notifier_attempt *t)
{
    close_attempt_handle(&t->process);
    close_attempt_handle(&t->input);
    close_attempt_handle(&t->deadline);
}

static void on_notifier_exit(uv_process_t *process, int64_t status, int signum)
{
    struct notifier_attempt *t = process->data;
    child_log_crash(process, "notifier", signum);
    if (signum != 0 && t->timed_out) {
        (void)snprintf(t->failure, sizeof t->failure, "no result within %u s",
                       ATTEMPT_TIMEOUT_MS / 1000);
    } else if (signum != 0) {
        (void)snprintf(t->failure, sizeof t->failure, "the notifier was killed by signal %d",
                       signum);
    } else if (status != 0) {
        (void)snprintf(t->failure, sizeof t->failure, "the notifier exited with code %d",
                       (int)status);
    }
    close_attempt(t);
}

static void on_input_written(uv_write_t *req, int status)
{
    struct notifier_attempt *t = req->data;
    (void)status; /* the exit code of a program that does not read still counts */
    close_attempt_handle(&t->input);
}

void notifier_attempt_kill(struct notifier_attempt *t, int signum)
{
    if (!uv_is_closing((const uv_handle_t *)&t->process)) {
        (void)kill(-t->process.pid, signum); /* it may have exited */
    }
}

static void on_attempt_deadline(uv_timer_t *timer)
{
    struct notifier_attempt *t = timer->data;
    t->timed_out = true;
    notifier_attempt_kill(t, SIGKILL);
}

static void init_command(struct notifier_command *command, const struct cli_run *options,
                         const struct outbox_delivery *d)
{
    switch (d->receiver->channel) {
        case OUTBOX_MAIL:
            notifier_command_init(command, options, NOTIFIER_MAIL, d->settled);
            break;
        case OUTBOX_WEBHOOK:
            notifier_command_init(command, options, NOTIFIER_WEBHOOK, d->settled);
            break;
        case OUTBOX_PROGRAM:
            *command = (struct notifier_command){
                .args = {(char *)(uintptr_t)options->alert_program}};
            break;
        case OUTBOX_TEAM:
            notifier_command_init_team(command, options, d->receiver->destination, d->settled);
            break;
    }
}

static int spawn_notifier(struct notifier_attempt *t, uv_loop_t *loop,
                          const struct cli_run *options)
{
    const bool is_program = t->delivery->receiver->channel == OUTBOX_PROGRAM;
    struct notifier_command command = {.env = NULL};
    init_command(&command, options, t->delivery);
    t->report_fd = is_program ? -1 : memfd_create("notifier", MFD_CLOEXEC);
    uv_stdio_container_t stdio[] = {
        child_pipe(&t->input, UV_READABLE_PIPE),
        {.flags = t->report_fd < 0 ? UV_IGNORE : UV_INHERIT_FD, .data.fd = t->report_fd},
        {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO}};
    const uv_process_options_t process = {
        .exit_cb = on_notifier_exit,
        .flags = UV_PROCESS_DETACHED, /* a process group, so that its children can be killed */
        .file = is_program ? options->alert_program : "/proc/self/exe",
        .args = command.args,
        .env = command.env,
        .stdio_count = ARRAY_SIZE(stdio),
        .stdio = stdio};
    const int rv = uv_spawn(loop, &t->process, &process);
    notifier_command_fini(&command);
    return rv;
}

struct notifier_attempt *notifier_attempt_start(uv_loop_t *loop, const struct cli_run *options,
                                                struct outbox_delivery *d, notifier_attempt_cb cb,
                                                void *data)
{
    struct notifier_attempt *t = xcalloc(1, sizeof *t);
    *t = (struct notifier_attempt){.delivery = d, .cb = cb, .data = data, .open_handles = 3};
    d->retry_after_ms = 0;
    CHECK(uv_pipe_init(loop, &t->input, 0) == 0);
    CHECK(uv_timer_init(loop, &t->deadline) == 0);
    t->process.data = t->input.data = t->write.data = t->deadline.data = t;
    const int rv = spawn_notifier(t, loop, options);
    if (rv != 0) {
        (void)snprintf(t->failure, sizeof t->failure, "cannot start the notifier: %s",
                       uv_strerror(rv));
        close_attempt(t);
        return t;
    }
    CHECK(uv_timer_start(&t->deadline, on_attempt_deadline, ATTEMPT_TIMEOUT_MS, 0) == 0);
    const uv_buf_t json = uv_buf_init((char *)d->message->json.data,
                                      (unsigned)d->message->json.len);
    if (uv_write(&t->write, (uv_stream_t *)&t->input, &json, 1, on_input_written) != 0) {
        close_attempt_handle(&t->input);
    }
    return t;
}
