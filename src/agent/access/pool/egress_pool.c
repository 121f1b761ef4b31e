/* What a serving node does as one member of a pool (decision 0343).
 *
 * If the entry node has another member, a fault of this node refuses the stream before any application data has passed. The entry
 * node may also ask two members at once and close the slower stream. An answered stream is therefore tentative until the client's
 * first frame shows that it was chosen. */
#include "agent/access/egress_impl.h"

#include "agent/access/login_failures.h"
#include "agent/access/mysql_abandon.h"
#include "agent/access/session_recording.h"
#include "agent/access/signing_impl.h"
#include "base/clock.h"
#include "base/file.h"
#include "wire/messages/recording_gap.h"

#include <unistd.h>

void egress_set_fault(struct stream *st, enum member_fault fault)
{
    struct way *w = st->way;
    uint8_t notice[MEMBER_FAULT_NOTICE_BYTES];
    if (fault == MEMBER_FAULT_NONE || st->fault != MEMBER_FAULT_NONE) {
        return;
    }
    st->fault = fault;
    if (w != NULL && st->is_answered) {
        /* Without the notice, the entry node learns of the fault from its next connection. */
        (void)w->link.send(w->link.data, member_fault_put_notice(fault, notice));
    }
}

void egress_note_outcome(struct stream *st, enum member_fault fault, const char *cause)
{
    struct serving_outcome outcome = {.fault = fault,
                                      .cause = cause,
                                      .with_secret = egress_injected_protocol(st).len > 0,
                                      .role = st->rights.accounts};
    if (fault == MEMBER_FAULT_CREDENTIAL && st->signing != NULL) {
        outcome.secret = st->signing->talk.secret;
    }
    egress_set_fault(st, fault);
    login_failures_note(st->session, &outcome);
}

static bool has_grant_that_must_record(const struct config_lease *l)
{
    struct mp_list rest = l->grants;
    for (struct lease_grant grant; lease_grants_next(&rest, &grant);) {
        if (grant.ssh_record >= RECORD_MUST) {
            return true;
        }
    }
    return false;
}

/* A file system that has become read-only still reports free space. */
static uint64_t check_spool(const struct session *s)
{
    const uint64_t gap = session_recording_check_space(s);
    char *spool = path_join(s->a->cfg.member->data_dir, RECORDING_SPOOL);
    const bool is_writable = access(spool, W_OK) == 0;
    free(spool);
    return gap != 0 || is_writable ? gap : RECORDING_GAP_DISK_FULL;
}

int egress_check_recording_space(struct stream *st, const struct config_lease *l, struct errmsg *em)
{
    const struct session_recording *r = st->session->own_recording;
    if (!st->has_alternative || lease_family(l) == FAMILY_OTHER ||
        (r != NULL && cast_is_open(&r->cast)) || !has_grant_that_must_record(l)) {
        return 0;
    }
    const uint64_t gap = check_spool(st->session);
    if (gap == 0) {
        return 0;
    }
    const int rc = errmsg_set(em, -ERR_RECORDED, "session recording is required, and %s",
                              recording_gap_text(gap));
    egress_note_outcome(st, MEMBER_FAULT_RECORDING, em->text);
    return rc;
}

/* A desktop's login precedes the answer, and a subnet's client uses several gateways at once. */
bool egress_awaits_choice(const struct stream *st)
{
    return st->has_alternative && st->way != NULL && !st->session->network && st->desk[0] == '\0' &&
           !blob_equal(egress_injected_protocol(st), blob_str("vnc"));
}

void egress_abandon_tentative(struct stream *st)
{
    if (st->is_tentative && st->is_mysql && st->tcp != NULL && !st->duct.over) {
        (void)uv_read_stop((uv_stream_t *)st->tcp); /* always 0 */
        mysql_abandon(st->tcp);
    }
}

/* OpenSSH penalizes an address by one second for each connection without a login, and blocks it at 15 seconds. */
bool egress_admit_target_check(const struct access_request *rq, const struct config_lease *l)
{
    static struct budget checks; /* by resource */
    static const struct budget_rate rate = {.burst = 10, .per_minute = 40};
    return rq->has_alternative && rq->stream != 0 && !rq->resume &&
           blob_equal(l->protocol, blob_str("ssh")) &&
           budget_take(&checks, blob_of(&l->resource_id, sizeof l->resource_id), &rate,
                       clock_mono_ms());
}

void egress_pass_target_check(struct stream *st)
{
    const struct way *w = st->way;
    AUTO_BUF(frame, ACCESS_FRAME_MAX);
    msg_encode(&access_answer_desc, &(struct access_answer){.node_id = st->session->a->node_id},
               &frame);
    if (w != NULL) {
        (void)w->link.send(w->link.data, buf_blob(&frame)); /* The stream ends either way. */
    }
    duct_end(&st->duct, 0, "");
}

/* The hold may have moved to another member. The session then ends with its last stream. */
void egress_give_up_hold(struct session *s)
{
    const struct stream *st;
    LIST_FOREACH(st, &s->streams, entry_)
    {
        if (st->way != NULL) {
            s->held = false;
            return;
        }
    }
    egress_session_end(s, -ERR_TIMEOUT, "network_lost",
                       "the client was unreachable for five minutes");
}
