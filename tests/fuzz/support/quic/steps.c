#include "fuzz/support/quic/parts.h"

#include "fuzz/support/script.h"
#include "fuzz/support/seed.h"

#define REACTION_MS 30       /* enough for a handshake and a call */
#define WAITING_MAX_MS 15000 /* in one input, because running hosts cost real time */

static uint64_t waiting_left_ms;

static void step_wait(const struct step *step)
{
    const uint64_t wanted_ms = step_number(step) * 100ULL;
    const uint64_t duration_ms = wanted_ms < waiting_left_ms ? wanted_ms : waiting_left_ms;
    waiting_left_ms -= duration_ms;
    world_run(duration_ms);
}

static void step_suspend(const struct step *step)
{
    virtual_clock_advance_ms(step_number(step) * 1000ULL);
}

static void step_start(const struct step *step)
{
    host_stop(step->from);
    host_start(step->from, step->option);
}

static void step_crash(const struct step *step)
{
    if (step->from->fabric != NULL) {
        fabric_kill(step->from->fabric);
        host_stop(step->from);
    }
}

static void step_move(const struct step *step)
{
    network_move(host_index(step->from));
}

static void step_link(const struct step *step)
{
    network_set_link(host_index(step->from), host_index(step->to),
                     (enum link_condition)step->option);
}

static void step_distrust(const struct step *step)
{
    static const struct {
        size_t certificate;
        void (*apply)(struct pki_trust *t, const uint8_t fingerprint[PKI_HASH_BYTES]);
    } kinds[] = {[BAN_KEY] = {0, pki_trust_ban},
                 [SUSPEND_KEY] = {0, pki_trust_suspend},
                 [BAN_ISSUER] = {1, pki_trust_ban},
                 [RETIRE_ISSUER] = {1, pki_trust_retire}};
    const unsigned kind = step->option % DISTRUST_COUNT;
    struct pki_cert cert;
    if (step->to->key != NULL) {
        CHECK(pki_cert_parse(step->to->chain[kinds[kind].certificate], &cert, NULL) == 0);
        kinds[kind].apply(step->from->trust, cert.fingerprint);
        (void)fabric_recheck(step->from->fabric);
    }
}

static step_fn *const common_actions[COMMON_ACTIONS] = {
    [DO_WAIT] = step_wait,         [DO_SUSPEND] = step_suspend,
    [DO_START] = step_start,       [DO_CRASH] = step_crash,
    [DO_MOVE] = step_move,         [DO_LINK] = step_link,
    [DO_DISTRUST] = step_distrust, [DO_UDP] = step_udp,
    [DO_TAMPER] = step_tamper,     [DO_QUIC_FRAMES] = step_quic_frames,
    [DO_DATAGRAM] = step_datagram, [DO_CLOSE_SESSION] = step_close_session,
    [DO_OPEN] = step_open,         [DO_OPEN_RAW] = step_open_raw,
    [DO_SEND] = step_send,         [DO_CONTROL] = step_control,
    [DO_CALL] = step_call,         [DO_ANSWER] = step_answer,
};

static void ensure_running(struct host *h)
{
    if (h->fabric == NULL) {
        host_start(h, 0);
    }
    fabric_tick(h->fabric);
}

static void dispatch_step(void *data, const struct script_step *in)
{
    step_fn *const *own_actions = *(step_fn *const **)data;
    const unsigned option = in->argument >> 4;
    const struct step step = {.from = &world.hosts[in->argument % HOST_COUNT],
                              .to = &world.hosts[(in->argument >> 2) % HOST_COUNT],
                              .option = option % HURRY,
                              .payload = in->payload};
    if (in->action > DO_LINK) {
        ensure_running(step.to);
        ensure_running(step.from);
    }
    if (in->action < COMMON_ACTIONS) {
        common_actions[in->action](&step);
    } else {
        own_actions[in->action - COMMON_ACTIONS](&step);
    }
    if ((option & HURRY) == 0) {
        world_run(REACTION_MS);
    }
}

void steps_run(struct blob input, step_fn *const *own_actions, unsigned own_count)
{
    waiting_left_ms = WAITING_MAX_MS;
    world_begin();
    script_run(input, COMMON_ACTIONS + own_count, dispatch_step, &own_actions);
    world_end();
}

void observe_counter(const struct host *h, const char *counter, uint64_t value)
{
    if (value > 0) {
        fuzz_observe("%s %s", h->name, counter);
    }
}
