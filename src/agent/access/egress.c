/* The egress node: dials targets for leases that its own configuration lists, and keeps a stream while the way to its
 * client is gone.
 *
 *   way_open ── lease here? ── no: waits for the configuration, LEASE_WAIT_MS at most
 *                 │ yes
 *                 ├── stream 0: holds the session open, for a client with many streams
 *                 ├── resume: the stream is there, its way is this one from now on
 *                 └── a new stream: look up, check, dial (dial.c) ── answer ── duct
 *
 * A session ends with its last stream, unless it is held; a stream without a way ends after ACCESS_WAIT_MS; all end when the
 * lease does. */
#include "agent/access/egress_impl.h"
#include "agent/access/database_connection.h"
#include "agent/access/session_recording.h"
#include "agent/access/ssh_audit.h"

#include "agent/desktop/launch.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text.h"
#include "stream/duct_data.h"
#include "wire/messages/ssh_login.h"
#include "wire/messages/recording_gap.h"

/* --- answers --- */

static void answer(struct way *w, const struct access_answer *m)
{
    AUTO_BUF(out, ACCESS_FRAME_MAX);
    msg_encode(&access_answer_desc, m, &out);
    (void)w->link.send(w->link.data, buf_blob(&out));
}

static void way_free(struct way *w)
{
    struct access *a = w->a;
    if (w->wait_until_ms != 0) {
        LIST_REMOVE(w, entry_);
    }
    buf_fini(&w->request);
    free(w);
    access_release(a);
}

/* Ours to end. */
static void way_close(struct way *w)
{
    w->link.close(w->link.data);
    way_free(w);
}

static void refuse(struct way *w, int rc, const char *detail)
{
    answer(w, &(struct access_answer){
                  .error = (uint64_t)-rc,
                  .member_fault = rc == -ERR_CANCELED ? MEMBER_FAULT_UNABLE : w->fault,
                  .reason = blob_str(w->is_unconfirmed ? ACCESS_REASON_UNCONFIRMED : ""),
                  .detail = blob_str(detail[0] == '\0' ? err_text(rc) : detail)});
    way_close(w);
}

/* --- sessions --- */

struct session *egress_session_new(struct access *a, const struct session_is *is)
{
    struct session *s = xcalloc(1, sizeof *s);
    *s = (struct session){.a = a,
                          .id = is->id,
                          .asked = is->asked,
                          .recording = is->recording,
                          .entry = is->entry,
                          .lease_id = is->lease_id,
                          .resource_id = is->resource_id,
                          .opened_at_ms = is->opened_at_ms};
    memcpy(s->device_key, is->device_key.data, sizeof s->device_key);
    text_copy(s->resource_name, sizeof s->resource_name, is->resource_name);
    s->person = person_join(a, is->login);
    text_copy(s->organization, sizeof s->organization, is->organization);
    LIST_INIT(&s->streams);
    LIST_INSERT_HEAD(&a->sessions, s, entry_);
    a->counts.sessions++;
    return s;
}

/* Its first stream is connected, or it is held. */
static void session_opened(struct session *s)
{
    struct session_report r;
    if (!s->reported) {
        s->reported = true;
        s->a->counts.opened++;
        egress_session_report(s, SESSION_OPENED, &r);
        report_session(s->a, &r);
        if (s->recording_missed) {
            report_recording_gap(s, RECORDING_GAP_NOT_STARTED);
        }
    }
}

static void set_reason(struct session *s, const char *reason)
{
    if (s->reason[0] == '\0') {
        (void)snprintf(s->reason, sizeof s->reason, "%s", reason);
    }
}

/* With its last stream, unless somebody holds it. */
void egress_session_look(struct session *s)
{
    struct session_report r;
    if (ssh_audit_lingers(s) || !LIST_EMPTY(&s->streams) || s->held || s->cancellations > 0 ||
        session_recording_lingers(s)) {
        return;
    }
    session_recording_close(s);
    if (s->reported && !s->left) {
        set_reason(s, "done");
        egress_session_report(s, SESSION_CLOSED, &r);
        r.reason = blob_str(egress_end_reason(s));
        r.closed_at_ms = clock_wall_ms();
        r.closed_at_ms = r.closed_at_ms < r.opened_at_ms ? r.opened_at_ms : r.closed_at_ms;
        report_session(s->a, &r);
    }
    LIST_REMOVE(s, entry_);
    person_leave(s->person);
    s->a->counts.sessions--;
    buf_fini(&s->ssh_request);
    free(s->summary);
    free(s);
}

void egress_stream_end(struct stream *st, int rc, const char *why)
{
    struct way *w = st->way;
    if (st->left) { /* the client hears nothing, and looks for another way */
        duct_unlink(&st->duct);
    }
    if (egress_is_opening(st) && w != NULL) { /* its client waits for an answer */
        st->way = NULL;
        w->stream = NULL;
        refuse(w, rc, why);
    }
    egress_abandon_tentative(st);
    egress_dial_cancel(st);
    egress_sign_in_cancel(st);
    duct_end(&st->duct, rc, why);
}

/* Everything of it ends; what is closed later ends the session. */
void egress_session_end(struct session *s, int rc, const char *reason, const char *why)
{
    struct stream *st;
    struct stream *next;
    set_reason(s, reason);
    if (s->hold != NULL) {
        struct way *w = s->hold;
        uint8_t bye[DUCT_BYE_MAX];
        s->hold = NULL;
        if (!s->left) {
            (void)w->link.send(w->link.data, blob_of(bye, duct_put_bye(rc, why, bye)));
        }
        way_close(w);
    }
    s->held = false;
    bool none = LIST_EMPTY(&s->streams);
    for (st = LIST_FIRST(&s->streams); st != NULL; st = next) {
        next = LIST_NEXT(st, entry_);
        egress_stream_end(st, rc, why);
    }
    if (none) {
        egress_session_look(s);
    }
}

/* A client names its session, for its later streams; the same name under another lease is another session.
 * A session has one recording, and the user chooses the name, so a request with another recording, or with none, does not join a
 * session either. A client that resumes may have begun its recording later than the session. */
static struct session *find_session(const struct access *a, const struct uuid *asked,
                                    const struct uuid *entry, const struct uuid *lease_id,
                                    const struct access_request *rq)
{
    const struct uuid recording = ssh_recording_of_entry(a, entry, rq);
    struct session *s, *other = NULL;
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        if (uuid_equal(&s->asked, asked) && uuid_equal(&s->entry, entry) &&
            uuid_equal(&s->lease_id, lease_id)) {
            if (uuid_equal(&s->recording, &recording)) {
                return s;
            }
            other = s;
        }
    }
    return rq->resume ? other : NULL;
}

/* --- streams --- */

static int on_send(void *data, struct blob frame)
{
    struct stream *st = data;
    return st->way == NULL ? -ERR_CLOSED : st->way->link.send(st->way->link.data, frame);
}

static int on_offer(void *data, struct blob head, struct blob body)
{
    struct stream *st = data;
    const struct access_link *link = st->way == NULL ? NULL : &st->way->link;
    /* A subnet's packets cannot be held back at their source, so the link queues them. */
    return link == NULL || link->offer == NULL
               ? duct_send_joined(&st->duct, head, body)
               : link->offer(link->data, head, body, !st->duct.plugged);
}

/* The stream then waits for its client to resume it. */
static void drop_way(void *data)
{
    struct stream *st = data;
    struct way *w = st->way;
    if (w != NULL) {
        st->way = NULL;
        st->lost_ms = clock_mono_ms();
        duct_unlink(&st->duct);
        way_close(w);
    }
}

static void on_ended(void *data, int rc, const char *why)
{
    struct stream *st = data;
    struct session *s = st->session;
    struct access *a = s->a;
    egress_count_bytes(st, &s->bytes_in, &s->bytes_out);
    if (rc != 0 && why[0] != '\0') {
        set_reason(s, rc == -ERR_LEASE_ENDED ? "lease_ended" : "broken");
    }
    egress_dial_cancel(st); /* the client ended it, or said what it must not */
    egress_sign_in_cancel(st);
    if (st->way != NULL) {
        way_close(st->way);
    }
    LIST_REMOVE(st, entry_);
    ssh_audit_end(st);
    database_connection_end(st, rc);
    stream_transcript_close(st);
    free(st->rights.accounts);
    free(st->tcp);
    free(st);
    s->streams_now--;
    s->person->streams--;
    a->counts.streams--;
    egress_session_look(s);
    access_release(a);
}

static struct stream *find_stream(const struct session *s, uint64_t number)
{
    struct stream *st;
    LIST_FOREACH(st, &s->streams, entry_)
    {
        if (st->number == number) {
            return st;
        }
    }
    return NULL;
}

static void put_open_answer(struct way *w, const struct session *s, uint64_t received,
                            struct blob protocol, struct blob doc)
{
    const char *obstacle = w->stream == NULL ? "" : ssh_obstacle_name(w->stream->ssh_obstacle);
    const struct blob injected = doc.len > 0 ? protocol : egress_injected_protocol(w->stream);
    answer(w, &(struct access_answer){.detail = blob_str(obstacle),
                                      .received = received,
                                      .egress_count = w->egress_count,
                                      .expires_at_ms = s->expires_at_ms,
                                      .connect_until_ms = w->window_end_ms,
                                      .cluster_id = s->a->cfg.member->cluster_id,
                                      .node_id = s->a->node_id,
                                      .lease_id = s->lease_id,
                                      .speaks = w->speaks,
                                      .recorded = true,
                                      .hold_may_move = true,
                                      .injected_protocol = injected,
                                      .doc = doc,
                                      .protocol = protocol});
}

/* dial.c: the target answered, or it did not. */
void egress_dialled(struct stream *st, int rc, const char *detail)
{
    struct errmsg em = ERRMSG_INIT;
    if (rc == 0 && st->is_target_check) {
        egress_pass_target_check(st);
    } else if (st->signing != NULL) {
        egress_sign_in(st, rc, detail);
    } else if (rc == 0 && st->desk[0] != '\0') {
        rc = egress_desk(st, blob_of(NULL, 0), &em);
        egress_opened(st, rc, em.text);
    } else {
        egress_opened(st, rc, detail);
    }
}

static void report_stream(struct stream *st)
{
    struct session *s = st->session;
    st->is_tentative = false;
    if (!st->outcome_follows) {
        egress_audit_success(s);
    }
    if (st->signing == NULL && !s->network) {
        egress_note_outcome(st, MEMBER_FAULT_NONE, NULL);
    }
    session_opened(s);
    ssh_server_connected(st);
    s->streams_total++;
}

void egress_opened(struct stream *st, int rc, const char *detail)
{
    struct session *s = st->session;
    struct way *w = st->way;
    if (rc != 0 && !st->outcome_follows) {
        egress_audit_refusal(s, err_slug(rc));
    }
    if (rc != 0) {
        s->a->counts.refused++;
        st->way = NULL;
        if (w != NULL) {
            w->stream = NULL;
            w->fault = st->fault;
            refuse(w, rc, detail);
        }
        egress_sign_in_cancel(st);
        duct_end(&st->duct, rc, "");
        return;
    }
    st->is_answered = true;
    st->is_tentative = egress_awaits_choice(st);
    if (!st->is_tentative) {
        report_stream(st);
    }
    if (w != NULL) {
        put_open_answer(w, s, 0, s->network ? blob_str("network") : blob_str(""), blob_str(""));
    }
    if (st->plug != NULL) {
        duct_plug_in(&st->duct, st->plug);
        st->plug = NULL;
    } else if (st->signing == NULL) {
        duct_attach(&st->duct, (uv_stream_t *)st->tcp, (uv_stream_t *)st->tcp);
    }
    /* A client must not receive the target's data in a session that the audit log lacks. */
    if (w != NULL && (!st->is_tentative || st->signing != NULL)) {
        (void)duct_link(&st->duct, 0, w->speaks);
    }
}

struct stream *egress_stream_new(struct session *s, uint64_t number)
{
    struct access *a = s->a;
    struct stream *st = xcalloc(1, sizeof *st);
    *st = (struct stream){.session = s, .number = number, .connected_at_ms = clock_wall_ms()};
    duct_init(&st->duct, &(struct duct_config){.loop = a->cfg.loop,
                                               .data = st,
                                               .send = on_send,
                                               .offer = on_offer,
                                               .ended = on_ended,
                                               .account = &s->person->account});
    st->duct.relink = drop_way;
    LIST_INSERT_HEAD(&s->streams, st, entry_);
    s->streams_now++;
    s->person->streams++;
    a->counts.streams++;
    access_hold(a);
    return st;
}

static void open_stream(struct way *w, struct session *s, const struct access_request *rq,
                        const struct config_lease *l)
{
    struct stream *st = egress_stream_new(s, rq->stream);
    struct errmsg em = ERRMSG_INIT;
    st->way = w;
    st->clipboard_shut = l->clipboard_shut;
    st->has_alternative = rq->has_alternative;
    st->is_target_check = rq->look;
    st->is_mysql = protocol_family(l->protocol) == FAMILY_MYSQL;
    w->stream = st;
    if (rq->desk) {
        text_copy(st->desk, sizeof st->desk, l->protocol);
    }
    text_copy(st->ssh_login, sizeof st->ssh_login, access_request_ssh_login(rq));
    const int rc = rq->desk && !launch_knows(l->protocol)
                       ? errmsg_set(&em, -ERR_UNSUPPORTED, "%s is not a desktop protocol", st->desk)
                       : egress_check_recording_space(st, l, &em);
    if (rc != 0) {
        egress_opened(st, rc, em.text);
        return;
    }
    egress_signing_new(st, l, rq->web_host);
    egress_dial(st, l);
}

/* A stream that lost its way has another one. */
static void resume_stream(struct way *w, struct session *s, const struct access_request *rq)
{
    struct stream *st = s == NULL ? NULL : find_stream(s, rq->stream);
    if (st == NULL) {
        refuse(w, -ERR_CLOSED, "cannot resume the connection: it is already closed; connect again");
        return;
    }
    drop_way(st); /* its client may have given the old one up before we did */
    st->way = w;
    w->stream = st;
    st->lost_ms = 0;
    if (egress_is_opening(st)) { /* egress_opened answers */
        return;
    }
    if (st->is_tentative) {
        report_stream(st);
    }
    put_open_answer(w, s, st->duct.received, blob_str(""), blob_str(""));
    if (duct_link(&st->duct, rq->received, w->speaks) != 0) {
        duct_end(&st->duct, -ERR_MALFORMED,
                 "protocol error: the peer acknowledged data that was never sent");
    }
}

static void hold_session(struct way *w, struct session *s, const struct config_lease *l)
{
    if (s->hold != NULL) {
        way_close(s->hold);
    }
    s->hold = w;
    s->held = true;
    s->hold_lost_ms = 0;
    w->session = s;
    session_opened(s);
    struct buf doc = session_describe_login(s, l);
    put_open_answer(w, s, 0, l->protocol, buf_blob(&doc));
    buf_fini(&doc);
}

/* --- a request --- */

static struct session *begin_session(const struct way *w, const struct access_request *rq,
                                     const struct access_ask *ask, const struct config_lease *l)
{
    const struct session_is is = {.id = uuid_new(),
                                  .asked = ask->session_id,
                                  .recording = ssh_recording_of_entry(w->a, &w->entry, rq),
                                  .entry = w->entry,
                                  .lease_id = l->lease_id,
                                  .resource_id = l->resource_id,
                                  .device_key = l->device_key,
                                  .resource_name = l->resource_name,
                                  .login = l->login,
                                  .organization = l->organization_id,
                                  .opened_at_ms = clock_wall_ms()};
    return egress_session_new(w->a, &is);
}

static uint64_t agree_on_frames(const struct way *w, const struct access_request *rq,
                                const struct config_lease *l)
{
    if (rq->speaks >= DUCT_DATAGRAMS && rq->stream != 0 && !rq->look &&
        blob_equal(l->protocol, blob_str("network")) &&
        (w->link.enable_datagrams == NULL || w->link.enable_datagrams(w->link.data, l->login))) {
        return DUCT_DATAGRAMS;
    }
    return DUCT_EXACT;
}

/* 0 decided, the way may be gone; -ERR_NOT_FOUND, -ERR_EXPIRED: the lease is not here yet, or over; -ERR_BUSY: a confirmation may
 * be in a configuration that is not here yet. */
static int decide(struct way *w)
{
    struct access *a = w->a;
    struct access_request rq;
    struct access_ask ask;
    struct config_lease l;
    struct errmsg em = ERRMSG_INIT;
    w->is_unconfirmed = false;
    int rc = msg_decode(&access_request_desc, MSG_LENIENT, buf_blob(&w->request), &rq);
    if (rc != 0 || rq.verb != ACCESS_OPEN) {
        refuse(w, -ERR_MALFORMED, "");
        return 0;
    }
    if (a->cfg.cut_off(a->cfg.data)) {
        w->fault = MEMBER_FAULT_UNABLE;
        refuse(w, -ERR_DENIED,
               "the serving node has been disconnected from the authorities for too long to allow "
               "access: run `rap doctor` on that node to find the cause");
        return 0;
    }
    const struct lease_wanted lease = {.id = &rq.lease_id, .device_key = rq.device_key};
    rc = lease_find(a->cfg.config(a->cfg.data), &lease, clock_wall_ms(), &l);
    if (rc != 0) {
        return rc;
    }
    rc = egress_check_request(w, &rq, &ask, &l, &em);
    struct session *s = rc == 0 ? find_session(a, &ask.session_id, &w->entry, &l.lease_id, &rq)
                                : NULL;
    if (rc == 0) {
        rc = egress_check_terms(w, s, &rq, &l, &em);
    }
    if (w->is_unconfirmed && w->awaits_config) {
        return -ERR_BUSY;
    }
    if (w->is_unconfirmed && !rq.may_recheck) {
        egress_audit_unconfirmed(s != NULL ? s : begin_session(w, &rq, &ask, &l), &rq);
    }
    w->wait_until_ms = 0;
    w->speaks = rc == 0 ? agree_on_frames(w, &rq, &l) : 0;
    w->egress_count = rq.egress_count;
    LIST_REMOVE(w, entry_);
    if (rc != 0) {
        a->counts.refused++;
        refuse(w, rc, em.text);
    } else if (rq.look && !egress_admit_target_check(&rq, &l)) {
        char logins[SSH_LOGINS_MAX_BYTES + 1];
        answer(w, &(struct access_answer){.expires_at_ms = l.expires_at_ms,
                                          .node_id = a->node_id,
                                          .lease_id = l.lease_id,
                                          .ssh_logins = ask.ssh_key.len > 0 && ssh_server_asks(a)
                                                            ? ssh_offered_logins(a, &l, &rq, logins)
                                                            : blob_of(NULL, 0),
                                          .egress_count = rq.egress_count});
        way_close(w);
    } else if (rq.resume && rq.stream != 0) {
        resume_stream(w, s, &rq);
    } else {
        s = s != NULL ? s : begin_session(w, &rq, &ask, &l);
        s->expires_at_ms = l.expires_at_ms;
        s->unix_uid = l.unix_uid;
        egress_note_client(s, &rq);
        ssh_server_note_request(s, &rq, ask.ssh_key);
        ssh_recording_note_entry(s, &rq, &l);
        if (rq.stream == 0) {
            hold_session(w, s, &l);
        } else {
            open_stream(w, s, &rq, &l);
        }
    }
    return 0;
}

static void give_up(struct way *w, int rc)
{
    w->a->counts.refused++;
    refuse(w, -ERR_LEASE_ENDED,
           rc == -ERR_EXPIRED ? "the lease has expired: run the command again to get a new lease"
                              : "the lease was revoked, or the resource moved to another node: run "
                                "the command again");
}

struct way *way_open(struct access *a, const struct uuid *entry, struct blob request,
                     const struct access_link *link)
{
    struct way *w = xcalloc(1, sizeof *w);
    *w = (struct way){.a = a, .link = *link, .entry = *entry};
    w->wait_until_ms = clock_mono_ms() + LEASE_WAIT_MS;
    buf_init(&w->request, ACCESS_FRAME_MAX);
    buf_add(&w->request, request.data, request.len);
    LIST_INSERT_HEAD(&a->waiting, w, entry_);
    access_hold(a);
    return w;
}

void way_begin(struct way *w)
{
    (void)decide(w);
}

void way_frame(struct way *w, struct blob frame)
{
    struct stream *st = w->stream;
    if (st != NULL && st->is_tentative) {
        report_stream(st);
        if (st->signing == NULL) {
            (void)duct_link(&st->duct, 0, w->speaks); /* position 0 is always valid here */
        }
    }
    if (st != NULL && egress_is_opening(st)) {
        egress_stream_end(st, -ERR_MALFORMED, "data was sent before the connection was open");
    } else if (st != NULL && duct_frame(&st->duct, frame) != 0) {
        duct_end(&st->duct, -ERR_MALFORMED, "malformed frame");
    } else if (st != NULL) {
        egress_sign_in_heard(st);
        database_connection_resume(st);
    }
}

void way_drained(struct way *w)
{
    if (w->stream != NULL) {
        duct_writable(&w->stream->duct);
    }
}

void way_gone(struct way *w, int rc)
{
    struct stream *st = w->stream;
    struct session *s = w->session;
    way_free(w);
    if (st != NULL) {
        st->way = NULL;
        st->lost_ms = clock_mono_ms();
        duct_unlink(&st->duct);
        if (duct_said_all(&st->duct)) {
            duct_end(&st->duct, 0, "");
        } else if (rc == 0 || (st->has_alternative && !st->is_answered)) {
            egress_stream_end(st, -ERR_CLOSED, "");
        }
    }
    if (s != NULL) {
        s->hold = NULL;
        s->hold_lost_ms = clock_mono_ms();
        if (rc == 0) { /* the client ends: what it left open is nobody's */
            egress_session_end(s, -ERR_CLOSED, "done", "");
        }
    }
}

/* --- what time and configurations bring --- */

/* A decision may end other ways: from the first again after each. */
static void look_at_waiting(struct access *a, uint64_t now_ms)
{
    struct way *w;
    a->looks++;
    do {
        LIST_FOREACH(w, &a->waiting, entry_)
        {
            if (w->looked != a->looks) {
                break;
            }
        }
        if (w != NULL) {
            w->looked = a->looks;
            int rc = decide(w);
            if (rc != 0 && now_ms >= w->wait_until_ms) {
                give_up(w, rc);
            }
        }
    } while (w != NULL);
}

void egress_recheck(struct access *a)
{
    account_link_update(a);
    leases_refresh(&a->leases, a->cfg.config(a->cfg.data));
    look_at_waiting(a, clock_mono_ms());
    egress_check_sessions(a);
}

void egress_tick(struct access *a, uint64_t now_ms)
{
    for (struct session *s = LIST_FIRST(&a->sessions), *next; s != NULL; s = next) {
        next = LIST_NEXT(s, entry_);
        fabric_note_use(a->cfg.fabric); /* the fabric does not see local sessions */
        for (struct stream *st = LIST_FIRST(&s->streams), *after; st != NULL; st = after) {
            after = LIST_NEXT(st, entry_);
            egress_dial_tick(st, now_ms);
            egress_sign_in_tick(st, now_ms);
            database_connection_tick(st, now_ms);
            if (st->way == NULL && st->lost_ms != 0 && now_ms > st->lost_ms &&
                !egress_still_waits(s, now_ms - st->lost_ms)) {
                set_reason(s, "network_lost");
                egress_stream_end(st, -ERR_TIMEOUT, "the client was unreachable for five minutes");
            }
        }
        if (s->held && s->hold == NULL && now_ms > s->hold_lost_ms + ACCESS_WAIT_MS) {
            egress_give_up_hold(s);
        } else if (!LIST_EMPTY(&s->ssh_attempts)) {
            egress_session_look(s);
        }
    }
}

void egress_close(struct access *a)
{
    egress_leave(a);
    struct way *w;
    struct way *next_way;
    struct session *s;
    struct session *next;
    for (s = LIST_FIRST(&a->sessions); s != NULL; s = next) {
        next = LIST_NEXT(s, entry_);
        egress_session_end(s, -ERR_CANCELED, "node_stopped", "the serving node is shutting down");
    }
    for (w = LIST_FIRST(&a->waiting); w != NULL; w = next_way) {
        next_way = LIST_NEXT(w, entry_);
        refuse(w, -ERR_CANCELED, "");
    }
}
