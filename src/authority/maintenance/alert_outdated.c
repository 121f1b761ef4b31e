/* The alert about hosts whose last reported version the cluster refuses (node_api/outdated.h). */
#include "authority/maintenance/alerts.h"
#include "authority/nouns/membership/node.h"
#include "package/build.h"

#define OUTDATED_HOLD_MS 5000 /* for the first heartbeat of a host that was upgraded together with the authorities */
#define OUTDATED_EFFECT "counts as offline, and receives no configuration, lease or revocation"

static void add_outdated_summary(struct findings *f, size_t count)
{
    struct finding *all = findings_add(f, ALERT_NODE_OUTDATED, "", "", "bad");
    all->hold_ms = OUTDATED_HOLD_MS;
    (void)snprintf(all->title, sizeof all->title,
                   "%zu nodes run a version of RAP before " BUILD_OLDEST_SUPPORTED, count);
    (void)snprintf(all->detail, sizeof all->detail,
                   "Each of them " OUTDATED_EFFECT
                   ". Install the package of RAP " BUILD_OLDEST_SUPPORTED
                   " or later on their hosts.");
    (void)snprintf(all->next, sizeof all->next, "rap node list --wide");
}

void alert_find_outdated(struct fsm *fsm, struct findings *f)
{
    const size_t count = hosts_outdated_count(fsm_db(fsm));
    if (count > FINDINGS_NAMED_MAX) {
        add_outdated_summary(f, count);
        return;
    }
    if (count == 0) {
        return;
    }
    struct db_stmt *st = hosts_outdated(fsm_db(fsm));
    while (db_step(st) == 1) {
        const char *name = db_col_text(st, "name");
        struct finding *one = findings_add(f, ALERT_NODE_OUTDATED, db_col_text(st, "id"), name,
                                           "bad");
        one->hold_ms = OUTDATED_HOLD_MS;
        (void)snprintf(one->title, sizeof one->title, "Node %s runs RAP %s, which is too old", name,
                       db_col_text(st, "agent_version"));
        (void)snprintf(one->detail, sizeof one->detail,
                       "The node " OUTDATED_EFFECT
                       ". Install the package of RAP " BUILD_OLDEST_SUPPORTED
                       " or later on its host. It need not join again.");
        (void)snprintf(one->next, sizeof one->next, "rap node show %s", name);
    }
    db_done(st);
}
