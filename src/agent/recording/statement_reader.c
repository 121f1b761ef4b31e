#include "agent/recording/statement_reader.h"

#include "agent/recording/statement_parameters.h"
#include "base/text.h"

#include <search.h>
#include <uthash.h>

#define VERB(name) (1U << EVENT_##name)
#define AWAITS_READY (VERB(QUERY) | VERB(RUN) | VERB(SYNC))
#define ENDS_BATCH (AWAITS_READY | VERB(REQUEST))
#define DEFINES_NAME (VERB(PREPARE) | VERB(BIND))
#define MYSQL_LAST_ID "-1" /* MariaDB's name for the statement that was prepared last */
#define POSTGRES_NAME_BYTES 63 /* the server ignores the rest of a name */

TAILQ_HEAD(statement_queue, statement);

struct recorded_connection {
    uint64_t number;
    UT_hash_handle hh;
    struct statement_field *role, *database;
    struct field_builder text, parameters, types; /* of the next request */
    struct field_builder results, described;      /* of the first request in the queue */
    struct statement_queue queue;
    /* Trees of the PREPARE and BIND requests by their names. The user chooses the names, which rules out a hash table. */
    void *names;
    void *skipped_names; /* the failed and skipped ones, until the next SYNC */
    struct statement_field *last_id;
    bool skipping;            /* the queue is empty meanwhile */
    uint64_t ignored_batches; /* whose requests have finished without their answers */
    bool in_ignored_batch;    /* the last of them has further requests */
    uint64_t batches;
    bool has_failed; /* since the last READY */
    bool may_lag;    /* the queue may have requests that the server has discarded */
};

struct statement_reader {
    enum protocol_family family;
    const struct statement_search *search;
    struct recorded_connection *connections;
    struct statement_queue named; /* the least recently used first */
    struct statement_queue finished;
    size_t queued_bytes, named_bytes;
    uint64_t count;
    int64_t now_us;
};

static bool verb_is(const struct statement *s, unsigned verbs)
{
    return (1U << s->verb & verbs) != 0;
}

static void replace_field(struct statement_field **field, struct statement_field *own)
{
    statement_field_set(field, NULL);
    *field = own;
}

static struct statement *statement_new(struct statement_reader *r, enum event_verb verb)
{
    struct statement *s = xmalloc(sizeof *s);
    *s = (struct statement){
        .verb = verb, .number = ++r->count, .at_us = r->now_us, .duration_us = -1, .rows = -1};
    return s;
}

static void finish_statement(struct statement_reader *r, struct statement *s)
{
    if (s->text != NULL) {
        s->text->listed = true;
    }
    TAILQ_INSERT_TAIL(&r->finished, s, link);
}

/* --- prepared statements and portals --- */

static int compare_names(const void *a, const void *b)
{
    const struct statement *x = a, *y = b;
    if (x->verb != y->verb) {
        return x->verb < y->verb ? -1 : 1;
    }
    if (x->name->len != y->name->len) {
        return x->name->len < y->name->len ? -1 : 1;
    }
    return memcmp(x->name->data, y->name->data, x->name->len);
}

static struct statement *find_name(void *const *table, enum event_verb verb,
                                   struct statement_field *name)
{
    const struct statement key = {.verb = verb, .name = name};
    struct statement **found = name == NULL ? NULL : tfind(&key, table, compare_names);
    return found == NULL ? NULL : *found;
}

/* SQL's EXECUTE can run a prepared statement without an event, so a text that nothing has run is listed too. */
static bool is_unlisted(const struct statement *s)
{
    return s->result == RESULT_ERROR || (s->verb == EVENT_PREPARE && !s->text->listed);
}

static void forget_name(struct statement_reader *r, struct statement *s)
{
    CHECK(tdelete(s, s->table, compare_names) != NULL);
    TAILQ_REMOVE(&r->named, s, link);
    r->named_bytes -= s->charged_bytes;
    if (is_unlisted(s)) {
        finish_statement(r, s);
    } else {
        statement_free(s);
    }
}

static void forget_names(struct statement_reader *r, void **table)
{
    while (*table != NULL) {
        forget_name(r, **(struct statement ***)table);
    }
}

static void charge_name(struct statement_reader *r, struct statement *s)
{
    s->charged_bytes = statement_size(s);
    r->named_bytes += s->charged_bytes;
    while (r->named_bytes > READER_NAMED_BYTES) {
        forget_name(r, TAILQ_FIRST(&r->named));
    }
    TAILQ_INSERT_TAIL(&r->named, s, link);
}

static void define_name(struct statement_reader *r, void **table, struct statement *s)
{
    struct statement *earlier = find_name(table, s->verb, s->name);
    if (earlier != NULL) {
        forget_name(r, earlier);
    }
    s->table = table;
    charge_name(r, s);
    CHECK(tsearch(s, table, compare_names) != NULL);
}

/* Takes over the types with which the server has answered the first request in the queue. */
static void describe_name(struct statement_reader *r, struct recorded_connection *c,
                          struct statement_field *types)
{
    const struct statement *request = TAILQ_FIRST(&c->queue);
    struct statement *s = request == NULL || request->verb != EVENT_DESCRIBE || c->may_lag
                              ? NULL
                              : find_name(&c->names, EVENT_PREPARE, request->name);
    if (s == NULL) {
        statement_field_set(&types, NULL);
        return;
    }
    TAILQ_REMOVE(&r->named, s, link);
    r->named_bytes -= s->charged_bytes;
    replace_field(&s->types, types);
    s->is_confirmed = true;
    charge_name(r, s);
}

/* While the answers may belong to other requests, it is unknown which definition of a name the server has. */
static void confirm_types(struct recorded_connection *c, struct statement *s)
{
    struct statement *earlier = c->may_lag ? find_name(&c->names, s->verb, s->name) : NULL;
    if (earlier != NULL) {
        statement_field_set(&earlier->types, NULL);
    }
    s->is_confirmed = s->result == RESULT_OK && !c->may_lag;
}

/* Returns the request that defined the name which `s` uses, or NULL. `assumed` overrides the confirmed names. */
static struct statement *find_definition(struct recorded_connection *c, void *const *assumed,
                                         const struct statement *s)
{
    if (!verb_is(s, VERB(BIND) | VERB(EXECUTE) | VERB(RUN))) {
        return NULL;
    }
    const enum event_verb verb = s->verb == EVENT_EXECUTE ? EVENT_BIND : EVENT_PREPARE;
    struct statement_field *name = s->verb == EVENT_BIND ? s->source : s->name;
    struct statement *found = find_name(assumed, verb, name);
    if (s->verb == EVENT_RUN && blob_equal(statement_field_bytes(name), blob_str(MYSQL_LAST_ID))) {
        name = c->last_id;
    }
    return found != NULL ? found : find_name(&c->names, verb, name);
}

/* With `definition` NULL, removes what an earlier call has added. Types need no confirmation within their batch, because the server
 * reads the values only if it has accepted the PREPARE. */
static void inherit(struct statement *s, const struct statement *definition)
{
    const bool has_types = definition != NULL &&
                           (s->verb == EVENT_EXECUTE || definition->is_confirmed ||
                            definition->batch == s->batch);
    statement_field_set(&s->types, has_types ? definition->types : NULL);
    statement_field_set(&s->text, definition == NULL ? NULL : definition->text);
    if (s->verb == EVENT_EXECUTE) {
        statement_field_set(&s->parameters, definition == NULL ? NULL : definition->parameters);
        statement_field_set(&s->source, definition == NULL ? NULL : definition->source);
        s->found_in_binary = definition == NULL ? 0 : definition->found_in_binary;
    }
}

/* Needs the inherited types. An EXECUTE inherits the result instead, because a portal can have any number of them. */
static void search_parameters(const struct statement_reader *r, struct statement *s)
{
    if (s->verb != EVENT_EXECUTE && r->search->count > 0) {
        s->found_in_binary = statement_scan_parameters(s, r->search);
    }
}

static void resolve_name(struct statement_reader *r, struct recorded_connection *c,
                         struct statement *s)
{
    struct statement *definition = find_definition(c, &c->skipped_names, s);
    if (definition == NULL) {
        return;
    }
    inherit(s, definition);
    TAILQ_REMOVE(&r->named, definition, link);
    TAILQ_INSERT_TAIL(&r->named, definition, link);
    /* The error of a PREPARE or BIND is listed once, with the EXECUTE that it has prevented. */
    if (definition->result == RESULT_ERROR) {
        definition->result = RESULT_SKIPPED;
        s->result = RESULT_ERROR;
        s->duration_us = definition->duration_us;
        memcpy(s->code, definition->code, sizeof s->code);
        if (s->text != NULL) {
            s->text->listed = true;
        }
    }
}

/* --- requests --- */

/* Takes over a request that is in no queue. An error that it has already stays its result. */
static void settle_request(struct statement_reader *r, struct recorded_connection *c,
                           struct statement *s, enum statement_result result)
{
    s->result = s->result == RESULT_ERROR ? RESULT_ERROR : result;
    if (s->results == NULL) {
        statement_field_set(&s->database, c->database); /* an earlier request may have changed it */
    }
    resolve_name(r, c, s);
    search_parameters(r, s);
    if (s->verb == EVENT_PREPARE && r->family == FAMILY_MYSQL) {
        statement_field_set(&c->last_id, s->result == RESULT_ERROR ? NULL : s->name);
    }
    if (s->verb == EVENT_PREPARE) {
        confirm_types(c, s);
    }
    if (verb_is(s, DEFINES_NAME) && (c->skipping || s->result != RESULT_ERROR)) {
        define_name(r, c->skipping ? &c->skipped_names : &c->names, s);
    } else if (verb_is(s, VERB(SYNC) | VERB(DESCRIBE)) && s->result != RESULT_ERROR) {
        statement_free(s);
    } else {
        finish_statement(r, s);
    }
}

static void settle_first(struct statement_reader *r, struct recorded_connection *c,
                         enum statement_result result)
{
    struct statement *s = TAILQ_FIRST(&c->queue);
    TAILQ_REMOVE(&c->queue, s, link);
    r->queued_bytes -= s->charged_bytes;
    if (c->results.size > 0) {
        s->results = field_builder_take(&c->results, r->search);
    }
    if (result == RESULT_OK || result == RESULT_ERROR) {
        s->duration_us = r->now_us > s->at_us ? r->now_us - s->at_us : 0;
    }
    settle_request(r, c, s, result);
}

/* Returns the first request with one of the verbs, or NULL. The requests before it will get no answer. */
static struct statement *skip_to(struct statement_reader *r, struct recorded_connection *c,
                                 unsigned verbs, enum statement_result result)
{
    while (!TAILQ_EMPTY(&c->queue) && !verb_is(TAILQ_FIRST(&c->queue), verbs)) {
        settle_first(r, c, result);
    }
    return TAILQ_FIRST(&c->queue);
}

static void stop_skipping(struct statement_reader *r, struct recorded_connection *c)
{
    c->skipping = false;
    forget_names(r, &c->skipped_names);
}

static void ignore_answers(struct statement_reader *r, struct recorded_connection *c)
{
    c->may_lag = true;
    while (!TAILQ_EMPTY(&c->queue)) {
        c->in_ignored_batch = !verb_is(TAILQ_FIRST(&c->queue), ENDS_BATCH);
        c->ignored_batches += !c->in_ignored_batch;
        settle_first(r, c, RESULT_UNKNOWN);
    }
}

static struct statement_field *name_new(const struct statement_reader *r, struct blob name)
{
    if (r->family == FAMILY_POSTGRES && name.len > POSTGRES_NAME_BYTES) {
        name.len = POSTGRES_NAME_BYTES;
    } else if (r->family == FAMILY_MYSQL &&
               (name.len == 0 || blob_equal(name, blob_str("4294967295")))) {
        name = blob_str(MYSQL_LAST_ID);
    }
    return statement_field_new(name);
}

static struct statement *request_new(struct statement_reader *r, struct recorded_connection *c,
                                     const struct recording_event *e, uint64_t offset)
{
    struct statement *s = statement_new(r, e->verb);
    s->connection = c->number;
    s->batch = c->batches;
    c->batches += s->verb == EVENT_SYNC;
    statement_field_set(&s->role, c->role);
    statement_field_set(&s->database, c->database);
    if (!verb_is(s, VERB(QUERY) | VERB(SYNC))) {
        s->name = name_new(r, e->name);
    }
    if (verb_is(s, VERB(QUERY) | VERB(PREPARE) | VERB(REQUEST))) {
        field_builder_add_text(&c->text, r->search, e->text, offset);
        s->text = field_builder_take(&c->text, r->search);
    } else if (s->verb == EVENT_BIND) {
        s->source = name_new(r, e->text);
    } else if (s->verb == EVENT_SYNC) {
        s->text = statement_field_new(blob_str(""));
    }
    if (c->parameters.size > 0 && verb_is(s, VERB(QUERY) | VERB(BIND) | VERB(RUN))) {
        s->parameters = field_builder_take(&c->parameters, r->search);
    }
    if (c->types.size > 0 && s->verb == EVENT_PREPARE) {
        s->types = field_builder_take(&c->types, r->search);
    }
    return s;
}

static void add_request(struct statement_reader *r, struct recorded_connection *c,
                        struct statement *s)
{
    if (c->skipping && s->verb != EVENT_SYNC) {
        settle_request(r, c, s, RESULT_SKIPPED);
        return;
    }
    stop_skipping(r, c);
    s->charged_bytes = statement_size(s);
    r->queued_bytes += s->charged_bytes;
    TAILQ_INSERT_TAIL(&c->queue, s, link);
    if (c->in_ignored_batch || r->queued_bytes > READER_QUEUED_BYTES) {
        ignore_answers(r, c);
    }
}

/* --- answers --- */

static void add_error(struct statement_reader *r, struct recorded_connection *c,
                      struct blob sqlstate)
{
    /* The error of a DESCRIBE is listed with the next request. */
    struct statement *s = skip_to(r, c, ~VERB(DESCRIBE), RESULT_SKIPPED);
    if (s != NULL) {
        s->result = RESULT_ERROR;
        text_copy(s->code, sizeof s->code, sqlstate);
        if (verb_is(s, AWAITS_READY)) {
            return;
        }
    }
    /* An error without a request answers a message that has no event, such as Close. */
    c->skipping = r->family == FAMILY_POSTGRES;
    if (s != NULL) {
        settle_first(r, c, RESULT_ERROR);
    }
    if (c->skipping && skip_to(r, c, VERB(SYNC), RESULT_SKIPPED) != NULL) {
        stop_skipping(r, c);
    }
}

/* Returns true if the request has ended. */
static bool answer_request(struct statement_reader *r, struct recorded_connection *c,
                           struct statement *s, const struct recording_event *e)
{
    const int64_t number = statement_number(e->name);
    if (e->verb == EVENT_RESULT) {
        if (c->results.size == 0) { /* the database in which it began, before its own USE */
            statement_field_set(&s->database, c->database);
        }
        field_builder_add_result(&c->results, r->search, e);
        if (number >= 0 && s->rows < INT64_MAX / 2) {
            s->rows = number + (s->rows < 0 ? 0 : s->rows);
        }
        return s->verb == EVENT_EXECUTE;
    }
    if (e->verb == EVENT_RESPONSE) {
        text_copy(s->code, sizeof s->code, e->name);
        s->audit_id = statement_field_new(e->text);
        s->result = number >= 400 ? RESULT_ERROR : RESULT_OK;
    } else if (e->verb == EVENT_PREPARED && r->family == FAMILY_MYSQL) {
        replace_field(&s->name, name_new(r, e->name));
    }
    return true;
}

static void add_answer(struct statement_reader *r, struct recorded_connection *c,
                       const struct recording_event *e, unsigned requests)
{
    if (c->ignored_batches > 0 || c->in_ignored_batch) {
        c->ignored_batches -= c->ignored_batches > 0 &&
                              (e->verb == EVENT_READY || e->verb == EVENT_RESPONSE);
    } else if (e->verb == EVENT_ERROR) {
        add_error(r, c, e->name);
    } else {
        struct statement *s = skip_to(r, c, requests, RESULT_UNKNOWN);
        if (s != NULL && answer_request(r, c, s, e)) {
            settle_first(r, c, RESULT_OK);
        }
    }
}

static void add_description(struct statement_reader *r, struct recorded_connection *c,
                            const struct recording_event *e)
{
    parameters_builder_add_types(&c->described, e);
    if (e->name.len == 0) {
        describe_name(r, c, field_builder_take(&c->described, r->search));
        add_answer(r, c, e, VERB(DESCRIBE));
    }
}

/* PostgreSQL discards requests after an error, and the events do not always show which ones. A Sync during COPY is one such case. */
static void track_lag(struct recorded_connection *c, enum event_verb verb)
{
    if (verb == EVENT_READY) {
        const bool awaits_answers = !TAILQ_EMPTY(&c->queue) || c->skipping ||
                                    c->ignored_batches > 0 || c->in_ignored_batch;
        c->may_lag = (c->may_lag || c->has_failed) && awaits_answers;
    }
    c->has_failed = verb == EVENT_ERROR;
}

/* --- connections --- */

static void close_connection(struct statement_reader *r, struct recorded_connection *c)
{
    if (c->text.size > 0) {
        const struct recording_event rest = {.verb = r->family == FAMILY_KUBERNETES ? EVENT_REQUEST
                                                                                    : EVENT_QUERY};
        add_request(r, c, request_new(r, c, &rest, 0));
    }
    ignore_answers(r, c);
    forget_names(r, &c->skipped_names);
    forget_names(r, &c->names);
    HASH_DEL(r->connections, c);
    statement_field_set(&c->role, NULL);
    statement_field_set(&c->database, NULL);
    statement_field_set(&c->last_id, NULL);
    buf_fini(&c->text.kept);
    buf_fini(&c->parameters.kept);
    buf_fini(&c->types.kept);
    buf_fini(&c->results.kept);
    buf_fini(&c->described.kept);
    free(c);
}

static struct recorded_connection *find_connection(struct statement_reader *r, uint64_t number)
{
    struct recorded_connection *c;
    HASH_FIND(hh, r->connections, &number, sizeof number, c);
    if (c != NULL) {
        return c;
    }
    if (HASH_COUNT(r->connections) == READER_CONNECTIONS_MAX) {
        close_connection(r, r->connections);
    }
    c = xcalloc(1, sizeof *c);
    c->number = number;
    field_builder_init(&c->text);
    parameters_builder_init(&c->parameters);
    parameters_builder_init(&c->types);
    field_builder_init(&c->results);
    parameters_builder_init(&c->described);
    TAILQ_INIT(&c->queue);
    HASH_ADD(hh, r->connections, number, sizeof c->number, c);
    return c;
}

void statement_reader_add(struct statement_reader *r, const struct recording_event *e,
                          int64_t at_us, uint64_t offset)
{
    struct recorded_connection *c = find_connection(r, e->connection);
    r->now_us = at_us;
    switch (e->verb) {
        case EVENT_OPEN:
            field_builder_add_text(&c->text, r->search, e->text, offset);
            replace_field(&c->database, field_builder_take(&c->text, r->search));
            replace_field(&c->role, statement_field_new(e->name));
            break;
        case EVENT_DATABASE:
            replace_field(&c->database, statement_field_new(e->text));
            break;
        case EVENT_CLOSE:
            close_connection(r, c);
            break;
        case EVENT_PART:
            field_builder_add_text(&c->text, r->search, e->text, offset);
            break;
        case EVENT_PARAMETER:
        case EVENT_DIGEST:
            parameters_builder_add(&c->parameters, r->search, e);
            break;
        case EVENT_TYPES:
            parameters_builder_add_types(&c->types, e);
            break;
        case EVENT_QUERY:
        case EVENT_PREPARE:
        case EVENT_DESCRIBE:
        case EVENT_BIND:
        case EVENT_EXECUTE:
        case EVENT_SYNC:
        case EVENT_RUN:
        case EVENT_REQUEST:
            add_request(r, c, request_new(r, c, e, offset));
            break;
        case EVENT_PREPARED:
            add_answer(r, c, e, VERB(PREPARE));
            break;
        case EVENT_DESCRIBED:
            add_description(r, c, e);
            break;
        case EVENT_BOUND:
            add_answer(r, c, e, VERB(BIND));
            break;
        case EVENT_RESULT:
            add_answer(r, c, e, VERB(QUERY) | VERB(EXECUTE) | VERB(RUN));
            break;
        case EVENT_ERROR:
        case EVENT_READY:
            add_answer(r, c, e, AWAITS_READY);
            track_lag(c, e->verb);
            break;
        case EVENT_RESPONSE:
            add_answer(r, c, e, VERB(REQUEST));
            break;
        case EVENT_VERBS_COUNT:
            break;
    }
}

/* --- the reader --- */

void statement_reader_add_gap(struct statement_reader *r, struct blob text, int64_t at_us)
{
    r->now_us = at_us;
    struct statement *s = statement_new(r, EVENT_CLOSE);
    s->text = statement_field_new(
        blob_of(text.data, text.len < EVENT_NAME_MAX ? text.len : EVENT_NAME_MAX));
    s->result = RESULT_UNKNOWN;
    finish_statement(r, s);
}

void statement_reader_end(struct statement_reader *r)
{
    while (r->connections != NULL) {
        close_connection(r, r->connections);
    }
}

struct statement *statement_reader_take(struct statement_reader *r)
{
    struct statement *s = TAILQ_FIRST(&r->finished);
    if (s != NULL) {
        TAILQ_REMOVE(&r->finished, s, link);
    }
    return s;
}

/* Assumes that the queued requests succeed, and leaves everything as it was. */
static void visit_queue(const struct statement_reader *r, struct recorded_connection *c, void *data,
                        void (*visit)(void *data, const struct statement *s))
{
    void *assumed = NULL;
    struct statement *s;
    TAILQ_FOREACH(s, &c->queue, link)
    {
        const struct statement *definition = find_definition(c, &assumed, s);
        if (definition != NULL) {
            inherit(s, definition);
        }
        search_parameters(r, s);
        if (verb_is(s, DEFINES_NAME)) {
            struct statement **entry = tsearch(s, &assumed, compare_names);
            CHECK(entry != NULL);
            *entry = s;
        }
        /* A PREPARE is visited only if no other request shows its text. */
        const struct statement *next = TAILQ_NEXT(s, link);
        if (next != NULL && next->verb == EVENT_DESCRIBE) {
            next = TAILQ_NEXT(next, link);
        }
        const bool is_used = next != NULL && verb_is(next, VERB(BIND) | VERB(RUN)) &&
                             find_definition(c, &assumed, next) == s;
        if (!verb_is(s, VERB(BIND) | VERB(SYNC) | VERB(DESCRIBE)) && !is_used) {
            visit(data, s);
        }
    }
    TAILQ_FOREACH(s, &c->queue, link)
    {
        if (verb_is(s, DEFINES_NAME)) {
            (void)tdelete(s, &assumed, compare_names); /* a repeated name is gone already */
        }
        if (verb_is(s, VERB(BIND) | VERB(EXECUTE) | VERB(RUN))) {
            inherit(s, NULL);
        }
    }
}

void statement_reader_visit_pending(struct statement_reader *r, bool with_prepared, void *data,
                                    void (*visit)(void *data, const struct statement *s))
{
    const struct statement *s;
    for (struct recorded_connection *c = r->connections; c != NULL; c = c->hh.next) {
        visit_queue(r, c, data, visit);
    }
    TAILQ_FOREACH(s, &r->named, link)
    {
        if (is_unlisted(s) && (with_prepared || s->result == RESULT_ERROR)) {
            visit(data, s);
        }
    }
}

struct statement_reader *statement_reader_new(enum protocol_family family,
                                              const struct statement_search *search)
{
    struct statement_reader *r = xcalloc(1, sizeof *r);
    r->family = family;
    r->search = search;
    TAILQ_INIT(&r->named);
    TAILQ_INIT(&r->finished);
    return r;
}

void statement_reader_free(struct statement_reader *r)
{
    if (r == NULL) {
        return;
    }
    statement_reader_end(r);
    for (struct statement *s; (s = statement_reader_take(r)) != NULL;) {
        statement_free(s);
    }
    free(r);
}
