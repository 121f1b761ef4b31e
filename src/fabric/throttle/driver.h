/* Connects the loss meter and the judge to the sessions, and sends the test packets of a trial. carried.c owns the HTTPS
 * connection, and follows the verdict. */
#ifndef RAP_FABRIC_THROTTLE_DRIVER_H
#define RAP_FABRIC_THROTTLE_DRIVER_H

#include "fabric/carried.h"
#include "fabric/throttle/judge.h"
#include "fabric/throttle/loss.h"

#define TRAIN_SLICES 4

struct session_loss {
    struct packet_number highest; /* received */
    uint64_t counted;             /* of session_lost */
};

/* The test packets of one step. */
struct train {
    uint8_t id[CARRIED_PROBE_ID];
    struct addr to;
    bool spare;
    uint64_t begun_ns;
    uint64_t due; /* packets so far, whether sent or skipped */
    uint64_t sent, echoed;
    uint32_t tcp_repairs; /* at the start */
    struct train_slice {
        uint64_t offered, echoed;
        uint64_t traffic_bytes[LOSS_DIRECTIONS];
    } slices[TRAIN_SLICES];
};

struct throttle {
    struct loss_meter meter;
    struct throttle_judge judge;
    struct train train;
    struct timer timer; /* runs during a trial */
    uint64_t sampled_ns, trial_begun_ns;
};

/* Call several times a second. */
void throttle_look(struct fabric *f);
/* UDP comes and goes, which is how very heavy loss looks. Starts a trial if one is due. */
void throttle_suspect(struct fabric *f);
bool throttle_needs_line(const struct fabric *f);
void throttle_line_ended(struct fabric *f);
/* Whether the packet is the echo of a test packet. */
bool throttle_take_echo(struct fabric *f, struct blob packet);

/* Call right after the library has read a packet. */
void throttle_note_read(struct session *ss, struct packet_number number, bool relayed, size_t len);
void throttle_note_lost_datagram(struct session *ss);
/* Counts a packet for a real address. Returns false if it must be dropped, so that the session leaves throttled UDP. */
bool throttle_admits(struct session *ss, const struct addr *to, size_t len);

#endif
