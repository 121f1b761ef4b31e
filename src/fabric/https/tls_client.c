#include "fabric/https/tls_client.h"

#include <arpa/inet.h>
#include <gnutls/gnutls.h>

#define HANDSHAKE_MS 10000

struct tls_client {
    gnutls_certificate_credentials_t credentials;
    gnutls_session_t session;
};

static int fail(const char *action, int rv, struct errmsg *em)
{
    return errmsg_set(em, -ERR_UNREACHABLE, "%s: %s", action,
                      rv == GNUTLS_E_AGAIN ? "timed out" : gnutls_strerror(rv));
}

static int load_cas(struct tls_client *t, struct blob ca_pem, struct errmsg *em)
{
    const gnutls_datum_t pem = {(unsigned char *)(uintptr_t)ca_pem.data, (unsigned)ca_pem.len};
    const int count = ca_pem.len == 0 ? gnutls_certificate_set_x509_system_trust(t->credentials)
                                      : gnutls_certificate_set_x509_trust_mem(t->credentials, &pem,
                                                                              GNUTLS_X509_FMT_PEM);
    return count > 0 ? 0 : errmsg_set(em, -ERR_INVALID, "cannot load any CA certificate");
}

static int shake_hands(struct tls_client *t, int fd, const char *host, struct errmsg *em)
{
    struct in6_addr ip;
    int rv;
    CHECK(gnutls_set_default_priority(t->session) == 0 &&
          gnutls_credentials_set(t->session, GNUTLS_CRD_CERTIFICATE, t->credentials) == 0);
    if (inet_pton(AF_INET, host, &ip) != 1 && inet_pton(AF_INET6, host, &ip) != 1) {
        rv = gnutls_server_name_set(t->session, GNUTLS_NAME_DNS, host, strlen(host));
        if (rv != 0) {
            return fail("the server's name is invalid", rv, em);
        }
    }
    gnutls_session_set_verify_cert(t->session, host, 0);
    gnutls_transport_set_int(t->session, fd);
    gnutls_handshake_set_timeout(t->session, HANDSHAKE_MS);
    do {
        rv = gnutls_handshake(t->session);
    } while (rv < 0 && rv != GNUTLS_E_AGAIN && gnutls_error_is_fatal(rv) == 0);
    if (rv == GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR) {
        return errmsg_set(em, -ERR_DENIED,
                          "the server's certificate is expired, is not for %.100s, or is not from "
                          "a trusted CA (see --ca)",
                          host);
    }
    return rv == 0 ? 0 : fail("the TLS handshake failed", rv, em);
}

int tls_client_new(int fd, const char *host, struct blob ca_pem, struct tls_client **ret,
                   struct errmsg *em)
{
    struct tls_client *t = xcalloc(1, sizeof *t);
    CHECK(gnutls_certificate_allocate_credentials(&t->credentials) == 0 &&
          gnutls_init(&t->session, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL) == 0);
    int rc = load_cas(t, ca_pem, em);
    rc = rc != 0 ? rc : shake_hands(t, fd, host, em);
    if (rc != 0) {
        tls_client_free(t);
        return rc;
    }
    *ret = t;
    return 0;
}

int tls_client_write(struct tls_client *t, struct blob bytes, struct errmsg *em)
{
    for (size_t at = 0; at < bytes.len;) {
        const ssize_t n = gnutls_record_send(t->session, bytes.data + at, bytes.len - at);
        if (n < 0 && n != GNUTLS_E_INTERRUPTED) {
            return fail("cannot send", (int)n, em);
        }
        at += n < 0 ? 0 : (size_t)n;
    }
    return 0;
}

int tls_client_finish(struct tls_client *t, struct errmsg *em)
{
    char ignored[4096];
    int rv;
    do {
        rv = gnutls_bye(t->session, GNUTLS_SHUT_WR);
    } while (rv == GNUTLS_E_INTERRUPTED);
    if (rv != 0) {
        return fail("cannot end the TLS session", rv, em);
    }
    gnutls_record_set_timeout(t->session, HANDSHAKE_MS);
    ssize_t n;
    do { /* GNUTLS_E_AGAIN follows a session ticket. */
        n = gnutls_record_recv(t->session, ignored, sizeof ignored);
    } while (n > 0 || n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED);
    /* Many servers close the socket without a close_notify of their own. */
    return n == 0 || n == GNUTLS_E_PREMATURE_TERMINATION
               ? 0
               : fail("the server did not confirm the end of the TLS session", (int)n, em);
}

void tls_client_free(struct tls_client *t)
{
    if (t != NULL) {
        gnutls_deinit(t->session);
        gnutls_certificate_free_credentials(t->credentials);
        free(t);
    }
}
