/* Providers of a company's own sign-in (OpenID Connect), and the people they vouch for. */
#ifdef METHOD_ROWS /* wire/method.h says what a row is */
/* clang-format off */

#define IDP_SETTING_OPTIONS                                                                                           \
    OPTION("type", "TYPE",                                                                                            \
           "For users: generic, entra, google, okta, keycloak, gitlab, authentik or dex, which selects the defaults " \
           "of the next four options. For CI jobs and hosts: github-actions, gitlab-ci, kubernetes or platform"),     \
    OPTION("scopes", "LIST", "Scopes to request, separated by commas or spaces"),                                     \
    OPTION("groups_claim", "CLAIM", "Claim of the ID token that lists the groups, such as roles or realm_access.roles"), \
    OPTION("username_claim", "CLAIM", "Claim of the ID token from which the name of a new user is derived"),          \
    OPTION("auth_params", "QUERY", "Extra parameters of the authorization request, as in a URL (a=1&b=2), or none")

ANSWER(idp, COL("NAME", "name", TEXT) COL("TYPE", "type", TEXT) COL("ISSUER", "issuer", TEXT) COL("CLIENT ID", "client_id", TEXT)
       COL("TEAMS", "group_names", LIST, "The teams whose members come from this provider")
       COL("USERS", "people_count", NUMBER) COL("CREATED", "created_at", TIME)
       KEYS(TEXT, "id cluster_id created_by_user_id")
       KEYS(LIST, "removed_names", "The removed users, who cannot log in again") KEYS(FLAG, "own_ca local_allowed")
       KEYS(TEXT, "scopes", "The scopes, separated by spaces; null if the provider's discovery document decides")
       KEYS(TEXT, "groups_claim username_claim auth_params")
       KEYS(TEXT, "sign_in_url", "The provider's login URL; null until a quorum of authorities has seen it")
       COL("SCIM", "scim", TEXT, "on or off; null if SCIM was never on, and then the next fields are null too")
       WIDE("SCIM LAST REQUEST", "scim_request_at", TIME, "The last request with the right token, to within a minute")
       WIDE("SCIM LAST REJECTION", "scim_rejected_at", TIME) WIDE("SCIM REJECTED BECAUSE", "scim_rejected_cause", TEXT)
       WIDE("SCIM USERS", "scim_users_count", NUMBER) WIDE("SCIM GROUPS", "scim_groups_count", NUMBER)
       WIDE("SCIM BLOCKED", "scim_blocked_count", NUMBER, "The accounts that are deactivated or deleted")
       WIDE("SCIM UNMATCHED", "scim_unmatched_count", NUMBER,
            "The active users whose account matches no externalId, so that SCIM cannot deactivate them; only in idp.show")
       WIDE("UNMATCHED USERS", "scim_unmatched_users", LIST, "The first 100 of them")
       WIDE("WAITING FOR OID", "scim_waiting_users", LIST,
            "The first 100 of them whose Entra object id is unknown until their next login or renewal")
       WIDE("OUTSIDE SCIM", "scim_outside_count", NUMBER,
            "The active users without an account at any provider with SCIM, except service accounts and the users of "
            "peers; only in idp.show")
       WIDE("USERS OUTSIDE SCIM", "scim_outside_users", LIST, "The first 100 of them")
       WIDE("UNMATCHED TEAMS", "scim_unmatched_teams", LIST, "The mapped teams whose group is not in the directory"))
ANSWER(idp_key, COL("KEY", "kid", TEXT) COL("SEEN BY", "node_names", LIST) COL("SEEN", "seen_at", TIME)
       COL("STATE", "state", STATE) KEYS(TEXT, "public_key", "The key, as DER in hex"))

QUERY(idp, list, idps, AUDITOR, "/v1/idps", "List the identity providers for single sign-on",
    .fields = {NAMED_LIST}, .many = true,
    .empty = "No identity providers found. Run `rap sso create NAME --issuer URL --client-id ID` to add a provider.")

CHANGE(idp, create, IDP_CREATE, PLATFORM_ADMIN, "POST", "/v1/idps", 201,
    "Add an OIDC provider for single sign-on (SSO), CI jobs or hosts",
    .fields = {
        WORD("name", "NAME", ""),
        OPTION("issuer", "URL",
               "OIDC issuer URL, exactly as the provider reports it (the CLI knows those of GitHub and gitlab.com)"),
        OPTION("client_id", "ID", "Client id of this cluster at the provider; required for SSO"),
        OPTION("ca", "FILE",
               "CA certificate of the provider, if the hosts do not trust it (in the API, the PEM text in Base64)",
               .max_bytes = IDP_CA_MAX),
        SWITCH("local_allowed", "Allow a provider that runs on an authority's own host", .option = "allow-local"),
        IDP_SETTING_OPTIONS})

QUERY(idp, show, idps, AUDITOR, "/v1/idps/{id}", "Show an identity provider", .fields = {ID("P")})

CHANGE(idp, set, IDP_SET, PLATFORM_ADMIN, "POST", "/v1/idps/{id}", 200,
    "Change the settings of an identity provider",
    .fields = {
        ID("P"),
        OPTION("client_id", "ID", "New client id of this cluster at the provider"),
        OPTION("ca", "FILE|none",
               "CA certificate of the provider (in the API, the PEM text in Base64), or none for the CAs of the host",
               .max_bytes = IDP_CA_MAX),
        SWITCH("local_allowed", "Allow a provider that runs on an authority's own host", .option = "allow-local"),
        IDP_SETTING_OPTIONS},
    .details = "Users, teams and current logins are kept. The issuer cannot be changed.\n\n"
        "A new type resets the scopes, claims and parameters to the defaults of that type. The value `default` resets "
        "one of them.")

ANSWER(idp_secret, KEYS(TEXT, "node_name", "The authority that stored or removed the secret") KEYS(FLAG, "stored"))

HERE(idp, secret_set, ACTION, PLATFORM_ADMIN, "POST", "/v1/idps/{id}/secret", 200,
    "Store the client secret of an identity provider on the authority that answers; the secret is not replicated",
    .fields = {ID("P"), OPTION("secret", NULL, "The client secret; if it is absent, the stored secret is removed")},
    .bare = true, .answer = "idp_secret")

ANSWER(idp_trial, KEYS(TEXT, "id_token") KEYS(TEXT, "error", "Why the provider issued no ID token")
       KEYS(FLAG, "has_refresh_token") KEYS(FLAG, "groups_in_userinfo", "Whether the UserInfo endpoint lists groups"))

HERE(idp, trial, ACTION, PLATFORM_ADMIN, "POST", "/v1/idps/{id}/trial", 200,
    "Exchange an authorization code with the settings of the authority that answers, without logging anyone in",
    .fields = {
        ID("P"),
        NEED("code", NULL, "The authorization code from the provider"),
        NEED("verifier", NULL, "The PKCE code verifier (RFC 7636)"),
        NEED("redirect", NULL, "The redirect URI to which the provider sent the code")},
    .bare = true, .answer = "idp_trial", .neutral = true)

QUERY(idp, keys, idp_keys, AUDITOR, "/v1/idps/{id}/keys",
    "List a provider's signing keys and the authorities that saw them", .fields = {ID("P")},
    .many = true, .answer = "idp_key",
    .empty = "No authority has fetched the provider's signing keys yet. Run `rap sso ask` on an authority to see the "
        "cause.")

CHANGE(idp, keys_confirm, IDP_CONFIRM, PLATFORM_ADMIN, "POST", "/v1/idps/{id}/keys", 200,
    "Confirm the signing keys of a provider that a quorum of authorities cannot reach",
    .fields = {
        ID("P"),
        NEED("sign_in_url", NULL, "The provider's login URL"),
        NEED("keys", NULL, "For each key, its key id, a space, and the key as DER in hex", .type = METHOD_STRS)},
    .bare = true)

CHANGE(idp, delete, IDP_DELETE, PLATFORM_ADMIN, "DELETE", "/v1/idps/{id}", 200,
    "Delete an identity provider and end the logins made through it", .fields = {ID("P")},
    .details = "This also deletes the provider's SCIM directory and the rules of service accounts that use it, and revokes "
        "its join tokens. Nodes that have joined stay, and users whom SCIM deactivated stay disabled.",
    .done = "Deleted identity provider {id}, with any SCIM directory, service account rules and join tokens that "
        "depended on it. Logins through this provider end " REVOCATION_TIME ".")

EVENTS("idp_changed", "idp_created", "idp_deleted", "idp_groups_missing", "idp_joined", "idp_keys_confirmed",
       "idp_unlinked")
#undef IDP_SETTING_OPTIONS
/* clang-format on */

#elif !defined(RAP_WIRE_NOUN_IDP_H)
#define RAP_WIRE_NOUN_IDP_H

#include "wire/limits.h"
#include "wire/msg.h"
#include "wire/messages/person_msg.h"

#define IDP_CREATE_FIELDS(X, T)                     \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED)            \
    X(T, 2, STR, name, NAME_MAX_BYTES, MSG_REQUIRED) \
    X(T, 3, STR, issuer, IDP_URL_MAX, MSG_REQUIRED) \
    X(T, 4, STR, client_id, IDP_CLIENT_MAX, MSG_REQUIRED) \
    X(T, 5, STR, ca, IDP_CA_MAX, MSG_SINCE(LEVEL_29)) /* Base64 */     \
    X(T, 6, FLAG, local_allowed, 0, MSG_SINCE(LEVEL_29)) \
    X(T, 7, STR, type, IDP_TYPE_MAX, MSG_SINCE(LEVEL_30)) \
    X(T, 8, STR, scopes, IDP_SCOPES_MAX, MSG_SINCE(LEVEL_30)) \
    X(T, 9, STR, groups_claim, IDP_CLAIM_MAX, MSG_SINCE(LEVEL_30)) \
    X(T, 10, STR, username_claim, IDP_CLAIM_MAX, MSG_SINCE(LEVEL_30)) \
    X(T, 11, STR, auth_params, IDP_PARAMS_MAX, MSG_SINCE(LEVEL_30))
MSG_DECLARE(idp_create, IDP_CREATE_FIELDS)

/* An absent field keeps its value. The issuer never changes, because it identifies the accounts. */
#define IDP_SET_FIELDS(X, T)                                 \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED)                     \
    X(T, 2, STR, client_id, IDP_CLIENT_MAX, 0)               \
    X(T, 3, STR, ca, IDP_CA_MAX, 0) /* Base64, or "none" */  \
    X(T, 4, U64, local_allowed, 0, 0) /* enum cmd_switch */ \
    X(T, 5, STR, type, IDP_TYPE_MAX, 0) \
    X(T, 6, STR, scopes, IDP_SCOPES_MAX, 0) \
    X(T, 7, STR, groups_claim, IDP_CLAIM_MAX, 0) \
    X(T, 8, STR, username_claim, IDP_CLAIM_MAX, 0) \
    X(T, 9, STR, auth_params, IDP_PARAMS_MAX, 0)
MSG_DECLARE(idp_set, IDP_SET_FIELDS)

#define IDP_DELETE_FIELDS(X, T) X(T, 1, ID, idp_id, 0, MSG_REQUIRED)
MSG_DECLARE(idp_delete, IDP_DELETE_FIELDS)

/* The provider's keys as one authority saw them, signed by that authority (pki/id_token.h): nobody else can speak for
 * it. */
#define IDP_SEEN_FIELDS(X, T)                \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED)     \
    X(T, 2, ID, node_id, 0, MSG_REQUIRED)    \
    X(T, 3, I64, seen_at_ms, 0, MSG_REQUIRED) \
    X(T, 4, STR, address, IDP_URL_MAX, MSG_REQUIRED) /* where people sign in */ \
    X(T, 5, LIST, keys, IDP_KEYS_MAX, MSG_REQUIRED)  /* of bin: idp_key */ \
    X(T, 6, FIX, signature, 64, MSG_REQUIRED)
MSG_DECLARE(idp_seen, IDP_SEEN_FIELDS)
#define IDP_KEY_FIELDS(X, T)                        \
    X(T, 1, STR, kid, IDP_KID_MAX, MSG_REQUIRED)    \
    X(T, 2, BIN, public_key, IDP_KEY_DER_MAX, MSG_REQUIRED)
MSG_DECLARE(idp_key, IDP_KEY_FIELDS)

/* The same by the word of a person: each key is its kid, a blank, and the DER in hex. */
#define IDP_CONFIRM_FIELDS(X, T)             \
    X(T, 1, ID, idp_id, 0, MSG_REQUIRED)     \
    X(T, 2, STR, address, IDP_URL_MAX, MSG_REQUIRED) \
    X(T, 3, LIST, keys, IDP_KEYS_MAX, MSG_REQUIRED) /* of str */
MSG_DECLARE(idp_confirm, IDP_CONFIRM_FIELDS)

/* A new device says who its person is at which provider, and the provider's token names that device; or one of before has its time
 * prolonged, by a new token. */
#define DEVICE_VOUCH_FIELDS(X, T)                          \
    X(T, 1, BIN, said, PERSON_PROOF_BEFORE, MSG_REQUIRED) /* person_proof: POST /v1/login/provider, or renew */ \
    X(T, 2, BIN, id_token, ID_TOKEN_MAX, MSG_REQUIRED)
MSG_DECLARE(device_vouch, DEVICE_VOUCH_FIELDS)

#endif
