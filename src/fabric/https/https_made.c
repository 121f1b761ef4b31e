/* Makes a certificate of the node's own for browsers. Browsers do not take the node's Ed25519 certificate: with a
 * kind of key that they do not know they do not even ask whether to go on. */
#include "fabric/https/https_identity.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/rng.h"
#include "base/text.h"

#include <gnutls/x509.h>
#include <netinet/in.h>
#include <unistd.h>

#define DAY_S (24 * 3600)
#define LASTS_S (800 * (time_t)DAY_S) /* with longer ones some browsers do not even ask whether to go on */
#define AGAIN_S (60 * (time_t)DAY_S)
#define PEM_MAX 16384
#define USAGE_SERVER "1.3.6.1.5.5.7.3.1"

static int name_it(gnutls_x509_crt_t crt, const char *listen)
{
    static const char cn[] = "RAP self-signed certificate";
    char host[256] = "";
    struct addr at;
    int rv = gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, cn, sizeof cn - 1);
    if (rv >= 0 && gethostname(host, sizeof host - 1) == 0 && host[0] != '\0') {
        rv = gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_DNSNAME, host,
                                                  (unsigned)strlen(host), GNUTLS_FSAN_APPEND);
    }
    if (rv < 0 || addr_parse(listen, &at, NULL) != 0) {
        return rv;
    }
    bool six = at.ss.ss_family == AF_INET6;
    const void *ip = six ? (const void *)&((const struct sockaddr_in6 *)&at.ss)->sin6_addr
                         : (const void *)&((const struct sockaddr_in *)&at.ss)->sin_addr;
    return gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_IPADDRESS, ip, six ? 16 : 4,
                                                GNUTLS_FSAN_APPEND);
}

static int fill(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key, const char *listen)
{
    uint8_t serial[16];
    time_t now = (time_t)(clock_wall_ms() / 1000);
    rng_bytes(serial, sizeof serial);
    serial[0] = (uint8_t)((serial[0] & 0x7f) | 0x40);
    int rv = gnutls_x509_crt_set_version(crt, 3);
    rv = rv < 0 ? rv : gnutls_x509_crt_set_serial(crt, serial, sizeof serial);
    rv = rv < 0 ? rv : gnutls_x509_crt_set_activation_time(crt, now - DAY_S);
    rv = rv < 0 ? rv : gnutls_x509_crt_set_expiration_time(crt, now + LASTS_S);
    rv = rv < 0 ? rv : gnutls_x509_crt_set_basic_constraints(crt, 0, -1);
    rv = rv < 0 ? rv : gnutls_x509_crt_set_key_purpose_oid(crt, USAGE_SERVER, 0);
    rv = rv < 0 ? rv : name_it(crt, listen);
    rv = rv < 0 ? rv : gnutls_x509_crt_set_key(crt, key);
    return rv < 0 ? rv : gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0);
}

/* Writes certificate and key into one file, so that there is no moment with only one of them. */
static int make(const char *path, const char *listen, struct errmsg *em)
{
    gnutls_x509_crt_t crt = NULL;
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t crt_pem = {.data = NULL}, key_pem = {.data = NULL};
    struct buf both;
    int rc = 0;
    buf_init(&both, PEM_MAX);
    int rv = gnutls_x509_crt_init(&crt);
    rv = rv < 0 ? rv : gnutls_x509_privkey_init(&key);
    rv = rv < 0 ? rv
                : gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA,
                                               GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0);
    rv = rv < 0 ? rv : fill(crt, key, listen);
    rv = rv < 0 ? rv : gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &crt_pem);
    rv = rv < 0 ? rv : gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &key_pem);
    if (rv < 0) {
        rc = errmsg_set(em, -ERR_CRYPTO, "cannot create a self-signed HTTPS certificate: %s",
                        gnutls_strerror(rv));
    } else {
        buf_add(&both, crt_pem.data, crt_pem.size);
        buf_add(&both, key_pem.data, key_pem.size);
        rc = both.err != 0 ? both.err : file_write_atomic(path, buf_blob(&both), 0600, em);
    }
    if (key_pem.data != NULL) {
        explicit_bzero(key_pem.data, key_pem.size);
    }
    gnutls_free(key_pem.data);
    gnutls_free(crt_pem.data);
    gnutls_x509_privkey_deinit(key);
    gnutls_x509_crt_deinit(crt);
    buf_wipe(&both);
    return rc;
}

/* The certificate's fingerprint as browsers show it, for people to compare. */
static int print_of(const char *path, char ret[HTTPS_PRINT_MAX])
{
    gnutls_x509_crt_t crt = NULL;
    uint8_t hash[32];
    size_t len = sizeof hash;
    struct buf pem;
    buf_init(&pem, PEM_MAX);
    int rc = file_read(path, &pem, NULL);
    gnutls_datum_t text = {.data = pem.data, .size = (unsigned)pem.len};
    int rv = rc != 0 ? -1 : gnutls_x509_crt_init(&crt);
    rv = rv < 0 ? rv : gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM);
    rv = rv < 0 ? rv : gnutls_x509_crt_get_fingerprint(crt, GNUTLS_DIG_SHA256, hash, &len);
    if (rv >= 0 && gnutls_x509_crt_get_expiration_time(crt) < clock_wall_ms() / 1000 + AGAIN_S) {
        rv = -1;
    }
    if (rv >= 0) {
        hex_encode(hash, sizeof hash, ret);
    }
    gnutls_x509_crt_deinit(crt);
    buf_wipe(&pem);
    return rv < 0 ? -ERR_NOT_FOUND : 0;
}

int https_identity_made(struct https_identity *id, const char *path, const char *listen,
                        char ret_print[HTTPS_PRINT_MAX], struct errmsg *em)
{
    int rc = print_of(path, ret_print);
    if (rc != 0) {
        rc = make(path, listen, em);
        rc = rc != 0 ? rc : print_of(path, ret_print);
    }
    return rc != 0 ? rc : https_identity_take_made(id, path, em);
}
