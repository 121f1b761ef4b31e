/* The settings of a resource that is a web application, and the identity that its serving nodes send. From LEVEL_30 on. */
#ifndef RAP_AUTHORITY_NOUN_WEB_APP_H
#define RAP_AUTHORITY_NOUN_WEB_APP_H

#include "authority/nouns/node_config/told.h"
#include "authority/state/prepare.h"

struct web_app {
    struct blob protocol, tls_verify, sso_callbacks;
    bool identity;
};
/* Of a resource_create or a resource_set. */
#define WEB_APP_OF(b)                                              \
    (&(const struct web_app){.protocol = (b)->protocol,            \
                             .tls_verify = (b)->tls_verify,        \
                             .sso_callbacks = (b)->sso_callbacks,  \
                             .identity = (b)->identity})
#define WEB_APP_ASKED(keeps_)                                                                   \
    FLAG(identity, "identity", .keeps = (keeps_), .since = LEVEL_WEB_APPS),                     \
    TEXT(tls_verify, "tls_verify", .keeps = (keeps_), .none = "none", .since = LEVEL_WEB_APPS), \
    TEXT(sso_callbacks, "sso_callbacks", .keeps = (keeps_), .none = "none", .since = LEVEL_WEB_APPS)
/* SQL: columns of the resource r. */
#define WEB_APP_COLUMNS " coalesce(r.identity, 0) AS identity, r.tls_verify, r.sso_callbacks,"

/* Validates and stores the settings. A change ends the resource's leases, because open connections use the previous settings. */
int web_app_set(struct fsm_ctx *x, const char *resource_id, const struct web_app *app);
/* Adds the settings to the details of an audit event. `row` has WEB_APP_COLUMNS and the protocol. */
void web_app_put_audit(struct db_stmt *row, struct fsm_json *j);
/* Appends the encoded web_settings of a lease's resource, or nothing if the lease does not exist. */
void web_app_put_settings(struct fsm *f, const struct uuid *lease_id, struct buf *out);

/* --- web_identity.c --- */

/* Appends the encoded lease_identity of a lease, or nothing for a web application without --identity. `grants` is the list that
 * the serving node receives. */
int web_app_put_identity(struct db *state, const char *lease_id, struct mp_list grants,
                         bool for_kubernetes, struct buf *out);
/* These renew the configuration of nodes that send identities: of the row's user_id, or of any user. */
int web_app_tell_user(struct fsm_ctx *x, const struct told_row *row);
int web_app_tell_all(struct fsm_ctx *x, const struct told_row *row);
/* As authority_jwks. */
int web_app_put_jwks(struct fsm *f, const char *resource, bool anonymous, struct mp_writer *w,
                     struct errmsg *em);

#endif
