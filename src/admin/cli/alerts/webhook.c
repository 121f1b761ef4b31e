/* Delivers an alert as a signed POST request. */
#include "admin/cli/alerts/notification.h"

#include "base/clock.h"
#include "base/text.h"
#include "client/https/curl_trust.h"
#include "client/https/retry_after.h"
#include "client/https/webhook.h"
#include "pki/pki.h"

#include <ctype.h>
#include <strings.h>

#define QUOTED_RESPONSE_BYTES 160

static bool is_http_url(const char *url)
{
    CURLU *parsed = curl_url();
    CHECK(parsed != NULL);
    const bool valid = (strstr(url, "://") == NULL || strncasecmp(url, "https://", 8) == 0 ||
                        strncasecmp(url, "http://", 7) == 0) &&
                       curl_url_set(parsed, CURLUPART_URL, url, CURLU_GUESS_SCHEME) == CURLUE_OK;
    curl_url_cleanup(parsed);
    return valid;
}

static bool parse_format(const char *name, enum webhook_format *ret)
{
    for (enum webhook_format f = WEBHOOK_JSON; webhook_format_names[f] != NULL; f++) {
        if (strcasecmp(name, webhook_format_names[f]) == 0) {
            *ret = f;
            return true;
        }
    }
    return false;
}

int webhook_check(const struct webhook_route *route, struct errmsg *em)
{
    enum webhook_format format;
    if (route->url != NULL && !is_http_url(route->url)) {
        return errmsg_set(em, -ERR_INVALID, "the webhook must be an https:// or http:// URL");
    }
    if (route->format != NULL && !parse_format(route->format, &format)) {
        return errmsg_set(em, -ERR_INVALID,
                          "the webhook format must be slack, teams, mattermost, discord or json");
    }
    return 0;
}

static struct webhook_service select_service(const struct webhook_route *route)
{
    struct webhook_service service = webhook_service_of(route->url);
    if (route->format != NULL && (!route->prefers_url || service.format == WEBHOOK_JSON)) {
        CHECK(parse_format(route->format, &service.format));
        service.is_guess = route->prefers_url;
    }
    return service;
}

/* Without wait=true, Discord responds with success before it has stored the message. The caller frees the result. */
static char *request_url(const char *url, const struct webhook_service *service)
{
    const bool must_ask = service->format == WEBHOOK_DISCORD && !service->is_slack_variant &&
                          strstr(url, "?wait=") == NULL && strstr(url, "&wait=") == NULL;
    const size_t len = strcspn(url, "#");
    const char *separator = memchr(url, '?', len) == NULL ? "?" : "&";
    return must_ask ? xasprintf("%.*s%swait=true", (int)len, url, separator) : xstrdup(url);
}

/* The signature proves the sender, and its time stops replays. */
static struct curl_slist *add_signature(struct curl_slist *headers, struct blob key,
                                        struct blob json)
{
    uint8_t mac[PKI_HASH_BYTES];
    char hex[2 * PKI_HASH_BYTES + 1];
    char line[128];
    const long long now_s = clock_wall_ms() / 1000;
    AUTO_BUF(signed_text, json.len + 32);
    buf_addf(&signed_text, "%lld.", now_s);
    buf_add(&signed_text, json.data, json.len);
    pki_hmac_sha256(key, buf_blob(&signed_text), mac);
    hex_encode(mac, sizeof mac, hex);
    (void)snprintf(line, sizeof line, "Rap-Signature: t=%lld,sha256=%s", now_s, hex);
    return curl_slist_append(headers, line);
}

/* An error page may quote the path or the query of the URL, which is the secret of a chat webhook. The response can end in the
 * middle of such a quotation, so a short common piece is enough to withhold it. */
static bool quotes_secret(const char *url, const char *text)
{
    enum { PIECE_BYTES = 6 };
    const char *scheme = strstr(url, "://");
    const char *host = scheme == NULL ? url : scheme + 3;
    const char *path = host + strcspn(host, "/?");
    for (const char *piece = path; strlen(piece) >= PIECE_BYTES; piece++) {
        if (memmem(text, strlen(text), piece, PIECE_BYTES) != NULL) {
            return true;
        }
    }
    return false;
}

/* A chat service never responds with a page, but a login proxy or a wrong path does. A connector of Teams responds with "1", or else
 * with the text of an error. */
static bool is_posted(const struct webhook_service *service, const struct webhook_response *r)
{
    const char *text = r->text + strspn(r->text, " \r\n");
    if (webhook_response_is_failure(r) || (service->format != WEBHOOK_JSON && text[0] == '<')) {
        return false;
    }
    return service->format != WEBHOOK_TEAMS || service->is_guess ||
           !isalpha((unsigned char)text[0]) || strcasecmp(text, "ok") == 0;
}

static int describe_status(const char *url, long status, const struct webhook_response *r,
                           struct errmsg *em)
{
    char host[300];
    char text[QUOTED_RESPONSE_BYTES + 1];
    notification_host(url, host, sizeof host);
    notification_clean_text(text, sizeof text, blob_of(r->text, r->len));
    if (status / 100 == 3) {
        return errmsg_set(em, -ERR_DENIED,
                          "%s responded with status %ld, but a webhook does not follow redirects",
                          host, status);
    }
    const bool shown = text[0] != '\0' && text[strspn(text, " ")] != '<' &&
                       !quotes_secret(url, text);
    return errmsg_set(em, -ERR_DENIED, "%s responded with status %ld%s%s%s", host, status,
                      status < 300 ? ", but did not post the message" : "", shown ? ": " : "",
                      shown ? text : "");
}

static int post_alert(const char *url, const struct webhook_service *service,
                      struct curl_slist *headers, struct blob body, uint32_t *ret_retry_after_ms,
                      struct errmsg *em)
{
    char error[CURL_ERROR_SIZE];
    char host[300];
    struct webhook_response response = {.len = 0};
    long status = 0;
    char *target = request_url(url, service);
    CURL *curl = notification_curl(target, "http,https", error);
    free(target);
    SETOPT(curl, CURLOPT_USERAGENT, "rap");
    SETOPT(curl, CURLOPT_HTTPHEADER, headers);
    SETOPT(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.len);
    SETOPT(curl, CURLOPT_POSTFIELDS, body.data);
    SETOPT(curl, CURLOPT_WRITEFUNCTION, webhook_response_add);
    SETOPT(curl, CURLOPT_WRITEDATA, &response);
    const CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    *ret_retry_after_ms = retry_after_ms(curl);
    curl_easy_cleanup(curl);
    if (code != CURLE_OK) {
        notification_host(url, host, sizeof host);
        return errmsg_set(em, -ERR_UNREACHABLE, "%s: %s", host,
                          curl_trust_explain(code, error, &ERRMSG_INIT));
    }
    return status / 100 == 2 && is_posted(service, &response)
               ? 0
               : describe_status(url, status, &response, em);
}

int webhook_send(const struct webhook_route *route, const struct notification *n,
                 struct webhook_result *ret, struct errmsg *em)
{
    char id[128];
    int rc = webhook_check(route, em);
    if (rc != 0) {
        return rc;
    }
    const struct webhook_service service = select_service(route);
    *ret = (struct webhook_result){.format = service.format};
    AUTO_BUF(body, 4 * NOTIFICATION_MAX_BYTES);
    rc = chat_message_write(&service, n, &body);
    if (rc != 0) {
        return errmsg_set(em, rc, "the alert is too large for a webhook");
    }
    (void)snprintf(id, sizeof id, "Rap-Alert: %s.%s", n->id, n->resolved ? "over" : "begun");
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    headers = curl_slist_append(headers, id);
    headers = route->key.len == 0 ? headers : add_signature(headers, route->key, buf_blob(&body));
    CHECK(headers != NULL);
    rc = post_alert(route->url, &service, headers, buf_blob(&body), &ret->retry_after_ms, em);
    retry_after_add_note(ret->retry_after_ms, em);
    curl_slist_free_all(headers);
    return rc;
}
