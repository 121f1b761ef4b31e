/* Audit feeds: syslog servers and webhooks to which the leader sends the audit log. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(feed, COL("FEED", "name", TEXT) COL("URL", "url", TEXT)
       COL("STATE", "state", STATE, "pending until the first delivery, then active or failing")
       COL("SENT UP TO", "sent_seq", NUMBER, "The sequence number of the last event that the receiver confirmed")
       COL("BEHIND", "behind", NUMBER, "The number of events after sent_seq")
       COL("LAST ERROR", "last_error", TEXT, "The cause of the current failure; null while the feed works")
       WIDE("LAST SENT", "sent_at", TIME) WIDE("FAILING SINCE", "failing_since_at", TIME)
       WIDE("CREDENTIAL", "credential_ref", TEXT) WIDE("TOKEN", "token_ref", TEXT)
       WIDE("TOKEN HEADER", "token_header", TEXT, "null for the default")
       WIDE("FRAMING", "framing", TEXT, "null for the transport's default")
       KEYS(TEXT, "id cluster_id created_by_user_id") KEYS(TIME, "created_at") KEYS(FLAG, "own_ca local_allowed"))

QUERY(feed, list, feeds, AUDITOR, "/v1/audit-feeds", "List the audit feeds and their progress", .fields = {NAMED_LIST},
    .many = true, .empty = "No audit feeds found. Run `rap feed create NAME --url URL` to send the audit log to a SIEM.")

QUERY(feed, show, feeds, AUDITOR, "/v1/audit-feeds/{id}", "Show an audit feed", .fields = {ID("FEED")})

CHANGE(feed, create, FEED_CREATE, CLUSTER_ADMIN, "POST", "/v1/audit-feeds", 201,
    "Send the audit log to a syslog server or a webhook",
    .fields = {
        WORD("name", "NAME", ""),
        NEED("url", "URL", "The receiver: syslog+tls://HOST[:PORT], syslog+tcp://HOST[:PORT], relp+tls://HOST[:PORT], relp+tcp://HOST[:PORT] or https://HOST/PATH"),
        OPTION("credential_ref", "file:NAME",
               "Key that signs webhook requests: a file in each authority's secrets-dir whose name starts with feed-",
               .option = "credential"),
        OPTION("token_ref", "file:NAME",
               "Token that webhook requests carry: a file in each authority's secrets-dir whose name starts with feed-token-",
               .option = "token"),
        OPTION("token_header", "NAME[: SCHEME]",
               "Header for the token, such as DD-API-KEY or 'Authorization: Splunk' (default: 'Authorization: Bearer')"),
        OPTION("framing", "FRAMING",
               "For syslog: octet-counting (default) or newline. For a webhook: newline (default), json-array, splunk-hec or loki"),
        OPTION("ca", "FILE", "PEM file with the CA that issued the receiver's certificate (default: the host's CAs)"),
        NUMBER("after", "SEQ", "Start after the event with this sequence number (default: at the first event)"),
        SWITCH("local_allowed", "Allow a receiver that runs on an authority's own host", .option = "allow-local")},
    .details = "The leader sends every event in order and at least once. The receiver removes duplicates by the event's id.",
    .done = "Created audit feed {name} to {url}.")

CHANGE(feed, delete, FEED_DELETE, CLUSTER_ADMIN, "DELETE", "/v1/audit-feeds/{id}", 200, "Delete an audit feed",
    .fields = {ID("FEED")}, .done = "Deleted audit feed {id}.")

EVENTS("feed_created", "feed_deleted")
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_FEED_H)
#define RAP_WIRE_NOUN_FEED_H

#include "wire/limits.h"
#include "wire/msg.h"

#define FEEDS_MAX 8
#define FEED_URL_MAX_BYTES 512
#define FEED_CA_MAX_BYTES 4000
#define FEED_ERROR_MAX_BYTES 255
#define FEED_SECRET_PREFIX "feed-" /* of the file name of a signing key */
#define FEED_TOKEN_PREFIX FEED_SECRET_PREFIX "token-"
#define FEED_TOKEN_HEADER_MAX_BYTES 80
#define FEED_FRAMING_MAX_BYTES 16

#define FEED_CREATE_FIELDS(X, T)                                                       \
    X(T, 1, ID, feed_id, 0, MSG_REQUIRED)                                              \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED)                                   \
    X(T, 3, STR, url, FEED_URL_MAX_BYTES, MSG_REQUIRED) /* wire/feed_url.h */          \
    X(T, 4, STR, credential_ref, RESOURCE_REF_MAX_BYTES, 0)                            \
    X(T, 5, STR, ca, FEED_CA_MAX_BYTES, 0) /* Base64 certificates, between spaces */   \
    X(T, 6, U64, after_seq, 0, 0)                                                      \
    X(T, 7, FLAG, local_allowed, 0, 0)                                                 \
    X(T, 8, STR, framing, FEED_FRAMING_MAX_BYTES, MSG_SINCE(LEVEL_FEED_OPTIONS))       \
    X(T, 9, STR, token_ref, RESOURCE_REF_MAX_BYTES, MSG_SINCE(LEVEL_FEED_OPTIONS))     \
    X(T, 10, STR, token_header, FEED_TOKEN_HEADER_MAX_BYTES, MSG_SINCE(LEVEL_FEED_OPTIONS))
MSG_DECLARE(feed_create, FEED_CREATE_FIELDS)

#define FEED_DELETE_FIELDS(X, T) X(T, 1, ID, feed_id, 0, MSG_REQUIRED)
MSG_DECLARE(feed_delete, FEED_DELETE_FIELDS)

/* The leader's progress. It is not audited, because the event would have to be sent in turn. */
#define FEED_PROGRESS_FIELDS(X, T)        \
    X(T, 1, ID, feed_id, 0, MSG_REQUIRED) \
    X(T, 2, U64, sent_seq, 0, 0)          \
    X(T, 3, STR, error, FEED_ERROR_MAX_BYTES, 0) /* of the last attempt */
MSG_DECLARE(feed_progress, FEED_PROGRESS_FIELDS)

#endif
