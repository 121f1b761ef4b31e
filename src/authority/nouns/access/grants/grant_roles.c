#include "authority/nouns/access/grants/grant_roles.h"

int grant_roles_load(struct db *db, const char *id, struct grant_roles *ret)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT db_roles, kube_groups FROM access_grants WHERE id = ?", id);
    const int found = db_step(st);
    if (found == 1) {
        text_copy(ret->db_roles, sizeof ret->db_roles, blob_str(db_col_text(st, "db_roles")));
        text_copy(ret->kube_groups, sizeof ret->kube_groups,
                  blob_str(db_col_text(st, "kube_groups")));
    }
    db_done(st);
    if (found < 0) {
        return found;
    }
    return found == 1 ? 0 : -ERR_CORRUPT;
}

int grant_roles_store(struct fsm_ctx *x, const struct grant_create *b, unsigned role_terms,
                      const char *id)
{
    if (x->v->level < LEVEL_RESOURCE_ROLES ||
        (x->v->level < LEVEL_ROLE_OPTIONS && role_terms == 0)) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE access_grants SET role_terms = nullif(?2, 0) WHERE id = ?1", id);
    db_bind_int(st, role_terms);
    const int rc = db_run(st);
    if (rc != 0 || x->v->level < LEVEL_ROLE_OPTIONS) {
        return rc;
    }
    st = fsm_select(x->db, "UPDATE access_grants SET db_roles = ?2, kube_groups = ?3 WHERE id = ?1",
                    id);
    db_bind_opt(st, b->db_roles);
    db_bind_opt(st, b->kube_groups);
    return db_run(st);
}

bool grant_has_role_options(const struct grant_create *b)
{
    return b->db_roles.len > 0 || b->kube_groups.len > 0;
}

bool grant_login_is_only_for_ssh(unsigned level, const struct grant_create *b)
{
    return level >= LEVEL_GRANT_PROTOCOLS && b->pattern.len > 0 && b->protocols.count == 0;
}

unsigned grant_role_terms(unsigned level, const struct grant_create *b, unsigned role_terms,
                          bool had_pattern)
{
    const bool separate = grant_has_role_options(b);
    const bool keeps_superuser = had_pattern && !separate &&
                                 !grant_login_is_only_for_ssh(level, b) &&
                                 (role_terms & ROLE_TERM_NO_SUPERUSER) == 0;
    unsigned bits = separate ? ROLE_TERMS_ALL | ROLE_TERM_SEPARATE : role_terms & ROLE_TERMS_ALL;
    if (level >= LEVEL_ROLE_OPTIONS && b->pattern.len > 0 && !keeps_superuser) {
        bits |= ROLE_TERM_NO_SUPERUSER;
    }
    return bits;
}

void grant_roles_warn(struct fsm_ctx *x, const struct grant_create *b, bool sets_login,
                      bool was_only_for_ssh, unsigned terms_before, unsigned terms_after)
{
    char before[SSH_LOGINS_MAX_BYTES + 1], after[sizeof before], if_new[sizeof before];
    if (sets_login && b->pattern.len == 0 && grant_has_role_options(b)) {
        fsm_warn(x, "--login names only Unix accounts in this grant; use --db-role or --kube-group "
                    "to change its roles or groups");
    }
    if (x->v->level < LEVEL_ROLE_OPTIONS || b->pattern.len == 0 ||
        grant_login_is_only_for_ssh(x->v->level, b)) {
        return;
    }
    access_find_roles(terms_before, was_only_for_ssh ? blob_str("") : b->ssh_logins, blob_str(""),
                      before);
    access_find_roles(terms_after, b->ssh_logins, blob_str(""), after);
    access_find_roles(terms_after | ROLE_TERM_NO_SUPERUSER, b->ssh_logins, blob_str(""), if_new);
    if (sets_login && strcmp(after, if_new) != 0) {
        fsm_warn(x,
                 "this grant dates from an earlier release, so --login also opens the database "
                 "roles %s; add --db-role to name the roles separately",
                 after);
    } else if (!accounts_include(before, after)) {
        fsm_warn(x,
                 "--login now also names the database roles and Kubernetes groups %s; add "
                 "--db-role or --kube-group to limit it to SSH",
                 after);
    } else if (before[0] != '\0' && after[0] == '\0' && b->db_roles.len == 0) {
        fsm_warn(x,
                 "--login no longer names the database roles %s, so the grant can open the first "
                 "role of each secret; add --db-role to choose roles, or --db-role none",
                 before);
    }
}

const char *grant_account_option(enum resource_kind kind)
{
    if (!resource_has_roles(kind)) {
        return "login";
    }
    return kind == RESOURCE_DATABASE ? "db-role" : "kube-group";
}
