/* A history: what clients asked of a cluster and what they were told, in the order in which it happened. One JSON
 * object a line; docs/operate/fault-injection.md describes them. */
#ifndef RAP_ADMIN_CHECK_OP_HISTORY_H
#define RAP_ADMIN_CHECK_OP_HISTORY_H

#include "admin/history_checker/names.h"
#include "base/buf.h"
#include "base/err.h"

/*   X(NAME, what f says, model it belongs to) */
#define HISTORY_FUNCTIONS(X)         \
    X(WRITE, "write", REGISTER)      \
    X(READ, "read", REGISTER)        \
    X(CAS, "cas", REGISTER)          \
    X(ADD, "add", SET)               \
    X(LIST, "list", SET)             \
    X(TAKE, "take", COUNTER)         \
    X(TAKEN, "taken", COUNTER)       \
    X(DECIDE, "decide", DECISION)    \
    X(DECIDED, "decided", DECISION)  \
    X(APPEND, "append", LOG)         \
    X(ROWS, "rows", LOG)

enum history_f {
#define HISTORY_F_(name, text, model) HISTORY_##name,
    HISTORY_FUNCTIONS(HISTORY_F_)
#undef HISTORY_F_
        HISTORY_OTHER, /* no model knows it */
};
enum history_model {
    MODEL_REGISTER,
    MODEL_SET,
    MODEL_COUNTER,
    MODEL_DECISION,
    MODEL_LOG,
    MODELS,
};
enum history_outcome {
    OUTCOME_UNKNOWN, /* it may happen at any time, or never */
    OUTCOME_OK,
    OUTCOME_REFUSED, /* for it was spent, or decided, before */
    OUTCOME_FAILED,  /* it had no effect, and says nothing */
};

#define HISTORY_NEVER UINT32_MAX
#define HISTORY_NULL 0u /* the number of the value null */
#define HISTORY_LINE_MAX (16u << 20)

struct history_op {
    uint32_t begin, end; /* numbers of lines; HISTORY_NEVER: its end is not known */
    uint32_t key;
    /* Of h->values, but for take (how many may be taken) and taken (how many are). */
    uint32_t value;
    uint32_t expected; /* cas: what it replaces */
    /* What list and rows answered: numbers of values in h->items; ROW_ITEMS of them a row. */
    uint32_t count;
    uint64_t first;
    uint8_t f, outcome; /* enum history_f, history_outcome */
};
enum row_item {
    ROW_SEQ,
    ROW_HASH,
    ROW_PREVIOUS,
    ROW_ENTRY,
    ROW_ITEMS
}; /* ROW_SEQ is the number itself */

struct op_history {
    struct names values, keys, processes;
    struct history_op *ops; /* by begin */
    uint32_t *items;
    uint64_t items_count, items_cap;
    uint32_t ops_count, ops_cap;
    uint32_t *open; /* by process: its operation + 1; 0 none */
    uint32_t open_cap;
    uint32_t line;   /* the last one */
    uint32_t events; /* lines that are not blank */
    uint32_t notes;  /* ... and belong to no operation */
    int64_t first_ns, last_ns;
    struct buf doc;
};

void op_history_init(struct op_history *h);
void op_history_fini(struct op_history *h);
/* The next line of the file; a blank one says nothing. -ERR_MALFORMED, -ERR_TOO_LARGE: it changed nothing but its
 * number. */
int op_history_add(struct op_history *h, struct blob line, struct errmsg *em);

enum history_model history_model_of(enum history_f f);
/* "register", ... */
const char *history_model_name(enum history_model m);

#endif
