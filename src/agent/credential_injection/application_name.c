#include "agent/credential_injection/application_name.h"

#include "base/cursor.h"

#include <strings.h>

#define ID_DIGITS 12 /* the last group of a UUID, which is random */
#define USER_ROOM (APPLICATION_NAME_MAX - strlen(APPLICATION_NAME_PREFIX " ") - ID_DIGITS)
#define ELLIPSIS "..."
#define ORIGINAL_MAX (APPLICATION_NAME_MESSAGE_MAX - 2 * APPLICATION_NAME_MAX - 8)

void application_name_make(const char *user, const struct uuid *session_id, struct blob client_name,
                           char ret[APPLICATION_NAME_MAX + 1])
{
    char id[UUID_TEXT_MAX];
    const bool is_cut = strlen(user) > USER_ROOM;
    uuid_format(session_id, id);
    (void)snprintf(ret, APPLICATION_NAME_MAX + 1, APPLICATION_NAME_PREFIX "%.*s%s %s",
                   (int)(USER_ROOM - (is_cut ? strlen(ELLIPSIS) : 0)), user, is_cut ? ELLIPSIS : "",
                   id + strlen(id) - ID_DIGITS);
    size_t len = strlen(ret);
    /* A connection pool restores the name that it has read from the server. */
    const bool repeats = client_name.len > 0 && client_name.len >= len &&
                         memcmp(client_name.data, ret, len) == 0 &&
                         (client_name.len == len || client_name.data[len] == ' ');
    size_t at = repeats ? len + 1 : 0;
    if (at < client_name.len && len + 1 < APPLICATION_NAME_MAX) {
        ret[len++] = ' ';
        while (at < client_name.len && len < APPLICATION_NAME_MAX) {
            ret[len++] = (char)client_name.data[at++];
        }
        ret[len] = '\0';
    }
    for (char *c = ret; *c != '\0'; c++) { /* newer servers would escape a byte with four */
        *c = (char)(*c >= ' ' && *c < 0x7f ? *c : '?');
    }
}

/* --- SET application_name --- */

static bool is_sql_blank_at(struct blob text, size_t at)
{
    return at < text.len && (text.data[at] == ' ' || text.data[at] == '\n');
}

/* Removes the token and the blanks after it. With `needs_blank`, there must be one. */
static bool take_sql_token(struct cursor *sql, const char *token, bool needs_blank)
{
    size_t len = strlen(token);
    if (sql->rest.len < len || strncasecmp((const char *)sql->rest.data, token, len) != 0 ||
        (needs_blank && !is_sql_blank_at(sql->rest, len))) {
        return false;
    }
    while (is_sql_blank_at(sql->rest, len)) {
        len++;
    }
    cursor_take(sql, len);
    return true;
}

/* The meaning of a backslash depends on the server's settings and the client's encoding, so a string with one is left alone. */
static bool take_plain_string(struct cursor *sql, struct buf *out)
{
    if (cursor_take_be(sql, 1) != '\'') {
        return false;
    }
    while (take_sql_token(&(struct cursor){.rest = sql->rest}, "''", false) ||
           !take_sql_token(sql, "'", false)) {
        const uint8_t c = (uint8_t)cursor_take_be(sql, 1);
        if (sql->failed || c == '\\') {
            return false;
        }
        cursor_take(sql, c == '\'');
        buf_add(out, &c, 1);
    }
    return true;
}

/* SET [SESSION] application_name {= | TO} 'NAME' [;] */
static bool read_assigned_name(struct blob statement, struct buf *name)
{
    struct cursor sql = {.rest = statement};
    if (!take_sql_token(&sql, "SET", true)) {
        return false;
    }
    (void)take_sql_token(&sql, "SESSION", true);
    const bool has_blank = take_sql_token(&sql, "application_name", true);
    if (!has_blank && !take_sql_token(&sql, "application_name", false)) {
        return false;
    }
    if (!take_sql_token(&sql, "=", false) && !(has_blank && take_sql_token(&sql, "TO", false))) {
        return false;
    }
    if (!take_plain_string(&sql, name)) {
        return false;
    }
    (void)take_sql_token(&sql, ";", false);
    return sql.rest.len == 0;
}

static void put_assignment(const char *name, struct buf *out)
{
    buf_add_str(out, "SET application_name = '");
    for (; *name != '\0'; name++) {
        buf_add(out, "'", *name == '\'');
        buf_add(out, name, 1);
    }
    buf_add_str(out, "'");
}

size_t application_name_rewrite(const char *user, const struct uuid *session_id, struct blob bytes,
                                struct buf *out)
{
    struct cursor in = {.rest = bytes};
    const uint8_t type = (uint8_t)cursor_take_be(&in, 1);
    const uint64_t len = cursor_take_be(&in, 4);
    const struct blob body = cursor_take(&in, len - 4);
    if (in.failed || (type != 'Q' && type != 'P') || len > ORIGINAL_MAX) {
        return 0;
    }
    struct cursor fields = {.rest = body};
    if (type == 'P') {
        cursor_take_text(&fields); /* the name of the prepared statement */
    }
    const size_t statement_at = body.len - fields.rest.len;
    const struct blob statement = cursor_take_text(&fields);
    AUTO_BUF(client_name, ORIGINAL_MAX);
    if (!read_assigned_name(statement, &client_name)) {
        return 0;
    }
    char name[APPLICATION_NAME_MAX + 1];
    AUTO_BUF(changed, APPLICATION_NAME_MESSAGE_MAX);
    application_name_make(user, session_id, buf_blob(&client_name), name);
    buf_add(&changed, body.data, statement_at);
    put_assignment(name, &changed);
    buf_add(&changed, statement.data + statement.len, body.len - statement_at - statement.len);
    const uint32_t changed_len = htobe32((uint32_t)(4 + changed.len));
    buf_add(out, &type, 1);
    buf_add(out, &changed_len, sizeof changed_len);
    buf_add(out, changed.data, changed.len);
    return 1 + (size_t)len;
}
