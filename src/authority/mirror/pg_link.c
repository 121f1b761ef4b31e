#include "authority/mirror/pg_link.h"

#include "authority/mirror/pg_connect.h"
#include "base/log.h"

#include <libpq-fe.h>
#include <netdb.h>
#include <sys/queue.h>

#define LAST_READS 64 /* of a socket that failed: more than its buffer holds */

struct sent {
    unsigned tag;
    bool sync;
    bool answered; /* its result came; libpq's end of it has not */
    STAILQ_ENTRY(sent) link;
};

struct pg_link {
    struct pg_link_config config;
    char *dsn, *name;
    PGconn *conn;
    uv_poll_t poll;
    uv_timer_t later; /* lost, on a later turn */
    bool poll_live;   /* initialised and not closed */
    bool poll_closing;
    bool connecting, up, down, closing;
    int want; /* uv events while connecting */
    char why[512];
    char last_words[256]; /* the error with which the server ends the session, or empty */

    uv_getaddrinfo_t lookup;
    bool looking;
    struct pg_hosts given; /* as the string has them, */
    size_t next;           /* the first of them that was not looked at, */
    struct pg_hosts found; /* and where they are */

    STAILQ_HEAD(, sent) sent;
    size_t sent_count;
    int open_handles;
    void (*close_cb)(void *data);
    void *close_data;
};

static void on_poll(uv_poll_t *h, int status, int events);
static void watch(struct pg_link *l);

/* --- ending --- */

static void on_later(uv_timer_t *t)
{
    struct pg_link *l = t->data;
    if (!l->closing) {
        l->config.lost(l->config.data, l->why);
    }
}

static void lose(struct pg_link *l, const char *why)
{
    if (l->down || l->closing) {
        return;
    }
    l->down = true;
    l->up = false;
    pg_one_line(why == NULL || why[0] == '\0' ? "connection lost" : why, l->why, sizeof l->why);
    if (l->poll_live) {
        (void)uv_poll_stop(&l->poll);
    }
    (void)uv_timer_start(&l->later, on_later, 0, 0);
}

/* The socket failed, or the server closed it: what it said before is the reason, if it said anything. */
static void end(struct pg_link *l, const char *otherwise)
{
    if (l->closing || l->down) {
        return;
    }
    (void)PQisBusy(l->conn); /* reads what nobody waited for: on_notice */
    const char *why = PQerrorMessage(l->conn);
    lose(l, l->last_words[0] != '\0' ? l->last_words : why[0] != '\0' ? why : otherwise);
}

static void finish_close(struct pg_link *l)
{
    if (l->open_handles > 0 || l->looking) {
        return;
    }
    PQfinish(l->conn);
    struct sent *s;
    while ((s = STAILQ_FIRST(&l->sent)) != NULL) {
        STAILQ_REMOVE_HEAD(&l->sent, link);
        free(s);
    }
    free(l->dsn);
    free(l->name);
    if (l->close_cb != NULL) {
        l->close_cb(l->close_data);
    }
    free(l);
}

static void on_closed(uv_handle_t *h)
{
    struct pg_link *l = h->data;
    l->open_handles--;
    if (h == (uv_handle_t *)&l->poll) {
        l->poll_closing = false;
        if (!l->closing) {
            watch(l); /* libpq has moved on to another socket */
            return;
        }
    }
    if (l->closing) {
        finish_close(l);
    }
}

static void close_poll(struct pg_link *l)
{
    if (l->poll_live) {
        l->poll_live = false;
        l->poll_closing = true;
        uv_close((uv_handle_t *)&l->poll, on_closed);
    }
}

void pg_link_close(struct pg_link *l, void (*cb)(void *data), void *data)
{
    if (l == NULL) {
        return;
    }
    CHECK(!l->closing);
    l->closing = true;
    l->close_cb = cb;
    l->close_data = data;
    if (l->looking) {
        (void)uv_cancel((uv_req_t *)&l->lookup);
    }
    close_poll(l);
    uv_close((uv_handle_t *)&l->later, on_closed);
}

/* --- connecting --- */

/* While it connects, libpq changes its socket from one address to the next. The old descriptor is
 * closed by then, and the number may be the same one again, so the handle is made anew each time. */
static void watch(struct pg_link *l)
{
    if (l->closing || l->down || l->poll_closing) {
        return;
    }
    int fd = PQsocket(l->conn);
    if (fd < 0) {
        lose(l, PQerrorMessage(l->conn));
        return;
    }
    if (!l->poll_live) {
        if (uv_poll_init(l->config.loop, &l->poll, fd) != 0) {
            lose(l, "cannot poll the socket");
            return;
        }
        l->poll.data = l;
        l->poll_live = true;
        l->open_handles++;
    }
    (void)uv_poll_start(&l->poll, l->want, on_poll);
}

static void became_up(struct pg_link *l)
{
    if (PQsetnonblocking(l->conn, 1) != 0 || PQenterPipelineMode(l->conn) != 1) {
        lose(l, PQerrorMessage(l->conn));
        return;
    }
    l->connecting = false;
    l->up = true;
    l->want = UV_READABLE;
    watch(l);
    l->config.up(l->config.data);
}

static void refused(struct pg_link *l)
{
    char why[sizeof l->why];
    char sqlstate[6];
    pg_connect_why(l->conn, why, sizeof why, sqlstate);
    lose(l, why);
}

static void keep_connecting(struct pg_link *l)
{
    switch (pg_connect_step(l->conn)) {
        case PG_STEP_UP:
            became_up(l);
            return;
        case PG_STEP_READ:
            l->want = UV_READABLE;
            break;
        case PG_STEP_WRITE:
            l->want = UV_WRITABLE;
            break;
        case PG_STEP_FAILED:
            refused(l);
            return;
    }
    close_poll(l);
}

/* What a server says unasked: to end the session is an error, for which nobody waits. */
static void on_notice(void *arg, const PGresult *r)
{
    struct pg_link *l = arg;
    const char *severity = PQresultErrorField(r, PG_DIAG_SEVERITY_NONLOCALIZED);
    const char *text = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
    if (severity != NULL && text != NULL &&
        (strcmp(severity, "FATAL") == 0 || strcmp(severity, "PANIC") == 0)) {
        (void)snprintf(l->last_words, sizeof l->last_words, "%s", text);
    }
}

static void start_connect(struct pg_link *l)
{
    l->conn = pg_connect_start(l->dsn, &l->found, l->config.first, l->name);
    if (l->conn == NULL || PQstatus(l->conn) == CONNECTION_BAD) {
        refused(l);
        return;
    }
    (void)PQsetNoticeReceiver(l->conn, on_notice, l);
    l->connecting = true;
    l->want = UV_WRITABLE;
    watch(l);
}

/* --- names to addresses, in the pool: libpq would block the loop --- */

static void look_up_next(struct pg_link *l);

static void found(uv_getaddrinfo_t *req, int status, struct addrinfo *res)
{
    struct pg_link *l = req->data;
    l->looking = false;
    if (l->closing) {
        uv_freeaddrinfo(res);
        finish_close(l);
        return;
    }
    /* A name that is not known keeps nobody from the other hosts. */
    if (status == 0) {
        pg_hosts_add_found(&l->found, &l->given.list[l->next - 1], res);
    }
    uv_freeaddrinfo(res);
    look_up_next(l);
}

static void look_up_next(struct pg_link *l)
{
    while (l->next < l->given.count) {
        const struct pg_place *p = &l->given.list[l->next++];
        if (!pg_place_is_name(p)) {
            pg_hosts_add(&l->found, p, NULL);
            continue;
        }
        struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
        l->lookup.data = l;
        if (uv_getaddrinfo(l->config.loop, &l->lookup, found, p->host, NULL, &hints) != 0) {
            lose(l, "cannot look up the PostgreSQL host name");
            return;
        }
        l->looking = true;
        return;
    }
    if (l->found.count == 0) {
        lose(l, "the PostgreSQL host name does not resolve");
        return;
    }
    start_connect(l);
}

static void look_up_hosts(struct pg_link *l)
{
    struct errmsg em = ERRMSG_INIT;
    if (pg_dsn_hosts(l->dsn, &l->given, &em) != 0) {
        lose(l, em.text);
        return;
    }
    look_up_next(l);
}

static void on_start(uv_timer_t *t)
{
    struct pg_link *l = t->data;
    if (!l->closing) {
        look_up_hosts(l);
    }
}

struct pg_link *pg_link_open(const struct pg_link_config *config)
{
    struct pg_link *l = xcalloc(1, sizeof *l);
    l->config = *config;
    l->dsn = xstrdup(config->dsn);
    l->name = xstrdup(config->application_name);
    STAILQ_INIT(&l->sent);
    CHECK(uv_timer_init(config->loop, &l->later) == 0);
    l->later.data = l;
    l->open_handles = 1;
    CHECK(uv_timer_start(&l->later, on_start, 0, 0) == 0);
    return l;
}

/* --- sending --- */

/* False: the connection is over, and end says why. */
static bool flush(struct pg_link *l)
{
    if (!l->up) {
        return true;
    }
    int left = PQflush(l->conn);
    if (left < 0) {
        return false;
    }
    int want = UV_READABLE | (left > 0 ? UV_WRITABLE : 0);
    if (want != l->want) {
        l->want = want;
        watch(l);
    }
    return true;
}

static void note(struct pg_link *l, unsigned tag, bool sync, int ok)
{
    if (ok != 1) {
        lose(l, PQerrorMessage(l->conn));
        return;
    }
    struct sent *s = xcalloc(1, sizeof *s);
    s->tag = tag;
    s->sync = sync;
    STAILQ_INSERT_TAIL(&l->sent, s, link);
    l->sent_count++;
}

void pg_prepare(struct pg_link *l, unsigned tag, const char *name, const char *sql)
{
    if (l->up) {
        note(l, tag, false, PQsendPrepare(l->conn, name, sql, 0, NULL));
    }
}

void pg_query(struct pg_link *l, unsigned tag, const char *sql, int count,
              const char *const *params)
{
    if (l->up) {
        note(l, tag, false, PQsendQueryParams(l->conn, sql, count, NULL, params, NULL, NULL, 0));
    }
}

void pg_run(struct pg_link *l, unsigned tag, const char *name, int count, const char *const *params)
{
    if (l->up) {
        note(l, tag, false, PQsendQueryPrepared(l->conn, name, count, params, NULL, NULL, 0));
    }
}

void pg_sync(struct pg_link *l, unsigned tag)
{
    if (l->up) {
        note(l, tag, true, PQpipelineSync(l->conn));
        if (!flush(l)) {
            end(l, NULL);
        }
    }
}

int pg_server_version(const struct pg_link *l)
{
    return l->up ? PQserverVersion(l->conn) : 0;
}

/* --- receiving --- */

const char *pg_value(const struct pg_answer *a, int row, int column, size_t *ret_len)
{
    const PGresult *r = a->impl;
    if (column >= PQnfields(r) || PQgetisnull(r, row, column)) {
        return NULL;
    }
    if (ret_len != NULL) {
        *ret_len = (size_t)PQgetlength(r, row, column);
    }
    return PQgetvalue(r, row, column);
}

int64_t pg_int(const struct pg_answer *a, int row, int column)
{
    const char *text = pg_value(a, row, column, NULL);
    return text == NULL ? 0 : strtoll(text, NULL, 10);
}

static void deliver(struct pg_link *l, unsigned tag, PGresult *r)
{
    char message[256] = "";
    struct pg_answer a = {.tag = tag, .message = message, .impl = r};
    switch (PQresultStatus(r)) {
        case PGRES_TUPLES_OK:
            a.status = PG_ROWS;
            a.rows = PQntuples(r);
            break;
        case PGRES_COMMAND_OK:
        case PGRES_EMPTY_QUERY:
            a.status = PG_DONE;
            break;
        case PGRES_PIPELINE_ABORTED:
            a.status = PG_SKIPPED;
            break;
        case PGRES_PIPELINE_SYNC:
            a.status = PG_SYNCED;
            break;
        default: { /* libpq's list is open-ended */
            const char *state = PQresultErrorField(r, PG_DIAG_SQLSTATE);
            const char *text = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
            a.status = PG_FAILED;
            (void)snprintf(a.sqlstate, sizeof a.sqlstate, "%s", state == NULL ? "" : state);
            pg_one_line(text == NULL ? PQresultErrorMessage(r) : text, message, sizeof message);
        }
    }
    l->config.answer(l->config.data, &a);
}

/* A statement answers with a result and then libpq's NULL, a sync with one result. */
static void drain(struct pg_link *l)
{
    while (l->up && !l->closing && !STAILQ_EMPTY(&l->sent) && PQisBusy(l->conn) == 0) {
        struct sent *s = STAILQ_FIRST(&l->sent);
        PGresult *r = PQgetResult(l->conn);
        if (r == NULL && !s->answered) {
            break; /* nothing yet */
        }
        bool over = r == NULL || s->sync;
        unsigned tag = s->tag;
        s->answered = true;
        if (over) {
            STAILQ_REMOVE_HEAD(&l->sent, link);
            l->sent_count--;
            free(s);
        }
        if (r != NULL) {
            deliver(l, tag, r);
            PQclear(r);
        }
    }
}

/* All that is there, with what TLS holds back. False: the connection is over. */
static bool receive(struct pg_link *l)
{
    bool ok = true;
    do {
        ok = PQconsumeInput(l->conn) == 1;
        drain(l);
    } while (ok && !l->closing && !l->down && pg_has_more(l->conn));
    return ok;
}

static void on_poll(uv_poll_t *h, int status, int events)
{
    struct pg_link *l = h->data;
    if (l->closing || l->down) {
        return;
    }
    if (l->connecting) {
        keep_connecting(l);
        return;
    }
    if (status < 0) { /* of an error libuv knows no more than that there is one */
        for (int i = 0; i < LAST_READS && !l->closing && !l->down && receive(l); i++) {
        }
        end(l, uv_strerror(status));
        return;
    }
    if ((events & UV_READABLE) != 0 && !receive(l)) {
        end(l, NULL);
        return;
    }
    if (!l->closing && !l->down && (!flush(l) || PQstatus(l->conn) == CONNECTION_BAD)) {
        drain(l);
        end(l, NULL);
    }
}
