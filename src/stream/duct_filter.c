#include "stream/duct_filter.h"

#include "stream/duct_flow.h"

#define IDLE_BUFFER_MAX 4096

static void empty_buffer(struct buf *b)
{
    if (b->cap > IDLE_BUFFER_MAX) {
        buf_fini(b);
    } else {
        buf_clear(b);
    }
}

/* A record that a read completes can exceed the window by its own size. */
static void pass_output(struct duct *d, size_t counted, int rc, const struct errmsg *em)
{
    struct duct_filter *f = d->filter;
    duct_ring_add(&d->kept, buf_blob(&f->to_peer),
                  duct_max(duct_charge_limit(&d->kept_charge), d->kept.len + f->to_peer.len));
    duct_charge_buffers(d);
    duct_write_local(d, buf_blob(&f->to_local), counted);
    empty_buffer(&f->to_peer);
    empty_buffer(&f->to_local);
    if (rc != 0) {
        duct_end(d, rc, em->text);
    } else if (f->is_transparent) {
        d->filter = NULL;
    }
}

bool duct_filter_may_reset(const struct duct *d)
{
    return d->filter != NULL && d->filter->has_trailer;
}

ssize_t duct_filter_read(struct duct *d, ssize_t result, const char *bytes)
{
    struct duct_filter *f = d->filter;
    struct errmsg em = ERRMSG_INIT;
    if (result < 0) {
        return result == UV_ECONNRESET && duct_filter_may_reset(d) ? UV_EOF : result;
    }
    pass_output(d, 0, f->from_local(f, blob_of(bytes, (size_t)result), &em), &em);
    return f->local_ended ? UV_EOF : result;
}

void duct_filter_write(struct duct *d, struct blob bytes)
{
    struct errmsg em = ERRMSG_INIT;
    pass_output(d, bytes.len, d->filter->from_peer(d->filter, bytes, &em), &em);
}

/* A local side that has ended has usually closed its socket, so the trailer would fail to be written. */
void duct_filter_finish(struct duct *d)
{
    struct duct_filter *f = d->filter;
    if (f == NULL || !d->peer_ended || d->in_ended || d->deaf || f->has_trailer) {
        return;
    }
    f->finish(f);
    f->has_trailer = f->to_local.len > 0;
    duct_write_local(d, buf_blob(&f->to_local), 0);
    empty_buffer(&f->to_local);
}
