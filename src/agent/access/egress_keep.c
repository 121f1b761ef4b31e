/* What is open at targets, from the process that stops to the next one. */
#include "agent/access/egress_impl.h"
#include "agent/access/database_connection.h"
#include "agent/access/session_recording.h"
#include "agent/access/keep.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"

#include <unistd.h>

#define KEPT_SESSION_FIELDS(X, T)                                  \
    X(T, 1, ID, session_id, 0, MSG_REQUIRED)                       \
    X(T, 2, ID, entry_node_id, 0, MSG_REQUIRED)                    \
    X(T, 3, ID, lease_id, 0, MSG_REQUIRED)                         \
    X(T, 4, ID, resource_id, 0, MSG_REQUIRED)                      \
    X(T, 5, FIX, device_key, 32, MSG_REQUIRED)                     \
    X(T, 6, STR, resource_name, NAME_MAX_BYTES, 0)                 \
    X(T, 7, STR, login, NAME_MAX_BYTES + 8, 0)                     \
    X(T, 8, STR, organization_id, ORGANIZATION_MAX_BYTES, 0)       \
    X(T, 9, I64, opened_at_ms, 0, 0)                               \
    X(T, 10, U64, bytes_in, 0, 0)                                  \
    X(T, 11, U64, bytes_out, 0, 0)                                 \
    X(T, 12, U64, streams_total, 0, 0)                             \
    X(T, 13, FLAG, held, 0, 0)                                     \
    X(T, 14, LIST, streams, SESSION_STREAMS_MAX, 0) /* of bin: kept_stream; each has the next descriptor */ \
    X(T, 15, ID, asked_id, 0, 0) /* nil: the client's name for it is session_id */ \
    X(T, 30, ID, recording_id, 0, 0)                               \
    X(T, 31, BIN, ssh_recording, 256, 0) /* session_recording_state */ \
    X(T, 32, FLAG, entry_only_tries, 0, 0) /* the recording of recording_id may fail */ \
    X(T, 33, FLAG, record_by_list, 0, 0) \
    X(T, 34, BIN, report, CMD_BODY_MAX, 0) /* session_report, for its database summary */
MSG_DECLARE(kept_session, KEPT_SESSION_FIELDS)
MSG_DEFINE(kept_session, KEPT_SESSION_FIELDS)

#define KEPT_STREAM_FIELDS(X, T)                \
    X(T, 1, U64, number, 0, MSG_REQUIRED)       \
    X(T, 2, BIN, kept, DUCT_WINDOW, 0)          \
    X(T, 3, U64, confirmed, 0, 0)               \
    X(T, 4, U64, received, 0, 0)                \
    X(T, 5, FLAG, in_ended, 0, 0)               \
    X(T, 6, FLAG, end_confirmed, 0, 0)          \
    X(T, 7, FLAG, out_ended, 0, 0)              \
    X(T, 8, STR, ssh_logins, SSH_LOGINS_MAX_BYTES, 0) \
    X(T, 9, STR, restricted_login, SSH_LOGIN_MAX_BYTES, 0) \
    X(T, 10, I64, connected_at_ms, 0, 0) /* 0: from a release without confirmation windows */ \
    X(T, 20, BIN, database, DATABASE_SAVED_MAX_BYTES, 0)
MSG_DECLARE(kept_stream, KEPT_STREAM_FIELDS)
MSG_DEFINE(kept_stream, KEPT_STREAM_FIELDS)

#define KEPT_TEXT_MAX (1u << 30)

static char *socket_of(const struct access *a)
{
    return path_join(a->cfg.member->data_dir, "old.sock");
}

/* --- leaving --- */

struct leaving {
    struct buf text;
    int fds[KEEP_FDS_MAX];
    size_t count;
};

static void leave_stream(struct leaving *l, struct stream *st, struct buf *raw, uint32_t *count)
{
    struct buf kept;
    struct duct_saved s;
    uv_os_fd_t fd;
    AUTO_BUF(database, DATABASE_SAVED_MAX_BYTES);
    buf_init(&kept, DUCT_WINDOW);
    if (st->tcp != NULL && !st->duct.over && l->count < KEEP_FDS_MAX && !st->by_tls &&
        !st->is_tentative && uv_fileno((uv_handle_t *)st->tcp, &fd) == 0 &&
        duct_save(&st->duct, &kept, &s) == 0 &&
        (st->database == NULL || database_connection_save(st, &database) == 0)) {
        const struct kept_stream m = {.number = st->number,
                                      .connected_at_ms = st->connected_at_ms,
                                      .kept = s.kept,
                                      .confirmed = s.confirmed,
                                      .received = s.received,
                                      .in_ended = s.in_ended,
                                      .end_confirmed = s.end_confirmed,
                                      .out_ended = s.out_ended,
                                      .database = buf_blob(&database),
                                      .ssh_logins = blob_str(st->ssh_logins),
                                      .restricted_login = blob_str(st->restricted_login)};
        msg_list_add(&kept_stream_desc, &m, raw, count);
        l->fds[l->count++] = fd;
        st->left = true;
    }
    buf_fini(&kept);
}

static void leave_session(struct leaving *l, struct session *s)
{
    struct stream *st;
    struct buf raw;
    uint32_t count = 0;
    buf_init(&raw, KEPT_TEXT_MAX);
    LIST_FOREACH(st, &s->streams, entry_)
    {
        leave_stream(l, st, &raw, &count);
    }
    if (count > 0 || s->held) {
        struct buf recording, report;
        buf_init(&recording, 256);
        session_recording_save(s, &recording);
        buf_init(&report, CMD_BODY_MAX);
        if (s->summary != NULL) {
            struct session_report r;
            egress_session_report(s, SESSION_CLOSED, &r);
            msg_encode(&session_report_desc, &r, &report);
        }
        const struct kept_session m = {.session_id = s->id,
                                       .asked_id = s->asked,
                                       .entry_node_id = s->entry,
                                       .lease_id = s->lease_id,
                                       .resource_id = s->resource_id,
                                       .device_key = blob_of(s->device_key, sizeof s->device_key),
                                       .resource_name = blob_str(s->resource_name),
                                       .login = blob_str(s->person->login),
                                       .organization_id = blob_str(s->organization),
                                       .opened_at_ms = s->opened_at_ms,
                                       .bytes_in = s->bytes_in,
                                       .bytes_out = s->bytes_out,
                                       .streams_total = s->streams_total,
                                       .held = s->held,
                                       .recording_id = s->recording,
                                       .entry_only_tries = s->entry_record == RECORD_TRY,
                                       .record_by_list = s->record_by_list,
                                       .ssh_recording = buf_blob(&recording),
                                       .report = buf_blob(&report),
                                       .streams = {.raw = buf_blob(&raw), .count = count}};
        uint32_t one = 0;
        msg_list_add(&kept_session_desc, &m, &l->text, &one);
        buf_fini(&recording);
        buf_fini(&report);
        s->left = true;
    }
    buf_fini(&raw);
}

void egress_leave(struct access *a)
{
    struct session *s;
    struct errmsg em = ERRMSG_INIT;
    struct leaving *l = xcalloc(1, sizeof *l);
    char *path = socket_of(a);
    buf_init(&l->text, KEPT_TEXT_MAX);
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        leave_session(l, s);
    }
    int rc = l->text.len == 0 ? 0 : l->text.err;
    if (rc == 0 && l->text.len > 0) {
        rc = keep_leave(path, buf_blob(&l->text), l->fds, l->count, &em);
    }
    if (rc != 0) {
        struct stream *st;
        log_warn(LOG_AGENT, "cannot preserve open sessions across the restart", "why=\"%s\"",
                 em.text);
        LIST_FOREACH(s, &a->sessions, entry_)
        {
            s->left = false;
            LIST_FOREACH(st, &s->streams, entry_)
            {
                st->left = false;
            }
        }
    }
    free(path);
    buf_fini(&l->text);
    free(l);
}

/* --- taking back --- */

static void free_handle(uv_handle_t *h)
{
    free(h);
}

static void take_stream(struct session *s, struct blob bytes, int fd)
{
    struct kept_stream m;
    struct access *a = s->a;
    uv_tcp_t *tcp = xcalloc(1, sizeof *tcp);
    CHECK(uv_tcp_init(a->cfg.loop, tcp) == 0);
    if (msg_decode(&kept_stream_desc, MSG_LENIENT, bytes, &m) != 0 || uv_tcp_open(tcp, fd) != 0) {
        close(fd);
        uv_close((uv_handle_t *)tcp, free_handle);
        return;
    }
    struct stream *st = egress_stream_new(s, m.number);
    st->tcp = tcp;
    st->is_inherited = true;
    st->connected_at_ms = m.connected_at_ms != 0 ? m.connected_at_ms : st->connected_at_ms;
    st->lost_ms = clock_mono_ms();
    text_copy(st->ssh_logins, sizeof st->ssh_logins, m.ssh_logins);
    text_copy(st->restricted_login, sizeof st->restricted_login, m.restricted_login);
    duct_restore(&st->duct, &(struct duct_saved){.kept = m.kept,
                                                 .confirmed = m.confirmed,
                                                 .received = m.received,
                                                 .in_ended = m.in_ended,
                                                 .end_confirmed = m.end_confirmed,
                                                 .out_ended = m.out_ended});
    const int rc = m.database.len == 0 ? 0 : database_connection_restore(st, m.database);
    duct_attach(&st->duct, (uv_stream_t *)tcp, (uv_stream_t *)tcp);
    if (rc != 0) {
        duct_end(&st->duct, rc, "");
    }
}

static void take_session(struct access *a, struct blob bytes, const int *fds, size_t *at,
                         size_t count)
{
    struct kept_session m;
    struct mp_reader r;
    if (msg_decode(&kept_session_desc, MSG_LENIENT, bytes, &m) != 0) {
        return;
    }
    struct session *s = egress_session_new(
        a, &(struct session_is){.id = m.session_id,
                                .asked = uuid_is_nil(&m.asked_id) ? m.session_id : m.asked_id,
                                .recording = m.recording_id,
                                .entry = m.entry_node_id,
                                .lease_id = m.lease_id,
                                .resource_id = m.resource_id,
                                .device_key = m.device_key,
                                .resource_name = m.resource_name,
                                .login = m.login,
                                .organization = m.organization_id,
                                .opened_at_ms = m.opened_at_ms});
    s->reported = true;
    s->bytes_in = m.bytes_in;
    s->bytes_out = m.bytes_out;
    s->successes = s->streams_total = m.streams_total;
    s->held = m.held;
    s->record_by_list = m.record_by_list;
    if (!uuid_is_nil(&m.recording_id)) {
        s->entry_record = m.entry_only_tries ? RECORD_TRY : RECORD_MUST;
    }
    session_recording_restore(s, m.ssh_recording);
    struct session_report report;
    if (msg_decode(&session_report_desc, MSG_LENIENT, m.report, &report) == 0) {
        database_summary_restore(s, &report);
    }
    s->hold_lost_ms = clock_mono_ms();
    mp_reader_init(&r, m.streams.raw);
    for (uint32_t i = 0; i < m.streams.count && *at < count; i++) {
        take_stream(s, mp_get_bin(&r, SIZE_MAX), fds[(*at)++]);
    }
    egress_session_look(s);
}

void egress_take(struct access *a)
{
    struct buf text;
    struct mp_reader r;
    int *fds = xcalloc(KEEP_FDS_MAX, sizeof *fds);
    size_t count = 0;
    size_t at = 0;
    char *path = socket_of(a);
    buf_init(&text, KEPT_TEXT_MAX);
    if (keep_take(path, &text, fds, &count) == 0) {
        mp_reader_init(&r, buf_blob(&text));
        while (mp_peek(&r) == MP_BIN) {
            take_session(a, mp_get_bin(&r, SIZE_MAX), fds, &at, count);
        }
        log_info(LOG_AGENT, "resumed the sessions of the previous process", "connections=%zu", at);
    }
    for (; at < count; at++) {
        close(fds[at]);
    }
    free(path);
    free(fds);
    buf_fini(&text);
}
