#include "admin/cli/policy/policy_mistakes.h"

#include "base/text.h"
#include "wire/messages/ssh_login.h"

#include <strings.h>

static int refuse_grant_list(const struct yaml_file *f, const char *prefix,
                             const struct yaml_entry *e)
{
    return yaml_wrong(
        f, e->line, "%s%.64s takes a single value, not a list: write one value%s", prefix, e->key,
        e->value->count > 1 ? ", or one grant for each" : " without brackets or a dash");
}

int policy_check_grant_shape(const struct yaml_file *f, const struct yaml_entry *e,
                             enum policy_type type)
{
    const struct yaml_value *v = e->value;
    if (v->kind == YAML_LIST && !policy_type_is_set(type)) {
        return refuse_grant_list(f, "", e);
    }
    for (size_t i = 0; type == POLICY_LABEL_SET && v->kind == YAML_MAP && i < v->count; i++) {
        if (v->entries[i].value->kind == YAML_LIST) {
            return refuse_grant_list(f, "the label ", &v->entries[i]);
        }
    }
    return 0;
}

/* --- names --- */

/* `rap export` writes a name that looks like a keyword in this form. */
static bool is_quoted_item(const struct yaml_value *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct yaml_value *item = list->entries[i].value;
        if (!item->plain && strcmp(item->text, name) == 0) {
            return true;
        }
    }
    return false;
}

static int check_keyword(const struct yaml_file *f, const struct yaml_entry *e, const char *name)
{
    if (strcmp(name, "none") == 0) {
        return yaml_wrong(
            f, e->line,
            "%s lists none together with other names: remove none, or remove the other names",
            e->key);
    }
    if (yaml_looks_like_keyword(name) && !is_quoted_item(e->value, name)) {
        return yaml_wrong(f, e->line,
                          "%s would take %s as a name: list the names, or write `%s: none` in "
                          "lower case; if the name is right, write [\"%s\"]",
                          e->key, name, e->key, name);
    }
    return 0;
}

/* Returns NULL for a valid name of a Unix account, a database role or a Kubernetes group. */
static const char *find_account_fault(struct blob name)
{
    if (role_name_is_valid(name)) {
        return NULL;
    }
    if (text_contains(name, "*") || text_contains(name, "?")) {
        return "it cannot have a wildcard";
    }
    if (text_contains(name, "\xc2\xa0")) {
        return "it contains a non-breaking space";
    }
    if (text_contains(name, " ")) {
        return "it contains a space";
    }
    return "it must have 1 to 64 ASCII letters, digits and . _ - @ +, and a group or role can also "
           "have : $ /";
}

static int check_granted_account(struct policy_source *s, const struct yaml_file *f,
                                 const struct yaml_entry *e, const char *name)
{
    const char *fault = find_account_fault(blob_str(name));
    if (fault != NULL) {
        return yaml_wrong(f, e->line, "\"%s\" in %s is not a valid name: %s", name, e->key, fault);
    }
    if (name[0] == '$') {
        policy_source_warn(
            s, "%s:%zu: %s in %s is not expanded%s", f->name, e->line, name, e->key,
            strcmp(e->key, "login") == 0
                ? ", and opens no SSH account; a grant without login opens each user's own account"
                : "");
    }
    return 0;
}

int policy_check_names(struct policy_source *s, const struct yaml_file *f,
                       const struct yaml_entry *e, const struct policy_object *o)
{
    const struct policy_key *key = &policy_schema_of(o->kind)
                                        ->keys[policy_key_find(o->kind, e->key)];
    const bool has_accounts = o->kind == POLICY_GRANT && key->type == POLICY_TEXT_SET;
    const bool has_none = policy_type_is_set(key->type) && key->implied != NULL;
    const char *rest = policy_value(o, e->key);
    if ((!has_accounts && !has_none) || strcmp(rest, "none") == 0) {
        return 0;
    }
    for (struct blob item; policy_set_next(&rest, &item);) {
        char name[2 * SSH_LOGIN_MAX_BYTES];
        int rc;
        text_copy(name, sizeof name, item);
        if ((rc = check_keyword(f, e, name)) != 0 ||
            (has_accounts && (rc = check_granted_account(s, f, e, name)) != 0)) {
            return rc;
        }
    }
    return 0;
}

int policy_check_test_account(const struct yaml_file *f, const struct policy_file_test *test,
                              struct blob account)
{
    char name[2 * SSH_LOGIN_MAX_BYTES];
    text_copy(name, sizeof name, account);
    const char *fault = strcasecmp(name, "none") == 0 ? "it is a keyword"
                                                      : find_account_fault(account);
    if (fault != NULL) {
        return yaml_wrong(f, test->line,
                          "\"%s\" is not a valid account name: %s; to test access with any "
                          "account, write `%s: [%s]`",
                          name, fault, test->expected, test->resource);
    }
    return 0;
}

size_t policy_refused_line(const struct policy_object *o, const char *reason, const char *detail)
{
    char name[32] = "";
    if (strcmp(reason, "grant_schedule_invalid") == 0) {
        text_copy(name, sizeof name, blob_str("hours"));
    } else if (strncmp(detail, "--", 2) == 0) {
        text_copy(name, sizeof name, blob_of(detail + 2, strcspn(detail + 2, " :")));
    }
    const int key = policy_key_find(o->kind, name);
    return key >= 0 && o->key_lines[key] != 0 ? o->key_lines[key] : o->line;
}
