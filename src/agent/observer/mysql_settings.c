#include "agent/observer/mysql_settings.h"

#define SERVER_STATUS_NO_BACKSLASH_ESCAPES 0x0200
#define ER_PARSE_ERROR 1064

static enum sql_backslash backslash_of_flags(uint64_t flags)
{
    return (flags & SERVER_STATUS_NO_BACKSLASH_ESCAPES) != 0 ? BACKSLASH_LITERAL
                                                             : BACKSLASH_ESCAPES;
}

/* The ids are those of big5, sjis, gbk, cp932, gb18030 and filename. */
static bool collation_keeps_ascii(uint8_t id)
{
    static const uint8_t others[] = {1, 84, 13, 88, 28, 87, 95, 96, 248, 249, 250, 17};
    return memchr(others, id, sizeof others) == NULL;
}

/* A server uses its own collation if it does not know the client's, or is configured to ignore it. */
void mysql_settings_init(struct mysql_settings *s, const struct mysql_login_settings *login)
{
    *s = (struct mysql_settings){.backslash = backslash_of_flags(login->status),
                                 .keeps_ascii = collation_keeps_ascii(login->client_collation) &&
                                                collation_keeps_ascii(login->server_collation)};
}

struct sql_syntax mysql_settings_syntax(const struct mysql_settings *s)
{
    return (struct sql_syntax){.dialect = SQL_MYSQL,
                               .backslash = s->mode_may_change ? BACKSLASH_UNKNOWN : s->backslash,
                               .keeps_ascii = s->keeps_ascii};
}

void mysql_settings_add_command(struct mysql_settings *s, struct sql_changes changes,
                                bool is_lone_set)
{
    s->mode_may_change = s->mode_may_change || changes.mode;
    s->flag_may_change = is_lone_set && !s->flag_is_outdated;
    s->keeps_ascii = s->keeps_ascii && !changes.charset;
}

void mysql_settings_add_prepare(struct mysql_settings *s, struct sql_changes changes)
{
    s->prepared.mode = s->prepared.mode || changes.mode;
    s->prepared.charset = s->prepared.charset || changes.charset;
}

void mysql_settings_add_execute(struct mysql_settings *s)
{
    mysql_settings_add_command(s, s->prepared, false);
}

void mysql_settings_add_status(struct mysql_settings *s, uint64_t flags)
{
    const enum sql_backslash reported = backslash_of_flags(flags);
    if (s->backslash != BACKSLASH_UNKNOWN && s->backslash != reported) {
        s->backslash = s->flag_may_change ? reported : BACKSLASH_UNKNOWN;
    }
    s->flag_is_outdated = false;
}

/* A statement that fails may have set the mode already, unless it could not be parsed. */
void mysql_settings_add_error(struct mysql_settings *s, uint64_t code)
{
    if (s->mode_may_change && code != ER_PARSE_ERROR) {
        s->backslash = BACKSLASH_UNKNOWN;
    }
    s->flag_is_outdated = true;
}

void mysql_settings_settle(struct mysql_settings *s, struct blob charset)
{
    s->mode_may_change = s->flag_may_change = false;
    if (charset.len > 0) {
        s->keeps_ascii = sql_charset_keeps_ascii(charset);
    }
}
