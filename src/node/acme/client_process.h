/* The process `rap __acme`, which runs one acme_job in the sandbox of outbound clients. It gets the account key, but no key of a
 * certificate or of the node. */
#ifndef RAP_NODE_ACME_CLIENT_PROCESS_H
#define RAP_NODE_ACME_CLIENT_PROCESS_H

#include "wire/acme_msg.h"

#include <uv.h>

#define ACME_COMMAND "__acme"

struct acme_process;
/* The process is freed after the call. A process that fails or hangs has a result with an error. */
typedef void (*acme_process_cb)(void *data, const struct acme_result *result);
/* Calls cb exactly once, and never inside this call. */
struct acme_process *acme_process_start(uv_loop_t *loop, const struct acme_job *job,
                                        acme_process_cb cb, void *data);
/* The callback still runs. */
void acme_process_kill(struct acme_process *p);

int acme_process_main(void);

#endif
