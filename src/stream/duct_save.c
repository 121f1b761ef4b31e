#include "stream/duct.h"

/* --- from one process to the next --- */

int duct_save(const struct duct *d, struct buf *kept, struct duct_saved *ret)
{
    size_t queued = d->out == NULL ? 0 : uv_stream_get_write_queue_size(d->out);
    /* Bytes that the kernel has not taken are sent again by the other end, unless some of the queue did not come
     * from there. */
    if (queued > d->writing || d->broken || d->deaf || d->last) {
        return -ERR_BUSY;
    }
    for (size_t at = 0; at < d->kept.len;) {
        struct blob b = duct_ring_view(&d->kept, at, SIZE_MAX);
        buf_add(kept, b.data, b.len);
        at += b.len;
    }
    *ret = (struct duct_saved){.kept = buf_blob(kept),
                               .confirmed = d->confirmed,
                               .received = d->written + d->writing - queued,
                               .in_ended = d->in_ended,
                               .end_confirmed = d->end_confirmed,
                               .out_ended = d->out_ended};
    return kept->err;
}

void duct_restore(struct duct *d, const struct duct_saved *s)
{
    CHECK(s->kept.len <= DUCT_WINDOW);
    duct_put(d, s->kept);
    d->confirmed = s->confirmed;
    d->sent = s->confirmed + s->kept.len +
              (s->in_ended && !s->end_confirmed); /* as far as we know */
    d->received = d->written = d->told = d->granted = s->received;
    d->in_ended = s->in_ended;
    d->end_confirmed = s->end_confirmed;
    d->peer_ended = d->out_ended = s->out_ended;
}
