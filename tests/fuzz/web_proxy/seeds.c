#include "fuzz/web_proxy/applications.h"

#include "base/text.h"
#include "lib/pki_fixture.h"

#define CONNECT(peer) STEP(DO_CONNECT, peer, "")
#define VERDICT(verdict) STEP(DO_VERDICT, verdict, "")
#define SESSION HOST_NODE_ID "." HEX_16
#define COOKIE "Cookie: a=1; " WEB_PAGE_COOKIE "=" SESSION "\r\n"
#define NAVIGATE "Sec-Fetch-Mode: navigate\r\n"
#define FOREIGN "Origin: https://example.org\r\n"
#define WIKI(line, headers) REQUEST_TO("acme--wiki." HOST_APPS, line, headers)
#define VISIT(line, headers) CONNECT(0), SEND(0, WIKI(line, headers))
#define LOG_IN(request) CONNECT(1), {DO_SEND, 1, request}
#define END_LEASES STEP(DO_END_LEASES, 0, "")

/* The request with which the web console sends the browser back. The proxy leaves the signature to the authority. */
static struct blob put_login(const char *resource, const char *label, struct buf *out)
{
    struct access_ask ask = {.cluster_id = test_uuid(2),
                             .entry_node_id = test_uuid(1),
                             .resource = blob_str(resource),
                             .asked_at_ms = TEST_NOW_MS};
    uint8_t hash[PKI_HASH_BYTES];
    char hex[2 * ACCESS_ASK_MAX + 1];
    AUTO_BUF(encoded, ACCESS_ASK_MAX);
    pki_sha256(blob_str("rap-page" HEX_16), hash);
    memcpy(ask.session_id.b, hash, sizeof ask.session_id.b);
    msg_encode(&access_ask_desc, &ask, &encoded);
    hex_encode(encoded.data, encoded.len, hex);
    buf_addf(out,
             REQUEST_TO("%s." HOST_APPS,
                        "GET /.rap/in?signed=" HEX_32 "%%20%s%%20" HEX_64 "&at=%%2Fstart", COOKIE),
             hex, label);
    return buf_blob(out);
}

static void seed_sessions(struct blob login)
{
    SEED("app-redirect", "303|?open=acme%2Fwiki|Set-Cookie",
         VISIT("GET /a?b=c", "Accept: text/html\r\n"));
    SEED("app-no-session", "401", VISIT("POST /", COOKIE));
    SEED("app-forward-proxy", "not a forward proxy", VISIT("GET http://example.org/", ""));
    SEED("app-malformed", "400", VISIT("GET /", "no colon\r\n"));
    SEED("app-foreign-login", "403|Refresh: 1; url=/.//example.org\r",
         VISIT("GET /.rap/in?at=//example.org&signed=a%2000%20b", COOKIE));
    SEED("app-no-grant", "lease for acme/wiki|403|no grant", VERDICT(DENY), LOG_IN(login));
    SEED("app-two-tabs", "Location: /second|Location: /start|Location: /start", VERDICT(HOLD),
         LOG_IN(login), VISIT("GET /second", COOKIE NAVIGATE), VERDICT(ACCEPT), LOG_IN(login));
    SEED("app-unconfirmed", "403|requires a confirmation|303|&confirm=1&at=%2Fnext", LOG_IN(login),
         VERDICT(DENY), VISIT("GET /", COOKIE), VISIT("GET /next", COOKIE NAVIGATE));
    SEED("app-long-link", "long-link|414", CONNECT(0), SEND(0, "GET /"), FILL(0, KIB_4, "a"),
         SEND(0, WIKI("", NAVIGATE)), LOG_IN(login), VISIT("GET /.rap/long-link", COOKIE));
    SEED("app-idle", "303|401", LOG_IN(login), WAIT(OVER_30_MIN), VISIT("GET /", COOKIE));
    SEED("app-lease-ends", "8< GET /|401", LOG_IN(login), VISIT("GET /", COOKIE), END_LEASES);
    SEED("app-cross-origin", "was blocked|--sso-callback", LOG_IN(login),
         VISIT("PUT /", COOKIE FOREIGN), VISIT("POST /", COOKIE FOREIGN));
    SEED("app-sso-callback", "8< POST /saml/acs", LOG_IN(login),
         VISIT("POST /saml/acs", FOREIGN "Cookie: " WEB_CALLBACK_COOKIE "=" SESSION "\r\n"));
}

static void seed_exchanges(struct blob login)
{
    SEED("app-rewrite", "X-Real-IP: 2001:db8::9|Cookie: a=1\r|Location: https://acme--wiki|hello",
         LOG_IN(login), VISIT("GET /", COOKIE "X-Forwarded-For: 2001:db8::9\r\nForwarded: x\r\n"),
         SEND(SERVER,
              "HTTP/1.1 302 Found\r\nLocation: http://app.internal:8080/next\r\nSet-Cookie: b=2; "
              "Domain=app.internal\r\nSet-Cookie: " WEB_PAGE_COOKIE
              "=x\r\nContent-Length: 0\r\n\r\n"),
         SEND(0, WIKI("GET /next", COOKIE)), SEND(SERVER, RESPONSE_OK));
    SEED(
        "app-chunked", "abc|100 Continue|def", LOG_IN(login),
        VISIT("POST /",
              COOKIE "Origin: https://acme--wiki." HOST_APPS "\r\nTransfer-Encoding: chunked\r\n"),
        SEND(0, "3;x=y\r\nabc\r\n0\r\n\r\n"), SEND(SERVER, "HTTP/1.1 100 Continue\r\n\r\n"),
        SEND(SERVER,
             "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\ndef\r\n0\r\nA: b\r\n\r\n"));
    SEED("app-sloppy-server", "200|chunked|text|0 ended", LOG_IN(login), VISIT("GET /", COOKIE),
         SEND(SERVER, "HTTP/1.0 200\nA : b\n c\n\ntext"), CLOSE(SERVER));
    SEED("app-websocket", "101|8< up|0< down", LOG_IN(login), VISIT("GET /", COOKIE UPGRADE),
         SEND(SERVER, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"),
         SEND(0, "up"), WAIT(OVER_30_MIN), SEND(SERVER, "down"));
    SEED("app-retry", "8< GET|9< GET|502", LOG_IN(login), VISIT("GET /", COOKIE), CLOSE(SERVER),
         CLOSE(SERVER + 1));
    SEED("app-invalid-response", "502", LOG_IN(login), VISIT("GET /", COOKIE),
         SEND(SERVER, "SSH-2.0-x\r\n\r\n"));
    SEED("app-unreachable", "502", LOG_IN(login), VERDICT(UNREACHABLE), VISIT("GET /", COOKIE));
}

void fuzz_generate_seeds(void)
{
    AUTO_BUF(wiki, HTTP1_HEAD_MAX);
    AUTO_BUF(secure, HTTP1_HEAD_MAX);
    const struct blob login = put_login("acme/wiki", "acme--wiki", &wiki);
    seed_sessions(login);
    seed_exchanges(login);
    SEED("app-tls-failure", "502|TLS error", LOG_IN(put_login("secure", "secure", &secure)),
         CONNECT(0), SEND(0, REQUEST_TO("secure." HOST_APPS, "GET /", COOKIE)),
         SEND(SERVER, RESPONSE_OK));
}
