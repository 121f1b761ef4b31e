/* Most seeds arrive as an ingress node passes them on, because a TLS handshake costs more than a request. */
#include "fuzz/https_listener/listener.h"

#include "admin/server/person.h"
#include "admin/server/scim/protocol.h"
#include "admin/server/terminal/terminal.h"
#include "wire/http/carrier.h"

#define SIGNED \
    PERSON_DEVICE ": " HEX_32 "\r\n" PERSON_TIME ": 1800000000000\r\n" \
    PERSON_SIGNATURE ": " HEX_64 "\r\nIdempotency-Key: " HOST_NODE_ID "\r\n"
#define BEARER "Authorization: Bearer " SCIM_TOKEN "\r\n"
#define SCIM SCIM_PATH "okta"
#define API CONNECT(0, WEB_API)
#define ASK(line, headers) SEND(0, REQUEST(line, headers))
#define ASK_JSON(line, headers, json) \
    SEND(0, line " HTTP/1.1\r\nHost: " HOST_NAME "\r\nContent-Type: application/json\r\n" headers), \
    BODY(0, json)
#define OFFER STEP(DO_OFFER_DOWNLOADS, 0, "")
#define STALLED_DOWNLOAD(peer) \
    CONNECT(peer, WEB_API), STALL(peer), SEND(peer, REQUEST("GET /install/rap.deb", ""))
#define TERMINAL_HEADERS(origin) \
    UPGRADE "Origin: " origin "\r\nSec-WebSocket-Protocol: " TERMINAL_PROTOCOL ", " \
    HEX_32 ".1800000000000." HOST_NODE_ID "." HEX_64 "\r\n"

static void seed_port(void)
{
    SEED("tls", "call user.list|from 192.0.2.7|200 OK|0 ended", CONNECT(0, HTTPS_PORT),
         TLS(0, TLS_BROWSER),
         ASK("GET /v1/users", SIGNED "X-Forwarded-For: 203.0.113.9\r\nConnection: close\r\n"),
         SEND(0, "late"), CLOSE(0));
    SEED("tls-through-ingress", "\"live\"|0 ended", CONNECT(0, WEB_SEALED), TLS(0, TLS_BROWSER),
         ASK("GET /livez", ""), SHUT_DOWN(0));
    SEED("tls-broken", "0 ended", CONNECT(0, HTTPS_PORT), SEND(0, "\x16\3\1\0\4\1\0\0\0"));
    SEED("silent-clients", "ended|ended", CONNECT(0, HTTPS_PORT), CONNECT(1, WEB_API),
         CONNECT(2, HTTPS_PORT), CLOSE(2), WAIT(OVER_25_S));
    SEED("plain", "307|https://" HOST_NAME "/a?b", CONNECT(0, HTTPS_PORT), ASK("GET /a?b", ""));
    SEED("plain-unsafe-target", "400 Bad", CONNECT(0, HTTPS_PORT), ASK("HEAD /<a>", ""));
    SEED("plain-liveness", "200 OK", CONNECT(0, HTTPS_PORT), SEND(0, "OPTIONS * "),
         SEND(0, "HTTP/1.0\r\n\r\n"));
    SEED("proxy-v1", "from 203.0.113.9", CONNECT(PROXY_CLIENT, HTTPS_PORT),
         SEND(PROXY_CLIENT, "PROXY TCP4 203.0.113.9 192.0.2.1 5000 443\r\n"),
         TLS(PROXY_CLIENT, TLS_BROWSER), SEND(PROXY_CLIENT, REQUEST("GET /v1/users", SIGNED)));
    SEED("proxy-v2", "307", CONNECT(PROXY_CLIENT, HTTPS_PORT),
         SEND(PROXY_CLIENT,
              "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xcb\0\x71\x09\xc0\0\2\1\x13\x88\1\xbb" REQUEST(
                  "GET /", "")));
    SEED("proxy-truncated", "7 ended", CONNECT(PROXY_CLIENT, HTTPS_PORT),
         SEND(PROXY_CLIENT, "PROXY TCP6 "), SHUT_DOWN(PROXY_CLIENT));
    SEED("proxy-broken", "7 ended", CONNECT(PROXY_CLIENT, HTTPS_PORT),
         SEND(PROXY_CLIENT, "PROXY TCP4 x\r\n"));
    SEED("application", "web proxy", CONNECT(0, WEB_PAGE));
    SEED("unknown-kind", "0 ended", CONNECT(0, WEB_SEALED + 1));
    SEED("local-socket", "201|only over HTTPS", CONNECT(0, LOCAL_SOCKET),
         ASK_JSON("POST /v1/users", "", "{\"name\":\"ana\",\"code_hash\":\"00\"}"),
         ASK("GET /v1/person/terminal", ""));
    SEED("metrics", "200 OK|serves only", CONNECT(0, METRICS_PORT),
         SEND(0, REQUEST_TO("localhost:9464", "GET /metrics", "")),
         SEND(0, REQUEST_TO("[::1]", "GET /v1/users", "")));
    SEED("metrics-rebinding", "Host must be", CONNECT(0, METRICS_PORT), ASK("GET /metrics", ""));
}

static void seed_guards(void)
{
    SEED("unsigned", "must be signed", API, ASK_JSON("POST /v1/users", "", "{"));
    SEED("unknown-device", "call authenticate|403", API, VERDICT(DENY),
         ASK_JSON("POST /v1/users", SIGNED, "{"));
    SEED("repeated-header", "repeats a header", API,
         ASK("GET /", "Rap-Totp: 1\r\nRap-Totp: 2\r\n"));
    SEED("unprintable-touch", "printable", API,
         ASK("GET /v1/users", SIGNED PERSON_TOUCH ": \xff\r\n"));
    /* Newer versions of libmicrohttpd refuse this request themselves. */
    SEED("two-framings", "400 Bad", API,
         ASK("POST /", "Transfer-Encoding: chunked\r\nContent-Length: 1\r\n"));
    SEED("long-method", "unknown HTTP method", API, ASK("ABCDEFGHIJKLMNOPQ /", ""));
    SEED("long-target", "too long", API, SEND(0, "GET /"), FILL(0, KIB_4, "a"), ASK("", ""));
    SEED("long-body", "exceeds 1 MiB", API, ASK("POST /v1/users", "Content-Length: 2000000\r\n"));
    SEED("long-signed-body", "too large", API,
         ASK("POST /v1/users", SIGNED "Content-Length: 25600\r\n"), FILL(0, KIB_25, " "));
}

static void seed_api(void)
{
    SEED("console", "Content-Security-Policy|unsafe-inline|File not found", API,
         ASK("GET /?code=1", ""), ASK("HEAD /terminal", ""), ASK("GET /assets/none.js", ""));
    SEED("health", "Allow:|\"ready\":true|\"ready\":false", API, ASK("OPTIONS /", ""),
         ASK("GET /readyz", ""), VERDICT(NO_QUORUM), ASK("GET /readyz", ""));
    SEED("jwks", "call resource.jwks|200 OK", API, ASK("GET /v1/jwks/a%2Fb", ""));
    SEED("read", "from [2001:db8::9]|Rap-Index: 7", API,
         ASK("GET /v1/users?limit=5&stale=true&timeout=2s&status=a+b",
             SIGNED "X-Forwarded-For: 2001:db8::9\r\n" WEB_PAGES_HEADER ": " HOST_APPS "\r\n"));
    SEED(
        "write", "call authenticate|call user.create|201", API,
        ASK_JSON(
            "POST /v1/users?dry_run=true", SIGNED,
            "{\"name\":\"ana\",\"code_hash\":\"00\",\"ttl\":\"1h\",\"robot\":true,\"role\":null}"));
    SEED("login-chunked", "100 Continue|call login.root|200 OK", API,
         ASK("POST /v1/login/root",
             SIGNED PERSON_TOTP ": 123456\r\nExpect: 100-continue\r\nContent-Type: "
                                "application/json\r\nTransfer-Encoding: chunked\r\n"),
         SEND(0, "b\r\n{\"code_id\":\r\n"), SEND(0, "4\r\n\"a\"}\r\n0\r\n\r\n"));
    SEED("login-peer", "call login.peer", API,
         ASK_JSON("POST /v1/login/peer", SIGNED, "{\"request\":[\"a\",\"b\"]}"));
    SEED("batch", "call batch.apply", API,
         ASK_JSON("POST /v1/batch", SIGNED,
                  "{\"requests\":[{\"method\":\"POST\",\"path\":\"/v1/"
                  "users\",\"body\":{\"name\":\"a\",\"code_hash\":\"00\"}}]}"));
    SEED("batch-nested", "another batch", API,
         ASK_JSON("POST /v1/batch", SIGNED,
                  "{\"requests\":[{\"method\":\"POST\",\"path\":\"/v1/batch\"}]}"));
    SEED("wrong-types", "must be a list|must be a duration|too large", API,
         ASK_JSON("POST /v1/tokens", SIGNED, "{\"max_uses\":2,\"roles\":\"a\"}"),
         ASK_JSON("POST /v1/tokens", SIGNED, "{\"ttl\":\"a\"}"),
         ASK_JSON("POST /v1/tokens", SIGNED, "{\"max_uses\":4000000000}"));
    SEED("wrong-method", "405|Allow:", API, ASK("PATCH /v1/users", SIGNED));
    SEED("no-quorum", "503|Retry-After", API, VERDICT(NO_QUORUM), ASK("GET /v1/users", SIGNED));
    SEED("timeout", "timed out", API, VERDICT(HOLD), ASK("GET /v1/users", SIGNED), WAIT(OVER_2_MIN),
         VERDICT(ACCEPT));
    SEED("stop-during-call", "is stopping", API, VERDICT(HOLD), ASK("GET /v1/users", SIGNED), STOP);
    SEED("stop-during-body", "is stopping", API,
         ASK("POST /v1/users", SIGNED "Content-Length: 2\r\n"), STOP, SEND(0, "{}"));
}

static void seed_scim(void)
{
    SEED("scim-list", "200 OK|totalResults", API,
         ASK("GET " SCIM "/Users?filter=userName+eq+%22ana%22&count=5", BEARER));
    SEED("scim-discovery", "200 OK|200 OK|200 OK", API, ASK("GET " SCIM "/Schemas", BEARER),
         ASK("GET " SCIM "/ResourceTypes/User", BEARER),
         ASK("GET " SCIM "/ServiceProviderConfig", BEARER));
    SEED("scim-create", "call scim.write|call scim.read|201|Location:", API,
         ASK_JSON("POST " SCIM "/Groups", BEARER SCIM_REQUEST_ID_HEADER ": " HOST_NODE_ID "\r\n",
                  "{\"displayName\":\"ops\",\"members\":[{\"value\":\"" HOST_NODE_ID "\"}]}"));
    SEED("scim-patch", "call scim.write|200 OK", API,
         ASK_JSON("PATCH " SCIM "/Users/" HOST_NODE_ID, BEARER,
                  "{\"Operations\":[{\"op\":\"replace\",\"path\":\"active\",\"value\":false}]}"));
    SEED("scim-malformed", "call scim.reject|400", API,
         ASK_JSON("PUT " SCIM "/Users/" HOST_NODE_ID, BEARER, "{"));
    SEED("scim-long-body", "exceeds 4 MiB", API,
         ASK("POST " SCIM "/Users", BEARER "Content-Length: 5000000\r\n"));
    SEED("scim-wrong-token", "401|WWW-Authenticate", API,
         ASK_JSON("POST " SCIM "/Users", "Authorization: wrong\r\n", "{}"));
    SEED("scim-no-provider", "The base URL", API, ASK("GET " SCIM_PATH, ""));
    SEED("scim-timeout", "429", API, VERDICT(HOLD),
         ASK("GET " SCIM "/Users", BEARER "User-Agent: Okta\r\n"), WAIT(OVER_25_S));
}

static void seed_downloads(void)
{
    SEED("download-nothing", "offers no packages|not an authority|does not offer", API,
         ASK("GET /install.sh", ""), ASK("GET /v1/client-downloads", ""),
         ASK("GET /install/..%2Fkey.pem", ""));
    SEED("download", "#!/bin/sh|{}|the client", API, OFFER, ASK("GET /install.sh", ""),
         ASK("GET /v1/client-downloads", ""), ASK("GET /install/client.zip", ""));
    SEED("download-damaged", "try again later|0 ended", API, OFFER,
         ASK("GET /install/truncated.zip", ""), ASK("GET /install/damaged.zip", ""));
    SEED("download-limit", "limit of 4 concurrent package downloads", OFFER, STALLED_DOWNLOAD(1),
         STALLED_DOWNLOAD(2), STALLED_DOWNLOAD(3), STALLED_DOWNLOAD(4), API,
         ASK("GET /install/rap.deb", ""), CLOSE(1));
}

static void seed_websockets(void)
{
    SEED("carrier", "101|" HOST_NODE_ID "|abcdefgh|ping|0 ended", API,
         ASK("GET " CARRIER_TARGET, UPGRADE), FRAME(0, BINARY, "\0\4abcdefgh"),
         FRAME(0, BINARY, "\0\0a"), FRAME(0, TEXT, "ignored"), FRAME(0, PING, "ping"),
         FRAME(0, CLOSE, "\3\xe8"));
    SEED("carrier-silent", "101|\x89|0 ended", API, ASK("GET " CARRIER_TARGET, UPGRADE),
         WAIT(OVER_25_S), WAIT(OVER_25_S));
    SEED("carrier-unmasked", "101|0 ended", API,
         SEND(0, REQUEST("GET " CARRIER_TARGET, UPGRADE) "\x82\1a"));
    SEED("carrier-stalled", "101|" HEX_64, API, ASK("GET " CARRIER_TARGET, UPGRADE), STALL(0),
         FILL(0, KIB_25, "\x82\xfe\0\x82\0\0\0\0\0\x80" HEX_64), RESUME(0));
    SEED("no-upgrade", "requires a WebSocket|requires a WebSocket|requires a WebSocket", API,
         ASK("GET " CARRIER_TARGET, ""), ASK("GET " CARRIER_API_TARGET, ""),
         ASK("GET /v1/person/terminal", SIGNED));
    SEED("tunnel", "101|from 192.0.2.7|cannot be nested|cannot be nested", API,
         ASK("GET " CARRIER_API_TARGET, UPGRADE), TLS(0, TLS_TUNNELLED),
         ASK("GET /v1/users", SIGNED "X-Forwarded-For: 203.0.113.9\r\n"),
         ASK("GET " CARRIER_API_TARGET, ""), ASK("GET " CARRIER_TARGET, ""));
    SEED("tunnel-stalled", "101|0 ended", API, OFFER, ASK("GET " CARRIER_API_TARGET, UPGRADE),
         TLS(0, TLS_TUNNELLED), STALL(0), ASK("GET /install/rap.deb", ""), WAIT(OVER_25_S),
         RESUME(0));
    SEED("tunnel-frames", "101|ping|0 ended", API, ASK("GET " CARRIER_API_TARGET, UPGRADE),
         FRAME(0, PING, "ping"), FRAME(0, PONG, ""), FRAME(0, BINARY, "not a TLS record"));
    SEED("terminal", "call person.terminal|spawn __shell|spawn __shell", API,
         ASK("GET /v1/person/terminal", TERMINAL_HEADERS("https://" HOST_NAME)), SEND(SERVER, "w"),
         SEND(SERVER, "u"), CLOSE(SERVER), API,
         ASK("GET /v1/person/terminal", TERMINAL_HEADERS("https://" HOST_NAME "/")));
    SEED("terminal-foreign-page", "Origin header", API,
         ASK("GET /v1/person/terminal", TERMINAL_HEADERS("https://example.org")));
    SEED("terminal-no-protocol", "subprotocol", API,
         ASK("GET /v1/person/terminal", SIGNED UPGRADE));
}

void fuzz_generate_seeds(void)
{
    seed_port();
    seed_guards();
    seed_api();
    seed_scim();
    seed_downloads();
    seed_websockets();
}
