/* The types of providers whose tokens identify CI jobs and hosts instead of users. Replicas decide by these rows, so a change after
 * a release needs a new schema level. */
#ifndef RAP_WIRE_PLATFORM_H
#define RAP_WIRE_PLATFORM_H

#include "base/buf.h"

#define PLATFORM_TYPES "github-actions|gitlab-ci|kubernetes|platform"

/* The lists of claims end with NULL. */
struct platform {
    const char *type;
    const char *issuer; /* the default; NULL: there is none */
    /* A rule must fix one of these claims, because the platform signs the tokens of all its customers. */
    const char *identifying[4];
    const char *trigger; /* the claim that names the event which started a job; NULL: none */
    /* Patterns for the events that only a project's members can start. A rule must name any other event. */
    const char *member_triggers[15];
    /* Below LEVEL_MEMBER_TRIGGERS, a rule must name only the events that match these patterns. */
    const char *proposals[3];
    const char *source, *run_word, *run; /* a job's label is "SOURCE RUN_WORD RUN" */
    const char *audited[10];
};

/* NULL: the type is unknown, or is for single sign-on. */
const struct platform *platform_of(struct blob type);

#endif
