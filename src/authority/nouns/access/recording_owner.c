/* The parties whose shares a recorded session counts for: its login, and the organization of its resource. */
#include "authority/nouns/access/session.h"

#define ORGANIZATION_OF_RESOURCE \
    "(SELECT r.organization_id FROM organization_resources r WHERE r.id = s.resource_id)"
/* Sessions that began below the level lack the column. */
#define STORED_ORGANIZATION "coalesce(s.recording_organization, " ORGANIZATION_OF_RESOURCE ")"

int fsm_recording_keep_organization(struct fsm_ctx *x, const char *session_id)
{
    if (x->v->level < LEVEL_RECORDING_SHARES) {
        return 0;
    }
    return db_run(fsm_select(x->db,
                             "UPDATE access_sessions AS s SET recording_organization "
                             "= " ORGANIZATION_OF_RESOURCE " WHERE id = ?",
                             session_id));
}

#define OF_SESSION \
    "SELECT coalesce(" STORED_ORGANIZATION ", '') FROM access_sessions s WHERE s.id = ?"

void session_recording_organization(struct fsm *f, const char *session_id,
                                    char ret[ORGANIZATION_MAX_BYTES + 1])
{
    /* Without a row, the text is empty. */
    (void)fsm_one_text(fsm_select(fsm_db(f), OF_SESSION, session_id), ret,
                       ORGANIZATION_MAX_BYTES + 1);
}

#define BY_OWNER                                                                      \
    "SELECT s.login, " STORED_ORGANIZATION " AS organization, count(*) AS count FROM" \
    " access_sessions s WHERE s.recording IS NOT NULL GROUP BY s.login, s.recording_organization, s.resource_id"

/* The groups are those of the index access_sessions_by_owner. */
struct db_stmt *sessions_recorded_by_owner(struct fsm *f)
{
    return db_prepare(fsm_db(f), BY_OWNER);
}
