/* Peerings for tests of the state machine. */
#ifndef TESTS_LIB_PEER_FIXTURE_H
#define TESTS_LIB_PEER_FIXTURE_H

#include "lib/fsm_people.h"
#include "wire/messages/peer_msg.h"

/* Signs the terms with `signer` and applies them. `claim` may be empty. */
int peer_fixture_accept(struct fsm_world *w, const struct pki_key *signer,
                        const struct peer_terms *terms, struct blob claim);
/* Accepts an offer of `home`, whose only authority is fictitious, as peer "hq". */
int peer_fixture_accept_any(struct fsm_world *w, const struct pki_key *signer,
                            const struct test_ca *home);
/* Writes the rows that a synchronized peering would have: the peer "partner" with this id, the team partner:ops, and the
 * user as its member partner:gus. authority_fsm_peering_test covers the commands that write such rows. */
void peer_fixture_make_guest(struct fsm_world *w, struct uuid peer_id, struct admin *user);

#endif
