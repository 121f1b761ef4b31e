#include "client/names/cache.h"

#include "base/file.h"
#include "client/login/computer.h"

#include <unistd.h>

#define FILE_NAME "names.cache" /* the device's public key, then the list */
#define FILE_MAX (64u << 20)

/* The data directory of a host's node is not the user's. The caller frees the result, which may be NULL. */
static char *cache_path(const char *data_dir)
{
    char dir[DEVICE_PATH_MAX];
    if (data_dir != NULL && computer_is(data_dir)) {
        return path_join(data_dir, FILE_NAME);
    }
    return device_dir_name(dir, NULL) == 0 ? path_join(dir, FILE_NAME) : NULL;
}

bool names_cache_read(const struct whoami *who, struct buf *out)
{
    char *path = cache_path(who->data_dir);
    AUTO_BUF(file, FILE_MAX);
    const bool found = path != NULL && file_read(path, &file, NULL) == 0 &&
                       file.len >= PKI_KEY_BYTES &&
                       memcmp(file.data, who->device->public_key, PKI_KEY_BYTES) == 0;
    if (found) {
        buf_add(out, file.data + PKI_KEY_BYTES, file.len - PKI_KEY_BYTES);
    }
    free(path);
    return found;
}

void names_cache_write(const struct whoami *who, struct blob list)
{
    char *path = cache_path(who->data_dir);
    AUTO_BUF(file, FILE_MAX);
    if (path != NULL && !(names_cache_read(who, &file) && blob_equal(buf_blob(&file), list))) {
        buf_clear(&file);
        buf_add(&file, who->device->public_key, PKI_KEY_BYTES);
        buf_add(&file, list.data, list.len);
        if (file.err == 0) {
            (void)file_write_atomic(path, buf_blob(&file), 0600, NULL);
        }
    }
    free(path);
}

void names_cache_remove(void)
{
    char *path = cache_path(NULL);
    if (path != NULL) {
        (void)unlink(path); /* there may be none */
    }
    free(path);
}
