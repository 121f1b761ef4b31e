/* Factors: passkeys, passwords and recovery codes, which confirm what a device signed. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(factor, COL("KIND", "kind", TEXT) COL("NAME", "name", TEXT) COL("SITE", "site", TEXT)
       COL("TOTP", "has_totp", FLAG) COL("CREATED", "created_at", TIME) COL("ID", "id", ID)
       KEYS(TEXT, "credential_id"))
ANSWER(codes, KEYS(NUMBER, "count"))

CALL(factor, list, INDEX, READ, SELF, "GET", "/v1/factors", 200, "List your passkeys, password and recovery codes",
    .many = true, .bare = true)

CHANGE(factor, add, FACTOR_ADD, SELF, "POST", "/v1/factors", 201,
    "Enrol a passkey or password, for step-up authentication and for logins on new devices",
    .fields = {
        NEED("kind", NULL, "passkey or password; a password replaces the previous one"),
        OPTION("name", NULL, "Your name for the factor"),
        NEED("public_key", NULL, "The public key in hex: DER for a passkey, 32 bytes for a password"),
        OPTION("credential_id", NULL, "The credential id of a passkey, in hex"),
        OPTION("site", NULL, "The site whose page created the passkey"),
        OPTION("sealed", NULL, "With a password, the TOTP secret encrypted with that password, in hex")},
    .bare = true)

CHANGE(factor, codes, FACTOR_CODES, SELF, "POST", "/v1/factors/codes", 200, "Replace all of your recovery codes",
    .fields = {NEED("public_keys", NULL, "The public keys of the ten codes, in hex", .type = METHOD_STRS)},
    .bare = true, .answer = "codes")

CHANGE(factor, remove, FACTOR_REMOVE, SELF, "POST", "/v1/factors/{id}/remove", 200,
    "Remove one of your passkeys, passwords or recovery codes", .fields = {ID("ID")}, .bare = true)

EVENTS("factor_added", "factor_removed", "recovery_codes_made")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_FACTOR_H)
#define RAP_WIRE_NOUN_FACTOR_H

#include "wire/limits.h"
#include "wire/msg.h"

/* Further keys of a person (pki/factor.h). Each person changes only their own. */

/* Which key, of what kind and name, is read from the request that they signed. */
#define FACTOR_ADD_FIELDS(X, T) X(T, 1, ID, factor_id, 0, MSG_REQUIRED)
MSG_DECLARE(factor_add, FACTOR_ADD_FIELDS)

/* Ten recovery codes in place of all there were. Their keys, too, are read from the request that the person signed. */
#define FACTOR_CODES_FIELDS(X, T) X(T, 1, U64, count, 0, MSG_REQUIRED)
MSG_DECLARE(factor_codes, FACTOR_CODES_FIELDS)

#define FACTOR_REMOVE_FIELDS(X, T) X(T, 1, ID, factor_id, 0, MSG_REQUIRED)
MSG_DECLARE(factor_remove, FACTOR_REMOVE_FIELDS)

#endif
