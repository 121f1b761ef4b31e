/* Manifests of workloads as people write them: YAML, or JSON, which is nearly all YAML. Several may stand in one file, with a line
 * `---` between them. Whatever is wrong is said with its line, before anything is sent. */
#ifndef RAP_ADMIN_CLI_MANIFEST_H
#define RAP_ADMIN_CLI_MANIFEST_H

#include "base/buf.h"
#include "base/err.h"
#include "wire/limits.h"

#define MANIFESTS_MAX 64

struct manifest {
    char name[NAME_MAX_BYTES + 1];
    char *places[WORKLOAD_PLACES_MAX + 1]; /* NULL-terminated: "n1", "role:R", "group:G", "all" */
    struct buf spec;                       /* wire/workload_spec.h */
};
struct manifests {
    struct manifest all[MANIFESTS_MAX];
    size_t count;
};

/* Adds to ret, which begins with count 0 and ends with manifests_fini, after errors too. file: for messages. */
int manifests_parse(const char *file, struct blob text, struct manifests *ret, struct errmsg *em);
void manifests_fini(struct manifests *m);

#endif
