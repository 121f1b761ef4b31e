/* The main process of rap-names@UID.service (client/daemon/user_service.h). It holds the unit's sockets, keeps one
 * worker serving the names, and starts background nodes on request.
 *
 * A worker belongs to one login and one build. When either changes, the worker closes its lifeline and finishes its
 * open connections, and the supervisor starts a successor. SIGHUP makes the supervisor run the installed program again. */
#ifndef RAP_CLIENT_NAMES_SUPERVISOR_H
#define RAP_CLIENT_NAMES_SUPERVISOR_H

#define SUPERVISOR_OPTION "--service" /* `rap __names OPTION` */
#define SUPERVISOR_WORKER_OPTION "--worker"
/* A pipe. The worker writes one byte once queries reach it. Its listener is COMPUTER_LISTENER. */
#define SUPERVISOR_LIFELINE 4

/* Returns an exit code. */
int supervisor_main(char **argv);

#endif
