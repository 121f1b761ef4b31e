/* An observer reads one connection after the node has logged in for the user, and describes it in a transcript. It performs no I/O
 * and changes no byte. Its memory is bounded, and its result does not depend on how the bytes are split among the calls.
 *
 *   client ──> from_client ──> server        The node stores what a call has added to the transcript
 *          <── from_server <──               before it passes that call's bytes on. */
#ifndef RAP_AGENT_OBSERVER_OBSERVER_H
#define RAP_AGENT_OBSERVER_OBSERVER_H

#include "wire/messages/access_msg.h"
#include "wire/messages/recording_event.h"
#include "wire/messages/recording_gap.h"
#include "wire/nouns/session.h"

/* An INSERT whose VALUES list has only constants. */
struct recorded_insert {
    struct blob template; /* the statement without that list */
    struct blob text;     /* for its EVENT_QUERY */
    uint64_t sent_bytes;  /* before bulk data was omitted */
};

/* One connection's part of a session's recording and audit entries. The node implements the functions, and so do tests. */
struct transcript {
    enum access_record record; /* that the grants require */
    /* The text has at most EVENT_TEXT_MAX bytes. Observers call transcript_add. */
    void (*event)(struct transcript *t, enum event_verb verb, struct blob name, struct blob text);
    /* Takes such a statement in place of `event`. It may be NULL. */
    void (*insert)(struct transcript *t, const struct recorded_insert *insert);
    /* Adds terminal output ('o'), a size ('r') or a marker ('m'), as cast_add does. */
    void (*terminal)(struct transcript *t, char kind, struct blob data);
    /* Adds an entry to the audit log, as ssh_commands_add does. */
    void (*audit)(struct transcript *t, struct ssh_command entry, struct blob text);
    /* Marks a gap. With RECORD_MUST, RECORDING_GAP_UNREADABLE closes the connection before the current bytes pass. */
    void (*gap)(struct transcript *t, enum recording_gap gap);
};

/* Adds an event with a text of any length. The name is cut at EVENT_NAME_MAX. */
void transcript_add(struct transcript *t, enum event_verb verb, struct blob name, struct blob text);

struct observer {
    /* Returns how many bytes at the front may pass. The rest is discarded. */
    size_t (*from_client)(struct observer *o, struct blob bytes);
    void (*from_server)(struct observer *o, struct blob bytes);
    /* Called when the connection has ended. The transcript is still open. */
    void (*free)(struct observer *o);
    /* Either function may set this message for the user. The connection then closes before the current bytes pass. */
    const char *refusal;
};

#endif
