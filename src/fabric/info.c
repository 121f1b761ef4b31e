/* What the fabric's user asks about sessions and streams, and sets. */
#include "fabric/fabric_impl.h"

#include "base/net/forwarded.h"

void fabric_peer_ip(const struct fabric *f, const struct uuid *id, char ret[ADDR_TEXT_MAX])
{
    const struct peer *p = peer_find((struct fabric *)(uintptr_t)f, id);
    ret[0] = '\0';
    for (int i = 0; p != NULL && i < 4 && ret[0] == '\0'; i++) {
        const struct session *ss = p->up[i / 2][i % 2];
        struct addr address;
        if (ss == NULL || ss->path.relayed) {
            continue;
        }
        path_address(ss, &address);
        if (!path_is_virtual(&address.ss)) {
            forwarded_resolve(&address);
            addr_format_ip(&address, ret);
        }
    }
}

/* Samples include the peer's delay of acknowledgements and its load, so the minimum describes the path best. It is out of date if
 * the recent samples exceed it by more than that delay. */
bool fabric_peer_rtt(const struct fabric *f, const struct uuid *id, uint32_t *ret_us)
{
    struct peer *p = peer_find((struct fabric *)(uintptr_t)f, id);
    const struct session *ss = p == NULL ? NULL : peer_session(p, true);
    if (p != NULL && ss == NULL) {
        ss = peer_session(p, false);
    }
    if (ss == NULL || !session_answers(ss)) {
        return false;
    }
    ngtcp2_conn_info ci;
    ngtcp2_conn_get_conn_info(ss->conn, &ci);
    if (ci.min_rtt == UINT64_MAX) { /* no sample yet */
        return false;
    }
    const uint64_t recent_ns = ci.latest_rtt < ci.smoothed_rtt ? ci.latest_rtt : ci.smoothed_rtt;
    const bool has_grown = recent_ns > ci.min_rtt + NGTCP2_DEFAULT_MAX_ACK_DELAY;
    *ret_us = (uint32_t)((has_grown ? recent_ns : ci.min_rtt) / 1000);
    return true;
}

void fabric_stream_limit(struct fabric_stream *s, size_t frame_max_bytes)
{
    s->rx.max = frame_max_bytes < s->rx.max ? frame_max_bytes : s->rx.max;
}

bool fabric_stream_is_bulk(const struct fabric_stream *s)
{
    return s->bulk;
}

const struct fabric_peer *fabric_stream_peer(const struct fabric_stream *s)
{
    return s->ss != NULL && s->ss->state == SESSION_UP ? &s->ss->who : s->who;
}

uint32_t fabric_stream_away_ms(const struct fabric_stream *s)
{
    return resume_waits(s) ? (uint32_t)((s->f->now_ns - s->lasting->parted_ns) / NS_PER_MS) + 1 : 0;
}

uint32_t fabric_stream_retry_ms(const struct fabric_stream *s)
{
    return s->rc == -ERR_RATE_LIMITED ? s->retry_ms : 0;
}

void fabric_sessions(const struct fabric *f,
                     void (*fn)(void *data, const struct fabric_session_info *info), void *data)
{
    for (struct link *l = f->sessions.next; l != &f->sessions; l = l->next) {
        struct session *ss = container_of(l, struct session, link);
        if (ss->state != SESSION_UP || ss->unproven) {
            continue;
        }
        ngtcp2_conn_info ci;
        ngtcp2_conn_get_conn_info(ss->conn, &ci);
        struct fabric_session_info info = {.peer = ss->who,
                                           .dialled = ss->dialled,
                                           .bulk = ss->kind == KIND_BULK,
                                           .relayed = ss->path.relayed,
                                           .via = ss->path.via,
                                           .rtt_us = (uint32_t)(ci.smoothed_rtt / 1000),
                                           .bytes_in = ss->bytes_in,
                                           .bytes_out = ss->bytes_out,
                                           .packets_lost = session_lost(ss),
                                           .up_since_ms = ss->up_wall_ms};
        if (!ss->path.relayed) {
            path_address(ss, &info.peer.address);
        }
        fn(data, &info);
    }
}
