/* The script actions that the web targets share, and a notation for their seeds. In a step for a peer, the argument's low
 * four bits select the peer, and its high four bits are an option. */
#ifndef RAP_TESTS_FUZZ_SUPPORT_WEB_STEPS_H
#define RAP_TESTS_FUZZ_SUPPORT_WEB_STEPS_H

#include "fuzz/support/script.h"
#include "fuzz/support/seed.h"
#include "fuzz/support/web/host.h"
#include "fuzz/support/web/peer.h"

enum web_action {
    DO_SEND,
    DO_FILL,  /* repeats the payload up to a size of option² KiB */
    DO_FRAME, /* the option is the WebSocket opcode */
    DO_TLS,   /* the option is an enum tls_option */
    DO_STALL, /* option 0 resumes */
    DO_SHUT_DOWN,
    DO_CLOSE,
    DO_WAIT,    /* for argument² tenths of a second */
    WEB_ACTIONS /* a target numbers its own actions from here */
};

enum tls_option { TLS_BROWSER, TLS_NODE_NAME, TLS_TUNNELLED };

/* Clients with a special source address. All others share 192.0.2.7. */
enum { IPV6_CLIENT = 6, PROXY_CLIENT = 7 };
#define PROXY_ADDRESS "198.51.100.1"
struct addr web_client_address(unsigned id);

/* A target reports this before it stops the component. A seed must reach its outcome earlier. */
#define END_OF_SCRIPT "end of script"

void web_run_step(const struct script_step *step);
void web_seed(const char *name, const char *expected, const struct script_step *steps,
              size_t count);

#define SEED(name, expected, ...) \
    do { \
        const struct script_step steps_[] = {__VA_ARGS__}; \
        web_seed(name, expected "|" END_OF_SCRIPT, steps_, ARRAY_SIZE(steps_)); \
    } while (0)
#define STEP(action, argument, literal) {action, argument, blob_of("" literal, sizeof(literal) - 1)}
#define PEER_STEP(action, peer, option, literal) STEP(action, (peer) + PEER_SLOTS * (option), literal)

#define SEND(peer, bytes) PEER_STEP(DO_SEND, peer, 0, bytes)
#define FILL(peer, size, bytes) PEER_STEP(DO_FILL, peer, size, bytes)
#define FRAME(peer, kind, bytes) PEER_STEP(DO_FRAME, peer, WEBSOCKET_##kind, bytes)
#define TLS(peer, option) PEER_STEP(DO_TLS, peer, option, "")
#define STALL(peer) PEER_STEP(DO_STALL, peer, 1, "")
#define RESUME(peer) PEER_STEP(DO_STALL, peer, 0, "")
#define SHUT_DOWN(peer) PEER_STEP(DO_SHUT_DOWN, peer, 0, "")
#define CLOSE(peer) PEER_STEP(DO_CLOSE, peer, 0, "")
#define WAIT(time) STEP(DO_WAIT, time, "")

enum fill_size { KIB_4 = 2, KIB_25 = 5, KIB_225 = 15 };
enum wait_time { OVER_2_S = 5, OVER_25_S = 16, OVER_2_MIN = 35, OVER_30_MIN = 135 };

/* Each of the `headers` ends with CRLF. */
#define REQUEST_TO(host, line, headers) line " HTTP/1.1\r\nHost: " host "\r\n" headers "\r\n"
#define REQUEST(line, headers) REQUEST_TO(HOST_NAME, line, headers)
#define UPGRADE \
    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" \
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
#define RESPONSE_OK "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"
#define HEX_16 "00112233445566778899aabbccddeeff" /* of 16 bytes */
#define HEX_32 HEX_16 HEX_16
#define HEX_64 HEX_32 HEX_32

#endif
