#include "client/tls/tls_server.h"

#include "base/cursor.h"

#include <errno.h>
#include <gnutls/gnutls.h>

#define PRIORITIES                                                                       \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-CIPHER-ALL:+AES-128-GCM:+AES-256-GCM:" \
    "+CHACHA20-POLY1305:%SERVER_PRECEDENCE"

struct tls_server {
    struct tls_server_config cfg;
    gnutls_session_t session;
    enum tls_server_state state;
    struct blob input; /* during tls_server_receive */
    size_t handshake_bytes;
    bool is_between_records;
};

static ssize_t pull_input(gnutls_transport_ptr_t data, void *room, size_t size)
{
    struct tls_server *t = data;
    const size_t len = size < t->input.len ? size : t->input.len;
    if (len == 0) {
        gnutls_transport_set_errno(t->session, EAGAIN);
        return -1;
    }
    memcpy(room, t->input.data, len);
    t->input = blob_of(t->input.data + len, t->input.len - len);
    return (ssize_t)len;
}

static ssize_t push_output(gnutls_transport_ptr_t data, const void *bytes, size_t len)
{
    struct tls_server *t = data;
    buf_add(t->cfg.to_client, bytes, len);
    if (t->cfg.to_client->err != 0) {
        gnutls_transport_set_errno(t->session, EIO);
        return -1;
    }
    return (ssize_t)len;
}

struct tls_server *tls_server_new(const struct tls_server_config *cfg)
{
    struct tls_server *t = xcalloc(1, sizeof *t);
    t->cfg = *cfg;
    CHECK(gnutls_init(&t->session, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS) == 0);
    /* If the system's policy allows none of these algorithms, the handshake fails. */
    (void)gnutls_priority_set_direct(t->session, PRIORITIES, NULL);
    CHECK(gnutls_credentials_set(t->session, GNUTLS_CRD_CERTIFICATE,
                                 tls_identity_credentials(cfg->identity)) == 0);
    if (cfg->alpn != NULL) {
        const gnutls_datum_t name = {.data = (uint8_t *)(uintptr_t)cfg->alpn,
                                     .size = (unsigned)strlen(cfg->alpn)};
        CHECK(gnutls_alpn_set_protocols(t->session, &name, 1, GNUTLS_ALPN_MANDATORY) == 0);
    }
    gnutls_handshake_set_timeout(t->session, 0);
    gnutls_handshake_set_max_packet_length(t->session, TLS_HANDSHAKE_MAX_BYTES);
    gnutls_transport_set_ptr(t->session, t);
    gnutls_transport_set_pull_function(t->session, pull_input);
    gnutls_transport_set_push_function(t->session, push_output);
    return t;
}

void tls_server_free(struct tls_server *t)
{
    if (t != NULL) {
        gnutls_deinit(t->session);
        free(t);
    }
}

enum tls_server_state tls_server_state(const struct tls_server *t)
{
    return t->state;
}

static bool rejects_certificate(gnutls_alert_description_t alert)
{
    return alert == GNUTLS_A_UNKNOWN_CA || alert == GNUTLS_A_BAD_CERTIFICATE ||
           alert == GNUTLS_A_CERTIFICATE_UNKNOWN;
}

/* OpenSSL sends this alert without encryption in TLS 1.3, so GnuTLS can report a failed decryption instead. */
static int fail(struct tls_server *t, int error, struct errmsg *em)
{
    const bool is_alert = error == GNUTLS_E_FATAL_ALERT_RECEIVED;
    if (!is_alert) {
        (void)gnutls_alert_send_appropriate(t->session, error); /* the connection ends anyway */
    }
    if (is_alert ? rejects_certificate(gnutls_alert_get(t->session))
                 : t->state == TLS_HANDSHAKE && error == GNUTLS_E_DECRYPTION_FAILED) {
        return errmsg_set(em, -ERR_CRYPTO,
                          "the client rejected the TLS certificate: make it trust " LOCAL_CA_FILE
                          " in RAP's configuration directory");
    }
    return errmsg_set(em, -ERR_CRYPTO, "TLS with the client failed: %s", gnutls_strerror(error));
}

/* GnuTLS also returns GNUTLS_E_AGAIN after a message that it has handled itself. */
static bool needs_input(const struct tls_server *t, int result)
{
    return result == GNUTLS_E_AGAIN && t->input.len == 0;
}

static int continue_handshake(struct tls_server *t, struct errmsg *em)
{
    const size_t offered = t->input.len;
    gnutls_datum_t alpn;
    int result;
    do {
        result = gnutls_handshake(t->session);
    } while (result == GNUTLS_E_AGAIN && !needs_input(t, result));
    t->handshake_bytes += offered - t->input.len;
    if (t->handshake_bytes > TLS_HANDSHAKE_MAX_BYTES) {
        return fail(t, GNUTLS_E_HANDSHAKE_TOO_LARGE, em);
    }
    if (result != 0) {
        return result == GNUTLS_E_AGAIN ? 0 : fail(t, result, em);
    }
    if (t->cfg.requires_alpn && gnutls_alpn_get_selected_protocol(t->session, &alpn) != 0) {
        return fail(t, GNUTLS_E_NO_APPLICATION_PROTOCOL, em);
    }
    t->state = TLS_OPEN;
    return 0;
}

/* A request for a renegotiation is an error. */
static int read_records(struct tls_server *t, struct buf *plain, struct errmsg *em)
{
    uint8_t record[TLS_PLAINTEXT_MAX] __attribute__((uninitialized));
    while (t->state == TLS_OPEN && t->input.len > 0) {
        const ssize_t len = gnutls_record_recv(t->session, record, sizeof record);
        t->is_between_records = len > 0; /* GnuTLS does not read ahead */
        if (len > 0) {
            buf_add(plain, record, (size_t)len);
        } else if (len == 0) {
            t->state = TLS_CLIENT_CLOSED;
        } else if (len != GNUTLS_E_AGAIN && len != GNUTLS_E_WARNING_ALERT_RECEIVED) {
            return fail(t, (int)len, em);
        }
    }
    return 0;
}

int tls_server_receive(struct tls_server *t, struct blob bytes, struct buf *plain,
                       struct errmsg *em)
{
    t->input = bytes;
    int rc = t->state == TLS_HANDSHAKE ? continue_handshake(t, em) : 0;
    if (rc == 0) {
        rc = read_records(t, plain, em);
    }
    t->input = blob_of(NULL, 0);
    return rc;
}

int tls_server_send(struct tls_server *t, struct blob plain, struct errmsg *em)
{
    if (t->state == TLS_HANDSHAKE) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "the serving node sent data during the client's TLS handshake");
    }
    while (plain.len > 0) {
        const ssize_t len = gnutls_record_send(t->session, plain.data, plain.len);
        if (len < 0) {
            return fail(t, (int)len, em);
        }
        plain = blob_of(plain.data + len, plain.len - (size_t)len);
    }
    return 0;
}

void tls_server_close(struct tls_server *t)
{
    if (t->state != TLS_HANDSHAKE) {
        (void)gnutls_bye(t->session, GNUTLS_SHUT_WR); /* the socket's end follows anyway */
    }
}

bool tls_server_can_export(const struct tls_server *t)
{
    return t->is_between_records && gnutls_protocol_get_version(t->session) == GNUTLS_TLS1_3 &&
           gnutls_cipher_get(t->session) == GNUTLS_CIPHER_AES_128_GCM &&
           gnutls_record_get_max_size(t->session) == TLS_PLAINTEXT_MAX;
}

/* Returns the sequence number. */
static uint64_t export_direction(const struct tls_server *t, bool read, struct tls_traffic_key *ret)
{
    gnutls_datum_t iv, key;
    uint8_t sequence[8];
    CHECK(gnutls_record_get_state(t->session, read, NULL, &iv, &key, sequence) == 0);
    CHECK(key.size == sizeof ret->key && iv.size == sizeof ret->iv);
    memcpy(ret->key, key.data, key.size);
    memcpy(ret->iv, iv.data, iv.size);
    return cursor_take_be(&(struct cursor){.rest = blob_of(sequence, sizeof sequence)},
                          sizeof sequence);
}

void tls_server_export(const struct tls_server *t, struct tls_traffic_keys *ret_keys,
                       struct tls_sequences *ret_sequences)
{
    ret_sequences->read = export_direction(t, true, &ret_keys->read);
    ret_sequences->write = export_direction(t, false, &ret_keys->write);
}

static void set_sequence(struct tls_server *t, bool read, uint64_t sequence)
{
    uint8_t bytes[8];
    for (size_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = (uint8_t)(sequence >> 8 * (sizeof bytes - 1 - i));
    }
    CHECK(gnutls_record_set_state(t->session, read, bytes) == 0);
}

void tls_server_resume(struct tls_server *t, struct tls_sequences sequences)
{
    set_sequence(t, true, sequences.read);
    set_sequence(t, false, sequences.write);
}
