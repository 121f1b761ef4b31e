#include "lib/fabric_faulty_peer.h"

#include "base/clock.h"
#include "fabric/fabric_impl.h"

#include <gnutls/crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>
#include <sys/socket.h>
#include <unistd.h>

#define FAULTY_PACKET_MAX 2048
#define AES_BYTES 16
#define IV_BYTES 12

struct faulty_peer {
    struct faulty_peer_options o;
    int fd[FAULTY_PEER_PORTS];
    uv_poll_t poll;
    ngtcp2_path_storage path;
    ngtcp2_conn *conn;
    ngtcp2_crypto_conn_ref ref;
    gnutls_session_t tls;
    uint8_t key[32], iv[IV_BYTES], header_key[32]; /* for the 1-RTT packets that it sends */
    bool has_keys, silent, closed;
    uint32_t packet_number; /* of faulty_peer_send, far above those of the library */
};

static struct faulty_peer *faulty_peer_of(gnutls_session_t tls)
{
    return container_of(gnutls_session_get_ptr(tls), struct faulty_peer, ref);
}

static ngtcp2_conn *faulty_conn(ngtcp2_crypto_conn_ref *ref)
{
    return container_of(ref, struct faulty_peer, ref)->conn;
}

/* --- TLS --- */

static int install_secrets(gnutls_session_t tls, gnutls_record_encryption_level_t tls_level,
                           const void *rx, const void *tx, size_t len)
{
    struct faulty_peer *p = faulty_peer_of(tls);
    const ngtcp2_encryption_level level = ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(
        tls_level);
    CHECK(rx == NULL ||
          ngtcp2_crypto_derive_and_install_rx_key(p->conn, NULL, NULL, NULL, level, rx, len) == 0);
    CHECK(tx == NULL || ngtcp2_crypto_derive_and_install_tx_key(
                            p->conn, p->key, p->iv, p->header_key, level, tx, len) == 0);
    p->has_keys = p->has_keys || (tx != NULL && level == NGTCP2_ENCRYPTION_LEVEL_1RTT);
    return 0;
}

static int submit_message(gnutls_session_t tls, gnutls_record_encryption_level_t tls_level,
                          gnutls_handshake_description_t type, const void *data, size_t len)
{
    const struct faulty_peer *p = faulty_peer_of(tls);
    const ngtcp2_encryption_level level = ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(
        tls_level);
    CHECK(ngtcp2_conn_submit_crypto_data(p->conn, level, data, len) == 0);
    if (type == GNUTLS_HANDSHAKE_FINISHED) {
        CHECK(ngtcp2_conn_submit_crypto_data(p->conn, p->o.after_finished_level,
                                             p->o.after_finished.data,
                                             p->o.after_finished.len) == 0);
    }
    return 0;
}

static int read_parameters(gnutls_session_t tls, const unsigned char *data, size_t len)
{
    return ngtcp2_conn_decode_and_set_remote_transport_params(faulty_peer_of(tls)->conn, data, len);
}

static int write_parameters(gnutls_session_t tls, gnutls_buffer_t out)
{
    const struct faulty_peer *p = faulty_peer_of(tls);
    uint8_t encoded[256];
    const ngtcp2_ssize len = ngtcp2_conn_encode_local_transport_params(p->conn, encoded,
                                                                       sizeof encoded);
    CHECK(len > 0);
    return p->o.omits_parameters ? 0 : gnutls_buffer_append_data(out, encoded, (size_t)len);
}

static int trust_anybody(gnutls_session_t tls)
{
    (void)tls;
    return 0;
}

static void start_tls(struct faulty_peer *p)
{
    const struct tls_gen *gen = p->o.self != NULL ? p->o.self->f->gen : p->o.node->f->anon;
    const char *alpn = p->o.self != NULL ? "rap/1" : "rap-enroll/1";
    const gnutls_datum_t protocol = {.data = (unsigned char *)(uintptr_t)alpn,
                                     .size = (unsigned)strlen(alpn)};
    CHECK(gnutls_init(&p->tls, TLS_FLAGS | (p->o.accepts ? GNUTLS_SERVER : GNUTLS_CLIENT)) == 0);
    p->ref.get_conn = faulty_conn;
    gnutls_session_set_ptr(p->tls, &p->ref);
    gnutls_session_set_verify_function(p->tls, trust_anybody);
    gnutls_handshake_set_secret_function(p->tls, install_secrets);
    gnutls_handshake_set_read_function(p->tls, submit_message);
    CHECK(gnutls_session_ext_register(
              p->tls, "parameters", NGTCP2_TLSEXT_QUIC_TRANSPORT_PARAMETERS_V1, GNUTLS_EXT_TLS,
              read_parameters, write_parameters, NULL, NULL, NULL,
              GNUTLS_EXT_FLAG_TLS | GNUTLS_EXT_FLAG_CLIENT_HELLO | GNUTLS_EXT_FLAG_EE) == 0);
    CHECK(gnutls_priority_set(p->tls, gen->priority) == 0 &&
          gnutls_credentials_set(p->tls, GNUTLS_CRD_CERTIFICATE, gen->cred) == 0 &&
          gnutls_alpn_set_protocols(p->tls, &protocol, 1, 0) == 0);
    ngtcp2_conn_set_tls_native_handle(p->conn, p->tls);
}

/* --- QUIC --- */

static int random_cid(ngtcp2_conn *conn, ngtcp2_cid *cid, uint8_t *token, size_t len, void *user)
{
    (void)conn, (void)user;
    cid->datalen = len;
    rng_bytes(cid->data, len);
    rng_bytes(token, NGTCP2_STATELESS_RESET_TOKENLEN);
    return 0;
}

/* `hello` is the header of the node's first packet, or NULL to dial. */
static void start_connection(struct faulty_peer *p, const ngtcp2_pkt_hd *hello)
{
    const ngtcp2_callbacks callbacks = {
        .client_initial = ngtcp2_crypto_client_initial_cb,
        .recv_client_initial = ngtcp2_crypto_recv_client_initial_cb,
        .recv_crypto_data = ngtcp2_crypto_recv_crypto_data_cb,
        .encrypt = ngtcp2_crypto_encrypt_cb,
        .decrypt = ngtcp2_crypto_decrypt_cb,
        .hp_mask = ngtcp2_crypto_hp_mask_cb,
        .recv_retry = ngtcp2_crypto_recv_retry_cb,
        .rand = session_callbacks.rand,
        .get_new_connection_id = random_cid,
        .update_key = ngtcp2_crypto_update_key_cb,
        .delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb,
        .delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb,
        .get_path_challenge_data = ngtcp2_crypto_get_path_challenge_data_cb,
    };
    ngtcp2_settings settings;
    ngtcp2_settings_default(&settings);
    settings.initial_ts = clock_mono_ns();
    settings.ack_thresh = 1;
    settings.no_pmtud = 1;
    ngtcp2_transport_params params;
    ngtcp2_transport_params_default(&params);
    params.max_udp_payload_size = NGTCP2_MAX_UDP_PAYLOAD_SIZE;
    ngtcp2_cid dcid, scid;
    endpoint_new_cid(&dcid);
    endpoint_new_cid(&scid);
    if (hello == NULL) {
        CHECK(ngtcp2_conn_client_new(&p->conn, &dcid, &scid, &p->path.path, NGTCP2_PROTO_VER_V1,
                                     &callbacks, &settings, &params, NULL, p) == 0);
    } else {
        params.original_dcid = hello->dcid;
        params.original_dcid_present = 1;
        CHECK(ngtcp2_conn_server_new(&p->conn, &hello->scid, &scid, &p->path.path, hello->version,
                                     &callbacks, &settings, &params, NULL, p) == 0);
    }
    start_tls(p);
}

static void send_to_node(const struct faulty_peer *p, unsigned port, const uint8_t *data,
                         size_t len)
{
    const struct addr *to = &p->o.node->addr;
    CHECK(sendto(p->fd[port], data, len, 0, (const struct sockaddr *)&to->ss, to->len) ==
          (ssize_t)len);
}

static void write_packets(struct faulty_peer *p)
{
    uint8_t packet[NGTCP2_MAX_UDP_PAYLOAD_SIZE];
    while (!(p->o.held && p->has_keys)) {
        const ngtcp2_ssize len = ngtcp2_conn_write_pkt(p->conn, NULL, NULL, packet, sizeof packet,
                                                       clock_mono_ns());
        if (len <= 0) {
            return;
        }
        send_to_node(p, 0, packet, (size_t)len);
    }
}

static void read_packets(uv_poll_t *poll, int status, int events)
{
    struct faulty_peer *p = container_of(poll, struct faulty_peer, poll);
    uint8_t packet[FAULTY_PACKET_MAX];
    ssize_t len;
    (void)status, (void)events;
    while ((len = recv(p->fd[0], packet, sizeof packet, 0)) > 0) {
        ngtcp2_pkt_hd hello;
        if (p->conn == NULL) {
            CHECK(ngtcp2_accept(&hello, packet, (size_t)len) == 0);
            start_connection(p, &hello);
        }
        /* Other errors are expected, because the node acknowledges packets that the library has not sent. */
        p->closed = ngtcp2_conn_read_pkt(p->conn, &p->path.path, NULL, packet, (size_t)len,
                                         clock_mono_ns()) == NGTCP2_ERR_DRAINING;
    }
    if (p->conn != NULL && !p->silent) {
        write_packets(p);
    }
}

static int open_loopback_socket(struct addr *ret)
{
    const struct sockaddr_in in = {.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof ret->ss;
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    CHECK(fd >= 0 && bind(fd, (const struct sockaddr *)&in, sizeof in) == 0 &&
          getsockname(fd, (struct sockaddr *)&ret->ss, &len) == 0);
    ret->len = len;
    return fd;
}

struct faulty_peer *faulty_peer_open(const struct faulty_peer_options *o)
{
    struct faulty_peer *p = xcalloc(1, sizeof *p);
    struct addr own[FAULTY_PEER_PORTS];
    p->o = *o;
    p->packet_number = 1000;
    for (size_t i = 0; i < FAULTY_PEER_PORTS; i++) {
        p->fd[i] = open_loopback_socket(&own[i]);
    }
    ngtcp2_path_storage_init(&p->path, (const ngtcp2_sockaddr *)&own[0].ss, own[0].len,
                             (const ngtcp2_sockaddr *)&o->node->addr.ss, o->node->addr.len, NULL);
    CHECK(uv_poll_init(&o->node->w->loop, &p->poll, p->fd[0]) == 0 &&
          uv_poll_start(&p->poll, UV_READABLE, read_packets) == 0);
    if (o->accepts) {
        fabric_peer_set(o->node->f, &o->self->id, &own[0], 1);
    } else {
        start_connection(p, NULL);
        write_packets(p);
    }
    return p;
}

static void free_faulty_peer(uv_handle_t *poll)
{
    free(container_of(poll, struct faulty_peer, poll));
}

void faulty_peer_close(struct faulty_peer *p)
{
    uv_close((uv_handle_t *)&p->poll, free_faulty_peer);
    for (size_t i = 0; i < FAULTY_PEER_PORTS; i++) {
        (void)close(p->fd[i]);
    }
    if (p->conn != NULL) {
        ngtcp2_conn_del(p->conn);
        gnutls_deinit(p->tls);
    }
}

void faulty_peer_release(struct faulty_peer *p)
{
    p->o.held = false;
    write_packets(p);
}

/* --- packets of the test (RFC 9001, section 5) --- */

static void protect_header(struct faulty_peer *p, uint8_t *packet, uint8_t *number)
{
    const gnutls_datum_t key = {.data = p->header_key, .size = AES_BYTES};
    uint8_t zeros[AES_BYTES] = {0}, mask[AES_BYTES];
    const gnutls_datum_t iv = {.data = zeros, .size = sizeof zeros};
    gnutls_cipher_hd_t cipher;
    CHECK(gnutls_cipher_init(&cipher, GNUTLS_CIPHER_AES_128_CBC, &key, &iv) == 0 &&
          gnutls_cipher_encrypt2(cipher, number + 4, AES_BYTES, mask, sizeof mask) == 0);
    gnutls_cipher_deinit(cipher);
    packet[0] ^= mask[0] & 0x1f;
    for (size_t i = 0; i < 4; i++) {
        number[i] ^= mask[1 + i];
    }
}

static size_t seal_packet(struct faulty_peer *p, struct blob frames, uint8_t out[FAULTY_PACKET_MAX])
{
    const ngtcp2_cid *dcid = ngtcp2_conn_get_dcid(p->conn);
    uint8_t *number = out + 1 + dcid->datalen;
    uint8_t nonce[IV_BYTES];
    out[0] = 0x43; /* a short header, with four bytes of packet number */
    memcpy(out + 1, dcid->data, dcid->datalen);
    memcpy(nonce, p->iv, sizeof nonce);
    p->packet_number++;
    for (size_t i = 0; i < 4; i++) {
        number[i] = (uint8_t)(p->packet_number >> (24 - 8 * i));
        nonce[IV_BYTES - 4 + i] ^= number[i];
    }
    const size_t header_len = 1 + dcid->datalen + 4;
    const gnutls_datum_t key = {.data = p->key, .size = AES_BYTES};
    size_t len = FAULTY_PACKET_MAX - header_len;
    gnutls_aead_cipher_hd_t aead;
    CHECK(gnutls_aead_cipher_init(&aead, GNUTLS_CIPHER_AES_128_GCM, &key) == 0 &&
          gnutls_aead_cipher_encrypt(aead, nonce, sizeof nonce, out, header_len, AES_BYTES,
                                     frames.data, frames.len, out + header_len, &len) == 0);
    gnutls_aead_cipher_deinit(aead);
    protect_header(p, out, number);
    return header_len + len;
}

void faulty_peer_send(struct faulty_peer *p, unsigned port, struct blob frames)
{
    uint8_t packet[FAULTY_PACKET_MAX];
    const struct fabric *f = p->o.node->f;
    const uint64_t received = f->counters.packets_in;
    CHECK(p->has_keys);
    p->silent = true;
    send_to_node(p, port, packet, seal_packet(p, frames, packet));
    while (f->counters.packets_in == received) {
        fabric_world_spin(p->o.node->w, 1);
    }
    fabric_world_spin(p->o.node->w, 2); /* for its answer */
}

bool faulty_peer_has_keys(void *peer)
{
    return ((const struct faulty_peer *)peer)->has_keys;
}

bool faulty_peer_is_closed(void *peer)
{
    return ((const struct faulty_peer *)peer)->closed;
}

uint64_t faulty_peer_await_close(struct faulty_peer *p)
{
    fabric_world_run(p->o.node->w, faulty_peer_is_closed, p);
    return ngtcp2_conn_get_ccerr(p->conn)->error_code;
}
