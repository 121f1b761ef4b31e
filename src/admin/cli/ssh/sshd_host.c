/* The parts of sshd's setup that differ between distributions. */
#include "admin/cli/ssh/ssh_server.h"

#include "admin/cli/ssh/ssh_setting.h"
#include "base/file.h"
#include "base/text.h"
#include "package/selinux.h"
#include "wire/messages/access_msg.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define SSHD_CONFIG_BYTES (1U << 20)

/* One descriptor gives both the owner and the target, because the daemon can replace the link at any time. */
static int read_roots_link(const char *path, char *ret, size_t size)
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

static bool drop_ins_are_private(const char *config)
{
    struct stat st;
    char *directory = xasprintf("%s.d", config);
    const bool is_private = stat(directory, &st) == 0 && (st.st_mode & S_IXOTH) == 0;
    free(directory);
    return is_private;
}

static int set_symlink(const char *target, const char *path, struct errmsg *em)
{
    char present[PATH_MAX + 16];
    if (read_roots_link(path, present, sizeof present) == 0 && strcmp(present, target) == 0) {
        return 0;
    }
    (void)unlink(path); /* symlink reports a file that remains. */
    return symlink(target, path) == 0 ? 0
                                      : errmsg_set(em, -ERR_IO, "%s: %s", path, strerror(errno));
}

void sshd_remove_hard_link(const char *config)
{
    char *hard_link = xasprintf("%s" SSH_SERVER_LINK_SUFFIX, config);
    (void)unlink(hard_link); /* Most hosts have none. */
    free(hard_link);
}

int sshd_set_mark(const char *config, const char *mark, struct errmsg *em)
{
    char *drop_in = xasprintf("%s" SSHD_DROP_IN, config);
    char *hard_link = xasprintf("%s" SSH_SERVER_LINK_SUFFIX, config);
    int rc = 0;
    (void)unlink(hard_link); /* link reports a file that remains. */
    if (!drop_ins_are_private(config)) {
        rc = set_symlink(drop_in, mark, em);
    } else if (link(drop_in, hard_link) == 0) {
        rc = set_symlink(hard_link, mark, em);
    } else {
        rc = errmsg_set(em, -ERR_IO, "%s: %s", hard_link, strerror(errno));
    }
    free(hard_link);
    free(drop_in);
    return rc;
}

bool sshd_node_reads_mark(const char *config, const char *data_dir)
{
    char target[PATH_MAX];
    char *mark = path_join(data_dir, SSH_SERVER_MARK);
    const bool resolves = realpath(mark, target) != NULL;
    free(mark);
    return resolves && ssh_server_mark_is_set(data_dir) &&
           !(drop_ins_are_private(config) && text_cut_suffix(target, SSHD_DROP_IN));
}

bool sshd_includes_drop_ins(const char *config)
{
    bool includes = false;
    AUTO_BUF(text, SSHD_CONFIG_BYTES);
    struct blob rest = file_read(config, &text, NULL) == 0 ? buf_blob(&text) : blob_str("");
    for (struct ssh_setting s; !includes && ssh_setting_next(&rest, &s);) {
        includes = ssh_setting_is(&s, "Include") && text_contains(s.value, ".d/");
    }
    return includes;
}

const char *sshd_keys_user(void)
{
    return getpwnam(SSH_KEYS_USER) == NULL ? SSHD_UNPRIVILEGED_USER : SSH_KEYS_USER;
}

const char *sshd_unit(void)
{
    return file_exists("/lib/systemd/system/ssh.service") ? "ssh" : "sshd";
}

enum sshd_selinux sshd_selinux_state(const char *data_dir)
{
    char socket[ACCESS_SOCKET_MAX];
    if (!selinux_is_enforcing()) {
        return SSHD_SELINUX_OFF;
    }
    access_socket_path(data_dir, socket);
    /* The socket exists only while the node runs. */
    const bool unlabelled = file_exists(socket) &&
                            !selinux_file_has_type(socket, SELINUX_SOCKET_TYPE);
    return unlabelled ? SSHD_SELINUX_UNLABELLED : SSHD_SELINUX_LABELLED;
}
