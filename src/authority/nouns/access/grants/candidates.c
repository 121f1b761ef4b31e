#include "authority/nouns/access/grants/candidates.h"

#include "authority/nouns/access/confirmation.h"
#include "authority/nouns/access/grants/candidates_impl.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/grant_schedule.h"
#include "base/text.h"
#include "wire/messages/workspace_batch.h"
#include "wire/protocol.h"

#include <stdlib.h>

/* --- rows --- */

static enum access_record read_record(struct db_stmt *row, const char *column)
{
    const char *mode = db_col_text(row, column);
    return strcmp(mode, "must") == 0  ? RECORD_MUST
           : strcmp(mode, "try") == 0 ? RECORD_TRY
                                      : RECORD_OFF;
}

static unsigned read_clipboard_shut(struct db_stmt *row)
{
    const char *allowed = db_col_text(row, "clipboard");
    return strcmp(allowed, "in") == 0     ? BATCH_TO_PAGE
           : strcmp(allowed, "out") == 0  ? BATCH_TO_WORKER
           : strcmp(allowed, "none") == 0 ? BATCH_BOTH
                                          : BATCH_NO_WAY;
}

static int64_t read_limit(struct db_stmt *row, const char *column)
{
    const int64_t ms = db_col_int(row, column);
    return ms == 0 ? ACCESS_NEVER : ms;
}

struct scope_terms candidates_scope_terms(const struct access_grant *g)
{
    return (struct scope_terms){.protocols = g->protocols,
                                .ssh_logins = g->ssh_logins,
                                .db_roles = g->db_roles,
                                .kube_groups = g->kube_groups,
                                .selects_many = g->selects_many};
}

bool candidates_cover(const struct access_grant *g, const struct access_resource *r)
{
    const struct scope_terms terms = candidates_scope_terms(g);
    return scope_of(&terms, r) != SCOPE_EXCLUDED;
}

int candidates_read_grant(struct db *db, struct db_stmt *row, struct access_grant *ret)
{
    char loaded[ZONE_RULE_MAX_BYTES + 1];
    const char *zone_rule = "";
    /* Below LEVEL_GRANT_PROTOCOLS, every grant opens all that it selects. */
    const char *protocols = db_has_col(row, "protocols") ? db_col_text(row, "protocols")
                                                         : GRANT_PROTOCOLS_UNRESTRICTED;
    struct grant_roles roles = {.db_roles = ""};
    int rc = grant_load_zone_rule(db, db_col_text(row, "id"), db_col_text(row, "hours"), loaded);
    *ret = (struct access_grant){.expires_at_ms = read_limit(row, "expires_at"),
                                 .max_session_ms = read_limit(row, "max_session_ms"),
                                 .record = read_record(row, "record"),
                                 .clipboard_shut = read_clipboard_shut(row),
                                 .role_terms = (unsigned)db_col_int(row, "role_terms"),
                                 .of_team = strcmp(db_col_text(row, "subject_kind"), "team") == 0,
                                 .temporary = !db_col_is_null(row, "parent_grant_id"),
                                 .selects_many = !db_col_is_null(row, "pattern"),
                                 .approval = db_col_int(row, "approval") != 0,
                                 .excludes_wireguard = !db_col_is_null(row, "wireguard")};
    if (db_has_col(row, "confirm_ms")) {
        ret->confirm_ms = db_col_int(row, "confirm_ms");
        ret->needs_approved_device = !db_col_is_null(row, "devices");
    }
    if (rc == 0 && (ret->role_terms & ROLE_TERM_SEPARATE) != 0) {
        rc = grant_roles_load(db, db_col_text(row, "id"), &roles);
    }
    const struct {
        const char **field, *value;
    } texts[] = {{&ret->id, db_col_text(row, "id")},
                 {&ret->subject_id, db_col_text(row, "subject_id")},
                 {&ret->reviewers_team_id, db_col_text(row, "reviewers_team_id")},
                 {&ret->hours, db_col_text(row, "hours")},
                 {&zone_rule, loaded},
                 {&ret->ssh_logins, db_col_text(row, "ssh_logins")},
                 {&ret->db_roles, roles.db_roles},
                 {&ret->kube_groups, roles.kube_groups},
                 {&ret->protocols, protocols},
                 {&ret->access_rules, db_col_text(row, "access_rules")}};
    size_t size = 0;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        size += strlen(texts[i].value) + 1;
    }
    char *at = ret->memory = xcalloc(size, 1);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        const size_t len = strlen(texts[i].value) + 1;
        *texts[i].field = memcpy(at, texts[i].value, len);
        at += len;
    }
    const struct scope_terms scope = candidates_scope_terms(ret);
    ret->only_supplements = scope_only_supplements(&scope);
    ret->zone_rule = blob_str(zone_rule);
    return rc;
}

#define IS_AUTHORITY(node) \
    "EXISTS (SELECT 1 FROM cluster_authorities WHERE node_id = " node " AND status <> 'removed')"

/* A browser can enter at any authority, so its confirmations have the cluster's ID as their entry node. */
int candidates_load_presence(struct db *db, const char *user_id, const struct access_question *q,
                             struct access_grant *g)
{
    if (q->assume_presence || (g->confirm_ms == 0 && !g->needs_approved_device)) {
        return 0;
    }
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        db,
        "SELECT (SELECT max(" SQL_WINDOW_END ") FROM access_confirmations c WHERE c.device_id = ?2 AND c.grant_id = g.id AND"
        " c.entry_node_id IN (?3, iif(" IS_AUTHORITY("?3") ", g.cluster_id, ?3))) AS window_ends,"
        " EXISTS (SELECT 1 FROM admin_users WHERE id = ?4 AND peer_id IS NULL) AND NOT EXISTS (SELECT 1 FROM admin_login_codes"
        " WHERE user_id = ?4 AND robot = 1) AS can_confirm,"
        " EXISTS (SELECT 1 FROM nodes n WHERE n.id = ?3 AND n.approved_at IS NOT NULL AND (n.device_id IS NULL OR"
        " (SELECT user_id FROM admin_devices WHERE id = n.device_id) = ?4)) AND NOT " IS_AUTHORITY("?3") " AS approved"
        " FROM access_grants g WHERE g.id = ?1",
        g->id);
    /* clang-format on */
    db_bind_text(st, q->device.id);
    db_bind_text(st, q->device.entry_node_id);
    db_bind_text(st, user_id);
    int rc = db_step(st);
    if (rc == 1) {
        rc = 0;
        g->presence = (struct grant_presence){.window_ends_ms = db_col_int(st, "window_ends"),
                                              .can_confirm = db_col_int(st, "can_confirm") != 0,
                                              .node_is_approved = db_col_int(st, "approved") != 0};
    }
    db_done(st);
    return rc;
}

static enum resource_kind find_resource_kind(const char *protocol, bool has_roles)
{
    if (has_roles) {
        return protocol_family(blob_str(protocol)) == FAMILY_KUBERNETES ? RESOURCE_KUBERNETES
                                                                        : RESOURCE_DATABASE;
    }
    return strcmp(protocol, "ssh") == 0                                   ? RESOURCE_SSH
           : strcmp(protocol, "vnc") == 0 || strcmp(protocol, "rdp") == 0 ? RESOURCE_DESKTOP
           : strcmp(protocol, "network") == 0                             ? RESOURCE_SUBNET
                                                                          : RESOURCE_OTHER;
}

bool is_on_serving_node(struct blob target)
{
    char host[RESOURCE_REF_MAX_BYTES + 1];
    protocol_target_host(target, host);
    return strcmp(host, "localhost") == 0 || (strncmp(host, "127.", strlen("127.")) == 0 &&
                                              host[strspn(host, "0123456789.")] == '\0');
}

void candidates_read_resource(struct db_stmt *row, struct access_resource *ret)
{
    text_copy(ret->id, sizeof ret->id, blob_str(db_col_text(row, "id")));
    text_copy(ret->organization, sizeof ret->organization,
              blob_str(db_col_text(row, "organization_id")));
    text_copy(ret->protocol, sizeof ret->protocol, blob_str(db_col_text(row, "protocol")));
    ret->kind = find_resource_kind(ret->protocol, db_col_int(row, "has_roles") != 0);
    ret->record = read_record(row, "record");
    ret->is_postgres = protocol_family(blob_str(db_col_text(row, "protocol"))) == FAMILY_POSTGRES;
    ret->self_service = db_col_int(row, "self_service") != 0;
    ret->is_remote = !is_on_serving_node(blob_str(db_col_text(row, "target_ref")));
}

void candidates_read_user(struct db_stmt *row, struct access_subject *ret)
{
    text_copy(ret->own_account, sizeof ret->own_account, blob_str(db_col_text(row, "account")));
    ret->disabled = strcmp(db_col_text(row, "status"), "disabled") == 0;
    ret->is_local_user = db_col_int(row, "is_local") != 0;
}

/* --- scope_of for SQL --- */

/* The arguments in COVERAGE_SCOPE. */
enum scope_argument {
    SCOPE_ARG_PROTOCOLS,
    SCOPE_ARG_LOGINS,
    SCOPE_ARG_DB_ROLES,
    SCOPE_ARG_KUBE_GROUPS,
    SCOPE_ARG_SELECTS_MANY,
    SCOPE_ARG_PROTOCOL,
    SCOPE_ARG_HAS_ROLES,
    SCOPE_ARG_SELF_SERVICE,
    SCOPE_ARG_TARGET,
    SCOPE_ARG_COUNT
};

static const char *text_or_empty(sqlite3_value *value)
{
    const char *text = (const char *)sqlite3_value_text(value);
    return text == NULL ? "" : text;
}

static void sql_grant_scope(sqlite3_context *context, int count, sqlite3_value **args)
{
    (void)count;
    const char *protocol = text_or_empty(args[SCOPE_ARG_PROTOCOL]);
    const struct scope_terms terms = {
        .protocols = text_or_empty(args[SCOPE_ARG_PROTOCOLS]),
        .ssh_logins = text_or_empty(args[SCOPE_ARG_LOGINS]),
        .db_roles = text_or_empty(args[SCOPE_ARG_DB_ROLES]),
        .kube_groups = text_or_empty(args[SCOPE_ARG_KUBE_GROUPS]),
        .selects_many = sqlite3_value_int(args[SCOPE_ARG_SELECTS_MANY]) != 0};
    struct access_resource r = {
        .kind = find_resource_kind(protocol, sqlite3_value_int(args[SCOPE_ARG_HAS_ROLES]) != 0),
        .self_service = sqlite3_value_int(args[SCOPE_ARG_SELF_SERVICE]) != 0,
        .is_remote = !is_on_serving_node(blob_str(text_or_empty(args[SCOPE_ARG_TARGET])))};
    text_copy(r.protocol, sizeof r.protocol, blob_str(protocol));
    sqlite3_result_int(context, (int)scope_of(&terms, &r));
}

const struct fsm_sql_function fsm_grant_scope = {"grant_scope", SCOPE_ARG_COUNT, sql_grant_scope};

/* --- one subject and one resource --- */

int candidates_load_resource(struct db *db, const char *id, struct access_resource *ret)
{
    struct db_stmt *st = fsm_select(
        db, "SELECT " RESOURCE_COLUMNS " FROM organization_resources r WHERE r.id = ?", id);
    const int rc = db_step(st);
    if (rc == 1) {
        candidates_read_resource(st, ret);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

int candidates_load_user(struct db *db, const char *id, struct access_subject *ret)
{
    struct db_stmt *st = fsm_select(db,
                                    "SELECT status, " IS_LOCAL_USER ", " OWN_SSH_LOGIN(
                                        "?1") " AS account FROM admin_users u WHERE id = ?1",
                                    id);
    const int rc = db_step(st);
    if (rc == 1) {
        candidates_read_user(st, ret);
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* ?1 is the subject, and ?2 the resource. Each subject w costs one probe for single resources and one range of its patterns. */
#define CANDIDATES(subjects)                                                                      \
    "SELECT " GRANT_COLUMNS " FROM " subjects " CROSS JOIN access_grants g ON "                   \
    FSM_GRANT_OF_SUBJECT " AND g.resource_id = ?2 AND g.pattern IS NULL UNION ALL SELECT "        \
    GRANT_COLUMNS " FROM organization_resources r CROSS JOIN " subjects " CROSS JOIN"             \
    " access_grants g ON " FSM_GRANT_OF_SUBJECT " AND g.pattern IS NOT NULL AND r.name GLOB"      \
    " g.pattern AND +g.organization_id = r.organization_id AND (g.selector IS NULL OR "           \
    SQL_LABELS_MATCH("r.labels", "g.selector") ") WHERE r.id = ?2"

static int load_grants(struct db *db, const char *sql, const struct access_pair *pair,
                       struct access_result *r)
{
    int rc;
    struct db_stmt *st = fsm_select(db, sql, pair->subject_id);
    db_bind_text(st, pair->resource_id);
    while ((rc = db_step(st)) == 1) {
        if (r->facts.count == r->capacity) {
            r->capacity = r->capacity == 0 ? 4 : 2 * r->capacity;
            r->facts.grants = r->grants = xrealloc(r->grants, r->capacity * sizeof *r->grants);
        }
        struct access_grant *g = &r->grants[r->facts.count];
        rc = candidates_read_grant(db, st, g);
        if (rc == 0 && candidates_cover(g, &r->facts.resource)) {
            r->facts.count++;
            continue;
        }
        free(g->memory);
        if (rc != 0) {
            break;
        }
    }
    db_done(st);
    return rc;
}

static int load_subject(struct db *db, const struct access_pair *pair, struct access_result *r)
{
    struct access_subject *subject = &r->facts.subject;
    int rc = 0;
    switch (pair->kind) {
        case SUBJECT_USER:
            rc = candidates_load_user(db, pair->subject_id, subject);
            return rc != 0 ? rc : load_grants(db, CANDIDATES(FSM_SUBJECTS_OF_USER("?1")), pair, r);
        case SUBJECT_TEAM:
            subject->is_local_user = true;
            text_copy(subject->own_account, sizeof subject->own_account,
                      blob_str(ACCOUNT_OF_MEMBER));
            return load_grants(db, CANDIDATES("(SELECT 'team' AS kind, ?1 AS id) w"), pair, r);
        case SUBJECT_NODE:
            return load_grants(db, CANDIDATES(FSM_SUBJECTS_OF_NODE("?1")), pair, r);
    }
    return -ERR_INVALID;
}

int access_evaluate(struct db *db, const struct access_pair *pair, const struct access_question *q,
                    struct access_result *ret)
{
    *ret = (struct access_result){.capacity = 0};
    int rc = candidates_load_resource(db, pair->resource_id, &ret->facts.resource);
    if (rc == 0) {
        rc = load_subject(db, pair, ret);
    }
    for (size_t i = 0; rc == 0 && i < ret->facts.count; i++) {
        rc = candidates_load_presence(db, pair->subject_id, q, &ret->grants[i]);
    }
    if (rc == 0) {
        access_decide(&ret->facts, q, &ret->decision);
    }
    return rc;
}

void access_result_fini(struct access_result *r)
{
    access_decision_fini(&r->decision);
    for (size_t i = 0; i < r->facts.count; i++) {
        free(r->grants[i].memory);
    }
    free(r->grants);
    *r = (struct access_result){.capacity = 0};
}

#define LIMITS_OF_DEVICE                                                             \
    "SELECT d.organization_id, d.expires_at, d.gateway_node_id, " IS_AUTHORITY("?2") \
    " AS at_authority FROM (SELECT 1) LEFT JOIN admin_devices d ON d.id = ?1"

int access_device_load(struct db *db, const char *device_id, const char *entry_node_id,
                       struct access_device *ret)
{
    struct db_stmt *st = fsm_select(db, LIMITS_OF_DEVICE, device_id);
    db_bind_text(st, entry_node_id);
    const int rc = db_step(st);
    if (rc == 1) {
        *ret = (struct access_device){.kind = !db_col_is_null(st, "gateway_node_id")
                                                  ? DEVICE_WIREGUARD
                                              : db_col_int(st, "at_authority") != 0 ? DEVICE_BROWSER
                                                                                    : DEVICE_CLIENT,
                                      .ends_ms = db_col_int(st, "expires_at")};
        text_copy(ret->organization, sizeof ret->organization,
                  blob_str(db_col_text(st, "organization_id")));
        text_copy(ret->id, sizeof ret->id, blob_str(device_id));
        text_copy(ret->entry_node_id, sizeof ret->entry_node_id, blob_str(entry_node_id));
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

/* A device enters at its own client node, or else at the host on which it logged in. A browser has neither, and enters at an authority. */
int access_device_load_own(struct db *db, const char *device_id, const char *entry_node_id,
                           struct access_device *ret)
{
    char node_id[UUID_TEXT_MAX] = "";
    if (entry_node_id[0] != '\0') {
        return access_device_load(db, device_id, entry_node_id, ret);
    }
    const int rc = fsm_one_text(
        fsm_select(db,
                   "SELECT coalesce((SELECT id FROM nodes WHERE device_id = ?1), node_id, (SELECT"
                   " node_id FROM cluster_authorities WHERE status <> 'removed')) AS id FROM"
                   " admin_devices WHERE id = ?1",
                   device_id),
        node_id, sizeof node_id);
    if (rc < 0) {
        return rc;
    }
    return access_device_load(db, device_id, node_id, ret);
}

int access_device_name_node(struct db *db, const struct access_device *device,
                            char ret[NAME_MAX_BYTES + 1])
{
    ret[0] = '\0';
    const int rc = fsm_one_text(
        fsm_select(db, "SELECT name FROM nodes WHERE id = ?1 AND NOT " IS_AUTHORITY("?1"),
                   device->kind == DEVICE_WIREGUARD ? "" : device->entry_node_id),
        ret, NAME_MAX_BYTES + 1);
    if (rc < 0) {
        return rc;
    }
    return 0;
}

#define RESOURCES_NAMED(text)                                                                 \
    "SELECT id FROM organization_resources WHERE id = lower(" text ") OR name = lower(" text ")" \
    " OR organization_id || '/' || name = lower(" text ")"
#define REQUESTABLE(grants) "SELECT DISTINCT r.id FROM " grants " WHERE g.approval AND r.id >= ?2"

struct db_stmt *access_select_requestable(struct db *db, const char *user_id, const char *named,
                                          const char *first_id)
{
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        db, named == NULL ? REQUESTABLE(FSM_GRANTS_OF_USER("?1")) " AND ?3 IS NULL ORDER BY r.id"
                          : REQUESTABLE(FSM_GRANTS_OF_USER_FOR("?1", RESOURCES_NAMED("?3")))
                            " AND r.id IN (" RESOURCES_NAMED("?3") ") ORDER BY r.id",
        user_id);
    /* clang-format on */
    db_bind_text(st, first_id);
    db_bind_text(st, named);
    return st;
}
