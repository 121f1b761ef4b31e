/* Connects peerings to the log and to the quorum's signatures. The state machine verifies everything again
 * (nouns/peering/). */
#include "authority/peering.h"

#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/peering/peer.h"
#include "base/log.h"
#include "pki/sealed.h"
#include "wire/messages/peer_routes.h"

#define SIGNATURES_RECENT_MS 10000
#define FAILURES_BEFORE_REPORT 2

/* Bounds the log entries that one host can cause in its home cluster. */
static const struct budget_rate contacts = {.burst = 30, .per_minute = 6};

static bool has_peerings(const struct authority *a)
{
    return !a->closing && state_is_known(a);
}

static void report(struct authority *a, const struct peering *p, enum peering_state state,
                   const char *detail)
{
    struct peer_status body = {
        .peer_id = p->id, .state = blob_str(peering_state_name(state)), .detail = blob_str(detail)};
    /* A remote server chooses the end of the text. The start must stay, because a row without a detail has no failure. */
    while (!text_is_clean(detail, body.detail.len)) {
        body.detail.len--;
    }
    call_system(a, "peer.status", &peer_status_desc, &body, call_ignore, NULL);
}

static void watch_host(struct authority *a, const struct peering *p, int64_t now_ms)
{
    const char *silence = peering_host_silence(p, now_ms);
    const enum peering_state observed = silence[0] == '\0' ? PEERING_ACTIVE : PEERING_UNREACHABLE;
    const enum peering_state state = peering_state_at(p, observed, now_ms);
    const char *detail = state == PEERING_UNREACHABLE ? silence : "";
    if (state != p->state || (detail[0] == '\0') != (p->detail[0] == '\0')) {
        report(a, p, observed, detail);
    }
}

static void follow_clock(struct authority *a, const struct peering *p, int64_t now_ms)
{
    if (p->name[0] == '\0') {
        if (now_ms - p->updated_at_ms >= PEER_TOMBSTONE_MS) {
            report(a, p, PEERING_REMOVED, "");
        }
        return;
    }
    if (!p->is_host) {
        watch_host(a, p, now_ms);
        return;
    }
    const enum peering_state observed = p->state == PEERING_BROKEN ? PEERING_BROKEN
                                        : p->detail[0] != '\0'     ? PEERING_UNREACHABLE
                                                                   : PEERING_ACTIVE;
    if (peering_state_at(p, observed, now_ms) != p->state) {
        report(a, p, observed, p->detail);
    }
}

/* The state machine never sees a time below that of the last entry. */
static int64_t log_time_ms(struct authority *a)
{
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    const int64_t now_ms = authority_now_ms(a);
    return now_ms > pos.time_ms ? now_ms : pos.time_ms;
}

void authority_peers_tick(struct authority *a)
{
    struct node_ids ids = {0};
    struct peering p;
    if (has_peerings(a) && a->leader_since_ms != 0 && peering_ids(state_db(a), &ids) == 0) {
        for (size_t i = 0; i < ids.count; i++) {
            if (peering_get(state_db(a), ids.id[i], &p) == 1) {
                follow_clock(a, &p, log_time_ms(a));
            }
        }
    }
    node_ids_fini(&ids);
}

void authority_peers_metrics(struct authority *a, struct prom *p)
{
    static const struct {
        const char *name, *help, *column;
    } families[] = {
        {"rap_peer_info", "1 for each peer, with this cluster's side and the state in labels.",
         NULL},
        {"rap_peer_users", "Number of guests from the peer, or of users exported to the peer.",
         "users_count"},
        {"rap_peer_stale_timestamp_seconds",
         "Time at which the peer's guests lose access unless the home cluster is reached.",
         "stale_at"},
        {"rap_peer_expiry_timestamp_seconds", "Time at which the peering or its offer expires.",
         "expires_at"}};
    if (!has_peerings(a)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
        const char *column = families[i].column;
        bool declared = false;
        struct db_stmt *st = peerings_listed(state_db(a));
        while (db_step(st) == 1) {
            if (column != NULL && db_col_is_null(st, column)) {
                continue;
            }
            if (!declared) {
                prom_family(p, PROM_GAUGE, families[i].name, families[i].help);
                declared = true;
            }
            prom_label(p, "peer", db_col_text(st, "name"));
            if (column == NULL) {
                prom_label(p, "side", db_col_text(st, "side"));
                prom_labelled(p, "state", db_col_text(st, "state"), 1);
            } else {
                const bool is_time = strstr(column, "_at") != NULL;
                prom_uint(p, (uint64_t)db_col_int(st, column) / (is_time ? 1000 : 1));
            }
        }
        db_done(st);
    }
}

/* --- the host cluster --- */

size_t authority_peer_targets(struct authority *a, struct peer_target *ret, size_t max)
{
    size_t count = 0;
    if (!has_peerings(a) || a->leader_since_ms == 0) {
        return 0;
    }
    struct db_stmt *st = peerings_polled(state_db(a));
    while (count < max && db_step(st) == 1) {
        ret[count].version = db_col_int(st, "version");
        count += uuid_parse(db_col_text(st, "id"), &ret[count].id) == 0;
    }
    db_done(st);
    return count;
}

static bool routes_of(const struct peering *p, struct peer_routes *ret)
{
    return peer_routes_init(ret, blob_str(p->url), blob_str(p->announced_addresses));
}

/* A list that arrived below level 31 was stored without its addresses. */
static bool lacks_listed_addresses(const struct peering *p)
{
    struct peer_list_view view;
    return p->announced_addresses[0] == '\0' && peer_list_parse(p->list, &view) == 0 &&
           view.list.addresses.len > 0;
}

int authority_peer_request(struct authority *a, const struct uuid *id, unsigned attempt,
                           bool no_wait, struct buf *out)
{
    char address[PEER_ADDRESSES_MAX + 1];
    struct peer_routes routes;
    struct peering p;
    struct mp_writer w;
    struct mp_doc d;
    if (peering_get_by_id(state_db(a), id, &p) != 1 || !routes_of(&p, &routes)) {
        return -ERR_NOT_FOUND;
    }
    const bool learned = peer_routes_pick(&routes, attempt, address);
    const struct peering_caller caller = {.key = a->cfg.node_key,
                                          .leaf = buf_blob(&a->leaf_der),
                                          .issuer = buf_blob(&a->issuer_der),
                                          .now_ms = authority_now_ms(a),
                                          .wants_list = lacks_listed_addresses(&p),
                                          .no_wait = no_wait};
    AUTO_BUF(request, PEER_REQUEST_MAX);
    const int rc = peering_request_build(state_db(a), &p, &caller, &request);
    mp_writer_init(&w, out);
    mp_doc_begin(&w, &d);
    mp_doc_str(&w, &d, "address", address);
    mp_doc_bool(&w, &d, "learned", learned);
    mp_doc_bool(&w, &d, "local_allowed", p.local_allowed);
    mp_doc_key(&w, &d, "request");
    mp_put_bin(&w, buf_blob(&request));
    mp_doc_end(&w, &d);
    return rc != 0 ? rc : out->err;
}

struct import {
    struct authority *a;
    struct uuid id;
    struct buf response;
    struct mp_reader steps;
    uint32_t steps_left;
    struct peer_failures failures;
    peer_poll_cb cb;
    void *data;
};

/* One failure is usual when an authority of the home cluster restarts, and some of its addresses may never work. */
static bool is_confirmed(const struct import *im, const struct peering *p,
                         enum peer_poll_result result)
{
    struct peer_routes routes;
    if (!routes_of(p, &routes)) {
        return true;
    }
    const bool follows_refusal = result == PEER_POLL_UNREACHABLE && p->state == PEERING_BROKEN;
    const unsigned count = 1 + (follows_refusal ? im->failures.unreachable : im->failures.all);
    return count >= FAILURES_BEFORE_REPORT * routes.given_count &&
           count >= peer_routes_round(&routes);
}

static void record_result(const struct import *im, const struct peering *p,
                          enum peer_poll_result result, const char *detail)
{
    char advice[PEER_DETAIL_MAX + 1];
    struct authority *a = im->a;
    const enum peering_state observed = result == PEER_POLL_OK        ? PEERING_ACTIVE
                                        : result == PEER_POLL_REFUSED ? PEERING_BROKEN
                                                                      : PEERING_UNREACHABLE;
    if (p->state == PEERING_LEAVING && result != PEER_POLL_UNREACHABLE) {
        report(a, p, PEERING_REMOVED, "");
    }
    const bool confirmed = result == PEER_POLL_OK || is_confirmed(im, p, result);
    const bool differs = peering_state_at(p, observed, log_time_ms(a)) != p->state ||
                         (detail[0] == '\0') != (p->detail[0] == '\0');
    if (!peering_is_over(p->state) && confirmed && differs) {
        if (result != PEER_POLL_OK) {
            log_warn(LOG_AUTHORITY, "cannot synchronize with a peer", "peer=%s why=\"%s\"", p->name,
                     detail);
        }
        (void)snprintf(advice, sizeof advice,
                       "%.180s. If the home cluster's addresses have changed, " PEERING_RENEWAL,
                       detail);
        const bool may_have_moved = result == PEER_POLL_UNREACHABLE && p->synced_at_ms != 0;
        report(a, p, observed, may_have_moved ? advice : detail);
    }
}

static void import_finish(struct import *im, enum peer_poll_result result, const char *detail)
{
    struct peering p;
    if (detail != NULL && has_peerings(im->a) &&
        peering_get_by_id(state_db(im->a), &im->id, &p) == 1) {
        record_result(im, &p, result, detail);
    }
    im->cb(im->data, result);
    buf_fini(&im->response);
    free(im);
}

static void import_next(void *data, int rc, struct blob doc)
{
    char detail[PEER_DETAIL_MAX + 1];
    struct import *im = data;
    struct peer_sync step;
    if (rc != 0) {
        mp_find_str(doc, "detail", detail, sizeof detail);
        /* An outdated step or a failure of this cluster says nothing about the peer. */
        const bool invalid = mp_find(doc, "reason").len > 0 && rc != -ERR_ROLLBACK &&
                             !err_retryable(rc) && detail[0] != '\0';
        import_finish(im, invalid ? PEER_POLL_REFUSED : PEER_POLL_UNREACHABLE,
                      invalid ? detail : NULL);
    } else if (im->steps_left == 0) {
        import_finish(im, PEER_POLL_OK, "");
    } else if (msg_decode(&peer_sync_desc, MSG_LENIENT, mp_get_bin(&im->steps, CMD_BODY_MAX),
                          &step) != 0) {
        import_finish(im, PEER_POLL_REFUSED, "the home cluster's response is malformed");
    } else {
        im->steps_left--;
        step.peer_id = im->id;
        call_system(im->a, "peer.sync", &peer_sync_desc, &step, import_next, im);
    }
}

static int open_response(struct import *im, struct blob encoded)
{
    struct peer_response response;
    struct mp_reader r;
    mp_reader_init(&r, encoded);
    const struct blob text = mp_get_str(&r, (size_t)2 * PEER_RESPONSE_MAX);
    AUTO_BUF(sealed, PEER_RESPONSE_MAX + SEALED_MORE_BYTES);
    int rc = text.len == 0 ? -ERR_MALFORMED
                           : b64url_decode((const char *)text.data, text.len, &sealed);
    rc = rc != 0 ? rc : sealed_open(im->a->cfg.node_key, buf_blob(&sealed), &im->response);
    rc = rc != 0 ? rc
                 : msg_decode(&peer_response_desc, MSG_LENIENT, buf_blob(&im->response), &response);
    if (rc == 0) {
        mp_reader_init(&im->steps, response.steps.raw);
        im->steps_left = response.steps.count;
    }
    return rc;
}

/* Any server can encrypt a response without steps, so such a server must not keep the host from its other addresses. */
static bool withholds_signatures(const struct import *im)
{
    struct peering p;
    return im->steps_left == 0 && has_peerings(im->a) &&
           peering_get_by_id(state_db(im->a), &im->id, &p) == 1 &&
           peering_refresh_is_overdue(&p, authority_now_ms(im->a));
}

void authority_peer_response(struct authority *a, const struct uuid *id, struct blob output,
                             struct peer_failures failures, peer_poll_cb cb, void *data)
{
    char detail[PEER_DETAIL_MAX + 1];
    struct import *im = xcalloc(1, sizeof *im);
    *im = (struct import){.a = a, .id = *id, .failures = failures, .cb = cb, .data = data};
    buf_init(&im->response, PEER_RESPONSE_MAX);
    mp_find_str(output, "error", detail, sizeof detail);
    if (detail[0] != '\0') {
        import_finish(im,
                      mp_find_bool(output, "refused") ? PEER_POLL_REFUSED : PEER_POLL_UNREACHABLE,
                      detail);
    } else if (open_response(im, mp_find(output, "sealed")) != 0) {
        import_finish(im, PEER_POLL_UNREACHABLE, "the poll returned no readable response");
    } else if (withholds_signatures(im)) {
        import_finish(im, PEER_POLL_UNREACHABLE,
                      "the server responded without current signatures of the home cluster");
    } else {
        import_next(im, 0, blob_of(NULL, 0));
    }
}

/* --- the home cluster --- */

struct peer_waiter {
    struct buf request;
    struct verified_poll verified;
    bool is_news;    /* the row has to change before the poll is answered */
    bool committing; /* the callback of peer.contact is outstanding */
    bool abandoned;
    int commit_rc;
    struct errmsg commit_error;
};

void authority_peer_waiter_free(struct peer_waiter *w)
{
    if (w != NULL && w->committing) {
        w->abandoned = true;
    } else if (w != NULL) {
        buf_fini(&w->request);
        free(w);
    }
}

const struct uuid *authority_peer_waiter_id(const struct peer_waiter *w)
{
    return &w->verified.peering.id;
}

static void on_contact_committed(void *data, int rc, struct blob doc)
{
    struct peer_waiter *w = data;
    w->committing = false;
    w->commit_rc = rc;
    mp_find_str(doc, "detail", w->commit_error.text, sizeof w->commit_error.text);
    if (w->abandoned) {
        authority_peer_waiter_free(w);
    }
}

static int check_current(const struct authority *a, struct errmsg *em)
{
    return has_peerings(a) && authority_is_current(a)
               ? 0
               : errmsg_set(em, -ERR_NO_QUORUM,
                            "this authority has no quorum, or its cluster is not fully upgraded");
}

static bool has_news_besides_addresses(struct authority *a, struct verified_poll v)
{
    v.peering.addresses_changed_at_ms = 0;
    v.poll.addresses = blob_str(v.peering.announced_addresses);
    return peering_poll_is_news(&v, authority_now_ms(a));
}

int authority_peer_waiter_new(struct authority *a, struct blob request, struct peer_waiter **ret,
                              struct errmsg *em)
{
    int rc = check_current(a, em);
    if (rc != 0) {
        return rc;
    }
    struct peer_waiter *w = xcalloc(1, sizeof *w);
    buf_init(&w->request, PEER_REQUEST_MAX);
    buf_add(&w->request, request.data, request.len);
    rc = peering_verify_poll(state_db(a), authority_now_ms(a), buf_blob(&w->request), &w->verified,
                             em);
    w->is_news = rc == 0 && peering_poll_is_news(&w->verified, authority_now_ms(a));
    if (w->is_news && !authority_has_budget(a, CMD_PEER_CONTACT,
                                            blob_str(w->verified.peering.id_text), &contacts)) {
        /* Replayed polls with earlier addresses can use up the budget. The addresses then wait, and the revocations do not. */
        w->is_news = has_news_besides_addresses(a, w->verified);
        rc = !w->is_news ? 0
                         : errmsg_set(em, -ERR_RATE_LIMITED,
                                      "the peer has made too many changes in a short time");
    }
    if (rc != 0) {
        authority_peer_waiter_free(w);
        return rc;
    }
    w->committing = w->is_news;
    if (w->is_news) {
        call_system(a, "peer.contact", &peer_contact_desc,
                    &(struct peer_contact){.request = buf_blob(&w->request)}, on_contact_committed,
                    w);
    }
    *ret = w;
    return 0;
}

static int build_response(struct authority *a, const struct peering *p,
                          const struct peer_poll *poll, struct buf *out, enum peering_reply *ret)
{
    struct witnessing *signing = &a->serve->witness;
    const struct witnessed *done = &signing->done;
    const struct peering_witness witness = {
        .what = done->have ? &done->what : NULL,
        .tree = done->tree,
        .statement = buf_blob(&done->statement),
        .signatures = {.raw = buf_blob(&done->signatures), .count = done->count},
        .recent = authority_mono_ms() - signing->collected_ms < SIGNATURES_RECENT_MS};
    const int rc = peering_response_build(a->fsm, p, poll, &witness, out, ret);
    if (rc == 0 && *ret == PEERING_REPLY_NEEDS_QUORUM && !witness.recent) {
        signing->resign = true;
    }
    return rc;
}

int authority_peer_waiter_answer(struct authority *a, struct peer_waiter *w, bool last,
                                 struct buf *out, struct errmsg *em)
{
    const struct verified_poll *v = &w->verified;
    enum peering_reply reply = PEERING_REPLY_NEEDS_QUORUM;
    struct peering p;
    int rc = check_current(a, em);
    if (rc != 0 || w->commit_rc != 0) {
        return rc != 0 ? rc : errmsg_set(em, w->commit_rc, "%s", w->commit_error.text);
    }
    if (peering_get_by_id(state_db(a), &v->peering.id, &p) != 1) {
        return errmsg_set(em, -ERR_BUSY, "the peering was removed during the request");
    }
    const bool recorded = !w->is_news ||
                          (!w->committing && p.synced_at_ms != v->peering.synced_at_ms);
    AUTO_BUF(response, PEER_RESPONSE_MAX);
    if (recorded && (v->poll.leaving || !blob_equal(p.root, v->root))) {
        reply = PEERING_REPLY_UNCHANGED; /* another poll may have pinned a newer root */
        last = true;
    } else if (recorded) {
        rc = build_response(a, &p, &v->poll, &response, &reply);
    }
    if (rc == 0 && reply == PEERING_REPLY_UNCHANGED && (last || v->poll.no_wait)) {
        msg_encode(&peer_response_desc, &(struct peer_response){0}, &response);
    } else if (rc == 0 && reply == PEERING_REPLY_NEEDS_QUORUM && last) {
        rc = errmsg_set(em, -ERR_NO_QUORUM, "a quorum of the home cluster has not signed the list");
    }
    if (rc == 0 && response.len > 0) {
        rc = sealed_make(v->caller_key, buf_blob(&response), out);
    }
    return rc != 0 ? rc : out->err;
}
