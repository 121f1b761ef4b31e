/* The person who asks, and how they sign in. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

ANSWER(person, KEYS(TEXT, "login device")
       KEYS(LIST, "roles", "The user's roles; a role in an organization has the form ROLE@ORGANIZATION")
       KEYS(TEXT, "local_admin", "The cluster's local_admin setting") KEYS(TEXT, "device_id") KEYS(FLAG, "needs_code")
       KEYS(TIME, "login_expires_at", "When the login of this device expires; null if it does not")
       KEYS(LIST, "can", "The methods that the user may call")
       KEYS(DOCS, "resources", "The user's resources, each with a verdict (allow, request or deny); up to 2,000 per page")
       KEYS(TEXT, "confirm_device_id confirm_node_id", "Present if a resource has `confirmations`: the arguments of access.confirm")
       KEYS(TEXT, "resources_cursor", "Present if more resources follow: the parameter for the next page")
       KEYS(LIST, "api_addresses", "The addresses, as HOST:PORT, at which the authorities serve the API")
       KEYS(FLAG, "api_single_authority", "Whether the cluster has several authorities and only one serves the API")
       KEYS(DOCS, "peers", "The clusters to which the user is exported: name, state, url, cluster_id and root")
       KEYS(TEXT, "page", "The URL of the web console at the web ingress or node that was asked; absent if it has none")
       KEYS(TEXT, "pages", "Through a web ingress, the domain of the web applications, such as apps.example.com"))

HERE(person, show, READ, SELF, "GET", "/v1/person", 200,
    "Show the calling user, their roles and the methods that they may call",
    .fields = {
        FILTER("logout", "true",
               "If the login has expired or the user is disabled, identify the device instead of refusing"),
        FILTER("resources_cursor", "CURSOR", "Continue the list of resources after the page that returned this value")},
    .bare = true)

HERE(person, terminal, SOCKET, SELF, "GET", "/v1/person/terminal", 101,
    "Open a shell on a resource for this authority's web console (HTTPS only)", .bare = true)

ANSWER(login, KEYS(TEXT, "chain", "The certificates, in PEM format") KEYS(TEXT, "cluster_id cluster_name root proof"))

HERE(login, chain, READ, SELF, "GET", "/v1/login/chain", 200,
    "Get the certificate chain of the authority that answers over HTTPS; any device may call this", .bare = true)

HERE(login, root, ACTION, SELF, "POST", "/v1/login/root", 200,
    "Get the root certificate of the cluster that created an invite code, with a proof (HTTPS only)",
    .fields = {NEED("code_id", NULL, "The HMAC-SHA-256 of \"rap-code-id\", keyed with the hash of the code, in hex")},
    .bare = true)

HERE(login, device, ACTION, SELF, "POST", "/v1/login", 200,
    "Log in on the signing device with an invite code (HTTPS only)",
    .fields = {
        NEED("code_hash", NULL, "The hash of the invite code, as in user.create"),
        NEED("signature", NULL, "The signature by the device key, in hex"),
        OPTION("name", NULL, "The name of the device"),
        OPTION("code_key", NULL, "If the local admin socket is read-only, the public key of the code, in hex"),
        OPTION("code_signature", NULL, "The signature by code_key, in hex"),
        TIME("for", NULL, "The lifetime of the login, such as 30d (default: no expiry)", .key = "for_ms")},
    .bare = true, .answer = "device")

HERE(login, factor, ACTION, SELF, "POST", "/v1/login/factor", 200,
    "Log in on the signing device with a passkey, a recovery code, or a password and a TOTP code, sent in the headers "
    "Rap-Touch and Rap-Totp (HTTPS only)",
    .fields = {
        OPTION("name", NULL, "The name of the device"),
        OPTION("login", NULL, "The user name, which a passkey does not need"),
        TIME("for", NULL, "The lifetime of the login, such as 30d (default: 12h)", .key = "for_ms")},
    .bare = true, .answer = "device")

ANSWER(providers, KEYS(TEXT, "page", "The URL of the web console, which is the redirect URI")
       KEYS(DOCS, "providers", "For each provider: name, type, client_id, sign_in_url and, if it has one, sign_out_url")
       KEYS(LIST, "unseen_names", "The providers that a quorum of authorities has not reached yet"))

HERE(login, providers, READ, SELF, "GET", "/v1/login/providers", 200,
    "List the identity providers for single sign-on; any device may call this", .bare = true, .answer = "providers")

HERE(login, provider, ACTION, SELF, "POST", "/v1/login/provider", 200,
    "Log in on the signing device through an identity provider, whose ID token must name the device key (HTTPS only)",
    .fields = {
        NEED("idp", NULL, "The name of the provider"),
        NEED("code", NULL, "The authorization code from the provider"),
        NEED("verifier", NULL, "The PKCE code verifier (RFC 7636)"),
        NEED("redirect", NULL, "The redirect URI to which the provider sent the code"),
        OPTION("name", NULL, "The name of the device")},
    .bare = true, .answer = "device")

ANSWER(id_token, KEYS(TEXT, "id_token"))

HERE(login, token, ACTION, SELF, "POST", "/v1/login/token", 200,
    "Exchange an authorization code for an ID token. With the prefix \"provider.\" in Rap-Touch, the token confirms "
    "the request whose hash is its nonce (HTTPS only)",
    .fields = {
        NEED("idp", NULL, "The name of the provider"),
        NEED("code", NULL, "The authorization code from the provider"),
        NEED("verifier", NULL, "The PKCE code verifier (RFC 7636)"),
        NEED("redirect", NULL, "The redirect URI to which the provider sent the code")},
    .bare = true, .answer = "id_token")

HERE(login, renew, ACTION, SELF, "POST", "/v1/login/renew", 200,
    "Renew an SSO login, if the provider still accepts the user (HTTPS only)",
    .fields = {NEED("refresh", NULL, "The refresh token from the login; the response may contain a new one",
                    .max_bytes = ID_TOKEN_MAX),
               OPTION("scopes", NULL, "The granted scopes, from the last response that had this member",
                      .max_bytes = IDP_GRANTED_SCOPES_MAX)},
    .bare = true, .answer = "device")
/* clang-format on */

#endif
