/* Connects the observer of a Kubernetes or database connection to its duct and to the session's recording. */
#include "agent/access/session_recording.h"

#include "agent/observer/insert_groups.h"
#include "agent/observer/observer.h"
#include "base/text.h"

struct stream_transcript {
    struct transcript base;
    struct stream *stream;
    struct insert_groups groups;
    struct buf line;
    uint64_t connection;
    char size[16]; /* of its terminal; "": unknown */
    bool unreadable;
};

static struct stream_transcript *from_base(struct transcript *t)
{
    return container_of(t, struct stream_transcript, base);
}

static struct session_recording *recording_of(struct transcript *t)
{
    return from_base(t)->stream->session->own_recording;
}

static void queue_line(struct transcript *t, char kind, struct blob data)
{
    struct session_recording *r = recording_of(t);
    if (cast_is_open(&r->cast)) {
        cast_queue(&r->cast, kind, data);
    }
}

/* The terminals of a session share one screen. As for SSH, a marker names the channel whenever another one has output. */
static void on_terminal(struct transcript *t, char kind, struct blob data)
{
    struct stream_transcript *own = from_base(t);
    struct session_recording *r = recording_of(t);
    const bool was_shown = r->shown_channel == own->connection;
    r->shown_channel = own->connection;
    if (kind == 'r') {
        text_copy(own->size, sizeof own->size, data);
    }
    if (kind == 'm' || !was_shown) {
        buf_clear(&own->line);
        buf_addf(&own->line, "channel %llu%s", (unsigned long long)own->connection,
                 kind == 'm' ? ": " : "");
        buf_add(&own->line, data.data, kind == 'm' ? data.len : 0);
        queue_line(t, 'm', buf_blob(&own->line));
    }
    if (own->size[0] != '\0' && (kind == 'r' || !was_shown)) {
        queue_line(t, 'r', blob_str(own->size));
    }
    if (kind == 'o') {
        queue_line(t, 'o', data);
    }
}

static void store_event(struct insert_groups *g, enum event_verb verb, struct blob name,
                        struct blob text)
{
    struct stream_transcript *own = container_of(g, struct stream_transcript, groups);
    const struct recording_event e = {
        .connection = own->connection, .verb = verb, .name = name, .text = text};
    if (own->stream->session->summary != NULL) {
        database_summary_count(own->stream->session->summary, &e);
    }
    buf_clear(&own->line);
    recording_event_put(&e, &own->line);
    queue_line(&own->base, 'e', buf_blob(&own->line));
}

static void on_event(struct transcript *t, enum event_verb verb, struct blob name, struct blob text)
{
    insert_groups_add_event(&from_base(t)->groups, verb, name, text);
}

static void on_insert(struct transcript *t, const struct recorded_insert *insert)
{
    insert_groups_add_insert(&from_base(t)->groups, insert);
}

static void on_audit(struct transcript *t, struct ssh_command entry, struct blob text)
{
    entry.channel = from_base(t)->connection;
    ssh_commands_add(recording_of(t), "", entry, text);
}

static void on_gap(struct transcript *t, enum recording_gap gap)
{
    from_base(t)->unreadable = from_base(t)->unreadable || gap == RECORDING_GAP_UNREADABLE;
    session_recording_add_gap(recording_of(t), gap);
}

int stream_transcript_flush(struct stream *st, struct errmsg *em)
{
    struct session_recording *r = st->session->own_recording;
    if (st->transcript == NULL) {
        return 0;
    }
    const bool must = st->rights.record == RECORD_MUST;
    uint64_t gap = session_recording_start(r, 80, 24);
    gap = gap != 0 ? gap : cast_flush(&r->cast);
    if (gap != 0) {
        /* The session then closes, so that the user's next connection begins a new recording. */
        r->state.mode = must ? RECORD_MUST : r->state.mode;
        session_recording_stop(r, gap);
        egress_set_fault(st, must ? MEMBER_FAULT_RECORDING : MEMBER_FAULT_NONE);
    } else if (from_base(st->transcript)->unreadable) {
        gap = RECORDING_GAP_UNREADABLE;
    }
    return gap == 0 || !must
               ? 0
               : errmsg_set(em, -ERR_RECORDED, "session recording is required, and %s",
                            recording_gap_text(gap));
}

int stream_transcript_open(struct stream *st, enum protocol_family family, struct errmsg *em)
{
    static const char *const protocols[] = {[FAMILY_KUBERNETES] = "kubernetes",
                                            [FAMILY_POSTGRES] = "postgres",
                                            [FAMILY_MYSQL] = "mysql"};
    struct session *s = st->session;
    if (s->own_recording == NULL) {
        s->own_recording = session_recording_new(s, RECORD_TRY);
        s->own_recording->state.of_requests = true;
    }
    s->own_recording->protocol = protocols[family];
    struct stream_transcript *t = xcalloc(1, sizeof *t);
    *t = (struct stream_transcript){.base = {.record = st->rights.record,
                                             .event = on_event,
                                             .insert = on_insert,
                                             .terminal = on_terminal,
                                             .audit = on_audit,
                                             .gap = on_gap},
                                    .stream = st,
                                    .groups.event = store_event,
                                    .connection = ++s->own_recording->state.last_channel};
    buf_init(&t->line, EVENT_LINE_MAX);
    st->transcript = &t->base;
    return stream_transcript_flush(st, em);
}

void stream_transcript_tick(struct stream *st)
{
    if (st->transcript != NULL) {
        insert_groups_tick(&from_base(st->transcript)->groups);
    }
}

bool stream_is_unreadable(const struct stream *st)
{
    return st->transcript != NULL && from_base(st->transcript)->unreadable;
}

bool stream_may_pass(struct stream *st, const char *refusal)
{
    struct errmsg em = ERRMSG_INIT;
    int rc = stream_transcript_flush(st, &em);
    if (rc == 0 && refusal != NULL) {
        rc = errmsg_set(&em, -ERR_DENIED, "%s", refusal);
    }
    if (rc != 0) {
        duct_end(&st->duct, rc, em.text);
    }
    return rc == 0;
}

static size_t on_client_bytes(void *data, struct blob bytes)
{
    struct stream *st = data;
    const size_t admitted = st->observer->from_client(st->observer, bytes);
    return stream_may_pass(st, st->observer->refusal) ? admitted : 0;
}

static bool on_server_bytes(void *data, struct blob bytes)
{
    struct stream *st = data;
    st->observer->from_server(st->observer, bytes);
    return stream_may_pass(st, st->observer->refusal);
}

void stream_observe(struct stream *st, struct observer *observer, struct buf *from_client,
                    struct blob from_server)
{
    st->observer = observer;
    st->by_tls = true;
    st->duct.admit = on_client_bytes;
    st->duct.inspect = on_server_bytes;
    if (from_server.len > 0) {
        (void)on_server_bytes(st, from_server);
    }
    if (from_client->len > 0 && !st->duct.over) {
        from_client->len = on_client_bytes(st, buf_blob(from_client));
    }
}

void stream_transcript_close(struct stream *st)
{
    if (st->observer != NULL) {
        st->observer->free(st->observer);
    }
    if (st->transcript != NULL) {
        struct errmsg em = ERRMSG_INIT;
        transcript_add(st->transcript, EVENT_CLOSE, blob_str(""), blob_str(""));
        (void)stream_transcript_flush(st, &em); /* a failure is marked as a gap */
        buf_fini(&from_base(st->transcript)->line);
        free(from_base(st->transcript));
    }
}
