#include "wire/http/health_check.h"

static bool equals(struct blob b, const char *text)
{
    return blob_equal(b, blob_str(text));
}

/* Some monitors append a query to defeat caches. */
static bool has_path(struct blob target, const char *path)
{
    const size_t len = strlen(path);
    if (target.len > len && target.data[len] == '?') {
        target.len = len;
    }
    return equals(target, path);
}

const char *health_check_path(struct blob method, struct blob target)
{
    const bool options = equals(method, "OPTIONS");
    if (!options && !equals(method, "GET") && !equals(method, "HEAD")) {
        return NULL;
    }
    if (has_path(target, HEALTH_READY_PATH)) {
        return HEALTH_READY_PATH;
    }
    if (has_path(target, HEALTH_LIVE_PATH) ||
        (options && (equals(target, "/") || equals(target, "*")))) {
        return HEALTH_LIVE_PATH;
    }
    return NULL;
}
