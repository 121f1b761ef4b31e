/* `rap access eligible`: one row for each resource and grant under which a user can create a request, now or within its schedule. */
#include "authority/nouns/access/requests/access_request_impl.h"

#include "authority/nouns/access/grants/candidates.h"
#include "base/text.h"

#include <stdlib.h>

#define ELIGIBLE_PAGE_BYTES (RPC_FRAME_MAX / 2)

struct eligible_page {
    struct db *db;
    struct mp_writer *w;
    const char *cursor;
    char position[2 * UUID_TEXT_MAX]; /* of the last row: "RESOURCE_ID.GRANT_ID" */
    size_t at;
    uint32_t count, limit;
};

/* Returns 1 if the page is full. */
static int put_eligible(struct eligible_page *page, const char *resource_id,
                        const struct grant_part *p)
{
    char position[sizeof page->position];
    (void)snprintf(position, sizeof position, "%s.%s", resource_id, p->grant->id);
    if (p->state != GRANT_REQUESTABLE || strcmp(position, page->cursor) <= 0) {
        return 0;
    }
    if (page->count == page->limit || page->w->out->len - page->at > ELIGIBLE_PAGE_BYTES) {
        return 1;
    }
    /* clang-format off */
    struct db_stmt *st = fsm_select(
        page->db,
        "SELECT name AS resource_name, protocol, nullif(?2, '') AS accounts, " SQL_DURATION_TEXT("?3") " AS max_duration,"
        " ?3 AS max_duration_ms, (SELECT name FROM teams WHERE id = ?4) AS reviewers, nullif(?5, '') AS hours,"
        " nullif(organization_id, '') AS organization_id, id AS resource_id, ?6 AS grant_id FROM organization_resources"
        " WHERE id = ?1",
        resource_id);
    /* clang-format on */
    db_bind_text(st, p->accounts);
    db_bind_int(st, grant_lease_life_ms(p->grant));
    db_bind_text(st, p->grant->reviewers_team_id);
    db_bind_text(st, p->grant->hours);
    db_bind_text(st, p->grant->id);
    const int rc = db_step(st);
    if (rc == 1) {
        fsm_doc_row(st, page->w);
        memcpy(page->position, position, sizeof position);
        page->count++;
    }
    db_done(st);
    return rc < 0 ? rc : 0;
}

static int compare_grant_ids(const void *a, const void *b)
{
    const struct grant_part *x = a, *y = b;
    return strcmp(x->grant->id, y->grant->id);
}

static int put_eligible_resource(struct eligible_page *page, const struct access_pair *pair,
                                 const struct access_question *q)
{
    struct access_result r;
    int rc = access_evaluate(page->db, pair, q, &r);
    const struct access_decision *d = &r.decision;
    if (rc == 0 && d->reason == ACCESS_BY_GRANT) {
        qsort(d->parts, d->count, sizeof *d->parts, compare_grant_ids);
        for (size_t i = 0; rc == 0 && i < d->count; i++) {
            rc = put_eligible(page, pair->resource_id, &d->parts[i]);
        }
    }
    access_result_fini(&r);
    return rc;
}

static int put_eligible_rows(struct eligible_page *page, const struct access_viewer *viewer,
                             const char *named, int64_t now_ms)
{
    struct access_question q = {.now_ms = now_ms, .ignore_hours = true, .assume_presence = true};
    char first_id[UUID_TEXT_MAX];
    int rc = 0, more = 0;
    text_copy(q.device.organization, sizeof q.device.organization,
              blob_str(viewer->device_organization));
    text_copy(first_id, sizeof first_id, blob_str(page->cursor));
    struct db_stmt *st = access_select_requestable(page->db, viewer->user_id, named, first_id);
    while (rc == 0 && (more = db_step(st)) == 1) {
        const struct access_pair pair = {SUBJECT_USER, viewer->user_id, db_col_text(st, "id")};
        rc = put_eligible_resource(page, &pair, &q);
    }
    db_done(st);
    return more < 0 ? more : rc;
}

int access_eligible_query(struct db *db, const struct access_viewer *viewer,
                          const struct query_args *args, const struct access_filter *filter,
                          struct mp_writer *w, struct errmsg *em)
{
    struct eligible_page page = {
        .db = db, .w = w, .cursor = args->cursor == NULL ? "" : args->cursor};
    struct mp_doc d;
    int rc = query_page_limit(args, &page.limit, em);
    if (rc != 0) {
        return rc;
    }
    mp_doc_begin(w, &d);
    mp_doc_key(w, &d, "items");
    page.at = mp_list_begin(w);
    rc = put_eligible_rows(&page, viewer, filter->resource, args->now_ms);
    mp_list_end(w, page.at, page.count);
    mp_doc_str(w, &d, "next_cursor", rc == 1 ? page.position : NULL);
    mp_doc_end(w, &d);
    return rc < 0 ? errmsg_set(em, rc, "query: %s", err_text(rc)) : 0;
}
