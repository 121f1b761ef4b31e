/* Somebody is out of their mind. A leader puts into the log what nobody can read, commands of every kind from somebody
 * whom nobody knows, and a level that there is not: the others refuse that, all alike, and go on deciding. In other worlds it is a
 * member that asks its leader for the same: then nothing gets into the log that cannot be read (check.c). */
#include "sim.h"

#include "authority/consensus/core_impl.h"
#include "authority/consensus/raft_msg.h"
#include "authority/state/fsm_entry.h"
#include "lib/any_command.h"

static void forget(struct raft_apply *req, int status, void *result)
{
    (void)status;
    (void)result;
    free(req);
}

static void forget_proposal(struct core_proposal *p, int rc, const struct fsm_result *result)
{
    (void)rc;
    (void)result;
    free(p);
}

static void put_raise(struct any_command *any, struct cmd *c, struct buf *out)
{
    c->kind = CMD_LEVEL_RAISE;
    c->actor_kind = blob_str(ACTOR_SYSTEM);
    cmd_encode(c, &(struct level_raise){.level = 1000 + prng_below(&any->rng, 1000)}, out);
}

static void put_one(struct world *w, const struct node *n, struct any_command *any, struct buf *out)
{
    struct cmd c = {.kind = between(w, 1, CMD_KIND_MAX),
                    .time_ms = node_wall_ms(n),
                    .actor_kind = blob_str("nobody")};
    prng_bytes(&w->rng, c.request_id.b, sizeof c.request_id.b);
    buf_clear(out);
    if (chance(w, 100)) {
        put_raise(any, &c, out);
    } else {
        any_command_put(any, &c, (enum any_how)between(w, 0, ANY_HOW_COUNT - 1), out);
    }
}

/* One of two voters can commit a future date alone, if it then removes the other voter. Standbys refuse such a
 * log and cannot converge, so this fault is not injected. */
static bool is_dated_well(const struct node *n, struct blob command)
{
    struct fsm_command c;
    fsm_command_read(command, &c);
    int64_t ahead_ms = c.cmd.time_ms - node_wall_ms(n);
    return ahead_ms <= 0 || __builtin_popcount(members_voters(n)) != 2;
}

static void pass_on(struct world *w, struct node *n)
{
    struct any_command any;
    struct buf one;
    struct core_proposal *p = xcalloc(1, sizeof *p);
    any_command_init(&any, prng_u64(&w->rng));
    buf_init(&one, 2 * CMD_BODY_MAX);
    do {
        put_one(w, n, &any, &one);
    } while (!is_dated_well(n, buf_blob(&one)));
    if (core_propose(n->core, p, buf_blob(&one), forget_proposal) != 0) {
        free(p);
    }
    any_command_fini(&any);
    buf_fini(&one);
}

static void make_entry(struct world *w, const struct node *n, struct buf *out)
{
    struct any_command any;
    struct buf one;
    struct buf list;
    struct mp_writer m;
    uint32_t count = (uint32_t)between(w, 1, 6);
    any_command_init(&any, prng_u64(&w->rng));
    buf_init(&one, 2 * CMD_BODY_MAX);
    buf_init(&list, ENTRY_MAX_BYTES);
    mp_writer_init(&m, &list);
    for (uint32_t i = 0; i < count; i++) {
        do {
            put_one(w, n, &any, &one);
        } while (!is_dated_well(n, buf_blob(&one)));
        mp_put_bin(&m, buf_blob(&one));
    }
    msg_encode(&cmd_entry_desc,
               &(struct cmd_entry){.version = chance(w, 900) ? CMD_VERSION : 7,
                                   .term = raft_current_term(&n->core->raft),
                                   .commands = {.raw = buf_blob(&list), .count = count}},
               out);
    if (chance(w, 100)) {
        out->len = between(w, 1, out->len);
    }
    raft_msg_pad(out);
    if (chance(w, 100)) {
        out->data[between(w, 0, out->len - 1)] ^= 1;
    }
    any_command_fini(&any);
    buf_fini(&one);
    buf_fini(&list);
}

void nonsense_fault(struct world *w)
{
    struct node *n = members_leader(w);
    if (n == NULL || !n->up || n->failed || n->core->failed || n->core->closing ||
        n->core->fenced || fsm_level(n->fsm) < LEVEL_OLDEST_LIVE ||
        n->paused_until_us > w->now_us) {
        return;
    }
    if (w->seed % 3 == 1) {
        pass_on(w, n);
        return;
    }
    struct buf entry;
    w->faults.out_of_mind = true;
    buf_init(&entry, RAFT_MSG_DATA_MAX);
    make_entry(w, n, &entry);
    struct raft_buffer data = {.len = entry.len, .base = raft_malloc(entry.len)};
    struct raft_apply *req = xcalloc(1, sizeof *req);
    CHECK(data.base != NULL);
    memcpy(data.base, entry.data, entry.len);
    buf_fini(&entry);
    if (raft_apply(&n->core->raft, req, &data, 1, forget) != 0) {
        raft_free(data.base);
        free(req);
        return;
    }
    w->stats.nonsense++;
    core_want_flush(n->core);
}
