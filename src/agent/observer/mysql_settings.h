/* Follows the settings that decide how a MySQL server reads strings.
 *
 * Each result has a status flag for NO_BACKSLASH_ESCAPES. A routine that sets sql_mode can leave that flag wrong, so only a plain SET
 * may change it, and any other change makes the mode unknown for the rest of the connection.
 *
 * The character set is known from the login and from session tracking. A user can turn tracking off, so the character set becomes
 * unknown with each command that could change it, until the server reports it again. */
#ifndef RAP_AGENT_OBSERVER_MYSQL_SETTINGS_H
#define RAP_AGENT_OBSERVER_MYSQL_SETTINGS_H

#include "agent/observer/sql_statement.h"

/* With all zeros, the settings are unknown. The fields are private. */
struct mysql_settings {
    enum sql_backslash backslash;
    bool keeps_ascii;
    bool mode_may_change; /* through an unanswered command */
    bool
        flag_may_change; /* the only unanswered command is a plain SET, and the last flag is current */
    bool flag_is_outdated;       /* an error, which has no flags, was the last answer */
    struct sql_changes prepared; /* of all statements that were prepared */
};

struct mysql_login_settings {
    uint64_t status; /* the flags of the OK message */
    uint8_t server_collation, client_collation;
};
void mysql_settings_init(struct mysql_settings *s, const struct mysql_login_settings *login);
/* For the next command. */
struct sql_syntax mysql_settings_syntax(const struct mysql_settings *s);

/* `is_lone_set`: the command is a plain SET or a reset, and no other command is unanswered. */
void mysql_settings_add_command(struct mysql_settings *s, struct sql_changes changes,
                                bool is_lone_set);
void mysql_settings_add_prepare(struct mysql_settings *s, struct sql_changes changes);
void mysql_settings_add_execute(struct mysql_settings *s);

void mysql_settings_add_status(struct mysql_settings *s, uint64_t flags);
void mysql_settings_add_error(struct mysql_settings *s, uint64_t code);
/* The server has answered all commands. `charset` is the character_set_client that its last message reported, or empty. */
void mysql_settings_settle(struct mysql_settings *s, struct blob charset);

#endif
