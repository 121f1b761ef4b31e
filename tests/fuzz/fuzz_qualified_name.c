#include "fuzz/fuzz.h"

#include "client/login/qualified_name.h"

static bool is_context(const char *label)
{
    return strcmp(label, "prod") == 0;
}

/* A name gets no other context than one that it contains, and its resource is never longer than the name. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct qualified_name name;
    char *text = xasprintf("%.*s", (int)size, size == 0 ? "" : (const char *)data);
    if (qualified_name_split(text, is_context, &name)) {
        CHECK(strnlen(name.resource, sizeof name.resource) <= RESOURCE_TEXT_MAX);
        CHECK(strlen(name.resource) + strlen(name.context) <= strlen(text));
        CHECK(name.context[0] == '\0' ||
              (is_context(name.context) && strcasestr(text, ".prod") != NULL));
    }
    free(text);
    return 0;
}
