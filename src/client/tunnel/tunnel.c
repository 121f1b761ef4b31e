/*            tunnel_add
 *                │
 *      dial ─> request ─> answer ──refused, final──> ended
 *        ^                  │ ok
 *        │ again_ms         v
 *        └──── lost <── frames both ways ── all said ──> ended
 *
 * The hold is a conversation like a stream, without a duct. So is that about the lease: again and again, once half of the
 * time that it had left is over, the device asks for a later end, which it gets as long as the grant stands. An authority can
 * also extend the lease on its own, so from the last known end on, the device reads the end from the local node. */
#include "client/tunnel/tunnel_impl.h"

#include "client/login/computer.h"

#include "base/clock.h"
#include "base/net/frame_pipe.h"
#include "base/os/local.h"
#include "base/text.h"
#include "client/login/login_state.h"
#include "client/tunnel/refusal.h"
#include "wire/messages/ssh_login.h"

#define FRAME_MAX (RPC_FRAME_MAX)
#define AGAIN_MIN_MS 100
#define AGAIN_MAX_MS 2000
/* A burst of connections uses up the few instances of a Windows pipe for a moment. A UNIX socket has a backlog. */
#define BUSY_WAIT_MS (OS_IS_WINDOWS ? 250 : 0)
#define HOLD 0             /* numbers of conversations that are no stream */
#define RENEWAL UINT64_MAX
#define LOOK_AT_LEASE_MS 30000 /* the wall clock decides, and a host may sleep */
#define RENEW_MIN_MS 5000
#define WINDOW_CHECK_MS 5000 /* a confirmation window can end earlier than the serving node has reported */
#define NEARLY_OVER_MS (2 * LOOK_AT_LEASE_MS) /* such a lease could end between two looks */

static void maybe_free(struct tunnel *t)
{
    if (t->closing && t->calling == 0 && LIST_EMPTY(&t->talks)) {
        buf_fini(&t->web_settings);
        tls_identity_free(t->tls_identity);
        free(t);
    }
}

static bool is_stream(const struct talk *k)
{
    return k->number != HOLD && k->number != RENEWAL;
}

/* Reports changes of the path, once for the whole session. The path is down while a conversation
 * that was open waits to reconnect. */
static void report_path(struct tunnel *t)
{
    const struct talk *k;
    bool lost = false;
    bool connected = false;
    LIST_FOREACH(k, &t->talks, link)
    {
        lost = lost || (!k->over && k->lost_ms != 0 && (k->was_open || !t->cfg.many));
        connected = connected || (!k->over && k->answered);
    }
    if (lost != t->reported_lost && (lost || connected) && !t->closing) {
        t->reported_lost = lost;
        if (t->cfg.way != NULL) {
            t->cfg.way(t->cfg.data, !lost);
        }
    }
}

static void talk_release(struct talk *k)
{
    struct tunnel *t = k->t;
    if (--k->handles > 0) {
        return;
    }
    LIST_REMOVE(k, link);
    t->received += k->duct.received;
    t->calling++;
    if (k->lost_ms != 0) {
        report_path(t);
    }
    if (k->s.free_handles != NULL) {
        k->s.free_handles(k->s.handles);
    }
    if (k->s.ended != NULL) {
        k->s.ended(k->s.data, k->rc, k->detail);
    }
    bool whole = t->cfg.many ? k->number == HOLD : is_stream(k);
    if (whole && !t->closing && !t->told) {
        t->told = true;
        t->cfg.ended(t->cfg.data, k->rc, k->detail, &t->lease_id);
    }
    free(k);
    t->calling--;
    maybe_free(t);
}

static void on_timer_closed(uv_handle_t *h)
{
    talk_release(h->data);
}

static void announce_end(const struct tunnel *t, int rc, const char *detail)
{
    if (rc != 0 && !t->closing && t->cfg.failing != NULL) {
        t->cfg.failing(t->cfg.data, rc, detail);
    }
}

/* The nodes see only the effects of an expired login: the lease ends, and the background node is disabled. */
static bool may_follow_from_expiry(int rc)
{
    return err_exit(rc) == err_exit(-ERR_DENIED) || rc == -ERR_EXPIRED || rc == -ERR_UNREACHABLE ||
           rc == -ERR_TIMEOUT;
}

static bool describe_expired_login(const struct tunnel *t, char *out, size_t size)
{
    return login_describe_if_expired(t->data_dir, t->cfg.device, out, size);
}

static void talk_end(struct talk *k, int rc, const char *detail)
{
    if (k->over) {
        return;
    }
    k->over = true;
    k->rc = rc;
    (void)snprintf(k->detail, sizeof k->detail, "%s", detail);
    if (may_follow_from_expiry(rc) && describe_expired_login(k->t, k->detail, sizeof k->detail)) {
        k->rc = -ERR_NOT_LOGGED_IN;
    }
    uv_close((uv_handle_t *)&k->again, on_timer_closed);
    if (is_stream(k)) {
        talk_stop_observing(k);
        announce_end(k->t, rc, k->detail);
        duct_end(&k->duct, rc, "");
    }
    if (k->line != NULL) {
        frame_pipe_close(&k->line->pipe);
    }
    if (k->number == HOLD) { /* the others live by it */
        struct talk *o;
        struct talk *next;
        for (o = LIST_FIRST(&k->t->talks); o != NULL; o = next) {
            next = LIST_NEXT(o, link);
            if (o != k) {
                talk_end(o, rc, detail);
            }
        }
    }
}

static void on_duct_ended(void *data, int rc, const char *why)
{
    struct talk *k = data;
    talk_end(k, rc, why);
    talk_end_tls(k);
    talk_release(k);
}

static int on_duct_send(void *data, struct blob frame)
{
    struct talk *k = data;
    if (k->line == NULL || !k->answered) {
        return -ERR_CLOSED;
    }
    if (k->duct.in_ended) {
        talk_stop_observing(k);
    }
    return OS_HAS_LOANS ? lending_send(&k->lending, &k->line->pipe, frame)
                        : frame_pipe_send(&k->line->pipe, frame);
}

/* Saves a copy of a subnet's packets. A socket's frames must pass through lending_send. */
static int on_subnet_data(void *data, struct blob head, struct blob body)
{
    struct talk *k = data;
    return k->line == NULL || !k->answered ? -ERR_CLOSED
                                           : frame_pipe_send_parts(&k->line->pipe, head, body);
}

static void on_relink(void *data)
{
    struct talk *k = data;
    (void)frame_pipe_send_always(&k->line->pipe, blob_of(&(uint8_t){DUCT_RELINK}, 1));
}

/* --- the way to the node --- */

static void dial(struct talk *k);

/* A renewal after the end would be a new lease, which a reviewer may have to approve. */
static bool may_renew(const struct tunnel *t)
{
    return clock_wall_ms() < t->expires_at_ms - RENEW_MIN_MS;
}

static void on_again(uv_timer_t *t)
{
    struct talk *k = t->data;
    if (k->number == RENEWAL) {
        computer_renew(k->t->data_dir);
    }
    const int64_t due_in_ms = k->t->renew_at_ms - clock_wall_ms();
    if (k->number == RENEWAL && due_in_ms > 0) {
        k->pause_ms = 0;
        (void)uv_timer_start(
            t, on_again, due_in_ms < LOOK_AT_LEASE_MS ? (uint64_t)due_in_ms : LOOK_AT_LEASE_MS, 0);
    } else {
        k->reads_end = !may_renew(k->t);
        dial(k);
    }
}

/* Twice as long as the last time. */
static void wait_longer(struct talk *k, uint64_t min_ms, uint64_t max_ms)
{
    k->pause_ms = k->pause_ms == 0 ? min_ms : k->pause_ms * 2 < max_ms ? k->pause_ms * 2 : max_ms;
    (void)uv_timer_start(&k->again, on_again, k->pause_ms, 0);
}

/* Who asked for it may have been killed: then nobody waits any more. */
static bool is_patient(const struct talk *k)
{
    return k->t->cfg.patient && !k->duct.in_ended && clock_wall_ms() < k->t->expires_at_ms;
}

static void try_again(struct talk *k)
{
    uint64_t now_ms = clock_mono_ms();
    if (k->over) {
        return;
    }
    if (k->at_once) {
        k->at_once = false;
        (void)uv_timer_start(&k->again, on_again, 0, 0);
        return;
    }
    if (k->number == RENEWAL) {
        wait_longer(k, RENEW_MIN_MS, LOOK_AT_LEASE_MS);
        return;
    }
    char expiry[sizeof k->detail];
    if (k->was_open && describe_expired_login(k->t, expiry, sizeof expiry)) {
        talk_end(k, -ERR_NOT_LOGGED_IN, expiry);
        return;
    }
    if (k->lost_ms == 0) {
        k->lost_ms = now_ms;
        report_path(k->t);
    } else if (now_ms - k->lost_ms > ACCESS_WAIT_MS && !is_patient(k)) {
        talk_end(k, -ERR_TIMEOUT, "the service was unreachable for five minutes");
        return;
    }
    wait_longer(k, AGAIN_MIN_MS, AGAIN_MAX_MS);
}

static void send_request(struct talk *k)
{
    struct tunnel *t = k->t;
    uint8_t signature[PKI_SIG_BYTES];
    struct buf ask;
    struct buf out;
    const struct access_ask what = {.cluster_id = t->cfg.device->cluster_id,
                                    .entry_node_id = t->cfg.node_id,
                                    .session_id = k->number == RENEWAL ? uuid_new() : t->session_id,
                                    .resource = blob_str(t->resource),
                                    .asked_at_ms = clock_wall_ms(),
                                    .ssh_key = t->cfg.ssh_key};
    struct access_request rq = {
        .verb = k->number == RENEWAL ? ACCESS_LEASE : ACCESS_OPEN,
        .stream = is_stream(k) ? k->number : 0,
        .resume = k->was_open,
        .path_notices = true,
        .ignores_settings = t->cfg.ignores_settings,
        .received = is_stream(k) ? k->duct.received : 0,
        .speaks = t->cfg.network ? DUCT_DATAGRAMS : DUCT_EXACT,
        .desk = t->cfg.desk && is_stream(k),
        .client_address = blob_str(t->cfg.client_address == NULL ? "" : t->cfg.client_address),
        .web_host = blob_str(t->web_host),
        .recorder = t->cfg.record == NULL ? RECORDER_NONE
                    : t->record_tried     ? RECORDER_TRIED
                                          : RECORDER_THERE,
        .recording_id = t->recording,
        .egress_node_id = k->was_open ? k->egress : t->cfg.egress};
    if (k->number == RENEWAL && k->reads_end) {
        /* `resume` keeps the node from requesting a lease. */
        rq.verb = ACCESS_OPEN;
        rq.look = rq.lease_only = rq.resume = true;
    }
    access_request_set_ssh_login(&rq, t->cfg.ssh_login);
    buf_init(&ask, ACCESS_ASK_MAX);
    buf_init(&out, FRAME_MAX);
    device_sign_ask(t->cfg.device, &what, &ask, signature, &rq);
    msg_encode(&access_request_desc, &rq, &out);
    (void)frame_pipe_send(&k->line->pipe, buf_blob(&out));
    buf_fini(&out);
    buf_fini(&ask);
}

/* What may be different in a moment, once it was open. */
static bool is_passing(const struct talk *k, int rc)
{
    return k->was_open && (err_retryable(rc) || rc == -ERR_NO_SERVICE) && rc != -ERR_CLOSED;
}

static struct talk *talk_new(struct tunnel *t, uint64_t number);

/* The lease ends then: a later end is asked for when half of the time is over, and at once by a session that begins
 * just before the end. */
static void on_lease(struct tunnel *t, int64_t expires_at_ms)
{
    int64_t now_ms = clock_wall_ms();
    bool first = t->renew_at_ms == 0;
    t->expires_at_ms = expires_at_ms > t->expires_at_ms ? expires_at_ms : t->expires_at_ms;
    t->renew_at_ms = now_ms + (t->expires_at_ms - now_ms) / 2;
    if (!first || t->cfg.once) {
        return;
    }
    struct talk *renewal = talk_new(t, RENEWAL);
    if (t->expires_at_ms - now_ms <= NEARLY_OVER_MS) {
        t->renew_at_ms = now_ms;
        dial(renewal);
    } else {
        (void)uv_timer_start(&renewal->again, on_again, RENEW_MIN_MS, 0);
    }
}

/* What is decided stands for half of the time that is left. Where nobody could decide, or the clocks are apart
 * (-ERR_EXPIRED), the question is still due, and asked again soon. */
static void on_renewed(struct talk *k, struct blob frame)
{
    struct access_answer m;
    char ends[64];
    int64_t ends_ms = 0;
    int rc = msg_decode(&access_answer_desc, MSG_LENIENT, frame, &m);
    rc = rc != 0 ? rc : err_from_wire(m.error);
    if (rc == 0 && k->reads_end) {
        ends_ms = m.expires_at_ms;
    } else if (rc == 0) {
        mp_find_str(m.doc, "expires_at", ends, sizeof ends);
        (void)clock_parse(ends, &ends_ms);
    }
    if (!err_retryable(rc) && rc != -ERR_NO_SERVICE && rc != -ERR_EXPIRED) {
        on_lease(k->t, ends_ms);
    }
}

/* The node will be asked again. */
static void begin_recording(struct talk *k, bool must)
{
    struct tunnel *t = k->t;
    struct errmsg em = ERRMSG_INIT;
    t->record_tried = true;
    t->recording = t->cfg.record(t->cfg.data, must, &em);
    if (must && uuid_is_nil(&t->recording)) {
        (void)errmsg_wrap(&em, 0, "session recording is required but cannot be started");
        talk_end(k, -ERR_RECORDED, em.text);
    } else {
        k->at_once = true;
    }
}

static void note_confirmation(struct tunnel *t, const struct access_answer *m)
{
    const int64_t check_ms = clock_wall_ms() + WINDOW_CHECK_MS;
    t->unconfirmed = blob_equal(m->reason, blob_str(ACCESS_REASON_UNCONFIRMED));
    if (m->error == 0) {
        t->reuse_until_ms = m->connect_until_ms < check_ms ? m->connect_until_ms : check_ms;
    } else if (t->unconfirmed) {
        t->reuse_until_ms = 1;
    }
}

static void report_unconfirmed(struct tunnel *t, const char *detail)
{
    if (t->cfg.unconfirmed != NULL && !t->reported_unconfirmed) {
        t->reported_unconfirmed = true;
        t->cfg.unconfirmed(t->cfg.data, detail);
    }
}

static void on_answer(struct talk *k, struct blob frame)
{
    struct access_answer m;
    struct tunnel *t = k->t;
    char detail[384];
    int rc = msg_decode(&access_answer_desc, MSG_LENIENT, frame, &m);
    if (rc == 0 && !k->was_open) {
        note_confirmation(t, &m);
    }
    if (rc == 0 && m.error != 0) {
        t->lease_id = m.lease_id;
        (void)snprintf(detail, sizeof detail, "%.*s", (int)m.detail.len,
                       (const char *)m.detail.data);
        rc = err_from_wire(m.error);
        refusal_complete_command(t->data_dir, t->cfg.ssh_login, detail, sizeof detail);
        if (is_stream(k) && refusal_is_unconfirmed(detail)) {
            report_unconfirmed(t, detail);
        }
        if (rc == -ERR_RECORDED && t->cfg.record != NULL && !t->record_tried) {
            begin_recording(k, strcmp(detail, "must") == 0);
        } else if (!is_passing(k, rc)) {
            talk_end(k, rc, detail);
        }
        return; /* the node closes the line */
    }
    if (rc != 0) {
        talk_end(k, rc,
                 "cannot decode the response from the local node: check that the node and this "
                 "command have the same version");
        return;
    }
    if (is_stream(k) && !t->cfg.network && blob_equal(m.protocol, blob_str("network"))) {
        (void)snprintf(detail, sizeof detail,
                       "%s is a subnet: run `rap connect %s` to make it reachable for all programs",
                       t->cfg.resource, t->cfg.resource);
        talk_end(k, -ERR_INVALID, detail);
        return;
    }
    bool first = !k->was_open;
    k->answered = k->was_open = true;
    k->woke = false;
    k->lost_ms = k->pause_ms = 0;
    k->egress = m.node_id;
    text_copy(t->leased_network, sizeof t->leased_network, m.network);
    text_copy(t->leased_network6, sizeof t->leased_network6, m.network6);
    text_copy(t->leased_dns.base, sizeof t->leased_dns.base, m.dns);
    text_copy(t->leased_dns.more, sizeof t->leased_dns.more, m.dns_more);
    t->lease_id = m.lease_id;
    if (t->cfg.at != NULL) {
        t->cfg.at(t->cfg.data, &m.node_id, m.egress_count);
    }
    if (first) {
        t->reported_unconfirmed = false;
        talk_observe_answer(k, m.detail);
    }
    if (t->reported_lost) {
        report_path(t);
    }
    if (m.expires_at_ms > t->expires_at_ms) {
        on_lease(t, m.expires_at_ms);
    }
    if (is_stream(k) && k->s.in == NULL && k->s.plug == NULL) {
        struct blob head = blob_of(NULL, 0);
        k->s.opened(k->s.data, &k->s, &head);
        duct_put(&k->duct, head);
        talk_offer_tls(k, &m);
        duct_attach(&k->duct, k->s.in, k->s.out);
    }
    if (t->cfg.network) {
        frame_pipe_set_bulk(&k->line->pipe);
    }
    if (OS_HAS_LOANS) {
        lending_begin(&k->lending, &k->duct, &k->line->pipe, m.doc);
    }
    k->duct.relink = m.doc.len > 0 && mp_find_bool(m.doc, DUCT_RELINK_KEY) ? on_relink : NULL;
    if (is_stream(k) && duct_link(&k->duct, m.received, m.speaks) != 0) {
        talk_end(k, -ERR_MALFORMED,
                 "protocol error: the peer acknowledged data that was never sent");
    } else if (k->number == HOLD && first && t->cfg.opened != NULL) {
        const uint8_t *slash = m.resource.len == 0 ? NULL
                                                   : memchr(m.resource.data, '/', m.resource.len);
        text_copy(t->organization, sizeof t->organization,
                  blob_of(m.resource.data, slash == NULL ? 0 : (size_t)(slash - m.resource.data)));
        text_copy(t->protocol, sizeof t->protocol, m.protocol);
        t->injects_credential = mp_find_bool(m.doc, "injects_credential");
        t->offers_tls = tunnel_tls_family(t, &m) != FAMILY_OTHER;
        mp_find_str(m.doc, "roles", t->roles, sizeof t->roles);
        t->needs_role = mp_find_bool(m.doc, "needs_role");
        buf_add(&t->web_settings, m.web_settings.data, m.web_settings.len);
        t->cfg.opened(t->cfg.data, 0, "", &t->lease_id);
    }
}

static void on_frame(void *data, struct blob frame)
{
    struct line *l = data;
    struct talk *k = l->talk;
    int rc;
    char why[DUCT_WHY_MAX];
    if (k->over) {
        return;
    }
    if (k->number == RENEWAL) {
        on_renewed(k, frame);
    } else if (!k->answered) {
        on_answer(k, frame);
    } else if (frame.len == 1 &&
               (frame.data[0] == ACCESS_PATH_LOST || frame.data[0] == ACCESS_PATH_RESTORED)) {
        k->lost_ms = frame.data[0] == ACCESS_PATH_LOST ? clock_mono_ms() : 0;
        report_path(k->t);
    } else if (is_stream(k)) {
        if (duct_is_bye(frame, &rc, why)) {
            announce_end(k->t, rc, "");
        }
        rc = OS_HAS_LOANS ? lending_receive(&k->lending, frame) : duct_frame(&k->duct, frame);
        if (rc != 0) {
            talk_end(k, -ERR_MALFORMED, "malformed frame");
        }
    } else if (duct_is_bye(frame, &rc, why)) {
        talk_end(k, rc, why);
    }
}

static void on_drained(void *data)
{
    struct line *l = data;
    if (is_stream(l->talk) && !l->talk->over) {
        duct_writable(&l->talk->duct);
    }
}

static void on_line_closed(void *data, int rc)
{
    struct line *l = data;
    struct talk *k = l->talk;
    (void)rc;
    k->line = NULL;
    k->answered = false;
    free(l);
    duct_unlink(&k->duct);
    if (OS_HAS_LOANS) {
        lending_end(&k->lending);
    }
    if (!k->over && is_stream(k)) {
        if (duct_said_all(&k->duct)) {
            talk_end(k, 0, ""); /* only the last word was not confirmed */
        }
    }
    /* The node closes the line after a stream has ended, which can be before the duct reports it. */
    if (!is_stream(k) || !(k->duct.last || k->duct.over)) {
        try_again(k);
    }
    talk_release(k);
}

/* The node of a person's own computer ends while nobody is connected, or may be killed: whoever needs it starts it. */
static bool wake_node(struct talk *k, int status)
{
    bool none = status == UV_ENOENT || status == UV_ECONNREFUSED;
    k->at_once = none && !k->woke && computer_wake(k->t->data_dir, NULL) == 0;
    k->woke = k->woke || k->at_once;
    return k->at_once;
}

/* Returns 0 or a libuv error. */
static int connect_line(const struct tunnel *t, uv_pipe_t *pipe)
{
    char path[ACCESS_SOCKET_MAX];
    if (t->cfg.connect == NULL) {
        access_socket_path(t->data_dir, path);
        return os_local_connect(pipe, path, BUSY_WAIT_MS);
    }
    const int fd = t->cfg.connect();
    return fd >= 0 ? uv_pipe_open(pipe, fd) : fd == -ERR_TIMEOUT ? UV_EAGAIN : UV_ECONNREFUSED;
}

static void on_dial(uv_timer_t *timer)
{
    static const struct frame_pipe_vtab vtab = {
        .frame = on_frame, .closed = on_line_closed, .drained = on_drained};
    struct talk *k = timer->data;
    struct line *l = xcalloc(1, sizeof *l);
    l->talk = k;
    k->line = l;
    k->handles++;
    CHECK(uv_pipe_init(k->t->cfg.loop, &l->pipe.pipe, 0) == 0);
    const int status = connect_line(k->t, &l->pipe.pipe);
    frame_pipe_start(&l->pipe, &vtab, l, FRAME_MAX);
    if (status == 0) {
        send_request(k);
        return;
    }
    if (status == UV_ENOENT && computer_is_logged_out(k->t->data_dir)) {
        talk_end(k, -ERR_NOT_LOGGED_IN, "you are logged out: run `rap login` to log in again");
    }
    /* UV_EAGAIN: many connect at once, and the node has not come to this one yet. */
    if (!k->over && !wake_node(k, status) && !k->was_open && k->number != RENEWAL &&
        status != UV_EAGAIN) {
        talk_end(k, status == UV_EACCES ? -ERR_DENIED : -ERR_UNREACHABLE,
                 status == UV_EACCES
                     ? "this user does not have permission to connect to the local node"
                 : OS_HAS_SYSTEMD
                     ? "no node is running on this host: start the node with `rap agent run`"
                     : "the background node is not running: run `rap doctor`");
    }
    frame_pipe_close(&l->pipe);
}

/* A failure ends the conversation, so the attempt must not run inside a call of the tunnel's owner. */
static void dial(struct talk *k)
{
    (void)uv_timer_start(&k->again, on_dial, 0, 0);
}

/* --- sessions and streams --- */

static struct talk *talk_new(struct tunnel *t, uint64_t number)
{
    struct talk *k = xcalloc(1, sizeof *k);
    *k = (struct talk){.t = t, .number = number, .handles = 1};
    CHECK(uv_timer_init(t->cfg.loop, &k->again) == 0);
    k->again.data = k;
    LIST_INSERT_HEAD(&t->talks, k, link);
    return k;
}

struct tunnel *tunnel_open(const struct tunnel_config *cfg)
{
    static _Thread_local struct duct_budget budget; /* of all tunnels on this loop */
    struct tunnel *t = xcalloc(1, sizeof *t);
    *t = (struct tunnel){.cfg = *cfg, .session_id = uuid_new(), .account.budget = &budget};
    (void)snprintf(t->resource, sizeof t->resource, "%s", cfg->resource);
    for (char *p = t->resource; *p != '\0'; p++) { /* every name is in lower case */
        *p = text_lower(*p);
    }
    (void)snprintf(t->data_dir, sizeof t->data_dir, "%s", cfg->data_dir);
    text_copy(t->web_host, sizeof t->web_host,
              blob_str(cfg->web_host == NULL ? "" : cfg->web_host));
    buf_init(&t->web_settings, WEB_SETTINGS_MAX);
    LIST_INIT(&t->talks);
    if (cfg->many) {
        dial(talk_new(t, HOLD));
    }
    return t;
}

void tunnel_add(struct tunnel *t, const struct tunnel_stream *s)
{
    struct talk *k = talk_new(t, ++t->next);
    k->s = *s;
    k->handles++;
    duct_init(&k->duct, &(struct duct_config){.loop = t->cfg.loop,
                                              .data = k,
                                              .send = on_duct_send,
                                              .offer = t->cfg.network ? on_subnet_data : NULL,
                                              .ended = on_duct_ended,
                                              .account = &t->account});
    talk_observe(k);
    if (s->plug != NULL) {
        duct_plug_in(&k->duct, s->plug);
    } else if (s->in != NULL) {
        duct_attach(&k->duct, s->in, s->out);
    }
    dial(k);
}

void tunnel_renew_lease(struct tunnel *t)
{
    struct talk *k;
    LIST_FOREACH(k, &t->talks, link)
    {
        if (k->number == RENEWAL && !k->over && k->line == NULL &&
            clock_wall_ms() < t->expires_at_ms) {
            (void)uv_timer_stop(&k->again);
            k->reads_end = false;
            dial(k);
        }
    }
}

void tunnel_close(struct tunnel *t)
{
    struct talk *k;
    struct talk *next;
    t->closing = true;
    for (k = LIST_FIRST(&t->talks); k != NULL; k = next) {
        next = LIST_NEXT(k, link);
        talk_end(k, -ERR_CANCELED, "");
    }
    maybe_free(t);
}
