/* The help system. page.c lays out the pages of commands and topics, and terminal.c, man.c and markdown.c each render
 * those pages in one format. sections.c, topics.c and examples.c hold the text that is not in the command table. */
#ifndef RAP_ADMIN_CLI_HELP_H
#define RAP_ADMIN_CLI_HELP_H

#include "admin/cli/cli_priv.h"

/* --- content --- */

/* A heading of `rap help all`. Each listed noun belongs to exactly one section. */
#define HELP_SECTION_NOUNS_MAX 17
struct help_section {
    const char *title;
    const char *nouns[HELP_SECTION_NOUNS_MAX + 1]; /* ends with NULL */
};
extern const struct help_section help_sections[]; /* ends with a NULL title */
/* Returns the section's command after `previous`, or its first one if `previous` is NULL. NULL follows the last. */
const struct cli_cmd *help_section_next(const struct help_section *section,
                                        const struct cli_cmd *previous);

struct help_term {
    const char *term, *meaning;
};
enum help_listing {
    HELP_LIST_NOTHING,
    HELP_LIST_NODE_ROLES,
    HELP_LIST_OPTIONS,
    HELP_LIST_INTERNAL_COMMANDS,
};
struct help_topic {
    const char *name; /* the operand of `rap help` */
    const char *title, *summary;
    const char *text; /* An empty line separates paragraphs. */
    const char *terms_label;
    const struct help_term *terms; /* ends with a NULL term; NULL ok */
    enum help_listing listing;     /* follows the terms */
    const char *examples;          /* shell lines; NULL ok */
    const char *manual_page;       /* NULL ok */
};
extern const struct help_topic help_topics[]; /* ends with a NULL name */

struct help_example {
    const char *command; /* such as "grant create" */
    const char *lines;   /* Each is a comment or a command, and ends with a newline. */
};
extern const struct help_example help_examples[]; /* ends with a NULL command */

/* --- layout --- */

/* Each function except `term` starts a new block. Terms follow a label. */
struct help_format {
    void (*section)(FILE *out, const char *title);
    void (*command)(FILE *out, const char *name, const char *usage);
    void (*paragraph)(FILE *out, const char *text);
    void (*label)(FILE *out, const char *text);
    void (*term)(FILE *out, const char *term, const char *meaning);
    void (*code)(FILE *out, const char *lines);
    unsigned
        missing; /* The commands and options of these features are left out (cli_features.h). */
};

/* Returns "NOUN VERB", followed by the operands if requested. The caller frees the result. */
char *help_command_name(const struct cli_cmd *cmd, bool with_operands);
void help_put_global_options(const struct help_format *format, FILE *out);
void help_put_command(const struct help_format *format, FILE *out, const struct cli_cmd *cmd);
void help_put_topic(const struct help_format *format, FILE *out, const struct help_topic *topic);
/* Prints every command, by section, and then every topic. */
void help_put_reference(const struct help_format *format, FILE *out);
/* Prints one paragraph from the current position, which is in column `start`. Lines break at spaces so that they have
 * at most `columns` characters, and continuation lines are indented by `indent`. */
struct help_margins {
    size_t start, indent, columns;
};
void help_put_wrapped(FILE *out, const char *text, struct help_margins margins);

/* --- documents --- */

void help_generate_man(FILE *out);
/* Prints docs/reference/cli.md. */
void help_generate_markdown(FILE *out);

#endif
