#include "fuzz/support/web/host.h"

#include "base/file.h"
#include "base/log.h"
#include "base/os/files.h"

#include <gnutls/x509.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BOOT_MS 1000000
#define YEAR_2200_S 7258118400
/* A Unix socket ignores SO_RCVLOWAT, so a listener that has peeked at half a message never becomes idle. */
#define TURNS_MAX 100

static uint64_t now_ms = BOOT_MS;

/* libuv is a shared library, which --wrap does not reach. libFuzzer needs the real wall clock. */
int clock_gettime(clockid_t id, struct timespec *tp)
{
    if (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE) {
        return (int)syscall(SYS_clock_gettime, id, tp);
    }
    *tp = (struct timespec){.tv_sec = (time_t)(now_ms / 1000),
                            .tv_nsec = (long)(now_ms % 1000) * 1000000};
    return 0;
}

void host_reset(void)
{
    now_ms = BOOT_MS;
    log_set_level(LOG_ERROR);
    (void)signal(SIGPIPE, SIG_IGN);
}

void host_advance_ms(uint64_t ms)
{
    now_ms += ms;
}

/* --- files --- */

WRAPPED(fsync);
int __wrap_fsync(int fd)
{
    (void)fd;
    return 0;
}

static void remove_data_dir(void)
{
    CHECK(os_remove_tree(host_data_dir()) == 0);
}

char *host_data_dir(void)
{
    static char *dir;
    if (dir == NULL) {
        const char *parent = getenv("TMPDIR");
        dir = path_join(parent != NULL ? parent : "/tmp", "rapXXXXXX");
        CHECK(mkdtemp(dir) != NULL && atexit(remove_data_dir) == 0);
    }
    return dir;
}

char *host_write_file(const char *name, struct blob content)
{
    char *path = path_join(host_data_dir(), name);
    char *slash = strrchr(path, '/');
    *slash = '\0';
    CHECK(file_mkdirs(path, NULL) == 0);
    *slash = '/';
    CHECK(file_write_atomic(path, content, 0600, NULL) == 0);
    return path;
}

/* --- the certificate --- */

static void add_dns_name(gnutls_x509_crt_t cert, const char *name)
{
    CHECK(gnutls_x509_crt_set_subject_alt_name(cert, GNUTLS_SAN_DNSNAME, name,
                                               (unsigned)strlen(name), GNUTLS_FSAN_APPEND) == 0);
}

static char *write_pem(const char *name, gnutls_datum_t pem)
{
    char *path = host_write_file(name, blob_of(pem.data, pem.size));
    gnutls_free(pem.data);
    return path;
}

static char *write_certificate(gnutls_x509_privkey_t key)
{
    gnutls_x509_crt_t cert;
    gnutls_datum_t pem;
    CHECK(gnutls_x509_crt_init(&cert) == 0);
    CHECK(gnutls_x509_crt_set_version(cert, 3) == 0);
    CHECK(gnutls_x509_crt_set_serial(cert, "\1", 1) == 0);
    CHECK(gnutls_x509_crt_set_dn(cert, "O=Fuzzing", NULL) == 0);
    CHECK(gnutls_x509_crt_set_activation_time(cert, 1) == 0);
    CHECK(gnutls_x509_crt_set_expiration_time(cert, YEAR_2200_S) == 0);
    add_dns_name(cert, HOST_NAME);
    add_dns_name(cert, "*." HOST_APPS);
    CHECK(gnutls_x509_crt_set_key(cert, key) == 0);
    CHECK(gnutls_x509_crt_sign2(cert, cert, key, GNUTLS_DIG_SHA512, 0) == 0);
    CHECK(gnutls_x509_crt_export2(cert, GNUTLS_X509_FMT_PEM, &pem) == 0);
    gnutls_x509_crt_deinit(cert);
    return write_pem("cert.pem", pem);
}

static struct https_identity *make_identity(void)
{
    /* An Ed25519 key of 32 zeros, in PKCS #8. */
    uint8_t der[48] = "\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    struct https_identity *identity = https_identity_new();
    gnutls_x509_privkey_t key;
    gnutls_datum_t pem;
    CHECK(gnutls_x509_privkey_init(&key) == 0);
    CHECK(gnutls_x509_privkey_import_pkcs8(key, &(gnutls_datum_t){der, sizeof der},
                                           GNUTLS_X509_FMT_DER, NULL, GNUTLS_PKCS_PLAIN) == 0);
    CHECK(gnutls_x509_privkey_export2_pkcs8(key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN,
                                            &pem) == 0);
    char *key_path = write_pem("key.pem", pem);
    char *cert_path = write_certificate(key);
    CHECK(https_identity_files(identity, cert_path, key_path, NULL) == 0);
    free(cert_path);
    free(key_path);
    gnutls_x509_privkey_deinit(key);
    return identity;
}

struct https_identity *host_identity(void)
{
    static struct https_identity *identity;
    if (identity == NULL) {
        identity = make_identity();
    }
    return identity;
}

/* --- loops --- */

bool host_turn(uv_loop_t *loop)
{
    struct pollfd events = {.fd = uv_backend_fd(loop), .events = POLLIN};
    uv_update_time(loop);
    return uv_run(loop, UV_RUN_NOWAIT) != 0 &&
           (uv_backend_timeout(loop) == 0 || poll(&events, 1, 0) != 0);
}

/* One idle turn proves nothing, because libuv registers a new watcher only in the next turn. */
void host_settle(bool (*turn)(void))
{
    for (int turns = 0, idle = 0; turns < TURNS_MAX && idle < 2; turns++) {
        idle = turn() ? 0 : idle + 1;
    }
}
