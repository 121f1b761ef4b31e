#include "fuzz/support/web/peer.h"

#include "fuzz/support/seed.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <sys/socket.h>
#include <unistd.h>

#define QUEUE_MAX (2u << 20)
#define TLS_PRIORITY "NORMAL:-GROUP-ALL:+GROUP-X25519"

static struct peer {
    unsigned id;
    int fd;
    bool open, stalled, ended, established;
    struct buf unsent;
    gnutls_session_t tls;
    struct buf records; /* received, but not yet decrypted */
    struct websocket_reader *tunnel;
    peer_check_fn *check;
    struct buf first_request;
} peers[PEER_SLOTS];
static unsigned server_count;

static void consume(struct buf *b, size_t len)
{
    b->len -= len;
    memmove(b->data, b->data + len, b->len);
}

static void put_frame(enum websocket_kind kind, struct blob payload, struct buf *out)
{
    static const uint8_t mask[] = {1, 2, 3, 4};
    uint8_t *room = xmalloc(WEBSOCKET_HEAD_MAX + payload.len);
    uint8_t *body = memcpy(room + WEBSOCKET_HEAD_MAX, payload.data, payload.len);
    const uint8_t *head = websocket_frame(kind, mask, body, payload.len);
    buf_add(out, head, (size_t)(body - head) + payload.len);
    free(room);
}

static void on_plaintext(struct peer *p, struct blob bytes)
{
    struct http1_head head;
    for (size_t at = 0, len; at < bytes.len;
         at += len + 1) { /* An observation cannot contain NUL. */
        len = strnlen((const char *)bytes.data + at, bytes.len - at);
        fuzz_observe("%u< %.*s", p->id, (int)len, (const char *)bytes.data + at);
    }
    if (p->check == NULL) {
        return;
    }
    buf_add(&p->first_request, bytes.data, bytes.len);
    if (http1_read_request(buf_blob(&p->first_request), &head) == 1) {
        p->check(&head);
        p->check = NULL;
    }
}

/* --- TLS --- */

static ssize_t push_records(void *data, const void *bytes, size_t len)
{
    struct peer *p = data;
    if (p->tunnel != NULL) {
        put_frame(WEBSOCKET_BINARY, blob_of(bytes, len), &p->unsent);
    } else {
        buf_add(&p->unsent, bytes, len);
    }
    return (ssize_t)len;
}

static ssize_t pull_records(void *data, void *out, size_t max)
{
    struct peer *p = data;
    const size_t len = max < p->records.len ? max : p->records.len;
    if (len == 0) {
        gnutls_transport_set_errno(p->tls, EAGAIN);
        return -1;
    }
    memcpy(out, p->records.data, len);
    consume(&p->records, len);
    return (ssize_t)len;
}

static void unwrap_records(struct peer *p, struct blob bytes)
{
    struct websocket_piece piece;
    int rc;
    while ((rc = websocket_read_piece(p->tunnel, &bytes, &piece)) == 1) {
        buf_add(&p->records, piece.data.data, piece.data.len);
    }
    p->ended = rc < 0;
}

static void on_ciphertext(struct peer *p, struct blob bytes)
{
    static uint8_t plain[16384];
    ssize_t len;
    if (p->tunnel != NULL) {
        unwrap_records(p, bytes);
    } else {
        buf_add(&p->records, bytes.data, bytes.len);
    }
    if (!p->established) {
        const int rv = gnutls_handshake(p->tls);
        p->established = rv == 0;
        p->ended |= gnutls_error_is_fatal(rv) != 0;
    }
    while (p->established && (len = gnutls_record_recv(p->tls, plain, sizeof plain)) > 0) {
        on_plaintext(p, blob_of(plain, (size_t)len));
    }
}

void peer_start_tls(unsigned id, const char *server_name, bool tunnelled)
{
    static gnutls_certificate_credentials_t credentials;
    struct peer *p = &peers[id];
    if (!p->open || p->tls != NULL) {
        return;
    }
    if (tunnelled) {
        p->tunnel = xmalloc(sizeof *p->tunnel);
        websocket_reader_init(p->tunnel, false);
    }
    CHECK(credentials != NULL || gnutls_certificate_allocate_credentials(&credentials) == 0);
    CHECK(gnutls_init(&p->tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK) == 0);
    CHECK(gnutls_priority_set_direct(p->tls, TLS_PRIORITY, NULL) == 0);
    CHECK(gnutls_credentials_set(p->tls, GNUTLS_CRD_CERTIFICATE, credentials) == 0);
    CHECK(gnutls_server_name_set(p->tls, GNUTLS_NAME_DNS, server_name, strlen(server_name)) == 0);
    gnutls_handshake_set_timeout(p->tls, 0);
    gnutls_transport_set_ptr(p->tls, p);
    gnutls_transport_set_push_function(p->tls, push_records);
    gnutls_transport_set_pull_function(p->tls, pull_records);
    CHECK(gnutls_handshake(p->tls) == GNUTLS_E_AGAIN);
}

/* --- connections --- */

void peer_open(unsigned id, int fd)
{
    peer_close(id);
    peers[id] = (struct peer){.id = id,
                              .fd = fd,
                              .open = fd >= 0,
                              .unsent.max = QUEUE_MAX,
                              .records.max = QUEUE_MAX,
                              .first_request.max = QUEUE_MAX};
    fuzz_observe("%u %s", id, fd >= 0 ? "connected" : "refused");
}

unsigned peer_open_server(int fd, peer_check_fn *check)
{
    const unsigned id = SERVER + server_count++ % (PEER_SLOTS - SERVER);
    peer_open(id, fd);
    peers[id].check = check;
    return id;
}

void peer_send(unsigned id, struct blob bytes)
{
    struct peer *p = &peers[id];
    ssize_t len;
    if (p->open && !p->established) {
        buf_add(&p->unsent, bytes.data, bytes.len);
    }
    while (p->established && bytes.len > 0 &&
           (len = gnutls_record_send(p->tls, bytes.data, bytes.len)) > 0) {
        bytes = blob_of(bytes.data + len, bytes.len - (size_t)len);
    }
}

void peer_send_frame(unsigned id, enum websocket_kind kind, struct blob payload)
{
    AUTO_BUF(frame, QUEUE_MAX);
    put_frame(kind, payload, &frame);
    peer_send(id, buf_blob(&frame));
}

void peer_stall(unsigned id, bool stalled)
{
    peers[id].stalled = stalled;
}

void peer_shut_down(unsigned id)
{
    if (peers[id].open) {
        (void)shutdown(peers[id].fd, SHUT_WR);
    }
}

void peer_close(unsigned id)
{
    struct peer *p = &peers[id];
    if (!p->open) {
        return;
    }
    CHECK(close(p->fd) == 0);
    gnutls_deinit(p->tls);
    free(p->tunnel);
    buf_fini(&p->unsent);
    buf_fini(&p->records);
    buf_fini(&p->first_request);
    *p = (struct peer){.open = false};
}

bool peer_is_open(unsigned id)
{
    return peers[id].open;
}

static bool receive_some(struct peer *p)
{
    static uint8_t bytes[65536];
    const ssize_t len = recv(p->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (len > 0) {
        (p->tls != NULL ? on_ciphertext : on_plaintext)(p, blob_of(bytes, (size_t)len));
    } else if (len == 0 || errno != EAGAIN) {
        p->ended = true;
        fuzz_observe("%u ended", p->id);
    }
    return len > 0;
}

static bool send_some(struct peer *p)
{
    const ssize_t len = send(p->fd, p->unsent.data, p->unsent.len, MSG_DONTWAIT);
    if (len > 0) {
        consume(&p->unsent, (size_t)len);
    }
    return len > 0;
}

bool peers_move(void)
{
    bool moved = false;
    for (struct peer *p = peers; p < peers + PEER_SLOTS; p++) {
        moved |= p->open && !p->stalled && !p->ended && receive_some(p);
        moved |= p->unsent.len > 0 && send_some(p);
    }
    return moved;
}

void peers_reset(void)
{
    for (unsigned id = 0; id < PEER_SLOTS; id++) {
        peer_close(id);
    }
    server_count = 0;
}
