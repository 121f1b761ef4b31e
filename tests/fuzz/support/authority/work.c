/* Replaces libuv's thread pool with a queue on the loop's thread, so that events have a fixed order. */
#include "fuzz/support/authority/parts.h"

#include <sys/queue.h>

WRAPPED(uv_queue_work);
WRAPPED(uv_cancel);
WRAPPED(uv_getaddrinfo);

struct job {
    void (*run)(void *data, int rc);
    void *data;
    STAILQ_ENTRY(job) link;
};

static STAILQ_HEAD(, job) jobs = STAILQ_HEAD_INITIALIZER(jobs);

static void free_handle(uv_handle_t *handle)
{
    free(handle);
}

static void run_first_job(uv_idle_t *idle)
{
    struct job *job = STAILQ_FIRST(&jobs);
    STAILQ_REMOVE_HEAD(&jobs, link);
    uv_close((uv_handle_t *)idle, free_handle);
    job->run(job->data, 0);
    free(job);
}

void loop_work_add(uv_loop_t *loop, void (*run)(void *data, int rc), void *data)
{
    uv_idle_t *idle = xmalloc(sizeof *idle);
    struct job *job = xmalloc(sizeof *job);
    *job = (struct job){.run = run, .data = data};
    STAILQ_INSERT_TAIL(&jobs, job, link);
    CHECK(uv_idle_init(loop, idle) == 0 && uv_idle_start(idle, run_first_job) == 0);
}

bool loop_work_is_pending(void)
{
    return !STAILQ_EMPTY(&jobs);
}

static void run_work(void *data, int rc)
{
    uv_work_t *request = data;
    request->work_cb(request);
    request->after_work_cb(request, rc);
}

int __wrap_uv_queue_work(uv_loop_t *loop, uv_work_t *request, uv_work_cb work,
                         uv_after_work_cb after)
{
    request->loop = loop;
    request->work_cb = work;
    request->after_work_cb = after;
    loop_work_add(loop, run_work, request);
    return 0;
}

int __wrap_uv_cancel(uv_req_t *request)
{
    (void)request;
    return UV_EBUSY;
}

int __wrap_uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *request, uv_getaddrinfo_cb cb,
                          const char *host, const char *port, const struct addrinfo *hints)
{
    (void)loop;
    (void)request;
    (void)cb;
    (void)host;
    (void)port;
    (void)hints;
    return UV_EAI_NONAME;
}
