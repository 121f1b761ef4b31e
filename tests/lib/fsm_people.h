/* People of a make-believe cluster, who sign what they ask for with the key of a device, and confirm it with a factor. */
#ifndef TESTS_LIB_FSM_PEOPLE_H
#define TESTS_LIB_FSM_PEOPLE_H

#include "lib/fsm_fixture.h"
#include "lib/soft_passkey.h"

#define SOFT_SITE "rap.example.com"

struct admin {
    const char *login;
    const char *http; /* what they sign; NULL: POST */
    struct pki_key *key;
    uint8_t public_key[PKI_KEY_BYTES];
    struct uuid user, device;
    /* What confirms the next command; both NULL: nothing does. */
    const struct soft_passkey *passkey;
    const struct pki_key *secret; /* of a password or code: */
    enum factor_kind kind;
    uint64_t totp_step;  /* what the receiving authority reports of a TOTP code */
    const char *address; /* from which they ask; NULL: 192.0.2.9 */
};

struct uuid cluster_of(struct fsm_world *w);
/* A user with this role and one device, "laptop". */
void admin_make(struct fsm_world *w, uint32_t n, const char *login, const char *role,
                const char *organization, struct admin *a);
/* a->device gets a key that belongs to whose code this is. life_ms 0: without end. */
int admin_bind(struct fsm_world *w, struct admin *a, const uint8_t code_hash[32], uint64_t life_ms);

struct signed_command {
    struct cmd cmd; /* with views into this */
    char actor[128];
    struct buf proof;
};
/* The command, as if a leader had it from this request of theirs. */
void sign_command(struct fsm_world *w, const struct admin *a, const char *target, const char *json,
                  uint64_t kind, struct signed_command *ret);
int as_admin(struct fsm_world *w, const struct admin *a, const char *target, const char *json,
             uint64_t kind, const void *body);

/* A PostgreSQL that this node dials. */
void fsm_make_resource(struct fsm_world *w, uint32_t n, const char *name, struct uuid node);

#endif
