/* Events of the audit that left the state, as an authority keeps them. */
#ifndef RAP_AUTHORITY_ARCHIVING_H
#define RAP_AUTHORITY_ARCHIVING_H

#include "authority/authority_impl.h"

/* --- events of the audit that left the state (archiving.c, api/audit.c) --- */
struct archive_walk;
struct archiving {
    char *dir;
    bool sealing;      /* an audit.seal is under way */
    uint64_t written;  /* the file that was written for it */
    unsigned writings; /* of files, in the pool */
    uint64_t seal_again_ms;
    uint64_t looked;        /* each file up to this one was looked for */
    uint64_t look_again_ms; /* when to begin again with the first; monotonic; 0: no need */
    bool fetching;
    struct history part; /* the events of the file that a proof needed last */
    uint64_t part_of;    /* the number of that file; 0: none */
    TAILQ_HEAD(, archive_walk) walks;
    bool walking; /* one of them is in the pool */
    /* filling.c: up to which segment PostgreSQL has the events; 0 until it was asked, by the writer with this claim. */
    uint64_t filled, fill_claim, fill_again_ms;
    struct filling *filling; /* under way */
};

/* filling.c: dsn of the mirror that this authority writes, NULL: it writes none. */
void filling_tick(struct authority *a, const char *dsn);
void filling_stop(struct authority *a);

void archiving_init(struct authority *a);
void archiving_fini(struct authority *a);
void archiving_follow(struct authority *a); /* once there is a state */
void archiving_serve(struct authority *a);
void archiving_tick(struct authority *a, uint64_t now_ms);
/* Call when a file of the archive is missing or damaged: looks for the file now. */
void archiving_look(struct authority *a);
/* The entries of a part that proofs need (history_needs_part), until the next call. -ERR_BUSY: not here yet. */
int archiving_part(struct authority *a, uint64_t at, const struct history **ret, struct errmsg *em);

#endif
