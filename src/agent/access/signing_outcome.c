/* Reports the outcome of a stream's login to the node's log, to its status and to the audit log. */
#include "agent/access/signing_impl.h"

#include "agent/access/login_failures.h"
#include "base/log.h"

/* A web request may have had its effect without a response. A database gets nothing before the login is over. */
void signing_note_unfinished_login(const struct signing *g)
{
    struct session *s = g->stream->session;
    const bool is_database = g->family == FAMILY_POSTGRES || g->family == FAMILY_MYSQL;
    if (g->has_outcome || !g->stream->outcome_follows || g->stream->is_tentative) {
        return;
    }
    if (g->talk.passing) {
        s->successes++;
    } else if (is_database && g->open && s->failure == NULL) {
        s->failure = "login_abandoned";
    }
}

enum member_fault signing_member_fault(const struct signing *g, enum sign_in_fault fault)
{
    switch (fault) {
        case SIGN_IN_FAULT_SERVICE:
            return MEMBER_FAULT_UNRESPONSIVE;
        case SIGN_IN_FAULT_SECRET:
            return MEMBER_FAULT_SECRET;
        case SIGN_IN_FAULT_TLS:
            return MEMBER_FAULT_TLS;
        case SIGN_IN_FAULT_CREDENTIAL:
            return MEMBER_FAULT_CREDENTIAL;
        case SIGN_IN_FAULT_DATABASE:
            break;
    }
    return g->talk.refuses_node ? MEMBER_FAULT_UNREACHABLE : MEMBER_FAULT_NONE;
}

void signing_log_failure(const struct signing *g, enum sign_in_fault fault, int rc,
                         const struct errmsg *em)
{
    static struct log_limit limit;
    const struct session *s = g->stream->session;
    /* The many requests of one kubectl command must not use up the limit, which would hide the next cause. */
    const bool repeats = g->family == FAMILY_KUBERNETES && login_failures_repeat(s, em->text);
    const bool by_client = g->open && (rc == -ERR_MALFORMED || rc == -ERR_TOO_LARGE);
    /* Once the stream is open, a user can cause the database's refusal, which must not change the node's status. */
    const bool by_database = fault == SIGN_IN_FAULT_DATABASE && (g->open || !g->talk.refuses_node);
    /* A server that gives no verdict may still have counted the login, so the entry node must count it too. */
    if (!g->open && g->talk.has_sent_password) {
        egress_set_fault(g->stream, MEMBER_FAULT_CREDENTIAL);
    }
    if (!by_client && !by_database) {
        egress_note_outcome(g->stream, signing_member_fault(g, fault), em->text);
    }
    if (!repeats && log_allow(&limit, 20)) {
        log_warn(LOG_AGENT,
                 g->has_secret ? "credential injection failed" : "cannot add identity headers",
                 "resource=%s credential=%s login=%s error=%s why=\"%s\"", s->resource_name,
                 g->credential, s->person->login, err_slug(rc), em->text);
    }
}

void signing_audit_refusal(struct signing *g, const char *reason)
{
    if (!g->has_outcome) {
        g->has_outcome = g->stream
                             ->outcome_follows = true; /* egress_opened must not report it again */
        egress_audit_refusal(g->stream->session, reason);
    }
}

/* A stream opens before the service has accepted the credential, so only the end of the login shows the outcome. A request that the
 * node refuses for the client's own fault has none. */
void signing_report_outcome(struct signing *g)
{
    struct errmsg em = ERRMSG_INIT;
    struct stream *st = g->stream;
    struct sign_in *talk = &g->talk;
    const bool is_database = g->family == FAMILY_POSTGRES || g->family == FAMILY_MYSQL;
    const bool cancels = is_database && st->rights.accounts == NULL;
    if (st->outcome_follows && talk->refusal != NULL) {
        signing_log_failure(g, talk->fault, errmsg_set(&em, -ERR_SECRET, "%s", talk->refusal), &em);
        signing_audit_refusal(g, sign_in_fault_name(talk->fault));
        talk->refusal = NULL;
    } else if (talk->fault == SIGN_IN_FAULT_DATABASE) {
        signing_audit_refusal(g, sign_in_fault_name(talk->fault));
    } else if (talk->state == SIGN_IN_OVER && !cancels) {
        egress_note_outcome(st, MEMBER_FAULT_NONE, NULL);
        if (st->outcome_follows) {
            egress_audit_success(st->session);
        }
    } else if (talk->state == SIGN_IN_REFUSED && is_database && !g->has_outcome) {
        st->session->failure = "client_unsupported";
    }
}
