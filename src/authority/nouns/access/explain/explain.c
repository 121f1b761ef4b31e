/* The verdict, the grants and the devices of an explanation. Every statement about access comes from access_decide. */
#include "authority/nouns/identity/scim/scim.h"
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/summary.h"
#include "base/quantity.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#define GRANTS_SHOWN_MAX 100
/* Schedules that alternate would otherwise be followed without end. */
#define END_SPANS_MAX 64
#define END_STEPS_MAX 512

/* --- the question --- */

int explain_evaluate(const struct explanation *e, const struct access_pair *pair,
                     const struct access_question *q, struct access_result *ret)
{
    return access_evaluate(e->db, pair, q, ret);
}

static int find_pair(struct explanation *e, struct errmsg *em)
{
    char user[160], resource[RESOURCE_TEXT_MAX + 2], refused[8];
    mp_find_str(e->query->args, "user", user, sizeof user);
    mp_find_str(e->query->args, "resource", resource, sizeof resource);
    mp_find_str(e->query->args, "refused", refused, sizeof refused);
    const size_t len = strlen(resource);
    if (refused[0] != '\0') {
        return strcmp(refused, "true") == 0 && (len == 0) != (user[0] == '\0')
                   ? explain_find_refused(e, user, resource, em)
                   : errmsg_set(em, -ERR_INVALID,
                                "refused must be true, and needs either a user or a resource");
    }
    if (len == 0 || len > RESOURCE_TEXT_MAX || resource[0] == '-' ||
        strchr(resource, '*') != NULL || !text_is_clean(resource, len)) {
        return errmsg_set(em, -ERR_INVALID,
                          "specify one resource, such as db1 or ORGANIZATION/db1");
    }
    return explain_find(e, user, resource, em);
}

static int refuse_account_name(struct errmsg *em)
{
    return errmsg_set(
        em, -ERR_INVALID,
        "not a valid account name: the limit is 64 letters, digits and . _ - @ +, with "
        "an optional DOMAIN\\ in front; a group or role can also contain : $ and /");
}

static int read_arguments(struct explanation *e, struct errmsg *em)
{
    char account[SSH_LOGIN_MAX_BYTES + 2], at[64], probe[8];
    mp_find_str(e->query->args, "probe", probe, sizeof probe);
    mp_find_str(e->query->args, "account", account, sizeof account);
    mp_find_str(e->query->args, "at", at, sizeof at);
    if (account[0] != '\0' && !role_name_is_valid(blob_str(account))) {
        return refuse_account_name(em);
    }
    if (probe[0] != '\0' && strcmp(probe, "true") != 0 && strcmp(probe, "false") != 0) {
        return errmsg_set(em, -ERR_INVALID, "probe must be true or false");
    }
    text_copy(e->account, sizeof e->account, blob_str(account));
    e->question = (struct access_question){.now_ms = e->query->now_ms, .account = e->account};
    if (at[0] != '\0' &&
        (quantity_parse_time(at, &e->question.now_ms) != 0 || e->question.now_ms <= 0)) {
        return errmsg_set(em, -ERR_INVALID,
                          "--at must be a date with a time and a time zone, such as "
                          "2027-03-31T18:00:00Z or 2027-03-31T20:00:00+02:00");
    }
    return 0;
}

/* The approval of a connection attempt creates no grant. It applies only to the lease of that device, or of that node. */
static int load_approval(const struct explanation *e, const char *device_id,
                         struct access_question *q, char ret_grant_id[UUID_TEXT_MAX])
{
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT q.grant_id, q.expires_at FROM access_requests q JOIN service_channel_leases l ON"
        " l.id = q.lease_id WHERE q.status = 'approved' AND q.resource_id = ? AND"
        " coalesce(l.device_id, l.entry_node_id) = ? ORDER BY q.expires_at DESC",
        e->resource_id);
    db_bind_text(st, device_id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret_grant_id, UUID_TEXT_MAX, blob_str(db_col_text(st, "grant_id")));
        q->held_grant_id = ret_grant_id;
        q->approved_until_ms = db_col_int(st, "expires_at");
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* A user can renew a login that is still valid, and can change from the client to the browser, so neither limits the answer. */
static int question_for_device(const struct explanation *e, const char *device_id,
                               const char *node_id, struct access_question *ret,
                               char ret_grant_id[UUID_TEXT_MAX])
{
    *ret = (struct access_question){.now_ms = e->question.now_ms, .account = e->account};
    const int rc = access_device_load_own(e->db, device_id, node_id, &ret->device);
    if (ret->device.kind == DEVICE_CLIENT) {
        ret->device.kind = DEVICE_BROWSER;
    }
    if (ret->device.ends_ms > e->query->now_ms) {
        ret->device.ends_ms = 0;
    }
    return rc != 0 ? rc : load_approval(e, device_id, ret, ret_grant_id);
}

static int load_device(struct explanation *e, struct errmsg *em)
{
    char key[HEX32], id[UUID_TEXT_MAX], node_id[UUID_TEXT_MAX + 1];
    struct uuid parsed;
    int rc = 0;
    mp_find_str(e->query->args, "node", node_id, sizeof node_id);
    if (node_id[0] != '\0' && (!e->about_caller || uuid_parse(node_id, &parsed) != 0)) {
        return errmsg_set(em, -ERR_INVALID,
                          "node must be a full ID, and applies only to your own access");
    }
    if (e->kind == SUBJECT_NODE) {
        rc = access_device_load(e->db, "", e->subject_id, &e->question.device);
        return rc != 0 ? rc : load_approval(e, e->subject_id, &e->question, e->approved_grant_id);
    }
    if (e->about_caller) {
        rc = fsm_one_text(fsm_select(e->db, "SELECT id FROM admin_devices WHERE public_key = ?",
                                     fsm_hex(e->query->device_key, key)),
                          id, sizeof id);
    }
    if (rc != 1) {
        return rc;
    }
    return question_for_device(e, id, node_id, &e->question, e->approved_grant_id);
}

/* A question about the user's personal name is one about +me. */
static int load_personal_account(struct explanation *e)
{
    if (e->kind != SUBJECT_USER) {
        return 0;
    }
    const int rc = unix_account_name(e->db, e->subject_id, e->unix_account);
    if (rc < 0) {
        return rc;
    }
    e->unix_uid = (uint32_t)fsm_number(
        fsm_select(e->db, "SELECT " SQL_UNIX_ACCOUNT("uid", "?"), e->subject_id));
    if (strcmp(e->account, e->unix_account) == 0) {
        text_copy(e->account, sizeof e->account, blob_str(PERSONAL_ME));
    }
    return 0;
}

bool explain_concerns_personal_account(const struct explanation *e)
{
    const struct access_case *c = &e->result.facts;
    bool found = e->account[0] == '+';
    for (size_t i = 0; !found && e->account[0] == '\0' && i < c->count; i++) {
        found = logins_have_personal_term(blob_str(c->grants[i].ssh_logins));
    }
    return found;
}

/* --- decisions in words --- */

static const char *describe_state(const struct grant_part *p, const struct access_device *device)
{
    switch (p->state) {
        case GRANT_CHOSEN:
            return "applies";
        case GRANT_ADDS:
            return "applies, and adds to the other grants";
        case GRANT_REDUNDANT:
            return "applies, but another grant allows at least as much";
        case GRANT_UNCONFIRMED:
            return "requires a confirmation on the device";
        case GRANT_CANNOT_CONFIRM:
            return "requires a confirmation, which this login cannot give";
        case GRANT_DEVICE_UNAPPROVED:
            return "requires an approved device";
        case GRANT_REQUESTABLE:
            return "requires an approved access request";
        case GRANT_SHADOWED:
            return "is not used, because another grant has looser recording or clipboard settings";
        case GRANT_NO_ROOM:
            return "is not used, because too many grants overlap";
        case GRANT_SUPPLEMENT:
            return "has only +sudo or groups, which need another grant that allows a login";
        case GRANT_OUTSIDE_HOURS:
            return "is outside its schedule";
        case GRANT_REQUIRES_BROWSER:
            return "applies only in the browser";
        case GRANT_CANNOT_RECORD:
            return "requires a recording that this connection cannot have";
        case GRANT_EXCLUDES_DEVICE:
            return device->kind == DEVICE_WIREGUARD && p->grant->excludes_wireguard
                       ? "excludes WireGuard devices"
                       : "has groups or roles, which a device that is limited to an organization "
                         "cannot use";
        case GRANT_NO_ROLE:
            return "gives no database role";
        case GRANT_EXPIRED:
            break;
    }
    return "has expired";
}

static const char *reason_name(const struct access_decision *d)
{
    switch (d->reason) {
        case ACCESS_BY_GRANT:
            break;
        case ACCESS_NO_GRANT:
            return "no_grant";
        case ACCESS_NO_ACCOUNT:
            return "no_account";
        case ACCESS_USER_DISABLED:
            return "user_disabled";
        case ACCESS_LOGIN_EXPIRED:
            return "login_expired";
        case ACCESS_OTHER_ORGANIZATION:
            return "other_organization";
    }
    return d->verdict == ACCESS_ALLOW ? "granted" : grant_state_name(d->decisive->state);
}

static const char *describe_missing_account(const struct access_resource *r,
                                            const struct access_device *device)
{
    if (resource_has_roles(r->kind)) {
        return r->kind == RESOURCE_KUBERNETES ? "No grant lists this Kubernetes group."
                                              : "No grant lists this database role.";
    }
    if (r->self_service) {
        return "A self-service resource has no accounts for keyless SSH.";
    }
    if (device->kind == DEVICE_WIREGUARD) {
        return "A WireGuard device cannot use keyless SSH.";
    }
    return device->organization[0] != '\0'
               ? "A device that is limited to an organization cannot use keyless SSH."
               : "No grant lists this account for keyless SSH.";
}

static const char *describe_disabled_user(const struct explanation *e)
{
    switch (scim_user_standing(e->fsm, e->subject_id)) {
        case SCIM_NOT_DISABLED:
            break;
        case SCIM_AWAITS_PROVIDER:
            return "The user is disabled, because the identity provider deactivated the account "
                   "through SCIM. To restore access, reactivate the account at the provider.";
        case SCIM_AWAITS_LOGIN:
            return "The account was reactivated after a SCIM deactivation. The user is disabled "
                   "until their next SSO login.";
        case SCIM_AWAITS_ADMINISTRATOR:
            return "The account was reactivated after a SCIM deactivation. The user is still "
                   "disabled, because an administrator disabled the user or unlinked the account.";
    }
    return "The user is disabled.";
}

/* Returns a new string. */
static char *describe(const struct explanation *e, const struct access_device *device,
                      const struct access_decision *d)
{
    switch (d->reason) {
        case ACCESS_BY_GRANT:
            break;
        case ACCESS_NO_GRANT:
            if (d->count > 0) {
                return xstrdup("No grant allows a login. A grant with only +sudo or groups opens "
                               "nothing by itself.");
            }
            return xstrdup(e->resource_id[0] == '\0'
                               ? "You have no grant for this resource, or it does not exist."
                               : "No grant covers this resource.");
        case ACCESS_NO_ACCOUNT:
            return xstrdup(describe_missing_account(&e->result.facts.resource, device));
        case ACCESS_USER_DISABLED:
            return xstrdup(describe_disabled_user(e));
        case ACCESS_LOGIN_EXPIRED:
            return xstrdup("The login on the device has expired.");
        case ACCESS_OTHER_ORGANIZATION:
            return xasprintf("The device is limited to organization %s.", device->organization);
    }
    return d->verdict == ACCESS_ALLOW
               ? xstrdup("A grant allows this access.")
               : xasprintf("The grant %s.", describe_state(d->decisive, device));
}

static void put_decision(const struct explanation *e, const struct access_device *device,
                         const struct access_decision *decision, struct mp_writer *w,
                         struct mp_doc *d)
{
    struct access_accounts accounts;
    char *detail = describe(e, device, decision);
    access_sum_accounts(decision, &accounts);
    mp_doc_str(w, d, "verdict", access_verdict_name(decision->verdict));
    mp_doc_str(w, d, "reason", reason_name(decision));
    mp_doc_str(w, d, "detail", detail);
    access_put_text(w, d, "accounts", accounts.allowed);
    free(detail);
}

/* The first time at which the verdict is no longer `allow`, or ACCESS_NEVER if the search finds none. Schedules repeat, so after
 * END_SPANS_MAX spans without a gap the search continues at the next expiry of a grant. */
static int64_t find_end(const struct explanation *e)
{
    struct access_question q = e->question;
    for (size_t step = 1; q.now_ms != ACCESS_NEVER && step <= END_STEPS_MAX; step++) {
        struct access_decision d;
        int64_t span_ends_ms = q.now_ms, expiry_ms = ACCESS_NEVER;
        access_decide(&e->result.facts, &q, &d);
        const bool allowed = d.verdict == ACCESS_ALLOW;
        for (const struct grant_part *p = d.parts; p < d.parts + d.count; p++) {
            if (!grant_is_for_account(p, e->account)) {
                continue;
            }
            int64_t ends_ms = p->connect_until_ms < p->ends_ms ? p->connect_until_ms : p->ends_ms;
            if (p->is_supplement && d.chosen != NULL && d.chosen->ends_ms < ends_ms) {
                ends_ms = d.chosen->ends_ms;
            }
            if (grant_applies(p) && ends_ms > span_ends_ms) {
                span_ends_ms = ends_ms;
            }
            if (p->expires_at_ms > q.now_ms && p->expires_at_ms < expiry_ms) {
                expiry_ms = p->expires_at_ms;
            }
        }
        access_decision_fini(&d);
        if (!allowed) {
            return q.now_ms;
        }
        q.now_ms = step % END_SPANS_MAX == 0 ? expiry_ms : span_ends_ms;
    }
    return ACCESS_NEVER;
}

/* --- grants --- */

static int put_grant(const struct explanation *e, const struct grant_part *p, struct mp_writer *w)
{
    static const char *const texts[] = {"name",      "source",   "source_name", "selected_by",
                                        "reviewers", "hours",    "max_session", "access_rules",
                                        "clipboard", "wireguard"};
    struct mp_doc d;
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT iif(?2, g.name, NULL) AS name, iif(g.parent_grant_id IS NULL, g.subject_kind,"
        " 'request') AS source, iif(?2, coalesce((SELECT name FROM teams WHERE id = g.subject_id),"
        " (SELECT name FROM node_groups WHERE id = g.subject_id), (SELECT name FROM"
        " organization_resources WHERE id = g.subject_id)), NULL) AS source_name, CASE WHEN"
        " g.pattern IS NOT NULL THEN " FSM_GRANT_TARGET " END AS selected_by, (SELECT name FROM"
        " teams WHERE id = g.reviewers_team_id AND (?2 OR ?3)) AS reviewers, g.hours,"
        " g.access_rules, g.clipboard, g.wireguard, " FSM_GRANT_MAX_SESSION " FROM access_grants g"
        " LEFT JOIN organization_resources r ON r.id = g.resource_id WHERE g.id = ?1",
        p->grant->id);
    db_bind_int(st, e->sees_cluster);
    db_bind_int(st, e->about_caller);
    const int rc = db_step(st);
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "id", p->grant->id);
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(texts); i++) {
        access_put_text(w, &d, texts[i], db_col_text(st, texts[i]));
    }
    db_done(st);
    const bool disabled = e->result.facts.subject.disabled;
    mp_doc_str(w, &d, "state", disabled ? "user_disabled" : grant_state_name(p->state));
    mp_doc_str(w, &d, "detail",
               disabled ? "is not used, because the user is disabled"
                        : describe_state(p, &e->question.device));
    access_put_text(w, &d, "accounts", p->accounts);
    mp_doc_str(w, &d, "record", access_record_name(p->record));
    mp_doc_str(w, &d, "devices", p->grant->needs_approved_device ? GRANT_DEVICES_APPROVED : NULL);
    if (p->grant->confirm_ms != 0) {
        mp_doc_int(w, &d, "confirm_ms", p->grant->confirm_ms);
    }
    /* The end of a confirmation is no expiry of the grant. */
    mp_doc_time(w, &d, "expires_at",
                zero_if_never(p->grant->confirm_ms != 0 && !p->grant->approval
                                  ? p->grant->expires_at_ms
                                  : p->expires_at_ms));
    mp_doc_end(w, &d);
    return rc < 0 ? rc : 0;
}

static int put_grants(const struct explanation *e, struct mp_writer *w)
{
    const struct access_decision *d = &e->result.decision;
    const size_t at = mp_list_begin(w);
    uint32_t count = d->decisive != NULL;
    int rc = d->decisive == NULL ? 0 : put_grant(e, d->decisive, w);
    for (size_t i = 0; rc == 0 && i < d->count && count < GRANTS_SHOWN_MAX; i++) {
        if (&d->parts[i] != d->decisive) {
            rc = put_grant(e, &d->parts[i], w);
            count++;
        }
    }
    mp_list_end(w, at, count);
    return rc;
}

/* --- devices --- */

/* The name of a device can be that of a host, which the tenant view hides. */
static int name_device(const struct explanation *e, const char *id, char ret[NAME_MAX_BYTES + 1])
{
    const char *sql = "SELECT name FROM admin_devices WHERE id = ?";
    struct tenant_view view = {.fsm = e->fsm};
    int rc = e->about_caller ? 0 : explain_view_begin(e, &view);
    if (rc == 0) {
        rc = fsm_one_text(fsm_select(e->db, sql, id), ret, NAME_MAX_BYTES + 1);
    }
    tenant_view_end(&view);
    return rc < 0 ? rc : 0;
}

static bool depends_on_presence(const struct access_case *c)
{
    bool found = false;
    for (size_t i = 0; !found && i < c->count; i++) {
        found = c->grants[i].confirm_ms != 0 || c->grants[i].needs_approved_device;
    }
    return found;
}

/* Returns 1 if the device has another verdict or lacks keyless SSH, and was written. */
static int put_device(const struct explanation *e, const char *id, struct mp_writer *w)
{
    char grant_id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    struct access_accounts accounts, usual;
    struct access_question q;
    struct access_result own = {.capacity = 0};
    struct access_decision *decision = &own.decision;
    struct mp_doc d;
    const bool has_own_facts = depends_on_presence(&e->result.facts);
    int rc = question_for_device(
        e, id, strcmp(id, e->question.device.id) == 0 ? e->question.device.entry_node_id : "", &q,
        grant_id);
    rc = rc != 0 ? rc : name_device(e, id, name);
    if (rc == 0 && has_own_facts) {
        rc = explain_evaluate(e, &(struct access_pair){e->kind, e->subject_id, e->resource_id}, &q,
                              &own);
    } else if (rc == 0) {
        access_decide(&e->result.facts, &q, decision);
    }
    if (rc != 0) {
        access_result_fini(&own);
        return rc;
    }
    access_sum_accounts(decision, &accounts);
    access_sum_accounts(&e->result.decision, &usual);
    const bool same_verdict = decision->verdict == e->result.decision.verdict &&
                              (!has_own_facts || strcmp(reason_name(decision),
                                                        reason_name(&e->result.decision)) == 0);
    if (same_verdict && decision->verdict == ACCESS_ALLOW && e->account[0] == '\0' &&
        e->result.facts.resource.kind == RESOURCE_SSH && usual.allowed[0] != '\0' &&
        accounts.allowed[0] == '\0') {
        decision->reason = ACCESS_NO_ACCOUNT; /* It can connect, but not without a key. */
    } else if (same_verdict) {
        access_result_fini(&own);
        return 0;
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "name", name);
    put_decision(e, &q.device, decision, w, &d);
    mp_doc_end(w, &d);
    access_result_fini(&own);
    return 1;
}

/* A tenant must not learn of the other organizations of a member. A limited device gets no list of its user's devices. */
static int put_devices(const struct explanation *e, struct mp_writer *w)
{
    const size_t at = mp_list_begin(w);
    uint32_t count = 0;
    int rc = 0;
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT id FROM admin_devices WHERE user_id = ? AND trust_state <> 'revoked' AND (? OR"
        " coalesce(organization_id = ?, 1)) ORDER BY name, id",
        e->about_caller && e->caller.reach[0] != '\0' ? NULL : e->subject_id);
    db_bind_int(st, e->sees_cluster || e->about_caller);
    db_bind_text(st, e->result.facts.resource.organization);
    while (rc >= 0 && (rc = db_step(st)) == 1) {
        rc = put_device(e, db_col_text(st, "id"), w);
        count += rc == 1;
    }
    db_done(st);
    mp_list_end(w, at, count);
    return rc;
}

/* --- the answer --- */

static enum access_verdict resource_verdict(const struct explanation *e)
{
    struct access_question q = e->question;
    struct access_decision d;
    q.account = NULL;
    access_decide(&e->result.facts, &q, &d);
    access_decision_fini(&d);
    return d.verdict;
}

static int put_answer(const struct explanation *e, struct mp_writer *w)
{
    const struct access_decision *decision = &e->result.decision;
    const enum access_verdict of_resource = resource_verdict(e);
    char login[sizeof e->subject + sizeof "node:"];
    struct mp_doc d;
    (void)snprintf(login, sizeof login, "%s%s", e->kind == SUBJECT_NODE ? "node:" : "", e->subject);
    mp_doc_begin(w, &d);
    put_decision(e, &e->question.device, decision, w, &d);
    mp_doc_str(w, &d, "resource_verdict", access_verdict_name(of_resource));
    mp_doc_str(w, &d, "login", login);
    mp_doc_str(w, &d, "resource", e->resource);
    access_put_text(w, &d, "resource_id", e->resource_id);
    access_put_text(w, &d, "account", e->account);
    if (explain_concerns_personal_account(e) && e->result.facts.subject.is_local_user &&
        resource_has_personal_accounts(&e->result.facts.resource)) {
        access_put_text(w, &d, "unix_account", e->unix_account);
        if (e->unix_uid != 0) {
            mp_doc_int(w, &d, "unix_uid", e->unix_uid);
        }
    }
    mp_doc_time(w, &d, "at", e->question.now_ms);
    mp_doc_time(w, &d, "until", decision->verdict == ACCESS_ALLOW ? zero_if_never(find_end(e)) : 0);
    mp_doc_int(w, &d, "grant_count", (int64_t)decision->count);
    int rc = 0;
    if (access_put_confirmations(decision, e->account, PERSONAL_ME, w, &d) && e->about_caller) {
        rc = access_put_confirming_device(e->db, &e->question.device, w, &d);
    }
    mp_doc_key(w, &d, "grants");
    if (rc == 0) {
        rc = put_grants(e, w);
    }
    mp_doc_key(w, &d, "near_misses");
    rc = rc != 0 ? rc : explain_put_near_misses(e, w);
    if (e->about_caller && !e->sees_cluster && of_resource == ACCESS_DENY) {
        mp_doc_key(w, &d, "obstacles");
        mp_put_array(w, 0); /* The user could not learn them by connecting either. */
        mp_doc_key(w, &d, "checks");
        mp_put_array(w, 0);
        mp_doc_str(w, &d, "connection", "not_checked");
        mp_doc_str(w, &d, "last_refusal", NULL);
    } else {
        if (rc == 0) {
            rc = explain_put_obstacles(e, w, &d);
        }
        mp_doc_key(w, &d, "last_refusal");
        rc = rc != 0 ? rc : explain_put_refusal(e, w);
    }
    mp_doc_key(w, &d, "devices");
    rc = rc != 0 ? rc : put_devices(e, w);
    mp_doc_key(w, &d, "commands");
    rc = rc != 0 ? rc : explain_put_commands(e, w);
    mp_doc_end(w, &d);
    return rc;
}

/* A concealed resource is a case without grants, in the organization of the device. */
static void decide_concealed(struct explanation *e)
{
    struct access_resource *r = &e->result.facts.resource;
    r->kind = RESOURCE_SSH;
    memcpy(r->organization, e->question.device.organization, sizeof r->organization);
    access_decide(&e->result.facts, &e->question, &e->result.decision);
}

/* A concealed resource may have roles. */
static int check_account(const struct explanation *e, struct errmsg *em)
{
    const enum resource_kind kind = e->result.facts.resource.kind;
    if (e->account[0] == '\0' || e->resource_id[0] == '\0' || resource_has_roles(kind)) {
        return 0;
    }
    if (kind != RESOURCE_SSH) {
        return errmsg_set(em, -ERR_INVALID,
                          "%s is not an SSH resource, nor a database or Kubernetes cluster with a "
                          "credential; omit the account",
                          e->resource);
    }
    return ssh_login_is_valid(blob_str(e->account)) ? 0 : refuse_account_name(em);
}

int access_explain(struct fsm *f, const struct explain_query *query, struct mp_writer *w,
                   struct errmsg *em)
{
    struct explanation e = {.fsm = f, .db = fsm_db(f), .query = query, .kind = SUBJECT_USER};
    int rc;
    if ((rc = read_arguments(&e, em)) != 0 || (rc = find_pair(&e, em)) != 0 ||
        (rc = load_device(&e, em)) != 0 || (rc = load_personal_account(&e)) != 0) {
        return rc;
    }
    if (e.resource_id[0] == '\0') {
        decide_concealed(&e);
    } else {
        rc = explain_evaluate(&e, &(struct access_pair){e.kind, e.subject_id, e.resource_id},
                              &e.question, &e.result);
    }
    rc = rc != 0 ? rc : check_account(&e, em);
    rc = rc != 0 ? rc : put_answer(&e, w);
    access_result_fini(&e.result);
    return rc;
}
