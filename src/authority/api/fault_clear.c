/*   clear ─> its time limit is fixed ─> each reachable target: end this fault ─> committed ─> answer
 *
 * An authority that is asked to clear tells the nodes also when it is not the leader, because the fault may be the reason that
 * there is none.
 *
 * A clear can be delayed or repeated at every step, and must not end a fault that was injected after it. So the first authority
 * that receives it fixes the time up to which it covers faults, that time travels to the leader and into the log, and each
 * message to another node names one fault. */
#include "authority/api/calls.h"
#include "authority/api/fault_tell.h"
#include "authority/nouns/operations/fault.h"

#include "base/clock.h"

#define CLEAR_PROMPT_MS 500
#define CLEAR_OF_NOTHING_MS 1 /* a limit that is earlier than every fault */

/* A command on this host shares the host's clock, and its request ID, a UUIDv7, tells when it was run. The request may since have
 * waited in the socket of a frozen daemon, or been repeated. */
static int64_t clear_issued_ms(const struct pending_call *pc, int64_t now_ms)
{
    const uint8_t *id = pc->request_id.b;
    /* Under a clock fault, an ID that this process made for the request has a wrong time. */
    const bool clock_is_shifted = llabs(clock_wall_ms() - now_ms) > CLEAR_PROMPT_MS;
    if (pc->via.authenticated || pc->person.len > 0 || id[6] >> 4 != 7 || clock_is_shifted) {
        return now_ms;
    }
    int64_t made_ms = 0;
    for (int i = 0; i < 6; i++) {
        made_ms = made_ms << 8 | id[i];
    }
    const int64_t age_ms = now_ms - made_ms;
    return age_ms > CLEAR_PROMPT_MS && age_ms < FAULT_LIFE_MAX_MS ? made_ms : now_ms;
}

static bool clear_is_committed(const struct pending_call *pc)
{
    struct buf answer;
    int rc;
    buf_init(&answer, CALL_DOC_MAX);
    const bool found = fsm_find_result(pc->a->fsm, &pc->request_id,
                                       blob_of(pc->request_hash, sizeof pc->request_hash), &rc,
                                       &answer);
    buf_fini(&answer);
    return found;
}

static bool clear_names_a_fault(const struct pending_call *pc)
{
    char text[64];
    mp_find_str(buf_blob(&pc->args), "id", text, sizeof text);
    return text[0] != '\0';
}

/* A fault's time is in the future if a leader's clock is ahead, or has been. The times cannot be compared then, so the
 * request covers every known fault. */
static void clear_cover_future_faults(struct pending_call *pc)
{
    struct authority *a = pc->a;
    const int64_t newest_ms = faults_newest_ms(state_db(a));
    if (newest_ms > clock_host_ms()) {
        pc->faults_until_ms = newest_ms;
    }
}

/* Fixes the limit, once for each call, and ends this node's own faults up to it. */
static void clear_begin(struct pending_call *pc)
{
    struct authority *a = pc->a;
    if (pc->faults_until_ms != 0 || clear_names_a_fault(pc)) {
        return;
    }
    const int64_t issued_ms = clear_issued_ms(pc, clock_host_ms());
    pc->faults_until_ms = issued_ms;
    clear_cover_future_faults(pc);
    /* After a restart without a quorum, this node can have a fault that its state lacks. */
    if (a->cfg.fault != NULL) {
        const struct fault_ask end = {.step = FAULT_END, .received_until_ms = issued_ms};
        (void)a->cfg.fault(a->cfg.data, &end, NULL);
    }
}

/* Writes the ID of the fault that the call names, or "" for all. False: there is no such fault, which the command reports. */
static bool clear_find_fault(struct pending_call *pc, char ret[UUID_TEXT_MAX])
{
    char text[64];
    struct uuid id;
    mp_find_str(buf_blob(&pc->args), "id", text, sizeof text);
    ret[0] = '\0';
    if (text[0] == '\0') {
        return true;
    }
    if (query_resolve(pc->a->fsm, &rows_faults, text, &id, NULL) != 0) {
        return false;
    }
    uuid_format(&id, ret);
    return true;
}

/* Tells the targets of the open faults that were injected until that time. With `done`, the call waits for their answers. */
static void clear_tell(struct pending_call *pc, int64_t until_ms,
                       void (*done)(struct fault_round *r))
{
    char id[UUID_TEXT_MAX];
    struct buf node_ids, fault_ids;
    struct mp_writer nodes, faults;
    uint32_t count = 0;
    int64_t newest_ms = CLEAR_OF_NOTHING_MS;
    buf_init(&node_ids, CALL_DOC_MAX);
    buf_init(&fault_ids, CALL_DOC_MAX);
    mp_writer_init(&nodes, &node_ids);
    mp_writer_init(&faults, &fault_ids);
    if (clear_find_fault(pc, id)) {
        struct db_stmt *st = faults_befall(state_db(pc->a), id, until_ms);
        struct uuid node, fault;
        while (db_step(st) == 1 && uuid_parse(db_col_text(st, "node_id"), &node) == 0 &&
               uuid_parse(db_col_text(st, "fault_id"), &fault) == 0) {
            mp_put_uuid(&nodes, &node);
            mp_put_uuid(&faults, &fault);
            newest_ms = db_col_int(st, "injected_at");
            count++;
        }
        db_done(st);
        /* This node can still have a fault that the state lists as ended. */
        if (uuid_parse(id, &fault) == 0) {
            mp_put_uuid(&nodes, &pc->a->cfg.node_id);
            mp_put_uuid(&faults, &fault);
            count++;
        }
    }
    fault_tell(&(struct fault_told_to){
        .a = pc->a,
        .pc = done != NULL ? pc : NULL,
        .done = done,
        .nodes = &(struct mp_list){.raw = buf_blob(&node_ids), .count = count},
        .ask = &(struct fault_ask){.step = FAULT_END},
        .fault_ids = buf_blob(&fault_ids),
        .until_ms = newest_ms,
        .deadline_ms = FAULT_END_MS});
    buf_fini(&node_ids);
    buf_fini(&fault_ids);
}

void fault_clear_in_reach(struct pending_call *pc)
{
    if (strcmp(pc->method, "fault.clear") == 0 && !pc->dry_run && !clear_is_committed(pc)) {
        clear_begin(pc);
        clear_tell(pc, pc->faults_until_ms, NULL);
    }
}

/* The command ends only the faults whose targets were told, and not one that was injected while they answered. */
static void clear_commit(struct fault_round *r)
{
    struct pending_call *pc = r->pc;
    char silent[512];
    struct buf args;
    struct mp_writer w;
    struct mp_doc d;
    if (call_returned(pc)) {
        return;
    }
    fault_tell_silent(r, silent, sizeof silent);
    buf_init(&args, RPC_FRAME_MAX);
    mp_writer_init(&w, &args);
    mp_doc_begin(&w, &d);
    mp_doc_copy(&w, &d, buf_blob(&pc->args));
    mp_doc_str(&w, &d, "not_reached", silent);
    if (!clear_names_a_fault(pc)) {
        mp_doc_int(&w, &d, "until_ms", r->until_ms);
    }
    mp_doc_end(&w, &d);
    const struct blob view = buf_blob(&args);
    call_execute(pc, pc->method, &view);
    buf_fini(&args);
}

static void clear_again_later(struct fault_round *r)
{
    if (!call_returned(r->pc)) {
        call_wait_leader(r->pc);
    }
}

void call_fault_clear(struct pending_call *pc)
{
    struct core_status s;
    if (pc->dry_run) {
        call_execute(pc, pc->method, NULL);
        return;
    }
    if (call_answer_again(pc)) {
        return;
    }
    clear_begin(pc);
    clear_cover_future_faults(pc); /* A follower that fixed the limit may not have seen them. */
    /* A new leader may not have applied its predecessor's last faults yet. */
    core_status_brief(pc->a->core, &s);
    const bool may_lack_faults = s.quorum && !authority_is_current(pc->a);
    clear_tell(pc, pc->faults_until_ms, may_lack_faults ? clear_again_later : clear_commit);
}
