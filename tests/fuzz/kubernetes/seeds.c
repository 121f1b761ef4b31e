/* Requests of kubectl, and responses of an API server. */
#include "fuzz/support/dialogue.h"
#include "fuzz/support/seed.h"

#include "wire/messages/access_msg.h"

#define REQUEST(line, fields) CLIENT(RAW, line " HTTP/1.1\r\nHost: k1\r\n" fields "\r\n")
#define RESPONSE(status, rest) SERVER(RAW, "HTTP/1.1 " status "\r\n" rest)
#define EXEC "/api/v1/namespaces/shop/pods/web/exec?container=app&command=%6cs"
#define WEBSOCKET "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Protocol: v5.channel.k8s.io\r\n"

static const struct dialogue requests[] = {
    {"terminal",
     RECORD_MUST,
     "r 80x24|container app] $ ls|hello",
     {REQUEST("GET " EXEC "&tty=1", WEBSOCKET), RESPONSE("101 OK", WEBSOCKET "\r\n"),
      CLIENT(RAW, "\x82\x99\0\0\0\0\4{\"Width\":80,\"Height\":24}"), SERVER(RAW, "\x82\6\1hello")}},
    {"without-tty",
     RECORD_TRY,
     "output|no..",
     {REQUEST("GET " EXEC, WEBSOCKET), RESPONSE("101 OK", WEBSOCKET "\r\n\x82\4\2no\n")}},
    {"spdy-unrecordable",
     RECORD_MUST,
     "403|SPDY cannot be recorded",
     {REQUEST("POST " EXEC, "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"),
      RESPONSE("400 Bad Request", "\r\nUpgrade request required")}},
    {"token-expired",
     RECORD_OFF,
     "502|audit GET /api/v1/secrets",
     {REQUEST("GET /api/v1/secrets", ""), RESPONSE("401 Unauthorized", "\r\n")}},
    {"cannot-impersonate",
     RECORD_OFF,
     "cannot impersonate you",
     {REQUEST("GET /version", ""), RESPONSE("403 Forbidden", "\r\ncannot impersonate resource")}},
    {"early-response",
     RECORD_OFF,
     "201|audit POST",
     {REQUEST("POST /apis/authorization.k8s.io/v1/selfsubjectrulesreviews",
              "Content-Length: 2\r\n"),
      RESPONSE("201 Created", "\r\n"), CLIENT(RAW, "{}GET")}},
    {"browser", RECORD_OFF, "403|browsers", {REQUEST("GET /api", "User-Agent: Mozilla/5.0\r\n")}},
    {"dot-segment", RECORD_OFF, "400|segment", {REQUEST("GET /api/%2e%2e/v1", "")}},
    {"tls", RECORD_OFF, "400|(malformed)", {CLIENT(RAW, "\x16\3\1")}},
};

void fuzz_generate_seeds(void)
{
    dialogue_seeds(requests, ARRAY_SIZE(requests));
}
