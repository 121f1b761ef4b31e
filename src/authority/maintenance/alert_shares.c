/* Alerts about parties that have nearly used their share of a limit (base/share.h). */
#include "authority/maintenance/alerts.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/membership/cluster.h"
#include "authority/nouns/membership/request.h"
#include "base/share.h"

#include <inttypes.h>

#define SHARE_HOLD_MS 3000
#define JOIN_SHARE_KIND "share_pending_joins"

#define X(id, name, words) {"share_" name, words},
static const struct {
    const char *kind, *words;
} shared_limits[] = {SHARED_LIMITS(X)};
#undef X

static const char *const share_party_nouns[] = {[SHARE_USER] = "User",
                                                [SHARE_ORGANIZATION] = "Organization",
                                                [SHARE_ADDRESS] = "Address",
                                                [SHARE_NETWORK] = "Network"};

/* NULL: the node reports no such party. */
static const struct share_status *reported_share(const struct live_node *n, size_t limit)
{
    const struct share_status *all = n->heard ? n->services.shares : NULL;
    return all != NULL && all[limit].held > 0 ? &all[limit] : NULL;
}

static void add_node_share(struct authority *a, const struct live_node *n, size_t limit,
                           struct findings *f)
{
    const struct share_status *s = reported_share(n, limit);
    char id[UUID_TEXT_MAX], name[NAME_MAX_BYTES + 1];
    uuid_format(&n->node_id, id);
    (void)snprintf(name, sizeof name, "%s", id);
    (void)fsm_node_name(state_db(a), id, name);
    struct finding *one = findings_add(f, shared_limits[limit].kind, id, name, "warn");
    one->hold_ms = SHARE_HOLD_MS;
    (void)snprintf(one->title, sizeof one->title, "%s %s has used most of a share of %s on %s",
                   share_party_nouns[s->kind], s->name, shared_limits[limit].words, name);
    (void)snprintf(one->detail, sizeof one->detail,
                   "In use: %" PRIu64 " of a share of %" PRIu64 ". Requests beyond the share are "
                   "refused, so that other parties are still served.",
                   s->held, s->share);
    if (s->kind == SHARE_USER || s->kind == SHARE_ORGANIZATION) {
        (void)snprintf(one->next, sizeof one->next, "rap session list");
    } else {
        (void)snprintf(one->next, sizeof one->next, "rap node show %s", name);
    }
}

static void find_node_shares(struct authority *a, struct findings *f)
{
    size_t counts[SHARED_LIMITS_COUNT] = {0};
    for (const struct live_node *n = a->serve->live; n != NULL; n = n->hh.next) {
        for (size_t i = 0; n->services.shares != NULL && i < SHARED_LIMITS_COUNT; i++) {
            if (reported_share(n, i) != NULL && counts[i]++ < FINDINGS_NAMED_MAX) {
                add_node_share(a, n, i, f);
            }
        }
    }
}

static void find_join_share(struct authority *a, struct findings *f)
{
    struct token_requests most;
    if (!requests_of_busiest_token(a->fsm, &most) ||
        !share_is_nearly_used(JOIN_PENDING_MAX, most.share, most.pending)) {
        return;
    }
    struct finding *one = findings_add(f, JOIN_SHARE_KIND, most.token_id, "", "warn");
    one->hold_ms = SHARE_HOLD_MS;
    (void)snprintf(one->title, sizeof one->title,
                   "Join token %s has used most of a share of pending join requests",
                   most.token_id);
    (void)snprintf(one->detail, sizeof one->detail,
                   "It has %" PRIu64 " pending requests, and its share is %" PRIu64 ". Beyond its "
                   "share, its hosts are refused. Approve or reject the requests. If you do not "
                   "expect them, revoke the token.",
                   most.pending, most.share);
    (void)snprintf(one->next, sizeof one->next, "rap node pending");
}

void alert_find_shares(struct authority *a, struct findings *f)
{
    find_node_shares(a, f);
    find_join_share(a, f);
}

bool alert_share_lasts(struct authority *a, const char *kind, const char *subject_id)
{
    for (size_t i = 0; i < SHARED_LIMITS_COUNT; i++) {
        struct uuid id;
        const struct live_node *n = NULL;
        if (strcmp(shared_limits[i].kind, kind) != 0 || uuid_parse(subject_id, &id) != 0) {
            continue;
        }
        HASH_FIND(hh, a->serve->live, &id, sizeof id, n);
        return n == NULL ? !a->serve->members_known : !n->heard || reported_share(n, i) != NULL;
    }
    return false;
}
