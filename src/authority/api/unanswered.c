/* A leader that leaves undone what it is asked for.
 *
 *   passed on to the leader, and no answer for FORWARD_TIMEOUT_MS ─> each other authority is asked to try the same, under its
 *   request id ─┬─ one gets an answer: the leader is well
 *               └─ none does: all of them turn away from that leader (raft_io_leave), and elect another, which decides it
 *
 * No authority turns away by its own word alone: the way from here to the leader may be all that is broken. And none does while the
 * others are no majority without that leader, as in an upgrade: one that is slow is better than none. */
#include "authority/api/call_impl.h"
#include "authority/api/calls.h"
#include "authority/node_api/serve.h"

#include "base/log.h"

#define ROUND_MS (FORWARD_TIMEOUT_MS + 1000) /* the others are to say that there was no answer */

struct question {
    struct fabric_call rpc;
    struct question_round *round;
};

struct question_round {
    struct authority *a;
    raft_id leader;
    bool answered;
    size_t open, agree; /* they tried, too, and got no answer */
    struct question question[RAFT_MSG_SERVERS_MAX];
};

/* Nobody decided whether it is to be done. */
static bool is_undecided(int rc, struct blob body)
{
    bool lost = rc == -ERR_TIMEOUT || rc == -ERR_NO_QUORUM || rc == -ERR_OUTCOME_UNKNOWN ||
                rc == -ERR_CLOSED || rc == -ERR_UNREACHABLE || rc == -ERR_CANCELED;
    return rc == -ERR_NOT_LEADER ||
           (lost && (mp_find(body, "detail").len == 0 || mp_find(body, "outcome").len > 0));
}

/* Of all voters. */
static bool is_majority(const struct core_status *s, size_t count)
{
    size_t voters = 0;
    for (size_t i = 0; i < s->members_count; i++) {
        voters += s->members[i].raft_role == RAFT_VOTER;
    }
    return count > voters / 2;
}

/* This authority, and those that it has a connection to. */
static size_t count_without(struct authority *a, const struct core_status *s, raft_id leader)
{
    size_t count = 0;
    for (size_t i = 0; i < s->members_count; i++) {
        const struct uuid *node = raft_net_node(a, s->members[i].id);
        count += s->members[i].raft_role == RAFT_VOTER && s->members[i].id != leader &&
                 node != NULL &&
                 (uuid_equal(node, &a->cfg.node_id) || fabric_peer_connected(a->cfg.fabric, node));
    }
    return count;
}

static void leave(struct authority *a, raft_id leader)
{
    struct core_status s;
    core_status(a->core, &s);
    if (!a->closing && s.role == CORE_FOLLOWER && s.leader == leader &&
        is_majority(&s, count_without(a, &s, leader))) {
        core_leave(a->core, leader);
    }
}

static void asked(struct fabric_call *call, int rc, struct blob body)
{
    struct question *q = container_of(call, struct question, rpc);
    struct question_round *r = q->round;
    const bool undecided = is_undecided(rc, body);
    r->answered = r->answered || (call->answered && !undecided);
    /* An authority that is not ready to try answers at once that it does not lead. */
    r->agree += call->answered && undecided && rc != -ERR_NOT_LEADER;
    if (--r->open > 0) {
        return;
    }
    if (r->a != NULL) {
        r->a->calling->round = NULL;
        struct core_status s;
        core_status(r->a->core, &s);
        if (!r->answered && is_majority(&s, r->agree + 1)) {
            leave(r->a, r->leader);
        }
    }
    free(r);
}

static void ask_others(struct pending_call *pc)
{
    struct authority *a = pc->a;
    struct core_status s;
    struct buf body;
    core_status(a->core, &s);
    /* What people want, and becomes a command: all else may take its time. */
    if (a->calling->round != NULL || pc->passed_on || pc->kind == 0 || pc->way != WAY_NONE ||
        strcmp(pc->actor_kind, ACTOR_ADMIN) != 0 || s.role != CORE_FOLLOWER || s.leader == 0) {
        return;
    }
    struct question_round *r = xcalloc(1, sizeof *r);
    *r = (struct question_round){.a = a, .leader = s.leader, .open = 1};
    a->calling->round = r;
    buf_init(&body, RPC_FRAME_MAX);
    call_put_op(pc, pc->method, buf_blob(&pc->args), true, &body);
    for (size_t i = 0; i < s.members_count && body.err == 0; i++) {
        const struct uuid *node = raft_net_node(a, s.members[i].id);
        struct question *q = &r->question[i];
        q->round = r;
        if (s.members[i].raft_role == RAFT_VOTER && s.members[i].id != s.leader && node != NULL &&
            !uuid_equal(node, &a->cfg.node_id)) {
            r->open += fabric_call_start(a->cfg.fabric, &q->rpc, node, "op", buf_blob(&body),
                                         ROUND_MS, asked) == 0;
        }
    }
    buf_fini(&body);
    /* The last one that is open is this function. */
    if (--r->open == 0) {
        a->calling->round = NULL;
        free(r);
    }
}

void call_unanswered(struct pending_call *pc)
{
    if (authority_mono_ms() - pc->asked_ms >= FORWARD_TIMEOUT_MS - 100) {
        ask_others(pc);
    }
}

void call_forget_round(struct authority *a)
{
    if (a->calling->round != NULL) {
        a->calling->round->a = NULL;
        a->calling->round = NULL;
    }
}

/* --- who is asked --- */

struct passed {
    struct authority *a;
    struct fabric_request *rq;
    raft_id leader;
};

void call_passed_answered(void *data, int rc, struct blob doc)
{
    struct passed *p = data;
    if (rc != -ERR_CANCELED && is_undecided(rc, doc)) {
        leave(p->a, p->leader);
    }
    fabric_answer(p->rq, rc, doc);
    free(p);
}

void *call_passed(struct authority *a, struct fabric_request *rq)
{
    struct core_status s;
    struct passed *p = xcalloc(1, sizeof *p);
    core_status_brief(a->core, &s);
    *p = (struct passed){.a = a, .rq = rq, .leader = s.leader};
    return p;
}
