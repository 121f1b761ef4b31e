/* The node of a person's own computer. It lives in their home, needs no root, is started by whoever needs it first, and ends by
 * itself some minutes after the last use (node/computer.c). Nobody has to know of it.
 *
 * The first caller binds the socket, under a lock, and hands it to the node that it starts. So a second one finds a socket
 * that takes connections while the node still begins: nobody polls, and none is started twice. */
#ifndef RAP_ADMIN_USE_COMPUTER_H
#define RAP_ADMIN_USE_COMPUTER_H

#include "client/login/device.h"

/* ~/.local/share/rap/CONTEXT (or below XDG_DATA_HOME). Makes nothing. */
int computer_dir(const char *context, char out[DEVICE_PATH_MAX], struct errmsg *em);
/* Whether a data directory is that of such a node, and whether it holds a membership. */
bool computer_is(const char *data_dir);
bool computer_has_joined(const char *data_dir);
/* One process at a time prepares or removes the computer's node: the lock is held until the descriptor is closed. */
int computer_lock(const char *data_dir, int *ret_fd, struct errmsg *em);
/* Starts the node, whose socket takes connections when this returns. A node of another build than this program is
 * replaced; what is open through that node goes on. */
int computer_start(const char *data_dir, struct errmsg *em);
/* For a program that runs for long. The node may have ended or been killed meanwhile: when this returns, one runs, of
 * whatever build, for this program may be older than the others. -ERR_NOT_FOUND: there is no such directory. */
int computer_wake(const char *data_dir, struct errmsg *em);
/* Whether the directory was that of a client node whose context has been removed by a logout. */
bool computer_is_logged_out(const char *data_dir);
/* The sign-in of its person lasts longer, if that is due: a program that runs for days asks for it now and then. */
void computer_renew(const char *data_dir);
/* Ends the node, and removes all it had. 0 also when there was none. only_if: asked under the lock; may be NULL. */
int computer_remove(const char *data_dir, bool (*only_if)(const char *data_dir, void *data),
                    void *data, struct errmsg *em);
/* Signs with the node's key that the device with this key may take the node over. False: the key is unreadable. */
bool computer_prove_transfer(const char *data_dir, const struct uuid *node_id,
                             const uint8_t device_key[PKI_KEY_BYTES], uint8_t ret[PKI_SIG_BYTES]);
/* Stops the node and stores the certificate in an answer of POST /v1/computers. Call it under the lock. -ERR_NOT_FOUND: the answer
 * has no valid certificate for the node's key under this root. */
int computer_store_certificate(const char *data_dir, struct blob root_der, struct blob answer,
                               struct errmsg *em);
/* Call with the root that a login has just verified. If the node's certificate is under another root, the node has
 * missed a rotation, and lacks a certificate from now on. At any other time the context's root may be the outdated one. */
int computer_note_root(const char *data_dir, struct blob root_der, struct errmsg *em);
/* Whether the node has joined, but its certificate has expired or computer_note_root has found it outdated. */
bool computer_lacks_certificate(const char *data_dir);

#endif
