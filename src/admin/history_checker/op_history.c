#include "admin/history_checker/op_history.h"

#include "json/json.h"
#include "base/text_file.h"
#include "wire/mp.h"

/* Together some 2 GiB at most, whatever the file says. */
#define OPS_MAX (1u << 24)
#define ITEMS_MAX (1u << 27)
#define BYTES_MAX (512u << 20)

static const struct {
    const char *text;
    enum history_model model;
} functions[] = {
#define HISTORY_ROW_(name, text, model) {text, MODEL_##model},
    HISTORY_FUNCTIONS(HISTORY_ROW_)
#undef HISTORY_ROW_
};

enum history_model history_model_of(enum history_f f)
{
    return f < HISTORY_OTHER ? functions[f].model : MODELS;
}

const char *history_model_name(enum history_model m)
{
    static const char *const names[] = {"register", "set", "counter", "decision", "log"};
    return m < MODELS ? names[m] : "other";
}

/* One line, taken apart; what is absent is empty. */
struct event {
    int64_t t_ns;
    struct blob process, type, f, key, value;
    bool has_time;
};

static struct blob text_at(struct mp_reader *r)
{
    if (mp_peek(r) != MP_STR) {
        (void)mp_skip(r);
        return blob_of(NULL, 0);
    }
    return mp_get_str(r, SIZE_MAX);
}

static int read_event(struct blob doc, struct event *ret, struct errmsg *em)
{
    struct mp_reader r;
    struct event e = {.t_ns = 0};
    mp_reader_init(&r, doc);
    uint32_t n = mp_get_map(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        struct blob name = mp_get_str(&r, SIZE_MAX);
        if (blob_equal(name, blob_str("t_ns"))) {
            e.has_time = mp_peek(&r) == MP_UINT;
            e.t_ns = e.has_time ? mp_get_i64(&r) : 0;
            if (!e.has_time) {
                (void)mp_skip(&r);
            }
        } else if (blob_equal(name, blob_str("process"))) {
            e.process = mp_skip(&r);
        } else if (blob_equal(name, blob_str("type"))) {
            e.type = text_at(&r);
        } else if (blob_equal(name, blob_str("f"))) {
            e.f = text_at(&r);
        } else if (blob_equal(name, blob_str("key"))) {
            e.key = mp_skip(&r);
        } else if (blob_equal(name, blob_str("value"))) {
            e.value = mp_skip(&r);
        } else {
            (void)mp_skip(&r);
        }
    }
    if (r.err != 0) {
        return errmsg_set(
            em, -ERR_MALFORMED,
            "cannot parse the event in the history file: expected one JSON object per line");
    }
    if (!e.has_time || e.process.len == 0 || e.type.len == 0 || e.f.len == 0) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "an event must have t_ns (an integer), process, type and f");
    }
    *ret = e;
    return 0;
}

/* --- values --- */

static int too_large(struct errmsg *em)
{
    return errmsg_set(em, -ERR_TOO_LARGE, "the history is too long: check it in smaller parts");
}

static int value_number(struct op_history *h, struct blob value, uint32_t *ret, struct errmsg *em)
{
    static const uint8_t nil = 0xc0;
    uint32_t n = names_add(&h->values, value.len == 0 ? blob_of(&nil, 1) : value, BYTES_MAX);
    if (n == NAMES_NONE) {
        return too_large(em);
    }
    *ret = n;
    return 0;
}

static int whole_number(struct blob value, const char *what, uint32_t *ret, struct errmsg *em)
{
    struct mp_reader r;
    mp_reader_init(&r, value);
    uint64_t v = mp_peek(&r) == MP_UINT ? mp_get_u64(&r) : UINT64_MAX;
    if (v >= UINT32_MAX) {
        return errmsg_set(em, -ERR_MALFORMED, "%s must be an integer", what);
    }
    *ret = (uint32_t)v;
    return 0;
}

static int add_item(struct op_history *h, uint32_t item, struct errmsg *em)
{
    if (h->items_count == h->items_cap) {
        if (h->items_cap >= ITEMS_MAX) {
            return too_large(em);
        }
        h->items_cap = h->items_cap == 0 ? 1024 : 2 * h->items_cap;
        h->items = xrealloc(h->items, h->items_cap * sizeof *h->items);
    }
    h->items[h->items_count++] = item;
    return 0;
}

static int add_row(struct op_history *h, struct mp_reader *r, struct errmsg *em)
{
    uint32_t item[ROW_ITEMS] = {0};
    uint32_t n = mp_peek(r) == MP_ARRAY ? mp_get_array(r, ROW_ITEMS) : 0;
    if (n != ROW_ITEMS) {
        return errmsg_set(
            em, -ERR_MALFORMED,
            "in the history file, a row must be [number, hash, previous hash, entry]");
    }
    int rc = whole_number(mp_skip(r), "the row number", &item[ROW_SEQ], em);
    for (uint32_t i = ROW_HASH; i < ROW_ITEMS && rc == 0; i++) {
        rc = value_number(h, mp_skip(r), &item[i], em);
    }
    for (uint32_t i = 0; i < ROW_ITEMS && rc == 0; i++) {
        rc = add_item(h, item[i], em);
    }
    return rc;
}

static int add_items(struct op_history *h, struct history_op *op, struct blob value,
                     struct errmsg *em)
{
    struct mp_reader r;
    int rc = 0;
    mp_reader_init(&r, value);
    if (mp_peek(&r) != MP_ARRAY) {
        return errmsg_set(em, -ERR_MALFORMED, "the result of %s must be a list",
                          functions[op->f].text);
    }
    op->first = h->items_count;
    op->count = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < op->count && rc == 0; i++) {
        uint32_t item = 0;
        if (op->f == HISTORY_ROWS) {
            rc = add_row(h, &r, em);
            continue;
        }
        rc = value_number(h, mp_skip(&r), &item, em);
        rc = rc != 0 ? rc : add_item(h, item, em);
    }
    return rc;
}

/* --- operations --- */

static int set_asked(struct op_history *h, struct history_op *op, struct blob value,
                     struct errmsg *em)
{
    struct mp_reader r;
    int rc;
    switch ((enum history_f)op->f) {
        case HISTORY_TAKE:
            return whole_number(value, "the limit of take", &op->value, em);
        case HISTORY_CAS:
            mp_reader_init(&r, value);
            if (mp_peek(&r) != MP_ARRAY || mp_get_array(&r, 2) != 2) {
                return errmsg_set(em, -ERR_MALFORMED,
                                  "in the history file, the value of cas (compare-and-swap) must "
                                  "be [expected, new]");
            }
            rc = value_number(h, mp_skip(&r), &op->expected, em);
            return rc != 0 ? rc : value_number(h, mp_skip(&r), &op->value, em);
        case HISTORY_ADD:
        case HISTORY_DECIDE:
        case HISTORY_APPEND:
            rc = value_number(h, value, &op->value, em);
            return rc == 0 && op->value == HISTORY_NULL
                       ? errmsg_set(em, -ERR_MALFORMED, "%s requires a value",
                                    functions[op->f].text)
                       : rc;
        case HISTORY_WRITE:
            return value_number(h, value, &op->value, em);
        case HISTORY_READ:
        case HISTORY_LIST:
        case HISTORY_TAKEN:
        case HISTORY_DECIDED:
        case HISTORY_ROWS:
        case HISTORY_OTHER:
            return 0;
    }
    return 0;
}

static int set_answer(struct op_history *h, struct history_op *op, struct blob value,
                      struct errmsg *em)
{
    struct mp_reader r;
    switch ((enum history_f)op->f) {
        case HISTORY_TAKE:
        case HISTORY_DECIDE:
            mp_reader_init(&r, value);
            if (mp_peek(&r) == MP_BOOL && !mp_get_bool(&r)) {
                op->outcome = OUTCOME_REFUSED;
            }
            return 0;
        case HISTORY_READ:
        case HISTORY_DECIDED:
            return value_number(h, value, &op->value, em);
        case HISTORY_TAKEN:
            return whole_number(value, "the result of taken", &op->value, em);
        case HISTORY_LIST:
        case HISTORY_ROWS:
            return add_items(h, op, value, em);
        case HISTORY_WRITE:
        case HISTORY_CAS:
        case HISTORY_ADD:
        case HISTORY_APPEND:
        case HISTORY_OTHER:
            return 0;
    }
    return 0;
}

static uint8_t function_of(struct blob name)
{
    uint8_t f = 0;
    while (f < HISTORY_OTHER && !blob_equal(name, blob_str(functions[f].text))) {
        f++;
    }
    return f;
}

/* Objects of different models are different, even if they are called the same. */
static uint32_t key_number(struct op_history *h, const struct event *e, uint8_t f)
{
    uint8_t model = (uint8_t)history_model_of((enum history_f)f);
    struct buf name;
    buf_init(&name, SIZE_MAX);
    buf_add(&name, &model, 1);
    buf_add(&name, e->key.data, e->key.len);
    uint32_t n = names_add(&h->keys, buf_blob(&name), BYTES_MAX);
    buf_fini(&name);
    return n;
}

static int begin(struct op_history *h, const struct event *e, uint32_t process, struct errmsg *em)
{
    if (h->open[process] != 0) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "in the history file, the process has not completed the operation that "
                          "it invoked on line %u",
                          h->ops[h->open[process] - 1].begin);
    }
    if (h->ops_count == h->ops_cap) {
        if (h->ops_cap >= OPS_MAX) {
            return too_large(em);
        }
        h->ops_cap = h->ops_cap == 0 ? 1024 : 2 * h->ops_cap;
        h->ops = xrealloc(h->ops, h->ops_cap * sizeof *h->ops);
    }
    struct history_op op = {.begin = h->line, .end = HISTORY_NEVER, .f = function_of(e->f)};
    op.key = key_number(h, e, op.f);
    if (op.key == NAMES_NONE) {
        return too_large(em);
    }
    int rc = set_asked(h, &op, e->value, em);
    if (rc == 0) {
        h->ops[h->ops_count] = op;
        h->open[process] = ++h->ops_count;
    }
    return rc;
}

static int end(struct op_history *h, const struct event *e, uint32_t process, struct errmsg *em)
{
    bool ok = blob_equal(e->type, blob_str("ok"));
    bool failed = blob_equal(e->type, blob_str("fail"));
    if (!ok && !failed && !blob_equal(e->type, blob_str("info"))) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "in the history file, an event's type must be invoke, ok, fail or info");
    }
    if (h->open[process] == 0) {
        if (ok || failed) {
            return errmsg_set(em, -ERR_MALFORMED,
                              "in the history file, the process has no pending operation to "
                              "complete: a result must follow an invoke event");
        }
        h->notes++;
        return 0;
    }
    struct history_op *op = &h->ops[h->open[process] - 1];
    if (op->f != function_of(e->f)) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "in the history file, a result does not match its invoke event: the "
                          "process invoked a different operation on line %u",
                          op->begin);
    }
    struct history_op done = *op;
    done.outcome = ok ? OUTCOME_OK : failed ? OUTCOME_FAILED : OUTCOME_UNKNOWN;
    done.end = ok ? h->line : HISTORY_NEVER;
    int rc = ok ? set_answer(h, &done, e->value, em) : 0;
    if (rc == 0) {
        *op = done;
        h->open[process] = 0;
    }
    return rc;
}

static int process_number(struct op_history *h, struct blob name, uint32_t *ret, struct errmsg *em)
{
    uint32_t n = names_add(&h->processes, name, BYTES_MAX);
    if (n == NAMES_NONE) {
        return too_large(em);
    }
    if (n >= h->open_cap) {
        uint32_t cap = 2 * (n + 1);
        h->open = xrealloc(h->open, cap * sizeof *h->open);
        memset(h->open + h->open_cap, 0, (cap - h->open_cap) * sizeof *h->open);
        h->open_cap = cap;
    }
    *ret = n;
    return 0;
}

int op_history_add(struct op_history *h, struct blob line, struct errmsg *em)
{
    struct event e;
    uint32_t process = 0;
    if (h->line >= HISTORY_NEVER - 1) {
        return too_large(em);
    }
    h->line++;
    line = text_value(line);
    if (line.len == 0) {
        return 0;
    }
    buf_clear(&h->doc);
    int rc = json_to_doc(line, &h->doc, em);
    rc = rc != 0 ? rc : read_event(buf_blob(&h->doc), &e, em);
    if (rc != 0) {
        return rc;
    }
    if (e.t_ns < h->last_ns) {
        return errmsg_set(em, -ERR_MALFORMED,
                          "the timestamp is earlier than that of the previous line");
    }
    h->first_ns = h->events == 0 ? e.t_ns : h->first_ns;
    h->last_ns = e.t_ns;
    h->events++;
    rc = process_number(h, e.process, &process, em);
    if (rc != 0) {
        return rc;
    }
    return blob_equal(e.type, blob_str("invoke")) ? begin(h, &e, process, em)
                                                  : end(h, &e, process, em);
}

void op_history_init(struct op_history *h)
{
    struct errmsg em;
    uint32_t null = 1;
    *h = (struct op_history){.line = 0};
    names_init(&h->values);
    names_init(&h->keys);
    names_init(&h->processes);
    buf_init(&h->doc, 2 * HISTORY_LINE_MAX);
    CHECK(value_number(h, blob_of(NULL, 0), &null, &em) == 0 && null == HISTORY_NULL);
}

void op_history_fini(struct op_history *h)
{
    names_fini(&h->values);
    names_fini(&h->keys);
    names_fini(&h->processes);
    free(h->ops);
    free(h->items);
    free(h->open);
    buf_fini(&h->doc);
}
