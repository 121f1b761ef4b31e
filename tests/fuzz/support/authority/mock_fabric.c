#include "fuzz/support/authority/mock_fabric.h"
#include "fuzz/support/wrap.h"

#include "fabric/peer_exit.h"

WRAPPED(fabric_answer);
WRAPPED(fabric_call_start);
WRAPPED(fabric_enroll_wait_ms);
WRAPPED(fabric_local_addr);
WRAPPED(fabric_mark_version);
WRAPPED(fabric_on_peer_exit);
WRAPPED(fabric_peer_connected);
WRAPPED(fabric_peer_ip);
WRAPPED(fabric_peer_set);
WRAPPED(fabric_request_left_ms);
WRAPPED(fabric_request_peer);
WRAPPED(fabric_serve);
WRAPPED(fabric_stream_accept);
WRAPPED(fabric_stream_close);
WRAPPED(fabric_stream_peer);
WRAPPED(fabric_stream_reset);
WRAPPED(fabric_stream_send);

static struct fabric_service services[32];
static size_t service_count, open_calls;

void __wrap_fabric_serve(struct fabric *f, const struct fabric_service *service)
{
    (void)f;
    CHECK(service_count < ARRAY_SIZE(services));
    services[service_count++] = *service;
}

static const struct fabric_service *find_service(const char *name)
{
    for (size_t i = 0; i < service_count; i++) {
        if (strcmp(services[i].name, name) == 0) {
            return &services[i];
        }
    }
    fatal("the authority has no service %s", name);
}

static bool fits(const struct fabric_service *service, struct blob frame)
{
    return frame.len <= (service->frame_max_bytes != 0 ? service->frame_max_bytes : RPC_FRAME_MAX);
}

void mock_fabric_close(void)
{
    CHECK(open_calls == 0);
    service_count = 0;
}

/* --- calls --- */

struct mock_request {
    const struct fabric_peer *peer;
    const char *service;
    mock_reply_fn *reply;
};

void mock_call(const struct fabric_peer *from, const char *service, struct blob body,
               mock_reply_fn *reply)
{
    const struct fabric_service *s = find_service(service);
    if (fits(s, body)) {
        struct mock_request *request = xmalloc(sizeof *request);
        *request = (struct mock_request){from, s->name, reply};
        open_calls++;
        s->request(s->data, (struct fabric_request *)request, body);
    }
}

const struct fabric_peer *__wrap_fabric_request_peer(const struct fabric_request *rq)
{
    return ((const struct mock_request *)rq)->peer;
}

/* The mock has no sessions: a caller's peer keeps the version that the target gave it. */
void __wrap_fabric_mark_version(struct fabric_request *rq, enum fabric_version version)
{
    (void)rq;
    (void)version;
}

uint32_t __wrap_fabric_request_left_ms(const struct fabric_request *rq)
{
    (void)rq;
    return 5000;
}

void __wrap_fabric_answer(struct fabric_request *rq, int rc, struct blob body)
{
    struct mock_request *request = (struct mock_request *)rq;
    request->reply(request->peer, request->service, rc, body);
    open_calls--;
    free(request);
}

/* --- streams --- */

void mock_stream_open(struct mock_stream *s, const struct fabric_peer *from, const char *service,
                      mock_reply_fn *reply)
{
    *s = (struct mock_stream){.peer = from, .reply = reply, .service = find_service(service)};
    s->service->stream(s->service->data, (struct fabric_stream *)s);
}

void mock_stream_send(struct mock_stream *s, struct blob frame)
{
    if (s->vtab != NULL && fits(s->service, frame)) {
        s->vtab->frame((struct fabric_stream *)s, s->data, frame);
    }
}

void mock_stream_close(struct mock_stream *s)
{
    if (s->vtab != NULL) {
        s->vtab->closed((struct fabric_stream *)s, s->data, -ERR_CLOSED);
        s->vtab = NULL;
    }
}

void __wrap_fabric_stream_accept(struct fabric_stream *stream,
                                 const struct fabric_stream_vtab *vtab, void *data)
{
    struct mock_stream *s = (struct mock_stream *)stream;
    s->vtab = vtab;
    s->data = data;
}

const struct fabric_peer *__wrap_fabric_stream_peer(const struct fabric_stream *stream)
{
    return ((const struct mock_stream *)stream)->peer;
}

int __wrap_fabric_stream_send(struct fabric_stream *stream, struct blob frame)
{
    const struct mock_stream *s = (struct mock_stream *)stream;
    CHECK(s->vtab != NULL);
    if (s->is_full) {
        return -ERR_BUSY;
    }
    s->reply(s->peer, s->service->name, 0, frame);
    return 0;
}

void __wrap_fabric_stream_close(struct fabric_stream *stream)
{
    ((struct mock_stream *)stream)->vtab = NULL;
}

void __wrap_fabric_stream_reset(struct fabric_stream *stream, int rc)
{
    struct mock_stream *s = (struct mock_stream *)stream;
    s->vtab = NULL;
    s->reply(s->peer, s->service->name, rc, blob_of(NULL, 0));
}

/* --- the network --- */

int __wrap_fabric_call_start(struct fabric *f, struct fabric_call *call, const struct uuid *to,
                             const char *service, struct blob body, uint32_t deadline_ms,
                             fabric_call_cb cb)
{
    (void)f, (void)call, (void)to, (void)service, (void)body, (void)deadline_ms, (void)cb;
    return -ERR_UNREACHABLE;
}

uint32_t __wrap_fabric_enroll_wait_ms(const struct fabric *f, const struct addr *from)
{
    (void)f, (void)from;
    return 0;
}

void __wrap_fabric_local_addr(const struct fabric *f, struct addr *ret)
{
    (void)f;
    CHECK(addr_parse("192.0.2.1:7440", ret, NULL) == 0);
}

void __wrap_fabric_on_peer_exit(struct fabric *f, fabric_peer_exit_cb cb, void *data)
{
    (void)f, (void)cb, (void)data;
}

bool __wrap_fabric_peer_connected(const struct fabric *f, const struct uuid *id)
{
    (void)f, (void)id;
    return false;
}

void __wrap_fabric_peer_ip(const struct fabric *f, const struct uuid *id, char ret[ADDR_TEXT_MAX])
{
    (void)f, (void)id;
    (void)snprintf(ret, ADDR_TEXT_MAX, "192.0.2.2");
}

void __wrap_fabric_peer_set(struct fabric *f, const struct uuid *id, const struct addr *addrs,
                            size_t n)
{
    (void)f, (void)id, (void)addrs, (void)n;
}
