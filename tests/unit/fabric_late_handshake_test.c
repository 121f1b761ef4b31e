/* A peer that was stalled answers a handshake late, and the dialler takes the delay for the round-trip time. The new
 * connection must still send link probes on time, or the overlay takes a healthy link for a dead one. */
#include "lib/fabric_relays.h"
#include "lib/quick_time.h"

#include "fabric/mesh/mesh_link.h"

#include <setjmp.h>
#include <cmocka.h>

#define ETHERNET_PAYLOAD 1472
#define STEP_MS 5

/* The receive buffer of a stalled process. */
struct socket_buffer {
    struct {
        struct addr from;
        struct source src;
        uint8_t data[ETHERNET_PAYLOAD];
        size_t len;
    } packet[64];
    size_t count;
};

static bool hold_packet(void *data, const struct addr *from, const struct source *src,
                        struct blob packet)
{
    struct socket_buffer *b = data;
    assert_true(b->count < ARRAY_SIZE(b->packet) && packet.len <= ETHERNET_PAYLOAD);
    b->packet[b->count].from = *from;
    b->packet[b->count].src = *src;
    b->packet[b->count].len = packet.len;
    memcpy(b->packet[b->count++].data, packet.data, packet.len);
    return false;
}

/* Counts steps, so that a busy machine does not take turns away from the loop. */
static void run_ms(struct relay_world *w, uint64_t ms)
{
    for (uint64_t i = 0; i < ms / STEP_MS; i++) {
        uv_sleep(STEP_MS); /* in quick time */
        fabric_world_spin(&w->e.w, 2);
    }
}

static struct session *dial_stalled(struct relay_node *a, struct relay_node *b, uint64_t stall_ms)
{
    struct socket_buffer *held = xcalloc(1, sizeof *held);
    b->n->net.seam.data = held;
    b->n->net.seam.receives = hold_packet;
    relay_world_link(a, b);
    run_ms(a->rw, stall_ms);
    fabric_node_net(a->n)->drop_above = ETHERNET_PAYLOAD;
    fabric_node_net(b->n)->drop_above = ETHERNET_PAYLOAD;
    fabric_tick(b->n->f);
    for (size_t i = 0; i < held->count; i++) {
        endpoint_receive(b->n->f, &held->packet[i].from, &held->packet[i].src,
                         blob_of(held->packet[i].data, held->packet[i].len));
    }
    free(held);
    relay_world_settle(a->rw);
    return relay_carrier(peer_find(a->n->f, &b->n->id), false);
}

static bool has_sent_all(void *data)
{
    const struct session *ss = data;
    return ss->datagram_count == 0;
}

/* Sends a burst like the one of several sessions that move to this neighbour. */
static void send_burst(struct relay_world *w, struct session *ss)
{
    static const uint8_t packet[1000] = {OVERLAY_PADDING};
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(session_datagram(ss, blob_of(packet, sizeof packet)), 0);
    }
    fabric_world_run(&w->e.w, has_sent_all, ss);
}

static void test_probe_follows_a_burst_on_time_after_a_late_handshake(void **state)
{
    (void)state;
    for (uint64_t stall_ms = 500; stall_ms < 6000; stall_ms += 600) {
        struct relay_world *w = relay_world_new();
        struct relay_node *a = relay_world_add(w, false);
        struct relay_node *b = relay_world_add(w, true);
        struct session *ss = dial_stalled(a, b, stall_ms);
        send_burst(w, ss);
        assert_int_equal(session_datagram(ss, blob_str("probe")), 0);
        run_ms(w, MESH_PROBE_US / 1000);
        if (!has_sent_all(ss)) {
            fail_msg("the probe is late after a stall of %u ms", (unsigned)stall_ms);
        }
        relay_world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_probe_follows_a_burst_on_time_after_a_late_handshake),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
