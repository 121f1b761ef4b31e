/* MinGW's printf and the C runtime's fwrite send an unbuffered stream one byte at a time. That is slow on a console, and splits
 * UTF-8 characters. The C runtime has no line buffering, so the linker routes these functions here (--wrap), and each call becomes
 * one write. */
#include "base/os/windows/support.h"

#include <stdarg.h>

size_t real_fwrite(const void *data, size_t size, size_t count, FILE *out) __asm__("__real_fwrite");
int real_vfprintf(FILE *out, const char *format, va_list args) __asm__("__real___mingw_vfprintf");
size_t whole_fwrite(const void *data, size_t size, size_t count,
                    FILE *out) __asm__("__wrap_fwrite");
int whole_fputs(const char *text, FILE *out) __asm__("__wrap_fputs");
int whole_vfprintf(FILE *out, const char *format, va_list args) __asm__("__wrap___mingw_vfprintf")
    __attribute__((format(OS_PRINTF_STYLE, 2, 0)));
int whole_fprintf(FILE *out, const char *format, ...) __asm__("__wrap___mingw_fprintf")
    __attribute__((format(OS_PRINTF_STYLE, 2, 3)));

static bool stdout_is_console;

static bool is_unbuffered(const FILE *out)
{
    return out == stderr || (out == stdout && stdout_is_console);
}

void windows_prepare_output(void)
{
    DWORD mode;
    stdout_is_console = GetConsoleMode(GetStdHandle(STD_OUTPUT_HANDLE), &mode);
    if (stdout_is_console) {
        (void)setvbuf(stdout, NULL, _IONBF, 0);
    }
    /* Otherwise the C runtime may hold back the messages until the exit if they go to a pipe, as in Git Bash. */
    (void)setvbuf(stderr, NULL, _IONBF, 0);
}

size_t whole_fwrite(const void *data, size_t size, size_t count, FILE *out)
{
    if (!is_unbuffered(out) || size == 0) {
        return real_fwrite(data, size, count, out);
    }
    size_t done = 0;
    for (ssize_t n = 1; n > 0 && done < size * count; done += n > 0 ? (size_t)n : 0) {
        n = write(_fileno(out), (const char *)data + done, size * count - done);
    }
    return done / size;
}

int whole_fputs(const char *text, FILE *out)
{
    const size_t len = strlen(text);
    return whole_fwrite(text, 1, len, out) == len ? 0 : EOF;
}

int whole_vfprintf(FILE *out, const char *format, va_list args)
{
    char *text;
    va_list copy;
    va_copy(copy, args);
    /* Not xasprintf: the report of a failed allocation also passes through here. */
    int len = is_unbuffered(out) ? vasprintf(&text, format, copy) : -1;
    va_end(copy);
    if (len < 0) {
        return real_vfprintf(out, format, args);
    }
    len = whole_fwrite(text, 1, (size_t)len, out) == (size_t)len ? len : -1;
    free(text);
    return len;
}

int whole_fprintf(FILE *out, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const int len = whole_vfprintf(out, format, args);
    va_end(args);
    return len;
}
