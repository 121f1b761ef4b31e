#include "node/acme/client_process.h"

#include "agent/sandbox/profiles.h"
#include "base/child.h"
#include "base/os/files.h"
#include "base/os/process.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/acme/acme.h"

#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#define ACME_KILL_MS (ACME_DEADLINE_MS + 30000)

/* The job and the result are files in memory, so neither side waits for the other. */
struct acme_process {
    uv_process_t process;
    uv_timer_t deadline;
    unsigned open_handles;
    struct temp_file result;
    struct errmsg failure; /* applies if there is no result */
    acme_process_cb cb;
    void *data;
};

static int read_acme_message(int fd, const struct msg_desc *desc, struct buf *bytes, void *ret)
{
    const ssize_t len = pread(fd, buf_grow(bytes, ACME_MESSAGE_MAX), ACME_MESSAGE_MAX, 0);
    return len > 0 ? msg_decode(desc, MSG_STRICT, blob_of(bytes->data, (size_t)len), ret) : -ERR_IO;
}

static void on_acme_handle_closed(uv_handle_t *handle)
{
    struct acme_process *p = handle->data;
    struct acme_result result;
    char error[ACME_ERROR_MAX + 1];
    if (--p->open_handles > 0) {
        return;
    }
    AUTO_BUF(bytes, ACME_MESSAGE_MAX);
    if (p->result.path == NULL ||
        read_acme_message(p->result.fd, &acme_result_desc, &bytes, &result) != 0) {
        result = (struct acme_result){.error = acme_error_text(p->failure.text, error)};
    }
    p->cb(p->data, &result);
    temp_file_remove(&p->result);
    free(p);
}

static void on_acme_exit(uv_process_t *process, int64_t status, int signum)
{
    struct acme_process *p = process->data;
    child_log_crash(process, "ACME client", signum);
    (void)errmsg_set(&p->failure, 0, "the ACME client ended without a result (%s %d)",
                     signum != 0 ? "signal" : "exit status", signum != 0 ? signum : (int)status);
    uv_close((uv_handle_t *)&p->process, on_acme_handle_closed);
    uv_close((uv_handle_t *)&p->deadline, on_acme_handle_closed);
}

void acme_process_kill(struct acme_process *p)
{
    if (!uv_is_closing((uv_handle_t *)&p->deadline)) {
        (void)uv_process_kill(&p->process, SIGKILL); /* It may have exited. */
    }
}

static void on_acme_deadline(uv_timer_t *timer)
{
    acme_process_kill(timer->data);
}

static int spawn_acme_client(struct acme_process *p, uv_loop_t *loop, int job_fd)
{
    char *args[] = {"rap", ACME_COMMAND, NULL};
    uv_stdio_container_t stdio[] = {{.flags = UV_INHERIT_FD, .data.fd = job_fd},
                                    {.flags = UV_INHERIT_FD, .data.fd = p->result.fd}};
    p->open_handles++;
    const int rv = uv_spawn(loop, &p->process,
                            &(uv_process_options_t){.exit_cb = on_acme_exit,
                                                    .file = "/proc/self/exe",
                                                    .args = args,
                                                    .flags = UV_PROCESS_DETACHED,
                                                    .stdio_count = ARRAY_SIZE(stdio),
                                                    .stdio = stdio});
    if (rv != 0) {
        uv_close((uv_handle_t *)&p->process, on_acme_handle_closed);
        return errmsg_set(&p->failure, -ERR_IO, "cannot start the ACME client: %s",
                          uv_strerror(rv));
    }
    return 0;
}

struct acme_process *acme_process_start(uv_loop_t *loop, const struct acme_job *job,
                                        acme_process_cb cb, void *data)
{
    struct acme_process *p = xmalloc(sizeof *p);
    struct temp_file input = {.path = NULL};
    struct buf bytes;
    *p = (struct acme_process){.cb = cb, .data = data, .open_handles = 1};
    CHECK(uv_timer_init(loop, &p->deadline) == 0);
    p->process.data = p->deadline.data = p;
    buf_init(&bytes, ACME_MESSAGE_MAX);
    msg_encode(&acme_job_desc, job, &bytes);
    if (temp_file_create(buf_blob(&bytes), &input, &p->failure) == 0 &&
        temp_file_create(blob_str(""), &p->result, &p->failure) == 0 &&
        spawn_acme_client(p, loop, input.fd) == 0) {
        CHECK(uv_timer_start(&p->deadline, on_acme_deadline, ACME_KILL_MS, 0) == 0);
    } else {
        uv_close((uv_handle_t *)&p->deadline, on_acme_handle_closed);
    }
    temp_file_remove(&input);
    buf_wipe(&bytes);
    return p;
}

/* --- in the process --- */

/* Only a new account needs the binding, so its file may have been deleted. */
static int read_binding(struct blob file, struct acme_binding *ret, struct errmsg *em)
{
    char path[PATH_MAX];
    struct buf text;
    text_copy(path, sizeof path, file);
    int rc = text_file_read(path, sizeof *ret, &text, em);
    if (rc == 0) {
        rc = acme_binding_parse(buf_blob(&text), ret, em);
    } else if (rc == -ERR_NOT_FOUND) {
        rc = 0;
    } else {
        (void)errmsg_wrap(em, rc, "acme-eab");
    }
    buf_wipe(&text);
    return rc;
}

int acme_process_main(void)
{
    AUTO_BUF(input, ACME_MESSAGE_MAX);
    AUTO_BUF(output, ACME_MESSAGE_MAX);
    struct errmsg em = ERRMSG_INIT;
    struct acme_binding binding = {.key_len = 0};
    struct acme_job job;
    char error[ACME_ERROR_MAX + 1];
    os_ignore_sigpipe();
    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0);
    if (read_acme_message(STDIN_FILENO, &acme_job_desc, &input, &job) != 0) {
        return EXIT_FAILURE;
    }
    if ((job.binding_file.len > 0 && read_binding(job.binding_file, &binding, &em) != 0) ||
        sandbox_enter_client(NULL, &em) != 0) {
        msg_encode(&acme_result_desc,
                   &(struct acme_result){.error = acme_error_text(em.text, error)}, &output);
    } else {
        acme_run_online(&job, &binding, &output);
    }
    /* Exit handlers may need calls that the sandbox forbids. */
    _exit(write(STDOUT_FILENO, output.data, output.len) == (ssize_t)output.len ? 0 : EXIT_FAILURE);
}
