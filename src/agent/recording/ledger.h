/* What each user and each organization holds of one limit on recordings, and how much each may still add (base/share.h).
 *
 * An organization has a share of the limit. A user has a share of the limit, and also of each organization's share. A recording counts
 * for the organization of its resource. The ledger is only in memory, and one thread uses it. All zeros is an empty ledger. */
#ifndef RAP_AGENT_RECORDING_LEDGER_H
#define RAP_AGENT_RECORDING_LEDGER_H

#include "agent/recording/store.h"

struct recording_owner {
    char login[NAME_MAX_BYTES + 9];                /* of a user, a guest or a host */
    char organization[ORGANIZATION_MAX_BYTES + 1]; /* "": the resource belongs to none */
};
struct recording_owner recording_owner_of(const char *login, const char *organization);

struct ledger {
    uint64_t limit;
    uint64_t gap;  /* the enum recording_gap that the limit causes */
    uint64_t used; /* including what has no owner */

    struct ledger_account *accounts;
    struct ledger_entry *entries;
    uint64_t foreign;   /* the size of files that are not recordings */
    uint64_t listing;   /* the number of the latest one */
    uint64_t unchecked; /* entries that await ledger_find_owners */
    uint64_t refusal;   /* for all owners */
};
/* Frees the ledger, which is then empty and has no limit. */
void ledger_clear(struct ledger *l);

/* --- recordings --- */

/* Adds the recording, or changes its size. With `owner` NULL, the recording keeps its owner, or has none. */
void ledger_put(struct ledger *l, const struct uuid *id, const struct recording_owner *owner,
                uint64_t size);
/* These two do nothing unless the ledger has the recording. */
void ledger_resize(struct ledger *l, const struct uuid *id, uint64_t size);
void ledger_remove(struct ledger *l, const struct uuid *id);
/* NULL if the recording or its owner is unknown. Valid until the ledger changes. */
const struct recording_owner *ledger_owner(const struct ledger *l, const struct uuid *id);
/* For a ledger that counts something else than the sizes of recordings. */
void ledger_add(struct ledger *l, const struct recording_owner *owner, uint64_t amount);

/* Call before and after recordings_list. The list replaces all recordings that did not change between the two calls. */
void ledger_begin_listing(struct ledger *l);
void ledger_end_listing(struct ledger *l, const struct stored_recording *list, size_t count,
                        uint64_t used_bytes);
/* Asks for the owners of at most `max` recordings that a listing has added. `find` returns 0, -ERR_NOT_FOUND, or another error to be
 * asked again later. */
void ledger_find_owners(struct ledger *l, unsigned max,
                        int (*find)(void *data, const struct uuid *id, struct recording_owner *ret),
                        void *data);

/* --- shares --- */

struct ledger_room {
    uint64_t amount; /* that the owner may add */
    uint64_t gap;    /* beyond that: ledger.gap with an enum recording_party */
};
/* If the whole limit is used, no party is to blame, and the room is unlimited. The caller checks the limit itself. */
struct ledger_room ledger_room(const struct ledger *l, const struct recording_owner *owner);
/* Returns 0 if the owner may add this much, and otherwise the gap. */
uint64_t ledger_check(const struct ledger *l, const struct recording_owner *owner, uint64_t amount);

struct ledger_share {
    const struct recording_owner *owner; /* without a login: the whole organization */
    uint64_t held, size;
};
/* Lists every share of which something is held. A user can have several. */
void ledger_each_share(const struct ledger *l, void (*cb)(void *data, const struct ledger_share *s),
                       void *data);

/* --- uploads that an authority refuses --- */

void ledger_forget_refusals(struct ledger *l);
/* The refusal of this recording applies to the party in `gap`, or to all if it has none. */
void ledger_refuse(struct ledger *l, const struct uuid *id, uint64_t gap);
/* Returns 0 or the gap. The limit of sessions does not affect a recording that has begun. */
uint64_t ledger_refusal(const struct ledger *l, const struct recording_owner *owner,
                        bool has_begun);

#endif
