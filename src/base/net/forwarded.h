/* The clients behind this process's local forwarding sockets. The HTTPS fallback hands a client's packets to the node from a
 * local UDP socket, so the node would otherwise audit that socket's address. All functions may be called from any thread. */
#ifndef RAP_BASE_FORWARDED_H
#define RAP_BASE_FORWARDED_H

#include "base/net/addr.h"

#include <sys/queue.h>

struct forwarded {
    struct addr socket, client;
    bool listed;
    LIST_ENTRY(forwarded) link;
};

/* `f` must stay valid until forwarded_remove. If the address of `fd` cannot be read, nothing is registered. */
void forwarded_add(struct forwarded *f, int fd, const struct addr *client);
/* Does nothing for a zeroed `f`. */
void forwarded_remove(struct forwarded *f);
bool forwarded_has_any(void);
/* Replaces the address of a registered socket by the address of its client. */
void forwarded_resolve(struct addr *address);

#endif
