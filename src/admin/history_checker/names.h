/* Byte strings by number: each that is asked for gets the next one, and the same one ever after. */
#ifndef RAP_ADMIN_CHECK_NAMES_H
#define RAP_ADMIN_CHECK_NAMES_H

#include "base/base.h"
#include "base/siphash.h"

#define NAMES_NONE UINT32_MAX

struct names {
    uint8_t *bytes; /* of all, one behind the other */
    size_t used, size;
    size_t *end; /* of each in bytes */
    uint32_t count, cap;
    uint32_t *table; /* number + 1; 0 is free */
    uint32_t slots;  /* a power of two */
    struct siphash_key key;
};

void names_init(struct names *n);
void names_fini(struct names *n);
/* NAMES_NONE when they would hold more than max_bytes. */
uint32_t names_add(struct names *n, struct blob name, size_t max_bytes);
struct blob names_get(const struct names *n, uint32_t number);

#endif
