#include "client/acme/acme.h"

#include "base/clock.h"
#include "base/text.h"
#include "client/https/curl_route.h"
#include "client/https/curl_trust.h"
#include "client/https/retry_after.h"

#define ACME_REQUEST_TIMEOUT_MS 20000L
#define ACME_PROBE_TIMEOUT_MS 3000L
#define SETOPT(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)

static size_t append_acme_body(char *bytes, size_t size, size_t count, void *data)
{
    struct buf *body = data;
    buf_add(body, bytes, size * count);
    return body->err == 0 ? size * count : 0;
}

static CURL *open_handle(const char *protocols, long timeout_ms)
{
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    SETOPT(curl, CURLOPT_PROTOCOLS_STR, protocols);
    SETOPT(curl, CURLOPT_NOSIGNAL, 1L);
    SETOPT(curl, CURLOPT_TIMEOUT_MS, timeout_ms);
    SETOPT(curl, CURLOPT_USERAGENT, "rap");
    SETOPT(curl, CURLOPT_WRITEFUNCTION, append_acme_body);
    return curl;
}

/* Returns libcurl's code. */
static CURLcode transfer(CURL *curl, const char *url, bool direct, struct buf *out_body,
                         struct errmsg *em)
{
    char detail[CURL_ERROR_SIZE] = "";
    long connect_status = 0;
    struct curl_route route = {.local_allowed = true, .direct = direct};
    curl_route_set(curl, url, &route);
    SETOPT(curl, CURLOPT_WRITEDATA, out_body);
    SETOPT(curl, CURLOPT_ERRORBUFFER, detail);
    const CURLcode code = curl_easy_perform(curl);
    SETOPT(curl, CURLOPT_ERRORBUFFER, NULL);
    CHECK(curl_easy_getinfo(curl, CURLINFO_HTTP_CONNECTCODE, &connect_status) == CURLE_OK);
    if (code != CURLE_OK) {
        /* libcurl appends the path of the in-memory CA file, which is useless to an administrator. */
        char *files = strstr(detail, ". CAfile:");
        *(files != NULL ? files : detail + strlen(detail)) = '\0';
        (void)errmsg_set(em, 0, "%s",
                         route.refused[0] != '\0' ? "its address is link-local or reserved"
                         : out_body->err != 0     ? "the response is too large"
                                                  : curl_trust_explain(code, detail, &ERRMSG_INIT));
        https_proxy_add_note(&route.proxy, connect_status, em);
    }
    free(route.proxy.url);
    return code;
}

static void copy_header(CURL *curl, const char *name, char *ret, size_t size)
{
    struct curl_header *header = NULL;
    const bool fits = curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK &&
                      strlen(header->value) < size;
    text_copy(ret, size, blob_str(fits ? header->value : ""));
}

static int exchange_online(void *curl, const char *url, const char *body, struct acme_response *ret,
                           struct errmsg *em)
{
    char delay[64], date[64];
    struct curl_slist *headers = curl_slist_append(curl_slist_append(NULL, "Expect:"),
                                                   "Content-Type: application/jose+json");
    SETOPT(curl, CURLOPT_HTTPHEADER, body != NULL ? headers : NULL);
    SETOPT(curl, CURLOPT_POSTFIELDS, body);
    SETOPT(curl, CURLOPT_HTTPGET, (long)(body == NULL));
    const CURLcode code = transfer(curl, url, false, &ret->body, em);
    SETOPT(curl, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(headers);
    if (code != CURLE_OK) {
        return errmsg_wrap(em, -ERR_UNREACHABLE,
                           code == CURLE_PEER_FAILED_VERIFICATION
                               ? "cannot verify the CA at %.100s (check --acme-ca and the clock)"
                               : "cannot reach the CA at %.100s",
                           url);
    }
    CHECK(curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &ret->status) == CURLE_OK);
    copy_header(curl, "Replay-Nonce", ret->nonce, sizeof ret->nonce);
    copy_header(curl, "Location", ret->location, sizeof ret->location);
    copy_header(curl, "Retry-After", delay, sizeof delay);
    copy_header(curl, "Date", date, sizeof date);
    ret->retry_after_ms = retry_after_parse_up_to(delay, date, clock_wall_ms(),
                                                  ACME_RETRY_AFTER_MAX_MS);
    return 0;
}

int acme_probe(const char *name, const char *ip, const char *token, const char *answer,
               struct errmsg *em)
{
    AUTO_BUF(body, ACME_MESSAGE_MAX);
    long status = 0;
    curl_off_t connected_us = 0;
    char *url = xasprintf("http://%s/.well-known/acme-challenge/%s", name, token);
    char *rule = xasprintf(ip != NULL && strchr(ip, ':') != NULL ? "::[%s]:" : "::%s:",
                           ip != NULL ? ip : "");
    struct curl_slist *connect_to = curl_slist_append(NULL, rule);
    CURL *curl = open_handle("http,https", ACME_PROBE_TIMEOUT_MS);
    /* A CA follows redirects, and accepts any certificate there. */
    SETOPT(curl, CURLOPT_FOLLOWLOCATION, 1L);
    SETOPT(curl, CURLOPT_MAXREDIRS, 3L);
    SETOPT(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    SETOPT(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    SETOPT(curl, CURLOPT_CONNECT_TO, connect_to);
    const CURLcode code = transfer(curl, url, true, &body, em);
    CHECK(curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK &&
          curl_easy_getinfo(curl, CURLINFO_CONNECT_TIME_T, &connected_us) == CURLE_OK);
    curl_easy_cleanup(curl);
    curl_slist_free_all(connect_to);
    free(rule);
    free(url);
    if (code != CURLE_OK) {
        return connected_us == 0 ? -ERR_UNREACHABLE : -ERR_MALFORMED;
    }
    return status == 200 && blob_equal(buf_blob(&body), blob_str(answer))
               ? 0
               : errmsg_set(em, -ERR_MALFORMED, "HTTP status %ld", status);
}

static bool is_answered_online(void *curl, const char *name, const char *token, const char *answer)
{
    (void)curl;
    return acme_probe(name, NULL, token, answer, &ERRMSG_INIT) == 0;
}

void acme_run_online(const struct acme_job *job, const struct acme_binding *binding,
                     struct buf *out)
{
    char ca[ACME_CA_MAX + 1];
    struct temp_file ca_file = {.path = NULL};
    CURL *curl = open_handle("https", ACME_REQUEST_TIMEOUT_MS);
    text_copy(ca, sizeof ca, job->ca);
    CHECK(curl_trust_line(curl, ca, &ca_file, NULL) == 0);
    acme_run(job, binding,
             &(struct acme_transport){.exchange = exchange_online,
                                      .is_answered = is_answered_online,
                                      .pause = clock_pause_ms,
                                      .now_ms = clock_mono_ms,
                                      .data = curl},
             out);
    curl_easy_cleanup(curl);
    temp_file_remove(&ca_file);
}
