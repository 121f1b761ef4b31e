/* The key of this person on this host, a file of theirs: made by `rap login`, bound to a user of the cluster by a
 * one-time code, never leaves. One a cluster: ~/.config/rap/CLUSTER-ID.key */
#ifndef RAP_ADMIN_USE_DEVICE_H
#define RAP_ADMIN_USE_DEVICE_H

#include "pki/pki.h"
#include "wire/messages/access_msg.h"

struct device {
    struct uuid cluster_id;
    struct pki_key *key; /* NULL: nobody is logged in */
    uint8_t public_key[PKI_KEY_BYTES];
    const char *asks;      /* NULL; else the key is in a browser: */
    const char *said;      /* what would be in that file; NULL: it is looked up there */
    struct key_file *file; /* from which `key` was loaded; may be NULL */
};

/* In the environment: a file with what a browser signed, renewed there while it is open: the device's public key, access_ask and
 * signature of its one session, and the same for a later end of the lease. In hex, with blanks between them. */
#define DEVICE_ASKS "RAP_DEVICE_ASKS"

/* In the environment: all that a login keeps is below this folder, and nothing of it in the home (`rap robot run`). */
#define DEVICE_HOME "RAP_HOME"

#define DEVICE_PATH_MAX 4096
/* ~/.config/rap (or below XDG_CONFIG_HOME), made if it is not there. */
int device_dir(char out[DEVICE_PATH_MAX], struct errmsg *em);
/* A program holds this lock while it changes a file in device_dir, until the descriptor is closed. Waits for the
 * person's other programs. */
int device_lock(int *ret_fd, struct errmsg *em);
/* As device_dir, but the folder is not made. */
int device_dir_name(char out[DEVICE_PATH_MAX], struct errmsg *em);
/* 0 also when there is no key: ret->key is NULL then, and without `asks` nobody is logged in. */
int device_load(const struct uuid *cluster_id, struct device *ret, struct errmsg *em);
/* Loads the key of `d`. A new login replaces this file and revokes its key, so device_sign_ask uses the key that the file then has. */
int device_load_key(struct device *d, const char *path, struct errmsg *em);
/* Whether the user has logged in at a host's node, as opposed to a context. */
bool device_has_host_login(void);
/* Whose browser it was that signed, by `asks` or `said`. -ERR_NOT_LOGGED_IN: nobody's. */
int device_lent(struct device *ret, struct errmsg *em);
/* A new key, written for good by device_keep. */
void device_make(const struct uuid *cluster_id, struct device *ret);
/* Whether there is a place for it: a one-time code is good once. */
int device_can_keep(struct errmsg *em);
int device_keep(const struct device *d, struct errmsg *em);
/* Returns 1 if there was a key. */
int device_forget(const struct uuid *cluster_id, struct errmsg *em);
void device_fini(struct device *d);

/* Signs that the key is to be bound by this code. */
void access_bind_sign(const struct access_bind *bind, const struct pki_key *key,
                      uint8_t signature[PKI_SIG_BYTES]);
/* As access_bind_sign, by the code's own key (pki/code_key.h). */
void access_code_sign(const struct access_bind *bind, const struct pki_key *code,
                      uint8_t signature[PKI_SIG_BYTES]);

/* Signs what is asked for. ask: initialised by the caller; views of rq point into it and into signature. */
void device_sign_ask(const struct device *d, const struct access_ask *what, struct buf *ask,
                     uint8_t signature[PKI_SIG_BYTES], struct access_request *rq);
/* Signs the question who somebody on this node is, and what they may use. */
void device_sign_whoami(const struct device *d, const struct uuid *node_id, struct buf *ask,
                        uint8_t signature[PKI_SIG_BYTES], struct access_request *rq);

#endif
