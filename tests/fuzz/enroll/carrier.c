/* Stands in for the HTTPS fallback (wire/http/carrier.h) between a host's record pipe and the authority's UDP port. */
#include "fuzz/enroll/target.h"

#include "base/net/record_pipe.h"
#include "base/os/udp.h"
#include "fabric/carried.h"
#include "fuzz/support/seed.h"
#include "wire/http/carrier.h"

static struct bridge {
    struct record_pipe *pipe; /* NULL: closed */
    uv_poll_t *pipe_poll, *udp_poll;
    int udp_fd;
    bool greets;
} bridges[HOST_COUNT];

static uint8_t burst[CARRIER_BURST_MAX];

static void send_record(struct bridge *b, size_t datagram_size, struct blob body)
{
    uint8_t head[CARRIER_HEAD];
    carrier_put_size(head, datagram_size);
    record_pipe_send(b->pipe, RECORD_END_THREAD, blob_of(head, sizeof head), body);
}

static void forward_to_authority(uv_poll_t *poll, int status, int events)
{
    struct bridge *b = poll->data;
    const struct addr to = network_address(AUTHORITY);
    ssize_t len;
    (void)status, (void)events;
    record_pipe_clear_socket(b->pipe);
    while ((len = record_pipe_receive(b->pipe, RECORD_END_THREAD, burst, sizeof burst)) > 0) {
        const struct udp_outgoing m = {.to = &to.ss,
                                       .to_len = to.len,
                                       .data = burst + CARRIER_HEAD,
                                       .len = (size_t)len - CARRIER_HEAD,
                                       .segment = carrier_size(blob_of(burst, (size_t)len))};
        CHECK(m.segment > 0);
        (void)os_udp_send(b->udp_fd, &m, 1);
    }
}

static void forward_to_host(uv_poll_t *poll, int status, int events)
{
    struct bridge *b = poll->data;
    struct udp_incoming m;
    (void)status, (void)events;
    while (os_udp_receive(b->udp_fd, burst, sizeof burst, &m, 1) == 1) {
        send_record(b, m.len, blob_of(burst, m.len));
    }
}

static uv_poll_t *watch(struct bridge *b, int fd, uv_poll_cb cb)
{
    uv_poll_t *poll = xmalloc(sizeof *poll);
    CHECK(uv_poll_init(&world.loop, poll, fd) == 0 && uv_poll_start(poll, UV_READABLE, cb) == 0);
    poll->data = b;
    return poll;
}

static void free_poll(uv_handle_t *poll)
{
    free(poll);
}

void close_carrier(const struct host *h)
{
    struct bridge *b = &bridges[host_index(h)];
    if (b->pipe != NULL) {
        uv_close((uv_handle_t *)b->pipe_poll, free_poll);
        uv_close((uv_handle_t *)b->udp_poll, free_poll);
        os_socket_close(b->udp_fd);
        record_pipe_close(b->pipe, RECORD_END_THREAD);
        b->pipe = NULL;
    }
}

static struct record_pipe *open_carrier(void *host)
{
    struct bridge *b = &bridges[host_index(host)];
    struct addr listener = network_address(AUTHORITY);
    const struct uuid *authority = &world.hosts[AUTHORITY].id;
    close_carrier(host);
    addr_set_port(&listener, 0);
    b->udp_fd = os_udp_open(AF_INET, false);
    if (os_bind(b->udp_fd, &listener.ss, listener.len) != 0) { /* The authority has moved. */
        os_socket_close(b->udp_fd);
        return NULL;
    }
    b->pipe = record_pipe_new();
    b->pipe_poll = watch(b, record_pipe_socket(b->pipe), forward_to_authority);
    b->udp_poll = watch(b, b->udp_fd, forward_to_host);
    if (b->greets) {
        send_record(b, 0, blob_of(authority->b, sizeof authority->b));
    }
    return b->pipe;
}

static void observe_carrier(void *host)
{
    const struct fabric *f = ((const struct host *)host)->fabric;
    fuzz_observe("carried=%d reason=%d doubt=%d", fabric_carried_to(f, &(struct uuid){{0}}),
                 (int)fabric_carry_reason(f), fabric_doubts_udp(f));
}

static void enable_carrier(struct host *h, bool greets)
{
    bridges[host_index(h)].greets = greets;
    fabric_set_carry(h->fabric, open_carrier, h);
    fabric_carry_watch(h->fabric, 0, observe_carrier);
}

void step_carrier(const struct step *step)
{
    struct host *h = step->from;
    switch ((enum carrier_change)(step->option % (CARRIER_OFF + 1))) {
        case CARRIER_IF_NEEDED:
            enable_carrier(h, true);
            break;
        case CARRIER_ALWAYS:
        case CARRIER_UNGREETED:
            enable_carrier(h, step->option != CARRIER_UNGREETED);
            fabric_carry_always(h->fabric);
            break;
        case CARRIER_AGAIN:
            fabric_carry_again(h->fabric);
            break;
        case CARRIER_CLOSES:
            close_carrier(h);
            break;
        case CARRIER_OFF:
            fabric_set_carry(h->fabric, NULL, NULL);
            break;
    }
}

void step_record(const struct step *step)
{
    const struct bridge *b = &bridges[host_index(step->from)];
    if (b->pipe != NULL && step->payload.len > 0) {
        record_pipe_send(b->pipe, RECORD_END_THREAD, BYTES(""), step->payload);
    }
}
