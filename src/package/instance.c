#include "package/instance.h"

#include "base/file.h"
#include "package/service.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIR_PREFIX FILE_SERVICE_DIR "-"
#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define CONFIG_HEAD                                                                           \
    "# Options of `rap agent run` for rap@%s.service. /etc/rap/rap.yaml describes them.\n"

/* The package's own users, directories and files would get the same names. */
static bool is_reserved(const char *name)
{
    static const char *const prefixes[] = {"connect",   "enrol",    "names", "net",
                                           "rap",       "rdp",      "vnc",   "workload",
                                           "workloads", "workspace"};
    const size_t len = strcspn(name, "-");
    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (strlen(prefixes[i]) == len && strncmp(name, prefixes[i], len) == 0) {
            return true;
        }
    }
    return false;
}

int instance_named(const char *name, struct instance *ret, struct errmsg *em)
{
    const size_t len = strlen(name);
    if (len > INSTANCE_NAME_MAX || strspn(name, LOWER_CASE) == 0 ||
        strspn(name, LOWER_CASE "0123456789-") != len) {
        return errmsg_set(em, -ERR_INVALID,
                          "an instance name starts with a lower-case letter, and has at most %d "
                          "lower-case letters, digits and hyphens",
                          INSTANCE_NAME_MAX);
    }
    if (is_reserved(name)) {
        return errmsg_set(em, -ERR_INVALID, "the instance name %s is reserved for the package",
                          name);
    }
    (void)snprintf(ret->name, sizeof ret->name, "%s", name);
    (void)snprintf(ret->data_dir, sizeof ret->data_dir, DIR_PREFIX "%s", name);
    (void)snprintf(ret->config, sizeof ret->config, INSTANCE_CONFIG_DIR "/%s.yaml", name);
    (void)snprintf(ret->user, sizeof ret->user, SERVICE_NAME "-%s", name);
    return 0;
}

/* The account's home directory marks it as the instance's. */
static const struct passwd *find_account(const struct instance *instance)
{
    const struct passwd *account = getpwnam(instance->user);
    return account != NULL && strcmp(account->pw_dir, instance->data_dir) == 0 ? account : NULL;
}

bool instance_of_dir(const char *data_dir, struct instance *ret)
{
    const size_t prefix = strlen(DIR_PREFIX);
    return strncmp(data_dir, DIR_PREFIX, prefix) == 0 &&
           instance_named(data_dir + prefix, ret, NULL) == 0 && find_account(ret) != NULL;
}

void instance_list(void (*found)(const struct instance *instance, void *data), void *data)
{
    struct instance instance;
    glob_t dirs;
    if (glob(DIR_PREFIX "*", GLOB_ONLYDIR, NULL, &dirs) != 0) {
        return;
    }
    for (size_t i = 0; i < dirs.gl_pathc; i++) {
        if (instance_of_dir(dirs.gl_pathv[i], &instance)) {
            found(&instance, data);
        }
    }
    globfree(&dirs);
}

static int create_account(const struct instance *instance, struct errmsg *em)
{
    if (getpwnam(instance->user) != NULL) {
        return errmsg_set(em, -ERR_EXISTS, "the Unix user %s exists and belongs to no instance",
                          instance->user);
    }
    /* A node that was started by hand may be using the directory. */
    if (file_exists(instance->data_dir)) {
        return errmsg_set(em, -ERR_EXISTS, "%s exists and belongs to no instance",
                          instance->data_dir);
    }
    char *line = xasprintf("u %s - \"RAP node\" %s", instance->user, instance->data_dir);
    const int rc = service_run((char *[]){"systemd-sysusers", "--inline", line, NULL}, em);
    free(line);
    return rc;
}

static int create_config(const struct instance *instance, gid_t group, struct errmsg *em)
{
    const int fd = open(instance->config, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno == EEXIST ? 0 : file_errno("create", instance->config, em);
    }
    const int rc = dprintf(fd, CONFIG_HEAD, instance->name) > 0 && fchown(fd, 0, group) == 0 &&
                           fchmod(fd, 0640) == 0
                       ? 0
                       : file_errno("write", instance->config, em);
    (void)close(fd);
    return rc;
}

int instance_create(const struct instance *instance, struct errmsg *em)
{
    if (geteuid() != 0) {
        return errmsg_set(em, -ERR_DENIED, "only root can create an instance");
    }
    const int rc = find_account(instance) != NULL ? 0 : create_account(instance, em);
    if (rc != 0) {
        return rc;
    }
    const struct passwd *account = find_account(instance);
    if (account == NULL) {
        return errmsg_set(em, -ERR_IO, "systemd-sysusers did not create the user %s",
                          instance->user);
    }
    if ((mkdir(instance->data_dir, 0700) != 0 && errno != EEXIST) ||
        chown(instance->data_dir, account->pw_uid, account->pw_gid) != 0 ||
        chmod(instance->data_dir, 0750) != 0) {
        return file_errno("create", instance->data_dir, em);
    }
    return create_config(instance, account->pw_gid, em);
}
