/* Files and directories. Paths may use `/` on all systems, and the returned paths do.
 * A function that is named after a POSIX call returns what that call returns, and sets errno.
 * read, write, close, lseek, stat, fstat, unlink, access, opendir and stdio need no wrapper. */
#ifndef RAP_BASE_OS_FILES_H
#define RAP_BASE_OS_FILES_H

#include "base/buf.h"
#include "base/err.h"

#include <fcntl.h>

/* No child process inherits the descriptor. With O_CREAT, a symbolic link is not followed. A new file whose mode has no bits
 * for the group and for others is accessible only to this user. An open file can be removed and renamed. */
int os_open(const char *path, int flags, int mode);
/* Creates a file for writing, and fails if it exists. The umask does not apply. */
int os_create(const char *path, int mode);
/* The new directory is accessible only to this user. */
int os_mkdir(const char *path);
/* Replaces `to` if it exists. */
int os_rename(const char *from, const char *to);
int os_fsync(int fd);
int os_sync_dir(const char *path);
/* Does not follow symbolic links. */
int os_remove_tree(const char *path);

/* Locks the file exclusively until the descriptor is closed. Others can still read the file. Without `wait`, errno is
 * EWOULDBLOCK if another descriptor has the lock. */
int os_lock(int fd, bool wait);
/* Whether another process holds an exclusive lock on this byte of the file, as SQLite takes it. Takes no lock. False if the
 * file cannot be opened. On POSIX systems, this releases the process's own SQLite locks on the file. */
bool os_byte_is_locked(const char *path, uint32_t offset);
/* Whether the path still names this open file. */
bool os_is_same_file(int fd, const char *path);
/* Whether no other ordinary user can access the file. */
bool os_is_private(int fd);
/* Waits up to a second after EAGAIN, which a stream gives if another process has made it non-blocking. */
void os_wait_for_file(int fd, bool to_write);

bool os_path_is_absolute(const char *path);
/* Returns the part after the last directory separator. */
const char *os_path_name(const char *path);
/* Returns the absolute path of an existing file without symbolic links, or NULL. The caller frees it. */
char *os_realpath(const char *path);

/* The user's directories. Each returns NULL if the user has none, and the caller frees the result. */
char *os_home_dir(void);
char *os_config_dir(void); /* ~/.config/rap, by XDG's rules; %LOCALAPPDATA%/rap/config */
char *os_data_dir(void);   /* ~/.local/share/rap, by XDG's rules; %LOCALAPPDATA%/rap/data */

/* A private file for a library that reads its input only from a path. Linux keeps it in memory. */
struct temp_file {
    char *path; /* NULL: there is no file */
    int fd;
};
/* Fails with -ERR_IO. */
int temp_file_create(struct blob content, struct temp_file *ret, struct errmsg *em);
/* Does nothing if there is no file. */
void temp_file_remove(struct temp_file *file);

/* Linux only: root's work in the data directory of the service. base/file.h describes the rules and applies them. */
bool service_dir_contains(const char *path);
/* Gives a new file the owner of its directory. */
void service_dir_give(const char *path);
/* Whether root is about to read a file below `owner/`, which it must open with service_dir_open_owners. */
bool service_dir_is_owners(const char *path);
int service_dir_open_owners(const char *path, int flags, int *ret_fd, struct errmsg *em);

#endif
