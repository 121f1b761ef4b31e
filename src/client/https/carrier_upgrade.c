#include "client/https/carrier_upgrade.h"

#include "base/os/socket.h"
#include "base/rng.h"
#include "base/text.h"
#include "pki/derived/websocket_accept.h"

#define UPGRADE_WAIT_MS 10000

int carrier_link_poll(const struct carrier_link *link, short events, int timeout_ms)
{
    struct pollfd p[] = {{.fd = (curl_socket_t)link->tcp, .events = events},
                         {.fd = (curl_socket_t)record_pipe_socket(link->pipe), .events = POLLIN}};
    const int n = os_poll(p, ARRAY_SIZE(p), timeout_ms);
    if (n > 0 && p[1].revents != 0) {
        record_pipe_clear_socket(link->pipe);
    }
    return n;
}

/* Returns false after a timeout or a cancellation. */
static bool wait_for_link(const struct carrier_link *link, short events)
{
    return !record_pipe_peer_closed(link->pipe, RECORD_END_THREAD) &&
           carrier_link_poll(link, events, UPGRADE_WAIT_MS) > 0;
}

static bool send_upgrade(const struct carrier_link *link, struct blob text)
{
    for (size_t at = 0; at < text.len;) {
        size_t n = 0;
        const CURLcode code = curl_easy_send(link->curl, text.data + at, text.len - at, &n);
        if (code == CURLE_OK) {
            at += n;
        } else if (code != CURLE_AGAIN || !wait_for_link(link, POLLOUT)) {
            return false;
        }
    }
    return true;
}

static bool receive_head(struct carrier_link *link)
{
    int whole = 0;
    link->received = 0;
    while (whole == 0 && link->received < sizeof link->response) {
        size_t n = 0;
        const CURLcode code = curl_easy_recv(link->curl, link->response + link->received,
                                             sizeof link->response - link->received, &n);
        if (code == CURLE_AGAIN && wait_for_link(link, POLLIN)) {
            continue;
        }
        if (code != CURLE_OK || n == 0) {
            return false;
        }
        link->received += n;
        whole = http1_read_answer(blob_of(link->response, link->received), blob_str("GET"),
                                  &link->head);
    }
    return whole > 0;
}

int carrier_upgrade(struct carrier_link *link, const char *host, const char *target)
{
    curl_socket_t tcp = CURL_SOCKET_BAD;
    if (curl_easy_getinfo(link->curl, CURLINFO_ACTIVESOCKET, &tcp) != CURLE_OK ||
        tcp == CURL_SOCKET_BAD) {
        return -ERR_CLOSED;
    }
    link->tcp = (int)tcp;
    uint8_t nonce[16];
    AUTO_BUF(key, 64);
    AUTO_BUF(proof, 64);
    AUTO_BUF(request, 1024);
    rng_bytes(nonce, sizeof nonce);
    b64_encode(blob_of(nonce, sizeof nonce), &key);
    pki_websocket_accept(buf_blob(&key), &proof);
    buf_addf(&request,
             "GET %s HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\n"
             "Connection: Upgrade\r\nSec-WebSocket-Key: %s\r\nSec-WebSocket-Version: 13\r\n\r\n",
             target, host, buf_cstr(&key));
    if (!send_upgrade(link, buf_blob(&request)) || !receive_head(link)) {
        return -ERR_CLOSED;
    }
    if (link->head.status != 101 ||
        !blob_equal(http1_value(&link->head, "Sec-WebSocket-Accept"), buf_blob(&proof))) {
        return -ERR_UNSUPPORTED;
    }
    return 0;
}

struct blob carrier_link_rest(const struct carrier_link *link)
{
    return blob_of(link->response + link->head.len, link->received - link->head.len);
}
