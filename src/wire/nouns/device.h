/* Devices: keys that people have logged in with. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(device, COL("USER", "login", TEXT) COL("DEVICE", "name", TEXT) COL("KIND", "kind", TEXT, "client or wireguard")
       COL("NODE", "node_name", TEXT, "The node of the login, or the gateway of a WireGuard device")
       COL("EXIT NODE", "exit_name", TEXT, "The exit node of a WireGuard device")
       KEYS(TIME, "last_handshake_at") KEYS(TEXT, "last_endpoint", "The last address of a WireGuard device")
       COL("STATE", "trust_state", STATE)
       COL("CLIENT NODE", "client_node_name", TEXT, "The node through which this login connects from its computer")
       COL("APPROVED", "approved_at", TIME, "When an administrator approved the client node; null if it is not approved")
       COL("CREATED", "created_at", TIME) COL("EXPIRES", "expires_at", TIME)
       COL("ID", "id", ID)
       KEYS(TEXT, "cluster_id user_id node_id public_key") KEYS(TIME, "revoked_at")
       KEYS(LIST, "warnings", "After a revocation, the related credentials that ended or are still valid"))

QUERY(device, list, devices, ORGANIZATION_ADMIN, "/v1/devices", "List the devices that users have logged in on",
    .fields = {PAGE, SEARCH, SORT("user, name, status, expires or created"),
        FILTER("user", "U", "Show only this user's devices"),
        FILTER("status", "active|expired|revoked", "Show only devices with this status")},
    .many = true, .empty = "No devices found. Run `rap user create NAME` to invite a user.")

QUERY(device, show, devices, ORGANIZATION_ADMIN, "/v1/devices/{id}", "Show a device", .fields = {ID("ID")})

CHANGE(device, revoke, DEVICE_REVOKE, ORGANIZATION_ADMIN, "POST", "/v1/devices/{id}/revoke", 200,
    "Revoke a lost or stolen device and close its sessions", .fields = {ID("ID|USER/HOST"), REASON},
    .done = "Revoked device [{answer.login}/{answer.name}|{id}]. The device's sessions close " REVOCATION_TIME ".")

CHANGE(device, accredit, DEVICE_ACCREDIT, ORGANIZATION_ADMIN, "POST", "/v1/devices/{id}/accredit", 200,
    "Mark a device as trusted, which skips step-up authentication", .fields = {ID("ID|USER/HOST")},
    .details = "This concerns one login, and opens no resources. For grants with `--devices approved`, use `rap device approve`.",
    .done = "Marked device [{answer.login}/{answer.name}|{id}] as trusted.")

ANSWER(device_approval, COL("NODE", "name", TEXT) COL("APPROVED", "approved_at", TIME) COL("ID", "id", ID))

CHANGE(device, approve, DEVICE_APPROVE, CLUSTER_ADMIN, "POST", "/v1/devices/{id}/approve", 200,
    "Approve a computer for grants that require an approved device",
    .fields = {ID("NODE"), NEED("fingerprint", "FP", "The first 16 to 64 hex digits of the fingerprint of the node's key"), REASON},
    .answer = "device_approval", .done = "Approved device [{answer.name}|{id}].")

CHANGE(device, unapprove, DEVICE_APPROVE, CLUSTER_ADMIN, "POST", "/v1/devices/{id}/unapprove", 200,
    "Withdraw a computer's approval and close the sessions that need it", .fields = {ID("NODE"), REASON},
    .answer = "device_approval",
    .done = "Withdrew the approval of device [{answer.name}|{id}]. Sessions that need it close " REVOCATION_TIME ".")

ANSWER(wireguard_device, COL("DEVICE", "name", TEXT) COL("GATEWAY", "gateway_name", TEXT)
       COL("EXIT NODE", "exit_name", TEXT)
       COL("EXIT STATE", "exit_state", STATE, "granted, not granted, disabled or deleted; null without an exit node")
       COL("STATE", "state", STATE, "active, expired, suspended (the gateway is disabled, lacks its role or is too old for the exit node) or revoked")
       COL("EXPIRES", "expires_at", TIME) COL("LAST HANDSHAKE", "last_handshake_at", TIME)
       COL("FROM", "last_endpoint", TEXT) COL("ID", "id", ID) KEYS(TIME, "created_at") KEYS(NUMBER, "mtu")
       KEYS(TEXT, "login public_key gateway_id endpoint gateway_public_key address dns")
       KEYS(TEXT, "address6", "With an exit node: the address from which the gateway refuses IPv6")
       KEYS(LIST, "dns_search", "The search domains of the subnets that are granted now")
       KEYS(LIST, "allowed_ips", "The gateway's networks and the subnets that are granted now, without the gateway's endpoint; "
            "with an exit node, all addresses"))
ANSWER(wireguard_gateway, COL("GATEWAY", "name", TEXT) COL("ENDPOINT", "endpoint", TEXT) COL("HEALTH", "health", STATE)
       COL("MEMBERS", "members", LIST, "The nodes of the gateway")
       COL("SERVING", "serving", LIST, "The members that are online and report a running gateway")
       COL("PROBLEMS", "problems", LIST, "Why a node does not serve, and other gateways with the same key")
       COL("EXIT NODES", "exit_nodes", LIST, "The exit nodes that the caller can select for a device on this gateway")
       COL("ID", "id", ID) KEYS(TEXT, "public_key"))

CHANGE(device, add, WIREGUARD_ADD, SELF, "POST", "/v1/person/devices", 201, "Add a device that uses a WireGuard app",
    .fields = {
        WORD("name", "NAME", "The name of the device"),
        NEED("public_key", NULL, "The device's WireGuard public key, in base64"),
        OPTION("gateway", "NODE", "The gateway that the device uses, or one of its members (default: the only one)"),
        OPTION("exit", "NAME", "Route the device's internet traffic and DNS queries through this exit node"),
        TIME("for", "T", "Time until the device expires, at most 30d (default: 12h)", .key = "for_ms")},
    .answer = "wireguard_device", .done = "Added WireGuard device {name}.")

CHANGE(device, renew, WIREGUARD_RENEW, SELF, "POST", "/v1/person/devices/{id}/renew", 200,
    "Renew one of your WireGuard devices",
    .fields = {ID("NAME"), TIME("for", "T", "Time until the device expires, at most 30d (default: 12h)", .key = "for_ms")},
    .details = "After an SSO login, the device expires no later than that login.",
    .answer = "wireguard_device", .done = "Renewed WireGuard device {id}.")

CHANGE(device, remove, WIREGUARD_REMOVE, SELF, "DELETE", "/v1/person/devices/{id}", 200,
    "Revoke one of your WireGuard devices", .fields = {ID("NAME")}, .answer = "wireguard_device",
    .done = "Revoked WireGuard device {id}. The device's sessions close " REVOCATION_TIME ".")

CALL(device, mine, INDEX, READ, SELF, "GET", "/v1/person/devices", 200, "List your WireGuard devices", .many = true,
    .answer = "wireguard_device", .empty = "No WireGuard devices found. Run `rap device wireguard add NAME` to add one.")

CALL(device, config, INDEX, READ, SELF, "GET", "/v1/person/devices/{id}", 200,
    "Show the current settings of one of your WireGuard devices", .fields = {ID("NAME")}, .answer = "wireguard_device")

CALL(device, gateways, INDEX, READ, SELF, "GET", "/v1/person/gateways", 200, "List the WireGuard gateways", .many = true,
    .answer = "wireguard_gateway",
    .empty = "No WireGuard gateways found. Run `rap node role add NODE wireguard-gateway` to set one up.")

EVENTS("device_accreditation_ended", "device_accredited", "device_added", "device_address_changed", "device_approved",
       "device_bound", "device_key_copied", "device_key_delegated", "device_renewed", "device_revoked", "device_signed_in",
       "device_unapproved", "wireguard_gateway_changed", "wireguard_member_added", "wireguard_member_removed",
       "wireguard_member_resumed", "wireguard_member_suspended")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_DEVICE_H)
#define RAP_WIRE_NOUN_DEVICE_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/person_msg.h"
#include "wire/messages/wireguard_msg.h"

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

/* `fingerprint` is the text that the administrator signed. */
#define DEVICE_APPROVE_FIELDS(X, T)       \
    X(T, 1, ID, node_id, 0, MSG_REQUIRED) \
    X(T, 2, FLAG, approved, 0, 0)         \
    X(T, 3, STR, fingerprint, 256, 0)     \
    X(T, 4, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(device_approve, DEVICE_APPROVE_FIELDS)

/* A user's own WireGuard devices. `gateway`, `exit_node` and `device` are names or ids, as the user signed them. */
#define WIREGUARD_ADD_FIELDS(X, T)           \
    X(T, 1, ID, device_id, 0, MSG_REQUIRED)  \
    X(T, 2, STR, name, NAME_MAX_BYTES, 0)    \
    X(T, 3, STR, public_key, 64, 0)          \
    X(T, 4, STR, gateway, NAME_MAX_BYTES, 0) \
    X(T, 5, I64, life_ms, 0, 0) /* 0: SIGN_IN_LIFE_MS */ \
    X(T, 6, STR, exit_node, ORGANIZATION_MAX_BYTES + 1 + NAME_MAX_BYTES, MSG_SINCE(LEVEL_31))
MSG_DECLARE(wireguard_add, WIREGUARD_ADD_FIELDS)

#define WIREGUARD_RENEW_FIELDS(X, T)                   \
    X(T, 1, STR, device, NAME_MAX_BYTES, MSG_REQUIRED) \
    X(T, 2, I64, life_ms, 0, 0)
MSG_DECLARE(wireguard_renew, WIREGUARD_RENEW_FIELDS)

#define WIREGUARD_REMOVE_FIELDS(X, T) X(T, 1, STR, device, NAME_MAX_BYTES, MSG_REQUIRED)
MSG_DECLARE(wireguard_remove, WIREGUARD_REMOVE_FIELDS)

#endif
