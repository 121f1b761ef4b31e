/* A cluster with one real authority, which starts from the same state for each input. It has no threads, and its Raft
 * log is not stored. A target includes this folder's link.cmake from its own.
 *
 * The target supplies the loop, a virtual clock and the fabric. The fabric must not send to the network, because the
 * authority dials the addresses that nodes report. No host name resolves.
 *
 *     once:        cluster_create, cluster_start, cluster_admin..., cluster_save, cluster_stop, cluster_release
 *     each input:  set the clock to the time of cluster_save, cluster_start, ..., cluster_stop, cluster_release
 */
#ifndef RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_CLUSTER_H
#define RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_CLUSTER_H

#include "agent/member.h"
#include "authority/authority.h"

struct cluster {
    struct member *member; /* the authority's ids and data directory */
    struct pki_key *key, *root_key;
    struct buf chain[3]; /* leaf, issuing CA, root */
    struct pki_trust *trust;
    struct authority *authority; /* between cluster_start and cluster_release */
};

/* Runs `rap init` in a temporary directory, once in a process. Keys and ids depend only on the clock. */
const struct cluster *cluster_create(void);
/* Returns when the authority is the leader. */
void cluster_start(uv_loop_t *loop, struct fabric *fabric);
/* Runs the loop until the authority waits for input or for time to pass. */
void cluster_settle(void);
/* Sends a request such as "POST /v1/teams {'name':'dev'}" as the local administrator. The answer, which is also set on
 * failure, is valid until the next request. */
int cluster_try(const char *text, struct blob *ret_answer);
/* The same for a request that must succeed. */
struct blob cluster_admin(const char *format, ...) PRINTF_LIKE(1, 2);
/* Makes the current state the one from which the authority starts. */
void cluster_save(void);
void cluster_stop(void);
/* Frees the authority, after the fabric is closed. */
void cluster_release(void);

/* The caller frees the key, which depends only on the name. */
struct pki_key *cluster_fixed_key(const char *name);
/* Replaces single quotes, which keep JSON readable in C. The caller frees the copy. */
char *cluster_double_quotes(const char *text);

#endif
