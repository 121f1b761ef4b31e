#include "authority/nouns/access/grants/grant_unique.h"

#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/scope.h"
#include "authority/state/fsm_person.h"
#include "wire/messages/ssh_login.h"
#include "wire/protocol.h"

/* The last condition lets the index skip the subject's grants for other resources. */
#define SAME_TARGET(columns, more)                                                                \
    "SELECT " columns " FROM access_grants WHERE subject_kind = ?1 AND subject_id = ?2 AND id <> ?3" \
    " AND (resource_id = ?4 OR (organization_id = ?5 AND pattern = ?6)) AND resource_id IN (SELECT ?4" \
    " UNION ALL SELECT resource_id FROM access_grants WHERE subject_kind = ?1 AND subject_id = ?2 AND" \
    " pattern IS NOT NULL)" more

/* Stands for the default of a grant without --login, if the subject is not one user. No account has this name. */
#define OWN_ACCOUNTS "*"
/* What a grant without --login means for the subject ?1 on the resource ?2. */
#define DEFAULT_ACCOUNT                                                                    \
    "SELECT coalesce((SELECT 'none' FROM organization_resources WHERE id = ?2 AND has_roles)," \
    " (SELECT login FROM admin_users WHERE id = ?1), '" OWN_ACCOUNTS "')"

/* The statement refers to these texts. */
struct grant_ids {
    char grant[UUID_TEXT_MAX], subject[UUID_TEXT_MAX];
};

static struct db_stmt *select_same_target(struct fsm_ctx *x, const struct grant_create *b,
                                          const struct grant_terms *t, struct grant_ids *ids)
{
    const bool level_30 = x->v->level >= LEVEL_SEVERAL_GRANTS;
    struct db_stmt *st = db_prepare(
        x->db, level_30
                   ? SAME_TARGET("id, name, ssh_logins", " AND coalesce(selector, '') = ?7 AND"
                                                         " parent_grant_id IS NULL ORDER BY id")
               : b->pattern.len > 0
                   ? SAME_TARGET("1", "")
                   : "SELECT 1 FROM access_grants WHERE subject_kind = ?1 AND subject_id = ?2 AND"
                     " resource_id = ?4");
    db_bind_textn(st, (const char *)b->subject_kind.data, b->subject_kind.len);
    db_bind_text(st, fsm_id(&b->subject_id, ids->subject));
    db_bind_text(st, fsm_id(&b->grant_id, ids->grant));
    db_bind_text(st, t->resource);
    if (level_30 || b->pattern.len > 0) {
        db_bind_text(st, t->pattern.organization);
        db_bind_text(st, t->pattern.names);
    }
    if (level_30) {
        db_bind_text(st, t->pattern.selector);
    }
    return st;
}

/* Returns 1 if accounts can tell the grants for this target apart. They mean nothing for a subnet or a plain TCP service. */
static int accounts_distinguish(struct fsm_ctx *x, const struct grant_create *b,
                                const struct grant_terms *t)
{
    if (x->v->level < LEVEL_ADDITIVE_GRANTS || blob_equal(b->subject_kind, blob_str("network"))) {
        return 0;
    }
    return b->pattern.len > 0 ? 1
                              : fsm_exists(fsm_select(
                                    x->db,
                                    "SELECT 1 FROM organization_resources WHERE id = ? AND"
                                    " (has_roles OR (protocol = 'ssh' AND self_service IS NOT 1))",
                                    t->resource));
}

bool grant_find_shared_account(struct blob accounts, struct blob others, struct blob *ret)
{
    while (account_list_next(&accounts, ret)) {
        if (account_list_has(others, *ret)) {
            return true;
        }
    }
    return false;
}

static int refuse_duplicate(struct fsm_ctx *x, const char *grant, struct blob account)
{
    char shared[SSH_LOGIN_MAX_BYTES + 32] = "";
    if (blob_equal(account, blob_str(OWN_ACCOUNTS))) {
        (void)snprintf(shared, sizeof shared, " with the default account");
    } else if (account.len > 0 && !blob_equal(account, blob_str("none"))) {
        (void)snprintf(shared, sizeof shared, " with the account %.*s", (int)account.len,
                       (const char *)account.data);
    }
    return fsm_refuse(x, -ERR_EXISTS, WHY(grant_already_exists),
                      "a grant for this subject and resource already exists%s; change it with `rap "
                      "grant set %s`%s%s",
                      shared, grant, shared[0] == '\0' ? "" : ", or leave that account out",
                      x->person.delegated ? "" : ", or add --name to create a second grant");
}

/* --- grants with --db-role or --kube-group --- */

enum name_kind { NAMES_UNIX, NAMES_DATABASE, NAMES_KUBERNETES, NAME_KINDS };

/* An empty list stands for the default. */
struct names_by_kind {
    char list[NAME_KINDS][SSH_LOGINS_MAX_BYTES + 1];
};

static struct names_by_kind sort_names(unsigned role_terms, struct blob logins,
                                       struct blob db_roles, struct blob kube_groups)
{
    struct names_by_kind names;
    text_copy(names.list[NAMES_UNIX], sizeof names.list[0], logins);
    access_find_roles(role_terms, logins, db_roles, names.list[NAMES_DATABASE]);
    access_find_roles(role_terms, logins, kube_groups, names.list[NAMES_KUBERNETES]);
    if (blob_equal(db_roles, blob_str("none"))) {
        text_copy(names.list[NAMES_DATABASE], sizeof names.list[0], db_roles);
    }
    return names;
}

/* A wildcard or label grant has no protocol. */
static bool names_apply(enum name_kind kind, const char *protocol)
{
    switch (protocol_family(blob_str(protocol))) {
        case FAMILY_POSTGRES:
        case FAMILY_MYSQL:
            return kind == NAMES_DATABASE;
        case FAMILY_KUBERNETES:
            return kind == NAMES_KUBERNETES;
        case FAMILY_OTHER:
            break;
    }
    return kind == NAMES_UNIX || protocol[0] == '\0';
}

/* Two grants overlap if they share a name of one kind, or differ in no kind. A shared default alone does not count, so that two
 * label grants can differ in only their database roles. */
static bool names_overlap(const struct names_by_kind *a, const struct names_by_kind *b,
                          const char *protocol, struct blob *ret_shared)
{
    bool differ = false;
    for (enum name_kind kind = NAMES_UNIX; kind < NAME_KINDS; kind++) {
        if (!names_apply(kind, protocol)) {
            continue;
        }
        if (strcmp(a->list[kind], "none") != 0 &&
            grant_find_shared_account(blob_str(a->list[kind]), blob_str(b->list[kind]),
                                      ret_shared)) {
            return true;
        }
        differ = differ || strcmp(a->list[kind], b->list[kind]) != 0;
    }
    *ret_shared = blob_str("");
    return !differ;
}

/* Compares the grant with another for the same target. Returns 1 if neither has the options, so that --login decides. */
static int check_names_by_kind(struct fsm_ctx *x, const struct grant_create *b,
                               const struct grant_terms *t, const char *other_id)
{
    if (x->v->level < LEVEL_ROLE_OPTIONS) {
        return 1;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT g.*, r.protocol FROM access_grants g"
        " LEFT JOIN organization_resources r ON r.id = g.resource_id WHERE g.id = ?",
        other_id);
    int rc = db_step(st);
    unsigned own_terms = t->role_terms;
    unsigned other_terms = rc == 1 ? (unsigned)db_col_int(st, "role_terms") : 0;
    const bool has_options = ((own_terms | other_terms) & ROLE_TERM_SEPARATE) != 0;
    if (rc == 1 && x->v->level >= LEVEL_GRANT_PROTOCOLS && b->pattern.len > 0) {
        /* Without --protocol, the names in --login are only Unix accounts. */
        const char *protocols = db_col_text(st, "protocols");
        own_terms |= t->protocols[0] == '\0' ? ROLE_TERM_SEPARATE : 0;
        other_terms |= protocols[0] == '\0' ? ROLE_TERM_SEPARATE : 0;
        rc = !scope_protocols_are_disjoint(t->protocols, protocols);
    }
    if (rc == 1 && has_options) {
        const struct names_by_kind own = sort_names(own_terms, t->logins, b->db_roles,
                                                    b->kube_groups);
        const struct names_by_kind other = sort_names(
            other_terms, blob_str(db_col_text(st, "ssh_logins")),
            blob_str(db_col_text(st, "db_roles")), blob_str(db_col_text(st, "kube_groups")));
        struct blob shared;
        rc = 0;
        if (names_overlap(&own, &other, db_col_text(st, "protocol"), &shared)) {
            rc = refuse_duplicate(x, other_id, shared);
        }
    }
    db_done(st);
    return rc;
}

/* --- the check --- */

static int check_accounts(struct fsm_ctx *x, const struct grant_create *b,
                          const struct grant_terms *t, enum grant_change change)
{
    char own[2 * NAME_MAX_BYTES + 2];
    struct grant_ids ids;
    struct db_stmt *st = fsm_select(x->db, DEFAULT_ACCOUNT, fsm_id(&b->subject_id, ids.subject));
    db_bind_text(st, t->resource);
    int rc = fsm_one_text(st, own, sizeof own);
    if (rc < 0) {
        return rc;
    }
    st = select_same_target(x, b, t, &ids);
    while ((rc = db_step(st)) == 1) {
        const char *others = db_col_text(st, "ssh_logins");
        struct blob shared;
        /* A grant could always be edited beside one that has a name. */
        if (change == GRANT_NEW_ACCOUNTS && !db_col_is_null(st, "name")) {
            continue;
        }
        if ((rc = check_names_by_kind(x, b, t, db_col_text(st, "id"))) < 0) {
            break;
        }
        if (rc == 1 &&
            grant_find_shared_account(t->logins.len > 0 ? t->logins : blob_str(own),
                                      blob_str(others[0] != '\0' ? others : own), &shared)) {
            rc = refuse_duplicate(x, db_col_text(st, "id"), shared);
            break;
        }
    }
    db_done(st);
    return rc;
}

int grant_check_unique(struct fsm_ctx *x, const struct grant_create *b, const struct grant_terms *t,
                       enum grant_change change)
{
    char id[UUID_TEXT_MAX];
    struct grant_ids ids;
    if (b->name.len > 0 || change == GRANT_SAME_TARGET) {
        return 0;
    }
    int rc = accounts_distinguish(x, b, t);
    if (rc != 0 || change == GRANT_NEW_ACCOUNTS) {
        return rc <= 0 ? rc : check_accounts(x, b, t, change);
    }
    rc = fsm_one_text(select_same_target(x, b, t, &ids), id, sizeof id);
    if (rc <= 0) {
        return rc;
    }
    return refuse_duplicate(x, x->v->level >= LEVEL_SEVERAL_GRANTS ? id : "GRANT", blob_str(""));
}
