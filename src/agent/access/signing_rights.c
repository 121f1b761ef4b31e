/* Chooses the database role or the Kubernetes groups of a stream's login, and opens its transcript. */
#include "agent/access/signing_impl.h"

#include "base/clock.h"
#include "base/text.h"

int signing_find_lease(const struct signing *g, struct config_lease *ret)
{
    const struct access_config *cfg = &g->a->cfg;
    return lease_find(cfg->config(cfg->data),
                      &(struct lease_wanted){.id = &g->stream->session->lease_id}, clock_wall_ms(),
                      ret);
}

/* The message is for the user. */
static int choose_rights(struct signing *g, struct errmsg *em)
{
    struct stream *st = g->stream;
    struct config_lease lease;
    struct lease_identity identity;
    if (signing_find_lease(g, &lease) != 0 || !config_lease_is_served(&lease) ||
        lease_family(&lease) != g->family) {
        return errmsg_set(em, -ERR_LEASE_ENDED, "the serving node has no valid lease: try again");
    }
    if (g->family != FAMILY_KUBERNETES) {
        return stream_choose_role(st, &lease, blob_str(g->talk.wanted_role), em);
    }
    if (msg_decode(&lease_identity_desc, MSG_LENIENT, lease.identity, &identity) != 0 ||
        identity.user.len == 0) {
        return errmsg_set(em, -ERR_MALFORMED, "the lease does not name a user");
    }
    const int rc = stream_choose_groups(st, &lease, em);
    text_copy(g->user, sizeof g->user, identity.user);
    g->talk.user = g->user;
    g->talk.groups = st->rights.accounts;
    return rc;
}

/* The message is for the user. */
static int prepare_database_login(struct signing *g, struct errmsg *em)
{
    struct stream *st = g->stream;
    const char *role = st->rights.accounts;
    int rc = sign_in_select_role(&g->talk, role, em);
    if (rc != 0 && g->role_confirmed) {
        rc = sign_in_select_role(&g->talk, "", em);
    }
    if (rc != 0) {
        signing_log_failure(g, SIGN_IN_FAULT_SECRET, rc, em);
        return errmsg_set(em, rc, "%s", sign_in_fault_text(SIGN_IN_FAULT_SECRET));
    }
    g->talk.has_wanted_role = role[0] != '\0';
    g->talk.user = st->session->person->login;
    g->talk.session_id = st->session->id;
    const struct blob account = role[0] != '\0' ? blob_str(role) : sign_in_user(&g->talk);
    if (role_name_is_valid(account)) {
        egress_audit_role(st->session, account);
    }
    if (st->rights.record == RECORD_OFF) {
        return 0;
    }
    database_summary_begin(st->session);
    return stream_transcript_open(st, g->family, em);
}

bool signing_provide_rights(struct signing *g)
{
    struct stream *st = g->stream;
    struct errmsg em = ERRMSG_INIT;
    const bool kubernetes = g->family == FAMILY_KUBERNETES;
    const bool chooses = st->rights.accounts == NULL;
    int rc = chooses ? choose_rights(g, &em) : 0;
    /* The lease may have gained its first role since the secret was obtained. */
    if (rc == 0 && chooses && !kubernetes && (g->role_follows || st->rights.accounts[0] != '\0')) {
        g->paused = true;
        signing_ask_secret(g);
        return false;
    }
    if (rc == 0) {
        rc = kubernetes ? stream_transcript_open(st, g->family, &em)
                        : prepare_database_login(g, &em);
    }
    if (rc != 0) {
        const char *reason = rc == -ERR_NO_GRANT && !kubernetes ? "role_denied" : err_slug(rc);
        const bool is_unconfirmed = strcmp(em.reason, ACCESS_REASON_UNCONFIRMED) == 0;
        signing_audit_refusal(g, is_unconfirmed ? ACCESS_REASON_UNCONFIRMED : reason);
        (void)sign_in_refuse(&g->talk, em.text);
        return true;
    }
    /* The next process would not know the role. */
    st->by_tls = st->by_tls || st->rights.accounts[0] != '\0' || st->transcript != NULL;
    g->talk.transcript = st->transcript;
    g->talk.need = SIGN_IN_NEEDS_NOTHING;
    return true;
}

struct blob egress_injected_protocol(const struct stream *st)
{
    const bool injects = st != NULL && st->signing != NULL && st->signing->has_secret;
    return blob_str(injects ? st->signing->protocol : "");
}
