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

static bool has_empty_line(struct blob in)
{
    for (size_t i = 1; i < in.len; i++) {
        const size_t previous = i >= 2 && in.data[i - 1] == '\r' ? i - 2 : i - 1;
        if (in.data[i] == '\n' && in.data[previous] == '\n') {
            return true;
        }
    }
    return false;
}

/* The word is empty if no space follows it. */
static struct blob take_request_word(struct blob *line)
{
    const uint8_t *space = memchr(line->data, ' ', line->len);
    if (space == NULL) {
        return blob_str("");
    }
    const struct blob word = blob_of(line->data, (size_t)(space - line->data));
    *line = blob_of(space + 1, line->len - word.len - 1);
    return word;
}

bool health_request_read(struct blob in, struct health_request *ret)
{
    if (!has_empty_line(in)) {
        return false;
    }
    const struct blob method = take_request_word(&in);
    const struct blob target = take_request_word(&in);
    *ret = (struct health_request){.path = health_check_path(method, target),
                                   .omits_body = equals(method, "HEAD")};
    return true;
}
