#include "authority/authority_impl.h"
#include "authority/nouns/membership/authority.h"
#include "authority/api/calls.h"
#include "authority/maintenance/upkeep.h"

#include "base/log.h"

/* A member this close to the leader's log may vote: the few entries left cost less than an election
 * timeout (raft paper, section 4.2.1 of Ongaro's thesis: catch up before counting). */
#define CATCH_UP_ENTRIES 64

static const struct core_member *member_of(const struct core_status *s, raft_id id)
{
    for (size_t i = 0; i < s->members_count; i++) {
        if (s->members[i].id == id) {
            return &s->members[i];
        }
    }
    return NULL;
}

static void changed(struct core_change *ch, int rc)
{
    struct authority *a = ch->data;
    a->upkeep->change_busy = false;
    if (rc != 0) {
        log_warn(LOG_AUTHORITY, "membership change failed", "error=%s next=\"will retry\"",
                 err_slug(rc));
    }
}

static void status_done(void *data, int rc, struct blob doc)
{
    struct authority *a = data;
    (void)rc;
    (void)doc;
    a->upkeep->change_busy = false;
}

static void propose_status(struct authority *a, const struct uuid *id, const char *status)
{
    struct authority_status body = {.node_id = *id, .status = blob_str(status)};
    a->upkeep->change_busy = true;
    call_system(a, "authority.status", &authority_status_desc, &body, status_done, a);
}

/* What was decided when more could be reached waits until they can be again: the change could not be committed,
 * and a leader cannot take it back. */
static bool leaves_a_majority(struct authority *a, raft_id id, const char *address)
{
    struct quorum_step q;
    if (members_judge(a, id, &q) != QUORUM_LOST) {
        return true;
    }
    static struct log_limit limit;
    if (log_allow(&limit, 1)) {
        log_warn(
            LOG_AUTHORITY, "membership change postponed",
            "authority=%s voters_left=%u reached=%u next=\"bring the offline authorities online\"",
            address, q.after.voters, q.after.live);
    }
    return false;
}

/* One step for one authority; true when a step was begun. */
static bool step(struct authority *a, const struct core_status *s, const struct uuid *id,
                 const char *status, bool votes)
{
    raft_id rid = core_raft_id(id);
    const struct core_member *m = member_of(s, rid);
    bool removed = strcmp(status, "removed") == 0;
    char address[UUID_TEXT_MAX];
    uuid_format(id, address);
    a->upkeep->change.data = a; /* nothing else: libraft may still have one of before */
    int rc;
    /* Its log went back (authority_fenced), or a standby's did: out, and in again as one that catches up. */
    bool anew = m != NULL && ((m->raft_role == RAFT_VOTER && strcmp(status, "joining") == 0) ||
                              (m->raft_role == RAFT_STANDBY && raft_io_lost_tail(&a->io, rid)));
    bool stays = !removed && strcmp(status, "joining") != 0 && votes;
    if (m != NULL && m->raft_role == RAFT_VOTER && !stays && !leaves_a_majority(a, rid, address)) {
        return false;
    }
    if (removed) {
        if (m == NULL || rid == core_raft_id(&a->cfg.node_id)) {
            return false;
        }
        rc = core_remove(a->core, &a->upkeep->change, rid, changed);
    } else if (m == NULL) {
        rc = core_add(a->core, &a->upkeep->change, rid, address, changed);
    } else if (m->raft_role == RAFT_SPARE) {
        rc = core_assign(a->core, &a->upkeep->change, rid, RAFT_STANDBY, changed);
    } else if (anew) {
        rc = core_remove(a->core, &a->upkeep->change, rid, changed);
    } else if (!votes && m->raft_role == RAFT_VOTER) {
        if (rid == core_raft_id(&a->cfg.node_id)) {
            return false; /* the next leader does it */
        }
        rc = core_assign(a->core, &a->upkeep->change, rid, RAFT_STANDBY, changed);
    } else if (m->raft_role == RAFT_STANDBY) {
        if (strcmp(status, "joining") == 0 || (!votes && strcmp(status, "voter") == 0)) {
            propose_status(a, id, "standby");
            return true;
        }
        if (!votes) {
            return false;
        }
        if (!m->in_contact || m->match_index + CATCH_UP_ENTRIES < s->commit_index) {
            return false;
        }
        rc = core_assign(a->core, &a->upkeep->change, rid, RAFT_VOTER, changed);
    } else if (strcmp(status, "voter") != 0) {
        propose_status(a, id, "voter");
        return true;
    } else {
        return false;
    }
    if (rc == 0) {
        a->upkeep->change_busy = true;
        log_info(LOG_AUTHORITY, "membership change", "authority=%s status=%s", address, status);
    }
    return rc == 0;
}

/* What step() does, and nothing else. */
bool members_vote_allowed(void *data, raft_id id, bool votes)
{
    struct authority *a = data;
    bool allowed = !votes; /* it is no authority */
    struct authority_row row;
    struct db_stmt *st = authority_rows(a->fsm);
    while (authority_next(st, &row)) {
        if (core_raft_id(&row.id) == id) {
            allowed = votes ? row.votes : !row.votes || strcmp(row.status, "joining") == 0;
        }
    }
    db_done(st);
    return allowed;
}

bool members_is_authority(void *data, raft_id id)
{
    struct authority *a = data;
    bool is = false;
    struct authority_row row;
    struct db_stmt *st = authority_rows(a->fsm);
    while (authority_next(st, &row)) {
        is = is || (core_raft_id(&row.id) == id && !row.removed);
    }
    db_done(st);
    return is;
}

/* A moment after the state let somebody vote, or no longer did, the configuration may still be that of before. */
bool members_votes_fit(void *data, struct fsm *state, const struct raft_configuration *conf)
{
    unsigned strangers = 0;
    bool fit = true;
    struct authority_row row;
    (void)data;
    for (unsigned i = 0; i < conf->n; i++) {
        strangers += conf->servers[i].role == RAFT_VOTER;
    }
    struct db_stmt *st = authority_rows(state);
    while (authority_next(st, &row)) {
        bool votes = raft_io_votes(conf, core_raft_id(&row.id));
        strangers -= votes;
        fit = fit && (votes || !row.votes || strcmp(row.status, "voter") != 0);
    }
    db_done(st);
    return fit && strangers == 0;
}

struct listed {
    struct uuid id;
    char status[16];
    bool votes;
};

static bool is_listed(const struct listed *all, size_t count, raft_id id)
{
    size_t i = 0;
    while (i < count && core_raft_id(&all[i].id) != id) {
        i++;
    }
    return i < count;
}

/* The state has each authority there ever was. Whom else a leader wrote into the configuration takes the place of one. */
static void drop_stranger(struct authority *a, const struct core_status *s,
                          const struct listed *all, size_t count)
{
    size_t i = 0;
    while (i < s->members_count && is_listed(all, count, s->members[i].id)) {
        i++;
    }
    if (count == 0 || i == s->members_count ||
        (s->members[i].raft_role == RAFT_VOTER &&
         !leaves_a_majority(a, s->members[i].id, "unknown"))) {
        return;
    }
    a->upkeep->change.data = a;
    if (core_remove(a->core, &a->upkeep->change, s->members[i].id, changed) == 0) {
        a->upkeep->change_busy = true;
        log_warn(LOG_AUTHORITY, "removing a Raft member that is not an authority", "raft_id=%llu",
                 s->members[i].id);
    }
}

void members_reconcile(struct authority *a)
{
    struct core_status s;
    core_status(a->core, &s);
    if (s.role != CORE_LEADER || !s.quorum || a->upkeep->change_busy || a->closing) {
        return;
    }
    /* All of them first: a step asks for the same list. */
    struct listed *all = NULL;
    size_t count = 0, at = 0;
    struct authority_row row;
    struct db_stmt *st = authority_rows(a->fsm);
    while (authority_next(st, &row)) {
        all = xrealloc(all, (count + 1) * sizeof *all);
        all[count] = (struct listed){.id = row.id, .votes = row.votes};
        (void)snprintf(all[count].status, sizeof all[count].status, "%s", row.status);
        count++;
    }
    db_done(st);
    while (at < count && !step(a, &s, &all[at].id, all[at].status, all[at].votes)) {
        at++;
    }
    if (at == count) {
        drop_stranger(a, &s, all, count);
    }
    free(all);
}
