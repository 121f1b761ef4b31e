/* The canonical spelling of a manifest (wire/workload_spec.h), and the comparison of manifests by meaning. From level
 * 30 on the state machine uses the comparison, so a change to its results needs a new schema level. Pure. */
#ifndef RAP_WIRE_WORKLOAD_CANONICAL_H
#define RAP_WIRE_WORKLOAD_CANONICAL_H

#include "base/buf.h"

/* Appends the manifest with sorted members, sorted sets and one spelling for each value. Returns false if the manifest
 * is not an object of strings and lists of strings, or if `out` is too small. */
bool workload_manifest_canonical(struct blob manifest, struct buf *out);

/* Whether the manifests are equal, or differ only in spelling and in members that state a default. */
bool workload_manifests_equivalent(struct blob a, struct blob b);

#endif
