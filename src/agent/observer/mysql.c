/* Splits both directions of a MySQL connection into messages, and distinguishes the client's commands from the files that it uploads.
 *
 * A server that reads a wrong sequence number loses the packet boundaries, and could then find a command inside a payload. The
 * observer therefore checks each of the client's sequence numbers before the server sees it. */
#include "agent/observer/mysql.h"

#include "agent/observer/mysql_impl.h"

void mysql_lose_framing(struct mysql_observer *o)
{
    if (!o->stopped) {
        o->stopped = true;
        o->transcript->gap(o->transcript, RECORDING_GAP_UNREADABLE);
    }
}

void mysql_refuse(struct mysql_observer *o, const char *why)
{
    o->stopped = true;
    o->base.refusal = why;
}

struct packet_piece mysql_take_piece(struct mysql_packets *p, struct cursor *in)
{
    struct packet_piece piece = {.in_order = true};
    while (p->header_len < MYSQL_HEADER_BYTES) {
        if (in->rest.len == 0) {
            return piece;
        }
        p->header[p->header_len++] = *cursor_take(in, 1).data;
        if (p->header_len == MYSQL_HEADER_BYTES) {
            p->missing = (size_t)little_endian_value(blob_of(p->header, 3));
            p->continues = p->missing == MYSQL_PAYLOAD_MAX;
            piece.in_order = p->header[3] == p->sequence;
            p->sequence = (uint8_t)(p->header[3] + 1);
        }
    }
    piece.payload = cursor_take(in, in->rest.len < p->missing ? in->rest.len : p->missing);
    p->missing -= piece.payload.len;
    if (p->missing == 0) {
        p->header_len = 0;
        piece.ends_message = !p->continues;
    }
    return piece;
}

/* Once a server has begun to read a file, it reads to the end, even after an error. A server that fails earlier takes the first packet
 * for a command if its sequence number has wrapped to 0, and closes the connection otherwise. */
static bool could_be_command(const struct mysql_observer *o, uint8_t first)
{
    return o->upload == UPLOAD_REQUESTED && o->client.header[3] == 0 &&
           (first <= ' ' || first >= 0xfa);
}

/* An empty message ends the file. */
static void read_upload(struct mysql_observer *o, struct packet_piece piece)
{
    if (piece.payload.len > 0) {
        if (could_be_command(o, piece.payload.data[0])) {
            mysql_lose_framing(o);
        }
        o->upload = UPLOAD_RUNNING;
        o->upload_has_data = true;
    }
    if (piece.ends_message && !o->upload_has_data) {
        o->upload = UPLOAD_NONE;
        o->client.sequence = 0;
    } else if (piece.ends_message) {
        o->upload_has_data = false;
    }
}

static void read_command(struct mysql_observer *o, struct packet_piece piece)
{
    o->answers.client_waits = false;
    if (piece.payload.len > 0) {
        mysql_command_add(o, piece.payload);
    }
    if (piece.ends_message && !o->stopped) {
        o->client.sequence = 0;
        mysql_command_end(o);
    }
}

static size_t on_mysql_client(struct observer *base, struct blob bytes)
{
    struct mysql_observer *o = container_of(base, struct mysql_observer, base);
    for (struct cursor in = {.rest = bytes}; in.rest.len > 0 && !o->stopped;) {
        const struct packet_piece piece = mysql_take_piece(&o->client, &in);
        if (!piece.in_order) {
            mysql_lose_framing(o);
        } else if (o->upload != UPLOAD_NONE) {
            read_upload(o, piece);
        } else {
            read_command(o, piece);
        }
    }
    return bytes.len;
}

static void on_mysql_server(struct observer *base, struct blob bytes)
{
    struct mysql_observer *o = container_of(base, struct mysql_observer, base);
    for (struct cursor in = {.rest = bytes}; in.rest.len > 0 && !o->stopped;) {
        const struct packet_piece piece = mysql_take_piece(&o->server, &in);
        mysql_answer_add(o, piece.payload);
        if (piece.ends_message) {
            mysql_answer_end(o);
        }
    }
}

static void free_mysql_observer(struct observer *base)
{
    struct mysql_observer *o = container_of(base, struct mysql_observer, base);
    mysql_statements_clear(&o->statements);
    mysql_bindings_fini(&o->parameters.bindings);
    parameter_value_clear(&o->parameters.field);
    parameter_value_clear(&o->command.undecoded);
    buf_fini(&o->parameters.nulls);
    buf_fini(&o->parameters.types);
    buf_fini(&o->answers.queue);
    sql_text_fini(&o->text);
    explicit_bzero(o, sizeof *o); /* statements may contain passwords */
    free(o);
}

struct observer *mysql_observer_new(struct transcript *transcript, uint64_t capabilities)
{
    struct mysql_observer *o = xcalloc(1, sizeof *o);
    o->base = (struct observer){.from_client = on_mysql_client,
                                .from_server = on_mysql_server,
                                .free = free_mysql_observer};
    o->transcript = transcript;
    o->capabilities = capabilities;
    buf_init(&o->parameters.nulls, UINT16_MAX);
    buf_init(&o->parameters.types, 2 * (size_t)UINT16_MAX);
    buf_init(&o->answers.queue, MYSQL_QUEUE_MAX_BYTES);
    return &o->base;
}

void mysql_observer_begin_settings(struct observer *base, const struct mysql_login_settings *login)
{
    mysql_settings_init(&container_of(base, struct mysql_observer, base)->settings, login);
}
