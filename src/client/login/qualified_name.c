#include "client/login/qualified_name.h"

#include "base/text.h"
#include "wire/service_names.h"

#define SUFFIX "." NAMES_DOMAIN
#define TEXT_MAX (RESOURCE_TEXT_MAX + 1 + NAME_MAX_BYTES + sizeof SUFFIX)

bool context_for_label(const char *label)
{
    struct context context;
    return text_is_name(label, strlen(label)) && context_find(label, &context, NULL) == 0;
}

static void remove_suffix(char *name, const char *suffix)
{
    const size_t len = strlen(name), suffix_len = strlen(suffix);
    if (len > suffix_len && strcmp(name + len - suffix_len, suffix) == 0) {
        name[len - suffix_len] = '\0';
    }
}

bool qualified_name_parse(const char *text, struct qualified_name *ret)
{
    return qualified_name_split(text, context_for_label, ret);
}

bool qualified_name_split(const char *text, bool (*is_context)(const char *label),
                          struct qualified_name *ret)
{
    char name[TEXT_MAX + 1];
    struct qualified_name parsed = {.context = ""};
    if (strlen(text) > TEXT_MAX) {
        return false;
    }
    text_lower_copy(name, blob_str(text));
    remove_suffix(name, ".");
    remove_suffix(name, SUFFIX);
    char *last_dot = strrchr(name, '.');
    if (last_dot != NULL && last_dot != name && is_context(last_dot + 1)) {
        text_copy(parsed.context, sizeof parsed.context, blob_str(last_dot + 1));
        *last_dot = '\0';
    }
    const size_t len = strlen(name), name_len = strcspn(name, ".");
    if (len > RESOURCE_TEXT_MAX) {
        return false;
    }
    if (parsed.context[0] != '\0' && name_len < len && strchr(name, '/') == NULL) {
        const size_t organization_len = len - name_len - 1;
        memcpy(parsed.resource, name + name_len + 1, organization_len);
        parsed.resource[organization_len] = '/';
        memcpy(parsed.resource + organization_len + 1, name, name_len);
    } else {
        memcpy(parsed.resource, name, len);
    }
    *ret = parsed;
    return true;
}
