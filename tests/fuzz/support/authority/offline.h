/* The authority of cluster.h on a virtual clock and on the fabric of mock_fabric.h. A target includes this folder's
 * offline.cmake from its link.cmake. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_OFFLINE_H
#define RAP_TESTS_FUZZ_SUPPORT_AUTHORITY_OFFLINE_H

#include "fuzz/support/authority/cluster.h"

/* Initializes the loop, which must last as long as the process. */
const struct cluster *offline_create(uv_loop_t *loop);
/* Starts the authority with the saved state and time. */
void offline_start(void);
void offline_save(void);
void offline_stop(void);

/* Runs the loop until it is idle. */
void offline_settle(void);
/* Lets time pass: as many seconds as a step's argument says, or an hour for each unit above WAIT_HOURS. */
#define WAIT_HOURS 208
void offline_wait(uint8_t argument);

/* Reports the answer of an API method with fuzz_observe. It must be convertible to JSON. */
void observe_document(const char *label, int rc, struct blob doc);

#endif
