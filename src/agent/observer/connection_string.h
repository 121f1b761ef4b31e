/* Finds passwords in the value of an SQL string: after password=, as libpq and ODBC write it, and in a URI.
 *
 * If the value begins like a connection string, a password may contain any character. In other text, a password is reported only if it
 * cannot be a statement, because that text may be dynamic SQL or a shell command. */
#ifndef RAP_AGENT_OBSERVER_CONNECTION_STRING_H
#define RAP_AGENT_OBSERVER_CONNECTION_STRING_H

#include "agent/observer/sql_lexer.h"

/* Offsets in the SQL text. The password is absent if `to` is 0. */
struct found_password {
    uint64_t from, to;
    bool could_be_code;
};

/* The fields are private. */
struct connection_string {
    uint8_t form, state, previous;
    uint64_t last_bytes; /* of the current word, in lower case */
    bool is_command, may_spell_code, is_escaped, is_port, has_at_sign;
    size_t len;
    struct found_password password;
};

/* `is_command`: the value is a shell command, whatever it begins with. */
void connection_string_begin(struct connection_string *s, bool is_command);
/* Reads the SQL_CONTENT that the lexer has reported. Returns a password that ends before it. */
struct found_password connection_string_read(struct connection_string *s,
                                             const struct sql_lexer *x);
/* `end` is the offset of the string's closing delimiter. */
struct found_password connection_string_end(struct connection_string *s, uint64_t end);

#endif
