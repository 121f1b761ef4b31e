/* The web pages that a person may use, from what `rap ls` says. */
#ifndef RAP_ADMIN_USE_SITES_H
#define RAP_ADMIN_USE_SITES_H

#include "client/proxy/web.h"

/* ret->item is the caller's to free. */
void sites_read(struct blob doc, struct web_sites *ret);

#endif
