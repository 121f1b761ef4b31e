/* There are two programs of one source: `rap` of a host, and that of a person's computer, which can be no authority and so needs
 * none of an authority's libraries. Each has a file here, and nothing else differs. */
#ifndef RAP_KIND_KIND_H
#define RAP_KIND_KIND_H

#include "admin/cli/cli.h"

/* What only an authority's host does. */
void kind_add_ops(struct cli_ops *ops);

#endif
