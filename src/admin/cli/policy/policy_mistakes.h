/* Values that are well-formed YAML, but do not mean what their author expects. */
#ifndef RAP_ADMIN_CLI_POLICY_MISTAKES_H
#define RAP_ADMIN_CLI_POLICY_MISTAKES_H

#include "admin/cli/cli_yaml_doc.h"
#include "admin/cli/policy/policy_file.h"

/* Refuses a list for a key or label of a grant that takes one value. */
int policy_check_grant_shape(const struct yaml_file *f, const struct yaml_entry *e,
                             enum policy_type type);
/* Checks the names in a key that can be `none`, after the entry was read into the object. May add warnings to the source. */
int policy_check_names(struct policy_source *s, const struct yaml_file *f,
                       const struct yaml_entry *e, const struct policy_object *o);
/* Refuses an account that no grant can name, for which `deny` would always pass. */
int policy_check_test_account(const struct yaml_file *f, const struct policy_file_test *test,
                              struct blob account);
/* The line of the key that a refusal of the cluster is about, or else the line of the object. */
size_t policy_refused_line(const struct policy_object *o, const char *reason, const char *detail);

#endif
