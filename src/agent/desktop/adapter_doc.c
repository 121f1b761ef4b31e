/* What is told of sessions, wherever: `rap workspace show`, the API, status and telemetry carry the same object. */
#include "agent/desktop/adapter.h"

#define SNAPSHOT_SCHEMA "rap.remote_workspace_adapter_session_snapshot.v1"
#define SUMMARY_SCHEMA "rap.remote_workspace_adapter_terminal_session_summary.v1"
#define DIAGNOSTICS_SCHEMA "rap.remote_workspace_adapter_mailbox_diagnostics.v1"

/* What a preflight finds, and what somebody has to do then. */
struct diagnosis {
    const char *state, *status, *severity, *action, *reason, *summary;
    const char *steps[3]; /* that are required */
};
static const struct diagnosis diagnoses[] = {
    {"ready",
     "ready",
     "info",
     "resume",
     "newer_events_retained",
     "newer events are available: continue reading",
     {NULL}},
    {"caught_up",
     "caught_up",
     "info",
     "none",
     "no_newer_events",
     "no newer events are available",
     {NULL}},
    {"stale_cursor",
     "stale",
     "warning",
     "reset_consumer_and_resync",
     "events_dropped_before_read",
     "events were dropped before they were read: reset the consumer and resynchronize",
     {"reset_cursor", "full_adapter_resync", "resume_from_checkpoint"}}};

/* What a preflight tells; programs ask by name. */
static const char *const features[] = {"retained_window", "remediation_checklist", "attention",
                                       "operator_count"};

void adapter_put_stream(const struct uuid *resource_id, struct mp_writer *w, struct mp_doc *d)
{
    char path[sizeof BATCH_PATH_HEAD + UUID_TEXT_MAX + sizeof BATCH_PATH_TAIL] = BATCH_PATH_HEAD;
    (void)uuid_format(resource_id, path + sizeof BATCH_PATH_HEAD - 1);
    (void)snprintf(path + strlen(path), sizeof BATCH_PATH_TAIL, "%s", BATCH_PATH_TAIL);
    mp_doc_str(w, d, "stream_path", path);
    mp_doc_str(w, d, "stream_media_type", BATCH_MEDIA_TYPE);
}

void adapter_put_counts(const struct adapter_counts *n, struct mp_writer *w, struct mp_doc *d)
{
#define X(name) mp_doc_int(w, d, #name, (int64_t)n->name);
    ADAPTER_COUNTERS(X)
#undef X
}

static void put_texts(const char *const *text, size_t count, struct mp_writer *w)
{
    mp_put_array(w, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        mp_put_str(w, text[i]);
    }
}

static void put_features(struct mp_writer *w, struct mp_doc *d)
{
    struct mp_doc all;
    mp_doc_str(w, d, "diagnostics_schema_version", DIAGNOSTICS_SCHEMA);
    mp_doc_key(w, d, "diagnostics_contract");
    put_texts(features, ARRAY_SIZE(features), w);
    mp_doc_key(w, d, "diagnostics_features");
    mp_doc_begin(w, &all);
    for (size_t i = 0; i < ARRAY_SIZE(features); i++) {
        mp_doc_bool(w, &all, features[i], true);
    }
    mp_doc_end(w, &all);
}

static void put_checklist(const struct diagnosis *is, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_doc one;
    uint32_t required = 0;
    while (required < ARRAY_SIZE(is->steps) && is->steps[required] != NULL) {
        required++;
    }
    mp_doc_key(w, d, "remediation_checklist");
    mp_put_array(w, required);
    for (uint32_t i = 0; i < required; i++) {
        mp_doc_begin(w, &one);
        mp_doc_str(w, &one, "step", is->steps[i]);
        mp_doc_bool(w, &one, "required", true);
        mp_doc_bool(w, &one, "satisfied", false);
        mp_doc_end(w, &one);
    }
    mp_doc_str(w, d, "remediation_checklist_status", required > 0 ? "pending" : "satisfied");
    mp_doc_int(w, d, "remediation_total_count", required);
    mp_doc_int(w, d, "remediation_required_count", required);
    mp_doc_int(w, d, "remediation_satisfied_count", 0);
    mp_doc_int(w, d, "remediation_pending_count", required);
}

static void put_status_counts(const struct adapter_counts *n, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_doc map;
    mp_doc_key(w, d, "operator_status_counts");
    mp_doc_begin(w, &map);
    mp_doc_int(w, &map, "ready", (int64_t)n->preflight_ready_total);
    mp_doc_int(w, &map, "caught_up", (int64_t)n->preflight_caught_up_total);
    mp_doc_int(w, &map, "stale", (int64_t)n->preflight_stale_total);
    mp_doc_end(w, &map);
    mp_doc_key(w, d, "operator_severity_counts");
    mp_doc_begin(w, &map);
    mp_doc_int(w, &map, "info", (int64_t)(n->preflight_ready_total + n->preflight_caught_up_total));
    mp_doc_int(w, &map, "warning", (int64_t)n->preflight_stale_total);
    mp_doc_end(w, &map);
}

static void put_attention(const struct adapter_counts *n, struct mp_writer *w, struct mp_doc *d)
{
    const uint64_t stale = n->preflight_stale_total;
    mp_doc_str(w, d, "preflight_attention_status",
               n->preflight_total == 0 ? "unknown"
               : stale == 0            ? "clean"
               : stale == 1            ? "attention_needed"
                                       : "repeated_resync_required");
    mp_doc_str(w, d, "preflight_attention_reason",
               n->preflight_total == 0 ? "no_preflight_observed"
               : stale == 0            ? "clean"
               : stale == 1            ? "single"
                                       : "repeated");
}

void adapter_put_preflight(const struct adapter_session *s, struct mp_writer *w, struct mp_doc *d)
{
    const struct adapter_preflight *p = &s->preflight;
    const struct diagnosis *is = &diagnoses[p->state];
    struct mp_doc map;
    mp_doc_time(w, d, "preflight_at", p->at_ms);
    mp_doc_str(w, d, "consumer_id", p->consumer);
    mp_doc_str(w, d, "cursor_provenance", p->by_ack ? "ack" : "checkpoint");
    mp_doc_int(w, d, "cursor_sequence", (int64_t)p->cursor);
    mp_doc_int(w, d, "first_retained_sequence", (int64_t)p->first);
    mp_doc_int(w, d, "last_retained_sequence", (int64_t)p->last);
    mp_doc_int(w, d, "missing_dropped_count", (int64_t)p->missing);
    mp_doc_int(w, d, "dropped_total", (int64_t)s->n.mailbox_dropped_total);
    mp_doc_int(w, d, "next_window_count", (int64_t)p->next);
    mp_doc_bool(w, d, "stale_cursor", p->missing > 0);
    mp_doc_str(w, d, "diagnostic_state", is->state);
    mp_doc_str(w, d, "operator_status", is->status);
    mp_doc_str(w, d, "operator_severity", is->severity);
    mp_doc_str(w, d, "operator_summary", is->summary);
    mp_doc_str(w, d, "recommended_action", is->action);
    mp_doc_str(w, d, "action_reason", is->reason);
    mp_doc_key(w, d, "action_context");
    mp_doc_begin(w, &map);
    mp_doc_int(w, &map, "cursor_sequence", (int64_t)p->cursor);
    mp_doc_int(w, &map, "first_retained_sequence", (int64_t)p->first);
    mp_doc_int(w, &map, "last_retained_sequence", (int64_t)p->last);
    mp_doc_int(w, &map, "missing_dropped_count", (int64_t)p->missing);
    mp_doc_int(w, &map, "next_window_count", (int64_t)p->next);
    mp_doc_end(w, &map);
    mp_doc_key(w, d, "operator_summary_fields");
    mp_doc_begin(w, &map);
    mp_doc_str(w, &map, "consumer_id", p->consumer);
    mp_doc_int(w, &map, "missing_dropped_count", (int64_t)p->missing);
    mp_doc_int(w, &map, "next_window_count", (int64_t)p->next);
    mp_doc_end(w, &map);
    put_checklist(is, w, d);
    put_attention(&s->n, w, d);
    put_status_counts(&s->n, w, d);
    put_features(w, d);
}

/* --- a session --- */

static void put_reading(const struct adapter_reading *r, struct mp_writer *w, struct mp_doc *d)
{
    struct mp_doc one;
    if (r->at_ms != 0) {
        mp_doc_key(w, d, "last_mailbox_read");
        mp_doc_begin(w, &one);
        mp_doc_time(w, &one, "read_at", r->at_ms);
        mp_doc_str(w, &one, "consumer_id", r->consumer);
        mp_doc_str(w, &one, "resume_from", r->resume);
        mp_doc_int(w, &one, "after_sequence", (int64_t)r->after);
        mp_doc_int(w, &one, "returned_count", (int64_t)r->returned);
        mp_doc_int(w, &one, "skipped_count", (int64_t)r->skipped);
        mp_doc_end(w, &one);
    }
}

static void put_session(const struct adapter_session *s, struct mp_writer *w)
{
    struct mp_doc d;
    mp_doc_begin(w, &d);
    mp_doc_str(w, &d, "adapter_session_id", s->id);
    mp_doc_str(w, &d, "adapter_runtime_id", s->runtime);
    mp_doc_str(w, &d, "session_state", adapter_state_name(s->state));
    mp_doc_str(w, &d, "login", s->login);
    mp_doc_str(w, &d, "resource_name", s->resource);
    mp_doc_uuid(w, &d, "lease_id", &s->lease_id);
    mp_doc_uuid(w, &d, "resource_id", &s->resource_id);
    mp_doc_uuid(w, &d, "route_id", &s->route_id);
    if (!s->probe) {
        mp_doc_uuid(w, &d, "session_id", &s->session_id);
    }
    adapter_put_stream(&s->resource_id, w, &d);
    mp_doc_str(w, &d, "payload_traffic", s->probe ? "none" : "frame_batches");
    mp_doc_time(w, &d, "created_at", s->created_ms);
    mp_doc_time(w, &d, "bound_at", s->bound_ms);
    mp_doc_time(w, &d, "last_activity_at", s->active_ms);
    mp_doc_time(w, &d, "last_backpressure_at", s->backpressure_ms);
    mp_doc_int(w, &d, "queue_capacity", ADAPTER_QUEUE);
    mp_doc_int(w, &d, "queue_depth", (int64_t)s->depth);
    mp_doc_int(w, &d, "mailbox_capacity", ADAPTER_EVENTS);
    mp_doc_int(w, &d, "mailbox_depth", (int64_t)(s->sequence + 1 - s->first));
    mp_doc_int(w, &d, "latest_sequence", s->last.sequence);
    mp_doc_str(w, &d, "latest_channel_class",
               s->last.channel == 0 ? "" : batch_channel_of(s->last.channel)->name);
    mp_doc_int(w, &d, "latest_frame_count", s->last.frames);
    put_reading(&s->read, w, &d);
    adapter_put_counts(&s->n, w, &d);
    mp_doc_end(w, &d);
}

static void put_terminal(const struct adapter_session *s, struct mp_writer *w, struct mp_doc *d)
{
    static const char *const contract[] = {"adapter_session_id", "session_state", "reason",
                                           "controlled_at"};
    struct mp_doc one;
    mp_doc_key(w, d, s != NULL ? "terminal_session_summary" : "no_session_summary");
    mp_doc_begin(w, &one);
    mp_doc_str(w, &one, "schema_version", SUMMARY_SCHEMA);
    if (s != NULL) {
        mp_doc_str(w, &one, "adapter_session_id", s->id);
        mp_doc_str(w, &one, "session_state", adapter_state_name(s->state));
        mp_doc_str(w, &one, "reason", s->reason);
        mp_doc_time(w, &one, "controlled_at", s->control_ms);
    }
    mp_doc_key(w, &one, "summary_contract");
    put_texts(contract, ARRAY_SIZE(contract), w);
    mp_doc_key(w, &one, "summary_features");
    mp_put_array(w, 1);
    mp_put_str(w, s != NULL ? "terminal_session" : "no_history");
    mp_doc_end(w, &one);
}

/* Fresh, active and terminal exclude each other: which it is decides what is there. */
static void put_readiness(const struct adapters *all, struct mp_writer *w, struct mp_doc *d)
{
    const struct adapter_session *s = all->current, *over = all->over;
    struct mp_doc r, p;
    mp_doc_key(w, d, "adapter_runtime_readiness");
    mp_doc_begin(w, &r);
    mp_doc_bool(w, &r, "ready", s != NULL);
    mp_doc_str(w, &r, "status",
               s != NULL      ? "ready"
               : over != NULL ? "idle"
                              : "waiting_for_session");
    if (s != NULL) {
        const struct adapter_consumer *c = NULL;
        for (size_t i = 0; i < ADAPTER_CONSUMERS; i++) {
            c = s->consumers[i].id[0] != '\0' && (c == NULL || s->consumers[i].read_ms > c->read_ms)
                    ? &s->consumers[i]
                    : c;
        }
        mp_doc_str(w, &r, "adapter_session_id", s->id);
        mp_doc_str(w, &r, "current_session_lifecycle_state", adapter_state_name(s->state));
        mp_doc_str(w, &r, "diagnostic_state",
                   s->preflight.at_ms == 0 ? "unknown" : diagnoses[s->preflight.state].state);
        mp_doc_int(w, &r, "mailbox_depth", (int64_t)(s->sequence + 1 - s->first));
        mp_doc_str(w, &r, "last_consumer_id", c != NULL ? c->id : "");
        mp_doc_int(w, &r, "last_cursor_sequence", c != NULL ? (int64_t)c->checkpoint : 0);
        mp_doc_int(w, &r, "lag", c != NULL ? (int64_t)(s->sequence - c->checkpoint) : 0);
        mp_doc_int(w, &r, "returned_total", (int64_t)s->n.mailbox_returned_total);
        mp_doc_int(w, &r, "skipped_total", (int64_t)s->n.mailbox_skipped_total);
        mp_doc_int(w, &r, "preflight_total", (int64_t)s->n.preflight_total);
        put_attention(&s->n, w, &r);
        put_status_counts(&s->n, w, &r);
        if (s->preflight.at_ms != 0) {
            mp_doc_key(w, &r, "last_preflight");
            mp_doc_begin(w, &p);
            adapter_put_preflight(s, w, &p);
            mp_doc_end(w, &p);
        }
    } else {
        if (over != NULL) {
            mp_doc_str(w, &r, "last_session_state", adapter_state_name(over->state));
        }
        put_terminal(over, w, &r);
    }
    mp_doc_end(w, &r);
}

/* What a worker speaks, and over what: the way of the lease, and no other. */
static void put_channels(struct mp_writer *w, struct mp_doc *d)
{
    static const char *const ways[] = {
        [BATCH_TO_PAGE] = "to_page", [BATCH_TO_WORKER] = "to_worker", [BATCH_BOTH] = "both"};
    struct mp_doc map;
    mp_doc_key(w, d, "channel_map");
    mp_doc_begin(w, &map);
    for (uint8_t i = 1; i < (uint8_t)CHANNELS_END; i++) {
        mp_doc_str(w, &map, batch_channel_of(i)->name, ways[batch_channel_of(i)->way]);
    }
    mp_doc_end(w, &map);
    mp_doc_bool(w, d, "adapter_contract_probe", true);
    mp_doc_str(w, d, "requires", "fabric_service_channel");
    mp_doc_bool(w, d, "backend_relay_steady_state", false);
}

int adapters_put(const struct adapters *all, bool terminal, uint64_t limit, struct mp_writer *w,
                 struct mp_doc *d, struct errmsg *em)
{
    uint32_t active = 0, over = 0;
    if (limit == 0 || limit > ADAPTER_SESSIONS_MAX) {
        return errmsg_set(em, -ERR_INVALID, "limit must be between 1 and %d", ADAPTER_SESSIONS_MAX);
    }
    mp_doc_str(w, d, "schema_version", SNAPSHOT_SCHEMA);
    mp_doc_key(w, d, "sessions");
    size_t at = mp_list_begin(w);
    for (size_t i = 0; i < ADAPTER_SESSIONS_MAX; i++) {
        const struct adapter_session *s = all->session[i];
        const bool is_over = s != NULL && adapter_is_over(s->state);
        if (s != NULL && (!is_over || terminal) && active + over < limit) {
            put_session(s, w);
            active += !is_over;
            over += is_over;
        }
    }
    mp_list_end(w, at, active + over);
    mp_doc_int(w, d, "active_count", active);
    mp_doc_int(w, d, "terminal_count", over);
    put_channels(w, d);
    adapter_put_counts(&all->n, w, d);
    mp_doc_str(w, d, "last_control_action", all->control_action);
    mp_doc_str(w, d, "last_control_session_id", all->control_session);
    mp_doc_str(w, d, "last_control_state",
               all->control_action[0] == '\0' ? "" : adapter_state_name(all->control_state));
    put_reading(&all->read, w, d);
    if (all->rejected.reason != NULL) {
        const struct batch_channel_is *channel = batch_channel_of(all->rejected.batch.channel);
        mp_doc_str(w, d, "last_rejected_reason", all->rejected.reason);
        mp_doc_str(w, d, "last_rejected_channel", channel != NULL ? channel->name : "unknown");
        mp_doc_int(w, d, "last_rejected_sequence", all->rejected.batch.sequence);
        mp_doc_time(w, d, "last_rejected_at", all->rejected.at_ms);
    }
    put_readiness(all, w, d);
    return 0;
}
