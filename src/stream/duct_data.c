#include "stream/duct_data.h"

int duct_send_joined(struct duct *d, struct blob head, struct blob body)
{
    uint8_t frame[DUCT_FRAME_MAX] __attribute__((uninitialized)); /* filled as far as it is sent */
    memcpy(frame, head.data, head.len);
    memcpy(frame + head.len, body.data, body.len);
    return d->cfg.send(d->cfg.data, blob_of(frame, head.len + body.len));
}

int duct_send_data(struct duct *d)
{
    const bool offers = d->cfg.offer != NULL;
    /* A plug's largest TCP segments stay whole, so that the receiver need not reassemble them. */
    const size_t max = d->plugged ? DUCT_FRAME_MAX - DUCT_HEAD_BYTES : DUCT_DATA_MAX;
    int rc = 0;
    while (rc == 0 && d->sent - d->confirmed < d->kept.len && d->sent < d->allowed) {
        uint8_t bytes[DUCT_HEAD_BYTES] = {'D'};
        const uint64_t position = htobe64(d->sent);
        const uint64_t allowed = d->allowed - d->sent;
        memcpy(bytes + 1, &position, sizeof position);
        const struct blob head = blob_of(bytes, sizeof bytes);
        const struct blob body = duct_ring_view(&d->kept, (size_t)(d->sent - d->confirmed),
                                                allowed < max ? (size_t)allowed : max);
        rc = offers ? d->cfg.offer(d->cfg.data, head, body) : duct_send_joined(d, head, body);
        d->sent += rc == 0 ? body.len : 0;
    }
    d->stalled = offers && rc == -ERR_BUSY;
    return rc;
}
