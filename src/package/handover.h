/* The programs of the package hand over to the release that the updater has installed on this host (decision 0172).
 *
 *     HANDOVER_DIR/current        a link to the installed release; absent: the package's programs run
 *     HANDOVER_DIR/NUMBER_SYSTEM_HASH/{bin/rap,lib/rap/NAME}
 *
 * Only root writes there. This file and build.c need only the C library, because rap-net links them. */
#ifndef RAP_PACKAGE_HANDOVER_H
#define RAP_PACKAGE_HANDOVER_H

#include "package/build.h"

#include <limits.h>
#include <sys/types.h>

/* Not below the node's data directory, whose owner could replace it, and not a name that an instance can have. */
#define HANDOVER_DIR "/var/lib/rap.programs"
#define HANDOVER_LINK "current"
#define HANDOVER_NAME_MAX 127

struct installed_release {
    uint64_t number;
    char system[BUILD_SYSTEM_MAX + 1];
    char name[HANDOVER_NAME_MAX + 1]; /* of its directory */
};

/* The programs that hand over, relative to /usr. NULL ends the list. */
extern const char *const handover_programs[];

/* Reads the link in `dir`. False: no release is installed. */
bool handover_installed(const char *dir, struct installed_release *ret);
/* Whether the programs of this package run that release in their place. */
bool handover_applies(const struct installed_release *release, const struct build *package);
/* "/usr" or "/usr/local", whichever has the package. NULL: neither. */
const char *handover_prefix(void);
/* The file that runs when a program of the package starts, such as "lib/rap/rap-net". False: the package lacks it. */
bool handover_find(const char *program, const struct build *package, char ret[PATH_MAX]);

/* Replaces this process with the release's copy of this program. Returns if this program is not the package's, if the
 * package is not older, or if the copy cannot be started, which it reports on standard error and in the system log. */
void handover_exec(char **argv);
/* The first call in `main` of a helper program: handover_exec, and the answer to `--version`, after which it exits. */
void handover_helper(int argc, char **argv);
/* The path of this `rap`, for a file that outlives the process. The copy in a release gives the package's path, which
 * stays valid when the release is deleted. Returns the length, or -1 and an empty string. */
ssize_t handover_lasting_path(char *ret, size_t size);

#endif
