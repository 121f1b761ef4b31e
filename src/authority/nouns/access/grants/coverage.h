/* SQL for the lists that follow from which grants cover a resource. They give no access, because each connection needs a lease. So
 * they ignore schedules, approval and recording, and a grant that would be refused is listed too.
 *
 * Node configurations and the results of commands contain these lists. A change therefore needs a new schema level. */
#ifndef RAP_AUTHORITY_NOUN_COVERAGE_H
#define RAP_AUTHORITY_NOUN_COVERAGE_H

#include "authority/nouns/access/grants/grant.h"

/* For a FROM: each grant g with each resource r that it covers. */
#define COVERAGE_PAIRS "access_grants g JOIN organization_resources r ON " FSM_GRANT_COVERS

/* Grant g joins this site to the subnet r. */
#define COVERAGE_JOINS_SITE(site) \
    "g.subject_kind = 'network' AND g.subject_id = " site " AND " FSM_GRANT_COVERS_29

/* For a FROM and its WHERE: the teams t of the user that have a grant for the resource r. */
#define COVERAGE_TEAMS(user, resource)                                                     \
    FSM_GRANTS_OF_USER_FOR(user, "SELECT " resource) " JOIN teams t ON t.id = w.id WHERE" \
    " w.kind = 'team' AND r.id = " resource

/* A WireGuard device lists the services of grant g. */
#define COVERAGE_FOR_WIREGUARD "g.wireguard IS NULL"
/* For a FROM and its WHERE: the resources r that the WireGuard devices of the user list, without those whose grants have expired. */
#define COVERAGE_WIREGUARD_RESOURCES(user, now_ms)                          \
    FSM_GRANTS_OF_USER(user) " WHERE " COVERAGE_FOR_WIREGUARD " AND coalesce(g.expires_at > " now_ms ", 1)"

#endif
