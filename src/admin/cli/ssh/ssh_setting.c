#include "admin/cli/ssh/ssh_setting.h"

#include "base/text.h"

/* Removes from `rest` the bytes at its start that are all in the set, or all outside it. */
static struct blob take_span(struct blob *rest, const char *set, bool in_set)
{
    size_t len = 0;
    while (len < rest->len &&
           (rest->data[len] != 0 && strchr(set, rest->data[len]) != NULL) == in_set) {
        len++;
    }
    const struct blob span = blob_of(rest->data, len);
    if (len > 0) {
        *rest = blob_of(rest->data + len, rest->len - len);
    }
    return span;
}

bool ssh_setting_next(struct blob *rest, struct ssh_setting *ret)
{
    for (;;) {
        (void)take_span(rest, " \t\r\n", true);
        if (rest->len == 0) {
            return false;
        }
        struct blob line = take_span(rest, "\n", false);
        if (line.data[0] != '#') {
            line.len -= line.data[line.len - 1] == '\r';
            ret->keyword = take_span(&line, " \t=", false);
            (void)take_span(&line, " \t=", true);
            ret->value = line;
            return true;
        }
    }
}

bool ssh_setting_is(const struct ssh_setting *setting, const char *keyword)
{
    bool same = setting->keyword.len == strlen(keyword);
    for (size_t i = 0; same && i < setting->keyword.len; i++) {
        same = text_lower((char)setting->keyword.data[i]) == text_lower(keyword[i]);
    }
    return same;
}

bool ssh_setting_find(struct blob text, const char *keyword, struct blob *ret)
{
    for (struct ssh_setting setting; ssh_setting_next(&text, &setting);) {
        if (ssh_setting_is(&setting, keyword)) {
            *ret = setting.value;
            return true;
        }
    }
    return false;
}

static struct blob take_word(struct blob *rest)
{
    (void)take_span(rest, " \t,\"", true);
    return take_span(rest, " \t,\"", false);
}

static bool matches_patterns(struct blob patterns, struct blob host)
{
    bool matches = false;
    for (struct blob one; (one = take_word(&patterns)).len > 0 && one.data[0] != '#';) {
        if (one.data[0] == '!' && text_matches_pattern(blob_of(one.data + 1, one.len - 1), host)) {
            return false;
        }
        matches = matches || text_matches_pattern(one, host);
    }
    return matches;
}

static bool matches_any_host(struct blob patterns, struct blob hosts)
{
    for (struct blob one; (one = take_word(&hosts)).len > 0;) {
        if (matches_patterns(patterns, one)) {
            return true;
        }
    }
    return false;
}

static enum ssh_scope scope_of_match(struct blob criteria, struct blob host, struct blob host_names)
{
    const struct ssh_setting first = {.keyword = take_word(&criteria)};
    if (ssh_setting_is(&first, "all")) {
        return SSH_APPLIES_ALWAYS;
    }
    const bool is_original = ssh_setting_is(&first, "originalhost");
    if (!is_original && !ssh_setting_is(&first, "host")) {
        return SSH_APPLIES_MAYBE;
    }
    (void)take_span(&criteria, " \t", true);
    if (!matches_any_host(take_span(&criteria, " \t", false), is_original ? host : host_names)) {
        return SSH_APPLIES_NEVER;
    }
    return is_original && take_word(&criteria).len == 0 ? SSH_APPLIES_ALWAYS : SSH_APPLIES_MAYBE;
}

enum ssh_scope ssh_setting_find_for_host(struct blob text, struct blob host, struct blob host_names,
                                         const char *keyword, struct blob *ret)
{
    enum ssh_scope scope = SSH_APPLIES_ALWAYS;
    for (struct ssh_setting setting; ssh_setting_next(&text, &setting);) {
        if (ssh_setting_is(&setting, "Host")) {
            scope = matches_patterns(setting.value, host) ? SSH_APPLIES_ALWAYS : SSH_APPLIES_NEVER;
        } else if (ssh_setting_is(&setting, "Match")) {
            scope = scope_of_match(setting.value, host, host_names);
        } else if (scope != SSH_APPLIES_NEVER && ssh_setting_is(&setting, keyword)) {
            *ret = take_word(&setting.value);
            return scope;
        }
    }
    return SSH_APPLIES_NEVER;
}
