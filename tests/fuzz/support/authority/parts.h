/* What cluster.c needs from the other files of the fixture. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_PARTS_H
#define RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_PARTS_H

#include "fuzz/support/wrap.h"

#include "authority/state/fsm.h"

#include <uv.h>

void fixed_random_restart(uint64_t seed);

/* Applies the log that `rap init` has written. */
void saved_state_create(const char *log_path);
void saved_state_update(void);
struct fsm_position saved_state_position(void);

void null_store_set_voter(const struct uuid *node_id);

/* Calls `run` on a later turn of the loop, in the order of these calls. */
void loop_work_add(uv_loop_t *loop, void (*run)(void *data, int rc), void *data);
bool loop_work_is_pending(void);

#endif
