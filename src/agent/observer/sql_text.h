/* Copies SQL text of any length into a transcript in constant memory. It replaces passwords with ***, and keeps only the beginning, the
 * length and the hash of bulk data.
 *
 *   bytes ──> sql_lexer ──┬──> sql_passwords ─────────────┐  offsets
 *     │                   └──> sql_statement ──> sql_bulk ─┤
 *     └──────────────────────> the last bytes <────────────┘ ──> transcript */
#ifndef RAP_AGENT_OBSERVER_SQL_TEXT_H
#define RAP_AGENT_OBSERVER_SQL_TEXT_H

#include "agent/observer/observer.h"
#include "agent/observer/sql_bulk.h"
#include "agent/observer/sql_passwords.h"

#define SQL_BULK_KEPT 256 /* bytes at the beginning of bulk data that are recorded */
#define SQL_WINDOW_BYTES 3072

/* Begins as all zeros. The fields are private. */
struct sql_text {
    struct transcript *transcript;
    struct sql_lexer lexer;
    struct sql_statement statement;
    struct sql_passwords passwords;
    struct sql_bulk bulk;
    struct pki_hasher *hasher; /* of the bulk data that is being omitted, or NULL */
    uint64_t window_at, done,
        end; /* offsets: of the window, of its unwritten bytes, and after it */
    uint8_t window[SQL_WINDOW_BYTES];
    bool is_hidden[SQL_WINDOW_BYTES];
    bool wrote_mask, wrote_part;
    size_t part_len;
    uint8_t part[EVENT_TEXT_MAX];
};

void sql_text_begin(struct sql_text *t, struct transcript *transcript, struct sql_syntax syntax);
void sql_text_add(struct sql_text *t, struct blob bytes);
/* Adds the event whose text has been read. */
void sql_text_end(struct sql_text *t, enum event_verb verb, struct blob name);
/* Frees the memory of a text that has not ended. */
void sql_text_fini(struct sql_text *t);

/* These describe the text that has ended. */

/* The number of question marks outside strings and comments. SIZE_MAX: the server may count differently. */
size_t sql_text_placeholders(const struct sql_text *t);
struct sql_changes sql_text_changes(const struct sql_text *t);
/* Whether it is a single SET statement that runs no other code. */
bool sql_text_is_plain_set(const struct sql_text *t);

#endif
