/* Edits the text of a kubeconfig file, so that its comments, order and style stay as they are. No I/O. */
#ifndef RAP_ADMIN_CLI_KUBECONFIG_H
#define RAP_ADMIN_CLI_KUBECONFIG_H

#include "admin/cli/cli_yaml_doc.h"

#define KUBECONFIG_MAX_BYTES (8u << 20)

/* A cluster, a user and a context with one name. No text may need quotes or escapes. */
struct kube_target {
    const char *name;
    const char *server;
    const char *proxy_url; /* NULL: none */
};

enum kube_section { KUBE_CLUSTERS, KUBE_USERS, KUBE_CONTEXTS, KUBE_SECTION_COUNT };

enum kube_entry_state {
    KUBE_ENTRY_MISSING,
    KUBE_ENTRY_CURRENT,  /* it may have further settings, such as a namespace */
    KUBE_ENTRY_OUTDATED, /* it is for this target, but has another port or proxy */
    KUBE_ENTRY_FOREIGN,  /* it has the target's name, but points to another server */
};

struct kubeconfig {
    struct yaml_file file;
    bool uses_crlf, changed;
};

/* The functions that can fail return -ERR_INVALID, with the message in the `em` of kubeconfig_parse. After a failure, the caller may
 * only call kubeconfig_fini. */

/* An empty text is an empty configuration. `name` and `em` must stay valid. */
int kubeconfig_parse(const char *name, struct blob text, struct kubeconfig *ret, struct errmsg *em);
void kubeconfig_fini(struct kubeconfig *k);

enum kube_entry_state kubeconfig_check(const struct kubeconfig *k, enum kube_section section,
                                       const struct kube_target *target);
/* Adds the target's entry, or replaces an entry of its name that is not current. */
int kubeconfig_set(struct kubeconfig *k, enum kube_section section,
                   const struct kube_target *target);
/* Whether the file neither defines nor selects a context. */
bool kubeconfig_lacks_contexts(const struct kubeconfig *k);
int kubeconfig_select(struct kubeconfig *k, const char *context);
/* Appends the text in UTF-8, with the line ends of the original. */
void kubeconfig_put(const struct kubeconfig *k, struct buf *out);

/* Appends a new file for these targets. A single target is its current context. */
void kubeconfig_put_new(const struct kube_target *targets, size_t count, bool json,
                        struct buf *out);

#endif
