#include "fabric/fabric_impl.h"

#include "base/os/udp_group.h"

#include <errno.h>

#define READ_BYTES (240u << 10) /* enough for one turn: timers and writes wait meanwhile */
#define READ_MESSAGES 1024
#define READ_SLOTS_COALESCED 4 /* GRO messages, which together hold about READ_BYTES */
#define READ_HANDSHAKES 4      /* messages in a turn */
/* A turn that reads this much has found about a sixth of a stock buffer full. */
#define BURST_READ_BYTES (60u << 10)
#define BURST_READ_MESSAGES 32
#define GROUP_CAPACITY_BYTES (4u << 20)
#define GROUP_QUIET_NS (3000 * NS_PER_MS)

struct receiver_group {
    struct fabric *f;
    bool spare;
    struct udp_group *sockets;
    uv_poll_t poll;
    struct event unfinished; /* posted while the last turn has left messages */
    struct timer quiet;
    bool ended;
    bool had_burst; /* since the timer was set */
};

/* What one turn has read. */
struct tally {
    size_t messages, bytes;
};

static bool turn_has_room(const struct fabric *f, const struct tally *t)
{
    return t->messages < READ_MESSAGES && t->bytes < READ_BYTES && !f->closing;
}

static bool is_burst(const struct tally *t)
{
    return t->messages >= BURST_READ_MESSAGES || t->bytes >= BURST_READ_BYTES;
}

static void receive_message(struct fabric *f, bool spare, const struct udp_incoming *m,
                            const uint8_t *data, struct tally *t)
{
    struct addr from = {.ss = m->from, .len = m->from_len};
    clat_incoming(f->ep.clat, &from);
    struct source src = {.spare = spare};
    if (f->ep.wildcard) {
        src.family = m->local.family;
        src.ifindex = m->local.ifindex;
        memcpy(src.ip, m->local.ip, sizeof src.ip);
    }
    t->messages++;
    t->bytes += m->len;
    for (size_t at = 0; at < m->len; at += m->segment) {
        const size_t left = m->len - at;
        const struct blob packet = blob_of(data + at, left < m->segment ? left : m->segment);
        if (f->seam == NULL || f->seam->receives(f->seam->data, &from, &src, packet)) {
            endpoint_receive(f, &from, &src, packet);
        }
    }
}

/* --- a group --- */

static void read_group(struct event *e)
{
    struct receiver_group *g = container_of(e, struct receiver_group, unfinished);
    struct fabric *f = g->f;
    struct tally t = {0};
    struct udp_incoming m;
    const int failed_fd = os_udp_group_poll(g->sockets);
    if (failed_fd >= 0) {
        peer_exit_poll_failed(f, failed_fd);
    }
    bool more = true;
    while (more && !g->ended && turn_has_room(f, &t)) {
        const uint8_t *data = os_udp_group_receive(g->sockets, &m);
        more = data != NULL;
        if (more) {
            fabric_tick(f);
            receive_message(f, g->spare, &m, data, &t);
        }
    }
    relay_deliver(f);
    g->had_burst = g->had_burst || is_burst(&t);
    if (more && !g->ended) {
        event_post(f, &g->unfinished);
    }
}

static void on_group_readable(uv_poll_t *poll, int status, int events)
{
    struct receiver_group *g = container_of(poll, struct receiver_group, poll);
    (void)status, (void)events;
    if (list_empty(&g->unfinished.link)) {
        read_group(&g->unfinished);
    }
}

static void on_group_closed(uv_handle_t *handle)
{
    struct receiver_group *g = handle->data;
    struct fabric *f = g->f;
    os_udp_group_free(g->sockets);
    free(g);
    fabric_let_go(f);
}

void receiver_end_group(struct socket_receiver *r)
{
    struct receiver_group *g = r->group;
    if (g == NULL) {
        return;
    }
    r->group = NULL;
    event_cancel(&g->unfinished);
    timer_stop(g->f, &g->quiet);
    uv_close((uv_handle_t *)&g->poll, on_group_closed);
    os_udp_group_close(g->sockets);
    g->ended = true;
}

static void on_group_timer(struct timer *timer)
{
    struct receiver_group *g = container_of(timer, struct receiver_group, quiet);
    timer_set(g->f, timer, g->f->now_ns + GROUP_QUIET_NS);
    read_group(&g->unfinished);
    if (!g->had_burst) {
        receiver_end_group(&g->f->ep.receivers[g->spare]);
    }
    g->had_burst = false;
}

/* Returns NULL if the socket's own buffer is large enough, or if the system refuses. */
static struct udp_group *open_sockets(const struct fabric *f, int fd)
{
    const size_t count = GROUP_CAPACITY_BYTES / (os_udp_receive_capacity(fd) + 1);
    if (count < 2) {
        return NULL;
    }
    return os_udp_group_open(&(struct udp_group_config){
        .fd = fd,
        .count = count < UDP_GROUP_MAX ? count : UDP_GROUP_MAX,
        .wildcard = f->ep.wildcard,
        .has_twin = fd == f->ep.fd && f->ep.handshake_fd >= 0,
        .queues_errors = f->peer_exit.icmp,
    });
}

static void begin_group(struct fabric *f, bool spare, int fd)
{
    struct socket_receiver *r = &f->ep.receivers[spare];
    struct udp_group *sockets = open_sockets(f, fd);
    if (sockets == NULL) {
        r->retry_ns = f->now_ns + GROUP_QUIET_NS;
        return;
    }
    struct receiver_group *g = r->group = xmalloc(sizeof *g);
    *g = (struct receiver_group){
        .f = f, .spare = spare, .sockets = sockets, .quiet.run = on_group_timer};
    event_init(&g->unfinished, read_group);
    CHECK(uv_poll_init(f->loop, &g->poll, os_udp_group_fd(sockets)) == 0);
    CHECK(uv_poll_start(&g->poll, UV_READABLE, on_group_readable) == 0);
    g->poll.data = g;
    f->open_handles++;
    timer_set(f, &g->quiet, f->now_ns + GROUP_QUIET_NS);
}

/* --- a single socket --- */

/* Reads at most `slots` messages. Returns whether more may be waiting. */
static bool read_batch(struct fabric *f, int fd, unsigned slots, struct tally *t)
{
    struct udp_incoming batch[RX_SLOTS];
    const bool spare = fd == f->ep.spare_fd;
    const int n = os_udp_receive(fd, f->ep.rx, RX_SLOT_BYTES, batch, slots);
    if (n <= 0) {
        t->messages++; /* any other error concerns an earlier packet */
        return n < 0 && errno != EAGAIN && errno != EWOULDBLOCK;
    }
    fabric_tick(f);
    for (int i = 0; i < n && !f->closing; i++) {
        receive_message(f, spare, &batch[i], f->ep.rx + (size_t)i * RX_SLOT_BYTES, t);
    }
    relay_deliver(f);
    return n == (int)slots;
}

void receiver_read(struct fabric *f, bool spare)
{
    struct socket_receiver *r = &f->ep.receivers[spare];
    const int *fd = spare ? &f->ep.spare_fd : &f->ep.fd; /* a packet can cause its replacement */
    struct tally t = {0};
    while (r->group == NULL && turn_has_room(f, &t) &&
           read_batch(f, *fd, r->coalesced ? READ_SLOTS_COALESCED : RX_SLOTS, &t)) {
        r->coalesced = t.bytes > t.messages * (RX_SLOT_BYTES / 4);
    }
    if (is_burst(&t) && f->now_ns >= r->retry_ns && !f->closing) {
        begin_group(f, spare, *fd);
    }
}

void receiver_read_handshakes(struct fabric *f)
{
    (void)read_batch(f, f->ep.handshake_fd, READ_HANDSHAKES, &(struct tally){0});
}
