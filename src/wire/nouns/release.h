/* Releases: versions of the program, signed by those whom the owner named. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(release, COL("VERSION", "version", TEXT) COL("CHANNEL", "channel", TEXT, "current, candidate, stable: the one before")
       COL("SYSTEMS", "systems", LIST) COL("BLOCKED", "blocked", FLAG) COL("ADDED", "created_at", TIME)
       WIDE("NUMBER", "number", NUMBER, "rises from release to release") WIDE("ID", "id", ID)
       KEYS(TEXT, "cluster_id") KEYS(NUMBER, "floor", "who has run it goes back to none before that number"))
ANSWER(release_keys, COL("KEY", "keys", LIST) COL("NEEDED", "need", NUMBER, "so many have to sign")
       KEYS(TEXT, "cluster_id") KEYS(NUMBER, "seq") KEYS(TIME, "named_at"))
ANSWER(release_piece, KEYS(NUMBER, "have", "bytes of the file that are here"))

QUERY(release, list, releases, AUDITOR, "/v1/releases", "versions that nodes may be brought to", .many = true,
    .fields = {PAGE}, .empty = "no releases: `rap help release add`")

CHANGE(release, add, RELEASE_ADD, PLATFORM_ADMIN, "POST", "/v1/releases", 201, "have the cluster know a signed release",
    .bare = true, .fields = {NEED("release", NULL, "signed_release, in hex")})

HERE(release, put, ACTION, PLATFORM_ADMIN, "POST", "/v1/releases/files", 200,
    "a piece of a file of a release, for this node to keep", .bare = true, .answer = "release_piece",
    .fields = {NEED("sha256", NULL, "of the whole file, in hex"), NUMBER("size", NULL, "of the whole file"),
    NUMBER("offset", NULL, "of this piece; without one, how much is here already is all that is asked"),
    OPTION("bytes", NULL, "in hex, in texts of at most 4095", .type = METHOD_STRS)}, .neutral = true)

QUERY(release, keys, release_keys, AUDITOR, "/v1/release-keys", "who may sign releases", .many = true,
    .answer = "release_keys", .fields = {PAGE}, .empty = "nobody may sign releases: the owner names them")

CHANGE(release, trust, RELEASE_TRUST, CLUSTER_ADMIN, "POST", "/v1/release-keys", 200,
    "who may sign releases, with the owner's signature", .bare = true, .answer = "release_keys",
    .fields = {NEED("keys", NULL, "signed_release_keys, in hex")})

QUERY(release, show, releases, AUDITOR, "/v1/releases/{id}", "one release", .fields = {ID("VERSION")})

CHANGE(release, channel, RELEASE_CHANNEL, PLATFORM_ADMIN, "PATCH", "/v1/releases/{id}", 200,
    "say what a release is for; rollouts say so by themselves", .fields = {ID("VERSION"),
    WORD("channel", "stable|current|candidate|none", "")}, .done = "noted")

CHANGE(release, block, RELEASE_BLOCK, CLUSTER_ADMIN, "POST", "/v1/releases/{id}/block", 200,
    "bring a release to nobody any more", .fields = {ID("VERSION"), REASON},
    .details = "What brings it to nodes is halted. Nodes that run it go on: `rap rollout back`.", .done = "blocked")

EVENTS("release_added", "release_blocked", "release_channel_changed", "release_keys_named")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_RELEASE_H)
#define RAP_WIRE_NOUN_RELEASE_H

#include "wire/limits.h"
#include "wire/msg.h"

/* Both say what was signed (wire/messages/release_msg.h), and every authority checks it. */
#define RELEASE_TRUST_FIELDS(X, T) X(T, 1, BIN, keys, RELEASE_SIGNED_KEYS_BYTES, MSG_REQUIRED)
MSG_DECLARE(release_trust, RELEASE_TRUST_FIELDS)

#define RELEASE_ADD_FIELDS(X, T)              \
    X(T, 1, ID, release_id, 0, MSG_REQUIRED)  \
    X(T, 2, BIN, release, RELEASE_SIGNED_BYTES, MSG_REQUIRED)
MSG_DECLARE(release_add, RELEASE_ADD_FIELDS)

#define RELEASE_CHANNEL_FIELDS(X, T)          \
    X(T, 1, ID, release_id, 0, MSG_REQUIRED)  \
    X(T, 2, STR, channel, 16, MSG_REQUIRED) /* or "none" */
MSG_DECLARE(release_channel, RELEASE_CHANNEL_FIELDS)

#define RELEASE_BLOCK_FIELDS(X, T)            \
    X(T, 1, ID, release_id, 0, MSG_REQUIRED)  \
    X(T, 2, STR, reason, REASON_MAX_BYTES, 0)
MSG_DECLARE(release_block, RELEASE_BLOCK_FIELDS)

#endif
