/* The hosts and actions of fuzz_enroll. */
#ifndef RAP_TESTS_FUZZ_ENROLL_TARGET_H
#define RAP_TESTS_FUZZ_ENROLL_TARGET_H

#include "fuzz/support/quic/steps.h"

/* The guests have no certificate. MEMBER has a valid one, and can show any other. */
enum { AUTHORITY, GUEST, OTHER_GUEST, MEMBER };

enum enroll_action {
    DO_SHOW_CHAIN = COMMON_ACTIONS, /* in later handshakes; the option is a chain_change */
    DO_OFFER_PROTOCOL,              /* in the handshake that the last step has begun in a hurry */
    DO_DECIDE,                      /* the last pending request; the option is a decision */
    DO_CARRIER,                     /* the option is a carrier_change */
    DO_RECORD,                      /* arrives from the host's carrier */
};

/* The first four put the payload at that place in the chain. */
enum chain_change { AS_LEAF, AS_ISSUER, AS_ROOT, AFTER_ROOT, WITHOUT_ROOT, WITHOUT_CHAIN };
enum decision { APPROVE, REJECT };
enum carrier_change {
    CARRIER_IF_NEEDED,
    CARRIER_ALWAYS,
    CARRIER_UNGREETED, /* always, and the script sends the first record */
    CARRIER_AGAIN,
    CARRIER_CLOSES,
    CARRIER_OFF,
};

/* The secrets of the join tokens. The second token approves hosts whose names begin with AUTOMATIC_NAME. */
#define MANUAL_SECRET "secret of a token for approvals."
#define AUTOMATIC_SECRET "secret of the token for a fleet."
#define AUTOMATIC_NAME "fleet-"

/* Creates the cluster, once in a process. Returns the CA of MEMBER. */
const struct test_ca *enroll_set_up(void);

/* handshakes.c */
step_fn step_show_chain, step_offer_protocol;
void forget_shown_chain(const struct host *h);

/* carrier.c */
step_fn step_carrier, step_record;
void close_carrier(const struct host *h);

#endif
