/* What others are told to dial to reach this host: what --advertise says, else where it listens. One that
 * listens on every address is told by its own address as the others see it, which follows the host when
 * that changes. */
#ifndef RAP_AGENT_ADDRESS_H
#define RAP_AGENT_ADDRESS_H

#include "agent/member.h"
#include "base/net/addr.h"

/* Instead of an address: nobody dials this host, it dials others. A person's computer is one. */
#define ADDRESS_NONE "none"

/* advertise: what was given, or the address to listen on. toward: who is to be told; NULL: nobody in
 * particular. -ERR_INVALID: others cannot dial it, with the option to give; -ERR_UNREACHABLE: this host has
 * no address yet but loopback. *ret stays then. */
int address_of(const char *advertise, const struct addr *toward, char ret[ADDRESS_MAX_BYTES + 1],
               struct errmsg *em);
/* As address_of, for m->address. */
int address_find(struct member *m, const struct addr *toward, struct errmsg *em);
/* As address_find, for a host that is to join the cluster of these authorities ("HOST:PORT,..."). Looks names up, so it
 * blocks. -ERR_INVALID also when the authorities are on other hosts and would be told loopback. */
int address_find_for(struct member *m, const char *authorities, struct errmsg *em);
/* Whether somebody at `to`, on another host, is told loopback. */
bool address_misleads(const struct member *m, const struct addr *to);
/* An address that somebody typed for others to dial. -ERR_INVALID, with one that would do when there is one. */
int address_check(const char *advertise, struct errmsg *em);

#endif
