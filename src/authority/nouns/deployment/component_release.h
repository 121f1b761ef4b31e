/* Releases of components other than the node's program, which workloads run (decision 0137). They exist from level 30.
 *
 * They are rows of `releases`, whose columns version, number and channel are unique across the table:
 *
 *     version            COMPONENT@VERSION
 *     channel            COMPONENT@CHANNEL
 *     number             a negative sequence number; the signed number is in component_number
 *
 * At every level, `number > 0` therefore selects the releases of the node's program. */
#ifndef RAP_AUTHORITY_NOUN_COMPONENT_RELEASE_H
#define RAP_AUTHORITY_NOUN_COMPONENT_RELEASE_H

#include "authority/state/fsm_impl.h"
#include "wire/messages/release_msg.h"

/* Whether the command handlers treat this verified manifest as a component release. */
bool component_release_is(const struct fsm_ctx *x, const struct release_manifest *m);
/* Adds the release of the command, or replaces the signatures of the same manifest. systems: a JSON array. */
int component_release_add(struct fsm_ctx *x, const struct release_add *b,
                          const struct release_manifest *m, struct blob systems,
                          char ret_id[UUID_TEXT_MAX]);
/* The value of the column `channel` that puts this release into a channel. */
int component_release_channel(struct fsm_ctx *x, const char *id, struct blob channel,
                              char ret[2 * NAME_MAX_BYTES]);
/* Refuses a component release where a release of the node's program is needed. */
int component_release_refuse(struct fsm_ctx *x, const char *id);
/* Halts the rollouts of manifests that name this release. */
int component_release_halt_rollouts(struct fsm_ctx *x, const char *id);
/* Refuses a release whose files do not fit into the list of files that a cache receives. */
int release_check_file_count(struct fsm_ctx *x, const struct release_manifest *m);

#endif
