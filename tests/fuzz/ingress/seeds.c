#include "fuzz/ingress/scene.h"

#include "admin/server/scim/protocol.h"
#include "fabric/piped.h"

#define SECOND_AUTHORITY_ID "03030303-0303-0303-0303-030303030303"
#define CONNECT(peer, port) PEER_STEP(DO_CONNECT, peer, port, "")
#define TOGGLE(condition) STEP(DO_TOGGLE, condition, "")
#define BREAK_STREAMS STEP(DO_BREAK_STREAMS, 0, "")
#define BROWSER(peer) CONNECT(peer, PORT_443), TLS(peer, TLS_BROWSER)
#define ASK(line, headers) SEND(0, REQUEST(line, headers))
/* A ClientHello with only the server_name extension, so that the fuzzer can change it. */
#define HELLO_START "\x16\3\1\0\x40\1\0\0\x3c\3\3" HEX_16
#define HELLO_REST "\0\0\2\x13\1\1\0\0\x11\0\0\0\x0d\0\x0b\0\0\x08" HTTPS_OWN_NAME

static void seed_requests(void)
{
    SEED("api", "kind 1|X-Forwarded-For: 192.0.2.7|Rap-Pages: " HOST_APPS "|hello|8< POST|abc",
         BROWSER(0),
         ASK("GET /v1/users", "X-Forwarded-For: 203.0.113.9\r\nRap-Pages: example.org\r\n"),
         SEND(SERVER, RESPONSE_OK), ASK("POST /v1/users", "Transfer-Encoding: chunked\r\n"),
         SEND(0, "3\r\nabc\r\n0\r\n\r\n"));
    SEED("behind-proxy", "X-Forwarded-For: 203.0.113.9", BROWSER(PROXY_CLIENT),
         SEND(PROXY_CLIENT, REQUEST("GET /", "X-Forwarded-For: [2001:db8::9]:1, 203.0.113.9\r\n")));
    SEED("application", "dial 3|kind 2|text|0 ended", BROWSER(0),
         SEND(0, REQUEST_TO("wiki." HOST_APPS, "GET /",
                            "Cookie: " WEB_CALLBACK_COOKIE "=" SECOND_AUTHORITY_ID ".00\r\n")),
         SEND(SERVER, "HTTP/1.1 200 OK\r\n\r\ntext"), CLOSE(SERVER));
    SEED("terminal", "dial 3|101|8< up", BROWSER(0),
         ASK("GET /v1/person/terminal",
             UPGRADE "Sec-WebSocket-Protocol: rap-at-" SECOND_AUTHORITY_ID "\r\n"),
         SEND(SERVER, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"),
         SEND(0, "up"), SHUT_DOWN(0));
    SEED("forward-proxy", "not a forward proxy", BROWSER(0), ASK("CONNECT [2001:db8::9]:443", ""));
    SEED("health-check", "8< OPTIONS /livez", BROWSER(0), SEND(0, "OPTIONS * HTTP/1.0\r\n\r\n"));
    SEED("too-many-headers", "431", BROWSER(0), SEND(0, "GET / HTTP/1.1\r\n"),
         FILL(0, KIB_4, "A: b\r\n"), SEND(0, "\r\n"));
    SEED("idle", "hello|0 ended", BROWSER(0), ASK("GET /", ""), SEND(SERVER, RESPONSE_OK),
         WAIT(OVER_2_S), WAIT(OVER_2_MIN));
    SEED("acme", "200 OK|the proof", CONNECT(0, PORT_80),
         ASK("GET /.well-known/acme-challenge/token", ""));
    SEED("acme-traversal", "307", CONNECT(0, PORT_80),
         ASK("GET /.well-known/acme-challenge/../../../key.pem", ""));
    SEED("pinned", "kind 3|" HTTPS_OWN_NAME, CONNECT(0, PORT_443), TLS(0, TLS_NODE_NAME));
    SEED("pinned-split-hello", "kind 3|0< reply", CONNECT(0, PORT_443), SEND(0, HELLO_START),
         SEND(0, HELLO_REST), SEND(SERVER, "reply"), CLOSE(SERVER), CLOSE(0));
}

static void seed_failures(void)
{
    SEED("failover", "8< GET|9< GET|hello", BROWSER(0), ASK("GET /", ""), BREAK_STREAMS,
         SEND(SERVER + 1, RESPONSE_OK));
    SEED("scim-outage", SCIM_REQUEST_ID_HEADER "|429", BROWSER(0),
         ASK("DELETE " SCIM_PATH "okta/Users/1", "User-Agent: Okta\r\n"), TOGGLE(UNREACHABLE),
         BREAK_STREAMS);
    SEED("pinned-outage", "dial|0 ended", TOGGLE(UNREACHABLE), WAIT(OVER_2_S), CONNECT(0, PORT_443),
         SEND(0, HELLO_START HELLO_REST));
    SEED("role-revoked", "8< GET|8 ended|502", BROWSER(0), ASK("GET /", ""), TOGGLE(ROLE_REVOKED),
         WAIT(OVER_2_S));
    SEED("role-removed", "0 refused", TOGGLE(NO_ROLE), WAIT(OVER_2_S), CONNECT(0, PORT_443));
    SEED("process-fails", "state process: cannot start|0 refused", TOGGLE(PROCESS_FAILS),
         WAIT(OVER_2_S), CONNECT(0, PORT_443));
    SEED("unhealthy", "out of date|cut off|0 refused", TOGGLE(BEHIND), WAIT(OVER_2_S),
         TOGGLE(BEHIND), TOGGLE(CUT_OFF), WAIT(OVER_2_S), CONNECT(0, PORT_443));
}

static void seed_probes(void)
{
#define ROUNDS WAIT(OVER_2_S), WAIT(OVER_2_S), WAIT(OVER_2_S), WAIT(OVER_2_S)
#define CHECK_READINESS(peer) BROWSER(peer), SEND(peer, REQUEST("GET /readyz/web-ingress", ""))
#define OPEN_APPLICATION \
    BROWSER(0), SEND(0, REQUEST_TO("wiki." HOST_APPS, "GET /", "Cookie: " WEB_PAGE_COOKIE "=" SECOND_AUTHORITY_ID ".00\r\n"))
    SEED("ready", "0< HTTP/1.1 200", ROUNDS, CHECK_READINESS(0));
    SEED("ready-with-denied-probes", "0< HTTP/1.1 200", TOGGLE(PROBES_DENIED), ROUNDS,
         CHECK_READINESS(0));
    SEED("ready-during-an-election", "0< HTTP/1.1 200", ROUNDS, TOGGLE(NO_QUORUM), WAIT(OVER_2_S),
         WAIT(OVER_2_S), CHECK_READINESS(0));
    SEED("unready-without-quorum", "0< HTTP/1.1 503|8< GET /", TOGGLE(NO_QUORUM), ROUNDS,
         CHECK_READINESS(0), BROWSER(1), SEND(1, REQUEST("GET /", "")));
    SEED("unready-without-authorities", "0< HTTP/1.1 503", TOGGLE(UNREACHABLE), WAIT(OVER_2_S),
         CHECK_READINESS(0));
    SEED("unready-while-process-hangs", "0< HTTP/1.1 503", TOGGLE(PROCESS_HANGS), ROUNDS,
         CHECK_READINESS(0));
    SEED("session-leaves-minority", "dial 2", TOGGLE(SECOND_REFUSES), ROUNDS, OPEN_APPLICATION);
    SEED("session-outlasts-election", "dial 3", TOGGLE(SECOND_REFUSES), WAIT(OVER_2_S),
         WAIT(OVER_2_S), OPEN_APPLICATION);
    SEED("session-stays-without-quorum", "dial 3", TOGGLE(NO_QUORUM), ROUNDS, OPEN_APPLICATION);
    SEED("terminal-stays-in-minority", "dial 3", TOGGLE(SECOND_REFUSES), ROUNDS, BROWSER(0),
         ASK("GET /v1/person/terminal",
             UPGRADE "Sec-WebSocket-Protocol: rap-at-" SECOND_AUTHORITY_ID "\r\n"));
}

static void seed_setups(void)
{
    SEED("own-authority", "kind 1|hello", TOGGLE(IS_AUTHORITY), TOGGLE(UNREACHABLE), BROWSER(0),
         ASK("GET /", ""), SEND(SERVER, RESPONSE_OK));
    SEED("options", "kind 1|Rap-Pages: " HOST_APPS ":8443", TOGGLE(NO_ROLE),
         TOGGLE(HAS_URL_OPTIONS), TOGGLE(HAS_PORT_OPTION), TOGGLE(NO_ROLE), CONNECT(0, PORT_8443),
         TLS(0, TLS_BROWSER), SEND(0, REQUEST_TO("console." HOST_APPS ":8443", "GET /", "")));
}

void fuzz_generate_seeds(void)
{
    const struct web_open hello = {.kind = WEB_PAGE,
                                   .from = blob_str("[2001:db8::9]:5000"),
                                   .console = blob_str("https://" HOST_NAME "/")};
    AUTO_BUF(frame, PIPED_HELLO_MAX);
    msg_encode(&web_open_desc, &hello, &frame);
    SEED("stream-hello", "kind 2", STEP(DO_HELLO, 0, "\x80"), {DO_HELLO, 0, buf_blob(&frame)});
    seed_requests();
    seed_failures();
    seed_probes();
    seed_setups();
}
