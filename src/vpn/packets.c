#include "vpn/packets.h"

#include "base/clock.h"
#include "stream/duct_datagram.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/icmp.h>
#include <linux/if_tun.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/ioctl.h>

#define DELAY_MS 100 /* that packets may wait beyond twice the way's own time */
#define ALONE_BYTES (16u << 10)
#define LARGE_BYTES 1000

static size_t length_of(const uint8_t *p)
{
    return (size_t)p[0] << 24 | (size_t)p[1] << 16 | (size_t)p[2] << 8 | p[3];
}

static void put_head(uint8_t *p, size_t len, enum packets_type type)
{
    p[0] = (uint8_t)(len >> 24);
    p[1] = (uint8_t)(len >> 16);
    p[2] = (uint8_t)(len >> 8);
    p[3] = (uint8_t)len;
    p[4] = (uint8_t)type;
}

/* The length of the frame that begins here; 0: it is not whole. */
static int look_at(struct blob b, size_t *ret)
{
    size_t len = b.len < PACKETS_HEAD ? 1 : length_of(b.data);
    if (len == 0 || len > PACKETS_MAX + 1) {
        return -ERR_MALFORMED;
    }
    *ret = b.len < PACKETS_HEAD || b.len - 4 < len ? 0 : 4 + len;
    return 0;
}

static void take_frame(struct packets *p, const uint8_t *f, size_t len)
{
    struct blob rest = blob_of(f + PACKETS_HEAD, len - PACKETS_HEAD);
    if (f[4] == PACKETS_IP) {
        p->ip(p->data, rest);
    } else if (f[4] == PACKETS_SAID) {
        p->said(p->data, rest);
    } /* later versions may have more types */
}

/* Adds to the frame that is not whole yet what it lacks, as far as that is there. */
static size_t gather(struct packets *p, struct blob b)
{
    size_t whole = p->in_len < PACKETS_HEAD ? PACKETS_HEAD : 4 + length_of(p->in);
    size_t n = whole - p->in_len < b.len ? whole - p->in_len : b.len;
    p->in = p->in != NULL ? p->in : xmalloc(PACKETS_HEAD + PACKETS_MAX);
    memcpy(p->in + p->in_len, b.data, n);
    p->in_len += n;
    return n;
}

static int on_bytes(struct duct_plug *plug, struct blob b)
{
    struct packets *p = container_of(plug, struct packets, plug);
    while (b.len > 0 && plug->duct != NULL) {
        const bool begun = p->in_len > 0;
        size_t len = 0;
        size_t n = begun ? gather(p, b) : 0;
        int rc = look_at(begun ? blob_of(p->in, p->in_len) : b, &len);
        if (rc != 0) {
            return rc;
        }
        if (len > 0) {
            take_frame(p, begun ? p->in : b.data, len);
            p->in_len = 0;
            n = begun ? n : len;
        } else if (!begun) {
            n = gather(p, b);
        }
        b = blob_of(b.data + n, b.len - n);
    }
    return 0;
}

static void on_datagram(struct duct_plug *plug, struct blob packet)
{
    struct packets *p = container_of(plug, struct packets, plug);
    p->ip(p->data, packet);
}

static void on_room(struct duct_plug *plug)
{
    struct packets *p = container_of(plug, struct packets, plug);
    if (p->room != NULL) {
        p->room(p->data);
    }
}

static void on_ended(struct duct_plug *plug)
{
    struct packets *p = container_of(plug, struct packets, plug);
    p->ended(p->data);
}

void packets_init(struct packets *p, const struct packets *is)
{
    *p = *is;
    p->plug = (struct duct_plug){
        .take = on_bytes, .datagram = on_datagram, .room = on_room, .ended = on_ended};
}

void packets_fini(struct packets *p)
{
    duct_pull(&p->plug);
    free(p->batch);
    p->batch = NULL;
    free(p->in);
    p->in = NULL;
    p->in_len = 0;
}

bool packets_delay_drops(struct packets_delay *d, uint64_t confirmed, size_t waiting, size_t len,
                         uint64_t now_ms)
{
    if (confirmed >= d->mark) {
        const uint64_t took_ms = d->mark == 0 ? 0 : now_ms - d->marked_ms;
        const uint64_t way_ms = d->alone || took_ms < d->way_ms ? took_ms : d->way_ms;
        *d = (struct packets_delay){.mark = confirmed + waiting + 1,
                                    .marked_ms = now_ms,
                                    .due_ms = now_ms + 2 * way_ms + DELAY_MS,
                                    .way_ms = way_ms,
                                    .alone = waiting <= ALONE_BYTES,
                                    .was_late = d->late};
        return false;
    }
    if (now_ms < d->due_ms || len < LARGE_BYTES || waiting <= ALONE_BYTES) {
        return false;
    }
    d->late = true;
    d->due_ms = now_ms + 2 * d->way_ms + DELAY_MS;
    return d->was_late;
}

static void flush_datagrams(struct packets *p)
{
    struct datagram_batch *batch = p->batch;
    p->batch = NULL;
    if (batch != NULL && packets_has_datagrams(p)) {
        duct_send_datagrams(p->plug.duct, batch);
    }
    free(batch);
}

void packets_flush(struct packets *p)
{
    flush_datagrams(p);
    duct_flush(&p->plug);
}

static void add_datagram(struct packets *p, struct blob packet)
{
    if (p->batch == NULL || !datagram_batch_add(p->batch, packet)) {
        flush_datagrams(p);
        p->batch = datagram_batch_new(clock_host_ms());
        CHECK(datagram_batch_add(p->batch, packet));
    }
}

int packets_send(struct packets *p, uint8_t *frame, size_t len)
{
    const struct duct *d = p->plug.duct;
    const struct blob packet = blob_of(frame + PACKETS_HEAD, len - PACKETS_HEAD);
    if (packets_has_datagrams(p) && packet.len <= DATAGRAM_MAX_BYTES &&
        packet_is_datagram(packet)) {
        add_datagram(p, packet);
        return 0;
    }
    put_head(frame, len - 4, PACKETS_IP);
    if (d == NULL ||
        packets_delay_drops(&p->delay, d->confirmed, d->kept.len, len, uv_now(d->cfg.loop)) ||
        !duct_say(&p->plug, blob_of(frame, len), PACKETS_WAITING)) {
        p->lost++;
        return -ERR_BUSY;
    }
    if (len >= ALONE_BYTES) { /* in a frame of its own it need not be put together again */
        packets_flush(p);
    }
    return 0;
}

void packets_say(struct packets *p, struct blob message)
{
    uint8_t frame[PACKETS_HEAD + 2048];
    CHECK(message.len <= sizeof frame - PACKETS_HEAD);
    put_head(frame, message.len + 1, PACKETS_SAID);
    memcpy(frame + PACKETS_HEAD, message.data, message.len);
    (void)duct_say(&p->plug, blob_of(frame, PACKETS_HEAD + message.len),
                   PACKETS_WAITING + PACKETS_MAX);
    packets_flush(p);
}

/* --- a TUN device --- */

int tun_begin(int fd, struct errmsg *em)
{
    int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) != 0 ||
        ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6) != 0) {
        return errmsg_set(em, -ERR_IO, "cannot configure the TUN device: %s", strerror(errno));
    }
    return 0;
}

static uint32_t get32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

bool ipv4_is_datagram(struct blob v)
{
    const uint8_t *ip = v.data + PACKETS_VNET;
    return v.len >= PACKETS_VNET + 20 && ip[0] >> 4 == 4 &&
           (ip[9] == IPPROTO_UDP || ip[9] == IPPROTO_ICMP);
}

bool ipv4_ends(struct blob v, uint32_t *ret_from, uint32_t *ret_to)
{
    const uint8_t *ip = v.data + PACKETS_VNET;
    if (v.len < PACKETS_VNET + 20 || ip[0] >> 4 != 4 || (ip[0] & 15) < 5 ||
        v.len < PACKETS_VNET + (size_t)(ip[0] & 15) * 4) {
        return false;
    }
    *ret_from = get32(ip + 12);
    *ret_to = get32(ip + 16);
    return true;
}

bool ipv4_returned(struct blob v, uint32_t *ret_to)
{
    const uint8_t *ip = v.data + PACKETS_VNET;
    size_t head = v.len < PACKETS_VNET + 20 ? 0 : (size_t)(ip[0] & 15) * 4;
    if (head < 20 || v.len < PACKETS_VNET + head + 8 + 20 || ip[9] != IPPROTO_ICMP ||
        ((ip[6] & 0x1f) | ip[7]) != 0) {
        return false;
    }
    const uint8_t *icmp = ip + head;
    if (icmp[0] != ICMP_DEST_UNREACH && icmp[0] != ICMP_TIME_EXCEEDED &&
        icmp[0] != ICMP_PARAMETERPROB) {
        return false;
    }
    *ret_to = get32(icmp + 8 + 16);
    return icmp[8] >> 4 == 4;
}

bool ipv4_opens_connection(struct blob v)
{
    enum { TCP_FLAGS_AT = 13, TCP_FLAG_SYN = 0x02, TCP_FLAG_ACK = 0x10 };
    const uint8_t *ip = v.data + PACKETS_VNET;
    if (v.len < PACKETS_VNET + 20 || ip[9] != IPPROTO_TCP || ((ip[6] & 0x1f) | ip[7]) != 0) {
        return false;
    }
    const size_t flags_at = (size_t)(ip[0] & 15) * 4 + TCP_FLAGS_AT;
    return v.len <= PACKETS_VNET + flags_at ||
           (ip[flags_at] & (TCP_FLAG_SYN | TCP_FLAG_ACK)) == TCP_FLAG_SYN;
}
