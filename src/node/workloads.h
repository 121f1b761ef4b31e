/* Programs that this node runs because its signed configuration says so (agent/workload/work.h). */
#ifndef RAP_NODE_WORKLOADS_H
#define RAP_NODE_WORKLOADS_H

#include "agent/workload/work.h"

struct workloads {
    struct work *work;
    struct buf samples;
};

/* authority_config.workload_log */
int workloads_log(void *data, struct blob ask, work_log_cb cb, void *cb_data);

#endif
