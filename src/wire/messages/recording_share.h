/* A share of a limit on session recordings that is nearly used. Nodes report these in their heartbeats. */
#ifndef RAP_WIRE_RECORDING_SHARE_H
#define RAP_WIRE_RECORDING_SHARE_H

#include "wire/limits.h"
#include "wire/msg.h"

#define RECORDING_SHARES_MAX 16 /* of one node */
#define RECORDING_SHARES_MAX_BYTES 4096

/* The numbers are on the wire. */
enum recording_pool {
    RECORDING_POOL_STORAGE = 0, /* the bytes that an authority stores */
    RECORDING_POOL_SPOOL =
        1, /* the bytes that a serving node keeps until their recording is finished */
    RECORDING_POOL_SESSIONS = 2, /* the recorded sessions of the cluster */
};
#define RECORDING_POOLS 3

#define RECORDING_SHARE_FIELDS(X, T)                                                   \
    X(T, 1, U64, pool, 0, 0)                        /* enum recording_pool */          \
    X(T, 2, STR, name, NAME_MAX_BYTES + 8, MSG_REQUIRED) /* a login or an organization */ \
    X(T, 3, FLAG, of_organization, 0, 0)                                               \
    X(T, 4, U64, held, 0, 0)                                                           \
    X(T, 5, U64, size, 0, 0)                                                           \
    X(T, 6, FLAG, by_disk, 0, 0) /* the free disk space is less than the limit allows */
MSG_DECLARE(recording_share, RECORDING_SHARE_FIELDS)

/* The used part of the share. It exceeds 1 if the share has shrunk. */
double recording_share_ratio(const struct recording_share *s);
/* Whether the next upload may not fit. */
bool recording_share_is_full(const struct recording_share *s);

struct recording_share_texts {
    char title[192]; /* without a final period */
    char amount[96]; /* such as "12 of 14 MiB" */
    const char *remedy, *command;
};
/* s->pool is an enum recording_pool. */
struct recording_share_texts recording_share_describe(const struct recording_share *s);

#endif
