#include "package/selinux.h"

#include "base/file.h"

#include <sys/xattr.h>

#define SELINUX_SETUP "/lib/rap/selinux-setup" /* below the package's prefix */

bool selinux_is_enforcing(void)
{
    AUTO_BUF(mode, 8);
    return file_read("/sys/fs/selinux/enforce", &mode, NULL) == 0 && buf_cstr(&mode)[0] == '1';
}

/* A label is USER:ROLE:TYPE, and most policies append :LEVEL. */
bool selinux_file_has_type(const char *path, const char *type)
{
    char label[256] = "";
    char found[64];
    return getxattr(path, "security.selinux", label, sizeof label - 1) > 0 &&
           sscanf(label, "%*[^:]:%*[^:]:%63[^:]", found) == 1 && strcmp(found, type) == 0;
}

/* Only the package brings the script. */
const char *selinux_repair_hint(void)
{
    if (file_exists("/usr" SELINUX_SETUP)) {
        return "run `sudo /usr" SELINUX_SETUP " configure`";
    }
    if (file_exists("/usr/local" SELINUX_SETUP)) {
        return "run `sudo /usr/local" SELINUX_SETUP " configure`";
    }
    return "install a current package";
}
