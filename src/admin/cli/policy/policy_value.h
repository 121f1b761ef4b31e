/* Turns the YAML values of a policy file into their canonical spelling (wire/policy/schema.h). */
#ifndef RAP_ADMIN_CLI_POLICY_VALUE_H
#define RAP_ADMIN_CLI_POLICY_VALUE_H

#include "admin/cli/cli_yaml_doc.h"
#include "wire/policy/object.h"

/* Appends the value of the entry. A set has a line break after each item. */
int policy_value_read(const struct yaml_file *f, const struct yaml_entry *e, enum policy_type type,
                      struct buf *out);
int policy_time_read(const struct yaml_file *f, const struct yaml_entry *e, int64_t *ret_ms);
/* Copies NAME or ORGANIZATION/NAME with the name in lower case. */
int policy_name_read(const struct yaml_file *f, size_t line, const char *text,
                     char ret[POLICY_NAME_MAX_BYTES + 1]);
/* Refuses a key, and suggests the nearest of `known`, which ends with NULL. */
int policy_unknown_key(const struct yaml_file *f, const struct yaml_entry *e, const char *where,
                       const char *const *known);
bool policy_has_expired(const struct policy_object *wanted, int64_t now_ms);

#endif
