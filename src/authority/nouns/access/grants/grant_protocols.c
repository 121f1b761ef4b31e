#include "authority/nouns/access/grants/grant_protocols.h"

#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/grants/coverage.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/scope.h"
#include "wire/protocol.h"

#include <stdlib.h>

/* --- the value --- */

struct protocol_set {
    char names[GRANT_PROTOCOLS_MAX][PROTOCOL_MAX_BYTES + 1];
    size_t count;
};

static bool set_has(const struct protocol_set *set, const char *name)
{
    for (size_t i = 0; i < set->count; i++) {
        if (strcmp(set->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static struct blob without_spaces(struct blob text)
{
    while (text.len > 0 && text.data[0] == ' ') {
        text = blob_of(text.data + 1, text.len - 1);
    }
    while (text.len > 0 && text.data[text.len - 1] == ' ') {
        text.len--;
    }
    return text;
}

/* Users who write all or none do not mean a protocol of that name. */
static bool add_protocol(struct protocol_set *set, struct blob typed)
{
    char name[PROTOCOL_MAX_BYTES + 1];
    if (typed.len == 0 || typed.len > PROTOCOL_MAX_BYTES) {
        return false;
    }
    text_lower_copy(name, typed);
    if (!text_is_name(name, typed.len) || strcmp(name, "all") == 0 || strcmp(name, "none") == 0) {
        return false;
    }
    if (set_has(set, name)) {
        return true;
    }
    if (set->count == GRANT_PROTOCOLS_MAX) {
        return false;
    }
    memcpy(set->names[set->count++], name, sizeof name);
    return true;
}

static bool add_protocols(struct protocol_set *set, struct blob text)
{
    bool valid = text.len > 0;
    for (struct blob name; valid && account_list_next(&text, &name);) {
        valid = add_protocol(set, without_spaces(name));
    }
    return valid;
}

static int compare_protocol_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

int grant_protocols_read(struct fsm_ctx *x, const struct mp_list *list,
                         char ret[GRANT_PROTOCOLS_TEXT_MAX])
{
    struct protocol_set set = {.count = 0};
    struct mp_reader r;
    bool valid = true;
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; valid && i < list->count; i++) {
        valid = add_protocols(&set, mp_get_str(&r, CMD_BODY_MAX));
    }
    const bool has_word = set_has(&set, GRANT_PROTOCOLS_ANY) ||
                          set_has(&set, GRANT_PROTOCOLS_UNRESTRICTED);
    if (!valid || (has_word && set.count > 1)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_protocol_invalid),
                          "--protocol must be a list of up to %d protocols such as "
                          "ssh,http,subnet, or the single word " GRANT_PROTOCOLS_ANY,
                          GRANT_PROTOCOLS_MAX);
    }
    qsort(set.names, set.count, sizeof set.names[0], compare_protocol_names);
    ret[0] = '\0';
    for (size_t i = 0; i < set.count; i++) {
        accounts_add(ret, GRANT_PROTOCOLS_TEXT_MAX - 1, set.names[i]);
    }
    return 0;
}

/* --- the row --- */

#define SCOPE_ROWS "SELECT g.*, " SQL_GRANT_SUPERUSER_ROLE " AS superuser_role FROM access_grants g WHERE g.id = ?"

/* The result points into the row. */
static struct scope_terms read_scope_terms(struct db_stmt *grant)
{
    return (struct scope_terms){.protocols = db_col_text(grant, "protocols"),
                                .ssh_logins = db_col_text(grant, "ssh_logins"),
                                .db_roles = db_col_text(grant, "db_roles"),
                                .kube_groups = db_col_text(grant, "kube_groups"),
                                .selects_many = !db_col_is_null(grant, "pattern")};
}

/* The temporary grants of approved requests are narrowed with their parent. */
static int write_protocols(struct fsm_ctx *x, const char *protocols, const char *id)
{
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE access_grants SET protocols = nullif(?2, '') WHERE id = ?1", id);
    db_bind_text(st, protocols);
    const int rc = db_run(st);
    if (rc != 0 || strcmp(protocols, GRANT_PROTOCOLS_UNRESTRICTED) == 0) {
        return rc;
    }
    return fsm_each(x,
                    fsm_select(x->db,
                               "SELECT id FROM access_grants WHERE parent_grant_id = ? AND "
                               "protocols IS NOT NULL ORDER BY id",
                               id),
                    "UPDATE access_grants SET protocols = NULL WHERE id = ?");
}

/* A resource can have any protocol name, and can be created later, so an unknown name is no reason to refuse. */
static int warn_of_unknown_protocol(struct fsm_ctx *x, struct blob protocol)
{
    char name[PROTOCOL_MAX_BYTES + 1];
    text_copy(name, sizeof name, protocol);
    if (protocol_port(protocol) != 0 || protocol_is_same(protocol, blob_str("subnet")) ||
        strcmp(name, GRANT_PROTOCOLS_ANY) == 0 || strcmp(name, GRANT_PROTOCOLS_UNRESTRICTED) == 0) {
        return 0;
    }
    const int found = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM organization_resources WHERE protocol = ? LIMIT 1", name));
    if (found == 0) {
        fsm_warn(x, "no resource has the protocol %s; see `rap resource list`", name);
    }
    return found < 0 ? found : 0;
}

static int warn_of_unknown_protocols(struct fsm_ctx *x, const char *protocols)
{
    int rc = 0;
    /* A tenant must not learn the protocols of other organizations. */
    for (struct blob rest = blob_str(x->person.delegated ? "" : protocols), one;
         rc == 0 && account_list_next(&rest, &one);) {
        rc = warn_of_unknown_protocol(x, one);
    }
    return rc;
}

int grants_warn_of_unknown_protocols(struct fsm_ctx *x)
{
    if (x->v->level < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT DISTINCT protocols FROM access_grants WHERE "
                                           "protocols IS NOT NULL ORDER BY 1 LIMIT 100");
    int rc;
    while ((rc = db_step(st)) == 1) {
        if ((rc = warn_of_unknown_protocols(x, db_col_text(st, "protocols"))) != 0) {
            break;
        }
    }
    db_done(st);
    return rc;
}

int grant_protocols_store(struct fsm_ctx *x, const char *protocols, const char *id)
{
    if (x->v->level < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    const int rc = write_protocols(x, protocols, id);
    if (rc != 0 || x->last_count != NULL) { /* A plan checks all names at its end. */
        return rc;
    }
    return warn_of_unknown_protocols(x, protocols);
}

int grant_protocols_check_edit(struct fsm_ctx *x, struct db_stmt *stored,
                               const struct grant_create *edited)
{
    char logins[SSH_LOGINS_MAX_BYTES + 1], roles[sizeof logins], groups[sizeof logins];
    text_copy(logins, sizeof logins, edited->ssh_logins);
    text_copy(roles, sizeof roles, edited->db_roles);
    text_copy(groups, sizeof groups, edited->kube_groups);
    const struct scope_terms before = read_scope_terms(stored);
    const struct scope_terms after = {.protocols = "",
                                      .ssh_logins = logins,
                                      .db_roles = roles,
                                      .kube_groups = groups,
                                      .selects_many = edited->pattern.len > 0};
    if (edited->protocols.count > 0 || !scope_loses_its_limit(&before, &after)) {
        return 0;
    }
    return fsm_refuse(
        x, -ERR_INVALID, WHY_NEW(grant_protocol_required),
        "without named accounts or protocols the grant would cover other kinds of "
        "resources; add --protocol with a list such as ssh, or with " GRANT_PROTOCOLS_ANY);
}

int grant_protocols_mark_reviewed(struct fsm_ctx *x, const char *id)
{
    if (x->v->level < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    return db_run(fsm_select(
        x->db, "UPDATE access_grants SET unreviewed = NULL WHERE id = ? AND unreviewed IS NOT NULL",
        id));
}

int grant_protocols_inherit(struct fsm_ctx *x, const char *id)
{
    if (x->v->level < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    return db_run(fsm_select(
        x->db,
        "UPDATE access_grants AS t SET protocols = '" GRANT_PROTOCOLS_UNRESTRICTED "' WHERE id = ?"
        " AND (SELECT protocols FROM access_grants WHERE id = t.parent_grant_id) ="
        " '" GRANT_PROTOCOLS_UNRESTRICTED "'",
        id));
}

/* --- what the grant reaches --- */

int grant_reach_count(struct fsm_ctx *x, const char *id, struct grant_reach *ret)
{
    *ret = (struct grant_reach){.selected = 0};
    if (x->v->level < LEVEL_GRANT_PROTOCOLS || x->last_count != NULL) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT count(*) AS selected, count(excluded) AS excluded, min(excluded) AS example FROM"
        " (SELECT iif(" COVERAGE_EXCLUDES ", r.name, NULL) AS excluded FROM " COVERAGE_PAIRS
        " WHERE g.id = ?)",
        id);
    const int rc = db_step(st);
    if (rc == 1) {
        ret->selected = db_col_int(st, "selected");
        ret->excluded = db_col_int(st, "excluded");
        text_copy(ret->example, sizeof ret->example, blob_str(db_col_text(st, "example")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* Returns 1 after a warning. */
static int warn_of_empty_scope(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = fsm_select(x->db, SCOPE_ROWS, id);
    int rc = db_step(st);
    if (rc == 1) {
        const struct scope_terms terms = read_scope_terms(st);
        rc = scope_is_empty(&terms);
    }
    db_done(st);
    if (rc == 1) {
        fsm_warn(x, "the grant opens nothing, because --db-role none is its only account "
                    "option; add --protocol " GRANT_PROTOCOLS_ANY
                    " to open everything except databases");
    }
    return rc;
}

/* These are no refusals, because resources change, and a grant may be meant for later ones. */
int grant_reach_warn(struct fsm_ctx *x, const char *id, const struct grant_reach *before)
{
    struct grant_reach now;
    if (x->v->level < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    int rc;
    if ((rc = warn_of_empty_scope(x, id)) != 0 || (rc = grant_reach_count(x, id, &now)) != 0) {
        return rc < 0 ? rc : 0;
    }
    if (now.excluded > 0 && now.excluded == now.selected) {
        fsm_warn(x,
                 "the grant opens nothing, because its --protocol or its account options exclude "
                 "%s%s; --login is "
                 "for SSH hosts, --db-role for databases and --kube-group for Kubernetes",
                 now.example, now.selected == 1 ? "" : " and the other resources that it selects");
    } else if (before != NULL && now.excluded > before->excluded) {
        fsm_warn(x,
                 "the grant now covers only %lld of the %lld resources that it selects, and not "
                 "%s, for example; "
                 "use --protocol to choose the kinds",
                 (long long)(now.selected - now.excluded), (long long)now.selected, now.example);
    }
    return 0;
}

/* --- the upgrade --- */

/* Leaves *ret NULL if the grant keeps its meaning without the option. An export spells out a superuser role as --db-role, which
 * would make the value `any` exclude the databases without a credential. */
static int find_former_protocols(struct fsm_ctx *x, const char *id, const char **ret)
{
    struct db_stmt *st = fsm_select(x->db, SCOPE_ROWS, id);
    const int found = db_step(st);
    if (found == 1) {
        const struct scope_terms terms = read_scope_terms(st);
        *ret = db_col_int(st, "superuser_role") != 0 ? GRANT_PROTOCOLS_UNRESTRICTED
                                                     : scope_former_protocols(&terms);
    }
    db_done(st);
    return found < 0 ? found : 0;
}

/* A temporary grant cannot be edited, so it needs no review. Returns 1 if the grant has changed. */
static int upgrade_grant(struct fsm_ctx *x, const char *id)
{
    const char *protocols = NULL;
    int rc = find_former_protocols(x, id, &protocols);
    if (rc != 0 || protocols == NULL) {
        return rc;
    }
    struct db_stmt *st = fsm_select(x->db,
                                    "UPDATE access_grants SET protocols = ?2, unreviewed ="
                                    " iif(parent_grant_id IS NULL, 1, NULL) WHERE id = ?1",
                                    id);
    db_bind_text(st, protocols);
    if ((rc = db_run(st)) != 0 || (rc = fsm_confirmations_add_protocols(x, id)) != 0) {
        return rc;
    }
    return 1;
}

int grant_protocols_upgrade(struct fsm_ctx *x)
{
    struct node_ids ids = {0};
    bool changed = false;
    int rc = node_ids_read(db_prepare(x->db, "SELECT id FROM access_grants ORDER BY id"), "id",
                           &ids);
    for (size_t i = 0; rc >= 0 && i < ids.count; i++) {
        rc = upgrade_grant(x, ids.id[i]);
        changed = changed || rc == 1;
    }
    node_ids_fini(&ids);
    if (rc < 0) {
        return rc;
    }
    /* A plan that was made before the raise has not shown what it now takes away. */
    return changed ? fsm_policy_revision_advance(x) : 0;
}
