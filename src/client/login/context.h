/* Clusters that this person administers from here: where their API is, the root they trust, and the key of this device.
 * A file for all, ~/.config/rap/contexts.json, and a key for each beside it, readable by the person alone. */
#ifndef RAP_ADMIN_USE_CONTEXT_H
#define RAP_ADMIN_USE_CONTEXT_H

#include "base/net/addr.h"
#include "pki/pki.h"
#include "wire/mp.h"

#define CONTEXTS_MAX 64
#define CONTEXT_LOCAL "local" /* no context: the node of this host */
#define CONTEXT_ROBOT "robot" /* of a job, for as long as it runs */
#define CONTEXT_HOST "node.rap" /* fabric/https/https.h: who asks for it is shown the cluster's own certificate */

struct context {
    char name[NAME_MAX_BYTES + 1];
    /* Of the API: "HOST:PORT,...", as the user gave them. api_addresses.h has the learned ones. */
    char address[HOSTPORT_MAX + 1];
    struct uuid cluster_id;
    char cluster_name[NAME_MAX_BYTES + 1];
    char login[NAME_MAX_BYTES + 1];
    uint8_t root[CERT_DER_MAX];
    size_t root_len;
    /* Who proved to be an authority, the last one first: behind one address several may take turns. */
    struct context_server {
        uint8_t key[PKI_HASH_BYTES]; /* its fingerprint */
        int64_t until_ms;            /* its certificate ends then; 0: nobody stands here */
    } servers[AUTHORITIES_MAX];
};

/* {"current": name, "contexts": [...]}: as the file has it, keys as in the struct. Empty when there is none. */
int context_all(struct buf *ret_doc, struct errmsg *em);
/* name NULL: the one in use. -ERR_NOT_FOUND: there is none (of that name). */
int context_find(const char *name, struct context *ret, struct errmsg *em);
struct context_names {
    char current[NAME_MAX_BYTES + 1]; /* "": none */
    char of[CONTEXTS_MAX][NAME_MAX_BYTES + 1];
    size_t count;
};
void context_names(struct context_names *ret);
/* Finds a context of this cluster. */
int context_of(const struct uuid *cluster_id, struct context *ret, struct errmsg *em);
int context_key(const struct context *x, struct pki_key **ret, struct errmsg *em);
struct device;
/* As context_key, with device_load_key. */
int context_device(const struct context *x, struct device *ret, struct errmsg *em);
/* What a context of this cluster may be called: name, or name-2, -3 ... when that is another cluster's. */
int context_free_name(const char *name, const struct uuid *cluster_id, char ret[NAME_MAX_BYTES + 1],
                      struct errmsg *em);
/* With its key, and it is in use from now on. It takes the place of the one of that name; when that is another cluster's by
 * now, or another person's, x has another name afterwards. An overwritten key is returned, and the caller frees it even
 * after a failure. */
int context_keep(struct context *x, const struct pki_key *key, struct pki_key **ret_old,
                 struct errmsg *em);
/* As context_keep, but the current context does not change. */
int context_add(struct context *x, const struct pki_key *key, struct errmsg *em);
/* False: it is known already. */
bool context_add_server(struct context *x, const uint8_t key[PKI_HASH_BYTES], int64_t until_ms);
/* Keeps what x has learned of its cluster, which spares a question the next time. Where it cannot be written, the
 * question is asked again. */
void context_learned(const struct context *x);
/* CONTEXT_LOCAL: none is in use. */
int context_use(const char *name, struct errmsg *em);
int context_remove(const char *name, struct errmsg *em);

#endif
