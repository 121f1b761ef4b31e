/* Health checks of the resources that this node serves. A check opens a TCP connection to the target and closes it. It obeys the same
 * address rules as a user's connection (agent/access/target.h).
 *
 *   due -> resolve -> connect to each permitted address until one accepts -> result -> due again after the interval
 *
 * An attempt outlives its check if the configuration changes, and then discards its result. */
#include "agent/access/login_failures.h"
#include "agent/access/mysql_abandon.h"
#include "agent/access/target.h"
#include "base/clock.h"
#include "base/net/place.h"
#include "node/node_impl.h"
#include "vpn/nat64.h"
#include "wire/protocol.h"

#include <netdb.h>
#include <sys/queue.h>

#define TICK_MS 250
#define CONNECT_TIMEOUT_MS 4000
#define ATTEMPTS_MAX 32
#define FAILURES_TO_REPORT 2
#define RETRY_MS 1000 /* after the first failure */
#define SAMPLES_MAX_BYTES (256u << 10)

struct attempt;

struct resource_check_state {
    struct uuid resource_id;
    struct buf row; /* the encoded config_check */
    uint64_t interval_ms, due_ms;
    struct attempt *attempt; /* NULL: none is under way */
    unsigned failures;       /* in a row, up to FAILURES_TO_REPORT */
    bool has_passed, configured;
    bool by_name; /* the target is known to need a DNS lookup */
    char failure[HEALTH_DETAIL_MAX + 1];
    TAILQ_ENTRY(resource_check_state) link;
};

struct attempt {
    struct resource_checks *all;
    struct resource_check_state *check; /* NULL: the result is discarded */
    struct target target;
    uv_getaddrinfo_t lookup;
    struct addrinfo *addresses, *next;
    uv_tcp_t tcp;
    uv_connect_t connect;
    bool resolving, connecting, passed, is_mysql;
    uint64_t deadline_ms;
    struct errmsg em;
};

struct resource_checks {
    struct node *node;
    TAILQ_HEAD(, resource_check_state) checks;
    uv_timer_t timer;
    struct buf samples;
    unsigned attempts;
    /* One name is resolved at a time, so that a slow DNS server cannot occupy the threads that users' connections need. */
    bool resolving;
    bool closing, timer_closed;
};

static void free_if_closed(struct resource_checks *all)
{
    if (all->timer_closed && all->attempts == 0) {
        struct node *n = all->node;
        buf_fini(&all->samples);
        free(all);
        node_let_go(n);
    }
}

static void record_result(struct resource_checks *all, struct resource_check_state *c, bool passed,
                          const char *failure)
{
    const bool was_failing = c->failures == FAILURES_TO_REPORT;
    const bool first_pass = passed && !c->has_passed;
    c->failures = passed ? 0 : c->failures + !was_failing;
    c->has_passed = c->has_passed || passed;
    c->due_ms = clock_mono_ms() + (c->failures == 1 ? RETRY_MS : c->interval_ms);
    health_detail_copy(c->failure, blob_str(failure));
    if (first_pass || was_failing != (c->failures == FAILURES_TO_REPORT)) {
        node_report_soon(all->node);
    }
}

static void start_due_checks(struct resource_checks *all);

static void attempt_finish(struct attempt *a)
{
    struct resource_checks *all = a->all;
    if (a->check != NULL) {
        a->check->attempt = NULL;
        record_result(all, a->check, a->passed, a->em.text);
    }
    uv_freeaddrinfo(a->addresses);
    free(a);
    all->attempts--;
    if (all->closing) {
        free_if_closed(all);
    } else {
        start_due_checks(all);
    }
}

static void connect_next(struct attempt *a);

static void on_socket_closed(uv_handle_t *h)
{
    connect_next(h->data);
}

static void close_socket(struct attempt *a, int status)
{
    if (!a->connecting) {
        return;
    }
    a->connecting = false;
    a->passed = status == 0;
    if (status != 0) {
        (void)errmsg_set(&a->em, -ERR_TARGET_UNREACHABLE, "cannot connect to port %s of %.80s: %s",
                         a->target.port, a->target.host, uv_strerror(status));
    } else if (a->is_mysql) {
        mysql_abandon(&a->tcp);
    }
    uv_close((uv_handle_t *)&a->tcp, on_socket_closed);
}

static void on_connected(uv_connect_t *rq, int status)
{
    close_socket(rq->data, status);
}

static bool next_address(struct attempt *a, struct addr *ret)
{
    struct addr own[OWN_ADDRESSES_MAX];
    const size_t own_count = a->next == NULL ? 0 : place_own_addresses(own);
    while (a->next != NULL) {
        struct errmsg em = ERRMSG_INIT;
        const struct addrinfo *ai = a->next;
        a->next = ai->ai_next;
        if (ai->ai_addrlen > sizeof ret->ss) {
            continue;
        }
        *ret = (struct addr){.len = ai->ai_addrlen};
        memcpy(&ret->ss, ai->ai_addr, ai->ai_addrlen);
        if (target_admits(&a->target, ret, own, own_count, &em) == 0) {
            return true;
        }
        if (a->em.text[0] == '\0') {
            a->em = em;
        }
    }
    return false;
}

static void connect_next(struct attempt *a)
{
    struct addr to;
    if (a->check == NULL || a->passed || !next_address(a, &to)) {
        attempt_finish(a);
        return;
    }
    to = nat64_destination(&to, NAT64_ORDINARY);
    CHECK(uv_tcp_init(&a->all->node->loop, &a->tcp) == 0);
    a->tcp.data = a->connect.data = a;
    a->connecting = true;
    a->deadline_ms = clock_mono_ms() + CONNECT_TIMEOUT_MS;
    const int status = uv_tcp_connect(&a->connect, &a->tcp, (const struct sockaddr *)&to.ss,
                                      on_connected);
    if (status != 0) {
        close_socket(a, status);
    }
}

static void on_resolved(uv_getaddrinfo_t *rq, int status, struct addrinfo *addresses)
{
    struct attempt *a = rq->data;
    a->resolving = a->all->resolving = false;
    a->addresses = a->next = addresses;
    if (status != 0) {
        (void)errmsg_set(&a->em, -ERR_TARGET_UNREACHABLE, "cannot resolve %.80s: %s",
                         a->target.host, uv_strerror(status));
    }
    connect_next(a);
}

static int parse_target(struct attempt *a)
{
    struct config_check row;
    CHECK(msg_decode(&config_check_desc, MSG_LENIENT, buf_blob(&a->check->row), &row) == 0);
    a->is_mysql = protocol_family(row.protocol) == FAMILY_MYSQL;
    const struct config_lease as_lease = {.resource_name = row.name,
                                          .protocol = row.protocol,
                                          .target = row.target.len == 0 ? blob_str("") : row.target,
                                          .local_allowed = row.local_allowed,
                                          .serves_restricted = row.restricted,
                                          .allowed_targets = row.allowed_targets};
    return target_parse(&as_lease, &a->target, &a->em);
}

/* A numeric address needs no DNS server, and is resolved at once. */
static int resolve(struct attempt *a)
{
    static const struct addrinfo by_name = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    static const struct addrinfo numeric = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    uv_loop_t *loop = &a->all->node->loop;
    if (uv_getaddrinfo(loop, &a->lookup, NULL, a->target.host, a->target.port, &numeric) == 0) {
        a->addresses = a->next = a->lookup.addrinfo;
        return 0;
    }
    a->check->by_name = true;
    if (a->all->resolving) {
        return -ERR_BUSY;
    }
    a->lookup.data = a;
    if (uv_getaddrinfo(loop, &a->lookup, on_resolved, a->target.host, a->target.port, &by_name) !=
        0) {
        return errmsg_set(&a->em, -ERR_TARGET_REFUSED, "%.80s is not a valid host name",
                          a->target.host);
    }
    a->resolving = a->all->resolving = true;
    return 0;
}

static void attempt_start(struct resource_checks *all, struct resource_check_state *c)
{
    struct attempt *a = xcalloc(1, sizeof *a);
    a->all = all;
    a->check = c;
    int rc = parse_target(a);
    if (rc == 0) {
        rc = resolve(a);
    }
    if (rc != 0) {
        if (rc != -ERR_BUSY) {
            record_result(all, c, false, a->em.text);
        }
        free(a);
        return;
    }
    c->attempt = a;
    all->attempts++;
    if (!a->resolving) {
        connect_next(a);
    }
}

/* Runs from the timer, so that no attempt starts inside the callback of another. */
static void on_tick(uv_timer_t *timer)
{
    struct resource_checks *all = timer->data;
    const uint64_t now_ms = clock_mono_ms();
    struct resource_check_state *c = TAILQ_FIRST(&all->checks);
    const struct resource_check_state *last = NULL;
    for (struct resource_check_state *each = c; each != NULL; each = TAILQ_NEXT(each, link)) {
        last = each;
    }
    for (bool done = c == NULL; !done;) {
        struct resource_check_state *next = TAILQ_NEXT(c, link);
        done = c == last;
        if (c->attempt != NULL && now_ms >= c->attempt->deadline_ms) {
            close_socket(c->attempt, UV_ETIMEDOUT);
        } else if (c->attempt == NULL && now_ms >= c->due_ms && all->attempts < ATTEMPTS_MAX &&
                   !(c->by_name && all->resolving)) {
            attempt_start(all, c);
        }
        if (c->attempt != NULL) { /* the checks that still wait go first next time */
            TAILQ_REMOVE(&all->checks, c, link);
            TAILQ_INSERT_TAIL(&all->checks, c, link);
        }
        c = next;
    }
}

static void start_due_checks(struct resource_checks *all)
{
    if (!TAILQ_EMPTY(&all->checks)) {
        CHECK(uv_timer_start(&all->timer, on_tick, 1, TICK_MS) == 0);
    }
}

/* --- the part --- */

static void remove_check(struct resource_checks *all, struct resource_check_state *c)
{
    struct attempt *a = c->attempt;
    if (a != NULL) {
        a->check = NULL;
        if (a->resolving) {
            (void)uv_cancel((uv_req_t *)&a->lookup); /* a lookup that has begun ends by itself */
        }
        close_socket(a, UV_ECANCELED);
    }
    TAILQ_REMOVE(&all->checks, c, link);
    buf_fini(&c->row);
    free(c);
}

/* A check whose target has changed is a new check, and has no result. */
static void keep_or_add(struct resource_checks *all, struct blob encoded)
{
    struct resource_check_state *c;
    struct config_check row;
    TAILQ_FOREACH(c, &all->checks, link)
    {
        if (blob_equal(buf_blob(&c->row), encoded)) {
            c->configured = true;
            return;
        }
    }
    if (msg_decode(&config_check_desc, MSG_LENIENT, encoded, &row) != 0) {
        return;
    }
    c = xcalloc(1, sizeof *c);
    c->resource_id = row.resource_id;
    c->interval_ms = row.interval_ms < CHECK_INTERVAL_MIN_MS ? CHECK_INTERVAL_MIN_MS
                                                             : (uint64_t)row.interval_ms;
    c->configured = true;
    buf_init(&c->row, encoded.len + 1);
    buf_add(&c->row, encoded.data, encoded.len);
    TAILQ_INSERT_TAIL(&all->checks, c, link);
}

/* Returns whether a check was removed. */
static bool remove_unconfigured(struct resource_checks *all)
{
    bool removed = false;
    struct resource_check_state *next;
    for (struct resource_check_state *c = TAILQ_FIRST(&all->checks); c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->configured) {
            c->configured = false;
        } else {
            remove_check(all, c);
            removed = true;
        }
    }
    return removed;
}

static void configure(struct node *n, const struct config *cfg, const struct config_mesh *mesh)
{
    struct resource_checks *all = n->resource_checks;
    (void)mesh;
    if (all == NULL) {
        return;
    }
    if (cfg != NULL && node_may_serve(n)) {
        struct mp_reader r;
        mp_reader_init(&r, cfg->body.checks.raw);
        for (uint32_t i = 0; i < cfg->body.checks.count; i++) {
            keep_or_add(all, mp_get_bin(&r, SIZE_MAX));
        }
    }
    if (remove_unconfigured(all)) {
        node_report_soon(n);
    }
    CHECK(uv_timer_stop(&all->timer) == 0);
    start_due_checks(all);
}

static void report(struct node *n, struct heartbeat *hb, struct buf *links, struct buf *routes)
{
    struct resource_checks *all = n->resource_checks;
    const struct resource_check_state *c;
    (void)links;
    (void)routes;
    if (all == NULL) {
        return;
    }
    buf_clear(&all->samples);
    hb->checks.count = 0;
    TAILQ_FOREACH(c, &all->checks, link)
    {
        const bool failing = c->failures == FAILURES_TO_REPORT;
        if (failing || c->has_passed) {
            const struct check_sample sample = {.resource_id = c->resource_id,
                                                .failing = failing,
                                                .detail = blob_str(failing ? c->failure : "")};
            msg_list_add(&check_sample_desc, &sample, &all->samples, &hb->checks.count);
        }
    }
    hb->checks.raw = buf_blob(&all->samples);
}

/* A check does not log in, so the status adds what the users' connections have shown. */
static void put_status(struct node *n, struct mp_writer *w, struct mp_doc *doc)
{
    if (n->access != NULL && !n->stopping) {
        login_failures_put(n->access, w, doc);
    }
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    struct resource_checks *all = n->resource_checks = xcalloc(1, sizeof *all);
    all->node = n;
    TAILQ_INIT(&all->checks);
    buf_init(&all->samples, SAMPLES_MAX_BYTES);
    CHECK(uv_timer_init(&n->loop, &all->timer) == 0);
    all->timer.data = all;
    return 0;
}

static void on_timer_closed(uv_handle_t *h)
{
    struct resource_checks *all = h->data;
    all->timer_closed = true;
    free_if_closed(all);
}

static void part_close(struct node *n)
{
    struct resource_checks *all = n->resource_checks;
    n->resource_checks = NULL;
    all->closing = true;
    node_hold(n);
    (void)remove_unconfigured(all); /* no check is marked between two configurations */
    uv_close((uv_handle_t *)&all->timer, on_timer_closed);
}

const struct part resource_checks_part = {.open = part_open,
                                          .configure = configure,
                                          .report = report,
                                          .document = put_status,
                                          .close = part_close};
