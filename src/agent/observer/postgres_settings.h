/* Follows the settings that decide how a PostgreSQL server reads strings. The server reports each change in a ParameterStatus message
 * before its next ReadyForQuery, and parses the whole of a request before it runs any part. */
#ifndef RAP_AGENT_OBSERVER_POSTGRES_SETTINGS_H
#define RAP_AGENT_OBSERVER_POSTGRES_SETTINGS_H

#include "agent/observer/sql_lexer.h"

/* Begins as all zeros, before the ReadyForQuery of the login. The fields are private. */
struct postgres_settings {
    enum sql_backslash backslash;
    bool client_keeps_ascii, server_keeps_ascii;
    bool in_batch;
    /* A Sync that the server ignores during COPY has no answer. The settings are then unknown for the rest of the connection. */
    uint64_t requests, answers;
};

/* Each takes the type of a message that has ended. `body` is the beginning of a ParameterStatus message. */
void postgres_settings_add_request(struct postgres_settings *s, uint8_t type);
void postgres_settings_add_answer(struct postgres_settings *s, uint8_t type, struct blob body);
/* For the next request. The settings are unknown while an earlier request is unanswered. */
struct sql_syntax postgres_settings_syntax(const struct postgres_settings *s);

#endif
