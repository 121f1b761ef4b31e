/* A node's certificates from ACME, with their keys. Each name has one file in DATA-DIR/https, and a change takes effect only once it is
 * on the disk. The daemon never parses a certificate. */
#ifndef RAP_NODE_ACME_CERTIFICATE_STORE_H
#define RAP_NODE_ACME_CERTIFICATE_STORE_H

#include "wire/acme_msg.h"

#include <uthash.h>

struct stored_certificate {
    char name[ACME_NAME_MAX + 1];
    struct acme_file file; /* views into `bytes`; all zero if there is no file */
    struct buf bytes;
    bool is_unreadable; /* the file is damaged, inaccessible or of another format */
    bool is_wanted;     /* set by the caller: the node needs a certificate for this name */
    bool is_served;     /* set by the caller: it was sent to the HTTPS process */
    bool has_changed;   /* a new chain was stored; the caller clears this */
    UT_hash_handle hh;
};
struct certificate_store {
    char *folder;
    struct stored_certificate *all;
};

/* Never returns NULL. The result is valid until certificate_store_prune. A damaged file counts as missing. */
struct stored_certificate *certificate_store_get(struct certificate_store *s, const char *name);
/* `file` may point into c->file. */
int certificate_store_put(struct certificate_store *s, struct stored_certificate *c,
                          const struct acme_file *file, struct errmsg *em);
/* Forgets the names that are neither wanted nor served, and deletes their files if the certificate has expired. */
void certificate_store_prune(struct certificate_store *s, int64_t now_ms);
void certificate_store_fini(struct certificate_store *s);

/* The time of the renewal: a fixed point within the CA's window, or the default if until_ms is 0. */
int64_t certificate_renewal_ms(const struct acme_file *file, int64_t from_ms, int64_t until_ms);

#endif
