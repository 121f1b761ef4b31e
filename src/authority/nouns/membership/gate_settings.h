/* The cluster's settings for the UDP gate (decision 0280).
 *
 *     no key --gate_step--> key --`rotate`--> two keys accepted --all confirm, or `on`--> one key accepted
 *
 * Enforcement is a separate switch. In a cluster that is older than the gate, the switch is unset until an administrator sets it or
 * the key is everywhere. */
#ifndef RAP_AUTHORITY_NOUN_GATE_SETTINGS_H
#define RAP_AUTHORITY_NOUN_GATE_SETTINGS_H

#include "authority/state/fsm_impl.h"
#include "pki/gate_key.h"

struct gate_settings {
    struct gate_key key, previous;
    char key_id[GATE_KEY_ID_MAX + 1];
    int64_t key_at_ms;
    bool rotating, enforced;
    bool turns_on; /* The switch is unset, so the gate turns on once the key is everywhere. */
};

/* Below LEVEL_GATE, and after an error, nothing in `ret` is set. */
int gate_settings_get(struct db *db, unsigned level, struct gate_settings *ret);
/* Only the current key, for callers that run often. */
struct gate_key gate_current_key(struct db *db);
/* Whether there is a key, and every node, client device and usable join token has it. */
bool gate_key_is_everywhere(struct db *db, const struct gate_settings *s, int64_t now_ms);
/* Whether a gate_step without a key and a node would change something. */
bool gate_step_is_due(struct db *db, const struct gate_settings *s, int64_t now_ms);
/* Whether the node is enrolled, and its record differs from `has_key`. */
bool gate_confirmation_differs(struct db *db, const struct gate_settings *s,
                               const struct uuid *node_id, bool has_key);
/* Adds the gate's fields to the cluster's document. They contain no key. */
void gate_settings_put(struct fsm *f, int64_t now_ms, struct mp_writer *w, struct mp_doc *d);
/* After a restore, nodes may have a later key than the backup says, so each must confirm again. */
int fsm_gate_restored(struct fsm_ctx *x);
struct prepare;
/* Checks the field gate of a `struct cluster_update` on the leader, and creates the key of a rotation. */
int gate_prepare_update(struct prepare *p, void *update);
/* Applies the fields gate, force and gate_key. */
int fsm_gate_update(struct fsm_ctx *x, const struct cluster_update *b);

#endif
