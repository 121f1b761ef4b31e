/* Packets over two ducts without a socket: each arrives whole, and both ends hear of room and of the end. */
#include "lib/duct_pair.h"
#include "lib/quick_time.h"

#include "vpn/packets.h"

#include <netinet/in.h>

struct side {
    struct packets packets;
    unsigned came, said, room, ended;
    unsigned by_protocol[UINT8_MAX + 1];
    size_t next; /* the length of the packet that is expected */
};

/* From nothing to 64 KiB. */
static size_t length_after(size_t len)
{
    return (len * 7 + 13) % (PACKETS_MAX + 1);
}

static void on_ip(void *data, struct blob packet)
{
    struct side *s = data;
    assert_int_equal(packet.len, s->next);
    for (size_t i = 0; i < packet.len; i++) {
        assert_int_equal(packet.data[i], (uint8_t)(s->next + i));
    }
    s->next = length_after(s->next);
    s->came++;
}

static void on_said(void *data, struct blob message)
{
    struct side *s = data;
    assert_true(blob_equal(message, blob_str("hello")));
    s->said++;
}

static void on_room(void *data)
{
    ((struct side *)data)->room++;
}

static void on_ended(void *data)
{
    ((struct side *)data)->ended++;
}

static void plug(struct duct_pair *p, struct end *e, struct side *s)
{
    e->fd = -1;
    begin_duct(p, e);
    packets_init(&s->packets,
                 &(struct packets){
                     .data = s, .ip = on_ip, .said = on_said, .room = on_room, .ended = on_ended});
    duct_plug_in(&e->duct, &s->packets.plug);
}

static bool send_next(struct side *s, size_t *len)
{
    uint8_t *frame = xmalloc(PACKETS_HEAD + PACKETS_MAX);
    for (size_t i = 0; i < *len; i++) {
        frame[PACKETS_HEAD + i] = (uint8_t)(*len + i);
    }
    bool sent = packets_send(&s->packets, frame, PACKETS_HEAD + *len) == 0;
    packets_flush(&s->packets);
    *len = sent ? length_after(*len) : *len;
    free(frame);
    return sent;
}

static void end_all(struct duct_pair *p, struct side *a, struct side *b)
{
    packets_fini(&a->packets);
    deliver(&p->a, &p->b, SIZE_MAX);
    packets_fini(&b->packets);
    while (!p->a.ended || !p->b.ended) {
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        deliver(&p->a, &p->b, SIZE_MAX);
        deliver(&p->b, &p->a, SIZE_MAX);
    }
    finish(p);
    free(p);
}

static void test_packets_arrive_whole_and_who_sends_too_much_hears_of_room(void **state)
{
    (void)state;
    struct duct_pair *p = xcalloc(1, sizeof *p);
    struct side a = {.next = 0}, b = {.next = 0};
    size_t len = 0;
    unsigned sent = 0, crowded = 0, lost = 0;
    *p = (struct duct_pair){.random = 4711, .speaks = DUCT_EXACT};
    assert_int_equal(uv_loop_init(&p->loop), 0);
    plug(p, &p->a, &a);
    plug(p, &p->b, &b);
    link_up(p);
    packets_say(&a.packets, blob_str("hello"));
    while (sent < 2000) {
        unsigned rooms = a.room;
        while (packets_has_room(&a.packets)) {
            assert_true(send_next(&a, &len));
            sent++;
        }
        crowded++;
        if (crowded % 7 == 0) { /* who goes on all the same loses packets, and nothing else */
            while (send_next(&a, &len)) {
                sent++;
            }
            lost++;
        }
        while (a.room == rooms) {
            deliver(&p->a, &p->b, 1 + duct_pair_next(p) % 8);
            deliver(&p->b, &p->a, 1 + duct_pair_next(p) % 8);
            (void)uv_run(&p->loop, UV_RUN_NOWAIT);
        }
    }
    while (b.came < sent) {
        deliver(&p->a, &p->b, SIZE_MAX);
        deliver(&p->b, &p->a, SIZE_MAX);
        (void)uv_run(&p->loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(b.said, 1);
    assert_int_equal(a.packets.lost, lost);
    assert_true(lost > 2);
    end_all(p, &a, &b);
    assert_int_equal(b.ended, 1);
    assert_int_equal(a.ended, 0);
}

static void test_a_stream_that_is_cut_anywhere_has_the_same_packets(void **state)
{
    (void)state;
    struct duct_pair *p = xcalloc(1, sizeof *p);
    struct side a = {.next = 0}, b = {.next = 0};
    struct buf all;
    size_t len = 0;
    *p = (struct duct_pair){.random = 815, .speaks = DUCT_EXACT};
    assert_int_equal(uv_loop_init(&p->loop), 0);
    plug(p, &p->a, &a);
    plug(p, &p->b, &b);
    buf_init(&all, DUCT_WINDOW);
    for (int i = 0; i < 40; i++) {
        size_t of = 1 + len;
        uint8_t head[PACKETS_HEAD] = {(uint8_t)(of >> 24), (uint8_t)(of >> 16), (uint8_t)(of >> 8),
                                      (uint8_t)of, PACKETS_IP};
        buf_add(&all, head, sizeof head);
        for (size_t j = 0; j < len; j++) {
            buf_add(&all, &(uint8_t){(uint8_t)(len + j)}, 1);
        }
        len = length_after(len);
    }
    for (size_t at = 0; at < all.len;) {
        size_t n = duct_pair_next(p) % 3 == 0 ? duct_pair_next(p) % 9 : duct_pair_next(p) % 90000;
        n = n < all.len - at ? n : all.len - at;
        assert_int_equal(b.packets.plug.take(&b.packets.plug, blob_of(all.data + at, n)), 0);
        at += n;
    }
    assert_int_equal(b.came, 40);
    assert_int_equal(b.packets.plug.take(&b.packets.plug, blob_of("\0\0\0\0p", 5)), -ERR_MALFORMED);
    assert_int_equal(b.packets.plug.take(&b.packets.plug, blob_of("\x7f\0\0\0p", 5)),
                     -ERR_MALFORMED);
    buf_fini(&all);
    link_up(p);
    end_all(p, &a, &b);
}

/* A sender that goes by losses, as TCP does, before a line of 1,500 bytes a millisecond. It begins with `way_ms` there and back, and has
 * `later_ms` after ten seconds. How long packets wait at most in the last ten of forty seconds, and how full the line is then. */
static void send_over(uint64_t way_ms, uint64_t later_ms, uint64_t *ret_wait_ms, double *ret_full)
{
    enum { SIZE = 1500, END_MS = 40000, LAST_MS = 10000 };
    static uint64_t carried_at[END_MS];
    struct packets_delay d = {.mark = 0};
    uint64_t sent = 0, carried = 0, confirmed = 0, calm_ms = 0;
    double window = 10;
    *ret_wait_ms = 0;
    for (uint64_t now = 0; now < END_MS; now++) {
        const uint64_t way = now < LAST_MS ? way_ms : later_ms;
        carried_at[now] = carried += carried < sent;
        for (; now >= way && confirmed < carried_at[now - way]; confirmed++) {
            window += calm_ms == 0; /* until the first loss */
        }
        const double calm_s = calm_ms == 0 || now < calm_ms ? 0 : (double)(now - calm_ms) / 1000;
        window += (5 + 1.2 * calm_s * calm_s) / 1000; /* as CUBIC: ever faster */
        while ((double)(sent - confirmed) < window && (sent - confirmed) * SIZE < DUCT_LAN_WINDOW) {
            if (!packets_delay_drops(&d, confirmed * SIZE, (sent - confirmed) * SIZE, SIZE, now)) {
                sent++;
            } else if (now >= calm_ms) {
                window *= 0.7;
                calm_ms = now + way + sent - carried;
            }
        }
        if (now >= END_MS - LAST_MS && sent - carried > *ret_wait_ms) {
            *ret_wait_ms = sent - carried;
        }
    }
    *ret_full = (double)(carried - carried_at[END_MS - LAST_MS]) / LAST_MS;
}

static void test_sender_fills_a_narrow_line_and_not_the_window(void **state)
{
    static const struct {
        uint64_t way_ms, later_ms;
    } cases[] = {{2, 2}, {40, 40}, {600, 600}, {2, 300}, {300, 2}};
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        uint64_t wait_ms;
        double full;
        send_over(cases[i].way_ms, cases[i].later_ms, &wait_ms, &full);
        print_message("%llu ms, then %llu: waits %llu ms, %.2f of the line\n",
                      (unsigned long long)cases[i].way_ms, (unsigned long long)cases[i].later_ms,
                      (unsigned long long)wait_ms, full);
        const uint64_t longer_ms = cases[i].way_ms > cases[i].later_ms ? cases[i].way_ms
                                                                       : cases[i].later_ms;
        assert_true(wait_ms < 2 * longer_ms + 300);
        assert_true(full > 0.9);
    }
}

#define IP_PROTOCOL_AT (PACKETS_VNET + 9)

static void count_by_protocol(void *data, struct blob packet)
{
    struct side *s = data;
    s->by_protocol[packet.data[IP_PROTOCOL_AT]]++;
}

static void send_each_protocol(struct side *s)
{
    static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP};
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        uint8_t frame[PACKETS_HEAD + PACKETS_VNET + 40] = {[PACKETS_HEAD + PACKETS_VNET] = 0x45};
        frame[PACKETS_HEAD + IP_PROTOCOL_AT] = protocols[i];
        assert_int_equal(packets_send(&s->packets, frame, sizeof frame), 0);
    }
    packets_flush(&s->packets);
}

static void test_only_tcp_is_sent_again_if_both_ends_have_datagrams(void **state)
{
    (void)state;
    for (uint64_t speaks = DUCT_EXACT; speaks <= DUCT_DATAGRAMS; speaks++) {
        struct duct_pair *p = xcalloc(1, sizeof *p);
        struct side a = {0}, b = {0};
        p->speaks = speaks;
        assert_int_equal(uv_loop_init(&p->loop), 0);
        plug(p, &p->a, &a);
        plug(p, &p->b, &b);
        b.packets.ip = count_by_protocol;
        link_up(p);
        send_each_protocol(&a);
        drop(&p->a);
        link_up(p);
        deliver(&p->a, &p->b, SIZE_MAX);
        assert_int_equal(b.by_protocol[IPPROTO_TCP], 1);
        assert_int_equal(b.by_protocol[IPPROTO_UDP], speaks == DUCT_EXACT);
        assert_int_equal(b.by_protocol[IPPROTO_ICMP], speaks == DUCT_EXACT);
        end_all(p, &a, &b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_packets_arrive_whole_and_who_sends_too_much_hears_of_room),
        cmocka_unit_test(test_a_stream_that_is_cut_anywhere_has_the_same_packets),
        cmocka_unit_test(test_sender_fills_a_narrow_line_and_not_the_window),
        cmocka_unit_test(test_only_tcp_is_sent_again_if_both_ends_have_datagrams),
    };
    quick_time();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
