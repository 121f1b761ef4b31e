/* Session recordings between processes.
 *
 *   use.sock, after ACCESS_RECORD      SSH recorder -> serving node: recorder_event -> access_answer (one for each)
 *   service "recording.write"  rpc, serving node -> authority: recording_upload -> recording_receipt
 *   service "recording.read"   rpc, authority -> node: recording_ask -> recording_part
 *   service "recording.statements"  rpc, authority -> authority: statements_ask -> the document of the API's answer */
#ifndef RAP_WIRE_RECORDING_MSG_H
#define RAP_WIRE_RECORDING_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"

#define RECORDING_ASK_FIELDS(X, T) \
    X(T, 1, ID, recording_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, from, 0, 0)
MSG_DECLARE(recording_ask, RECORDING_ASK_FIELDS)

#define RECORDING_PART_FIELDS(X, T) \
    X(T, 1, BIN, lines, RECORDING_PART_MAX, 0) \
    X(T, 2, FLAG, more, 0, 0)
MSG_DECLARE(recording_part, RECORDING_PART_FIELDS)

#define STATEMENTS_SEARCH_MAX 256
#define STATEMENTS_CURSOR_MAX 64
#define STATEMENTS_ASK_FIELDS(X, T)                                          \
    X(T, 1, ID, recording_id, 0, MSG_REQUIRED)                               \
    X(T, 2, STR, actor_id, 128, 0) /* each caller has a queue */             \
    X(T, 3, STR, cursor, STATEMENTS_CURSOR_MAX, 0)                           \
    X(T, 4, FLAG, text, 0, 0) /* session.statement_text */                   \
    X(T, 5, FLAG, ended, 0, 0) /* the recording does not grow any more */    \
    X(T, 6, STR, search, STATEMENTS_SEARCH_MAX, 0)                           \
    X(T, 7, I64, since_ms, 0, 0)                                             \
    X(T, 8, I64, until_ms, 0, 0)                                             \
    X(T, 9, U64, limit, 0, 0)
MSG_DECLARE(statements_ask, STATEMENTS_ASK_FIELDS)

/* The authority appends the lines only if `offset` is the size that it has. */
#define RECORDING_UPLOAD_FIELDS(X, T)                                  \
    X(T, 1, ID, recording_id, 0, MSG_REQUIRED)                         \
    X(T, 2, U64, offset, 0, 0)                                         \
    X(T, 3, BIN, lines, RECORDING_PART_MAX, 0)                         \
    X(T, 4, FLAG, last, 0, 0) /* the recording ends with these lines */ \
    X(T, 5, U64, gaps, 0, 0)  /* with `last`: wire/messages/recording_gap.h */ \
    X(T, 6, FLAG, knows_shares, 0, 0) /* the sender applies a refusal only to its enum recording_party */
MSG_DECLARE(recording_upload, RECORDING_UPLOAD_FIELDS)

#define RECORDING_RECEIPT_FIELDS(X, T)                                                      \
    X(T, 1, U64, size, 0, 0)      /* the offset of the next upload */                       \
    X(T, 2, ID, stored_at, 0, 0)  /* the authority that the state names; nil: none yet */   \
    X(T, 3, FLAG, finished, 0, 0) /* it is finished or deleted, so the sender deletes its copy */ \
    X(T, 4, U64, refusal, 0, 0)   /* enum recording_gap: why the lines were not stored */
MSG_DECLARE(recording_receipt, RECORDING_RECEIPT_FIELDS)

#define RECORDER_DATA_MAX 16384
#define RECORDER_PIPED_MAX (256u << 10) /* of the output of a command without a terminal */
enum recorder_event_kind {
    RECORDER_OUTPUT = 1, /* data: whole characters */
    RECORDER_RESIZE = 2,
    RECORDER_COMMAND =
        3, /* command, data and number make an ssh_command; columns and rows are set for a terminal */
    RECORDER_TRUNCATED = 4, /* further output of this channel is not recorded */
};
#define RECORDER_EVENT_FIELDS(X, T)                           \
    X(T, 1, U64, kind, 0, MSG_REQUIRED)                       \
    X(T, 2, BIN, data, RECORDER_DATA_MAX, 0)                  \
    X(T, 3, U64, columns, 0, 0)                               \
    X(T, 4, U64, rows, 0, 0)                                  \
    X(T, 5, U64, command, 0, 0) /* enum ssh_command_type */   \
    X(T, 6, I64, number, 0, 0)                                \
    X(T, 7, U64, result, 0, 0) /* enum ssh_result */
MSG_DECLARE(recorder_event, RECORDER_EVENT_FIELDS)

/* The outcome of a file operation. Unless it is OK, the text of the operation begins with a label such as "[refused] ", so that
 * nodes and authorities that ignore the field `result` do not list an attempt as done. */
enum ssh_result {
    SSH_RESULT_OK = 1,
    SSH_RESULT_REFUSED = 2,    /* not permitted; nothing has changed */
    SSH_RESULT_FAILED = 3,     /* another error; nothing has changed */
    SSH_RESULT_INCOMPLETE = 4, /* a part may have been done */
    SSH_RESULT_UNKNOWN = 5,    /* the server never answered */
};
/* NULL for any other number. */
const char *ssh_result_name(uint64_t result);
void ssh_result_put_label(enum ssh_result result, struct buf *out);
struct blob ssh_result_strip_label(uint64_t result, struct blob text);

/* The audit log lists SSH_COMMANDS_MAX entries of each of these kinds for one session. */
enum ssh_quota {
    SSH_QUOTA_COMMANDS = 1,
    SSH_QUOTA_EXITS = 2,
    SSH_QUOTA_DELETIONS = 3, /* also renames */
    SSH_QUOTA_CHANGES = 4,   /* uploads and all other changes */
    SSH_QUOTA_DOWNLOADS = 5,
    SSH_QUOTA_FAILURES = 6, /* file operations and requests that were refused or failed */
    SSH_QUOTA_SECRETS = 7,  /* this and the next two: of Kubernetes */
    SSH_QUOTA_UPGRADES = 8,
    SSH_QUOTA_REVIEWS = 9,
};
/* NULL for any other number. */
const char *ssh_quota_name(uint64_t quota);

/* Connections that must be recorded reach sshd from this network, for which rap.conf allows no other login method. */
#define SSHD_RECORDED_NET "127.63.0.0/16"
#define SSHD_RECORDED_ADDRESS 0x7f3f0000u
#define SSHD_RECORDED_HOSTS 0x0000ffffu
/* `rap ssh-server on` adds these lines to rap.conf once it has verified that sshd enforces recording. Each continues with a list
 * that commas separate. The excluded accounts are those for which sshd would not start the recorder; * stands for all. */
#define SSHD_RECORDED_PORTS "\n# Ports with session recording: "
#define SSHD_EXCLUDED_ACCOUNTS "\n# Accounts that cannot be recorded: "
/* The list of `rap ssh-server on --restricted-keys`. Without this line, the list is empty. */
#define SSHD_RESTRICTED_ACCOUNTS "\n# Accounts with restricted keys: "

/* The number of bytes at the end of `text` that begin a UTF-8 character without completing it. */
size_t recording_incomplete_tail(struct blob text);

#endif
