/* While no authority answers: neighbours keep this node's configuration (decision 0083), and may have a newer one than this node, which
 * was off or cut off when it was decided.
 *
 *   no authority for a second -> rpc "copy" to each of them in turn -> opened, verified as any other, in force
 *   none has something newer, or none answers -> again after a pause; an authority answers -> no more */
#include "agent/agent_impl.h"

#include "base/clock.h"
#include "base/rng.h"
#include "pki/sealed.h"
#include "wire/messages/copy_msg.h"

#define FIRST_MS 1000
#define NEXT_MS 100 /* until all of them were asked, and then: */
#define AGAIN_MS 10000
#define HEARD_MS 30000 /* who heard an authority since it began knows most, and all of those lose it in one moment */
#define DEADLINE_MS 5000

static void on_answer(struct agent *a, int rc, struct blob body)
{
    static struct log_limit limit;
    struct errmsg em = ERRMSG_INIT;
    struct copy_answer answer;
    struct buf plain;
    buf_init(&plain, CONFIG_SIGNED_MAX);
    rc = rc != 0 ? rc : msg_decode(&copy_answer_desc, MSG_LENIENT, body, &answer);
    if (rc == 0 && answer.sealed.len > 0 && a->uplink.state != UPLINK_UP) {
        rc = sealed_open(a->key, answer.sealed, &plain);
        rc = rc != 0 ? errmsg_set(
                           &em, rc,
                           "the cached configuration is encrypted for another key, or is corrupt")
                     : apply_copy(a, buf_blob(&plain), &em);
        if (rc == 0) {
            log_info(LOG_AGENT, "applied configuration from a neighbour", "version=%llu",
                     (unsigned long long)a->held_version);
        } else if (rc != -ERR_ROLLBACK && log_allow(&limit, 2)) {
            log_warn(LOG_AGENT, "configuration from a neighbour rejected",
                     "error=%s why=\"%s\" next=\"keeping the current configuration\"", err_slug(rc),
                     em.text);
        }
    }
    buf_fini(&plain);
    agent_wake(a);
}

static void ask(struct agent *a, const struct uuid *keeper)
{
    const struct config_body *b = &a->in_force->body;
    struct buf body;
    buf_init(&body, 64);
    msg_encode(&copy_ask_desc,
               &(struct copy_ask){.epoch = b->epoch,
                                  .config_version = b->config_version,
                                  .issued_at_ms = b->issued_at_ms},
               &body);
    (void)agent_rpc_start(a, &a->copy_rpc, keeper, "copy", buf_blob(&body), DEADLINE_MS, on_answer);
    buf_fini(&body);
}

static uint64_t pause_ms(const struct agent *a)
{
    uint64_t ms = a->last_contact_ms == 0 ? AGAIN_MS : HEARD_MS;
    return backoff_delay_ms(0, ms, ms, rng_u64());
}

uint64_t neighbour_tick(struct agent *a)
{
    struct config_iter it;
    struct config_peer keeper;
    const uint64_t now = agent_mono_ms();
    if (a->uplink.state == UPLINK_UP || a->uplink.local || a->revoked || a->in_force == NULL ||
        a->in_force->body.keepers.count == 0) {
        a->copy_at_ms = 0;
        return 0;
    }
    if (a->copy_at_ms == 0) {
        a->copy_at_ms = now + (a->last_contact_ms == 0 ? FIRST_MS : pause_ms(a));
        a->copy_turn = 0;
    }
    if (now < a->copy_at_ms || a->copy_rpc != NULL) {
        return a->copy_rpc != NULL ? 0 : a->copy_at_ms;
    }
    config_iter_init(&it, a->in_force->body.keepers);
    for (uint32_t i = 0; config_next(&it, &config_peer_desc, &keeper) == 1; i++) {
        if (i == a->copy_turn) {
            ask(a, &keeper.node_id);
            break;
        }
    }
    a->copy_turn++;
    a->copy_at_ms = now + NEXT_MS;
    if (a->copy_turn >= a->in_force->body.keepers.count) {
        a->copy_turn = 0;
        a->copy_at_ms = now + pause_ms(a);
    }
    return a->copy_rpc != NULL ? 0 : a->copy_at_ms;
}
