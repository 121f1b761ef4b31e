/* Observes whether the labels of RAP's SELinux module (packaging/rap.cil) are in place. */
#ifndef RAP_PACKAGE_SELINUX_H
#define RAP_PACKAGE_SELINUX_H

#include <stdbool.h>

#define SELINUX_PROGRAM_TYPE "bin_t"
#define SELINUX_SOCKET_TYPE "rap_var_run_t"

bool selinux_is_enforcing(void);
/* False also if the label cannot be read. */
bool selinux_file_has_type(const char *path, const char *type);
/* Tells the user how to get the module and its labels. */
const char *selinux_repair_hint(void);

#endif
