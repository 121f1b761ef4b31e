/* Resource names that include a context: NAME[.ORGANIZATION].CONTEXT[.rap]. */
#ifndef RAP_CLIENT_LOGIN_QUALIFIED_NAME_H
#define RAP_CLIENT_LOGIN_QUALIFIED_NAME_H

#include "client/login/context.h"

struct qualified_name {
    char resource[RESOURCE_TEXT_MAX + 1]; /* NAME or ORGANIZATION/NAME, in lower case */
    char context[NAME_MAX_BYTES + 1];     /* "": the name includes none */
};

/* Whether the last label of a name selects a context. Commands, service names, the proxy and plain ssh all decide this
 * here. Event loops call it, so it must not wait for the network. */
bool context_for_label(const char *label);

/* Splits a name. Letter case, a final dot and ".rap" do not matter. Returns false if the name is too long. */
bool qualified_name_parse(const char *text, struct qualified_name *ret);
/* The same, with another test than context_for_label. Pure. */
bool qualified_name_split(const char *text, bool (*is_context)(const char *label),
                          struct qualified_name *ret);

#endif
