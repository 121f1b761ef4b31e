/* Devices: keys that people have logged in with. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(device, COL("USER", "login", TEXT) COL("DEVICE", "name", TEXT) COL("NODE", "node_name", TEXT)
       COL("STATE", "trust_state", STATE) COL("CREATED", "created_at", TIME) COL("EXPIRES", "expires_at", TIME)
       COL("ID", "id", ID)
       KEYS(TEXT, "cluster_id user_id node_id public_key") KEYS(TIME, "revoked_at"))

QUERY(device, list, devices, ORGANIZATION_ADMIN, "/v1/devices", "List the devices that users have logged in on",
    .fields = {PAGE}, .many = true, .empty = "No devices found. Run `rap user create NAME` to invite a user.")

QUERY(device, show, devices, ORGANIZATION_ADMIN, "/v1/devices/{id}", "Show a device", .fields = {ID("ID")})

CHANGE(device, revoke, DEVICE_REVOKE, ORGANIZATION_ADMIN, "POST", "/v1/devices/{id}/revoke", 200,
    "Revoke a lost or stolen device and close its sessions", .fields = {ID("ID|USER/HOST"), REASON},
    .done = "Revoked device [{answer.login}/{answer.name}|{id}]. The device's sessions close within seconds.")

CHANGE(device, accredit, DEVICE_ACCREDIT, ORGANIZATION_ADMIN, "POST", "/v1/devices/{id}/accredit", 200,
    "Mark a device as trusted, which skips step-up authentication", .fields = {ID("ID|USER/HOST")},
    .done = "Marked device [{answer.login}/{answer.name}|{id}] as trusted.")

EVENTS("device_accredited", "device_bound", "device_renewed", "device_revoked", "device_signed_in")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_DEVICE_H)
#define RAP_WIRE_NOUN_DEVICE_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/person_msg.h"

/* Somebody with the code shows a key of theirs: a signature over the code and the key by that key
 * (wire/messages/access_msg.h), which every authority checks. */
#define DEVICE_BIND_FIELDS(X, T)                       \
    X(T, 1, ID, device_id, 0, MSG_REQUIRED)            \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED) /* it came from there */ \
    X(T, 3, FIX, code_hash, 32, MSG_REQUIRED)          \
    X(T, 4, FIX, public_key, 32, MSG_REQUIRED)         \
    X(T, 5, FIX, signature, 64, MSG_REQUIRED)          \
    X(T, 6, STR, name, NAME_MAX_BYTES, 0)              \
    X(T, 7, FIX, code_key, 32, 0) /* these two from LEVEL_LOCAL_ADMIN on: pki/code_key.h */ \
    X(T, 8, FIX, code_signature, 64, 0)                \
    X(T, 9, U64, life_ms, 0, 0) /* from LEVEL_FACTORS on; 0: without end */
MSG_DECLARE(device_bind, DEVICE_BIND_FIELDS)

#define DEVICE_REVOKE_FIELDS(X, T)          \
    X(T, 1, ID, device_id, 0, MSG_REQUIRED) \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(device_revoke, DEVICE_REVOKE_FIELDS)

/* A new device says whose it is, and a factor of that person confirms it. The request id is the command's. */
#define DEVICE_SIGN_IN_FIELDS(X, T)                        \
    X(T, 1, BIN, said, PERSON_PROOF_BEFORE, MSG_REQUIRED) /* person_proof: POST /v1/login/factor */ \
    X(T, 2, U64, totp_step, 0, 0) /* with a password: the step whose code the authority that was asked has seen */
MSG_DECLARE(device_sign_in, DEVICE_SIGN_IN_FIELDS)

/* What this device asks for needs no passkey or password any more. */
#define DEVICE_ACCREDIT_FIELDS(X, T) X(T, 1, ID, device_id, 0, MSG_REQUIRED)
MSG_DECLARE(device_accredit, DEVICE_ACCREDIT_FIELDS)

#endif
