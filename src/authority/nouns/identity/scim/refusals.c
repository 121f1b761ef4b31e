/* The refused requests of a provider, which raise an alert. The refusal of a directory lasts until its next accepted
 * request. The refusal of a user or group lasts until its next accepted change, because a provider continues with other
 * requests after a deactivation has failed. */
#include "authority/nouns/identity/scim/scim_impl.h"

/* An inactive user has no access that a refused change could leave in place. */
#define REFUSABLE_RESOURCE " WHERE idp_id = ?1 AND id = ?2 AND active AND refusal IS NOT ?3"

/* Runs a statement with the provider, the resource and the cause as ?1 to ?3. Returns 1 for a row, 0 or an error. */
static int run_with_note(struct db *db, const char *sql, const struct scim_note *note)
{
    char idp_id[UUID_TEXT_MAX], resource_id[UUID_TEXT_MAX];
    struct db_stmt *st = fsm_select(db, sql, fsm_id(&note->idp_id, idp_id));
    db_bind_text(st, fsm_id(&note->resource_id, resource_id));
    db_bind_opt(st, note->cause);
    return fsm_exists(st);
}

static bool reports_acceptance(const struct scim_note *note)
{
    return note->authenticated && note->cause.len == 0;
}

bool scim_note_changes_refusals(struct db *db, const struct scim_note *note)
{
    static const char sql[] =
        "SELECT 1 FROM scim_directories WHERE idp_id = ?1 AND iif(?3 IS NULL, refusal IS NOT NULL"
        " OR used_token_hash IS NOT token_hash, refusal IS NULL)"
        " UNION ALL SELECT 1 FROM scim_resources" REFUSABLE_RESOURCE;
    return (note->raises_alert || reports_acceptance(note)) && run_with_note(db, sql, note) == 1;
}

int fsm_scim_refusals_end(struct fsm_ctx *x, const char *idp_id, const char *resource_id)
{
    if (x->v->level < LEVEL_SCIM_REFUSALS) {
        return 0;
    }
    const int rc = db_run(fsm_select(
        x->db, "UPDATE scim_resources SET refusal = NULL WHERE id = ? AND refusal IS NOT NULL",
        resource_id));
    if (rc != 0) {
        return rc;
    }
    return db_run(fsm_select(x->db,
                             "UPDATE scim_directories SET refusal = NULL, used_token_hash ="
                             " token_hash WHERE idp_id = ? AND (refusal IS NOT NULL OR"
                             " used_token_hash IS NOT token_hash)",
                             idp_id));
}

int fsm_scim_refusals_note(struct fsm_ctx *x, const struct scim_note *note)
{
    char idp_id[UUID_TEXT_MAX];
    if (reports_acceptance(note)) {
        return fsm_scim_refusals_end(x, fsm_id(&note->idp_id, idp_id), "");
    }
    if (!note->raises_alert || x->v->level < LEVEL_SCIM_REFUSALS) {
        return 0;
    }
    const int rc = run_with_note(
        x->db, "UPDATE scim_directories SET refusal = ?3 WHERE idp_id = ?1", note);
    if (rc != 0) {
        return rc;
    }
    return run_with_note(x->db, "UPDATE scim_resources SET refusal = ?3" REFUSABLE_RESOURCE, note);
}

bool scim_find_refusal(struct fsm *f, const char *idp_id, struct scim_open_refusal *ret)
{
    struct db_stmt *st = fsm_select(
        fsm_db(f),
        "SELECT coalesce(r.refusal, s.refusal) AS cause, iif(r." SCIM_IS_USER ", 'user ' ||"
        " r.user_name, 'group ' || r.display_name) AS resource FROM scim_directories s LEFT JOIN"
        " scim_resources r ON r.seq = (SELECT min(seq) FROM scim_resources INDEXED BY"
        " scim_resources_refused WHERE idp_id = ?1 AND refusal IS NOT NULL)"
        " WHERE s.idp_id = ?1 AND s.token_hash IS NOT NULL AND cause IS NOT NULL",
        idp_id);
    const bool found = db_step(st) == 1;
    if (found) {
        text_copy(ret->cause, sizeof ret->cause, blob_str(db_col_text(st, "cause")));
        text_copy(ret->resource, sizeof ret->resource, blob_str(db_col_text(st, "resource")));
    }
    db_done(st);
    return found;
}
