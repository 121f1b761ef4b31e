/* Desktops that browsers show: which kinds somebody has opened here, and whether their workers are well. */
#ifndef RAP_NODE_WORKSPACES_H
#define RAP_NODE_WORKSPACES_H

#include "wire/limits.h"

#include <sys/queue.h>

struct check;
struct node;
struct workspace_question; /* somebody asks whether a worker is well */
struct workspace_kind {
    struct node *node;
    char kind[WORKSPACE_KIND_MAX + 1];
    bool enabled, checked;
    uint64_t checked_ms;    /* monotonic */
    struct check *checking; /* under way */
    char detail[160];       /* why its worker is not used; "": it is */
};
struct workspaces {
    struct workspace_kind kinds[WORKSPACE_KINDS];
    LIST_HEAD(, workspace_question) questions;
};

#endif
