/* Starts and counts the processes of browser terminals (admin/server/terminal/shell.h). The answer to a signed person.terminal
 * is a ticket, which the HTTPS process returns with the WebSocket. A terminal outlives that process. */
#ifndef RAP_NODE_FRONT_TERMINALS_H
#define RAP_NODE_FRONT_TERMINALS_H

#include "node/node_impl.h"
#include "node/front/protocol.h"

/* The most terminals that have a browser. As many again may wait for their browser to come back. */
#define TERMINALS_MAX 64
#define TERMINALS_OF_ONE_MAX 8

struct terminals {
    struct node *n;
    struct terminal *list;
    uint64_t last_ticket;
    struct share_table shares; /* of tickets and of terminals that have a browser */
};

void terminals_init(struct terminals *all, struct node *n);
/* Appends the answer to person.terminal, or the document of the error. */
int terminals_issue_ticket(struct terminals *all, const struct share_party *user, struct buf *out);
/* For FRONT_TERMINAL. Takes fd, which may be -1. */
void terminals_start(struct terminals *all, const struct front_msg *m, int fd);
void terminals_drop_tickets(struct terminals *all);
/* Forgets the terminals. Each ends by itself when its browser does not come back. */
void terminals_close(struct terminals *all);

#endif
