/* `rap login URL --user NAME`: a new machine is somebody's by their password and authenticator app, or by a recovery code,
 * without an administrator. Which cluster it is has to be known first: whoever answers could otherwise be anybody, and
 * try passwords against what was signed for it. */
#include "admin/cli/identity/cli_idp.h"
#include "admin/cli/identity/cli_login_approval.h"
#include "admin/cli/access/cli_use.h"
#include "admin/cli/identity/touch.h"
#include "client/login/renewal.h"
#include "base/clock.h"
#include "base/os/terminal.h"
#include "base/quantity.h"

#include "pki/id_token.h"
#include "pki/step_up_key.h"

#include <unistd.h>

/* The root that the certificates of whoever answers end in: unproven. */
static int read_root(struct blob pem, struct pki_cert *ret, struct buf *ret_der, struct errmsg *em)
{
    struct buf der[CHAIN_MAX];
    size_t count = 0;
    for (size_t i = 0; i < CHAIN_MAX; i++) {
        buf_init(&der[i], CERT_DER_MAX);
    }
    int rc = pki_pem_read(pem, der, CHAIN_MAX, &count, em);
    if (rc == 0) {
        struct blob last = buf_blob(&der[count - 1]);
        rc = pki_cert_parse(last, ret, em);
        rc = rc == 0 && ret->kind != PKI_ROOT
                 ? errmsg_set(
                       em, -ERR_BAD_CERT,
                       "cannot verify the server: the certificate chain has no root certificate")
                 : rc;
        buf_add(ret_der, last.data, last.len);
    }
    for (size_t i = 0; i < CHAIN_MAX; i++) {
        buf_fini(&der[i]);
    }
    return rc;
}

struct root_check {
    const char *fingerprint, *source; /* as for context_meet */
    bool is_verified_later;           /* the root of an unknown cluster needs no fingerprint */
};

/* By the fingerprint that was given, or a context of that cluster. */
static int trust_root(struct cli *c, const struct pki_cert *root, struct blob der,
                      const struct root_check *check)
{
    const char *given = check->fingerprint;
    struct context known;
    uint8_t pin[PKI_HASH_BYTES];
    struct context *at = &c->remote->at;
    if (given != NULL &&
        (strlen(given) != 2 * sizeof pin || hex_decode(given, pin, sizeof pin) != 0)) {
        return cli_usage(c, "run `rap mfa list` on a logged-in device to print the full command",
                         "--root must be a fingerprint of 64 hexadecimal digits");
    }
    if (given != NULL && memcmp(pin, root->fingerprint, sizeof pin) != 0) {
        return cli_fail(
            c, -ERR_WRONG_CLUSTER,
            "check the address and the network path to it (no usable credentials were sent)",
            "the server at https://%s does not have the root certificate given %s", at->address,
            check->source);
    }
    const bool is_known = given == NULL && context_of(&root->cluster_id, &known, NULL) == 0;
    if (given == NULL && !is_known && !check->is_verified_later) {
        return cli_usage(
            c,
            "add --root FINGERPRINT. On a logged-in device, `rap mfa list` prints the full "
            "command, and `rap trust show -o json` shows the fingerprint as root_id",
            "cannot verify the server: this device does not trust the cluster's root certificate "
            "yet");
    }
    at->cluster_id = root->cluster_id;
    at->root_len = is_known ? known.root_len : der.len;
    memcpy(at->root, is_known ? known.root : der.data, at->root_len);
    return CLI_OK;
}

static int meet_cluster(struct cli *c, const struct root_check *check)
{
    char pem[CHAIN_MAX * 2 * CERT_DER_MAX];
    struct errmsg em = ERRMSG_INIT;
    struct remote *r = c->remote;
    struct pki_cert root;
    struct buf doc, der;
    struct buf path;
    buf_init(&doc, CLIENT_DOC_MAX);
    buf_init(&der, CERT_DER_MAX);
    util_path(&path, "/v1/login/chain", NULL, "");
    int rc = client_get(c, &path, &doc);
    mp_find_str(buf_blob(&doc), "chain", pem, sizeof pem);
    if (rc == CLI_OK && pem[0] == '\0') {
        rc = cli_fail(c, -ERR_BAD_CERT, REMOTE_CHECK_ADDRESS,
                      "the server at https://%s is not a RAP cluster", r->at.address);
    }
    if (rc == CLI_OK && read_root(blob_str(pem), &root, &der, &em) != 0) {
        rc = cli_fail(c, -ERR_BAD_CERT, NULL, "https://%s: %s", r->at.address, em.text);
    }
    if (rc == CLI_OK) {
        rc = trust_root(c, &root, buf_blob(&der), check);
    }
    if (rc == CLI_OK) {
        mp_find_str(buf_blob(&doc), "cluster_name", r->at.cluster_name, sizeof r->at.cluster_name);
        r->unknown = false;
        int err = remote_believe(r, blob_str(pem), &em);
        rc = err == 0
                 ? CLI_OK
                 : cli_fail(c, err, "check the address and the network path to it", "%s", em.text);
    }
    buf_fini(&path);
    buf_fini(&der);
    buf_fini(&doc);
    return rc;
}

int context_meet(struct cli *c, const char *fingerprint, const char *source)
{
    return meet_cluster(c, &(struct root_check){.fingerprint = fingerprint, .source = source});
}

static int ask_cluster(struct cli *c, struct buf *doc)
{
    char name[TEXT_NAME_MAX + 1];
    struct util_body body;
    int64_t for_ms = 0;
    int rc = cli_get_duration(c, "for", &for_ms);
    if (rc != CLI_OK) {
        return rc;
    }
    context_device_name(name);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "name", name);
    mp_doc_str(&body.w, &body.d, "login", c->remote->at.login);
    if (cli_get(c, "for") != NULL) {
        mp_doc_str(&body.w, &body.d, "for", QUANTITY_API_DURATION(cli_get(c, "for")));
    }
    return context_post(c, "/v1/login/factor", &body, doc);
}

/* Without a URL: the cluster of the context in use, or of --context. */
static int begin(struct cli *c)
{
    struct errmsg em = ERRMSG_INIT;
    struct context known;
    int rc = context_begin(c, c->operands[0]);
    if (rc == CLI_OK && c->operands[0] == NULL) {
        int err = context_find(remote_chosen(c), &known, &em);
        if (err != 0) {
            return cli_usage(c,
                             cli_get(c, "provider") != NULL
                                 ? "rap login https://HOST:PORT --provider NAME"
                                 : "rap login https://HOST:PORT --user NAME",
                             "missing cluster URL");
        }
        (void)snprintf(c->remote->at.address, sizeof c->remote->at.address, "%s", known.address);
        (void)snprintf(c->remote->at.name, sizeof c->remote->at.name, "%s", known.name);
    }
    return rc;
}

int context_meet_unverified(struct cli *c)
{
    const struct root_check check = {
        .fingerprint = cli_get(c, "root"), .source = "with --root", .is_verified_later = true};
    const int rc = begin(c);
    if (rc != CLI_OK) {
        return rc;
    }
    return meet_cluster(c, &check);
}

int sign_in(struct cli *c)
{
    char prompt[NAME_MAX_BYTES + 32];
    struct buf doc;
    const char *login = cli_get(c, "user");
    const bool recovery = cli_get(c, "recovery") != NULL;
    int rc = text_is_login(login, strlen(login))
                 ? begin(c)
                 : cli_usage(c, NULL, "--user %.64s: invalid user name", login);
    rc = rc != CLI_OK ? rc : context_meet(c, cli_get(c, "root"), "with --root");
    rc = rc != CLI_OK ? rc : context_name(c);
    if (rc != CLI_OK) {
        return rc;
    }
    struct remote *r = c->remote;
    buf_init(&doc, CLIENT_DOC_MAX);
    text_lower_copy(r->at.login, blob_str(login));
    (void)snprintf(prompt, sizeof prompt, "%s for %s", recovery ? "Recovery code" : "Password",
                   login);
    rc = touch_take(c, &(struct touch_ask){cli_get(c, "password-file"), prompt, recovery});
    if (rc == CLI_OK && r->factor_kind == FACTOR_PASSWORD) {
        rc = touch_take_totp(c);
    }
    rc = rc != CLI_OK ? rc : ask_cluster(c, &doc);
    pki_wipe(r->totp, sizeof r->totp);
    if (rc == CLI_OK) {
        rc = context_logged_in(c, buf_blob(&doc), "fix the error, then log in again");
    }
    buf_fini(&doc);
    return rc;
}

/* --- by a provider --- */

_Static_assert(ID_TOKEN_MAX + STEP_UP_KEY_OVERHEAD <= PERSON_TOUCH_MAX,
               "every ID token fits into a request");

#define CONFIRMS "/v1/login/token"

#define SEEN_MS 30000 /* so long authorities may take to look at a new provider */
#define SEEN_AGAIN_MS 500

static bool has_name(struct blob doc, const char *key, const char *name)
{
    struct mp_reader r;
    bool found = false;
    mp_reader_init(&r, mp_find(doc, key));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, IDPS_MAX) : 0;
    for (uint32_t i = 0; i < n && r.err == 0 && !found; i++) {
        found = blob_equal(mp_get_str(&r, NAME_MAX_BYTES), blob_str(name));
    }
    return found;
}

/* Those that people may sign in by here. A provider that was made a moment ago is waited for. */
static int fetch_providers(struct cli *c, const char *name, struct buf *doc)
{
    const uint64_t until = clock_mono_ms() + SEEN_MS;
    struct buf path;
    int rc;
    util_path(&path, "/v1/login/providers", NULL, "");
    for (bool waits = false;; waits = true) {
        buf_clear(doc);
        rc = client_get(c, &path, doc);
        if (rc != CLI_OK || !has_name(buf_blob(doc), "unseen_names", name)) {
            break;
        }
        if (clock_mono_ms() >= until) {
            rc = cli_fail(c, -ERR_BUSY, "ask an administrator to check `rap sso keys NAME`",
                          "a quorum of authorities has not fetched the keys of %s yet", name);
            break;
        }
        if (!waits) {
            cli_note(
                c, "waiting for a quorum of authorities to fetch the keys of identity provider %s",
                name);
        }
        clock_pause_ms(SEEN_AGAIN_MS);
    }
    buf_fini(&path);
    return rc;
}

/* Of this name. */
static int find_provider(struct cli *c, const char *name, char address[IDP_LOGIN_URL_MAX + 1],
                         char client[IDP_CLIENT_MAX + 1], char page[IDP_URL_MAX + 1])
{
    char other[NAME_MAX_BYTES + 1] = "";
    struct mp_reader r;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    int rc = fetch_providers(c, name, &doc);
    mp_find_str(buf_blob(&doc), "page", page, IDP_URL_MAX + 1);
    mp_reader_init(&r, mp_find(buf_blob(&doc), "providers"));
    uint32_t n = mp_peek(&r) == MP_ARRAY ? mp_get_array(&r, IDPS_MAX) : 0;
    address[0] = '\0';
    for (uint32_t i = 0; i < n && r.err == 0 && address[0] == '\0'; i++) {
        const struct blob one = mp_skip(&r);
        mp_find_str(one, "name", other, sizeof other);
        if (strcmp(other, name) == 0) {
            mp_find_str(one, "sign_in_url", address, IDP_LOGIN_URL_MAX + 1);
            mp_find_str(one, "client_id", client, IDP_CLIENT_MAX + 1);
        }
    }
    buf_fini(&doc);
    return rc != CLI_OK || address[0] != '\0' ? rc
           : other[0] != '\0'
               ? cli_fail(c, -ERR_NOT_FOUND, "specify the correct name with --provider",
                          "unknown identity provider %s: did you mean %s?", name, other)
               : cli_fail(c, -ERR_NOT_FOUND,
                          "ask an administrator to add an identity provider with `rap sso create`",
                          "this cluster has no identity provider");
}

static int bring_code(struct cli *c, const char *path, const char *provider,
                      const struct idp_code *got, struct buf *doc)
{
    char name[TEXT_NAME_MAX + 1];
    struct util_body body;
    context_device_name(name);
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "idp", provider);
    mp_doc_str(&body.w, &body.d, "code", got->code);
    mp_doc_str(&body.w, &body.d, "verifier", got->verifier);
    mp_doc_str(&body.w, &body.d, "redirect", got->redirect);
    if (strcmp(path, CONFIRMS) != 0) {
        mp_doc_str(&body.w, &body.d, "name", name);
    }
    return context_post(c, path, &body, doc);
}

/* For the renewals to come. */
static void keep_renewal(struct cli *c, const char *provider, struct blob answer)
{
    struct renewal r = {.refresh = ""};
    (void)snprintf(r.provider, sizeof r.provider, "%s", provider);
    renewal_take(&r, answer);
    if (renewal_keep(c->remote->at.name, &r, NULL) != 0 || r.refresh[0] == '\0') {
        cli_note(c, "%s issued no refresh token, so you must log in again every 12 hours",
                 provider);
    }
    pki_wipe(&r, sizeof r);
}

/* Asks for a fresh login, and for the smallest token, because the token goes with the request. Other parameters stay. */
static void write_step_up_url(const char *login_url, struct buf *out)
{
    static const char *const replaced[] = {"scope=", "prompt=", "max_age="};
    size_t len = strcspn(login_url, "?");
    buf_add(out, login_url, len);
    buf_add_str(out, "?");
    for (const char *pair = login_url + len; *pair != '\0'; pair += len) {
        bool keep = true;
        len = strcspn(++pair, "&");
        for (size_t i = 0; i < ARRAY_SIZE(replaced); i++) {
            keep = keep && strncmp(pair, replaced[i], strlen(replaced[i])) != 0;
        }
        if (keep) {
            buf_addf(out, "%.*s&", (int)len, pair);
        }
    }
    /* max_age makes the provider send auth_time. Some providers refuse the value 0. */
    buf_add_str(out, "scope=openid&prompt=login&max_age=60");
}

/* In a browser; the provider's answer has this nonce. path: whom it is for. */
static int ask_provider(struct cli *c, const char *name, const char *nonce, const char *path,
                        struct buf *doc)
{
    char address[IDP_LOGIN_URL_MAX + 1], client[IDP_CLIENT_MAX + 1], page[IDP_URL_MAX + 1];
    const bool confirms = strcmp(path, CONFIRMS) == 0;
    struct idp_code got;
    int rc = find_provider(c, name, address, client, page);
    struct buf url;
    buf_init(&url, CLI_PATH_MAX);
    if (confirms) {
        write_step_up_url(address, &url);
    } else {
        buf_add_str(&url, address);
    }
    rc = rc != CLI_OK ? rc
                      : idp_sign_in(c,
                                    &(struct idp_way){.sign_in_url = buf_cstr(&url),
                                                      .client_id = client,
                                                      .page = page,
                                                      .nonce = nonce},
                                    &got);
    buf_fini(&url);
    return rc != CLI_OK ? rc : bring_code(c, path, name, &got, doc);
}

static int sign_in_device(struct cli *c, const char *name, struct buf *doc)
{
    char nonce[ID_TOKEN_NONCE_MAX];
    id_token_nonce(&c->remote->at.cluster_id, blob_of(c->remote->public_key, PKI_KEY_BYTES), nonce);
    return ask_provider(c, name, nonce, "/v1/login/provider", doc);
}

/* While a request is being made, so over a connection of its own. */
static void provider_touch_once(struct cli *c, const uint8_t hash[PKI_HASH_BYTES],
                                char ret[REMOTE_TOUCH_MAX])
{
    char name[NAME_MAX_BYTES + 1];
    struct remote *r = xcalloc(1, sizeof *r), *outer = c->remote;
    struct mp_reader token;
    struct buf doc, nonce;
    *r = *outer;
    (void)snprintf(name, sizeof name, "%s", r->provider);
    r->curl = NULL;
    r->detour.tunnel = NULL;
    r->factor = NULL;
    r->step_up_key = NULL;
    r->provider[0] = '\0';
    buf_init(&doc, CLIENT_DOC_MAX);
    buf_init(&nonce, 64);
    b64url_encode(blob_of(hash, PKI_HASH_BYTES), &nonce);
    cli_note(c, "step-up authentication is required: log in at %s", name);
    c->remote = r;
    int rc = ask_provider(c, name, buf_cstr(&nonce), CONFIRMS, &doc);
    mp_reader_init(&token, mp_find(buf_blob(&doc), "id_token"));
    const struct blob said = rc == CLI_OK ? mp_get_str(&token, ID_TOKEN_MAX) : blob_of("", 0);
    if (said.len > 0) {
        (void)snprintf(ret, REMOTE_TOUCH_MAX, "provider.%.*s", (int)said.len,
                       (const char *)said.data);
    }
    r->key = NULL; /* the outer one's */
    remote_close(c);
    c->remote = outer;
    buf_wipe(&doc);
    buf_fini(&nonce);
}

void provider_touch(struct cli *c, const uint8_t hash[PKI_HASH_BYTES], char ret[REMOTE_TOUCH_MAX])
{
    struct remote *r = c->remote;
    struct buf header;
    if (r->step_up_key != NULL && r->step_up_token[0] == '\0') {
        uint8_t nonce[PKI_HASH_BYTES];
        char plain[REMOTE_TOUCH_MAX] = "";
        step_up_key_nonce(r->step_up_key, nonce);
        provider_touch_once(c, nonce, plain);
        if (plain[0] == '\0') {
            return;
        }
        (void)snprintf(r->step_up_token, sizeof r->step_up_token, "%s", strchr(plain, '.') + 1);
    }
    if (r->step_up_key == NULL) {
        provider_touch_once(c, hash, ret);
        return;
    }
    buf_init(&header, REMOTE_TOUCH_MAX);
    step_up_key_sign(r->step_up_key, hash, r->step_up_token, &header);
    (void)snprintf(ret, REMOTE_TOUCH_MAX, "%s", buf_cstr(&header));
    buf_fini(&header);
}

int sign_in_by_provider(struct cli *c)
{
    const char *name = cli_get(c, "provider");
    struct buf doc;
    int rc = begin(c);
    rc = rc != CLI_OK ? rc : context_meet(c, cli_get(c, "root"), "with --root");
    rc = rc != CLI_OK ? rc : context_name(c);
    if (rc != CLI_OK) {
        return rc;
    }
    c->remote->at.login[0] = '\0'; /* the provider says who it is */
    buf_init(&doc, CLIENT_DOC_MAX);
    rc = sign_in_device(c, name, &doc);
    rc = rc != CLI_OK ? rc
                      : context_logged_in(c, buf_blob(&doc), "fix the error, then log in again");
    if (rc == CLI_OK) {
        util_warnings(c, buf_blob(&doc));
        keep_renewal(c, name, buf_blob(&doc));
    }
    buf_wipe(&doc);
    return rc;
}

int join_provider(struct cli *c)
{
    const char *name = cli_get(c, "provider");
    struct buf doc;
    int rc = remote_open(c);
    if (rc == CLI_OK && c->remote == NULL) {
        return cli_usage(
            c, "log in first, for example with `rap login https://HOST --code CODE`",
            "--join links an SSO identity to an existing login, and you are not logged in");
    }
    buf_init(&doc, CLIENT_DOC_MAX);
    rc = rc != CLI_OK ? rc : sign_in_device(c, name, &doc);
    if (rc == CLI_OK) {
        cli_tell(c, "Linked your %s identity to user %s. Your other login methods still work.",
                 name, c->remote->at.login);
        cli_note(c, "team memberships from your groups apply after `rap login --provider %s`",
                 name);
    }
    buf_wipe(&doc);
    return rc;
}

/* --- it lasts --- */

#define RENEW_MS 20000

static int post_renewal(struct cli *c, const struct renewal *r, struct buf *doc)
{
    struct util_body body;
    util_body_begin(&body);
    mp_doc_str(&body.w, &body.d, "refresh", r->refresh);
    if (r->scopes[0] != '\0') {
        mp_doc_str(&body.w, &body.d, "scopes", r->scopes);
    }
    const int rc = client_once(c, "POST", "/v1/login/renew", util_body_end(&body), NULL, RENEW_MS,
                               doc);
    util_body_fini(&body);
    return rc;
}

static void ask_renewal(struct cli *c, struct renewal *r)
{
    struct errmsg em = ERRMSG_INIT;
    struct buf doc;
    buf_init(&doc, CLIENT_DOC_MAX);
    const int rc = post_renewal(c, r, &doc);
    if (rc == 0) {
        renewal_take(r, buf_blob(&doc));
    } else {
        renewal_failed(r, rc, buf_blob(&doc), clock_wall_ms());
    }
    if (renewal_keep(c->remote->at.name, r, &em) != 0) {
        cli_note(c,
                 "warning: cannot save the renewed SSO login, so you may have to log in again: %s",
                 em.text);
    }
    buf_wipe(&doc);
}

/* Rounded up to whole seconds, or above a minute to whole minutes. */
static const char *format_wait(int64_t ms, char out[QUANTITY_TEXT_MAX])
{
    const int64_t unit_ms = ms > 60000 ? 60000 : 1000;
    quantity_format_duration((ms + unit_ms - 1) / unit_ms * unit_ms, out);
    return out;
}

static void warn_of_failed_renewal(struct cli *c, const struct renewal *r, int64_t now_ms)
{
    char left[QUANTITY_TEXT_MAX];
    cli_note(c, "warning: your SSO login with %s expires in %s and could not be renewed: %s",
             r->provider, format_wait(r->ends_ms - now_ms, left), r->error);
    if (r->refresh[0] != '\0') {
        cli_note(c, "the renewal is retried automatically");
    } else {
        cli_note(c, "run `rap login --provider %s --context %s`", r->provider, c->remote->at.name);
    }
}

void context_renew(struct cli *c)
{
    const char *context = c->remote->at.name;
    const int64_t began_ms = clock_wall_ms();
    struct renewal r;
    if (!renewal_read(context, &r)) {
        return;
    }
    if (renewal_is_due_for_command(&r, began_ms)) {
        const int lock = renewal_lock();
        (void)renewal_read(context, &r); /* another process may have tried already */
        if (renewal_is_due_for_command(&r, began_ms) && r.refresh[0] != '\0') {
            ask_renewal(c, &r);
        }
        if (lock >= 0) {
            (void)close(lock);
        }
    }
    const int64_t now_ms = clock_wall_ms();
    if (r.ends_ms > now_ms && r.error[0] != '\0') {
        warn_of_failed_renewal(c, &r, now_ms);
    }
    pki_wipe(&r, sizeof r);
}
