/* What the library calls while it works on a packet. These functions note what happened, post an event and return.
 * They call no users, and open or close no sessions. */
#include "fabric/fabric_impl.h"

static void rand_cb(uint8_t *dest, size_t len, const ngtcp2_rand_ctx *ctx)
{
    (void)ctx;
    rng_bytes(dest, len);
}

static int new_cid_cb(ngtcp2_conn *conn, ngtcp2_cid *cid, uint8_t *token, size_t len, void *user)
{
    (void)conn;
    struct session *ss = user;
    uint8_t bytes[NGTCP2_MAX_CIDLEN];
    if (len > sizeof bytes) {
        return NGTCP2_ERR_CALLBACK_FAILURE;
    }
    rng_bytes(bytes, len);
    ngtcp2_cid_init(cid, bytes, len);
    if (ngtcp2_crypto_generate_stateless_reset_token(token, ss->f->cfg.reset_secret,
                                                     sizeof ss->f->cfg.reset_secret, cid) != 0) {
        return NGTCP2_ERR_CALLBACK_FAILURE;
    }
    endpoint_add_cid(ss, cid);
    return 0;
}

static int remove_cid_cb(ngtcp2_conn *conn, const ngtcp2_cid *cid, void *user)
{
    (void)conn;
    endpoint_del_cid(user, cid);
    return 0;
}

static int dcid_status_cb(ngtcp2_conn *conn, ngtcp2_connection_id_status_type type, uint64_t seq,
                          const ngtcp2_cid *cid, const uint8_t *token, void *user)
{
    (void)conn;
    (void)cid;
    if (type == NGTCP2_CONNECTION_ID_STATUS_TYPE_ACTIVATE) {
        if (token != NULL) {
            endpoint_add_token(user, seq, token);
        }
    } else {
        endpoint_del_token(user, seq);
    }
    return 0;
}

/* The decryption callback has no user data. */
static _Thread_local struct packet_number decrypted_number;

/* Also notes the packet's number, which the library does not report. */
static int decrypt_cb(uint8_t *dest, const ngtcp2_crypto_aead *aead,
                      const ngtcp2_crypto_aead_ctx *ctx, const uint8_t *text, size_t text_len,
                      const uint8_t *nonce, size_t nonce_len, const uint8_t *header,
                      size_t header_len)
{
    const int rv = ngtcp2_crypto_decrypt_cb(dest, aead, ctx, text, text_len, nonce, nonce_len,
                                            header, header_len);
    if (rv == 0) {
        decrypted_number = packet_number_of(blob_of(header, header_len));
    }
    return rv;
}

struct packet_number session_take_decrypted_number(void)
{
    const struct packet_number number = decrypted_number;
    decrypted_number.len = 0;
    return number;
}

static int crypto_data_cb(ngtcp2_conn *conn, ngtcp2_encryption_level level, uint64_t offset,
                          const uint8_t *data, size_t len, void *user)
{
    struct session *ss = user;
    /* RFC 9000 section 8.1: only a host that got our Initial can write at this level. */
    ss->proven = ss->proven || level == NGTCP2_ENCRYPTION_LEVEL_HANDSHAKE;
    if (!tls_order_accepts(&ss->tls_order, ss->dialled, level, blob_of(data, len))) {
        ngtcp2_conn_set_tls_alert(conn, GNUTLS_A_UNEXPECTED_MESSAGE);
        return NGTCP2_ERR_CRYPTO;
    }
    if (level == NGTCP2_ENCRYPTION_LEVEL_1RTT) {
        return 0; /* a session ticket; sessions are never resumed */
    }
    return ss->dialled ? ngtcp2_crypto_recv_crypto_data_cb(conn, level, offset, data, len, user)
                       : handshake_put(ss->handshake, level, data, len);
}

/* GnuTLS completes a handshake in which the server sends no transport parameters. The library notices that only at its next
 * write, and aborts if it reads a 1-RTT packet before. */
static int rx_key_cb(ngtcp2_conn *conn, ngtcp2_encryption_level level, void *user)
{
    (void)user;
    if (level != NGTCP2_ENCRYPTION_LEVEL_1RTT ||
        ngtcp2_conn_get_remote_transport_params(conn) != NULL) {
        return 0;
    }
    ngtcp2_conn_set_tls_error(conn, NGTCP2_ERR_REQUIRED_TRANSPORT_PARAM);
    return NGTCP2_ERR_CALLBACK_FAILURE;
}

/* The server has judged the client's certificate by the time its handshake completes. */
static int completed_cb(ngtcp2_conn *conn, void *user)
{
    (void)conn;
    struct session *ss = user;
    if (!ss->dialled) {
        event_post(ss->f, &ss->up_event);
    }
    return 0;
}

/* A client's handshake completes before the server has seen its certificate (RFC 8446 section 2), so only the
 * server's confirmation tells that we are in. */
static int confirmed_cb(ngtcp2_conn *conn, void *user)
{
    (void)conn;
    struct session *ss = user;
    if (ss->dialled) {
        event_post(ss->f, &ss->up_event);
    }
    return 0;
}

/* Frames were read, so the packet came from the peer, and the neighbour that carried it is on the way there. (The
 * library says nothing about a packet that it cannot decrypt.) */
static void genuine(struct session *ss)
{
    ss->path.genuine = true;
}

/* Something of ours has arrived. */
static void progress(struct session *ss)
{
    genuine(ss);
    ss->path.progress_ns = ss->f->now_ns;
}

static int stream_open_cb(ngtcp2_conn *conn, int64_t id, void *user)
{
    (void)conn;
    (void)stream_incoming(user, id);
    return 0;
}

static int stream_data_cb(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t offset,
                          const uint8_t *data, size_t len, void *user, void *stream_user)
{
    (void)conn;
    (void)offset;
    genuine(user);
    struct fabric_stream *s = stream_user != NULL ? stream_user : stream_incoming(user, id);
    const bool fin = (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0;
    ((struct session *)user)->timing.expects_answer = !(fin && s->local);
    path_note_use(user, s);
    stream_on_data(s, blob_of(data, len), fin);
    return 0;
}

static int acked_cb(ngtcp2_conn *conn, int64_t id, uint64_t offset, uint64_t len, void *user,
                    void *stream_user)
{
    (void)conn;
    (void)id;
    progress(user);
    if (stream_user != NULL) {
        path_note_use(user, stream_user);
        stream_on_acked(stream_user, offset + len);
    }
    return 0;
}

static int stream_close_cb(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t code, void *user,
                           void *stream_user)
{
    struct session *ss = user;
    ss->lost += ngtcp2_conn_get_stream_loss_count(conn, id);
    stream_forget_sender(ss, id);
    if (stream_user != NULL) {
        stream_on_gone(stream_user,
                       (flags & NGTCP2_STREAM_CLOSE_FLAG_APP_ERROR_CODE_SET) != 0 ? code : 0);
    } else if (!ngtcp2_conn_is_local_stream(conn, id)) {
        ngtcp2_conn_extend_max_streams_bidi(conn, 1);
    }
    return 0;
}

static int stream_reset_cb(ngtcp2_conn *conn, int64_t id, uint64_t final_size, uint64_t code,
                           void *user, void *stream_user)
{
    (void)conn;
    (void)final_size;
    struct fabric_stream *s = stream_user != NULL ? stream_user : stream_incoming(user, id);
    stream_on_reset(s, code);
    return 0;
}

static int unblock_cb(ngtcp2_conn *conn, int64_t id, uint64_t max, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)max;
    (void)user;
    if (stream_user != NULL) {
        stream_wake(stream_user);
    }
    return 0;
}

static int more_streams_cb(ngtcp2_conn *conn, uint64_t max, void *user)
{
    (void)conn;
    (void)max;
    session_open_streams(user);
    return 0;
}

/* Datagrams need a session that is up. The exception is a dialled session that has just received HANDSHAKE_DONE, and
 * comes up later in this loop turn. Its peer must not be disabled, and the trust settings must be unchanged. */
static bool takes_datagrams(const struct session *ss)
{
    if (ss->unproven) {
        return false;
    }
    const bool is_confirmed = ss->dialled && !list_empty(&ss->up_event.link);
    return ss->state == SESSION_UP ||
           (is_confirmed && !ss->recheck_due &&
            !pki_trust_is_suspended(ss->f->cfg.trust, ss->who.identity.fingerprint));
}

static int datagram_cb(ngtcp2_conn *conn, uint32_t flags, const uint8_t *data, size_t len,
                       void *user)
{
    (void)conn;
    (void)flags;
    struct session *ss = user;
    struct fabric *f = ss->f;
    f->counters.datagrams_in++;
    genuine(ss);
    if (len > 0 && data[0] == OVERLAY_PADDING) {
        dormancy_on_padding(ss, blob_of(data, len));
        return 0; /* a probe: its arrival is all that matters */
    }
    if (!takes_datagrams(ss)) {
        f->counters.dropped_limit++;
        return 0;
    }
    ss->timing.expects_answer = true;
    if (len > 0 && data[0] == OVERLAY_STREAM_DATAGRAM) {
        channel_receive(ss, blob_of(data, len));
        return 0;
    }
    if (len > 0 && data[0] == OVERLAY_SESSION) {
        relay_receive(ss, blob_of(data, len));
        return 0;
    }
    if (len > 0 && data[0] == OVERLAY_FRAGMENT) {
        hop_receive_fragment(ss, blob_of(data, len));
        return 0;
    }
    if (!ss->who.authenticated || ss->path.relayed || f->datagram_cb == NULL ||
        f->datagram_count >= DATAGRAMS_QUEUED_MAX) {
        f->counters.dropped_limit++;
        return 0;
    }
    struct datagram *d = xmalloc(sizeof *d + len);
    d->from = ss->who;
    d->len = len;
    if (len > 0) {
        memcpy(d->data, data, len);
    }
    list_add(&f->datagrams, &d->link);
    f->datagram_count++;
    event_post(f, &f->datagram_event);
    return 0;
}

static int datagram_acked_cb(ngtcp2_conn *conn, uint64_t id, void *user)
{
    (void)conn;
    progress(user);
    packet_size_fate(user, id, true);
    return 0;
}

static int datagram_lost_cb(ngtcp2_conn *conn, uint64_t id, void *user)
{
    (void)conn;
    packet_size_fate(user, id, false);
    ((struct session *)user)->datagrams_lost++;
    throttle_note_lost_datagram(user);
    return 0;
}

static int path_validation_cb(ngtcp2_conn *conn, uint32_t flags, const ngtcp2_path *path,
                              const ngtcp2_path *old_path, ngtcp2_path_validation_result res,
                              void *user)
{
    (void)conn;
    (void)flags;
    (void)old_path;
    if (res == NGTCP2_PATH_VALIDATION_RESULT_SUCCESS) {
        progress(user); /* our challenge has arrived, and so has its answer */
    } else {
        genuine(user);
    }
    path_validated(user, path, res == NGTCP2_PATH_VALIDATION_RESULT_SUCCESS);
    return 0;
}

static int reset_cb(ngtcp2_conn *conn, const ngtcp2_pkt_stateless_reset *sr, void *user)
{
    (void)conn;
    (void)sr;
    ((struct session *)user)->mute_close = true;
    return 0;
}

const ngtcp2_callbacks session_callbacks = {
    .client_initial = ngtcp2_crypto_client_initial_cb,
    .recv_client_initial = ngtcp2_crypto_recv_client_initial_cb,
    .recv_crypto_data = crypto_data_cb,
    .recv_rx_key = rx_key_cb,
    .encrypt = ngtcp2_crypto_encrypt_cb,
    .decrypt = decrypt_cb,
    .hp_mask = ngtcp2_crypto_hp_mask_cb,
    .recv_retry = ngtcp2_crypto_recv_retry_cb,
    .rand = rand_cb,
    .get_new_connection_id = new_cid_cb,
    .remove_connection_id = remove_cid_cb,
    .update_key = ngtcp2_crypto_update_key_cb,
    .delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb,
    .delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb,
    .get_path_challenge_data = ngtcp2_crypto_get_path_challenge_data_cb,
    .version_negotiation = ngtcp2_crypto_version_negotiation_cb,
    .dcid_status = dcid_status_cb,
    .handshake_completed = completed_cb,
    .handshake_confirmed = confirmed_cb,
    .stream_open = stream_open_cb,
    .recv_stream_data = stream_data_cb,
    .acked_stream_data_offset = acked_cb,
    .stream_close = stream_close_cb,
    .stream_reset = stream_reset_cb,
    .extend_max_stream_data = unblock_cb,
    .extend_max_local_streams_bidi = more_streams_cb,
    .recv_datagram = datagram_cb,
    .ack_datagram = datagram_acked_cb,
    .lost_datagram = datagram_lost_cb,
    .path_validation = path_validation_cb,
    .recv_stateless_reset = reset_cb,
};
