/* `show` for the nouns whose objects the API only lists. */
#include "admin/cli/out.h"

#include <strings.h>

constexpr size_t SHORT_ID_MIN = 8; /* Tables show at least this many characters of an ID. */

static const struct cli_cmd *list_of(const struct cli_cmd *show)
{
    char *verb = xasprintf("%.*slist", (int)(strlen(show->verb) - strlen("show")), show->verb);
    const struct cli_cmd *list = cli_find(show->noun, verb);
    free(verb);
    CHECK(list != nullptr);
    return list;
}

int cli_run_show_entry(struct cli *c)
{
    c->entry = c->operands[0];
    c->operands[0] = nullptr;
    c->cmd = list_of(c->cmd);
    return c->cmd->run(c);
}

/* `keys` are alternatives, as in "name|node_id". */
static bool has_value(struct blob row, const char *keys, const char *wanted, bool is_id)
{
    const size_t wanted_len = strlen(wanted);
    for (; *keys != '\0'; keys += strspn(keys, "|")) {
        char key[64], value[OUT_NAME_MAX];
        const size_t key_len = strcspn(keys, "|");
        (void)snprintf(key, sizeof key, "%.*s", (int)key_len, keys);
        keys += key_len;
        mp_find_str(row, key, value, sizeof value);
        const size_t len = strlen(value);
        const bool may_be_end = is_id && wanted_len >= SHORT_ID_MIN && wanted_len < len;
        if (len > 0 && strcasecmp(may_be_end ? value + len - wanted_len : value, wanted) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_named(struct blob row, const struct out_col *cols, size_t count, const char *wanted)
{
    for (size_t i = 0; i < count; i++) {
        const bool is_id = strcmp(cols[i].title, "ID") == 0;
        const bool names_row = i == 0 || is_id || strcmp(cols[i].title, "NAME") == 0;
        if (names_row && has_value(row, cols[i].key, wanted, is_id)) {
            return true;
        }
    }
    return false;
}

int out_entry(struct cli *c, const struct out_col *cols, size_t cols_count, struct blob rows,
              uint32_t rows_count)
{
    struct mp_reader r;
    struct blob found = {};
    size_t matches = 0;
    mp_reader_init(&r, rows);
    for (uint32_t i = 0; i < rows_count && r.err == 0; i++) {
        const struct blob row = mp_skip(&r);
        if (is_named(row, cols, cols_count, c->entry)) {
            found = row;
            matches++;
        }
    }
    if (matches == 1) {
        out_brief(c, cols, cols_count, found);
        return CLI_OK;
    }
    char next[96];
    (void)snprintf(next, sizeof next, "run `rap %s %s`%s", c->cmd->noun, c->cmd->verb,
                   matches == 0 ? " to see the available names" : ", and specify an ID");
    return matches == 0 ? cli_fail(c, -ERR_NOT_FOUND, next, "no entry is named \"%.64s\"", c->entry)
                        : cli_fail(c, -ERR_AMBIGUOUS, next, "%zu entries are named \"%.64s\"",
                                   matches, c->entry);
}
