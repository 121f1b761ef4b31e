/* Grants: who may use which resource, for how long at a time, when, and whether a second person decides. One is
 * enough. */
#include "authority/state/command.h"
#include "authority/state/fsm_person.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/grant_rules.h"
#include "authority/nouns/access/lease.h"
#include "authority/nouns/identity/delegation.h"
#include "authority/nouns/identity/quota.h"
#include "authority/nouns/network/vpn.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/references.h"
#include "authority/nouns/identity/organization.h"
#include "wire/grant_hours.h"

#define FSM_SQL_GRANT                                                                         \
    "SELECT g.id, g.cluster_id, g.subject_kind, g.subject_id,"                                 \
    " coalesce(u.login, n.name, f.name) AS subject_name, g.resource_id,"                       \
    " r.name AS resource_name, r.protocol, nullif(r.organization_id, '') AS organization_id,"  \
    " g.expires_at, g.max_session_ms, g.hours, g.approval, g.created_by_user_id, g.created_at" \
    " FROM access_grants g LEFT JOIN admin_users u ON g.subject_kind = 'user' AND"             \
    " u.id = g.subject_id LEFT JOIN nodes n ON g.subject_kind = 'node' AND n.id = g.subject_id" \
    " LEFT JOIN node_groups f ON g.subject_kind = 'group' AND f.id = g.subject_id"             \
    " LEFT JOIN organization_resources r ON r.id = g.resource_id"

/* From LEVEL_29 on: adds grants to teams and networks, name patterns, and the recording and clipboard settings. */
#define FSM_SQL_GRANT_WITH(more)                                                                \
    "SELECT g.id, g.cluster_id, g.subject_kind, g.subject_id,"                                 \
    " coalesce(u.login, t.name, n.name, f.name, w.name) AS subject_name, CASE WHEN g.pattern IS NULL"  \
    " THEN g.resource_id END AS resource_id, coalesce(g.pattern, r.name) AS resource_name,"    \
    " r.protocol, nullif(coalesce(g.organization_id, r.organization_id), '') AS"               \
    " organization_id, g.expires_at, g.max_session_ms, g.hours, g.approval, g.ssh_logins,"     \
    " g.record, g.clipboard" more ", g.created_by_user_id, g.created_at FROM access_grants g LEFT JOIN" \
    " admin_users u ON g.subject_kind = 'user' AND u.id = g.subject_id LEFT JOIN teams t ON g.subject_kind ="   \
    " 'team' AND t.id = g.subject_id LEFT JOIN nodes n ON g.subject_kind = 'node' AND"         \
    " n.id = g.subject_id LEFT JOIN node_groups f ON g.subject_kind = 'group' AND"             \
    " f.id = g.subject_id LEFT JOIN organization_resources w ON g.subject_kind = 'network' AND" \
    " w.id = g.subject_id LEFT JOIN organization_resources r ON r.id = g.resource_id"
#define FSM_SQL_GRANT_29 FSM_SQL_GRANT_WITH("")
#define FSM_SQL_GRANT_30 FSM_SQL_GRANT_WITH(", g.access_rules")

static const char *sql_grant(const struct fsm_ctx *x)
{
    return x->v->level >= LEVEL_30   ? FSM_SQL_GRANT_30 " WHERE g.id = ?"
           : x->v->level >= LEVEL_29 ? FSM_SQL_GRANT_29 " WHERE g.id = ?"
                                     : FSM_SQL_GRANT " WHERE g.id = ?";
}

static int audit_grant(struct fsm_ctx *x, const char *event, const char *id, const char *reason)
{
    static const char *const texts[] = {"subject_kind", "subject_name", "resource_name",
                                        "hours",        "ssh_logins",   "record"};
    const size_t count = ARRAY_SIZE(texts) - (x->v->level < LEVEL_29 ? 2 : 0);
    static const char *const numbers[] = {"max_session_ms", "approval"};
    char organization[ORGANIZATION_MAX_BYTES + 1] = "";
    struct fsm_json j;
    fsm_json_begin(&j);
    struct db_stmt *st = db_prepare(x->db, sql_grant(x));
    db_bind_text(st, id);
    int rc = db_step(st);
    for (size_t i = 0; rc == 1 && i < count; i++) {
        fsm_json_text(&j, texts[i], db_col_text(st, texts[i]));
    }
    for (size_t i = 0; rc == 1 && i < ARRAY_SIZE(numbers); i++) {
        fsm_json_int(&j, numbers[i], db_col_int(st, numbers[i]));
    }
    if (rc == 1 && x->v->level >= LEVEL_30 && db_col_text(st, "access_rules")[0] != '\0') {
        fsm_json_text(&j, "access_rules", db_col_text(st, "access_rules"));
    }
    if (rc == 1) {
        fsm_clipboard_tell(x, st, &j);
        (void)snprintf(organization, sizeof organization, "%s", db_col_text(st, "organization_id"));
    }
    db_done(st);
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
        {"network", "SELECT 1 FROM vpn_connections WHERE id = ?", "rap vpn list"}, /* LEVEL_29 */
    };
    const size_t count = ARRAY_SIZE(kinds) - (x->v->level < LEVEL_29 ? 2 : 0);
    for (size_t i = 0; i < count; i++) {
        if (blob_equal(b->subject_kind, blob_str(kinds[i].kind))) {
            struct db_stmt *st = db_prepare(x->db, kinds[i].sql);
            db_bind_text(st, id);
            int rc = fsm_exists(st);
            return rc == 0
                       ? fsm_refuse(x, -ERR_NOT_FOUND,
                                    WHY(grant_subject_not_found, kinds[i].kind, id, kinds[i].list),
                                    "there is no %s %s: see `%s`", kinds[i].kind, id, kinds[i].list)
                       : (rc < 0 ? rc : 0);
        }
    }
    return fsm_refuse(x, -ERR_INVALID, WHY(grant_subject_kind_invalid),
                      "the subject of a grant must be a user, team, node, node group or subnet");
}

/* As hosts and directories make them: dev, j.doe, jdoe@corp.example, _apt. */
static bool is_login(struct blob text)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.@+-";
    bool good = text.len > 0 && text.len <= SSH_LOGIN_MAX_BYTES &&
                strchr(".@+-", (char)text.data[0]) == NULL;
    for (size_t i = 0; good && i < text.len; i++) {
        good = text.data[i] != '\0' && strchr(letters, text.data[i]) != NULL;
    }
    return good;
}

/* "dev,root". */
static int check_logins(struct fsm_ctx *x, struct blob text)
{
    size_t from = 0;
    for (size_t i = 0; i <= text.len; i++) {
        if (i < text.len && text.data[i] != ',') {
            continue;
        }
        if (!is_login(blob_of(text.data + from, i - from))) {
            return fsm_refuse(
                x, -ERR_INVALID,
                WHY(grant_login_invalid, (int)(i - from), (const char *)text.data + from),
                "--login must be none or a list of Unix accounts such as dev,root, and \"%.*s\" is "
                "not a valid account name",
                (int)(i - from), (const char *)text.data + from);
        }
        from = i + 1;
    }
    return 0;
}

/* "prod/web-*" -> "prod", "web-*"; without an organization it is for the platform's own. */
struct pattern {
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char names[NAME_MAX_BYTES + 1];
};

static int take_pattern(struct fsm_ctx *x, struct blob text, struct pattern *ret)
{
    const uint8_t *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);
    size_t at = slash == NULL ? 0 : (size_t)(slash - text.data);
    size_t rest = slash == NULL ? 0 : at + 1;
    bool good = at <= ORGANIZATION_MAX_BYTES && text.len - rest <= NAME_MAX_BYTES &&
                text.len > rest && (slash == NULL || at > 0);
    for (size_t i = rest; good && i < text.len; i++) {
        char c = text_lower((char)text.data[i]);
        good = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || strchr("*-._", c) != NULL;
    }
    if (!good) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(grant_pattern_invalid),
            "a pattern must be a resource name with *, such as 'web-*' or 'ORGANIZATION/web-*'");
    }
    (void)snprintf(ret->organization, sizeof ret->organization, "%.*s", (int)at,
                   (const char *)text.data);
    text_lower_copy(ret->names, blob_of(text.data + rest, text.len - rest));
    return 0;
}

static int check_limits(struct fsm_ctx *x, const struct grant_create *b)
{
    int64_t until;
    int64_t count = 0;
    if (b->expires_at_ms != 0 && b->expires_at_ms <= x->now_ms) {
        return fsm_refuse(x, -ERR_INVALID, WHY(grant_expiry_in_past),
                          "the grant would already be expired; choose another value for --for");
    }
    if (b->max_session_ms != 0 &&
        (b->max_session_ms < LEASE_LIFE_MIN_MS || b->max_session_ms > LEASE_LIFE_MAX_MS)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(grant_max_session_invalid),
                          "--max-session must be between 1m and 7d");
    }
    if (b->hours.len > 0 && grant_hours(b->hours, x->now_ms, &until) < 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY(grant_schedule_invalid),
                          "--hours must have the form \"mon-fri 08:00-18:00\" (UTC) or \"mon-fri "
                          "08:00-18:00 +01:00\"");
    }
    int rc = b->ssh_logins.len == 0 ? 0 : check_logins(x, b->ssh_logins);
    if (rc != 0) {
        return rc;
    }
    rc = fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM access_grants"), &count);
    return rc < 0 ? rc
           : count >= GRANTS_MAX
               ? fsm_refuse(x, -ERR_TOO_LARGE, WHY(grant_limit_reached, GRANTS_MAX),
                            "the limit of %d grants is reached; delete one first", GRANTS_MAX)
               : 0;
}

/* One resource, or all of some name: then there is no such grant already. */
static int check_object(struct fsm_ctx *x, const struct grant_create *b, const char *subject,
                        const char *resource, struct pattern *ret)
{
    struct db_stmt *st;
    int rc;
    if (b->pattern.len > 0) {
        rc = take_pattern(x, b->pattern, ret);
        if (rc == 0 && x->v->level >= LEVEL_30) {
            rc = fsm_organization_require(x, ret->organization);
        }
        if (rc != 0) {
            return rc;
        }
        st = db_prepare(x->db, "SELECT 1 FROM access_grants WHERE subject_kind = ? AND subject_id ="
                               " ? AND organization_id = ? AND pattern = ?");
        db_bind_textn(st, (const char *)b->subject_kind.data, b->subject_kind.len);
        db_bind_text(st, subject);
        db_bind_text(st, ret->organization);
        db_bind_text(st, ret->names);
    } else {
        st = db_prepare(x->db, "SELECT 1 FROM organization_resources WHERE id = ?");
        db_bind_text(st, resource);
        rc = fsm_exists(st);
        if (rc <= 0) {
            return rc < 0
                       ? rc
                       : fsm_refuse(x, -ERR_NOT_FOUND, WHY(resource_not_found, resource),
                                    "there is no resource %s: see `rap resource list`", resource);
        }
        st = db_prepare(x->db, "SELECT 1 FROM access_grants WHERE subject_kind = ? AND subject_id ="
                               " ? AND resource_id = ?");
        db_bind_textn(st, (const char *)b->subject_kind.data, b->subject_kind.len);
        db_bind_text(st, subject);
        db_bind_text(st, resource);
    }
    rc = fsm_exists(st);
    return rc <= 0 ? rc
                   : fsm_refuse(x, -ERR_EXISTS, WHY(grant_already_exists),
                                "an equivalent grant already exists; find it with `rap grant "
                                "list`, and delete it before you create a different one");
}

/* Users of hosts are the platform's. Who administers an organization alone names none of them, and opens none by what they call their
 * people. */
static int take_logins(struct fsm_ctx *x, const struct grant_create *b, struct blob *ret)
{
    *ret = b->ssh_logins;
    int rc = x->v->level < LEVEL_29 || x->person.id[0] == '\0'
                 ? 1
                 : fsm_person_has(x, RIGHT_ORGANIZATION_ADMIN, blob_of(NULL, 0));
    if (rc != 0) {
        return rc < 0 ? rc : 0;
    }
    if (ret->len > 0 && !blob_equal(*ret, blob_str("none"))) {
        return fsm_refuse(x, -ERR_DENIED, WHY(grant_login_requires_cluster_admin),
                          "only a cluster administrator can use --login, because Unix accounts do "
                          "not belong to an organization");
    }
    *ret = blob_str("none");
    return 0;
}

/* Only a terminal that a node serves to a browser can be recorded: what else there is, the ends have sealed. */
static int check_record(struct fsm_ctx *x, const struct grant_create *b, const char *resource)
{
    if (b->record.len == 0) {
        return 0;
    }
    if (!blob_equal(b->record, blob_str("try")) && !blob_equal(b->record, blob_str("must"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY(recording_mode_invalid),
                          "--record must be one of off, try and must");
    }
    if (!blob_equal(b->subject_kind, blob_str("user")) &&
        !blob_equal(b->subject_kind, blob_str("team"))) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(recording_requires_user_subject),
            "session recording applies only to grants for users; use --user or --team");
    }
    if (b->pattern.len > 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT 1 FROM organization_resources WHERE id = ? AND protocol IN ('ssh', 'vnc', 'rdp')");
    db_bind_text(st, resource);
    int rc = fsm_exists(st);
    return rc == 0 ? fsm_refuse(x, -ERR_INVALID, WHY(recording_protocol_unsupported),
                                "session recording supports only the protocols ssh, vnc and rdp")
                   : (rc < 0 ? rc : 0);
}

static int put_more(struct fsm_ctx *x, const struct grant_create *b, struct blob logins,
                    const struct pattern *p, const char *id)
{
    if (logins.len == 0 && b->pattern.len == 0 && b->record.len == 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(
        x->db,
        "UPDATE access_grants SET ssh_logins = ?1, pattern = nullif(?2, ''), organization_id = "
        "CASE ?2 WHEN '' THEN NULL ELSE ?3 END, record = ?4 WHERE id = ?5");
    db_bind_opt(st, logins);
    db_bind_text(st, p->names);
    db_bind_text(st, p->organization);
    db_bind_opt(st, b->record);
    db_bind_text(st, id);
    return db_run(st);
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

/* One resource, or all that a name with * in it stands for. */
static int make_granted(struct prepare *p, void *body)
{
    struct grant_create *b = body;
    const struct blob resource = prepare_text(p, "resource");
    char text[RESOURCE_TEXT_MAX + 1];
    if (resource.len > 0 && memchr(resource.data, '*', resource.len) == NULL) {
        text_copy(text, sizeof text, resource);
        return query_resolve(p->fsm, &rows_resources, text, &b->resource_id, p->em);
    }
    if (fsm_level(p->fsm) < LEVEL_29) {
        return errmsg_set(p->em, -ERR_UNSUPPORTED, FSM_LEVEL_TEXT, fsm_level(p->fsm),
                          "a grant with a wildcard pattern", LEVEL_29);
    }
    struct db_stmt *st = db_prepare(fsm_db(p->fsm), "SELECT id FROM clusters");
    int rc = db_step(st) == 1 ? uuid_parse(db_col_text(st, "id"), &b->resource_id) : -ERR_CORRUPT;
    db_done(st);
    b->pattern = resource;
    return rc;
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

static bool said_by_granted(struct said *s, const void *body)
{
    const struct grant_create *b = body;
    char text[RESOURCE_TEXT_MAX + 1], id[UUID_TEXT_MAX];
    if (!said_member_text(s, "resource", text, sizeof text) || strchr(text, '*') == NULL) {
        return b->pattern.len == 0 &&
               said_names(s, "resource", &rows_resources.said, &b->resource_id);
    }
    return blob_equal(b->pattern, blob_str(text)) &&
           strcmp(fsm_id(&b->resource_id, id), s->x->cluster_id) == 0;
}

COMMAND(grant_create,
        IN_EACH(resource_id, "SELECT organization_id FROM organization_resources WHERE id = ?1"),
        WIDENS,
        .asked = {ASKED(grant_create, grant, create, FRESH(grant_id),
                        BY(subject_kind, subject, .make = make_subject), WITH(subject_id),
                        BY(resource_id, granted, .make = make_granted),
                        ENDS(expires_at_ms, "for", 0), TIME(max_session_ms, "max_session"),
                        TEXT(hours, "hours"), FLAG(approval, "approval"),
                        TEXT(ssh_logins, "login", .since = LEVEL_29), WITH(pattern),
                        TEXT(record, "record", .since = LEVEL_29, .none = "off"),
                        TEXT(clipboard, "clipboard", .since = LEVEL_29),
                        LIST(access_rules, "to", .since = LEVEL_30))});

int fsm_grant_create(struct fsm_ctx *x, const struct grant_create *b)
{
    char id[UUID_TEXT_MAX];
    char subject[UUID_TEXT_MAX];
    char resource[UUID_TEXT_MAX];
    struct pattern pattern = {.names = ""};
    struct blob logins;
    int rc = delegation_check_grant_subject(x, b->subject_kind, fsm_id(&b->subject_id, subject));
    rc = rc != 0 ? rc : check_subject(x, b, subject);
    rc = rc != 0 ? rc : check_limits(x, b);
    rc = rc != 0 ? rc : take_logins(x, b, &logins);
    (void)fsm_id(b->pattern.len > 0 ? &b->grant_id : &b->resource_id, resource);
    rc = rc != 0 ? rc : check_object(x, b, subject, resource, &pattern);
    rc = rc != 0 ? rc : check_record(x, b, resource);
    rc = rc != 0 ? rc : quota_check_grant(x, resource);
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
    db_bind_text(st, resource);
    db_bind_int(st, b->expires_at_ms);
    db_bind_int(st, b->max_session_ms);
    db_bind_opt(st, b->hours);
    db_bind_int(st, b->approval);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : put_more(x, b, logins, &pattern, id);
    rc = rc != 0 ? rc : fsm_clipboard_set(x, b->clipboard, id);
    rc = rc != 0 ? rc : grant_rules_store(x, b, id);
    rc = rc != 0 ? rc : audit_grant(x, "grant_created", id, NULL);
    if (rc != 0 || !blob_equal(b->subject_kind, blob_str("network"))) {
        return rc != 0 ? rc : fsm_doc_put(x, sql_grant(x), id);
    }
    rc = b->pattern.len > 0 ? 0 : fsm_vpn_can_join(x, id);
    return rc != 0 ? rc : fsm_vpn_put_warned(x, sql_grant(x), id);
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
        rc = end_grant(x, all.id[i], reason);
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
    rc = fsm_doc_put(x, sql_grant(x), id);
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

/* --- what is told of them --- */

ROWS(
    grants,
    .find = {.noun = "grant",
             .reason = "grant_not_found",
             .list = "rap grant list",
             QUERY_IDS("access_grants", "id"),
             .by_name = "SELECT g.id FROM access_grants g JOIN admin_users u ON u.id = g.subject_id"
                        " JOIN organization_resources r ON r.id = g.resource_id"
                        " WHERE u.login = " BEFORE_SLASH " AND r.name = " AFTER_SLASH " LIMIT 2"},
    .said = {.by_name =
                 "SELECT g.id FROM access_grants g JOIN admin_users u ON u.id = g.subject_id JOIN"
                 " organization_resources r ON r.id = g.resource_id WHERE"
                 " u.login || '/' || r.name = ?1 LIMIT 2",
             .by_part = PART_OF("access_grants", "id")},
    .query = {{.level = LEVEL_30,
               .one = FSM_SQL_GRANT_30 " WHERE g.id = ?",
               .page = FSM_SQL_GRANT_30 " WHERE g.id > ?1 ORDER BY g.id LIMIT ?2"},
              {.level = LEVEL_29,
               .one = FSM_SQL_GRANT_29 " WHERE g.id = ?",
               .page = FSM_SQL_GRANT_29 " WHERE g.id > ?1 ORDER BY g.id LIMIT ?2"},
              {.level = LEVEL_ACCESS,
               .one = FSM_SQL_GRANT " WHERE g.id = ?",
               .page = FSM_SQL_GRANT " WHERE g.id > ?1 ORDER BY g.id LIMIT ?2"}});
