#include "admin/cli/policy/policy_inspect.h"

#include "admin/cli/cli_yaml_doc.h"
#include "base/text.h"
#include "base/text_file.h"
#include "wire/policy/schema.h"

#include <stdio.h>
#include <strings.h>

/* A section in the singular or with capitals counts too, so that it is refused later. */
static bool is_policy_entry(const struct yaml_entry *e)
{
    if (e->value->kind == YAML_TEXT) {
        return strcmp(e->key, "policy") == 0;
    }
    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        const char *noun = policy_schema_of((enum policy_kind)kind)->noun;
        if (strncasecmp(e->key, noun, strlen(noun)) == 0 && strlen(e->key) <= strlen(noun) + 1) {
            return true;
        }
    }
    return strcmp(e->key, "tests") == 0;
}

/* Other tools also use keys such as version and resources, but among more keys of their own. */
static bool resembles_policy(const struct yaml_value *root)
{
    size_t own = 0, foreign = 0;
    bool has_version = false;
    for (size_t i = 0; root->kind == YAML_MAP && i < root->count; i++) {
        const struct yaml_entry *e = &root->entries[i];
        if (strcmp(e->key, "version") == 0 && e->value->kind == YAML_TEXT &&
            strcmp(e->value->text, "1") == 0) {
            has_version = true;
        } else if (is_policy_entry(e)) {
            own++;
        } else if (!yaml_is_extension(e->key)) {
            foreign++;
        }
    }
    return yaml_find(root, "grants") != NULL || ((own > 0 || has_version) && own >= foreign);
}

/* For a file that cannot be parsed, such as JSON with comments. */
static bool mentions_policy_key(struct blob text)
{
    for (int kind = 0; kind < POLICY_KIND_COUNT; kind++) {
        char quoted[32];
        (void)snprintf(quoted, sizeof quoted, "\"%s\"",
                       policy_schema_of((enum policy_kind)kind)->section);
        if (text_contains(text, quoted)) {
            return true;
        }
    }
    return text_contains(text, "\"policy\"") || text_contains(text, "\"tests\"");
}

enum file_content policy_inspect_file(const char *path, size_t max_bytes)
{
    struct errmsg em = ERRMSG_INIT;
    struct yaml_file in;
    AUTO_BUF(text, max_bytes);
    if (text_file_read(path, max_bytes, &text, &em) != 0) {
        return CONTENT_UNREADABLE;
    }
    enum file_content content = yaml_file_parse(path, buf_blob(&text), &in, &em) == 0 ||
                                        !mentions_policy_key(buf_blob(&text))
                                    ? CONTENT_OTHER
                                    : CONTENT_UNREADABLE;
    for (size_t i = 0; i < in.documents.count; i++) {
        if (resembles_policy(in.documents.entries[i].value)) {
            content = CONTENT_POLICY;
        }
    }
    yaml_file_fini(&in);
    return content;
}
