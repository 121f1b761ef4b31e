#include "package/ssh_anchor_file.h"

#include "base/file.h"
#include "base/text.h"

#include <sys/stat.h>

#define DATA_DIR_OPTION " --data-dir "

bool ssh_same_data_dir(const char *a, const char *b)
{
    struct stat x, y;
    return strcmp(a, b) == 0 ||
           (stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

bool ssh_conf_is_of_other_node(const char *data_dir, const char *rap_conf)
{
    char named[PATH_MAX];
    /* The options after the account belong to the host's own key command. */
    const char *option = strstr(rap_conf, DATA_DIR_OPTION "/"), *account = strstr(rap_conf, " %u");
    if (option == NULL || account == NULL || option > account) {
        return false;
    }
    const char *path = option + strlen(DATA_DIR_OPTION);
    text_copy(named, sizeof named, blob_of(path, strcspn(path, " ")));
    return !ssh_same_data_dir(named, data_dir);
}

bool ssh_anchor_find(const char *data_dir, const char *rap_conf, char ret[PATH_MAX])
{
    const char *option = strstr(rap_conf, SSH_ANCHOR_OPTION);
    const char *path = option == NULL ? SSH_ANCHOR_OF_SERVICE : option + strlen(SSH_ANCHOR_OPTION);
    text_copy(ret, PATH_MAX, blob_of(path, strcspn(path, " \n")));
    return option != NULL || ssh_same_data_dir(data_dir, FILE_SERVICE_DIR);
}

int ssh_anchor_read(const char *path, struct buf *out, struct errmsg *em)
{
    struct stat st;
    if (stat(path, &st) == 0 && (st.st_uid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)) {
        return errmsg_set(em, -ERR_DENIED, "users other than root can modify %s", path);
    }
    return file_read(path, out, em);
}

int account_limits_read(const char *anchor, struct buf *out, struct errmsg *em)
{
    char *path = xasprintf("%s" ACCOUNT_LIMITS_SUFFIX, anchor);
    const int rc = ssh_anchor_read(path, out, em);
    free(path);
    return rc;
}
