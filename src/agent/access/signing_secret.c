/* Obtains the secret and the CA file for a stream's login. A limited number of lookups run at once, and the others wait. */
#include "agent/access/signing_impl.h"

#include "agent/access/secret_pin.h"
#include "base/clock.h"
#include "base/share.h"
#include "base/text.h"
#include "wire/credential.h"

#define ASKS_MAX 128 /* shared by the resources: each is a thread, and may be a process */
#define QUEUE_MS 3000

/* Reports each event once per session. */
static void report(struct signing *g, enum session_event event, int rc)
{
    struct session *s = g->stream->session;
    struct session_report r;
    if ((s->secret_told & 1u << event) == 0) {
        s->secret_told |= 1u << event;
        egress_session_report(s, event, &r);
        r.credential = blob_str(g->credential);
        r.reason = blob_str(rc == 0 ? "" : err_slug(rc));
        report_session(g->a, &r);
    }
}

struct secret_ask *session_ask_secret(const struct session *s, struct secret_question question,
                                      secret_cb cb, void *data)
{
    char resource_id[UUID_TEXT_MAX];
    uuid_format(&s->resource_id, resource_id);
    question.resource = blob_str(s->resource_name);
    question.resource_id = blob_str(resource_id);
    question.organization = blob_str(s->organization);
    question.login = blob_str(s->person->login);
    question.elsewhere = secret_is_pinned_elsewhere(s->a->cfg.member->db, question.credential,
                                                    question.target);
    return secret_ask(s->a->cfg.loop, &s->a->cfg.secrets, &question, cb, data);
}

int signing_pin_target(const struct signing *g, struct errmsg *em)
{
    return secret_pin_target(g->a->cfg.member->db, blob_str(g->credential), blob_str(g->target),
                             em);
}

/* A target that fails the verification gets nothing, so a mistyped one must not take the pin. on_tls_done pins it otherwise. */
static int accept_secret(const struct signing *g, bool has_ca, struct errmsg *em)
{
    if (has_ca && g->family == FAMILY_OTHER) {
        return errmsg_set(em, -ERR_DENIED,
                          "a secret with a .ca file is sent only over verified TLS, which requires "
                          "a resource for Kubernetes, PostgreSQL or MySQL");
    }
    const bool verifies = has_ca || g->family == FAMILY_KUBERNETES;
    return verifies && !g->talk.by_tls ? 0 : signing_pin_target(g, em);
}

/* The secret of one resource may be slow to come, and must not use up the requests of the others. */
static bool may_ask_for_secret(const struct signing *asker)
{
    size_t all = 0;
    size_t of_resource = 0;
    const struct signing *g;
    LIST_FOREACH(g, &asker->a->asks, ask_link)
    {
        all++;
        of_resource += uuid_equal(&g->ask_resource_id, &asker->ask_resource_id);
    }
    return has_share(of_resource, all, ASKS_MAX);
}

static void leave_queue(struct signing *g)
{
    LIST_REMOVE(g, ask_link);
    g->queued_ms = 0;
}

/* The queue has the newest stream first. */
static void ask_for_oldest(struct access *a, const struct uuid *resource_id)
{
    struct signing *g, *oldest = NULL;
    LIST_FOREACH(g, &a->queued_asks, ask_link)
    {
        oldest = uuid_equal(&g->ask_resource_id, resource_id) ? g : oldest;
    }
    if (oldest != NULL && may_ask_for_secret(oldest)) {
        leave_queue(oldest);
        signing_ask_secret(oldest);
    }
}

/* The user gets no path, and nothing that a secrets program has printed. */
static void refuse_without_secret(struct signing *g, int rc, const struct errmsg *em)
{
    struct blob name;
    if (rc != -ERR_NOT_FOUND || g->a->cfg.secrets.dir == NULL ||
        credential_kind(blob_str(g->credential), &name) != CREDENTIAL_FILE) {
        signing_fail(g, SIGN_IN_FAULT_SECRET, rc, em);
        return;
    }
    signing_log_failure(g, SIGN_IN_FAULT_SECRET, rc, em);
    signing_refuse(g, SIGN_IN_FAULT_SECRET, rc,
                   "the resource's secret is missing on the serving node: ask an administrator to "
                   "run `rap access explain`, which shows where it belongs");
}

static void on_secret(void *data, int rc, struct blob secret, const struct errmsg *why)
{
    struct signing *g = data;
    struct errmsg em = *why;
    const struct blob ca = secret_ca(g->ask);
    g->role_confirmed = secret_confirms_role(g->ask);
    g->ask = NULL;
    LIST_REMOVE(g, ask_link);
    ask_for_oldest(g->a, &g->ask_resource_id);
    if (g->stream == NULL) {
        signing_free(g);
        return;
    }
    if (g->stream->duct.over) {
        return;
    }
    if (rc != 0 || secret.len > 0) {
        rc = rc != 0 ? rc : accept_secret(g, ca.len > 0 || g->ca.len > 0, &em);
        report(g, rc == 0 ? SESSION_SECRET_RESOLVED : SESSION_SECRET_REFUSED, rc);
    }
    if (rc != 0) {
        refuse_without_secret(g, rc, &em);
    } else {
        signing_take_secret(g, secret, ca);
    }
}

void signing_ask_secret(struct signing *g)
{
    const struct session *s = g->stream->session;
    const char *role = g->stream->rights.accounts;
    g->ask_resource_id = s->resource_id;
    if (!may_ask_for_secret(g)) {
        g->queued_ms = clock_mono_ms();
        LIST_INSERT_HEAD(&g->a->queued_asks, g, ask_link);
        return;
    }
    LIST_INSERT_HEAD(&g->a->asks, g, ask_link);
    /* A program may create an account for each question, so it runs only once the role is known. */
    struct blob name;
    const bool is_program = credential_kind(blob_str(g->credential), &name) == CREDENTIAL_EXEC;
    const bool postpones = g->role_follows && role == NULL &&
                           (is_program || !g->stream->has_alternative);
    const struct secret_question question = {.credential = blob_str(g->credential),
                                             .protocol = blob_str(g->protocol),
                                             .target = blob_str(g->target),
                                             .role = blob_str(role == NULL ? "" : role),
                                             .with_ca = role == NULL,
                                             .only_ca = postpones,
                                             .checks_program = g->stream->has_alternative};
    g->ask = session_ask_secret(s, question, on_secret, g);
}

bool signing_cancel_ask(struct signing *g)
{
    if (g->queued_ms != 0) {
        leave_queue(g);
    }
    if (g->ask != NULL) {
        secret_cancel(g->ask);
    }
    return g->ask != NULL;
}

void signing_check_queue(struct signing *g, uint64_t now_ms)
{
    static const char why[] = "the serving node is handling too many logins: try again";
    if (g->queued_ms == 0) {
        return;
    }
    if (may_ask_for_secret(g)) { /* the lookups of another resource have ended */
        leave_queue(g);
        signing_ask_secret(g);
    } else if (now_ms > g->queued_ms + QUEUE_MS && g->open) {
        egress_set_fault(g->stream, MEMBER_FAULT_BUSY);
        duct_end(&g->stream->duct, -ERR_BUSY, why);
    } else if (now_ms > g->queued_ms + QUEUE_MS) {
        egress_set_fault(g->stream, MEMBER_FAULT_BUSY);
        signing_audit_refusal(g, err_slug(-ERR_BUSY));
        egress_opened(g->stream, -ERR_BUSY, why);
    }
}

static int check_role(struct signing *g, struct blob role, struct errmsg *em)
{
    char name[SSH_LOGIN_MAX_BYTES + 1];
    text_copy(name, sizeof name, role);
    const int rc = sign_in_select_role(&g->talk, name, em);
    g->talk.secret = buf_blob(&g->secret);
    return rc;
}

/* The client names its role only after the answer, when the connection can no longer move to another member. */
static int check_granted_roles(struct signing *g, struct errmsg *em)
{
    const struct lease_use use = {.opened_at_ms = g->stream->session->opened_at_ms,
                                  .connected_at_ms = clock_wall_ms(),
                                  .record = RECORD_MUST};
    char roles[SSH_LOGINS_MAX_BYTES + 1];
    struct config_lease lease;
    if (signing_find_lease(g, &lease) != 0) {
        return 0; /* the end of the lease closes the stream */
    }
    lease_grants_accounts(lease.grants, &use, use.connected_at_ms, roles);
    for (struct blob rest = blob_str(roles), role; account_list_next(&rest, &role);) {
        const int rc = check_role(g, role, em);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int signing_check_secret(struct signing *g, struct errmsg *em)
{
    if (g->family == FAMILY_KUBERNETES && g->ca.len == 0) {
        return errmsg_set(em, -ERR_SECRET,
                          "the API server cannot be verified: put the cluster's CA certificate "
                          "into the secrets directory, under the secret's name with .ca appended");
    }
    if (g->family == FAMILY_KUBERNETES && g->stream->has_alternative) {
        return kubernetes_secret_is_valid(buf_blob(&g->secret))
                   ? 0
                   : errmsg_set(em, -ERR_SECRET, KUBERNETES_SECRET_INVALID);
    }
    if (g->family == FAMILY_OTHER || g->family == FAMILY_KUBERNETES || g->secret.len == 0) {
        return 0;
    }
    if (g->role_follows) {
        return check_granted_roles(g, em);
    }
    return check_role(g, blob_str(""), em);
}
