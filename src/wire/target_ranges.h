/* The address ranges that the self-service resources behind a delegated pool may connect to. The functions are pure.
 *
 * The state and the leases hold the ranges as one text, separated by single spaces: "10.1.0.0/16 fd00:1::/48". An IPv4-mapped IPv6
 * address counts as its IPv4 address, so it never matches an IPv6 range. */
#ifndef RAP_WIRE_TARGET_RANGES_H
#define RAP_WIRE_TARGET_RANGES_H

#include "base/buf.h"
#include "base/net/addr.h"

/* Validates ranges that spaces or commas separate, and appends their canonical text to the ranges in `out`. An address without a
 * prefix length is a range of one address. Returns -ERR_INVALID with the cause. */
int target_ranges_add(struct blob text, struct buf *out, struct errmsg *em);

/* An empty text contains no address, and a range that cannot be parsed is skipped. */
bool target_ranges_contain(struct blob ranges, const struct addr *address);
/* Whether each range of `inner` lies within one range of `outer`. */
bool target_ranges_cover(struct blob outer, struct blob inner);

enum target_verdict {
    TARGET_INSIDE,
    TARGET_OUTSIDE, /* also a target without a host */
    TARGET_IS_NAME, /* only the serving node can decide */
};
/* Classifies a resource's target (HOST, HOST:PORT or [ADDRESS]:PORT) without resolving it. */
enum target_verdict target_ranges_classify(struct blob ranges, struct blob target);

#endif
