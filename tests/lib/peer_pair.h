/* Two state machines, a home cluster and a host cluster, exchange what their leaders would. The test plays the network
 * and the three authorities of the home cluster, whose keys it holds. */
#ifndef TESTS_LIB_PEER_PAIR_H
#define TESTS_LIB_PEER_PAIR_H

#include "authority/nouns/peering/peer.h"
#include "lib/fsm_request.h"

#define MEMBERS 3
#define QUORUM 2
#define DAY_MS (24 * FSM_HOUR)

struct site {
    struct fsm_world w;
    struct test_ca ca;
    struct pki_key *key; /* of its leader */
    struct buf leaf;
    struct uuid peer_id;
};

struct pair {
    struct site home, host;
    struct pki_key *members[MEMBERS];
    uint64_t epoch, trust_seq;
    uint32_t serial;
    struct admin ana;
    uint8_t secret[PKI_KEY_BYTES];
    struct buf anchor;
};

struct steps {
    struct buf response;
    struct peer_sync all[PEER_STEPS_MAX];
    size_t count;
};

void site_init(struct site *s, uint8_t number);
void site_fini(struct site *s);
void pair_pass_time(struct pair *p, int64_t ms);
int pair_as_system(struct fsm_world *w, uint64_t kind, const void *body);
void pair_take_image(struct fsm_world *w, struct buf *image);
void pair_restore_image(struct fsm_world *w, const struct buf *image);
void pair_restart(struct fsm_world *w);
/* Gives the home cluster's authorities new keys. tests/e2e/peering_tests.py uses the commands that write such rows. */
void pair_replace_authorities(struct pair *p, bool by_root);
void pair_sign_record(const struct pair *p, const struct test_ca *active,
                      const struct test_ca *retiring, struct buf *out);
/* The caller ends *ret_retired with test_ca_fini, unless it is NULL. */
void pair_rotate_home_root(struct pair *p, struct test_ca *ret_retired);
void pair_restore_home(struct pair *p, const struct buf *backup);
void pair_offer(struct pair *p, const char *name, const char *teams);
struct peer_terms pair_terms_for(struct pair *p, const struct site *host);
int pair_accept_terms(struct pair *p, struct site *host, struct peer_terms terms);
void pair_read_row(struct fsm_world *w, const struct uuid *id, struct peering *ret);
/* Returns the home cluster's verdict on the poll, which it commits in any case. The caller ends ret->response. */
int pair_poll_home(struct pair *p, struct site *host, size_t signers, struct steps *ret);
int pair_apply_step(struct site *host, struct peer_sync step);
void pair_synchronize(struct pair *p, struct site *host);
void pair_expect_refusal(struct fsm_world *w, int rc, int want, const char *reason);
void pair_add_user(struct pair *p, const char *login, const char *team);
/* Inserts the members jane.doe1@corp.example and so on, with the devices thinkpad-1 and so on. No command does that, so
 * only the next offer of the team exports them. */
void pair_add_staff(struct pair *p, const char *team, unsigned count, unsigned devices_each);
/* Peers the home cluster with a further host, which polls once. Numbers start at 5. */
void pair_add_host(struct pair *p, uint8_t number, const char *teams);
int pair_ana_asks(struct pair *p);
int64_t pair_host_count(struct pair *p, const char *from);
/* ana is in the exported team ops, which has a grant for db on the host. ben is in a team that is not exported. */
int pair_setup(void **state);
int pair_setup_at(void **state, unsigned home_level, unsigned host_level);
int pair_teardown(void **state);

#endif
