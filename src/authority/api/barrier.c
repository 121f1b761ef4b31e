/* The read barrier. An authority's state may lack committed entries: a follower lags, a new leader has not applied the
 * last entries of its predecessor, and a deposed leader does not know that it is deposed. A call therefore waits until
 * the state has everything that was committed before the call began (consensus/core_read.c).
 *
 *     call_read_confirmed   on any authority, which gets the index to wait for from the leader
 *     call_is_confirmed     on the leader, for calls that only the leader answers
 *
 * The caller was admitted against the older state, so both check the caller's rights again. */
#include "authority/api/call_impl.h"

/* Returns false if the call has been answered, or waits for the next leader. */
static bool has_passed(struct pending_call *pc, int rc)
{
    struct errmsg em = ERRMSG_INIT;
    if (call_returned(pc)) {
        return false;
    }
    if (rc == -ERR_CANCELED) {
        call_answer(pc, rc, blob_of(NULL, 0));
        return false;
    }
    if (rc != 0) {
        call_wait_leader(pc);
        return false;
    }
    if (pc->person.len > 0 && (rc = person_admit_again(pc->a, buf_blob(&pc->person), pc->method,
                                                       buf_blob(&pc->args), &pc->who, &em)) != 0) {
        call_answer_text(pc, rc, &em);
        return false;
    }
    return true;
}

static void read_ready(struct core_read *r, int rc, uint64_t index)
{
    struct pending_call *pc = r->data;
    (void)index;
    if (has_passed(pc, rc)) {
        call_answer_read(pc);
    }
}

static void read_index_answered(struct fabric_call *call, int rc, struct blob body)
{
    struct pending_call *pc = call->data;
    if (call_returned(pc)) {
        return;
    }
    if (rc != 0) {
        call_wait_leader(pc);
        return;
    }
    call_store_seen(pc, body);
    pc->state = CALL_WAIT_APPLIED;
    pc->read = (struct core_read){.data = pc};
    rc = core_wait_applied(pc->a->core, &pc->read, (uint64_t)mp_find_int(body, "index"),
                           read_ready);
    if (rc != 0) {
        call_answer_no_quorum(pc);
        return;
    }
    pc->outstanding = true;
}

void call_read_confirmed(struct pending_call *pc, bool leader)
{
    pc->read = (struct core_read){.data = pc};
    int rc;
    if (leader) {
        pc->state = CALL_READ_INDEX;
        rc = core_read_index(pc->a->core, &pc->read, read_ready);
        pc->outstanding = rc == 0;
    } else {
        rc = call_forward(pc, "read.index", call_seen_args(pc), read_index_answered);
    }
    if (rc != 0) {
        call_wait_leader(pc);
    }
}

static void leader_confirmed(struct core_read *r, int rc, uint64_t index)
{
    struct pending_call *pc = r->data;
    (void)index;
    if (has_passed(pc, rc)) {
        pc->confirmed = true;
        call_begin(pc);
    }
}

bool call_is_confirmed(struct pending_call *pc)
{
    if (pc->confirmed) {
        return true;
    }
    pc->read = (struct core_read){.data = pc};
    /* Any host on the network may ask to join, and any user of a member for a login. */
    const bool untrusted = strcmp(pc->actor_kind, ACTOR_NODE) == 0;
    const int rc = (untrusted ? core_read_index_patient : core_read_index)(pc->a->core, &pc->read,
                                                                           leader_confirmed);
    if (rc == 0) {
        pc->state = CALL_CONFIRM;
        pc->outstanding = true;
    } else {
        /* A leader has no quorum until the first responses after its election, and whenever its followers are late by
         * half an election timeout. The call waits for that, as it does for an election. */
        call_wait_leader(pc);
    }
    return false;
}

void call_refuse(struct pending_call *pc, int rc, const struct errmsg *em)
{
    if (call_is_confirmed(pc)) {
        call_answer_text(pc, rc, em);
    }
}

void call_read_barrier(struct pending_call *pc)
{
    call_answer(pc, 0, blob_of(NULL, 0));
}

void authority_barrier(struct authority *a, uint32_t timeout_ms, authority_call_cb cb, void *data)
{
    authority_call(a, &(struct authority_call){.method = READ_BARRIER_METHOD,
                                               .actor_kind = ACTOR_SYSTEM,
                                               .actor_id = "",
                                               .timeout_ms = timeout_ms,
                                               .cb = cb,
                                               .data = data});
}

bool authority_method_is_local(const char *method)
{
    return call_way(method) == WAY_LOCAL;
}
