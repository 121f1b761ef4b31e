/* Records exec and attach. The first byte of each WebSocket message is its channel. Input is not recorded. */
#include "agent/observer/kubernetes.h"

#include "base/text.h"
#include "wire/http/websocket.h"
#include "wire/messages/recording_msg.h"

#define OUTPUT_PIECE_BYTES 8192
#define TERMINAL_SIZE_MAX 9999

enum channel { CHANNEL_STDOUT = 1, CHANNEL_STDERR = 2, CHANNEL_RESIZE = 4 };

struct direction {
    struct websocket_reader reader;
    uint8_t channel; /* of the current message */
    bool unreadable;
};

struct partial_character {
    uint8_t bytes[3];
    size_t len;
};

struct kubernetes_terminal {
    struct transcript *transcript;
    struct direction client, server;
    struct partial_character partial[2]; /* of stdout and stderr */
    size_t output_bytes;                 /* so far, if there is no TTY */
    size_t resize_len;
    char resize[64]; /* the beginning of the current message on CHANNEL_RESIZE */
    bool tty, truncated;
};

static void add_text(struct kubernetes_terminal *k, char kind, const char *text)
{
    k->transcript->terminal(k->transcript, kind, blob_str(text));
}

/* Takes the next part of a message from `in`, without the channel's number. Returns false if there is none. */
static bool next_piece(struct direction *d, struct blob *in, struct websocket_piece *ret)
{
    const int rc = d->unreadable ? 0 : websocket_read_piece(&d->reader, in, ret);
    d->unreadable = d->unreadable || rc < 0;
    if (rc == 1 && ret->first && ret->data.len > 0) {
        d->channel = ret->data.data[0];
        ret->data = blob_of(ret->data.data + 1, ret->data.len - 1);
    }
    return rc == 1;
}

/* --- output --- */

/* An event must hold whole characters. Without a TTY, lines end in LF alone, and a player needs CRLF. */
static void add_output(struct kubernetes_terminal *k, struct partial_character *partial,
                       struct blob data)
{
    uint8_t text[OUTPUT_PIECE_BYTES + 1];
    for (size_t at = 0; at < data.len;) {
        size_t len = partial->len;
        memcpy(text, partial->bytes, len);
        for (; at < data.len && len < OUTPUT_PIECE_BYTES; at++) {
            if (data.data[at] == '\n' && !k->tty) {
                text[len++] = '\r';
            }
            text[len++] = data.data[at];
        }
        partial->len = recording_incomplete_tail(blob_of(text, len));
        len -= partial->len;
        memcpy(partial->bytes, text + len, partial->len);
        if (len > 0) {
            k->transcript->terminal(k->transcript, 'o', blob_of(text, len));
        }
    }
}

static void take_output(struct kubernetes_terminal *k, struct blob data)
{
    if (!k->tty) {
        k->truncated = data.len > RECORDER_PIPED_MAX - k->output_bytes;
        data.len = k->truncated ? RECORDER_PIPED_MAX - k->output_bytes : data.len;
        k->output_bytes += data.len;
    }
    add_output(k, &k->partial[k->server.channel == CHANNEL_STDERR], data);
    if (k->truncated) {
        add_text(k, 'o', "\r\n[further output of this command is not recorded]\r\n");
        k->transcript->gap(k->transcript, RECORDING_GAP_OUTPUT_TRUNCATED);
    }
}

void kubernetes_terminal_from_server(struct kubernetes_terminal *k, struct blob bytes)
{
    const bool was_unreadable = k->server.unreadable;
    for (struct websocket_piece p; !k->truncated && next_piece(&k->server, &bytes, &p);) {
        if (k->server.channel == CHANNEL_STDOUT || k->server.channel == CHANNEL_STDERR) {
            take_output(k, p.data);
        }
    }
    if (k->server.unreadable && !was_unreadable) {
        k->transcript->gap(k->transcript, RECORDING_GAP_UNREADABLE);
    }
}

/* --- the size --- */

/* Reads a member of {"width":80,"height":24}. Returns 0 if it is missing or out of range. */
static unsigned long size_member(const char *json, const char *key)
{
    const char *at = strstr(json, key);
    const char *colon = at == NULL ? NULL : strchr(at, ':');
    const unsigned long n = colon == NULL ? 0 : strtoul(colon + 1, NULL, 10);
    return n <= TERMINAL_SIZE_MAX ? n : 0;
}

static void take_size(struct kubernetes_terminal *k, const struct websocket_piece *p)
{
    char size[48];
    for (size_t i = 0; i < p->data.len && k->resize_len < sizeof k->resize - 1; i++) {
        k->resize[k->resize_len++] = text_lower((char)p->data.data[i]);
    }
    if (!p->last) {
        return;
    }
    k->resize[k->resize_len] = '\0';
    k->resize_len = 0;
    const unsigned long columns = size_member(k->resize, "\"width\"");
    const unsigned long rows = size_member(k->resize, "\"height\"");
    if (columns > 0 && rows > 0) {
        (void)snprintf(size, sizeof size, "%lux%lu", columns, rows);
        add_text(k, 'r', size);
    }
}

/* A client whose frames are malformed loses only the sizes in its recording. */
void kubernetes_terminal_from_client(struct kubernetes_terminal *k, struct blob bytes)
{
    for (struct websocket_piece p; k->tty && next_piece(&k->client, &bytes, &p);) {
        if (k->client.channel == CHANNEL_RESIZE) {
            take_size(k, &p);
        }
    }
}

struct kubernetes_terminal *kubernetes_terminal_new(struct transcript *t, struct blob caption,
                                                    bool tty)
{
    struct kubernetes_terminal *k = xcalloc(1, sizeof *k);
    k->transcript = t;
    k->tty = tty;
    websocket_reader_init(&k->client.reader, true);
    websocket_reader_init(&k->server.reader, false);
    t->terminal(t, 'm', caption);
    t->terminal(t, 'o', caption);
    add_text(k, 'o', "\r\n");
    return k;
}
