/* The name of a secret that opens a service, as a resource has it: "file:NAME", "exec:NAME" or "pod:serviceaccount". The
 * secret itself is known to the nodes that dial the service only (agent/secret/secret.h). */
#ifndef RAP_WIRE_CREDENTIAL_H
#define RAP_WIRE_CREDENTIAL_H

#include "base/base.h"
#include "base/err.h"

enum credential_kind {
    CREDENTIAL_NONE, /* none of these: a resource may have such a name from before, and it opens nothing */
    CREDENTIAL_FILE,
    CREDENTIAL_EXEC,
    CREDENTIAL_POD, /* the service account of the pod in which the node runs */
};
#define CREDENTIAL_POD_REF "pod:serviceaccount"
/* The only target that may receive that token. */
#define CREDENTIAL_POD_TARGET "kubernetes.default.svc:443"
/* ret_name: a view into ref. */
enum credential_kind credential_kind(struct blob ref, struct blob *ret_name);

/* Whether nodes can sign in by this protocol in a person's place. */
bool credential_fits(struct blob protocol);
/* Judges what somebody gives a new resource. -ERR_INVALID: em says what works instead. */
int credential_judge(struct blob protocol, struct blob target, struct blob ref, struct errmsg *em);

#endif
