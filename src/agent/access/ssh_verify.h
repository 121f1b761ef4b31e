/* The decision of sshd's key command. It runs outside the daemon, and trusts nothing that the daemon says. */
#ifndef RAP_AGENT_ACCESS_SSH_VERIFY_H
#define RAP_AGENT_ACCESS_SSH_VERIFY_H

#include "wire/messages/sshd_question.h"

/* Calls q->admit for each connection in the answer to ACCESS_SSH_KEYS for which the answer proves three things: a quorum has signed
 * this node's configuration, a current lease in it for this sshd lists the account, and that lease's device has signed the key.
 * Returns the number of admitted connections, or the last error if all were refused. Pure. */
int ssh_verify_answer(const struct sshd_question *q, const struct access_answer *answer,
                      struct errmsg *em);

#endif
