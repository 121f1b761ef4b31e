/* Root and release keys in a PKCS#11 token. Each operation loads and unloads the module, so no session expires during a
 * prompt, no child process inherits one, and the two keys of a rotation can use different modules. */
#include "admin/cli/cli_priv.h"

#include "base/file.h"
#include "base/text.h"
#include "base/text_file.h"
#include "pki/key_store.h"

#define PKCS11_MANUAL "docs/operate/certificates.md#keys-in-an-hsm"

bool pkcs11_is_uri(const char *text)
{
    return text != NULL && strncasecmp(text, "pkcs11:", strlen("pkcs11:")) == 0;
}

int cli_check_signed(struct cli *c, const struct pki_key *key)
{
    struct errmsg em = ERRMSG_INIT;
    const int err = pki_key_error(key, &em);
    return err == 0 ? CLI_OK : cli_fail(c, err, "see " PKCS11_MANUAL, "cannot sign: %s", em.text);
}

#ifdef RAP_HAVE_P11_KIT
#include <gnutls/abstract.h>
#include <p11-kit/p11-kit.h>
#include <p11-kit/uri.h>
#include <sys/stat.h>
#include <unistd.h>

struct token_key {
    struct pki_signer signer;
    struct cli *c;
    P11KitUri *uri;
    char *selector; /* the URI without its query, and so without a PIN */
    struct buf pin;
    bool pin_failed;
    gnutls_privkey_t handle;
};

#define TOKEN_FAIL(k, rc, ...) errmsg_set(&(k)->signer.em, rc, __VA_ARGS__)

static int token_error(struct token_key *k, int error)
{
    if (k->pin_failed && k->pin.len == 0) {
        return TOKEN_FAIL(k, -ERR_INVALID, "no PIN: use a terminal, or add pin-source to the URI");
    }
    if (k->pin_failed || error == GNUTLS_E_PKCS11_PIN_ERROR) {
        return TOKEN_FAIL(k, -ERR_DENIED, "wrong PIN (further attempts can lock the token)");
    }
    if (error == GNUTLS_E_PKCS11_PIN_LOCKED) {
        return TOKEN_FAIL(k, -ERR_DENIED, "the token's PIN is locked");
    }
    if (error == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE) {
        return TOKEN_FAIL(k, -ERR_NOT_FOUND, "no private key matches the URI's object or id");
    }
    if (error == GNUTLS_E_PKCS11_UNSUPPORTED_FEATURE_ERROR) {
        return TOKEN_FAIL(k, -ERR_IO, "the token does not allow EdDSA signatures with this key");
    }
    return TOKEN_FAIL(k, -ERR_IO, "the token failed or was removed: %s", gnutls_strerror(error));
}

/* GnuTLS repeats a failed login for as long as this function supplies a PIN. */
static int supply_pin(void *data, int attempt, const char *url, const char *label, unsigned flags,
                      char *pin, size_t size)
{
    struct token_key *k = data;
    (void)url;
    if (k->pin.len == 0 && !k->pin_failed) {
        char prompt[96];
        (void)snprintf(prompt, sizeof prompt, "PIN of token %s%s: ", label,
                       (flags & GNUTLS_PIN_FINAL_TRY) != 0 ? " (last attempt)" : "");
        (void)cli_ask_hidden(k->c, prompt, &k->pin);
    }
    k->pin_failed = k->pin_failed || attempt > 0 || k->pin.len == 0;
    text_copy(pin, size, buf_blob(&k->pin));
    return k->pin_failed ? GNUTLS_E_PKCS11_PIN_ERROR : 0;
}

static bool only_root_can_replace(const char *path)
{
    char at[PATH_MAX];
    struct stat st;
    text_copy(at, sizeof at, blob_str(path));
    while (lstat(at, &st) == 0 && st.st_uid == 0 && !S_ISLNK(st.st_mode) &&
           ((st.st_mode & 022) == 0 || (S_ISDIR(st.st_mode) && (st.st_mode & S_ISVTX) != 0))) {
        *strrchr(at, '/') = '\0';
    }
    return at[0] == '\0';
}

/* GnuTLS ignores module-path. The path can come from another user's owner directory, so root checks the module. */
static int load_module(struct token_key *k, const char *path)
{
    char real[PATH_MAX];
    if (realpath(path, real) == NULL) {
        return file_errno("load the module", path, &k->signer.em);
    }
    if (geteuid() == 0 && !only_root_can_replace(real)) {
        return TOKEN_FAIL(k, -ERR_DENIED, "users other than root can replace the module %s", real);
    }
    const int error = gnutls_pkcs11_add_provider(real, NULL);
    const char *why = p11_kit_message() != NULL ? p11_kit_message() : gnutls_strerror(error);
    return error == 0 ? 0 : TOKEN_FAIL(k, -ERR_IO, "cannot load the module: %s", why);
}

static int expect_one(struct token_key *k, unsigned count, const char *what)
{
    if (count == 0) {
        return TOKEN_FAIL(k, -ERR_NOT_FOUND, "no %s matches the URI", what);
    }
    return count == 1 ? 0 : TOKEN_FAIL(k, -ERR_AMBIGUOUS, "%u %ss match the URI", count, what);
}

/* GnuTLS would send the PIN to the first token that matches. */
static int find_one_token(struct token_key *k)
{
    unsigned count = 0;
    char *url;
    for (unsigned i = 0; gnutls_pkcs11_token_get_url(i, 0, &url) == 0; i++) {
        P11KitUri *token = p11_kit_uri_new();
        count += p11_kit_uri_parse(url, P11_KIT_URI_FOR_TOKEN, token) == P11_KIT_URI_OK &&
                 p11_kit_uri_match_token_info(k->uri, p11_kit_uri_get_token_info(token));
        p11_kit_uri_free(token);
        gnutls_free(url);
    }
    return expect_one(k, count, "connected token");
}

/* token_close must follow, also after a failure. */
static int token_open(struct token_key *k)
{
    const char *module = p11_kit_uri_get_module_path(k->uri);
    int rc;
    CHECK(gnutls_privkey_init(&k->handle) == 0);
    gnutls_privkey_set_pin_function(k->handle, supply_pin, k);
    (void)gnutls_pkcs11_init(module ? GNUTLS_PKCS11_FLAG_MANUAL : GNUTLS_PKCS11_FLAG_AUTO, NULL);
    if ((module != NULL && (rc = load_module(k, module)) != 0) || (rc = find_one_token(k)) != 0) {
        return rc;
    }
    const int error = gnutls_privkey_import_url(k->handle, k->selector, 0);
    return error == 0 ? 0 : token_error(k, error);
}

static int token_close(struct token_key *k, int rc)
{
    gnutls_privkey_deinit(k->handle);
    gnutls_pkcs11_deinit();
    (void)errmsg_wrap(&k->signer.em, rc, "%.160s", k->selector); /* read only after a failure */
    return errmsg_runbook(&k->signer.em, rc, PKCS11_MANUAL);
}

/* The caller releases the object. */
static int find_one_object(struct token_key *k, unsigned class, const char *what,
                           gnutls_pkcs11_obj_t *ret)
{
    gnutls_pkcs11_obj_t *objects = NULL;
    unsigned count = 0;
    const int error = gnutls_pkcs11_obj_list_import_url4(&objects, &count, k->selector, class);
    if (count == 1) {
        *ret = objects[0];
    }
    for (unsigned i = 0; count > 1 && i < count; i++) {
        gnutls_pkcs11_obj_deinit(objects[i]);
    }
    gnutls_free(objects);
    return error == 0 ? expect_one(k, count, what) : token_error(k, error);
}

/* Tokens store the point either raw or in a DER string. GnuTLS reads only the latter. */
static bool read_ed25519_point(gnutls_pkcs11_obj_t object, uint8_t ret[PKI_KEY_BYTES])
{
    void *module, *session, *handle;
    uint8_t point[PKI_KEY_BYTES + 3];
    CK_KEY_TYPE type = CKK_RSA;
    CK_ATTRIBUTE wanted[] = {{CKA_EC_POINT, point, sizeof point},
                             {CKA_KEY_TYPE, &type, sizeof type}};
    if (gnutls_pkcs11_obj_get_ptr(object, &module, &session, &handle, NULL, 0) != 0) {
        return false;
    }
    const CK_FUNCTION_LIST *token = module;
    const CK_RV error = token->C_GetAttributeValue((uintptr_t)session, (uintptr_t)handle, wanted,
                                                   ARRAY_SIZE(wanted));
    (void)token->C_CloseSession((uintptr_t)session);
    const CK_ULONG len = wanted[0].ulValueLen;
    if (error != CKR_OK || type != CKK_EC_EDWARDS || len < PKI_KEY_BYTES || len > sizeof point) {
        return false;
    }
    memcpy(ret, point + len - PKI_KEY_BYTES, PKI_KEY_BYTES);
    return true;
}

static int read_public_key(struct token_key *k)
{
    gnutls_pkcs11_obj_t key = NULL;
    int rc;
    if ((rc = token_open(k)) != 0 ||
        (rc = find_one_object(k, GNUTLS_PKCS11_OBJ_FLAG_PRIVKEY, "private key", &key)) != 0) {
        return rc;
    }
    gnutls_pkcs11_obj_deinit(key);
    if ((rc = find_one_object(k, GNUTLS_PKCS11_OBJ_FLAG_PUBKEY, "public key object", &key)) != 0) {
        return rc;
    }
    const bool is_ed25519 = read_ed25519_point(key, k->signer.public_key);
    gnutls_pkcs11_obj_deinit(key);
    return is_ed25519 ? 0
                      : TOKEN_FAIL(k, -ERR_UNSUPPORTED, "the token did not return an Ed25519 key");
}

static int sign_in_token(struct pki_signer *s, struct blob msg, uint8_t out[PKI_SIG_BYTES])
{
    struct token_key *k = (struct token_key *)s;
    const gnutls_datum_t in = {(uint8_t *)(uintptr_t)msg.data, (unsigned)msg.len};
    gnutls_datum_t sig = {.data = NULL};
    const int rc = token_open(k);
    if (rc != 0) {
        return token_close(k, rc);
    }
    const int error = gnutls_privkey_sign_data2(k->handle, GNUTLS_SIGN_EDDSA_ED25519, 0, &in, &sig);
    if (error == 0 && sig.size == PKI_SIG_BYTES) { /* the caller verifies `out` */
        memcpy(out, sig.data, PKI_SIG_BYTES);
    }
    gnutls_free(sig.data);
    return token_close(k, error == 0 ? 0 : token_error(k, error));
}

static void token_key_free(struct pki_signer *s)
{
    struct token_key *k = (struct token_key *)s;
    p11_kit_uri_free(k->uri);
    buf_wipe(&k->pin);
    free(k->selector);
    free(s->reference);
    free(k);
}

static bool is_attribute(const char *text, const char *name)
{
    return strncmp(text, name, strlen(name)) == 0 && text[strlen(name)] == '=';
}

/* p11-kit keeps any attribute after the '?', so a PIN with a misspelled name would be stored. */
static bool has_known_query(const char *uri)
{
    for (const char *at = strchr(uri, '?'); at != NULL; at = strpbrk(at + 1, "&;")) {
        const char *name = at + 1;
        if (*at == ';' || !(is_attribute(name, "module-path") || is_attribute(name, "pin-source") ||
                            is_attribute(name, "pin-value"))) {
            return false;
        }
    }
    return true;
}

/* A PIN file is read once, because it can be a pipe. GnuTLS would take its line end as a part of the PIN. */
static int read_pin_file(struct token_key *k, const char *path)
{
    const int rc = text_file_value(path, k->pin.max, &k->pin, &k->signer.em);
    if (rc == 0 && memchr(k->pin.data, '\n', k->pin.len) != NULL) {
        return TOKEN_FAIL(k, -ERR_INVALID, "%s has more than one line", path);
    }
    return rc;
}

static int read_token_uri(struct token_key *k, const char *text)
{
    if (p11_kit_uri_parse(text, P11_KIT_URI_FOR_ANY, k->uri) != P11_KIT_URI_OK ||
        p11_kit_uri_any_unrecognized(k->uri)) {
        return TOKEN_FAIL(k, -ERR_INVALID, "expected 'pkcs11:token=T;object=KEY?module-path=FILE'");
    }
    const char *space = strchr(text, ' '); /* p11-kit would drop it, also from a PIN. */
    if (space != NULL && space[strspn(space, " \t\r\n")] != '\0') {
        return TOKEN_FAIL(k, -ERR_INVALID, "write each space in the URI as %%20");
    }
    if (!has_known_query(text)) {
        return TOKEN_FAIL(
            k, -ERR_INVALID,
            "the '?' is followed by an unsupported attribute, or by ';' instead of '&'");
    }
    const char *value = p11_kit_uri_get_pin_value(k->uri);
    const char *file = value == NULL ? p11_kit_uri_get_pin_source(k->uri) : NULL;
    buf_add_str(&k->pin, value != NULL ? value : "");
    p11_kit_uri_set_pin_value(k->uri, NULL);
    (void)p11_kit_uri_clear_attribute(k->uri, CKA_CLASS); /* both halves of the pair must match */
    CHECK(p11_kit_uri_format(k->uri, P11_KIT_URI_FOR_ANY, &k->signer.reference) == P11_KIT_URI_OK);
    k->selector = xasprintf("%.*s", (int)strcspn(k->signer.reference, "?"), k->signer.reference);
    const size_t scheme = file != NULL && strncmp(file, "file:", 5) == 0 ? 5 : 0;
    if (p11_kit_uri_get_slot_id(k->uri) != (CK_SLOT_ID)-1) {
        return TOKEN_FAIL(k, -ERR_INVALID, "use token or serial instead of slot-id");
    }
    if (file != NULL && file[scheme] != '/') { /* The URI is stored for later commands. */
        return TOKEN_FAIL(k, -ERR_INVALID, "pin-source must be an absolute path");
    }
    return file == NULL ? 0 : read_pin_file(k, file + scheme);
}

int pkcs11_key_open(struct cli *c, const char *uri, struct pki_key **ret)
{
    struct token_key *k = xmalloc(sizeof *k);
    int rc;
    *k = (struct token_key){.signer = {.sign = sign_in_token, .release = token_key_free}, .c = c};
    k->uri = p11_kit_uri_new();
    buf_init(&k->pin, GNUTLS_PKCS11_MAX_PIN_LEN - 1);
    p11_kit_be_quiet();
    if ((rc = read_token_uri(k, uri)) != 0 || (rc = token_close(k, read_public_key(k))) != 0) {
        rc = cli_fail(c, rc, "see " PKCS11_MANUAL, "cannot open the key: %s", k->signer.em.text);
        token_key_free(&k->signer);
        return rc;
    }
    *ret = pki_key_external(&k->signer);
    return CLI_OK;
}
#else
int pkcs11_key_open(struct cli *c, const char *uri, struct pki_key **ret)
{
    (void)uri, (void)ret;
    return cli_fail(c, -ERR_UNSUPPORTED, "use a RAP package for Linux",
                    "this build of RAP does not support keys in a PKCS#11 token");
}
#endif
