/* Who somebody on this host is to the cluster, and what they may use: asked by a program that runs for long. */
#ifndef RAP_ADMIN_USE_WHOAMI_H
#define RAP_ADMIN_USE_WHOAMI_H

#include "client/login/device.h"
#include "wire/messages/access_msg.h"

#include <uv.h>

#define WHOAMI_DOC_MAX (64u << 20) /* RESOURCES_MAX rows with the longest labels */

struct whoami {
    const char *data_dir; /* stays as it is until the answer */
    const struct device *device;
    struct uuid node_id; /* of this host */
};
/* Appends the resources of `page` to those of the whoami document in doc, and replaces its resources_cursor. */
int whoami_append_page(struct buf *doc, struct blob page);
/* Puts the resources in natural order by name. Their pages are in byte order, which the index of names has. */
void whoami_sort(struct buf *doc);
/* Replaces cursor with that of doc. Returns whether another page follows. */
bool whoami_next_cursor(struct blob doc, char cursor[RESOURCES_CURSOR_MAX + 1]);
/* As ask_node with a signed WHOAMI request, but fetches every page. raw grows up to WHOAMI_DOC_MAX. */
int whoami_fetch(const char *data_dir, const struct access_request *rq, uint32_t timeout_ms,
                 struct buf *raw, struct access_answer *ret, struct errmsg *em);

/* On a thread. Once, later: rc 0 and what `rap ls -o json` shows, a view; or why there is none. */
typedef void (*whoami_told)(void *data, int rc, struct blob doc);
void whoami_ask(uv_loop_t *loop, const struct whoami *who, whoami_told cb, void *data);

#endif
