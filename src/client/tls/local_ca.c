#include "client/tls/local_ca.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/rng.h"
#include "base/text.h"
#include "wire/service_names.h"

#include <gnutls/x509-ext.h>
#include <gnutls/x509.h>
#include <unistd.h>

#define PRIVATE_FILE "database-ca.private" /* the certificate and its key, so that they cannot differ */
#define PEM_MAX 8192
#define DAY_S ((time_t)24 * 3600)
#define CA_LIFETIME_S (DAY_S * 365 * 20)
#define SERVER_LIFETIME_S (DAY_S * 800) /* macOS accepts at most 825 days */

struct tls_identity {
    gnutls_certificate_credentials_t credentials;
};

struct certified_key {
    gnutls_x509_crt_t certificate;
    gnutls_x509_privkey_t key;
};

static void certified_key_init(struct certified_key *k)
{
    CHECK(gnutls_x509_crt_init(&k->certificate) == 0 && gnutls_x509_privkey_init(&k->key) == 0);
}

static void certified_key_fini(struct certified_key *k)
{
    gnutls_x509_crt_deinit(k->certificate);
    gnutls_x509_privkey_deinit(k->key);
}

/* --- certificates --- */

/* Generates the key, and sets the fields that the CA and the server share. The serial number makes the subject unique. */
static bool begin_certificate(struct certified_key *k, const char *subject, time_t lifetime_s)
{
    const time_t now = (time_t)(clock_wall_ms() / 1000);
    gnutls_x509_crt_t crt = k->certificate;
    uint8_t serial[16], key_id[64];
    size_t key_id_len = sizeof key_id;
    char suffix[9], name[64];
    rng_bytes(serial, sizeof serial);
    serial[0] = (uint8_t)((serial[0] & 0x7f) | 0x40);
    hex_encode(serial, 4, suffix);
    (void)snprintf(name, sizeof name, "%s %s", subject, suffix);
    return gnutls_x509_privkey_generate(k->key, GNUTLS_PK_ECDSA,
                                        GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0) == 0 &&
           gnutls_x509_crt_set_version(crt, 3) == 0 && gnutls_x509_crt_set_key(crt, k->key) == 0 &&
           gnutls_x509_crt_set_serial(crt, serial, sizeof serial) == 0 &&
           gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, name,
                                         (unsigned)strlen(name)) == 0 &&
           gnutls_x509_crt_set_activation_time(crt, now - DAY_S) == 0 &&
           gnutls_x509_crt_set_expiration_time(crt, now + lifetime_s) == 0 &&
           gnutls_x509_crt_set_key_purpose_oid(crt, GNUTLS_KP_TLS_WWW_SERVER, 0) == 0 &&
           gnutls_x509_crt_get_key_id(crt, 0, key_id, &key_id_len) == 0 &&
           gnutls_x509_crt_set_subject_key_id(crt, key_id, key_id_len) == 0;
}

static bool permit(gnutls_x509_name_constraints_t constraints, gnutls_x509_subject_alt_name_t type,
                   struct blob name)
{
    const gnutls_datum_t datum = {.data = (uint8_t *)(uintptr_t)name.data,
                                  .size = (unsigned)name.len};
    return gnutls_x509_name_constraints_add_permitted(constraints, type, &datum) == 0;
}

/* A user may add the CA to a trust store that other connections use too. Its key must be worthless for those. */
static bool constrain_names(gnutls_x509_crt_t crt)
{
    static const uint8_t loopback[] = {127, 0, 0, 0, 255, 0, 0, 0};
    gnutls_x509_name_constraints_t constraints;
    CHECK(gnutls_x509_name_constraints_init(&constraints) == 0);
    const bool done = permit(constraints, GNUTLS_SAN_DNSNAME, blob_str("localhost")) &&
                      permit(constraints, GNUTLS_SAN_DNSNAME, blob_str(NAMES_DOMAIN)) &&
                      permit(constraints, GNUTLS_SAN_IPADDRESS,
                             blob_of(loopback, sizeof loopback)) &&
                      gnutls_x509_crt_set_name_constraints(crt, constraints, 1) == 0;
    gnutls_x509_name_constraints_deinit(constraints);
    return done;
}

static bool make_ca(struct certified_key *ca)
{
    gnutls_x509_crt_t crt = ca->certificate;
    return begin_certificate(ca, "RAP local database CA", CA_LIFETIME_S) &&
           gnutls_x509_crt_set_basic_constraints(crt, 1, 0) == 0 &&
           gnutls_x509_crt_set_key_usage(crt, GNUTLS_KEY_KEY_CERT_SIGN) == 0 &&
           constrain_names(crt) &&
           gnutls_x509_crt_sign2(crt, crt, ca->key, GNUTLS_DIG_SHA256, 0) == 0;
}

static bool add_name(gnutls_x509_crt_t crt, gnutls_x509_subject_alt_name_t type, struct blob name)
{
    return gnutls_x509_crt_set_subject_alt_name(crt, type, name.data, (unsigned)name.len,
                                                GNUTLS_FSAN_APPEND) == 0;
}

static bool add_names(gnutls_x509_crt_t crt, const char *const *names)
{
    static const uint8_t loopback[] = {127, 0, 0, 1};
    for (; *names != NULL; names++) {
        if (!add_name(crt, GNUTLS_SAN_DNSNAME, blob_str(*names))) {
            return false;
        }
    }
    return add_name(crt, GNUTLS_SAN_DNSNAME, blob_str("localhost")) &&
           add_name(crt, GNUTLS_SAN_IPADDRESS, blob_of(loopback, sizeof loopback));
}

static bool make_server(struct certified_key *server, const struct certified_key *ca,
                        const char *const *names)
{
    gnutls_x509_crt_t crt = server->certificate;
    uint8_t ca_id[64];
    size_t ca_id_len = sizeof ca_id;
    return begin_certificate(server, "RAP local database port", SERVER_LIFETIME_S) &&
           gnutls_x509_crt_set_basic_constraints(crt, 0, -1) == 0 &&
           gnutls_x509_crt_set_key_usage(crt, GNUTLS_KEY_DIGITAL_SIGNATURE) == 0 &&
           gnutls_x509_crt_get_key_id(ca->certificate, 0, ca_id, &ca_id_len) == 0 &&
           gnutls_x509_crt_set_authority_key_id(crt, ca_id, ca_id_len) == 0 &&
           add_names(crt, names) &&
           gnutls_x509_crt_sign2(crt, ca->certificate, ca->key, GNUTLS_DIG_SHA256, 0) == 0;
}

/* --- the CA's files --- */

static int write_pem(const struct certified_key *ca, bool with_key, const char *path,
                     struct errmsg *em)
{
    char pem[PEM_MAX];
    size_t len = sizeof pem / 2, key_len = with_key ? sizeof pem / 2 : 0;
    const bool encoded = gnutls_x509_crt_export(ca->certificate, GNUTLS_X509_FMT_PEM, pem, &len) ==
                             0 &&
                         (!with_key || gnutls_x509_privkey_export(ca->key, GNUTLS_X509_FMT_PEM,
                                                                  pem + len, &key_len) == 0);
    const int rc = encoded ? file_write_atomic(path, blob_of(pem, len + key_len), 0600, em)
                           : errmsg_set(em, -ERR_CRYPTO, "cannot encode %s", path);
    pki_wipe(pem, sizeof pem);
    return rc;
}

static int read_ca(struct certified_key *ca, const char *path, struct errmsg *em)
{
    struct buf pem;
    buf_init(&pem, PEM_MAX);
    int rc = file_read(path, &pem, em);
    const gnutls_datum_t text = {.data = pem.data, .size = (unsigned)pem.len};
    if (rc == 0 &&
        (pem.len == 0 || gnutls_x509_crt_import(ca->certificate, &text, GNUTLS_X509_FMT_PEM) != 0 ||
         gnutls_x509_privkey_import(ca->key, &text, GNUTLS_X509_FMT_PEM) != 0)) {
        rc = errmsg_set(em, -ERR_INVALID, "%s is damaged: delete it to get a new CA", path);
    }
    buf_wipe(&pem);
    return rc;
}

/* The caller has the lock. The public file comes first, so that an earlier CA's certificate does not stay beside the new key. */
static int create_ca(const char *private_path, const char *public_path, struct errmsg *em)
{
    struct certified_key ca;
    certified_key_init(&ca);
    int rc = make_ca(&ca) ? write_pem(&ca, false, public_path, em)
                          : errmsg_set(em, -ERR_CRYPTO, "cannot create a CA certificate");
    if (rc == 0) {
        rc = write_pem(&ca, true, private_path, em);
    }
    certified_key_fini(&ca);
    return rc;
}

static int create_ca_if_missing(const char *private_path, const char *public_path,
                                struct errmsg *em)
{
    int lock, rc;
    if (file_exists(private_path)) {
        return 0;
    }
    if ((rc = device_lock(&lock, em)) != 0) {
        return rc;
    }
    if (!file_exists(private_path)) {
        rc = create_ca(private_path, public_path, em);
    }
    (void)close(lock);
    return rc;
}

static int open_ca_files(struct certified_key *ca, const char *private_path,
                         const char *public_path, struct errmsg *em)
{
    int rc;
    if ((rc = create_ca_if_missing(private_path, public_path, em)) != 0 ||
        (rc = read_ca(ca, private_path, em)) != 0) {
        return rc;
    }
    return file_exists(public_path) ? 0 : write_pem(ca, false, public_path, em);
}

/* ret_path may be NULL. */
static int open_ca(struct certified_key *ca, char **ret_path, struct errmsg *em)
{
    char dir[DEVICE_PATH_MAX];
    int rc = device_dir_name(dir, em);
    if (rc != 0) {
        return rc;
    }
    char *private_path = path_join(dir, PRIVATE_FILE), *public_path = path_join(dir, LOCAL_CA_FILE);
    rc = open_ca_files(ca, private_path, public_path, em);
    if (rc == 0 && ret_path != NULL) {
        *ret_path = xstrdup(public_path);
    }
    free(private_path);
    free(public_path);
    return rc;
}

int local_ca_prepare(char **ret_path, struct errmsg *em)
{
    struct certified_key ca;
    certified_key_init(&ca);
    const int rc = open_ca(&ca, ret_path, em);
    certified_key_fini(&ca);
    return rc;
}

/* --- the server's identity --- */

static bool open_or_make_ca(struct certified_key *ca)
{
    struct errmsg em = ERRMSG_INIT;
    if (open_ca(ca, NULL, &em) == 0) {
        return true;
    }
    certified_key_fini(ca);
    certified_key_init(ca);
    return make_ca(ca);
}

struct tls_identity *tls_identity_new(const char *const *names)
{
    struct tls_identity *id = xcalloc(1, sizeof *id);
    struct certified_key ca, server;
    certified_key_init(&ca);
    certified_key_init(&server);
    CHECK(gnutls_certificate_allocate_credentials(&id->credentials) == 0);
    if (!open_or_make_ca(&ca) || !make_server(&server, &ca, names) ||
        gnutls_certificate_set_x509_key(id->credentials, &server.certificate, 1, server.key) < 0) {
        tls_identity_free(id);
        id = NULL;
    }
    certified_key_fini(&ca);
    certified_key_fini(&server);
    return id;
}

void tls_identity_free(struct tls_identity *id)
{
    if (id != NULL) {
        gnutls_certificate_free_credentials(id->credentials);
        free(id);
    }
}

void *tls_identity_credentials(const struct tls_identity *id)
{
    return id->credentials;
}
