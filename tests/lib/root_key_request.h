/* Well-formed commands for the methods that need the root key, signed by the cluster's root or by a forged one. They reach the
 * state machine without the checks of a leader and without a user's request, so only the signature decides. */
#ifndef TESTS_LIB_ROOT_KEY_REQUEST_H
#define TESTS_LIB_ROOT_KEY_REQUEST_H

#include "lib/fsm_fixture.h"
#include "wire/method.h"

struct root_keys {
    struct test_ca owner;
    struct test_ca forger; /* another root that claims to be the same cluster's */
    struct test_ca split;  /* the root of the cluster that a split creates */
};
void root_keys_init(struct root_keys *keys);
void root_keys_fini(struct root_keys *keys);

/* Creates a cluster under keys->owner with the objects that the commands refer to: a second authority, an open split, and a node
 * that may become an authority or leave. */
void root_key_world_init(struct fsm_world *w, const struct root_keys *keys, unsigned level);

bool root_key_request_supports(const struct method *m);
/* signer is &keys->owner or &keys->forger. Returns the result of the command. */
int root_key_request(struct fsm_world *w, const struct root_keys *keys,
                     const struct test_ca *signer, const struct method *m);

#endif
