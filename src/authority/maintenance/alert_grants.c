/* The alerts about grants from before an upgrade that open more than their accounts suggest (decision 0361).
 *
 * A grant can select every resource of the cluster, so the search is spread over several looks, and starts again only after a change. */
#include "authority/maintenance/alerts.h"
#include "authority/maintenance/upkeep.h"
#include "authority/nouns/access/grants/grant_excess.h"
#include "authority/nouns/access/resource.h"
#include "authority/nouns/policy/policy.h"

#include <stdlib.h>

#define GRANT_ALERT "grant_opens_more"
#define SEARCH_SLICE_MS 20

struct grant_search_result {
    struct grant_excess named[FINDINGS_NAMED_MAX];
    size_t count; /* including those that have no room in `named` */
};

/* A joining host can publish a resource, which does not advance the revision. */
struct grant_search_input {
    uint64_t revision;
    int64_t resource_count;
};

struct grant_watch {
    struct grant_search_result result, partial;
    struct grant_search_input input; /* at the start of the latest search */
    char after_id[UUID_TEXT_MAX];
    bool searching, has_result;
};

void alert_grants_forget(struct authority *a)
{
    free(a->upkeep->grant_watch);
    a->upkeep->grant_watch = NULL;
}

static void start_search_if_outdated(struct db *db, struct grant_watch *w)
{
    struct grant_search_input now;
    if (w->searching || policy_revision(db, &now.revision) != 0 ||
        resources_count(db, &now.resource_count) != 0) {
        return;
    }
    if (!w->has_result || now.revision != w->input.revision ||
        now.resource_count != w->input.resource_count) {
        w->input = now;
        w->searching = true;
        w->partial.count = 0;
        w->after_id[0] = '\0';
    }
}

/* After an error, the next look tries the same grant again. */
static void continue_search(struct db *db, struct grant_watch *w)
{
    const uint64_t deadline_ms = authority_mono_ms() + SEARCH_SLICE_MS;
    struct grant_excess found;
    int rc = 1;
    while (w->searching && authority_mono_ms() < deadline_ms &&
           (rc = grant_excess_next(db, w->after_id, &found)) == 1) {
        memcpy(w->after_id, found.id, sizeof found.id);
        if (found.resource[0] != '\0' && w->partial.count++ < FINDINGS_NAMED_MAX) {
            w->partial.named[w->partial.count - 1] = found;
        }
    }
    if (rc == 0) {
        w->result = w->partial;
        w->searching = false;
        w->has_result = true;
    }
}

static void add_grant_finding(const struct grant_excess *g, struct findings *f)
{
    struct finding *one = findings_add(f, GRANT_ALERT, g->id, g->name, "warn");
    (void)snprintf(one->title, sizeof one->title, "Grant %s opens more than its accounts suggest",
                   g->name);
    (void)snprintf(one->detail, sizeof one->detail,
                   "It lets %.70s connect to resources such as %s (%s). Narrow it to its "
                   "accounts, or keep it by setting --protocol %s again.",
                   g->subject, g->resource, g->resource_protocol, g->protocols);
    (void)snprintf(one->next, sizeof one->next, "rap grant set %s --unset protocol", g->name);
}

void alert_find_grants(struct authority *a, struct findings *f)
{
    if (fsm_level(a->fsm) < LEVEL_GRANT_PROTOCOLS) {
        return;
    }
    if (a->upkeep->grant_watch == NULL) {
        a->upkeep->grant_watch = xcalloc(1, sizeof *a->upkeep->grant_watch);
    }
    struct grant_watch *w = a->upkeep->grant_watch;
    struct db *db = fsm_db(a->fsm);
    start_search_if_outdated(db, w);
    continue_search(db, w);
    for (size_t i = 0; i < w->result.count && i < FINDINGS_NAMED_MAX; i++) {
        if (grant_is_unreviewed(db, w->result.named[i].id) != 0) {
            add_grant_finding(&w->result.named[i], f);
        }
    }
    if (w->result.count > FINDINGS_NAMED_MAX) {
        struct finding *all = findings_add(f, GRANT_ALERT, "", "", "warn");
        (void)snprintf(all->title, sizeof all->title,
                       "%zu grants open more than their accounts suggest", w->result.count);
        (void)snprintf(all->detail, sizeof all->detail,
                       "Only %d at a time have their own alert. The column UNREVIEWED marks every "
                       "grant whose protocols come from the upgrade.",
                       FINDINGS_NAMED_MAX);
        (void)snprintf(all->next, sizeof all->next, "rap grant list --wide");
    }
}

bool alert_grant_lasts(struct authority *a, const char *kind)
{
    if (strcmp(kind, GRANT_ALERT) != 0) {
        return false;
    }
    const struct grant_watch *w = a->upkeep->grant_watch;
    return w == NULL || !w->has_result;
}
