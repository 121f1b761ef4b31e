#include "fabric/https/tls_pipes.h"

#include <errno.h>
#include <sys/socket.h>

/* Each of these four returns true when something moved. */

static bool read_tls(struct tls_pipes *t)
{
    struct pipe *p = &t->in;
    if (p->ended || pipe_waits(p)) {
        return false;
    }
    ssize_t n = gnutls_record_recv(t->tls, p->data, sizeof p->data);
    if (n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED) {
        return false;
    }
    if (n < 0 && n != GNUTLS_E_PREMATURE_TERMINATION) {
        t->broken = true; /* a renegotiation also ends it: nobody needs one */
        return false;
    }
    p->at = 0;
    p->len = n > 0 ? (size_t)n : 0;
    p->ended = n <= 0;
    return true;
}

static bool write_plain(struct tls_pipes *t)
{
    struct pipe *p = &t->in;
    if (!pipe_waits(p)) {
        if (p->ended && !t->told_end) {
            t->told_end = true;
            (void)shutdown(t->plain, SHUT_WR);
        }
        return false;
    }
    ssize_t n = send(t->plain, p->data + p->at, p->len - p->at, MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        p->at = p->len; /* the plain side listens no more; what it sent is still on its way */
        p->ended = t->told_end = t->deaf = true;
        return false;
    }
    p->at += n > 0 ? (size_t)n : 0;
    return n > 0;
}

static bool read_plain(struct tls_pipes *t)
{
    struct pipe *p = &t->out;
    if (p->ended || pipe_waits(p)) {
        return false;
    }
    ssize_t n = recv(t->plain, p->data, sizeof p->data, 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return false;
    }
    p->at = 0;
    p->len = n > 0 ? (size_t)n : 0;
    p->ended = n <= 0;
    return true;
}

static bool write_tls(struct tls_pipes *t)
{
    struct pipe *p = &t->out;
    if (!pipe_waits(p)) {
        return false;
    }
    ssize_t n = t->mute ? GNUTLS_E_PUSH_ERROR
                        : gnutls_record_send(t->tls, p->data + p->at, p->len - p->at);
    if (n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED) {
        return false;
    }
    t->mute = n < 0;
    p->at = t->mute ? p->len : p->at + (size_t)n;
    return true;
}

void tls_pipes_move(struct tls_pipes *t)
{
    bool moved = true;
    while (moved && !t->broken) {
        moved = read_tls(t);
        moved = (!t->broken && write_plain(t)) || moved;
        moved = (!t->broken && read_plain(t)) || moved;
        moved = (!t->broken && write_tls(t)) || moved;
    }
}

void tls_pipes_end(struct tls_pipes *p)
{
    gnutls_deinit(p->tls);
    explicit_bzero(p->in.data, sizeof p->in.data);
    explicit_bzero(p->out.data, sizeof p->out.data);
}
