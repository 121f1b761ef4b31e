/* `rap __record DATA-DIR SESSION MODE [KEY-COMMAND [KEY-HASH]]`: the command that sshd forces for each channel of a recorded session.
 *
 * It runs what the client asked for, as the account that logged in, and sends the output to the node before the client sees it. It
 * never sends input. The client sees the same exit code or signal as without the recorder.
 *
 * KEY-COMMAND is the command of a restricted key, in base64url. It runs in place of what the client asked for.
 * KEY-HASH is that key's SHA-256 in hexadecimal, for the audit log. */
#ifndef RAP_CLIENT_SSH_SSH_RECORDER_H
#define RAP_CLIENT_SSH_SSH_RECORDER_H

#include "base/id.h"
#include "wire/messages/recording_msg.h"

#define SSH_RECORDER_COMMAND "__record"
/* MODE is try, must, or this one, which also runs ~/.ssh/rc. Older recorders take every mode but try for must. */
#define RECORDER_MUST_WITH_RC "must+rc"
int ssh_recorder_main(const char *data_dir, const char *session, const char *mode,
                      const char *key_command, const char *key_hash);
/* Appends what the shell of this account has to run before it starts the recorder: nothing, or commands that end with "; ". */
void ssh_recorder_preamble(const char *login, bool must, struct buf *out);

/* For sessions that must be recorded, rap.conf points these variables at /nonexistent, so that the shell that starts the recorder
 * finds no startup files. If the host sets one of them itself, that value is in a variable with the prefix. */
#define RECORDER_HIDDEN_VARIABLES {"HOME", "ZDOTDIR", "XDG_CONFIG_HOME"}
#define RECORDER_HIDDEN_DIR "/nonexistent"
#define RECORDER_SAVED_PREFIX "RAP_SAVED_"
/* The preamble copies the variables that sshd set to numbered ones with this prefix. */
#define RECORDER_ORIGINAL_PREFIX "_RAP_ENV_"

/* --- recorder_link.c: the connection to the node --- */
struct recorder_link {
    const char *data_dir;
    struct uuid session;
    struct blob key_hash; /* of the restricted key that logged in; may be empty */
    uint64_t channel;     /* 0 until the node has given it a number */
    int fd;               /* -1: none */
    bool must;
    bool terminal; /* the user gets notices */
    bool stopped;  /* output is no longer recorded */
};
/* Connects, or reconnects after the node has closed the connection. Waits for a node that restarts. If the recording fails, this
 * function and the next exit the process when recording is required, and set `stopped` otherwise. */
void recorder_link_connect(struct recorder_link *link);
/* Returns when the node has written the event. */
void recorder_link_send(struct recorder_link *link, const struct recorder_event *event);
/* Writes everything, also to a non-blocking descriptor. */
bool recorder_write(int fd, struct blob data);

#endif
