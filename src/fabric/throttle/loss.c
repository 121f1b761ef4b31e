#include "fabric/throttle/loss.h"

#define WINDOW_PACKETS 20
#define WINDOW_MAX_MS 5000
#define SIGNIFICANT_PACKETS 3
#define SIGNIFICANT_PERCENT 2
#define GAP_MAX 1000

static unsigned lost_percent(const struct loss_counts *c)
{
    if (c->lost < SIGNIFICANT_PACKETS || 100 * c->lost < SIGNIFICANT_PERCENT * c->packets) {
        return 0;
    }
    return c->lost >= c->packets ? 100 : (unsigned)(100 * c->lost / c->packets);
}

void loss_advance(struct loss_meter *m, uint64_t now_ms)
{
    const struct loss_counts *in = &m->open[LOSS_IN], *out = &m->open[LOSS_OUT];
    const uint64_t age_ms = now_ms - m->opened_ms;
    const bool is_sparse = in->packets < WINDOW_PACKETS && out->packets < WINDOW_PACKETS;
    if (age_ms == 0 || (is_sparse && age_ms < WINDOW_MAX_MS)) {
        return;
    }
    const unsigned in_percent = lost_percent(in), out_percent = lost_percent(out);
    const int64_t out_bytes = out->bytes * (100 - out_percent) / 100;
    memmove(m->recent + 1, m->recent, sizeof m->recent - sizeof m->recent[0]);
    m->recent[0] = (struct loss_window){
        .percent = in_percent > out_percent ? in_percent : out_percent,
        .rate = (uint64_t)(in->bytes > out_bytes ? in->bytes : out_bytes) * 1000 / age_ms};
    memset(m->open, 0, sizeof m->open);
    m->opened_ms = now_ms;
}

static void insert_in_order(uint64_t *sorted, size_t count, uint64_t value)
{
    for (; count > 0 && sorted[count - 1] > value; count--) {
        sorted[count] = sorted[count - 1];
    }
    sorted[count] = value;
}

struct loss_window loss_sustained(const struct loss_meter *m)
{
    uint64_t percents[LOSS_WINDOWS] = {0};
    for (size_t i = 0; i < LOSS_WINDOWS; i++) {
        insert_in_order(percents, i, m->recent[i].percent);
    }
    return (struct loss_window){.percent = (unsigned)percents[LOSS_WINDOWS / 2],
                                .rate = (m->recent[0].rate + m->recent[1].rate) / 2};
}

/* RFC 9000 section 17.3.1 */
struct packet_number packet_number_of(struct blob header)
{
    struct packet_number n = {.len = 0};
    if (header.len <= sizeof n.value || (header.data[0] & 0x80) != 0) {
        return n;
    }
    n.len = (header.data[0] & 3U) + 1;
    for (size_t i = header.len - n.len; i < header.len; i++) {
        n.value = n.value << 8 | header.data[i];
    }
    return n;
}

int packet_number_gap(struct packet_number *highest, struct packet_number next)
{
    if (highest->len == 0) {
        *highest = next;
        return 0;
    }
    const uint32_t mask = UINT32_MAX >> (32 - 8 * next.len);
    const uint32_t ahead = (next.value - highest->value) & mask;
    if (ahead == 0) {
        return 0;
    }
    if (ahead > mask / 2) {
        return -1;
    }
    highest->value += ahead;
    return ahead > GAP_MAX ? GAP_MAX : (int)ahead - 1;
}
