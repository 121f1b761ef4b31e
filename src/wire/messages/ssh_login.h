/* The name of an account on an SSH host. */
#ifndef RAP_WIRE_SSH_LOGIN_H
#define RAP_WIRE_SSH_LOGIN_H

#include "wire/messages/access_msg.h"

/* Accepts up to SSH_LOGIN_MAX_BYTES letters, digits and _ . @ + -, with no - at the start. One backslash may separate a domain
 * from the name, as in CORP\jane. OpenSSH reads such a name literally in its options and in a quoted ProxyCommand. */
bool ssh_login_is_valid(struct blob login);
/* A Kubernetes group or a database role can also contain : $ and /. Such a name must never reach ssh or sshd. */
bool role_name_is_valid(struct blob name);

/* Older nodes refuse a request whose ssh_login is too long, so a long name travels in a field that they skip. */
void access_request_set_ssh_login(struct access_request *rq, struct blob login);
struct blob access_request_ssh_login(const struct access_request *rq);

/* Appends the SHA-256 of a public key in the form in which OpenSSH prints it. */
void ssh_put_fingerprint(struct blob hash, struct buf *out);

/* --- lists of the form "dev,root" --- */

/* Removes the next account from `rest`. */
bool account_list_next(struct blob *rest, struct blob *ret);
bool account_list_has(struct blob list, struct blob account);
/* Returns false if the list lacks the account and has no room for it. The list has room + 1 bytes. */
bool account_list_add(char *list, size_t room, struct blob account);
/* Every list includes the empty one. */
bool accounts_include(const char *allowed, const char *wanted);
/* Adds each account of `more` that fits. */
void accounts_add(char *list, size_t room, const char *more);

#endif
