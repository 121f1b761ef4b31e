/* Finds the passwords in SQL text.
 *
 * A password is the string that follows a word that ends in PASSWORD, or MySQL's IDENTIFIED ... BY, or a part of a connection string.
 * The values of other strings are read as SQL too, because DO and EXECUTE take statements in that form.
 *
 * A user must not be able to hide a statement by making it look like a password. A password is therefore not reported if it is longer
 * than SQL_PASSWORD_MAX, or if it could be code and the server may read the quotes differently. */
#ifndef RAP_AGENT_OBSERVER_SQL_PASSWORDS_H
#define RAP_AGENT_OBSERVER_SQL_PASSWORDS_H

#include "agent/observer/connection_string.h"
#include "agent/observer/sql_lexer.h"

#define SQL_PASSWORD_MAX 1024
#define SQL_NESTING_MAX 4

/* The text itself, or the value of a string in the previous level. The fields are private. */
struct password_level {
    uint8_t expects, string;
    bool has_word, in_login_clause, in_do, after_as, after_program;
    struct found_password password; /* the current string or word */
    struct connection_string connection;
    struct sql_lexer value; /* reads the current string for the next level */
};

struct sql_passwords {
    /* Receives each password, at most a few tokens after its end. The ranges may overlap. */
    void (*hide)(struct sql_passwords *p, uint64_t from, uint64_t to);
    uint64_t next_at; /* private, as the rest */
    struct password_level levels[SQL_NESTING_MAX];
};

void sql_passwords_begin(struct sql_passwords *p,
                         void (*hide)(struct sql_passwords *p, uint64_t from, uint64_t to));
/* These two take the results of the lexer's functions. The caller may skip SQL_CONTENT that it does not record. */
void sql_passwords_end_token(struct sql_passwords *p, const struct sql_lexer *x,
                             enum sql_token token, uint64_t at);
void sql_passwords_read(struct sql_passwords *p, const struct sql_lexer *x, enum sql_role role,
                        uint8_t c, uint64_t at);
/* Reports a password whose closing quote the user forgot. */
void sql_passwords_end(struct sql_passwords *p, const struct sql_lexer *x, uint64_t at);

#endif
