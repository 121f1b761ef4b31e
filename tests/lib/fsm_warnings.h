/* The warnings in the answer to the last command. */
#ifndef TESTS_LIB_FSM_WARNINGS_H
#define TESTS_LIB_FSM_WARNINGS_H

#include "lib/fsm_fixture.h"

/* Whether a warning contains the text. */
static inline bool fsm_warned(const struct fsm_world *w, const char *text)
{
    const struct blob all = mp_find(buf_blob(&w->doc), "warnings");
    return all.len > 0 && memmem(all.data, all.len, text, strlen(text)) != NULL;
}

/* Whether a warning advises this command for the object. */
static inline bool fsm_advised(const struct fsm_world *w, const char *command, struct uuid object)
{
    char id[UUID_TEXT_MAX], text[128];
    uuid_format(&object, id);
    (void)snprintf(text, sizeof text, "`%s %s`", command, id);
    return fsm_warned(w, text);
}

#endif
