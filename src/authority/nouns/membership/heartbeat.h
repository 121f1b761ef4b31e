/* What others ask of heartbeats. */
#ifndef RAP_AUTHORITY_NOUN_HEARTBEAT_H
#define RAP_AUTHORITY_NOUN_HEARTBEAT_H

#include "authority/state/fsm_impl.h"
#include "wire/node_msg.h"
int64_t heartbeat_sample_ms(struct fsm *f);
/* Whether the state already has the version, address, facts and capabilities that the heartbeat reports. */
bool heartbeat_is_recorded(struct db *db, const struct heartbeat *hb);

#endif
