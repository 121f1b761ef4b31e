/* The redirects between a web application and the console, which signs a user in and prompts for confirmations. Pure. */
#ifndef RAP_ADMIN_WEB_PROXY_REDIRECT_H
#define RAP_ADMIN_WEB_PROXY_REDIRECT_H

#include "base/buf.h"
#include "base/id.h"

#define LONG_LINK_TARGET "/.rap/long-link" /* opens after the login in place of a link that is too long */

struct console_redirect {
    const char *console, *resource;
    struct uuid node_id, session_id;
    const char *path;   /* to which the browser returns */
    const char *secret; /* of the new session's cookies */
    bool confirms;      /* a connection was refused because it requires a confirmation */
};
/* Writes a whole response. */
void redirect_put_to_console(const struct console_redirect *r, struct buf *out);

/* A browser reads //NAME and /\NAME as another host. After this prefix, it reads them as the same path on this host. */
const char *redirect_same_host_prefix(const char *path);

#endif
