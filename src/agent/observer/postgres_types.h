/* Records the list of type OIDs in a Parse or ParameterDescription message, in constant memory. */
#ifndef RAP_AGENT_OBSERVER_POSTGRES_TYPES_H
#define RAP_AGENT_OBSERVER_POSTGRES_TYPES_H

#include "agent/observer/observer.h"

#define POSTGRES_TYPES_PER_EVENT 64

/* The fields are private. */
struct postgres_type_list {
    struct transcript *transcript;
    enum event_verb verb;
    uint64_t position; /* in bytes, from the count at the beginning of the list */
    uint32_t number;   /* the last four bytes */
    size_t count;
    uint32_t oids[POSTGRES_TYPES_PER_EVENT];
};

/* The verb is EVENT_TYPES or EVENT_DESCRIBED. */
void postgres_type_list_begin(struct postgres_type_list *l, struct transcript *t,
                              enum event_verb verb);
void postgres_type_list_add(struct postgres_type_list *l, struct blob bytes);
void postgres_type_list_end(struct postgres_type_list *l);

#endif
