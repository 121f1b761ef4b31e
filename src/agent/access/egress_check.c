/* Whether a lease covers the request that an entry node brings, and the sessions that are open. */
#include "agent/access/egress_impl.h"

#include "agent/access/session_recording.h"
#include "agent/desktop/launch.h"
#include "base/clock.h"

/* Signed by the device of the lease, for the node that brings it. */
int egress_check_request(const struct way *w, const struct access_request *rq,
                         struct access_ask *ask, const struct config_lease *l, struct errmsg *em)
{
    const struct member *m = w->a->cfg.member;
    int rc = msg_decode(&access_ask_desc, MSG_LENIENT, rq->ask, ask);
    if (rc != 0 || rq->signature.len == 0 ||
        pki_verify(l->device_key.data, ACCESS_ASK_DOMAIN, rq->ask, rq->signature) != 0) {
        return errmsg_set(em, -ERR_BAD_SIGNATURE,
                          "the lease belongs to another device, or the signed request was "
                          "modified: run `rap ls` to see which user is logged in");
    }
    if (!uuid_equal(&ask->cluster_id, &m->cluster_id)) {
        return errmsg_set(em, -ERR_WRONG_CLUSTER,
                          "the request was signed for another cluster: run `rap status` to see "
                          "this host's cluster");
    }
    if (!uuid_equal(&ask->entry_node_id, &w->entry) || !uuid_equal(&l->entry_node_id, &w->entry)) {
        return errmsg_set(em, -ERR_WRONG_NODE,
                          "the lease was issued for another host: run `rap ls` to list the "
                          "resources available on this host");
    }
    return config_lease_is_served(l) && lease_is_for(l, ask->resource)
               ? 0
               : errmsg_set(em, -ERR_NO_GRANT,
                            "the lease was issued for another resource: run `rap ls` to list "
                            "your resources");
}

/* This node cannot filter the clipboard of a native viewer, so a clipboard restriction refuses such viewers. */
static int check_clipboard(const struct access_request *rq, const struct config_lease *l,
                           struct errmsg *em)
{
    return l->clipboard_shut == 0 || rq->desk || !launch_knows(l->protocol)
               ? 0
               : errmsg_set(em, -ERR_DENIED,
                            "the grant restricts the clipboard, so this desktop is available only "
                            "in a browser: open it in the web console");
}

struct blob egress_name_for(const struct access *a, uint64_t unix_uid, struct blob account)
{
    return lease_name_for(a->cfg.config(a->cfg.data), unix_uid, account, a->accounts.has_limits);
}

struct lease_use egress_session_use(const struct session *s, struct blob account,
                                    int64_t connected_at_ms)
{
    return (struct lease_use){.opened_at_ms = s->opened_at_ms,
                              .connected_at_ms = connected_at_ms,
                              .record = ssh_recording_mode(s),
                              .account = egress_name_for(s->a, s->unix_uid, account)};
}

bool egress_is_unconfirmed(const struct config_lease *l, int64_t opened_at_ms, struct blob account,
                           int64_t now_ms, struct errmsg *em)
{
    char name[SSH_LOGIN_MAX_BYTES + RESOURCE_TEXT_MAX + 2];
    struct lease_use use = {
        .opened_at_ms = opened_at_ms, .record = RECORD_MUST, .account = account};
    int64_t end_ms = lease_grants_window_end(l->grants, &use, now_ms);
    if (end_ms == 0) { /* possibly no grant names the account */
        account = use.account = blob_str("");
        end_ms = lease_grants_window_end(l->grants, &use, now_ms);
    }
    if (end_ms == 0 || now_ms < end_ms) {
        return false;
    }
    (void)snprintf(name, sizeof name, "%.*s%s%.*s%s%.*s", (int)account.len,
                   (const char *)account.data, account.len > 0 ? "@" : "",
                   (int)l->organization_id.len, (const char *)l->organization_id.data,
                   l->organization_id.len > 0 ? "/" : "", (int)l->resource_name.len,
                   (const char *)l->resource_name.data);
    (void)errmsg_set(em, 0, ACCESS_UNCONFIRMED_FORMAT, name, name);
    errmsg_set_reason(em, ACCESS_REASON_UNCONFIRMED);
    return true;
}

/* PostgreSQL cancels a statement over a second connection. stream_choose_role refuses a login on that connection. */
static bool may_cancel_statement(const struct session *s, const struct config_lease *l)
{
    const struct stream *st = s == NULL ? NULL : LIST_FIRST(&s->streams);
    while (st != NULL && st->database == NULL) {
        st = LIST_NEXT(st, entry_);
    }
    return st != NULL && lease_family(l) == FAMILY_POSTGRES;
}

/* A lease has no personal name before the first confirmation of +me, and +GROUP may keep it open meanwhile. So a request stands for
 * +me if it announces a reserved name, or if it asks for the accounts and there are none. */
static struct blob account_to_confirm(const struct access *a, const struct access_request *rq,
                                      const struct config_lease *l)
{
    char offered[SSH_LOGINS_MAX_BYTES + 1];
    const struct blob login = access_request_ssh_login(rq);
    if ((a->accounts.has_limits && personal_name_has_suffix(login)) ||
        (login.len == 0 && rq->look && ssh_offered_logins(a, l, rq, offered).len == 0)) {
        return blob_str(PERSONAL_ME);
    }
    return login;
}

static int check_new_connection(struct way *w, const struct session *s,
                                const struct access_request *rq, const struct config_lease *l,
                                struct errmsg *em)
{
    const int64_t now_ms = clock_wall_ms();
    const struct lease_use use = {.opened_at_ms = s == NULL ? now_ms : s->opened_at_ms,
                                  .record = RECORD_MUST};
    const struct config *config = w->a->cfg.config(w->a->cfg.data);
    w->awaits_config = config->body.config_version < rq->config_version &&
                       clock_mono_ms() < w->wait_until_ms;
    w->window_end_ms = lease_grants_window_end(l->grants, &use, now_ms);
    if (rq->resume) {
        return 0;
    }
    if (egress_is_unconfirmed(l, use.opened_at_ms, account_to_confirm(w->a, rq, l), now_ms, em)) {
        const bool is_final = !rq->may_recheck && !w->awaits_config;
        w->is_unconfirmed = rq->stream == 0 ? !rq->has_moved
                                            : !(is_final && may_cancel_statement(s, l));
        return w->is_unconfirmed ? -ERR_DENIED : 0;
    }
    return lease_admits_connection(l, use.opened_at_ms, now_ms)
               ? 0
               : errmsg_set(em, -ERR_LEASE_ENDED,
                            "none of your grants for this resource applies now: run `rap ls` "
                            "to see their schedules and limits");
}

int egress_check_terms(struct way *w, const struct session *s, const struct access_request *rq,
                       const struct config_lease *l, struct errmsg *em)
{
    int rc = check_new_connection(w, s, rq, l, em);
    if (rc != 0 || rq->resume || rq->stream == 0 || (rc = check_clipboard(rq, l, em)) != 0) {
        return rc;
    }
    return person_check_share(w, s, l->login, em);
}

enum lease_cover egress_session_cover(const struct session *s, const struct lease_line *l,
                                      int64_t now_ms)
{
    struct lease_use use = egress_session_use(s, blob_of(NULL, 0), 0);
    if (!uuid_equal(&l->entry_node_id, &s->entry)) {
        return COVER_NO_GRANT; /* the lease has moved to another member of a WireGuard gateway */
    }
    if (l->family != FAMILY_OTHER) {
        use.record = RECORD_MUST; /* stream_rights_cover checks each connection */
    }
    if (l->max_session_ms != 0 && now_ms - s->opened_at_ms >= l->max_session_ms) {
        return COVER_SESSION_LIMIT;
    }
    return l->lists_grants ? lease_grants_cover(l->grants, &use, s->a->rechecked_at_ms, now_ms)
                           : COVER_APPLIES;
}

struct egress_ending egress_ending_of(const struct session *s, enum lease_cover cover)
{
    switch (cover) {
        case COVER_EXPIRED:
            return (struct egress_ending){-ERR_LEASE_ENDED, "lease_expired",
                                          "the grant or its approval has expired"};
        case COVER_SESSION_LIMIT:
            /* A client that reaches a subnet through several gateways must close all its sessions. */
            return (struct egress_ending){
                s->network ? -ERR_EXPIRED : -ERR_LEASE_ENDED, "lease_expired",
                "the session reached the maximum duration that the grant allows: run the "
                "command again"};
        case COVER_OUTSIDE_HOURS:
            return (struct egress_ending){
                -ERR_LEASE_ENDED, "lease_expired",
                "the grant's schedule does not allow access at this time"};
        case COVER_NEEDS_RECORDING:
            return (struct egress_ending){
                -ERR_RECORDED, "recording_required",
                "the remaining grants require session recording: run the command again"};
        case COVER_APPLIES:
        case COVER_NO_GRANT:
            break;
    }
    return (struct egress_ending){-ERR_LEASE_ENDED, "lease_ended",
                                  "no grant allows this session any longer"};
}

/* A session can outlast the grant of one of its streams, if another grant's window had closed before that stream began. A stream
 * on which the node has yet to log in counts as new. The packet filter checks a subnet's stream. */
static bool is_outside_windows(const struct stream *st, const struct lease_line *l, int64_t now_ms)
{
    const struct lease_use use = egress_session_use(st->session, blob_str(""), 0);
    const int64_t end_ms = lease_grants_window_end(l->grants, &use, now_ms);
    return l->family == FAMILY_OTHER && !st->session->network && end_ms != 0 &&
           (egress_awaits_request(st) ? now_ms : st->connected_at_ms) >= end_ms;
}

const char *egress_stream_refusal(const struct stream *st, const struct lease_line *l,
                                  int64_t now_ms)
{
    if ((l->clipboard_shut & ~st->clipboard_shut) != 0) {
        return "the grant now restricts the clipboard: open the desktop again in the web console";
    }
    if (l->family == FAMILY_MYSQL && st->is_inherited && st->database == NULL) {
        return "the serving node cannot check this connection after its restart: connect again";
    }
    if (is_outside_windows(st, l, now_ms)) {
        return "the remaining grants require a confirmation: run `rap access confirm`";
    }
    const enum lease_cover cover = l->family == FAMILY_OTHER ? ssh_server_cover(st, l, now_ms)
                                                             : stream_rights_cover(st, l, now_ms);
    if (cover == COVER_NO_GRANT) {
        return l->family == FAMILY_OTHER ? "the grant no longer allows this SSH account"
               : l->family == FAMILY_KUBERNETES
                   ? "the grants no longer include a Kubernetes group of this connection"
                   : "the grants no longer allow this database role";
    }
    return cover == COVER_APPLIES ? NULL : egress_ending_of(st->session, cover).why;
}

/* The grants that keep the lease may allow less than the one under which a stream opened. */
static void end_uncovered_streams(struct session *s, const struct lease_line *l, int64_t now_ms)
{
    for (struct stream *st = LIST_FIRST(&s->streams), *next; st != NULL; st = next) {
        next = LIST_NEXT(st, entry_);
        const char *why = egress_stream_refusal(st, l, now_ms);
        if (why != NULL) {
            egress_stream_end(st, -ERR_LEASE_ENDED, why);
        }
    }
}

void egress_check_sessions(struct access *a)
{
    struct session *s;
    struct session *next;
    int64_t now_ms = clock_wall_ms();
    bool cut_off = a->cfg.cut_off(a->cfg.data);
    for (s = LIST_FIRST(&a->sessions); s != NULL; s = next) {
        const struct lease_line *l;
        next = LIST_NEXT(s, entry_);
        int rc = lease_look(&a->leases, &s->lease_id, now_ms, &l);
        const bool has_terms = rc == 0 || (rc == -ERR_EXPIRED && l->grants.count > 0);
        const enum lease_cover cover = has_terms ? egress_session_cover(s, l, now_ms)
                                                 : COVER_APPLIES;
        if (cover != COVER_APPLIES) {
            const struct egress_ending e = egress_ending_of(s, cover);
            egress_session_end(s, e.rc, e.reason, e.why);
        } else if (rc == 0 && l->serves && !cut_off) {
            s->expires_at_ms = l->expires_at_ms;
            s->unix_uid = l->unix_uid;
            end_uncovered_streams(s, l, now_ms);
        } else {
            egress_session_end(s, -ERR_LEASE_ENDED,
                               rc == -ERR_EXPIRED ? "lease_expired" : "lease_ended",
                               cut_off              ? "the serving node cannot reach an authority"
                               : rc == -ERR_EXPIRED ? "the lease has expired"
                                                    : LEASE_GONE_TEXT);
        }
    }
    a->rechecked_at_ms = now_ms;
}
