/* What a protocol's name says: the port of a service that names none, and what else a web page is called. */
#ifndef RAP_WIRE_PROTOCOL_H
#define RAP_WIRE_PROTOCOL_H

#include "base/err.h"
#include "wire/limits.h"

/* The port of a service that names none; 0: this protocol has no usual one. */
uint16_t protocol_port(struct blob protocol);
/* Where the service listens: the port of its target, or else the protocol's. 0: neither says. */
uint16_t protocol_service_port(struct blob protocol, struct blob target);
/* The host of a target, without brackets. An empty host is "localhost". */
void protocol_target_host(struct blob target, char ret[RESOURCE_REF_MAX_BYTES + 1]);
/* Whether browsers show it without TLS: http, and protocols that are spoken over http. */
bool protocol_is_page(struct blob protocol);
/* The protocols for which a serving node that injects a credential also applies roles and records requests. */
enum protocol_family { FAMILY_OTHER, FAMILY_KUBERNETES, FAMILY_POSTGRES, FAMILY_MYSQL };
enum protocol_family protocol_family(struct blob protocol);
/* Whether it is the protocol of a database, including those that have no roles in RAP. */
bool protocol_is_database(struct blob protocol);
/* Whether the two names mean one protocol, as postgres and postgresql do. A subnet has the protocol "network", or "subnet". */
bool protocol_is_same(struct blob a, struct blob b);
/* -ERR_INVALID for a protocol that no connection carries; em lists those that there are. */
int protocol_judge(struct blob protocol, struct errmsg *em);
/* -ERR_INVALID for what is no HOST:PORT, such as the address of a page; em says what to write instead. */
int protocol_judge_target(struct blob target, struct errmsg *em);

/* An alias by which people go on reaching a web page: the host of its target, as browsers write it. Only a name with
 * a dot is one, and no name of this host itself; a resource of that very name comes first. Authorities decide by this
 * function and sign its answers, so they change with a state level only. Returns the target's port; 0: there is no
 * alias. */
#define ALIAS_MAX_BYTES RESOURCE_TEXT_MAX
uint16_t protocol_alias(struct blob protocol, struct blob target, char ret[ALIAS_MAX_BYTES + 1]);

#endif
