/* A restricted key is an account's own key with the option command=, as Git forges install them. It can log in to a session that must
 * be recorded, because the recorder can run that command in place of the client's. */
#ifndef RAP_ADMIN_CLI_SSH_RESTRICTED_KEY_H
#define RAP_ADMIN_CLI_SSH_RESTRICTED_KEY_H

#include "admin/cli/ssh/sshd_settings.h"
#include "pki/pki.h"

#include <pwd.h>

#define RESTRICTED_COMMAND_MAX 8192

/* A key that a client offers, in the form in which sshd passes it. */
struct offered_key {
    const char *type, *base64;
};
/* The SHA-256 that the key's fingerprint shows. */
void offered_key_hash(struct offered_key key, uint8_t ret[PKI_HASH_BYTES]);

struct restricted_key {
    char command[RESTRICTED_COMMAND_MAX];
    char options[256]; /* for sshd to enforce, each after a comma */
    bool pty, user_rc;
};

/* Reads a line of authorized_keys, without its end. -ERR_NOT_FOUND: the line is not for this key, and `em` is unchanged.
 * -ERR_DENIED: it has no command, or an option that cannot be enforced. After an error, `ret` is incomplete. */
int restricted_key_parse(const char *line, struct offered_key key, struct restricted_key *ret,
                         struct errmsg *em);
/* Searches the account's AuthorizedKeysFile and then the host's AuthorizedKeysCommand, each with the rights that sshd would use. The
 * first line for the key decides. Only root may call this. */
int restricted_key_find(const struct sshd_settings *host, const struct passwd *account,
                        struct offered_key key, struct restricted_key *ret, struct errmsg *em);

#endif
