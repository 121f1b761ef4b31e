/* A complete login for each protocol and method, and the usual refusals. */
#include "fuzz/sign_in/options.h"
#include "fuzz/support/dialogue.h"
#include "fuzz/support/seed.h"

#define RFB(minor) "RFB 003.00" #minor "\n"
#define VNC_CHALLENGE SERVER(RAW, "0123456789abcdef")

static const struct dialogue vnc_logins[] = {
    {"vnc-3.8",
     LOGIN_VNC,
     "logged in",
     {SERVER(RAW, RFB(8) "\2\1\2"), VNC_CHALLENGE, SERVER(RAW, "\0\0\0\0"), CLIENT(RAW, RFB(8)),
      CLIENT(RAW, "\1")}},
    {"vnc-3.3",
     LOGIN_VNC,
     "logged in",
     {SERVER(RAW, RFB(3)), SERVER(RAW, "\0\0\0\1"), CLIENT(RAW, RFB(3))}},
    {"vnc-rejected",
     LOGIN_VNC,
     "rejected the password: 'no'",
     {SERVER(RAW, RFB(8) "\1\2"), VNC_CHALLENGE, SERVER(RAW, "\0\0\0\1\0\0\0\2no")}},
    {"vnc-busy", LOGIN_VNC, "refused the connection", {SERVER(RAW, RFB(7) "\0\0\0\0\4busy")}},
    {"vnc-other-type", LOGIN_VNC, "security type 2", {SERVER(RAW, RFB(8) "\1\x13")}},
};

#define REQUEST(line, fields) CLIENT(RAW, line " HTTP/1.1\r\n" fields "\r\n\r\n")
#define RESPONSE_OK SERVER(RAW, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
#define WEBSOCKET "Connection: Upgrade\r\nUpgrade: websocket"

static const struct dialogue http_logins[] = {
    {"http-basic",
     LOGIN_HTTP,
     "Authorization: Basic YXBwOnBlbmNpbA==|logged in",
     {REQUEST("GET /", "Host: wiki.rap\r\nOrigin: http://wiki.rap\r\nAuthorization: x"),
      RESPONSE_OK}},
    {"http-identity",
     LOGIN_HTTP | LOGIN_WITH_IDENTITY,
     "X-Rap-User: ana|X-Rap-Jwt|logged in",
     {REQUEST("POST /", "Host: wiki.example.com\r\nX-Rap-User: root\r\nTransfer-Encoding: chunked"),
      SERVER(RAW, "HTTP/1.1 100 Continue\r\n\r\n"), CLIENT(RAW, "2\r\nab\r\n0\r\n\r\n"),
      RESPONSE_OK}},
    {"http-websocket",
     LOGIN_HTTP,
     "101|logged in",
     {REQUEST("GET /", "Host: wiki.acme.rap\r\nSec-Fetch-Site: same-origin\r\n" WEBSOCKET),
      SERVER(RAW, "HTTP/1.1 101 Switching Protocols\r\n" WEBSOCKET "\r\n\r\n")}},
    {"http-cross-site",
     LOGIN_HTTP,
     "403|cross-site",
     {REQUEST("GET /", "Host: [::1]:8080\r\nSec-Fetch-Site: same-site")}},
    {"http-other-host", LOGIN_HTTP, "403|Host header", {REQUEST("GET /", "Host: example.org")}},
    {"http-trace", LOGIN_HTTP, "405", {REQUEST("TRACE /", "Host: wiki")}},
    {"kubernetes",
     LOGIN_KUBERNETES,
     "Impersonate-User: rap:ana|Bearer|logged in",
     {REQUEST("GET /api/v1/pods", "Host: localhost"), RESPONSE_OK}},
};

#define POSTGRES_BEGINS SERVER(RAW, "N"), CLIENT(STARTUP, POSTGRES_STARTUP)
#define POSTGRES_ADMITS SERVER(POSTGRES, POSTGRES_LOGIN_OK)
/* The proofs follow from RFC 5802, for the target's password and its nonce of zeros. */
#define SCRAM_BEGINS                                                    \
    SERVER(POSTGRES, "R\0\0\0\nSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0"), \
        SERVER(POSTGRES, "R\0\0\0\x0br=AAAAAAAAAAAAAAAAAAAAAAAAserver,s=c2FsdA==,i=2")
#define SCRAM_CLIENT_PROOF "p=9gePyq9YcduOE/OuqakoUlakSNpISKIDLwFStFy/XIs="
#define SCRAM_SERVER_PROOF "v=0deMZfR7EuovENAZayte6jh/dKUgOdML6+4iqVMdOBw="

static const struct dialogue postgres_logins[] = {
    {"postgres-scram",
     LOGIN_POSTGRES,
     SCRAM_CLIENT_PROOF "|logged in",
     {POSTGRES_BEGINS, SCRAM_BEGINS, SERVER(POSTGRES, "R\0\0\0\x0c" SCRAM_SERVER_PROOF),
      POSTGRES_ADMITS}},
    {"postgres-scram-impostor",
     LOGIN_POSTGRES,
     "failed to prove",
     {POSTGRES_BEGINS, SCRAM_BEGINS, SERVER(POSTGRES, "R\0\0\0\x0cv=AAAA")}},
    {"postgres-md5",
     LOGIN_POSTGRES | LOGIN_UNRECORDED,
     "user.app|md5|logged in",
     {POSTGRES_BEGINS, SERVER(POSTGRES, "v\0\0\0\0\0\0\0\0"), SERVER(POSTGRES, "R\0\0\0\5salt"),
      POSTGRES_ADMITS}},
    {"postgres-cleartext",
     LOGIN_POSTGRES | LOGIN_REQUIRES_TLS,
     "user.reader|pencil|logged in",
     {SERVER(RAW, "S"), CLIENT(STARTUP, "\x04\xd2\x16\x2f"),
      CLIENT(STARTUP, "\0\3\0\0user\0reader\0\0"), SERVER(POSTGRES, "R\0\0\0\3"), POSTGRES_ADMITS}},
    {"postgres-cancel",
     LOGIN_POSTGRES,
     "pid.key.|logged in",
     {SERVER(RAW, "N"), CLIENT(STARTUP, "\x04\xd2\x16\x2epid.key.")}},
    {"postgres-rejected",
     LOGIN_POSTGRES,
     "rejected the login: 'wrong'",
     {POSTGRES_BEGINS, SERVER(POSTGRES, "ESFATAL\0C28P01\0Mwrong\0\0")}},
    {"postgres-full",
     LOGIN_POSTGRES,
     "client|53300",
     {POSTGRES_BEGINS, SERVER(POSTGRES, "EC53300\0\0")}},
    {"postgres-gss",
     LOGIN_POSTGRES,
     "unsupported",
     {POSTGRES_BEGINS, SERVER(POSTGRES, "R\0\0\0\7")}},
    {"postgres-replication",
     LOGIN_POSTGRES,
     "cannot be recorded",
     {SERVER(RAW, "N"), CLIENT(STARTUP, "\0\3\0\0replication\0on\0\0")}},
    {"postgres-version-2",
     LOGIN_POSTGRES,
     "version 3",
     {SERVER(RAW, "N"), CLIENT(STARTUP, "\0\2\0\0\0")}},
    {"postgres-no-tls",
     LOGIN_POSTGRES | LOGIN_REQUIRES_TLS,
     "does not offer TLS",
     {SERVER(RAW, "N")}},
};

#define NATIVE "mysql_native_password"
#define SHA2 "caching_sha2_password"
#define MYSQL_BEGINS(tls, server_plugin, client_plugin) \
    SERVER(MYSQL, MYSQL_GREETING(MYSQL_##tls, server_plugin)), CLIENT(MYSQL, MYSQL_REPLY(client_plugin))
#define MYSQL_SWITCHES(plugin) SERVER(MYSQL, "\2\xfe" plugin "\0abcdefghijklmnopqrst\0")

static const struct dialogue mysql_logins[] = {
    {"mysql-native",
     LOGIN_MYSQL,
     "app|shop|logged in",
     {MYSQL_BEGINS(WITHOUT_TLS, NATIVE, NATIVE), SERVER(MYSQL, MYSQL_OK_PACKET("\2"))}},
    {"mysql-sha2-full",
     LOGIN_MYSQL | LOGIN_REQUIRES_TLS,
     "pencil|logged in",
     {MYSQL_BEGINS(WITH_TLS, SHA2, SHA2), SERVER(MYSQL, "\3\1\4"),
      SERVER(MYSQL, MYSQL_OK_PACKET("\5"))}},
    {"mysql-switch",
     LOGIN_MYSQL | LOGIN_UNRECORDED,
     "logged in",
     {MYSQL_BEGINS(WITHOUT_TLS, NATIVE, SHA2), CLIENT(MYSQL, "\3proof"), MYSQL_SWITCHES(SHA2),
      SERVER(MYSQL, "\4\1\3"), SERVER(MYSQL, MYSQL_OK_PACKET("\5"))}},
    {"mysql-cleartext",
     LOGIN_MYSQL,
     "only over TLS",
     {MYSQL_BEGINS(WITHOUT_TLS, SHA2, SHA2), MYSQL_SWITCHES("mysql_clear_password")}},
    {"mysql-other-plugin",
     LOGIN_MYSQL,
     "plugin 'dialog'",
     {MYSQL_BEGINS(WITHOUT_TLS, SHA2, SHA2), MYSQL_SWITCHES("dialog")}},
    {"mysql-rejected",
     LOGIN_MYSQL,
     "error 1045: 'wrong'",
     {MYSQL_BEGINS(WITHOUT_TLS, SHA2, SHA2), SERVER(MYSQL, "\2\xff\x15\4#28000wrong")}},
    {"mysql-unknown-database",
     LOGIN_MYSQL,
     "client|#42000",
     {MYSQL_BEGINS(WITHOUT_TLS, SHA2, SHA2), SERVER(MYSQL, "\2\xff\x19\4#42000")}},
    {"mysql-client-tls",
     LOGIN_MYSQL,
     "offers no TLS",
     {SERVER(MYSQL, MYSQL_GREETING(MYSQL_WITH_TLS, SHA2)),
      CLIENT(MYSQL, MYSQL_REPLY_HEAD(MYSQL_WITH_TLS))}},
};

void fuzz_generate_seeds(void)
{
    dialogue_seeds(vnc_logins, ARRAY_SIZE(vnc_logins));
    dialogue_seeds(http_logins, ARRAY_SIZE(http_logins));
    dialogue_seeds(postgres_logins, ARRAY_SIZE(postgres_logins));
    dialogue_seeds(mysql_logins, ARRAY_SIZE(mysql_logins));
}
