/* The key by which a person's device signs in with OpenSSH. It follows from the device's own key, so no program has
 * to ask another one for it, and by itself it opens nothing: a host takes it only on a connection that the device
 * asked for (agent/access/ssh.c). */
#ifndef RAP_PKI_SSH_KEY_H
#define RAP_PKI_SSH_KEY_H

#include "pki/pki.h"

struct pki_key *ssh_key_of(const struct pki_key *device);
/* What ssh-keygen writes for a key without a passphrase. The caller wipes it. */
void ssh_key_put_private(const struct pki_key *k, struct buf *out);
/* Reads "AAAA...", as sshd says a key. -ERR_MALFORMED: the key is of another kind. */
int ssh_key_read_public(const char *text, uint8_t ret[PKI_KEY_BYTES]);

#endif
