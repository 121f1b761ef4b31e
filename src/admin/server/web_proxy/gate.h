/* Internal web pages for people who have a browser and nothing else. Each has a name of its own, and so an origin that browsers keep
 * apart; this authority is the node where its person works:
 *
 *   browser ══ web ingress ══ fabric ══ gate: one visit a connection ── use.sock ── node ══ fabric ══ egress node ── page
 *
 *   no cookie ──> a new one, and off to the console, which signs for this node, this session and this page
 *   /.rap/in with what it signed ──> the session is opened, as `rap proxy` opens one; and back to where they were going
 *   a cookie with a session ──> the page, request by request
 *   a connection that requires a confirmation ──> the console, which prompts for it, and back through /.rap/in
 *
 * What is signed names the session, which is a hash of the cookie: it opens nothing in another browser. Who only asks leaves
 * nothing behind here. A session ends with its lease, and half an hour after its last request. */
#ifndef RAP_ADMIN_GATE_H
#define RAP_ADMIN_GATE_H

#include "admin/server/server.h"

#define GATE_SESSIONS_MAX 1024
/* These apply only while all sessions are taken. The devices of one user cannot fill the table within their quotas. */
#define GATE_ORGANIZATION_SESSIONS_MAX 256
#define GATE_DEVICE_SESSIONS_MAX 15
#define GATE_VISITS_MAX 2048
#define GATE_IDLE_MS 120000 /* of a connection between two requests */

struct gate;
struct gate *gate_new(uv_loop_t *loop, const struct http_config *config);
void gate_take(struct gate *g, const struct admin_guest *guest); /* takes guest->fd */
void gate_read_shares(const struct gate *g, struct share_status *ret);
/* Ends all; g is gone when the loop has turned. NULL-safe. */
void gate_close(struct gate *g);

#endif
