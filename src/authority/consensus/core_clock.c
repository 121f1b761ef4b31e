/* The log's time does not run away with one clock.
 *
 * Authorities tell each other what time it is, in every message, and followers each other once a second. The leader stamps commands
 * by its own clock as long as that is near the time that a majority of the voters has reached, else by theirs. A follower does
 * not store an entry that is stamped later than that time, as it heard it itself, whatever its leader says of others that have it.
 * Where the log's time is ahead already, entries that keep it there are stored, and one that sets it right (maintenance/clock.c).
 * So is what a majority of the voters say that they have applied: whoever was away, or is new, follows the log as it went. */
#include "authority/consensus/core_impl.h"

#include "base/log.h"
#include "base/time_range.h"

#define SAY_EVERY_MS 1000
#define TOLD_LIFE_MS 10000 /* who is silent for longer counts no more: what is left has to agree */

static int64_t wall_ms(const struct core *c)
{
    return c->env->wall_ms(c->env->data);
}

static uint64_t mono_ms(const struct core *c)
{
    return c->env->mono_ms(c->env->data);
}

void core_clock_note(struct core *c, raft_id from, const struct raft_digest *d)
{
    size_t i = 0;
    while (i < c->said_count && c->said[i].id != from) {
        i++;
    }
    if (i == ARRAY_SIZE(c->said)) {
        i = 0; /* the one that was silent for longest */
        for (size_t k = 1; k < c->said_count; k++) {
            i = c->said[k].told_ms < c->said[i].told_ms ? k : i;
        }
    }
    c->said_count += i == c->said_count;
    if (c->said[i].level != d->level) {
        core_want_flush(c); /* it may be what the schema level waits for */
    }
    const int64_t its_ms = time_clamp_ms(d->wall_ms);
    c->said[i] = (struct core_said){.id = from,
                                    .told_ms = mono_ms(c),
                                    .began_ms = its_ms == 0 ? 0 : its_ms - (int64_t)mono_ms(c),
                                    .applied = d->applied_index,
                                    .level = (unsigned)d->level,
                                    .late = d->late};
}

const struct core_said *core_told_by(const struct core *c, raft_id id, uint64_t at_ms)
{
    static const struct core_said nothing;
    for (size_t i = 0; i < c->said_count; i++) {
        if (c->said[i].id == id && c->said[i].told_ms + TOLD_LIFE_MS >= at_ms) {
            return &c->said[i];
        }
    }
    return &nothing;
}

void core_clock_tick(struct core *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    if (c->raft.state != RAFT_FOLLOWER || mono_ms(c) - c->clock_said_ms < SAY_EVERY_MS) {
        return;
    }
    c->clock_said_ms = mono_ms(c);
    for (unsigned i = 0; i < conf->n; i++) {
        raft_id id = conf->servers[i].id;
        if (id != c->config.id && id != c->raft.follower_state.current_leader.id) {
            raft_io_say(c->config.io, id);
        }
    }
}

/* What the clock of this member shows now. False: it did not tell lately. */
static bool clock_of(const struct core *c, raft_id id, int64_t *ret)
{
    if (id == c->config.id) {
        *ret = wall_ms(c);
        return true;
    }
    const struct core_said *said = core_told_by(c, id, mono_ms(c));
    *ret = said->began_ms + (int64_t)mono_ms(c);
    return said->began_ms != 0;
}

/* Of the voters that told, latest first. */
static unsigned voters_clocks(const struct core *c, int64_t ret[RAFT_MSG_SERVERS_MAX],
                              unsigned *ret_voters)
{
    unsigned n = 0;
    *ret_voters = 0;
    if (!c->started || c->closing) {
        return 0; /* libraft frees its configuration when it closes. */
    }
    for (unsigned i = 0; i < c->raft.configuration.n && *ret_voters < RAFT_MSG_SERVERS_MAX; i++) {
        const struct raft_server *s = &c->raft.configuration.servers[i];
        int64_t at_ms;
        *ret_voters += s->role == RAFT_VOTER;
        if (s->role != RAFT_VOTER || !clock_of(c, s->id, &at_ms)) {
            continue;
        }
        unsigned k = n++;
        for (; k > 0 && ret[k - 1] < at_ms; k--) {
            ret[k] = ret[k - 1];
        }
        ret[k] = at_ms;
    }
    return n;
}

/* The latest time that a majority has reached. False: they have not told. */
static bool majority_ms(const struct core *c, int64_t *ret)
{
    int64_t at[RAFT_MSG_SERVERS_MAX];
    unsigned voters;
    unsigned n = voters_clocks(c, at, &voters);
    if (n == 0 || n < voters / 2 + 1) {
        return false;
    }
    *ret = at[voters / 2];
    return true;
}

int64_t core_now_ms(const struct core *c)
{
    const int64_t own_ms = wall_ms(c);
    int64_t theirs_ms;
    if (c->raft.state != RAFT_LEADER || !majority_ms(c, &theirs_ms)) {
        return own_ms;
    }
    return own_ms > theirs_ms + CLOCK_AHEAD_WARN_MS   ? theirs_ms + CLOCK_AHEAD_WARN_MS
           : own_ms < theirs_ms - CLOCK_AHEAD_WARN_MS ? theirs_ms - CLOCK_AHEAD_WARN_MS
                                                      : own_ms;
}

bool core_clock_ahead_ms(const struct core *c, int64_t *ret)
{
    int64_t theirs_ms;
    bool known = majority_ms(c, &theirs_ms);
    *ret = known ? wall_ms(c) - theirs_ms : *ret;
    return known;
}

size_t core_wrong_clocks(const struct core *c, struct core_wrong_clock ret[RAFT_MSG_SERVERS_MAX])
{
    const struct raft_configuration *conf = &c->raft.configuration;
    int64_t theirs_ms, its_ms;
    size_t n = 0;
    bool known = majority_ms(c, &theirs_ms);
    for (unsigned i = 0; known && i < conf->n && n < RAFT_MSG_SERVERS_MAX; i++) {
        if (clock_of(c, conf->servers[i].id, &its_ms) &&
            llabs(its_ms - theirs_ms) >= CLOCK_AHEAD_WARN_MS) {
            ret[n++] = (struct core_wrong_clock){.id = conf->servers[i].id,
                                                 .ahead_ms = its_ms - theirs_ms};
        }
    }
    return n;
}

bool core_clocks_agree(const struct core *c)
{
    int64_t at[RAFT_MSG_SERVERS_MAX];
    unsigned voters, near = 0;
    const int64_t now_ms = core_now_ms(c);
    unsigned n = voters_clocks(c, at, &voters);
    for (unsigned i = 0; i < n; i++) {
        near += llabs(at[i] - now_ms) <= CLOCK_LEAP_MAX_MS / 2;
    }
    return n > 0 && near >= voters / 2 + 1;
}

/* --- as a follower --- */

static bool command_is_timely(struct blob command, int64_t now_ms, int64_t latest_ms)
{
    struct cmd cmd;
    struct clock_set set;
    if (msg_decode(&cmd_desc, MSG_LENIENT, command, &cmd) != 0) {
        return true; /* refused when it is applied, and its stamp with it */
    }
    if (cmd.time_ms > latest_ms) {
        return false;
    }
    return cmd.kind != CMD_CLOCK_SET ||
           msg_decode(&clock_set_desc, MSG_LENIENT, cmd.body, &set) != 0 ||
           (set.to_ms <= now_ms + CLOCK_LEAP_MAX_MS && set.to_ms >= now_ms - CLOCK_LEAP_MAX_MS);
}

/* Each voter says so itself: a leader speaks for one. */
bool core_is_decided(const struct core *c, uint64_t index)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    unsigned voters = 0, have = 0;
    for (unsigned i = 0; i < conf->n; i++) {
        voters += conf->servers[i].role == RAFT_VOTER;
        for (size_t k = 0; k < c->said_count && conf->servers[i].role == RAFT_VOTER; k++) {
            have += c->said[k].id == conf->servers[i].id && c->said[k].applied >= index;
        }
    }
    return have >= voters / 2 + 1;
}

bool core_vouches(void *data, uint64_t index, struct blob padded)
{
    const struct core *c = data;
    struct fsm_position at;
    struct cmd_entry entry;
    struct mp_reader r;
    struct blob bytes;
    int64_t now_ms = wall_ms(c);
    if (!core_state_binds_leader(c->fsm) || core_is_decided(c, index) ||
        raft_msg_unpad(padded, &bytes) != 0 ||
        msg_decode(&cmd_entry_desc, MSG_LENIENT, bytes, &entry) != 0) {
        return true;
    }
    (void)majority_ms(c, &now_ms);
    fsm_position(c->fsm, &at);
    const int64_t latest_ms = at.time_ms > now_ms + CLOCK_LEAP_MAX_MS ? at.time_ms
                                                                      : now_ms + CLOCK_LEAP_MAX_MS;
    bool timely = true;
    mp_reader_init(&r, entry.commands.raw);
    for (uint32_t i = 0; timely && i < entry.commands.count; i++) {
        timely = command_is_timely(mp_get_bin(&r, CMD_BYTES_MAX), now_ms, latest_ms);
    }
    static struct log_limit limit;
    if (!timely && log_allow(&limit, 1)) {
        log_warn(
            LOG_AUTHORITY, "log entry with an implausible timestamp rejected", "%s",
            "next=\"run rap cluster show to see whether this clock or the leader's is wrong\"");
    }
    return timely;
}
