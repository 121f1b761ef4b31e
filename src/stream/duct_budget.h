/* Divides memory among the buffers of streams. Only the bytes that a buffer holds beyond DUCT_FIRST count, so idle
 * streams and idle users cost nothing. An account, which stands for a user, gets half of what the others leave. */
#ifndef RAP_STREAM_DUCT_BUDGET_H
#define RAP_STREAM_DUCT_BUDGET_H

#include "stream/duct_window.h"

#define DUCT_BUDGET_BYTES ((size_t)256 << 20)

struct duct_budget {
    size_t bytes;
};

struct duct_account {
    struct duct_budget *budget;
    size_t bytes;
    size_t buffers; /* that contribute to `bytes` */
};

/* One buffer's part of an account. Set it to 0 before it is freed. */
struct duct_charge {
    struct duct_account *account; /* NULL: there is no budget */
    size_t bytes;
};

void duct_charge_set(struct duct_charge *c, size_t held_bytes);
/* The size to which the buffer may grow: a power of two between DUCT_FIRST and DUCT_WINDOW. */
size_t duct_charge_limit(const struct duct_charge *c);
/* Whether the buffer must take no more data, even within a window that was granted earlier. */
bool duct_charge_is_full(const struct duct_charge *c);

#endif
