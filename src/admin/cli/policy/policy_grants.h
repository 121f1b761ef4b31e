/* What is special about the grants of a policy: they may lack a name, and their reviewers may be the administrators. */
#ifndef RAP_ADMIN_CLI_POLICY_GRANTS_H
#define RAP_ADMIN_CLI_POLICY_GRANTS_H

#include "wire/policy/object.h"

/* The subject and the target as one text, which the caller frees. */
char *policy_grant_identity(const struct policy_object *grant);
/* Whether two grants with one identity are the same grant, because no account tells them apart. */
bool policy_grants_overlap(const struct policy_objects *cluster, const struct policy_object *a,
                           const struct policy_object *b);

/* Names the grants of the cluster that have no name, and sorts the objects again. */
void policy_grants_name_exported(struct policy_objects *cluster);
/* Names a grant that a file lists without a name. The name depends only on the subject, the target and the accounts. */
void policy_grant_name_listed(struct policy_object *grant);

/* The cluster stores `reviewers: admins` as an approval without reviewers, unless a team has that name. These convert the
 * grants of the files to the cluster's form, and those of the cluster to the form of a file. */
void policy_grants_read_reviewers(struct policy_objects *files,
                                  const struct policy_objects *cluster);
void policy_grants_write_reviewers(struct policy_objects *cluster);

/* An export spells out the `login` of a grant with superuser_role in all three keys, so that it means the same in any cluster. */
void policy_grants_write_roles(struct policy_objects *cluster);
/* If `wanted` is the export of such a grant, this converts it back, so that the plan has no change. */
void policy_grant_read_roles(struct policy_object *wanted, const struct policy_object *current);

/* Whether the object is a database or a Kubernetes cluster with a credential, so that grants can name roles or groups. */
bool policy_resource_has_roles(const struct policy_object *resource);

#endif
