/* Upgrades the TLS connection of a carrier to a WebSocket, on the carrier's thread. */
#ifndef RAP_CLIENT_HTTPS_CARRIER_UPGRADE_H
#define RAP_CLIENT_HTTPS_CARRIER_UPGRADE_H

#include "base/net/record_pipe.h"
#include "wire/http/http1.h"

#include <curl/curl.h>

#define CARRIER_RESPONSE_MAX 16384

struct carrier_link {
    struct record_pipe *pipe; /* closing its other end cancels the upgrade */
    CURL *curl;
    int tcp;
    struct http1_head head; /* of the response */
    size_t received;
    uint8_t response[CARRIER_RESPONSE_MAX];
};

/* The caller sets link->pipe and link->curl. Returns -ERR_UNSUPPORTED if link->head is a refusal, or -ERR_CLOSED without a valid
 * response. */
int carrier_upgrade(struct carrier_link *link, const char *host, const char *target);
/* The bytes that arrived behind the response. */
struct blob carrier_link_rest(const struct carrier_link *link);
/* Waits for these events of the connection, or for a notification of the pipe. Returns the result of os_poll. */
int carrier_link_poll(const struct carrier_link *link, short events, int timeout_ms);

#endif
