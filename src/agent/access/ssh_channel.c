/* The connection of one recorder, which sshd starts for each channel of a recorded session. The recorder runs as the account that
 * logged in, so everything that it sends is untrusted. */
#include "agent/access/session_recording.h"

#include "agent/access/ssh_audit.h"
#include "base/text.h"
#include "wire/messages/ssh_login.h"
#include "wire/messages/recording_msg.h"
#include "wire/messages/recording_gap.h"

#include <pwd.h>

#define CHANNELS_MAX 256 /* open in one session */
#define TERMINAL_SIZE_MAX 9999

struct ssh_channel {
    struct session_recording *recording;
    struct frame_pipe *pipe;
    struct ssh_channel **owner;
    uint64_t number;
    LIST_ENTRY(ssh_channel) entry_;
    bool exited;
    char account[SSH_LOGIN_MAX_BYTES + 1];
};

static void send_answer(struct frame_pipe *pipe, const struct access_answer *m)
{
    AUTO_BUF(out, ACCESS_FRAME_MAX);
    msg_encode(&access_answer_desc, m, &out);
    if (frame_pipe_send(pipe, buf_blob(&out)) != 0) {
        frame_pipe_close(pipe);
    }
}

static bool has_uid(const char *account, uid_t uid)
{
    char memory[4096];
    struct passwd entry;
    struct passwd *found = NULL;
    return getpwnam_r(account, &entry, memory, sizeof memory, &found) == 0 && found != NULL &&
           found->pw_uid == uid;
}

/* Whether sshd has admitted this user in the session. If so, r->account is the user's name. */
static bool find_account(struct session_recording *r, uid_t uid)
{
    const struct stream *st;
    if (r->account[0] != '\0' && r->uid == uid) {
        return true;
    }
    LIST_FOREACH(st, &r->session->streams, entry_)
    {
        /* A stream with a restricted key has announced its account, and sshd admits it to no other. */
        struct blob rest = blob_str(st->restricted_login[0] != '\0' ? st->restricted_login
                                                                    : st->ssh_logins);
        for (struct blob name; account_list_next(&rest, &name);) {
            char account[sizeof r->account];
            text_copy(account, sizeof account, name);
            if (has_uid(account, uid)) {
                memcpy(r->account, account, sizeof account);
                r->uid = uid;
                return true;
            }
        }
    }
    return false;
}

static struct session_recording *find_recording(const struct access *a, const struct uuid *id)
{
    const struct session *s;
    LIST_FOREACH(s, &a->sessions, entry_)
    {
        if (uuid_equal(&s->id, id)) {
            return s->own_recording;
        }
    }
    return NULL;
}

void ssh_channel_open(struct access *a, const struct access_request *rq, struct frame_pipe *pipe,
                      struct ssh_channel **owner)
{
    struct session_recording *r = find_recording(a, &rq->recording_id);
    const char *refusal = NULL;
    if (r == NULL || !find_account(r, frame_pipe_user(pipe))) {
        refusal = "the node has no such session for this account";
    } else if (r->channels_count == CHANNELS_MAX) {
        refusal = "the session has reached its limit of 256 open channels";
    } else if (rq->stream > r->state.last_channel || (rq->stream != 0 && r->state.away == 0)) {
        refusal = "the node has closed this channel";
    }
    if (refusal != NULL) {
        send_answer(pipe,
                    &(struct access_answer){.error = ERR_DENIED, .detail = blob_str(refusal)});
        frame_pipe_close(pipe);
        return;
    }
    struct ssh_channel *ch = xcalloc(1, sizeof *ch);
    *ch = (struct ssh_channel){.recording = r,
                               .pipe = pipe,
                               .owner = owner,
                               .number = rq->stream != 0 ? rq->stream : ++r->state.last_channel};
    memcpy(ch->account, r->account, sizeof ch->account);
    r->state.away -= rq->stream != 0;
    r->channels_count++;
    LIST_INSERT_HEAD(&r->channels, ch, entry_);
    *owner = ch;
    if (rq->stream == 0) {
        ssh_audit_recorder_started(r->session, blob_str(ch->account), rq->ssh_key);
    }
    send_answer(pipe, &(struct access_answer){.received = ch->number});
}

/* --- events --- */

static unsigned terminal_size(uint64_t given, unsigned otherwise)
{
    return given == 0 ? otherwise
                      : (unsigned)(given < TERMINAL_SIZE_MAX ? given : TERMINAL_SIZE_MAX);
}

static uint64_t add_marker(struct ssh_channel *ch, const char *what, struct blob text)
{
    AUTO_BUF(line, CAST_DATA_MAX);
    buf_addf(&line, "channel %llu%s", (unsigned long long)ch->number, what);
    (void)ssh_command_escape(text, &line); /* a longer text is cut */
    ch->recording->shown_channel = ch->number;
    return cast_add(&ch->recording->cast, 'm', buf_blob(&line));
}

static uint64_t add_output(struct ssh_channel *ch, struct blob output)
{
    struct session_recording *r = ch->recording;
    const uint64_t gap = r->shown_channel == ch->number ? 0 : add_marker(ch, "", blob_of(NULL, 0));
    return gap != 0 ? gap : cast_add(&r->cast, 'o', output);
}

/* A player shows no markers, so a command line and a file operation also appear as a line of output. */
static uint64_t add_caption(struct ssh_channel *ch, const char *what, struct blob text)
{
    AUTO_BUF(line, CAST_DATA_MAX - 2);
    buf_addf(&line, "[%s] %s", ch->account, what);
    (void)ssh_command_escape(text, &line); /* a longer text is cut */
    line.max += 2;
    buf_add_str(&line, "\r\n");
    return add_output(ch, buf_blob(&line));
}

static uint64_t record_command(struct ssh_channel *ch, const struct recorder_event *e)
{
    char what[64];
    uint64_t gap = 0;
    switch ((enum ssh_command_type)e->command) {
        case SSH_COMMAND_SHELL:
            return add_marker(ch, ": shell as ", blob_str(ch->account));
        case SSH_COMMAND_SFTP:
            return add_marker(ch, ": sftp as ", blob_str(ch->account));
        case SSH_COMMAND_EXEC:
            gap = add_marker(ch, ": command as ", blob_str(ch->account));
            return gap != 0 ? gap : add_caption(ch, "$ ", e->data);
        case SSH_COMMAND_EXIT:
        case SSH_COMMAND_SIGNAL:
            (void)snprintf(what, sizeof what, ": exit %s %lld",
                           e->command == SSH_COMMAND_EXIT ? "code" : "by signal",
                           (long long)e->number);
            return add_marker(ch, what, blob_of(NULL, 0));
        case SSH_COMMAND_UPLOAD:
        case SSH_COMMAND_DOWNLOAD:
            (void)snprintf(what, sizeof what, "sftp: %s of %lld bytes: ",
                           e->command == SSH_COMMAND_UPLOAD ? "upload" : "download",
                           (long long)e->number);
            return add_caption(ch, what, e->data);
        case SSH_COMMAND_FILE:
            return add_caption(ch, "sftp: ", e->data);
        case SSH_COMMAND_KUBERNETES_EXEC: /* is_valid refuses these */
        case SSH_COMMAND_KUBERNETES_SECRET:
        case SSH_COMMAND_KUBERNETES_CHANGE:
        case SSH_COMMAND_KUBERNETES_UPGRADE:
        case SSH_COMMAND_KUBERNETES_REVIEW:
            break;
    }
    return gap;
}

static uint64_t record_event(struct ssh_channel *ch, const struct recorder_event *e)
{
    struct session_recording *r = ch->recording;
    const unsigned columns = terminal_size(e->columns, 80);
    const unsigned rows = terminal_size(e->rows, 24);
    const bool was_open = cast_is_open(&r->cast);
    uint64_t gap = session_recording_start(r, columns, rows);
    if (gap == 0 && was_open && e->columns != 0) {
        gap = cast_resize(&r->cast, columns, rows);
    }
    if (gap != 0) {
        return gap;
    }
    switch ((enum recorder_event_kind)e->kind) {
        case RECORDER_OUTPUT:
            return add_output(ch, e->data);
        case RECORDER_COMMAND:
            return record_command(ch, e);
        case RECORDER_TRUNCATED:
            gap = add_caption(ch, "further output of this command is not recorded",
                              blob_of(NULL, 0));
            session_recording_add_gap(r, RECORDING_GAP_OUTPUT_TRUNCATED);
            return gap;
        case RECORDER_RESIZE:
            return 0;
    }
    return 0;
}

static bool is_valid(const struct recorder_event *e)
{
    return e->kind <= RECORDER_TRUNCATED &&
           (e->kind != RECORDER_COMMAND ||
            (e->command >= SSH_COMMAND_SHELL && e->command <= SSH_COMMAND_FILE));
}

void ssh_channel_frame(struct ssh_channel *ch, struct blob frame)
{
    struct session_recording *r = ch->recording;
    struct recorder_event e;
    if (msg_decode(&recorder_event_desc, MSG_LENIENT, frame, &e) != 0 || !is_valid(&e)) {
        frame_pipe_close(ch->pipe);
        return;
    }
    const uint64_t gap = record_event(ch, &e);
    if (e.kind == RECORDER_COMMAND) {
        struct ssh_command entry = {
            .type = e.command, .channel = ch->number, .number = e.number, .result = e.result};
        /* The recorder exits instead of starting a command that must be recorded and cannot be. */
        if (gap != 0 && r->state.mode == RECORD_MUST && e.command <= SSH_COMMAND_SFTP) {
            entry.result = SSH_RESULT_REFUSED;
        }
        ch->exited = e.command == SSH_COMMAND_EXIT || e.command == SSH_COMMAND_SIGNAL;
        ssh_commands_add(r, ch->account, entry, e.data);
    }
    if (gap == 0) {
        send_answer(ch->pipe, &(struct access_answer){.error = 0});
        return;
    }
    send_answer(ch->pipe, &(struct access_answer){.error = ERR_RECORDED,
                                                  .detail = blob_str(recording_gap_text(gap))});
    session_recording_stop(r, gap);
}

/* --- the end --- */

static void channel_free(struct ssh_channel *ch)
{
    *ch->owner = NULL;
    LIST_REMOVE(ch, entry_);
    ch->recording->channels_count--;
    free(ch);
}

void ssh_channel_closed(struct ssh_channel *ch)
{
    struct session_recording *r = ch->recording;
    struct session *s = r->session;
    /* Without a connection, the user sees nothing that a stopped recorder could have missed. */
    const bool stopped = !ch->exited && !s->a->closing && !LIST_EMPTY(&s->streams) &&
                         r->state.stopped_by == 0;
    channel_free(ch);
    if (stopped) {
        session_recording_fail(r, RECORDING_GAP_RECORDER_STOPPED);
    } else if (r->lingers_ms != 0) {
        egress_session_look(s);
    }
}

void ssh_channels_close(struct session_recording *r)
{
    struct ssh_channel *next;
    for (struct ssh_channel *ch = LIST_FIRST(&r->channels); ch != NULL; ch = next) {
        next = LIST_NEXT(ch, entry_);
        frame_pipe_close(ch->pipe);
        channel_free(ch);
    }
}
