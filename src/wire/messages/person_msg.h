/* A request to the API as a person's device signed it. It goes with the call to the leader, and with the command that
 * the call becomes into the log: so each authority sees for itself who asked, and for what.
 *
 * Signed (pki/person.h) are six lines: cluster id, request id, time in ms, HTTP method, target, SHA-256 of the body. */
#ifndef RAP_WIRE_PERSON_MSG_H
#define RAP_WIRE_PERSON_MSG_H

#include "wire/limits.h"
#include "wire/msg.h"

#define PERSON_TARGET_MAX 1024
#define PERSON_TOUCH_MAX_29 2048              /* below LEVEL_30 */
#define PERSON_TOUCH_MAX (ID_TOKEN_MAX + 256) /* an ID token and its prefix (pki/step_up_key.h) */
#define PERSON_TOTP_MAX 64 /* six digits, a dot, 32 bytes in base64url, and a NUL */
#define PERSON_CALL_MAX (CMD_BODY_MAX + PERSON_TARGET_MAX + PERSON_TOUCH_MAX + 1024) /* an encoded one */

#define PERSON_CALL_FIELDS(X, T)                                                       \
    X(T, 1, FIX, device_key, 32, MSG_REQUIRED)                                         \
    X(T, 2, FIX, signature, 64, MSG_REQUIRED)                                          \
    X(T, 3, ID, request_id, 0, MSG_REQUIRED)                                           \
    X(T, 4, I64, time_ms, 0, MSG_REQUIRED)                                             \
    X(T, 5, STR, http, 16, MSG_REQUIRED)   /* "POST" */                                \
    X(T, 6, STR, target, PERSON_TARGET_MAX, MSG_REQUIRED) /* path and query, as sent */ \
    X(T, 7, BIN, body, CMD_BODY_MAX, 0)    /* JSON, as sent */                         \
    X(T, 8, STR, address, ADDRESS_MAX_BYTES, 0) /* where the request came from, as the authority that took it says */ \
    X(T, 9, STR, touch, PERSON_TOUCH_MAX, 0)    /* a factor of theirs signed it, too (pki/factor.h) */ \
    X(T, 10, STR, totp, PERSON_TOTP_MAX - 1, 0) /* the header Rap-Totp of a request that a node relays */
MSG_DECLARE(person_call, PERSON_CALL_FIELDS)

/* The same in a command of the log, which has the request id itself. */
#define PERSON_BODY_KEPT_BEFORE 4096 /* below LEVEL_29; from there on it is kept whole */
#define PERSON_BODY_KEPT_MAX CMD_BODY_MAX
#define PERSON_PROOF_FIELDS(X, T)                         \
    X(T, 1, FIX, device_key, 32, MSG_REQUIRED)            \
    X(T, 2, FIX, signature, 64, MSG_REQUIRED)             \
    X(T, 3, I64, time_ms, 0, MSG_REQUIRED)                \
    X(T, 4, STR, http, 16, MSG_REQUIRED)                  \
    X(T, 5, STR, target, PERSON_TARGET_MAX, MSG_REQUIRED) \
    X(T, 6, BIN, body, PERSON_BODY_KEPT_MAX, 0)           \
    X(T, 7, FIX, body_hash, 32, 0) /* of a longer one; below LEVEL_29 */  \
    X(T, 8, STR, address, ADDRESS_MAX_BYTES, 0)           \
    X(T, 9, STR, touch, PERSON_TOUCH_MAX, 0) /* from LEVEL_FACTORS on */ \
    X(T, 10, U64, totp_step, 0, 0) /* the time step of the TOTP code that the receiving authority has verified */
MSG_DECLARE(person_proof, PERSON_PROOF_FIELDS)
#define PERSON_PROOF_MAX (PERSON_TARGET_MAX + PERSON_BODY_KEPT_MAX + PERSON_TOUCH_MAX + 512)
#define PERSON_PROOF_MAX_29 (PERSON_TARGET_MAX + PERSON_BODY_KEPT_MAX + PERSON_TOUCH_MAX_29 + 512)
#define PERSON_PROOF_BEFORE (PERSON_TARGET_MAX + PERSON_BODY_KEPT_BEFORE + PERSON_TOUCH_MAX_29 + 512)

/* Decodes a proof within the limits of a schema level. */
bool person_proof_decode(struct blob bytes, unsigned level, struct person_proof *ret);

#endif
