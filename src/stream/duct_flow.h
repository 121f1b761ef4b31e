/* The flow control of a duct: how much it keeps, how much it grants, and when it confirms. */
#ifndef RAP_STREAM_DUCT_FLOW_H
#define RAP_STREAM_DUCT_FLOW_H

#include "stream/duct.h"

/* How many unconfirmed bytes the duct may keep. */
size_t duct_send_window(const struct duct *d);
/* Reports the duct's buffers to its account. Call it after they have changed. */
void duct_charge_buffers(struct duct *d);
/* Frees `bytes` that the peer has confirmed. d->confirmed already includes them. */
void duct_drop_confirmed(struct duct *d, size_t bytes);

#define DUCT_CONFIRM_AFTER_MS 100
/* How long the confirmation of the written bytes can wait. */
uint64_t duct_confirmation_delay_ms(const struct duct *d);
/* These return the result of cfg.send, or 0 if no frame is due. */
int duct_send_confirmation(struct duct *d);
int duct_send_end(struct duct *d);

#endif
