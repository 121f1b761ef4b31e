/* Application data records of TLS 1.3 with AES-128-GCM (RFC 8446, section 5.2), for a session whose handshake another process made. */
#ifndef RAP_FABRIC_TLS_RECORD_H
#define RAP_FABRIC_TLS_RECORD_H

#include "stream/loan.h"

extern const struct loan_cipher tls_record_cipher;

#endif
