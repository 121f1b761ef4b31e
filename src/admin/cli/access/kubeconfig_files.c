#include "admin/cli/access/kubeconfig_files.h"

#include "base/file.h"
#include "base/os/files.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

struct kube_file {
    char *path;
    char *lock; /* NULL: this process has not created it */
    bool exists;
    struct kubeconfig config;
};

struct kube_files {
    struct kube_file *all;
    size_t count;
};

static void add_path(struct kube_files *files, char *path)
{
    for (size_t i = 0; i < files->count; i++) {
        if (strcmp(files->all[i].path, path) == 0) {
            free(path);
            return;
        }
    }
    files->all = xrealloc(files->all, (files->count + 1) * sizeof *files->all);
    files->all[files->count++] = (struct kube_file){.path = path};
}

static int list_paths(struct kube_files *files, struct errmsg *em)
{
    const char *list = getenv("KUBECONFIG");
    while (list != NULL && *list != '\0') {
        const size_t len = strcspn(list, OS_IS_WINDOWS ? ";" : ":");
        const size_t quote = OS_IS_WINDOWS && len > 2 && list[0] == '"' && list[len - 1] == '"';
        if (len > 0) {
            add_path(files, xasprintf("%.*s", (int)(len - 2 * quote), list + quote));
        }
        list += len + (list[len] != '\0');
    }
    if (files->count > 0) {
        return 0;
    }
    /* On Windows, kubectl prefers a configuration below HOME, which Git's shell sets. */
    const char *shell_home = OS_IS_WINDOWS ? getenv("HOME") : NULL;
    char *path = shell_home == NULL ? NULL : path_join(shell_home, ".kube/config");
    if (path == NULL || !file_exists(path)) {
        char *home = os_home_dir();
        free(path);
        path = home == NULL ? NULL : path_join(home, ".kube/config");
        free(home);
    }
    if (path == NULL) {
        return errmsg_set(em, -ERR_IO, "cannot find your home directory: set KUBECONFIG");
    }
    add_path(files, path);
    return 0;
}

/* kubectl creates the same file while it edits. Other errors do not matter for a file that is only read. */
static int lock_like_kubectl(struct kube_file *f, struct errmsg *em)
{
    char *lock = xasprintf("%s.lock", f->path);
    const int fd = os_create(lock, 0600);
    if (fd >= 0) {
        (void)close(fd); /* it is empty */
        f->lock = lock;
        return 0;
    }
    const int rc =
        errno != EEXIST
            ? 0
            : errmsg_set(
                  em, -ERR_BUSY,
                  "another program is editing %s: try again, or remove %s if none is running",
                  f->path, lock);
    free(lock);
    return rc;
}

static int load_file(struct kube_file *f, struct errmsg *em)
{
    struct buf text;
    int rc = lock_like_kubectl(f, em);
    if (rc != 0) {
        return rc;
    }
    buf_init(&text, KUBECONFIG_MAX_BYTES);
    rc = file_read(f->path, &text, em);
    f->exists = rc == 0;
    if (rc == 0 || rc == -ERR_NOT_FOUND) {
        rc = kubeconfig_parse(f->path, buf_blob(&text), &f->config, em);
    }
    buf_wipe(&text);
    return rc;
}

static struct kube_file *default_file(const struct kube_files *files)
{
    for (size_t i = 0; i < files->count; i++) {
        if (files->all[i].exists) {
            return &files->all[i];
        }
    }
    return &files->all[0];
}

static int merge_entry(const struct kube_files *files, enum kube_section section,
                       const struct kube_target *target, bool overwrite, struct errmsg *em)
{
    for (size_t i = 0; i < files->count; i++) {
        struct kube_file *f = &files->all[i];
        const enum kube_entry_state state = kubeconfig_check(&f->config, section, target);
        if (state == KUBE_ENTRY_FOREIGN && !overwrite) {
            return errmsg_set(em, -ERR_NAME_TAKEN,
                              "%s has a %s named %s that points to another server", f->path,
                              section == KUBE_CLUSTERS ? "cluster" : "context", target->name);
        }
        if (state != KUBE_ENTRY_MISSING) {
            return kubeconfig_set(&f->config, section, target);
        }
    }
    return kubeconfig_set(&default_file(files)->config, section, target);
}

static int edit_files(const struct kube_files *files, const struct kube_merge *merge,
                      struct errmsg *em)
{
    bool selects = merge->count == 1;
    for (size_t i = 0; i < files->count; i++) {
        selects = selects && kubeconfig_lacks_contexts(&files->all[i].config);
    }
    for (size_t i = 0; i < merge->count; i++) {
        for (enum kube_section section = 0; section < KUBE_SECTION_COUNT; section++) {
            const int rc = merge_entry(files, section, &merge->targets[i], merge->overwrite, em);
            if (rc != 0) {
                return rc;
            }
        }
    }
    return selects ? kubeconfig_select(&default_file(files)->config, merge->targets[0].name) : 0;
}

static int create_file(const char *path, struct blob text, struct errmsg *em)
{
    uv_fs_t request;
    const bool is_link = uv_fs_readlink(NULL, &request, path, NULL) == 0;
    uv_fs_req_cleanup(&request);
    if (is_link) {
        return errmsg_set(em, -ERR_NOT_FOUND, "%s is a symbolic link to a file that does not exist",
                          path);
    }
    char *dir = xasprintf("%.*s", (int)(os_path_name(path) - path), path);
    const int rc = dir[0] == '\0' ? 0 : file_mkdirs(dir, em);
    free(dir);
    return rc != 0 ? rc : file_write_atomic(path, text, 0600, em);
}

/* Keeps the mode, the owner, and a symbolic link to the file. */
static int replace_file(const char *path, struct blob text, struct errmsg *em)
{
    struct stat old;
    uv_fs_t request;
    char *real = os_realpath(path);
    char *next = real == NULL ? NULL : xasprintf("%s.rap-new", real);
    int rc;
    if (real == NULL || stat(real, &old) != 0 || access(real, W_OK) != 0) {
        rc = errmsg_set(em, errno == EACCES ? -ERR_DENIED : -ERR_IO, "cannot write %s: %s", path,
                        strerror(errno));
    } else if (!S_ISREG(old.st_mode)) {
        rc = errmsg_set(em, -ERR_INVALID, "cannot write %s: it is not a regular file", path);
    } else {
        rc = file_write_atomic(next, text, OS_IS_WINDOWS ? 0600 : (int)(old.st_mode & 0777), em);
    }
    if (rc == 0) {
        /* Only root can give a file away. Any other user may keep a file that this user was allowed to write. */
        (void)uv_fs_lchown(NULL, &request, next, (uv_uid_t)old.st_uid, (uv_gid_t)old.st_gid, NULL);
        uv_fs_req_cleanup(&request);
        rc = file_rename(next, real, em);
        (void)unlink(next); /* it exists only after a failure */
    }
    free(next);
    free(real);
    return rc;
}

static int save_file(const struct kube_file *f, struct errmsg *em)
{
    struct buf text;
    buf_init(&text, SIZE_MAX);
    kubeconfig_put(&f->config, &text);
    const int rc = (f->exists ? replace_file : create_file)(f->path, buf_blob(&text), em);
    buf_wipe(&text);
    return rc;
}

int kubeconfig_merge(const struct kube_merge *merge, struct errmsg *em)
{
    struct kube_files files = {.count = 0};
    int rc = list_paths(&files, em);
    for (size_t i = 0; rc == 0 && i < files.count; i++) {
        rc = load_file(&files.all[i], em);
    }
    if (rc == 0) {
        rc = edit_files(&files, merge, em);
    }
    for (size_t i = 0; i < files.count; i++) {
        struct kube_file *f = &files.all[i];
        if (rc == 0 && f->config.changed && (rc = save_file(f, em)) == 0) {
            merge->written(merge->data, f->path);
        }
        if (f->lock != NULL) {
            (void)unlink(f->lock); /* the next run reports a lock that remains */
        }
        kubeconfig_fini(&f->config);
        free(f->lock);
        free(f->path);
    }
    free(files.all);
    return rc;
}
