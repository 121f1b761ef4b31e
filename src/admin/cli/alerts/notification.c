#include "admin/cli/alerts/notification.h"

#include "base/text.h"
#include "client/https/curl_nat64.h"
#include "client/https/curl_trust.h"
#include "json/json.h"
#include "wire/mp.h"

void notification_clean_text(char *out, size_t size, struct blob text)
{
    const char *s = (const char *)text.data;
    size_t len = 0;
    for (size_t i = 0; i < text.len;) {
        size_t end = i;
        const bool clean = text_next(s, text.len, &end) != UINT32_MAX &&
                           text_is_clean(s + i, end - i);
        const size_t width = clean ? end - i : 1;
        if (len + width >= size) {
            break;
        }
        memcpy(out + len, clean ? s + i : " ", width);
        len += width;
        i += width;
    }
    while (len > 0 && out[len - 1] == ' ') {
        len--;
    }
    out[len] = '\0';
}

static void read_text(struct blob doc, const char *key, char *out, size_t size)
{
    struct mp_reader r;
    mp_reader_init(&r, mp_find(doc, key));
    notification_clean_text(out, size,
                            mp_peek(&r) == MP_STR ? mp_get_str(&r, SIZE_MAX) : blob_str(""));
}

int notification_read(struct blob json, struct notification *ret, struct errmsg *em)
{
    enum { TOLD_RESOLVING = 3 };
    AUTO_BUF(raw, NOTIFICATION_MAX_BYTES);
    const int rc = json_to_doc(json, &raw, em);
    const struct blob doc = rc == 0 ? buf_blob(&raw) : blob_of(NULL, 0);
    *ret = (struct notification){.json = json,
                                 .resolved = mp_find_int(doc, "told") >= TOLD_RESOLVING};
    read_text(doc, "id", ret->id, sizeof ret->id);
    read_text(doc, "cluster_name", ret->cluster, sizeof ret->cluster);
    read_text(doc, "title", ret->title, sizeof ret->title);
    read_text(doc, "detail", ret->detail, sizeof ret->detail);
    read_text(doc, "next", ret->next, sizeof ret->next);
    read_text(doc, "page", ret->page, sizeof ret->page);
    read_text(doc, "link", ret->link, sizeof ret->link);
    /* The id becomes a part of the Message-ID. */
    ret->id[strspn(ret->id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-")] =
        '\0';
    return rc;
}

CURL *notification_curl(const char *url, const char *protocols, char error[CURL_ERROR_SIZE])
{
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    error[0] = '\0';
    curl_trust_host(curl);
    curl_nat64_enable(curl, NAT64_ORDINARY);
    SETOPT(curl, CURLOPT_URL, url);
    SETOPT(curl, CURLOPT_PROTOCOLS_STR, protocols);
    SETOPT(curl, CURLOPT_ERRORBUFFER, error);
    SETOPT(curl, CURLOPT_NOSIGNAL, 1L);
    SETOPT(curl, CURLOPT_TIMEOUT_MS, NOTIFICATION_TIMEOUT_MS);
    return curl;
}

void notification_host(const char *url, char *ret, size_t size)
{
    const char *scheme = strstr(url, "://");
    const char *host = scheme == NULL ? url : scheme + 3;
    const char *end = host + strcspn(host, "/?#");
    const char *login = memrchr(host, '@', (size_t)(end - host));
    host = login == NULL ? host : login + 1;
    (void)snprintf(ret, size, "%.*s", (int)(end - host), host);
}
