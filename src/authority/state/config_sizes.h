/* The nodes whose configurations are near or above a size limit. Every authority builds each changed configuration in
 * order to sign its hash, and notes the size here. A new leader therefore knows all sizes at once. */
#ifndef RAP_AUTHORITY_CONFIG_SIZES_H
#define RAP_AUTHORITY_CONFIG_SIZES_H

#include "base/id.h"

struct config_size {
    struct uuid node_id;
    size_t bytes;       /* of the node's own section */
    bool rules_omitted; /* its leases exceed LEASES_BYTES_MAX with all their grants */
};

/* All zeros is an empty list. */
struct config_sizes {
    size_t shared_bytes; /* of the section that all nodes receive */
    size_t count;
    struct config_size *large;
};

/* Replaces the node's entry. A small configuration has no entry. */
void config_sizes_note(struct config_sizes *s, const struct config_size *node);
void config_sizes_clear(struct config_sizes *s);
/* Whether the configuration leaves too little room for its signatures, so that sending it can fail. */
bool config_size_is_unsendable(const struct config_sizes *s, const struct config_size *node);

struct fsm;
/* fsm_witness.c. The result is valid until the next entry. */
const struct config_sizes *fsm_config_sizes(const struct fsm *f);

#endif
