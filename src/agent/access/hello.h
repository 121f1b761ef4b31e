/* The document with which a node answers ACCESS_HELLO. */
#ifndef RAP_AGENT_ACCESS_HELLO_H
#define RAP_AGENT_ACCESS_HELLO_H

#include "agent/access/access.h"

/* Initialises `doc`, which the caller releases. "named_addresses" lists the HOST:PORT of each authority, relay and peer
 * that the node finds through DNS, separated by commas. A kill switch allows these queries. */
void hello_document(const struct access_config *cfg, struct buf *doc);

#endif
