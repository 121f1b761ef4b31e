/* The subnet routers, in place of the gateway's sessions. Each stream has a real duct, with frames without positions. */
#include "fuzz/gateway/steps.h"
#include "fuzz/support/ip_packet.h"
#include "fuzz/support/wrap.h"

#include "client/tunnel/tunnel.h"
#include "vpn/packets.h"

#include <endian.h>
#include <sys/queue.h>

WRAPPED(tunnel_open);
WRAPPED(tunnel_add);
WRAPPED(tunnel_close);

struct tunnel {
    struct tunnel_config config;
    struct duct duct;
    TAILQ_ENTRY(tunnel) link;
};
static TAILQ_HEAD(, tunnel) open_tunnels = TAILQ_HEAD_INITIALIZER(open_tunnels);

static int observe_frame(void *data, struct blob frame)
{
    const size_t packet_at = 1 + sizeof(uint64_t) + PACKETS_HEAD;
    (void)data;
    if (frame.len > packet_at && frame.data[0] == 'D' && frame.data[packet_at - 1] == PACKETS_IP) {
        ip_packet_observe("router", blob_of(frame.data + packet_at, frame.len - packet_at));
    }
    return 0;
}

static void free_mock_tunnel(void *data, int rc, const char *why)
{
    (void)rc;
    (void)why;
    free(data);
}

struct tunnel *__wrap_tunnel_open(const struct tunnel_config *cfg)
{
    struct tunnel *t = xcalloc(1, sizeof *t);
    t->config = *cfg;
    duct_init(&t->duct,
              &(struct duct_config){
                  .loop = cfg->loop, .data = t, .send = observe_frame, .ended = free_mock_tunnel});
    TAILQ_INSERT_TAIL(&open_tunnels, t, link);
    return t;
}

void __wrap_tunnel_add(struct tunnel *t, const struct tunnel_stream *s)
{
    duct_plug_in(&t->duct, s->plug);
    CHECK(duct_link(&t->duct, 0, DUCT_EXACT) == 0);
}

void __wrap_tunnel_close(struct tunnel *t)
{
    TAILQ_REMOVE(&open_tunnels, t, link);
    duct_end(&t->duct, 0, "");
}

static int send_to_gateway(struct tunnel *t, char type, struct blob body)
{
    const uint32_t len = htobe32((uint32_t)(sizeof type + body.len));
    AUTO_BUF(frame, SIZE_MAX);
    const uint64_t position = htobe64(t->duct.received);
    buf_add_str(&frame, "D");
    buf_add(&frame, &position, sizeof position);
    buf_add(&frame, &len, sizeof len);
    buf_add(&frame, &type, sizeof type);
    buf_add(&frame, body.data, body.len);
    return duct_frame(&t->duct, buf_blob(&frame));
}

void mock_router_step(const struct script_step *step)
{
    struct tunnel *t = TAILQ_FIRST(&open_tunnels);
    for (unsigned i = 0; t != NULL && i < step->argument; i++) {
        t = TAILQ_NEXT(t, link);
    }
    if (t == NULL) {
        return;
    }
    const char type = step->action == ROUTER_PACKET ? PACKETS_IP : PACKETS_SAID;
    const int rc = step->action == ROUTER_LOST ? -ERR_CLOSED
                                               : send_to_gateway(t, type, step->payload);
    if (rc != 0) {
        t->config.ended(t->config.data, rc, "", &UUID_NIL);
    }
}
