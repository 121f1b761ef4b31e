/* Collects a parameter of any length in constant memory. Of a long one, it keeps the beginning, the length and the SHA-256. */
#ifndef RAP_AGENT_OBSERVER_PARAMETER_VALUE_H
#define RAP_AGENT_OBSERVER_PARAMETER_VALUE_H

#include "agent/observer/observer.h"

#define PARAMETER_HASHER_BYTES 256 /* an estimate of what a long value allocates */

/* All zero: empty. */
struct parameter_value {
    uint64_t size;
    struct pki_hasher *hasher; /* NULL while the value fits, and if nothing is recorded */
    uint8_t data[EVENT_PARAMETER_MAX];
};

void parameter_value_add(struct parameter_value *v, const struct transcript *t, struct blob bytes);
struct blob parameter_value_beginning(const struct parameter_value *v);
bool parameter_value_is_cut(const struct parameter_value *v);
/* Adds the value's events to the transcript, and clears it. */
void parameter_value_record(struct parameter_value *v, struct transcript *t, bool is_binary);
/* Frees the value's memory, and leaves it empty. */
void parameter_value_clear(struct parameter_value *v);

#endif
