/* Faults that people inject into this node (docs/operate/fault-injection.md). The leader says when one begins; from then on it is this
 * node's alone, and ends when its time is over, whoever is in reach then. Only authorities are heard (service "fault"), and only
 * while the signed configuration says that the owner allows faults: when it says so no more, all of them end. */
#ifndef RAP_NODE_FAULTS_H
#define RAP_NODE_FAULTS_H

#include "base/list.h"
#include "wire/messages/fault_msg.h"

struct node;

#define FAULTS_ENDED_MAX (8 * FAULTS_MAX)

struct faults {
    struct link list; /* of struct node_fault */
    bool allowed;
    /* A ring of the faults that have ended or were cleared. A FAULT_BEGIN can arrive after its FAULT_END. */
    struct uuid ended[FAULTS_ENDED_MAX];
    size_t ended_count;
};

/* Whoever starts this process again when it ends says so with RAP_SUPERVISED=1. Without it nothing is injected that ends the
 * process. */
#define FAULTS_SUPERVISED "RAP_SUPERVISED"

/* What an authority asks for: service "fault", or this node's own authority. */
int faults_handle(struct node *n, const struct fault_ask *ask, struct errmsg *em);

/* --- fault_host.c: faults of the process itself --- */
/* Before anything is opened: a node that was killed by a fault stays away for as long as that lasts. */
void fault_stay_away(const char *data_dir);
/* For so long this thread, on which all is decided, does nothing. A signal ends it. */
void fault_pause(uint64_t ms);
/* A fault that ends when the process does goes on in the next one: what is kept in data_dir. An empty list removes the file. */
void fault_keep(const char *data_dir, struct blob list, uint32_t count);
/* The list, or an empty one. raw: initialised by the caller. */
struct mp_list fault_kept_read(const char *data_dir, struct buf *raw);

#endif
