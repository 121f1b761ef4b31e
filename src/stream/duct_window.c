#include "stream/duct_window.h"

#define ROUND_TRIPS 4
#define BUSY_MIN_BYTES (256u << 10) /* once a quarter of the first window has passed */
#define GROWN_MIN_BYTES (1u << 20)
#define ROUND_MIN_MS 2 /* the processes on a path also wait for a CPU */
#define LAN_MAX_MS 4

size_t duct_window_size(const struct duct_window *w)
{
    return duct_min(duct_max(w->bytes, DUCT_FIRST), DUCT_WINDOW);
}

void duct_window_begin_round(struct duct_window *w, uint64_t position, uint64_t mark,
                             uint64_t now_ms)
{
    if (w->mark == 0) {
        w->from = position;
        w->mark = mark;
        w->began_ms = now_ms;
    }
}

static void end_round(struct duct_window *w, uint64_t position, uint64_t took_ms)
{
    const uint64_t size = duct_window_size(w);
    const uint64_t passed = duct_max(position - w->from, DUCT_FIRST);
    /* A long round can mean a queue or a longer path. It shrinks the window until a queue is ruled out. */
    if (w->round_trip_ms == 0 || took_ms < w->round_trip_ms || size <= BUSY_MIN_BYTES) {
        w->round_trip_ms = took_ms;
    }
    uint64_t wanted = ROUND_TRIPS * passed * w->round_trip_ms / took_ms;
    /* A round measures the previous window. If that limited the stream, the rate is already higher. */
    if (2 * took_ms <= 3 * w->round_trip_ms && size / 2 <= ROUND_TRIPS * passed) {
        wanted = duct_max(wanted, duct_max(2 * size, GROWN_MIN_BYTES));
    }
    w->bytes = duct_min(duct_max(wanted, size / 2),
                        w->round_trip_ms <= LAN_MAX_MS ? DUCT_LAN_WINDOW : DUCT_WINDOW);
    w->mark = 0;
}

void duct_window_advance(struct duct_window *w, uint64_t arrived, uint64_t position,
                         uint64_t now_ms)
{
    if (w->mark != 0 && arrived > w->mark) {
        end_round(w, position, duct_max(now_ms - w->began_ms, ROUND_MIN_MS));
    }
    if (position >= DUCT_FIRST / 4) {
        w->bytes = duct_max(w->bytes, BUSY_MIN_BYTES);
    }
}
