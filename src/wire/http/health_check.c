#include "wire/http/health_check.h"

#define ROLE_PATH(role) HEALTH_READY_PATH "/" role,
static const char *const ready_paths[] = {HEALTH_READY_PATH, HEALTH_ROLES(ROLE_PATH)};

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
    for (size_t i = 0; i < ARRAY_SIZE(ready_paths); i++) {
        if (equals(target, ready_paths[i])) {
            return ready_paths[i];
        }
    }
    if (equals(target, HEALTH_LIVE_PATH) ||
        (options && (equals(target, "/") || equals(target, "*")))) {
        return HEALTH_LIVE_PATH;
    }
    return NULL;
}

const char *health_check_role(const char *path)
{
    const char *slash = strchr(path + 1, '/');
    return slash == NULL ? NULL : slash + 1;
}
