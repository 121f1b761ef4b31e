/* Release channels. A release that enters a channel is rolled out to the groups that follow the channel. All functions
 * need level 30. */
#ifndef RAP_AUTHORITY_NOUN_CHANNEL_H
#define RAP_AUTHORITY_NOUN_CHANNEL_H

#include "authority/state/fsm_impl.h"

/* Returns 1 if a group follows this channel. For an empty name, any channel counts. */
int channel_is_followed(struct db *db, struct blob channel);
/* Puts a release into a channel, and starts the rollouts that follow from that. */
int fsm_channel_assign(struct fsm_ctx *x, const char *release_id, struct blob channel);
/* Call after a command started the channel's rollout itself. The channel loses its release, and gets the release of the
 * rollout unless that release is in another channel. release_id is "" for the installed packages. */
int fsm_channel_match_rollout(struct fsm_ctx *x, struct blob channel, const char *release_id,
                              bool rollback);
/* The group follows no channel any more. A channel without followers loses its rollout. */
int fsm_channel_forget_group(struct fsm_ctx *x, const char *group_id);

#endif
