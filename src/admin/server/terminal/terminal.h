/* A shell for a browser, the door's half: a signed request becomes a WebSocket, which a process of its own serves (admin/server/terminal/shell.h).
 * This node only moves its bytes between TLS and that process.
 *
 *   GET, signed ── 101 ── terminal_send ──> rap __shell, on the same socket ──> it ends: the count is one less */
#ifndef RAP_ADMIN_TERMINAL_H
#define RAP_ADMIN_TERMINAL_H

#include "admin/server/http_impl.h"

/* The most terminals that have a browser. As many again may wait for their browser to come back. */
#define TERMINALS_MAX 64
#define TERMINALS_OF_ONE_MAX 8
/* What the WebSocket speaks. The browser offers a second protocol, its signature: scripts can set no header there. */
#define TERMINAL_PROTOCOL "rap-shell"

/* Before anybody is asked: 0, or why this cannot become a WebSocket of the node's own page. url: of that page, as people type it;
 * NULL: by the name that was asked for. */
int terminal_refuse(const struct request *r, const char *url, const char **ret_why);
/* Whether there is room for another shell of that person. */
int terminal_room(const struct http *h, struct blob doc, const char **ret_why);
/* r->out is the document of person.terminal: {login, data_dir, node_id}. */
bool terminal_send(struct request *r);
/* Forgets them all: each ends by itself when its browser's connection does. */
void terminals_close(struct http *h);

#endif
