#include "base/os/terminal.h"

#include <io.h>
#include <uv.h>

#define LINE_MAX_UNITS 4096
#define CTRL_Z 0x1a
#define AGAIN_MS 10
/* A read of the console blocks until Enter, so a few stray keystrokes must not start one. */
#define LONG_LINE_KEYS 8

static HANDLE handle_of(FILE *stream)
{
    return uv_get_osfhandle(fileno(stream));
}

bool os_is_terminal(FILE *stream)
{
    return uv_guess_handle(fileno(stream)) == UV_TTY;
}

bool os_is_foreground_terminal(FILE *in)
{
    return os_is_terminal(in);
}

struct os_terminal_size os_terminal_size(FILE *out)
{
    CONSOLE_SCREEN_BUFFER_INFO info;
    if (!GetConsoleScreenBufferInfo(handle_of(out), &info)) {
        return (struct os_terminal_size){0, 0};
    }
    return (struct os_terminal_size){
        .columns = (unsigned)(info.srWindow.Right - info.srWindow.Left + 1),
        .rows = (unsigned)(info.srWindow.Bottom - info.srWindow.Top + 1)};
}

bool os_terminal_enable_escapes(FILE *out)
{
    DWORD mode;
    return GetConsoleMode(handle_of(out), &mode) &&
           SetConsoleMode(handle_of(out),
                          mode | ENABLE_PROCESSED_OUTPUT | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
}

static HANDLE prompt_console;
static DWORD mode_before_prompt;

/* Runs in a thread of its own. The next handler ends the process. */
static BOOL WINAPI restore_mode(DWORD event)
{
    (void)event;
    (void)SetConsoleMode(prompt_console, mode_before_prompt);
    return FALSE;
}

/* Reads UTF-16, because the console's input code page may lack what the user types. False after Ctrl-C. */
static bool read_console_line(struct buf *ret)
{
    WCHAR units[LINE_MAX_UNITS];
    char text[3 * LINE_MAX_UNITS];
    DWORD count = 0;
    SetLastError(ERROR_SUCCESS);
    const bool ok = ReadConsoleW(prompt_console, units, LINE_MAX_UNITS, &count, NULL);
    const bool interrupted = GetLastError() == ERROR_OPERATION_ABORTED;
    int len = 0;
    while (ok && len < (int)count && units[len] != L'\r' && units[len] != L'\n' &&
           units[len] != CTRL_Z) {
        len++;
    }
    len = WideCharToMultiByte(CP_UTF8, 0, units, len, text, sizeof text, NULL, NULL);
    buf_add(ret, text, (size_t)len);
    explicit_bzero(units, sizeof units);
    explicit_bzero(text, sizeof text);
    return !interrupted;
}

void os_terminal_read_line(FILE *in, FILE *out, const char *prompt, bool hidden, struct buf *ret)
{
    prompt_console = handle_of(in);
    if (!GetConsoleMode(prompt_console, &mode_before_prompt)) {
        return;
    }
    const DWORD mode = (mode_before_prompt & ~(DWORD)ENABLE_ECHO_INPUT) | ENABLE_LINE_INPUT |
                       ENABLE_PROCESSED_INPUT | (hidden ? 0 : ENABLE_ECHO_INPUT);
    bool interrupted = false;
    (void)SetConsoleCtrlHandler(restore_mode, TRUE);
    if (SetConsoleMode(prompt_console, mode)) {
        if (hidden) {
            (void)FlushConsoleInputBuffer(prompt_console);
        }
        fputs(prompt, out);
        fflush(out);
        interrupted = !read_console_line(ret);
    }
    (void)SetConsoleMode(prompt_console, mode_before_prompt);
    (void)SetConsoleCtrlHandler(restore_mode, FALSE);
    fputs(hidden ? "\n" : "", out);
    /* The handlers' thread may start late, and the caller must not continue with an empty line. */
    if (interrupted) {
        ExitProcess(STATUS_CONTROL_C_EXIT);
    }
}

static bool console_has_input(HANDLE console)
{
    INPUT_RECORD events[512];
    DWORD count = 0;
    size_t keys = 0;
    if (!PeekConsoleInputW(console, events, ARRAY_SIZE(events), &count)) {
        return true; /* the device NUL, which is always at its end */
    }
    for (DWORD i = 0; i < count; i++) {
        const KEY_EVENT_RECORD *key = &events[i].Event.KeyEvent;
        if (events[i].EventType == KEY_EVENT && key->bKeyDown && key->uChar.UnicodeChar != 0 &&
            (key->uChar.UnicodeChar == L'\r' || ++keys == LONG_LINE_KEYS)) {
            return true;
        }
    }
    if (count == ARRAY_SIZE(events)) { /* Events of the mouse or window would hide later keys. */
        (void)ReadConsoleInputW(console, events, count, &count);
    }
    return false;
}

static bool has_input(HANDLE handle)
{
    DWORD bytes = 0;
    switch (GetFileType(handle)) {
        case FILE_TYPE_CHAR:
            return console_has_input(handle);
        case FILE_TYPE_PIPE:
            /* After any other error, a read could block. */
            return PeekNamedPipe(handle, NULL, 0, NULL, &bytes, NULL)
                       ? bytes > 0
                       : GetLastError() == ERROR_BROKEN_PIPE;
        default:
            return true;
    }
}

bool os_input_wait(int fd, uint32_t timeout_ms)
{
    const ULONGLONG until_ms = GetTickCount64() + timeout_ms;
    while (!has_input((HANDLE)_get_osfhandle(fd))) {
        if (GetTickCount64() >= until_ms) {
            return false;
        }
        Sleep(AGAIN_MS);
    }
    return true;
}
