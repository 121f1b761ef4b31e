/* Follows the host's DNS search domains. */
#ifndef RAP_NET_NAMES_SEARCH_H
#define RAP_NET_NAMES_SEARCH_H

#include "net_helper/names/parse.h"

/* Returns a descriptor that becomes readable when /etc/resolv.conf may have changed, or -1. */
int names_search_watch(void);
/* Reads the current list and renews the watch. The list is empty with RAP_NAMES_SEARCH_DOMAINS=no. */
void names_search_read(int watch, struct search_suffixes *ret);

#endif
