/* A small cluster in which grants overlap, random commands for it, and the facts that the model reads from its rows. */
#ifndef TESTS_LIB_ACCESS_WORLD_H
#define TESTS_LIB_ACCESS_WORLD_H

#include "authority/nouns/access/grants/candidates.h"
#include "lib/access_cases.h"
#include "lib/fsm_people.h"
#include "lib/fsm_signed.h"

enum {
    WORLD_USERS = 4,
    WORLD_SUBJECTS = 9,
    WORLD_RESOURCES = 9,
    WORLD_DEVICES = 12,
    WORLD_NODES = 3
};
#define WORLD_LEASES_MAX (WORLD_DEVICES * WORLD_RESOURCES)
enum world_node { NODE_AUTHORITY, NODE_GATEWAY, NODE_HOST };
/* Ends with NULL. No label contains another. */
extern const char *const world_labels[];
enum { WORLD_RULES = 3 };
extern const char *const world_rules[WORLD_RULES];

/* --- the facts --- */

struct world_subject {
    enum subject_kind kind;
    const char *id, *name;
    const char *shares; /* the ids of its teams, its group and the subnets that it routes */
    struct access_subject terms;
};

struct world_resource {
    const char *name, *full_name, *labels, *node_id, *target;
    struct access_resource terms;
};

struct world_grant {
    const char *name, *resource_id, *organization, *pattern, *selector, *parent_id;
    struct access_grant terms;
};

struct world_device {
    const char *name;
    size_t subject;
    enum world_node entry;
    struct access_device terms;
    struct admin signer;
};

/* What the approver of a lease saw. */
struct approved_terms {
    char accounts[SSH_LOGINS_MAX_BYTES + 1], access_rules[64];
    enum access_record record;
    unsigned clipboard_shut;
};

struct world_lease {
    const char *id, *grant_id;
    const struct world_device *device;
    size_t resource;
    bool pending;
    int64_t expires_at_ms;
    int64_t approved_until_ms; /* 0: it has no approval */
    struct approved_terms approved;
    bool has_full_lifetime; /* its lifetime, and not a grant, set its end */
};

struct world_facts {
    struct world_subject subjects[WORLD_SUBJECTS]; /* the users come first */
    struct world_resource resources[WORLD_RESOURCES];
    struct world_grant grants[MODEL_GRANTS_MAX];
    struct world_lease leases[WORLD_LEASES_MAX];
    size_t grant_count, lease_count;
    char texts[1 << 16];
    size_t texts_len;
};

/* Scans all grants for those that the subject has for the resource. The question is about an unlimited device. */
void world_case(const struct world_facts *f, size_t subject, size_t resource, int64_t now_ms,
                struct drawn_case *ret);
/* NULL if there is none. */
const struct world_lease *world_find_lease(const struct world_facts *f, const char *id);
const struct world_grant *world_find_grant(const struct world_facts *f, const char *id);

/* --- the commands --- */

/* A step gives its objects the same ids, whichever earlier steps are left out. */
struct world_step {
    unsigned number;
    int64_t at_ms;
    int device; /* that signs it, or -1 for the local socket */
    /* An API method, or "lease" (for the resource `id`), "expire" (the leader's command), "raise" (to the level `id`) or "wait". */
    const char *method;
    char id[64], json[1024];
};

/* The body of the vpn.set that lets the subnet "office" have IPv6 rules, from level 31. */
#define WORLD_IPV6_PREFIX "{\"network6\":\"fd00:1::/64\"}"

struct access_world {
    struct fsm_signed *cluster;
    struct fsm_world *w;
    struct fsm_world replica; /* if its fsm is not NULL, it gets every command too */
    struct uuid nodes[WORLD_NODES];
    struct world_device devices[WORLD_DEVICES];
    struct world_facts *before, *facts; /* around the last step */
    struct buf plan;                    /* the preview of the last policy */
    struct buf failure;                 /* the first one */
    const char *failed_check;
};

struct access_world *world_new(unsigned level);
void world_free(struct access_world *world);
/* Returns the result of the command. A refusal is no failure. */
int world_apply(struct access_world *world, const struct world_step *step);
/* The result of a request for a lease, with its document in world->w->doc. Changes nothing. */
int world_try_lease(struct access_world *world, const struct world_device *device, size_t resource);
/* Starts the replica from a snapshot. */
void world_restore_replica(struct access_world *world);

/* access_steps.c: chooses the step with ret->number. Most steps concern the first user and the resource `focus`. */
void world_draw_step(struct access_world *world, struct prng *rng, size_t focus,
                     struct world_step *ret);

/* --- the checks --- */

/* Records the first failure, with the case unless `c` is NULL. */
#define WORLD_EXPECT(world, c, condition, ...) \
    ((condition) ? (void)0 : world_fail(world, c, #condition, __VA_ARGS__))
void world_fail(struct access_world *world, const struct drawn_case *c, const char *check,
                const char *fmt, ...) PRINTF_LIKE(4, 5);

/* access_leases.c: updates what the facts know about each lease's past. Call it after every step. */
void world_follow_leases(struct access_world *world);
void world_check_leases(struct access_world *world, const struct world_step *step);
/* Finds a node whose configuration a command has changed without marking the node. */
void world_check_signed_tree(struct access_world *world);
void world_check_lease_issue(struct access_world *world, const struct world_device *device,
                             size_t resource);

/* access_readers.c: checks each list with a probability of 1 in one_in. */
void world_check_readers(struct access_world *world, struct prng *rng, uint64_t one_in);
/* Call it after a policy was applied. */
void world_check_plan(struct access_world *world);

#endif
