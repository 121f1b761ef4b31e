/* The parts of sshd's setup that differ between distributions. */
#include "admin/cli/ssh/ssh_server.h"

#include "admin/cli/ssh/ssh_setting.h"
#include "base/file.h"
#include "base/text.h"
#include "package/selinux.h"
#include "wire/messages/access_msg.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define SSHD_CONFIG_BYTES (1U << 20)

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
