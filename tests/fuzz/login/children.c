/* Replaces the child processes through which an authority asks an identity provider or a peer. */
#include "fuzz/login/login.h"
#include "fuzz/support/authority/parts.h"

#include "base/text.h"

#include <sys/socket.h>
#include <unistd.h>

WRAPPED(uv_spawn);
WRAPPED(uv_process_kill);

struct child {
    uv_process_t *process;
    uv_exit_cb on_exit;
    int input_fd, output_fd;
    bool polls_peer;
};

static void run_child(void *data, int rc)
{
    static uint8_t input[2 * TEXT_MAX_BYTES];
    struct child *c = data;
    AUTO_BUF(output, TEXT_MAX_BYTES);
    const ssize_t len = read(c->input_fd, input, sizeof input);
    CHECK(len > 0);
    if (c->polls_peer) {
        peer_write_poll_output(&output);
    } else {
        const bool is_login = text_contains(blob_of(input, (size_t)len), "\"secret_file\":");
        expand_template(is_login ? TOKEN_OUTPUT : KEYS_OUTPUT, &output);
    }
    CHECK(output.len == 0 || write(c->output_fd, output.data, output.len) == (ssize_t)output.len);
    close(c->input_fd);
    close(c->output_fd);
    c->on_exit(c->process, rc, 0);
    free(c);
}

static int connect_pipe(const uv_stdio_container_t *stdio)
{
    int fds[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) == 0);
    CHECK(uv_pipe_open((uv_pipe_t *)stdio->data.stream, fds[0]) == 0);
    return fds[1];
}

int __wrap_uv_spawn(uv_loop_t *loop, uv_process_t *process, const uv_process_options_t *options)
{
    _Static_assert(sizeof(uv_idle_t) <= sizeof *process, "the caller needs a handle to close");
    struct child *c = xmalloc(sizeof *c);
    *c = (struct child){.process = process,
                        .on_exit = options->exit_cb,
                        .input_fd = connect_pipe(&options->stdio[0]),
                        .output_fd = connect_pipe(&options->stdio[1]),
                        .polls_peer = strcmp(options->args[1], "peer") == 0};
    loop_work_add(loop, run_child, c);
    return uv_idle_init(loop, (uv_idle_t *)process);
}

int __wrap_uv_process_kill(uv_process_t *process, int signum)
{
    (void)process, (void)signum;
    return UV_ESRCH;
}
