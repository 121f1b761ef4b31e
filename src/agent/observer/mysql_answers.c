/* Follows the answers of a MySQL server, which come in the order of the commands.
 *
 *   STAGE_FIRST ── column count ──> STAGE_DEFINITIONS ──> STAGE_METADATA_EOF ──> STAGE_ROWS ── EOF ──> STAGE_FIRST
 *
 * The capabilities decide whether the two stages in the middle exist. An error ends an answer at any stage. */
#include "agent/observer/mysql_impl.h"

#include <inttypes.h>

#define ENTRY_HEADER_BYTES 2
#define PROGRESS_REPORT 0xffff /* in place of an error code */
#define SESSION_TRACK_SYSTEM_VARIABLES 0
#define SESSION_TRACK_SCHEMA 1
#define SQLSTATE_BYTES 5

static bool negotiated(const struct mysql_observer *o, uint64_t capabilities)
{
    return (o->capabilities & capabilities) != 0;
}

/* --- the queue --- */

void mysql_answer_expect(struct mysql_observer *o, enum mysql_answer answer, struct blob database)
{
    struct mysql_answers *a = &o->answers;
    const uint8_t len = database.len > MYSQL_DATABASE_MAX ? 0 : (uint8_t)database.len;
    buf_add(&a->queue, (const uint8_t[]){(uint8_t)answer, len}, ENTRY_HEADER_BYTES);
    buf_add(&a->queue, database.data, len);
    a->client_waits = true;
    o->statements.commands++;
    if (a->queue.err != 0) {
        mysql_lose_framing(o);
    }
}

static enum mysql_answer expected_answer(const struct mysql_answers *a)
{
    return a->queue.len == 0 ? ANSWER_NONE : (enum mysql_answer)a->queue.data[a->queue_at];
}

static struct blob expected_database(const struct mysql_answers *a)
{
    const uint8_t *entry = a->queue.data + a->queue_at;
    return blob_of(entry + ENTRY_HEADER_BYTES, entry[1]);
}

static size_t next_entry_at(const struct mysql_answers *a)
{
    return a->queue_at + ENTRY_HEADER_BYTES + expected_database(a).len;
}

static void begin_result(struct mysql_answers *a)
{
    a->stage = STAGE_FIRST;
    a->rows = 0;
    a->has_out_parameters = false;
}

static void end_answer(struct mysql_observer *o)
{
    struct mysql_answers *a = &o->answers;
    begin_result(a);
    mysql_statements_count_answer(&o->statements, a->head[0] == MYSQL_ERR);
    if (expected_answer(a) != ANSWER_IGNORED && expected_answer(a) != ANSWER_PREPARED) {
        transcript_add(o->transcript, EVENT_READY, blob_str(""), blob_str(""));
    }
    a->queue_at = next_entry_at(a);
    if (2 * a->queue_at >= a->queue.len) {
        a->queue.len -= a->queue_at;
        memmove(a->queue.data, a->queue.data + a->queue_at, a->queue.len);
        a->queue_at = 0;
    }
}

/* --- the end of a result --- */

struct result_status {
    uint64_t affected_rows, flags;
    bool changes_database;
    struct blob database;
    struct blob charset; /* empty if it was not reported */
};

/* The changes may be cut off at MYSQL_ANSWER_HEAD_BYTES. */
static void read_session_changes(struct cursor c, struct result_status *status)
{
    mysql_take_string(&c); /* a message for the user */
    mysql_take_length(&c);
    while (c.rest.len > 0) {
        const uint64_t type = cursor_take_le(&c, 1);
        struct cursor change = {.rest = mysql_take_string(&c)};
        if (type == SESSION_TRACK_SCHEMA && !c.failed) {
            status->changes_database = true;
            status->database = mysql_take_string(&change);
        } else if (type == SESSION_TRACK_SYSTEM_VARIABLES &&
                   blob_equal(mysql_take_string(&change), blob_str("character_set_client"))) {
            status->charset = mysql_take_string(&change);
        }
    }
}

/* Reads an OK or EOF message after its first byte. */
static struct result_status read_status(struct mysql_observer *o, uint8_t first, struct cursor c)
{
    struct result_status status = {.flags = 0};
    if (first == MYSQL_EOF && !negotiated(o, CLIENT_DEPRECATE_EOF)) {
        cursor_take(&c, 2); /* warnings */
        status.flags = cursor_take_le(&c, 2);
    } else {
        status.affected_rows = mysql_take_length(&c);
        mysql_take_length(&c); /* the last insert id */
        status.flags = cursor_take_le(&c, 2);
        cursor_take(&c, 2); /* warnings */
        if (negotiated(o, CLIENT_SESSION_TRACK) &&
            (status.flags & SERVER_SESSION_STATE_CHANGED) != 0) {
            read_session_changes(c, &status);
        }
    }
    if (c.failed) {
        mysql_lose_framing(o);
    }
    mysql_settings_add_status(&o->settings, status.flags);
    return status;
}

/* A stored procedure's own cursors also set the flag, but its results are never the last. */
static bool opened_cursor(const struct mysql_answers *a, struct result_status status)
{
    return expected_answer(a) == ANSWER_CURSOR &&
           (status.flags & (SERVER_STATUS_CURSOR_EXISTS | SERVER_MORE_RESULTS_EXISTS)) ==
               SERVER_STATUS_CURSOR_EXISTS;
}

static void end_result(struct mysql_observer *o, struct result_status status)
{
    struct mysql_answers *a = &o->answers;
    const bool has_rows = a->stage != STAGE_FIRST;
    char count[24] = "";
    if (o->stopped) {
        return;
    }
    if (!has_rows || a->rows > 0 || !opened_cursor(a, status)) {
        (void)snprintf(count, sizeof count, "%" PRIu64, has_rows ? a->rows : status.affected_rows);
    }
    transcript_add(o->transcript, EVENT_RESULT, blob_str(count), blob_str(""));
    if (status.changes_database || expected_database(a).len > 0) {
        transcript_add(o->transcript, EVENT_DATABASE, blob_str(""),
                       status.changes_database ? status.database : expected_database(a));
    }
    /* An OK follows the output parameters of a procedure, although MySQL's EOF does not announce it. */
    const bool continues = (status.flags & SERVER_MORE_RESULTS_EXISTS) != 0 ||
                           a->has_out_parameters;
    if (continues && expected_answer(a) != ANSWER_ROWS) {
        begin_result(a);
        return;
    }
    end_answer(o);
    if (a->queue.len == 0) {
        mysql_settings_settle(&o->settings, status.charset);
    }
}

static void read_metadata_end(struct mysql_observer *o, struct result_status status)
{
    o->answers.stage = STAGE_ROWS;
    o->answers.has_out_parameters = (status.flags & SERVER_PS_OUT_PARAMS) != 0;
    if (opened_cursor(&o->answers, status)) {
        end_result(o, status);
    }
}

static void read_error(struct mysql_observer *o, struct cursor c)
{
    const enum mysql_answer answer = expected_answer(&o->answers);
    const uint64_t code = cursor_take_le(&c, 2);
    const bool has_state = cursor_take_le(&c, 1) == '#' && c.rest.len >= SQLSTATE_BYTES;
    if (answer == ANSWER_PREPARED && o->answers.stage != STAGE_FIRST) {
        mysql_lose_framing(o);
        return;
    }
    if (answer == ANSWER_PREPARED) {
        mysql_statements_reject(&o->statements);
    }
    mysql_settings_add_error(&o->settings, code);
    transcript_add(o->transcript, EVENT_ERROR,
                   has_state ? cursor_take(&c, SQLSTATE_BYTES) : blob_str("HY000"), blob_str(""));
    end_answer(o);
}

/* --- the beginning of a result --- */

static void skip_definitions(struct mysql_observer *o, uint64_t count)
{
    struct mysql_answers *a = &o->answers;
    a->definitions = count;
    if (count > 0) {
        a->stage = STAGE_DEFINITIONS;
    } else if (expected_answer(a) == ANSWER_PREPARED) {
        end_answer(o);
    } else {
        a->stage = negotiated(o, CLIENT_DEPRECATE_EOF) ? STAGE_ROWS : STAGE_METADATA_EOF;
    }
}

static void read_prepared(struct mysql_observer *o, struct cursor c)
{
    const uint64_t first = cursor_take_le(&c, 1);
    const uint64_t id = cursor_take_le(&c, 4);
    const uint64_t columns = cursor_take_le(&c, 2);
    const uint64_t parameters = cursor_take_le(&c, 2);
    char name[16];
    if (c.failed || first != MYSQL_OK) {
        mysql_lose_framing(o);
        return;
    }
    cursor_take(&c, 3); /* a filler and the warnings */
    const bool has_metadata = !negotiated(o, CLIENT_OPTIONAL_RESULTSET_METADATA) ||
                              c.rest.len == 0 || cursor_take_le(&c, 1) != 0;
    const uint64_t eofs = negotiated(o, CLIENT_DEPRECATE_EOF)
                              ? 0
                              : (uint64_t)(columns > 0) + (uint64_t)(parameters > 0);
    (void)snprintf(name, sizeof name, "%" PRIu32, (uint32_t)id);
    transcript_add(o->transcript, EVENT_PREPARED, blob_str(name), blob_str(""));
    mysql_statements_confirm(&o->statements, (uint32_t)id, (size_t)parameters);
    skip_definitions(o, (has_metadata ? columns + parameters : 0) + eofs);
}

static void read_column_count(struct mysql_observer *o, struct cursor c)
{
    const uint64_t columns = mysql_take_length(&c);
    const bool is_optional = negotiated(o, CLIENT_OPTIONAL_RESULTSET_METADATA |
                                               MARIADB_CLIENT_CACHE_METADATA);
    const bool has_metadata = !is_optional || c.rest.len == 0 || cursor_take_le(&c, 1) != 0;
    if (c.failed || c.rest.len > 0) {
        mysql_lose_framing(o);
    } else {
        skip_definitions(o, has_metadata ? columns : 0);
    }
}

/* The server takes whatever follows the command for the file, including bytes that were recorded as commands. */
static void begin_upload(struct mysql_observer *o)
{
    if (!o->answers.client_waits || next_entry_at(&o->answers) != o->answers.queue.len) {
        mysql_lose_framing(o);
        return;
    }
    mysql_uploads_check_request(o);
    o->upload = UPLOAD_REQUESTED;
    o->client.sequence = o->server.sequence;
}

/* --- messages --- */

static void read_result(struct mysql_observer *o, struct blob head, size_t len)
{
    struct mysql_answers *a = &o->answers;
    const struct cursor body = {.rest = blob_of(head.data + 1, head.len - 1)};
    const uint8_t first = head.data[0];
    /* A row can begin with the same byte, but only if its first value fills a packet. */
    const bool is_eof = first == MYSQL_EOF && len < MYSQL_PAYLOAD_MAX;
    switch (a->stage) {
        case STAGE_FIRST:
            if (expected_answer(a) == ANSWER_PREPARED) {
                read_prepared(o, (struct cursor){.rest = head});
            } else if (expected_answer(a) == ANSWER_ROWS) {
                a->stage = STAGE_ROWS;
                read_result(o, head, len);
            } else if (first == MYSQL_OK || is_eof) {
                end_result(o, read_status(o, first, body));
            } else if (first == MYSQL_FILE_REQUEST) {
                begin_upload(o);
            } else {
                read_column_count(o, (struct cursor){.rest = head});
            }
            break;
        case STAGE_DEFINITIONS:
            skip_definitions(o, a->definitions - 1);
            break;
        case STAGE_METADATA_EOF:
            if (is_eof) {
                read_metadata_end(o, read_status(o, first, body));
            } else {
                mysql_lose_framing(o);
            }
            break;
        case STAGE_ROWS:
            if (is_eof) {
                end_result(o, read_status(o, first, body));
            } else {
                a->rows++;
            }
            break;
    }
}

void mysql_answer_add(struct mysql_observer *o, struct blob bytes)
{
    struct mysql_answers *a = &o->answers;
    if (a->len < sizeof a->head && bytes.len > 0) {
        const size_t room = sizeof a->head - a->len;
        memcpy(a->head + a->len, bytes.data, bytes.len < room ? bytes.len : room);
    }
    a->len += a->len < MYSQL_PAYLOAD_MAX ? bytes.len : 0;
}

void mysql_answer_end(struct mysql_observer *o)
{
    struct mysql_answers *a = &o->answers;
    const size_t len = a->len;
    const struct blob head = blob_of(a->head, len < sizeof a->head ? len : sizeof a->head);
    const bool is_error = len >= 3 && head.data[0] == MYSQL_ERR;
    const enum mysql_answer answer = expected_answer(a);
    a->len = 0;
    /* A server also sends an error without a command, before it closes the connection. */
    if (is_error && (answer == ANSWER_NONE ||
                     little_endian_value(blob_of(head.data + 1, 2)) == PROGRESS_REPORT)) {
        return;
    }
    if (len == 0 || answer == ANSWER_NONE || o->upload != UPLOAD_NONE) {
        mysql_lose_framing(o);
    } else if (answer == ANSWER_IGNORED) {
        end_answer(o);
    } else if (is_error) {
        read_error(o, (struct cursor){.rest = blob_of(head.data + 1, head.len - 1)});
    } else {
        read_result(o, head, len);
    }
}
