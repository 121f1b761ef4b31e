/* Stops the statements of database connections whose streams have ended.
 *
 * The node logs in with the connection's own account, and tells the server to end that connection. Unlike a CancelRequest, this also
 * discards pipelined statements, and a procedure cannot catch it. PostgreSQL gets CancelRequests if that fails, or behind a pooler.
 * Meanwhile the user's connection stays open, so its id cannot be reused, and the node sees whether the server has stopped.
 *
 * Ending one connection releases its locks, which could let the statement of another one commit. The connections of one user to one
 * resource therefore end in order: the newest statement first, and idle connections last. */
#include "agent/access/database_request.h"

#include "base/clock.h"
#include "base/log.h"

#include <inttypes.h>

#define GATHER_MS 20     /* for the other connections that end for the same reason */
#define REACTION_MS 1000 /* for the server, before the next attempt */
#define ATTEMPTS_MAX 3
#define CANCEL_MS 30000
#define CANCEL_AT_EXIT_MS 3000
#define KILLS_PER_LOGIN_MAX 256
#define KILL_SQL_MAX 1024
#define START_TOLERANCE_S 2
/* Reading more before the first request could let a statement finish that is waiting to send its rows. */
#define EARLY_READ_MAX (64u << 10)

struct ended_connection {
    struct cancellation *owner;
    struct database_connection *connection;
    uv_tcp_t tcp;
    uint64_t ended_ms, next_attempt_ms;
    unsigned logins, cancel_requests;
    size_t read_bytes;
    bool is_in_request, was_requested, has_stopped;
    struct errmsg failure; /* of the last request */
    TAILQ_ENTRY(ended_connection) link;
};

struct cancellation {
    struct access *a;
    const struct person *person;
    struct uuid resource_id;
    TAILQ_HEAD(, ended_connection) connections; /* the newest statement first */
    uv_timer_t timer;
    bool has_request;
    bool request_is_final; /* no CancelRequest needs to follow this one */
    LIST_ENTRY(cancellation) link;
    char read[16384];
};

static void advance_cancellation(uv_timer_t *timer);

static void advance_after(struct cancellation *x, uint64_t delay_ms)
{
    CHECK(uv_timer_start(&x->timer, advance_cancellation, delay_ms, 0) == 0);
}

/* --- the user's connection --- */

static bool still_runs(const struct ended_connection *e)
{
    return !e->has_stopped && database_connection_is_busy(e->connection);
}

static void on_ended_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    const struct ended_connection *e = h->data;
    (void)suggested;
    *buf = uv_buf_init(e->owner->read, sizeof e->owner->read);
}

static void on_ended_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct ended_connection *e = s->data;
    const uint64_t batches = e->connection->postgres.batches;
    if (n < 0) {
        e->has_stopped = true;
    } else {
        e->read_bytes += (size_t)n;
        (void)database_connection_from_server(e->connection, blob_of(buf->base, (size_t)n));
    }
    if (n < 0 || (!e->was_requested && e->read_bytes >= EARLY_READ_MAX)) {
        (void)uv_read_stop(s);
    }
    if (!still_runs(e) || e->connection->postgres.batches < batches) {
        e->cancel_requests = 0; /* the next statement of a pipeline needs its own */
        e->next_attempt_ms = 0;
        advance_after(e->owner, 0);
    }
}

static void report_cancel_failure(const struct database_connection *c, const char *why)
{
    static struct log_limit limit;
    struct session *s = c->session;
    char id[UUID_TEXT_MAX], address[ADDR_TEXT_MAX];
    uuid_format(&s->id, id);
    addr_format(&c->login.address, address);
    if (log_allow(&limit, 100)) {
        log_warn(LOG_AGENT, "cannot cancel a database statement",
                 "user=%s resource=%s session=%s server=%s connection_id=%" PRIu32 " why=\"%s\"",
                 s->person->login, s->resource_name, id, address, database_connection_id(c), why);
    }
    if (!s->has_cancel_failure) {
        struct session_report report;
        s->has_cancel_failure = true;
        egress_session_report(s, SESSION_CANCEL_FAILED, &report);
        report_session(s->a, &report);
    }
}

static void on_ended_closed(uv_handle_t *h)
{
    struct ended_connection *e = h->data;
    struct session *s = e->connection->session;
    struct access *a = s->a;
    database_connection_free(e->connection);
    free(e);
    s->cancellations--;
    s->person->streams--;
    a->counts.streams--;
    egress_session_look(s);
    access_release(a);
}

static void close_ended(struct ended_connection *e)
{
    if (still_runs(e)) {
        report_cancel_failure(e->connection, e->failure.text[0] != '\0'
                                                 ? e->failure.text
                                                 : "the server has not stopped it");
    } else if (e->was_requested && e->connection->postgres.has_completed_after_failure) {
        report_cancel_failure(e->connection, "a pipelined statement ran after the cancelled one");
    }
    TAILQ_REMOVE(&e->owner->connections, e, link);
    uv_close((uv_handle_t *)&e->tcp, on_ended_closed);
}

/* --- requests --- */

/* The address may lead to another server by now, where the id belongs to another user. The client's port must therefore match too.
 * If the request's own port shows that a proxy replaces ports, the account and the start of the statement must match instead.
 * Inside a routine, MySQL shows the definer as the account. */
static void put_kill(const struct database_connection *c, uint16_t request_port, struct buf *out)
{
    const uint64_t running_s = (clock_mono_ms() - c->busy_since_ms) / 1000;
    AUTO_BUF(sql, KILL_SQL_MAX);
    buf_addf(&sql,
             c->mysql != NULL
                 ? "SET @id = (SELECT c.id FROM information_schema.processlist c,"
                   " information_schema.processlist me WHERE me.id = connection_id()"
                   " AND c.id = %" PRIu32 " AND (c.host LIKE '%%:%u' OR (me.host NOT LIKE '%%:%u'"
                   " AND c.user = me.user AND c.command <> 'Sleep'"
                   " AND abs(c.time - %" PRIu64 ") <= %d)))"
                 : "SET LOCAL ROLE NONE; SET LOCAL search_path = pg_catalog;"
                   " SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                   " WHERE pid = %" PRIu32 " AND usename = session_user"
                   " AND (client_port = %u OR (inet_client_port() IS DISTINCT FROM %u"
                   " AND state = 'active'"
                   " AND abs(extract(epoch FROM now() - query_start) - %" PRIu64 ") <= %d))",
             database_connection_id(c), c->local_port, request_port, running_s, START_TOLERANCE_S);
    database_request_put_sql(c->login.family, buf_cstr(&sql), out);
    if (c->mysql != NULL) {
        database_request_put_sql(c->login.family, "KILL @id", out);
    }
}

static void put_kills(void *data, uint16_t request_port, struct buf *out)
{
    const struct cancellation *x = data;
    const struct ended_connection *e;
    TAILQ_FOREACH(e, &x->connections, link)
    {
        if (e->is_in_request && still_runs(e)) {
            put_kill(e->connection, request_port, out);
        }
    }
}

static void note_attempt(struct ended_connection *e, int rc, const struct errmsg *em)
{
    struct database_connection *c = e->connection;
    const bool has_other_method = c->mysql == NULL && e->cancel_requests == 0;
    e->is_in_request = false;
    e->failure = *em;
    e->next_attempt_ms = clock_mono_ms() + (has_other_method ? 0 : REACTION_MS);
    if (rc != 0 && e->logins > 1) {
        buf_wipe(&c->login.secret); /* it may have expired */
    }
    if (rc == 0 && !e->has_stopped) {
        e->was_requested = true;
        e->has_stopped = e->owner->request_is_final;
        (void)uv_read_start((uv_stream_t *)&e->tcp, on_ended_alloc,
                            on_ended_read); /* or it reads already */
    }
}

static void on_request_done(void *data, int rc, const struct errmsg *em)
{
    struct cancellation *x = data;
    struct ended_connection *e;
    TAILQ_FOREACH(e, &x->connections, link)
    {
        if (e->is_in_request) {
            note_attempt(e, rc, em);
        }
    }
    x->has_request = x->request_is_final = false;
    advance_after(x, 0);
}

static bool may_log_in(const struct ended_connection *e)
{
    return !postgres_activity_is_pooled(&e->connection->postgres) &&
           e->logins < (e->connection->mysql != NULL ? ATTEMPTS_MAX : 1);
}

static bool is_same_login(const struct database_login *a, const struct database_login *b)
{
    return a->family == b->family && addr_equal(&a->address, &b->address) &&
           strcmp(a->account, b->account) == 0;
}

static void request_kills(struct cancellation *x, struct ended_connection *first)
{
    size_t count = 0;
    for (struct ended_connection *e = first; e != NULL && count < KILLS_PER_LOGIN_MAX;
         e = TAILQ_NEXT(e, link)) {
        if (still_runs(e) && may_log_in(e) &&
            is_same_login(&e->connection->login, &first->connection->login)) {
            e->is_in_request = true;
            e->logins++;
            count++;
        }
    }
    x->has_request = true;
    database_request_start(&(struct database_request_options){.connection = first->connection,
                                                              .put_commands = put_kills,
                                                              .done = on_request_done,
                                                              .data = x});
}

/* A pooler does not answer if the statement is still in its queue, from which only closing the connection removes it. */
static void request_cancel(struct cancellation *x, struct ended_connection *e)
{
    const struct database_connection *c = e->connection;
    e->is_in_request = true;
    e->cancel_requests++;
    x->has_request = true;
    x->request_is_final = postgres_activity_is_pooled(&c->postgres) &&
                          c->postgres.batches + (c->postgres.executions > 0) <= 1;
    database_request_start(
        &(struct database_request_options){.connection = c, .done = on_request_done, .data = x});
}

/* --- the order --- */

static bool is_overdue(const struct ended_connection *e, uint64_t now_ms)
{
    return now_ms - e->ended_ms >= (e->owner->a->closing ? CANCEL_AT_EXIT_MS : CANCEL_MS);
}

/* Returns false if nothing is left to try. */
static bool try_to_stop(struct cancellation *x, struct ended_connection *e, uint64_t now_ms)
{
    if (is_overdue(e, now_ms)) {
        return false;
    }
    if (now_ms < e->next_attempt_ms) {
        advance_after(x, e->next_attempt_ms - now_ms);
    } else if (may_log_in(e)) {
        request_kills(x, e);
    } else if (e->connection->mysql == NULL && e->cancel_requests < ATTEMPTS_MAX) {
        request_cancel(x, e);
    } else {
        return false;
    }
    return true;
}

static void on_cancellation_closed(uv_handle_t *h)
{
    struct cancellation *x = h->data;
    access_release(x->a);
    free(x);
}

static void advance_cancellation(uv_timer_t *timer)
{
    struct cancellation *x = timer->data;
    const uint64_t now_ms = clock_mono_ms();
    struct ended_connection *e, *next;
    bool keeps_idle = false;
    if (x->has_request) {
        return;
    }
    for (e = TAILQ_FIRST(&x->connections); e != NULL; e = next) {
        next = TAILQ_NEXT(e, link);
        if (still_runs(e) && try_to_stop(x, e, now_ms)) {
            /* MySQL may have refused the login because the idle connections fill its limit. */
            keeps_idle = e->connection->mysql == NULL || e->failure.text[0] == '\0';
            break;
        }
        if (still_runs(e) || e->has_stopped) {
            close_ended(e);
        }
    }
    for (e = TAILQ_FIRST(&x->connections); e != NULL; e = next) {
        next = TAILQ_NEXT(e, link);
        if (!e->is_in_request && (is_overdue(e, now_ms) || (!keeps_idle && !still_runs(e)))) {
            close_ended(e);
        }
    }
    if (TAILQ_EMPTY(&x->connections)) {
        LIST_REMOVE(x, link);
        uv_close((uv_handle_t *)&x->timer, on_cancellation_closed);
    }
}

static struct cancellation *cancellation_of(const struct session *s)
{
    struct cancellation *x;
    LIST_FOREACH(x, &s->a->cancellations, link)
    {
        if (x->person == s->person && uuid_equal(&x->resource_id, &s->resource_id)) {
            return x;
        }
    }
    x = xcalloc(1, sizeof *x);
    x->a = s->a;
    x->person = s->person;
    x->resource_id = s->resource_id;
    TAILQ_INIT(&x->connections);
    LIST_INSERT_HEAD(&s->a->cancellations, x, link);
    CHECK(uv_timer_init(s->a->cfg.loop, &x->timer) == 0);
    x->timer.data = x;
    access_hold(s->a);
    advance_after(x, GATHER_MS);
    return x;
}

static void insert_in_order(struct cancellation *x, struct ended_connection *e)
{
    struct ended_connection *other;
    TAILQ_FOREACH(other, &x->connections, link)
    {
        if (other->connection->busy_since_ms <= e->connection->busy_since_ms) {
            TAILQ_INSERT_BEFORE(other, e, link);
            return;
        }
    }
    TAILQ_INSERT_TAIL(&x->connections, e, link);
}

void database_cancel(struct database_connection *c)
{
    struct session *s = c->session;
    struct ended_connection *e = xcalloc(1, sizeof *e);
    e->owner = cancellation_of(s);
    e->connection = c;
    e->ended_ms = clock_mono_ms();
    CHECK(uv_tcp_init(s->a->cfg.loop, &e->tcp) == 0 && uv_tcp_open(&e->tcp, c->socket) == 0);
    e->tcp.data = e;
    CHECK(uv_read_start((uv_stream_t *)&e->tcp, on_ended_alloc, on_ended_read) == 0);
    c->socket = -1;
    c->postgres.has_failed = c->postgres.has_completed_after_failure = false;
    insert_in_order(e->owner, e);
    s->cancellations++;
    s->person->streams++; /* it still counts toward the user's share */
    s->a->counts.streams++;
    access_hold(s->a);
}
