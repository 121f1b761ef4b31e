/* The first contact of a starting node. An authority that is down costs a whole dial timeout, during which a user waits for
 * the client node. If the chosen authority has not answered after a moment, the node therefore dials the others too.
 *
 *   the uplink's first try -> first_contact_tick, DELAY_MS later -> a stream to each other authority
 *   one of them opens while the uplink still connects -> the uplink continues there
 *   the uplink connects, or the agent closes -> first_contact_cancel
 *
 * Later tries dial one authority at a time, so that the loss of an authority does not multiply the reconnections. */
#include "agent/agent_impl.h"

#define DELAY_MS 500

static bool is_connecting(const struct agent *a)
{
    return a->uplink.state == UPLINK_TRYING && a->stream != NULL &&
           fabric_stream_peer(a->stream) == NULL;
}

void first_contact_cancel(struct agent *a)
{
    a->first_contact.done = true;
    for (size_t i = 0; i < AUTHORITIES_MAX; i++) {
        struct fabric_stream *s = a->first_contact.streams[i];
        if (s != NULL) {
            a->first_contact.streams[i] = NULL;
            fabric_stream_reset(s, -ERR_CANCELED);
        }
    }
}

static void on_opened(struct fabric_stream *s, void *data)
{
    struct agent *a = data;
    const struct uuid authority = fabric_stream_peer(s)->identity.node_id;
    first_contact_cancel(a);
    if (is_connecting(a)) {
        agent_found(a, &authority);
    }
}

static void on_closed(struct fabric_stream *s, void *data, int rc)
{
    struct agent *a = data;
    (void)rc;
    for (size_t i = 0; i < AUTHORITIES_MAX; i++) {
        if (a->first_contact.streams[i] == s) {
            a->first_contact.streams[i] = NULL;
        }
    }
}

static void on_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    (void)s;
    (void)data;
    (void)frame; /* these streams subscribe to nothing */
}

static const struct fabric_stream_vtab vtab = {
    .frame = on_frame, .closed = on_closed, .opened = on_opened};

static void dial_others(struct agent *a)
{
    for (size_t i = 0; i < a->uplink.count; i++) {
        const struct fabric_stream_to to = {
            .node_id = a->uplink.authorities[i], .service = "config", .routine = true};
        if (i != a->uplink.current) {
            /* After a failure, the uplink still tries this authority in its turn. */
            (void)fabric_stream_open(a->fabric, &to, &vtab, a, &a->first_contact.streams[i]);
        }
    }
}

uint64_t first_contact_tick(struct agent *a)
{
    struct agent_first_contact *f = &a->first_contact;
    if (a->uplink.state == UPLINK_UP || a->uplink.local) {
        first_contact_cancel(a);
    }
    if (f->done || !is_connecting(a)) {
        return 0;
    }
    if (f->dial_at_ms == 0) {
        f->dial_at_ms = agent_mono_ms() + DELAY_MS;
    }
    if (agent_mono_ms() < f->dial_at_ms) {
        return f->dial_at_ms;
    }
    f->done = true;
    dial_others(a);
    return 0;
}
