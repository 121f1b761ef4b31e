#include "authority/nouns/access/resource_credential.h"

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/evaluate.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/access/requests/request_rules.h"
#include "wire/credential.h"
#include "wire/protocol.h"

int resource_credential_judge(struct prepare *p, const struct uuid *resource_id,
                              struct blob protocol, struct blob target, struct blob credential)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(
        fsm_db(p->fsm),
        "SELECT 1 FROM organization_resources WHERE id = ?1 AND protocol"
        " = ?2 AND credential_ref IS ?3 AND (?3 IS NOT '" CREDENTIAL_POD_REF
        "' OR target_ref IS ?4)",
        fsm_id(resource_id, id));
    db_bind_opt(st, protocol);
    db_bind_opt(st, credential);
    db_bind_opt(st, target);
    if (fsm_exists(st) == 1 || credential.len == 0) {
        return 0;
    }
    return credential_judge(protocol, target, credential, p->em);
}

/* Returns 1 if the column has changed. */
static int store_has_roles(struct fsm_ctx *x, const char *resource_id, struct blob protocol,
                           struct blob credential)
{
    struct blob name;
    struct db_stmt *st = fsm_select(
        x->db,
        "UPDATE organization_resources SET has_roles = nullif(?2, 0) WHERE"
        " id = ?1 AND has_roles IS NOT nullif(?2, 0)",
        resource_id);
    db_bind_int(st, protocol_family(protocol) != FAMILY_OTHER &&
                        credential_kind(credential, &name) != CREDENTIAL_NONE);
    const int rc = db_run(st);
    return rc != 0 ? rc : db_changes(x->db) > 0;
}

int resource_credential_apply(struct fsm_ctx *x, const char *resource_id, struct blob protocol,
                              struct blob credential)
{
    if (x->v->level < LEVEL_RESOURCE_ROLES) {
        return 0;
    }
    int rc = store_has_roles(x, resource_id, protocol, credential);
    if (rc == 1) {
        struct db_stmt *st = fsm_select(
            x->db, "SELECT id FROM service_channel_leases WHERE resource_id = ? ORDER BY id",
            resource_id);
        rc = fsm_leases_end(x, st, "resource_changed");
    }
    if (rc != 0 || x->v->level < LEVEL_ROLE_OPTIONS) {
        return rc;
    }
    return requests_review_resource(x, resource_id);
}

/* The first release stored any credential for any protocol. Nodes have ignored those of MySQL and Kubernetes, and still must. */
int resource_credentials_upgrade(struct fsm_ctx *x)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id, protocol, credential_ref FROM organization_resources"
               " WHERE credential_ref IS NOT NULL ORDER BY id");
    int rc = 0, more = 0;
    while (rc >= 0 && (more = db_step(st)) == 1) {
        const struct blob protocol = blob_str(db_col_text(st, "protocol"));
        if (protocol_family(protocol) == FAMILY_POSTGRES) {
            rc = store_has_roles(x, db_col_text(st, "id"), protocol,
                                 blob_str(db_col_text(st, "credential_ref")));
        }
    }
    db_done(st);
    return more < 0 ? more : rc < 0 ? rc : 0;
}

_Static_assert(ROLE_TERM_LOGIN == 1 && ROLE_TERM_RECORD == 2 && ROLE_TERM_SEPARATE == 8,
               "the statement below has these bits");
#define GRANT_WITH(which, condition)                                                           \
    "(SELECT coalesce(g.name, g.id) FROM access_grants g WHERE g.resource_id = r.id AND " which  \
    " AND g.parent_grant_id IS NULL AND " condition " ORDER BY g.id LIMIT 1)"
/* clang-format off */
#define DEPENDENTS(which)                                                                              \
    "SELECT iif(organization_id = '', name, organization_id || '/' || name) AS name, protocol, record," \
    SQL_CREDENTIAL_IGNORED " AS ignored,"                                                               \
    GRANT_WITH(which, "g.record IS NOT NULL AND g.role_terms & 2") " AS recorded_grant,"                \
    GRANT_WITH(which, "g.role_terms & 8 AND " COVERAGE_OPENS) " AS grant_with_option,"                  \
    GRANT_WITH(which, "g.ssh_logins <> 'none' AND g.role_terms & 1") " AS grant_with_roles"             \
    " FROM organization_resources r WHERE r.id = ?1 AND r.has_roles IS NULL"
/* clang-format on */

static int check_dependents(struct fsm_ctx *x, struct db_stmt *row, bool of_grant)
{
    const char *name = db_col_text(row, "name"), *grant = db_col_text(row, "recorded_grant");
    const char
        *remedy = db_col_int(row, "ignored") != 0
                      ? "remove its ignored credential with --credential none and set it again"
                      : "set --credential on the resource";
    if (!db_col_is_null(row, "record") || (of_grant && grant[0] != '\0')) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(recording_requires_credential),
                          "--record requires that %s has a credential, because the client's TLS "
                          "would hide its requests; use --record off, or %s",
                          name, remedy);
    }
    if (grant[0] != '\0') {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(credential_required_by_grant),
                          "a grant has --record, which requires that %s has a credential; run `rap "
                          "grant set %s --record off` first",
                          name, grant);
    }
    const char *option = strcmp(db_col_text(row, "protocol"), "kubernetes") == 0 ? "--kube-group"
                                                                                 : "--db-role";
    grant = db_col_text(row, "grant_with_option");
    if (grant[0] == '\0') {
        option = "--login";
        grant = db_col_text(row, "grant_with_roles");
    }
    if (grant[0] != '\0') {
        fsm_warn(x,
                 "the %s of grant %s has no effect, because the users of %s log in with their "
                 "own credentials; to enforce it, %s",
                 option, grant, name, remedy);
    } else if (db_col_int(row, "ignored") != 0 && !of_grant) {
        fsm_warn(x,
                 "the credential of %s dates from a release that could not use it; to use it, %s",
                 name, remedy);
    }
    return 0;
}

int resource_credential_check(struct fsm_ctx *x, const char *resource_id, const char *grant_id)
{
    if (x->v->level < LEVEL_RESOURCE_ROLES) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, grant_id != NULL ? DEPENDENTS("g.id = ?2") : DEPENDENTS("?2 IS NULL"), resource_id);
    db_bind_text(st, grant_id);
    int rc = db_step(st);
    if (rc == 1 && protocol_family(blob_str(db_col_text(st, "protocol"))) != FAMILY_OTHER) {
        rc = check_dependents(x, st, grant_id != NULL);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}
