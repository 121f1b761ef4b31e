/* What differs between the node of a host (host.c) and the background node of a client device (computer.c). The files that both run
 * reach a host's code only through this table, so the client links none of it. */
#ifndef RAP_NODE_KIND_H
#define RAP_NODE_KIND_H

#include "admin/server/admin.h"
#include "agent/access/access.h"
#include "authority/authority.h"
#include "authority/recovery/heal.h"
#include "node/overlay/mesh_driver.h"
#include "node/part.h"

/* The functions of authority/authority.h, for a node whose `authority` is set. */
struct node_authority_calls {
    void (*state)(const struct authority *a, struct authority_state *ret);
    void (*report_soon)(struct authority *a);
    void (*access)(struct authority *a, const struct uuid *from, struct blob request,
                   access_answered cb, void *data);
    int (*find_node)(struct authority *a, const char *text, struct uuid *ret, struct errmsg *em);
};

struct node_kind {
    /* Ends with NULL. Parts open and report in this order, and close in the reverse one. */
    const struct part *const *parts;
    bool is_client;
    /* Completes an API call, as admin_answer does. */
    void (*answer)(struct admin_call *c, int rc, struct blob doc);
    /* Sets the members that differ between the kinds. */
    void (*configure_access)(struct node *n, struct access_config *config);

    /* The remaining members are NULL on a client device. */
    const struct node_authority_calls *authority;
    /* For fabric_config, agent_config and mesh_driver_config. data: the node. */
    void (*refused)(void *data, const struct fabric_refusal *refusal);
    bool (*lists)(void *data, const struct pki_identity *who);
    void (*forgery_seen)(void *data, struct blob report);
    void (*capabilities)(const char *data_dir, struct buf *raw, uint32_t *count);
    void (*drop_faults)(void *data, const struct mp_list *obsolete);
    void (*authority_installed)(void *data);
    enum overlay_class (*class_to)(void *data, const struct uuid *to);
    /* n->chain has changed. */
    void (*chain_renewed)(struct node *n);
    /* Why the Raft log is damaged, while n->heal is set. */
    const char *(*log_damage)(const struct heal *h);
    /* Frees what the fabric could use until it was closed. */
    void (*release)(struct node *n);
};

#endif
