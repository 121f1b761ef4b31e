/* Steps that send datagrams and QUIC packets. */
#include "fuzz/support/quic/parts.h"

#define PAYLOAD_MAX 1452

WRAPPED(ngtcp2_crypto_encrypt_cb);

/* A change to the plaintext of a host's next packet. */
static struct {
    const struct host *host; /* NULL: none is pending */
    size_t offset, len;
    uint8_t data[PAYLOAD_MAX];
} tampering;

void packets_reset(void)
{
    tampering.host = NULL;
}

/* Fills `out` with the payload and then zeros. Returns the length of the payload that fits. */
static size_t copy_padded(struct blob payload, uint8_t out[PAYLOAD_MAX])
{
    const size_t len = payload.len < PAYLOAD_MAX ? payload.len : PAYLOAD_MAX;
    memset(out, 0, PAYLOAD_MAX);
    memcpy(out, payload.data, len);
    return len;
}

static bool is_in_send_buffer(const struct host *h, const uint8_t *p)
{
    return h != NULL && h->fabric != NULL && (uintptr_t)p - (uintptr_t)h->fabric->ep.tx < TX_BYTES;
}

int __wrap_ngtcp2_crypto_encrypt_cb(uint8_t *dest, const ngtcp2_crypto_aead *aead,
                                    const ngtcp2_crypto_aead_ctx *context, const uint8_t *plaintext,
                                    size_t len, const uint8_t *nonce, size_t nonce_len,
                                    const uint8_t *header, size_t header_len)
{
    if (is_in_send_buffer(tampering.host, dest) && tampering.offset < len) {
        const size_t room = len - tampering.offset;
        CHECK(dest == plaintext);
        memcpy(dest + tampering.offset, tampering.data,
               tampering.len < room ? tampering.len : room);
        tampering.host = NULL;
    }
    return __real_ngtcp2_crypto_encrypt_cb(dest, aead, context, plaintext, len, nonce, nonce_len,
                                           header, header_len);
}

void step_tamper(const struct step *step)
{
    if (step->payload.len > 0) {
        tampering.host = step->from;
        tampering.offset = 2 * (size_t)step_number(step);
        tampering.len = copy_padded(blob_of(step->payload.data + 1, step->payload.len - 1),
                                    tampering.data);
    }
}

/* A datagram of the same length causes a packet that has enough room. Zeros are PADDING frames. */
void step_quic_frames(const struct step *step)
{
    struct session *ss = step_session(step);
    if (ss != NULL && session_datagram(ss, step->payload) == 0) {
        (void)copy_padded(step->payload, tampering.data);
        tampering.host = step->from;
        tampering.offset = 0;
        tampering.len = PAYLOAD_MAX;
    }
}

void step_datagram(const struct step *step)
{
    struct session *ss = step_session(step);
    if (ss != NULL) {
        (void)session_datagram(ss, step->payload);
    }
}

void step_close_session(const struct step *step)
{
    struct session *ss = step_session(step);
    if (ss != NULL) {
        session_close(ss, (enum fabric_close_code)step_number(step), -ERR_CLOSED);
    }
}

void step_udp(const struct step *step)
{
    const struct session *ss = step_session(step);
    uint8_t datagram[PAYLOAD_MAX];
    const size_t len = copy_padded(step->payload, datagram);
    if (ss != NULL && (step->option & UDP_WITH_CONNECTION_ID) != 0) {
        memcpy(datagram + 1, ngtcp2_conn_get_dcid(ss->conn)->data, OWN_CID_BYTES);
    }
    network_send(&step->from->fabric->ep.bound, &step->to->fabric->ep.bound,
                 blob_of(datagram, (step->option & UDP_PADDED) != 0 ? sizeof datagram : len));
}
