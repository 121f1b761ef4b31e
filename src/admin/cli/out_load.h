/* The `load` document of a node or a cluster, as text. Each function appends "unknown" for a missing value. */
#ifndef RAP_ADMIN_CLI_OUT_LOAD_H
#define RAP_ADMIN_CLI_OUT_LOAD_H

#include "wire/mp.h"

/* Whether the document has a number under this key, as opposed to nil or nothing. */
bool out_has_number(struct blob doc, const char *key);

void out_load_cpu(struct blob load, struct buf *out);         /* "12%" */
void out_load_memory(struct blob load, struct buf *out);      /* "40%" */
void out_load_connections(struct blob load, struct buf *out); /* "3" */
void out_load_traffic(struct blob load, struct buf *out);     /* "1.2 MB/s in, 310 kB/s out" */
/* All four on one line. */
void out_load(struct blob load, struct buf *out);

#endif
