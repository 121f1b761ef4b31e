/* Grants: who may use which resource, for how long at a time, when, and whether a second person decides. One is
 * enough. */
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/grant_bypass.h"
#include "authority/nouns/access/grants/grant_presence.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/grant_schedule.h"
#include "authority/nouns/access/grants/grant_terms.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/identity/delegation.h"
#include "authority/nouns/identity/quota.h"
#include "authority/nouns/identity/user_origin.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/references.h"

#include <strings.h>

/* A grant in the backlog has outlived its subject or its resource. */
static int describe_name(struct fsm_ctx *x, struct db_stmt *grant, const char *key,
                         const char *id_column, struct fsm_json *j, struct backlog_object *deleted)
{
    const bool is_deleted = db_col_is_null(grant, key);
    const int rc = is_deleted ? fsm_backlog_find_object(x, db_col_text(grant, id_column), deleted)
                              : 0;
    fsm_json_text(j, key, rc == 1 ? deleted->name : db_col_text(grant, key));
    return rc < 0 ? rc : 1;
}

static void describe_roles(struct db_stmt *grant, struct fsm_json *j)
{
    static const char *const options[] = {"db_roles", "kube_groups"};
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (!db_col_is_null(grant, options[i])) {
            fsm_json_text(j, options[i], db_col_text(grant, options[i]));
        }
    }
    if (db_col_int(grant, "superuser_role") != 0) {
        fsm_json_int(j, "superuser_role", 1);
    }
}

int grant_describe(struct fsm_ctx *x, const char *id, struct fsm_json *j,
                   char ret_organization[ORGANIZATION_MAX_BYTES + 1])
{
    static const char *const texts[] = {"hours", "ssh_logins", "record"};
    const size_t count = ARRAY_SIZE(texts) - (x->v->level < LEVEL_29 ? 2 : 0);
    static const char *const numbers[] = {"max_session_ms", "approval"};
    static const char *const texts_if_set[] = {"access_rules", "name", "reviewers",
                                               "parent_grant_id", "wireguard"};
    struct backlog_object subject, resource = {.name = ""};
    ret_organization[0] = '\0';
    struct db_stmt *st = db_prepare(x->db, grant_select_sql(x));
    db_bind_text(st, id);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(j, "subject_kind", db_col_text(st, "subject_kind"));
        rc = describe_name(x, st, "subject_name", "subject_id", j, &subject);
    }
    if (rc == 1) {
        rc = describe_name(x, st, "resource_name", "resource_id", j, &resource);
    }
    for (size_t i = 0; rc == 1 && i < count; i++) {
        fsm_json_text(j, texts[i], db_col_text(st, texts[i]));
    }
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(numbers); i++) {
        fsm_json_int(j, numbers[i], db_col_int(st, numbers[i]));
    }
    for (size_t i = 0; rc == 1 && x->v->level >= LEVEL_30 && i < ARRAY_SIZE(texts_if_set); i++) {
        if (db_col_text(st, texts_if_set[i])[0] != '\0') {
            fsm_json_text(j, texts_if_set[i], db_col_text(st, texts_if_set[i]));
        }
    }
    if (rc == 1 && x->v->level >= LEVEL_31 && resource.name[0] == '\0' &&
        !db_col_is_null(st, "ssh_only")) {
        fsm_json_text(j, "ssh_only", db_col_text(st, "ssh_only"));
    }
    if (rc == 1 && x->v->level >= LEVEL_ROLE_OPTIONS) {
        describe_roles(st, j);
    }
    if (rc == 1 && x->v->level >= LEVEL_PRESENCE) {
        grant_presence_describe(st, j);
    }
    if (rc == 1 && x->v->level >= LEVEL_GRANT_PROTOCOLS && !db_col_is_null(st, "protocols")) {
        fsm_json_text(j, "protocols", db_col_text(st, "protocols"));
    }
    if (rc == 1 && x->v->level >= LEVEL_30 && db_col_int(st, "expires_at") != 0) {
        fsm_json_int(j, "expires_at", db_col_int(st, "expires_at"));
    }
    if (rc == 1) {
        char zone_rule[ZONE_RULE_MAX_BYTES + 1];
        rc = grant_load_zone_rule(x->db, id, db_col_text(st, "hours"), zone_rule);
        if (zone_rule[0] != '\0') {
            fsm_json_text(j, "zone_rule", zone_rule);
        }
        fsm_clipboard_tell(x, st, j);
        text_copy(ret_organization, ORGANIZATION_MAX_BYTES + 1,
                  blob_str(resource.name[0] != '\0' ? resource.organization
                                                    : db_col_text(st, "organization_id")));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int audit_grant(struct fsm_ctx *x, const char *event, const char *id, const char *reason)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct fsm_json j;
    fsm_json_begin(&j);
    int rc = grant_describe(x, id, &j, organization);
    if (reason != NULL) {
        fsm_json_text(&j, "reason", reason);
    }
    const struct fsm_audit a = {.event = event,
                                .subject_type = "grant",
                                .subject_id = id,
                                .organization_id = organization[0] == '\0' ? NULL : organization};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

/* --- making one --- */

static int check_subject(struct fsm_ctx *x, const struct grant_create *b, const char *id)
{
    static const struct {
        const char *kind, *sql, *list;
    } kinds[] = {
        {"user", "SELECT 1 FROM admin_users WHERE id = ?", "rap user list"},
        {"node", "SELECT 1 FROM nodes WHERE id = ? AND enrollment_status = 'enrolled'",
         "rap node list"},
        {"group", "SELECT 1 FROM node_groups WHERE id = ?", "rap group list"},
        {"team", "SELECT 1 FROM teams WHERE id = ?", "rap team list"}, /* from LEVEL_29 on */
        {"network", "SELECT 1 FROM vpn_connections WHERE id = ?", "rap subnet list"}, /* LEVEL_29 */
    };
    const size_t count = ARRAY_SIZE(kinds) - (x->v->level < LEVEL_29 ? 2 : 0);
    for (size_t i = 0; i < count; i++) {
        if (blob_equal(b->subject_kind, blob_str(kinds[i].kind))) {
            struct db_stmt *st = db_prepare(x->db, kinds[i].sql);
            db_bind_text(st, id);
            int rc = fsm_exists(st);
            const char *stored_list = strcmp(kinds[i].kind, "network") == 0
                                          ? /* verbatim */ "rap vpn list"
                                          : kinds[i].list;
            return rc == 0
                       ? fsm_refuse(x, -ERR_NOT_FOUND,
                                    WHY(grant_subject_not_found, kinds[i].kind, id, stored_list),
                                    "there is no %s %s: see `%s`", kinds[i].kind, id, kinds[i].list)
                       : (rc < 0 ? rc : 0);
        }
    }
    return fsm_refuse(x, -ERR_INVALID, WHY(grant_subject_kind_invalid),
                      "the subject of a grant must be a user, team, node, node group or subnet");
}

static const struct {
    const char *key; /* of the request, and the kind that the command has */
    const struct rows *rows;
    unsigned since;
} subjects[] = {{"user", &rows_users, 0},
                {"team", &rows_teams, 0},
                {"node", &rows_nodes, 0},
                {"group", &rows_groups, 0},
                {"network", &rows_vpns, LEVEL_29}};

/* Who may use it: one of these arguments says. */
static int make_subject(struct prepare *p, void *body)
{
    struct grant_create *b = body;
    char text[128];
    int found = 0;
    int rc = 0;
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        mp_find_str(p->args, subjects[i].key, text, sizeof text);
        if (text[0] != '\0') {
            found++;
            b->subject_kind = blob_str(subjects[i].key);
            rc = rc != 0 ? rc
                         : query_resolve(p->fsm, subjects[i].rows, text, &b->subject_id, p->em);
        }
    }
    return found == 1 ? rc
                      : errmsg_set(p->em, -ERR_INVALID,
                                   "the grant has no subject; specify one of --user, --team, "
                                   "--node, --group and --network");
}

static int read_cluster_id(struct prepare *p, struct uuid *ret)
{
    struct db_stmt *st = db_prepare(fsm_db(p->fsm), "SELECT id FROM clusters");
    const int rc = db_step(st) == 1 ? uuid_parse(db_col_text(st, "id"), ret) : -ERR_CORRUPT;
    db_done(st);
    return rc;
}

/* One resource, or all that a name with * in it stands for. */
int grant_make_target(struct prepare *p, struct blob resource, struct uuid *ret_id,
                      struct blob *ret_pattern)
{
    char text[RESOURCE_TEXT_MAX + 1];
    if (resource.len > 0 && memchr(resource.data, '*', resource.len) == NULL) {
        text_copy(text, sizeof text, resource);
        return query_resolve(p->fsm, &rows_resources, text, ret_id, p->em);
    }
    *ret_pattern = resource;
    return read_cluster_id(p, ret_id);
}

/* Labels alone select among all resources that belong to no organization. */
static int make_granted(struct prepare *p, void *body)
{
    struct grant_create *b = body;
    const struct blob resource = prepare_text(p, "resource");
    if (resource.len == 0 && mp_find(p->args, "labels").len <= 1) {
        return errmsg_set(p->em, -ERR_INVALID,
                          "the grant has no target; specify --resource or --label");
    }
    return grant_make_target(p, resource.len == 0 ? blob_str("*") : resource, &b->resource_id,
                             &b->pattern);
}

static bool said_by_subject(struct said *s, const void *body)
{
    const struct grant_create *b = body;
    bool same = true, found = false;
    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        bool is = blob_equal(b->subject_kind, blob_str(subjects[i].key));
        found = found || is;
        if (subjects[i].since > s->x->v->level) {
            continue;
        }
        same = same && said_names(s, subjects[i].key, &subjects[i].rows->said,
                                  is ? &b->subject_id : &UUID_NIL);
    }
    return same && found && !uuid_is_nil(&b->subject_id);
}

static bool is_cluster(const struct said *s, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    return strcmp(fsm_id(id, text), s->x->cluster_id) == 0;
}

bool grant_said_target(struct said *s, const struct uuid *id, struct blob pattern)
{
    char text[RESOURCE_TEXT_MAX + 1];
    if (!said_member_text(s, "resource", text, sizeof text) || strchr(text, '*') == NULL) {
        return pattern.len == 0 && said_names(s, "resource", &rows_resources.said, id);
    }
    return blob_equal(pattern, blob_str(text)) && is_cluster(s, id);
}

static bool said_by_granted(struct said *s, const void *body)
{
    const struct grant_create *b = body;
    char text[RESOURCE_TEXT_MAX + 1];
    if (b->labels.count > 0 && said_member_text(s, "resource", text, sizeof text) &&
        text[0] == '\0') {
        return blob_equal(b->pattern, blob_str("*")) && is_cluster(s, &b->resource_id);
    }
    return grant_said_target(s, &b->resource_id, b->pattern);
}

/* Returns 1 if the word admins means the administrators. A team of that name takes precedence, as it does in version 0.2.0.
 * An organization administrator cannot name a team. */
static int means_admins(struct db *db, bool is_tenant)
{
    const int rc = is_tenant ? 0
                             : fsm_exists(fsm_select(db, "SELECT 1 FROM teams WHERE name = ?",
                                                     REVIEWERS_ADMINS));
    return rc < 0 ? rc : rc == 0;
}

int grant_make_reviewers(struct prepare *p, struct uuid *ret)
{
    char word[256];
    const bool is_tenant = p->tenant.user_id != NULL;
    mp_find_str(p->args, "reviewers", word, sizeof word);
    const int rc = strcasecmp(word, REVIEWERS_ADMINS) != 0
                       ? 0
                       : means_admins(fsm_db(p->fsm), is_tenant);
    if (rc != 0 || word[0] == '\0') {
        return rc == 1 ? read_cluster_id(p, ret) : rc;
    }
    return is_tenant ? errmsg_set(p->em, -ERR_DENIED,
                                  "only a cluster administrator can use --reviewers with a team")
                     : query_resolve(p->fsm, &rows_teams, word, ret, p->em);
}

bool grant_said_reviewers(struct said *s, const struct uuid *id)
{
    char word[256];
    return grant_reviewers_are_admins(s->x, id)
               ? said_member_text(s, "reviewers", word, sizeof word) &&
                     strcasecmp(word, REVIEWERS_ADMINS) == 0
               : said_names(s, "reviewers", &rows_teams.said, id);
}

bool grant_reviewers_are_admins(const struct fsm_ctx *x, const struct uuid *id)
{
    char text[UUID_TEXT_MAX];
    return x->v->level >= LEVEL_31 && strcmp(fsm_id(id, text), x->cluster_id) == 0;
}

int grant_resolve_reviewers(struct fsm_ctx *x, struct grant_create *g)
{
    if (!grant_reviewers_are_admins(x, &g->reviewers_team_id)) {
        return 0;
    }
    g->reviewers_team_id = UUID_NIL;
    g->approval = true;
    const int rc = means_admins(x->db, x->person.delegated);
    return rc == 0 ? fsm_refuse(x, -ERR_BAD_SIGNATURE, WHY(signed_request_mismatch),
                                "the user's signature is for a different request")
                   : (rc < 0 ? rc : 0);
}

static int make_new_reviewers(struct prepare *p, void *body)
{
    return grant_make_reviewers(p, &((struct grant_create *)body)->reviewers_team_id);
}

static bool said_by_new_reviewers(struct said *s, const void *body)
{
    return grant_said_reviewers(s, &((const struct grant_create *)body)->reviewers_team_id);
}

static int make_new_zone_rule(struct prepare *p, void *body)
{
    struct grant_create *b = body;
    return grant_make_zone_rule(p, b->hours, &b->zone_rule);
}

/* An empty variable in a script must not drop a restriction. */
static int judge_create(struct prepare *p, const void *body)
{
    static const char *const restrictions[] = {"login",  "hours",     "reviewers",
                                               "record", "clipboard", "wireguard"};
    const struct grant_create *b = body;
    for (size_t i = 0; i < ARRAY_SIZE(restrictions); i++) {
        const struct blob value = prepare_text(p, restrictions[i]);
        if (value.data != NULL && value.len == 0) {
            return errmsg_set(p->em, -ERR_INVALID,
                              "--%s is empty; give a value, or omit the option", restrictions[i]);
        }
    }
    if ((b->db_roles.len == 0 && mp_find(p->args, "db_role").len > 0) ||
        (b->kube_groups.len == 0 && mp_find(p->args, "kube_group").len > 0)) {
        return errmsg_set(p->em, -ERR_INVALID,
                          "--db-role and --kube-group need a list of names, or none");
    }
    if (b->protocols.count == 0 && mp_find(p->args, "protocol").len > 0) {
        return errmsg_set(p->em, -ERR_INVALID,
                          "--protocol needs a list of protocols, or " GRANT_PROTOCOLS_ANY);
    }
    if (b->confirm_ms == 0 && mp_find(p->args, "confirm_ms").len > 0) {
        return errmsg_set(p->em, -ERR_INVALID, GRANT_CONFIRM_RANGE);
    }
    if (b->devices.len == 0 && mp_find(p->args, "devices").len > 0) {
        return errmsg_set(p->em, -ERR_INVALID, GRANT_DEVICES_VALUES);
    }
    return 0;
}

COMMAND(grant_create,
        IN_EACH(resource_id, "SELECT organization_id FROM organization_resources WHERE id = ?1"),
        WIDENS, .judge = judge_create,
        .asked = {ASKED(grant_create, grant, create, FRESH(grant_id),
                        BY(subject_kind, subject, .make = make_subject), WITH(subject_id),
                        BY(resource_id, granted, .make = make_granted), EXPIRY(expires_at_ms),
                        TIME(max_session_ms, "max_session"), TEXT(hours, "hours"),
                        FLAG(approval, "approval"), TEXT(ssh_logins, "login", .since = LEVEL_29),
                        WITH(pattern), TEXT(record, "record", .since = LEVEL_29, .none = "off"),
                        TEXT(clipboard, "clipboard", .since = LEVEL_29),
                        LIST(access_rules, "to", .since = LEVEL_30),
                        TEXT(name, "name", .since = LEVEL_30),
                        LIST(labels, "labels", .since = LEVEL_30),
                        BY(reviewers_team_id, new_reviewers, .key = "reviewers", .since = LEVEL_30,
                           .make = make_new_reviewers),
                        MADE_BY(zone_rule, .make = make_new_zone_rule),
                        TEXT(db_roles, "db_role", .since = LEVEL_ROLE_OPTIONS),
                        TEXT(kube_groups, "kube_group", .since = LEVEL_ROLE_OPTIONS),
                        TIME(confirm_ms, "confirm", .since = LEVEL_PRESENCE),
                        TEXT(devices, "devices", .since = LEVEL_PRESENCE),
                        LIST(protocols, "protocol", .since = LEVEL_GRANT_PROTOCOLS),
                        TEXT(wireguard, "wireguard", .since = LEVEL_30, .none = "allow"))});

static int create_grant(struct fsm_ctx *x, const struct grant_create *b)
{
    char id[UUID_TEXT_MAX];
    char subject[UUID_TEXT_MAX];
    struct grant_terms terms;
    int rc = delegation_check_grant_subject(x, b->subject_kind, fsm_id(&b->subject_id, subject));
    rc = rc != 0 ? rc : check_subject(x, b, subject);
    if (rc == 0) {
        rc = grant_terms_check(x, b, GRANT_NEW,
                               grant_role_terms(x->v->level, b, ROLE_TERMS_ALL, false), &terms);
    }
    rc = rc != 0 ? rc : quota_check_grant(x, terms.resource);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(
        x->db, "INSERT INTO access_grants (id, cluster_id, subject_kind, subject_id,"
               " resource_id, expires_at, max_session_ms, hours, approval,"
               " created_by_user_id, created_at)"
               " VALUES (?, ?, ?, ?, ?, nullif(?, 0), ?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->grant_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->subject_kind.data, b->subject_kind.len);
    db_bind_text(st, subject);
    db_bind_text(st, terms.resource);
    db_bind_int(st, b->expires_at_ms);
    db_bind_int(st, b->max_session_ms);
    db_bind_opt(st, b->hours);
    db_bind_int(st, b->approval);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : grant_terms_store(x, b, &terms, id);
    rc = rc != 0 ? rc : audit_grant(x, "grant_created", id, NULL);
    if (rc == 0 && (rc = grant_reach_warn(x, id, NULL)) == 0) {
        rc = grant_warn_of_bypass(x, id);
    }
    if (rc == 0 && blob_equal(b->subject_kind, blob_str("user"))) {
        rc = fsm_user_warn_of_origin(x, subject);
    }
    if (rc != 0) {
        return rc;
    }
    if (!blob_equal(b->subject_kind, blob_str("network"))) {
        return fsm_doc_put(x, grant_select_sql(x), id);
    }
    if (b->pattern.len == 0 && (rc = fsm_vpn_can_join(x, id)) != 0) {
        return rc;
    }
    return fsm_vpn_put_warned(x, grant_select_sql(x), id);
}

int fsm_grant_create(struct fsm_ctx *x, const struct grant_create *b)
{
    struct grant_create grant = *b;
    const int rc = grant_resolve_reviewers(x, &grant);
    return rc != 0 ? rc : create_grant(x, &grant);
}

int fsm_grant_audit_created(struct fsm_ctx *x, const char *id)
{
    return audit_grant(x, "grant_created", id, NULL);
}

int fsm_grants_forget_reviewers(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        rc = db_run(fsm_select(
            x->db, "UPDATE access_grants SET reviewers_team_id = NULL WHERE id = ?", all.id[i]));
        rc = rc != 0 ? rc : audit_grant(x, "grant_changed", all.id[i], reason);
    }
    node_ids_fini(&all);
    return rc;
}

/* --- the end of one, and of the leases it gave --- */

static int drop_grant(struct fsm_ctx *x, const char *id)
{
    struct db_stmt *st = db_prepare(x->db, "DELETE FROM access_grants WHERE id = ?");
    db_bind_text(st, id);
    return db_run(st);
}

static int end_grant(struct fsm_ctx *x, const char *id, const char *reason)
{
    struct db_stmt *st;
    int rc = 0;
    if (x->v->level >= LEVEL_29) {
        rc = audit_grant(x, "grant_deleted", id, reason);
        rc = rc != 0 ? rc
                     : access_revoke(x, &(struct revocation){.kind = REVOKE_GRANT_DELETED,
                                                             .id = id,
                                                             .other_id = reason});
        rc = rc != 0 ? rc : drop_grant(x, id);
    }
    if (rc != 0) {
        return rc;
    }
    if (x->v->level >=
        LEVEL_30) { /* The row is gone first, so that its leases look for another grant. */
        return fsm_references_end(x, OBJECT_GRANT, OBJECT_DELETED, id, reason);
    }
    st = db_prepare(x->db, "SELECT id FROM service_channel_leases WHERE grant_id = ? ORDER BY id");
    db_bind_text(st, id);
    if (x->v->level >= LEVEL_29) {
        return fsm_leases_lost(x, st, reason);
    }
    rc = fsm_leases_end(x, st, reason);
    rc = rc != 0 ? rc : audit_grant(x, "grant_deleted", id, reason);
    return rc != 0 ? rc : drop_grant(x, id);
}

static int end_grants(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    struct node_ids all = {0};
    int rc = node_ids_read(ids, "id", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        /* The review of an earlier grant's leases can have ended a temporary grant. */
        rc = x->v->level < LEVEL_31
                 ? 1
                 : fsm_exists(
                       fsm_select(x->db, "SELECT 1 FROM access_grants WHERE id = ?", all.id[i]));
        rc = rc == 1 ? end_grant(x, all.id[i], reason) : rc;
    }
    node_ids_fini(&all);
    return rc;
}

COMMAND(grant_delete,
        IN_EACH(grant_id,
                "SELECT r.organization_id FROM access_grants g JOIN organization_resources r"
                " ON r.id = g.resource_id WHERE g.id = ?1"),
        NARROWS, TAKES_AWAY, .asked = {ASKED(grant_delete, grant, delete, AT(grant_id, grants))});

int fsm_grant_delete(struct fsm_ctx *x, const struct grant_delete *b)
{
    char id[UUID_TEXT_MAX];
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM access_grants WHERE id = ?");
    db_bind_text(st, fsm_id(&b->grant_id, id));
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(grant_not_found, id),
                                   "there is no grant %s: see `rap grant list`", id);
    }
    rc = fsm_doc_put(x, grant_select_sql(x), id);
    return rc != 0 ? rc : end_grant(x, id, "grant_deleted");
}

int fsm_grants_end(struct fsm_ctx *x, struct db_stmt *ids, const char *reason)
{
    return end_grants(x, ids, reason);
}

int fsm_grants_end_about(struct fsm_ctx *x, const char *subject_kind, const char *subject_id,
                         const char *reason)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT id FROM access_grants WHERE subject_kind = ?"
                                           " AND subject_id = ? ORDER BY id");
    db_bind_text(st, subject_kind);
    db_bind_text(st, subject_id);
    return end_grants(x, st, reason);
}

int fsm_grants_end_resource(struct fsm_ctx *x, const char *resource_id, const char *reason)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM access_grants WHERE resource_id = ? ORDER BY id");
    db_bind_text(st, resource_id);
    int rc = end_grants(x, st, reason);
    if (rc != 0 || x->v->level < LEVEL_29) {
        return rc;
    }
    /* By grants for all of some name, which stay. */
    st = db_prepare(x->db, "SELECT id FROM service_channel_leases WHERE resource_id = ? ORDER BY"
                           " id");
    db_bind_text(st, resource_id);
    return fsm_leases_end(x, st, reason);
}

int fsm_grants_expire(struct fsm_ctx *x, int64_t before_ms)
{
    struct db_stmt *st = db_prepare(
        x->db, "SELECT id FROM access_grants WHERE expires_at IS NOT NULL AND expires_at <= ?"
               " ORDER BY id LIMIT ?");
    db_bind_int(st, before_ms);
    db_bind_int(st, FSM_EXPIRE_STEP);
    return end_grants(x, st, "grant_expired");
}
