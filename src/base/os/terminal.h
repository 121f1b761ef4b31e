/* The user's terminal, which on Windows is the console. */
#ifndef RAP_BASE_OS_TERMINAL_H
#define RAP_BASE_OS_TERMINAL_H

#include "base/buf.h"

/* Use this instead of isatty, which on Windows also accepts NUL. */
bool os_is_terminal(FILE *stream);
/* Whether the stream is a terminal that this process can read. A background job would be stopped by the read. */
bool os_is_foreground_terminal(FILE *in);

struct os_terminal_size {
    unsigned columns, rows;
};
/* Both are 0 if the output stream is not a terminal. */
struct os_terminal_size os_terminal_size(FILE *out);

/* Makes the terminal interpret ANSI escape sequences. Returns false if the output stream is not a terminal that can. */
bool os_terminal_enable_escapes(FILE *out);

/* Prints the prompt to `out`, and appends the line that the user types to `ret`, as UTF-8 and without its end. `in` must be a
 * terminal. Ctrl-C ends the program, after it has restored the echo that `hidden` turns off. */
void os_terminal_read_line(FILE *in, FILE *out, const char *prompt, bool hidden, struct buf *ret);

/* Waits until a terminal, pipe or file has input or is at its end, and reads nothing. False: the time has passed.
 * A Windows console shows typed text only during a read, so the start of a long line also counts as input there. */
bool os_input_wait(int fd, uint32_t timeout_ms);

#endif
