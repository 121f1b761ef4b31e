/* Which resources this node cannot serve, and when to probe them again (decision 0344). No I/O: the caller gives the time.
 *
 * A user's failed connection is only a suspicion, because the user may have caused it. It becomes a fault when a probe fails too. A
 * watched resource has its secret read regularly, and two failures in a row are a fault. */
#ifndef RAP_NODE_HEALTH_FAULT_TABLE_H
#define RAP_NODE_HEALTH_FAULT_TABLE_H

#include "agent/access/target_probe.h"
#include "wire/messages/health_msg.h"

#include <uthash.h>

#define SUSPECTED_RESOURCES_MAX 4096
#define FAULT_PROBES_MAX 32 /* at once */

struct fault_entry {
    struct uuid resource_id;
    char organization[ORGANIZATION_MAX_BYTES + 1];
    struct buf ask;         /* the encoded probe_ask; `accounts` is the role of a rejected login */
    enum probe_depth depth; /* PROBE_TO_SECRET unless a user's connection has failed later */
    uint64_t definition;    /* as in check_sample */
    bool is_watched, is_configured;
    bool has_failed;        /* the last connection or probe */
    bool has_new_rejection; /* which the next probe must receive */
    struct login_rejection rejection;
    enum probe_code code; /* PROBE_NO_FINDING: there is no fault */
    char detail[HEALTH_DETAIL_MAX + 1];
    uint64_t failed_ms, due_ms;
    void *attempt; /* the caller's; NULL: no probe is under way */
    UT_hash_handle hh;
};

/* The caller sets `cancel`, and zeroes the rest. */
struct fault_table {
    void (*cancel)(void *attempt); /* for a probe whose result no longer matters */
    struct fault_entry *entries;
    struct fault_entry *probed[FAULT_PROBES_MAX];
    size_t probed_count;
    bool has_changed; /* a fault has begun or ended; the caller resets it */
};
void fault_table_fini(struct fault_table *t);

/* For a new configuration, call the first for each resource with a credential, and then the second. */
void fault_table_watch(struct fault_table *t, const struct probe_ask *ask);
void fault_table_sweep(struct fault_table *t);

struct fault_suspicion {
    const struct probe_ask *ask;
    uint64_t definition;
    enum probe_depth depth;                  /* that a probe needs to confirm it */
    const struct login_rejection *rejection; /* may be NULL */
};
void fault_table_suspect(struct fault_table *t, const struct fault_suspicion *s, uint64_t now_ms);
/* Whether the resource has a fault or a suspicion. */
bool fault_table_has_failure(const struct fault_table *t, const struct uuid *resource_id);
/* A user's connection has worked. That says nothing about the login of another role. */
void fault_table_succeed(struct fault_table *t, const struct uuid *resource_id, struct blob role);
/* Makes the probe of a fault due. */
void fault_table_hurry(struct fault_table *t, const struct uuid *resource_id);
/* Forgets a fault that the leader has called obsolete. */
void fault_table_drop(struct fault_table *t, const struct check_sample *obsolete);

/* Returns an entry to probe now, whose `attempt` the caller must set. Otherwise returns NULL and sets *ret_due_ms, which is
 * UINT64_MAX if only another call can make a probe due. Each organization has a share of the probes. */
struct fault_entry *fault_table_begin_probe(struct fault_table *t, uint64_t now_ms,
                                            uint64_t *ret_due_ms);
/* `code` is PROBE_NO_FINDING if the probe has found no fault. May free the entry. */
void fault_table_end_probe(struct fault_table *t, struct fault_entry *e, enum probe_code code,
                           const char *detail, uint64_t now_ms);

/* Returns heartbeat.faults, which points into `raw`. If not all fit, the organizations take turns. */
struct mp_list fault_table_report(const struct fault_table *t, struct buf *raw);
/* The faults as a sequence of saved_fault. Restoring skips what it cannot decode. */
void fault_table_save(const struct fault_table *t, struct buf *out);
void fault_table_restore(struct fault_table *t, struct blob saved, uint64_t now_ms);

#endif
