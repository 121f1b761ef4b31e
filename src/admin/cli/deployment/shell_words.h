/* Splits a text into words by the quoting rules of the POSIX shell. Nothing is expanded: a text for which a shell would
 * do more than remove quotes is refused. Pure. */
#ifndef RAP_ADMIN_CLI_SHELL_WORDS_H
#define RAP_ADMIN_CLI_SHELL_WORDS_H

#include "base/buf.h"
#include "base/err.h"

struct shell_words_options {
    /* The text is one command, so a line break ends it, and its first word must be a program. */
    bool command;
    /* YAML has joined the lines of the text, so line continuations and comments have lost their ends. */
    bool folded;
};

/* Appends each word and a NUL to `out`, which needs room for strlen(text) + 1 bytes. Returns 0, or -ERR_INVALID with
 * the cause. */
int shell_words_split(const char *text, struct shell_words_options options, struct buf *out,
                      struct errmsg *em);

/* Returns the first $NAME or ${NAME in a text, or an empty blob. Without braces, NAME must be in upper case. */
struct blob shell_find_variable(const char *text);

#endif
