/* When a relayed session tries the direct path. Only the end that dialled the session can move it. */
#ifndef RAP_FABRIC_NAT_SHORTCUT_H
#define RAP_FABRIC_NAT_SHORTCUT_H

#include <stdint.h>

struct session;

/* Sets the time of the next periodic attempt. */
void shortcut_schedule(struct session *ss);
/* Sends a path challenge to the peer's next address. The session moves there if the peer responds. */
void shortcut_try(struct session *ss);

/* When an attempt ahead of the schedule is due; UINT64_MAX if none is. */
uint64_t shortcut_early_at(const struct session *ss);
/* Makes that attempt, after which shortcut_early_at is in the future. */
void shortcut_try_early(struct session *ss);
/* The peer has acknowledged a packet on the session's current path. */
void shortcut_note_acknowledgement(struct session *ss);

#endif
