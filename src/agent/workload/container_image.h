/* Prepares the start of a container: pulls its image, and applies the image's USER and STOPSIGNAL.
 *
 * A pull may take minutes. This code therefore runs in the workload's first process, before that process executes the
 * engine, and reports to the supervisor through shared memory. */
#ifndef RAP_AGENT_WORKLOAD_CONTAINER_IMAGE_H
#define RAP_AGENT_WORKLOAD_CONTAINER_IMAGE_H

#include "agent/workload/child.h"

struct container_report {
    int stop_signal;                     /* the image's STOPSIGNAL; 0: none, or not known yet */
    char error[WORKLOAD_DETAIL_MAX + 1]; /* why the container was not started; "": no error */
};

/* Memory that this process shares with the processes that it forks. It lasts until the process exits. */
struct container_report *container_report_new(void);

/* Fills in c->container. `name` is the container's name. False: the container must not start. */
bool container_image_prepare(const struct child_start *c, const char *engine, const char *name);

/* The number of "SIGINT", "INT", "2" or "SIGRTMIN+3"; 0 for any other text. */
int container_signal_number(const char *text);

#endif
