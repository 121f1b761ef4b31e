#include "base/os/process.h"

#include "base/buf.h"
#include "base/os/files.h"
#include "base/os/consumer.h"
#include "base/os/windows/support.h"

#include <errno.h>
#include <objbase.h>
#include <shellapi.h>
#include <uv.h>

#define COMMAND_LINE_MAX 32767
#define PATH_BYTES_MAX 4096

char *os_self_path(void)
{
    char path[PATH_BYTES_MAX];
    size_t len = sizeof path;
    return uv_exepath(path, &len) == 0 ? windows_with_slashes(xstrdup(path)) : NULL;
}

char *os_self_program(void)
{
    return os_self_path();
}

/* libuv and CreateProcess would try the current directory first, which may be a checkout or the folder of downloads. */
char *os_program_path(const char *name)
{
    char path[PATH_BYTES_MAX];
    const char *directories = getenv("PATH");
    if (os_path_name(name) != name) {
        return xstrdup(name);
    }
    const DWORD len = directories == NULL
                          ? 0
                          : SearchPathA(directories, name, ".exe", sizeof path, path, NULL);
    return len > 0 && len < sizeof path ? xstrdup(path) : NULL;
}

static BOOL WINAPI leave_to_child(DWORD event)
{
    return event == CTRL_C_EVENT || event == CTRL_BREAK_EVENT;
}

static void exit_as_child(uv_process_t *child, int64_t status, int signal_number)
{
    (void)child;
    (void)signal_number;
    exit((int)status);
}

/* libuv puts the child into a job, so that it ends when this process is killed. */
void os_exec(char *const argv[])
{
    uv_process_t *child = xmalloc(
        sizeof *child); /* libuv knows the handle even if the call fails */
    uv_stdio_container_t streams[3];
    char *path = os_program_path(argv[0]);
    for (int fd = 0; fd < (int)ARRAY_SIZE(streams); fd++) {
        streams[fd] = (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = fd};
    }
    (void)fflush(NULL);
    consumer_unwatch();
    SetConsoleCtrlHandler(leave_to_child, TRUE);
    const int rv = path == NULL
                       ? UV_ENOENT
                       : uv_spawn(uv_default_loop(), child,
                                  &(uv_process_options_t){.file = path,
                                                          .args = (char **)(uintptr_t)argv,
                                                          .exit_cb = exit_as_child,
                                                          .stdio = streams,
                                                          .stdio_count = ARRAY_SIZE(streams)});
    if (rv == 0) {
        (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    }
    SetConsoleCtrlHandler(leave_to_child, FALSE);
    free(path);
    errno = rv == UV_ENOENT ? ENOENT : rv == UV_EPERM || rv == UV_EACCES ? EACCES : ENOEXEC;
}

/* Windows has no such signal. */
void os_ignore_sigpipe(void)
{
}

/* The C runtime halves the backslashes before a quote, and keeps all others. */
static void add_argument(struct buf *line, const char *argument)
{
    buf_add_str(line, line->len == 0 ? "\"" : " \"");
    for (const char *c = argument;; c++) {
        const size_t backslashes = strspn(c, "\\");
        const char next = c[backslashes];
        buf_add(line, c, backslashes);
        buf_add(line, c, next == '"' || next == '\0' ? backslashes : 0);
        c += backslashes;
        if (next == '\0') {
            break;
        }
        buf_add_str(line, next == '"' ? "\\" : "");
        buf_add(line, c, 1);
    }
    buf_add_str(line, "\"");
}

static BOOL create_detached(const char *program, char *line, STARTUPINFOEXA *start,
                            PROCESS_INFORMATION *ret)
{
    const DWORD flags = DETACHED_PROCESS | CREATE_NEW_PROCESS_GROUP | EXTENDED_STARTUPINFO_PRESENT;
    char root[MAX_PATH]; /* The current directory of a process cannot be removed. */
    /* A terminal or sshd may end its whole job. Some jobs do not let a process leave. */
    return GetSystemDirectoryA(root, sizeof root) > 0 &&
           (CreateProcessA(program, line, NULL, NULL, TRUE, flags | CREATE_BREAKAWAY_FROM_JOB, NULL,
                           root, &start->StartupInfo, ret) ||
            CreateProcessA(program, line, NULL, NULL, TRUE, flags, NULL, root, &start->StartupInfo,
                           ret));
}

/* Not uv_spawn: its child inherits all inheritable handles, so the reader of this command's output would wait for the child. */
HANDLE windows_spawn_detached(char *const args[], int output)
{
    STARTUPINFOEXA start = {.StartupInfo = {.cb = sizeof start, .dwFlags = STARTF_USESTDHANDLES}};
    PROCESS_INFORMATION child = {.hProcess = NULL};
    SIZE_T list_bytes = 0;
    HANDLE inherited = NULL;
    struct buf line;
    char *program = os_self_path();
    buf_init(&line, COMMAND_LINE_MAX);
    for (; *args != NULL; args++) {
        add_argument(&line, *args);
    }
    InitializeProcThreadAttributeList(NULL, 1, 0, &list_bytes);
    start.lpAttributeList = xmalloc(list_bytes);
    CHECK(InitializeProcThreadAttributeList(start.lpAttributeList, 1, 0, &list_bytes));
    bool started = program != NULL && line.err == 0 &&
                   DuplicateHandle(GetCurrentProcess(), (HANDLE)_get_osfhandle(output),
                                   GetCurrentProcess(), &inherited, 0, TRUE, DUPLICATE_SAME_ACCESS);
    start.StartupInfo.hStdOutput = start.StartupInfo.hStdError = inherited;
    started = started &&
              UpdateProcThreadAttribute(start.lpAttributeList, 0, PROC_THREAD_ATTRIBUTE_HANDLE_LIST,
                                        &inherited, sizeof inherited, NULL, NULL) &&
              create_detached(program, (char *)(uintptr_t)buf_cstr(&line), &start, &child);
    const DWORD error = GetLastError();
    if (started) {
        CloseHandle(child.hThread);
    }
    if (inherited != NULL) {
        CloseHandle(inherited);
    }
    DeleteProcThreadAttributeList(start.lpAttributeList);
    free(start.lpAttributeList);
    buf_fini(&line);
    free(program);
    if (!started) {
        (void)windows_fail(error);
    }
    return started ? child.hProcess : NULL;
}

void os_spawn_detached(char *const args[])
{
    const int nowhere = os_open(OS_NULL_DEVICE, O_WRONLY, 0);
    if (nowhere >= 0) {
        HANDLE child = windows_spawn_detached(args, nowhere);
        if (child != NULL) {
            CloseHandle(child);
        }
        (void)close(nowhere);
    }
}

void os_browser_open(const char *url)
{
    if (!os_browser_accepts(url) || getenv("SSH_CONNECTION") != NULL) {
        return;
    }
    wchar_t *wide = windows_wide(url);
    /* The shell may pass the URL to a COM object. */
    const HRESULT com = CoInitializeEx(NULL, COINIT_APARTMENTTHREADED | COINIT_DISABLE_OLE1DDE);
    (void)ShellExecuteW(NULL, L"open", wide, NULL, NULL, SW_SHOWNORMAL);
    if (SUCCEEDED(com)) {
        CoUninitialize();
    }
    free(wide);
}
