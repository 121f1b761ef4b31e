#include "client/https/webhook.h"

#include "base/net/place.h"
#include "client/https/curl_nat64.h"
#include "client/https/curl_trust.h"
#include "client/https/https_proxy.h"
#include "client/https/retry_after.h"
#include "json/json.h"
#include "wire/mp.h"

#include <curl/curl.h>

#define STATUS_TOO_LARGE 413
#define TIMEOUT_MS 30000L
#define CONNECT_TIMEOUT_MS 10000L
#define SETOPT(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)

struct address_check {
    struct errmsg refusal;
    bool local_allowed;
};

/* The check is on the address that is dialled, so a second DNS answer cannot avoid it. */
static curl_socket_t open_socket(void *data, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct address_check *check = data;
    struct addr a = {.len = (socklen_t)to->addrlen};
    (void)purpose;
    memcpy(&a.ss, &to->addr, to->addrlen < sizeof a.ss ? to->addrlen : sizeof a.ss);
    return place_check_receiver(&a, check->local_allowed, &check->refusal) != 0
               ? CURL_SOCKET_BAD
               : (curl_socket_t)curl_nat64_socket(to, NAT64_ORDINARY);
}

size_t webhook_response_add(char *bytes, size_t size, size_t count, void *response)
{
    struct webhook_response *r = response;
    const size_t room = sizeof r->text - 1 - r->len;
    const size_t len = size * count < room ? size * count : room;
    memcpy(r->text + r->len, bytes, len);
    r->len += len;
    return size * count;
}

bool webhook_response_is_failure(const struct webhook_response *response)
{
    static const char *const teams_errors[] = {"Webhook message delivery failed",
                                               "Microsoft Teams endpoint returned HTTP error"};
    struct buf doc;
    struct mp_reader ok;
    buf_init(&doc, 2 * sizeof response->text);
    /* A body that is not JSON leaves the document empty. */
    (void)json_to_doc_lenient(blob_of(response->text, response->len), &doc, &ERRMSG_INIT);
    mp_reader_init(&ok, mp_find(buf_blob(&doc), "ok"));
    bool failed = mp_peek(&ok) == MP_BOOL && !mp_get_bool(&ok);
    buf_fini(&doc);
    /* Only the start counts, because a receiver may echo an alert that quotes such an error. */
    for (size_t i = 0; i < ARRAY_SIZE(teams_errors); i++) {
        failed = failed || strncmp(response->text, teams_errors[i], strlen(teams_errors[i])) == 0;
    }
    return failed;
}

/* A proxy resolves names itself, so only a numeric address can be checked then. */
static int choose_route(CURL *curl, const struct webhook *hook, struct address_check *check,
                        struct errmsg *em)
{
    struct addr numeric;
    char *server = xasprintf(strchr(hook->host, ':') != NULL ? "[%s]:%u" : "%s:%u", hook->host,
                             hook->port);
    char *proxy = https_proxy_to(server);
    const bool is_numeric = addr_parse(server, &numeric, NULL) == 0;
    free(server);
    SETOPT(curl, CURLOPT_PROXY, proxy);
    SETOPT(curl, CURLOPT_NOPROXY, "");
    if (proxy[0] == '\0') {
        SETOPT(curl, CURLOPT_OPENSOCKETFUNCTION, open_socket);
        SETOPT(curl, CURLOPT_OPENSOCKETDATA, check);
    } else {
        curl_nat64_enable(curl, NAT64_ORDINARY);
    }
    free(proxy);
    return is_numeric ? place_check_receiver(&numeric, hook->local_allowed, em) : 0;
}

static int perform(CURL *curl, size_t body_len, const struct address_check *check,
                   struct errmsg *em)
{
    long status = 0;
    curl_off_t sent = 0;
    struct webhook_response response = {.len = 0};
    SETOPT(curl, CURLOPT_WRITEFUNCTION, webhook_response_add);
    SETOPT(curl, CURLOPT_WRITEDATA, &response);
    const CURLcode code = curl_easy_perform(curl);
    CHECK(curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK &&
          curl_easy_getinfo(curl, CURLINFO_SIZE_UPLOAD_T, &sent) == CURLE_OK);
    /* The status decides, also if the response's body is cut off. */
    if (code != CURLE_OK && status < 200) {
        return errmsg_set(em, -ERR_UNREACHABLE, "%s",
                          curl_trust_explain(code, check->refusal.text, &ERRMSG_INIT));
    }
    if (status / 100 == 2 && sent < (curl_off_t)body_len) {
        return errmsg_set(em, -ERR_CLOSED,
                          "the receiver responded before it had the whole request");
    }
    if (status / 100 == 2 && webhook_response_is_failure(&response)) {
        return errmsg_set(em, -ERR_DENIED,
                          "the receiver responded with status %ld, but reported an error", status);
    }
    return status / 100 == 2
               ? 0
               : errmsg_set(em, status == STATUS_TOO_LARGE ? -ERR_TOO_LARGE : -ERR_DENIED,
                            "the receiver responded with status %ld", status);
}

int webhook_post(const struct webhook *hook, struct blob body, uint32_t *ret_retry_after_ms,
                 struct errmsg *em)
{
    struct address_check check = {.refusal = ERRMSG_INIT, .local_allowed = hook->local_allowed};
    char *type = xasprintf("Content-Type: %s", hook->content_type);
    struct curl_slist *headers = curl_slist_append(curl_slist_append(NULL, "Expect:"), type);
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL && headers != NULL);
    for (size_t i = 0; i < ARRAY_SIZE(hook->headers); i++) {
        CHECK(hook->headers[i][0] == '\0' || curl_slist_append(headers, hook->headers[i]) != NULL);
    }
    curl_trust_host(curl);
    struct temp_file ca = {.path = NULL};
    int rc = hook->ca_pem.len == 0 ? 0 : curl_trust_only(curl, hook->ca_pem, &ca, em);
    SETOPT(curl, CURLOPT_URL, hook->url);
    SETOPT(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    SETOPT(curl, CURLOPT_NOSIGNAL, 1L);
    SETOPT(curl, CURLOPT_TIMEOUT_MS, TIMEOUT_MS);
    SETOPT(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
    SETOPT(curl, CURLOPT_USERAGENT, "rap");
    SETOPT(curl, CURLOPT_HTTPHEADER, headers);
    SETOPT(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.len);
    SETOPT(curl, CURLOPT_POSTFIELDS, body.data);
    rc = rc != 0 ? rc : choose_route(curl, hook, &check, em);
    rc = rc != 0 ? rc : perform(curl, body.len, &check, em);
    *ret_retry_after_ms = retry_after_ms(curl);
    retry_after_add_note(*ret_retry_after_ms, em);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    free(type);
    temp_file_remove(&ca);
    return rc;
}
