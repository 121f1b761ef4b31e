#include "agent/access/session_recording.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/text.h"
#include "wire/messages/recording_gap.h"

#define LINGER_MS 3000
#define EXPLAIN_MS 500 /* for the reason to reach the user */

MSG_DEFINE(session_recording_state, SESSION_RECORDING_STATE_FIELDS)

struct recording_limits session_recording_limits(const struct access *a)
{
    const struct config *c = a->cfg.config(a->cfg.data);
    return recording_limits_of(c == NULL ? NULL : &c->body);
}

uint64_t session_recording_check_space(const struct session *s)
{
    const struct recording_limits limits = session_recording_limits(s->a);
    const struct recording_owner owner = recording_owner_of(s->person->login, s->organization);
    char *spool = path_join(s->a->cfg.member->data_dir, RECORDING_SPOOL);
    uint64_t gap = recordings_check_space(spool, recordings_usage_estimate(spool, &limits), 1,
                                          &limits);
    free(spool);
    if (gap == 0) {
        gap = ledger_check(s->a->cfg.spool_ledger, &owner, CAST_DATA_MAX);
    }
    return gap != 0 ? gap : ledger_refusal(s->a->cfg.spool_ledger, &owner, false);
}

struct session_recording *session_recording_new(struct session *s, uint64_t mode)
{
    struct session_recording *r = xcalloc(1, sizeof *r);
    r->session = s;
    r->owner = recording_owner_of(s->person->login, s->organization);
    r->state.mode = mode;
    LIST_INIT(&r->channels);
    buf_init(&r->pending, CMD_BODY_MAX);
    return r;
}

bool session_recording_is_required(const struct session *s)
{
    return s->own_recording != NULL && s->own_recording->state.mode == RECORD_MUST;
}

static void report_recording(const struct session *s, const struct uuid *recording, uint64_t gap)
{
    struct session_report report;
    egress_session_report(s, SESSION_RECORDING, &report);
    report.recording_id = *recording;
    report.recording_gaps = gap;
    report_session(s->a, &report);
}

void report_recording_gap(const struct session *s, uint64_t gap)
{
    report_recording(s, &UUID_NIL, gap);
}

void session_recording_add_gap(struct session_recording *r, uint64_t gap)
{
    gap &= ~RECORDING_PARTIES;
    if ((r->state.gaps & gap) == 0) {
        r->state.gaps |= gap;
        report_recording_gap(r->session, gap);
    }
    cast_mark_gap(&r->cast, gap);
}

void session_recording_fail(struct session_recording *r, uint64_t gap)
{
    char why[DUCT_WHY_MAX];
    session_recording_add_gap(r, gap);
    if (r->state.mode == RECORD_MUST) {
        (void)snprintf(why, sizeof why, "session recording is required, and %s",
                       recording_gap_text(gap));
        egress_session_end(r->session, -ERR_RECORDED, "recording_failed", why);
    }
}

void session_recording_stop(struct session_recording *r, uint64_t gap)
{
    struct session *s = r->session;
    if (r->stopped_ms != 0) {
        return;
    }
    r->stopped_ms = clock_mono_ms();
    r->state.stopped_by = gap;
    cast_stop(&r->cast, gap);
    session_recording_add_gap(r, gap);
    if (r->state.mode == RECORD_MUST && s->reason[0] == '\0') {
        text_copy(s->reason, sizeof s->reason, blob_str("recording_failed"));
    }
}

static uint64_t open_file(struct session_recording *r, unsigned columns, unsigned rows)
{
    const struct session *s = r->session;
    char *title = xasprintf("%s@%s", r->state.of_requests ? s->person->login : r->account,
                            s->resource_name);
    const uint64_t gap = cast_open(&r->cast,
                                   &(struct cast_options){.data_dir = s->a->cfg.member->data_dir,
                                                          .title = title,
                                                          .protocol = r->protocol,
                                                          .limits = session_recording_limits(s->a),
                                                          .ledger = s->a->cfg.spool_ledger,
                                                          .owner = r->owner,
                                                          .id = s->id,
                                                          .began_ms = r->state.began_ms,
                                                          .gaps = r->state.gaps,
                                                          .columns = columns,
                                                          .rows = rows,
                                                          .upload = true});
    free(title);
    return gap;
}

uint64_t session_recording_start(struct session_recording *r, unsigned columns, unsigned rows)
{
    if (r->state.stopped_by != 0) {
        return r->state.stopped_by;
    }
    const bool has_begun = cast_is_open(&r->cast);
    const uint64_t refusal = ledger_refusal(r->session->a->cfg.spool_ledger, &r->owner, has_begun);
    if (has_begun || refusal != 0) {
        return refusal;
    }
    r->state.began_ms = clock_wall_ms();
    const uint64_t gap = open_file(r, columns, rows);
    if (gap == 0) {
        report_recording(r->session, &r->session->id, 0);
    } else {
        r->state.began_ms = 0;
    }
    return gap;
}

bool session_recording_lingers(struct session *s)
{
    struct session_recording *r = s->own_recording;
    if (r == NULL || r->channels_count == 0 || s->a->closing) {
        return false;
    }
    if (r->lingers_ms == 0) {
        r->lingers_ms = clock_mono_ms();
    }
    return clock_mono_ms() - r->lingers_ms < LINGER_MS;
}

void session_recording_close(struct session *s)
{
    struct session_recording *r = s->own_recording;
    if (r == NULL) {
        return;
    }
    ssh_channels_close(r);
    ssh_commands_flush(r);
    /* A session has shown nothing if no login has succeeded, or if recording is required and sshd did not admit it. */
    const bool is_unused = (s->failure != NULL || s->abandoned > 0) && s->successes == s->abandoned;
    if (s->reported && !s->left && r->state.began_ms == 0 && r->state.gaps == 0 && !is_unused &&
        s->streams_total > 0 && (r->state.mode != RECORD_MUST || r->state.admitted)) {
        report_recording_gap(s, RECORDING_GAP_NOT_STARTED);
    }
    cast_close(&r->cast, !s->left);
    buf_fini(&r->pending);
    free(r);
    s->own_recording = NULL;
}

void session_recordings_tick(struct access *a, uint64_t now_ms)
{
    struct session *next;
    for (struct session *s = LIST_FIRST(&a->sessions); s != NULL; s = next) {
        next = LIST_NEXT(s, entry_);
        struct session_recording *r = s->own_recording;
        if (r != NULL) {
            r->cast.limits = session_recording_limits(s->a);
            ssh_commands_tick(r, now_ms);
        }
        if (r != NULL && r->state.of_requests && cast_flush(&r->cast) != 0) {
            session_recording_stop(r, r->cast.stopped_by);
        }
        if (session_recording_is_required(s) && r->stopped_ms != 0 &&
            now_ms > r->stopped_ms + EXPLAIN_MS) {
            session_recording_fail(r, r->state.stopped_by);
        } else if (r == NULL || !r->state.of_requests) {
            ssh_recording_check(s, now_ms);
        }
    }
}

void session_recording_save(struct session *s, struct buf *out)
{
    struct session_recording *r = s->own_recording;
    if (r != NULL) {
        ssh_commands_flush(r);
        struct session_recording_state state = r->state;
        state.away += r->channels_count;
        /* Each connection that closes now may still report its request, and the authority ignores a batch number that it has seen. */
        state.batch += s->streams_now;
        msg_encode(&session_recording_state_desc, &state, out);
    }
}

void session_recording_restore(struct session *s, struct blob saved)
{
    struct session_recording_state state;
    if (saved.len == 0 ||
        msg_decode(&session_recording_state_desc, MSG_LENIENT, saved, &state) != 0) {
        return;
    }
    struct session_recording *r = session_recording_new(s, state.mode);
    s->own_recording = r;
    r->state = state;
    r->restored_ms = clock_mono_ms();
    const uint64_t gap = state.began_ms == 0 ? 0 : open_file(r, 80, 24);
    if (state.stopped_by == 0) {
        r->state.stopped_by = gap; /* the next event of a recorder reports it */
    }
}
