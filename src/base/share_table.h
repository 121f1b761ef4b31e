/* Counts what each party holds of one limit, and refuses a party that has its share (share_size in base/share.h). A party is a user
 * within an organization, or a source address within a network. A table belongs to one thread. */
#ifndef RAP_BASE_SHARE_TABLE_H
#define RAP_BASE_SHARE_TABLE_H

#include "base/base.h"
#include "base/err.h"

struct addr;

#define SHARE_NAME_MAX_BYTES 71

/* Heartbeats carry these numbers. */
enum share_kind { SHARE_USER = 1, SHARE_ORGANIZATION = 2, SHARE_ADDRESS = 3, SHARE_NETWORK = 4 };

struct share_party {
    enum share_kind kind;
    char group[SHARE_NAME_MAX_BYTES + 1]; /* "": the party has only its own share */
    char name[SHARE_NAME_MAX_BYTES + 1];
};

/* An empty organization is the cluster itself, whose users together may take the whole limit. A user has a share of each
 * organization's share, and one share of the limit for all of them. */
struct share_party share_party_of_user(const char *organization, struct blob login);
/* An IPv4 address within its /24, or an IPv6 /64 within its /48. */
struct share_party share_party_of_address(const struct addr *from);

/* The owner sets the first three members, and zeroes the others. A table without holds has no memory to free. */
struct share_table {
    const char *what; /* for refusals, as in "open terminals on this authority" */
    uint64_t limit;
    uint64_t party_max; /* a fixed limit for one user or address; 0: none */
    uint64_t used, refused;
    struct share_holder *holders;
};

/* One unit of a limit. It starts zeroed. */
struct share_hold {
    struct share_holder *holder; /* NULL: nothing is held */
};

/* Gives `hold` a unit for the party, in place of any unit that it has. -ERR_BUSY leaves the hold as it was. The message names no
 * other party. */
int share_take(struct share_table *t, const struct share_party *party, struct share_hold *hold,
               struct errmsg *em);
/* As share_take, but counts a unit that is in use already, even beyond the share. */
void share_count(struct share_table *t, const struct share_party *party, struct share_hold *hold);
/* Does nothing if nothing is held. */
void share_release(struct share_hold *hold);

struct share_status {
    uint64_t limit, used, refused;
    /* The party that is closest to its share, if share_is_nearly_used applies to it. Otherwise `held` is 0. */
    uint64_t kind; /* enum share_kind */
    uint64_t held, share;
    char name[SHARE_NAME_MAX_BYTES + 1];
};
void share_table_status(const struct share_table *t, struct share_status *ret);

#endif
