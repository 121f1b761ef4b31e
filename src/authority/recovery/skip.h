/* The way back from an entry that no authority can apply (decision 0046): the owner takes it out of the log, on every
 * authority, each of them stopped. In its place comes a command that says so. It has the same bytes everywhere, for
 * nothing in it depends on the host or the time, so the replicas go on alike; one that still has the entry stops there. */
#ifndef RAP_AUTHORITY_SKIP_H
#define RAP_AUTHORITY_SKIP_H

#include "wire/mp.h"
#include "wire/messages/recovery_msg.h"

struct skip_plan {
    struct uuid cluster_id;
    uint64_t index;
    struct buf statement; /* entry_skip: what the owner signs */
};

/* Looks at <dir>/raft.db; w gets the document that is shown: kind "skip", cluster_id, index, term, commands (the names
 * of what is in it) and statement, in hex. -ERR_NOT_FOUND: the log has no such entry; -ERR_CONFLICT: the state there holds
 * it already, or it is none of commands; -ERR_EXISTS: it was taken out before. */
int skip_plan_open(const char *dir, const struct uuid *cluster_id, uint64_t index,
                   struct skip_plan *ret, struct mp_writer *w, struct errmsg *em);
void skip_plan_fini(struct skip_plan *p);
/* signature: the owner's, of the statement. */
int skip_plan_apply(const struct skip_plan *p, const char *dir, struct blob signature,
                    struct errmsg *em);

#endif
