/* The recording that a serving node makes of a session. For Kubernetes and databases, the node reads the connections itself
 * (stream_transcript.c). For SSH, a recorder on the same host reports to it:
 *
 *   sshd ── forced command: rap __record ── use.sock ── ssh_channel.c ── spool ── node/recording/upload.c ── authority
 *                                                            └── ssh_commands.c ── report.c ── audit log
 *
 * SSH encrypts the session, so the node cannot read it. Instead, the key that ssh.c gives to sshd forces the recorder as the command
 * of every channel. The recorder shows output only after the node has written it. */
#ifndef RAP_AGENT_ACCESS_SESSION_RECORDING_H
#define RAP_AGENT_ACCESS_SESSION_RECORDING_H

#include "agent/access/egress_impl.h"
#include "agent/recording/writer.h"

/* What a node that restarts hands over to the next process. */
#define SESSION_RECORDING_STATE_FIELDS(X, T)                                                         \
    X(T, 1, U64, mode, 0, MSG_REQUIRED) /* enum access_record */                                 \
    X(T, 2, I64, began_ms, 0, 0)        /* 0: no recorder has connected yet */                   \
    X(T, 3, U64, gaps, 0, 0)                                                                     \
    X(T, 4, U64, stopped_by, 0, 0)      /* the gap after which nothing is recorded */            \
    X(T, 5, U64, last_channel, 0, 0)                                                             \
    X(T, 6, U64, away, 0, 0)            /* channels whose recorders have yet to reconnect */     \
    X(T, 7, U64, commands, 0, 0)        /* entries of this ssh_quota so far, as 10 to 14 and 16 to 18 */ \
    X(T, 8, U64, batch, 0, 0)                                                                    \
    X(T, 9, FLAG, admitted, 0, 0)       /* sshd got a key for this session */                    \
    X(T, 10, U64, exits, 0, 0)                                                                   \
    X(T, 11, U64, deletions, 0, 0)                                                               \
    X(T, 12, U64, changes, 0, 0)                                                                 \
    X(T, 13, U64, downloads, 0, 0)                                                               \
    X(T, 14, U64, failures, 0, 0)                                                                \
    X(T, 15, FLAG, of_requests, 0, 0) /* of a Kubernetes or database session */                   \
    X(T, 16, U64, secrets, 0, 0)                                                                 \
    X(T, 17, U64, upgrades, 0, 0)                                                                \
    X(T, 18, U64, reviews, 0, 0)
MSG_DECLARE(session_recording_state, SESSION_RECORDING_STATE_FIELDS)

struct session_recording {
    struct session *session;
    struct session_recording_state state;
    struct cast_writer cast;
    struct recording_owner owner;
    const char *protocol; /* as in cast_options */
    LIST_HEAD(, ssh_channel) channels;
    uint64_t channels_count;
    uint64_t shown_channel; /* of the last output */
    uint64_t restored_ms;   /* monotonic, as the next three */
    uint64_t stopped_ms;    /* 0: not in this process */
    uint64_t lingers_ms;    /* since when only the channels keep the session; 0: they do not */
    uint64_t pending_ms;    /* since when there is something to report */
    struct buf pending;     /* encoded ssh_command entries */
    uint64_t omitted;
    struct ssh_command last_omitted; /* its type, channel and limit */
    uint32_t pending_count;
    uid_t uid;                             /* of `account`, once that is set */
    char account[SSH_LOGIN_MAX_BYTES + 1]; /* of the last recorder that connected */
    char pending_account[SSH_LOGIN_MAX_BYTES + 1];
};

/* --- ssh_recording.c --- */
/* The recording that the entry node claims to make. Only an authority is believed. */
struct uuid ssh_recording_of_entry(const struct access *a, const struct uuid *entry,
                                   const struct access_request *rq);
/* Call for each request that opens or joins a session. Decides whether the entry node's recording is sufficient. */
void ssh_recording_note_entry(struct session *s, const struct access_request *rq,
                              const struct config_lease *l);
/* How the session is recorded, by either node. A session that has shown nothing yet meets every requirement. */
enum access_record ssh_recording_mode(const struct session *s);
/* Call before a stream is dialled. Refuses a stream that must be recorded and cannot be. */
int ssh_recording_prepare(struct stream *st, const struct config_lease *l,
                          const struct target *target, struct errmsg *em);
/* Whether sshd may admit this account, and in *ret_mode how it is recorded. has_recorder: the key command can force the recorder. */
bool ssh_recording_admits(const struct session *s, struct blob account, bool has_recorder,
                          enum access_record *ret_mode);
/* Whether the host's root has listed the account. The key command of release 0.3.0 does not check that. */
bool ssh_recording_allows_restricted_keys(const struct access *a, struct blob account);
/* Whether rap.conf lists the ports of sshd, and this is none of them. */
bool ssh_server_lacks_port(const struct access *a, uint16_t port);
/* Closes a session that must be recorded and is not. The session may be freed. */
void ssh_recording_check(struct session *s, uint64_t now_ms);

/* --- session_recording.c --- */
struct recording_limits session_recording_limits(const struct access *a);
/* Returns 0 if the session could begin a recording now, and otherwise the gap. */
uint64_t session_recording_check_space(const struct session *s);
struct session_recording *session_recording_new(struct session *s, uint64_t mode);
bool session_recording_is_required(const struct session *s);
/* Call for a session that is about to end. Returns true while its recorders may still report their last events. */
bool session_recording_lingers(struct session *s);
/* Ends and frees the recording of the session, if there is one. */
void session_recording_close(struct session *s);
void session_recordings_tick(struct access *a, uint64_t now_ms);
void session_recording_save(struct session *s, struct buf *out);
void session_recording_restore(struct session *s, struct blob saved);
/* Creates the file, unless it exists. Returns 0 or the gap. */
uint64_t session_recording_start(struct session_recording *r, unsigned columns, unsigned rows);
void session_recording_add_gap(struct session_recording *r, uint64_t gap);
/* Adds the gap, and closes the session if it must be recorded. The session may be freed unless it has a channel. */
void session_recording_fail(struct session_recording *r, uint64_t gap);
/* Adds the gap, after which nothing more is recorded. If the session must be recorded, its recorders exit with the reason as soon as
 * they have something to show, and the session closes shortly afterwards. */
void session_recording_stop(struct session_recording *r, uint64_t gap);
/* Reports a gap of any session to the audit log. */
void report_recording_gap(const struct session *s, uint64_t gap);

/* --- ssh_commands.c --- */
/* Queues an entry for the audit log, or only counts it if its quota is used up. `text` may contain any bytes. */
void ssh_commands_add(struct session_recording *r, const char *account, struct ssh_command entry,
                      struct blob text);
void ssh_commands_tick(struct session_recording *r, uint64_t now_ms);
void ssh_commands_flush(struct session_recording *r);
/* Appends `text` with control and formatting characters and invalid bytes escaped. Returns false if `out` has no room for all. */
bool ssh_command_escape(struct blob text, struct buf *out);

/* --- ssh_channel.c --- */
/* Closes the connections of all recorders. */
void ssh_channels_close(struct session_recording *r);

#endif
