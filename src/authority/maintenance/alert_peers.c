/* Alerts about peerings: a copy that is getting old, a peering that expires, and users that exceed a limit. */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/peering/peer.h"
#include "base/clock.h"

#define EXPIRY_WARNING_MS (14LL * 86400 * 1000)
#define RENEW "rap peer accept %s TOKEN"

static struct finding *add_finding(struct findings *f, const struct peering *p, const char *kind,
                                   bool critical)
{
    struct finding *ret = findings_add(f, kind, p->id_text, p->name, critical ? "bad" : "warn");
    (void)snprintf(ret->next, sizeof ret->next, "rap peer list %s", p->name);
    return ret;
}

static void find_sync(const struct peering *p, int64_t now_ms, struct findings *f)
{
    char ends[32];
    const int64_t since_ms = p->fresh_at_ms != 0 ? p->fresh_at_ms : p->updated_at_ms;
    if (p->state == PEERING_BROKEN) {
        struct finding *one = add_finding(f, p, "peer_broken", true);
        (void)snprintf(one->title, sizeof one->title, "The peering with %s is broken", p->name);
        (void)snprintf(
            one->detail, sizeof one->detail,
            "The last poll failed: %s. Unless the cause is temporary, accept a new offer.",
            p->detail);
        (void)snprintf(one->next, sizeof one->next, RENEW, p->name);
    } else if (now_ms - since_ms >= p->stale_after_ms / 2) {
        const bool stale = now_ms >= peering_access_ends_ms(p);
        struct finding *one = add_finding(f, p, "peer_stale", stale);
        clock_format(peering_access_ends_ms(p), ends);
        (void)snprintf(one->title, sizeof one->title, "The users of peer %s are out of date",
                       p->name);
        (void)snprintf(one->detail, sizeof one->detail,
                       "%s%s unless this cluster reaches the peer. If the peer's addresses have "
                       "changed, " PEERING_RENEWAL ".",
                       stale ? "Its guests have no access" : "Its guests lose access at ",
                       stale ? "" : ends);
    }
}

void alert_find_peering(const struct peering *p, int64_t now_ms, struct findings *f)
{
    if (peering_is_over(p->state) || p->root.len == 0) {
        return;
    }
    const bool expired = now_ms >= p->expires_at_ms;
    /* A peering that was accepted for a short time is not about to expire from its first day. */
    const int64_t left_ms = p->expires_at_ms - now_ms;
    if (p->is_host && left_ms < EXPIRY_WARNING_MS &&
        left_ms < (p->expires_at_ms - p->updated_at_ms) / 4) {
        struct finding *one = add_finding(f, p, "peer_expiry", expired);
        (void)snprintf(one->title, sizeof one->title, "The peering with %s %s", p->name,
                       expired ? "has expired" : "expires soon");
        (void)snprintf(one->detail, sizeof one->detail,
                       "To renew it, run `rap peer offer` again on the peer and accept the offer.");
        (void)snprintf(one->next, sizeof one->next, RENEW, p->name);
    }
    if (p->is_host && !expired) {
        find_sync(p, now_ms, f);
    }
    if (!p->is_host && p->state == PEERING_UNREACHABLE) {
        struct finding *one = add_finding(f, p, "peer_stale", false);
        (void)snprintf(one->title, sizeof one->title, "Peer %s does not receive revocations",
                       p->name);
        (void)snprintf(one->detail, sizeof one->detail,
                       "Its list of guests may be out of date: %s.", p->detail);
    }
    if (p->omitted_count > 0 || p->omitted_devices_count > 0) {
        struct finding *one = add_finding(f, p, "peer_limit", false);
        (void)snprintf(one->title, sizeof one->title, "The export to peer %s is over a limit",
                       p->name);
        (void)snprintf(one->detail, sizeof one->detail,
                       "Users that are not exported: %lld. Devices of other users that are not "
                       "exported: %lld. "
                       "A peering carries at most %d users and %d devices.",
                       (long long)p->omitted_count, (long long)p->omitted_devices_count,
                       PEER_USERS_MAX, PEER_DEVICES_MAX);
    }
}

void alert_find_peers(struct authority *a, struct findings *f)
{
    struct node_ids ids = {0};
    struct peering p;
    if (peering_ids(state_db(a), &ids) == 0) {
        for (size_t i = 0; i < ids.count; i++) {
            if (peering_get(state_db(a), ids.id[i], &p) == 1) {
                alert_find_peering(&p, authority_now_ms(a), f);
            }
        }
    }
    node_ids_fini(&ids);
}
