#include "agent/access/probe_connection.h"

#include "agent/access/egress_impl.h"
#include "agent/access/mysql_abandon.h"
#include "agent/access/secret_pin.h"
#include "agent/access/target_lookup.h"
#include "base/net/place.h"
#include "fabric/https/tls_out.h"
#include "vpn/nat64.h"

#include <fcntl.h>

#define PROBE_STEP_MS 4000 /* for each address, and for the talk */
#define PROBE_LOOKUP_MS 20000
/* Probes have a share of the DNS lookups of their own. No organization has this name. */
#define PROBE_LOOKUP_OWNER "*"

struct probe_connection {
    struct probe_connection_options options;
    struct probe_talk *talk;
    struct target_lookup_user lookup;
    struct addrinfo *numeric; /* the list, if the target is an address */
    const struct addrinfo *list, *next;
    struct addr to, peer;
    uv_tcp_t *tcp; /* NULL: there is no socket */
    uv_connect_t connect;
    uv_work_t work;
    uv_timer_t timer;
    struct tls_out_waiter tls;
    unsigned references; /* the handles and the work */
    bool is_paused;      /* for the work or for TLS */
    bool in_second_pass, is_over, has_written, has_pinned;
    bool lacks_verified_tls; /* the handshake has begun, and has not succeeded */
    char read[4096];
};

/* --- the end --- */

static void release_probe_connection(struct probe_connection *c)
{
    if (--c->references == 0) {
        c->options.done(c->options.data, &c->peer);
        free(c);
    }
}

static void on_probe_timer_closed(uv_handle_t *h)
{
    release_probe_connection(h->data);
}

static void on_probe_socket_closed(uv_handle_t *h)
{
    struct probe_connection *c = h->data;
    free(h);
    release_probe_connection(c);
}

static void close_probe_socket(struct probe_connection *c, uv_close_cb cb)
{
    if (c->tcp != NULL) {
        uv_close((uv_handle_t *)c->tcp, cb);
        c->tcp = NULL;
    }
}

static void finish_probe_connection(struct probe_connection *c)
{
    c->is_over = true;
    if (c->talk->protocol == PROBE_SPEAKS_MYSQL && c->peer.len > 0 && !c->has_written) {
        mysql_abandon(c->tcp);
    } else if (c->talk->protocol == PROBE_SPEAKS_MYSQL && c->lacks_verified_tls) {
        mysql_abandon_in_tls(c->tcp); /* a node repeats a failed probe until it succeeds */
    }
    tls_out_stop_waiting(&c->tls);
    target_lookup_leave(&c->lookup);
    uv_freeaddrinfo(c->numeric);
    close_probe_socket(c, on_probe_socket_closed);
    uv_close((uv_handle_t *)&c->timer, on_probe_timer_closed);
}

static void fail_probe_connection(struct probe_connection *c, enum probe_code code)
{
    c->talk->reached = code;
    c->talk->login = PROBE_NO_FINDING;
    finish_probe_connection(c);
}

static void break_probe_talk(struct probe_connection *c, enum probe_break how)
{
    probe_talk_break(c->talk, how);
    finish_probe_connection(c);
}

void probe_connection_cancel(struct probe_connection *c)
{
    if (!c->is_over) {
        (void)errmsg_set(&c->talk->detail, 0, "the check ran out of time");
        fail_probe_connection(c, PROBE_NOT_RUN);
    }
}

/* --- the talk --- */

static void advance_probe_talk(struct probe_connection *c);

static void open_probe_socket(struct probe_connection *c)
{
    c->tcp = xcalloc(1, sizeof *c->tcp);
    CHECK(uv_tcp_init(c->timer.loop, c->tcp) == 0);
    c->tcp->data = c;
    c->references++;
}

static void on_probe_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct probe_connection *c = h->data;
    (void)suggested;
    *buf = uv_buf_init(c->read, sizeof c->read);
}

static void on_probe_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct probe_connection *c = s->data;
    if (n < 0) {
        break_probe_talk(c, PROBE_CLOSED);
    } else if (n > 0) {
        buf_add(&c->talk->io.from_service, buf->base, (size_t)n);
        advance_probe_talk(c);
    }
}

static void listen_to_target(struct probe_connection *c)
{
    CHECK(uv_read_start((uv_stream_t *)c->tcp, on_probe_alloc, on_probe_read) == 0);
    advance_probe_talk(c);
}

/* Browsers reach a web application through an authority, which has its own CAs and also accepts the application's public name. */
static bool may_differ_for_browsers(const struct probe_connection *c, const struct errmsg *em)
{
    const struct access *a = c->options.access;
    const struct config *config = a->cfg.config(a->cfg.data);
    if (!blob_equal(c->talk->ask->tls_verify, blob_str(TLS_VERIFY_CA))) {
        return false;
    }
    if (strstr(em->text, "not for the host") != NULL) {
        return c->numeric != NULL;
    }
    return strstr(em->text, "authority") != NULL &&
           (config == NULL || !config_lists_authority(config, &a->node_id));
}

static void on_probe_tls(struct tls_out_waiter *w, int rc, const struct errmsg *em)
{
    struct probe_connection *c = container_of(w, struct probe_connection, tls);
    if (rc != 0) {
        (void)errmsg_set(&c->talk->detail, rc, "%s", em->text);
        fail_probe_connection(c, may_differ_for_browsers(c, em) ? PROBE_CERTIFICATE_DOUBTFUL
                                                                : PROBE_TLS_FAILED);
        return;
    }
    c->talk->io.by_tls = true;
    c->lacks_verified_tls = false;
    c->is_paused = false;
    listen_to_target(c);
}

static int start_probe_tls(struct probe_connection *c)
{
    struct probe_talk *t = c->talk;
    struct tls_out_options options = {.host = t->target->host,
                                      .waiter = &c->tls,
                                      .cas = c->options.ca,
                                      .continues_unverified = t->protocol == PROBE_SPEAKS_MYSQL};
    uv_os_fd_t fd;
    int plain;
    if (app_fingerprint_parse(t->ask->tls_verify, options.fingerprint)) {
        options.verify = TLS_VERIFY_FINGERPRINT;
    } else if (t->io.requires_tls || t->ask->tls_verify.len > 0) {
        options.verify = TLS_VERIFY_CHAIN;
    }
    if (t->io.from_service.len > 0) {
        return errmsg_set(&t->detail, -ERR_MALFORMED, "the server sent data before TLS began");
    }
    if (uv_fileno((uv_handle_t *)c->tcp, &fd) != 0 || (fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0) {
        return errmsg_set(&t->detail, -ERR_IO, "out of file descriptors");
    }
    c->tls.done = on_probe_tls;
    const int rc = tls_out_open(c->timer.loop, fd, &options, &plain, &t->detail);
    if (rc != 0) {
        return rc;
    }
    c->is_paused = true;
    close_probe_socket(c, on_probe_socket_closed);
    open_probe_socket(c);
    CHECK(uv_tcp_open(c->tcp, plain) == 0);
    c->lacks_verified_tls = true;
    return 0;
}

static void do_probe_work(uv_work_t *work)
{
    sign_in_work(&container_of(work, struct probe_connection, work)->talk->io);
}

static void on_probe_worked(uv_work_t *work, int status)
{
    struct probe_connection *c = container_of(work, struct probe_connection, work);
    (void)status;
    c->is_paused = false;
    advance_probe_talk(c);
    release_probe_connection(c);
}

/* As for a user's connection, a target takes the pin only once it has passed the verification and is about to get the secret. */
static int pin_probed_target(struct probe_connection *c)
{
    struct probe_talk *t = c->talk;
    if (c->has_pinned || !t->login_has_begun || (t->io.requires_tls && !t->io.by_tls)) {
        return 0;
    }
    c->has_pinned = true;
    return secret_pin_target(c->options.access->cfg.member->db, t->ask->credential,
                             t->ask->target.len == 0 ? blob_str("localhost") : t->ask->target,
                             &t->detail);
}

/* Each message is short and waits for an answer, so the socket has room for it. */
static bool send_to_target(struct probe_connection *c)
{
    struct buf *out = &c->talk->io.to_service;
    const uv_buf_t all = uv_buf_init((char *)out->data, (unsigned)out->len);
    if (out->len == 0) {
        return true;
    }
    const bool is_sent = uv_try_write((uv_stream_t *)c->tcp, &all, 1) == (int)out->len;
    c->has_written = true;
    buf_wipe(out);
    return is_sent;
}

static void advance_probe_talk(struct probe_connection *c)
{
    if (c->is_over || c->is_paused) {
        return;
    }
    const enum probe_need need = probe_talk_step(c->talk);
    if (pin_probed_target(c) != 0) {
        fail_probe_connection(c, PROBE_NOT_RUN);
        return;
    }
    if (!send_to_target(c) && need != PROBE_NEEDS_NOTHING) {
        break_probe_talk(c, PROBE_CLOSED);
        return;
    }
    switch (need) {
        case PROBE_NEEDS_BYTES:
            break;
        case PROBE_NEEDS_TLS:
            if (start_probe_tls(c) != 0) {
                fail_probe_connection(c, PROBE_TLS_FAILED);
            }
            break;
        case PROBE_NEEDS_WORK:
            c->is_paused = true;
            c->references++;
            CHECK(uv_queue_work(c->timer.loop, &c->work, do_probe_work, on_probe_worked) == 0);
            break;
        case PROBE_NEEDS_NOTHING:
            finish_probe_connection(c);
            break;
    }
}

/* --- connecting --- */

static void connect_to_next_address(struct probe_connection *c);

static void on_attempt_closed(uv_handle_t *h)
{
    struct probe_connection *c = h->data;
    if (!c->is_over) {
        connect_to_next_address(c);
    }
    on_probe_socket_closed(h);
}

static void fail_attempt(struct probe_connection *c, int status)
{
    struct probe_talk *t = c->talk;
    t->reached = PROBE_TARGET_UNREACHABLE;
    (void)errmsg_set(&t->detail, 0, "cannot connect to port %s of %.80s: %s", t->target->port,
                     t->target->host, uv_strerror(status));
    CHECK(uv_timer_stop(&c->timer) == 0);
    close_probe_socket(c, on_attempt_closed);
}

static void on_probe_timeout(uv_timer_t *timer)
{
    struct probe_connection *c = timer->data;
    if (c->peer.len > 0) {
        break_probe_talk(c, PROBE_TIMED_OUT);
    } else if (c->tcp != NULL) {
        fail_attempt(c, UV_ETIMEDOUT);
    } else {
        c->lookup.cb(&c->lookup, "timed out", NULL);
    }
}

static void on_probe_connected(uv_connect_t *connect, int status)
{
    struct probe_connection *c = container_of(connect, struct probe_connection, connect);
    if (c->tcp == NULL) {
        return;
    }
    if (status != 0) {
        fail_attempt(c, status);
        return;
    }
    c->peer = c->to;
    c->talk->detail = ERRMSG_INIT;
    (void)uv_tcp_nodelay(c->tcp, 1);
    CHECK(uv_timer_start(&c->timer, on_probe_timeout, PROBE_STEP_MS, 0) == 0);
    listen_to_target(c);
}

/* A user's connection reaches this host's sshd over IPv4 if it can, so ::1 waits for a second pass through the list. */
static bool is_for_second_pass(const struct probe_connection *c)
{
    return c->talk->protocol == PROBE_SPEAKS_SSH && c->to.ss.ss_family == AF_INET6 &&
           addr_is_loopback(&c->to);
}

static bool choose_next_address(struct probe_connection *c)
{
    struct addr own[OWN_ADDRESSES_MAX];
    const size_t own_count = place_own_addresses(own);
    while (c->next != NULL) {
        struct errmsg em = ERRMSG_INIT;
        const struct addrinfo *ai = c->next;
        c->next = ai->ai_next;
        if (ai->ai_addrlen > sizeof c->to.ss) {
            continue;
        }
        c->to = (struct addr){.len = ai->ai_addrlen};
        memcpy(&c->to.ss, ai->ai_addr, ai->ai_addrlen);
        if (is_for_second_pass(c) != c->in_second_pass) {
            continue;
        }
        if (target_admits(c->talk->target, &c->to, own, own_count, &em) == 0) {
            return true;
        }
        if (c->talk->reached == 0) {
            c->talk->reached = PROBE_TARGET_REFUSED;
            c->talk->detail = em;
        }
    }
    return false;
}

static void connect_to_next_address(struct probe_connection *c)
{
    bool is_chosen = choose_next_address(c);
    if (!is_chosen && !c->in_second_pass) {
        c->in_second_pass = true;
        c->next = c->list;
        is_chosen = choose_next_address(c);
    }
    if (!is_chosen) {
        fail_probe_connection(c,
                              c->talk->reached != 0 ? c->talk->reached : PROBE_TARGET_UNREACHABLE);
        return;
    }
    const struct addr to = nat64_destination(&c->to, NAT64_ORDINARY);
    open_probe_socket(c);
    if (c->talk->protocol == PROBE_SPEAKS_SSH) {
        egress_bind_own_address(c->options.access, c->tcp, &to);
    }
    CHECK(uv_timer_start(&c->timer, on_probe_timeout, PROBE_STEP_MS, 0) == 0);
    const int status = uv_tcp_connect(&c->connect, c->tcp, (const struct sockaddr *)&to.ss,
                                      on_probe_connected);
    if (status != 0) {
        fail_attempt(c, status);
    }
}

static void on_probe_resolved(struct target_lookup_user *user, const char *error,
                              const struct addrinfo *list)
{
    struct probe_connection *c = container_of(user, struct probe_connection, lookup);
    const struct target *target = c->talk->target;
    c->list = c->next = list;
    if (error == NULL) {
        connect_to_next_address(c);
    } else if (target->restricted) {
        (void)target_refuse_restricted(target, &c->talk->detail);
        fail_probe_connection(c, PROBE_TARGET_REFUSED);
    } else {
        (void)errmsg_set(&c->talk->detail, 0, "cannot resolve %.80s: %s", target->host, error);
        fail_probe_connection(c, PROBE_TARGET_UNREACHABLE);
    }
}

struct probe_connection *probe_connection_start(const struct probe_connection_options *options)
{
    static const struct addrinfo numeric = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    const struct target *target = options->talk->target;
    struct probe_connection *c = xcalloc(1, sizeof *c);
    c->options = *options;
    c->talk = options->talk;
    c->references = 1;
    c->lookup.cb = on_probe_resolved;
    CHECK(uv_timer_init(options->access->cfg.loop, &c->timer) == 0);
    c->timer.data = c;
    if (getaddrinfo(target->host, target->port, &numeric, &c->numeric) == 0) {
        on_probe_resolved(&c->lookup, NULL, c->numeric);
    } else if (target_lookup_join(options->access, target, PROBE_LOOKUP_OWNER, &c->lookup,
                                  &c->talk->detail) != 0) {
        fail_probe_connection(c, PROBE_NOT_RUN);
    } else {
        CHECK(uv_timer_start(&c->timer, on_probe_timeout, PROBE_LOOKUP_MS, 0) == 0);
    }
    return c;
}
