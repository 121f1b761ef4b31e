/* Pins the certificate of a desktop's server: the first certificate that the server showed counts, until somebody has
 * the pin forgotten. */
#ifndef RAP_AGENT_ACCESS_DESK_PIN_H
#define RAP_AGENT_ACCESS_DESK_PIN_H

#include "base/db.h"
#include "pki/pki.h"
#include "wire/messages/access_msg.h"

struct desk_pin {
    char resource_id[UUID_TEXT_MAX], target[RESOURCE_REF_MAX_BYTES + 1], name[RESOURCE_TEXT_MAX];
};
/* A pin belongs to a resource and its target: the same resource at another target has another pin. */
void desk_pin_init(struct desk_pin *p, const struct config_lease *l);
/* False: the server has shown no certificate yet. */
bool desk_pin_find(struct db *db, const struct desk_pin *p, uint8_t ret[PKI_HASH_BYTES]);
/* Stores the hash, unless the pin has one already. */
int desk_pin_keep(struct db *db, const struct desk_pin *p, const uint8_t sha256[PKI_HASH_BYTES]);
/* name: NAME, ORGANIZATION/NAME or an id. -ERR_NOT_FOUND. */
int desk_pin_forget(struct db *db, const char *name);

#endif
