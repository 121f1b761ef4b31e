#include "authority/nouns/access/grants/grant_excess.h"

#include "authority/nouns/access/grants/candidates_impl.h"
#include "authority/nouns/access/grants/scope.h"

#include <stdlib.h>

/* A grant can cover a resource and still never allow it, for example because it requires a recording that is not possible there. */
static bool can_allow(const struct access_grant *g, const struct access_resource *r)
{
    const struct access_case c = {
        .subject.is_local_user = true, .resource = *r, .grants = g, .count = 1};
    const struct access_question q = {.ignore_hours = true, .assume_presence = true};
    struct access_decision d;
    access_decide(&c, &q, &d);
    access_decision_fini(&d);
    return d.verdict != ACCESS_DENY;
}

static int find_excess_resource(struct db *db, const struct access_grant *g,
                                struct grant_excess *ret)
{
    struct scope_terms narrowed = candidates_scope_terms(g);
    narrowed.protocols = "";
    struct db_stmt *st = fsm_select(
        db, "SELECT r.name, " RESOURCE_COLUMNS " FROM " COVERAGE_PAIRS " WHERE g.id = ?", g->id);
    int rc;
    while ((rc = db_step(st)) == 1) {
        struct access_resource r;
        candidates_read_resource(st, &r);
        if (scope_of(&narrowed, &r) != SCOPE_OPENS && candidates_cover(g, &r) && can_allow(g, &r)) {
            text_copy(ret->resource, sizeof ret->resource, blob_str(db_col_text(st, "name")));
            memcpy(ret->resource_protocol, r.protocol, sizeof r.protocol);
            rc = 0;
            break;
        }
    }
    db_done(st);
    return rc;
}

static int examine_grant(struct db *db, struct db_stmt *row, struct grant_excess *ret)
{
    struct access_grant g;
    *ret = (struct grant_excess){.resource = ""};
    text_copy(ret->id, sizeof ret->id, blob_str(db_col_text(row, "id")));
    text_copy(ret->name, sizeof ret->name, blob_str(db_col_text(row, "shown_name")));
    text_copy(ret->subject, sizeof ret->subject, blob_str(db_col_text(row, "subject")));
    text_copy(ret->protocols, sizeof ret->protocols, blob_str(db_col_text(row, "protocols")));
    int rc = candidates_read_grant(db, row, &g);
    if (rc == 0) {
        rc = find_excess_resource(db, &g, ret);
    }
    free(g.memory);
    return rc;
}

int grant_excess_next(struct db *db, const char *after_id, struct grant_excess *ret)
{
    struct db_stmt *st = fsm_select(
        db,
        "SELECT " GRANT_COLUMNS
        ", coalesce(g.name, g.id) AS shown_name, coalesce((SELECT login FROM"
        " admin_users WHERE id = g.subject_id), (SELECT 'team ' || name FROM teams WHERE id ="
        " g.subject_id), 'a ' || g.subject_kind) AS subject FROM access_grants g WHERE g.unreviewed"
        " IS NOT NULL AND g.id > ? ORDER BY g.id LIMIT 1",
        after_id);
    const int found = db_step(st);
    const int failure = found == 1 ? examine_grant(db, st, ret) : 0;
    db_done(st);
    return failure != 0 ? failure : found;
}

int grant_is_unreviewed(struct db *db, const char *id)
{
    return fsm_exists(
        fsm_select(db, "SELECT 1 FROM access_grants WHERE id = ? AND unreviewed IS NOT NULL", id));
}
