/* Checks and stores the terms of a grant. */
#include "authority/nouns/access/grants/grant_terms.h"

#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/grants/grant_presence.h"
#include "authority/nouns/access/grants/grant_roles.h"
#include "authority/nouns/access/grants/grant_rules.h"
#include "authority/nouns/access/grants/grant_schedule.h"
#include "authority/nouns/access/grants/grant_unique.h"
#include "authority/nouns/access/recording.h"
#include "authority/nouns/access/resource_credential.h"
#include "authority/nouns/access/resource_labels.h"
#include "authority/nouns/access/workspace.h"
#include "authority/nouns/identity/organization.h"
#include "authority/state/fsm_person.h"
#include "wire/messages/ssh_login.h"
#include "wire/personal_account.h"
#include "wire/protocol.h"

/* The result is "" for a pattern. */
static int load_protocol(struct fsm_ctx *x, const char *resource, char ret[PROTOCOL_MAX_BYTES + 1])
{
    ret[0] = '\0';
    const int rc = fsm_one_text(
        fsm_select(x->db, "SELECT protocol FROM organization_resources WHERE id = ?", resource),
        ret, PROTOCOL_MAX_BYTES + 1);
    return rc < 0 ? rc : 0;
}

static bool has_valid_start(struct blob name)
{
    return strchr(".@+", (char)name.data[0]) == NULL;
}

/* As hosts and directories make them: dev, j.doe, jdoe@corp.example, _apt, and from level 30 CORP\jane. */
static bool is_login(unsigned level, struct blob text)
{
    if (!ssh_login_is_valid(text) || !has_valid_start(text)) {
        return false;
    }
    return level >= LEVEL_DOMAIN_LOGINS ||
           (text.len <= SSH_LOGIN_MAX_BYTES_29 && memchr(text.data, '\\', text.len) == NULL);
}

/* A colon would end the role in a line of a database's secret. */
static int check_role(struct fsm_ctx *x, const char *option, enum protocol_family family,
                      struct blob name)
{
    const bool is_database = family == FAMILY_POSTGRES || family == FAMILY_MYSQL;
    if (role_name_is_valid(name) && has_valid_start(name) &&
        !(is_database && memchr(name.data, ':', name.len) != NULL)) {
        return 0;
    }
    return fsm_refuse(
        x, -ERR_INVALID, WHY_NEW(grant_role_invalid),
        "%s must be none or a list of %s, and \"%.*s\" is not a valid name: the "
        "limit is 64 letters, digits and . _ - @ + $ /%s, and a name cannot start with . - @ or +",
        option,
        is_database                   ? "database roles such as readonly,app"
        : family == FAMILY_KUBERNETES ? "Kubernetes groups such as viewers,team:dev"
                                      : "Unix accounts, Kubernetes groups or database roles",
        (int)name.len, (const char *)name.data, is_database ? "" : " :");
}

/* The first option that a host could not enforce for sudo or a group, or NULL. A group can be approved together with its account,
 * because the end of that approval kills the account's processes in any case. */
static const char *find_conflicting_option(unsigned level, const struct grant_create *b,
                                           bool is_group)
{
    const bool with_account = level >= LEVEL_GRANT_PROTOCOLS &&
                              account_list_has(b->ssh_logins, blob_str(PERSONAL_ME));
    const struct {
        bool conflicts;
        const char *option;
    } options[] = {
        {b->record.len > 0, "--record"},
        {b->devices.len > 0, "--devices"},
        {is_group && !with_account && (b->approval || !uuid_is_nil(&b->reviewers_team_id)),
         "--reviewers"},
        {is_group && b->hours.len > 0, "--hours"},
        {is_group && b->confirm_ms != 0, "--confirm"},
        {is_group && b->max_session_ms != 0, "--max-session"}};
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (options[i].conflicts) {
            return options[i].option;
        }
    }
    return NULL;
}

/* `name` starts with +. */
static int check_personal_name(struct fsm_ctx *x, const struct grant_create *b, struct blob name)
{
    char id[UUID_TEXT_MAX], text[SSH_LOGINS_MAX_BYTES + 1];
    const enum personal_term term = personal_term_of(name);
    text_copy(text, sizeof text, name);
    if (!personal_group_is_valid(blob_of(name.data + 1, name.len - 1))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_unix_group_invalid),
                          "\"%s\" in --login must be +me, +sudo or +GROUP: the name of a group has "
                          "up to 32 letters, digits and . _ -, and starts with a letter or _",
                          text);
    }
    const char *option = find_conflicting_option(x->v->level, b, term == PERSONAL_TERM_GROUP);
    if (term != PERSONAL_TERM_ME && option != NULL) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_personal_option_conflict),
                          "cannot combine --login %s with %s, because %s; give %s a grant of its "
                          "own without that option",
                          text, option,
                          b->record.len > 0 || b->devices.len > 0
                              ? "all sessions of a personal account share its sudo rule and groups"
                              : "a running process keeps a group that its account has lost",
                          text);
    }
    const int is_local = fsm_exists(
        fsm_select(x->db,
                   "SELECT 1 FROM admin_users WHERE id = ?1 AND peer_id IS NULL UNION ALL SELECT 1"
                   " FROM teams WHERE id = ?1 AND peer_id IS NULL",
                   fsm_id(&b->subject_id, id)));
    if (is_local != 0) {
        return is_local < 0 ? is_local : 0;
    }
    return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_personal_requires_user),
                      "--login %s requires a user or team of this cluster, because nodes, subnets "
                      "and guests have no personal accounts; name an existing Unix account instead",
                      text);
}

/* This is no refusal, because a resource can change, and an exported policy must still apply then. */
static int warn_of_personal_names(struct fsm_ctx *x, const struct grant_create *b,
                                  const char *resource_id)
{
    struct access_result r;
    if (b->pattern.len > 0 || !logins_have_personal_term(b->ssh_logins)) {
        return 0;
    }
    const int rc = access_evaluate(x->db, &(struct access_pair){SUBJECT_TEAM, "", resource_id},
                                   &(struct access_question){.now_ms = x->now_ms}, &r);
    if (rc == 0 && !resource_has_personal_accounts(&r.facts.resource)) {
        fsm_warn(x, "the + names of --login have no effect on this resource: personal accounts "
                    "require an SSH resource without a remote target that is not self-service");
    }
    access_result_fini(&r);
    return rc;
}

/* "dev,root". From level 31, a pattern can cover resources of every kind, and the evaluator keeps other names from sshd. */
static int check_logins(struct fsm_ctx *x, const struct grant_create *b, const char *resource)
{
    const struct blob text = b->ssh_logins;
    char protocol[PROTOCOL_MAX_BYTES + 1];
    int rc = load_protocol(x, resource, protocol);
    const enum protocol_family family = protocol_family(blob_str(protocol));
    const bool has_roles = x->v->level >= LEVEL_RESOURCE_ROLES &&
                           ((b->pattern.len > 0 && !grant_has_role_options(b)) ||
                            family != FAMILY_OTHER);
    size_t from = 0;
    for (size_t i = 0; rc == 0 && i <= text.len; i++) {
        if (i < text.len && text.data[i] != ',') {
            continue;
        }
        const struct blob name = blob_of(text.data + from, i - from);
        if (x->v->level >= LEVEL_PERSONAL_ACCOUNTS && family == FAMILY_OTHER &&
            personal_term_of(name) != PERSONAL_TERM_NONE) {
            rc = check_personal_name(x, b, name);
        } else if (has_roles) {
            rc = check_role(x, "--login", family, name);
        } else if (!is_login(x->v->level, name)) {
            return fsm_refuse(
                x, -ERR_INVALID,
                WHY(grant_login_invalid, (int)(i - from), (const char *)text.data + from),
                "--login must be none or a list of Unix accounts such as dev,root, and \"%.*s\" is "
                "not a valid account name: the limit is 64 letters, digits and . _ - @ +, with an "
                "optional DOMAIN\\ in front, and a name cannot start with . - @ or +",
                (int)(i - from), (const char *)text.data + from);
        }
        from = i + 1;
    }
    return rc;
}

static int check_role_list(struct fsm_ctx *x, const char *option, enum protocol_family family,
                           struct blob list)
{
    if (list.len == 0 || blob_equal(list, blob_str("none"))) {
        return 0;
    }
    if (account_list_has(list, blob_str("none"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_role_none_in_list),
                          "%s cannot combine none with other names", option);
    }
    int rc = 0;
    for (size_t from = 0, i = 0; rc == 0 && i <= list.len; i++) {
        if (i == list.len || list.data[i] == ',') {
            rc = check_role(x, option, family, blob_of(list.data + from, i - from));
            from = i + 1;
        }
    }
    return rc;
}

/* The wrong option would silently give the default account or role. A resource can change its protocol later, which must not
 * block the edits of other terms. */
static int check_role_options(struct fsm_ctx *x, const struct grant_create *b, const char *resource,
                              enum grant_change change)
{
    char protocol[PROTOCOL_MAX_BYTES + 1];
    int rc;
    if (!grant_has_role_options(b) || change == GRANT_SAME_TARGET) {
        return 0;
    }
    if ((rc = check_role_list(x, "--db-role", FAMILY_POSTGRES, b->db_roles)) != 0 ||
        (rc = check_role_list(x, "--kube-group", FAMILY_KUBERNETES, b->kube_groups)) != 0 ||
        (rc = load_protocol(x, resource, protocol)) != 0) {
        return rc;
    }
    const enum protocol_family family = protocol_family(blob_str(protocol));
    const char *wrong = b->db_roles.len > 0 ? "--db-role" : "--kube-group";
    bool has_own_option = false;
    switch (family) {
        case FAMILY_POSTGRES:
        case FAMILY_MYSQL:
            has_own_option = b->db_roles.len > 0;
            break;
        case FAMILY_KUBERNETES:
            has_own_option = b->kube_groups.len > 0;
            break;
        case FAMILY_OTHER:
            has_own_option = b->ssh_logins.len > 0 && strcmp(protocol, "ssh") == 0;
            break;
    }
    if (b->pattern.len == 0 && !has_own_option) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY_NEW(grant_role_option_mismatch),
            "%s does not apply to the protocol %s; use --login for SSH, --db-role for "
            "PostgreSQL and MySQL, and --kube-group for Kubernetes",
            wrong, protocol);
    }
    return 0;
}

/* "prod/web-*" -> "prod", "web-*"; without an organization it is for the platform's own. */
static int take_pattern(struct fsm_ctx *x, struct blob text, struct grant_pattern *ret)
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

static int check_limits(struct fsm_ctx *x, const struct grant_create *b, const char *resource)
{
    if (b->expires_at_ms != 0 && b->expires_at_ms <= x->now_ms) {
        return fsm_refuse(x, -ERR_INVALID, WHY(grant_expiry_in_past),
                          "the grant would already be expired; choose another value for --for");
    }
    if (b->max_session_ms != 0 &&
        (b->max_session_ms < LEASE_LIFE_MIN_MS || b->max_session_ms > LEASE_LIFE_MAX_MS)) {
        return fsm_refuse(x, -ERR_INVALID, WHY(grant_max_session_invalid),
                          "--max-session must be between 1m and 7d");
    }
    const int rc = grant_schedule_check(x, b);
    return rc != 0 || b->ssh_logins.len == 0 ? rc : check_logins(x, b, resource);
}

static int check_count(struct fsm_ctx *x)
{
    int64_t count = 0;
    const int rc = fsm_count_for_limit(x, "SELECT count(*) FROM access_grants", GRANTS_MAX, &count);
    return rc < 0 ? rc
           : count >= GRANTS_MAX
               ? fsm_refuse(x, -ERR_TOO_LARGE, WHY(grant_limit_reached, GRANTS_MAX),
                            "the limit of %d grants is reached; delete one first", GRANTS_MAX)
               : 0;
}

static int take_selector(struct fsm_ctx *x, const struct grant_create *b, struct grant_pattern *ret)
{
    if (b->labels.count == 0) {
        return 0;
    }
    if (b->pattern.len == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_label_with_resource),
                          "cannot use --label with one resource; omit --resource, or use a "
                          "wildcard such as 'web-*'");
    }
    if (blob_equal(b->subject_kind, blob_str("network"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_label_with_network),
                          "cannot use --label with --network; name the other subnet in --resource");
    }
    return fsm_labels_read(x, &b->labels, ret->selector);
}

/* One resource, or all that a pattern and labels select. */
static int check_object(struct fsm_ctx *x, const struct grant_create *b, const char *resource,
                        struct grant_pattern *ret)
{
    int rc = take_selector(x, b, ret);
    if (rc == 0 && b->pattern.len > 0) {
        rc = take_pattern(x, b->pattern, ret);
        return rc == 0 && x->v->level >= LEVEL_30 ? fsm_organization_require(x, ret->organization)
                                                  : rc;
    }
    if (rc != 0) {
        return rc;
    }
    rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM organization_resources WHERE id = ?", resource));
    return rc == 0 ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(resource_not_found, resource),
                                "there is no resource %s: see `rap resource list`", resource)
                   : (rc < 0 ? rc : 0);
}

static int check_name(struct fsm_ctx *x, const struct grant_create *b)
{
    char id[UUID_TEXT_MAX];
    struct uuid parsed;
    char name[NAME_MAX_BYTES + 1];
    if (b->name.len == 0) {
        return 0;
    }
    text_copy(name, sizeof name, b->name);
    if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-") != b->name.len ||
        strchr("._-", name[0]) != NULL || uuid_parse(name, &parsed) == 0) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_name_invalid),
                          "a grant name must be 1 to 63 characters of a-z, 0-9, ., _ and -, start "
                          "with a letter or digit, and not be an ID");
    }
    struct db_stmt *st = fsm_select(x->db, "SELECT 1 FROM access_grants WHERE name = ? AND id <> ?",
                                    name);
    db_bind_text(st, fsm_id(&b->grant_id, id));
    const int rc = fsm_exists(st);
    return rc == 1 ? fsm_refuse(x, -ERR_NAME_TAKEN, WHY_NEW(grant_name_taken),
                                "grant %s already exists", name)
                   : rc;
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
    if (grant_has_role_options(b)) {
        return fsm_refuse(
            x, -ERR_DENIED, WHY_NEW(grant_roles_require_cluster_admin),
            "only a cluster administrator can use --db-role and --kube-group, because "
            "roles and groups do not belong to an organization");
    }
    if (ret->len > 0 && !blob_equal(*ret, blob_str("none"))) {
        return fsm_refuse(
            x, -ERR_DENIED, WHY(grant_login_requires_cluster_admin),
            "only a cluster administrator can use --login, because accounts and roles do "
            "not belong to an organization");
    }
    *ret = blob_str("none");
    return 0;
}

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
    char protocol[PROTOCOL_MAX_BYTES + 1];
    const int rc = load_protocol(x, resource, protocol);
    return rc != 0 ? rc : recording_check_protocol(x, blob_str(protocol));
}

static int put_more(struct fsm_ctx *x, const struct grant_create *b, struct blob logins,
                    const struct grant_pattern *p, const char *id)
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

static int put_name_and_selector(struct fsm_ctx *x, const struct grant_create *b,
                                 const struct grant_pattern *p, const char *id)
{
    if (b->name.len == 0 && b->labels.count == 0) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db,
                                    "UPDATE access_grants SET name = ?, selector = ? WHERE id = ?");
    db_bind_opt(st, b->name);
    db_bind_opt(st, blob_str(p->selector));
    db_bind_text(st, id);
    return db_run(st);
}

static int check_reviewers(struct fsm_ctx *x, const struct grant_create *b,
                           enum grant_change change)
{
    char id[UUID_TEXT_MAX];
    if (uuid_is_nil(&b->reviewers_team_id)) {
        return 0;
    }
    if (change == GRANT_NEW && x->person.delegated) {
        return grant_refuse_delegated_reviewers(x);
    }
    if (!blob_equal(b->subject_kind, blob_str("user")) &&
        !blob_equal(b->subject_kind, blob_str("team"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(reviewers_require_user_subject),
                          "only users can give a reason for an access request; use "
                          "--reviewers admins instead of a team");
    }
    const int rc = fsm_exists(
        fsm_select(x->db, "SELECT 1 FROM teams WHERE id = ?", fsm_id(&b->reviewers_team_id, id)));
    return rc == 0 ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(team_not_found, id),
                                "there is no team %s: see `rap team list`", id)
                   : (rc < 0 ? rc : 0);
}

int grant_refuse_delegated_reviewers(struct fsm_ctx *x)
{
    return fsm_refuse(
        x, -ERR_DENIED, WHY_NEW(reviewers_require_cluster_admin),
        "only a cluster administrator can use --reviewers with a team, because teams do not "
        "belong to an organization");
}

static int put_reviewers(struct fsm_ctx *x, const struct grant_create *b, const char *id)
{
    char team[UUID_TEXT_MAX];
    if (uuid_is_nil(&b->reviewers_team_id)) {
        return 0;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE access_grants SET approval = 1, reviewers_team_id = ?2 WHERE id = ?1", id);
    db_bind_text(st, fsm_id(&b->reviewers_team_id, team));
    return db_run(st);
}

static int put_wireguard(struct fsm_ctx *x, const struct grant_create *b, const char *id)
{
    if (b->wireguard.len == 0) {
        return 0;
    }
    if (!blob_equal(b->wireguard, blob_str("deny"))) {
        return fsm_refuse(x, -ERR_INVALID, WHY_NEW(grant_wireguard_invalid),
                          "--wireguard must be allow or deny");
    }
    return db_run(
        fsm_select(x->db, "UPDATE access_grants SET wireguard = 'deny' WHERE id = ?", id));
}

int grant_terms_check(struct fsm_ctx *x, const struct grant_create *b, enum grant_change change,
                      unsigned role_terms, struct grant_terms *ret)
{
    char protocol[PROTOCOL_MAX_BYTES + 1];
    *ret = (struct grant_terms){.role_terms = role_terms};
    (void)fsm_id(b->pattern.len > 0 ? &b->grant_id : &b->resource_id, ret->resource);
    int rc = check_limits(x, b, ret->resource);
    rc = rc != 0 || change != GRANT_NEW ? rc : check_count(x);
    rc = rc != 0 ? rc : take_logins(x, b, &ret->logins);
    if (rc == 0 && change == GRANT_NEW && b->name.len > 0 && x->person.delegated) {
        rc = fsm_refuse(x, -ERR_DENIED, WHY_NEW(grant_name_requires_cluster_admin),
                        "only a cluster administrator can use --name, because grant names are "
                        "unique in the cluster");
    }
    rc = rc != 0 ? rc : check_name(x, b);
    rc = rc != 0 ? rc : check_reviewers(x, b, change);
    rc = rc != 0 ? rc : check_object(x, b, ret->resource, &ret->pattern);
    if (rc != 0 || (rc = grant_protocols_read(x, &b->protocols, ret->protocols)) != 0 ||
        (rc = check_role_options(x, b, ret->resource, change)) != 0 ||
        (rc = load_protocol(x, ret->resource, protocol)) != 0 ||
        (rc = grant_presence_check(x, b, protocol)) != 0 ||
        (rc = warn_of_personal_names(x, b, ret->resource)) != 0 ||
        (rc = grant_check_unique(x, b, ret, change)) != 0) {
        return rc;
    }
    return check_record(x, b, ret->resource);
}

int grant_terms_store(struct fsm_ctx *x, const struct grant_create *b, const struct grant_terms *t,
                      const char *id)
{
    int rc = put_more(x, b, t->logins, &t->pattern, id);
    rc = rc != 0 ? rc : put_name_and_selector(x, b, &t->pattern, id);
    if (rc != 0 || (rc = grant_roles_store(x, b, t->role_terms, id)) != 0 ||
        (rc = grant_presence_store(x, b, id)) != 0 ||
        (rc = grant_protocols_store(x, t->protocols, id)) != 0) {
        return rc;
    }
    rc = resource_credential_check(x, t->resource, id);
    rc = rc != 0 ? rc : put_reviewers(x, b, id);
    rc = rc != 0 ? rc : put_wireguard(x, b, id);
    rc = rc != 0 ? rc : grant_store_zone_rule(x, b->zone_rule, id);
    rc = rc != 0 ? rc : fsm_clipboard_set(x, b->clipboard, id);
    return rc != 0 ? rc : grant_rules_store(x, b, id);
}
