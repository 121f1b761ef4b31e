/* Frozen rules of the levels up to 32. An authority runs them only to replay an old log and to raise its level. They must compute
 * exactly what the releases computed, so do not change them. */
#ifndef RAP_AUTHORITY_REPLAY_H
#define RAP_AUTHORITY_REPLAY_H

#include "authority/state/fsm_impl.h"

struct id_token;

/* --- raise.c --- */
/* Runs the hooks of the levels up to 32 that a raise has crossed. The state already has the new level. */
int replay_raise(struct fsm_ctx *x, unsigned from);

/* --- level_29.c: below level 30 --- */
/* Ends what depends on a node that has left the cluster. */
int replay_forget_node(struct fsm_ctx *x, const char *node_id);
/* Deletes the route policies of a subnet. */
int fsm_vpn_routes_end(struct fsm_ctx *x, const char *vpn_id);
/* The user name for an ID token, without the characters outside ASCII. */
void derive_login_29(const struct id_token *t, char ret[NAME_MAX_BYTES + 1]);

#endif
