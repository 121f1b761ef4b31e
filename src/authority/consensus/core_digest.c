/* Do all replicas compute the same? (S15)
 *
 * Each message says where its sender is: (applied index, digest). The digest is a chain, so equal
 * digests at one index mean equal histories up to it. The leader notes how far each voter agreed
 * with it; the highest index a majority shares becomes the agreed pair that its messages carry, and
 * a member that holds another digest there stops. A leader that a majority contradicts stops
 * itself: it is the odd one. */
#include "authority/consensus/core_impl.h"

static bool is_voter(const struct core *c, raft_id id)
{
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        if (c->raft.configuration.servers[i].id == id) {
            return c->raft.configuration.servers[i].role == RAFT_VOTER;
        }
    }
    return false;
}

void core_digest_reset(struct core *c)
{
    c->peers_count = 0;
    c->agreed_index = 0;
}

static struct core_peer *peer_of(struct core *c, raft_id id)
{
    for (size_t i = 0; i < c->peers_count; i++) {
        if (c->peers[i].id == id) {
            return &c->peers[i];
        }
    }
    if (c->peers_count == ARRAY_SIZE(c->peers)) {
        return NULL;
    }
    struct core_peer *p = &c->peers[c->peers_count++];
    *p = (struct core_peer){.id = id};
    return p;
}

/* Who has not answered; not before a new leader had the time to hear everybody. */
static void tell_silent(const struct core *c, struct raft_digest *ret)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    uint64_t window_ms = c->config.election_ms;
    if (c->raft.state != RAFT_LEADER || c->leader_term != c->raft.current_term ||
        c->env->mono_ms(c->env->data) - c->leads_since_ms < window_ms) {
        return;
    }
    ret->tells_silent = true;
    for (unsigned i = 0; i < conf->n && ret->silent_count < ARRAY_SIZE(ret->silent); i++) {
        if (core_is_silent(c, conf->servers[i].id, window_ms)) {
            ret->silent[ret->silent_count++] = conf->servers[i].id;
        }
    }
}

static void note_silent(struct core *c, raft_id from, const struct raft_digest *d)
{
    if (c->raft.state != RAFT_FOLLOWER || c->raft.follower_state.current_leader.id != from) {
        return;
    }
    c->told = (struct core_told){.leader = d->tells_silent ? from : 0,
                                 .silent_count = d->silent_count};
    memcpy(c->told.silent, d->silent, sizeof c->told.silent);
}

static void out(void *data, struct raft_digest *ret)
{
    struct core *c = data;
    struct fsm_position at;
    fsm_position(c->fsm, &at);
    ret->applied_index = at.index;
    memcpy(ret->applied, at.digest, sizeof ret->applied);
    ret->level = fsm_level_known(c->fsm);
    ret->late = c->late.late;
    ret->wall_ms = c->env->wall_ms(c->env->data);
    tell_silent(c, ret);
    core_image_tell(c, ret);
    if (c->raft.state == RAFT_LEADER && c->agreed_index != 0) {
        ret->agreed_index = c->agreed_index;
        memcpy(ret->agreed, c->agreed, sizeof ret->agreed);
    }
}

static void stop(struct core *c, uint64_t index)
{
    core_fail(c,
              "THIS REPLICA DIFFERS from the quorum at index %llu, so its state cannot be trusted; "
              "remove this authority and add it again",
              (unsigned long long)index);
}

static void count_against(struct core *c, uint64_t index)
{
    unsigned voters = 0, against = 0;
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        const struct raft_server *s = &c->raft.configuration.servers[i];
        voters += s->role == RAFT_VOTER;
        for (size_t k = 0; k < c->peers_count && s->role == RAFT_VOTER; k++) {
            against += c->peers[k].id == s->id && c->peers[k].contradicts;
        }
    }
    if (against >= voters / 2 + 1) {
        stop(c, index);
    }
}

/* Followers hear each other, and none of them stops because its leader alone says that it is wrong. */
static void compare(struct core *c, raft_id from, const struct raft_digest *d)
{
    uint8_t ours[32];
    struct core_peer *p = is_voter(c, from) ? peer_of(c, from) : NULL;
    if (p == NULL) {
        return;
    }
    if (p->said_index == 0) {
        p->said_index = d->applied_index;
        memcpy(p->said, d->applied, sizeof p->said);
    }
    struct fsm_position at;
    fsm_position(c->fsm, &at);
    if (p->said_index != 0 && p->said_index <= at.index) {
        if (fsm_digest_at(c->fsm, p->said_index, ours)) {
            p->contradicts = memcmp(ours, p->said, sizeof ours) != 0;
        }
        if (p->contradicts) {
            count_against(c, p->said_index);
        }
        p->said_index = 0;
    }
}

/* Only a planted bug calls this: a follower that stops on its leader's word alone. */
static void check_agreed(struct core *c, raft_id from, const struct raft_digest *d)
{
    uint8_t ours[32];
    /* Only the leader's word counts: it alone has compared a majority. */
    if (d->agreed_index == 0 || c->raft.state != RAFT_FOLLOWER ||
        c->raft.follower_state.current_leader.id != from ||
        !fsm_digest_at(c->fsm, d->agreed_index, ours) ||
        memcmp(ours, d->agreed, sizeof ours) == 0) {
        return;
    }
    stop(c, d->agreed_index);
}

/* The highest index that a majority of voters, this one among them, agreed on. */
static void publish(struct core *c)
{
    uint64_t at[RAFT_MSG_SERVERS_MAX] = {0};
    unsigned voters = 0;
    unsigned against = 0;
    struct fsm_position own;
    fsm_position(c->fsm, &own);
    for (unsigned i = 0; i < c->raft.configuration.n && voters < ARRAY_SIZE(at); i++) {
        const struct raft_server *s = &c->raft.configuration.servers[i];
        if (s->role != RAFT_VOTER) {
            continue;
        }
        uint64_t index = s->id == c->config.id ? own.index : 0;
        for (size_t k = 0; k < c->peers_count; k++) {
            if (c->peers[k].id == s->id) {
                index = c->peers[k].agreed_index;
                against += c->peers[k].contradicts;
            }
        }
        unsigned k = voters++;
        for (; k > 0 && at[k - 1] < index; k--) {
            at[k] = at[k - 1];
        }
        at[k] = index;
    }
    unsigned needed = voters / 2 + 1;
    if (voters > 0 && against >= needed) {
        core_fail(c,
                  "THIS LEADER'S STATE DIFFERS from that of %u of %u voters, so this authority is "
                  "stopping",
                  against, voters);
        return;
    }
    if (voters == 0 || at[needed - 1] <= c->agreed_index) {
        return;
    }
    uint8_t digest[32];
    if (fsm_digest_at(c->fsm, at[needed - 1], digest)) {
        c->agreed_index = at[needed - 1];
        memcpy(c->agreed, digest, sizeof digest);
    }
}

static void in(void *data, raft_id from, const struct raft_digest *d)
{
    struct core *c = data;
    if (c->failed || c->closing || !c->started) {
        return;
    }
    if (PLANTED("leader_alone_contradicts")) {
        check_agreed(c, from, d);
    } else if (c->raft.state != RAFT_LEADER) {
        compare(c, from, d);
    }
    note_silent(c, from, d);
    core_clock_note(c, from, d);
    core_image_note(c, from, d);
    uint8_t ours[32];
    if (c->raft.state != RAFT_LEADER || d->applied_index == 0 || !is_voter(c, from) ||
        !fsm_digest_at(c->fsm, d->applied_index, ours)) {
        return;
    }
    struct core_peer *p = peer_of(c, from);
    if (p == NULL) {
        return;
    }
    if (memcmp(ours, d->applied, sizeof ours) == 0) {
        p->contradicts = false; /* it took a good state meanwhile */
        if (d->applied_index > p->agreed_index) {
            p->agreed_index = d->applied_index;
            publish(c);
        }
    } else if (!p->contradicts) {
        p->contradicts = true;
        publish(c);
    }
}

static int64_t wall_ms(void *data)
{
    const struct core *c = data;
    return c->env->wall_ms(c->env->data);
}

const struct raft_io_digest_ops core_digest_ops = {.wall_ms = wall_ms,
                                                   .out = out,
                                                   .in = in,
                                                   .vouches = core_vouches,
                                                   .allows = core_allows,
                                                   .image = core_image_judge};
