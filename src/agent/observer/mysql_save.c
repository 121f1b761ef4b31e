/* Passes the observer of an unrecorded connection to the next process, which needs to follow the answers but not the parameters. */
#include "agent/observer/mysql_impl.h"

#define SAVED_OBSERVER_FIELDS(X, T)                \
    X(T, 1, FLAG, stopped, 0, 0)                   \
    X(T, 2, FIX, header, MYSQL_HEADER_BYTES, MSG_REQUIRED) \
    X(T, 3, U64, header_len, 0, 0)                 \
    X(T, 4, U64, missing, 0, 0)                    \
    X(T, 5, BIN, queue, MYSQL_QUEUE_MAX_BYTES, 0)  \
    X(T, 6, U64, stage, 0, 0)                      \
    X(T, 7, U64, definitions, 0, 0)                \
    X(T, 8, FLAG, has_out_parameters, 0, 0)        \
    X(T, 9, FLAG, client_waits, 0, 0)              \
    X(T, 10, U64, message_len, 0, 0)               \
    X(T, 11, BIN, message_head, MYSQL_ANSWER_HEAD_BYTES, 0) \
    X(T, 12, FLAG, upload_is_xml, 0, 0)            \
    X(T, 13, FLAG, upload_is_possible, 0, 0)       \
    X(T, 14, FLAG, upload_was_possible, 0, 0)
MSG_DECLARE(saved_observer, SAVED_OBSERVER_FIELDS)
MSG_DEFINE(saved_observer, SAVED_OBSERVER_FIELDS)

void mysql_observer_save(const struct mysql_observer *o, struct buf *out)
{
    const struct mysql_answers *a = &o->answers;
    const struct saved_observer m = {
        .stopped = o->stopped,
        .header = blob_of(o->server.header, sizeof o->server.header),
        .header_len = o->server.header_len,
        .missing = o->server.missing,
        .queue = a->queue.len == 0
                     ? blob_str("")
                     : blob_of(a->queue.data + a->queue_at, a->queue.len - a->queue_at),
        .stage = a->stage,
        .definitions = a->definitions,
        .has_out_parameters = a->has_out_parameters,
        .client_waits = a->client_waits,
        .message_len = a->len,
        .message_head = blob_of(a->head, a->len < sizeof a->head ? a->len : sizeof a->head),
        .upload_is_xml = o->uploads.is_xml,
        .upload_is_possible = o->uploads.is_possible,
        .upload_was_possible = o->uploads.was_possible};
    msg_encode(&saved_observer_desc, &m, out);
}

static int restore_queue(struct mysql_observer *o, struct cursor queue)
{
    while (queue.rest.len > 0) {
        const uint64_t answer = cursor_take_le(&queue, 1);
        const struct blob database = cursor_take(&queue, cursor_take_le(&queue, 1));
        if (queue.failed || answer == ANSWER_NONE || answer > ANSWER_PREPARED) {
            return -ERR_MALFORMED;
        }
        mysql_answer_expect(o, (enum mysql_answer)answer, database);
        o->statements.unanswered += answer == ANSWER_PREPARED;
    }
    return 0;
}

int mysql_observer_restore(struct mysql_observer *o, struct blob saved)
{
    struct mysql_answers *a = &o->answers;
    struct saved_observer m;
    if (msg_decode(&saved_observer_desc, MSG_LENIENT, saved, &m) != 0 ||
        m.header_len > MYSQL_HEADER_BYTES || m.stage > STAGE_ROWS ||
        restore_queue(o, (struct cursor){.rest = m.queue}) != 0) {
        return -ERR_MALFORMED;
    }
    o->stopped = m.stopped;
    o->server = (struct mysql_packets){
        .header_len = m.header_len,
        .missing = m.missing,
        .continues = little_endian_value(blob_of(m.header.data, 3)) == MYSQL_PAYLOAD_MAX,
        .sequence = (uint8_t)(m.header.data[3] + 1)};
    memcpy(o->server.header, m.header.data, m.header.len);
    o->uploads = (struct mysql_uploads){.is_xml = m.upload_is_xml,
                                        .is_possible = m.upload_is_possible,
                                        .was_possible = m.upload_was_possible};
    a->stage = (enum mysql_stage)m.stage;
    a->definitions = m.definitions;
    a->has_out_parameters = m.has_out_parameters;
    a->client_waits = m.client_waits;
    mysql_answer_add(o, m.message_head);
    a->len = m.message_len;
    return 0;
}
