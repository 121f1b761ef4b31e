/* Answers the HTTP challenges (RFC 8555, section 8.3) of every ingress node of the cluster. The answer is the token and the thumbprint of
 * the ordering node's account key, so the nodes need not exchange tokens. */
#ifndef RAP_NODE_FRONT_PROCESS_CHALLENGES_H
#define RAP_NODE_FRONT_PROCESS_CHALLENGES_H

#include "base/buf.h"
#include "base/id.h"

/* `claims` is the body of FRONT_CLAIMS. The cluster's ID is a token too, and is answered with ACME_PROBE_ANSWER. -ERR_NOT_FOUND. */
int challenge_answer(const char *claims, const struct uuid *cluster_id, struct blob host,
                     struct blob token, struct buf *out);

#endif
