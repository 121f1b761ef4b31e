#include "authority/mirror/pg_ask.h"

#include "authority/mirror/pg_connect.h"
#include "authority/mirror/pg_link.h"
#include "base/clock.h"

#include <libpq-fe.h>
#include <netdb.h>
#include <poll.h>

#define SLICE_MS 100

static int fail(struct pg_ask *a, int rc, const char *what, const char *text)
{
    (void)errmsg_set(a->em, rc, "%s%s", what, text);
    if (a->em != NULL) {
        a->em->text[strcspn(a->em->text, "\n")] = '\0';
    }
    return rc;
}

/* Until the socket is ready. -ERR_TIMEOUT: it was silent for so long. */
static int wait_for(struct pg_ask *a, short events, uint64_t limit_ms)
{
    uint64_t end = clock_mono_ms() + limit_ms;
    for (;;) {
        struct pollfd fd = {.fd = PQsocket(a->conn), .events = events};
        if (poll(&fd, 1, SLICE_MS) > 0) {
            return 0;
        }
        if (a->go_on != NULL && !a->go_on(a->data)) {
            return fail(a, -ERR_CANCELED, "ended", "");
        }
        if (clock_mono_ms() >= end) {
            return fail(a, -ERR_TIMEOUT, "PostgreSQL is not responding", "");
        }
    }
}

/* The addresses of all that the string names, so that none is behind a silent one. A string that libpq alone
 * understands (a service, a database's bare name) has no places here. */
static void look_up(const char *dsn, struct pg_hosts *ret)
{
    struct pg_hosts given;
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    ret->count = 0;
    if (pg_dsn_hosts(dsn, &given, NULL) != 0) {
        return;
    }
    for (size_t i = 0; i < given.count; i++) {
        struct addrinfo *list = NULL;
        if (!pg_place_is_name(&given.list[i])) {
            pg_hosts_add(ret, &given.list[i], NULL);
        } else if (getaddrinfo(given.list[i].host, NULL, &hints, &list) == 0) {
            pg_hosts_add_found(ret, &given.list[i], list);
            freeaddrinfo(list);
        }
    }
}

static int refused(struct pg_ask *a)
{
    char why[256];
    pg_connect_why(a->conn, why, sizeof why, a->sqlstate);
    return fail(a, -ERR_UNREACHABLE, "connect: ", why);
}

static int connect_from(struct pg_ask *a, const char *dsn, const char *application_name,
                        const struct pg_hosts *places, size_t first)
{
    uint64_t limit_ms = places->count > 1 ? PG_ASK_NEXT_MS : PG_ASK_CONNECT_MS;
    a->conn = pg_connect_start(dsn, places, first, application_name);
    if (a->conn == NULL || PQstatus(a->conn) == CONNECTION_BAD) {
        return refused(a);
    }
    int rc = 0;
    for (enum pg_step step = PG_STEP_WRITE; rc == 0 && step != PG_STEP_UP;) {
        rc = wait_for(a, step == PG_STEP_READ ? POLLIN : POLLOUT, limit_ms);
        step = rc == 0 ? pg_connect_step(a->conn) : step;
        if (step == PG_STEP_FAILED) {
            rc = refused(a);
        }
    }
    return rc;
}

int pg_ask_open(struct pg_ask *a, const char *dsn, const char *application_name)
{
    struct pg_hosts places;
    size_t first = 0;
    int rc;
    look_up(dsn, &places);
    do {
        pg_ask_close(a);
        rc = connect_from(a, dsn, application_name, &places, first);
    } while (rc == -ERR_TIMEOUT && ++first < places.count);
    return rc == -ERR_TIMEOUT ? -ERR_UNREACHABLE : rc;
}

/* Until libpq can hand out the next result without waiting. */
static int wait_result(struct pg_ask *a)
{
    int rc = 0;
    while (rc == 0 && PQisBusy(a->conn) == 1) {
        rc = pg_has_more(a->conn) ? 0 : wait_for(a, POLLIN, PG_ASK_ANSWER_MS);
        if (rc == 0 && PQconsumeInput(a->conn) != 1) {
            rc = fail(a, -ERR_UNREACHABLE, "", PQerrorMessage(a->conn));
        }
    }
    return rc == -ERR_TIMEOUT ? -ERR_UNREACHABLE : rc;
}

static int check(struct pg_ask *a, const PGresult *r)
{
    ExecStatusType status = PQresultStatus(r);
    if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
        return 0;
    }
    const char *state = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    const char *text = PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
    (void)snprintf(a->sqlstate, sizeof a->sqlstate, "%s", state == NULL ? "" : state);
    bool schema = state != NULL && (strcmp(state, "42P01") == 0 || strcmp(state, "42703") == 0 ||
                                    strcmp(state, "3F000") == 0);
    text = text == NULL ? PQerrorMessage(a->conn) : text;
    return schema ? errmsg_set(a->em, -ERR_SCHEMA,
                               "%s; this version can read only a schema created by its own `rap "
                               "mirror migrate`",
                               text)
                  : fail(a, -ERR_UNREACHABLE, "", text);
}

int pg_ask(struct pg_ask *a, const char *sql, int count, const char *const *params, PGresult **ret)
{
    if (PQsendQueryParams(a->conn, sql, count, NULL, params, NULL, NULL, 0) != 1) {
        return fail(a, -ERR_UNREACHABLE, "", PQerrorMessage(a->conn));
    }
    int rc = wait_result(a);
    if (rc != 0) {
        return rc;
    }
    PGresult *r = PQgetResult(a->conn);
    rc = check(a, r);
    rc = rc != 0 ? rc : wait_result(a); /* the NULL that ends the answer may be a packet away */
    if (rc == 0) {
        PQclear(PQgetResult(a->conn));
        *ret = r;
    } else {
        PQclear(r);
    }
    return rc;
}

void pg_ask_close(struct pg_ask *a)
{
    PQfinish(a->conn);
    a->conn = NULL;
}
