#include "stream/duct_ring.h"

#define RING_MIN 4096u
#define RING_LARGE (256u << 10)

void duct_ring_resize(struct duct_ring *r, size_t cap)
{
    CHECK(cap >= r->len);
    uint8_t *data = xmalloc(cap);
    size_t first = r->len < r->cap - r->at ? r->len : r->cap - r->at;
    if (r->len > 0) {
        memcpy(data, r->data + r->at, first);
        memcpy(data + first, r->data, r->len - first);
    }
    free(r->data);
    *r = (struct duct_ring){.data = data, .cap = cap, .len = r->len};
}

size_t duct_ring_room(struct duct_ring *r, size_t max, uint8_t **ret)
{
    if (r->len == r->cap) {
        if (r->cap >= max) {
            return 0;
        }
        const size_t factor = r->cap < RING_LARGE ? 4 : 2;
        const size_t cap = r->cap == 0 ? RING_MIN : r->cap * factor;
        duct_ring_resize(r, cap < max ? cap : max);
    }
    size_t end = (r->at + r->len) % r->cap;
    *ret = r->data + end;
    return end < r->at ? r->at - end : r->cap - end;
}

void duct_ring_add(struct duct_ring *r, struct blob b, size_t max)
{
    while (b.len > 0) {
        uint8_t *at = NULL;
        size_t n = duct_ring_room(r, max, &at);
        CHECK(n > 0);
        n = n < b.len ? n : b.len;
        memcpy(at, b.data, n);
        r->len += n;
        b = blob_of(b.data + n, b.len - n);
    }
}

void duct_ring_drop(struct duct_ring *r, size_t n)
{
    CHECK(n <= r->len);
    r->len -= n;
    r->at = r->len == 0 ? 0 : (r->at + n) % r->cap;
}

void duct_ring_trim(struct duct_ring *r)
{
    if (r->len == 0 && r->cap > RING_MIN) {
        free(r->data);
        *r = (struct duct_ring){0};
    }
}

struct blob duct_ring_view(const struct duct_ring *r, size_t from, size_t max)
{
    size_t at = (r->at + from) % r->cap;
    size_t n = r->len - from;
    n = n < r->cap - at ? n : r->cap - at;
    return blob_of(r->data + at, n < max ? n : max);
}
