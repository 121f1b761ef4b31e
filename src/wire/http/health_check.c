#include "wire/http/health_check.h"

static bool equals(struct blob b, const char *text)
{
    return blob_equal(b, blob_str(text));
}

const char *health_check_path(struct blob method, struct blob target)
{
    const bool options = equals(method, "OPTIONS");
    if (!options && !equals(method, "GET") && !equals(method, "HEAD")) {
        return NULL;
    }
    if (equals(target, HEALTH_READY_PATH)) {
        return HEALTH_READY_PATH;
    }
    if (equals(target, HEALTH_LIVE_PATH) ||
        (options && (equals(target, "/") || equals(target, "*")))) {
        return HEALTH_LIVE_PATH;
    }
    return NULL;
}
