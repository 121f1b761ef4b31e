/* Tells users whether their open connections are direct or relayed, and why. No text names a relay. */
#ifndef RAP_ADMIN_CLI_PATH_REPORT_H
#define RAP_ADMIN_CLI_PATH_REPORT_H

#include "admin/cli/cli_priv.h"

#include <uv.h>

#define PATH_TEXT_MAX 256

struct path_row {
    char resource[RESOURCE_TEXT_MAX + 1];
    char path[16];   /* direct, relayed, local, or mixed if several serving nodes differ */
    char reason[32]; /* why it is relayed: a slug of fabric/nat/outcome.h, or "" */
};

struct path_reason {
    const char *slug, *cause, *advice;
    bool is_fault; /* false: the relay is intended, or is about to be left */
};

/* Never returns NULL: an unknown slug gets a general explanation. */
const struct path_reason *path_reason_find(const char *slug);
/* Writes "direct" or "relayed, because ...". */
void path_describe(const struct path_row *row, char out[PATH_TEXT_MAX]);

/* Calls visit for each resource to which this Unix user has a connection. A node that is stopped reports none. */
void paths_visit(const struct cli *c, void (*visit)(void *data, const struct path_row *row),
                 void *data);
/* Adds the key `paths`, unless the list is empty. Returns whether it did. */
bool paths_put(const struct cli *c, struct mp_writer *w, struct mp_doc *d);
/* Reports one check of `rap doctor` for each resource. */
void paths_check(const struct cli *c, void (*found)(void *data, const struct cli_check *check),
                 void *data);

/* Prints a note when the path to one resource is first known, and when it changes. */
struct path_watch {
    uv_timer_t timer;
    struct cli *c;
    const char *resource; /* NULL: the watch is not running */
    char shown[16];
    unsigned polls;
};

void path_watch_start(struct path_watch *w, uv_loop_t *loop, struct cli *c, const char *resource);
void path_watch_stop(struct path_watch *w);

#endif
