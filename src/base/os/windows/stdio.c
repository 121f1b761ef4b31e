#include "base/os/stdio.h"

#include "base/os/consumer.h"
#include "base/os/socket.h"
#include "base/os/windows/support.h"

#include <fcntl.h>
#include <io.h>
#include <stdatomic.h>

#define CHUNK_BYTES (256u << 10)
#define INHERITED_HANDLES_MAX 1024

struct pump {
    HANDLE file;
    bool is_pipe; /* or a socket */
    HANDLE event;
    int socket;
    uv_tcp_t near_end;
    uv_thread_t thread;
    char chunk[CHUNK_BYTES];
};

static struct pump input, output;
static atomic_bool hangup_is_delayed;

/* OpenSSH passes overlapped pipes, which need an OVERLAPPED; other pipes accept one. For a file, it would set the position. The
 * low bit of the event keeps the result from a completion port of the parent. Returns the number of bytes, or -1. */
static int64_t transfer(struct pump *p, char *data, DWORD len)
{
    DWORD done = 0;
    OVERLAPPED pending = {.hEvent = (HANDLE)((uintptr_t)p->event | 1)};
    OVERLAPPED *with = p->is_pipe ? &pending : NULL;
    BOOL ok = p == &input ? ReadFile(p->file, data, len, &done, with)
                          : WriteFile(p->file, data, len, &done, with);
    if (!ok && with != NULL && GetLastError() == ERROR_IO_PENDING) {
        (void)WaitForSingleObject(p->event, INFINITE);
        ok = GetOverlappedResult(p->file, with, &done, FALSE);
    }
    return ok || GetLastError() == ERROR_MORE_DATA ? (int64_t)done : -1;
}

static void pump_input(void *arg)
{
    struct pump *p = arg;
    int64_t n;
    /* A pipe ends with an error. It yields zero bytes for each empty write. */
    while ((n = transfer(p, p->chunk, CHUNK_BYTES)) > 0 ||
           (n == 0 && GetNamedPipeInfo(p->file, NULL, NULL, NULL, NULL))) {
        if (n > 0 && os_send(p->socket, p->chunk, (size_t)n) != n) {
            break;
        }
    }
    (void)CloseHandle(p->file);
    os_socket_close(p->socket);
}

static bool write_chunk(struct pump *p, DWORD len)
{
    for (DWORD done = 0; done < len;) {
        const int64_t n = transfer(p, p->chunk + done, len - done);
        if (n <= 0) {
            return false;
        }
        done += (DWORD)n;
    }
    return true;
}

/* Windows' ssh lets its ProxyCommand inherit a second handle of the pipe, which would hold back the end of file. Handles are
 * small multiples of four. */
static void close_inherited_copies(HANDLE pipe)
{
    typedef BOOL(WINAPI * compare_handles)(HANDLE, HANDLE);
    const compare_handles are_same = (compare_handles)(void (*)(void))GetProcAddress(
        GetModuleHandleW(L"kernelbase.dll"), "CompareObjectHandles");
    if (are_same == NULL || are_same(pipe, GetStdHandle(STD_ERROR_HANDLE))) {
        return;
    }
    for (uintptr_t i = 1; i <= INHERITED_HANDLES_MAX; i++) {
        const HANDLE other = (HANDLE)(4 * i);
        if (other != pipe && are_same(pipe, other)) {
            (void)CloseHandle(other);
        }
    }
}

static void pump_output(void *arg)
{
    struct pump *p = arg;
    ssize_t n;
    while ((n = os_recv(p->socket, p->chunk, CHUNK_BYTES)) > 0 && write_chunk(p, (DWORD)n)) {
    }
    os_socket_close(p->socket);
    if (hangup_is_delayed) { /* ssh terminates the process without a signal */
        return;
    }
    consumer_unwatch();
    if (p->is_pipe) {
        close_inherited_copies(p->file);
    }
    (void)CloseHandle(p->file);
}

/* The pump takes the handle away from the C library, because only its last close ends a pipe. */
static int start_pump(struct pump *p, uv_loop_t *loop, int fd, uv_thread_cb run)
{
    int pair[2];
    const HANDLE self = GetCurrentProcess();
    p->event = CreateEventW(NULL, TRUE, FALSE, NULL);
    if (p->event == NULL || !DuplicateHandle(self, (HANDLE)_get_osfhandle(fd), self, &p->file, 0,
                                             FALSE, DUPLICATE_SAME_ACCESS)) {
        return uv_translate_sys_error((int)GetLastError());
    }
    p->is_pipe = GetFileType(p->file) == FILE_TYPE_PIPE;
    if (p == &output) {
        windows_consumer_moved(p->file);
    }
    const int null_device = _open(OS_NULL_DEVICE, O_RDWR | O_BINARY | O_CLOEXEC);
    if (null_device < 0 || _dup2(null_device, fd) != 0 || _close(null_device) != 0 ||
        os_socket_pair(pair) != 0) {
        return UV_EMFILE;
    }
    p->socket = pair[1];
    int rv = uv_tcp_init(loop, &p->near_end);
    rv = rv != 0 ? rv : uv_tcp_open(&p->near_end, (uv_os_sock_t)pair[0]);
    return rv != 0 ? rv : uv_thread_create(&p->thread, run, p);
}

int stdio_open(uv_loop_t *loop, bool ends_input, uv_stream_t **ret_in, uv_stream_t **ret_out)
{
    (void)ends_input;
    int rv = start_pump(&input, loop, _fileno(stdin), pump_input);
    rv = rv != 0 ? rv : start_pump(&output, loop, _fileno(stdout), pump_output);
    if (rv == 0) {
        *ret_in = (uv_stream_t *)&input.near_end;
        *ret_out = (uv_stream_t *)&output.near_end;
    }
    return rv;
}

void stdio_discard_input(void)
{
}

void stdio_finish(void)
{
    (void)uv_thread_join(&output.thread);
}

void stdio_delay_hangup(bool delay)
{
    hangup_is_delayed = delay;
}
