/* Steps that use streams and calls, and the services that every host offers for them. */
#include "fuzz/support/quic/parts.h"

#include "base/clock.h"
#include "fabric/datagram/datagram.h"
#include "fuzz/support/seed.h"
#include "stream/datagram_batch.h"

#include <ctype.h>

#define SERVICE_NAME_BYTES 40
#define CALL_DEADLINE_MS 3000
#define FILLER_BYTES 4000
#define FILLERS_MAX 64

static const uint8_t FILLER[FILLER_BYTES];

static void observe_bytes(const char *event, struct blob bytes)
{
    char text[80] = "";
    for (size_t i = 0; i < bytes.len && i < sizeof text - 1; i++) {
        text[i] = isprint(bytes.data[i]) ? (char)bytes.data[i] : '.';
    }
    fuzz_observe("%s %s (%zu bytes)", event, text, bytes.len);
}

/* The data of a stream is its place in host->streams. */
static void on_stream_closed(struct fabric_stream *s, void *data, int rc)
{
    struct fabric_stream **latest = data;
    if (s->local) {
        fuzz_observe("closed: %s", err_slug(rc));
    }
    if (*latest == s) {
        *latest = NULL;
    }
}

/* --- services --- */

static struct host *checked_member(const struct fabric_peer *peer)
{
    CHECK(peer != NULL && peer->authenticated);
    struct host *member = host_by_id(&peer->identity.node_id);
    CHECK(member != NULL);
    return member;
}

static void echo_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)data;
    (void)fabric_stream_send(s, frame);
}

static void echo_datagrams(struct fabric_stream *s, void *data, struct blob batch)
{
    (void)data;
    fabric_stream_send_datagrams(s, batch);
}

static void accept_echo(void *data, struct fabric_stream *s)
{
    static const struct fabric_stream_vtab vtab = {.frame = echo_frame, .closed = on_stream_closed};
    struct host *h = data;
    const struct host *peer = checked_member(fabric_stream_peer(s));
    CHECK(!s->ss->unproven && !s->ss->suspended);
    h->streams[host_index(peer)] = s;
    fabric_stream_accept(s, &vtab, &h->streams[host_index(peer)]);
    (void)fabric_stream_enable_datagrams(s, blob_str(peer->name), echo_datagrams);
}

static void answer_member(void *data, struct fabric_request *rq, struct blob body)
{
    (void)data;
    (void)checked_member(fabric_request_peer(rq));
    fabric_answer(rq, fabric_request_left_ms(rq) > 0 ? 0 : -ERR_TIMEOUT, body);
}

static void answer_authority(void *data, struct fabric_request *rq, struct blob body)
{
    CHECK(checked_member(fabric_request_peer(rq)) == world.hosts);
    answer_member(data, rq, body);
}

void streams_serve(struct host *h)
{
    const struct fabric_service services[] = {
        {.name = "echo", .data = h, .stream = accept_echo},
        {.name = "ping", .request = answer_member, .answer_max_bytes = 16},
        {.name = "restricted", .flags = FABRIC_SVC_AUTHORITY, .request = answer_authority},
    };
    for (size_t i = 0; i < ARRAY_SIZE(services); i++) {
        fabric_serve(h->fabric, &services[i]);
    }
}

/* --- streams --- */

/* Returns the bytes after the first space. */
static struct blob split_service(struct blob payload, char ret_name[SERVICE_NAME_BYTES])
{
    size_t len = 0;
    for (; len < payload.len && len < SERVICE_NAME_BYTES - 1 && payload.data[len] != ' '; len++) {
        ret_name[len] = (char)payload.data[len];
    }
    ret_name[len] = '\0';
    len += len < payload.len;
    return blob_of(payload.data + len, payload.len - len);
}

static void observe_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s, (void)data;
    observe_bytes("frame", frame);
    if (world.received != NULL) {
        world.received(frame);
    }
}

static void observe_datagrams(struct fabric_stream *s, void *data, struct blob batch)
{
    struct blob records, datagram;
    (void)s, (void)data;
    CHECK(datagram_batch_open(blob_of(batch.data + 1, batch.len - 1), clock_host_ms(), &records) ==
          0);
    while (datagram_record_next(&records, &datagram)) {
        observe_bytes("datagram", datagram);
    }
}

static const struct fabric_stream_vtab opener_vtab = {.frame = observe_frame,
                                                      .closed = on_stream_closed};

static struct fabric_stream **latest_stream(const struct step *step)
{
    return &step->from->streams[host_index(step->to)];
}

void step_open(const struct step *step)
{
    struct fabric_stream **latest = latest_stream(step);
    char service[SERVICE_NAME_BYTES];
    (void)split_service(step->payload, service);
    const struct fabric_stream_to to = {.node_id = step->from->key != NULL ? step->to->id
                                                                           : UUID_NIL,
                                        .enroll_addr = network_address(host_index(step->to)),
                                        .service = service,
                                        .bulk = (step->option & ON_BULK) != 0,
                                        .prompt = (step->option & OPEN_PROMPT) != 0,
                                        .eager = (step->option & OPEN_EAGER) != 0};
    const int rc = fabric_stream_open(step->from->fabric, &to, &opener_vtab, latest, latest);
    fuzz_observe("open: %s", err_slug(rc));
}

/* The fabric itself sends only whole frames. */
static void send_bytes(struct fabric_stream *s, struct blob bytes)
{
    if (bytes.len == 0 || s->tx_fin || s->tx_shut) {
        return;
    }
    struct chunk *c = xmalloc(sizeof *c + bytes.len);
    s->tx_offset += bytes.len;
    s->tx_unsent += bytes.len;
    *c = (struct chunk){.end = s->tx_offset, .len = bytes.len, .cap = bytes.len};
    memcpy(c->data, bytes.data, bytes.len);
    *(s->tx_last != NULL ? &s->tx_last->next : &s->tx_first) = c;
    s->tx_last = c;
    if (s->tx_cur == NULL) {
        s->tx_cur = c;
        s->tx_cur_off = 0;
    }
    stream_wake(s);
}

void step_open_raw(const struct step *step)
{
    struct session *ss = step_session(step);
    if (ss == NULL) {
        return;
    }
    struct fabric_stream *s = stream_new(ss->f, true, ss->kind == KIND_BULK);
    s->vtab = opener_vtab;
    s->data = latest_stream(step);
    *latest_stream(step) = s;
    send_bytes(s, step->payload);
    stream_bind(s, ss);
}

static void send_datagram(struct fabric_stream *s, struct blob datagram)
{
    if (datagram.len == 0 || datagram.len > DATAGRAM_MAX_BYTES || s->state != STREAM_OPEN ||
        !fabric_stream_enable_datagrams(s, blob_str("user"), observe_datagrams)) {
        return;
    }
    struct datagram_batch *batch = datagram_batch_new(clock_host_ms());
    CHECK(datagram_batch_add(batch, datagram));
    fabric_stream_send_datagrams(s, blob_of(batch->frame, batch->len));
    free(batch);
}

static void send_one_frame(struct fabric_stream *s, struct blob frame)
{
    (void)fabric_stream_send(s, frame);
}

/* For many frames or datagrams, the first byte of the payload is their number. */
void step_send(const struct step *step)
{
    static const struct {
        void (*send)(struct fabric_stream *s, struct blob bytes);
        bool many;
    } modes[] = {[SEND_FRAME] = {send_one_frame, false},
                 [SEND_BYTES] = {send_bytes, false},
                 [SEND_MANY_FRAMES] = {send_one_frame, true},
                 [SEND_DATAGRAM] = {send_datagram, false},
                 [SEND_MANY_DATAGRAMS] = {send_datagram, true}};
    struct fabric_stream *s = *latest_stream(step);
    const unsigned mode = step->option % SEND_MODES;
    const unsigned count = modes[mode].many ? step_number(step) % FILLERS_MAX : 1;
    for (unsigned i = 0; s != NULL && i < count; i++) {
        modes[mode].send(s, modes[mode].many ? blob_of(FILLER, sizeof FILLER) : step->payload);
    }
}

void step_control(const struct step *step)
{
    struct fabric_stream *s = *latest_stream(step);
    if (s == NULL) {
        return;
    }
    switch ((enum stream_control)(step->option % (CONTROL_TOGGLE_PAUSE + 1))) {
        case CONTROL_CLOSE:
            *latest_stream(step) = NULL;
            fabric_stream_close(s);
            break;
        case CONTROL_FINISH:
            stream_finish(s);
            break;
        case CONTROL_RESET:
            *latest_stream(step) = NULL;
            fabric_stream_reset(s, -step_number(step));
            break;
        case CONTROL_TOGGLE_PAUSE:
            fabric_stream_pause(s, !s->paused);
            break;
    }
}

/* --- calls --- */

static void observe_answer(struct fabric_call *call, int rc, struct blob body)
{
    if (rc == 0) {
        observe_bytes("answer", body);
    } else {
        fuzz_observe("call: %s", err_slug(rc));
    }
    free(call);
}

void step_call(const struct step *step)
{
    struct fabric_call *call = xcalloc(1, sizeof *call);
    char service[SERVICE_NAME_BYTES];
    const struct blob body = split_service(step->payload, service);
    const int rc = fabric_call_start(step->from->fabric, call, &step->to->id, service, body,
                                     CALL_DEADLINE_MS, observe_answer);
    if (rc != 0) {
        observe_answer(call, rc, body);
    } else if ((step->option & CALL_CANCELED) != 0) {
        fabric_call_cancel(call);
    }
}

static void put_forged_answer(struct fabric_stream *s)
{
    const struct host *h = s->f->cfg.data;
    stream_put_frame(s, blob_of(NULL, 0), buf_blob(&h->forged_answer));
}

/* The caller reads only the first frame, which includes the error code. */
static void forge_call_answer(void *data, struct fabric_request *rq, struct blob body)
{
    (void)data, (void)body;
    put_forged_answer(rq->s);
    fabric_answer(rq, 0, blob_of(NULL, 0));
}

static void forge_stream_answer(void *data, struct fabric_stream *s)
{
    static const struct fabric_stream_vtab vtab = {.closed = on_stream_closed};
    static struct fabric_stream *none;
    (void)data;
    fabric_stream_accept(s, &vtab, &none);
    put_forged_answer(s);
}

void step_answer(const struct step *step)
{
    struct fabric *f = step->from->fabric;
    char name[SERVICE_NAME_BYTES];
    const struct blob frame = split_service(step->payload, name);
    const struct fabric_service *found = fabric_service_find(f, blob_str(name));
    if (found == NULL) {
        return;
    }
    struct fabric_service *service = &f->services[found - f->services];
    if (service->request != NULL) {
        service->request = forge_call_answer;
    } else {
        service->stream = forge_stream_answer;
    }
    buf_clear(&step->from->forged_answer);
    buf_add(&step->from->forged_answer, frame.data, frame.len);
}
