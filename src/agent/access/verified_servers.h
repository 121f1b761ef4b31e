/* The MySQL servers whose certificates this node has verified, each with the CA file that it used. No I/O. */
#ifndef RAP_AGENT_ACCESS_VERIFIED_SERVERS_H
#define RAP_AGENT_ACCESS_VERIFIED_SERVERS_H

#include "base/net/addr.h"

#define VERIFIED_SERVERS_MAX 256

/* Zeroed, it is empty. When it is full, a new server replaces the oldest. An entry only saves a test, so a short digest will do. */
struct verified_servers {
    uint64_t digests[VERIFIED_SERVERS_MAX];
    size_t next;
};

/* Never 0. */
uint64_t verified_servers_digest(const char *target, const struct addr *address, struct blob ca);
bool verified_servers_has(const struct verified_servers *all, uint64_t digest);
void verified_servers_add(struct verified_servers *all, uint64_t digest);
void verified_servers_remove(struct verified_servers *all, uint64_t digest);

#endif
