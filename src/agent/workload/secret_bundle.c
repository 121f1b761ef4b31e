#include "agent/workload/secret_bundle.h"

#include "agent/secret/secret.h"
#include "base/file.h"
#include "wire/workload_options.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

struct bundle_header {
    char name[WORKLOAD_FILE_NAME_MAX + 4];
    uint32_t size_bytes;
};

#define BUNDLE_MAX_BYTES \
    ((sizeof(struct bundle_header) + WORKLOAD_SECRET_MAX_BYTES) * 2 * WORKLOAD_WORDS_MAX)

static struct blob without_line_break(struct blob value)
{
    if (value.len > 0 && value.data[value.len - 1] == '\n') {
        value.len--;
        value.len -= value.len > 0 && value.data[value.len - 1] == '\r';
    }
    return value;
}

/* A container engine reads variables from a file with one line for each. */
static int check_variable(const char *name, struct blob value, bool container, struct errmsg *em)
{
    value = without_line_break(value);
    if (memchr(value.data, '\0', value.len) != NULL) {
        return errmsg_set(em, -ERR_INVALID,
                          "secret %s is binary and cannot be a variable: list it under `secrets`",
                          name);
    }
    if (container && memchr(value.data, '\n', value.len) != NULL) {
        return errmsg_set(em, -ERR_INVALID,
                          "secret %s has several lines and cannot be a variable of a container: "
                          "list it under `secrets`",
                          name);
    }
    return 0;
}

static int append_secret(int fd, const char *name, struct blob value, struct errmsg *em)
{
    struct bundle_header header = {.size_bytes = (uint32_t)value.len};
    (void)snprintf(header.name, sizeof header.name, "%s", name);
    if (write(fd, &header, sizeof header) != (ssize_t)sizeof header ||
        write(fd, value.data, value.len) != (ssize_t)value.len) {
        return errmsg_set(em, -ERR_IO, "cannot copy secret %s: %s", name, strerror(errno));
    }
    return 0;
}

static int append_list(int fd, const char *dir, const struct workload_spec *spec, char *const *list,
                       struct errmsg *em)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && list != NULL && list[i] != NULL; i++) {
        const char *name = workload_entry_value(list[i]);
        struct buf value;
        rc = secret_file_bytes(dir, name, WORKLOAD_SECRET_MAX_BYTES, &value, em);
        if (rc == -ERR_NOT_FOUND) {
            rc = errmsg_set(em, rc, "secret %s is missing: create %s/%s on the node", name, dir,
                            name);
        }
        if (rc == 0 && list == spec->secret_env) {
            rc = check_variable(name, buf_blob(&value), spec->image != NULL, em);
        }
        if (rc == 0) {
            rc = append_secret(fd, name, buf_blob(&value), em);
        }
        buf_wipe(&value);
    }
    return rc;
}

int secret_bundle_create(const char *secrets_dir, const char *workload,
                         const struct workload_spec *spec, int *ret_fd, struct errmsg *em)
{
    if (spec->secrets == NULL && spec->secret_env == NULL) {
        *ret_fd = -1;
        return 0;
    }
    if (secrets_dir == NULL) {
        return errmsg_set(em, -ERR_NOT_FOUND,
                          "the workload needs secrets, but this node has no secrets directory: set "
                          "secrets-dir in rap.yaml");
    }
    const int fd = memfd_create("workload-secrets", MFD_CLOEXEC);
    if (fd < 0) {
        return errmsg_set(em, -ERR_IO, "cannot copy the workload's secrets: %s", strerror(errno));
    }
    char *dir = xasprintf("%s/workloads/%s", secrets_dir, workload);
    int rc = append_list(fd, dir, spec, spec->secrets, em);
    if (rc == 0) {
        rc = append_list(fd, dir, spec, spec->secret_env, em);
    }
    free(dir);
    if (rc != 0) {
        close(fd);
        return rc;
    }
    *ret_fd = fd;
    return 0;
}

void secret_bundle_extend(const char *secrets_dir, const char *workload,
                          const struct workload_spec *spec, int *fd)
{
    struct errmsg ignored =
        ERRMSG_INIT; /* The supervisor reports a missing secret when it needs it. */
    if (*fd < 0) {
        (void)secret_bundle_create(secrets_dir, workload, spec, fd, &ignored);
        return;
    }
    char *dir = xasprintf("%s/workloads/%s", secrets_dir, workload);
    if (append_list(*fd, dir, spec, spec->secrets, &ignored) == 0) {
        (void)append_list(*fd, dir, spec, spec->secret_env, &ignored);
    }
    free(dir);
}

void secret_bundle_load(int fd, struct buf *bundle)
{
    struct stat st;
    buf_wipe(bundle);
    buf_init(bundle, BUNDLE_MAX_BYTES);
    uint8_t *to = fstat(fd, &st) == 0 ? buf_grow(bundle, (size_t)st.st_size) : NULL;
    if (to != NULL && pread(fd, to, bundle->len, 0) != (ssize_t)bundle->len) {
        buf_wipe(bundle); /* the start then fails with a missing secret */
    }
}

int secret_bundle_find(struct blob bundle, const char *name, struct blob *ret, struct errmsg *em)
{
    struct bundle_header header;
    for (size_t at = 0; bundle.len - at >= sizeof header; at += header.size_bytes) {
        memcpy(&header, bundle.data + at, sizeof header);
        at += sizeof header;
        if (header.size_bytes > bundle.len - at) {
            break;
        }
        if (strncmp(header.name, name, sizeof header.name) == 0) {
            *ret = blob_of(bundle.data + at, header.size_bytes);
            return 0;
        }
    }
    return errmsg_set(em, -ERR_NOT_FOUND, "the node did not provide secret %s", name);
}

int secret_bundle_find_text(struct blob bundle, const char *name, struct blob *ret,
                            struct errmsg *em)
{
    const int rc = secret_bundle_find(bundle, name, ret, em);
    if (rc == 0) {
        *ret = without_line_break(*ret);
    }
    return rc;
}
