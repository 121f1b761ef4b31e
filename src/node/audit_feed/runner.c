/* Runs the audit feeds on the leader (decision 0150). Each feed has at most one batch in flight:
 *
 *   tick ──> read a page after the cursor ──> a sender process ──accepted──> the cursor advances ──> the next page
 *                  └── failed ──> pause <── failed ──┘
 *
 * A syslog server's confirmation takes some seconds, so its batch takes further pages meanwhile.
 * The cursor and the last error are committed at most every COMMIT_MS, and only if they differ from the state. */
#include "authority/audit_feed.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "node/audit_feed/sender.h"
#include "node/audit_feed/syslog.h"
#include "node/node_impl.h"
#include "wire/http/feed_url.h"

#include <signal.h>
#include <sys/queue.h>

#define TICK_MS 1000
#define IDLE_TICK_MS 5000 /* on nodes that are not authorities */
#define COMMIT_MS 5000
#define RETRY_MIN_MS 1000u
#define RETRY_MAX_MS 30000u
#define SENDER_MS 60000 /* a sender that takes longer is killed */
#define REPLAY_MS 60000
#define SYSLOG_INPUT_MS (SYSLOG_HOLD_MS - TICK_MS) /* The next tick ends the batch. */
#define SYSLOG_QUICK_MS (SYSLOG_HOLD_MS + 2000)
#define SYSLOG_BATCH_MAX (32 * PAGE_MAX)

struct feed_runner {
    struct feed_runners *all;
    struct audit_feed feed; /* as of the last tick */
    uint64_t cursor;        /* the last event that the receiver accepted */
    uint64_t batch_end;     /* the last event of the batch in flight, or the cursor */
    uint64_t page_after;    /* the event before the page that is being read */
    /* Syslog: a failure moves the cursor back to replay_seq, which is the cursor of at least REPLAY_MS before the last batch. */
    uint64_t replay_seq, next_replay_seq, replay_marked_ms, accepted_ms;
    uint64_t retry_ms, commit_ms, started_ms; /* monotonic times */
    uv_process_t process;
    uv_pipe_t in, out;
    uv_write_t write;
    struct buf input, output;
    LIST_ENTRY(feed_runner) link;
    uint32_t pause_ms;
    uint32_t batch_max; /* events; see adapt_batch_max */
    unsigned open_handles;
    char error[FEED_ERROR_MAX_BYTES + 1];
    bool syslog;
    bool streams;          /* syslog without RELP: a batch takes further pages */
    bool reading, writing; /* a page */
    bool has_more;         /* events follow the batch in flight */
    bool accepted;         /* the sender succeeded */
    bool incomplete;       /* the sender did not get a page */
    bool obsolete;         /* the feed was deleted, or this authority is no longer the leader */
};

struct feed_runners {
    struct node *n;
    uv_timer_t timer;
    LIST_HEAD(, feed_runner) list;
};

static void runner_free(struct feed_runner *r)
{
    LIST_REMOVE(r, link);
    buf_fini(&r->input);
    buf_fini(&r->output);
    free(r);
}

/* --- outcomes --- */

static void send_more(struct feed_runner *r);

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void note_success(struct feed_runner *r)
{
    const uint64_t now_ms = clock_mono_ms();
    if (now_ms - r->replay_marked_ms >= REPLAY_MS) {
        const bool was_idle = now_ms - r->accepted_ms >= REPLAY_MS;
        r->replay_seq = later(r->replay_seq, was_idle ? r->cursor : r->next_replay_seq);
        r->next_replay_seq = r->cursor;
        r->replay_marked_ms = now_ms;
    }
    if (r->error[0] != '\0') {
        log_info(LOG_AUTHORITY, "audit feed resumed", "feed=%s", r->feed.name);
    }
    r->accepted_ms = now_ms;
    r->cursor = r->batch_end;
    r->error[0] = '\0';
    r->pause_ms = 0;
}

/* A syslog server that fails may have lost what it had read. No event is replayed twice, so the feed always advances. */
static void replay_syslog(struct feed_runner *r)
{
    if (r->syslog && r->replay_seq < r->cursor) {
        const uint64_t reached = r->cursor;
        r->cursor = r->replay_seq;
        r->replay_seq = reached;
    }
}

static void note_failure(struct feed_runner *r, struct blob cause)
{
    char error[sizeof r->error];
    text_copy(error, sizeof error, cause);
    for (char *p = error; *p != '\0'; p++) { /* A command holds only clean text. */
        *p = *p >= ' ' && *p < 0x7f ? *p : '?';
    }
    if (strcmp(error, r->error) != 0) {
        log_warn(LOG_AUTHORITY, "cannot send the audit feed", "feed=%s why=\"%s\"", r->feed.name,
                 error);
    }
    memcpy(r->error, error, sizeof error);
    r->pause_ms = r->pause_ms == 0 ? RETRY_MIN_MS : r->pause_ms * 2;
    r->pause_ms = r->pause_ms > RETRY_MAX_MS ? RETRY_MAX_MS : r->pause_ms;
    r->retry_ms = clock_mono_ms() + r->pause_ms;
}

static void note_sender_failure(struct feed_runner *r)
{
    char *cause = NULL;
    const uint64_t delay_ms = strtoull(buf_cstr(&r->output), &cause, 10);
    note_failure(r, blob_str(*cause == ' ' ? cause + 1 : "the sender process failed or timed out"));
    r->retry_ms = later(r->retry_ms, clock_mono_ms() + delay_ms);
}

/* A webhook can refuse a batch as too large. A syslog batch grows while the server keeps up, and a failure repeats only one page. */
static void adapt_batch_max(struct feed_runner *r, int64_t status)
{
    const uint32_t count = (uint32_t)(r->batch_end - r->cursor);
    const bool was_quick = clock_mono_ms() - r->started_ms < SYSLOG_QUICK_MS;
    if (status == FEED_SENDER_TOO_LARGE && count > 1) {
        r->batch_max = count / 2;
        r->pause_ms = 0;
    } else if (r->streams && !r->accepted) {
        r->batch_max = PAGE_MAX;
    } else if (r->streams && was_quick && count == r->batch_max && count < SYSLOG_BATCH_MAX) {
        r->batch_max *= 2;
    }
}

/* --- the sender process --- */

static bool runner_is_busy(const struct feed_runner *r)
{
    return r->reading || r->open_handles > 0;
}

static void on_handle_closed(uv_handle_t *h)
{
    struct feed_runner *r = h->data;
    struct node *n = r->all->n;
    if (--r->open_handles > 0) {
        return;
    }
    buf_fini(&r->input);
    if (r->obsolete) {
        if (!r->reading) {
            runner_free(r);
        }
    } else if (!r->accepted || r->incomplete) {
        note_sender_failure(r);
        replay_syslog(r);
        r->batch_end = r->cursor;
    } else {
        note_success(r);
        send_more(r);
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

static void on_sender_exit(uv_process_t *process, int64_t status, int signum)
{
    struct feed_runner *r = process->data;
    child_log_crash(process, "audit-feed", signum);
    r->accepted = status == 0 && signum == 0;
    adapt_batch_max(r, status);
    close_handle(process);
    close_handle(&r->in);
}

static void on_written(uv_write_t *req, int status)
{
    struct feed_runner *r = req->data;
    r->writing = false;
    if (status == 0) {
        send_more(r);
    } else {
        r->incomplete = true;
        close_handle(&r->in);
    }
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *ret)
{
    static char room[1024];
    (void)h;
    (void)suggested;
    *ret = uv_buf_init(room, sizeof room);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *bytes)
{
    struct feed_runner *r = stream->data;
    if (len > 0) {
        buf_add(&r->output, bytes->base, (size_t)len);
    } else if (len < 0) {
        close_handle(stream);
    }
}

static void put_value(struct feed_runner *r, struct blob value)
{
    const uint32_t len = (uint32_t)value.len;
    buf_add(&r->input, &len, sizeof len);
    buf_add(&r->input, value.data, value.len);
}

static void put_settings(struct feed_runner *r)
{
    const struct node *n = r->all->n;
    struct mp_writer w;
    struct mp_doc d;
    AUTO_BUF(settings, FEED_SENDER_INPUT_MAX);
    mp_writer_init(&w, &settings);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "url", r->feed.url);
    mp_doc_str(&w, &d, "ca", r->feed.ca);
    mp_doc_bool(&w, &d, "local_allowed", r->feed.local_allowed);
    mp_doc_str(&w, &d, "credential", r->feed.credential);
    mp_doc_str(&w, &d, "framing", r->feed.framing);
    mp_doc_str(&w, &d, "token", r->feed.token);
    mp_doc_str(&w, &d, "token_header", r->feed.token_header);
    mp_doc_str(&w, &d, "secrets_dir", n->options->secrets_dir);
    mp_doc_str(&w, &d, "cluster", n->member->cluster_name);
    mp_doc_end(&w, &d);
    put_value(r, buf_blob(&settings));
}

static void start_sender(struct feed_runner *r)
{
    char *args[] = {"rap", FEED_SENDER_COMMAND, NULL};
    uv_loop_t *loop = &r->all->n->loop;
    put_settings(r);
    buf_fini(&r->output);
    buf_init(&r->output, 2 * sizeof(struct errmsg));
    CHECK(uv_pipe_init(loop, &r->in, 0) == 0 && uv_pipe_init(loop, &r->out, 0) == 0);
    uv_stdio_container_t stdio[] = {child_pipe(&r->in, UV_READABLE_PIPE),
                                    child_pipe(&r->out, UV_WRITABLE_PIPE),
                                    {.flags = UV_IGNORE}};
    const uv_process_options_t options = {.exit_cb = on_sender_exit,
                                          .file = "/proc/self/exe",
                                          .args = args,
                                          .stdio_count = ARRAY_SIZE(stdio),
                                          .stdio = stdio};
    r->process.data = r->in.data = r->out.data = r->write.data = r;
    r->open_handles = 3;
    r->accepted = r->incomplete = false;
    r->started_ms = clock_mono_ms();
    if (uv_spawn(loop, &r->process, &options) != 0) {
        close_handle(&r->process);
    } else if (uv_read_start((uv_stream_t *)&r->out, on_alloc, on_read) == 0) {
        return;
    }
    close_handle(&r->in);
    close_handle(&r->out);
}

static bool batch_is_closed(const struct feed_runner *r)
{
    return r->open_handles > 0 && uv_is_closing((const uv_handle_t *)&r->in);
}

static void write_page(struct feed_runner *r, struct blob events)
{
    buf_clear(&r->input);
    if (r->open_handles == 0) {
        start_sender(r);
    }
    put_value(r, events);
    const uv_buf_t input = uv_buf_init((char *)r->input.data, (unsigned)r->input.len);
    r->writing = r->input.err == 0 && !batch_is_closed(r) &&
                 uv_write(&r->write, (uv_stream_t *)&r->in, &input, 1, on_written) == 0;
    if (!r->writing) {
        r->incomplete = true;
        close_handle(&r->in);
    }
}

static void kill_sender(struct feed_runner *r)
{
    if (r->open_handles > 0 && !uv_is_closing((uv_handle_t *)&r->process)) {
        (void)uv_process_kill(&r->process, SIGKILL); /* It may have exited already. */
    }
}

/* --- pages --- */

/* The number of events in the list, or 0 unless they follow the cursor without a gap. */
static uint32_t count_consecutive(struct blob events, uint64_t cursor)
{
    struct mp_reader reader;
    mp_reader_init(&reader, events);
    const uint32_t count = mp_get_array(&reader, PAGE_MAX);
    for (uint32_t i = 1; i <= count; i++) {
        if ((uint64_t)mp_find_int(mp_skip(&reader), "seq") != cursor + i) {
            return 0;
        }
    }
    return count;
}

static void on_page(void *data, int rc, struct blob page)
{
    struct feed_runner *r = data;
    char detail[FEED_ERROR_MAX_BYTES + 1], next[32];
    r->reading = false;
    if (r->obsolete && r->open_handles == 0) {
        runner_free(r);
        return;
    }
    if (r->obsolete || batch_is_closed(r) || r->page_after != r->batch_end) {
        return; /* The batch ended meanwhile. */
    }
    const struct blob events = mp_find(page, "items");
    const uint32_t count = rc == 0 ? count_consecutive(events, r->batch_end) : 0;
    if (count == 0 && r->open_handles > 0) {
        close_handle(&r->in); /* The next batch reports the cause. */
        return;
    }
    if (count == 0) {
        mp_find_str(page, "detail", detail, sizeof detail);
        char *cause = xasprintf(
            "cannot read audit event %llu: %s", (unsigned long long)r->cursor + 1,
            detail[0] != '\0' ? detail : err_text(rc != 0 ? rc : -ERR_NOT_FOUND));
        note_failure(r, blob_str(cause));
        free(cause);
        return;
    }
    mp_find_str(page, "next_cursor", next, sizeof next);
    r->has_more = next[0] != '\0';
    r->batch_end += count;
    write_page(r, events);
}

/* Reads the next page, or ends the batch in flight. */
static void send_more(struct feed_runner *r)
{
    struct authority *a = r->all->n->authority;
    const uint64_t now_ms = clock_mono_ms();
    if (a == NULL || r->obsolete || r->reading || r->writing || batch_is_closed(r) ||
        now_ms < r->retry_ms) {
        return;
    }
    const uint32_t room = r->batch_max - (uint32_t)(r->batch_end - r->cursor);
    if (r->open_handles > 0 &&
        (!r->streams || room == 0 || now_ms - r->started_ms >= SYSLOG_INPUT_MS)) {
        close_handle(&r->in);
    } else if (r->has_more || r->batch_end < r->feed.sent_seq + r->feed.behind) {
        r->reading = true;
        r->page_after = r->batch_end;
        authority_feed_read(a, r->batch_end, room < PAGE_MAX ? room : PAGE_MAX, on_page, r);
    }
}

/* --- the part --- */

static void runner_step(struct feed_runner *r)
{
    const struct audit_feed *feed = &r->feed;
    const uint64_t now_ms = clock_mono_ms();
    if (now_ms - r->started_ms >= SENDER_MS) {
        kill_sender(r);
    }
    if (now_ms >= r->commit_ms &&
        (r->cursor != feed->sent_seq || strcmp(r->error, feed->error) != 0)) {
        r->commit_ms = now_ms + COMMIT_MS;
        authority_feed_progress(r->all->n->authority,
                                &(struct feed_progress){.feed_id = feed->id,
                                                        .sent_seq = r->cursor,
                                                        .error = blob_str(r->error)});
    }
    send_more(r);
}

static struct feed_runner *runner_for(struct feed_runners *all, const struct audit_feed *feed)
{
    struct feed_runner *r;
    struct feed_url url;
    LIST_FOREACH(r, &all->list, link)
    {
        if (uuid_equal(&r->feed.id, &feed->id)) {
            return r;
        }
    }
    r = xcalloc(1, sizeof *r);
    r->all = all;
    r->batch_max = PAGE_MAX;
    r->syslog = feed_url_parse(blob_str(feed->url), &url, NULL) == 0 && feed_is_syslog(&url);
    r->streams = r->syslog && !feed_is_relp(&url);
    r->cursor = r->batch_end = r->replay_seq = feed->sent_seq;
    memcpy(r->error, feed->error, sizeof r->error);
    buf_init(&r->input, FEED_SENDER_INPUT_MAX);
    LIST_INSERT_HEAD(&all->list, r, link);
    return r;
}

static void run_feeds(struct feed_runners *all, const struct audit_feed *feeds, size_t count)
{
    struct feed_runner *next;
    for (struct feed_runner *r = LIST_FIRST(&all->list); r != NULL; r = next) {
        bool wanted = false;
        next = LIST_NEXT(r, link);
        for (size_t i = 0; i < count; i++) {
            wanted = wanted || uuid_equal(&r->feed.id, &feeds[i].id);
        }
        if (!wanted && !runner_is_busy(r)) {
            runner_free(r);
        } else if (!wanted) {
            r->obsolete = true;
            kill_sender(r);
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct feed_runner *r = runner_for(all, &feeds[i]);
        r->feed = feeds[i];
        if (!r->obsolete) {
            runner_step(r);
        }
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct feed_runners *all = timer->data;
    struct authority *a = all->n->authority;
    struct audit_feed feeds[FEEDS_MAX] = {0};
    run_feeds(all, feeds, a == NULL ? 0 : authority_feeds(a, feeds));
    uv_timer_set_repeat(timer, a == NULL ? IDLE_TICK_MS : TICK_MS);
}

static int part_open(struct node *n, struct errmsg *em)
{
    struct feed_runners *all = xcalloc(1, sizeof *all);
    (void)em;
    n->feed_runners = all;
    all->n = n;
    LIST_INIT(&all->list);
    CHECK(uv_timer_init(&n->loop, &all->timer) == 0);
    all->timer.data = all;
    return uv_timer_start(&all->timer, on_tick, TICK_MS, TICK_MS);
}

static void part_metrics(struct node *n, struct prom *p)
{
    if (n->authority != NULL) {
        authority_feeds_metrics(n->authority, p);
    }
}

static void on_timer_closed(uv_handle_t *h)
{
    const struct feed_runners *all = h->data;
    node_let_go(all->n);
}

static void part_close(struct node *n)
{
    struct feed_runners *all = n->feed_runners;
    const struct feed_runner *r;
    LIST_FOREACH(r, &all->list, link)
    {
        if (r->open_handles > 0) {
            node_hold(n);
        }
    }
    node_hold(n);
    uv_close((uv_handle_t *)&all->timer, on_timer_closed);
    run_feeds(all, NULL, 0);
}

const struct part audit_feeds_part = {
    .open = part_open, .metrics = part_metrics, .close = part_close};
