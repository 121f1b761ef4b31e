#include "fabric/https/https_identity.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/text.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <sys/stat.h>
#include <uthash.h>

#define LOOK_MS 2000 /* files are looked at this often at most */
#define PEM_MAX (1u << 20)
#define OWN_CHAIN_MAX 8

struct https_creds {
    gnutls_certificate_credentials_t cred;
    int refs;
    https_sign *sign; /* NULL: `cred` has the key */
    void *sign_data;
    struct buf pem; /* the certificates, then the key */
};

/* Tells one state of a file from another. */
struct stamp {
    struct timespec changed; /* its rights count, too: the file may have become readable */
    off_t size;
    ino_t inode;
};

struct named_creds {
    char name[256];
    struct https_creds *creds;
    UT_hash_handle hh;
};

struct https_identity {
    struct https_creds *own, *files, *made;
    struct named_creds *named;
    uint64_t version; /* of `files` and `made` */
    char *cert, *key; /* NULL if no files are configured */
    struct stamp seen[2];
    uint64_t looked_ms;
    int64_t ends_ms;   /* when the certificate that was read last ends */
    struct errmsg why; /* "": the files' certificate is in use */
};

struct https_identity *https_identity_new(void)
{
    return xcalloc(1, sizeof(struct https_identity));
}

static struct https_creds *creds_new(void)
{
    struct https_creds *c = xcalloc(1, sizeof *c);
    CHECK(gnutls_certificate_allocate_credentials(&c->cred) == 0);
    c->refs = 1;
    buf_init(&c->pem, 2 * (size_t)PEM_MAX + 1);
    return c;
}

void https_creds_put(struct https_creds *c)
{
    if (c != NULL && --c->refs == 0) {
        gnutls_certificate_free_credentials(c->cred);
        buf_wipe(&c->pem);
        free(c);
    }
}

int https_creds_use(const struct https_creds *c, gnutls_session_t tls)
{
    return c->sign != NULL && gnutls_protocol_get_version(tls) != GNUTLS_TLS1_3
               ? GNUTLS_E_UNSUPPORTED_VERSION_PACKET
               : gnutls_credentials_set(tls, GNUTLS_CRD_CERTIFICATE, c->cred);
}

/* Puts c in place of the credentials at `at`. Sessions that use the old ones keep them. */
static void replace(struct https_creds **at, struct https_creds *c)
{
    https_creds_put(*at);
    *at = c;
}

/* --- the node's own certificate --- */

/* GnuTLS tells the key neither the session nor its messages. */
static _Thread_local struct {
    gnutls_session_t tls;
    const struct buf *transcript;
} signing;

int https_identity_handshake(gnutls_session_t tls, const struct buf *transcript)
{
    signing.tls = tls;
    signing.transcript = transcript;
    return gnutls_handshake(tls);
}

static void put_message(struct buf *out, unsigned type, struct blob body)
{
    const uint32_t header = htobe32(type << 24 | (uint32_t)body.len);
    buf_add(out, &header, sizeof header);
    buf_add(out, body.data, body.len);
}

/* A HelloRetryRequest is a ServerHello, and replaces the first ClientHello by its hash (RFC 8446, section 4.4.1). */
void https_transcript_add(struct buf *transcript, gnutls_session_t tls, unsigned type,
                          const gnutls_datum_t *body)
{
    enum { MESSAGE_HASH = 254 };
    if (type == GNUTLS_HANDSHAKE_HELLO_RETRY_REQUEST && transcript->err == 0) {
        uint8_t hash[64];
        const gnutls_digest_algorithm_t digest = gnutls_prf_hash_get(tls);
        CHECK(gnutls_hash_fast(digest, transcript->data, transcript->len, hash) == 0);
        buf_clear(transcript);
        put_message(transcript, MESSAGE_HASH, blob_of(hash, gnutls_hash_get_len(digest)));
        type = GNUTLS_HANDSHAKE_SERVER_HELLO;
    }
    if (type != GNUTLS_HANDSHAKE_CHANGE_CIPHER_SPEC) {
        put_message(transcript, type, blob_of(body->data, body->size));
    }
}

static int on_sign(gnutls_privkey_t key, gnutls_sign_algorithm_t algorithm, void *data,
                   unsigned flags, const gnutls_datum_t *text, gnutls_datum_t *ret)
{
    const struct https_creds *c = data;
    uint8_t signature[PKI_SIG_BYTES];
    const struct https_transcript t = {
        .messages = buf_blob(signing.transcript),
        .hash_bytes = gnutls_hash_get_len(gnutls_prf_hash_get(signing.tls))};
    (void)key, (void)algorithm, (void)flags, (void)text;
    if (signing.transcript->err != 0 || c->sign(c->sign_data, t, signature) != 0) {
        return GNUTLS_E_PK_SIGN_FAILED;
    }
    *ret = (gnutls_datum_t){.data = gnutls_malloc(sizeof signature), .size = sizeof signature};
    CHECK(ret->data != NULL);
    memcpy(ret->data, signature, sizeof signature);
    return 0;
}

static int on_key_info(gnutls_privkey_t key, unsigned flags, void *data)
{
    (void)key, (void)data;
    if ((flags & GNUTLS_PRIVKEY_INFO_HAVE_SIGN_ALGO) != 0) {
        return GNUTLS_FLAGS_TO_SIGN_ALGO(flags) == GNUTLS_SIGN_EDDSA_ED25519;
    }
    if ((flags & GNUTLS_PRIVKEY_INFO_PK_ALGO) != 0) {
        return GNUTLS_PK_EDDSA_ED25519;
    }
    return (flags & GNUTLS_PRIVKEY_INFO_PK_ALGO_BITS) != 0 ? 8 * PKI_KEY_BYTES : -1;
}

int https_identity_set(struct https_identity *id, struct blob chain, https_sign *sign, void *data,
                       struct errmsg *em)
{
    const gnutls_datum_t text = {.data = (uint8_t *)(uintptr_t)chain.data,
                                 .size = (unsigned)chain.len};
    gnutls_pcert_st certs[OWN_CHAIN_MAX];
    unsigned count = ARRAY_SIZE(certs);
    gnutls_privkey_t key;
    const int rv = gnutls_pcert_list_import_x509_raw(certs, &count, &text, GNUTLS_X509_FMT_PEM, 0);
    if (rv < 0) {
        return errmsg_set(em, -ERR_CRYPTO, "cannot load the node certificate for HTTPS: %s",
                          gnutls_strerror(rv));
    }
    struct https_creds *c = creds_new();
    c->sign = sign;
    c->sign_data = data;
    /* To match the key, GnuTLS would sign a text that is no handshake. */
    gnutls_certificate_set_flags(c->cred, GNUTLS_CERTIFICATE_SKIP_KEY_CERT_MATCH);
    CHECK(gnutls_privkey_init(&key) == 0 &&
          gnutls_privkey_import_ext4(key, c, on_sign, NULL, NULL, NULL, on_key_info, 0) == 0 &&
          gnutls_certificate_set_key(c->cred, NULL, 0, certs, (int)count, key) >= 0);
    replace(&id->own, c);
    return 0;
}

/* --- files --- */

static void stamp(const char *path, struct stamp *ret)
{
    struct stat st;
    *ret = (struct stamp){.size = -1};
    if (stat(path, &st) == 0) {
        *ret = (struct stamp){.changed = st.st_ctim, .size = st.st_size, .inode = st.st_ino};
    }
}

static bool stamp_equal(const struct stamp *a, const struct stamp *b)
{
    return a->changed.tv_sec == b->changed.tv_sec && a->changed.tv_nsec == b->changed.tv_nsec &&
           a->size == b->size && a->inode == b->inode;
}

/* A certificate and its key, as PEM. */
struct pair {
    gnutls_x509_crt_t *crt;
    unsigned count;
    gnutls_x509_privkey_t key;
};

static void pair_fini(struct pair *p)
{
    for (unsigned i = 0; i < p->count; i++) {
        gnutls_x509_crt_deinit(p->crt[i]);
    }
    gnutls_free(p->crt);
    gnutls_x509_privkey_deinit(p->key);
}

static bool belongs_to(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key)
{
    uint8_t a[64], b[64];
    size_t a_len = sizeof a;
    size_t b_len = sizeof b;
    return gnutls_x509_crt_get_key_id(crt, 0, a, &a_len) == 0 &&
           gnutls_x509_privkey_get_key_id(key, 0, b, &b_len) == 0 && a_len == b_len &&
           memcmp(a, b, a_len) == 0;
}

/* Sorts the certificates: first the key's own, then its issuer, and so on, because programs write them in any order.
 * Returns how many there are. Certificates that belong to none of them stay behind. */
static unsigned sort(struct pair *p)
{
    unsigned n = 0;
    for (unsigned i = 0; i < p->count; i++) {
        if (n == 0 ? belongs_to(p->crt[i], p->key)
                   : gnutls_x509_crt_check_issuer(p->crt[n - 1], p->crt[i]) != 0) {
            gnutls_x509_crt_t found = p->crt[i];
            p->crt[i] = p->crt[n];
            p->crt[n++] = found;
            i = n - 1; /* the next may be any of the rest */
        }
    }
    return n;
}

static int read_pair(const char *const path[2], struct blob cert, struct blob key, struct pair *ret,
                     struct errmsg *em)
{
    gnutls_datum_t cert_text = {.data = (unsigned char *)(uintptr_t)cert.data,
                                .size = (unsigned)cert.len};
    gnutls_datum_t key_text = {.data = (unsigned char *)(uintptr_t)key.data,
                               .size = (unsigned)key.len};
    int rv = gnutls_x509_crt_list_import2(&ret->crt, &ret->count, &cert_text, GNUTLS_X509_FMT_PEM,
                                          0);
    if (rv < 0) {
        ret->count = 0;
        return errmsg_set(em, -ERR_INVALID, "%s is not a PEM certificate: %s", path[0],
                          gnutls_strerror(rv));
    }
    if (text_contains(key, "ENCRYPTED")) {
        return errmsg_set(
            em, -ERR_INVALID,
            "private key %s is encrypted, which is not supported: decrypt it with openssl pkey -in "
            "FILE -out NEW_FILE, and make the result readable only by the service's user",
            path[1]);
    }
    CHECK(gnutls_x509_privkey_init(&ret->key) == 0);
    rv = gnutls_x509_privkey_import2(ret->key, &key_text, GNUTLS_X509_FMT_PEM, NULL, 0);
    return rv >= 0 ? 0
                   : errmsg_set(em, -ERR_INVALID, "%s is not a PEM private key: %s", path[1],
                                gnutls_strerror(rv));
}

static int read_file(const char *path, struct buf *ret, struct errmsg *em)
{
    int rc = file_read(path, ret, em);
    return rc != -ERR_DENIED
               ? rc
               : errmsg_set(em, rc,
                            "the node's user may not read %s: make the certificate renewal hook "
                            "install a copy for that user (install -o rap -m 600)",
                            path);
}

static int use_pair(struct https_identity *id, const char *const path[2], struct pair *p,
                    struct https_creds **at, struct errmsg *em)
{
    const unsigned count = sort(p);
    if (count == 0) {
        return errmsg_set(em, -ERR_INVALID, "certificate %s does not match private key %s", path[0],
                          path[1]);
    }
    struct https_creds *c = creds_new();
    const int rv = gnutls_certificate_set_x509_key(c->cred, p->crt, (int)count, p->key);
    if (rv < 0) {
        https_creds_put(c);
        return errmsg_set(em, -ERR_INVALID, "%s: %s", path[0], gnutls_strerror(rv));
    }
    for (unsigned i = 0; i <= count; i++) {
        gnutls_datum_t pem;
        CHECK((i < count ? gnutls_x509_crt_export2(p->crt[i], GNUTLS_X509_FMT_PEM, &pem)
                         : gnutls_x509_privkey_export2_pkcs8(p->key, GNUTLS_X509_FMT_PEM, NULL,
                                                             GNUTLS_PKCS_PLAIN, &pem)) == 0);
        buf_add(&c->pem, pem.data, pem.size);
        explicit_bzero(pem.data, pem.size);
        gnutls_free(pem.data);
    }
    replace(at, c);
    id->version++;
    return 0;
}

/* Loads the files into *at. ret_ends_ms: when the certificate ends. */
static int load_pair(struct https_identity *id, const char *cert_path, const char *key_path,
                     struct https_creds **at, int64_t *ret_ends_ms, struct errmsg *em)
{
    const char *const path[2] = {cert_path, key_path};
    struct buf cert;
    struct buf key;
    struct pair p = {.count = 0};
    buf_init(&cert, PEM_MAX);
    buf_init(&key, PEM_MAX);
    int rc;
    if ((rc = read_file(cert_path, &cert, em)) == 0 && (rc = read_file(key_path, &key, em)) == 0 &&
        (rc = read_pair(path, buf_blob(&cert), buf_blob(&key), &p, em)) == 0 &&
        (rc = use_pair(id, path, &p, at, em)) == 0) {
        *ret_ends_ms = (int64_t)gnutls_x509_crt_get_expiration_time(p.crt[0]) * 1000;
    }
    pair_fini(&p);
    buf_fini(&cert);
    buf_wipe(&key);
    return rc;
}

int https_identity_import(struct https_identity *id, struct blob pem, struct errmsg *em)
{
    static const char *const names[] = {"api-cert", "api-key"};
    struct pair p = {.count = 0};
    int rc = read_pair(names, pem, pem, &p, em);
    if (rc == 0) {
        rc = use_pair(id, names, &p, &id->files, em);
    }
    pair_fini(&p);
    return rc;
}

static void remove_named(struct https_identity *id, struct named_creds *named)
{
    HASH_DEL(id->named, named);
    https_creds_put(named->creds);
    free(named);
}

int https_identity_import_named(struct https_identity *id, const char *name, struct blob pem,
                                struct errmsg *em)
{
    const char *const names[] = {name, name};
    struct pair p = {.count = 0};
    struct https_creds *creds = NULL;
    struct named_creds *named;
    int rc = 0;
    if (pem.len > 0 && (rc = read_pair(names, pem, pem, &p, em)) == 0) {
        rc = use_pair(id, names, &p, &creds, em);
    }
    pair_fini(&p);
    HASH_FIND_STR(id->named, name, named);
    if (rc == 0 && named != NULL) {
        remove_named(id, named);
    }
    if (creds != NULL) {
        named = xcalloc(1, sizeof *named);
        text_copy(named->name, sizeof named->name, blob_str(name));
        named->creds = creds;
        HASH_ADD_STR(id->named, name, named);
    }
    return rc;
}

static void name_files(struct https_identity *id, const char *cert, const char *key)
{
    free(id->cert);
    free(id->key);
    id->cert = xstrdup(cert);
    id->key = xstrdup(key);
    stamp(cert, &id->seen[0]);
    stamp(key, &id->seen[1]);
}

static int load(struct https_identity *id, struct errmsg *em)
{
    id->why = (struct errmsg)ERRMSG_INIT;
    int rc = load_pair(id, id->cert, id->key, &id->files, &id->ends_ms, &id->why);
    return rc == 0 ? 0 : errmsg_set(em, rc, "%s", id->why.text);
}

int https_identity_files(struct https_identity *id, const char *cert, const char *key,
                         struct errmsg *em)
{
    name_files(id, cert, key);
    return load(id, em);
}

int https_identity_take_made(struct https_identity *id, const char *path, struct errmsg *em)
{
    int64_t ends_ms;
    return load_pair(id, path, path, &id->made, &ends_ms, em);
}

static struct https_creds *for_browsers(const struct https_identity *id)
{
    return id->files != NULL ? id->files : id->made;
}

/* Takes the common name if it is among the certificate's names. Otherwise takes the first name that is not a wildcard. */
static bool read_name(gnutls_x509_crt_t crt, char *ret, size_t size)
{
    unsigned critical;
    size_t len = size;
    if (gnutls_x509_crt_get_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, 0, ret, &len) == 0 &&
        strchr(ret, '*') == NULL && gnutls_x509_crt_check_hostname(crt, ret) != 0) {
        return true;
    }
    int kind = 0;
    for (unsigned i = 0; kind >= 0; i++) {
        len = size;
        kind = gnutls_x509_crt_get_subject_alt_name(crt, i, ret, &len, &critical);
        if (kind == GNUTLS_SAN_DNSNAME && strchr(ret, '*') == NULL) {
            return true;
        }
    }
    return false;
}

static bool read_wildcard(gnutls_x509_crt_t crt, char *ret, size_t size)
{
    char name[256];
    int kind = 0;
    for (unsigned i = 0; kind >= 0; i++) {
        unsigned critical;
        size_t len = sizeof name;
        kind = gnutls_x509_crt_get_subject_alt_name(crt, i, name, &len, &critical);
        if (kind == GNUTLS_SAN_DNSNAME && strncmp(name, "*.", 2) == 0) {
            (void)snprintf(ret, size, "%s", name + 2);
            return true;
        }
    }
    return false;
}

/* Of what browsers are shown. */
static bool read_shown(struct https_identity *id,
                       bool (*read)(gnutls_x509_crt_t crt, char *ret, size_t size), char *ret,
                       size_t size)
{
    gnutls_x509_crt_t crt = NULL;
    gnutls_datum_t der;
    const struct https_creds *c = for_browsers(id);
    int rv = c == NULL ? -1 : gnutls_certificate_get_crt_raw(c->cred, 0, 0, &der);
    rv = rv < 0 ? rv : gnutls_x509_crt_init(&crt);
    rv = rv < 0 ? rv : gnutls_x509_crt_import(crt, &der, GNUTLS_X509_FMT_DER);
    bool named = rv >= 0 && read(crt, ret, size);
    gnutls_x509_crt_deinit(crt);
    return named;
}

bool https_identity_name(struct https_identity *id, char *ret, size_t size)
{
    return read_shown(id, read_name, ret, size);
}

bool https_identity_wildcard(struct https_identity *id, char *ret, size_t size)
{
    return read_shown(id, read_wildcard, ret, size);
}

static void look_again(struct https_identity *id)
{
    struct stamp now[2];
    struct errmsg em = ERRMSG_INIT;
    uint64_t now_ms = clock_mono_ms();
    if (id->cert == NULL || now_ms - id->looked_ms < LOOK_MS) {
        return;
    }
    id->looked_ms = now_ms;
    stamp(id->cert, &now[0]);
    stamp(id->key, &now[1]);
    if (stamp_equal(&now[0], &id->seen[0]) && stamp_equal(&now[1], &id->seen[1])) {
        return;
    }
    memcpy(id->seen, now, sizeof now);
    if (load(id, &em) == 0) {
        log_info(LOG_FABRIC, "API certificate reloaded", "file=%s", id->cert);
    } else {
        /* A program that replaces both files may be between the two; then the other file changes soon, too. */
        log_warn(LOG_FABRIC, "cannot reload the API certificate, keeping the previous certificate",
                 "why=\"%s\"", em.text);
    }
}

void https_identity_state(struct https_identity *id, struct https_shown *ret)
{
    look_again(id);
    *ret = (struct https_shown){.named = id->cert != NULL, .ends_ms = id->ends_ms, .why = id->why};
}

struct blob https_identity_export(struct https_identity *id, uint64_t *ret_version)
{
    look_again(id);
    *ret_version = id->version;
    return for_browsers(id) != NULL ? buf_blob(&for_browsers(id)->pem) : blob_of(NULL, 0);
}

struct https_creds *https_creds_get(struct https_identity *id, const char *name)
{
    const bool is_own = for_browsers(id) == NULL || strcasecmp(name, HTTPS_OWN_NAME) == 0;
    char lower[256];
    struct named_creds *named;
    text_lower_copy(lower, blob_of(name, strnlen(name, sizeof lower - 1)));
    HASH_FIND_STR(id->named, lower, named);
    struct https_creds *c = named != NULL ? named->creds : is_own ? id->own : for_browsers(id);
    if (c != NULL) {
        c->refs++;
    }
    return c;
}

void https_identity_free(struct https_identity *id)
{
    if (id != NULL) {
        https_creds_put(id->own);
        https_creds_put(id->files);
        https_creds_put(id->made);
        while (id->named != NULL) {
            remove_named(id, id->named);
        }
        free(id->cert);
        free(id->key);
        free(id);
    }
}
