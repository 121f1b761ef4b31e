/* What other commands show of a grant. */
#ifndef RAP_ADMIN_CLI_GRANT_H
#define RAP_ADMIN_CLI_GRANT_H

#include "base/buf.h"

/* The Unix accounts, database roles and Kubernetes groups of a grant or its audit event as one list, or "none", or "". */
void cli_grant_accounts(struct blob grant, char *ret, size_t size);

#endif
