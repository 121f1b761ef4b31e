/* Settings that weaken a cluster's protection against one compromised node. They do not affect its health. */
#ifndef RAP_AUTHORITY_SECURITY_WARNINGS_H
#define RAP_AUTHORITY_SECURITY_WARNINGS_H

#include "authority/state/fsm.h"

/* Writes a list of {kind, detail, next}. Those about authorities need three voters and a logged-in owner. */
void security_warnings_put(struct fsm *f, unsigned voters, int64_t now_ms, struct mp_writer *w);

#endif
