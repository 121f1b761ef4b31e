/* The schema level rises once every member knows a higher one: the leader raises it (core_propose.c). A quorum of the
 * voters is enough to reach the oldest live level.
 *
 * At an old level commands are held less strictly against what people signed, so a stolen leader would stay there. Who follows, and would
 * have raised the level for LATE_MS if it led, tells the others that this is late. When most voters tell it, they leave that leader
 * (raft_io_leave.c), and elect one that raises it. Who has a reason to keep the level (level_held), or does not hear from each
 * member what it knows, tells nothing. Should a reason be the leaders' alone, it costs few elections: each takes twice as long. */
#include "authority/consensus/core_impl.h"

#define LATE_MS 300000
#define LATE_DOUBLINGS 8
#define LEAVING_MS 3000 /* for which the others still hear that it is late */

static uint64_t now_ms(const struct core *c)
{
    return c->env->mono_ms(c->env->data);
}

/* What a leader heard counts for as long as it leads, and what it heard just before: else who is left could hold
 * the level back by silence. */
unsigned core_level_of(const struct core *c, raft_id id)
{
    bool leads = c->raft.state == RAFT_LEADER;
    return id == c->config.id ? fsm_level_known(c->fsm)
                              : core_told_by(c, id, leads ? c->leads_since_ms : now_ms(c))->level;
}

/* Whom a stolen leader wrote into the configuration would never say what it knows. */
static bool is_asked(const struct core *c, raft_id id)
{
    return c->env->is_authority == NULL || c->env->is_authority(c->env->data, id);
}

bool core_state_binds_leader(const struct fsm *state)
{
    return fsm_level(state) >= LEVEL_29;
}

bool core_member_has_live_level(const struct core *c, raft_id id)
{
    return core_level_of(c, id) >= LEVEL_OLDEST_LIVE;
}

unsigned core_voters_with_live_level(const struct core *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    unsigned count = 0;
    for (unsigned i = 0; i < conf->n; i++) {
        count += conf->servers[i].role == RAFT_VOTER &&
                 core_member_has_live_level(c, conf->servers[i].id);
    }
    return count;
}

static bool quorum_has_live_level(const struct core *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    unsigned voters = 0;
    for (unsigned i = 0; i < conf->n; i++) {
        voters += conf->servers[i].role == RAFT_VOTER;
    }
    return core_voters_with_live_level(c) > voters / 2;
}

static unsigned supported_level(const struct core *c)
{
    /* An upgrading cluster cannot remove a lost member, so it does not wait for all of them. */
    if (fsm_level(c->fsm) < LEVEL_OLDEST_LIVE) {
        return quorum_has_live_level(c) ? LEVEL_OLDEST_LIVE : 0;
    }
    unsigned level = fsm_level_known(c->fsm);
    for (unsigned i = 0; i < c->raft.configuration.n && level > fsm_level(c->fsm); i++) {
        raft_id id = c->raft.configuration.servers[i].id;
        unsigned its = core_level_of(c, id);
        level = its < level && is_asked(c, id) && !PLANTED("level_not_asked") ? its : level;
    }
    return level;
}

unsigned core_level_due(const struct core *c)
{
    const unsigned level = supported_level(c);
    return level <= fsm_level(c->fsm) ||
                   (c->env->level_held != NULL && c->env->level_held(c->env->data))
               ? 0
               : level;
}

static bool most_tell_that_it_is_late(const struct core *c, raft_id leader)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    unsigned voters = 0, tell = 0;
    for (unsigned i = 0; i < conf->n; i++) {
        raft_id id = conf->servers[i].id;
        if (conf->servers[i].role == RAFT_VOTER) {
            voters++;
            tell += id == c->config.id || (id != leader && core_told_by(c, id, now_ms(c))->late);
        }
    }
    return tell > voters / 2;
}

static raft_id leader_of(const struct core *c)
{
    return c->raft.state == RAFT_FOLLOWER ? c->raft.follower_state.current_leader.id
           : c->raft.state == RAFT_LEADER ? c->config.id
                                          : 0;
}

void core_level_tick(struct core *c)
{
    struct core_late *l = &c->late;
    raft_id leader = leader_of(c);
    if (l->left_ms != 0 && now_ms(c) - l->left_ms < LEAVING_MS) {
        return;
    }
    if ((leader != 0 && leader != l->leader) || core_level_due(c) == 0) {
        l->leader = leader;
        l->since_ms = now_ms(c);
        l->times = fsm_level(c->fsm) < fsm_level_known(c->fsm) ? l->times : 0;
    }
    bool late = leader != 0 && leader != c->config.id &&
                now_ms(c) - l->since_ms >= (uint64_t)LATE_MS << l->times;
    if (late != l->late) {
        l->late = late;
        c->clock_said_ms = 0; /* at once, so that all leave together */
    }
    if (late && most_tell_that_it_is_late(c, leader) && !PLANTED("late_leader_kept")) {
        l->left_ms = l->since_ms = now_ms(c);
        l->times += l->times < LATE_DOUBLINGS;
        raft_io_leave(c->config.io, leader,
                      "the leader does not raise the schema level, although every authority "
                      "supports a higher level");
    }
}
