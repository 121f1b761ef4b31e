#include "agent/trust_log.h"

#define TRUST_LOG_KEY "trust_log"
#define BIN_HEADER_MAX 5

static void append_log_entry(struct member *m, struct blob entry)
{
    struct buf *log = &m->trust_log;
    struct mp_reader r;
    struct mp_writer w;
    size_t dropped = 0;
    for (mp_reader_init(&r, buf_blob(log)); mp_peek(&r) == MP_BIN;) {
        if (blob_equal(mp_get_bin(&r, TRUST_LOG_MAX), entry)) {
            return;
        }
        if (log->len - dropped + BIN_HEADER_MAX + entry.len > TRUST_LOG_MAX) {
            dropped = (size_t)(r.p - log->data);
        }
    }
    if (dropped > 0) {
        log->len -= dropped;
        memmove(log->data, log->data + dropped, log->len);
    }
    mp_writer_init(&w, log);
    mp_put_bin(&w, entry);
    m->trust_log_changed = true;
}

static void append_log_entries(struct member *m, struct blob bins)
{
    struct mp_reader r;
    for (mp_reader_init(&r, bins); mp_peek(&r) == MP_BIN;) {
        append_log_entry(m, mp_get_bin(&r, TRUST_LOG_MAX));
    }
}

/* Earlier releases keep no log. What they do keep usually covers the time of a rollback. */
static void load_trust_log(struct member *m)
{
    AUTO_BUF(links, TRUST_LOG_MAX);
    AUTO_BUF(roots, TRUST_SIGNED_MAX);
    buf_init(&m->trust_log, TRUST_LOG_MAX);
    (void)member_get(m, TRUST_LOG_KEY, &m->trust_log); /* A new node has none. */
    if (member_get(m, MEMBER_SET_LINKS, &links) == 0) {
        append_log_entries(m, buf_blob(&links));
    }
    if (member_get(m, MEMBER_TRUST_RECORD, &roots) == 0) {
        append_log_entry(m, buf_blob(&roots));
    }
}

struct blob trust_log_read(struct member *m)
{
    if (m->trust_log.max == 0) {
        load_trust_log(m);
    }
    return buf_blob(&m->trust_log);
}

void trust_log_add(struct member *m, struct blob entry)
{
    (void)trust_log_read(m);
    append_log_entry(m, entry);
}

void trust_log_add_links(struct member *m, const struct config *accepted)
{
    struct signed_config whole;
    struct config_witness witness;
    if (accepted->set_statement.len > 0 &&
        msg_decode(&signed_config_desc, MSG_LENIENT, buf_blob(&accepted->bytes), &whole) == 0 &&
        msg_decode(&config_witness_desc, MSG_LENIENT, whole.witness, &witness) == 0) {
        (void)trust_log_read(m);
        append_log_entries(m, witness.links.raw);
    }
}

int trust_log_store(struct member *m, struct errmsg *em)
{
    const int rc = m->trust_log_changed ? member_put(m, TRUST_LOG_KEY, trust_log_read(m), em) : 0;
    m->trust_log_changed = rc != 0;
    return rc;
}
