/* The name that a client asks for, before anybody has answered it. Pure. */
#ifndef RAP_FABRIC_HTTPS_HELLO_H
#define RAP_FABRIC_HTTPS_HELLO_H

#include "base/base.h"

/* said: the first bytes of a connection by TLS (RFC 8446, 4.1.2; RFC 6066, 3). 1: ret has the name, "" when it asks for none, or
 * in a way that is not looked into; 0: more of it has to come. */
int https_hello_name(struct blob said, char ret[256]);

#endif
