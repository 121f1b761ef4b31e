/* The credential of a resource, and the options that depend on it: roles and the recording of requests.
 *
 * The column has_roles is set for a database or a Kubernetes cluster to which the serving node logs in with a credential. */
#ifndef RAP_AUTHORITY_NOUN_RESOURCE_CREDENTIAL_H
#define RAP_AUTHORITY_NOUN_RESOURCE_CREDENTIAL_H

#include "authority/state/fsm_impl.h"
#include "authority/state/prepare.h"

/* SQL: whether the resource r has a credential that an earlier release stored but could not use. */
#define SQL_CREDENTIAL_IGNORED \
    "(r.credential_ref IS NOT NULL AND r.has_roles IS NULL AND r.protocol IN ('kubernetes', 'mysql', 'mariadb'))"

/* Checks the credential of a new resource or of a change. A combination that the resource already has is always accepted. */
int resource_credential_judge(struct prepare *p, const struct uuid *resource_id,
                              struct blob protocol, struct blob target, struct blob credential);
/* Updates has_roles for a new resource, or after a change of its protocol or credential. A change of the column ends the
 * leases, because their open connections have logged in the other way. */
int resource_credential_apply(struct fsm_ctx *x, const char *resource_id, struct blob protocol,
                              struct blob credential);
/* Fills in has_roles at the raise to level 31. */
int resource_credentials_upgrade(struct fsm_ctx *x);
/* After a change of a resource or of a grant that names it. If the resource is a database or a Kubernetes cluster without a
 * credential, this refuses --record and warns about roles and groups. With a grant_id, only that grant is checked. */
int resource_credential_check(struct fsm_ctx *x, const char *resource_id, const char *grant_id);

#endif
