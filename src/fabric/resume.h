/* Streams that outlive their sessions (resume.c). */
#ifndef RAP_FABRIC_RESUME_H
#define RAP_FABRIC_RESUME_H

#include "fabric/fabric.h"
#include "wire/msg.h"

struct peer;
struct session;

/* What a stream has that waits for its peer's next session when one is lost. */
struct lasting {
    struct uuid token;   /* its name between the two nodes */
    struct peer *parted; /* whom it waits for; NULL: it has a session */
    uint64_t parted_ns;  /* since when */
    size_t bytes;        /* what it holds meanwhile: counted in the fabric's sum */
    uint64_t tx_base;    /* the whole stream's offset, less that in the library's present one */
    uint64_t tx_from;    /* the peer has all before this */
    struct fabric_stream *asking; /* opened here: asks the peer to go on */
};

/* The sums of all streams that wait. */
struct parted {
    size_t count, bytes, count_max, bytes_max;
    size_t most; /* no peer has a greater share */
};

#define RESUME_FIELDS(X, T)                                              \
    X(T, 1, ID, token, 0, 0)     /* which; absent in the answer */       \
    X(T, 2, U64, received, 0, 0) /* bytes of it that the sender of this has */
MSG_DECLARE(resume, RESUME_FIELDS)

void resume_init(struct fabric *f);
/* From now on the stream outlives its sessions. A nil token: a new one is made. */
void resume_mark(struct fabric_stream *s, const struct uuid *token);
/* Whether every stream could wait for a new session, without displacing the streams of another peer. */
bool resume_keeps_all(const struct session *ss);
/* The stream's session is gone. True: the stream waits for the next. */
bool resume_part(struct fabric_stream *s);
/* Whether the stream waits for a session, so that its struct stays. */
bool resume_waits(const struct fabric_stream *s);
/* The stream does not wait any more: it ends, or has a session. */
void resume_leave(struct fabric_stream *s);
/* Whether a stream that waits may queue so much more. */
bool resume_takes(struct fabric_stream *s, size_t len);
/* A session of this kind is up: streams opened here ask to go on. */
void resume_ask(struct peer *p, bool bulk, struct session *ss);
/* Streams that wait end if rc says that the peer, or the owner, wants no session with us. Other reasons may pass. */
void resume_refused(struct peer *p, bool bulk, int rc);
/* Ends all streams that wait for the peer. */
void resume_end(struct peer *p, int rc);
/* s asked the peer to go on with another stream, or was asked: that stream takes the place of s, which is freed. */
void resume_adopt(struct fabric_stream *s);
/* Trust has changed. */
void resume_recheck(struct fabric *f);
/* Once a second. */
void resume_sweep(struct peer *p);

#endif
