#include "stream/duct_data.h"
#include "stream/duct_datagram.h"
#include "stream/duct_filter.h"
#include "stream/duct_flow.h"
#include "stream/duct_socket.h"

#define LAST_WORDS_MS 1000 /* for a local side that does not read to take what came before an error */
#define LOOK_MS 5

/* --- sending --- */

static int send_data(struct duct *d)
{
    const int rc = duct_send_data(d);
    if (rc != 0) {
        return rc;
    }
    return duct_send_end(d);
}

static void start_reading(struct duct *d);
static void look_for_end(struct duct *d);
static void unplug(struct duct *d);

static void pump(struct duct *d)
{
    if (d->linked && !d->over) {
        int rc = duct_send_confirmation(d);
        rc = rc != 0 ? rc : send_data(d);
        if (rc != 0 && rc != -ERR_BUSY) {
            d->linked = false;
        }
        if (rc == 0 && d->broken && d->sent >= d->confirmed + d->kept.len) {
            duct_end(d, d->rc, d->why);
        }
    }
    look_for_end(d);
    start_reading(d);
}

/* --- the end --- */

static void on_closed(uv_handle_t *h)
{
    struct duct *d = h->data;
    if (--d->handles > 0) {
        return;
    }
    free(d->kept.data);
    d->kept = (struct duct_ring){.len = d->kept.len};
    d->cfg.ended(d->cfg.data, d->rc, d->why);
}

static void set_why(struct duct *d, int rc, const char *why)
{
    d->rc = rc;
    if (why != d->why) {
        (void)snprintf(d->why, sizeof d->why, "%s", why);
    }
}

static void finish(struct duct *d, int rc, const char *why)
{
    if (d->over) {
        return;
    }
    d->over = true;
    duct_charge_buffers(d);
    set_why(d, rc, why);
    if (rc == 0) {
        duct_reset_on_close(d->in, false);
    }
    unplug(d);
    uv_close((uv_handle_t *)&d->confirm, on_closed);
    if (d->in != NULL && !uv_is_closing((uv_handle_t *)d->in)) {
        uv_close((uv_handle_t *)d->in, on_closed);
    }
    if (d->out != NULL && d->out != d->in && !uv_is_closing((uv_handle_t *)d->out)) {
        uv_close((uv_handle_t *)d->out, on_closed);
    }
}

/* Ends the duct once both sides have sent all they had to send, and know that the other has it. */
static void look_for_end(struct duct *d)
{
    if (!d->over && d->out_ended && d->in_ended && d->kept.len == 0 && d->told == d->received &&
        !d->retell && d->end_confirmed) {
        finish(d, 0, "");
    }
}

void duct_end(struct duct *d, int rc, const char *why)
{
    if (d->over || d->last) {
        return;
    }
    finish(d, rc, why);
    if (d->linked) {
        uint8_t bye[DUCT_BYE_MAX];
        (void)d->cfg.send(d->cfg.data, blob_of(bye, duct_put_bye(d->rc, d->why, bye)));
        d->linked = false;
    }
}

/* The local side is gone. What it sent before is still on its way, and comes first. */
static void local_broke(struct duct *d, int rv)
{
    if (d->over || d->broken || d->last) {
        return;
    }
    d->broken = true;
    set_why(d, -ERR_CLOSED, uv_strerror(rv));
    pump(d);
}

/* --- the local side: what is read there --- */

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    struct duct *d = h->data;
    uint8_t *at = NULL;
    (void)suggested;
    const size_t window = duct_send_window(d);
    size_t n = duct_min(window - duct_min(window, d->kept.len), DUCT_READ_MAX);
    if (n > 0) {
        n = duct_min(n, duct_ring_room(&d->kept, duct_charge_limit(&d->kept_charge), &at));
        duct_charge_buffers(d);
    }
    *buf = uv_buf_init((char *)at, (unsigned)n);
}

static bool wants_input(const struct duct *d)
{
    return d->kept.len < duct_send_window(d) && !(d->stalled && d->linked);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
    struct duct *d = s->data;
    if (n > 0 && d->inspect != NULL && !d->over &&
        !d->inspect(d->cfg.data, blob_of(buf->base, (size_t)n))) {
        return;
    }
    if (d->over || n == 0) {
        return;
    }
    if (d->filter != NULL) {
        n = duct_filter_read(d, n, buf->base);
    } else if (n > 0) {
        d->kept.len += (size_t)n;
    }
    if (n > 0) {
        pump(d);
        if (!d->over && !wants_input(d)) {
            (void)uv_read_stop(s);
            d->reading = false;
        }
        return;
    }
    (void)uv_read_stop(s);
    d->reading = false;
    if (n == UV_ENOBUFS) { /* the window is full */
        return;
    }
    if (n != UV_EOF || d->deaf || (!duct_filter_may_reset(d) && duct_was_reset(s))) {
        local_broke(d, n != UV_EOF ? (int)n : UV_ECONNRESET);
        return;
    }
    d->in_ended = true;
    pump(d);
}

static void start_reading(struct duct *d)
{
    if (!d->over && !d->reading && !d->in_ended && !d->broken && !d->last && d->in != NULL &&
        wants_input(d)) {
        d->reading = uv_read_start(d->in, on_alloc, on_read) == 0;
    }
    if (d->crowded && d->plug != NULL && d->kept.len < duct_send_window(d)) {
        d->crowded = false;
        d->plug->room(d->plug);
    }
}

/* --- the local side: what is written there --- */

struct writing {
    uv_write_t rq;
    size_t len;
    uint8_t data[];
};

static void on_confirm(uv_timer_t *t)
{
    struct duct *d = t->data;
    duct_ring_trim(&d->kept);
    duct_charge_buffers(d);
    pump(d);
    if (d->has_gap && d->linked && !d->over && d->unwritten_charge.bytes == 0) {
        d->relink(d->cfg.data);
    }
}

static void confirm_within(struct duct *d, uint64_t delay_ms)
{
    if (!uv_is_active((uv_handle_t *)&d->confirm) || uv_timer_get_due_in(&d->confirm) > delay_ms) {
        (void)uv_timer_start(&d->confirm, on_confirm, delay_ms, 0);
    }
}

static void note_written(struct duct *d, size_t n)
{
    d->written += n;
    d->written_ms = uv_now(d->cfg.loop);
    if (!d->plugged) {
        duct_window_advance(&d->window, d->received, d->written, d->written_ms);
        duct_charge_buffers(d);
    }
    const uint64_t delay_ms = duct_confirmation_delay_ms(d);
    if (delay_ms == 0 && !d->has_gap) {
        pump(d);
    } else if (!d->last) {
        confirm_within(d, delay_ms);
    }
}

/* The local side takes nothing any more. What it still has to say is read first: a service may refuse an upload and
 * say why. */
static void write_failed(struct duct *d, int rv)
{
    d->deaf = true;
    if (d->in != d->out || d->in_ended) {
        local_broke(d, rv);
    }
}

static void output_ended(struct duct *d)
{
    if (!d->over) {
        d->out_ended = true;
        d->written++;
        pump(d);
        look_for_end(d);
    }
}

static void on_shut_down(uv_shutdown_t *rq, int status)
{
    struct duct *d = rq->data;
    (void)status; /* whoever was there has gone: it heard all it wanted */
    free(rq);
    output_ended(d);
}

/* Once the last byte is written, the local side is told that the other end has ended. */
static void end_output(struct duct *d)
{
    if (d->peer_ended && d->plug != NULL) {
        d->in_ended = true;
        unplug(d);
    }
    duct_filter_finish(d);
    if (!d->peer_ended || d->writes > 0 || d->out_ended || d->deaf || d->holds ||
        (d->out == NULL && !d->in_ended)) {
        return;
    }
    if (d->out == NULL) {
        output_ended(d);
        return;
    }
    uv_shutdown_t *rq = xmalloc(sizeof *rq);
    rq->data = d;
    if (d->out != d->in) { /* a pipe has one direction: whoever reads it waits for the close */
        uv_close((uv_handle_t *)d->out, on_closed);
        output_ended(d);
        free(rq);
    } else if (uv_shutdown(rq, d->out, on_shut_down) != 0) {
        output_ended(d);
        free(rq);
    }
}

static void on_written(uv_write_t *rq, int status)
{
    struct writing *w = container_of(rq, struct writing, rq);
    struct duct *d = rq->data;
    size_t len = w->len;
    free(w);
    if (d->over) {
        return;
    }
    d->writing -= len;
    d->writes--;
    duct_charge_buffers(d);
    d->written_ms = uv_now(d->cfg.loop);
    if (d->last && status != 0) {
        finish(d, d->rc, d->why);
    } else if (status != 0) {
        write_failed(d, status);
    } else if (!d->last) {
        note_written(d, len);
        end_output(d);
    }
}

void duct_write_local(struct duct *d, struct blob b, size_t counted)
{
    uv_buf_t buf = uv_buf_init((char *)(uintptr_t)b.data, (unsigned)b.len);
    int n = d->writes == 0 && b.len > 0 ? uv_try_write(d->out, &buf, 1) : UV_EAGAIN;
    if (n < 0 && n != UV_EAGAIN) {
        write_failed(d, n);
        return;
    }
    size_t done = n > 0 ? (size_t)n : 0;
    const size_t waiting = duct_min(b.len - done, counted);
    if (waiting < counted) {
        note_written(d, counted - waiting);
    }
    if (done == b.len || d->over) {
        return;
    }
    struct writing *w = xmalloc(sizeof *w + b.len - done);
    w->len = waiting;
    w->rq.data = d;
    memcpy(w->data, b.data + done, b.len - done);
    buf = uv_buf_init((char *)w->data, (unsigned)(b.len - done));
    int rc = uv_write(&w->rq, d->out, &buf, 1, on_written);
    if (rc != 0) {
        free(w);
        write_failed(d, rc);
        return;
    }
    d->writing += w->len;
    d->writes++;
    duct_window_advance(&d->window, d->received, d->written, uv_now(d->cfg.loop));
    duct_charge_buffers(d);
}

/* --- what comes --- */

static int on_confirmed(struct duct *d, uint64_t n)
{
    if (n <= d->confirmed) { /* only the window is new */
        return 0;
    }
    if (n > d->sent) {
        return -ERR_MALFORMED;
    }
    uint64_t bytes = n - d->confirmed;
    if (bytes > d->kept.len) { /* the end is confirmed, too: it counts as a byte, and is not kept */
        bytes = d->kept.len;
        d->end_confirmed = true;
    }
    d->confirmed = n;
    duct_drop_confirmed(d, (size_t)bytes);
    if (d->kept.len == 0 && (d->plugged || d->kept.cap > DUCT_FIRST)) {
        confirm_within(d, DUCT_CONFIRM_AFTER_MS); /* frees the ring if it is still empty */
    }
    start_reading(d);
    look_for_end(d);
    return 0;
}

static void on_last_words(uv_timer_t *t)
{
    struct duct *d = t->data;
    if (duct_is_delivered(d) || uv_now(d->cfg.loop) >= d->last_ms) {
        finish(d, d->rc, d->why);
    }
}

static int on_bye(struct duct *d, struct blob frame)
{
    int rc;
    char why[DUCT_WHY_MAX];
    if (!duct_is_bye(frame, &rc, why)) {
        return -ERR_MALFORMED;
    }
    d->linked = false;
    if (rc == 0 || d->deaf || d->out == NULL || duct_is_delivered(d)) {
        finish(d, rc, why);
        return 0;
    }
    d->last = true;
    set_why(d, rc, why);
    if (d->reading) {
        (void)uv_read_stop(d->in);
        d->reading = false;
    }
    d->last_ms = uv_now(d->cfg.loop) + LAST_WORDS_MS;
    (void)uv_timer_start(&d->confirm, on_last_words, LOOK_MS, LOOK_MS);
    return 0;
}

static bool has_local(const struct duct *d)
{
    return d->out != NULL || d->heard != NULL || d->plugged;
}

static int take_data(struct duct *d, struct blob b)
{
    uint64_t end = d->received + b.len;
    if (d->peer_ended || !has_local(d) || b.len == 0 || end > d->granted) {
        return -ERR_MALFORMED;
    }
    d->received = end;
    if (d->deaf || d->broken) {
        return 0;
    }
    if (d->out != NULL && !d->holds) {
        const size_t admitted = d->admit == NULL ? b.len : d->admit(d->cfg.data, b);
        if (admitted > 0 && d->filter != NULL) {
            duct_filter_write(d, blob_of(b.data, admitted));
        } else if (admitted > 0) {
            duct_write_local(d, blob_of(b.data, admitted), admitted);
        }
        if (admitted < b.len && !d->over) {
            note_written(d, b.len - admitted);
        }
        return 0;
    }
    if (d->plug != NULL) {
        int rc = d->plug->take(d->plug, b);
        if (rc == 0 && !d->over) {
            note_written(d, b.len);
        }
        return rc;
    }
    buf_add(d->heard, b.data, b.len);
    d->hearing += b.len;
    duct_charge_buffers(d);
    return d->heard->err == 0 ? 0 : -ERR_MALFORMED;
}

static int take_end(struct duct *d)
{
    if (d->peer_ended || !has_local(d)) {
        return -ERR_MALFORMED;
    }
    d->peer_ended = true;
    d->received++;
    end_output(d);
    return 0;
}

static uint64_t number_at(struct blob body, size_t at)
{
    uint64_t n;
    memcpy(&n, body.data + at, sizeof n);
    return be64toh(n);
}

static int take_exact(struct duct *d, char kind, struct blob body)
{
    if (body.len < sizeof(uint64_t)) {
        return -ERR_MALFORMED;
    }
    uint64_t n = number_at(body, 0);
    struct blob rest = blob_of(body.data + sizeof n, body.len - sizeof n);
    if (kind == 'D' && d->relink != NULL && duct_charge_is_full(&d->unwritten_charge)) {
        d->has_gap = true;
    }
    if (d->has_gap && (kind == 'D' || kind == 'E')) {
        return 0;
    }
    switch (kind) {
        case 'D':
            return n == d->received ? take_data(d, rest) : -ERR_MALFORMED;
        case 'E':
            return n == d->received && rest.len == 0 ? take_end(d) : -ERR_MALFORMED;
        case 'A':
            if (rest.len != sizeof n) {
                return -ERR_MALFORMED;
            }
            uint64_t allowed = number_at(body, sizeof n);
            d->allowed = allowed > d->allowed ? allowed : d->allowed;
            int rc = on_confirmed(d, n);
            if (rc == 0) {
                pump(d);
            }
            return rc;
        default:
            return kind == DATAGRAM_BATCH_KIND ? duct_take_datagrams(d, body) : -ERR_MALFORMED;
    }
}

int duct_frame(struct duct *d, struct blob frame)
{
    if (d->over || d->last) {
        return 0;
    }
    if (frame.len == 0) {
        return -ERR_MALFORMED;
    }
    struct blob body = blob_of(frame.data + 1, frame.len - 1);
    if (frame.data[0] == 'x') {
        return on_bye(d, frame);
    }
    return d->was_linked ? take_exact(d, (char)frame.data[0], body) : -ERR_MALFORMED;
}

/* --- the way --- */

void duct_init(struct duct *d, const struct duct_config *cfg)
{
    *d = (struct duct){.cfg = *cfg, .handles = 1};
    d->kept_charge.account = d->unwritten_charge.account = cfg->account;
    CHECK(uv_timer_init(cfg->loop, &d->confirm) == 0);
    d->confirm.data = d;
}

void duct_put(struct duct *d, struct blob first)
{
    duct_ring_add(&d->kept, first, DUCT_WINDOW);
    duct_charge_buffers(d);
}

void duct_hear(struct duct *d, struct buf *heard)
{
    d->heard = heard;
}

void duct_heard(struct duct *d, size_t bytes)
{
    CHECK(bytes <= d->hearing);
    d->hearing -= bytes;
    if (bytes > 0 && !d->over) {
        note_written(d, bytes);
    }
}

void duct_release(struct duct *d, struct blob bytes)
{
    d->hearing -= bytes.len;
    duct_write_local(d, bytes, bytes.len);
}

void duct_stop_holding(struct duct *d)
{
    duct_heard(d, d->hearing);
    d->heard = NULL;
    d->holds = false;
    end_output(d);
}

void duct_say_no_more(struct duct *d)
{
    CHECK(d->in == NULL);
    d->in_ended = true;
    end_output(d);
    pump(d);
}

void duct_attach(struct duct *d, uv_stream_t *in, uv_stream_t *out)
{
    if (!d->holds) {
        duct_heard(d, d->hearing);
        d->heard = NULL;
    }
    d->in = in;
    d->out = out;
    in->data = out->data = d;
    duct_reset_on_close(in, true);
    d->handles += in == out ? 1 : 2;
    start_reading(d);
    end_output(d); /* the end may have come before there was a local side */
}

/* --- a local side in this process --- */

static void unplug(struct duct *d)
{
    struct duct_plug *p = d->plug;
    if (p != NULL) {
        d->plug = NULL;
        p->duct = NULL;
        p->ended(p);
    }
}

void duct_plug_in(struct duct *d, struct duct_plug *p)
{
    duct_heard(d, d->hearing);
    d->heard = NULL;
    d->plug = p;
    d->plugged = true;
    p->duct = d;
    end_output(d);
}

void duct_pull(struct duct_plug *p)
{
    struct duct *d = p->duct;
    if (d != NULL) {
        d->plug = NULL;
        p->duct = NULL;
        local_broke(d, UV_ECONNRESET);
    }
}

bool duct_has_room(struct duct_plug *p)
{
    struct duct *d = p->duct;
    if (d != NULL && d->kept.len < duct_send_window(d)) {
        return true;
    }
    if (d != NULL) {
        d->crowded = true;
    }
    return false;
}

bool duct_say(struct duct_plug *p, struct blob bytes, size_t beyond)
{
    struct duct *d = p->duct;
    const size_t max = d == NULL ? 0 : duct_send_window(d) + beyond;
    if (d == NULL || d->broken || d->last || d->kept.len + bytes.len > max) {
        return false;
    }
    duct_ring_add(&d->kept, bytes, duct_charge_limit(&d->kept_charge) + beyond);
    duct_charge_buffers(d);
    return true;
}

void duct_flush(struct duct_plug *p)
{
    struct duct *d = p->duct;
    if (d != NULL && d->linked && !d->over) {
        int rc = send_data(d);
        d->linked = rc == 0 || rc == -ERR_BUSY;
    }
}

int duct_link(struct duct *d, uint64_t peer_received, uint64_t peer_speaks)
{
    if (d->over || d->last) {
        return 0;
    }
    if (peer_received < d->confirmed || peer_received > d->sent) {
        return -ERR_MALFORMED;
    }
    d->was_linked = true;
    d->datagrams = peer_speaks >= DUCT_DATAGRAMS;
    d->retell = true;
    d->has_gap = false;
    /* We keep what the other end has received until it has written it: its process may be replaced before. */
    d->allowed = d->confirmed + DUCT_FIRST; /* a new process does not know the earlier grants */
    d->granted = duct_max(d->granted, d->written + DUCT_FIRST);
    d->sent = peer_received;
    d->linked = true;
    pump(d);
    return 0;
}

void duct_unlink(struct duct *d)
{
    d->linked = false;
}

void duct_writable(struct duct *d)
{
    pump(d);
}
