/* The client's side of a loan. */
#include "stream/loan.h"

#include "stream/duct_flow.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/mman.h>
#include <unistd.h>

/* A stalled loan returns with its buffers, so a client that is short of memory lends nothing. */
#define SPARE_MIN_BYTES (512u << 10)

bool loan_is_possible(const struct duct *d)
{
    return d->in != NULL && d->in == d->out && d->in->type == UV_TCP && d->linked &&
           d->admit == NULL && (d->filter == NULL || d->filter->is_lendable) &&
           d->written == d->received && !d->over && !d->last && !d->broken && !d->deaf &&
           !d->peer_ended && d->in_ended == d->end_confirmed && !d->has_gap &&
           duct_charge_limit(&d->kept_charge) >= SPARE_MIN_BYTES && d->kept.len <= DUCT_WINDOW &&
           uv_stream_get_write_queue_size(d->out) == 0;
}

struct loan_memory *loan_lend(struct duct *d, int *ret_fd)
{
    struct loan_memory *m = MAP_FAILED;
    const int fd = memfd_create("rap-loan", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (fd < 0) {
        return NULL;
    }
    if (ftruncate(fd, sizeof *m) == 0 && fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK) == 0) {
        m = mmap(NULL, sizeof *m, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    }
    if (m == MAP_FAILED) {
        close(fd);
        return NULL;
    }
    uint32_t ring_bytes = DUCT_FIRST;
    while (ring_bytes < d->kept.len) {
        ring_bytes *= 2;
    }
    m->window = d->window;
    m->states[0] = (struct loan_state){.base = d->confirmed,
                                       .confirmed = d->confirmed,
                                       .sent = d->sent,
                                       .read = d->confirmed + d->kept.len,
                                       .allowed = d->allowed,
                                       .written = d->written,
                                       .granted = d->granted,
                                       .ring_bytes = ring_bytes,
                                       .in_ended = d->in_ended};
    if (d->filter != NULL) {
        m->uses_tls = true;
        d->filter->export_keys(d->filter, &m->keys, &m->states[0].sequences);
    }
    for (size_t at = 0; at < d->kept.len;) {
        const struct blob part = duct_ring_view(&d->kept, at, SIZE_MAX);
        memcpy(m->ring + at, part.data, part.len);
        at += part.len;
    }
    (void)uv_read_stop(d->in); /* it cannot fail */
    d->reading = true;         /* the node is the reader, so the duct must not start reading */
    *ret_fd = fd;
    return m;
}

/* The kernel reports a reset only once, and a node that was killed may have consumed the report. The duct has not shut
 * the socket down, so only a reset can have closed the connection. */
static bool was_reset(const struct duct *d)
{
    struct tcp_info info;
    socklen_t len = sizeof info;
    uv_os_fd_t fd;
    return uv_fileno((const uv_handle_t *)d->in, &fd) == 0 &&
           getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 && info.tcpi_state == TCP_CLOSE;
}

static bool span_is_valid(struct loan_span span)
{
    return span.begin <= span.end && span.end <= LOAN_RECORDS_BYTES;
}

/* The filter continues with the records that the node has not written, or has not decrypted. */
static void resume_filter(struct duct *d, const struct loan_memory *m, const struct loan_state *s)
{
    const struct loan_span in = s->records_in, out = s->records_out;
    d->filter->resume(d->filter, s->sequences);
    duct_write_local(d, blob_of(m->records_out + out.begin, out.end - out.begin), 0);
    const ssize_t result = duct_filter_read(d, in.end - in.begin,
                                            (const char *)m->records_in + in.begin);
    d->in_ended = d->in_ended || (result == UV_EOF && !d->deaf);
}

static void load_state(struct duct *d, const struct loan_memory *m, bool returned)
{
    struct loan_state s = m->states[m->current % 2];
    loan_end_call(&s, m->result);
    if (!loan_ring_is_valid(&s) || !span_is_valid(s.records_in) || !span_is_valid(s.records_out)) {
        duct_end(d, -ERR_MALFORMED, "the local node returned an invalid stream position");
        return;
    }
    free(d->kept.data);
    d->kept = (struct duct_ring){0};
    const size_t len = (size_t)(s.read - s.confirmed);
    if (len > 0) {
        const size_t at = (size_t)((s.confirmed - s.base) % s.ring_bytes);
        const size_t first = duct_min(len, s.ring_bytes - at);
        d->kept = (struct duct_ring){.data = xmalloc(len), .cap = len, .len = len};
        memcpy(d->kept.data, m->ring + at, first);
        memcpy(d->kept.data + first, m->ring, len - first);
    }
    duct_charge_buffers(d);
    d->window = m->window;
    d->confirmed = s.confirmed;
    d->allowed = s.allowed;
    d->received = d->written = d->told = s.written;
    /* A node that was killed may have sent and granted more than it recorded. */
    d->sent = returned ? s.sent : s.read;
    d->granted = returned ? s.granted : s.written + DUCT_LAN_WINDOW;
    d->retell = true;
    d->reading = false;
    d->deaf = !d->in_ended && (s.failed != 0 || was_reset(d));
    if (d->filter != NULL) {
        resume_filter(d, m, &s);
    }
}

uint64_t loan_written(const struct loan_memory *memory)
{
    return memory->states[memory->current % 2].written;
}

void loan_take_back(struct duct *d, struct loan_memory *memory, bool returned)
{
    if (!d->over) {
        load_state(d, memory, returned);
    } else {
        d->received = loan_written(memory);
    }
    CHECK(munmap(memory, sizeof *memory) == 0);
}
