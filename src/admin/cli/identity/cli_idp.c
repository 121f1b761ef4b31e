/* Providers of a company's own sign-in: `rap sso create|set|keys`, and the browser's part of `rap login --provider`. */
#include "admin/cli/identity/cli_idp.h"

#include "admin/cli/local_http.h"
#include "client/oidc/provider.h"
#include "base/clock.h"
#include "base/os/socket.h"
#include "base/os/terminal.h"
#include "base/rng.h"
#include "base/text_file.h"
#include "json/json.h"
#include "pki/id_token.h"
#include "wire/said.h"

#include <curl/curl.h>
#include <unistd.h>
#include <uv.h>

#define PATIENCE_MS (10 * 60 * 1000)
#define REQUEST_MAX 16384
#define PASTE_MS 100 /* between the lines of what was pasted */
#define INPUT_CHECK_MS 50 /* Windows cannot wait for a socket and for standard input at once. */

/* --- the way over a browser --- */

struct waiting {
    int listener;
    char state[64];
    bool typed; /* somebody may type the code here */
};

void idp_random_text(size_t len, char *ret, size_t size)
{
    uint8_t bytes[32];
    struct buf text;
    buf_init(&text, 64);
    rng_bytes(bytes, len);
    b64url_encode(blob_of(bytes, len), &text);
    (void)snprintf(ret, size, "%s", buf_cstr(&text));
    buf_wipe(&text);
}

static void write_url(const struct idp_way *way, const struct idp_code *got, const char *state,
                      struct buf *out)
{
    uint8_t hash[PKI_HASH_BYTES];
    struct buf challenge;
    buf_init(&challenge, 64);
    pki_sha256(blob_str(got->verifier), hash);
    b64url_encode(blob_of(hash, sizeof hash), &challenge);
    buf_add_str(out, way->sign_in_url);
    client_query(out, "response_type", "code");
    client_query(out, "client_id", way->client_id);
    client_query(out, "redirect_uri", got->redirect);
    client_query(out, "state", state);
    client_query(out, "nonce", way->nonce);
    client_query(out, "code_challenge", buf_cstr(&challenge));
    client_query(out, "code_challenge_method", "S256");
    buf_fini(&challenge);
}

/* The parameter of a target, if it is there and fits. */
static bool take(struct blob target, const char *name, char *out, size_t size)
{
    struct buf text;
    buf_init(&text, size - 1);
    bool good = said_parameter(target, name, &text) && text.err == 0 && text.len > 0;
    (void)snprintf(out, size, "%s", good ? buf_cstr(&text) : "");
    buf_fini(&text);
    return good;
}

enum { CODE_TOO_LONG = -2, CODE_REFUSED = -1 };

/* 1: the target has the code. CODE_REFUSED: the provider refused, and ret->code says why. 0: neither. */
static int read_redirect(struct blob target, struct idp_code *ret)
{
    char any[REQUEST_MAX];
    if (take(target, "code", any, sizeof any)) {
        return take(target, "code", ret->code, sizeof ret->code) ? 1 : CODE_TOO_LONG;
    }
    return take(target, "error_description", ret->code, sizeof ret->code) ||
                   take(target, "error", ret->code, sizeof ret->code)
               ? CODE_REFUSED
               : 0;
}

/* A browser came. Returns as read_redirect. */
static int hear_browser(const struct waiting *w, struct idp_code *ret)
{
    char head[LOCAL_HTTP_HEAD_MAX], state[64];
    struct blob target;
    const int fd = local_http_accept(w->listener, head, &target);
    if (fd < 0) {
        return 0;
    }
    if (!take(target, "state", state, sizeof state) || strcmp(state, w->state) != 0) {
        local_http_respond(fd, "404 Not Found", "", blob_of(NULL, 0));
        return 0;
    }
    local_http_respond(fd, "200 OK", "Content-Type: text/plain; charset=utf-8\r\n",
                       blob_str("You can close this page and return to the terminal.\n"));
    return read_redirect(target, ret);
}

/* Somebody typed, or pasted, what the page shows: the code, or the whole address. Pages and terminals break it into
 * lines, and mail puts blanks and quotes around it: neither has any of these. */
static int hear_terminal(struct cli *c, struct waiting *w, struct idp_code *ret)
{
    char text[REQUEST_MAX], *to = text;
    size_t len = 0;
    ssize_t n;
    do {
        n = read(fileno(c->in), text + len, sizeof text - 1 - len);
        len += n > 0 ? (size_t)n : 0;
    } while (n > 0 && len < sizeof text - 1 && os_input_wait(fileno(c->in), PASTE_MS));
    w->typed = n > 0;
    text[len] = '\0';
    for (const char *at = text; *at != '\0'; at++) {
        if (strchr(" \t\r\n'\"`", *at) == NULL) {
            *to++ = *at;
        }
    }
    *to = '\0';
    if (strchr(text, '?') != NULL) {
        return read_redirect(blob_str(text), ret);
    }
    text_copy(ret->code, sizeof ret->code, blob_str(text));
    return strlen(text) > IDP_CODE_MAX ? CODE_TOO_LONG : text[0] != '\0';
}

static int wait_for_code(struct cli *c, struct waiting *w, struct idp_code *ret)
{
    const uint64_t until = clock_mono_ms() + PATIENCE_MS;
    int found = 0;
    while (found == 0) {
        struct pollfd browser = {.fd = (uv_os_sock_t)w->listener, .events = POLLIN};
        if (clock_mono_ms() >= until) {
            return cli_fail(c, -ERR_TIMEOUT, "run the command again",
                            "timed out waiting for the SSO login after 10 minutes");
        }
        if (os_poll(&browser, 1, INPUT_CHECK_MS) > 0) {
            found = hear_browser(w, ret);
        } else if (w->typed && os_input_wait(fileno(c->in), 0)) {
            found = hear_terminal(c, w, ret);
        }
    }
    if (found == CODE_TOO_LONG) {
        return cli_fail(c, -ERR_TOO_LARGE, NULL,
                        "the authorization code exceeds the limit of %d bytes", IDP_CODE_MAX);
    }
    return found > 0 ? CLI_OK
                     : cli_fail(c, -ERR_DENIED, NULL, "the identity provider refused the login: %s",
                                ret->code);
}

int idp_sign_in(struct cli *c, const struct idp_way *way, struct idp_code *ret)
{
    struct waiting w = {.typed = !c->no_input};
    char secret[32];
    struct buf url;
    uint16_t port = 0;
    int rc = local_http_listen(c, &w.listener, &port);
    if (rc != CLI_OK) {
        return rc;
    }
    idp_random_text(16, secret, sizeof secret);
    idp_random_text(32, ret->verifier, sizeof ret->verifier);
    (void)snprintf(w.state, sizeof w.state, "t%u.%s", port, secret);
    if (way->page[0] != '\0') {
        (void)snprintf(ret->redirect, sizeof ret->redirect, "%s", way->page);
    } else {
        (void)snprintf(ret->redirect, sizeof ret->redirect, "http://127.0.0.1:%u/", port);
    }
    buf_init(&url, CLI_PATH_MAX);
    write_url(way, ret, w.state, &url);
    fprintf(c->err, "To log in, open this URL in a browser on any device:\n\n  %s\n\n%s",
            buf_cstr(&url),
            w.typed
                ? "The login completes automatically. If the browser shows a code, enter it here.\n"
                : "");
    fflush(c->err);
    local_http_open(c, buf_cstr(&url));
    rc = wait_for_code(c, &w, ret);
    buf_fini(&url);
    os_socket_close(w.listener);
    return rc;
}

/* --- commands --- */

int idp_read_secret(const char *file, struct buf *ret, const char **ret_text, struct errmsg *em)
{
    buf_init(ret, IDP_SECRET_MAX);
    *ret_text = NULL;
    int rc = file == NULL || file[0] == '\0' ? 0
                                             : text_file_read(file, IDP_SECRET_MAX + 1, ret, em);
    if (rc == -ERR_TOO_LARGE) {
        rc = errmsg_set(em, rc, "%s: a client secret must be at most %d bytes long", file,
                        IDP_SECRET_MAX);
    }
    if (rc == 0 && ret->len > 0) {
        ret->len = strcspn(buf_cstr(ret), "\r\n");
        *ret_text = buf_cstr(ret);
    }
    return rc;
}

void idp_load_curl(void)
{
    CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
}

int idp_redirect_uri(struct cli *c, char ret[IDP_URL_MAX + 1])
{
    struct buf doc;
    int rc = util_fetch(c, "/v1/person", NULL, &doc);
    mp_find_str(buf_blob(&doc), "page", ret, IDP_URL_MAX + 1);
    buf_fini(&doc);
    if (rc == CLI_OK) {
        rc = util_fetch(c, "/v1/cluster", NULL, &doc);
        if (provider_text(buf_blob(&doc), "ingress_url").len > 0) {
            mp_find_str(buf_blob(&doc), "ingress_url", ret, IDP_URL_MAX + 1);
        }
        buf_fini(&doc);
    }
    return rc;
}

int idp_read_ca(struct cli *c, struct buf *text, const char **ret)
{
    struct errmsg em = ERRMSG_INIT;
    const char *file = cli_get(c, "ca");
    struct buf pem;
    *ret = NULL;
    if (file == NULL) {
        return CLI_OK;
    }
    buf_init(&pem, IDP_CA_MAX);
    int rc = text_file_read(file, IDP_CA_MAX, &pem, &em);
    if (rc == 0 && !provider_ca_read(buf_cstr(&pem), text)) {
        rc = errmsg_set(&em, -ERR_INVALID, "%s contains no PEM certificates", file);
    }
    buf_fini(&pem);
    *ret = buf_cstr(text);
    return rc == 0 ? CLI_OK : cli_fail(c, rc, NULL, "%s", em.text);
}

/* Whoever names loopback means this very host. */
bool idp_is_local(struct cli *c, const char *issuer)
{
    const char *said = cli_get(c, "allow-local");
    return said != NULL ? strcmp(said, "on") == 0 : text_is_url_here(issuer, strlen(issuer));
}

const struct platform *idp_platform_option(struct cli *c)
{
    const char *type = cli_get(c, "type");
    return type == NULL ? NULL : platform_of(blob_str(type));
}

static int read_jwks(const char *file, const struct provider *p, struct buf *ret, struct errmsg *em)
{
    struct buf text, jwks;
    buf_init(&text, PROVIDER_DOC_MAX);
    buf_init(&jwks, PROVIDER_DOC_MAX);
    int rc = text_file_read(file, PROVIDER_DOC_MAX, &text, em);
    if (rc == 0 && (json_to_doc_lenient(buf_blob(&text), &jwks, em) != 0 ||
                    mp_find(buf_blob(&jwks), "keys").len == 0)) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "%s is not a JWK Set; for Kubernetes, save the output of `kubectl get "
                        "--raw /openid/v1/jwks`",
                        file);
    }
    if (rc == 0 && provider_read_keys(p->issuer, buf_blob(&jwks), ret, em) != 0) {
        rc = errmsg_set(em, -ERR_INVALID,
                        "%s contains no supported signing key; each needs the kty RSA (2048 to "
                        "4096 bits), EC or OKP, and its complete public key",
                        file);
    }
    buf_fini(&text);
    buf_fini(&jwks);
    return rc;
}

static int look(struct cli *c, const struct provider *p, struct buf *said)
{
    const char *jwks = cli_get(c, "jwks");
    struct errmsg em = ERRMSG_INIT;
    if (jwks != NULL && !p->platform) {
        return cli_usage(c, NULL, "--jwks is only for providers of CI jobs and hosts");
    }
    idp_load_curl();
    int rc = jwks != NULL ? read_jwks(jwks, p, said, &em) : provider_look(p, said, &em);
    if (rc == 0 && mp_find_int(buf_blob(said), "keys_omitted") > 0) {
        cli_note(c,
                 "the identity provider publishes more signing keys than the limit of %d, so its "
                 "last keys are ignored",
                 IDP_KEYS_MAX);
    }
    return rc == 0 ? CLI_OK
           : rc == -ERR_UNSUPPORTED || rc == -ERR_TOO_LARGE || jwks != NULL
               ? cli_fail(c, rc, NULL, "%s", em.text)
           : p->platform
               ? cli_fail(c, rc,
                          "check --issuer, or supply the keys of an issuer that is not public with "
                          "--jwks FILE",
                          "%s", em.text)
               : cli_fail(c, rc,
                          "check that --issuer exactly matches the provider's issuer URL, and "
                          "that this host and the authorities can reach it",
                          "%s", em.text);
}

#define SEEN_MS 15000
#define SEEN_AGAIN_MS 500

/* What its people do. Without the root a new machine could not tell who answers. page "": nobody serves them yet. */
static void say_way_in(struct cli *c, const char *name, const char *page)
{
    char root[2 * PKI_HASH_BYTES + 1];
    struct buf cluster;
    int rc = util_fetch(c, "/v1/cluster", NULL, &cluster);
    mp_find_str(buf_blob(&cluster), "root_id", root, sizeof root);
    buf_fini(&cluster);
    if (rc == CLI_OK && page[0] != '\0') {
        cli_note(c, "users can log in at %s, or with\n  rap login %.*s --provider %s --root %s",
                 page, (int)strlen(page) - 1, page, name, root);
    }
}

/* People sign in by it once most authorities have looked at it. */
static void wait_until_seen(struct cli *c, const char *name, const char *page)
{
    const uint64_t until = clock_mono_ms() + SEEN_MS;
    char address[IDP_URL_MAX + 1] = "";
    int rc = CLI_OK;
    while (rc == CLI_OK && address[0] == '\0' && clock_mono_ms() < until) {
        struct buf doc;
        clock_pause_ms(SEEN_AGAIN_MS);
        rc = util_fetch(c, "/v1/idps/", name, &doc);
        mp_find_str(buf_blob(&doc), "sign_in_url", address, sizeof address);
        buf_fini(&doc);
    }
    if (address[0] != '\0') {
        say_way_in(c, name, page);
    } else if (rc == CLI_OK) {
        cli_note(c,
                 "the provider is unavailable until a quorum of authorities has fetched its "
                 "keys. Check the progress with `rap sso keys %s`, and diagnose an authority with "
                 "`rap sso ask --issuer URL`",
                 name);
    }
}

/* Adds the options that were given to the body, and returns their number. */
static size_t put_settings(struct cli *c, struct util_body *body)
{
    static const struct {
        const char *option, *key;
    } settings[] = {{"client-id", "client_id"},
                    {"type", "type"},
                    {"scopes", "scopes"},
                    {"groups-claim", "groups_claim"},
                    {"username-claim", "username_claim"},
                    {"auth-params", "auth_params"}};
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        const char *value = cli_get(c, settings[i].option);
        if (value != NULL) {
            mp_doc_str(&body->w, &body->d, settings[i].key, value);
            count++;
        }
    }
    return count;
}

/* Initialises ret, which stays empty without the option and for "none". Exit code. */
static int read_secret_option(struct cli *c, struct buf *ret)
{
    struct errmsg em = ERRMSG_INIT;
    const char *file = cli_get(c, "secret-file"), *text;
    const bool given = file != NULL && strcmp(file, "none") != 0;
    int rc = idp_read_secret(given ? file : NULL, ret, &text, &em);
    if (rc == 0 && given && ret->len == 0) {
        rc = errmsg_set(&em, -ERR_INVALID,
                        "the first line of %s is empty; put the client secret there", file);
    }
    return rc == 0 ? CLI_OK : cli_fail(c, rc, NULL, "%s", em.text);
}

/* An empty secret removes the stored one. alone: the command changes nothing else, so this answer is its output. */
static int send_secret(struct cli *c, struct buf *secret, bool alone)
{
    char node[NAME_MAX_BYTES + 1];
    struct util_body body;
    struct buf path, doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    util_path(&path, "/v1/idps/", c->operands[0], "/secret");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "secret", secret->len > 0 ? buf_cstr(secret) : NULL);
    const int rc = client_act(c, "POST", &path, util_body_end(&body), &doc);
    if (rc == CLI_OK) {
        mp_find_str(buf_blob(&doc), "node_name", node, sizeof node);
        if (alone && c->json) {
            out_doc(c, buf_blob(&doc));
        }
        cli_tell(c, "%s the client secret of %s on authority %s.",
                 secret->len > 0 ? "Stored" : "Removed", c->operands[0], node);
        cli_note(c,
                 "client secrets are not replicated: run `rap sso set %s --secret-file %s` on "
                 "every other authority",
                 c->operands[0], secret->len > 0 ? "FILE" : "none");
    }
    pki_wipe(body.bytes.data, body.bytes.len);
    util_body_fini(&body);
    buf_fini(&path);
    buf_fini(&doc);
    return rc;
}

/* Confirms the keys in a document of provider_look. */
static int send_keys(struct cli *c, const char *name, struct blob report, struct buf *ret_doc)
{
    char address[IDP_URL_MAX + 1], kid[IDP_KID_MAX + 1], key[2 * IDP_KEY_DER_MAX + 1];
    struct util_body body;
    struct mp_reader r;
    struct buf path;
    util_body_begin(&body);
    mp_find_str(report, "sign_in_url", address, sizeof address);
    mp_doc_str(&body.w, &body.d, "sign_in_url", address);
    mp_doc_key(&body.w, &body.d, "keys");
    mp_reader_init(&r, mp_find(report, "keys"));
    const uint32_t count = mp_get_array(&r, IDP_KEYS_MAX);
    mp_put_array(&body.w, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct blob one = mp_skip(&r);
        mp_find_str(one, "kid", kid, sizeof kid);
        mp_find_str(one, "public_key", key, sizeof key);
        char *text = xasprintf("%s %s", kid, key);
        mp_put_str(&body.w, text);
        free(text);
    }
    util_path(&path, "/v1/idps/", name, "/keys");
    const int rc = client_send(c, "POST", &path, util_body_end(&body), ret_doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

static int send_creation(struct cli *c, const struct provider *p, struct buf *ret_doc)
{
    struct util_body body;
    struct buf path;
    util_path(&path, "/v1/idps", NULL, "");
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", c->operands[0]);
    mp_doc_str(&body.w, &body.d, "issuer", p->issuer);
    (void)put_settings(c, &body);
    if (p->ca != NULL) {
        mp_doc_str(&body.w, &body.d, "ca", p->ca);
    }
    if (p->local_allowed) {
        mp_doc_bool(&body.w, &body.d, "local_allowed", true);
    }
    const int rc = client_send(c, "POST", &path, util_body_end(&body), ret_doc);
    util_body_fini(&body);
    buf_fini(&path);
    return rc;
}

static int create_platform(struct cli *c, const struct provider *p, struct blob report)
{
    const char *name = c->operands[0];
    const bool has_keys = cli_get(c, "jwks") != NULL;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = send_creation(c, p, &doc);
    if (rc == CLI_OK && has_keys && !c->dry_run) {
        buf_clear(&doc);
        rc = send_keys(c, name, report, &doc);
        if (rc != CLI_OK) {
            cli_note(
                c, "provider %s exists, but has no keys; run `rap sso keys confirm %s --jwks FILE`",
                name, name);
        }
    }
    if (rc == CLI_OK) {
        util_done(c, buf_blob(&doc),
                  "Created provider %s. To admit its jobs or hosts, add `--provider %s --claim "
                  "NAME=VALUE` to `rap user create --robot` or `rap token create`.",
                  name, name);
    }
    if (rc == CLI_OK && !has_keys && !c->dry_run) {
        wait_until_seen(c, name, "");
    }
    buf_fini(&doc);
    return rc;
}

static int create(struct cli *c, const struct provider *p, struct buf *secret)
{
    char page[IDP_URL_MAX + 1] = "";
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = send_creation(c, p, &doc);
    if (rc == CLI_OK) {
        util_done(c, buf_blob(&doc),
                  "Created identity provider %s. Run `rap team create NAME --from %s` to allow its "
                  "users to log in.",
                  c->operands[0], c->operands[0]);
    }
    if (rc == CLI_OK && !c->dry_run && secret->len > 0) {
        rc = send_secret(c, secret, false);
    }
    if (rc == CLI_OK && !c->dry_run && idp_redirect_uri(c, page) == CLI_OK) {
        cli_note(c,
                 page[0] == '\0'
                     ? "this node serves no web console: enable it on an authority (`rap agent run "
                       "--api`), and register its URL as a redirect URI at the identity provider%s"
                     : "register this redirect URI, and every other URL at which users open the "
                       "web console, at the identity provider: %s",
                 page);
    }
    if (rc == CLI_OK && !c->dry_run) {
        wait_until_seen(c, c->operands[0], page);
    }
    buf_fini(&doc);
    return rc;
}

int cli_run_idp_create(struct cli *c)
{
    const struct platform *platform = idp_platform_option(c);
    struct provider p = {.issuer = cli_get(c, "issuer"), .platform = platform != NULL};
    struct buf said, ca, secret;
    if (p.issuer == NULL && platform != NULL) {
        p.issuer = platform->issuer;
    }
    if (p.issuer == NULL) {
        return cli_usage(c, NULL, "missing option: --issuer URL");
    }
    if (!p.platform && cli_get(c, "client-id") == NULL) {
        return cli_usage(c, NULL, "missing option: --client-id ID");
    }
    if (p.platform && cli_get(c, "secret-file") != NULL) {
        return cli_usage(c, NULL, "a provider for CI jobs or hosts has no client secret");
    }
    buf_init(&said, PROVIDER_DOC_MAX);
    buf_init(&ca, IDP_CA_MAX);
    p.local_allowed = idp_is_local(c, p.issuer);
    int rc = read_secret_option(c, &secret);
    rc = rc != CLI_OK ? rc : idp_read_ca(c, &ca, &p.ca);
    rc = rc != CLI_OK ? rc : look(c, &p, &said);
    rc = rc != CLI_OK ? rc
         : p.platform ? create_platform(c, &p, buf_blob(&said))
                      : create(c, &p, &secret);
    buf_wipe(&secret);
    buf_fini(&said);
    buf_fini(&ca);
    return rc;
}

int cli_run_idp_set(struct cli *c)
{
    const bool has_secret = cli_get(c, "secret-file") != NULL;
    const char *local = cli_get(c, "allow-local");
    const char *ca = cli_get(c, "ca");
    const char *scim = cli_get(c, "scim");
    struct util_body body;
    struct buf path, certificates, secret;
    if (local != NULL && strcmp(local, "on") != 0 && strcmp(local, "off") != 0) {
        return cli_usage(c, NULL, "--allow-local must be on or off");
    }
    if (scim != NULL && strcmp(scim, "on") != 0 && strcmp(scim, "off") != 0) {
        return cli_usage(c, NULL, "--scim must be on or off");
    }
    buf_init(&certificates, IDP_CA_MAX);
    int rc = read_secret_option(c, &secret);
    if (rc == CLI_OK && ca != NULL && strcmp(ca, "none") != 0) {
        rc = idp_read_ca(c, &certificates, &ca);
    }
    util_path(&path, "/v1/idps/", c->operands[0], "");
    util_body_begin(&body);
    const bool has_settings = put_settings(c, &body) > 0 || ca != NULL || local != NULL;
    if (scim != NULL && rc == CLI_OK && (has_settings || has_secret)) {
        rc = cli_usage(c, NULL, "--scim cannot be combined with other settings");
    }
    const bool only_secret = !has_settings && has_secret;
    if (ca != NULL) {
        mp_doc_str(&body.w, &body.d, "ca", ca);
    }
    if (local != NULL) {
        mp_doc_bool(&body.w, &body.d, "local_allowed", strcmp(local, "on") == 0);
    }
    if (rc == CLI_OK && scim != NULL) {
        rc = idp_set_scim(c, strcmp(scim, "on") == 0);
    } else if (rc == CLI_OK && !only_secret) {
        rc = util_mutate(c, "POST", &path, util_body_end(&body), "Updated identity provider %s.",
                         c->operands[0]);
    }
    if (rc == CLI_OK && has_secret && c->dry_run) {
        cli_note(c, "dry run: the client secret was not sent");
    } else if (rc == CLI_OK && has_secret) {
        rc = send_secret(c, &secret, only_secret);
    }
    buf_wipe(&secret);
    util_body_fini(&body);
    buf_fini(&path);
    buf_fini(&certificates);
    return rc;
}

/* What this host hears from it, for who administers from a network that reaches the provider when most authorities do not. */
static int confirm_keys(struct cli *c, const char *name)
{
    char issuer[IDP_URL_MAX + 1];
    struct provider p = {.issuer = issuer};
    struct buf doc, said, ca;
    int rc = util_fetch(c, "/v1/idps/", name, &doc);
    mp_find_str(buf_blob(&doc), "issuer", issuer, sizeof issuer);
    p.local_allowed = mp_find_bool(buf_blob(&doc), "local_allowed");
    const struct blob type = provider_text(buf_blob(&doc), "type");
    const bool is_kubernetes = blob_equal(type, blob_str("kubernetes"));
    p.platform = platform_of(type) != NULL;
    buf_init(&said, PROVIDER_DOC_MAX);
    buf_init(&ca, IDP_CA_MAX);
    rc = rc != CLI_OK ? rc : idp_read_ca(c, &ca, &p.ca);
    rc = rc != CLI_OK ? rc : look(c, &p, &said);
    buf_clear(&doc);
    rc = rc != CLI_OK ? rc : send_keys(c, name, buf_blob(&said), &doc);
    if (rc == CLI_OK) {
        util_done(c, buf_blob(&doc),
                  "Confirmed the current signing keys of identity provider %s. They are trusted "
                  "until %s.",
                  name,
                  is_kubernetes ? "you confirm others"
                                : "a quorum of authorities can fetch the keys");
    }
    buf_fini(&doc);
    buf_fini(&said);
    buf_fini(&ca);
    return rc;
}

int cli_run_idp_keys(struct cli *c)
{
    return c->operands[1] == NULL ? cli_run_method(c) : confirm_keys(c, c->operands[1]);
}
