/* The filters and the paging that `rap audit list` and `rap audit export` share. Functions return an exit code. */
#ifndef RAP_ADMIN_AUDIT_QUERY_H
#define RAP_ADMIN_AUDIT_QUERY_H

#include "admin/cli/cli_util.h"

#define AUDIT_CURSOR_MAX 64

/* Starts `ret_path` as the request for the command's filters. The caller ends it with buf_fini, also after an error. */
int audit_query_path(struct cli *c, struct buf *ret_path);

/* Adds --since and --until to the query of `path`. *ret_since_ms is 0 without --since. */
int audit_query_add_period(struct cli *c, struct buf *path, int64_t *ret_since_ms);

struct audit_request {
    const struct buf *path;
    const char *cursor; /* NULL: the start of the list */
    uint32_t limit;     /* 0: the default */
    bool newest, names;
};

/* Fetches pages until the limit or the end of the list, because a search of the archive can return a short page. Appends them to
 * `doc` as one page. */
int audit_query_fetch(struct cli *c, const struct audit_request *request, struct buf *doc);

/* Receives the items of a page. */
typedef int (*audit_items_cb)(struct cli *c, struct blob items, void *data);
/* Passes on all events after the cursor, the oldest first. With --follow it then waits for new events, and returns only if it
 * fails. */
int audit_query_stream(struct cli *c, const struct audit_request *request, audit_items_cb cb,
                       void *data);
/* An audit_items_cb that prints one line of JSON for each event. */
int audit_print_json_lines(struct cli *c, struct blob items, void *data);

#endif
