/* The part of the YAML reader that deals with the source text: it works around the valid input that libyaml rejects,
 * and explains syntax errors. Only cli_yaml_doc.c includes this header. */
#ifndef RAP_ADMIN_CLI_YAML_SYNTAX_H
#define RAP_ADMIN_CLI_YAML_SYNTAX_H

#include "admin/cli/cli_yaml_doc.h"
#include "base/buf.h"

#include <yaml.h>

#define YAML_NO_BREAK_SPACE "\xc2\xa0"

struct yaml_events {
    const struct yaml_file *file;
    struct blob text;
    yaml_parser_t parser;
    size_t depth;
    size_t scalar_line;                /* where the last scalar or document started */
    size_t cursor_chars, cursor_bytes; /* one position in the text, in both units */
};

/* Decodes the bytes of a file into text for yaml_events_init, with the same line numbers. Initializes `ret`, also on
 * failure. */
int yaml_prepare_text(const struct yaml_file *f, struct blob bytes, struct buf *ret);

void yaml_events_init(struct yaml_events *s, const struct yaml_file *f, struct blob text);
void yaml_events_fini(struct yaml_events *s);
/* Refuses syntax errors and deep nesting. On success the caller calls yaml_event_delete. */
int yaml_events_next(struct yaml_events *s, yaml_event_t *ret);
/* Converts a mark, which counts characters, to an offset in bytes. */
size_t yaml_events_offset(struct yaml_events *s, yaml_mark_t mark);

int yaml_refuse_depth(const struct yaml_file *f, size_t line);
int yaml_refuse_no_break_space(const struct yaml_file *f, size_t line);

#endif
