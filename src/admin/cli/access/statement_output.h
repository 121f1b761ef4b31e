/* Prints the statements of the API's session.statements, each on one line. The recorded user has chosen their bytes, so every control
 * character and invisible formatting character is written as an escape. */
#ifndef RAP_ADMIN_STATEMENT_OUTPUT_H
#define RAP_ADMIN_STATEMENT_OUTPUT_H

#include "admin/cli/cli_util.h"

struct statement_output {
    struct cli *c;
    bool shows_session; /* the lines are from several sessions */
    uint64_t count;     /* of the lines so far */
};

/* A line is statement_output_begin, any number of parts of its text, and statement_output_end. */
void statement_output_begin(struct statement_output *o, struct blob session, struct blob statement);
void statement_output_text(struct statement_output *o, struct blob part);
void statement_output_end(struct statement_output *o, struct blob statement, bool is_whole);

/* The string under this key of a document; empty if there is none. */
struct blob statement_member(struct blob doc, const char *key);

#endif
