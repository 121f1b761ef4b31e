/* What the entry node concludes from a serving node's refusal (decision 0342). These functions do no I/O. */
#ifndef RAP_AGENT_ACCESS_POOL_REFUSAL_H
#define RAP_AGENT_ACCESS_POOL_REFUSAL_H

#include "wire/member_fault.h"
#include "wire/protocol.h"

enum refusal_context {
    REFUSAL_PLAIN,
    REFUSAL_WITH_FEATURES, /* a serving node may lack a feature of the lease */
    REFUSAL_OF_SUBNET,
};

struct refusal_verdict {
    enum member_fault fault;  /* as the serving node reported it */
    bool concerns_node;       /* another member may accept the request */
    bool may_be_failed_login; /* the target may have counted it against the account */
    unsigned usefulness;      /* of several refusals, the user gets the highest */
};

/* `fault` is MEMBER_FAULT_NONE for a policy refusal, and where only the error code shows the fault. */
struct refusal_verdict refusal_judge(int rc, enum member_fault fault, enum refusal_context context);
/* Whether to ask again without `has_alternative` once all members have refused. The serving node then reports the fault in the
 * client's own protocol. It may also accept, because the fault may concern only a role or a grant that the client does not use. */
bool refusal_needs_repeat(enum member_fault fault, enum protocol_family family);

#endif
