#include "base/process/subprocess.h"

#include "base/child.h"
#include "base/os/process.h"

#include <signal.h>
#include <uv.h>

struct child {
    uv_process_t process;
    uv_pipe_t pipes[3];
    uv_write_t write;
    uv_timer_t timer;
    bool timed_out;
    struct buf *output;
    char chunk[16384];
    int status;
};

static void on_exited(uv_process_t *process, int64_t status, int signal_number)
{
    struct child *c = process->data;
    c->status = signal_number != 0 ? 128 + signal_number
                : status > 255     ? 255 /* a Windows exception */
                                   : (int)status;
    uv_close((uv_handle_t *)process, NULL);
}

static void close_pipe(uv_pipe_t *pipe)
{
    if (pipe->data != NULL && !uv_is_closing((uv_handle_t *)pipe)) {
        uv_close((uv_handle_t *)pipe, NULL);
    }
}

static void on_written(uv_write_t *write, int status)
{
    (void)status; /* a program need not read its input */
    close_pipe((uv_pipe_t *)write->handle);
}

/* The program's own children may keep the pipes open. */
static void on_timeout(uv_timer_t *timer)
{
    struct child *c = container_of(timer, struct child, timer);
    c->timed_out = true;
    if (!uv_is_closing((uv_handle_t *)&c->process)) {
        (void)uv_process_kill(&c->process, SIGKILL);
    }
    for (size_t i = 0; i < ARRAY_SIZE(c->pipes); i++) {
        close_pipe(&c->pipes[i]);
    }
}

static void wait_for_child(struct child *c, uv_loop_t *loop, uint64_t timeout_ms)
{
    CHECK(uv_timer_init(loop, &c->timer) == 0);
    CHECK(timeout_ms == 0 || uv_timer_start(&c->timer, on_timeout, timeout_ms, 0) == 0);
    uv_unref((uv_handle_t *)&c->timer);
    (void)uv_run(loop, UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&c->timer, NULL);
    (void)uv_run(loop, UV_RUN_DEFAULT);
}

static void on_alloc(uv_handle_t *pipe, size_t suggested, uv_buf_t *ret)
{
    struct child *c = pipe->data;
    (void)suggested;
    *ret = uv_buf_init(c->chunk, sizeof c->chunk);
}

static void on_read(uv_stream_t *pipe, ssize_t n, const uv_buf_t *chunk)
{
    struct child *c = pipe->data;
    if (n > 0) {
        buf_add(c->output, chunk->base, (size_t)n);
    }
    if (n < 0 || c->output->err != 0) {
        uv_close((uv_handle_t *)pipe, NULL);
    }
}

static uv_stdio_container_t stream_of(struct child *c, uv_loop_t *loop, int fd,
                                      enum subprocess_stream use)
{
    switch (use) {
        case SUBPROCESS_DISCARD:
            break;
        case SUBPROCESS_INHERIT:
            return (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = fd};
        case SUBPROCESS_CAPTURE:
            CHECK(uv_pipe_init(loop, &c->pipes[fd], 0) == 0);
            c->pipes[fd].data = c;
            return child_pipe(&c->pipes[fd], fd == 0 ? UV_READABLE_PIPE : UV_WRITABLE_PIPE);
    }
    return (uv_stdio_container_t){.flags = UV_IGNORE};
}

static int start_stream(struct child *c, int fd, struct blob input)
{
    uv_stream_t *pipe = (uv_stream_t *)&c->pipes[fd];
    const uv_buf_t all = uv_buf_init((char *)(uintptr_t)input.data, (unsigned)input.len);
    return fd == 0 ? uv_write(&c->write, pipe, &all, 1, on_written)
                   : uv_read_start(pipe, on_alloc, on_read);
}

int subprocess_run(const struct subprocess *p, struct errmsg *em)
{
    uv_loop_t loop;
    struct child c = {.output = p->output};
    char *program = os_program_path(p->argv[0]);
    if (program == NULL) {
        return errmsg_set(em, -ERR_NOT_FOUND, "cannot run %s: it is not in PATH", p->argv[0]);
    }
    CHECK(uv_loop_init(&loop) == 0);
    if (p->input.len > 0) {
        os_ignore_sigpipe();
    }
    uv_stdio_container_t streams[] = {
        stream_of(&c, &loop, 0, p->input.len > 0 ? SUBPROCESS_CAPTURE : SUBPROCESS_DISCARD),
        stream_of(&c, &loop, 1, p->out), stream_of(&c, &loop, 2, p->err)};
    (void)fflush(NULL);
    const uv_process_options_t options = {.file = program,
                                          .args = (char **)(uintptr_t)p->argv,
                                          .exit_cb = on_exited,
                                          .stdio = streams,
                                          .stdio_count = ARRAY_SIZE(streams)};
    const int rv = uv_spawn(&loop, &c.process, &options);
    free(program);
    c.process.data = &c;
    if (rv != 0) {
        uv_close((uv_handle_t *)&c.process, NULL);
    }
    for (int fd = 0; fd < (int)ARRAY_SIZE(streams); fd++) {
        if (c.pipes[fd].data != NULL && (rv != 0 || start_stream(&c, fd, p->input) != 0)) {
            uv_close((uv_handle_t *)&c.pipes[fd], NULL);
        }
    }
    wait_for_child(&c, &loop, p->timeout_ms);
    CHECK(uv_loop_close(&loop) == 0);
    explicit_bzero(c.chunk, sizeof c.chunk);
    if (rv != 0) {
        return errmsg_set(em, rv == UV_ENOENT ? -ERR_NOT_FOUND : -ERR_IO, "cannot run %s: %s",
                          p->argv[0], uv_strerror(rv));
    }
    if (c.timed_out) {
        return errmsg_set(em, -ERR_TIMEOUT, "%s did not finish in time", p->argv[0]);
    }
    if (p->output != NULL && p->output->err != 0) {
        return errmsg_set(em, -ERR_TOO_LARGE, "%s printed more than %zu bytes", p->argv[0],
                          p->output->max);
    }
    return c.status;
}

int subprocess_output(const char *const *argv, struct buf *output, struct errmsg *em)
{
    buf_clear(output);
    const int status = subprocess_run(
        &(struct subprocess){.argv = argv, .out = SUBPROCESS_CAPTURE, .output = output}, em);
    if (status != 0) {
        buf_clear(output);
    }
    return status > 0 ? errmsg_set(em, -ERR_IO, "%s exited with status %d", argv[0], status)
                      : status;
}
