#include "wire/workload_options.h"

#include "base/text.h"

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
#define DIGITS "0123456789"

struct blob workload_entry_key(const char *entry)
{
    return blob_of(entry, strcspn(entry, "="));
}

const char *workload_entry_value(const char *entry)
{
    const char *equals = strchr(entry, '=');
    return equals == NULL ? entry : equals + 1;
}

static bool consists_of(struct blob text, const char *characters)
{
    for (size_t i = 0; i < text.len; i++) {
        if (strchr(characters, text.data[i]) == NULL) {
            return false;
        }
    }
    return text.len > 0;
}

static bool is_file_name(struct blob name)
{
    return consists_of(name, LETTERS DIGITS ".-") && name.len <= WORKLOAD_FILE_NAME_MAX &&
           name.data[0] != '.';
}

/* The path becomes part of an engine's --mount option, in which a comma or a quote would start another setting. An
 * approver must see the real path, so ".." is refused. */
static bool is_mount_path(struct blob path)
{
    if (path.len == 0 || path.data[0] != '/' || !text_is_clean((const char *)path.data, path.len)) {
        return false;
    }
    for (size_t i = 0; i < path.len; i++) {
        const bool parent = path.len - i >= 3 && memcmp(path.data + i, "/..", 3) == 0 &&
                            (path.len - i == 3 || path.data[i + 3] == '/');
        if (parent || strchr(",:=\"", path.data[i]) != NULL) {
            return false;
        }
    }
    return true;
}

bool workload_mount_parse(const char *entry, struct workload_mount *ret)
{
    const char *colon = strchr(entry, ':');
    if (colon == NULL) {
        return false;
    }
    const char *mode = colon + 1 + strcspn(colon + 1, ":");
    const struct workload_mount m = {.source = blob_of(entry, (size_t)(colon - entry)),
                                     .target = blob_of(colon + 1, (size_t)(mode - colon - 1)),
                                     .writable = strcmp(mode, ":rw") == 0};
    if (!is_mount_path(m.source) || !is_mount_path(m.target) || m.target.len == 1 ||
        (mode[0] != '\0' && !m.writable && strcmp(mode, ":ro") != 0)) {
        return false;
    }
    *ret = m;
    return true;
}

/* Whether one of the first `count` entries has this key. */
static bool has_key(char *const *list, size_t count, struct blob key)
{
    for (size_t i = 0; list != NULL && i < count && list[i] != NULL; i++) {
        if (blob_equal(workload_entry_key(list[i]), key)) {
            return true;
        }
    }
    return false;
}

static int check_targets(const struct workload_spec *s, char *const *list, struct errmsg *em)
{
    for (size_t i = 0; list != NULL && list[i] != NULL; i++) {
        const struct blob target = workload_entry_key(list[i]);
        const bool in_container = s->image != NULL && target.len > 1 && is_mount_path(target);
        if (!in_container && !is_file_name(target)) {
            return errmsg_set(
                em, -ERR_INVALID,
                "invalid file name \"%.*s\": use letters, digits, ., - and _ without a "
                "leading dot, or an absolute path if the workload is a container",
                (int)(target.len < 60 ? target.len : 60), list[i]);
        }
        if (has_key(list, i, target) ||
            (in_container && list != s->secrets && has_key(s->secrets, SIZE_MAX, target))) {
            return errmsg_set(em, -ERR_INVALID, "file %.*s is defined twice", (int)target.len,
                              list[i]);
        }
    }
    return 0;
}

static int check_secret_names(char *const *list, struct errmsg *em)
{
    for (; list != NULL && *list != NULL; list++) {
        const char *name = workload_entry_value(*list);
        if (!is_file_name(blob_str(name))) {
            return errmsg_set(em, -ERR_INVALID,
                              "invalid secret name: use the name of a file in the workload's "
                              "directory of the node's secret store, without a path");
        }
    }
    return 0;
}

static int check_secrets(const struct workload_spec *s, struct errmsg *em)
{
    const int rc = check_secret_names(s->secrets, em);
    return rc != 0 ? rc : check_targets(s, s->secrets, em);
}

static int check_secret_env(const struct workload_spec *s, struct errmsg *em)
{
    for (size_t i = 0; s->secret_env != NULL && s->secret_env[i] != NULL; i++) {
        const char *entry = s->secret_env[i];
        const struct blob name = workload_entry_key(entry);
        if (!consists_of(name, LETTERS DIGITS) || strchr(DIGITS, entry[0]) != NULL) {
            return errmsg_set(em, -ERR_INVALID,
                              "secret_env must map variable names to secrets, as in `secret_env: "
                              "{DB_PASSWORD: db-password}`");
        }
        if (has_key(s->secret_env, i, name) || has_key(s->env, SIZE_MAX, name)) {
            return errmsg_set(em, -ERR_INVALID, "variable %.*s is set twice", (int)name.len, entry);
        }
    }
    return check_secret_names(s->secret_env, em);
}

static int check_files(const struct workload_spec *s, struct errmsg *em)
{
    for (char *const *entry = s->config_files; entry != NULL && *entry != NULL; entry++) {
        if (strchr(*entry, '=') == NULL) {
            return errmsg_set(em, -ERR_INVALID,
                              "files must map file names to their content, as in `files: "
                              "{app.conf: \"port 80\"}`");
        }
    }
    return check_targets(s, s->config_files, em);
}

static int check_mounts(const struct workload_spec *s, struct errmsg *em)
{
    if (s->mounts != NULL && s->image == NULL) {
        return errmsg_set(em, -ERR_INVALID,
                          "mounts apply only to containers: a native program sees the host's "
                          "file system");
    }
    for (char *const *entry = s->mounts; entry != NULL && *entry != NULL; entry++) {
        struct workload_mount mount;
        if (!workload_mount_parse(*entry, &mount)) {
            return errmsg_set(em, -ERR_INVALID,
                              "a mount must be two absolute paths, as in /srv/www:/www or "
                              "/srv/www:/www:rw, not \"%.60s\"",
                              *entry);
        }
    }
    return 0;
}

static int check_entrypoint(const struct workload_spec *s, struct errmsg *em)
{
    if (s->entrypoint != NULL && s->image == NULL) {
        return errmsg_set(em, -ERR_INVALID,
                          "entrypoint applies only to containers: use `run: [/usr/bin/program, "
                          "argument]`");
    }
    return 0;
}

static int check_pull(const struct workload_spec *s, struct errmsg *em)
{
    if (s->pull != PULL_MISSING && s->image == NULL) {
        return errmsg_set(em, -ERR_INVALID, "pull applies only to containers");
    }
    return 0;
}

static int check_user(const struct workload_spec *s, struct errmsg *em)
{
    const char *colon = s->user == NULL ? NULL : strchr(s->user, ':');
    if (colon != NULL && s->image == NULL) {
        return errmsg_set(em, -ERR_INVALID,
                          "user must be the name of a Unix account on the host: USER:GROUP applies "
                          "only to containers");
    }
    if (colon != NULL && (colon == s->user || colon[1] == '\0' || strchr(colon + 1, ':') != NULL)) {
        return errmsg_set(em, -ERR_INVALID,
                          "user must be USER or USER:GROUP, such as \"1000:1000\", not \"%s\"",
                          s->user);
    }
    return 0;
}

static int check_start_timeout(const struct workload_spec *s, struct errmsg *em)
{
    if (s->start_timeout_ms != 0 && s->ready.kind == PROBE_NONE && s->alive.kind == PROBE_NONE) {
        return errmsg_set(em, -ERR_INVALID,
                          "start_timeout requires a `ready` or `alive` probe, which determines "
                          "when the program has started");
    }
    return 0;
}

int workload_options_check(const struct workload_spec *s, const char **ret_field, struct errmsg *em)
{
    static const struct {
        const char *field;
        int (*check)(const struct workload_spec *s, struct errmsg *em);
    } checks[] = {
        {"entrypoint", check_entrypoint}, {"pull", check_pull},
        {"mounts", check_mounts},         {"user", check_user},
        {"secrets", check_secrets},       {"secret_env", check_secret_env},
        {"files", check_files},           {"start_timeout", check_start_timeout},
    };
    for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
        const int rc = checks[i].check(s, em);
        if (rc != 0) {
            *ret_field = checks[i].field;
            return rc;
        }
    }
    return 0;
}
