/* The commands for grants that do more than their methods. A grant without a name is SUBJECT/RESOURCE, or
 * SUBJECT/ACCOUNT@RESOURCE if the subject has several grants for the resource. */
#include "admin/cli/identity/cli_grant.h"

#include "admin/cli/cli_util.h"
#include "wire/messages/ssh_login.h"

#define MATCHES_SHOWN 6

static bool covers_many(const char *resource)
{
    return resource == NULL || strchr(resource, '*') != NULL;
}

/* Reads a field of an object for a hint. The text is empty if the caller may not read it. */
static void read_hint_field(struct cli *c, const char *prefix, const char *name, const char *key,
                            char ret[NAME_MAX_BYTES + 1])
{
    struct buf path;
    util_path(&path, prefix, name, "");
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    ret[0] = '\0';
    if (name[0] != '\0' &&
        client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms, &doc) == 0) {
        mp_find_str(buf_blob(&doc), key, ret, NAME_MAX_BYTES + 1);
    }
    buf_fini(&path);
}

static void note_keyless_ssh(struct cli *c, const char *resource)
{
    char protocol[NAME_MAX_BYTES + 1], node[NAME_MAX_BYTES + 1], keyless_ssh[NAME_MAX_BYTES + 1];
    read_hint_field(c, "/v1/resources/", resource, "protocol", protocol);
    if (strcmp(protocol, "ssh") != 0) {
        return;
    }
    read_hint_field(c, "/v1/resources/", resource, "node_name", node);
    read_hint_field(c, "/v1/nodes/", node, "keyless_ssh", keyless_ssh);
    if (strcmp(keyless_ssh, "off") == 0 || strcmp(keyless_ssh, "broken") == 0) {
        cli_note(
            c,
            "Keyless SSH is off on %s. To turn it on, run `sudo rap ssh-server on` on that host.",
            node);
    }
}

/* In a cluster that has a team named admins, `--reviewers admins` selects that team. There, and only there, --approval selects
 * the administrators. */
static int check_approval_option(struct cli *c)
{
    const char *value = cli_get(c, "approval");
    if (value == nullptr) {
        return CLI_OK;
    }
    if (strcmp(value, "off") == 0) {
        return cli_usage(c, "did you mean --unset approval?", "unknown option --approval off");
    }
    AUTO_BUF(doc, CLIENT_DOC_MAX);
    const int rc = client_once(c, "GET", "/v1/teams/admins", blob_of(nullptr, 0), nullptr,
                               c->timeout_ms, &doc);
    if (rc == -ERR_NOT_FOUND) {
        return cli_usage(c, "did you mean --reviewers admins?", "unknown option --approval");
    }
    return CLI_OK;
}

int cli_run_grant_create(struct cli *c)
{
    const char *login = cli_get(c, "login"), *resource = cli_get(c, "resource");
    int rc;
    if ((rc = check_approval_option(c)) != CLI_OK || (rc = cli_run_method(c)) != CLI_OK ||
        c->json || c->dry_run) {
        return rc;
    }
    if (login != NULL && strcmp(login, "none") != 0 && !covers_many(resource)) {
        note_keyless_ssh(c, resource);
    }
    return CLI_OK;
}

void cli_grant_accounts(struct blob grant, char *ret, size_t size)
{
    static const char *const keys[] = {"ssh_logins", "db_roles", "kube_groups"};
    ret[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        char names[SSH_LOGINS_MAX_BYTES + 1];
        mp_find_str(grant, keys[i], names, sizeof names);
        if (strcmp(names, "none") != 0) {
            accounts_add(ret, size - 1, names);
        }
    }
    if (ret[0] == '\0') {
        mp_find_str(grant, "ssh_logins", ret, size);
    }
}

struct grant_matches {
    size_t count;
    char id[UUID_TEXT_MAX]; /* of the last match */
    struct buf list;        /* describes the first matches */
};

/* A resource name has no @, but an account can. A grant without --login opens the account that is named like its user. */
static bool is_grant_called(struct blob grant, const char *typed)
{
    char subject[OUT_NAME_MAX], target[RESOURCE_TEXT_MAX + 1024], kind[16];
    char accounts[3 * (SSH_LOGINS_MAX_BYTES + 1)], wanted[SSH_LOGINS_MAX_BYTES + 1] = "";
    const char *slash = strchr(typed, '/');
    if (slash == NULL) {
        return false;
    }
    const char *at = strrchr(slash, '@');
    mp_find_str(grant, "subject_name", subject, sizeof subject);
    mp_find_str(grant, "subject_kind", kind, sizeof kind);
    mp_find_str(grant, "resource_name", target, sizeof target);
    cli_grant_accounts(grant, accounts, sizeof accounts);
    if (!blob_equal(blob_str(subject), blob_of(typed, (size_t)(slash - typed)))) {
        return false;
    }
    if (strcmp(target, slash + 1) == 0) {
        return true;
    }
    if (at == NULL || at == slash + 1 || strcmp(target, at + 1) != 0) {
        return false;
    }
    text_copy(wanted, sizeof wanted, blob_of(slash + 1, (size_t)(at - slash - 1)));
    return accounts_include(accounts[0] == '\0' && strcmp(kind, "user") == 0 ? subject : accounts,
                            wanted);
}

static void add_match(struct grant_matches *m, struct blob grant)
{
    char kind[16], accounts[64];
    mp_find_str(grant, "id", m->id, sizeof m->id);
    mp_find_str(grant, "subject_kind", kind, sizeof kind);
    cli_grant_accounts(grant, accounts, sizeof accounts);
    if (++m->count <= MATCHES_SHOWN) {
        buf_addf(&m->list, "%s%s (%s%s%s)", m->count == 1 ? "" : ", ", m->id, kind,
                 accounts[0] == '\0' ? "" : ", as ", accounts);
    }
}

static void find_matches(struct blob grants, uint32_t count, const char *typed, bool temporary,
                         struct grant_matches *m)
{
    struct mp_reader r;
    mp_reader_init(&r, grants);
    for (; count > 0; count--) {
        char parent[UUID_TEXT_MAX];
        const struct blob grant = mp_skip(&r);
        mp_find_str(grant, "parent_grant_id", parent, sizeof parent);
        if ((parent[0] != '\0') == temporary && is_grant_called(grant, typed)) {
            add_match(m, grant);
        }
    }
}

/* The cluster resolves USER/RESOURCE itself, and leaves *m empty then. Returns an exit code. */
static int resolve_grant(struct cli *c, const char *typed, struct grant_matches *m)
{
    struct buf path;
    uint32_t count = 0;
    int status = CLI_OK;
    AUTO_BUF(all, CLIENT_DOC_MAX);
    util_path(&path, "/v1/grants/", typed, "");
    const int rc = client_once(c, "GET", buf_cstr(&path), blob_of(NULL, 0), NULL, c->timeout_ms,
                               &all);
    buf_clear(&all);
    if (rc == -ERR_NOT_FOUND || rc == -ERR_AMBIGUOUS) {
        status = out_fetch(c, "/v1/grants", &all, &count);
    }
    /* The temporary grant of an access request counts only if there is no other. */
    for (int pass = 0; status == CLI_OK && m->count == 0 && pass < 2; pass++) {
        find_matches(buf_blob(&all), count, typed, pass == 1, m);
    }
    buf_fini(&path);
    return status;
}

int cli_run_grant_named(struct cli *c)
{
    const char *typed = c->operands[0];
    struct grant_matches m = {.count = 0};
    if (check_approval_option(c) != CLI_OK) {
        return CLI_USAGE;
    }
    buf_init(&m.list, CLI_PATH_MAX);
    int status = strchr(typed, '/') == NULL ? CLI_OK : resolve_grant(c, typed, &m);
    if (status == CLI_OK && m.count > 1) {
        status = cli_fail(c, -ERR_AMBIGUOUS,
                          "run the command for each grant that you mean, with its ID or as "
                          "SUBJECT/ACCOUNT@RESOURCE",
                          "%s matches %zu grants: %s%s", typed, m.count, buf_cstr(&m.list),
                          m.count > MATCHES_SHOWN ? " and others" : "");
    } else if (status == CLI_OK) {
        c->operands[0] = m.count == 1 ? m.id : typed;
        status = cli_run_method(c);
        c->operands[0] = typed;
    }
    buf_fini(&m.list);
    return status;
}
