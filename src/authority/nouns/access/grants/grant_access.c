/* The access reviews: a user's resources (`rap user show`) and a resource's users (`rap grant who`). Each has one row for each grant,
 * with the grant's state on a confirmed and approved device that has no limits. */
#include "authority/nouns/access/grants/listing.h"
#include "authority/nouns/access/grants/summary.h"
#include "authority/state/rows.h"
#include "base/quantity.h"
#include "base/text.h"

#define REVIEW_PAGE_BYTES (RPC_FRAME_MAX / 2)
#define POSITION_MAX 256

struct review {
    struct mp_writer *w;
    bool of_user;
    const char *resource_name; /* unless of_user */
    /* The cursor is "RESOURCE RESOURCE_ID GRANT_ID" or "SUBJECT.GRANT_ID". Here it is split after the name. */
    char after_name[POSITION_MAX];
    const char *after_ids;
    char position[POSITION_MAX]; /* of the last row */
    size_t at;
    uint32_t count, limit;
};

/* For a grant without --login whose subject has no account, `rap grant who` has null and `rap user show` has "none". */
static const char *shown_accounts(const struct review *r, const struct access_resource *resource,
                                  const struct grant_part *p)
{
    if (p->accounts[0] != '\0') {
        return p->accounts;
    }
    if (resource->kind != RESOURCE_SSH) {
        return NULL;
    }
    return r->of_user || resource->self_service || p->grant->ssh_logins[0] != '\0' ? "none" : NULL;
}

static void put_presence_terms(struct mp_writer *w, const struct access_grant *g, struct mp_doc *d)
{
    char text[QUANTITY_TEXT_MAX] = "";
    mp_doc_key(w, d, "confirm_ms");
    if (g->confirm_ms == 0) {
        mp_put_nil(w);
    } else {
        mp_put_i64(w, g->confirm_ms);
        quantity_format_duration(g->confirm_ms, text);
    }
    access_put_text(w, d, "confirm", text);
    mp_doc_str(w, d, "devices", g->needs_approved_device ? GRANT_DEVICES_APPROVED : NULL);
}

static void put_terms(const struct review *r, const struct access_entry *e,
                      const struct grant_part *p, struct mp_doc *d)
{
    struct mp_writer *w = r->w;
    const struct access_grant *g = p->grant;
    const bool disabled = e->facts.subject.disabled;
    mp_doc_bool(w, d, "applies", !disabled && grant_applies(p));
    mp_doc_str(w, d, "state", disabled ? "user_disabled" : grant_state_name(p->state));
    mp_doc_str(w, d, "ssh_logins", shown_accounts(r, &e->facts.resource, p));
    access_put_text(w, d, "db_roles",
                    e->facts.resource.kind == RESOURCE_DATABASE ? p->accounts : "");
    access_put_text(w, d, "kube_groups",
                    e->facts.resource.kind == RESOURCE_KUBERNETES ? p->accounts : "");
    mp_doc_str(w, d, "record", access_record_name(p->record));
    mp_doc_bool(w, d, "approval", g->approval);
    mp_doc_time(w, d, "expires_at", zero_if_never(g->expires_at_ms));
    access_put_text(w, d, "hours", g->hours);
    mp_doc_int(w, d, "max_session_ms", zero_if_never(g->max_session_ms));
    access_put_text(w, d, "access_rules", g->access_rules);
    mp_doc_str(w, d, "wireguard", g->excludes_wireguard ? "deny" : NULL);
    put_presence_terms(w, g, d);
    mp_doc_str(w, d, "grant_id", g->id);
}

static void put_review_row(const struct review *r, const struct access_entry *e,
                           const struct listed_grant *g)
{
    struct mp_writer *w = r->w;
    struct mp_doc d;
    mp_doc_begin(w, &d);
    if (r->of_user) {
        mp_doc_str(w, &d, "resource_name", e->name);
        access_put_text(w, &d, "organization_id", e->facts.resource.organization);
        mp_doc_str(w, &d, "protocol", e->facts.resource.protocol);
        mp_doc_str(w, &d, "source", g->part->grant->temporary ? "request" : g->subject_kind);
        access_put_text(w, &d, "selected_by", g->selected_by);
        access_put_text(w, &d, "grant_name", g->name);
        access_put_text(w, &d, "max_session", g->max_session);
        mp_doc_str(w, &d, "position", r->position);
    } else {
        mp_doc_str(w, &d, "login", e->name);
        mp_doc_str(w, &d, "status",
                   e->user_id[0] == '\0'       ? NULL
                   : e->facts.subject.disabled ? "disabled"
                                               : "active");
        mp_doc_str(w, &d, "subject_kind", g->subject_kind);
        mp_doc_str(w, &d, "resource_name",
                   g->selected_by[0] != '\0' ? g->selected_by : r->resource_name);
    }
    mp_doc_str(w, &d, "resource_id", e->facts.resource.id);
    access_put_text(w, &d, "user_id", e->user_id);
    access_put_text(w, &d, "team_name", g->team_name);
    put_terms(r, e, g->part, &d);
    mp_doc_end(w, &d);
}

static int put_review_rows(void *data, const struct access_entry *e)
{
    struct review *r = data;
    for (const struct listed_grant *g = e->grants; g < e->grants + e->facts.count; g++) {
        char ids[2 * UUID_TEXT_MAX];
        (void)snprintf(ids, sizeof ids, "%s%s%s", r->of_user ? e->facts.resource.id : "",
                       r->of_user ? " " : "", g->part->grant->id);
        if (strcmp(e->name, r->after_name) == 0 && strcmp(ids, r->after_ids) <= 0) {
            continue;
        }
        if (r->count == r->limit || r->w->out->len - r->at > REVIEW_PAGE_BYTES) {
            return 1;
        }
        (void)snprintf(r->position, sizeof r->position, "%s%c%s", e->name, r->of_user ? ' ' : '.',
                       ids);
        put_review_row(r, e, g);
        r->count++;
    }
    return 0;
}

static int put_review(struct db *db, struct review *r, const char *id,
                      const struct query_args *args)
{
    struct mp_doc d;
    text_copy(r->after_name, sizeof r->after_name,
              blob_str(args->cursor == NULL ? "" : args->cursor));
    char *separator = r->of_user ? strchr(r->after_name, ' ') : strrchr(r->after_name, '.');
    r->after_ids = separator == NULL ? "" : separator + 1;
    if (separator != NULL) {
        *separator = '\0';
    }
    const struct access_listing listing = {
        .question = {.now_ms = args->now_ms, .assume_presence = true},
        .after_name = r->after_name,
        .after_id = "",
        .page_rows = r->limit,
        .visit = put_review_rows,
        .data = r};
    mp_doc_begin(r->w, &d);
    mp_doc_key(r->w, &d, "items");
    r->at = mp_list_begin(r->w);
    const int rc = r->of_user ? access_each_resource(db, id, &listing)
                              : access_each_subject(db, id, &listing);
    mp_list_end(r->w, r->at, r->count);
    mp_doc_str(r->w, &d, "next_cursor", rc == 1 ? r->position : NULL);
    mp_doc_end(r->w, &d);
    return rc;
}

static int query_review(struct db *db, const struct rows *of, const struct query_args *args,
                        struct mp_writer *w, struct errmsg *em)
{
    char id[QUERY_FOUND_MAX], name[NAME_MAX_BYTES + 1] = "";
    struct review r = {.w = w, .of_user = of == &rows_users, .resource_name = name};
    int rc = query_find(db, &of->find, args->id == NULL ? "" : args->id, id, em);
    rc = rc != 0 ? rc : query_page_limit(args, &r.limit, em);
    if (rc != 0) {
        return rc;
    }
    if (!r.of_user) {
        rc = fsm_one_text(
            fsm_select(db, "SELECT name FROM organization_resources WHERE id = ?", id), name,
            sizeof name);
    }
    rc = rc < 0 ? rc : put_review(db, &r, id, args);
    return rc < 0 ? errmsg_set(em, rc, "query: %s", err_text(rc)) : 0;
}

static int query_access(struct db *db, const struct query_args *args, struct mp_writer *w,
                        struct errmsg *em)
{
    return query_review(db, &rows_users, args, w, em);
}

static int query_who(struct db *db, const struct query_args *args, struct mp_writer *w,
                     struct errmsg *em)
{
    return query_review(db, &rows_resources, args, w, em);
}

ROWS(user_access, .query = {{.run = query_access}});
ROWS(who, .query = {{.run = query_who}});
