#include "agent/observer/mysql_guard.h"

#include "agent/observer/mysql.h"
#include "agent/observer/mysql_impl.h"
#include "base/text.h"

#define CHANGE_USER_MAX (32u << 10) /* it must fit into the smallest window of a stream */

/* The command that replaces COM_CHANGE_USER next. The client receives only the answer to the last one. */
enum reset_stage { RESET_NONE, RESET_SESSION, RESET_CHARSET, RESET_DATABASE };

struct mysql_guard {
    struct mysql_observer *observer;
    struct mysql_packets client; /* the observer's copy stops at a gap */
    bool runs_sql;               /* the command that has begun and not ended */
    bool has_gap;                /* the observer has stopped without a refusal */
    char account[MYSQL_NAME_MAX + 1], client_user[MYSQL_NAME_MAX + 1];
    enum reset_stage reset;
    unsigned collation;
    char database[MYSQL_NAME_MAX + 1];
    struct buf packet; /* that the last step returned */
};

static void discard_event(struct transcript *t, enum event_verb verb, struct blob name,
                          struct blob text)
{
    (void)t;
    (void)verb;
    (void)name;
    (void)text;
}

static void discard_gap(struct transcript *t, enum recording_gap gap)
{
    (void)t;
    (void)gap;
}

static struct transcript no_transcript = {
    .record = RECORD_OFF, .event = discard_event, .gap = discard_gap};

struct mysql_guard *mysql_guard_new(const struct mysql_guard_login *login)
{
    struct observer *o = login->observer;
    if (o == NULL) {
        o = mysql_observer_new(&no_transcript, login->capabilities);
    }
    struct mysql_guard *g = xcalloc(1, sizeof *g);
    g->observer = container_of(o, struct mysql_observer, base);
    text_copy(g->account, sizeof g->account, login->account);
    text_copy(g->client_user, sizeof g->client_user, login->client_user);
    buf_init(&g->packet, 2 * MYSQL_NAME_MAX);
    return g;
}

void mysql_guard_free(struct mysql_guard *g)
{
    g->observer->base.free(&g->observer->base);
    buf_fini(&g->packet);
    free(g);
}

const char *mysql_guard_refusal(const struct mysql_guard *g)
{
    return g->observer->base.refusal;
}

bool mysql_guard_is_busy(const struct mysql_guard *g)
{
    return g->observer->answers.queue.len > 0 || g->has_gap;
}

void mysql_guard_stop_recording(struct mysql_guard *g)
{
    g->observer->transcript = &no_transcript;
}

/* --- COM_CHANGE_USER --- */

static struct mysql_guard_step refuse_other_user(struct mysql_guard *g)
{
    static const char why[] =
        "RAP does not let COM_CHANGE_USER switch to another database user: open a new connection";
    mysql_refuse(g->observer, why);
    mysql_put_message(&g->packet, 1, blob_str(MYSQL_ACCESS_DENIED), blob_str(why));
    return (struct mysql_guard_step){.to_client = buf_blob(&g->packet)};
}

static struct mysql_guard_step read_change_user(struct mysql_guard *g, struct blob waiting)
{
    struct cursor packet = {.rest = waiting};
    const size_t len = (size_t)cursor_take_le(&packet, 3);
    cursor_take(&packet, 1);
    struct cursor c = {.rest = cursor_take(&packet, len)};
    if (len > CHANGE_USER_MAX || g->observer->stopped) {
        return refuse_other_user(g);
    }
    if (packet.failed || mysql_guard_is_busy(g)) {
        return (struct mysql_guard_step){.passed = 0};
    }
    cursor_take(&c, 1);
    const struct blob user = cursor_take_text(&c);
    cursor_take(&c, cursor_take_le(&c, 1)); /* the client's password is ignored, as in the login */
    const struct blob database = cursor_take_text(&c);
    if (c.failed || database.len > MYSQL_NAME_MAX ||
        (!blob_equal(user, blob_str(g->account)) && !blob_equal(user, blob_str(g->client_user)))) {
        return refuse_other_user(g);
    }
    text_copy(g->database, sizeof g->database, database);
    g->collation = (unsigned)cursor_take_le(&c, 2); /* optional */
    g->reset = RESET_SESSION;
    return (struct mysql_guard_step){.dropped = MYSQL_HEADER_BYTES + len};
}

/* A server may not know the collation. It then keeps its default, as it does in a login. */
static void put_charset(struct mysql_guard *g)
{
    static const uint8_t head[] = {COM_QUERY, 0, 1}; /* with one empty set of attributes */
    const bool has_attributes = (g->observer->capabilities & CLIENT_QUERY_ATTRIBUTES) != 0;
    char sql[128];
    (void)snprintf(
        sql, sizeof sql,
        "SET character_set_client = %u, character_set_results = %u, collation_connection = %u",
        g->collation, g->collation, g->collation);
    mysql_put_message(&g->packet, 0, blob_of(head, has_attributes ? sizeof head : 1),
                      blob_str(sql));
}

static struct mysql_guard_step continue_reset(struct mysql_guard *g)
{
    struct mysql_observer *o = g->observer;
    if (o->stopped ||
        (g->reset == RESET_CHARSET && !mysql_guard_is_busy(g) && o->answers.head[0] != MYSQL_OK)) {
        mysql_refuse(
            o, "the server cannot reset the connection for COM_CHANGE_USER: open a new connection");
    }
    if (o->stopped || mysql_guard_is_busy(g)) {
        return (struct mysql_guard_step){.passed = 0};
    }
    if (g->reset == RESET_SESSION) {
        mysql_put_command(&g->packet, COM_RESET_CONNECTION, "");
        g->reset = RESET_CHARSET;
    } else if (g->reset == RESET_CHARSET && g->collation != 0) {
        put_charset(g);
        g->reset = RESET_DATABASE;
    } else {
        mysql_put_command(&g->packet, g->database[0] == '\0' ? COM_PING : COM_INIT_DB, g->database);
        g->reset = RESET_NONE;
    }
    o->base.from_client(&o->base, buf_blob(&g->packet));
    return (struct mysql_guard_step){.to_server = buf_blob(&g->packet)};
}

/* --- the boundaries of commands --- */

/* After a gap, the guard cannot tell when the server expects a file. A command could then hide in a packet (mysql_uploads.c). */
static void check_gap(struct mysql_guard *g)
{
    struct mysql_observer *o = g->observer;
    const bool allows_files = (o->capabilities & CLIENT_LOCAL_FILES) != 0;
    if (!o->stopped || o->base.refusal != NULL) {
        return;
    }
    g->has_gap = true;
    if ((allows_files && g->runs_sql) || o->upload != UPLOAD_NONE || mysql_uploads_may_follow(o)) {
        mysql_refuse(o, "RAP cannot distinguish this connection's commands from files: disable "
                        "LOAD DATA LOCAL in the client");
    }
}

/* A server that abandons an XML file reads the next packet as a command, if its sequence number has wrapped to 0. */
static bool hides_command_in_xml(const struct mysql_observer *o, uint8_t sequence, uint8_t first)
{
    return o->uploads.is_xml && sequence == 0 && first < ' ' && first != '\t' && first != '\n' &&
           first != '\r';
}

enum packet_verdict { PACKET_PASSES, PACKET_STAYS, PACKET_CHANGES_USER };

static enum packet_verdict judge_packet(struct mysql_guard *g, struct cursor c)
{
    struct mysql_observer *o = g->observer;
    const bool is_empty = cursor_take_le(&c, 3) == 0;
    const uint8_t sequence = (uint8_t)cursor_take_le(&c, 1);
    const uint8_t first = (uint8_t)cursor_take_le(&c, !is_empty);
    if (c.failed) {
        return PACKET_STAYS;
    }
    if (o->upload != UPLOAD_NONE && !is_empty && hides_command_in_xml(o, sequence, first)) {
        mysql_refuse(o, "the file of LOAD XML LOCAL contains a control character");
        return PACKET_STAYS;
    }
    if (o->upload != UPLOAD_NONE) {
        return PACKET_PASSES;
    }
    const bool is_crowded = !o->stopped && o->answers.queue.len > MYSQL_QUEUE_MAX_BYTES / 2;
    /* The answer shows which types the next parameters have. */
    const bool awaits_types = !o->stopped && o->statements.retyped != NULL &&
                              o->transcript->record != RECORD_OFF;
    if (!g->client.continues && (mysql_uploads_may_follow(o) || is_crowded || awaits_types)) {
        return PACKET_STAYS;
    }
    if (sequence != (g->client.continues ? g->client.sequence : 0)) {
        mysql_refuse(o, "the client sent a MySQL packet out of order");
        return PACKET_STAYS;
    }
    if (g->client.continues) {
        return PACKET_PASSES;
    }
    g->runs_sql = first == COM_QUERY || first == COM_STMT_EXECUTE || first == COM_STMT_BULK_EXECUTE;
    return first == COM_CHANGE_USER ? PACKET_CHANGES_USER : PACKET_PASSES;
}

static void pass_piece(struct mysql_guard *g, struct cursor *in)
{
    const struct blob before = in->rest;
    const struct packet_piece piece = mysql_take_piece(&g->client, in);
    g->observer->base.from_client(&g->observer->base,
                                  blob_of(before.data, before.len - in->rest.len));
    check_gap(g);
    g->runs_sql = g->runs_sql && !piece.ends_message;
}

struct mysql_guard_step mysql_guard_next(struct mysql_guard *g, struct blob waiting)
{
    struct cursor in = {.rest = waiting};
    buf_clear(&g->packet);
    if (g->reset != RESET_NONE) {
        return continue_reset(g);
    }
    while (in.rest.len > 0 && mysql_guard_refusal(g) == NULL) {
        const enum packet_verdict verdict = g->client.header_len > 0 ? PACKET_PASSES
                                                                     : judge_packet(g, in);
        if (verdict == PACKET_CHANGES_USER && in.rest.len == waiting.len) {
            return read_change_user(g, waiting);
        }
        if (verdict != PACKET_PASSES) {
            break;
        }
        pass_piece(g, &in);
    }
    return (struct mysql_guard_step){.passed = waiting.len - in.rest.len};
}

bool mysql_guard_from_server(struct mysql_guard *g, struct blob bytes)
{
    g->observer->base.from_server(&g->observer->base, bytes);
    check_gap(g);
    return g->reset == RESET_NONE;
}

/* --- from one process to the next --- */

#define SAVED_GUARD_FIELDS(X, T)                 \
    X(T, 1, U64, capabilities, 0, 0)             \
    X(T, 2, BIN, account, MYSQL_NAME_MAX, 0)     \
    X(T, 3, BIN, client_user, MYSQL_NAME_MAX, 0) \
    X(T, 4, BIN, observer, MYSQL_SAVED_MAX_BYTES, 0)
MSG_DECLARE(saved_guard, SAVED_GUARD_FIELDS)
MSG_DEFINE(saved_guard, SAVED_GUARD_FIELDS)

int mysql_guard_save(const struct mysql_guard *g, struct buf *out)
{
    if (g->client.header_len > 0 || g->client.continues || g->reset != RESET_NONE ||
        g->observer->upload != UPLOAD_NONE) {
        return -ERR_BUSY;
    }
    AUTO_BUF(observer, MYSQL_SAVED_MAX_BYTES);
    mysql_observer_save(g->observer, &observer);
    const struct saved_guard m = {.capabilities = g->observer->capabilities,
                                  .account = blob_str(g->account),
                                  .client_user = blob_str(g->client_user),
                                  .observer = buf_blob(&observer)};
    msg_encode(&saved_guard_desc, &m, out);
    return out->err;
}

struct mysql_guard *mysql_guard_restore(struct blob saved)
{
    struct saved_guard m;
    if (msg_decode(&saved_guard_desc, MSG_LENIENT, saved, &m) != 0) {
        return NULL;
    }
    struct mysql_guard *g = mysql_guard_new(&(struct mysql_guard_login){
        .capabilities = m.capabilities, .account = m.account, .client_user = m.client_user});
    if (mysql_observer_restore(g->observer, m.observer) != 0) {
        mysql_guard_free(g);
        return NULL;
    }
    g->has_gap = g->observer->stopped;
    return g;
}
