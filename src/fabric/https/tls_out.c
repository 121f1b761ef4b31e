#include "fabric/https/tls_out.h"

#include "base/log.h"
#include "base/text.h"
#include "fabric/https/tls_pipes.h"
#include "fabric/https/tls_verify.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define HANDSHAKE_MS 10000u
#define LAST_WORDS_MS 10000u /* for the service to end after the caller has closed its socket */
#define WARNINGS_MAX 4
#define HOST_MAX 256
#define FAILURE_MAX 4096

struct tls_out {
    struct tls_pipes p;
    gnutls_certificate_credentials_t cred;
    struct tls_out_options options; /* without its strings */
    char host[HOST_MAX], server_name[HOST_MAX];
    struct buf cas;
    int service;
    uv_poll_t service_poll, plain_poll;
    uv_timer_t deadline;
    unsigned handles;
    bool closing, shaken, said_end;
};

static void on_handle_closed(uv_handle_t *h)
{
    struct tls_out *t = h->data;
    if (--t->handles == 0) {
        tls_pipes_end(&t->p);
        gnutls_certificate_free_credentials(t->cred);
        (void)close(t->service);
        (void)close(t->p.plain);
        buf_fini(&t->cas);
        free(t);
    }
}

static void end(struct tls_out *t)
{
    if (!t->closing) {
        t->closing = true;
        uv_close((uv_handle_t *)&t->service_poll, on_handle_closed);
        uv_close((uv_handle_t *)&t->plain_poll, on_handle_closed);
        uv_close((uv_handle_t *)&t->deadline, on_handle_closed);
    }
}

void tls_out_stop_waiting(struct tls_out_waiter *w)
{
    if (w->pending != NULL) {
        w->pending->options.waiter = NULL;
        w->pending = NULL;
    }
}

static void notify_waiter(const struct tls_out *t, int rc, const struct errmsg *em)
{
    struct tls_out_waiter *w = t->options.waiter;
    if (w != NULL) {
        tls_out_stop_waiting(w);
        w->done(w, rc, em);
    }
}

static void fail_handshake(struct tls_out *t, const struct errmsg *em)
{
    static struct log_limit limit;
    struct buf out;
    if (t->options.waiter == NULL && log_allow(&limit, 20)) {
        log_info(LOG_FABRIC, "TLS handshake with a service failed", "host=%s why=\"%s\"", t->host,
                 em->text);
    }
    if (t->options.put_failure != NULL) {
        buf_init(&out, FAILURE_MAX);
        t->options.put_failure(em->text, &out);
        /* Nothing was written to the socket yet, so it has room unless the caller is gone. */
        (void)send(t->p.plain, out.data, out.len, MSG_NOSIGNAL);
        buf_fini(&out);
    }
    notify_waiter(t, -ERR_CRYPTO, em);
    end(t);
}

/* A caller that has only shut down its output still waits for the service. */
static bool caller_is_gone(const struct tls_out *t)
{
    struct pollfd p = {.fd = t->p.plain};
    return poll(&p, 1, 0) == 1;
}

static void on_deadline(uv_timer_t *timer)
{
    struct tls_out *t = timer->data;
    struct errmsg em = ERRMSG_INIT;
    if (t->shaken) {
        if (caller_is_gone(t)) {
            end(t);
        }
        return;
    }
    (void)errmsg_set(&em, -ERR_TIMEOUT, "the handshake exceeded the limit of %u seconds",
                     HANDSHAKE_MS / 1000);
    fail_handshake(t, &em);
}

static void on_ready(uv_poll_t *p, int status, int events);

static void watch(uv_poll_t *p, int events)
{
    CHECK((events == 0 ? uv_poll_stop(p) : uv_poll_start(p, events, on_ready)) == 0);
}

/* After the service has ended, the caller's socket stays open until the caller ends too. Otherwise one more write, such as a ping,
 * would fail, and the caller would drop the end of the response that it still holds for a slow reader. */
static void move(struct tls_out *t)
{
    const struct pipe *in = &t->p.in, *out = &t->p.out;
    tls_pipes_move(&t->p);
    if (t->p.broken) {
        t->p.broken = false;
        t->p.in.ended = t->p.mute = true;
        tls_pipes_move(&t->p);
    }
    const bool caller_ended = out->ended && !pipe_waits(out);
    if (t->p.deaf || (t->p.told_end && caller_ended)) {
        end(t); /* the caller reads what is left, and then the end */
        return;
    }
    if (caller_ended && !t->said_end) {
        t->said_end = true;
        (void)gnutls_bye(t->p.tls, GNUTLS_SHUT_WR);
    }
    if ((caller_ended || in->ended) && !uv_is_active((uv_handle_t *)&t->deadline)) {
        CHECK(uv_timer_start(&t->deadline, on_deadline, LAST_WORDS_MS, LAST_WORDS_MS) == 0);
    }
    watch(&t->service_poll,
          (pipe_waits(in) || in->ended ? 0 : UV_READABLE) | (pipe_waits(out) ? UV_WRITABLE : 0));
    watch(&t->plain_poll,
          (pipe_waits(out) || out->ended ? 0 : UV_READABLE) | (pipe_waits(in) ? UV_WRITABLE : 0));
}

static int verify(const struct tls_out *t, struct errmsg *em)
{
    switch (t->options.verify) {
        case TLS_VERIFY_NOTHING:
            return 0;
        case TLS_VERIFY_CHAIN:
            return tls_verify_chain(t->p.tls, t->host, t->server_name, buf_blob(&t->cas), em);
        case TLS_VERIFY_FINGERPRINT:
            break;
    }
    return tls_verify_fingerprint(t->p.tls, t->options.fingerprint, em);
}

static void shake(struct tls_out *t)
{
    struct errmsg em = ERRMSG_INIT;
    int rv = gnutls_handshake(t->p.tls);
    /* After a warning, such as "unrecognized name", the next records may already be buffered. */
    for (int i = 0; rv == GNUTLS_E_WARNING_ALERT_RECEIVED && i < WARNINGS_MAX; i++) {
        rv = gnutls_handshake(t->p.tls);
    }
    const bool is_rejected = rv == 0 && verify(t, &em) != 0;
    if (is_rejected && !t->options.continues_unverified) {
        fail_handshake(t, &em);
    } else if (rv == 0) {
        t->shaken = true;
        CHECK(uv_timer_stop(&t->deadline) == 0);
        notify_waiter(t, is_rejected ? -ERR_CRYPTO : 0, &em);
        move(t);
    } else if (rv == GNUTLS_E_FATAL_ALERT_RECEIVED) {
        const char *alert = gnutls_alert_get_name(gnutls_alert_get(t->p.tls));
        (void)errmsg_set(&em, -ERR_CRYPTO, "the server refused the handshake (%s)",
                         alert == NULL ? "unknown alert" : alert);
        fail_handshake(t, &em);
    } else if (gnutls_error_is_fatal(rv) != 0) {
        (void)errmsg_set(&em, -ERR_CRYPTO, "the server may not support TLS (%s)",
                         gnutls_strerror(rv));
        fail_handshake(t, &em);
    } else {
        watch(&t->service_poll,
              gnutls_record_get_direction(t->p.tls) == 0 ? UV_READABLE : UV_WRITABLE);
    }
}

static void on_ready(uv_poll_t *p, int status, int events)
{
    struct tls_out *t = p->data;
    (void)status; /* reading shows what has happened */
    (void)events;
    if (!t->closing) {
        (t->shaken ? move : shake)(t);
    }
}

/* The server name is never an IP address, and has no final dot (RFC 6066, section 3). */
static void set_names(struct tls_out *t, const struct tls_out_options *options)
{
    struct in_addr ip;
    text_copy(t->host, sizeof t->host, blob_str(options->host));
    const size_t len = strlen(t->host);
    if (len > 1 && t->host[len - 1] == '.') {
        t->host[len - 1] = '\0';
    }
    const bool is_ip = strchr(t->host, ':') != NULL || inet_pton(AF_INET, t->host, &ip) == 1;
    const char *name = is_ip ? options->fallback_name : t->host;
    if (name != NULL && text_is_host(name, strlen(name))) {
        text_copy(t->server_name, sizeof t->server_name, blob_str(name));
        /* A server that needs the name refuses the handshake, which is reported. */
        (void)gnutls_server_name_set(t->p.tls, GNUTLS_NAME_DNS, name, strlen(name));
    }
}

int tls_out_open(uv_loop_t *loop, int service, const struct tls_out_options *options, int *ret,
                 struct errmsg *em)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        int rc = errmsg_set(em, -ERR_IO, "socketpair: %s", strerror(errno));
        (void)close(service);
        return rc;
    }
    struct tls_out *t = xcalloc(1, sizeof *t);
    t->service = service;
    t->options = *options;
    t->options.host = t->options.fallback_name = NULL;
    t->options.cas = blob_of(NULL, 0);
    buf_init(&t->cas, options->cas.len);
    buf_add(&t->cas, options->cas.data, options->cas.len);
    t->p.plain = pair[0];
    CHECK(fcntl(service, F_SETFL, fcntl(service, F_GETFL) | O_NONBLOCK) == 0);
    CHECK(gnutls_certificate_allocate_credentials(&t->cred) == 0);
    CHECK(gnutls_init(&t->p.tls, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) == 0);
    CHECK(gnutls_set_default_priority(t->p.tls) == 0);
    CHECK(gnutls_credentials_set(t->p.tls, GNUTLS_CRD_CERTIFICATE, t->cred) == 0);
    set_names(t, options);
    gnutls_transport_set_int(t->p.tls, service);
    CHECK(uv_poll_init(loop, &t->service_poll, service) == 0);
    CHECK(uv_poll_init(loop, &t->plain_poll, pair[0]) == 0);
    CHECK(uv_timer_init(loop, &t->deadline) == 0);
    t->service_poll.data = t->plain_poll.data = t->deadline.data = t;
    t->handles = 3;
    CHECK(uv_timer_start(&t->deadline, on_deadline, HANDSHAKE_MS, 0) == 0);
    *ret = pair[1];
    if (options->waiter == NULL) {
        shake(t);
    } else {
        options->waiter->pending = t;
        watch(&t->service_poll, UV_WRITABLE);
    }
    return 0;
}
