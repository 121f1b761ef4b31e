#include "authority/nouns/access/grants/grant_personal.h"

#include "authority/nouns/access/grants/candidates.h"
#include "wire/personal_account.h"

/* The first option that a host could not enforce for sudo or a group, or NULL. */
static const char *find_conflict(const struct grant_create *b, bool is_group)
{
    const struct {
        bool conflicts;
        const char *option;
    } options[] = {{b->record.len > 0, "--record"},
                   {b->devices.len > 0, "--devices"},
                   {is_group && (b->approval || !uuid_is_nil(&b->reviewers_team_id)),
                    "--reviewers or --approval"},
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

int grant_personal_check(struct fsm_ctx *x, const struct grant_create *b, struct blob name)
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
    const char *option = find_conflict(b, term == PERSONAL_TERM_GROUP);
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
int grant_personal_warn(struct fsm_ctx *x, const struct grant_create *b, const char *resource_id)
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
