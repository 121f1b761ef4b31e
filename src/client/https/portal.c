#include "client/https/portal.h"

#include "base/text.h"

#define HTTP_NETWORK_LOGIN_REQUIRED 511 /* RFC 6585, section 6 */
#define PORTAL_HOST_MAX 128

/* The result is empty unless the URL has a host that is safe to print. */
static void find_url_host(const char *text, char ret[PORTAL_HOST_MAX])
{
    char *host = NULL;
    CURLU *url = curl_url();
    CHECK(url != NULL);
    const bool valid = text != NULL && curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
                       curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
                       strlen(host) < PORTAL_HOST_MAX && text_is_clean(host, strlen(host));
    text_copy(ret, PORTAL_HOST_MAX, blob_str(valid ? host : ""));
    curl_free(host);
    curl_url_cleanup(url);
}

bool portal_describe(const char *address, long status, const char *location, struct errmsg *ret)
{
    char host[PORTAL_HOST_MAX];
    if (status == HTTP_NETWORK_LOGIN_REQUIRED) {
        (void)errmsg_set(ret, 0, "the network requires a login to reach %s (HTTP %ld)", address,
                         status);
        return true;
    }
    if (status < 300 || status >= 400) {
        return false;
    }
    find_url_host(location, host);
    (void)errmsg_set(ret, 0, "a request to %s was redirected%s%s (HTTP %ld)", address,
                     host[0] == '\0' ? "" : " to ", host, status);
    return true;
}

bool portal_describe_transfer(const char *address, CURL *curl, struct errmsg *ret)
{
    long status = 0;
    struct curl_header *location = NULL;
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    const bool found = curl_easy_header(curl, "Location", 0, CURLH_HEADER, -1, &location) ==
                       CURLHE_OK;
    return portal_describe(address, status, found ? location->value : NULL, ret);
}
