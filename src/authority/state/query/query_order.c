/* Sorts the ids of a list in memory, and keeps the last few results, so that a walk through all pages sorts once.
 *
 * A first page needs the current order. A later page can use any order that was made since the first page was read: each row
 * that has not changed since then has the same key in all of them. */
#include "authority/state/query_list.h"

#include "base/natural.h"

#define ORDERS_KEPT 16
#define ORDER_REUSED_MS 10000 /* by later pages, although the state has changed */

struct kept_order {
    struct query_order order;
    struct buf bytes;    /* of each entry: the key's length, the key and the id */
    struct buf question; /* the statement, NUL and its values; empty: the order cannot be reused */
    uint64_t generation, index;
    int64_t made_ms;
    bool current; /* none of the statement's tables has changed */
    uint64_t last_use;
};

struct query_orders {
    struct kept_order kept[ORDERS_KEPT];
    uint64_t uses;
};

static void drop_order(struct kept_order *k)
{
    free(k->order.entries);
    buf_fini(&k->bytes);
    buf_fini(&k->question);
    *k = (struct kept_order){.last_use = 0};
}

void query_orders_touch(struct query_orders *orders, const char *table)
{
    for (size_t i = 0; orders != NULL && i < ORDERS_KEPT; i++) {
        struct kept_order *k = &orders->kept[i];
        k->current = k->current && strstr((const char *)k->question.data, table) == NULL;
    }
}

void query_orders_free(struct query_orders *orders)
{
    for (size_t i = 0; orders != NULL && i < ORDERS_KEPT; i++) {
        drop_order(&orders->kept[i]);
    }
    free(orders);
}

/* --- keys --- */

struct row_key {
    uint8_t bytes[QUERY_KEY_MAX];
    size_t len;
};

/* Each column begins with a byte that puts empty values last in both directions. */
static void add_key_columns(struct row_key *key, sqlite3_stmt *row, int from, int to, bool reversed)
{
    for (int i = from; i < to && key->len < sizeof key->bytes; i++) {
        const bool is_number = sqlite3_column_type(row, i) == SQLITE_INTEGER;
        const char *text = is_number ? NULL : (const char *)sqlite3_column_text(row, i);
        const bool is_empty = !is_number && (text == NULL || text[0] == '\0');
        key->bytes[key->len++] = is_empty;
        const size_t start = key->len;
        if (is_number) {
            const uint64_t number = (uint64_t)sqlite3_column_int64(row, i) ^ (UINT64_C(1) << 63);
            for (int shift = 56; shift >= 0 && key->len < sizeof key->bytes; shift -= 8) {
                key->bytes[key->len++] = (uint8_t)(number >> shift);
            }
        } else if (!is_empty) {
            key->len += natural_key(text, key->bytes + start, sizeof key->bytes - start);
        }
        for (size_t at = start; reversed && at < key->len; at++) {
            key->bytes[at] = (uint8_t)~key->bytes[at];
        }
    }
}

static int compare_entries(const void *left, const void *right)
{
    const struct query_entry *a = left, *b = right;
    const int by_key = memcmp(a->key, b->key, a->key_len < b->key_len ? a->key_len : b->key_len);
    if (by_key != 0) {
        return by_key;
    }
    return a->key_len == b->key_len ? strcmp(a->id, b->id) : a->key_len < b->key_len ? -1 : 1;
}

size_t query_order_seek(const struct query_order *order, const struct query_cursor *cursor)
{
    const struct query_entry last = {
        .key = cursor->key, .key_len = cursor->key_len, .id = cursor->id};
    size_t low = 0, high = order->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (compare_entries(&order->entries[middle], &last) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* --- making an order --- */

/* `own` is the column that separates the default key from the requested one. */
static void add_entry(struct buf *out, sqlite3_stmt *row, int own,
                      const struct query_order_request *request)
{
    struct row_key key;
    const bool reversed = request->reversed;
    const int end = sqlite3_column_count(row);
    key.len = 0;
    add_key_columns(&key, row, own + 1, end, reversed);
    add_key_columns(&key, row, 1, own, reversed && own + 1 == end);
    const uint8_t key_len = (uint8_t)key.len;
    buf_add(out, &key_len, 1);
    buf_add(out, key.bytes, key.len);
    buf_add_str(out, (const char *)sqlite3_column_text(row, 0));
    buf_add(out, "", 1);
}

static int make_order(struct kept_order *k, const struct query_order_request *request)
{
    struct db_stmt *st = query_filter_select(request->filter, request->select, "");
    int rc, own = 1;
    buf_init(&k->bytes, SIZE_MAX);
    for (; (rc = db_step(st)) == 1; k->order.count++) {
        sqlite3_stmt *row = db_stmt_handle(st);
        while (k->order.count == 0 && strcmp(sqlite3_column_name(row, own), "own") != 0) {
            own++;
        }
        add_entry(&k->bytes, row, own, request);
    }
    db_discard(st);
    k->order.entries = xcalloc(k->order.count + 1, sizeof *k->order.entries);
    const uint8_t *next = k->bytes.data;
    for (struct query_entry *e = k->order.entries; e < k->order.entries + k->order.count; e++) {
        e->key_len = next[0];
        e->key = next + 1;
        e->id = (const char *)e->key + e->key_len;
        next = (const uint8_t *)e->id + strlen(e->id) + 1;
    }
    qsort(k->order.entries, k->order.count, sizeof *k->order.entries, compare_entries);
    return rc;
}

/* --- reusing one --- */

/* The question stays empty for a tenant, whose rows are few, and inside a transaction, which may be rolled back. */
static void put_question(struct db *db, const struct query_order_request *request, struct buf *out)
{
    const struct query_filter *filter = request->filter;
    buf_init(out, SIZE_MAX);
    if (!filter->tenant && sqlite3_get_autocommit(db_handle(db))) {
        buf_addf(out, "%d %s", request->reversed, request->select);
        buf_add(out, filter->where.data, filter->where.len);
        buf_add(out, "", 1);
        buf_add(out, filter->values.data, filter->values.len);
        buf_add(out, filter->shared.data, filter->shared.len);
    }
}

static bool is_reusable(const struct kept_order *k, struct fsm *f,
                        const struct query_order_request *request)
{
    if (k->generation != fsm_generation(f)) {
        return false;
    }
    return k->current ||
           (request->later_page && k->index >= request->began && request->now_ms >= k->made_ms &&
            request->now_ms - k->made_ms < ORDER_REUSED_MS);
}

/* Returns the order for this question if there is one, and otherwise the one that is least useful. */
static struct kept_order *find_order(struct query_orders *orders, struct blob question,
                                     bool *ret_found)
{
    struct kept_order *oldest = orders->kept;
    for (struct kept_order *k = orders->kept; k < orders->kept + ORDERS_KEPT; k++) {
        *ret_found = question.len > 0 && blob_equal(buf_blob(&k->question), question);
        if (*ret_found) {
            return k;
        }
        oldest = k->last_use < oldest->last_use ? k : oldest;
    }
    return oldest;
}

int query_order_get(struct fsm *f, const struct query_order_request *request,
                    const struct query_order **ret)
{
    struct buf question;
    bool found = false;
    int rc = 0;
    if (f->orders == NULL) {
        f->orders = xcalloc(1, sizeof *f->orders);
    }
    put_question(f->db, request, &question);
    struct kept_order *k = find_order(f->orders, buf_blob(&question), &found);
    if (found && is_reusable(k, f, request)) {
        buf_fini(&question);
    } else {
        drop_order(k);
        *k = (struct kept_order){.question = question,
                                 .generation = fsm_generation(f),
                                 .index = f->vars.index,
                                 .current = question.len > 0,
                                 .made_ms = request->now_ms};
        rc = make_order(k, request);
    }
    if (rc != 0) {
        drop_order(k);
    }
    /* A short list is cheap to make again, so it does not displace a long one, or one that a filter has shortened. */
    const bool costly = k->order.count > PAGE_DEFAULT || request->filter->count > 0;
    k->last_use = k->question.len > 0 && costly ? ++f->orders->uses : 0;
    *ret = &k->order;
    return rc;
}
