/* The `health` listener, which answers only health checks. */
#ifndef RAP_NODE_HEALTH_CHECK_LISTENER_H
#define RAP_NODE_HEALTH_CHECK_LISTENER_H

struct node;

/* Returns why the configured listener is closed, or NULL. */
const char *check_listener_problem(const struct node *n);

#endif
