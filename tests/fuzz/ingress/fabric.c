#include "fuzz/ingress/scene.h"

#include "lib/pki_fixture.h"

#include <utlist.h>

struct frame {
    struct frame *next;
    size_t len;
    uint8_t bytes[];
};

/* One end of a stream. */
struct fabric_stream {
    enum { END_DIALLING, END_OFFERED, END_OPEN, END_CLOSED } state;
    struct fabric_stream *other; /* NULL: it has closed with `rc` */
    int rc;
    const struct fabric_stream_vtab *vtab;
    void *data;
    struct frame *inbox;
    struct fabric_stream *next;
};

struct fabric_request {
    struct fabric_call *call;
    int rc;
    struct fabric_request *next;
};

static struct fabric_service service, probe_service;
static struct fabric_request *requests;
static struct fabric_stream *ends;

static struct fabric_stream *add_end(const struct fabric_stream *initial)
{
    struct fabric_stream *s = memcpy(xmalloc(sizeof *s), initial, sizeof *s);
    LL_APPEND(ends, s);
    return s;
}

static void enqueue(struct fabric_stream *to, struct blob bytes)
{
    struct frame *frame = xmalloc(sizeof *frame + bytes.len);
    frame->len = bytes.len;
    memcpy(frame->bytes, bytes.data, bytes.len);
    LL_APPEND(to->inbox, frame);
}

WRAPPED(fabric_serve);
void __wrap_fabric_serve(struct fabric *f, const struct fabric_service *offered)
{
    (void)f;
    *(offered->request != NULL ? &probe_service : &service) = *offered;
}

WRAPPED(fabric_call_start);
int __wrap_fabric_call_start(struct fabric *f, struct fabric_call *call, const struct uuid *to,
                             const char *name, struct blob body, uint32_t deadline_ms,
                             fabric_call_cb cb)
{
    (void)f, (void)name, (void)deadline_ms;
    struct fabric_request *rq = xmalloc(sizeof *rq);
    *rq = (struct fabric_request){.call = call, .rc = -ERR_DENIED};
    call->cb = cb;
    call->impl = rq;
    call->answered = !conditions[PROBES_DENIED];
    LL_APPEND(requests, rq);
    if (conditions[SECOND_REFUSES] && to->b[0] == SECOND_AUTHORITY) {
        rq->rc = -ERR_NO_QUORUM;
    } else if (!conditions[PROBES_DENIED]) {
        probe_service.request(probe_service.data, rq, body);
    }
    return 0;
}

WRAPPED(fabric_answer);
void __wrap_fabric_answer(struct fabric_request *rq, int rc, struct blob body)
{
    (void)body;
    rq->rc = rc;
}

WRAPPED(fabric_call_cancel);
void __wrap_fabric_call_cancel(struct fabric_call *call)
{
    ((struct fabric_request *)call->impl)->rc = -ERR_CANCELED;
}

WRAPPED(fabric_peer_connected);
bool __wrap_fabric_peer_connected(const struct fabric *f, const struct uuid *id)
{
    (void)f, (void)id;
    return !conditions[UNREACHABLE];
}

WRAPPED(fabric_peer_keep);
void __wrap_fabric_peer_keep(struct fabric *f, const struct uuid *id, bool keep)
{
    (void)f, (void)id, (void)keep;
}

WRAPPED(fabric_stream_open);
int __wrap_fabric_stream_open(struct fabric *f, const struct fabric_stream_to *to,
                              const struct fabric_stream_vtab *vtab, void *data,
                              struct fabric_stream **ret)
{
    (void)f;
    CHECK(config_lists_authority(agent_in_force(NULL), &to->node_id));
    fuzz_observe("dial %u", to->node_id.b[0]);
    if (conditions[UNREACHABLE]) {
        return -ERR_UNREACHABLE;
    }
    struct fabric_stream *s = add_end(&(struct fabric_stream){.vtab = vtab, .data = data});
    s->other = add_end(&(struct fabric_stream){.state = END_OFFERED, .other = s});
    *ret = s;
    return 0;
}

WRAPPED(fabric_stream_accept);
void __wrap_fabric_stream_accept(struct fabric_stream *s, const struct fabric_stream_vtab *vtab,
                                 void *data)
{
    CHECK(!conditions[ROLE_REVOKED]);
    s->state = END_OPEN;
    s->vtab = vtab;
    s->data = data;
}

WRAPPED(fabric_stream_peer);
const struct fabric_peer *__wrap_fabric_stream_peer(const struct fabric_stream *s)
{
    static struct fabric_peer edge;
    (void)s;
    edge.identity.node_id = test_uuid(EDGE_NODE);
    return &edge;
}

WRAPPED(fabric_stream_send);
int __wrap_fabric_stream_send(struct fabric_stream *s, struct blob frame)
{
    CHECK(s->state != END_CLOSED && frame.len <= service.frame_max_bytes);
    if (s->other != NULL) {
        enqueue(s->other, frame);
    }
    return 0;
}

WRAPPED(fabric_stream_reset);
void __wrap_fabric_stream_reset(struct fabric_stream *s, int rc)
{
    CHECK(s->state != END_CLOSED);
    s->state = END_CLOSED;
    if (s->other != NULL) {
        s->other->other = NULL;
        s->other->rc = rc;
    }
}

WRAPPED(fabric_stream_close);
void __wrap_fabric_stream_close(struct fabric_stream *s)
{
    __wrap_fabric_stream_reset(s, 0);
}

void mock_fabric_send_hello(struct blob frame)
{
    enqueue(add_end(&(struct fabric_stream){.state = END_OFFERED}), frame);
}

void mock_fabric_break(void)
{
    for (struct fabric_stream *s = ends; s != NULL; s = s->next) {
        s->other = NULL;
        s->rc = -ERR_TIMEOUT;
    }
}

static void deliver_frames(struct fabric_stream *s)
{
    while (s->inbox != NULL) {
        struct frame *frame = s->inbox;
        s->inbox = frame->next;
        if (s->state == END_OPEN) {
            s->vtab->frame(s, s->data, blob_of(frame->bytes, frame->len));
        }
        free(frame);
    }
}

static bool move_end(struct fabric_stream *s)
{
    if (s->state == END_DIALLING) {
        s->state = END_OPEN;
        s->vtab->opened(s, s->data);
    } else if (s->state == END_OFFERED) {
        service.stream(service.data, s);
    } else if (s->inbox != NULL) {
        deliver_frames(s);
    } else if (s->state == END_CLOSED) {
        LL_DELETE(ends, s);
        free(s);
    } else if (s->other == NULL) {
        s->state = END_CLOSED;
        s->vtab->closed(s, s->data, s->rc);
    } else {
        return false;
    }
    return true;
}

bool mock_fabric_move(void)
{
    bool moved = requests != NULL;
    while (requests != NULL) {
        struct fabric_request *rq = requests;
        requests = rq->next;
        rq->call->cb(rq->call, rq->rc, blob_of(NULL, 0));
        free(rq);
    }
    for (struct fabric_stream *s = ends, *next; s != NULL; s = next) {
        next = s->next;
        moved |= move_end(s);
    }
    return moved;
}
