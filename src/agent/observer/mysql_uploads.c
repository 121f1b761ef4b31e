/* Keeps a client from passing a command to the server within what the observer takes for a file, or for another command.
 *
 * A server that expects a file and finds a wrong sequence number reports an error, and reads its next command from the middle of that
 * packet. The server's request arrives too late to prevent this, so the words of a statement decide whether the client has to wait.
 * They are found without regard to quotes and comments, because the session's settings determine those. */
#include "agent/observer/mysql_impl.h"

static bool last_word_is(const struct mysql_uploads *u, const char *word)
{
    return u->word_len == strlen(word) && memcmp(u->word, word, u->word_len) == 0;
}

/* Some character sets have white space outside ASCII. */
static bool may_delimit_comment(uint8_t previous, uint8_t c)
{
    return c == '#' || c >= 0x7f || (previous == '/' && c == '*') ||
           (previous == '*' && c == '/') || (previous == '-' && c == '-');
}

/* XML is a keyword only directly after LOAD. After a comment in that place, any later XML may be the keyword. */
static void track_load_xml(struct mysql_uploads *u, uint8_t separator)
{
    const bool is_expected = u->has_load_comment || (u->follows_load && u->separator <= ' ');
    u->is_xml = u->is_xml || (is_expected && u->separator != '.' && last_word_is(u, "xml"));
    if (u->word_len > 0) {
        u->follows_load = last_word_is(u, "load");
    }
    if (u->follows_load && may_delimit_comment(u->word_len > 0 ? ' ' : u->separator, separator)) {
        u->has_load_comment = true;
    }
}

/* MariaDB also loads files from dynamic SQL, which a procedure may contain. A block in Oracle mode calls one without CALL. */
static void end_upload_word(struct mysql_uploads *u, uint8_t separator)
{
    if (last_word_is(u, "load") || last_word_is(u, "call") || last_word_is(u, "execute") ||
        last_word_is(u, "prepare") || (u->has_semicolon && last_word_is(u, "end"))) {
        u->may_request = true;
    }
    track_load_xml(u, separator);
    u->has_semicolon = u->has_semicolon || separator == ';';
    u->separator = separator;
    u->word_len = 0;
}

void mysql_uploads_add_sql(struct mysql_uploads *u, struct blob bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        const uint8_t c = bytes.data[i], lower = c | 0x20;
        if (c != '_' && (lower < 'a' || lower > 'z')) {
            end_upload_word(u, c);
        } else if (u->word_len < sizeof u->word) {
            u->word[u->word_len++] = lower;
        }
    }
}

void mysql_uploads_end_command(struct mysql_uploads *u, enum mysql_answer answer, bool executes)
{
    end_upload_word(u, ' ');
    u->was_possible = u->was_possible || u->may_request;
    u->is_possible = executes ? u->was_possible : u->may_request && answer != ANSWER_PREPARED;
}

bool mysql_uploads_may_follow(const struct mysql_observer *o)
{
    return o->uploads.is_possible && o->answers.queue.len > 0 &&
           (o->capabilities & CLIENT_LOCAL_FILES) != 0;
}

void mysql_uploads_begin_command(struct mysql_observer *o)
{
    struct mysql_uploads *u = &o->uploads;
    if (mysql_uploads_may_follow(o) && o->transcript->record == RECORD_MUST) {
        mysql_refuse(o, "the client did not wait for the answer to a statement that could request "
                        "a file, so the connection cannot be recorded: disable LOAD DATA LOCAL or "
                        "pipelining in the client");
    }
    *u = (struct mysql_uploads){.was_possible = u->was_possible};
}

/* MySQL stops reading an XML file at an invalid character, and takes the remaining packets for commands. */
void mysql_uploads_check_request(struct mysql_observer *o)
{
    if (o->uploads.is_xml && o->transcript->record == RECORD_MUST) {
        mysql_refuse(o, "session recording is required, and LOAD XML LOCAL cannot be recorded: use "
                        "LOAD DATA LOCAL");
    }
}
