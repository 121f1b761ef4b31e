/* The releases that this node's workloads name: their verification, and the download of their archives. */
#ifndef RAP_NODE_WORKLOAD_RELEASES_H
#define RAP_NODE_WORKLOAD_RELEASES_H

#include "pki/pki.h"
#include "wire/messages/workload_msg.h"

#include <uv.h>

struct node;

struct workload_archive {
    uint8_t sha256[PKI_HASH_BYTES];
    uint64_t size;
    enum { ARCHIVE_IS_NEEDED, ARCHIVE_IS_IN_PROGRESS, ARCHIVE_IS_VERIFIED } state;
    uint64_t retry_ms; /* monotonic */
    char delay[WORKLOAD_DETAIL_MAX + 1];
    bool no_space;
    bool
        was_stored; /* a stored file is being checked; if it is damaged, the download begins immediately */
    bool named; /* by the configuration that is being read */
};

struct workload_releases {
    struct workload_archive *archives;
    size_t count;
    uint8_t keys_hash
        [PKI_HASH_BYTES]; /* of the signing keys and the root with which the offers were made */
    uint64_t sweep_ms;    /* monotonic */
    uv_timer_t timer;
};

/* work_config.offer_release */
int workload_releases_offer(void *data, const struct config_workload *workload, struct buf *offer);
/* Whether the configuration names a release with this archive. */
bool workload_releases_use(struct node *n, const uint8_t sha256[PKI_HASH_BYTES]);

#endif
