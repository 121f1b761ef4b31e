/* How urgent the end of a certificate is. */
#ifndef RAP_AUTHORITY_NOUN_SEVERITY_H
#define RAP_AUTHORITY_NOUN_SEVERITY_H

#include "authority/state/fsm_impl.h"
#include "authority/state/rows.h"

const char *expiry_severity(enum pki_cert_kind kind, int64_t not_before_ms, int64_t not_after_ms,
                            int64_t now_ms);

#endif
