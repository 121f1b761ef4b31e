/* Teams: people who are granted things together. Whoever leaves one loses what they had by it alone. */
#include "authority/state/command.h"
#include "authority/nouns/identity/oidc/idp.h"
#include "authority/nouns/peering/peer.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/grants/grant.h"
#include "authority/nouns/access/rule_set.h"
#include "authority/nouns/backlog.h"
#include "authority/nouns/identity/team.h"
#include "authority/nouns/identity/mfa.h"
#include "authority/nouns/identity/user.h"
#include "authority/nouns/identity/user_origin.h"
#include "authority/nouns/policy/policy.h"
#include "authority/nouns/references.h"
#include "authority/state/query_list.h"

#define FSM_SQL_TEAM_(target, limit, more)                                                    \
    "SELECT t.id, t.cluster_id, t.name, (SELECT count(*) FROM team_members WHERE team_id ="    \
    " t.id) AS members_count, (SELECT json_group_array(name) FROM (SELECT name FROM (SELECT "  \
    target " AS name FROM access_grants g LEFT JOIN organization_resources r"                  \
    " ON r.id = g.resource_id WHERE g.subject_kind = 'team' AND g.subject_id = t.id" limit     \
    ") ORDER BY 1)) AS resources, (SELECT i.name || ':' || t.idp_group FROM idps i WHERE i.id = t.idp_id)" \
    " AS fed_by" more ", t.created_by_user_id, t.created_at FROM teams t"
#define FSM_SQL_TEAM \
    FSM_SQL_TEAM_(FSM_GRANT_QUALIFIED_TARGET, " ORDER BY g.resource_id, g.id" LIMIT_TARGETS, ", t.notify")
#define FSM_SQL_TEAM_29 \
    FSM_SQL_TEAM_("coalesce(nullif(g.organization_id, '') || '/', '') || coalesce(g.pattern, r.name)", "", "")

int fsm_team_put(struct fsm_ctx *x, const char *id)
{
    return fsm_doc_put(x,
                       x->v->level >= LEVEL_30 ? FSM_SQL_TEAM " WHERE t.id = ?"
                                               : FSM_SQL_TEAM_29 " WHERE t.id = ?",
                       id);
}

struct team {
    char id[UUID_TEXT_MAX];
    char name[NAME_MAX_BYTES + 1];
};

/* Refused with -ERR_NOT_FOUND. */
static int get_team(struct fsm_ctx *x, const struct uuid *id, struct team *ret)
{
    struct db_stmt *st = db_prepare(x->db, "SELECT name FROM teams WHERE id = ?");
    db_bind_text(st, fsm_id(id, ret->id));
    int rc = db_step(st);
    if (rc == 1) {
        (void)snprintf(ret->name, sizeof ret->name, "%s", db_col_text(st, "name"));
    }
    db_done(st);
    return rc == 0 ? fsm_refuse(x, -ERR_NOT_FOUND, WHY(team_not_found, ret->id),
                                "there is no team %s: see `rap team list`", ret->id)
                   : (rc < 0 ? rc : 0);
}

static int judge_create(struct prepare *p, const void *body)
{
    const struct team_create *b = body;
    return b->idp_group.len == 0 || !uuid_is_nil(&b->idp_id)
               ? 0
               : errmsg_set(
                     p->em, -ERR_INVALID,
                     "mapping a team to a group requires an identity provider; specify --from");
}

COMMAND(team_create, IN_CLUSTER, WIDENS_IF(idp_id), .judge = judge_create,
        .asked = {ASKED(team_create, team, create, FRESH(team_id), TEXT(name, "name"),
                        NAMED(idp_id, "idp", idps), TEXT(idp_group, "group"))});

/* Who in it is by whose word. */
static int feed(struct fsm_ctx *x, const char *team, const struct team_create *b)
{
    char idp[UUID_TEXT_MAX];
    if (uuid_is_nil(&b->idp_id)) {
        return b->idp_group.len == 0
                   ? 0
                   : fsm_refuse(x, -ERR_INVALID, WHY(team_idp_required),
                                "mapping a team to a group requires an identity provider");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM idps WHERE id = ?");
    db_bind_text(st, fsm_id(&b->idp_id, idp));
    int rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(idp_not_found, idp),
                                   "there is no identity provider %s: see `rap sso list`", idp);
    }
    rc = fsm_idp_refuse_platform(x, idp);
    if (rc != 0) {
        return rc;
    }
    st = db_prepare(x->db, "UPDATE teams SET idp_id = ?, idp_group = ? WHERE id = ?");
    db_bind_text(st, idp);
    if (b->idp_group.len == 0) {
        db_bind_text(st, "*");
    } else {
        db_bind_textn(st, (const char *)b->idp_group.data, b->idp_group.len);
    }
    db_bind_text(st, team);
    return db_run(st);
}

int fsm_team_create(struct fsm_ctx *x, const struct team_create *b)
{
    char id[UUID_TEXT_MAX];
    int64_t count = 0;
    if (!text_is_name((const char *)b->name.data, b->name.len)) {
        return fsm_refuse(
            x, -ERR_INVALID, WHY(team_name_invalid),
            "a team name must be 1 to 63 characters of a-z, 0-9 and -, with no - at either end");
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM teams WHERE name = ?");
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    int rc = fsm_exists(st);
    if (rc == 1) {
        return fsm_refuse(x, -ERR_NAME_TAKEN,
                          WHY(team_name_taken, (int)b->name.len, (const char *)b->name.data),
                          "team %.*s already exists", (int)b->name.len, (const char *)b->name.data);
    }
    if (rc == 0 && x->v->level >= LEVEL_31 && blob_equal(b->name, blob_str(REVIEWERS_ADMINS))) {
        fsm_warn(x,
                 "while this team exists, `reviewers: admins` in a policy and `--reviewers admins` "
                 "mean its members, not the administrators");
    }
    rc = rc < 0 ? rc : fsm_one_int(db_prepare(x->db, "SELECT count(*) FROM teams"), &count);
    if (rc < 0) {
        return rc;
    }
    if (count >= TEAMS_MAX) {
        return fsm_refuse(x, -ERR_TOO_LARGE, WHY(team_limit_reached, TEAMS_MAX),
                          "the limit of %d teams is reached; delete one first", TEAMS_MAX);
    }
    st = db_prepare(x->db,
                    "INSERT INTO teams (id, cluster_id, name, created_by_user_id, created_at)"
                    " VALUES (?, ?, ?, ?, ?)");
    db_bind_text(st, fsm_id(&b->team_id, id));
    db_bind_text(st, x->cluster_id);
    db_bind_textn(st, (const char *)b->name.data, b->name.len);
    db_bind_opt(st, x->actor_id);
    db_bind_int(st, x->now_ms);
    rc = db_run(st);
    rc = rc != 0 ? rc : feed(x, id, b);
    rc = rc != 0 ? rc : fsm_audit_simple(x, "team_created", "team", id, "name", b->name);
    return rc != 0 ? rc : fsm_team_put(x, id);
}

/* --- who is in it --- */

static int audit_member(struct fsm_ctx *x, const char *event, const struct team *t,
                        const char *user)
{
    struct fsm_json j;
    fsm_json_begin(&j);
    fsm_json_text(&j, "team", t->name);
    struct db_stmt *st = db_prepare(x->db, "SELECT login FROM admin_users WHERE id = ?");
    db_bind_text(st, user);
    int rc = db_step(st);
    if (rc == 1) {
        fsm_json_text(&j, "login", db_col_text(st, "login"));
    }
    db_done(st);
    const struct fsm_audit a = {.event = event, .subject_type = "user", .subject_id = user};
    rc = rc < 0 ? rc : fsm_audit_add(x, &a, fsm_json_end(&j));
    fsm_json_fini(&j);
    return rc;
}

static int leave(struct fsm_ctx *x, const struct team *t, const char *user)
{
    struct db_stmt *st = db_prepare(x->db,
                                    "DELETE FROM team_members WHERE team_id = ? AND user_id = ?");
    db_bind_text(st, t->id);
    db_bind_text(st, user);
    int rc = db_run(st);
    if (rc == 0) {
        rc = access_revoke(
            x, &(struct revocation){.kind = REVOKE_LEFT_TEAM, .id = user, .other_id = t->id});
    }
    return rc != 0 ? rc : audit_member(x, "team_left", t, user);
}

static int join(struct fsm_ctx *x, const struct team *t, const char *user, bool by_idp)
{
    int64_t count = 0;
    int rc = fsm_count_for_limit(x, "SELECT count(*) FROM team_members", TEAM_MEMBERS_MAX, &count);
    if (rc < 0) {
        return rc;
    }
    if (count >= TEAM_MEMBERS_MAX) {
        return fsm_refuse(
            x, -ERR_TOO_LARGE, WHY(team_member_limit_reached, TEAM_MEMBERS_MAX),
            "the limit of %d members across all teams is reached; remove a member first",
            TEAM_MEMBERS_MAX);
    }
    struct db_stmt *st = db_prepare(x->db, "INSERT INTO team_members (team_id, user_id, cluster_id,"
                                           " added_at, by_idp) VALUES (?, ?, ?, ?, ?)");
    db_bind_text(st, t->id);
    db_bind_text(st, user);
    db_bind_text(st, x->cluster_id);
    db_bind_int(st, x->now_ms);
    db_bind_int(st, by_idp);
    rc = db_run(st);
    return rc != 0 ? rc : audit_member(x, "team_joined", t, user);
}

COMMAND(team_member, IN_CLUSTER, WIDENS_UNLESS(removed), TAKES_AWAY_IF(removed),
        .asked = {ASKED(team_member, team, add, AT(team_id, teams), NAMED(user_id, "user", users),
                        IS(removed, 0)),
                  ASKED(team_member, team, remove, AT(team_id, teams),
                        NAMED(user_id, "user", users), IS(removed, 1))});

int fsm_team_member(struct fsm_ctx *x, const struct team_member *b)
{
    struct team t;
    char user[UUID_TEXT_MAX];
    int rc = get_team(x, &b->team_id, &t);
    rc = rc != 0 ? rc : fsm_guest_team_refuse(x, t.id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT 1 FROM admin_users WHERE id = ?");
    db_bind_text(st, fsm_id(&b->user_id, user));
    rc = fsm_exists(st);
    if (rc <= 0) {
        return rc < 0 ? rc
                      : fsm_refuse(x, -ERR_NOT_FOUND, WHY(user_not_found, user),
                                   "there is no user %s: see `rap user list`", user);
    }
    st = db_prepare(x->db, "SELECT 1 FROM team_members WHERE team_id = ? AND user_id = ?");
    db_bind_text(st, t.id);
    db_bind_text(st, user);
    rc = fsm_exists(st);
    if (rc < 0) {
        return rc;
    }
    const bool is_member = rc == 1;
    rc = policy_forget_departure(x, b);
    if (rc < 0) {
        return rc;
    }
    /* A pruned user would rejoin the team with a revert of the policy, so the removal has an effect. */
    const bool ends_return = rc == 1 && b->removed;
    if (is_member != b->removed && !ends_return) {
        return fsm_refuse(
            x, -ERR_DECIDED,
            WHY(team_membership_unchanged, b->removed ? "not in" : "already in", t.name),
            "the user is %s team %s", b->removed ? "not in" : "already in", t.name);
    }
    rc = b->removed ? leave(x, &t, user) : join(x, &t, user, false);
    rc = rc != 0 || b->removed ? rc : fsm_user_warn_of_origin(x, user);
    if (rc == 0 && !b->removed) {
        rc = fsm_mfa_warn_of_unenrolled(x, user);
    }
    return rc != 0 ? rc : fsm_team_put(x, t.id);
}

int fsm_team_set_member(struct fsm_ctx *x, const char *team_id, const char *user_id, bool member)
{
    struct team t;
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT name FROM teams WHERE id = ?1 AND ?3 <> EXISTS (SELECT 1 FROM team_members WHERE"
        " team_id = ?1 AND user_id = ?2)",
        team_id);
    db_bind_text(st, user_id);
    db_bind_int(st, member);
    const int rc = fsm_one_text(st, t.name, sizeof t.name);
    if (rc <= 0) {
        return rc;
    }
    text_copy(t.id, sizeof t.id, blob_str(team_id));
    return member ? join(x, &t, user_id, false) : leave(x, &t, user_id);
}

int fsm_team_pin_member(struct fsm_ctx *x, const struct team_member *b)
{
    struct team t;
    char user[UUID_TEXT_MAX];
    int rc = get_team(x, &b->team_id, &t);
    rc = rc != 0 ? rc : fsm_guest_team_refuse(x, t.id);
    if (rc != 0) {
        return rc;
    }
    struct db_stmt *st = fsm_select(
        x->db, "UPDATE team_members SET by_idp = 0 WHERE team_id = ? AND user_id = ? AND by_idp",
        t.id);
    db_bind_text(st, fsm_id(&b->user_id, user));
    rc = db_run(st);
    if (rc != 0 || db_changes(x->db) == 0) {
        return rc;
    }
    rc = audit_member(x, "team_joined", &t, user);
    return rc != 0 ? rc : 1;
}

int fsm_teams_forget_user(struct fsm_ctx *x, const char *user_id)
{
    if (x->v->level < LEVEL_29) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "DELETE FROM team_members WHERE user_id = ?");
    db_bind_text(st, user_id);
    return db_run(st);
}

/* --- who is in it by a provider's word --- */

static bool is_in(struct blob groups, const char *group)
{
    bool found = strcmp(group, "*") == 0;
    for (size_t at = 0; !found && at < groups.len;
         at += strlen((const char *)groups.data + at) + 1) {
        found = strcmp((const char *)groups.data + at, group) == 0;
    }
    return found;
}

bool teams_take(struct db *db, const char *idp_id, struct blob groups)
{
    bool found = false;
    struct db_stmt *st = db_prepare(db, "SELECT idp_group FROM teams WHERE idp_id = ?");
    db_bind_text(st, idp_id);
    while (!found && db_step(st) == 1) {
        found = is_in(groups, db_col_text(st, "idp_group"));
    }
    db_done(st);
    return found;
}

/* Every one of these: in, or out. */
static int change(struct fsm_ctx *x, const struct node_ids *teams, const char *user, bool in)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < teams->count; i++) {
        struct team t;
        struct uuid id;
        if (uuid_parse(teams->id[i], &id) != 0) {
            return -ERR_CORRUPT;
        }
        rc = get_team(x, &id, &t);
        rc = rc != 0 ? rc : in ? join(x, &t, user, true) : leave(x, &t, user);
    }
    return rc;
}

int fsm_teams_follow(struct fsm_ctx *x, const char *user_id, const char *idp_id, struct blob groups)
{
    struct node_ids joined = {0}, left = {0};
    struct db_stmt *st = db_prepare(
        x->db,
        "SELECT t.id, t.idp_group, m.by_idp, m.user_id IS NOT NULL AS is_member FROM teams t LEFT "
        "JOIN"
        " team_members m ON m.team_id = t.id AND m.user_id = ?2 WHERE t.idp_id = ?1 ORDER BY t.id");
    db_bind_text(st, idp_id);
    db_bind_text(st, user_id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        const bool wanted = is_in(groups, db_col_text(st, "idp_group")),
                   there = db_col_int(st, "is_member") != 0;
        if (wanted && !there) {
            node_ids_add(&joined, db_col_text(st, "id"));
        } else if (!wanted && there && db_col_int(st, "by_idp") != 0) {
            node_ids_add(&left, db_col_text(st, "id"));
        }
    }
    db_done(st);
    rc = rc != 0 ? rc : change(x, &joined, user_id, true);
    rc = rc != 0 ? rc : change(x, &left, user_id, false);
    node_ids_fini(&joined);
    node_ids_fini(&left);
    return rc;
}

int fsm_teams_leave_idp(struct fsm_ctx *x, const char *user_id, const char *idp_id)
{
    struct node_ids teams = {0};
    struct db_stmt *st = fsm_select(
        x->db,
        "SELECT t.id FROM team_members m JOIN teams t ON t.id = m.team_id WHERE m.user_id = ? AND"
        " m.by_idp <> 0 AND t.idp_id = ? ORDER BY t.id",
        user_id);
    db_bind_text(st, idp_id);
    int rc = node_ids_read(st, "id", &teams);
    rc = rc != 0 ? rc : change(x, &teams, user_id, false);
    node_ids_fini(&teams);
    return rc;
}

int fsm_teams_forget_idp(struct fsm_ctx *x, const char *idp_id)
{
    struct node_ids people = {0};
    struct db_stmt *st = db_prepare(
        x->db, "SELECT user_id FROM idp_people WHERE idp_id = ? ORDER BY user_id");
    db_bind_text(st, idp_id);
    int rc = node_ids_read(st, "user_id", &people);
    st = db_prepare(x->db, "UPDATE teams SET idp_group = '' WHERE idp_id = ?");
    db_bind_text(st, idp_id);
    rc = rc != 0 ? rc : db_run(st);
    for (size_t i = 0; rc == 0 && i < people.count; i++) {
        rc = fsm_teams_follow(x, people.id[i], idp_id, blob_of(NULL, 0));
    }
    node_ids_fini(&people);
    st = db_prepare(x->db, "UPDATE teams SET idp_id = NULL, idp_group = NULL WHERE idp_id = ?");
    db_bind_text(st, idp_id);
    return rc != 0 ? rc : db_run(st);
}

int fsm_team_detach(struct fsm_ctx *x, const char *team_id)
{
    char user[UUID_TEXT_MAX] = "", after[UUID_TEXT_MAX];
    while (fsm_backlog_has_room(x)) {
        memcpy(after, user, sizeof after);
        struct db_stmt *st = fsm_select(x->db,
                                        "SELECT user_id FROM team_members WHERE team_id = ? AND"
                                        " user_id > ? AND by_idp ORDER BY 1 LIMIT 1",
                                        team_id);
        db_bind_text(st, after);
        int rc = fsm_one_text(st, user, sizeof user);
        if (rc == 0) {
            return db_run(fsm_select(
                x->db, "UPDATE teams SET idp_id = NULL, idp_group = NULL WHERE id = ?", team_id));
        }
        rc = rc < 0 ? rc : fsm_team_set_member(x, team_id, user, false);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

static int warn_of_losses(struct fsm_ctx *x, const struct team *t)
{
    char losses[REFERENCE_LOSSES_MAX];
    const int rc = fsm_references_losses(x, OBJECT_TEAM, t->id, losses);
    if (rc == 0 && losses[0] != '\0') {
        fsm_warn(x, "deleting team %s also ends %s", t->name, losses);
    }
    return rc;
}

COMMAND(team_delete, IN_CLUSTER, NARROWS, TAKES_AWAY,
        .asked = {ASKED(team_delete, team, delete, AT(team_id, teams))});

int fsm_team_delete(struct fsm_ctx *x, const struct team_delete *b)
{
    struct team t;
    int rc = get_team(x, &b->team_id, &t);
    rc = rc != 0 ? rc : fsm_guest_team_refuse(x, t.id);
    rc = rc != 0 ? rc : fsm_team_put(x, t.id);
    if (rc == 0 && x->v->level >= LEVEL_30) {
        rc = warn_of_losses(x, &t);
        rc = rc != 0 ? rc : fsm_object_delete(x, OBJECT_TEAM, t.id, "team_deleted");
        return rc != 0
                   ? rc
                   : fsm_audit_simple(x, "team_deleted", "team", t.id, "name", blob_str(t.name));
    }
    rc = rc != 0 ? rc : fsm_grants_end_about(x, "team", t.id, "team_deleted");
    static const char *const sql[] = {"DELETE FROM team_members WHERE team_id = ?",
                                      "DELETE FROM teams WHERE id = ?"};
    for (size_t i = 0; rc == 0 && i < ARRAY_SIZE(sql); i++) {
        struct db_stmt *st = db_prepare(x->db, sql[i]);
        db_bind_text(st, t.id);
        rc = db_run(st);
    }
    return rc != 0 ? rc
                   : fsm_audit_simple(x, "team_deleted", "team", t.id, "name", blob_str(t.name));
}

/* --- what is told of them --- */

#define TEAM_NAMED(teams)                                                                       \
    "SELECT q.*, (SELECT json_group_array(login) FROM (SELECT u.login FROM team_members m JOIN"  \
    " admin_users u ON u.id = m.user_id WHERE m.team_id = q.id ORDER BY u.login)) AS member_names" \
    " FROM (" teams ") q"

static const struct query_list team_list = {
    .sorts = {{"name", "name"}, {"members", "members_count"}, {"created", "created_at"}}};

ROWS(teams, .large_documents = true,
     .find = {.noun = "team",
              .reason = "team_not_found",
              .list = "rap team list",
              QUERY_IDS("teams", "id"),
              .by_name = "SELECT id FROM teams WHERE name = ?",
              .names = "SELECT name FROM teams"},
     .said = {.by_name = "SELECT id FROM teams WHERE name = ?1", .by_part = PART_OF("teams", "id")},
     .list = &team_list,
     .query = {{.one = TEAM_NAMED(FSM_SQL_TEAM) " WHERE q.id = ?", .all = FSM_SQL_TEAM}});
