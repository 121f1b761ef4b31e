/* A node brings itself to the release that its signed configuration wants, and keeps files of releases for others. What it decides
 * stands on the disk (agent/update/slots.h), and whether it stays is the launcher's word. */
#ifndef RAP_NODE_UPDATES_H
#define RAP_NODE_UPDATES_H

#include "agent/update/slots.h"
#include "base/err.h"
#include "fabric/fabric.h"
#include "wire/release_msg.h"

#include <uv.h>

struct node;

/* What is done to a file off the loop (agent/update/files.h). */
enum file_job { JOB_FINISH, JOB_VERIFY, JOB_PREPARE };

/* One file at a time. */
struct fetching {
    bool busy, worked; /* worked: off the loop */
    enum file_job job;
    bool own; /* to be run here, too */
    struct slot what;
    uint64_t size;
    unsigned turn;  /* whose it is to be asked */
    unsigned asked; /* in vain, since something came */
    struct fabric_call call;
    uv_work_t work;
    int rc;
    struct errmsg em;
};

struct updates {
    char *dir;
    struct slots slots; /* as on disk */
    uv_timer_t timer;
    bool open;
    enum release_state state;
    struct uuid rollout_id;
    struct uuid ask; /* of this process: whether to begin */
    char detail[REASON_MAX_BYTES + 1];
    struct buf report;
    struct fetching fetch;
    struct uuid prepared_for; /* the rollout whose program was tried for whether it starts */
    struct errmsg useless;    /* why it does not; "": it does */
    struct errmsg warned;     /* what the log said last of a file that did not come */
    uint32_t kept_turn;       /* of the files for others, the one that was fetched last */
    bool forms_held;          /* when the databases were opened */
    /* monotonic; good_ms: since it runs as what it is */
    uint64_t opened_ms, well_since_ms, not_before_ms, good_ms, beat_ms;
    uint64_t kept_not_before_ms, verify_not_before_ms, warned_ms;
    bool again; /* the node stops to be another program */
};

#endif
