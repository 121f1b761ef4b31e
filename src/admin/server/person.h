/* Who asks over HTTPS: the headers that a device signs a request with.
 *
 *     Rap-Device: public key, hex          Idempotency-Key: UUID, also of a read
 *     Rap-Time: ms since 1970              Rap-Signature: hex, over what wire/messages/person_msg.h says
 *     Rap-Touch: a factor of that person signed it, too (pki/factor.h)
 *     Rap-Totp: with a password, on a new device: a code of the authenticator app. It goes no further than the authority
 *     that is asked, is in no log, and wiped */
#ifndef RAP_ADMIN_PERSON_H
#define RAP_ADMIN_PERSON_H

#include "base/net/addr.h"
#include "base/buf.h"
#include "wire/messages/person_msg.h"

#define PERSON_DEVICE "Rap-Device"
#define PERSON_TIME "Rap-Time"
#define PERSON_SIGNATURE "Rap-Signature"
#define PERSON_TOUCH "Rap-Touch"
#define PERSON_TOTP "Rap-Totp"

struct person_headers {
    const char *device, *time, *signature, *request_id, *touch; /* NULL: not there */
    char own[320]; /* http_guard.c: what they point into, where it was no header of its own */
};

/* An encoded person_call into ret. Whether the signature is good, and whose it is, is for the authority to say.
 * -ERR_DENIED: not signed, -ERR_TOO_LARGE. */
int person_read(const struct person_headers *h, const char *http, const char *target,
                struct blob body, const struct addr *from, struct buf *ret, struct errmsg *em);

#endif
