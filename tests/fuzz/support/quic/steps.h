/* The script (script.h) of a target with the hosts of world.h. Any host can misbehave towards any other. A step's
 * argument byte has these fields, from the lowest bit:
 *
 *     from (2 bits)    the host that acts
 *     to (2 bits)      its peer
 *     option (3 bits)  depends on the action
 *     hurry (1 bit)    the next step follows before the hosts can react
 *
 * The actions after DO_LINK start both hosts if necessary. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_QUIC_STEPS_H
#define RAP_TESTS_FUZZ_SUPPORT_QUIC_STEPS_H

#include "fuzz/support/quic/world.h"
#include "wire/msg.h"

#define HURRY 8 /* seeds add it to the option */

enum common_action {
    DO_WAIT,    /* for as many tenths of a second as the first byte says */
    DO_SUSPEND, /* all hosts, for as many seconds as the first byte says */
    DO_START,   /* or restart; the option has host_flags */
    DO_CRASH,
    DO_MOVE,        /* to another address */
    DO_LINK,        /* the option is a link_condition */
    DO_DISTRUST,    /* the option is a distrust */
    DO_UDP,         /* the option has udp_flags */
    DO_TAMPER,      /* overwrites the next packet before its encryption, at twice the first byte */
    DO_QUIC_FRAMES, /* sends a packet with this plaintext */
    DO_DATAGRAM,    /* sends a DATAGRAM frame */
    DO_CLOSE_SESSION, /* the first byte is the code */
    DO_OPEN,          /* a stream to the named service; without a certificate, in a new session */
    DO_OPEN_RAW,      /* a stream that begins with these bytes, in an existing session */
    DO_SEND,          /* on the latest stream; the option is a send_mode */
    DO_CONTROL,       /* the latest stream; the option is a stream_control */
    DO_CALL,          /* "SERVICE BODY"; the option has call_flags */
    DO_ANSWER,        /* "SERVICE FRAME": the host answers with this frame from now on */
    COMMON_ACTIONS
};

#define ON_BULK 1 /* an option of each action that needs a session */
enum open_flags { OPEN_PROMPT = 2, OPEN_EAGER = 4 };
enum call_flags { CALL_CANCELED = 1 };
enum udp_flags { UDP_WITH_CONNECTION_ID = 2, UDP_PADDED = 4 };
enum distrust { BAN_KEY, SUSPEND_KEY, BAN_ISSUER, RETIRE_ISSUER, DISTRUST_COUNT };
enum send_mode {
    SEND_FRAME,
    SEND_BYTES,
    SEND_MANY_FRAMES,
    SEND_DATAGRAM,
    SEND_MANY_DATAGRAMS,
    SEND_MODES
};
enum stream_control { CONTROL_CLOSE, CONTROL_FINISH, CONTROL_RESET, CONTROL_TOGGLE_PAUSE };

struct step {
    struct host *from, *to;
    unsigned option;
    struct blob payload;
};

typedef void step_fn(const struct step *step);

static inline uint8_t step_number(const struct step *step)
{
    return step->payload.len > 0 ? step->payload.data[0] : 0;
}

static inline struct session *step_session(const struct step *step)
{
    return host_session(step->from, step->to, (step->option & ON_BULK) != 0);
}

/* Runs an input in a new world. The target's own actions have the numbers from COMMON_ACTIONS on. */
void steps_run(struct blob input, step_fn *const *own_actions, unsigned own_count);
/* Reports "HOST COUNTER" to the seed, unless the value is 0. */
void observe_counter(const struct host *h, const char *counter, uint64_t value);

/* These functions append a step to the current seed. */
void seed_step(unsigned action, unsigned from, unsigned to, unsigned option, struct blob payload);
void seed_number(unsigned action, unsigned from, unsigned to, unsigned option, uint8_t number);
void seed_message(unsigned action, unsigned from, unsigned to, struct blob prefix,
                  const struct msg_desc *desc, const void *message);
void seed_wait(unsigned duration_ms);
#define BYTES(literal) blob_of(literal, sizeof(literal) - 1)
#define STEP(action, from, to, option, literal) seed_step(action, from, to, option, BYTES(literal))
/* Passes the steps to fuzz_seed, and begins the next seed. */
void seed_finish(const char *name, const char *expected);

#endif
