/* One connection:
 *
 *   accept ── who speaks, and what ── handshake ──> plain socketpair ──> bytes both ways
 *     too many, a broken handshake, or one that takes too long ──> closed
 *     HTTP without TLS  ──> told where to go, then closed
 *   the client ends   ──> what it sent is passed on, then the end
 *   the server ends   ──> what it sent is passed on within the deadline; what the client still says is dropped until it has
 *                         read that, for a socket that is closed with words unread takes the answer back (RFC 9112, 9.6) */
#include "fabric/https/https_hello.h"
#include "fabric/https/https_identity.h"
#include "fabric/https/https_plain.h"
#include "fabric/https/tls_pipes.h"

#include "base/net/crowd.h"
#include "base/net/poll_events.h"
#include "base/log.h"
#include "base/poison.h"
#include "wire/http/carrier.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/queue.h>
#include <unistd.h>

/* The first group is the one whose key browsers send with their first message: any other costs them a round trip. */
#define PRIORITY                                                                                   \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-GROUP-ALL:+GROUP-X25519:+GROUP-ALL:"              \
    "%SERVER_PRECEDENCE"
#define ACCEPTED_AT_ONCE_MAX 16
#define DEADLINE_MS 10000u
#define PAUSE_MS 100 /* when no file descriptor is free: the next client is accepted after that */

enum stage { STAGE_FIRST_WORDS, STAGE_HANDSHAKE, STAGE_BYTES, STAGE_LINGERS };

struct client {
    struct https *h;
    struct addr from;
    enum stage stage;
    bool introduced; /* a proxy has said for whom it speaks */
    struct guest guest;
    int tcp;
    struct tls_pipes p; /* its plain end: -1 until STAGE_BYTES */
    struct https_creds *creds;
    struct buf transcript; /* until the handshake is done */
    uv_poll_t tcp_poll, plain_poll;
    int tcp_events, plain_events;
    uv_timer_t deadline;
    unsigned handles; /* not closed yet */
    bool closing;
    LIST_ENTRY(client) link;
};

struct https {
    struct https_config config;
    gnutls_priority_t priority;
    int fd; /* -1: the port accepts nobody any more */
    uv_poll_t poll;
    uv_timer_t pause;
    unsigned handles;
    bool closing;
    size_t count;
    struct crowd crowd; /* of clients that shake hands or linger */
    LIST_HEAD(, client) clients;
};

static void free_when_done(struct https *h)
{
    if (h->closing && h->handles == 0 && h->count == 0) {
        gnutls_priority_deinit(h->priority);
        free(h);
    }
}

/* --- the end of a connection --- */

static void on_client_handle_closed(uv_handle_t *handle)
{
    struct client *c = handle->data;
    struct https *h = c->h;
    if (--c->handles > 0) {
        return;
    }
    tls_pipes_end(&c->p);
    https_creds_put(c->creds);
    buf_fini(&c->transcript);
    (void)close(c->tcp);
    if (c->p.plain >= 0) {
        (void)close(c->p.plain);
    }
    crowd_leave(&h->crowd, &c->guest);
    LIST_REMOVE(c, link);
    free(c);
    h->count--;
    free_when_done(h);
}

static void client_close(struct client *c)
{
    if (!c->closing) {
        c->closing = true;
        uv_close((uv_handle_t *)&c->tcp_poll, on_client_handle_closed);
        uv_close((uv_handle_t *)&c->deadline, on_client_handle_closed);
        if (c->p.plain >= 0) {
            uv_close((uv_handle_t *)&c->plain_poll, on_client_handle_closed);
        }
    }
}

static void on_deadline(uv_timer_t *t)
{
    client_close(t->data);
}

static void start_deadline(struct client *c)
{
    CHECK(uv_timer_start(&c->deadline, on_deadline, c->h->config.deadline_ms, 0) == 0);
}

/* --- bytes --- */

static void on_ready(uv_poll_t *p, int status, int events);

static void watch(uv_poll_t *p, int events)
{
    struct client *c = p->data;
    poll_for(p, p == &c->tcp_poll ? &c->tcp_events : &c->plain_events, events, on_ready);
}

/* All is said. Keeps the connection until the client has read it and ends, or for the deadline. */
static void linger(struct client *c)
{
    if (c->p.in.ended && !c->p.deaf) {
        client_close(c);
        return;
    }
    c->stage = STAGE_LINGERS;
    crowd_set(&c->h->crowd, &c->guest, GUEST_TAKES_ANSWER);
    (void)shutdown(c->tcp, SHUT_WR);
    start_deadline(c);
    watch(&c->tcp_poll, UV_READABLE);
    if (c->p.plain >= 0) {
        watch(&c->plain_poll, 0);
    }
}

static void drop_words(struct client *c)
{
    uint8_t words[PIPE_BYTES];
    ssize_t n = recv(c->tcp, words, sizeof words, 0);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        client_close(c);
    }
}

static void move(struct client *c)
{
    tls_pipes_move(&c->p);
    if (c->p.broken || c->p.mute) {
        client_close(c);
        return;
    }
    const struct pipe *in = &c->p.in, *out = &c->p.out;
    const bool in_waits = pipe_waits(in), out_waits = pipe_waits(out);
    if (out->ended && !out_waits) {
        (void)gnutls_bye(c->p.tls, GNUTLS_SHUT_WR);
        linger(c);
        return;
    }
    watch(&c->tcp_poll, (in_waits || in->ended ? 0 : UV_READABLE) | (out_waits ? UV_WRITABLE : 0));
    /* While the client takes nothing, nothing is read from the server, so the server's end is seen by UV_DISCONNECT
     * only. */
    watch(&c->plain_poll, (out_waits || out->ended ? 0 : UV_READABLE) |
                              (in_waits ? UV_WRITABLE : 0) |
                              (uv_is_active((uv_handle_t *)&c->deadline) ? 0 : UV_DISCONNECT));
}

/* --- the handshake --- */

/* The client's TLS library knows how to judge the certificate for the name that the client asks for. */
static int on_hello(gnutls_session_t tls)
{
    struct client *c = gnutls_session_get_ptr(tls);
    if (c->creds != NULL) {
        return 0; /* the client was asked for a key of another group and says hello again */
    }
    char name[256] = "";
    size_t len = sizeof name - 1;
    unsigned type;
    if (gnutls_server_name_get(tls, name, &len, &type, 0) != 0 || type != GNUTLS_NAME_DNS) {
        name[0] = '\0';
    }
    c->creds = https_creds_get(c->h->config.identity, name);
    return c->creds == NULL ? GNUTLS_E_INSUFFICIENT_CREDENTIALS : https_creds_use(c->creds, tls);
}

static int on_message(gnutls_session_t tls, unsigned type, unsigned when, unsigned incoming,
                      const gnutls_datum_t *body)
{
    struct client *c = gnutls_session_get_ptr(tls);
    (void)when, (void)incoming;
    if (c->stage == STAGE_HANDSHAKE) {
        https_transcript_add(&c->transcript, tls, type, body);
    }
    return 0;
}

static void begin_plain(struct client *c)
{
    int pair[2];
    buf_fini(&c->transcript);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        client_close(c);
        return;
    }
    c->p.plain = pair[0];
    c->stage = STAGE_BYTES;
    crowd_set(&c->h->crowd, &c->guest,
              GUEST_HAS_CALL); /* the server that gets the call has a crowd of its own */
    CHECK(uv_timer_stop(&c->deadline) == 0);
    CHECK(uv_poll_init(c->h->config.loop, &c->plain_poll, c->p.plain) == 0);
    c->plain_poll.data = c;
    c->handles++;
    c->h->config.accepted(c->h->config.data, pair[1], &c->from);
    move(c);
}

static void shake(struct client *c)
{
    int rv = https_identity_handshake(c->p.tls, &c->transcript);
    if (rv == 0) {
        begin_plain(c);
    } else if (gnutls_error_is_fatal(rv) != 0) {
        char from[ADDR_TEXT_MAX];
        addr_format(&c->from, from);
        log_debug(LOG_FABRIC, "API TLS handshake failed", "from=%s why=\"%s\"", from,
                  gnutls_strerror(rv));
        (void)gnutls_alert_send_appropriate(c->p.tls, rv);
        client_close(c);
    } else {
        watch(&c->tcp_poll, gnutls_record_get_direction(c->p.tls) == 0 ? UV_READABLE : UV_WRITABLE);
    }
}

/* --- the first words --- */

/* Waits until the client has sent more than `than` bytes. Those stay in the socket, and would wake us again and
 * again. */
static void wait_for_more(struct client *c, size_t than)
{
    const int enough = (int)than + 1;
    (void)setsockopt(c->tcp, SOL_SOCKET, SO_RCVLOWAT, &enough, sizeof enough);
    watch(&c->tcp_poll, UV_READABLE);
}

static void introduce(struct client *c, const struct addr *from, size_t header_len)
{
    uint8_t header[PROXIED_HEADER_MAX];
    (void)recv(c->tcp, header, header_len, 0);
    c->introduced = true;
    c->from = *from;
    crowd_leave(&c->h->crowd, &c->guest);
    crowd_enter(&c->h->crowd, &c->guest, c->tcp, addr_crowd(from));
}

/* Whether the client has ended. Half a message with an end behind it would be readable for ever. */
static bool has_ended(const struct client *c)
{
    struct pollfd p = {.fd = c->tcp, .events = POLLRDHUP};
    return poll(&p, 1, 0) == 1;
}

/* With all that it said, which nobody has taken. */
static void pass_on(struct client *c)
{
    int fd = fcntl(c->tcp, F_DUPFD_CLOEXEC, 0);
    wait_for_more(c, 0);
    if (fd >= 0) {
        c->h->config.sealed(c->h->config.data, fd, &c->from);
    }
    client_close(c);
}

static void judge_first_words(struct client *c, struct blob said, bool ended)
{
    struct addr from = c->from;
    size_t header_len = 0;
    bool may_speak = !c->introduced && c->h->config.proxies != NULL &&
                     proxies_have(c->h->config.proxies, &c->from);
    switch (may_speak ? proxied_header(said, &header_len, &from) : PROXIED_NOT) {
        case PROXIED_MORE:
            if (ended) {
                client_close(c);
            } else {
                wait_for_more(c, said.len);
            }
            return;
        case PROXIED_BROKEN:
            client_close(c);
            return;
        case PROXIED_WHOLE:
            introduce(c, &from, header_len);
            wait_for_more(c, 0);
            return;
        case PROXIED_NOT:
            break;
    }
    if (!https_plain_is(said)) {
        char name[256];
        bool looks = c->h->config.sealed != NULL && said.len < HTTPS_PLAIN_MAX;
        if (looks && https_hello_name(said, name) == 0 && !ended) {
            wait_for_more(c, said.len);
            return;
        }
        if (looks && strcasecmp(name, HTTPS_OWN_NAME) == 0) {
            pass_on(c);
            return;
        }
        wait_for_more(c, 0);
        c->stage = STAGE_HANDSHAKE;
        shake(c);
    } else if (!ended && !https_plain_is_whole(said)) {
        wait_for_more(c, said.len);
    } else {
        https_plain_answer(c->tcp, said, c->h->config.challenge, c->h->config.data);
        wait_for_more(c, 0);
        linger(c);
    }
}

static void hear(struct client *c)
{
    const bool ended = has_ended(
        c); /* asked before its words are looked at: if it has ended, they are all there are */
    uint8_t words[HTTPS_PLAIN_MAX];
    ssize_t n = recv(c->tcp, words, sizeof words, MSG_PEEK);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        watch(&c->tcp_poll, UV_READABLE);
        return;
    }
    if (n <= 0) {
        client_close(c);
        return;
    }
    POISON(words + n, sizeof words - (size_t)n);
    judge_first_words(c, blob_of(words, (size_t)n), ended);
    UNPOISON(words, sizeof words);
}

static void on_ready(uv_poll_t *p, int status, int events)
{
    struct client *c = p->data;
    if (c->closing) {
        return;
    }
    if (c->stage == STAGE_LINGERS || c->stage == STAGE_FIRST_WORDS) {
        (c->stage == STAGE_LINGERS ? drop_words : hear)(c);
        return;
    }
    /* An error means that the server closed before it had read all that was there for it. */
    bool server_closed = p == &c->plain_poll && (status < 0 || (events & UV_DISCONNECT) != 0);
    if (server_closed && !uv_is_active((uv_handle_t *)&c->deadline)) {
        start_deadline(c);
    }
    if (status < 0 && c->p.plain < 0) {
        client_close(c);
    } else {
        (c->p.plain < 0 ? shake : move)(c);
    }
}

/* --- the port --- */

static struct client *client_new(struct https *h, int fd, const struct addr *from)
{
    const int on = 1;
    const int unsent = CARRIER_UNSENT_MAX;
    struct client *c = xcalloc(1, sizeof *c);
    c->h = h;
    c->from = *from;
    c->tcp = fd;
    c->p.plain = -1;
    h->count++;
    LIST_INSERT_HEAD(&h->clients, c, link);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
    CHECK(uv_poll_init(h->config.loop, &c->tcp_poll, fd) == 0);
    CHECK(uv_timer_init(h->config.loop, &c->deadline) == 0);
    c->tcp_poll.data = c->deadline.data = c;
    c->handles = 2;
    CHECK(gnutls_init(&c->p.tls, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) == 0);
    CHECK(gnutls_priority_set(c->p.tls, h->priority) == 0);
    gnutls_session_set_ptr(c->p.tls, c);
    gnutls_handshake_set_post_client_hello_function(c->p.tls, on_hello);
    gnutls_handshake_set_hook_function(c->p.tls, GNUTLS_HANDSHAKE_ANY, GNUTLS_HOOK_PRE, on_message);
    buf_init(&c->transcript, HTTPS_TRANSCRIPT_MAX);
    gnutls_transport_set_int(c->p.tls, fd);
    start_deadline(c);
    crowd_enter(&h->crowd, &c->guest, fd, addr_crowd(from));
    return c;
}

void https_take(struct https *h, int fd, const struct addr *from)
{
    struct client *c = client_new(h, fd, from);
    c->stage = STAGE_HANDSHAKE;
    shake(c);
}

static void on_connection(uv_poll_t *p, int status, int events);

static void on_pause_over(uv_timer_t *t)
{
    struct https *h = t->data;
    if (h->fd >= 0) {
        CHECK(uv_poll_start(&h->poll, UV_READABLE, on_connection) == 0);
    }
}

static void on_connection(uv_poll_t *p, int status, int events)
{
    struct https *h = p->data;
    (void)status;
    (void)events;
    for (int i = 0; i < ACCEPTED_AT_ONCE_MAX; i++) {
        struct addr from = {.len = sizeof from.ss};
        int fd = accept4(h->fd, (struct sockaddr *)&from.ss, &from.len,
                         SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd >= 0) {
            hear(client_new(h, fd, &from));
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            CHECK(uv_poll_stop(&h->poll) == 0);
            CHECK(uv_timer_start(&h->pause, on_pause_over, PAUSE_MS, 0) == 0);
            return;
        } else if (errno == EAGAIN) {
            return;
        }
    }
}

static int bind_listener(const char *text, bool floating, struct errmsg *em)
{
    struct addr a;
    const int on = 1;
    int rc = addr_parse(text, &a, em);
    if (rc != 0) {
        return rc;
    }
    int fd = socket(a.ss.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return errmsg_set(em, -ERR_IO, "cannot create a socket for %s: %s", text, strerror(errno));
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (floating) { /* The option also applies to IPv6. Without it, bind reports the error. */
        (void)setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
    }
    if (bind(fd, (const struct sockaddr *)&a.ss, a.len) != 0 ||
        listen(fd, HTTPS_LISTEN_QUEUE) != 0) {
        rc = errno == EADDRINUSE
                 ? errmsg_set(em, -ERR_BUSY, "%s is in use: choose another port", text)
                 : errmsg_set(em, errno == EADDRNOTAVAIL ? -ERR_INVALID : -ERR_IO,
                              "listen on %s: %s", text, strerror(errno));
        (void)close(fd);
        return rc;
    }
    return fd;
}

int https_bind(const char *text, struct errmsg *em)
{
    return bind_listener(text, false, em);
}

int https_bind_floating(const char *text, struct errmsg *em)
{
    return bind_listener(text, true, em);
}

struct https *https_open(const struct https_config *config)
{
    struct https *h = xcalloc(1, sizeof *h);
    h->config = *config;
    h->config.deadline_ms = config->deadline_ms == 0 ? DEADLINE_MS : config->deadline_ms;
    h->fd = -1;
    h->crowd.guests_max = HTTPS_HANDSHAKES_MAX;
    CHECK(gnutls_priority_init(&h->priority, PRIORITY, NULL) == 0);
    CHECK(uv_timer_init(config->loop, &h->pause) == 0);
    h->poll.data = h->pause.data = h;
    h->handles = 1;
    return h;
}

void https_listen(struct https *h, int fd)
{
    CHECK(h->handles == 1);
    h->fd = fd;
    h->handles++;
    CHECK(uv_poll_init(h->config.loop, &h->poll, fd) == 0);
    CHECK(uv_poll_start(&h->poll, UV_READABLE, on_connection) == 0);
}

void https_quiesce(struct https *h)
{
    if (h->fd >= 0) {
        CHECK(uv_poll_stop(&h->poll) == 0);
        (void)close(h->fd);
        h->fd = -1;
    }
}

static void on_port_handle_closed(uv_handle_t *handle)
{
    struct https *h = handle->data;
    h->handles--;
    free_when_done(h);
}

void https_close(struct https *h)
{
    if (h == NULL || h->closing) {
        return;
    }
    https_quiesce(h);
    h->closing = true;
    if (h->handles > 1) {
        uv_close((uv_handle_t *)&h->poll, on_port_handle_closed);
    }
    uv_close((uv_handle_t *)&h->pause, on_port_handle_closed);
    struct client *c;
    LIST_FOREACH(c, &h->clients, link)
    {
        client_close(c);
    }
}

size_t https_count(const struct https *h)
{
    return h->count;
}
