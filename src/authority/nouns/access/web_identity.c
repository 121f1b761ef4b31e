/* The identity that a serving node sends to a web application, and the keys that verify it. */
#include "authority/nouns/access/web_app.h"

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/resource_check.h"
#include "authority/nouns/membership/node.h"
#include "authority/nouns/node_config/peers.h"
#include "pki/jwt.h"
#include "wire/messages/access_msg.h"

/* --- leases --- */

/* Whether another grant admits connections after the confirmation window of the lease's own grant, which is the first. */
static bool outlasts_own_window(struct mp_list grants)
{
    struct mp_reader r;
    int64_t own_ms = 0;
    mp_reader_init(&r, grants.raw);
    for (uint32_t i = 0; i < grants.count; i++) {
        struct lease_grant g;
        if (msg_decode(&lease_grant_desc, MSG_STRICT, mp_get_bin(&r, grants.raw.len), &g) != 0) {
            return true;
        }
        const int64_t until_ms = g.connect_until_ms == 0 ? INT64_MAX : g.connect_until_ms;
        if (i == 0) {
            own_ms = until_ms;
        } else if (until_ms > own_ms) {
            return true;
        }
    }
    return false;
}

/* The names of teams are hidden from organizations, so their self-service resources get none. Of the grants with --confirm or
 * --devices, only grant_id adds its team. */
static int put_teams(struct db *state, const char *user_id, const char *resource_id,
                     const char *grant_id, struct buf *out, bool *ret_truncated)
{
    struct db_stmt *st = fsm_select(
        state,
        "SELECT DISTINCT t.name FROM " COVERAGE_TEAMS(
            "?1", "?2") " AND r.self_service IS NOT 1 AND (g.id = ?3 OR " COVERAGE_WITHOUT_PRESENCE
                        ") ORDER BY t.name",
        user_id);
    db_bind_text(st, resource_id);
    db_bind_text(st, grant_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        const char *separator = out->len == 0 ? "" : ",";
        const char *name = db_col_text(st, "name");
        if (out->len + strlen(separator) + strlen(name) > IDENTITY_TEAMS_MAX_BYTES) {
            *ret_truncated = true;
            break;
        }
        buf_add_str(out, separator);
        buf_add_str(out, name);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* Users can choose their name at an identity provider. The suffix keeps a user who chose "admin" from being the application's
 * administrator. It is "sso" after the provider was deleted. */
#define USER_NAME                                                                              \
    "coalesce(u.login || coalesce((SELECT '@' || coalesce(i.name, 'sso') FROM idp_people p"    \
    " LEFT JOIN idps i ON i.id = p.idp_id WHERE p.user_id = u.id AND p.joined = 0 ORDER BY"    \
    " i.name IS NULL, i.name LIMIT 1), ''), 'node:' || e.name)"

/* Kubernetes has no subject ID, so its name must be unique. A login such as ana@corp, which could be the result of USER_NAME for
 * another user, therefore gets a prefix that no peer can have. The name of a provider contains no dot. */
#define KUBERNETES_USER_NAME                                                                        \
    "iif(u.login GLOB '*@*' AND u.login NOT GLOB '*:*' AND " USER_NAME " = u.login AND"             \
    " rtrim(u.login, 'abcdefghijklmnopqrstuvwxyz0123456789-') GLOB '*@', 'user:', '') || " USER_NAME

#define IDENTITY_OF_LEASE(name, condition)                                                          \
    "SELECT coalesce(u.id, e.id) AS subject_id, l.resource_id, l.grant_id, " name " AS user FROM"   \
    " service_channel_leases l JOIN organization_resources r ON r.id = l.resource_id JOIN"          \
    " nodes e ON e.id = l.entry_node_id LEFT JOIN admin_users u ON u.id = l.user_id WHERE l.id = ?" \
    condition

int web_app_put_identity(struct db *state, const char *lease_id, struct mp_list grants,
                         bool for_kubernetes, struct buf *out)
{
    struct lease_identity identity = {.teams_truncated = false};
    struct db_stmt *st = fsm_select(state,
                                    for_kubernetes
                                        ? IDENTITY_OF_LEASE(KUBERNETES_USER_NAME, "")
                                        : IDENTITY_OF_LEASE(USER_NAME, " AND r.identity = 1"),
                                    lease_id);
    int rc = db_step(st);
    if (rc != 1) {
        db_done(st);
        return rc;
    }
    const char *subject_id = db_col_text(st, "subject_id");
    AUTO_BUF(teams, IDENTITY_TEAMS_MAX_BYTES + 1);
    rc = uuid_parse(subject_id, &identity.subject_id) != 0 ? -ERR_CORRUPT : 0;
    if (rc == 0 && !for_kubernetes) {
        const char *grant_id = outlasts_own_window(grants) ? "" : db_col_text(st, "grant_id");
        rc = put_teams(state, subject_id, db_col_text(st, "resource_id"), grant_id, &teams,
                       &identity.teams_truncated);
    }
    if (rc == 0) {
        identity.user = blob_str(db_col_text(st, "user"));
        identity.teams = buf_blob(&teams);
        msg_encode(&lease_identity_desc, &identity, out);
        rc = out->err;
    }
    db_done(st);
    return rc;
}

#define SERVING_NODES(rows, sends_identity, condition)                                   \
    "SELECT DISTINCT coalesce(r.node_id, m.node_id) AS node_id FROM " rows " LEFT JOIN"  \
    " egress_pool_members m ON m.pool_id = r.egress_pool_id WHERE " sends_identity " AND" \
    " coalesce(r.node_id, m.node_id) IS NOT NULL AND " condition
#define SERVING_NODES_OF(x, rows, condition)             \
    ((x)->v->level < LEVEL_RESOURCE_ROLES                \
         ? SERVING_NODES(rows, "r.identity = 1", condition) \
         : SERVING_NODES(rows, "(r.identity = 1 OR (r.has_roles AND r.protocol = 'kubernetes'))", condition))
#define NODES_OF_USER(x) \
    SERVING_NODES_OF(x, "service_channel_leases l CROSS JOIN organization_resources r ON r.id = l.resource_id", "l.user_id = ?")
#define NODES_WITH_LEASES(x) \
    SERVING_NODES_OF(x, "organization_resources r", "EXISTS (SELECT 1 FROM service_channel_leases WHERE resource_id = r.id)")

int web_app_tell_user(struct fsm_ctx *x, const struct told_row *row)
{
    char user[TOLD_TEXT_MAX + 1];
    if (x->v->level < LEVEL_WEB_APPS) {
        return 0;
    }
    return fsm_nodes_config(x,
                            fsm_select(x->db, NODES_OF_USER(x), told_text(row, "user_id", user)));
}

int web_app_tell_all(struct fsm_ctx *x, const struct told_row *row)
{
    (void)row;
    if (x->v->level < LEVEL_WEB_APPS) {
        return 0;
    }
    const int rc = fsm_nodes_config(x, db_prepare(x->db, NODES_WITH_LEASES(x)));
    return rc != 0 ? rc : TOLD_FOR_ALL_ROWS;
}

/* --- keys --- */

/* A node reports its key in its facts, which need not be JSON. A key that is not valid is left out, because it would make the whole
 * set unusable. */
static uint32_t put_key(struct db *state, const char *node_id, struct mp_writer *w)
{
    char fact[JWT_PUBLIC_KEY_TEXT_MAX + 1];
    struct jwk key;
    struct mp_doc d;
    struct db_stmt *st = fsm_select(state,
                                    "SELECT CAST(json_extract(facts, '$." JWT_KEY_FACT "') AS TEXT)"
                                    " FROM nodes WHERE id = ? AND json_valid(facts)",
                                    node_id);
    if (fsm_one_text(st, fact, sizeof fact) != 1 || !jwk_parse(fact, &key)) {
        return 0;
    }
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "kty", "EC");
    mp_doc_str(w, &d, "crv", "P-256");
    mp_doc_str(w, &d, "use", "sig");
    mp_doc_str(w, &d, "alg", "ES256");
    mp_doc_str(w, &d, "kid", key.id);
    mp_doc_str(w, &d, "x", key.x);
    mp_doc_str(w, &d, "y", key.y);
    mp_doc_end(w, &d);
    return 1;
}

static int find_resource(struct fsm *f, const char *resource, bool anonymous,
                         char ret[UUID_TEXT_MAX], struct errmsg *em)
{
    struct uuid id = UUID_NIL;
    int rc = 0;
    if (anonymous) {
        (void)uuid_parse(resource, &id); /* No resource has the nil id. */
    } else {
        rc = query_resolve(f, &rows_resources, resource, &id, em);
    }
    if (rc != 0) {
        return rc;
    }
    uuid_format(&id, ret);
    rc = fsm_exists(fsm_select(
        fsm_db(f), "SELECT 1 FROM organization_resources WHERE id = ? AND identity = 1", ret));
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    if (anonymous) {
        return errmsg_set(em, -ERR_NOT_FOUND, "no resource with this id has --identity on");
    }
    return errmsg_set(
        em, -ERR_NOT_FOUND,
        "resource %.130s does not send identity headers: run `rap resource set %.130s "
        "--identity on`",
        resource, resource);
}

int web_app_put_jwks(struct fsm *f, const char *resource, bool anonymous, struct mp_writer *w,
                     struct errmsg *em)
{
    char id[UUID_TEXT_MAX];
    struct mp_doc d;
    uint32_t count = 0;
    int rc = find_resource(f, resource, anonymous, id, em);
    if (rc != 0) {
        return rc;
    }
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "keys");
    const size_t at = mp_list_begin(w);
    struct db_stmt *st = resource_serving_nodes(fsm_db(f), id);
    while ((rc = db_step(st)) == 1) {
        count += put_key(fsm_db(f), db_col_text(st, "id"), w);
    }
    db_done(st);
    mp_list_end(w, at, count);
    mp_doc_end(w, &d);
    return rc;
}
