#include "base/os/files.h"

#include "base/file.h"
#include "base/os/windows/support.h"

#include <aclapi.h>
#include <dirent.h>
#include <errno.h>
#include <uv.h>

#define SHARE_ALL (FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE)
#define BUSY_TRIES 200
#define BUSY_PAUSE_MS 10
#define LOCK_OFFSET_HIGH 0x100 /* A lock also blocks reads, so it covers a byte far beyond the content. */

static HANDLE handle_of(int fd)
{
    return (HANDLE)_get_osfhandle(fd);
}

static int checked(BOOL succeeded)
{
    return succeeded ? 0 : windows_fail(GetLastError());
}

/* A virus scanner, an indexer or a backup program may hold a file for a moment. Keeps the last error if it returns false. */
static bool pause_if_busy(DWORD busy_error, int *tries)
{
    if (GetLastError() != busy_error || ++*tries >= BUSY_TRIES) {
        return false;
    }
    Sleep(BUSY_PAUSE_MS);
    return true;
}

static HANDLE open_to_examine(const char *path)
{
    return CreateFileA(path, 0, SHARE_ALL, NULL, OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS, NULL);
}

int os_open(const char *path, int flags, int mode)
{
    const bool creates = (flags & O_CREAT) != 0, truncates = (flags & O_TRUNC) != 0;
    const DWORD writes = (flags & O_APPEND) != 0 && !truncates
                             ? FILE_GENERIC_WRITE & ~(DWORD)FILE_WRITE_DATA
                             : FILE_GENERIC_WRITE;
    const DWORD rights = (flags & O_RDWR) != 0     ? FILE_GENERIC_READ | writes
                         : (flags & O_WRONLY) != 0 ? FILE_READ_ATTRIBUTES | writes
                                                   : FILE_GENERIC_READ;
    const DWORD action = !creates                ? (truncates ? TRUNCATE_EXISTING : OPEN_EXISTING)
                         : (flags & O_EXCL) != 0 ? CREATE_NEW
                         : truncates             ? CREATE_ALWAYS
                                                 : OPEN_ALWAYS;
    HANDLE file;
    int tries = 0;
    do {
        file = CreateFileA(
            path, rights, SHARE_ALL,
            creates && (mode & 077) == 0 ? windows_private(PRIVATE_FILE) : NULL, action,
            FILE_ATTRIBUTE_NORMAL | (creates ? FILE_FLAG_OPEN_REPARSE_POINT : 0), NULL);
    } while (file == INVALID_HANDLE_VALUE && pause_if_busy(ERROR_SHARING_VIOLATION, &tries));
    if (file == INVALID_HANDLE_VALUE) {
        return windows_fail(GetLastError());
    }
    const int fd = _open_osfhandle((intptr_t)file, _O_NOINHERIT | (flags & O_APPEND));
    if (fd < 0) {
        CloseHandle(file);
    }
    return fd;
}

int os_create(const char *path, int mode)
{
    return os_open(path, O_WRONLY | O_CREAT | O_EXCL, mode);
}

int os_mkdir(const char *path)
{
    if (CreateDirectoryA(path, windows_private(PRIVATE_DIRECTORY))) {
        return 0;
    }
    const DWORD error = GetLastError(); /* The root of a drive gives ERROR_ACCESS_DENIED. */
    return windows_fail(GetFileAttributesA(path) != INVALID_FILE_ATTRIBUTES ? ERROR_ALREADY_EXISTS
                                                                            : error);
}

/* A file that another command reads cannot be replaced either. */
int os_rename(const char *from, const char *to)
{
    int tries = 0;
    while (!MoveFileExA(from, to, MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH)) {
        if (!pause_if_busy(ERROR_SHARING_VIOLATION, &tries) &&
            !pause_if_busy(ERROR_ACCESS_DENIED, &tries)) {
            return windows_fail(GetLastError());
        }
    }
    return 0;
}

/* Replaces the function of the C runtime, which does not try again. */
int unlink(const char *path)
{
    int tries = 0;
    while (!DeleteFileA(path)) {
        if (!pause_if_busy(ERROR_SHARING_VIOLATION, &tries)) {
            return windows_fail(GetLastError());
        }
    }
    return 0;
}

int os_fsync(int fd)
{
    return checked(FlushFileBuffers(handle_of(fd)));
}

/* Windows has no such call. os_rename writes through instead. */
int os_sync_dir(const char *path)
{
    (void)path;
    return 0;
}

int os_remove_tree(const char *path)
{
    const DWORD attributes = GetFileAttributesA(path);
    if (attributes == INVALID_FILE_ATTRIBUTES || (attributes & FILE_ATTRIBUTE_DIRECTORY) == 0) {
        return unlink(path);
    }
    DIR *dir = (attributes & FILE_ATTRIBUTE_REPARSE_POINT) == 0 ? opendir(path) : NULL;
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            char *below = path_join(path, entry->d_name);
            (void)os_remove_tree(below); /* After a failure, the directory is not empty. */
            free(below);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return checked(RemoveDirectoryA(path));
}

int os_lock(int fd, bool wait)
{
    return checked(LockFileEx(handle_of(fd),
                              LOCKFILE_EXCLUSIVE_LOCK | (wait ? 0 : LOCKFILE_FAIL_IMMEDIATELY), 0,
                              1, 0, &(OVERLAPPED){.OffsetHigh = LOCK_OFFSET_HIGH}));
}

/* Windows has no query for locks, but a read of a locked byte fails. */
bool os_byte_is_locked(const char *path, uint32_t offset)
{
    char byte;
    DWORD done;
    const int fd = os_open(path, O_RDONLY, 0);
    if (fd < 0) {
        return false;
    }
    const bool locked = !ReadFile(handle_of(fd), &byte, 1, &done,
                                  &(OVERLAPPED){.Offset = offset}) &&
                        GetLastError() == ERROR_LOCK_VIOLATION;
    close(fd);
    return locked;
}

bool os_is_same_file(int fd, const char *path)
{
    BY_HANDLE_FILE_INFORMATION opened, named;
    HANDLE file = open_to_examine(path);
    if (file == INVALID_HANDLE_VALUE) {
        return false;
    }
    const bool same = GetFileInformationByHandle(handle_of(fd), &opened) &&
                      GetFileInformationByHandle(file, &named) &&
                      opened.nFileIndexHigh == named.nFileIndexHigh &&
                      opened.nFileIndexLow == named.nFileIndexLow;
    CloseHandle(file);
    return same;
}

/* The system and the administrators can read every file anyway. */
static bool is_trusted(PSID sid)
{
    return EqualSid(sid, windows_own_sid()) || IsWellKnownSid(sid, WinLocalSystemSid) ||
           IsWellKnownSid(sid, WinBuiltinAdministratorsSid);
}

bool os_is_private(int fd)
{
    PSECURITY_DESCRIPTOR descriptor;
    ACL *list;
    if (GetSecurityInfo(handle_of(fd), SE_FILE_OBJECT, DACL_SECURITY_INFORMATION, NULL, NULL, &list,
                        NULL, &descriptor) != ERROR_SUCCESS) {
        return false;
    }
    bool private = list != NULL; /* A file without a list is open to all. */
    for (DWORD i = 0; private && i < list->AceCount; i++) {
        ACCESS_ALLOWED_ACE *entry;
        private = GetAce(list, i, (void **)&entry) &&
                  (entry->Header.AceType == ACCESS_DENIED_ACE_TYPE ||
                   (entry->Header.AceType == ACCESS_ALLOWED_ACE_TYPE &&
                    (entry->Mask == 0 || is_trusted(&entry->SidStart))));
    }
    LocalFree(descriptor);
    return private;
}

/* The C runtime's reads and writes always block. */
void os_wait_for_file(int fd, bool to_write)
{
    (void)fd;
    (void)to_write;
}

/* Windows does not limit the number of handles. */
void file_allow_many(void)
{
}

static bool is_separator(char c)
{
    return c == '/' || c == '\\';
}

bool os_path_is_absolute(const char *path)
{
    return path[0] != '\0' && (is_separator(path[0]) ? is_separator(path[1])
                                                     : path[1] == ':' && is_separator(path[2]));
}

const char *os_path_name(const char *path)
{
    const char *name = path[0] != '\0' && path[1] == ':' ? path + 2 : path;
    for (const char *c = name; *c != '\0'; c++) {
        name = is_separator(*c) ? c + 1 : name;
    }
    return name;
}

char *os_realpath(const char *path)
{
    uv_fs_t request;
    char *real = NULL;
    if (uv_fs_realpath(NULL, &request, path, NULL) == 0) {
        real = windows_with_slashes(xstrdup(request.ptr));
    } else {
        (void)windows_fail((DWORD)uv_fs_get_system_error(&request));
    }
    uv_fs_req_cleanup(&request);
    return real;
}

char *os_home_dir(void)
{
    char path[4 * MAX_PATH];
    size_t len = sizeof path;
    return uv_os_homedir(path, &len) == 0 ? windows_with_slashes(xstrdup(path)) : NULL;
}

/* Not %APPDATA%, which a roaming profile would copy to other computers with the device's keys. */
static char *local_dir(const char *name)
{
    const char *local = getenv("LOCALAPPDATA");
    if (local != NULL && os_path_is_absolute(local)) {
        return windows_with_slashes(xasprintf("%s/rap/%s", local, name));
    }
    char *home = os_home_dir();
    char *dir = home == NULL ? NULL : xasprintf("%s/AppData/Local/rap/%s", home, name);
    free(home);
    return dir;
}

char *os_config_dir(void)
{
    return local_dir("config");
}

char *os_data_dir(void)
{
    return local_dir("data");
}
