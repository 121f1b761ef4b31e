/* The person who asks, and how they sign in. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(person, KEYS(TEXT, "login device") KEYS(LIST, "roles", "one in an organization is ROLE@ORGANIZATION")
       KEYS(TEXT, "local_admin", "as the cluster says") KEYS(TEXT, "device_id") KEYS(FLAG, "needs_code")
       KEYS(LIST, "can", "methods") KEYS(DOCS, "resources", "what they may use")
       KEYS(TEXT, "page", "where browsers find the page of the node that answers; absent when it has none")
       KEYS(TEXT, "pages", "by a web ingress: below which name it has internal pages, apps.example.com"))

HERE(person, show, READ, SELF, "GET", "/v1/person", 200, "who asks, their roles, and the methods they may have",
    .bare = true)

HERE(person, terminal, SOCKET, SELF, "GET", "/v1/person/terminal", 101,
    "a shell on a resource, for the page of the authority that answers (HTTPS only)", .bare = true)

ANSWER(login, KEYS(TEXT, "chain", "certificates, PEM") KEYS(TEXT, "cluster_id cluster_name root proof"))

HERE(login, chain, READ, SELF, "GET", "/v1/login/chain", 200,
    "the certificates of the authority that answers over HTTPS, for any device", .bare = true)

HERE(login, root, ACTION, SELF, "POST", "/v1/login/root", 200,
    "the root of the cluster that made a one-time code, with a proof (HTTPS only)", .bare = true,
    .fields = {NEED("code_id", NULL, "HMAC-SHA-256 of \"rap-code-id\" by the code's hash, in hex")})

HERE(login, device, ACTION, SELF, "POST", "/v1/login", 200,
    "bind the device that signs to the person of a one-time code (HTTPS only)", .bare = true, .answer = "device",
    .fields = {NEED("code_hash", NULL, "as for a new user"),
    NEED("signature", NULL, "by the device's key, in hex"), OPTION("name", NULL, "what the device is called"),
    OPTION("code_key", NULL, "where only people decide: of the code, in hex"),
    OPTION("code_signature", NULL, "by that key, in hex"),
    TIME("for", NULL, "30d: the device is theirs for so long (default: without end)", .key = "for_ms")})

HERE(login, factor, ACTION, SELF, "POST", "/v1/login/factor", 200,
    "sign in on the device that signs: with a passkey, a recovery code, or a password and a code of the "
    "authenticator app, in the headers Rap-Touch and Rap-Totp (HTTPS only)", .bare = true, .answer = "device",
    .fields = {OPTION("name", NULL, "what the device is called"),
    OPTION("login", NULL, "who; a passkey says it by itself"),
    TIME("for", NULL, "12h, 30d: the device is theirs for so long (default 12h)", .key = "for_ms")})

ANSWER(providers, KEYS(TEXT, "page", "the address of this authority's page, where a provider sends people back to")
       KEYS(DOCS, "providers", "name, client_id, sign_in_url, and sign_out_url where it has one, of each")
       KEYS(LIST, "unseen_names", "of others, which most authorities have yet to see"))

HERE(login, providers, READ, SELF, "GET", "/v1/login/providers", 200,
    "providers by which people of a company sign in, for any device", .bare = true, .answer = "providers")

HERE(login, provider, ACTION, SELF, "POST", "/v1/login/provider", 200,
    "sign in on the device that signs, by a provider that was asked for it: its answer names the device's key "
    "(HTTPS only)", .bare = true, .answer = "device",
    .fields = {NEED("idp", NULL, "the provider's name"), NEED("code", NULL, "that it gave"),
    NEED("verifier", NULL, "of the code: RFC 7636"), NEED("redirect", NULL, "the address that it sent the code to"),
    OPTION("name", NULL, "what the device is called")})

ANSWER(id_token, KEYS(TEXT, "id_token"))

HERE(login, token, ACTION, SELF, "POST", "/v1/login/token", 200,
    "what a provider says for a code, for Rap-Touch: \"provider.\" before it confirms a request whose hash is the nonce (HTTPS only)",
    .bare = true, .answer = "id_token",
    .fields = {NEED("idp", NULL, "the provider's name"), NEED("code", NULL, "that it gave"),
    NEED("verifier", NULL, "of the code: RFC 7636"), NEED("redirect", NULL, "the address that it sent the code to")})

HERE(login, renew, ACTION, SELF, "POST", "/v1/login/renew", 200,
    "a device that a provider signed in is its person's for longer, if the provider still knows them (HTTPS only)",
    .bare = true, .answer = "device",
    .fields = {NEED("refresh", NULL, "the answer to the sign-in had it; this one may have another")})
/* clang-format on */

#endif
