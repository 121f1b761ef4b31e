#include "vpn/tun_reader.h"

#include "base/clock.h"
#include "base/poison.h"
#include "stream/datagram_batch.h"

#include <poll.h>
#include <unistd.h>

#define WATCH_MS 250
#define TURN_PACKETS 64 /* small packets of one turn share a frame and a wake-up of the next process */
#define FLOOD_PER_MS 16 /* a single request-response flow stays below this rate */
#define FLOOD_PAUSE_MS 1
#define TURN_BYTES (1u << 20)
#define QUEUE_PACKETS 500 /* the kernel's queue length for a TUN device */

static bool has_packets(const struct tun_reader *r)
{
    return poll(&(struct pollfd){.fd = r->fd, .events = POLLIN}, 1, 0) > 0;
}

void tun_reader_init(struct tun_reader *r, uv_poll_t *handle, uv_timer_t *timer,
                     uv_poll_cb on_readable)
{
    *r = (struct tun_reader){
        .timer = timer, .poll = handle, .on_readable = on_readable, .watched_ms = clock_host_ms()};
    CHECK(uv_fileno((uv_handle_t *)handle, &r->fd) == 0 && uv_timer_init(handle->loop, timer) == 0);
    timer->data = r;
}

static void watch(struct tun_reader *r)
{
    const int64_t now_ms = clock_host_ms();
    if (llabs(now_ms - r->watched_ms) > DATAGRAM_MAX_AGE_MS) {
        r->stale_left = has_packets(r) ? QUEUE_PACKETS : 0;
    }
    r->recent_datagrams = now_ms == r->watched_ms ? r->recent_datagrams : 0;
    r->watched_ms = now_ms;
}

static void on_timer(uv_timer_t *timer)
{
    struct tun_reader *r = timer->data;
    if (r->paused) {
        tun_reader_set_polling(r, true);
    } else {
        watch(r);
    }
}

void tun_reader_set_polling(struct tun_reader *r, bool polling)
{
    r->paused = false;
    if (polling) {
        watch(r);
        CHECK(uv_poll_start(r->poll, UV_READABLE, r->on_readable) == 0);
        CHECK(uv_timer_start(r->timer, on_timer, WATCH_MS, WATCH_MS) == 0);
    } else {
        (void)uv_poll_stop(r->poll);
        (void)uv_timer_stop(r->timer);
    }
}

static ssize_t read_fresh(struct tun_reader *r, uint8_t out[PACKETS_MAX])
{
    watch(r);
    for (;;) {
        const ssize_t len = read(r->fd, out, PACKETS_MAX);
        if (len <= 0 || r->stale_left == 0) {
            return len;
        }
        r->stale_left = has_packets(r) ? r->stale_left - 1 : 0;
        if (!packet_is_datagram(blob_of(out, (size_t)len))) {
            return len;
        }
    }
}

void tun_reader_begin_turn(struct tun_reader *r)
{
    r->turn_packets = r->turn_bytes = 0;
}

ssize_t tun_reader_read(struct tun_reader *r, uint8_t out[PACKETS_MAX])
{
    if (r->turn_packets == TURN_PACKETS || r->turn_bytes >= TURN_BYTES) {
        return 0;
    }
    UNPOISON(out, PACKETS_MAX);
    const ssize_t len = read_fresh(r, out);
    if (len > 0) {
        POISON(out + len, PACKETS_MAX - (size_t)len);
        r->turn_packets++;
        r->turn_bytes += (unsigned)len;
        r->recent_datagrams += packet_is_datagram(blob_of(out, (size_t)len));
    } else if (r->recent_datagrams >= FLOOD_PER_MS) {
        r->paused = true;
        (void)uv_poll_stop(r->poll);
        CHECK(uv_timer_start(r->timer, on_timer, FLOOD_PAUSE_MS, 0) == 0);
    }
    return len;
}
