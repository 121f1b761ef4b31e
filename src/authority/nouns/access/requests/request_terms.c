/* Chooses the grant of an access request, at its creation and at its approval. */
#include "authority/nouns/access/requests/request_rules.h"

#include "authority/nouns/access/accounts/unix_account.h"
#include "authority/nouns/access/grants/candidates.h"
#include "authority/nouns/access/requests/access_request_impl.h"
#include "base/text.h"

bool grant_allows_request(enum resource_kind kind, const struct grant_part *p, const char *accounts,
                          int64_t duration_ms)
{
    return p->grant->approval &&
           (p->state == GRANT_REQUESTABLE || p->state == GRANT_OUTSIDE_HOURS) &&
           grant_is_for_account(p, accounts) &&
           access_accounts_include(kind, p->accounts, accounts) &&
           duration_ms <= grant_lease_life_ms(p->grant);
}

/* --- a user's command --- */

static int note_longest(struct fsm_ctx *x, struct grant_search *s, int64_t max_ms)
{
    if (max_ms <= s->longest_ms) {
        return 0;
    }
    struct db_stmt *st = db_prepare(x->db, "SELECT " SQL_DURATION_TEXT("?1"));
    db_bind_int(st, max_ms);
    s->longest_ms = max_ms;
    const int rc = fsm_one_text(st, s->longest, sizeof s->longest);
    return rc < 0 ? rc : note_mismatch(s, MISMATCH_DURATION);
}

/* Returns 1 and fills in s->terms if the grant allows the request now. */
static int try_part(struct fsm_ctx *x, const struct access_request_create *b,
                    const struct access_resource *resource, const struct grant_part *p,
                    struct grant_search *s)
{
    const int64_t max_ms = grant_lease_life_ms(p->grant);
    struct request_terms *t = &s->terms;
    char own[PERSONAL_NAME_MAX_BYTES + 1] = ""; /* Clients know +me by this name. */
    const bool has_me = accounts_include(p->accounts, PERSONAL_ME);
    const int rc = has_me ? unix_account_name(x->db, x->person.id, own) : 0;
    if (rc < 0) {
        return rc;
    }
    const struct blob wanted = b->account.len > 0 ? b->account : blob_str(p->accounts);
    text_copy(t->account, sizeof t->account,
              has_me && blob_equal(wanted, blob_str(own)) ? blob_str(PERSONAL_ME) : wanted);
    if (!grant_is_for_account(p, t->account)) {
        const bool has_accounts = resource->kind == RESOURCE_SSH && !resource->self_service;
        return note_mismatch(s, has_accounts && x->person.reach[0] != '\0' ? MISMATCH_DEVICE
                                                                           : MISMATCH_ACCOUNT);
    }
    if (p->state != GRANT_REQUESTABLE) {
        return note_mismatch(s, p->state == GRANT_CANNOT_RECORD     ? MISMATCH_RECORDING
                                : p->state == GRANT_EXCLUDES_DEVICE ? MISMATCH_DEVICE
                                                                    : MISMATCH_SCHEDULE);
    }
    if (b->duration_ms > max_ms) {
        return note_longest(x, s, max_ms);
    }
    t->duration_ms = b->duration_ms != 0                  ? b->duration_ms
                     : max_ms < ACCESS_REQUEST_DEFAULT_MS ? max_ms
                                                          : ACCESS_REQUEST_DEFAULT_MS;
    text_copy(t->grant_id, sizeof t->grant_id, blob_str(p->grant->id));
    text_copy(t->resource_id, sizeof t->resource_id, blob_str(resource->id));
    return 1;
}

static bool is_candidate(const struct access_decision *d, const struct grant_part *p)
{
    return d->reason == ACCESS_BY_GRANT && p->grant->approval && p->state != GRANT_EXPIRED &&
           p->state != GRANT_NO_ROLE;
}

/* The first grant supplies the accounts and the duration that the user has omitted. Supplements therefore come last, and grants with
 * reviewers precede the others. */
static size_t request_rank(const struct grant_part *p)
{
    return (p->is_supplement ? 2U : 0U) + (p->grant->reviewers_team_id[0] == '\0');
}

static int try_parts(struct fsm_ctx *x, const struct access_request_create *b,
                     const struct access_result *r, struct grant_search *s)
{
    const struct access_decision *d = &r->decision;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < 4 * d->count; i++) {
        const struct grant_part *p = &d->parts[i % d->count];
        if (is_candidate(d, p) && request_rank(p) == i / d->count) {
            rc = try_part(x, b, &r->facts.resource, p, s);
        }
    }
    return rc;
}

static bool has_candidate(const struct access_decision *d)
{
    bool found = false;
    for (size_t i = 0; !found && i < d->count; i++) {
        found = is_candidate(d, &d->parts[i]);
    }
    return found;
}

/* Leaves ret empty if the caller can request no resource of this name. The approval is for all devices of the user, so only the
 * organization of the caller's device counts. */
static int evaluate_named(struct fsm_ctx *x, const char *name, struct access_result *ret)
{
    struct access_question q = {.now_ms = x->now_ms, .assume_presence = true};
    struct node_ids resources = {0};
    text_copy(q.device.organization, sizeof q.device.organization, blob_str(x->person.reach));
    *ret = (struct access_result){.capacity = 0};
    int rc = node_ids_read(access_select_requestable(x->db, x->person.id, name, ""), "id",
                           &resources);
    for (size_t i = 0; rc == 0 && i < resources.count; i++) {
        struct access_result r;
        rc = access_evaluate(
            x->db, &(struct access_pair){SUBJECT_USER, x->person.id, resources.id[i]}, &q, &r);
        const bool requestable = rc == 0 && has_candidate(&r.decision);
        if (requestable && ret->facts.count == 0) {
            *ret = r;
        } else {
            rc = requestable ? access_request_refuse_ambiguous(x, name) : rc;
            access_result_fini(&r);
        }
    }
    node_ids_fini(&resources);
    return rc;
}

int request_find_terms(struct fsm_ctx *x, const struct access_request_create *b,
                       struct request_terms *ret)
{
    struct grant_search s = {.mismatch = MISMATCH_RESOURCE};
    struct access_result r;
    char name[RESOURCE_TEXT_MAX + 1];
    text_copy(name, sizeof name, b->resource);
    int rc = evaluate_named(x, name, &r);
    if (rc == 0) {
        rc = try_parts(x, b, &r, &s);
    }
    access_result_fini(&r);
    if (rc == 1) {
        *ret = s.terms;
        return 0;
    }
    return rc < 0 ? rc : access_request_refuse_mismatch(x, b, &s, name);
}

/* --- a connection attempt --- */

/* The request's first review adds its terms. */
int request_insert_for_lease(struct fsm_ctx *x, const char *lease_id)
{
    return db_run(fsm_select(
        x->db,
        "INSERT INTO access_requests (id, cluster_id, organization_id, user_id, login, resource_id,"
        " resource_name, duration_ms, grant_id, lease_id, status, created_at, expires_at) SELECT"
        " l.id, l.cluster_id, l.organization_id, l.user_id, coalesce(u.login, 'node:' || n.name),"
        " r.id, r.name, 0, l.grant_id, l.id, 'pending', l.issued_at, l.expires_at FROM"
        " service_channel_leases l JOIN organization_resources r ON r.id = l.resource_id JOIN nodes"
        " n ON n.id = l.entry_node_id LEFT JOIN admin_users u ON u.id = l.user_id WHERE l.id = ?",
        lease_id));
}

/* --- the approval --- */

static int caller_reviews(struct fsm_ctx *x, const struct access_grant *g)
{
    struct db_stmt *st = fsm_select(x->db,
                                    "SELECT 1 FROM team_members WHERE team_id = ? AND user_id = ?",
                                    g->reviewers_team_id);
    db_bind_text(st, x->person.id);
    return fsm_exists(st);
}

/* A reviewer approves only under a grant of their own teams. An administrator who has none prefers the request's grant. */
static int find_parent(struct fsm_ctx *x, const struct request_row *r,
                       const struct access_result *result, const struct grant_part **ret)
{
    const struct access_decision *d = &result->decision;
    const bool is_reviewer = r->relation == RELATION_REVIEWER;
    const bool administers = !is_reviewer || !x->person.delegated;
    *ret = NULL;
    for (const struct grant_part *p = d->parts; p < d->parts + d->count; p++) {
        if (p->state != GRANT_REQUESTABLE ||
            !grant_allows_request(result->facts.resource.kind, p, r->account, r->duration_ms)) {
            continue;
        }
        const int rc = is_reviewer ? caller_reviews(x, p->grant) : 0;
        if (rc != 0) {
            *ret = p;
            return rc < 0 ? rc : 0;
        }
        if (administers && (*ret == NULL || strcmp(p->grant->id, r->grant_id) == 0)) {
            *ret = p;
        }
    }
    return 0;
}

int request_choose_parent(struct fsm_ctx *x, const struct request_row *r, int64_t *ret_ends_ms)
{
    const struct grant_part *parent = NULL;
    struct access_result result;
    int rc = access_evaluate(
        x->db, &(struct access_pair){SUBJECT_USER, r->user_id, r->resource_id},
        &(struct access_question){.now_ms = x->now_ms, .assume_presence = true}, &result);
    if (rc == 0 && result.decision.reason == ACCESS_BY_GRANT) {
        rc = find_parent(x, r, &result, &parent);
    }
    if (rc == 0 && parent != NULL) {
        struct db_stmt *st = fsm_select(
            x->db, "UPDATE access_requests SET grant_id = ?2 WHERE id = ?1 AND grant_id <> ?2",
            r->id);
        db_bind_text(st, parent->grant->id);
        *ret_ends_ms = parent->ends_ms;
        rc = db_run(st);
        rc = rc != 0 ? rc : 1;
    }
    access_result_fini(&result);
    return rc;
}
