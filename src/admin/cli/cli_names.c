/* Completion of values: `rap completion values WORDS...` prints what may follow the words that stand before the
 * cursor, one per line. The daemon supplies the cluster's names. If it is absent or slow, the command prints
 * nothing and returns promptly. A last argument --current=WORD gives the word at the cursor. */
#include "admin/cli/access/granted_completion.h"
#include "admin/cli/cli_alias.h"
#include "admin/cli/cli_features.h"
#include "admin/cli/remote.h"
#include "admin/cli/vpn/cli_keep.h"
#include "admin/cli/client.h"

#include "base/clock.h"
#include "base/text.h"
#include "wire/cmd.h"
#include "wire/limits.h"

#include <unistd.h>

#define PATIENCE_MS 1000
#define CURRENT_OPTION "--current="

static const struct {
    const char *kind, *path, *key;
} kinds[] = {
    {"nodes", "/v1/nodes", "name"},
    {"authorities", "/v1/authorities", "name"},
    {"groups", "/v1/groups", "name"},
    {"resources", "/v1/resources", "name"},
    {"requests", "/v1/requests?status=pending", "node_name"},
    {"tokens", "/v1/tokens", "id"},
    {"pools", "/v1/egress-pools", "name"},
    {"intents", "/v1/route-intents", "name"},
    {"organizations", "/v1/organizations", "id"},
    {"splits", "/v1/splits", "name"},
    {"users", "/v1/users", "login"},
    {"factors", "/v1/factors", "id"},
    {"workloads", "/v1/workloads", "name"},
    {"vpns", "/v1/vpn-connections", "name"},
};

/* What an operand of a command is, by the word for it in the command's own text. The first that fits counts. */
static const struct {
    const char *noun, *verb, *word; /* noun, verb NULL: of any command */
    const char *kind;
} operands[] = {
    {"authority", "add", "N", "nodes"},
    {"authority", NULL, "N", "authorities"},
    {NULL, NULL, "N", "nodes"},
    {"route", "explain", "DST", "nodes"},
    {"token", NULL, "ID", "tokens"},
    {"node", NULL, "ID", "requests"},
    {"mfa", NULL, "ID", "factors"},
    {"group", NULL, "G", "groups"},
    {"resource", NULL, "R", "resources"},
    {"ssh", NULL, "USER@", "ssh"},
    {"scp", NULL, "SOURCE...", "ssh"},
    {"scp", NULL, "TARGET", "ssh"},
    {"ls", NULL, "FILTER...", "granted"},
    {"ping", NULL, "NAME", "granted"},
    {"connect", NULL, "R", "granted"},
    {"kubeconfig", NULL, "R", "kubernetes"},
    {"desktop", NULL, "R", "desktops"},
    {"access", "request", "R", "granted"},
    {"access", "confirm", "ACCOUNT@", "granted"},
    {"access", "explain", "U", "explained"},
    {"access", "explain", "ACCOUNT@", "resources"},
    {"disconnect", NULL, "R", "kept"},
    {"user", NULL, "U", "users"},
    {"workload", NULL, "W", "workloads"},
    {"subnet", NULL, "V", "vpns"},
    {"pool", NULL, "P", "pools"},
    {"intent", NULL, "I", "intents"},
    {"organization", NULL, "O", "organizations"},
    {"split", NULL, "NAME", "splits"},
    {NULL, NULL, "ROLE", "roles"},
    {NULL, NULL, "CAPABILITY", "capabilities"},
};

static const struct {
    const char *option, *kind;
} options[] = {
    {"user", "users"},          {"resource", "resources"},
    {"grant", "resources"},     {"node", "nodes"},
    {"via", "nodes"},           {"seed", "nodes"},
    {"group", "groups"},        {"parent", "groups"},
    {"role", "roles"},          {"pool", "pools"},
    {"org", "organizations"},   {"nodes", "nodes"},
    {"require-role", "roles"},  {"auto-verify", "capabilities"},
    {"optional-role", "roles"}, {"manual-verify", "capabilities"},
};

/* Shells expand what they are given: nothing but plain words gets there. */
static void print_word(struct cli *c, const char *word)
{
    const bool placeholder = strpbrk(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != NULL;
    if (!placeholder && text_is_login(word, strlen(word))) {
        fprintf(c->out, "%s\n", word);
    }
}

static void print_list(struct cli *c, const char *const *list)
{
    for (; *list != NULL; list++) {
        fprintf(c->out, "%s\n", *list);
    }
}

static void print_page(struct cli *c, struct blob items, const char *key)
{
    struct mp_reader r;
    char word[ORGANIZATION_MAX_BYTES + 1];
    mp_reader_init(&r, items);
    uint32_t n = mp_get_array(&r, UINT32_MAX);
    for (uint32_t i = 0; i < n && r.err == 0; i++) {
        mp_find_str(mp_skip(&r), key, word, sizeof word);
        print_word(c, word);
    }
}

static void print_from_cluster(struct cli *c, const char *path_text, const char *key)
{
    struct buf path, doc;
    char cursor[256] = "";
    int64_t end = (int64_t)clock_mono_ms() + PATIENCE_MS;
    int rc;
    buf_init(&path, 8192);
    buf_init(&doc, CLIENT_DOC_MAX);
    do {
        int64_t left = end - (int64_t)clock_mono_ms();
        buf_clear(&path);
        buf_add_str(&path, path_text);
        client_query(&path, "stale", "true");
        client_query(&path, "cursor", cursor[0] == '\0' ? NULL : cursor);
        rc = left <= 0 ? -ERR_TIMEOUT
                       : client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL,
                                     (uint32_t)left, &doc);
        cursor[0] = '\0';
        if (rc == 0) {
            print_page(c, mp_find(buf_blob(&doc), "items"), key);
            mp_find_str(buf_blob(&doc), "next_cursor", cursor, sizeof cursor);
        }
    } while (cursor[0] != '\0');
    buf_fini(&path);
    buf_fini(&doc);
}

static void print_kind(struct cli *c, const char *kind)
{
    const bool explained = strcmp(kind, "explained") == 0; /* a user, or the caller's resource */
    if (explained) {
        print_from_cluster(c, "/v1/users", "login");
    }
    if (explained || strcmp(kind, "granted") == 0) {
        complete_granted(c, PROTOCOL_OTHER, "", PATIENCE_MS);
        return;
    }
    if (OS_HAS_TUN && strcmp(kind, "kept") == 0) {
        struct kept_names names;
        kept_list(geteuid(), &names);
        for (size_t i = 0; i < names.count; i++) {
            print_word(c, names.of[i]);
        }
    } else if (strcmp(kind, "roles") == 0) {
        for (const struct role_kind *k = role_kinds; k->name != NULL; k++) {
            if (role_desktop_kind(blob_str(k->name)) == NULL) {
                fprintf(c->out, "%s\n", k->name);
            }
        }
    } else if (strcmp(kind, "capabilities") == 0) {
        print_list(c, capability_names);
    }
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (strcmp(kinds[i].kind, kind) == 0) {
            print_from_cluster(c, kinds[i].path, kinds[i].key);
        }
    }
}

/* "on|off|inherit" is all there is; of "T|never" only one can be said. */
static void print_choices(struct cli *c, const char *text, size_t len)
{
    if (memchr(text, '|', len) == NULL) {
        return;
    }
    char *word = xasprintf("%.*s", (int)len, text);
    char *save = NULL;
    for (char *p = strtok_r(word, "|", &save); p != NULL; p = strtok_r(NULL, "|", &save)) {
        print_word(c, p);
    }
    free(word);
}

static void print_option(struct cli *c, const struct cli_opt *o)
{
    print_choices(c, o->value, strlen(o->value));
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (strcmp(options[i].option, o->name) == 0) {
            print_kind(c, options[i].kind);
        }
    }
}

static void print_operand_kind(struct cli *c, const char *kind, const char *current)
{
    static const char *const granted[] = {[PROTOCOL_SSH] = "ssh",
                                          [PROTOCOL_KUBERNETES] = "kubernetes",
                                          [PROTOCOL_DESKTOP] = "desktops"};
    for (size_t i = 0; i < ARRAY_SIZE(granted); i++) {
        if (granted[i] != NULL && strcmp(granted[i], kind) == 0) {
            complete_granted(c, (enum protocol_kind)i, current, PATIENCE_MS);
            return;
        }
    }
    print_kind(c, kind);
}

static void print_operand(struct cli *c, size_t nth, const char *current)
{
    const char *p = c->cmd->operands;
    size_t len;
    for (;; nth--) {
        p += strspn(p, " [");
        len = strcspn(p, " ]");
        if (nth == 0 || len == 0) {
            break;
        }
        p += len + strspn(p + len, "]");
    }
    print_choices(c, p, len);
    if (blob_equal(blob_of(p, len), blob_str("KIND"))) {
        print_list(c, fault_kind_names);
    }
    for (size_t i = 0; i < ARRAY_SIZE(operands); i++) {
        if (blob_equal(blob_of(p, len), blob_str(operands[i].word)) &&
            (operands[i].noun == NULL || strcmp(operands[i].noun, c->cmd->noun) == 0) &&
            (operands[i].verb == NULL ||
             (c->cmd->verb != NULL && strcmp(operands[i].verb, c->cmd->verb) == 0))) {
            print_operand_kind(c, operands[i].kind, current);
            return;
        }
    }
}

/* The scripts know the first two words of each command. This prints the third. */
static void print_subcommands(struct cli *c, const char *noun, const char *verb)
{
    char *group = xasprintf("%s %s", noun, verb);
    for (const struct cli_cmd *cmd = cli_commands(); cmd->noun != NULL; cmd++) {
        if (cli_name_in_group(cmd, group) != NULL) {
            print_word(c, cli_name_in_group(cmd, group));
        }
    }
    free(group);
}

int cli_complete(struct cli *c, int count, char **words)
{
    const struct cli_opt *open = NULL; /* an option that waits for its value */
    const char *data_dir = cli_data_dir_variable();
    size_t given = 0;
    size_t used = 0;
    const char *plain[CLI_NAME_WORDS_MAX + CLI_OPERANDS_MAX] = {NULL};
    const char *current = "";
    if (count > 0 && strncmp(words[count - 1], CURRENT_OPTION, strlen(CURRENT_OPTION)) == 0) {
        current = words[--count] + strlen(CURRENT_OPTION);
    }
    for (int i = 0; i < count; i++) {
        if (open != NULL) {
            data_dir = OS_HAS_SYSTEMD && strcmp(open->name, "data-dir") == 0 ? words[i] : data_dir;
            if (OS_HAS_SYSTEMD && strcmp(open->name, "instance") == 0 &&
                instance_named(words[i], &c->instance, NULL) == 0) {
                data_dir = c->instance.data_dir;
            }
            if (strcmp(open->name, "context") == 0) { /* the last one counts */
                c->given[0] = (struct cli_given){.opt = open, .value = words[i]};
                c->given_count = 1;
            }
            open = NULL;
        } else if (strncmp(words[i], "--", 2) == 0 && strchr(words[i], '=') == NULL) {
            c->cmd = given == 0 ? NULL : cli_alias_parse(plain, &used);
            open = cli_find_opt(c->cmd, words[i] + 2, strlen(words[i] + 2));
            open = open != NULL && open->value != NULL ? open : NULL;
        } else if (words[i][0] != '-' && given < ARRAY_SIZE(plain)) {
            plain[given++] = words[i];
        }
    }
    c->cmd = given == 0 ? NULL : cli_alias_parse(plain, &used);
    if (c->cmd == NULL && open == NULL && given == 2) {
        print_subcommands(c, plain[0], plain[1]);
    }
    c->data_dir = data_dir != NULL && data_dir[0] != '\0' ? data_dir : CLI_DATA_DIR;
    c->own_dir = data_dir == NULL || data_dir[0] == '\0';
    c->hurry = true;
    if (remote_open(c) != CLI_OK) {
        return CLI_OK;
    }
    if (open != NULL) {
        print_option(c, open);
    } else if (c->cmd != NULL) {
        print_operand(c, given - used, current);
    }
    remote_close(c);
    return CLI_OK;
}
