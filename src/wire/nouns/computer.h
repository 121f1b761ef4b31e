/* People's computers, which join as nodes that serve nobody. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(computer, KEYS(TEXT, "id")
       KEYS(TEXT, "cluster_id root_fingerprint addresses authority_set_pin gate_key",
            "A part of the join token other than the secret")
       KEYS(TEXT, "certificate issuer_certificate", "For an approved node that is kept, its current chain, in hex"))

CHANGE(computer, admit, COMPUTER_ADMIT, SELF, "POST", "/v1/computers", 201,
    "Allow the signing device to join as a client node, which uses resources and serves none",
    .fields = {
        NEED("secret_hash", NULL, "The SHA-256 hash of the secret of the client's join token, in hex"),
        OPTION("node_id", NULL, "The client's existing node, which is kept if it belongs to the same user"),
        OPTION("node_proof", NULL, "That node's signature over its id and the device's public key, in hex")},
    .bare = true)
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_COMPUTER_H)
#define RAP_WIRE_NOUN_COMPUTER_H

#include "wire/limits.h"
#include "wire/msg.h"

/* The computer of the device that signs may join, once: by a token of which only the hash is here. */
#define COMPUTER_ADMIT_FIELDS(X, T)                \
    X(T, 1, ID, token_id, 0, MSG_REQUIRED)         \
    X(T, 2, FIX, token_hash, 32, MSG_REQUIRED)     \
    X(T, 3, I64, expires_at_ms, 0, MSG_REQUIRED)   \
    X(T, 4, ID, node_id, 0, 0) /* a node of the same person, which belongs to this device from now on */ \
    X(T, 5, BIN, cert, CMD_CERT_MAX, MSG_SINCE(LEVEL_PRESENCE)) /* replaces the unusable one of an approved node */ \
    X(T, 6, FIX, node_proof, 64, MSG_SINCE(LEVEL_TRANSFER_PROOFS)) /* by the key of node_id; clients of 0.4.0 send none */
MSG_DECLARE(computer_admit, COMPUTER_ADMIT_FIELDS)

/* What node_proof signs. It names the device, so no other login can use a proof from the audit log. */
#define COMPUTER_TRANSFER_DOMAIN "rap-client-transfer"
struct computer_transfer {
    struct uuid node_id;
    uint8_t device_key[32];
};
_Static_assert(sizeof(struct computer_transfer) == 48, "the signed bytes have no padding");

#endif
