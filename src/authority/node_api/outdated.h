/* The refusal of nodes and clients before BUILD_OLDEST_SUPPORTED. Such a node skips the fields that it does not know, so it could serve
 * more than a grant allows. It gets no configuration, no lease and no new certificate, and counts as offline.
 *
 * A heartbeat reports the version. It marks its own session, so a downgrade counts at once, and the leader records it in the state,
 * for the authorities that do not receive the node's heartbeats. */
#ifndef RAP_AUTHORITY_OUTDATED_H
#define RAP_AUTHORITY_OUTDATED_H

#include "authority/authority_impl.h"
#include "package/build.h"

#define OUTDATED_TEXT \
    "the cluster refuses RAP before " BUILD_OLDEST_SUPPORTED ": upgrade this computer to " BUILD_OLDEST_SUPPORTED " or later"

/* Call for a heartbeat that a node sends in its own name. Continues what has waited for the node's version. */
void outdated_mark_session(struct authority *a, struct fabric_request *rq,
                           const struct heartbeat *hb);
/* On the leader: records the version of an outdated node, and that of a client which was outdated. The leader does not watch either. */
void outdated_record(struct authority *a, const struct heartbeat *hb);
/* The mark of the peer's session, or else what the state knows. */
enum fabric_version outdated_judge(struct authority *a, const struct fabric_peer *peer);
/* As authority_admits, but returns -ERR_UNSUPPORTED for an outdated peer. */
int outdated_admits(struct authority *a, const struct fabric_peer *peer);

#endif
