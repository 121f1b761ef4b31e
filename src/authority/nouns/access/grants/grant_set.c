/* Edits a grant in place. The command carries only the changes, so two edits of different terms do not undo each other. A session
 * stays open if its user could open it again under the new terms or under another grant. */
#include "authority/nouns/access/grants/evaluate.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/grant_bypass.h"
#include "authority/nouns/access/grants/grant_presence.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/scope.h"
#include "authority/nouns/access/grants/grant_schedule.h"
#include "authority/nouns/access/grants/grant_terms.h"
#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/identity/delegation.h"
#include "wire/grant_hours.h"

/* --- the request --- */

/* The terms that --unset returns to their defaults: the word, and the argument that sets the term. */
#define UNSET_TERMS(X)                                \
    X(NAME, "name", "name")                           \
    X(LABEL, "label", "labels")                       \
    X(PROTOCOL, "protocol", "protocol")               \
    X(LOGIN, "login", "login")                        \
    X(DB_ROLE, "db-role", "db_role")                  \
    X(KUBE_GROUP, "kube-group", "kube_group")         \
    X(TO, "to", "to")                                 \
    X(FOR, "for", "for_ms")                           \
    X(MAX_SESSION, "max-session", "max_session_ms")   \
    X(CLIPBOARD, "clipboard", "clipboard")            \
    X(HOURS, "hours", "hours")                        \
    X(REVIEWERS, "reviewers", "reviewers")            \
    X(APPROVAL, "approval", "approval")               \
    X(CONFIRM, "confirm", "confirm_ms")               \
    X(DEVICES, "devices", "devices")                  \
    X(WIREGUARD, "wireguard", "wireguard")            \
    X(RECORD, "record", "record")

enum term {
#define TERM_CONSTANT_(constant, word, argument) TERM_##constant,
    UNSET_TERMS(TERM_CONSTANT_)
#undef TERM_CONSTANT_
        TERM_COUNT
};

static const struct {
    const char *word, *argument;
} terms[] = {
#define TERM_ROW_(constant, word, argument) {word, argument},
    UNSET_TERMS(TERM_ROW_)
#undef TERM_ROW_
};

#define TERM_WORD_(constant, word, argument) " " word
#define TERM_WORDS UNSET_TERMS(TERM_WORD_)

/* Returns false if the list has an unknown word. */
static bool read_unset(const struct mp_list *list, bool ret[TERM_COUNT])
{
    struct mp_reader r;
    memset(ret, 0, TERM_COUNT * sizeof *ret);
    mp_reader_init(&r, list->raw);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct blob word = mp_get_str(&r, CMD_BODY_MAX);
        size_t term = 0;
        while (term < TERM_COUNT && !blob_equal(word, blob_str(terms[term].word))) {
            term++;
        }
        if (term == TERM_COUNT) {
            return false;
        }
        ret[term] = true;
    }
    return true;
}

/* The command cannot tell an empty value from an absent one, so an empty value would silently keep the term. */
static bool is_empty_value(struct blob value)
{
    struct mp_reader r;
    mp_reader_init(&r, value);
    const enum mp_type type = mp_peek(&r);
    return (type == MP_STR && mp_get_str(&r, SIZE_MAX).len == 0) ||
           (type == MP_ARRAY && mp_get_array(&r, UINT32_MAX) == 0) ||
           (type == MP_UINT && mp_get_u64(&r) == 0);
}

static int judge_set(struct prepare *p, const void *body)
{
    bool unset[TERM_COUNT];
    if (!read_unset(&((const struct grant_set *)body)->unset, unset)) {
        return 0; /* the handler refuses it */
    }
    if (unset[TERM_FOR] && mp_find(p->args, "until").len > 0) {
        return errmsg_set(p->em, -ERR_INVALID, "cannot combine --until with --unset for");
    }
    for (size_t i = 0; i < TERM_COUNT; i++) {
        const struct blob value = mp_find(p->args, terms[i].argument);
        if (value.len > 0 && unset[i]) {
            return errmsg_set(p->em, -ERR_INVALID, "cannot combine --%s with --unset %s",
                              terms[i].word, terms[i].word);
        }
        if (value.len > 0 && i != TERM_APPROVAL && is_empty_value(value)) {
            return errmsg_set(p->em, -ERR_INVALID,
                              "--%s needs a value; use --unset %s to restore the default",
                              terms[i].word, terms[i].word);
        }
    }
    return 0;
}

static int make_target(struct prepare *p, void *body)
{
    struct grant_set *b = body;
    const struct blob resource = prepare_text(p, "resource");
    return resource.len == 0 ? 0 : grant_make_target(p, resource, &b->resource_id, &b->pattern);
}

static bool said_by_target(struct said *s, const void *body)
{
    const struct grant_set *b = body;
    return grant_said_target(s, &b->resource_id, b->pattern);
}

static int make_changed_reviewers(struct prepare *p, void *body)
{
    return grant_make_reviewers(p, &((struct grant_set *)body)->reviewers_team_id);
}

static bool said_by_changed_reviewers(struct said *s, const void *body)
{
    return grant_said_reviewers(s, &((const struct grant_set *)body)->reviewers_team_id);
}

static int make_changed_zone_rule(struct prepare *p, void *body)
{
    struct grant_set *b = body;
    return grant_make_zone_rule(p, b->hours, &b->zone_rule);
}

COMMAND(grant_set,
        IN_EACH(grant_id,
                "SELECT r.organization_id FROM access_grants g JOIN organization_resources r"
                " ON r.id = g.resource_id WHERE g.id = ?1"),
        WIDENS_WHEN(grant_edit_widens), .judge = judge_set,
        .asked = {ASKED(grant_set, grant, set, AT(grant_id, grants), TEXT(name, "name"),
                        BY(resource_id, target, .make = make_target), WITH(pattern),
                        LIST(labels, "labels"), EXPIRY(expires_at_ms),
                        TIME(max_session_ms, "max_session"), TEXT(hours, "hours"),
                        SWITCH(approval, "approval"), TEXT(ssh_logins, "login"),
                        TEXT(record, "record"), TEXT(clipboard, "clipboard"),
                        LIST(access_rules, "to"), LIST(unset, "unset"),
                        BY(reviewers_team_id, changed_reviewers, .key = "reviewers",
                           .make = make_changed_reviewers),
                        MADE_BY(zone_rule, .make = make_changed_zone_rule),
                        TEXT(db_roles, "db_role", .since = LEVEL_ROLE_OPTIONS),
                        TEXT(kube_groups, "kube_group", .since = LEVEL_ROLE_OPTIONS),
                        TIME(confirm_ms, "confirm", .since = LEVEL_PRESENCE),
                        TEXT(devices, "devices", .since = LEVEL_PRESENCE),
                        LIST(protocols, "protocol", .since = LEVEL_GRANT_PROTOCOLS),
                        TEXT(wireguard, "wireguard"))});

/* --- the edited grant --- */

struct edit {
    const struct grant_set *changes;
    struct db_stmt *row; /* the grant as it was */
    struct grant_create grant;
    struct buf labels, rules, protocols; /* the bytes of the grant's lists */
    char pattern[RESOURCE_TEXT_MAX + 1];
    unsigned role_terms; /* of the row */
    bool unset[TERM_COUNT];
    bool retargeted, changes_roles, changes_protocols;
};

static struct blob merge_text(const struct edit *e, enum term term, struct blob changed,
                              const char *column)
{
    return changed.len > 0  ? changed
           : e->unset[term] ? blob_str("")
                            : blob_str(db_col_text(e->row, column));
}

static int64_t merge_number(const struct edit *e, enum term term, int64_t changed,
                            const char *column)
{
    return changed != 0 ? changed : e->unset[term] ? 0 : db_col_int(e->row, column);
}

/* The stored words, which spaces separate, as a list in raw. */
static struct mp_list list_of(const char *words, struct buf *raw)
{
    struct mp_writer w;
    uint32_t count = 0;
    mp_writer_init(&w, raw);
    for (const char *word = words; *word != '\0'; count++) {
        const size_t len = strcspn(word, " ");
        mp_put_strn(&w, word, len);
        word += len + (word[len] != '\0');
    }
    return (struct mp_list){.raw = buf_blob(raw), .count = count};
}

static int merge_terms(struct edit *e)
{
    const struct grant_set *b = e->changes;
    struct grant_create *g = &e->grant;
    g->grant_id = b->grant_id;
    g->subject_kind = blob_str(db_col_text(e->row, "subject_kind"));
    if (uuid_parse(db_col_text(e->row, "subject_id"), &g->subject_id) != 0) {
        return -ERR_CORRUPT;
    }
    g->name = merge_text(e, TERM_NAME, b->name, "name");
    g->hours = merge_text(e, TERM_HOURS, b->hours, "hours");
    /* Only a new schedule brings a new rule. */
    g->zone_rule = b->hours.len > 0 || grant_hours_zone(g->hours).len == 0
                       ? b->zone_rule
                       : blob_str(db_col_text(e->row, "zone_rule"));
    g->ssh_logins = merge_text(e, TERM_LOGIN, b->ssh_logins, "ssh_logins");
    g->clipboard = merge_text(e, TERM_CLIPBOARD, b->clipboard, "clipboard");
    g->record = blob_equal(b->record, blob_str("off"))
                    ? blob_str("")
                    : merge_text(e, TERM_RECORD, b->record, "record");
    g->wireguard = blob_equal(b->wireguard, blob_str("allow"))
                       ? blob_str("")
                       : merge_text(e, TERM_WIREGUARD, b->wireguard, "wireguard");
    g->expires_at_ms = merge_number(e, TERM_FOR, b->expires_at_ms, "expires_at");
    g->max_session_ms = merge_number(e, TERM_MAX_SESSION, b->max_session_ms, "max_session_ms");
    g->approval = b->approval == SWITCH_KEEP
                      ? db_col_int(e->row, "approval") != 0 && !e->unset[TERM_APPROVAL]
                      : b->approval == SWITCH_ON;
    g->reviewers_team_id = b->reviewers_team_id;
    if (uuid_is_nil(&b->reviewers_team_id) && g->approval && !e->unset[TERM_REVIEWERS] &&
        !db_col_is_null(e->row, "reviewers_team_id") &&
        uuid_parse(db_col_text(e->row, "reviewers_team_id"), &g->reviewers_team_id) != 0) {
        return -ERR_CORRUPT;
    }
    g->access_rules = b->access_rules.count > 0 || e->unset[TERM_TO]
                          ? b->access_rules
                          : list_of(db_col_text(e->row, "access_rules"), &e->rules);
    return 0;
}

static void merge_roles(unsigned level, struct edit *e)
{
    struct grant_create *g = &e->grant;
    if (level >= LEVEL_RESOURCE_ROLES) {
        e->role_terms = (unsigned)db_col_int(e->row, "role_terms");
    }
    if (level >= LEVEL_ROLE_OPTIONS) {
        g->db_roles = merge_text(e, TERM_DB_ROLE, e->changes->db_roles, "db_roles");
        g->kube_groups = merge_text(e, TERM_KUBE_GROUP, e->changes->kube_groups, "kube_groups");
        e->changes_roles = !blob_equal(g->db_roles, blob_str(db_col_text(e->row, "db_roles"))) ||
                           !blob_equal(g->kube_groups,
                                       blob_str(db_col_text(e->row, "kube_groups")));
    }
}

/* One resource replaces the labels. Labels replace one resource, and select within its organization. */
static int merge_target(struct fsm_ctx *x, struct edit *e)
{
    const struct grant_set *b = e->changes;
    struct grant_create *g = &e->grant;
    const char *pattern = db_col_text(e->row, "pattern");
    const char *organization = db_col_text(e->row, "organization");
    const char *selector = db_col_text(e->row, "selector");
    const bool has_resource = !uuid_is_nil(&b->resource_id);
    e->retargeted = has_resource || b->labels.count > 0 || e->unset[TERM_LABEL];
    if (e->unset[TERM_LABEL] && !has_resource && selector[0] != '\0' && strcmp(pattern, "*") == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_target_required),
                          "without its labels the grant would cover every resource; add "
                          "--resource to name its new target");
    }
    const bool keeps_labels = b->labels.count == 0 && !e->unset[TERM_LABEL] &&
                              (!has_resource || b->pattern.len > 0);
    g->labels = keeps_labels ? list_of(selector, &e->labels) : b->labels;
    if (has_resource) {
        g->resource_id = b->resource_id;
        g->pattern = b->pattern;
    } else if (pattern[0] != '\0' || g->labels.count > 0) {
        (void)snprintf(e->pattern, sizeof e->pattern, "%s%s%s", organization,
                       organization[0] == '\0' ? "" : "/", pattern[0] == '\0' ? "*" : pattern);
        g->pattern = blob_str(e->pattern);
    } else if (uuid_parse(db_col_text(e->row, "resource_id"), &g->resource_id) != 0) {
        return -ERR_CORRUPT;
    }
    return 0;
}

static bool sets_protocols(const struct edit *e)
{
    return e->changes->protocols.count > 0 || e->unset[TERM_PROTOCOL];
}

/* The value that an edit without --protocol leaves. `unrestricted` does not extend to other resources, or to a new --db-role none. */
static const char *kept_protocols(const struct edit *e)
{
    const char *stored = db_col_text(e->row, "protocols");
    if (strcmp(stored, GRANT_PROTOCOLS_UNRESTRICTED) != 0) {
        return stored;
    }
    const bool had_pattern = !db_col_is_null(e->row, "pattern"),
               has_pattern = e->grant.pattern.len > 0;
    if (blob_equal(e->changes->db_roles, blob_str("none"))) {
        return had_pattern && has_pattern ? GRANT_PROTOCOLS_ANY : "";
    }
    return has_pattern && !had_pattern ? "" : stored;
}

/* An edit must not open other kinds of resources as a side effect. A plan describes the whole grant, and shows its effect. */
static int merge_protocols(struct fsm_ctx *x, struct edit *e)
{
    char given[GRANT_PROTOCOLS_TEXT_MAX];
    e->grant.protocols = e->changes->protocols;
    if (x->v->level < LEVEL_GRANT_PROTOCOLS) {
        return 0;
    }
    if (e->changes->protocols.count > 0) {
        const int rc = grant_protocols_read(x, &e->changes->protocols, given);
        /* A narrower grant cannot begin to overlap another. */
        e->changes_protocols = rc == 0 &&
                               !scope_protocols_include(db_col_text(e->row, "protocols"), given);
        return rc;
    }
    const bool in_plan = x->last_count != NULL;
    if (!e->unset[TERM_PROTOCOL]) {
        e->grant.protocols = list_of(in_plan ? db_col_text(e->row, "protocols") : kept_protocols(e),
                                     &e->protocols);
    }
    return in_plan ? 0 : grant_protocols_check_edit(x, e->row, &e->grant);
}

/* An organization administrator may edit only a grant that they could have created. Their SSH grants always store --login none, also
 * for a self-service resource. */
static int check_editable(struct fsm_ctx *x, const struct edit *e)
{
    if (db_col_text(e->row, "parent_grant_id")[0] != '\0') {
        return fsm_refuse(x, -ERR_CONFLICT, WHY_NEW(grant_is_temporary),
                          "cannot edit the grant of an approved access request; delete it, or "
                          "file a new request");
    }
    const bool has_reviewers = !uuid_is_nil(&e->changes->reviewers_team_id);
    if (has_reviewers && x->person.delegated &&
        !grant_reviewers_are_admins(x, &e->changes->reviewers_team_id)) {
        return grant_refuse_delegated_reviewers(x);
    }
    if (has_reviewers && (e->changes->approval == SWITCH_OFF || e->unset[TERM_APPROVAL])) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(reviewers_require_approval),
                          "cannot set reviewers and remove the approval in one command");
    }
    if (e->retargeted && blob_equal(e->grant.subject_kind, blob_str("network"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(site_grant_target_fixed),
                          "cannot change the target of a site-to-site grant; create another grant");
    }
    if (x->person.delegated &&
        (e->retargeted || e->changes->name.len > 0 || e->unset[TERM_NAME] ||
         db_col_int(e->row, "lacks_login_none") != 0 || (e->role_terms & ROLE_TERM_SEPARATE) != 0 ||
         !blob_equal(e->grant.subject_kind, blob_str("user")))) {
        return fsm_refuse(
            x, -ERR_DENIED, WHY_NEW(grant_edit_requires_cluster_admin),
            "only a cluster administrator can change the name or target of a grant, "
            "or edit a grant that opens an SSH account, has roles or groups, or is not for a user");
    }
    return delegation_check_grant_subject(x, e->grant.subject_kind,
                                          db_col_text(e->row, "subject_id"));
}

/* --- the command --- */

static enum grant_change change_of(const struct edit *e)
{
    if (e->retargeted || e->unset[TERM_NAME]) {
        return GRANT_NEW_TARGET;
    }
    const bool same_logins = blob_equal(e->grant.ssh_logins,
                                        blob_str(db_col_text(e->row, "ssh_logins")));
    return same_logins && !e->changes_roles && !e->changes_protocols ? GRANT_SAME_TARGET
                                                                     : GRANT_NEW_ACCOUNTS;
}

static unsigned edited_role_terms(const struct fsm_ctx *x, const struct edit *e)
{
    unsigned bits = e->role_terms;
    if (e->changes->ssh_logins.len > 0) {
        bits |= ROLE_TERMS_ALL;
    } else if (e->changes->record.len > 0) {
        bits |= ROLE_TERM_RECORD;
    } else if (x->v->level < LEVEL_ROLE_OPTIONS) {
        return 0; /* The column is not written, because even the same value changes the digest. */
    }
    return grant_role_terms(x->v->level, &e->grant, bits, !db_col_is_null(e->row, "pattern"));
}

static int store(struct fsm_ctx *x, const char *id, const struct edit *e)
{
    const struct grant_create *g = &e->grant;
    struct grant_terms checked;
    int rc = grant_terms_check(x, g, change_of(e), edited_role_terms(x, e), &checked);
    if (rc != 0) {
        return rc;
    }
    if ((sets_protocols(e) || g->protocols.count == 0) &&
        (rc = grant_protocols_mark_reviewed(x, id)) != 0) {
        return rc;
    }
    const bool was_only_for_ssh = x->v->level >= LEVEL_GRANT_PROTOCOLS &&
                                  !db_col_is_null(e->row, "pattern") &&
                                  db_col_is_null(e->row, "protocols");
    grant_roles_warn(x, g, e->changes->ssh_logins.len > 0, was_only_for_ssh, e->role_terms,
                     checked.role_terms);
    struct db_stmt *st = db_prepare(
        x->db, "UPDATE access_grants SET resource_id = ?, expires_at = nullif(?, 0), max_session_ms"
               " = ?, hours = ?, approval = ?, ssh_logins = NULL, pattern = NULL, organization_id ="
               " NULL, record = NULL, clipboard = NULL, access_rules = NULL, name = NULL, selector"
               " = NULL, reviewers_team_id = NULL, wireguard = NULL WHERE id = ?");
    db_bind_text(st, checked.resource);
    db_bind_int(st, g->expires_at_ms);
    db_bind_int(st, g->max_session_ms);
    db_bind_opt(st, g->hours);
    db_bind_int(st, g->approval);
    db_bind_text(st, id);
    rc = db_run(st);
    return rc != 0 ? rc : grant_terms_store(x, g, &checked, id);
}

static int store_and_audit(struct fsm_ctx *x, const char *id, const struct edit *e)
{
    char organization[ORGANIZATION_MAX_BYTES + 1];
    char organization_before[ORGANIZATION_MAX_BYTES + 1];
    struct fsm_json before, j;
    fsm_json_begin(&before);
    fsm_json_begin(&j);
    int rc = grant_describe(x, id, &before, organization_before);
    if (fsm_json_end(&before).len == 0) {
        rc = -ERR_TOO_LARGE;
    }
    rc = rc != 0 ? rc : store(x, id, e);
    rc = rc != 0 ? rc : grant_describe(x, id, &j, organization);
    if (rc == 0) {
        fsm_json_raw(&j, "before", buf_cstr(&before.out));
        const struct fsm_audit a = {.event = "grant_changed",
                                    .subject_type = "grant",
                                    .subject_id = id,
                                    .organization_id = organization[0] == '\0' ? NULL
                                                                               : organization};
        rc = fsm_audit_add(x, &a, fsm_json_end(&j));
    }
    fsm_json_fini(&j);
    fsm_json_fini(&before);
    return rc;
}

static int edit_grant(struct fsm_ctx *x, const char *id, struct edit *e)
{
    if (!read_unset(&e->changes->unset, e->unset) ||
        ((e->unset[TERM_DB_ROLE] || e->unset[TERM_KUBE_GROUP]) &&
         x->v->level < LEVEL_ROLE_OPTIONS) ||
        ((e->unset[TERM_CONFIRM] || e->unset[TERM_DEVICES]) && x->v->level < LEVEL_PRESENCE) ||
        (e->unset[TERM_PROTOCOL] && x->v->level < LEVEL_GRANT_PROTOCOLS) ||
        (e->unset[TERM_APPROVAL] && x->v->level < LEVEL_31)) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_unset_invalid),
                          "--unset must be one of:" TERM_WORDS);
    }
    int rc = fsm_switch(x, e->changes->approval);
    if (rc != 0 || (rc = merge_terms(e)) != 0) {
        return rc;
    }
    merge_roles(x->v->level, e);
    if (x->v->level >= LEVEL_PRESENCE) {
        e->grant.confirm_ms = merge_number(e, TERM_CONFIRM, e->changes->confirm_ms, "confirm_ms");
        e->grant.devices = merge_text(e, TERM_DEVICES, e->changes->devices, "devices");
    }
    if ((rc = grant_resolve_reviewers(x, &e->grant)) != 0 || (rc = merge_target(x, e)) != 0 ||
        (rc = check_editable(x, e)) != 0 || (rc = merge_protocols(x, e)) != 0) {
        return rc;
    }
    struct grant_reach before;
    if ((rc = grant_reach_count(x, id, &before)) != 0 || (rc = store_and_audit(x, id, e)) != 0) {
        return rc;
    }
    return grant_reach_warn(x, id, &before);
}

/* A name decides no access. `rap apply --adopt` names many grants at once, and has no room for an audit event per lease. */
static bool only_renames(const struct grant_set *b)
{
    const struct grant_set renaming = {.grant_id = b->grant_id, .name = b->name};
    return msg_equal(&grant_set_desc, b, &renaming);
}

int fsm_grant_set(struct fsm_ctx *x, const struct grant_set *b)
{
    char id[UUID_TEXT_MAX];
    struct revocation edited = {.kind = REVOKE_GRANT_EDITED, .id = id};
    struct edit e = {.changes = b};
    /* SQLite keeps the column values of a stepped statement while the table changes. */
    e.row = fsm_select(
        x->db,
        "SELECT g.*, coalesce(g.organization_id, r.organization_id) AS organization, r.protocol IS"
        " 'ssh' AND g.ssh_logins IS NOT 'none' AS lacks_login_none FROM access_grants g LEFT JOIN"
        " organization_resources r ON r.id = g.resource_id WHERE g.id = ?",
        fsm_id(&b->grant_id, id));
    buf_init(&e.labels, CMD_BODY_MAX);
    buf_init(&e.rules, CMD_BODY_MAX);
    buf_init(&e.protocols, CMD_BODY_MAX);
    int rc = db_step(e.row);
    if (rc == 1) {
        edited.had_approval = db_col_int(e.row, "approval") != 0;
        edited.had_must_record = strcmp(db_col_text(e.row, "record"), "must") == 0;
        rc = edit_grant(x, id, &e);
    } else if (rc == 0) {
        rc = fsm_refuse(x, -ERR_NOT_FOUND, WHY(grant_not_found, id),
                        "there is no grant %s: see `rap grant list`", id);
    }
    db_done(e.row);
    buf_fini(&e.labels);
    buf_fini(&e.rules);
    buf_fini(&e.protocols);
    if (rc == 0 && !only_renames(b)) {
        rc = access_revoke(x, &edited);
    }
    if (rc != 0 || (rc = grant_warn_of_bypass(x, id)) != 0) {
        return rc;
    }
    return grant_put(x, id);
}
