/* Writes the seeds of fuzz_duct, one after another. */
#ifndef RAP_TESTS_FUZZ_DUCT_SEEDS_H
#define RAP_TESTS_FUZZ_DUCT_SEEDS_H

#include "fuzz/duct/steps.h"

void seed_bytes(enum duct_action action, uint8_t argument, struct blob payload);
void seed_step(enum duct_action action, uint8_t argument);
void seed_message(enum duct_action action, const struct msg_desc *desc, const void *message);
/* Adds the verb, the lease and the device's `ask` to the request. */
void seed_request(enum served_resource resource, uint8_t argument, struct access_request rq);
/* Opens stream 1 of the resource in the first slot. */
void seed_open(enum served_resource resource);
/* Waits for at least this long. */
void seed_wait(unsigned ms);
void seed_finish(const char *name, const char *expected);

#define SEED_TEXT(action, literal) seed_bytes(action, 0, blob_of(literal, sizeof(literal) - 1))
#define SEED_MESSAGE(action, type, ...) seed_message(action, &type##_desc, &(struct type){__VA_ARGS__})
#define SEED_REQUEST(resource, argument, ...) seed_request(resource, argument, (struct access_request){__VA_ARGS__})
#define SEED_SSH_KEY blob_str("the public key of the ssh client")

void seed_streams(void);
void seed_protocols(void);
void seed_pools(void);
void seed_subnets(void);

#endif
