/* Clients of other nodes come over the fabric: each stream of it is a way to the egress node's side. */
#include "agent/access/access_impl.h"

#include "fabric/datagram/datagram.h"
#include "fabric/stream_offer.h"
#include "stream/datagram_batch.h"

struct carrier {
    struct access *a;
    struct fabric_stream *stream;
    struct way *way;          /* NULL until the request came */
    LIST_ENTRY(carrier) link; /* in `new_carriers` while `way` is NULL */
    bool datagrams;
};

static int carrier_send(void *data, struct blob frame)
{
    struct carrier *c = data;
    if (c->datagrams && datagram_is_batch(frame)) {
        fabric_stream_send_datagrams(c->stream, frame);
        return 0;
    }
    return fabric_stream_send(c->stream, frame);
}

static void on_datagrams(struct fabric_stream *s, void *data, struct blob batch)
{
    const struct carrier *c = data;
    (void)s;
    way_frame(c->way, batch);
}

static bool carrier_enable_datagrams(void *data, struct blob user)
{
    struct carrier *c = data;
    c->datagrams = fabric_stream_enable_datagrams(c->stream, user, on_datagrams);
    return c->datagrams;
}

static int carrier_offer(void *data, struct blob head, struct blob body, bool can_wait)
{
    struct carrier *c = data;
    return can_wait ? fabric_stream_offer(c->stream, head, body)
                    : fabric_stream_send_parts(c->stream, head, body);
}

static void carrier_close(void *data)
{
    struct carrier *c = data;
    if (c->a->closing) { /* no end, but a way that is lost */
        fabric_stream_reset(c->stream, -ERR_CANCELED);
    } else {
        fabric_stream_close(c->stream);
    }
    free(c);
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    struct carrier *c = data;
    if (c->way != NULL) {
        way_frame(c->way, frame);
        return;
    }
    const struct access_link link = {.data = c,
                                     .send = carrier_send,
                                     .close = carrier_close,
                                     .enable_datagrams = carrier_enable_datagrams,
                                     .offer = carrier_offer};
    LIST_REMOVE(c, link);
    c->way = way_open(c->a, &fabric_stream_peer(s)->identity.node_id, frame, &link);
    way_begin(c->way);
}

static void on_carrier_closed(struct fabric_stream *s, void *data, int rc)
{
    struct carrier *c = data;
    struct way *w = c->way;
    (void)s;
    if (w == NULL) {
        LIST_REMOVE(c, link);
    }
    free(c);
    if (w != NULL) {
        way_gone(w, rc);
    }
}

static void on_drained(struct fabric_stream *s, void *data)
{
    struct carrier *c = data;
    (void)s;
    if (c->way != NULL) {
        way_drained(c->way);
    }
}

static void on_stream(void *data, struct fabric_stream *s)
{
    static const struct fabric_stream_vtab vtab = {
        .frame = on_frame, .closed = on_carrier_closed, .drained = on_drained};
    struct access *a = data;
    struct carrier *c = xcalloc(1, sizeof *c);
    *c = (struct carrier){.a = a, .stream = s};
    LIST_INSERT_HEAD(&a->new_carriers, c, link);
    fabric_stream_accept(s, &vtab, c);
}

void egress_serve(struct access *a)
{
    fabric_serve(a->cfg.fabric, &(struct fabric_service){.name = ACCESS_SERVICE,
                                                         .frame_max_bytes = ACCESS_FRAME_MAX,
                                                         .data = a,
                                                         .stream = on_stream});
}

void egress_withdraw(struct access *a)
{
    struct carrier *next;
    fabric_withdraw(a->cfg.fabric, a);
    for (struct carrier *c = LIST_FIRST(&a->new_carriers); c != NULL; c = next) {
        next = LIST_NEXT(c, link);
        carrier_close(c);
    }
    LIST_INIT(&a->new_carriers);
}
