/* The overlay of a running node: drives fabric/mesh/mesh.h with the fabric's sessions, datagrams
 * and a timer, gives it the directory of the signed configuration, and answers the fabric's question
 * where relayed packets go. Off unless the signed configuration or `rap agent run --overlay` says
 * otherwise: then nothing of it exists, no probe is sent and none is answered. */
#ifndef RAP_NODE_MESH_DRIVER_H
#define RAP_NODE_MESH_DRIVER_H

#include "agent/agent.h"
#include "wire/mp.h"

struct mesh;
struct mesh_driver;
struct mesh_intent;

struct mesh_driver_config {
    uv_loop_t *loop;
    struct fabric *fabric;
    bool guest; /* a person's computer: goes by the nodes that take such in, where there are any */
    struct member *member; /* measured facts about peers are kept in its node.db */
    void *data;
    /* A node without a relay role goes on advertising routes to others: for a while, not for the moment
     * that a change of roles takes. Once a life of its link. */
    void (*liar)(void *data, const struct fabric_peer *who);
    /* The class of data for that node, where intents leave it bulk. NULL: it stays that. */
    enum overlay_class (*class_to)(void *data, const struct uuid *to);
};

struct mesh_driver *mesh_driver_open(const struct mesh_driver_config *config);
/* A configuration is in force; cfg may be NULL (none yet). */
void mesh_driver_directory(struct mesh_driver *md, const struct config *cfg);
/* No more of it reaches the fabric or comes from it; it is freed on a later turn. Before fabric_close.
 * NULL-safe. */
void mesh_driver_close(struct mesh_driver *md);

/* To look at. */
const struct mesh *mesh_driver_mesh(const struct mesh_driver *md);
bool mesh_driver_is_relay(const struct mesh_driver *md);

/* The links and routes of this node, for its heartbeat: at most LINKS_MAX, those to relays first, and
 * ROUTE_SAMPLES_MAX. A relay reports its ways to other relays only; there are many to others. */
void mesh_driver_report(struct mesh_driver *md, struct heartbeat *hb, struct buf *links,
                        struct buf *routes);

/* What the way to it costs, the owner's likes included. -ERR_DENIED: an intent forbids every way;
 * -ERR_UNREACHABLE: none is known now, and it is asked for. */
int mesh_driver_cost(struct mesh_driver *md, const struct uuid *dst, uint64_t *ret_us);

/* Whether an intent keeps this service, or all of its class, from passing between here and there. Whether
 * there is a way at all is not asked. */
bool mesh_driver_denies(const struct mesh_driver *md, const struct uuid *peer, const char *service);
/* The intent that denies the service, or else the peer, or else one of the paths to it. NULL: there is none. The result is valid
 * until the next configuration. */
const struct mesh_intent *mesh_driver_restriction(const struct mesh_driver *md,
                                                  const struct uuid *peer, const char *service);

/* The node whose id begins so, with 4 characters or more, among those that this one has heard of. -ERR_NOT_FOUND,
 * -ERR_AMBIGUOUS. */
int mesh_driver_find(const struct mesh_driver *md, const char *text, struct uuid *ret,
                     struct errmsg *em);
/* route.list and route.explain */
void mesh_driver_list_doc(struct mesh_driver *md, struct mp_writer *w);
void mesh_driver_explain_doc(struct mesh_driver *md, const struct uuid *dst, struct mp_writer *w);

/* What it says of this node's overlay: the node's own row, and what follows for the switches from it and
 * the cluster's. Views into the config. */
struct config_mesh {
    struct config_own_mesh own;
    bool overlay, synthetic;
    uint64_t cut_off_after_ms; /* 0: never */
};
void config_mesh(const struct config *c, struct config_mesh *ret);

#endif
