/* Apart from access_msg.c, because only hosts have such a mark. */
#include "wire/messages/ssh_server_mark.h"

#include "base/file.h"
#include "base/text.h"
#include "wire/messages/access_msg.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

bool ssh_server_mark_is_set(const char *data_dir)
{
    char mark[ACCESS_SOCKET_MAX], target[ACCESS_SOCKET_MAX] = "";
    struct stat st;
    (void)snprintf(mark, sizeof mark, "%s/" SSH_SERVER_MARK, data_dir);
    const char *suffix = readlink(mark, target, sizeof target - 1) > 0 ? strrchr(target, '.')
                                                                       : NULL;
    const bool is_hard_link = suffix != NULL && strcmp(suffix, SSH_SERVER_LINK_SUFFIX) == 0;
    return stat(mark, &st) == 0 && (!is_hard_link || st.st_nlink > 1);
}

/* One descriptor gives both the owner and the target, because the daemon can replace the link at any time. */
int read_roots_link(const char *path, char *ret, size_t size)
{
    struct stat st;
    const int fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    const ssize_t n = fd < 0 ? -1 : readlinkat(fd, "", ret, size - 1);
    const bool is_roots = n > 0 && ret[0] == '/' && fstat(fd, &st) == 0 && st.st_uid == 0;
    ret[is_roots ? n : 0] = '\0';
    if (fd >= 0) {
        close(fd);
    }
    return is_roots ? 0 : n > 0 ? -ERR_DENIED : -ERR_NOT_FOUND;
}

int sshd_marked_config(const char *data_dir, char ret[PATH_MAX], struct errmsg *em)
{
    char *mark = path_join(data_dir, SSH_SERVER_MARK);
    int rc = read_roots_link(mark, ret, PATH_MAX);
    if (rc == -ERR_DENIED) {
        rc = errmsg_set(em, rc, "the link %s does not belong to root", mark);
    } else if (!text_cut_suffix(ret, SSHD_DROP_IN) &&
               !text_cut_suffix(ret, SSH_SERVER_LINK_SUFFIX)) {
        rc = errmsg_set(em, -ERR_NOT_FOUND, "keyless SSH is not enabled");
    }
    free(mark);
    return rc;
}
