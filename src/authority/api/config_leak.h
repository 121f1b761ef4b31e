/* What a node's configuration gives away, record by record. */
#ifndef RAP_AUTHORITY_CONFIG_LEAK_H
#define RAP_AUTHORITY_CONFIG_LEAK_H

#include "wire/node_msg.h"

#define LEAK_ITEM_MAX 2048u /* an item, decoded */

/* One list of config_body: what its items are, and why a node has them. */
struct leak_list {
    const char *field;
    const struct msg_desc *item; /* NULL: keys of 32 bytes, which are counted */
    const char *what, *why;
};
/* Ends with a NULL field. A test holds it against config_body: no list is left out. */
extern const struct leak_list leak_lists[];

#endif
