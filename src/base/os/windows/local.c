/* Any user can create a pipe of any name, so a fixed name could be taken or imitated. The pipe's name therefore has a random
 * part, and the server writes it into a private file at the socket's path, together with the identity of its process. */
#include "base/os/local.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/os/files.h"
#include "base/os/windows/support.h"
#include "base/rng.h"

#include <aclapi.h>
#include <errno.h>
#include <unistd.h>

#define PIPE_NAME_MAX 64
#define WAITING_INSTANCES 32 /* as the backlog of a socket */
#define START_MS 30000
#define STOP_MS 5000
#define RETRY_MS 5

struct published {
    uint64_t pid;
    uint64_t created; /* distinguishes a later process with the same number */
    uint64_t nonce;
};

static void pipe_name(const struct published *server, char out[PIPE_NAME_MAX])
{
    (void)snprintf(out, PIPE_NAME_MAX, "\\\\.\\pipe\\rap-%016llx", server->nonce);
}

static uint64_t creation_time(HANDLE process)
{
    FILETIME created, unused[3];
    return GetProcessTimes(process, &created, &unused[0], &unused[1], &unused[2])
               ? (uint64_t)created.dwHighDateTime << 32 | created.dwLowDateTime
               : 0;
}

/* Returns the process that wrote the file if it still runs. Otherwise returns NULL and sets errno. */
static HANDLE open_server(const char *path, DWORD rights, struct published *ret)
{
    const int fd = os_open(path, O_RDONLY, 0);
    if (fd < 0) {
        return NULL;
    }
    const bool whole = read(fd, ret, sizeof *ret) == sizeof *ret;
    (void)close(fd);
    HANDLE process = whole ? OpenProcess(rights | PROCESS_QUERY_LIMITED_INFORMATION | SYNCHRONIZE,
                                         FALSE, (DWORD)ret->pid)
                           : NULL;
    if (process != NULL && (creation_time(process) != ret->created ||
                            WaitForSingleObject(process, 0) != WAIT_TIMEOUT)) {
        CloseHandle(process);
        process = NULL;
    }
    errno = ECONNREFUSED;
    return process;
}

static HANDLE open_pipe(const char *name, uint32_t timeout_ms)
{
    const uint64_t end_ms = clock_mono_ms() + timeout_ms;
    for (;;) {
        /* The flags keep the server from acting as this user. */
        HANDLE pipe = CreateFileA(
            name, GENERIC_READ | GENERIC_WRITE, 0, NULL, OPEN_EXISTING,
            FILE_FLAG_OVERLAPPED | SECURITY_SQOS_PRESENT | SECURITY_IDENTIFICATION, NULL);
        const DWORD error = GetLastError();
        const uint64_t now_ms = clock_mono_ms();
        if (pipe != INVALID_HANDLE_VALUE) {
            return pipe;
        }
        if (error != ERROR_PIPE_BUSY || now_ms >= end_ms) {
            (void)windows_fail(error == ERROR_PIPE_BUSY        ? WSAEWOULDBLOCK
                               : error == ERROR_FILE_NOT_FOUND ? WSAECONNREFUSED
                                                               : error);
            return NULL;
        }
        WaitNamedPipeA(name, (DWORD)(end_ms - now_ms));
    }
}

int os_local_open(const char *path, uint32_t timeout_ms)
{
    char name[PIPE_NAME_MAX];
    struct published server;
    ULONG pid;
    HANDLE process = open_server(path, 0, &server); /* The open handle reserves the number. */
    if (process == NULL) {
        return -1;
    }
    pipe_name(&server, name);
    HANDLE pipe = open_pipe(name, timeout_ms);
    int fd = -1;
    if (pipe != NULL) {
        const bool genuine = GetNamedPipeServerProcessId(pipe, &pid) && pid == server.pid &&
                             os_process_is_own_user(pid);
        fd = genuine ? _open_osfhandle((intptr_t)pipe, _O_NOINHERIT)
                     : windows_fail(ERROR_ACCESS_DENIED);
        if (fd < 0) {
            CloseHandle(pipe);
        }
    }
    CloseHandle(process);
    return fd;
}

ssize_t os_local_transfer(int fd, void *data, size_t len, bool out, uint32_t timeout_ms)
{
    HANDLE pipe = (HANDLE)_get_osfhandle(fd);
    OVERLAPPED request = {.hEvent = CreateEventA(NULL, TRUE, FALSE, NULL)};
    const DWORD most = len < INT_MAX ? (DWORD)len : INT_MAX;
    DWORD done = 0;
    CHECK(request.hEvent != NULL);
    bool moved = (out ? WriteFile(pipe, data, most, NULL, &request)
                      : ReadFile(pipe, data, most, NULL, &request)) ||
                 GetLastError() == ERROR_IO_PENDING;
    if (moved && WaitForSingleObject(request.hEvent, timeout_ms) != WAIT_OBJECT_0) {
        CancelIoEx(pipe, &request);
    }
    moved = moved && GetOverlappedResult(pipe, &request, &done, TRUE);
    const DWORD error = GetLastError();
    CloseHandle(request.hEvent);
    return moved ? (ssize_t)done
                 : windows_fail(error == ERROR_OPERATION_ABORTED ? WSAEWOULDBLOCK : error);
}

int os_local_connect(uv_pipe_t *pipe, const char *path, uint32_t timeout_ms)
{
    const int fd = os_local_open(path, timeout_ms);
    if (fd < 0) {
        return errno == ENOENT   ? UV_ENOENT
               : errno == EACCES ? UV_EACCES
               : errno == EAGAIN ? UV_EAGAIN
                                 : UV_ECONNREFUSED;
    }
    const int rv = uv_pipe_open(pipe, fd);
    if (rv != 0 || fd <= STDERR_FILENO) { /* libuv copies a descriptor with such a number */
        (void)close(fd);
    }
    return rv;
}

/* libuv creates the pipe with the default list, which lets other users read. All instances of a pipe share one list. */
static int restrict_pipe(uv_pipe_t *pipe)
{
    uv_os_fd_t handle;
    const int rv = uv_fileno((uv_handle_t *)pipe, &handle);
    return rv != 0 || SetKernelObjectSecurity(handle, DACL_SECURITY_INFORMATION,
                                              windows_private(PRIVATE_PIPE)->lpSecurityDescriptor)
               ? rv
               : uv_translate_sys_error((int)GetLastError());
}

int os_local_adopt_listener(uv_pipe_t *pipe, const char *path)
{
    char name[PIPE_NAME_MAX];
    const struct published own = {.pid = GetCurrentProcessId(),
                                  .created = creation_time(GetCurrentProcess()),
                                  .nonce = rng_u64()};
    pipe_name(&own, name);
    uv_pipe_pending_instances(pipe, WAITING_INSTANCES);
    int rv = uv_pipe_bind(pipe, name);
    rv = rv != 0 ? rv : restrict_pipe(pipe);
    if (rv == 0 && file_write_atomic(path, blob_of(&own, sizeof own), 0600, NULL) != 0) {
        rv = UV_EIO;
    }
    return rv;
}

uid_t os_local_peer_user(const uv_pipe_t *pipe)
{
    uv_os_fd_t handle;
    ULONG pid;
    return uv_fileno((const uv_handle_t *)pipe, &handle) == 0 &&
                   GetNamedPipeClientProcessId(handle, &pid) && os_process_is_own_user(pid)
               ? geteuid()
               : OS_OTHER_USER;
}

/* Wine lacks the function, and has no remote clients. */
bool os_local_peer_is_remote(const uv_pipe_t *pipe)
{
    typedef BOOL(WINAPI * name_query)(HANDLE, WCHAR *, ULONG);
    const name_query query = (name_query)(void (*)(void))GetProcAddress(
        GetModuleHandleA("kernel32.dll"), "GetNamedPipeClientComputerNameW");
    WCHAR name[256];
    uv_os_fd_t handle;
    return query != NULL && uv_fileno((const uv_handle_t *)pipe, &handle) == 0 &&
           (query(handle, name, sizeof name) || GetLastError() != ERROR_PIPE_LOCAL);
}

static int wait_until_published(HANDLE process, const char *path)
{
    const uint64_t began_ms = clock_mono_ms();
    while (!file_exists(path)) {
        if (WaitForSingleObject(process, RETRY_MS) != WAIT_TIMEOUT) {
            return 0; /* As on other systems, the caller's connection fails, and the log says why. */
        }
        if (clock_mono_ms() - began_ms > START_MS) {
            TerminateProcess(process, 1);
            return windows_fail(WSAETIMEDOUT);
        }
    }
    return 0;
}

int os_server_start(const struct os_server *s, int log, int record, const char *note)
{
    char *args[] = {"rap", (char *)(uintptr_t)s->command, (char *)(uintptr_t)s->dir, NULL};
    if (unlink(s->socket) != 0 && errno != ENOENT) {
        return -1;
    }
    HANDLE process = windows_spawn_detached(args, log);
    if (process == NULL) {
        return -1;
    }
    char *text = xasprintf("%lu %s", GetProcessId(process), note);
    (void)write(record, text,
                strlen(text)); /* Without the record, the next command replaces the server. */
    free(text);
    const int rv = wait_until_published(process, s->socket);
    CloseHandle(process);
    return rv;
}

bool os_server_is_running(const struct os_server *s, int64_t pid)
{
    struct published server;
    HANDLE process = open_server(s->socket, 0, &server);
    (void)pid;
    if (process != NULL) {
        CloseHandle(process);
    }
    return process != NULL;
}

/* Windows has no SIGTERM. The node's files survive a kill, and its sessions continue with the next node. */
void os_server_stop(const struct os_server *s, int64_t pid)
{
    struct published server;
    HANDLE process = open_server(s->socket, PROCESS_TERMINATE, &server);
    (void)pid;
    if (process != NULL) {
        if (TerminateProcess(process, 0)) {
            WaitForSingleObject(process, STOP_MS); /* Its files cannot be removed until then. */
        }
        CloseHandle(process);
    }
}
