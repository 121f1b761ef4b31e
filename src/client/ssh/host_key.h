/* Several hosts behind one name have a key each, and ssh knows one for a name. So `rap connect` notes to which of them it leads, and
 * ssh asks us (KnownHostsCommand) whether the key that it sees is that host's: filed as RESOURCE.NODE-ID, as `rap ssh` does. */
#ifndef RAP_ADMIN_USE_HOST_KEY_H
#define RAP_ADMIN_USE_HOST_KEY_H

#include "base/id.h"

#define HOST_KEY_COMMAND "__hostkey"

/* Notes that the program that started this one has a connection to that node, one of several; NULL: it has none any
 * more. */
void host_key_note(const struct uuid *node_id);
/* `rap __hostkey NAME TYPE KEY`: prints the keys that NAME has, for known_hosts. A first one is believed. Exit code. */
int host_key_main(const char *name, const char *type, const char *key);

#endif
