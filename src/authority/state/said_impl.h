/* What a person signed, held against a command: fsm_said.c by the command's row (command.h), and
 * replay/state/fsm_said_before.c as it was below LEVEL_29. */
#ifndef RAP_AUTHORITY_SAID_IMPL_H
#define RAP_AUTHORITY_SAID_IMPL_H

#include "authority/state/fsm_person.h"
#include "authority/state/rows.h"
#include "wire/said.h"

struct said {
    struct fsm_ctx *x;
    const struct person_proof *p;
    struct buf at; /* the {id} of the path */
    int rc;        /* the state could not be read: what was compared says nothing */
    bool changed;  /* it would have been the same, but for what somebody else changed meanwhile */
};

/* --- said_names.c --- */
bool said_is_called(struct said *s, const char *text, const struct naming *n,
                    const struct uuid *row);

/* --- fsm_said.c --- */
/* The member as text, "" when there is none. False: it is no text. */
bool said_member_text(const struct said *s, const char *key, char *out, size_t size);
/* The member is these bytes in hex, or absent. */
bool said_hex_of(const struct said *s, const char *key, struct blob hash, bool *ret_said);
/* The member names that row; nil: there is no member. */
bool said_names(struct said *s, const char *key, const struct naming *n, const struct uuid *row);

/* --- replay/state/fsm_said_before.c --- */
bool said_before(struct said *s, const void *body);
/* Refused unless x->person had the right at that level. */
int said_right_before(struct fsm_ctx *x, const void *body);

#endif
