#include "authority/nouns/access/session_context.h"

#include "authority/nouns/identity/wireguard/wireguard.h"
#include "authority/nouns/membership/authority.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <arpa/inet.h>

#define APPROVERS_MAX_BYTES 2048

struct session_context {
    char address[IP_TEXT_MAX_BYTES + 1];
    char accounts[SSH_LOGINS_MAX_BYTES + 1];
    char approver[APPROVERS_MAX_BYTES + 1]; /* "ana,ben" for a resource with roles */
};

bool session_event_is_ssh_login(uint64_t event)
{
    return event == SESSION_SSH_ALLOWED || event == SESSION_SSH_DENIED ||
           event == SESSION_SSH_KEYLESS_REFUSED;
}

/* A node can report any text. Copies the address, without an IPv6 zone, only if it is one. */
static bool copy_ip(struct blob address, char ret[IP_TEXT_MAX_BYTES + 1])
{
    struct in6_addr parsed;
    text_copy(ret, IP_TEXT_MAX_BYTES + 1, address);
    ret[strcspn(ret, "%")] = '\0';
    if (inet_pton(AF_INET, ret, &parsed) != 1 && inet_pton(AF_INET6, ret, &parsed) != 1) {
        ret[0] = '\0';
    }
    return ret[0] != '\0';
}

/* Returns 1 for a WireGuard device, 0 for other clients, or an error. Only the gateway sees such a device's address, and
 * the gateway's own address is never a substitute. A gateway of release 0.2.0 claims no address, but reports handshakes. */
static int wireguard_address(struct fsm_ctx *x, const struct uuid *entry_node_id, struct blob key,
                             struct blob claimed, char ret[IP_TEXT_MAX_BYTES + 1])
{
    char key_hex[HEX32], entry[UUID_TEXT_MAX], reported[IP_TEXT_MAX_BYTES + 1];
    const int rc = x->v->level < LEVEL_31
                       ? 0
                       : wireguard_last_address(x->db, x->v->level, fsm_id(entry_node_id, entry),
                                                fsm_hex(key, key_hex), reported);
    if (rc == 1 && !copy_ip(claimed, ret)) {
        (void)copy_ip(blob_str(reported), ret); /* otherwise the address is unknown */
    }
    return rc;
}

int lease_find_address(struct fsm_ctx *x, const struct lease_issue *b,
                       char ret[IP_TEXT_MAX_BYTES + 1])
{
    const int rc = wireguard_address(x, &b->entry_node_id, b->device_key, b->claimed_address, ret);
    if (rc == 0 &&
        !(authority_is_present(x->f, &b->entry_node_id) && copy_ip(b->claimed_address, ret))) {
        (void)copy_ip(b->client_address, ret); /* otherwise the address is unknown */
    }
    return rc < 0 ? rc : 0;
}

static int lease_address(struct fsm_ctx *x, const char *lease_id, char ret[IP_TEXT_MAX_BYTES + 1])
{
    const int rc = fsm_one_text(fsm_select(x->db,
                                           "SELECT coalesce(source_address, '') FROM"
                                           " service_channel_leases WHERE id = ?",
                                           lease_id),
                                ret, IP_TEXT_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

int lease_store_address(struct fsm_ctx *x, const char *lease_id, struct blob address)
{
    char ip[IP_TEXT_MAX_BYTES + 1];
    if (x->v->level < LEVEL_SESSION_CONTEXT) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "UPDATE service_channel_leases SET source_address = ?1"
                                           " WHERE id = ?2 AND source_address IS NOT ?1");
    db_bind_text(st, copy_ip(address, ip) ? ip : NULL);
    db_bind_text(st, lease_id);
    return db_run(st);
}

static void put_if_known(struct fsm_json *details, const char *key, struct blob value)
{
    if (value.len > 0) {
        fsm_json_str(details, key, value);
    }
}

int lease_put_address(struct fsm_ctx *x, const char *lease_id, struct fsm_json *details)
{
    char ip[IP_TEXT_MAX_BYTES + 1] = "";
    char device_id[UUID_TEXT_MAX] = "";
    int rc = x->v->level < LEVEL_SESSION_CONTEXT ? 0 : lease_address(x, lease_id, ip);
    put_if_known(details, "source_address", blob_str(ip));
    if (rc == 0 && x->v->level >= LEVEL_31) {
        rc = fsm_one_text(fsm_select(x->db,
                                     "SELECT coalesce(device_id, '') FROM service_channel_leases"
                                     " WHERE id = ?",
                                     lease_id),
                          device_id, sizeof device_id);
        rc = rc < 0 ? rc : wireguard_is_device(x->db, x->v->level, device_id);
    }
    if (rc == 1) {
        fsm_json_text(details, "via", "wireguard");
    }
    return rc < 0 ? rc : 0;
}

/* A user controls the entry node on their own device, so only an authority is trusted to speak for a browser. On a relayed path
 * the serving node sees no address, and the lease has the one that an authority saw. */
static int find_address(struct fsm_ctx *x, const struct session_report *r, const char *lease_id,
                        char ret[IP_TEXT_MAX_BYTES + 1])
{
    if (authority_is_present(x->f, &r->entry_node_id) && copy_ip(r->browser_address, ret)) {
        return 0;
    }
    return copy_ip(r->peer_address, ret) ? 0 : lease_address(x, lease_id, ret);
}

/* In the order of preference: the temporary grant of an access request that allows the account, or that the lease stands on if there
 * is no account; the approval of the lease; and its event, for a report that arrives after the lease has ended.
 *
 * From level 31 (?5), an approval takes part in a lease beside other grants. A temporary grant without accounts then counts under any
 * lease, and the approval of a lease does not count for the keyless account (?6) of another grant. */
#define LEASE_APPROVAL_HAS_ACCOUNT                                                                \
    "NOT EXISTS (SELECT 1 FROM access_requests WHERE id = ?1 AND NOT instr(',' ||"                \
    " coalesce(account, '') || ',', ',' || ?6 || ','))"
#define APPROVER                                                                                  \
    "SELECT g.created_by_user_id AS actor, 0 AS rank, g.id FROM admin_users u JOIN access_grants" \
    " g ON g.subject_kind = 'user' AND g.subject_id = u.id AND g.resource_id = ?3 WHERE u.login"  \
    " = ?2 AND g.parent_grant_id IS NOT NULL AND CASE WHEN ?4 IS NULL THEN g.id = (SELECT"        \
    " grant_id FROM service_channel_leases WHERE id = ?1) OR (?5 AND g.ssh_logins = 'none') ELSE" \
    " instr(',' || g.ssh_logins || ',', ',' || ?4 || ',') END"                                    \
    " UNION ALL SELECT CASE WHEN g.approval AND " LEASE_APPROVAL_HAS_ACCOUNT " THEN"              \
    " l.approved_by_user_id END, 1, l.id FROM service_channel_leases l JOIN access_grants g ON"   \
    " g.id = l.grant_id WHERE l.id = ?1"                                                          \
    " UNION ALL SELECT actor_id, 2, id FROM cluster_audit_events WHERE subject_id = ?1 AND"       \
    " event_type = 'lease_approved' AND " LEASE_APPROVAL_HAS_ACCOUNT " ORDER BY 2, 3 LIMIT 1"

static int find_approver(struct fsm_ctx *x, const struct session_report *r, const char *lease_id,
                         struct session_context *c)
{
    char resource_id[UUID_TEXT_MAX];
    const bool grants_add_up = x->v->level >= LEVEL_ADDITIVE_GRANTS;
    struct db_stmt *st = fsm_select(x->db, APPROVER, lease_id);
    db_bind_opt(st, r->login);
    db_bind_text(st, fsm_id(&r->resource_id, resource_id));
    db_bind_opt(st, r->account);
    db_bind_int(st, grants_add_up);
    db_bind_opt(st, grants_add_up && r->event == SESSION_SSH_ALLOWED ? r->account : blob_str(""));
    const int rc = db_step(st);
    if (rc == 1) {
        const char *actor = db_col_text(st, "actor");
        const size_t prefix = strlen(ACTOR_USER);
        text_copy(c->approver, sizeof c->approver,
                  blob_str(strncmp(actor, ACTOR_USER, prefix) == 0 ? actor + prefix : actor));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* Each connection to a resource with roles can use any grant of the lease. The session therefore has the approvers of all requests
 * that were in force at some time since it opened. */
static int add_role_approvers(struct fsm_ctx *x, const char *session_id, struct session_context *c)
{
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT q.approved_by FROM access_sessions s JOIN organization_resources r ON r.id ="
        " s.resource_id JOIN access_requests q ON q.user_id = s.user_id AND q.resource_id = r.id "
        "WHERE"
        " s.id = ? AND r.has_roles AND q.approved_by IS NOT NULL AND coalesce(q.lease_id, "
        "s.lease_id) ="
        " s.lease_id AND coalesce(q.ended_at, q.expires_at) > s.opened_at AND q.expires_at > "
        "s.opened_at"
        " ORDER BY q.approved_at, q.id",
        session_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        accounts_add(c->approver, APPROVERS_MAX_BYTES, db_col_text(st, "approved_by"));
    }
    db_done(st);
    return rc;
}

static int load(struct fsm_ctx *x, const char *session_id, struct session_context *ret)
{
    struct db_stmt *st = fsm_select(
        x->db, "SELECT source_address, account, approved_by FROM access_sessions WHERE id = ?",
        session_id);
    const int rc = db_step(st);
    if (rc == 1) {
        text_copy(ret->address, sizeof ret->address, blob_str(db_col_text(st, "source_address")));
        text_copy(ret->accounts, sizeof ret->accounts, blob_str(db_col_text(st, "account")));
        text_copy(ret->approver, sizeof ret->approver, blob_str(db_col_text(st, "approved_by")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int store(struct fsm_ctx *x, const char *session_id, const struct session_context *c)
{
    struct db_stmt *st = db_prepare(x->db, "UPDATE access_sessions SET source_address = ?,"
                                           " account = ?, approved_by = ? WHERE id = ?");
    db_bind_opt(st, blob_str(c->address));
    db_bind_opt(st, blob_str(c->accounts));
    db_bind_opt(st, blob_str(c->approver));
    db_bind_text(st, session_id);
    return db_run(st);
}

/* An account that does not fit is still in its own event. */
static void add_account(struct session_context *c, struct blob account)
{
    const size_t len = strlen(c->accounts);
    if (len + 1 + account.len < sizeof c->accounts) {
        (void)snprintf(c->accounts + len, sizeof c->accounts - len, "%s%.*s", len > 0 ? "," : "",
                       (int)account.len, (const char *)account.data);
    }
}

int session_context_add_role(struct fsm_ctx *x, const char *session_id, struct blob role)
{
    struct session_context c = {.address = ""};
    const int rc = load(x, session_id, &c);
    if (rc != 0) {
        return rc;
    }
    /* The summary has a role that does not fit. */
    (void)account_list_add(c.accounts, SSH_LOGINS_MAX_BYTES, role);
    return store(x, session_id, &c);
}

static int add_database_summary(struct fsm_ctx *x, const struct session_report *r,
                                const char *session_id, struct fsm_json *details)
{
    const int64_t statements = (int64_t)(r->statement_count & INT64_MAX);
    const int64_t errors = (int64_t)(r->error_count & INT64_MAX);
    fsm_json_str(details, "database_roles", r->database_roles);
    put_if_known(details, "database_names", r->database_names);
    fsm_json_int(details, "statement_count", statements);
    fsm_json_int(details, "error_count", errors);
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE access_sessions SET database_roles = ?, database_names = ?,"
               " statement_count = ?, error_count = ? WHERE id = ?");
    db_bind_opt(st, r->database_roles);
    db_bind_opt(st, r->database_names);
    db_bind_int(st, statements);
    db_bind_int(st, errors);
    db_bind_text(st, session_id);
    return db_run(st);
}

static void put_restricted_key(struct blob hash, struct fsm_json *details)
{
    AUTO_BUF(fingerprint, 2 * hash.len);
    ssh_put_fingerprint(hash, &fingerprint);
    fsm_json_text(details, "method", "restricted_key");
    fsm_json_str(details, "key_fingerprint", buf_blob(&fingerprint));
}

int session_context_add(struct fsm_ctx *x, const struct session_report *r, const char *session_id,
                        struct fsm_json *details)
{
    struct session_context c = {.address = ""};
    char lease_id[UUID_TEXT_MAX];
    if (x->v->level < LEVEL_SESSION_CONTEXT) {
        return 0;
    }
    (void)fsm_id(&r->lease_id, lease_id);
    char of_device[IP_TEXT_MAX_BYTES + 1] = "";
    const int is_wireguard = wireguard_address(x, &r->entry_node_id, r->device_key,
                                               r->browser_address, of_device);
    int rc = is_wireguard < 0 ? is_wireguard : load(x, session_id, &c);
    /* The lease and the grants at the end of a session say nothing about its start. */
    if (rc == 0 && c.address[0] == '\0' && r->event != SESSION_CLOSED) {
        memcpy(c.address, of_device, sizeof c.address);
        rc = is_wireguard == 1 ? 0 : find_address(x, r, lease_id, c.address);
    }
    /* Each account of a session has its own approver, or none. The session keeps the first one. */
    const bool first = c.accounts[0] == '\0';
    struct session_context event = c;
    if (rc == 0 && (first ? r->event != SESSION_CLOSED : r->event == SESSION_SSH_ALLOWED)) {
        rc = find_approver(x, r, lease_id, &event);
    }
    if (rc == 0 && x->v->level >= LEVEL_31 && r->event != SESSION_CLOSED) {
        rc = add_role_approvers(x, session_id, &event);
    }
    if (rc != 0) {
        return rc;
    }
    if (first || c.approver[0] == '\0') {
        memcpy(c.approver, event.approver, sizeof c.approver);
    }
    if (r->event == SESSION_SSH_ALLOWED) {
        add_account(&c, r->account);
    }
    const struct blob account = session_event_is_ssh_login(r->event) ? r->account
                                                                     : blob_str(c.accounts);
    put_if_known(details, account.len > 0 ? "account" : "account_claimed",
                 account.len > 0 ? account : r->account);
    /* Below LEVEL_AUDITED_SSH_KEYS, a report cannot have a key. */
    if (r->event == SESSION_SSH_ALLOWED && r->restricted_key_hash.len > 0) {
        put_restricted_key(r->restricted_key_hash, details);
    }
    put_if_known(details, "source_address", blob_str(c.address));
    put_if_known(details, "via", blob_str(is_wireguard == 1 ? "wireguard" : ""));
    put_if_known(details, "approved_by", blob_str(event.approver));
    if (r->event == SESSION_CLOSED) {
        fsm_json_int(details, "opened_at", r->opened_at_ms);
    }
    /* Below level 31, a report cannot have a summary. */
    if (r->event == SESSION_CLOSED && r->database_roles.len > 0) {
        rc = add_database_summary(x, r, session_id, details);
    }
    return rc != 0 ? rc : store(x, session_id, &c);
}

int sessions_add_approver(struct fsm_ctx *x, const char *user_id, const char *resource_id)
{
    struct node_ids open = {0};
    if (x->v->level < LEVEL_31) {
        return 0;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT id FROM access_sessions WHERE closed_at IS NULL AND"
                                    " user_id = ? AND resource_id = ? ORDER BY id",
                                    user_id);
    db_bind_text(st, resource_id);
    int rc = node_ids_read(st, "id", &open);
    for (size_t i = 0; rc == 0 && i < open.count; i++) {
        struct session_context c = {.address = ""};
        rc = load(x, open.id[i], &c);
        rc = rc != 0 ? rc : add_role_approvers(x, open.id[i], &c);
        rc = rc != 0 ? rc : store(x, open.id[i], &c);
    }
    node_ids_fini(&open);
    return rc;
}

int session_login_is_audited(struct fsm_ctx *x, const char *session_id, const char *event,
                             struct blob account)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT 1 FROM cluster_audit_events WHERE subject_id = ? AND"
                                    " event_type = ? AND json_extract(details, '$.account') = ?",
                                    session_id);
    db_bind_text(st, event);
    db_bind_opt(st, account);
    return fsm_exists(st);
}
