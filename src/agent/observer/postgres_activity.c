#include "agent/observer/postgres_activity.h"

#include "base/cursor.h"
#include "base/err.h"
#include "wire/msg.h"

#define PROCESS_ID_MAX (1u << 22) /* Linux's limit; a pooler invents random ids */

#define SAVED_ACTIVITY_FIELDS(X, T)                   \
    X(T, 1, BIN, client_head, POSTGRES_HEAD_BYTES, 0) \
    X(T, 2, U64, client_body_left, 0, 0)              \
    X(T, 3, BIN, server_head, POSTGRES_HEAD_BYTES, 0) \
    X(T, 4, U64, server_body_left, 0, 0)              \
    X(T, 5, BIN, key, POSTGRES_KEY_MAX, 0)            \
    X(T, 6, FLAG, has_started, 0, 0)                  \
    X(T, 7, FLAG, is_uncounted, 0, 0)                 \
    X(T, 8, U64, batches, 0, 0)                       \
    X(T, 9, U64, executions, 0, 0)                    \
    X(T, 10, FLAG, in_batch, 0, 0)                    \
    X(T, 11, FLAG, awaits_answer, 0, 0)
MSG_DECLARE(saved_activity, SAVED_ACTIVITY_FIELDS)
MSG_DEFINE(saved_activity, SAVED_ACTIVITY_FIELDS)

struct message_part {
    uint8_t type;
    struct blob body;
    bool is_last;
};

static struct message_part take_message_part(struct postgres_position *p, struct cursor *in)
{
    while (p->head_len < sizeof p->head) {
        if (in->rest.len == 0) {
            return (struct message_part){.is_last = false};
        }
        p->head[p->head_len++] = *cursor_take(in, 1).data;
        if (p->head_len == sizeof p->head) {
            const uint64_t len = cursor_take_be(&(struct cursor){.rest = blob_of(p->head + 1, 4)},
                                                4);
            p->body_left = len < 4 ? 0 : len - 4;
        }
    }
    const struct blob body = cursor_take(in,
                                         in->rest.len < p->body_left ? in->rest.len : p->body_left);
    p->body_left -= body.len;
    if (p->body_left == 0) {
        p->head_len = 0;
    }
    return (struct message_part){.type = p->head[0], .body = body, .is_last = p->body_left == 0};
}

static bool must_wait(const struct postgres_activity *a, uint8_t type)
{
    if (a->is_uncounted || type == '\0' || strchr("QFPBEX", type) == NULL) {
        return false;
    }
    const bool is_running = a->awaits_answer || (type == 'X' && a->executions > 0);
    return !a->has_started || (is_running && postgres_activity_is_pooled(a));
}

static void count_request(struct postgres_activity *a, uint8_t type)
{
    if (type == 'Q' || type == 'F' || type == 'S') {
        a->batches++;
        a->executions = 0;
        a->in_batch = a->in_batch && type != 'S';
        a->awaits_answer = !a->in_batch; /* after an error, the server skips all up to a Sync */
    } else if (type == 'P' || type == 'B' || type == 'D' || type == 'E' || type == 'C') {
        a->executions += type == 'E';
        a->in_batch = true;
    } else if (type == 'c' || type == 'f') { /* the server has ignored any Sync during COPY */
        a->awaits_answer = false;
    }
}

size_t postgres_activity_from_client(struct postgres_activity *a, struct blob bytes)
{
    struct cursor in = {.rest = bytes};
    while (in.rest.len > 0 && (a->client.head_len > 0 || !must_wait(a, in.rest.data[0]))) {
        const struct message_part m = take_message_part(&a->client, &in);
        if (m.is_last) {
            count_request(a, m.type);
        }
    }
    return bytes.len - in.rest.len;
}

static void count_answer(struct postgres_activity *a, uint8_t type)
{
    a->awaits_answer = a->awaits_answer && type != 'Z';
    if (type == 'Z') {
        a->batches -= a->has_started && a->batches > 0;
        a->has_started = true;
    } else if (type == 'E') { /* the server skips the rest of the batch */
        a->executions = a->batches == 0 ? 0 : a->executions;
        a->has_failed = true;
    } else if (type == 'C' || type == 'I' || type == 's') {
        a->executions -= a->batches == 0 && a->executions > 0;
        a->has_completed_after_failure = a->has_failed;
    }
}

void postgres_activity_from_server(struct postgres_activity *a, struct blob bytes)
{
    for (struct cursor in = {.rest = bytes}; in.rest.len > 0;) {
        const struct message_part m = take_message_part(&a->server, &in);
        const bool is_key = m.type == 'K' && !a->has_started;
        for (size_t i = 0; is_key && i < m.body.len && a->key_len < sizeof a->key; i++) {
            a->key[a->key_len++] = m.body.data[i];
        }
        if (m.is_last) {
            count_answer(a, m.type);
        }
    }
}

bool postgres_activity_is_busy(const struct postgres_activity *a)
{
    return a->batches > 0 || a->executions > 0 || a->is_uncounted;
}

bool postgres_activity_is_at_rest(const struct postgres_activity *a)
{
    return a->has_started && a->client.head_len == 0 && !a->in_batch && !a->awaits_answer &&
           !postgres_activity_is_busy(a);
}

bool postgres_activity_is_pooled(const struct postgres_activity *a)
{
    return postgres_activity_process_id(a) > PROCESS_ID_MAX;
}

uint32_t postgres_activity_process_id(const struct postgres_activity *a)
{
    return (uint32_t)cursor_take_be(&(struct cursor){.rest = blob_of(a->key, a->key_len)}, 4);
}

void postgres_activity_save(const struct postgres_activity *a, struct buf *out)
{
    const struct saved_activity m = {.client_head = blob_of(a->client.head, a->client.head_len),
                                     .client_body_left = a->client.body_left,
                                     .server_head = blob_of(a->server.head, a->server.head_len),
                                     .server_body_left = a->server.body_left,
                                     .key = blob_of(a->key, a->key_len),
                                     .has_started = a->has_started,
                                     .is_uncounted = a->is_uncounted,
                                     .in_batch = a->in_batch,
                                     .awaits_answer = a->awaits_answer,
                                     .batches = a->batches,
                                     .executions = a->executions};
    msg_encode(&saved_activity_desc, &m, out);
}

static size_t restore_bytes(uint8_t *to, struct blob from)
{
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return from.len;
}

int postgres_activity_restore(struct blob saved, struct postgres_activity *ret)
{
    struct saved_activity m;
    if (msg_decode(&saved_activity_desc, MSG_LENIENT, saved, &m) != 0) {
        return -ERR_MALFORMED;
    }
    *ret = (struct postgres_activity){.client.body_left = m.client_body_left,
                                      .server.body_left = m.server_body_left,
                                      .has_started = m.has_started,
                                      .is_uncounted = m.is_uncounted,
                                      .in_batch = m.in_batch,
                                      .awaits_answer = m.awaits_answer,
                                      .batches = m.batches,
                                      .executions = m.executions};
    ret->client.head_len = restore_bytes(ret->client.head, m.client_head);
    ret->server.head_len = restore_bytes(ret->server.head, m.server_head);
    ret->key_len = restore_bytes(ret->key, m.key);
    return 0;
}
