/* The key `hours` of a grant, as users type it. */
#ifndef RAP_ADMIN_CLI_POLICY_HOURS_H
#define RAP_ADMIN_CLI_POLICY_HOURS_H

#include "admin/cli/cli_yaml_doc.h"

/* Appends the schedule in a spelling that every release accepts (wire/grant_hours.h). Such a spelling stays as it is. Only the
 * cluster can check the name of a time zone. */
int policy_hours_read(const struct yaml_file *f, const struct yaml_entry *e, struct buf *out);

#endif
