/* Rows are compared by a hash of their middle. Each row votes for how far it went. */
#include "desktop_worker/scroll.h"

#define BUCKETS 4096
#define ROWS_MIN 96
#define WIDTH_MIN 64
#define VOTES_MIN 12
#define TRIES 16

static uint64_t hash_row(const uint8_t *p, int pixels)
{
    uint64_t h = 1469598103934665603u, v;
    for (; pixels >= 2; pixels -= 2, p += 8) {
        memcpy(&v, p, sizeof v);
        h = (h ^ (v & 0x00ffffff00ffffffu)) * 1099511628211u;
        h ^= h >> 29;
    }
    return h;
}

/* How far most rows went: row i of `now` was row i + shift. 0: nowhere. */
static int vote(const uint64_t *before, const uint64_t *now, int rows)
{
    static int head[BUCKETS], next[SCREEN_SIDE_MAX], votes[2 * SCREEN_SIDE_MAX];
    int best = 0, shift = 0;
    memset(votes, 0, sizeof votes);
    for (int i = 0; i < BUCKETS; i++) {
        head[i] = -1;
    }
    for (int i = 0; i < rows; i++) {
        size_t k = before[i] % BUCKETS;
        next[i] = head[k];
        head[k] = i;
    }
    for (int i = 0; i < rows; i++) {
        int tries = i > 0 && now[i] == now[i - 1] ? TRIES : 0; /* one of many alike says nothing */
        for (int j = head[now[i] % BUCKETS]; j >= 0 && tries < TRIES; j = next[j], tries++) {
            votes[j - i + SCREEN_SIDE_MAX] += before[j] == now[i];
        }
    }
    for (int i = 0; i < 2 * SCREEN_SIDE_MAX; i++) {
        if (votes[i] > best) {
            best = votes[i];
            shift = i - SCREEN_SIDE_MAX;
        }
    }
    return best < VOTES_MIN ? 0 : shift;
}

bool scroll_find(const struct screen *s, const struct area *a, struct scrolled *ret)
{
    static uint64_t before[SCREEN_SIDE_MAX], now[SCREEN_SIDE_MAX];
    int rows = a->y1 - a->y0, middle = (a->x1 - a->x0) / 2 & ~1, same = 0, hits = 0, first = rows,
        last = 0;
    if (rows < ROWS_MIN || rows > SCREEN_SIDE_MAX || middle < WIDTH_MIN) {
        return false;
    }
    for (int i = 0; i < rows; i++) {
        size_t at = ((size_t)(a->y0 + i) * (size_t)s->w + (size_t)(a->x0 + middle / 2)) * 4;
        before[i] = hash_row(s->sent + at, middle);
        now[i] = hash_row(s->now + at, middle);
        same += before[i] == now[i];
    }
    int shift = vote(before, now, rows);
    for (int i = 0; i < rows && shift != 0; i++) {
        if (i + shift >= 0 && i + shift < rows && before[i + shift] == now[i]) {
            hits++;
            first = i < first ? i : first;
            last = i + 1;
        }
    }
    *ret = (struct scrolled){
        .to = a->y0 + first, .from = a->y0 + first + shift, .rows = last - first};
    return shift != 0 && hits >= same + rows / 4;
}
