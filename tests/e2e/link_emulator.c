/* A link with delay, loss and a rate limit, for kernels without netem. emulated_link.py controls it.
 *
 *     link_emulator TAP_A TAP_B
 *
 * The devices have segmentation offloads, so one system call moves a batch of up to 64 KiB. A batch is read straight into
 * the queue, and written from there. Loss and the rate limit apply to each of its packets, and can split it.
 *
 * Each input line has the settings from A to B, and then those from B to A. The answer is a line of JSON with the counters
 * of both directions. The program exits at the end of its input. */
#include "fabric/mtu/segment.h"

#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define UDP_OFFLOADS 0x60 /* TUN_F_USO4 and TUN_F_USO6 of Linux 6.2 */
#define IP_OFFSET (sizeof(struct virtio_net_hdr) + ETH_HLEN)
#define FRAME_BYTES_MAX (65u << 10)
#define CHUNK_BYTES (1u << 20)
#define FRAMES_PER_TURN 64
#define SECOND_NS UINT64_C(1000000000)
#define TICK_NS 100000 /* packets that are this close in time may be handled together */
#define LONG_DELAY_NS (50 * TICK_NS)
#define SEGMENT_BYTES_MIN 200 /* a WireGuard handshake has the same first byte, but is shorter */
#define DROPPED 0             /* in place of an arrival time */

struct frame {
    uint64_t due_ns;
    size_t len;
    uint8_t data[]; /* starts with the virtio header */
};

/* A queue is a list of chunks, each with frames from `head` to `tail`. */
struct chunk {
    struct chunk *next;
    size_t head, tail;
    uint8_t data[CHUNK_BYTES];
};

struct settings {
    uint64_t delay_ns;
    uint64_t loss_ppm;
    uint64_t bytes_per_s; /* 0: unlimited */
    uint64_t queue_bytes; /* for a policer, the burst */
    bool policer;
    bool block_segments;
};

struct counters {
    uint64_t packets, dropped;                    /* TCP and UDP */
    uint64_t datagrams, datagram_bytes, segments; /* UDP, including what was dropped */
};

struct direction {
    int from, to;
    struct settings set;
    struct counters count;
    struct chunk *first, *last, *spare;
    uint64_t idle_ns; /* when the bottleneck will have sent its backlog */
    unsigned short random[3];
};

/* The TCP or UDP packets in a frame, which share one header. */
struct batch {
    const uint8_t *data;
    size_t transport, payload, end; /* offsets */
    size_t packet_bytes;            /* of payload, in each packet but the last */
    uint8_t protocol;
    bool ipv6;
};

static uint64_t monotonic_ns(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * SECOND_NS + (uint64_t)t.tv_nsec;
}

/* --- the queue --- */

static size_t frame_size(size_t len)
{
    return sizeof(struct frame) + roundup(len, _Alignof(struct frame));
}

static struct chunk *empty_chunk(struct direction *d)
{
    struct chunk *c = d->spare != NULL ? d->spare : calloc(1, sizeof *c);
    if (c == NULL) {
        err(1, "cannot extend the queue");
    }
    d->spare = c->next;
    c->next = NULL;
    return c;
}

/* Returns the place of the next frame. queue_commit() appends that frame. */
static struct frame *queue_reserve(struct direction *d)
{
    if (d->last->tail + frame_size(FRAME_BYTES_MAX) > CHUNK_BYTES) {
        d->last->next = empty_chunk(d);
        d->last = d->last->next;
    }
    return (void *)(d->last->data + d->last->tail);
}

static void queue_commit(struct direction *d, struct frame *f, size_t len, uint64_t due_ns)
{
    f->len = len;
    f->due_ns = due_ns;
    d->last->tail += frame_size(len);
}

static const struct frame *queue_peek(const struct direction *d)
{
    const struct chunk *c = d->first;
    return c->head < c->tail ? (const void *)(c->data + c->head) : NULL;
}

static void queue_pop(struct direction *d, const struct frame *f)
{
    struct chunk *c = d->first;
    c->head += frame_size(f->len);
    if (c->head < c->tail) {
        return;
    }
    c->head = c->tail = 0;
    if (c != d->last) {
        d->first = c->next;
        c->next = d->spare;
        d->spare = c;
    }
}

/* --- batches --- */

static size_t load16(const uint8_t *p)
{
    return (size_t)p[0] << 8 | p[1];
}

static void store16(uint8_t *p, size_t value)
{
    p[0] = (uint8_t)(value >> 8);
    p[1] = (uint8_t)value;
}

static size_t checksum_add(size_t sum, const uint8_t *p, size_t len)
{
    for (size_t i = 0; i < len; i += 2) {
        sum += load16(p + i);
    }
    while (sum > UINT16_MAX) {
        sum = (sum & UINT16_MAX) + (sum >> 16);
    }
    return sum;
}

/* Returns false for other protocols. `data` has room for FRAME_BYTES_MAX, so the length can be checked last. */
static bool batch_parse(const uint8_t *data, size_t len, struct batch *ret)
{
    const struct virtio_net_hdr *offload = (const void *)data;
    const uint8_t *ip = data + IP_OFFSET;
    const size_t ethertype = load16(ip - 2);
    struct batch b = {.data = data, .end = len, .ipv6 = ethertype == ETH_P_IPV6};
    b.protocol = b.ipv6 ? ip[6] : ip[9];
    b.transport = IP_OFFSET + (b.ipv6 ? 40 : (ip[0] & 15u) * 4);
    b.payload = b.transport + (b.protocol == IPPROTO_UDP ? 8 : data[b.transport + 12] / 16u * 4);
    if ((ethertype != ETH_P_IP && !b.ipv6) ||
        (b.protocol != IPPROTO_UDP && b.protocol != IPPROTO_TCP) || b.payload > len) {
        return false;
    }
    b.packet_bytes = offload->gso_size != 0 ? offload->gso_size : len - b.payload;
    *ret = b;
    return true;
}

/* Corrects the copied header in `out` for the part of the batch between two offsets. */
static void adjust_header(const struct batch *b, size_t from, size_t to, uint8_t *out)
{
    struct virtio_net_hdr *offload = (void *)out;
    if (to - from <= b->packet_bytes) {
        offload->gso_type = VIRTIO_NET_HDR_GSO_NONE;
        offload->gso_size = 0;
    }
    offload->hdr_len = (uint16_t)(b->payload - sizeof *offload);

    uint8_t *ip = out + IP_OFFSET;
    const size_t transport_len = b->payload - b->transport + to - from;
    size_t pseudo_header = b->protocol + transport_len;
    if (b->ipv6) {
        store16(ip + 4, transport_len);
        pseudo_header = checksum_add(pseudo_header, ip + 8, 32);
    } else {
        store16(ip + 2, b->transport - IP_OFFSET + transport_len);
        store16(ip + 10, 0);
        store16(ip + 10, ~checksum_add(0, ip, b->transport - IP_OFFSET));
        pseudo_header = checksum_add(pseudo_header, ip + 12, 8);
    }

    uint8_t *transport = out + b->transport;
    store16(transport + offload->csum_offset, pseudo_header);
    if (b->protocol == IPPROTO_UDP) {
        store16(transport + 4, transport_len);
        return;
    }
    struct tcphdr tcp;
    memcpy(&tcp, transport, sizeof tcp);
    tcp.seq = htonl(ntohl(tcp.seq) + (uint32_t)(from - b->payload));
    tcp.fin = tcp.fin && to == b->end;
    memcpy(transport, &tcp, sizeof tcp);
}

/* Queues the packets between two offsets. The batch starts out in the reserved frame, and moves only if it is split. */
static void queue_part(struct direction *d, struct batch *b, size_t from, size_t to,
                       uint64_t due_ns)
{
    static uint8_t original[FRAME_BYTES_MAX];
    struct frame *f = queue_reserve(d);
    if (from > b->payload || to < b->end) {
        if (b->data != original) {
            b->data = memcpy(original, b->data, b->end);
        }
        memcpy(f->data, original, b->payload);
        memcpy(f->data + b->payload, original + from, to - from);
        adjust_header(b, from, to, f->data);
    }
    queue_commit(d, f, b->payload + to - from, due_ns);
}

/* --- the link --- */

/* Returns when a packet of this size arrives, or DROPPED. */
static uint64_t transmit(struct direction *d, size_t bytes, uint64_t now_ns)
{
    const struct settings *s = &d->set;
    uint64_t sent_ns = now_ns;
    if (s->bytes_per_s != 0) {
        const uint64_t idle_ns = MAX(d->idle_ns, now_ns) + bytes * SECOND_NS / s->bytes_per_s;
        if (idle_ns - now_ns > s->queue_bytes * SECOND_NS / s->bytes_per_s) {
            return DROPPED;
        }
        d->idle_ns = idle_ns;
        sent_ns = s->policer ? now_ns : idle_ns;
    }
    if (s->loss_ppm != 0 && erand48(d->random) * 1e6 < (double)s->loss_ppm) {
        return DROPPED;
    }
    return sent_ns + s->delay_ns;
}

/* Counts and transmits the packet whose payload starts at this offset. */
static uint64_t admit_packet(struct direction *d, const struct batch *b, size_t at, uint64_t now_ns)
{
    const size_t len = MIN(b->packet_bytes, b->end - at);
    const bool is_udp = b->protocol == IPPROTO_UDP;
    const bool is_segment = is_udp && len >= SEGMENT_BYTES_MIN && b->data[at] == SEGMENT_MARK;
    const bool blocked = is_segment && d->set.block_segments;
    const uint64_t due_ns = blocked ? DROPPED : transmit(d, b->payload - IP_OFFSET + len, now_ns);
    d->count.packets++;
    d->count.dropped += due_ns == DROPPED;
    d->count.datagrams += is_udp;
    d->count.datagram_bytes += is_udp ? len : 0;
    d->count.segments += is_segment;
    return due_ns;
}

/* Consecutive packets that arrive within one tick stay together. */
static void admit_batch(struct direction *d, struct batch *b, uint64_t now_ns)
{
    size_t from = b->payload;
    uint64_t first_ns = admit_packet(d, b, from, now_ns);
    uint64_t last_ns = first_ns;
    for (size_t at = from + b->packet_bytes; at < b->end; at += b->packet_bytes) {
        const uint64_t due_ns = admit_packet(d, b, at, now_ns);
        if (last_ns == DROPPED || due_ns == DROPPED || due_ns > first_ns + TICK_NS) {
            if (last_ns != DROPPED) {
                queue_part(d, b, from, at, last_ns);
            }
            from = at;
            first_ns = due_ns;
        }
        last_ns = due_ns;
    }
    if (last_ns != DROPPED) {
        queue_part(d, b, from, b->end, last_ns);
    }
}

/* Returns false if the device has no frame. */
static bool receive(struct direction *d)
{
    struct frame *f = queue_reserve(d);
    const ssize_t len = read(d->from, f->data, FRAME_BYTES_MAX);
    if (len <= 0) {
        return false;
    }
    struct batch b;
    if (batch_parse(f->data, (size_t)len, &b)) {
        admit_batch(d, &b, monotonic_ns());
    } else {
        queue_commit(d, f, (size_t)len, monotonic_ns() + d->set.delay_ns);
    }
    return true;
}

/* Delivers what is due, and reads what has arrived. Sets what to wait for, and returns the time of the next turn. */
static uint64_t take_turn(struct direction *d, struct pollfd *device)
{
    const uint64_t now_ns = monotonic_ns();
    const struct frame *f;
    while ((f = queue_peek(d)) != NULL && f->due_ns <= now_ns) {
        (void)!write(d->to, f->data, f->len); /* fails while the device is down */
        queue_pop(d, f);
    }
    const bool may_have_frames = device->fd < 0 || device->revents != 0;
    int frames = 0;
    while (may_have_frames && frames < FRAMES_PER_TURN && receive(d)) {
        frames++;
    }

    /* Waking up costs more than moving a frame, so a long link without a bottleneck works in ticks while it is busy. */
    const bool ticks = d->set.delay_ns >= LONG_DELAY_NS && d->set.bytes_per_s == 0;
    if (ticks && frames > 0 && frames < FRAMES_PER_TURN) {
        device->fd = -1;
        return now_ns + TICK_NS;
    }
    device->fd = d->from;
    if ((f = queue_peek(d)) == NULL) {
        return now_ns + SECOND_NS;
    }
    return ticks ? MAX(f->due_ns, now_ns + TICK_NS) : f->due_ns;
}

/* --- control --- */

static uint64_t next_number(char **text)
{
    const char *start = *text;
    const uint64_t value = strtoull(start, text, 10);
    if (*text == start) {
        errx(1, "a setting is missing");
    }
    return value;
}

/* Returns false at the end of the input. */
static bool answer_request(struct direction both[2])
{
    char line[512];
    char *text = fgets(line, sizeof line, stdin);
    if (text == NULL) {
        return false;
    }
    for (int i = 0; i < 2; i++) {
        struct settings *s = &both[i].set;
        s->delay_ns = next_number(&text);
        s->loss_ppm = next_number(&text);
        s->bytes_per_s = next_number(&text);
        s->queue_bytes = next_number(&text);
        s->policer = next_number(&text) != 0;
        s->block_segments = next_number(&text) != 0;
        const struct counters *c = &both[i].count;
        printf("%c[%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64 ",%" PRIu64 "]",
               i == 0 ? '[' : ',', c->packets, c->dropped, c->datagrams, c->datagram_bytes,
               c->segments);
    }
    return puts("]") >= 0 && fflush(stdout) == 0;
}

static int open_tap(const char *name)
{
    const unsigned long offloads = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6;
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0 || ioctl(fd, TUNSETOFFLOAD, offloads) != 0) {
        err(1, "cannot create %s", name);
    }
    if (ioctl(fd, TUNSETOFFLOAD, offloads | UDP_OFFLOADS) != 0) {
        warnx("%s has no UDP offload in this kernel, so UDP costs more than TCP", name);
    }
    return fd;
}

int main(int argc, char **argv)
{
    static struct direction both[2] = {{.random = {1}}, {.random = {2}}};
    if (argc != 3) {
        errx(2, "usage: link_emulator TAP_A TAP_B");
    }
    struct pollfd fds[3] = {[2] = {.fd = STDIN_FILENO, .events = POLLIN}};
    for (int i = 0; i < 2; i++) {
        both[i].from = both[1 - i].to = open_tap(argv[1 + i]);
        both[i].first = both[i].last = empty_chunk(&both[i]);
        fds[i].events = POLLIN;
    }
    (void)prctl(PR_SET_TIMERSLACK, 1UL);
    while (fds[2].revents == 0 || answer_request(both)) {
        const uint64_t forward_ns = take_turn(&both[0], &fds[0]);
        const uint64_t back_ns = take_turn(&both[1], &fds[1]);
        const uint64_t next_ns = MIN(forward_ns, back_ns);
        const uint64_t now_ns = monotonic_ns();
        const uint64_t wait_ns = next_ns > now_ns ? next_ns - now_ns : 0;
        const struct timespec timeout = {.tv_nsec = (long)MIN(wait_ns, SECOND_NS - 1)};
        if (ppoll(fds, 3, &timeout, NULL) < 0) {
            err(1, "ppoll");
        }
        if (((fds[0].revents | fds[1].revents) & POLLERR) != 0) {
            errx(1, "a device was deleted");
        }
    }
    return 0;
}
