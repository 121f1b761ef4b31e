/* Runs the peerings of an authority (decision 0126).
 *
 *   host, on the leader:  timer ──> `rap peer poll` ──HTTPS──> home ──> authority_peer_response ──> next poll
 *   home, any authority:  login.peer ──> waits until the list changes, or for HOLD_MS ──> encrypted response
 *
 * A child process makes each poll, so that this process neither blocks nor parses what a remote server sends. */
#include "authority/peering.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/text.h"
#include "node/node_impl.h"

#include <signal.h>
#include <sys/queue.h>

#define TICK_MS 250
#define TICKS_PER_STATE_CHECK 4
#define HOLD_MS 20000
#define WAITERS_PER_PEER 3
#define POLL_PAUSE_MS 500
#define RETRY_MAX_MS 5000
#define RETRY_REFUSED_MS 30000
#define QUICK_RETRIES 8
#define TARGETS_MAX ((size_t)2 * PEERINGS_MAX)
#define OUTPUT_MAX ((size_t)2 * PEER_RESPONSE_MAX)

struct poller {
    struct peerings *all;
    struct peer_target target;
    bool obsolete; /* the peering has changed, or this authority is no longer the leader */
    bool busy;     /* a poll is running or is being applied */
    bool in_sync;  /* the last poll succeeded */
    unsigned attempt;
    struct peer_failures failures;
    uint64_t next_ms;
    uv_process_t process;
    uv_pipe_t in, out;
    uv_write_t write;
    unsigned open_handles;
    struct buf input, output;
    LIST_ENTRY(poller) link;
};

struct held_poll {
    struct admin_call *call;
    struct peer_waiter *waiter;
    uint64_t until_ms;
    LIST_ENTRY(held_poll) link;
};

struct peerings {
    struct node *n;
    uv_timer_t timer;
    unsigned ticks;
    LIST_HEAD(, poller) pollers;
    LIST_HEAD(, held_poll) held; /* the newest first */
};

/* --- the host cluster --- */

static void poller_free(struct poller *p)
{
    LIST_REMOVE(p, link);
    buf_fini(&p->input);
    buf_fini(&p->output);
    free(p);
}

static void on_applied(void *data, enum peer_poll_result result)
{
    struct poller *p = data;
    p->busy = false;
    p->in_sync = result == PEER_POLL_OK;
    p->failures.all = p->in_sync ? 0 : p->failures.all + 1;
    p->failures.unreachable = result == PEER_POLL_UNREACHABLE ? p->failures.unreachable + 1 : 0;
    p->attempt += p->in_sync ? 0 : 1;
    const uint64_t pause_ms = p->failures.all < QUICK_RETRIES ? POLL_PAUSE_MS
                              : result == PEER_POLL_REFUSED   ? RETRY_REFUSED_MS
                                                              : RETRY_MAX_MS;
    p->next_ms = clock_mono_ms() + pause_ms;
    if (p->obsolete) {
        poller_free(p);
    }
}

static bool same_target(const struct peer_target *a, const struct peer_target *b)
{
    return uuid_equal(&a->id, &b->id) && a->version == b->version;
}

/* The peering may have been renewed since the last tick. The result of an earlier poll says nothing about its new terms. */
static bool target_is_current(struct authority *a, const struct peer_target *target)
{
    struct peer_target targets[TARGETS_MAX];
    const size_t count = authority_peer_targets(a, targets, TARGETS_MAX);
    for (size_t i = 0; i < count; i++) {
        if (same_target(&targets[i], target)) {
            return true;
        }
    }
    return false;
}

static void on_handle_closed(uv_handle_t *h)
{
    struct poller *p = h->data;
    struct node *n = p->all->n;
    if (--p->open_handles > 0) {
        return;
    }
    if (p->obsolete || n->authority == NULL || !target_is_current(n->authority, &p->target)) {
        poller_free(p);
    } else {
        authority_peer_response(n->authority, &p->target.id, buf_blob(&p->output), p->failures,
                                on_applied, p);
    }
    if (n->stopping) {
        node_let_go(n);
    }
}

static void close_handle(void *handle)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, on_handle_closed);
    }
}

static void on_child_exit(uv_process_t *process, int64_t status, int signum)
{
    struct poller *p = process->data;
    (void)status;
    child_log_crash(process, "peering", signum);
    close_handle(process);
    close_handle(&p->in);
}

static void on_written(uv_write_t *req, int status)
{
    struct poller *p = req->data;
    (void)status; /* a child without input reports that itself */
    close_handle(&p->in);
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *ret)
{
    static char room[65536];
    (void)h;
    (void)suggested;
    *ret = uv_buf_init(room, sizeof room);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *bytes)
{
    struct poller *p = stream->data;
    if (len > 0) {
        buf_add(&p->output, bytes->base, (size_t)len);
    } else if (len < 0) {
        close_handle(stream);
    }
}

static void poller_start(struct poller *p)
{
    char *args[] = {"rap", "peer", "poll", NULL};
    struct node *n = p->all->n;
    buf_clear(&p->input);
    buf_fini(&p->output);
    if (authority_peer_request(n->authority, &p->target.id, p->attempt, !p->in_sync, &p->input) !=
        0) {
        p->next_ms = clock_mono_ms() + RETRY_MAX_MS;
        return;
    }
    CHECK(uv_pipe_init(&n->loop, &p->in, 0) == 0 && uv_pipe_init(&n->loop, &p->out, 0) == 0);
    uv_stdio_container_t stdio[] = {child_pipe(&p->in, UV_READABLE_PIPE),
                                    child_pipe(&p->out, UV_WRITABLE_PIPE),
                                    {.flags = UV_IGNORE}};
    const uv_process_options_t options = {.exit_cb = on_child_exit,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    const uv_buf_t input = uv_buf_init((char *)p->input.data, (unsigned)p->input.len);
    p->process.data = p->in.data = p->out.data = p->write.data = p;
    p->open_handles = 3;
    p->busy = true;
    if (uv_spawn(&n->loop, &p->process, &options) != 0) {
        close_handle(&p->process);
    } else if (uv_read_start((uv_stream_t *)&p->out, on_alloc, on_read) == 0 &&
               uv_write(&p->write, (uv_stream_t *)&p->in, &input, 1, on_written) == 0) {
        return;
    }
    close_handle(&p->in);
    close_handle(&p->out);
}

static void poller_stop(struct poller *p)
{
    p->obsolete = true;
    if (!p->busy) {
        poller_free(p);
    } else if (p->open_handles > 0 && !uv_is_closing((uv_handle_t *)&p->process)) {
        (void)uv_process_kill(&p->process, SIGKILL); /* it may have exited already */
    }
}

static struct poller *poller_for(struct peerings *all, const struct peer_target *target)
{
    struct poller *p;
    LIST_FOREACH(p, &all->pollers, link)
    {
        if (!p->obsolete && same_target(&p->target, target)) {
            return p;
        }
    }
    p = xcalloc(1, sizeof *p);
    p->all = all;
    p->target = *target;
    buf_init(&p->input, (size_t)2 * PEER_REQUEST_MAX);
    buf_init(&p->output, OUTPUT_MAX);
    LIST_INSERT_HEAD(&all->pollers, p, link);
    return p;
}

static void run_pollers(struct peerings *all, const struct peer_target *targets, size_t count)
{
    struct poller *next;
    for (struct poller *p = LIST_FIRST(&all->pollers); p != NULL; p = next) {
        bool wanted = false;
        next = LIST_NEXT(p, link);
        for (size_t i = 0; i < count; i++) {
            wanted = wanted || same_target(&p->target, &targets[i]);
        }
        if (!wanted) {
            poller_stop(p);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct poller *p = poller_for(all, &targets[i]);
        if (!p->busy && clock_mono_ms() >= p->next_ms) {
            poller_start(p);
        }
    }
}

/* --- the home cluster --- */

static void answer_sealed(struct admin_call *call, struct blob sealed)
{
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(text, OUTPUT_MAX);
    AUTO_BUF(doc, OUTPUT_MAX);
    b64url_encode(sealed, &text);
    mp_writer_init(&w, &doc);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "sealed", buf_cstr(&text));
    mp_doc_end(&w, &d);
    admin_answer(call, 0, buf_blob(&doc));
}

/* Frees `h` if it answers. */
static void try_answer(struct node *n, struct held_poll *h, bool last)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    AUTO_BUF(sealed, OUTPUT_MAX);
    const int rc = n->authority == NULL || n->stopping
                       ? errmsg_set(&em, -ERR_BUSY, "this authority is stopping")
                       : authority_peer_waiter_answer(n->authority, h->waiter, last, &sealed, &em);
    if (rc != 0) {
        admin_answer(h->call, rc, mp_detail(em.text[0] == '\0' ? err_text(rc) : em.text, &doc));
        buf_fini(&doc);
    } else if (sealed.len > 0) {
        answer_sealed(h->call, buf_blob(&sealed));
    }
    if (rc != 0 || sealed.len > 0) {
        LIST_REMOVE(h, link);
        authority_peer_waiter_free(h->waiter);
        free(h);
    }
}

static void answer_held(struct peerings *all)
{
    struct held_poll *next;
    for (struct held_poll *h = LIST_FIRST(&all->held); h != NULL; h = next) {
        next = LIST_NEXT(h, link);
        try_answer(all->n, h, clock_mono_ms() >= h->until_ms);
    }
}

/* The connection of an earlier poll may be gone. Answering the oldest polls bounds what one peer can hold open. */
static void limit_held(struct peerings *all, const struct uuid *peer_id)
{
    struct held_poll *next;
    unsigned count = 0;
    for (struct held_poll *h = LIST_FIRST(&all->held); h != NULL; h = next) {
        next = LIST_NEXT(h, link);
        if (uuid_equal(authority_peer_waiter_id(h->waiter), peer_id) &&
            ++count >= WAITERS_PER_PEER) {
            try_answer(all->n, h, true);
        }
    }
}

static int read_request(struct blob args, struct buf *out)
{
    struct mp_reader r;
    AUTO_BUF(text, (size_t)2 * PEER_REQUEST_MAX);
    mp_reader_init(&r, mp_find(args, "request"));
    for (uint32_t left = mp_get_array(&r, UINT32_MAX); left > 0 && r.err == 0; left--) {
        const struct blob piece = mp_get_str(&r, SIZE_MAX);
        buf_add(&text, piece.data, piece.len);
    }
    return r.err != 0 || text.err != 0 ? -ERR_MALFORMED
                                       : b64url_decode(buf_cstr(&text), text.len, out);
}

int here_login_peer(struct node *n, struct admin_call *c, struct mp_writer *w, struct errmsg *em)
{
    struct peer_waiter *waiter = NULL;
    struct buf request;
    (void)w;
    if (c->person.len == 0) {
        return errmsg_set(em, -ERR_UNSUPPORTED, "this request is accepted only over HTTPS");
    }
    if (n->authority == NULL) {
        return errmsg_set(em, -ERR_NOT_AUTHORITY,
                          "this node is not an authority: send the request to an authority");
    }
    buf_init(&request, PEER_REQUEST_MAX);
    const int rc = read_request(c->args, &request) != 0
                       ? errmsg_set(em, -ERR_MALFORMED, "the peer's request is malformed")
                       : authority_peer_waiter_new(n->authority, buf_blob(&request), &waiter, em);
    buf_fini(&request);
    if (rc != 0) {
        return rc;
    }
    limit_held(n->peerings, authority_peer_waiter_id(waiter));
    struct held_poll *h = xcalloc(1, sizeof *h);
    h->call = c;
    h->waiter = waiter;
    h->until_ms = clock_mono_ms() + (c->timeout_ms < HOLD_MS ? c->timeout_ms : HOLD_MS);
    LIST_INSERT_HEAD(&n->peerings->held, h, link);
    return HERE_LATER;
}

/* --- the part --- */

static void on_tick(uv_timer_t *timer)
{
    struct peerings *all = timer->data;
    struct authority *a = all->n->authority;
    struct peer_target targets[TARGETS_MAX];
    answer_held(all);
    run_pollers(all, targets, a == NULL ? 0 : authority_peer_targets(a, targets, TARGETS_MAX));
    if (a != NULL && ++all->ticks % TICKS_PER_STATE_CHECK == 0) {
        authority_peers_tick(a);
    }
    /* Other nodes only have to notice that they have become an authority. */
    uv_timer_set_repeat(timer, a == NULL ? RETRY_MAX_MS : TICK_MS);
}

static int part_open(struct node *n, struct errmsg *em)
{
    (void)em;
    struct peerings *all = xcalloc(1, sizeof *all);
    n->peerings = all;
    all->n = n;
    LIST_INIT(&all->pollers);
    LIST_INIT(&all->held);
    CHECK(uv_timer_init(&n->loop, &all->timer) == 0);
    all->timer.data = all;
    return uv_timer_start(&all->timer, on_tick, TICK_MS, TICK_MS);
}

static void part_metrics(struct node *n, struct prom *p)
{
    if (n->authority != NULL) {
        authority_peers_metrics(n->authority, p);
    }
}

static void on_timer_closed(uv_handle_t *h)
{
    const struct peerings *all = h->data;
    node_let_go(all->n);
}

static void part_close(struct node *n)
{
    struct peerings *all = n->peerings;
    const struct poller *p;
    LIST_FOREACH(p, &all->pollers, link)
    {
        if (p->open_handles > 0) {
            node_hold(n);
        }
    }
    node_hold(n);
    uv_close((uv_handle_t *)&all->timer, on_timer_closed);
    answer_held(all);
    run_pollers(all, NULL, 0);
}

const struct part peering_part = {.open = part_open, .metrics = part_metrics, .close = part_close};
