/* Streams that outlive their sessions.
 *
 * A session ends once its peer has been silent for dead_ms: routes, elections and calls depend on that. A stream that
 * carries somebody's shell waits for the next session instead, whatever way that goes and whoever dials it:
 *
 *     session_end -> resume_part -> ... a session is up -> resume_ask: a new stream, "resume {token, received}"
 *         -> on_question: the same stream there, parted or not known to be -> "{received}"
 *         -> resume_adopt, at both ends: the new stream of the library carries the old one on
 *
 * The other end has delivered all that the library has seen acknowledged; everything else is still queued here
 * (stream_send.c). So each end sends on from the byte behind those that the other has, and no byte is lost or comes
 * twice.
 *
 * A stream of which nothing was acknowledged ends with its session, for its user may have others to ask. But if a
 * data connection is replaced (path.c), the peer is there: it is asked, and if it knows no such stream, that begins anew.
 *
 * A stream that waits is given up when the peer does not know it because it was started again, when one of the two
 * nodes may not talk to the other any more, after alive_ms, or where too much waits already. The end that accepted
 * the stream cannot ask, only dial. It gives the stream up when the other end has a session again and does not ask
 * for it. */
#include "fabric/fabric_impl.h"

#include "base/log.h"

#define PARTED_BYTES_MAX (128u << 20) /* of all streams that wait */
#define PARTED_STREAM_MAX (1u << 20)  /* one stream may queue so much while it waits */
#define PARTED_MAX 4096
#define PARTED_PER_PEER 1024
#define UNASKED_NS (10000 * NS_PER_MS)

MSG_DEFINE(resume, RESUME_FIELDS)

static const char service_name[] = "resume";

/* --- waiting --- */

void resume_mark(struct fabric_stream *s, const struct uuid *token)
{
    s->lasting = xcalloc(1, sizeof *s->lasting);
    s->lasting->token = *token;
    if (uuid_is_nil(token)) {
        rng_bytes(s->lasting->token.b, sizeof s->lasting->token.b);
    }
}

bool resume_waits(const struct fabric_stream *s)
{
    return s->lasting != NULL && s->lasting->parted != NULL;
}

static uint64_t unacked_from(const struct fabric_stream *s)
{
    return s->tx_first != NULL ? s->tx_first->end - s->tx_first->len : s->tx_offset;
}

/* Whether the other end has heard of the stream: our header has arrived there, or its header here. */
static bool is_known(const struct fabric_stream *s)
{
    return s->local ? s->tx_acked > 0 || s->rx_total > 0 || s->lasting->tx_from > 0
                    : s->state != STREAM_HEADER;
}

/* Of a stream that is not known there. Its user must not hear twice that it is open. */
static bool may_begin_anew(const struct fabric_stream *s)
{
    bool replaced = s->ss->replaced;
    for (int i = 0; i < 2; i++) {
        const struct session *other = s->ss->peer->up[1][i];
        replaced = replaced || (other != NULL && other->up_ns > s->ss->up_ns);
    }
    return replaced && s->local && s->bulk && !s->rx_fin && s->vtab.opened == NULL;
}

/* The stream waits no more, and its user hears why. */
static void give_up(struct fabric_stream *s, int rc)
{
    resume_leave(s);
    s->tx_shut = true;
    stream_end(s, rc);
    event_post(s->f, &s->event);
}

/* A stream counts as much as its part of the bytes, so that one number compares the shares of two peers. */
static size_t share_for(const struct fabric *f, size_t count, size_t bytes)
{
    return bytes + count * (f->parted.bytes_max / f->parted.count_max);
}

static size_t share_of(const struct peer *p)
{
    return share_for(p->f, p->parted_count, p->parted_bytes);
}

static void note_share(const struct peer *p)
{
    p->f->parted.most = share_of(p) > p->f->parted.most ? share_of(p) : p->f->parted.most;
}

static bool is_full(const struct fabric *f, size_t more, size_t bytes)
{
    return f->parted.count + more > f->parted.count_max ||
           f->parted.bytes + bytes > f->parted.bytes_max;
}

/* The peer whose streams hold most. f->parted.most is never less than its share, so that nobody is looked for in vain: when
 * a network is gone, the streams of all peers come at once. */
static struct peer *find_most(struct fabric *f)
{
    struct peer *most = NULL;
    struct peer *p;
    struct peer *next;
    HASH_ITER(hh, f->peers, p, next)
    {
        most = most == NULL || share_of(p) > share_of(most) ? p : most;
    }
    f->parted.most = most != NULL ? share_of(most) : 0;
    return most;
}

/* Makes room for so many more streams and bytes of p. The peer that has most gives up a tenth of its streams at a
 * time, the oldest first. false: p itself has most. */
static bool make_room(struct peer *p, size_t more, size_t bytes)
{
    struct fabric *f = p->f;
    size_t wanted = share_of(p) + share_for(f, more, bytes);
    while (is_full(f, more, bytes)) {
        struct peer *most = wanted >= f->parted.most ? NULL : find_most(f);
        if (most == NULL || most == p || share_of(most) <= wanted) {
            f->counters.dropped_limit++;
            return false;
        }
        for (size_t n = most->parted_count / 10 + 1; n > 0 && most->parted_count > 0; n--) {
            struct link *l = &most->parted[list_empty(&most->parted[0])];
            f->counters.dropped_limit++;
            give_up(container_of(l->next, struct fabric_stream, link), -ERR_BUSY);
        }
    }
    return true;
}

static size_t waiting_bytes(const struct fabric_stream *s)
{
    return (size_t)(s->tx_offset - unacked_from(s)) + frame_reader_left(&s->rx);
}

bool resume_keeps_all(const struct session *ss)
{
    if (ss->peer == NULL || !list_empty(&ss->unopened) || !path_streams_can_resume(ss)) {
        return false;
    }
    size_t bytes = 0;
    for (const struct link *l = ss->streams.next; l != &ss->streams; l = l->next) {
        bytes += waiting_bytes(container_of(l, struct fabric_stream, link));
    }
    return ss->peer->parted_count + ss->stream_count <= PARTED_PER_PEER &&
           !is_full(ss->f, ss->stream_count, bytes);
}

bool resume_part(struct fabric_stream *s)
{
    struct fabric *f = s->f;
    struct lasting *l = s->lasting;
    struct peer *p = s->ss->peer;
    bool over = (s->silent && s->tx_shut) ||
                (s->state == STREAM_ENDED && s->rc != 0); /* by a reset */
    if (l == NULL || p == NULL || f->closing || !s->ss->parts || over ||
        !(is_known(s) || may_begin_anew(s))) {
        return false;
    }
    size_t bytes = waiting_bytes(s);
    if (p->parted_count >= PARTED_PER_PEER || !make_room(p, 1, bytes)) {
        return false;
    }
    l->parted = p;
    l->parted_ns = f->now_ns;
    l->bytes = bytes;
    p->parted_count++;
    p->parted_bytes += bytes;
    f->parted.count++;
    f->parted.bytes += bytes;
    f->counters.streams_parted++;
    note_share(p);
    s->ss = NULL;
    s->id = -1;
    s->qs_gone = true;
    s->tx_shut = false;
    s->rx_uncredited = 0;
    list_del(&s->send_link);
    list_add(&p->parted[s->bulk], &s->link);
    return true;
}

void resume_leave(struct fabric_stream *s)
{
    if (!resume_waits(s)) {
        return;
    }
    struct lasting *l = s->lasting;
    struct fabric_stream *asking = l->asking;
    l->asking = NULL;
    l->parted->parted_count--;
    l->parted->parted_bytes -= l->bytes;
    l->parted = NULL;
    s->f->parted.count--;
    s->f->parted.bytes -= l->bytes;
    list_del(&s->link);
    if (asking != NULL) {
        asking->data = NULL;
        fabric_stream_reset(asking, -ERR_CANCELED);
    }
}

bool resume_takes(struct fabric_stream *s, size_t len)
{
    if (!resume_waits(s)) {
        return true;
    }
    if (s->tx_unsent + len > PARTED_STREAM_MAX || !make_room(s->lasting->parted, 0, len)) {
        return false;
    }
    s->lasting->bytes += len;
    s->lasting->parted->parted_bytes += len;
    s->f->parted.bytes += len;
    note_share(s->lasting->parted);
    return true;
}

static void end_all(struct peer *p, bool bulk, int rc)
{
    while (!list_empty(&p->parted[bulk])) {
        give_up(container_of(p->parted[bulk].next, struct fabric_stream, link), rc);
    }
}

void resume_end(struct peer *p, int rc)
{
    end_all(p, false, rc);
    end_all(p, true, rc);
}

void resume_refused(struct peer *p, bool bulk, int rc)
{
    if (rc == -ERR_REVOKED || rc == -ERR_CERT_EXPIRED || rc == -ERR_DENIED) {
        end_all(p, bulk, rc);
    }
}

void resume_recheck(struct fabric *f)
{
    struct peer *p;
    struct peer *next;
    HASH_ITER(hh, f->peers, p, next)
    {
        for (int k = 0; k < 2; k++) {
            for (struct link *l = p->parted[k].next, *after; l != &p->parted[k]; l = after) {
                struct fabric_stream *s = container_of(l, struct fabric_stream, link);
                const struct pki_identity *who = &s->who->identity;
                after = l->next;
                if (pki_trust_is_banned(f->cfg.trust, who->fingerprint) ||
                    pki_trust_is_banned(f->cfg.trust, who->issuer_fingerprint)) {
                    give_up(s, -ERR_REVOKED);
                }
            }
        }
        peer_release(p);
    }
}

/* --- asking --- */

static bool is_final(int rc)
{
    switch (-rc) {
        case ERR_NOT_FOUND: /* the peer was started again, or has given the stream up */
        case ERR_DENIED:
        case ERR_SUSPENDED:
        case ERR_NOT_AUTHORITY:
        case ERR_MALFORMED:
            return true;
        default:
            return false;
    }
}

static void on_answer(struct fabric_stream *s, void *data, struct blob frame)
{
    struct fabric_stream *t = data;
    struct resume m;
    if (t == NULL || msg_decode(&resume_desc, MSG_LENIENT, frame, &m) != 0) {
        fabric_stream_reset(s, -ERR_MALFORMED);
        if (t != NULL) {
            give_up(t, -ERR_MALFORMED); /* on_refused does not follow a reset */
        }
        return;
    }
    t->lasting->tx_from = m.received;
    s->heir = t;
    s->silent = true; /* what follows is for the heir */
}

static void begin_anew(struct fabric_stream *t, struct session *ss)
{
    resume_leave(t);
    t->state = STREAM_WAITING;
    t->tx_cur = t->tx_first;
    t->tx_cur_off = 0;
    t->tx_unsent = (size_t)t->tx_offset;
    t->tx_fin_sent = false;
    stream_bind(t, ss);
}

static void on_refused(struct fabric_stream *s, void *data, int rc)
{
    struct fabric_stream *t = data;
    if (t == NULL) {
        return;
    }
    t->lasting->asking = NULL;
    if (rc == -ERR_NOT_FOUND && !is_known(t) && s->ss != NULL) {
        begin_anew(t, s->ss);
    } else if (is_final(rc)) {
        give_up(t, rc == -ERR_NOT_FOUND ? -ERR_CLOSED : rc);
    } /* else the next session, or the next sweep, asks again */
}

static const struct fabric_stream_vtab asking_vtab = {.frame = on_answer, .closed = on_refused};

static void put_resume(struct fabric_stream *s, const struct resume *m)
{
    struct buf b;
    buf_init(&b, HEADER_FRAME_MAX);
    msg_encode(&resume_desc, m, &b);
    CHECK(b.err == 0);
    stream_put_frame(s, blob_of(NULL, 0), buf_blob(&b));
    buf_fini(&b);
}

void resume_ask(struct peer *p, bool bulk, struct session *ss)
{
    for (struct link *l = p->parted[bulk].next; l != &p->parted[bulk]; l = l->next) {
        struct fabric_stream *t = container_of(l, struct fabric_stream, link);
        if (!t->local || t->lasting->asking != NULL) {
            continue;
        }
        struct fabric_stream *s = stream_new(t->f, true, bulk);
        s->vtab = asking_vtab;
        s->data = t;
        t->lasting->asking = s;
        stream_put_header(s, service_name, 0, 0);
        put_resume(s, &(struct resume){.token = t->lasting->token, .received = t->rx_total});
        stream_bind(s, ss);
    }
}

/* --- answering --- */

static struct fabric_stream *find_in(struct link *list, const struct uuid *token)
{
    for (struct link *l = list->next; l != list; l = l->next) {
        struct fabric_stream *s = container_of(l, struct fabric_stream, link);
        if (!s->local && s->lasting != NULL && uuid_equal(&s->lasting->token, token)) {
            return s;
        }
    }
    return NULL;
}

/* Finds the stream that this peer has parted from. If our own end still has it in a session, that session is dead,
 * because the peer has left it. */
static struct fabric_stream *find_parted(const struct session *asking, const struct uuid *token)
{
    struct peer *p = asking->peer;
    for (int i = 0; i < 4; i++) {
        struct session *ss = p->up[i / 2][i % 2];
        if (ss != NULL && ss != asking && find_in(&ss->streams, token) != NULL) {
            session_close(ss, FABRIC_CLOSE_REPLACED, -ERR_CLOSED);
        }
    }
    struct fabric_stream *s = find_in(&p->parted[0], token);
    return s != NULL ? s : find_in(&p->parted[1], token);
}

static void on_question(struct fabric_stream *s, void *data, struct blob frame)
{
    struct resume m;
    (void)data;
    if (msg_decode(&resume_desc, MSG_LENIENT, frame, &m) != 0 || s->ss == NULL ||
        s->ss->peer == NULL) {
        fabric_stream_reset(s, -ERR_MALFORMED);
        return;
    }
    struct fabric_stream *t = find_parted(s->ss, &m.token);
    int rc = t != NULL ? stream_may_use(s->ss, t->svc) : -ERR_NOT_FOUND;
    if (rc != 0) {
        fabric_stream_reset(s, rc);
        if (t != NULL) {
            give_up(t, rc);
        }
        return;
    }
    t->lasting->tx_from = m.received;
    put_resume(s, &(struct resume){.received = t->rx_total});
    s->heir = t;
    s->silent = true;
}

static void on_unasked(struct fabric_stream *s, void *data, int rc)
{
    (void)s;
    (void)data;
    (void)rc;
}

static void accept_question(void *data, struct fabric_stream *s)
{
    static const struct fabric_stream_vtab vtab = {.frame = on_question, .closed = on_unasked};
    (void)data;
    fabric_stream_accept(s, &vtab, NULL);
}

void resume_init(struct fabric *f)
{
    f->parted = (struct parted){.count_max = PARTED_MAX, .bytes_max = PARTED_BYTES_MAX};
    fabric_serve(f, &(struct fabric_service){.name = service_name,
                                             .flags = FABRIC_SVC_SUSPENDED,
                                             .frame_max_bytes = HEADER_FRAME_MAX,
                                             .data = f,
                                             .stream = accept_question});
}

/* --- going on --- */

/* Puts t's bytes from `from` on behind those of s, numbered as the library will number them. */
static void join_queues(struct fabric_stream *t, struct fabric_stream *s, uint64_t from)
{
    struct chunk *c;
    while ((c = t->tx_first) != NULL && c->end <= from) {
        t->tx_first = c->next;
        free(c);
    }
    if (c != NULL && c->end - c->len < from) {
        size_t len = (size_t)(c->end - from);
        struct chunk *rest = xmalloc(sizeof *rest + len);
        *rest = (struct chunk){.next = c->next, .end = c->end, .len = len, .cap = len};
        memcpy(rest->data, c->data + c->len - len, len);
        t->tx_last = t->tx_last == c ? rest : t->tx_last;
        t->tx_first = rest;
        free(c);
    }
    for (c = t->tx_first; c != NULL; c = c->next) {
        c->end = c->end - from + s->tx_offset;
    }
    if (s->tx_last != NULL) {
        s->tx_last->next = t->tx_first;
    }
    t->tx_last = t->tx_first != NULL ? t->tx_last : s->tx_last;
    t->tx_cur = s->tx_cur != NULL ? s->tx_cur : t->tx_first;
    t->tx_cur_off = s->tx_cur != NULL ? s->tx_cur_off : 0;
    t->tx_first = s->tx_first != NULL ? s->tx_first : t->tx_first;
    size_t left = (size_t)(t->tx_offset - from);
    t->tx_unsent = s->tx_unsent + left;
    t->tx_offset = s->tx_offset + left;
    t->tx_acked = s->tx_acked;
    t->tx_waits_ns = s->tx_waits_ns;
    s->tx_first = s->tx_cur = s->tx_last = NULL;
}

static void take_place(struct fabric_stream *t, struct fabric_stream *s)
{
    struct session *ss = s->ss;
    struct blob rest = frame_reader_rest(&s->rx);
    t->ss = ss;
    t->id = s->id;
    t->qs_gone = false;
    t->tx_fin_sent = false;
    t->window = s->window;
    t->rx_uncredited = s->rx_uncredited;
    t->rx_total += rest.len;
    t->rx_fin = t->rx_fin || s->rx_fin;
    t->rx_at_ns = t->f->now_ns;
    frame_reader_add(&t->rx, rest);
    list_add(&ss->streams, &t->link);
    channel_attach(t);
    (void)ngtcp2_conn_set_stream_user_data(ss->conn, t->id, t);
}

static void drop(struct fabric_stream *s)
{
    holding_leave(s);
    event_cancel(&s->event);
    list_del(&s->link);
    list_del(&s->send_link);
    list_del(&s->all_link);
    frame_reader_fini(&s->rx);
    stream_free_chunks(s);
    free(s->lasting); /* the peer may have given the stream of the question a token of its own */
    free(s->who);
    free(s);
}

void resume_adopt(struct fabric_stream *s)
{
    struct fabric_stream *t = s->heir;
    struct lasting *l = t->lasting;
    uint64_t from = l->tx_from - l->tx_base; /* as the session before this one counted */
    bool possible = from - unacked_from(t) <= t->tx_offset - unacked_from(t);
    l->asking = NULL;
    s->heir = NULL;
    if (!possible || s->ss == NULL || s->qs_gone || s->ss->state != SESSION_UP ||
        s->state != STREAM_OPEN) {
        s->silent = false;
        fabric_stream_reset(s, -ERR_MALFORMED);
        if (!possible) {
            give_up(t, -ERR_MALFORMED);
        } /* else it goes on waiting */
        return;
    }
    resume_leave(t);
    l->tx_base = l->tx_from - s->tx_offset;
    take_place(t, s);
    join_queues(t, s, from);
    drop(s);
    t->f->counters.streams_resumed++;
    if (t->silent) {
        (void)ngtcp2_conn_shutdown_stream_read(t->ss->conn, 0, t->id, 0);
    }
    stream_wake(t);
    session_dirty(t->ss);
    event_post(t->f, &t->event);
}

/* --- time --- */

static bool is_forgotten(const struct fabric_stream *s, const struct session *ss)
{
    uint64_t now_ns = s->f->now_ns;
    return !s->local && ss != NULL && now_ns - ss->up_ns > UNASKED_NS &&
           now_ns - s->lasting->parted_ns > UNASKED_NS &&
           now_ns - ss->last_rx_ns < s->f->cfg.dead_ms * NS_PER_MS / 2;
}

void resume_sweep(struct peer *p)
{
    uint64_t alive_ns = p->f->cfg.alive_ms * NS_PER_MS;
    for (int k = 0; k < 2; k++) {
        struct session *ss = list_empty(&p->parted[k]) ? NULL : peer_session(p, k != 0);
        for (struct link *l = p->parted[k].next, *next; l != &p->parted[k]; l = next) {
            struct fabric_stream *s = container_of(l, struct fabric_stream, link);
            next = l->next;
            if (p->f->now_ns - s->lasting->parted_ns > alive_ns) {
                give_up(s, -ERR_TIMEOUT);
            } else if (is_forgotten(s, ss)) {
                give_up(s, -ERR_CLOSED);
            }
        }
        if (ss != NULL) {
            resume_ask(p, k != 0, ss);
        }
    }
}
