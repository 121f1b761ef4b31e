/* Which program a node runs, as facts in one small file, `update/slots`, which is replaced whole. The launcher writes it while no node
 * runs, and the node while it runs: nobody else ever does.
 *
 *     state of the node      the fact on its disk            after a cut
 *     idle, running          `good` is what is wanted        the same
 *     downloading            update/files/HASH.part          goes on where it was
 *     verifying              HASH.part is whole              once more
 *     ready                  HASH is there, no `trial`       asks the authorities again
 *     starting               `trial` is written              `good` runs, and asks whether to go on
 *     health_checking        it runs, and `trial` stands     likewise
 *     promoting              `good` takes the place of       one of the two, and both are whole
 *                            `trial` in one write
 *     running, not settled   `proving`, and `before`         `good`, which goes back to `before` after too many crashes
 *     rolled_back            its hash is in `bad`            runs `good`
 *
 * Without `good` that is the program of the package, which is never replaced: it is the launcher, and the last resort. Where it is the
 * newer one, it is run anyway. */
#ifndef RAP_AGENT_UPDATE_SLOTS_H
#define RAP_AGENT_UPDATE_SLOTS_H

#include "package/build.h"
#include "base/id.h"
#include "pki/pki.h"
#include "wire/limits.h"

#define SLOTS_CRASHES 3 /* starts of a trial, and then again until it is settled */
#define SLOTS_CUTS 10   /* and those after another boot: a power cut says nothing about a program */
#define SLOTS_BAD_MAX 8
#define SLOTS_WHY_MAX 120

struct slot {
    bool is; /* else there is none */
    bool
        packaged; /* the program of the package was wanted, and has a hash that slots_packaged makes up */
    uint8_t sha256[PKI_HASH_BYTES];
    uint64_t number;
    char system[BUILD_SYSTEM_MAX + 1];
    char name[NAME_MAX_BYTES + 1]; /* the release's version; an older launcher drops it */
    uint64_t floor;                /* once it is settled, nothing older is run any more */
};

struct slots {
    struct slot good, trial;
    bool waits;         /* the trial was cut: it goes on when an authority still wants it */
    bool proving;       /* `good` is new, and whoever crashes too often goes back to: */
    struct slot before; /* none: the program of the package */
    unsigned crashes_left, cuts_left;
    char boot[40];          /* id of the boot in which one of them was last started */
    uint32_t window_ms;     /* it is well by then, or it goes */
    bool reached;           /* an authority was, before */
    bool settled;           /* everybody has `good`: what it keeps may change its form */
    uint64_t floor;         /* no release older than that is tried */
    uint64_t keys_seq;      /* of the newest list of release keys that was seen */
    struct uuid rollout_id; /* in which those did not do; a launcher of before drops it */
    size_t bad_count;
    struct slot_bad {
        uint8_t sha256[PKI_HASH_BYTES];
        char why[SLOTS_WHY_MAX + 1];
    } bad[SLOTS_BAD_MAX];
};

/* --- on disk: dir is the data directory's `update` --- */
/* A missing or damaged file reads as all zero, which means the package's program. */
void slots_read(const char *dir, struct slots *ret);
/* On a full disk the room that slots_reserve kept is used. Without that room, the file is overwritten in place. */
int slots_write(const char *dir, const struct slots *s, struct errmsg *em);
/* Keeps room on the disk, so that a node can still go back when a bad release has filled the disk. */
int slots_reserve(const char *dir, struct errmsg *em);
void slots_release(const char *dir);
/* The node calls slots_beat every few seconds to show that it does not hang. slots_beat_ns is the time of the last
 * beat; 0: none. */
void slots_beat(const char *dir);
int64_t slots_beat_ns(const char *dir);
#define SLOTS_BEAT_MS 3000
/* The path of the program with this hash. The caller frees it. */
char *slots_file(const char *dir, const uint8_t sha256[PKI_HASH_BYTES]);

/* --- decisions, without a disk --- */
enum slots_run { RUN_PACKAGED, RUN_GOOD, RUN_TRIAL };
/* Decides which program starts next. The caller writes the changed slots before that start, so that a program which
 * brings down the host is counted, too. ended: how the previous program ended; "" when that is not known. */
enum slots_run slots_next(struct slots *s, const struct build *own, const char *boot,
                          const char *ended);
/* Whether the program is on trial or new, so that a launcher has to watch it. */
bool slots_watched(const struct slots *s);
/* The program on trial has failed, or the new program after its trial: goes back to the program before. */
void slots_fail(struct slots *s, const char *why);
/* The file of the program that was to run is damaged. That is no fault of the release, so the release may be tried
 * again. */
void slots_lose(struct slots *s);
/* The program on trial has passed, and becomes `good`. */
void slots_promote(struct slots *s);
/* The new program has run for a while: forgets its earlier crashes and power cuts. False: there were none. */
bool slots_forgive(struct slots *s);
/* Every node has the new program: from now on this node does not go back by itself. */
void slots_settle(struct slots *s);
/* Gives programs that failed in another rollout a new chance in this one, because the host or its network may have been
 * at fault. False: the slots did not change. */
bool slots_follow(struct slots *s, const struct uuid *rollout_id);
/* Whether the program before may come back, so that the node's data must stay in a form which that program reads. */
bool slots_hold_forms(const struct slots *s);
void slots_try(struct slots *s, const struct slot *what, const char *boot);
struct slot slots_packaged(const struct build *package);
const struct slot_bad *slots_find_bad(const struct slots *s, const uint8_t sha256[PKI_HASH_BYTES]);

#endif
