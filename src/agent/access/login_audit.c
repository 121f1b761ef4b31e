/* A node's part of the audit log's answer to "who, as whom, and from where". */
#include "agent/access/egress_impl.h"

#include "base/text.h"
#include "wire/messages/ssh_login.h"

void egress_note_client(struct session *s, const struct access_request *rq)
{
    if (!s->reported) {
        fabric_peer_ip(s->a->cfg.fabric, &s->entry, s->peer_address);
        text_copy(s->browser_address, sizeof s->browser_address, rq->client_address);
        text_copy(s->claimed_account, sizeof s->claimed_account, access_request_ssh_login(rq));
    }
}

void egress_audit_role(struct session *s, struct blob role)
{
    struct session_report report;
    if (role.len > 0 && !account_list_has(blob_str(s->used_roles), role) &&
        account_list_add(s->used_roles, SSH_LOGINS_MAX_BYTES, role)) {
        egress_session_report(s, SESSION_ROLE_USED, &report);
        report.account = role;
        report_session(s->a, &report);
    }
}

/* A client can open its session before its first connection, as `rap connect` does. The audit log gets the first refusal of an
 * open session, and the first success after it. */
static void report_change(struct session *s, enum session_event event, const char *reason)
{
    struct session_report r;
    egress_session_report(s, event, &r);
    r.reason = blob_str(reason);
    report_session(s->a, &r);
    if (s->reported) {
        s->last_outcome = event;
    }
}

void egress_audit_refusal(struct session *s, const char *reason)
{
    s->failure = reason;
    if (s->last_outcome == 0) {
        report_change(s, SESSION_REFUSED, reason);
    }
}

void egress_audit_unconfirmed(struct session *s, const struct access_request *rq)
{
    egress_note_client(s, rq);
    egress_audit_refusal(s, ACCESS_REASON_UNCONFIRMED);
    egress_session_look(s);
}

void egress_audit_success(struct session *s)
{
    s->successes++;
    if (s->last_outcome == SESSION_REFUSED) {
        report_change(s, SESSION_RECOVERED, "");
    }
}

const char *egress_end_reason(const struct session *s)
{
    const bool by_client = strcmp(s->reason, "done") == 0 || strcmp(s->reason, "broken") == 0;
    return by_client && s->failure != NULL && s->successes == 0 ? s->failure : s->reason;
}
