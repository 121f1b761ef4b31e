#include "admin/history_checker/names.h"

#include "base/rng.h"

void names_init(struct names *n)
{
    *n = (struct names){.slots = 0};
    rng_bytes(&n->key, sizeof n->key);
}

void names_fini(struct names *n)
{
    free(n->bytes);
    free(n->end);
    free(n->table);
    *n = (struct names){.slots = 0};
}

struct blob names_get(const struct names *n, uint32_t number)
{
    size_t begin = number == 0 ? 0 : n->end[number - 1];
    return blob_of(n->bytes + begin, n->end[number] - begin);
}

/* Where it stands in the table, or would. */
static uint32_t slot_of(const struct names *n, struct blob name)
{
    uint32_t i = siphash(&n->key, name.data, name.len) & (n->slots - 1);
    while (n->table[i] != 0 && !blob_equal(names_get(n, n->table[i] - 1), name)) {
        i = (i + 1) & (n->slots - 1);
    }
    return i;
}

static void grow_table(struct names *n)
{
    n->slots = n->slots == 0 ? 64 : 2 * n->slots;
    free(n->table);
    n->table = xcalloc(n->slots, sizeof *n->table);
    for (uint32_t i = 0; i < n->count; i++) {
        n->table[slot_of(n, names_get(n, i))] = i + 1;
    }
}

uint32_t names_add(struct names *n, struct blob name, size_t max_bytes)
{
    if (2 * (uint64_t)n->count >= n->slots) {
        grow_table(n);
    }
    uint32_t i = slot_of(n, name);
    if (n->table[i] != 0) {
        return n->table[i] - 1;
    }
    if (name.len > max_bytes - n->used || n->count >= UINT32_MAX / 4) {
        return NAMES_NONE;
    }
    if (n->count == n->cap) {
        n->cap = n->cap == 0 ? 64 : 2 * n->cap;
        n->end = xrealloc(n->end, n->cap * sizeof *n->end);
    }
    if (name.len > n->size - n->used || n->bytes == NULL) {
        n->size = 2 * (n->used + name.len) + 1024;
        n->bytes = xrealloc(n->bytes, n->size);
    }
    if (name.len > 0) {
        memcpy(n->bytes + n->used, name.data, name.len);
    }
    n->used += name.len;
    n->end[n->count] = n->used;
    n->table[i] = ++n->count;
    return n->count - 1;
}
