/* The grants that do not cover a denied user and resource, but would after a change. They name teams and labels, so only a caller
 * with a cluster-wide role gets them. */
#include "authority/nouns/access/explain/explain_impl.h"

#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/scope.h"
#include "authority/nouns/access/grants/summary.h"

#define TEAMS_TRIED_MAX 50
#define MISSES_OF_KIND_MAX 3

struct miss_list {
    const struct explanation *e;
    struct mp_writer *w;
    uint32_t count;
};

struct miss {
    const char *team, *labels, *accounts;
};

/* Takes over the detail. */
static void put_miss(struct miss_list *l, const char *reason, struct miss miss, char *detail)
{
    struct mp_doc d;
    mp_doc_begin(l->w, &d);
    mp_doc_str(l->w, &d, "reason", reason);
    mp_doc_str(l->w, &d, "detail", detail);
    access_put_text(l->w, &d, "team", miss.team == NULL ? "" : miss.team);
    access_put_text(l->w, &d, "labels", miss.labels == NULL ? "" : miss.labels);
    access_put_text(l->w, &d, "accounts", miss.accounts == NULL ? "" : miss.accounts);
    mp_doc_end(l->w, &d);
    l->count++;
    free(detail);
}

struct db_stmt *explain_select_teams(const struct explanation *e)
{
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT DISTINCT t.id, t.name, t.idp_id IS NOT NULL OR t.peer_id IS NOT NULL AS external"
        " FROM " COVERAGE_PAIRS " JOIN teams t ON t.id = g.subject_id WHERE r.id = ?"
        " ORDER BY external, t.name LIMIT ?",
        e->resource_id);
    db_bind_int(st, TEAMS_TRIED_MAX);
    return st;
}

int explain_team_allows(const struct explanation *e, const char *team_id)
{
    struct access_result r;
    struct access_decision d;
    int rc = explain_evaluate(e, &(struct access_pair){SUBJECT_TEAM, team_id, e->resource_id},
                              &e->question, &r);
    if (rc == 0) {
        r.facts.subject = e->result.facts.subject;
        access_decide(&r.facts, &e->question, &d);
        rc = d.verdict == ACCESS_ALLOW;
        access_decision_fini(&d);
    }
    access_result_fini(&r);
    return rc;
}

static int put_teams(struct miss_list *l)
{
    const uint32_t last = l->count + MISSES_OF_KIND_MAX;
    struct db_stmt *st = explain_select_teams(l->e);
    int rc = 0;
    while (rc >= 0 && l->count < last && (rc = db_step(st)) == 1) {
        const struct miss miss = {.team = db_col_text(st, "name")};
        rc = explain_team_allows(l->e, db_col_text(st, "id"));
        if (rc == 1 && db_col_int(st, "external") == 0) {
            put_miss(l, "not_in_team", miss,
                     xasprintf("The team %s has access, but the user is not a member.", miss.team));
        } else if (rc == 1) {
            put_miss(l, "not_in_provider_group", miss,
                     xasprintf("The team %s has access, but its identity provider or peer does not "
                               "list the user as a member.",
                               miss.team));
        }
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int put_label_mismatches(struct miss_list *l)
{
    int rc;
    struct db_stmt *st = fsm_select(
        l->e->db,
        "SELECT DISTINCT g.selector, (SELECT name FROM teams WHERE id = g.subject_id) AS team"
        " FROM " COVERAGE_LABEL_MISMATCHES("?1", "?2") " ORDER BY 1, 2 LIMIT ?3",
        l->e->subject_id);
    db_bind_text(st, l->e->resource_id);
    db_bind_int(st, MISSES_OF_KIND_MAX);
    while ((rc = db_step(st)) == 1) {
        const struct miss miss = {.team = db_col_text(st, "team"),
                                  .labels = db_col_text(st, "selector")};
        put_miss(l, "label_mismatch", miss,
                 xasprintf("A grant of the %s%s selects the labels %s, which the resource does not "
                           "match.",
                           miss.team[0] == '\0' ? "user" : "team ", miss.team, miss.labels));
    }
    db_done(st);
    return rc;
}

static const char *describe_exclusion(struct db_stmt *grant)
{
    if (!db_col_is_null(grant, "protocols")) {
        return "its --protocol or its account options exclude it";
    }
    return db_col_is_null(grant, "pattern")
               ? "its account options open nothing there"
               : "covers only the resources that enforce its account options";
}

static int put_exclusions(struct miss_list *l)
{
    if (fsm_level(l->e->fsm) < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    int rc;
    struct db_stmt *st = fsm_select(
        l->e->db,
        "SELECT coalesce(g.name, g.id) AS name, g.pattern, g.protocols, (SELECT name FROM teams "
        "WHERE"
        " id = g.subject_id) AS team FROM " COVERAGE_EXCLUSIONS("?1", "?2") " ORDER BY 1 LIMIT ?3",
        l->e->subject_id);
    db_bind_text(st, l->e->resource_id);
    db_bind_int(st, MISSES_OF_KIND_MAX);
    while ((rc = db_step(st)) == 1) {
        put_miss(l, "not_covered", (struct miss){.team = db_col_text(st, "team")},
                 xasprintf("The grant %s selects this resource, but %s.", db_col_text(st, "name"),
                           describe_exclusion(st)));
    }
    db_done(st);
    return rc;
}

/* Whether an expired grant would cover the resource if it were created again. */
static bool expired_grant_covers(const struct explanation *e, struct db_stmt *event)
{
    const struct scope_terms terms = {.protocols = db_col_text(event, "protocols"),
                                      .ssh_logins = db_col_text(event, "accounts"),
                                      .db_roles = db_col_text(event, "roles"),
                                      .kube_groups = db_col_text(event, "group_names"),
                                      .selects_many = db_col_int(event, "selects_many") != 0};
    return fsm_level(e->fsm) < LEVEL_GRANT_PROTOCOLS ||
           scope_of(&terms, &e->result.facts.resource) != SCOPE_EXCLUDED;
}

/* The names that an expired grant had for this resource. An event of release 0.3.0 lacks superuser_role, and yields too few. */
static void find_expired_accounts(enum resource_kind kind, struct db_stmt *event,
                                  char ret[SSH_LOGINS_MAX_BYTES + 1])
{
    const struct blob logins = blob_str(db_col_text(event, "accounts"));
    unsigned role_terms = ROLE_TERMS_ALL;
    if (!resource_has_roles(kind)) {
        text_copy(ret, SSH_LOGINS_MAX_BYTES + 1, logins);
        return;
    }
    if (!db_col_is_null(event, "roles") || !db_col_is_null(event, "group_names")) {
        role_terms |= ROLE_TERM_SEPARATE;
    } else if (db_col_int(event, "no_superuser") != 0) {
        role_terms |= ROLE_TERM_NO_SUPERUSER;
    }
    const char *option = db_col_text(event, kind == RESOURCE_DATABASE ? "roles" : "group_names");
    access_find_roles(role_terms, logins, blob_str(option), ret);
}

/* The leader deletes a grant soon after it expires, so only the audit log knows it. */
static int put_expired(struct miss_list *l)
{
    const struct explanation *e = l->e;
    struct db_stmt *st = fsm_select(
        e->db,
        "SELECT iif(a.details ->> 'subject_kind' = 'team', a.details ->> 'subject_name', NULL) AS"
        " team, a.details ->> 'ssh_logins' AS accounts, a.details ->> 'db_roles' AS roles,"
        " a.details ->> 'kube_groups' AS group_names, a.details ->> 'resource_name' <> r.name AND"
        " a.details ->> 'superuser_role' IS NULL AS no_superuser, a.details ->> 'protocols' AS "
        "protocols,"
        " a.details ->> 'resource_name' <> r.name AS selects_many"
        " FROM organization_resources r CROSS JOIN"
        " cluster_audit_events a WHERE r.id = ?1 AND a.seq > ?2 AND a.event_type = 'grant_deleted'"
        " AND a.created_at >= r.created_at AND a.details ->> 'reason' = 'grant_expired' AND"
        " a.details ->> 'parent_grant_id' IS NULL AND coalesce(a.organization_id, '') ="
        " r.organization_id AND r.name GLOB (a.details ->> 'resource_name') AND (a.details ->>"
        " 'subject_kind', a.details ->> 'subject_name') IN (SELECT 'user', ?3 UNION ALL SELECT"
        " 'team', t.name FROM team_members m JOIN teams t ON t.id = m.team_id WHERE m.user_id = ?4)"
        " AND NOT (?5 AND a.details ->> 'db_roles' IS 'none')"
        " ORDER BY a.seq DESC",
        e->resource_id);
    db_bind_int(st, explain_first_event(e));
    db_bind_text(st, e->subject);
    db_bind_text(st, e->subject_id);
    db_bind_int(st, e->result.facts.resource.kind == RESOURCE_DATABASE);
    int rc;
    do {
        rc = db_step(st);
    } while (rc == 1 && !expired_grant_covers(e, st));
    if (rc == 1) {
        char accounts[SSH_LOGINS_MAX_BYTES + 1];
        find_expired_accounts(e->result.facts.resource.kind, st, accounts);
        const struct miss miss = {.team = db_col_text(st, "team"), .accounts = accounts};
        put_miss(l, "grant_expired", miss,
                 xasprintf("A grant of the %s%s for this resource has expired.",
                           miss.team[0] == '\0' ? "user" : "team ", miss.team));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int explain_put_near_misses(const struct explanation *e, struct mp_writer *w)
{
    struct miss_list l = {.e = e, .w = w};
    const size_t at = mp_list_begin(w);
    int rc = 0;
    if (e->sees_cluster && e->kind == SUBJECT_USER && e->result.decision.verdict == ACCESS_DENY &&
        !e->result.facts.subject.disabled) {
        if ((rc = put_expired(&l)) == 0 && (rc = put_exclusions(&l)) == 0 &&
            (rc = put_teams(&l)) == 0) {
            rc = put_label_mismatches(&l);
        }
    }
    mp_list_end(w, at, l.count);
    return rc;
}
