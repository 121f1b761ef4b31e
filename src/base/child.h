/* Processes that a loop starts. */
#ifndef RAP_BASE_CHILD_H
#define RAP_BASE_CHILD_H

#include <uv.h>

/* A descriptor of the child that leads to `pipe`. ways: UV_READABLE_PIPE, UV_WRITABLE_PIPE or both, as the child sees it. */
static inline uv_stdio_container_t child_pipe(uv_pipe_t *pipe, unsigned ways)
{
    uv_stdio_container_t stdio = {.flags = UV_CREATE_PIPE, .data.stream = (uv_stream_t *)pipe};
    stdio.flags |= ways;
    return stdio;
}

/* Logs the crash of a child that has no standard error. signum is the argument of the exit callback.
 * Windows has no such function. */
void child_log_crash(const uv_process_t *process, const char *name, int signum);

#endif
