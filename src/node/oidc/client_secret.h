/* The client secrets of identity providers. They are files on each authority, so the Raft log, backups and the PostgreSQL
 * mirror never contain one. A secret that `rap sso set` stored takes precedence over the file idp-NAME in secrets-dir. */
#ifndef RAP_NODE_OIDC_CLIENT_SECRET_H
#define RAP_NODE_OIDC_CLIENT_SECRET_H

#include "node/node_impl.h"

/* The path of the secret of a provider, which is a document of authority_idp_asked. The caller frees it. NULL: none. */
char *client_secret_find(const struct node *n, struct blob provider);
/* Where `rap sso set` stores the secret, whether or not it exists. The caller frees it. */
char *client_secret_stored_path(const struct node *n, const char *provider_id);
/* Removes the stored secrets of deleted providers. */
void client_secrets_prune(struct node *n);

#endif
