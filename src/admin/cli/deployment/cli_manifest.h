/* Manifests of workloads as people write them: YAML, or JSON, which is nearly all YAML. Several may stand in one file, with a line
 * `---` between them. Whatever is wrong is said with its line, before anything is sent. */
#ifndef RAP_ADMIN_CLI_MANIFEST_H
#define RAP_ADMIN_CLI_MANIFEST_H

#include "base/buf.h"
#include "base/err.h"
#include "wire/limits.h"

#define MANIFESTS_MAX 64
#define MANIFEST_WARNINGS_MAX 16

struct manifest {
    char name[NAME_MAX_BYTES + 1];
    char *places[WORKLOAD_PLACES_MAX + 1]; /* NULL-terminated: "n1", "role:R", "group:G", "all" */
    char *origin;                          /* "FILE:LINE" */
    struct buf spec;                       /* wire/workload_spec.h */
};
struct manifests {
    struct manifest all[MANIFESTS_MAX];
    size_t count;
    char *warnings[MANIFEST_WARNINGS_MAX]; /* the first ones, each with its file and line */
    size_t warnings_count;
};

/* Adds to ret, which begins zeroed and ends with manifests_fini, after errors too. file: for messages. */
int manifests_parse(const char *file, struct blob text, struct manifests *ret, struct errmsg *em);
void manifests_fini(struct manifests *m);

#endif
