#include "client/https/curl_trust.h"

#include "base/net/ca_store.h"

#define SETOPT(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----\n"
#define PEM_END "-----END CERTIFICATE-----\n"
#define PEM_COLUMNS 64
#define CA_PEM_MAX ((size_t)1 << 20)

void curl_trust_host(CURL *curl)
{
    struct ca_store store;
    (void)ca_store_find(&store, NULL); /* The transfer fails if it needs the store. */
    /* Debian's libcurl reads this directory by default, and hosts may rely on that. */
    const char *fallback = store.debian_layout ? "/etc/ssl/certs" : NULL;
    const char *directory = store.directory[0] != '\0' ? store.directory : fallback;
    SETOPT(curl, CURLOPT_CAINFO, store.file);
    SETOPT(curl, CURLOPT_CAPATH, directory);
    SETOPT(curl, CURLOPT_PROXY_CAINFO, store.file);
    SETOPT(curl, CURLOPT_PROXY_CAPATH, directory);
    if (store.native) {
        SETOPT(curl, CURLOPT_SSL_OPTIONS, (long)CURLSSLOPT_NATIVE_CA);
        SETOPT(curl, CURLOPT_PROXY_SSL_OPTIONS, (long)CURLSSLOPT_NATIVE_CA);
    }
}

/* libcurl with GnuTLS reads CAs only from a file. */
int curl_trust_only(CURL *curl, struct blob pem, struct temp_file *ret_file, struct errmsg *em)
{
    const int rc = temp_file_create(pem, ret_file, em);
    if (rc == 0) {
        SETOPT(curl, CURLOPT_CAINFO, ret_file->path);
        SETOPT(curl, CURLOPT_CAPATH, NULL);
        SETOPT(curl, CURLOPT_SSL_OPTIONS, 0L); /* The native store would count in addition. */
    }
    return rc;
}

static void write_pem(const char *ca, struct buf *out)
{
    while (*ca != '\0') {
        buf_add_str(out, PEM_BEGIN);
        for (size_t left = strcspn(ca, " "); left > 0;) {
            const size_t len = left < PEM_COLUMNS ? left : PEM_COLUMNS;
            buf_addf(out, "%.*s\n", (int)len, ca);
            ca += len;
            left -= len;
        }
        buf_add_str(out, PEM_END);
        ca += strspn(ca, " ");
    }
}

int curl_trust_line(CURL *curl, const char *ca, struct temp_file *ret_file, struct errmsg *em)
{
    struct buf pem;
    curl_trust_host(curl);
    if (ca == NULL || ca[0] == '\0') {
        return 0;
    }
    buf_init(&pem, CA_PEM_MAX);
    write_pem(ca, &pem);
    const int rc = curl_trust_only(curl, buf_blob(&pem), ret_file, em);
    buf_fini(&pem);
    return rc;
}

const char *curl_trust_advice(CURLcode code)
{
    struct ca_store store;
    if (code != CURLE_PEER_FAILED_VERIFICATION || ca_store_find(&store, NULL) != 0 ||
        !store.native) {
        return "";
    }
    return "; Windows installs a public CA on first use, so open the address in Edge once, or set "
           "SSL_CERT_FILE";
}

const char *curl_trust_explain(CURLcode code, const char *detail, struct errmsg *scratch)
{
    struct ca_store store;
    if (code == CURLE_SSL_CACERT_BADFILE && ca_store_find(&store, scratch) != 0) {
        return scratch->text;
    }
    return detail[0] != '\0' ? detail : curl_easy_strerror(code);
}
