/* Collects the evidence that peer_exit.h describes. */
#include "fabric/fabric_impl.h"

#include "base/os/udp.h"

#include <errno.h>

#define ERRORS_PER_READ 64
#define RESENDS_MAX 4 /* a flood of ICMP errors must not hold the loop */

void peer_exit_report(struct session *ss)
{
    const struct peer_exit_watch *watch = &ss->f->peer_exit;
    if (watch->cb != NULL && ss->state == SESSION_UP && ss->peer != NULL &&
        (ss->peer->keep & KEEP_USER) != 0) {
        watch->cb(watch->data, &ss->peer->id);
    }
}

/* An ICMP message must quote the session's connection id, which an attacker off the path cannot guess (RFC 9000 section
 * 14.2.1). */
static bool is_packet_of(struct session *ss, const struct addr *to, struct blob quoted)
{
    if (ss == NULL || ss->state != SESSION_UP || ss->path.relayed) {
        return false;
    }
    struct addr remote;
    path_address(ss, &remote);
    const ngtcp2_cid *cid = ngtcp2_conn_get_dcid(ss->conn);
    return addr_equal(&remote, to) && quoted.len > cid->datalen &&
           memcmp(quoted.data + 1, cid->data, cid->datalen) == 0;
}

static void report_closed_port(struct fabric *f, const struct addr *to, struct blob quoted)
{
    for (struct link *l = f->kept.next; l != &f->kept; l = l->next) {
        struct peer *p = container_of(l, struct peer, kept);
        for (size_t i = 0; i < 4; i++) {
            if (is_packet_of(p->up[i / 2][i % 2], to, quoted)) {
                peer_exit_report(p->up[i / 2][i % 2]);
            }
        }
    }
}

/* Returns whether the socket's error queue held an ICMP error. */
static bool read_error_queue(struct fabric *f, int fd)
{
    bool found = false;
    struct udp_error error;
    _Static_assert(sizeof error.quoted > NGTCP2_MAX_CIDLEN, "a flags byte and a connection id");
    for (int i = 0; i < ERRORS_PER_READ && os_udp_next_error(fd, &error); i++) {
        found = found || error.icmp_errno != 0;
        if (error.icmp_errno == ECONNREFUSED) {
            struct addr to = {.ss = error.to, .len = error.to_len};
            clat_incoming(f->ep.clat, &to);
            endpoint_unmap(&to);
            report_closed_port(f, &to, blob_of(error.quoted, error.quoted_len));
        }
    }
    return found;
}

void peer_exit_poll_failed(struct fabric *f, int fd)
{
    if (f->peer_exit.icmp) {
        (void)read_error_queue(f, fd); /* only the reports matter */
        fabric_watch_sockets(f);
    }
}

bool peer_exit_send_failed(struct fabric *f, int fd)
{
    struct peer_exit_watch *watch = &f->peer_exit;
    int send_errno = errno;
    bool resend = watch->icmp && read_error_queue(f, fd) && watch->resends < RESENDS_MAX;
    watch->resends = resend ? watch->resends + 1 : 0;
    errno = send_errno;
    return resend;
}

void peer_exit_watch_sockets(struct fabric *f)
{
    /* The kernel gives an error to either of the two sockets that share the port. */
    const int fds[] = {f->ep.fd, f->ep.handshake_fd, f->ep.spare_fd};
    for (size_t i = 0; i < ARRAY_SIZE(fds) && f->peer_exit.icmp; i++) {
        /* A socket that lacks an option gives no evidence, and the caller's timeout applies. */
        os_udp_queue_errors(fds[i]);
    }
}

void fabric_on_peer_exit(struct fabric *f, fabric_peer_exit_cb cb, void *data)
{
    f->peer_exit.cb = cb;
    f->peer_exit.data = data;
    if (cb != NULL) {
        f->peer_exit.icmp = true;
        peer_exit_watch_sockets(f);
    }
}

void fabric_peer_probe(struct fabric *f, const struct uuid *id)
{
    static const uint8_t padding[] = {OVERLAY_PADDING};
    (void)fabric_datagram_send(f, id, blob_of(padding, sizeof padding)); /* best effort */
}
