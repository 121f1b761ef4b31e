/* Only a write or a query of the pipe's state shows that its other end is closed, and an empty write would look like the end of
 * the output. So the thread queries the state at intervals. */
#include "base/os/consumer.h"

#include "base/clock.h"
#include "base/os/windows/support.h"
#include "base/thread.h"

#include <stdatomic.h>

/* FILE_PIPE_LOCAL_INFORMATION of ntifs.h, which is ten numbers. */
#define PIPE_LOCAL_CLASS 24
#define PIPE_LOCAL_NUMBERS 10
#define PIPE_LOCAL_STATE 8
#define PIPE_STATE_DISCONNECTED 1
#define PIPE_STATE_CLOSING 4

typedef LONG(NTAPI *query_file_function)(HANDLE, void *, void *, ULONG, int);

static _Atomic(HANDLE) consumer_pipe;
static atomic_bool consumer_gone;

static bool consumer_has_closed(HANDLE pipe)
{
    const query_file_function query = (query_file_function)(void (*)(void))GetProcAddress(
        GetModuleHandleW(L"ntdll.dll"), "NtQueryInformationFile");
    ULONG_PTR io_status[2];
    ULONG local[PIPE_LOCAL_NUMBERS];
    if (query == NULL || query(pipe, io_status, local, sizeof local, PIPE_LOCAL_CLASS) != 0) {
        return false;
    }
    const ULONG state = local[PIPE_LOCAL_STATE];
    /* The handle may have been closed and reused during the query. */
    return (state == PIPE_STATE_CLOSING || state == PIPE_STATE_DISCONNECTED) &&
           consumer_pipe == pipe;
}

static void *consumer_thread(void *arg)
{
    (void)arg;
    HANDLE pipe;
    while ((pipe = consumer_pipe) != NULL && !consumer_has_closed(pipe)) {
        clock_pause_ms(CONSUMER_CHECK_MS);
    }
    if (pipe == NULL) {
        return NULL;
    }
    consumer_gone = true;
    clock_pause_ms(CONSUMER_GRACE_MS);
    if (consumer_pipe == NULL) { /* A program has started in the meantime. */
        return NULL;
    }
    _exit(EXIT_FAILURE);
}

void consumer_watch(void)
{
    const HANDLE pipe = GetStdHandle(STD_OUTPUT_HANDLE);
    if (GetFileType(pipe) == FILE_TYPE_PIPE) {
        consumer_pipe = pipe;
        (void)pthread_detach(thread_start(consumer_thread, NULL));
    }
}

void windows_consumer_moved(HANDLE pipe)
{
    if (consumer_pipe != NULL) {
        consumer_pipe = pipe;
    }
}

void consumer_unwatch(void)
{
    consumer_pipe = NULL;
}

bool consumer_is_gone(void)
{
    return consumer_gone;
}
