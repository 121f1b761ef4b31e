/* The host on which a web component runs: a virtual monotonic clock, a data directory and a certificate. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_WEB_HOST_H
#define RAP_TESTS_FUZZ_SUPPORT_WEB_HOST_H

#include "fuzz/support/wrap.h"

#include "fabric/https/https.h"

#define HOST_NAME "rap.example.com"
#define HOST_APPS "apps.example.com"
#define HOST_NODE_ID "01010101-0101-0101-0101-010101010101" /* test_uuid(1) */

/* Call this before each input. */
void host_reset(void);
void host_advance_ms(uint64_t ms);

/* The directory is removed when the process exits. */
char *host_data_dir(void);
/* Creates a file in the data directory. The caller frees the returned path. */
char *host_write_file(const char *name, struct blob content);
/* Has a certificate for HOST_NAME and the names below HOST_APPS. */
struct https_identity *host_identity(void);

/* Runs the loop once without waiting. Returns whether it has more work. */
bool host_turn(uv_loop_t *loop);
/* Calls `turn` until it reports no more work. */
void host_settle(bool (*turn)(void));

#endif
