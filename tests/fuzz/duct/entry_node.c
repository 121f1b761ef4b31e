/* The entry node, in place of the fabric. */
#include "fuzz/duct/scene.h"
#include "fuzz/support/ip_packet.h"

#include "base/cursor.h"
#include "fabric/datagram/datagram.h"
#include "fabric/in_use.h"
#include "fabric/stream_offer.h"
#include "stream/datagram_batch.h"
#include "vpn/packets.h"
#include "wire/member_fault.h"

#include <endian.h>

WRAPPED(fabric_stream_send);
WRAPPED(fabric_stream_send_parts);
WRAPPED(fabric_stream_offer);
WRAPPED(fabric_stream_send_datagrams);
WRAPPED(fabric_stream_enable_datagrams);
WRAPPED(fabric_stream_accept);
WRAPPED(fabric_stream_close);
WRAPPED(fabric_stream_reset);
WRAPPED(fabric_stream_peer);
WRAPPED(fabric_serve);
WRAPPED(fabric_withdraw);
WRAPPED(fabric_note_use);
WRAPPED(fabric_peer_ip);

struct fabric_stream {
    const struct fabric_stream_vtab *vtab; /* NULL: the stream is closed */
    void *data;
    fabric_datagrams_cb on_datagrams;
    struct fabric_peer peer;
    uint64_t sent, received; /* positions in the duct */
    bool is_authorized, is_answered, is_stalled, has_packets, has_received, has_sent;
};

static struct fabric_service access_service;
static struct fabric_stream streams[SLOTS];

/* --- from the serving node --- */

static void read_open_answer(struct fabric_stream *s, struct blob frame)
{
    struct access_answer answer;
    CHECK(msg_decode(&access_answer_desc, MSG_STRICT, frame, &answer) == 0);
    CHECK(answer.error != 0 || (s->is_authorized && (scene.settings & SETTING_NO_LEASES) == 0));
    s->is_answered = true;
    s->sent = answer.received;
    s->has_packets = blob_equal(answer.protocol, blob_str("network"));
    fuzz_observe_bytes(answer.error == 0 ? "opened" : "refused", answer.detail);
    CHECK(answer.error != 0 || answer.member_fault == MEMBER_FAULT_NONE);
    fuzz_observe("fault %s", member_fault_name(member_fault_from_wire(answer.member_fault)));
}

static void read_stream_data(const struct fabric_stream *s, struct blob bytes)
{
    if (s->has_packets && bytes.len > PACKETS_HEAD && bytes.data[PACKETS_HEAD - 1] == PACKETS_IP) {
        ip_packet_observe("client", blob_of(bytes.data + PACKETS_HEAD, bytes.len - PACKETS_HEAD));
    } else {
        fuzz_observe_bytes("client", bytes);
    }
}

static void read_duct_frame(struct fabric_stream *s, struct blob frame)
{
    struct cursor c = {.rest = frame};
    char why[DUCT_WHY_MAX];
    int rc;
    const uint64_t kind = cursor_take_be(&c, 1);
    if (kind == 'D' || kind == 'E') {
        /* No byte is lost or repeated. A stream that is resumed while it opens begins at 0. */
        const uint64_t position = cursor_take_be(&c, 8);
        CHECK(position == s->received || (position == 0 && !s->has_received));
        s->received = position + (kind == 'D' ? c.rest.len : 1);
        s->has_received = true;
    }
    if (kind == 'D') {
        read_stream_data(s, c.rest);
    } else if (kind == 'A') {
        fuzz_observe("confirmed %llu", (unsigned long long)cursor_take_be(&c, 8));
    } else if (duct_is_bye(frame, &rc, why)) {
        fuzz_observe("ended %s", why);
    } else if (member_fault_of_notice(frame) != MEMBER_FAULT_NONE) {
        fuzz_observe("notice %s", member_fault_name(member_fault_of_notice(frame)));
    }
    CHECK(!c.failed);
}

int __wrap_fabric_stream_send(struct fabric_stream *s, struct blob frame)
{
    CHECK(s->vtab != NULL && frame.len <= access_service.frame_max_bytes);
    if (!s->is_answered) {
        read_open_answer(s, frame);
    } else if (s->is_stalled) {
        return -ERR_BUSY;
    } else {
        read_duct_frame(s, frame);
    }
    return 0;
}

int __wrap_fabric_stream_send_parts(struct fabric_stream *s, struct blob head, struct blob body)
{
    AUTO_BUF(frame, SIZE_MAX);
    buf_add(&frame, head.data, head.len);
    buf_add(&frame, body.data, body.len);
    return __wrap_fabric_stream_send(s, buf_blob(&frame));
}

int __wrap_fabric_stream_offer(struct fabric_stream *s, struct blob head, struct blob body)
{
    return __wrap_fabric_stream_send_parts(s, head, body);
}

void __wrap_fabric_stream_send_datagrams(struct fabric_stream *s, struct blob batch)
{
    struct blob records = blob_of(batch.data + DATAGRAM_BATCH_HEADER,
                                  batch.len - DATAGRAM_BATCH_HEADER);
    for (struct blob packet; datagram_record_next(&records, &packet);) {
        ip_packet_observe("client", packet);
    }
    CHECK(s->vtab != NULL && records.len == 0);
}

bool __wrap_fabric_stream_enable_datagrams(struct fabric_stream *s, struct blob user,
                                           fabric_datagrams_cb cb)
{
    (void)user;
    s->on_datagrams = cb;
    return true;
}

void __wrap_fabric_stream_accept(struct fabric_stream *s, const struct fabric_stream_vtab *vtab,
                                 void *data)
{
    s->vtab = vtab;
    s->data = data;
}

void __wrap_fabric_stream_close(struct fabric_stream *s)
{
    CHECK(s->vtab != NULL);
    s->vtab = NULL;
}

void __wrap_fabric_stream_reset(struct fabric_stream *s, int rc)
{
    (void)rc;
    __wrap_fabric_stream_close(s);
}

const struct fabric_peer *__wrap_fabric_stream_peer(const struct fabric_stream *s)
{
    return &s->peer;
}

void __wrap_fabric_serve(struct fabric *f, const struct fabric_service *svc)
{
    (void)f;
    for (size_t i = 0; i < SLOTS; i++) {
        CHECK(streams[i].vtab == NULL); /* The previous process has closed its streams. */
    }
    access_service = *svc;
}

void __wrap_fabric_withdraw(struct fabric *f, const void *data)
{
    (void)f;
    CHECK(data == access_service.data);
}

void __wrap_fabric_note_use(struct fabric *f)
{
    (void)f;
}

void __wrap_fabric_peer_ip(const struct fabric *f, const struct uuid *id, char ret[ADDR_TEXT_MAX])
{
    (void)f;
    (void)id;
    ret[0] = '\0';
}

/* --- to the serving node --- */

static struct fabric_stream *stream_of(const struct script_step *step)
{
    return &streams[step->argument % SLOTS];
}

static void deliver_frame(struct fabric_stream *s, struct blob frame)
{
    if (s->vtab == NULL || frame.len > access_service.frame_max_bytes) {
        return;
    }
    if (s->is_answered && !s->has_sent) {
        s->has_sent = true;
        fuzz_observe("first frame");
    }
    if (s->on_datagrams != NULL && datagram_is_batch(frame)) {
        s->on_datagrams(s, s->data, frame);
    } else {
        s->vtab->frame(s, s->data, frame);
    }
}

static void deliver_at(struct fabric_stream *s, char kind, uint64_t position, struct blob body)
{
    AUTO_BUF(frame, SIZE_MAX);
    buf_add(&frame, &kind, 1);
    buf_add(&frame, &(uint64_t){htobe64(position)}, sizeof position);
    buf_add(&frame, body.data, body.len);
    deliver_frame(s, buf_blob(&frame));
}

static void deliver_data(struct fabric_stream *s, struct blob bytes)
{
    deliver_at(s, 'D', s->sent, bytes);
    s->sent += bytes.len;
}

static void lose_stream(struct fabric_stream *s, int rc)
{
    const struct fabric_stream_vtab *vtab = s->vtab;
    s->vtab = NULL;
    if (vtab != NULL) {
        vtab->closed(s, s->data, rc);
    }
}

void step_entry_open(const struct script_step *step)
{
    const bool is_other_node = (step->argument & STEP_OTHER_NODE) != 0;
    struct fabric_stream *s = stream_of(step);
    struct access_request rq;
    uint8_t signature[PKI_SIG_BYTES];
    lose_stream(s, -ERR_TIMEOUT);
    *s = (struct fabric_stream){.peer.identity.node_id = is_other_node ? STANDBY_NODE_ID
                                                                       : ENTRY_NODE_ID};
    access_service.stream(access_service.data, s);
    if ((step->argument & STEP_UNSIGNED) != 0 ||
        msg_decode(&access_request_desc, MSG_LENIENT, step->payload, &rq) != 0) {
        deliver_frame(s, step->payload);
        return;
    }
    AUTO_BUF(request, SIZE_MAX);
    pki_sign(scene.device_key, ACCESS_ASK_DOMAIN, rq.ask, signature);
    rq.signature = blob_of(signature, sizeof signature);
    msg_encode(&access_request_desc, &rq, &request);
    s->is_authorized = !is_other_node;
    s->received = rq.resume ? rq.received : 0;
    deliver_frame(s, buf_blob(&request));
}

void step_entry_frame(const struct script_step *step)
{
    deliver_frame(stream_of(step), step->payload);
}

void step_entry_data(const struct script_step *step)
{
    AUTO_BUF(bytes, SIZE_MAX);
    step_put_payload(step, &bytes);
    deliver_data(stream_of(step), buf_blob(&bytes));
}

void step_entry_packet(const struct script_step *step)
{
    const uint32_t len = htobe32((uint32_t)step->payload.len);
    AUTO_BUF(bytes, SIZE_MAX);
    buf_add(&bytes, &len, sizeof len);
    buf_add(&bytes, step->payload.data, step->payload.len);
    deliver_data(stream_of(step), buf_blob(&bytes));
}

void step_entry_end(const struct script_step *step)
{
    struct fabric_stream *s = stream_of(step);
    deliver_at(s, 'E', s->sent++, blob_str(""));
}

void step_entry_confirm(const struct script_step *step)
{
    struct fabric_stream *s = stream_of(step);
    const uint64_t allowed = htobe64(s->received + DUCT_LAN_WINDOW);
    deliver_at(s, 'A', s->received, blob_of(&allowed, sizeof allowed));
}

void step_entry_stall(const struct script_step *step)
{
    struct fabric_stream *s = stream_of(step);
    s->is_stalled = !s->is_stalled;
    if (s->vtab != NULL && !s->is_stalled) {
        s->vtab->drained(s, s->data);
    }
}

void step_entry_close(const struct script_step *step)
{
    lose_stream(stream_of(step), (step->argument & STEP_ABRUPT) != 0 ? -ERR_TIMEOUT : 0);
}
