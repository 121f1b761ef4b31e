#include "agent/access/pool/refusal.h"

#include "base/err.h"

static enum member_fault infer_fault(int rc, enum refusal_context context)
{
    /* A node that does not know a feature of the lease concludes that it does not serve the lease. */
    if (rc == -ERR_NO_GRANT && context != REFUSAL_PLAIN) {
        return MEMBER_FAULT_UNABLE;
    }
    if (rc == -ERR_TARGET_REFUSED && context == REFUSAL_OF_SUBNET) {
        return MEMBER_FAULT_UNABLE;
    }
    if (context == REFUSAL_OF_SUBNET) { /* The client itself retries after other errors. */
        return MEMBER_FAULT_NONE;
    }
    if (rc == -ERR_TARGET_UNREACHABLE) {
        return MEMBER_FAULT_UNREACHABLE;
    }
    if (rc == -ERR_SECRET) { /* The code does not show whether the target has seen the secret. */
        return MEMBER_FAULT_CREDENTIAL;
    }
    if (rc == -ERR_BUSY || rc == -ERR_CANCELED) {
        return MEMBER_FAULT_BUSY;
    }
    return MEMBER_FAULT_NONE;
}

/* An error from a member that reaches the target says more than one from a member that does not. */
static unsigned usefulness_of(enum member_fault fault)
{
    switch (fault) {
        case MEMBER_FAULT_NONE:
            return 8;
        case MEMBER_FAULT_CREDENTIAL:
            return 7;
        case MEMBER_FAULT_SECRET:
            return 6;
        case MEMBER_FAULT_RECORDING:
            return 5;
        case MEMBER_FAULT_TLS:
            return 4;
        case MEMBER_FAULT_UNRESPONSIVE:
            return 3;
        case MEMBER_FAULT_UNREACHABLE:
            return 2;
        case MEMBER_FAULT_BUSY:
            return 1;
        case MEMBER_FAULT_UNABLE:
            break;
    }
    return 0;
}

struct refusal_verdict refusal_judge(int rc, enum member_fault fault, enum refusal_context context)
{
    const enum member_fault known = fault != MEMBER_FAULT_NONE ? fault : infer_fault(rc, context);
    return (struct refusal_verdict){.fault = fault,
                                    .concerns_node = known != MEMBER_FAULT_NONE,
                                    .may_be_failed_login = known == MEMBER_FAULT_CREDENTIAL,
                                    .usefulness = usefulness_of(known)};
}

bool refusal_needs_repeat(enum member_fault fault, enum protocol_family family)
{
    switch (fault) {
        case MEMBER_FAULT_RECORDING:
            return true;
        case MEMBER_FAULT_SECRET:
        case MEMBER_FAULT_TLS:
            return family != FAMILY_OTHER;
        case MEMBER_FAULT_UNREACHABLE:
        case MEMBER_FAULT_UNRESPONSIVE:
            return family == FAMILY_KUBERNETES;
        case MEMBER_FAULT_NONE:
        case MEMBER_FAULT_CREDENTIAL:
        case MEMBER_FAULT_BUSY:
        case MEMBER_FAULT_UNABLE:
            break;
    }
    return false;
}
