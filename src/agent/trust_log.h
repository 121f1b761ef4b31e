/* The signed changes of the root CA and of the authority set that this node has accepted, oldest first. A configuration
 * carries only the latest of them. The log leads an older trust anchor (agent/update/ssh_anchor.h) to the present.
 *
 * It is a sequence of MessagePack bins. Each holds a signed_trust, or a link of pki/witness.h. */
#ifndef RAP_AGENT_TRUST_LOG_H
#define RAP_AGENT_TRUST_LOG_H

#include "agent/config.h"
#include "agent/member.h"

#define TRUST_LOG_MAX (256U << 10) /* Beyond this, the oldest entries are dropped. */

/* Valid until the log changes. */
struct blob trust_log_read(struct member *m);
/* These two change the log in memory, and skip entries that it already has. */
void trust_log_add(struct member *m, struct blob entry);
void trust_log_add_links(struct member *m, const struct config *accepted);
int trust_log_store(struct member *m, struct errmsg *em);

#endif
