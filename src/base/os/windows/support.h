/* What the files of this folder share. */
#ifndef RAP_BASE_OS_WINDOWS_SUPPORT_H
#define RAP_BASE_OS_WINDOWS_SUPPORT_H

#include "base/base.h"

#include <winsock2.h>

/* The caller frees the result of both. */
wchar_t *windows_wide(const char *text);
char *windows_utf8(const wchar_t *text);
/* Replaces each backslash in place, and returns its argument. */
char *windows_with_slashes(char *path);

/* As os_spawn_detached, with `output` for standard output and error. Returns the process, or NULL with errno. */
HANDLE windows_spawn_detached(char *const args[], int output);

/* Turns off the buffering of standard error, and of standard output on a console. */
void windows_prepare_output(void);

/* For consumer.c: standard output has this handle from now on. Call it before the old handle is closed. */
void windows_consumer_moved(HANDLE pipe);

/* Sets errno from a Win32 or Winsock error code, and returns -1. */
int windows_fail(DWORD error);

/* --- user.c: the account of this process --- */

/* The account's security identifier, which lives as long as the process. */
PSID windows_own_sid(void);
/* False also if the process has exited, or cannot be examined. */
bool os_process_is_own_user(DWORD pid);

/* For a new object that only this account owns and can use. It inherits no rights from its directory. The result lives as long
 * as the process. */
enum private_object {
    PRIVATE_FILE,
    PRIVATE_DIRECTORY, /* its contents inherit the restriction */
    PRIVATE_PIPE,      /* open to network logons of the account, such as a session of sshd */
    PRIVATE_KINDS,
};
SECURITY_ATTRIBUTES *windows_private(enum private_object kind);

#endif
