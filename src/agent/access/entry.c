/* The entry node: people's clients on a socket for every user of this host.
 *
 *   NEW ──hello──────────────> answered
 *    │ ──login, whoami, local API──> ASKING ──> answered
 *    ├ ──a later end of the lease──> ASKING ──> answered
 *    └ ──open──> lease in our configuration? ──no──> ASKING ──> WAITING for the configuration that has it
 *                     │ yes                                        │
 *                     └──────────────> OPENING (entry_attempt.c) <─┘ ──> RELAYING frames both ways
 *
 * What a person may do is in the signatures of the device, never in this socket: whoever opens it is nobody. Only a
 * request in the name of the host itself, or to the local API, is for root and the user that runs this node. */
#include "agent/access/entry_impl.h"

#include "agent/access/hello.h"
#include "base/clock.h"
#include "base/os/local.h"
#include "base/log.h"
#include "base/text.h"
#include "fabric/datagram/datagram.h"
#include "stream/datagram_batch.h"
#include "stream/loan.h"
#include "wire/member_fault.h"
#include "wire/messages/ssh_login.h"

#define NEW_MS 10000
#define RECHECK_MS 1000 /* for an authority, before a refusal for a closed window stands */
#define DISMISSAL_WAIT_MS 2000 /* for the configuration that explains it */

static void client_free(struct client *c)
{
    struct access *a = c->a;
    LIST_REMOVE(c, entry_);
    buf_fini(&c->request);
    buf_fini(&c->held);
    entry_queue_close(c);
    free(c->leased_dns);
    free(c);
    a->counts.clients--;
    access_release(a);
}

static void drop_egress(struct client *c)
{
    if (OS_HAS_LOANS) {
        entry_loan_return(c);
    }
    entry_attempts_stop(c);
    if (c->stream != NULL && c->a->closing) { /* the client finds another way: its stream is kept */
        fabric_stream_reset(c->stream, -ERR_CANCELED);
    } else if (c->stream != NULL) {
        fabric_stream_close(c->stream);
    }
    c->stream = NULL;
    if (c->way != NULL) {
        struct way *w = c->way;
        c->way = NULL;
        c->a->cfg.serving->way_gone(w, 0);
    }
}

static void end(struct client *c)
{
    c->state = CL_ENDED;
    drop_egress(c);
    frame_pipe_close(&c->pipe);
}

/* Unlike after `end` alone, the serving node keeps the connection, and the client resumes it. */
static void interrupt(struct client *c)
{
    struct way *w = c->way;
    if (c->stream != NULL) {
        fabric_stream_reset(c->stream, -ERR_CANCELED);
    }
    c->stream = NULL;
    c->way = NULL;
    if (w != NULL) {
        c->a->cfg.serving->way_gone(w, -ERR_CANCELED);
    }
    end(c);
}

static void answer(struct client *c, const struct access_answer *m)
{
    struct buf out;
    buf_init(&out, RPC_FRAME_MAX);
    msg_encode(&access_answer_desc, m, &out);
    (void)frame_pipe_send(&c->pipe, buf_blob(&out));
    buf_fini(&out);
}

static void refuse(struct client *c, int rc, const char *detail)
{
    answer(c, &(struct access_answer){.error = (uint64_t)-rc,
                                      .detail = blob_str(detail[0] == '\0' ? err_text(rc) : detail),
                                      .lease_id = c->lease_id,
                                      .resource = blob_str(c->resource)});
    end(c);
}

/* --- at the egress node --- */

static bool ask_anew(struct client *c);

static int send_first_answer(struct client *c, struct blob frame)
{
    AUTO_BUF(named, 2 * (size_t)RPC_FRAME_MAX);
    entry_put_first_answer(c, frame, &named);
    return frame_pipe_send(&c->pipe, buf_blob(&named));
}

void entry_opened(struct client *c, const struct access_answer *answer, struct blob frame)
{
    c->state = CL_RELAYING;
    c->may_move = !c->network && !c->connection;
    entry_network_answered(c, answer);
    if (send_first_answer(c, frame) != 0 &&
        c->way == NULL) { /* a way is still in use by the caller */
        end(c);
    }
}

static bool take_fault_notice(const struct client *c, struct blob frame)
{
    if (member_fault_of_notice(frame) == MEMBER_FAULT_NONE) {
        return false;
    }
    entry_member_note(c, &c->egress, MEMBER_FAILED);
    return true;
}

static void on_stream_frame(struct fabric_stream *s, void *data, struct blob frame)
{
    struct client *c = data;
    if (s != c->stream) {
        entry_attempt_answered(c, s, frame);
        return;
    }
    if (take_fault_notice(c, frame) || entry_hold_take_dismissal(c, frame) ||
        (OS_HAS_LOANS && entry_loan_peer_frame(c, frame))) {
        return;
    }
    if (entry_queue_add(c, frame) != 0) {
        end(c);
    }
}

static void on_stream_closed(struct fabric_stream *s, void *data, int rc)
{
    struct client *c = data;
    if (s != c->stream) {
        entry_attempt_closed(c, s, rc);
        return;
    }
    c->stream = NULL;
    if (c->state != CL_ENDED && c->dismissed_ms == 0) {
        end(c); /* the client sees a way that ended, and looks for another one */
    }
}

static void on_stream_drained(struct fabric_stream *s, void *data)
{
    struct client *c = data;
    if (s != c->stream) {
        return;
    }
    if (OS_HAS_LOANS && c->loan != NULL) {
        loan_writable(c->loan);
    } else if (c->held.len > 0 && fabric_stream_send(s, buf_blob(&c->held)) == 0) {
        buf_clear(&c->held);
        frame_pipe_pause(&c->pipe, false);
    }
}

const struct fabric_stream_vtab entry_stream_vtab = {
    .frame = on_stream_frame, .closed = on_stream_closed, .drained = on_stream_drained};

static int link_send(void *data, struct blob frame)
{
    struct client *c = data;
    if (c->attempts != NULL) {
        entry_attempt_answered(c, NULL, frame);
        return 0;
    }
    if (take_fault_notice(c, frame) || entry_hold_take_dismissal(c, frame)) {
        return 0;
    }
    return frame_pipe_send(&c->pipe, frame);
}

static void link_close(void *data)
{
    struct client *c = data;
    c->way = NULL;
    if (c->attempts != NULL) {
        entry_attempt_closed(c, NULL, 0);
    } else if (c->state != CL_ENDED && c->dismissed_ms == 0) {
        end(c);
    }
}

struct access_link entry_local_link(struct client *c)
{
    return (struct access_link){.data = c, .send = link_send, .close = link_close};
}

/* Refuses c if it exceeds a quota of this host. */
static bool admit(struct client *c)
{
    struct errmsg em = ERRMSG_INIT;
    const int rc = entry_check_host_quota(c, &em);
    if (rc != 0) {
        refuse(c, rc, em.text);
    }
    return rc == 0;
}

static void open_with(struct client *c, const struct config_lease *l)
{
    struct access_request rq;
    struct buf out;
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &rq) == 0);
    (void)snprintf(c->resource, sizeof c->resource, "%.*s%s%.*s", (int)l->organization_id.len,
                   (const char *)l->organization_id.data, l->organization_id.len > 0 ? "/" : "",
                   (int)l->resource_name.len, (const char *)l->resource_name.data);
    if (rq.lease_only) {
        answer(c, &(struct access_answer){.resource = blob_str(c->resource),
                                          .expires_at_ms = l->expires_at_ms});
        end(c);
        return;
    }
    struct errmsg em = ERRMSG_INIT;
    if (lease_check_recording(c->a, l, &rq, c->uid, &em) != 0) {
        refuse(c, -ERR_RECORDED, em.text);
        return;
    }
    c->lease_id = rq.lease_id = l->lease_id;
    text_copy(c->login, sizeof c->login, l->login);
    entry_queue_open(c);
    rq.egress_count = l->egress.count;
    rq.may_recheck = !c->asked;
    rq.config_version = c->config_version;
    buf_init(&out, ACCESS_FRAME_MAX);
    msg_encode(&access_request_desc, &rq, &out);
    buf_fini(&c->request);
    c->request = out;
    entry_network_use_lease(c, l);
    c->ignores_settings = rq.ignores_settings;
    c->needs_recording = l->ssh_record == RECORD_MUST && uuid_is_nil(&rq.recording_id) && !rq.look;
    c->needs_features = l->features != 0 || c->needs_recording;
    c->is_pooled = l->egress.count > 1 && !c->network;
    c->state = CL_OPENING;
    entry_attempts_start(c, l);
}

/* --- the lease --- */

static int find_lease(const struct client *c, struct config_lease *ret)
{
    struct access_request rq;
    struct access_ask ask;
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &rq) == 0);
    int rc = msg_decode(&access_ask_desc, MSG_LENIENT, rq.ask, &ask);
    return rc != 0 ? rc
                   : lease_find(c->a->cfg.config(c->a->cfg.data),
                                &(struct lease_wanted){.device_key = rq.device_key,
                                                       .resource = ask.resource},
                                clock_wall_ms(), ret);
}

void entry_not_opened(struct client *c, const struct open_failure *failure)
{
    struct config_lease l;
    struct errmsg em = ERRMSG_INIT;
    c->rechecks = failure->is_unconfirmed;
    if (c->rechecks) {
        c->until_ms = clock_mono_ms() + RECHECK_MS;
    }
    if ((failure->rc == -ERR_LEASE_ENDED || c->rechecks) && ask_anew(c)) {
        return;
    }
    if (failure->refusal.len > 0) {
        (void)send_first_answer(c, failure->refusal); /* The connection ends either way. */
        end(c);
    } else if (failure->is_closed) {
        end(c); /* the client asks again */
    } else if (find_lease(c, &l) == 0) {
        const int rc = entry_members_explain(c, &l, failure->forbidden, &em);
        refuse(c, rc, em.text);
    } else if (!ask_anew(c)) {
        refuse(c, -ERR_LEASE_ENDED, "the lease was revoked or has expired");
    }
}

static void on_lease(struct client *c, const struct access_answer *m)
{
    char status[16];
    char text[UUID_TEXT_MAX];
    mp_find_str(m->doc, "status", status, sizeof status);
    mp_find_str(m->doc, "id", text, sizeof text);
    (void)uuid_parse(text, &c->lease_id);
    if (strcmp(status, "pending") == 0) {
        char detail[160];
        (void)snprintf(
            detail, sizeof detail,
            "the access request needs approval: ask an approver to run `rap access approve %s`",
            text);
        refuse(c, -ERR_APPROVAL, detail);
        return;
    }
    c->config_version = (uint64_t)mp_find_int(m->doc, "config_version");
    c->state = CL_WAITING;
    c->until_ms = clock_mono_ms() + LEASE_WAIT_MS;
    entry_recheck(c->a);
}

/* Without an authority's answer, the serving node decides by the configuration that it has. */
static bool skip_recheck(struct client *c)
{
    struct config_lease l;
    const bool has_lease = c->rechecks && find_lease(c, &l) == 0;
    if (has_lease) {
        open_with(c, &l);
    }
    return has_lease;
}

/* Silence is silence, whether a way to them is still being tried or there is none. */
static void refuse_unasked(struct client *c, int rc)
{
    if (!skip_recheck(c)) {
        refuse(c, rc == -ERR_TIMEOUT ? -ERR_UNREACHABLE : rc, entry_authority_error(c->a, rc));
    }
}

static void on_answer(void *data, int rc, struct blob body)
{
    struct client *c = data;
    struct access_answer m;
    c->asking = false;
    if (c->gone) {
        client_free(c);
        return;
    }
    if (c->state != CL_ASKING) { /* the answer is too late */
        return;
    }
    bool lease = c->request.len > 0;
    int bad = rc != 0 ? rc : msg_decode(&access_answer_desc, MSG_LENIENT, body, &m);
    if (bad != 0) {
        refuse_unasked(c, bad);
    } else if (m.error == 0 && lease) {
        on_lease(c, &m);
    } else if (!err_retryable(err_from_wire(m.error)) || !skip_recheck(c)) {
        (void)frame_pipe_send(&c->pipe, body);
        end(c);
    }
}

/* The authorities take only so much from one host: nobody uses up what the others who work here have. */
static bool may_ask(struct client *c)
{
    static const struct budget_rate rate = {.burst = 600, .per_minute = 600};
    return budget_take(&c->a->users, blob_of(&c->uid, sizeof c->uid), &rate, clock_mono_ms());
}

static void ask(struct client *c, struct blob request)
{
    if (!may_ask(c)) {
        if (!skip_recheck(c)) {
            refuse(c, -ERR_BUSY, "too many access requests from this host: try again in a minute");
        }
        return;
    }
    c->state = CL_ASKING;
    c->asking = true;
    int rc = c->a->cfg.ask(c->a->cfg.data, request, on_answer, c);
    if (rc != 0) {
        c->asking = false;
        refuse_unasked(c, rc);
    }
}

/* --- requests --- */

static void get_lease(struct client *c, struct access_request *rq)
{
    struct buf body;
    c->asked = true;
    rq->verb = ACCESS_LEASE;
    buf_init(&body, ACCESS_FRAME_MAX);
    msg_encode(&access_request_desc, rq, &body);
    ask(c, buf_blob(&body));
    buf_fini(&body);
}

/* The lease that this host knew of was over: it slept, or heard of nothing. What was open before is not begun anew. */
static bool ask_anew(struct client *c)
{
    struct access_request rq;
    CHECK(msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&c->request), &rq) == 0);
    if (c->asked || rq.resume) {
        return false;
    }
    if (c->way != NULL) {
        drop_egress(c);
    }
    get_lease(c, &rq);
    return true;
}

/* What somebody asks for from here; renew: only a later end of the lease. */
static void on_ask(struct client *c, const struct access_request *given, bool renew)
{
    struct access_request own = *given; /* may be signed below */
    struct access_request *rq = &own;
    struct config_lease l;
    struct errmsg em = ERRMSG_INIT;
    uint8_t key[PKI_KEY_BYTES];
    uint8_t signature[PKI_SIG_BYTES];
    int rc = entry_check_ask(c, rq, key, signature, &em);
    if (rc != 0) {
        refuse(c, rc, em.text);
        return;
    }
    if (renew) {
        get_lease(c, rq);
        return;
    }
    c->connection = rq->stream != 0;
    if (c->connection && !admit(c)) {
        return;
    }
    buf_init(&c->request, ACCESS_FRAME_MAX);
    msg_encode(&access_request_desc, rq, &c->request);
    rc = find_lease(c, &l);
    if (rc == 0) {
        open_with(c, &l);
    } else if (rq->resume) {
        refuse(c, -ERR_LEASE_ENDED, "the lease was revoked or has expired");
    } else {
        get_lease(c, rq);
    }
}

static void on_hello(struct client *c, bool paths)
{
    const struct member *m = c->a->cfg.member;
    struct buf doc;
    if (paths) {
        entry_paths_document(c, &doc);
    } else {
        hello_document(&c->a->cfg, &doc);
    }
    answer(c, &(struct access_answer){
                  .cluster_id = m->cluster_id, .node_id = m->node_id, .doc = buf_blob(&doc)});
    buf_fini(&doc);
    end(c);
}

/* Any local user may ask about a key, because the answer helps only the holder of that key. A request without a key is for a
 * restricted key. Only root can verify such a key, so only root gets an answer. */
static void on_ssh_keys(struct client *c, const struct access_request *rq)
{
    AUTO_BUF(frame, ACCESS_ANSWER_MAX);
    c->a->cfg.serving->ssh_server_answer(c->a, rq, c->uid, &frame);
    (void)frame_pipe_send(&c->pipe, buf_blob(&frame)); /* The connection ends either way. */
    end(c);
}

static void on_local_api(struct client *c, struct blob call)
{
    if (!entry_speaks_for_host(c)) {
        refuse(c, -ERR_DENIED, "only the user who runs this node may call its API");
        return;
    }
    c->state = CL_ASKING;
    c->asking = true;
    c->a->cfg.local_api(c->a->cfg.data, call, on_answer, c);
}

static void on_request(struct client *c, struct blob frame)
{
    const struct access_serving *serving = c->confined ? NULL : c->a->cfg.serving;
    struct access_request rq;
    if (msg_decode(&access_request_desc, MSG_LENIENT, frame, &rq) != 0) {
        refuse(c, -ERR_MALFORMED, "");
        return;
    }
    rq.lease_id = UUID_NIL;
    switch (rq.verb) {
        case ACCESS_CONFINE:
            c->confined = true;
            return;
        case ACCESS_HELLO:
            on_hello(c, rq.look);
            return;
        case ACCESS_LOGIN:
        case ACCESS_LOGOUT:
        case ACCESS_CALL:
        case ACCESS_WHOAMI:
            ask(c, frame);
            return;
        case ACCESS_OPEN:
        case ACCESS_LEASE:
            on_ask(c, &rq, rq.verb == ACCESS_LEASE);
            return;
        case ACCESS_LOCAL_API:
            if (c->a->cfg.local_api == NULL) {
                break;
            }
            on_local_api(c, rq.call);
            return;
        case ACCESS_SSH_KEYS:
            if (serving == NULL) {
                break;
            }
            on_ssh_keys(c, &rq);
            return;
        case ACCESS_RECORD:
            if (serving == NULL) {
                break;
            }
            c->state = CL_ENDED; /* the channel takes over the pipe */
            serving->ssh_channel_open(c->a, &rq, &c->pipe, &c->channel);
            return;
        default:
            break;
    }
    refuse(c, -ERR_UNSUPPORTED, "the local node does not support this request type");
}

static void on_frame(void *data, struct blob frame)
{
    struct client *c = data;
    if (c->state == CL_NEW) {
        on_request(c, frame);
    } else if (c->channel != NULL) {
        c->a->cfg.serving->ssh_channel_frame(c->channel, frame);
    } else if (c->state == CL_RELAYING && frame.len == 1 && frame.data[0] == DUCT_RELINK) {
        interrupt(c);
    } else if (c->state == CL_RELAYING && c->way != NULL) {
        c->a->cfg.serving->way_frame(c->way, frame);
    } else if (c->state == CL_RELAYING && c->stream != NULL && datagram_is_batch(frame)) {
        fabric_stream_send_datagrams(c->stream, frame);
    } else if (c->state == CL_RELAYING && c->stream != NULL) {
        if (!(OS_HAS_LOANS && entry_loan_client_frame(c, frame)) &&
            fabric_stream_send(c->stream, frame) == -ERR_BUSY) {
            buf_add(&c->held, frame.data, frame.len);
            frame_pipe_pause(&c->pipe, true);
        }
    } else if (c->state != CL_ENDED) {
        refuse(c, -ERR_MALFORMED,
               "protocol error: the client sent data before the node answered its request");
    }
}

static void on_drained(void *data)
{
    struct client *c = data;
    if (c->way != NULL) {
        c->a->cfg.serving->way_drained(c->way);
    }
}

static void on_closed(void *data, int rc)
{
    struct client *c = data;
    (void)rc;
    c->state = CL_ENDED;
    drop_egress(c);
    if (c->channel != NULL) {
        c->a->cfg.serving->ssh_channel_closed(c->channel);
    }
    c->gone = true;
    if (!c->asking) {
        client_free(c);
    }
}

/* --- the socket --- */

void entry_accept(uv_stream_t *listener, int status)
{
    static const struct frame_pipe_vtab vtab = {
        .frame = on_frame, .closed = on_closed, .drained = on_drained};
    struct access *a = listener->data;
    if (status != 0 || a->closing) {
        return;
    }
    struct client *c = xcalloc(1, sizeof *c);
    *c = (struct client){.a = a, .until_ms = clock_mono_ms() + NEW_MS};
    buf_init(&c->held, ACCESS_FRAME_MAX);
    LIST_INSERT_HEAD(&a->clients, c, entry_);
    access_hold(a);
    a->counts.clients++;
    a->counts.came++;
    CHECK(uv_pipe_init(a->cfg.loop, &c->pipe.pipe, 0) == 0);
    int rv = uv_accept(listener, (uv_stream_t *)&c->pipe.pipe);
    frame_pipe_start(&c->pipe, &vtab, c, ACCESS_FRAME_MAX);
    c->uid = frame_pipe_user(&c->pipe);
    if (OS_HAS_LOANS && entry_loan_trusts(c)) {
        frame_pipe_accept_descriptors(&c->pipe);
    }
    if (rv != 0 || os_local_peer_is_remote(&c->pipe.pipe)) {
        end(c);
    } else {
        (void)admit(c); /* a refused client has its answer */
    }
}

static void end_without_lease(struct client *c)
{
    uint8_t bye[DUCT_BYE_MAX];
    size_t len = duct_put_bye(-ERR_LEASE_ENDED, "the lease was revoked or has expired", bye);
    if (OS_HAS_LOANS) {
        entry_loan_return(c);
    }
    (void)frame_pipe_send_always(&c->pipe, blob_of(bye, len));
    end(c);
}

void entry_recheck(struct access *a)
{
    int64_t now_ms = clock_wall_ms();
    leases_refresh(&a->leases, a->cfg.config(a->cfg.data));
    struct client *c;
    struct client *next;
    for (c = LIST_FIRST(&a->clients); c != NULL; c = next) {
        struct config_lease l;
        const struct lease_line *line;
        next = LIST_NEXT(c, entry_);
        entry_network_recheck(c);
        if (c->state == CL_WAITING && find_lease(c, &l) == 0) {
            open_with(c, &l);
        } else if (c->state == CL_OPENING && find_lease(c, &l) != 0) {
            (void)ask_anew(c);
        } else if (c->state == CL_RELAYING &&
                   lease_look(&a->leases, &c->lease_id, now_ms, &line) != 0) {
            end_without_lease(c);
        }
    }
}

void entry_tick(struct access *a, uint64_t now_ms)
{
    struct client *c;
    struct client *next;
    member_history_prune(&a->member_history, now_ms);
    for (c = LIST_FIRST(&a->clients); c != NULL; c = next) {
        next = LIST_NEXT(c, entry_);
        if (OS_HAS_LOANS) {
            entry_loan_tick(c);
        }
        entry_queue_charge(c);
        if (entry_network_must_reopen(c) || entry_queue_must_reopen(c) || entry_hold_must_move(c)) {
            interrupt(c);
        } else if (c->state == CL_RELAYING && c->dismissed_ms != 0 &&
                   now_ms > c->dismissed_ms + DISMISSAL_WAIT_MS) {
            end_without_lease(c);
        }
        entry_notify_path(c);
        entry_attempts_tick(c, now_ms);
        if (now_ms < c->until_ms) {
            continue;
        }
        if (c->state == CL_NEW) {
            refuse(c, -ERR_TIMEOUT, "the local node timed out waiting for the client's request");
        } else if (c->state == CL_ASKING && c->rechecks) {
            refuse_unasked(c, -ERR_TIMEOUT);
        } else if (c->state == CL_WAITING) {
            refuse(c, -ERR_TIMEOUT,
                   "the lease was issued, but this node has not received the configuration that "
                   "contains it: run `rap doctor` to find the cause");
        } else if (c->state == CL_OPENING) {
            refuse(c, -ERR_UNREACHABLE,
                   "the serving node did not respond: run `rap doctor` to check connectivity");
        }
    }
}

void entry_close(struct access *a)
{
    struct client *c;
    struct client *next;
    for (c = LIST_FIRST(&a->clients); c != NULL; c = next) {
        next = LIST_NEXT(c, entry_);
        end(c);
    }
}
