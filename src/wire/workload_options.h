/* The manifest fields for containers, secrets and configuration files. Pure.
 *
 *   mounts      "HOST_PATH:CONTAINER_PATH", optionally followed by ":ro" (the default) or ":rw"
 *   secrets     "TARGET=SECRET", or "SECRET" for a target of the same name
 *   secret_env  "VARIABLE=SECRET"
 *   files       "TARGET=CONTENT"
 *
 * A target is a file name, or an absolute path inside a container. */
#ifndef RAP_WIRE_WORKLOAD_OPTIONS_H
#define RAP_WIRE_WORKLOAD_OPTIONS_H

#include "wire/workload_spec.h"

#define WORKLOAD_FILE_NAME_MAX 128

/* The parts of an entry before and after its first "=". Without a "=", both parts are the whole entry. */
struct blob workload_entry_key(const char *entry);
const char *workload_entry_value(const char *entry);

/* Views into an entry of `mounts`. */
struct workload_mount {
    struct blob source, target;
    bool writable;
};
bool workload_mount_parse(const char *entry, struct workload_mount *ret);

/* Validates these fields and their combination with the others. -ERR_INVALID sets *ret_field. */
int workload_options_check(const struct workload_spec *s, const char **ret_field,
                           struct errmsg *em);

#endif
