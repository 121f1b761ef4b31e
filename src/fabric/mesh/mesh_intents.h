/* What the owner wants of ways from this node: the intents of the signed configuration, and what they say of one way
 * to one destination. Pure.
 *
 *     deny     a way that matches is not taken; if every way matches, the destination is out of reach
 *     require  only ways that match are taken
 *     avoid    a way that matches counts as MESH_INTENT_COST_US longer
 *     prefer   every way that does not match counts as that much longer
 *
 * An intent about a service says nothing of ways: streams of that service are neither opened nor accepted.
 *
 * There is the direct way, and one way for each relay that may come first: what lies behind that relay is the relays'
 * business. Several intents on one destination all hold; costs add up. The set of usable ways only shrinks and
 * distances are told to others as they are, so nothing here can close a loop (route.h).
 *
 * Authorities and relays are reached as they can be, whatever an intent says: a node that its owner cut off from the
 * authority by mistake would never hear of the mistake's correction.
 *
 * Every relayed path ends with a direct hop. A relay therefore forwards over its link to the destination whatever an
 * intent's `via` says. */
#ifndef RAP_FABRIC_MESH_INTENTS_H
#define RAP_FABRIC_MESH_INTENTS_H

#include "base/err.h"
#include "base/id.h"
#include "fabric/relay/overlay.h"
#include "wire/limits.h"

#define MESH_INTENT_COST_US 100000
/* A relayed path that does not begin at a preferred entry node counts as this much longer. An intent outweighs that. */
#define MESH_ENTRY_COST_US (MESH_INTENT_COST_US / 2)
#define MESH_PREFERRED_MAX 2
#define MESH_INTENT_NAME_MAX 64

enum mesh_intent_kind {
    MESH_INTENT_PREFER,
    MESH_INTENT_AVOID,
    MESH_INTENT_REQUIRE,
    MESH_INTENT_DENY
};
enum mesh_intent_via { MESH_VIA_ANY, MESH_VIA_DIRECT, MESH_VIA_NODE, MESH_VIA_REGION };

struct mesh_intent {
    struct uuid id;
    char name[MESH_INTENT_NAME_MAX];
    /* The owner. An older cluster sets neither. */
    char organization[ORGANIZATION_MAX_BYTES + 1];
    bool of_cluster;
    enum mesh_intent_kind kind;
    bool any_source, any_destination;
    struct uuid *destination; /* rising */
    size_t count;
    enum mesh_intent_via via;
    struct uuid via_node;
    uint32_t via_region;      /* not 0 */
    char service[33];         /* about streams of this class of services only; "": about ways */
    bool classed;             /* traffic there is of `class` */
    enum overlay_class class; /* not control */
};

struct mesh_intents {
    struct mesh_intent *intent;
    size_t count, cap;
    struct uuid *authority; /* whom no intent is about */
    size_t authorities;
    struct uuid
        preferred[MESH_PREFERRED_MAX]; /* the entry nodes of a client device's organization */
    size_t preferred_count;
};

/* A way to dst, by its next hop. */
struct mesh_way {
    struct uuid dst, next;
    bool dst_relays;          /* dst is a relay */
    uint32_t next_region;     /* of a relay; 0: not known */
    const struct uuid *relay; /* this node's id if it is a relay, else NULL */
    bool forwards; /* the path is for the routing table, and not for a session of this node */
};
struct mesh_verdict {
    bool refused;
    bool absolute; /* ... and so is every other way there */
    uint32_t cost_us;
    const struct mesh_intent *intent; /* the first that matters, or the absolute one; NULL: none */
};

/* Takes over the intent's destinations, and sorts them. */
void mesh_intents_add(struct mesh_intents *p, const struct mesh_intent *intent);
void mesh_intents_add_authority(struct mesh_intents *p, const struct uuid *id);
/* Whether this node is reached whatever intents say: an authority, or one that relays. */
bool mesh_intents_spare(const struct mesh_intents *p, const struct uuid *id, bool relays);
void mesh_intents_fini(struct mesh_intents *p);
/* p may be NULL: nothing is wanted. */
struct mesh_verdict mesh_intents_judge(const struct mesh_intents *p, const struct mesh_way *way);

/* What is known of the ways to a destination once one is taken. */
struct mesh_choice {
    bool taken, taken_direct;
    struct mesh_verdict direct;         /* of the direct way, whether there is one or not */
    bool nearer;                        /* a way that was not taken is the shorter one */
    const struct mesh_intent *of_other; /* what was said of the nearest way that was not taken */
    const struct mesh_intent *refusal;  /* the first intent that refused a way that exists */
};
/* The intent that made the choice what it is; NULL: none did. */
const struct mesh_intent *mesh_intents_decided(const struct mesh_choice *c);

/* The intent that keeps a service from passing between us and dst, whatever way there is: one that denies its
 * class (synthetic denies synthetic.echo). NULL: none. */
const struct mesh_intent *mesh_intents_deny_service(const struct mesh_intents *p,
                                                    const struct uuid *dst, bool dst_relays,
                                                    struct blob service);
/* The class of streams' packets to dst: that of the first intent that names one, else bulk. */
enum overlay_class mesh_intents_class(const struct mesh_intents *p, const struct uuid *dst,
                                      bool dst_relays);

#endif
