/* Messages between the daemon and its HTTPS process (node/front/front.h). Both run the same executable, so the format has no
 * versions, and the daemon may send a C struct as it is. The daemon checks everything that it receives. */
#ifndef RAP_NODE_FRONT_PROTOCOL_H
#define RAP_NODE_FRONT_PROTOCOL_H

#include "base/log.h"
#include "base/share_table.h"
#include "wire/http/proxied.h"
#include "wire/limits.h"
#include "wire/messages/person_msg.h"

#define FRONT_COMMAND "__front"
enum { FRONT_CHANNEL_FD = 3, FRONT_BROKER_FD };
#define FRONT_REQUEST_MAX (2u << 20)
#define FRONT_ORDER_MAX (17u << 20)

/* On the channel, from the daemon's core loop. */
enum front_order {
    FRONT_PING = 1,
    FRONT_OWN_CHAIN,   /* body: the node's certificates */
    FRONT_CERTIFICATE, /* body: the certificate for browsers, and its key */
    FRONT_LISTENER,    /* number: enum front_listener; without a descriptor, the listener closes */
    FRONT_GUEST,       /* body: struct admin_guest; with a descriptor */
    FRONT_ANSWER,      /* id, error, body: once for each FRONT_CALL */
    FRONT_INGRESS,     /* body: struct front_ingress */
    FRONT_WAY_OPENED,  /* id, with a descriptor */
    FRONT_WAY_ENDED,   /* id, error: once for each FRONT_WAY */
    FRONT_NAMED_CERTIFICATE, /* text: a name; body: its certificate and key, or nothing to remove them */
    FRONT_CLAIMS, /* body: "\nNAME THUMBPRINT" for each name that an ingress node is ordering */
};
enum front_listener { FRONT_API, FRONT_WEB, FRONT_WEB_PLAIN };
#define FRONT_LISTENERS 3

/* On the channel, from the HTTPS process. */
enum front_request {
    FRONT_PONG = 1, /* body: struct front_shares, or nothing */
    FRONT_CALL,     /* id, body: front_call */
    FRONT_TERMINAL, /* id: the ticket, text: the browser's address; without a descriptor, the ticket is given up */
    FRONT_WAY, /* a stream to an authority. id, node_id, number: enum web_kind, text: the client's address */
    FRONT_LOG, /* number: the level, id: the module, text: the phrase, body: the pairs */
};

/* To the broker. The HTTPS process waits for each answer, which has an error and its text, or what follows the arrow. */
enum broker_request {
    BROKER_SETTINGS = 1, /* -> body: struct front_settings */
    BROKER_SIGN,         /* body and number: struct https_transcript -> body: the signature */
    BROKER_CAS,          /* number: the version -> number, body */
    BROKER_CHALLENGE,    /* body: the ACME token -> body */
    BROKER_INDEX,        /* number: enum admin_offer_kind -> body */
    BROKER_DOWNLOAD,     /* body: the name -> descriptor, body: struct offered_file */
    BROKER_REPORT,       /* body: the name, as in offers_reader.report */
    BROKER_RELAY,        /* text: the client's address -> descriptor */
    BROKER_NODE,         /* -> descriptor: a confined connection to use.sock */
};

#define FRONT_MSG_FIELDS(X, T)              \
    X(T, 1, U64, verb, 0, 0)                \
    X(T, 2, U64, id, 0, 0)                  \
    X(T, 3, U64, number, 0, 0)              \
    X(T, 4, U64, error, 0, 0)               \
    X(T, 5, ID, node_id, 0, 0)              \
    X(T, 6, BIN, text, 1024, 0)             \
    X(T, 7, BIN, body, FRONT_ORDER_MAX, 0)  \
    X(T, 8, FLAG, has_descriptor, 0, 0)
MSG_DECLARE(front_msg, FRONT_MSG_FIELDS)

/* The call of a logged-in user has none of the fields from `method` on. The daemon derives them from the signed request. */
#define FRONT_CALL_FIELDS(X, T)                 \
    X(T, 1, BIN, person, PERSON_CALL_MAX, 0)    \
    X(T, 2, BIN, totp, 63, 0)                   \
    X(T, 3, BIN, pages, 255, 0)                 \
    X(T, 4, BIN, console_url, 511, 0)           \
    X(T, 5, STR, method, 47, 0)                 \
    X(T, 6, BIN, args, FRONT_REQUEST_MAX, 0)    \
    X(T, 7, ID, request_id, 0, 0)               \
    X(T, 8, FLAG, stale, 0, 0)                  \
    X(T, 9, U64, timeout_ms, 0, 0)
MSG_DECLARE(front_call, FRONT_CALL_FIELDS)

struct front_settings {
    struct uuid node_id, cluster_id;
    struct proxies proxies;
    char api_url[1024]; /* "": none */
    enum log_level log_level;
};

struct front_shares {
    struct share_status proxy, ingress, downloads, fallback;
};

/* How well an authority can serve the users of an ingress node, from worst to best. */
enum front_standing { STANDING_UNREACHABLE, STANDING_IMPAIRED, STANDING_GOOD };

struct front_ingress {
    char console[512]; /* https://NAME[:PORT]/ */
    char pages[256];   /* apps.example.com; "": no web applications are served */
    char port[8];      /* ":8443"; "": the usual one */
    bool ready;
    unsigned round; /* increases every second, so that the process notices a daemon that hangs */
    unsigned authorities_count;
    struct {
        struct uuid id;
        enum front_standing standing;
    } authorities[AUTHORITIES_MAX];
};

#endif
