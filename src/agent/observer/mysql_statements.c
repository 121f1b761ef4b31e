/* The prepared statements of a MySQL connection, as far as their parameters depend on earlier messages. The text is not kept.
 *
 * A statement that the server has not confirmed yet has the id MYSQL_LAST_STATEMENT, under which MariaDB's clients already execute it.
 * The oldest statements are forgotten beyond MYSQL_STATEMENTS_MAX_BYTES, and their parameters are then recorded without decoding. */
#include "agent/observer/mysql_impl.h"

#include <uthash.h>

struct mysql_statement {
    uint32_t id;
    struct mysql_bindings bindings;
    size_t long_bytes;
    bool had_types;
    UT_hash_handle hh;
};

void mysql_value_add(struct mysql_value *v, struct blob bytes)
{
    const size_t room = sizeof v->data - v->len;
    const size_t len = bytes.len < room ? bytes.len : room;
    if (len > 0) {
        memcpy(v->data + v->len, bytes.data, len);
    }
    v->len += len;
    v->cut = v->cut || len < bytes.len;
}

void mysql_bindings_fini(struct mysql_bindings *b)
{
    for (size_t i = 0; b->long_values != NULL && i < b->count; i++) {
        if (b->long_values[i] != NULL) {
            parameter_value_clear(b->long_values[i]);
        }
        free(b->long_values[i]);
    }
    free(b->long_values);
    free(b->types);
    *b = (struct mysql_bindings){.count = 0};
}

/* Includes the types, whether or not they have arrived. */
static size_t statement_bytes(const struct mysql_statement *s)
{
    return sizeof *s + 2 * s->bindings.count + s->long_bytes;
}

static struct mysql_statement *find_exactly(const struct mysql_statements *all, uint32_t id)
{
    struct mysql_statement *s = NULL;
    HASH_FIND(hh, all->by_id, &id, sizeof id, s);
    return s;
}

static struct mysql_statement *find_statement(const struct mysql_statements *all, uint32_t id)
{
    return find_exactly(all,
                        id == MYSQL_LAST_STATEMENT && all->unanswered == 0 ? all->last_id : id);
}

static void forget_statement(struct mysql_statements *all, struct mysql_statement *s)
{
    if (s != NULL) {
        HASH_DEL(all->by_id, s);
        all->retyped = all->retyped == s ? NULL : all->retyped;
        all->bytes -= statement_bytes(s);
        mysql_bindings_fini(&s->bindings);
        free(s);
    }
}

static void add_statement(struct mysql_statements *all, uint32_t id, size_t count)
{
    struct mysql_statement *s = xcalloc(1, sizeof *s);
    *s = (struct mysql_statement){.id = id, .bindings.count = count};
    all->bytes += statement_bytes(s);
    while (all->bytes > MYSQL_STATEMENTS_MAX_BYTES) {
        forget_statement(all, all->by_id);
    }
    HASH_ADD(hh, all->by_id, id, sizeof s->id, s);
}

void mysql_statements_begin(struct mysql_statements *all, size_t count)
{
    all->unanswered++;
    forget_statement(all, find_exactly(all, MYSQL_LAST_STATEMENT));
    if (count <= UINT16_MAX) {
        add_statement(all, MYSQL_LAST_STATEMENT, count);
    }
}

void mysql_statements_confirm(struct mysql_statements *all, uint32_t id, size_t count)
{
    all->unanswered--;
    all->last_id = id;
    forget_statement(all, find_exactly(all, id));
    struct mysql_statement *s = all->unanswered > 0 ? NULL
                                                    : find_exactly(all, MYSQL_LAST_STATEMENT);
    if (s != NULL && s->bindings.count == count) {
        CHECK(all->by_id != NULL);
        HASH_DEL(all->by_id, s);
        s->id = id;
        HASH_ADD(hh, all->by_id, id, sizeof s->id, s);
    } else {
        forget_statement(all, s);
        add_statement(all, id, count);
    }
}

void mysql_statements_reject(struct mysql_statements *all)
{
    all->unanswered--;
    all->last_id = 0;
}

/* A server may reject an execution before it stores the types, and then reads later values with the previous ones. */
static void forget_unconfirmed_types(struct mysql_statements *all)
{
    if (all->retyped != NULL) {
        free(all->retyped->bindings.types);
        all->retyped->bindings.types = NULL;
        all->retyped = NULL;
    }
}

void mysql_statements_count_answer(struct mysql_statements *all, bool is_error)
{
    if (++all->answers != all->retyped_by) {
        return;
    }
    if (is_error) {
        forget_unconfirmed_types(all);
    }
    all->retyped = NULL;
}

struct mysql_bindings mysql_statements_use(struct mysql_statements *all, uint32_t id)
{
    struct mysql_statement *s = find_statement(all, id);
    if (s == NULL) {
        return (struct mysql_bindings){.count = MYSQL_COUNT_UNKNOWN};
    }
    struct mysql_bindings copy = s->bindings;
    if (s == all->retyped) {
        copy.types = NULL;
    } else if (copy.types != NULL) {
        copy.types = memcpy(xmalloc(2 * copy.count), copy.types, 2 * copy.count);
    }
    all->bytes -= s->long_bytes;
    s->long_bytes = 0;
    s->bindings.long_values = NULL;
    return copy;
}

void mysql_statements_set_types(struct mysql_statements *all, uint32_t id, struct blob types)
{
    struct mysql_statement *s = find_statement(all, id);
    const size_t len = s == NULL ? 0 : 2 * s->bindings.count;
    if (len == 0 || len > types.len) { /* query attributes follow the statement's parameters */
        return;
    }
    if (s != all->retyped && s->bindings.types != NULL &&
        memcmp(s->bindings.types, types.data, len) == 0) {
        return;
    }
    if (s->had_types) {
        forget_unconfirmed_types(all);
        all->retyped = s;
        all->retyped_by = all->commands + 1;
    }
    free(s->bindings.types);
    s->bindings.types = memcpy(xmalloc(len), types.data, len);
    s->had_types = true;
}

struct parameter_value *mysql_statements_long_value(struct mysql_statements *all, uint32_t id,
                                                    size_t index)
{
    struct mysql_statement *s = find_statement(all, id);
    if (s == NULL || index >= s->bindings.count) {
        return NULL;
    }
    struct mysql_bindings *b = &s->bindings;
    if (b->long_values == NULL || b->long_values[index] == NULL) {
        const size_t table_bytes = b->count * sizeof(struct parameter_value *);
        const size_t bytes = sizeof(struct parameter_value) + PARAMETER_HASHER_BYTES +
                             (b->long_values == NULL ? table_bytes : 0);
        if (all->bytes + bytes > MYSQL_STATEMENTS_MAX_BYTES) {
            forget_statement(all, s);
            return NULL;
        }
        all->bytes += bytes;
        s->long_bytes += bytes;
        b->long_values = b->long_values != NULL ? b->long_values : xcalloc(1, table_bytes);
        b->long_values[index] = xcalloc(1, sizeof(struct parameter_value));
    }
    return b->long_values[index];
}

void mysql_statements_close(struct mysql_statements *all, uint32_t id)
{
    forget_statement(all, find_statement(all, id));
}

void mysql_statements_clear(struct mysql_statements *all)
{
    while (all->by_id != NULL) {
        forget_statement(all, all->by_id);
    }
}
