/* What a host has observed of its unfinished join. It is in the file member/join.state, because a running `rap join` locks the
 * node's database. Only reports depend on it. */
#ifndef RAP_PACKAGE_JOIN_STATE_H
#define RAP_PACKAGE_JOIN_STATE_H

#include "base/err.h"

#define JOIN_STATE_FILE "join.state"

enum join_state {
    JOIN_STATE_UNKNOWN, /* there is no record, as after a join of release 0.3.0 */
    JOIN_STATE_UNREACHED,
    JOIN_STATE_UNCONFIRMED, /* an authority was reached, but has not acknowledged the request */
    JOIN_STATE_SUBMITTED,
    JOIN_STATE_LOST,
};

/* If the file cannot be written, the state becomes unknown. */
void join_state_write(const char *data_dir, enum join_state state);
enum join_state join_state_read(const char *data_dir);

struct join_report {
    const char *code; /* for `rap doctor` */
    const char *text, *next;
    bool failed; /* as far as this host knows, there is no request to approve */
};

const struct join_report *join_state_report(const char *data_dir);

#endif
