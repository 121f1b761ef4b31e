/* The query strings of the login to a web application. */
#ifndef RAP_ADMIN_QUERY_STRING_H
#define RAP_ADMIN_QUERY_STRING_H

#include "base/buf.h"

/* Appends the text with percent-encoding. */
void query_put_escaped(struct buf *out, struct blob text);
/* Decodes a member of "a=b&c=d". A missing member is empty, and a long one is truncated. */
void query_read_member(const char *query, const char *name, char *ret, size_t size);

#endif
