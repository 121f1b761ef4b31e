#include "agent/desktop/desk.h"

#include "base/clock.h"

#include <poll.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#define ROOM ((size_t)1 << 20) /* that waits for one side; then nothing more is read for it */
#define READ_AT_ONCE 65536
#define TICK_MS 1000
#define BATCHES_MAX 64
#define SHOWN_BYTES 33u /* CONTROL_SHOWN */
#define CLOSED "\020closed " /* CONTROL_STATE */

struct flow {
    int from, to;
    enum batch_way way;
    uint8_t head[BATCH_HEAD];
    size_t head_len;
    uint32_t left; /* of the batch that is going through */
    bool drops;    /* ... goes nowhere */
    bool ended;    /* nothing more comes */
    bool deaf;     /* nobody reads there any more */
    struct buf out;
    uint64_t queued, written; /* bytes */
    struct {
        uint64_t end; /* in `queued` */
        uint32_t count;
    } batches[BATCHES_MAX]; /* that are not all written; of more the last ones are one */
    unsigned waiting;       /* so many of these */
    bool held;              /* its sender waits, which was counted */
};

struct desk {
    struct desk_config cfg;
    char id[33];                /* of the session, which may be over, */
    uint64_t bound;             /* and begun anew by somebody else: how often it was bound */
    bool spoilt;                /* the page lacks something that the worker thinks it has */
    unsigned denied;            /* the page is to hear that the clipboard does not go there */
    uint8_t words[SHOWN_BYTES]; /* how a batch of `control` from the worker begins */
    uint32_t words_len;         /* of all that batch; 0: another one comes now */
    bool said_why;              /* the worker ends */
    bool died;                  /* it ended without that */
    struct flow to_page, to_worker;
    int page, worker;
    uv_poll_t page_poll, worker_poll;
    uv_timer_t tick;
    unsigned handles;
    bool lingers, closing;
};

static void on_handle_closed(uv_handle_t *h)
{
    struct desk *d = h->data;
    if (--d->handles == 0) {
        close(d->page);
        close(d->worker);
        buf_wipe(&d->to_page.out);
        buf_wipe(&d->to_worker.out);
        d->cfg.ended(d->cfg.data);
        free(d);
    }
}

static void end(struct desk *d)
{
    if (!d->closing) {
        d->closing = true;
        uv_close((uv_handle_t *)&d->page_poll, on_handle_closed);
        uv_close((uv_handle_t *)&d->worker_poll, on_handle_closed);
        uv_close((uv_handle_t *)&d->tick, on_handle_closed);
    }
}

/* What was closed by an order, or is over for long, is no way for batches; the page may bind it anew. */
static struct adapter_session *session_of(const struct desk *d)
{
    struct adapter_session *s = adapter_find(d->cfg.adapters, d->id);
    return s != NULL && !adapter_is_over(s->state) && s->n.session_bound_total == d->bound ? s
                                                                                           : NULL;
}

static void add(struct flow *f, struct blob what)
{
    if (!f->deaf) {
        buf_add(&f->out, what.data, what.len);
        f->queued += what.len;
    }
}

/* Between two batches of the page. */
static void ask_for_all(struct desk *d)
{
    uint8_t out[BATCH_HEAD + 1];
    if (d->spoilt && d->to_worker.left == 0 && d->to_worker.head_len == 0) {
        batch_put(&(struct batch){.channel = CHANNEL_control, .frames = 1, .length = 1}, out);
        out[BATCH_HEAD] = CONTROL_RESYNC;
        add(&d->to_worker, blob_of(out, sizeof out));
        d->spoilt = false;
    }
}

static void tell_denied(struct desk *d)
{
    uint8_t out[BATCH_HEAD + 2];
    if (d->denied != 0 && d->to_page.left == 0) {
        batch_put(&(struct batch){.channel = CHANNEL_control, .frames = 1, .length = 2}, out);
        out[BATCH_HEAD] = CONTROL_DENIED;
        out[BATCH_HEAD + 1] = (uint8_t)d->denied;
        add(&d->to_page, blob_of(out, sizeof out));
        d->denied = 0;
    }
}

/* The grant says which way it goes. */
static bool is_denied(struct desk *d, const struct flow *f, const struct batch *b)
{
    const bool is = b->channel == CHANNEL_clipboard && (d->cfg.shuts & f->way) != 0;
    if (is && b->length < CLIPBOARD_PIECE) {
        d->denied |= f->way;
    }
    return is;
}

static void read_words(struct desk *d, struct blob part)
{
    const size_t at = d->words_len - d->to_page.left;
    if (at < sizeof d->words) {
        memcpy(d->words + at, part.data,
               part.len < sizeof d->words - at ? part.len : sizeof d->words - at);
    }
    if (d->to_page.left > part.len) {
        return;
    }
    if (d->words_len == SHOWN_BYTES && d->words[0] == CONTROL_SHOWN && d->cfg.shown != NULL) {
        d->cfg.shown(d->cfg.data, d->words + 1);
    }
    if (d->words_len >= strlen(CLOSED) && memcmp(d->words, CLOSED, strlen(CLOSED)) == 0) {
        d->said_why = true;
    }
}

/* The kernel has ended it: it hung (desktop_worker/watchdog.h), or broke. After half a batch nothing more can be said. */
static void tell_died(struct desk *d)
{
    static const char text[] = CLOSED
        "worker\n"
        "The desktop worker process hung or crashed and was stopped. Programs on the remote "
        "desktop are still running. Open the desktop again.";
    uint8_t head[BATCH_HEAD];
    if (!d->to_page.ended || d->said_why || d->died) {
        return;
    }
    d->died = true;
    if (d->to_page.left == 0 || d->to_page.drops) {
        batch_put(
            &(struct batch){.channel = CHANNEL_control, .frames = 1, .length = sizeof text - 1},
            head);
        add(&d->to_page, blob_of(head, sizeof head));
        add(&d->to_page, blob_str(text));
    }
}

/* Its head is there. False: whoever says that is no worker, or no page. */
static bool begin_batch(struct desk *d, struct flow *f)
{
    struct batch b;
    struct adapter_receipt r;
    batch_get(f->head, &b);
    const char *refusal = batch_refusal(&b, f->way);
    struct adapter_session *s = session_of(d);
    if (refusal != NULL || s == NULL) {
        adapter_reject(d->cfg.adapters, &b, refusal != NULL ? refusal : "no_session",
                       clock_wall_ms());
        return false;
    }
    f->left = b.length;
    f->head_len = 0;
    if (f->way == BATCH_TO_PAGE) {
        d->words_len = b.channel == CHANNEL_control ? b.length : 0;
    }
    f->drops = is_denied(d, f, &b);
    if (f->drops) {
        adapter_reject(d->cfg.adapters, &b, "clipboard_denied", clock_wall_ms());
        return true;
    }
    const bool waits = batch_channel_of(b.channel)->full == BATCH_WAITS;
    adapter_deliver(d->cfg.adapters, s, &b, waits ? 0 : f->waiting, clock_wall_ms(), &r);
    f->drops = r.accepted == 0;
    if (f->drops) {
        d->spoilt = true;
    } else {
        add(f, blob_of(f->head, sizeof f->head));
        f->waiting += f->waiting < BATCHES_MAX;
        f->batches[f->waiting - 1].end = f->queued + b.length;
        f->batches[f->waiting - 1].count++;
    }
    return true;
}

static bool take(struct desk *d, struct flow *f, struct blob in)
{
    while (in.len > 0) {
        size_t n = f->left > 0 ? f->left : BATCH_HEAD - f->head_len;
        n = n < in.len ? n : in.len;
        if (f->left > 0) {
            if (d->words_len > 0 && f->way == BATCH_TO_PAGE) {
                read_words(d, blob_of(in.data, n));
            }
            f->left -= (uint32_t)n;
            if (!f->drops) {
                add(f, blob_of(in.data, n));
            }
        } else {
            memcpy(f->head + f->head_len, in.data, n);
            f->head_len += n;
            if (f->head_len == BATCH_HEAD && !begin_batch(d, f)) {
                return false;
            }
        }
        in = blob_of(in.data + n, in.len - n);
    }
    return true;
}

/* Pictures are read on, to be dropped. Whoever does something there waits until it was taken. */
static bool wants_more(const struct flow *f)
{
    const unsigned most = f->way == BATCH_TO_PAGE ? BATCHES_MAX : ADAPTER_QUEUE;
    return !f->ended && f->out.len < ROOM && f->waiting < most;
}

static void note_held(struct desk *d, struct flow *f)
{
    struct adapter_session *s = session_of(d);
    const bool held = !f->ended && !wants_more(f);
    if (held && !f->held && s != NULL) {
        adapter_held(d->cfg.adapters, s, clock_wall_ms());
    }
    f->held = held;
}

static void write_some(struct desk *d, struct flow *f)
{
    while (f->out.len > 0) {
        ssize_t n = send(f->to, f->out.data, f->out.len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n <= 0 && errno != EAGAIN && errno != EINTR) {
            f->deaf = true;
            f->written = f->queued;
            buf_clear(&f->out);
            break;
        }
        if (n <= 0) {
            return;
        }
        memmove(f->out.data, f->out.data + n, f->out.len - (size_t)n);
        f->out.len -= (size_t)n;
        f->written += (uint64_t)n;
    }
    unsigned done = 0;
    uint32_t count = 0;
    while (done < f->waiting && f->batches[done].end <= f->written) {
        count += f->batches[done++].count;
    }
    memmove(f->batches, f->batches + done, (BATCHES_MAX - done) * sizeof f->batches[0]);
    memset(f->batches + BATCHES_MAX - done, 0, done * sizeof f->batches[0]);
    f->waiting -= done;
    struct adapter_session *s = session_of(d);
    if (s != NULL && count > 0) {
        adapter_acked(d->cfg.adapters, s, count);
    }
}

static bool move(struct desk *d, struct flow *f)
{
    static uint8_t room[READ_AT_ONCE];
    if (wants_more(f)) {
        ssize_t n = recv(f->from, room, sizeof room, MSG_DONTWAIT);
        f->ended = n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR);
        if (n > 0 && !take(d, f, blob_of(room, (size_t)n))) {
            return false;
        }
    }
    write_some(d, f);
    return true;
}

static void on_ready(uv_poll_t *p, int status, int events);

static void watch(uv_poll_t *p, int events)
{
    CHECK((events == 0 ? uv_poll_stop(p) : uv_poll_start(p, events, on_ready)) == 0);
}

/* Until the page ends, or the next tick. A key that found the way closed would break it, before the page has read why its worker ended. */
static void linger(struct desk *d)
{
    (void)shutdown(d->page, SHUT_WR);
    d->lingers = true;
    watch(&d->page_poll, UV_DISCONNECT);
    watch(&d->worker_poll, 0);
    CHECK(uv_timer_again(&d->tick) == 0);
}

static void go_on(struct desk *d)
{
    bool good = move(d, &d->to_page) && move(d, &d->to_worker);
    ask_for_all(d);
    tell_denied(d);
    tell_died(d);
    note_held(d, &d->to_page);
    note_held(d, &d->to_worker);
    /* Of a worker that listens no more the last words are still to come: why it ends. */
    const bool left = d->to_worker.ended || d->to_page.deaf;
    if (!good || left || (d->to_page.ended && d->to_page.out.len == 0)) {
        struct adapter_session *s = session_of(d);
        if (s != NULL) { /* a page that comes back has another one */
            adapter_end(d->cfg.adapters, s,
                        good && (left || !d->died) ? ADAPTER_CLOSED : ADAPTER_RESET,
                        left      ? "browser disconnected"
                        : d->died ? "worker crashed"
                                  : "worker exited",
                        clock_wall_ms());
        }
        if (good && !left) {
            linger(d);
        } else {
            end(d);
        }
        return;
    }
    watch(&d->page_poll, (wants_more(&d->to_worker) ? UV_READABLE : 0) |
                             (d->to_page.out.len > 0 ? UV_WRITABLE : 0));
    watch(&d->worker_poll, (wants_more(&d->to_page) ? UV_READABLE : 0) |
                               (d->to_worker.out.len > 0 ? UV_WRITABLE : 0));
}

static void on_ready(uv_poll_t *p, int status, int events)
{
    struct desk *d = p->data;
    (void)status;
    (void)events;
    if (d->lingers) {
        end(d);
    } else if (!d->closing) {
        go_on(d);
    }
}

/* Nobody listens for the page while a worker takes nothing more. */
static bool page_is_gone(const struct desk *d)
{
    struct pollfd page = {.fd = d->page};
    return poll(&page, 1, 0) > 0 && (page.revents & (POLLHUP | POLLERR)) != 0;
}

/* Somebody who looks and does nothing uses it, too; an order may have ended it. */
static void on_tick(uv_timer_t *t)
{
    struct desk *d = t->data;
    struct adapter_session *s = session_of(d);
    if (s != NULL && !page_is_gone(d)) {
        s->active_ms = clock_wall_ms();
        return;
    }
    if (s != NULL) {
        adapter_end(d->cfg.adapters, s, ADAPTER_CLOSED, "browser disconnected", clock_wall_ms());
    }
    end(d);
}

int desk_open(const struct desk_config *cfg, int *ret_fd, struct errmsg *em)
{
    int pair[2];
    struct adapter_session *s = adapter_bind(cfg->adapters, &cfg->binding, clock_wall_ms());
    if (s == NULL ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        close(cfg->worker);
        return s == NULL ? errmsg_set(em, -ERR_BUSY,
                                      "the serving node has reached its limit of desktop sessions")
                         : errmsg_set(em, -ERR_IO, "out of file descriptors");
    }
    struct desk *d = xcalloc(1, sizeof *d);
    *d = (struct desk){.cfg = *cfg,
                       .page = pair[0],
                       .worker = cfg->worker,
                       .handles = 3,
                       .to_page = {.from = cfg->worker, .to = pair[0], .way = BATCH_TO_PAGE},
                       .to_worker = {.from = pair[0], .to = cfg->worker, .way = BATCH_TO_WORKER}};
    memcpy(d->id, s->id, sizeof d->id);
    d->bound = s->n.session_bound_total;
    buf_init(&d->to_page.out, 2 * ROOM);
    buf_init(&d->to_worker.out, 2 * ROOM);
    CHECK(uv_poll_init(cfg->loop, &d->page_poll, d->page) == 0 &&
          uv_poll_init(cfg->loop, &d->worker_poll, d->worker) == 0 &&
          uv_timer_init(cfg->loop, &d->tick) == 0 &&
          uv_timer_start(&d->tick, on_tick, TICK_MS, TICK_MS) == 0);
    d->page_poll.data = d->worker_poll.data = d->tick.data = d;
    watch(&d->page_poll, UV_READABLE);
    watch(&d->worker_poll, UV_READABLE);
    *ret_fd = pair[1];
    return 0;
}
