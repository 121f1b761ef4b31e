/* What the applied state knows of a peer: a certificate alone, whoever signed it, is not enough. */
#include "authority/state/rows.h"
#include "authority/authority_impl.h"
#include "authority/node_api/serve.h"
#include "authority/nouns/membership/membership.h"

#include "base/text.h"

static bool knows(struct authority *a, const struct fabric_peer *peer, bool or_disabled)
{
    return peer->authenticated && member_has_key(state_db(a), &peer->identity.node_id,
                                                 peer->identity.fingerprint, or_disabled);
}

/* Many requests come from a few peers between two changes of the state, and what it says of them is the same
 * until its digest is another. */
static bool is_active(struct authority *a, const struct fabric_peer *peer)
{
    const struct pki_identity *who = &peer->identity;
    struct admitted *last = &a->admitted[who->fingerprint[0] % ARRAY_SIZE(a->admitted)];
    struct admitted now = {.node_id = who->node_id};
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    memcpy(now.fingerprint, who->fingerprint, sizeof now.fingerprint);
    memcpy(now.digest, pos.digest, sizeof now.digest);
    if (peer->authenticated && memcmp(&now, last, sizeof now) == 0) {
        return true;
    }
    if (!knows(a, peer, false)) {
        return false;
    }
    *last = now;
    return true;
}

static bool is_listed(struct authority *a, const struct fabric_peer *peer)
{
    return knows(a, peer, true);
}

/* An entry of this term is applied only after all that was decided before the term. */
static bool follows_term(const struct authority *a, const struct core_status *s)
{
    struct fsm_position pos;
    fsm_position(a->fsm, &pos);
    return s->quorum && pos.term == s->term;
}

bool authority_is_current(const struct authority *a)
{
    struct core_status s;
    core_status_brief(a->core, &s);
    return state_is_known(a) && follows_term(a, &s);
}

/* The image may be of this very term, and older than much that the log has of it. An end of the log that was
 * never decided goes when the leader says so, and the log is shorter then. */
void state_look(struct authority *a)
{
    struct core_status s;
    if (a->state_known || authority_is_upgrading(a)) {
        return;
    }
    core_status_brief(a->core, &s);
    uint64_t end = s.last_index < a->loaded_index ? s.last_index : a->loaded_index;
    if (follows_term(a, &s) && s.applied_index >= end) {
        a->state_known = true;
        a->self_changed = a->push_wanted = a->joins_dirty = a->applied_dirty = true;
        a->core_env.want_flush(a);
    }
}

static int stranger(const struct authority *a)
{
    return authority_is_current(a) ? -ERR_DENIED : -ERR_NO_QUORUM;
}

int authority_admits(struct authority *a, const struct fabric_peer *peer)
{
    return !authority_is_upgrading(a) && is_active(a, peer) ? 0 : stranger(a);
}

int authority_admits_heartbeat(struct authority *a, const struct fabric_peer *peer)
{
    struct live_node *n;
    struct fsm_position pos;
    HASH_FIND(hh, a->serve->live, &peer->identity.node_id, sizeof(struct uuid), n);
    fsm_position(a->fsm, &pos);
    struct admission now = {.config_index = pos.config_index,
                            .node_config_seen = a->serve->node_config_seen};
    memcpy(now.fingerprint, peer->identity.fingerprint, sizeof now.fingerprint);
    const bool may_cache = n != NULL && peer->authenticated && !a->applied_dirty;
    if (may_cache && memcmp(&now, &n->admission, sizeof now) == 0) {
        return 0;
    }
    const int rc = authority_admits(a, peer);
    if (may_cache && rc == 0) {
        n->admission = now;
    }
    return rc;
}

int authority_tells(struct authority *a, const struct fabric_peer *peer)
{
    return !authority_is_upgrading(a) && is_listed(a, peer) ? 0 : stranger(a);
}

bool authority_lists(struct authority *a, const struct pki_identity *who)
{
    const struct fabric_peer peer = {.authenticated = true, .identity = *who};
    return is_listed(a, &peer);
}

int authority_find_node(struct authority *a, const char *text, struct uuid *ret, struct errmsg *em)
{
    if (authority_is_upgrading(a)) {
        return state_check_known(a, em);
    }
    int rc = query_resolve(a->fsm, &rows_nodes, text, ret, em);
    return rc == -ERR_NOT_FOUND && !state_is_known(a)
               ? errmsg_set(em, -ERR_NO_QUORUM, STATE_UNKNOWN_TEXT)
               : rc;
}

struct blob peer_told_address(struct blob address)
{
    char text[ADDRESS_MAX_BYTES + 1];
    enum addr_use use;
    (void)snprintf(text, sizeof text, "%.*s", (int)address.len, (const char *)address.data);
    return address.len > 0 && addr_judge(text, &use, NULL) == 0 && use != ADDR_USE_LISTEN
               ? address
               : blob_of(NULL, 0);
}

int peer_check_reach(const struct authority *a, const char *address, struct errmsg *em)
{
    char own[ADDRESS_MAX_BYTES + 1];
    enum addr_use there = ADDR_USE_LISTEN;
    enum addr_use here = ADDR_USE_SELF;
    const struct blob told = a->cfg.self.address;
    (void)snprintf(own, sizeof own, "%.*s", (int)told.len, (const char *)told.data);
    (void)addr_judge(address, &there, NULL);
    (void)addr_judge(own, &here, NULL);
    return there == ADDR_USE_DIAL || there == here
               ? 0
               : errmsg_set(em, -ERR_INVALID,
                            "other nodes cannot connect to this node at \"%s\"; start the node "
                            "once with `rap agent run --advertise HOST:PORT`",
                            address);
}
