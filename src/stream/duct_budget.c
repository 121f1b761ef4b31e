#include "stream/duct_budget.h"

/* A stalled buffer cannot shrink, so the nth buffer gets 1/n of the first one's size. This divisor keeps the sum of
 * that series within the account's share. */
#define FIRST_BUFFER_DIVISOR 6

static size_t share_of(const struct duct_account *a)
{
    const size_t others = a->budget->bytes - a->bytes;
    return others < DUCT_BUDGET_BYTES ? (DUCT_BUDGET_BYTES - others) / 2 : 0;
}

void duct_charge_set(struct duct_charge *c, size_t held_bytes)
{
    struct duct_account *a = c->account;
    if (a == NULL) {
        return;
    }
    const size_t bytes = held_bytes > DUCT_FIRST ? held_bytes - DUCT_FIRST : 0;
    a->buffers = a->buffers - (c->bytes > 0) + (bytes > 0);
    a->bytes = a->bytes - c->bytes + bytes;
    a->budget->bytes = a->budget->bytes - c->bytes + bytes;
    c->bytes = bytes;
}

size_t duct_charge_limit(const struct duct_charge *c)
{
    const struct duct_account *a = c->account;
    if (a == NULL) {
        return DUCT_WINDOW;
    }
    const size_t share = share_of(a);
    const size_t left = share - duct_min(share, a->bytes - c->bytes);
    const size_t fair = share / FIRST_BUFFER_DIVISOR / (a->buffers + (c->bytes == 0));
    size_t limit = DUCT_WINDOW;
    while (limit > DUCT_FIRST && limit > duct_min(fair, left)) {
        limit /= 2;
    }
    return limit;
}

bool duct_charge_is_full(const struct duct_charge *c)
{
    return c->bytes > 0 && c->account->bytes >= share_of(c->account);
}
